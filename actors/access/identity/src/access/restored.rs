//! Keys after a disaster: the keys of lost nodes, and the keys that a restored backup brings.
//!
//! A restore keeps the key of the operator and those of the nodes, and adds the keys of the backup. So two keys may have the
//! same name, such as `admin`, and the nodes of another cluster may have keys here. The caller's user stays too, so two users
//! may have the same name. All access rules are those of the backup: they apply to its keys and users, whatever these are
//! called now.

use std::collections::HashSet;

use troupe_protocol::cluster::NodeName;
use troupe_store::{RecordBatch, Store};

use super::AccessError;
use super::first_start::{is_of_any_joined, is_of_joined};
use super::state::{KEY_NAME_CHARS_MAX, KeyRecord};
use super::storage::AccessTrees;

/// Added to the name of a restored key or user.
const SUFFIX: &str = "-restored";

/// A key that was renamed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RenamedKey {
    /// Its name in the backup.
    pub from: String,
    pub to: String,
}

/// The removal of the keys that lost nodes were given for their own machines.
///
/// # Errors
/// When the keys cannot be read.
pub fn removal_of_node_keys(store: &Store, nodes: &[NodeName]) -> Result<RecordBatch, AccessError> {
    let mut batch = RecordBatch::default();
    AccessTrees::open(store)?.remove_keys_of_nodes(&mut batch, nodes)?;
    Ok(batch)
}

/// Renames restored keys and users whose names are taken. They keep working, and access rules still apply to them. Returns the renamed
/// keys.
///
/// # Errors
/// When the keys, users or rules cannot be read or written.
pub async fn rename_duplicates(store: &Store) -> Result<Vec<RenamedKey>, AccessError> {
    let trees = AccessTrees::open(store)?;
    trees.free_unused_names().await?;
    let keys = trees.names_held()?;
    let mut names: HashSet<String> = keys.iter().map(|(key, _)| key.name.clone()).collect();
    let mut renamed = Vec::new();
    for (key, _) in keys.iter().filter(|(_, holds_name)| !holds_name) {
        let to = free_name(&key.name, &names);
        trees.rename_key(key, to.clone()).await?;
        names.insert(to.clone());
        renamed.push(RenamedKey {
            from: key.name.clone(),
            to,
        });
    }
    rename_duplicate_users(&trees).await?;
    Ok(renamed)
}

async fn rename_duplicate_users(trees: &AccessTrees) -> Result<(), AccessError> {
    let users = trees.directory.names_held()?;
    let mut names: HashSet<String> = users.iter().map(|(user, _)| user.name.clone()).collect();
    for (user, _) in users.iter().filter(|(_, holds_name)| !holds_name) {
        let to = free_name(&user.name, &names);
        trees.rename_user(user, to.clone()).await?;
        tracing::info!(from = user.name, to, "a restored user was renamed");
        names.insert(to);
    }
    Ok(())
}

/// The names of administrator keys that were made for nodes other than these members.
///
/// # Errors
/// When the keys cannot be read.
pub fn keys_of_other_nodes(store: &Store, members: &[NodeName]) -> Result<Vec<String>, AccessError> {
    let keys = AccessTrees::open(store)?
        .names_held()?
        .into_iter()
        .map(|(key, _)| key);
    let is_of_other =
        |key: &KeyRecord| is_of_any_joined(key) && !members.iter().any(|member| is_of_joined(key, member));
    Ok(keys.filter(is_of_other).map(|key| key.name).collect())
}

fn free_name(name: &str, taken: &HashSet<String>) -> String {
    let mut number = 1_u32;
    loop {
        let suffix = match number {
            1 => SUFFIX.to_owned(),
            _ => format!("{SUFFIX}-{number}"),
        };
        let trees = KEY_NAME_CHARS_MAX - suffix.len();
        let free = name.chars().take(trees).collect::<String>() + &suffix;
        if !taken.contains(&free) {
            return free;
        }
        number += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_restored_key_gets_a_free_name_within_the_limit() {
        let taken = ["admin-restored"].map(str::to_owned).into();
        assert_eq!(free_name("admin", &HashSet::new()), "admin-restored");
        assert_eq!(free_name("admin", &taken), "admin-restored-2");
        assert_eq!(free_name(&"x".repeat(64), &taken).len(), KEY_NAME_CHARS_MAX);
    }
}
