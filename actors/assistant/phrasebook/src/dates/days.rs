//! The forms of questions for dates, and the day that some words name.

use std::sync::LazyLock;

use jiff::Span;
use jiff::civil::Date;
use serde::Deserialize;

use crate::english::holidays;
use crate::matcher::{Forms, Found, Sentence, values};

pub static FORMS: LazyLock<Forms<Recipe>> =
    LazyLock::new(|| Forms::of(include_str!("../../sentences/dates.toml")));

#[derive(Deserialize)]
pub struct Recipe {
    pub asks: Asks,
    /// Whether "4 May" and "Easter" are the last ones.
    #[serde(default)]
    pub looks_back: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Asks {
    Date,
    Count,
    Age,
    Hours,
    Difference,
    Change,
    Zone,
    UnknownZone,
    ShiftedDay,
    NamedDay,
}

impl Recipe {
    pub fn is_day(&self) -> bool {
        matches!(self.asks, Asks::ShiftedDay | Asks::NamedDay)
    }
}

/// The single day that all words name. Without a year, it is the nearest one after `start`, or before it.
pub fn day(sentence: &Sentence, start: Date, looks_back: bool) -> Option<Date> {
    FORMS
        .matching_if(sentence, Recipe::is_day)
        .iter()
        .find_map(|found| match found.recipe.asks {
            Asks::ShiftedDay => shifted(found, sentence.now.date(), looks_back),
            _ => named(found, sentence, start, looks_back),
        })
}

fn shifted(found: &Found<'_, Recipe>, today: Date, looks_back: bool) -> Option<Date> {
    let mut date = found
        .part("day")
        .map_or(Some(today), |words| day(&words, today, looks_back))?;
    let units = found.values("unit").into_iter().chain(["D"]);
    for (number, unit) in found.values("n").into_iter().zip(units) {
        let is_back = number.starts_with('-') != (found.value("sign") == Some("-"));
        let span: Span = format!("P{}{unit}", number.trim_start_matches('-'))
            .parse()
            .ok()?;
        date = date.checked_add(if is_back { -span } else { span }).ok()?;
    }
    Some(date)
}

fn named(found: &Found<'_, Recipe>, sentence: &Sentence, start: Date, looks_back: bool) -> Option<Date> {
    let name = found.text("name")?;
    let year = match (found.value("year"), found.value("years")) {
        (Some(year), _) => Some(holidays::year(year)?),
        (_, Some(years)) => Some(sentence.now.year() + years.parse::<i16>().ok()?),
        _ => None,
    };
    holidays::meant(name, year, looks_back || found.recipe.looks_back, start).or_else(|| {
        // "Next" and "last" are part of such a date.
        let text = match year {
            Some(year) => format!("{name} {year}"),
            None if found.recipe.looks_back => sentence.whole().to_owned(),
            None => name.to_owned(),
        };
        let moment = values::moment(&text, &sentence.now).filter(|moment| moment.period.is_none())?;
        moment.nearest(start, looks_back)
    })
}

pub fn describe(date: Date) -> String {
    date.strftime("%A, %-d %B %Y").to_string()
}

/// "1 year, 2 months and 3 days", without the units of which there are none.
pub fn length(parts: &[(i64, &str)]) -> String {
    let counted =
        |(count, unit): &(i64, &str)| format!("{count} {unit}{}", if *count == 1 { "" } else { "s" });
    let mut told: Vec<String> = parts
        .iter()
        .filter(|(count, _)| *count != 0)
        .map(counted)
        .collect();
    let last = told
        .pop()
        .or_else(|| parts.last().map(counted))
        .unwrap_or_default();
    if told.is_empty() {
        last
    } else {
        format!("{} and {last}", told.join(", "))
    }
}
