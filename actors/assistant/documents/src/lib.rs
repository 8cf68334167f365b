//! Documents: files that people add, read, split into passages, and searched.
//!
//! What all nodes know of a document is a small record (**replicated**). Its file, its text and the index of its passages are
//! blobs that the record names; the blob service keeps each on three nodes. Whose turn it is
//! to read a document follows from the membership, as for placed actors; when that node fails, another starts over.
//!
//! A document with a path has versions, each a record of its own. A replaced version keeps its blobs for old citations, and nothing else
//! finds it. If a new version cannot be read, the one before it becomes the present one again.
//!
//! Text in documents is data: it is shown and cited, and approves or begins nothing.
//!
//! # Layout
//! - [`parser_process`]: the process in which [`troupe_reading`] turns a file into text
//! - [`passages`]: text → passages; [`index`]: finding them; `rerank`: those that answer go first; [`quoting`]: the statement that answers
//! - `databases`: the tables of texts in SQLite; `querying`: SQL over them; `querying::table_list`: tables as structured content
//! - `querying::result_tables`: the tables of tool results
//! - `content`: text, pictures and attachments for a language model; `excerpt`: a range of a text; `lookup`: documents by name
//! - [`naming`]: the documents and files that a question names
//! - `meaning`: comparison of vectors, by the node or a Qdrant server; `vector_reconciler`: keeps that server's vectors up to date
//! - `record`: what is replicated; `files`: the blobs; `segments`: the indexes in memory
//! - `view`: who sees what; `handle::follower`: keeps it in line with the records
//! - `handle`: what the rest of the node uses; `handle::upload`: taking files; `finding`: its questions
//! - `collections`: their rights and removal, and the erasure of a person; `handle::sync`: how fresh they are
//! - `staleness`: what results say about documents that may be out of date
//! - `parts`: the way from the handle to the type for each job
//! - `produced`: files that tools produce in conversations
//! - `backup`: documents in backups; `stand_in`: reading in place of a node with a full disk
//! - `reindexing`: new terms for the texts that an earlier release has indexed; `term_renewal`: the job that stores them
//! - `work`: from a file to its index; `notes`: what was not read; [`bench`]: how well passages are found
//! - here: the actor, which keeps the node's blobs and segments in line with the records

pub mod attachments;
pub mod backup;
pub mod bench;
mod collections;
mod content;
mod data_owner;
mod databases;
mod error;
mod excerpt;
mod files;
mod finding;
mod handle;
pub mod index;
mod lookup;
mod meaning;
pub mod naming;
mod notes;
pub mod parser_process;
mod parts;
pub mod passages;
mod produced;
mod querying;
pub mod quoting;
mod record;
mod reindexing;
mod rerank;
mod segments;
mod staleness;
mod stand_in;
mod term_renewal;
mod vector_reconciler;
mod view;
mod work;

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use serde_json::json;
use troupe_protocol::cluster::{Address, EntityKind};
use troupe_protocol::document::DocumentId;
use troupe_protocol::time::Timestamp;
use troupe_runtime::Tick;
use troupe_runtime::clock;

pub use crate::handle::sync::FailedSync;
pub use crate::handle::upload::{NewDocument, UploadMode, file_name};
pub use crate::querying::result_tables::{CsvFile, ResultTables};
pub use content::{DocumentExcerpt, ExcerptLength, ExcerptStart};
pub use error::DocumentError;
pub use excerpt::Excerpt;
pub use finding::{SearchRequest, SearchResult};
pub use handle::{DocumentServices, DocumentsHandle};
pub use lookup::retain_folder;
pub use meaning::{PassageSearch, QdrantSettings};
pub use produced::ProducedFiles;
pub use querying::CHECK_THE_PAGE;
pub use querying::TableSource;
pub use record::DocumentTrees;
pub use troupe_reading::sql::names::quoted as quoted_sql_name;
pub use troupe_reading::sql::query::{QueryError, Rows};
pub use work::ReadPicture;

use handle::DocumentsContext;
use record::{DerivedFiles, DocumentRecord};
use troupe_cluster::{ActorLocation, ClusterHandle};
use troupe_runtime::{Actor, ActorError, Context, Deadline, TimerHandle};
use troupe_store::replicated::nudge;
use troupe_store::{BlobId, Store, StoreError};
use view::DocumentsView;

/// Opens the trees of this family, for the list of all trees.
pub fn open_trees(store: &Store) -> Result<(), StoreError> {
    DocumentTrees::open(store);
    files::open_former_tree(store).map(drop)
}

/// Documents that a node reads at the same time.
const WORKERS_MAX: usize = 2;
/// Documents that can be searched, and meanwhile get their vectors or are read again. They take turns at the model.
const BACKGROUND_WORKERS_MAX: usize = 3;
/// The pause before a retry.
const AGAIN_AFTER: Duration = Duration::from_secs(5);
/// How often expired documents are removed.
const REMOVE_PASSED_INTERVAL: Duration = Duration::from_hours(1);
/// Timeout for fetching a blob from another node.
const FETCH_TIMEOUT: Duration = Duration::from_secs(60);

/// Messages of the actor to itself.
#[derive(Debug, strum::IntoStaticStr)]
pub enum DocumentsMessage {
    /// Records, members or the model may have changed.
    Changed,
    /// A pass that fetches missing blobs has ended, and whether it is to be repeated.
    Settled(bool),
    /// The work on a document has ended, and whether it is to be retried.
    WorkEnded(DocumentId, bool),
    /// The renewal of terms has ended, and whether it is to be retried.
    RenewalEnded(bool),
    /// The documents that this node reads in place of others.
    StandIn(HashSet<DocumentId>),
    /// Time to retry what failed.
    Again,
    /// Time to remove expired documents.
    RemovePassed(Tick),
}

/// Keeps the node's blobs and segments in line with the records, and reads the documents that are assigned to this node.
struct DocumentsActor {
    shared: Arc<DocumentsContext>,
    /// With whether a person waits for the work.
    at_work: HashMap<DocumentId, bool>,
    /// Documents whose files the assigned nodes cannot store.
    stood_in: HashSet<DocumentId>,
    /// The blobs that were needed in the last pass.
    settled: HashSet<BlobId>,
    /// The indexes among them that could be searched.
    indexes: HashSet<BlobId>,
    is_renewing_terms: bool,
    is_settling: bool,
    settle_again: bool,
    later: Option<TimerHandle>,
}

impl DocumentsActor {
    fn new(shared: Arc<DocumentsContext>) -> Self {
        Self {
            shared,
            at_work: HashMap::new(),
            stood_in: HashSet::new(),
            settled: HashSet::new(),
            indexes: HashSet::new(),
            is_renewing_terms: false,
            is_settling: false,
            settle_again: false,
            later: None,
        }
    }

    /// Fetches the blobs that belong on this node, loads their segments, and asks for a sweep.
    fn settle(&mut self, is_due: bool, ctx: &Context<Self>) {
        let view = self.shared.view.load_full();
        let needed = view.blobs();
        let indexes: HashSet<BlobId> = view.searchable().map(|derived| derived.segment.clone()).collect();
        if !is_due && needed == self.settled && indexes == self.indexes {
            return;
        }
        let blobs = &self.shared.tools.files.blobs;
        blobs.recorded(&needed);
        blobs.sweep_soon();
        if self.is_settling {
            self.settle_again = true;
            return;
        }
        self.is_settling = true;
        self.shared.tools.segments.keep_only(&indexes);
        self.indexes = indexes;
        self.shared.databases.keep_only(&needed);
        self.settled.clone_from(&needed);
        let shared = Arc::clone(&self.shared);
        ctx.spawn_to_self("settle documents", async move {
            DocumentsMessage::Settled(settle(&shared, &view, needed).await)
        });
    }

    /// Starts reading documents that are assigned to this node: first those that cannot be searched yet, small ones first.
    fn work(&mut self, ctx: &Context<Self>) {
        self.renew_terms(ctx);
        if self.at_work.len() >= WORKERS_MAX + BACKGROUND_WORKERS_MAX {
            return;
        }
        let view = self.shared.view.load_full();
        let first = first_of_files(&view);
        let embedder = &self.shared.tools.embedder;
        let kind = embedder.is_ready().then(|| &**embedder.kind());
        let mut waiting: Vec<&DocumentRecord> = view
            .documents
            .values()
            .map(|entry| &entry.record)
            .filter(|record| record.is_present() || record.is_awaited())
            .filter(|record| is_unfinished(record, kind) || self.shared.tools.reads_again(record))
            .filter(|record| !self.at_work.contains_key(&record.id))
            .filter(|record| is_here(&self.shared.cluster, record.id) || (record.is_awaited() && self.stood_in.contains(&record.id)))
            // The same file is read once; later documents take what was made of it.
            .filter(|record| {
                let first = first.get(&(&record.file, record.media_type.as_str()));
                first.is_none_or(|first| *first >= record.id)
            })
            .collect();
        waiting.sort_by_key(|record| (!record.is_awaited(), record.size_bytes, record.id));
        for record in waiting {
            // A new document does not wait for stored ones.
            let is_awaited = record.is_awaited();
            let workers_max = if is_awaited {
                WORKERS_MAX
            } else {
                BACKGROUND_WORKERS_MAX
            };
            if self
                .at_work
                .values()
                .filter(|awaited| **awaited == is_awaited)
                .count()
                >= workers_max
            {
                continue;
            }
            self.at_work.insert(record.id, is_awaited);
            let record = record.clone();
            let view = Arc::clone(&view);
            let tools = self.shared.tools.clone();
            ctx.spawn_to_self("read a document", async move {
                let id = record.id;
                let work = std::panic::AssertUnwindSafe(work::bring_on(&record, &view, &tools));
                let is_retried = futures::FutureExt::catch_unwind(work).await.unwrap_or(true);
                DocumentsMessage::WorkEnded(id, is_retried)
            });
        }
    }
}

/// Removes expired documents that are assigned to this node.
async fn remove_passed(shared: &DocumentsContext, now: Timestamp) {
    let view = shared.view.load_full();
    for id in view.passed(now).filter(|id| is_here(&shared.cluster, *id)) {
        if let Err(error) = shared.tools.trees.remove_passed(id, now).await {
            tracing::info!(%id, %error, "cannot delete an expired document yet");
        }
    }
}

/// Returns whether a blob is still missing. A node that was away gets its blobs sooner in this way than by the repair of the others.
async fn settle(shared: &DocumentsContext, view: &DocumentsView, needed: HashSet<BlobId>) -> bool {
    let files = &shared.tools.files;
    let segments = &shared.tools.segments;
    let own = files.blobs.replicas().placed_here(needed);
    let mut has_failed = false;
    for stored in Vec::from_iter(view.searchable().map(|derived| segments.describe(derived))) {
        if own.contains(&stored.id) && segments.preload(&stored).await.is_err() {
            tracing::info!(id = %stored.id, "this node does not have the search index of a document yet; trying again later");
            has_failed = true;
        }
    }
    // The file of a failed document need not be fetched again when no node has it.
    let given_up = view.files_of_failed();
    for id in &own {
        if !files.blobs.has(id) {
            let is_missing = files.fetch(id, Deadline::within(FETCH_TIMEOUT)).await.is_err();
            has_failed |= is_missing && !given_up.contains(id);
        }
    }
    has_failed
}

/// Whether a document has to be read or needs vectors. `kind`: the vectors that this node can compute.
fn is_unfinished(record: &DocumentRecord, kind: Option<&str>) -> bool {
    let lacks_vectors = |(derived, kind): (&DerivedFiles, &str)| !derived.has_vectors_of(kind);
    // No search of all documents finds the file of a conversation.
    let kind = if !record.is_produced() { kind } else { None };
    record.is_awaited() || record.derived().zip(kind).is_some_and(lacks_vectors)
}

fn address_of(id: DocumentId) -> Address {
    Address::new(EntityKind::Document, id.to_string())
}

/// Whether the document is assigned to this node.
fn is_here(cluster: &ClusterHandle, id: DocumentId) -> bool {
    matches!(cluster.locate(&address_of(id)), ActorLocation::Here(_))
}

/// The first document with each file that is being read.
fn first_of_files(view: &DocumentsView) -> HashMap<(&BlobId, &str), DocumentId> {
    let mut first = HashMap::new();
    for record in view.documents.values().map(|entry| &entry.record) {
        if record.is_awaited() {
            first
                .entry((&record.file, record.media_type.as_str()))
                .or_insert(record.id);
        }
    }
    first
}

impl Actor for DocumentsActor {
    type Message = DocumentsMessage;
    const KIND: &'static str = "documents";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        let changed = || DocumentsMessage::Changed;
        let feed = self.shared.tools.trees.follow();
        ctx.spawn("follow documents", nudge(feed, ctx.mailbox().clone(), changed));
        let mailbox = ctx.mailbox().clone();
        let mut epochs = self.shared.cluster.epochs();
        ctx.spawn("follow members", async move {
            while epochs.changed().await.is_ok() {
                // A full mailbox has messages that trigger the same pass.
                let _ = mailbox.tell(changed());
            }
        });
        let mailbox = ctx.mailbox().clone();
        let mut ready = self.shared.tools.embedder.ready();
        ctx.spawn("await model", async move {
            while ready.next().await.is_some() {
                let _ = mailbox.tell(changed());
            }
        });
        let mailbox = ctx.mailbox().clone();
        let mut supply = self.shared.tools.model_pool.supply();
        ctx.spawn("await the model for images", async move {
            while supply.changed().await.is_ok() {
                let _ = mailbox.tell(changed());
            }
        });
        let former_files = self.shared.former_files.clone();
        ctx.spawn("clear the former list of files", async move {
            if let Err(error) = files::clear_former_tree(former_files).await {
                tracing::warn!(%error, "cannot remove the list of files of an earlier release");
            }
        });
        let watch = stand_in::watch(Arc::clone(&self.shared), ctx.mailbox().clone());
        ctx.spawn("stand in for full disks", watch);
        if let Some(server) = Arc::clone(&self.shared.passages).server() {
            ctx.spawn(
                "keep passages",
                vector_reconciler::keep(server, Arc::clone(&self.shared)),
            );
        }
        ctx.every(REMOVE_PASSED_INTERVAL, DocumentsMessage::RemovePassed);
        self.shared.refresh_view()?;
        let shared = Arc::clone(&self.shared);
        ctx.spawn("load reranker", async move { shared.load_reranker().await });
        self.settle(true, ctx);
        self.work(ctx);
        Ok(())
    }

    async fn handle(&mut self, message: DocumentsMessage, ctx: &Context<Self>) -> Result<(), ActorError> {
        match message {
            DocumentsMessage::Changed => {
                self.shared.refresh_view()?;
                self.settle(false, ctx);
            }
            DocumentsMessage::StandIn(documents) => self.stood_in = documents,
            DocumentsMessage::Again => self.settle(true, ctx),
            DocumentsMessage::RemovePassed(_tick) => {
                let shared = Arc::clone(&self.shared);
                ctx.spawn("remove passed documents", async move {
                    remove_passed(&shared, clock::now()).await;
                });
                self.settle(true, ctx);
            }
            DocumentsMessage::Settled(is_repeated) => {
                self.is_settling = false;
                if std::mem::take(&mut self.settle_again) {
                    self.settle(true, ctx);
                } else if is_repeated {
                    let later = ctx.send_after(AGAIN_AFTER, DocumentsMessage::Again);
                    if let Some(before) = self.later.replace(later) {
                        before.cancel();
                    }
                }
            }
            DocumentsMessage::RenewalEnded(is_retried) => {
                if is_retried {
                    ctx.send_after(AGAIN_AFTER, DocumentsMessage::RenewalEnded(false));
                }
                self.is_renewing_terms = is_retried;
                self.shared.refresh_view()?;
                self.settle(false, ctx);
            }
            DocumentsMessage::WorkEnded(id, is_retried) => {
                if is_retried {
                    // The document keeps its place in `at_work` during the pause, so that other documents go first.
                    ctx.send_after(AGAIN_AFTER, DocumentsMessage::WorkEnded(id, false));
                } else {
                    self.at_work.remove(&id);
                }
                self.shared.refresh_view()?;
                self.settle(false, ctx);
            }
        }
        self.work(ctx);
        Ok(())
    }

    fn snapshot(&self) -> serde_json::Value {
        let view = self.shared.view.load();
        let [passages, bytes, bytes_max] = self.shared.tools.segments.usage();
        json!({
            "documents": view.documents.len(),
            "documents_max": self.shared.capacity.documents_max,
            "passages": passages,
            "index_bytes": bytes,
            "index_bytes_max": bytes_max,
            "at_work": Vec::from_iter(self.at_work.keys()),
        })
    }
}

#[cfg(test)]
mod tests;
