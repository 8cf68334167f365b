//! Extractors that reject requests with problem documents, which say what was expected.
//!
//! Generic code is compiled again for each type, so everything but deserializing is in plain functions.

use axum::extract::{
    FromRequest, FromRequestParts, Path, Query, Request,
    path::ErrorKind,
    rejection::{PathRejection, QueryRejection},
};
use http::{HeaderMap, header, request::Parts};
use serde::de::DeserializeOwned;
use troupe_adapters::openapi::DOCUMENT_BYTES_MAX;
use troupe_protocol::{
    error::{Code, innermost},
    json_error::{self, JsonError},
    media_type,
};

use crate::body::{BodyLimits, STRANGERS_BYTES_MAX, WholeBody, read_body};
use crate::caller::Caller;
use crate::problem::{ApiError, ApiResult};
use crate::state::EdgeState;

/// Limit for requests with an OpenAPI document or gRPC descriptors, unless `edge.body_bytes_max` is larger: as text in JSON, a document
/// takes more bytes than in its file.
const DOCUMENT_REQUEST_BYTES_MAX: usize = 2 * DOCUMENT_BYTES_MAX;

/// A JSON body within the API's limits.
pub struct ApiJson<T>(pub T);

impl<T: DeserializeOwned, S: AsRef<EdgeState> + Sync> FromRequest<S> for ApiJson<T> {
    type Rejection = ApiError;

    async fn from_request(request: Request, state: &S) -> ApiResult<Self> {
        let body = read_usual(request, state.as_ref()).await?;
        parse_json(&body).map(Self)
    }
}

async fn read_usual(request: Request, state: &EdgeState) -> ApiResult<WholeBody> {
    let bytes_max = state.config.edge.body_bytes_max.count();
    read_json(request, state, (bytes_max, "edge.body_bytes_max")).await
}

/// A JSON body that may contain an OpenAPI document or gRPC descriptors.
pub struct DocumentJson<T>(pub T);

impl<T: DeserializeOwned, S: AsRef<EdgeState> + Sync> FromRequest<S> for DocumentJson<T> {
    type Rejection = ApiError;

    async fn from_request(request: Request, state: &S) -> ApiResult<Self> {
        let body = read_document(request, state.as_ref()).await?;
        parse_json(&body).map(Self)
    }
}

async fn read_document(request: Request, state: &EdgeState) -> ApiResult<WholeBody> {
    let limit = match state.config.edge.body_bytes_max.count() {
        larger if larger > DOCUMENT_REQUEST_BYTES_MAX => (larger, "edge.body_bytes_max"),
        _ => (
            DOCUMENT_REQUEST_BYTES_MAX,
            "for OpenAPI documents and gRPC descriptors",
        ),
    };
    read_json(request, state, limit).await
}

/// Reads a JSON body. `limit` is the maximum size in bytes for callers with credentials, and its reason.
async fn read_json(
    request: Request,
    state: &EdgeState,
    limit: (usize, &'static str),
) -> ApiResult<WholeBody> {
    require_json(request.headers())?;
    let (bytes_max, because) = match request.extensions().get::<Caller>() {
        Some(_) => limit,
        None => (STRANGERS_BYTES_MAX, "for requests without credentials"),
    };
    let limits = BodyLimits {
        bytes_max,
        timeout: state.config.edge.body_timeout_ms.millis(),
        timeout_setting: "edge.body_timeout_ms",
        because,
        budget: &state.bodies,
    };
    read_body(request, &limits).await
}

/// A JSON body, or the type's default when there is no body.
pub struct OptionalJson<T>(pub T);

impl<T: DeserializeOwned + Default, S: AsRef<EdgeState> + Sync> FromRequest<S> for OptionalJson<T> {
    type Rejection = ApiError;

    async fn from_request(request: Request, state: &S) -> ApiResult<Self> {
        let is_empty = http_body::Body::is_end_stream(request.body());
        if is_empty {
            return Ok(Self(T::default()));
        }
        ApiJson::from_request(request, state)
            .await
            .map(|ApiJson(value)| Self(value))
    }
}

pub struct ApiQuery<T>(pub T);

impl<T: DeserializeOwned, S: Send + Sync> FromRequestParts<S> for ApiQuery<T> {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> ApiResult<Self> {
        match Query::try_from_uri(&parts.uri) {
            Ok(Query(value)) => Ok(Self(value)),
            Err(refused) => Err(invalid_query(&refused)),
        }
    }
}

fn invalid_query(refused: &QueryRejection) -> ApiError {
    ApiError::new(Code::InvalidField, query_error(&innermost(refused).to_string()))
}

/// Parameters of the path.
pub struct ApiPath<T>(pub T);

impl<T: DeserializeOwned + Send, S: Send + Sync> FromRequestParts<S> for ApiPath<T> {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> ApiResult<Self> {
        match Path::from_request_parts(parts, state).await {
            Ok(Path(value)) => Ok(Self(value)),
            Err(refused) => Err(invalid_path(&refused)),
        }
    }
}

fn invalid_path(refused: &PathRejection) -> ApiError {
    let PathRejection::FailedToDeserializePathParams(refused) = refused else {
        return ApiError::new(Code::Internal, refused.to_string());
    };
    let detail = match refused.kind() {
        ErrorKind::DeserializeError { message, .. } | ErrorKind::Message(message) => message.clone(),
        other => format!("invalid path: {other}"),
    };
    ApiError::new(Code::InvalidField, detail)
}

/// Messages of the standard library's parsers, and what is valid.
const PARSERS: [(&str, &str); 4] = [
    ("invalid digit found in string", "must be a whole number"),
    ("cannot parse integer from empty string", "must be a whole number"),
    ("number too large to fit in target type", "is too large"),
    (
        "provided string was not `true` or `false`",
        "must be true or false",
    ),
];

/// Describes an error in a query, such as `limit: invalid digit found in string`.
fn query_error(error: &str) -> String {
    if let Some(name) = error.strip_prefix("missing field ") {
        return format!("the query parameter {name} is missing");
    }
    let Some((name, reason)) = error.split_once(": ") else {
        return format!("invalid query: {error}");
    };
    match PARSERS.iter().find(|(message, _)| *message == reason) {
        Some((_, valid)) => format!("the query parameter `{name}` {valid}"),
        None => format!(
            "query parameter `{name}`: {}",
            reason.replace("unknown variant", "unknown value")
        ),
    }
}

fn require_json(headers: &HeaderMap) -> ApiResult<()> {
    let given = headers
        .get(header::CONTENT_TYPE)
        .and_then(|value| value.to_str().ok());
    let declared = given.and_then(media_type::parse);
    if declared.is_some_and(|declared| declared.type_() == "application" && media_type::is_json(&declared)) {
        return Ok(());
    }
    let detail = match given {
        Some(given) => format!("unsupported Content-Type {given:?}; send application/json"),
        None => "the Content-Type header is missing; send application/json".to_owned(),
    };
    Err(ApiError::new(Code::UnsupportedMediaType, detail))
}

/// Reads JSON; errors name the field, the expected value, line and column.
///
/// # Errors
/// `MalformedJson` (400) for invalid JSON, `InvalidField` (422) for JSON with another structure.
fn parse_json<T: DeserializeOwned>(bytes: &[u8]) -> ApiResult<T> {
    require_utf8(bytes)?;
    json_error::read(bytes).map_err(invalid_json)
}

fn require_utf8(bytes: &[u8]) -> ApiResult<()> {
    if let Err(error) = std::str::from_utf8(bytes) {
        let detail = format!(
            "the request body is not UTF-8 text (first invalid byte: {})",
            error.valid_up_to()
        );
        return Err(ApiError::new(Code::MalformedJson, detail));
    }
    Ok(())
}

fn invalid_json(error: JsonError) -> ApiError {
    match error {
        JsonError::Structure(detail) => ApiError::new(Code::InvalidField, detail),
        JsonError::Syntax(detail) => ApiError::new(
            Code::MalformedJson,
            format!("the request body is not valid JSON: {detail}"),
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::query_error;

    #[test]
    fn errors_in_queries_name_the_parameter_and_what_is_valid() {
        for (error, text) in [
            (
                "limit: invalid digit found in string",
                "the query parameter `limit` must be a whole number",
            ),
            ("missing field `q`", "the query parameter `q` is missing"),
            (
                "since: invalid time \"now\"",
                "query parameter `since`: invalid time \"now\"",
            ),
        ] {
            assert_eq!(query_error(error), text);
        }
    }
}
