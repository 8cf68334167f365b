//! The list of recent calls of a tool or client: its last calls through all nodes, in order. Steps of time cannot tell that order. Pure.
//!
//! Trails travel and are stored as rows with the step length 0, one for each series, node and day. In place of a histogram, such a row
//! has the end and the duration of each call.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap, VecDeque};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use troupe_policy::OTHER;
use troupe_protocol::call_fault::Fault;
use troupe_protocol::call_record::CallRecordOutcome;
use troupe_protocol::id::NodeId;

use super::cause::{CallClass, without_message};
use super::counting::{DurationHistogram, EndTime, HOUR_S, HistoryRow, RECENT_CALLS_MAX, Series};

pub const RECENT_CALLS_STEP_S: i64 = 0;
pub const SECOND_US: i64 = 1_000_000;
pub const RECENT_CALLS_ROW_S: i64 = 24 * HOUR_S;
/// After so many new rows of failures in an hour, further ones lose their client and message.
const DETAILED_ROWS_MAX: usize = 1_000;
const ROWS_PER_DAY_MAX: usize = 64_000;
const RECENT_BY_SUBJECT_MAX: usize = 32_000;

/// Tools come first, because a server is judged by what their warnings leave.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::Display, strum::EnumString)]
#[strum(serialize_all = "snake_case")]
pub enum SubjectKind {
    Tool,
    Server,
    Slow,
    Refused,
    /// These two come from health checks, and are stored only when a person dismisses them.
    Crashes,
    LostTools,
}

/// What can have a warning.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct AlertSubject {
    pub kind: SubjectKind,
    /// The server, or the error code of refusals.
    pub scope: String,
    /// The tool, or the refused client.
    pub name: String,
}

impl AlertSubject {
    pub fn new(kind: SubjectKind, scope: &str, name: &str) -> Self {
        Self {
            kind,
            scope: scope.to_owned(),
            name: name.to_owned(),
        }
    }

    pub fn key(&self) -> String {
        format!("{}/{}/{}", self.kind, self.scope, self.name)
    }

    pub fn of_key(key: &str) -> Option<Self> {
        let mut parts = key.splitn(3, '/');
        Some(Self::new(
            parts.next()?.parse().ok()?,
            parts.next()?,
            parts.next()?,
        ))
    }
}

/// One call of a list of recent calls, or the calls of a row at the start of its step.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CallSample {
    pub at_us: i64,
    pub count: u64,
    pub duration_ms: u64,
    pub series: Arc<Series>,
}

impl CallSample {
    pub fn class(&self) -> CallClass {
        self.series.cause().class()
    }

    pub fn is_bad(&self) -> bool {
        self.series.outcome != CallRecordOutcome::Answered
    }
}

pub fn total(calls: &[CallSample]) -> u64 {
    calls.iter().map(|calls| calls.count).sum()
}

pub fn bad(calls: &[CallSample]) -> u64 {
    let bad = calls.iter().filter(|calls| calls.is_bad());
    bad.map(|calls| calls.count).sum()
}

pub fn has_share(calls: &[CallSample], percent: u64) -> bool {
    bad(calls) > 0 && bad(calls) * 100 >= total(calls) * percent
}

/// The numbers of bad calls by a name, the largest first.
pub fn ranked(calls: &[CallSample], name_of: impl Fn(&CallSample) -> String) -> Vec<(String, u64)> {
    let mut counts: BTreeMap<String, u64> = BTreeMap::new();
    for calls in calls.iter().filter(|calls| calls.is_bad()) {
        *counts.entry(name_of(calls)).or_default() += calls.count;
    }
    let mut ranked: Vec<_> = counts.into_iter().collect();
    ranked.sort_by_key(|(_, count)| Reverse(*count));
    ranked
}

pub fn median_ms(calls: &[CallSample]) -> u64 {
    let mut sorted = calls.to_vec();
    let half = total(calls).div_ceil(2);
    let mut seen = 0;
    sorted.sort_by_key(|calls| calls.duration_ms);
    for calls in sorted {
        seen += calls.count;
        if seen >= half {
            return calls.duration_ms;
        }
    }
    0
}

/// Sorts single calls, and drops those that are repeated.
pub fn in_order(calls: &mut Vec<CallSample>) {
    calls.sort_by_key(|calls| calls.at_us);
    calls.dedup_by_key(|calls| calls.at_us);
}

pub fn keep_latest<T>(calls: &mut Vec<T>) {
    calls.drain(..calls.len().saturating_sub(RECENT_CALLS_MAX));
}

/// What a series says about its client (this part has no server), and about its tool.
fn parts(series: &Series) -> Vec<Series> {
    let mut of_client = Series {
        server: String::new(),
        tool: String::new(),
        ..series.clone()
    };
    let mut of_tool = series.clone();
    match series.fault() {
        Some(Fault::Caller) if series.cause().is_no_lockout() => return Vec::new(),
        Some(Fault::Caller | Fault::Troupe) => return vec![of_client],
        Some(Fault::Server) => {
            (of_client.outcome, of_client.error) = (CallRecordOutcome::Answered, String::new())
        }
        None if series.outcome == CallRecordOutcome::Answered => of_tool.client.clear(),
        None => return Vec::new(),
    }
    if series.server.is_empty() {
        vec![of_client]
    } else {
        vec![of_client, of_tool]
    }
}

fn owner_of(part: &Series) -> AlertSubject {
    if part.server.is_empty() {
        AlertSubject::new(SubjectKind::Refused, "", &part.client)
    } else {
        AlertSubject::new(SubjectKind::Tool, &part.server, &part.tool)
    }
}

/// The calls of each tool and client: either their lists of recent calls, or the rows of some steps.
#[derive(Default)]
pub struct CallsBySubject(pub BTreeMap<AlertSubject, Vec<CallSample>>);

impl CallsBySubject {
    pub fn add_step(&mut self, row: &HistoryRow) {
        for part in parts(&row.series) {
            let calls = CallSample {
                at_us: row.at_s * SECOND_US,
                count: row.durations.calls(),
                duration_ms: row.durations.percentile_ms(50).unwrap_or_default() as u64,
                series: Arc::new(part),
            };
            self.0.entry(owner_of(&calls.series)).or_default().push(calls);
        }
    }

    /// The result depends neither on the order of rows nor on their earlier versions.
    pub fn add_recent_calls(&mut self, row: &HistoryRow) {
        let series = Arc::new(row.series.clone());
        let numbers: Vec<u64> = row.durations.0.values().copied().collect();
        let recent_calls = self.0.entry(owner_of(&series)).or_default();
        for [at_us, duration_ms] in numbers.as_chunks::<2>().0 {
            recent_calls.push(CallSample {
                at_us: *at_us as i64,
                count: 1,
                duration_ms: *duration_ms,
                series: Arc::clone(&series),
            });
        }
        in_order(recent_calls);
        keep_latest(recent_calls);
        recent_calls.shrink_to_fit();
        if self.0.len() > RECENT_BY_SUBJECT_MAX {
            let last_us = |recent_calls: &[CallSample]| recent_calls.last().map(|call| call.at_us);
            let mut times: Vec<_> = self
                .0
                .values()
                .map(|recent_calls| last_us(recent_calls))
                .collect();
            times.sort_unstable();
            self.0
                .retain(|_, recent_calls| last_us(recent_calls) > times[RECENT_BY_SUBJECT_MAX / 4]);
        }
    }

    /// A server has the calls of all its tools, and each cause of refusals has all requests of the client.
    pub fn of(&self, subject: &AlertSubject) -> Vec<CallSample> {
        let own = |subject: &AlertSubject| self.0.get(subject).cloned().unwrap_or_default();
        match subject.kind {
            SubjectKind::Tool | SubjectKind::Slow => own(&AlertSubject::new(
                SubjectKind::Tool,
                &subject.scope,
                &subject.name,
            )),
            SubjectKind::Refused => own(&AlertSubject::new(SubjectKind::Refused, "", &subject.name)),
            SubjectKind::Crashes | SubjectKind::LostTools => Vec::new(),
            SubjectKind::Server => self
                .0
                .range(AlertSubject::new(SubjectKind::Tool, &subject.scope, "")..)
                .take_while(|(tool, _)| tool.kind == SubjectKind::Tool && tool.scope == subject.scope)
                .flat_map(|(_, calls)| calls.iter().cloned())
                .collect(),
        }
    }
}

/// The lists of recent calls of the current day, with the calls of this run of this node.
pub struct OwnRecentCalls {
    node: NodeId,
    origin: i64,
    version: i64,
    hour_s: i64,
    /// The new rows of failures in this hour.
    detailed_rows: usize,
    /// With the ID of the row.
    recent_by_subject: HashMap<Series, (i64, Vec<EndTime>)>,
}

impl OwnRecentCalls {
    pub fn new(node: NodeId) -> Self {
        Self {
            node,
            origin: fastrand::i64(..),
            version: 0,
            hour_s: 0,
            detailed_rows: 0,
            recent_by_subject: HashMap::new(),
        }
    }

    /// Adds calls that have just ended, and returns the changed rows.
    pub fn add<'a>(
        &mut self,
        calls: impl Iterator<Item = (&'a Series, &'a VecDeque<EndTime>)>,
        now_s: i64,
    ) -> Vec<HistoryRow> {
        let day_s = now_s - now_s % RECENT_CALLS_ROW_S;
        let hour_s = now_s - now_s % HOUR_S;
        if self.hour_s - self.hour_s % RECENT_CALLS_ROW_S != day_s {
            self.recent_by_subject.clear();
        }
        if self.hour_s != hour_s {
            self.hour_s = hour_s;
            self.detailed_rows = 0;
        }
        let mut new: HashMap<Series, Vec<EndTime>> = HashMap::new();
        for (series, endings) in calls {
            for mut part in parts(series) {
                let is_failure = !part.server.is_empty() && part.outcome != CallRecordOutcome::Answered;
                if is_failure && !self.recent_by_subject.contains_key(&part) {
                    self.detailed_rows += 1;
                    if self.detailed_rows > DETAILED_ROWS_MAX {
                        part.client = OTHER.to_owned();
                        part.error = without_message(part.outcome, &part.error).to_owned();
                    }
                }
                new.entry(part).or_default().extend(endings);
            }
        }
        let mut rows = Vec::new();
        for (series, endings) in new {
            if self.recent_by_subject.len() >= ROWS_PER_DAY_MAX
                && !self.recent_by_subject.contains_key(&series)
            {
                continue;
            }
            self.version += 1;
            let (id, recent_calls) = self
                .recent_by_subject
                .entry(series.clone())
                .or_insert((self.version, Vec::new()));
            recent_calls.extend(endings);
            recent_calls.sort_unstable();
            keep_latest(recent_calls);
            let numbers = recent_calls
                .iter()
                .flat_map(|(at_us, duration_ms)| [*at_us as u64, *duration_ms]);
            rows.push(HistoryRow {
                step_s: RECENT_CALLS_STEP_S,
                at_s: day_s,
                origin: self.origin,
                id: *id,
                version: self.version,
                node: self.node,
                series,
                durations: DurationHistogram((0..=u8::MAX).zip(numbers).collect()),
            });
        }
        rows
    }
}
