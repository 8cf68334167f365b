//! The homes of a server as they were before its package changed, in `servers/.upgrades/FOLDER.TIME` on the node that ran it.
//!
//! They are plain folders, so that a test can start on a copy of one, and an administrator can take a single file out.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use troupe_protocol::api::Severity;
use troupe_protocol::cluster::PlacementUnit;
use troupe_protocol::server::ServerEntry;
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;
use troupe_runtime::try_blocking;
use troupe_sandbox::copy_missing;
use troupe_store::files::remove_foreign_folder;
use troupe_store::files::sync_folder;

use super::folders::{ServerFolders, entries, time_of};
use super::share_snapshots::restore_shares;
use crate::context::PlacementContext;
use crate::error::PlacementError;
use crate::record::FilesRecord;

pub(super) const SNAPSHOTS: &str = ".upgrades";
const RETENTION: Duration = Duration::from_hours(7 * 24);
/// How long a new version waits for the calls of the former one, before the snapshot is taken.
pub const CALLS_END_TIMEOUT: Duration = Duration::from_secs(15);

/// The homes of one server on this node, and their snapshots.
pub struct HomeSnapshots {
    shared: Arc<PlacementContext>,
    server: PlacementUnit,
    folders: ServerFolders,
    /// The name of the home that all callers share.
    shared_home: String,
}

impl HomeSnapshots {
    /// `None` for a server without homes on this node.
    pub(crate) fn of(shared: &Arc<PlacementContext>, server: &ServerEntry) -> Option<Self> {
        let first = PlacementUnit::first(&server.name);
        let folders = shared.folders(&first).ok()?;
        folders.has_home_of(server.created_at).then(|| Self {
            shared: Arc::clone(shared),
            server: first,
            folders,
            shared_home: format!("{}-shared", server.created_at.unix_ms()),
        })
    }

    /// The folder of the snapshot of this time, whether or not it exists.
    pub fn folder(&self, at: Timestamp) -> PathBuf {
        self.folders.beside(SNAPSHOTS, at)
    }

    /// The home that all callers share: that of a snapshot, or the present one.
    pub fn shared_home(&self, snapshot: Option<Timestamp>) -> Option<PathBuf> {
        let homes = snapshot.map_or_else(|| self.folders.homes(), |at| self.folder(at));
        Some(homes.join(&self.shared_home)).filter(|home| home.is_dir())
    }

    /// Copies the homes. No process should run meanwhile.
    ///
    /// # Errors
    /// When the disk fails, or lacks the space.
    pub async fn take(&self, at: Timestamp) -> Result<(), PlacementError> {
        let local = self.shared.local(&self.server);
        let _folders = local.folders.read().await;
        copy(&self.shared, self.folders.homes(), self.folder(at)).await
    }

    /// Kills the server's processes, and brings back the homes of a snapshot. Those that they replace become the snapshot `kept_as`.
    /// The shares of its people follow, on their nodes.
    ///
    /// # Errors
    /// As [`Self::take`].
    pub async fn restore(&self, at: Timestamp, kept_as: Timestamp) -> Result<(), PlacementError> {
        let local = self.shared.local(&self.server);
        let _folders = local.folders.write().await;
        // Another node may have taken the files over, and would not see the result.
        if self
            .shared
            .placed(&self.server)
            .is_ok_and(|(_, placement)| !placement.runs_on(self.shared.own))
        {
            return Err(PlacementError::NotHere);
        }
        copy(&self.shared, self.folder(at), self.folder(kept_as)).await?;
        replace_homes(&self.shared, &self.server, &self.folder(kept_as)).await?;
        restore_shares(&self.shared, &self.server.server, at, kept_as).await
    }
}

/// Kills the unit's processes, and swaps its homes with those in the folder. The caller holds the lock of the folders.
pub(super) async fn replace_homes(
    context: &PlacementContext,
    unit: &PlacementUnit,
    other: &Path,
) -> Result<(), PlacementError> {
    // A process that started meanwhile would keep the folder that becomes the snapshot.
    let processes = context.upstreams.local_servers().processes(unit);
    let _vacated = processes.vacate_homes().await;
    let folders = context.folders(unit)?;
    let mut homes = folders.home_names()?;
    homes.retain(|home| other.join(home).exists());
    folders.exchange(other, &homes)?;
    // The next looks must find the changes, also in the homes of sleeping people.
    *context.local(unit).copy_state.lock() = Default::default();
    context.local(unit).copy_state.lock().note_pending_work();
    context.acquirer().outdate_long_calls(unit).await;
    Ok(())
}

/// The time of a change of the package that has left its snapshot to the unit's node. An upgrade takes only that of the first process.
pub(super) fn awaited_change(context: &PlacementContext, unit: &PlacementUnit) -> Option<Timestamp> {
    let view = context.registry.view();
    let operation = &view.entry(unit.server.as_str())?.operation;
    let last = operation.last_upgrade.as_ref()?;
    let is_awaited = last.needs_snapshot || unit.share.is_some();
    (is_awaited && operation.sandbox.is_some()).then_some(last.at)
}

/// Takes that snapshot before the first start after the change. This node holds the files.
pub(super) async fn take_before_changed_package(
    context: &PlacementContext,
    server: &PlacementUnit,
) -> Result<(), PlacementError> {
    let pending = || {
        let at = awaited_change(context, server)?;
        let needs = context.needs(server)?;
        let started = needs.files.as_ref()?.started_change;
        // A failed upgrade brings back the record of an earlier one.
        let is_started = started == Some(at) || (needs.is_share() && started > Some(at));
        (needs.is_carried() && !is_started).then_some((at, needs))
    };
    if pending().is_none() {
        return Ok(());
    }
    let local = context.local(server);
    let _folders = local.folders.write().await;
    let Some((at, needs)) = pending() else {
        return Ok(());
    };
    let folders = context.folders(server)?;
    let snapshot = folders.beside(SNAPSHOTS, at);
    if folders.has_home_of(needs.registered_at) && !snapshot.exists() {
        let processes = context.upstreams.local_servers().processes(server);
        let _ = tokio::time::timeout(CALLS_END_TIMEOUT, processes.ended()).await;
        let has_calls = processes.are_running();
        copy(context, folders.homes(), snapshot).await?;
        if has_calls {
            let text = format!(
                "A call of {server} still ran when its package changed, so the home folder that an undo brings back may lack its changes."
            );
            context.announce(server, Severity::Warning, text).await;
        }
    }
    note_snapshot(context, &needs.key(), at).await
}

/// Records that no later start takes the snapshot of this time.
pub(super) async fn note_snapshot(
    context: &PlacementContext,
    key: &str,
    at: Timestamp,
) -> Result<(), PlacementError> {
    let note = |files: &mut FilesRecord| {
        if files.has_home() {
            files.started_change = Some(at);
        }
        Ok(())
    };
    context.change_files(key, note).await
}

async fn copy(context: &PlacementContext, homes: PathBuf, snapshot: PathBuf) -> Result<(), PlacementError> {
    let unfinished = context.upstreams.local_servers().temporary_folder()?;
    try_blocking(move || {
        let is_wanted = |path: &Path| path.components().count() != 2 || !path.ends_with("tmp");
        copy_missing(&homes, unfinished.path(), u64::MAX, &is_wanted)?;
        #[cfg(target_os = "linux")]
        rustix::fs::syncfs(fs::File::open(unfinished.path())?).map_err(io::Error::from)?;
        let all = snapshot.parent().unwrap_or(&snapshot);
        fs::create_dir_all(all)?;
        fs::rename(unfinished.path(), &snapshot)?;
        Ok(sync_folder(all)?)
    })
    .await
}

/// Deletes the snapshots in this folder whose time is over. Blocks.
pub(super) fn delete_expired(all: &Path) -> io::Result<()> {
    for snapshot in entries(all)? {
        if time_of(&snapshot).is_some_and(|taken_at| taken_at.plus(RETENTION) < clock::now()) {
            remove_foreign_folder(&snapshot)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_snapshot_stays_for_seven_days() {
        let all = tempfile::tempdir().unwrap();
        let snapshots = [167, 169].map(|hours| {
            let taken_at = clock::now().minus(Duration::from_hours(hours));
            all.path().join(format!("notes.2.{}", taken_at.unix_ms()))
        });
        snapshots.iter().try_for_each(fs::create_dir).unwrap();
        delete_expired(all.path()).unwrap();
        assert_eq!(snapshots.map(|snapshot| snapshot.exists()), [true, false]);
    }
}
