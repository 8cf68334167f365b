//! The words that tell a document from similar ones count for all its passages, and the other words choose the passage. Among leases,
//! "the rent of Ember Clinics" finds the lease by the name, and then the rent in it. Pure.
//!
//! Documents that resemble no other keep their ranking: in a manual, a rare word points to its own passage. Counting every word for the
//! whole document lowers nDCG@10 in perlfaq's chapters from 0.66 to 0.62 or less.

use rayon::prelude::*;

use super::search::{PassageMatch, SearchQuery, search};
use super::segment::IndexSegment;
use super::words::{TermHash, terms};
use troupe_router::index::bm25;

/// Words of a question that are looked at.
const WORDS_MAX: usize = 64;
/// Documents that a question may name, and passages of each that move up.
const DOCUMENTS_MAX: usize = 3;
const PASSAGES_MAX: usize = 3;
/// Terms of two documents that are compared. Terms are sorted checksums, so the first ones are a random sample (Broder, "On the
/// resemblance and containment of documents", 1997).
const SAMPLE_TERMS: usize = 64;
/// The share of the sample that similar documents have in common. It rises with their terms, because long texts share many words anyway.
const SHARED_SHORT_MIN: f32 = 0.45;
const SHARED_LONG_MIN: f32 = 0.8;
const LONG_TERMS: usize = 1_000;

/// Words of a question that a passage is surely about, so that its statements may be quoted as if they had them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SubjectWords {
    /// Which of the segments.
    pub segment: usize,
    /// Which of its passages.
    pub passage: u32,
    pub words: String,
}

/// A word of a question. A stop word has no terms, and is nowhere.
struct QuestionWord<'a> {
    written: &'a str,
    terms: Vec<TermHash>,
}

impl QuestionWord<'_> {
    fn is_in(&self, segment: &IndexSegment) -> bool {
        let is_there = |term: &TermHash| !segment.words.postings_of(*term).is_empty();
        !self.terms.is_empty() && self.terms.iter().all(is_there)
    }

    fn is_at(&self, segment: &IndexSegment, passage: u32) -> bool {
        !self.terms.is_empty() && self.terms.iter().all(|term| segment.words.has(passage, *term))
    }
}

/// How a question names a document.
struct DocumentNaming<'a> {
    /// The passage that has the name.
    passage: u32,
    name: Vec<&'a QuestionWord<'a>>,
    /// The question without the name.
    rest: SearchQuery,
}

/// Moves up the passages that answer the rest of a question in the documents that it names. `found`: the best passages of these segments,
/// best first. Uses all processors; blocks.
pub fn promote(
    found: &mut Vec<PassageMatch>,
    segments: &[&IndexSegment],
    question: &SearchQuery,
) -> Vec<SubjectWords> {
    let words = words_of(question);
    let documents = best_documents(segments, &words, question);
    let top = found.first().map_or(0.0, |first| first.score);
    let mut subjects = Vec::new();
    let mut named_share = 0.0;
    for (at, share) in documents {
        let segment = segments[at];
        if share < named_share || segment.len() < 2 {
            continue;
        }
        let similar = similar_to(at, segments);
        let Some(naming) = DocumentNaming::of(segment, &similar, &words) else {
            continue;
        };
        named_share = share;
        let within = search(&[segment], &naming.rest, usize::MAX);
        // The passage with the name may answer the rest as well. Only those that do it better go before the best so far.
        let with_name = within.iter().find(|one| one.passage == naming.passage);
        let with_name = with_name.map_or(0.0, |one| one.score);
        for one in within.iter().take(PASSAGES_MAX) {
            let score = share * (top + (1.0 - top) * (one.score - with_name));
            raise(found, at, one.passage, score.max(0.0));
            if naming.is_subject_of(one.passage, segment, &similar) {
                subjects.push(SubjectWords {
                    segment: at,
                    passage: one.passage,
                    words: joined(&naming.name),
                });
            }
        }
    }
    found.sort_by(|one, other| other.score.total_cmp(&one.score));
    subjects
}

/// The segments of which [`promote`] needs more than a projection.
pub fn candidates(segments: &[&IndexSegment], question: &SearchQuery) -> Vec<usize> {
    let best = best_documents(segments, &words_of(question), question);
    best.into_iter().map(|(at, _)| at).collect()
}

/// The terms that [`promote`] looks for in all segments.
pub(super) fn terms_of(question: &SearchQuery) -> impl Iterator<Item = TermHash> {
    words_of(question).into_iter().flat_map(|word| word.terms)
}

fn words_of(question: &SearchQuery) -> Vec<QuestionWord<'_>> {
    let written = question.text.split(|letter: char| !letter.is_alphanumeric());
    let mut words = Vec::new();
    for written in written.filter(|written| !written.is_empty()).take(WORDS_MAX) {
        let terms = terms(written).collect();
        words.push(QuestionWord { written, terms });
    }
    words
}

/// The documents with the most and the rarest of these words in their address or passages, each with its share of what the first has.
fn best_documents(
    segments: &[&IndexSegment],
    words: &[QuestionWord<'_>],
    question: &SearchQuery,
) -> Vec<(usize, f32)> {
    let mut weights = vec![0.0_f32; segments.len()];
    for word in words {
        let with_it: Vec<usize> = (0..segments.len())
            .filter(|at| {
                word.is_in(segments[*at]) || word.terms.iter().any(|term| question.is_in_address(*at, *term))
            })
            .collect();
        let rarity = bm25::inverse_document_frequency(segments.len() as f32, with_it.len() as f32);
        for at in with_it {
            weights[at] += rarity;
        }
    }
    let most = weights.iter().copied().fold(f32::MIN_POSITIVE, f32::max);
    let shares = weights.into_iter().map(|weight| weight / most).enumerate();
    let mut best: Vec<(usize, f32)> = shares.filter(|(_, share)| *share > 0.0).collect();
    best.sort_by(|(_, one), (_, other)| other.total_cmp(one));
    best.truncate(DOCUMENTS_MAX);
    best
}

/// The other documents that have mostly the same words as this one.
fn similar_to<'a>(at: usize, segments: &[&'a IndexSegment]) -> Vec<&'a IndexSegment> {
    let own = sample(segments[at]);
    let length = segments[at].words.terms.len().min(LONG_TERMS) as f32 / LONG_TERMS as f32;
    let shared_min = SHARED_SHORT_MIN + (SHARED_LONG_MIN - SHARED_SHORT_MIN) * length;
    let if_similar = |(number, other): (usize, &&'a IndexSegment)| {
        let theirs = sample(other);
        let is_similar = count_shared(own, theirs) as f32 >= shared_min * own.len().max(theirs.len()) as f32;
        (is_similar && number != at).then_some(*other)
    };
    segments.par_iter().enumerate().filter_map(if_similar).collect()
}

/// The terms that two sorted lists have in common. One pass, because a search compares with every document.
fn count_shared(one: &[TermHash], other: &[TermHash]) -> usize {
    let mut shared = 0;
    let mut in_one = 0;
    let mut in_other = 0;
    while in_one < one.len() && in_other < other.len() {
        let own = one[in_one];
        let theirs = other[in_other];
        shared += usize::from(own == theirs);
        in_one += usize::from(own <= theirs);
        in_other += usize::from(theirs <= own);
    }
    shared
}

pub(super) fn sample(segment: &IndexSegment) -> &[TermHash] {
    let terms = &segment.words.terms;
    &terms[..terms.len().min(SAMPLE_TERMS)]
}

impl<'a> DocumentNaming<'a> {
    /// The name is made of the words that most similar documents lack, and of those beside them: "Ember Ltd".
    fn of(segment: &IndexSegment, similar: &[&IndexSegment], words: &'a [QuestionWord<'a>]) -> Option<Self> {
        let mut telling = Vec::new();
        for word in words {
            let with_it = similar.iter().filter(|other| word.is_in(other)).count();
            if !similar.is_empty() && 2 * with_it <= similar.len() && word.is_in(segment) {
                telling.push(word);
            }
        }
        let count_at = |passage: &u32| {
            telling
                .iter()
                .filter(|word| word.is_at(segment, *passage))
                .count()
        };
        // Backwards, so that the first of equal passages is taken.
        let passage = (0..segment.len() as u32).rev().max_by_key(count_at)?;
        let is_there = |word: &QuestionWord<'_>| word.is_at(segment, passage);
        let tells =
            |word: &QuestionWord<'_>| is_there(word) && telling.iter().any(|one| one.terms == word.terms);
        let mut name = Vec::new();
        let mut rest = Vec::new();
        for phrase in words.chunk_by(|one, next| is_there(one) && is_there(next)) {
            if phrase.iter().any(tells) {
                name.extend(phrase)
            } else {
                rest.extend(phrase)
            }
        }
        if name.is_empty() {
            return None;
        }
        let rest = SearchQuery::new(&joined(&rest), None);
        Some(Self { passage, name, rest })
    }

    /// A name further down may be a mere mention, and a file may hold several contracts. So only this document may begin with the name,
    /// and only this passage may have its words of the rest.
    fn is_subject_of(&self, passage: u32, segment: &IndexSegment, similar: &[&IndexSegment]) -> bool {
        let begins_with_name = |other: &&IndexSegment| self.name.iter().all(|word| word.is_at(other, 0));
        let own: Vec<TermHash> = self
            .rest
            .sought()
            .filter(|term| segment.words.has(passage, *term))
            .collect();
        let has_own = |other: &u32| own.iter().all(|term| segment.words.has(*other, *term));
        self.passage == 0
            && passage != 0
            && !similar.iter().any(begins_with_name)
            && (0..segment.len() as u32).filter(has_own).count() == 1
    }
}

fn joined(words: &[&QuestionWord<'_>]) -> String {
    let written: Vec<&str> = words.iter().map(|word| word.written).collect();
    written.join(" ")
}

/// Gives a passage at least this score.
fn raise(found: &mut Vec<PassageMatch>, segment: usize, passage: u32, score: f32) {
    let is_it = |known: &PassageMatch| (known.segment, known.passage) == (segment, passage);
    match found.iter().position(is_it) {
        Some(at) => found[at].score = found[at].score.max(score),
        None => found.push(PassageMatch {
            segment,
            passage,
            score,
        }),
    }
}
