//! The audit log: who did what. It has two parts.
//!
//! **The chain** is replicated. The store passes each write of rights or setup to a hook, which adds entries to the same batch, so no
//! way of writing can differ or lose them. Each record has the digest of the one before it. The entry of a restore also has the head of
//! the backup's chain. Administrative actions that change no such record join through the actor.
//!
//! **The local log** has users' own activity, failures and refusals, and all events from before release 0.4.
//! Recording never waits and never fails: an event goes into the actor's mailbox. If the mailbox is full, the event is counted as lost,
//! and the loss is logged. The actor writes events in batches, one at a time. Beyond [`AuditSettings::events_max`], the oldest events are
//! removed.
//!
//! State: owned by the node's store (tree `audit`, by ULID, so in the order of time). Before a node leaves the cluster, two
//! others [adopt](AuditHandle::adopt) its events. The chain is in the replicated trees `audit_chain` and `audit_head`.
//!
//! # Layout
//! - `act`: who causes a write; `kinds`: the entry for a changed record; `hook`: the entries of a write; `restore`: those of a restore
//! - `record`, `chain`, `verify`: the chain's format, its changes, its check; `tallies`: bounds for callers
//! - `messages`, `state`: the handle, and the events that wait; `query`: reading both parts; `removed_servers`: times of removals; `erase`: pseudonyms

use std::sync::Arc;
use std::time::Duration;

use serde_json::json;
use troupe_cluster::ClusterHandle;
use troupe_protocol::access::AuditEvent;
use troupe_protocol::text::counted;
use troupe_runtime::clock;
use troupe_store::life_cycle::PersonalData;

use troupe_runtime::{
    Actor, ActorError, ActorPath, ChildSpec, Context, Deadline, ExitReason, Mailbox, System,
};
use troupe_store::{Change, Store, StoreError, TypedTree};

mod act;
mod chain;
mod erase;
mod error;
mod hook;
mod kinds;
mod messages;
mod query;
mod record;
mod removed_servers;
mod restore;
mod state;
mod tallies;
mod verify;
mod withdrawals;

#[cfg(test)]
mod tests;

pub use act::{AuditedAction, RequestPreconditions};
pub use chain::{AuditChain, HEAD_TREE};
pub use erase::PastUsers;
pub use error::AuditError;
pub use messages::{AuditHandle, AuditMessage, NewAuditEvent};
pub use record::ChainHead;
pub use removed_servers::{chain_begins_at, server_removals_since};
pub use restore::{AuditedRecords, BY_RESTORE};
pub use withdrawals::Withdrawals;

use messages::{AuditCounters, REFUSAL};
use state::AuditState;

/// Events that wait in the mailbox. As many can wait for the next batch.
const MAILBOX_MESSAGES_MAX: u32 = 4096;
/// An event that the chain has not taken by then stays local.
const APPEND_TIMEOUT: Duration = Duration::from_secs(3);
/// The chain gets one count of refusals for each caller in this time.
const PERIOD: Duration = Duration::from_secs(600);
const AGE_MAX_DEFAULT: Duration = Duration::from_hours(365 * 24);
const AUDIT_TREE: &str = "audit";
const AUDIT_SCHEMA: u16 = 1;

/// The size of the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AuditSettings {
    /// The most events in the local log.
    pub events_max: u64,
    /// How long the chain keeps its entries.
    pub age_max: Duration,
}

impl Default for AuditSettings {
    fn default() -> Self {
        Self {
            events_max: 100_000,
            age_max: AGE_MAX_DEFAULT,
        }
    }
}

/// Opens the trees of this family, for the list of all trees.
pub fn open_trees(store: &Store) -> Result<(), StoreError> {
    chain::trees(store);
    store
        .tree::<AuditEvent>(AUDIT_TREE, AUDIT_SCHEMA, PersonalData::ErasedByOwner)
        .map(drop)
}

/// The handle, and how to start the actor. Changes reach the chain once the handle is the store's [hook](Store::set_hook).
///
/// # Errors
/// When the store cannot open or read the log.
pub fn actor(
    system: &System,
    path: ActorPath,
    store: &Store,
    cluster: ClusterHandle,
    settings: AuditSettings,
) -> Result<(AuditHandle, ChildSpec), AuditError> {
    let tree = store.tree::<AuditEvent>(AUDIT_TREE, AUDIT_SCHEMA, PersonalData::ErasedByOwner)?;
    let counters = Arc::new(AuditCounters::default());
    counters.set_kept(AuditState::restore(settings.events_max, &tree)?.kept());
    let mailbox = Mailbox::new(system, path, MAILBOX_MESSAGES_MAX);
    let chain = AuditChain::new(store, cluster, settings.age_max);
    let handle = AuditHandle::new(mailbox.clone(), tree.clone(), Arc::clone(&counters), chain);
    let log = handle.clone();
    let factory = move || AuditActor {
        log: log.clone(),
        tree: tree.clone(),
        counters: Arc::clone(&counters),
        state: AuditState::new(settings.events_max),
    };
    Ok((handle, ChildSpec::actor(mailbox, factory)))
}

struct AuditActor {
    log: AuditHandle,
    tree: TypedTree<AuditEvent>,
    counters: Arc<AuditCounters>,
    state: AuditState,
}

impl Actor for AuditActor {
    type Message = AuditMessage;
    const KIND: &'static str = "audit";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        ctx.every(PERIOD, AuditMessage::EndPeriod);
        self.state = AuditState::restore(self.state.events_max(), &self.tree)?;
        self.counters.set_kept(self.state.kept());
        Ok(())
    }

    async fn handle(&mut self, message: AuditMessage, ctx: &Context<Self>) -> Result<(), ActorError> {
        match message {
            AuditMessage::Record(event) => {
                if !self.state.gather(*event) {
                    self.counters.lose(1, "too many events at once");
                }
            }
            AuditMessage::Append(event) => self.append(*event, ctx),
            AuditMessage::Appended(id, succeeded) => self.state.appended(id, succeeded),
            AuditMessage::EndPeriod(_tick) => self.end_period(ctx),
            AuditMessage::Written(outcome) => {
                let written = self.state.written(outcome.is_ok());
                match outcome {
                    Ok(()) => self.counters.set_kept(self.state.kept()),
                    Err(error) => self.counters.lose(written, &error.to_string()),
                }
            }
            AuditMessage::Flush(reply) => self.state.await_flush(reply),
            AuditMessage::Adopt(events, reply) => reply.send(self.adopt(events).await),
        }
        self.write(ctx);
        Ok(())
    }

    /// Writes all waiting events. Those of an unfinished write are written again, under the same keys.
    async fn stopped(&mut self, _: &ExitReason) {
        let events = self.state.take_all();
        let lost = events.len();
        if let Err(error) = self.tree.batch(puts(&events)).await {
            self.counters.lose(lost, &error.to_string());
        }
    }

    fn snapshot(&self) -> serde_json::Value {
        json!({
            "events": self.state.kept(),
            "events_max": self.state.events_max(),
            "gathered": self.state.gathered(),
            "lost": self.counters.lost(),
        })
    }
}

impl AuditActor {
    /// Sends an event to the chain, or leaves it to the local log.
    fn append(&mut self, event: AuditEvent, ctx: &Context<Self>) {
        if !self.state.gather(event) {
            self.counters.lose(1, "too many events at once");
        } else if let Some(event) = self.state.set_aside() {
            let chain = self.log.chain().clone();
            ctx.spawn_to_self("append to the chain", async move {
                let appended = chain.append(&event, None, Deadline::within(APPEND_TIMEOUT)).await;
                AuditMessage::Appended(event.id, appended.is_ok())
            });
        }
    }

    fn end_period(&mut self, ctx: &Context<Self>) {
        for (caller, count) in self.log.shared.tallies.end_period() {
            let event = NewAuditEvent::new(&caller, REFUSAL, counted(count as usize, "request"));
            let event = self.log.completed(event.refused("in 10 minutes at one node"));
            self.append(event, ctx);
        }
        let chain = self.log.chain().clone();
        ctx.spawn("remove old entries", async move {
            if let Err(error) = chain.remove_old().await {
                tracing::warn!(%error, "cannot remove old audit entries");
            }
        });
    }

    /// Writes the events of another node that are not here.
    async fn adopt(&mut self, events: Vec<AuditEvent>) -> Result<u64, StoreError> {
        let mut new = Vec::with_capacity(events.len());
        for event in events {
            if !self.tree.contains(&event.id.to_string())? {
                new.push(event);
            }
        }
        if new.is_empty() {
            return Ok(0);
        }
        self.tree.batch(puts(&new)).await?;
        self.state.adopted(new.len() as u64);
        self.counters.set_kept(self.state.kept());
        Ok(new.len() as u64)
    }

    /// Writes the waiting events, unless a write is running.
    fn write(&mut self, ctx: &Context<Self>) {
        let Some(batch) = self.state.next_batch() else {
            return;
        };
        let tree = self.tree.clone();
        ctx.spawn_to_self("write", async move {
            AuditMessage::Written(write(&tree, &batch.events, batch.surplus).await)
        });
    }
}

async fn write(
    tree: &TypedTree<AuditEvent>,
    events: &[AuditEvent],
    surplus: usize,
) -> Result<(), StoreError> {
    let mut changes = puts(events);
    for oldest in tree.keys().take(surplus) {
        changes.push(Change::Remove(oldest?));
    }
    tree.batch(changes).await
}

/// Records an event in the store of a node that does not run.
///
/// # Errors
/// When the store cannot be written.
pub async fn record_offline(store: &Store, event: NewAuditEvent) -> Result<(), AuditError> {
    let tree = store.tree::<AuditEvent>(AUDIT_TREE, AUDIT_SCHEMA, PersonalData::ErasedByOwner)?;
    let event = event.at(clock::now());
    Ok(tree.put(&event.id.to_string(), &event).await?)
}

fn puts(events: &[AuditEvent]) -> Vec<Change<AuditEvent>> {
    events
        .iter()
        .map(|event| Change::Put(event.id.to_string(), event.clone()))
        .collect()
}
