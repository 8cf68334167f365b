//! A pool of unencrypted HTTP/1.1 connections to one server.
//!
//! The task that uses a connection also drives it. The connection has no task of its own, so a response wakes only
//! the caller: a call stays in one task from the client to the server and back. Dropping a response before its end
//! closes the connection, which cancels the call at a modern server.
//!
//! A request is repeated only if the idle connection was closed before anything of the request was written.

use std::collections::VecDeque;
use std::error::Error;
use std::future::poll_fn;
use std::io;
use std::pin::{Pin, pin};
use std::sync::{Arc, OnceLock, Weak};
use std::task::{Context, Poll, Waker, ready};
use std::thread::{self, ThreadId};
use std::time::Duration;

use bytes::Bytes;
use http::{Request, Response, Uri};
use http_body::Body as _;
use http_body_util::Full;
use hyper::body::Incoming;
use hyper::client::conn::http1::{self, Connection, SendRequest};
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use tokio::net::TcpStream;
use tokio::runtime::Handle;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::task::AbortOnDropHandle;
use tower_service::Service;
use troupe_protocol::error::innermost;

use super::client::{
    CONNECT_TIMEOUT, CONNECTING_TOOK_TOO_LONG, IDLE_TIMEOUT, connection_cause, response_cause,
};

/// Interval at which old and closed idle connections are removed.
const SWEEP_EVERY: Duration = Duration::from_secs(10);
/// Maximum number of idle connections; further ones are closed after use.
const IDLE_MAX: usize = 256;
/// Maximum number of idle connections that are searched for one of the current thread.
const SEARCHED_MAX: usize = 16;
/// Maximum number of frames to read after the caller has dropped a response, so that its connection can be reused.
const LAST_FRAMES_MAX: usize = 4;
/// Idle time before the first TCP keepalive probe, and between probes.
const KEEPALIVE: Duration = Duration::from_secs(15);
/// Number of unanswered probes after which the connection is closed.
const KEEPALIVE_RETRIES: u32 = 3;
/// Maximum time for sent data without an acknowledgement.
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
    idle: Mutex<VecDeque<Idle>>,
    sweeping: OnceLock<AbortOnDropHandle<()>>,
}

struct Idle {
    connection: PooledConnection,
    since: Instant,
    /// The thread that used the connection last.
    thread: ThreadId,
}

struct PooledConnection {
    sender: SendRequest<Full<Bytes>>,
    /// `None` once the connection has ended.
    driver: Option<Pin<Box<Driver>>>,
}

type Driver = Connection<TokioIo<TcpStream>, Full<Bytes>>;
/// A request that was not sent.
type Unsent = Option<Request<Full<Bytes>>>;

/// The body of a response. At its end, the connection returns to the pool.
pub(super) struct PooledBody {
    incoming: Incoming,
    /// `None` at the end of the body.
    connection: Option<PooledConnection>,
    is_begun: bool,
    home: Arc<Http1Pool>,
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
        connector.set_tcp_user_timeout(Some(USER_TIMEOUT));
        Self {
            origin,
            connector,
            idle: Mutex::default(),
            sweeping: OnceLock::new(),
        }
    }

    /// Sends a request over an idle connection, or over a new one.
    pub async fn send(
        self: &Arc<Self>,
        mut request: Request<Full<Bytes>>,
    ) -> Result<Response<PooledBody>, SendError> {
        while let Some(connection) = self.take_idle() {
            match self.exchange(connection, request).await {
                Ok(response) => return Ok(response),
                // The server has closed the connection without receiving the request.
                Err((_, Some(unsent))) => request = unsent,
                Err((error, None)) => return Err(SendError::Broken(in_words(&error))),
            }
        }
        let connecting = Box::pin(self.connect());
        let connection = connecting.await.map_err(SendError::NotConnected)?;
        let exchanged = self.exchange(connection, request).await;
        exchanged.map_err(|(error, _)| SendError::Broken(in_words(&error)))
    }

    async fn connect(&self) -> Result<PooledConnection, String> {
        let connecting = self.connector.clone().call(self.origin.clone());
        let connected = timeout(CONNECT_TIMEOUT, connecting).await;
        let stream = connected
            .map_err(|_| CONNECTING_TOOK_TOO_LONG.to_owned())?
            .map_err(|error| not_connected(&error))?;
        let (sender, driver) = http1::handshake(stream)
            .await
            .map_err(|error| not_connected(&error))?;
        Ok(PooledConnection {
            sender,
            driver: Some(Box::pin(driver)),
        })
    }

    /// One of the most recently used open connections, so that surplus connections age and are closed.
    fn take_idle(&self) -> Option<PooledConnection> {
        loop {
            let Idle {
                mut connection,
                since,
                ..
            } = self.newest()?;
            if since.elapsed() < IDLE_TIMEOUT && connection.is_still_free() {
                return Some(connection);
            }
        }
    }

    /// The most recently used connection. Among the last few, one that this thread used is preferred, because its processor still has
    /// the connection's state in its cache.
    fn newest(&self) -> Option<Idle> {
        let thread = thread::current().id();
        let mut idle = self.idle.lock();
        let mut newest_first = idle.iter().rev().take(SEARCHED_MAX);
        let own = newest_first.position(|idle| idle.thread == thread);
        let place = idle.len().checked_sub(1 + own.unwrap_or(0))?;
        idle.remove(place)
    }

    fn keep(self: &Arc<Self>, connection: PooledConnection) {
        // Without a runtime, the process is about to end.
        let Ok(runtime) = Handle::try_current() else {
            return;
        };
        let mut idle = self.idle.lock();
        if idle.len() < IDLE_MAX {
            idle.push_back(Idle {
                connection,
                since: Instant::now(),
                thread: thread::current().id(),
            });
        }
        drop(idle);
        // The pool owns the task, which ends with it.
        self.sweeping
            .get_or_init(|| AbortOnDropHandle::new(runtime.spawn(sweep(Arc::downgrade(self)))));
    }

    /// Sends a request and reads the head of its response. Returns the request if nothing of it was sent.
    async fn exchange(
        self: &Arc<Self>,
        mut connection: PooledConnection,
        request: Request<Full<Bytes>>,
    ) -> Result<Response<PooledBody>, (hyper::Error, Unsent)> {
        let mut answering = pin!(connection.sender.try_send_request(request));
        let answered = poll_fn(|context| {
            connection.drive(context);
            answering.as_mut().poll(&mut noop_context())
        });
        match answered.await {
            Ok(response) => Ok(response.map(|incoming| PooledBody {
                incoming,
                connection: Some(connection),
                is_begun: false,
                home: Arc::clone(self),
            })),
            Err(mut error) => {
                let unsent = error.take_message();
                Err((error.into_error(), unsent))
            }
        }
    }
}

/// Closes connections that have been idle for too long, or that the server has closed.
async fn sweep(connections: Weak<Http1Pool>) {
    loop {
        sleep(SWEEP_EVERY).await;
        let Some(connections) = connections.upgrade() else {
            return;
        };
        let mut idle = connections.idle.lock();
        idle.retain_mut(|idle| idle.since.elapsed() < IDLE_TIMEOUT && idle.connection.is_still_free());
        if idle.is_empty() {
            idle.shrink_to_fit();
        }
    }
}

/// A context without a waker, for futures that make progress only while their connection is driven: they are always
/// polled again afterwards.
fn noop_context() -> Context<'static> {
    Context::from_waker(Waker::noop())
}

impl PooledConnection {
    /// Reads and writes available data.
    fn drive(&mut self, context: &mut Context<'_>) {
        let driver = self.driver.as_mut();
        if driver.is_some_and(|driver| driver.as_mut().poll(context).is_ready()) {
            self.driver = None;
        }
    }

    /// Reads pending data, and returns whether the next request can be sent.
    fn is_still_free(&mut self) -> bool {
        self.drive(&mut noop_context());
        self.driver.is_some() && self.sender.is_ready()
    }
}

impl PooledBody {
    /// The remaining length in bytes, if it is known.
    pub fn bytes_expected(&self) -> Option<u64> {
        self.incoming.size_hint().exact()
    }

    /// The next part of the body; `None` at its end.
    pub async fn chunk(&mut self) -> Result<Option<Bytes>, String> {
        poll_fn(|context| self.poll_chunk(context)).await
    }

    fn poll_chunk(&mut self, context: &mut Context<'_>) -> Poll<Result<Option<Bytes>, String>> {
        while self.connection.is_some() {
            let Some(frame) = ready!(self.poll_frame(context)) else {
                self.give_back();
                break;
            };
            let frame = frame.map_err(|error| {
                self.connection = None;
                in_words(&error)
            })?;
            // Trailers are ignored.
            if let Ok(data) = frame.into_data() {
                if self.incoming.is_end_stream() {
                    self.give_back();
                }
                return Poll::Ready(Ok(Some(data)));
            }
        }
        Poll::Ready(Ok(None))
    }

    fn poll_frame(
        &mut self,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<http_body::Frame<Bytes>, hyper::Error>>> {
        if !std::mem::replace(&mut self.is_begun, true)
            && let Some(connection) = &mut self.connection
        {
            // The connection reads the body only on request. The request wakes the task that drove the connection
            // last, which is this one.
            connection.drive(&mut noop_context());
        }
        let frame = Pin::new(&mut self.incoming).poll_frame(&mut noop_context());
        let (Poll::Pending, Some(connection)) = (&frame, &mut self.connection) else {
            return frame;
        };
        connection.drive(context);
        Pin::new(&mut self.incoming).poll_frame(&mut noop_context())
    }

    /// The response is complete, so the connection returns to the pool.
    fn give_back(&mut self) {
        let Some(mut connection) = self.connection.take() else {
            return;
        };
        if connection.is_still_free() {
            self.home.keep(connection);
        }
    }
}

impl Drop for PooledBody {
    /// Reuses the connection if the rest of the response has already arrived. Otherwise the connection is closed.
    fn drop(&mut self) {
        for _ in 0..LAST_FRAMES_MAX {
            match self.poll_chunk(&mut noop_context()) {
                Poll::Ready(Ok(Some(_))) => {}
                Poll::Ready(_) | Poll::Pending => return,
            }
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

fn in_words(error: &hyper::Error) -> String {
    response_cause(innermost(error))
}

#[cfg(test)]
mod tests;
