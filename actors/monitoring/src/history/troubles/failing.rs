//! When a tool or server fails.
//!
//! | Begins with | Ends with |
//! | --- | --- |
//! | a run: the last 5 calls failed | one success |
//! | a share: at least 5 calls and 20 % failed in five minutes | a whole trail of successes |
//!
//! A run that keeps coming back ends as a share does.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use troupe_policy::OTHER;

use super::seen::{Seen, those};
use super::{BAD_CALLS_MIN, DAY_US, Judge, KEPT_US, MINUTE_US, Offer, RECENT_US, State, Trouble, Troubles};
use crate::history::counting::TRAIL_CALLS_MAX;
use crate::history::trail::{Calls, Kind, SECOND_US, Subject, bad, has_share, ranked, total};

const FAILED_PERCENT_MIN: u64 = 20;
/// A run counts once there was no success for so long. Successes at other nodes arrive sooner, and so does the one that ends a chance
/// run of a busy tool.
const SETTLED_US: i64 = 10 * SECOND_US;
/// So many failures in a row turn a share into a run.
const LONG_RUN_CALLS: u64 = 10;
/// With more calls in a minute, a trail of successes may be luck.
const BUSY_MINUTE_CALLS: u64 = 40;

/// So many other calls tell which share of failures is normal here.
const NORMAL_CALLS_MIN: u64 = 500;
/// A larger share is never normal.
const NORMAL_PERCENT_MAX: u64 = 10;
/// Chance can explain so many times the normal number of failures, but no more than [`CHANCE_CALLS_MAX`].
const CHANCE_FACTOR: u64 = 8;
const CHANCE_CALLS_MAX: u64 = 15;

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Failing {
    pub since_us: i64,
    pub is_run: bool,
    /// The main error at the start.
    pub cause: String,
    /// The run, or else the trail.
    pub calls: Vec<Calls>,
    /// The calls of the last minutes.
    #[serde(skip)]
    pub recent: Vec<Calls>,
}

pub fn many_failed(calls: &[Calls]) -> bool {
    bad(calls) >= BAD_CALLS_MIN && has_share(calls, FAILED_PERCENT_MIN)
}

/// The cluster's last minutes, without the tools that have a warning.
#[derive(Default)]
pub struct Background {
    calls: u64,
    failed: u64,
    /// The steps with too many rows, in which successes have lost the name of their tool.
    crowded_us: BTreeSet<i64>,
}

impl Background {
    pub fn of(judge: &Judge<'_>) -> Self {
        let tools = judge.steps.0.iter().filter(|(tool, _)| tool.kind == Kind::Tool);
        let times = tools
            .clone()
            .flat_map(|(_, steps)| steps)
            .map(|calls| calls.at_us);
        let (last_us, mut background) = (times.max().unwrap_or(0), Self::default());
        for (tool, steps) in tools {
            if tool.name == OTHER {
                background
                    .crowded_us
                    .extend(steps.iter().map(|calls| calls.at_us));
            }
            if !judge.stored.get(tool).is_some_and(Trouble::is_open) {
                let recent = those(steps, |calls| last_us - calls.at_us < RECENT_US);
                background.calls += total(&recent);
                background.failed += bad(&recent);
            }
        }
        background
    }

    /// How many of these calls may fail by chance. Where a few per cent of all calls fail, some tool always has five failures in 25.
    fn by_chance(&self, own: &[Calls]) -> u64 {
        let calls = self.calls.saturating_sub(total(own));
        let failed = self.failed.saturating_sub(bad(own));
        if calls < NORMAL_CALLS_MIN || failed * 100 > calls * NORMAL_PERCENT_MAX {
            return 0;
        }
        CHANCE_CALLS_MAX.min(CHANCE_FACTOR * total(own) * failed / calls)
    }
}

impl Judge<'_> {
    pub(super) fn of_tool(
        &self,
        tool: &Subject,
        before: &Trouble,
        offer: &Offer,
        background: &Background,
    ) -> Trouble {
        let mut seen = self.seen(tool, before, offer.since_us, |_| true);
        seen.steps
            .retain(|calls| !background.crowded_us.contains(&calls.at_us));
        match &before.state {
            State::Failing(failing) => self.continued(before, failing, &seen),
            _ => self.begun(before, seen, background),
        }
    }

    /// A server answers for the failures that no warning of a tool explains, or has explained.
    pub(super) fn of_server(
        &self,
        server: &Subject,
        mut before: Trouble,
        offer: &Offer,
        background: &Background,
        tools: &Troubles,
    ) -> Trouble {
        let counts = |calls: &Calls| {
            let tool = || tools.get(&Subject::new(Kind::Tool, &server.scope, &calls.series.tool));
            !calls.is_bad() || tool().is_none_or(|tool| !tool.is_open() && calls.at_us > tool.ended_us)
        };
        if !before.evidence().iter().all(counts) {
            before = before.with(State::Suspect(those(before.evidence(), counts)));
        }
        let seen = self.seen(server, &before, offer.since_us, counts);
        let failed_tools = ranked(&seen.trail, |call| call.series.tool.clone());
        match (&before.state, failed_tools.as_slice()) {
            (State::Failing(failing), _) => self.continued(&before, failing, &seen),
            (_, [(tool, _)]) if offer.has_tool(tool) => self.without_warning(&before, &seen),
            _ => self.begun(&before, seen, background),
        }
    }

    fn begun(&self, before: &Trouble, mut seen: Seen, background: &Background) -> Trouble {
        let is_run = total(seen.run()) >= BAD_CALLS_MIN;
        let success = seen.last_success();
        let is_settled = success.is_none_or(|call| self.now_us - call.at_us >= SETTLED_US);
        forget_ended_run(&mut seen);
        let minutes = seen.last_minutes(self.now_us);
        let is_share = many_failed(&minutes)
            && bad(&minutes) >= BAD_CALLS_MIN + background.by_chance(&minutes)
            && goes_on_failing(&seen.trail);
        let begins = is_share || (is_run && is_settled);
        if !begins {
            return self.without_warning(before, &seen);
        }
        let calls = evidence(&seen);
        let first = calls.iter().find(|call| call.is_bad());
        let causes = ranked(&calls, |call| {
            format!("{} {}", call.series.outcome, call.series.error)
        });
        let failing = Failing {
            since_us: first.map_or(self.now_us, |call| call.at_us),
            is_run,
            cause: causes.into_iter().next().unwrap_or_default().0,
            calls,
            recent: seen.after(self.now_us - RECENT_US),
        };
        before.opened(State::Failing(failing), self.now_us)
    }

    fn continued(&self, before: &Trouble, failing: &Failing, seen: &Seen) -> Trouble {
        let goes_on = if failing.is_run && !before.flaps() {
            total(seen.run()) >= BAD_CALLS_MIN
        } else {
            let minute = seen.after(self.now_us - MINUTE_US);
            let is_luck = total(&minute) > BUSY_MINUTE_CALLS && has_share(&minute, FAILED_PERCENT_MIN / 2);
            bad(&seen.trail) > 0 || is_luck
        };
        if !goes_on {
            return before.ended_by(seen.last_success());
        }
        let mut failing = failing.clone();
        failing.is_run |= total(seen.run()) >= LONG_RUN_CALLS;
        failing.recent = seen.after(self.now_us - RECENT_US);
        if bad(&seen.trail) > 0 {
            failing.calls = evidence(seen);
        }
        before.with(State::Failing(failing))
    }

    /// The failures of a run may be weeks apart.
    fn without_warning(&self, before: &Trouble, seen: &Seen) -> Trouble {
        before.with(match seen.run() {
            run @ [first, ..] if self.now_us - first.at_us > KEPT_US - DAY_US => State::Suspect(run.to_vec()),
            _ => State::Calm,
        })
    }
}

fn evidence(seen: &Seen) -> Vec<Calls> {
    match total(seen.run()) >= BAD_CALLS_MIN {
        true => seen.run().to_vec(),
        false => seen.trail.clone(),
    }
}

/// A run that a success has ended before anybody stored it must not count as a share.
fn forget_ended_run(seen: &mut Seen) {
    let (mut run, mut ended_us) = (0, None);
    for call in &seen.trail {
        if !call.is_bad() && run >= BAD_CALLS_MIN {
            ended_us = Some(call.at_us);
        }
        run = if call.is_bad() { run + 1 } else { 0 };
    }
    if let Some(ended_us) = ended_us {
        seen.trail.retain(|call| call.at_us > ended_us);
        seen.steps.clear();
    }
}

/// Whether the failures of a share reach into the trail. Those at the start of a full trail may be the rest of an ended run.
fn goes_on_failing(trail: &[Calls]) -> bool {
    let success = trail.iter().position(|call| !call.is_bad());
    let start = success.filter(|_| trail.len() == TRAIL_CALLS_MAX);
    bad(&trail[start.unwrap_or(0)..]) > 1
}
