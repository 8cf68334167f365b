//! Values in the cells of tables: numbers with their units, and years. Pure.

use super::figures::{Figure, Separator, digit};
use super::units::is_known_currency;

/// Decimals with which numbers are calculated, exactly.
const DECIMALS: u8 = 6;

/// The character before the decimals.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum DecimalSign {
    #[default]
    Point,
    Comma,
}

impl DecimalSign {
    #[must_use]
    pub fn other(self) -> Self {
        match self {
            Self::Point => Self::Comma,
            Self::Comma => Self::Point,
        }
    }

    /// A value that has a decimal point, written with this sign so that it has one reading only: 1.125 as "1,1250".
    pub fn written(self, value: &str) -> String {
        let mut value = value.to_owned();
        if let Some(at) = value.find('.') {
            if value[at + 1..].bytes().take_while(u8::is_ascii_digit).count() == 3 {
                value.insert(at + 4, '0');
            }
            if self == Self::Comma {
                value.replace_range(at..=at, ",");
            }
        }
        value
    }
}

/// A number, exact to six decimals.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Number(i128);

/// A number as a cell shows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Quantity<'a> {
    pub number: Number,
    pub decimals: usize,
    /// Its unit or currency; empty for a plain number.
    pub unit: &'a str,
    /// Whether thousands are separated.
    pub is_grouped: bool,
}

/// The number in a cell that holds nothing but a number and its unit. `sign` decides for numbers such as "1,200".
pub fn quantity_of(cell: &str, sign: DecimalSign) -> Option<Quantity<'_>> {
    let figure = Figure::of(cell).filter(|figure| !figure.may_be_name)?;
    Some(Quantity {
        number: Number(figure.fixed(sign, DECIMALS)?),
        decimals: figure.decimals(sign).min(usize::from(DECIMALS)),
        unit: figure.unit,
        is_grouped: figure.is_grouped || figure.separator == Separator::Either(sign.other()),
    })
}

/// Whether a cell holds a value, as a number, a date or a time, rather than words.
pub fn is_value(cell: &str) -> bool {
    let first = cell.chars().find(|letter| letter.is_alphanumeric());
    let letters = cell.chars().filter(|letter| letter.is_alphabetic());
    // "ISO 9001" and "EUR 2025" name columns.
    let is_amount = |figure: Figure<'_>| {
        let is_money = is_known_currency(figure.unit)
            && figure
                .whole(DecimalSign::Point)
                .is_none_or(|whole| !(1800..=2200).contains(&whole));
        !figure.may_be_name && (figure.separator != Separator::None || figure.is_grouped || is_money)
    };
    (first.and_then(digit).is_some() && letters.count() <= 3) || Figure::of(cell).is_some_and(is_amount)
}

/// Whether a value may name a column: a year, or a range as `15-64`.
pub fn is_period(cell: &str) -> bool {
    let is_range =
        |text: &str| text.starts_with(|c: char| c.is_ascii_digit()) && text.contains(['-', '–', '/', '+']);
    year_of(cell).is_some() || is_range(cell.trim())
}

/// A year, written alone.
pub fn year_of(text: &str) -> Option<i16> {
    let year: i16 = text.trim().parse().ok()?;
    (text.trim().len() == 4 && (1800..=2200).contains(&year)).then_some(year)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn read(cell: &str, sign: DecimalSign) -> Option<(String, &str)> {
        let quantity = quantity_of(cell, sign)?;
        let number = quantity.number.0 as f64 / 1e6;
        Some((format!("{number:.*}", quantity.decimals), quantity.unit))
    }

    #[test]
    fn numbers_are_read_with_their_units() {
        for (cell, number, unit) in [
            ("2391.25", "2391.25", ""),
            ("1,234,567.80 €", "1234567.80", "€"),
            ("$ 12.50", "12.50", "$"),
            ("12.5%", "12.5", "%"),
            ("(40)", "-40", ""),
            ("$(1,200.00)", "-1200.00", "$"),
            ("(40) €", "-40", "€"),
            ("40.50-", "-40.50", ""),
            ("1’200.50", "1200.50", ""),
            ("-7 kg", "-7", "kg"),
            ("12 500", "12500", ""),
            ("0.5", "0.5", ""),
        ] {
            assert_eq!(
                read(cell, DecimalSign::Point),
                Some((number.to_owned(), unit)),
                "{cell}"
            );
        }
        assert_eq!(
            read("1.234,50", DecimalSign::Comma),
            Some(("1234.50".to_owned(), ""))
        );
        for cell in [
            "01067",
            "2024-03-09",
            "09.03.2024",
            "7:30",
            "2.4.1",
            "Room 12",
            "",
            "+49 170 12345",
        ] {
            assert_eq!(read(cell, DecimalSign::Point), None, "{cell}");
        }
    }
}
