//! The replicated trees that hold the records of documents and collections.

use troupe_protocol::document::{CollectionName, DocumentId};
use troupe_protocol::time::Timestamp;
use troupe_runtime::Deadline;
use troupe_store::replicated::{RecordKey, WRITE_WITHIN};
use troupe_store::{RecordBatch, ReplicatedTree, Store, StoreError, TreeFeed, WriteError};

use super::{CollectionRecord, DocumentRecord, Stage};

pub const DOCUMENTS_TREE: &str = "documents";
const COLLECTIONS_TREE: &str = "document_collections";
const SCHEMA_VERSION: u16 = 1;
/// Attempts of a change when another writer changes the record at the same time.
const CHANGE_TRIES: u32 = 5;

/// A changed record: its key and its new value.
#[expect(clippy::large_enum_variant, reason = "there is one at a time")]
pub enum Changed {
    Document(Option<DocumentId>, Option<DocumentRecord>),
    Collection(Option<CollectionName>, Option<CollectionRecord>),
}

/// The trees of documents. Cheap to clone.
#[derive(Clone)]
pub struct DocumentTrees {
    store: Store,
    documents: ReplicatedTree<DocumentRecord>,
    collections: ReplicatedTree<CollectionRecord>,
}

impl DocumentTrees {
    /// Opens the trees in this store.
    pub fn open(store: &Store) -> Self {
        Self {
            store: store.clone(),
            documents: store.replicated(DOCUMENTS_TREE, SCHEMA_VERSION),
            collections: store.replicated(COLLECTIONS_TREE, SCHEMA_VERSION),
        }
    }

    /// A feed of the changes from now on.
    pub fn follow(&self) -> TreeFeed {
        self.store.follow(&[DOCUMENTS_TREE, COLLECTIONS_TREE])
    }

    /// The new value of a changed record.
    ///
    /// # Errors
    /// When the record cannot be read.
    pub fn changed(&self, key: &RecordKey) -> Result<Changed, StoreError> {
        if key.tree == COLLECTIONS_TREE {
            let collection = self.collections.get(&key.key)?;
            return Ok(Changed::Collection(key.key.parse().ok(), collection));
        }
        Ok(Changed::Document(
            key.key.parse().ok(),
            self.documents.get(&key.key)?,
        ))
    }

    /// All documents, and all collections. Reads the disk.
    ///
    /// # Errors
    /// When a record cannot be read.
    pub fn read(&self) -> Result<(Vec<DocumentRecord>, Vec<CollectionRecord>), StoreError> {
        let documents = self.documents.scan_prefix("").map(|record| Ok(record?.1));
        let collections = self.collections.scan_prefix("").map(|record| Ok(record?.1));
        Ok((
            documents.collect::<Result<_, StoreError>>()?,
            collections.collect::<Result<_, StoreError>>()?,
        ))
    }

    /// Whether every document can be read: only then is it known which files are needed.
    ///
    /// # Errors
    /// When the store cannot be read.
    pub fn are_readable(&self) -> Result<bool, StoreError> {
        self.documents.is_readable()
    }

    /// Whether there is such a document.
    ///
    /// # Errors
    /// When the record cannot be read.
    pub fn has(&self, id: DocumentId) -> Result<bool, StoreError> {
        Ok(self.documents.get(&id.to_string())?.is_some())
    }

    /// Writes a new document, and its collection if that is new.
    ///
    /// # Errors
    /// When the write fails; a conflict when the collection was created at the same time.
    pub async fn add(
        &self,
        document: &DocumentRecord,
        collection: Option<&CollectionRecord>,
    ) -> Result<(), WriteError> {
        let mut batch = RecordBatch::default();
        if let Some(collection) = collection {
            let key = collection.name.as_str();
            self.collections.guard_into(&mut batch, key, None);
            self.collections.put_into(&mut batch, key, collection)?;
        }
        self.documents
            .put_into(&mut batch, &document.id.to_string(), document)?;
        self.write(batch).await
    }

    /// Sets the stage of a document, unless its encoding has changed since `read`. Returns whether the document still exists.
    ///
    /// # Errors
    /// When the write fails.
    pub async fn advance(&self, read: &DocumentRecord, stage: Stage) -> Result<bool, WriteError> {
        let advance = |record: &mut DocumentRecord| {
            if record.media_type == read.media_type {
                record.stage = stage.clone();
            }
        };
        self.change(read.id, advance).await
    }

    /// Has the file of a document read again as this media type. Returns whether the document still exists.
    ///
    /// # Errors
    /// When the write fails.
    pub async fn start_over(&self, id: DocumentId, media_type: &str) -> Result<bool, WriteError> {
        let start_over = |record: &mut DocumentRecord| {
            media_type.clone_into(&mut record.media_type);
            record.stage = Stage::Reading { progress: 0.0 };
        };
        self.change(id, start_over).await
    }

    /// Sets when a document expires. Returns whether the document still exists.
    ///
    /// # Errors
    /// When the write fails.
    pub async fn keep_until(&self, id: DocumentId, until: Option<Timestamp>) -> Result<bool, WriteError> {
        self.change(id, |record| record.passing_until = until).await
    }

    /// Changes a document, and removes it if that takes its last conversation. Returns whether the document existed.
    ///
    /// # Errors
    /// When the write fails.
    pub async fn change(
        &self,
        id: DocumentId,
        change: impl Fn(&mut DocumentRecord),
    ) -> Result<bool, WriteError> {
        let key = id.to_string();
        let mut tries = CHANGE_TRIES;
        loop {
            let Some(mut known) = self.documents.get_versioned(&key)? else {
                return Ok(false);
            };
            let was_produced = known.value.is_produced();
            change(&mut known.value);
            let mut batch = RecordBatch::default();
            self.documents.guard_into(&mut batch, &key, Some(known.version));
            if was_produced && !known.value.is_produced() {
                self.documents.remove_into(&mut batch, &key);
            } else {
                self.documents.put_into(&mut batch, &key, &known.value)?;
            }
            match self.write(batch).await {
                Err(WriteError::Conflict(_)) if tries > 1 => tries -= 1,
                written => return written.map(|()| true),
            }
        }
    }

    /// Removes a document, and its collection if that becomes empty.
    ///
    /// # Errors
    /// When the write fails.
    pub async fn remove(&self, id: DocumentId, emptied: Option<&CollectionName>) -> Result<(), WriteError> {
        let mut batch = RecordBatch::default();
        self.documents.remove_into(&mut batch, &id.to_string());
        if let Some(name) = emptied {
            self.collections.remove_into(&mut batch, name.as_str());
        }
        self.write(batch).await
    }

    /// Removes an expired document, unless its time was extended meanwhile.
    ///
    /// # Errors
    /// When the write fails; a conflict when the time is extended at the same moment.
    pub async fn remove_passed(&self, id: DocumentId, now: Timestamp) -> Result<(), WriteError> {
        let key = id.to_string();
        let known = self.documents.get_versioned(&key)?;
        let Some(passed) = known.filter(|known| known.value.has_passed(now)) else {
            return Ok(());
        };
        let mut batch = RecordBatch::default();
        self.documents.guard_into(&mut batch, &key, Some(passed.version));
        self.documents.remove_into(&mut batch, &key);
        self.write(batch).await
    }

    /// Writes a collection.
    ///
    /// # Errors
    /// When the write fails.
    pub async fn put_collection(&self, collection: &CollectionRecord) -> Result<(), WriteError> {
        let mut batch = RecordBatch::default();
        self.collections
            .put_into(&mut batch, collection.name.as_str(), collection)?;
        self.write(batch).await
    }

    /// Waits until reads on this node show all acknowledged writes.
    ///
    /// # Errors
    /// When no majority can be reached.
    pub async fn linearize(&self, deadline: Deadline) -> Result<(), WriteError> {
        self.store.linearize(deadline).await
    }

    async fn write(&self, batch: RecordBatch) -> Result<(), WriteError> {
        self.store
            .write_records(batch, Deadline::within(WRITE_WITHIN))
            .await
    }
}
