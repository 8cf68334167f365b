//! The stream for notifications and requests of an HTTP server: a GET for legacy servers, `subscriptions/listen` for
//! modern ones.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use reqwest::header::HeaderValue;
use reqwest::{Method, StatusCode};
use tokio::time::Instant;
use troupe_protocol::jsonrpc::{Message, ParseError};
use troupe_protocol::mcp::header;
use troupe_protocol::retry::{Backoff, retry_after};

use super::EncodedRequest;
use super::answer::{self, BodyKind};
use super::events::{SseEvent, SseEvents};
use super::exchange::HttpLinkState;
use super::response::Response;
use super::transport::Header;
use crate::upstream::transport::incoming::messages_of_batch;

/// The pauses before the stream is reopened.
const BACKOFF: Backoff = Backoff {
    first: Duration::from_millis(500),
    max: Duration::from_secs(60),
};

/// After a stream that lasted this long, the delay starts at its minimum again.
const STABLE_AFTER: Duration = Duration::from_secs(10);

/// Keeps the stream open while the connection exists, if the server supports the stream.
pub(super) async fn run(link_state: Arc<HttpLinkState>, listen: Option<EncodedRequest<'static>>) {
    let mut retries = 0;
    let mut last_event_id: Option<String> = None;
    while !link_state.connection_context.is_gone() {
        // Created before the request, so that no new session is missed.
        let renewed = link_state.renewed.notified();
        let is_early = !link_state.is_initialized.initialized();
        let opened = match &listen {
            Some(listen) => link_state.post(listen, None).await.ok(),
            None => open(&link_state, last_event_id.as_deref()).await,
        };
        let is_settled = |response: &Response| {
            response.status().is_success() || response.status() == StatusCode::METHOD_NOT_ALLOWED
        };
        if is_early && !opened.as_ref().is_some_and(is_settled) {
            // A server may refuse the stream until it has got `notifications/initialized`.
            drop(opened);
            link_state.is_initialized.wait().await;
            continue;
        }
        let _ = link_state.has_listened.set(()); // at the first time
        let mut requested = None;
        if let Some(response) = opened {
            requested = retry_after(&response.headers(), SystemTime::now());
            let is_stream = response.status().is_success() && answer::body_of(&response) == BodyKind::Events;
            if link_state.target.wants_login(&response) {
                // The stream opens after the token was renewed or a person has logged in.
                let _ = link_state.target.handle_auth_challenge();
            } else if is_stream {
                let opened_at = Instant::now();
                read(&link_state, response, &mut last_event_id).await;
                if opened_at.elapsed() >= STABLE_AFTER {
                    retries = 0;
                }
            } else if response.status() == StatusCode::BAD_REQUEST && listen.is_none() {
                // Some servers respond with this status to an unknown session. The next session has a stream.
                renewed.await;
                last_event_id = None;
                continue;
            } else if is_permanent(response.status(), link_state.target.has_token())
                || response.status().is_success()
            {
                // For example 405: the server has no such stream.
                return;
            }
        }
        let pause = BACKOFF.pause_at_least(requested, retries, fastrand::f64());
        // A new session needs a new stream immediately.
        if tokio::time::timeout(pause, renewed).await.is_ok() {
            last_event_id = None;
            retries = 0;
        } else {
            retries = retries.saturating_add(1);
        }
    }
}

/// Whether a status means that the server has no such stream. With a token, 401 and 403 may be about the token.
fn is_permanent(status: StatusCode, has_token: bool) -> bool {
    let is_passing = match status {
        StatusCode::NOT_FOUND
        | StatusCode::REQUEST_TIMEOUT
        | StatusCode::TOO_EARLY
        | StatusCode::TOO_MANY_REQUESTS => true,
        StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => has_token,
        _ => false,
    };
    status.is_client_error() && !is_passing
}

/// Opens the stream of a legacy server, or resumes one after the event with this id.
pub(super) async fn open(link_state: &HttpLinkState, last_event_id: Option<&str>) -> Option<Response> {
    let session = link_state.session.load_full();
    let after = last_event_id.map(HeaderValue::from_str).transpose().ok()?;
    let mut headers: Vec<Header<'_>> = vec![
        ("accept", b"text/event-stream"),
        (header::PROTOCOL_VERSION, link_state.version()),
    ];
    headers.extend(
        session
            .as_ref()
            .map(|session| (header::SESSION_ID, session.id.as_bytes())),
    );
    headers.extend(after.as_ref().map(|id| (header::LAST_EVENT_ID, id.as_bytes())));
    link_state.target.send(None, Method::GET, &headers, "").await.ok()
}

async fn read(link_state: &HttpLinkState, response: Response, last_event_id: &mut Option<String>) {
    let mut events = SseEvents::new(response, link_state.message_bytes_max);
    while let Ok(Some(SseEvent { id, data, .. })) = events.next().await {
        if let Some(id) = id {
            *last_event_id = Some(id.into());
        }
        if data.is_empty() {
            continue;
        }
        match Message::parse_str(&data) {
            Ok(message) => link_state.received(&message, None).await,
            Err(ParseError::Batch) => {
                for message in messages_of_batch(data.as_bytes()) {
                    link_state.received(&message, None).await;
                }
            }
            Err(error) => link_state
                .connection_context
                .log
                .note(&format!("an invalid event of the server was dropped: {error}")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stream_ends_after_permanent_errors() {
        for (status, has_token, is_final) in [
            (405, true, true),
            (400, true, true),
            (404, false, false),
            (429, false, false),
            (503, false, false),
            (401, true, false),
            (403, true, false),
            (401, false, true),
        ] {
            let status = StatusCode::from_u16(status).unwrap_or_default();
            assert_eq!(is_permanent(status, has_token), is_final, "{status} {has_token}");
        }
    }
}
