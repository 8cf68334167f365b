//! Comparison of a question's vector with those of passages: by each node in memory, or by a Qdrant server for all nodes.
//!
//! # Layout
//! - here: the trait, and [`ExactSearch`], the node itself
//! - [`qdrant`]: the server
//!
//! The segments stay authoritative: one node keeps the Qdrant collection equal to them and checks it every half
//! minute, so an emptied or replaced server is filled again. A search restricts Qdrant to the documents that the
//! caller may read, and also asks for the scores of the best lexical matches, so that both scores can be added.

pub(super) mod qdrant;

use std::sync::Arc;

use futures::future::BoxFuture;
use troupe_runtime::blocking;

pub use qdrant::QdrantSettings;

use super::index::{IndexSegment, PassageMatch, SearchQuery, search};
use qdrant::QdrantIndex;
use troupe_store::BlobId;

/// A segment that is searched, and the blob that it was read from.
#[derive(Clone)]
pub(super) struct SearchedSegment {
    pub id: BlobId,
    pub segment: Arc<IndexSegment>,
}

pub(super) trait PassageIndex: Send + Sync {
    /// The segment in the form in which the node holds it in memory.
    fn held(&self, segment: IndexSegment) -> IndexSegment;

    /// The passages of these segments that fit a question best, best first.
    fn search(
        self: Arc<Self>,
        segments: Vec<SearchedSegment>,
        question: SearchQuery,
        limit: usize,
    ) -> BoxFuture<'static, Vec<PassageMatch>>;

    /// The server, whose vectors have to be kept equal to those of the documents.
    fn server(self: Arc<Self>) -> Option<Arc<QdrantIndex>> {
        None
    }
}

/// The index that searches passages.
#[derive(Clone)]
pub struct PassageSearch(pub(super) Arc<dyn PassageIndex>);

impl PassageSearch {
    /// A search in the memory of this node.
    pub fn here() -> Self {
        Self(Arc::new(ExactSearch))
    }

    /// A Qdrant server. The server may still be starting.
    ///
    /// # Errors
    /// Says why its address cannot be used.
    pub fn at_qdrant(settings: QdrantSettings) -> Result<Self, String> {
        let index = QdrantIndex::new(settings).map_err(|error| error.to_string())?;
        Ok(Self(Arc::new(index)))
    }
}

/// Compares all vectors in memory.
struct ExactSearch;

impl PassageIndex for ExactSearch {
    fn held(&self, segment: IndexSegment) -> IndexSegment {
        segment
    }

    fn search(
        self: Arc<Self>,
        segments: Vec<SearchedSegment>,
        question: SearchQuery,
        limit: usize,
    ) -> BoxFuture<'static, Vec<PassageMatch>> {
        Box::pin(async move {
            let ranked = blocking(move || search(&all(&segments), &question, limit));
            ranked.await.unwrap_or_default()
        })
    }
}

fn all(segments: &[SearchedSegment]) -> Vec<&IndexSegment> {
    segments.iter().map(|searched| &*searched.segment).collect()
}

#[cfg(test)]
mod tests {
    use super::super::index::{LexicalScores, PassageSimilarity, PassageText, PassageVectors};
    use super::super::passages::PassageLocation;
    use super::*;
    use troupe_router::index::dense::whole;

    fn segment(texts: &[&str], vectors: &[[f32; 2]]) -> IndexSegment {
        let passage = |text: &&str| PassageText {
            text: (*text).to_owned(),
        };
        let passages: Vec<PassageText> = texts.iter().map(passage).collect();
        let place = PassageLocation {
            start: 0,
            end: 1,
            page: None,
            heading: None,
        };
        let vectors: Vec<Vec<i16>> = vectors.iter().map(|vector| whole(vector)).collect();
        let segment = IndexSegment::build(0, &vec![place; texts.len()], &passages);
        segment.with_vectors(PassageVectors::of(&vectors).unwrap_or_default())
    }

    #[test]
    fn ranking_with_server_scores_equals_ranking_in_memory() {
        let one = segment(
            &["ships and harbours", "bread", "rolls"],
            &[[1.0, 0.0], [0.0, 1.0], [0.6, 0.8]],
        );
        let other = segment(&["a harbour", "money"], &[[0.8, 0.6], [0.0, -1.0]]);
        let segments = [&one, &other];
        let asked = [1.0, 0.2];
        let question = SearchQuery::new("which harbour?", Some(&asked));
        let exact = search(&segments, &question, 3);
        let vector = question.vector().unwrap_or_default();
        let cosine = |segment: usize, passage: u32| {
            let known = segments[segment].vector(passage as usize).unwrap_or_default();
            let cosine = known.iter().zip(&vector).map(|(a, b)| a * b).sum();
            PassageSimilarity {
                segment,
                passage,
                cosine,
            }
        };
        let near =
            [(0, 0), (0, 1), (0, 2), (1, 0), (1, 1)].map(|(segment, passage)| cosine(segment, passage));
        let told = LexicalScores::of(&segments, &question).with(Some(&near), 3);
        let places = |found: &[PassageMatch]| -> Vec<(usize, u32)> {
            found.iter().map(|found| (found.segment, found.passage)).collect()
        };
        assert_eq!(places(&told), places(&exact));
        let differs = |(told, exact): (&PassageMatch, &PassageMatch)| (told.score - exact.score).abs() > 1e-3;
        assert!(!told.iter().zip(&exact).any(differs), "{told:?} {exact:?}");

        let by_words = LexicalScores::of(&segments, &question).with(None, 3);
        assert_eq!(places(&by_words), [(1, 0), (0, 0)]);
    }
}
