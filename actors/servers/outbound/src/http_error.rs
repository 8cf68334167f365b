//! An HTTP error of a server as part of a reason. Nodes of two releases exchange errors and health reports in a fixed form, in which
//! only the reason has room for the status. So this module both writes and reads that text. An HTTP error whose body is a JSON-RPC
//! error is the server's reply, and has the status in its data.

use std::fmt;

use serde_json::value::RawValue;
use troupe_protocol::jsonrpc::edit::{self, ObjectEdits};
use troupe_protocol::server::audience::SET_CREDENTIALS;

const PREFIX: &str = "HTTP ";
const STATUS_MEMBER: &str = "troupe/httpStatus";

/// The status and the beginning of the body. Its text ends with advice.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HttpError<'a> {
    pub status: u16,
    pub body: &'a str,
}

impl<'a> HttpError<'a> {
    /// The error in a reason that Troupe has written about a server at a URL.
    pub fn find_in(reason: &'a str) -> Option<Self> {
        let (_, rest) = reason.split_once(PREFIX)?;
        let (digits, rest) = rest.split_at_checked(3)?;
        let status = digits.parse().ok().filter(|status| (300..600).contains(status))?;
        let before_advice = advice_for(status).and_then(|advice| rest.rsplit_once(advice));
        let rest = before_advice.map_or(rest, |(before, _)| before);
        let body = rest.strip_prefix(" (").and_then(|rest| rest.rsplit_once(')'));
        Some(Self {
            status,
            body: body.map_or("", |(body, _)| body),
        })
    }
}

/// A JSON-RPC error with the status that it came with. `None` if the status may be about the request, or the data is no object.
pub fn with_status(error: &RawValue, status: u16) -> Option<Box<RawValue>> {
    if !matches!(status, 401 | 500..) {
        return None;
    }
    let with = |object: &RawValue, name: &str, value: String| {
        edit::with_members(
            object,
            &ObjectEdits {
                set: vec![(name, value.into())],
                ..ObjectEdits::default()
            },
        )
    };
    let data = edit::member(error, "data")
        .filter(|data| data.get() != "null")
        .or(edit::known("{}"))?;
    let data = with(data, STATUS_MEMBER, status.to_string())?;
    RawValue::from_string(with(error, "data", data)?).ok()
}

/// The status that [`with_status`] has added.
pub fn status_of(error: &RawValue) -> Option<u16> {
    edit::member(edit::member(error, "data")?, STATUS_MEMBER)?
        .get()
        .parse()
        .ok()
}

/// The message of a JSON-RPC error for a reason, with its HTTP status if it has one.
pub fn describe_error(error: &RawValue) -> String {
    let message = edit::string_member(error, "message").unwrap_or(error.get().into());
    match status_of(error) {
        Some(status) => HttpError {
            status,
            body: &message,
        }
        .to_string(),
        None => message.into_owned(),
    }
}

fn advice_for(status: u16) -> Option<&'static str> {
    match status {
        401 => Some(SET_CREDENTIALS),
        402 => Some("check the credit of the account at the provider"),
        403 => Some("check the permissions of the credentials"),
        404 => Some("check the path of the URL (many MCP servers use /mcp)"),
        _ => None,
    }
}

impl fmt::Display for HttpError<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{PREFIX}{}", self.status)?;
        if !self.body.is_empty() {
            write!(f, " ({})", self.body)?;
        }
        if let Some(advice) = advice_for(self.status) {
            write!(f, "; {advice}")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_error_is_read_as_it_was_written() {
        for status in 300..600 {
            for body in ["", "token expired", "upstream (eu) said HTTP 500; später"] {
                let error = HttpError { status, body };
                let reason = format!("server shop rejected ping: {error}; retry");
                assert_eq!(HttpError::find_in(&reason), Some(error));
            }
        }
    }

    #[test]
    fn a_reply_keeps_its_data_beside_the_status() {
        let error = edit::known(r#"{"code":1,"message":"down","data":{"n":1.50}}"#).unwrap();
        let marked = with_status(error, 503).unwrap();
        assert!(marked.get().contains(r#""n":1.50"#), "{marked}");
        assert_eq!(describe_error(&marked), "HTTP 503 (down)");
        assert!(with_status(error, 400).is_none());
        assert!(with_status(edit::known(r#"{"code":1,"data":"text"}"#).unwrap(), 503).is_none());
    }

    #[test]
    fn other_reasons_have_no_status() {
        for reason in [
            "connection refused",
            "the response (HTTP 200) is no JSON",
            "HTTP äö",
            "HTTP 5",
        ] {
            assert_eq!(HttpError::find_in(reason), None);
        }
    }
}
