//! The events of the flow, from a question to its answer. Each is written down before the next step begins.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

use crate::conversation::{ChatClientInfo, ProposedCall, ResultTable, ToolOffer, TurnStatus};
use crate::document::Attachment;
use crate::error::Problem;
use crate::id::{ConversationId, CorrelationId, TurnId};
use crate::language_model::ModelUsage;
use crate::routing::Route;
use crate::screen::ScreenContext;
use crate::time::Timestamp;

/// The most JSON that shares a record. Larger steps gain little from sharing one, and might not fit.
const SHARED_STEPS_BYTES_MAX: usize = 32 * 1024;

/// A step of a turn.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct FlowEvent {
    /// ID of the request's trace.
    pub correlation_id: CorrelationId,
    /// ID of the conversation.
    pub conversation_id: ConversationId,
    /// ID of the turn.
    pub turn_id: TurnId,
    /// Time of the step.
    pub at: Timestamp,
    /// The step and its details.
    #[serde(flatten)]
    pub step: FlowStep,
}

/// Steps of a turn.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema, strum::IntoStaticStr)]
#[serde(tag = "event")]
pub enum FlowStep {
    /// Troupe received a question. Spoken questions arrive as text.
    UserQueryReceived {
        /// The question.
        text: String,
        /// Turn that the question replaces, together with all later turns.
        replaces: Option<TurnId>,
        /// The client that sent the question.
        client: Option<ChatClientInfo>,
    },
    /// Documents are attached to the question.
    DocumentsAttached {
        /// The documents.
        attachments: Vec<Attachment>,
    },
    /// The question is about the user's screen, so the router requested a capture.
    GlazyrContextRequested {
        /// Requested parts: `text`, `tree`, `frame` or `ocr`.
        want: Vec<String>,
        /// Maximum age of the capture in milliseconds.
        max_age_ms: u64,
    },
    /// The screen was captured.
    ContextReady(Box<ScreenContext>),
    /// No screen capture is available; the turn continues without one.
    ContextFailed {
        /// Reason why no capture is available.
        problem: Problem,
    },
    /// The router chose a server and a tool, and filled in the arguments. One event for each part of a question that
    /// contains several requests.
    RouteChosen {
        /// The choice and its reasons.
        route: Route,
    },
    /// The language model replied. Calls that it requested follow, and their results are sent back to the model.
    ModelReplied {
        /// The part of the answer that the model has already written.
        text: String,
        /// Number of tokens of the request to the model and its reply.
        tokens: u64,
        /// The model, its tokens by kind, and their cost.
        usage: Option<Box<ModelUsage>>,
        /// Limits that applied to the request. The answer ends with these notes.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        notes: Vec<String>,
    },
    /// Calls may change something and require the user's approval.
    ApprovalRequested {
        /// Proposed calls. None of them is made before the approval.
        calls: Vec<ProposedCall>,
        /// Expiry of the request. After this time, Troupe asks for approval again.
        expires_at: Timestamp,
    },
    /// The user has decided on the proposed calls, and the paused turn continues.
    ApprovalDecided {
        /// Tools whose later calls in this turn need no approval, as `SERVER/TOOL`.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        allowed_tools: Vec<String>,
    },
    /// A call is not made, because it was rejected or because its arguments are invalid.
    McpCallRefused {
        /// The call.
        call: Box<ProposedCall>,
        /// Reason why the call is not made.
        problem: Problem,
    },
    /// A call to a tool is about to start. If the node fails after this step, the call may have taken effect.
    McpCallStarted {
        /// The server.
        server: String,
        /// The tool.
        tool: String,
        /// Arguments of the call.
        arguments: Value,
        /// Whether the tool declares that repeating a call has no further effect.
        safe_to_repeat: bool,
        /// Part of the question that the call answers. Default: the whole question.
        question: Option<String>,
        /// Whether the call starts only after all earlier calls have succeeded.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        in_turn: bool,
        /// Whether the call may change something. Default: the opposite of `safe_to_repeat`.
        may_change: Option<bool>,
        /// Whether a script makes the call.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        in_script: bool,
    },
    /// The tool returned a result.
    McpResponseReady {
        /// Number of the call in the turn, from 0.
        #[serde(default)]
        call: u32,
        /// Result exactly as returned by the server (a `CallToolResult`).
        result: Value,
        /// Duration of the call in milliseconds.
        duration_ms: u64,
        /// Images and files of the result, as documents of the conversation.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        files: Vec<Attachment>,
        /// The result as a table, if it has rows.
        table: Option<ResultTable>,
    },
    /// The call failed.
    McpCallFailed {
        /// Number of the call in the turn, from 0.
        #[serde(default)]
        call: u32,
        /// Reason why the call failed.
        problem: Problem,
        /// Whether the call may have taken effect despite the error.
        may_have_had_effects: bool,
    },
    /// The turn ended with an answer, or pauses for an approval.
    AnswerReady {
        /// Final status of the turn.
        status: TurnStatus,
        /// The answer.
        text: String,
        /// Names of the arguments for which the answer asks.
        missing: Vec<String>,
        /// Error, if the turn failed.
        #[serialize_always]
        problem: Option<Problem>,
        /// Forms for the tools that match best.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        offers: Vec<ToolOffer>,
    },
}

impl FlowStep {
    /// Whether a turn begins with this step, or continues after a pause.
    pub fn starts_work(&self) -> bool {
        matches!(
            self,
            Self::UserQueryReceived { .. } | Self::ApprovalDecided { .. }
        )
    }

    /// Whether this step starts a call that may change something.
    pub fn starts_change(&self) -> bool {
        match self {
            Self::McpCallStarted {
                may_change,
                safe_to_repeat,
                ..
            } => may_change.unwrap_or(!safe_to_repeat),
            _ => false,
        }
    }
}

/// Steps that were written together, as nodes store and replicate them. They share their key and IDs, which are half of a short step.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct StepsRecord {
    #[serde(flatten)]
    first: FlowEvent,
    /// Absent in records from before format 4.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    following: Vec<(Timestamp, FlowStep)>,
}

impl StepsRecord {
    /// The records of consecutive steps of one turn, each with the position of its first step.
    pub fn pack(steps: &[FlowEvent]) -> Vec<(usize, Self)> {
        let may_share = fit_one_record(steps);
        let mut records: Vec<(usize, Self)> = Vec::new();
        for (position, event) in steps.iter().cloned().enumerate() {
            match records.last_mut() {
                Some((_, record)) if may_share && record.first.correlation_id == event.correlation_id => {
                    record.following.push((event.at, event.step));
                }
                _ => records.push((
                    position,
                    Self {
                        first: event,
                        following: Vec::new(),
                    },
                )),
            }
        }
        records
    }

    /// Its steps, oldest first.
    pub fn unpack(self) -> Vec<FlowEvent> {
        let Self { first, following } = self;
        let following = following
            .into_iter()
            .map(|(at, step)| FlowEvent { at, step, ..first });
        let mut steps: Vec<FlowEvent> = following.collect();
        steps.insert(0, first);
        steps
    }
}

/// A following step lies three levels deeper than one with its own record, and the reader of JSON limits the depth.
fn fit_one_record(steps: &[FlowEvent]) -> bool {
    let json = serde_json::to_vec(&[[steps]]).unwrap_or_default();
    json.len() <= SHARED_STEPS_BYTES_MAX && serde_json::from_slice::<Value>(&json).is_ok()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    fn steps(result: &Value) -> Vec<FlowEvent> {
        let step = |number: u32| FlowEvent {
            correlation_id: CorrelationId(1),
            conversation_id: ConversationId::from_ulid(ulid::Ulid(2)),
            turn_id: TurnId::from_ulid(ulid::Ulid(3)),
            at: Timestamp::from_unix_ms(number.into()),
            step: FlowStep::McpResponseReady {
                call: number,
                result: result.clone(),
                duration_ms: 4,
                files: Vec::new(),
                table: None,
            },
        };
        (0..3).map(step).collect()
    }

    /// The positions of the records, which must give the steps back.
    fn positions(steps: &[FlowEvent]) -> Vec<usize> {
        let mut positions = Vec::new();
        let mut read = Vec::new();
        for (position, record) in StepsRecord::pack(steps) {
            let stored = serde_json::to_string(&record).unwrap();
            read.extend(serde_json::from_str::<StepsRecord>(&stored).unwrap().unpack());
            positions.push(position);
        }
        assert_eq!(read, steps);
        positions
    }

    #[test]
    fn steps_of_one_request_share_a_record() {
        let mut steps = steps(&json!({ "sum": 0.5 }));
        steps[1].step = FlowStep::ApprovalDecided {
            allowed_tools: Vec::new(),
        };
        assert_eq!(positions(&steps), [0]);
        steps[2].correlation_id = CorrelationId(5);
        assert_eq!(positions(&steps), [0, 2]);
    }

    #[test]
    fn a_step_of_an_earlier_release_is_a_record() {
        let step = steps(&json!("short")).remove(0);
        let record: StepsRecord = serde_json::from_value(json!(step)).unwrap();
        assert_eq!(record.unpack(), [step]);
    }

    #[test]
    fn large_or_deep_steps_have_their_own_records() {
        let large = json!("x".repeat(SHARED_STEPS_BYTES_MAX / 2));
        let deep = (0..125).fold(Value::Null, |inner, _| Value::Array(vec![inner]));
        for result in [large, deep] {
            assert_eq!(positions(&steps(&result)), [0, 1, 2]);
        }
    }
}
