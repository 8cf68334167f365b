//! The latest calls by receiving node and server.

use std::collections::BTreeMap;

use troupe_protocol::call_record::CallRecordOutcome;
use troupe_protocol::console::CallHistoryQuery;
use troupe_protocol::id::NodeId;
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;

use super::counting::{DurationHistogram, HistoryRow};
use super::report::ReportPeriod;
use super::{HistoryError, HistoryHandle};

const PERIOD_S: i64 = 60;

/// The calls that have ended since a time. Refused calls reach no server, and are left out.
#[derive(Debug)]
pub struct RecentTraffic {
    /// The start of a step of the history, about a minute ago.
    pub since: Timestamp,
    /// By the node that received the calls, and by server.
    pub routes: BTreeMap<(NodeId, String), RouteCalls>,
    /// By server.
    durations: BTreeMap<String, DurationHistogram>,
}

#[derive(Debug, Default, Clone, Copy)]
pub struct RouteCalls {
    pub calls: u64,
    pub failed: u64,
}

impl RecentTraffic {
    pub fn median_ms(&self, server: &str) -> Option<f64> {
        self.durations.get(server)?.percentile_ms(50)
    }

    fn add(&mut self, row: HistoryRow) {
        if row.series.server.is_empty() || row.series.outcome == CallRecordOutcome::Refused {
            return;
        }
        let calls = row.durations.calls();
        let has_failed = row.series.has_failed();
        self.durations
            .entry(row.series.server.clone())
            .or_default()
            .add(&row.durations);
        let route = self.routes.entry((row.node, row.series.server)).or_default();
        route.calls += calls;
        if has_failed {
            route.failed += calls;
        }
    }
}

impl HistoryHandle {
    /// The calls of all nodes in the last minute.
    ///
    /// # Errors
    /// When the disk fails.
    pub async fn traffic(&self) -> Result<RecentTraffic, HistoryError> {
        let now_s = clock::unix_s();
        let period = ReportPeriod::between(now_s - PERIOD_S, now_s + 1, now_s);
        self.with(move |stored| {
            let mut traffic = RecentTraffic {
                since: Timestamp::from_unix_ms(period.since_s * 1_000),
                routes: BTreeMap::new(),
                durations: BTreeMap::new(),
            };
            let all = CallHistoryQuery::default();
            stored.database.scan(period, &all, |row| traffic.add(row))?;
            Ok(traffic)
        })
        .await
    }
}
