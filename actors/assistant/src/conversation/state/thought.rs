//! Turns that a language model leads: it sees the tools that the index offers, calls, sees the results, calls again, and
//! writes the answer. What it may take is bounded, and what it may call is not its to decide.

use troupe_protocol::conversation::TurnStatus;
use troupe_protocol::error::Code;
use troupe_protocol::event::FlowStep;
use troupe_protocol::time::Timestamp;

use super::{ConversationState, Effect, RunningCall, Thought};
use crate::conversation::answer;

impl ConversationState {
    /// Whether a language model leads the turn.
    pub(super) fn thinks(&self) -> bool {
        let is_without_model = self
            .running
            .as_ref()
            .is_some_and(|running| running.is_without_model);
        self.has_model && !is_without_model
    }

    pub(super) fn think(&self) -> Effect {
        let may_call = self.running.as_ref().is_some_and(|running| {
            running.replies + 1 < self.limits.replies_max
                && running.tokens < self.limits.tokens_max
                && running.calls.len() < self.limits.calls_max
        });
        let may_call = may_call && !self.goes_in_circles() && !self.has_denied_call();
        Effect::Think { may_call }
    }

    /// Whether a call of the turn was denied. Small models then request the same call again.
    fn has_denied_call(&self) -> bool {
        let denied = Code::CallDenied.to_string();
        let mut calls = self.turns.back().into_iter().flat_map(|turn| &turn.calls);
        calls.any(|call| {
            call.problem
                .as_ref()
                .is_some_and(|problem| problem.code == denied)
        })
    }

    /// Whether the last two calls are the same, with the same outcome. Small models go on like that.
    fn goes_in_circles(&self) -> bool {
        let (Some(running), Some(turn)) = (&self.running, self.turns.back()) else {
            return false;
        };
        // The turn may not have the last result yet.
        let ([.., before, last], [.., first, second]) = (turn.calls.as_slice(), running.calls.as_slice())
        else {
            return false;
        };
        let text = |call: &RunningCall| call.outcome.as_ref().map(|outcome| outcome.text.clone());
        (&before.server, &before.tool, &before.arguments) == (&last.server, &last.tool, &last.arguments)
            && text(first).is_some()
            && text(first) == text(second)
    }

    /// What the model has written of the answer, which watchers have heard: what is added comes after it.
    pub fn heard(&mut self, said: String) {
        if let Some(running) = self.running.as_mut() {
            running.said = said;
        }
    }

    /// The model has answered, or wants something.
    pub fn thought(&mut self, thought: Thought, at: Timestamp) -> Vec<Effect> {
        let (Some(running), Some(turn)) = (self.running.as_mut(), self.turns.back()) else {
            return Vec::new();
        };
        match thought {
            Thought::Answered { said } if said.trim().is_empty() => vec![self.finish_with_outcomes()],
            Thought::Answered { said } => {
                running.said = said;
                let asks_back = running.calls.is_empty() && running.said.trim_end().ends_with('?');
                let status = match asks_back {
                    true => TurnStatus::ArgumentNeeded,
                    false => TurnStatus::Answered,
                };
                vec![self.finish(status, String::new(), Vec::new(), None)]
            }
            Thought::Calls {
                said,
                tokens,
                planned,
                refused,
            } => {
                let is_first = turn.route.is_none();
                running.said.clone_from(&said);
                let mut effects = vec![Effect::Write(FlowStep::ModelReplied {
                    text: said,
                    tokens,
                    usage: None,
                })];
                let route = planned.first().filter(|_| is_first);
                effects.extend(route.map(|call| {
                    let route = call.route.clone();
                    Effect::Write(FlowStep::RouteChosen { route })
                }));
                if refused.is_empty() {
                    let replaced = planned.iter().filter_map(|call| call.replaces.as_ref());
                    running.notes.extend(replaced.map(answer::of_replaced));
                    effects.extend(self.propose(planned, at));
                } else {
                    // The model learns about invalid calls before any call is made.
                    effects.extend(self.make_and_refuse(Vec::new(), refused));
                }
                effects
            }
            Thought::NothingFits(routed) => self.routed(*routed, at),
            Thought::Silent { said } => {
                running.said = said;
                self.go_on_without_model(at)
            }
            Thought::Failed { said, note } => {
                running.said = said;
                running.notes.push(note);
                self.go_on_without_model(at)
            }
        }
    }

    /// Answers with the results of the calls. If none could be made, rules choose one.
    fn go_on_without_model(&mut self, at: Timestamp) -> Vec<Effect> {
        let (Some(running), Some(turn)) = (self.running.as_mut(), self.turns.back()) else {
            return Vec::new();
        };
        running.is_without_model = true;
        running.said.truncate(running.said.trim_end().len());
        if running.calls.iter().all(|call| call.is_mistake) {
            let question = turn.question.clone();
            return self.begin(&question, at);
        }
        vec![self.finish_with_outcomes()]
    }
}
