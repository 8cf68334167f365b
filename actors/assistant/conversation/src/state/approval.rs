//! Calls that wait for an approval. The turn pauses, and a decision continues it. Clients that have only text or voice reply with a
//! message instead; the turn of that message then takes over the calls that wait.

use troupe_protocol::conversation::{ApprovalRequest, ProposedCall, Turn, TurnStatus};
use troupe_protocol::error::{Code, Problem};
use troupe_protocol::event::FlowStep;
use troupe_protocol::id::{CorrelationId, TurnId};
use troupe_protocol::routing::Route;
use troupe_protocol::text::escape_markdown;
use troupe_protocol::time::Timestamp;

use super::effect::CallOutcome;
use super::wording;
use super::{ConversationState, RunningCall, RunningTurn, TurnEffect};
use troupe_router::responder::{PlannedCall, TurnEnding};
use troupe_tools::builtin::general::{is_script, is_wait};

/// A longer message says more than yes or no.
const REPLY_CHARS_MAX: usize = 200;
const SCRIPT_REJECTED: &str = "the script was stopped, because its next call was not approved";

/// What the person has decided on the calls that wait.
#[derive(Debug, Clone, Copy)]
pub enum UserDecision<'a> {
    /// All calls are approved, except those at these positions.
    Approve {
        rejected: &'a [u32],
    },
    /// The same, and later calls of the approved tools in this turn too.
    Allow {
        rejected: &'a [u32],
    },
    Reject,
}

impl UserDecision<'_> {
    pub fn allowed_tools(self, request: &ApprovalRequest, at: Timestamp) -> Vec<String> {
        let mut tools = Vec::new();
        if let Self::Allow { rejected } = self
            && at <= request.expires_at
        {
            for (place, call) in (0..).zip(&request.calls) {
                let tool = format!("{}/{}", call.server, call.tool);
                if call.needs_approval && !rejected.contains(&place) && !tools.contains(&tool) {
                    tools.push(tool);
                }
            }
        }
        tools
    }

    pub(super) fn of(is_approved: bool) -> Self {
        if is_approved {
            Self::Approve { rejected: &[] }
        } else {
            Self::Reject
        }
    }
}

/// A paused turn.
#[derive(Debug, Clone)]
pub(super) struct PausedTurn {
    pub request: ApprovalRequest,
    pub routes: Vec<Route>,
    /// The script that waits for the calls, and the calls that wait for the script.
    pub unfinished: Vec<ProposedCall>,
    pub paused: RunningTurn,
    /// Whether the person spoke before the request was read to its end.
    pub is_unheard: bool,
}

impl PausedTurn {
    pub fn after(turn: &Turn, paused: RunningTurn) -> Option<Self> {
        let mut unfinished = Vec::new();
        for (call, state) in turn.calls.iter().zip(&paused.calls) {
            if !call.is_over() {
                unfinished.push(ProposedCall {
                    server: call.server.clone(),
                    tool: call.tool.clone(),
                    arguments: call.arguments.clone(),
                    safe_to_repeat: state.safe_to_repeat,
                    may_change: call.may_change,
                    ..ProposedCall::default()
                });
            }
        }
        Some(Self {
            is_unheard: false,
            request: turn.approval.clone()?,
            routes: turn.route.iter().chain(&turn.further_routes).cloned().collect(),
            unfinished,
            paused,
        })
    }
}

impl RunningTurn {
    /// This message has approved a call of the paused turn, and so continues its answer.
    pub(super) fn take_over_allowed_tools(
        &mut self,
        waiting: &PausedTurn,
        call: &ProposedCall,
        message: &str,
    ) {
        // After a pause of its own, the turn was continued by a button and not by its message.
        if self.steps_before > 0 {
            return;
        }
        let mut tools = waiting.paused.allowed_tools.clone();
        if wording::is_allow_phrase(message) {
            tools.push(format!("{}/{}", call.server, call.tool));
        }
        tools.retain(|tool| !self.allowed_tools.contains(tool));
        self.allowed_tools.extend(tools);
    }

    pub(super) fn note_replaced<'a>(&mut self, calls: impl IntoIterator<Item = &'a ProposedCall>) {
        for replaced in calls.into_iter().flat_map(|call| &call.replaces) {
            self.note(wording::of_replaced(replaced));
        }
    }
}

impl RunningCall {
    pub(super) fn refused(call: &ProposedCall, problem: &Problem) -> Self {
        let is = |code: Code| problem.code == code.to_string();
        let is_denied = is(Code::CallDenied);
        Self {
            is_mistake: is(Code::ArgumentsInvalid) || is(Code::ToolNotFound),
            in_script: call.in_script,
            outcome: Some(CallOutcome {
                text: wording::of_refusal(call, problem),
                is_result: false,
                // Who says no has been understood.
                has_failed: !is_denied,
                is_unsure: false,
                problem: if !is_denied { Some(problem.clone()) } else { None },
            }),
            ..Self::new(true)
        }
    }
}

/// Decides which proposed calls wait for the person, and what follows from the reply.
#[derive(Clone, Copy)]
pub struct ChatApprovals<'a> {
    pub(crate) state: &'a ConversationState,
}

impl<'a> ChatApprovals<'a> {
    /// The state of a turn that begins with this message. Unless the message decides on the calls that wait, the answer names them.
    pub(super) fn begun_by(self, text: &str) -> RunningTurn {
        let Some(PausedTurn { request, .. }) = self.state.waiting.as_ref() else {
            return RunningTurn::default();
        };
        if self.state.submission(text).is_some() {
            return RunningTurn::default();
        }
        let calls = request.calls.iter().filter(|call| call.needs_approval);
        let names = calls.map(|call| format!("{}/{}", call.server, escape_markdown(&call.tool)));
        let names: Vec<String> = names.collect();
        RunningTurn {
            undecided: Some(format!(
                "I did not call {}, because you did not reply yes",
                names.join(", ")
            )),
            ..RunningTurn::default()
        }
    }

    /// What follows from a message that may decide on the calls that wait. `yes`, `no` and `yes to all` are part of the API.
    pub(super) fn decision(self, text: &str, at: Timestamp) -> Option<Vec<TurnEffect>> {
        let waiting = self.state.waiting.as_ref()?;
        if wording::is_allow_phrase(text) {
            return Some(self.decided_by_message(waiting, true, at));
        }
        let is_new = self
            .state
            .running
            .as_ref()
            .is_some_and(|running| running.replies == 0);
        match text.to_lowercase().trim_end_matches('.') {
            word @ ("yes" | "no") => Some(self.decided_by_message(waiting, word == "yes", at)),
            _ => (is_new && text.chars().count() <= REPLY_CHARS_MAX).then(|| vec![TurnEffect::Judge]),
        }
    }

    /// Whether the next message may approve calls.
    pub fn has_waiting_calls(self) -> bool {
        self.state.waiting.is_some()
    }

    /// Whether this turn pauses at the request with this number.
    pub fn waits_for_approval(self, turn_id: TurnId, number: u32) -> bool {
        let asks = |turn: &Turn| turn.id == turn_id && turn.status == TurnStatus::ApprovalNeeded;
        self.open_request()
            .is_some_and(|request| request.number == number)
            && self.state.turns.back().is_some_and(asks)
    }

    /// The request for approval at which the last turn pauses.
    pub fn open_request(self) -> Option<&'a ApprovalRequest> {
        let waiting = self.state.waiting.as_ref()?;
        if self.state.running.is_some() {
            return None;
        }
        Some(&waiting.request)
    }

    /// Whether this request has made the last decision, on the pause with this number.
    pub fn is_decided_by(self, request: CorrelationId, number: Option<u32>) -> bool {
        self.state.decided_by == Some((request, number))
    }

    /// The state in which the paused turn continues.
    pub(super) fn unpaused(self) -> Option<RunningTurn> {
        let paused = self.state.waiting.as_ref()?.paused.clone();
        Some(RunningTurn {
            steps_before: paused.steps,
            calls_before: paused.calls.len(),
            replies: 0,
            tokens: 0,
            is_without_model: false,
            ..paused
        })
    }

    fn is_allowed_for_answer(self, call: &ProposedCall) -> bool {
        let tool = format!("{}/{}", call.server, call.tool);
        !call.is_asked_each_time
            && self
                .state
                .running
                .as_ref()
                .is_some_and(|running| running.allowed_tools.contains(&tool))
    }

    /// Makes the calls if all may be made unasked; asks for all if not, because their order may matter.
    pub(super) fn propose(self, planned: &[PlannedCall], in_script: bool, at: Timestamp) -> Vec<TurnEffect> {
        let mut allowed = Vec::new();
        let mut refused = Vec::new();
        for call in planned {
            let mut proposed = ProposedCall {
                in_script,
                ..call.proposed()
            };
            if let Some(problem) = call
                .problem
                .clone()
                .or_else(|| self.state.checks().refusal(&proposed, call.approval, &allowed))
            {
                refused.push((proposed, problem));
                continue;
            }
            if self.is_allowed_for_answer(&proposed) {
                proposed.needs_approval = false;
            }
            proposed.may_repeat = self.state.checks().may_repeat_change(&proposed);
            proposed.needs_approval |= proposed.may_repeat;
            allowed.push(proposed);
        }
        // A later change may depend on a call that is invalid.
        let has_invalid = planned.iter().any(|call| call.problem.is_some());
        if !has_invalid && !allowed.iter().any(|call| call.needs_approval) {
            return self.make_and_refuse(allowed, refused);
        }
        // A script gets the outcomes of its calls from one turn.
        if has_invalid || (in_script && !refused.is_empty()) {
            let problem = Problem::new(
                Code::CallCancelled,
                "the call was not started, because another call was refused",
            );
            refused.extend(allowed.into_iter().map(|call| (call, problem.clone())));
            return self.make_and_refuse(Vec::new(), refused);
        }
        let mut effects = refuse(refused);
        effects.extend(self.ask(allowed, at));
        effects
    }

    /// The numbers of the calls that are made follow from those that are there: they are written down first.
    pub(super) fn make_and_refuse(
        self,
        made: Vec<ProposedCall>,
        refused: Vec<(ProposedCall, Problem)>,
    ) -> Vec<TurnEffect> {
        let mut effects = start(made);
        effects.extend(refuse(refused));
        effects.push(TurnEffect::GoOn);
        effects
    }

    /// Whether the running turn has already made a change with the tool of this call.
    fn has_changed_with(self, call: &ProposedCall) -> bool {
        let mut made = self.state.turns.back().into_iter().flat_map(|turn| &turn.calls);
        made.any(|made| made.may_change && made.server == call.server && made.tool == call.tool)
    }

    fn ask(self, calls: Vec<ProposedCall>, at: Timestamp) -> [TurnEffect; 2] {
        let mut asking = self.state.running.clone().unwrap_or_default();
        if self
            .state
            .waiting
            .as_ref()
            .is_some_and(|waiting| waiting.request.calls == calls)
        {
            asking.undecided = None;
        }
        asking.note_replaced(&calls);
        let may_continue = calls
            .iter()
            .any(|call| call.in_script || self.has_changed_with(call));
        let question = if self.state.turns.back().is_some_and(Turn::is_spoken) {
            wording::of_spoken_approval(&calls, may_continue)
        } else {
            wording::of_approval(&calls, may_continue)
        };
        let ending = TurnEnding::new(TurnStatus::ApprovalNeeded, question);
        let expires_ms = self.state.limits.approval_expires_after.as_millis() as i64;
        let expires_at = Timestamp::from_unix_ms(at.unix_ms() + expires_ms);
        [
            TurnEffect::Write(FlowStep::ApprovalRequested { calls, expires_at }),
            asking.end_with(ending),
        ]
    }

    /// A message has approved or rejected the calls. Its turn takes over what the paused turn has not finished.
    pub(super) fn decided_by_message(
        self,
        waiting: &PausedTurn,
        is_approved: bool,
        at: Timestamp,
    ) -> Vec<TurnEffect> {
        let route = |route: &Route| TurnEffect::Write(FlowStep::RouteChosen { route: route.clone() });
        let mut effects: Vec<TurnEffect> = waiting.routes.iter().map(route).collect();
        effects.extend(start(waiting.unfinished.clone()));
        let script = (!waiting.unfinished.is_empty()).then_some(0);
        effects.extend(self.decided(&waiting.request, UserDecision::of(is_approved), script, at));
        effects
    }

    /// `script` is the number of the call that waits for the decision.
    pub(super) fn decided(
        self,
        request: &ApprovalRequest,
        decision: UserDecision<'_>,
        script: Option<u32>,
        at: Timestamp,
    ) -> Vec<TurnEffect> {
        let mut made = Vec::new();
        let mut denied = Vec::new();
        for (place, call) in (0..).zip(request.calls.iter().cloned()) {
            let is_rejected = match decision {
                UserDecision::Approve { rejected } | UserDecision::Allow { rejected } => {
                    rejected.contains(&place)
                }
                UserDecision::Reject => call.needs_approval || call.may_change || call.in_script,
            };
            if is_rejected {
                denied.push((call, Problem::new(Code::CallDenied, "the call was not approved")))
            } else {
                made.push(call)
            }
        }
        let is_unheard = self
            .state
            .waiting
            .as_ref()
            .is_some_and(|waiting| waiting.is_unheard);
        if (is_unheard || at > request.expires_at) && made.iter().any(|call| call.needs_approval) {
            return self.ask(request.calls.clone(), at).into();
        }
        // A script could catch the error, and ask for its next call.
        if let Some(script) = script
            && made.is_empty()
        {
            let mut effects = refuse(denied);
            effects.push(TurnEffect::Write(FlowStep::McpCallFailed {
                call: script,
                problem: Problem::new(Code::CallCancelled, SCRIPT_REJECTED),
                may_have_had_effects: false,
            }));
            effects.push(TurnEffect::GoOn);
            return effects;
        }
        self.make_and_refuse(made, denied)
    }
}

fn start(calls: Vec<ProposedCall>) -> Vec<TurnEffect> {
    // A read after a change or a wait must come after it. A call for which an operator requires an approval counts as a change.
    let may_change = |call: &ProposedCall| call.may_change || call.needs_approval;
    let is_ordered = calls.iter().any(|call| {
        may_change(call) || is_script(&call.server, &call.tool) || is_wait(&call.server, &call.tool)
    });
    let started = calls.into_iter().enumerate().map(|(place, call)| {
        TurnEffect::Write(FlowStep::McpCallStarted {
            may_change: Some(may_change(&call)),
            server: call.server,
            tool: call.tool,
            arguments: call.arguments,
            safe_to_repeat: call.safe_to_repeat,
            question: call.question,
            in_turn: is_ordered && place > 0,
            in_script: call.in_script,
        })
    });
    started.collect()
}

pub(super) fn refuse(refused: Vec<(ProposedCall, Problem)>) -> Vec<TurnEffect> {
    refused
        .into_iter()
        .map(|(call, problem)| {
            TurnEffect::Write(FlowStep::McpCallRefused {
                call: Box::new(call),
                problem,
            })
        })
        .collect()
}
