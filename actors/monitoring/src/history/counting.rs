//! Counts calls in a bounded number of rows for each step of time. Pure.

use std::collections::{BTreeMap, HashMap};
use std::hash::BuildHasher;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use troupe_policy::{FinishedCall, OTHER};
use troupe_protocol::call_record::CallRecordOutcome;
use troupe_protocol::id::NodeId;
use troupe_protocol::mcp::method;

pub const HOUR_S: i64 = 3_600;
pub const KEPT_S: i64 = 7 * 24 * HOUR_S;
/// The lengths of steps, and how long such steps are kept.
pub const STEPS_S: [(i64, i64); 3] = [(10, HOUR_S), (300, 24 * HOUR_S), (HOUR_S, KEPT_S)];
/// After so many rows of answered calls, or of others, the next rows of a step have one name less.
pub const ROWS_PER_DETAIL: usize = 250;
const NAME_BYTES_MAX: usize = 128;
const BUCKETS_PER_DOUBLING: f64 = 8.0;

/// A histogram: numbers of calls by the logarithm of their microseconds.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Durations(BTreeMap<u8, u64>);

impl Durations {
    fn count(&mut self, duration: Duration) {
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
        let (rank, mut seen) = ((self.calls() * percent).div_ceil(100), 0);
        let (bucket, _) = self.0.iter().find(|(_, calls)| {
            seen += **calls;
            seen >= rank
        })?;
        Some((f64::from(*bucket) / BUCKETS_PER_DOUBLING).exp2().round() / 1e3)
    }
}

/// What the calls of a row have in common.
#[derive(Debug, Clone, Copy, PartialEq, Hash, Serialize, Deserialize)]
pub struct Series<Text = String> {
    pub server: Text,
    /// Empty for resources and prompts.
    pub tool: Text,
    pub client: Text,
    pub outcome: CallRecordOutcome,
    /// The server's message, or Troupe's error code with its title.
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

/// The calls of one series in one step, through one run of one node. Pinned, because nodes exchange it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Row {
    pub step_s: i64,
    pub at_s: i64,
    pub origin: i64,
    /// The first version of the row.
    pub id: i64,
    /// Rises with each change of any row of the origin.
    pub version: i64,
    pub node: NodeId,
    pub series: Series,
    pub durations: Durations,
}

struct Count {
    series: Series,
    durations: Durations,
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
        let (outcome, code) = call.outcome.in_record();
        let own_error = code.map(|code| format!("{code}: {}", code.entry().title));
        // Addresses of resources are private.
        let tool = call
            .name
            .as_deref()
            .filter(|_| call.method == method::TOOLS_CALL)
            .unwrap_or_default();
        let series = Series {
            server: call.server.as_str(),
            tool: &tool[..tool.floor_char_boundary(NAME_BYTES_MAX)],
            client: call.principal.as_str(),
            outcome,
            error: own_error.as_deref().or(call.error.as_deref()).unwrap_or_default(),
        };
        self.entry(series).durations.count(call.duration);
    }

    fn entry(&mut self, mut series: Series<&str>) -> &mut Count {
        let rows = &mut self.rows_by_answered[usize::from(series.outcome == CallRecordOutcome::Answered)];
        let mut hash = self.by_hash.hasher().hash_one(series);
        for detail in 0..*rows / ROWS_PER_DETAIL {
            match detail {
                _ if self.by_hash.contains_key(&hash) => break,
                0 if !series.error.is_empty() => series.error = OTHER,
                0 => {}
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
                durations: Durations::default(),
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
    pub fn add(&mut self, calls: &Counts, now_s: i64) -> Vec<Row> {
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
                rows.push(Row {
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
