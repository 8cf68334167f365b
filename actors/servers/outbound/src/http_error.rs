//! An HTTP error of a server as part of a reason. Nodes of two releases exchange errors and health reports in a fixed form, in which
//! only the reason has room for the status. So this module both writes and reads that text.

use std::fmt;

use troupe_protocol::server::audience::SET_CREDENTIALS;

const PREFIX: &str = "HTTP ";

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
