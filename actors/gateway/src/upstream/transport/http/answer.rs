//! Reads the responses of HTTP servers: a JSON message or a stream of events.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, SystemTime};

use bytes::{Bytes, BytesMut};
use futures::{Stream, StreamExt, TryStreamExt};
use reqwest::header::{CONTENT_TYPE, HeaderMap, HeaderValue, LOCATION, WWW_AUTHENTICATE};
use sse_stream::{Sse, SseByteStream};
use troupe_protocol::retry::retry_after;
use url::Url;

use crate::upstream::error::Failure;

use super::response::Response;

/// Maximum length of an error body in messages to people.
const REFUSAL_BYTES_MAX: usize = 300;

/// The type of a response body.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Body {
    Json,
    Events,
    Other,
}

/// The type that the response declares for its body.
pub(super) fn body_of(response: &Response) -> Body {
    let value = response
        .headers()
        .get(CONTENT_TYPE)
        .and_then(|value| value.to_str().ok())
        .unwrap_or_default();
    let essence = value.split(';').next().unwrap_or_default().trim();
    let ends_with = |suffix: &str| {
        let at = essence.len().checked_sub(suffix.len());
        at.and_then(|at| essence.get(at..))
            .is_some_and(|end| end.eq_ignore_ascii_case(suffix))
    };
    if essence.eq_ignore_ascii_case("application/json") || ends_with("+json") {
        Body::Json
    } else if essence.eq_ignore_ascii_case("text/event-stream") {
        Body::Events
    } else {
        Body::Other
    }
}

/// The target of a redirect to another origin, without its query, which may contain a secret.
pub(super) fn redirect_of(response: &Response) -> Option<Url> {
    if !response.status().is_redirection() {
        return None;
    }
    let mut url: Url = response.headers().get(LOCATION)?.to_str().ok()?.parse().ok()?;
    url.set_query(None);
    url.set_fragment(None);
    Some(url)
}

/// Whether the headers of a 401 response request an OAuth token. Servers may omit that.
pub(super) fn asks_for_token(headers: &HeaderMap) -> bool {
    let asks = |value: &HeaderValue| {
        let text = String::from_utf8_lossy(value.as_bytes()).to_ascii_lowercase();
        text.starts_with("bearer") && (text.contains("resource_metadata") || text.contains("invalid_token"))
    };
    headers.get_all(WWW_AUTHENTICATE).iter().any(asks)
}

/// Reads the whole body, up to a maximum size.
pub(super) async fn whole(mut response: Response, bytes_max: usize) -> Result<Bytes, Failure> {
    let expected = response.bytes_expected();
    if expected.is_some_and(|bytes| bytes > bytes_max as u64) {
        return Err(Failure::TooLarge(bytes_max));
    }
    let Some(first) = response.chunk().await.map_err(Failure::Lost)? else {
        return Ok(Bytes::new());
    };
    if expected == Some(first.len() as u64) {
        return Ok(first);
    }
    let Some(second) = response.chunk().await.map_err(Failure::Lost)? else {
        return Ok(first);
    };
    let announced = expected.and_then(|bytes| usize::try_from(bytes).ok());
    let mut body = BytesMut::with_capacity(announced.unwrap_or(2 * (first.len() + second.len())));
    body.extend_from_slice(&first);
    body.extend_from_slice(&second);
    while let Some(chunk) = response.chunk().await.map_err(Failure::Lost)? {
        if body.len() + chunk.len() > bytes_max {
            return Err(Failure::TooLarge(bytes_max));
        }
        body.extend_from_slice(&chunk);
    }
    Ok(body.freeze())
}

/// Reads an error response as a failure with the beginning of its body.
pub(super) async fn refusal(response: Response) -> Failure {
    let status = response.status().as_u16();
    let requested = retry_after(response.headers(), SystemTime::now());
    let body = whole(response, 64 * 1024).await.unwrap_or_default();
    refused(status, &body, requested)
}

/// A failure with the beginning of the body.
pub(super) fn refused(status: u16, body: &[u8], retry_after: Option<Duration>) -> Failure {
    let text = String::from_utf8_lossy(&body[..body.len().min(REFUSAL_BYTES_MAX)]);
    let looks_like_a_page = text.trim_start().starts_with('<');
    let words = if looks_like_a_page {
        String::new()
    } else {
        text.split_whitespace().collect::<Vec<_>>().join(" ")
    };
    Failure::Refused {
        status,
        body: words,
        retry_after,
    }
}

/// The events of a stream. An event that exceeds the size limit ends the stream.
pub(super) struct Events<S> {
    events: S,
    since_last: Arc<AtomicUsize>,
}

#[derive(Debug, thiserror::Error)]
enum StreamError {
    #[error("{0}")]
    Broken(String),
    #[error("an event has more than {0} bytes")]
    TooLarge(usize),
}

/// The events in a response's body.
pub(super) fn events(
    response: Response,
    bytes_max: usize,
) -> Events<impl Stream<Item = Result<Sse, sse_stream::Error>> + Send + Unpin> {
    let since_last = Arc::new(AtomicUsize::new(0));
    let counter = Arc::clone(&since_last);
    let bytes = response.into_stream().map_err(StreamError::Broken);
    // The parser buffers incomplete events, so their size is limited here.
    let bounded = bytes.and_then(move |chunk| {
        let total = counter.fetch_add(chunk.len(), Ordering::Relaxed) + chunk.len();
        std::future::ready(if total > bytes_max {
            Err(StreamError::TooLarge(bytes_max))
        } else {
            Ok(chunk)
        })
    });
    Events {
        events: SseByteStream::new(Box::pin(bounded)),
        since_last,
    }
}

impl<S: Stream<Item = Result<Sse, sse_stream::Error>> + Unpin> Events<S> {
    /// The next event; `None` at the end of the stream.
    pub async fn next(&mut self) -> Option<Result<Sse, Failure>> {
        let event = self.events.next().await?;
        self.since_last.store(0, Ordering::Relaxed);
        Some(event.map_err(|error| match error {
            sse_stream::Error::Body(source) => match source.downcast_ref::<StreamError>() {
                Some(StreamError::TooLarge(bytes_max)) => Failure::TooLarge(*bytes_max),
                _ => Failure::Lost(format!("the response stream was interrupted ({source})")),
            },
            other => Failure::Protocol(format!("the response is not an event stream ({other})")),
        }))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use reqwest::Method;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    use super::*;
    use crate::upstream::transport::http::transport::Target;

    #[tokio::test]
    async fn a_truncated_answer_reports_its_error_on_both_http_clients() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/mcp", listener.local_addr().unwrap());
        let target = Target::new(url.parse().unwrap(), HeaderMap::new(), None, None).unwrap();
        let cuts = async {
            for begun in [
                "content-length: 100\r\n\r\n{\"jsonrpc\":",
                "transfer-encoding: chunked\r\n\r\n40\r\n{\"jsonrpc\":",
            ] {
                for _ in 0..2 {
                    let (mut stream, _) = listener.accept().await.unwrap();
                    assert!(stream.read(&mut [0; 4_096]).await.unwrap() > 0);
                    let answer = format!("HTTP/1.1 200 OK\r\ncontent-type: application/json\r\n{begun}");
                    stream.write_all(answer.as_bytes()).await.unwrap();
                }
            }
        };
        let calls = async {
            let mut ends = Vec::new();
            for _ in 0..2 {
                let own = target
                    .send(None, Method::POST, HeaderMap::new, Bytes::new())
                    .await
                    .unwrap();
                let general = target
                    .send_with_client(
                        None,
                        Method::POST,
                        target.url.clone(),
                        HeaderMap::new(),
                        Bytes::new(),
                    )
                    .await
                    .unwrap();
                for response in [own, Response::General(general)] {
                    ends.push(whole(response, 1_024).await.unwrap_err());
                }
            }
            ends
        };
        let ((), ends) = tokio::join!(cuts, calls);
        for end in ends {
            let Failure::Lost(words) = &end else {
                panic!("{end:?}")
            };
            assert!(
                words.contains("end of file") || words.contains("unexpected EOF"),
                "{words}"
            );
        }
    }
}
