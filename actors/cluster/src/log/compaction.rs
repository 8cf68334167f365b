//! When this node replaces its log by a snapshot.
//!
//! A snapshot reads the whole state. So the log must have grown by half of the last snapshot's state, which limits what snapshots read
//! to twice what the log writes. A compaction on request removes all entries, because they hold deleted data.

use std::time::Duration;

use troupe_runtime::Deadline;
use troupe_runtime::blocking;
use troupe_store::StoreError;

use super::core::LogCore;
use super::error::LogError;
use super::forward;
use super::image::for_each_chunk;
use super::machine::number;
use super::raft::Metrics;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Entries of this size are worth a snapshot, however few they are.
const WORTH_BYTES: u64 = 64 * 1024 * 1024;
/// A smaller snapshot costs next to nothing.
const SMALL_SNAPSHOT_BYTES: u64 = 1024 * 1024;
/// The minimum size with which an entry is counted: the size of entries from before the start is not known.
const ENTRY_BYTES_MIN: u64 = 256;
const PROGRESS_POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How long a leader keeps entries for a member that is up and lacks them. Afterwards that member gets the snapshot.
const LAGGARDS_AWAITED: Duration = Duration::from_secs(10);

/// The growth of the log since the last snapshot.
#[derive(Debug, Clone, Copy)]
struct LogGrowth {
    entries: u64,
    bytes: u64,
}

impl LogGrowth {
    fn is_due(self, entries_min: u64, snapshot_bytes: u64) -> bool {
        let bytes = self.bytes.max(self.entries * ENTRY_BYTES_MIN);
        let is_in_proportion = snapshot_bytes <= SMALL_SNAPSHOT_BYTES || bytes >= snapshot_bytes / 2;
        is_in_proportion && (self.entries >= entries_min || bytes >= WORTH_BYTES)
    }
}

/// Takes snapshots when they are due, until cancelled.
pub(super) async fn run(core: &LogCore) {
    let mut applied = core.views.applied.clone();
    let entries_min = core.settings.snapshot_every_entries;
    // The log's position and size when the last snapshot was requested, which may still be in progress.
    let mut requested_entry = 0;
    let mut requested_bytes = 0;
    loop {
        let status = core.status();
        let since = status.snapshot.max(requested_entry.min(status.applied));
        let written_bytes = core.entries.written_bytes();
        let growth = LogGrowth {
            entries: status.applied.saturating_sub(since),
            bytes: written_bytes.saturating_sub(requested_bytes),
        };
        if growth.is_due(entries_min, core.machine.snapshots().current_bytes()) {
            requested_entry = status.applied;
            requested_bytes = written_bytes;
            if let Err(error) = core.raft().trigger().snapshot().await {
                tracing::warn!(%error, "cannot compact the log");
            }
            continue;
        }
        let has_enough = async {
            applied
                .wait_for(|applied| *applied >= since + entries_min)
                .await
                .is_ok()
        };
        tokio::select! {
            true = has_enough, if growth.entries < entries_min => {}
            () = tokio::time::sleep(POLL_INTERVAL) => {}
        }
    }
}

/// See [`LogHandle::compact`](super::LogHandle::compact).
pub(super) async fn compact(core: &LogCore, deadline: Deadline) -> Result<(), LogError> {
    let entries = forward::linearize(core, deadline).await?;
    core.receiver.give_up().await;
    let laggards = Deadline::within(LAGGARDS_AWAITED);
    while !deadline.is_over() {
        let raft = core.raft();
        let metrics = raft.metrics().borrow().clone();
        // openraft ignores a request while it builds an earlier snapshot, so each poll repeats it.
        if number(metrics.snapshot.as_ref()) < entries {
            raft.trigger()
                .snapshot()
                .await
                .map_err(|error| core.fatal(error))?;
        } else if number(metrics.purged.as_ref()) >= entries {
            return Ok(());
        } else if laggards.is_over() || !has_laggards(core, &metrics, entries) {
            raft.trigger()
                .purge_log(entries - 1)
                .await
                .map_err(|error| core.fatal(error))?;
        }
        tokio::time::sleep(PROGRESS_POLL_INTERVAL).await;
    }
    Err(LogError::NotCompacted)
}

fn has_laggards(core: &LogCore, metrics: &Metrics, entries: u64) -> bool {
    let membership = core.membership();
    let mut members = metrics.replication.iter().flatten();
    members.any(|(node, matched)| membership.is_alive(node.0) && number(matched.as_ref()) < entries)
}

/// See [`LogHandle::state_bytes`](super::LogHandle::state_bytes).
pub(super) async fn state_bytes(core: &LogCore) -> Result<u64, LogError> {
    let machine = core.machine.clone();
    let counted = blocking(move || -> Result<u64, StoreError> {
        let mut state = machine.begin_snapshot().1?;
        for_each_chunk(|| state.next_chunk(), |_| Ok(()))
    });
    Ok(counted.await.map_err(|error| core.fatal(error))??)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_larger_state_waits_for_a_larger_log() {
        const MB: u64 = 1_000_000;
        let is_due =
            |entries, bytes, snapshot_bytes| LogGrowth { entries, bytes }.is_due(5_000, snapshot_bytes);
        assert!(is_due(5_000, MB, 0) && !is_due(4_999, MB, 0));
        assert!(is_due(500, 70 * MB, 0), "few large entries");
        assert!(!is_due(100_000, 400 * MB, 1_000 * MB) && is_due(100_000, 500 * MB, 1_000 * MB));
        assert!(is_due(2_000_000, 0, 1_000 * MB), "a node that restarts often");
    }
}
