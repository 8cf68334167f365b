//! Quotations: the statement of some texts that answers a question best, with its source. Pure. Nothing is added that does not stand
//! there. The phrasebook uses the same steps for files and notes, and adds what it knows of English.
//!
//! # Layout
//! - `statements`: a text as sentences, lines and rows; `terms`: the words of a question, and whether a text has them
//! - here: the best statement, the confidence in it, and the answer in words

pub(super) mod statements;
mod terms;
#[cfg(test)]
mod tests;

use std::collections::HashMap;

use troupe_protocol::document::FoundPassage;
use troupe_protocol::text::{escape_markdown, shortened_between_words};
use troupe_reading::tables::remarks::HIDDEN_SHEET;

use super::passages::{BETWEEN_HEADINGS, without_groups};
pub use statements::{Statement, StatementShape, rows, statements};
pub use terms::{QuestionTerm, Stems, terms};

pub const NOTHING_FOUND: &str = "I found nothing about this in your documents.";
pub const SURE_MIN: f32 = 0.5;
/// Longest beginning of a document that is quoted, in characters.
const BEGINNING_CHARS_MAX: usize = 320;
/// Statements that are judged for one search. Twelve passages of prose rarely have more.
const JUDGED_MAX: usize = 64;
/// What a term counts in the headings or the context of a statement.
const AROUND: f32 = 0.8;
/// All terms of a question count as much as this many logits.
const SHARE_LOGITS: f32 = 8.0;
/// A statement with a lower share of the terms and a lower logit is about something else.
const RELATED_SHARE_MIN: f32 = 0.3;
const RELATED_LOGIT_MIN: f32 = -3.0;
/// Stop words of questions that the index keeps.
const FILLERS: [&str; 10] = [
    "about", "any", "did", "get", "long", "many", "much", "often", "say", "take",
];

/// A statement beside a question.
#[derive(Debug, Clone, PartialEq)]
pub struct QuoteCandidate {
    pub statement: Statement,
    /// For each term, [`QuestionTerm::place_in`] its text …
    pub own: Vec<f32>,
    /// … and its headings and context.
    pub around: Vec<f32>,
    /// How well it answers, by the reranking model: above 0 it rather does.
    pub logit: Option<f32>,
}

impl QuoteCandidate {
    fn places(&self) -> impl Iterator<Item = f32> {
        self.own
            .iter()
            .zip(&self.around)
            .map(|(own, around)| own.max(AROUND * around))
    }

    /// The share of the question's terms that it has, from 0 to 1.
    pub fn share(&self) -> f32 {
        self.places().sum::<f32>() / self.own.len().max(1) as f32
    }

    /// The numbers of the terms that have no place in it.
    pub fn missing(&self) -> Vec<usize> {
        let missing = self.places().enumerate().filter(|(_, place)| *place < SURE_MIN);
        missing.map(|(at, _)| at).collect()
    }

    /// The higher, the better it answers; in logits.
    pub fn merit(&self) -> f32 {
        SHARE_LOGITS * self.share() + self.logit.unwrap_or_default()
    }

    pub fn is_related(&self) -> bool {
        self.share() >= RELATED_SHARE_MIN || self.logit.is_some_and(|logit| logit >= RELATED_LOGIT_MIN)
    }

    /// Below [`SURE_MIN`] unless every term has a place.
    pub fn confidence(&self) -> f32 {
        if self.missing().is_empty() && !self.own.is_empty() {
            SURE_MIN + 0.45 * self.share()
        } else {
            0.1 + 0.3 * self.share()
        }
    }
}

/// Whether a statement is on a hidden sheet that a question does not name.
pub fn is_concealed(statement: &Statement, question: &[QuestionTerm]) -> bool {
    let is_named = |sheet: &str| {
        let asked: Vec<&str> = question.iter().map(|term| term.written.as_str()).collect();
        let asked = Stems::of(&asked.join(" "));
        terms(sheet).iter().all(|term| term.place_in(&asked) >= SURE_MIN)
    };
    let mut headings = statement.headings.iter();
    headings.any(|heading| {
        heading
            .strip_suffix(HIDDEN_SHEET)
            .is_some_and(|sheet| !is_named(sheet))
    })
}

/// Statements with the places of a question's terms, in their order.
pub fn weighed(terms: &[QuestionTerm], statements: Vec<Statement>) -> Vec<QuoteCandidate> {
    let places = |text: &str| -> Vec<f32> {
        let stems = Stems::of(text);
        terms.iter().map(|term| term.place_in(&stems)).collect()
    };
    let mut known: HashMap<String, Vec<f32>> = HashMap::new();
    let candidate = |statement: Statement| {
        let around = format!("{} {}", statement.context, statement.headings.join(" "));
        let around = known.entry(around).or_insert_with_key(|around| places(around));
        QuoteCandidate {
            own: places(&statement.text),
            around: around.clone(),
            logit: None,
            statement,
        }
    };
    statements.into_iter().map(candidate).collect()
}

/// The statements of passages, with the place of each passage as their source.
pub fn statements_of(passages: &[FoundPassage]) -> Vec<Statement> {
    let of_passage = |(at, found): (usize, &FoundPassage)| {
        let about = format!(
            "{} {}",
            found.cited_name(),
            found.subject.as_deref().unwrap_or_default()
        );
        statements(at, &about, found.passage.heading.as_deref(), &found.passage.text)
    };
    passages.iter().enumerate().flat_map(of_passage).collect()
}

/// The statements to judge: those with most terms of the question, from each source in turn, so that a long table displaces no other
/// passage.
pub fn candidates(question: &str, mut statements: Vec<Statement>) -> Vec<QuoteCandidate> {
    let mut terms = terms(question);
    terms.retain(|term| !FILLERS.contains(&term.written.to_lowercase().as_str()));
    // A heading says something by itself only with a value: "Project lead: Ada Berg".
    statements
        .retain(|statement| statement.shape != StatementShape::Heading || statement.text.contains(": "));
    statements.retain(|statement| !is_concealed(statement, &terms));
    let mut all = weighed(&terms, statements);
    all.sort_by(|one, other| other.share().total_cmp(&one.share()));
    let mut taken: HashMap<usize, usize> = HashMap::new();
    let in_turn = |candidate: QuoteCandidate| {
        let turn = taken.entry(candidate.statement.source).or_default();
        *turn += 1;
        (*turn, candidate)
    };
    let mut all: Vec<_> = all.into_iter().map(in_turn).collect();
    all.sort_by_key(|(turn, candidate)| (*turn, candidate.statement.source));
    all.truncate(JUDGED_MAX);
    all.into_iter().map(|(_, candidate)| candidate).collect()
}

/// The first of the best candidates.
pub fn best<'a>(candidates: impl Iterator<Item = &'a QuoteCandidate>) -> Option<&'a QuoteCandidate> {
    let related = candidates.filter(|candidate| candidate.is_related());
    related.min_by(|one, other| other.merit().total_cmp(&one.merit()))
}

/// A statement of the first passage as an answer, and the confidence in it.
pub fn answer(passages: &[FoundPassage], best: Option<&QuoteCandidate>) -> (String, f32) {
    let Some((found, best)) = passages.first().zip(best) else {
        return (NOTHING_FOUND.to_owned(), 0.0);
    };
    let text = escape_markdown(&best.statement.quoted());
    let source = escape_markdown(&source(found, &best.statement.headings));
    let quotation = format!("{text} [1]\n\n[1] {source}");
    match best.confidence() {
        confidence if confidence < SURE_MIN => {
            let doubt = introduce_closest(found.cited_name());
            (format!("{doubt}\n\n{quotation}"), confidence)
        }
        confidence => (quotation, confidence),
    }
}

/// What precedes a quotation from this document with a confidence below [`SURE_MIN`].
pub fn introduce_closest(document: &str) -> String {
    let document = escape_markdown(document);
    format!("I am not sure that this answers your question. The closest passage is in {document}:")
}

/// The first sentences of the passage with which a document begins, cited by this number.
pub fn beginning(number: usize, first: &FoundPassage) -> String {
    let mut said = statements_of(std::slice::from_ref(first));
    if said.iter().any(|line| line.shape != StatementShape::Heading) {
        said.retain(|line| line.shape != StatementShape::Heading);
    }
    let doubts = said.last().map(Statement::doubts).unwrap_or_default();
    let texts: Vec<String> = said.into_iter().map(|line| line.text).collect();
    let text = escape_markdown(&shortened_between_words(&texts.join(" "), BEGINNING_CHARS_MAX));
    let name = escape_markdown(first.cited_name());
    let source = escape_markdown(&source(first, first.passage.heading.as_slice()));
    format!("{name} begins:\n\n{text}{doubts} [{number}]\n\n[{number}] {source}")
}

/// The source of a statement below these headings, as `contract.pdf, page 4 (Terms › Notice)`, with the mark of a stale document.
pub fn source(found: &FoundPassage, headings: &[String]) -> String {
    let page = found.passage.page.map(|page| format!(", page {page}"));
    let mut place = format!("{}{}", found.cited_name(), page.unwrap_or_default());
    if let Some(reason) = found.stale {
        place.extend([", ", reason.label()]);
    }
    match without_groups(&headings.join(BETWEEN_HEADINGS)).as_str() {
        "" => place,
        headings => format!("{place} ({headings})"),
    }
}
