//! The words of a question by which sources are chosen, and what the names of tables and columns stand for.

use std::sync::LazyLock;

use troupe_words::{analysis, letters, nouns};

static NAMES: LazyLock<toml::Table> =
    LazyLock::new(|| toml::from_str(include_str!("../../../sentences/databases.toml")).unwrap_or_default());

/// Some words of a question, one bit each.
pub type Mask = u32;

/// The words of a question that carry meaning.
#[derive(Default)]
pub struct Asked(Vec<String>);

impl Asked {
    pub fn of(question: &str) -> Self {
        let mut words = split(&question.to_lowercase());
        words.retain(|word| word.contains(char::is_alphabetic) && !analysis::terms(word).is_empty());
        words.truncate(Mask::BITS as usize);
        Self(words)
    }

    /// The words that a name has in any form, or that hint at it: "spend" for `cost`.
    pub fn in_name(&self, name: &str) -> Mask {
        let stems = analysis::terms(&singular(name));
        let fits = |word: &str| {
            let is_form = |stem| stems.contains(stem);
            let is_meant = |part| means("hints", word, part) || is_synonym(word, part);
            split(name).iter().map(String::as_str).any(is_meant) || analysis::terms(word).iter().any(is_form)
        };
        let words = self.0.iter().enumerate();
        words.map(|(at, word)| Mask::from(fits(word)) << at).sum()
    }

    /// The words that may be a value in a cell, with their numbers.
    pub fn values(&self) -> impl Iterator<Item = (usize, &String)> {
        let words = self.0.iter().enumerate();
        words.filter(|(_, word)| word.len() > 1 && !plays(word, "operator"))
    }

    /// Whether the question has all words of a name.
    pub fn has(&self, name: &str) -> bool {
        let has = |noun: &str| self.0.iter().any(|word| singular(word) == noun);
        singular(name).split(' ').all(has)
    }

    /// The word that the question has in place of a name: "movies" for `films`.
    pub fn instead_of(&self, name: &str) -> Option<&String> {
        let word = self.0.iter().find(|word| is_synonym(word, name));
        if !self.has(name) { word } else { None }
    }
}

/// Whether a word stands for a name by a section of the file.
fn means(section: &str, word: &str, name: &str) -> bool {
    let groups = NAMES.get(section).and_then(toml::Value::as_table);
    let word = singular(word).replace(' ', "_");
    let name = singular(name);
    let has = |list: &str, noun: &str| {
        list.split(' ')
            .any(|known| known.trim_end_matches('s') == noun.trim_end_matches('s'))
    };
    let mut groups = groups.into_iter().flatten();
    groups.any(|(words, names)| has(words, &word) && has(names.as_str().unwrap_or_default(), &name))
}

/// The words of a text or a name, in lower case.
pub fn split(text: &str) -> Vec<String> {
    let text = analysis::spaced(text);
    text.split_whitespace().map(str::to_lowercase).collect()
}

/// A name as it is compared: "order item" for `OrderItems`.
pub fn singular(name: &str) -> String {
    let words = split(&letters::without_accents(name));
    let words: Vec<_> = words.iter().map(|word| nouns::singular(word)).collect();
    words.join(" ")
}

/// Whether a word is a name, or a common word for it.
pub fn is_synonym(word: &str, name: &str) -> bool {
    singular(word) == singular(name) || means("nouns", word, name)
}

/// Whether a name has one of the words that are listed for a role, such as `phone`.
pub fn plays(name: &str, role: &str) -> bool {
    split(name).iter().any(|word| means("roles", role, word))
}
