//! Responses to calls: JSON or a stream, depending on the client and the call.
//!
//! A call gets a JSON response unless something must be sent earlier: a notification of the call, or a keep-alive comment. Then
//! the response is a stream, if the client accepts one.

use std::time::Duration;

use axum::body::Body;
use axum::response::Response;
use compact_str::CompactString;
use http::header::{CONTENT_TYPE, RETRY_AFTER};
use http::{HeaderMap, HeaderValue, StatusCode};
use tokio::sync::mpsc;
use tokio::time::Instant;
use tokio_util::sync::DropGuard;
use troupe_calls::{GatewayResponse, NotBegun};
use troupe_protocol::jsonrpc::{RawMessage, code as jsonrpc_code};
use troupe_protocol::mcp::{Era, code as mcp_code};
use troupe_runtime::Timers;

use crate::event_stream;
use crate::negotiation::AcceptedFormats;
use crate::resumption::{PendingCall, ResumableSession, receive};

/// Without a response after this time, a stream is opened, whose comments keep the connection alive.
const STREAM_AFTER: Duration = Duration::from_secs(10);

/// How to respond to a request.
pub struct ReplyTo {
    /// The request's id, as JSON text.
    pub id: CompactString,
    pub era: Era,
    /// The formats that the client accepts.
    pub accepts: AcceptedFormats,
    /// How the client can resume a stream, if it can.
    pub resumable: Option<ResumableSession>,
    /// Dropped when the response ends or the connection closes.
    pub connected: Option<DropGuard>,
}

impl ReplyTo {
    /// Responds with a known result.
    pub fn answer(&self, answer: GatewayResponse) -> Response {
        if !self.accepts.json {
            return event_stream::single_event(&answer.to_response(&self.id));
        }
        let retry_after_s = match answer {
            GatewayResponse::Error {
                not_begun: Some(NotBegun::NoRoom { after_s } | NotBegun::LeftAlone { after_s }),
                ..
            } => Some(after_s),
            _ => None,
        };
        let mut response = json(status_of(self.era, &answer), answer.into_response(&self.id));
        if let Some(after_s) = retry_after_s {
            response.headers_mut().insert(RETRY_AFTER, after_s.into());
        }
        response
    }

    /// Responds when the call is complete, and streams earlier notifications.
    pub async fn call(
        self,
        mut call: impl Future<Output = GatewayResponse> + Send + Unpin + 'static,
        notifications: Option<mpsc::Receiver<RawMessage>>,
        timers: &Timers,
    ) -> Response {
        if !self.accepts.event_stream {
            return self.answer(call.await);
        }
        if !self.accepts.json {
            return self.stream(Box::pin(call), None, notifications);
        }
        let mut notifications = notifications;
        let stream_after = self.resumable.as_ref().and_then(ResumableSession::stream_after);
        let stream_at = Instant::now() + stream_after.unwrap_or(STREAM_AFTER);
        loop {
            let first = tokio::select! {
                biased;
                answer = &mut call => {
                    let Some(before) = notifications.as_mut().and_then(|waiting| waiting.try_recv().ok()) else {
                        return self.answer(answer);
                    };
                    return self.stream(Box::pin(std::future::ready(answer)), Some(before), notifications);
                }
                notification = receive(&mut notifications) => {
                    if notification.is_none() {
                        notifications = None;
                        continue;
                    }
                    notification
                }
                () = timers.until(stream_at) => None,
            };
            return self.stream(Box::pin(call), first, notifications);
        }
    }

    fn stream(
        self,
        call: PendingCall,
        first: Option<RawMessage>,
        notifications: Option<mpsc::Receiver<RawMessage>>,
    ) -> Response {
        let numbered = self.resumable.map(ResumableSession::begin);
        event_stream::of_call(
            call,
            self.id.into(),
            first,
            notifications,
            numbered,
            self.connected,
        )
    }
}

/// Capacity for the headers of a response, including the common ones: growing the map later would take longer than all other work
/// on the headers.
const HEADERS_USUAL: usize = 12;

/// A body of JSON.
pub fn json(status: StatusCode, text: impl Into<Body>) -> Response {
    let mut response = Response::new(text.into());
    *response.status_mut() = status;
    *response.headers_mut() = HeaderMap::with_capacity(HEADERS_USUAL);
    response
        .headers_mut()
        .insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response
}

/// 202 without a body, for a notification or response.
pub fn accepted() -> Response {
    let mut response = Response::new(Body::empty());
    *response.status_mut() = StatusCode::ACCEPTED;
    response
}

/// Errors have the status 200, except those whose status the modern revision defines, and those of calls that this node has not
/// started.
fn status_of(era: Era, answer: &GatewayResponse) -> StatusCode {
    let GatewayResponse::Error { code, not_begun, .. } = answer else {
        return StatusCode::OK;
    };
    match not_begun {
        Some(NotBegun::NoRoom { .. }) => return StatusCode::TOO_MANY_REQUESTS,
        Some(NotBegun::LeftAlone { .. }) => return StatusCode::SERVICE_UNAVAILABLE,
        None => {}
    }
    match (era, *code) {
        (Era::Modern, jsonrpc_code::METHOD_NOT_FOUND) => StatusCode::NOT_FOUND,
        (Era::Modern, code) if mcp_code::is_modern(code) => StatusCode::BAD_REQUEST,
        _ => StatusCode::OK,
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use http_body_util::BodyExt;

    const BOTH: AcceptedFormats = AcceptedFormats {
        json: true,
        event_stream: true,
    };
    const JSON: AcceptedFormats = AcceptedFormats {
        json: true,
        event_stream: false,
    };
    const STREAM: AcceptedFormats = AcceptedFormats {
        json: false,
        event_stream: true,
    };

    fn reply_to(accepts: AcceptedFormats) -> ReplyTo {
        ReplyTo {
            id: "1".into(),
            era: Era::Modern,
            accepts,
            resumable: None,
            connected: None,
        }
    }

    fn done() -> PendingCall {
        Box::pin(async { GatewayResponse::Result("{}".into()) })
    }

    fn note(n: u32) -> RawMessage {
        RawMessage::new(format!(r#"{{"jsonrpc":"2.0","method":"n/{n}"}}"#)).unwrap()
    }

    async fn text(response: Response) -> (String, String) {
        let content_type = response.headers()[CONTENT_TYPE].to_str().unwrap().to_owned();
        (
            content_type,
            String::from_utf8(response.into_body().collect().await.unwrap().to_bytes().to_vec()).unwrap(),
        )
    }

    #[tokio::test]
    async fn responses_without_notifications_are_json_if_accepted() {
        let answer = r#"{"jsonrpc":"2.0","id":1,"result":{}}"#;
        for accepts in [BOTH, JSON] {
            let response = text(reply_to(accepts).call(done(), None, &Timers::default()).await).await;
            assert_eq!(response, ("application/json".to_owned(), answer.to_owned()));
        }
        let (content_type, body) = text(reply_to(STREAM).call(done(), None, &Timers::default()).await).await;
        assert_eq!(content_type, "text/event-stream");
        assert_eq!(body, format!("event: message\ndata: {answer}\n\n"));
    }

    #[tokio::test]
    async fn notifications_come_before_the_answer_even_when_both_are_there_at_once() {
        for is_slow in [false, true] {
            let (sender, receiver) = mpsc::channel(8);
            sender.try_send(note(1)).unwrap();
            sender.try_send(note(2)).unwrap();
            let call: PendingCall = Box::pin(async move {
                if is_slow {
                    tokio::task::yield_now().await;
                    sender.send(note(3)).await.unwrap();
                }
                drop(sender);
                GatewayResponse::Result("{}".into())
            });
            let (content_type, body) = text(
                reply_to(BOTH)
                    .call(call, Some(receiver), &Timers::default())
                    .await,
            )
            .await;
            assert_eq!(content_type, "text/event-stream");
            let order: Vec<usize> = ["n/1", "n/2", "result"]
                .iter()
                .map(|what| body.find(what).unwrap())
                .collect();
            assert!(order.is_sorted(), "{body}");
            assert_eq!(body.contains("n/3"), is_slow);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn slow_calls_get_a_stream_with_keep_alive_comments() {
        let call: PendingCall = Box::pin(async {
            tokio::time::sleep(Duration::from_secs(40)).await;
            GatewayResponse::Result("{}".into())
        });
        let (_, body) = text(reply_to(BOTH).call(call, None, &Timers::default()).await).await;
        assert_eq!(body.matches(": keep-alive").count(), 1, "{body}");
        assert!(body.ends_with("\"result\":{}}\n\n"));
    }

    #[tokio::test]
    async fn calls_that_were_not_started_have_a_status_and_retry_after() {
        let no_room = (
            NotBegun::NoRoom { after_s: 1 },
            StatusCode::TOO_MANY_REQUESTS,
            "1",
        );
        let left_alone = (
            NotBegun::LeftAlone { after_s: 30 },
            StatusCode::SERVICE_UNAVAILABLE,
            "30",
        );
        for (era, (not_begun, status, after)) in [
            (Era::Legacy, no_room),
            (Era::Modern, no_room),
            (Era::Legacy, left_alone),
            (Era::Modern, left_alone),
        ] {
            let answer = GatewayResponse::Error {
                code: -32603,
                object: r#"{"code":-32603}"#.into(),
                not_begun: Some(not_begun),
            };
            let to = ReplyTo {
                era,
                ..reply_to(BOTH)
            };
            let response = to.answer(answer);
            assert_eq!(response.status(), status);
            assert_eq!(response.headers()[RETRY_AFTER], after);
            let (_, body) = text(response).await;
            assert_eq!(body, r#"{"jsonrpc":"2.0","id":1,"error":{"code":-32603}}"#);
        }
    }

    #[test]
    fn only_modern_errors_have_a_status_of_their_own() {
        let error = |code| GatewayResponse::Error {
            code,
            object: "{}".into(),
            not_begun: None,
        };
        assert_eq!(status_of(Era::Modern, &error(-32601)), StatusCode::NOT_FOUND);
        assert_eq!(status_of(Era::Modern, &error(-32021)), StatusCode::BAD_REQUEST);
        assert_eq!(status_of(Era::Modern, &error(-32602)), StatusCode::OK);
        assert_eq!(status_of(Era::Legacy, &error(-32601)), StatusCode::OK);
    }
}
