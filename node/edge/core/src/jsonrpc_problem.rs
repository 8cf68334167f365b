//! Problem documents as JSON-RPC errors, for MCP clients whose message the common layers refuse.

use axum::body::Body;
use axum::response::{IntoResponse, Response};
use http::header::{CONTENT_LENGTH, CONTENT_TYPE};
use http::{HeaderValue, Method};
use serde::Serialize;
use serde_json::{Value, json};
use troupe_protocol::error::Problem;
use troupe_protocol::jsonrpc::code as jsonrpc_code;

use crate::ApiError;

/// A problem document that is a JSON-RPC error response, too.
#[derive(Serialize)]
struct ProblemResponse<'a> {
    jsonrpc: &'static str,
    /// Always `null`: common layers refuse a request without reading its body.
    id: (),
    error: Value,
    #[serde(flatten)]
    problem: &'a Problem,
}

impl<'a> ProblemResponse<'a> {
    fn new(problem: &'a Problem) -> Self {
        let code = match problem.status {
            500.. => jsonrpc_code::INTERNAL_ERROR,
            _ => jsonrpc_code::INVALID_REQUEST,
        };
        Self {
            jsonrpc: "2.0",
            id: (),
            error: json!({ "code": code, "message": problem.detail, "data": { "code": problem.code } }),
            problem,
        }
    }
}

/// Whether a request carries a message of a client, so that its errors must be JSON-RPC errors.
pub fn has_message(method: &Method, path: &str) -> bool {
    let rest = path.strip_prefix("/mcp");
    *method == Method::POST && rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// The response to a request with this method and path that was refused before the common layers.
pub fn refused(method: &Method, path: &str, error: ApiError) -> Response {
    if has_message(method, path) {
        reshaped(error.into_response())
    } else {
        error.into_response()
    }
}

/// Converts a problem document of the common layers, such as authentication, to a JSON-RPC error, because SDKs show no other errors.
/// The members of the document stay.
pub fn reshaped(response: Response) -> Response {
    let Some(problem) = response.extensions().get::<Box<Problem>>() else {
        return response;
    };
    // The error has only texts and numbers, so it can always be serialised.
    let body = serde_json::to_vec(&ProblemResponse::new(problem)).unwrap_or_default();
    let (mut parts, _) = response.into_parts();
    parts.headers.remove(CONTENT_LENGTH);
    parts
        .headers
        .insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    Response::from_parts(parts, Body::from(body))
}

#[cfg(test)]
mod tests {
    use http::StatusCode;
    use troupe_protocol::error::Code;

    use super::*;

    #[test]
    fn only_posts_to_mcp_endpoints_carry_messages() {
        for path in ["/mcp", "/mcp/servers/shop", "/mcp/messages"] {
            assert!(has_message(&Method::POST, path), "{path}");
            assert!(!has_message(&Method::GET, path), "{path}");
        }
        assert!(!has_message(&Method::POST, "/mcpx") && !has_message(&Method::POST, "/api/v1/ask"));
    }

    #[tokio::test]
    async fn a_problem_document_becomes_a_json_rpc_error_and_keeps_its_members() {
        let refused = ApiError::new(Code::Unauthenticated, "unknown key");
        let response = reshaped(refused.into_response());
        assert_eq!(response.status(), StatusCode::UNAUTHORIZED);
        assert!(response.headers().contains_key(http::header::WWW_AUTHENTICATE));
        assert_eq!(response.headers()[CONTENT_TYPE], "application/json");
        let body = axum::body::to_bytes(response.into_body(), 10_000).await.unwrap();
        let body: Value = serde_json::from_slice(&body).unwrap();
        let error = json!({ "code": -32600, "message": "unknown key", "data": { "code": "T4001" } });
        assert_eq!((&body["jsonrpc"], &body["error"]), (&json!("2.0"), &error));
        assert!(body.get("id").is_some_and(Value::is_null), "{body}");
        let problem: Problem = serde_json::from_value(body).unwrap();
        assert_eq!((problem.status, problem.code.as_str()), (401, "T4001"));
    }
}
