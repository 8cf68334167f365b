//! What restores, erasures and the audit log do with a tree. Its owner declares that, and cannot open the tree otherwise:
//!
//! ```compile_fail,E0061
//! fn open(store: &troupe_store::Store) {
//!     store.replicated::<String>("notes", 1);
//! }
//! ```

use std::collections::BTreeMap;

use parking_lot::RwLock;

/// The declaration of a replicated tree. A local tree is in no backup and is not audited, so it declares only its [`PersonalData`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LifeCycle {
    pub restore: Restore,
    pub personal_data: PersonalData,
    pub audit: Audit,
    /// For a tree whose keys begin with `SERVER/`, and that follows a rename in the same write.
    pub server_removal: Option<ServerRemoval>,
}

impl LifeCycle {
    /// For trees that only tests have.
    #[cfg(any(test, feature = "testkit"))]
    pub const TEST: Self = Self::new(Restore::Replace, PersonalData::None, Audit::None);

    pub const fn new(restore: Restore, personal_data: PersonalData, audit: Audit) -> Self {
        Self {
            restore,
            personal_data,
            audit,
            server_removal: None,
        }
    }

    #[must_use]
    pub const fn by_server(mut self, removal: ServerRemoval) -> Self {
        self.server_removal = Some(removal);
        self
    }
}

/// What a restore does with the present records.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Restore {
    Replace,
    /// The records of the backup are ignored.
    Keep,
    /// The records of the backup are added.
    Merge,
}

/// Whose data the records hold, and what an erasure does with them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PersonalData {
    None,
    /// A record is deleted with the person whose identity it has at this JSON pointer.
    OfIdentity(&'static str),
    /// The same for the name of a user.
    OfUserName(&'static str),
    /// The tree's owner has a step in the erasure.
    ErasedByOwner,
    /// Names or IDs, such as that of an author, which stay after an erasure.
    Retained,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Audit {
    None,
    /// The first kind whose prefix fits a record counts.
    Changes(&'static [AuditedKind]),
}

/// Records whose changes get entries in the audit log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AuditedKind {
    /// How their keys begin.
    pub prefix: &'static str,
    /// A JSON pointer to the fields that an entry shows.
    pub fields: Option<&'static str>,
    /// The actions that add, change and remove a record.
    pub actions: [&'static str; 3],
}

/// What happens to the records of a server that is removed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ServerRemoval {
    /// They return if the removal is undone.
    SetAside,
    /// The same, and a new server begins without the records that a call has written during the removal.
    SetAsideAndReset,
    Delete,
}

/// The declarations of the replicated trees that have been opened.
#[derive(Default)]
pub struct LifeCycles(RwLock<BTreeMap<&'static str, LifeCycle>>);

impl LifeCycles {
    pub(crate) fn declare(&self, tree: &'static str, life_cycle: LifeCycle) {
        self.0.write().entry(tree).or_insert(life_cycle);
    }

    pub fn all(&self) -> BTreeMap<&'static str, LifeCycle> {
        self.0.read().clone()
    }

    pub fn trees_with(&self, is_meant: impl Fn(&LifeCycle) -> bool) -> Vec<&'static str> {
        let mut trees = self.all();
        trees.retain(|_, life_cycle| is_meant(life_cycle));
        trees.into_keys().collect()
    }

    /// `None` if the changes of this record are not audited.
    pub fn audited_kind(&self, tree: &str, key: &str) -> Option<&'static AuditedKind> {
        match self.0.read().get(tree)?.audit {
            Audit::None => None,
            Audit::Changes(kinds) => kinds.iter().find(|kind| key.starts_with(kind.prefix)),
        }
    }
}
