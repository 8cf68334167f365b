//! HTTP between nodes (`troupe-http/1` on the node port): for data that is too large or too slow for links, and for forwarded
//! requests.
//!
//! Certificates authenticate the nodes. The header [`PRINCIPAL`] names the caller of a request, and is trusted only on
//! this port. The access rules apply as for every caller.
//!
//! # Layout
//! - here: common parts;
//! - `client`: requests to other nodes;
//! - `forwarded`: the forwarded requests in progress, which precede the removal of a node.
//!
//! [`crate::port::peers`] handles the requests of other nodes.

mod client;
mod forwarded;

use base64::{Engine, engine::general_purpose::URL_SAFE_NO_PAD};
use http::{HeaderMap, HeaderName, HeaderValue};
use troupe_protocol::{access::Principal, error::Code, id::NodeId};

pub use client::{PeerClient, PeerError, send, try_send};
pub use forwarded::ForwardedRequests;

use crate::{ApiError, ApiResult};

/// The caller of a request, as the sending node knows it.
pub const PRINCIPAL: HeaderName = HeaderName::from_static("x-troupe-principal");

/// The node that sent a request. Only in requests that came over the node port.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FromNode(pub NodeId);

/// The value of [`PRINCIPAL`] for a caller.
pub fn assert_principal(principal: &Principal) -> ApiResult<HeaderValue> {
    let unusable = |error: String| {
        ApiError::new(
            Code::Internal,
            format!("cannot send the caller's identity to another node: {error}"),
        )
    };
    let json = serde_json::to_vec(principal).map_err(|error| unusable(error.to_string()))?;
    let mut value =
        HeaderValue::from_str(&URL_SAFE_NO_PAD.encode(json)).map_err(|error| unusable(error.to_string()))?;
    value.set_sensitive(true);
    Ok(value)
}

/// The caller of a request on the node port.
pub fn asserted_principal(headers: &HeaderMap) -> Option<Principal> {
    let json = URL_SAFE_NO_PAD.decode(headers.get(PRINCIPAL)?.as_bytes()).ok()?;
    serde_json::from_slice(&json).ok()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn only_encoded_principals_are_accepted() {
        let mut headers = HeaderMap::new();
        assert_eq!(asserted_principal(&headers), None);
        headers.insert(PRINCIPAL, assert_principal(&Principal::anonymous()).unwrap());
        assert_eq!(asserted_principal(&headers), Some(Principal::anonymous()));
        headers.insert(PRINCIPAL, HeaderValue::from_static("admin"));
        assert_eq!(asserted_principal(&headers), None);
    }
}
