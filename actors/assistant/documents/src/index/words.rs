//! The words of a document's passages: an inverted index of its own. Terms are made as the router makes those of tools.

use std::collections::HashMap;

use serde::{Deserialize, Serialize};
use troupe_words::analysis;
use troupe_words::analysis::RepeatedWords;
use troupe_words::letters::in_english_letters;

/// A term: the CRC-32 of its text, the same wherever it is computed. That two of a document's some thousand terms have the
/// same is so rare that a ranking does not show it.
pub type TermHash = u32;

/// How often a passage has a term.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Posting {
    pub passage: u16,
    pub count: u8,
}

/// An immutable inverted index.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct InvertedIndex {
    pub terms: Vec<TermHash>,
    /// For each term, and one beyond: where its postings begin.
    pub begins: Vec<u32>,
    /// Term by term, ascending by passage.
    pub postings: Vec<Posting>,
    /// Of each passage, in terms.
    pub lengths: Vec<u16>,
}

/// Passages after which the analysed words are forgotten, to bound their memory.
const PASSAGES_TOGETHER: usize = 4_096;

/// The terms of a text, with repetitions.
pub fn terms(text: &str) -> impl Iterator<Item = TermHash> {
    of_analysed(analysis::index_terms(text))
}

/// The terms of words that were analysed.
pub fn of_analysed(analysed: Vec<String>) -> impl Iterator<Item = TermHash> {
    let analysed = analysed.into_iter();
    analysed.map(|word| crc32fast::hash(word.as_bytes()))
}

/// The terms of each of these texts, also without accents: people type "celine" for "Céline". Repeated words are analysed once.
pub fn terms_of_all<'a, T>(texts: &'a [T], text: fn(&T) -> &str) -> impl Iterator<Item = Vec<TermHash>> + 'a {
    texts.chunks(PASSAGES_TOGETHER).flat_map(move |texts| {
        let mut words = RepeatedWords::default();
        texts.iter().map(move |passage| {
            let text = text(passage);
            let mut found = words.index_terms(text, |word| crc32fast::hash(word.as_bytes()));
            found.extend(in_english_letters(text).iter().flat_map(|word| terms(word)));
            found
        })
    })
}

impl InvertedIndex {
    /// Indexes passages; their positions are their numbers.
    pub fn build(passages: impl Iterator<Item = Vec<TermHash>>) -> Self {
        let mut by_term: HashMap<TermHash, Vec<Posting>> = HashMap::new();
        let mut lengths = Vec::new();
        for (number, terms) in passages.enumerate() {
            lengths.push(u16::try_from(terms.len()).unwrap_or(u16::MAX));
            for term in terms {
                let postings = by_term.entry(term).or_default();
                match postings
                    .last_mut()
                    .filter(|last| usize::from(last.passage) == number)
                {
                    Some(last) => last.count = last.count.saturating_add(1),
                    None => postings.push(Posting {
                        passage: number as u16,
                        count: 1,
                    }),
                }
            }
        }
        let mut sorted: Vec<(TermHash, Vec<Posting>)> = by_term.into_iter().collect();
        sorted.sort_unstable_by_key(|(term, _)| *term);
        let mut words = Self {
            begins: vec![0],
            lengths,
            ..Self::default()
        };
        for (term, postings) in sorted {
            words.terms.push(term);
            words.postings.extend(postings);
            words.begins.push(words.postings.len() as u32);
        }
        words
    }

    /// The passages that have a term.
    pub fn postings_of(&self, term: TermHash) -> &[Posting] {
        let bounds = self.position(term).and_then(|at| {
            let begin = *self.begins.get(at)?;
            let end = *self.begins.get(at + 1)?;
            self.postings.get(begin as usize..end as usize)
        });
        bounds.unwrap_or_default()
    }

    /// Whether a passage has a term.
    pub fn has(&self, passage: u32, term: TermHash) -> bool {
        let number = |posting: &Posting| u32::from(posting.passage);
        self.postings_of(term)
            .binary_search_by_key(&passage, number)
            .is_ok()
    }

    /// The position of a term. Terms are checksums and evenly distributed, so the interpolated position is at most some dozen
    /// steps off, within the same cache lines. A binary search would wait for memory at each step.
    fn position(&self, term: TermHash) -> Option<usize> {
        let expected = (u64::from(term) * self.terms.len() as u64) >> TermHash::BITS;
        let (before, after) = self.terms.split_at_checked(expected as usize)?;
        let back = before.iter().rev().take_while(|other| **other >= term).count();
        let on = after.iter().take_while(|other| **other < term).count();
        let at = before.len() - back + on;
        (self.terms.get(at) == Some(&term)).then_some(at)
    }

    /// Whether all parts are consistent; checked after reading.
    pub fn is_sound(&self) -> bool {
        let ascends = self.begins.windows(2).all(|pair| pair[0] <= pair[1]);
        let ends = self.begins.last().copied().unwrap_or_default() as usize;
        let passages = self.lengths.len();
        ascends
            && self.begins.len() == self.terms.len() + 1
            && ends == self.postings.len()
            && self.terms.windows(2).all(|pair| pair[0] < pair[1])
            && self
                .postings
                .iter()
                .all(|posting| usize::from(posting.passage) < passages)
    }
}
