//! The certificate in use. New connections take it from here, so a replacement interrupts no connection.
//!
//! # Layout
//! - `certificate`: a certificate chain with its private key
//! - `files`: certificate files, and the actor that reloads them after a change

mod certificate;
mod files;

use std::{fmt, net::SocketAddr, sync::Arc};

use jiff::{SignedDuration, Timestamp};
use parking_lot::RwLock;
use rustls::{
    server::{ClientHello, ResolvesServerCert},
    sign::CertifiedKey,
};
use secrecy::{ExposeSecret, SecretString};
use troupe_certificates::{CertificateTarget, Challenges};
use troupe_protocol::api::{CertificateStatus, Remedy, Severity, Warning, WarningCode, WarningScope};
use troupe_runtime::clock;

use certificate::challenge_key;
pub use certificate::{Certificate, CertificateError};
pub use files::{CertificateFiles, child};

/// Warn at the latest this long before the certificate expires…
const EXPIRY_WARNING_MAX: SignedDuration = SignedDuration::from_hours(14 * 24);
/// … and for short-lived certificates in the last part of their validity.
const EXPIRY_WARNING_PART: i32 = 5;

/// Shared by all connections; cheap to clone.
#[derive(Clone, Default)]
pub struct CertificateStore(Arc<RwLock<CertificateState>>);

#[derive(Default)]
struct CertificateState {
    current: Option<Arc<Certificate>>,
    /// Why there is no newer certificate.
    failure: Option<String>,
    /// Present if an authority issues the certificate.
    acme: Option<Acme>,
}

#[derive(Clone)]
struct Acme {
    hosts: Vec<String>,
    challenges: Challenges,
}

impl CertificateStore {
    /// For a certificate that an authority issues for these hosts.
    pub fn with_authority(hosts: Vec<String>, challenges: Challenges) -> Self {
        Self(Arc::new(RwLock::new(CertificateState {
            acme: Some(Acme { hosts, challenges }),
            ..CertificateState::default()
        })))
    }

    /// The answer to an authority's HTTP request at this path.
    pub fn challenge_answer(&self, path: &str) -> Option<String> {
        let token = path.strip_prefix("/.well-known/acme-challenge/")?;
        let acme = self.0.read().acme.clone()?;
        acme.challenges.http_answer(token)
    }

    /// Whether an authority issues the certificate.
    pub fn has_authority(&self) -> bool {
        self.0.read().acme.is_some()
    }

    /// Uses a certificate for all new connections. Returns whether it is another one than before.
    ///
    /// # Errors
    /// When it has expired and the one in use has not.
    pub fn install(&self, certificate: Certificate, now: Timestamp) -> Result<bool, CertificateError> {
        let mut state = self.0.write();
        let is_valid = |current: &Arc<Certificate>| current.expires_at > now;
        if certificate.expires_at <= now && state.current.as_ref().is_some_and(is_valid) {
            return Err(CertificateError::Expired(certificate.expires_at));
        }
        let is_same = |current: &Arc<Certificate>| current.key.cert == certificate.key.cert;
        let is_new = !state.current.as_ref().is_some_and(is_same);
        state.current = Some(Arc::new(certificate));
        state.failure = None;
        Ok(is_new)
    }

    /// Records why a replacement was refused.
    pub fn report(&self, failure: String) {
        self.0.write().failure = Some(failure);
    }

    /// Whether this host name or address belongs to the certificate in use, or to the one that was ordered.
    pub fn covers(&self, host: &str) -> bool {
        let (current, acme) = {
            let state = self.0.read();
            (state.current.clone(), state.acme.clone())
        };
        let is_ordered = |acme: Acme| {
            acme.hosts
                .iter()
                .any(|ordered| ordered.eq_ignore_ascii_case(host))
        };
        acme.is_some_and(is_ordered) || current.is_some_and(|certificate| certificate.covers(host))
    }

    /// The address of a port with this certificate that browsers accept without a warning.
    pub fn url(&self, listen: SocketAddr) -> String {
        let names = {
            let state = self.0.read();
            let current = state.current.as_ref().map(|current| current.names.clone());
            let ordered = || Some(state.acme.as_ref()?.hosts.clone());
            current.or_else(ordered).unwrap_or_default()
        };
        let host = if self.covers(&listen.ip().to_string()) {
            listen.to_string()
        } else if !listen.ip().is_loopback() {
            let name = names.iter().find(|name| !name.starts_with('*'));
            name.map_or(listen.to_string(), |name| format!("{name}:{}", listen.port()))
        } else if self.covers("localhost") {
            format!("localhost:{}", listen.port())
        } else {
            return format!("http://{listen}"); // the machine itself may use plain HTTP
        };
        format!("https://{}", host.strip_suffix(":443").unwrap_or(&host))
    }

    /// The state for people and monitoring.
    pub fn status(&self) -> CertificateStatus {
        let state = self.0.read();
        let current = state.current.as_ref();
        CertificateStatus {
            names: current.map(|current| current.names.clone()).unwrap_or_default(),
            expires_at: current.map(|current| current.expires_at.into()),
            failure: state.failure.clone(),
        }
    }

    /// Problems that need attention.
    pub fn warnings(&self, now: Timestamp) -> Vec<Warning> {
        let state = self.0.read();
        let warning = |code: WarningCode, severity, text: String| {
            let remedy = Remedy::manual(
                "Replace certificate",
                "replace the certificate, or correct [edge.tls]",
            );
            Warning::new(code, WarningScope::Node, "The certificate needs renewal", text)
                .with_severity(severity)
                .with_remedy(remedy)
        };
        let refused = state.failure.as_ref().map(|failure| {
            let text = format!("the TLS certificate was not renewed ({failure})");
            warning(WarningCode::CertificateFailed, Severity::Warning, text)
        });
        let expiry = state.current.as_ref().and_then(|current| {
            let left = current.expires_at.duration_since(now);
            let lifetime = current.expires_at.duration_since(current.valid_from);
            if left <= SignedDuration::ZERO {
                let text = "the TLS certificate has expired".to_owned();
                return Some(warning(WarningCode::CertificateExpired, Severity::Error, text));
            }
            let is_soon = left < EXPIRY_WARNING_MAX.min(lifetime / EXPIRY_WARNING_PART);
            let text = format!(
                "the TLS certificate expires in {} d {} h",
                left.as_hours() / 24,
                left.as_hours() % 24
            );
            is_soon.then(|| warning(WarningCode::CertificateExpires, Severity::Warning, text))
        });
        refused.into_iter().chain(expiry).collect()
    }
}

impl CertificateTarget for CertificateStore {
    fn install(&self, chain: &str, key: &SecretString) -> Result<(), String> {
        let certificate = Certificate::from_pem(chain.as_bytes(), key.expose_secret().as_bytes());
        let installed = certificate.and_then(|certificate| self.install(certificate, clock::precise()));
        installed.map(drop).map_err(|error| error.to_string())
    }

    fn report(&self, failure: String) {
        self.report(failure);
    }
}

impl ResolvesServerCert for CertificateStore {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let mut protocols = hello.alpn().into_iter().flatten();
        if protocols.any(|protocol| protocol == ACME_CHALLENGE) {
            let acme = self.0.read().acme.clone()?;
            let (certificate, key) = acme.challenges.tls_answer(hello.server_name()?)?;
            return challenge_key(certificate.as_bytes(), key.as_bytes());
        }
        let state = self.0.read();
        state.current.as_ref().map(|current| Arc::clone(&current.key))
    }
}

impl fmt::Debug for CertificateStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("CertificateStore").field(&self.status()).finish()
    }
}

/// Spoken by authorities that verify a host name (RFC 8737).
pub(crate) const ACME_CHALLENGE: &[u8] = b"acme-tls/1";

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::certificate::tests::pair;
    use super::*;

    fn certificate() -> Certificate {
        let (chain, key) = pair(&["a.example.org"]);
        Certificate::from_pem(chain.as_bytes(), key.as_bytes()).unwrap()
    }

    #[test]
    fn an_expired_replacement_is_refused() {
        let store = CertificateStore::default();
        let now = clock::precise();
        store.install(certificate(), now).unwrap();
        let expired = Certificate {
            expires_at: now - SignedDuration::from_hours(1),
            ..certificate()
        };
        let refused = store.install(expired, now).unwrap_err();
        assert!(matches!(refused, CertificateError::Expired(_)));
        assert!(store.covers("a.example.org") && !store.covers("b.example.org"));
    }

    #[test]
    fn addresses_use_a_name_of_the_certificate() {
        let url = |names: &[&str], listen: &str| {
            let (chain, key) = pair(names);
            let certificate = Certificate::from_pem(chain.as_bytes(), key.as_bytes()).unwrap();
            let store = CertificateStore::default();
            store.install(certificate, clock::precise()).unwrap();
            store.url(listen.parse().unwrap())
        };
        let name = ["*.example.org", "a.example.org"];
        assert_eq!(url(&name, "0.0.0.0:443"), "https://a.example.org");
        assert_eq!(url(&name, "0.0.0.0:7500"), "https://a.example.org:7500");
        assert_eq!(url(&name, "127.0.0.1:7500"), "http://127.0.0.1:7500");
        assert_eq!(url(&["localhost"], "127.0.0.1:7500"), "https://localhost:7500");
        assert_eq!(url(&["192.0.2.7"], "192.0.2.7:7500"), "https://192.0.2.7:7500");
    }

    #[test]
    fn warnings_name_expiry_and_refusals() {
        let store = CertificateStore::default();
        let now = clock::precise();
        let days = |days: i64| SignedDuration::from_hours(24 * days);
        let expected = [
            (15, 90, ""),
            (13, 90, "certificate_expires"),
            (2, 6, ""),
            (1, 6, "certificate_expires"),
        ];
        for (left, lifetime, code) in expected {
            let expires_at = now + days(left);
            let certificate = Certificate {
                valid_from: expires_at - days(lifetime),
                expires_at,
                ..certificate()
            };
            store.install(certificate, now).unwrap();
            let codes: String = store
                .warnings(now)
                .into_iter()
                .map(|warning| warning.code.to_string())
                .collect();
            assert_eq!(codes, code, "{left} of {lifetime} days");
        }
        let later = now + days(2);
        assert_eq!(store.warnings(later)[0].code.as_str(), "certificate_expired");
        store.report("the private key does not belong to the certificate".to_owned());
        assert_eq!(store.warnings(now)[0].code.as_str(), "certificate_failed");
        store.install(certificate(), now).unwrap();
        assert!(store.warnings(now).is_empty());
    }
}
