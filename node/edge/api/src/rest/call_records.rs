//! Call records: caller, tool, time and outcome of each call.

use std::{io, time::Instant};

use axum::{
    Json,
    body::{Body, Bytes},
    extract::State,
    response::{IntoResponse, Response},
};
use futures::stream;
use http::header;
use troupe_edge::{ApiQuery, ApiResult, Caller};
use troupe_policy::call_records::{CallRecordError, CallRecordsHandle};
use troupe_protocol::call_record::{CallRecordPage, CallRecordQuery};
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::state::ApiState;

/// Records per page that an export reads.
const EXPORT_PAGE: u32 = 500;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(list_call_records))
        .routes(routes!(export_call_records))
}

/// Returns the recorded calls of all nodes, newest first. The audit log records each query once, even if the response
/// has several pages.
#[utoipa::path(
    get, path = "/api/v1/call-records", tag = "calls", params(CallRecordQuery),
    responses((status = 200, body = CallRecordPage))
)]
async fn list_call_records(
    State(state): State<ApiState>,
    caller: Caller,
    ApiQuery(query): ApiQuery<CallRecordQuery>,
) -> ApiResult<Json<CallRecordPage>> {
    let (reader, subject) = (caller.principal.identity(), subject(&query));
    let is_logged = query.cursor.is_some() && state.logged_reads.contains(&reader, &subject, Instant::now());
    let audited = (!is_logged).then(|| state.auditing(&caller, "calls.read", &subject));
    let found = match records(&state) {
        Ok(records) => records.find(&query).await,
        Err(off) => Err(off),
    };
    if let Some(audited) = audited {
        audited.ended(&found);
        if found.is_ok() {
            state.logged_reads.note(reader, subject, Instant::now());
        }
    }
    Ok(Json(found?))
}

/// Streams the recorded calls of all nodes as JSON lines, newest first. `limit` is ignored. The audit log records
/// each export.
#[utoipa::path(
    get, path = "/api/v1/call-records/export", tag = "calls", params(CallRecordQuery),
    responses((status = 200, content_type = "application/jsonl", body = String))
)]
async fn export_call_records(
    State(state): State<ApiState>,
    caller: Caller,
    ApiQuery(query): ApiQuery<CallRecordQuery>,
) -> ApiResult<Response> {
    let audited = state.auditing(&caller, "calls.export", &subject(&query));
    let query = CallRecordQuery {
        limit: Some(EXPORT_PAGE),
        ..query
    };
    // The first page shows whether records can be read at all.
    let first = match records(&state) {
        Ok(records) => records.find(&query).await.map(|page| (records.clone(), page)),
        Err(off) => Err(off),
    };
    audited.ended(&first);
    let (records, page) = first?;
    let pages = stream::try_unfold(Some((records, query, Some(page))), |rest| async move {
        let Some((records, query, page)) = rest else {
            return Ok(None);
        };
        let page = match page {
            Some(page) => page,
            None => records.find(&query).await.map_err(io::Error::other)?,
        };
        let mut lines = Vec::new();
        for record in &page.items {
            serde_json::to_writer(&mut lines, record)?;
            lines.push(b'\n');
        }
        let next = page.next_cursor.map(|cursor| {
            let query = CallRecordQuery {
                cursor: Some(cursor),
                ..query
            };
            (records, query, None)
        });
        Ok::<_, io::Error>(Some((Bytes::from(lines), next)))
    });
    let headers = [(header::CONTENT_TYPE, "application/jsonl")];
    Ok((headers, Body::from_stream(pages)).into_response())
}

fn records(state: &ApiState) -> Result<&CallRecordsHandle, CallRecordError> {
    state.call_records.as_ref().ok_or(CallRecordError::Off)
}

/// The query in the audit log.
fn subject(query: &CallRecordQuery) -> String {
    let given = [
        ("caller", query.caller.clone()),
        ("server", query.server.clone()),
        ("tool", query.tool.clone()),
        ("outcome", query.outcome.map(|outcome| outcome.to_string())),
        ("method", query.method.clone()),
        ("node", query.node.map(|node| node.to_string())),
        ("trace", query.correlation_id.map(|id| id.to_string())),
        ("since", query.since.map(|since| since.to_string())),
        ("until", query.until.map(|until| until.to_string())),
    ];
    let given = given
        .into_iter()
        .filter_map(|(name, value)| Some(format!("{name}={}", value?)));
    let given: Vec<String> = given.collect();
    if given.is_empty() {
        "all".to_owned()
    } else {
        given.join(" ")
    }
}
