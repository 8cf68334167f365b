//! Certificates that are trusted for one server, beside those that the machine trusts.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::aws_lc_rs::default_provider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use rustls_platform_verifier::Verifier;

const PEM_BYTES_MAX: usize = 32 * 1024;

/// The error follows the name of the field.
pub fn certificates_in(pem: &str) -> Result<Vec<CertificateDer<'static>>, String> {
    if pem.len() > PEM_BYTES_MAX {
        return Err(format!(
            "has {} bytes; the limit is {PEM_BYTES_MAX}. Keep only the certificates that this server needs",
            pem.len()
        ));
    }
    if pem.contains("PRIVATE KEY-----") {
        return Err("contains a private key; keep only the certificates".to_owned());
    }
    let is_valid = |certificate: &CertificateDer<'_>| RootCertStore::empty().add(certificate.clone()).is_ok();
    let read: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem.as_bytes()).collect();
    let read = read
        .ok()
        .filter(|all| !all.is_empty() && all.iter().all(is_valid));
    read.ok_or_else(|| {
        "must be certificates in PEM format, which begin with -----BEGIN CERTIFICATE-----".to_owned()
    })
}

pub fn verifier(pem: &str) -> Result<Arc<dyn ServerCertVerifier>, String> {
    let given = certificates_in(pem).map_err(|detail| format!("`ca_certificate` {detail}"))?;
    let with_roots = Verifier::new_with_extra_roots(given.clone(), Arc::new(default_provider()));
    Ok(Arc::new(GivenCertificates {
        with_roots: with_roots.map_err(|error| error.to_string())?,
        given,
    }))
}

pub(super) fn client_config(pem: &str) -> Result<ClientConfig, String> {
    let builder = ClientConfig::builder_with_provider(Arc::new(default_provider()))
        .with_safe_default_protocol_versions();
    let builder = builder.map_err(|error| error.to_string())?.dangerous();
    let mut config = builder
        .with_custom_certificate_verifier(verifier(pem)?)
        .with_no_client_auth();
    config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
    Ok(config)
}

#[derive(Debug)]
struct GivenCertificates {
    with_roots: Verifier,
    given: Vec<CertificateDer<'static>>,
}

impl ServerCertVerifier for GivenCertificates {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        // The very certificate identifies the server. `openssl req -x509` marks it as an authority, which WebPKI refuses for a server.
        let is_current =
            || x509_parser::parse_x509_certificate(own).is_ok_and(|(_, own)| own.validity().is_valid());
        if self.given.contains(own) && is_current() {
            return Ok(ServerCertVerified::assertion());
        }
        self.with_roots.verify_server_cert(own, chain, name, ocsp, now)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.with_roots
            .verify_tls12_signature(message, certificate, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.with_roots
            .verify_tls13_signature(message, certificate, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.with_roots.supported_verify_schemes()
    }
}
