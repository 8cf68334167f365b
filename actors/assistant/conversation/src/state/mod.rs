//! A conversation as a state machine. Pure: events go in, effects come out.
//!
//! The seven steps: `UserInput` → `UserQueryReceived` → (`GlazyrContextRequested` → `ContextReady` or `ContextFailed`) →
//! `RouteChosen` → `McpCallStarted` → `McpResponseReady` or `McpCallFailed` → `AnswerReady`. Several calls may run at the
//! same time, and a language model may request further ones after it has read the results. Each [`TurnEffect::Write`] must be on the
//! disk before a later effect changes anything. Turns are the fold of their steps, so reading the steps gives the same state as
//! performing them.
//!
//! # Layout
//! - `effect`: what goes in and comes out
//! - `approval`: calls that wait for a yes; `guarding`: calls that are refused or asked for again, and the limits of a turn
//! - `sight`: questions about what is on the screen
//! - `response`: what follows from a response
//! - `ending`: the answer made of the calls' outcomes; cancelling, also when the person speaks
//! - `reading`: calls that have read what an answer says
//! - `resumption`: turns whose node has stopped
//! - `wording`: what the loop itself says
//! - `fold`: the turns, step by step; `running`: the progress of the last one
//! - here: the way from the question to the calls and their outcomes

mod approval;
mod effect;
mod ending;
mod fold;
mod guarding;
mod reading;
mod response;
mod resumption;
mod running;
mod sight;
pub(super) mod wording;

use std::collections::VecDeque;
use std::time::Duration;

use serde_json::Value;
use troupe_protocol::conversation::{CallForm, CallProgress, ResultTable, ToolOffer, Turn};
use troupe_protocol::document::Attachment;
use troupe_protocol::error::{Code, Problem};
use troupe_protocol::event::FlowStep;
use troupe_protocol::id::CorrelationId;
use troupe_protocol::time::Timestamp;

use approval::PausedTurn;
pub use approval::UserDecision as ApprovalChoice;
use effect::CallOutcome;
pub use effect::TurnEffect;
pub(super) use fold::standing;
pub use response::ModelReply;
use running::{RunningCall, RunningTurn};
pub use sight::{ScreenRequest, ScreenResult};
use troupe_router::responder::PlannedCall;
use troupe_tool_calls::CallFailure;
use troupe_tools::form::FormSubmission;
use troupe_tools::results;

use self::approval::{ChatApprovals, UserDecision};
use self::fold::running_script;
use self::guarding::CallChecks;

/// The error of a call that the operator denies.
pub(crate) const FORBIDDEN: &str =
    "the settings forbid this call in conversations (conversation.approval, conversation.approval_rules)";

/// Most turns of a conversation. A further message is refused.
pub const TURNS_MAX: usize = 1_000;
/// Largest result that a step holds, in bytes of JSON. A record of the store has room for it and the names around it.
pub(super) const RESULT_BYTES_MAX: usize = 48 * 1024;
/// Member of the `_meta` of a result that a step holds in part: the size of the whole.
pub(super) const RESULT_BYTES_KEY: &str = "troupe/result_bytes";

/// What a turn may take.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct TurnLimits {
    pub calls_max: usize,
    /// Replies of the language model; the last one has to be the answer.
    pub replies_max: u32,
    /// The model's tokens, after which it has to answer with what is there.
    pub tokens_max: u64,
    /// How long a question for approval can be answered.
    pub approval_expires_after: Duration,
}

impl Default for TurnLimits {
    fn default() -> Self {
        Self {
            calls_max: 64,
            replies_max: 32,
            tokens_max: 2_000_000,
            approval_expires_after: Duration::from_secs(600),
        }
    }
}

/// A call's result, and what was made of it.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct CallResult {
    /// A `CallToolResult`.
    pub result: Value,
    pub files: Vec<Attachment>,
    pub table: Option<ResultTable>,
}

/// The turns and where the last one stands.
#[derive(Debug, Clone, Default)]
pub struct ConversationState {
    turns: VecDeque<Turn>,
    running: Option<RunningTurn>,
    /// The calls that the next message may approve.
    waiting: Option<PausedTurn>,
    /// The request that continued a paused turn last, and the number of that pause.
    decided_by: Option<(CorrelationId, Option<u32>)>,
    limits: TurnLimits,
    /// Whether there is a language model to lead turns.
    has_model: bool,
}

impl ConversationState {
    /// The same with these limits, and led by a language model or not.
    #[must_use]
    pub fn within(self, limits: TurnLimits, has_model: bool) -> Self {
        Self {
            limits,
            has_model,
            ..self
        }
    }

    /// Whether a language model leads the turns from now on: one may be connected or disconnected at any time.
    pub fn lead_by_model(&mut self, has_model: bool) {
        self.has_model = has_model;
    }

    /// The turns, oldest first.
    pub fn turns(&self) -> impl ExactSizeIterator<Item = &Turn> + DoubleEndedIterator {
        self.turns.iter()
    }

    /// The turn that is not over yet.
    pub fn running_turn(&self) -> Option<&Turn> {
        self.running.as_ref().and_then(|_| self.turns.back())
    }

    pub fn last_turn(&self) -> Option<&Turn> {
        self.turns.back()
    }

    /// How many steps of the running turn are written: the number of the next one.
    pub fn steps_written(&self) -> usize {
        self.running.as_ref().map_or(0, |running| running.steps)
    }

    /// How many steps of the running turn precede its last pause.
    pub fn steps_before_pause(&self) -> usize {
        self.running.as_ref().map_or(0, |running| running.steps_before)
    }

    /// The person's time zone: the last one that a client has named, or the node's.
    pub fn time_zone(turns: &[Turn]) -> jiff::tz::TimeZone {
        let name = turns
            .iter()
            .rev()
            .find_map(|turn| turn.client.as_ref()?.time_zone.as_deref());
        name.and_then(|name| jiff::tz::TimeZone::get(name).ok())
            .unwrap_or_else(jiff::tz::TimeZone::system)
    }

    /// A person sends a message. Only when no turn is running.
    pub fn said(&mut self, text: &str, attachments: Vec<Attachment>, at: Timestamp) -> Vec<TurnEffect> {
        self.running = Some(self.approvals().begun_by(text));
        let mut effects = vec![TurnEffect::Write(FlowStep::UserQueryReceived {
            text: text.to_owned(),
            replaces: None,
            client: None,
        })];
        if !attachments.is_empty() {
            effects.push(TurnEffect::Write(FlowStep::DocumentsAttached { attachments }));
        }
        effects.extend(self.begin(text, at));
        effects
    }

    /// The first thing to do for a message.
    fn begin(&self, text: &str, at: Timestamp) -> Vec<TurnEffect> {
        match self.submission(text) {
            Some(submission) => vec![TurnEffect::Run(Box::new(submission))],
            None => self
                .approvals()
                .decision(text, at)
                .unwrap_or_else(|| vec![self.think()]),
        }
    }

    /// The form that a message submits, if it does.
    fn submission(&self, text: &str) -> Option<FormSubmission> {
        let offers = || self.turns.iter().flat_map(|turn| &turn.offers);
        FormSubmission::read(text, |server, tool| {
            offers().any(|offer| offer.server == server && offer.tool == tool)
        })
    }

    /// What the person has asked for with a form: the question for which it was offered, or else the message itself.
    pub fn request_behind(&self, form: &FormSubmission) -> &str {
        let is_it = |offer: &ToolOffer| offer.server == form.server && offer.tool == form.tool;
        let offering = self.turns.iter().rfind(|turn| turn.offers.iter().any(is_it));
        offering.or(self.turns.back()).map_or("", |turn| &turn.question)
    }

    /// The server reports how far a call is. Answers whether the call is still running.
    pub fn call_progressed(&mut self, number: u32, progress: CallProgress) -> bool {
        let place = number as usize;
        let running = self.running.as_ref().and_then(|running| running.calls.get(place));
        let is_running = running.is_some_and(|call| call.outcome.is_none());
        let call = self.turns.back_mut().and_then(|turn| turn.calls.get_mut(place));
        if !is_running {
            return false;
        }
        let Some(call) = call else {
            return false;
        };
        call.progress = Some(progress);
        true
    }

    /// The server of a call shows a form, or no longer does.
    pub fn call_asks(&mut self, number: u32, form: Option<CallForm>) {
        let call = self
            .turns
            .back_mut()
            .and_then(|turn| turn.calls.get_mut(number as usize));
        if let Some(call) = call.filter(|call| !call.is_over()) {
            call.form = form;
        }
    }

    /// A call brought a result.
    pub fn call_answered(&mut self, number: u32, result: CallResult, duration_ms: u64) -> Vec<TurnEffect> {
        let CallResult { result, files, table } = result;
        let Some(running) = self.running.as_mut() else {
            return Vec::new();
        };
        let Some(turn) = self.turns.back() else {
            return Vec::new();
        };
        let outcome = CallOutcome::of_result(&result);
        let seen = sight::in_result(turn.calls.get(number as usize), &result);
        let result = kept(result, &outcome.text);
        running.end(number, outcome);
        let mut effects = vec![TurnEffect::Write(FlowStep::McpResponseReady {
            call: number,
            result,
            duration_ms,
            files,
            table,
        })];
        effects.extend(seen);
        effects.extend(self.go_on());
        effects
    }

    /// A script waits for these calls. It runs again once they have ended.
    pub fn script_waits(&mut self, number: u32, planned: &[PlannedCall], at: Timestamp) -> Vec<TurnEffect> {
        let Some(script) = self
            .running
            .as_mut()
            .and_then(|running| running.calls.get_mut(number as usize))
        else {
            return Vec::new();
        };
        script.is_begun = false;
        if let Some(running) = self.running.as_mut() {
            running.note_replaced(&planned.iter().map(PlannedCall::proposed).collect::<Vec<_>>());
        }
        self.approvals().propose(planned, true, at)
    }

    /// A call brought no result. It is made once more where that is safe.
    pub fn call_failed(&mut self, number: u32, failure: CallFailure) -> Vec<TurnEffect> {
        let Some(running) = self.running.as_mut() else {
            return Vec::new();
        };
        let Some(turn) = self.turns.back() else {
            return Vec::new();
        };
        let place = number as usize;
        let Some(state) = running.calls.get_mut(place) else {
            return Vec::new();
        };
        let Some(call) = turn.calls.get(place) else {
            return Vec::new();
        };
        let is_safe = state.safe_to_repeat || !failure.may_have_had_effects;
        if failure.is_retryable && is_safe && state.attempts == 0 && !running.is_interrupted {
            state.attempts += 1;
            return vec![TurnEffect::Call { number }];
        }
        let may_have_had_effects = failure.may_have_had_effects && !state.safe_to_repeat;
        let mut effects = vec![state.fail(number, call, failure.problem, may_have_had_effects)];
        effects.extend(self.go_on());
        effects
    }

    /// Makes the calls whose turn has come; once all have ended, what follows from their outcomes.
    pub fn go_on(&mut self) -> Vec<TurnEffect> {
        if self
            .running
            .as_ref()
            .is_some_and(|running| running.is_interrupted)
        {
            return self.interrupted();
        }
        let mut effects = self.due();
        let Some(running) = self.running.as_ref().filter(|running| !running.is_calling()) else {
            return effects;
        };
        // A model can check what came of a call that timed out. If the server or the node has died, the person decides.
        let mut outcomes = running.calls[running.calls_before..]
            .iter()
            .flat_map(|call| &call.outcome);
        let has_died = |outcome: &CallOutcome| {
            outcome.has_code(Code::UpstreamDied) || outcome.has_code(Code::CallOutcomeUnknown)
        };
        let is_lost = outcomes.any(|outcome| outcome.is_unsure && has_died(outcome));
        effects.push(if !is_lost && (self.thinks() || !running.has_failures()) {
            self.think()
        } else {
            self.finish_with_outcomes()
        });
        effects
    }

    /// Makes the calls whose turn has come: most wait for no other. What was to come after one that failed is not made.
    fn due(&mut self) -> Vec<TurnEffect> {
        let Some(running) = self.running.as_mut() else {
            return Vec::new();
        };
        let Some(turn) = self.turns.back() else {
            return Vec::new();
        };
        let script_waits = running
            .calls
            .iter()
            .any(|call| call.in_script && call.outcome.is_none());
        let mut effects = Vec::new();
        for (number, call) in (0..).zip(&turn.calls) {
            let went_well = running.went_well_before(number);
            let state = running.calls.get_mut(number as usize);
            let state = state.filter(|state| state.outcome.is_none() && !state.is_begun);
            let state = state.filter(|state| state.in_script || !script_waits);
            let Some(state) = state else {
                continue;
            };
            let Some(went_well) = went_well else {
                continue;
            };
            effects.push(if went_well {
                state.is_begun = true;
                TurnEffect::Call { number }
            } else {
                let problem = Problem::new(
                    Code::CallCancelled,
                    "the call was not started, because a previous call failed",
                );
                state.fail(number, call, problem, false)
            });
        }
        // The script's last calls were just cancelled, so no further outcome will continue it.
        if script_waits
            && running
                .calls
                .iter()
                .all(|call| !call.in_script || call.outcome.is_some())
        {
            effects.push(TurnEffect::GoOn);
        }
        effects
    }

    /// The person has decided, and the paused turn continues. Only when no turn is running.
    pub fn continued(&mut self, decision: UserDecision<'_>, at: Timestamp) -> Vec<TurnEffect> {
        self.running = self.approvals().unpaused();
        let Some(waiting) = &self.waiting else {
            return Vec::new();
        };
        let allowed_tools = decision.allowed_tools(&waiting.request, at);
        let script = self.turns.back().and_then(running_script);
        let mut effects = vec![TurnEffect::Write(FlowStep::ApprovalDecided { allowed_tools })];
        effects.extend(self.approvals().decided(&waiting.request, decision, script, at));
        effects
    }

    pub fn approvals(&self) -> ChatApprovals<'_> {
        ChatApprovals { state: self }
    }

    pub fn checks(&self) -> CallChecks<'_> {
        CallChecks { state: self }
    }
}

/// Of a result that is too large, only the answer is stored.
fn kept(result: Value, answer: &str) -> Value {
    let bytes = result.to_string().len();
    if bytes <= RESULT_BYTES_MAX {
        return result;
    }
    serde_json::json!({
        "content": [{"type": "text", "text": answer}],
        "isError": results::is_error(&result),
        "_meta": {RESULT_BYTES_KEY: bytes},
    })
}

#[cfg(test)]
mod tests;
