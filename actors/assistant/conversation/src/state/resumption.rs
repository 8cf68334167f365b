//! Turns that were interrupted by a crash, a restart or a move to another node.

use troupe_protocol::conversation::ToolCall;

use super::sight::ScreenState;
use super::{ConversationState, RunningCall, TurnEffect};
use troupe_tool_calls::CallFailure;

const WITHOUT_MODEL: &str =
    "the language model was not available after an interruption, so the request may be unfinished";

impl ConversationState {
    /// A long call has outlived the interruption, and the turn waits for it again. Precedes [`resume`](Self::resume).
    pub fn rejoined(&mut self, number: u32) {
        let running = self.running.as_mut();
        if let Some(call) = running.and_then(|running| running.calls.get_mut(number as usize)) {
            call.is_begun = true;
        }
    }

    /// The node stopped in the middle of a turn: continues where that is safe, and otherwise reports the interruption.
    /// `waits_for_approval` is true for a call that still waited for an approver. The call was not made, so it is made now.
    pub fn resume(&mut self, waits_for_approval: impl Fn(&ToolCall) -> bool) -> Vec<TurnEffect> {
        let Some(running) = self.running.as_mut() else {
            return Vec::new();
        };
        let Some(turn) = self.turns.back() else {
            return Vec::new();
        };
        if turn.usage.is_some() && !self.has_model {
            running.note(WITHOUT_MODEL.to_owned());
        }
        if let ScreenState::Wanted(screen_request) = running.sight {
            return vec![TurnEffect::Look(screen_request)];
        }
        if running.calls.is_empty() {
            let question = turn.question.clone();
            let at = turn.at;
            return self.begin(&question, at);
        }
        let mut effects = Vec::new();
        for (number, call) in (0..).zip(&turn.calls) {
            let was_begun = running.went_well_before(number) == Some(true);
            let state = running
                .calls
                .get_mut(number as usize)
                .filter(|state| !state.is_begun);
            // One that is safe to repeat is made as if it had not begun.
            let is_lost = |state: &&mut RunningCall| {
                was_begun && state.outcome.is_none() && !state.safe_to_repeat && !waits_for_approval(call)
            };
            if let Some(state) = state.filter(is_lost) {
                effects.push(state.fail(number, call, CallFailure::interrupted().problem, true));
            }
        }
        effects.extend(self.go_on());
        effects
    }
}
