//! A certificate chain with its private key.

use std::{net::IpAddr, sync::Arc};

use jiff::Timestamp;
use rustls::{
    Error, InconsistentKeys,
    client::verify_server_name,
    crypto::aws_lc_rs,
    pki_types::{CertificateDer, PrivateKeyDer, ServerName, pem::PemObject},
    server::ParsedCertificate,
    sign::CertifiedKey,
};
use x509_parser::{extensions::GeneralName, parse_x509_certificate};

/// Why a certificate cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CertificateError {
    /// The text contains no certificate.
    #[error("no certificate found; expected PEM text with -----BEGIN CERTIFICATE-----")]
    NoCertificate,
    /// The text contains no private key.
    #[error("no private key found; expected PEM text with -----BEGIN PRIVATE KEY-----, without a passphrase")]
    NoKey,
    /// Certificate and key belong to different pairs.
    #[error("the private key does not belong to the certificate")]
    KeyMismatch,
    /// The certificate is damaged or of an unsupported kind.
    #[error("the certificate is damaged or not supported ({0})")]
    Unusable(String),
    /// The certificate has expired, and the one in use has not.
    #[error("the certificate expired at {0}; replace the certificate")]
    Expired(Timestamp),
}

/// A certificate chain with its private key, ready for use.
#[derive(Debug)]
pub struct Certificate {
    pub key: Arc<CertifiedKey>,
    /// Host names and addresses for which the certificate is valid.
    pub names: Vec<String>,
    pub valid_from: Timestamp,
    pub expires_at: Timestamp,
}

impl Certificate {
    /// Reads a certificate chain and a private key in PEM format.
    ///
    /// # Errors
    /// When one is missing or damaged, or when they do not belong together.
    pub fn from_pem(chain: &[u8], key: &[u8]) -> Result<Self, CertificateError> {
        let chain: Vec<CertificateDer<'static>> = CertificateDer::pem_slice_iter(chain)
            .collect::<Result<_, _>>()
            .map_err(|error| CertificateError::Unusable(error.to_string()))?;
        let first = chain.first().ok_or(CertificateError::NoCertificate)?;
        let (names, valid_from, expires_at) = describe(first)?;
        let key = PrivateKeyDer::from_pem_slice(key).map_err(|_| CertificateError::NoKey)?;
        let key = CertifiedKey::from_der(chain, key, &aws_lc_rs::default_provider());
        let key = key.map_err(|error| match error {
            Error::InconsistentKeys(InconsistentKeys::KeyMismatch) => CertificateError::KeyMismatch,
            error => CertificateError::Unusable(error.to_string()),
        })?;
        Ok(Self {
            key: Arc::new(key),
            names,
            valid_from,
            expires_at,
        })
    }

    /// Whether the certificate is valid for this host name or address.
    pub fn covers(&self, host: &str) -> bool {
        let Ok(name) = ServerName::try_from(host.trim_matches(['[', ']'])) else {
            return false;
        };
        let Some(certificate) = self.key.cert.first() else {
            return false;
        };
        let parsed = ParsedCertificate::try_from(certificate);
        parsed.is_ok_and(|certificate| verify_server_name(&certificate, &name).is_ok())
    }
}

/// Certificate and key that answer an authority (RFC 8737). Not compared with each other: rustls refuses to read this
/// certificate, because its ACME extension is critical.
pub fn challenge_key(certificate: &[u8], key: &[u8]) -> Option<Arc<CertifiedKey>> {
    let certificate = CertificateDer::from_pem_slice(certificate).ok()?;
    let key = PrivateKeyDer::from_pem_slice(key).ok()?;
    let key = aws_lc_rs::default_provider()
        .key_provider
        .load_private_key(key)
        .ok()?;
    Some(Arc::new(CertifiedKey::new(vec![certificate], key)))
}

fn describe(
    certificate: &CertificateDer<'_>,
) -> Result<(Vec<String>, Timestamp, Timestamp), CertificateError> {
    let unusable = |error: String| CertificateError::Unusable(error);
    let (_, parsed) = parse_x509_certificate(certificate).map_err(|error| unusable(error.to_string()))?;
    let names = parsed
        .subject_alternative_name()
        .map_err(|error| unusable(error.to_string()))?
        .map(|names| names.value.general_names.iter().filter_map(name).collect())
        .unwrap_or_default();
    let time = |seconds: i64| Timestamp::from_second(seconds).map_err(|error| unusable(error.to_string()));
    let validity = parsed.validity();
    let valid_from = time(validity.not_before.timestamp())?;
    let expires_at = time(validity.not_after.timestamp())?;
    Ok((names, valid_from, expires_at))
}

fn name(name: &GeneralName<'_>) -> Option<String> {
    match name {
        GeneralName::DNSName(name) => Some((*name).to_owned()),
        GeneralName::IPAddress(bytes) => {
            let version_4 = <[u8; 4]>::try_from(*bytes).map(IpAddr::from);
            let address = version_4.or_else(|_| <[u8; 16]>::try_from(*bytes).map(IpAddr::from));
            address.ok().map(|address| address.to_string())
        }
        _ => None,
    }
}

#[cfg(test)]
pub(super) mod tests {
    #![allow(clippy::unwrap_used)]
    use rcgen::{CertificateParams, CustomExtension, KeyPair};

    use super::*;

    /// Certificate and key in PEM format.
    pub fn pair(names: &[&str]) -> (String, String) {
        let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
        let key = KeyPair::generate().unwrap();
        let certificate = CertificateParams::new(names).unwrap().self_signed(&key).unwrap();
        (certificate.pem(), key.serialize_pem())
    }

    #[test]
    fn a_pair_is_read_with_its_names() {
        let (chain, key) = pair(&["troupe.example.org", "*.example.com", "192.0.2.7"]);
        let certificate = Certificate::from_pem(chain.as_bytes(), key.as_bytes()).unwrap();
        assert_eq!(
            certificate.names,
            ["troupe.example.org", "*.example.com", "192.0.2.7"]
        );
        assert!(certificate.valid_from < certificate.expires_at);
        for (host, is_covered) in [
            ("troupe.example.org", true),
            ("a.example.com", true),
            ("192.0.2.7", true),
            ("example.com", false),
            ("evil.example", false),
            ("", false),
        ] {
            assert_eq!(certificate.covers(host), is_covered, "{host}");
        }
    }

    #[test]
    fn answers_to_authorities_can_be_used() {
        let mut answer = CertificateParams::new(vec!["a.example.org".to_owned()]).unwrap();
        answer.custom_extensions = vec![CustomExtension::new_acme_identifier(&[7; 32])];
        let key = KeyPair::generate().unwrap();
        let answer = answer.self_signed(&key).unwrap().pem();
        assert!(challenge_key(answer.as_bytes(), key.serialize_pem().as_bytes()).is_some());
    }

    #[test]
    fn bad_pairs_are_refused_with_the_reason() {
        let (chain, key) = pair(&["a.example.org"]);
        let (_, other_key) = pair(&["a.example.org"]);
        let read = |chain: &str, key: &str| {
            let read = Certificate::from_pem(chain.as_bytes(), key.as_bytes());
            read.map(drop).unwrap_err()
        };
        assert_eq!(read("", &key), CertificateError::NoCertificate);
        assert_eq!(read(&key, &key), CertificateError::NoCertificate);
        assert_eq!(read(&chain, &chain), CertificateError::NoKey);
        assert_eq!(read(&chain, &other_key), CertificateError::KeyMismatch);
        let damaged = chain.replacen("MII", "AII", 1);
        assert!(matches!(read(&damaged, &key), CertificateError::Unusable(_)));
        let cut_off = &chain[..chain.len() / 2];
        assert!(read(cut_off, &key).to_string().contains("certificate"));
    }
}
