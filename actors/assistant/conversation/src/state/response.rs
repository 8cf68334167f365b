//! What follows from a response. A language model calls tools, sees the results, calls again, and writes the answer; the phrasebook
//! calls once. What either may take is bounded, and what it may call is not its to decide.

use troupe_protocol::approval::Approval;
use troupe_protocol::conversation::TurnStatus;
use troupe_protocol::error::Code;
use troupe_protocol::event::FlowStep;
use troupe_protocol::language_model::ModelUsage;
use troupe_protocol::time::Timestamp;
use troupe_tools::builtin::general::is_script;

use super::ScreenResult;
use super::approval::refuse;
use super::sight::ScreenState;
use super::{ConversationState, TurnEffect, sight, wording};
use troupe_router::responder::{PlannedCall, Response};

/// A reply of a language model.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ModelReply {
    /// What its requests took.
    pub usage: Option<Box<ModelUsage>>,
    /// What the model could not read, for the person.
    pub notes: Vec<String>,
}

impl ConversationState {
    /// Whether a language model leads the turn.
    pub fn thinks(&self) -> bool {
        let is_without_model = self
            .running
            .as_ref()
            .is_some_and(|running| running.is_without_model);
        self.has_model && !is_without_model
    }

    pub(super) fn think(&self) -> TurnEffect {
        if !self.thinks() {
            let mut calls = self.running.iter().flat_map(|running| &running.calls);
            return TurnEffect::Think {
                may_call: calls.all(|call| call.is_mistake),
            };
        }
        let may_call = self.checks().limit_reached().is_none();
        TurnEffect::Think { may_call }
    }

    /// What the model has written of the answer, which watchers have heard: what is added comes after it.
    pub fn heard(&mut self, said: String) {
        if let Some(running) = self.running.as_mut() {
            running.said = said;
        }
    }

    /// A responder has answered, or wants something.
    pub fn responded(
        &mut self,
        response: Response,
        model: Option<ModelReply>,
        at: Timestamp,
    ) -> Vec<TurnEffect> {
        let has_calls = matches!(response, Response::Calls { .. });
        let Some(ModelReply { usage, mut notes }) = model else {
            return self.follow(response, false, at);
        };
        notes.extend(self.checks().limit_reached().as_deref().map(wording::of_limit));
        if let Some(running) = self.running.as_mut() {
            for note in &notes {
                running.note(note.clone());
            }
        }
        let mut effects = self.follow(response, true, at);
        if let Some(running) = self.running.as_ref()
            && (usage.is_some() || has_calls)
        {
            let replied = FlowStep::ModelReplied {
                text: running.said.clone(),
                tokens: usage.as_deref().map_or(0, ModelUsage::tokens),
                usage,
                notes,
            };
            effects.insert(0, TurnEffect::Write(replied));
        }
        effects
    }

    fn follow(&mut self, response: Response, is_of_model: bool, at: Timestamp) -> Vec<TurnEffect> {
        let Some(running) = self.running.as_mut() else {
            return Vec::new();
        };
        let Some(turn) = self.turns.back() else {
            return Vec::new();
        };
        match response {
            Response::Ended(ending) => running.ended(*ending),
            Response::Answered { said } if said.trim().is_empty() => vec![self.finish_with_outcomes()],
            Response::Answered { said } => {
                running.said = said;
                for (call, state) in turn.calls.iter().zip(running.calls.clone()) {
                    if state.outcome.is_some_and(|outcome| outcome.is_unsure) {
                        running.note(wording::of_unknown_outcome(&call.server, &call.tool));
                    }
                }
                let asks_back = running.calls.is_empty() && running.said.trim_end().ends_with('?');
                let status = if asks_back {
                    TurnStatus::ArgumentNeeded
                } else {
                    TurnStatus::Answered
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
                    .map(|route| TurnEffect::Write(FlowStep::RouteChosen { route }))
                    .collect();
                if is_of_model {
                    running.said = said;
                }
                if refused.is_empty() {
                    running
                        .notes
                        .extend(planned.iter().filter_map(|call| call.note.clone()));
                    running.note_replaced(&planned.iter().map(PlannedCall::proposed).collect::<Vec<_>>());
                    effects.extend(self.approvals().propose(&planned, false, at));
                } else {
                    // The model learns about invalid calls before any change is made. A read after a change has to wait for it.
                    let only_reads = |call: &&PlannedCall| {
                        !call.may_change
                            && call.approval == Approval::Auto
                            && !is_script(&call.route.server, &call.route.tool)
                    };
                    let reads = planned.iter().take_while(only_reads).count();
                    effects.extend(refuse(refused));
                    effects.extend(self.approvals().propose(&planned[..reads], false, at));
                }
                effects
            }
            Response::Look => sight::look(),
            Response::Judged(decision) => match self.waiting.as_ref().zip(decision) {
                Some((waiting, is_approved)) => self.approvals().decided_by_message(waiting, is_approved, at),
                None => vec![self.think()],
            },
            Response::Limited { said, problem } => {
                running.said = said;
                let lead = if problem.code == Code::TurnBudgetSpent.to_string() {
                    "I have no answer"
                } else {
                    "I cannot ask the language model"
                };
                let text = format!("{lead}: {}.", problem.detail.trim_end_matches('.'));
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
    fn go_on_without_model(&mut self, said: &str) -> Vec<TurnEffect> {
        if let Some(running) = self.running.as_mut() {
            running.is_without_model = true;
            said.trim_end().clone_into(&mut running.said);
        }
        self.go_on()
    }

    /// The turn continues with the content of the screen, or without it if it could not be read.
    pub fn seen(&self, seen: ScreenResult) -> Vec<TurnEffect> {
        let step = seen.map_or_else(
            |problem| FlowStep::ContextFailed { problem },
            FlowStep::ContextReady,
        );
        vec![TurnEffect::Write(step), self.think()]
    }

    /// Whether the turn has tried to read the screen.
    pub fn has_looked(&self) -> bool {
        self.running
            .as_ref()
            .is_some_and(|running| running.sight == ScreenState::Had)
    }
}
