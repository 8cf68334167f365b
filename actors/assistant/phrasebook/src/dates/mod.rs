//! Dates, ages and times. The time of day at a place is left to the tools.
//!
//! # Layout
//! - here: questions for days; `days`: the day that some words name; `clocks`: times of day and time zones

mod clocks;
mod days;

use jiff::civil::Date;
use jiff::{Unit, ZonedDateTime};

use crate::asking::{Ask, Outcome};
use crate::english::{holidays, tense};
use crate::matcher::Found;
use days::{Asks, FORMS, Recipe, describe, length};

/// Longest message, in words.
const WORDS_MAX: usize = 24;

pub async fn answer(ask: &Ask<'_>) -> Option<Outcome> {
    let sentence = Some(&ask.sentence).filter(|sentence| sentence.words.len() <= WORDS_MAX)?;
    FORMS
        .matching_if(sentence, |recipe| !recipe.is_day())
        .iter()
        .find_map(|found| {
            let now = clocks::there(found, &sentence.now)?;
            let looks_back = found.recipe.looks_back || tense::looks_back(sentence.whole());
            let question = Question {
                found,
                now: &now,
                looks_back,
            };
            match found.recipe.asks {
                Asks::Date => question.date(),
                Asks::Count => question.count(),
                Asks::Age => question.age(),
                Asks::Hours => clocks::hours(found),
                Asks::Difference => clocks::difference(found, &now),
                Asks::Change => clocks::change(found, &now),
                Asks::Zone => clocks::zone(found, &now),
                Asks::UnknownZone => clocks::unknown_zone(found, &now),
                Asks::ShiftedDay | Asks::NamedDay => None,
            }
        })
}

struct Question<'a> {
    found: &'a Found<'a, Recipe>,
    now: &'a ZonedDateTime,
    looks_back: bool,
}

impl Question<'_> {
    /// The day in a slot, or today if the form has none.
    fn day(&self, slot: &str, start: Date, looks_back: bool) -> Option<Date> {
        let Some(mut words) = self.found.part(slot) else {
            return Some(self.now.date());
        };
        words.now = self.now.clone();
        days::day(&words, start, looks_back)
    }

    fn date(&self) -> Option<Outcome> {
        let date = self.day("day", self.now.date(), self.looks_back)?;
        let (opening, zone) = if date == self.now.date() {
            ("Today is", self.now.strftime(" (%:Q)").to_string())
        } else {
            ("That is", String::new())
        };
        let place = clocks::name(self.found, "place").map_or(zone, |place| format!(" in {place}"));
        let remark = self.found.text("day").map_or("", holidays::elsewhere);
        let text = format!("{opening} {}{place}.{remark}", describe(date));
        Some(Outcome::said(text).noting(|memo| memo.date = Some(date)))
    }

    fn count(&self) -> Option<Outcome> {
        let today = self.now.date();
        let from = self.day("from", today, self.looks_back)?;
        let to = self.day("to", from, false)?;
        let first = from.min(to);
        let last = from.max(to);
        let days = i64::from(first.until(last).ok()?.get_days());
        let unit = self.found.value("unit");
        let told = |largest| {
            let span = first.until((largest, last)).ok()?;
            let years = span.get_years().into();
            let months = span.get_months().into();
            Some(length(&[
                (years, "year"),
                (months, "month"),
                (span.get_weeks().into(), "week"),
                (span.get_days().into(), "day"),
            ]))
        };
        let asked = told(match unit {
            Some("W") => Unit::Week,
            Some("M") => Unit::Month,
            Some("Y") => Unit::Year,
            _ => Unit::Day,
        })?;
        let in_years = told(Unit::Year).filter(|in_years| unit.is_none() && *in_years != asked);
        let in_years = in_years
            .map(|in_years| format!(" ({in_years})"))
            .unwrap_or_default();
        let (text, date) = match (first == today, last == today) {
            (true, true) => (format!("That is today, {}.", describe(today)), Some(today)),
            (true, false) => (format!("{asked} until {}{in_years}.", describe(last)), Some(last)),
            (false, true) => (
                format!("{asked} since {}{in_years}.", describe(first)),
                Some(first),
            ),
            _ => (
                format!(
                    "{asked} between {} and {}{in_years}.",
                    describe(first),
                    describe(last)
                ),
                None,
            ),
        };
        let remark = self.found.text("to").map_or("", holidays::elsewhere);
        Some(
            Outcome::said(text + remark)
                .noting(|memo| (memo.date, memo.amount) = (date, Some(format!("{days} days")))),
        )
    }

    fn age(&self) -> Option<Outcome> {
        let today = self.now.date();
        if let Some(year) = self.found.value("year") {
            let years = Some(today.year() - holidays::year(year)?).filter(|years| *years > 0)?;
            return Some(Outcome::said(format!(
                "{} or {years} years old, depending on the birthday.",
                years - 1
            )));
        }
        // Without its year, a birthday says nothing about the age.
        let born = self.day("from", today, true)?;
        let next = self.day("from", today, false)?;
        (born == next && born < today).then_some(())?;
        let age = length(&[(born.until((Unit::Year, today)).ok()?.get_years().into(), "year")]);
        let text = format!("{age} old, born on {}.", describe(born));
        Some(Outcome::said(text).noting(|memo| (memo.date, memo.amount) = (Some(born), Some(age))))
    }
}
