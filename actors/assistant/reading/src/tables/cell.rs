//! A cell of a workbook: what it shows, and what it stores.

use jiff::civil::{Date, DateTime, Time};

use super::cell_value::value_of;
use super::forms::number_in;
use super::remarks::{Remark, disarm};

/// A format that shows a number so many times too small counts in thousands or millions.
const SCALE_MIN: f64 = 100.0;

#[derive(Debug, Clone, Default, PartialEq)]
pub struct Cell {
    /// What people see, with the cell's comments behind it.
    pub shown: String,
    /// Nothing for texts, errors and empty cells.
    pub stored: Option<Stored>,
    /// Whether its formula sums up, averages or counts other cells of its column.
    pub sums_column: bool,
}

/// A value before its format rounds it or hides its sign.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Stored {
    Number(f64),
    /// 0.19 for "19 %".
    Share(f64),
    /// A duration: 37.5 for "37:30".
    Hours(f64),
    Day(Date),
    Moment(DateTime),
    TimeOfDay(Time),
    Truth(bool),
}

impl Cell {
    /// The shown text on one line, with remarks for what it does not tell.
    pub(super) fn into_text(self) -> String {
        let mut text = self.shown;
        disarm(&mut text);
        if text.contains(['\n', '\r', '\t']) || text.trim().len() < text.len() {
            text = text.split_whitespace().collect::<Vec<_>>().join(" ");
        }
        if let Some(value) = self
            .stored
            .and_then(|stored| stored.unless_shown(&value_of(&text)))
        {
            Remark::Value(&value).push_to(&mut text);
        }
        if self.sums_column && !text.is_empty() {
            Remark::SumsColumn.push_to(&mut text);
        }
        text
    }
}

impl Stored {
    /// The value as text, unless the shown text gives it for certain. An empty or struck cell has no value.
    fn unless_shown(self, shown: &str) -> Option<String> {
        let clock = |time: Time| time.strftime(if time.second() == 0 { "%H:%M" } else { "%T" });
        let value = match self {
            _ if shown.is_empty() => return None,
            Self::Number(number) => number_unless_shown(number, None, shown)?,
            Self::Share(share) => number_unless_shown(100.0 * share, Some("%"), shown)?,
            Self::Hours(hours) => format!("{} h", significant(hours)),
            Self::Day(day) => day.to_string(),
            Self::Moment(moment) => format!("{} {}", moment.date(), clock(moment.time())),
            Self::TimeOfDay(time) => clock(time).to_string(),
            Self::Truth(truth) => truth.to_string().to_uppercase(),
        };
        (value != shown).then_some(value)
    }
}

fn number_unless_shown(number: f64, own_unit: Option<&str>, shown: &str) -> Option<String> {
    if shown.parse() == Ok(number) && !shown.contains('.') {
        return None;
    }
    let number = significant(number);
    let unit = match number_in(shown) {
        Some((read, _, true)) if read == number => {
            return None;
        }
        // The "k" of "12 k" is no unit of 12,000.
        Some((read, unit, _))
            if number.abs() > SCALE_MIN * read.abs().max(0.01) && unit.contains(char::is_alphabetic) =>
        {
            String::new()
        }
        Some((_, unit, _)) => unit.to_owned(),
        // Formats also turn whole numbers into names: "INV-0012", "(555) 123-4567", "yes".
        None if number >= 0.0
            && number.fract() == 0.0
            && shown.contains(char::is_alphanumeric)
            && !shown.contains(['.', ',']) =>
        {
            return None;
        }
        None => String::new(),
    };
    let value = format!("{number} {}", own_unit.unwrap_or(&unit));
    Some(value.trim_end().to_owned())
}

/// A number without the error of binary arithmetic. Spreadsheet programs keep 15 digits, too.
pub fn significant(number: f64) -> f64 {
    // Adding 0 turns -0 into 0.
    format!("{number:.14e}").parse().unwrap_or(number) + 0.0
}
