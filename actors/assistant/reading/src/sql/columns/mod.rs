//! The type of a column, inferred from all its cells, and the values of these cells. Pure.
//!
//! # Layout
//! - `readings`: how a column reads the forms of its cells, and why it refuses some

mod readings;

use rusqlite::types::Value;

use self::readings::{Dates, Numbers, Reading, Seen, count};
use crate::tables::dates::{Clock, compact};
use crate::tables::figures::Separator;
use crate::tables::forms::{Content, Form};
use crate::tables::notation::Notation;
use crate::tables::units::names_hours;
use crate::tables::values::DecimalSign;

/// Different forms that are counted in one column.
const FORMS_MAX: usize = 64;
const DAY_SECONDS: i32 = 24 * 3600;
/// Working hours are mostly rounded so; scores and the times of races are not.
const ROUND_SECONDS: i32 = 5 * 60;
/// No score or count of minutes is as high.
const CERTAIN_SECONDS: i32 = 200 * 3600;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ColumnType {
    Text,
    /// ISO 8601 text, which sorts by time and which the date functions of SQLite read.
    Date,
    Number {
        /// The unit or currency of the cells; empty for plain numbers.
        unit: String,
        is_whole: bool,
    },
}

impl ColumnType {
    pub fn in_sql(&self) -> &'static str {
        match self {
            Self::Text | Self::Date => "TEXT",
            Self::Number { is_whole: true, .. } => "INTEGER",
            Self::Number { .. } => "REAL",
        }
    }
}

/// How a column is read.
#[derive(Debug)]
pub struct Column {
    pub kind: ColumnType,
    /// How many cells are not of this type.
    pub misfits: usize,
    /// The most decimals of a number.
    pub decimals: usize,
    /// The sum of the absolute values of all numbers with decimals.
    pub magnitude: f64,
    /// A sentence that names a cell which has no value, or which keeps the column from having values, and the cause.
    pub flaw: Option<String>,
    /// Sentences that say how cells with two readings were read.
    pub doubts: Vec<String>,
    reading: Reading,
}

impl Column {
    pub(super) fn text(flaw: Option<String>) -> Self {
        Self {
            kind: ColumnType::Text,
            misfits: 0,
            decimals: 0,
            magnitude: 0.0,
            flaw,
            doubts: Vec::new(),
            reading: Reading::Text,
        }
    }

    /// The value of a cell; nothing if the cell is not of the column's type.
    pub fn value(&self, cell: &str) -> Option<Value> {
        match self.reading {
            _ if cell.is_empty() => Some(Value::Null),
            Reading::Text => Some(Value::Text(cell.to_owned())),
            _ => self.reading.value(cell),
        }
    }
}

/// What the cells of a column have been so far.
#[derive(Debug, Default)]
pub struct Tally {
    filled: usize,
    forms: Vec<Seen>,
    /// Whether a whole number has three digits, as amounts beside "1.200" have.
    has_hundreds: bool,
    /// How many numbers may be dates such as 20260304, and the least and the greatest of these.
    compact: Option<(usize, u32, u32)>,
    /// The longest of the cells such as 37:30, and whether one of these is negative or not round.
    seconds_max: i32,
    has_negative_clock: bool,
    has_exact_clock: bool,
}

impl Tally {
    pub fn add(&mut self, cell: &str) {
        let content = Content::of(cell);
        let Some(form) = content.form() else {
            return;
        };
        self.filled += 1;
        let (decimals, magnitude) = match content {
            Content::Number(figure) => {
                self.has_hundreds |= figure.is_in_hundreds();
                if let Some(number) = compact(cell).and_then(|_| cell.parse::<u32>().ok()) {
                    let (count, least, greatest) = self.compact.unwrap_or((0, number, number));
                    self.compact = Some((count + 1, least.min(number), greatest.max(number)));
                }
                let sign = match figure.separator {
                    Separator::Either(sign) => sign,
                    _ => DecimalSign::Point,
                };
                match (figure.decimals(sign), figure.whole(sign)) {
                    (_, Some(_)) => (0, 0.0),
                    (0, None) => (usize::MAX, 0.0),
                    (decimals, None) => (decimals, figure.real(sign).unwrap_or_default().abs()),
                }
            }
            Content::Clock(clock @ Clock { seconds, .. }) => {
                self.seconds_max = self.seconds_max.max(seconds);
                self.has_negative_clock |= seconds < 0;
                self.has_exact_clock |= seconds % ROUND_SECONDS != 0;
                (usize::MAX, clock.hours().abs())
            }
            _ => (0, 0.0),
        };
        let at = self.forms.iter().position(|seen| seen.form == form);
        if at.is_none() && self.forms.len() < FORMS_MAX {
            self.forms.push(Seen::new(form, cell));
        } else if at.is_none() {
            return;
        }
        let at = at.unwrap_or(self.forms.len() - 1);
        let seen = &mut self.forms[at];
        seen.count += 1;
        seen.decimals = seen.decimals.max(decimals);
        seen.magnitude += magnitude;
    }

    /// The column with this name. The `notation` of its table decides what its own cells leave open.
    pub fn column(&self, name: &str, notation: Notation) -> Column {
        let mut doubts = Vec::new();
        let Some(reading) = self.reading(name, notation, &mut doubts) else {
            return Column::text(None);
        };
        let fitting = || {
            self.forms
                .iter()
                .filter(|seen| reading.cause(&seen.form).is_none())
        };
        let fitting_count: usize = fitting().map(|seen| seen.count).sum();
        let refused = self
            .forms
            .iter()
            .filter_map(|seen| Some((reading.cause(&seen.form)?, seen)));
        let flaw = refused.min_by_key(|(cause, _)| *cause).map(|(cause, seen)| {
            let usual = fitting().max_by_key(|seen| seen.count);
            cause.explained(name, seen, usual, &self.forms)
        });
        let has_codes = self.forms.iter().any(|seen| seen.form == Form::Code);
        if !self.is_most(fitting_count) || (has_codes && matches!(reading, Reading::Numbers(_))) {
            let is_identifier = has_codes && self.forms.iter().all(Seen::is_plain);
            return Column::text(if !is_identifier { flaw } else { None });
        }
        let with_decimals = || fitting().filter(|seen| !reading.has_thousands(&seen.form));
        let decimals = with_decimals()
            .map(|seen| seen.decimals)
            .max()
            .unwrap_or_default();
        Column {
            kind: reading.kind(decimals == 0),
            misfits: self.filled - fitting_count,
            decimals,
            magnitude: with_decimals().map(|seen| seen.magnitude).sum(),
            flaw,
            doubts,
            reading,
        }
    }

    fn is_most(&self, count: usize) -> bool {
        2 * count > self.filled
    }

    /// How to read the cells, if most of them are numbers, dates or times.
    fn reading(&self, name: &str, notation: Notation, doubts: &mut Vec<String>) -> Option<Reading> {
        let are_most = |is_meant: fn(&Form) -> bool| self.is_most(count(&self.forms, is_meant));
        if are_most(|form| matches!(form, Form::Date(_))) {
            return Some(Reading::Dates(Dates::of(&self.forms, notation, doubts)));
        }
        if are_most(|form| matches!(form, Form::Clock { .. })) {
            return Some(self.clocks(name, doubts));
        }
        // Numbers of invoices begin with their year too, but follow each other without gaps.
        let are_days = |(count, least, greatest): (usize, u32, u32)| {
            count == self.filled && (greatest - least) as usize >= count
        };
        if self.compact.is_some_and(are_days) {
            return Some(Reading::CompactDates);
        }
        let numbers = Numbers::of(name, &self.forms, notation, self.has_hundreds, doubts)?;
        are_most(|form| matches!(form, Form::Number(_))).then_some(Reading::Numbers(numbers))
    }

    fn clocks(&self, name: &str, doubts: &mut Vec<String>) -> Reading {
        let with = |has_seconds| {
            self.forms
                .iter()
                .find(|seen| seen.form == Form::Clock { has_seconds })
        };
        let is_beyond_day = self.seconds_max > DAY_SECONDS || self.has_negative_clock;
        match (with(true), with(false)) {
            // "58:12" beside "1:02:33" has minutes and seconds.
            (Some(_), Some(_)) => Reading::UnclearClocks,
            _ if names_hours(name) || (is_beyond_day && with(true).is_some()) => Reading::Hours,
            (None, Some(seen))
                if is_beyond_day && (!self.has_exact_clock || self.seconds_max >= CERTAIN_SECONDS) =>
            {
                let cell = &seen.example;
                doubts.push(format!(
                    "Cells of “{name}” such as “{cell}” were read as hours and minutes."
                ));
                Reading::Hours
            }
            _ => Reading::UnclearClocks,
        }
    }
}

#[cfg(test)]
mod tests;
