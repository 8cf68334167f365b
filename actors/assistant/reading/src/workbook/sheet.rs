//! A sheet of any workbook: takes cells row by row, and hands on its text.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fmt;
use std::ops::{Range, RangeInclusive};

use crate::comments::{self, Comment};
use crate::tables::cell::{Cell, Stored};
use crate::tables::sheet::{RowWriter, letters};
use crate::{CHUNK_BYTES, Part, ReadError, Sink};

/// Columns that a sheet may have.
pub const COLUMNS_MAX: usize = 16_384;

/// The row and the column of a cell, from 0.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Place {
    pub row: usize,
    pub column: usize,
}

impl Place {
    /// The place with a name such as `B7`.
    pub fn named(name: &str) -> Option<Self> {
        let (letters, row) = name.split_at(name.find(|letter: char| letter.is_ascii_digit())?);
        let column = letters.chars().try_fold(0_usize, |column, letter| {
            let number = letter.to_digit(36)?.checked_sub(9)? as usize;
            Some(column * 26 + number).filter(|column| *column <= COLUMNS_MAX)
        })?;
        Some(Self {
            row: row.parse::<u32>().ok()?.checked_sub(1)? as usize,
            column: column.checked_sub(1)?,
        })
    }

    /// The first and the last place of `B2:C7`, or of `B7`.
    pub fn corners(range: &str) -> Option<(Self, Self)> {
        let (first, last) = range.split_once(':').unwrap_or((range, range));
        Self::named(first).zip(Self::named(last))
    }
}

impl fmt::Display for Place {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}{}", letters(self.column), self.row + 1)
    }
}

/// What a reader knows about a cell, it fills in before it puts the cell.
#[derive(Default)]
pub struct Sheet {
    /// The first of merged cells, and their last row.
    pub merged: HashMap<Place, usize>,
    /// Rows that the file calls totals, and the columns of their table.
    pub totals: HashMap<usize, RangeInclusive<usize>>,
    /// Those of cells that are not put yet.
    pub comments: BTreeMap<Place, Vec<Comment>>,
    /// The paragraphs of text boxes and charts.
    pub boxes: Vec<String>,
    pub unread: BTreeSet<&'static str>,
    rows: RowWriter,
    /// The row in hand, and the one behind the last that was ended.
    row: usize,
    next_row: usize,
    cells: Vec<Cell>,
    /// By their columns, merged cells that reach below the row in hand, and their last rows.
    reaching: BTreeMap<usize, (Cell, usize)>,
    /// By their columns: whether they are hidden.
    hidden: Vec<bool>,
    hidden_with_cells: BTreeSet<usize>,
}

impl Sheet {
    pub fn new(name: &str, is_hidden: bool) -> Self {
        let mut sheet = Self::default();
        sheet.rows.sheet(name, is_hidden);
        sheet
    }

    /// Hidden columns keep their places; a line below the sheet names them.
    pub fn hide_columns(&mut self, columns: Range<usize>) {
        let end = columns.end.min(COLUMNS_MAX);
        self.hidden.resize(self.hidden.len().max(end), false);
        self.hidden[columns.start.min(end)..end].fill(true);
    }

    pub fn begin_row(&mut self, row: usize) {
        self.row = row;
    }

    /// The row behind the last one, for files that leave out its number.
    pub fn next_row(&self) -> usize {
        self.next_row
    }

    pub fn place(&self, column: usize) -> Place {
        Place {
            row: self.row,
            column,
        }
    }

    pub fn put(&mut self, column: usize, mut cell: Cell) {
        if column >= COLUMNS_MAX || cell.shown.trim().is_empty() {
            return;
        }
        let place = self.place(column);
        let is_total = self
            .totals
            .get(&self.row)
            .is_some_and(|columns| columns.contains(&column));
        cell.sums_column |= is_total && cell.stored.is_some();
        // A region's name stands beside each of its rows, and so does the number of an order. An amount would count several times.
        let is_amount = matches!(cell.stored, Some(Stored::Number(_) | Stored::Hours(_)))
            && !(self.cells.is_empty()
                && self
                    .reaching
                    .range(..column)
                    .all(|(_, (_, last))| *last < place.row));
        if let Some(last) = self
            .merged
            .remove(&place)
            .filter(|last| *last > place.row && !is_amount)
        {
            self.reaching.insert(column, (cell.clone(), last));
        }
        if let Some(comments) = self.comments.remove(&place) {
            cell.shown = comments::beside(cell.shown, &comments);
        }
        if self.hidden.get(column) == Some(&true) {
            self.hidden_with_cells.insert(column);
        }
        *slot(&mut self.cells, column) = cell;
    }

    pub fn end_row(&mut self, is_hidden: bool, sink: &mut Sink<'_>) -> Result<(), ReadError> {
        if self.row > self.next_row {
            self.rows.cells(Vec::new(), false);
        }
        self.next_row = self.row + 1;
        let mut cells = std::mem::take(&mut self.cells);
        if !cells.is_empty() {
            self.reaching.retain(|_, (_, last)| *last >= self.row);
            for (column, (first, _)) in &self.reaching {
                let cell = slot(&mut cells, *column);
                if cell.shown.is_empty() {
                    cell.clone_from(first);
                }
            }
        }
        self.rows.cells(cells, is_hidden);
        match self.rows.take_beyond(CHUNK_BYTES) {
            Some(text) => sink(Part::Text(text)),
            None => Ok(()),
        }
    }

    /// Takes the outcome of reading the rows: those before a fault stand.
    pub fn keep_intact(&mut self, outcome: Result<(), ReadError>) -> Result<(), ReadError> {
        match outcome {
            Err(ReadError::Damaged(_)) if self.next_row > 0 => {
                self.unread.insert("the rest of a damaged sheet");
                Ok(())
            }
            outcome => outcome,
        }
    }

    /// Hands on the rest, and ends the page behind these pictures.
    pub fn finish(
        mut self,
        pictures: impl IntoIterator<Item = Vec<u8>>,
        sink: &mut Sink<'_>,
    ) -> Result<(), ReadError> {
        let mut text = self.rows.finish();
        if !self.hidden_with_cells.is_empty() {
            let columns: Vec<String> = self.hidden_with_cells.into_iter().map(letters).collect();
            text.push_str(&format!("\nHidden columns: {}\n", columns.join(", ")));
        }
        for paragraph in self.boxes.iter().filter(|paragraph| !paragraph.trim().is_empty()) {
            text.push_str(&format!("\n{}\n", paragraph.trim()));
        }
        let on_empty_cells: Vec<Comment> = self.comments.into_values().flatten().collect();
        sink(Part::Text(text + &comments::list(&on_empty_cells)))?;
        for part in self.unread {
            sink(Part::Unread(part.to_owned()))?;
        }
        for picture in pictures {
            sink(Part::Picture(picture))?;
        }
        sink(Part::PageEnd)
    }
}

fn slot(cells: &mut Vec<Cell>, column: usize) -> &mut Cell {
    cells.resize_with(cells.len().max(column + 1), Cell::default);
    &mut cells[column]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn places_are_parsed() {
        assert_eq!(Place::named("B7"), Some(Place { row: 6, column: 1 }));
        assert_eq!(Place::named("AA1"), Some(Place { row: 0, column: 26 }));
        for wrong in ["7", "B", "B0", "Ä1", "AAAAAAAAAAAAAAAAAAAA1"] {
            assert_eq!(Place::named(wrong), None, "{wrong}");
        }
    }
}
