//! The tables of a text, and their rows. Pure.

use std::borrow::Cow;
use std::ops::Range;

use super::database::Layout;
use super::survey::COLUMNS_MAX;
use crate::seen::RAISED_DIGITS;
use crate::tables::blocks::{Block, blocks};
use crate::tables::cell_value::{value_of, values_of};
use crate::tables::figures::Figure;
use crate::tables::markdown::cells;
use crate::tables::notation::Notation;
use crate::tables::raised_cents;
use crate::tables::remarks::{HIDDEN_SHEET, before_remarks};
use crate::tables::rows::{Row, sampled};
use crate::tables::sheet::letters;
use crate::tables::unsure::Unsure;
use crate::tables::values::DecimalSign;

const FIGURES_BELOW_MAX: usize = 8;
/// What the names of columns with prices have.
const PRICES: [&str; 9] = ["charge", "cost", "fare", "fee", "price", "tariff", "€", "$", "£"];

/// A table in a text. It may continue on further pages.
pub struct Written<'a> {
    pub heading: Option<&'a str>,
    /// Whether it is on a hidden sheet.
    pub is_hidden: bool,
    caption: &'a str,
    pub header: &'a str,
    pub parts: Vec<Range<usize>>,
    /// The doubts of all parts, each with the beginning of the first part that has it.
    pub unsure: Vec<(Unsure, usize)>,
}

/// The rows of a text that are in doubt, in their order. A doubt about one part of a table holds for all its parts.
pub struct UnsureRows(Vec<(Range<usize>, Unsure)>);

impl UnsureRows {
    pub fn of(text: &str) -> Self {
        let mut found = Vec::new();
        if Unsure::is_in(text) {
            for table in written(text) {
                for part in &table.parts {
                    found.extend(table.unsure.iter().map(|(unsure, _)| (part.clone(), *unsure)));
                }
            }
        }
        Self(found)
    }

    /// The doubts about the rows in a range of the text, each with the place from which it holds there.
    pub fn within(&self, range: Range<usize>) -> impl Iterator<Item = (Unsure, usize)> {
        let Range { start, end } = range;
        let first = self.0.partition_point(|(rows, _)| rows.end <= start);
        let met = self.0[first..]
            .iter()
            .take_while(move |(rows, _)| rows.start < end);
        met.map(move |(rows, unsure)| (*unsure, rows.start.max(start)))
    }
}

pub fn written(text: &str) -> Vec<Written<'_>> {
    let mut tables = Vec::<Written<'_>>::new();
    let mut heading = None;
    let mut may_continue = false;
    let mut is_hidden = false;
    let mut stated = Vec::new();
    for block in blocks(text, 0..text.len(), true) {
        match block {
            Block::Prose(range) => {
                stated.extend(text[range.clone()].lines().filter_map(Unsure::of));
                for line in text[range].lines().filter(|line| line.starts_with('#')) {
                    if line.starts_with("## ") {
                        is_hidden = line.ends_with(HIDDEN_SHEET);
                    }
                    let line = line.strip_suffix(HIDDEN_SHEET).unwrap_or(line);
                    heading = Some(line.trim_start_matches('#').trim());
                    may_continue = false;
                }
            }
            Block::Table { names, caption, rows } => {
                let header = text[names].trim();
                let caption = text[caption].trim();
                let at = rows.start;
                let continues = |last: &&mut Written<'_>| {
                    may_continue && last.header == header && (caption.is_empty() || caption == last.caption)
                };
                // Rows without names that may be a part of a table are most likely the rest of the one before.
                if stated.contains(&Unsure::Extent)
                    && is_nameless(header)
                    && let Some(last) = tables.last_mut()
                {
                    last.add_doubt(Unsure::Extent, last.parts[0].start);
                }
                match tables.last_mut().filter(continues) {
                    Some(last) => last.parts.push(rows),
                    None => tables.push(Written {
                        heading,
                        is_hidden,
                        caption,
                        header,
                        parts: vec![rows],
                        unsure: Vec::new(),
                    }),
                }
                if let Some(table) = tables.last_mut() {
                    for unsure in stated.drain(..) {
                        table.add_doubt(unsure, at);
                    }
                }
                may_continue = true;
            }
        }
    }
    tables
}

/// Whether the columns have only the letters that stand for missing names.
fn is_nameless(header: &str) -> bool {
    let names = cells(header);
    names.iter().enumerate().all(|(at, name)| *name == letters(at))
}

impl Written<'_> {
    fn add_doubt(&mut self, unsure: Unsure, at: usize) {
        if self.unsure.iter().all(|(known, _)| *known != unsure) {
            self.unsure.push((unsure, at));
        }
    }

    /// Its rows; `at` is the number of each. Exports that were joined repeat their header.
    pub fn rows<'t>(&self, text: &'t str, layout: Layout) -> impl Iterator<Item = Row<'t>> {
        let lines = self.parts.iter().flat_map(move |part| text[part.clone()].lines());
        let lines = lines.filter(move |line| layout == Layout::Records || line.trim() != self.header);
        let prices = self.prices(text);
        (1..).zip(lines).map(move |(at, line)| {
            let mut cells = cells(line);
            for (cell, context) in cells.iter_mut().zip(&prices) {
                if let Cow::Owned(price) = raised_cents::written_out(cell, context) {
                    *cell = Cow::Owned(price);
                }
            }
            let plain = |cell: &Cow<'_, str>| Cow::Owned(before_remarks(cell).to_owned());
            let cells = match layout {
                Layout::Document => values_of(cells),
                Layout::Records => cells.iter().map(plain).collect(),
            };
            Row { at, line, cells }
        })
    }

    /// The lines right below it that have a name and a figure, as the sums of an invoice do.
    pub fn figures_below<'t>(&self, text: &'t str) -> Vec<&'t str> {
        let end = self.parts.last().map_or(text.len(), |part| part.end);
        let lines = text[end..].lines().map(str::trim).filter(|line| !line.is_empty());
        let has_figure = |line: &&str| {
            let value = line.rsplit_once(": ").filter(|_| !line.starts_with(['|', '#']));
            value.is_some_and(|(_, value)| Figure::of(&value_of(value)).is_some())
        };
        lines.take_while(has_figure).take(FIGURES_BELOW_MAX).collect()
    }

    /// What raised digits mean in each column: "2⁹⁹" is 2.99 among prices. Empty if no cell has any.
    fn prices(&self, text: &str) -> Vec<raised_cents::Context> {
        let lines = || self.parts.iter().flat_map(|part| text[part.clone()].lines());
        if !lines().any(|line| !line.is_ascii() && line.contains(RAISED_DIGITS)) {
            return Vec::new();
        }
        let rows: Vec<Row<'_>> = lines()
            .map(|line| Row {
                at: 0,
                line,
                cells: cells(line),
            })
            .collect();
        let names = cells(self.header);
        let columns = sampled(&rows, names.len().min(COLUMNS_MAX));
        let has_comma = Notation::of(&columns).sign == DecimalSign::Comma
            || columns
                .iter()
                .flatten()
                .any(|cell| raised_cents::has_decimal_comma(cell));
        let context = |(name, cells): (&Cow<'_, str>, &Vec<&str>)| raised_cents::Context {
            is_price: PRICES.iter().any(|price| name.to_lowercase().contains(price))
                || cells.iter().any(|cell| cell.contains(['€', '$', '£', '¥'])),
            has_marks: cells.iter().any(|cell| raised_cents::has_marks(cell)),
            decimal_sign: if has_comma { ',' } else { '.' },
        };
        names.iter().zip(&columns).map(context).collect()
    }
}
