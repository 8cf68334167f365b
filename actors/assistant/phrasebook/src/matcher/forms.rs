//! A file of `sentences/`: forms of sentences, each with its patterns, examples and a recipe.
//!
//! ```toml
//! [[forms]]
//! says = ["[what is] {share:number} % of {whole:number}"]
//! examples = ["what is 15 % of 80?"]
//! expression = "{share} / 100 * {whole}"   # all other keys are the recipe
//! ```

use std::ops::Range;
use std::sync::LazyLock;

use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::english::parsed;

use super::pattern::Pattern;
use super::search::{Grammar, Search, Slot};
use super::sentence::Sentence;

/// Longest message that is matched, in words.
const WORDS_MAX: usize = 1_000;
/// Ways to fill the slots of one pattern that are tried.
const READINGS_MAX: usize = 64;

pub(super) static COMMON: LazyLock<Grammar> =
    LazyLock::new(|| parsed(include_str!("../../sentences/common.toml")));

#[derive(Deserialize)]
pub struct Forms<Recipe> {
    #[serde(flatten)]
    grammar: Grammar,
    #[serde(default = "Vec::new")]
    forms: Vec<Form<Recipe>>,
    /// Sentences that the subject's code reads without a form.
    #[serde(default)]
    examples: Vec<String>,
}

#[derive(Deserialize)]
struct Form<Recipe> {
    says: Vec<Pattern>,
    #[serde(default)]
    examples: Vec<String>,
    #[serde(flatten)]
    recipe: Recipe,
}

/// One way in which a form covers a sentence.
pub struct Found<'a, Recipe> {
    pub recipe: &'a Recipe,
    sentence: &'a Sentence,
    slots: Vec<Slot<'a>>,
}

impl<Recipe: DeserializeOwned> Forms<Recipe> {
    pub fn of(file: &'static str) -> Self {
        let mut forms: Self = parsed(file);
        let own = std::mem::replace(&mut forms.grammar, COMMON.clone());
        forms.grammar.rules.extend(own.rules);
        forms.grammar.lists.extend(own.lists);
        forms
    }

    /// All ways in which forms cover the whole sentence: in the order of the file, and with short first slots first.
    pub fn matching<'a>(&'a self, sentence: &'a Sentence) -> Vec<Found<'a, Recipe>> {
        self.matching_if(sentence, |_| true)
    }

    /// The same for the forms with some recipes.
    pub fn matching_if<'a>(
        &'a self,
        sentence: &'a Sentence,
        is_wanted: impl Fn(&Recipe) -> bool,
    ) -> Vec<Found<'a, Recipe>> {
        let mut found = Vec::new();
        for Form { says, recipe, .. } in self.forms.iter().filter(|form| is_wanted(&form.recipe)) {
            let readings = says.iter().flat_map(|pattern| self.readings(pattern, sentence));
            found.extend(readings.map(|slots| Found {
                recipe,
                sentence,
                slots,
            }));
        }
        found
    }

    fn readings<'a>(&'a self, pattern: &'a Pattern, sentence: &'a Sentence) -> Vec<Vec<Slot<'a>>> {
        let mut readings = Vec::new();
        if sentence.words.len() <= WORDS_MAX {
            Search::new(&self.grammar, sentence).cover(pattern, 0, &mut |search, end| {
                if end == sentence.words.len()
                    && readings.len() < READINGS_MAX
                    && !readings.contains(&search.slots)
                {
                    readings.push(search.slots.clone());
                }
            });
        }
        readings
    }

    /// The end of the longest match of a rule or a list that starts at this word.
    pub fn longest(&self, name: &str, sentence: &Sentence, at: usize) -> Option<usize> {
        self.grammar.longest(name, sentence, at)
    }

    /// Whether a rule or a list covers the whole sentence.
    pub fn is(&self, name: &str, sentence: &Sentence) -> bool {
        self.longest(name, sentence, 0) == Some(sentence.words.len())
    }

    /// The value and the end of the longest entry of a list that starts at this word.
    pub fn entry(&self, list: &str, sentence: &Sentence, at: usize) -> Option<(&str, usize)> {
        let mut longest = None;
        for (pattern, value) in self.grammar.lists.get(list)? {
            Search::new(&self.grammar, sentence).cover(pattern, at, &mut |_, end| {
                longest = longest.max((end > at).then_some((end, value.as_str())));
            });
        }
        longest.map(|(end, value)| (value, end))
    }

    pub fn examples(&self) -> impl Iterator<Item = &str> {
        let of_forms = self.forms.iter().flat_map(|form| &form.examples);
        self.examples.iter().chain(of_forms).map(String::as_str)
    }

    /// What is wrong with the file: unknown names, and examples that their form does not match.
    #[cfg(test)]
    pub fn faults(&self, now: &jiff::ZonedDateTime) -> Vec<String> {
        let Grammar { rules, lists } = &self.grammar;
        let patterns = self.forms.iter().flat_map(|form| &form.says);
        let patterns = patterns
            .chain(rules.values())
            .chain(lists.values().flat_map(|list| list.keys()));
        let is_known = |name: &str| {
            rules.contains_key(name) || lists.contains_key(name) || super::values::KINDS.contains(&name)
        };
        let unknown = patterns.flat_map(Pattern::names).filter(|name| !is_known(name));
        let mut faults: Vec<String> = unknown.map(|name| format!("{name} is not defined")).collect();
        for form in &self.forms {
            for example in &form.examples {
                let sentence = Sentence::read(example, now);
                if form
                    .says
                    .iter()
                    .all(|pattern| self.readings(pattern, &sentence).is_empty())
                {
                    faults.push(format!("{example:?} does not match its form"));
                }
            }
        }
        faults
    }
}

impl<'a, Recipe> Found<'a, Recipe> {
    fn slot(&self, name: &str) -> Option<&Slot<'a>> {
        self.slots.iter().find(|slot| slot.name == name)
    }

    /// The words of a slot as they were typed.
    pub fn text(&self, name: &str) -> Option<&'a str> {
        Some(self.sentence.written(self.words(name)?))
    }

    /// The numbers of its words.
    pub fn words(&self, name: &str) -> Option<Range<usize>> {
        Some(self.slot(name)?.words.clone())
    }

    /// Its words as a sentence of their own.
    pub fn part(&self, name: &str) -> Option<Sentence> {
        Some(self.sentence.part(self.words(name)?))
    }

    /// What a slot stands for: the value in its list or of its kind, or else its text.
    pub fn value(&self, name: &str) -> Option<&str> {
        self.values(name).into_iter().next()
    }

    /// The values of all slots of this name, in their order.
    pub fn values(&self, name: &str) -> Vec<&str> {
        let slots = self.slots.iter().filter(|slot| slot.name == name);
        let written = |slot: &Slot<'_>| self.sentence.written(slot.words.clone());
        slots
            .map(|slot| slot.value.as_deref().unwrap_or_else(|| written(slot)))
            .collect()
    }

    /// A template with each `{name}` replaced by the value of its slot, or else by `other`. Nothing if a name has no value. Values go
    /// in as they are: quote them in `other` where they are users' text.
    pub fn filled(&self, template: &str, other: impl Fn(&str) -> Option<String>) -> Option<String> {
        let mut pieces = template.split('{');
        let mut text = pieces.next()?.to_owned();
        for piece in pieces {
            let (name, rest) = piece.split_once('}')?;
            text += &self.value(name).map(str::to_owned).or_else(|| other(name))?;
            text += rest;
        }
        Some(text)
    }
}
