//! Before this node gives its servers away: running calls finish. If the node stops, new calls wait for the server's next node.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, timeout_at};
use troupe_outbound::UpstreamError;
use troupe_protocol::error::Code;
use troupe_protocol::server::ServerName;
use troupe_runtime::Deadline;

use crate::upstream::pool::UpstreamConnectionPool;
use crate::upstream::pooled_server::PooledServer;

/// Interval at which the running calls are checked.
const CHECK_INTERVAL: Duration = Duration::from_millis(5);
/// Time for the hand-over to begin after the running calls have ended. After that, the node accepts calls again.
const HAND_OVER_TIMEOUT: Duration = Duration::from_secs(5);

/// The error for a call that has to wait for the server's next node.
pub(in crate::upstream) fn moving_away(server: &ServerName) -> UpstreamError {
    UpstreamError::NoOwner {
        server: server.clone(),
        reason: "the server is moving between nodes; retry".into(),
        code: Code::PlacedElsewhere,
    }
}

/// Holds new calls back, and returns when the calls have ended that the placed servers of this node are processing.
pub(in crate::upstream) async fn finish_calls(connection_pool: &UpstreamConnectionPool, deadline: Deadline) {
    let leaving = &connection_pool.leaving;
    leaving.hold_until(deadline.instant() + HAND_OVER_TIMEOUT);
    // From here on, a call is either in its table already, or notices that it has to wait.
    let _ = timeout_at(
        deadline.instant(),
        await_short_calls(connection_pool, Duration::MAX),
    )
    .await; // the hand-over follows either way
    leaving.hold_until(Instant::now() + HAND_OVER_TIMEOUT);
}

/// Returns when the calls that the placed servers of this node are processing have ended, or have reached this age.
pub(in crate::upstream) async fn await_short_calls(connection_pool: &UpstreamConnectionPool, age: Duration) {
    let all = connection_pool
        .all()
        .into_iter()
        .chain(connection_pool.finishing.all());
    let placed = all.filter(|pooled_server| pooled_server.is_placed() || pooled_server.is_placed_session());
    let with_calls = placed.map(|pooled_server| {
        let calls = pooled_server.calls.at_work_within(age);
        (pooled_server, calls)
    });
    let running: Vec<(Arc<PooledServer>, BTreeSet<u64>)> =
        with_calls.filter(|(_, calls)| !calls.is_empty()).collect();
    let calls: usize = running.iter().map(|(_, calls)| calls.len()).sum();
    if calls > 0 {
        tracing::info!(calls, "waiting for the running calls of servers that move");
    }
    let is_running = || {
        let mut running = running.iter();
        running.any(|(pooled_server, calls)| !pooled_server.calls.at_work_within(age).is_disjoint(calls))
    };
    while is_running() && connection_pool.cluster.holds_lease() {
        tokio::time::sleep(CHECK_INTERVAL).await;
    }
}
