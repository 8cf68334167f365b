//! How a cell is written, without its value. A column decides by the forms of its cells how to read them. Pure.

use super::dates::{Clock, Moment, Order};
use super::figures::{Figure, Separator};
use super::units::is_known_currency;
use super::values::DecimalSign;

/// What people and programs write for "no value" among numbers and dates.
const MISSING: [&str; 13] = [
    "", "-", "–", "—", "?", "...", "n/a", "N/A", "#N/A", "NA", "NaN", "null", "NULL",
];
/// Longer whole numbers do not fit into 64 bits; they are identifiers.
const DIGITS_MAX: usize = 18;
/// So many digits behind a plus sign are a phone number.
const PHONE_DIGITS_MIN: usize = 8;

/// What a cell holds.
pub enum Content<'a> {
    Missing,
    Number(Figure<'a>),
    Date(Moment),
    Clock(Clock),
    /// Digits that a number would not keep: a postcode, a phone number, an account.
    Code,
    Words {
        has_digits: bool,
    },
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Form {
    Number(NumberForm),
    Date(Order),
    Clock { has_seconds: bool },
    Code,
    Words { has_digits: bool },
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NumberForm {
    pub unit: String,
    /// Nothing for a zero, which is on no side.
    pub side: Option<String>,
    pub separator: Separator,
    pub is_negative: bool,
    pub may_be_name: bool,
}

impl<'a> Content<'a> {
    pub fn of(cell: &'a str) -> Self {
        if MISSING.contains(&cell) {
            return Self::Missing;
        }
        if !cell.contains(char::is_numeric) {
            // Accounting formats show a zero as "$ -".
            let currency = cell.strip_suffix('-').or_else(|| cell.strip_prefix('-'));
            return if currency.is_some_and(|currency| is_known_currency(currency.trim())) {
                Self::Missing
            } else {
                Self::Words { has_digits: false }
            };
        }
        if is_code(cell) {
            return Self::Code;
        }
        let number = Figure::of(cell).map(Self::Number);
        number
            .or_else(|| Clock::of(cell).map(Self::Clock))
            .or_else(|| Moment::of(cell).map(Self::Date))
            .unwrap_or(Self::Words { has_digits: true })
    }

    pub fn form(&self) -> Option<Form> {
        Some(match self {
            Self::Missing => return None,
            Self::Number(figure) => Form::Number(NumberForm {
                unit: figure.unit.to_owned(),
                side: (!figure.is_zero()).then(|| figure.side.to_owned()),
                separator: figure.separator,
                is_negative: figure.is_negative,
                may_be_name: figure.may_be_name,
            }),
            Self::Date(moment) => Form::Date(moment.order),
            Self::Clock(clock) => Form::Clock {
                has_seconds: clock.has_seconds,
            },
            Self::Code => Form::Code,
            Self::Words { has_digits } => Form::Words {
                has_digits: *has_digits,
            },
        })
    }
}

/// The number and the unit in a cell, and whether every column reads the cell so.
pub fn number_in(cell: &str) -> Option<(f64, &str, bool)> {
    match Content::of(cell) {
        Content::Number(figure) if !figure.may_be_name => {
            let is_certain = !matches!(figure.separator, Separator::Either(_)) && figure.side.is_empty();
            Some((figure.real(DecimalSign::Point)?, figure.unit, is_certain))
        }
        _ => None,
    }
}

fn is_code(cell: &str) -> bool {
    let digits = cell.strip_prefix('+').unwrap_or(cell);
    let is_phone = digits.len() < cell.len() && digits.len() >= PHONE_DIGITS_MIN;
    let has_leading_zero = digits.len() > 1 && digits.starts_with('0');
    let is_whole = digits.bytes().all(|byte| byte.is_ascii_digit());
    // "09.2025" is a month, and "08.30" a time.
    let is_padded = || matches!(cell.as_bytes(), [b'0', b'0'..=b'9', b'.', rest @ ..] if rest.iter().all(u8::is_ascii_digit));
    (is_whole && (is_phone || has_leading_zero || digits.len() > DIGITS_MAX)) || is_padded()
}
