//! Errors in the format of the OpenAI API, for responses and within streams.

use axum::{
    body::Body,
    response::{IntoResponse, Response},
};
use http::{HeaderName, HeaderValue, StatusCode, header};
use troupe_edge::problem::PROBLEM_JSON;
use troupe_edge::{ApiError, Caller};
use troupe_multimodal::speech::SpeechError;
use troupe_protocol::{
    error::{Code, Problem},
    openai::{
        error::{ErrorBody, status_of},
        question::Unsupported,
    },
    server::Audience,
};

const JSON: HeaderValue = HeaderValue::from_static("application/json");
/// Tells the official clients whether to retry.
const SHOULD_RETRY: HeaderName = HeaderName::from_static("x-should-retry");

/// The paths whose errors have this format.
pub fn is_face(path: &str) -> bool {
    path.starts_with("/v1/")
}

/// What this caller reads about a missing model.
pub fn missing_model_text(detail: String, caller: &Caller) -> String {
    match Audience::of(&caller.principal) {
        Audience::Administrators => detail,
        Audience::Others => {
            "a model that this request needs is not installed; an administrator can install it".to_owned()
        }
    }
}

/// An error.
#[derive(Debug)]
pub struct OpenAiRefusal {
    answer: Box<ApiError>,
    param: Option<String>,
    code: Option<&'static str>,
    is_begun: bool,
}

/// The result of a handler.
pub type HandlerResult<T> = Result<T, OpenAiRefusal>;

impl OpenAiRefusal {
    /// An error with this code; `detail` says what was wrong, where, and what is valid.
    pub fn new(code: Code, detail: impl Into<String>) -> Self {
        ApiError::new(code, detail).into()
    }

    /// The model does not exist; chats can use the `known` ones.
    pub fn no_model(model: &str, known: &[&str]) -> Self {
        let detail = format!(
            "model {model:?} does not exist; list the models with GET /v1/models. Chat models: {}",
            known.join(", ")
        );
        Self {
            param: Some("model".to_owned()),
            code: Some("model_not_found"),
            ..Self::new(Code::NotFound, detail)
        }
    }

    /// The node lacks a local model. Only administrators get the `detail`, which names files and commands.
    pub fn model_missing(detail: impl Into<String>, caller: &Caller) -> Self {
        Self::new(Code::ModelMissing, missing_model_text(detail.into(), caller))
    }

    /// An error of recognising or generating speech.
    pub fn of_speech(error: SpeechError, caller: &Caller) -> Self {
        match error {
            SpeechError::Missing(files) => Self::model_missing(files.to_string(), caller),
            other => other.into(),
        }
    }

    /// The request asks for something unsupported.
    pub fn unsupported(refused: Unsupported) -> Self {
        let detail = format!("`{}`: {}", refused.param, refused.reason);
        Self::invalid(refused.param, detail)
    }

    /// A member of the request is invalid. `reason` continues the sentence after the name of the member, such as "is empty".
    pub fn at(param: impl Into<String>, reason: impl Into<String>) -> Self {
        let param = param.into();
        let detail = format!("`{param}` {}", reason.into());
        Self::invalid(param, detail)
    }

    fn invalid(param: String, detail: String) -> Self {
        Self {
            code: Some("invalid_value"),
            param: Some(param),
            ..Self::new(Code::InvalidField, detail)
        }
    }

    /// Names the member of the request that caused the error.
    pub fn about(self, param: &str) -> Self {
        Self {
            param: Some(param.to_owned()),
            ..self
        }
    }

    /// Whether tools may have been called before the error.
    pub fn is_begun(&self) -> bool {
        self.is_begun
    }

    /// Adds an error code of OpenAI.
    pub fn coded(self, code: &'static str) -> Self {
        Self {
            code: Some(code),
            ..self
        }
    }

    /// The work had begun and tools may have been called, so clients must not retry automatically.
    pub fn after_beginning(self) -> Self {
        Self {
            is_begun: true,
            ..self
        }
    }

    /// The body of the response.
    pub fn body(&self) -> ErrorBody {
        let mut body = ErrorBody::of(self.answer.problem());
        body.error.param.clone_from(&self.param);
        if let Some(code) = self.code {
            body.error.code = code.to_owned();
        }
        body
    }
}

impl<E: Into<ApiError>> From<E> for OpenAiRefusal {
    fn from(error: E) -> Self {
        Self {
            answer: Box::new(error.into()),
            param: None,
            code: None,
            is_begun: false,
        }
    }
}

impl IntoResponse for OpenAiRefusal {
    fn into_response(self) -> Response {
        let body = self.body();
        let is_begun = self.is_begun;
        let mut response = told_as((*self.answer).into_response(), &body);
        if is_begun {
            let headers = response.headers_mut();
            headers.insert(SHOULD_RETRY, HeaderValue::from_static("false"));
        }
        response
    }
}

/// Converts a problem document of the common layers, such as authentication and body limits, to this format.
pub fn reshaped(response: Response) -> Response {
    if response.headers().get(header::CONTENT_TYPE) != Some(&PROBLEM_JSON) {
        return response;
    }
    match response.extensions().get::<Box<Problem>>() {
        Some(problem) => {
            let body = ErrorBody::of(problem);
            told_as(response, &body)
        }
        None => response,
    }
}

/// Replaces the body of the response.
fn told_as(response: Response, body: &ErrorBody) -> Response {
    let (mut parts, _) = response.into_parts();
    if let Some(problem) = parts.extensions.get::<Box<Problem>>()
        && let Ok(status) = StatusCode::from_u16(status_of(problem))
    {
        parts.status = status;
    }
    // An immediate retry would not find the missing model either.
    if body.error.troupe_code == Code::ModelMissing.to_string() {
        parts
            .headers
            .insert(SHOULD_RETRY, HeaderValue::from_static("false"));
    }
    parts.headers.remove(header::CONTENT_LENGTH);
    parts.headers.insert(header::CONTENT_TYPE, JSON);
    // The error has only texts and numbers, so it can always be serialised.
    let body = serde_json::to_vec(body).unwrap_or_default();
    Response::from_parts(parts, Body::from(body))
}
