//! The actor that handles HTTP requests of other nodes.

use std::{convert::Infallible, pin::pin, sync::Arc, time::Duration};

use axum::{
    Router,
    extract::Request,
    response::{IntoResponse, Response},
};
use futures::{FutureExt, Stream, StreamExt, stream};
use http::{HeaderValue, header};
use hyper::{body::Incoming, server::conn::http1};
use hyper_util::rt::TokioIo;
use serde_json::json;
use tokio::{
    io::{AsyncRead, AsyncWrite},
    sync::{Mutex, mpsc},
    task::JoinSet,
};
use tower::ServiceExt;
use troupe_cluster::ClusterHandle;
use troupe_cluster::link::HttpStream;
use troupe_protocol::cluster::Membership;
use troupe_protocol::{error::Code, id::NodeId};
use troupe_runtime::{Actor, ActorError, ActorPath, ChildSpec, Context, Mailbox};

use crate::ApiError;
use crate::peer::FromNode;
use crate::port::LazyRouter;
use crate::port::header_timeout::ConnectionTimer;
use crate::state::EdgeState;

const MAILBOX_MESSAGES_MAX: u32 = 16;
/// Maximum number of connections of other nodes, besides one for the stream of each session.
const CONNECTIONS_MAX: usize = 1_024;
/// Maximum number of refusals being sent; further connections are closed without a response.
const REFUSALS_MAX: usize = 64;

/// Timeout for headers, and between requests: longer than another node keeps an idle connection.
const HEADER_TIMEOUT: Duration = Duration::from_secs(60);

/// Streams that other nodes opened. They survive a restart of the actor.
pub type PeerStreams = Arc<Mutex<mpsc::Receiver<HttpStream>>>;

/// Messages of the actor.
#[derive(Debug, strum::IntoStaticStr)]
pub enum PeersMessage {
    /// The source of streams has ended.
    StreamsEnded,
}

struct PeerHttpServer {
    state: EdgeState,
    pages: LazyRouter,
    streams: PeerStreams,
}

/// The actor at `path`.
pub fn child(state: &EdgeState, path: ActorPath, pages: LazyRouter, streams: PeerStreams) -> ChildSpec {
    let mailbox = Mailbox::new(&state.system, path, MAILBOX_MESSAGES_MAX);
    let state = state.clone();
    ChildSpec::actor(mailbox, move || PeerHttpServer {
        state: state.clone(),
        pages: pages.clone(),
        streams: Arc::clone(&streams),
    })
}

impl Actor for PeerHttpServer {
    type Message = PeersMessage;
    const KIND: &'static str = "peers";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        let state = self.state.clone();
        let pages = self.pages.clone();
        let streams = Arc::clone(&self.streams);
        let connections_max = CONNECTIONS_MAX + state.config.mcp.sessions_max.count();
        ctx.spawn_to_self("serve", async move {
            let mut streams = streams.lock().await;
            let streams = stream::poll_fn(|context| streams.poll_recv(context));
            let streams = streams.map(|accepted| (accepted.from, accepted.stream));
            serve(state, pages, connections_max, streams).await;
            PeersMessage::StreamsEnded
        });
        Ok(())
    }

    /// Streams end with the links, which happens when the node stops.
    async fn handle(&mut self, message: PeersMessage, _: &Context<Self>) -> Result<(), ActorError> {
        match message {
            PeersMessage::StreamsEnded => Ok(()),
        }
    }

    fn snapshot(&self) -> serde_json::Value {
        json!({ "connections": self.state.peer_connections.open() })
    }
}

/// Serves incoming streams. Those over the limit are refused immediately instead of waiting.
pub async fn serve<S: AsyncRead + AsyncWrite + Unpin + Send + 'static>(
    state: EdgeState,
    pages: LazyRouter,
    connections_max: usize,
    mut streams: impl Stream<Item = (NodeId, S)> + Unpin,
) {
    let full = Router::new().fallback(|| async {
        error_and_close(
            Code::TooManyRequests,
            "this node has reached its limit of requests from other nodes; retry",
        )
    });
    let mut connections = JoinSet::new();
    loop {
        let (from, stream) = tokio::select! {
            Some(_) = connections.join_next() => continue,
            stream = streams.next() => match stream {
                Some(stream) => stream,
                None => break,
            },
        };
        let router = match connections.len() {
            open if open < connections_max => pages.router(),
            open if open < connections_max + REFUSALS_MAX => full.clone(),
            _ => continue,
        };
        connections.spawn(serve_connection(state.clone(), router, from, stream));
    }
    while connections.join_next().await.is_some() {}
}

/// Serves a node while it is a member. Its connections end when it is removed.
pub async fn serve_connection(
    state: EdgeState,
    router: Router,
    from: NodeId,
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
) {
    let _counted = state.peer_connections.enter();
    let answering = state.clone();
    let service = hyper::service::service_fn(move |request: hyper::Request<Incoming>| {
        let mut request = request.map(axum::body::Body::new);
        request.extensions_mut().insert(FromNode(from));
        handle_request(answering.clone(), router.clone(), from, request)
    });
    let connection = http1::Builder::new()
        .timer(ConnectionTimer::default())
        .header_read_timeout(HEADER_TIMEOUT)
        .serve_connection(TokioIo::new(stream), service);
    let mut connection = pin!(connection);
    let outcome = tokio::select! {
        outcome = connection.as_mut() => outcome,
        () = wait_for_removal(state.cluster.clone(), from) => Ok(()),
        () = state.stopping.cancelled() => {
            connection.as_mut().graceful_shutdown();
            connection.await
        }
    };
    if let Err(error) = outcome {
        tracing::debug!(node = %from, %error, "connection from another node ended");
    }
}

async fn handle_request(
    state: EdgeState,
    router: Router,
    from: NodeId,
    request: Request,
) -> Result<Response, Infallible> {
    if !state.cluster.membership().members.contains_key(&from) {
        let detail = format!("node {from} is not a member of this cluster");
        return Ok(error_and_close(Code::Forbidden, detail));
    }
    let method = request.method().clone();
    let response = router
        .oneshot(request)
        .map(|response| response.unwrap_or_else(|never| match never {}));
    Ok(state.forwarded_requests.count(&method, response).await)
}

/// Marks the last response on a connection.
fn error_and_close(code: Code, detail: impl Into<String>) -> Response {
    let mut response = ApiError::new(code, detail).into_response();
    let close = HeaderValue::from_static("close");
    response.headers_mut().insert(header::CONNECTION, close);
    response
}

/// Resolves when a member has been removed.
async fn wait_for_removal(cluster: ClusterHandle, node: NodeId) {
    let is_member = |membership: &Membership| membership.members.contains_key(&node);
    membership_becomes(&cluster, &is_member).await;
    membership_becomes(&cluster, |membership| !is_member(membership)).await;
}

/// Resolves when the membership meets the condition.
async fn membership_becomes(cluster: &ClusterHandle, wanted: impl Fn(&Membership) -> bool) {
    let mut epochs = cluster.epochs();
    loop {
        epochs.mark_unchanged();
        if wanted(&cluster.membership()) || epochs.changed().await.is_err() {
            return;
        }
    }
}
