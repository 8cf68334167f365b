//! Whom a question is about: "days that *Li Chen* has left".

use std::ops::Range;
use std::sync::LazyLock;

use regex::Regex;

use super::entities::Piece;
use super::text::{clean, spans};
use crate::english::contractions;
use troupe_assistant::tools::schema::Parameter;
use troupe_assistant::words::analysis;
use troupe_models::pattern::constant;

/// Names of parameters that take a person.
const PEOPLE: &[&str] = &[
    "employee",
    "person",
    "colleague",
    "assignee",
    "member",
    "manager",
    "patient",
    "student",
    "guest",
    "attendee",
    "worker",
    "staff",
];
/// Longest name, in words.
const NAME_WORDS_MAX: usize = 4;
/// A name in lower case, where only a person can stand.
static WHO: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)\b(?:does|has|did|is)(?:n['’]t)?\s+([a-z][a-z'-]+(?:\s+[a-z][a-z'-]+)?)\s+(?:have|has|had|got|off|away)\b",
    )
});
/// They stand for a person, and name none.
const PRONOUNS: &[&str] = &[
    "anybody",
    "anyone",
    "everybody",
    "everyone",
    "he",
    "it",
    "one",
    "she",
    "somebody",
    "someone",
    "they",
    "who",
];

/// Whether a parameter takes a person's name.
pub fn is_wanted(parameter: &Parameter<'_>) -> bool {
    let name = analysis::spaced(parameter.name).to_lowercase();
    let is_person = |word: &str| PEOPLE.contains(&word) || PEOPLE.contains(&word.trim_end_matches('s'));
    name.split(' ').any(is_person)
}

/// The person in a question. `is_free` tells what belongs to nothing else, such as the name of a month.
pub fn find(text: &str, is_free: impl Fn(&Range<usize>) -> bool) -> Option<Piece> {
    capitalised(text, &is_free).or_else(|| {
        let name = WHO.captures(text)?.get(1)?;
        let is_name = !name
            .as_str()
            .split_whitespace()
            .any(|word| PRONOUNS.contains(&clean(word).as_str()) || analysis::terms(word).is_empty());
        (is_name && is_free(&name.range())).then(|| Piece {
            span: name.range(),
            text: name.as_str().to_owned(),
        })
    })
}

/// The first run of capitalised words; the first word of the text only as "Anna's".
fn capitalised(text: &str, is_free: &impl Fn(&Range<usize>) -> bool) -> Option<Piece> {
    let words = spans(text);
    let word = |at: usize| &text[words[at].clone()];
    let is_name = |at: usize| {
        let word = word(at);
        let is_own = at > 0 || word.contains(['\'', '’']);
        word.starts_with(char::is_uppercase)
            && is_own
            && is_free(&words[at])
            && clean(word) != "i"
            && contractions::first_word(word).is_none()
    };
    let begin = (0..words.len()).find(|at| is_name(*at))?;
    let ends = |at: usize| word(at).ends_with(|c: char| !c.is_alphanumeric()) || is_possessive(word(at));
    let mut end = begin;
    while !ends(end) && end + 1 < words.len() && end + 1 - begin < NAME_WORDS_MAX && is_name(end + 1) {
        end += 1;
    }
    let written = &text[words[begin].start..words[end].end];
    let name = written.trim_end_matches(|c: char| !c.is_alphanumeric());
    let name = name
        .strip_suffix("'s")
        .or_else(|| name.strip_suffix("’s"))
        .unwrap_or(name);
    Some(Piece {
        span: words[begin].start..words[end].end,
        text: name.to_owned(),
    })
}

fn is_possessive(word: &str) -> bool {
    word.trim_end_matches(['?', '.', ',', '!']).ends_with("'s") || word.ends_with("’s")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_person_is_named_in_full_or_not_at_all() {
        for (question, person) in [
            ("how many days does Anna have left?", Some("Anna")),
            ("request vacation for Li Chen from Monday", Some("Li Chen")),
            ("Anna's vacation days", Some("Anna")),
            ("how many days does anna have left", Some("anna")),
            ("how many days are left?", None),
            ("Show the vacation days", None),
            ("Hasn't Anna taken her vacation days?", Some("Anna")),
            ("Who’s on vacation?", None),
            ("why hasn’t anna got a day off?", Some("anna")),
            ("how many days does everyone have", None),
        ] {
            let found = find(question, |span| !question[span.clone()].contains("Monday"));
            assert_eq!(found.map(|piece| piece.text).as_deref(), person, "{question}");
        }
    }
}
