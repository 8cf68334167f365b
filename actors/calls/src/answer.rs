//! The answer to a client's request.

use troupe_protocol::jsonrpc::{ErrorObject, code as jsonrpc_code, edit};

/// The answer to a client's request, ready to be put into a response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Answer {
    /// The member `result`, as JSON text.
    Result(Box<str>),
    /// The member `error`.
    Error {
        code: i64,
        /// The whole object, as JSON text.
        object: Box<str>,
        /// Whether it was given here, for a request that was not begun though it may be later.
        not_begun: Option<NotBegun>,
    },
}

/// Why a request was not begun, and when the client may come again, in seconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NotBegun {
    /// There is no room for it at the moment, here or on the way to the server.
    NoRoom {
        /// In seconds, at least 1.
        after_s: u64,
    },
    /// The circuit to the server is open: recent calls failed.
    LeftAlone {
        /// In seconds, at least 1.
        after_s: u64,
    },
}

impl Answer {
    /// The answer that a server's error object is.
    pub(super) fn of_error(object: Box<str>) -> Self {
        let code = serde_json::from_str(&object)
            .ok()
            .and_then(|raw: &serde_json::value::RawValue| ErrorObject::read(raw));
        Self::Error {
            code: code.map_or(jsonrpc_code::INTERNAL_ERROR, |error| error.code),
            object,
            not_begun: None,
        }
    }

    /// As [`Self::to_response`], without a copy of a large result.
    pub fn into_response(self, id: &str) -> Vec<u8> {
        match self {
            Self::Result(result) => edit::into_response(id, "result", result.into()),
            Self::Error { object, .. } => edit::into_response(id, "error", object.into()),
        }
    }

    /// The response with this id (JSON text), as one line.
    pub fn to_response(&self, id: &str) -> String {
        match self {
            Self::Result(result) => edit::response(id, "result", result),
            Self::Error { object, .. } => edit::response(id, "error", object),
        }
    }
}
