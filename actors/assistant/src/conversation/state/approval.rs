//! Calls that wait for a yes. A turn ends with asking for it, so that every client can answer, by voice too; the next
//! message says it, and makes the calls.

use troupe_protocol::approval::Approval;
use troupe_protocol::conversation::{ApprovalRequest, ProposedCall, Turn, TurnStatus};
use troupe_protocol::error::{Code, Problem};
use troupe_protocol::event::FlowStep;
use troupe_protocol::id::TurnId;
use troupe_protocol::routing::Route;
use troupe_protocol::text::escape_markdown;
use troupe_protocol::time::Timestamp;

use super::effect::Outcome;
use super::pending::Pending;
use super::{ConversationState, Effect, PlannedCall, Running, RunningCall, reply};
use crate::conversation::answer;
use crate::conversation::approval::FORBIDDEN;

impl RunningCall {
    pub(super) fn refused(call: &ProposedCall, problem: &Problem) -> Self {
        let is = |code: Code| problem.code == code.to_string();
        let is_denied = is(Code::CallDenied);
        Self {
            is_mistake: is(Code::ArgumentsInvalid) || is(Code::ToolNotFound),
            outcome: Some(Outcome {
                text: answer::of_refusal(call, problem),
                is_sentence: false,
                // Who says no has been understood.
                has_failed: !is_denied,
                is_unsure: false,
                problem: Some(problem.clone()).filter(|_| !is_denied),
            }),
            ..Self::new(true)
        }
    }
}

impl ConversationState {
    /// The state of a turn that begins with this message. If the message replaces a question for approval instead of answering it, the
    /// answer names the calls that were not made. If it corrects a request, the answer names the calls that were made for that request.
    pub(super) fn begun_by(&self, text: &str) -> Running {
        let request = match &self.pending {
            Some(Pending::Approval { request, .. })
                if reply::consent(text).is_none() && self.submission(text).is_none() =>
            {
                request
            }
            Some(Pending::Approval { request, .. }) if reply::consent(text) == Some(true) => {
                let replaced = request.calls.iter().filter_map(|call| call.replaces.as_ref());
                return Running {
                    notes: replaced.map(answer::of_replaced).collect(),
                    ..Running::default()
                };
            }
            _ => {
                let approved = self.corrected(text).map(|corrected| corrected.approved());
                let approved = approved.filter(|calls| !calls.is_empty());
                let note =
                    approved.map(|calls| format!("before your correction, I called {}", calls.join(", ")));
                return Running {
                    notes: note.into_iter().collect(),
                    ..Running::default()
                };
            }
        };
        let calls = request.calls.iter().filter(|call| call.needs_approval);
        let names = calls.map(|call| format!("{}/{}", call.server, escape_markdown(&call.tool)));
        let names: Vec<String> = names.collect();
        Running {
            undecided: Some(format!(
                "I did not call {}, because you did not reply yes",
                names.join(", ")
            )),
            ..Running::default()
        }
    }

    /// Whether the next message may approve what this turn has asked for.
    pub fn waits_for_approval(&self, turn_id: TurnId) -> bool {
        let asks = |turn: &Turn| turn.id == turn_id && turn.status == TurnStatus::ApprovalNeeded;
        self.running.is_none() && self.turns.back().is_some_and(asks)
    }

    /// Makes the calls if all may be made unasked; asks for all if not, so that they are decided on together.
    pub(super) fn propose(&self, planned: Vec<PlannedCall>, at: Timestamp) -> Vec<Effect> {
        let calls_made = self.running.as_ref().map_or(0, |running| running.calls.len());
        let calls_left = self.limits.calls_max.saturating_sub(calls_made);
        let (mut allowed, mut refused) = (Vec::new(), Vec::new());
        for call in planned {
            let proposed = call.proposed();
            let problem = if call.approval == Approval::Deny {
                Problem::new(Code::CallForbidden, FORBIDDEN)
            } else if allowed.len() >= calls_left {
                let calls_max = self.limits.calls_max;
                Problem::new(
                    Code::CallForbidden,
                    format!(
                        "the limit of {calls_max} calls per question is reached (conversation.calls_max)"
                    ),
                )
            } else {
                allowed.push(proposed);
                continue;
            };
            refused.push((proposed, problem));
        }
        if allowed.iter().any(|call| call.needs_approval) {
            let mut effects = refuse(refused);
            effects.extend(self.ask(allowed, at));
            return effects;
        }
        self.make_and_refuse(allowed, refused)
    }

    /// The numbers of the calls that are made follow from those that are there: they are written down first.
    pub(super) fn make_and_refuse(
        &self,
        made: Vec<ProposedCall>,
        refused: Vec<(ProposedCall, Problem)>,
    ) -> Vec<Effect> {
        // Who has something changed and looked at wants to see it changed. What an operator has asked for is a change, too,
        // whatever the tool says.
        let is_ordered = made.iter().any(|call| call.may_change || call.needs_approval);
        let started = made.into_iter().enumerate().map(|(place, call)| {
            Effect::Write(FlowStep::McpCallStarted {
                server: call.server,
                tool: call.tool,
                arguments: call.arguments,
                safe_to_repeat: call.safe_to_repeat,
                question: call.question,
                in_turn: is_ordered && place > 0,
            })
        });
        let mut effects: Vec<Effect> = started.collect();
        effects.extend(refuse(refused));
        effects.push(Effect::GoOn);
        effects
    }

    fn ask(&self, calls: Vec<ProposedCall>, at: Timestamp) -> [Effect; 2] {
        let text = answer::of_approval(&calls);
        let expires_ms = self.limits.approval_expires_after.as_millis() as i64;
        let expires_at = Timestamp::from_unix_ms(at.unix_ms() + expires_ms);
        [
            Effect::Write(FlowStep::ApprovalRequested { calls, expires_at }),
            self.finish(TurnStatus::ApprovalNeeded, text, Vec::new(), None),
        ]
    }

    /// The person has approved or denied the calls.
    pub(super) fn decided(
        &self,
        request: &ApprovalRequest,
        routes: &[Route],
        is_approved: bool,
        at: Timestamp,
    ) -> Vec<Effect> {
        let route = |route: &Route| Effect::Write(FlowStep::RouteChosen { route: route.clone() });
        let mut effects: Vec<Effect> = routes.iter().map(route).collect();
        let calls = request.calls.clone();
        if is_approved && at > request.expires_at {
            effects.extend(self.ask(calls, at));
            return effects;
        }
        let (denied, made): (Vec<_>, Vec<_>) = calls
            .into_iter()
            .partition(|call| call.needs_approval && !is_approved);
        let denied = denied.into_iter().map(|call| {
            let problem = Problem::new(Code::CallDenied, "the call was not approved");
            (call, problem)
        });
        effects.extend(self.make_and_refuse(made, denied.collect()));
        effects
    }
}

fn refuse(refused: Vec<(ProposedCall, Problem)>) -> Vec<Effect> {
    refused
        .into_iter()
        .map(|(call, problem)| Effect::Write(FlowStep::McpCallRefused { call, problem }))
        .collect()
}
