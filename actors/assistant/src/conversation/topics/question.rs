//! The words of a message that say what it is about. Pure.

use std::borrow::Cow;
use std::sync::LazyLock;

use regex::Regex;

use crate::letters;
use crate::router::index::analysis;
use crate::router::wording::{phrases, request};
use troupe_models::pattern::constant;

/// First words of requests that say how to look, not at what.
const VERBS: &[&str] = &[
    "check", "display", "fetch", "find", "get", "give", "list", "locate", "look", "open", "print", "read",
    "search", "see", "show", "view",
];
/// Words that fit every subject.
const FILLERS: &[&str] = &[
    "about",
    "actually",
    "again",
    "all",
    "already",
    "any",
    "anybody",
    "anyone",
    "anything",
    "been",
    "called",
    "coming",
    "currently",
    "did",
    "exactly",
    "ever",
    "get",
    "going",
    "got",
    "he",
    "her",
    "here",
    "hers",
    "him",
    "his",
    "just",
    "kept",
    "many",
    "much",
    "named",
    "one",
    "ones",
    "planned",
    "regarding",
    "she",
    "some",
    "somebody",
    "someone",
    "something",
    "somewhere",
    "stay",
    "staying",
    "still",
    "stored",
    "stuff",
    "thing",
    "things",
    "those",
    "whose",
    "written",
    "yet",
];
/// After "how", they ask for a measure: "how *long* does it have to bake".
const MEASURES: &[&str] = &["far", "late", "long", "often", "soon"];
/// Words for a kind of value. A text that has the value may do without the word: "dentist on 12 January" is an appointment.
const KINDS: &[&str] = &["appointment", "date", "day", "number", "time"];
/// They stand for someone or something that was spoken of before. "It" may stand for nothing: "is it raining?"
const PRONOUNS: &[&str] = &[
    "he", "her", "hers", "him", "his", "its", "she", "their", "them", "they",
];
/// "Do guests bring *their* towels?", "does Ole have *his own* key?" The question itself names whom they stand for.
static BOUND_PRONOUN: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)\b(?:her|his|its|their) own\b|\b(?:can|could|did|do|have|may|must|shall|should|will|would) (?:(?:all|any|most|our|the) )*(?:children|people|ppl|\p{L}{3,}s)\b.* their\b",
    )
});
/// "Stage main.py *please*"
static CLOSING: LazyLock<Regex> = LazyLock::new(|| constant(r"(?i),? (?:please|pls|plz)$"));
const ALSO: &str = "also ";
const CONJUNCTIONS: &[&str] = &["and ", "but ", "so "];
const PERMISSIONS: &[&str] = &["can i ", "can we ", "could i ", "could we ", "may i ", "may we "];
/// Shorter stems are compared with whole words: "key" is not in "monkey".
const STEM_LETTERS_MIN: usize = 5;

/// Longest question whose words are compared with those of all texts, in bytes.
pub(super) const COMPARED_BYTES_MAX: usize = 300;

/// A word of a message that says what it is about.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct ContentWord {
    /// In lower case.
    pub text: String,
    /// Its stem in the index.
    pub term: String,
    /// Its place among all words.
    pub place: usize,
}

/// A message as it is compared with notes, files and tables.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Question<'a> {
    /// Without greetings, and without punctuation at the end.
    pub text: &'a str,
    /// Whether it ends with a question mark.
    pub is_asked: bool,
    /// Whether it adds to what was asked before: "also buy stamps".
    pub adds: bool,
    /// Whether it has a pronoun for something that was spoken of before: "what's her job?"
    pub has_pronoun: bool,
    /// Whether it goes on from the message before: "and the price?", "when does it open?"
    pub goes_on: bool,
    /// Whether it begins as a question for permission does: "can we bring the dog?" It may also be a polite request.
    pub may_ask_permission: bool,
    pub words: Vec<ContentWord>,
}

impl<'a> Question<'a> {
    /// Whether the question is too long to compare its words with those of all texts.
    pub fn is_long(&self) -> bool {
        self.text.len() > COMPARED_BYTES_MAX
    }

    pub fn read(message: &'a str) -> Self {
        let text = request::core(message).trim_end_matches(['?', '!', '.', ' ']);
        let text = CLOSING
            .find(text)
            .map_or(text, |closing| &text[..closing.start()]);
        // "And what does it cost?" goes on from what was said before.
        let whole = text;
        let text = CONJUNCTIONS
            .iter()
            .find(|word| {
                text.get(..word.len())
                    .is_some_and(|said| said.eq_ignore_ascii_case(word))
            })
            .map_or(text, |word| &text[word.len()..]);
        let said = phrases::words(text);
        let asks_how = |place: usize| {
            let before = place.checked_sub(1).and_then(|before| said.get(before));
            before.is_some_and(|before| before.text == "how")
        };
        // "Where are we staying?" asks for a hotel.
        let asks_where = said.first().is_some_and(|first| first.text.starts_with("where"));
        let content = said.iter().enumerate().filter_map(|(place, word)| {
            // "Anna's" is about Anna.
            let plain = word.text.strip_suffix("'s").unwrap_or(&word.text).to_owned();
            let is_filler = FILLERS.contains(&plain.as_str());
            let is_empty = (is_filler && !(asks_where && word.text.starts_with("stay")))
                || (place == 0 && VERBS.contains(&word.text.as_str()))
                || (asks_how(place) && MEASURES.contains(&word.text.as_str()));
            ContentWord::of(plain, place).filter(|_| !is_empty)
        });
        let begins = |opening: &str| {
            let said = message.trim_start().get(..opening.len());
            said.is_some_and(|said| said.eq_ignore_ascii_case(opening))
        };
        let has_pronoun =
            said.iter().any(|word| PRONOUNS.contains(&word.text.as_str())) && !BOUND_PRONOUN.is_match(text);
        let has_it = said.iter().any(|word| word.text == "it");
        Self {
            has_pronoun,
            goes_on: has_pronoun || has_it || text.len() < whole.len(),
            words: content.collect(),
            text,
            is_asked: message.trim_end().ends_with('?'),
            adds: begins(ALSO),
            may_ask_permission: PERMISSIONS.iter().any(|opening| begins(opening)),
        }
    }

    /// Whether it asks for a number of things: "how many customers are there?"
    pub fn is_count(&self) -> bool {
        self.text.to_lowercase().starts_with("how many ")
    }

    /// Whether a text has all words of the message. Without any, it has not.
    pub fn is_in(&self, text: &str) -> bool {
        !self.words.is_empty() && has_all(text, &self.words.iter().collect::<Vec<_>>())
    }

    /// Whether a text has all words of the message. One with a number may leave out the word for the kind of value.
    pub fn is_answered_by(&self, text: &str) -> bool {
        let (kinds, subjects): (Vec<&ContentWord>, Vec<&ContentWord>) = self
            .words
            .iter()
            .partition(|word| KINDS.contains(&word.text.as_str()));
        let has_value = !kinds.is_empty() && text.contains(|c: char| c.is_ascii_digit());
        self.is_in(text) || (has_value && !subjects.is_empty() && has_all(text, &subjects))
    }
}

impl ContentWord {
    /// Nothing for a word that says nothing by itself.
    fn of(text: String, place: usize) -> Option<Self> {
        let term = analysis::terms(&text).into_iter().max_by_key(String::len)?;
        Some(Self { text, term, place })
    }

    /// The beginning that all forms of the word share.
    pub fn stem(&self) -> &str {
        let mut letters = self.text.char_indices().zip(self.term.chars());
        let differing = letters.find(|((_, said), stemmed)| said != stemmed);
        let end = match differing {
            Some(((at, _), _)) => at,
            None => self.text.len().min(self.term.len()),
        };
        match self.text.get(..end) {
            Some(stem) if end >= 3 => stem,
            _ => &self.text,
        }
    }

    /// Whether a text has the word in some form, with or without accents.
    pub fn is_in(&self, text: &str) -> bool {
        if self.is_spelled_so_in(text) {
            return true;
        }
        match (letters::unaccented(&self.text), letters::unaccented(text)) {
            (Cow::Borrowed(_), Cow::Borrowed(_)) => false,
            (word, text) => {
                let plain = Self::of(word.into_owned(), self.place);
                plain.is_some_and(|word| word.is_spelled_so_in(&text))
            }
        }
    }

    fn is_spelled_so_in(&self, text: &str) -> bool {
        let stem = self.stem();
        (stem.len() >= STEM_LETTERS_MIN && text.to_lowercase().contains(stem))
            || analysis::terms(text).contains(&self.term)
    }
}

/// Whether a text has all these words.
pub(super) fn has_all(text: &str, words: &[&ContentWord]) -> bool {
    words.iter().all(|word| word.is_in(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(message: &str) -> Vec<String> {
        let words = Question::read(message).words;
        words.into_iter().map(|word| word.text).collect()
    }

    #[test]
    fn what_a_message_is_about_is_left() {
        assert_eq!(words("Is there a recipe for pancakes?"), ["recipe", "pancakes"]);
        assert_eq!(words("find my invoices"), ["invoices"]);
        assert_eq!(words("when is Anna's birthday?"), ["anna", "birthday"]);
        assert_eq!(words("how much flour do I need for them"), ["flour"]);
        assert_eq!(words("what's my locker number again?"), ["locker", "number"]);
        assert_eq!(words("and which pub are we staying at"), ["pub"]);
        assert_eq!(words("where are we staying in Rome"), ["staying", "rome"]);
        assert_eq!(words("how long does the soup have to cook"), ["soup", "cook"]);
        assert_eq!(words("find the long rope"), ["long", "rope"]);
        assert_eq!(words("what is it?"), [""; 0]);
        assert_eq!(words("and what's his address"), ["address"]);
        assert_eq!(words("is anybody allergic to something?"), ["allergic"]);
        assert_eq!(words("which of those are for Ole?"), ["ole"]);
        assert_eq!(words("someone's coming, where's the key"), ["key"]);
    }

    #[test]
    fn a_message_may_go_on_from_the_one_before() {
        for message in ["and the price?", "when does it open?", "where does she live"] {
            assert!(Question::read(message).goes_on, "{message}");
        }
        for message in [
            "when does the museum open?",
            "do people need to bring their own towel?",
            "can guests leave their bikes here?",
        ] {
            assert!(!Question::read(message).goes_on, "{message}");
        }
        assert!(!Question::read("and the price?").has_pronoun);
        assert!(Question::read("and how many boats are there?").is_count());
        assert!(Question::read("Can we bring the dog?").may_ask_permission);
        assert!(!Question::read("can you read the list?").may_ask_permission);
        assert!(!Question::read("how much is a boat?").is_count());
    }

    #[test]
    fn a_value_may_stand_without_the_word_for_its_kind() {
        let question = Question::read("when is my haircut appointment?");
        assert!(question.is_answered_by("haircut on 3 February at 11"));
        assert!(!question.is_answered_by("haircuts are expensive"));
        assert!(!question.is_answered_by("vet on 3 February at 11"));
    }

    #[test]
    fn a_text_has_words_in_any_form() {
        let question = Question::read("find my invoices");
        assert_eq!(question.words[0].stem(), "invoic");
        assert!(question.is_in("/data/Invoice-1041.txt") && !question.is_in("/data/voices.txt"));
        assert!(Question::read("the cafe").is_in("Café Lund"));
        assert!(Question::read("Zoë's bike").is_in("zoe: bike"));
        assert!(!Question::read("where is the key?").is_in("monkeys"));
        assert!(!Question::read("what is it?").is_in("it"));
    }
}
