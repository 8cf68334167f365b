//! An immutable snapshot of all documents for readers, and the rules for who may see which. Pure.

use std::borrow::Cow;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

use troupe_protocol::access::{Principal, Role};
use troupe_protocol::document::{Collection, CollectionName, Document, DocumentId};
use troupe_protocol::text::with_visible_marks;
use troupe_protocol::time::Timestamp;
use troupe_store::BlobId;

use super::index::Segment;
use super::record::{Changed, CollectionRecord, Derived, DocumentRecord, Stage};

/// A document, and its passages if this node has loaded them.
#[derive(Debug, Clone)]
pub struct Entry {
    pub record: DocumentRecord,
    pub segment: Option<Arc<Segment>>,
    /// The text and index that `segment` belongs to, while the newer ones of the record are being loaded. A document that gets
    /// its vectors later, or is read again, thus never disappears from searches.
    earlier: Option<Derived>,
}

impl Entry {
    /// The text and index that readers use.
    pub fn derived(&self) -> Option<&Derived> {
        self.earlier.as_ref().or_else(|| self.record.derived())
    }

    /// The text, as soon as the file is read.
    pub fn text(&self) -> Option<&BlobId> {
        match &self.record.stage {
            Stage::Indexing { text, .. } => text.as_ref(),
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

    /// As the API returns it.
    pub fn shown(&self) -> Document {
        self.record.shown(self.segment.is_some())
    }
}

#[derive(Debug, Clone, Default)]
pub struct View {
    pub documents: BTreeMap<DocumentId, Arc<Entry>>,
    pub collections: BTreeMap<CollectionName, CollectionRecord>,
}

/// The segments that are loaded.
pub type Segments = HashMap<BlobId, Arc<Segment>>;

/// `before`: the entry of the same document until now.
fn entry(mut record: DocumentRecord, segments: &Segments, before: Option<&Arc<Entry>>) -> Arc<Entry> {
    // Release 0.1 took names with direction marks.
    if let Cow::Owned(visible) = with_visible_marks(&record.name) {
        record.name = visible;
    }
    let segment = record
        .derived()
        .and_then(|derived| segments.get(&derived.segment));
    let before = before.filter(|before| before.segment.is_some() && record.derived().is_some());
    let (segment, earlier) = match (segment, before) {
        (None, Some(before)) => (before.segment.clone(), before.derived().cloned()),
        (segment, _) => (segment.cloned(), None),
    };
    Arc::new(Entry {
        record,
        segment,
        earlier,
    })
}

impl View {
    /// The view that follows this one: of these records, with the loaded segments.
    pub fn renewed(
        &self,
        records: Vec<DocumentRecord>,
        collections: Vec<CollectionRecord>,
        segments: &Segments,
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
        }
    }

    /// Applies a changed record.
    pub fn take(&mut self, changed: Changed, segments: &Segments) {
        match changed {
            Changed::Document(Some(id), Some(record)) => {
                let entry = entry(record, segments, self.documents.get(&id));
                self.documents.insert(id, entry);
            }
            Changed::Document(Some(id), None) => drop(self.documents.remove(&id)),
            Changed::Collection(Some(name), Some(record)) => drop(self.collections.insert(name, record)),
            Changed::Collection(Some(name), None) => drop(self.collections.remove(&name)),
            // No key of ours.
            Changed::Document(None, _) | Changed::Collection(None, _) => {}
        }
    }

    /// Adds segments that were loaded since.
    pub fn load(&mut self, segments: &Segments) {
        for known in self.documents.values_mut().filter(|known| !known.is_loaded()) {
            let loaded = entry(known.record.clone(), segments, None);
            if loaded.segment.is_some() {
                *known = loaded;
            }
        }
    }

    /// When a document expires; nothing if it stays or does not exist.
    pub fn stays_until(&self, id: DocumentId) -> Option<Timestamp> {
        self.documents.get(&id)?.record.passing_until
    }

    /// The expired attachments of questions.
    pub fn passed(&self, now: Timestamp) -> impl Iterator<Item = DocumentId> {
        let records = self.documents.values().map(|entry| &entry.record);
        let passed = records.filter(move |record| record.has_passed(now));
        passed.map(|record| record.id)
    }

    /// Whether the principal may read and search the document: its giver, the owner of its collection, and everyone if the
    /// collection is shared. No role adds to this. A restricted key reads further documents than its own only through the
    /// tools that it may call, and never the files of other conversations.
    pub fn shows(&self, record: &DocumentRecord, principal: &Principal) -> bool {
        if principal.is_restricted && (!principal.calls_document_tool || record.is_produced()) {
            return record.giver.is(principal);
        }
        principal.has_identity(record.giver.identity())
            || self
                .collections
                .get(&record.collection)
                .is_some_and(|collection| collection.shows_to(principal))
    }

    /// Whether the principal may remove the document: its giver, the owner of its collection, and administrators.
    pub fn may_remove(&self, record: &DocumentRecord, principal: &Principal) -> bool {
        if principal.confined_key().is_some() {
            return record.giver.is(principal);
        }
        record.giver.is(principal)
            || principal.may(Role::Admin)
            || self
                .collections
                .get(&record.collection)
                .is_some_and(|collection| collection.is_managed_by(principal))
    }

    /// The documents that the principal may search, latest first. Leaves out attachments of single questions: only a request
    /// that names one finds it.
    pub fn visible<'a>(&'a self, principal: &'a Principal) -> impl Iterator<Item = &'a Arc<Entry>> {
        let staying = self.staying().rev();
        staying.filter(move |entry| self.shows(&entry.record, principal))
    }

    /// The documents that a name of the principal may mean, with the attachments of single questions: the principal's own first, so
    /// that no shared document takes their place, and then the latest first. Files of conversations come last, because they must not
    /// take the place of an added document either.
    pub fn nameable(&self, principal: &Principal) -> Vec<Arc<Entry>> {
        let entries = self.documents.values().rev();
        let shown = entries.filter(|entry| self.shows(&entry.record, principal));
        let mut shown: Vec<Arc<Entry>> = shown.cloned().collect();
        shown.sort_by_cached_key(|entry| (entry.record.is_produced(), !entry.record.giver.is(principal)));
        shown
    }

    /// All documents except attachments of single questions.
    pub fn staying(&self) -> impl DoubleEndedIterator<Item = &Arc<Entry>> {
        let documents = self.documents.values();
        documents.filter(|entry| entry.record.passing_until.is_none())
    }

    /// The collections that the principal may search.
    pub fn visible_collections(&self, principal: &Principal) -> Vec<Collection> {
        let mut counts: HashMap<&CollectionName, u32> = HashMap::new();
        for entry in self.staying() {
            *counts.entry(&entry.record.collection).or_default() += 1;
        }
        let visible = self
            .collections
            .values()
            .filter(|record| record.shows_to(principal));
        visible
            .map(|record| record.shown(counts.get(&record.name).copied().unwrap_or_default()))
            .collect()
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
        let records = self.documents.values().map(|entry| &entry.record);
        let earlier = self.documents.values().filter_map(|entry| entry.earlier.as_ref());
        let earlier = earlier.flat_map(|derived| [&derived.text, &derived.segment]);
        records
            .flat_map(DocumentRecord::blobs)
            .chain(earlier)
            .cloned()
            .collect()
    }

    /// The files of documents that have failed.
    pub fn files_of_failed(&self) -> HashSet<BlobId> {
        let records = self.documents.values().map(|entry| &entry.record);
        let failed = records.filter(|record| matches!(record.stage, Stage::Failed { .. }));
        failed.map(|record| record.file.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::documents::record::Giver;

    fn record(id: DocumentId, text: &[u8], segment: &[u8]) -> DocumentRecord {
        DocumentRecord {
            id,
            name: "p1020.png".to_owned(),
            media_type: "image/png".to_owned(),
            size_bytes: 4,
            collection: CollectionName::default(),
            giver: Giver::of(&Principal::anonymous()),
            created_at: Timestamp::from_unix_ms(0),
            file: BlobId::of(b"file"),
            stage: Stage::Ready(Derived {
                text: BlobId::of(text),
                segment: BlobId::of(segment),
                passages: 1,
                pages: None,
                has_vectors: false,
                vector_kind: String::new(),
                text_version: 0,
                encoding: None,
                notes: Vec::new(),
            }),
            passing_until: None,
            conversations: Vec::new(),
        }
    }

    #[test]
    fn a_ready_document_stays_searchable_until_its_new_index_is_loaded() {
        let id = DocumentId::from_ulid(ulid::Ulid::generate());
        let (old, new) = (record(id, b"old", b"words"), record(id, b"new", b"vectors"));
        let mut segments = Segments::from([(BlobId::of(b"words"), Arc::default())]);
        let ready = View::default().renewed(vec![old.clone()], Vec::new(), &segments);
        let mut changed = ready.clone();
        changed.take(Changed::Document(Some(id), Some(new.clone())), &segments);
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
