//! How a turn ends: with the outcomes of its calls in words, or before they are there.

use troupe_protocol::conversation::ChatClientInfo;
use troupe_protocol::conversation::TurnStatus;
use troupe_protocol::error::{Code, Problem};
use troupe_protocol::event::FlowStep;
use troupe_protocol::id::TurnId;
use troupe_tools::builtin::general::is_script;

use super::wording;
use super::{ConversationState, RunningTurn, TurnEffect};
use troupe_router::responder::TurnEnding;
use troupe_tools::results;

/// Longest text that a record has room for beside the notes, in bytes of JSON.
const STEP_TEXT_BYTES_MAX: usize = 88 * 1024;

impl RunningTurn {
    /// The end of the turn. The text comes after what a model has written already, and before what people should know.
    pub(super) fn end_with(&self, ending: TurnEnding) -> TurnEffect {
        let notes = self
            .undecided
            .iter()
            .chain(&self.notes)
            .map(|note| format!("(Note: {note}.)"));
        // A request for approval shows all that will be sent.
        let fits = || serde_json::json!([&self.said, &ending.text]).to_string().len() <= STEP_TEXT_BYTES_MAX;
        let text = if ending.status == TurnStatus::ApprovalNeeded && fits() {
            ending.text
        } else {
            results::cut(ending.text)
        };
        let parts = [self.said.clone(), text].into_iter().chain(notes);
        TurnEffect::Write(FlowStep::AnswerReady {
            status: ending.status,
            text: parts
                .filter(|part| !part.is_empty())
                .collect::<Vec<_>>()
                .join("\n\n"),
            missing: ending.missing,
            problem: ending.problem,
            offers: ending.offers,
        })
    }
}

impl ConversationState {
    pub(super) fn finish(&self, status: TurnStatus, text: String, problem: Option<Problem>) -> TurnEffect {
        let ending = TurnEnding {
            problem,
            ..TurnEnding::new(status, text)
        };
        self.running
            .as_ref()
            .unwrap_or(&RunningTurn::default())
            .end_with(ending)
    }

    /// The answer made of what came of the calls.
    pub(super) fn finish_with_outcomes(&self) -> TurnEffect {
        let Some(running) = &self.running else {
            return self.finish(TurnStatus::Failed, String::new(), None);
        };
        let Some(turn) = self.turns.back() else {
            return self.finish(TurnStatus::Failed, String::new(), None);
        };
        // A model's mistakes matter only where there is nothing else.
        let has_results = running.calls.iter().any(|call| !call.is_mistake);
        let ended = running.calls.iter().zip(&turn.calls);
        let ended = ended.filter(|(running, _)| !(has_results && running.is_mistake));
        // A script reports its own calls.
        let ended = ended.filter(|(running, _)| {
            !running.in_script || running.outcome.as_ref().is_some_and(|outcome| outcome.is_unsure)
        });
        let outcomes: Vec<_> = ended
            .filter_map(|(running, call)| Some((running.outcome.as_ref()?, call)))
            .collect();
        let parts = outcomes.iter().map(|(outcome, call)| {
            let question = if outcomes.len() > 1 {
                call.question.as_deref()
            } else {
                None
            };
            (question, outcome.text.as_str())
        });
        // A model may have made one call twice.
        let mut parts: Vec<(Option<&str>, &str)> = parts.collect();
        parts.dedup();
        let text = results::of_parts(parts.into_iter());
        let all_failed = outcomes.iter().all(|(outcome, _)| outcome.has_failed);
        let status = if all_failed || outcomes.iter().any(|(outcome, _)| outcome.is_unsure) {
            TurnStatus::Failed
        } else {
            TurnStatus::Answered
        };
        let problem = outcomes.iter().find_map(|(outcome, _)| outcome.problem.clone());
        self.finish(status, text, problem)
    }

    /// The work of the turn panicked.
    pub fn work_panicked(&mut self) -> Vec<TurnEffect> {
        let problem = Problem::new(Code::Internal, "an internal error interrupted the answer");
        let text = "An internal error interrupted the answer. Please ask again. Operators can find the cause in the trace of this question.";
        self.break_off(TurnStatus::Failed, text, Some(problem))
    }

    /// The turn is cancelled.
    pub fn cancelled(&mut self) -> Vec<TurnEffect> {
        self.break_off(TurnStatus::Cancelled, "Cancelled.", None)
    }

    /// The turn has exceeded its time limit.
    pub fn timed_out(&mut self) -> Vec<TurnEffect> {
        let detail = "the answer took longer than the time limit (conversation.turn_timeout_ms)";
        let problem = Problem::new(Code::TurnBudgetSpent, detail);
        self.break_off(
            TurnStatus::Failed,
            "The answer took longer than the time limit, so I stopped. Administrators can raise the limit \
             (conversation.turn_timeout_ms).",
            Some(problem),
        )
    }

    /// A server's form was not answered in time.
    pub fn form_expired(&mut self) -> Vec<TurnEffect> {
        let detail = "a form was not answered within the time limit (conversation.turn_timeout_ms)";
        let problem = Problem::new(Code::TurnBudgetSpent, detail);
        let text = "The form was not answered within the time limit, so I stopped.";
        self.break_off(TurnStatus::Failed, text, Some(problem))
    }

    /// The message or the decision could not be stored, so it does not count.
    pub fn unsaid(&mut self, turn_id: TurnId) {
        if self.steps_before_pause() == 0 {
            self.turns.retain(|turn| turn.id != turn_id);
        }
        self.running = None;
    }

    /// The end of a turn of which a step could not be written down. What tools have done by then is done, and not all of it
    /// may be told.
    pub fn given_up(&self, problem: Problem) -> Option<FlowStep> {
        let running = self.running.as_ref()?;
        let warning = if running.calls.iter().any(|call| !call.safe_to_repeat) {
            " A tool that may change data was already called. Check the data before you ask again."
        } else {
            ""
        };
        let text = format!("I could not finish the answer: {}.{warning}", problem.detail);
        self.finish(TurnStatus::Failed, text, Some(problem)).into_step()
    }

    /// Ends the turn whatever it is doing, and says what that may have been.
    fn break_off(&self, status: TurnStatus, text: &str, problem: Option<Problem>) -> Vec<TurnEffect> {
        let Some(running) = &self.running else {
            return Vec::new();
        };
        let is_unsure = running
            .calls
            .iter()
            .any(|call| call.is_begun && call.outcome.is_none() && !call.safe_to_repeat);
        let warning =
            " A running call was cancelled, but may have changed data. Check the data before you ask again.";
        let text = format!("{text}{}", if is_unsure { warning } else { "" });
        vec![TurnEffect::Abort, self.finish(status, text, problem)]
    }

    /// The person speaks during the turn: no further call begins, and the next turn knows why.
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
        effects.push(self.finish(
            TurnStatus::Cancelled,
            "I stopped here to listen to you.".to_owned(),
            None,
        ));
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
