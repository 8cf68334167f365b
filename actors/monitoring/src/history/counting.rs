//! Counts calls in a bounded number of rows for each step of time, and notes when the last ones ended.

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::hash::BuildHasher;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use troupe_policy::{CallCause, CallEnd, FinishedCall, OTHER, early};
use troupe_protocol::call_fault::{Fault, fault};
use troupe_protocol::call_record::CallRecordOutcome;
use troupe_protocol::error::Code;
use troupe_protocol::id::NodeId;
use troupe_protocol::mcp::method;
use troupe_runtime::clock;

use super::cause::{self, RowCause};

pub const HOUR_S: i64 = 3_600;
pub const RETENTION_S: i64 = 7 * 24 * HOUR_S;
/// The lengths of steps, and how long such steps are kept.
pub const STEPS_S: [(i64, i64); 3] = [(10, HOUR_S), (300, 24 * HOUR_S), (HOUR_S, RETENTION_S)];
/// After so many rows of answered calls, or of others, the next rows of a step have one name less.
pub const ROWS_PER_DETAIL: usize = 250;
/// So many of the last calls of a tool or client are known one by one.
pub const RECENT_CALLS_MAX: usize = 20;
const NAME_BYTES_MAX: usize = 128;
const BUCKETS_PER_DOUBLING: f64 = 8.0;

/// When a call ended, in microseconds, and how many milliseconds it took.
pub type EndTime = (i64, u64);

/// A histogram: numbers of calls by the logarithm of their microseconds.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct DurationHistogram(pub BTreeMap<u8, u64>);

impl DurationHistogram {
    pub fn count(&mut self, duration: Duration) {
        let bucket = (duration.as_secs_f64() * 1e6).log2() * BUCKETS_PER_DOUBLING;
        *self.0.entry(bucket.round() as u8).or_default() += 1;
    }

    pub fn add(&mut self, other: &Self) {
        for (bucket, calls) in &other.0 {
            *self.0.entry(*bucket).or_default() += calls;
        }
    }

    pub fn calls(&self) -> u64 {
        self.0.values().sum()
    }

    pub fn percentile_ms(&self, percent: u64) -> Option<f64> {
        let rank = (self.calls() * percent).div_ceil(100);
        let mut seen = 0;
        let (bucket, _) = self.0.iter().find(|(_, calls)| {
            seen += **calls;
            seen >= rank
        })?;
        Some((f64::from(*bucket) / BUCKETS_PER_DOUBLING).exp2().round() / 1e3)
    }
}

/// What the calls of a row have in common.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Series<Text = String> {
    /// Empty for a request that named no registered server, or had no valid credentials.
    pub server: Text,
    /// Empty for resources, prompts and unknown tools.
    pub tool: Text,
    pub client: Text,
    pub outcome: CallRecordOutcome,
    /// See [`RowCause`].
    pub error: Text,
}

impl<Text> Series<Text> {
    fn map<'a, T>(&'a self, text: impl Fn(&'a Text) -> T) -> Series<T> {
        let [server, tool, client, error] = [&self.server, &self.tool, &self.client, &self.error].map(text);
        Series {
            server,
            tool,
            client,
            outcome: self.outcome,
            error,
        }
    }

    pub fn has_failed(&self) -> bool {
        matches!(
            self.outcome,
            CallRecordOutcome::ToolError | CallRecordOutcome::Lost
        )
    }
}

impl Series {
    pub fn cause(&self) -> RowCause<'_> {
        RowCause::decode(self.outcome, &self.error)
    }

    pub fn code(&self) -> Option<Code> {
        self.cause().code()
    }

    /// `None` for results, and for normal steps of the protocol.
    pub fn fault(&self) -> Option<Fault> {
        fault(self.outcome, self.code())
    }
}

/// The calls of one series in one step, through one run of one node. Pinned, because nodes exchange it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct HistoryRow {
    pub step_s: i64,
    pub at_s: i64,
    pub origin: i64,
    /// The first version of the row.
    pub id: i64,
    /// Rises with each change of any row of the origin.
    pub version: i64,
    pub node: NodeId,
    pub series: Series,
    pub durations: DurationHistogram,
}

struct Count {
    series: Series,
    durations: DurationHistogram,
    latest: VecDeque<EndTime>,
    row_id: Option<i64>,
}

#[derive(Default)]
pub struct Counts {
    /// By the keyed hash of the series, so that a call allocates nothing.
    by_hash: HashMap<u64, Count>,
    /// Failed calls have room of their own.
    rows_by_answered: [usize; 2],
}

impl Counts {
    pub fn count(&mut self, call: &FinishedCall) {
        // Addresses of resources are private.
        let tool = if call.method == method::TOOLS_CALL {
            call.name.as_deref()
        } else {
            None
        };
        let ending = CallEnd {
            client: call.principal.as_str(),
            server: call.server.as_str(),
            tool: tool.unwrap_or_default(),
            outcome: early::for_caller(call.outcome),
        };
        self.add(&ending, &call.cause, call.duration);
    }

    pub fn count_ending(&mut self, ending: &CallEnd<'_>) {
        self.add(ending, &CallCause::default(), Duration::ZERO);
    }

    fn add(&mut self, ending: &CallEnd<'_>, cause: &CallCause, duration: Duration) {
        let (outcome, code) = ending.outcome.in_record();
        let error = cause::encode(code, cause);
        // These say that a name may be made up.
        let (server, tool) = match code {
            Some(Code::ServerNotFound) => ("", ""),
            Some(Code::ToolNotFound | Code::ServerDisabled | Code::AccountNeeded) => (ending.server, ""),
            _ => (ending.server, ending.tool),
        };
        let series = Series {
            server,
            tool: &tool[..tool.floor_char_boundary(NAME_BYTES_MAX)],
            client: ending.client,
            outcome,
            error: error.as_str(),
        };
        let count = self.entry(series);
        count.durations.count(duration);
        if count.latest.len() == RECENT_CALLS_MAX {
            count.latest.pop_front();
        }
        // The start of a call is only known to the millisecond, which would mix up quick calls.
        let now_us = clock::precise().as_microsecond();
        count.latest.push_back((now_us, duration.as_millis() as u64));
    }

    /// Removes the tool names that no server has confirmed, because Troupe refused or lost the call, and that their server does not
    /// list. Nothing may be counted afterwards.
    pub fn forget_unlisted_tools(&mut self, mut is_unlisted: impl FnMut(&str, &str) -> bool) {
        for Count { series, .. } in self.by_hash.values_mut() {
            // Lists leave out a held tool.
            let is_unconfirmed = series.code().is_some_and(|code| code != Code::ToolHeld);
            if is_unconfirmed && !series.tool.is_empty() && is_unlisted(&series.server, &series.tool) {
                series.tool.clear();
            }
        }
    }

    /// The last calls of each series.
    pub fn latest(&self) -> impl Iterator<Item = (&Series, &VecDeque<EndTime>)> {
        self.by_hash.values().map(|count| (&count.series, &count.latest))
    }

    fn entry(&mut self, mut series: Series<&str>) -> &mut Count {
        let rows = &mut self.rows_by_answered[usize::from(series.outcome == CallRecordOutcome::Answered)];
        let mut hash = self.by_hash.hasher().hash_one(series);
        for detail in 0..*rows / ROWS_PER_DETAIL {
            match detail {
                _ if self.by_hash.contains_key(&hash) => break,
                0 => series.error = cause::without_message(series.outcome, series.error),
                1 => series.client = OTHER,
                2 => series.tool = OTHER,
                3 => {} // twice the room for servers
                _ => series.server = OTHER,
            }
            hash = self.by_hash.hasher().hash_one(series);
        }
        self.by_hash.entry(hash).or_insert_with(|| {
            *rows += 1;
            Count {
                series: series.map(|text| (*text).to_owned()),
                durations: DurationHistogram::default(),
                latest: VecDeque::new(),
                row_id: None,
            }
        })
    }
}

/// The current step of each length, with the calls of this run of this node.
pub struct OwnSteps {
    node: NodeId,
    origin: i64,
    version: i64,
    steps: [(i64, Counts); STEPS_S.len()],
}

impl OwnSteps {
    pub fn new(node: NodeId) -> Self {
        Self {
            node,
            origin: fastrand::i64(..),
            version: 0,
            steps: Default::default(),
        }
    }

    /// Adds calls that have just ended, and returns the changed rows.
    pub fn add(&mut self, calls: &Counts, now_s: i64) -> Vec<HistoryRow> {
        let mut rows = Vec::new();
        for ((step_s, _), step) in STEPS_S.into_iter().zip(&mut self.steps) {
            let at_s = now_s - now_s % step_s;
            if step.0 != at_s {
                *step = (at_s, Counts::default());
            }
            for new in calls.by_hash.values() {
                let count = step.1.entry(new.series.map(String::as_str));
                count.durations.add(&new.durations);
                self.version += 1;
                rows.push(HistoryRow {
                    step_s,
                    at_s,
                    origin: self.origin,
                    id: *count.row_id.get_or_insert(self.version),
                    version: self.version,
                    node: self.node,
                    series: count.series.clone(),
                    durations: count.durations.clone(),
                });
            }
        }
        rows
    }
}

#[cfg(test)]
mod tests {
    use troupe_policy::CallOutcome;

    use super::*;

    #[test]
    fn every_code_keeps_its_fault_in_a_full_step() {
        let mut counts = Counts::default();
        for number in 0..ROWS_PER_DETAIL {
            let ending = CallEnd {
                client: "ada",
                server: "shop",
                tool: "order",
                outcome: CallOutcome::ServerError,
            };
            let cause = CallCause {
                message: Some(format!("T4001: {number}")),
                ..CallCause::default()
            };
            counts.add(&ending, &cause, Duration::ZERO);
        }
        // A cancellation has an outcome instead of a code.
        for entry in Code::TABLE
            .iter()
            .filter(|entry| entry.code != Code::CallCancelled)
        {
            let outcome = CallOutcome::early(entry.code);
            counts.count_ending(&CallEnd {
                client: "ada",
                server: "",
                tool: "",
                outcome,
            });
            let rows = counts.by_hash.values().map(|count| &count.series);
            let faults: Vec<_> = rows
                .filter(|row| row.code() == Some(entry.code))
                .map(Series::fault)
                .collect();
            assert_eq!(
                faults,
                [fault(CallRecordOutcome::Lost, Some(entry.code))],
                "{}",
                entry.code
            );
        }
    }
}
