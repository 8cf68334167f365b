//! TLS on the port for people and clients.
//!
//! The port also accepts plain HTTP: commands, health checks and local proxies on the same machine keep working, whatever
//! the state of the certificate. Requests from other machines are redirected to HTTPS or refused.
//!
//! # Layout
//! - here: TLS settings;
//! - `connection`: handshake and choice of protocol; `http2`: HTTP/2; `plain_http`: answers to plain HTTP.

mod connection;
mod http2;
pub mod plain_http;

use std::sync::Arc;

use rustls::{ServerConfig, crypto::aws_lc_rs};
use tokio_rustls::TlsAcceptor;

use crate::certificates::{ACME_CHALLENGE, CertificateStore};

pub use connection::serve_connection;

/// Protocols that clients can choose, the preferred one first.
const PROTOCOLS: [&[u8]; 2] = [HTTP_2, b"http/1.1"];
const HTTP_2: &[u8] = b"h2";

/// Marks requests that arrived over TLS.
#[derive(Debug, Clone, Copy)]
pub struct OverTls;

/// Accepts TLS connections with the certificate in use.
///
/// # Errors
/// When no protocol version is available.
pub fn acceptor(certificates: &CertificateStore) -> Result<TlsAcceptor, rustls::Error> {
    let mut config = ServerConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()))
        .with_safe_default_protocol_versions()?
        .with_no_client_auth()
        .with_cert_resolver(Arc::new(certificates.clone()));
    config.alpn_protocols = PROTOCOLS.map(<[u8]>::to_vec).to_vec();
    if certificates.has_authority() {
        config.alpn_protocols.push(ACME_CHALLENGE.to_vec());
    }
    Ok(TlsAcceptor::from(Arc::new(config)))
}
