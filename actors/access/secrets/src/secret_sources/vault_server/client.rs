//! Requests to the HTTP API of a Vault server.

use std::fs;
use std::time::{Duration, SystemTime};

use http::header::{CONTENT_TYPE, HeaderValue};
use http::{HeaderMap, Method, StatusCode};
use reqwest::{Certificate, Client, redirect};
use secrecy::{ExposeSecret, SecretString};
use serde::Deserialize;
use troupe_outbound::http_client;
use troupe_outbound::http_client::{body_of, describe};
use troupe_protocol::retry::{Backoff, retry_after};
use troupe_protocol::text::decode_body;
use troupe_runtime::Deadline;
use zeroize::Zeroizing;

use crate::secret_sources::SourceFailure;
use crate::secret_sources::settings::VaultServerSettings;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const IDLE_TIMEOUT: Duration = Duration::from_secs(50);
/// A secret with all its fields is much smaller.
const ANSWER_BYTES_MAX: usize = 1024 * 1024;
/// How often a request is sent that the server refuses for the moment.
const ATTEMPTS_MAX: u32 = 3;
const BACKOFF: Backoff = Backoff {
    first: Duration::from_millis(250),
    max: Duration::from_millis(500),
};
const REASON_CHARS_MAX: usize = 200;

pub(super) struct VaultClient {
    http: Client,
    /// The URL of the server with `/v1`.
    base: String,
    namespace: Option<HeaderValue>,
}

/// What the server answered. The body may contain a secret.
pub(super) struct VaultResponse {
    pub status: StatusCode,
    pub body: Zeroizing<Vec<u8>>,
    headers: HeaderMap,
}

#[derive(Deserialize)]
struct ErrorAnswer {
    #[serde(default)]
    errors: Vec<String>,
}

impl VaultResponse {
    /// Why the server refuses, in one line.
    pub fn reason(&self) -> String {
        let status = self.status.as_u16();
        let answer = serde_json::from_slice::<ErrorAnswer>(&self.body).ok();
        let errors = answer.map(|answer| answer.errors.join("\n")).unwrap_or_default();
        let reason: String = in_one_line(&errors).chars().take(REASON_CHARS_MAX).collect();
        if reason.is_empty() {
            format!("HTTP {status}")
        } else {
            format!("HTTP {status} ({reason})")
        }
    }

    /// The refusal as the reason why the source is unavailable.
    pub fn failure(&self) -> SourceFailure {
        SourceFailure::Unavailable(format!("the source returned {}", self.reason()))
    }

    /// Whether the same request may succeed soon: the server lags behind (412), is busy (429), or has lost its leader. A sealed
    /// server (503) waits for its operators.
    fn is_for_the_moment(&self) -> bool {
        matches!(self.status.as_u16(), 412 | 429 | 472 | 473 | 500 | 502 | 504)
    }
}

/// Errors of the server in one line. The server lists several as `2 errors occurred:`, then one per line after `*`.
fn in_one_line(errors: &str) -> String {
    let lines = errors.lines().map(str::trim);
    let lines = lines.filter(|line| !line.is_empty() && !line.ends_with(" occurred:"));
    let lines: Vec<&str> = lines.map(|line| line.trim_start_matches("* ")).collect();
    lines.join(", ")
}

/// Adds what helps against an unknown authority.
fn with_advice(reason: String) -> String {
    if reason.contains("UnknownIssuer") {
        format!("{reason}; set `ca_file` of the source to the PEM file of the certificate authority")
    } else {
        reason
    }
}

impl VaultClient {
    /// # Errors
    /// When the CA file cannot be used.
    pub fn new(settings: &VaultServerSettings) -> Result<Self, String> {
        let mut builder = http_client::builder_for(&settings.url).no_gzip()
            .connect_timeout(CONNECT_TIMEOUT)
            .pool_idle_timeout(IDLE_TIMEOUT)
            // The token is for this server only.
            .redirect(redirect::Policy::none());
        if let Some(file) = &settings.ca_file {
            let unusable = |reason: String| {
                format!(
                    "the file {} in `ca_file` cannot be used ({reason})",
                    file.display()
                )
            };
            let pem = fs::read(file).map_err(|error| unusable(error.to_string()))?;
            let certificates = Certificate::from_pem_bundle(decode_body(&pem, None).as_bytes())
                .map_err(|error| unusable(error.to_string()))?;
            if certificates.is_empty() {
                return Err(unusable(
                    "the file contains no certificate in PEM format".to_owned(),
                ));
            }
            builder = builder.tls_certs_only(certificates);
        }
        let namespace = match settings.namespace.as_str() {
            "" => None,
            name => Some(HeaderValue::from_str(name).map_err(|_| {
                format!("`namespace` is {name:?}, which contains characters that HTTP does not allow")
            })?),
        };
        Ok(Self {
            http: builder
                .build()
                .map_err(|error| format!("cannot create the HTTP client ({})", describe(&error)))?,
            base: format!("{}/v1", settings.url.as_str().trim_end_matches('/')),
            namespace,
        })
    }

    /// Sends a request with a JSON body, if any; again when the server refuses it for the moment.
    pub async fn send(
        &self,
        method: Method,
        path: &str,
        token: Option<&SecretString>,
        body: Option<&str>,
        deadline: Deadline,
    ) -> Result<VaultResponse, SourceFailure> {
        let mut attempt = 1;
        loop {
            let answer = self
                .send_once(method.clone(), path, token, body, deadline)
                .await?;
            let requested = retry_after(&answer.headers, SystemTime::now());
            let pause = BACKOFF.pause_at_least(requested, attempt - 1, fastrand::f64());
            if !answer.is_for_the_moment() || attempt == ATTEMPTS_MAX || pause >= deadline.remaining() {
                return Ok(answer);
            }
            tokio::time::sleep(pause).await;
            attempt += 1;
        }
    }

    async fn send_once(
        &self,
        method: Method,
        path: &str,
        token: Option<&SecretString>,
        body: Option<&str>,
        deadline: Deadline,
    ) -> Result<VaultResponse, SourceFailure> {
        let unavailable = |reason: &str| SourceFailure::Unavailable(reason.to_owned());
        let mut request = self
            .http
            .request(method, format!("{}/{path}", self.base))
            .header("x-vault-request", "true")
            .timeout(deadline.remaining());
        if let Some(namespace) = &self.namespace {
            request = request.header("x-vault-namespace", namespace);
        }
        if let Some(token) = token {
            let mut value = HeaderValue::from_str(token.expose_secret())
                .map_err(|_| unavailable("the token for the login is not one line of text"))?;
            value.set_sensitive(true);
            request = request.header("x-vault-token", value);
        }
        if let Some(body) = body {
            request = request
                .header(CONTENT_TYPE, "application/json")
                .body(body.to_owned());
        }
        let response = request.send().await;
        let lost = |reason: String| unavailable(&format!("the source did not respond ({reason})"));
        let response = response.map_err(|error| lost(with_advice(describe(&error))))?;
        let status = response.status();
        let headers = response.headers().clone();
        if status.is_redirection() {
            let reason = "the source redirects to another server; set `url` of the source to the address of the active \
                          server or of a load balancer";
            return Err(unavailable(reason));
        }
        let body = body_of(response, ANSWER_BYTES_MAX).await;
        let body = body
            .map_err(|error| unavailable(&format!("the response of the source cannot be read ({error})")))?;
        Ok(VaultResponse {
            status,
            body: Zeroizing::new(body),
            headers,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_of_the_server_are_one_line() {
        for (errors, line) in [
            ("Vault is sealed", "Vault is sealed"),
            (
                "1 error occurred:\n\t* permission denied\n\n",
                "permission denied",
            ),
            (
                "2 errors occurred:\n\t* permission denied\n\t* invalid token\n\n",
                "permission denied, invalid token",
            ),
        ] {
            assert_eq!(in_one_line(errors), line);
        }
    }

    #[test]
    fn an_unknown_authority_is_answered_with_the_setting() {
        let unknown = "the TLS certificate is invalid (UnknownIssuer)";
        assert!(with_advice(unknown.to_owned()).contains("set `ca_file`"));
        assert_eq!(
            with_advice("the response timed out".to_owned()),
            "the response timed out"
        );
    }
}
