//! The handle with which the rest of the node uses documents.

mod follower;
pub(crate) mod namesakes;
pub(crate) mod sync;
pub(crate) mod upload;

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::watch;
use troupe_blobs::{BlobError, BlobOwner, BlobService, RecordedBlobs};
use troupe_cluster::ClusterHandle;
use troupe_multimodal::embedding::Embedder;
use troupe_multimodal::pool::ModelPool;
use troupe_multimodal::reranking::Reranker;
use troupe_policy::PolicyHandle;
use troupe_protocol::access::Principal;
use troupe_protocol::capacity::Capacity;
use troupe_protocol::document::{Attachment, CollectionName, Document, DocumentId};
use troupe_protocol::id::ActorPath;
use troupe_protocol::time::Timestamp;
use troupe_runtime::{ChildSpec, Deadline, Mailbox, System};
use troupe_store::{BlobId, Store, StoreError, TypedTree};

use self::follower::RecordFollower;
use super::DocumentsActor;
use super::databases::TableDatabases;
use super::error::DocumentError;
use super::files::{self, DocumentFiles};
use super::meaning::{PassageIndex, PassageSearch};
use super::parser_process::DocumentParser;
use super::record::{DocumentRecord, DocumentTrees, ProcessingStage};
use super::segments::SegmentStore;
use super::view::{DocumentEntry, DocumentsView};
use super::work::{ProcessingDependencies, ReadPicture};
use crate::handle::upload::Uploads;
use crate::remove_passed;

const MAILBOX_MESSAGES_MAX: u32 = 256;
/// Each version names the present one. Only while a view is being renewed can it take further steps, or lead in a circle.
const VERSION_STEPS_MAX: usize = 8;
/// How long a request waits for the writes of other nodes.
pub(super) const PROPAGATION_TIMEOUT: Duration = Duration::from_secs(2);
/// Timeout for fetching a file from another node.
pub(super) const FETCH_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Clone)]
pub struct DocumentServices {
    /// Stores the records.
    pub store: Store,
    pub blobs: BlobService,
    pub parser_process: DocumentParser,
    pub read_picture: ReadPicture,
    /// Computes the vectors of texts.
    pub embedder: Embedder,
    /// Tells when images can be read that could not before.
    pub model_pool: ModelPool,
    pub passages: PassageSearch,
    /// Reranks the best passages.
    pub reranker: Reranker,
    /// Knows the other nodes.
    pub cluster: ClusterHandle,
    pub capacity: Capacity,
    /// The budget of memory for indexes.
    pub index_bytes_max: usize,
    /// Knows the users, groups and keys that collections name.
    pub policy: PolicyHandle,
}

/// What the actor publishes and the handles share.
pub(super) struct DocumentsContext {
    pub tools: ProcessingDependencies,
    pub passages: Arc<dyn PassageIndex>,
    pub reranker: Reranker,
    pub cluster: ClusterHandle,
    pub capacity: Capacity,
    pub uploads: Uploads,
    pub databases: TableDatabases,
    pub view: ArcSwap<DocumentsView>,
    pub follower: Mutex<RecordFollower>,
    pub former_files: TypedTree<()>,
    recorded: RecordedBlobs<DocumentRecord, Vec<BlobId>>,
    /// Notified with each new view.
    changes: watch::Sender<()>,
}

impl DocumentsContext {
    pub fn publish(&self, view: DocumentsView) {
        let view = Arc::new(view);
        let before = self.view.swap(Arc::clone(&view));
        // Some keys list the tools for documents only while there is one.
        if before.documents.is_empty() != view.documents.is_empty() {
            view.policy.announce_list_change();
        }
        self.changes.send_replace(());
    }

    /// Notified whenever a document may have changed.
    pub fn changes(&self) -> watch::Receiver<()> {
        self.changes.subscribe()
    }

    /// Begins to load the reranking model if there are documents. The embedding model goes first, because the node itself needs it.
    pub async fn load_reranker(&self) {
        self.tools.embedder.settled().await;
        let view = self.view.load_full();
        if view.documents.values().any(|entry| !entry.record.is_produced()) {
            self.reranker.start_loading();
        }
    }
}

impl BlobOwner for DocumentsContext {
    /// The records decide, because the view may lag behind them.
    fn placed(&self) -> Result<HashSet<BlobId>, BlobError> {
        self.recorded
            .read(|by_key| by_key.values().flatten().cloned().collect())
    }
}

/// Documents. Cheap to clone. Reads use the published view and do not wait for the actor.
#[derive(Clone)]
pub struct DocumentsHandle {
    pub(super) shared: Arc<DocumentsContext>,
}

impl std::fmt::Debug for DocumentsHandle {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "DocumentsHandle({} documents)",
            self.shared.view.load().documents.len()
        )
    }
}

impl DocumentsHandle {
    /// Whether the principal can see a document with this name, path or ID, or any at all.
    pub fn has(&self, principal: &Principal, name: Option<&str>) -> bool {
        let view = self.view();
        if let Some(Ok(id)) = name.map(str::parse::<DocumentId>) {
            return view.readable(principal).any(|entry| entry.record.id == id);
        }
        let mut visible = view.visible(principal);
        visible.any(|entry| {
            let names = [
                entry.record.name.as_str(),
                entry.record.title(),
                &entry.record.address(),
            ];
            name.is_none_or(|name| names.iter().any(|known| known.eq_ignore_ascii_case(name)))
        })
    }

    /// The handle, and the actor at `path`, before its start.
    ///
    /// # Errors
    /// When the store cannot be read.
    pub fn build(
        system: &System,
        path: ActorPath,
        services: DocumentServices,
    ) -> Result<(Self, ChildSpec), StoreError> {
        let DocumentServices {
            model_pool,
            store,
            blobs,
            parser_process,
            read_picture,
            embedder,
            passages: PassageSearch(passages),
            reranker,
            cluster,
            capacity,
            index_bytes_max,
            policy,
        } = services;
        let files = DocumentFiles {
            blobs: blobs.clone(),
            cluster: cluster.clone(),
        };
        let tools = ProcessingDependencies {
            trees: DocumentTrees::open(&store),
            segments: SegmentStore::new(
                files.clone(),
                Arc::clone(&passages),
                embedder.clone(),
                index_bytes_max,
            ),
            files,
            parser_process,
            read_picture,
            embedder,
            model_pool,
        };
        let follower = Mutex::new(RecordFollower::new(tools.trees.follow()));
        // Requests before the start of the actor need a view, too.
        let (documents, collections) = tools.trees.read()?;
        let empty = DocumentsView {
            policy,
            ..DocumentsView::default()
        };
        let view = empty.renewed(documents, collections);
        let shared = Arc::new(DocumentsContext {
            former_files: files::open_former_tree(&store)?,
            recorded: tools.trees.recorded_blobs(),
            tools,
            passages,
            reranker,
            cluster,
            capacity,
            uploads: Uploads::default(),
            databases: TableDatabases::default(),
            follower,
            view: ArcSwap::from_pointee(view),
            changes: watch::Sender::new(()),
        });
        blobs.register(Arc::<DocumentsContext>::downgrade(&shared));
        let mailbox = Mailbox::new(system, path, MAILBOX_MESSAGES_MAX);
        let of_actor = Arc::clone(&shared);
        let child = ChildSpec::actor(mailbox, move || DocumentsActor::new(Arc::clone(&of_actor)));
        shared.register_view();
        Ok((Self { shared }, child))
    }

    /// The number of documents of all people.
    pub fn count(&self) -> usize {
        self.view().present().count()
    }

    /// Whether any person has a document.
    pub fn has_any(&self) -> bool {
        !self.view().documents.is_empty()
    }

    /// The reranking model, which conversations use too.
    pub fn reranker(&self) -> &Reranker {
        &self.shared.reranker
    }

    /// The documents that the principal may search, latest first.
    pub fn list(&self, collection: Option<&CollectionName>, principal: &Principal) -> Vec<Document> {
        let view = self.view();
        let wanted = view
            .visible(principal)
            .filter(|entry| collection.is_none_or(|wanted| entry.record.collection == *wanted));
        wanted.map(|entry| entry.shown()).collect()
    }

    /// The documents of all principals, latest first. Only for an administrator's explicit request, which the caller audits.
    pub fn list_all(&self, collection: Option<&CollectionName>) -> Vec<Document> {
        let view = self.view();
        let wanted = view
            .staying()
            .rev()
            .filter(|entry| collection.is_none_or(|wanted| entry.record.collection == *wanted));
        wanted.map(|entry| entry.shown()).collect()
    }

    /// A document, also a replaced version. Starts reading it if it is an unread file of a conversation.
    ///
    /// # Errors
    /// When the principal cannot see such a document.
    pub async fn get(&self, id: DocumentId, principal: &Principal) -> Result<Document, DocumentError> {
        let entry = self.version(id, principal).await?;
        self.start_reading(&entry.record).await?;
        Ok(entry.shown())
    }

    /// The [identity](Principal::identity) of the principal that added a document.
    pub fn owner_of(&self, id: DocumentId) -> Option<String> {
        let view = self.view();
        let entry = view.documents.get(&id)?;
        Some(entry.record.giver.identity().to_owned())
    }

    /// The [identity](Principal::identity) of the principal that owns a collection.
    pub fn owner_of_collection(&self, name: &CollectionName) -> Option<String> {
        let view = self.view();
        let collection = view.collections.get(name)?;
        Some(collection.owner.identity().to_owned())
    }

    /// Whether the document is in a collection that its giver, the principal, may no longer read.
    pub fn is_withdrawn(&self, id: DocumentId, principal: &Principal) -> bool {
        let view = self.view();
        let entry = view.documents.get(&id);
        entry.is_some_and(|entry| entry.record.follows_rights && !view.shows(&entry.record, principal))
    }

    /// A document with its original file, also a replaced version.
    ///
    /// # Errors
    /// When the principal cannot see such a document, or no reachable node has its file.
    pub async fn file(
        &self,
        id: DocumentId,
        principal: &Principal,
    ) -> Result<(Document, Bytes), DocumentError> {
        let entry = self.version(id, principal).await?;
        self.file_of(&entry).await
    }

    /// As [`file`](Self::file), for any owner. Only for an administrator's explicit request, which the caller audits.
    ///
    /// # Errors
    /// When there is no such document, or no reachable node has its file.
    pub async fn file_of_any(&self, id: DocumentId) -> Result<(Document, Bytes), DocumentError> {
        let entry = self.entry_where(id, |_, _| true).await?;
        self.file_of(&entry).await
    }

    async fn file_of(&self, entry: &DocumentEntry) -> Result<(Document, Bytes), DocumentError> {
        let deadline = Deadline::within(FETCH_TIMEOUT);
        let file = self.shared.tools.files.get(&entry.record.file, deadline).await?;
        Ok((entry.shown(), file))
    }

    /// Removes a document with all its versions and everything derived from them. Its files are deleted from all nodes soon after.
    ///
    /// # Errors
    /// When the principal may neither see nor remove such a document, or may see but not remove it.
    pub async fn remove(&self, id: DocumentId, principal: &Principal) -> Result<(), DocumentError> {
        let is_known = |view: &DocumentsView, record: &DocumentRecord| {
            view.shows(record, principal) || view.may_remove(record, principal)
        };
        let entry = self.entry_where(id, is_known).await?;
        let view = self.view();
        let collection = &entry.record.collection;
        // The present version goes, too, and it may be another person's.
        let present_id = entry.record.replaced_by().unwrap_or(id);
        let present = view.documents.get(&present_id).unwrap_or(&entry);
        if !view.may_remove(&entry.record, principal) || !view.may_remove(&present.record, principal) {
            return Err(DocumentError::ForeignCollection(collection.clone()));
        }
        // A folder that is mirrored may be empty for a moment, and must not lose its collection.
        let mut others = view.present().filter(|other| other.record.id != present_id);
        let is_last = present.record.path().is_none()
            && !collection.is_personal()
            && !others.any(|other| other.record.collection == *collection);
        self.shared.tools.trees.remove(&entry.record, is_last).await?;
        self.shared.refresh_view()?;
        Ok(())
    }

    /// Waits until these documents are read, and returns them.
    ///
    /// # Errors
    /// When the principal cannot see a document, or it cannot be read or is not ready in time.
    pub async fn ready(
        &self,
        ids: &[DocumentId],
        principal: &Principal,
        deadline: Deadline,
    ) -> Result<Vec<Document>, DocumentError> {
        let mut changes = self.changes();
        loop {
            changes.mark_unchanged();
            let mut documents = Vec::new();
            for id in ids {
                documents.push(self.entry_to_read(*id, principal).await?.shown());
            }
            let unfinished = documents.iter().find(|document| !document.status.is_final());
            let Some(unfinished) = unfinished else {
                return Ok(documents);
            };
            let name = unfinished.name.clone();
            let changed = tokio::time::timeout_at(deadline.instant(), changes.changed()).await;
            if !matches!(changed, Ok(Ok(()))) {
                return Err(DocumentError::NotReady(name));
            }
        }
    }

    /// These documents as attachments of a question.
    ///
    /// # Errors
    /// When the principal cannot see a document.
    pub async fn attachments(
        &self,
        ids: &[DocumentId],
        principal: &Principal,
    ) -> Result<Vec<Attachment>, DocumentError> {
        let mut attachments = Vec::new();
        for id in ids {
            let document = self.entry_to_read(*id, principal).await?.shown();
            attachments.push(Attachment {
                id: document.id,
                name: document.name,
                media_type: document.media_type,
            });
        }
        Ok(attachments)
    }

    /// Notified whenever a document may have changed.
    pub fn changes(&self) -> watch::Receiver<()> {
        self.shared.changes()
    }

    pub(super) fn view(&self) -> Arc<DocumentsView> {
        self.shared.view.load_full()
    }

    /// The version with this ID, if the principal may see it. Only for what a citation opens; all else uses [`entry`](Self::entry).
    pub(super) async fn version(
        &self,
        id: DocumentId,
        principal: &Principal,
    ) -> Result<Arc<DocumentEntry>, DocumentError> {
        self.entry_where(id, |view, record| view.shows(record, principal))
            .await
    }

    /// The present version of a document that the principal may see.
    pub(super) async fn entry(
        &self,
        id: DocumentId,
        principal: &Principal,
    ) -> Result<Arc<DocumentEntry>, DocumentError> {
        let mut entry = self.version(id, principal).await?;
        for _ in 0..VERSION_STEPS_MAX {
            let Some(present) = entry.record.replaced_by() else {
                return Ok(entry);
            };
            entry = self.version(present, principal).await?;
        }
        Err(DocumentError::NotReady(entry.record.name.clone()))
    }

    /// As [`entry`](Self::entry), for a request that needs the content.
    pub(super) async fn entry_to_read(
        &self,
        id: DocumentId,
        principal: &Principal,
    ) -> Result<Arc<DocumentEntry>, DocumentError> {
        let entry = self.entry(id, principal).await?;
        self.start_reading(&entry.record).await?;
        Ok(entry)
    }

    async fn start_reading(&self, record: &DocumentRecord) -> Result<(), DocumentError> {
        if record.stage == ProcessingStage::Unread {
            let start = |record: &mut DocumentRecord| {
                if record.stage == ProcessingStage::Unread {
                    record.stage = ProcessingStage::Reading { progress: 0.0 };
                }
            };
            self.shared.tools.trees.change(record.id, start).await?;
        }
        Ok(())
    }

    /// A version with its index, if it has one.
    pub(super) async fn with_index(
        &self,
        entry: &DocumentEntry,
    ) -> Result<Arc<DocumentEntry>, DocumentError> {
        let mut entry = entry.clone();
        if let Some(derived) = entry.record.derived() {
            let segments = &self.shared.tools.segments;
            let loaded = segments.load(&segments.describe(derived)).await;
            entry.segment =
                Some(loaded.map_err(|_| DocumentError::IndexUnavailable(entry.record.cited_name()))?);
        }
        Ok(Arc::new(entry))
    }

    /// A document that passes a check. Waits for a document that another node has just accepted.
    async fn entry_where(
        &self,
        id: DocumentId,
        is_allowed: impl Fn(&DocumentsView, &DocumentRecord) -> bool,
    ) -> Result<Arc<DocumentEntry>, DocumentError> {
        let find = || {
            let view = self.view();
            let entry = view.documents.get(&id).cloned();
            entry.filter(|entry| is_allowed(&view, &entry.record))
        };
        if let Some(entry) = find() {
            return Ok(entry);
        }
        if self.shared.cluster.membership().members.len() > 1 {
            let deadline = Deadline::within(PROPAGATION_TIMEOUT);
            // Without a majority, only the local view is available.
            if self.shared.tools.trees.linearize(deadline).await.is_ok() && self.shared.tools.trees.has(id)? {
                self.shared.refresh_view()?;
            }
        }
        find().ok_or(DocumentError::NotFound(id))
    }

    /// Removes the expired documents that are assigned to this node, ahead of the timer.
    pub async fn remove_expired(&self, now: Timestamp) {
        remove_passed(&self.shared, now).await;
    }
}
