//! The one measure of health. Pure.
//!
//! The health evaluator compares the stored alerts with the lists of recent calls and with the steps of the last minutes, and returns the alerts as they should
//! be stored. Every node shows that result; only the leader writes it. Whatever silence must not change is therefore in a [`Alert`].
//!
//! # Layout
//! - here: what is judged, and what is stored; `seen`: the calls that count for one subject
//! - `failing`, `slow`, `refused`: when each kind of warning begins and ends

mod failing;
mod refused;
mod seen;
mod slow;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::counting::{HOUR_S, RETENTION_S};
use super::offer::{ActiveServer, ActiveServers};
use super::recent_calls::{AlertSubject, CallSample, CallsBySubject, SECOND_US, SubjectKind};
use super::report::ReportPeriod;

pub use self::failing::{CRASHES_MIN, FailureAlert};
pub use self::refused::RefusalAlert;
pub use self::slow::{LatencyAlert, UsualDurations};

const RECENT_MINUTES: i64 = 5;
const MINUTE_US: i64 = 60 * SECOND_US;
const RECENT_US: i64 = RECENT_MINUTES * MINUTE_US;
const DAY_US: i64 = 24 * HOUR_S * SECOND_US;
pub const RETENTION_US: i64 = RETENTION_S * SECOND_US;

/// Fewer failures or refusals are never a warning.
const BAD_CALLS_MIN: u64 = 5;
/// Stored evidence may be so much out of date: less than [`RECENT_US`], after which the steps no longer tell it.
const REWRITTEN_AFTER_US: i64 = 4 * MINUTE_US;
/// For the open alerts of each kind, and again for the others.
const STORED_MAX: usize = 1_000;

/// What is remembered of a subject.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Alert {
    /// Calls up to this time belong to a warning that has ended.
    pub ended_us: i64,
    /// How often in a row a quick call has ended the warning of a slow tool, and it was back within minutes.
    pub relapses: u8,
    pub state: AlertState,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AlertState {
    #[default]
    Calm,
    /// Only in records of release 0.4. It counts as calm.
    Suspect(Vec<CallSample>),
    Failing(FailureAlert),
    Slow(LatencyAlert),
    Refused(RefusalAlert),
}

pub type Alerts = BTreeMap<AlertSubject, Alert>;

impl Alert {
    pub fn ended(ended_us: i64) -> Self {
        Self {
            ended_us,
            ..Self::default()
        }
    }

    /// The first bad call of the warning, if there is one.
    fn since_us(&self) -> Option<i64> {
        match &self.state {
            AlertState::Calm | AlertState::Suspect(_) => None,
            AlertState::Failing(failing) => Some(failing.since_us),
            AlertState::Slow(slow) => Some(slow.since_us),
            AlertState::Refused(refused) => Some(refused.since_us),
        }
    }

    fn is_open(&self) -> bool {
        self.since_us().is_some()
    }

    /// The calls that outlast the history.
    fn evidence(&self) -> &[CallSample] {
        match &self.state {
            AlertState::Calm | AlertState::Suspect(_) => &[],
            AlertState::Failing(failing) => &failing.calls,
            AlertState::Slow(slow) => &slow.calls,
            AlertState::Refused(refused) => std::slice::from_ref(&refused.last),
        }
    }

    pub fn last_us(&self) -> i64 {
        self.evidence().last().map_or(0, |call| call.at_us)
    }

    fn with(&self, state: AlertState) -> Self {
        Self {
            ended_us: self.ended_us,
            relapses: self.relapses,
            state,
        }
    }

    /// What is stored as soon as it changes.
    fn outline(&self) -> (i64, Option<i64>, bool) {
        let is_run = matches!(&self.state, AlertState::Failing(failing) if failing.is_run);
        (self.ended_us, self.since_us(), is_run)
    }
}

pub struct HealthEvaluator<'a> {
    pub now_us: i64,
    pub stored: &'a Alerts,
    pub recent_by_subject: &'a CallsBySubject,
    /// Those of [`HealthEvaluator::period`].
    pub steps: &'a CallsBySubject,
    pub offers: &'a ActiveServers,
    pub usual: &'a UsualDurations,
    /// The duration that a person has set for a server's tool.
    pub expected_ms: &'a dyn Fn(&str, &str) -> Option<u32>,
}

impl HealthEvaluator<'_> {
    /// The minutes before any recent call.
    pub fn period(now_s: i64) -> ReportPeriod {
        ReportPeriod::between(now_s - 2 * RECENT_MINUTES * 60, now_s + 1, now_s)
    }

    pub fn alerts(&self) -> Alerts {
        let mut alerts = Alerts::new();
        for subject in self.subjects() {
            let mut before = self.stored.get(&subject).cloned().unwrap_or_default();
            let offer = self.offers.get(&subject.scope);
            let offer =
                offer.filter(|offer| subject.kind == SubjectKind::Server || offer.has_tool(&subject.name));
            if let (Some(offer), Some(since_us)) = (offer, before.since_us())
                && since_us <= offer.since_us
            {
                before = Alert::ended(offer.since_us);
            }
            let alert = match (subject.kind, offer) {
                (SubjectKind::Refused, _) => self.of_client(&subject, &before),
                (SubjectKind::Crashes | SubjectKind::LostTools, _) => before,
                (_, None) if before.is_open() => Alert::ended(self.now_us),
                (_, None) => Alert::ended(before.ended_us),
                (SubjectKind::Tool, Some(offer)) => self.of_tool(&subject, &before, offer),
                (SubjectKind::Server, Some(offer)) => self.of_server(&subject, &before, offer, &alerts),
                (SubjectKind::Slow, Some(offer)) => self.of_durations(&subject, &before, offer),
            };
            // An end is remembered for as long as the history has the calls before it.
            if alert.state != AlertState::Calm || self.now_us - alert.ended_us < RETENTION_US {
                alerts.insert(subject, alert);
            }
        }
        alerts
    }

    /// Only those that have an alert, or a call that could begin one.
    fn subjects(&self) -> BTreeSet<AlertSubject> {
        let mut subjects: BTreeSet<AlertSubject> = self.stored.keys().cloned().collect();
        for (owner, recent_calls) in &self.recent_by_subject.0 {
            if owner.kind == SubjectKind::Refused {
                for code in recent_calls.iter().filter_map(|call| call.series.code()) {
                    subjects.insert(AlertSubject::new(
                        SubjectKind::Refused,
                        &code.to_string(),
                        &owner.name,
                    ));
                }
                continue;
            }
            if recent_calls.iter().any(CallSample::is_bad) {
                subjects.extend([
                    owner.clone(),
                    AlertSubject::new(SubjectKind::Server, &owner.scope, ""),
                ]);
            }
            if recent_calls
                .iter()
                .any(|call| call.duration_ms >= slow::SLOW_MS_MIN)
            {
                subjects.insert(AlertSubject::new(SubjectKind::Slow, &owner.scope, &owner.name));
            }
        }
        subjects
    }
}

/// What the leader writes: each beginning and end at once, and new evidence now and then. `None` removes an alert.
pub fn changes<'a>(
    stored: &'a Alerts,
    alerts: &'a Alerts,
    now_us: i64,
) -> Vec<(&'a AlertSubject, Option<&'a Alert>)> {
    let mut changes = Vec::new();
    let mut counts = BTreeMap::<(SubjectKind, bool), usize>::new();
    for (subject, before) in stored {
        *counts.entry((subject.kind, before.is_open())).or_default() += 1;
        if !alerts.contains_key(subject) {
            changes.push((subject, None));
        }
    }
    for (subject, alert) in alerts {
        let is_due = match stored.get(subject) {
            Some(before) if before.outline() != alert.outline() => true,
            Some(before) => {
                before.evidence() != alert.evidence() && now_us - before.last_us() >= REWRITTEN_AFTER_US
            }
            None => {
                let count = counts.entry((subject.kind, alert.is_open())).or_default();
                *count += 1;
                *count <= STORED_MAX
            }
        };
        if is_due {
            changes.push((subject, Some(alert)));
        }
    }
    changes
}
