//! The built-in kinds of slots.
//!
//! | Kind | Words | Value |
//! | --- | --- | --- |
//! | `word` | Any one word, or a quotation | As typed |
//! | `quoted` | A quotation | Without its quotes |
//! | `number` | `1,250.50`, `20,5`, `twenty five` | `1250.50`, `20.5`, `25` |
//! | `date` | `tomorrow`, `4 May`, `next week`, `Christmas` | The first day, `2026-05-04`; [`moment`] has more |
//! | `time` | `9:15`, `3 pm` | `09:15`, `15:00` |
//! | `place` | `Tokyo`, `Europe/Berlin` | The time zone |
//! | `file` | `notes/plan.txt` | As typed |

use std::ops::Range;

use jiff::ZonedDateTime;
use troupe_words::places;

use super::sentence::Sentence;
use crate::english::moment::{self, Moment};

#[cfg(test)]
pub(super) const KINDS: [&str; 7] = ["word", "quoted", "number", "date", "time", "place", "file"];
/// Longest value, in words.
pub(super) const WORDS_MAX: usize = 7;

const SMALL: &str = "zero one two three four five six seven eight nine ten eleven twelve thirteen fourteen fifteen sixteen \
                     seventeen eighteen nineteen";
const TENS: &str = "twenty thirty forty fifty sixty seventy eighty ninety";
const SCALES: [(&str, u64); 3] = [
    ("thousand", 1_000),
    ("million", 1_000_000),
    ("billion", 1_000_000_000),
];

/// The value of some words, if all of them together are of this kind.
pub fn of_kind(kind: &str, sentence: &Sentence, words: Range<usize>) -> Option<String> {
    let text = sentence.written(words.clone());
    let is_one = words.len() == 1;
    let is_quoted = sentence.words.get(words.start)?.is_quoted;
    match kind {
        "word" => is_one.then(|| text.to_owned()),
        "quoted" => (is_one && is_quoted).then(|| text.to_owned()),
        "number" => number(text),
        "date" => Some(moment(text, &sentence.now)?.first_day().to_string()),
        "time" => match moment::clock_times(text).as_slice() {
            [only] if only.span.len() == text.len() => Some(only.to_24_hours()),
            _ => None,
        },
        "place" => places::zone_of(text),
        "file" => (is_one && is_file(text)).then(|| text.to_owned()),
        _ => None,
    }
}

/// The day or the period that a whole text names.
pub fn moment(text: &str, now: &ZonedDateTime) -> Option<Moment> {
    let mut found = moment::with_named_days(text, moment::moments(text, now), now);
    found.pop().filter(|moment| moment.span.len() == text.len())
}

/// A number in digits or in words, as digits with a decimal point.
pub fn number(text: &str) -> Option<String> {
    let (sign, digits) = text
        .strip_prefix(['-', '−'])
        .map_or(("", text), |digits| ("-", digits));
    if !digits.contains(|letter: char| letter.is_ascii_digit()) {
        return describe(&text.to_lowercase()).map(|number| number.to_string());
    }
    let is_digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let grouped = |text: &str, mark: char| {
        let (first, rest) = text.split_once(mark).unzip();
        let are_threes = rest.is_none_or(|rest| rest.split(mark).all(|group| group.len() == 3));
        let starts_well = first.is_none_or(|first| (1..=3).contains(&first.len()) && !first.starts_with('0'));
        Some(text.replace(mark, "")).filter(|digits| are_threes && starts_well && is_digits(digits))
    };
    let read = |point: char, mark: char| match digits.split_once(point) {
        Some(("", decimals)) if point == '.' && is_digits(decimals) => Some(format!("0.{decimals}")),
        Some((whole, decimals)) if is_digits(decimals) => {
            Some(format!("{}.{decimals}", grouped(whole, mark)?))
        }
        Some(_) => None,
        None => grouped(digits, mark),
    };
    read('.', ',')
        .or_else(|| read(',', '.'))
        .map(|number| format!("{sign}{number}"))
}

fn describe(text: &str) -> Option<u64> {
    let place = |words: &str, word: &str| {
        (0..)
            .zip(words.split(' '))
            .find(|(_, known)| *known == word)
            .map(|(at, _)| at)
    };
    // `room` is the size below which the next word has to stay.
    let mut total = 0;
    let mut group = 0;
    let mut room = 100;
    let mut scale_max = u64::MAX;
    for word in text.split([' ', '-']) {
        if let Some(value) = place(SMALL, word).or_else(|| Some(20 + 10 * place(TENS, word)?)) {
            (value < room).then_some(())?;
            group += value;
            room = if value >= 20 { 10 } else { 0 };
        } else if word == "hundred" && (1..100).contains(&group) {
            group *= 100;
            room = 100;
        } else {
            let (_, scale) = SCALES
                .into_iter()
                .find(|(name, scale)| *name == word && *scale < scale_max && group > 0)?;
            total += group * scale;
            group = 0;
            room = 100;
            scale_max = scale;
        }
    }
    Some(total + group)
}

/// Whether a word ends like the name of a file.
pub fn is_file(word: &str) -> bool {
    let extension = word.rsplit_once('.').map_or("", |(_, extension)| extension);
    let is_extension = extension.len() <= 10 && extension.chars().all(char::is_alphanumeric);
    is_extension && extension.contains(char::is_alphabetic) && !word.contains("://") && !word.contains('@')
}
