//! Texts that the question does not call by the parameter's name: identifiers, proper names, and what a question is about.

use std::ops::Range;

use super::entities::Piece;
use super::text::{clean, piece, spans};
use crate::english::contractions;
use troupe_assistant::tools::schema::Parameter;

/// Longest example in a description that counts as a value, in characters.
const EXAMPLE_CHARS_MAX: usize = 24;
/// Words that point at something instead of naming it.
const POINTERS: [&str; 22] = [
    "my",
    "our",
    "your",
    "his",
    "her",
    "their",
    "this",
    "that",
    "these",
    "those",
    "it",
    "them",
    "me",
    "us",
    "there",
    "here",
    "which",
    "what",
    "something",
    "anything",
    "one",
    "some",
];
/// What follows them is what the question is about.
const INTRODUCTIONS: [&str; 8] = ["called", "named", "about", "for", "like", "of", "by", "to"];
/// They end a question and belong to nothing.
const FAREWELLS: [&str; 6] = ["please", "pls", "now", "today", "thanks", "mean"];

/// Words that are written like identifiers: `covariance_matrix`, `AAPL`, `docker.io/redis:latest`, `1h2k9xz`, `600519`.
pub fn identifiers(text: &str) -> impl Iterator<Item = Piece> + '_ {
    spans(text)
        .into_iter()
        .map(move |span| trimmed(text, span))
        .filter(|piece| is_identifier(&piece.text))
}

fn is_identifier(word: &str) -> bool {
    let letters = word.chars().filter(|c| c.is_alphabetic()).count();
    let digits = word.chars().filter(char::is_ascii_digit).count();
    let characters: Vec<char> = word.chars().collect();
    let joins = |c: char| matches!(c, '_' | '.' | ':' | '/' | '@');
    let is_joined = characters
        .windows(3)
        .any(|three| three[0].is_alphanumeric() && joins(three[1]) && three[2].is_alphanumeric());
    let is_camel = characters
        .windows(2)
        .any(|two| two[0].is_lowercase() && two[1].is_uppercase());
    let is_capital = letters >= 2 && !characters.iter().any(|c| c.is_lowercase());
    let is_number = letters == 0 && digits >= 3 && digits == characters.len();
    is_number || (letters > 0 && (digits > 0 || is_joined || is_camel || is_capital))
}

/// The value that a description lists and the question says as it is written there: `(e.g. 'US', 'GB')`,
/// `(cline, windsurf, claude)`.
pub fn listed_value(text: &str, parameter: &Parameter<'_>) -> Option<Piece> {
    let listed = listed(parameter.description);
    if listed.len() < 2 {
        return None;
    }
    spans(text)
        .into_iter()
        .map(|span| trimmed(text, span))
        .find(|piece| listed.contains(&piece.text.as_str()))
}

/// The value that the description of a tool lists for a parameter, if the question says it: `kind: paper, glass or general`.
pub fn listed_by_tool(text: &str, parameter: &str, description: &str) -> Option<Piece> {
    let listed = listed_after(parameter, description)?;
    let mut words = spans(text).into_iter().map(|span| trimmed(text, span));
    words.find_map(|piece| {
        let value = listed
            .iter()
            .find(|item| item.eq_ignore_ascii_case(&piece.text))?;
        Some(Piece {
            text: (*value).to_owned(),
            span: piece.span,
        })
    })
}

fn listed_after<'a>(parameter: &str, description: &'a str) -> Option<Vec<&'a str>> {
    let list = description.match_indices(parameter).find_map(|(at, _)| {
        let is_word = !description[..at].ends_with(char::is_alphanumeric);
        let list = description[at + parameter.len()..].strip_prefix(": ")?;
        is_word.then_some(list)
    })?;
    let list = list.strip_prefix("one of ").unwrap_or(list);
    let list = list.split(['.', ';', '\n']).next()?;
    let items = list.split(", ").flat_map(|items| items.split(" or "));
    let items = items.map(|item| item.trim_start_matches("or ").trim_matches(['\'', '"', '`', ' ']));
    let items: Vec<&str> = items.collect();
    let is_value =
        |item: &&str| (1..=EXAMPLE_CHARS_MAX).contains(&item.len()) && !item.contains(char::is_whitespace);
    (items.len() > 1 && items.iter().all(is_value)).then_some(items)
}

fn listed(description: &str) -> Vec<&str> {
    let quoted = description.split(['\'', '"', '`']).skip(1).step_by(2);
    let in_brackets = description
        .split('(')
        .skip(1)
        .filter_map(|rest| rest.split(')').next())
        .filter(|inner| inner.contains(','))
        .flat_map(|inner| inner.split(','))
        .map(|item| item.trim().trim_start_matches("e.g.").trim());
    quoted
        .chain(in_brackets)
        .filter(|item| {
            !item.is_empty() && item.len() <= EXAMPLE_CHARS_MAX && !item.contains(char::is_whitespace)
        })
        .collect()
}

/// What something is called, to a comma or the end of the question: "a station called Radio Paradise". What is written like no
/// other word is a whole name: "a branch called *login-fix* from develop".
pub fn called(text: &str) -> Option<Piece> {
    let words = spans(text);
    let word = |at: usize| &text[words[at].clone()];
    let is_introduced = |at: &usize| matches!(clean(word(*at)).as_str(), "called" | "named");
    let begin = (0..words.len()).find(is_introduced)? + 1;
    let is_end = |at: &usize| word(*at).ends_with([',', ';']);
    let is_whole = words
        .get(begin)
        .is_some_and(|first| text[first.clone()].contains(['-', '_']));
    let end = match is_whole {
        true => begin,
        false => (begin..words.len()).find(is_end).unwrap_or(words.len() - 1),
    };
    (begin < words.len())
        .then(|| without_article(text, &words, begin..end + 1))
        .flatten()
}

/// The first item and those listed after it: "ops, night and database".
pub fn enumeration(text: &str, first: &Piece) -> Vec<String> {
    let words = spans(text);
    let mut items = vec![first.text.clone()];
    let Some(mut at) = words.iter().position(|word| word.start == first.span.start) else {
        return items;
    };
    loop {
        let has_comma = text[words[at].clone()].ends_with(',');
        let next = words.get(at + 1).map(|word| clean(&text[word.clone()]));
        at += match next.as_deref() {
            Some("and" | "or") => 2,
            Some(_) if has_comma => 1,
            _ => return items,
        };
        let Some(word) = words.get(at) else { return items };
        items.push(trimmed(text, word.clone()).text);
    }
}

/// What the question is about, where only one text is wanted: "define serendipity", "what is ibuprofen for?",
/// "a station called Radio Paradise". Nothing where it only points at something.
pub fn subject(text: &str) -> Option<Piece> {
    let words = spans(text);
    let word = |at: usize| clean(&text[words[at].clone()]);
    let end = (0..words.len())
        .rev()
        .find(|&at| !FAREWELLS.contains(&word(at).as_str()))?
        + 1;
    let after = |introduction: &&str| {
        let begin = (0..end).find(|&at| word(at) == **introduction)? + 1;
        (begin < end).then_some(begin..end)
    };
    let introduced = INTRODUCTIONS.iter().find_map(after);
    let named = || proper_name(text, &words[..end]);
    // "define X", "what is X for"
    let rest = || match (word(0).as_str(), end) {
        ("what" | "who" | "how", 4..) if matches!(word(1).as_str(), "is" | "are" | "does") => {
            let last = if INTRODUCTIONS.contains(&word(end - 1).as_str()) {
                end - 1
            } else {
                end
            };
            Some(2..last)
        }
        ("what" | "who", 3) => Some(2..3),
        ("what" | "who" | "how" | "is" | "are" | "do" | "can" | "where" | "when", _) => None,
        (_, 2..=3) => Some(1..end),
        _ => None,
    };
    let found = introduced.or_else(named).or_else(rest)?;
    without_article(text, &words, found)
}

/// The only run of capitalised words beyond the first word.
fn proper_name(text: &str, words: &[Range<usize>]) -> Option<Range<usize>> {
    let is_capitalised = |at: usize| {
        let word = &text[words[at].clone()];
        word.starts_with(char::is_uppercase) && clean(word) != "i" && contractions::first_word(word).is_none()
    };
    let begin = (1..words.len()).find(|&at| is_capitalised(at))?;
    let end = (begin..words.len())
        .find(|&at| !is_capitalised(at))
        .unwrap_or(words.len());
    (end..words.len())
        .all(|at| !is_capitalised(at))
        .then_some(begin..end)
}

fn without_article(text: &str, words: &[Range<usize>], mut found: Range<usize>) -> Option<Piece> {
    let word = |at: usize| clean(&text[words[at].clone()]);
    if found.len() > 1 && matches!(word(found.start).as_str(), "the" | "a" | "an") {
        found.start += 1;
    }
    if found.is_empty() || POINTERS.contains(&word(found.start).as_str()) {
        return None;
    }
    let piece = piece(text, words[found.start].start..words[found.end - 1].end);
    (!piece.text.is_empty()).then_some(piece)
}

/// A word without the signs around it, and where that stands.
fn trimmed(text: &str, span: Range<usize>) -> Piece {
    let found = piece(text, span);
    Piece {
        text: found.text.trim_matches(['(', ')', ',', '.']).to_owned(),
        ..found
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;
    use troupe_assistant::tools::schema;

    #[test]
    fn identifiers_are_told_from_words() {
        let found: Vec<String> =
            identifiers("Is AAPL or my_table at docker.io/redis:latest, 1h2k9xz or 600519 a word?")
                .map(|piece| piece.text)
                .collect();
        assert_eq!(
            found,
            ["AAPL", "my_table", "docker.io/redis:latest", "1h2k9xz", "600519"]
        );
    }

    #[test]
    fn a_name_ends_where_something_else_begins() {
        for (question, name) in [
            ("a station called Radio Nova", Some("Radio Nova")),
            ("a repository called demo app, private", Some("demo app")),
            ("a branch named login-fix from develop", Some("login-fix")),
            ("how is it called", None),
        ] {
            let found = called(question).map(|piece| piece.text);
            assert_eq!(found.as_deref(), name, "{question}");
        }
    }

    #[test]
    fn a_question_is_about_something_or_only_points_at_it() {
        let cases = [
            ("define serendipity", Some("serendipity")),
            ("what is aspirin for?", Some("aspirin")),
            ("a station called Radio Nova", Some("Radio Nova")),
            ("how do I cook Paella?", Some("Paella")),
            ("tell me about the old bridge please", Some("old bridge")),
            ("open my file", None),
            ("how are things?", None),
        ];
        for (question, wanted) in cases {
            let found = subject(question).map(|piece| piece.text);
            assert_eq!(found.as_deref(), wanted, "{question}");
        }
    }

    #[test]
    fn values_that_a_description_lists_are_known() {
        let schema = json!({"properties": {"country": {"type": "string", "description": "Country code (e.g. 'US', 'IN')"}}});
        let parameter = &schema::parameters(&schema)[0];
        let said = |text| listed_value(text, parameter).map(|piece| piece.text);
        assert_eq!(said("trends for IN?"), Some("IN".to_owned()));
        assert_eq!(said("trends in general"), None);
        let listed = |text, description| listed_by_tool(text, "size", description).map(|piece| piece.text);
        let description = "Price of a parcel. size: small, medium or large.";
        assert_eq!(
            listed("what does a Large parcel cost?", description),
            Some("large".to_owned())
        );
        assert_eq!(listed("what does a parcel cost?", description), None);
        assert_eq!(
            listed("what is the size of it", "size: the size of it, or none"),
            None
        );
    }
}
