//! Finds entries by words, with BM25. Pure.

use std::collections::{BTreeMap, HashMap};

use troupe_words::analysis::{RepeatedWords, terms};

/// BM25: how soon repetitions of a word stop counting, and how much a long text counts against it.
const SATURATION: f32 = 1.2;
const LENGTH_WEIGHT: f32 = 0.5;
/// The last word may be incomplete. It then stands for this many terms at most, which count less.
const COMPLETIONS_MAX: usize = 64;
const COMPLETION_WEIGHT: f32 = 0.6;
const QUERY_TERMS_MAX: usize = 16;

#[derive(Default)]
pub(super) struct IndexBuilder {
    words: RepeatedWords<usize>,
    ids: BTreeMap<String, usize>,
    postings: Vec<Vec<(u32, f32)>>,
    lengths: Vec<f32>,
}

pub(super) struct SearchIndex {
    ids: BTreeMap<String, usize>,
    /// For each term: the entries that have it, and how well it describes each.
    postings: Vec<Vec<(u32, f32)>>,
    entries: usize,
}

impl IndexBuilder {
    /// Adds the next entry, as texts with their weights.
    pub fn add(&mut self, texts: &[(&str, f32)]) {
        let mut counts: HashMap<usize, f32> = HashMap::new();
        for (text, weight) in texts {
            let id_of = |term: &str| {
                let next = self.ids.len();
                *self.ids.entry(term.to_owned()).or_insert(next)
            };
            for id in self.words.index_terms(text, id_of) {
                *counts.entry(id).or_default() += weight;
            }
        }
        self.postings.resize(self.ids.len(), Vec::new());
        let entry = self.lengths.len() as u32;
        self.lengths.push(counts.values().sum());
        counts
            .into_iter()
            .for_each(|(id, count)| self.postings[id].push((entry, count)));
    }

    pub fn finish(mut self) -> SearchIndex {
        let entries = self.lengths.len();
        let average = self.lengths.iter().sum::<f32>() / entries as f32;
        for postings in &mut self.postings {
            postings.shrink_to_fit();
            for (entry, count) in postings {
                let length = 1.0 - LENGTH_WEIGHT + LENGTH_WEIGHT * self.lengths[*entry as usize] / average;
                *count /= *count + SATURATION * length;
            }
        }
        SearchIndex {
            ids: self.ids,
            postings: self.postings,
            entries,
        }
    }
}

impl SearchIndex {
    /// The score of each entry; 0 if it has none of the words. An entry with more of the words comes first.
    pub fn scores(&self, query: &str) -> Vec<f32> {
        let mut words = terms(query);
        words.truncate(QUERY_TERMS_MAX);
        let mut scores = vec![0.0; self.entries];
        let mut found = vec![0_u8; self.entries];
        for (position, word) in words.iter().enumerate() {
            let completions = if position + 1 == words.len() {
                COMPLETIONS_MAX
            } else {
                0
            };
            let following = self
                .ids
                .range(word.clone()..)
                .take_while(|(term, _)| term.starts_with(word));
            let matching = following
                .take(completions.max(1))
                .filter(|(term, _)| completions > 0 || *term == word);
            let mut best = vec![0.0_f32; self.entries];
            for (term, id) in matching {
                let weight = if term == word { 1.0 } else { COMPLETION_WEIGHT };
                for (entry, fit) in &self.postings[*id] {
                    best[*entry as usize] = best[*entry as usize].max(weight * fit);
                }
            }
            let having = best.iter().filter(|fit| **fit > 0.0).count();
            let rarity = (1.0 + self.entries as f32 / (having as f32 + 0.5)).ln();
            for (entry, fit) in best.into_iter().enumerate().filter(|(_, fit)| *fit > 0.0) {
                scores[entry] += rarity * fit;
                found[entry] += 1;
            }
        }
        scores
            .into_iter()
            .zip(found)
            .map(|(score, found)| score * f32::from(found))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn forms_and_beginnings_of_words_are_found_and_names_count_most() {
        let mut builder = IndexBuilder::default();
        for (name, text) in [
            ("notes", "Keeps notes in Postgres"),
            ("postgres", "Queries a database"),
            ("mail", "Sends messages"),
        ] {
            builder.add(&[(name, 3.0), (text, 1.0)]);
        }
        let index = builder.finish();
        let [in_text, in_name, other] = index.scores("postg")[..] else {
            panic!()
        };
        assert!(in_name > in_text && in_text > 0.0 && other == 0.0);
        assert!(index.scores("sending a message")[2] > 0.0);
        let both = index.scores("postgres note");
        assert!(both[0] > both[1]);
    }
}
