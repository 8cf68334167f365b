//! Tables as the translator sees them, whatever their source.
//!
//! # Layout
//! - here: sources, tables, columns and results
//! - `listing`: tables from the result of `query_tables`; `survey`: what their cells are
//! - [`names`]: words for tables, columns and values

mod listing;
pub mod names;
mod survey;

use std::sync::Arc;

use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use troupe_protocol::text::escape_markdown;
use troupe_router::responder::ReadCall;

pub use listing::{ROW, listed};
pub use survey::day;
pub use troupe_documents::quoted_sql_name as quoted;

use crate::asking::{Unread, only};

/// What runs a `SELECT` in the dialect of SQLite.
pub trait Source: Send + Sync {
    fn select<'a>(&'a self, sql: &'a str) -> BoxFuture<'a, Result<Rows, Unread>>;
}

#[derive(Debug, Clone, Default)]
pub struct Rows {
    /// The values in the order of the statement's columns, which have different names.
    pub rows: Vec<Vec<Value>>,
    /// Whether the statement has more rows.
    pub is_cut: bool,
    /// The call that an answer cites.
    pub read: Option<ReadCall>,
}

#[derive(Clone)]
pub struct Table<'a> {
    pub source: Arc<dyn Source + 'a>,
    /// What follows `FROM`: a quoted name, or a subquery in brackets.
    pub from: String,
    /// What says what the rows are: the name of the table, or those of its file, folder and sheet.
    pub title: String,
    /// As an answer cites it, not escaped: "orders.xlsx, sheet May", "table books of shop".
    pub origin: String,
    /// The ID of its document, if it is in one.
    pub document: String,
    pub columns: Vec<Column>,
    /// Whether the question names the table or its file. A question for a figure that is not understood then ends here.
    pub is_named: bool,
    /// Whether it is attached or was asked about last, so that a question need not have any of its words.
    pub is_alone: bool,
    /// What every answer says about how the cells were read.
    pub notes: Vec<String>,
    /// Why no figure is computed from it: the doubts about its names or its extent, with their pages.
    pub unsure: Vec<String>,
    /// The rows with totals that were left out, with a value for each column.
    pub totals: Vec<Vec<Value>>,
    /// The rows with the total of only a part, as quotations.
    pub subtotals: Vec<String>,
    /// The number of rows, after the survey.
    pub rows: usize,
    /// The tables of its file whose rows it has together.
    pub parts: usize,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Column {
    /// As in SQL, without quotes. Underscores and camel case separate words.
    pub name: String,
    pub kind: Kind,
    /// That of the cells, or the one in the name: "€", "kg".
    pub unit: String,
    /// Whether it is left out of rows and never named, like the number of the row or a key that a join has resolved.
    pub is_hidden: bool,
    /// The column that has the text of the cells that are not of its kind.
    pub misfits: Option<String>,
    /// A sentence that names a cell which keeps it from being computed, and the cause.
    pub flaw: Option<String>,
    /// After the survey: the cells that are not empty, and how many of them differ.
    pub filled: usize,
    pub distinct: usize,
    /// After the survey: the smallest and the largest value.
    pub range: [Value; 2],
    /// After the survey: its different texts. Of very many, those that are most like words of the question.
    #[serde(skip)]
    pub values: Vec<String>,
    /// After the survey: whether some misfits have digits, so that a sum or an extreme would miss them.
    pub is_mixed: bool,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// The survey makes it `Date` if all cells are ISO dates.
    #[default]
    Text,
    Number,
    /// `2026-05-04`, perhaps with a time behind it.
    Date,
}

/// Why a table gives no answer.
#[derive(Debug, Clone)]
pub enum Miss {
    /// The question is not about this table.
    Unfit,
    /// It is, but a word is unclear. The sentence names it.
    Unclear(String),
    Unread(Unread),
}

impl From<Unread> for Miss {
    fn from(unread: Unread) -> Self {
        Self::Unread(unread)
    }
}

impl Rows {
    /// The rows in a result of `query_tables`.
    pub fn of(result: &Value) -> Self {
        let content = &result["structuredContent"];
        Self {
            rows: Vec::deserialize(&content["rows"]).unwrap_or_default(),
            is_cut: content["truncated"] == true,
            read: None,
        }
    }

    /// A value of the first row.
    pub fn value(&self, column: usize) -> &Value {
        self.rows
            .first()
            .and_then(|row| row.get(column))
            .unwrap_or(&Value::Null)
    }

    /// A count in the first row.
    pub fn count(&self, column: usize) -> usize {
        self.value(column)
            .as_u64()
            .and_then(|count| count.try_into().ok())
            .unwrap_or_default()
    }
}

impl<'a> Table<'a> {
    pub fn new(
        source: Arc<dyn Source + 'a>,
        from: String,
        title: String,
        origin: String,
        columns: Vec<Column>,
    ) -> Self {
        let notes = Vec::new();
        let totals = Vec::new();
        Self {
            source,
            from,
            title,
            origin,
            columns,
            document: String::new(),
            is_named: false,
            is_alone: false,
            notes,
            unsure: Vec::new(),
            totals,
            subtotals: Vec::new(),
            rows: 0,
            parts: 1,
        }
    }

    /// The columns that people see, with their numbers.
    pub fn visible(&self) -> impl Iterator<Item = (usize, &Column)> {
        self.columns
            .iter()
            .enumerate()
            .filter(|(_, column)| !column.is_hidden)
    }

    /// The columns whose names have all words of one of these phrases, in any form. Those with fewer other words come first.
    pub fn called(&self, phrases: &[impl AsRef<str>]) -> Vec<usize> {
        names::called(self, phrases)
    }

    /// The one column that some words of a question name, also by a synonym.
    pub fn column(&self, words: &str) -> Option<usize> {
        names::column(self, words)
    }

    /// The column that says what or who a row is.
    pub fn label(&self) -> Option<usize> {
        names::label(self)
    }

    /// The column with the names of people or firms.
    pub fn person(&self) -> Option<usize> {
        names::people(self).first().copied()
    }

    /// The one column that "how much" means.
    pub fn amount(&self) -> Option<usize> {
        only(names::amounts(self))
    }
}

impl Column {
    pub fn new(name: impl Into<String>, kind: Kind) -> Self {
        Self {
            name: name.into(),
            kind,
            ..Self::default()
        }
    }

    pub fn sql(&self) -> String {
        quoted(&self.name)
    }

    /// The name in an answer.
    pub fn said(&self) -> String {
        escape_markdown(if self.name == ROW { "row" } else { &self.name })
    }

    pub fn refusal(&self) -> Miss {
        let flaw = self.flaw.as_deref().map(escape_markdown);
        flaw.map_or(Miss::Unfit, Miss::Unclear)
    }

    /// Whether no two rows have the same value, so that the column names the rows.
    pub fn is_unique(&self) -> bool {
        self.distinct == self.filled
    }

    /// Whether it has numbers that can be added up: no years, and no numbers of invoices or rooms.
    pub fn is_measure(&self) -> bool {
        names::is_measure(self)
    }
}

/// A text in SQL.
pub fn literal(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

/// A value as text, not escaped; empty for `NULL`.
pub fn plain(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}
