//! Deletes what was set aside when its time is over: the leader the records, and each node its folders.

use std::sync::Arc;
use std::time::Duration;

use troupe_runtime::Deadline;
use troupe_runtime::Ticker;
use troupe_runtime::blocking;
use troupe_store::files::remove_foreign_folder;
use troupe_store::replicated::WRITE_TIMEOUT;

use super::snapshot;
use crate::context::PlacementContext;
use crate::error::PlacementError;

const POLL_INTERVAL: Duration = Duration::from_secs(60);

/// Never returns.
pub(crate) async fn run(shared: Arc<PlacementContext>) {
    let mut ticker = Ticker::new(POLL_INTERVAL);
    loop {
        ticker.tick().await;
        if let Err(error) = delete_expired(&shared).await {
            tracing::debug!(%error, "cannot delete the belongings of removed servers and users yet");
        }
    }
}

pub(crate) async fn delete_expired(shared: &PlacementContext) -> Result<(), PlacementError> {
    shared.upstreams.local_servers().remove_outdated_homes();
    shared.forget_deleted_common_files().await?;
    let registry = &shared.registry;
    for summary in registry.soft_deleted().all()? {
        let Some(name) = summary.folder.as_deref() else {
            continue;
        };
        if summary.keeps_folder() {
            continue;
        }
        let Some(folder) = shared
            .upstreams
            .local_servers()
            .folder_named(name)
            .filter(|folder| folder.exists())
        else {
            continue;
        };
        // This node may have missed a restore.
        registry.linearized_view(Deadline::within(WRITE_TIMEOUT)).await?;
        if !registry.keeps_folder(name) {
            blocking(move || remove_foreign_folder(&folder)).await??;
            shared.blobs.sweep_soon();
        }
    }
    if shared.cluster.leads() {
        registry.soft_deleted().delete_expired().await?;
    }
    if let Some(all) = shared.upstreams.local_servers().folder_named(snapshot::SNAPSHOTS) {
        blocking(move || snapshot::delete_expired(&all)).await??;
    }
    Ok(())
}
