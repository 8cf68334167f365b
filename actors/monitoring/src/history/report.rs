//! Adds up the rows of a period by step, server, tool, client and error. Pure.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use troupe_protocol::call_record::CallRecordOutcome;
use troupe_protocol::console::{CallGroup, CallHistory, CallHistoryQuery, CallStep, CallTotals};
use troupe_protocol::time::Timestamp;

use super::HistoryError;
use super::counting::{DurationHistogram, HOUR_S, HistoryRow, RETENTION_S, STEPS_S};

const PERIOD_S_DEFAULT: u32 = 900;
const GROUPS_MAX: usize = 50;
const SERVERS_MAX: usize = 1_000;
const TREND_PARTS_MAX: i64 = 24;

/// Whole steps of one length.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct ReportPeriod {
    pub step_s: i64,
    pub since_s: i64,
    pub until_s: i64,
}

impl ReportPeriod {
    pub fn of(query: &CallHistoryQuery, now_s: i64) -> Result<Self, HistoryError> {
        let period_s = query.period_s.unwrap_or(PERIOD_S_DEFAULT);
        if !(1..=RETENTION_S).contains(&period_s.into()) {
            return Err(HistoryError::Period(period_s));
        }
        let until_s = query
            .until
            .map_or(i64::MAX, |until| until.as_jiff().as_second())
            .min(now_s + 1);
        Ok(Self::between(until_s - i64::from(period_s), until_s, now_s))
    }

    /// In the shortest steps that are still kept.
    pub fn between(since_s: i64, until_s: i64, now_s: i64) -> Self {
        let kept = STEPS_S.into_iter().find(|(_, kept_s)| now_s - since_s <= *kept_s);
        let step_s = kept.map_or(HOUR_S, |(step_s, _)| step_s);
        Self {
            step_s,
            since_s: since_s - since_s.rem_euclid(step_s),
            until_s: until_s + (-until_s).rem_euclid(step_s),
        }
    }
}

#[derive(Default)]
struct Sum {
    totals: CallTotals,
    durations: DurationHistogram,
    trend: Vec<u64>,
}

impl Sum {
    fn add(&mut self, row: &HistoryRow) -> &mut Self {
        let calls = row.durations.calls();
        self.totals.calls += calls;
        self.totals.failed += if row.series.has_failed() { calls } else { 0 };
        if row.series.outcome == CallRecordOutcome::Cancelled {
            self.totals.cancelled += calls;
        }
        match row.series.outcome {
            CallRecordOutcome::Refused => self.totals.refused += calls,
            _ => self.durations.add(&row.durations),
        }
        self
    }

    fn totals(&self) -> CallTotals {
        let [p50_ms, p95_ms] = [50, 95].map(|percent| self.durations.percentile_ms(percent));
        CallTotals {
            p50_ms,
            p95_ms,
            ..self.totals
        }
    }
}

/// By server and name.
type ReportGroups = BTreeMap<(String, String), Sum>;

#[derive(Default)]
pub struct Report {
    period: ReportPeriod,
    shows_messages: bool,
    total: Sum,
    steps: BTreeMap<i64, Sum>,
    servers: ReportGroups,
    tools: ReportGroups,
    clients: ReportGroups,
    errors: ReportGroups,
}

impl Report {
    pub fn new(period: ReportPeriod, shows_messages: bool) -> Self {
        Self {
            period,
            shows_messages,
            ..Self::default()
        }
    }

    pub fn add(&mut self, row: &HistoryRow) {
        let ReportPeriod {
            step_s,
            since_s,
            until_s,
        } = self.period;
        let series = &row.series;
        // Served requests that are no calls are only for the health evaluator.
        if series.server.is_empty() && series.outcome == CallRecordOutcome::Answered {
            return;
        }
        self.total.add(row);
        self.steps.entry(row.at_s).or_default().add(row);
        let part_s = step_s * ((until_s - since_s) / step_s / TREND_PARTS_MAX + 1);
        let part_of = |at_s: i64| ((at_s - since_s) / part_s) as usize;
        let add_to = |groups: &mut ReportGroups, server: &str, name: &str| {
            let sum = groups
                .entry((server.to_owned(), name.to_owned()))
                .or_default()
                .add(row);
            sum.trend.resize(part_of(until_s - 1) + 1, 0);
            sum.trend[part_of(row.at_s)] += row.durations.calls();
        };
        add_to(&mut self.servers, "", &series.server);
        add_to(&mut self.tools, &series.server, &series.tool);
        add_to(&mut self.clients, "", &series.client);
        let error = series.cause().shown(self.shows_messages);
        if !error.is_empty() {
            add_to(&mut self.errors, &series.server, &error);
        }
    }

    pub fn finish(self, now: Timestamp) -> CallHistory {
        let time = |at_s: i64| Timestamp::from_unix_ms(at_s * 1_000);
        let step = |(at_s, sum): (i64, Sum)| CallStep {
            at: time(at_s),
            totals: sum.totals(),
        };
        CallHistory {
            since: time(self.period.since_s),
            until: time(self.period.until_s).min(now),
            first_call_at: None,
            step_s: self.period.step_s as u32,
            total: self.total.totals(),
            steps: self.steps.into_iter().map(step).collect(),
            servers: worst(self.servers, SERVERS_MAX),
            tools: worst(self.tools, GROUPS_MAX),
            clients: worst(self.clients, GROUPS_MAX),
            errors: worst(self.errors, GROUPS_MAX),
        }
    }
}

fn worst(groups: ReportGroups, groups_max: usize) -> Vec<CallGroup> {
    let group = |((server, name), sum): (_, Sum)| CallGroup {
        server,
        name,
        totals: sum.totals(),
        trend: sum.trend,
    };
    let mut groups: Vec<CallGroup> = groups.into_iter().map(group).collect();
    groups.sort_by_key(|CallGroup { totals, .. }| {
        Reverse((
            totals.failed + totals.refused + totals.cancelled,
            totals.failed,
            totals.p95_ms.map(|ms| ms as u64),
            totals.calls,
        ))
    });
    groups.truncate(groups_max);
    groups
}
