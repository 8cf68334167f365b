//! Which node has the files of a server.

use serde::{Deserialize, Serialize};
use troupe_protocol::id::NodeId;
use troupe_protocol::time::Timestamp;
use troupe_registry::SetAside;
use troupe_store::{BlobId, ReplicatedTree, Store};

/// Its keys are `FOLDER/TIME`, with the time of the registration: a rename keeps the files, and a later server of the same name gets none.
pub const FILES_TREE: &str = "server_files";

/// Opens the trees of this family, for the list of all trees.
pub fn open_trees(store: &Store) -> ReplicatedTree<FilesRecord> {
    store.replicated(FILES_TREE, 1)
}

pub(crate) fn key_of(folder: &str, registered_at: Timestamp) -> String {
    format!("{folder}/{}", registered_at.unix_ms())
}

pub(crate) fn key_of_removed(removed: &SetAside) -> Option<String> {
    Some(key_of(removed.folder.as_deref()?, removed.registered_at?))
}

/// The record of a removed server that has had a private home folder.
pub fn home_of(store: &Store, removed: &SetAside) -> Option<FilesRecord> {
    let files = open_trees(store).get(&key_of_removed(removed)?).ok()?;
    files.filter(FilesRecord::has_home)
}

/// A server has this record from its first start in a sandbox, or from its first write to a disk without one. A stateless server
/// has none: when it gets state again, the files that it uses then count.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FilesRecord {
    /// The node whose private home folders count, from the first claim on.
    pub(crate) holder: NodeId,
    /// Each claim changes it, so that a delayed claim of another node fails.
    pub(crate) claims: u64,
    /// The node to whose disk a process without a sandbox has written during a call.
    pub(crate) written_on: Option<NodeId>,
    /// Whether the copy comes from a backup, and replaces the holder's files.
    pub(crate) is_restored: bool,
    pub(crate) copy: Option<HomeCopy>,
    /// The copies with which the latest holders began. A former holder deletes a folder with this content.
    pub(crate) began_from: Vec<BlobId>,
    pub(crate) trouble: Option<Trouble>,
}

/// An archive of a server's private home folders.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HomeCopy {
    pub id: BlobId,
    pub bytes: u64,
    pub taken_at: Timestamp,
    /// The nodes that have it.
    pub nodes: Vec<NodeId>,
}

/// Why the copy is missing or outdated.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Trouble {
    TooLarge,
    Failing(String),
}

impl FilesRecord {
    pub(crate) fn new(holder: NodeId) -> Self {
        Self {
            holder,
            claims: 0,
            written_on: None,
            is_restored: false,
            copy: None,
            began_from: Vec::new(),
            trouble: None,
        }
    }

    /// The size of the latest copy.
    pub fn copied_bytes(&self) -> Option<u64> {
        self.copy.as_ref().map(|copy| copy.bytes)
    }

    /// Whether the server has ever had a private home folder.
    pub(crate) fn has_home(&self) -> bool {
        self.claims > 0
    }

    /// Whether the folder on this node is the one that counts.
    pub(crate) fn is_held_by(&self, node: NodeId) -> bool {
        self.holder == node && !self.is_restored
    }
}
