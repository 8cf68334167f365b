//! The export of spans: what an exporter receives, and which traces are sampled.
//!
//! The sampling decision is made once, where a trace begins, and travels in the lowest bit of each span ID
//! ([`SpanId::is_sampled`](troupe_protocol::id::SpanId::is_sampled)). So all actors of all nodes agree, and
//! messages between nodes need no further field.

use std::borrow::Cow;
use std::fmt::Debug;

use troupe_protocol::id::{ActorPath, CorrelationId, SpanId};
use troupe_protocol::trace::Outcome;

/// Sends finished spans elsewhere.
pub trait SpanExporter: Debug + Send + Sync + 'static {
    /// Whether this trace is exported. `parent` is the decision of the caller, if the trace began there.
    fn samples(&self, trace: CorrelationId, parent: Option<bool>) -> bool;

    /// Takes a finished span of a sampled trace. Must not wait.
    fn export(&self, span: FinishedSpan);
}

/// A step that has ended.
#[derive(Debug, Clone, PartialEq)]
pub struct FinishedSpan {
    pub correlation_id: CorrelationId,
    pub span: SpanId,
    /// The parent span; `None` for the root of a trace.
    pub parent: Option<SpanId>,
    pub actor: ActorPath,
    /// The kind of actor, or the request's entry point, such as `http`.
    pub kind: &'static str,
    pub message: Cow<'static, str>,
    /// When the message was put into the mailbox, in nanoseconds since 1970.
    pub queued_at_unix_ns: u64,
    /// The time in the mailbox.
    pub waited_us: u64,
    /// The time in the handler.
    pub handled_us: u64,
    pub outcome: Outcome,
    /// The attributes that were set with [`annotate`](super::TraceStore::annotate).
    pub attributes: Vec<(&'static str, AttributeValue)>,
}

/// The value of an attribute of a span.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AttributeValue {
    Text(String),
    Number(u64),
}

impl From<&str> for AttributeValue {
    fn from(text: &str) -> Self {
        Self::Text(text.to_owned())
    }
}

impl From<u64> for AttributeValue {
    fn from(number: u64) -> Self {
        Self::Number(number)
    }
}
