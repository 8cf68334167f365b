//! The caller of a request, once it is authenticated.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use http::request::Parts;
use troupe_protocol::access::Principal;
use troupe_protocol::error::Code;

use crate::problem::{ApiError, ApiResult};

/// How a caller proved who it is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Proof {
    /// `Authorization: Bearer KEY`, or `X-API-Key: KEY`.
    Key,
    /// `Authorization: Bearer TOKEN`, with an access token of an authorization server or of a grant.
    Token,
    Session,
    /// The certificate of another node of the cluster.
    Node,
    /// None: the node is open.
    None,
}

/// The caller of a route. An extractor.
#[derive(Debug, Clone)]
pub struct Caller {
    pub principal: Arc<Principal>,
    /// The credentials that identify the caller.
    pub proof: Proof,
}

impl<S: Send + Sync> FromRequestParts<S> for Caller {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> ApiResult<Self> {
        parts
            .extensions
            .get::<Self>()
            .cloned()
            .ok_or_else(unauthenticated)
    }
}

/// The error for a request without valid credentials.
pub fn unauthenticated() -> ApiError {
    ApiError::new(
        Code::Unauthenticated,
        "the API key is missing, unknown or revoked, or the key or its user's access has ended. Send `Authorization: Bearer trp_…`, or sign in",
    )
}
