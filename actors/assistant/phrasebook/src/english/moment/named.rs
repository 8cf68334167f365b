//! Days that a question calls by a name: "on Christmas Eve at 10", "until Easter 2028".

use jiff::ZonedDateTime;

use super::{Moment, Open, overlap};
use crate::english::phrases::{self, Word};
use crate::english::{holidays, tense};

/// Words before a day. Without them, its name may say of which kind something is: "buy a Christmas tree".
const BEFORE: [&str; 18] = [
    "after", "and", "around", "at", "before", "between", "by", "during", "for", "from", "next", "on", "over",
    "since", "this", "till", "to", "until",
];
/// Words that may follow a day. Others belong to its name: "on Christmas Island".
const AFTER: [&str; 23] = [
    "and", "at", "by", "evening", "for", "from", "he", "i", "if", "in", "is", "morning", "night", "or",
    "please", "she", "they", "till", "to", "until", "we", "with", "you",
];

/// These dates with the days that the question names.
pub fn with_named_days(question: &str, mut found: Vec<Moment>, now: &ZonedDateTime) -> Vec<Moment> {
    let today = now.date();
    let looks_back = tense::looks_back(question);
    let words = phrases::words(question);
    for (name, _) in holidays::in_text(question, today) {
        let before = words.iter().rfind(|word| word.span.end <= name.start);
        let before = before.map_or("", |word| word.text.as_str());
        let mut behind = words.iter().filter(|word| word.span.start >= name.end).peekable();
        let year = behind.peek().and_then(|word| holidays::year(&word.text));
        let end = match year {
            Some(_) => behind.next().map_or(name.end, |word| word.span.end),
            None => name.end,
        };
        let goes_on = |next: &Word| {
            let is_beside = question[end..next.span.start].trim().is_empty();
            let is_time = next.text.starts_with(|letter: char| letter.is_ascii_digit());
            is_beside && !is_time && !AFTER.contains(&next.text.as_str())
        };
        if !BEFORE.contains(&before) || behind.next().is_some_and(goes_on) {
            continue;
        }
        let is_past = looks_back || before == "since";
        let date = holidays::meant(&question[name.clone()], year, is_past, today);
        let Some(moment) = date.and_then(|date| Moment::day(date, Open::Nothing, now)) else {
            continue;
        };
        let span = name.start..end;
        // "Good Friday" is no other Friday.
        found.retain(|other| !overlap(&other.span, &span));
        found.push(Moment { span, ..moment });
    }
    found.sort_by_key(|moment| moment.span.start);
    found
}
