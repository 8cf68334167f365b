//! When a tool is slow: the median of its answers in five minutes, and its last answer, took three times as long as usual.
//! A tool without a usual duration is not slow.
//!
//! The warning ends with one answer at the usual speed. If it keeps coming back, it needs a whole list of recent calls of them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use troupe_policy::OTHER;
use troupe_protocol::call_record::CallRecordOutcome;

use super::seen::those;
use super::{ActiveServer, Alert, AlertState, HealthEvaluator, RECENT_US};
use crate::history::counting::{DurationHistogram, HOUR_S, HistoryRow, RETENTION_S};
use crate::history::recent_calls::{AlertSubject, CallSample, median_ms, total};
use crate::history::report::ReportPeriod;

const SLOW_CALLS_MIN: u64 = 3;
const SLOW_FACTOR: u64 = 3;
/// A quicker call is never slow.
pub const SLOW_MS_MIN: u64 = 1_000;
const USUAL_CALLS_MIN: u64 = 20;
/// A warning that has come back at once so often no longer ends with one quick call.
const RELAPSES_MAX: u8 = 2;

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct LatencyAlert {
    pub since_us: i64,
    /// As at the start, so that the slow calls do not become usual. Absent only in records of release 0.5.
    pub usual_ms: Option<u64>,
    /// The slow calls of the list of recent calls.
    pub calls: Vec<CallSample>,
}

impl Alert {
    fn flaps(&self) -> bool {
        self.relapses >= RELAPSES_MAX
    }

    fn opened(&self, state: AlertState, now_us: i64) -> Self {
        let mut alert = self.with(state);
        if now_us - self.ended_us >= RECENT_US {
            alert.relapses = 0;
        }
        alert
    }

    fn ended_by(&self, good_call: Option<&CallSample>) -> Self {
        Self {
            ended_us: good_call.map_or(self.ended_us, |call| call.at_us),
            relapses: self.relapses.saturating_add(1),
            state: AlertState::Calm,
        }
    }
}

impl HealthEvaluator<'_> {
    pub(super) fn of_durations(&self, tool: &AlertSubject, before: &Alert, offer: &ActiveServer) -> Alert {
        let seen = self.seen(tool, before, offer.since_us, |calls| !calls.is_bad());
        let minutes = seen.last_minutes(self.now_us);
        let usual_ms = match ((self.expected_ms)(&tool.scope, &tool.name), &before.state) {
            (Some(expected_ms), _) => Some(u64::from(expected_ms)),
            (None, AlertState::Slow(slow)) => slow.usual_ms,
            (None, _) => self.usual.of(&tool.scope, &tool.name).map(|ms| ms as u64),
        };
        let slow_ms = usual_ms.map_or(u64::MAX, |usual_ms| SLOW_MS_MIN.max(usual_ms * SLOW_FACTOR));
        let is_slow = |call: &CallSample| call.duration_ms >= slow_ms;
        let calls = those(&seen.recent_calls, is_slow);
        let is_last_slow = seen.recent_calls.last().is_some_and(is_slow);
        let first_us = calls.first().map_or(self.now_us, |call| call.at_us);
        let goes_on = is_last_slow || (before.flaps() && !calls.is_empty());
        let begins = is_last_slow && total(&minutes) >= SLOW_CALLS_MIN && median_ms(&minutes) >= slow_ms;
        let slow = AlertState::Slow(LatencyAlert {
            since_us: before.since_us().unwrap_or(first_us),
            usual_ms,
            calls,
        });
        match before.is_open() {
            true if goes_on => before.with(slow),
            true => before.ended_by(seen.recent_calls.last()),
            false if begins => before.opened(slow, self.now_us),
            false => before.clone(),
        }
    }
}

/// How long tools took in the days before the last full hour.
#[derive(Default)]
pub struct UsualDurations {
    pub period: ReportPeriod,
    /// Of answered calls, by server and tool.
    tools: BTreeMap<(String, String), DurationHistogram>,
}

impl UsualDurations {
    /// Empty durations for a later period, if these are out of date.
    pub fn successor(&self, now_s: i64) -> Option<Self> {
        let hour_s = now_s - now_s % HOUR_S;
        let period = ReportPeriod::between(hour_s - RETENTION_S, hour_s - HOUR_S, now_s);
        (period != self.period || self.tools.is_empty()).then(|| Self {
            period,
            ..Self::default()
        })
    }

    pub fn add(
        &mut self,
        HistoryRow {
            series, durations, ..
        }: HistoryRow,
    ) {
        if series.outcome == CallRecordOutcome::Answered && !["", OTHER].contains(&series.tool.as_str()) {
            self.tools
                .entry((series.server, series.tool))
                .or_default()
                .add(&durations);
        }
    }

    fn of(&self, server: &str, tool: &str) -> Option<f64> {
        let durations = self.tools.get(&(server.to_owned(), tool.to_owned()))?;
        if durations.calls() >= USUAL_CALLS_MIN {
            durations.percentile_ms(50)
        } else {
            None
        }
    }
}
