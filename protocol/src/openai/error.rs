//! Errors as OpenAI's clients read them: `{"error": {message, type, param, code}}`.

use serde::{Deserialize, Serialize};

use crate::error::{Code, Problem};

/// The body of an error response, and the last event of a failed stream.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ErrorBody {
    /// The error.
    pub error: ErrorObject,
}

/// Description of an error.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ErrorObject {
    /// Message for people.
    pub message: String,
    /// Type of the error, such as `invalid_request_error`.
    #[serde(rename = "type")]
    pub kind: String,
    /// Invalid member of the request, such as `messages[2].content`.
    pub param: Option<String>,
    /// Error code, such as `model_not_found`.
    pub code: String,
    /// Troupe's stable error code, such as `T1002`.
    pub troupe_code: String,
}

impl ErrorBody {
    /// The error body for a problem.
    pub fn of(problem: &Problem) -> Self {
        let code = if problem.code == Code::Unauthenticated.to_string() {
            "invalid_api_key".to_owned()
        } else if problem.status == 429 {
            "rate_limit_exceeded".to_owned()
        } else {
            code_of(&problem.title)
        };
        let error = ErrorObject {
            message: problem.detail.clone(),
            kind: kind_of(problem.status).to_owned(),
            param: None,
            code,
            troupe_code: problem.code.clone(),
        };
        Self { error }
    }
}

/// The HTTP status. OpenAI uses 400 for all invalid requests.
pub const fn status_of(problem: &Problem) -> u16 {
    match problem.status {
        422 => 400,
        status => status,
    }
}

const fn kind_of(status: u16) -> &'static str {
    match status {
        403 => "permission_error",
        429 => "rate_limit_error",
        500.. => "server_error",
        _ => "invalid_request_error",
    }
}

/// Converts a title into a code.
fn code_of(title: &str) -> String {
    let is_part = |c: char| c.is_ascii_alphanumeric();
    let parts = title.split(|c| !is_part(c)).filter(|part| !part.is_empty());
    parts.map(str::to_ascii_lowercase).collect::<Vec<_>>().join("_")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn problems_become_errors_that_clients_know() {
        let told = |code: Code| {
            let problem = Problem::new(code, "why");
            let error = ErrorBody::of(&problem).error;
            (status_of(&problem), error.kind, error.code, error.troupe_code)
        };
        let expected = |status: u16, kind: &str, code: &str, own: &str| {
            (status, kind.to_owned(), code.to_owned(), own.to_owned())
        };
        assert_eq!(
            told(Code::Unauthenticated),
            expected(401, "invalid_request_error", "invalid_api_key", "T4001")
        );
        assert_eq!(
            told(Code::InvalidField),
            expected(400, "invalid_request_error", "invalid_field", "T1002")
        );
        assert_eq!(
            told(Code::TooManyRequests),
            expected(429, "rate_limit_error", "rate_limit_exceeded", "T1009")
        );
        assert_eq!(
            told(Code::ModelMissing),
            expected(503, "server_error", "model_missing", "T5006")
        );
        assert_eq!(
            told(Code::Forbidden),
            expected(403, "permission_error", "permission_denied", "T4002")
        );
    }
}
