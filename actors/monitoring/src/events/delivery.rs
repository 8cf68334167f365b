//! The leader delivers the entries of the audit chain to each receiver, in order and at least once.

use parking_lot::Mutex;
use serde_json::json;
use troupe_protocol::access::{AuditEvent, AuditId};
use troupe_protocol::api::{Remedy, Warning, WarningCode, WarningScope};
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;
use troupe_secrets::vault::VaultHandle;
use troupe_store::{RecordBatch, WriteError};
use troupe_telemetry::TelemetryHandle;

use super::webhook::{BACKOFF, DeliveryFailure, Webhook, post};
use super::{EventsHandle, sentences};

/// In `event_states`, with the name of a receiver: the ID of the last entry that it has taken.
const POSITION: &str = "delivered/";
const BATCH_RECORDS_MAX: usize = 20;
const WARNING_AFTER_MS: i64 = 300_000;
/// A leader without the setting of a receiver keeps its position this long, because nodes get new settings one after the other.
const UNSET_RETENTION_MS: i64 = 86_400_000;

/// Where the entries of the audit chain go.
#[derive(strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum AuditReceiver {
    Webhook(Webhook),
    Collector(TelemetryHandle),
    /// The webhook of the events gets only their sentences.
    Events(Webhook),
}

pub(super) struct AuditDelivery {
    receiver: AuditReceiver,
    key: String,
    /// Why the last attempt failed.
    failure: Mutex<Option<String>>,
}

impl AuditDelivery {
    pub(super) fn new(receiver: AuditReceiver) -> Self {
        let name: &'static str = (&receiver).into();
        Self {
            key: format!("{POSITION}{name}"),
            receiver,
            failure: Mutex::default(),
        }
    }
}

/// Sends the entries of the audit chain to their receivers.
#[derive(Clone, Copy)]
pub struct AuditSender<'a> {
    pub(crate) handle: &'a EventsHandle,
}

impl AuditSender<'_> {
    /// On the leader: the receivers of audit entries that are behind.
    pub fn delivery_warnings(self) -> Vec<Warning> {
        let mut warnings = Vec::new();
        for delivery in self.handle.deliveries.iter() {
            let setting = match delivery.receiver {
                AuditReceiver::Webhook(_) => "audit.webhook_url",
                AuditReceiver::Collector(_) => "telemetry.endpoint",
                AuditReceiver::Events(_) => continue,
            };
            if self.handle.leads()
                && let Some(since) = self.behind_since(&delivery.key, WARNING_AFTER_MS)
            {
                let failure = delivery.failure.lock().clone();
                let failure = failure.as_deref().unwrap_or("the receiver is slow");
                let minutes = (clock::unix_ms() - since.unix_ms()) / 60_000;
                let reason =
                    format!("the audit entries of the last {minutes} min are not delivered yet ({failure})");
                warnings.push(
                    Warning::new(
                        WarningCode::AuditDeliveryBehind,
                        WarningScope::Server,
                        "Audit delivery is behind",
                        reason,
                    )
                    .with_remedy(Remedy::manual("Check the receiver", format!("check {setting}"))),
                );
            }
        }
        warnings
    }

    /// The time of the first entry that waits for a receiver, if it is older than `age_ms`.
    fn behind_since(self, key: &str, age_ms: i64) -> Option<Timestamp> {
        let position: AuditId = self.handle.states.get(key).ok()??.parse().ok()?;
        // An unreadable record stops the delivery, too.
        let since = match self.handle.audit.chain().after(position).next()? {
            Ok(entries) => entries.first()?.at,
            Err(_) => Timestamp::from_unix_ms(position.as_ulid().timestamp_ms() as i64),
        };
        (clock::unix_ms() - since.unix_ms() > age_ms).then_some(since)
    }

    /// Removes the positions of receivers that are no longer set.
    pub(super) async fn forget_receivers(self) -> Result<(), WriteError> {
        let mut batch = RecordBatch::default();
        for record in self.handle.states.scan_prefix(POSITION) {
            let (key, _) = record?;
            let is_set = self.handle.deliveries.iter().any(|delivery| delivery.key == key);
            if !is_set && self.behind_since(&key, UNSET_RETENTION_MS).is_some() {
                self.handle.states.remove_into(&mut batch, &key);
            }
        }
        self.handle.write(batch).await
    }

    pub(super) async fn deliver(self, index: usize, vault: VaultHandle) {
        let delivery = &self.handle.deliveries[index];
        loop {
            match self.deliver_batch(delivery, &vault).await {
                Ok(true) => continue,
                Ok(false) => {}
                Err(error) => *delivery.failure.lock() = Some(error.to_string()),
            }
            tokio::time::sleep(BACKOFF.first).await;
        }
    }

    /// Returns whether the position has moved.
    async fn deliver_batch(self, delivery: &AuditDelivery, vault: &VaultHandle) -> Result<bool, WriteError> {
        if !self.handle.leads() {
            return Ok(false);
        }
        let stored = self.handle.states.get_versioned(&delivery.key)?;
        let mut batch = RecordBatch::default();
        self.handle.states.guard_into(
            &mut batch,
            &delivery.key,
            stored.as_ref().map(|stored| stored.version),
        );
        // A new receiver begins when the node has started with its setting.
        let mut reached = self.handle.started;
        if let Some(position) = stored.and_then(|stored| stored.value.parse::<AuditId>().ok()) {
            let records: Vec<Vec<AuditEvent>> = self
                .handle
                .audit
                .chain()
                .after(position)
                .take(BATCH_RECORDS_MAX)
                .collect::<Result<_, _>>()?;
            let Some(last) = records.last().and_then(|entries| entries.last()) else {
                return Ok(false);
            };
            if self.send_records(delivery, vault, &records).await.is_none() {
                return Ok(false);
            }
            reached = last.id;
        }
        self.handle
            .states
            .put_into(&mut batch, &delivery.key, &reached.to_string())?;
        self.handle.write(batch).await?;
        Ok(true)
    }

    /// Returns nothing if this node stops leading first.
    async fn send_records(
        self,
        delivery: &AuditDelivery,
        vault: &VaultHandle,
        records: &[Vec<AuditEvent>],
    ) -> Option<()> {
        match &delivery.receiver {
            AuditReceiver::Webhook(webhook) => {
                for entry in records.concat() {
                    let id = entry.id.to_string();
                    let body = json!({ "type": "audit.entry", "timestamp": entry.at, "data": entry });
                    self.until_taken(delivery, || post(webhook, vault, &id, &body))
                        .await?;
                }
            }
            AuditReceiver::Collector(collector) => {
                let entries = records.concat();
                self.until_taken(delivery, || collector.send_audit(&entries))
                    .await?;
            }
            AuditReceiver::Events(webhook) => {
                for entries in records {
                    for event in sentences::of_record(entries, false) {
                        self.until_taken(delivery, || self.handle.send_event(webhook, vault, &event))
                            .await?;
                    }
                }
            }
        }
        Some(())
    }

    /// Repeats one request, so that a receiver that limits its rate makes progress.
    async fn until_taken<F>(self, delivery: &AuditDelivery, send: impl Fn() -> F) -> Option<()>
    where
        F: Future<Output = Result<(), DeliveryFailure>>,
    {
        let mut retries = 0;
        while self.handle.leads() {
            let (failure, requested) = send().await.err().unzip();
            *delivery.failure.lock() = failure;
            let Some(requested) = requested else {
                return Some(());
            };
            tokio::time::sleep(BACKOFF.pause_at_least(requested, retries, fastrand::f64())).await;
            retries += 1;
        }
        None
    }
}
