//! Explains a failed connection to a node.

use std::error::Error as _;
use std::io;

use troupe_protocol::address::is_on_this_machine;
use url::Url;

use super::node_folder::{START_ADVICE, default_folder, start_advice};

/// Why connecting to a node failed.
pub struct NoConnection {
    /// The reason as text.
    pub reason: String,
    /// Whether a retry would fail as well: the other side does not use TLS, or its certificate is invalid.
    pub is_lasting: bool,
}

impl NoConnection {
    /// Finds the cause of an error, which HTTP libraries wrap several times.
    pub fn of(base: &Url, error: &reqwest::Error) -> Self {
        let advice = if is_on_this_machine(base) {
            default_folder().map_or(START_ADVICE, |folder| start_advice(&folder))
        } else {
            "check the address, and that the node runs"
        };
        let mut found = Self {
            reason: format!("no node responds at {base}; {advice}"),
            is_lasting: false,
        };
        let mut next = error.source();
        while let Some(cause) = next {
            if let Some(failure) = cause.downcast_ref::<io::Error>() {
                found.note(base, failure);
            }
            next = cause.source();
        }
        if !found.is_lasting
            && let Some(proxy) = crate::system::proxy_for(base)
        {
            found.reason = format!(
                "cannot reach {base} through the proxy {} ({}); to connect directly, add the node's host to NO_PROXY",
                proxy.origin().ascii_serialization(),
                troupe_protocol::error::innermost(error)
            );
        }
        found
    }

    /// An inner error explains more than the outer ones.
    fn note(&mut self, base: &Url, failure: &io::Error) {
        if failure.kind() == io::ErrorKind::ConnectionRefused {
            return;
        }
        let tls = tls_error(failure);
        self.is_lasting = tls.is_some();
        self.reason = match tls {
            Some(rustls::Error::InvalidMessage(_)) => {
                format!("the node at {base} does not use TLS; use http:// instead of https://")
            }
            Some(tls) => {
                format!("the TLS connection to {base} failed ({tls}); check the certificate of the node")
            }
            None => format!("cannot connect to {base}: {failure}"),
        };
    }
}

/// The TLS error in an I/O error, which may be wrapped in another one.
fn tls_error(failure: &io::Error) -> Option<&rustls::Error> {
    let inner = failure.get_ref()?;
    match inner.downcast_ref::<rustls::Error>() {
        Some(tls) => Some(tls),
        None => tls_error(inner.downcast_ref::<io::Error>()?),
    }
}
