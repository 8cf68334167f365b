//! Accepts connections, with limits for their number and for slow clients.
//!
//! HTTP/1.1 without TLS: clients use nothing else there, and WebSockets need its upgrade. With TLS, clients choose (`tls`).
//! Each connection is a task of one [`JoinSet`], so that all connections end when the future of [`serve`] is dropped.

use std::{
    convert::Infallible,
    io,
    net::SocketAddr,
    pin::pin,
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use futures::future::Either;
use hyper::{body::Incoming, server::conn::http1};
use hyper_util::rt::TokioIo;
use tokio::{
    io::{AsyncRead, AsyncWrite, AsyncWriteExt},
    net::{TcpListener, TcpStream},
    sync::Semaphore,
    task::JoinSet,
};
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;
use troupe_config::EdgeConfig;
use troupe_protocol::call_fault::UNKNOWN_CLIENT;
use troupe_protocol::error::{Code, Problem};
use troupe_runtime::boxed_future;

use super::head_limit::ExplainedRefusals;
use super::header_timeout::ConnectionTimer;
use super::stall::CutWhenStalled;
use super::{Port, ResponseFuture, head_limit, tls};
use crate::connections::ConnectionCounts;

/// Maximum number of refusals being sent; further connections are closed without a response.
const REFUSALS_MAX: usize = 64;
const REFUSAL_TIMEOUT: Duration = Duration::from_secs(2);
/// Pause after a failed accept, for example when no file descriptors are left.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);
/// File descriptors reserved for the store, MCP servers and their pipes.
const DESCRIPTORS_RESERVED: u64 = 512;

/// Limits of connections.
#[derive(Debug, Clone)]
pub struct ConnectionLimits {
    /// Maximum number of connections.
    pub connections_max: usize,
    /// Timeout for the headers of a request, and between requests.
    pub header_timeout: Duration,
    /// Maximum size of the first line and headers of a request.
    pub header_bytes_max: usize,
    /// Timeout for a client that does not read its response.
    pub write_stall_timeout: Duration,
}

impl ConnectionLimits {
    /// The configured limits, reduced to what the operating system allows.
    pub fn new(config: &EdgeConfig) -> Self {
        let configured = config.connections_max.count();
        let possible = descriptors_for_connections();
        if possible < configured {
            tracing::warn!(
                configured,
                possible,
                "the open-files limit allows fewer connections than edge.connections_max; raise the limit \
                 (ulimit -n)"
            );
        }
        Self {
            connections_max: configured.min(possible),
            header_timeout: config.header_timeout_ms.millis(),
            header_bytes_max: config.header_bytes_max.count(),
            write_stall_timeout: config.write_stall_timeout_ms.millis(),
        }
    }
}

/// Raises the soft limit for open files to the hard limit, and returns the number of connections that this allows.
fn descriptors_for_connections() -> usize {
    #[cfg(unix)]
    {
        use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
        let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
        let raised = Rlimit {
            current: maximum,
            maximum,
        };
        let limit = if setrlimit(Resource::Nofile, raised).is_ok() {
            maximum
        } else {
            current
        };
        let Some(limit) = limit else { return usize::MAX };
        let reserved = DESCRIPTORS_RESERVED.min(limit / 2);
        usize::try_from(limit - reserved).unwrap_or(usize::MAX)
    }
    #[cfg(not(unix))]
    usize::MAX
}

/// How long idle connections stay open when the node stops.
const LINGER: Duration = Duration::from_millis(150);

/// Serves until `stop` is cancelled, then finishes the running requests. Without an acceptor, plain HTTP only.
///
/// Dropping the future closes all connections.
#[boxed_future]
pub async fn serve(
    listener: TcpListener,
    port: Port,
    acceptor: Option<TlsAcceptor>,
    limits: ConnectionLimits,
    counts: ConnectionCounts,
    stop: CancellationToken,
) {
    let mut connections = JoinSet::new();
    let refusals = Arc::new(Semaphore::new(REFUSALS_MAX));
    loop {
        let accepted = tokio::select! {
            () = stop.cancelled() => break,
            Some(_) = connections.join_next() => continue,
            accepted = listener.accept() => accepted,
        };
        let (stream, peer) = match accepted {
            Ok(accepted) => accepted,
            Err(error) => {
                pause_after(&error).await;
                continue;
            }
        };
        if counts.open() >= limits.connections_max {
            counts.refused.fetch_add(1, Ordering::Relaxed);
            port.state
                .upstreams
                .gate()
                .count_early(UNKNOWN_CLIENT, "", Code::TooManyRequests);
            if let Ok(permit) = refusals.clone().try_acquire_owned() {
                connections.spawn(async move {
                    refuse(stream).await;
                    drop(permit);
                });
            }
            continue;
        }
        let counted = counts.enter();
        let serving = serve_connection(
            stream,
            peer,
            port.clone(),
            acceptor.clone(),
            limits.clone(),
            stop.clone(),
        );
        connections.spawn(async move {
            serving.await;
            drop(counted);
        });
    }
    drop(listener);
    while connections.join_next().await.is_some() {}
}

/// A connection that its client already gave up is no reason to pause; anything else is.
async fn pause_after(error: &io::Error) {
    if matches!(
        error.kind(),
        io::ErrorKind::ConnectionAborted | io::ErrorKind::ConnectionReset
    ) {
        return;
    }
    tracing::warn!(%error, "cannot accept a connection");
    tokio::time::sleep(ACCEPT_PAUSE).await;
}

async fn serve_connection(
    stream: TcpStream,
    peer: SocketAddr,
    port: Port,
    acceptor: Option<TlsAcceptor>,
    limits: ConnectionLimits,
    stop: CancellationToken,
) {
    let _ = stream.set_nodelay(true);
    if let Some(acceptor) = acceptor {
        // Boxed: a connection without TLS needs no memory for TLS.
        let serving = tls::serve_connection(stream, peer, port, acceptor, limits, stop);
        return Box::pin(serving).await;
    }
    let stream = CutWhenStalled::new(stream, limits.write_stall_timeout);
    let answer = move |request| port.answer(peer, request);
    serve_http1(stream, peer, answer, limits, stop).await;
}

/// Serves a connection with HTTP/1.1 until its end.
pub async fn serve_http1(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    peer: SocketAddr,
    answer: impl Fn(axum::extract::Request) -> ResponseFuture,
    limits: ConnectionLimits,
    stop: CancellationToken,
) {
    let header_bytes_max = limits.header_bytes_max;
    let service = hyper::service::service_fn(move |request: hyper::Request<Incoming>| {
        let answered = match head_limit::refusal(&request, header_bytes_max) {
            None => Either::Left(answer(request.map(axum::body::Body::new))),
            Some(refusal) => Either::Right(std::future::ready(refusal)),
        };
        async move { Ok::<_, Infallible>(answered.await) }
    });
    let stream = TokioIo::new(ExplainedRefusals::new(stream, header_bytes_max));
    let connection = http1::Builder::new()
        .timer(ConnectionTimer::default())
        .header_read_timeout(limits.header_timeout)
        .max_buf_size(limits.header_bytes_max)
        .serve_connection(stream, service)
        .with_upgrades();
    let mut connection = pin!(connection);
    // Each event of the connection polls this token, which takes its locks. All connections would share those of `stop`.
    let stop = stop.child_token();
    let outcome = tokio::select! {
        outcome = connection.as_mut() => outcome,
        () = stop.cancelled() => {
            // A request may already be on its way; its response closes the connection.
            match tokio::time::timeout(LINGER, connection.as_mut()).await {
                Ok(outcome) => outcome,
                Err(_) => {
                    connection.as_mut().graceful_shutdown();
                    connection.await
                }
            }
        }
    };
    if let Err(error) = outcome {
        tracing::debug!(%peer, %error, "connection ended");
    }
}

/// Sends a short refusal to a client over the limit, and closes the connection.
async fn refuse(mut stream: TcpStream) {
    let problem = Problem::new(
        Code::TooManyRequests,
        "the node has reached its limit of connections (edge.connections_max); retry",
    );
    let body = serde_json::to_string(&Problem {
        status: 503,
        ..problem
    })
    .unwrap_or_default();
    let answer = format!(
        "HTTP/1.1 503 Service Unavailable\r\ncontent-type: application/problem+json\r\nretry-after: 1\r\n\
         connection: close\r\ncontent-length: {}\r\n\r\n{body}",
        body.len()
    );
    let write = async {
        stream.write_all(answer.as_bytes()).await?;
        stream.shutdown().await
    };
    let _ = tokio::time::timeout(REFUSAL_TIMEOUT, write).await;
}
