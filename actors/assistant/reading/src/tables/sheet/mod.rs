//! Rows of cells → Markdown tables, each with the names of its columns. Pure.
//!
//! A sheet is more than a table: titles stand above it, several tables below each other, and forms beside them. The names of the
//! columns are the first full row that has words where the rows below have values, or days where the rows below have marks.

use crate::tables::cell::Cell;
use crate::tables::cell_value::value_of;
use crate::tables::days::is_day;
use crate::tables::figures::Figure;
use crate::tables::markdown::{push_row, push_rule};
use crate::tables::remarks::{HIDDEN_SHEET, Remark, before_remarks, disarm, shown};
use crate::tables::values;

/// What stands between the names of groups of columns, which a sheet has above the names of the columns.
pub const BETWEEN_GROUPS: &str = " ¦ ";
/// Rows by which tables, lists and forms are distinguished.
const ROWS_HELD: usize = 20;
/// A single column of so many rows is a list, which a table shows.
const LIST_ROWS_MIN: usize = 5;
/// Longest item of a list, in characters.
const LIST_CHARS_MAX: usize = 80;
/// Fewer days in a row may be values.
const DAYS_MIN: usize = 2;

/// What the current rows belong to.
#[derive(Debug)]
enum Open {
    /// A table, with the columns that hold values.
    Table(Vec<bool>),
    /// Titles, notes or a form.
    Lines,
}

/// Writes the rows of one sheet.
#[derive(Debug, Default)]
pub struct RowWriter {
    text: String,
    held: Vec<Vec<String>>,
    open: Option<Open>,
    /// Whether an empty row came last.
    is_after_gap: bool,
    /// The table above the held rows, which these may continue.
    above: Option<Vec<bool>>,
}

impl RowWriter {
    /// Begins a sheet of a workbook.
    pub fn sheet(&mut self, name: &str, is_hidden: bool) {
        let mut heading = format!("## {name}{}\n", if is_hidden { HIDDEN_SHEET } else { "" });
        disarm(&mut heading);
        self.text.push_str(&heading);
    }

    /// Takes a row of texts; an empty one may end a table.
    pub fn row(&mut self, cells: Vec<String>) {
        let cell = |shown| Cell {
            shown,
            ..Cell::default()
        };
        self.cells(cells.into_iter().map(cell).collect(), false);
    }

    /// Takes a row of a workbook.
    pub fn cells(&mut self, cells: Vec<Cell>, is_hidden: bool) {
        let mut cells: Vec<String> = cells.into_iter().map(Cell::into_text).collect();
        while cells.last().is_some_and(String::is_empty) {
            cells.pop();
        }
        if is_hidden && let Some(last) = cells.last_mut() {
            Remark::HiddenRow.push_to(last);
        }
        if cells.is_empty() {
            self.settle();
            self.is_after_gap = true;
            return;
        }
        let goes_on = match &self.open {
            None => false,
            Some(Open::Lines) => !self.is_after_gap && filled(&cells) <= 2,
            Some(Open::Table(values)) => !self.is_after_gap || continues(values, &cells),
        };
        self.is_after_gap = false;
        if goes_on {
            self.write(&cells);
            return;
        }
        if let Some(Open::Table(values)) = self.open.take() {
            self.above = Some(values);
        } else if let Some(values) = self.above.take()
            && let [heading] = self.held.as_slice()
            && is_section(&values, heading, &cells)
        {
            push_row(&mut self.text, heading.iter().map(String::as_str));
            self.held.clear();
            self.open = Some(Open::Table(values));
            return self.write(&cells);
        }
        self.held.push(cells);
        if self.held.len() >= ROWS_HELD {
            self.settle();
        }
    }

    /// What is written so far, if that is more than so many bytes.
    pub fn take_beyond(&mut self, bytes: usize) -> Option<String> {
        (self.text.len() > bytes).then(|| std::mem::take(&mut self.text))
    }

    /// The rest, when there are no more rows.
    pub fn finish(&mut self) -> String {
        self.settle();
        self.open = None;
        self.is_after_gap = false;
        std::mem::take(&mut self.text)
    }

    fn write(&mut self, cells: &[String]) {
        match &self.open {
            Some(Open::Table(_)) => push_row(&mut self.text, cells.iter().map(String::as_str)),
            _ => {
                let cells: Vec<&str> = cells
                    .iter()
                    .map(String::as_str)
                    .filter(|cell| !cell.is_empty())
                    .collect();
                let line = match cells.as_slice() {
                    [name, value] if !name.ends_with(':') => format!("{name}: {value}"),
                    cells => cells.join(" "),
                };
                self.text.push_str(&shown(&line));
                self.text.push_str("\n\n");
            }
        }
    }

    /// Detects what the buffered rows are, and writes them.
    fn settle(&mut self) {
        let rows = std::mem::take(&mut self.held);
        self.above = None;
        let widest = rows.iter().map(|row| filled(row)).max().unwrap_or_default();
        if widest == 0 {
            return;
        }
        self.text.push('\n');
        let first = rows
            .iter()
            .position(|row| 3 * filled(row) >= 2 * widest)
            .unwrap_or_default();
        let first = first + usize::from(is_row_of_groups(&rows[first..]));
        let (above, table) = rows.split_at(first);
        let is_table = widest > 1 || is_list(table);
        let Some((header, below)) = table
            .split_first()
            .filter(|(_, below)| is_table && !below.is_empty() && !is_form(table))
        else {
            self.open = Some(Open::Lines);
            rows.iter().for_each(|row| self.write(row));
            return;
        };
        let columns = table.iter().map(Vec::len).max().unwrap_or_default();
        let has_names = names_columns(header, below);
        let grouped = if has_names {
            above.split_last().and_then(|(groups, above)| {
                let names = grouped_names(header, groups)?;
                Some((names, above))
            })
        } else {
            None
        };
        let (names, below, above) = match grouped {
            Some((names, above)) => (names, below, above),
            None if has_names => (header.clone(), below, above),
            None => ((0..columns).map(letters).collect(), table, above),
        };
        let (above, groups) = match above.split_last() {
            Some((groups, above)) if has_names && names_groups(groups) => (above, Some(groups)),
            _ => (above, None),
        };
        self.open = Some(Open::Lines);
        above.iter().for_each(|row| self.write(row));
        if let Some(groups) = groups {
            let groups = groups.iter().map(String::as_str);
            let groups: Vec<&str> = groups.filter(|group| !group.is_empty()).collect();
            self.text.push_str(&shown(&groups.join(BETWEEN_GROUPS)));
            self.text.push_str("\n\n");
        }
        push_row(&mut self.text, names.iter().map(|name| before_remarks(name)));
        push_rule(&mut self.text, names.len());
        let values = (0..columns).map(|column| {
            let cells = below
                .iter()
                .filter_map(|row| row.get(column))
                .filter(|cell| !cell.is_empty());
            let (values, words): (Vec<&String>, Vec<&String>) = cells.partition(|cell| is_value(cell));
            values.len() > words.len()
        });
        self.open = Some(Open::Table(values.collect()));
        below.iter().for_each(|row| self.write(row));
    }
}

/// Whether a cell holds a value, whatever is said about it.
fn is_value(cell: &str) -> bool {
    values::is_value(&value_of(cell))
}

fn is_period(cell: &str) -> bool {
    values::is_period(&value_of(cell))
}

fn filled(row: &[String]) -> usize {
    row.iter().filter(|cell| !cell.is_empty()).count()
}

/// Whether a row behind an empty one belongs to the same table: it has values where the others have.
fn continues(values: &[bool], cells: &[String]) -> bool {
    let fits = |(column, cell): (usize, &String)| {
        let holds_values = values.get(column).copied().unwrap_or_default();
        cell.is_empty() || !holds_values || is_value(cell)
    };
    filled(cells) >= 2 && cells.len() <= values.len() && cells.iter().enumerate().all(fits)
}

/// Whether a heading and the row below it continue a table. The names of another table's columns may be years or days.
fn is_section(values: &[bool], heading: &[String], cells: &[String]) -> bool {
    let is_figure = |(cell, holds_values): (&String, &bool)| {
        *holds_values && is_value(cell) && !is_period(cell) && !is_day(&value_of(cell))
    };
    let fits = cells.len() == values.len() && continues(values, cells);
    heading.len() == 1 && fits && cells.iter().zip(values).any(is_figure)
}

fn is_list(rows: &[Vec<String>]) -> bool {
    let is_short = |cell: &String| value_of(cell).chars().count() <= LIST_CHARS_MAX;
    rows.len() >= LIST_ROWS_MIN && rows.iter().flatten().all(is_short)
}

/// Whether rows are a form: names on the left, and on the right values of several kinds.
fn is_form(rows: &[Vec<String>]) -> bool {
    if rows.len() >= ROWS_HELD || rows.iter().any(|row| filled(row) > 2) {
        return false;
    }
    let last = rows.iter().skip(1).filter_map(|row| row.last());
    let (values, words): (Vec<&String>, Vec<&String>) = last
        .filter(|cell| value_of(cell).contains(char::is_alphanumeric))
        .partition(|cell| is_value(cell));
    // A table may say "free" or "n/a" now and then.
    let is_mixed = 4 * values.len().min(words.len()) > values.len().max(words.len())
        && !has_placeholders(&values, &words)
        // "kr 300" beside "kr 1 200,50"
        && !words.iter().all(|word| Figure::of(word).is_some());
    let has_colons = rows
        .iter()
        .all(|row| row.first().is_some_and(|name| name.ends_with(':')));
    // The sums of an invoice stand at the right.
    let is_indented = rows
        .iter()
        .all(|row| row.len() > 2 && row.last().is_some_and(|last| is_value(last)));
    has_colons
        || is_mixed
        || (is_indented && rows.len() <= LIST_ROWS_MIN && !names_columns(&rows[0], &rows[1..]))
}

/// Whether the words among numbers stand for missing ones, as "n/a" and "k. A." do: they are all the same, and no names.
fn has_placeholders(values: &[&String], words: &[&String]) -> bool {
    let is_name =
        |word: &str| word.starts_with(char::is_uppercase) && word.chars().skip(1).any(char::is_lowercase);
    let is_number = |cell: &&String| !is_day(&value_of(cell)) && !cell.contains(':');
    let is_placeholder = |word: &&String| *word == words[0] && !is_name(word);
    values.len() > 1 && values.iter().all(is_number) && words.iter().all(is_placeholder)
}

/// Whether a row has names for the columns of the rows below.
fn names_columns(header: &[String], below: &[Vec<String>]) -> bool {
    let has_days = names_days(header, below);
    let names = |(column, name): (usize, &String)| {
        let first = below
            .iter()
            .filter_map(|row| row.get(column))
            .find(|cell| !cell.is_empty());
        !is_value(name)
            || (has_days && is_day(&value_of(name)))
            || (is_period(name) && first.is_some_and(|cell| is_value(cell) && !is_period(cell)))
    };
    header.iter().enumerate().all(names)
}

/// Whether a row has the days of an attendance sheet, a rota or the like: no cell below these is a day.
fn names_days(header: &[String], below: &[Vec<String>]) -> bool {
    let is_of_day = |column: &usize| is_day(&value_of(&header[*column]));
    let days: Vec<usize> = (0..header.len()).filter(is_of_day).collect();
    let mut cells = below
        .iter()
        .flat_map(|row| days.iter().filter_map(move |column| row.get(*column)));
    days.len() >= DAYS_MIN && !cells.any(|cell| is_day(&value_of(cell)))
}

/// Whether the first row has names for groups of columns, and the second one the names of the columns: "Q1" above "Plan" and "Actual".
fn is_row_of_groups(rows: &[Vec<String>]) -> bool {
    let [groups, names, below @ ..] = rows else {
        return false;
    };
    let is_empty = |row: &[String], column: usize| row.get(column).is_none_or(String::is_empty);
    let holds_values = |column: usize| {
        let mut cells = below.iter().filter_map(|row| row.get(column));
        cells
            .find(|cell| !cell.is_empty())
            .is_some_and(|cell| is_value(cell))
    };
    let is_repeated = |column: &usize| {
        let name = &names[*column];
        !name.is_empty() && names.iter().filter(|other| *other == name).count() > 1
    };
    let mut repeated = (0..names.len()).filter(is_repeated).peekable();
    let mut gaps = (0..names.len()).filter(|column| is_empty(groups, *column));
    repeated.peek().is_some()
        && repeated.all(holds_values)
        && gaps.clone().next().is_some()
        && gaps.all(|column| !is_empty(names, column))
        && names_columns(names, below)
}

/// Whether a row above the names of the columns names groups of them: merged cells leave gaps between their texts. A title and its date do
/// so, too, but are fewer and begin on the left.
fn names_groups(row: &[String]) -> bool {
    let first = row.iter().position(|cell| !cell.is_empty()).unwrap_or_default();
    let has_gap = row[first..].iter().any(String::is_empty);
    let is_name = |cell: &String| !is_value(cell) && !cell.ends_with(':');
    let is_enough = filled(row) > 2 || (filled(row) == 2 && first > 0);
    let mut texts = row.iter().filter(|cell| !cell.is_empty());
    has_gap && is_enough && texts.all(is_name)
}

/// Unique names of columns: repeated names are prefixed with the groups above them.
fn grouped_names(header: &[String], groups: &[String]) -> Option<Vec<String>> {
    let is_repeated =
        |name: &String| !name.is_empty() && header.iter().filter(|other| *other == name).count() > 1;
    if filled(groups) < 2 || !header.iter().any(is_repeated) {
        return None;
    }
    let mut group = "";
    let named = header.iter().enumerate().map(|(column, name)| {
        if let Some(own) = groups.get(column).filter(|own| !own.is_empty()) {
            group = own;
        }
        // Merged cells have the same name in both rows.
        if group == name {
            name.clone()
        } else {
            format!("{} {name}", before_remarks(group)).trim().to_owned()
        }
    });
    Some(named.collect())
}

/// A column's letters, as spreadsheets show them.
pub fn letters(column: usize) -> String {
    let letter = char::from(b'A' + (column % 26) as u8);
    match column / 26 {
        0 => letter.to_string(),
        more => letters(more - 1) + &letter.to_string(),
    }
}

#[cfg(test)]
mod tests;
