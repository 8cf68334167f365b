//! The part of a segment that the ranking of one question reads: some bytes for each passage. A search over projections gives the same
//! result as one over their segments, so the node that has a segment can project it, and none needs all segments in memory. Pure.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::named;
use super::search::SearchQuery;
use super::segment::IndexSegment;
use super::words::{InvertedIndex, TermHash};

/// What a projection keeps.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ProjectionQuery {
    terms: BTreeSet<TermHash>,
    vector: Option<Vec<i16>>,
}

impl ProjectionQuery {
    /// `compares_vectors` is false if a server does that.
    pub fn of(question: &SearchQuery, compares_vectors: bool) -> Self {
        Self {
            terms: question.sought().chain(named::terms_of(question)).collect(),
            vector: question.vector.clone().take_if(|_| compares_vectors),
        }
    }

    pub fn has_vector(&self) -> bool {
        self.vector.is_some()
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SegmentProjection {
    words: InvertedIndex,
    cosine_bits: Vec<u32>,
}

impl SegmentProjection {
    /// `is_comparable`: whether the segment's vectors are of the question's kind.
    pub fn of(segment: &IndexSegment, query: &ProjectionQuery, is_comparable: bool) -> Self {
        let is_there = |term: &&TermHash| !segment.words.postings_of(**term).is_empty();
        let sought = query.terms.iter().filter(is_there);
        let kept: BTreeSet<TermHash> = sought.chain(named::sample(segment)).copied().collect();
        let mut words = InvertedIndex {
            begins: vec![0],
            lengths: segment.words.lengths.clone(),
            ..InvertedIndex::default()
        };
        for term in kept {
            if query.terms.contains(&term) {
                words.postings.extend(segment.words.postings_of(term));
            }
            words.terms.push(term);
            words.begins.push(words.postings.len() as u32);
        }
        let vector = if is_comparable {
            query.vector.as_deref()
        } else {
            None
        };
        let cosines = vector.and_then(|vector| segment.vectors.cosines(vector));
        let cosine_bits = cosines.into_iter().flatten().map(f32::to_bits).collect();
        Self { words, cosine_bits }
    }

    /// The most that its encoding takes.
    pub fn bytes(&self) -> usize {
        let words = &self.words;
        32 + words.terms.len() * 10
            + words.postings.len() * 4
            + words.lengths.len() * 3
            + self.cosine_bits.len() * 5
    }
}

impl From<SegmentProjection> for IndexSegment {
    fn from(SegmentProjection { words, cosine_bits }: SegmentProjection) -> Self {
        Self {
            words,
            cosine_bits,
            ..Self::default()
        }
    }
}

impl IndexSegment {
    /// A projection does not know where its passages are.
    pub fn is_projection(&self) -> bool {
        self.places.len() < self.len()
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use troupe_protocol::wire::encode_body;
    use troupe_reading::Kind;
    use troupe_router::index::dense::whole;

    use super::*;
    use crate::index::{PassageVectors, indexed, search};
    use crate::passages::DocumentText;

    fn words(random: &mut fastrand::Rng, count: usize) -> String {
        Vec::from_iter((0..count).map(|_| format!("word{}", random.usize(..400)))).join(" ")
    }

    fn vector(random: &mut fastrand::Rng) -> [f32; 4] {
        std::array::from_fn(|_| random.f32() - 0.5)
    }

    /// Leases that differ in their tenant, and in a few words.
    fn leases(random: &mut fastrand::Rng) -> Vec<IndexSegment> {
        let clauses = Vec::from_iter((0..6).map(|_| words(random, 100))).join("\n\n");
        let lease = |number: usize| {
            let text = format!("Tenant{number} signs.\n\n{clauses}\n\n{}", words(random, 20));
            let pages = Vec::new();
            let (segment, _) = indexed(&DocumentText { text, pages }, Kind::Text);
            let vectors = Vec::from_iter((0..segment.len()).map(|_| whole(&vector(random))));
            segment.with_vectors(PassageVectors::of(&vectors).unwrap())
        };
        (0..80).map(lease).collect()
    }

    #[test]
    fn projections_rank_as_their_segments_do() {
        let mut random = fastrand::Rng::with_seed(7);
        let segments = leases(&mut random);
        let all = Vec::from_iter(&segments);
        let mut promotions = 0;
        for round in 0..20 {
            let text = format!("{} of tenant{round}", words(&mut random, 3));
            let asked = vector(&mut random);
            let question = SearchQuery::new(&text, (round % 2 == 0).then_some(&asked[..]));
            let query = ProjectionQuery::of(&question, true);
            let project = |segment: &IndexSegment| {
                let projection = SegmentProjection::of(segment, &query, true);
                assert!(encode_body(&projection).unwrap().len() <= projection.bytes());
                IndexSegment::from(projection)
            };
            let projections = Vec::from_iter(segments.iter().map(project));
            let mut partial = Vec::from_iter(&projections);
            assert!(partial.iter().all(|segment| segment.is_projection()));

            let mut expected = search(&all, &question, 10);
            let mut found = search(&partial, &question, 10);
            assert_eq!(found, expected, "{text}");
            for at in named::candidates(&partial, &question) {
                partial[at] = &segments[at];
            }
            let unpromoted = expected.clone();
            let subjects = named::promote(&mut expected, &all, &question);
            assert_eq!(named::promote(&mut found, &partial, &question), subjects);
            assert_eq!(found, expected, "{text}");
            promotions += usize::from(expected != unpromoted);
        }
        assert!(promotions > 0);
    }
}
