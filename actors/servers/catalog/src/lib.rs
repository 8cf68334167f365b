//! Catalogues: lists of servers that an administrator can install.
//!
//! One node reads the source and writes a copy into its data folder. Only the copy's hash is replicated; the other nodes fetch the file
//! from their peers. The leader refreshes catalogues that have a URL.
//!
//! # Layout
//! - here: adding, refreshing and following catalogues; `actor`: doing so in the background
//! - `source`: reading a registry; `copy`: the local file; `index`: its search; `browse`: entries and warnings
//! - `installer`: installing and upgrading; `requests`: what users ask for; `setup`: catalogues as a setup has them
//!
//! State: replicated (trees `catalogs` and `catalog_requests`); copies local.

mod actor;
mod browse;
mod copy;
mod error;
mod index;
mod installer;
mod requests;
mod setup;
mod source;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};
use std::path::PathBuf;
use std::sync::atomic::AtomicUsize;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use arc_swap::ArcSwap;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use troupe_protocol::access::SecretName;
use troupe_protocol::server::ServerName;
use troupe_protocol::server::catalog::{Catalog, NewCatalog};
use troupe_protocol::time::Timestamp;

use copy::{Copy, Draft};
pub use error::CatalogError;
use requests::StoredRequest;
use source::Source;
use troupe_assistant::documents::Carrier;
use troupe_cluster::ClusterHandle;
use troupe_connections::upstream::UpstreamsHandle;
use troupe_registry::RegistryHandle;
use troupe_runtime::Deadline;
use troupe_secrets::vault::VaultHandle;
use troupe_store::replicated::{RecordVersion, WRITE_WITHIN};
use troupe_store::{BlobId, RecordBatch, ReplicatedTree, Store};

const FOLDER: &str = "catalogs";
pub const CATALOGS_MAX: usize = 32;
const READ_WITHIN: Duration = Duration::from_secs(30 * 60);
const FETCH_WITHIN: Duration = Duration::from_secs(60);
const NO_COPY: &str = "this node has no copy yet. If no other node has one, add the catalogue again";

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CatalogRecord {
    /// `None` for a file that was sent.
    source: Option<Source>,
    copy: BlobId,
    entries: u32,
    skipped: u32,
    skipped_reason: Option<String>,
    /// When the last successful reading began.
    refreshed_at: Timestamp,
    error: Option<String>,
}

/// Opens the trees of this family, for the list of all trees.
pub fn open_trees(store: &Store) -> (ReplicatedTree<CatalogRecord>, ReplicatedTree<StoredRequest>) {
    (
        store.replicated("catalogs", 1),
        store.replicated("catalog_requests", 1),
    )
}

/// What catalogues need.
pub struct CatalogParts {
    pub store: Store,
    pub cluster: ClusterHandle,
    pub vault: VaultHandle,
    pub registry: RegistryHandle,
    pub upstreams: UpstreamsHandle,
}

/// Reads and changes catalogues, and installs their entries.
pub struct Catalogs {
    parts: CatalogParts,
    records: ReplicatedTree<CatalogRecord>,
    requests: ReplicatedTree<StoredRequest>,
    pending_requests: AtomicUsize,
    carrier: OnceLock<Arc<dyn Carrier>>,
    copies: ArcSwap<BTreeMap<ServerName, Arc<Copy>>>,
    /// Held while files are written or removed.
    changing: tokio::sync::Mutex<()>,
    /// The servers that are being installed.
    installing: parking_lot::Mutex<BTreeSet<ServerName>>,
}

impl Catalogs {
    pub fn new(parts: CatalogParts) -> Arc<Self> {
        let (records, requests) = open_trees(&parts.store);
        Arc::new(Self {
            parts,
            records,
            requests,
            pending_requests: AtomicUsize::new(0),
            carrier: OnceLock::new(),
            copies: ArcSwap::default(),
            changing: tokio::sync::Mutex::default(),
            installing: parking_lot::Mutex::default(),
        })
    }

    /// Sets how copies are fetched from other nodes.
    pub fn set_carrier(&self, carrier: Arc<dyn Carrier>) {
        self.carrier.get_or_init(|| carrier);
    }

    fn all(&self) -> impl Iterator<Item = (ServerName, CatalogRecord)> + use<> {
        let records = self.records.scan_prefix("").flatten();
        records.filter_map(|(name, record)| Some((ServerName::new(&name).ok()?, record)))
    }

    /// The catalogues, by name.
    pub fn list(&self) -> Vec<Catalog> {
        self.all()
            .map(|(name, record)| self.shown(name, record))
            .collect()
    }

    fn shown(&self, name: ServerName, record: CatalogRecord) -> Catalog {
        let has_copy = self.copies.load().contains_key(&name);
        Catalog {
            name,
            url: record.source.map(|source| source.url),
            entries: record.entries,
            skipped: record.skipped,
            skipped_reason: record.skipped_reason,
            refreshed_at: record.refreshed_at,
            error: record.error.or_else(|| (!has_copy).then(|| NO_COPY.to_owned())),
        }
    }

    /// The secrets to which catalogues refer.
    pub fn secrets(&self) -> Vec<SecretName> {
        let headers = self
            .all()
            .filter_map(|(_, record)| record.source)
            .flat_map(|source| source.headers.into_values());
        headers.flat_map(|template| template.secrets()).collect()
    }

    /// Reads a catalogue, and adds it or replaces the one of this name.
    ///
    /// # Errors
    /// When the source cannot be read; nothing is changed then.
    pub async fn add(&self, name: &ServerName, new: NewCatalog) -> Result<Catalog, CatalogError> {
        if self.all().filter(|(other, _)| other != name).count() >= CATALOGS_MAX {
            return Err(CatalogError::Invalid(format!(
                "the limit of {CATALOGS_MAX} catalogues is reached; remove one"
            )));
        }
        let began = now();
        let (source, read) = match (new.url, new.content) {
            (Some(url), None) => {
                let source = Source::new(&url, new.headers)?;
                let read = self.read(&source, None).await;
                (Some(source), read)
            }
            (None, Some(content)) if new.headers.is_empty() => (None, source::read_file(content).await),
            _ => {
                return Err(CatalogError::Invalid(
                    "set either `url`, with any `headers`, or `content`".to_owned(),
                ));
            }
        };
        let draft = read.map_err(CatalogError::Unreadable)?;
        if draft.is_empty() && (source.is_none() || draft.skipped > 0) {
            let first = draft
                .skipped_reason
                .map(|reason| format!(". First error: {reason}"));
            return Err(CatalogError::Unreadable(format!(
                "it has no valid server.json{}",
                first.unwrap_or_default()
            )));
        }
        self.save(name, source, draft, began, None).await
    }

    /// Reads the changes of a catalogue that has a URL.
    ///
    /// # Errors
    /// When the source cannot be read; the copy stays.
    pub async fn refresh(&self, name: &ServerName) -> Result<Catalog, CatalogError> {
        self.follow().await;
        let known = self
            .records
            .get_versioned(name.as_str())?
            .ok_or_else(|| CatalogError::NotFound(name.to_string()))?;
        let (record, began) = (known.value, now());
        let Some(source) = record.source.clone() else {
            return Err(CatalogError::Invalid(format!(
                "catalogue {name} is a file; add it again with `troupe catalog add {name} FILE`"
            )));
        };
        let path = self.path(&record.copy);
        let earlier = blocking(move || Draft::of(&path)).await.ok();
        match self
            .read(&source, earlier.map(|earlier| (earlier, record.refreshed_at)))
            .await
        {
            Ok(mut draft) => {
                if draft.is_increment && draft.skipped < record.skipped {
                    (draft.skipped, draft.skipped_reason) = (record.skipped, record.skipped_reason);
                }
                self.save(name, Some(source), draft, began, Some(known.version))
                    .await
            }
            Err(reason) => {
                let error = Some(reason.clone());
                self.write(name, &CatalogRecord { error, ..record }, Some(known.version))
                    .await?;
                Err(CatalogError::Unreadable(reason))
            }
        }
    }

    async fn read(&self, source: &Source, earlier: Option<(Draft, Timestamp)>) -> Result<Draft, String> {
        let read = tokio::time::timeout(READ_WITHIN, source.read(&self.parts.vault, earlier)).await;
        read.unwrap_or_else(|_| {
            Err(format!(
                "the registry did not send all pages within {} s",
                READ_WITHIN.as_secs()
            ))
        })
    }

    async fn save(
        &self,
        name: &ServerName,
        source: Option<Source>,
        draft: Draft,
        refreshed_at: Timestamp,
        replaces: Option<RecordVersion>,
    ) -> Result<Catalog, CatalogError> {
        let (skipped, skipped_reason) = (draft.skipped, draft.skipped_reason.clone());
        let content = blocking(move || Ok(draft.into_file()))
            .await
            .map_err(CatalogError::Unreadable)?;
        let _changing = self.changing.lock().await;
        let copy = self
            .keep(content.into(), None)
            .await
            .map_err(CatalogError::Unreadable)?;
        let record = CatalogRecord {
            source,
            copy: copy.id.clone(),
            entries: copy.entries.iter().filter(|entry| !entry.is_deleted()).count() as u32,
            skipped,
            skipped_reason,
            refreshed_at,
            error: None,
        };
        self.write(name, &record, replaces).await?;
        let mut copies = BTreeMap::clone(&self.copies.load());
        copies.insert(name.clone(), copy);
        self.copies.store(Arc::new(copies));
        Ok(self.shown(name.clone(), record))
    }

    /// With `replaces`, a catalogue that was removed or replaced meanwhile stays so.
    async fn write(
        &self,
        name: &ServerName,
        record: &CatalogRecord,
        replaces: Option<RecordVersion>,
    ) -> Result<(), CatalogError> {
        let mut batch = RecordBatch::default();
        if replaces.is_some() {
            self.records.guard_into(&mut batch, name.as_str(), replaces);
        }
        self.records.put_into(&mut batch, name.as_str(), record)?;
        self.parts
            .store
            .write_records(batch, Deadline::within(WRITE_WITHIN))
            .await?;
        self.records.show_everywhere().await;
        Ok(())
    }

    /// Removes a catalogue with its requests. Servers that were installed from it stay.
    ///
    /// # Errors
    /// When there is no such catalogue, or the write fails.
    pub async fn remove(&self, name: &ServerName) -> Result<(), CatalogError> {
        if !self.records.remove_existing(name.as_str()).await? {
            return Err(CatalogError::NotFound(name.to_string()));
        }
        self.remove_requests(name).await?;
        self.follow().await;
        Ok(())
    }

    /// The file of a copy, for another node.
    pub async fn file(&self, id: &BlobId) -> Option<Bytes> {
        tokio::fs::read(self.path(id)).await.ok().map(Bytes::from)
    }

    fn path(&self, id: &BlobId) -> PathBuf {
        self.parts.store.folder().join(FOLDER).join(id.as_str())
    }

    fn loaded(&self, id: &BlobId) -> Option<Arc<Copy>> {
        self.copies.load().values().find(|copy| copy.id == *id).cloned()
    }

    /// Writes and opens a copy.
    async fn keep(&self, content: Bytes, expected: Option<&BlobId>) -> Result<Arc<Copy>, String> {
        let hashed = content.clone();
        let id = blocking(move || Ok(BlobId::of(&hashed))).await?;
        if expected.is_some_and(|expected| *expected != id) {
            return Err("the file is damaged".to_owned());
        }
        let (path, loaded) = (self.path(&id), self.loaded(&id));
        let write = move || {
            if std::fs::read(&path).ok().is_none_or(|known| known != content) {
                std::fs::create_dir_all(path.parent().unwrap_or(&path))?;
                let mut file = std::fs::File::create(&path)?;
                file.write_all(&content)?;
                file.sync_all()?;
            }
            loaded.map_or_else(|| Copy::open(id, &path).map(Arc::new), Ok)
        };
        blocking(write)
            .await
            .map_err(|error| format!("cannot write the copy to the disk ({error})"))
    }

    /// Opens the copy in the data folder, or that of another node.
    async fn obtain(&self, id: &BlobId) -> Option<Arc<Copy>> {
        if let Some(content) = self.file(id).await
            && let Ok(copy) = self.keep(content, Some(id)).await
        {
            return Some(copy);
        }
        let (membership, own) = (self.parts.cluster.membership(), self.parts.cluster.node_id());
        let others: Vec<_> = membership
            .eligible()
            .map(|member| member.id)
            .filter(|node| *node != own)
            .collect();
        for node in others {
            if let Ok(Some(content)) = self
                .carrier
                .get()?
                .fetch(node, id.clone(), Deadline::within(FETCH_WITHIN))
                .await
                && let Ok(copy) = self.keep(content, Some(id)).await
            {
                return Some(copy);
            }
        }
        None
    }

    /// Makes the copies those of the records. An older copy serves while a newer one is out of reach. Returns whether all are current.
    async fn follow(&self) -> bool {
        let _changing = self.changing.lock().await;
        let (mut copies, mut are_current) = (BTreeMap::new(), true);
        for (name, record) in self.all().collect::<Vec<_>>() {
            let current = match self.loaded(&record.copy) {
                None => self.obtain(&record.copy).await,
                loaded => loaded,
            };
            are_current &= current.is_some();
            let copy = current.or_else(|| self.copies.load().get(&name).cloned());
            copies.extend(copy.map(|copy| (name, copy)));
        }
        let used: Vec<_> = copies.values().map(|copy| self.path(&copy.id)).collect();
        self.copies.store(Arc::new(copies));
        let files = std::fs::read_dir(self.parts.store.folder().join(FOLDER))
            .into_iter()
            .flatten()
            .flatten();
        for unused in files.filter(|file| are_current && !used.contains(&file.path())) {
            // The next change tries again.
            let _ = tokio::fs::remove_file(unused.path()).await;
        }
        are_current
    }
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> Result<T, String> {
    let done = tokio::task::spawn_blocking(work).await.map_err(io::Error::from);
    done.and_then(|done| done).map_err(|error| error.to_string())
}

fn now() -> Timestamp {
    jiff::Timestamp::now().into()
}
