//! The copies of this node: their files, and how they follow the records. No file is in memory as a whole.

use std::collections::{BTreeMap, HashSet};
use std::fs::{self, File};
use std::io;
use std::path::Path;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use troupe_blobs::RecordedBlobs;
use troupe_blobs::{BlobError, BlobOwner, BlobPins, BlobService};
use troupe_protocol::server::ServerName;
use troupe_protocol::server::catalog::OFFICIAL_REGISTRY;
use troupe_runtime::Deadline;
use troupe_runtime::try_blocking;
use troupe_store::BlobId;
use troupe_store::ReplicatedTree;
use troupe_store::Store;

use crate::copy::CatalogCopy;
use crate::draft::CatalogDraft;
use crate::named_records;
use crate::{CatalogRecord, builtin};

/// Releases up to 0.4 kept the copies in this folder.
const FORMER_FOLDER: &str = "catalogs";
/// Timeout for asking all other nodes.
const FETCH_TIMEOUT: Duration = Duration::from_secs(180);

/// A copy from a file.
#[derive(Clone)]
struct LoadedCopy {
    id: BlobId,
    copy: Arc<CatalogCopy>,
    is_partial: bool,
}

impl LoadedCopy {
    fn new(record: &CatalogRecord, copy: Arc<CatalogCopy>) -> Self {
        Self {
            id: record.copy.clone(),
            copy,
            is_partial: record.unread.is_some(),
        }
    }
}

/// A catalogue as this node can read it.
pub(super) struct OpenCatalog {
    pub name: ServerName,
    pub copy: Option<Arc<CatalogCopy>>,
    /// Whether entries or versions may be missing; also without a copy.
    pub is_partial: bool,
    /// Whether it is the official registry, in which anyone can publish.
    pub is_official: bool,
}

/// The copies that this node has opened.
pub struct CatalogCopies {
    blobs: BlobService,
    former_folder: PathBuf,
    records: ReplicatedTree<CatalogRecord>,
    recorded: RecordedBlobs<CatalogRecord, BlobId>,
    copies: ArcSwap<BTreeMap<ServerName, LoadedCopy>>,
    /// Held while the copies that serve are changed.
    pub(super) changing: tokio::sync::Mutex<()>,
}

impl BlobOwner for CatalogCopies {
    /// The copies of the records, and older ones that serve in their place.
    fn needed(&self) -> Result<HashSet<BlobId>, BlobError> {
        self.recorded.read(|by_name| {
            let mut needed: HashSet<BlobId> = by_name.values().cloned().collect();
            for (name, held) in self.copies.load().iter() {
                if by_name.contains_key(name.as_str()) {
                    needed.insert(held.id.clone());
                }
            }
            needed
        })
    }
}

impl CatalogCopies {
    pub(super) fn new(
        store: &Store,
        blobs: &BlobService,
        records: ReplicatedTree<CatalogRecord>,
    ) -> Arc<Self> {
        let copies = Arc::new(Self {
            blobs: blobs.clone(),
            former_folder: store.folder().join(FORMER_FOLDER),
            recorded: RecordedBlobs::new(records.clone(), |record| record.copy),
            records,
            copies: ArcSwap::default(),
            changing: tokio::sync::Mutex::default(),
        });
        blobs.register(Arc::<Self>::downgrade(&copies));
        copies
    }

    /// The number of entries in each copy, for the actor console.
    pub(super) fn snapshot(&self) -> serde_json::Value {
        let copies = self.copies.load();
        copies
            .iter()
            .map(|(name, held)| (name.to_string(), held.copy.entries.len()))
            .collect()
    }

    pub(super) fn open(&self, name: ServerName, record: &CatalogRecord) -> OpenCatalog {
        let (copy, is_partial) = match self.copies.load().get(&name) {
            _ if record.is_builtin => (builtin::COPY.as_ref().cloned(), false),
            Some(held) => (Some(Arc::clone(&held.copy)), held.is_partial),
            None => (None, true),
        };
        let official = format!("{OFFICIAL_REGISTRY}/");
        OpenCatalog {
            name,
            copy,
            is_partial,
            is_official: record
                .source
                .as_ref()
                .is_some_and(|source| source.url.starts_with(&official)),
        }
    }

    pub(super) fn loaded(&self, id: &BlobId) -> Option<Arc<CatalogCopy>> {
        let copies = self.copies.load();
        let held = copies.values().find(|held| held.id == *id)?;
        Some(Arc::clone(&held.copy))
    }

    /// Needs the lock `changing`.
    pub(super) fn serve(&self, name: &ServerName, record: &CatalogRecord, copy: Arc<CatalogCopy>) {
        let mut copies = BTreeMap::clone(&self.copies.load());
        copies.insert(name.clone(), LoadedCopy::new(record, copy));
        self.copies.store(Arc::new(copies));
    }

    /// Writes and opens a copy. Its file stays while the pins are held.
    pub(super) async fn keep_draft(
        &self,
        draft: CatalogDraft,
    ) -> Result<(BlobId, Arc<CatalogCopy>, BlobPins), String> {
        let failed = |error| format!("cannot write the copy ({error})");
        let blobs = self.blobs.clone();
        let write = move || {
            blobs
                .put_with(|file| draft.write_to(file))
                .map_err(io::Error::other)
        };
        let (id, pins) = try_blocking(write)
            .await
            .map_err(|error| error.to_string())
            .map_err(failed)?;
        let copy = match self.loaded(&id) {
            Some(copy) => copy,
            None => self.open_file(&id).await.map_err(failed)?,
        };
        Ok((id, copy, pins))
    }

    async fn open_file(&self, id: &BlobId) -> Result<Arc<CatalogCopy>, String> {
        let path = self.blobs.path(id);
        try_blocking(move || CatalogCopy::open(Box::new(File::open(path)?), false).map(Arc::new))
            .await
            .map_err(|error| error.to_string())
    }

    /// Opens the copy in the data folder, or that of another node.
    async fn obtain(&self, id: &BlobId) -> Option<Arc<CatalogCopy>> {
        let blobs = &self.blobs;
        let deadline = Deadline::within(FETCH_TIMEOUT);
        if let Err(error) = blobs.fetch(id, &blobs.other_nodes(), deadline).await {
            tracing::debug!(%error, "this node has no copy of a catalogue yet");
            return None;
        }
        self.open_file(id).await.ok()
    }

    /// Moves the copies of an earlier release to the blobs. Returns whether none is left.
    async fn adopt_former_copies(&self) -> bool {
        let blobs = self.blobs.clone();
        let folder = self.former_folder.clone();
        let adopted = try_blocking(move || move_to_blobs(&folder, &blobs))
            .await
            .map_err(|error| error.to_string());
        if let Err(error) = &adopted {
            tracing::warn!(%error, "cannot move the copies of catalogues; trying again later");
        }
        adopted.is_ok()
    }

    /// Makes the copies those of the records. An older copy serves while a newer one is out of reach. Returns whether all are current.
    pub async fn follow(&self) -> bool {
        let _changing = self.changing.lock().await;
        let mut copies = BTreeMap::new();
        let mut are_current = self.adopt_former_copies().await;
        let mut records: Vec<_> = named_records(&self.records).collect();
        records.retain(|(_, record)| !record.is_builtin);
        // A record may change again before its copy serves.
        let ids: Vec<BlobId> = records.iter().map(|(_, record)| record.copy.clone()).collect();
        let _pinned = self.blobs.pin(&ids);
        for (name, record) in records {
            let current = match self.loaded(&record.copy) {
                None => self.obtain(&record.copy).await,
                loaded => loaded,
            };
            are_current &= current.is_some();
            let held = current.map(|copy| LoadedCopy::new(&record, copy));
            if let Some(held) = held.or_else(|| self.copies.load().get(&name).cloned()) {
                copies.insert(name, held);
            }
        }
        let before = self.copies.swap(Arc::new(copies));
        if before.values().any(|held| self.loaded(&held.id).is_none()) {
            self.blobs.sweep_now().await;
        }
        are_current
    }
}

/// Each file is removed only after its blob is durable. The next sweep removes the blobs that no record names.
fn move_to_blobs(folder: &Path, blobs: &BlobService) -> io::Result<()> {
    let entries = match fs::read_dir(folder) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        entries => entries?,
    };
    for entry in entries {
        let path = entry?.path();
        let mut former = File::open(&path)?;
        let stored = blobs.put_with(|file| io::copy(&mut former, file).map(drop));
        drop(stored.map_err(io::Error::other)?);
        fs::remove_file(path)?;
    }
    fs::remove_dir(folder)
}
