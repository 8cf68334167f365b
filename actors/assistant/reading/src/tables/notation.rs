//! How a table writes numbers and dates: whether "1.200" is more than a thousand, and whether 3/4/2026 is in March or April. Pure.

use jiff::civil::Date;

use super::dates::{Moment, Order};
use super::figures::{Figure, Separator};
use super::values::DecimalSign;

/// Fewer points may stand before three decimals by chance.
const GROUPED_MIN: usize = 2;
/// Fewer dates may be sorted by chance.
const SORTED_MIN: usize = 5;

/// The notation of one table. It decides only what the cells of a column leave open.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Notation {
    pub sign: DecimalSign,
    /// Whether some cells show this sign, and none the other.
    pub is_sign_certain: bool,
    /// Whether the day precedes the month in dates with slashes.
    pub is_day_first: bool,
    /// Whether no date shows that for certain, or dates show both orders.
    pub are_days_unclear: bool,
}

impl Notation {
    /// Detects the notation from the cells of all columns.
    pub fn of(columns: &[Vec<&str>]) -> Self {
        let cells = || columns.iter().flatten().copied();
        let mut points = 0_usize;
        let mut commas = 0_usize;
        for figure in cells()
            .filter_map(Figure::of)
            .filter(|figure| !figure.may_be_name)
        {
            points += usize::from(figure.separator == Separator::Certain(DecimalSign::Point));
            commas += usize::from(figure.separator == Separator::Certain(DecimalSign::Comma));
        }
        let has_dates = || cells().any(|cell| cell.matches('.').count() > 1 && Moment::of(cell).is_some());
        let are_thousands = || {
            columns
                .iter()
                .any(|column| separates_thousands_by_points(column, &has_dates))
        };
        let sign = if commas > points || (commas + points == 0 && are_thousands()) {
            DecimalSign::Comma
        } else {
            DecimalSign::Point
        };

        let dates: Vec<Vec<Moment>> = columns.iter().map(|column| with_slashes(column)).collect();
        let has = |order: Order| dates.iter().flatten().any(|moment| moment.order == order);
        let are_days_unclear = has(Order::DayFirst) == has(Order::MonthFirst);
        // Countries that write decimal commas, or pay in these currencies, put the day first.
        let is_usual = || sign == DecimalSign::Comma || cells().any(|cell| cell.contains(['€', '£']));
        let is_likely = || {
            let by_order = dates.iter().find_map(|column| is_day_first_by_order(column));
            by_order.unwrap_or_else(is_usual)
        };
        Self {
            sign,
            is_sign_certain: (points == 0) != (commas == 0),
            is_day_first: if are_days_unclear {
                is_likely()
            } else {
                has(Order::DayFirst)
            },
            are_days_unclear,
        }
    }
}

/// Whether the points in a column separate thousands. "1.200" does not show that by itself, but beside "500" or the date 31.12.2025 it
/// likely does.
fn separates_thousands_by_points(column: &[&str], has_dates: &dyn Fn() -> bool) -> bool {
    let mut grouped = 0_usize;
    let mut has_small = false;
    let mut has_hundreds = false;
    for figure in column.iter().filter_map(|cell| Figure::of(cell)) {
        grouped += usize::from(figure.separator == Separator::Either(DecimalSign::Point));
        has_hundreds |= figure.is_in_hundreds();
        has_small |= figure
            .whole(DecimalSign::Point)
            .is_some_and(|whole| (-999..=999).contains(&whole));
    }
    grouped > 0 && (has_hundreds || (has_small && grouped >= GROUPED_MIN) || has_dates())
}

fn with_slashes(column: &[&str]) -> Vec<Moment> {
    let cells = column.iter().filter(|cell| cell.contains('/'));
    cells.filter_map(|cell| Moment::of(cell)).collect()
}

/// Whether dates begin with the day, if they are sorted only when they are read in one of both ways.
fn is_day_first_by_order(moments: &[Moment]) -> Option<bool> {
    let [by_day, by_month] = [true, false].map(|is_day_first| {
        let dates: Vec<Date> = moments.iter().map(|moment| moment.day(is_day_first)).collect();
        dates.len() >= SORTED_MIN && (dates.is_sorted() || dates.iter().rev().is_sorted())
    });
    (by_day != by_month).then_some(by_day)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn notation(columns: &[&[&str]]) -> Notation {
        let columns: Vec<Vec<&str>> = columns.iter().map(|column| column.to_vec()).collect();
        Notation::of(&columns)
    }

    #[test]
    fn decimal_signs_are_told_from_thousands() {
        let cases: [(&[&str], DecimalSign); 8] = [
            (&["1.234", "12,50", "Kiel"], DecimalSign::Comma),
            (&["1,234", "09.03.2024"], DecimalSign::Point),
            (&["1.200", "5", "3.000"], DecimalSign::Comma),
            (&["1.200", "500"], DecimalSign::Comma),
            (&["1.200.000"], DecimalSign::Comma),
            (&["0.125", "1.250", "3"], DecimalSign::Point),
            (&["1.234"], DecimalSign::Point),
            (&["192.168.100.101", "192.168.100.102", "5"], DecimalSign::Point),
        ];
        for (cells, sign) in cases {
            assert_eq!(notation(&[cells]).sign, sign, "{cells:?}");
        }
        assert_eq!(notation(&[&["1.200"], &["31.12.2025"]]).sign, DecimalSign::Comma);
    }

    #[test]
    fn order_of_day_and_month_is_told_from_all_cells() {
        let read = |columns: &[&[&str]]| {
            let notation = notation(columns);
            (notation.is_day_first, notation.are_days_unclear)
        };
        assert_eq!(read(&[&["1/2/2024", "31/1/2024"]]), (true, false));
        assert_eq!(read(&[&["1/2/2024", "1/31/2024"]]), (false, false));
        assert_eq!(read(&[&["2026-04-03", "and/or"]]), (false, true));
        assert_eq!(read(&[&["3/4/2026", "5/6/26"]]), (false, true));
        assert_eq!(read(&[&["3/4/2026", "5/6/26"], &["12,50", "3,00"]]), (true, true));
        assert_eq!(read(&[&["3/4/2026", "5/6/26"], &["£12.50"]]), (true, true));
        let weekly = [
            "03/04/2025",
            "10/04/2025",
            "02/05/2025",
            "09/05/2025",
            "06/06/2025",
        ];
        assert_eq!(read(&[&weekly]), (true, true));
    }
}
