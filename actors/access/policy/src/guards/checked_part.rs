//! The part of a call that guards check, and what they make of it.

use serde_json::value::RawValue;
use troupe_protocol::call_record::{Decider, DeciderKind};
use troupe_protocol::guard::{Guard, GuardPlace};
use troupe_protocol::mcp::method;

use super::change_notice::ChangeNotice;
use super::definition::{CallRoute, GuardedTool};
use super::storage::GuardsView;
use crate::CallContext;

/// Requests whose results webhooks receive.
const WITH_RESULTS: [&str; 5] = [
    method::TOOLS_CALL,
    method::RESOURCES_READ,
    method::PROMPTS_GET,
    method::TASKS_GET,
    method::TASKS_RESULT,
];

/// The outcome of a check.
#[derive(Debug, Default)]
pub struct CheckOutcome {
    /// The new text; `None` if no guard changed the text.
    pub changed: Option<Box<RawValue>>,
    /// For the record of calls.
    pub notes: Vec<String>,
    /// What each guard has changed, for the caller.
    pub(super) changes: Vec<String>,
    /// Set if arguments were changed.
    pub notice: Option<ChangeNotice>,
}

/// A part of a call that guards check.
pub(super) struct CheckedPart<'a> {
    pub request: &'a CallContext<'a>,
    pub tool: GuardedTool<'a>,
    pub place: GuardPlace,
    pub uri_key: [u8; 32],
}

impl CheckedPart<'_> {
    pub fn guards<'a>(&'a self, view: &'a GuardsView) -> impl Iterator<Item = &'a Guard> {
        view.about(self.place, CallRoute::of(self.request), self.tool)
    }

    /// A guard that refuses this part. `what` ends with the word that precedes "the arguments" or "the results".
    pub fn decider(&self, guard: &Guard, what: &str) -> Box<Decider> {
        let mut reason = format!("guard {:?} {what} the {}", guard.name, self.place);
        if self.place == GuardPlace::Results {
            reason.push_str(", after the server had run the call");
        }
        Decider::boxed(DeciderKind::Guard, &guard.name, reason)
    }

    /// Whether the request has arguments that guards can change.
    pub fn has_arguments(&self) -> bool {
        matches!(self.request.method, method::TOOLS_CALL | method::PROMPTS_GET)
    }

    /// A webhook for some tools receives only what certainly belongs to these.
    pub fn is_for_webhooks(&self, guard: &Guard) -> bool {
        let is_certain = guard.definition.tools.is_empty() || !matches!(self.tool, GuardedTool::Any);
        is_certain && WITH_RESULTS.contains(&self.request.method)
    }
}
