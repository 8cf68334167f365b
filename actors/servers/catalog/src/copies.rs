//! The copies of this node: their files, and how they follow the records. No file is in memory as a whole.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use troupe_protocol::id::NodeId;
use troupe_protocol::server::ServerName;
use troupe_protocol::server::catalog::OFFICIAL_REGISTRY;
use troupe_runtime::Deadline;
use troupe_store::BlobId;

use crate::copy::Copy;
use crate::draft::Draft;
use crate::{CatalogRecord, Catalogs, blocking, builtin};

const FOLDER: &str = "catalogs";
const FETCH_WITHIN: Duration = Duration::from_secs(60);

/// Brings copies from other nodes.
pub trait CopyCarrier: Send + Sync {
    /// Writes the copy that a node has into a new file.
    fn download(
        &self,
        from: NodeId,
        id: BlobId,
        to: PathBuf,
        deadline: Deadline,
    ) -> BoxFuture<'static, Result<(), String>>;
}

/// A copy from a file.
#[derive(Clone)]
pub(super) struct Held {
    id: BlobId,
    pub copy: Arc<Copy>,
    is_partial: bool,
}

impl Held {
    fn new(record: &CatalogRecord, copy: Arc<Copy>) -> Self {
        Self {
            id: record.copy.clone(),
            copy,
            is_partial: record.unread.is_some(),
        }
    }
}

/// A catalogue as this node can read it.
pub(super) struct Opened {
    pub name: ServerName,
    pub copy: Option<Arc<Copy>>,
    /// Whether entries or versions may be missing; also without a copy.
    pub is_partial: bool,
    /// Whether it is the official registry, in which anyone can publish.
    pub is_official: bool,
}

impl Catalogs {
    /// Sets how copies are fetched from other nodes.
    pub fn set_carrier(&self, carrier: Arc<dyn CopyCarrier>) {
        self.carrier.get_or_init(|| carrier);
    }

    pub(super) fn open(&self, name: ServerName, record: &CatalogRecord) -> Opened {
        let (copy, is_partial) = match self.copies.load().get(&name) {
            _ if record.is_builtin => (builtin::COPY.as_ref().cloned(), false),
            Some(held) => (Some(Arc::clone(&held.copy)), held.is_partial),
            None => (None, true),
        };
        let official = format!("{OFFICIAL_REGISTRY}/");
        Opened {
            name,
            copy,
            is_partial,
            is_official: record
                .source
                .as_ref()
                .is_some_and(|source| source.url.starts_with(&official)),
        }
    }

    /// The file of a copy, for another node.
    pub async fn file(&self, id: &BlobId) -> Option<tokio::fs::File> {
        tokio::fs::File::open(self.path(id)).await.ok()
    }

    fn folder(&self) -> PathBuf {
        self.parts.store.folder().join(FOLDER)
    }

    pub(super) fn path(&self, id: &BlobId) -> PathBuf {
        self.folder().join(id.as_str())
    }

    pub(super) fn loaded(&self, id: &BlobId) -> Option<Arc<Copy>> {
        let copies = self.copies.load();
        let held = copies.values().find(|held| held.id == *id)?;
        Some(Arc::clone(&held.copy))
    }

    /// Needs the lock `changing`.
    pub(super) fn serve(&self, name: &ServerName, record: &CatalogRecord, copy: Arc<Copy>) {
        let mut copies = BTreeMap::clone(&self.copies.load());
        copies.insert(name.clone(), Held::new(record, copy));
        self.copies.store(Arc::new(copies));
    }

    /// Writes and opens a copy. Needs the lock `changing`.
    pub(super) async fn keep_draft(&self, draft: Draft) -> Result<(BlobId, Arc<Copy>), String> {
        let write = |path: PathBuf| blocking(move || draft.write_to(File::create(path)?));
        let kept = self.keep(write).await;
        kept.map_err(|error| format!("cannot write the copy ({error})"))
    }

    /// Has a file written, names it by its hash, and opens it.
    async fn keep<F: Future<Output = Result<(), String>>>(
        &self,
        write: impl FnOnce(PathBuf) -> F,
    ) -> Result<(BlobId, Arc<Copy>), String> {
        let folder = self.folder();
        let unfinished = folder.join(format!("unfinished-{:016x}", fastrand::u64(..)));
        tokio::fs::create_dir_all(&folder)
            .await
            .map_err(|error| error.to_string())?;
        let (written, path) = (write(unfinished.clone()).await, unfinished.clone());
        let named = blocking(move || {
            written.map_err(std::io::Error::other)?;
            let file = File::open(&path)?;
            file.sync_all()?;
            let id = BlobId::of_reader(file)?;
            fs::rename(&path, folder.join(id.as_str()))?;
            Ok(id)
        })
        .await;
        // Only a failure leaves it.
        let _ = tokio::fs::remove_file(unfinished).await;
        let id = named?;
        let copy = match self.loaded(&id) {
            Some(copy) => copy,
            None => self.open_file(&id).await?,
        };
        Ok((id, copy))
    }

    async fn open_file(&self, id: &BlobId) -> Result<Arc<Copy>, String> {
        let path = self.path(id);
        blocking(move || Copy::open(Box::new(File::open(path)?), false).map(Arc::new)).await
    }

    /// Opens the copy in the data folder, or that of another node.
    async fn obtain(&self, id: &BlobId) -> Option<Arc<Copy>> {
        let path = self.path(id);
        let own_file = blocking(move || BlobId::of_reader(File::open(path)?)).await;
        if own_file.is_ok_and(|found| found == *id) {
            return self.open_file(id).await.ok();
        }
        let (membership, own) = (self.parts.cluster.membership(), self.parts.cluster.node_id());
        let others: Vec<_> = membership
            .eligible()
            .map(|member| member.id)
            .filter(|node| *node != own)
            .collect();
        for node in others {
            let carrier = self.carrier.get()?;
            let download = |path| carrier.download(node, id.clone(), path, Deadline::within(FETCH_WITHIN));
            if let Ok((fetched, copy)) = self.keep(download).await
                && fetched == *id
            {
                return Some(copy);
            }
        }
        None
    }

    /// Makes the copies those of the records. An older copy serves while a newer one is out of reach. Returns whether all are current.
    pub async fn follow(&self) -> bool {
        let _changing = self.changing.lock().await;
        let (mut copies, mut are_current) = (BTreeMap::new(), true);
        let mut records: Vec<_> = self.all().collect();
        records.retain(|(_, record)| !record.is_builtin);
        let mut used: Vec<_> = records
            .iter()
            .map(|(_, record)| self.path(&record.copy))
            .collect();
        for (name, record) in records {
            let current = match self.loaded(&record.copy) {
                None => self.obtain(&record.copy).await,
                loaded => loaded,
            };
            are_current &= current.is_some();
            let held = current.map(|copy| Held::new(&record, copy));
            if let Some(held) = held.or_else(|| self.copies.load().get(&name).cloned()) {
                used.push(self.path(&held.id));
                copies.insert(name, held);
            }
        }
        self.copies.store(Arc::new(copies));
        for file in fs::read_dir(self.folder()).into_iter().flatten().flatten() {
            if !used.contains(&file.path()) {
                // The next change tries again.
                let _ = tokio::fs::remove_file(file.path()).await;
            }
        }
        are_current
    }
}
