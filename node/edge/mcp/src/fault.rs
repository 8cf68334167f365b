//! Error responses: an HTTP status with a JSON-RPC error in the body.

use axum::body::Body;
use axum::response::{IntoResponse, Response};
use http::header::{CONNECTION, CONTENT_TYPE};
use http::{HeaderValue, StatusCode};
use serde_json::value::RawValue;
use troupe_calls::GatewayRefusal;
use troupe_edge::endings::RequestFailure;
use troupe_protocol::error::{Code, Coded, Problem};
use troupe_protocol::jsonrpc::{Kind, Message, ParseError, code as jsonrpc_code, edit};
use troupe_protocol::mcp::{ProtocolVersion, code as mcp_code};

const JSON: HeaderValue = HeaderValue::from_static("application/json");

/// Why the edge rejects a request before any server receives it.
#[derive(Debug)]
pub struct RequestFault {
    pub status: StatusCode,
    /// The JSON-RPC error code.
    pub code: i64,
    /// What was wrong, and what is valid.
    pub message: String,
    /// Troupe's stable code, in the error's `data`.
    pub stable: Option<Code>,
    /// Further members of the error's `data`, as JSON text without the braces.
    data: Option<String>,
    /// The id of the request, once it is known.
    id: Option<Box<RawValue>>,
    /// Whether the rest of the body was not read, so that the connection must be closed.
    closes: bool,
    /// What the history of calls gets. The stable code, if there is one, replaces its cause.
    failure: Box<RequestFailure>,
}

impl RequestFault {
    fn new(status: StatusCode, code: i64, message: impl Into<String>) -> Self {
        Self {
            status,
            code,
            message: message.into(),
            stable: None,
            data: None,
            id: None,
            closes: false,
            failure: Box::new(RequestFailure::new(Code::InvalidField)),
        }
    }

    /// Marks an error after which clients continue by themselves.
    pub fn normal_step(mut self) -> Self {
        self.failure.cause = Code::ProtocolStep;
        self
    }

    /// The error as it is counted.
    pub fn into_failure(mut self) -> RequestFailure {
        self.failure.cause = self.stable.unwrap_or(self.failure.cause);
        *self.failure
    }

    fn coded(stable: Code, message: impl Into<String>) -> Self {
        let status = StatusCode::from_u16(stable.http_status()).unwrap_or(StatusCode::BAD_REQUEST);
        Self {
            stable: Some(stable),
            ..Self::new(status, jsonrpc_code::INVALID_REQUEST, message)
        }
    }

    /// 400, -32020: headers and body disagree.
    pub fn header_mismatch(message: String) -> Self {
        Self::new(StatusCode::BAD_REQUEST, mcp_code::HEADER_MISMATCH, message)
    }

    /// 400, -32022: the revision is not accepted in such a request. The answer lists those that are.
    pub fn unsupported_version(requested: &str) -> Self {
        // A known revision is rejected for its era: requests of the two eras differ in form.
        let rejected_era = requested
            .parse::<ProtocolVersion>()
            .ok()
            .map(ProtocolVersion::era);
        let supported = ProtocolVersion::ALL.into_iter().rev();
        let supported: Vec<String> = supported
            .filter(|version| Some(version.era()) != rejected_era)
            .map(|version| format!("\"{version}\""))
            .collect();
        let mut data = format!("\"supported\":[{}],\"requested\":", supported.join(","));
        edit::push_string(&mut data, &requested.chars().take(80).collect::<String>());
        let fault = Self::new(
            StatusCode::BAD_REQUEST,
            mcp_code::UNSUPPORTED_PROTOCOL_VERSION,
            "unsupported protocol version; data.supported lists the supported versions",
        );
        Self {
            data: Some(data),
            ..fault.normal_step()
        }
    }

    /// 400, -32602: a modern request without the `_meta` that it must have.
    pub fn malformed_meta(message: String) -> Self {
        Self::new(StatusCode::BAD_REQUEST, jsonrpc_code::INVALID_PARAMS, message)
    }

    /// 400, -32600: the message is not allowed here or at this time.
    pub fn invalid_request(message: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, jsonrpc_code::INVALID_REQUEST, message)
    }

    /// 400, -32601: the method does not exist here.
    pub fn method_not_found(method: &str) -> Self {
        let message = format!("method not found: {method}");
        Self::new(StatusCode::BAD_REQUEST, jsonrpc_code::METHOD_NOT_FOUND, message).normal_step()
    }

    /// 400, -32602: invalid parameters that the edge itself needs.
    pub fn invalid_params(message: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, jsonrpc_code::INVALID_PARAMS, message)
    }

    /// 400: the body is not a message.
    pub fn not_a_message(error: &ParseError) -> Self {
        let fault = Self::new(StatusCode::BAD_REQUEST, error.code(), error.to_string());
        let stable = match error {
            ParseError::NotJson(_) | ParseError::TooDeep => Some(Code::MalformedJson),
            _ => None,
        };
        Self {
            stable,
            id: error.id().map(RawValue::to_owned),
            ..fault
        }
    }

    /// 404: the session does not exist, has ended, or belongs to another owner.
    pub fn unknown_session() -> Self {
        let message = "session not found. If the session has expired, or has ended at the node's limit of sessions, send \
                       `initialize` without Mcp-Session-Id";
        Self::new(StatusCode::NOT_FOUND, jsonrpc_code::INVALID_REQUEST, message).normal_step()
    }

    /// 404: the stream does not exist, is closed, or belongs to another owner.
    pub fn unknown_stream() -> Self {
        let message = "stream not found. If the stream was closed, open a new stream with GET";
        Self::new(StatusCode::NOT_FOUND, jsonrpc_code::INVALID_REQUEST, message).normal_step()
    }

    /// 400: a legacy request outside any session.
    pub fn no_session() -> Self {
        Self::invalid_request(
            "header Mcp-Session-Id is required. Send `initialize` to open a session, or use protocol version \
             2026-07-28, which needs no session",
        )
    }

    /// 404: no server of this name.
    pub fn unknown_server(name: &str) -> Self {
        let name: String = name.chars().take(80).collect();
        Self::coded(
            Code::ServerNotFound,
            format!("server {name:?} is not registered; see `troupe server list`"),
        )
    }

    /// 409: the server is disabled.
    pub fn disabled_server(name: &str) -> Self {
        let detail = format!(
            "server {name} is disabled; an administrator can enable it with `troupe server enable {name}`"
        );
        Self::coded(Code::ServerDisabled, detail)
    }

    /// 404: no virtual server of this name.
    pub fn unknown_virtual_server(name: &str) -> Self {
        let name: String = name.chars().take(80).collect();
        Self::coded(
            Code::VirtualServerNotFound,
            format!("virtual server {name:?} does not exist; see `troupe virtual list`"),
        )
    }

    /// An error of the gateway, with the status of its code.
    pub fn refused(refusal: &GatewayRefusal) -> Self {
        Self::coded(refusal.code(), refusal.to_string())
    }

    /// 405: modern clients use only POST.
    pub fn modern_is_post_only() -> Self {
        Self::coded(
            Code::MethodNotAllowed,
            "protocol version 2026-07-28 does not support GET and DELETE; use POST",
        )
    }

    /// 406: the client accepts no available format.
    pub fn not_acceptable(wanted: &str) -> Self {
        Self::coded(
            Code::NotAcceptable,
            format!("the Accept header must include {wanted}"),
        )
    }

    /// An error while the body was read: 408, 413, or 400 if it was interrupted.
    pub fn of_problem(problem: &Problem) -> Self {
        let stable = problem.code.parse().unwrap_or(Code::Internal);
        Self {
            closes: true,
            ..Self::coded(stable, problem.detail.clone())
        }
    }

    /// 415: the body is not declared as JSON.
    pub fn not_json() -> Self {
        Self::coded(
            Code::UnsupportedMediaType,
            "the Content-Type must be application/json in UTF-8",
        )
    }

    /// 503: a limit is reached, or the node has failed internally.
    pub fn unavailable(message: impl Into<String>) -> Self {
        let fault = Self::new(
            StatusCode::SERVICE_UNAVAILABLE,
            jsonrpc_code::INTERNAL_ERROR,
            message,
        );
        Self {
            stable: Some(Code::TooManyRequests),
            ..fault
        }
    }

    /// 503: no node currently has the session.
    pub fn no_node(detail: &str) -> Self {
        Self::of_cluster(Code::PlacedElsewhere, format!("{detail}; retry"))
    }

    /// 503: this node may not act.
    pub fn no_quorum() -> Self {
        let message =
            "this node cannot reach a majority of the cluster and serves no sessions; use another node";
        Self::of_cluster(Code::NoQuorum, message.to_owned())
    }

    /// 503: the node that has the session was lost during the request.
    pub fn node_lost(detail: &str, is_repeatable: bool) -> Self {
        let advice = if is_repeatable {
            "the request can be repeated safely"
        } else {
            "before you repeat the request, check whether it took effect"
        };
        Self::of_cluster(Code::NodeUnreachable, format!("{detail}; {advice}"))
    }

    fn of_cluster(stable: Code, message: String) -> Self {
        let fault = Self::new(
            StatusCode::SERVICE_UNAVAILABLE,
            jsonrpc_code::INTERNAL_ERROR,
            message,
        );
        Self {
            stable: Some(stable),
            ..fault
        }
    }

    /// Adds the ID of the message if it is a request. The ID of a response belongs to a request of the server.
    pub fn of(mut self, message: &Message<'_>) -> Self {
        self.failure.note_message(message);
        let id = if message.kind == Kind::Request {
            message.id
        } else {
            None
        };
        self.with_id(id)
    }

    /// The same for a message that has not been read yet.
    pub fn of_body(self, body: &[u8]) -> Self {
        match Message::parse(body) {
            Ok(message) => self.of(&message),
            Err(error) => self.with_id(error.id()),
        }
    }

    /// The rest of the body cannot be read.
    pub fn closing(self) -> Self {
        Self { closes: true, ..self }
    }

    fn with_id(mut self, id: Option<&RawValue>) -> Self {
        self.id = self.id.or_else(|| id.map(RawValue::to_owned));
        self
    }

    /// The JSON-RPC error response. Without a known request the response has no id (2025-11-25, `JSONRPCErrorResponse`).
    pub fn to_json(&self) -> String {
        self.json_with(self.id.as_deref())
    }

    /// The error response as the body of an HTTP response. The SDK for Python ignores an error without the member `id`.
    fn body(&self) -> String {
        self.json_with(Some(self.id.as_deref().unwrap_or(RawValue::NULL)))
    }

    fn json_with(&self, id: Option<&RawValue>) -> String {
        let stable = self.stable.map(|code| format!("\"code\":\"{code}\""));
        let members: Vec<String> = [stable, self.data.clone()].into_iter().flatten().collect();
        let data = (!members.is_empty()).then(|| format!("{{{}}}", members.join(",")));
        edit::error_response(id, self.code, &self.message, data.as_deref())
    }
}

impl IntoResponse for RequestFault {
    fn into_response(self) -> Response {
        let mut response = Response::new(Body::from(self.body()));
        *response.status_mut() = self.status;
        let headers = response.headers_mut();
        headers.insert(CONTENT_TYPE, JSON);
        if self.closes {
            headers.insert(CONNECTION, HeaderValue::from_static("close"));
        }
        if self.stable == Some(Code::TooManyRequests) {
            headers.insert(http::header::RETRY_AFTER, HeaderValue::from_static("1"));
        }
        if self.status == StatusCode::METHOD_NOT_ALLOWED {
            headers.insert(http::header::ALLOW, HeaderValue::from_static("POST"));
        }
        response.extensions_mut().insert(self.into_failure());
        response
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use serde_json::Value;

    async fn json_of(response: Response) -> Value {
        assert_eq!(response.headers()[CONTENT_TYPE], "application/json");
        let body = axum::body::to_bytes(response.into_body(), 10_000).await.unwrap();
        serde_json::from_slice(&body).unwrap()
    }

    #[tokio::test]
    async fn an_error_has_the_id_of_the_request_or_null() {
        let body_of = |body: &'static str| {
            let fault = RequestFault::unknown_server("shop").of_body(body.as_bytes());
            json_of(fault.into_response())
        };
        let request = body_of(r#"{"jsonrpc":"2.0","id":7,"method":"ping"}"#).await;
        assert_eq!(request["id"], 7);
        assert!(request["error"]["message"].as_str().unwrap().contains("shop"));
        for without in [
            "",
            r#"{"jsonrpc":"2.0","method":"notifications/initialized"}"#,
            r#"{"jsonrpc":"2.0","id":7,"result":{}}"#,
        ] {
            let response = body_of(without).await;
            assert!(response.get("id").is_some_and(Value::is_null), "{response}");
        }
    }
}
