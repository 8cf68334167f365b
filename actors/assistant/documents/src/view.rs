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

/// A document.
#[derive(Debug, Clone)]
pub struct DocumentEntry {
    pub record: DocumentRecord,
    /// Its index, only in the result of [`with_index`](crate::DocumentsHandle::with_index).
    pub segment: Option<Arc<IndexSegment>>,
    address_terms: OnceLock<AddressTerms>,
}

impl DocumentEntry {
    /// Its text and index.
    pub fn derived(&self) -> Option<&DerivedFiles> {
        self.record.derived()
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

    /// As the API returns it.
    pub fn shown(&self) -> Document {
        self.record.shown()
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

fn entry(mut record: DocumentRecord) -> Arc<DocumentEntry> {
    // Release 0.1 took names with direction marks.
    if let Cow::Owned(visible) = with_visible_marks(&record.name) {
        record.name = visible;
    }
    Arc::new(DocumentEntry {
        record,
        segment: None,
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
    /// The view that follows this one, of these records.
    pub fn renewed(&self, records: Vec<DocumentRecord>, collections: Vec<CollectionRecord>) -> Self {
        let records = records.into_iter();
        let collections = collections.into_iter();
        Self {
            documents: records.map(|record| (record.id, entry(record))).collect(),
            collections: collections.map(|record| (record.name.clone(), record)).collect(),
            policy: self.policy.clone(),
        }
    }

    /// Applies a changed record.
    pub fn take(&mut self, changed: ChangedRecord) {
        match changed {
            ChangedRecord::Document(Some(id), Some(record)) => {
                self.documents.insert(id, entry(record));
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
        entries.flat_map(|entry| entry.record.blobs()).cloned().collect()
    }

    /// The texts and indexes that can be searched, latest first.
    pub fn searchable(&self) -> impl Iterator<Item = &DerivedFiles> {
        self.present().rev().filter_map(|entry| entry.derived())
    }

    /// The files of documents that have failed.
    pub fn files_of_failed(&self) -> HashSet<BlobId> {
        let records = self.documents.values().map(|entry| &entry.record);
        let failed = records.filter(|record| matches!(record.stage, ProcessingStage::Failed { .. }));
        failed.map(|record| record.file.clone()).collect()
    }
}
