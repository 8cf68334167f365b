//! The rows of a table.

use std::borrow::Cow;

use super::markdown::cells;
use super::remarks::{Remark, remarks};
use super::values::DecimalSign;
use crate::seen::without_struck;

/// Rows from which the type of a column is detected.
const ROWS_SAMPLED: usize = 2_000;
/// Cells that say that there is no value.
const MISSING: [&str; 8] = ["", "-", "–", "—", "n/a", "N/A", "?", "..."];

#[derive(Debug, Clone)]
pub struct Row<'a> {
    /// Its number in its table.
    pub at: usize,
    /// As it is stored, with its remarks.
    pub line: &'a str,
    /// As they are shown.
    pub cells: Vec<Cow<'a, str>>,
}

impl<'a> Row<'a> {
    /// The cells with the values that a workbook stores, written with this decimal sign.
    pub fn values(&self, sign: DecimalSign) -> Cow<'_, [Cow<'a, str>]> {
        self.with_stored(|value| sign.written(value))
    }

    /// The cells; each one with a stored value is replaced.
    pub fn with_stored(&self, written: impl Fn(&str) -> String) -> Cow<'_, [Cow<'a, str>]> {
        let mut values = Cow::Borrowed(self.cells.as_slice());
        if remarks(self.line).next().is_some() {
            for (value, cell) in values.to_mut().iter_mut().zip(cells(self.line)) {
                if let Some(Remark::Value(stored)) = remarks(&cell).next() {
                    *value = Cow::Owned(written(stored));
                }
            }
        }
        values
    }

    /// How many of its cells have this remark.
    pub fn count(&self, remark: Remark<'_>) -> usize {
        remarks(self.line).filter(|own| *own == remark).count()
    }

    /// The places of its cells that have this remark.
    pub fn places_of(&self, remark: Remark<'_>) -> Vec<usize> {
        if self.count(remark) == 0 {
            return Vec::new();
        }
        let cells = cells(self.line).into_iter().enumerate();
        let marked = cells.filter(|(_, cell)| remarks(cell).any(|own| own == remark));
        marked.map(|(at, _)| at).collect()
    }

    pub fn is_hidden(&self) -> bool {
        self.count(Remark::HiddenRow) > 0
    }

    /// Whether all its text is struck through.
    pub fn is_struck(&self) -> bool {
        self.cells.iter().all(|cell| cell.is_empty()) && without_struck(self.line) != self.line
    }

    /// A cell; nothing where it is empty or says so.
    pub fn cell(&self, column: usize) -> Option<&str> {
        self.cells
            .get(column)
            .map(|cell| &**cell)
            .filter(|cell| !MISSING.contains(cell))
    }
}

/// The cells of each column, from some of the rows if there are many.
pub fn sampled<'r>(rows: &'r [Row<'_>], columns: usize) -> Vec<Vec<&'r str>> {
    let step = (rows.len() / ROWS_SAMPLED).max(1);
    let cells = |column: usize| rows.iter().step_by(step).filter_map(move |row| row.cell(column));
    (0..columns).map(|column| cells(column).collect()).collect()
}
