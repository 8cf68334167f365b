//! The terms of a question, and whether a text has them: as stems, in other words, with other accents, or with a typing error.

use std::collections::HashSet;
use std::ops::Range;

use troupe_words::{analysis, letters, thesaurus};

/// Terms of a question that are compared.
const TERMS_MAX: usize = 64;
/// The shortest word that may have a typing error, in letters.
const MISTYPED_CHARS_MIN: usize = 5;
/// What a term counts if a text has another word for it, or nearly the same word.
const OTHER_WORD: f32 = 0.8;
const MISTYPED: f32 = 0.7;

/// A word of a question that is no stop word.
#[derive(Debug, Clone)]
pub struct QuestionTerm {
    pub written: String,
    /// Its bytes in the question.
    pub span: Range<usize>,
    /// Other phrases for it, each as its stems.
    pub others: Vec<Vec<String>>,
    /// Its stem, also without accents.
    stems: Vec<String>,
    /// The parts of a word such as "GitHub", or of a text without blanks.
    pieces: Vec<String>,
    may_be_mistyped: bool,
}

/// The stems of a text.
#[derive(Debug, Clone, Default)]
pub struct Stems(HashSet<String>);

impl Stems {
    pub fn of(text: &str) -> Self {
        // "Wi-Fi" is "wifi" too.
        let joined = text.split_whitespace().filter(|word| word.contains('-'));
        let joined = joined.map(|word| word.replace('-', ""));
        let others: Vec<String> = joined.chain(letters::in_english_letters(text)).collect();
        let stems = [text, &others.join(" ")]
            .map(analysis::stems)
            .into_iter()
            .flatten();
        Self(
            stems
                .map(|(_, stem)| stem)
                .chain(analysis::text_terms(text))
                .collect(),
        )
    }
}

pub fn terms(question: &str) -> Vec<QuestionTerm> {
    let phrases = thesaurus::other_phrases(question);
    let term = |(span, stem): (Range<usize>, String)| {
        let written = question.get(span.clone())?;
        let pieces = analysis::index_terms(written);
        // "Group A" and "the US" have no stop word.
        let is_capital = span.start > 0 && written != "I" && !written.contains(char::is_lowercase);
        if pieces.is_empty() && !(is_capital && question.contains(char::is_lowercase)) {
            return None;
        }
        let phrases = phrases.iter().filter(|(phrase, _)| phrase.contains(&span.start));
        let others = phrases
            .map(|(_, other)| *other)
            .chain(thesaurus::foreign(&stem).iter().copied());
        let synonyms = thesaurus::synonyms(&stem)
            .iter()
            .map(|synonym| vec![synonym.clone()]);
        let unaccented = analysis::terms(&letters::in_english_letters(written).join(" "));
        Some(QuestionTerm {
            written: written.to_owned(),
            others: others.map(analysis::terms).chain(synonyms).collect(),
            may_be_mistyped: written.chars().count() >= MISTYPED_CHARS_MIN
                && written.chars().all(char::is_alphabetic)
                && !thesaurus::knows(written),
            stems: [vec![stem], unaccented].concat(),
            pieces,
            span,
        })
    };
    analysis::stems(question)
        .into_iter()
        .filter_map(term)
        .take(TERMS_MAX)
        .collect()
}

impl QuestionTerm {
    /// How surely a text has it: 1 for the word itself, and at least 0.7 for another word or spelling.
    pub fn place_in(&self, Stems(said): &Stems) -> f32 {
        let any_pair = |are_alike: fn(&str, &str) -> bool| {
            let mut stems = self.stems.iter();
            stems.any(|stem| said.iter().any(|other| are_alike(stem, other)))
        };
        let has_all =
            |phrase: &Vec<String>| !phrase.is_empty() && phrase.iter().all(|stem| said.contains(stem));
        if self.stems.iter().any(|stem| said.contains(stem)) {
            1.0
        } else if self.others.iter().any(has_all) || any_pair(thesaurus::are_alike_in_notes) {
            OTHER_WORD
        } else if self.may_be_mistyped && any_pair(is_mistyped) {
            MISTYPED
        } else if self.written.is_ascii() {
            0.0
        } else {
            let found = self.pieces.iter().filter(|piece| said.contains(*piece)).count();
            OTHER_WORD * found as f32 / self.pieces.len().max(1) as f32
        }
    }
}

/// "Daniela" is not Daniel, and "Maria" is not Mario.
fn is_mistyped(asked: &str, said: &str) -> bool {
    let vowels = ['a', 'e', 'i', 'o'];
    asked.chars().next() == said.chars().next()
        && said.len() >= MISTYPED_CHARS_MIN - 1
        && asked.trim_end_matches(vowels) != said.trim_end_matches(vowels)
        && strsim::osa_distance(asked, said) == 1
}
