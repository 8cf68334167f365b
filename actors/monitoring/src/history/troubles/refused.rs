//! When a client is refused for one cause: at least 5 times, and either half of its requests in five minutes, or all for over a minute.
//!
//! The warning ends after a day without that.

use serde::{Deserialize, Serialize};
use troupe_protocol::error::Code;

use super::seen::those;
use super::{BAD_CALLS_MIN, DAY_US, Judge, MINUTE_US, State, Trouble};
use crate::history::trail::{Calls, Subject, has_share, total};

const REFUSED_PERCENT_MIN: u64 = 50;
/// A client with fewer served requests in a row may still be refused for some of its tools.
const RECOVERED_REQUESTS_MIN: usize = 5;

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Refused {
    pub since_us: i64,
    pub requests: u64,
    /// How many of the requests were refused for this cause.
    pub refused: u64,
    /// The last of those.
    pub last: Calls,
    /// Whether the client's latest requests were all served. The trail tells this, so it is not stored.
    #[serde(skip)]
    pub has_recovered: bool,
}

impl Judge<'_> {
    pub(super) fn of_client(&self, client: &Subject, before: &Trouble) -> Trouble {
        let mut trouble = match self.refusals(client, before) {
            Some(refused) if self.now_us - refused.last.at_us < DAY_US => {
                before.with(State::Refused(refused))
            }
            _ if self.now_us - before.last_us() < DAY_US => before.clone(),
            _ => before.with(State::Calm),
        };
        if let State::Refused(refused) = &mut trouble.state {
            let trail = self.trails.of(client);
            let served = trail.iter().rev().take_while(|call| !call.is_bad());
            let since = served.filter(|call| call.at_us > refused.last.at_us);
            refused.has_recovered = since.count() >= RECOVERED_REQUESTS_MIN;
        }
        trouble
    }

    /// Those that deserve a warning.
    fn refusals(&self, client: &Subject, before: &Trouble) -> Option<Refused> {
        let code: Code = client.scope.parse().ok()?;
        let with_cause = |calls: &[Calls]| those(calls, |calls| calls.series.code() == Some(code));
        let are_many = |calls: &[Calls]| total(&with_cause(calls)) >= BAD_CALLS_MIN;
        let is_half = |calls: &[Calls]| has_share(calls, REFUSED_PERCENT_MIN);

        let seen = self.seen(client, before, 0, |_| true);
        let (minutes, run) = (seen.last_minutes(self.now_us), seen.run());
        // A burst that meets a limit for each minute is over sooner.
        let lasts = matches!(run, [first, .., last] if last.at_us - first.at_us > MINUTE_US);
        // The trail must agree, because a crowded step loses the names of successes first.
        let requests = if are_many(&minutes) && is_half(&minutes) && is_half(&seen.trail) {
            minutes.as_slice()
        } else if are_many(run) && lasts {
            run
        } else {
            return None;
        };
        let refusals = with_cause(&seen.trail);
        Some(Refused {
            since_us: before.since_us().unwrap_or(refusals.first()?.at_us),
            requests: total(requests),
            refused: total(&with_cause(requests)),
            last: refusals.last()?.clone(),
            has_recovered: false,
        })
    }
}
