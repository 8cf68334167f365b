//! Which node has the files of a server.

use serde::{Deserialize, Serialize};
use troupe_protocol::id::NodeId;
use troupe_protocol::time::Timestamp;
use troupe_registry::SoftDeleted;
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore};
use troupe_store::{BlobId, ReplicatedTree, Store};

/// Its keys are `FOLDER/TIME`, with the time of the registration: a rename keeps the files, and a later server of the same name gets none.
/// The key of a share ends with `/SHARE`.
pub const FILES_TREE: &str = "server_files";

/// They name this cluster's nodes. Homes are restored on their own.
const LIFE_CYCLE: LifeCycle = LifeCycle::new(Restore::Keep, PersonalData::None, Audit::None);

/// Opens the trees of this family, for the list of all trees.
pub fn open_trees(store: &Store) -> ReplicatedTree<FilesRecord> {
    store.replicated(FILES_TREE, 1, LIFE_CYCLE)
}

pub(crate) fn key_of(folder: &str, registered_at: Timestamp) -> String {
    format!("{folder}/{}", registered_at.unix_ms())
}

pub(crate) fn key_of_removed(removed: &SoftDeleted) -> Option<String> {
    Some(key_of(removed.folder.as_deref()?, removed.registered_at?))
}

/// The key of the server's first process in the key of any of its records.
pub(crate) fn first_key_in(key: &str) -> &str {
    key.match_indices('/').nth(1).map_or(key, |(end, _)| &key[..end])
}

/// The records of a removed server's units that have had private home folders.
pub fn homes_of(store: &Store, removed: &SoftDeleted) -> Vec<FilesRecord> {
    let Some(key) = key_of_removed(removed) else {
        return Vec::new();
    };
    let records = open_trees(store).scan_prefix(&key).flatten();
    let own = records.filter(|(other, files)| first_key_in(other) == key && files.has_home());
    own.map(|(_, files)| files).collect()
}

/// A unit has this record from its first start with a private home, or from its first write to a disk without one. A stateless server
/// has none: when it gets state again, the files that it uses then count.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FilesRecord {
    /// The node whose private home folders count, from the first claim on.
    pub(crate) holder: NodeId,
    /// Each claim raises it, so that a delayed claim of another node fails.
    pub(crate) claims: u64,
    /// The node to whose disk a process without a sandbox has written since a call, or to which a server was moved without its files.
    pub(crate) written_on: Option<NodeId>,
    /// Whether the copy comes from a backup, and replaces the holder's files.
    pub(crate) is_restored: bool,
    pub(crate) copy: Option<HomeCopy>,
    /// The IDs of the archives with which the latest holders began. A former holder deletes a folder with this content.
    pub(crate) began_from: Vec<BlobId>,
    pub(crate) trouble: Option<CopyProblem>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) revertible: Option<RevertibleFailover>,
    /// The change of the package after which a process was last allowed to start. A later snapshot would have its changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) started_change: Option<Timestamp>,
    /// The nodes that may have homes which the holder has yet to gather, after the server's migration. From format 7 on.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) scattered_on: Vec<NodeId>,
    /// For a first process: whether the homes of the server's people are with their shares. From format 7 on.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_divided: bool,
    /// For a share: the number of its people's homes.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(crate) home_count: u32,
    /// Whether `written_on` is set only because Troupe cannot see the writes there. From format 7 on, as the next two are.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_unseen_writes: bool,
    #[serde(default, skip_serializing_if = "CopyCompleteness::is_unknown")]
    pub(crate) completeness: CopyCompleteness,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) newer_versions: Option<NewerVersions>,
    /// For a first process: the files that the server's processes keep where those of all its people read them. From format 7 on.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) common_files: Vec<CommonFile>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CommonFile {
    pub node: NodeId,
    /// Linux may only have counted the write.
    pub path: Option<String>,
}

/// Whether a unit's copy, with its newer versions, has every write that a call has answered.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum CopyCompleteness {
    /// Calls were answered on a single node, or before format 7.
    #[default]
    Unknown,
    Complete,
    /// The time makes each such record differ from those before, so that a delayed write of `Complete` fails.
    BehindSince(Timestamp),
}

impl CopyCompleteness {
    fn is_unknown(&self) -> bool {
        *self == Self::Unknown
    }

    pub fn is_behind(self) -> bool {
        matches!(self, Self::BehindSince(_))
    }
}

/// The node that has the copy, and the versions of homes that are newer than it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct NewerVersions {
    pub node: NodeId,
    /// The copy replaces the versions up to this one.
    pub after: VersionNumber,
}

/// Orders the versions of a unit's homes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct VersionNumber {
    pub claim: u64,
    pub within_claim: u64,
}

impl VersionNumber {
    /// Precedes all versions of this claim, and follows those of earlier ones.
    pub fn start_of(claim: u64) -> Self {
        Self {
            claim,
            within_claim: 0,
        }
    }
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn is_zero(count: &u32) -> bool {
    *count == 0
}

/// A copy of a unit's private home folders.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HomeCopy {
    pub id: BlobId,
    pub bytes: u64,
    pub taken_at: Timestamp,
    /// The nodes that have it.
    pub nodes: Vec<NodeId>,
    #[serde(default, skip_serializing_if = "CopyLayout::is_archive")]
    pub layout: CopyLayout,
    /// For a backup: whether a home has changes that the copy lacks, because its calls did not end.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_outdated: bool,
}

/// What the ID of a copy names.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CopyLayout {
    /// One tar archive, as in backups and in release 0.4.
    #[default]
    Archive,
    /// An index of the chunks of each home; from cluster format 5 on.
    Chunks,
}

impl CopyLayout {
    fn is_archive(&self) -> bool {
        *self == Self::Archive
    }
}

/// A failover went on from a copy that was made during a call, and the last versions between calls are still kept.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RevertibleFailover {
    /// The copy of the failover. Later copies take these versions over.
    pub copy: BlobId,
    /// The time of the oldest of them.
    pub taken_at: Timestamp,
    pub until: Timestamp,
}

/// Why the copy is missing or outdated.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum CopyProblem {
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
            revertible: None,
            started_change: None,
            scattered_on: Vec::new(),
            is_divided: false,
            home_count: 0,
            has_unseen_writes: false,
            completeness: CopyCompleteness::Unknown,
            newer_versions: None,
            common_files: Vec::new(),
        }
    }

    /// A claim is at least its time, so that it also exceeds those of a record that was removed.
    pub(crate) fn next_claim(&self, now: Timestamp) -> u64 {
        (self.claims + 1).max(now.unix_ms().unsigned_abs())
    }

    /// For homes that no copy has been made of.
    pub(crate) fn forget_copy(&mut self) {
        self.copy = None;
        self.revertible = None;
        self.newer_versions = None;
        self.completeness = CopyCompleteness::Unknown;
    }

    /// The nodes from which a failover can get the newest copy.
    pub(crate) fn nodes_with_copy(&self) -> &[NodeId] {
        match (&self.newer_versions, &self.copy) {
            (Some(newer), _) => std::slice::from_ref(&newer.node),
            (None, Some(copy)) => &copy.nodes,
            (None, None) => &[],
        }
    }

    /// Whether a call may answer once this node has its changes: a failover then either has them, or waits for the holder.
    pub(crate) fn is_content_with(&self, node: NodeId) -> bool {
        let is_there = self.newer_versions.is_some_and(|newer| newer.node == node);
        self.completeness.is_behind() || (self.completeness == CopyCompleteness::Complete && is_there)
    }

    /// The size of the latest copy.
    pub fn copied_bytes(&self) -> Option<u64> {
        self.copy.as_ref().map(|copy| copy.bytes)
    }

    /// The time of the files that `troupe server revert-files` would bring back.
    pub(crate) fn revertible_to(&self) -> Option<Timestamp> {
        Some(self.revertible.as_ref()?.taken_at)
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
