//! The tools that read documents, their tables and large results. They see what the caller may see.

use std::fmt::Write;

use serde::Deserialize;
use serde_json::{Value, json};
use troupe_conversation::{ConversationResult, ResultError};
use troupe_outbound::{LocalCall, ResultUse};
use troupe_protocol::access::Principal;
use troupe_protocol::document::DocumentId;
use troupe_protocol::error::Code;
use troupe_reading::sql::query::RowLimit;
use troupe_runtime::blocking;

use super::results;
use crate::reply::{empty_list, failure, refused, said, shown, structured, with_notices};
use crate::services::BuiltinServices;
use crate::truncation;
use troupe_conversation::is_result_name;
use troupe_documents::{
    DocumentError, DocumentsHandle, Excerpt, ExcerptLength, ExcerptStart, QueryError, ResultTables,
};
use troupe_runtime::Deadline;
use troupe_tools::builtin::general::READ_CHARS_DEFAULT;
use troupe_tools::results::TEXT_IS_COMPLETE;

const CALL_IN_SCRIPT: &str = "repeat the call within a script, which gets the whole result";
/// Characters that a script gets when it names no length.
const SCRIPT_CHARS_MAX: usize = 8_000_000;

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
    call: &LocalCall,
) -> Value {
    let deadline = call.deadline;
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
        (Some(sql), _) => query(documents, &sql, &files, results, principal, call).await,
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
        text = documents.result_queries().describe(results).await?;
        if files.is_empty() {
            return Ok(said(text.trim_end()));
        }
    }
    let ids = documents.find_all(files, principal).await?;
    let listed = documents.tables().list(&ids, principal, deadline).await?;
    let none = "No table was found. read_document shows the text of a document.";
    let is_empty = text.is_empty() && listed.text.is_none();
    let mut result = said(&(text + listed.text.as_deref().unwrap_or(none)));
    // As structured content, a language model would get the list twice.
    result["_meta"] = json!({ "troupe/listing": { "tables": listed.tables, "truncated": listed.is_cut } });
    if listed.is_cut {
        truncation::mark(&mut result, "name fewer documents in `documents`");
    }
    if is_empty {
        result = empty_list(result);
    }
    let notices = documents.stale_notices(&listed.documents, principal);
    Ok(with_notices(result, notices))
}

async fn query(
    documents: &DocumentsHandle,
    sql: &str,
    files: &[String],
    results: Vec<ResultTables>,
    principal: &Principal,
    call: &LocalCall,
) -> Result<Value, DocumentError> {
    let limit = if call.result_use == ResultUse::Reading {
        RowLimit::FOR_READING
    } else {
        RowLimit::FOR_SCRIPTS
    };
    let ids = documents.find_all(files, principal).await?;
    let reads_truncated = results.iter().any(|result| result.is_truncated);
    let (rows, sources) = documents
        .tables()
        .query(sql, &ids, results, limit, principal, call.deadline)
        .await?;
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
    if reads_truncated {
        truncation::mark(
            &mut result,
            "it reads an incomplete result, so query the original tables instead",
        );
    } else if rows.is_cut && call.result_use == ResultUse::Reading {
        truncation::mark(&mut result, CALL_IN_SCRIPT);
    } else if rows.is_cut {
        truncation::mark(
            &mut result,
            &format!("only {} rows fit, so use LIMIT and OFFSET", rows.rows.len()),
        );
    }
    let queried: Vec<DocumentId> = sources.iter().filter_map(|source| source.document_id).collect();
    Ok(with_notices(result, documents.stale_notices(&queried, principal)))
}

pub async fn document(
    documents: &DocumentsHandle,
    arguments: ReadDocument,
    principal: &Principal,
    call: &LocalCall,
) -> Value {
    let deadline = call.deadline;
    if call.result_use == ResultUse::Argument {
        return crate::arguments::document(documents, &arguments.document, principal, deadline).await;
    }
    // Some models fill in every argument.
    let start = match (arguments.offset, arguments.page) {
        (0, Some(page)) if page > 1 => ExcerptStart::Page(page),
        (offset, _) => ExcerptStart::Offset(offset),
    };
    let length = ExcerptLength::Chars(arguments.length.unwrap_or(default_length(call)));
    let read = async {
        let id = documents.find(&arguments.document, principal).await?;
        let read = documents.read(id, start, length, principal, deadline).await?;
        let mut result = excerpt_result(read.describe(), &read.excerpt, arguments.length);
        if let Some(reason) = read.stale {
            result["structuredContent"]["stale"] = json!(reason);
        }
        Ok::<_, DocumentError>(with_notices(result, documents.stale_notices(&[id], principal)))
    };
    read.await.unwrap_or_else(|error| failure(&error))
}

pub async fn picture(
    documents: &DocumentsHandle,
    arguments: LookAtPicture,
    principal: &Principal,
    call: &LocalCall,
) -> Value {
    let deadline = call.deadline;
    let seen = async {
        let id = documents.find(&arguments.document, principal).await?;
        let page = arguments.page.unwrap_or(1);
        let seen = documents
            .picture(id, page, default_length(call), principal, deadline)
            .await?;
        let result = shown(&seen.text, seen.picture);
        Ok::<_, DocumentError>(with_notices(result, documents.stale_notices(&[id], principal)))
    };
    seen.await.unwrap_or_else(|error| failure(&error))
}

pub async fn result(
    services: &BuiltinServices,
    arguments: ReadResult,
    principal: &Principal,
    call: &LocalCall,
) -> Value {
    let deadline = call.deadline;
    if call.result_use == ResultUse::Argument {
        return crate::arguments::result(services, &arguments.result, principal, deadline).await;
    }
    let mut notice = None;
    if let (Ok(id), Some(upstreams)) = (arguments.result.trim().parse(), (services.upstreams)()) {
        notice = upstreams.outdated_notice(id, principal).await;
    }
    let stored = match results::stored(services, &arguments.result, principal, deadline).await {
        Ok(stored) => stored,
        Err(failed) => return failed,
    };
    if call.result_use == ResultUse::Script && matches!(stored, ConversationResult::Part(_)) {
        return failure(&ResultError::NotWhole(arguments.result));
    }
    let length = arguments.length.unwrap_or(default_length(call));
    let read = move || {
        let excerpt = Excerpt::of(&stored.into_text(), arguments.offset, length);
        let text = format!("[{}]\n{}", excerpt.position("read_result"), excerpt.text);
        // Guards leave a result with structured content as it is; another link would lead nowhere.
        let result = excerpt_result(text, &excerpt, arguments.length);
        with_notices(result, Vec::from_iter(notice))
    };
    let read = blocking(read).await;
    read.unwrap_or_else(|panic| refused(Code::Internal, panic))
}

fn default_length(call: &LocalCall) -> usize {
    if call.result_use == ResultUse::Reading {
        READ_CHARS_DEFAULT
    } else {
        SCRIPT_CHARS_MAX
    }
}

fn excerpt_result(text: String, excerpt: &Excerpt, requested_length: Option<usize>) -> Value {
    let mut result = structured(Value::String(text), json!(excerpt));
    result["_meta"][crate::arguments::HAS_HEADING] = true.into();
    if excerpt.next_offset.is_some() && requested_length.is_none() {
        let remedy = format!(
            "a call within a script gets up to {SCRIPT_CHARS_MAX} characters, and more with `offset` and `length`"
        );
        truncation::mark(&mut result, &remedy);
    }
    result
}
