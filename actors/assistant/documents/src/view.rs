//! An immutable snapshot of all documents for readers, and the rules for who may see which. Each check reads the current
//! access policy, so that a user loses the rights of a group on leaving it.

use std::borrow::Cow;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;
use std::sync::OnceLock;

use troupe_policy::PolicyHandle;
use troupe_protocol::access::{Principal, Role};
use troupe_protocol::document::{Collection, CollectionName, Document, DocumentId};
use troupe_protocol::text::with_visible_marks;
use troupe_protocol::time::Timestamp;
use troupe_store::BlobId;

use super::index::IndexSegment;
use super::record::{
    ChangedRecord, CollectionRecord, CollectionRight, DerivedFiles, DocumentRecord, ProcessingStage,
};
use crate::index::AddressTerms;

/// A document, and its passages if this node has loaded them.
#[derive(Debug, Clone)]
pub struct DocumentEntry {
    pub record: DocumentRecord,
    pub segment: Option<Arc<IndexSegment>>,
    /// The text and index that `segment` belongs to, while the newer ones of the record are being loaded. A document that gets
    /// its vectors later, or is read again, thus never disappears from searches.
    earlier: Option<DerivedFiles>,
    address_terms: OnceLock<AddressTerms>,
}

impl DocumentEntry {
    /// The blobs of its record, and those of an earlier reading that is still in use.
    pub fn blobs(&self) -> impl Iterator<Item = &BlobId> {
        let earlier = self.earlier.iter();
        let earlier = earlier.flat_map(|derived| [&derived.text, &derived.segment]);
        self.record.blobs().chain(earlier)
    }

    /// The text and index that readers use.
    pub fn derived(&self) -> Option<&DerivedFiles> {
        self.earlier.as_ref().or_else(|| self.record.derived())
    }

    pub fn address_terms(&self) -> AddressTerms {
        self.address_terms
            .get_or_init(|| AddressTerms::of(&self.record.cited_name()))
            .clone()
    }

    /// The text, as soon as the file is read.
    pub fn text(&self) -> Option<&BlobId> {
        match &self.record.stage {
            ProcessingStage::Indexing { text, .. } => text.as_ref(),
            _ => self.derived().map(|derived| &derived.text),
        }
    }

    /// The page at a place in the text, in bytes, if the document has pages and its index is loaded.
    pub fn page_at(&self, at: usize) -> Option<u32> {
        let segment = self.segment.as_ref()?;
        segment.place(segment.passage_at(at as u32))?.page
    }

    /// Where the first text on or behind a page begins, in bytes.
    pub fn page_start(&self, page: u32) -> Option<usize> {
        let segment = self.segment.as_ref()?;
        let mut places = (0..segment.len()).filter_map(|number| segment.place(number));
        Some(places.find(|place| place.page >= Some(page))?.start as usize)
    }

    /// Whether the index that the record names is loaded.
    pub fn is_loaded(&self) -> bool {
        self.segment.is_some() && self.earlier.is_none()
    }

    /// Whether the index has yet to be loaded. That of a replaced version stays on the disk.
    pub fn lacks_index(&self) -> bool {
        self.record.is_present() && !self.is_loaded()
    }

    /// As the API returns it.
    pub fn shown(&self) -> Document {
        self.record.shown(self.segment.is_some())
    }
}

#[derive(Debug, Clone, Default)]
pub struct DocumentsView {
    pub documents: BTreeMap<DocumentId, Arc<DocumentEntry>>,
    pub collections: BTreeMap<CollectionName, CollectionRecord>,
    pub policy: PolicyHandle,
}

/// Which documents a short name means first. Neither another person nor a tool can take the name of the caller's own document.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum NamePrecedence {
    Attached,
    Own,
    Shared,
    Produced,
}

/// The segments that are loaded.
pub type LoadedSegments = HashMap<BlobId, Arc<IndexSegment>>;

/// `before`: the entry of the same document until now.
fn entry(
    mut record: DocumentRecord,
    segments: &LoadedSegments,
    before: Option<&Arc<DocumentEntry>>,
) -> Arc<DocumentEntry> {
    // Release 0.1 took names with direction marks.
    if let Cow::Owned(visible) = with_visible_marks(&record.name) {
        record.name = visible;
    }
    let segment = record
        .derived()
        .and_then(|derived| segments.get(&derived.segment));
    let before = before.filter(|before| before.segment.is_some() && record.derived().is_some());
    let (segment, earlier) = match (segment, before) {
        _ if !record.is_present() => (None, None),
        (None, Some(before)) => (before.segment.clone(), before.derived().cloned()),
        (segment, _) => (segment.cloned(), None),
    };
    Arc::new(DocumentEntry {
        record,
        segment,
        earlier,
        address_terms: OnceLock::new(),
    })
}

/// Whether a principal with this right to its collection may read and search a document. A giver may read it, too, and no role adds
/// to this. A restricted key reads further documents than its own only through the tools that it may call, and never the files of
/// other conversations. Nor does a connected client read those files.
fn may_read(record: &DocumentRecord, principal: &Principal, right: CollectionRight) -> bool {
    if principal.is_connected_client && record.is_produced() {
        return false;
    }
    if principal.is_restricted && (!principal.calls_document_tool || record.is_produced()) {
        return !record.follows_rights && record.giver.is(principal);
    }
    right >= CollectionRight::Read
        || (!record.follows_rights && principal.has_identity(record.giver.identity()))
}

impl DocumentsView {
    /// The view that follows this one: of these records, with the loaded segments.
    pub fn renewed(
        &self,
        records: Vec<DocumentRecord>,
        collections: Vec<CollectionRecord>,
        segments: &LoadedSegments,
    ) -> Self {
        let records = records.into_iter();
        let collections = collections.into_iter();
        Self {
            documents: records
                .map(|record| {
                    let before = self.documents.get(&record.id);
                    (record.id, entry(record, segments, before))
                })
                .collect(),
            collections: collections.map(|record| (record.name.clone(), record)).collect(),
            policy: self.policy.clone(),
        }
    }

    /// Applies a changed record.
    pub fn take(&mut self, changed: ChangedRecord, segments: &LoadedSegments) {
        match changed {
            ChangedRecord::Document(Some(id), Some(record)) => {
                let entry = entry(record, segments, self.documents.get(&id));
                self.documents.insert(id, entry);
            }
            ChangedRecord::Document(Some(id), None) => drop(self.documents.remove(&id)),
            ChangedRecord::Collection(Some(name), Some(record)) => {
                drop(self.collections.insert(name, record))
            }
            ChangedRecord::Collection(Some(name), None) => drop(self.collections.remove(&name)),
            // No key of ours.
            ChangedRecord::Document(None, _) | ChangedRecord::Collection(None, _) => {}
        }
    }

    /// Adds segments that were loaded since.
    pub fn load(&mut self, segments: &LoadedSegments) {
        for known in self.documents.values_mut().filter(|known| known.lacks_index()) {
            let loaded = entry(known.record.clone(), segments, None);
            if loaded.segment.is_some() {
                *known = loaded;
            }
        }
    }

    /// The expired attachments of questions.
    pub fn passed(&self, now: Timestamp) -> impl Iterator<Item = DocumentId> {
        let records = self.documents.values().map(|entry| &entry.record);
        let passed = records.filter(move |record| record.has_passed(now));
        passed.map(|record| record.id)
    }

    fn right_to(&self, collection: &CollectionName, principal: &Principal) -> CollectionRight {
        let collection = self.collections.get(collection);
        collection.map_or(CollectionRight::Nothing, |known| {
            known.right_of(principal, &self.policy.load())
        })
    }

    /// Whether the principal may read and search the document.
    pub fn shows(&self, record: &DocumentRecord, principal: &Principal) -> bool {
        may_read(record, principal, self.right_to(&record.collection, principal))
    }

    /// Whether the principal may remove the document: its giver, the writers of its collection, and administrators.
    pub fn may_remove(&self, record: &DocumentRecord, principal: &Principal) -> bool {
        let is_own = !record.follows_rights && record.giver.is(principal);
        if principal.confined_key().is_some() {
            return is_own;
        }
        is_own
            || principal.may(Role::Admin)
            || self.right_to(&record.collection, principal) == CollectionRight::Write
    }

    /// The present versions that the principal may read, latest first.
    pub fn readable<'a>(&'a self, principal: &'a Principal) -> impl Iterator<Item = &'a Arc<DocumentEntry>> {
        let mut rights: HashMap<&'a CollectionName, CollectionRight> = HashMap::new();
        self.present().rev().filter(move |&entry| {
            let collection = &entry.record.collection;
            let right = rights
                .entry(collection)
                .or_insert_with(|| self.right_to(collection, principal));
            may_read(&entry.record, principal, *right)
        })
    }

    /// The documents that the principal may search, latest first. Leaves out attachments of single questions: only a request
    /// that names one finds it.
    pub fn visible<'a>(&'a self, principal: &'a Principal) -> impl Iterator<Item = &'a Arc<DocumentEntry>> {
        let readable = self.readable(principal);
        readable.filter(|entry| entry.record.passing_until.is_none())
    }

    /// The documents that a name of the principal may mean, with the attachments of single questions: the nearest first, and of those
    /// the latest.
    pub fn nameable(&self, principal: &Principal) -> Vec<(NamePrecedence, Arc<DocumentEntry>)> {
        let attached = principal
            .attached_documents
            .iter()
            .filter_map(|id| self.documents.get(id));
        let attached: HashSet<DocumentId> = attached
            .map(|entry| entry.record.replaced_by().unwrap_or(entry.record.id))
            .collect();
        let mut nameable = Vec::new();
        for entry in self.readable(principal) {
            let precedence = if attached.contains(&entry.record.id) {
                NamePrecedence::Attached
            } else if entry.record.is_produced() {
                NamePrecedence::Produced
            } else if entry.record.giver.is(principal) {
                NamePrecedence::Own
            } else {
                NamePrecedence::Shared
            };
            nameable.push((precedence, Arc::clone(entry)));
        }
        nameable.sort_by_key(|(precedence, _)| *precedence);
        nameable
    }

    /// All documents, without replaced versions.
    pub fn present(&self) -> impl DoubleEndedIterator<Item = &Arc<DocumentEntry>> {
        self.documents.values().filter(|entry| entry.record.is_present())
    }

    /// As [`present`](Self::present), without attachments of single questions.
    pub fn staying(&self) -> impl DoubleEndedIterator<Item = &Arc<DocumentEntry>> {
        self.present()
            .filter(|entry| entry.record.passing_until.is_none())
    }

    /// The collections that the principal may search or manages.
    pub fn visible_collections(&self, principal: &Principal) -> Vec<Collection> {
        let mut counts: HashMap<&CollectionName, u32> = HashMap::new();
        for entry in self.staying() {
            *counts.entry(&entry.record.collection).or_default() += 1;
        }
        let policy = self.policy.load_full();
        let mut visible = Vec::new();
        for record in self.collections.values() {
            if record.shows_to(principal, &policy) {
                let count = counts.get(&record.name).copied().unwrap_or_default();
                visible.push(record.shown(count, principal, &policy));
            }
        }
        visible
    }

    /// How many documents a collection has.
    pub fn count_in(&self, collection: &CollectionName) -> u32 {
        let in_it = self
            .staying()
            .filter(|entry| entry.record.collection == *collection);
        u32::try_from(in_it.count()).unwrap_or(u32::MAX)
    }

    /// The blobs that are needed.
    pub fn blobs(&self) -> HashSet<BlobId> {
        let entries = self.documents.values();
        entries.flat_map(|entry| entry.blobs()).cloned().collect()
    }

    /// The segments that are needed in memory.
    pub fn indexes(&self) -> HashSet<BlobId> {
        let derived = self
            .present()
            .flat_map(|entry| entry.record.derived().into_iter().chain(&entry.earlier));
        derived.map(|derived| derived.segment.clone()).collect()
    }

    /// The files of documents that have failed.
    pub fn files_of_failed(&self) -> HashSet<BlobId> {
        let records = self.documents.values().map(|entry| &entry.record);
        let failed = records.filter(|record| matches!(record.stage, ProcessingStage::Failed { .. }));
        failed.map(|record| record.file.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::record::Uploader;

    fn record(id: DocumentId, text: &[u8], segment: &[u8]) -> DocumentRecord {
        DocumentRecord {
            id,
            name: "p1020.png".to_owned(),
            media_type: "image/png".to_owned(),
            size_bytes: 4,
            collection: CollectionName::default(),
            giver: Uploader::of(&Principal::anonymous()),
            created_at: Timestamp::from_unix_ms(0),
            file: BlobId::of(b"file"),
            stage: ProcessingStage::Ready(DerivedFiles {
                text: BlobId::of(text),
                segment: BlobId::of(segment),
                passages: 1,
                pages: None,
                has_vectors: false,
                lacks_images: false,
                vector_kind: String::new(),
                text_version: 0,
                encoding: None,
                notes: Vec::new(),
                terms_version: 0,
            }),
            passing_until: None,
            conversations: Vec::new(),
            version: None,
            is_attachment: false,
            follows_rights: false,
            stale: None,
            failed_version: None,
        }
    }

    #[test]
    fn a_ready_document_stays_searchable_until_its_new_index_is_loaded() {
        let id = DocumentId::from_ulid(ulid::Ulid::generate());
        let old = record(id, b"old", b"words");
        let new = record(id, b"new", b"vectors");
        let mut segments = LoadedSegments::from([(BlobId::of(b"words"), Arc::default())]);
        let ready = DocumentsView::default().renewed(vec![old.clone()], Vec::new(), &segments);
        let mut changed = ready.clone();
        changed.take(ChangedRecord::Document(Some(id), Some(new.clone())), &segments);
        let views = [changed, ready.renewed(vec![new.clone()], Vec::new(), &segments)];
        segments.insert(BlobId::of(b"vectors"), Arc::default());
        for mut view in views {
            let entry = &view.documents[&id];
            assert!(entry.segment.is_some() && !entry.is_loaded());
            assert!(entry.shown().status.is_final());
            assert_eq!(entry.derived(), old.derived());
            assert_eq!(view.blobs(), old.blobs().chain(new.blobs()).cloned().collect());

            view.load(&segments);
            assert!(view.documents[&id].is_loaded());
            assert_eq!(view.documents[&id].derived(), new.derived());
            assert_eq!(view.blobs(), new.blobs().cloned().collect());
        }
    }
}
