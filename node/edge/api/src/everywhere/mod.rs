//! Observation of all nodes from any node.
//!
//! Requests to the [`OBSERVED`] paths accept `?node=`. With the ID or name of a member, the request is forwarded to that node;
//! with `all`, this node also asks the other nodes and merges the responses. By default, lists cover all nodes, and single items
//! this node. A response names the nodes that did not respond within [`ANSWER_TIMEOUT`].
//!
//! # Layout
//! - here: the scope of a request, and requests to the other nodes;
//! - `merge`: merging responses, without I/O;
//! - `history`: copying the audit log, call records and stored results of a node that leaves.

mod history;
mod merge;

use std::{convert::Infallible, time::Duration};

use axum::{
    body::Body,
    extract::{FromRequestParts, MatchedPath, Request, State},
    middleware::Next,
    response::{IntoResponse, Response},
};
use bytes::Bytes;
use futures::future::join_all;
use http::{HeaderMap, Method, StatusCode, Uri, request::Parts};
use http_body_util::{BodyExt, Limited};
use serde::de::DeserializeOwned;
use troupe_protocol::{
    cluster::{Member, MemberState},
    error::Code,
    id::NodeId,
};
use troupe_runtime::Deadline;

pub use history::ApiPeers;
pub use merge::{Located, audit, calls, dead_letters, joined, located, log_lines, trace, traces};
pub use troupe_edge::state::closing::close;

use crate::state::ApiState;
use troupe_edge::{ApiError, ApiResult, Caller, peer};

/// Timeout for the response of another node.
pub const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);
/// Maximum size of the response of another node.
const ANSWER_BYTES_MAX: usize = 64 * 1024 * 1024;
/// The parameter that names the node.
const PARAMETER: &str = "node";
/// The value that stands for all nodes.
const ALL: &str = "all";

/// The default scope of a path.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum DefaultScope {
    All,
    ThisNode,
}

/// The paths that accept the parameter.
const OBSERVED: &[(&str, DefaultScope)] = &[
    ("/api/v1/actors", DefaultScope::All),
    ("/api/v1/actors/summary", DefaultScope::All),
    ("/api/v1/actors/tree", DefaultScope::All),
    ("/api/v1/actors/{id}", DefaultScope::ThisNode),
    ("/api/v1/actors/{id}/{command}", DefaultScope::ThisNode),
    ("/api/v1/traces", DefaultScope::All),
    ("/api/v1/traces/{correlation_id}", DefaultScope::All),
    ("/api/v1/dead-letters", DefaultScope::All),
    ("/api/v1/calls", DefaultScope::All),
    ("/api/v1/calls/{id}", DefaultScope::ThisNode),
    ("/api/v1/call-statistics", DefaultScope::All),
    ("/api/v1/audit", DefaultScope::All),
    ("/api/v1/servers/{name}/log", DefaultScope::All),
    ("/api/v1/accounts/{server}/log", DefaultScope::All),
    ("/api/v1/overview", DefaultScope::All),
    ("/api/v1/cluster/map", DefaultScope::All),
    ("/api/v1/cluster/models", DefaultScope::All),
    ("/api/v1/doctor", DefaultScope::ThisNode),
    ("/api/v1/records", DefaultScope::ThisNode),
    ("/api/v1/records/{tree}/{key}", DefaultScope::ThisNode),
    ("/api/v1/status", DefaultScope::ThisNode),
    ("/api/v1/log", DefaultScope::ThisNode),
    ("/api/v1/secret-sources", DefaultScope::ThisNode),
];

/// The scope of a request, as far as this node handles it. An extractor.
#[derive(Debug, Clone)]
pub enum RequestScope {
    Here,
    /// All nodes, with the path and query (without `node`) for the others.
    Everywhere {
        path: String,
        /// The rest of the query.
        query: Vec<(String, String)>,
    },
}

impl<S: Send + Sync> FromRequestParts<S> for RequestScope {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Infallible> {
        Ok(parts.extensions.get::<Self>().cloned().unwrap_or(Self::Here))
    }
}

/// Middleware: forwards a request for another node to that node, and passes the scope of all other requests to their handlers.
pub async fn direct(State(state): State<ApiState>, mut request: Request, next: Next) -> Response {
    let Some(default) = default_of(&request) else {
        return next.run(request).await;
    };
    match aim(&state, request.uri(), default) {
        Err(refused) => refused.into_response(),
        Ok(ScopeTarget::Other(node)) => match hand_over(&state, node, request).await {
            Ok(response) => response,
            Err(failed) => failed.into_response(),
        },
        Ok(ScopeTarget::Us { scope, uri }) => {
            if let Some(uri) = uri {
                *request.uri_mut() = uri;
            }
            request.extensions_mut().insert(scope);
            next.run(request).await
        }
    }
}

fn default_of(request: &Request) -> Option<DefaultScope> {
    let route = request.extensions().get::<MatchedPath>()?;
    let observed = OBSERVED.iter().find(|(path, _)| *path == route.as_str());
    observed.map(|(_, default)| *default)
}

enum ScopeTarget {
    Other(NodeId),
    /// This node responds; with the URI for the handler, if it differs.
    Us {
        scope: RequestScope,
        uri: Option<Uri>,
    },
}

fn aim(state: &ApiState, uri: &Uri, default: DefaultScope) -> ApiResult<ScopeTarget> {
    let pairs = url::form_urlencoded::parse(uri.query().unwrap_or_default().as_bytes());
    let (named, rest): (Vec<_>, Vec<_>) = pairs
        .into_owned()
        .partition(|(parameter, _)| parameter == PARAMETER);
    let named = named.first().map(|(_, node)| node.as_str());
    let everywhere = || RequestScope::Everywhere {
        path: uri.path().to_owned(),
        query: rest.clone(),
    };
    let scope = match (named, default) {
        (None, DefaultScope::All) | (Some(ALL), _) => everywhere(),
        (None, DefaultScope::ThisNode) => RequestScope::Here,
        (Some(name_or_id), _) => match member(state, name_or_id)?.id {
            id if id == state.node_id => RequestScope::Here,
            other => return Ok(ScopeTarget::Other(other)),
        },
    };
    let uri = named.map(|_| with_query(uri.path(), &rest)).transpose()?;
    Ok(ScopeTarget::Us { scope, uri })
}

fn with_query(path: &str, query: &[(String, String)]) -> ApiResult<Uri> {
    let query = url::form_urlencoded::Serializer::new(String::new())
        .extend_pairs(query)
        .finish();
    let uri = if query.is_empty() {
        path.to_owned()
    } else {
        format!("{path}?{query}")
    };
    uri.parse()
        .map_err(|error| ApiError::new(Code::InvalidField, format!("invalid query: {error}")))
}

/// The member with this name or ID.
///
/// # Errors
/// `NodeNotFound`.
pub fn member(state: &ApiState, name_or_id: &str) -> ApiResult<Member> {
    let membership = state.cluster.membership();
    let mut members = membership.members.values();
    let found =
        members.find(|member| member.name.as_str() == name_or_id || member.id.to_string() == name_or_id);
    found.cloned().ok_or_else(|| {
        let detail = format!("no node has the name or ID {name_or_id:?}; see `troupe node list`");
        ApiError::new(Code::NodeNotFound, detail)
    })
}

/// Forwards a request to the node that it names.
async fn hand_over(state: &ApiState, node: NodeId, request: Request) -> ApiResult<Response> {
    let caller = request.extensions().get::<Caller>().cloned().ok_or_else(|| {
        ApiError::new(
            Code::Internal,
            "cannot forward the request to another node, because the caller is unknown",
        )
    })?;
    peer::send(
        &state.peers,
        node,
        request,
        &caller.principal,
        state.work_deadline(),
    )
    .await
}

/// Responses of the other nodes, and the nodes that did not respond.
pub struct PeerResponses<T> {
    pub answers: Vec<(NodeId, T)>,
    /// Nodes that did not respond.
    pub unanswered: Vec<NodeId>,
}

impl RequestScope {
    /// Asks the other nodes if the scope includes them. `change` adapts the query.
    pub async fn ask_others<T: DeserializeOwned>(
        &self,
        state: &ApiState,
        caller: &Caller,
        change: fn(&mut Vec<(String, String)>),
    ) -> PeerResponses<T> {
        let mut gathered = PeerResponses {
            answers: Vec::new(),
            unanswered: Vec::new(),
        };
        let Self::Everywhere { path, query } = self else {
            return gathered;
        };
        for (node, answer) in ask_members(state, caller, path, query, change).await {
            match answer.parsed(node, path) {
                PeerResult::Given(answer) => gathered.answers.push((node, answer)),
                PeerResult::Nothing => {}
                PeerResult::Missing => gathered.unanswered.push(node),
            }
        }
        gathered
    }
}

/// Asks one other node. `None` if it has nothing at this path, or does not respond.
pub async fn ask_one<T: DeserializeOwned>(
    state: &ApiState,
    caller: &Caller,
    node: NodeId,
    path: &str,
) -> Option<T> {
    match ask(state, caller, node, path, &[]).await.parsed(node, path) {
        PeerResult::Given(answer) => Some(answer),
        PeerResult::Nothing | PeerResult::Missing => None,
    }
}

/// Asks all other members at once. Not generic, so that the requests are compiled once for all types of response.
async fn ask_members(
    state: &ApiState,
    caller: &Caller,
    path: &str,
    query: &[(String, String)],
    change: fn(&mut Vec<(String, String)>),
) -> Vec<(NodeId, PeerResult<Bytes>)> {
    let membership = state.cluster.membership();
    let others = membership
        .members
        .values()
        .filter(|member| member.id != state.node_id);
    let asked = others.map(|member| async move {
        let mut query = query.to_vec();
        change(&mut query);
        query.push((PARAMETER.to_owned(), member.id.to_string()));
        let answer = match member.state {
            MemberState::Down => PeerResult::Missing,
            _ => ask(state, caller, member.id, path, &query).await,
        };
        (member.id, answer)
    });
    join_all(asked).await
}

/// Requests complete lists, because the page is cut from the merged list.
pub fn whole_list(query: &mut Vec<(String, String)>) {
    query.retain(|(parameter, _)| !matches!(parameter.as_str(), "limit" | "cursor"));
    query.push((
        "limit".to_owned(),
        troupe_protocol::api::PAGE_ITEMS_MAX.to_string(),
    ));
}

/// Keeps the query.
pub fn as_it_is(_: &mut Vec<(String, String)>) {}

/// The result of a request to one node.
enum PeerResult<T> {
    Given(T),
    /// The node has nothing at this path.
    Nothing,
    /// The node did not respond in time.
    Missing,
}

impl PeerResult<Bytes> {
    /// The JSON in the response of `node` for `path`. A response that cannot be read counts as missing.
    fn parsed<T: DeserializeOwned>(self, node: NodeId, path: &str) -> PeerResult<T> {
        let bytes = match self {
            Self::Given(bytes) => bytes,
            Self::Nothing => return PeerResult::Nothing,
            Self::Missing => return PeerResult::Missing,
        };
        match serde_json::from_slice(&bytes) {
            Ok(answer) => PeerResult::Given(answer),
            Err(error) => {
                log_missing(node, path, &ApiError::new(Code::Internal, error.to_string()));
                PeerResult::Missing
            }
        }
    }
}

fn log_missing(node: NodeId, path: &str, error: &ApiError) {
    tracing::debug!(%node, path, error = %error.problem(), "results from another node are missing");
}

async fn ask(
    state: &ApiState,
    caller: &Caller,
    node: NodeId,
    path: &str,
    query: &[(String, String)],
) -> PeerResult<Bytes> {
    let within = Deadline::within(state.cluster.with_stall(ANSWER_TIMEOUT));
    let asked = async {
        let mut request = Request::new(Body::empty());
        *request.method_mut() = Method::GET;
        *request.uri_mut() = with_query(path, query)?;
        *request.headers_mut() = HeaderMap::new();
        let response = peer::send(&state.peers, node, request, &caller.principal, within).await?;
        let status = response.status();
        let body = Limited::new(response.into_body(), ANSWER_BYTES_MAX)
            .collect()
            .await;
        let body = body.map_err(|error| ApiError::new(Code::NodeUnreachable, error.to_string()))?;
        let bytes = body.to_bytes();
        if status == StatusCode::NOT_FOUND {
            return Ok(PeerResult::Nothing);
        }
        if !status.is_success() {
            return Err(ApiError::new(
                Code::NodeUnreachable,
                format!("the node returned HTTP {status}"),
            ));
        }
        Ok(PeerResult::Given(bytes))
    };
    match tokio::time::timeout_at(within.instant(), asked).await {
        Ok(Ok(answer)) => answer,
        Ok(Err(error)) => {
            log_missing(node, path, &error);
            PeerResult::Missing
        }
        Err(_) => {
            tracing::debug!(%node, path, "another node did not respond in time; its results are missing");
            PeerResult::Missing
        }
    }
}
