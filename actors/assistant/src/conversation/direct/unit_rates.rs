//! Amounts per unit: "a cat weighs 4.1 kg and gets 0.2 ml per kg, how much is that?", "90 minutes at 20 euros an hour, what's that?"
//! Amounts per day, week, month or year are in `rates`. Pure.

use std::ops::Range;
use std::sync::LazyLock;

use regex::{Captures, Regex};

use super::{sums, units};
use crate::nouns;
use crate::router::index::analysis;
use crate::router::planner::rules::moment::number_word;
use crate::router::wording::phrases;
use troupe_models::pattern::constant;

/// Longest question, in bytes: longer ones say more than a rate and an amount.
const QUESTION_BYTES_MAX: usize = 200;
/// Words that change the result.
const OTHERS: &[&str] = &[
    "both", "each", "every", "except", "extra", "half", "less", "minus", "more", "over", "percent", "plus",
    "than", "twice", "under", "without",
];
const PERIODS: [&str; 4] = ["day", "month", "week", "year"];

/// "0.2 ml per kg", "20 euros an hour", "7 litres per 100 km"
static RATE: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)([€$£]?\d+(?:[.,]\d+)*)\s?([€$£]|\p{L}+(?: of \p{L}+)?)??(?:\s(?:an?|each|every|for each|for every|per)\s|\s?/\s?)(?:(\d{1,4})\s)?(\p{L}+)\b",
    )
});
/// "4.1 kg", "three guests"
static AMOUNT: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)(\d+(?:[.,]\d+)*|\b(?:one|two|three|four|five|six|seven|eight|nine|ten|eleven|twelve)\b)(?:\s?(\p{L}+))?",
    )
});
static ASKED: LazyLock<Regex> = LazyLock::new(|| {
    constant(r"(?i)\bhow (?:many (\p{L}+)|much)\b|\bwhat(?:['’]?s| do| does| dose| is| will)\b")
});

/// An amount for each unit of something.
struct Rate {
    span: Range<usize>,
    amount: f64,
    /// What there is of it: "ml", "euros".
    unit: String,
    /// For so many …
    per: f64,
    /// … of these units.
    per_unit: String,
}

impl Rate {
    fn read(found: &Captures<'_>) -> Option<Self> {
        let (_, currency) = sums::without_currency(&found[0])?;
        let unit = found.get(2).map_or("", |unit| unit.as_str());
        let per_unit = found[4].to_lowercase();
        let per = found.get(3).map(|per| per.as_str().parse::<f64>().ok());
        let is_period = PERIODS.contains(&per_unit.trim_end_matches('s'));
        let amount = sums::written_number(found[1].trim_start_matches(['€', '$', '£']))?;
        (!is_period).then_some(Self {
            span: found.get(0)?.range(),
            amount,
            unit: currency.unwrap_or(unit).to_owned(),
            per: per.unwrap_or(Some(1.0)).filter(|per| *per > 0.0)?,
            per_unit,
        })
    }
}

/// The rate for the amount that a question names; nothing if it says more than that.
pub fn answer(message: &str) -> Option<String> {
    let question = message.trim().trim_end_matches(['?', '!', '.', ' ']);
    let asked = ASKED.captures(question)?;
    if question.len() > QUESTION_BYTES_MAX || question.contains('%') {
        return None;
    }
    let mut rates = RATE.captures_iter(question);
    let rate = Rate::read(&rates.next()?).filter(|_| rates.next().is_none())?;
    // "How many cats get 0.2 ml per kg" asks for cats.
    if let Some(thing) = asked.get(1)
        && !rate.unit.split(' ').any(|unit| is_same(unit, thing.as_str()))
    {
        return None;
    }
    let rest = format!(
        "{} , {}",
        &question[..rate.span.start],
        &question[rate.span.end..]
    );
    let changes_result = |word: phrases::Word| OTHERS.contains(&word.text.as_str());
    if phrases::words(&rest).into_iter().any(changes_result) {
        return None;
    }
    let mut amounts = AMOUNT.captures_iter(&rest);
    let found = amounts.next().filter(|_| amounts.next().is_none())?;
    let number = found[1].to_lowercase();
    let value = match number_word(&number) {
        Some(value) => value as f64,
        None => sums::written_number(&number)?,
    };
    let quantity = in_unit(value, found.get(2)?.as_str(), &rate.per_unit)? / rate.per;
    let result = rate.amount * quantity;
    let result = match sums::is_currency(&rate.unit) {
        true => (result * 100.0).round() / 100.0,
        false => (result * 1e6).round() / 1e6,
    };
    let sum = format!(
        "{} × {} = {} {}",
        sums::number(rate.amount),
        sums::number(quantity),
        sums::number(result),
        rate.unit
    );
    Some(sum.trim_end().to_owned())
}

/// An amount in another unit; nothing if it is for something else.
fn in_unit(value: f64, unit: &str, wanted: &str) -> Option<f64> {
    if is_same(unit, wanted) {
        return Some(value);
    }
    // Both have to be units of the same quantity.
    units::in_unit_of(unit, 1.0, wanted)?;
    units::in_unit_of(wanted, value, unit)
}

/// Whether two words are forms of the same noun.
fn is_same(one: &str, other: &str) -> bool {
    let singular = |word: &str| analysis::terms(&nouns::singular(word));
    let terms = singular(one);
    !terms.is_empty() && terms == singular(other)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_is_multiplied_by_the_amount() {
        for (message, answered) in [
            (
                "a cat weighs 4.1 kg and gets 0.2 ml per kg, how much is that?",
                Some("0.2 × 4.1 = 0.82 ml"),
            ),
            (
                "how many mg does a dog of 12 kilos get at 2.5 mg per kg",
                Some("2.5 × 12 = 30 mg"),
            ),
            (
                "90 minutes at 20 euros an hour, what's that?",
                Some("20 × 1.5 = 30 euros"),
            ),
            (
                "the van takes 7 litres per 100 km, how much is that for 350 km?",
                Some("7 × 3.5 = 24.5 litres"),
            ),
            (
                "3 slices of bread per person and 8 people, how many slices is that",
                Some("3 × 8 = 24 slices of bread"),
            ),
            ("how many cats weigh 4 kg and get 0.2 ml per kg", None),
            ("a cat gets 0.2 ml per kg, how much is that", None),
            (
                "a tank has 4.1 litres and gets 0.2 ml per kg, how much is that",
                None,
            ),
            (
                "a cat weighs 4.1 kg and gets 0.2 ml per kg twice, how much is that",
                None,
            ),
            (
                "our cats weigh 4.1 kg and 3.8 kg, how much is 0.2 ml per kg",
                None,
            ),
            ("I drink 2 litres a day, how much is that in 3 days", None),
            ("a cat weighs 4.1 kg and gets 0.2 ml per kg", None),
        ] {
            assert_eq!(answer(message).as_deref(), answered, "{message}");
        }
    }
}
