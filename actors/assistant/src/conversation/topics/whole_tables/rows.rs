//! The rows of a table as its server returns them, and as people read them: keys are replaced by the names of the rows that they refer to. Pure.

use std::borrow::Cow;
use std::collections::HashMap;

use serde_json::{Map, Value};

use crate::conversation::topics::columns::{Column, Table};
use crate::conversation::topics::{joins, row_changes};
use crate::documents::tables::markdown::{cells, is_rule, push_row, push_rule};
use crate::nouns;
use crate::router::index::analysis;

/// Words in the names of columns that have a part of a person's name.
const NAME_PARTS: &[&str] = &["family", "first", "forename", "given", "last", "surname"];

/// A table with all of its rows.
#[derive(Debug, Clone, PartialEq)]
pub(in crate::conversation::topics) struct WholeTable {
    pub table: Table,
    /// As the server has them.
    pub rows: Vec<Map<String, Value>>,
    /// The names of the columns for people …
    pub names: Vec<String>,
    /// … and what each row has there.
    pub cells: Vec<Vec<String>>,
}

impl WholeTable {
    /// The table with the rows of a result; nothing if it has none.
    pub fn read(name: &str, rows: Value) -> Option<Self> {
        let Value::Array(rows) = rows else { return None };
        let row = |row| match row {
            Value::Object(row) => Some(row),
            _ => None,
        };
        let rows: Vec<Map<String, Value>> = rows.into_iter().map(row).collect::<Option<_>>()?;
        let column = |name: &String| Column {
            name: name.clone(),
            kind: kind(name, &rows).to_owned(),
        };
        let columns = rows.first()?.keys().map(column).collect();
        Some(Self {
            table: Table {
                name: name.to_owned(),
                columns,
                source: None,
            },
            rows,
            names: Vec::new(),
            cells: Vec::new(),
        })
    }

    /// The first table of a Markdown text. Its values are texts.
    pub fn of_markdown(name: &str, text: &str) -> Option<Self> {
        let lines = text.lines().skip_while(|line| !line.starts_with('|'));
        let lines = lines.take_while(|line| line.starts_with('|'));
        let mut lines = lines.filter(|line| !is_rule(line));
        let names = cells(lines.next()?);
        let row = |line: &str| {
            let mut values = cells(line).into_iter();
            let value = |name: &Cow<'_, str>| {
                let value = values.next().unwrap_or_default();
                (name.clone().into_owned(), Value::String(value.into_owned()))
            };
            Value::Object(names.iter().map(value).collect())
        };
        Self::read(name, Value::Array(lines.map(row).collect()))
    }

    /// The tables of a database with the names of the rows that their keys refer to.
    pub fn with_names(mut all: Vec<Self>) -> Vec<Self> {
        let tables: Vec<Table> = all.iter().map(|whole| whole.table.clone()).collect();
        let in_words: Vec<(Vec<String>, Vec<Vec<String>>)> =
            all.iter().map(|whole| whole.in_words(&tables, &all)).collect();
        for (whole, (names, cells)) in all.iter_mut().zip(in_words) {
            whole.names = names;
            whole.cells = cells;
        }
        all
    }

    /// The names of the columns and the cells for people.
    fn in_words(&self, tables: &[Table], all: &[Self]) -> (Vec<String>, Vec<Vec<String>>) {
        let mut names = Vec::new();
        let mut cells = vec![Vec::new(); self.rows.len()];
        for column in &self.table.columns {
            let referred = ReferredNames::of(column, &self.table, tables, all);
            let value = |row: &Map<String, Value>| plain(row.get(&column.name));
            let is_flag = self.is_flag(column);
            for (row, cells) in self.rows.iter().zip(&mut cells) {
                let value = value(row);
                let label = referred.as_ref().and_then(|referred| referred.names.get(&value));
                let flag = match value.as_str() {
                    "0" if is_flag => Some("no"),
                    "1" if is_flag => Some("yes"),
                    _ => None,
                };
                let said = label.cloned().or_else(|| flag.map(str::to_owned));
                cells.push(said.unwrap_or(value));
            }
            let name = || analysis::spaced(&column.name).to_lowercase();
            names.push(referred.map_or_else(name, |referred| referred.noun));
        }
        (names, cells)
    }

    /// The rows as the server has them, but with the names of the rows that their keys refer to; nothing if they refer to none of these tables.
    pub fn with_names_for_keys(&self, all: &[Self]) -> Option<Value> {
        let tables: Vec<Table> = all.iter().map(|whole| whole.table.clone()).collect();
        let columns = &self.table.columns;
        let referred = columns.iter().map(|column| {
            let is_taken = |noun: &str| columns.iter().any(|other| other != column && other.name == noun);
            let referred = ReferredNames::of(column, &self.table, &tables, all);
            referred.filter(|referred| !is_taken(&referred.noun))
        });
        let referred: Vec<Option<ReferredNames>> = referred.collect();
        if referred.iter().all(Option::is_none) {
            return None;
        }
        let named = |row: &Map<String, Value>| {
            let cells = columns.iter().zip(&referred).filter_map(|(column, referred)| {
                let value = row.get(&column.name)?;
                Some(match referred {
                    Some(referred) => {
                        let name = referred.name(value).cloned().map(Value::String);
                        (referred.noun.clone(), name.unwrap_or_else(|| value.clone()))
                    }
                    None => (column.name.clone(), value.clone()),
                })
            });
            Value::Object(cells.collect())
        };
        Some(Value::Array(self.rows.iter().map(named).collect()))
    }

    /// The table with some of its rows only.
    pub fn with_rows(&self, rows: &[usize]) -> Self {
        Self {
            table: self.table.clone(),
            rows: rows.iter().map(|row| self.rows[*row].clone()).collect(),
            names: self.names.clone(),
            cells: rows.iter().map(|row| self.cells[*row].clone()).collect(),
        }
    }

    /// The column with the time of day at which the rows begin, whatever it is called; nothing if several have times.
    pub fn time_column(&self) -> Option<usize> {
        let has_times = |place: &usize| {
            let cells = self.cells.iter().filter_map(|cells| cells.get(*place));
            let mut filled = cells.filter(|cell| !cell.is_empty()).peekable();
            filled.peek().is_some() && filled.all(|cell| minute_of_day(cell).is_some())
        };
        let mut found = (0..self.table.columns.len()).filter(has_times);
        let first = found.next()?;
        found.next().is_none().then_some(first)
    }

    /// What each row has, and what the rows have that it refers to: an order with the town of its customer.
    pub fn with_parents(&self, all: &[Self]) -> Vec<Vec<String>> {
        let tables: Vec<Table> = all.iter().map(|whole| whole.table.clone()).collect();
        let mut cells = self.cells.clone();
        for column in &self.table.columns {
            let Some((parent, key)) = joins::referred(column, &self.table, &tables) else {
                continue;
            };
            let Some(parent) = all.iter().find(|whole| whole.table.name == parent.name) else {
                continue;
            };
            let rows = parent.rows.iter().map(|row| plain(row.get(key)));
            let parents: HashMap<String, &Vec<String>> = rows.zip(&parent.cells).collect();
            for (row, cells) in self.rows.iter().zip(&mut cells) {
                let more = parents.get(&plain(row.get(&column.name)));
                cells.extend(more.into_iter().flat_map(|more| more.iter().cloned()));
            }
        }
        cells
    }

    /// What the rows are called, by their values in a column.
    pub fn labels(&self, key: &str) -> HashMap<String, String> {
        let is_part = |column: &&Column| column.is_text() && column.has_word(NAME_PARTS);
        let mut columns: Vec<&Column> = self.table.columns.iter().filter(is_part).collect();
        if columns.len() != 2 {
            columns = self.table.label().into_iter().collect();
        }
        let label = |row: &Map<String, Value>| {
            let parts = columns.iter().map(|column| plain(row.get(&column.name)));
            parts.collect::<Vec<_>>().join(" ").trim().to_owned()
        };
        let labels = self.rows.iter().map(|row| (plain(row.get(key)), label(row)));
        labels
            .filter(|(key, label)| !key.is_empty() && !label.is_empty())
            .collect()
    }

    /// Whether a column says yes or no in all rows: `paid INTEGER` may have amounts.
    pub fn is_flag(&self, column: &Column) -> bool {
        let is_answer = |value: String| matches!(value.as_str(), "" | "0" | "1" | "no" | "yes");
        let mut values = self.rows.iter().map(|row| plain(row.get(&column.name)));
        column.is_flag() && values.all(is_answer)
    }

    /// Whether exactly one row has this value in a column. As in some databases, case and outer spaces of texts don't matter.
    pub fn has_once(&self, column: &str, value: &Value) -> bool {
        let wanted = plain(Some(value)).to_lowercase();
        let values = self.rows.iter().map(|row| plain(row.get(column)).to_lowercase());
        values.filter(|value| *value == wanted).count() == 1
    }

    /// The table as Markdown, with or without the column that identifies its rows.
    pub fn as_markdown(&self, has_key: bool) -> String {
        let key = row_changes::key(&self.table).filter(|_| !has_key);
        let columns = self.table.columns.iter().enumerate();
        let shown = columns.filter(|(_, column)| Some(*column) != key);
        let shown: Vec<usize> = shown.map(|(place, _)| place).collect();
        let mut text = String::from("\n");
        let row = |cells: &[String]| -> Vec<String> {
            let cells = shown.iter().filter_map(|place| cells.get(*place));
            cells.cloned().collect()
        };
        push_row(&mut text, row(&self.names).iter().map(String::as_str));
        push_rule(&mut text, shown.len());
        for cells in &self.cells {
            push_row(&mut text, row(cells).iter().map(String::as_str));
        }
        text
    }
}

/// The names of the rows that a column refers to.
#[derive(Debug)]
pub(in crate::conversation::topics) struct ReferredNames {
    /// What such a row is called: "customer".
    pub noun: String,
    /// By the keys of the rows.
    names: HashMap<String, String>,
}

impl ReferredNames {
    /// Nothing if the column refers to none of these tables. `tables` are those of `all`.
    pub fn of(column: &Column, table: &Table, tables: &[Table], all: &[WholeTable]) -> Option<Self> {
        let (parent, key) = joins::referred(column, table, tables)?;
        let parent = all.iter().find(|whole| whole.table.name == parent.name)?;
        Some(Self {
            noun: nouns::singular(&parent.table.name),
            names: parent.labels(key),
        })
    }

    /// The name of the row with this key.
    pub fn name(&self, key: &Value) -> Option<&String> {
        self.names.get(&plain(Some(key)))
    }
}

/// The minutes from midnight to a time such as "16:15"; nothing for other texts.
pub(in crate::conversation::topics) fn minute_of_day(cell: &str) -> Option<u16> {
    let (hour, rest) = cell.split_once(':')?;
    let (minute, seconds) = rest.split_once(':').unwrap_or((rest, "00"));
    let is_time = hour.len() <= 2 && minute.len() == 2 && seconds.len() == 2;
    let number = |text: &str, limit: u16| text.parse::<u16>().ok().filter(|number| *number < limit);
    number(seconds, 60).filter(|_| is_time)?;
    Some(60 * number(hour, 24)? + number(minute, 60)?)
}

/// The type of a column by its values.
fn kind(name: &str, rows: &[Map<String, Value>]) -> &'static str {
    let values = rows.iter().filter_map(|row| row.get(name));
    let values: Vec<&Value> = values.filter(|value| !value.is_null()).collect();
    match values.as_slice() {
        [] => "text",
        values if values.iter().all(|value| value.is_i64() || value.is_u64()) => "integer",
        values if values.iter().all(|value| value.is_number()) => "real",
        values if values.iter().all(|value| value.is_boolean()) => "boolean",
        _ => "text",
    }
}

/// A value as people write it; empty if there is none.
fn plain(value: Option<&Value>) -> String {
    match value {
        None | Some(Value::Null) => String::new(),
        Some(Value::String(text)) => text.trim().to_owned(),
        Some(Value::Bool(true)) => "yes".to_owned(),
        Some(Value::Bool(false)) => "no".to_owned(),
        Some(other) => other.to_string(),
    }
}
