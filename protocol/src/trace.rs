//! Following one request through the actors.

use std::fmt;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::id::{ActorPath, CorrelationId, NodeId, SpanId};
use crate::time::Timestamp;

/// The trace context of a message: the request, and the step that sent the message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct TraceContext {
    /// ID of the request.
    pub correlation_id: CorrelationId,
    /// ID of the step that sent the message.
    pub span: SpanId,
}

impl TraceContext {
    /// This step as the parent of steps in other programs.
    pub fn as_parent(self) -> TraceParent {
        TraceParent {
            context: self,
            is_sampled: self.span.is_sampled(),
        }
    }
}

/// The trace context in requests to or from other programs. Written as `traceparent` of W3C Trace Context:
/// `00-TRACE-PARENT-FLAGS`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TraceParent {
    /// The request and the calling step.
    pub context: TraceContext,
    /// Whether the trace is exported.
    pub is_sampled: bool,
}

impl TraceParent {
    /// Parses a `traceparent`; `None` if it is invalid. The standard requires that callers ignore an invalid value.
    pub fn parse(text: &str) -> Option<Self> {
        let mut fields = text.trim().split('-').skip(1);
        let context = TraceContext {
            correlation_id: fields.next()?.parse().ok()?,
            span: fields.next()?.parse().ok()?,
        };
        let flags = fields.next().and_then(|flags| u8::from_str_radix(flags, 16).ok());
        Some(Self {
            context,
            is_sampled: flags.is_none_or(|flags| flags & 1 == 1),
        })
    }
}

impl fmt::Display for TraceParent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let TraceContext { correlation_id, span } = self.context;
        write!(f, "00-{correlation_id}-{span}-{:02x}", u8::from(self.is_sampled))
    }
}

/// The error of a step whose tool returned a result with `isError`. The trace does not contain the result itself.
pub const TOOL_ERROR: &str = "the tool reported an error";

/// Follows the code in the error of a step whose server returned a JSON-RPC error.
pub const SERVER_ERROR: &str = "the server returned an error";

/// The kind of a step that forwards a request for an MCP server to the node that runs the server.
pub const FORWARD_STEP: &str = "forward";

/// The kind of a step that asks a language model. Its message is the name of the model.
pub const MODEL_STEP: &str = "chat";

/// Outcome of a step.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Outcome {
    /// The step is still running.
    Running,
    /// The step succeeded.
    Done,
    /// The step failed.
    Failed {
        /// The error.
        error: String,
    },
    /// The handler panicked.
    Panicked {
        /// The panic's message.
        error: String,
    },
    /// The actor was killed, or the step's task was dropped, before it ended.
    Cancelled,
    /// The deadline expired before the handling began.
    Expired,
}

/// A step of a trace: an actor received a message and handled it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Span {
    /// ID of the step.
    pub span: SpanId,
    /// ID of the step that caused this step; absent for the first step.
    pub parent: Option<SpanId>,
    /// Path of the actor that handled the message.
    pub actor: ActorPath,
    /// The node on which the step took place. Set when traces of several nodes are combined.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<NodeId>,
    /// Type of the actor, such as `registry`.
    pub kind: String,
    /// Name of the message, such as `UserQueryReceived`.
    pub message: String,
    /// Time at which the message entered the mailbox.
    pub queued_at: Timestamp,
    /// Waiting time in the mailbox, in microseconds.
    pub waited_us: u64,
    /// Handling time in microseconds, up to now if the step is running.
    pub handled_us: u64,
    /// Outcome of the step.
    pub outcome: Outcome,
}

/// A step with the steps that it caused, in the order in which their messages were sent.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct SpanTree {
    /// The step itself.
    #[serde(flatten)]
    pub span: Span,
    /// Time from the start of the trace until the message was sent, in microseconds.
    pub offset_us: u64,
    /// Steps that this step caused.
    #[schema(no_recursion)]
    pub children: Vec<SpanTree>,
}

/// The trace of one request through all actors.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Trace {
    /// ID of the request.
    pub correlation_id: CorrelationId,
    /// Start time of the request.
    pub started_at: Timestamp,
    /// Time from the start to the end of the last step, in microseconds.
    pub duration_us: u64,
    /// Steps as a tree. The trace has several roots if its first step is no longer stored.
    pub roots: Vec<SpanTree>,
    /// Number of steps that were left out, because the trace has too many.
    pub spans_dropped: u32,
    /// Nodes that did not respond. Their steps are missing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unanswered: Vec<NodeId>,
}

/// A trace in a list.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct TraceSummary {
    /// ID of the request.
    pub correlation_id: CorrelationId,
    /// First message of the request, such as `POST /api/v1/ask`; for calls of MCP clients the server and the tool, such
    /// as `time: get_time`.
    pub title: String,
    /// Start time of the request.
    pub started_at: Timestamp,
    /// Time from the start to the end of the last step, in microseconds.
    pub duration_us: u64,
    /// Number of recorded steps.
    pub spans: u32,
    /// Whether a step failed or panicked, apart from attempts that were repeated at another node.
    pub failed: bool,
    /// The nodes that recorded steps. Set when traces of several nodes are combined.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<NodeId>,
}

impl Trace {
    /// Arranges recorded steps as trees. Steps whose parent was not recorded become roots.
    pub fn from_spans(correlation_id: CorrelationId, mut spans: Vec<Span>, spans_dropped: u32) -> Self {
        spans.sort_by_key(|span| span.queued_at);
        let started_at = spans
            .first()
            .map_or(Timestamp::from_unix_ms(0), |span| span.queued_at);
        let ended_us = |span: &Span| offset_us(span, started_at) + span.waited_us + span.handled_us;
        let duration_us = spans.iter().map(ended_us).max().unwrap_or(0);
        let known: std::collections::HashSet<SpanId> = spans.iter().map(|span| span.span).collect();
        let (roots, rest): (Vec<Span>, Vec<Span>) = spans
            .into_iter()
            .partition(|span| span.parent.is_none_or(|parent| !known.contains(&parent)));
        let mut children_of: std::collections::HashMap<SpanId, Vec<Span>> = std::collections::HashMap::new();
        for span in rest {
            if let Some(parent) = span.parent {
                children_of.entry(parent).or_default().push(span);
            }
        }
        let roots = roots
            .into_iter()
            .map(|span| SpanTree::grow(span, started_at, &mut children_of))
            .collect();
        Self {
            correlation_id,
            started_at,
            duration_us,
            roots,
            spans_dropped,
            unanswered: Vec::new(),
        }
    }

    /// The steps of the trace in any order.
    pub fn into_spans(self) -> Vec<Span> {
        let mut spans = Vec::new();
        let mut branches = self.roots;
        while let Some(branch) = branches.pop() {
            spans.push(branch.span);
            branches.extend(branch.children);
        }
        spans
    }
}

impl SpanTree {
    fn grow(
        span: Span,
        started_at: Timestamp,
        children_of: &mut std::collections::HashMap<SpanId, Vec<Span>>,
    ) -> Self {
        let own = children_of.remove(&span.span).unwrap_or_default();
        let children = own
            .into_iter()
            .map(|child| Self::grow(child, started_at, children_of))
            .collect();
        let offset_us = offset_us(&span, started_at);
        Self {
            span,
            offset_us,
            children,
        }
    }
}

/// Sent times have whole milliseconds, which are too coarse to order steps that last microseconds. In memory, times are
/// more precise.
fn offset_us(span: &Span, started_at: Timestamp) -> u64 {
    let offset_us = span.queued_at.as_jiff().as_microsecond() - started_at.as_jiff().as_microsecond();
    u64::try_from(offset_us).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_traceparent_is_read_and_written() {
        let sampled = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
        for text in [sampled, &sampled.replace("-01", "-00")] {
            let parent = TraceParent::parse(text);
            assert_eq!(parent.map(|parent| parent.to_string()).as_deref(), Some(text));
            assert_eq!(parent.map(|parent| parent.is_sampled), Some(text.ends_with("01")));
        }
        for wrong in [
            "",
            "00",
            "00-0-b7ad6b7169203331-01",
            &sampled.replace("0af7", "0AF7"),
        ] {
            assert_eq!(TraceParent::parse(wrong), None, "{wrong}");
        }
    }
}
