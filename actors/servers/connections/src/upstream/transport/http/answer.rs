//! Reads the responses of HTTP servers: the type of the body, a whole body, a refusal.

use std::time::{Duration, SystemTime};

use futures::TryStreamExt;
use reqwest::header::{HeaderMap, HeaderValue, WWW_AUTHENTICATE};
use troupe_protocol::media_type;
use troupe_protocol::retry::retry_after;
use troupe_runtime::fair_share::BudgetHolder;
use troupe_runtime::result_memory::ResultMeter;
use url::Url;

use super::response::Response;
use crate::upstream::failure::{TransportFailure, connection_failure};
use crate::upstream::transport::LARGE_MESSAGE_BYTES;

/// Far more than a message shows, so that credentials are masked before the cut.
const REFUSAL_BYTES_MAX: usize = 64 * 1024;

/// The type of a response body.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum BodyKind {
    Json,
    Events,
    Other,
}

/// The type that the response declares for its body.
pub(super) fn body_of(response: &Response) -> BodyKind {
    match response.header("content-type").unwrap_or_default() {
        // Parsing allocates, so the usual spellings are compared first.
        b"application/json" | b"application/json; charset=utf-8" => BodyKind::Json,
        b"text/event-stream" | b"text/event-stream; charset=utf-8" => BodyKind::Events,
        other => match media_type::parse(&String::from_utf8_lossy(other)) {
            Some(declared) if media_type::is_json(&declared) => BodyKind::Json,
            Some(declared) if declared.essence_str() == "text/event-stream" => BodyKind::Events,
            _ => BodyKind::Other,
        },
    }
}

/// The target of a redirect that was not followed, without its query, which may contain a secret.
pub(super) fn redirect_of(response: &Response, base: &Url) -> Option<Url> {
    if !response.status().is_redirection() {
        return None;
    }
    let mut url = base
        .join(str::from_utf8(response.header("location")?).ok()?)
        .ok()?;
    // The server's own URL may have a password.
    url.set_password(None).and(url.set_username("")).ok()?;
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
pub(super) async fn whole(response: Response, bytes_max: usize) -> Result<Vec<u8>, TransportFailure> {
    whole_of(response, bytes_max, &|| BudgetHolder::of(None)).await
}

/// As [`whole`], for the result of a call of this holder.
pub(super) async fn whole_of(
    mut response: Response,
    bytes_max: usize,
    holder: &(dyn Fn() -> BudgetHolder + Sync),
) -> Result<Vec<u8>, TransportFailure> {
    let mut meter = ResultMeter::new(holder, response.can_wait());
    let expected = response.bytes_expected().unwrap_or_default();
    if expected > bytes_max as u64 {
        return Err(TransportFailure::TooLarge(bytes_max));
    }
    meter.grow_to(expected as usize, expected as usize).await?;
    let mut body = Vec::with_capacity(expected as usize);
    while let Some(chunk) = response
        .try_next()
        .await
        .map_err(|cause| TransportFailure::Lost(connection_failure(cause)))?
    {
        if body.len() + chunk.len() > bytes_max {
            return Err(TransportFailure::TooLarge(bytes_max));
        }
        meter.grow_to(body.len() + chunk.len(), bytes_max).await?;
        if body.len() > LARGE_MESSAGE_BYTES && body.capacity() < body.len() + chunk.len() {
            body.reserve_exact(bytes_max - body.len());
        }
        body.extend_from_slice(&chunk);
    }
    meter.finish(body.len());
    Ok(body)
}

/// Reads an error response as a failure with the beginning of its body.
pub(super) async fn refusal(response: Response) -> TransportFailure {
    let status = response.status().as_u16();
    let requested = retry_after(&response.headers(), SystemTime::now());
    let body = whole(response, REFUSAL_BYTES_MAX).await.unwrap_or_default();
    refused(status, &body, requested)
}

/// A failure with the beginning of the body.
pub(super) fn refused(status: u16, body: &[u8], retry_after: Option<Duration>) -> TransportFailure {
    let text = String::from_utf8_lossy(&body[..body.len().min(REFUSAL_BYTES_MAX)]);
    let looks_like_a_page = text.trim_start().starts_with('<');
    let words = if looks_like_a_page {
        String::new()
    } else {
        text.split_whitespace().collect::<Vec<_>>().join(" ")
    };
    TransportFailure::Refused {
        status,
        body: words,
        retry_after,
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use reqwest::Method;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    use super::*;
    use crate::upstream::transport::http::transport::HttpTarget;

    #[tokio::test]
    async fn a_truncated_answer_reports_its_error_on_both_http_clients() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/mcp", listener.local_addr().unwrap());
        let target = HttpTarget::new(url.parse().unwrap(), HeaderMap::new(), None, None).unwrap();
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
                let own = target.send(None, Method::POST, &[], "").await.unwrap();
                let general = target
                    .send_with_client(None, Method::POST, target.url.clone(), &[], "")
                    .await
                    .unwrap();
                for response in [own, general.into()] {
                    ends.push(whole(response, 1_024).await.unwrap_err());
                }
            }
            ends
        };
        let ((), ends) = tokio::join!(cuts, calls);
        for end in ends {
            let TransportFailure::Lost(words) = &end else {
                panic!("{end:?}")
            };
            assert!(
                words.to_string().contains("end of file") || words.to_string().contains("unexpected EOF"),
                "{words}"
            );
        }
    }
}
