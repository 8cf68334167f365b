//! Responses as server-sent events: the frames, and the two kinds of streams.
//!
//! The stream of a *call* carries the notifications of one request and ends with its response. A stream of *notices* carries
//! messages that the client did not request, and stays open until either side closes it. Both send comments regularly, so that
//! proxies do not close an idle connection.

use std::convert::Infallible;
use std::future::Future;
use std::pin::Pin;

use axum::body::Body;
use axum::response::Response;
use bytes::{Bytes, BytesMut};
use futures::stream;
use tokio::sync::mpsc;
use tokio_util::sync::DropGuard;
use troupe_calls::{GatewayResponse, Notice, NoticeFeed, StreamInSession};
use troupe_edge::sse::{KEEP_ALIVE, frame, keep_alive, response};
use troupe_protocol::jsonrpc::RawMessage;
use troupe_runtime::Ticker;

use crate::resumption::{NumberedStream, PendingCall, receive};

/// A whole stream that is a single event.
pub fn single_event(message: &str) -> Response {
    response(Body::from(frame(message)))
}

struct CallStream {
    /// `None` after the response was sent.
    call: Option<PendingCall>,
    id: Box<str>,
    /// A complete frame to send first, if any.
    opening: Option<Bytes>,
    first: Option<RawMessage>,
    /// `None` when no further notifications can arrive.
    notifications: Option<mpsc::Receiver<RawMessage>>,
    keep_alive: Ticker,
    /// The IDs of the events, if the client can resume the stream. Otherwise, dropping the stream drops the call.
    numbered: Option<NumberedStream>,
    _connected: Option<DropGuard>,
}

impl Drop for CallStream {
    fn drop(&mut self) {
        if let (Some(call), Some(numbered)) = (self.call.take(), self.numbered.take()) {
            let first = self.first.take();
            let notifications = self.notifications.take();
            numbered.go_on(call, std::mem::take(&mut self.id), first, notifications);
        }
    }
}

impl CallStream {
    /// A message as the stream's next event.
    fn event(&self, message: &str) -> Bytes {
        match &self.numbered {
            Some(numbered) => numbered.event(message),
            None => frame(message).into(),
        }
    }

    fn last_event(&self, answer: &GatewayResponse) -> Bytes {
        match &self.numbered {
            Some(numbered) => numbered.last_event(answer, &self.id),
            None => frame(&answer.to_response(&self.id)).into(),
        }
    }
}

/// The stream of a call: `first`, the notifications, then the response with this id (JSON text).
///
/// Dropping the response, for example after a disconnection, drops the call unless the client can resume the stream.
pub fn of_call(
    call: PendingCall,
    id: Box<str>,
    first: Option<RawMessage>,
    notifications: Option<mpsc::Receiver<RawMessage>>,
    numbered: Option<NumberedStream>,
    connected: Option<DropGuard>,
) -> Response {
    let state = CallStream {
        call: Some(call),
        id,
        opening: numbered.as_ref().and_then(NumberedStream::opening),
        first,
        notifications,
        keep_alive: keep_alive(),
        numbered,
        _connected: connected,
    };
    response(Body::from_stream(stream::unfold(state, next_of_call)))
}

async fn next_of_call(mut state: CallStream) -> Option<(Result<Bytes, Infallible>, CallStream)> {
    let call = state.call.as_mut()?;
    if let Some(opening) = state.opening.take() {
        return Some((Ok(opening), state));
    }
    if let Some(first) = state.first.take() {
        return Some((Ok(state.event(first.as_str())), state));
    }
    let frames = loop {
        tokio::select! {
            biased;
            notification = receive(&mut state.notifications) => match notification {
                Some(notification) => break state.event(notification.as_str()),
                None => state.notifications = None,
            },
            answer = call.as_mut() => {
                state.call = None;
                let mut frames = BytesMut::new();
                // Notifications that were sent before the response go first.
                while let Some(Ok(notification)) = state.notifications.as_mut().map(mpsc::Receiver::try_recv) {
                    frames.extend_from_slice(&state.event(notification.as_str()));
                }
                let last = state.last_event(&answer);
                if frames.is_empty() {
                    break last;
                }
                frames.extend_from_slice(&last);
                break frames.freeze();
            }
            _ = state.keep_alive.tick() => break Bytes::from_static(KEEP_ALIVE.as_bytes()),
        }
    };
    Some((Ok(frames), state))
}

/// Formats a notice as an event for one client, a complete frame; `None` if the client has not subscribed to it.
pub type EventRenderer = Box<dyn Fn(&Notice) -> Option<Bytes> + Send>;

/// The parts of a stream of notices.
pub struct NoticeStream {
    /// Complete frames to send first, if any.
    pub opening: Bytes,
    pub notices: NoticeFeed,
    /// Formats a notice for this client.
    pub render: EventRenderer,
    /// Resolves when the stream must end.
    pub end: Pin<Box<dyn Future<Output = ()> + Send>>,
    /// Complete frames to send last, if any.
    pub closing: String,
    /// The registration of the stream in its session, removed when dropped; modern streams have none.
    pub in_session: Option<StreamInSession>,
}

struct OpenNotices {
    stream: NoticeStream,
    keep_alive: Ticker,
    is_over: bool,
}

/// The stream of messages that a client did not request.
pub fn of_notices(stream: NoticeStream) -> Response {
    let state = OpenNotices {
        stream,
        keep_alive: keep_alive(),
        is_over: false,
    };
    response(Body::from_stream(stream::unfold(state, next_of_notices)))
}

async fn next_of_notices(mut state: OpenNotices) -> Option<(Result<Bytes, Infallible>, OpenNotices)> {
    if state.is_over {
        return None;
    }
    if !state.stream.opening.is_empty() {
        return Some((Ok(std::mem::take(&mut state.stream.opening)), state));
    }
    let frames = loop {
        tokio::select! {
            biased;
            () = &mut state.stream.end => {
                state.is_over = true;
                state.stream.in_session = None;
                break std::mem::take(&mut state.stream.closing).into();
            }
            notices = state.stream.notices.next() => {
                let frames: Vec<Bytes> = notices.iter().filter_map(&state.stream.render).collect();
                if !frames.is_empty() {
                    break frames.concat().into();
                }
            }
            _ = state.keep_alive.tick() => break Bytes::from_static(KEEP_ALIVE.as_bytes()),
        }
    };
    if frames.is_empty() {
        return None;
    }
    Some((Ok(frames), state))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_of_several_lines_is_one_event() {
        assert_eq!(frame("{}"), "event: message\ndata: {}\n\n");
        assert_eq!(
            frame("{\n\"a\":1}"),
            "event: message\ndata: {\ndata: \"a\":1}\n\n"
        );
        assert_eq!(frame("{\r\n}"), "event: message\ndata: {\ndata: \ndata: }\n\n");
    }
}
