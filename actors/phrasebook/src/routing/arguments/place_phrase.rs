//! What stands where a place would, known or not: "in Atlantis", "in klagenfurt tomorrow".

use std::ops::Range;

use super::entities::Piece;
use super::text::{clean, spans};

/// Longest name of a place, in words.
const WORDS_MAX: usize = 4;
/// What follows "in" and is no place.
const NO_PLACES: &[&str] = &[
    "a",
    "advance",
    "all",
    "an",
    "any",
    "between",
    "case",
    "celsius",
    "common",
    "detail",
    "dollars",
    "english",
    "euros",
    "fact",
    "fahrenheit",
    "full",
    "general",
    "german",
    "half",
    "it",
    "json",
    "local",
    "markdown",
    "minutes",
    "mind",
    "my",
    "order",
    "our",
    "private",
    "progress",
    "real",
    "short",
    "stock",
    "text",
    "that",
    "the",
    "their",
    "there",
    "these",
    "this",
    "total",
    "use",
    "utc",
    "words",
    "your",
];
/// What follows a name in lower case and does not belong to it.
const FOLLOWING: &[&str] = &[
    "and",
    "at",
    "by",
    "compared",
    "currently",
    "exactly",
    "for",
    "from",
    "if",
    "is",
    "like",
    "now",
    "on",
    "or",
    "please",
    "right",
    "then",
    "this",
    "to",
    "when",
    "while",
    "with",
];

/// The place that a question names. `is_free` tells what is something else, such as a date.
pub fn find(text: &str, is_free: impl Fn(&Range<usize>) -> bool) -> Option<Piece> {
    let words = spans(text);
    let word = |at: usize| &text[words[at].clone()];
    let is_capitalised = |at: usize| word(at).starts_with(char::is_uppercase);
    let begins = |at: &usize| {
        let before = clean(word(at - 1));
        let is_introduced = before == "in"
            || (is_capitalised(*at) && matches!(before.as_str(), "at" | "for" | "of" | "near"));
        let is_name =
            word(*at).starts_with(char::is_alphabetic) && !NO_PLACES.contains(&clean(word(*at)).as_str());
        is_introduced && is_name && is_free(&words[*at])
    };
    let begin = (1..words.len()).find(begins)?;
    let goes_on = |at: usize| {
        let is_one_sentence = word(at - 1).ends_with(char::is_alphanumeric);
        let is_of_name = match is_capitalised(begin) {
            true => is_capitalised(at),
            false => !FOLLOWING.contains(&clean(word(at)).as_str()),
        };
        is_one_sentence && is_of_name && is_free(&words[at])
    };
    let mut end = begin + 1;
    while end < words.len() && end - begin < WORDS_MAX && goes_on(end) {
        end += 1;
    }
    let span = words[begin].start..words[end - 1].end;
    let name = text[span.clone()].trim_end_matches(|c: char| !c.is_alphanumeric());
    Some(Piece {
        span: span.start..span.start + name.len(),
        text: name.to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_place_is_found_whether_it_is_known_or_not() {
        for (question, place) in [
            ("what time is it in Atlantis?", Some("Atlantis")),
            ("weather in klagenfurt tomorrow", Some("klagenfurt")),
            ("weather in bad ischl now", Some("bad ischl")),
            ("forecast for Port Stanley on Friday", Some("Port Stanley")),
            ("how many are there in total?", None),
            ("what is in the file?", None),
        ] {
            let is_free = |span: &Range<usize>| !question[span.clone()].contains("tomorrow");
            assert_eq!(
                find(question, is_free).map(|piece| piece.text).as_deref(),
                place,
                "{question}"
            );
        }
    }
}
