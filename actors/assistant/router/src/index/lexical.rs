//! BM25F over thousands of documents with a handful of fields.
//!
//! Own code, because what is needed is little: the collection fits in memory, is rebuilt as a whole when a server's
//! tools change (tens of milliseconds), and both the weights of the fields and the coverage of a question by a document
//! must be at hand; a search engine library brings segments, a query language and files, and hides the latter.
//!
//! Source: Robertson and Zaragoza, "The Probabilistic Relevance Framework: BM25 and Beyond" (2009), section 3.6: the
//! term frequencies of the fields are normalised by each field's length and summed with weights *before* saturation.

use super::bm25;
use super::question::QueryTerm;
use super::vocabulary::TermNumber;

/// How much a field counts and how much its length is held against it.
#[derive(Debug, Clone, Copy)]
pub struct FieldWeight {
    /// The weight of one occurrence.
    pub weight: f32,
    /// From 0 (length is ignored) to 1 (frequency is relative to length).
    pub length_normalisation: f32,
    /// How well a term is covered if it occurs in this field, from 0 to 1.
    pub coverage: f32,
    /// Whether it is the field with the document's name.
    pub is_name: bool,
}

/// The terms of a document, field by field.
pub type FieldTerms<'a, const FIELDS: usize> = [&'a [TermNumber]; FIELDS];

/// Documents of ordinary tool descriptions that are imagined beside the real ones when terms are weighed for coverage:
/// with three servers registered, a word that occurs in two tools is still no common word.
const BACKGROUND_DOCUMENTS: f32 = 1_000.0;

/// A document that has a term.
#[derive(Debug, Clone, Copy, Default)]
struct Posting {
    document: u32,
    /// The saturated, weighted frequency: from 0 to 1.
    impact: f32,
    /// The best coverage among the fields in which the term occurs.
    coverage: f32,
    in_name: bool,
}

/// What a term is worth, or several together.
#[derive(Debug, Clone, Copy, Default)]
struct TermWeights {
    inverse_document_frequency: f32,
    coverage: f32,
}

/// The scores of all documents for one question.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct LexicalScores {
    /// BM25F of each document. Zero: no term in common.
    pub bm25: Vec<f32>,
    /// How much of each document's name the question says, from 0 to 1, rare terms before common ones.
    pub name: Vec<f32>,
}

/// An immutable inverted index.
#[derive(Debug, Default)]
pub struct LexicalIndex {
    /// For each term, and one beyond: where its postings begin.
    begins: Vec<u32>,
    /// Term by term, ascending by document.
    postings: Vec<Posting>,
    terms: Vec<TermWeights>,
    /// Of each document's name, all its terms together.
    names: Vec<TermWeights>,
}

impl LexicalIndex {
    /// Indexes documents whose terms are below `terms_count`; their positions are their numbers. Goes through them twice.
    pub fn build<'a, const FIELDS: usize, Documents>(
        weights: &[FieldWeight; FIELDS],
        terms_count: usize,
        documents: impl Fn() -> Documents,
    ) -> Self
    where
        Documents: Iterator<Item = FieldTerms<'a, FIELDS>>,
    {
        let mean_lengths = mean_lengths(documents());
        let mut by_document: Vec<(TermNumber, Posting)> = Vec::new();
        let mut count = 0;
        for (number, fields) in documents().enumerate() {
            count = number + 1;
            add_postings(number as u32, &fields, weights, &mean_lengths, &mut by_document);
        }
        let (begins, postings) = by_term(&by_document, terms_count);
        drop(by_document);
        let terms: Vec<TermWeights> = begins
            .windows(2)
            .map(|bounds| term_weights(count as f32, (bounds[1] - bounds[0]) as f32))
            .collect();
        let mut names = vec![TermWeights::default(); count];
        for (bounds, term) in begins.windows(2).zip(&terms) {
            let of_term = &postings[bounds[0] as usize..bounds[1] as usize];
            for posting in of_term.iter().filter(|posting| posting.in_name) {
                let name = &mut names[posting.document as usize];
                name.inverse_document_frequency += term.inverse_document_frequency;
                name.coverage += term.coverage;
            }
        }
        Self {
            begins,
            postings,
            terms,
            names,
        }
    }

    /// Whether a document has this term.
    pub fn has(&self, term: TermNumber) -> bool {
        !self.postings_of(Some(term)).is_empty()
    }

    /// The scores of every document for a question.
    pub fn scores(&self, question: &[QueryTerm]) -> LexicalScores {
        let mut scores = LexicalScores {
            bm25: vec![0.0; self.names.len()],
            name: vec![0.0; self.names.len()],
        };
        for asked in question {
            let rarity = self.weights_of(asked.number).inverse_document_frequency;
            let said = asked.weight * rarity;
            let weight = said * (asked.occurrences as f32).sqrt();
            for posting in self.postings_of(asked.number) {
                let document = posting.document as usize;
                scores.bm25[document] += weight * posting.impact;
                if posting.in_name {
                    scores.name[document] += said;
                }
            }
        }
        for (said, name) in scores.name.iter_mut().zip(&self.names) {
            if *said > 0.0 {
                *said /= name.inverse_document_frequency;
            }
        }
        scores
    }

    /// How much of a document's name a question says, from 0 to 1, its values as much as what it asks for.
    pub fn name_coverage(&self, question: &[QueryTerm], document: u32) -> f32 {
        let said: f32 = question
            .iter()
            .filter(|asked| self.find(asked.number, document).is_some_and(|p| p.in_name))
            .map(|asked| self.weights_of(asked.number).coverage)
            .sum();
        match self.names.get(document as usize) {
            Some(name) if name.coverage > 0.0 => said / name.coverage,
            _ => 0.0,
        }
    }

    /// How much of what a question asks for a document speaks of, from 0 to 1. Values (names, numbers, quoted text)
    /// count where the document has them and are not held against it where it has not.
    pub fn coverage(&self, question: &[QueryTerm], document: u32) -> f32 {
        let mut covered = 0.0;
        let mut asked = 0.0;
        for query_term in question {
            let coverage = self
                .find(query_term.number, document)
                .map_or(0.0, |posting| posting.coverage);
            if query_term.is_value && coverage == 0.0 {
                continue;
            }
            let weight = self.weights_of(query_term.number).coverage;
            covered += weight * coverage;
            asked += weight;
        }
        if asked == 0.0 { 0.0 } else { covered / asked }
    }

    fn postings_of(&self, term: Option<TermNumber>) -> &[Posting] {
        let bounds = term.and_then(|term| {
            let term = term as usize;
            Some((*self.begins.get(term)?, *self.begins.get(term + 1)?))
        });
        let (begin, end) = bounds.unwrap_or_default();
        &self.postings[begin as usize..end as usize]
    }

    /// What a term is worth; one that no document has is worth most.
    fn weights_of(&self, term: Option<TermNumber>) -> TermWeights {
        let known = term.and_then(|term| self.terms.get(term as usize));
        known
            .copied()
            .unwrap_or_else(|| term_weights(self.names.len() as f32, 0.0))
    }

    fn find(&self, term: Option<TermNumber>, document: u32) -> Option<&Posting> {
        let postings = self.postings_of(term);
        let at = postings
            .binary_search_by_key(&document, |posting| posting.document)
            .ok()?;
        postings.get(at)
    }
}

fn term_weights(documents: f32, containing: f32) -> TermWeights {
    TermWeights {
        inverse_document_frequency: bm25::inverse_document_frequency(documents, containing),
        coverage: (1.0 + (documents + BACKGROUND_DOCUMENTS - containing) / (containing + 1.0)).ln(),
    }
}

fn mean_lengths<'a, const FIELDS: usize>(
    documents: impl Iterator<Item = FieldTerms<'a, FIELDS>>,
) -> [f32; FIELDS] {
    let mut filled = [0_usize; FIELDS];
    let mut lengths = [0_usize; FIELDS];
    for fields in documents {
        for (field, terms) in fields.iter().enumerate() {
            filled[field] += usize::from(!terms.is_empty());
            lengths[field] += terms.len();
        }
    }
    std::array::from_fn(|field| match filled[field] {
        0 => 1.0,
        documents => lengths[field] as f32 / documents as f32,
    })
}

/// Appends the postings of one document, each term once.
fn add_postings<const FIELDS: usize>(
    document: u32,
    fields: &FieldTerms<'_, FIELDS>,
    weights: &[FieldWeight; FIELDS],
    mean_lengths: &[f32; FIELDS],
    postings: &mut Vec<(TermNumber, Posting)>,
) {
    let begin = postings.len();
    for ((terms, weight), mean_length) in fields.iter().zip(weights).zip(mean_lengths) {
        let relative_length = terms.len() as f32 / mean_length;
        let posting = Posting {
            document,
            impact: bm25::normalised_frequency(weight.weight, relative_length, weight.length_normalisation),
            coverage: weight.coverage,
            in_name: weight.is_name,
        };
        postings.extend(terms.iter().map(|term| (*term, posting)));
    }
    postings[begin..].sort_by_key(|(term, _)| *term);
    let mut merged_end = begin;
    for at in begin..postings.len() {
        let (term, posting) = postings[at];
        if merged_end > begin && postings[merged_end - 1].0 == term {
            let known = &mut postings[merged_end - 1].1;
            known.impact += posting.impact;
            known.coverage = known.coverage.max(posting.coverage);
            known.in_name |= posting.in_name;
        } else {
            postings[merged_end] = (term, posting);
            merged_end += 1;
        }
    }
    postings.truncate(merged_end);
    for (_, posting) in &mut postings[begin..] {
        posting.impact = bm25::saturated(posting.impact);
    }
}

/// Sorts postings by term, keeping the order of their documents; where each term's begin.
fn by_term(by_document: &[(TermNumber, Posting)], terms_count: usize) -> (Vec<u32>, Vec<Posting>) {
    let mut begins = vec![0_u32; terms_count + 1];
    for (term, _) in by_document {
        begins[*term as usize + 1] += 1;
    }
    for term in 0..terms_count {
        begins[term + 1] += begins[term];
    }
    let mut next = begins.clone();
    let mut postings = vec![Posting::default(); by_document.len()];
    for (term, posting) in by_document {
        let place = &mut next[*term as usize];
        postings[*place as usize] = *posting;
        *place += 1;
    }
    (begins, postings)
}

#[cfg(test)]
mod tests;
