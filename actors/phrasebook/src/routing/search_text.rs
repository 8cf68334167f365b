//! The text with which tools are searched: a question with its values replaced by what they are, and with words that the tools
//! use. A file named `server.log` says nothing about logs, and a dictated text nothing about the tool that takes it down.

use std::ops::Range;

use jiff::Zoned;

use super::synonyms;
use crate::english::{phrases, request};
use crate::routing::arguments::entities::{Entities, overlaps};
use crate::routing::arguments::{dictation, mention};
use troupe_assistant::words::analysis;

/// Longer texts are searched with as they are, in bytes.
const QUESTION_BYTES_MAX: usize = 2_000;

/// The text with which tools are searched for a question. `is_known` tells the words that tools use.
pub fn of(question: &str, now: &Zoned, is_known: impl Fn(&str) -> bool) -> String {
    if question.len() > QUESTION_BYTES_MAX {
        return question.to_owned();
    }
    let question = request::core(question);
    let names_new_thing = request::creates(question);
    let mut text = with_kinds(question, &Entities::read(question, now));
    for word in phrases::words(&text.clone()).into_iter().rev() {
        let said = &text[word.span.clone()];
        let is_name = word.span.start > 0 && said.starts_with(char::is_uppercase);
        // "New note" asks for a note: another word for "new" would lead to whatever else can be created.
        let is_opening = names_new_thing && said.eq_ignore_ascii_case("new");
        if is_name || is_opening || is_known(said) {
            continue;
        }
        let terms = analysis::terms(said);
        let mut others = terms.iter().flat_map(|term| synonyms::of_term(term));
        if let Some(other) = others.find(|other| is_known(other)) {
            text.replace_range(word.span, other);
        }
    }
    if request::names_new_record(question) {
        // Some tools "create" and others "add": what is created tells them apart.
        for verb in ["add", "create"] {
            let said = analysis::terms(&text);
            let is_said = analysis::terms(verb).iter().all(|term| said.contains(term));
            if is_known(verb) && !is_said {
                text.insert_str(0, &format!("{verb} "));
            }
        }
    }
    match text.chars().any(char::is_alphanumeric) {
        true => text,
        false => question.to_owned(),
    }
}

/// The text with values replaced by the names of their kinds.
fn with_kinds(text: &str, entities: &Entities<'_>) -> String {
    let mut kinds: Vec<(Range<usize>, String)> = Vec::new();
    let mut add = |span: &Range<usize>, kind: &str| {
        if !kinds.iter().any(|(known, _)| overlaps(known, span)) {
            kinds.push((span.clone(), kind.to_owned()));
        }
    };
    if let Some(sql) = &entities.sql {
        let verb = sql.text.split_whitespace().next().unwrap_or_default();
        add(&sql.span, &format!("{verb} SQL query"));
    }
    if let Some(dictated) = dictation::find(text) {
        add(&dictated.span, "");
    }
    entities.urls.iter().for_each(|url| add(&url.span, "url"));
    entities.emails.iter().for_each(|email| add(&email.span, "email"));
    entities.quoted.iter().for_each(|quoted| add(&quoted.span, ""));
    for path in &entities.paths {
        let name = path.text.rsplit(['/', '\\']).next().unwrap_or_default();
        let kind = match name.contains('.') {
            true => "file",
            false if mention::is_repository(text, path) => "repository",
            false => "path",
        };
        add(&path.span, kind);
    }
    entities
        .moments
        .iter()
        .for_each(|moment| add(&moment.span, "date"));
    kinds.sort_by_key(|(span, _)| span.start);
    let (mut replaced, mut copied) = (String::new(), 0);
    for (span, kind) in kinds {
        replaced.push_str(&text[copied..span.start]);
        replaced.push_str(&kind);
        copied = span.end;
    }
    replaced.push_str(&text[copied..]);
    replaced
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn values_are_replaced_by_their_kinds_and_words_by_those_of_the_tools() {
        let now = "2026-11-22T12:30:00+00:00[UTC]".parse().unwrap();
        let known = [
            "issu", "file", "line", "git", "log", "path", "creat", "email", "date", "calendar",
        ];
        let search = |question| {
            of(question, &now, |word| {
                analysis::terms(word)
                    .iter()
                    .any(|term| known.contains(&term.as_str()))
            })
        };
        for (question, text) in [
            (
                "first 5 lines of server.log please",
                "first 5 lines of file please",
            ),
            ("git log of /srv/app", "git log of path"),
            ("issues of acme/web", "issues of git"),
            ("create a file todo.txt with buy milk", "create a file file with "),
            ("any ticket for me?", "any issu for me?"),
            (
                "what is in the calendar on 3 March?",
                "what is in the calendar on date?",
            ),
        ] {
            assert_eq!(search(question), text);
        }
    }
}
