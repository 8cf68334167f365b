//! Results by their names, for the tools that read them.

use std::time::Duration;

use serde_json::Value;
use troupe_connections::upstream::UpstreamsHandle;
use troupe_policy::guards::is_result_uri;
use troupe_protocol::access::Principal;
use troupe_protocol::error::Code;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::long_call::LongCallId;
use troupe_reading::sql::names;
use troupe_runtime::Deadline;

use crate::reply::{failure, refused, stopping};
use crate::services::BuiltinServices;
use troupe_conversation::{ConversationResult, ResultError, is_result_name};
use troupe_documents::{DocumentError, QueryError, ResultTables};
use troupe_tools::results::data::link_of_guard;

/// Results that one statement may name.
const RESULTS_MAX: usize = 64;

/// The whole `CallToolResult` with this name, ID or link of a guard; or the failed tool result.
pub(super) async fn whole(
    services: &BuiltinServices,
    name: &str,
    principal: &Principal,
    deadline: Deadline,
) -> Result<Value, Value> {
    let stored = stored(services, name, principal, deadline).await?;
    stored.whole(name).map_err(|error| failure(&error))
}

/// As [`whole`], but a part of the result will do.
pub(super) async fn stored(
    services: &BuiltinServices,
    name: &str,
    principal: &Principal,
    deadline: Deadline,
) -> Result<ConversationResult, Value> {
    let (upstreams, conversations) = (services.upstreams)()
        .zip((services.conversations)())
        .ok_or_else(stopping)?;
    let mut link = name.trim().to_owned();
    let mut stored = conversations.results().stored_result(&link, principal).await;
    if matches!(stored, Err(ResultError::NotFound(_)))
        && let Ok(id) = link.parse()
        && let Some(result) = of_long_call(&upstreams, id, principal).await?
    {
        stored = Ok(ConversationResult::Whole(result));
    }
    if let Ok(ConversationResult::Whole(result)) = &stored {
        link = link_of_guard(result).unwrap_or_default();
    }
    let linked = upstreams.stored_result(&link, principal, deadline).await;
    if let Some(result) = linked.and_then(|text| serde_json::from_str(&text).ok()) {
        return Ok(ConversationResult::Whole(result));
    }
    match stored.map_err(|error| failure(&error))? {
        expired if is_result_uri(&link) => Ok(ConversationResult::Part(expired.into_text())),
        stored => Ok(stored),
    }
}

/// The result of the principal's long call, if there is such a call. MCP clients wait for it in the gateway.
async fn of_long_call(
    upstreams: &UpstreamsHandle,
    id: LongCallId,
    principal: &Principal,
) -> Result<Option<Value>, Value> {
    let outcome = match upstreams
        .long_call(id, principal, Deadline::within(Duration::ZERO))
        .await
    {
        Ok((_, Some(outcome))) => outcome,
        Ok((_, None)) => {
            return Err(refused(
                Code::StillRunning,
                "the call is still running; retry later",
            ));
        }
        Err(error) if error.code() == Code::LongCallNotFound => return Ok(None),
        Err(error) => return Err(failure(&error)),
    };
    let result: Value = match outcome.reply.map_err(|error| failure(&error))? {
        RawReply::Result(result) => {
            serde_json::from_str(result.get()).map_err(|error| refused(Code::UpstreamProtocol, error))?
        }
        RawReply::Error(error) => return Err(refused(Code::UpstreamError, error.get())),
    };
    if result["isError"] == true {
        Err(result)
    } else {
        Ok(Some(result))
    }
}

/// The names of results among the words of a statement.
pub(super) fn names_in(sql: &str) -> Vec<String> {
    let words = names::words(sql);
    let mut found: Vec<String> = words.iter().map(|word| names::file_in(word).to_owned()).collect();
    found.retain(|name| is_result_name(name));
    found.sort_unstable();
    found.dedup();
    found
}

/// The tables of these results, and the failure for the first name that no result has. Such a name may be that of a column or a
/// document.
pub(super) async fn tables(
    services: &BuiltinServices,
    names: Vec<String>,
    principal: &Principal,
    deadline: Deadline,
) -> Result<(Vec<ResultTables>, Option<Value>), Value> {
    if names.len() > RESULTS_MAX {
        let reason = format!(
            "the query names {} results; the limit is {RESULTS_MAX}",
            names.len()
        );
        return Err(failure(&DocumentError::from(QueryError::Invalid(reason))));
    }
    let mut tables = Vec::new();
    let mut unknown = None;
    for name in names {
        match whole(services, &name, principal, deadline).await {
            Ok(result) => {
                let loaded = services.documents.result_queries().tables(name, result).await;
                tables.push(loaded.map_err(|error| failure(&error))?);
            }
            Err(failed) if failed == failure(&ResultError::NotFound(name.clone())) => {
                unknown = unknown.or(Some(failed))
            }
            Err(failed) => return Err(failed),
        }
    }
    Ok((tables, unknown))
}
