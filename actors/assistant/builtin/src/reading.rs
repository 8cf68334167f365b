//! The tools that read documents, their tables and large results. They see what the caller may see.

use std::fmt::Write;

use serde::Deserialize;
use serde_json::value::to_raw_value;
use serde_json::{Value, json};
use troupe_policy::guards::{with_notice, with_structured_notice};
use troupe_protocol::access::Principal;
use troupe_protocol::error::Code;
use troupe_protocol::jsonrpc::RawReply;
use troupe_runtime::blocking;

use super::results;
use super::server::{BuiltinServices, failure, refused, said, shown, structured};
use troupe_conversation::is_result_name;
use troupe_documents::{
    DocumentError, DocumentsHandle, Excerpt, ExcerptLength, ExcerptStart, QueryError, ResultTables,
};
use troupe_runtime::Deadline;
use troupe_tools::general::READ_CHARS_DEFAULT;
use troupe_tools::results::TEXT_IS_COMPLETE;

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
    page: Option<u32>,
}

pub async fn tables(
    services: &BuiltinServices,
    arguments: QueryTables,
    principal: &Principal,
    deadline: Deadline,
) -> Value {
    let (named, files): (Vec<String>, Vec<String>) = arguments
        .documents
        .into_iter()
        .partition(|name| is_result_name(name));
    let sql = arguments.sql.filter(|sql| !sql.trim().is_empty());
    let names = sql.as_deref().map_or(named, results::names_in);
    let (results, unknown) = match results::tables(services, names, principal, deadline).await {
        Ok(found) => found,
        Err(failed) => return failed,
    };
    let documents = &services.documents;
    let answer = match (sql, &unknown) {
        (Some(sql), _) => query(documents, &sql, &files, results, principal, deadline).await,
        (None, Some(failed)) => return failed.clone(),
        (None, None) => list(documents, &files, results, principal, deadline).await,
    };
    match (answer, unknown) {
        (Ok(result), _) => result,
        (Err(DocumentError::Query(QueryError::Invalid(reason))), Some(failed))
            if reason.starts_with("no such table: r_") =>
        {
            failed
        }
        (Err(error), _) => failure(&error),
    }
}

async fn list(
    documents: &DocumentsHandle,
    files: &[String],
    results: Vec<ResultTables>,
    principal: &Principal,
    deadline: Deadline,
) -> Result<Value, DocumentError> {
    let mut text = String::new();
    if !results.is_empty() {
        text = documents.describe_results(results).await?;
        if files.is_empty() {
            return Ok(said(text.trim_end()));
        }
    }
    let ids = documents.find_all(files, principal).await?;
    let listed = documents.list_tables(&ids, principal, deadline).await?;
    let none = "No table was found. read_document shows the text of a document.";
    let mut result = said(&(text + listed.text.as_deref().unwrap_or(none)));
    // As structured content, a language model would get the list twice.
    result["_meta"] = json!({ "troupe/listing": { "tables": listed.tables, "truncated": listed.is_cut } });
    Ok(result)
}

async fn query(
    documents: &DocumentsHandle,
    sql: &str,
    files: &[String],
    results: Vec<ResultTables>,
    principal: &Principal,
    deadline: Deadline,
) -> Result<Value, DocumentError> {
    let ids = documents.find_all(files, principal).await?;
    let reads_truncated = results.iter().any(|result| result.is_truncated);
    let (rows, sources) = documents.query(sql, &ids, results, principal, deadline).await?;
    let mut text = rows.as_markdown();
    let _ = match (rows.rows.len(), rows.is_cut) {
        (count, true) => write!(
            text,
            "\nOnly the first {count} rows fit. Aggregate, select fewer columns, or go on with LIMIT and OFFSET."
        ),
        (0, false) => write!(text, "\nNo row matches."),
        _ => Ok(()),
    };
    for source in &sources {
        let _ = write!(text, "\n{source}");
    }
    let truncated = rows.is_cut || reads_truncated;
    let content =
        json!({ "columns": rows.columns, "rows": rows.rows, "truncated": truncated, "sources": sources });
    let mut result = structured(Value::String(text), content);
    result["_meta"] = json!({ TEXT_IS_COMPLETE: true });
    Ok(result)
}

pub async fn document(
    documents: &DocumentsHandle,
    arguments: ReadDocument,
    principal: &Principal,
    deadline: Deadline,
) -> Value {
    // Some models fill in every argument.
    let start = match (arguments.offset, arguments.page) {
        (0, Some(page)) if page > 1 => ExcerptStart::Page(page),
        (offset, _) => ExcerptStart::Offset(offset),
    };
    let length = ExcerptLength::Chars(arguments.length.unwrap_or(READ_CHARS_DEFAULT));
    let read = async {
        let id = documents.find(&arguments.document, principal).await?;
        documents.read(id, start, length, principal, deadline).await
    };
    match read.await {
        Ok(read) => structured(Value::String(read.describe()), json!(read.excerpt)),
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
            .picture(
                id,
                arguments.page.unwrap_or(1),
                READ_CHARS_DEFAULT,
                principal,
                deadline,
            )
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
    let mut notice = None;
    if let (Ok(id), Some(upstreams)) = (arguments.result.trim().parse(), (services.upstreams)()) {
        notice = upstreams.outdated_notice(id, principal).await;
    }
    let stored = match results::stored(services, &arguments.result, principal, deadline).await {
        Ok(stored) => stored,
        Err(failed) => return failed,
    };
    let length = arguments.length.unwrap_or(READ_CHARS_DEFAULT);
    let read = move || {
        let excerpt = Excerpt::of(&stored.into_text(), arguments.offset, length);
        let text = format!("[{}]\n{}", excerpt.position("read_result"), excerpt.text);
        // Guards leave a result with structured content as it is; another link would lead nowhere.
        let result = structured(Value::String(text), json!(excerpt));
        notice
            .and_then(|notice| result_with_notice(&result, notice))
            .unwrap_or(result)
    };
    let read = blocking(read).await;
    read.unwrap_or_else(|panic| refused(Code::Internal, panic))
}

fn result_with_notice(result: &Value, notice: String) -> Option<Value> {
    let RawReply::Result(told) = with_notice(RawReply::Result(to_raw_value(result).ok()?), notice) else {
        return None;
    };
    serde_json::from_str(with_structured_notice(&told, None)?.get()).ok()
}
