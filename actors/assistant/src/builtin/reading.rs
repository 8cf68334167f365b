//! The tools that read documents, their tables and large results. They see what the caller may see.

use std::fmt::Write;

use serde::Deserialize;
use serde_json::{Value, json};
use troupe_protocol::access::Principal;
use troupe_protocol::error::Code;

use super::server::{BuiltinServices, failure, refused, said, shown, stopping, structured};
use crate::documents::{DocumentError, DocumentsHandle, Excerpt, Length, Start};
use crate::tools::general::READ_CHARS_DEFAULT;
use troupe_runtime::Deadline;

#[derive(Deserialize)]
pub struct QueryTables {
    sql: Option<String>,
    #[serde(default)]
    documents: Vec<String>,
}

#[derive(Deserialize)]
pub struct ReadDocument {
    document: String,
    #[serde(default)]
    offset: usize,
    length: Option<usize>,
    page: Option<u32>,
}

#[derive(Deserialize)]
pub struct ReadResult {
    result: String,
    #[serde(default)]
    offset: usize,
    length: Option<usize>,
}

#[derive(Deserialize)]
pub struct LookAtPicture {
    document: String,
}

pub async fn tables(
    documents: &DocumentsHandle,
    arguments: QueryTables,
    principal: &Principal,
    deadline: Deadline,
) -> Value {
    let answer = async {
        let ids = documents.find_all(&arguments.documents, principal).await?;
        let Some(sql) = arguments.sql.filter(|sql| !sql.trim().is_empty()) else {
            let listed = documents.list_tables(&ids, principal, deadline).await?;
            let none = "No table was found. read_document shows the text of a document.";
            let mut result = said(listed.text.as_deref().unwrap_or(none));
            // As structured content, a language model would get the list twice.
            result["_meta"] =
                json!({ "troupe/listing": { "tables": listed.tables, "truncated": listed.is_cut } });
            return Ok(result);
        };
        let (result, sources) = documents.query(&sql, &ids, principal, deadline).await?;
        let mut text = result.as_markdown();
        let _ = match (result.rows.len(), result.is_cut) {
            (rows, true) => write!(
                text,
                "\nOnly the first {rows} rows fit. Aggregate, select fewer columns, or go on with LIMIT and OFFSET."
            ),
            (0, false) => write!(text, "\nNo row matches."),
            _ => Ok(()),
        };
        for source in &sources {
            let _ = write!(text, "\n{source}");
        }
        let content = json!({ "columns": result.columns, "rows": result.rows, "truncated": result.is_cut, "sources": sources });
        Ok::<_, DocumentError>(structured(Value::String(text), content))
    };
    answer.await.unwrap_or_else(|error| failure(&error))
}

pub async fn document(
    documents: &DocumentsHandle,
    arguments: ReadDocument,
    principal: &Principal,
    deadline: Deadline,
) -> Value {
    // Some models fill in every argument.
    let start = match (arguments.offset, arguments.page) {
        (0, Some(page)) if page > 1 => Start::Page(page),
        (offset, _) => Start::Offset(offset),
    };
    let length = Length::Chars(arguments.length.unwrap_or(READ_CHARS_DEFAULT));
    let read = async {
        let id = documents.find(&arguments.document, principal).await?;
        documents.read(id, start, length, principal, deadline).await
    };
    match read.await {
        Ok(read) => structured(Value::String(read.in_words()), json!(read.excerpt)),
        Err(error) => failure(&error),
    }
}

pub async fn picture(
    documents: &DocumentsHandle,
    arguments: LookAtPicture,
    principal: &Principal,
    deadline: Deadline,
) -> Value {
    let seen = async {
        let id = documents.find(&arguments.document, principal).await?;
        documents
            .picture(id, READ_CHARS_DEFAULT, principal, deadline)
            .await
    };
    match seen.await {
        Ok(seen) => shown(&seen.text, seen.picture),
        Err(error) => failure(&error),
    }
}

pub async fn result(
    services: &BuiltinServices,
    arguments: ReadResult,
    principal: &Principal,
    deadline: Deadline,
) -> Value {
    let Some((upstreams, conversations)) = (services.upstreams)().zip((services.conversations)()) else {
        return stopping();
    };
    let id = arguments.result.trim().to_owned();
    let of_guard = upstreams.kept_result(&id, principal, deadline).await;
    let (principal, length) = (principal.clone(), arguments.length.unwrap_or(READ_CHARS_DEFAULT));
    let read = move || {
        let whole = match of_guard.map_or_else(
            || conversations.kept_result(&id, &principal),
            |text| Ok(Some(text)),
        ) {
            Ok(Some(whole)) => whole,
            Ok(None) => {
                let reason = format!(
                    "result {id:?} does not exist, has expired or belongs to another caller; repeat the call"
                );
                return refused(Code::NotFound, reason);
            }
            Err(error) => return failure(&error),
        };
        let excerpt = Excerpt::of(&whole, arguments.offset, length);
        let text = format!("[{}]\n{}", excerpt.position("read_result"), excerpt.text);
        // Guards leave a result with structured content as it is; another link would lead nowhere.
        structured(Value::String(text), json!(excerpt))
    };
    let read = tokio::task::spawn_blocking(read).await;
    read.unwrap_or_else(|panic| refused(Code::Internal, panic))
}
