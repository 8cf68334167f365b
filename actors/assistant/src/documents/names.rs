//! Searches for people whose names are misspelled: "Zielinksi" and "Zielinski" find "Zieliński".

use std::cmp::Reverse;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use troupe_protocol::access::Principal;

use super::finding::Search;
use super::handle::DocumentsHandle;
use super::index::{SearchQuery, Segment};
use super::view::Entry;
use crate::router::wording::names;
use troupe_runtime::Deadline;

/// Longer questions stay as they are, in bytes.
const QUESTION_BYTES_MAX: usize = 300;
/// Documents in which similar names are looked for: those with the most words of the question.
const DOCUMENTS_MAX: usize = 16;
/// Longer documents are left out, in passages.
const PASSAGES_MAX: usize = 500;
/// Timeout for fetching a text from another node.
const FETCH_WITHIN: Duration = Duration::from_secs(5);

impl DocumentsHandle {
    /// The search with names as the documents write them, and what the reader has to know about that. Names that a document has stay.
    pub async fn with_known_names(&self, search: Search, principal: &Principal) -> (Search, Option<String>) {
        if search.text.len() > QUESTION_BYTES_MAX {
            return (search, None);
        }
        let mut entries: Vec<Arc<Entry>> = Vec::new();
        for id in &search.documents {
            // The search reports a document that the principal cannot see.
            entries.extend(self.entry(*id, principal).await);
        }
        if search.documents.is_empty() {
            entries.extend(self.view().visible(principal).cloned());
        }
        if let Some(wanted) = &search.collection {
            entries.retain(|entry| entry.record.collection == *wanted);
        }
        let unknown = unknown_names(&search.text, &entries);
        if unknown.is_empty() {
            return (search, None);
        }
        let texts = self.likely_texts(&search.text, entries).await;
        let question = search.text.clone();
        let respell = move || {
            let texts = texts.iter().filter_map(|text| std::str::from_utf8(text).ok());
            names::respelled(&question, &unknown, texts)
        };
        match tokio::task::spawn_blocking(respell).await {
            Ok(Some(respelled)) => {
                let text = respelled.question;
                (Search { text, ..search }, respelled.note)
            }
            _ => (search, None),
        }
    }

    /// The texts of the documents with the most words of a question.
    async fn likely_texts(&self, question: &str, mut entries: Vec<Arc<Entry>>) -> Vec<Bytes> {
        let question = SearchQuery::new(question, None);
        let words = |entry: &Entry| segment_of(entry).map(|segment| question.words_in(segment));
        entries.retain(|entry| segment_of(entry).is_some_and(|segment| segment.len() <= PASSAGES_MAX));
        entries.sort_by_cached_key(|entry| Reverse(words(entry)));
        entries.truncate(DOCUMENTS_MAX);
        let mut texts = Vec::new();
        for entry in entries {
            if let Some(derived) = entry.derived() {
                let files = &self.shared.tools.files;
                // The search itself reports a text that no node has.
                texts.extend(files.get(&derived.text, Deadline::within(FETCH_WITHIN)).await);
            }
        }
        texts
    }
}

fn segment_of(entry: &Entry) -> Option<&Segment> {
    entry.segment.as_deref()
}

/// The words of a question that may be names and that none of these documents has.
fn unknown_names(question: &str, entries: &[Arc<Entry>]) -> Vec<Range<usize>> {
    let mut found = names::in_question(question);
    found.retain(|name| {
        let name = SearchQuery::new(question.get(name.clone()).unwrap_or_default(), None);
        let mut segments = entries.iter().filter_map(|entry| segment_of(entry));
        !segments.any(|segment| name.words_in(segment).0 > 0)
    });
    found
}
