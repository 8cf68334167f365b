//! Follows the catalogues of the cluster, and refreshes them on the leader.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use troupe_protocol::retry::Backoff;
use troupe_runtime::{Actor, ActorError, ActorPath, ChildSpec, Context, Mailbox, System};

use crate::{Catalogs, now};
use troupe_runtime::NoMessage;

/// The official registry expects about one reading an hour.
const REFRESH_EVERY: Duration = Duration::from_secs(3_600);
const LOOK_EVERY: Duration = Duration::from_secs(60);
/// The pauses while no other node gives a copy.
const BACKOFF: Backoff = Backoff {
    first: Duration::from_millis(500),
    max: LOOK_EVERY,
};

struct CatalogsActor(Arc<Catalogs>);

impl Actor for CatalogsActor {
    type Message = NoMessage;
    const KIND: &'static str = "catalogs";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        ctx.spawn_untraced("follow the catalogues", Arc::clone(&self.0).follow_changes());
        ctx.spawn_untraced("refresh the catalogues", Arc::clone(&self.0).refresh_hourly());
        Ok(())
    }

    async fn handle(&mut self, message: NoMessage, _: &Context<Self>) -> Result<(), ActorError> {
        match message {}
    }

    fn snapshot(&self) -> serde_json::Value {
        let copies = self.0.copies.load();
        copies
            .iter()
            .map(|(name, copy)| (name.to_string(), copy.entries.len()))
            .collect()
    }
}

impl Catalogs {
    /// The actor at `path`.
    pub fn child(self: &Arc<Self>, system: &System, path: ActorPath) -> ChildSpec {
        let catalogs = Arc::clone(self);
        ChildSpec::actor(Mailbox::new(system, path, 1), move || {
            CatalogsActor(Arc::clone(&catalogs))
        })
    }

    async fn follow_changes(self: Arc<Self>) {
        let (mut changes, mut failures) = (
            self.parts
                .store
                .follow(&[self.records.name(), self.requests.name()]),
            0,
        );
        loop {
            self.count_requests();
            failures = if self.follow().await { 0 } else { failures + 1 };
            tokio::select! {
                changed = changes.next() => if changed.is_none() { return },
                () = tokio::time::sleep(BACKOFF.pause(failures, fastrand::f64())), if failures > 0 => {}
            }
            changes.drain();
        }
    }

    async fn refresh_hourly(self: Arc<Self>) {
        let (cluster, mut tried) = (&self.parts.cluster, HashMap::new());
        loop {
            tokio::time::sleep(LOOK_EVERY).await;
            tried.retain(|_, at: &mut Instant| at.elapsed() < REFRESH_EVERY);
            for (name, record) in self.all().collect::<Vec<_>>() {
                let is_old =
                    now().unix_ms() - record.refreshed_at.unix_ms() >= REFRESH_EVERY.as_millis() as i64;
                let is_due = is_old || self.loaded(&record.copy).is_none();
                if cluster.leads() && is_due && record.source.is_some() && !tried.contains_key(&name) {
                    tried.insert(name.clone(), Instant::now());
                    if let Err(error) = self.refresh(&name).await {
                        tracing::warn!(catalog = %name, %error, "cannot refresh a catalogue");
                    }
                }
            }
        }
    }
}
