//! Asking a webhook about a call.
//!
//! Requests are signed as Standard Webhooks says (<https://www.standardwebhooks.com>), so that receivers can use its libraries.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use jsonwebtoken::{Algorithm, EncodingKey, crypto};
use secrecy::{ExposeSecret, SecretString};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use troupe_outbound::http_client::{body_of, describe, for_address};
use troupe_protocol::access::{SecretName, SecretTemplate};
use troupe_protocol::guard::GuardWebhook;
use troupe_runtime::Deadline;
use troupe_runtime::clock;
use troupe_secrets::vault::VaultHandle;
use ulid::Ulid;
use url::Url;

const TIMEOUT_MS: u32 = 5_000;
/// The longest answer: a changed result may be in it.
const ANSWER_BYTES_MAX: usize = 8 * 1024 * 1024;
/// Marks a secret in base64.
const SECRET_PREFIX: &str = "whsec_";

/// The body of a request to a webhook.
#[derive(Serialize)]
pub(super) struct WebhookEvent<T> {
    #[serde(rename = "type")]
    pub kind: &'static str,
    /// RFC 3339.
    pub timestamp: String,
    pub data: T,
}

/// The response of a webhook. An empty response allows the call.
#[derive(Debug, Default, Deserialize)]
pub(super) struct WebhookVerdict {
    #[serde(default)]
    pub action: VerdictAction,
    #[serde(default)]
    pub reason: Option<String>,
    /// With `change`, before the call.
    #[serde(default)]
    pub arguments: Option<Box<RawValue>>,
    /// With `change`, after the call.
    #[serde(default)]
    pub result: Option<Box<RawValue>>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum VerdictAction {
    #[default]
    Allow,
    Change,
    Refuse,
    /// Of a call that waits for approval.
    Approve,
    /// Of a call that waits for approval.
    Reject,
}

/// Sends an event and reads the answer.
///
/// # Errors
/// Why the webhook gave no valid response.
pub(super) async fn ask<T: Serialize + Sync>(
    webhook: &GuardWebhook,
    vault: &VaultHandle,
    event: &WebhookEvent<T>,
    deadline: Deadline,
) -> Result<WebhookVerdict, String> {
    let timeout_ms = webhook.timeout_ms.unwrap_or(TIMEOUT_MS);
    let deadline = deadline.earlier(Deadline::within(Duration::from_millis(timeout_ms.into())));
    let url = Url::parse(&webhook.url).map_err(|error| error.to_string())?;
    let body = serde_json::to_string(event).map_err(|error| error.to_string())?;
    let id = format!("msg_{}", Ulid::generate());
    let request = webhook_request(url, webhook.secret.as_ref(), vault, &id, body, deadline).await?;
    let response = request.send().await.map_err(|error| describe(&error))?;
    if !response.status().is_success() {
        return Err(format!("HTTP {}", response.status().as_u16()));
    }
    let answer = body_of(response, ANSWER_BYTES_MAX).await;
    let answer = answer.map_err(|error| error.to_string())?;
    if answer.trim_ascii().is_empty() {
        return Ok(WebhookVerdict::default());
    }
    serde_json::from_slice(&answer).map_err(|error| format!("invalid response: {error}"))
}

/// A request with a JSON body, signed if there is a secret. `id` stays the same when the request is repeated.
///
/// # Errors
/// Why the request cannot be made.
pub async fn webhook_request(
    url: Url,
    secret: Option<&SecretName>,
    vault: &VaultHandle,
    id: &str,
    body: String,
    deadline: Deadline,
) -> Result<reqwest::RequestBuilder, String> {
    let timestamp = clock::unix_s().to_string();
    let mut request = for_address(&url)?.post(url);
    if let Some(secret) = secret {
        let secret = vault.resolve(&SecretTemplate::of_secret(secret), deadline).await;
        let secret = secret.map_err(|error| error.to_string())?;
        request = request.header("webhook-signature", signature(&secret, id, &timestamp, &body)?);
    }
    Ok(request
        .header("content-type", "application/json")
        .header("webhook-id", id)
        .header("webhook-timestamp", timestamp)
        .timeout(deadline.remaining())
        .body(body))
}

/// The value of `webhook-signature`.
fn signature(secret: &SecretString, id: &str, timestamp: &str, body: &str) -> Result<String, String> {
    let secret = secret.expose_secret();
    let key = match secret.strip_prefix(SECRET_PREFIX) {
        Some(encoded) => STANDARD
            .decode(encoded)
            .map_err(|_| "the secret of the webhook is not valid Base64 after `whsec_`".to_owned())?,
        None => secret.as_bytes().to_vec(),
    };
    let key = EncodingKey::from_secret(&key).map_err(|_| "the secret of the webhook is empty".to_owned())?;
    let signed = format!("{id}.{timestamp}.{body}");
    let signature = crypto::sign(signed.as_bytes(), &key, Algorithm::HS256);
    let signature = signature.map_err(|error| error.to_string())?;
    let signature = URL_SAFE_NO_PAD
        .decode(signature)
        .map_err(|error| error.to_string())?;
    Ok(format!("v1,{}", STANDARD.encode(signature)))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    /// The example of the specification's libraries.
    #[test]
    fn requests_are_signed_as_standard_webhooks_says() {
        let secret = SecretString::from("whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw");
        let signed = signature(
            &secret,
            "msg_p5jXN8AQM9LWM0D4loKWxJek",
            "1614265330",
            r#"{"test": 2432232314}"#,
        );
        assert_eq!(signed.unwrap(), "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=");
    }

    #[test]
    fn a_webhook_says_only_what_it_wants_to_change() {
        let verdict: WebhookVerdict =
            serde_json::from_str(r#"{"action":"change","arguments":{"n":1e400}}"#).unwrap();
        assert_eq!(verdict.action, VerdictAction::Change);
        assert_eq!(verdict.arguments.unwrap().get(), r#"{"n":1e400}"#);
        let nothing: WebhookVerdict = serde_json::from_str("{}").unwrap();
        assert_eq!(nothing.action, VerdictAction::Allow);
    }
}
