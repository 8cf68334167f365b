//! Failures of transports, and the errors that they become for callers.

use std::time::Duration;

use troupe_logins::RenewalUnavailable;
use troupe_outbound::UpstreamError;
use troupe_protocol::error::Code;
use troupe_protocol::failure::{Failure, FailureCause, FailureRemedy};
use troupe_protocol::server::ServerName;
use troupe_runtime::result_memory::ResultDropped;

use crate::upstream::retry;
use troupe_server_log::LogRing;

/// How much of an HTTP error's body a message shows.
const BODY_BYTES_MAX: usize = 300;

/// A failure of a transport, without the server's name and the method.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum TransportFailure {
    /// The request has not reached the server and can be repeated.
    NotSent(Box<Failure>),
    /// The request was sent, or may have been, and there will be no response.
    Lost(Box<Failure>),
    /// A message exceeds this size limit.
    TooLarge(usize),
    /// The server has answered, but the node has no memory for the result.
    Dropped,
    /// A queue is full.
    Overloaded(String),
    /// The response violates the protocol.
    Protocol(Box<Failure>),
    /// An HTTP server requires an OAuth login.
    NeedsLogin,
    /// An HTTP server requires a token with these scopes.
    NeedsScopes(String),
    /// An HTTP error: the status, the beginning of the body, and the pause that the server requests. For a redirect that
    /// was not followed, the body is its target.
    Refused {
        status: u16,
        body: String,
        retry_after: Option<Duration>,
    },
}

impl From<RenewalUnavailable> for TransportFailure {
    fn from(error: RenewalUnavailable) -> Self {
        Self::NotSent(Failure::described(error.to_string()).into())
    }
}

impl From<ResultDropped> for TransportFailure {
    fn from(_: ResultDropped) -> Self {
        Self::Dropped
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
            | Self::Dropped
            | Self::Overloaded(_)
            | Self::NeedsLogin
            | Self::NeedsScopes(_) => false,
        }
    }

    /// The failure without the server's secrets: servers may repeat rejected credentials.
    pub(super) fn redacted(self, log: &LogRing) -> Self {
        let clean = |reason: Box<Failure>| reason.map_server_text(|text| log.clean(&text)).into();
        match self {
            Self::NotSent(reason) => Self::NotSent(clean(reason)),
            Self::Lost(reason) => Self::Lost(clean(reason)),
            Self::Protocol(reason) => Self::Protocol(clean(reason)),
            Self::Refused {
                status,
                body,
                retry_after,
            } => Self::Refused {
                status,
                retry_after,
                body: log.clean(&body),
            },
            same @ (Self::TooLarge(_)
            | Self::Dropped
            | Self::Overloaded(_)
            | Self::NeedsLogin
            | Self::NeedsScopes(_)) => same,
        }
    }

    /// The failure of a process with a further remedy, such as the permission that its sandbox lacks.
    pub(super) fn with_remedy(mut self, remedy: Option<FailureRemedy>) -> Self {
        if let Self::NotSent(reason) | Self::Lost(reason) | Self::Protocol(reason) = &mut self {
            reason.remedies.extend(remedy);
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
            Self::Dropped => UpstreamError::OutcomeUnknown {
                server,
                tool: method,
                reason: self.reason(),
            },
            Self::NeedsLogin => UpstreamError::NeedsLogin(server),
            Self::NeedsScopes(scopes) => UpstreamError::NeedsScopes { server, scopes },
            Self::Overloaded(reason) => UpstreamError::Overloaded { server, reason },
            Self::Protocol(reason) => UpstreamError::Protocol { server, reason },
            // The server, possibly behind a proxy, may have processed the request.
            Self::Refused { status, body, .. } if status >= 500 && status != 503 => UpstreamError::Died {
                server,
                retryable: retry::is_idempotent(&method),
                method,
                reason: http_failure(FailureCause::HttpError { status }, status, &body),
            },
            Self::Refused {
                status: status @ (429 | 503),
                body,
                retry_after: Some(pause),
            } => UpstreamError::Throttled {
                server,
                method,
                reason: rejection(status, &body),
                retry_in_ms: u64::try_from(pause.as_millis()).unwrap_or(u64::MAX),
            },
            Self::Refused { status, body, .. } => UpstreamError::Rejected {
                server,
                method,
                reason: rejection(status, &body),
                code: Code::UpstreamUnreachable,
            },
        }
    }

    /// The failure without its kind.
    pub(super) fn reason(&self) -> Box<Failure> {
        let described = |description: String| Failure::described(description).into();
        match self {
            Self::NotSent(reason) | Self::Lost(reason) | Self::Protocol(reason) => reason.clone(),
            Self::Overloaded(reason) => described(reason.clone()),
            Self::TooLarge(bytes_max) => described(format!(
                "a message exceeds {bytes_max} bytes (upstream.message_bytes_max)"
            )),
            Self::Dropped => described(ResultDropped.to_string()),
            Self::NeedsLogin => "the server requires a login".into(),
            Self::NeedsScopes(scopes) => {
                described(format!("the server requires a login with the scopes {scopes}"))
            }
            &Self::Refused { status, ref body, .. } => {
                http_failure(FailureCause::HttpError { status }, status, body)
            }
        }
    }

    /// A response that cannot be parsed. The parser's error can quote it.
    pub(super) fn invalid_response(error: impl ToString) -> Self {
        Self::Protocol(
            Failure::described("the response is invalid")
                .with_server_text(error)
                .into(),
        )
    }

    /// A violation of the protocol of which only a text is known, which can quote the server.
    pub(super) fn quoted_violation(error: impl ToString) -> Self {
        Self::Protocol(Failure::quoted(error).into())
    }
}

/// A connection that could not be opened, or broke. The description has no address.
pub(super) fn connection_failure(description: String) -> Box<Failure> {
    Failure::new(FailureCause::Connection { description }).into()
}

/// What may have made the last start of a process fail.
pub(super) fn start_remedy(log: &LogRing) -> Option<FailureRemedy> {
    match log.last_refusal() {
        Some(refusal) => Some(FailureRemedy::GrantPermission {
            action: refusal.action(),
        }),
        None => log
            .last_warning()
            .map(|text| FailureRemedy::CheckWarning { text }),
    }
}

fn rejection(status: u16, body: &str) -> Box<Failure> {
    http_failure(
        FailureCause::Rejected {
            http_status: Some(status),
        },
        status,
        body,
    )
}

fn http_failure(cause: FailureCause, status: u16, body: &str) -> Box<Failure> {
    let is_redirect = (300..400).contains(&status) && url::Url::parse(body).is_ok();
    if is_redirect {
        return Failure::of_response(FailureCause::Redirect { status }, body).into();
    }
    Failure::of_response(cause, beginning(body)).into()
}

/// The cut divides no word, because half an argument would not be recognised and hidden.
fn beginning(body: &str) -> &str {
    if body.len() <= BODY_BYTES_MAX {
        return body;
    }
    let is_in_word = |c: char| c.is_ascii_alphanumeric() || "-_.+~%".contains(c);
    body[..body.floor_char_boundary(BODY_BYTES_MAX)].trim_end_matches(is_in_word)
}

/// For a failure of a further person's process that the first process does not have.
pub(super) fn sharing_advice(server: &ServerName) -> String {
    format!(
        "Each person has their own process and home folder. If the server cannot run twice, or needs the node's home, an \
         administrator can run `troupe server set {server} --sharing shared`"
    )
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
    fn a_long_body_keeps_no_part_of_a_credential() {
        let key = "first half/second half";
        let log = LogRing::default();
        log.redact_credentials(vec![key.into()]);
        for padding in BODY_BYTES_MAX - key.len()..BODY_BYTES_MAX {
            let refused = TransportFailure::Refused {
                status: 500,
                body: format!("{}{key} {}", " ".repeat(padding), "more ".repeat(9)),
                retry_after: None,
            };
            let text = refused.redacted(&log).reason().server_text;
            assert!(text.len() <= BODY_BYTES_MAX && !text.contains("first"), "{text}");
        }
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
