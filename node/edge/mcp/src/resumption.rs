//! Streams that a legacy client resumes after a disconnection (2025-11-25, basic/transports, "Resumability and Redelivery").
//!
//! Each event has an ID and is stored for some time (`troupe_calls::sessions::replay`). When the connection of a call's stream
//! breaks, the call continues and its events are stored. GET with `Last-Event-ID` returns the events after that one, and then new
//! ones. Streams of notices are resumed in the same way. If their events are no longer stored, the client receives notifications
//! that all lists may have changed.

use std::convert::Infallible;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use futures::stream;
use http::HeaderMap;
use tokio::sync::mpsc;
use troupe_calls::sessions::replay::{EVENT_BYTES_MAX, NOTICES};
use troupe_calls::{EventId, GatewayResponse, Session, SessionsHandle, StreamInSession, StreamNumber};
use troupe_edge::sse;
use troupe_edge::sse::{KEEP_ALIVE, frame, keep_alive};
use troupe_protocol::error::Code;
use troupe_protocol::jsonrpc::{RawMessage, code as jsonrpc_code, edit};
use troupe_protocol::mcp::header;
use troupe_runtime::Ticker;

use crate::context::MessageContext;
use crate::fault::RequestFault;

/// Reconnection delay for clients, in milliseconds.
const RETRY_MS: u32 = 1_000;
/// Without a response after this time, a stream is opened for clients that can resume it from the beginning.
const STREAM_AFTER: Duration = Duration::from_secs(1);

/// A message as the event with this id.
fn numbered(id: &EventId, message: &str) -> Bytes {
    format!("id: {id}\n{}", frame(message)).into()
}

/// An event without data, which only has an ID.
fn priming(id: &EventId) -> Bytes {
    format!("id: {id}\nretry: {RETRY_MS}\ndata: \n\n").into()
}

/// A session whose client can resume streams.
pub(super) struct ResumableSession {
    session: Arc<Session>,
    sessions: SessionsHandle,
}

impl ResumableSession {
    pub fn new(session: &Arc<Session>, sessions: &SessionsHandle) -> Option<Self> {
        session.can_resume().then(|| Self {
            session: Arc::clone(session),
            sessions: sessions.clone(),
        })
    }

    /// The time without a response after which a stream is opened, if the client can use one.
    pub fn stream_after(&self) -> Option<Duration> {
        self.session.wants_priming().then_some(STREAM_AFTER)
    }

    /// Begins the stream of a call.
    pub fn begin(self) -> NumberedStream {
        NumberedStream {
            first: self.session.begin_stream(),
            of: self,
        }
    }
}

/// The stream of a call whose events have IDs and are stored.
pub(super) struct NumberedStream {
    of: ResumableSession,
    first: EventId,
}

impl NumberedStream {
    /// The first event of the stream, if the client accepts it.
    pub fn opening(&self) -> Option<Bytes> {
        self.of.session.wants_priming().then(|| priming(&self.first))
    }

    /// A message as the next event, which is stored.
    pub fn event(&self, message: &str) -> Bytes {
        keep(&self.of.session, self.first.stream, message)
    }

    /// The response as the last event. If it is too large to be stored, an error that says so is stored instead.
    pub fn last_event(&self, answer: &GatewayResponse, request_id: &str) -> Bytes {
        let session = &self.of.session;
        let stream = self.first.stream;
        let response = answer.to_response(request_id);
        let mut sent = Bytes::new();
        session.record(stream, |id| {
            sent = numbered(id, &response);
            if sent.len() > EVENT_BYTES_MAX {
                numbered(id, &too_large_to_replay(request_id))
            } else {
                sent.clone()
            }
        });
        session.end_stream(stream);
        sent
    }

    /// The client has disconnected: the call continues, and its events are stored.
    pub fn go_on(
        self,
        mut call: PendingCall,
        request_id: Box<str>,
        first: Option<RawMessage>,
        mut notifications: Option<mpsc::Receiver<RawMessage>>,
    ) {
        let sessions = self.of.sessions.clone();
        sessions.finish(Box::pin(async move {
            if let Some(first) = first {
                self.event(first.as_str());
            }
            let answer = loop {
                tokio::select! {
                    biased;
                    notification = receive(&mut notifications) => match notification {
                        Some(notification) => drop(self.event(notification.as_str())),
                        None => notifications = None,
                    },
                    answer = call.as_mut() => break answer,
                }
            };
            while let Some(Ok(notification)) = notifications.as_mut().map(mpsc::Receiver::try_recv) {
                self.event(notification.as_str());
            }
            self.last_event(&answer, &request_id);
        }));
    }
}

fn keep(session: &Session, stream: StreamNumber, message: &str) -> Bytes {
    session.record(stream, |id| numbered(id, message))
}

fn too_large_to_replay(request_id: &str) -> String {
    let data = format!(r#"{{"code":"{}","retryable":false}}"#, Code::MessageTooLarge);
    let message = format!(
        "the connection closed during the call, and the response has more than {EVENT_BYTES_MAX} bytes, the limit for \
         resumed streams. Before you repeat the call, check whether it took effect"
    );
    let error = edit::error_object(jsonrpc_code::INTERNAL_ERROR, &message, Some(&data));
    edit::response(request_id, "error", &error)
}

/// A notice as the next event of the session's stream of notices.
pub(super) fn notice_event(session: &Session, message: &str) -> Bytes {
    if session.can_resume() {
        keep(session, NOTICES, message)
    } else {
        frame(message).into()
    }
}

/// The first event of a stream of notices.
pub(super) fn opening_of_notices(session: &Session) -> Bytes {
    if session.wants_priming() {
        priming(&session.last_event(NOTICES))
    } else {
        Bytes::from_static(b": open\n\n")
    }
}

/// The event after which the client resumes a stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum LastSeen {
    Known(EventId),
    /// An event that this cluster has not sent.
    Unknown,
}

impl LastSeen {
    pub fn read(headers: &HeaderMap) -> Option<Self> {
        let text = headers.get(header::LAST_EVENT_ID)?.to_str().ok();
        let id = text.and_then(|text| text.trim().parse().ok());
        Some(id.map_or(Self::Unknown, Self::Known))
    }
}

/// A call's stream that is read again.
struct ResumedStream {
    session: Arc<Session>,
    _in_session: StreamInSession,
    after: EventId,
    is_over: bool,
    end: Pin<Box<dyn Future<Output = ()> + Send>>,
    keep_alive: Ticker,
}

/// The events of a call's stream after this event, and then new ones.
///
/// # Errors
/// 400 if the events are no longer stored. Not 404, which would tell the client that its whole session has ended.
pub(super) fn of_call(
    context: &MessageContext<'_>,
    session: Arc<Session>,
    id: EventId,
) -> Result<Response, RequestFault> {
    session
        .replay(id)
        .map_err(|not_kept| RequestFault::invalid_request(not_kept.to_string()))?;
    let in_session = session.resume_stream();
    let must_end = in_session.must_end();
    let no_longer = context.no_longer_served();
    let state = ResumedStream {
        session,
        _in_session: in_session,
        after: id,
        is_over: false,
        end: Box::pin(async move {
            tokio::select! {
                () = must_end => {}
                () = no_longer => {}
            }
        }),
        keep_alive: keep_alive(),
    };
    Ok(sse::response(Body::from_stream(stream::unfold(
        state,
        next_of_resumed,
    ))))
}

async fn next_of_resumed(mut state: ResumedStream) -> Option<(Result<Bytes, Infallible>, ResumedStream)> {
    if state.is_over {
        return None;
    }
    let session = Arc::clone(&state.session);
    loop {
        let mut more_events = std::pin::pin!(session.more_events());
        // From here on, no stored event is missed.
        more_events.as_mut().enable();
        let replayed = session.replay(state.after).ok()?;
        state.after = replayed.last;
        state.is_over = replayed.is_over;
        if !replayed.frames.is_empty() {
            return Some((Ok(replayed.frames.concat().into()), state));
        }
        if state.is_over {
            return None;
        }
        tokio::select! {
            biased;
            () = &mut state.end => return None,
            () = more_events => {}
            _ = state.keep_alive.tick() => return Some((Ok(Bytes::from_static(KEEP_ALIVE.as_bytes())), state)),
        }
    }
}

/// A running call.
pub type PendingCall = Pin<Box<dyn Future<Output = GatewayResponse> + Send>>;

/// The next notification; never resolves if there is no source.
pub async fn receive(notifications: &mut Option<mpsc::Receiver<RawMessage>>) -> Option<RawMessage> {
    match notifications {
        Some(notifications) => notifications.recv().await,
        None => std::future::pending().await,
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn events_are_written_with_their_ids() {
        let id: EventId = "000000ab.1.2".parse().unwrap();
        assert_eq!(
            numbered(&id, "{}"),
            "id: 000000ab.1.2\nevent: message\ndata: {}\n\n"
        );
        assert_eq!(priming(&id), "id: 000000ab.1.2\nretry: 1000\ndata: \n\n");
    }

    #[test]
    fn the_last_event_is_read_from_its_header() {
        let of = |text: &'static str| {
            let headers = HeaderMap::from_iter([(
                http::HeaderName::from_static(header::LAST_EVENT_ID),
                http::HeaderValue::from_static(text),
            )]);
            LastSeen::read(&headers)
        };
        assert_eq!(of("ab.1.2"), Some(LastSeen::Known("ab.1.2".parse().unwrap())));
        assert_eq!(of("17"), Some(LastSeen::Unknown));
        assert_eq!(LastSeen::read(&HeaderMap::new()), None);
    }
}
