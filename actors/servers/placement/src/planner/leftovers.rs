//! Removes the placements and records of servers that are gone, and the records of stateless servers' first processes.

use std::collections::BTreeSet;

use troupe_protocol::cluster::{Membership, PlacementChange, PlacementUnit};
use troupe_runtime::Deadline;
use troupe_store::replicated::WRITE_TIMEOUT;

use super::CHANGES_AT_ONCE_MAX;
use crate::context::PlacementContext;
use crate::error::PlacementError;
use crate::record::{first_key_in, key_of, key_of_removed};

pub(super) async fn remove(
    context: &PlacementContext,
    membership: &Membership,
) -> Result<(), PlacementError> {
    if placements(context, membership).is_empty() && record_keys(context)?.is_empty() {
        return Ok(());
    }
    // This node's registry may lag behind its log.
    let deadline = Deadline::within(WRITE_TIMEOUT);
    context.registry.linearized_view(deadline).await?;
    for changes in placements(context, membership).chunks(CHANGES_AT_ONCE_MAX) {
        context
            .cluster
            .operations()
            .place(changes.to_vec(), deadline)
            .await?;
    }
    for key in record_keys(context)? {
        context.files.remove(&key).await?;
    }
    Ok(())
}

fn placements(context: &PlacementContext, membership: &Membership) -> Vec<PlacementChange> {
    let registry = context.registry.view();
    let mut inherited: BTreeSet<&String> = BTreeSet::new();
    for entry in registry
        .entries()
        .filter(|entry| !entry.operation.former_names.is_empty())
    {
        for needs in context.units_of(entry) {
            if !membership.placements.contains_key(&needs.name.key()) {
                inherited.extend(needs.former_placement(membership).map(|(key, _)| key));
            }
        }
    }
    let mut removals = Vec::new();
    for (key, placement) in membership.placements.iter() {
        let is_used = key.parse().is_ok_and(|unit: PlacementUnit| {
            registry
                .entry(unit.server.as_str())
                .is_some_and(|entry| match unit.share {
                    Some(_) => {
                        entry.operation.has_personal_default && entry.created_at == placement.registered_at
                    }
                    None => entry.operation.is_process(),
                })
        });
        if !is_used && !inherited.contains(key) {
            removals.push(PlacementChange {
                server: key.clone(),
                decided_on: placement.revision,
                placement: None,
            });
        }
    }
    removals
}

fn record_keys(context: &PlacementContext) -> Result<Vec<String>, PlacementError> {
    // The records first: their servers are in any later registry, unless they are gone.
    let records: Vec<_> = context.files.scan_prefix("").flatten().collect();
    // Before and after the registry, because a removal or a restore may happen in between.
    let mut removed = context.registry.soft_deleted().all()?;
    let registry = context.registry.view();
    removed.extend(context.registry.soft_deleted().all()?);
    let mut kept: BTreeSet<String> = removed.iter().filter_map(key_of_removed).collect();
    let mut stateless = BTreeSet::new();
    for entry in registry.entries() {
        let key = key_of(entry.operation.folder_of(&entry.name), entry.created_at);
        stateless.extend(entry.operation.stateless.then(|| key.clone()));
        kept.insert(key);
    }
    let mut keys = Vec::new();
    for (key, record) in records {
        // A restore writes the record before the server.
        if (!kept.contains(first_key_in(&key)) || stateless.contains(&key)) && !record.is_restored {
            keys.push(key);
        }
    }
    Ok(keys)
}
