//! Which documents an SQL statement needs, and their tables in words.

pub(crate) mod naming;
pub(crate) mod result_tables;
pub(crate) mod table_list;

use std::fmt::Write;
use std::sync::Arc;

use serde::Serialize;
use serde_json::Value;
use troupe_protocol::access::Principal;
use troupe_protocol::document::{DocumentId, StaleReason, cited_address};
use troupe_protocol::text::shortened;
use troupe_reading::sql::query::RowLimit;

use self::naming::{StatementNames, TableDocument, named};
use super::error::DocumentError;
use super::handle::DocumentsHandle;
use super::record::ProcessingStage;
use super::view::DocumentEntry;
use crate::querying::result_tables::ResultTables;
use crate::querying::table_list::TableListing;
use crate::view::NamePrecedence;
use troupe_reading::Kind;
use troupe_reading::sql::database::Database;
use troupe_reading::sql::names;
use troupe_reading::sql::names::quoted;
use troupe_reading::sql::query::{self, QueryError, Rows};
use troupe_reading::sql::query::{Bound, QUERY_TIMEOUT};
use troupe_runtime::Deadline;

/// What a language model reads beside a doubt about a table on a page.
pub const CHECK_THE_PAGE: &str =
    "Check an uncertain table of a PDF with look_at_picture and its `page`, or tell the user of the doubt.";

/// Documents that one statement may name.
const DOCUMENTS_MAX: usize = 64;
/// Size of the files that are loaded to list the tables of all documents. Further documents are only named.
const LISTED_FILES_BYTES_MAX: u64 = 32 * 1024 * 1024;
/// Length of the descriptions in a list of tables.
pub(super) const LIST_BYTES_MAX: usize = 20_000;
/// Names that a list or an error gives.
const NAMES_MAX: usize = 100;
/// Rows that a description shows, and the length of their cells.
const ROWS_SHOWN: usize = 3;
const CELL_CHARS_MAX: usize = 60;

/// Where the rows of a table come from.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct TableSource {
    pub table: String,
    /// Nothing for the result of a tool.
    pub document_id: Option<DocumentId>,
    /// The name of the document or the result.
    pub name: String,
    pub address: Option<String>,
    pub sheet: Option<String>,
    pub page: Option<u32>,
    /// Only for a table that continues over pages.
    pub last_page: Option<u32>,
    /// How the table differs from the document.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    pub stale: Option<StaleReason>,
}

impl std::fmt::Display for TableSource {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "Table {} is from {}",
            quoted(&self.table),
            self.address.as_deref().map_or(self.name.as_str(), cited_address)
        )?;
        match (&self.sheet, self.page, self.last_page) {
            (Some(sheet), ..) => write!(f, ", sheet {sheet}.")?,
            (None, Some(page), Some(last)) => write!(f, ", pages {page} to {last}.")?,
            (None, Some(page), None) => write!(f, ", page {page}.")?,
            (None, None, _) => write!(f, ".")?,
        }
        self.notes.iter().try_for_each(|note| write!(f, " {note}"))
    }
}

/// A document, with the part of its tables' names that stands for it.
pub(super) type QueriedDocument = (String, Arc<DocumentEntry>);

fn may_have_tables(entry: &DocumentEntry) -> bool {
    !matches!(entry.record.kind(), Kind::Text | Kind::Picture)
        && !matches!(entry.record.stage, ProcessingStage::Failed { .. })
        && entry
            .record
            .derived()
            .is_none_or(|derived| derived.has_tables != Some(false))
}

/// The first of some names.
fn listed(names: impl Iterator<Item = String>) -> String {
    let mut names: Vec<String> = names.take(NAMES_MAX + 1).collect();
    if let Some(last) = names.get_mut(NAMES_MAX) {
        "…".clone_into(last);
    }
    names.join(", ")
}

/// The tables that a statement may have meant, if SQLite has missed a short name that fits several documents.
fn candidates_for(reason: &str, files: &[TableDocument]) -> Option<String> {
    let table = reason
        .strip_prefix("no such table: ")?
        .split_whitespace()
        .next()?
        .to_lowercase();
    let short_name = names::file_in(&table);
    let sheet = &table[short_name.len()..];
    if files.iter().any(|file| file.listed_name == short_name) {
        return None;
    }
    let fitting = files.iter().filter(|file| file.short_name == short_name);
    Some(listed(
        fitting.map(|file| quoted(&format!("{}{sheet}", file.listed_name))),
    ))
    .filter(|names| !names.is_empty())
}

/// The whole addresses, if SQLite has missed a table that is named by the end of one.
fn addresses_for(reason: &str, files: &[TableDocument]) -> Option<String> {
    let end = format!("/{}", reason.strip_prefix("no such table: ")?);
    let addresses = files.iter().map(|file| file.entry.record.address());
    let fitting = addresses.filter(|address| address.ends_with(&end));
    Some(listed(fitting.map(|address| quoted(&address)))).filter(|names| !names.is_empty())
}

/// Lists and queries the tables of documents.
#[derive(Clone, Copy)]
pub struct DocumentTables<'a> {
    pub(crate) documents: &'a DocumentsHandle,
}

impl DocumentTables<'_> {
    /// Runs a statement over the tables that it names: those of these results, and of these documents or any that the principal may
    /// read.
    ///
    /// # Errors
    /// When the statement is refused or invalid, or a document cannot be read.
    pub async fn query(
        self,
        sql: &str,
        documents: &[DocumentId],
        results: Vec<ResultTables>,
        limit: RowLimit,
        principal: &Principal,
        deadline: Deadline,
    ) -> Result<(Rows, Vec<TableSource>), DocumentError> {
        let documents = self.read_versions(documents, principal, deadline).await?;
        let mut entries = self.with_tables(principal);
        entries.retain(|(_, entry)| documents.is_empty() || documents.contains(&entry.record.id));
        let files = named(entries);
        let statement_names = StatementNames::of(sql);
        let mut needed = statement_names.of_documents(&files);
        // An exported result may come back as a document with its name.
        needed.retain(|(name, _)| results.iter().all(|result| result.name != *name));
        if needed.len() > DOCUMENTS_MAX {
            let reason = format!(
                "the query names {} documents; the limit is {DOCUMENTS_MAX}",
                needed.len()
            );
            return Err(QueryError::Invalid(reason).into());
        }
        let mut loaded: Vec<_> = results.into_iter().flat_map(|result| result.tables).collect();
        for file in &needed {
            let mut tables = self.tables_of(file, principal, deadline).await?;
            if files.iter().filter(|other| other.short_name == file.0).count() > 1 {
                let note = "Other documents have this name, too. To choose one, put its ID into `documents`.";
                tables
                    .iter_mut()
                    .for_each(|(_, source)| source.notes.push(note.to_owned()));
            }
            loaded.extend(tables);
        }
        let is_used = |(table, _): &&(Bound, TableSource)| statement_names.has_table(&table.name);
        let (used, sources): (Vec<Bound>, Vec<TableSource>) = loaded.iter().filter(is_used).cloned().unzip();
        let statement = sql.to_owned();
        let tables = used.clone();
        let job = move || query::run_up_to(&statement, &tables, QUERY_TIMEOUT, limit);
        let reason = match self.documents.shared.databases.run(job).await {
            Ok(rows) => return Ok((rows, sources)),
            Err(QueryError::Invalid(reason)) => reason,
            Err(refusal) => return Err(refusal.into()),
        };
        let help = if let Some(candidates) = candidates_for(&reason, &files) {
            format!("The name fits several documents; use one of these: {candidates}")
        } else if let Some(addresses) = addresses_for(&reason, &files) {
            format!("A table's address begins with its collection: {addresses}")
        } else if reason.starts_with("no such table") {
            let is_other = |file: &&TableDocument| {
                needed
                    .iter()
                    .all(|(_, loaded)| loaded.record.id != file.entry.record.id)
                    && (file.entry.record.passing_until.is_none() || !documents.is_empty())
            };
            let others = files
                .iter()
                .filter(is_other)
                .map(|file| quoted(&file.listed_name));
            match listed(loaded.iter().map(|(table, _)| quoted(&table.name)).chain(others)) {
                names if names.is_empty() => "No document has a table".to_owned(),
                names => format!("Omit `sql` to list the tables: {names}"),
            }
        } else if reason.starts_with("no such column") && !used.is_empty() {
            let of_table = |table: &Bound| {
                let columns = table.table().columns.iter().map(|(name, _)| quoted(name));
                format!("Columns of {}: {}", quoted(&table.name), listed(columns))
            };
            used.iter().map(of_table).collect::<Vec<_>>().join(". ")
        } else {
            "Use the SQL of SQLite, with names in double quotes and texts in single quotes".to_owned()
        };
        Err(QueryError::Invalid(format!("{reason}. {help}")).into())
    }

    /// The tables of these documents, or of all that the principal may search.
    ///
    /// # Errors
    /// When a document cannot be read.
    pub async fn list(
        self,
        documents: &[DocumentId],
        principal: &Principal,
        deadline: Deadline,
    ) -> Result<TableListing, DocumentError> {
        self.describe(
            documents,
            |table| table.listed_name.clone(),
            LIST_BYTES_MAX,
            principal,
            deadline,
        )
        .await
    }

    /// As [`list`](Self::list), with these names and in about so many bytes.
    pub(super) async fn describe(
        self,
        documents: &[DocumentId],
        name_of: fn(&TableDocument) -> String,
        bytes_max: usize,
        principal: &Principal,
        deadline: Deadline,
    ) -> Result<TableListing, DocumentError> {
        let documents = self.read_versions(documents, principal, deadline).await?;
        let mut files: Vec<QueriedDocument> = named(self.with_tables(principal))
            .into_iter()
            .map(|file| (name_of(&file), file.entry))
            .collect();
        files.retain(|(_, entry)| {
            if documents.is_empty() {
                entry.record.passing_until.is_none()
            } else {
                documents.contains(&entry.record.id)
            }
        });
        let mut text = String::new();
        let mut file_bytes = 0;
        let mut other_tables = Vec::new();
        let mut other_files = Vec::new();
        let mut listing = TableListing::default();
        for file in &files {
            let record = &file.1.record;
            let is_cheap =
                file.1.text().is_some() && file_bytes + record.size_bytes <= LISTED_FILES_BYTES_MAX;
            if text.len() >= bytes_max || (documents.is_empty() && !is_cheap) {
                other_files.push(record.cited_name());
                continue;
            }
            file_bytes += record.size_bytes;
            listing.documents.push(record.id);
            for (table, source) in self.tables_of(file, principal, deadline).await? {
                self.add_to_listing(&mut listing, &file.1, table.table(), &source)
                    .await?;
                if text.len() >= bytes_max {
                    other_tables.push(quoted(&table.name));
                    continue;
                }
                let room = bytes_max - text.len();
                let job = move || described(table, &source, room);
                text.push_str(&self.documents.shared.databases.run(job).await?);
            }
        }
        if !other_tables.is_empty() {
            let names = listed(other_tables.into_iter());
            let _ = writeln!(
                text,
                "Further tables, whose columns `SELECT * … LIMIT 3` shows: {names}"
            );
        }
        listing.is_cut = !other_files.is_empty();
        if listing.is_cut {
            let names = listed(other_files.into_iter());
            let _ = writeln!(text, "Name these in `documents` to see their tables: {names}");
        }
        listing.text = Some(text.trim_end().to_owned()).filter(|text| !text.is_empty());
        Ok(listing)
    }

    /// The present versions of these documents, once they are read.
    async fn read_versions(
        self,
        documents: &[DocumentId],
        principal: &Principal,
        deadline: Deadline,
    ) -> Result<Vec<DocumentId>, DocumentError> {
        let mut present = Vec::new();
        for id in documents {
            let (entry, _) = self.documents.text_of(*id, principal, deadline).await?;
            present.push(entry.record.id);
        }
        Ok(present)
    }

    fn with_tables(self, principal: &Principal) -> Vec<(NamePrecedence, Arc<DocumentEntry>)> {
        let mut entries = self.documents.view().nameable(principal);
        entries.retain(|(_, entry)| may_have_tables(entry));
        entries
    }

    async fn tables_of(
        self,
        (file, entry): &QueriedDocument,
        principal: &Principal,
        deadline: Deadline,
    ) -> Result<Vec<(Bound, TableSource)>, DocumentError> {
        let (entry, text) = self
            .documents
            .text_of(entry.record.id, principal, deadline)
            .await?;
        let database = match self.documents.shared.databases.get(&text) {
            Some(database) => database,
            None => {
                let bytes = self
                    .documents
                    .shared
                    .tools
                    .files
                    .get_derived(&text, deadline)
                    .await?;
                let shared = Arc::clone(&self.documents.shared);
                let load = move || {
                    let database = Arc::new(Database::of(&String::from_utf8_lossy(&bytes))?);
                    shared.databases.put(text, Arc::clone(&database));
                    Ok(database)
                };
                self.documents.shared.databases.run(load).await?
            }
        };
        let has_sheets = entry.record.is_sheet() && entry.record.kind() != Kind::Csv;
        let sheets = database.tables.iter().map(|table| table.heading.as_deref());
        let sheets: Vec<Option<&str>> = sheets
            .map(|sheet| if has_sheets { sheet } else { None })
            .collect();
        let bound = |(number, name): (usize, String)| {
            let table = &database.tables[number];
            let mut notes = table.with_pages(&table.notes, |at| entry.page_at(at));
            if entry.record.kind() == Kind::Pdf && !table.unsure.is_empty() {
                notes.push(CHECK_THE_PAGE.to_owned());
            }
            let page = entry.page_at(table.at);
            let source = TableSource {
                table: name.clone(),
                document_id: Some(entry.record.id),
                name: entry.record.title().to_owned(),
                address: Some(entry.record.address()),
                sheet: sheets[number].map(str::to_owned),
                page,
                last_page: entry
                    .page_at(table.last_part_at)
                    .filter(|last| Some(*last) != page),
                notes: [notes, entry.record.notes()].concat(),
                stale: entry.record.stale,
            };
            let database = Arc::clone(&database);
            (
                Bound {
                    name,
                    database,
                    number,
                },
                source,
            )
        };
        let names = names::of_tables(file, &sheets);
        Ok(names.into_iter().enumerate().map(bound).collect())
    }
}

/// A table with its columns and, if they fit into so many bytes, its first rows. Blocks.
pub(super) fn described(bound: Bound, source: &TableSource, bytes_max: usize) -> Result<String, QueryError> {
    let text = format!("{source}\n{}\n", bound.table().describe());
    let sql = format!("SELECT * FROM {} LIMIT {ROWS_SHOWN}", quoted(&bound.name));
    // A table with a very long cell is listed, too.
    let mut first = query::run(&sql, &[bound], QUERY_TIMEOUT).unwrap_or_default();
    for value in first.rows.iter_mut().flatten() {
        if let Value::String(cell) = value {
            *cell = shortened(cell, CELL_CHARS_MAX);
        }
    }
    let rows = first.as_markdown();
    Ok(
        if !first.rows.is_empty() && text.len() + rows.len() <= bytes_max {
            format!("{text}First rows:\n{rows}\n")
        } else {
            text + "\n"
        },
    )
}
