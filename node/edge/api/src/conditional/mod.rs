//! Conditional requests (RFC 9110, section 13): the `ETag` of each named object, and `If-Match` and `If-None-Match` on its changes.
//!
//! A tag is made from the views that answer reads, and before the answer, so it is never newer than what its reader has seen. A change
//! whose tag matches is then bound to the object's stored records, so that no other write can come between the check and its own.
//!
//! # Layout
//! - here: the headers; `objects`: which route is about which object, and its state

mod objects;

use axum::{
    body::{Body, to_bytes},
    extract::{FromRequestParts, MatchedPath, RawPathParams, Request, State},
    middleware::Next,
    response::{IntoResponse, Response},
};
use http::{HeaderMap, HeaderName, HeaderValue, Method, header, request::Parts};
use serde_json::Value;
use troupe_edge::{ApiError, ApiResult, Caller};
use troupe_policy::audit::RequestPreconditions;
use troupe_protocol::error::Code;
use troupe_store::replicated::Precondition;

use crate::state::ApiState;
use objects::{NamedObject, ObjectKind};

/// For the routes whose body names their object.
const BODY_BYTES_MAX: usize = 1024 * 1024;

/// The conditional headers of a request.
struct Conditions {
    if_match: Option<Vec<String>>,
    if_none_match: Option<Vec<String>>,
}

impl Conditions {
    fn of(headers: &HeaderMap) -> Self {
        let tags = |name: HeaderName| {
            let values = headers.get_all(&name).iter();
            let tags = values.flat_map(|value| value.to_str().unwrap_or_default().split(','));
            // A proxy that compresses a response marks its tag as weak.
            let tags = tags.map(|tag| tag.trim().trim_start_matches("W/").to_owned());
            headers.contains_key(&name).then(|| tags.collect())
        };
        Self {
            if_match: tags(header::IF_MATCH),
            if_none_match: tags(header::IF_NONE_MATCH),
        }
    }

    fn is_empty(&self) -> bool {
        self.if_match.is_none() && self.if_none_match.is_none()
    }

    /// What has happened to an object with this tag, if the conditions do not hold for it.
    fn violation(&self, tag: Option<&str>) -> Option<&'static str> {
        let has =
            |tags: &Vec<String>| tag.is_some_and(|tag| tags.iter().any(|known| known == "*" || known == tag));
        if self.if_none_match.as_ref().is_some_and(has) {
            Some("exists already")
        } else if self.if_match.as_ref().is_none_or(has) {
            None
        } else if tag.is_some() {
            Some("was changed by another request")
        } else {
            Some("does not exist, or was removed")
        }
    }
}

/// Middleware: tags the response to a read of an object, and imposes the conditions of a change.
pub(crate) async fn apply(State(state): State<ApiState>, request: Request, next: Next) -> Response {
    let route = request.extensions().get::<MatchedPath>();
    let route = route.map_or("", MatchedPath::as_str);
    let is_read = request.method().is_safe();
    let conditions = Conditions::of(request.headers());
    // SCIM and OAuth have rules of their own.
    if !route.starts_with("/api/v1/") || (!is_read && conditions.is_empty()) {
        return next.run(request).await;
    }
    let outcome = match ObjectKind::of_route(request.method(), route) {
        Some(kind) if is_read => Box::pin(read(&state, kind, request, next)).await,
        Some(kind) => Box::pin(change(&state, kind, &conditions, request, next)).await,
        None if is_read => return next.run(request).await,
        None => Err(ApiError::new(
            Code::InvalidField,
            format!(
                "{} {route} takes neither If-Match nor If-None-Match",
                request.method()
            ),
        )),
    };
    outcome.into_response()
}

async fn object_in_path(kind: ObjectKind, parts: &mut Parts) -> ApiResult<NamedObject> {
    let caller = parts.extensions.get::<Caller>().cloned();
    let caller = caller.ok_or_else(|| ApiError::new(Code::Internal, "the caller is unknown"))?;
    // The handler reports a path that is no text.
    let params = RawPathParams::from_request_parts(parts, &()).await.ok();
    let name = params.and_then(|params| Some(params.iter().next()?.1.to_owned()));
    Ok(NamedObject { kind, name, caller })
}

async fn read(state: &ApiState, kind: ObjectKind, request: Request, next: Next) -> ApiResult<Response> {
    let (mut parts, body) = request.into_parts();
    let tag = object_in_path(kind, &mut parts).await?.tag(state);
    let mut response = next.run(Request::from_parts(parts, body)).await;
    if response.status().is_success()
        && let Some(Ok(tag)) = tag.map(HeaderValue::try_from)
    {
        response.headers_mut().insert(header::ETAG, tag);
    }
    Ok(response)
}

async fn change(
    state: &ApiState,
    kind: ObjectKind,
    conditions: &Conditions,
    request: Request,
    next: Next,
) -> ApiResult<Response> {
    let (mut parts, mut body) = request.into_parts();
    let mut object = object_in_path(kind, &mut parts).await?;
    if object.name.is_none() {
        let bytes = to_bytes(body, BODY_BYTES_MAX).await;
        let bytes = bytes
            .map_err(|error| ApiError::new(Code::InvalidField, format!("cannot read the body: {error}")))?;
        // The handler reports a body that is no JSON.
        let fields: Value = serde_json::from_slice(&bytes).unwrap_or_default();
        object.name = fields["name"]
            .as_str()
            .or(fields["model"].as_str())
            .map(str::to_owned);
        body = Body::from(bytes);
        if parts.method == Method::POST && object.name.is_none() && conditions.if_match.is_some() {
            let detail = "with If-Match, `name` must name the object; for a rule, its ID does too";
            return Err(ApiError::new(Code::InvalidField, detail));
        }
    }
    // The caller may have read from a node that was ahead of this one.
    state.store.linearize(state.work_deadline()).await?;
    object.refresh(state).await?;
    let mut preconditions = Vec::new();
    for (tree, key) in object.records(state) {
        preconditions.push(Precondition::unchanged(&state.store, tree, key)?);
    }
    // The views are then at least as new as these records.
    object.refresh(state).await?;
    let tag = object.tag(state);
    if let Some(violation) = conditions.violation(tag.as_deref()) {
        let detail = format!("{object} {violation}; nothing was changed");
        return Err(ApiError::new(Code::PreconditionFailed, detail));
    }
    if tag.is_none() {
        preconditions.extend(kind.tree_with_generated_keys().map(Precondition::OnlyAdds));
    }
    RequestPreconditions::impose(preconditions);
    Ok(next.run(Request::from_parts(parts, body)).await)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn conditions_hold_as_http_defines_them() {
        for (name, value, tag, holds) in [
            (header::IF_MATCH, "\"a\"", Some("\"a\""), true),
            (header::IF_MATCH, "\"b\", W/\"a\"", Some("\"a\""), true),
            (header::IF_MATCH, "\"b\"", Some("\"a\""), false),
            (header::IF_MATCH, "", Some("\"a\""), false),
            (header::IF_MATCH, "*", Some("\"a\""), true),
            (header::IF_MATCH, "*", None, false),
            (header::IF_NONE_MATCH, "*", None, true),
            (header::IF_NONE_MATCH, "*", Some("\"a\""), false),
            (header::IF_NONE_MATCH, "\"b\"", Some("\"a\""), true),
        ] {
            let headers = HeaderMap::from_iter([(name.clone(), HeaderValue::from_static(value))]);
            assert_eq!(
                Conditions::of(&headers).violation(tag).is_none(),
                holds,
                "{name}: {value}"
            );
        }
    }
}
