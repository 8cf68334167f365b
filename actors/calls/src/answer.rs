//! The answer to a client's request.

use troupe_protocol::jsonrpc::{ErrorObject, code as jsonrpc_code, edit};
use troupe_protocol::mcp::code as mcp_code;

/// Errors with an HTTP status that, from a server, concern Troupe's request. A missing capability concerns the client's.
const WITH_STATUS: [i64; 3] = [
    jsonrpc_code::METHOD_NOT_FOUND,
    mcp_code::HEADER_MISMATCH,
    mcp_code::UNSUPPORTED_PROTOCOL_VERSION,
];

/// The answer to a client's request, ready to be put into a response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum GatewayResponse {
    /// The member `result`, as JSON text.
    Result(Box<str>),
    /// The member `error`.
    Error {
        /// The code that selects the HTTP status: that of the object, except after [`Self::without_status`].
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

impl GatewayResponse {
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

    /// A server's answer at an endpoint of several servers, where an HTTP status would make clients end their session with all
    /// of them.
    pub(super) fn without_status(mut self) -> Self {
        if let Self::Error { code, .. } = &mut self
            && WITH_STATUS.contains(code)
        {
            *code = jsonrpc_code::INTERNAL_ERROR;
        }
        self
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_fault_of_the_client_keeps_its_status() {
        for (given, for_status) in [
            (-32601, -32603),
            (-32020, -32603),
            (-32022, -32603),
            (-32021, -32021),
        ] {
            let object = format!(r#"{{"code":{given},"message":"no"}}"#);
            let expected = GatewayResponse::Error {
                code: for_status,
                object: object.as_str().into(),
                not_begun: None,
            };
            assert_eq!(
                GatewayResponse::of_error(object.into()).without_status(),
                expected
            );
        }
    }
}
