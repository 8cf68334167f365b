//! The ranking of passages: what a question's words say (BM25) and what its vector says, added up.
//!
//! Sources: Robertson and Zaragoza, "The Probabilistic Relevance Framework" (2009); Bruch, Gai and Ingber, "An Analysis of
//! Fusion Functions for Hybrid Retrieval" (2023): a weighted sum of scaled scores finds more than reciprocal ranks do.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::sync::Arc;

use rayon::prelude::*;

use super::segment::IndexSegment;
use super::words::{Posting, TermHash, of_analysed, terms};
use troupe_router::index::bm25;
use troupe_router::index::dense::{exact, whole};
use troupe_words::thesaurus;

/// BM25's `b`: low, because all passages have about the same length.
const LENGTH_NORMALISATION: f32 = 0.5;
/// The weight of the vector score beside the word score. On six public question sets together, values from 0.5 to 0.7 are
/// equal, and others find less.
const DENSE_WEIGHT: f32 = 0.6;
/// Candidates by words, and as many by meaning, that are ranked by both scores.
pub const CANDIDATES: usize = 200;
/// Terms of a question that are looked for.
const TERMS_MAX: usize = 64;
/// Other words for those of a question that are looked for as well.
const SYNONYMS_MAX: usize = 32;
/// What such a word counts beside one of the question.
const SYNONYM_WEIGHT: f32 = 0.25;

/// What a word in a document's address counts for each passage, as a share of the most that a word can count.
const ADDRESS_WEIGHT: f32 = 0.8;

/// The words of a document's address. They are no part of its segment, which equal files share and which a move leaves alone.
#[derive(Debug, Clone)]
pub struct AddressTerms(Arc<[TermHash]>);

impl AddressTerms {
    /// The terms without the file's extension.
    pub fn of(address: &str) -> Self {
        let stem = address
            .rsplit_once('.')
            .filter(|(_, extension)| !extension.contains(['/', ' ']))
            .map_or(address, |(stem, _)| stem);
        Self(terms(&stem.replace(['/', '_'], " ")).collect())
    }
}

/// A question, as the ranking needs it.
#[derive(Debug, Clone, Default)]
pub struct SearchQuery {
    pub(super) text: String,
    terms: Vec<TermHash>,
    synonyms: Vec<TermHash>,
    pub(super) vector: Option<Vec<i16>>,
    /// Of each segment that is searched; empty if addresses do not count.
    addresses: Arc<[AddressTerms]>,
}

impl SearchQuery {
    /// A question, with its vector where there is a model.
    pub fn new(text: &str, vector: Option<&[f32]>) -> Self {
        let mut terms: Vec<TermHash> = terms(text).collect();
        terms.sort_unstable();
        terms.dedup();
        terms.truncate(TERMS_MAX);
        let mut synonyms: Vec<TermHash> = of_analysed(thesaurus::search_terms(text, SYNONYMS_MAX)).collect();
        synonyms.retain(|term| !terms.contains(term));
        Self {
            text: text.to_owned(),
            terms,
            synonyms,
            vector: vector.map(whole),
            addresses: Arc::default(),
        }
    }

    /// Also looks for these nouns, which are few. They count as synonyms do.
    pub fn or_nouns<'a>(mut self, nouns: impl Iterator<Item = &'a str>) -> Self {
        for term in nouns.flat_map(terms) {
            if !self.sought().any(|known| known == term) {
                self.synonyms.push(term);
            }
        }
        self
    }

    /// Also looks in the addresses of the documents, which are in the order of the searched segments.
    pub fn with_addresses(self, addresses: impl Iterator<Item = AddressTerms>) -> Self {
        Self {
            addresses: addresses.collect(),
            ..self
        }
    }

    pub(super) fn is_in_address(&self, segment: usize, term: TermHash) -> bool {
        self.addresses
            .get(segment)
            .is_some_and(|address| address.0.contains(&term))
    }

    /// How many of its words a document has, and how many other words for these.
    pub fn words_in(&self, segment: &IndexSegment) -> (usize, usize) {
        let is_there = |term: &&TermHash| !segment.words.postings_of(**term).is_empty();
        let count = |terms: &[TermHash]| terms.iter().filter(is_there).count();
        (count(&self.terms), count(&self.synonyms))
    }

    /// Those of its words that a document has.
    pub(super) fn terms_in(&self, segment: &IndexSegment) -> Vec<TermHash> {
        let terms = self.terms.iter().copied();
        let is_there = |term: &TermHash| !segment.words.postings_of(*term).is_empty();
        terms.filter(is_there).collect()
    }

    /// All terms that are looked for: first its own words, then the others.
    pub(super) fn sought(&self) -> impl Iterator<Item = TermHash> {
        self.terms.iter().chain(&self.synonyms).copied()
    }

    /// The question's vector, of length 1; none without a model.
    pub fn vector(&self) -> Option<Vec<f32>> {
        self.vector.as_deref().map(exact)
    }
}

/// A passage that fits.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct PassageMatch {
    /// Which of the segments.
    pub segment: usize,
    /// Which of its passages.
    pub passage: u32,
    /// From 0 to 1.
    pub score: f32,
}

/// A passage with its scores.
#[derive(Debug, Clone, Copy)]
struct PassageCandidate {
    segment: u32,
    passage: u32,
    words: f32,
    cosine: f32,
}

/// The best passages of these segments, best first. Uses all processors; blocks.
pub fn search(segments: &[&IndexSegment], question: &SearchQuery, limit: usize) -> Vec<PassageMatch> {
    let (postings, weights) = weighed(segments, question);
    let best = segments
        .par_iter()
        .zip(&postings)
        .enumerate()
        .fold(
            BestPassages::default,
            |mut best, (number, (segment, postings))| {
                let words = words(number, segment, postings, question, &weights);
                best.offer_all(number, &words, segment, question.vector.as_deref());
                best
            },
        )
        .reduce(BestPassages::default, BestPassages::and);
    let candidates = best.by_words.into_candidates();
    let candidates = candidates.chain(best.by_meaning.into_candidates()).collect();
    fused(candidates, weights.score_max, question.vector.is_some(), limit)
}

/// The word scores of all passages, for searches in which a server computes the vector scores.
pub struct LexicalScores {
    /// Of each segment's passages.
    scores: Vec<Vec<f32>>,
    score_max: f32,
    best: Vec<PassageCandidate>,
}

impl LexicalScores {
    /// Goes through these segments' words. Uses all processors; blocks.
    pub fn of(segments: &[&IndexSegment], question: &SearchQuery) -> Self {
        let (postings, weights) = weighed(segments, question);
        let score = |(number, segment): (usize, &&IndexSegment)| {
            words(number, segment, &postings[number], question, &weights)
        };
        let scores: Vec<Vec<f32>> = segments.par_iter().enumerate().map(score).collect();
        let mut best = TopCandidates::default();
        for (segment, scores) in scores.iter().enumerate() {
            for (passage, words) in scores
                .iter()
                .copied()
                .enumerate()
                .filter(|(_, words)| *words > 0.0)
            {
                best.offer(words, candidate(segment, passage, words, 0.0));
            }
        }
        Self {
            scores,
            score_max: weights.score_max,
            best: best.into_candidates().collect(),
        }
    }

    /// The best by words, as segment and passage. The server has to return their cosines, however low these are.
    pub fn best(&self) -> impl Iterator<Item = (usize, u32)> {
        let best = self.best.iter();
        best.map(|candidate| (candidate.segment as usize, candidate.passage))
    }

    /// The best by words and meaning, best first. `near` has the cosines that are known: those of the best by words, and of the
    /// best by meaning. Without `near`, only words count.
    pub fn with(self, near: Option<&[PassageSimilarity]>, limit: usize) -> Vec<PassageMatch> {
        let words_of = |near: &PassageSimilarity| {
            let scores = self.scores.get(near.segment)?;
            scores.get(near.passage as usize).copied()
        };
        // First those whose cosine is known: of two that are the same, the first stays.
        let known = near.into_iter().flatten().filter_map(|near| {
            let words = words_of(near)?;
            Some(candidate(near.segment, near.passage as usize, words, near.cosine))
        });
        let candidates = known.chain(self.best.iter().copied()).collect();
        fused(candidates, self.score_max, near.is_some(), limit)
    }
}

/// How near a passage is to a question.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct PassageSimilarity {
    /// Which of the segments.
    pub segment: usize,
    /// Which of its passages.
    pub passage: u32,
    /// From -1 to 1.
    pub cosine: f32,
}

fn candidate(segment: usize, passage: usize, words: f32, cosine: f32) -> PassageCandidate {
    PassageCandidate {
        segment: segment as u32,
        passage: passage as u32,
        words,
        cosine,
    }
}

/// The postings of the question's terms in each segment, and the weights of the terms.
fn weighed<'a>(
    segments: &[&'a IndexSegment],
    question: &SearchQuery,
) -> (Vec<Vec<&'a [Posting]>>, TermWeights) {
    let postings: Vec<Vec<&[Posting]>> = segments
        .par_iter()
        .map(|segment| {
            let terms = question.sought();
            terms.map(|term| segment.words.postings_of(term)).collect()
        })
        .collect();
    let own = question.terms.len();
    let mut rarities = rarities(segments, &postings, question);
    let score_max = rarities.iter().take(own).map(|rarity| rarity.in_text).sum();
    for rarity in rarities.iter_mut().skip(own) {
        rarity.in_text *= SYNONYM_WEIGHT;
        rarity.in_address *= SYNONYM_WEIGHT;
    }
    let weights = TermWeights {
        rarities,
        score_max,
        mean_length: mean_length(segments),
    };
    (postings, weights)
}

/// The weights of a question's terms over all passages.
struct TermWeights {
    /// How rare each term is; other words for those of the question count less.
    rarities: Vec<TermRarity>,
    /// The score of a passage that repeats the whole question.
    score_max: f32,
    /// Of a passage, in terms.
    mean_length: f32,
}

/// How rare a term is among the passages (inverse document frequency).
struct TermRarity {
    /// Addresses do not lower it, so a word of a file's name still chooses among the file's passages.
    in_text: f32,
    /// Counts all passages of a document whose address has the term.
    in_address: f32,
}

fn rarities(
    segments: &[&IndexSegment],
    postings: &[Vec<&[Posting]>],
    question: &SearchQuery,
) -> Vec<TermRarity> {
    let passages: usize = segments.iter().map(|segment| segment.len()).sum();
    let rarity = |with_it: usize| bm25::inverse_document_frequency(passages as f32, with_it as f32);
    let mut rarities = Vec::new();
    for (place, term) in question.sought().enumerate() {
        let mut in_text = 0;
        let mut anywhere = 0;
        for (number, segment) in segments.iter().enumerate() {
            let count = postings[number][place].len();
            in_text += count;
            anywhere += if question.is_in_address(number, term) {
                segment.len()
            } else {
                count
            };
        }
        rarities.push(TermRarity {
            in_text: rarity(if in_text == 0 { anywhere } else { in_text }),
            in_address: rarity(anywhere),
        });
    }
    rarities
}

fn mean_length(segments: &[&IndexSegment]) -> f32 {
    let lengths = segments.iter().flat_map(|segment| &segment.words.lengths);
    let (count, sum) = lengths.fold((0_u64, 0_u64), |(count, sum), length| {
        (count + 1, sum + u64::from(*length))
    });
    (sum as f32 / count.max(1) as f32).max(1.0)
}

/// The word score of each passage.
fn words(
    number: usize,
    segment: &IndexSegment,
    postings: &[&[Posting]],
    question: &SearchQuery,
    weights: &TermWeights,
) -> Vec<f32> {
    let mut scores = vec![0.0; segment.len()];
    for ((postings, rarity), term) in postings.iter().zip(&weights.rarities).zip(question.sought()) {
        let mut text_weight = rarity.in_text;
        if question.is_in_address(number, term) {
            let address_score = ADDRESS_WEIGHT * rarity.in_address;
            text_weight -= address_score;
            for score in &mut scores {
                *score += address_score;
            }
        }
        for posting in *postings {
            let passage = usize::from(posting.passage);
            let length = segment.words.lengths.get(passage).copied().unwrap_or_default();
            let relative = f32::from(length) / weights.mean_length;
            let frequency =
                bm25::normalised_frequency(f32::from(posting.count), relative, LENGTH_NORMALISATION);
            if let Some(score) = scores.get_mut(passage) {
                *score += text_weight * bm25::saturated(frequency);
            }
        }
    }
    scores
}

fn fused(
    mut candidates: Vec<PassageCandidate>,
    score_max: f32,
    has_vector: bool,
    limit: usize,
) -> Vec<PassageMatch> {
    // Scaled by the score of a passage that repeats the whole question, so that one common word gives a low score.
    let words_max = score_max.max(f32::MIN_POSITIVE);
    let dense_weight = if has_vector { DENSE_WEIGHT } else { 0.0 };
    candidates.sort_by_key(|candidate| (candidate.segment, candidate.passage));
    candidates.dedup_by_key(|candidate| (candidate.segment, candidate.passage));
    let found = |candidate: PassageCandidate| PassageMatch {
        segment: candidate.segment as usize,
        passage: candidate.passage,
        score: dense_weight * candidate.cosine.clamp(0.0, 1.0)
            + (1.0 - dense_weight) * (candidate.words / words_max).clamp(0.0, 1.0),
    };
    let mut found: Vec<PassageMatch> = candidates.into_iter().map(found).collect();
    found.sort_by(|a, b| b.score.total_cmp(&a.score)); // stable: of equals the first in the document
    found.truncate(limit);
    found
}

/// The best of some segments.
#[derive(Default)]
struct BestPassages {
    by_words: TopCandidates,
    by_meaning: TopCandidates,
}

impl BestPassages {
    fn offer_all(&mut self, segment: usize, words: &[f32], of: &IndexSegment, question: Option<&[i16]>) {
        let cosines = question.and_then(|question| of.vectors.cosines(question));
        let has_cosines = cosines.is_some() || !of.cosine_bits.is_empty();
        let projected = of.cosine_bits.iter().copied().map(f32::from_bits);
        let cosines = cosines
            .into_iter()
            .flatten()
            .chain(projected)
            .chain(std::iter::repeat(0.0));
        for (passage, (words, cosine)) in words.iter().copied().zip(cosines).enumerate() {
            let candidate = candidate(segment, passage, words, cosine);
            if has_cosines {
                self.by_meaning.offer(cosine, candidate);
            }
            if words > 0.0 {
                self.by_words.offer(words, candidate);
            }
        }
    }

    fn and(self, other: Self) -> Self {
        Self {
            by_words: self.by_words.and(other.by_words),
            by_meaning: self.by_meaning.and(other.by_meaning),
        }
    }
}

/// The best [`CANDIDATES`] of what is offered; of equals the first in the documents.
#[derive(Default)]
struct TopCandidates(BinaryHeap<Reverse<ScoredPassage>>);

struct ScoredPassage(f32, PassageCandidate);

impl TopCandidates {
    fn offer(&mut self, score: f32, candidate: PassageCandidate) {
        self.take(Reverse(ScoredPassage(score, candidate)));
    }

    fn take(&mut self, offered: Reverse<ScoredPassage>) {
        if self.0.len() < CANDIDATES {
            self.0.push(offered);
        } else if self.0.peek().is_some_and(|worst| offered < *worst) {
            self.0.pop();
            self.0.push(offered);
        }
    }

    fn and(mut self, other: Self) -> Self {
        other.0.into_iter().for_each(|offered| self.take(offered));
        self
    }

    fn into_candidates(self) -> impl Iterator<Item = PassageCandidate> {
        self.0
            .into_iter()
            .map(|Reverse(ScoredPassage(_, candidate))| candidate)
    }
}

impl PartialEq for ScoredPassage {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for ScoredPassage {}

impl PartialOrd for ScoredPassage {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for ScoredPassage {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        let place = |scored: &Self| Reverse((scored.1.segment, scored.1.passage));
        self.0
            .total_cmp(&other.0)
            .then_with(|| place(self).cmp(&place(other)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::index::indexed;
    use crate::passages::DocumentText;
    use troupe_reading::Kind;
    use troupe_words::letters::in_english_letters;

    #[test]
    fn passage_with_another_word_for_the_same_is_found_behind_the_word_itself() {
        let texts = [
            "The shed has ropes.",
            "A puncture costs 12 euros.",
            "A flat tyre costs 12 euros.",
        ];
        let segments = texts.map(|text| {
            let text = text.to_owned();
            let pages = Vec::new();
            indexed(&DocumentText { text, pages }, Kind::Text).0
        });
        let segments: Vec<&IndexSegment> = segments.iter().collect();
        let found = search(&segments, &SearchQuery::new("flat tyre", None), 10);
        let places: Vec<usize> = found.iter().map(|found| found.segment).collect();
        assert_eq!(places, [2, 1]);
        let described = SearchQuery::new("ropes", None).or_nouns(["puncture"].into_iter());
        let places = search(&segments, &described, 10);
        let places: Vec<usize> = places.iter().map(|found| found.segment).collect();
        assert_eq!(places, [0, 1]);
    }

    #[test]
    fn name_is_found_without_its_accents_and_with_them() {
        let texts = [
            "Céline has the key.",
            "Jurgen has the oars.",
            "The shed has ropes.",
        ];
        let segments = texts.map(|text| {
            let text = text.to_owned();
            let pages = Vec::new();
            indexed(&DocumentText { text, pages }, Kind::Text).0
        });
        let segments: Vec<&IndexSegment> = segments.iter().collect();
        let first = |query: &SearchQuery| search(&segments, query, 10).first().map(|found| found.segment);
        assert_eq!(first(&SearchQuery::new("celine", None)), Some(0));
        let others = in_english_letters("Jürgen");
        let query = SearchQuery::new("Jürgen", None).or_nouns(others.iter().map(String::as_str));
        assert_eq!(first(&query), Some(1));
    }
}
