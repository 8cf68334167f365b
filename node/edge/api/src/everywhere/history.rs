//! Copying the history of a drained node to two nodes that stay: its audit log, call records and kept results.
//!
//! Several nodes may leave at once. A copy counts only if its node is still not draining when the copy is complete: a node that is
//! drained later hands over that copy with its own history.

use std::time::Duration;

use axum::{body::Body, extract::Request};
use http::{HeaderValue, Method, header};
use serde_json::json;
use troupe_edge::{ApiError, ApiResult, Caller, peer};
use troupe_protocol::{
    access::{AuditId, AuditPage, Principal},
    cluster::{Member, MemberState},
    error::Code,
    id::NodeId,
};
use troupe_runtime::Deadline;

use super::{Answer, PARAMETER, ask, with_query};
use crate::state::ApiState;

/// Longest time for copying a history. Call records may have a gigabyte.
const COPY_TIMEOUT: Duration = Duration::from_secs(3_600);
/// Longest time for writing one page of audit events.
const WRITE_TIMEOUT: Duration = Duration::from_secs(30);
const PAGE_EVENTS: u32 = 500;
const ATTEMPTS_MAX: usize = 5;
const ATTEMPT_PAUSE: Duration = Duration::from_millis(500);
/// Nodes that get a copy.
const KEEPERS: usize = 2;

/// Copies the history of a drained member to other nodes. Does nothing if the member is down.
///
/// # Errors
/// `NodeUnreachable` when the history is not copied in full. The detail says how to keep it.
pub async fn copy_history(state: &ApiState, caller: &Caller, leaving: &Member) -> ApiResult<()> {
    let copying = async {
        for _ in 1..ATTEMPTS_MAX {
            if copy_to_keepers(state, caller, leaving).await.is_ok() {
                return Ok(());
            }
            tokio::time::sleep(ATTEMPT_PAUSE).await;
        }
        copy_to_keepers(state, caller, leaving).await
    };
    let reason = match tokio::time::timeout(COPY_TIMEOUT, copying).await {
        Ok(Ok(())) => return Ok(()),
        Ok(Err(error)) => error.problem().detail.clone(),
        Err(_) => format!("timeout after {} s", COPY_TIMEOUT.as_secs()),
    };
    let detail = format!(
        "node {name} is drained, but its audit log, call records and kept results were not copied to other nodes \
         ({reason}). Repeat the command, or export the data with `troupe audit --limit 500 --json` and \
         `troupe call export`. To remove the node without a copy, stop it first",
        name = leaving.name
    );
    Err(ApiError::new(Code::NodeUnreachable, detail))
}

async fn copy_to_keepers(state: &ApiState, caller: &Caller, leaving: &Member) -> ApiResult<()> {
    let mut staying = state.cluster.staying().await?;
    staying.remove(&leaving.id);
    let membership = state.cluster.membership();
    let latest = membership.members.get(&leaving.id);
    if latest.is_none_or(|member| member.state == MemberState::Down) {
        return Ok(());
    }
    if staying.is_empty() {
        return Err(ApiError::new(Code::NodeUnreachable, "no other node is up"));
    }
    // The next nodes by ID, which have most copies of call records already. One after the other: the second sees what the first has.
    let keepers = staying.range(leaving.id..).chain(staying.range(..leaving.id));
    let keepers: Vec<NodeId> = keepers.copied().take(KEEPERS).collect();
    for keeper in keepers {
        match keeper == state.node_id {
            true => copy_here(state, caller, leaving.id).await?,
            false => copy_at(state, caller, keeper, leaving).await?,
        }
    }
    match staying.is_subset(&state.cluster.staying().await?) {
        true => Ok(()),
        false => Err(ApiError::new(Code::NodeUnreachable, "other nodes left meanwhile")),
    }
}

/// Copies the history of a drained member to this node, as far as two staying nodes do not have it.
///
/// # Errors
/// When the member does not respond, or this node cannot store the copies.
pub async fn copy_here(state: &ApiState, caller: &Caller, leaving: NodeId) -> ApiResult<()> {
    let mut staying = state.cluster.staying().await?;
    staying.remove(&leaving);
    // Operators may drain, and only administrators read the audit log: the node reads it for itself.
    let own = Caller {
        principal: Principal::node().into(),
        ..caller.clone()
    };
    let events = copy_audit_log(state, &own, leaving).await?;
    let records = match &state.call_records {
        Some(records) => records.copy_history_of(leaving, &staying).await?,
        None => 0,
    };
    let missing = state.guards.kept().copy_results_of(leaving, &staying).await?;
    if missing > 0 {
        let detail = format!("{missing} of its kept results cannot be fetched");
        return Err(ApiError::new(Code::NodeUnreachable, detail));
    }
    tracing::info!(node = %leaving, events, records, "copied the audit log and call records of a leaving node");
    Ok(())
}

/// Returns the number of events that were not here.
async fn copy_audit_log(state: &ApiState, caller: &Caller, leaving: NodeId) -> ApiResult<u64> {
    let (mut copied, mut cursor) = (0, None);
    loop {
        let page = audit_page(state, caller, leaving, cursor).await?;
        let deadline = Deadline::within(WRITE_TIMEOUT);
        copied += state.audit_log.adopt(page.items, deadline).await?;
        if page.next_cursor.is_none() {
            return Ok(copied);
        }
        cursor = page.next_cursor;
    }
}

async fn audit_page(
    state: &ApiState,
    caller: &Caller,
    node: NodeId,
    cursor: Option<AuditId>,
) -> ApiResult<AuditPage> {
    let mut query = vec![
        ("limit".to_owned(), PAGE_EVENTS.to_string()),
        (PARAMETER.to_owned(), node.to_string()),
    ];
    query.extend(cursor.map(|cursor| ("cursor".to_owned(), cursor.to_string())));
    for _ in 0..ATTEMPTS_MAX {
        let path = "/api/v1/audit";
        let answer = ask(state, caller, node, path, &query).await;
        if let Answer::Given(page) = answer.parsed(node, path) {
            return Ok(page);
        }
    }
    let name = state.cluster.name_of(node);
    let detail = format!("node {name} did not return its audit log");
    Err(ApiError::new(Code::NodeUnreachable, detail))
}

/// Has another node copy the history. The request is a drain, which nodes of every release understand.
async fn copy_at(state: &ApiState, caller: &Caller, other: NodeId, leaving: &Member) -> ApiResult<()> {
    let body = json!({ "confirm": leaving.name.as_str() }).to_string();
    let mut request = Request::new(Body::from(body));
    *request.method_mut() = Method::POST;
    *request.uri_mut() = with_query(&format!("/api/v1/cluster/members/{}/drain", leaving.id), &[])?;
    let json = HeaderValue::from_static("application/json");
    request.headers_mut().insert(header::CONTENT_TYPE, json);
    let response = peer::send(
        &state.peers,
        other,
        request,
        &caller.principal,
        Deadline::within(COPY_TIMEOUT),
    )
    .await?;
    match response.status() {
        status if status.is_success() => Ok(()),
        status => {
            let name = state.cluster.name_of(other);
            let detail = format!("node {name} returned HTTP {status}");
            Err(ApiError::new(Code::NodeUnreachable, detail))
        }
    }
}
