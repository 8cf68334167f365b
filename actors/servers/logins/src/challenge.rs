//! The challenge of a server to a request without a token: it names the description of the authorization server, and
//! the scopes to request. Some servers publish these nowhere else (RFC 9728, section 5.1; RFC 6750, section 3).

use std::time::Duration;

use reqwest::StatusCode;
use reqwest::header::{ACCEPT, CONTENT_TYPE, HeaderValue, WWW_AUTHENTICATE};
use troupe_outbound::http_client;
use troupe_protocol::mcp::{ClientCapabilities, header, method};
use url::Url;

use super::target::LoginTarget;
use troupe_protocol::mcp::frame::Dialect;

const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);
const CHALLENGE_BYTES_MAX: usize = 4 * 1024;

/// The challenge in a server's response to a request without a token; `None` if there is none for any reason.
pub(super) async fn challenge_of(target: &LoginTarget) -> Option<String> {
    let url = Url::parse(&target.url).ok()?;
    let client = http_client::for_server(&url, target.ca_certificate.as_deref()).ok()?;
    let request = client.post(url).headers(target.headers.clone());
    let dialect = Dialect::MODERN;
    let request = request
        .header(CONTENT_TYPE, HeaderValue::from_static("application/json"))
        .header(
            ACCEPT,
            HeaderValue::from_static("application/json, text/event-stream"),
        )
        .header(
            header::PROTOCOL_VERSION,
            HeaderValue::from_static(dialect.version.as_str()),
        )
        .header(header::METHOD, HeaderValue::from_static(method::DISCOVER))
        .timeout(RESPONSE_TIMEOUT);
    // The only request that is valid before the handshake in both protocol generations and leaves no session.
    let discover = dialect.request(1, method::DISCOVER, None, &ClientCapabilities::default(), false);
    let response = request.body(discover).send().await.ok()?;
    if response.status() != StatusCode::UNAUTHORIZED {
        return None;
    }
    let challenges = response.headers().get_all(WWW_AUTHENTICATE).iter();
    challenges
        .filter_map(|value| value.to_str().ok())
        .find_map(bearer)
}

/// Whether a server without metadata has the default authorization endpoint (revision 2025-03-26). Some gateways answer
/// all unknown paths with 403, so a refused request for metadata does not show that the server has any.
pub(super) async fn has_default_endpoint(target: &LoginTarget) -> bool {
    has_endpoint(target, "/authorize").await
}

/// Whether a server answers at a path that it cannot have, as a site with one page for all paths does.
pub(super) async fn answers_any_path(target: &LoginTarget) -> bool {
    has_endpoint(target, "/troupe-unknown-path").await
}

async fn has_endpoint(target: &LoginTarget, path: &str) -> bool {
    let status = async {
        let url = Url::parse(&target.url).ok()?.join(path).ok()?;
        let client = http_client::without_redirects(&url, target.ca_certificate.as_deref()).ok()?;
        let request = client.get(url).headers(target.headers.clone());
        let response = request.timeout(RESPONSE_TIMEOUT).send().await.ok()?;
        Some(response.status().as_u16())
    };
    // The endpoint shows a page, redirects, or misses its parameters.
    matches!(status.await, Some(200..=400 | 422))
}

fn bearer(challenge: &str) -> Option<String> {
    let (scheme, _) = challenge.split_once(' ')?;
    let is_for_us = scheme.eq_ignore_ascii_case("bearer") && challenge.len() <= CHALLENGE_BYTES_MAX;
    is_for_us.then(|| challenge.to_owned())
}
