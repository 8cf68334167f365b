//! Choices, flags, numbers and lists.

use std::ops::Range;

use serde_json::{Value, json};

use super::{ExtractedValue, Filler};
use crate::english::contractions;
use crate::routing::arguments::entities::{self, Piece};
use crate::routing::arguments::role::Role;
use crate::routing::arguments::{number, person, phrase, plain, text};
use crate::routing::planner::source::ValueSource;
use troupe_assistant::tools::schema::{Parameter, ValueKind};
use troupe_assistant::words::analysis;

/// Choices that leave nothing out: "all open issues" are the open ones.
const QUANTIFIERS: &[&str] = &["all", "any", "both", "everything"];
/// Words of parameters for the order of results …
const ORDERS: [&str; 4] = ["direction", "order", "orderby", "sort"];
/// … and of questions that ask for one: "issues created by Ann" does not.
const ORDERING: [&str; 6] = ["least", "most", "order", "ordered", "sort", "sorted"];

impl Filler<'_> {
    pub(super) fn choice(&self, parameter: &Parameter<'_>) -> Option<ExtractedValue> {
        if parameter.choices.iter().all(|choice| choice.is_number()) {
            return self.number_choice(parameter);
        }
        let own_words = self.own_words();
        let name = analysis::spaced(parameter.name).to_lowercase();
        let has = |text: &str, words: &[&str]| words.iter().any(|word| text::has_word(text, word));
        if has(&name, &ORDERS) && !has(&own_words.to_lowercase(), &ORDERING) {
            return None;
        }
        let asked = analysis::terms(&contractions::without_endings(&own_words));
        let best = parameter
            .choices
            .iter()
            .filter_map(|choice| {
                let words = analysis::terms(&plain(choice));
                let is_said = !words.is_empty() && words.iter().all(|word| asked.contains(word));
                is_said.then_some((words.len(), *choice))
            })
            .max_by_key(|(words, choice)| {
                let choice = plain(choice).to_lowercase();
                (!QUANTIFIERS.contains(&choice.as_str()), *words)
            })?;
        Some(ExtractedValue {
            value: best.1.clone(),
            spans: Vec::new(),
            source: ValueSource::Mention(plain(best.1)),
        })
    }

    /// One of several numbers: only beside the parameter's name, as in "priority 2".
    fn number_choice(&self, parameter: &Parameter<'_>) -> Option<ExtractedValue> {
        let text = self.entities.text;
        let numbers = self.entities.numbers.iter();
        let mut named = numbers.filter(|number| {
            self.is_outside(&number.span) && number::distance(text, number, parameter).is_some()
        });
        let number = named.next()?;
        let is_it = |choice: &&&Value| choice.as_f64() == Some(number.value);
        Some(ExtractedValue {
            value: (*parameter.choices.iter().find(is_it)?).clone(),
            spans: vec![number.span.clone()],
            source: ValueSource::Number(number.value),
        })
    }

    /// The question without quoted sentences and dictated text, whose words choose nothing.
    fn own_words(&self) -> String {
        let quoted = self.entities.quoted.iter();
        let sentences = quoted.filter(|piece| piece.text.contains(' '));
        let texts: Vec<&Range<usize>> = sentences.chain(&self.dictated).map(|piece| &piece.span).collect();
        let letters = self.entities.text.char_indices();
        letters
            .filter(|(at, _)| !texts.iter().any(|span| span.contains(at)))
            .map(|(_, letter)| letter)
            .collect()
    }

    /// True where the question uses the parameter's own words, false where it denies them.
    pub(super) fn boolean(&self, parameter: &Parameter<'_>) -> Option<ExtractedValue> {
        let own_words = self.own_words();
        let wanted = analysis::terms(parameter.name);
        let asked = analysis::terms(&contractions::without_endings(&own_words));
        if wanted.is_empty() || !wanted.iter().all(|word| asked.contains(word)) {
            return None;
        }
        let value = !text::is_denied(&own_words, parameter.name);
        Some(ExtractedValue {
            value: json!(value),
            spans: Vec::new(),
            source: ValueSource::Mention(analysis::spaced(parameter.name)),
        })
    }

    /// The nearest to the parameter's name that is no other's. A required one takes the first, if none is near; an
    /// optional one only a number that can be meant for nothing else.
    pub(super) fn number(&self, parameter: &Parameter<'_>, all: &[Parameter<'_>]) -> Option<ExtractedValue> {
        let text = self.entities.text;
        let numeric = |p: &&Parameter<'_>| matches!(p.kind, ValueKind::Integer | ValueKind::Number);
        let free: Vec<&entities::Number> = self
            .entities
            .numbers
            .iter()
            .filter(|number| self.is_outside(&number.span))
            .collect();
        let fits = |number: &&entities::Number| parameter.kind == ValueKind::Number || number.is_whole;
        let is_nearer_to_another = |number: &entities::Number, own: usize| {
            all.iter()
                .filter(numeric)
                .filter(|other| other.name != parameter.name && !self.has(other))
                .any(|other| number::distance(text, number, other).is_some_and(|distance| distance < own))
        };
        let named = free
            .iter()
            .copied()
            .filter(fits)
            .filter_map(|number| Some((number::distance(text, number, parameter)?, number)))
            .filter(|(distance, number)| !is_nearer_to_another(number, *distance))
            .min_by_key(|(distance, _)| *distance)
            .map(|(_, number)| number);
        // "The first 20": no other number of the tool counts the same things.
        let is_only = match free.as_slice() {
            [only] => {
                let counts = |p: &Parameter<'_>| text::counts_things(text, &only.span, p);
                let mut others = all.iter().filter(numeric).filter(|p| p.name != parameter.name);
                counts(parameter) && !others.any(counts)
            }
            _ => false,
        };
        let first = || {
            free.iter()
                .copied()
                .find(fits)
                .filter(|_| parameter.required || is_only)
        };
        let number = named.or_else(first)?;
        let value = number::in_unit(text, number, parameter);
        Some(ExtractedValue {
            value: if value.fract() == 0.0 {
                json!(value as i64)
            } else {
                json!(value)
            },
            spans: vec![number.span.clone()],
            source: ValueSource::Number(number.value),
        })
    }

    pub(super) fn list(&self, role: Role, parameter: &Parameter<'_>) -> Option<ExtractedValue> {
        let item_type = parameter
            .items
            .and_then(|items| items.get("type"))
            .and_then(Value::as_str);
        match item_type {
            Some("number" | "integer") => {
                let numbers = self.entities.numbers.iter();
                let numbers: Vec<_> = numbers.filter(|number| self.is_outside(&number.span)).collect();
                let value = |number: &&entities::Number| match number.is_whole {
                    true => json!(number.value as i64),
                    false => json!(number.value),
                };
                (!numbers.is_empty()).then(|| ExtractedValue {
                    value: numbers.iter().map(value).collect(),
                    spans: numbers.iter().map(|number| number.span.clone()).collect(),
                    source: ValueSource::Numbers,
                })
            }
            Some("string") | None => self.texts(role, parameter),
            Some("object") => self.addressees(parameter),
            Some(_) => None,
        }
    }

    fn texts(&self, role: Role, parameter: &Parameter<'_>) -> Option<ExtractedValue> {
        let pieces = match role {
            Role::Path => &self.entities.paths,
            Role::Url => &self.entities.urls,
            Role::Email => &self.entities.emails,
            _ => &self.entities.quoted,
        };
        // Quoted text that nothing names is for a tool that needs some.
        let is_meant = role != Role::Text
            || parameter.required
            || text::quoted_after_name(&self.entities, parameter).is_some();
        let pieces = pieces
            .iter()
            .filter(|piece| is_meant && self.is_free(&piece.span));
        let pieces: Vec<&Piece> = pieces.collect();
        if !pieces.is_empty() {
            return Some(ExtractedValue {
                value: pieces.iter().map(|piece| piece.text.as_str()).collect(),
                spans: pieces.iter().map(|piece| piece.span.clone()).collect(),
                source: ValueSource::Items,
            });
        }
        if role == Role::Text
            && person::is_wanted(parameter)
            && let Some(person) = self.person(parameter)
        {
            return Some(ExtractedValue {
                value: json!([person.text]),
                spans: vec![person.span],
                source: ValueSource::Text(vec![person.text]),
            });
        }
        let free = |piece: &Piece| self.is_nothing_else(&piece.span);
        let piece = text::beside_noun(self.entities.text, parameter, free)?;
        let items = phrase::enumeration(self.entities.text, &piece);
        Some(ExtractedValue {
            value: json!(items),
            source: ValueSource::Text(items),
            spans: vec![piece.span],
        })
    }

    /// People by their addresses, for tools that take an object for each.
    fn addressees(&self, parameter: &Parameter<'_>) -> Option<ExtractedValue> {
        let items = parameter.items?;
        let takes_address = items.pointer("/properties/email").is_some();
        let needed = items.get("required").and_then(Value::as_array);
        let mut needed = needed.into_iter().flatten();
        let emails = self.entities.emails.iter();
        let emails: Vec<&Piece> = emails.filter(|email| self.is_free(&email.span)).collect();
        let is_enough = takes_address && !emails.is_empty() && needed.all(|name| name == "email");
        is_enough.then(|| ExtractedValue {
            value: emails.iter().map(|email| json!({"email": email.text})).collect(),
            spans: emails.iter().map(|email| email.span.clone()).collect(),
            source: ValueSource::Items,
        })
    }
}
