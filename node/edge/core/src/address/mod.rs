//! The addresses at which people and clients reach this node. Every address that the node prints or sends comes from here.
//!
//! `edge.public_url` sets them. Without this setting, a response uses the addresses of its own request: `Host`, which has passed
//! the host check by then, and the headers `X-Forwarded-Proto` and `X-Forwarded-Prefix` of a reverse proxy. Clients can forge
//! these headers, so the headers never decide who is admitted, and never appear in responses to other clients. `X-Forwarded-Host`
//! and `Forwarded` are ignored.
//!
//! A proxy may remove the path of the public address or pass it on: [`NodeAddress::without_path`] removes it here.

mod lan;
pub mod resources;

use std::{borrow::Cow, net::SocketAddr};

use http::{HeaderMap, Uri, header};
use troupe_config::is_plain_path;
use url::Url;

use crate::certificates::CertificateStore;

/// Where clients look for OAuth metadata of a path: in front of the path (RFC 9728 and RFC 8414, section 3.1).
const OAUTH_METADATA: [&str; 2] = [
    "/.well-known/oauth-protected-resource",
    "/.well-known/oauth-authorization-server",
];
/// Interfaces of other programs, whose configurations often end in a slash.
const CLIENT_INTERFACES: [&str; 3] = ["/mcp/", "/v0.1/", "/v1/"];

/// The addresses of this node.
#[derive(Debug, Clone)]
pub struct NodeAddress {
    public: Option<PublicUrl>,
    listen: SocketAddr,
    certificates: Option<CertificateStore>,
    has_container_network: bool,
}

/// `https://example.org/troupe`, and its parts.
#[derive(Debug, Clone)]
struct PublicUrl {
    /// Without a slash at the end.
    url: String,
    origin: String,
    host: String,
    /// `/troupe`; empty without a path.
    path: String,
}

/// The part of a site to which a browser sends a cookie.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CookieScope {
    /// With a slash at the end.
    pub path: String,
    /// Over HTTPS only.
    pub is_secure: bool,
}

impl NodeAddress {
    /// The addresses of a node that listens here, with its public address if it has one.
    pub fn new(public_url: Option<&Url>, listen: SocketAddr) -> Self {
        let public = public_url.map(|url| PublicUrl {
            url: url.as_str().trim_end_matches('/').to_owned(),
            origin: url.origin().ascii_serialization(),
            host: url.host_str().unwrap_or_default().to_owned(),
            path: url.path().trim_end_matches('/').to_owned(),
        });
        Self {
            public,
            listen,
            certificates: None,
            has_container_network: lan::has_container_network(),
        }
    }

    /// Addresses begin with `https://` where one of these certificates is valid.
    #[must_use]
    pub fn with_certificates(self, certificates: Option<CertificateStore>) -> Self {
        Self { certificates, ..self }
    }

    /// The host name of the public address.
    pub fn public_host(&self) -> Option<&str> {
        self.public.as_ref().map(|public| public.host.as_str())
    }

    /// The origin of the public address, as browsers write it.
    pub fn public_origin(&self) -> Option<&str> {
        self.public.as_ref().map(|public| public.origin.as_str())
    }

    /// The public address without a slash at the end.
    pub fn public_url(&self) -> Option<&str> {
        self.public.as_ref().map(|public| public.url.as_str())
    }

    /// The path of the public address without a slash at the end; empty if it has none.
    pub fn public_path(&self) -> &str {
        self.public.as_ref().map_or("", |public| &public.path)
    }

    /// The address for everyone, without a slash at the end: the public one, else one that works on other machines if any
    /// does. In a container with a network of its own it is the loopback address, which works on the container's host if the
    /// port is published there.
    pub fn url(&self) -> String {
        match (&self.public, &self.certificates) {
            (Some(public), _) => public.url.clone(),
            (None, Some(certificates)) => certificates.url(lan::reachable(self.listen)),
            (None, None) if self.has_container_network => self.local_url(),
            (None, None) => format!("http://{}", lan::reachable(self.listen)),
        }
    }

    /// The address for programs on this machine.
    pub fn local_url(&self) -> String {
        format!("http://{}", lan::local(self.listen))
    }

    /// The address for the sender of a request that has passed the host check, without a slash at the end.
    pub fn url_for(&self, headers: &HeaderMap) -> String {
        match host_in(headers) {
            Some(host) if self.is_only_local(host) => self.url(),
            _ => self.issuer_for(headers),
        }
    }

    /// The address of Troupe's own authorization server. Unlike [`Self::url_for`], it keeps a loopback address, because OAuth
    /// clients refuse metadata that names another address than they have used.
    pub fn issuer_for(&self, headers: &HeaderMap) -> String {
        match host_in(headers) {
            Some(host) if self.public.is_none() => {
                let scheme = self.scheme_for(headers);
                format!("{scheme}://{host}{}", forwarded_prefix(headers))
            }
            _ => self.url(),
        }
    }

    /// The scheme with which clients reach the node, or the proxy in front of it.
    pub fn scheme_for(&self, headers: &HeaderMap) -> &'static str {
        match &self.certificates {
            Some(_) => "https",
            None => forwarded_scheme(headers),
        }
    }

    /// The public path before the node's own paths in a response to this request: empty, or `/troupe`.
    pub fn path_for<'a>(&'a self, headers: &'a HeaderMap) -> &'a str {
        match &self.public {
            Some(public) => &public.path,
            None => forwarded_prefix(headers),
        }
    }

    /// Whether a host means this machine although the node has an address for others.
    fn is_only_local(&self, host: &str) -> bool {
        let is_local = |address: SocketAddr| address.ip().is_loopback() || address.ip().is_unspecified();
        let has_other = self.listen.ip().is_unspecified() || self.certificates.is_some();
        has_other && (host.starts_with("localhost") || host.parse().is_ok_and(is_local))
    }

    /// The part of the site to which the sender of this request returns a cookie. Browsers name the site in `Origin`, other
    /// clients only in `Host`.
    pub fn cookie_scope(&self, headers: &HeaderMap) -> CookieScope {
        let text = |name| headers.get(name)?.to_str().ok();
        let origin: Option<&str> = text(header::ORIGIN);
        let public_authority = self.public_origin().and_then(|origin| origin.split_once("://"));
        let is_public = match (origin, text(header::HOST)) {
            (Some(origin), _) => self.public_origin() == Some(origin),
            (None, Some(host)) => {
                public_authority.is_some_and(|(_, public)| public.eq_ignore_ascii_case(host))
            }
            (None, None) => false,
        };
        if is_public {
            return self.public_cookie_scope();
        }
        CookieScope {
            path: "/".to_owned(),
            is_secure: origin.is_some_and(|origin| origin.starts_with("https://")),
        }
    }

    /// Where a browser that uses the public address is to send a cookie.
    pub fn public_cookie_scope(&self) -> CookieScope {
        CookieScope {
            path: format!("{}/", self.public_path()),
            is_secure: self.public_url().is_some_and(|url| url.starts_with("https://")),
        }
    }

    /// The request's address without the path of the public address, and without a slash at the end where clients of
    /// other programs write one; nothing if it stays as it is.
    pub fn without_path(&self, uri: &Uri) -> Option<Uri> {
        let path = self.own_path(uri.path())?;
        let text = match uri.query() {
            Some(query) => format!("{path}?{query}"),
            None => path.into_owned(),
        };
        let mut parts = uri.clone().into_parts();
        parts.path_and_query = Some(text.parse().ok()?);
        Uri::from_parts(parts).ok()
    }

    fn own_path<'p>(&self, path: &'p str) -> Option<Cow<'p, str>> {
        let own = self.below_public_path(path);
        let known = own.as_deref().unwrap_or(path);
        let has_slash =
            known.ends_with('/') && CLIENT_INTERFACES.iter().any(|begin| known.starts_with(begin));
        let shorter = if has_slash {
            known.trim_end_matches('/')
        } else {
            known
        };
        let shorter = without_appended_mcp(shorter).unwrap_or(shorter);
        if shorter.len() < known.len() {
            return Some(shorter.to_owned().into());
        }
        own
    }

    fn below_public_path<'p>(&self, path: &'p str) -> Option<Cow<'p, str>> {
        let prefix = self.public_path();
        if prefix.is_empty() {
            return None;
        }
        for metadata in OAUTH_METADATA {
            if let Some(of_part) = path.strip_prefix(metadata) {
                let part = of_part.strip_prefix(prefix).filter(|part| is_whole(part))?;
                return Some(format!("{metadata}{part}").into());
            }
        }
        // `/troupe` without a slash stays: the UI sends the browser on to `/troupe/`.
        let own = path.strip_prefix(prefix)?;
        own.starts_with('/').then_some(own.into())
    }
}

/// An MCP address without the `/mcp` that some clients append to every address of a server.
pub(crate) fn without_appended_mcp(path: &str) -> Option<&str> {
    let address = path.strip_suffix("/mcp")?;
    let below = address.strip_prefix("/mcp")?;
    let is_one_server = |prefix| {
        below
            .strip_prefix(prefix)
            .is_some_and(|name: &str| !name.is_empty() && !name.contains('/'))
    };
    (below.is_empty() || is_one_server("/servers/") || is_one_server("/virtual/")).then_some(address)
}

/// The link that opens the UI at this address of the node and signs in with this code.
pub fn login_url(address: &str, code: &str) -> String {
    format!("{address}/#/login?code={code}")
}

/// Whether a rest begins where a part of the path ends.
fn is_whole(rest: &str) -> bool {
    rest.is_empty() || rest.starts_with('/')
}

fn host_in(headers: &HeaderMap) -> Option<&str> {
    headers.get(header::HOST)?.to_str().ok()
}

fn forwarded_scheme(headers: &HeaderMap) -> &'static str {
    let schemes = headers
        .get("x-forwarded-proto")
        .and_then(|schemes| schemes.to_str().ok());
    // With several proxies, the client's scheme comes first.
    let scheme = schemes.and_then(|schemes| schemes.split(',').next());
    match scheme {
        Some(scheme) if scheme.trim().eq_ignore_ascii_case("https") => "https",
        _ => "http",
    }
}

/// Only a plain path: the text becomes part of addresses that browsers follow.
fn forwarded_prefix(headers: &HeaderMap) -> &str {
    let prefix = headers
        .get("x-forwarded-prefix")
        .and_then(|prefix| prefix.to_str().ok());
    let prefix = prefix.map(|prefix| prefix.trim_end_matches('/'));
    prefix.filter(|prefix| is_plain_path(prefix)).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn address(public_url: &str, listen: &str) -> NodeAddress {
        NodeAddress::new(Url::parse(public_url).ok().as_ref(), listen.parse().unwrap())
    }

    fn headers(headers: &[(&'static str, &str)]) -> HeaderMap {
        let headers = headers.iter();
        headers
            .map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap()))
            .collect()
    }

    #[test]
    fn the_public_path_is_removed_if_the_proxy_passes_it_on() {
        let address = address("https://example.org/apps/troupe/", "127.0.0.1:7500");
        for (sent, own) in [
            ("/apps/troupe/", "/"),
            ("/apps/troupe/mcp", "/mcp"),
            ("/apps/troupe/mcp/sse?x=1", "/mcp/sse?x=1"),
            ("/apps/troupe", "/apps/troupe"),
            ("/apps/troupes/mcp", "/apps/troupes/mcp"),
            (
                "/.well-known/oauth-authorization-server/apps/troupe",
                "/.well-known/oauth-authorization-server",
            ),
            ("/mcp", "/mcp"),
            (
                "/.well-known/oauth-protected-resource/apps/troupe/mcp",
                "/.well-known/oauth-protected-resource/mcp",
            ),
            (
                "/.well-known/oauth-protected-resource/apps/troupe",
                "/.well-known/oauth-protected-resource",
            ),
        ] {
            let sent: Uri = sent.parse().unwrap();
            assert_eq!(address.without_path(&sent).unwrap_or(sent), own);
        }
    }

    #[test]
    fn client_interfaces_accept_what_clients_append() {
        let address = address("", "127.0.0.1:7500");
        for (sent, own) in [
            ("/mcp/", Some("/mcp")),
            ("/mcp/servers/time/?a=b/", Some("/mcp/servers/time?a=b/")),
            ("/v0.1/servers/", Some("/v0.1/servers")),
            ("/mcp/mcp", Some("/mcp")),
            ("/mcp/servers/time/mcp/", Some("/mcp/servers/time")),
            ("/mcp/servers/mcp", None),
            ("/mcp", None),
            ("/", None),
            ("/api/v1/records/a/", None),
        ] {
            let own: Option<Uri> = own.map(|own| own.parse().unwrap());
            assert_eq!(address.without_path(&sent.parse().unwrap()), own, "{sent}");
        }
    }

    #[test]
    fn addresses_come_from_the_setting_or_from_the_request() {
        let of_proxy = headers(&[
            ("host", "example.org"),
            ("x-forwarded-proto", "https"),
            ("x-forwarded-prefix", "/tools/"),
        ]);
        let set = address("https://troupe.example.org/", "127.0.0.1:7500");
        assert_eq!(set.url_for(&of_proxy), "https://troupe.example.org");
        assert_eq!(set.path_for(&of_proxy), "");
        let unset = address("", "127.0.0.1:7500");
        assert_eq!(unset.url_for(&of_proxy), "https://example.org/tools");
        assert_eq!(unset.path_for(&of_proxy), "/tools");
        assert_eq!(unset.url(), "http://127.0.0.1:7500");
        for forged in ["//evil.example", "/a/../b", "/a b", "/a;b", "a"] {
            let headers = headers(&[("host", "example.org"), ("x-forwarded-prefix", forged)]);
            assert_eq!(unset.url_for(&headers), "http://example.org", "{forged}");
        }
    }

    #[test]
    fn a_node_that_listens_everywhere_is_not_named_by_a_loopback_address() {
        let address = address("", "0.0.0.0:7500");
        assert_eq!(address.local_url(), "http://127.0.0.1:7500");
        assert!(!address.url().contains("0.0.0.0"));
        for host in ["127.0.0.1:7500", "localhost:7500"] {
            assert_eq!(address.url_for(&headers(&[("host", host)])), address.url());
        }
        let by_name = headers(&[("host", "192.0.2.7:7500")]);
        assert_eq!(address.url_for(&by_name), "http://192.0.2.7:7500");
    }

    #[test]
    fn a_container_is_not_named_by_its_own_ip_address() {
        let in_container = |public_url: &str| NodeAddress {
            has_container_network: true,
            ..address(public_url, "0.0.0.0:7500")
        };
        let of_command = headers(&[("host", "127.0.0.1:7500")]);
        let unset = in_container("");
        assert_eq!(unset.url(), "http://127.0.0.1:7500");
        assert_eq!(unset.url_for(&of_command), "http://127.0.0.1:7500");
        let set = in_container("https://troupe.example.org/");
        assert_eq!(set.url_for(&of_command), "https://troupe.example.org");
    }

    #[test]
    fn cookies_are_for_the_site_that_the_browser_shows() {
        let address = address("https://example.org/troupe", "127.0.0.1:7500");
        let scope = |origin| address.cookie_scope(&headers(&[("origin", origin)]));
        let expected = |path: &str, is_secure| CookieScope {
            path: path.to_owned(),
            is_secure,
        };
        assert_eq!(scope("https://example.org"), expected("/troupe/", true));
        assert_eq!(scope("http://127.0.0.1:7500"), expected("/", false));
        assert_eq!(scope("https://other.example"), expected("/", true));
        let without_origin = |host| address.cookie_scope(&headers(&[("host", host)]));
        assert_eq!(without_origin("example.org"), expected("/troupe/", true));
        assert_eq!(without_origin("127.0.0.1:7500"), expected("/", false));
    }
}
