//! HTTP/2 connections. Each request is a task of its connection and ends with it.

mod stall;

use std::{
    convert::Infallible,
    net::SocketAddr,
    pin::pin,
    sync::{Arc, Weak},
    time::Duration,
};

use axum::{body::Body, extract::Request};
use http::{HeaderValue, header};
use hyper::{body::Incoming, rt::Executor, server::conn::http2::Builder, service::service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use parking_lot::Mutex;
use tokio::{
    io::{AsyncRead, AsyncWrite},
    task::JoinSet,
};
use tokio_util::sync::CancellationToken;

use crate::port::ResponseFuture;
use crate::port::listener::ConnectionLimits;

/// Concurrent requests of one connection.
const STREAMS_MAX: u32 = 256;

/// Serves a connection until its end, until it is idle for too long, or until the node stops.
pub async fn serve(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    peer: SocketAddr,
    answer: impl Fn(Request) -> ResponseFuture + Send + 'static,
    limits: ConnectionLimits,
    stop: CancellationToken,
) {
    let service = service_fn(move |request: hyper::Request<Incoming>| {
        let answered = answer(with_host(request.map(Body::new)));
        async move { Ok::<_, Infallible>(answered.await.map(stall::WatchedBody::new)) }
    });
    let requests = Requests::default();
    let executor = RequestExecutor {
        running: Arc::downgrade(&requests.0),
        stall_timeout: limits.write_stall_timeout,
    };
    let connection = Builder::new(executor)
        .timer(TokioTimer::new())
        .max_concurrent_streams(STREAMS_MAX)
        .max_header_list_size(u32::try_from(limits.header_bytes_max).unwrap_or(u32::MAX))
        .keep_alive_interval(limits.header_timeout)
        .keep_alive_timeout(limits.write_stall_timeout)
        .serve_connection(TokioIo::new(stream), service);
    let mut connection = pin!(connection);
    let mut is_closing = false;
    let outcome = loop {
        tokio::select! {
            outcome = connection.as_mut() => break outcome,
            () = stop.cancelled(), if !is_closing => {}
            () = tokio::time::sleep(limits.header_timeout), if !is_closing => {
                if !requests.are_idle() {
                    continue;
                }
            }
        }
        is_closing = true;
        connection.as_mut().graceful_shutdown();
    };
    if let Err(error) = outcome {
        tracing::debug!(%peer, %error, "connection ended");
    }
}

/// HTTP/2 names the host in the address of the request; handlers look for the header.
fn with_host(mut request: Request) -> Request {
    let authority = request.uri().authority();
    let host = authority.and_then(|authority| HeaderValue::from_str(authority.as_str()).ok());
    if let Some(host) = host {
        request.headers_mut().entry(header::HOST).or_insert(host);
    }
    request
}

/// The requests of one connection. They end when this value is dropped.
#[derive(Default)]
struct Requests(Arc<Mutex<RunningRequest>>);

#[derive(Default)]
struct RunningRequest {
    tasks: JoinSet<()>,
    /// Whether a request arrived since the last look.
    is_active: bool,
}

impl Requests {
    /// Whether none is running and none has arrived since the last call.
    fn are_idle(&self) -> bool {
        let mut running = self.0.lock();
        while running.tasks.try_join_next().is_some() {}
        let is_active = std::mem::take(&mut running.is_active);
        !is_active && running.tasks.is_empty()
    }
}

/// Starts requests. Weak, because each request holds a copy.
#[derive(Clone)]
struct RequestExecutor {
    running: Weak<Mutex<RunningRequest>>,
    stall_timeout: Duration,
}

impl<F: Future<Output = ()> + Send + 'static> Executor<F> for RequestExecutor {
    fn execute(&self, request: F) {
        let Some(running) = self.running.upgrade() else {
            return;
        };
        let mut running = running.lock();
        while running.tasks.try_join_next().is_some() {}
        running.is_active = true;
        running
            .tasks
            .spawn(stall::until_stalled(request, self.stall_timeout));
    }
}
