//! A sentence as it is read aloud: without the marks of Markdown, dates and times in words. Pure.

use std::sync::LazyLock;

use regex::{Captures, Regex};

use crate::pattern::constant;

const MONTHS: [&str; 12] = [
    "January",
    "February",
    "March",
    "April",
    "May",
    "June",
    "July",
    "August",
    "September",
    "October",
    "November",
    "December",
];

/// Lines between the head and the rows of a table.
static RULE: LazyLock<Regex> = LazyLock::new(|| constant(r"(?m)^[\s|:-]*-{3}[\s|:-]*$"));
/// Marks of lists and headings, at the beginning of a line.
static LINE_MARK: LazyLock<Regex> = LazyLock::new(|| constant(r"(?m)^\s*(?:[-*+]|#{1,6}|>)\s+"));
static LINK: LazyLock<Regex> = LazyLock::new(|| constant(r"!?\[([^\]]*)\]\([^)]*\)"));
static DATE: LazyLock<Regex> = LazyLock::new(|| constant(r"\b(\d{4})-(\d{2})-(\d{2})(?:T|\b)"));
/// A time, with what seldom matters to who listens: seconds, and the distance from UTC behind a whole time.
static TIME: LazyLock<Regex> =
    LazyLock::new(|| constant(r"\b(\d{1,2}):(\d{2})(?::\d{2}(?:\.\d+)?(?:Z|[+-]\d{2}:\d{2})?)?\b"));
/// Names of several parts: `Asia/Tokyo`, `is_dst`.
static COMPOUND: LazyLock<Regex> = LazyLock::new(|| constant(r"([[:alpha:]])[/_]([[:alpha:]])"));

/// The sentence as it is read aloud.
pub fn aloud(sentence: &str) -> String {
    let text = RULE.replace_all(sentence, " ");
    let text = LINE_MARK.replace_all(&text, "");
    let text = LINK.replace_all(&text, "$1");
    let text = text.replace(['*', '`'], "").replace('|', ", ");
    let text = DATE.replace_all(&text, date);
    let text = TIME.replace_all(&text, time);
    let text = COMPOUND.replace_all(&text, "$1 $2");
    let text = text
        .replace("°C", " degrees Celsius")
        .replace("°F", " degrees Fahrenheit")
        .replace('°', " degrees");
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    let mut text = text.trim_matches([',', ' ']).replace(" ,", ",");
    if text.ends_with(char::is_alphanumeric) {
        text.push('.'); // a line of a list is said as a sentence
    }
    text
}

fn date(found: &Captures<'_>) -> String {
    let number = |group: usize| found[group].parse::<usize>().unwrap_or_default();
    let year = &found[1];
    let month = number(2);
    let day = number(3);
    match MONTHS.get(month.wrapping_sub(1)) {
        Some(month) if (1..=31).contains(&day) => {
            let ending = match (day % 10, day) {
                (_, 11..=13) => "th",
                (1, _) => "st",
                (2, _) => "nd",
                (3, _) => "rd",
                _ => "th",
            };
            let behind = if found[0].ends_with('T') { ", " } else { "" };
            format!("{month} {day}{ending}, {year}{behind}")
        }
        _ => found[0].to_owned(),
    }
}

fn time(found: &Captures<'_>) -> String {
    let hour = found[1].trim_start_matches('0');
    let hour = if hour.is_empty() { "0" } else { hour };
    match &found[2] {
        "00" => format!("{hour} o'clock"),
        minutes => match minutes.strip_prefix('0') {
            Some(minute) => format!("{hour} oh {minute}"),
            None => format!("{hour} {minutes}"),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn marks_are_not_read_and_numbers_are_read_as_people_do() {
        for (written, read) in [
            ("- **timezone**: Asia/Tokyo\n", "timezone: Asia Tokyo."),
            (
                "datetime: 2026-12-01T19:05:00+09:00",
                "datetime: December 1st, 2026, 19 oh 5.",
            ),
            ("It is 08:30, or 14:00.", "It is 8 30, or 14 o'clock."),
            ("| a | b |\n| --- | --- |\n| 1 | 2 |\n", "a, b,, 1, 2."),
            (
                "See [the docs](https://example.org), `is_dst` at 3 °C.",
                "See the docs, is dst at 3 degrees Celsius.",
            ),
            ("Version 1.2.3 of 2026-99-01", "Version 1.2.3 of 2026-99-01."),
        ] {
            assert_eq!(aloud(written), read);
        }
    }
}
