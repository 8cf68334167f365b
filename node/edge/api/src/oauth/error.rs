//! Errors in the form of OAuth (RFC 6749, sections 4.1.2.1 and 5.2).

use axum::{
    Json,
    response::{IntoResponse, Response},
};
use http::{HeaderValue, StatusCode, header};
use serde_json::json;
use troupe_edge::ApiError;
use troupe_identity::access::AccessError;
use troupe_identity::client::{ClientError, MetadataError};

#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum OAuthErrorKind {
    AccessDenied,
    InvalidClient,
    InvalidClientMetadata,
    InvalidGrant,
    InvalidRedirectUri,
    InvalidRequest,
    InvalidTarget,
    TemporarilyUnavailable,
    TooManyRequests,
    UnsupportedGrantType,
    UnsupportedResponseType,
}

impl OAuthErrorKind {
    pub fn because(self, description: impl Into<String>) -> OauthError {
        OauthError {
            kind: self,
            description: description.into(),
        }
    }
}

#[derive(Debug)]
pub struct OauthError {
    kind: OAuthErrorKind,
    pub description: String,
}

impl OauthError {
    /// The values of `error` and `error_description`, which allows only some characters of ASCII.
    pub fn fields(&self) -> (&'static str, String) {
        let allowed = |character: char| match character {
            '"' | '\\' => '\'',
            ' '..='~' => character,
            _ => '?',
        };
        (self.kind.into(), self.description.chars().map(allowed).collect())
    }
}

/// Clients delete their tokens after `invalid_grant`, so a failure of the cluster must not look like it.
impl From<AccessError> for OauthError {
    fn from(error: AccessError) -> Self {
        match error {
            AccessError::Grant(reason) => OAuthErrorKind::InvalidGrant.because(reason),
            AccessError::TooMany(reason) => OAuthErrorKind::TooManyRequests.because(reason),
            other => {
                // The text can name nodes and files, and the caller may be a stranger.
                tracing::warn!(error = %other, "OAuth request failed");
                OAuthErrorKind::TemporarilyUnavailable
                    .because("the cluster cannot complete the request now; retry later")
            }
        }
    }
}

impl From<ClientError> for OauthError {
    fn from(error: ClientError) -> Self {
        match error {
            ClientError::Access(error) => error.into(),
            // Clients discard their tokens after `invalid_client`.
            ClientError::Unreachable { .. } => {
                OAuthErrorKind::TemporarilyUnavailable.because(error.to_string())
            }
            error => OAuthErrorKind::InvalidClient.because(error.to_string()),
        }
    }
}

impl From<MetadataError> for OauthError {
    fn from(error: MetadataError) -> Self {
        let kind = match error {
            MetadataError::Invalid(_) => OAuthErrorKind::InvalidClientMetadata,
            MetadataError::RedirectUri(_) => OAuthErrorKind::InvalidRedirectUri,
        };
        kind.because(error.to_string())
    }
}

impl From<ApiError> for OauthError {
    fn from(error: ApiError) -> Self {
        let kind = match error.problem().status {
            429 | 500.. => OAuthErrorKind::TemporarilyUnavailable,
            _ => OAuthErrorKind::InvalidRequest,
        };
        kind.because(&error.problem().detail)
    }
}

impl IntoResponse for OauthError {
    fn into_response(self) -> Response {
        let (error, description) = self.fields();
        let (status, header) = match self.kind {
            OAuthErrorKind::InvalidClient => (
                StatusCode::UNAUTHORIZED,
                Some((header::WWW_AUTHENTICATE, "Basic realm=\"troupe\"")),
            ),
            OAuthErrorKind::TemporarilyUnavailable => {
                (StatusCode::SERVICE_UNAVAILABLE, Some((header::RETRY_AFTER, "1")))
            }
            OAuthErrorKind::TooManyRequests => {
                (StatusCode::TOO_MANY_REQUESTS, Some((header::RETRY_AFTER, "60")))
            }
            _ => (StatusCode::BAD_REQUEST, None),
        };
        let body = Json(json!({ "error": error, "error_description": description }));
        let mut response = (status, body).into_response();
        if let Some((name, value)) = header {
            response
                .headers_mut()
                .insert(name, HeaderValue::from_static(value));
        }
        response
    }
}
