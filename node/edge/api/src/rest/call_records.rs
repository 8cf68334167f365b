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
use troupe_edge::{ApiError, ApiPath, ApiQuery, ApiResult, Caller};
use troupe_policy::call_records::{CallRecordError, CallRecordsHandle, decider_of, sentence_of};
use troupe_protocol::{
    call_record::{
        CallExplanation, CallRecord, CallRecordId, CallRecordOutcome, CallRecordPage, CallRecordQuery,
        Decider, DeciderKind, ended_ms,
    },
    error::Code,
    id::NodeId,
};
use troupe_runtime::clock;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::state::ApiState;

/// Records per page that an export reads.
const EXPORT_PAGE: u32 = 500;
/// Older records are for administrators and auditors, whose reads are audited.
pub(super) const CALLS_AGE_MS_MAX: i64 = 7 * 86_400_000;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(list_call_records))
        .routes(routes!(export_call_records))
        .routes(routes!(show_call_record))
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
    let reader = caller.principal.identity();
    let subject = subject(&query);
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

/// Returns a recorded call with a sentence on what decided it. Operators get calls of the last seven days, without
/// users, arguments, rules and addresses of resources. The audit log records each read by an administrator or auditor.
#[utoipa::path(
    get, path = "/api/v1/call-records/{id}", tag = "calls", params(("id" = CallRecordId, Path)),
    responses((status = 200, body = CallExplanation))
)]
async fn show_call_record(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(id): ApiPath<String>,
) -> ApiResult<Json<CallExplanation>> {
    let missing = || {
        let detail = format!("call record {id:?} does not exist or is too old; see `troupe call list`");
        ApiError::new(Code::NotFound, detail)
    };
    let id: CallRecordId = id.parse().map_err(|_| missing())?;
    let reads_all = state.reads_records(&caller.principal);
    if !reads_all && clock::unix_ms() - ended_ms(id) > CALLS_AGE_MS_MAX {
        return Err(missing());
    }
    let records = records(&state)?;
    let audited = reads_all.then(|| state.auditing(&caller, "calls.read", &format!("id={id}")));
    let found = records.find_one(id).await;
    if let Some(audited) = audited {
        audited.ended(&found);
    }
    let mut page = found?;
    let record = match page.items.pop() {
        Some(record) if reads_all => record,
        Some(record) => state.viewer(&caller.principal).call_record(record),
        None if page.unanswered.is_empty() => return Err(missing()),
        None => {
            let detail =
                format!("call record {id} may be on a node that does not respond; see `troupe status`");
            return Err(ApiError::new(Code::NodeUnreachable, detail));
        }
    };
    Ok(Json(explained(&state, record)))
}

fn explained(state: &ApiState, record: CallRecord) -> CallExplanation {
    let mut sentences = vec![sentence_of(&record)];
    let mut decider = decider_of(&record);
    if let Some(removed) = decider.take_if(|decider| !still_exists(state, decider)) {
        let kind = removed.rule.map_or(removed.kind, |_| DeciderKind::Rule);
        sentences.push(format!("The {kind} has been removed since."));
    }
    if let Some(node) = record.interrupted_by {
        let end = match record.outcome {
            CallRecordOutcome::Lost => "",
            _ => ", and was repeated",
        };
        let membership = state.cluster.membership();
        let member = membership.members.get(&node);
        let node = member.map_or("a removed node", |member| member.name.as_str());
        sentences.push(format!("The call lost its connection to {node}{end}."));
    }
    CallExplanation {
        sentence: sentences.join(" "),
        decider,
        node_name: node_name(state, record.node),
        record,
    }
}

/// Whether a link to the rule, limit or guard would find it.
fn still_exists(state: &ApiState, decider: &Decider) -> bool {
    if let Some(rule) = &decider.rule {
        let policy = state.access.policy().load();
        return rule.parse().is_ok_and(|id| policy.rule(id).is_some());
    }
    match decider.kind {
        DeciderKind::Limit => state.limits.list().iter().any(|limit| limit.name == decider.name),
        DeciderKind::Guard => state.guards.list().iter().any(|guard| guard.name == decider.name),
        _ => true,
    }
}

fn node_name(state: &ApiState, node: NodeId) -> String {
    let membership = state.cluster.membership();
    let member = membership.members.get(&node);
    member.map_or_else(|| node.to_string(), |member| member.name.to_string())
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
        ("failed", query.failed.map(|failed| failed.to_string())),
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
