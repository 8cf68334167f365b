//! The digest of a plan, equal for all callers and at all nodes. Its first half covers the files, so that files which were not
//! reviewed are refused before they cause a request. Pure.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use troupe_protocol::setup::{GroupSetup, Setup, SetupChange};

use crate::ApplyOptions;
use crate::difference::objects_of;

const HALF_BYTES: usize = 16;

/// Comments, the order of keys and the names of files do not count.
pub(super) fn of_files(order: &ApplyOptions, wanted: &Setup) -> String {
    half(json!([order.source, order.prune, order.restore, wanted]))
}

/// The objects that change, as they were, and those that decide what a change of access means. Their new values follow from the
/// files. Other users, and groups without rights, come and go with an identity provider.
pub(super) fn of_changes(before: &Setup, after: &Setup, changes: &[SetupChange]) -> String {
    let objects = objects_of(before);
    let mut changed = Vec::new();
    for change in changes {
        let id = (change.table.clone(), change.name.clone());
        changed.push(json!([id, change.action, objects.get(&id)]));
    }
    let groups: BTreeMap<_, _> = before
        .groups
        .iter()
        .filter(|(_, group)| **group != GroupSetup::default())
        .collect();
    half(json!([
        changed,
        groups,
        before.access,
        before.rules,
        before.virtual_servers,
        before.expectations,
        after.expectations
    ]))
}

fn half(mut value: Value) -> String {
    value.sort_all_objects();
    hex::encode(&Sha256::digest(value.to_string())[..HALF_BYTES])
}
