//! The tables of a tool's result: for statements, for a chart, and as a file.

use std::sync::Arc;

use serde_json::Value;
use troupe_protocol::conversation::ResultRows;
use troupe_reading::sql::columns::ColumnType;
use troupe_reading::sql::names::quoted;
use troupe_reading::sql::query::{self, Bound, QUERY_TIMEOUT, QueryError};

use super::table_list::bound_as;
use super::{LIST_BYTES_MAX, TableSource, described};
use crate::error::DocumentError;
use crate::handle::DocumentsContext;
use troupe_tools::results::table::TableText;
use troupe_tools::results::value_of;

/// The tables of a result, loaded.
pub struct ResultTables {
    pub(crate) name: String,
    pub(crate) tables: Vec<(Bound, TableSource)>,
    pub is_truncated: bool,
}

/// The rows of a result as a file.
pub struct CsvFile {
    pub name: String,
    pub bytes: Vec<u8>,
}

fn no_table(name: &str) -> QueryError {
    QueryError::Invalid(format!(
        "result {name} has no rows, or is not one table (a list of objects, JSON lines, CSV or a Markdown table)"
    ))
}

fn text_of(name: &str, result: &Value) -> Result<TableText, QueryError> {
    let text = TableText::read(result, &value_of(result));
    let text = text.map_err(|error| QueryError::Invalid(format!("in result {name}, {error}")))?;
    text.ok_or_else(|| no_table(name))
}

/// Reads the results of tools as tables.
#[derive(Clone, Copy)]
pub struct ResultQueries<'a> {
    pub(crate) shared: &'a Arc<DocumentsContext>,
}

impl ResultQueries<'_> {
    /// Loads the tables of a whole `CallToolResult`. `name` is valid in SQL.
    ///
    /// # Errors
    /// When the result has no table.
    pub async fn tables(self, name: String, result: Value) -> Result<ResultTables, DocumentError> {
        let shared = Arc::clone(self.shared);
        let job = move || {
            let text = text_of(&name, &result)?;
            let database = shared.databases.of_text(&text.markdown, text.layout)?;
            if database.tables.is_empty() {
                return Err(no_table(&name));
            }
            let mut tables = Vec::new();
            for bound in bound_as(&name, &database) {
                let source = TableSource {
                    table: bound.name.clone(),
                    document_id: None,
                    address: None,
                    name: format!("the tool result {name}"),
                    sheet: None,
                    page: None,
                    last_page: None,
                    notes: [&text.notes[..], &bound.table().notes[..]].concat(),
                    stale: None,
                };
                tables.push((bound, source));
            }
            Ok(ResultTables {
                name,
                tables,
                is_truncated: text.is_truncated,
            })
        };
        Ok(self.shared.databases.run(job).await?)
    }

    /// The tables of these results, with their columns and first rows.
    ///
    /// # Errors
    /// When the rows cannot be read.
    pub async fn describe(self, results: Vec<ResultTables>) -> Result<String, DocumentError> {
        let job = move || {
            let mut text = String::new();
            for (table, source) in results.into_iter().flat_map(|result| result.tables) {
                let Some(room) = LIST_BYTES_MAX.checked_sub(text.len()) else {
                    return Ok(text + "Further tables are left out.\n");
                };
                text += &described(table, &source, room)?;
            }
            Ok(text)
        };
        Ok(self.shared.databases.run(job).await?)
    }

    /// The first rows of a result, with the types that statements see.
    ///
    /// # Errors
    /// When the result is not one table.
    pub async fn rows(self, name: &str, result: Value) -> Result<ResultRows, DocumentError> {
        let loaded = self.tables(name.to_lowercase(), result).await?;
        let job = move || {
            let [(bound, _)] = loaded.tables.as_slice() else {
                return Err(no_table(&loaded.name));
            };
            let mut selected = Vec::new();
            let mut columns = Vec::new();
            // The first column is the number of the row.
            for (name, kind) in bound.table().columns.iter().skip(1) {
                selected.push(quoted(name));
                columns.push(match kind {
                    ColumnType::Number { unit, .. } if !unit.is_empty() => format!("{name} ({unit})"),
                    _ => name.clone(),
                });
            }
            let sql = format!("SELECT {} FROM {}", selected.join(", "), quoted(&bound.name));
            let first = query::run(&sql, std::slice::from_ref(bound), QUERY_TIMEOUT)?;
            Ok(ResultRows {
                columns,
                rows: first.rows,
                truncated: first.is_cut || loaded.is_truncated,
            })
        };
        Ok(self.shared.databases.run(job).await?)
    }

    /// All rows of a result. CSV has no place for a note, so the name of the file says if the result is truncated.
    ///
    /// # Errors
    /// When the result is not one table.
    pub async fn csv(self, name: String, result: Value) -> Result<CsvFile, DocumentError> {
        let job = move || {
            let text = text_of(&name, &result)?;
            let ending = if text.is_truncated { "-truncated" } else { "" };
            Ok(CsvFile {
                bytes: text.as_csv().ok_or_else(|| no_table(&name))?,
                name: format!("{name}{ending}.csv"),
            })
        };
        Ok(self.shared.databases.run(job).await?)
    }
}
