//! The replicated trees that hold the records of documents and collections, and the versions of each path.

mod syncs;
mod versions;

use troupe_blobs::RecordedBlobs;
use troupe_protocol::access::RuleCaller;
use troupe_protocol::document::{CollectionName, DocumentId};
use troupe_protocol::time::Timestamp;
use troupe_runtime::Deadline;
use troupe_store::life_cycle::{Audit, AuditedKind, LifeCycle, PersonalData, Restore};
use troupe_store::replicated::{RecordKey, WRITE_TIMEOUT};
use troupe_store::{
    BlobId, RecordBatch, ReplicatedTree, Store, StoreError, TreeFeed, WriteError, retry_on_conflict,
};

pub use self::versions::VersionReplacement;
use super::SyncRecord;
use super::{CollectionRecord, DocumentRecord, PathVersion, ProcessingStage};
use crate::error::DocumentError;

pub const DOCUMENTS_TREE: &str = "documents";
const COLLECTIONS_TREE: &str = "document_collections";
const PATHS_TREE: &str = "document_paths";
const SYNCS_TREE: &str = "document_syncs";
const SCHEMA_VERSION: u16 = 1;

const DOCUMENTS_LIFE_CYCLE: LifeCycle =
    LifeCycle::new(Restore::Replace, PersonalData::ErasedByOwner, Audit::None);
const COLLECTIONS_LIFE_CYCLE: LifeCycle = LifeCycle::new(
    Restore::Replace,
    PersonalData::ErasedByOwner,
    Audit::Changes(&[AuditedKind {
        prefix: "",
        fields: Some(""),
        actions: ["collection.change", "collection.change", "collection.remove"],
    }]),
);
const PATHS_LIFE_CYCLE: LifeCycle =
    LifeCycle::new(Restore::Replace, PersonalData::ErasedByOwner, Audit::None);

/// A changed record: its key and its new value.
#[expect(clippy::large_enum_variant, reason = "there is one at a time")]
pub enum ChangedRecord {
    Document(Option<DocumentId>, Option<DocumentRecord>),
    Collection(Option<CollectionName>, Option<CollectionRecord>),
}

/// The trees of documents. Cheap to clone.
#[derive(Clone)]
pub struct DocumentTrees {
    store: Store,
    documents: ReplicatedTree<DocumentRecord>,
    collections: ReplicatedTree<CollectionRecord>,
    /// The versions of each path or name, oldest first. Uploads to one take turns by a guard on this record.
    paths: ReplicatedTree<Vec<DocumentId>>,
    syncs: ReplicatedTree<SyncRecord>,
}

impl DocumentTrees {
    /// Opens the trees in this store.
    pub fn open(store: &Store) -> Self {
        Self {
            store: store.clone(),
            documents: store.replicated(DOCUMENTS_TREE, SCHEMA_VERSION, DOCUMENTS_LIFE_CYCLE),
            collections: store.replicated(COLLECTIONS_TREE, SCHEMA_VERSION, COLLECTIONS_LIFE_CYCLE),
            paths: store.replicated(PATHS_TREE, SCHEMA_VERSION, PATHS_LIFE_CYCLE),
            syncs: store.replicated(SYNCS_TREE, SCHEMA_VERSION, DOCUMENTS_LIFE_CYCLE),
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
    pub fn changed(&self, key: &RecordKey) -> Result<ChangedRecord, StoreError> {
        if key.tree == COLLECTIONS_TREE {
            let collection = self.collections.get(&key.key)?;
            return Ok(ChangedRecord::Collection(key.key.parse().ok(), collection));
        }
        Ok(ChangedRecord::Document(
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
        let documents = documents.collect::<Result<_, StoreError>>()?;
        Ok((documents, self.collections()?))
    }

    /// All collections, by name. Reads the disk.
    ///
    /// # Errors
    /// When a record cannot be read.
    fn collections(&self) -> Result<Vec<CollectionRecord>, StoreError> {
        let collections = self.collections.scan_prefix("");
        collections.map(|record| Ok(record?.1)).collect()
    }

    /// # Errors
    /// When the record cannot be read.
    pub fn collection(&self, name: &CollectionName) -> Result<Option<CollectionRecord>, StoreError> {
        self.collections.get(name.as_str())
    }

    /// The present version of the path with this key.
    ///
    /// # Errors
    /// When a record cannot be read.
    pub fn present(&self, key: &str) -> Result<Option<DocumentRecord>, StoreError> {
        match self.paths.get(key)?.unwrap_or_default().last() {
            Some(id) => self.documents.get(&id.to_string()),
            None => Ok(None),
        }
    }

    /// The blobs that each document names.
    pub fn recorded_blobs(&self) -> RecordedBlobs<DocumentRecord, Vec<BlobId>> {
        RecordedBlobs::new(self.documents.clone(), |record| record.blobs().cloned().collect())
    }

    /// Whether there is such a document.
    ///
    /// # Errors
    /// When the record cannot be read.
    pub fn has(&self, id: DocumentId) -> Result<bool, StoreError> {
        Ok(self.documents.get(&id.to_string())?.is_some())
    }

    /// Writes a new document, and its collection if that is new. `admit` decides on the collection as it is at the write, and
    /// completes the document. Returns that, or the present version of its path if this has the same file.
    ///
    /// # Errors
    /// When the document is not admitted, may not replace the present version, or the write fails.
    pub async fn add(
        &self,
        document: &DocumentRecord,
        replacement: &VersionReplacement,
        admit: impl Fn(&mut DocumentRecord, &CollectionRecord) -> Result<(), DocumentError>,
    ) -> Result<DocumentRecord, DocumentError> {
        let add = |batch: &mut RecordBatch| -> Result<DocumentRecord, DocumentError> {
            let name = &document.collection;
            let mut document = document.clone();
            if !name.is_personal() {
                if let Some(known) = self.guarded_collection(batch, name)? {
                    admit(&mut document, &known)?;
                } else {
                    let new = CollectionRecord::private(name.clone(), document.giver.clone());
                    self.collections.put_into(batch, name.as_str(), &new)?;
                }
            }
            if let Some(mut version) = document.version.clone() {
                let mut ids = self.guarded_versions(batch, &version.key)?;
                if let Some(present) = self.present(&version.key)? {
                    if present.is_repeated_by(&document) && replacement.unversioned.is_empty() {
                        return Ok(present);
                    }
                    // Another upload may have come first.
                    if !replacement.is_confirmed && !present.gives_way_to(&document) {
                        return Err(present.refusal_of(&document));
                    }
                }
                version.number = self.replace(batch, &mut ids, document.id, &document.file)?;
                self.adopt(batch, &mut ids, &mut version, &replacement.unversioned)?;
                self.paths.put_into(batch, &version.key, &ids)?;
                document.version = Some(version);
            }
            self.documents
                .put_into(batch, &document.id.to_string(), &document)?;
            Ok(document)
        };
        self.write_decided(add).await
    }

    /// Gives all versions of a document the path of `target`. `admit` decides on the collection, and completes the present version.
    ///
    /// # Errors
    /// When the document is no present version, the path is taken, `admit` refuses, or the write fails.
    pub async fn move_versions(
        &self,
        id: DocumentId,
        name: &str,
        target: &PathVersion,
        admit: impl Fn(&mut DocumentRecord, Option<&CollectionRecord>) -> Result<(), DocumentError>,
    ) -> Result<(), DocumentError> {
        let write = |batch: &mut RecordBatch| -> Result<(), DocumentError> {
            let document = self
                .documents
                .get(&id.to_string())?
                .ok_or(DocumentError::NotFound(id))?;
            let source = document.version.filter(|version| version.path.is_some());
            let source = source.ok_or(DocumentError::NotMovable(id))?;
            let ids = self.guarded_versions(batch, &source.key)?;
            if ids.last() != Some(&id) {
                return Err(DocumentError::NotMovable(id));
            }
            if source.key != target.key {
                if !self.guarded_versions(batch, &target.key)?.is_empty() {
                    return Err(DocumentError::PathTaken(target.path.clone().unwrap_or_default()));
                }
                self.paths.remove_into(batch, &source.key);
                self.paths.put_into(batch, &target.key, &ids)?;
            }
            let collection = self.guarded_collection(batch, &document.collection)?;
            for key in ids.iter().map(ToString::to_string) {
                let Some(mut known) = self.documents.get_versioned(&key)? else {
                    continue;
                };
                if known.value.id == id {
                    admit(&mut known.value, collection.as_ref())?;
                }
                name.clone_into(&mut known.value.name);
                if let Some(version) = &mut known.value.version {
                    version.path.clone_from(&target.path);
                    version.key.clone_from(&target.key);
                }
                self.documents.guard_into(batch, &key, Some(known.version));
                self.documents.put_into(batch, &key, &known.value)?;
            }
            Ok(())
        };
        self.write_decided(write).await
    }

    /// Has the file of a document read again as this media type. Returns whether the document still exists.
    ///
    /// # Errors
    /// When the write fails.
    pub async fn start_over(&self, id: DocumentId, media_type: &str) -> Result<bool, WriteError> {
        let start_over = |record: &mut DocumentRecord| {
            media_type.clone_into(&mut record.media_type);
            record.stage = ProcessingStage::Reading { progress: 0.0 };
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
        let write = |batch: &mut RecordBatch| -> Result<bool, WriteError> {
            let Some(mut known) = self.documents.get_versioned(&key)? else {
                return Ok(false);
            };
            let was_produced = known.value.is_produced();
            change(&mut known.value);
            self.documents.guard_into(batch, &key, Some(known.version));
            if was_produced && !known.value.is_produced() {
                self.documents.remove_into(batch, &key);
            } else {
                self.documents.put_into(batch, &key, &known.value)?;
            }
            Ok(true)
        };
        self.write_decided(write).await
    }

    /// Removes a document with all its versions. `is_last`: whether its collection goes, too, unless that has rights or a sync.
    ///
    /// # Errors
    /// When the write fails.
    pub async fn remove(&self, document: &DocumentRecord, is_last: bool) -> Result<(), WriteError> {
        let remove = |batch: &mut RecordBatch| -> Result<(), WriteError> {
            let mut ids = vec![document.id];
            // It may have moved since it was read.
            let key = document.id.to_string();
            let stored = self.documents.get_versioned(&key)?;
            self.documents
                .guard_into(batch, &key, stored.as_ref().map(|stored| stored.version));
            if let Some(version) = stored.and_then(|stored| stored.value.version) {
                let versions = self.guarded_versions(batch, &version.key)?;
                // Otherwise the path has gone to a new document meanwhile.
                if versions.contains(&document.id) {
                    ids = versions;
                    self.paths.remove_into(batch, &version.key);
                }
            }
            for id in ids {
                self.documents.remove_into(batch, &id.to_string());
            }
            if is_last
                && let Some(known) = self.guarded_collection(batch, &document.collection)?
                && !known.has_named_rights()
                && self.sync(&known.name)?.is_none()
            {
                self.collections.remove_into(batch, known.name.as_str());
            }
            Ok(())
        };
        self.write_decided(remove).await
    }

    /// Removes a replaced version, and leaves the others.
    ///
    /// # Errors
    /// When the write fails.
    pub async fn remove_replaced(&self, id: DocumentId, version: &PathVersion) -> Result<(), WriteError> {
        let remove = |batch: &mut RecordBatch| -> Result<(), WriteError> {
            let mut ids = self.guarded_versions(batch, &version.key)?;
            if ids.contains(&id) {
                ids.retain(|other| *other != id);
                self.paths.put_into(batch, &version.key, &ids)?;
            }
            self.documents.remove_into(batch, &id.to_string());
            Ok(())
        };
        self.write_decided(remove).await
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

    /// Adds a collection.
    ///
    /// # Errors
    /// When it exists, or the write fails.
    pub async fn add_collection(&self, new: &CollectionRecord) -> Result<(), DocumentError> {
        let write = |batch: &mut RecordBatch| -> Result<(), DocumentError> {
            if self.guarded_collection(batch, &new.name)?.is_some() {
                return Err(DocumentError::CollectionExists(new.name.clone()));
            }
            Ok(self.collections.put_into(batch, new.name.as_str(), new)?)
        };
        self.write_decided(write).await
    }

    /// Changes a collection, and returns it.
    ///
    /// # Errors
    /// When there is no such collection, `change` refuses, or the write fails.
    pub async fn change_collection(
        &self,
        name: &CollectionName,
        change: impl Fn(&mut CollectionRecord) -> Result<(), DocumentError>,
    ) -> Result<CollectionRecord, DocumentError> {
        let write = |batch: &mut RecordBatch| -> Result<CollectionRecord, DocumentError> {
            let known = self.guarded_collection(batch, name)?;
            let mut known = known.ok_or_else(|| DocumentError::NoCollection(name.to_string()))?;
            change(&mut known)?;
            self.collections.put_into(batch, name.as_str(), &known)?;
            Ok(known)
        };
        self.write_decided(write).await
    }

    /// Removes a closed collection with these documents in one write, unless it has changed since.
    ///
    /// # Errors
    /// When the write fails.
    pub async fn remove_collection(
        &self,
        closed: &CollectionRecord,
        documents: &[DocumentRecord],
    ) -> Result<(), WriteError> {
        let mut batch = RecordBatch::default();
        let name = closed.name.as_str();
        let version = self.collections.version_of(name, closed);
        self.collections.guard_into(&mut batch, name, version);
        self.collections.remove_into(&mut batch, name);
        if self.sync(&closed.name)?.is_some() {
            self.syncs.remove_into(&mut batch, name);
        }
        for document in documents {
            self.documents.remove_into(&mut batch, &document.id.to_string());
            if let Some(version) = document.version.as_ref()
                && document.is_present()
            {
                self.paths.remove_into(&mut batch, &version.key);
            }
        }
        self.store.write_whole(batch).await
    }

    /// Adds the changes of collections to a batch that renames a group. The caller guards the batch.
    ///
    /// # Errors
    /// When a record cannot be read or written.
    pub fn rename_group(&self, batch: &mut RecordBatch, old: &str, new: &str) -> Result<(), StoreError> {
        let [old, new] = [old, new].map(|name| RuleCaller::Group(name.to_owned()));
        for stored in self.collections()? {
            // The batch may have renamed another group before.
            let mut changes = batch.changes.iter();
            let earlier =
                changes.rfind(|change| change.tree == COLLECTIONS_TREE && change.key == stored.name.as_str());
            let earlier = earlier.and_then(|change| change.value::<CollectionRecord>().ok().flatten());
            let before = earlier.unwrap_or(stored);
            let mut changed = before.clone();
            changed.rename(&old, &new);
            if changed != before {
                self.collections
                    .put_into(batch, changed.name.as_str(), &changed)?;
            }
        }
        Ok(())
    }

    /// Waits until reads on this node show all acknowledged writes.
    ///
    /// # Errors
    /// When no majority can be reached.
    pub async fn linearize(&self, deadline: Deadline) -> Result<(), WriteError> {
        self.store.linearize(deadline).await
    }

    /// A collection, which must not change before the batch is applied.
    fn guarded_collection(
        &self,
        batch: &mut RecordBatch,
        name: &CollectionName,
    ) -> Result<Option<CollectionRecord>, StoreError> {
        let known = self.collections.get_versioned(name.as_str())?;
        let version = known.as_ref().map(|known| known.version);
        self.collections.guard_into(batch, name.as_str(), version);
        Ok(known.map(|known| known.value))
    }

    /// The versions of a path, which must not change before the batch is applied.
    fn guarded_versions(&self, batch: &mut RecordBatch, key: &str) -> Result<Vec<DocumentId>, StoreError> {
        let known = self.paths.get_versioned(key)?;
        self.paths
            .guard_into(batch, key, known.as_ref().map(|known| known.version));
        Ok(known.map(|known| known.value).unwrap_or_default())
    }

    /// Writes the batch that `decide` fills, and decides again after a conflict.
    async fn write_decided<T, E: From<WriteError>>(
        &self,
        decide: impl Fn(&mut RecordBatch) -> Result<T, E>,
    ) -> Result<T, E> {
        let written = retry_on_conflict!({
            let mut batch = RecordBatch::default();
            let decided = decide(&mut batch)?;
            self.write(batch).await.map(|()| decided)
        });
        Ok(written?)
    }

    async fn write(&self, batch: RecordBatch) -> Result<(), WriteError> {
        // Many versions with long notes do not fit into one entry of the log.
        if batch.check().is_err() {
            return Box::pin(self.store.write_whole(batch)).await;
        }
        self.store
            .write_records(batch, Deadline::within(WRITE_TIMEOUT))
            .await
    }
}
