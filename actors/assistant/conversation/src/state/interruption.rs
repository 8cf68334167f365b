//! The person speaks during a turn. A running change finishes, no further call begins, and the next turn knows both.

use super::{ConversationState, TurnEffect, wording};
use troupe_protocol::conversation::ChatClientInfo;
use troupe_protocol::conversation::TurnStatus;
use troupe_protocol::error::Code;
use troupe_protocol::error::Problem;
use troupe_tools::builtin::general::is_script;

const ANSWER: &str = "I stopped here to listen to you.";

impl ConversationState {
    /// Ends the turn, or does nothing yet while a call runs that may change something.
    pub fn interrupted(&mut self) -> Vec<TurnEffect> {
        let Some((running, turn)) = self.running.as_mut().zip(self.turns.back()) else {
            return Vec::new();
        };
        running.is_interrupted = true;
        let mut calls = turn.calls.iter().zip(&running.calls);
        if calls.any(|(call, state)| call.may_change && state.is_begun && state.outcome.is_none()) {
            return Vec::new();
        }
        let mut effects = vec![TurnEffect::Abort];
        let mut notes = Vec::new();
        for (number, (call, state)) in (0..).zip(turn.calls.iter().zip(&mut running.calls)) {
            match &state.outcome {
                None => {
                    let detail = if state.is_begun || is_script(&call.server, &call.tool) {
                        "the call was stopped, because the person spoke"
                    } else {
                        "the call was not started, because the person spoke"
                    };
                    effects.push(state.fail(number, call, Problem::new(Code::CallCancelled, detail), false));
                }
                Some(outcome) if outcome.is_unsure => {
                    notes.push(wording::of_unknown_outcome(&call.server, &call.tool))
                }
                Some(_) => {}
            }
        }
        for note in notes {
            running.note(note);
        }
        effects.push(self.finish(TurnStatus::Cancelled, ANSWER.to_owned(), None));
        effects
    }

    /// The person spoke before this node took the turn over. Precedes [`resume`](Self::resume).
    pub fn mark_interrupted(&mut self) {
        if let Some(running) = &mut self.running {
            running.is_interrupted = true;
        }
    }

    /// Words that cut off a request for approval may mean something before it. A yes then brings the request again.
    pub fn mark_unheard_request(&mut self, client: Option<&ChatClientInfo>) {
        if client.is_some_and(|client| client.interrupts_answer)
            && let Some(waiting) = &mut self.waiting
        {
            waiting.is_unheard = true;
        }
    }
}
