//! What goes into the state machine and what comes out of it.

use serde_json::Value;
use troupe_policy::guards::CHANGED_KEY;
use troupe_protocol::error::{Code, Problem};
use troupe_protocol::event::FlowStep;

use super::sight::ScreenRequest;
use troupe_tools::form::FormSubmission;
use troupe_tools::results;

/// What is to be done, in order.
#[derive(Debug, Clone, PartialEq)]
#[allow(clippy::large_enum_variant, reason = "most effects are steps")]
pub enum TurnEffect {
    /// Write this step down, then apply it.
    Write(FlowStep),
    /// Read the caller's screen.
    Look(ScreenRequest),
    /// Call the tool of a form that was filled in.
    Run(Box<FormSubmission>),
    /// Have the responder go on.
    Think {
        /// Whether it may call tools, or has to answer with what is there.
        may_call: bool,
    },
    /// Have the responder say whether the message approves the calls that wait.
    Judge,
    /// Call a tool, beside the other calls.
    Call {
        /// Which call of the turn.
        number: u32,
    },
    /// See what follows from what is written by now.
    GoOn,
    /// Stop all that the turn is doing.
    Abort,
}

impl TurnEffect {
    /// The step, if it is to be written.
    pub fn into_step(self) -> Option<FlowStep> {
        match self {
            Self::Write(step) => Some(step),
            _ => None,
        }
    }
}

/// What came of a call.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct CallOutcome {
    pub text: String,
    /// Whether the call was made as planned, and has succeeded.
    pub is_result: bool,
    pub has_failed: bool,
    /// Whether it may have had unknown effects.
    pub is_unsure: bool,
    pub problem: Option<Problem>,
}

impl CallOutcome {
    pub fn has_code(&self, code: Code) -> bool {
        self.problem
            .as_ref()
            .is_some_and(|problem| problem.code == code.to_string())
    }

    pub fn of_result(result: &Value) -> Self {
        // The notice that a guard has changed the arguments is a part of the result that short answers leave out.
        let is_as_asked = result["_meta"].get(CHANGED_KEY).is_none();
        let has_failed = results::is_error(result);
        Self {
            text: if is_as_asked {
                results::of_result(result)
            } else {
                results::of_whole_result(result)
            },
            is_result: is_as_asked && !has_failed,
            has_failed,
            is_unsure: false,
            problem: None,
        }
    }
}
