//! HTTP requests to other nodes. A connection serves one request at a time, so that dropping the response ends the request at the
//! other node. After a complete response, the connection is kept and reused.

use std::{
    collections::HashMap,
    future::Future,
    pin::{Pin, pin},
    sync::{Arc, Mutex, PoisonError},
    task::{Context, Poll, ready},
    time::{Duration, Instant},
};

use axum::{BoxError, body::Body, extract::Request, response::Response};
use bytes::Bytes;
use http::{HeaderMap, HeaderName, HeaderValue, Uri, header};
use http_body::{Body as HttpBody, Frame, SizeHint};
use hyper::{body::Incoming, client::conn::http1};
use hyper_util::rt::TokioIo;
use troupe_cluster::ClusterHandle;
use troupe_protocol::{access::Principal, error::Code, id::NodeId, mcp::meta};
use troupe_runtime::{Deadline, boxed_future, trace};

use super::{PRINCIPAL, assert_principal};
use crate::{ApiError, ApiResult};

/// Headers that concern the incoming connection, or contain credentials for this node.
const NOT_HANDED_ON: [HeaderName; 10] = [
    header::HOST,
    header::CONNECTION,
    header::TRANSFER_ENCODING,
    header::UPGRADE,
    header::TE,
    header::AUTHORIZATION,
    crate::headers::API_KEY,
    header::COOKIE,
    header::ORIGIN,
    header::ACCEPT_ENCODING,
];

/// Timeout for connecting to another node.
const CONNECT_TIME_MAX: Duration = Duration::from_secs(2);

/// How long an idle connection is kept. A request on one whose other end has vanished has an unknown outcome.
const IDLE_TIME_MAX: Duration = Duration::from_secs(3);
/// The same where that does no harm: longer than the pause between two questions. The other node keeps it longer.
const REPEATABLE_IDLE_TIME_MAX: Duration = Duration::from_secs(45);
/// Maximum number of idle connections per node.
const IDLE_PER_NODE_MAX: usize = 64;

/// Why a request to another node failed.
#[derive(Debug, Clone, thiserror::Error)]
pub enum PeerError {
    /// The request was not sent.
    #[error("node {0} is unreachable")]
    Unreachable(String),
    /// The request was sent, or may have been, and there was no response.
    #[error("{0}")]
    Lost(String),
    /// The response did not begin in time.
    #[error("node {0} did not respond in time")]
    Late(String),
    /// The request cannot be sent.
    #[error("{0}")]
    Unsendable(String),
}

impl From<PeerError> for ApiError {
    fn from(error: PeerError) -> Self {
        let code = match &error {
            PeerError::Unreachable(_) | PeerError::Lost(_) => Code::NodeUnreachable,
            PeerError::Late(_) => Code::DeadlineExceeded,
            PeerError::Unsendable(_) => Code::Internal,
        };
        Self::new(code, error.to_string())
    }
}

/// The connections to other nodes. Cheap to clone.
#[derive(Clone)]
pub struct PeerClient {
    cluster: ClusterHandle,
    idle: Arc<IdleConnections>,
    idle_time_max: Duration,
}

impl PeerClient {
    pub fn new(cluster: ClusterHandle) -> Self {
        Self {
            cluster,
            idle: Arc::default(),
            idle_time_max: IDLE_TIME_MAX,
        }
    }

    /// For requests that can be repeated without harm, to nodes of format 7 or later.
    pub fn for_repeatable_requests(cluster: ClusterHandle) -> Self {
        Self {
            idle_time_max: REPEATABLE_IDLE_TIME_MAX,
            ..Self::new(cluster)
        }
    }
}

/// Sends a request to another node, on behalf of a principal. The deadline applies to the beginning of the response; its body may
/// take longer.
///
/// # Errors
/// `NodeUnreachable` if the node cannot be reached or the connection breaks, `DeadlineExceeded`.
pub async fn send(
    peers: &PeerClient,
    node: NodeId,
    request: Request,
    principal: &Principal,
    deadline: Deadline,
) -> ApiResult<Response> {
    Ok(try_send(peers, node, request, principal, deadline).await?)
}

/// As [`send`], for callers that must know whether the node may have acted.
///
/// # Errors
/// [`PeerError`].
#[boxed_future]
pub async fn try_send(
    peers: &PeerClient,
    node: NodeId,
    mut request: Request,
    principal: &Principal,
    deadline: Deadline,
) -> Result<Response, PeerError> {
    prepare(&mut request, principal)
        .map_err(|error| PeerError::Unsendable(error.problem().detail.clone()))?;
    let asked = async {
        let mut request = request;
        if let Some(waiting) = peers.idle.take(node) {
            match exchange(peers, node, waiting, request).await {
                Ok(response) => return Ok(response),
                // The other node has closed the connection in the meantime.
                Err(ExchangeError::NotSent(unsent)) => request = *unsent,
                Err(ExchangeError::Lost(error)) => return Err(error),
            }
        }
        let connection = connect(peers, node, deadline).await?;
        exchange(peers, node, connection, request)
            .await
            .map_err(|trouble| match trouble {
                ExchangeError::NotSent(_) => PeerError::Unreachable(peers.cluster.name_of(node)),
                ExchangeError::Lost(error) => error,
            })
    };
    let lost = lost(peers, node);
    tokio::select! {
        answered = tokio::time::timeout_at(deadline.instant(), asked) => {
            answered.unwrap_or_else(|_| Err(PeerError::Late(peers.cluster.name_of(node))))
        }
        () = lost => {
            let name = peers.cluster.name_of(node);
            Err(PeerError::Lost(format!("node {name} disconnected during the request")))
        }
    }
}

/// Completes when the node counts as down: a connection that waits for a response would not notice.
fn lost(peers: &PeerClient, node: NodeId) -> ConnectionLost {
    match peers.cluster.links() {
        Some(links) => Box::pin(links.lost(node)),
        None => Box::pin(std::future::pending()),
    }
}

fn prepare(request: &mut Request, principal: &Principal) -> ApiResult<()> {
    let path = request.uri().path_and_query().cloned();
    *request.uri_mut() = path.map_or_else(|| Uri::from_static("/"), Uri::from);
    *request.version_mut() = http::Version::HTTP_11;
    let headers = request.headers_mut();
    for name in NOT_HANDED_ON {
        headers.remove(name);
    }
    headers.insert(header::HOST, HeaderValue::from_static("node"));
    headers.insert(PRINCIPAL, assert_principal(principal)?);
    continue_trace(headers);
    request.extensions_mut().clear();
    Ok(())
}

/// Continues the trace of the current request at the other node.
fn continue_trace(headers: &mut HeaderMap) {
    let Some(context) = trace::current() else { return };
    if let Ok(parent) = HeaderValue::try_from(context.as_parent().to_string()) {
        headers.insert(meta::TRACEPARENT, parent);
    }
}

/// A connection to another node. It makes progress only while it is polled.
struct PeerConnection {
    sender: http1::SendRequest<Body>,
    work: ConnectionDriver,
    /// Until when it may be used again.
    expires: Instant,
}

/// The future that drives the connection.
type ConnectionDriver = Pin<Box<dyn Future<Output = hyper::Result<()>> + Send>>;

/// See [`lost`].
type ConnectionLost = Pin<Box<dyn Future<Output = ()> + Send>>;

/// Idle connections to other nodes.
#[derive(Default)]
struct IdleConnections(Mutex<HashMap<NodeId, Vec<PeerConnection>>>);

impl IdleConnections {
    fn take(&self, node: NodeId) -> Option<PeerConnection> {
        let mut waiting = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let of_node = waiting.get_mut(&node)?;
        of_node.retain(|connection| connection.expires > Instant::now());
        of_node.pop()
    }

    fn put(&self, node: NodeId, mut connection: PeerConnection, idle_time_max: Duration) {
        connection.expires = Instant::now() + idle_time_max;
        let mut waiting = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        waiting.retain(|_, connections| {
            connections.retain(|connection| connection.expires > Instant::now());
            !connections.is_empty()
        });
        let of_node = waiting.entry(node).or_default();
        if of_node.len() < IDLE_PER_NODE_MAX {
            of_node.push(connection);
        }
    }
}

async fn connect(peers: &PeerClient, node: NodeId, deadline: Deadline) -> Result<PeerConnection, PeerError> {
    let unreachable = || PeerError::Unreachable(peers.cluster.name_of(node));
    let links = peers.cluster.links().ok_or_else(unreachable)?;
    let by = deadline.earlier(Deadline::within(CONNECT_TIME_MAX));
    let stream = links.connect_http(node, by).await.map_err(|_| unreachable())?;
    let handshake = http1::handshake(TokioIo::new(stream)).await;
    let (sender, connection) = handshake.map_err(|_| unreachable())?;
    Ok(PeerConnection {
        sender,
        work: Box::pin(connection),
        expires: Instant::now(),
    })
}

enum ExchangeError {
    /// No part of the request was sent.
    NotSent(Box<Request>),
    Lost(PeerError),
}

/// Sends a request and waits for the beginning of the response.
async fn exchange(
    peers: &PeerClient,
    node: NodeId,
    mut connection: PeerConnection,
    request: Request,
) -> Result<Response, ExchangeError> {
    let is_ready = tokio::select! {
        biased;
        _ = &mut connection.work => false,
        ready = connection.sender.ready() => ready.is_ok(),
    };
    if !is_ready {
        return Err(ExchangeError::NotSent(Box::new(request)));
    }
    let lost = lost(peers, node);
    let mut has_ended = false;
    let answered = {
        let mut answer = pin!(connection.sender.try_send_request(request));
        tokio::select! {
            biased;
            answered = &mut answer => answered,
            _ = &mut connection.work => {
                has_ended = true;
                answer.await // what went wrong, the answer says too
            }
        }
    };
    let response = answered.map_err(|mut error| match error.take_message() {
        Some(request) => ExchangeError::NotSent(Box::new(request)),
        None => ExchangeError::Lost(PeerError::Lost(format!(
            "node {} disconnected during the request ({})",
            peers.cluster.name_of(node),
            error.error()
        ))),
    })?;
    Ok(response.map(|body| {
        Body::new(BodyWithConnection {
            peers: peers.clone(),
            node,
            connection: (!has_ended).then_some(connection),
            lost,
            body,
        })
    }))
}

/// A response body with its connection. Once the body is complete, the connection becomes idle and can be reused. Dropping the
/// body earlier closes the connection and thereby ends the request at the other node. Reading fails when the other node is lost.
struct BodyWithConnection {
    peers: PeerClient,
    node: NodeId,
    connection: Option<PeerConnection>,
    lost: ConnectionLost,
    body: Incoming,
}

impl HttpBody for BodyWithConnection {
    type Data = Bytes;
    type Error = BoxError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BoxError>>> {
        if let Some(connection) = self.connection.as_mut()
            && connection.work.as_mut().poll(context).is_ready()
        {
            self.connection = None;
        }
        if let Poll::Ready(frame) = Pin::new(&mut self.body).poll_frame(context) {
            return Poll::Ready(frame.map(|frame| frame.map_err(BoxError::from)));
        }
        ready!(self.lost.as_mut().poll(context));
        self.connection = None;
        self.lost = Box::pin(std::future::pending());
        let what = format!(
            "node {} disconnected during its response",
            self.peers.cluster.name_of(self.node)
        );
        Poll::Ready(Some(Err(what.into())))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

impl Drop for BodyWithConnection {
    fn drop(&mut self) {
        if let Some(connection) = self.connection.take()
            && self.body.is_end_stream()
        {
            self.peers
                .idle
                .put(self.node, connection, self.peers.idle_time_max);
        }
    }
}
