//! The raw JSON-RPC core: a message is looked at, not re-typed.
//!
//! A gateway that parses `params` and `result` into values and prints them again loses what it does not know:
//! integers beyond 64 bits, the order and spelling of members, fields of a later revision. So the parts of a message
//! stay the bytes they came in ([`RawValue`]), and what must change (the id, the progress token, `_meta`) is spliced
//! in between the others ([`edit`]).
//!
//! What lives here: parsing, classification, the bounds on size and depth, and splicing. What does not: methods and
//! fields of the Model Context Protocol ([`crate::mcp`]), and anything that sends or receives.

use std::borrow::Cow;

use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;

mod check;
mod depth;
pub mod edit;
mod raw;
mod scan;

pub use depth::DEPTH_MAX;

/// Maximum size of a message from a client or a server, in bytes.
pub const MESSAGE_BYTES_MAX: usize = 16 * 1024 * 1024;

/// Error codes of JSON-RPC 2.0 itself (section 5.1).
pub mod code {
    /// The text is not valid JSON.
    pub const PARSE_ERROR: i64 = -32700;
    /// The JSON is not a valid request.
    pub const INVALID_REQUEST: i64 = -32600;
    /// The method does not exist.
    pub const METHOD_NOT_FOUND: i64 = -32601;
    /// The parameters are invalid.
    pub const INVALID_PARAMS: i64 = -32602;
    /// The receiver had an internal error.
    pub const INTERNAL_ERROR: i64 = -32603;
}

/// Error in a JSON-RPC message.
#[derive(Debug, thiserror::Error)]
pub enum ParseError {
    /// The text is not UTF-8 or not JSON.
    #[error("the message is not valid JSON ({0})")]
    NotJson(String),
    /// The message exceeds the size limit.
    #[error("the message has {bytes} bytes; the limit is {bytes_max}")]
    TooLarge {
        /// Size of the message.
        bytes: usize,
        /// Size limit.
        bytes_max: usize,
    },
    /// The message is nested deeper than [`DEPTH_MAX`].
    #[error("the message is nested deeper than {DEPTH_MAX} levels")]
    TooDeep,
    /// The message is an array. Current revisions of MCP do not support batches.
    #[error("JSON-RPC batches are not supported; send each message separately")]
    Batch,
    /// The JSON is not a JSON-RPC 2.0 message.
    #[error("the message is not valid JSON-RPC 2.0 ({reason})")]
    Invalid {
        /// Reason why the message is invalid.
        reason: String,
        /// ID of the message, if it is valid. The error response must contain the ID.
        id: Option<Box<RawValue>>,
    },
}

impl ParseError {
    /// The JSON-RPC error code for the response to the sender.
    pub fn code(&self) -> i64 {
        match self {
            Self::NotJson(_) => code::PARSE_ERROR,
            _ => code::INVALID_REQUEST,
        }
    }

    /// The ID for the response to the sender, if the message had a valid one.
    pub fn id(&self) -> Option<&RawValue> {
        match self {
            Self::Invalid { id, .. } => id.as_deref(),
            _ => None,
        }
    }
}

/// Type of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// A message with a method and an ID, which requires a response.
    Request,
    /// A message with a method and no ID.
    Notification,
    /// A message with an ID and a result or an error.
    Response,
}

/// A message that borrows its text.
#[derive(Debug, Clone)]
pub struct Message<'a> {
    /// The message text, without surrounding white space.
    pub text: &'a str,
    /// Type of the message.
    pub kind: Kind,
    /// ID as written; `null` only in an error response to an unreadable message.
    pub id: Option<&'a RawValue>,
    /// The method of a request or notification.
    pub method: Option<Cow<'a, str>>,
    /// The parameters of a request or notification.
    pub params: Option<&'a RawValue>,
    /// The result of a response.
    pub result: Option<&'a RawValue>,
    /// The error object of a response.
    pub error: Option<&'a RawValue>,
}

/// The members of a message as written. A member with the value `null` differs from an absent member.
#[derive(Default, Deserialize)]
struct Members<'a> {
    #[serde(borrow, default, deserialize_with = "present")]
    jsonrpc: Option<&'a RawValue>,
    #[serde(borrow, default, deserialize_with = "present")]
    id: Option<&'a RawValue>,
    #[serde(borrow, default, deserialize_with = "present")]
    method: Option<&'a RawValue>,
    #[serde(borrow, default, deserialize_with = "present")]
    params: Option<&'a RawValue>,
    #[serde(borrow, default, deserialize_with = "present")]
    result: Option<&'a RawValue>,
    #[serde(borrow, default, deserialize_with = "present")]
    error: Option<&'a RawValue>,
}

fn present<'de: 'a, 'a, D: Deserializer<'de>>(deserializer: D) -> Result<Option<&'a RawValue>, D::Error> {
    <&'a RawValue>::deserialize(deserializer).map(Some)
}

impl<'a> Message<'a> {
    /// Parses a message of at most [`MESSAGE_BYTES_MAX`] from one line, body or event.
    ///
    /// # Errors
    /// [`ParseError`].
    pub fn parse(bytes: &'a [u8]) -> Result<Self, ParseError> {
        Self::parse_within(bytes, MESSAGE_BYTES_MAX)
    }

    /// Parses a message of at most `bytes_max` bytes.
    ///
    /// # Errors
    /// [`ParseError`].
    pub fn parse_within(bytes: &'a [u8], bytes_max: usize) -> Result<Self, ParseError> {
        if bytes.len() > bytes_max {
            return Err(ParseError::TooLarge {
                bytes: bytes.len(),
                bytes_max,
            });
        }
        let bytes = bytes
            .strip_prefix(crate::text::BYTE_ORDER_MARK.as_bytes())
            .unwrap_or(bytes);
        let text = std::str::from_utf8(bytes).map_err(|error| ParseError::NotJson(error.to_string()))?;
        Self::parse_str(text)
    }

    /// Parses a message whose size the caller has already checked.
    ///
    /// # Errors
    /// [`ParseError`].
    pub fn parse_str(text: &'a str) -> Result<Self, ParseError> {
        let text = text.trim_matches([' ', '\t', '\r', '\n']);
        match Members::of_usual(text) {
            Some(members) => members.into_message(text),
            None => Self::parse_unusual(text),
        }
    }

    /// Parses texts that the fast path does not accept, and describes the error in invalid messages.
    fn parse_unusual(text: &'a str) -> Result<Self, ParseError> {
        if depth::is_too_deep(text.as_bytes()) {
            return Err(ParseError::TooDeep);
        }
        match text.as_bytes().first() {
            Some(b'{') => {}
            Some(b'[') => return Err(batch_or_garbage(text)),
            _ => return Err(not_an_object(text)),
        }
        let members: Members<'a> = serde_json::from_str(text).map_err(|error| match error.classify() {
            serde_json::error::Category::Data => ParseError::Invalid {
                reason: error.to_string(),
                id: None,
            },
            _ => ParseError::NotJson(error.to_string()),
        })?;
        members.into_message(text)
    }

    /// Whether the message is a request.
    pub fn is_request(&self) -> bool {
        self.kind == Kind::Request
    }

    /// The method of a request or notification, the empty text for a response.
    pub fn method(&self) -> &str {
        self.method.as_deref().unwrap_or_default()
    }

    /// The id as an unsigned integer: the form of the ids that Troupe itself gives to requests.
    pub fn id_u64(&self) -> Option<u64> {
        self.id.and_then(u64_of)
    }
}

impl<'a> Members<'a> {
    /// The members of a typical message: an object within the limits, without duplicate members and without escapes in
    /// names. `None` for other texts, which serde_json then parses.
    fn of_usual(text: &'a str) -> Option<Self> {
        let mut members = Self::default();
        check::read_members(text, |member| {
            if member.has_escapes {
                return None;
            }
            let place = match text.get(member.key)? {
                "jsonrpc" => &mut members.jsonrpc,
                "id" => &mut members.id,
                "method" => &mut members.method,
                "params" => &mut members.params,
                "result" => &mut members.result,
                "error" => &mut members.error,
                _unknown => return Some(()),
            };
            let value = raw::known(text.get(member.value)?)?;
            place.replace(value).is_none().then_some(())
        })?;
        Some(members)
    }

    fn into_message(self, text: &'a str) -> Result<Message<'a>, ParseError> {
        let answerable_id = self.id.filter(|id| is_request_id(id));
        let invalid = |reason: &str| ParseError::Invalid {
            reason: reason.to_owned(),
            id: answerable_id.map(ToOwned::to_owned),
        };
        if self.jsonrpc.map(RawValue::get) != Some(r#""2.0""#) {
            return Err(invalid(r#"the member "jsonrpc" must be "2.0""#));
        }
        // Some servers write both members of a response, one of them as `null`.
        let is_null = |member: Option<&RawValue>| member.is_some_and(|value| value.get() == "null");
        let (result, error) = match (self.result, self.error) {
            (Some(result), error) if is_null(error) => (Some(result), None),
            (result, Some(error)) if is_null(result) => (None, Some(error)),
            both => both,
        };
        let (kind, method) = match (self.method, self.id, result.is_some(), error.is_some()) {
            (Some(method), id, false, false) => {
                let method =
                    string_of(method).ok_or_else(|| invalid(r#"the member "method" must be a string"#))?;
                match id {
                    None => (Kind::Notification, Some(method)),
                    Some(_) if answerable_id.is_some() => (Kind::Request, Some(method)),
                    Some(_) => return Err(invalid(r#"the member "id" must be a string or an integer"#)),
                }
            }
            (None, Some(id), true, false) if is_request_id(id) => (Kind::Response, None),
            (None, Some(id), false, true) if is_request_id(id) || id.get() == "null" => {
                (Kind::Response, None)
            }
            (None, None, false, true) => (Kind::Response, None),
            _ => return Err(invalid("expected a request, a notification or a response")),
        };
        let Self { id, params, .. } = self;
        Ok(Message {
            text,
            kind,
            id,
            method,
            params,
            result,
            error,
        })
    }
}

/// Whether an ID is valid for a request. MCP allows strings and integers of any size, but not `null`.
fn is_request_id(id: &RawValue) -> bool {
    let text = id.get();
    text.starts_with('"')
        || without_zero_fraction(text.strip_prefix('-').unwrap_or(text))
            .bytes()
            .all(|byte| byte.is_ascii_digit())
}

/// An integer without the zero fraction that some JSON libraries append: `7` for `7.0`.
fn without_zero_fraction(number: &str) -> &str {
    match number.split_once('.') {
        Some((whole, fraction)) if fraction.bytes().all(|digit| digit == b'0') => whole,
        _ => number,
    }
}

/// The unsigned integer that a peer returns as an id or a token. Some return it as a string or with a fraction: `"7"`, `7.0`.
pub fn u64_of(value: &RawValue) -> Option<u64> {
    let text = value.get();
    let text = text
        .strip_prefix('"')
        .and_then(|text| text.strip_suffix('"'))
        .unwrap_or(text);
    without_zero_fraction(text).parse().ok()
}

fn batch_or_garbage(text: &str) -> ParseError {
    match serde_json::from_str::<&RawValue>(text) {
        Ok(_) => ParseError::Batch,
        Err(error) => ParseError::NotJson(error.to_string()),
    }
}

fn not_an_object(text: &str) -> ParseError {
    match serde_json::from_str::<&RawValue>(text) {
        Ok(_) => ParseError::Invalid {
            reason: "expected an object".to_owned(),
            id: None,
        },
        Err(error) => ParseError::NotJson(error.to_string()),
    }
}

/// Appends a message as one line, as required on standard streams. Line breaks in JSON are white space, so spaces can
/// replace them.
pub fn push_line(buffer: &mut Vec<u8>, message: &str) {
    let start = buffer.len();
    buffer.extend_from_slice(message.as_bytes());
    for byte in &mut buffer[start..] {
        if matches!(byte, b'\n' | b'\r') {
            *byte = b' ';
        }
    }
    buffer.push(b'\n');
}

/// The text of a JSON string, borrowed if it has no escapes; `None` if the value is not a string.
pub fn string_of(value: &RawValue) -> Option<Cow<'_, str>> {
    string_in(value.get())
}

/// Like [`string_of`], for the JSON text of the value.
fn string_in(value: &str) -> Option<Cow<'_, str>> {
    let inner = value.strip_prefix('"')?.strip_suffix('"')?;
    if !inner.contains('\\') {
        return Some(Cow::Borrowed(inner));
    }
    serde_json::from_str::<String>(value).ok().map(Cow::Owned)
}

/// A message that owns its text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RawMessage {
    text: Box<str>,
}

impl RawMessage {
    /// Checks and stores the text of a message.
    ///
    /// # Errors
    /// If the text is not a valid message.
    pub fn new(text: impl Into<Box<str>>) -> Result<Self, ParseError> {
        let text = text.into();
        Message::parse_str(&text)?;
        Ok(Self { text })
    }

    /// The text of the message.
    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// Converts the message into its text.
    pub fn into_text(self) -> Box<str> {
        self.text
    }

    /// The parsed message.
    ///
    /// # Errors
    /// Never for a message from [`RawMessage::new`].
    pub fn message(&self) -> Result<Message<'_>, ParseError> {
        Message::parse_str(&self.text)
    }
}

impl From<&Message<'_>> for RawMessage {
    fn from(message: &Message<'_>) -> Self {
        Self {
            text: message.text.into(),
        }
    }
}

/// The response to a request, as written by the server.
#[derive(Debug, Clone)]
pub enum RawReply {
    /// The member `result`.
    Result(Box<RawValue>),
    /// The member `error`: an object with `code`, `message` and perhaps `data`.
    Error(Box<RawValue>),
}

impl RawReply {
    /// The reply as a response to the request with this ID.
    pub fn to_response(&self, id: &RawValue) -> String {
        match self {
            Self::Result(result) => edit::response(id.get(), "result", result.get()),
            Self::Error(error) => edit::response(id.get(), "error", error.get()),
        }
    }
}

/// Code and message of an error object. Unknown members are ignored.
#[derive(Debug, Clone, Deserialize)]
pub struct ErrorObject {
    /// The error code.
    pub code: i64,
    /// Description of the error.
    #[serde(default)]
    pub message: String,
    /// Additional data from the sender.
    #[serde(default)]
    pub data: Option<Box<RawValue>>,
}

impl ErrorObject {
    /// Parses an error object leniently: `None` if it has no integer code.
    pub fn read(error: &RawValue) -> Option<Self> {
        serde_json::from_str(error.get()).ok()
    }
}

#[cfg(test)]
mod tests;
