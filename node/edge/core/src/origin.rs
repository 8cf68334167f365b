//! Checks `Host` and `Origin` against DNS rebinding and cross-site requests.
//!
//! A web page of another site can make a browser send requests here, and with a name of its own that resolves to
//! 127.0.0.1 it can even read the answers. So `Host` must be a name of this node, and `Origin`, where a browser sends
//! one, must be the node's own or listed. The headers of a reverse proxy (`X-Forwarded-Host` and similar) play no part: any
//! client can send them.

use std::net::{IpAddr, SocketAddr};

use http::{HeaderMap, Uri, header, uri::Authority};
use troupe_protocol::error::Code;

use crate::address::NodeAddress;
use crate::certificates::CertificateStore;
use crate::problem::{ApiError, ApiResult};

/// The names this node answers to and the origins that may call it.
#[derive(Debug, Clone)]
pub struct OriginPolicy {
    listen: SocketAddr,
    /// As clients write it in `Host`.
    describe_listen: String,
    hosts_allowed: Vec<String>,
    origins_allowed: Vec<String>,
    public_origin: Option<String>,
    certificates: Option<CertificateStore>,
}

impl OriginPolicy {
    /// The hosts and origins of the settings, and those of the public address.
    pub fn new(
        listen: SocketAddr,
        address: &NodeAddress,
        hosts_allowed: &[String],
        origins_allowed: &[String],
    ) -> Self {
        let with = |texts: &[String], public: Option<&str>| -> Vec<String> {
            let texts = texts.iter().map(String::as_str).chain(public);
            texts
                .map(|text| text.trim_end_matches('/').to_ascii_lowercase())
                .collect()
        };
        Self {
            listen,
            describe_listen: listen.to_string(),
            hosts_allowed: with(hosts_allowed, address.public_host()),
            origins_allowed: with(origins_allowed, address.public_origin()),
            public_origin: address.public_origin().map(str::to_owned),
            certificates: None,
        }
    }

    /// Also answers to the names of the TLS certificate.
    #[must_use]
    pub fn with_certificates(self, certificates: Option<CertificateStore>) -> Self {
        Self { certificates, ..self }
    }

    /// Lets a request pass or says which header is foreign.
    ///
    /// # Errors
    /// `ForeignOrigin` (403).
    pub fn check(&self, headers: &HeaderMap, uri: &Uri) -> ApiResult<()> {
        if self.is_plainly_ours(headers) {
            return Ok(());
        }
        let host = self.check_host(headers, uri)?;
        let Some(origin) = headers.get(header::ORIGIN) else {
            return Ok(());
        };
        let origin = origin.to_str().unwrap_or("(unreadable)");
        if self.is_own_origin(origin, &host) || self.is_listed_origin(origin) {
            return Ok(());
        }
        let detail = format!(
            "Origin {origin:?} is not allowed. To allow this origin, add it to edge.origins_allowed in \
             cluster.toml"
        );
        Err(ApiError::new(Code::ForeignOrigin, detail))
    }

    /// Most requests come from programs and name the exact address at which the node listens.
    fn is_plainly_ours(&self, headers: &HeaderMap) -> bool {
        let mut hosts = headers.get_all(header::HOST).iter();
        let is_own = hosts
            .next()
            .is_some_and(|host| host == self.describe_listen.as_str());
        is_own && hosts.next().is_none() && !headers.contains_key(header::ORIGIN)
    }

    /// Checks `Host` alone, for answers that pages of every origin may read. Returns the host as the client wrote it.
    ///
    /// # Errors
    /// `ForeignOrigin` (403).
    pub fn check_host(&self, headers: &HeaderMap, uri: &Uri) -> ApiResult<String> {
        let foreign = |host: &str| {
            let detail = format!(
                "Host {host:?} is not allowed. To allow this host, add it to edge.hosts_allowed in \
                 cluster.toml"
            );
            ApiError::new(Code::ForeignOrigin, detail)
        };
        let unusable = || {
            let detail = "the request must have exactly one Host header with a valid host";
            ApiError::new(Code::ForeignOrigin, detail)
        };
        let mut given = headers.get_all(header::HOST).iter();
        let host = match (given.next(), given.next(), uri.authority()) {
            (Some(host), None, _) => host.to_str().map_err(|_| unusable())?.to_ascii_lowercase(),
            (None, _, Some(authority)) => authority.as_str().to_ascii_lowercase(),
            (None, _, None) | (Some(_), Some(_), _) => return Err(unusable()),
        };
        let authority: Authority = host.parse().map_err(|_| foreign(&host))?;
        let is_ours = !host.contains('@') && self.goes_by(authority.host(), &host);
        if is_ours { Ok(host) } else { Err(foreign(&host)) }
    }

    /// `name` is the host without its port, `host` with it.
    fn goes_by(&self, name: &str, host: &str) -> bool {
        if name == "localhost"
            || self
                .hosts_allowed
                .iter()
                .any(|allowed| allowed == name || allowed == host)
        {
            return true;
        }
        // DNS cannot rebind an IP address, so every address at which the node may listen is accepted.
        let address: Option<IpAddr> = name.trim_matches(['[', ']']).parse().ok();
        let is_own_address = address.is_some_and(|address| {
            address.is_loopback() || address == self.listen.ip() || self.listen.ip().is_unspecified()
        });
        is_own_address
            || self
                .certificates
                .as_ref()
                .is_some_and(|certificates| certificates.covers(name))
    }

    /// Whether a request that has passed [`Self::check`] comes from a page that only `edge.origins_allowed` admits.
    pub fn is_from_other_origin(&self, headers: &HeaderMap) -> bool {
        let text = |name| headers.get(name)?.to_str().ok();
        let host: &str = text(header::HOST).unwrap_or_default();
        text(header::ORIGIN).is_some_and(|origin| !self.is_own_origin(origin, &host.to_ascii_lowercase()))
    }

    fn is_own_origin(&self, origin: &str, host: &str) -> bool {
        let lower = origin.to_ascii_lowercase();
        let same_as_host = lower == format!("http://{host}") || lower == format!("https://{host}");
        same_as_host || self.public_origin.as_ref() == Some(&lower)
    }

    /// Whether the settings list this origin.
    pub fn is_listed_origin(&self, origin: &str) -> bool {
        let mut listed = self.origins_allowed.iter();
        listed.any(|listed| listed.eq_ignore_ascii_case(origin))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn check(listen: &str, headers: &[(&'static str, &str)]) -> bool {
        let listen = listen.parse().unwrap();
        let public_url = "https://Example.org:8443/troupe/".parse().unwrap();
        let neighbourhood = OriginPolicy::new(
            listen,
            &NodeAddress::new(Some(&public_url), listen),
            &["Troupe.example.org".to_owned()],
            &["https://troupe.example.org/".to_owned()],
        );
        let headers: HeaderMap = headers
            .iter()
            .map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap()))
            .collect();
        neighbourhood.check(&headers, &Uri::from_static("/")).is_ok()
    }

    #[test]
    fn the_nodes_own_names_pass_and_foreign_ones_do_not() {
        let local = "127.0.0.1:7500";
        for own in [
            "127.0.0.1:7500",
            "localhost:7500",
            "LOCALHOST",
            "[::1]:7500",
            "troupe.example.org",
            "example.org:8443",
            "example.org",
        ] {
            assert!(check(local, &[("host", own)]), "{own} was refused");
        }
        for foreign in [
            "evil.example",
            "127.0.0.1.evil.example",
            "192.168.1.7:7500",
            "a@localhost",
            "",
            "localhost.evil",
        ] {
            assert!(!check(local, &[("host", foreign)]), "{foreign:?} passed");
        }
        assert!(!check(local, &[]));
        assert!(check("0.0.0.0:7500", &[("host", "192.168.1.7:7500")]));
        assert!(!check("0.0.0.0:7500", &[("host", "evil.example")]));
    }

    #[test]
    fn an_origin_must_be_the_host_or_listed() {
        let local = "127.0.0.1:7500";
        let host = ("host", "localhost:7500");
        assert!(check(local, &[host, ("origin", "http://localhost:7500")]));
        assert!(check(local, &[host, ("origin", "https://troupe.example.org")]));
        assert!(check(local, &[host, ("origin", "https://example.org:8443")]));
        for foreign in [
            "http://localhost:3000",
            "http://evil.example",
            "null",
            "http://localhost:7500.evil.example",
        ] {
            assert!(!check(local, &[host, ("origin", foreign)]), "{foreign:?} passed");
        }
    }
}
