//! Before format 7, the homes of a sandboxed server's people lie beside its shared one. Their holder gives each to its share, after an
//! upgrade and after the restore of an earlier backup. The shares start no process until the server's record says that this is done.

use std::collections::BTreeMap;

use troupe_protocol::cluster::{PlacementUnit, Share};
use troupe_runtime::{clock, try_blocking};

use crate::context::PlacementContext;
use crate::error::PlacementError;
use crate::record::FilesRecord;

/// Does nothing unless this node holds undivided homes. Each step can be repeated after a crash.
pub(crate) async fn divide_homes(
    context: &PlacementContext,
    first: &PlacementUnit,
) -> Result<(), PlacementError> {
    let undivided = || {
        let needs = context.needs(first).filter(|needs| needs.awaits_division)?;
        let files = context.copier().held_files(&needs)?.clone();
        Some((needs.key(), files))
    };
    if first.share.is_some() || undivided().is_none() {
        return Ok(());
    }
    let local = context.local(first);
    let _folders = local.folders.write().await;
    let Some((key, before)) = undivided() else {
        return Ok(());
    };
    let processes = context.upstreams.local_servers().processes(first);
    let mut homes: BTreeMap<Share, Vec<String>> = BTreeMap::new();
    for home in context.folders(first)?.home_names()? {
        if let Some(share) = Share::of_home(&home) {
            // Its connection ends after its running calls.
            if processes.may_use_home(&home) {
                return Err(PlacementError::Busy);
            }
            homes.entry(share).or_default().push(home);
        }
    }
    let shares: Vec<PlacementUnit> = homes
        .keys()
        .map(|share| PlacementUnit::new(&first.server, Some(*share)))
        .collect();
    for (share, homes) in shares.iter().zip(homes.into_values()) {
        give_homes(context, first, share, homes).await?;
    }
    let after = FilesRecord {
        is_divided: true,
        ..before.clone()
    };
    context.write_files(&key, Some(&before), &after, None).await?;
    if let Some(share) = shares.first() {
        context.peers().ask_for_placement(share).await;
    }
    Ok(())
}

/// The claim comes first, so that no home is ever in a folder that no record names.
async fn give_homes(
    context: &PlacementContext,
    first: &PlacementUnit,
    share: &PlacementUnit,
    homes: Vec<String>,
) -> Result<(), PlacementError> {
    let local = context.local(share);
    let _folders = local.folders.write().await;
    let needs = context.needs(share).ok_or(PlacementError::NotHere)?;
    context.upstreams.local_servers().processes(share).kill().await;
    let before = context.files.get(&needs.key())?;
    if context.copier().held_files(&needs).is_none() {
        let superseded = before.as_ref().map(|before| before.began_from.clone());
        context
            .acquirer()
            .discard_homes(share, superseded.unwrap_or_default(), "")
            .await?;
    }
    let empty = FilesRecord::new(context.own);
    let after = FilesRecord {
        claims: before.as_ref().unwrap_or(&empty).next_claim(clock::now()),
        home_count: u32::try_from(homes.len()).unwrap_or(u32::MAX),
        ..empty
    };
    context
        .write_files(&needs.key(), before.as_ref(), &after, None)
        .await?;
    let from = context.folders(first)?;
    let to = context.folders(share)?;
    try_blocking(move || to.take_homes(&from, &homes)).await
}
