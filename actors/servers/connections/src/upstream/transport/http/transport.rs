//! Sends requests to a server: over a pool of plain connections if possible, otherwise with the general HTTP client.
//!
//! Most servers behind a gateway use plain HTTP without a proxy. For them, the general client repeats the same work
//! for each call: it parses the URL, checks for proxies and redirects, and runs a task for each connection. TLS,
//! proxies, redirects and passwords in URLs need the general client.

use std::borrow::Cow;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use reqwest::header::{
    ACCEPT_ENCODING, AUTHORIZATION, CONTENT_LENGTH, COOKIE, HOST, HeaderMap, HeaderValue, LOCATION,
    SET_COOKIE, TRANSFER_ENCODING, USER_AGENT,
};
use reqwest::{Method, StatusCode};
use tokio::sync::OnceCell;
use tokio_util::task::AbortOnDropHandle;
use troupe_outbound::caller_name::{self, CallerHeaders};
use troupe_outbound::content_coding;
use troupe_outbound::http_client::{AGENT, ClientRoute, describe, with_remedy};
use troupe_outbound::keep_alive::ServerClient;
use troupe_protocol::address::is_on_this_machine;
use troupe_runtime::{Deadline, boxed};
use url::Url;

use super::addresses::{ServerAddress, ServerAddresses, system_resolver};
use super::answer;
use super::cookies::Cookies;
use super::http1_pool::{Http1Pool, SendError};
use super::redirect::RedirectHop;
use super::response::Response;
use crate::upstream::failure::{TransportFailure, connection_failure};
use crate::upstream::transport::connection_context::ConnectionContext;
use troupe_logins::{BearerToken, LoginTarget, has_authorization_server};

/// The variables that name a proxy for plain HTTP.
const PROXY_VARIABLES: [&str; 4] = ["http_proxy", "HTTP_PROXY", "all_proxy", "ALL_PROXY"];
/// The variables that name a proxy for HTTPS.
const TLS_PROXY_VARIABLES: [&str; 4] = ["https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY"];

/// How long a request whose token was rejected waits for a new one.
const RENEWAL_TIMEOUT: Duration = Duration::from_secs(10);

/// A header that depends on the request: its name and its value.
pub(super) type Header<'a> = (&'a str, &'a [u8]);

/// A server's URL, its credentials, and the route to it.
pub(super) struct HttpTarget {
    pub url: Url,
    /// The headers of all requests: those from the server's entry, which may be secret, and defaults.
    default_headers: HeaderMap,
    /// The token of an OAuth login, unless the entry has an `Authorization` header.
    bearer: Option<Arc<BearerToken>>,
    /// Whether the server has an authorization server. Determined at the first 401 response that does not say so.
    has_login: OnceCell<bool>,
    direct_route: Option<DirectRoute>,
    client: ServerClient,
    ca_certificate: Option<String>,
    cookies: Cookies,
    has_caller_placeholder: bool,
    /// `None` behind a proxy, and for a URL without a name.
    pub addresses: Option<Arc<ServerAddresses>>,
    _watching: Option<AbortOnDropHandle<()>>,
}

/// A pool of plain connections to the server.
struct DirectRoute {
    connections: Arc<Http1Pool>,
    path: String,
    host: String,
}

impl HttpTarget {
    /// Creates the target. Sends nothing yet.
    pub fn new(
        url: Url,
        mut default_headers: HeaderMap,
        bearer: Option<Arc<BearerToken>>,
        ca_certificate: Option<String>,
    ) -> Result<Self, TransportFailure> {
        let goes_directly = is_on_this_machine(&url) || !has_proxy();
        let direct_route = if goes_directly {
            DirectRoute::to(&url)
        } else {
            None
        };
        let client = ServerClient::new(ClientRoute::new(&url, ca_certificate.as_deref(), false));
        if direct_route.is_none() {
            // Created here to detect errors early. A direct route hardly ever needs the general client, which loads
            // all certificates that the machine trusts.
            client
                .client()
                .map_err(|cause| TransportFailure::NotSent(connection_failure(cause)))?;
        }
        // A compressing proxy would hold back the events of a stream.
        for (name, default) in [(ACCEPT_ENCODING, "identity"), (USER_AGENT, AGENT)] {
            default_headers
                .entry(name)
                .or_insert(HeaderValue::from_static(default));
        }
        // These describe a body.
        default_headers.remove(CONTENT_LENGTH);
        default_headers.remove(TRANSFER_ENCODING);
        Ok(Self {
            has_caller_placeholder: default_headers
                .values()
                .any(|value| caller_name::is_in(value.as_bytes())),
            cookies: Cookies::default(),
            ca_certificate,
            url,
            default_headers,
            bearer,
            has_login: OnceCell::new(),
            direct_route,
            client,
            addresses: None,
            _watching: None,
        })
    }

    /// Resolves the URL's name, and from then on watches its addresses.
    #[expect(
        clippy::disallowed_methods,
        reason = "the task is owned by the target and ends with it"
    )]
    pub async fn find_addresses(&mut self, connection_context: &Arc<ConnectionContext>) {
        let has_proxy = match self.url.scheme() {
            "https" => is_any_set(&TLS_PROXY_VARIABLES),
            _ => has_proxy(),
        };
        let goes_directly = is_on_this_machine(&self.url) || !has_proxy;
        let Some(name) = self
            .url
            .domain()
            .filter(|name| goes_directly && *name != "localhost")
        else {
            return;
        };
        let resolver = system_resolver(name.to_owned());
        let addresses = Arc::new(ServerAddresses::new(
            self.url.clone(),
            self.ca_certificate.clone(),
            resolver,
        ));
        addresses.find_home().await;
        self.addresses = Some(Arc::clone(&addresses));
        let connection_context = Arc::clone(connection_context);
        let watching = async move {
            let reason = addresses.watch().await;
            connection_context.lost(connection_failure(reason));
        };
        self._watching = Some(AbortOnDropHandle::new(tokio::spawn(watching)));
    }

    /// Keeps all further requests at the address of the handshake, because the server has state there.
    pub fn pin_address(&self) {
        if let Some(addresses) = &self.addresses {
            addresses.pin_address(None);
        }
    }

    fn primary(&self) -> Option<Arc<ServerAddress>> {
        self.addresses.as_ref()?.primary()
    }

    /// The headers of the entry, with the cookies and those of the caller if there are any.
    fn common_headers(&self, url: &Url, caller: Option<&CallerHeaders>) -> Cow<'_, HeaderMap> {
        let mut headers = Cow::Borrowed(&self.default_headers);
        if let Some(cookie) = self.cookies.header(url, self.default_headers.get(COOKIE)) {
            headers.to_mut().insert(COOKIE, cookie);
        }
        if self.has_caller_placeholder || caller.is_some() {
            Cow::Owned(caller_name::filled_in(headers.into_owned(), caller))
        } else {
            headers
        }
    }

    fn token(&self) -> Option<HeaderValue> {
        self.bearer.as_ref()?.header()
    }

    /// A cookie for a caller's name or headers may be that caller's login, so others must not send it.
    fn keep_cookies(
        &self,
        headers: &HeaderMap,
        url: &Url,
        caller: Option<&CallerHeaders>,
        at: Option<&Arc<ServerAddress>>,
    ) {
        if caller.is_none() && headers.contains_key(SET_COOKIE) {
            self.cookies.keep(url, headers);
            if let Some(addresses) = &self.addresses {
                addresses.pin_address(at);
            }
        }
    }

    /// Sends a request with these further headers, and waits for the head of its response.
    pub async fn send(
        &self,
        caller: Option<&CallerHeaders>,
        method: Method,
        headers: &[Header<'_>],
        body: &str,
    ) -> Result<Response, SendError> {
        self.send_to(None, caller, method, headers, body).await
    }

    /// As [`Self::send`], to one of the name's addresses. `None` is the address of the handshake.
    pub async fn send_to(
        &self,
        at: Option<&Arc<ServerAddress>>,
        caller: Option<&CallerHeaders>,
        method: Method,
        headers: &[Header<'_>],
        body: &str,
    ) -> Result<Response, SendError> {
        let token = self.token();
        let response = self.send_once(at, caller, method.clone(), headers, body).await?;
        if self.has_new_token(response.status(), token).await {
            drop(response);
            return boxed(|| self.send_once(at, caller, method, headers, body)).await;
        }
        Ok(response)
    }

    /// Whether the server has rejected this token, and there is another one now. It has not processed such a request.
    async fn has_new_token(&self, status: StatusCode, sent: Option<HeaderValue>) -> bool {
        match &self.bearer {
            Some(bearer) if status == StatusCode::UNAUTHORIZED => {
                boxed(|| bearer.renewed(sent.as_ref(), Deadline::within(RENEWAL_TIMEOUT))).await
            }
            _ => false,
        }
    }

    fn client_at<'a>(&'a self, address: Option<&'a Arc<ServerAddress>>) -> &'a ServerClient {
        address.map_or(&self.client, |address| &address.client)
    }

    async fn send_once(
        &self,
        at: Option<&Arc<ServerAddress>>,
        caller: Option<&CallerHeaders>,
        method: Method,
        headers: &[Header<'_>],
        body: &str,
    ) -> Result<Response, SendError> {
        let address = at.cloned().or_else(|| self.primary());
        let Some(direct_route) = &self.direct_route else {
            let hop = RedirectHop::first(method, self.url.clone(), body);
            return boxed(|| self.follow(address, caller, hop, headers))
                .await
                .map(Response::from);
        };
        let write_head = |head: &mut Vec<u8>| self.write_head(head, direct_route, caller, &method, headers);
        let connections = address
            .as_ref()
            .map_or(&direct_route.connections, |address| &address.connections);
        let mut response = connections.send(write_head, body.as_bytes()).await?;
        if response.head().values("keep-alive").next().is_none() {
            let client = self.client_at(address.as_ref());
            client.probe();
            response.idle_limit = client.idle_limit();
        }
        let response = Response::decoded(response).map_err(SendError::Broken)?;
        if response.header("set-cookie").is_some() {
            self.keep_cookies(&response.headers(), &self.url, caller, address.as_ref());
        }
        if response.status().is_redirection() {
            let first = RedirectHop::first(method, self.url.clone(), body);
            if let Some(hop) = first.next(response.status(), response.header("location")) {
                response.release();
                return boxed(|| self.follow(address, caller, hop, headers))
                    .await
                    .map(Response::from);
            }
        }
        if self.may_want_login(response.status()) {
            boxed(|| async { self.discover_oauth(&response.headers()).await }).await;
        }
        Ok(response)
    }

    fn write_head(
        &self,
        head: &mut Vec<u8>,
        direct_route: &DirectRoute,
        caller: Option<&CallerHeaders>,
        method: &Method,
        headers: &[Header<'_>],
    ) {
        for part in [method.as_str(), " ", &direct_route.path, " HTTP/1.1\r\n"] {
            head.extend_from_slice(part.as_bytes());
        }
        let mut write = |name: &str, value: &[u8]| {
            // A value must not add a header.
            if memchr::memchr2(b'\r', b'\n', value).is_none() {
                for part in [name.as_bytes(), b": ", value, b"\r\n"] {
                    head.extend_from_slice(part);
                }
            }
        };
        if !self.default_headers.contains_key(HOST) {
            write("host", direct_route.host.as_bytes());
        }
        for (name, value) in &*self.common_headers(&self.url, caller) {
            write(name.as_str(), value.as_bytes());
        }
        if let Some(token) = self.token() {
            write("authorization", token.as_bytes());
        }
        for (name, value) in headers {
            write(name, value);
        }
    }

    /// Sends a request with the general client, possibly to another URL than the server's.
    pub async fn send_with_client(
        &self,
        caller: Option<&CallerHeaders>,
        method: Method,
        url: Url,
        headers: &[Header<'_>],
        body: &str,
    ) -> Result<reqwest::Response, SendError> {
        let send = || {
            let hop = RedirectHop::first(method.clone(), url.clone(), body);
            self.follow(self.primary(), caller, hop, headers)
        };
        let token = self.token();
        let response = send().await?;
        if self.has_new_token(response.status(), token).await {
            return boxed(send).await;
        }
        Ok(response)
    }

    /// Sends a request with the general client, and follows its redirects.
    async fn follow(
        &self,
        address: Option<Arc<ServerAddress>>,
        caller: Option<&CallerHeaders>,
        mut hop: RedirectHop<'_>,
        headers: &[Header<'_>],
    ) -> Result<reqwest::Response, SendError> {
        loop {
            // The server may have run the call, so no failure to fetch its result may look like a reason to repeat it.
            let fetches_result = hop.fetches_result;
            let response = match self.send_hop(address.as_ref(), caller, &hop, headers).await {
                Err(SendError::NotConnected(words)) if fetches_result => {
                    return Err(SendError::Broken(words));
                }
                sent => sent?,
            };
            let status = response.status();
            match hop.next(
                status,
                response.headers().get(LOCATION).map(HeaderValue::as_bytes),
            ) {
                Some(next) => hop = next,
                None if fetches_result && !status.is_success() => {
                    return Err(SendError::Broken(format!(
                        "the target of a redirect answered with HTTP {status}"
                    )));
                }
                None => return Ok(response),
            }
        }
    }

    async fn send_hop(
        &self,
        address: Option<&Arc<ServerAddress>>,
        caller: Option<&CallerHeaders>,
        hop: &RedirectHop<'_>,
        headers: &[Header<'_>],
    ) -> Result<reqwest::Response, SendError> {
        let client = self
            .client_at(address)
            .client()
            .map_err(SendError::NotConnected)?;
        let mut common = self.common_headers(&hop.url, caller).into_owned();
        common.extend(self.token().map(|token| (AUTHORIZATION, token)));
        let request = client
            .request(hop.method.clone(), hop.url.clone())
            .headers(common);
        let request = headers
            .iter()
            .fold(request, |request, (name, value)| request.header(*name, *value));
        let sent = request.body(hop.body.to_owned()).send().await;
        let response = sent.map_err(|error| {
            let words = describe(&error);
            if error.is_connect() {
                SendError::NotConnected(with_remedy(words))
            } else {
                SendError::Broken(words)
            }
        })?;
        self.client_at(address).note(&response);
        self.keep_cookies(response.headers(), response.url(), caller, address);
        let response = content_coding::decode(response).map_err(SendError::Broken)?;
        if self.may_want_login(response.status()) {
            boxed(|| self.discover_oauth(response.headers())).await;
        }
        Ok(response)
    }

    /// Whether a server rejects requests without credentials.
    fn may_want_login(&self, status: StatusCode) -> bool {
        status == StatusCode::UNAUTHORIZED
            && self.bearer.is_none()
            && !self.default_headers.contains_key(AUTHORIZATION)
    }

    /// Determines once whether the server has an authorization server: some do not say so in the response.
    async fn discover_oauth(&self, headers: &HeaderMap) {
        let looking = async {
            let target = LoginTarget::new(
                self.url.as_str(),
                &self.default_headers,
                self.ca_certificate.clone(),
            );
            answer::asks_for_token(headers) || has_authorization_server(&target).await
        };
        self.has_login.get_or_init(|| looking).await;
    }

    /// Whether the server requires an OAuth login. Entries with an `Authorization` header have none.
    pub fn wants_login(&self, response: &Response) -> bool {
        response.status() == StatusCode::UNAUTHORIZED
            && !self.default_headers.contains_key(AUTHORIZATION)
            && (self.bearer.is_some() || self.has_login.get() == Some(&true))
    }

    /// The token of the OAuth login, if requests use one.
    pub fn bearer(&self) -> Option<&Arc<BearerToken>> {
        self.bearer.as_ref()
    }

    /// Whether requests use the token of an OAuth login.
    pub fn has_token(&self) -> bool {
        self.bearer.is_some()
    }

    /// Handles a response that requires a login: requests the renewal of the token, if there is one.
    pub fn handle_auth_challenge(&self) -> TransportFailure {
        if let Some(bearer) = &self.bearer {
            bearer.challenge();
        }
        TransportFailure::NeedsLogin
    }
}

impl DirectRoute {
    fn to(url: &Url) -> Option<Self> {
        let is_plain = url.scheme() == "http" && url.username().is_empty() && url.password().is_none();
        if !is_plain {
            return None;
        }
        let host = url.host_str()?;
        let authority = url
            .port()
            .map_or_else(|| host.to_owned(), |port| format!("{host}:{port}"));
        let path = url.query().map_or_else(
            || url.path().to_owned(),
            |query| format!("{}?{query}", url.path()),
        );
        let origin = format!("http://{authority}/").parse().ok()?;
        Some(Self {
            connections: Arc::new(Http1Pool::new(origin)),
            path,
            host: authority,
        })
    }
}

/// Whether plain HTTP goes through a proxy, as the environment of the process says.
fn has_proxy() -> bool {
    static HAS_PROXY: OnceLock<bool> = OnceLock::new();
    *HAS_PROXY.get_or_init(|| is_any_set(&PROXY_VARIABLES))
}

fn is_any_set(variables: &[&str]) -> bool {
    variables.iter().any(|name| std::env::var_os(name).is_some())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn only_plain_http_addresses_use_the_http1_pool() {
        for (url, host, path) in [
            ("http://127.0.0.1:8080/mcp?a=b", "127.0.0.1:8080", "/mcp?a=b"),
            ("http://[::1]/", "[::1]", "/"),
            ("http://localhost", "localhost", "/"),
        ] {
            let direct_route = DirectRoute::to(&url.parse().unwrap()).unwrap();
            assert_eq!(
                (direct_route.host.as_str(), direct_route.path.as_str()),
                (host, path)
            );
        }
        for url in ["https://127.0.0.1/mcp", "http://ada:secret@127.0.0.1/mcp"] {
            assert!(DirectRoute::to(&url.parse().unwrap()).is_none(), "{url}");
        }
    }
}
