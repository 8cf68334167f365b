//! Where the node keeps and finds its data: disk, backups and secret sources.

use troupe_protocol::{api::NodeStatus, metric::MetricKind};

use super::{MetricsBuilder, label, unix_seconds};
use crate::disk::DiskSpace;
use crate::state::ApiState;

pub fn add(figures: &mut MetricsBuilder, state: &ApiState, status: &NodeStatus) {
    if let Some(space) = DiskSpace::of(state.store.folder()) {
        figures.gauge(
            "troupe_disk_free_bytes",
            "Free space on the disk of the data folder",
            space.free_bytes,
        );
        figures.gauge(
            "troupe_disk_size_bytes",
            "Size of the disk of the data folder",
            space.size_bytes,
        );
    }
    figures.gauge(
        "troupe_unreadable_records",
        "Stored records that the node skips because it cannot read them",
        u64::from(status.unreadable_records_total),
    );
    figures.gauge(
        "troupe_compaction_last_success_timestamp_seconds",
        "Start of the latest successful compaction, or of the node's first run, in seconds since 1970",
        unix_seconds(state.compaction.compacted_at()),
    );
    figures.gauge(
        "troupe_compaction_failed",
        "Whether the compaction has failed or is overdue",
        state.compaction.warning().is_some(),
    );
    backups(figures, state);
    secret_sources(figures, state);
}

fn backups(figures: &mut MetricsBuilder, state: &ApiState) {
    if state.config.backup.folder.is_empty() {
        return;
    }
    let last = state.backups.last();
    figures.gauge(
        "troupe_backup_last_success_timestamp_seconds",
        "Time of the latest verified scheduled backup, in seconds since 1970; 0 without one",
        last.written_at.map_or(0, unix_seconds),
    );
    figures.gauge(
        "troupe_backup_interval_seconds",
        "Time between scheduled backups",
        state.config.backup.interval_ms.millis().as_secs(),
    );
    figures.gauge(
        "troupe_backup_failed",
        "Whether the latest scheduled backup failed",
        last.failure.is_some(),
    );
}

fn secret_sources(figures: &mut MetricsBuilder, state: &ApiState) {
    let sources = state.vault.sources();
    if sources.is_empty() {
        return;
    }
    let up = figures.family(
        MetricKind::Gauge,
        "troupe_secret_source_up",
        "Whether a secret source answered the latest request",
    );
    for (name, outage) in sources.outages() {
        up.add(label("source", name), outage.is_none());
    }
}
