//! The HTTP clients of a node. All begin with [`builder`]. Connections to servers share theirs, so that pools and TLS settings exist once.

use std::collections::BTreeMap;
use std::error::Error;
use std::net::{IpAddr, SocketAddr};
use std::sync::OnceLock;
use std::time::{Duration, SystemTime};

use parking_lot::Mutex;
use reqwest::header::{HeaderMap, HeaderName, HeaderValue};
use reqwest::{Client, ClientBuilder, redirect};
use secrecy::{ExposeSecret, SecretString};
use troupe_protocol::address::is_on_this_machine;
use troupe_protocol::error::innermost;
use troupe_protocol::retry::retry_after;
use url::Url;

/// The `User-Agent` header of Troupe.
pub const AGENT: &str = concat!("troupe/", env!("CARGO_PKG_VERSION"));
/// Timeout for connecting, including TLS.
pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// The longest pause after which a connection is reused if nothing is known of its server. Gunicorn closes it after 2 s.
pub const IDLE_LIMIT_UNKNOWN: Duration = Duration::from_millis(1_500);
/// Maximum number of redirects within one origin: some servers redirect `/mcp` to `/mcp/`.
pub const REDIRECTS_MAX: usize = 3;
/// A server with TLS rejects plain text with a TLS alert.
pub const NOT_HTTP: &str =
    "the server did not respond with HTTP; if the server uses TLS, use https:// instead of http://";
/// Maximum number of redirects for a download.
const DOWNLOAD_REDIRECTS_MAX: usize = 10;
/// Maximum number of clients with certificates or an IP address of their own that are kept for further connections.
const CACHED_CLIENTS_MAX: usize = 256;
/// Maximum number of headers in a response. Node keeps 2,000.
pub const HEADERS_MAX: usize = 2_048;

/// The settings that every client has. Prefer [`builder_for`] where the address is known.
#[expect(
    clippy::disallowed_methods,
    reason = "the one place where a node's clients begin"
)]
pub fn builder() -> ClientBuilder {
    // The provider belongs to the process; a second installation fails without effect.
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    Client::builder().user_agent(AGENT)
}

/// As [`builder`]. Requests to this machine never go through a proxy, whatever the environment says.
pub fn builder_for(url: &Url) -> ClientBuilder {
    if is_on_this_machine(url) {
        builder().no_proxy()
    } else {
        builder()
    }
}

/// The client for a server at this address.
pub fn for_address(url: &Url) -> Result<Client, String> {
    static DIRECT: OnceLock<Result<Client, String>> = OnceLock::new();
    static BY_ENVIRONMENT: OnceLock<Result<Client, String>> = OnceLock::new();
    let shared = if is_on_this_machine(url) {
        &DIRECT
    } else {
        &BY_ENVIRONMENT
    };
    shared.get_or_init(|| build(url, |builder| builder)).clone()
}

/// As [`for_address`], for a server that may have trusted certificates of its own, in PEM format.
pub fn for_server(url: &Url, ca_certificate: Option<&str>) -> Result<Client, String> {
    match ca_certificate {
        None => for_address(url),
        Some(_) => ClientRoute::new(url, ca_certificate, true).client(IDLE_LIMIT_UNKNOWN),
    }
}

/// As [`for_server`], but follows no redirects.
pub fn without_redirects(url: &Url, ca_certificate: Option<&str>) -> Result<Client, String> {
    ClientRoute::new(url, ca_certificate, false).client(IDLE_LIMIT_UNKNOWN)
}

/// How a client reaches a server.
#[derive(Clone)]
pub struct ClientRoute {
    pub url: Url,
    /// Trusted certificates in PEM format.
    pub ca_certificate: Option<String>,
    /// The address of the URL's name to which it connects directly; TLS still verifies the name.
    pub ip: Option<IpAddr>,
    /// Not for MCP: after a redirect, the caller must know whether the server has run the call.
    pub follows_redirects: bool,
}

impl ClientRoute {
    pub fn new(url: &Url, ca_certificate: Option<&str>, follows_redirects: bool) -> Self {
        Self {
            url: url.clone(),
            ca_certificate: ca_certificate.map(str::to_owned),
            ip: None,
            follows_redirects,
        }
    }

    fn pinned(&self) -> Option<(&str, IpAddr)> {
        self.url.domain().zip(self.ip)
    }

    fn is_direct(&self) -> bool {
        is_on_this_machine(&self.url) || self.pinned().is_some()
    }

    /// The shared client for such routes, which reuses connections after a pause up to this limit.
    pub(crate) fn client(&self, idle_limit: Duration) -> Result<Client, String> {
        /// The certificates, whether proxies are ignored, whether redirects are followed, the name with its address, and the limit.
        type Key = (Option<String>, bool, bool, Option<(String, IpAddr)>, Duration);
        static CACHE: Mutex<BTreeMap<Key, Client>> = Mutex::new(BTreeMap::new());
        let key: Key = (
            self.ca_certificate.clone(),
            self.is_direct(),
            self.follows_redirects,
            self.pinned().map(|(name, ip)| (name.to_owned(), ip)),
            idle_limit,
        );
        let mut cached = CACHE.lock();
        if let Some(client) = cached.get(&key) {
            return Ok(client.clone());
        }
        let client = self.unshared_client(idle_limit)?;
        if cached.len() >= CACHED_CLIENTS_MAX {
            cached.pop_first();
        }
        Ok(cached.entry(key).or_insert(client).clone())
    }

    pub(crate) fn unshared_client(&self, idle_limit: Duration) -> Result<Client, String> {
        let tls = self
            .ca_certificate
            .as_deref()
            .map(super::trust::client_config)
            .transpose()?;
        build(&self.url, |mut builder| {
            builder = builder.pool_idle_timeout(idle_limit);
            if let Some(tls) = tls {
                builder = builder.tls_backend_preconfigured(tls);
            }
            if !self.follows_redirects {
                builder = builder.redirect(redirect::Policy::none());
            }
            if let Some((name, ip)) = self.pinned() {
                // Port 0 stands for the port of the URL.
                builder = builder.resolve(name, SocketAddr::new(ip, 0));
            }
            if self.is_direct() {
                builder.no_proxy()
            } else {
                builder
            }
        })
    }
}

fn build(url: &Url, adjust: impl FnOnce(ClientBuilder) -> ClientBuilder) -> Result<Client, String> {
    let builder = builder_for(url)
        .connect_timeout(CONNECT_TIMEOUT)
        .pool_idle_timeout(IDLE_LIMIT_UNKNOWN)
        .tcp_nodelay(true)
        .http1_allow_obsolete_multiline_headers_in_responses(true)
        .http1_max_headers(HEADERS_MAX)
        .redirect(redirect::Policy::custom(within_origin));
    adjust(builder)
        .build()
        .map_err(|error| format!("cannot create the HTTP client ({})", describe(&error)))
}

/// The client for a download. Unlike requests to servers, a download has no credentials in its headers, so redirects
/// to other origins are followed.
pub fn for_download(url: &Url) -> Result<Client, String> {
    build(url, |builder| {
        builder
            .no_gzip()
            .redirect(redirect::Policy::custom(never_to_plain_http))
    })
}

/// The client for a URL whose `addresses` the caller has checked. It connects to no others, and follows no redirects. A proxy
/// resolves the name again.
pub fn for_checked(url: &Url, addresses: &[SocketAddr]) -> Result<Client, String> {
    build(url, |mut builder| {
        builder = builder.redirect(redirect::Policy::none());
        if let Some(name) = url.domain() {
            builder = builder.resolve_to_addrs(name, addresses);
        }
        builder
    })
}

fn never_to_plain_http(attempt: redirect::Attempt<'_>) -> redirect::Action {
    let was_encrypted = attempt
        .previous()
        .last()
        .is_some_and(|from| from.scheme() == "https");
    let is_encrypted = attempt.url().scheme() == "https";
    if (was_encrypted && !is_encrypted) || attempt.previous().len() > DOWNLOAD_REDIRECTS_MAX {
        attempt.stop()
    } else {
        attempt.follow()
    }
}

/// Why a download failed.
#[derive(Debug, thiserror::Error)]
pub enum NotFetched {
    /// The request failed.
    #[error("{0}")]
    Unreachable(String),
    /// The server answered with an error, and may have requested a pause.
    #[error("HTTP {0}")]
    Status(reqwest::StatusCode, Option<Duration>),
    /// The response exceeds the size limit.
    #[error("the response exceeds {bytes_max} bytes")]
    TooLarge {
        /// Size of the part that was read.
        bytes: usize,
        /// Size limit.
        bytes_max: usize,
    },
}

/// Downloads the content of a URL. Returns it with the final URL after redirects.
pub async fn fetch(url: Url, within: Duration, bytes_max: usize) -> Result<(Vec<u8>, Url), NotFetched> {
    let client = for_address(&url).map_err(NotFetched::Unreachable)?;
    let response = client.get(url).timeout(within).send().await;
    let response = response.map_err(|error| NotFetched::Unreachable(describe(&error)))?;
    if !response.status().is_success() {
        let requested = retry_after(response.headers(), SystemTime::now());
        return Err(NotFetched::Status(response.status(), requested));
    }
    let from = response.url().clone();
    Ok((body_of(response, bytes_max).await?, from))
}

/// Reads the body of a response.
pub async fn body_of(mut response: reqwest::Response, bytes_max: usize) -> Result<Vec<u8>, NotFetched> {
    let lost = |error: reqwest::Error| NotFetched::Unreachable(describe(&error));
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(lost)? {
        if body.len() + chunk.len() > bytes_max {
            return Err(NotFetched::TooLarge {
                bytes: body.len() + chunk.len(),
                bytes_max,
            });
        }
        body.extend_from_slice(&chunk);
    }
    Ok(body)
}

/// Follows redirects only within the origin, because headers may contain secrets for it.
fn within_origin(attempt: redirect::Attempt<'_>) -> redirect::Action {
    let same_origin = attempt
        .previous()
        .last()
        .is_some_and(|from| from.origin() == attempt.url().origin());
    if same_origin && attempt.previous().len() <= REDIRECTS_MAX {
        attempt.follow()
    } else {
        attempt.stop()
    }
}

/// The message for a connection timeout.
pub const CONNECTING_TOOK_TOO_LONG: &str = "the connection timed out";

/// The cause of an error. The URL is left out, because its query may contain a secret.
pub fn describe(error: &reqwest::Error) -> String {
    let cause = error.source().map(innermost);
    match (error.is_connect(), error.is_timeout(), cause) {
        (true, true, _) => CONNECTING_TOOK_TOO_LONG.to_owned(),
        (true, false, Some(cause)) => connection_cause(cause),
        (false, true, _) => "the response timed out".to_owned(),
        (_, _, Some(cause)) => response_cause(cause),
        (_, _, None) => "the HTTP request failed".to_owned(),
    }
}

/// The cause of a failed connection, without the terms of the operating system and of the TLS library.
pub fn connection_cause(cause: &dyn Error) -> String {
    let cause = cause.to_string();
    let cause = cause.split(" (os error").next().unwrap_or_default();
    // The first bytes of the server are not those of TLS.
    if cause.starts_with("received corrupt message") {
        return "the server does not use TLS; use http:// instead of https://".to_owned();
    }
    if let Some(reason) = cause.strip_prefix("failed to lookup address information: ") {
        return format!("the host name cannot be resolved ({reason})");
    }
    match cause.strip_prefix("invalid peer certificate: ") {
        Some(reason) => format!("the TLS certificate is invalid ({reason})"),
        None => cause.to_owned(),
    }
}

/// Adds the remedy to the cause of a failed connection to a registered server.
pub fn with_remedy(cause: String) -> String {
    if cause.contains("UnknownIssuer") || cause.contains("CaUsedAsEndEntity") {
        format!("{cause}; to trust the server's authority or its own certificate, set --ca-file")
    } else {
        cause
    }
}

/// The cause of a missing or invalid response, without the terms of the HTTP library.
fn response_cause(cause: &dyn Error) -> String {
    match cause.to_string().as_str() {
        "invalid HTTP version parsed" => NOT_HTTP.to_owned(),
        cause => cause.to_owned(),
    }
}

/// The headers from a server's entry, which may be secret.
///
/// Which header is invalid in HTTP.
pub fn headers_of(given: &BTreeMap<String, SecretString>) -> Result<HeaderMap, String> {
    let mut headers = HeaderMap::with_capacity(given.len());
    for (name, value) in given {
        let invalid = || format!("header {name:?} contains characters that HTTP does not allow");
        let name = HeaderName::from_bytes(name.as_bytes()).map_err(|_| invalid())?;
        let mut value = HeaderValue::from_str(value.expose_secret()).map_err(|_| invalid())?;
        value.set_sensitive(true);
        headers.insert(name, value);
    }
    Ok(headers)
}

#[cfg(test)]
mod tests {
    use std::io;

    use super::*;

    #[test]
    fn an_address_with_the_wrong_scheme_comes_with_the_right_one() {
        let tls = io::Error::other("received corrupt message of type InvalidContentType");
        assert!(connection_cause(&tls).ends_with("use http:// instead of https://"));
        let http = io::Error::other("invalid HTTP version parsed");
        assert!(response_cause(&http).ends_with("use https:// instead of http://"));
        let refused = io::Error::other("Connection refused (os error 111)");
        assert_eq!(connection_cause(&refused), "Connection refused");
    }
}
