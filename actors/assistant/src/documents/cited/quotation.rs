//! The part of a passage that answers a question, by the words of both. Pure.

use std::collections::HashSet;

use troupe_protocol::document::FoundPassage;

use super::asked::{
    asks_for_money, has_amount, has_asked_deed, has_asked_event, has_asked_name, has_asked_thing, has_money,
    is_said_in_heading, is_title, needs_money, topic,
};
use super::content::{FoundTerms, coverage, speaks_of};
use super::excerpt::excerpt;
use super::kinds::{
    asks_for_measure, has_asked_figure, has_asked_group, has_asked_kind, has_asked_measure, has_measure,
};
use super::rows::is_asked_row;
use super::statements::{PassageText, Statement};
use super::subject::Subject;
use super::{details, greetings, mail, mistaken, persons, quoting, source};
use crate::documents::passages::BETWEEN_HEADINGS;
use crate::router::index::analysis;
use crate::thesaurus;

/// The part of a passage that answers a question.
pub struct Quotation<'a> {
    pub found: &'a FoundPassage,
    pub text: String,
    /// The headings above it within the passage.
    pub headings: Vec<String>,
    /// The share of the question's words that it covers, from 0 to 1.
    pub covered: f32,
    /// Whether it speaks of what was asked, and has a value of that kind.
    pub has_value: bool,
    /// Whether it is the salutation or the signature of a letter, which names the recipient or the sender.
    pub is_greeting: bool,
}

impl<'a> Quotation<'a> {
    /// An answer that needs no further check.
    pub fn sure(found: &'a FoundPassage, text: String, headings: Vec<String>) -> Self {
        Self {
            found,
            text,
            headings,
            covered: 1.0,
            has_value: true,
            is_greeting: false,
        }
    }

    pub fn of(question: &str, found: &'a FoundPassage, found_terms: &FoundTerms) -> Self {
        let topic = topic(question);
        let terms = analysis::index_terms(topic.as_deref().unwrap_or(question));
        let synonyms = terms.iter().flat_map(|term| thesaurus::synonyms(term));
        let asked: HashSet<String> = terms.iter().chain(synonyms).cloned().collect();
        let passage = &found.passage;
        let mut statements = PassageText::from(found).statements();
        statements.retain(|statement| !statement.is_heading || is_said_in_heading(question, &statement.text));
        // Only questions about the header of an email are answered by it.
        let has_text = statements.iter().any(|line| !mail::is_header_line(&line.text));
        let is_mail = found.name.to_lowercase().ends_with(".eml");
        if has_text && is_mail && !mail::needs_header(question) {
            statements.retain(|line| !mail::is_header_line(&line.text));
        }
        let is_only = statements.len() == 1;
        statements.retain(|line| !is_only || line.is_row || !is_title(&found.name, &line.text));
        // The people of a letter belong to its subject. Their names answer only questions about them.
        let mut people = String::new();
        for statement in &mut statements {
            if greetings::is_no_answer(question, statement) {
                people.push(' ');
                people.push_str(&std::mem::take(&mut statement.text));
            }
        }
        let label = mail::asked_label(question);
        let line = label.and_then(|label| statements.iter().find(|line| line.text.starts_with(label)));
        let greeting = label.filter(|_| !is_mail && line.is_none());
        let greeting = greeting.and_then(|label| greetings::line(label, &statements));
        let header = line.or(greeting);
        // The name of the document says nothing about a topic.
        let name = if topic.is_some() { "" } else { found.name.as_str() };
        let subject = Subject::of(question);
        let (is_about_money, is_about_size) = (asks_for_money(question), asks_for_measure(question));
        let has_asked_value = |statement: &Statement| {
            let text = &statement.text;
            (is_about_money && has_money(text))
                || (is_about_size && has_measure(text))
                || subject.is_answered(text, &statement.headings.join(" "))
        };
        let (text, headings, is_row) = match header {
            Some(line) => (line.text.clone(), line.headings.clone(), false),
            None => excerpt(&statements, &asked, name, has_asked_value),
        };
        let above = passage.heading.as_deref().unwrap_or_default();
        let place = format!("{} {above} {name}", headings.join(" "));
        let about = format!("{text} {place}");
        let covered = match (header, &topic) {
            (Some(_), _) => coverage(
                &mail::about(question),
                &format!("{about} {}", passage.text),
                found_terms,
            ),
            (None, Some(topic)) => coverage(topic, &about, found_terms),
            (None, None) => coverage(question, &format!("{about}{people}"), found_terms),
        };
        let around = if is_row { "" } else { passage.text.as_str() };
        let lacks_code = is_row && mistaken::has_other_code(question, &passage.text);
        // A passage without any word of the question was found by its meaning.
        let has_value = header.is_some()
            || topic.is_some()
            || (!mistaken::lacks_asked(question, &text, is_row)
                && !lacks_code
                && !mistaken::only_looks_alike(question, &about, around)
                && !details::is_of_another(question, &text, &place)
                && !persons::is_of_another(question, &text, &place, found)
                && (covered <= 0.0
                    || (speaks_of(question, &text, &place, found_terms)
                        && has_asked_thing(question, &about, &passage.text, is_row)
                        && has_asked_deed(question, &about)
                        && subject.is_said(&about)))
                && (!is_row || is_asked_row(question, &text, &about))
                && (is_row
                    || (has_asked_name(question, &text)
                        && has_asked_figure(question, &text)
                        && has_asked_measure(question, &text)))
                && has_asked_group(question, &about, &passage.text)
                && has_asked_event(question, &about)
                && has_asked_kind(question, &text, &about, &passage.text)
                && (!needs_money(question) || has_amount(&text)));
        Self {
            is_greeting: greeting.is_some(),
            covered,
            text,
            headings,
            found,
            has_value,
        }
    }

    /// The text, with its heading where it needs that. The subject of an email is no heading.
    pub fn shown(&self) -> String {
        let above = self.found.passage.heading.as_deref().unwrap_or_default();
        let above = above.rsplit(BETWEEN_HEADINGS).next().unwrap_or_default();
        let heading = self.headings.last().map_or(above, String::as_str);
        match self.is_greeting || self.found.name.to_lowercase().ends_with(".eml") {
            true => self.text.clone(),
            false => quoting::with_heading(&self.text, heading),
        }
    }

    /// The source, with the heading above the quotation rather than the passage's first heading.
    pub fn source(&self) -> String {
        let above = self.found.passage.heading.as_deref().unwrap_or_default();
        match self.headings.last() {
            Some(own) if !above.ends_with(own.as_str()) => {
                let mut found = self.found.clone();
                found.passage.heading = Some(self.headings.join(" › "));
                source(&found)
            }
            _ => source(self.found),
        }
    }
}
