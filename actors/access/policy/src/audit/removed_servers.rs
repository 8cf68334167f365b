//! When servers were removed. The chain knows that whatever happened afterwards, because the entry is part of the removal's write.

use std::collections::BTreeMap;
use std::ops::Bound;

use troupe_protocol::time::Timestamp;
use troupe_store::{Store, StoreError};
use ulid::Ulid;

use super::chain::trees;

/// The time of the chain's first record. What was removed before is unknown. Blocks.
///
/// # Errors
/// When the store cannot read.
pub fn chain_begins_at(store: &Store) -> Result<Option<Timestamp>, StoreError> {
    let (records, _) = trees(store);
    let first = records.scan_prefix("").next().transpose()?;
    Ok(first.map(|(_, record)| record.common.at))
}

/// The time of the last removal of each server that was removed since then. Reads the chain from that time on, and blocks.
///
/// # Errors
/// When the store cannot read.
pub fn server_removals_since(
    store: &Store,
    since: Timestamp,
) -> Result<BTreeMap<String, Timestamp>, StoreError> {
    let first = Ulid::from_parts(since.unix_ms().try_into().unwrap_or(0), 0);
    let (records, _) = trees(store);
    let mut removals = BTreeMap::new();
    for record in records.scan_range(Bound::Included(first.to_string()), Bound::Unbounded) {
        let (_, record) = record?;
        for entry in record.entries {
            if entry.action == "server.remove" {
                removals.insert(entry.subject, record.common.at);
            }
        }
    }
    Ok(removals)
}
