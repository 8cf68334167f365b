//! The large bytes of documents. Every node has them all: what is kept here is on the disks of a majority before anything
//! refers to it, and the others fetch it when they learn of it.
//!
//! Several documents may need a blob, so none is removed with its document: a sweep compares the blobs that are here with those
//! that are needed. A tree of this node lists the ids of those that are here. Now and then the sweep also reads the folder
//! itself, and finds files that a crash left behind.

mod restoring;
#[cfg(test)]
mod tests;

use std::collections::{HashMap, HashSet};
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures::future::BoxFuture;
use futures::stream::{self, FuturesUnordered, StreamExt, TryStreamExt};
use parking_lot::Mutex;
use tokio::sync::Notify;
use troupe_cluster::dispatcher::{decode, encode};
use troupe_cluster::{ClusterError, ClusterHandle, EntityContext, ObserveTopic, ServiceError};
use troupe_protocol::cluster::MemberState;
use troupe_protocol::error::Code;
use troupe_protocol::id::NodeId;
use troupe_runtime::Deadline;
use troupe_store::{BlobId, Blobs, Store, StoreError, TypedTree};

use super::DocumentsHandle;
use super::error::DocumentError;
use crate::screen::frames::Frames;

const TREE: &str = "document_files";
const SCHEMA_VERSION: u16 = 1;
/// How long a blob is kept to which nothing refers yet.
const EXPECTED_WITHIN: Duration = Duration::from_secs(120);
/// A file that is in no list is left behind when it is older than this. One that is being written is younger.
const LEFT_BEHIND_AFTER: Duration = Duration::from_hours(1);
/// Blobs that are removed at the same time: their records are synced together.
const REMOVED_TOGETHER: usize = 16;
/// How many locks there are for all blobs.
const LOCKS: usize = 256;
/// How long the others may take to fetch one.
const COPY_WITHIN: Duration = Duration::from_secs(60);
/// Asks another node to fetch a blob from this one.
const TOPIC: ObserveTopic = ObserveTopic::new("document_file");

/// Brings a blob from another node.
pub trait Carrier: Send + Sync {
    /// The blob, if that node has it.
    fn fetch(
        &self,
        from: NodeId,
        id: BlobId,
        deadline: Deadline,
    ) -> BoxFuture<'static, Result<Option<Bytes>, String>>;
}

/// See the module. Cheap to clone.
#[derive(Clone)]
pub struct Files(Arc<FileStore>);

struct FileStore {
    store: Store,
    blobs: Blobs,
    here: TypedTree<()>,
    cluster: ClusterHandle,
    carrier: OnceLock<Arc<dyn Carrier>>,
    /// Blobs that are known to be on this node.
    seen: Mutex<HashSet<BlobId>>,
    /// Until when blobs are kept to which nothing refers yet. Changed only under the blob's lock.
    expected: Mutex<HashMap<BlobId, Instant>>,
    /// A blob's lock is held while the blob and its entry in `here` are written or removed, so that a copy which arrives during
    /// the removal is either removed whole or kept whole.
    locks: [tokio::sync::Mutex<()>; LOCKS],
    /// Notified after a blob was stored.
    kept: Notify,
}

/// The ids of the blobs that this node has.
pub(super) fn open_tree(store: &Store) -> Result<TypedTree<()>, StoreError> {
    store.tree(TREE, SCHEMA_VERSION)
}

impl Files {
    /// Those of this store, and the other nodes'.
    ///
    /// # Errors
    /// When the store cannot be read.
    pub fn open(store: &Store, cluster: ClusterHandle) -> Result<Self, StoreError> {
        let here = open_tree(store)?;
        // The records that refer to the latest ones may not have been applied here before the node stopped.
        let until = Instant::now() + EXPECTED_WITHIN;
        let mut expected = HashMap::new();
        for id in here.keys() {
            expected.extend(id?.parse().ok().map(|id: BlobId| (id, until)));
        }
        let files = Self(Arc::new(FileStore {
            store: store.clone(),
            blobs: store.blobs().clone(),
            here,
            cluster: cluster.clone(),
            carrier: OnceLock::new(),
            seen: Mutex::default(),
            expected: Mutex::new(expected),
            locks: [const { tokio::sync::Mutex::const_new(()) }; LOCKS],
            kept: Notify::new(),
        }));
        let weak = Arc::downgrade(&files.0);
        let fetch = move |question: Bytes,
                          context: EntityContext|
              -> BoxFuture<'static, Result<Bytes, ServiceError>> {
            let files = weak.upgrade().map(Files);
            Box::pin(async move {
                let id: String = decode(&question)?;
                let refused = |error: String| ServiceError::new(Code::Internal, error);
                let id: BlobId = id.parse().map_err(refused)?;
                let files = files.ok_or_else(|| refused("the node is stopping".to_owned()))?;
                let fetched = files.fetch_from(context.from, &id, context.deadline).await;
                match fetched.map_err(|error| ServiceError::from(&error))? {
                    Some(_) => encode(&()),
                    None => Err(refused(format!(
                        "the requesting node does not have the file {id}"
                    ))),
                }
            })
        };
        cluster.observe(TOPIC, Arc::new(fetch));
        Ok(files)
    }

    /// Sets the transport for fetching blobs from other nodes.
    pub fn set_carrier(&self, carrier: Arc<dyn Carrier>) {
        let _only_once = self.0.carrier.set(carrier);
    }

    /// The transport, once the node has started.
    pub fn carrier(&self) -> Option<&Arc<dyn Carrier>> {
        self.0.carrier.get()
    }

    /// Stores content on this node and on a majority of the nodes.
    ///
    /// # Errors
    /// When too few nodes have stored it in time, or the disk fails.
    pub async fn keep(&self, content: Bytes) -> Result<BlobId, DocumentError> {
        let id = id_of(&content).await;
        self.keep_as(&id, content).await?;
        Ok(id)
    }

    /// As [`keep`](Self::keep), with an id that was computed before: hashing a large file takes a while.
    ///
    /// # Errors
    /// As there.
    pub async fn keep_as(&self, id: &BlobId, content: Bytes) -> Result<(), DocumentError> {
        self.keep_here(id, content).await?;
        self.spread(id).await
    }

    async fn lock(&self, id: &BlobId) -> tokio::sync::MutexGuard<'_, ()> {
        let number = id
            .as_str()
            .get(..2)
            .and_then(|digits| usize::from_str_radix(digits, 16).ok());
        self.0.locks[number.unwrap_or_default() % LOCKS].lock().await
    }

    /// Nothing refers to it yet: for a while that is no reason to remove it. Only under the blob's lock.
    fn expect(&self, id: &BlobId) {
        let until = Instant::now() + EXPECTED_WITHIN;
        self.0.expected.lock().insert(id.clone(), until);
    }

    async fn keep_here(&self, id: &BlobId, content: Bytes) -> Result<(), StoreError> {
        let _locked = self.lock(id).await;
        self.expect(id);
        // The entry is written before the blob, so that the sweep finds every blob.
        if !self.0.here.contains(id.as_str())? {
            self.0.here.put(id.as_str(), &()).await?;
        }
        self.0.blobs.put_as(id.clone(), content).await?;
        self.0.seen.lock().insert(id.clone());
        self.0.kept.notify_one();
        Ok(())
    }

    /// Returns when blobs were kept a while ago: if nothing refers to them by now, a sweep removes them.
    pub async fn look_due(&self) {
        self.0.kept.notified().await;
        tokio::time::sleep(EXPECTED_WITHIN).await;
    }

    /// Has another node fetch a blob from this one, unless it has the blob.
    ///
    /// # Errors
    /// When that node has not stored it in time.
    pub async fn copy_to(&self, node: NodeId, id: &BlobId) -> Result<(), ClusterError> {
        let (question, deadline) = (id.as_str(), Deadline::within(COPY_WITHIN));
        self.0.cluster.ask_node(node, TOPIC, &question, deadline).await
    }

    async fn spread(&self, id: &BlobId) -> Result<(), DocumentError> {
        let cluster = &self.0.cluster;
        let membership = cluster.membership();
        let others = membership
            .members
            .values()
            .filter(|member| member.id != cluster.node_id());
        let needed = membership.members.len() / 2;
        let mut asked: FuturesUnordered<_> = others
            .filter(|member| member.state == MemberState::Up)
            .map(|member| self.copy_to(member.id, id))
            .collect();
        let (mut have_it, mut failure) = (
            0,
            "no other node is up. Start the other nodes, then retry".to_owned(),
        );
        while have_it < needed {
            match asked.next().await {
                Some(Ok(())) => have_it += 1,
                Some(Err(error)) => failure = cluster.describe(&error),
                None => {
                    let detail = format!(
                        "a majority of the nodes must store the file, but only {} of {} did: {failure}",
                        have_it + 1,
                        membership.members.len()
                    );
                    return Err(DocumentError::Copies(detail));
                }
            }
        }
        Ok(())
    }

    /// A blob, fetched from another node if this one lacks it or has a damaged copy. The fetched copy replaces a damaged one.
    ///
    /// # Errors
    /// When no reachable node has it intact, or the disk fails.
    pub async fn get(&self, id: &BlobId, deadline: Deadline) -> Result<Bytes, DocumentError> {
        let damage = match self.0.blobs.get(id).await {
            Ok(Some(content)) => return Ok(content),
            Ok(None) => None,
            Err(error @ StoreError::CorruptBlob { .. }) => Some(error),
            Err(error) => return Err(error.into()),
        };
        let membership = self.0.cluster.membership();
        let own = self.0.cluster.node_id();
        let up = membership
            .members
            .values()
            .filter(|member| member.state == MemberState::Up);
        for other in up.map(|member| member.id).filter(|id| *id != own) {
            match self.fetch_from(other, id, deadline).await {
                Ok(Some(content)) => return Ok(content),
                Ok(None) => {}
                // The disk of this node, which no other node can help.
                Err(error @ DocumentError::Store(_)) => return Err(error),
                Err(error) => {
                    tracing::debug!(node = %other, %id, %error, "cannot fetch the file of a document from another node")
                }
            }
        }
        let missing = || {
            DocumentError::Copies(format!(
                "no reachable node has the file with the SHA-256 {id}. Start the other nodes, then retry"
            ))
        };
        Err(damage.map_or_else(missing, DocumentError::from))
    }

    /// The path of an intact blob on this node, fetched from another node if necessary.
    ///
    /// # Errors
    /// As [`get`](Self::get).
    pub async fn path(&self, id: &BlobId, deadline: Deadline) -> Result<PathBuf, DocumentError> {
        self.get(id, deadline).await?;
        Ok(self.0.blobs.path(id))
    }

    /// The blob on this node. A damaged one counts as missing.
    async fn intact(&self, id: &BlobId) -> Result<Option<Bytes>, StoreError> {
        match self.0.blobs.get(id).await {
            Err(error @ StoreError::CorruptBlob { .. }) => {
                tracing::warn!(%error, "ignoring a damaged file");
                Ok(None)
            }
            read => read,
        }
    }

    /// Whether this node has the blob.
    pub async fn has(&self, id: &BlobId) -> bool {
        if self.0.seen.lock().contains(id) {
            return true;
        }
        let is_here = self.0.blobs.contains(id).await;
        if is_here {
            self.0.seen.lock().insert(id.clone());
        }
        is_here
    }

    /// A blob, if this node has it intact.
    ///
    /// # Errors
    /// When the disk fails.
    pub async fn here(&self, id: &BlobId) -> Result<Option<Bytes>, StoreError> {
        self.intact(id).await
    }

    /// A part of a blob on this node.
    ///
    /// # Errors
    /// When it is not, or the disk fails.
    pub async fn part(&self, id: &BlobId, start: u64, length: usize) -> Result<Option<Bytes>, StoreError> {
        self.0.blobs.get_part(id, start, length).await
    }

    async fn fetch_from(
        &self,
        node: NodeId,
        id: &BlobId,
        deadline: Deadline,
    ) -> Result<Option<Bytes>, DocumentError> {
        let locked = self.lock(id).await;
        if let Some(content) = self.intact(id).await? {
            self.expect(id);
            return Ok(Some(content));
        }
        drop(locked);
        let carrier = self.carrier();
        let carrier =
            carrier.ok_or_else(|| DocumentError::Copies("this node is still starting; retry".to_owned()))?;
        let fetched = carrier
            .fetch(node, id.clone(), deadline)
            .await
            .map_err(|reason| {
                DocumentError::Copies(format!("cannot fetch the file from another node: {reason}"))
            })?;
        let Some(content) = fetched else {
            return Ok(None);
        };
        if id_of(&content).await != *id {
            return Ok(None);
        }
        self.keep_here(id, content.clone()).await?;
        Ok(Some(content))
    }

    /// Removes the blobs of this node that no record needs. Returns when to sweep again for blobs that may still get a record.
    ///
    /// # Errors
    /// When the disk fails.
    pub async fn sweep(&self, needed: &HashSet<BlobId>) -> Result<Option<Duration>, StoreError> {
        let here = self.listed()?;
        self.remove_unneeded(here.into_iter(), needed).await
    }

    /// The blobs that this node has or is writing.
    ///
    /// # Errors
    /// When the store cannot be read.
    pub fn listed(&self) -> Result<HashSet<BlobId>, StoreError> {
        let here: Vec<String> = self.0.here.keys().collect::<Result<_, _>>()?;
        Ok(here.iter().filter_map(|id| id.parse().ok()).collect())
    }

    /// As [`sweep`](Self::sweep), for files that are in no list: a crash or an earlier version left them behind.
    ///
    /// # Errors
    /// When the disk fails.
    pub async fn sweep_folder(&self, needed: &HashSet<BlobId>) -> Result<(), StoreError> {
        let left = self.orphans(LEFT_BEHIND_AFTER, needed).await?;
        if !left.is_empty() {
            tracing::info!(files = left.len(), "deleting files that belong to no document");
        }
        self.remove_unneeded(left.into_iter(), needed).await?;
        Ok(())
    }

    /// The files of at least this age that no record needs.
    async fn orphans(&self, age: Duration, needed: &HashSet<BlobId>) -> Result<Vec<BlobId>, StoreError> {
        let mut left = self.0.blobs.older_than(age).await?;
        let frames = Frames::blobs_of(&self.0.store)?;
        let results = troupe_policy::kept::blobs_of(&self.0.store)?;
        left.retain(|id| !frames.contains(id) && !results.contains(id) && !needed.contains(id));
        Ok(left)
    }

    async fn remove_unneeded(
        &self,
        ids: impl Iterator<Item = BlobId>,
        needed: &HashSet<BlobId>,
    ) -> Result<Option<Duration>, StoreError> {
        let (needed, unneeded): (Vec<BlobId>, Vec<BlobId>) = ids.partition(|id| needed.contains(id));
        {
            let mut expected = self.0.expected.lock();
            for id in &needed {
                expected.remove(id);
            }
        }
        let removing = stream::iter(unneeded).map(|id| async move { self.remove(&id).await });
        let left: Vec<Option<Duration>> = removing.buffer_unordered(REMOVED_TOGETHER).try_collect().await?;
        Ok(left.into_iter().flatten().min())
    }

    /// Removes a blob, unless a record may still refer to it: then returns for how long.
    async fn remove(&self, id: &BlobId) -> Result<Option<Duration>, StoreError> {
        let _locked = self.lock(id).await;
        let until = self.0.expected.lock().get(id).copied();
        let left = until.map(|until| until.saturating_duration_since(Instant::now()));
        if let Some(left) = left.filter(|left| !left.is_zero()) {
            return Ok(Some(left));
        }
        self.0.seen.lock().remove(id);
        self.0.blobs.remove(id).await?;
        self.0.here.remove(id.as_str()).await?;
        self.0.expected.lock().remove(id);
        Ok(None)
    }
}

impl DocumentsHandle {
    /// For how long this node may keep files that no record needs, if it has any. Their records may be on their way.
    ///
    /// # Errors
    /// When the disk fails.
    pub async fn orphans_remain_for(&self) -> Result<Option<Duration>, StoreError> {
        let needed = self.shared.view.load().blobs();
        let orphans = self.shared.tools.files.orphans(Duration::ZERO, &needed).await?;
        Ok((!orphans.is_empty()).then_some(LEFT_BEHIND_AFTER + super::REMOVE_PASSED_EVERY))
    }
}

/// The id of this content. A large file takes a while.
pub async fn id_of(content: &Bytes) -> BlobId {
    let own = content.clone();
    let hashed = tokio::task::spawn_blocking(move || BlobId::of(&own)).await;
    hashed.unwrap_or_else(|_| BlobId::of(content))
}
