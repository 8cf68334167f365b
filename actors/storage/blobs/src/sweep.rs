//! The garbage collection: it removes the files that no owner needs and nothing protects.
//!
//! It fails closed. Nothing is removed before all owners run, while this node may lack records, or if one owner cannot answer.
//! It runs at the start of the node, which removes what a crash has left, and afterwards only when there may be garbage.

use std::collections::HashSet;
use std::fs::File;
use std::sync::Weak;
use std::sync::atomic::Ordering;
use std::time::Duration;

use serde_json::json;
use tokio::time::{Instant, sleep, timeout_at};
use troupe_runtime::{
    Actor, ActorError, ActorPath, ChildSpec, Context, Deadline, Mailbox, NoMessage, System, boxed_future,
};
use troupe_store::replicated::WRITE_TIMEOUT;
use troupe_store::{BlobId, StoreError};

use crate::{BlobError, BlobOwner, BlobService};

/// The shortest pause after a sweep. Requests that arrive meanwhile share the next one.
const PAUSE_MIN: Duration = Duration::from_secs(3);
const PAUSE_MAX: Duration = Duration::from_secs(20);
/// A home that keeps changing keeps asking for sweeps, and each lists all files. So a pause is this many times as long as its sweep.
const PAUSE_FACTOR: u32 = 20;
/// The pause after a failure that needs an operator.
const FAILED_PAUSE: Duration = Duration::from_secs(60);

impl BlobService {
    /// Adds an owner, before the [actor](Self::child) starts. Once an owner is dropped, nothing is removed any more.
    pub fn register(&self, owner: Weak<dyn BlobOwner>) {
        self.0.owners.lock().push(owner);
    }

    /// Has the garbage removed within seconds, because an owner needs fewer blobs.
    pub fn sweep_soon(&self) {
        self.0.usage.sweep_due.notify_one();
    }

    /// Removes the garbage before a user is told of a deletion. After a failure, the actor tries again.
    pub async fn sweep_now(&self) {
        if self.sweep().await.is_err() {
            self.sweep_soon();
        }
    }

    /// Removes the garbage. Returns the blobs that no owner needs, but that stay because they are pinned or expected.
    ///
    /// # Errors
    /// When it is not known which blobs are needed, or the disk fails.
    #[boxed_future]
    pub async fn sweep(&self) -> Result<HashSet<BlobId>, BlobError> {
        if !self.0.has_all_owners.load(Ordering::Acquire) {
            return Err(BlobError::OwnersAbsent);
        }
        let known_at = Instant::now();
        let caught_up = self.0.store.linearize(Deadline::within(WRITE_TIMEOUT)).await;
        caught_up.map_err(BlobError::Behind)?;
        let sweep = move |service: &Self| {
            let _sweeping = service.0.sweeping.lock();
            service.0.usage.lock().begin_sweep(known_at);
            let swept = service.remove_unneeded();
            let mut usage = service.0.usage.lock();
            usage.spared = None;
            usage.last_sweep_ms = Some(known_at.elapsed().as_millis() as u64);
            swept
        };
        self.in_background(sweep).await
    }

    fn remove_unneeded(&self) -> Result<HashSet<BlobId>, BlobError> {
        let mut unneeded = self.files().list()?;
        if !unneeded.is_empty() {
            self.spare_needed(&mut unneeded, &self.replicas().needed()?);
        }
        let owners = self.0.owners.lock().clone();
        for owner in owners {
            if unneeded.is_empty() {
                break;
            }
            let needed = owner.upgrade().ok_or(BlobError::OwnersAbsent)?.needed()?;
            self.spare_needed(&mut unneeded, &needed);
        }
        let mut spared = HashSet::new();
        let mut failure = None;
        for id in unneeded {
            match self.remove_unless_spared(&id) {
                Ok(true) => {}
                Ok(false) => {
                    spared.insert(id);
                }
                // One file that stays is no reason to keep the others.
                Err(error) => failure = Some(error),
            }
        }
        failure.map_or(Ok(spared), |error| Err(error.into()))
    }

    fn spare_needed(&self, unneeded: &mut HashSet<BlobId>, needed: &HashSet<BlobId>) {
        unneeded.retain(|id| !needed.contains(id));
        self.0.usage.lock().expected.retain(|id, _| !needed.contains(id));
    }

    /// Returns whether the blob was removed.
    fn remove_unless_spared(&self, id: &BlobId) -> Result<bool, StoreError> {
        // Freeing a large file is slow. While the file is open, that happens after the lock is released.
        let _open = File::open(self.path(id));
        let mut usage = self.0.usage.lock();
        if usage.spared.as_ref().is_none_or(|spared| spared.contains(id)) {
            return Ok(false);
        }
        self.files().remove(id)?;
        usage.note_missing(id);
        Ok(true)
    }

    /// The actor that sweeps and repairs. It must start after all owners have registered.
    pub fn child(&self, system: &System, path: ActorPath) -> ChildSpec {
        let service = self.clone();
        ChildSpec::actor(Mailbox::new(system, path, 1), move || {
            BlobSweeper(service.clone())
        })
    }

    async fn keep_sweeping(self) {
        let mut last_failure = None;
        loop {
            let began = Instant::now();
            let mut pause = PAUSE_MIN;
            let next_at = match self.sweep().await {
                Ok(_) => {
                    pause = (began.elapsed() * PAUSE_FACTOR).clamp(PAUSE_MIN, PAUSE_MAX);
                    last_failure = None;
                    self.0.usage.lock().expected.values().min().copied()
                }
                Err(BlobError::Behind(error)) => {
                    tracing::debug!(%error, "cannot remove unneeded files yet");
                    Some(Instant::now())
                }
                Err(error) => {
                    let failure = Some(error.to_string());
                    if failure != last_failure {
                        tracing::warn!(%error, "cannot remove unneeded files; trying again later");
                    }
                    last_failure = failure;
                    Some(Instant::now() + FAILED_PAUSE)
                }
            };
            sleep(pause).await;
            let requested = self.0.usage.sweep_due.notified();
            match next_at {
                Some(next_at) => timeout_at(next_at, requested).await.unwrap_or_default(),
                None => requested.await,
            }
        }
    }
}

struct BlobSweeper(BlobService);

impl Actor for BlobSweeper {
    type Message = NoMessage;
    const KIND: &'static str = "blobs";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        let service = self.0.clone();
        service.0.has_all_owners.store(true, Ordering::Release);
        ctx.spawn_untraced("remove unneeded files", service.keep_sweeping());
        let service = self.0.clone();
        ctx.spawn_untraced("repair the copies of files", async move {
            let replicas = service.replicas();
            tokio::join!(replicas.follow_references(), replicas.keep_repairing());
        });
        Ok(())
    }

    async fn handle(&mut self, message: NoMessage, _: &Context<Self>) -> Result<(), ActorError> {
        match message {}
    }

    fn snapshot(&self) -> serde_json::Value {
        let service = &self.0;
        let usage = service.0.usage.lock();
        json!({
            "pinned": usage.pinned.len(),
            "expected": usage.expected.len(),
            "damaged": usage.damaged.len(),
            "last_sweep_ms": usage.last_sweep_ms,
            "last_repair": *service.0.replicas.last_repair.lock(),
        })
    }
}
