//! Computes the vectors of a document's passages.

use std::collections::HashMap;

use bytes::Bytes;
use troupe_router::index::dense::whole;
use troupe_runtime::Deadline;

use super::{FETCH_TIMEOUT, ProcessingError, ProcessingJob};
use crate::index::{IndexSegment, PassageText, PassageVectors};
use crate::record::{DocumentRecord, ProcessingStage};
use crate::view::DocumentsView;

/// Passages that are embedded together between two progress updates.
const EMBEDDED_TOGETHER: usize = 16;

impl ProcessingJob<'_> {
    /// Adds vectors to the passages. Vectors of the same text in another document, or in an earlier version of this one, are
    /// reused.
    pub(super) async fn embed(
        &mut self,
        segment: IndexSegment,
        text: &Bytes,
        passages: &[PassageText],
        view: &DocumentsView,
    ) -> Result<IndexSegment, ProcessingError> {
        let mut wanted: HashMap<u64, Option<Vec<i16>>> =
            passages.iter().map(|passage| (passage.digest(), None)).collect();
        for entry in view.documents.values() {
            let is_missing = |digest| wanted.get(&digest).is_some_and(Option::is_none);
            if entry
                .segment
                .as_ref()
                .is_none_or(|segment| !segment.has_any(is_missing))
            {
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
        let count = missing.len();
        // The vectors of a large sheet take minutes, and neither reading nor SQL needs them.
        let text = if count > 0 && self.record.is_awaited() {
            Some(self.tools.files.keep(text.clone()).await?)
        } else {
            None
        };
        self.reported_at = None;
        for (number, together) in missing.chunks(EMBEDDED_TOGETHER).enumerate() {
            let progress = (number * EMBEDDED_TOGETHER) as f32 / count as f32;
            let text = text.clone();
            self.report(ProcessingStage::Indexing { progress, text }).await?;
            let Some(vectors) = self.vectors(together).await else {
                return Ok(segment); // searched by words until a model is available
            };
            for (passage, vector) in together.iter().zip(vectors) {
                wanted.insert(passage.digest(), Some(vector));
            }
        }
        let vector_of = |passage: &PassageText| wanted.get(&passage.digest()).cloned().flatten();
        let vectors: Option<Vec<Vec<i16>>> = passages.iter().map(vector_of).collect();
        Ok(match vectors.and_then(|vectors| PassageVectors::of(&vectors)) {
            Some(vectors) => segment.with_vectors(vectors),
            None => segment,
        })
    }

    pub(super) async fn segment_of(&self, record: &DocumentRecord) -> Option<IndexSegment> {
        let kind = self.tools.embedder.kind();
        let derived = record.derived().filter(|derived| derived.has_vectors_of(kind))?;
        let bytes = self
            .tools
            .files
            .get(&derived.segment, Deadline::within(FETCH_TIMEOUT))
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
