//! What the first pass over the rows of a table finds. Pure.

use std::borrow::Cow;
use std::collections::HashSet;

use rusqlite::types::Value;

use super::columns::{Column, ColumnType, Tally};
use super::database::Layout;
use crate::tables::groups;
use crate::tables::notation::Notation;
use crate::tables::remarks::Remark;
use crate::tables::rows::{Row, sampled};
use crate::tables::totals::{Entry, Totals};

/// Columns of one table. Each may need a second one, and SQLite allows 2,000.
pub const COLUMNS_MAX: usize = 999;
/// Cells that are in memory at once. The first of a table show its notation and its groups.
const HELD_CELLS_MAX: usize = 400_000;
/// Rows that show which columns have figures.
const TYPED_ROWS_MAX: usize = 500;

#[derive(Default)]
pub struct Survey {
    layout: Layout,
    notation: Option<Notation>,
    names: Vec<String>,
    /// Of the rows that are no totals.
    tallies: Vec<Tally>,
    /// The places of the columns that are marked as text.
    texts: HashSet<usize>,
    pub totals: Totals,
    /// How many of the first columns name a group only in its first row.
    pub groups: usize,
    pub hidden_rows: usize,
    pub struck_rows: usize,
}

impl Survey {
    pub fn of<'a>(rows: impl Iterator<Item = Row<'a>>, header: &[Cow<'_, str>], layout: Layout) -> Self {
        let mut survey = Self {
            layout,
            names: header
                .iter()
                .map(|name| name.trim_matches(['*', ' ']).replace('\0', ""))
                .collect(),
            ..Self::default()
        };
        let mut held = Vec::new();
        let mut widest = header.len();
        for row in rows {
            if row.is_struck() {
                survey.struck_rows += 1;
                continue;
            }
            widest = widest.max(row.cells.len()).min(COLUMNS_MAX);
            if held.len() * widest > HELD_CELLS_MAX {
                survey.add(&std::mem::take(&mut held), widest, false);
            }
            survey.texts.extend(row.places_of(Remark::Text));
            held.push(row);
        }
        survey.add(&held, widest.min(COLUMNS_MAX), true);
        survey
    }

    pub fn notation(&self) -> Notation {
        self.notation.unwrap_or_else(|| Notation::of(&[]))
    }

    /// The name of a column, which may not be unique.
    pub fn name(&self, at: usize) -> String {
        let name = self.names.get(at).filter(|name| !name.is_empty());
        name.cloned().unwrap_or_else(|| format!("column_{}", at + 1))
    }

    pub fn columns(&self) -> Vec<Column> {
        let tallies = self.tallies.iter().enumerate();
        tallies
            .map(|(at, tally)| {
                if self.texts.contains(&at) {
                    Column::text(None)
                } else {
                    tally.column(&self.name(at), self.notation())
                }
            })
            .collect()
    }

    fn add(&mut self, rows: &[Row<'_>], columns: usize, is_end: bool) {
        let is_first = self.notation.is_none();
        if is_first {
            // How a stored value is shown says nothing about the texts beside it.
            let mut written = rows.to_vec();
            for row in &mut written {
                row.cells = row.with_stored(|_| String::new()).into_owned();
            }
            let sample = sampled(&written, columns);
            self.notation = Some(Notation::of(&sample));
        }
        let notation = self.notation();
        let values: Vec<_> = rows.iter().map(|row| row.values(notation.sign)).collect();
        let types = (0..columns).map(|at| sampled_tally(&values, at).column(&self.name(at), notation));
        let types: Vec<Column> = types.collect();
        let entry = |cell: Option<&Cow<'_, str>>, column: &Column| match (cell, &column.kind) {
            (Some(cell), ColumnType::Text) if cell.contains(char::is_alphanumeric) => Entry::Words,
            (None, _) | (_, ColumnType::Text) => Entry::Empty,
            (Some(cell), _) => match column.value(cell) {
                None => Entry::Words,
                Some(Value::Null) => Entry::Empty,
                Some(value) => number_of(&value).map_or(Entry::Key, Entry::of),
            },
        };
        let entries = |cells: &Cow<'_, [Cow<'_, str>]>| {
            let columns = types.iter().enumerate();
            columns.map(|(at, column)| entry(cells.get(at), column)).collect()
        };
        let is_document = self.layout == Layout::Document;
        if is_document {
            self.totals
                .add(rows, values.iter().map(entries).collect(), is_end);
        }

        let is_total = |row: &Row<'_>| self.totals.left_out.contains(&row.at);
        if is_first && is_document {
            // Years and the numbers of orders name groups, too, but no amounts do.
            let counts_up = |at: usize| {
                let numbers = rows.iter().filter_map(|row| row.cell(at)?.parse::<u64>().ok());
                numbers.is_sorted()
            };
            let may_name = |at: usize| match types.get(at).map(|column| &column.kind) {
                Some(ColumnType::Number { unit, is_whole }) => {
                    at == 0 && unit.is_empty() && *is_whole && counts_up(at)
                }
                other => other.is_some(),
            };
            self.groups = groups::columns(rows, is_total, may_name);
        }
        self.tallies.resize_with(columns, Tally::default);
        for (row, values) in rows.iter().zip(&values).filter(|(row, _)| !is_total(row)) {
            self.hidden_rows += usize::from(row.is_hidden());
            for (tally, cell) in self.tallies.iter_mut().zip(values.iter()) {
                tally.add(cell);
            }
        }
    }
}

/// A column in some of the rows. These may be totals.
fn sampled_tally(rows: &[Cow<'_, [Cow<'_, str>]>], at: usize) -> Tally {
    let mut tally = Tally::default();
    let sample = rows.iter().step_by(rows.len().div_ceil(TYPED_ROWS_MAX).max(1));
    sample
        .filter_map(|row| row.get(at))
        .for_each(|cell| tally.add(cell));
    tally
}

pub fn number_of(value: &Value) -> Option<f64> {
    match value {
        Value::Integer(number) => Some(*number as f64),
        Value::Real(number) => Some(*number),
        _ => None,
    }
}
