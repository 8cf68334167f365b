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
use super::wording;
use super::{ConversationState, Effect, Running, RunningCall};
use crate::conversation::calling::approval::FORBIDDEN;
use crate::responder::{Ending, PlannedCall};

/// A longer message says more than yes or no.
const REPLY_CHARS_MAX: usize = 200;

/// Calls that wait for an approval, and their choices.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Waiting {
    pub request: ApprovalRequest,
    pub routes: Vec<Route>,
}

impl Waiting {
    pub fn after(turn: &Turn) -> Option<Self> {
        Some(Self {
            request: turn
                .approval
                .clone()
                .filter(|_| turn.status == TurnStatus::ApprovalNeeded)?,
            routes: turn.route.iter().chain(&turn.further_routes).cloned().collect(),
        })
    }
}

impl Running {
    pub(super) fn note_replaced<'a>(&mut self, calls: impl IntoIterator<Item = &'a ProposedCall>) {
        for note in calls
            .into_iter()
            .flat_map(|call| &call.replaces)
            .map(wording::of_replaced)
        {
            self.notes.extend((!self.notes.contains(&note)).then_some(note));
        }
    }
}

impl RunningCall {
    pub(super) fn refused(call: &ProposedCall, problem: &Problem) -> Self {
        let is = |code: Code| problem.code == code.to_string();
        let is_denied = is(Code::CallDenied);
        Self {
            is_mistake: is(Code::ArgumentsInvalid) || is(Code::ToolNotFound),
            outcome: Some(Outcome {
                text: wording::of_refusal(call, problem),
                is_result: false,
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
    /// The state of a turn that begins with this message. Unless the message decides on the calls that wait, the answer names them.
    pub(super) fn begun_by(&self, text: &str) -> Running {
        let Some(Waiting { request, .. }) = self.waiting.as_ref().filter(|_| self.submission(text).is_none())
        else {
            return Running::default();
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

    /// What follows from a message that may decide on the calls that wait. `yes` and `no` are part of the API.
    pub(super) fn decision(&self, text: &str, at: Timestamp) -> Option<Vec<Effect>> {
        let waiting = self.waiting.as_ref()?;
        let is_new = self.running.as_ref().is_some_and(|running| running.replies == 0);
        match text.to_lowercase().trim_end_matches('.') {
            word @ ("yes" | "no") => Some(self.decided(waiting, word == "yes", at)),
            _ => (is_new && text.chars().count() <= REPLY_CHARS_MAX).then(|| vec![Effect::Judge]),
        }
    }

    /// Whether the next message may approve calls.
    pub fn has_waiting_calls(&self) -> bool {
        self.waiting.is_some()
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
        let mut asking = self.running.clone().unwrap_or_default();
        if self
            .waiting
            .as_ref()
            .is_some_and(|waiting| waiting.request.calls == calls)
        {
            asking.undecided = None;
        }
        asking.note_replaced(&calls);
        let ending = Ending::new(TurnStatus::ApprovalNeeded, wording::of_approval(&calls));
        let expires_ms = self.limits.approval_expires_after.as_millis() as i64;
        let expires_at = Timestamp::from_unix_ms(at.unix_ms() + expires_ms);
        [
            Effect::Write(FlowStep::ApprovalRequested { calls, expires_at }),
            asking.end_with(ending),
        ]
    }

    /// The person has approved or denied the calls.
    pub(super) fn decided(
        &self,
        Waiting { request, routes }: &Waiting,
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
