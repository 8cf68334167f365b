//! Why the calls of a row have no result, and whom that accuses. Pure.
//!
//! Rows have a fixed form, because nodes of two releases exchange them. So one text holds the cause: Troupe's headline, a tab, and the
//! server's message. Either part may be missing. Messages contain no tab, so a server cannot write a headline.

use troupe_policy::{CallCause, OTHER};
use troupe_protocol::call_record::CallRecordOutcome;
use troupe_protocol::error::Code;
use troupe_protocol::trace::TOOL_ERROR;

const SEPARATOR: char = '\t';
const HTTP: &str = "HTTP ";
const THROTTLED: &str = "throttled by a limit";
const DENIED_ARGUMENTS: &str = "access denied for these arguments";

/// What a call that has reached its server, or has tried to, says about it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum CallClass {
    Success,
    /// The server works, and says that this call failed. The request may have been wrong.
    ToolError,
    /// The caller did not wait.
    Cancelled,
    /// The server could not serve the call.
    ServerFault,
    /// The server works, but takes no more calls for now: HTTP 429.
    OverQuota,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RowCause<'a> {
    outcome: CallRecordOutcome,
    /// Such as `T3001: HTTP 503`. A tool's error has no code.
    pub headline: &'a str,
    pub message: &'a str,
}

/// The text for a row; empty for a success.
pub fn encode(code: Option<Code>, cause: &CallCause) -> String {
    let mut text = match (code, cause.http_status) {
        (Some(code), _) if cause.is_throttled => format!("{code}: {THROTTLED}"),
        (Some(code), _) if cause.is_denied_for_arguments => format!("{code}: {DENIED_ARGUMENTS}"),
        (Some(code), Some(status)) => format!("{code}: {HTTP}{status}"),
        (Some(code), None) => format!("{code}: {}", code.entry().title),
        (None, Some(status)) => format!("{HTTP}{status}{SEPARATOR}"),
        (None, None) => String::new(),
    };
    // The message about a tool that does not exist quotes a name that the caller has made up.
    if let Some(message) = &cause.message
        && code != Some(Code::ToolNotFound)
    {
        if code.is_some() {
            text.push(SEPARATOR);
        }
        text.push_str(&message.replace(SEPARATOR, " "));
    }
    text
}

/// The text of a row for which there is little room. Headlines are few, and decide whose fault a failure is.
pub fn without_message(outcome: CallRecordOutcome, text: &str) -> &str {
    match text.find(SEPARATOR) {
        Some(at) => &text[..=at],
        None if outcome == CallRecordOutcome::ToolError && !text.is_empty() => OTHER,
        None => text,
    }
}

impl<'a> RowCause<'a> {
    pub fn decode(outcome: CallRecordOutcome, text: &'a str) -> Self {
        let (headline, message) = match text.split_once(SEPARATOR) {
            Some(parts) => parts,
            None if outcome == CallRecordOutcome::ToolError => ("", text),
            None => (text, ""),
        };
        Self {
            outcome,
            headline,
            message,
        }
    }

    pub fn code(self) -> Option<Code> {
        self.headline.split_once(':')?.0.parse().ok()
    }

    pub fn http_status(self) -> Option<u16> {
        self.headline.rsplit_once(HTTP)?.1.parse().ok()
    }

    /// Whether the refused caller is served soon, or with other arguments.
    pub fn is_no_lockout(self) -> bool {
        self.headline.ends_with(THROTTLED) || self.headline.ends_with(DENIED_ARGUMENTS)
    }

    /// Whether the server does not accept the credentials, or asks for some.
    pub fn is_about_credentials(self) -> bool {
        matches!(self.http_status(), Some(401 | 403))
            || matches!(self.code(), Some(Code::UpstreamNeedsLogin | Code::LoginFailed))
    }

    pub fn class(self) -> CallClass {
        match (self.outcome, self.http_status()) {
            (CallRecordOutcome::Answered, _) => CallClass::Success,
            (CallRecordOutcome::Cancelled, _) => CallClass::Cancelled,
            (_, Some(429)) => CallClass::OverQuota,
            (_, Some(401 | 500..)) => CallClass::ServerFault,
            // These statuses reject the content of one request.
            (CallRecordOutcome::ToolError, _) | (_, Some(400 | 413 | 422)) => CallClass::ToolError,
            (CallRecordOutcome::Lost | CallRecordOutcome::Refused, _) => CallClass::ServerFault,
        }
    }

    /// The name of the cause in reports.
    pub fn shown(self, shows_messages: bool) -> String {
        let has_message = shows_messages && !self.message.is_empty();
        match self.outcome {
            CallRecordOutcome::ToolError if has_message => self.message.to_owned(),
            CallRecordOutcome::ToolError => TOOL_ERROR.to_owned(),
            _ if has_message => format!("{}: {}", self.headline, self.message),
            _ => self.headline.to_owned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text_of(code: Option<Code>, http_status: Option<u16>, message: &str) -> String {
        encode(
            code,
            &CallCause {
                message: Some(message.to_owned()),
                http_status,
                ..CallCause::default()
            },
        )
    }

    #[test]
    fn the_status_outlasts_a_hidden_or_dropped_message() {
        for (outcome, code) in [
            (CallRecordOutcome::Lost, Some(Code::UpstreamUnreachable)),
            (CallRecordOutcome::ToolError, None),
        ] {
            let text = text_of(code, Some(503), "maintenance");
            let whole = RowCause::decode(outcome, &text);
            assert!(
                whole.shown(true).ends_with("maintenance") && !whole.shown(false).contains("maintenance")
            );
            for cause in [whole, RowCause::decode(outcome, without_message(outcome, &text))] {
                assert_eq!(
                    (cause.code(), cause.http_status(), cause.class()),
                    (code, Some(503), CallClass::ServerFault)
                );
            }
        }
    }

    #[test]
    fn a_message_is_never_taken_for_a_headline() {
        for message in ["HTTP 503", "T3001: HTTP 503\tdown", THROTTLED] {
            let text = text_of(None, None, message);
            let cause = RowCause::decode(CallRecordOutcome::ToolError, &text);
            assert_eq!((cause.headline, cause.class()), ("", CallClass::ToolError));
        }
    }
}
