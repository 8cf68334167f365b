//! What a message asks of a statement: its terms, and the recipe of its form.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use jiff::ZonedDateTime;
use troupe_documents::naming::NamedFiles;
use troupe_documents::quoting;
use troupe_documents::quoting::QuestionTerm;

use crate::matcher::{Forms, Found, Sentence, Word};

/// What rules read of a text.
pub const READ_BYTES_MAX: usize = 1_000;

/// Templates by their keys, which the file describes.
type Recipe = BTreeMap<String, String>;

pub static FORMS: LazyLock<Forms<Recipe>> =
    LazyLock::new(|| Forms::of(include_str!("../../sentences/quotes.toml")));

#[derive(Default)]
pub struct Question {
    pub terms: Vec<QuestionTerm>,
    /// For each term, the kind of value that may stand for it …
    pub kinds: Vec<Option<&'static str>>,
    /// … and whether the question asks for something else without it.
    pub firm: Vec<bool>,
    recipe: Recipe,
}

impl Question {
    pub fn of_form(found: &Found<'_, Recipe>, named: &NamedFiles) -> Self {
        let fill = |template: &str| found.filled(template, |_| Some(String::new()));
        let keys = found.recipe.iter();
        let keys = keys.filter_map(|(key, template)| Some((key.clone(), fill(template)?)));
        let mut recipe: Recipe = keys.collect();
        for slot in ["which", "page"] {
            recipe.extend(found.value(slot).map(|value| (slot.into(), value.into())));
        }
        // The value of a period would be only its first day.
        recipe.extend(found.text("when").map(|when| ("when".into(), when.into())));
        let seek = Self::of_words(&named.remove_names(recipe.get("seek").map_or("", String::as_str)));
        Self { recipe, ..seek }
    }

    /// A text word by word, without its fillers.
    pub fn of_words(text: &str) -> Self {
        let sentence = words(text);
        let is_abroad = contains("abroad", text);
        let mut question = Self::default();
        let mut at = 0;
        let mut terms = quoting::terms(text).into_iter().peekable();
        while let Some(word) = sentence.words.get(at) {
            let rule = |name| FORMS.longest(name, &sentence, at);
            let foreign = if is_abroad { rule("foreign_filler") } else { None };
            let filler = if at == 0 || sentence.written(at..at + 1) != "May" {
                rule("filler")
            } else {
                None
            };
            let idle = rule("asks").filter(|_| at < 2).max(foreign).max(filler);
            let (kind, end) = FORMS.entry("values", &sentence, at).unzip();
            let is_figure = word.lower.contains(char::is_numeric) || word.lower.ends_with("est");
            let is_firm = is_figure || is_name(&sentence, word) || rule("firm").is_some();
            at = idle.or(end).unwrap_or(at + 1);
            // The term of "didn't" belongs to its "not".
            while let Some(term) = terms.next_if(|term| term.span.end <= sentence.span(0..at).end) {
                // "North" says which tower.
                let next = terms.peek().map(|next| next.span.start);
                if idle.is_none() {
                    question.firm.push(is_firm || next == Some(term.span.end + 1));
                    question.kinds.push(kind);
                    question.terms.push(term);
                }
            }
        }
        question
    }

    /// Lets any text answer.
    pub fn forget_source(&mut self) {
        self.recipe.remove("of");
    }

    /// A key of the recipe, with the values of the slots in it; empty if there is none.
    pub fn key(&self, name: &str) -> &str {
        self.recipe.get(name).map_or("", String::as_str)
    }
}

/// The words of a stored text, which has no "today".
pub fn words(text: &str) -> Sentence {
    let end = text.floor_char_boundary(READ_BYTES_MAX);
    Sentence::exact(&text[..end], &ZonedDateTime::default())
}

/// Whether a rule matches anywhere in a text.
pub fn contains(rule: &str, text: &str) -> bool {
    let sentence = words(text);
    (0..sentence.words.len()).any(|at| FORMS.longest(rule, &sentence, at).is_some())
}

pub fn begins(rule: &str, text: &str) -> bool {
    FORMS.longest(rule, &words(text), 0).is_some()
}

pub fn is_name(sentence: &Sentence, word: &Word) -> bool {
    let is_capital = sentence.text[word.span.clone()].starts_with(char::is_uppercase);
    is_capital && word.lower != "i" && sentence.words.first() != Some(word)
}
