//! Finds the value of one parameter after the other; each mention in the question is used once.

mod introduced;
mod paths;
mod typed;
mod when;
mod words;

use std::ops::Range;

use serde_json::{Value, json};

use super::entities::{Entities, Piece, overlaps};
use super::mention::{self, Repository};
use super::role::{self, Role};
use super::usage::Usage;
use super::{dictation, place_phrase};
use crate::english::request::{self, Wish};
use crate::routing::planner::source::ValueSource;
use crate::routing::planner::{Filled, PlanRequest};
use troupe_assistant::tools::schema::{Parameter, ValueKind};

/// A value, its places in the question, and its source.
struct ExtractedValue {
    value: Value,
    spans: Vec<Range<usize>>,
    source: ValueSource,
}

impl ExtractedValue {
    /// Free text, as it stands in the question.
    fn text(piece: Piece) -> Self {
        Self {
            value: json!(piece.text),
            spans: vec![piece.span],
            source: ValueSource::Text(vec![piece.text]),
        }
    }
}

/// Fills one parameter after the other; what one has taken no other takes.
pub(super) struct Filler<'a> {
    request: PlanRequest<'a>,
    entities: Entities<'a>,
    /// Text that is taken down as it was said.
    dictated: Option<Piece>,
    repository: Option<Repository>,
    used: Vec<Range<usize>>,
    /// How many addresses, paths, dates, places and numbers went to arguments of their kind.
    typed: usize,
    pub filled: Filled,
}

impl<'a> Filler<'a> {
    pub fn new(request: PlanRequest<'a>) -> Self {
        let mut entities = Entities::read(request.question, request.now);
        leave_to_sentences(&mut entities);
        Self {
            dictated: dictation::find(request.question),
            repository: mention::repository(&entities),
            request,
            entities,
            used: Vec::new(),
            typed: 0,
            filled: Filled::default(),
        }
    }

    /// What was filled, and how that uses the question.
    pub fn finish(self) -> (Filled, Usage) {
        let usage = Usage::new(&self.entities, self.used, self.typed);
        (self.filled, usage)
    }

    /// A place in the question of which the time zone is unknown.
    pub fn unknown_place(&self) -> Option<Piece> {
        let is_free = |span: &Range<usize>| self.is_nothing_else(span);
        place_phrase::find(self.entities.text, is_free).filter(|place| {
            let is_known = |known: &super::place::NamedPlace| overlaps(&known.span, &place.span);
            !self.entities.places.iter().any(is_known)
        })
    }

    /// Finds the parameter's value; answers whether there is one.
    pub fn fill(&mut self, role: Role, parameter: &Parameter<'_>, all: &[Parameter<'_>]) -> bool {
        let found = self.find(role, parameter, all);
        let (value, source) = match found {
            Some(found) => {
                let is_number = matches!(parameter.kind, ValueKind::Integer | ValueKind::Number);
                if role != Role::Text || is_number {
                    self.typed += found.spans.len();
                }
                self.used.extend(found.spans);
                (found.value, found.source)
            }
            None => match self.fallback(role, parameter, all) {
                Some(value_and_source) => value_and_source,
                None => return false,
            },
        };
        let argument = parameter.name.to_owned();
        self.filled.arguments.insert(argument.clone(), value);
        self.filled.sources.push((argument, source));
        true
    }

    fn find(&self, role: Role, parameter: &Parameter<'_>, all: &[Parameter<'_>]) -> Option<ExtractedValue> {
        if !parameter.choices.is_empty() {
            return self.choice(parameter);
        }
        match parameter.kind {
            ValueKind::Boolean => self.boolean(parameter),
            ValueKind::Integer | ValueKind::Number => self.number(parameter, all),
            ValueKind::Array => self.list(role, parameter),
            ValueKind::Text => self.text(role, parameter, all),
            ValueKind::Other => None,
        }
    }

    /// Where the question says nothing: the conversation, for what a follow-up or a required argument needs; what the
    /// schema itself names for this case.
    fn fallback(
        &self,
        role: Role,
        parameter: &Parameter<'_>,
        all: &[Parameter<'_>],
    ) -> Option<(Value, ValueSource)> {
        if matches!(role, Role::TimeZone | Role::Place) && self.unknown_place().is_some() {
            return None;
        }
        let context = self.request.context;
        let lasts = parameter.required && role.lasts() && !paths::is_end_of_move(parameter, all);
        let earlier = context.earlier.get(parameter.name);
        if let Some(value) = earlier.filter(|_| context.follows_up || lasts) {
            return Some((value.clone(), ValueSource::Conversation));
        }
        if !parameter.required {
            return None;
        }
        if let [only] = parameter.choices.as_slice() {
            return Some(((*only).clone(), ValueSource::OnlyChoice));
        }
        if let Some(default) = parameter.default {
            return Some((default.clone(), ValueSource::SchemaDefault));
        }
        if let Some(own) = role::own_value(parameter).filter(|_| !self.names_another(parameter)) {
            return Some((json!(own), ValueSource::DescribedDefault));
        }
        // If both zones are missing, the same default for both would answer another question.
        let is_alone = |other: &Parameter<'_>| {
            !other.required
                || other.name == parameter.name
                || self.has(other)
                || role::of(other, self.request.tool) != role
        };
        if !all.iter().all(is_alone) {
            return None;
        }
        role::default_in_words(parameter).map(|value| (json!(value), ValueSource::DescribedDefault))
    }

    fn is_free(&self, span: &Range<usize>) -> bool {
        self.used.iter().all(|used| !overlaps(used, span))
    }

    /// Whether it is free and no part of a dictated text.
    fn is_outside(&self, span: &Range<usize>) -> bool {
        self.is_free(span)
            && self
                .dictated
                .as_ref()
                .is_none_or(|dictated| !overlaps(&dictated.span, span))
    }

    /// Whether it is free and no date, time or address.
    fn is_nothing_else(&self, span: &Range<usize>) -> bool {
        let entities = &self.entities;
        let moments = entities.moments.iter().map(|moment| &moment.span);
        let times = entities.clock_times.iter().map(|time| &time.span);
        let pieces = [&entities.urls, &entities.emails, &entities.paths];
        let pieces = pieces.into_iter().flatten().map(|piece| &piece.span);
        let mut others = moments.chain(times).chain(pieces);
        self.is_free(span) && others.all(|other| !overlaps(other, span))
    }

    fn text(&self, role: Role, parameter: &Parameter<'_>, all: &[Parameter<'_>]) -> Option<ExtractedValue> {
        let piece = |source: fn(String) -> ValueSource, pieces: &[Piece]| {
            let outside = pieces.iter().find(|piece| self.is_outside(&piece.span));
            let piece = outside.or_else(|| pieces.iter().find(|piece| self.is_free(&piece.span)))?;
            Some(ExtractedValue {
                value: json!(piece.text),
                spans: vec![piece.span.clone()],
                source: source(piece.text.clone()),
            })
        };
        match role {
            Role::TimeZone => self.time_zone(parameter),
            Role::ClockTime => {
                let mut times = self.entities.clock_times.iter();
                let time = times.find(|time| self.is_free(&time.span))?;
                Some(ExtractedValue {
                    value: json!(time.to_24_hours()),
                    spans: vec![time.span.clone()],
                    source: ValueSource::ClockTime(self.entities.text[time.span.clone()].to_owned()),
                })
            }
            Role::Date | Role::DateTime => self.moment(role, parameter, all),
            Role::Url => piece(ValueSource::Url, &self.entities.urls),
            Role::Email => piece(ValueSource::Email, &self.entities.emails),
            Role::Path => self.path(parameter, all),
            Role::Sql => {
                let sql = self.entities.sql.as_ref()?;
                Some(ExtractedValue {
                    value: json!(sql.text),
                    spans: vec![sql.span.clone()],
                    source: ValueSource::SqlStatement,
                })
            }
            Role::Place => {
                let mut places = self.entities.places.iter();
                let known = places.find(|place| self.is_free(&place.span));
                let known = known.map(|place| Piece {
                    span: place.span.clone(),
                    text: place.name.clone(),
                });
                let named = || place_phrase::find(self.entities.text, |span| self.is_nothing_else(span));
                let piece = known.or_else(named)?;
                Some(ExtractedValue {
                    value: json!(piece.text),
                    spans: vec![piece.span],
                    source: ValueSource::Place(piece.text),
                })
            }
            Role::DateInWords => self
                .date_in_words()
                .or_else(|| self.named_text(parameter, all).map(ExtractedValue::text)),
            Role::RepositoryOwner | Role::Repository => self
                .repository(role, all)
                .or_else(|| self.named_text(parameter, all).map(ExtractedValue::text)),
            Role::FilePattern => self.file_pattern(),
            Role::Text => self.free_text(parameter, all),
        }
    }

    /// The owner or the name of the repository; both where the tool does not take the owner by itself.
    fn repository(&self, role: Role, all: &[Parameter<'_>]) -> Option<ExtractedValue> {
        let Repository { mention, owner, name } = self.repository.as_ref()?;
        let is_owner = |other: &Parameter<'_>| role::of(other, self.request.tool) == Role::RepositoryOwner;
        let (value, is_first) = match role {
            Role::RepositoryOwner => (owner.clone(), true),
            _ if all.iter().any(is_owner) => (name.clone(), false),
            _ => (format!("{owner}/{name}"), true),
        };
        Some(ExtractedValue {
            value: json!(value),
            // One mention counts once.
            spans: is_first.then(|| mention.span.clone()).into_iter().collect(),
            source: ValueSource::Repository(mention.text.clone()),
        })
    }

    /// Quoted text, or which files the question speaks of. In all folders, where the tool says how.
    fn file_pattern(&self) -> Option<ExtractedValue> {
        let mut quoted = self.entities.quoted.iter();
        let quoted = quoted.find(|piece| self.is_free(&piece.span)).cloned();
        // A request to change a file names the file itself.
        let looks = request::wish(self.entities.text) != Wish::Change;
        let named = || mention::file_pattern(&self.entities, |piece| self.is_free(&piece.span));
        // A quoted pattern is meant as it stands.
        let is_exact = quoted.as_ref().is_some_and(|piece| piece.text.contains('*'));
        let found = quoted.or_else(|| named().filter(|_| looks))?;
        let name = match found.text.contains(['*', '.']) {
            true => found.text.clone(),
            false => format!("*{}*", found.text),
        };
        let is_in_folders = !is_exact && self.request.tool.description.contains("**/") && !name.contains('/');
        Some(ExtractedValue {
            value: json!(if is_in_folders { format!("**/{name}") } else { name }),
            spans: vec![found.span],
            source: ValueSource::Path(found.text),
        })
    }

    /// Whether the parameter has its value.
    fn has(&self, parameter: &Parameter<'_>) -> bool {
        self.filled.arguments.contains_key(parameter.name)
    }
}

/// Leaves dates and numbers in quoted sentences to these: "add 'Call Ann on Friday' to the calendar for tomorrow".
fn leave_to_sentences(entities: &mut Entities<'_>) {
    let quoted = entities
        .quoted
        .iter()
        .filter(|piece| piece.text.contains(' ') && piece.text.contains(char::is_alphabetic));
    let sentences: Vec<Range<usize>> = quoted.map(|piece| piece.span.clone()).collect();
    let is_outside = |span: &Range<usize>| !sentences.iter().any(|sentence| overlaps(sentence, span));
    entities.numbers.retain(|number| is_outside(&number.span));
    // If there is no other date, it is that of the event.
    if entities.moments.iter().any(|moment| is_outside(&moment.span)) {
        entities.moments.retain(|moment| is_outside(&moment.span));
        entities.clock_times.retain(|time| is_outside(&time.span));
    }
}
