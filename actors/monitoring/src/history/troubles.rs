//! The one measure of health: which tools and servers fail, which tools are slow, and which clients are refused. Pure.
//!
//! The judge compares the stored troubles with the trails and with the steps of the last minutes, and returns the troubles as they should
//! be stored. Every node shows that result; only the leader writes it. Whatever silence must not change is therefore in a [`Trouble`].

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use troupe_policy::OTHER;
use troupe_protocol::call_record::CallRecordOutcome;
use troupe_protocol::error::Code;

use super::counting::{Durations, HOUR_S, KEPT_S, Row, STEPS_S, TRAIL_CALLS_MAX};
use super::report::Period;
use super::trail::{Calls, CallsBySubject, Kind, SECOND_US, Subject, bad, keep_latest, median_ms, total};

pub const RECENT_MINUTES: i64 = 5;
const MINUTE_US: i64 = 60 * SECOND_US;
const RECENT_US: i64 = RECENT_MINUTES * MINUTE_US;
const DAY_US: i64 = 24 * HOUR_S * SECOND_US;
const KEPT_US: i64 = KEPT_S * SECOND_US;

const BAD_CALLS_MIN: usize = 5;
const FAILED_PERCENT_MIN: u64 = 20;
const REFUSED_PERCENT_MIN: u64 = 50;
/// A run counts once its tool has had no success for so long. Successes at other nodes arrive sooner, and so does the one that ends a
/// chance run of a busy tool.
const SETTLED_US: i64 = 10 * SECOND_US;
/// A warning that has come back at once so often no longer ends with one success.
const RELAPSES_MAX: u8 = 2;
/// So many other calls tell which share of failures is normal here. A larger share than [`NORMAL_SHARE_MAX`] never is.
const BUSY_CALLS_MIN: u64 = 500;
const NORMAL_SHARE_MAX: f64 = 0.05;
/// Failures are no chance if they are less likely than this.
const CHANCE_MIN: f64 = 1e-7;

const SLOW_CALLS_MIN: u64 = 3;
/// A tool is slow if it takes so many times as long as usual, and at least [`SLOW_MS_MIN`].
const SLOW_FACTOR: u64 = 3;
const SLOW_MS_MIN: u64 = 1_000;
/// For a tool without a usual duration.
const SLOW_MS_DEFAULT: u64 = 5_000;
const USUAL_CALLS_MIN: u64 = 20;

/// The calls of a stored trouble may be so much out of date: less than [`RECENT_US`], after which the steps no longer tell them.
const REWRITTEN_AFTER_US: i64 = 4 * MINUTE_US;
const STORED_MAX: usize = 4_000;

/// The durations of answered calls, by server and tool.
type ToolDurations = BTreeMap<(String, String), Durations>;

/// How long tools took in the days before the last full hour.
#[derive(Default)]
pub struct UsualDurations {
    pub period: Period,
    tools: ToolDurations,
}

impl UsualDurations {
    /// Empty durations for a later period, if these are out of date.
    pub fn successor(&self, now_s: i64) -> Option<Self> {
        let hour_s = now_s - now_s % HOUR_S;
        let period = Period::between(hour_s - KEPT_S, hour_s - HOUR_S, now_s);
        (period != self.period || self.tools.is_empty()).then(|| Self {
            period,
            ..Self::default()
        })
    }

    pub fn add(
        &mut self,
        Row {
            series, durations, ..
        }: Row,
    ) {
        if series.outcome == CallRecordOutcome::Answered && !["", OTHER].contains(&series.tool.as_str()) {
            self.tools
                .entry((series.server, series.tool))
                .or_default()
                .add(&durations);
        }
    }

    pub fn of(&self, server: &str, tool: &str) -> Option<f64> {
        let durations = self.tools.get(&(server.to_owned(), tool.to_owned()))?;
        durations
            .percentile_ms(50)
            .filter(|_| durations.calls() >= USUAL_CALLS_MIN)
    }
}

/// A server that is in service.
#[derive(Debug, Clone, Default)]
pub struct Offer {
    /// The time of its registration. Earlier calls went to another server of this name.
    pub since_us: i64,
    /// Empty if they are unknown.
    pub tools: BTreeSet<String>,
}

impl Offer {
    fn has_tool(&self, tool: &str) -> bool {
        !["", OTHER].contains(&tool) && (self.tools.is_empty() || self.tools.contains(tool))
    }
}

/// By the name of the server.
pub type Offers = BTreeMap<String, Offer>;

/// An open warning, or what must be remembered without one.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Trouble {
    /// The first bad call of the open warning.
    pub since_us: Option<i64>,
    /// Calls up to this time belong to a warning that has ended.
    pub ended_us: i64,
    /// Whether the first success ends the warning.
    pub is_run: bool,
    pub relapses: u8,
    /// The main error at the start.
    pub cause: String,
    /// The usual duration at the start, before the slow calls became usual.
    pub usual_ms: Option<u64>,
    /// The evidence, which outlasts the history.
    pub calls: Vec<Calls>,
    /// The calls of the last minutes.
    #[serde(skip)]
    pub recent: Vec<Calls>,
}

pub type Troubles = BTreeMap<Subject, Trouble>;

impl Trouble {
    pub fn ended(ended_us: i64) -> Self {
        Self {
            ended_us,
            ..Self::default()
        }
    }

    pub fn is_open(&self) -> bool {
        self.since_us.is_some()
    }

    pub fn last_us(&self) -> i64 {
        self.calls.last().map_or(0, |call| call.at_us)
    }

    fn ended_by(&self, success: Option<&Calls>) -> Self {
        Self {
            relapses: (self.relapses + 1).min(RELAPSES_MAX),
            ..Self::ended(success.map_or(self.ended_us, |call| call.at_us))
        }
    }

    fn begun(&self, calls: Vec<Calls>, is_run: bool, now_us: i64) -> Self {
        let relapses = if now_us - self.ended_us < RECENT_US {
            self.relapses
        } else {
            0
        };
        let first = calls.iter().find(|call| call.is_bad()).or(calls.first());
        let cause = ranked(&calls, |calls| {
            format!("{} {}", calls.series.outcome, calls.series.error)
        });
        Self {
            since_us: first.map(|call| call.at_us),
            is_run: is_run && relapses < RELAPSES_MAX,
            relapses,
            cause: cause.into_iter().next().unwrap_or_default().0,
            calls,
            ..Self::ended(self.ended_us)
        }
    }
}

/// The numbers of bad calls by a name, the largest first.
pub fn ranked(calls: &[Calls], name_of: impl Fn(&Calls) -> String) -> Vec<(String, u64)> {
    let mut counts: BTreeMap<String, u64> = BTreeMap::new();
    for calls in calls.iter().filter(|calls| calls.is_bad()) {
        *counts.entry(name_of(calls)).or_default() += calls.count;
    }
    let mut ranked: Vec<_> = counts.into_iter().collect();
    ranked.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
    ranked
}

fn has_share(calls: &[Calls], percent: u64) -> bool {
    bad(calls) > 0 && bad(calls) * 100 >= total(calls) * percent
}

pub fn many_failed(calls: &[Calls]) -> bool {
    bad(calls) >= BAD_CALLS_MIN as u64 && has_share(calls, FAILED_PERCENT_MIN)
}

fn those(calls: &[Calls], is_kept: impl Fn(&Calls) -> bool) -> Vec<Calls> {
    calls.iter().filter(|calls| is_kept(calls)).cloned().collect()
}

/// The calls of a subject that count.
struct Seen {
    trail: Vec<Calls>,
    steps: Vec<Calls>,
}

impl Seen {
    /// From the trail, which is exact, unless there are more.
    fn after(&self, at_us: i64) -> Vec<Calls> {
        let [trail, steps] =
            [&self.trail, &self.steps].map(|calls| those(calls, |calls| calls.at_us > at_us));
        match trail.len() == TRAIL_CALLS_MAX && total(&steps) > total(&trail) {
            true => steps,
            false => trail,
        }
    }

    /// The minutes up to the last call, so that silence does not change a share. No calls once the steps may have left the scan.
    fn last_minutes(&self, now_us: i64) -> Vec<Calls> {
        let last = self.trail.last().filter(|last| now_us - last.at_us < RECENT_US);
        last.map_or_else(Vec::new, |last| self.after(last.at_us - RECENT_US))
    }

    /// The failures since the last success.
    fn run(&self) -> &[Calls] {
        let success = self.trail.iter().rposition(|call| !call.is_bad());
        &self.trail[success.map_or(0, |at| at + 1)..]
    }

    fn last_success(&self) -> Option<&Calls> {
        self.trail.iter().rfind(|call| !call.is_bad())
    }

    fn evidence(&self) -> Vec<Calls> {
        match self.run().len() >= BAD_CALLS_MIN {
            true => self.run().to_vec(),
            false => self.trail.clone(),
        }
    }

    /// Leaves out a run that a success has ended before anybody stored it.
    fn forget_ended_run(&mut self) {
        let is_ended_run =
            |calls: &&[Calls]| calls.iter().position(|call| !call.is_bad()) == Some(BAD_CALLS_MIN);
        let ended = self.trail.windows(BAD_CALLS_MIN + 1).rfind(is_ended_run);
        if let Some(ended_us) = ended.map(|calls| calls[BAD_CALLS_MIN].at_us) {
            self.trail.retain(|call| call.at_us > ended_us);
        }
    }

    /// Whether calls still fail. Failures at the start of a full trail may be the end of a run.
    fn goes_on_failing(&self) -> bool {
        let success = self.trail.iter().position(|call| !call.is_bad());
        let start = success.filter(|_| self.trail.len() == TRAIL_CALLS_MAX);
        bad(&self.trail[start.unwrap_or(0)..]) > 1
    }
}

pub struct Judge<'a> {
    pub now_us: i64,
    pub stored: &'a Troubles,
    pub trails: &'a CallsBySubject,
    /// Those of [`Judge::period`].
    pub steps: &'a CallsBySubject,
    pub offers: &'a Offers,
    pub usual: &'a UsualDurations,
    /// The duration that a person has set for a server's tool.
    pub expected_ms: &'a dyn Fn(&str, &str) -> Option<u32>,
}

impl Judge<'_> {
    pub fn period(now_s: i64) -> Period {
        Period::between(now_s - 2 * RECENT_MINUTES * 60, now_s + 1, now_s)
    }

    pub fn troubles(&self) -> Troubles {
        let mut subjects: BTreeSet<Subject> = self.stored.keys().cloned().collect();
        for (subject, trail) in &self.trails.0 {
            if subject.kind == Kind::Refused {
                let causes = trail.iter().filter_map(|call| call.series.code());
                subjects
                    .extend(causes.map(|code| Subject::new(Kind::Refused, &code.to_string(), &subject.name)));
            } else {
                subjects.extend([subject.clone(), Subject::new(Kind::Server, &subject.scope, "")]);
            }
        }
        let mut troubles = Troubles::new();
        for subject in subjects {
            let before = self.stored.get(&subject).cloned().unwrap_or_default();
            let offer = self.offers.get(&subject.scope);
            let offer = offer.filter(|offer| subject.kind == Kind::Server || offer.has_tool(&subject.name));
            let trouble = match (subject.kind, offer) {
                (Kind::Refused, _) => self.of_client(&subject, before),
                (_, None) if before.is_open() => Trouble::ended(self.now_us),
                (_, None) => Trouble::ended(before.ended_us),
                (Kind::Server, Some(offer)) => self.of_server(&subject, before, offer, &troubles),
                (Kind::Tool, Some(offer)) => self.of_failures(
                    self.seen(&subject, &before, offer.since_us, |_| true),
                    before,
                    true,
                ),
                (Kind::Slow, Some(offer)) => self.of_durations(&subject, before, offer),
            };
            // An end is remembered for as long as the history has the calls before it.
            if trouble.is_open() || !trouble.calls.is_empty() || self.now_us - trouble.ended_us < KEPT_US {
                troubles.insert(subject, trouble);
            }
        }
        troubles
    }

    fn seen(
        &self,
        subject: &Subject,
        before: &Trouble,
        since_us: i64,
        counts: impl Fn(&Calls) -> bool,
    ) -> Seen {
        let (mut trail, mut steps) = (self.trails.of(subject), self.steps.of(subject));
        trail.retain(|call| self.now_us - call.at_us < KEPT_US);
        trail.extend(before.calls.iter().cloned());
        trail.retain(|call| call.at_us > before.ended_us.max(since_us) && counts(call));
        keep_latest(&mut trail);
        let step_us = STEPS_S[0].0 * SECOND_US;
        steps.retain(|calls| calls.at_us > before.ended_us.max(since_us - step_us) && counts(calls));
        Seen { trail, steps }
    }

    /// A server answers for the failures that no warning of a tool explains, or has explained.
    fn of_server(&self, server: &Subject, mut before: Trouble, offer: &Offer, tools: &Troubles) -> Trouble {
        let counts = |calls: &Calls| {
            let tool = || tools.get(&Subject::new(Kind::Tool, &server.scope, &calls.series.tool));
            !calls.is_bad() || tool().is_none_or(|tool| !tool.is_open() && calls.at_us > tool.ended_us)
        };
        if !before.calls.iter().all(counts) {
            before.since_us = None;
        }
        let seen = self.seen(server, &before, offer.since_us, counts);
        let failing = ranked(&seen.trail, |call| call.series.tool.clone());
        let is_one_tool = matches!(failing.as_slice(), [(tool, _)] if offer.has_tool(tool));
        self.of_failures(seen, before, !is_one_tool)
    }

    fn of_failures(&self, mut seen: Seen, before: Trouble, may_begin: bool) -> Trouble {
        let run = seen.run().len();
        let mut trouble = before;
        if trouble.is_open() {
            // Failures among successes end with a whole trail of successes, so that the warning does not flap.
            let goes_on = match trouble.is_run {
                true => run >= BAD_CALLS_MIN,
                false => {
                    let last_minute = those(&seen.steps, |calls| self.now_us - calls.at_us < MINUTE_US);
                    let is_busy = total(&last_minute) > 2 * TRAIL_CALLS_MAX as u64;
                    bad(&seen.trail) > 0 || (is_busy && has_share(&last_minute, FAILED_PERCENT_MIN / 2))
                }
            };
            if !goes_on {
                return trouble.ended_by(seen.last_success());
            }
            trouble.is_run |= run == TRAIL_CALLS_MAX && trouble.relapses < RELAPSES_MAX;
            if bad(&seen.trail) > 0 {
                trouble.calls = seen.evidence();
            }
        } else {
            let is_settled = seen
                .last_success()
                .is_none_or(|call| self.now_us - call.at_us >= SETTLED_US);
            seen.forget_ended_run();
            let minutes = seen.last_minutes(self.now_us);
            let has_many = many_failed(&minutes) && seen.goes_on_failing() && !self.is_chance(&minutes);
            let begins = may_begin && (has_many || (run >= BAD_CALLS_MIN && is_settled));
            if !begins {
                // The history is about to forget the start of a run that is still too short.
                let is_old = seen
                    .run()
                    .first()
                    .is_some_and(|call| self.now_us - call.at_us > KEPT_US - DAY_US);
                trouble.calls = those(seen.run(), |_| is_old);
                return trouble;
            }
            trouble = trouble.begun(seen.evidence(), run >= BAD_CALLS_MIN, self.now_us);
        }
        trouble.recent = seen.after(self.now_us - RECENT_US);
        trouble
    }

    /// Among many tools, some have many failures in few calls just because a few per cent of all calls fail.
    fn is_chance(&self, own: &[Calls]) -> bool {
        let (mut others, mut others_failed) = (0, 0);
        for (_, calls) in self
            .steps
            .0
            .iter()
            .filter(|(subject, _)| subject.kind == Kind::Tool)
        {
            others += total(calls);
            others_failed += bad(calls);
        }
        if others < total(own) + BUSY_CALLS_MIN {
            return false;
        }
        let normal_share = others_failed.saturating_sub(bad(own)) as f64 / (others - total(own)) as f64;
        let (failed, normal) = (
            bad(own) as f64,
            total(own) as f64 * normal_share.min(NORMAL_SHARE_MAX),
        );
        // The Chernoff bound on so many failures.
        (failed * (normal / failed).ln() + failed - normal).exp() >= CHANCE_MIN
    }

    fn of_durations(&self, tool: &Subject, before: Trouble, offer: &Offer) -> Trouble {
        let seen = self.seen(tool, &before, offer.since_us, |_| true);
        let usual_ms = match (self.expected_ms)(&tool.scope, &tool.name) {
            Some(expected_ms) => Some(u64::from(expected_ms)),
            None if before.is_open() => before.usual_ms,
            None => self.usual.of(&tool.scope, &tool.name).map(|ms| ms as u64),
        };
        let slow_ms = usual_ms.map_or(SLOW_MS_DEFAULT, |ms| SLOW_MS_MIN.max(ms * SLOW_FACTOR));
        let calls = those(&seen.trail, |call| call.duration_ms >= slow_ms);
        let is_last_slow = seen.trail.last().is_some_and(|call| call.duration_ms >= slow_ms);
        if before.is_open() {
            return match calls.is_empty() || (before.is_run && !is_last_slow) {
                true => before.ended_by(seen.trail.last()),
                false => Trouble {
                    usual_ms,
                    calls,
                    ..before
                },
            };
        }
        let minutes = seen.last_minutes(self.now_us);
        match is_last_slow && total(&minutes) >= SLOW_CALLS_MIN && median_ms(&minutes) >= slow_ms {
            true => Trouble {
                usual_ms,
                ..before.begun(calls, true, self.now_us)
            },
            false => before,
        }
    }

    /// A busy client is judged by its last minutes, and a rare one by its last requests of a day.
    fn of_client(&self, client: &Subject, before: Trouble) -> Trouble {
        let seen = self.seen(
            client,
            &Trouble::ended(before.ended_us),
            self.now_us - DAY_US,
            |_| true,
        );
        let code: Option<Code> = client.scope.parse().ok();
        let has_cause = |calls: &Calls| calls.is_bad() && calls.series.code() == code;
        let mut requests = seen.last_minutes(self.now_us);
        if bad(&requests) < BAD_CALLS_MIN as u64 {
            requests.clone_from(&seen.trail);
        }
        let refused = total(&those(&requests, has_cause));
        let refused_min = if before.is_open() { 1 } else { BAD_CALLS_MIN as u64 };
        let is_notable = refused >= refused_min && has_share(&requests, REFUSED_PERCENT_MIN);
        let refusals = those(&seen.trail, has_cause);
        match refusals.last() {
            Some(last) if is_notable && self.now_us - last.at_us < RECENT_US => {
                // The other requests, then the refused ones.
                let counts = [total(&requests) - refused, refused];
                Trouble {
                    since_us: before.since_us.or(Some(refusals[0].at_us)),
                    calls: counts
                        .map(|count| Calls {
                            count,
                            ..last.clone()
                        })
                        .to_vec(),
                    ..before
                }
            }
            _ if before.is_open() && self.now_us - before.last_us() >= DAY_US => {
                Trouble::ended(before.last_us())
            }
            _ => before,
        }
    }
}

/// What the leader writes: each beginning and end at once, and new evidence now and then. `None` removes a trouble.
pub fn changes<'a>(
    stored: &'a Troubles,
    troubles: &'a Troubles,
    now_us: i64,
) -> Vec<(&'a Subject, Option<&'a Trouble>)> {
    let gone = stored.keys().filter(|subject| !troubles.contains_key(subject));
    let mut changes: Vec<_> = gone.map(|subject| (subject, None)).collect();
    let state = |trouble: &Trouble| (trouble.since_us, trouble.ended_us, trouble.is_run);
    for (subject, trouble) in troubles {
        let is_due = match stored.get(subject) {
            Some(before) if state(before) != state(trouble) => true,
            Some(before) => before.calls != trouble.calls && now_us - before.last_us() >= REWRITTEN_AFTER_US,
            // Open warnings have room of their own.
            None if trouble.is_open() => stored.len() + changes.len() < STORED_MAX,
            None => stored.len() + changes.len() < STORED_MAX / 2,
        };
        if is_due {
            changes.push((subject, Some(trouble)));
        }
    }
    changes
}

#[cfg(test)]
mod tests;
