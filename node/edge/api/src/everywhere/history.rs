//! The requests with which a drained node hands over its history.

use axum::{body::Body, extract::Request};
use http::{HeaderValue, Method, header};
use serde_json::json;
use troupe_edge::{ApiError, ApiResult, Caller, peer};
use troupe_policy::data_owner::{MaintenanceStep, ServiceError};
use troupe_protocol::{
    access::{AuditId, AuditPage, Principal},
    cluster::Member,
    error::Code,
    id::NodeId,
};
use troupe_removal::HandoverPeers;
use troupe_runtime::Deadline;

use super::{PARAMETER, PeerResult, ask, with_query};
use crate::state::ApiState;

const PAGE_EVENTS: u32 = 500;
const ATTEMPTS_MAX: usize = 5;

/// Other nodes, as this caller reaches them.
pub struct ApiPeers<'a>(pub &'a ApiState, pub &'a Caller);

impl HandoverPeers for ApiPeers<'_> {
    fn audit_page(&self, node: NodeId, cursor: Option<AuditId>) -> MaintenanceStep<'_, AuditPage> {
        let Self(state, caller) = *self;
        // Operators may drain, and only administrators read the audit log: the node reads it for itself.
        let own = Caller {
            principal: Principal::node().into(),
            ..caller.clone()
        };
        Box::pin(async move { audit_page(state, &own, node, cursor).await.map_err(unreachable) })
    }

    fn copy_at<'a>(&'a self, other: NodeId, leaving: &'a Member, deadline: Deadline) -> MaintenanceStep<'a> {
        let Self(state, caller) = *self;
        Box::pin(async move {
            copy_at(state, caller, other, leaving, deadline)
                .await
                .map_err(unreachable)
        })
    }
}

fn unreachable(error: ApiError) -> ServiceError {
    ServiceError::new(Code::NodeUnreachable, &error.problem().detail)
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
        if let PeerResult::Given(page) = answer.parsed(node, path) {
            return Ok(page);
        }
    }
    let name = state.cluster.name_of(node);
    let detail = format!("node {name} did not return its audit log");
    Err(ApiError::new(Code::NodeUnreachable, detail))
}

/// Has another node copy the history. The request for that is a drain.
async fn copy_at(
    state: &ApiState,
    caller: &Caller,
    other: NodeId,
    leaving: &Member,
    deadline: Deadline,
) -> ApiResult<()> {
    let body = json!({ "confirm": leaving.name.as_str() }).to_string();
    let mut request = Request::new(Body::from(body));
    *request.method_mut() = Method::POST;
    *request.uri_mut() = with_query(&format!("/api/v1/cluster/members/{}/drain", leaving.id), &[])?;
    let json = HeaderValue::from_static("application/json");
    request.headers_mut().insert(header::CONTENT_TYPE, json);
    let response = peer::send(&state.peers, other, request, &caller.principal, deadline).await?;
    match response.status() {
        status if status.is_success() => Ok(()),
        status => {
            let name = state.cluster.name_of(other);
            let detail = format!("node {name} returned HTTP {status}");
            Err(ApiError::new(Code::NodeUnreachable, detail))
        }
    }
}
