//! The HTTP requests of logins. They use the clients of calls; only the server's own origin gets the headers and
//! certificates of its entry.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use parking_lot::Mutex;
use reqwest::header::{CONTENT_TYPE, LOCATION};
use reqwest::{Response, StatusCode};
use rmcp::transport::auth::{
    AuthError, AuthorizationManager, OAuthHttpClient, OAuthHttpClientError, OAuthHttpClientFuture,
    OAuthHttpRedirectPolicy, OAuthHttpRequest,
};
use troupe_outbound::http_client::{self, REDIRECTS_MAX};
use troupe_outbound::token_response::in_standard_form;
use url::Url;

use super::network::{NetworkKind, address_in, has_private_address, network_of};
use super::resource::{is_entra, pairs_without_resource};
use super::target::LoginTarget;

const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);
const ANSWER_BYTES_MAX: usize = 1024 * 1024;
const RESOURCE_METADATA: &str = "/.well-known/oauth-protected-resource";
const OUT_OF_REACH: &str = "the host has no address that is public or in the server's network";

/// Sends the requests of one login or renewal.
pub(super) struct OAuthClient {
    target: LoginTarget,
    network: NetworkKind,
    /// The metadata that the challenge names, if rmcp skips that URL.
    private_metadata: Option<Url>,
    omits_resource: bool,
    /// The URLs that answered with 403. rmcp takes that for absent metadata.
    forbidden: Mutex<Vec<Url>>,
}

impl OAuthClient {
    pub async fn new(
        target: &LoginTarget,
        challenge: Option<&str>,
        omits_resource: bool,
    ) -> Result<Arc<Self>, AuthError> {
        let url = Url::parse(&target.url)?;
        // An administrator has set this for a particular authorization server, which may be in any network.
        let network = if omits_resource {
            NetworkKind::NamedLoopback
        } else {
            network_of(&url).await
        };
        Ok(Arc::new(Self {
            target: target.clone(),
            network,
            private_metadata: challenge.and_then(|challenge| private_metadata_in(challenge, &url)),
            omits_resource,
            forbidden: Mutex::default(),
        }))
    }

    /// A manager for the server at this URL that sends its requests here.
    pub async fn manager(self: &Arc<Self>, url: &str) -> Result<AuthorizationManager, AuthError> {
        let client: Arc<Self> = Arc::clone(self);
        AuthorizationManager::new_with_oauth_http_client(url, client).await
    }

    /// The refusal of a request so far. A server that has sent a challenge may still refuse a GET of its own URL.
    pub fn refusal(&self, has_challenge: bool) -> Option<String> {
        let own = Url::parse(&self.target.url).ok()?;
        let forbidden = self.forbidden.lock();
        let of_metadata = forbidden.iter().find(|url| **url != own);
        let url = of_metadata.or(if !has_challenge { forbidden.first() } else { None })?;
        Some(discovery_failed(url, "HTTP 403 Forbidden"))
    }

    async fn answer(
        &self,
        request: OAuthHttpRequest,
    ) -> Result<http::Response<Vec<u8>>, OAuthHttpClientError> {
        let follows_redirects = request.redirect_policy == OAuthHttpRedirectPolicy::Follow;
        let url = Url::parse(&request.request.uri().to_string())?;
        let mut response = match self.private_metadata_for(&url, &request.request).await {
            Some(response) => response,
            None => self.send(&url, &request.request).await?,
        };
        for _ in 0..REDIRECTS_MAX {
            match repeated_at(&response) {
                Some(next) if follows_redirects => response = self.send(&next, &request.request).await?,
                _ => break,
            }
        }
        if response.status() == StatusCode::FORBIDDEN {
            self.forbidden.lock().push(url);
        }
        let mut answer = http::Response::new(Vec::new());
        // Some token endpoints answer 201, and the crate oauth2 would then discard tokens that were issued only once.
        if !(is_form(&request.request) && response.status().is_success()) {
            *answer.status_mut() = response.status();
        }
        *answer.headers_mut() = response.headers().clone();
        *answer.body_mut() = in_standard_form(http_client::body_of(response, ANSWER_BYTES_MAX).await?);
        Ok(answer)
    }

    /// The metadata that the challenge names, as the response to a request for the server's well-known metadata.
    async fn private_metadata_for(&self, url: &Url, request: &http::Request<Vec<u8>>) -> Option<Response> {
        let named = self.private_metadata.as_ref()?;
        if !self.target.has_origin_of(url) || !url.path().starts_with(RESOURCE_METADATA) {
            return None;
        }
        let response = self.send(named, request).await.ok()?;
        response.status().is_success().then_some(response)
    }

    async fn send(&self, url: &Url, request: &http::Request<Vec<u8>>) -> Result<Response, String> {
        let mut body = request.body().clone();
        if is_form(request) && (self.omits_resource || is_entra(url.as_str())) {
            body = pairs_without_resource(&body).into_bytes();
        }
        let mut headers = request.headers().clone();
        let mut has_address = true;
        let client = if self.target.has_origin_of(url) {
            headers.extend(self.target.headers.clone());
            http_client::without_redirects(url, self.target.ca_certificate.as_deref())?
        } else if let Some(host) = url.domain() {
            // Without an address, a proxy may still know the host.
            let addresses = self.network.addresses_of(host).await;
            has_address = !addresses.is_empty();
            http_client::for_checked(url, &addresses)?
        } else if address_in(url).is_some_and(|address| self.network.reaches(address)) {
            http_client::without_redirects(url, None)?
        } else {
            return Err(OUT_OF_REACH.to_owned());
        };
        let mut sending = client
            .request(request.method().clone(), url.clone())
            .headers(headers);
        if !body.is_empty() {
            sending = sending.body(body);
        }
        let sent = sending.timeout(RESPONSE_TIMEOUT).send().await;
        let is_available = sent.as_ref().is_ok_and(|response| {
            !response.status().is_server_error() && response.status() != StatusCode::TOO_MANY_REQUESTS
        });
        self.target.is_unavailable.store(!is_available, Ordering::Relaxed);
        match sent {
            Ok(response) => Ok(response),
            Err(error) if error.is_connect() && !has_address => Err(OUT_OF_REACH.to_owned()),
            Err(error) => Err(http_client::describe(&error)),
        }
    }
}

impl OAuthHttpClient for OAuthClient {
    fn execute(&self, request: OAuthHttpRequest) -> OAuthHttpClientFuture<'_> {
        Box::pin(self.answer(request))
    }
}

/// Of the requests of a login, only those for tokens are forms.
fn is_form(request: &http::Request<Vec<u8>>) -> bool {
    let content_type = request.headers().get(CONTENT_TYPE);
    content_type.is_some_and(|value| value.as_bytes().starts_with(b"application/x-www-form-urlencoded"))
}

/// The `resource_metadata` of a challenge, if it is at a private IP address of another origin, and as secure as the server.
fn private_metadata_in(challenge: &str, server: &Url) -> Option<Url> {
    let (_, rest) = challenge.split_once("resource_metadata=")?;
    let value = rest.trim_start_matches('"').split(['"', ',', ' ']).next()?;
    let url = Url::parse(value).ok()?;
    let is_as_secure = url.scheme() == "https" || url.scheme() == server.scheme();
    (has_private_address(&url) && url.origin() != server.origin() && is_as_secure).then_some(url)
}

/// The URL at which a redirect asks for the same request.
fn repeated_at(response: &Response) -> Option<Url> {
    if !matches!(response.status().as_u16(), 307 | 308) {
        return None;
    }
    let location = response.headers().get(LOCATION)?.to_str().ok()?;
    response.url().join(location).ok()
}

/// The message for a failed request for metadata. The query is left out, because it may contain a secret.
pub(super) fn discovery_failed(url: &Url, cause: &str) -> String {
    let origin = url.origin().ascii_serialization();
    format!(
        "cannot discover the authorization server: {cause} at {origin}{}; check that this node may reach that URL",
        url.path()
    )
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_challenge_may_name_metadata_at_a_private_address() {
        for (server, named, is_taken) in [
            ("http://10.0.0.5/mcp", "http://10.0.0.6:8080/about", true),
            ("https://mcp.example/mcp", "https://[fd00::6]/about", true),
            ("https://mcp.example/mcp", "http://10.0.0.6/about", false),
            ("http://10.0.0.5/mcp", "http://10.0.0.5/about", false),
            ("http://10.0.0.5/mcp", "http://127.0.0.1/about", false),
            ("http://10.0.0.5/mcp", "http://id.example/about", false),
        ] {
            let challenge = format!("Bearer resource_metadata=\"{named}\", scope=\"mail\"");
            let found = private_metadata_in(&challenge, &server.parse().unwrap());
            assert_eq!(
                found.as_ref().map(Url::as_str),
                is_taken.then_some(named),
                "{named}"
            );
        }
    }
}
