//! The messages with which nodes ask each other about servers that run on one of them.
//!
//! Parameters and results are texts, so that numbers and spellings stay as they are. Long texts are sent in pieces.

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use troupe_cluster::EntityRequest;
use troupe_cluster::Rpc;
use troupe_outbound::{StructuredError, UpstreamError};
use troupe_protocol::access::Principal;
use troupe_protocol::cluster::ClusterFormat;
use troupe_protocol::mcp::{ListKind, LogLevel};
use troupe_protocol::server::ServerName;
use troupe_protocol::wire::AsJson;

use crate::upstream::connection_key::{ConnectionIdentity, ConnectionKey};
use crate::upstream::in_flight::CallerId;

/// Takes answers of clients for requests that finish on a node after their server has moved: the server's name, and a
/// [`UpstreamRequest::Piece`] or [`UpstreamRequest::Answered`].
pub(in crate::upstream) const ANSWERS: Rpc<(ServerName, UpstreamRequest), UpstreamResult> =
    Rpc::new("upstream_answers");

/// A question to the node that runs a server.
#[derive(Debug, Serialize, Deserialize)]
#[expect(
    clippy::large_enum_variant,
    reason = "most questions are requests, the largest variant"
)]
pub(in crate::upstream) enum UpstreamRequest {
    /// Connects if necessary, and returns the server's information: [`UpstreamResponse::Text`] with an `UpstreamInfo`.
    Ready,
    /// A request: [`UpstreamResponse::Result`] or [`UpstreamResponse::Error`].
    Request {
        method: String,
        params: Option<RequestText>,
        principal: AsJson<Option<Principal>>,
        /// The capabilities of the client, an object.
        client: String,
        wants_notifications: bool,
        /// The users of the process that gets the request.
        connection_key: ConnectionKey,
        /// The id that the asking node gave the request ([`request_id`]); `None` for a request of Troupe itself, such as a health check.
        asked_in: Option<u128>,
        /// The lowest level of log messages that the caller wants.
        log_level: Option<LogLevel>,
    },
    /// The line with a client's answer to a question of the server ([`PartialResponse::Question`]): [`UpstreamResponse::Done`].
    Answered {
        request: u128,
        number: u32,
        line: RequestText,
    },
    /// A notification to the process of these users: [`UpstreamResponse::Done`].
    Notify {
        method: String,
        params: Option<RequestText>,
        connection_key: ConnectionKey,
    },
    /// The server's lists for these users: [`UpstreamResponse::Text`] with a [`EncodedList`].
    List {
        kind: ListKind,
        connection_key: ConnectionKey,
    },
    /// The last lines of the server's log: [`UpstreamResponse::Text`] with an array of `LogLine`.
    Logs,
    /// A piece of a text that is too long for one message: [`UpstreamResponse::Done`].
    Piece { upload: u128, text: String },
    /// All resources that these clients on the asking node subscribe to, as an array: [`UpstreamResponse::Text`] with an object
    /// of those that are rejected.
    /// [`UpstreamResponse::Text`] with an object of those that are refused.
    Watch {
        uris: RequestText,
        connection_key: ConnectionKey,
    },
    /// A change of a session that may have its own process: [`UpstreamResponse::Done`].
    Session {
        identity: ConnectionIdentity,
        news: SessionNews,
    },
    /// Connects for these clients if necessary, and returns the information that the server gave them:
    /// [`UpstreamResponse::Text`] with an `UpstreamInfo`.
    ReadyFor {
        connection_key: ConnectionKey,
        /// The capabilities of the clients, an object.
        client: String,
    },
    /// Runs a long call, whose outcome goes to its record: [`UpstreamResponse::Done`].
    LongCall {
        /// An `Order`, as JSON.
        order: String,
        params: Option<RequestText>,
        /// The id that the asking node gave the request ([`request_id`]).
        asked_in: u128,
        takes_questions: bool,
    },
    /// A call of the shared process needs the newer era: [`UpstreamResponse::Text`] with the `UpstreamInfo`.
    NewerEra,
}

impl EntityRequest for UpstreamRequest {
    type Response = UpstreamResult;
    type Partial = PartialResponse;
}

/// The id that a node gives a request: the first half identifies the caller, the rest is random.
pub(super) fn request_id(caller: Option<CallerId>) -> u128 {
    let caller = caller.map_or_else(|| fastrand::u64(..), |caller| caller.0);
    u128::from(caller) << 64 | u128::from(fastrand::u64(..))
}

/// The caller of the request with this id.
pub(in crate::upstream) fn caller_of(request: u128) -> CallerId {
    CallerId((request >> 64) as u64)
}

/// A text in a question.
#[derive(Debug, Serialize, Deserialize)]
pub(in crate::upstream) enum RequestText {
    Whole(String),
    /// Sent before the question, in pieces.
    Uploaded(u128),
}

/// A message that precedes the end of an answer.
#[derive(Debug, Serialize, Deserialize)]
pub(in crate::upstream) enum PartialResponse {
    /// A message of the server that belongs to the request.
    Notification(String),
    /// A piece of the answer's text.
    Piece(String),
    /// A question of a legacy server, with its text and id unchanged.
    Question {
        number: u32,
        method: String,
        params: Option<String>,
        id: String,
    },
}

/// The end of an answer.
#[derive(Debug, Serialize, Deserialize)]
pub(in crate::upstream) enum UpstreamResponse {
    Result(String),
    Error(String),
    /// Any other text that was requested.
    Text(String),
    Done,
    /// In place of the error of an [`UpstreamResult`], from format 7 on.
    Failed(AsJson<Box<StructuredError>>),
}

/// The answers of the node that runs a server.
pub(in crate::upstream) type UpstreamResult = Result<UpstreamResponse, UpstreamError>;

/// The answer in the newest form that all nodes read.
pub(in crate::upstream) fn in_format(format: ClusterFormat, answer: UpstreamResult) -> UpstreamResult {
    match answer {
        Err(error) if format >= ClusterFormat::V7 => {
            Ok(UpstreamResponse::Failed(AsJson(Box::new(error.into()))))
        }
        answer => answer,
    }
}

/// A list, as JSON text.
#[derive(Debug, Serialize, Deserialize)]
pub(in crate::upstream) struct EncodedList<'a> {
    #[serde(borrow)]
    pub items: Vec<&'a RawValue>,
    pub is_private: bool,
}

/// A change of a session.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::upstream) enum SessionNews {
    /// The roots of its client have changed.
    RootsChanged,
    Ended,
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use troupe_cluster::pinned::Pinned;

    #[test]
    fn items_stay_as_they_are() {
        let items =
            [r#"{"n":1e400}"#, r#"{ "x" : 1 }"#].map(|text| RawValue::from_string(text.to_owned()).unwrap());
        let listed = EncodedList {
            items: items.iter().map(|item| &**item).collect(),
            is_private: true,
        };
        let text = serde_json::to_string(&listed).unwrap();
        assert_eq!(text, r#"{"items":[{"n":1e400},{ "x" : 1 }],"is_private":true}"#);
        let read: EncodedList<'_> = serde_json::from_str(&text).unwrap();
        assert_eq!(read.items[1].get(), r#"{ "x" : 1 }"#);
    }

    #[test]
    fn messages_are_pinned() {
        Pinned::new("upstream")
            .with::<UpstreamRequest>("question")
            .with::<PartialResponse>("part")
            .example(&StructuredError::from(UpstreamError::NotFound(
                ServerName::new("a").unwrap(),
            )))
            .with::<UpstreamResult>("answer")
            .check();
    }
}
