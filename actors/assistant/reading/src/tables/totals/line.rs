//! What a row has, as far as totals depend on it.

use crate::tables::remarks::Remark;
use crate::tables::rows::Row;

/// Figures are counted in millionths, so that sums are exact.
pub const ONE: i128 = 1_000_000;
/// Larger numbers are no figures: their sums could overflow.
const FIGURE_MAX: f64 = 1e20;
/// Fewer numbers may count up by chance, except in the first column.
const SERIALS_MIN: usize = 4;
/// Rows on each side with which a row that is called a total is compared.
const NEIGHBOURS_MAX: usize = 8;
/// Names of totals that need not add up. The list is closed: other languages have the arithmetic.
const TOTAL: &str = "total";
const OTHER_NAMES: [&str; 11] = [
    "totals",
    "sum",
    "average",
    "mean",
    "median",
    "summe",
    "gesamt",
    "gesamtsumme",
    "insgesamt",
    "durchschnitt",
    "totale",
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Entry {
    Empty,
    Words,
    /// A date or a serial number, which totals rarely have.
    Key,
    Figure(i128),
}

impl Entry {
    pub fn of(number: f64) -> Self {
        if number.abs() < FIGURE_MAX {
            Self::Figure((number * ONE as f64).round() as i128)
        } else {
            Self::Words
        }
    }
}

pub struct Line<'a> {
    pub row: &'a Row<'a>,
    pub entries: Vec<Entry>,
    /// Its words, in lower case.
    pub label: String,
    /// Its cells whose formulas sum up their columns.
    formulas: usize,
    /// Whether ordinary rows on both sides have larger figures, which no total of them has.
    is_too_small: bool,
}

/// The rows that have figures, or are totals for certain.
pub fn lines<'a>(rows: &'a [Row<'a>], mut entries: Vec<Vec<Entry>>) -> Vec<Line<'a>> {
    for column in 0..entries.first().map_or(0, Vec::len) {
        mark_serials(&mut entries, column);
    }
    let line = |(row, entries): (&'a Row<'a>, Vec<Entry>)| {
        let cells = row.cells.iter().zip(&entries);
        let words = cells.filter(|(_, entry)| **entry == Entry::Words);
        let words: Vec<&str> = words.map(|(cell, _)| &**cell).collect();
        Line {
            row,
            label: words.join(" ").to_lowercase(),
            entries,
            formulas: row.count(Remark::SumsColumn),
            is_too_small: false,
        }
    };
    let mut lines: Vec<Line<'a>> = rows.iter().zip(entries).map(line).collect();
    // Formulas in nearly all rows continue a series.
    if 4 * lines.iter().filter(|line| line.formulas > 0).count() > 3 * lines.len() {
        lines.iter_mut().for_each(|line| line.formulas = 0);
    }
    for at in 1..lines.len().saturating_sub(1) {
        let is_larger = |other: &Line<'_>| {
            let mut figures = lines[at].figures();
            !other.is_certain() && figures.any(|(column, own)| own > 0 && other.figure(column) > Some(own))
        };
        let above = &lines[..at];
        let below = &lines[at + 1..];
        lines[at].is_too_small = lines[at].is_called_total()
            && lines[at].label.contains(TOTAL)
            && above
                .iter()
                .rev()
                .take_while(|line| !line.is_certain())
                .take(NEIGHBOURS_MAX)
                .any(is_larger)
            && below
                .iter()
                .take_while(|line| !line.is_certain())
                .take(NEIGHBOURS_MAX)
                .any(is_larger);
    }
    lines.retain(|line| line.figures().next().is_some() || line.is_certain());
    lines
}

fn mark_serials(entries: &mut [Vec<Entry>], column: usize) {
    let figures = entries.iter().filter_map(|row| match row[column] {
        Entry::Figure(figure) => Some(figure),
        _ => None,
    });
    let is_long = figures.clone().count() >= if column == 0 { 2 } else { SERIALS_MIN };
    if is_long && figures.is_sorted_by(|one, next| one + ONE == *next) {
        for row in entries {
            if matches!(row[column], Entry::Figure(_)) {
                row[column] = Entry::Key;
            }
        }
    }
}

impl Line<'_> {
    pub fn figure(&self, column: usize) -> Option<i128> {
        match self.entries.get(column)? {
            Entry::Figure(figure) => Some(*figure),
            _ => None,
        }
    }

    /// Its figures with their columns.
    pub fn figures(&self) -> impl Iterator<Item = (usize, i128)> {
        (0..self.entries.len()).filter_map(|column| Some((column, self.figure(column)?)))
    }

    /// Whether it is a total whatever its figures are.
    pub fn is_certain(&self) -> bool {
        self.is_called_total() || (self.formulas > 0 && 2 * self.formulas >= self.figures().count())
    }

    /// "Total" or "Grand total", and nothing else: a record of the company "Total" has other words or a date, too.
    pub fn is_called_total(&self) -> bool {
        let names = self.entries.iter();
        let names = names.filter(|entry| matches!(entry, Entry::Words | Entry::Key));
        let label = self.label.trim_matches(['*', ':', ' ']);
        (label.ends_with(TOTAL) || OTHER_NAMES.contains(&label)) && names.count() == 1 && !self.is_too_small
    }

    /// Whether a formula, a word or emphasis sets it apart from another row.
    pub fn is_marked_beside(&self, other: &Self) -> bool {
        let marks = |line: &Self| {
            let is_stressed = line.label.starts_with("**") || line.label.ends_with(':');
            [line.formulas > 0, line.label.contains(TOTAL), is_stressed]
        };
        let mut both = marks(self).into_iter().zip(marks(other));
        both.any(|(own, others)| own && !others)
    }

    /// The columns in which all these rows have something that it lacks.
    pub fn gaps(&self, others: &[&Self]) -> impl Iterator<Item = usize> {
        let lacks = |own: Entry, other: Entry| match own {
            Entry::Empty => other != Entry::Empty,
            Entry::Words => matches!(other, Entry::Figure(_) | Entry::Key),
            _ => false,
        };
        (0..self.entries.len()).filter(move |column| {
            let own = self.entries[*column];
            !others.is_empty() && others.iter().all(|other| lacks(own, other.entries[*column]))
        })
    }
}

/// The place of the last digit that is not 0: 10 for 1,250.
pub fn last_digit(figure: i128) -> i128 {
    let mut place = 1;
    while figure != 0 && figure % (10 * place) == 0 {
        place *= 10;
    }
    place
}
