//! Gives the health evaluator what it needs, and stores what it finds.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::time::Instant;
use troupe_protocol::access::Role;
use troupe_protocol::api::{Severity, WarningCode};
use troupe_protocol::console::{Attention, CallHistoryQuery};
use troupe_protocol::error::Coded;
use troupe_runtime::Deadline;
use troupe_store::replicated::WRITE_TIMEOUT;
use troupe_store::{Change, RECORD_BYTES_MAX, RecordBatch, WriteError};

use super::alerts::{Alert, Alerts, HealthEvaluator, changes};
use super::recent_calls::{AlertSubject, CallsBySubject, RECENT_CALLS_STEP_S, SECOND_US};
use super::report::ReportPeriod;
use super::wording::{self, GroupWarning};
use super::{ActiveServers, HistoryError, HistoryHandle, HistoryStorage, now_us};

/// A verdict is kept for so many times as long as it took, within these bounds.
const FRESH_FACTOR: u32 = 5;
const FRESH_FOR_MIN: Duration = Duration::from_secs(2);
const FRESH_FOR_MAX: Duration = Duration::from_secs(10);
const WRITTEN_AT_ONCE_MAX: usize = 200;
const ALL_RECENT_BY_SUBJECT: ReportPeriod = ReportPeriod {
    step_s: RECENT_CALLS_STEP_S,
    since_s: 0,
    until_s: i64::MAX,
};

pub(super) struct HealthVerdict {
    fresh_until: Instant,
    /// A second write would meet the first one's records.
    is_written: AtomicBool,
    stored: Alerts,
    alerts: Alerts,
    found: Vec<GroupWarning>,
}

impl HealthVerdict {
    fn find(&self, id: &str) -> Result<&GroupWarning, HistoryError> {
        let found = self
            .found
            .iter()
            .find(|found| found.attention.id.as_deref() == Some(id));
        found.ok_or_else(|| HistoryError::NoWarning(id.to_owned()))
    }
}

impl HistoryHandle {
    /// Tells which servers and tools exist. Only those have warnings.
    pub fn follow_offers(&self, offers: Box<dyn Fn() -> ActiveServers + Send + Sync>) {
        let _ = self.0.offers.set(offers); // a node has one registry
    }

    /// The warnings about calls, as operators may see them.
    ///
    /// # Errors
    /// When the disk fails.
    pub async fn warnings(&self) -> Result<Vec<Attention>, HistoryError> {
        let verdict = self.verdict().await?;
        Ok(verdict
            .found
            .iter()
            .map(|found| found.attention.clone())
            .collect())
    }

    /// The servers that do not serve their calls, or keep crashing. Errors of tools do not count. None if the disk fails, which is a warning itself.
    pub async fn failing_servers(&self) -> BTreeSet<String> {
        let warnings = self.warnings().await.unwrap_or_default().into_iter();
        warnings
            .filter(|found| {
                matches!(
                    found.warning.code,
                    WarningCode::CallsFailing | WarningCode::ServerCrashing
                )
            })
            .filter(|found| found.warning.severity == Severity::Error)
            .map(|found| found.warning.subject)
            .collect()
    }

    /// The warning with this ID.
    ///
    /// # Errors
    /// When there is none, or the disk fails.
    pub async fn warning(&self, id: &str) -> Result<Attention, HistoryError> {
        let verdict = self.verdict().await?;
        verdict.find(id).map(|found| found.attention.clone())
    }

    /// Ends a warning, so that only later calls count.
    ///
    /// # Errors
    /// When there is no such warning, or the cluster does not take the change.
    pub async fn dismiss(&self, id: &str) -> Result<(), HistoryError> {
        let verdict = self.verdict().await?;
        let found = verdict.find(id)?;
        let end = |subject: &AlertSubject| {
            // The clock of another node may be ahead.
            let last_us = verdict.alerts.get(subject).map_or(0, Alert::last_us);
            Change::Put(subject.key(), Alert::ended(last_us.max(now_us())))
        };
        for subjects in found.subjects.chunks(WRITTEN_AT_ONCE_MAX) {
            let ends: Vec<_> = subjects.iter().map(end).collect();
            let written = self.0.alerts.batch(ends).await;
            written.map_err(|error| HistoryError::NotWritten(error.code(), error.to_string()))?;
        }
        *self.0.verdict.lock().await = None;
        Ok(())
    }

    /// Stores the alerts that have changed, unless a person has ended one meanwhile. For the leader.
    pub(crate) async fn store_alerts(&self) -> Result<(), WriteError> {
        let Ok(verdict) = self.verdict().await else {
            return Ok(());
        };
        if verdict.is_written.swap(true, Ordering::Relaxed) {
            return Ok(());
        }
        let tree = &self.0.alerts;
        let mut batch = RecordBatch::default();
        for (subject, alert) in changes(&verdict.stored, &verdict.alerts, now_us())
            .into_iter()
            .take(WRITTEN_AT_ONCE_MAX)
        {
            let key = subject.key();
            if batch.bytes() > RECORD_BYTES_MAX || !tree.is_writable(&key)? {
                continue;
            }
            let before = verdict.stored.get(subject);
            tree.guard_into(
                &mut batch,
                &key,
                before.and_then(|before| tree.version_of(&key, before)),
            );
            match alert {
                Some(alert) => tree.put_into(&mut batch, &key, alert)?,
                None => tree.remove_into(&mut batch, &key),
            }
        }
        if batch.is_empty() {
            Ok(())
        } else {
            self.0
                .store
                .write_records(batch, Deadline::within(WRITE_TIMEOUT))
                .await
        }
    }

    async fn verdict(&self) -> Result<Arc<HealthVerdict>, HistoryError> {
        let mut known = Arc::clone(&self.0.verdict).lock_owned().await;
        if let Some(verdict) = known
            .as_ref()
            .filter(|verdict| Instant::now() < verdict.fresh_until)
        {
            return Ok(Arc::clone(verdict));
        }
        let history = self.clone();
        // The thread keeps the verdict, because the caller may give up first.
        let judge = move |stored: &mut HistoryStorage| {
            let verdict = Arc::new(history.judge(stored)?);
            *known = Some(Arc::clone(&verdict));
            Ok(verdict)
        };
        self.with(judge).await
    }

    /// Blocks.
    fn judge(
        &self,
        HistoryStorage {
            database,
            usual,
            recent_by_subject,
            ..
        }: &mut HistoryStorage,
    ) -> Result<HealthVerdict, HistoryError> {
        let began = Instant::now();
        let now_us = now_us();
        let all = CallHistoryQuery::default();
        let mut steps = CallsBySubject::default();
        let recent_by_subject = match recent_by_subject {
            Some(recent_by_subject) => recent_by_subject,
            None => {
                let mut read = CallsBySubject::default();
                database.scan(ALL_RECENT_BY_SUBJECT, &all, |row| read.add_recent_calls(&row))?;
                recent_by_subject.insert(read)
            }
        };
        database.scan(HealthEvaluator::period(now_us / SECOND_US), &all, |row| {
            steps.add_step(&row)
        })?;
        if !steps.0.is_empty()
            && let Some(mut later) = usual.successor(now_us / SECOND_US)
        {
            database.scan(later.period, &all, |row| later.add(row))?;
            *usual = later;
        }
        let mut stored = Alerts::new();
        for record in self.0.alerts.scan_prefix("") {
            let (key, alert) = record.map_err(|error| HistoryError::Storage(error.to_string()))?;
            stored.extend(AlertSubject::of_key(&key).map(|subject| (subject, alert)));
        }
        let expected_ms = |server: &str, tool: &str| self.0.expected.get(server).ok()??.get(tool).copied();
        let judge = HealthEvaluator {
            now_us,
            stored: &stored,
            recent_by_subject,
            steps: &steps,
            offers: &self.0.offers.get().map(|offers| offers()).unwrap_or_default(),
            usual,
            expected_ms: &expected_ms,
        };
        let alerts = judge.alerts();
        Ok(HealthVerdict {
            fresh_until: Instant::now()
                + (began.elapsed() * FRESH_FACTOR).clamp(FRESH_FOR_MIN, FRESH_FOR_MAX),
            is_written: AtomicBool::new(false),
            found: wording::warnings(
                &alerts,
                judge.offers,
                self.0.error_messages.are_shown_to(Role::Operator),
                now_us,
            ),
            stored,
            alerts,
        })
    }
}
