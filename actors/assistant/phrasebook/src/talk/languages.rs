//! What Troupe knows of each language, and which one a message is in.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use serde::Deserialize;
use troupe_words::thesaurus;

use crate::asking::Ask;
use crate::english::parsed;
use crate::matcher::Forms;

const FILE: &str = include_str!("../../sentences/talk.toml");
const ONLY_ENGLISH: &str = "I understand only English, because no language model is connected.";

pub static FORMS: LazyLock<Forms<Recipe>> = LazyLock::new(|| Forms::of(FILE));
pub static KNOWN: LazyLock<Known> = LazyLock::new(|| parsed(FILE));

#[derive(Deserialize)]
pub struct Recipe {
    pub asks: Asks,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Asks {
    Time,
    Date,
    Sum,
}

#[derive(Deserialize)]
pub struct Known {
    pub languages: Vec<Language>,
    unmistakable: String,
    also_english: String,
    english: String,
}

/// Its lists of words are separated by spaces.
#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Language {
    /// Also the name of its list of phrases.
    pub code: String,
    /// By the kind of small talk.
    pub replies: BTreeMap<String, String>,
    pub weekdays: String,
    pub months: String,
    /// Templates of answers.
    pub date: String,
    pub time: String,
    only_english: String,
    /// Its frequent words.
    words: String,
}

/// The reason for declining a message in another language, in that language.
pub fn in_other_language(ask: &Ask<'_>) -> Option<String> {
    let message = ask.sentence.whole();
    let letters = message.chars().filter(|letter| letter.is_alphabetic());
    let (latin, other): (Vec<char>, Vec<char>) = letters.partition(|letter| *letter <= '\u{24f}');
    if other.len() > latin.len().max(1) {
        return Some(ONLY_ENGLISH.to_owned());
    }
    let lower = message.to_lowercase();
    let words: Vec<&str> = lower
        .split(|letter: char| !letter.is_alphabetic())
        .filter(|word| !word.is_empty())
        .collect();
    let has = |list: &str, word: &str| list.split_whitespace().any(|known| known == word);
    let weight = |language: &Language| {
        let own = words.iter().filter(|word| has(&language.words, word));
        let is_certain = own.clone().any(|word| !has(&KNOWN.also_english, word));
        usize::from(is_certain)
            * own
                .map(|word| 1 + usize::from(has(&KNOWN.unmistakable, word)))
                .sum::<usize>()
    };
    let weighed = KNOWN
        .languages
        .iter()
        .rev()
        .map(|language| (weight(language), language));
    let (weight, language) = weighed
        .max_by_key(|(weight, _)| *weight)
        .filter(|(weight, _)| *weight > 0)?;
    let english = words.iter().filter(|word| has(&KNOWN.english, word)).count();
    // "Wo parken Gäste?" has one frequent word, and none of English. A word with a capital may be a name.
    let others = words.iter().filter(|word| !has(&language.words, word));
    let is_unlike_english = english == 0
        && others.clone().any(|word| message.contains(word))
        && !others
            .clone()
            .any(|word| thesaurus::knows(word) || ask.tools.node.knows(word));
    (weight > english.max(1) || is_unlike_english)
        .then(|| format!("{}\n\n{ONLY_ENGLISH}", language.only_english))
}
