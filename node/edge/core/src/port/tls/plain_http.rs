//! Answers to plain HTTP from other machines. Browsers are redirected to HTTPS. Programs are refused: after a redirect they
//! would continue to send their keys unencrypted.

use axum::{
    extract::Request,
    response::{IntoResponse, Response},
};
use http::{Method, StatusCode, header};
use troupe_protocol::error::Code;

use crate::{ApiError, EdgeState, auth, jsonrpc_problem};

/// The answer to an authority that verifies a host name.
pub fn challenge_answer(state: &EdgeState, request: &Request) -> Option<Response> {
    let answer = state
        .certificates
        .as_ref()?
        .challenge_answer(request.uri().path())?;
    Some(answer.into_response())
}

/// A redirect, or the address to use.
pub fn answer(state: &EdgeState, request: &Request) -> Response {
    let own_address = state.address.without_path(request.uri());
    let own_path = own_address.as_ref().unwrap_or(request.uri()).path();
    let count = |code| auth::count_refusal(state, own_path, request.headers(), None, code);
    if let Err(foreign) = state.neighbourhood.check(request.headers(), request.uri()) {
        count(Code::ForeignOrigin);
        return jsonrpc_problem::refused(request.method(), own_path, foreign);
    }
    let host = request.headers().get(header::HOST);
    let host = host.and_then(|host| host.to_str().ok()).unwrap_or_default();
    let path = request.uri().path_and_query();
    let url = format!("https://{host}{}", path.map_or("/", |path| path.as_str()));
    let is_browser = matches!(*request.method(), Method::GET | Method::HEAD)
        && !request.headers().contains_key(header::AUTHORIZATION)
        && !request.headers().contains_key(crate::headers::API_KEY);
    if is_browser {
        // Temporary, because browsers remember a permanent one even after TLS was switched off.
        return (StatusCode::TEMPORARY_REDIRECT, [(header::LOCATION, url)]).into_response();
    }
    count(Code::HttpsRequired);
    let detail = format!("this port requires HTTPS for other machines; use {url}");
    jsonrpc_problem::refused(
        request.method(),
        own_path,
        ApiError::new(Code::HttpsRequired, detail),
    )
}
