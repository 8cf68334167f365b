//! How a turn ends: with the outcomes of its calls in words, or before they are there.

use troupe_protocol::conversation::{ToolCall, ToolOffer, Turn, TurnStatus};
use troupe_protocol::error::{Code, Problem};
use troupe_protocol::event::FlowStep;
use troupe_protocol::routing::Route;

use super::effect::Outcome;
use super::{ConversationState, Effect, Running, RunningCall};
use crate::conversation::answer;

/// Whether the calls of a turn lead to each other, so that the last one has the answer: "search, then read". Calls for the parts of a
/// question name their part; a language model writes the answer itself.
fn is_chain(running: &Running, turn: &Turn) -> bool {
    let Some((_, before)) = running.calls.split_last() else {
        return false;
    };
    let has_succeeded = |call: &RunningCall| {
        let outcome = call.outcome.as_ref();
        !call.in_turn && outcome.is_some_and(|outcome| !outcome.has_failed)
    };
    let is_step = |call: &ToolCall| call.question.is_none() && call.problem.is_none();
    running.replies == 0
        && !before.is_empty()
        && before.iter().all(has_succeeded)
        && turn.calls.iter().all(is_step)
}

impl ConversationState {
    /// The end of the turn. The text comes after what the model has written already, and before what people should know.
    pub(super) fn finish(
        &self,
        status: TurnStatus,
        text: String,
        missing: Vec<String>,
        problem: Option<Problem>,
    ) -> Effect {
        Effect::Write(FlowStep::AnswerReady {
            status,
            text: self.with_notes(text),
            missing,
            problem,
            offers: Vec::new(),
        })
    }

    /// The end of the turn with forms to fill in: for missing arguments, or for the tools that may be meant.
    pub(super) fn finish_with_offers(
        &self,
        status: TurnStatus,
        text: String,
        missing: Vec<String>,
        offers: Vec<ToolOffer>,
    ) -> Effect {
        Effect::Write(FlowStep::AnswerReady {
            status,
            text: self.with_notes(text),
            missing,
            problem: None,
            offers,
        })
    }

    /// The end of a turn without a call, with the nearest tool if there is one.
    pub(super) fn unanswered(
        &self,
        route: Option<Route>,
        status: TurnStatus,
        text: String,
        offers: Vec<ToolOffer>,
    ) -> Vec<Effect> {
        let route = route.map(|route| Effect::Write(FlowStep::RouteChosen { route }));
        let end = self.finish_with_offers(status, text, Vec::new(), offers);
        route.into_iter().chain([end]).collect()
    }

    fn with_notes(&self, text: String) -> String {
        let running = self.running.iter();
        let said = running.clone().map(|running| running.said.clone());
        let notes = running.flat_map(|running| {
            running
                .undecided
                .iter()
                .chain(&running.notes)
                .map(|note| format!("(Note: {note}.)"))
        });
        let parts = said.chain([text]).chain(notes).filter(|part| !part.is_empty());
        parts.collect::<Vec<_>>().join("\n\n")
    }

    /// The answer made of what came of the calls, by templates.
    pub(super) fn finish_with_outcomes(&self) -> Effect {
        let (Some(running), Some(turn)) = (&self.running, self.turns.back()) else {
            return self.finish(TurnStatus::Failed, String::new(), Vec::new(), None);
        };
        // A model's mistakes matter only where there is nothing else.
        let has_results = running.calls.iter().any(|call| !call.is_mistake);
        let ended = running.calls.iter().zip(&turn.calls);
        let ended = ended.filter(|(running, _)| !(has_results && running.is_mistake));
        let outcomes: Vec<(&Outcome, &ToolCall)> = ended
            .filter_map(|(running, call)| Some((running.outcome.as_ref()?, call)))
            .collect();
        let parts = outcomes.iter().map(|(outcome, call)| {
            let needs_heading = outcomes.len() > 1 && !outcome.is_sentence;
            let question = call.question.as_deref().filter(|_| needs_heading);
            (question, outcome.text.as_str())
        });
        // A model may have made one call twice.
        let mut parts: Vec<(Option<&str>, &str)> = parts.collect();
        parts.dedup();
        if is_chain(running, turn) {
            parts.drain(..parts.len().saturating_sub(1));
        }
        let text = answer::of_parts(parts.into_iter());
        let all_failed = outcomes.iter().all(|(outcome, _)| outcome.has_failed);
        let status = match all_failed || outcomes.iter().any(|(outcome, _)| outcome.is_unsure) {
            true => TurnStatus::Failed,
            false => TurnStatus::Answered,
        };
        let problem = outcomes.iter().find_map(|(outcome, _)| outcome.problem.clone());
        self.finish(status, text, Vec::new(), problem)
    }

    /// The work of the turn panicked.
    pub fn work_panicked(&mut self) -> Vec<Effect> {
        let problem = Problem::new(Code::Internal, "an internal error interrupted the answer");
        let text = "An internal error interrupted the answer. Please ask again. Operators can find the cause in the trace of this question.";
        self.break_off(TurnStatus::Failed, text, Some(problem))
    }

    /// The turn is cancelled.
    pub fn cancelled(&mut self) -> Vec<Effect> {
        self.break_off(TurnStatus::Cancelled, "Cancelled.", None)
    }

    /// The turn has exceeded its time limit.
    pub fn timed_out(&mut self) -> Vec<Effect> {
        let detail = "the answer took longer than the time limit (conversation.turn_timeout_ms)";
        let problem = Problem::new(Code::TurnBudgetSpent, detail);
        self.break_off(
            TurnStatus::Failed,
            "The answer took longer than the time limit, so I stopped. Administrators can raise the limit \
             (conversation.turn_timeout_ms).",
            Some(problem),
        )
    }

    /// The message could not be stored, so it does not count.
    pub fn unsaid(&mut self) {
        self.running = None;
    }

    /// The end of a turn of which a step could not be written down. What tools have done by then is done, and not all of it
    /// may be told.
    pub fn given_up(&self, problem: Problem) -> Option<FlowStep> {
        let running = self.running.as_ref()?;
        let warning = match running.calls.iter().any(|call| !call.safe_to_repeat) {
            true => " A tool that may change data was already called. Check the data before you ask again.",
            false => "",
        };
        let text = format!("I could not finish the answer: {}.{warning}", problem.detail);
        self.finish(TurnStatus::Failed, text, Vec::new(), Some(problem))
            .into_step()
    }

    /// Ends the turn whatever it is doing, and says what that may have been.
    fn break_off(&self, status: TurnStatus, text: &str, problem: Option<Problem>) -> Vec<Effect> {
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
        vec![Effect::Abort, self.finish(status, text, Vec::new(), problem)]
    }
}
