//! What follows from a response. A language model calls tools, sees the results, calls again, and writes the answer; the phrasebook
//! calls once. What either may take is bounded, and what it may call is not its to decide.

use troupe_protocol::conversation::TurnStatus;
use troupe_protocol::error::Code;
use troupe_protocol::event::FlowStep;
use troupe_protocol::language_model::ModelUsage;
use troupe_protocol::time::Timestamp;

use super::{ConversationState, Effect, sight};
use crate::responder::{PlannedCall, Response};

/// Equal calls with equal results in a row, after which a model has to answer.
const REPEATS_MAX: usize = 3;

/// A reply of a language model, with what its requests took.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ModelReply(pub Option<Box<ModelUsage>>);

impl ConversationState {
    /// Whether a language model leads the turn.
    pub fn thinks(&self) -> bool {
        let is_without_model = self
            .running
            .as_ref()
            .is_some_and(|running| running.is_without_model);
        self.has_model && !is_without_model
    }

    pub(super) fn think(&self) -> Effect {
        if !self.thinks() {
            let mut calls = self.running.iter().flat_map(|running| &running.calls);
            return Effect::Think {
                may_call: calls.all(|call| call.is_mistake),
            };
        }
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

    /// A responder has answered, or wants something.
    pub fn responded(&mut self, response: Response, model: Option<ModelReply>, at: Timestamp) -> Vec<Effect> {
        let has_calls = matches!(response, Response::Calls { .. });
        let mut effects = self.follow(response, model.is_some(), at);
        let usage = model
            .map(|reply| reply.0)
            .filter(|usage| usage.is_some() || has_calls);
        if let Some((running, usage)) = self.running.as_ref().zip(usage) {
            let replied = FlowStep::ModelReplied {
                text: running.said.clone(),
                tokens: usage.as_deref().map_or(0, ModelUsage::tokens),
                usage,
            };
            effects.insert(0, Effect::Write(replied));
        }
        effects
    }

    fn follow(&mut self, response: Response, is_of_model: bool, at: Timestamp) -> Vec<Effect> {
        let (Some(running), Some(turn)) = (self.running.as_mut(), self.turns.back()) else {
            return Vec::new();
        };
        match response {
            Response::Ended(ending) => running.ended(*ending),
            Response::Answered { said } if said.trim().is_empty() => vec![self.finish_with_outcomes()],
            Response::Answered { said } => {
                running.said = said;
                let asks_back = running.calls.is_empty() && running.said.trim_end().ends_with('?');
                let status = match asks_back {
                    true => TurnStatus::ArgumentNeeded,
                    false => TurnStatus::Answered,
                };
                vec![self.finish(status, String::new(), None)]
            }
            Response::Calls {
                said,
                planned,
                refused,
            } => {
                // Of a model's many calls, only the first has its reasons.
                let explained = if is_of_model {
                    usize::from(turn.route.is_none())
                } else {
                    planned.len()
                };
                let routes = planned.iter().take(explained).map(|call| call.route.clone());
                let mut effects: Vec<_> = routes
                    .map(|route| Effect::Write(FlowStep::RouteChosen { route }))
                    .collect();
                if is_of_model {
                    running.said = said;
                }
                if refused.is_empty() {
                    running
                        .notes
                        .extend(planned.iter().filter_map(|call| call.note.clone()));
                    running.note_replaced(&planned.iter().map(PlannedCall::proposed).collect::<Vec<_>>());
                    effects.extend(self.propose(planned, at));
                } else {
                    // The model learns about invalid calls before any call is made.
                    effects.extend(self.make_and_refuse(Vec::new(), refused));
                }
                effects
            }
            Response::Look => sight::look(),
            Response::Judged(decision) => match self.waiting.as_ref().zip(decision) {
                Some((waiting, is_approved)) => self.decided(waiting, is_approved, at),
                None => vec![self.think()],
            },
            Response::Limited { said, problem } => {
                running.said = said;
                let text = format!(
                    "I cannot ask the language model: {}.",
                    problem.detail.trim_end_matches('.')
                );
                vec![self.finish(TurnStatus::Failed, text, Some(problem))]
            }
            Response::Silent { .. } if !is_of_model => vec![self.finish_with_outcomes()],
            Response::Silent { said } => self.go_on_without_model(&said),
            Response::Failed { said, note } => {
                running.notes.push(note);
                self.go_on_without_model(&said)
            }
        }
    }

    /// The phrasebook takes over. It words the results of the calls, or answers if none was made.
    fn go_on_without_model(&mut self, said: &str) -> Vec<Effect> {
        if let Some(running) = self.running.as_mut() {
            running.is_without_model = true;
            said.trim_end().clone_into(&mut running.said);
        }
        self.go_on()
    }
}
