//! Takes the homes of a server's people back to before a change of its package.
//!
//! A share takes a snapshot before its first start after each change, on the node that has it then. So the earliest snapshot from the
//! change on has its homes as they were, and a share without one has not run since.

use futures::future::join_all;
use troupe_protocol::cluster::{PlacementUnit, Share};
use troupe_protocol::server::ServerName;
use troupe_protocol::time::Timestamp;
use troupe_runtime::{clock, try_blocking};

use super::capture::read_unused_homes;
use super::folders::names_in;
use super::snapshot::{SNAPSHOTS, note_snapshot, replace_homes};
use crate::context::PlacementContext;
use crate::error::PlacementError;
use crate::record::HomeCopy;

/// Has the holder of each share bring back its homes of that time. Tries all shares, and returns the first error.
pub(super) async fn restore_shares(
    context: &PlacementContext,
    server: &ServerName,
    at: Timestamp,
    kept_as: Timestamp,
) -> Result<(), PlacementError> {
    let mut restoring = Vec::new();
    for needs in context.shares_of(server) {
        if let Some(files) = needs.files {
            restoring.push(async move {
                context
                    .peers()
                    .restore_snapshot_at(files.holder, &needs.name, at, kept_as)
                    .await
            });
        }
    }
    join_all(restoring).await.into_iter().collect()
}

/// On the holder of the share. The homes that it replaces become the snapshot `kept_as`.
pub(crate) async fn restore_here(
    context: &PlacementContext,
    share: &PlacementUnit,
    at: Timestamp,
    kept_as: Timestamp,
) -> Result<(), PlacementError> {
    let local = context.local(share);
    let _folders = local.folders.write().await;
    let (needs, _) = context.placed(share)?;
    context
        .copier()
        .held_files(&needs)
        .ok_or(PlacementError::NotHere)?;
    let membership = context.cluster.membership();
    let mut snapshots = Vec::new();
    let mut away = None;
    for node in membership.members.keys().copied() {
        if membership.is_alive(node) {
            snapshots.extend(context.peers().snapshot_at(node, share, at).await?);
        } else {
            away = Some(node);
        }
    }
    let has_run_since = needs
        .files
        .as_ref()
        .is_some_and(|files| files.started_change >= Some(at));
    let earliest = snapshots.into_iter().min_by_key(|copy| copy.taken_at);
    if let Some(node) = away
        && has_run_since
        && earliest.as_ref().is_none_or(|copy| copy.taken_at > at)
    {
        return Err(PlacementError::SnapshotAway(context.cluster.name_of(node)));
    }
    let Some(copy) = earliest else {
        return Ok(());
    };
    let _pins = context.copies().fetch_pinned(share, &copy).await?;
    let folders = context.folders(share)?;
    let unpacked = folders.temporary()?;
    context.acquirer().unpack(share, &copy, unpacked.path()).await?;
    let mut kept = folders.beside(SNAPSHOTS, kept_as);
    // A process has started since the change was saved.
    if kept.exists() {
        kept = folders.beside(SNAPSHOTS, clock::now());
    }
    std::fs::create_dir_all(kept.parent().unwrap_or(&kept))?;
    std::fs::rename(unpacked.path(), &kept)?;
    replace_homes(context, share, &kept).await?;
    note_snapshot(context, &needs.key(), kept_as).await
}

/// A copy of the earliest snapshot from that time on in which this node has homes of the share. Its time is that of the snapshot.
pub(crate) async fn copy_of_snapshot(
    context: &PlacementContext,
    share: &PlacementUnit,
    at: Timestamp,
) -> Result<Option<HomeCopy>, PlacementError> {
    // A snapshot from before the homes were divided has those of all shares.
    let owners = [
        context.folders(share)?,
        context.folders(&PlacementUnit::first(&share.server))?,
    ];
    let blobs = context.blobs.clone();
    let wanted = share.share;
    let reading = try_blocking(move || {
        let mut snapshots = Vec::new();
        for owner in owners {
            snapshots.extend(owner.all_beside(SNAPSHOTS)?);
        }
        snapshots.sort();
        for (taken_at, folder) in snapshots.into_iter().filter(|(taken_at, _)| *taken_at >= at) {
            let mut homes = names_in(&folder)?;
            homes.retain(|home| Share::of_home(home) == wanted);
            if !homes.is_empty() {
                return Ok(Some((
                    taken_at,
                    read_unused_homes(&blobs, &folder, homes, taken_at)?,
                )));
            }
        }
        Ok::<_, PlacementError>(None)
    });
    let Some((taken_at, (index, _pins))) = reading.await? else {
        return Ok(None);
    };
    Ok(Some(context.copies().store_copy(share, &index, taken_at).await?))
}
