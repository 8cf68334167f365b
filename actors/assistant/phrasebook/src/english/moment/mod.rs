//! Times of day and dates, absolute and relative.
//!
//! # Layout
//! - [`clock`]: times of day
//! - `day`: single dates and named periods ("next week")
//! - `named`: holidays and other days with a name
//! - `range`: what dates that belong together say of each other: "1 to 5 March 2027", "28 December to 8 January"

pub mod clock;
mod day;
mod named;
mod range;

use std::ops::Range;
use std::str::FromStr;

use jiff::ZonedDateTime;
use jiff::civil::Date;
use regex::Captures;

pub use clock::{clock_times, duration, hour_alone, with_bare_hours};
pub use named::with_named_days;

/// A date, or a moment, in a question.
#[derive(Debug, Clone, PartialEq)]
pub struct Moment {
    pub span: Range<usize>,
    pub at: ZonedDateTime,
    /// Whether it is exact to the minute rather than a day.
    pub has_time: bool,
    /// The first and the last day, where the question names more than one: "next week".
    pub period: Option<[Date; 2]>,
    /// Whether it can stand for a single day.
    pub is_day: bool,
    open: Open,
}

/// What a question leaves open of a date.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Open {
    Nothing,
    /// "5 March"
    Year,
    /// "Friday"
    Week,
}

impl Moment {
    fn exact(at: ZonedDateTime) -> Self {
        Self {
            span: 0..0,
            at,
            has_time: true,
            period: None,
            is_day: true,
            open: Open::Nothing,
        }
    }

    fn day(date: Date, open: Open, now: &ZonedDateTime) -> Option<Self> {
        Some(Self {
            has_time: false,
            open,
            ..Self::exact(at_midnight(date, now)?)
        })
    }

    fn within(self, first: Date, last: Date) -> Self {
        Self {
            period: Some([first, last]),
            ..self
        }
    }

    /// As `2026-11-22`.
    pub fn to_date(&self) -> String {
        self.at.date().to_string()
    }

    /// The first day that is meant.
    pub fn first_day(&self) -> Date {
        self.period.map_or_else(|| self.at.date(), |[first, _]| first)
    }

    /// Its day. If the year or the week is open, that is the nearest one from `start` on, or back.
    pub fn nearest(&self, start: Date, looks_back: bool) -> Option<Date> {
        let date = self.at.date();
        let step = if looks_back { -1 } else { 1_i8 };
        match self.open {
            Open::Nothing => Some(date),
            Open::Week => start.nth_weekday(step.into(), date.weekday()).ok(),
            Open::Year => {
                let in_year = |year| Date::new(year, date.month(), date.day()).ok();
                let is_there = |date: &Date| {
                    if looks_back {
                        *date <= start
                    } else {
                        *date >= start
                    }
                };
                in_year(start.year())
                    .filter(is_there)
                    .or_else(|| in_year(start.year() + i16::from(step)))
            }
        }
    }

    /// The last day that is meant.
    pub fn last_day(&self) -> Date {
        self.period.map_or_else(|| self.at.date(), |[_, last]| last)
    }
}

/// The dates and moments in a question, in order, relative to `now`.
pub fn moments(question: &str, now: &ZonedDateTime) -> Vec<Moment> {
    let found = day::moments(question, now);
    range::settled(question, found, now)
}

fn at_midnight(date: Date, now: &ZonedDateTime) -> Option<ZonedDateTime> {
    date.to_zoned_datetime(now.time_zone().clone()).ok()
}

fn number<N: FromStr>(captures: &Captures<'_>, group: usize) -> Option<N> {
    captures.get(group)?.as_str().parse().ok()
}

/// The value of a small number word; `a` and `an` count as one.
pub fn number_word(word: &str) -> Option<i64> {
    const WORDS: [&str; 13] = [
        "zero", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine", "ten", "eleven",
        "twelve",
    ];
    match word {
        "a" | "an" => Some(1),
        _ => WORDS
            .iter()
            .position(|known| *known == word)
            .map(|value| value as i64),
    }
}

fn overlap(a: &Range<usize>, b: &Range<usize>) -> bool {
    a.start < b.end && b.start < a.end
}

#[cfg(test)]
mod tests;
