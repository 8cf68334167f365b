//! The leader sends each event to a webhook, oldest first, until the webhook has taken it.

use std::time::{Duration, SystemTime};

use serde_json::{Value, json};
use troupe_outbound::http_client::describe;
use troupe_policy::guards::webhook_request;
use troupe_protocol::access::SecretName;
use troupe_protocol::api::{Remedy, Warning, WarningCode, WarningScope};
use troupe_protocol::console::ClusterEvent;
use troupe_protocol::retry::{Backoff, retry_after};
use troupe_runtime::Deadline;
use troupe_runtime::clock;
use troupe_secrets::vault::VaultHandle;
use url::Url;

use super::{EventsHandle, UNSENT};

pub(super) const BACKOFF: Backoff = Backoff {
    first: Duration::from_secs(1),
    max: Duration::from_secs(60),
};
const SEND_TIMEOUT: Duration = Duration::from_secs(10);
/// An older event gets one more attempt, so that it does not hold back the others for ever.
const REPEATED_FOR_MS: i64 = 3_600_000;

/// Why a receiver did not take a request, and the pause that it requests.
pub(super) type DeliveryFailure = (String, Option<Duration>);

/// Where events or audit entries are sent. The address may be a secret, and is never shown.
#[derive(Clone)]
pub struct Webhook {
    pub url: Url,
    /// Signs the requests.
    pub secret: Option<SecretName>,
}

impl EventsHandle {
    pub fn webhook_warning(&self) -> Option<Warning> {
        let reason = self.webhook_failure.lock().clone()?;
        if !self.leads() {
            return None;
        }
        let reason = format!("the webhook did not take the last event ({reason})");
        let remedy = Remedy::manual(
            "Check the receiver",
            "check console.webhook_url and console.webhook_secret",
        );
        Some(
            Warning::new(
                WarningCode::EventWebhookFailed,
                WarningScope::Server,
                "Events are not delivered",
                reason,
            )
            .with_remedy(remedy),
        )
    }

    pub(super) async fn send_to_webhook(self, vault: VaultHandle) {
        let Some(webhook) = &self.webhook else { return };
        let mut retries = 0;
        let mut last_sent = String::new();
        loop {
            let next = if self.leads() {
                self.states.scan_prefix(UNSENT).flatten().next()
            } else {
                None
            };
            let Some((key, id)) = next else {
                tokio::time::sleep(BACKOFF.first).await;
                continue;
            };
            if id != last_sent
                && let Ok(Some(event)) = self.events.get(&id)
                && let Err((_, requested)) = self.send_event(webhook, &vault, &event).await
            {
                tokio::time::sleep(BACKOFF.pause_at_least(requested, retries, fastrand::f64())).await;
                retries += 1;
                continue;
            }
            retries = 0;
            last_sent = id;
            if self.states.remove(&key).await.is_err() {
                tokio::time::sleep(BACKOFF.first).await;
            }
        }
    }

    /// Fails if the request is to be repeated.
    pub(super) async fn send_event(
        &self,
        webhook: &Webhook,
        vault: &VaultHandle,
        event: &ClusterEvent,
    ) -> Result<(), DeliveryFailure> {
        // Chat programs show `text`, and would read these characters as mentions and links.
        let text = event
            .text
            .replace('&', "&amp;")
            .replace('<', "&lt;")
            .replace('>', "&gt;");
        let body = json!({ "type": format!("event.{}", event.kind), "timestamp": event.at, "text": text, "data": event });
        let sent = post(webhook, vault, &event.id, &body).await;
        *self.webhook_failure.lock() = sent.clone().err().map(|(reason, _)| reason);
        let is_recent = clock::unix_ms() - event.at.unix_ms() < REPEATED_FOR_MS;
        if is_recent { sent } else { Ok(()) }
    }
}

pub(super) async fn post(
    webhook: &Webhook,
    vault: &VaultHandle,
    id: &str,
    body: &Value,
) -> Result<(), DeliveryFailure> {
    let url = webhook.url.clone();
    let secret = webhook.secret.as_ref();
    let deadline = Deadline::within(SEND_TIMEOUT);
    let request = webhook_request(url, secret, vault, id, body.to_string(), deadline).await;
    let sent = request.map_err(|reason| (reason, None))?.send().await;
    let response = sent.map_err(|error| (describe(&error), None))?;
    match response.status() {
        status if status.is_success() => Ok(()),
        status => Err((
            format!("HTTP {}", status.as_u16()),
            retry_after(response.headers(), SystemTime::now()),
        )),
    }
}
