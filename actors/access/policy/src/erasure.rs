//! The erasure of a user, while it is under way. Each node follows this record for its local data, also after an absence. The last
//! node removes the record, and with it the user's names.
//!
//! State: replicated (tree `erasures`, by the user's ID). A restore leaves it as it is.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use troupe_protocol::access::{KeyId, UserId};
use troupe_protocol::id::NodeId;
use troupe_protocol::time::Timestamp;
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore};
use troupe_store::{ReplicatedTree, Store, StoreError};

/// The name of the tree.
pub const TREE: &str = "erasures";
const PSEUDONYM_PREFIX: &str = "erased-";

/// The nodes of this cluster are still at work on them.
const LIFE_CYCLE: LifeCycle = LifeCycle::new(Restore::Keep, PersonalData::ErasedByOwner, Audit::None);

/// Opens the tree, also for the list of all trees.
pub fn open_trees(store: &Store) -> ReplicatedTree<Erasure> {
    store.replicated(TREE, 1, LIFE_CYCLE)
}

/// Whether a node has yet to do its part of an erasure.
///
/// # Errors
/// When the store cannot read.
pub fn waits_for(store: &Store, node: NodeId) -> Result<bool, StoreError> {
    for record in open_trees(store).scan_prefix("") {
        let (_, erasure) = record?;
        if erasure.removed_at.is_some() && !erasure.done.contains(&node) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The reverse of [`Erasure::pseudonym`].
pub(crate) fn user_of_pseudonym(name: &str) -> Option<UserId> {
    name.strip_prefix(PSEUDONYM_PREFIX)?.parse().ok()
}

/// Whose data is erased, and which nodes have done so.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Erasure {
    pub user: UserId,
    /// The users that were linked to it.
    pub linked: BTreeSet<UserId>,
    /// Restricted keys own their chats.
    pub keys: BTreeSet<KeyId>,
    /// Call records have names, and no IDs.
    pub names: Vec<HeldName>,
    /// When the replicated data was gone. The nodes begin then.
    pub removed_at: Option<Timestamp>,
    pub done: BTreeSet<NodeId>,
}

/// A name, and the time in which it meant this person.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldName {
    pub name: String,
    pub since: Timestamp,
    /// When another user got the name.
    pub until: Option<Timestamp>,
}

impl HeldName {
    fn applies(&self, name: &str, at: Timestamp) -> bool {
        self.name == name && self.since <= at && self.until.is_none_or(|until| at < until)
    }
}

/// A user had a name at a time.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct NameUse {
    pub at: Timestamp,
    pub user: UserId,
    pub name: String,
}

impl Erasure {
    /// The erasure of a user of whom only the ID is known.
    pub fn of(user: UserId) -> Self {
        Self {
            user,
            linked: BTreeSet::new(),
            keys: BTreeSet::new(),
            names: Vec::new(),
            removed_at: None,
            done: BTreeSet::new(),
        }
    }

    /// What replaces the names.
    pub fn pseudonym(&self) -> String {
        format!("{PSEUDONYM_PREFIX}{}", self.user)
    }

    /// The user, and those that were linked to it.
    pub fn users(&self) -> Vec<UserId> {
        let mut users = vec![self.user];
        users.extend(&self.linked);
        users
    }

    /// The [identities](troupe_protocol::access::Principal::identity) of the users and keys.
    pub fn identities(&self) -> Vec<String> {
        let users = self.users().into_iter().map(UserId::identity);
        users.chain(self.keys.iter().map(KeyId::to_string)).collect()
    }

    /// Whether an ID is the person's.
    pub fn covers(&self, user: UserId) -> bool {
        user == self.user || self.linked.contains(&user)
    }

    /// Whether a name meant this person at that time.
    pub fn had_name(&self, name: &str, at: Timestamp) -> bool {
        self.names.iter().any(|held| held.applies(name, at))
    }

    /// Notes the person's names, from the sightings of all users in the order of time.
    pub fn learn_names(&mut self, sightings: &[NameUse]) {
        for seen in sightings {
            if !self.covers(seen.user) {
                self.end_name(&seen.name, seen.at);
            } else if !self.had_name(&seen.name, seen.at) {
                self.names.push(HeldName {
                    name: seen.name.clone(),
                    since: seen.at,
                    until: None,
                });
            }
        }
    }

    /// From this time on, a name no longer means this person.
    pub fn end_name(&mut self, name: &str, at: Timestamp) {
        for held in &mut self.names {
            if held.applies(name, at) {
                held.until = Some(at);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use ulid::Ulid;

    use super::*;

    #[test]
    fn a_name_means_the_person_only_between_its_other_holders() {
        let seen = |at_ms: i64, user: u128, name: &str| NameUse {
            at: Timestamp::from_unix_ms(at_ms),
            user: UserId::from_ulid(Ulid(user)),
            name: name.to_owned(),
        };
        let mut erasure = Erasure::of(UserId::from_ulid(Ulid(2)));
        erasure.learn_names(&[
            seen(10, 1, "ada"),
            seen(20, 2, "ada"),
            seen(30, 2, "ada"),
            seen(40, 2, "ada.king"),
            seen(50, 3, "ada"),
        ]);
        let had = |name: &str, at_ms: i64| erasure.had_name(name, Timestamp::from_unix_ms(at_ms));
        assert!(had("ada", 20) && had("ada", 49) && had("ada.king", 60));
        assert!(!had("ada", 19) && !had("ada", 50) && !had("ada.king", 39));
    }
}
