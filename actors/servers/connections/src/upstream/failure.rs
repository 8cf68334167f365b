//! Failures of transports, and the errors that they become for callers.

use std::time::Duration;

use troupe_logins::RenewalUnavailable;
use troupe_outbound::UpstreamError;
use troupe_outbound::http_error::HttpError;
use troupe_protocol::error::Code;
use troupe_protocol::server::ServerName;

use crate::upstream::retry;
use troupe_server_log::LogRing;

/// A failure of a transport, without the server's name and the method.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum TransportFailure {
    /// The request has not reached the server and can be repeated.
    NotSent(String),
    /// The request was sent, or may have been, and there will be no response.
    Lost(String),
    /// A message exceeds this size limit.
    TooLarge(usize),
    /// A queue is full.
    Overloaded(String),
    /// The response violates the protocol.
    Protocol(String),
    /// An HTTP server requires an OAuth login.
    NeedsLogin,
    /// An HTTP server requires a token with these scopes.
    NeedsScopes(String),
    /// An HTTP error: the status, the beginning of the body, and the pause that the server requests.
    Refused {
        status: u16,
        body: String,
        retry_after: Option<Duration>,
    },
}

impl From<RenewalUnavailable> for TransportFailure {
    fn from(error: RenewalUnavailable) -> Self {
        Self::NotSent(error.to_string())
    }
}

impl TransportFailure {
    /// Whether the server rejects the credentials, or requires some.
    pub(super) fn is_unauthorized(&self) -> bool {
        matches!(self, Self::NeedsLogin | Self::Refused { status: 401, .. })
    }

    /// Whether the server itself rejects the request, so that another request may succeed.
    pub(super) fn is_rejection(&self) -> bool {
        match self {
            Self::Protocol(_) => true,
            Self::Refused { status, .. } => !matches!(status, 401 | 403 | 404 | 405 | 408 | 429 | 502..=504),
            Self::NotSent(_)
            | Self::Lost(_)
            | Self::TooLarge(_)
            | Self::Overloaded(_)
            | Self::NeedsLogin
            | Self::NeedsScopes(_) => false,
        }
    }

    /// The failure without the server's secrets: servers may repeat rejected credentials.
    pub(super) fn redacted(self, log: &LogRing) -> Self {
        match self {
            Self::NotSent(reason) => Self::NotSent(log.clean(&reason)),
            Self::Lost(reason) => Self::Lost(log.clean(&reason)),
            Self::Overloaded(reason) => Self::Overloaded(log.clean(&reason)),
            Self::Protocol(reason) => Self::Protocol(log.clean(&reason)),
            Self::Refused {
                status,
                body,
                retry_after,
            } => Self::Refused {
                status,
                retry_after,
                body: log.clean(&body),
            },
            same @ (Self::TooLarge(_) | Self::NeedsLogin | Self::NeedsScopes(_)) => same,
        }
    }

    /// The failure of a process with what its sandbox has refused, if anything.
    pub(super) fn with_sandbox_refusal(mut self, refusal: Option<String>) -> Self {
        if let Self::NotSent(reason) | Self::Lost(reason) | Self::Protocol(reason) = &mut self
            && let Some(refusal) = refusal
        {
            *reason = format!("{reason}; {refusal}");
        }
        self
    }

    /// The failure as the error of the caller's request.
    pub(super) fn into_error(self, server: &ServerName, method: &str) -> UpstreamError {
        let server = server.clone();
        let method = method.to_owned();
        match self {
            Self::NotSent(reason) => UpstreamError::Unreachable { server, reason },
            Self::Lost(reason) => UpstreamError::Died {
                server,
                retryable: retry::is_idempotent(&method),
                method,
                reason,
            },
            Self::TooLarge(bytes_max) => UpstreamError::TooLarge { server, bytes_max },
            Self::NeedsLogin => UpstreamError::NeedsLogin(server),
            Self::NeedsScopes(scopes) => UpstreamError::NeedsScopes { server, scopes },
            Self::Overloaded(reason) => UpstreamError::Overloaded { server, reason },
            Self::Protocol(reason) => UpstreamError::Protocol { server, reason },
            // The server, possibly behind a proxy, may have processed the request.
            Self::Refused { status, body, .. } if status >= 500 && status != 503 => UpstreamError::Died {
                server,
                retryable: retry::is_idempotent(&method),
                method,
                reason: describe_refusal(status, &body),
            },
            Self::Refused {
                status: status @ (429 | 503),
                body,
                retry_after: Some(pause),
            } => UpstreamError::Throttled {
                server,
                method,
                reason: http_error(status, &body),
                retry_in_ms: u64::try_from(pause.as_millis()).unwrap_or(u64::MAX),
            },
            Self::Refused { status, body, .. } => UpstreamError::Rejected {
                server,
                method,
                reason: http_error(status, &body),
                code: Code::UpstreamUnreachable,
            },
        }
    }

    /// The failure in words.
    pub(super) fn reason(&self) -> String {
        match self {
            Self::NotSent(reason)
            | Self::Lost(reason)
            | Self::Overloaded(reason)
            | Self::Protocol(reason) => reason.clone(),
            Self::TooLarge(bytes_max) => {
                format!("a message exceeds {bytes_max} bytes (upstream.message_bytes_max)")
            }
            Self::NeedsLogin => "the server requires a login".to_owned(),
            Self::NeedsScopes(scopes) => format!("the server requires a login with the scopes {scopes}"),
            Self::Refused { status, body, .. } => describe_refusal(*status, body),
        }
    }
}

fn describe_refusal(status: u16, body: &str) -> String {
    format!("the server returned {}", http_error(status, body))
}

fn http_error(status: u16, body: &str) -> String {
    HttpError { status, body }.to_string()
}

#[cfg(test)]
mod tests {
    use troupe_protocol::mcp::method;

    use super::*;

    fn rejected(status: u16) -> UpstreamError {
        let body = "slow down".to_owned();
        TransportFailure::Refused {
            status,
            body,
            retry_after: None,
        }
        .into_error(&ServerName::new("shop").unwrap(), method::TOOLS_CALL)
    }

    #[test]
    fn an_http_error_is_no_failed_connection() {
        let error = rejected(429);
        assert_eq!(
            error.to_string(),
            "server shop rejected tools/call: HTTP 429 (slow down)"
        );
        assert_eq!(error.code(), Code::UpstreamUnreachable);
        assert!(error.is_retryable() && error.is_certainly_not_executed());
        assert!(error.is_too_many_requests() && !rejected(503).is_too_many_requests());
    }
}
