//! HTTP with server-sent events, the transport of protocol version 2024-11-05.
//!
//! A GET opens the stream for all messages of the server. Its first event, `endpoint`, names the URL for the client's
//! messages, which must have the same origin. Responses arrive on the stream and find their callers by id in the call
//! table, as those of a child process do. The connection ends with the stream.
//!
//! Source: `docs/specification/2024-11-05/basic/transports` of the protocol's repository.

use std::sync::{Arc, Weak};
use std::time::Duration;

use arc_swap::ArcSwap;
use parking_lot::Mutex;
use reqwest::{Method, StatusCode};
use tokio::runtime::Handle;
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_util::task::AbortOnDropHandle;
use troupe_outbound::caller_name::CallerHeaders;
use troupe_protocol::failure::Failure;
use troupe_protocol::jsonrpc::{Message, ParseError, RawReply};
use url::Url;

use super::addresses::ServerAddresses;
use super::answer::BodyKind;
use super::events::{SseEvent, SseEvents};
use super::http1_pool::SendError;
use super::response::Response;
use super::transport::HttpTarget;
use super::unknown_session::names_unknown_session;
use super::{FAREWELL_TIMEOUT, answer};
use crate::upstream::failure::{TransportFailure, connection_failure};
use crate::upstream::in_flight::questions::AnswerTo;
use crate::upstream::transport::connection_context::ConnectionContext;
use crate::upstream::transport::dependencies::ConnectionDependencies;
use crate::upstream::transport::endpoint::ResolvedEndpoint;
use crate::upstream::transport::incoming::messages_of_batch;

/// Timeout for the event `endpoint` after the stream was opened.
const ENDPOINT_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum number of messages in flight that no caller waits for: responses and cancellations. Further ones are
/// dropped.
const BACKGROUND_MAX: usize = 256;

/// A connection to a server that responds on a stream. Ends with the last [`SseLink`].
pub(in crate::upstream) struct SseLink {
    link_state: Arc<SseLinkState>,
    reading: Mutex<Option<AbortOnDropHandle<()>>>,
}

/// The state that the connection and its stream share.
struct SseLinkState {
    target: HttpTarget,
    /// The URL for messages to the server.
    endpoint: ArcSwap<Url>,
    /// The URL to use if that one does not exist: the server may not know the path prefix that a proxy adds.
    endpoint_below_prefix: Mutex<Option<Url>>,
    message_bytes_max: usize,
    connection_context: Arc<ConnectionContext>,
    /// Messages that are being sent without a waiting caller.
    background: Mutex<JoinSet<()>>,
    itself: Weak<SseLinkState>,
}

impl SseLink {
    /// Opens the stream and waits for the endpoint's address.
    #[expect(
        clippy::disallowed_methods,
        reason = "the task is owned by the link and ends with it"
    )]
    pub async fn open(
        endpoint: &ResolvedEndpoint,
        dependencies: &ConnectionDependencies,
        connection_context: &Arc<ConnectionContext>,
    ) -> Result<Self, TransportFailure> {
        let mut target = super::target_of(endpoint, dependencies)?;
        target.find_addresses(connection_context).await;
        target.pin_address();
        let message_bytes_max = dependencies.settings.message_bytes_max;
        let asked = target.send_with_client(
            None,
            Method::GET,
            target.url.clone(),
            &[("accept", b"text/event-stream")],
            "",
        );
        let response = asked.await.map_err(|failed| match failed {
            SendError::NotConnected(words) | SendError::Broken(words) => {
                TransportFailure::NotSent(connection_failure(words))
            }
        })?;
        // Relative URLs are relative to the URL after redirects.
        let base = response.url().clone();
        let response = Response::from(response);
        if target.wants_login(&response) {
            if let Some(bearer) = target.bearer() {
                bearer.check_renewal().await?;
            }
            return Err(target.handle_auth_challenge());
        }
        if !response.status().is_success() {
            return Err(answer::refusal(response).await);
        }
        if answer::body_of(&response) != BodyKind::Events {
            return Err(TransportFailure::Protocol(
                "the response to GET is not an event stream".into(),
            ));
        }
        let mut events = SseEvents::new(response, message_bytes_max);
        let endpoint = timeout(ENDPOINT_TIMEOUT, endpoint_of(&mut events, &base)).await;
        let endpoint = endpoint.unwrap_or_else(|_| {
            let within = ENDPOINT_TIMEOUT.as_secs();
            Err(TransportFailure::Protocol(
                Failure::described(format!(
                    "the server did not send the event `endpoint` within {within} s"
                ))
                .into(),
            ))
        })?;
        let endpoint_below_prefix = below_prefix(&base, &endpoint);
        let link_state = Arc::new_cyclic(|itself| SseLinkState {
            target,
            endpoint: ArcSwap::from_pointee(endpoint),
            endpoint_below_prefix: Mutex::new(endpoint_below_prefix),
            message_bytes_max,
            connection_context: Arc::clone(connection_context),
            background: Mutex::default(),
            itself: itself.clone(),
        });
        let reading = AbortOnDropHandle::new(tokio::spawn(Arc::clone(&link_state).read(events)));
        Ok(Self {
            link_state,
            reading: Mutex::new(Some(reading)),
        })
    }

    /// Sends a request and waits for its response on the stream. The call must be in the table.
    pub async fn call(
        &self,
        id: u64,
        caller: Option<&CallerHeaders>,
        line: String,
    ) -> Result<RawReply, TransportFailure> {
        let turn = self
            .link_state
            .target
            .addresses
            .as_deref()
            .and_then(ServerAddresses::turn_at_home);
        let reply = self.exchange(id, caller, line).await;
        if let Some(turn) = turn {
            turn.end();
        }
        reply
    }

    async fn exchange(
        &self,
        id: u64,
        caller: Option<&CallerHeaders>,
        line: String,
    ) -> Result<RawReply, TransportFailure> {
        let connection_context = &self.link_state.connection_context;
        let mut answer = connection_context.calls.arm(id, connection_context.connection);
        if connection_context.is_gone() {
            return Err(TransportFailure::NotSent(connection_context.reason()));
        }
        let lost = || TransportFailure::Lost(connection_context.reason());
        connection_context.calls.mark_sent([id]);
        // The response may arrive before the server has acknowledged the POST.
        tokio::select! {
            biased;
            answered = &mut answer => answered.unwrap_or_else(|_| Err(lost())),
            posted = self.link_state.post(caller, line) => {
                posted?;
                answer.await.unwrap_or_else(|_| Err(lost()))
            }
        }
    }

    /// Sends a notification or response.
    pub async fn send(&self, line: String) -> Result<(), TransportFailure> {
        self.link_state.post(None, line).await
    }

    /// Sends a message in the background.
    pub fn send_in_background(&self, line: String) {
        self.link_state.post_in_background(line);
    }

    /// Ends the stream, and with it the session.
    pub async fn close(&self) {
        let reading = self.reading.lock().take();
        if let Some(reading) = reading {
            reading.abort();
            let _ = reading.await;
        }
        self.link_state
            .connection_context
            .lost("the connection was closed");
    }
}

impl SseLinkState {
    async fn post(&self, caller: Option<&CallerHeaders>, line: String) -> Result<(), TransportFailure> {
        if line.len() > self.message_bytes_max {
            return Err(TransportFailure::TooLarge(self.message_bytes_max));
        }
        let response = loop {
            let endpoint = Url::clone(&self.endpoint.load());
            let sent = self.target.send_with_client(
                caller,
                Method::POST,
                endpoint,
                &[("content-type", b"application/json")],
                &line,
            );
            let response = sent.await.map_err(|failed| match failed {
                SendError::Broken(words) => TransportFailure::Lost(connection_failure(words)),
                SendError::NotConnected(words) => {
                    let reason = connection_failure(words);
                    self.connection_context.lost(reason.clone());
                    TransportFailure::NotSent(reason)
                }
            })?;
            let other = self.endpoint_below_prefix.lock().take();
            match other {
                Some(other) if response.status() == StatusCode::NOT_FOUND => {
                    self.endpoint.store(Arc::new(other))
                }
                _ => break Response::from(response),
            }
        };
        let status = response.status();
        if status.is_success() {
            return Ok(());
        }
        if self.target.wants_login(&response) {
            if let Some(bearer) = self.target.bearer() {
                bearer.check_renewal().await?;
            }
            return Err(self.target.handle_auth_challenge());
        }
        let refusal = answer::refusal(response).await;
        // The endpoint's URL contains the session, so a server that does not know the URL has lost the session.
        if matches!(status.as_u16(), 404 | 410)
            || matches!(&refusal, TransportFailure::Refused { body, .. } if names_unknown_session(body))
        {
            self.connection_context
                .lost("the server no longer knows the session");
            return Err(TransportFailure::NotSent(
                refusal.redacted(&self.connection_context.log).reason(),
            ));
        }
        Err(refusal)
    }

    fn post_in_background(&self, line: String) {
        let Some(link_state) = self.itself.upgrade() else {
            return;
        };
        let mut background = self.background.lock();
        while background.try_join_next().is_some() {}
        if background.len() < BACKGROUND_MAX {
            background.spawn(async move {
                // A message that times out is dropped.
                let _ = timeout(FAREWELL_TIMEOUT, link_state.post(None, line)).await;
            });
        }
    }

    /// The callback that sends a later response.
    fn answer_to(&self) -> AnswerTo {
        let link_state = self.itself.clone();
        let runtime = Handle::current();
        Box::new(move |line| {
            if let Some(link_state) = link_state.upgrade() {
                let _within = runtime.enter();
                link_state.post_in_background(line);
            }
        })
    }

    /// Reads the stream to its end, which ends the connection.
    async fn read(self: Arc<Self>, mut events: SseEvents<Response>) {
        let reason: Box<Failure> = loop {
            match events.next().await {
                Ok(None) => break "the server ended the event stream".into(),
                Err(failure) => break failure.reason(),
                Ok(Some(event)) => {
                    self.connection_context
                        .calls
                        .wait_for_room(event.data.len())
                        .await;
                    self.received(event);
                }
            }
        };
        self.connection_context.lost(reason);
    }

    fn received_message(&self, message: &Message<'_>) {
        let answer = self
            .connection_context
            .received(message, None, || self.answer_to());
        if let Some(line) = answer {
            self.post_in_background(line);
        }
    }

    fn received(&self, event: SseEvent) {
        if !event.has_message() {
            return;
        }
        let data = event.data;
        match Message::parse_str(&data) {
            Ok(message) => self.received_message(&message),
            Err(ParseError::Batch) => {
                for message in messages_of_batch(data.as_bytes()) {
                    self.received_message(&message);
                }
            }
            Err(error) => {
                self.connection_context.unreadable(data.as_bytes(), &error);
                self.connection_context
                    .log
                    .note(&format!("an invalid event of the server was dropped: {error}"));
            }
        }
    }
}

/// Reads the URL for messages from the first event.
async fn endpoint_of(events: &mut SseEvents<Response>, base: &Url) -> Result<Url, TransportFailure> {
    loop {
        let event = events.next().await?.ok_or_else(|| {
            TransportFailure::Protocol("the event stream ended before the event `endpoint`".into())
        })?;
        if event.kind.as_deref() == Some("endpoint") {
            return endpoint_within(base, event.data.trim());
        }
    }
}

/// Resolves the endpoint's URL relative to the stream's. It must have the same origin, because requests to it contain
/// the credentials of the server's entry.
fn endpoint_within(base: &Url, endpoint: &str) -> Result<Url, TransportFailure> {
    let wrong = |why: &str| {
        TransportFailure::Protocol(
            Failure::described(format!("the address in the event `endpoint` {why}")).into(),
        )
    };
    if endpoint.is_empty() {
        return Err(wrong("is empty"));
    }
    let url = base.join(endpoint).map_err(|_| wrong("is not a URL"))?;
    if url.origin() == base.origin() {
        Ok(url)
    } else {
        Err(wrong("has another origin than the server's URL"))
    }
}

/// The endpoint's URL behind a proxy that removes a prefix from paths; `None` if the endpoint is below the prefix
/// already.
fn below_prefix(stream: &Url, endpoint: &Url) -> Option<Url> {
    let folder = |url: &Url| url.path().rsplit_once('/').map(|(folder, _)| folder.to_owned());
    let streams = folder(stream)?;
    let endpoints = folder(endpoint)?;
    let prefix = streams.strip_suffix(endpoints.as_str()).unwrap_or(&streams);
    if prefix.is_empty() || endpoint.path().starts_with(&format!("{prefix}/")) {
        return None;
    }
    let mut url = endpoint.clone();
    url.set_path(&format!("{prefix}{}", endpoint.path()));
    Some(url)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn an_endpoint_may_be_below_a_prefix_that_the_server_does_not_know() {
        let below = |stream: &str, endpoint: &str| {
            let url = |path: &str| Url::parse(&format!("https://h{path}")).unwrap();
            below_prefix(&url(stream), &url(endpoint)).map(|url| url[url::Position::BeforePath..].to_owned())
        };
        let found = |path: &str| Some(path.to_owned());
        assert_eq!(below("/pre/sse", "/messages?id=1"), found("/pre/messages?id=1"));
        assert_eq!(below("/pre/v1/sse", "/v1/messages"), found("/pre/v1/messages"));
        assert_eq!(below("/pre/sse", "/messages/"), found("/pre/messages/"));
        for (stream, endpoint) in [
            ("/sse", "/messages"),
            ("/pre/sse", "/pre/messages"),
            ("/a/sse", "/a/b/c"),
        ] {
            assert_eq!(below(stream, endpoint), None, "{stream} {endpoint}");
        }
    }

    #[test]
    fn an_endpoint_is_of_the_streams_origin() {
        let base = Url::parse("https://host.example:8443/a/sse?key=1").unwrap();
        let endpoint = |text: &str| endpoint_within(&base, text).map(String::from);
        for (named, meant) in [
            (
                "/messages?session=1",
                "https://host.example:8443/messages?session=1",
            ),
            (
                "messages?session=1",
                "https://host.example:8443/a/messages?session=1",
            ),
            ("https://host.example:8443/m", "https://host.example:8443/m"),
        ] {
            assert_eq!(endpoint(named).unwrap(), meant);
        }
        for elsewhere in [
            "",
            "//other.example/m",
            "https://host.example/m",
            "http://host.example:8443/m",
            "file:///etc/passwd",
        ] {
            assert!(endpoint(elsewhere).is_err(), "{elsewhere}");
        }
    }
}
