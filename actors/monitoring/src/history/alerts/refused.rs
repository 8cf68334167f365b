//! When a client is refused for one cause: at least 5 times, and either half of its requests in five minutes, or all for over a minute.
//!
//! That is a warning if the client is locked out, and otherwise a note. Both end when the client is served again, or after a quiet day.

use serde::{Deserialize, Serialize};
use troupe_protocol::call_fault::Fault;
use troupe_protocol::error::Code;

use super::seen::those;
use super::{Alert, AlertState, BAD_CALLS_MIN, DAY_US, HealthEvaluator, MINUTE_US};
use crate::history::counting::RECENT_CALLS_MAX;
use crate::history::recent_calls::{AlertSubject, CallSample, has_share, total};

const REFUSED_PERCENT_MIN: u64 = 50;
/// Unless it was refused throughout, a client with fewer served requests in a row may still be refused for some of its tools.
const RECOVERED_REQUESTS_MIN: usize = 5;

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RefusalAlert {
    pub since_us: i64,
    pub requests: u64,
    /// How many of the requests were refused for this cause.
    pub refused: u64,
    /// The last of those.
    pub last: CallSample,
}

impl RefusalAlert {
    /// Whether the client cannot work until an administrator acts.
    pub fn is_lockout(&self) -> bool {
        let gets_nothing_else = self.refused == self.requests;
        match self.last.series.code() {
            // Only the person can connect the account.
            Some(Code::AccountNeeded) => false,
            Some(Code::Unauthenticated | Code::LimitReached) => true,
            // These tell a model to correct its request, as a tool's error does.
            Some(
                Code::ToolNotFound
                | Code::NotFound
                | Code::InvalidField
                | Code::ArgumentsInvalid
                | Code::GuardRefused
                | Code::ApprovalRejected
                | Code::TooManyLongCalls,
            ) => gets_nothing_else && self.refused >= RECENT_CALLS_MAX as u64,
            _ => gets_nothing_else || self.last.series.fault() == Some(Fault::Troupe),
        }
    }
}

impl HealthEvaluator<'_> {
    pub(super) fn of_client(&self, client: &AlertSubject, before: &Alert) -> Alert {
        let alert = match self.refusals(client, before) {
            Some(refused) if self.now_us - refused.last.at_us < DAY_US => {
                before.with(AlertState::Refused(refused))
            }
            _ if self.now_us - before.last_us() < DAY_US => before.clone(),
            _ => return before.with(AlertState::Calm),
        };
        match self.recovered_us(client) {
            Some(at_us) if at_us > alert.last_us() => Alert::ended(at_us),
            _ => alert,
        }
    }

    /// Since when the client is served again.
    fn recovered_us(&self, client: &AlertSubject) -> Option<i64> {
        let recent_calls = self.recent_by_subject.of(client);
        let mut runs = recent_calls.chunk_by(|a, b| a.is_bad() == b.is_bad()).rev();
        let served = runs.next().filter(|run| !run[0].is_bad())?;
        let was_refused_throughout = runs.next().is_some_and(|run| total(run) >= BAD_CALLS_MIN);
        (was_refused_throughout || served.len() >= RECOVERED_REQUESTS_MIN).then_some(served[0].at_us)
    }

    /// Those that deserve a warning.
    fn refusals(&self, client: &AlertSubject, before: &Alert) -> Option<RefusalAlert> {
        let code: Code = client.scope.parse().ok()?;
        let with_cause = |calls: &[CallSample]| those(calls, |calls| calls.series.code() == Some(code));
        let are_many = |calls: &[CallSample]| total(&with_cause(calls)) >= BAD_CALLS_MIN;
        let is_half = |calls: &[CallSample]| has_share(calls, REFUSED_PERCENT_MIN);

        let seen = self.seen(client, before, 0, |_| true);
        let minutes = seen.last_minutes(self.now_us);
        let run = seen.run();
        let lasts = matches!(run, [first, .., last] if last.at_us - first.at_us > MINUTE_US);
        // The list of recent calls must agree, because a crowded step loses the names of successes first.
        let requests = if are_many(run) && lasts {
            run
        } else if are_many(&minutes) && is_half(&minutes) && is_half(&seen.recent_calls) {
            minutes.as_slice()
        } else {
            return None;
        };
        let refusals = with_cause(&seen.recent_calls);
        Some(RefusalAlert {
            since_us: before.since_us().unwrap_or(refusals.first()?.at_us),
            requests: total(requests),
            refused: total(&with_cause(requests)),
            last: refusals.last()?.clone(),
        })
    }
}
