//! Forwards requests of legacy sessions on another node, and of modern clients that return with answers for a call that is
//! suspended on another node. The responses, including streams, are passed back unchanged. So any node serves any client, without
//! sticky sessions.
//!
//! Both nodes compare epochs. A node that is behind lets the request wait until it has caught up. A node that is ahead returns
//! the request (421), and the sender locates the session again after catching up.

use std::task::Poll;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::extract::Request;
use axum::response::Response;
use futures::StreamExt;
use http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header};
use tokio::time::Instant;
use troupe_calls::SessionPlace;
use troupe_cluster::{ClusterHandle, NoOwnerReason};
use troupe_edge::peer::{self, PeerError};
use troupe_protocol::cluster::{Epoch, MemberState};
use troupe_protocol::id::NodeId;
use troupe_protocol::jsonrpc::{Kind, Message};
use troupe_protocol::mcp::method::TOOLS_CALL;
use troupe_protocol::server::ServerName;
use troupe_runtime::Deadline;

use crate::context::MessageContext;
use crate::fault::RequestFault;

/// The epoch of the node that sends or returns a request.
const EPOCH: HeaderName = HeaderName::from_static("x-troupe-epoch");
/// The node that failed during an earlier attempt of a forwarded call.
const INTERRUPTED_BY: HeaderName = HeaderName::from_static("x-troupe-interrupted-by");
/// How long the node of a session is searched for: longer than it takes to detect a dead node.
const PATIENCE: Duration = Duration::from_secs(8);
/// Pause between two searches.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Time after which it is known whether a lost node is down.
const GONE_KNOWN_TIMEOUT: Duration = Duration::from_secs(3);
/// Timeout for the beginning of a response: longer than any call.
const FIRST_BYTE_TIMEOUT: Duration = Duration::from_secs(3_600);
/// Response headers that describe the connection, or that this node sets itself.
const NOT_RELAYED: [HeaderName; 4] = [
    header::CONNECTION,
    header::TRANSFER_ENCODING,
    header::DATE,
    HeaderName::from_static("x-correlation-id"),
];

/// Whether a request needs [`to_node_of_session`]. A forwarded one must first compare epochs.
pub(super) fn may_be_elsewhere(context: &MessageContext<'_>) -> bool {
    let session_id = context.headers.session_id;
    session_id.is_some_and(|id| context.is_forwarded || !context.state.sessions.is_open_here(id))
}

/// The response of the node with the session of this request; `None` if this node has it, or if there is no session.
///
/// A `message` that can be repeated safely outlasts the loss of one node during the request.
pub(super) async fn to_node_of_session(
    context: &MessageContext<'_>,
    method: Method,
    headers: &HeaderMap,
    message: Option<&Message<'_>>,
) -> Result<Option<Response>, RequestFault> {
    let Some(id) = context.headers.session_id else {
        return Ok(None);
    };
    let sessions = &context.state.sessions;
    if context.is_forwarded
        && let Some(epoch) = epoch_of(headers)
    {
        sessions.reaches(epoch).await;
    }
    let patience = context.state.cluster.with_failover(PATIENCE);
    let began = Instant::now();
    let mut until = began + patience;
    let request = message.filter(|message| message.kind == Kind::Request);
    let call = request.filter(|request| request.method() == TOOLS_CALL);
    let loss_recorder = || {
        let principal = context.principal.clone();
        context
            .state
            .gateway
            .retries()
            .loss_recorder(&context.endpoint, principal, call?.params?, began)
    };
    let is_long = || {
        let params = call.and_then(|call| call.params);
        params.is_some_and(|params| {
            context
                .state
                .gateway
                .retries()
                .is_long_call(&context.endpoint, params)
        })
    };
    let interrupted_by = || headers.get(INTERRUPTED_BY)?.to_str().ok()?.parse().ok();
    let mut lost_node = context.is_forwarded.then(interrupted_by).flatten();
    loop {
        let node = match sessions.place(id).await {
            SessionPlace::Here => {
                // A long call joins its first request, which the failover's report counts.
                if let Some(node) = call.and(lost_node)
                    && !is_long()
                {
                    context
                        .state
                        .upstreams
                        .gate()
                        .meter()
                        .interruptions
                        .note(node, None);
                }
                return Ok(None);
            }
            SessionPlace::At(_) | SessionPlace::Nowhere(_) if context.is_forwarded => {
                return Ok(Some(misdirected(sessions.epoch())));
            }
            SessionPlace::Nowhere(reason) => return Err(no_node(reason)),
            SessionPlace::At(node) => node,
        };
        let trouble = match Box::pin(ask(context, node, &method, headers, lost_node)).await {
            Ok(response) if response.status() == StatusCode::MISDIRECTED_REQUEST => {
                if let Some(epoch) = epoch_of(response.headers()) {
                    sessions.reaches(epoch).await;
                }
                RequestFault::no_node("the session is moving between nodes")
            }
            Ok(response) => {
                return Ok(Some(relay_response(
                    response,
                    &context.state.cluster,
                    node,
                    loss_recorder,
                )));
            }
            // The connections to a dead node end one after the other: this is still the first loss.
            Err(PeerError::Lost(detail)) if lost_node == Some(node) => RequestFault::node_lost(&detail, true),
            Err(PeerError::Lost(detail)) if method == Method::POST => {
                // A node that is up may still count the first request as waiting, and would run the call twice.
                let may_repeat = request.is_some_and(|request| is_repeatable(context, request))
                    || (is_long() && goes_down(&context.state.cluster, node).await);
                if lost_node.is_some() || !may_repeat {
                    if let Some(record_loss) = loss_recorder() {
                        record_loss(node);
                    }
                    return Err(RequestFault::node_lost(&detail, lost_node.is_some()));
                }
                lost_node = Some(node);
                until = Instant::now() + patience;
                RequestFault::node_lost(&detail, true)
            }
            Err(error) => RequestFault::no_node(&error.to_string()),
        };
        if Instant::now() >= until {
            if let Some(record_loss) = loss_recorder() {
                record_loss(lost_node.unwrap_or(node));
            }
            return Err(trouble);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Whether a request can be repeated safely. Every node knows the annotations of all tools.
fn is_repeatable(context: &MessageContext<'_>, message: &Message<'_>) -> bool {
    let state = context.state;
    let says_so = |server: &ServerName, tool: &str| {
        let tool = state.router.tool(server.as_str(), tool, &context.principal);
        tool.is_some_and(|tool| tool.hints.is_safe_to_repeat())
    };
    let gateway = &state.gateway;
    gateway
        .retries()
        .is_repeatable(&context.endpoint, message.method(), message.params, says_so)
}

/// The response of the node with the suspended call to which a modern client returns; `None` if that node is down, and the call
/// lost.
///
/// # Errors
/// When the node is up but did not respond. The call is still suspended, and the client can retry.
pub(super) async fn to_node_of_call(
    context: &MessageContext<'_>,
    node: NodeId,
    headers: &HeaderMap,
) -> Result<Option<Response>, RequestFault> {
    let cluster = &context.state.cluster;
    let until = Instant::now() + cluster.with_failover(PATIENCE);
    while is_alive(cluster, node) {
        let error = match ask(context, node, &Method::POST, headers, None).await {
            Ok(response) => {
                return Ok(Some(relay_response(
                    response,
                    cluster,
                    node,
                    || None::<fn(NodeId)>,
                )));
            }
            Err(error) => error,
        };
        if let PeerError::Lost(detail) = error {
            // A retry might repeat the action.
            return if goes_down(cluster, node).await {
                Ok(None)
            } else {
                Err(RequestFault::node_lost(&detail, false))
            };
        }
        if Instant::now() >= until {
            return Err(RequestFault::no_node(&error.to_string()));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(None)
}

async fn ask(
    context: &MessageContext<'_>,
    node: NodeId,
    method: &Method,
    headers: &HeaderMap,
    lost_node: Option<NodeId>,
) -> Result<Response, PeerError> {
    let body = context
        .body
        .as_ref()
        .map_or_else(Bytes::new, |body| Bytes::copy_from_slice(body));
    let mut request = Request::new(Body::from(body));
    *request.method_mut() = method.clone();
    if let Some(path) = &context.path {
        *request.uri_mut() = path.clone().into();
    } else if let Ok(path) = context.endpoint.to_string().parse() {
        *request.uri_mut() = path;
    }
    *request.headers_mut() = headers.clone();
    request.headers_mut().remove(header::CONTENT_LENGTH);
    match lost_node.and_then(|node| node.to_string().parse().ok()) {
        Some(node) => request.headers_mut().insert(INTERRUPTED_BY, node),
        None => request.headers_mut().remove(INTERRUPTED_BY),
    };
    request
        .headers_mut()
        .insert(EPOCH, epoch_value(context.state.sessions.epoch()));
    let deadline = Deadline::within(FIRST_BYTE_TIMEOUT);
    let asked = peer::try_send(&context.state.peers, node, request, &context.principal, deadline);
    tokio::select! {
        response = asked => response,
        () = gone(context.state.cluster.clone(), node) => {
            let name = context.state.cluster.name_of(node);
            Err(PeerError::Lost(format!("node {name} disconnected during the request")))
        }
    }
}

/// The response without the headers of the connection between the nodes. Its stream ends with the node.
fn relay_response<R: FnOnce(NodeId) + Send + 'static>(
    response: Response,
    cluster: &ClusterHandle,
    node: NodeId,
    loss_recorder: impl FnOnce() -> Option<R>,
) -> Response {
    let (mut parts, body) = response.into_parts();
    for name in NOT_RELAYED {
        parts.headers.remove(name);
    }
    let is_stream = parts
        .headers
        .get(header::CONTENT_TYPE)
        .is_some_and(|form| form.as_bytes().starts_with(b"text/event-stream"));
    if !is_stream {
        return Response::from_parts(parts, body);
    }
    let mut until_gone = body
        .into_data_stream()
        .take_until(Box::pin(gone(cluster.clone(), node)));
    let mut record_loss = loss_recorder();
    let watched = futures::stream::poll_fn(move |context| {
        let next = until_gone.poll_next_unpin(context);
        let is_lost = matches!(next, Poll::Ready(Some(Err(_)))) || until_gone.take_result().is_some();
        if let Some(record_loss) = record_loss.take_if(|_| is_lost) {
            record_loss(node);
        }
        next
    });
    Response::from_parts(parts, Body::from_stream(watched))
}

/// Whether a node whose connection was lost turns out to be down, which is known shortly.
async fn goes_down(cluster: &ClusterHandle, node: NodeId) -> bool {
    let known_within = cluster.with_failover(GONE_KNOWN_TIMEOUT);
    tokio::time::timeout(known_within, gone(cluster.clone(), node))
        .await
        .is_ok()
}

/// Resolves when a node counts as down.
async fn gone(cluster: ClusterHandle, node: NodeId) {
    let mut epochs = cluster.epochs();
    loop {
        epochs.mark_unchanged();
        if !is_alive(&cluster, node) || epochs.changed().await.is_err() {
            return;
        }
    }
}

fn is_alive(cluster: &ClusterHandle, node: NodeId) -> bool {
    let membership = cluster.membership();
    let member = membership.members.get(&node);
    member.is_some_and(|member| member.state != MemberState::Down)
}

fn misdirected(epoch: Epoch) -> Response {
    let mut response = Response::new(Body::empty());
    *response.status_mut() = StatusCode::MISDIRECTED_REQUEST;
    response.headers_mut().insert(EPOCH, epoch_value(epoch));
    response
}

fn no_node(reason: NoOwnerReason) -> RequestFault {
    match reason {
        NoOwnerReason::NoLease => RequestFault::no_quorum(),
        NoOwnerReason::Moving | NoOwnerReason::NobodyUp => {
            RequestFault::no_node("the session is moving between nodes")
        }
    }
}

fn epoch_of(headers: &HeaderMap) -> Option<Epoch> {
    headers.get(EPOCH)?.to_str().ok()?.parse().ok().map(Epoch)
}

fn epoch_value(epoch: Epoch) -> HeaderValue {
    HeaderValue::from(epoch.0)
}
