//! A question → weighted terms: what is asked for counts more than the values it is asked with, and what comes first more
//! than where it is to be found ("SQL servers *in resource group X*").
//!
//! A term that is made of others, or that others make up, counts half: it is the same thing said twice. The weights are
//! round numbers around which the ranking is flat, measured on the kept queries of `troupe bench routing`.

use std::collections::HashSet;
use std::ops::{Range, RangeInclusive};
use std::sync::LazyLock;

use regex::Regex;

use super::vocabulary::TermNumber;
use troupe_words::analysis;
use troupe_words::analysis::Analyser;

/// What a compound's parts, or the compound of two words, count against what was written.
const DERIVED_WEIGHT: f32 = 0.5;
/// What a literal value counts.
const LITERAL_WEIGHT: f32 = 0.5;
/// What each phrase counts against the one before it …
const LATER_PHRASE_WEIGHT: f32 = 0.7;
/// … down to this many.
const PHRASES_MAX: i32 = 6;
/// Words that open a phrase of place or means.
pub(super) const PHRASE_OPENINGS: [&str; 9] = [
    "in", "on", "from", "within", "under", "inside", "at", "using", "with",
];
/// Before this many words there is nothing that a phrase could add to.
const WORDS_BEFORE_PHRASE_MIN: usize = 2;
/// Lengths of unknown words that may be two known ones, in bytes: a longer one is a key or encoded data …
const SPLIT_BYTES: RangeInclusive<usize> = 6..=32;
/// … and the shorter of the two.
const PART_BYTES_MIN: usize = 2;

/// Most terms of a question that are looked for: what a pasted document says beyond them is not what is asked.
const TERMS_MAX: usize = 512;

/// Spans that are values rather than intent: quoted or bracketed text, placeholders, addresses, paths, names.
static VALUE_SPANS: LazyLock<Option<Regex>> = LazyLock::new(|| {
    Regex::new(r#""[^"]*"|'[^']{2,}'|`[^`]*`|<[^>]*>|\([^)]*\)|https?://\S+|\S+@\S+|\S*/\S*/\S*|\b\w+-\w+\b|(?i:(?:called|named)\s+\S+)"#).ok()
});

/// Quoted text, placeholders, addresses of pages.
pub(super) const LITERAL: &str = r#""[^"]*"|\B'[^']{2,}'\B|`[^`]*`|<[^>]*>|https?://\S+"#;

/// Spans that are values whatever they say, addresses of people too. A subset of the above: what is merely written like a
/// name may well be what is meant.
static LITERAL_SPANS: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new(&format!(r"{LITERAL}|\S+@\S+")).ok());

/// A term of a question, with how it was used.
#[derive(Debug, Clone, PartialEq)]
pub struct QueryTerm {
    pub term: String,
    /// Its number, if a document has it.
    pub number: Option<TermNumber>,
    /// How often it occurs.
    pub occurrences: u32,
    /// Whether it looks like the value of an argument (a name, a number, quoted text) rather than like intent, or only
    /// says again what another term says: a document that has it gains, one that has it not loses nothing.
    pub is_value: bool,
    /// What it counts in the ranking, above 0, at most 1.
    pub weight: f32,
}

/// The terms of a question, each once, in order of appearance. `number_of` knows the terms that documents have: compounds
/// are also looked for as the documents write them (`key vault` and `keyvault`).
pub fn query_terms(question: &str, number_of: impl Fn(&str) -> Option<TermNumber>) -> Vec<QueryTerm> {
    let is_known = |term: &str| number_of(term).is_some();
    let question = analysis::prefix(question);
    let analyser = Analyser::default();
    let mut found = QuestionTerms {
        values: value_terms(question),
        terms: Vec::new(),
    };
    let literals = literal_spans(question);
    let mut phrase = 0;
    let mut word_before: Option<&str> = None;
    for (words, (begin, run)) in analysis::runs(question).enumerate() {
        let is_literal = run.starts_with(|c: char| c.is_ascii_digit())
            || literals.iter().any(|literal| literal.contains(&begin));
        if !is_literal && words >= WORDS_BEFORE_PHRASE_MIN && opens_phrase(run) {
            phrase = PHRASES_MAX.min(phrase + 1);
        }
        let literal_weight = if is_literal { LITERAL_WEIGHT } else { 1.0 };
        let weight = literal_weight * LATER_PHRASE_WEIGHT.powi(phrase);
        for term in analyser.terms_of_run(run) {
            for part in known_parts(&term, &analyser, &is_known) {
                found.add_derived(part, weight);
            }
            found.add(term, weight);
        }
        if let Some(before) = word_before.replace(run) {
            let joined = analyser.stem(&format!("{before}{run}"));
            if is_known(&joined) {
                found.add_derived(joined, weight);
            }
        }
    }
    let mut terms = found.terms;
    terms
        .iter_mut()
        .for_each(|term| term.number = number_of(&term.term));
    terms
}

fn literal_spans(question: &str) -> Vec<Range<usize>> {
    LITERAL_SPANS
        .as_ref()
        .map(|pattern| pattern.find_iter(question).map(|span| span.range()).collect())
        .unwrap_or_default()
}

fn opens_phrase(word: &str) -> bool {
    PHRASE_OPENINGS
        .iter()
        .any(|opening| word.eq_ignore_ascii_case(opening))
}

/// The two known terms that an unknown one is made of.
fn known_parts(term: &str, analyser: &Analyser, is_known: &impl Fn(&str) -> bool) -> Vec<String> {
    if !SPLIT_BYTES.contains(&term.len()) || !term.is_ascii() || is_known(term) {
        return Vec::new();
    }
    (PART_BYTES_MIN..=term.len() - PART_BYTES_MIN)
        .map(|at| term.split_at(at))
        .map(|(left, right)| [analyser.stem(left), analyser.stem(right)])
        .find(|parts| parts.iter().all(|part| is_known(part)))
        .map(Vec::from)
        .unwrap_or_default()
}

struct QuestionTerms {
    values: HashSet<String>,
    terms: Vec<QueryTerm>,
}

impl QuestionTerms {
    fn add(&mut self, term: String, weight: f32) {
        let is_value = self.values.contains(&term);
        self.put(term, weight, is_value);
    }

    fn add_derived(&mut self, term: String, weight: f32) {
        self.put(term, weight * DERIVED_WEIGHT, true);
    }

    fn put(&mut self, term: String, weight: f32, is_value: bool) {
        if let Some(known) = self.terms.iter_mut().find(|known| known.term == term) {
            known.occurrences += 1;
            known.weight = known.weight.max(weight);
            known.is_value &= is_value;
            return;
        }
        if self.terms.len() >= TERMS_MAX {
            return;
        }
        self.terms.push(QueryTerm {
            term,
            number: None,
            occurrences: 1,
            is_value,
            weight,
        });
    }
}

fn value_terms(question: &str) -> HashSet<String> {
    let mut values: HashSet<String> = HashSet::new();
    if let Some(pattern) = VALUE_SPANS.as_ref() {
        values.extend(
            pattern
                .find_iter(question)
                .flat_map(|span| analysis::index_terms(span.as_str())),
        );
    }
    let mut after_number = false;
    for (position, word) in analysis::words(question).enumerate() {
        let is_number = word.starts_with(|c: char| c.is_ascii_digit());
        let is_name = position > 0 && word.starts_with(char::is_uppercase);
        // What follows a number is its unit: 3 pm, 5 miles.
        if is_number || is_name || after_number {
            values.extend(analysis::index_terms(word));
        }
        after_number = is_number;
    }
    values
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_told_from_intent() {
        let terms = query_terms("Convert 3 pm in New York to \"London\"", |_| Some(0));
        let intent: Vec<&str> = terms
            .iter()
            .filter(|t| !t.is_value)
            .map(|t| t.term.as_str())
            .collect();
        assert_eq!(intent, ["convert"]);
    }

    #[test]
    fn compounds_are_written_as_the_documents_write_them() {
        let terms = |question: &str, known: &[&str]| -> Vec<String> {
            let terms = query_terms(question, |term| {
                let at = known.iter().position(|known| *known == term)?;
                Some(at as TermNumber)
            });
            terms.into_iter().map(|term| term.term).collect()
        };
        assert_eq!(terms("a key vault", &["keyvault"]), ["key", "vault", "keyvault"]);
        assert_eq!(
            terms("a keyvault", &["key", "vault"]),
            ["key", "vault", "keyvault"]
        );
        assert_eq!(terms("a keyvault", &["keyvault", "key", "vault"]), ["keyvault"]);
        assert_eq!(terms("a key vault", &["key", "vault"]), ["key", "vault"]);
    }

    #[test]
    fn values_and_later_phrases_count_less() {
        let terms = query_terms("List SQL servers in the resource group 'prod' at noon", |_| None);
        let weights: Vec<(&str, f32)> = terms
            .iter()
            .map(|term| (term.term.as_str(), (term.weight * 100.0).round()))
            .collect();
        assert_eq!(
            weights,
            [
                ("list", 100.0),
                ("sql", 100.0),
                ("server", 100.0),
                ("resourc", 70.0),
                ("group", 70.0),
                ("prod", 35.0),
                ("noon", 49.0)
            ]
        );
    }

    #[test]
    fn long_words_are_not_taken_apart_and_long_questions_not_read_to_the_end() {
        let encoded = "keyvault".repeat(2_000);
        let knows_parts = |term: &str| ["key", "vault"].contains(&term).then_some(0);
        assert_eq!(query_terms(&encoded, knows_parts).len(), 1);
        let pasted: Vec<String> = (0..2_000).map(|number| format!("w{number}")).collect();
        assert_eq!(query_terms(&pasted.join(" "), |_| None).len(), TERMS_MAX);
    }
}
