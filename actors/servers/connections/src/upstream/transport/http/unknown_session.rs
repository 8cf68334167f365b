//! How HTTP servers reject an MCP session that they do not know, for example after a restart. Pure.
//!
//! The specification asks for 404. Servers also answer 400, 401 or 410, in plain text or as a JSON-RPC error, with
//! the ID of the request, another one or none.

use reqwest::StatusCode;
use serde_json::value::RawValue;
use troupe_protocol::jsonrpc::{ErrorObject, Message, code};

/// Maximum length of the searched text.
const SEARCHED_BYTES_MAX: usize = 4 * 1024;
/// With "session" in the same text, these mean that the server does not know it.
const UNKNOWN: [&str; 13] = [
    "not found",
    "no valid",
    "not valid",
    "invalid",
    "unknown",
    "expired",
    "not exist",
    "no such",
    "no active",
    "no transport",
    "could not find",
    "not recognized",
    "not initialized",
];

/// What a response says about the MCP session of its request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SessionVerdict {
    /// The server has processed the request, or rejects it for another reason.
    Known,
    /// Some servers use this status for an unknown session, and the body does not say more.
    PerhapsUnknown,
    Unknown,
}

/// Judges a response with an error status to the request with this ID.
pub(super) fn judge(status: StatusCode, body: &[u8], request: Option<u64>) -> SessionVerdict {
    if status.is_success() {
        return SessionVerdict::Known;
    }
    let message = Message::parse_within(body, body.len()).ok();
    let error = message.as_ref().and_then(|message| message.error);
    let error = error.and_then(ErrorObject::read);
    let text = match &error {
        Some(error) => error.message.clone(),
        None => String::from_utf8_lossy(&body[..body.len().min(SEARCHED_BYTES_MAX)]).into_owned(),
    };
    let answers_request = message
        .as_ref()
        .is_some_and(|message| request.is_some() && message.id_u64() == request);
    if names_unknown_session(&text) {
        SessionVerdict::Unknown
    } else if answers_request {
        SessionVerdict::Known
    } else {
        match status {
            StatusCode::NOT_FOUND | StatusCode::GONE => SessionVerdict::Unknown,
            StatusCode::BAD_REQUEST => SessionVerdict::PerhapsUnknown,
            _ => SessionVerdict::Known,
        }
    }
}

/// Whether a text says that an MCP session is unknown.
pub(super) fn names_unknown_session(text: &str) -> bool {
    let text = text.to_ascii_lowercase();
    let is_about_session = text.contains("session") || text.contains("server not initialized");
    is_about_session && UNKNOWN.iter().any(|word| text.contains(word))
}

/// Whether a JSON-RPC error that answers a request seems to reject its MCP session. Servers report errors of their
/// tools with other codes, or as results.
pub(super) fn error_names_unknown_session(error: &RawValue) -> bool {
    const CODES: [i64; 3] = [-32000, -32001, code::INVALID_REQUEST];
    ErrorObject::read(error)
        .is_some_and(|error| CODES.contains(&error.code) && names_unknown_session(&error.message))
}

#[cfg(test)]
mod tests {
    use super::SessionVerdict::{Known, PerhapsUnknown, Unknown};
    use super::*;

    fn judged(status: u16, body: &'static str) -> SessionVerdict {
        let status = StatusCode::from_u16(status).unwrap_or_default();
        judge(status, body.as_bytes(), Some(7))
    }

    #[test]
    fn unknown_sessions_are_recognized_in_the_errors_of_each_sdk() {
        for (status, body) in [
            // Python SDK, up to 1.25 and later
            (400, "Bad Request: No valid session ID provided"),
            (
                404,
                r#"{"jsonrpc":"2.0","id":"server-error","error":{"code":-32600,"message":"Session not found"}}"#,
            ),
            // example of the TypeScript SDK, and servers that repeat the request's ID
            (
                400,
                r#"{"jsonrpc":"2.0","error":{"code":-32000,"message":"Bad Request: No valid session ID provided"},"id":null}"#,
            ),
            (
                404,
                r#"{"jsonrpc":"2.0","error":{"code":-32001,"message":"Session not found"},"id":7}"#,
            ),
            (
                400,
                r#"{"jsonrpc":"2.0","error":{"code":-32000,"message":"Bad Request: Server not initialized"},"id":null}"#,
            ),
            (401, "Unauthorized: Session not found"),
            (500, r#"{"error":"Invalid or expired session"}"#),
            (400, "No transport found for sessionId"),
        ] {
            assert_eq!(judged(status, body), Unknown, "{status} {body}");
        }
    }

    #[test]
    fn a_status_alone_may_mean_an_unknown_session() {
        for body in ["", "<html>nginx</html>"] {
            assert_eq!(judged(404, body), Unknown);
            assert_eq!(judged(410, body), Unknown);
            assert_eq!(judged(400, body), PerhapsUnknown);
        }
        for status in [401, 403, 405, 429, 500, 502] {
            assert_eq!(judged(status, "no"), Known, "{status}");
        }
    }

    #[test]
    fn errors_of_tools_do_not_name_an_unknown_mcp_session() {
        let names = |text: &str| {
            let error = RawValue::from_string(text.to_owned()).unwrap_or_default();
            error_names_unknown_session(&error)
        };
        assert!(names(r#"{"code":-32001,"message":"Session not found"}"#));
        assert!(!names(r#"{"code":-32602,"message":"Browser session not found"}"#));
        assert!(!names(r#"{"code":-32000,"message":"Unknown tool"}"#));
    }

    #[test]
    fn an_error_that_answers_the_request_is_no_unknown_session() {
        let unknown_tool = r#"{"jsonrpc":"2.0","id":7,"error":{"code":-32602,"message":"Unknown tool: x"}}"#;
        assert_eq!(judged(404, unknown_tool), Known);
        assert_eq!(judged(400, unknown_tool), Known);
        assert_eq!(judged(200, "Session not found"), Known);
    }
}
