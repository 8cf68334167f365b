//! The documents of one search. Each has its segment, or a projection of it until the search needs more.

use std::sync::Arc;

use troupe_protocol::document::DocumentId;
use troupe_runtime::blocking;

use crate::error::DocumentError;
use crate::handle::DocumentsContext;
use crate::index::named::{self, SubjectWords};
use crate::index::{IndexSegment, PassageMatch, SearchQuery, whole};
use crate::meaning::SearchedSegment;
use crate::segments::{SegmentUnavailable, StoredSegment};
use crate::view::DocumentEntry;

pub(super) struct SearchedDocuments<'a> {
    context: &'a DocumentsContext,
    question: SearchQuery,
    /// The three lists have the same order.
    entries: Vec<Arc<DocumentEntry>>,
    stored: Vec<StoredSegment>,
    segments: Vec<Arc<IndexSegment>>,
}

impl<'a> SearchedDocuments<'a> {
    /// Leaves out the documents that have no index yet.
    pub async fn read(
        context: &'a DocumentsContext,
        entries: Vec<Arc<DocumentEntry>>,
        question: SearchQuery,
    ) -> Result<Self, DocumentError> {
        let store = &context.tools.segments;
        let with_index = |entry: Arc<DocumentEntry>| Some((store.describe(entry.derived()?), entry));
        let (stored, entries): (Vec<_>, Vec<_>) = entries.into_iter().filter_map(with_index).unzip();
        let mut searched = Self {
            context,
            question: question.with_addresses(entries.iter().map(|entry| entry.address_terms())),
            entries,
            stored,
            segments: Vec::new(),
        };
        let segments = store.for_search(&searched.stored, &searched.question).await;
        searched.segments = segments.map_err(|error| searched.explain(&error))?;
        Ok(searched)
    }

    pub fn ids(&self) -> impl Iterator<Item = DocumentId> {
        self.entries.iter().map(|entry| entry.record.id)
    }

    /// The best passages, best first, and the subjects of those in documents that the question names.
    pub async fn rank(
        &mut self,
        limit: usize,
    ) -> Result<(Vec<PassageMatch>, Vec<SubjectWords>), DocumentError> {
        let searched = self
            .stored
            .iter()
            .zip(&self.segments)
            .map(|(stored, segment)| SearchedSegment {
                id: stored.id.clone(),
                segment: Arc::clone(segment),
            });
        let searched = Vec::from_iter(searched);
        let passages = Arc::clone(&self.context.passages);
        let mut ranked = passages.search(searched, self.question.clone(), limit).await;
        if self.segments.iter().any(|segment| segment.is_projection()) {
            for at in self.in_background(named::candidates).await {
                self.whole(at).await?;
            }
        }
        let promote = move |segments: &[&IndexSegment], question: &SearchQuery| {
            let subjects = named::promote(&mut ranked, segments, question);
            (ranked, subjects)
        };
        Ok(self.in_background(promote).await)
    }

    /// See [`whole::add_others`].
    pub fn add_others(&self, ranked: &mut Vec<PassageMatch>, count: usize) -> usize {
        let segment = |at: usize| self.segments.get(at).map(|segment| &**segment);
        whole::add_others(ranked, count, &self.question, segment)
    }

    /// The document of a match, with its whole segment.
    pub async fn whole(
        &mut self,
        at: usize,
    ) -> Result<(Arc<DocumentEntry>, Arc<IndexSegment>), DocumentError> {
        if self.segments[at].is_projection() {
            let read = self.context.tools.segments.read_once(&self.stored[at]).await;
            self.segments[at] = read.map_err(|error| self.explain(&error))?;
        }
        Ok((Arc::clone(&self.entries[at]), Arc::clone(&self.segments[at])))
    }

    async fn in_background<T: Default + Send + 'static>(
        &self,
        work: impl FnOnce(&[&IndexSegment], &SearchQuery) -> T + Send + 'static,
    ) -> T {
        let segments = self.segments.clone();
        let question = self.question.clone();
        let working = blocking(move || {
            work(
                &Vec::from_iter(segments.iter().map(|segment| &**segment)),
                &question,
            )
        });
        working.await.unwrap_or_default()
    }

    fn explain(&self, SegmentUnavailable(id): &SegmentUnavailable) -> DocumentError {
        let mut documents = self.stored.iter().zip(&self.entries);
        let lacking = documents.find(|(stored, _)| stored.id == *id);
        DocumentError::IndexUnavailable(
            lacking
                .map(|(_, entry)| entry.record.cited_name())
                .unwrap_or_default(),
        )
    }
}
