//! Errors as problem documents (RFC 9457) with a stable code.

use axum::{
    body::Body,
    response::{IntoResponse, Response},
};
use http::{HeaderMap, HeaderValue, StatusCode, header};
use troupe_protocol::access::Principal;
use troupe_protocol::error::{Code, Coded, Problem};
use troupe_protocol::id::CorrelationId;

/// The media type of problem documents.
pub const PROBLEM_JSON: HeaderValue = HeaderValue::from_static("application/problem+json");

/// An error response. `?` converts every error with a [`Code`].
#[derive(Debug)]
pub struct ApiError {
    problem: Box<Problem>,
    headers: HeaderMap,
    /// Whose credential is refused; for the audit log.
    holder: Option<Box<Principal>>,
}

pub type ApiResult<T> = Result<T, ApiError>;

impl ApiError {
    /// An error with this code; `detail` says what was wrong, where, and what is valid.
    pub fn new(code: Code, detail: impl Into<String>) -> Self {
        let mut headers = HeaderMap::new();
        match code {
            Code::Unauthenticated => {
                headers.insert(
                    header::WWW_AUTHENTICATE,
                    HeaderValue::from_static("Bearer realm=\"troupe\""),
                );
            }
            code if code.is_for_load() => {
                headers.insert(header::RETRY_AFTER, HeaderValue::from_static("1"));
            }
            _ => {}
        }
        Self {
            problem: Box::new(Problem::new(code, detail)),
            headers,
            holder: None,
        }
    }

    /// Nothing exists at `path`.
    pub fn not_found(path: &str) -> Self {
        Self::new(
            Code::NotFound,
            format!("{path} does not exist; see /api/openapi.json"),
        )
    }

    /// Adds a `WWW-Authenticate` challenge, which tells the client how to authenticate.
    #[must_use]
    pub fn challenging(mut self, challenge: HeaderValue) -> Self {
        self.headers.insert(header::WWW_AUTHENTICATE, challenge);
        self
    }

    #[must_use]
    pub(crate) fn with_holder(mut self, holder: Option<Principal>) -> Self {
        self.holder = holder.map(Box::new);
        self
    }

    /// The deactivated or removed user whose account is refused.
    pub fn holder(&self) -> Option<&Principal> {
        self.holder.as_deref()
    }

    /// The problem document.
    pub fn problem(&self) -> &Problem {
        &self.problem
    }
}

impl<E: Coded> From<E> for ApiError {
    fn from(error: E) -> Self {
        let mut answer = Self::new(error.code(), error.to_string());
        answer.problem.requires = error.prerequisite().map(Box::new);
        answer.problem.reason = error.problem_reason().map(Box::new);
        answer.problem.failure = error.failure_details().map(Box::new);
        answer.problem.sandbox_refusal = error.sandbox_refusal().cloned().map(Box::new);
        if let Some(seconds) = error.retry_after_s() {
            answer.headers.insert(header::RETRY_AFTER, seconds.into());
        }
        answer
    }
}

impl IntoResponse for ApiError {
    fn into_response(mut self) -> Response {
        self.problem.correlation_id = crate::problem::current_id();
        let status = StatusCode::from_u16(self.problem.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        if status.is_server_error() {
            // Errors of servers and models can quote the request, which is private.
            let detail = match status.as_u16() {
                502..=504 => &self.problem.title,
                _ => &self.problem.detail,
            };
            tracing::warn!(code = %self.problem.code, %detail, "request failed");
        }
        let mut response = (status, self.headers, axum::Json(&*self.problem)).into_response();
        response.headers_mut().insert(header::CONTENT_TYPE, PROBLEM_JSON);
        response.extensions_mut().insert(self.problem);
        response
    }
}

/// Puts this path, such as `/troupe`, before the link in a problem document.
pub fn link_below(response: Response, path: &str) -> Response {
    let is_problem = response.headers().get(header::CONTENT_TYPE) == Some(&PROBLEM_JSON)
        && !response.headers().contains_key(header::CONTENT_ENCODING);
    let problem = if is_problem {
        response.extensions().get::<Box<Problem>>()
    } else {
        None
    };
    let Some(mut problem) = problem.cloned() else {
        return response;
    };
    problem.kind = format!("{path}{}", problem.kind);
    let Ok(body) = serde_json::to_vec(&*problem) else {
        return response;
    };
    let (mut parts, _) = response.into_parts();
    parts.headers.remove(header::CONTENT_LENGTH);
    parts.extensions.insert(problem);
    Response::from_parts(parts, Body::from(body))
}

tokio::task_local! {
    /// Known for every request, also for those without a stored trace.
    pub(crate) static CORRELATION: CorrelationId;
}

/// The correlation ID of the current request.
pub fn current_id() -> Option<CorrelationId> {
    CORRELATION.try_with(|id| *id).ok()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[tokio::test]
    async fn links_are_below_the_public_path() {
        let response = link_below(ApiError::not_found("/x").into_response(), "/troupe");
        assert_eq!(response.status(), StatusCode::NOT_FOUND);
        let body = axum::body::to_bytes(response.into_body(), 10_000).await.unwrap();
        let problem: serde_json::Value = serde_json::from_slice(&body).unwrap();
        assert_eq!(problem["type"], "/troupe/errors/T1003");
        let other = link_below("text".into_response(), "/troupe");
        assert_eq!(axum::body::to_bytes(other.into_body(), 10).await.unwrap(), "text");
    }
}
