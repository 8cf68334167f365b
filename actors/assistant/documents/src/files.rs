//! The large bytes of documents. The blob service places them, and they are on as many disks as a majority before anything refers
//! to them. A node that reads one of another node keeps a copy until the next repair.
//!
//! Texts and indexes are compressed. An original is stored as it came: the parser reads it in place, and most formats are compressed already.
//!
//! Several documents may need a blob, so none is removed with its document: the blob service removes those that no owner needs.

pub(crate) mod compression;
#[cfg(test)]
mod tests;

use std::fs::File;
use std::io::{self, Cursor};
use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use bytes::Bytes;
use futures::stream::{self, FuturesUnordered, StreamExt, TryStreamExt};
use troupe_blobs::{BlobError, BlobService, id_of};
use troupe_cluster::{ClusterError, ClusterHandle};
use troupe_protocol::id::NodeId;
use troupe_runtime::{Deadline, blocking};
use troupe_store::life_cycle::PersonalData;
use troupe_store::{BlobId, Store, StoreError, TypedTree};

use super::error::DocumentError;

/// Releases up to 0.4 listed their blobs in this tree.
const FORMER_TREE: &str = "document_files";
const SCHEMA_VERSION: u16 = 1;
/// Entries that are removed at the same time, and so synced together.
const REMOVED_TOGETHER: usize = 64;
/// How long the others may take to fetch a blob.
const COPY_TIMEOUT: Duration = Duration::from_secs(60);

/// See the module. Cheap to clone.
#[derive(Clone)]
pub struct DocumentFiles {
    pub blobs: BlobService,
    pub cluster: ClusterHandle,
}

pub(super) fn open_former_tree(store: &Store) -> Result<TypedTree<()>, StoreError> {
    store.tree(FORMER_TREE, SCHEMA_VERSION, PersonalData::None)
}

/// Empties the list of an earlier release, whose digests must not outlive their documents.
pub(super) async fn clear_former_tree(tree: TypedTree<()>) -> Result<(), StoreError> {
    // A scan leaves out the records that this release cannot read, and must not remove.
    let entries: Vec<(String, ())> = tree.scan_prefix("").collect::<Result<_, _>>()?;
    let tree = &tree;
    let removals = stream::iter(entries).map(|(key, ())| async move { tree.remove(&key).await });
    removals.buffer_unordered(REMOVED_TOGETHER).try_collect().await
}

impl DocumentFiles {
    /// Stores content on its nodes.
    ///
    /// # Errors
    /// When too few nodes have stored it in time, or the disk fails.
    pub async fn keep(&self, content: Bytes) -> Result<BlobId, DocumentError> {
        let id = id_of(&content).await;
        self.keep_as(&id, content).await?;
        Ok(id)
    }

    /// As [`keep`](Self::keep), for the text or the index of this original. A text that is the original itself shares its blob.
    ///
    /// # Errors
    /// As there.
    pub async fn keep_derived(
        &self,
        content: Bytes,
        original: Option<&BlobId>,
    ) -> Result<BlobId, DocumentError> {
        if let Some(original) = original
            && id_of(&content).await == *original
        {
            self.keep_as(original, content).await?;
            return Ok(original.clone());
        }
        if !self.blobs.replicas().is_supported() {
            return self.keep(content).await;
        }
        let compressed = run_codec(move || compression::compress(content)).await?;
        self.keep(compressed).await
    }

    /// A text or an index, fetched as by [`get`](Self::get).
    ///
    /// # Errors
    /// As there.
    pub async fn get_derived(&self, id: &BlobId, deadline: Deadline) -> Result<Bytes, DocumentError> {
        let stored = self.get(id, deadline).await?;
        run_codec(move || compression::decompress(stored)).await
    }

    /// A part of a text. A file of this node is not checked against its digest, unless it cannot be read.
    ///
    /// # Errors
    /// As [`get`](Self::get).
    pub async fn get_part(
        &self,
        id: &BlobId,
        range: Range<u64>,
        deadline: Deadline,
    ) -> Result<Bytes, DocumentError> {
        let path = self.blobs.path(id);
        let wanted = range.clone();
        if let Ok(part) = run_codec(move || compression::read_part(File::open(path)?, wanted)).await {
            return Ok(part);
        }
        let stored = self.get(id, deadline).await?;
        run_codec(move || compression::read_part(Cursor::new(stored), range)).await
    }

    /// As [`keep`](Self::keep), with an id that was computed before: hashing a large file takes a while.
    ///
    /// # Errors
    /// As there.
    pub async fn keep_as(&self, id: &BlobId, content: Bytes) -> Result<(), DocumentError> {
        let _pinned = self.blobs.pin(std::slice::from_ref(id));
        let replicas = self.blobs.replicas();
        if !replicas.is_supported() {
            self.blobs.put(id, content).await?;
            return self.copy_to_majority(id).await;
        }
        let stored = replicas.store_as(id, content.clone(), COPY_TIMEOUT).await;
        if stored.is_err() {
            // If the disk of this node is a cause, its error says more.
            self.blobs.put(id, content).await?;
        }
        Ok(stored?)
    }

    /// Has another node fetch a blob from this one, unless it has the blob.
    ///
    /// # Errors
    /// When that node has not stored it in time.
    pub async fn copy_to(&self, node: NodeId, id: &BlobId) -> Result<(), ClusterError> {
        let deadline = Deadline::within(COPY_TIMEOUT);
        self.blobs.copy_document_to(node, id, deadline).await
    }

    /// Copies a blob of this node to its nodes.
    ///
    /// # Errors
    /// When too few nodes have it in time.
    pub async fn replicate(&self, id: &BlobId) -> Result<(), DocumentError> {
        if self.cluster.membership().members.len() == 1 {
            return Ok(());
        }
        let content = self.get(id, Deadline::within(COPY_TIMEOUT)).await?;
        self.keep_as(id, content).await
    }

    /// During an upgrade from release 0.6, whose nodes each fetch all blobs afterwards.
    async fn copy_to_majority(&self, id: &BlobId) -> Result<(), DocumentError> {
        let members = self.cluster.membership().members.len();
        let others = self.blobs.other_nodes().into_iter();
        let mut asked: FuturesUnordered<_> = others.map(|node| self.copy_to(node, id)).collect();
        let mut copies = 1;
        let mut failure = "no other node is up. Start the other nodes, then retry".to_owned();
        while copies <= members / 2 {
            match asked.next().await {
                Some(Ok(())) => copies += 1,
                Some(Err(error)) => failure = self.cluster.describe(&error),
                None => {
                    return Err(DocumentError::Copies(format!(
                        "a majority of the nodes must store the file, but only {copies} of {members} did: {failure}"
                    )));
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
        let damage = match self.blobs.read(id).await {
            Ok(Some(content)) => return Ok(content),
            Ok(None) => None,
            Err(error @ StoreError::CorruptBlob { .. }) => Some(error),
            Err(error) => return Err(error.into()),
        };
        let _pinned = self.blobs.pin(std::slice::from_ref(id));
        match (self.fetch(id, deadline).await, damage) {
            (Err(BlobError::Missing { .. }), Some(damage)) => return Err(damage.into()),
            (fetched, _) => fetched?,
        }
        let content = self.blobs.read(id).await?;
        content.ok_or_else(|| BlobError::Missing { id: id.clone() }.into())
    }

    /// Fetches a blob, unless this node has it intact.
    ///
    /// # Errors
    /// When no reachable node has it intact, or the disk fails.
    pub async fn fetch(&self, id: &BlobId, deadline: Deadline) -> Result<(), BlobError> {
        self.blobs.fetch(id, &self.blobs.other_nodes(), deadline).await
    }

    /// The path of an intact blob on this node, fetched from another node if necessary. The caller has pinned the blob.
    ///
    /// # Errors
    /// As [`get`](Self::get).
    pub async fn path(&self, id: &BlobId, deadline: Deadline) -> Result<PathBuf, DocumentError> {
        self.get(id, deadline).await?;
        Ok(self.blobs.path(id))
    }
}

async fn run_codec(
    work: impl FnOnce() -> io::Result<Bytes> + Send + 'static,
) -> Result<Bytes, DocumentError> {
    let done = blocking(work)
        .await
        .unwrap_or_else(|panic| Err(io::Error::other(panic)));
    done.map_err(|error| DocumentError::Compression(error.to_string()))
}
