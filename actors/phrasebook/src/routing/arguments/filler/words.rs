//! Free text: what a parameter's name, quotes or the form of the request point out.

use std::sync::LazyLock;

use regex::Regex;
use troupe_models::pattern::constant;

use super::{ExtractedValue, Filler};
use crate::english::request::{self, Wish};
use crate::routing::arguments::entities::{Piece, overlaps};
use crate::routing::arguments::role::{self, Role};
use crate::routing::arguments::{dictation, mention, object, person, phrase, subject, text};
use troupe_assistant::tools::schema::{Parameter, ValueKind};
use troupe_assistant::words::analysis;

/// What a message is about.
static TOPIC: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)\babout\s+(?:the\s+|my\s+|our\s+)?(.+?)(?:\s+(?:saying|that says|with the|and say)\b|\s*[?.!]*$)",
    )
});
/// "2 litres of milk"
static QUANTITY: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)\b(\d+(?:[.,]\d+)?\s?(?:bags?|bottles?|box(?:es)?|bunch(?:es)?|cans?|cartons?|cups?|g|grams?|jars?|kg|kilos?|l|lit(?:er|re)s?|loa(?:f|ves)|ml|packets?|packs?|pints?|tins?))\s+of\s",
    )
});

/// Words that end a name of a container: "to *the* list".
const ARTICLES: &[&str] = &["a", "an", "the", "my", "our", "your", "this", "that"];

/// Whether a text says how much of something is meant.
fn takes_quantity(parameter: &Parameter<'_>) -> bool {
    parameter.kind == ValueKind::Text && matches!(parameter.name, "amount" | "quantity")
}

/// "Milk" instead of "2 litres of milk", if another argument takes the quantity.
fn without_quantity(piece: Piece, has_quantity: bool) -> Piece {
    let quantity = QUANTITY.find(&piece.text).filter(|found| found.start() == 0);
    match quantity.filter(|_| has_quantity).map(|found| found.end()) {
        Some(end) => Piece {
            span: piece.span.start + end..piece.span.end,
            text: piece.text[end..].to_owned(),
        },
        None => piece,
    }
}

impl Filler<'_> {
    pub(super) fn free_text(
        &self,
        parameter: &Parameter<'_>,
        all: &[Parameter<'_>],
    ) -> Option<ExtractedValue> {
        let text = self.entities.text;
        let free = |piece: &Piece| self.is_free(&piece.span);
        let takes_sentences = text::takes_sentences(parameter.name);
        // Verbs belong to the question, not to a name in it.
        let fits = |piece: &Piece| free(piece) && (takes_sentences || !text::has_auxiliary(&piece.text));
        if let Some(named) = self.named_text(parameter, all) {
            return Some(ExtractedValue::text(named));
        }
        if role::own_value(parameter).is_some() {
            return None;
        }
        if person::is_wanted(parameter) {
            return self.person(parameter).map(ExtractedValue::text);
        }
        if takes_quantity(parameter)
            && let Some(quantity) = QUANTITY.captures(text).and_then(|found| found.get(1))
            && self.is_outside(&quantity.range())
        {
            return Some(ExtractedValue::text(Piece {
                span: quantity.range(),
                text: quantity.as_str().to_owned(),
            }));
        }
        let quoted: Vec<&Piece> = self.entities.quoted.iter().filter(|piece| free(piece)).collect();
        if let Some(dictated) = &self.dictated {
            // "an issue 'Login fails': it happens on Safari"
            let mut beside = quoted
                .iter()
                .filter(|piece| !overlaps(&piece.span, &dictated.span));
            let is_name = parameter.required && !text::takes_messages(parameter.name);
            if let Some(name) = beside.next().filter(|_| is_name) {
                return Some(ExtractedValue::text((*name).clone()));
            }
            if self.takes_dictation(parameter, all) {
                let beside = dictation::without(text, dictated, &self.used)?;
                let own = self.without_introduced(beside, parameter, all);
                return free(&own).then(|| ExtractedValue::text(own));
            }
        }
        let is_text = |p: &&Parameter<'_>| self.is_free_text(p);
        let texts = all.iter().filter(|p| p.required).filter(is_text).count();
        let open = all
            .iter()
            .filter(|p| p.required && !self.has(p))
            .filter(is_text)
            .count();
        if !parameter.required && texts > 0 {
            return None;
        }
        // Fewer quotes than texts: they are messages or search terms, not names.
        if let Some(first) = quoted.first().filter(|_| quoted.len() >= open || takes_sentences) {
            return Some(ExtractedValue::text((*first).clone()));
        }
        let is_only_wish = takes_sentences && all.iter().all(|p| !p.required);
        if !parameter.required && !is_only_wish {
            return None;
        }
        if !takes_sentences {
            let is_identifier = |piece: &Piece| self.is_nothing_else(&piece.span);
            let identifiers: Vec<Piece> = phrase::identifiers(text).filter(is_identifier).collect();
            if identifiers.len() == open {
                return identifiers.into_iter().next().map(ExtractedValue::text);
            }
        }
        if texts > 1 {
            return None;
        }
        let is_change = request::wish(text) == Wish::Change;
        let object = || {
            let has_values = is_change && self.typed > 0;
            has_values.then(|| object::find(text, &self.used, self.request.tool, parameter))?
        };
        // "Add milk to the shopping list": the list is where it belongs.
        let is_container = |piece: &Piece| {
            let before = text[..piece.span.start].split_whitespace().rev().map(text::clean);
            let mut before = before.skip_while(|word| ARTICLES.contains(&word.as_str()));
            is_change && before.next().is_some_and(|word| word == "to")
        };
        let has_quantity = all.iter().any(takes_quantity);
        let own = |piece: Piece| match takes_sentences {
            true => Some(piece),
            false => subject::without(piece, self.request.tool, is_change)
                .map(|piece| without_quantity(piece, has_quantity)),
        };
        let called = || {
            let called = phrase::called(text)?;
            self.until_next_argument(called.span, parameter, all)
        };
        object()
            .or_else(|| called().filter(fits))
            .or_else(|| {
                let remainder = text::remainder(text, parameter, self.request.tool);
                remainder.filter(fits).and_then(own)
            })
            .or_else(|| {
                let subject = phrase::subject(text);
                subject
                    .filter(|piece| fits(piece) && !is_container(piece))
                    .and_then(own)
            })
            .map(|piece| ExtractedValue::text(self.without_server(piece)))
    }

    /// Text that the parameter's name, or a word that belongs to it, points out.
    pub(super) fn named_text(&self, parameter: &Parameter<'_>, all: &[Parameter<'_>]) -> Option<Piece> {
        let text = self.entities.text;
        let free = |piece: &Piece| self.is_free(&piece.span);
        let takes_sentences = text::takes_sentences(parameter.name);
        let fits = |piece: &Piece| free(piece) && (takes_sentences || !text::has_auxiliary(&piece.text));
        let name = self.own_part(parameter.name);
        let specific = Parameter {
            name: &name,
            ..parameter.clone()
        };
        let spaced = analysis::spaced(parameter.name).to_lowercase();
        let has = |word: &str| text::has_word(&spaced, word);
        let channel = || mention::channel(text).filter(|_| has("channel")).filter(free);
        // "Send a message *to Ann* saying …"
        let is_addressee = |piece: &Piece| {
            let before = text::word_before(text, piece.span.start);
            text::takes_messages(parameter.name)
                && (self.dictated.is_some() || matches!(before.as_str(), "for" | "to"))
        };
        text::quoted_after_name(&self.entities, parameter)
            .filter(free)
            .or_else(channel)
            .or_else(|| self.introduced(parameter, all).filter(free))
            .or_else(|| text::beside_noun(text, &specific, |piece| fits(piece) && !is_addressee(piece)))
            .or_else(|| phrase::listed_value(text, parameter).filter(free))
            .or_else(|| {
                let description = &self.request.tool.description;
                phrase::listed_by_tool(text, parameter.name, description).filter(free)
            })
            .or_else(|| self.branch(&spaced, all))
            .or_else(|| self.topic().filter(|_| has("subject") || has("topic")))
    }

    /// A branch by its side: "*from* login-fix *to* main".
    fn branch(&self, name: &str, all: &[Parameter<'_>]) -> Option<Piece> {
        let has_head = all.iter().any(|other| other.name == "head");
        let before: &[&str] = match name {
            "base" if has_head => &["to", "into"],
            "head" | "base branch" | "from branch" | "source branch" => &["from"],
            "target branch" => &["to", "into"],
            _ => return None,
        };
        let found = text::word_after(self.entities.text, before)?;
        self.is_nothing_else(&found.span).then_some(found)
    }

    /// The subject of a message.
    fn topic(&self) -> Option<Piece> {
        let text = self.entities.text;
        let topic = TOPIC.captures(text)?.get(1)?;
        let is_sent = request::wish(text) == Wish::Change;
        (is_sent && self.is_outside(&topic.range())).then(|| Piece {
            span: topic.range(),
            text: topic.as_str().to_owned(),
        })
    }

    /// A parameter's name without the words that the tool's name has too, if a noun is left: for a tool about tasks,
    /// `parent_task_name` is about parents.
    pub(super) fn own_part(&self, name: &str) -> String {
        let of_tool = analysis::terms(&self.request.tool.name);
        let spaced = analysis::spaced(name);
        let is_own = |word: &&str| {
            let terms = analysis::terms(word);
            terms.is_empty() || !terms.iter().all(|term| of_tool.contains(term))
        };
        let own = spaced.split(' ').filter(is_own).collect::<Vec<_>>().join(" ");
        match text::has_noun(&own) {
            true => own,
            false => name.to_owned(),
        }
    }

    /// Whether the question names one that is not the person's own: "my *work* calendar".
    pub(super) fn names_another(&self, parameter: &Parameter<'_>) -> bool {
        let tool = self.request.tool;
        let about = format!(
            "{} {} {}",
            tool.server,
            analysis::spaced(&tool.name),
            tool.description
        );
        let about = analysis::terms(&about);
        let is_other = |piece: &Piece| {
            let terms = analysis::terms(&piece.text);
            self.is_nothing_else(&piece.span) && !terms.iter().any(|term| about.contains(term))
        };
        let spaced = analysis::spaced(parameter.name);
        let noun = Parameter {
            name: spaced.split(' ').next().unwrap_or_default(),
            ..parameter.clone()
        };
        text::beside_noun(self.entities.text, &noun, is_other).is_some()
    }

    /// "Meeting notes *in notion*", where that is the tool's server.
    fn without_server(&self, piece: Piece) -> Piece {
        let server = analysis::terms(&self.request.tool.server);
        let Some((rest, last)) = piece.text.rsplit_once(' ') else {
            return piece;
        };
        let terms = analysis::terms(last);
        let is_server = !terms.is_empty() && terms.iter().all(|term| server.contains(term));
        let rest = ["in", "on", "from"]
            .iter()
            .find_map(|word| rest.strip_suffix(word)?.strip_suffix(' '));
        match rest.filter(|_| is_server) {
            Some(rest) => Piece {
                text: rest.to_owned(),
                span: piece.span,
            },
            None => piece,
        }
    }

    /// The person that a question names. One that the tool can do without only where the question says so: "assigned to Tom".
    pub(super) fn person(&self, parameter: &Parameter<'_>) -> Option<Piece> {
        let text = self.entities.text;
        let person = person::find(text, |span| self.is_nothing_else(span))?;
        let before = text::word_before(text, person.span.start);
        (parameter.required || matches!(before.as_str(), "to" | "by")).then_some(person)
    }

    fn is_free_text(&self, parameter: &Parameter<'_>) -> bool {
        parameter.kind == ValueKind::Text
            && parameter.choices.is_empty()
            && role::own_value(parameter).is_none()
            && role::of(parameter, self.request.tool) == Role::Text
    }

    /// Whether a dictated text is for this parameter: a message rather than its subject, a required one rather than another.
    fn takes_dictation(&self, parameter: &Parameter<'_>, all: &[Parameter<'_>]) -> bool {
        let rank = |p: &&Parameter<'_>| {
            (
                p.required,
                text::takes_messages(p.name),
                text::takes_sentences(p.name),
                !text::names_an_identifier(p.name),
            )
        };
        let open = all.iter().filter(|p| !self.has(p) && self.is_free_text(p));
        // Of equals the first.
        let best = open.rev().max_by_key(rank);
        best.is_some_and(|best| best.name == parameter.name)
    }
}
