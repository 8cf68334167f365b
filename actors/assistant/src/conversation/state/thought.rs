//! Turns that a language model leads: it calls tools, sees the results, calls again, and
//! writes the answer. What it may take is bounded, and what it may call is not its to decide.

use troupe_protocol::conversation::TurnStatus;
use troupe_protocol::error::Code;
use troupe_protocol::event::FlowStep;
use troupe_protocol::language_model::ModelUsage;
use troupe_protocol::time::Timestamp;

use super::pending::Pending;
use super::sight::{self, Sight};
use super::{ConversationState, Effect, Thought};
use crate::conversation::answer;
use crate::conversation::thinking::REPLY_CHARS_MAX;

/// Equal calls with equal results in a row, after which a model has to answer.
const REPEATS_MAX: usize = 3;

impl ConversationState {
    /// Whether a language model leads the turn.
    pub(super) fn thinks(&self) -> bool {
        let is_without_model = self
            .running
            .as_ref()
            .is_some_and(|running| running.is_without_model);
        self.has_model && !is_without_model
    }

    /// A message goes to the model, unless it decides on the calls that wait.
    pub(super) fn first_thought(&self, text: &str) -> Effect {
        let is_new = self.running.as_ref().is_some_and(|running| running.replies == 0);
        let may_decide = is_new && text.chars().count() <= REPLY_CHARS_MAX;
        match self.pending {
            Some(Pending::Approval { .. }) if may_decide => Effect::Judge,
            _ => self.think(),
        }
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

    /// Whether the last calls are the same, with the same outcome. Small models go on like that.
    fn goes_in_circles(&self) -> bool {
        let (Some(running), Some(turn)) = (&self.running, self.turns.back()) else {
            return false;
        };
        // The turn may not have the last result yet.
        let calls = turn.calls.iter().zip(&running.calls).rev().take(REPEATS_MAX);
        let calls: Vec<_> = calls
            .map(|(call, state)| (&call.server, &call.tool, &call.arguments, &state.outcome))
            .collect();
        calls.len() == REPEATS_MAX && calls.windows(2).all(|pair| pair[0] == pair[1])
    }

    /// What the model has written of the answer, which watchers have heard: what is added comes after it.
    pub fn heard(&mut self, said: String) {
        if let Some(running) = self.running.as_mut() {
            running.said = said;
        }
    }

    /// The model has answered, or wants something.
    pub fn thought(
        &mut self,
        thought: Thought,
        usage: Option<Box<ModelUsage>>,
        at: Timestamp,
    ) -> Vec<Effect> {
        let has_replied = usage.is_some() || matches!(thought, Thought::Calls { .. });
        let mut effects = self.follow(thought, at);
        if let Some(running) = self.running.as_ref().filter(|_| has_replied) {
            let replied = FlowStep::ModelReplied {
                text: running.said.clone(),
                tokens: usage.as_deref().map_or(0, ModelUsage::tokens),
                usage,
            };
            effects.insert(0, Effect::Write(replied));
        }
        effects
    }

    fn follow(&mut self, thought: Thought, at: Timestamp) -> Vec<Effect> {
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
                planned,
                refused,
            } => {
                let is_first = turn.route.is_none();
                running.said = said;
                let mut effects = Vec::new();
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
            Thought::Judged(decision) => match (&self.pending, decision) {
                (Some(Pending::Approval { request, routes }), Some(is_approved)) => {
                    let replaced = request.calls.iter().filter_map(|call| call.replaces.as_ref());
                    running
                        .notes
                        .extend(replaced.filter(|_| is_approved).map(answer::of_replaced));
                    running.undecided = None;
                    self.decided(request, routes, is_approved, at)
                }
                _ => vec![self.think()],
            },
            Thought::Limited { said, problem } => {
                running.said = said;
                let text = format!(
                    "I cannot ask the language model: {}.",
                    problem.detail.trim_end_matches('.')
                );
                vec![self.finish(TurnStatus::Failed, text, Vec::new(), Some(problem))]
            }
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
            return match sight::look(&question).filter(|_| running.sight == Sight::NotNeeded) {
                Some(looking) => looking.into(),
                None => self.begin(&question, at),
            };
        }
        vec![self.finish_with_outcomes()]
    }
}
