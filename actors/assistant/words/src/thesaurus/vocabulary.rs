//! The words and phrases that a text, a table or some passages have, as far as the thesaurus knows them.

use std::collections::HashMap;

use super::groups::{GROUPS, PhraseId, PhraseWords};

/// Words that are read for one vocabulary. What follows is ignored.
const WORDS_MAX: usize = 20_000;

/// Words for customers in general. These are no value of a row: "campers" are no motorhomes.
const CUSTOMERS: &str = "camper client customer guest people visitor";

/// Where a phrase stands.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum PhraseSource {
    Text,
    ColumnName,
    Cell,
}

/// How a phrase is written.
#[derive(Debug, Default)]
struct PhraseSpelling {
    /// As within a sentence.
    written: String,
    count: usize,
    /// Whether it stands in the name of a column.
    is_name: bool,
    /// Whether it stands in a text.
    is_in_text: bool,
    /// Whether it is all that a cell says.
    is_value: bool,
}

#[derive(Debug, Default)]
pub struct Vocabulary {
    /// How many words were read.
    words: usize,
    said: HashMap<PhraseId, PhraseSpelling>,
}

impl Vocabulary {
    pub fn add(&mut self, text: &str) {
        self.read(text, PhraseSource::Text);
    }

    /// Adds the name of a column. Of several members of a group, questions get the one that names a column.
    pub fn add_name(&mut self, name: &str) {
        self.read(name, PhraseSource::ColumnName);
    }

    /// Adds a cell. Questions get its phrase only if that is the whole value.
    pub fn add_cell(&mut self, cell: &str) {
        self.read(cell, PhraseSource::Cell);
    }

    fn read(&mut self, text: &str, source: PhraseSource) {
        if self.words >= WORDS_MAX {
            return;
        }
        let words = PhraseWords::of(text);
        self.words += words.len();
        for at in 0..words.len() {
            for length in 1..=GROUPS.longest_at(&words, at) {
                let Some(phrase) = GROUPS.phrase(&words, at, length) else {
                    continue;
                };
                let written = within_sentence(words.written(at, length));
                if is_other_word(&written, GROUPS.text(phrase)) {
                    continue;
                }
                let said = self.said.entry(phrase).or_default();
                said.count += 1;
                said.is_name |= source == PhraseSource::ColumnName;
                said.is_in_text |= source == PhraseSource::Text;
                said.is_value |= source == PhraseSource::Cell && length == words.len();
                // The choice must not depend on the order of the texts.
                let is_first = said.written.is_empty();
                let order = |text: &str| (text.len(), text.to_owned());
                if is_first || order(&written) < order(&said.written) {
                    said.written = written;
                }
            }
        }
    }

    pub(super) fn has(&self, phrase: PhraseId) -> bool {
        self.said.contains_key(&phrase)
    }

    /// The other members of a phrase's groups, as they are written here: names of columns first, then the rarest.
    pub(super) fn others_for(&self, phrase: PhraseId) -> Vec<&str> {
        let said = GROUPS.others(phrase).filter_map(|other| self.said.get(&other));
        let is_of_customers = CUSTOMERS.split(' ').any(|word| word == GROUPS.text(phrase));
        let is_fit =
            |said: &&PhraseSpelling| said.is_name || said.is_in_text || (said.is_value && !is_of_customers);
        let mut said: Vec<&PhraseSpelling> = said.filter(is_fit).collect();
        said.sort_by_key(|said| (!said.is_name, said.count));
        let mut written: Vec<&str> = Vec::new();
        for said in said {
            if !written.contains(&said.written.as_str()) {
                written.push(&said.written);
            }
        }
        written
    }
}

/// Whether two words share no more than their stem: "Maine" and "mains".
fn is_other_word(one: &str, other: &str) -> bool {
    let differs = |one: &str, other: &str| {
        let base = one.strip_suffix('e');
        base.is_some_and(|base| other == base || other.strip_suffix('s') == Some(base))
    };
    differs(one, other) || differs(other, one)
}

/// Words without the capital of a title or of the first word in a sentence: "Head teacher", but "VAT".
fn within_sentence(text: &str) -> String {
    let word = |word: &str| {
        let is_abbreviation = word.chars().skip(1).any(char::is_uppercase);
        if is_abbreviation {
            word.to_owned()
        } else {
            word.to_lowercase()
        }
    };
    let words: Vec<String> = text.split_whitespace().map(word).collect();
    words.join(" ")
}
