//! When a tool or server fails. Whose fault a failure is decides how much evidence it takes.
//!
//! | Failures | Begin a warning | Which ends with |
//! | --- | --- | --- |
//! | faults of the server | 5 in a row | one response |
//! | | 5 among the last 20 calls, within five minutes | a whole list of recent calls without one |
//! | errors of tools | 20 in a row, at one tool or at the whole server | one success |
//! | HTTP 429 | 5 in a row | one other response |
//! | cancellations | 5 in a row, while the tool answers no caller | one response |
//!
//! With personal accounts, errors and HTTP 429 must meet more than one person, because they may be those of one account.

use std::borrow::Cow;

use serde::{Deserialize, Serialize};
use troupe_protocol::call_record::CallRecordOutcome;
use troupe_protocol::error::Code;

use super::seen::those;
use super::{
    ActiveServer, Alert, AlertState, Alerts, BAD_CALLS_MIN, DAY_US, HealthEvaluator, MINUTE_US, RECENT_US,
};
use crate::history::cause::{CallClass, RowCause};
use crate::history::counting::RECENT_CALLS_MAX;
use crate::history::offer::ServerKind;
use crate::history::recent_calls::{AlertSubject, CallSample, SECOND_US, SubjectKind, ranked, total};

/// One crash may be chance, and one call may have run by chance when its process ended.
pub const CRASHES_MIN: u64 = 2;
/// Failures in a row count once there was no success for so long, because the next success may still be at another node.
const SETTLED_US: i64 = 10 * SECOND_US;
/// Stands in for the time that responses take, while a tool has given none.
const PATIENCE_MS_MIN: u64 = 3_000;

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct FailureAlert {
    pub since_us: i64,
    /// Whether the failures came in a row.
    pub is_run: bool,
    /// The outcome, a space and the text of the main [`RowCause`].
    pub cause: String,
    /// The failures in a row, or else the list of recent calls.
    pub calls: Vec<CallSample>,
}

impl FailureAlert {
    pub fn main_cause(&self) -> RowCause<'_> {
        let (outcome, text) = self.cause.split_once(' ').unwrap_or_default();
        RowCause::decode(outcome.parse().unwrap_or(CallRecordOutcome::Lost), text)
    }

    pub fn failures(&self) -> Vec<CallSample> {
        if self.is_run {
            self.calls.clone()
        } else {
            of_class(&self.calls, CallClass::ServerFault)
        }
    }

    /// Whether the server was changed or restarted since the last failure.
    pub fn precedes_change(&self, offer: &ActiveServer) -> bool {
        self.failures().iter().all(|call| call.at_us < offer.changed_us)
    }
}

impl HealthEvaluator<'_> {
    pub(super) fn of_tool(&self, tool: &AlertSubject, before: &Alert, offer: &ActiveServer) -> Alert {
        let mut offer = Cow::Borrowed(offer);
        if offer.kind == ServerKind::Process && self.ends_its_process(tool, before) {
            // The next process passes its health checks until the tool is called.
            offer.to_mut().outage_ended_us = 0;
        }
        let offer = offer.as_ref();
        let recent_calls = self
            .seen(tool, before, offer.since_us, |call| is_relevant(call, offer))
            .recent_calls;
        let run = faults_in_a_row(&recent_calls)
            .or_else(|| rejections_in_a_row(&recent_calls, offer))
            .or_else(|| unanswered_calls(&recent_calls));
        self.of_failures(tool, before, offer, &recent_calls, run)
    }

    /// A server answers for its failures that no warning of a tool explains, or has explained.
    pub(super) fn of_server(
        &self,
        server: &AlertSubject,
        before: &Alert,
        offer: &ActiveServer,
        tools: &Alerts,
    ) -> Alert {
        let is_explained = |call: &CallSample| {
            let tool = tools.get(&AlertSubject::new(
                SubjectKind::Tool,
                &server.scope,
                &call.series.tool,
            ));
            call.is_bad() && tool.is_some_and(|tool| tool.is_open() || call.at_us <= tool.ended_us)
        };
        let counts = |call: &CallSample| is_relevant(call, offer) && !is_explained(call);
        let recent_calls = self.seen(server, before, offer.since_us, counts).recent_calls;
        let is_of_one_tool = |calls: &[CallSample]| {
            let tools = ranked(calls, |call| call.series.tool.clone());
            !before.is_open() && matches!(tools.as_slice(), [(tool, _)] if offer.has_tool(tool))
        };
        let rejections = rejections_in_a_row(&recent_calls, offer).filter(|run| !is_of_one_tool(run));
        if rejections.is_none() && is_of_one_tool(&of_class(&recent_calls, CallClass::ServerFault)) {
            return before.with(AlertState::Calm);
        }
        let run = faults_in_a_row(&recent_calls).or(rejections);
        self.of_failures(server, before, offer, &recent_calls, run)
    }

    fn of_failures(
        &self,
        subject: &AlertSubject,
        before: &Alert,
        offer: &ActiveServer,
        recent_calls: &[CallSample],
        run: Option<Vec<CallSample>>,
    ) -> Alert {
        let open = match &before.state {
            AlertState::Failing(failing) => Some(failing),
            _ => None,
        };
        let last_success = recent_calls.iter().rfind(|call| !call.is_bad());
        let is_settled = last_success.is_none_or(|call| self.now_us - call.at_us >= SETTLED_US);
        let is_intermittent = match open {
            Some(failing) => {
                !failing.is_run
                    && (1..RECENT_CALLS_MAX).contains(&of_class(recent_calls, CallClass::ServerFault).len())
            }
            None => run.is_none() && self.has_intermittent_faults(recent_calls),
        };
        let calls = match run {
            _ if is_intermittent => recent_calls.to_vec(),
            Some(run) if open.is_some() || is_settled => run,
            _ => return ended(before, recent_calls, offer),
        };
        let mut failing = FailureAlert {
            since_us: self.now_us,
            is_run: !is_intermittent,
            cause: String::new(),
            calls,
        };
        let failures = failing.failures();
        if let Some(since_us) = before.since_us().or(failures.first().map(|call| call.at_us)) {
            failing.since_us = since_us;
        }
        // A few faults among the errors of a tool are too few to accuse the server.
        let rejections = those(&failures, is_response);
        let causes = if rejections.is_empty() {
            &failures
        } else {
            &rejections
        };
        failing.cause = self.cause_of(subject, offer, causes, open);
        // After a remedy, one success or a quiet day is enough.
        let is_confirmed = last_success.is_some_and(|call| call.at_us > offer.changed_us)
            || self.now_us - offer.changed_us >= DAY_US;
        if is_confirmed && failing.precedes_change(offer) {
            return Alert::ended(offer.changed_us);
        }
        before.with(AlertState::Failing(failing))
    }

    fn ends_its_process(&self, tool: &AlertSubject, before: &Alert) -> bool {
        let died = Some(Code::UpstreamDied);
        if matches!(&before.state, AlertState::Failing(failing) if failing.main_cause().code() == died) {
            return true;
        }
        let is_crash = |call: &CallSample| call.series.code() == died && call.at_us > before.ended_us;
        [self.recent_by_subject, self.steps]
            .iter()
            .any(|calls| total(&those(&calls.of(tool), is_crash)) >= CRASHES_MIN)
    }

    /// Faults without a response between them are one outage, which that response has ended.
    fn has_intermittent_faults(&self, recent_calls: &[CallSample]) -> bool {
        let recent = those(recent_calls, |call| self.now_us - call.at_us < RECENT_US);
        let outages = recent
            .split(is_response)
            .filter(|calls| !of_class(calls, CallClass::ServerFault).is_empty());
        outages.count() > 1 && total(&of_class(&recent, CallClass::ServerFault)) >= BAD_CALLS_MIN
    }

    /// An open circuit, or a process that waits for its restart, is only the effect of earlier faults, which may have left the list of recent calls.
    fn cause_of(
        &self,
        subject: &AlertSubject,
        offer: &ActiveServer,
        failures: &[CallSample],
        open: Option<&FailureAlert>,
    ) -> String {
        let is_direct = |call: &CallSample| match call.series.code() {
            Some(Code::CircuitOpen) => false,
            Some(Code::UpstreamUnreachable) => offer.kind != ServerKind::Process,
            _ => true,
        };
        let of_server = || {
            let steps = self
                .steps
                .of(&AlertSubject::new(SubjectKind::Server, &subject.scope, ""));
            commonest_recent_cause(those(&of_class(&steps, CallClass::ServerFault), is_direct))
        };
        commonest_recent_cause(those(failures, is_direct))
            .or_else(of_server)
            .or_else(|| open.map(|failing| failing.cause.clone()))
            .or_else(|| commonest_recent_cause(failures.to_vec()))
            .unwrap_or_default()
    }
}

/// The end is stored, because a node forgets a server's outages when it restarts.
fn ended(before: &Alert, recent_calls: &[CallSample], offer: &ActiveServer) -> Alert {
    if !before.is_open() {
        return before.with(AlertState::Calm);
    }
    let response_us = recent_calls
        .iter()
        .rfind(|call| is_response(call))
        .map_or(0, |call| call.at_us);
    Alert::ended(before.last_us().max(response_us).max(offer.outage_ended_us))
}

/// Whether a call still says something about the server.
fn is_relevant(call: &CallSample, offer: &ActiveServer) -> bool {
    let cause = call.series.cause();
    if offer.has_personal_accounts && cause.is_about_credentials() {
        return false;
    }
    if cause.code() == Some(Code::ToolHeld) {
        return offer.has_held_tools;
    }
    // Health checks that have seen an outage can also tell its end. OpenAPI and gRPC services report one as errors of tools.
    let outlasts_outage = if offer.kind == ServerKind::Url {
        !call.is_bad()
    } else {
        is_response(call)
    };
    outlasts_outage || call.at_us > offer.outage_ended_us
}

fn is_response(call: &CallSample) -> bool {
    matches!(
        call.class(),
        CallClass::Success | CallClass::ToolError | CallClass::OverQuota
    )
}

fn of_class(calls: &[CallSample], class: CallClass) -> Vec<CallSample> {
    those(calls, |call| call.class() == class)
}

fn since_last(recent_calls: &[CallSample], is_wanted: impl Fn(&CallSample) -> bool) -> &[CallSample] {
    recent_calls.rsplit(is_wanted).next().unwrap_or_default()
}

fn faults_in_a_row(recent_calls: &[CallSample]) -> Option<Vec<CallSample>> {
    let faults = of_class(since_last(recent_calls, is_response), CallClass::ServerFault);
    (total(&faults) >= BAD_CALLS_MIN).then_some(faults)
}

/// A run of HTTP 429, or of errors of tools.
fn rejections_in_a_row(recent_calls: &[CallSample], offer: &ActiveServer) -> Option<Vec<CallSample>> {
    let concerns_all = |calls: &[CallSample]| {
        let people = ranked(calls, |call| offer.person_of(&call.series.client).to_owned());
        total(calls) >= BAD_CALLS_MIN && (people.len() > 1 || !offer.has_personal_accounts)
    };
    let is_served = |call: &CallSample| matches!(call.class(), CallClass::Success | CallClass::ToolError);
    let over_quota = of_class(since_last(recent_calls, is_served), CallClass::OverQuota);
    if concerns_all(&over_quota) {
        return Some(over_quota);
    }
    let run = since_last(recent_calls, |call| !call.is_bad());
    let is_long = run.len() >= RECENT_CALLS_MAX;
    (is_long && concerns_all(&of_class(run, CallClass::ToolError))).then(|| run.to_vec())
}

/// A caller that waits less than responses take, or gives up right after another has got one, is only impatient.
fn unanswered_calls(recent_calls: &[CallSample]) -> Option<Vec<CallSample>> {
    let responses = those(recent_calls, is_response);
    let longest_ms = responses.iter().map(|call| call.duration_ms).max();
    let longest_ms = longest_ms.unwrap_or(PATIENCE_MS_MIN);
    let patient = those(since_last(recent_calls, is_response), |call| {
        call.duration_ms >= longest_ms
    });
    let last_us = patient.last()?.at_us;
    let is_silent = responses
        .last()
        .is_none_or(|call| last_us - call.at_us >= MINUTE_US);
    (total(&patient) >= BAD_CALLS_MIN && is_silent).then_some(patient)
}

fn commonest_recent_cause(mut failures: Vec<CallSample>) -> Option<String> {
    failures.sort_by_key(|call| call.at_us);
    let latest = &failures[failures.len().saturating_sub(BAD_CALLS_MIN as usize)..];
    let causes = ranked(latest, |call| {
        format!("{} {}", call.series.outcome, call.series.error)
    });
    causes.into_iter().next().map(|(cause, _)| cause)
}
