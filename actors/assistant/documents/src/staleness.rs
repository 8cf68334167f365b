//! Which of the documents and collections in a result may be out of date.

use std::collections::BTreeSet;

use troupe_protocol::access::Principal;
use troupe_protocol::document::{CollectionName, DocumentId, StaleCollection};

use crate::handle::DocumentsHandle;

impl DocumentsHandle {
    /// Those of these collections whose last sync has failed, each once, if the principal may know of them.
    pub fn stale_collections<'a>(
        &self,
        names: impl IntoIterator<Item = &'a CollectionName>,
        principal: &Principal,
    ) -> Vec<StaleCollection> {
        let view = self.view();
        let policy = view.policy.load_full();
        let mut stale = Vec::new();
        for name in BTreeSet::from_iter(names) {
            // The status names unreadable records by itself.
            if let Some(collection) = view.collections.get(name)
                && collection.shows_to(principal, &policy)
                && let Ok(Some(state)) = self.syncs().state(collection, principal)
                && state.is_stale
            {
                stale.push(StaleCollection {
                    name: name.clone(),
                    completed_at: state.completed_at,
                });
            }
        }
        stale
    }

    /// As [`stale_collections`](Self::stale_collections), for the collections of these documents.
    pub fn stale_collections_of(&self, ids: &[DocumentId], principal: &Principal) -> Vec<StaleCollection> {
        let view = self.view();
        let entries = ids.iter().filter_map(|id| view.documents.get(id));
        self.stale_collections(entries.map(|entry| &entry.record.collection), principal)
    }

    /// What a result from these documents must say: a sentence for each that differs from its file, and one for each stale collection.
    pub fn stale_notices(&self, ids: &[DocumentId], principal: &Principal) -> Vec<String> {
        let view = self.view();
        let mut notices = Vec::new();
        for id in BTreeSet::from_iter(ids) {
            if let Some(entry) = view.documents.get(id)
                && let Some(reason) = entry.record.stale
                && view.shows(&entry.record, principal)
            {
                notices.push(reason.describe(&entry.record.cited_name()));
            }
        }
        let collections = self.stale_collections_of(ids, principal);
        notices.extend(collections.iter().map(ToString::to_string));
        notices
    }
}
