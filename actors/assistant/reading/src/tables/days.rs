//! Days at the head of columns, with or without a year: "8 Dec", "22/12", "2026-12-22". Pure.

use super::dates::{Moment, day_of};
use super::months::month_in_cell;

/// Whether a text is a single day.
pub fn is_day(text: &str) -> bool {
    // A weekday or another word may follow a whole date.
    let first = text.split_whitespace().next().unwrap_or_default();
    [text.trim(), first].iter().any(|text| Moment::of(text).is_some())
        || [true, false]
            .iter()
            .any(|is_day_first| day_and_month(text, *is_day_first).is_some())
}

/// The day and the month of a date without a year: "8 Dec", "Dec 8th", "8/12", "8.12." Between slashes the month stands first, unless
/// `is_day_first`.
pub fn day_and_month(text: &str, is_day_first: bool) -> Option<(i8, i8)> {
    let text = text.trim().to_lowercase();
    let mut parts = text
        .split(|letter: char| !letter.is_alphanumeric())
        .filter(|part| !part.is_empty());
    let first = parts.next()?;
    let second = parts.next()?;
    if parts.next().is_some() {
        return None;
    }
    match (month_in_cell(first), month_in_cell(second)) {
        (Some(month), None) => Some((day_of(second)?, month)),
        (None, Some(month)) => Some((day_of(first)?, month)),
        (Some(_), Some(_)) => None,
        (None, None) => {
            // "8.12" may be a number.
            let has_slash = text.contains('/');
            if !has_slash && !text.ends_with('.') {
                return None;
            }
            let (day, month) = if has_slash && !is_day_first {
                (second, first)
            } else {
                (first, second)
            };
            let month: i8 = month.parse().ok()?;
            let day = day_of(day)?;
            if !(1..=12).contains(&month) {
                return None;
            }
            Some((day, month))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_need_no_year() {
        for text in [
            "8 Dec",
            "Dec 8th",
            "8. Dez.",
            "8/12",
            "08.12.",
            "8-Dec",
            "2026-12-08",
            "08/12/2026",
            "12/22/2026",
        ] {
            assert!(is_day(text), "{text}");
        }
        for text in ["8.12", "15-64", "2026", "Dec 2026", "Name", "x", "8"] {
            assert!(!is_day(text), "{text}");
        }
        assert_eq!(day_and_month("8/12", true), Some((8, 12)));
        assert_eq!(day_and_month("8/12", false), Some((12, 8)));
    }
}
