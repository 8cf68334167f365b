//! The blobs of a node: files that are named by their SHA-256, such as documents, results, catalogues and the chunks of homes.
//!
//! A feature either has the service place a blob, and names it in a [`BlobReference`] or as [`BlobOwner::placed`]; or it says which
//! blobs it needs ([`BlobOwner::needed`]), and decides on which nodes they are. This service writes them, transfers them, and removes those that are not needed. It keeps a
//! blob in three cases:
//!
//! - a reference names it, or an owner needs it;
//! - it is pinned ([`BlobPins`]), by work on this node that uses it or is about to record it;
//! - it is expected: it was stored for a replicated record that has not arrived yet, at most [`EXPECTED_TIMEOUT`] ago.
//!
//! # Layout
//! - here: [`BlobService`], which reads and writes single blobs; `error`
//! - `batch`: many blobs with little waiting for the disk; `unfinished`: files before they have their name; `space`: the disk's reserve
//! - `transfer`: fetching from other nodes; `peers`: what other nodes ask of this one
//! - `replicas`: on which nodes the blobs of references are, and the repair of their copies
//! - `pins`: what protects blobs without a record; `sweep`: the garbage collection; `recorded`: the blobs that records name
//!
//! State: references are replicated, and the files are local. Pins and expectations are cached.

mod batch;
mod error;
mod peers;
mod pins;
mod recorded;
mod replicas;
mod space;
mod sweep;
#[cfg(any(test, feature = "testkit"))]
pub mod testkit;
#[cfg(test)]
mod tests;
mod transfer;
mod unfinished;

use std::collections::{HashMap, HashSet};
use std::fs::File;
use std::io;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Weak};

use bytes::Bytes;
use parking_lot::Mutex;
use troupe_cluster::ClusterHandle;
use troupe_runtime::blocking;
use troupe_store::{BlobId, Blobs, Store, StoreError};

pub use batch::BlobBatch;
pub use error::BlobError;
pub use peers::{BlobOffer, ServedBlob};
pub use pins::{BlobPins, EXPECTED_TIMEOUT};
pub use recorded::RecordedBlobs;
pub use replicas::{BlobReference, BlobReplicas};
pub use transfer::{BlobStream, BlobTransport};

use pins::BlobUsage;
use replicas::ReplicaState;
use unfinished::UnfinishedFile;

use crate::space::DiskReserve;

/// A feature that keeps blobs.
pub trait BlobOwner: Send + Sync + 'static {
    /// All blobs that it needs on this node, whether they are here or not. Blocks.
    ///
    /// # Errors
    /// When the answer may be incomplete. Then no blob of any owner is removed.
    fn needed(&self) -> Result<HashSet<BlobId>, BlobError> {
        Ok(HashSet::new())
    }

    /// The blobs that its records name, and whose nodes the service chooses. Blocks.
    ///
    /// # Errors
    /// As for [`needed`](Self::needed).
    fn placed(&self) -> Result<HashSet<BlobId>, BlobError> {
        Ok(HashSet::new())
    }
}

/// See the crate. Cheap to clone.
#[derive(Clone)]
pub struct BlobService(Arc<BlobContext>);

struct BlobContext {
    store: Store,
    cluster: ClusterHandle,
    transport: Arc<dyn BlobTransport>,
    usage: Arc<BlobUsage>,
    replicas: ReplicaState,
    owners: Mutex<Vec<Weak<dyn BlobOwner>>>,
    /// Set by the actor, which starts after all owners.
    has_all_owners: AtomicBool,
    /// Contents that the disk has refused, while other nodes copy them.
    offered: Mutex<HashMap<BlobId, Bytes>>,
    /// Held from the renaming of files until their names are durable.
    naming: Mutex<()>,
    /// Held during a sweep.
    sweeping: Mutex<()>,
}

impl BlobService {
    /// The service for the blobs of this store. It removes nothing before its [actor](Self::child) has started.
    pub fn new(store: &Store, cluster: ClusterHandle, transport: Arc<dyn BlobTransport>) -> Self {
        let service = Self(Arc::new(BlobContext {
            store: store.clone(),
            cluster,
            transport,
            usage: Arc::default(),
            replicas: ReplicaState::new(store),
            owners: Mutex::default(),
            has_all_owners: AtomicBool::new(false),
            offered: Mutex::default(),
            naming: Mutex::default(),
            sweeping: Mutex::default(),
        }));
        service.answer_peers();
        service.replicas().answer_peers();
        service
    }

    fn files(&self) -> &Blobs {
        self.0.store.blobs()
    }

    /// The file of a blob, for streaming and for other processes. It never changes.
    pub fn path(&self, id: &BlobId) -> PathBuf {
        self.files().path(id)
    }

    /// Keeps these blobs while the result is held, whether they are here yet or not.
    pub fn pin(&self, ids: &[BlobId]) -> BlobPins {
        let mut pins = BlobPins::default();
        for id in ids {
            pins.add(&self.0.usage, id);
        }
        pins
    }

    /// Whether this node has the blob. Asks the disk only until the answer is yes. Unless the blob is needed or pinned, it can be
    /// removed at any time.
    pub fn has(&self, id: &BlobId) -> bool {
        let mut usage = self.0.usage.lock();
        if usage.present.contains(id) {
            return true;
        }
        let is_here = !usage.damaged.contains(id) && self.path(id).is_file();
        if is_here {
            usage.present.insert(id.clone());
        }
        is_here
    }

    /// As [`has`](Self::has), but always asks the disk: for callers that would otherwise write the blob.
    fn is_on_disk(&self, id: &BlobId) -> bool {
        let is_damaged = self.0.usage.lock().damaged.contains(id);
        !is_damaged && self.path(id).is_file()
    }

    /// Stores content durably, for a replicated record that is written next. Without that record, the blob is removed after
    /// [`EXPECTED_TIMEOUT`]. `id` must be the content's.
    ///
    /// # Errors
    /// When it is too large, or the disk fails.
    pub async fn put(&self, id: &BlobId, content: Bytes) -> Result<(), StoreError> {
        let _pinned = self.pin(std::slice::from_ref(id));
        self.files().put_as(id.clone(), content).await?;
        let mut usage = self.0.usage.lock();
        usage.damaged.remove(id);
        usage.expect(id);
        Ok(())
    }

    /// Stores durably what `write` writes, which need not be in memory at once. Blocks.
    ///
    /// # Errors
    /// When `write` or the disk fails.
    pub fn put_with(
        &self,
        write: impl FnOnce(&mut File) -> io::Result<()>,
    ) -> Result<(BlobId, BlobPins), BlobError> {
        let (unfinished, mut file) = UnfinishedFile::create(self.files())?;
        write(&mut file)?;
        let id = unfinished.id()?;
        let pins = self.pin(std::slice::from_ref(&id));
        self.commit(&[(id.clone(), unfinished)])?;
        Ok((id, pins))
    }

    /// Notes that the records of these blobs have arrived: from now on their owners alone keep them.
    pub fn recorded<'a>(&self, ids: impl IntoIterator<Item = &'a BlobId>) {
        let mut usage = self.0.usage.lock();
        for id in ids {
            usage.expected.remove(id);
        }
    }

    /// The content of a blob on this node.
    ///
    /// # Errors
    /// When the disk fails, or the file is damaged. Such a file stays, because it may be the only copy, but counts as missing.
    pub async fn read(&self, id: &BlobId) -> Result<Option<Bytes>, StoreError> {
        let read = self.files().get(id).await;
        match &read {
            Ok(None) => self.0.usage.lock().note_missing(id),
            Err(StoreError::CorruptBlob { .. }) => self.0.usage.lock().note_damaged(id),
            _ => {}
        }
        read
    }

    /// The content of a blob on this node. A damaged file is removed, and is `None`. Blocks.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn read_blocking(&self, id: &BlobId) -> Result<Option<Bytes>, BlobError> {
        match self.files().get_blocking(id) {
            Ok(Some(content)) => return Ok(Some(content)),
            Ok(None) => {}
            Err(StoreError::CorruptBlob { .. }) => {
                tracing::warn!(%id, "removing a damaged file");
                self.files().remove(id)?;
            }
            Err(error) => return Err(error.into()),
        }
        self.0.usage.lock().note_missing(id);
        Ok(None)
    }

    /// Opens the file of a blob, if it is here and intact. Blocks while it reads the whole file.
    fn open_intact(&self, id: &BlobId) -> Result<Option<File>, StoreError> {
        let path = self.path(id);
        let open = || -> io::Result<(BlobId, File)> {
            let mut file = File::open(&path)?;
            let found = BlobId::of_reader(&file)?;
            io::Seek::rewind(&mut file)?;
            Ok((found, file))
        };
        match open() {
            Ok((found, file)) if found == *id => return Ok(Some(file)),
            Ok(_) => {
                tracing::warn!(%id, "ignoring a damaged file");
                self.0.usage.lock().note_damaged(id);
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => self.0.usage.lock().note_missing(id),
            Err(error) => return Err(StoreError::file("read", &path, &error)),
        }
        Ok(None)
    }

    /// Runs blocking work outside the async threads.
    async fn in_background<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Self) -> Result<T, BlobError> + Send + 'static,
    ) -> Result<T, BlobError> {
        let service = self.clone();
        let done = blocking(move || work(&service)).await;
        done.map_err(io::Error::from)?
    }

    pub fn batch(&self) -> BlobBatch {
        BlobBatch::new(self.clone())
    }

    pub fn replicas(&self) -> BlobReplicas<'_> {
        BlobReplicas { service: self }
    }

    pub fn reserve(&self) -> DiskReserve<'_> {
        DiskReserve { store: &self.0.store }
    }
}

/// The ID of this content, computed outside the async threads: a large file takes a while.
pub async fn id_of(content: &Bytes) -> BlobId {
    let own = content.clone();
    let hashed = blocking(move || BlobId::of(&own)).await;
    hashed.unwrap_or_else(|_| BlobId::of(content))
}
