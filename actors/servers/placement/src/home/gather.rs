//! Before its migration, a server of format 3 runs each person's process on the node that the person's hash gives. Its holder
//! fetches the homes from those nodes before any process starts.

use std::fs;
use std::path::Path;

use troupe_protocol::cluster::PlacementUnit;
use troupe_protocol::cluster::{Address, EntityKind, Placement};
use troupe_protocol::id::NodeId;
use troupe_runtime::try_blocking;
use troupe_store::BlobId;
use troupe_store::files::sync_folder;

use super::folders::ServerFolders;
use crate::context::PlacementContext;
use crate::error::PlacementError;
use crate::needs::ServerRequirements;

/// Does nothing unless the server's record names such nodes. The caller holds the lock of the folders.
pub(super) async fn gather_homes(
    context: &PlacementContext,
    needs: &ServerRequirements,
    placement: &Placement,
) -> Result<(), PlacementError> {
    let name = &needs.name;
    while let Some(before) = context.files.get(&needs.key())?
        && let Some(&node) = before.scattered_on.first()
    {
        if before.holder != context.own {
            return Err(context.acquirer().files_away(name, before.holder));
        }
        // The other nodes still run their processes.
        if placement.spreads_people {
            return Err(PlacementError::Undecided);
        }
        let membership = context.cluster.membership();
        let mut after = before.clone();
        if membership.is_alive(node) {
            after.began_from.extend(fetch_homes(context, name, node).await?);
        } else if membership.members.contains_key(&node) && placement.forced_to != Some(context.own) {
            return Err(context.acquirer().files_away(name, node));
        }
        after.scattered_on.remove(0);
        context
            .write_files(&needs.key(), Some(&before), &after, None)
            .await?;
    }
    Ok(())
}

/// Returns the ID of the node's homes if all of them are here now, so that the node deletes them. Otherwise it sets them aside.
async fn fetch_homes(
    context: &PlacementContext,
    name: &PlacementUnit,
    node: NodeId,
) -> Result<Option<BlobId>, PlacementError> {
    let membership = context.cluster.membership();
    let Some(copy) = context.peers().release_at(node, name, membership.epoch).await? else {
        return Ok(None);
    };
    let folders = context.folders(name)?;
    let unpacked = folders.temporary()?;
    let _pins = context.copies().fetch_pinned(name, &copy).await?;
    let id = context.acquirer().unpack(name, &copy, unpacked.path()).await?;
    context.upstreams.local_servers().processes(name).kill().await;
    let members: Vec<NodeId> = membership.members.keys().copied().collect();
    let name = name.clone();
    let is_current = move |home: &str| usual_node(&name, home, &members) == Some(node);
    let has_taken_all = try_blocking(move || merge_homes(&folders, unpacked.path(), is_current)).await?;
    Ok(has_taken_all.then_some(id))
}

/// The node that has run the process of this home, except in failovers. A home's name ends as the address of its process does.
fn usual_node(server: &PlacementUnit, home: &str, members: &[NodeId]) -> Option<NodeId> {
    // The shared process has run on the holder.
    let (_, person) = home.split_once('-').filter(|(_, person)| *person != "shared")?;
    Address::new(EntityKind::Upstream, format!("{}/{person}", server.server)).owner_among(members)
}

/// Takes the fetched homes that are current, or that this node lacks. Returns whether it has taken all. Blocks.
fn merge_homes(
    folders: &ServerFolders,
    fetched: &Path,
    is_current: impl Fn(&str) -> bool,
) -> Result<bool, PlacementError> {
    fs::create_dir_all(folders.homes())?;
    let mut has_taken_all = true;
    for (number, home) in fs::read_dir(fetched)?.enumerate() {
        let home = home?;
        let name = home.file_name().to_string_lossy().into_owned();
        let own = folders.homes().join(&name);
        if own.exists() {
            if !is_current(&name) {
                has_taken_all = false;
                continue;
            }
            let outdated = folders.temporary()?;
            fs::rename(&own, outdated.path().join(&name))?;
            folders.set_aside(outdated.path(), &format!(".{number}"))?;
        }
        fs::rename(home.path(), own)?;
    }
    sync_folder(&folders.homes())?;
    Ok(has_taken_all)
}
