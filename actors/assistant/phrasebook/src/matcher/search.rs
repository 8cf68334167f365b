//! The matcher: tries the ways in which a pattern may cover words, depth first.

use std::collections::BTreeMap;
use std::ops::Range;

use serde::Deserialize;

use super::pattern::Pattern;
use super::sentence::Sentence;
use super::values;

/// Steps for one pattern. A long message then matches nothing instead of taking long.
const STEPS_MAX: usize = 50_000;
/// Nested steps, which use the stack. Only a rule that contains itself comes near it.
const DEPTH_MAX: usize = 400;

/// What patterns refer to by name.
#[derive(Debug, Clone, Default, Deserialize)]
pub(super) struct Grammar {
    #[serde(default)]
    pub rules: BTreeMap<String, Pattern>,
    /// Patterns with the value that each stands for.
    #[serde(default)]
    pub lists: BTreeMap<String, BTreeMap<Pattern, String>>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Slot<'g> {
    pub name: &'g str,
    pub words: Range<usize>,
    /// What the words stand for, in a list or as a number.
    pub value: Option<String>,
}

/// What follows a match that ends before the word of this number.
type Then<'t, 'g> = &'t mut dyn FnMut(&mut Search<'g>, usize);

pub(super) struct Search<'g> {
    grammar: &'g Grammar,
    sentence: &'g Sentence,
    pub slots: Vec<Slot<'g>>,
    steps: usize,
    depth: usize,
}

impl Grammar {
    /// The end of the longest match of a rule that starts at this word.
    pub fn longest(&self, rule: &str, sentence: &Sentence, at: usize) -> Option<usize> {
        let mut longest = None;
        Search::new(self, sentence).named(rule, at, &mut |_, end| longest = longest.max(Some(end)));
        longest.filter(|end| *end > at)
    }
}

impl<'g> Search<'g> {
    pub fn new(grammar: &'g Grammar, sentence: &'g Sentence) -> Self {
        Self {
            grammar,
            sentence,
            slots: Vec::new(),
            steps: 0,
            depth: 0,
        }
    }

    pub fn cover(&mut self, pattern: &'g Pattern, at: usize, then: Then<'_, 'g>) {
        self.steps += 1;
        if self.steps > STEPS_MAX || self.depth > DEPTH_MAX {
            return;
        }
        self.depth += 1;
        match pattern {
            Pattern::Word(wanted) => {
                let mut near = self
                    .sentence
                    .words
                    .iter()
                    .enumerate()
                    .take(self.skipped(at) + 1)
                    .skip(at);
                if let Some((found, _)) = near.find(|(_, word)| word.lower == *wanted && !word.is_quoted) {
                    then(self, found + 1);
                }
            }
            Pattern::Sequence(parts) => self.sequence(parts, at, then),
            Pattern::Either(choices) => choices.iter().for_each(|choice| self.cover(choice, at, then)),
            Pattern::Rule(name) => self.named(name, at, then),
            Pattern::Slot { name, kind } => self.slot(name, kind.as_deref(), self.skipped(at), then),
        }
        self.depth -= 1;
    }

    /// The first word from here on that is no punctuation.
    fn skipped(&self, at: usize) -> usize {
        let words = self.sentence.words.iter().skip(at);
        at + words.take_while(|word| word.is_punctuation()).count()
    }

    fn sequence(&mut self, parts: &'g [Pattern], at: usize, then: Then<'_, 'g>) {
        match parts.split_first() {
            Some((first, rest)) => self.cover(first, at, &mut |search, at| search.sequence(rest, at, then)),
            None => then(self, at),
        }
    }

    /// A rule, or any entry of a list.
    fn named(&mut self, name: &str, at: usize, then: Then<'_, 'g>) {
        let grammar = self.grammar;
        let entries = grammar.lists.get(name).into_iter().flat_map(BTreeMap::keys);
        entries
            .chain(grammar.rules.get(name))
            .for_each(|pattern| self.cover(pattern, at, then));
    }

    fn slot(&mut self, name: &'g str, kind: Option<&str>, at: usize, then: Then<'_, 'g>) {
        let grammar = self.grammar;
        let sentence = self.sentence;
        let mut fill = |search: &mut Self, end: usize, value: Option<String>| {
            search.steps += 1;
            if end > at && search.steps <= STEPS_MAX {
                search.slots.push(Slot {
                    name,
                    words: at..end,
                    value,
                });
                then(search, end);
                search.slots.pop();
            }
        };
        let ends = (at + 1..=sentence.words.len()).filter(|end| !sentence.words[end - 1].is_punctuation());
        let Some(kind) = kind else {
            return ends.for_each(|end| fill(self, end, None));
        };
        if let Some(list) = grammar.lists.get(kind) {
            for (pattern, value) in list {
                self.cover(pattern, at, &mut |search, end| {
                    fill(search, end, Some(value.clone()))
                });
            }
        } else if let Some(rule) = grammar.rules.get(kind) {
            self.cover(rule, at, &mut |search, end| fill(search, end, None));
        } else {
            for end in ends.take(values::WORDS_MAX) {
                if let Some(value) = values::of_kind(kind, sentence, at..end) {
                    fill(self, end, Some(value));
                }
            }
        }
    }
}
