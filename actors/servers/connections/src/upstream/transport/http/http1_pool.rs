//! A pool of unencrypted HTTP/1.1 connections to one server.
//!
//! The task that uses a connection also drives it, so a call stays in one task from the client to the server and back. Dropping a
//! response before its end closes the connection, which cancels the call at a modern server.
//!
//! A request is repeated only if the idle connection was closed before anything of the request was written.

mod connection;
mod framing;

use std::collections::VecDeque;
use std::error::Error;
use std::io;
use std::sync::{Arc, OnceLock, Weak};
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use http::Uri;
use hyper_util::client::legacy::connect::HttpConnector;
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::task::AbortOnDropHandle;
use tower_service::Service;
use troupe_outbound::http_client::{
    CONNECT_TIMEOUT, CONNECTING_TOOK_TOO_LONG, IDLE_LIMIT_UNKNOWN, connection_cause,
};
use troupe_outbound::keep_alive::announced_limit;
use troupe_protocol::error::innermost;

use connection::{Connection, Readiness};
use framing::{BodyState, ResponseHead};

/// Interval at which old and closed idle connections are removed.
const SWEEP_INTERVAL: Duration = Duration::from_secs(10);
/// Maximum number of idle connections; the oldest are closed.
const IDLE_MAX: usize = 256;
/// Time in which a server must end a stream after its last message, for the connection to be reused.
const END_TIMEOUT: Duration = Duration::from_secs(1);
/// Idle time before the first TCP keepalive probe, and between probes.
const KEEPALIVE: Duration = Duration::from_secs(15);
/// Number of unanswered probes after which the connection is closed.
const KEEPALIVE_RETRIES: u32 = 3;
/// Maximum time for sent data without an acknowledgement.
#[cfg(target_os = "linux")]
const USER_TIMEOUT: Duration = Duration::from_secs(30);

/// Why a request got no response.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum SendError {
    /// Connecting failed, so nothing was sent.
    NotConnected(String),
    /// The connection was lost. The server may have processed the request.
    Broken(String),
}

/// A pool of connections to one server.
pub(super) struct Http1Pool {
    /// `http://HOST:PORT/`.
    origin: Uri,
    connector: HttpConnector,
    /// The most recently used connection is at the end.
    idle: Mutex<VecDeque<IdleConnection>>,
    sweeping: OnceLock<AbortOnDropHandle<()>>,
}

struct IdleConnection {
    connection: Box<Connection>,
    /// When the response arrived: the server does not know how long its caller kept it.
    since: Instant,
    timeout: Duration,
}

/// A response. When it is dropped after its end, the connection returns to the pool.
pub(super) struct PooledResponse {
    /// `None` only while the response is dropped.
    connection: Option<Box<Connection>>,
    /// Whether the caller has all that it needs, so that the call need not be cancelled.
    pub is_answered: bool,
    /// After which pause the connection is reused if the server announces nothing.
    pub idle_limit: Duration,
    pool: Arc<Http1Pool>,
}

impl Http1Pool {
    /// An empty pool for this address.
    pub fn new(origin: Uri) -> Self {
        let mut connector = HttpConnector::new();
        connector.set_nodelay(true);
        connector.set_connect_timeout(Some(CONNECT_TIMEOUT));
        connector.set_keepalive(Some(KEEPALIVE));
        connector.set_keepalive_interval(Some(KEEPALIVE));
        connector.set_keepalive_retries(Some(KEEPALIVE_RETRIES));
        #[cfg(target_os = "linux")]
        connector.set_tcp_user_timeout(Some(USER_TIMEOUT));
        Self {
            origin,
            connector,
            idle: Mutex::default(),
            sweeping: OnceLock::new(),
        }
    }

    /// Sends a request over an idle connection, or over a new one. `write_head` writes the lines before `Content-Length`.
    pub async fn send(
        self: &Arc<Self>,
        write_head: impl Fn(&mut Vec<u8>),
        body: &[u8],
    ) -> Result<PooledResponse, SendError> {
        loop {
            let (mut connection, was_idle) = match self.take_idle() {
                Some(connection) => (connection, true),
                None => (
                    Box::pin(self.connect()).await.map_err(SendError::NotConnected)?,
                    false,
                ),
            };
            match connection.exchange(&write_head, body).await {
                Ok(()) => {
                    return Ok(PooledResponse {
                        connection: Some(connection),
                        is_answered: false,
                        idle_limit: IDLE_LIMIT_UNKNOWN,
                        pool: Arc::clone(self),
                    });
                }
                Err(_) if was_idle && connection.written == 0 => {}
                Err(cause) => return Err(SendError::Broken(cause)),
            }
        }
    }

    async fn connect(&self) -> Result<Box<Connection>, String> {
        let connecting = self.connector.clone().call(self.origin.clone());
        let connected = timeout(CONNECT_TIMEOUT, connecting).await;
        let stream = connected
            .map_err(|_| CONNECTING_TOOK_TOO_LONG.to_owned())?
            .map_err(|error| not_connected(&error))?;
        Ok(Box::new(Connection::new(stream.into_inner())))
    }

    /// The most recently used free connection, so that surplus connections age and are closed.
    fn take_idle(&self) -> Option<Box<Connection>> {
        let now = Instant::now();
        let mut idle = self.idle.lock();
        for place in (0..idle.len()).rev() {
            match idle[place].readiness(now) {
                Readiness::Free => return idle.remove(place).map(|idle| idle.connection),
                Readiness::Ending => {}
                Readiness::Unusable => drop(idle.remove(place)),
            }
        }
        None
    }

    fn keep(self: &Arc<Self>, connection: Box<Connection>, since: Instant, unannounced: Duration) {
        let timeout = announced_limit(connection.head.values("keep-alive")).unwrap_or(unannounced);
        let kept = IdleConnection {
            connection,
            since,
            timeout,
        };
        let mut idle = self.idle.lock();
        if idle.len() >= IDLE_MAX {
            idle.pop_front();
        }
        idle.push_back(kept);
        drop(idle);
        // The pool owns the task, which ends with it. Without a runtime, the process is about to end.
        if self.sweeping.get().is_none()
            && let Ok(runtime) = Handle::try_current()
        {
            let _ = self
                .sweeping
                .set(AbortOnDropHandle::new(runtime.spawn(sweep(Arc::downgrade(self)))));
        }
    }
}

/// Closes connections that have been idle for too long, or that the server has closed.
async fn sweep(connections: Weak<Http1Pool>) {
    loop {
        sleep(SWEEP_INTERVAL).await;
        let Some(connections) = connections.upgrade() else {
            return;
        };
        let mut idle = connections.idle.lock();
        let now = Instant::now();
        idle.retain_mut(|idle| idle.readiness(now) != Readiness::Unusable);
        if idle.is_empty() {
            idle.shrink_to_fit();
        }
    }
}

impl IdleConnection {
    fn readiness(&mut self, now: Instant) -> Readiness {
        match (self.connection.settle(), now - self.since) {
            (Readiness::Free, age) if age < self.timeout => Readiness::Free,
            (Readiness::Ending, age) if age < END_TIMEOUT => Readiness::Ending,
            _ => Readiness::Unusable,
        }
    }
}

impl PooledResponse {
    pub fn head(&self) -> &ResponseHead {
        static DROPPED: ResponseHead = ResponseHead::EMPTY;
        self.connection
            .as_ref()
            .map_or(&DROPPED, |connection| &connection.head)
    }

    /// The remaining length of the body in bytes, if it is known.
    pub fn bytes_expected(&self) -> Option<u64> {
        match self.connection.as_ref()?.next {
            BodyState::Bytes(left) => Some(left),
            BodyState::Nothing => Some(0),
            _ => None,
        }
    }

    /// The next part of the body; `None` at its end.
    pub fn poll_body(&mut self, context: &mut Context<'_>) -> Poll<Result<Option<Bytes>, String>> {
        let connection = self.connection.as_mut();
        connection.map_or(Poll::Ready(Ok(None)), |connection| connection.poll_body(context))
    }
}

impl Drop for PooledResponse {
    fn drop(&mut self) {
        let Some(mut connection) = self.connection.take() else {
            return;
        };
        let since = connection.read_at;
        match connection.settle() {
            Readiness::Free => self.pool.keep(connection, since, self.idle_limit),
            Readiness::Ending if self.is_answered => self.pool.keep(connection, since, self.idle_limit),
            Readiness::Ending | Readiness::Unusable => {}
        }
    }
}

fn not_connected(error: &(dyn Error + 'static)) -> String {
    let cause = innermost(error);
    let is_late = cause
        .downcast_ref::<io::Error>()
        .is_some_and(|error| error.kind() == io::ErrorKind::TimedOut);
    if is_late {
        CONNECTING_TOOK_TOO_LONG.to_owned()
    } else {
        connection_cause(cause)
    }
}

#[cfg(test)]
mod tests;
