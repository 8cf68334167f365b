//! A tool's arguments while they are filled, and which words have a place.

use std::ops::Range;

use serde_json::Value;
use troupe_words::analysis;

use super::profile::{Profile, Slot};
use super::question::{Kind, Mention, Question};
use super::source::ValueSource;
use super::vocabulary::{Role, WORDS, is_among};
use crate::english::tense;

/// So many words in a row that a description has too are a quotation of it.
const QUOTED_WORDS: usize = 3;

pub struct Sheet<'a> {
    pub question: &'a Question<'a>,
    pub profile: &'a Profile,
    pub slots: &'a [Slot<'a>],
    /// For each slot.
    pub values: Vec<Option<(Value, ValueSource)>>,
    /// For each word, whether it is in a value.
    pub taken: Vec<bool>,
    /// The slots that have taken a mention.
    pub placed: Vec<(usize, Mention)>,
}

impl Sheet<'_> {
    /// The numbers of the slots without a value that have one of these roles.
    pub fn open(&self, roles: &[Role]) -> Vec<usize> {
        let is_open = |slot: &usize| self.values[*slot].is_none() && roles.contains(&self.slots[*slot].role);
        (0..self.slots.len()).filter(is_open).collect()
    }

    /// The required ones of these slots, or all if none is required.
    pub fn foremost(&self, mut slots: Vec<usize>) -> Vec<usize> {
        if slots.iter().any(|slot| self.slots[*slot].parameter.required) {
            slots.retain(|slot| self.slots[*slot].parameter.required);
        }
        slots
    }

    pub fn is_free(&self, words: &Range<usize>) -> bool {
        words.clone().all(|at| !self.taken[at])
    }

    pub fn set(&mut self, slot: usize, value: Value, words: Range<usize>) {
        let value = if self.slots[slot].is_list() && !value.is_array() {
            Value::Array(vec![value])
        } else {
            value
        };
        self.values[slot] = Some((value, ValueSource::Said(self.question.text(&words).to_owned())));
        let introduces = words.start > 0 && self.slots[slot].follows(self.question.word(words.start - 1));
        self.taken[words.start - usize::from(introduces)..words.end].fill(true);
    }

    /// Whether these terms have all that a word says.
    pub fn is_in(&self, at: usize, terms: &[String]) -> bool {
        let own = &self.question.terms[at];
        !own.is_empty() && own.iter().all(|term| is_among(term, terms))
    }

    /// Whether a word outside the values says what the tool is about.
    pub fn is_subject(&self, at: usize) -> bool {
        let is_plain = self
            .question
            .value_at(at)
            .is_none_or(|mention| mention.kind == Kind::Code);
        let is_subject = |term: &String| self.profile.is_subject(term);
        is_plain
            && !self.taken[at]
            && self.is_in(at, &self.profile.head)
            && self.question.terms[at].iter().any(is_subject)
    }

    /// Whether the verb of the request says what the tool does.
    pub fn has_verb(&self) -> bool {
        let question = self.question;
        let profile = self.profile;
        let is_chosen = |(_, mention): &(usize, Mention)| {
            mention.kind == Kind::Choice && mention.words.start == question.lead
        };
        let verbs = if profile.acts {
            &profile.verbs
        } else {
            &profile.head
        };
        analysis::terms(question.verb)
            .iter()
            .any(|term| is_among(term, verbs))
            || self.placed.iter().any(is_chosen)
    }

    /// The words that carry meaning and have no place in the tool or its arguments.
    pub fn loose(&self) -> Vec<usize> {
        let mut known = self.profile.all.clone();
        // The name of an argument that has got no value asks for more than the call does.
        let mut lacking = Vec::new();
        for (slot, value) in self.slots.iter().zip(&self.values) {
            let is_given = value
                .as_ref()
                .is_some_and(|(_, source)| *source != ValueSource::Default);
            if is_given || (slot.parameter.required && value.is_none()) {
                known.extend(slot.terms.iter().cloned().chain(analysis::terms(&slot.described)));
            } else if let [term] = slot.terms.as_slice()
                && (slot.role == Role::Zone || !self.profile.head.contains(term))
            {
                lacking.push(term.clone());
            }
        }
        let is_current = self.profile.head.iter().any(|term| term == "current");
        let takes_day =
            |slot: &Slot<'_>| matches!(slot.role, Role::Date | Role::DateTime | Role::DateInWords);
        let knows_other_days = !is_current || self.slots.iter().any(takes_day);
        let has_place = |at: usize| {
            let question = self.question;
            let word = self.question.word(at);
            match question.value_at(at).map(|mention| &mention.kind) {
                Some(Kind::Day(_)) => word == "today" && is_current,
                Some(Kind::Code) => {
                    self.is_in(at, &self.profile.head)
                        || self
                            .slots
                            .iter()
                            .any(|slot| slot.parameter.name.eq_ignore_ascii_case(word))
                }
                Some(_) => false,
                // The current weather does not say what the weather was, or will be.
                None if !knows_other_days && (tense::looks_back(word) || word == "will") => false,
                None if question.is_filler(at) => true,
                // Unless the message repeats what the tool does.
                None if question.binds[at] => {
                    let quoted = question.text(&(at..at + QUOTED_WORDS)).to_lowercase();
                    !quoted.is_empty() && self.profile.purpose.contains(&quoted)
                }
                None if WORDS.looking.has(word)
                    && !self.profile.acts
                    && (word != "open" || at == question.lead) =>
                {
                    true
                }
                // Further down, a description names examples.
                None if question.is_in_name(at) => {
                    self.is_in(at, &self.profile.head)
                        || self.slots.iter().any(|slot| self.is_in(at, &slot.terms))
                }
                None => self.is_in(at, &known) && !self.is_in(at, &lacking),
            }
        };
        (0..self.taken.len())
            .filter(|at| !self.taken[*at] && !has_place(*at))
            .collect()
    }
}
