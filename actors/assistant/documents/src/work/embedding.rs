//! Computes the vectors of a document's passages.

use std::collections::HashMap;
use std::time::Duration;

use troupe_router::index::dense::whole;
use troupe_runtime::Deadline;

use super::{FETCH_TIMEOUT, ProcessingJob};
use crate::index::{IndexSegment, PassageText, PassageVectors};
use crate::record::DocumentRecord;
use crate::view::DocumentsView;

/// Passages that are embedded together. The nodes with the model share them.
const EMBEDDED_TOGETHER: usize = 128;
/// A new document with so few passages gets its vectors at once, because a second run would take longer than they do.
const IMMEDIATE_PASSAGES_MAX: usize = 8;
const IMMEDIATE_TIMEOUT: Duration = Duration::from_millis(500);

impl ProcessingJob<'_> {
    /// The vectors of the passages, unless a person would have to wait for them.
    pub(super) async fn vectors_in_time(
        &self,
        passages: &[PassageText],
        view: &DocumentsView,
    ) -> Option<PassageVectors> {
        if !self.record.is_awaited() {
            self.vectors_of(passages, view).await
        } else if passages.len() <= IMMEDIATE_PASSAGES_MAX {
            tokio::time::timeout(IMMEDIATE_TIMEOUT, self.vectors_of(passages, view))
                .await
                .ok()?
        } else {
            None
        }
    }

    /// Vectors of the same text in another document are reused, if its index is in memory.
    async fn vectors_of(&self, passages: &[PassageText], view: &DocumentsView) -> Option<PassageVectors> {
        let mut wanted: HashMap<u64, Option<Vec<i16>>> =
            passages.iter().map(|passage| (passage.digest(), None)).collect();
        for entry in view.documents.values() {
            let is_missing = |digest| wanted.get(&digest).is_some_and(Option::is_none);
            let derived = entry.record.derived();
            let loaded = derived.and_then(|derived| self.tools.segments.in_memory(&derived.segment));
            if loaded.is_none_or(|segment| !segment.has_any(is_missing)) {
                continue;
            }
            // Read from the disk: a node that uses a vector server does not hold the vectors in memory.
            let Some(known) = self.segment_of(&entry.record).await else {
                continue;
            };
            let dimensions = self.tools.embedder.dimensions();
            let comparable = known
                .known_vectors()
                .filter(|(_, vector)| Some(vector.len()) == dimensions);
            for (digest, vector) in comparable {
                if let Some(missing) = wanted.get_mut(&digest).filter(|vector| vector.is_none()) {
                    *missing = Some(vector.to_vec());
                }
            }
        }
        let is_missing = |passage: &&PassageText| wanted.get(&passage.digest()).is_some_and(Option::is_none);
        let missing: Vec<&PassageText> = passages.iter().filter(is_missing).collect();
        for together in missing.chunks(EMBEDDED_TOGETHER) {
            let vectors = self.vectors(together).await?;
            for (passage, vector) in together.iter().zip(vectors) {
                wanted.insert(passage.digest(), Some(vector));
            }
        }
        let vector_of = |passage: &PassageText| wanted.get(&passage.digest()).cloned().flatten();
        let vectors: Option<Vec<Vec<i16>>> = passages.iter().map(vector_of).collect();
        PassageVectors::of(&vectors?)
    }

    pub(super) async fn segment_of(&self, record: &DocumentRecord) -> Option<IndexSegment> {
        let kind = self.tools.embedder.kind();
        let derived = record.derived().filter(|derived| derived.has_vectors_of(kind))?;
        let bytes = self
            .tools
            .files
            .get_derived(&derived.segment, Deadline::within(FETCH_TIMEOUT))
            .await;
        IndexSegment::from_bytes(&bytes.ok()?)
    }

    async fn vectors(&self, passages: &[&PassageText]) -> Option<Vec<Vec<i16>>> {
        let texts: Vec<String> = passages.iter().map(|passage| passage.text.clone()).collect();
        match self.tools.embedder.embed_patiently(&texts).await {
            Ok(vectors) => Some(vectors.iter().map(|vector| whole(vector)).collect()),
            Err(error) => {
                tracing::info!(%error, "cannot compute the vectors of a document; only keyword search finds its passages");
                None
            }
        }
    }
}
