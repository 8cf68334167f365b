//! The actor of stored results: it copies files, writes deliveries and changes, settles the calls of lost runners, and removes what has
//! expired.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use futures::future::join_all;
use serde_json::json;
use tokio::time::{sleep, timeout};
use troupe_protocol::long_call::LongCallId;
use troupe_runtime::Ticker;
use troupe_runtime::blocking;
use troupe_runtime::clock;
use troupe_runtime::{Actor, ActorError, ActorPath, ChildSpec, Context, Mailbox, System};
use troupe_store::replicated::nudge;
use troupe_store::{BlobId, RecordBatch, StoreError, TreeChange, TreeFeed, WriteError};

use super::record::{LongCallRecord, LongCallStage, StoredResult};
use super::{CALLS_MAX, RESULT_BYTES_MAX, ResultsContext, ResultsError, ResultsHandle};

const MAILBOX_MESSAGES_MAX: u32 = 64;
const SETTLE_INTERVAL: Duration = Duration::from_secs(2);
const EXPIRE_INTERVAL: Duration = Duration::from_secs(60);
/// An expired record stays for this time, so that all nodes remove their files.
const REMOVED_AFTER: Duration = Duration::from_secs(150);
const REMOVED_AT_ONCE_MAX: usize = 256;
/// A younger call without a runner is on its way to one.
const ABANDONED_AFTER: Duration = Duration::from_secs(10);

#[derive(strum::IntoStaticStr)]
enum ResultsMessage {
    /// Apply the changes in the store.
    CatchUp,
}

/// What a search of all records has found.
#[derive(Default)]
pub(super) struct RecordScan {
    pub expired: Vec<(String, StoredResult)>,
    /// The oldest delivered calls, which exceed the cluster's limits.
    pub surplus: Vec<LongCallId>,
}

struct ResultsActor {
    context: Arc<ResultsContext>,
    feed: TreeFeed,
}

pub(super) fn child(system: &System, path: ActorPath, context: Arc<ResultsContext>) -> ChildSpec {
    let mailbox = Mailbox::new(system, path, MAILBOX_MESSAGES_MAX);
    ChildSpec::actor(mailbox, move || ResultsActor {
        feed: context.records.follow(),
        context: Arc::clone(&context),
    })
}

impl Actor for ResultsActor {
    type Message = ResultsMessage;
    const KIND: &'static str = "kept_results";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        let changes = self.context.records.follow();
        let nudges = nudge(changes, ctx.mailbox().clone(), || ResultsMessage::CatchUp);
        ctx.spawn("follow the kept results", nudges);
        ctx.spawn("write deliveries", Arc::clone(&self.context).keep_delivering());
        ctx.spawn("write changes", Arc::clone(&self.context).keep_writing_changes());
        ctx.spawn("settle long calls", Arc::clone(&self.context).keep_settling());
        ctx.spawn(
            "remove expired results",
            Arc::clone(&self.context).keep_expiring(),
        );
        self.take(&TreeChange::Everything, ctx)?;
        Ok(())
    }

    async fn handle(&mut self, _: ResultsMessage, ctx: &Context<Self>) -> Result<(), ActorError> {
        if let Some(changed) = self.feed.drain() {
            self.take(&changed, ctx)?;
        }
        Ok(())
    }

    fn snapshot(&self) -> serde_json::Value {
        let here = self.context.here.lock();
        json!({
            "large_results": self.context.large_results.load(Relaxed),
            "long_calls": self.context.calls.load(Relaxed),
            "result_bytes": self.context.result_bytes.load(Relaxed),
            "running_here": here.runs.len(),
            "waiting_here": here.callers.len(),
        })
    }
}

impl ResultsActor {
    /// Updates the open calls, counts the results of guards, and copies the results whose copy belongs on this node.
    fn take(&self, changed: &TreeChange, ctx: &Context<Self>) -> Result<(), StoreError> {
        let context = Arc::clone(&self.context);
        context.changes().refresh_open_calls();
        context
            .large_results
            .store(context.index.count("large/")?, Relaxed);
        let results = super::copies::to_copy(&context.records, context.cluster.node_id(), changed);
        if !results.is_empty() {
            ctx.spawn("copy kept results", async move {
                context.copies().copy_all(results).await
            });
        }
        Ok(())
    }
}

impl ResultsHandle {
    /// Removes this node's files of expired results, ahead of the timer.
    ///
    /// # Errors
    /// When the disk fails, or a write is not taken.
    pub async fn sweep(&self) -> Result<(), WriteError> {
        let context = Arc::clone(&self.context);
        let stock = blocking(move || context.take_stock());
        let stock = stock.await.unwrap_or_default();
        let removed = self.context.remove_expired(&stock.expired).await;
        self.context.blobs.sweep_now().await;
        match removed {
            Err(WriteError::Conflict(_)) => Ok(()), // another node has removed the records
            removed => removed,
        }
    }

    /// For how long a [`sweep`](Self::sweep) may spare the records of expired results, if there are any. Blocks.
    pub fn expired_remain_for(&self) -> Option<Duration> {
        (!self.context.take_stock().expired.is_empty()).then_some(REMOVED_AFTER)
    }

    /// Gives up the calls that this node has sent, right before it stops: their outcome is unknown, whatever error the stop causes.
    ///
    /// # Errors
    /// When the write is not taken. The leader then settles the calls.
    pub async fn give_up_running(&self) -> Result<(), WriteError> {
        let context = &self.context;
        let mut losses = Vec::new();
        for call in context.calls_at("unfinished/", None)? {
            if call.stage == LongCallStage::Running && context.here.lock().runs.remove(&call.id).is_some() {
                losses.push(context.lose_runner(call.id));
            }
        }
        join_all(losses).await.into_iter().collect()
    }

    /// Cancels the calls of these identities, and lets their results expire now, without the parameters. Returns their number.
    ///
    /// # Errors
    /// When a write is not taken.
    pub async fn erase(&self, identities: &[String]) -> Result<usize, ResultsError> {
        let records = &self.context.records;
        let mut own: Vec<(String, StoredResult)> = Vec::new();
        for record in records.scan_prefix("") {
            own.extend(Some(record?).filter(|(_, record)| identities.contains(&record.identity)));
        }
        let mut count = 0;
        for (key, record) in own {
            if !record.is_expired(clock::now()) {
                count += 1;
                if let Some(call) = record.call.filter(|call| !call.has_ended()) {
                    self.cancel(call.id, None).await?;
                }
            }
            if let Some(mut record) = records.get(&key)? {
                (record.call, record.expires_at) = (None, record.expires_at.min(clock::now()));
                records.put(&key, &record).await?;
            }
        }
        Ok(count)
    }
}

impl ResultsContext {
    async fn keep_delivering(self: Arc<Self>) {
        loop {
            let ids: Vec<LongCallId> = self.here.lock().delivered.iter().copied().collect();
            let mut writes = Vec::new();
            for id in ids {
                writes.push(self.write_delivery(id));
            }
            join_all(writes).await;
            // The timeout repeats writes that failed.
            let _ = timeout(SETTLE_INTERVAL, self.delivered.notified()).await;
        }
    }

    pub(super) async fn write_delivery(&self, id: LongCallId) {
        if self
            .change(id, None, |call| call.deliver(clock::now()))
            .await
            .is_ok()
        {
            self.here.lock().delivered.remove(&id);
        }
    }

    async fn keep_writing_changes(self: Arc<Self>) {
        let mut ticker = Ticker::new(SETTLE_INTERVAL);
        loop {
            ticker.tick().await;
            let ids: Vec<LongCallId> = self.here.lock().changed.iter().copied().collect();
            join_all(ids.into_iter().map(|id| self.changes().write_change(id))).await;
        }
    }

    async fn keep_settling(self: Arc<Self>) {
        let mut epochs = self.cluster.epochs();
        loop {
            if let Err(error) = self.settle().await {
                tracing::debug!(%error, "cannot settle the long calls of lost runners yet");
            }
            tokio::select! {
                () = sleep(SETTLE_INTERVAL) => {}
                () = self.run_dropped.notified() => {}
                Ok(()) = epochs.changed() => {}
            }
        }
    }

    /// Each node settles the calls that it no longer runs, as after a restart. The leader settles those of nodes that are gone.
    pub(super) async fn settle(&self) -> Result<(), WriteError> {
        let mut losses = Vec::new();
        let mut abandoned = Vec::new();
        let leads = self.cluster.leads();
        for call in self.calls_at("unfinished/", None)? {
            if self.has_lost_runner(&call) {
                losses.push(self.lose_runner(call.id));
            } else if call.needs_runner() && leads {
                match self.on_orphan.get() {
                    Some(on_orphan) if call.approval().is_some() => on_orphan(&call),
                    _ if call.began_at.plus(ABANDONED_AFTER) <= clock::now() => abandoned.push(call.id),
                    _ => {}
                }
            }
        }
        for loss in join_all(losses).await {
            loss?;
        }
        for (id, presence) in self.presences(&abandoned).await {
            if !presence.has_caller {
                self.remove_abandoned(id).await?;
            }
        }
        Ok(())
    }

    fn has_lost_runner(&self, call: &LongCallRecord) -> bool {
        match call.runner {
            Some(node) if node == self.cluster.node_id() => !self.here.lock().runs.contains_key(&call.id),
            Some(node) => self.cluster.leads() && !self.cluster.membership().is_alive(node),
            None => false,
        }
    }

    /// The call record is the note that the runner made before it sent the call.
    async fn lose_runner(&self, id: LongCallId) -> Result<(), WriteError> {
        let lose = |call: &mut LongCallRecord| match call.runner {
            Some(runner) if self.has_lost_runner(call) => {
                call.lose(runner, clock::now(), self.settings.retention)
            }
            _ => false,
        };
        self.change(id, None, lose).await.map(drop)
    }

    async fn remove_abandoned(&self, id: LongCallId) -> Result<(), WriteError> {
        let key = id.to_string();
        let mut batch = RecordBatch::default();
        if let Some(known) = self.records.get_versioned(&key)?
            && let Some(call) = &known.value.call
            && call.needs_runner()
            && call.stage == LongCallStage::Pending
        {
            self.records.guard_into(&mut batch, &key, Some(known.version));
            self.records.remove_into(&mut batch, &key);
        }
        self.write(batch).await
    }

    async fn keep_expiring(self: Arc<Self>) {
        let mut ticker = Ticker::new(EXPIRE_INTERVAL);
        loop {
            let context = Arc::clone(&self);
            let stock = blocking(move || context.take_stock());
            let stock = stock.await.unwrap_or_default();
            if let Err(error) = self.remove_expired(&stock.expired).await {
                tracing::debug!(%error, "cannot remove expired results yet");
            }
            for ids in stock.surplus.chunks(REMOVED_AT_ONCE_MAX) {
                if self.cluster.leads() {
                    join_all(ids.iter().map(|id| self.expire(*id))).await;
                }
            }
            ticker.tick().await;
        }
    }

    /// The record itself stays until all nodes have removed their files.
    pub(super) async fn expire(&self, id: LongCallId) {
        if let Err(error) = self.change(id, None, |call| call.expire(clock::now())).await {
            tracing::debug!(call = %id, %error, "cannot let a long call expire early");
        }
    }

    /// Counts the undelivered long calls and their bytes, and finds the records that must go. Reads all records.
    pub(super) fn take_stock(&self) -> RecordScan {
        let mut stock = RecordScan::default();
        let mut delivered = Vec::new();
        let mut calls = 0;
        let mut bytes = 0;
        for (key, record) in self.records.scan_prefix("").filter_map(Result::ok) {
            if record.is_expired(clock::now()) {
                stock.expired.push((key, record));
            } else if let Some(call) = record.call.as_ref().filter(|call| call.is_delivered) {
                delivered.push((call.expires_at, call.id, record.bytes.unwrap_or(0)));
            } else if record.call.is_some() {
                calls += 1;
                bytes += record.bytes.unwrap_or(0);
            }
        }
        self.calls.store(calls, Relaxed);
        self.result_bytes.store(bytes, Relaxed);
        delivered.sort_by_key(|(expires_at, ..)| *expires_at);
        for (_, id, size) in delivered.into_iter().rev() {
            calls += 1;
            bytes += size;
            if calls > CALLS_MAX || bytes > RESULT_BYTES_MAX {
                stock.surplus.push(id);
            }
        }
        stock
    }

    pub(super) async fn remove_expired(&self, expired: &[(String, StoredResult)]) -> Result<(), WriteError> {
        for records in expired.chunks(REMOVED_AT_ONCE_MAX) {
            let mut batch = RecordBatch::default();
            for (key, record) in records {
                // The call may have been claimed or ended since the search.
                let Some(known) = self
                    .records
                    .get_versioned(key)?
                    .filter(|known| known.value == *record)
                else {
                    continue;
                };
                if let Ok(blob) = record.blob.parse::<BlobId>()
                    && self.blobs.path(&blob).exists()
                {
                    self.blobs.recorded([&blob]);
                    self.blobs.sweep_soon();
                }
                if record.expires_at.plus(REMOVED_AFTER) <= clock::now() {
                    self.records.guard_into(&mut batch, key, Some(known.version));
                    self.records.remove_into(&mut batch, key);
                }
            }
            self.write(batch).await?;
        }
        Ok(())
    }
}
