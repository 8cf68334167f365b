//! Follows the catalogues of the cluster, and refreshes them on the leader.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::task::{AbortHandle, JoinSet};
use tokio::time::Instant;
use troupe_protocol::retry::Backoff;
use troupe_protocol::server::ServerName;
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;
use troupe_runtime::{Actor, ActorError, Context};

use crate::reading::CatalogRefresh;
use crate::source::RegistryReader;
use crate::{CatalogRecord, Catalogs};
use troupe_runtime::NoMessage;

/// The official registry expects about one reading an hour.
const REFRESH_INTERVAL: Duration = Duration::from_secs(3_600);
/// The whole list of a large registry is read less often than its changes.
const WHOLE_INTERVAL: Duration = Duration::from_secs(24 * 3_600);
const TIDY_INTERVAL: Duration = Duration::from_hours(1);
const SMALL_ENTRIES_MAX: u32 = 1_000;
const POLL_INTERVAL: Duration = Duration::from_secs(60);
/// The pauses between the steps of a first reading, and after a step that failed.
const STEP_PAUSE: Duration = Duration::from_secs(2);
const FAILED_STEP_PAUSE: Duration = Duration::from_secs(30);
/// The pauses while no other node gives a copy.
const BACKOFF: Backoff = Backoff {
    first: Duration::from_millis(500),
    max: POLL_INTERVAL,
};

/// The last refresh of a catalogue that this node began in the background.
struct RefreshAttempt {
    source: Option<RegistryReader>,
    began: Instant,
    task: AbortHandle,
}

#[derive(Clone)]
pub(super) struct CatalogsActor {
    pub catalogs: Arc<Catalogs>,
}

impl Actor for CatalogsActor {
    type Message = NoMessage;
    const KIND: &'static str = "catalogs";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        ctx.spawn_untraced("follow the catalogues", self.clone().follow_changes());
        ctx.spawn_untraced("refresh the catalogues", self.clone().refresh_when_due());
        ctx.spawn_untraced("remove unused code", self.clone().tidy_projects());
        Ok(())
    }

    async fn handle(&mut self, message: NoMessage, _: &Context<Self>) -> Result<(), ActorError> {
        match message {}
    }

    fn snapshot(&self) -> serde_json::Value {
        self.catalogs.copies.snapshot()
    }
}

impl CatalogsActor {
    async fn tidy_projects(self) {
        loop {
            tokio::time::sleep(TIDY_INTERVAL).await;
            if self.catalogs.parts.cluster.leads() {
                self.catalogs.tidy_projects().await;
            }
        }
    }

    async fn follow_changes(self) {
        let mut changes = self
            .catalogs
            .parts
            .store
            .follow(&[self.catalogs.records.name(), self.catalogs.requests.tree.name()]);
        let mut failures = 0;
        loop {
            self.catalogs.requests.count_pending();
            failures = if self.catalogs.copies.follow().await {
                0
            } else {
                failures + 1
            };
            tokio::select! {
                changed = changes.next() => if changed.is_none() { return },
                () = tokio::time::sleep(BACKOFF.pause(failures, fastrand::f64())), if failures > 0 => {}
            }
            changes.drain();
        }
    }

    /// Each catalogue has its own task, because a slow registry can take hours.
    async fn refresh_when_due(self) {
        let mut changes = self.catalogs.records.follow();
        let mut tasks = JoinSet::new();
        let mut attempts: HashMap<ServerName, RefreshAttempt> = HashMap::new();
        loop {
            let has_steps = self.catalogs.all().any(|(_, record)| record.unread.is_some());
            tokio::select! {
                changed = changes.next() => if changed.is_some() { continue } else { return },
                () = tokio::time::sleep(if has_steps { STEP_PAUSE } else { POLL_INTERVAL }) => {}
            }
            while tasks.try_join_next().is_some() {}
            let records: HashMap<_, _> = self.catalogs.all().collect();
            let leads = self.catalogs.parts.cluster.leads();
            attempts.retain(|name, attempt| {
                let stays = records
                    .get(name)
                    .is_some_and(|record| record.source == attempt.source);
                if !stays {
                    attempt.task.abort();
                }
                stays
            });
            for (name, record) in records {
                if !leads {
                    continue;
                }
                let Some(how) = self.due(&record, attempts.get(&name)) else {
                    continue;
                };
                let catalogs = Arc::clone(&self.catalogs);
                let catalog = name.clone();
                let task = tasks.spawn(async move {
                    if let Err(error) = catalogs.update(&catalog, None, how).await {
                        tracing::warn!(%catalog, %error, "cannot refresh a catalogue");
                    }
                });
                let source = record.source;
                let began = Instant::now();
                attempts.insert(name, RefreshAttempt { source, began, task });
            }
        }
    }

    fn due(&self, record: &CatalogRecord, last: Option<&RefreshAttempt>) -> Option<CatalogRefresh> {
        let pause = match &record.unread {
            Some(_) if record.error.is_none() => STEP_PAUSE,
            Some(position) if position.cursor.is_some() => FAILED_STEP_PAUSE,
            _ => REFRESH_INTERVAL,
        };
        if record.source.is_none()
            || last.is_some_and(|last| !last.task.is_finished() || last.began.elapsed() < pause)
        {
            return None;
        }
        let is_older =
            |at: Timestamp, age: Duration| clock::now().unix_ms() - at.unix_ms() >= age.as_millis() as i64;
        let is_complete = record.unread.is_none() && self.catalogs.copies.loaded(&record.copy).is_some();
        if is_complete && !is_older(record.refreshed_at, REFRESH_INTERVAL) {
            return None;
        }
        // After a failure the changes come first, so that a list that keeps failing does not hold them up.
        let is_whole_due =
            record.error.is_none() && record.read_whole_at.is_none_or(|at| is_older(at, WHOLE_INTERVAL));
        if is_whole_due || record.entries <= SMALL_ENTRIES_MAX {
            Some(CatalogRefresh::Whole)
        } else {
            Some(CatalogRefresh::Changes)
        }
    }
}
