//! The dates, amounts and other values in a statement.

use jiff::civil::Date;
use jiff::{ToSpan, ZonedDateTime};
use troupe_documents::quoting::{QuestionTerm, SURE_MIN, Statement, StatementShape, Stems};
use troupe_words::analysis;

use super::question::{begins, contains, words};
use crate::english::moment::{self, Moment};
use crate::matcher::values::number;

const PHONE_DIGITS_MIN: usize = 6;
/// The most words between a number and what it counts.
const COUNTED_WORDS_MAX: usize = 3;

/// The days that a text names in digits. "Tomorrow" in a note is not tomorrow.
fn days(text: &str) -> Vec<Moment> {
    let mut found = moment::moments(text, &ZonedDateTime::default());
    let is_fixed = |day: &str| day.contains(char::is_numeric) && !contains("span", day);
    found.retain(|day| day.period.is_none() && is_fixed(&text[day.span.clone()]));
    found
}

/// The dates of a statement, or else of its closest heading or context. A birthday or a date without a year is the next since `from`.
pub fn dates(said: &Statement, from: Date) -> Vec<Date> {
    let mut texts = vec![said.context.replace('_', " ")];
    texts.extend(said.headings.iter().cloned().chain([said.shortened()]));
    let of_text = |text: &String| {
        let date = |day: Moment| {
            let date = day.first_day();
            let is_once = text[day.span].contains(&date.year().to_string());
            let in_year = |later: i16| date.checked_add((from.year() - date.year() + later).years()).ok();
            let coming = (0..2).filter_map(in_year).find(|date| *date >= from);
            let recurs = !is_once || contains("yearly", &texts.join(" ").replace(['.', '/'], " "));
            coming.filter(|_| recurs).unwrap_or(date)
        };
        days(text).into_iter().map(date).collect::<Vec<_>>()
    };
    let dated = texts.iter().filter(|text| text.contains(char::is_numeric));
    let mut dates = dated.rev().map(of_text);
    dates.find(|dates| !dates.is_empty()).unwrap_or_default()
}

/// The numbers outside dates, each with its currency or the words behind it: `("12.50", "euros a day")`.
pub fn amounts(text: &str) -> Vec<(String, String)> {
    let all = words(text).words;
    let days = days(text);
    let word = |at: usize| all.get(at).map_or("", |word| word.lower.as_str());
    let amount = |at: usize| {
        let digits = word(at).trim_end_matches(char::is_alphabetic);
        let value = number(word(at)).or_else(|| number(digits))?;
        let unit = match (word(at.wrapping_sub(1)), &word(at)[digits.len()..]) {
            (before @ ("€" | "$" | "£" | "eur" | "usd" | "chf"), _) => before.to_owned(),
            (_, suffix) if !suffix.is_empty() && !digits.is_empty() => suffix.to_owned(),
            _ if begins("rate", word(at + 2)) => [1, 2, 3].map(|step| word(at + step)).join(" "),
            _ => word(at + 1).to_owned(),
        };
        let is_dated = days.iter().any(|day| day.span.contains(&all[at].span.start));
        (!is_dated && !begins("ordinal_ending", &unit)).then_some((value, unit))
    };
    (0..all.len()).filter_map(amount).collect()
}

pub fn is_year(number: &str) -> bool {
    matches!(number.parse(), Ok(1000..2200_u16))
}

/// Whether a statement has a value of a kind. Kinds that are not named here are rules.
pub fn has(kind: &str, said: &Statement, terms: &[QuestionTerm]) -> bool {
    let text = &said.shortened();
    let is_row = said.shape == StatementShape::Row;
    let all: Vec<&str> = text.split_whitespace().collect();
    let is_term = |term: &QuestionTerm, word: &str| term.place_in(&Stems::of(word)) >= SURE_MIN;
    let is_number = |word: &&str| number(word.trim_matches(|sign: char| !sign.is_alphanumeric())).is_some();
    // "28 days", or "Days: 28"
    let is_counted = |term: &QuestionTerm| {
        let is_field = |(column, cell): &(String, String)| is_term(term, column) && !amounts(cell).is_empty();
        let counts = |at: usize| {
            let is_label = all[at].ends_with(':') && all.get(at + 1).is_some_and(is_number);
            is_label || all[..at].iter().rev().take(COUNTED_WORDS_MAX).any(is_number)
        };
        let mut places = (0..all.len()).filter(|at| !is_row && is_term(term, all[*at]));
        said.fields.iter().any(is_field) || places.any(counts)
    };
    let is_new =
        |word: &&str| !analysis::terms(word).is_empty() && !terms.iter().any(|term| is_term(term, word));
    let is_phone =
        |run: &str| run.matches(char::is_numeric).count() >= PHONE_DIGITS_MIN && days(run).is_empty();
    let mut numbers = text.split(|sign: char| !sign.is_numeric());
    match kind {
        "count" => terms.first().is_some_and(is_counted),
        "figure" if is_row => contains("money", text) || terms.iter().any(is_counted),
        "figure" => !amounts(text).is_empty() || contains("foreign_number", text),
        "moment" => contains("time", text) || numbers.any(is_year) || !days(text).is_empty(),
        "name" => all
            .iter()
            .any(|word| word.starts_with(char::is_uppercase) && is_new(word)),
        "phone" => text
            .split(|sign| !"0123456789 +-/()".contains(sign))
            .any(is_phone),
        "email" => text.contains('@'),
        rule => contains(rule, text),
    }
}
