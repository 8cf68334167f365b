//! Streamable HTTP transport for both protocol generations.
//!
//! Each request is a POST in the caller's own task, so a call needs no message between tasks. Dropping the call
//! closes its stream, which cancels it at a modern server. A legacy server that rejects an MCP session as unknown
//! ([`unknown_session`]) has not processed the request, which is repeated in a new session.

use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use parking_lot::RwLock;
use reqwest::Method;
use reqwest::header::{HeaderMap, HeaderValue};
use tokio::task::JoinSet;
use tokio_util::task::AbortOnDropHandle;
use troupe_outbound::caller_name::CallerHeaders;
use troupe_protocol::failure::Failure;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::mcp::extensions;
use troupe_protocol::mcp::{Era, Profile, ProtocolVersion, header, method};
use troupe_protocol::trace::TraceParent;
use url::Url;

use super::connection_context::ConnectionContext;
use super::dependencies::ConnectionDependencies;
use super::endpoint::ResolvedEndpoint;
use crate::upstream::failure::TransportFailure;
use exchange::{HttpLinkState, LegacySession};
use transport::HttpTarget;
use troupe_protocol::mcp::frame::Dialect;

mod addresses;
mod answer;
mod call_stream;
mod cookies;
mod events;
mod exchange;
mod http1_pool;
mod listen;
mod mirror;
mod redirect;
mod response;
mod sse;
mod step_up;
mod transport;
mod unknown_session;

pub use mirror::ParamHeaders;
pub(in crate::upstream) use mirror::{MirroredArgument, check, check_call, headers_for, mirrors_of};
pub(in crate::upstream) use sse::SseLink;

/// Time to wait for the server's notification stream before the first call.
const LISTEN_TIMEOUT: Duration = Duration::from_secs(2);
/// Timeout for closing a session and for cancellations.
const FAREWELL_TIMEOUT: Duration = Duration::from_secs(2);
/// Maximum number of cancellations in flight to one server; further ones are not sent.
const FAREWELLS_MAX: usize = 256;

/// An encoded request.
pub(in crate::upstream) struct EncodedRequest<'a> {
    pub id: u64,
    pub method: &'a str,
    /// `params.name` or `params.uri`.
    pub name: Option<&'a str>,
    /// Headers that mirror arguments.
    pub mirrored: Option<&'a HeaderMap>,
    /// The span of the request, if traces are exported.
    pub trace: Option<TraceParent>,
    /// What the server's headers say about the caller, if anything.
    pub caller: Option<&'a CallerHeaders>,
    pub line: Cow<'a, str>,
}

impl<'a> EncodedRequest<'a> {
    /// A request without a name or URI.
    pub fn plain(id: u64, method: &'a str, line: impl Into<Cow<'a, str>>) -> Self {
        Self {
            id,
            method,
            name: None,
            mirrored: None,
            trace: None,
            caller: None,
            line: line.into(),
        }
    }
}

/// The connection to an HTTP server. Its streams end when it is dropped.
pub(in crate::upstream) struct HttpLink {
    link_state: Arc<HttpLinkState>,
    /// The stream for notifications and requests of the server.
    listening: parking_lot::Mutex<Option<AbortOnDropHandle<()>>>,
    /// The stream for resource updates of a modern server.
    listening_to_resources: parking_lot::Mutex<Option<AbortOnDropHandle<()>>>,
    /// Cancellations in flight.
    farewells: parking_lot::Mutex<JoinSet<()>>,
}

impl HttpLink {
    /// Creates the connection. Sends no MCP message yet.
    pub async fn new(
        endpoint: &ResolvedEndpoint,
        dependencies: &ConnectionDependencies,
        connection_context: &Arc<ConnectionContext>,
    ) -> Result<Self, TransportFailure> {
        let mut target = target_of(endpoint, dependencies)?;
        target.find_addresses(connection_context).await;
        let link_state = Arc::new_cyclic(|itself| HttpLinkState {
            target,
            message_bytes_max: dependencies.settings.message_bytes_max,
            connection_context: Arc::clone(connection_context),
            dialect: RwLock::new(Dialect::MODERN),
            session: ArcSwapOption::empty(),
            announced: parking_lot::Mutex::new(connection_context.profile),
            renewal: tokio::sync::Mutex::new(()),
            renewed: tokio::sync::Notify::new(),
            has_listened: tokio::sync::SetOnce::new(),
            is_initialized: tokio::sync::SetOnce::new(),
            answers: parking_lot::Mutex::default(),
            itself: itself.clone(),
        });
        Ok(Self {
            link_state,
            listening: parking_lot::Mutex::default(),
            listening_to_resources: parking_lot::Mutex::default(),
            farewells: parking_lot::Mutex::default(),
        })
    }

    /// Sets the protocol version for further requests.
    pub fn set_dialect(&self, dialect: Dialect) {
        *self.link_state.dialect.write() = dialect;
    }

    /// Keeps the requests to a server with tasks at one address, because a task is known only where it began.
    pub fn note_capabilities(&self, capabilities: &serde_json::Value) {
        if !capabilities["tasks"].is_null() || extensions::has_tasks(capabilities) {
            self.link_state.target.pin_address();
        }
    }

    /// Sends a request and reads its answer.
    pub async fn call(&self, outgoing: EncodedRequest<'_>) -> Result<RawReply, TransportFailure> {
        if outgoing.line.len() > self.link_state.message_bytes_max {
            return Err(TransportFailure::TooLarge(self.link_state.message_bytes_max));
        }
        self.link_state.call(&outgoing).await
    }

    /// Whether the server has opened an MCP session.
    pub fn has_session(&self) -> bool {
        self.link_state.session.load().is_some()
    }

    /// The ID of that session.
    pub fn session_id(&self) -> Option<HeaderValue> {
        Some(self.link_state.session.load().as_ref()?.id.clone())
    }

    /// Sends further requests in the MCP session with this ID.
    pub fn resume_session(&self, id: &str) -> Result<(), TransportFailure> {
        let id = HeaderValue::from_str(id).map_err(TransportFailure::quoted_violation)?;
        self.link_state.target.pin_address();
        self.link_state
            .session
            .store(Some(Arc::new(LegacySession::new(id))));
        Ok(())
    }

    /// Forgets the MCP session, which stays open at the server.
    pub fn leave_session(&self) {
        self.link_state.session.store(None);
    }

    /// Runs requests that do not belong to the MCP session. Only for the handshake, when there are no others.
    pub async fn outside_session<T>(&self, requests: impl Future<Output = T>) -> T {
        let session = self.link_state.session.swap(None);
        let outcome = requests.await;
        self.link_state.session.store(session);
        outcome
    }

    /// Sends `initialize` for clients with these capabilities, and stores the MCP session that the server opens.
    pub async fn initialize(
        &self,
        id: u64,
        profile: Profile,
        version: ProtocolVersion,
    ) -> Result<RawReply, TransportFailure> {
        self.link_state.session.store(None);
        self.link_state.initialize(id, profile, version).await
    }

    /// Sends a notification or response.
    pub async fn send(&self, method: &str, line: String) -> Result<(), TransportFailure> {
        self.link_state.send(method, &line).await
    }

    /// Ends the handshake, and opens the stream for notifications and requests of the server, unless that of a legacy server is open.
    /// `listen` is the request for it at a modern server.
    pub fn listen(&self, listen: Option<EncodedRequest<'static>>) {
        let _ = self.link_state.is_initialized.set(()); // a link has one handshake
        if listen.is_some() || self.listening.lock().is_none() {
            self.open_stream(listen);
        }
    }

    /// Opens that stream. During the handshake, this saves a round trip.
    #[expect(
        clippy::disallowed_methods,
        reason = "the task is owned by the link and ends with it"
    )]
    pub fn open_stream(&self, listen: Option<EncodedRequest<'static>>) {
        let task = tokio::spawn(listen::run(Arc::clone(&self.link_state), listen));
        *self.listening.lock() = Some(AbortOnDropHandle::new(task));
    }

    /// Waits until that stream is open or has failed, or for a maximum time.
    pub async fn has_listened(&self) {
        let _ = tokio::time::timeout(LISTEN_TIMEOUT, self.link_state.has_listened.wait()).await;
    }

    /// Opens the stream for resource updates of a modern server. Returns the previous stream, which ends when it is
    /// dropped.
    #[expect(
        clippy::disallowed_methods,
        reason = "the task is owned by the link and ends with it"
    )]
    pub fn listen_to_resources(
        &self,
        listen: Option<EncodedRequest<'static>>,
    ) -> Option<AbortOnDropHandle<()>> {
        let task = listen.map(|listen| {
            let running = listen::run(Arc::clone(&self.link_state), Some(listen));
            AbortOnDropHandle::new(tokio::spawn(running))
        });
        std::mem::replace(&mut *self.listening_to_resources.lock(), task)
    }

    /// Notifies a legacy server that a call was cancelled. A modern server sees the stream close.
    pub fn cancelled(&self, id: u64, reason: &str) {
        let dialect = *self.link_state.dialect.read();
        if dialect.era() == Era::Modern {
            return;
        }
        let line = dialect.cancelled(id, reason);
        let link_state = Arc::clone(&self.link_state);
        // The caller is gone, so the connection owns the task.
        let mut farewells = self.farewells.lock();
        while farewells.try_join_next().is_some() {}
        if farewells.len() >= FAREWELLS_MAX {
            return;
        }
        farewells.spawn(async move {
            let farewell = link_state.send(method::NOTIFICATION_CANCELLED, &line);
            let _ = tokio::time::timeout(FAREWELL_TIMEOUT, farewell).await;
        });
    }

    pub async fn close(&self) {
        drop(self.listening_to_resources.lock().take());
        self.end_session().await;
        self.link_state
            .connection_context
            .lost("the connection was closed");
    }

    /// Ends the MCP session at the server, if there is one.
    pub async fn end_session(&self) {
        drop(self.listening.lock().take());
        if let Some(session) = self.link_state.session.swap(None) {
            let target = &self.link_state.target;
            let headers = [
                ("accept", &b"*/*"[..]),
                (header::SESSION_ID, session.id.as_bytes()),
                (header::PROTOCOL_VERSION, self.link_state.version()),
            ];
            let farewell = target.send(None, Method::DELETE, &headers, "");
            // Servers need not support this, so a failure is ignored.
            let _ = tokio::time::timeout(FAREWELL_TIMEOUT, farewell).await;
        }
    }
}

/// The server's URL and the headers from its entry.
fn target_of(
    endpoint: &ResolvedEndpoint,
    dependencies: &ConnectionDependencies,
) -> Result<HttpTarget, TransportFailure> {
    let (ResolvedEndpoint::StreamableHttp {
        url, headers, bearer, ..
    }
    | ResolvedEndpoint::Sse {
        url, headers, bearer, ..
    }) = endpoint
    else {
        return Err(TransportFailure::NotSent("the server has no URL".into()));
    };
    let url = Url::parse(url).map_err(|error| {
        TransportFailure::NotSent(
            Failure::described("the URL is invalid")
                .with_server_text(error)
                .into(),
        )
    })?;
    if !matches!(url.scheme(), "http" | "https") {
        return Err(TransportFailure::NotSent(
            Failure::described(format!(
                "the URL must begin with http:// or https://, not {}://",
                url.scheme()
            ))
            .into(),
        ));
    }
    let headers = troupe_outbound::http_client::headers_of(headers)
        .map_err(|invalid| TransportFailure::NotSent(Failure::described(invalid).into()))?;
    HttpTarget::new(
        url,
        headers,
        bearer.clone(),
        dependencies.options.ca_certificate.clone(),
    )
}
