//! HTTP requests to an authorization server, and their answers in JSON.

use std::time::Duration;

use http::StatusCode;
use http::header::{ACCEPT, CONTENT_TYPE};
use reqwest::RequestBuilder;
use secrecy::ExposeSecret;
use serde_json::Value;
use troupe_outbound::http_client;
use url::Url;
use url::form_urlencoded::{Serializer, byte_serialize};

use super::{OwnClient, TokenError};

pub(super) const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);
const ANSWER_BYTES_MAX: usize = 256 * 1024;

/// The response of the server.
pub(super) struct IssuerResponse {
    pub status: StatusCode,
    /// Null where it is not JSON.
    pub body: Value,
}

/// A form with the client's credentials (RFC 6749, section 2.3.1).
pub(super) fn form(
    url: &Url,
    client: &OwnClient,
    fields: &[(&str, &str)],
) -> Result<RequestBuilder, TokenError> {
    let encoded = |text: &str| byte_serialize(text.as_bytes()).collect::<String>();
    let mut form = Serializer::new(String::new());
    form.extend_pairs(fields);
    let mut request = client_for(url)?.post(url.clone());
    match &client.secret {
        Some(secret) => {
            request = request.basic_auth(encoded(&client.id), Some(encoded(secret.expose_secret())));
        }
        None => {
            form.append_pair("client_id", &client.id);
        }
    }
    Ok(request
        .header(CONTENT_TYPE, "application/x-www-form-urlencoded")
        .body(form.finish()))
}

/// The HTTP client for this address.
pub(super) fn client_for(url: &Url) -> Result<reqwest::Client, TokenError> {
    http_client::for_address(url).map_err(TokenError::Unanswered)
}

/// Sends a request to the server at this address, which error messages name.
pub(super) async fn answer(url: &Url, request: RequestBuilder) -> Result<IssuerResponse, TokenError> {
    let host = url.host_str().unwrap_or_default();
    let request = request
        .header(ACCEPT, "application/json")
        .timeout(RESPONSE_TIMEOUT);
    let response = request.send().await.map_err(|error| {
        let reason = http_client::describe(&error);
        TokenError::Unanswered(format!("{host} did not respond ({reason})"))
    })?;
    let status = response.status();
    let body = http_client::body_of(response, ANSWER_BYTES_MAX).await;
    let body = body.map_err(|error| {
        TokenError::Unanswered(format!("the response from {host} cannot be read ({error})"))
    })?;
    if status.is_server_error() || status == StatusCode::TOO_MANY_REQUESTS {
        return Err(TokenError::Unanswered(format!(
            "{host} responded with HTTP {status}; retry later"
        )));
    }
    let body = serde_json::from_slice(&body).unwrap_or_default();
    Ok(IssuerResponse { status, body })
}
