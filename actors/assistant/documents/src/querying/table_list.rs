//! Tables as structured content, and the tables of a text that is no document.

use std::sync::Arc;

use serde_json::{Value, json};
use troupe_protocol::document::DocumentId;
use troupe_reading::sql::columns::ColumnType;
use troupe_reading::sql::database::{Database, Layout, Table};
use troupe_reading::sql::names;
use troupe_reading::sql::query::{self, Bound, QUERY_TIMEOUT, QueryError};
use troupe_reading::{Kind, as_markdown};

use super::TableSource;
use crate::error::DocumentError;
use crate::querying::DocumentTables;
use crate::view::DocumentEntry;

/// Tables of a list that come with the passage in which they begin.
const PASSAGES_MAX: usize = 64;

/// The tables of some documents.
#[derive(Debug, Default)]
pub struct TableListing {
    /// In words; nothing if there are none.
    pub text: Option<String>,
    /// All tables of each document that was loaded.
    pub tables: Vec<Value>,
    /// The documents that were loaded.
    pub documents: Vec<DocumentId>,
    /// Whether further documents may have tables.
    pub is_cut: bool,
}

/// `source`: the names of the table and its file.
fn described(table: &Table, mut source: Value) -> Value {
    let column = |(name, column): &(String, ColumnType)| {
        let (kind, unit) = match column {
            ColumnType::Text => ("text", ""),
            ColumnType::Date => ("date", ""),
            ColumnType::Number { unit, .. } => ("number", unit.as_str()),
        };
        let misfits = table.misfits.iter().find(|(own, _)| own == name);
        let flaw = table.flaws.iter().find(|(own, _)| own == name);
        let [misfits, flaw] = [misfits, flaw].map(|found| found.map(|(_, text)| text));
        json!({ "name": name, "kind": kind, "unit": unit, "misfits": misfits, "flaw": flaw })
    };
    source["columns"] = table.columns.iter().map(column).collect();
    source["heading"] = json!(table.heading);
    source["hidden"] = json!(table.is_hidden);
    source["rows"] = json!(table.rows);
    source["doubts"] = json!(table.doubts);
    source["totals"] = json!(table.totals);
    source["subtotals"] = json!(table.subtotals);
    source
}

/// The tables of a text without sheets, under the names that begin with this one.
pub(crate) fn bound_as(name: &str, database: &Arc<Database>) -> Vec<Bound> {
    let names = names::of_tables(name, &vec![None; database.tables.len()]);
    let bound = |(number, name)| Bound {
        name,
        database: Arc::clone(database),
        number,
    };
    names.into_iter().enumerate().map(bound).collect()
}

impl DocumentTables<'_> {
    pub(crate) async fn add_to_listing(
        self,
        listing: &mut TableListing,
        entry: &DocumentEntry,
        table: &Table,
        source: &TableSource,
    ) -> Result<(), DocumentError> {
        let entry = &self.documents.with_index(entry).await?;
        let mut described = described(table, json!(source));
        let mut doubts = table.with_pages(&table.doubts, |at| entry.page_at(at));
        // A fault in such a file is a fault in its rows.
        if entry.record.kind() == Kind::Csv {
            doubts.extend(entry.record.notes());
        }
        described["doubts"] = json!(doubts);
        if !table.unsure.is_empty() {
            let unsure = table.unsure.iter();
            described["unsure"] = unsure
                .map(|(doubt, at)| doubt.describe(entry.page_at(*at)))
                .collect();
        }
        if let Some(segment) = entry.segment.as_ref()
            && listing.tables.len() < PASSAGES_MAX
        {
            let number = segment.passage_at(table.at as u32);
            described["passage"] = json!(self.documents.searcher().passage(entry, segment, number).await?);
        }
        listing.tables.push(described);
        Ok(())
    }

    /// The structured content of `query_tables` for the text of a CSV file with this name.
    ///
    /// # Errors
    /// When the text has no records, or the statement is refused or invalid.
    pub async fn query_text(
        self,
        name: String,
        csv: String,
        sql: Option<String>,
    ) -> Result<Value, DocumentError> {
        let shared = Arc::clone(&self.documents.shared);
        let job = move || {
            let (text, remarks) =
                as_markdown(&csv).map_err(|error| QueryError::Invalid(error.to_string()))?;
            let database = shared.databases.of_text(&text, Layout::Document)?;
            let tables = bound_as(&names::of_file(&name), &database);
            let Some(sql) = sql else {
                let listed = |bound: &Bound| {
                    let mut listed = described(bound.table(), json!({ "table": bound.name, "name": name }));
                    listed["doubts"] = json!([&bound.table().doubts[..], &remarks[..]].concat());
                    listed
                };
                return Ok(json!({ "tables": tables.iter().map(listed).collect::<Value>() }));
            };
            let result = query::run(&sql, &tables, QUERY_TIMEOUT)?;
            Ok(json!({ "columns": result.columns, "rows": result.rows, "truncated": result.is_cut }))
        };
        Ok(self.documents.shared.databases.run(job).await?)
    }
}
