//! Blobs with copies on three nodes, for contents that are too large for the log.
//!
//! No record says where the copies are. The digest ranks the nodes, and the first three that can store a blob have it. A reader asks in
//! the same order. The copies stay while a replicated [`BlobReference`] names the blob, or an owner has it
//! [placed](crate::BlobOwner::placed).
//!
//! # Layout
//! - here: references, and reading; `cache`: what was lately read from other nodes
//! - `layout`: the order of the nodes; `write`: the first copies; `repair`: later ones, and the removal of surplus ones
//! - `requests`: what nodes ask of each other

mod cache;
mod layout;
mod repair;
mod requests;
#[cfg(test)]
mod tests;
mod write;

use std::collections::HashSet;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;
use troupe_protocol::cluster::MemberState;
use troupe_protocol::id::NodeId;
use troupe_runtime::Deadline;
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore};
use troupe_store::replicated::RecordChange;
use troupe_store::{BlobId, ReplicatedTree, Store, StoreError, TreeChange};

use crate::{BlobError, BlobService, RecordedBlobs};
use cache::BlobCache;
use layout::ReplicaLayout;
use repair::RepairCounts;

const TREE: &str = "blob.references";
const SCHEMA_VERSION: u16 = 1;
const LIFE_CYCLE: LifeCycle = LifeCycle::new(Restore::Replace, PersonalData::ErasedByOwner, Audit::None);
/// For all nodes that are asked.
const READ_TIMEOUT: Duration = Duration::from_secs(15);

/// The record that keeps a blob. Its owner chooses the key, and writes and removes it together with records of its own.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BlobReference {
    pub id: BlobId,
    pub bytes: u64,
}

impl BlobReference {
    /// The tree of all references. It exists from format 7 on.
    pub fn tree(store: &Store) -> ReplicatedTree<Self> {
        store.replicated(TREE, SCHEMA_VERSION, LIFE_CYCLE)
    }

    /// The reference in a record of a backup, if it is one.
    pub fn of_record(change: &RecordChange) -> Option<Self> {
        if change.tree != TREE {
            return None;
        }
        change.value().ok().flatten()
    }

    /// The keys of the references whose blobs this data folder lacks. Blocks.
    ///
    /// # Errors
    /// When the store cannot be read.
    pub fn keys_without_file(store: &Store) -> Result<Vec<String>, StoreError> {
        let files = store.blobs().list()?;
        let mut keys = Vec::new();
        for entry in Self::tree(store).scan_prefix("") {
            let (key, reference) = entry?;
            if !files.contains(&reference.id) {
                keys.push(key);
            }
        }
        Ok(keys)
    }
}

pub(crate) struct ReplicaState {
    references: RecordedBlobs<BlobReference, BlobId>,
    cache: Mutex<BlobCache>,
    /// Copies of this node that the next sweep removes, unless the layout has changed.
    surplus: Mutex<Option<(ReplicaLayout, HashSet<BlobId>)>>,
    /// Notified when a blob of this node may have too few copies.
    repair_due: Notify,
    /// Held during a repair.
    repairing: tokio::sync::Mutex<repair::Absences>,
    pub last_repair: Mutex<Option<RepairCounts>>,
}

impl ReplicaState {
    pub fn new(store: &Store) -> Self {
        Self {
            references: RecordedBlobs::new(BlobReference::tree(store), |reference| reference.id),
            cache: Mutex::default(),
            surplus: Mutex::default(),
            repair_due: Notify::new(),
            repairing: tokio::sync::Mutex::default(),
            last_repair: Mutex::default(),
        }
    }
}

/// See the module.
#[derive(Clone, Copy)]
pub struct BlobReplicas<'a> {
    pub(crate) service: &'a BlobService,
}

impl<'a> BlobReplicas<'a> {
    fn state(self) -> &'a ReplicaState {
        &self.service.0.replicas
    }

    fn layout(self) -> ReplicaLayout {
        ReplicaLayout::of(&self.service.0.cluster.membership())
    }

    /// The content of a blob that is likely to be read again.
    ///
    /// # Errors
    /// [`BlobError::Missing`] when no reachable node has it intact.
    pub async fn read(self, id: &BlobId) -> Result<Bytes, BlobError> {
        if let Some(content) = self.state().cache.lock().get(id) {
            return Ok(content);
        }
        let content = self.read_once(id).await?;
        self.state().cache.lock().put(id, &content);
        Ok(content)
    }

    /// As [`read`](Self::read), without the cache.
    ///
    /// # Errors
    /// As there.
    pub async fn read_once(self, id: &BlobId) -> Result<Bytes, BlobError> {
        match self.service.read(id).await {
            Ok(Some(content)) => return Ok(content),
            Ok(None) => {}
            Err(error) => tracing::warn!(%id, %error, "cannot read a file; asking other nodes"),
        }
        let cluster = &self.service.0.cluster;
        let mut nodes = self.layout().by_availability(id);
        nodes.retain(|node| node.id != cluster.node_id());
        let nodes = Vec::from_iter(nodes.iter().map(|node| node.id));
        let deadline = Deadline::within(cluster.with_stall(READ_TIMEOUT));
        self.service.read_from(id, &nodes, deadline).await
    }

    /// Those of these blobs that belong on this node. Release 0.6 expects every node to have all.
    pub fn placed_here(self, mut ids: HashSet<BlobId>) -> HashSet<BlobId> {
        let layout = self.layout();
        if self.is_supported() && layout.nodes.len() > layout.wanted() {
            let own = self.service.0.cluster.node_id();
            let is_own = |node: &layout::ReplicaNode| node.id == own;
            ids.retain(|id| layout.ranked(id)[..layout.wanted()].iter().any(is_own));
        }
        ids
    }

    /// For each blob, the running node that is most likely to have it.
    pub fn first_holders<'b>(self, ids: impl Iterator<Item = &'b BlobId>) -> Vec<Option<NodeId>> {
        let layout = self.layout();
        let first = |id| {
            layout
                .by_availability(id)
                .into_iter()
                .find(|node| node.state != MemberState::Down)
        };
        ids.map(|id| Some(first(id)?.id)).collect()
    }

    /// All blobs that references and owners name. Blocks.
    fn referenced(self) -> Result<HashSet<BlobId>, BlobError> {
        let references = &self.state().references;
        let mut referenced: HashSet<BlobId> = references.read(|by_key| by_key.values().cloned().collect())?;
        let owners = self.service.0.owners.lock().clone();
        for owner in owners {
            referenced.extend(owner.upgrade().ok_or(BlobError::OwnersAbsent)?.placed()?);
        }
        Ok(referenced)
    }

    /// The blobs that a sweep leaves. Blocks.
    pub(crate) fn needed(self) -> Result<HashSet<BlobId>, BlobError> {
        let mut needed = self.referenced()?;
        if let Some((layout, surplus)) = self.state().surplus.lock().take()
            && layout == self.layout()
        {
            needed.retain(|id| !surplus.contains(id));
        }
        Ok(needed)
    }

    /// Has the copies of this node follow their references: they stop waiting for them, and go with them.
    pub(crate) async fn follow_references(self) {
        let tree = BlobReference::tree(&self.service.0.store);
        let mut feed = tree.follow();
        while let Some(change) = feed.next().await {
            let TreeChange::Keys(keys) = change else {
                self.service.sweep_soon();
                continue;
            };
            for changed in keys {
                match tree.get(&changed.key) {
                    Ok(Some(reference)) => self.service.recorded([&reference.id]),
                    _ => self.service.sweep_soon(),
                }
            }
        }
    }
}
