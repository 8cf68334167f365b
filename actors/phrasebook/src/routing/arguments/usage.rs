//! How far the arguments of a call use what a question mentions. A value that no argument takes is lost: then another tool may be
//! meant, and if not, the person has to know.

use std::ops::Range;

use super::entities::{Entities, Piece, overlaps};
use super::text::{clean, spans};

/// How a question is used.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Usage {
    /// What arguments took.
    pub taken: Vec<Range<usize>>,
    /// Where addresses, paths, dates, places and numbers stand, taken or not.
    pub values: Vec<Range<usize>>,
    /// How many of these went to arguments of their kind.
    pub typed: usize,
    /// Those that no argument took, with the words that belong to them: "larger than 5 MB".
    pub unused: Vec<Piece>,
}

/// They belong to the value that follows.
const BEFORE: &[&str] = &[
    "above", "after", "at", "before", "below", "bigger", "between", "by", "during", "fewer", "first", "for",
    "from", "in", "larger", "last", "least", "less", "longer", "more", "most", "newer", "older", "on",
    "over", "shorter", "since", "smaller", "than", "top", "under", "until",
];
/// Units of numbers.
const UNITS: &[&str] = &[
    "bytes",
    "kb",
    "mb",
    "gb",
    "tb",
    "characters",
    "days",
    "dollars",
    "euros",
    "hours",
    "km",
    "kg",
    "lines",
    "miles",
    "minutes",
    "percent",
    "seconds",
    "times",
    "weeks",
    "years",
];

impl Usage {
    pub(super) fn new(entities: &Entities<'_>, taken: Vec<Range<usize>>, typed: usize) -> Self {
        let text = entities.text;
        let pieces = [
            &entities.quoted,
            &entities.urls,
            &entities.emails,
            &entities.paths,
        ];
        let pieces = pieces.into_iter().flatten().map(|piece| &piece.span);
        let moments = entities.moments.iter().map(|moment| &moment.span);
        let times = entities.clock_times.iter().map(|time| &time.span);
        let numbers = entities.numbers.iter().map(|number| &number.span);
        let is_digits = |span: &&Range<usize>| text[(*span).clone()].contains(|c: char| c.is_ascii_digit());
        let mut values: Vec<Range<usize>> = Vec::new();
        for value in pieces
            .chain(moments)
            .chain(times)
            .chain(numbers.filter(is_digits))
        {
            if !values.iter().any(|known| overlaps(known, value)) {
                values.push(value.clone());
            }
        }
        values.sort_by_key(|value| value.start);
        // "today" is said of what is so now, too.
        let says_now =
            |value: &Range<usize>| matches!(clean(&text[value.clone()]).as_str(), "today" | "tonight");
        let is_unused =
            |value: &&Range<usize>| !taken.iter().any(|taken| overlaps(taken, value)) && !says_now(value);
        Self {
            unused: values
                .iter()
                .filter(is_unused)
                .map(|value| with_its_words(text, value))
                .collect(),
            taken,
            values,
            typed,
        }
    }

    /// What people should know of a call that leaves something out.
    pub fn note(&self) -> Option<String> {
        let unused: Vec<String> = self
            .unused
            .iter()
            .map(|piece| format!("“{}”", piece.text))
            .collect();
        (!unused.is_empty()).then(|| format!("I ignored {}", unused.join(", ")))
    }
}

fn with_its_words(text: &str, value: &Range<usize>) -> Piece {
    let words = spans(text);
    let mut span = value.clone();
    for word in words.iter().rev().filter(|word| word.end <= value.start) {
        if !BEFORE.contains(&clean(&text[word.clone()]).as_str()) {
            break;
        }
        span.start = word.start;
    }
    let next = words.iter().find(|word| word.start >= value.end);
    if let Some(next) = next.filter(|next| UNITS.contains(&clean(&text[(*next).clone()]).as_str())) {
        span.end = next.end;
    }
    let said =
        text[span.clone()].trim_matches(|c: char| matches!(c, '?' | '!' | '.' | ',' | ';' | '"' | '“' | '”'));
    Piece {
        text: said.to_owned(),
        span,
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn what_no_argument_took_is_told_with_the_words_that_belong_to_it() {
        let question = "list files in /srv larger than 5 MB on Friday";
        let now = "2026-11-22T12:30:00+00:00[UTC]".parse().unwrap();
        let path = question.find("/srv").unwrap();
        let taken = std::iter::once(path..path + 4).collect();
        let usage = Usage::new(&Entities::read(question, &now), taken, 1);
        let unused: Vec<&str> = usage.unused.iter().map(|piece| piece.text.as_str()).collect();
        assert_eq!(unused, ["larger than 5 MB", "on Friday"]);
        let note = usage.note().unwrap();
        assert_eq!(note, "I ignored “larger than 5 MB”, “on Friday”");
    }
}
