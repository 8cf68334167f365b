//! Limits on tool calls and language models: for persons, groups, keys, servers and tools, exact over all nodes.
//!
//! Each count of a limit has an owner, the node that its address `limit/NAME/WHO` belongs to. The owner lends portions to the
//! nodes, which spend them in memory. So a call needs no other node unless a count is near its limit, the limit is never
//! exceeded, and a node without a connection spends only what it has borrowed.
//!
//! A period slides: within any 60 seconds, there are no more calls than a limit per minute allows.
//!
//! # Layout
//! - here: the actor, which follows the records of limits and borrows ahead; `messages`: [`LimitsHandle`]
//! - `permit`: admitting a call; `rules`: which limits it counts for; `definition`, `prices`: what a limit says; pure
//! - `accounts`, `account`: the counts of a limit, and what the node has of one; `identity`: its requests' numbers
//! - `ledger`, `local_quota`: lending and spending units, pure, with the reason why they are exact; `places`: calls at once, pure
//! - `tokens`: requests to language models, which are counted afterwards; `debt`: what a node has yet to report, pure
//! - `host`, `owner`: the owner's side; `wire`: what the nodes say to each other
//! - `usage`: how much of each limit is in use, for administrators and for each caller
//! - `storage`: the records; `context`: what all of these have in common; `clock`
//!
//! State: limits and quota leases are replicated (trees `limits`, `limit_leases`). Quota leases for a second and places for running calls
//! are in memory at their owner.

mod account;
mod accounts;
mod clock;
mod context;
mod debt;
mod definition;
mod error;
mod gate;
mod host;
mod identity;
mod ledger;
mod local_quota;
mod messages;
mod owner;
mod permit;
mod places;
mod prices;
mod rules;
mod storage;
#[cfg(test)]
mod tests;
mod tokens;
mod usage;
mod wire;

use std::sync::Arc;
use std::time::Duration;

use serde_json::json;
use troupe_cluster::{ActorLocation, ClusterHandle};
use troupe_protocol::cluster::{Address, EntityKind};

pub use definition::check as check_limit;
pub use error::LimitError;
pub use messages::{LimitsHandle, LimitsMessage};
pub use permit::{Admission, CallAllowance, LimitReached};
pub use rules::LimitedCall;
pub use tokens::ModelCounts;
pub use usage::CallerCount;

use context::LimitsContext;
use host::LimitsHost;
use rules::LimitRules;
use storage::LimitTrees;
use troupe_runtime::{
    Actor, ActorError, ActorPath, ChildSpec, Context, Deadline, ExitReason, Mailbox, System,
};
use troupe_store::replicated::nudge;
use troupe_store::{RecordBatch, Store, StoreError, TreeFeed};

/// The most limits.
pub const LIMITS_MAX: usize = 1_000;

const MAILBOX_MESSAGES_MAX: u32 = 1_024;
/// Interval of reports to the owners about running calls.
const TICK: Duration = Duration::from_secs(3);
/// After how many ticks unused counts are forgotten, and quota leases that are over are reported.
const TICKS_TO_FORGET: u32 = 20;
/// The most expired records that are removed at once.
const REMOVED_AT_ONCE_MAX: usize = 256;
const REMOVAL_TIMEOUT: Duration = Duration::from_secs(5);
/// The most counts that are reported at such a tick.
const REPORTED_PER_TICK_MAX: usize = 1_024;
/// How long a node that stops may take to give back what it has borrowed.
const RETURN_TIMEOUT: Duration = Duration::from_secs(1);

/// Opens the trees of this family, for the list of all trees.
pub fn open_trees(store: &Store) {
    LimitTrees::open(store);
}

/// The actor under this path, and the handle to it.
///
/// # Errors
/// When the store cannot read the limits.
pub fn actor(
    system: &System,
    path: ActorPath,
    store: &Store,
    cluster: ClusterHandle,
) -> Result<(LimitsHandle, ChildSpec), StoreError> {
    let mailbox = Mailbox::new(system, path, MAILBOX_MESSAGES_MAX);
    let trees = LimitTrees::open(store);
    let context = Arc::new(LimitsContext::new(trees, cluster));
    // Calls are limited from the first one on.
    let rules = LimitRules::new(context.trees.read_limits()?, &LimitRules::default());
    context.rules.store(Arc::new(rules));
    context.ages.read_all(&context.trees)?;
    let host = LimitsHost::register(&context);
    let handle = LimitsHandle {
        mailbox: mailbox.clone(),
        context: Arc::clone(&context),
    };
    let child = ChildSpec::actor(mailbox, move || LimitsActor {
        feed: context.trees.follow(),
        context: Arc::clone(&context),
        host: Arc::clone(&host),
        ticks: 0,
    });
    Ok((handle, child))
}

struct LimitsActor {
    context: Arc<LimitsContext>,
    host: Arc<LimitsHost>,
    feed: TreeFeed,
    ticks: u32,
}

impl Actor for LimitsActor {
    type Message = LimitsMessage;
    const KIND: &'static str = "limits";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        let changes = self.context.trees.follow();
        let nudges = nudge(changes, ctx.mailbox().clone(), || LimitsMessage::CatchUp);
        ctx.spawn("follow the limits", nudges);
        self.context.ages.read_all(&self.context.trees)?;
        self.read_limits()?;
        ctx.every(TICK, LimitsMessage::Tick);
        Ok(())
    }

    async fn handle(&mut self, message: LimitsMessage, ctx: &Context<Self>) -> Result<(), ActorError> {
        match message {
            LimitsMessage::CatchUp => self.catch_up()?,
            LimitsMessage::Refresh { reply } => {
                self.catch_up()?;
                reply.send(());
            }
            LimitsMessage::Refill(count) => {
                let context = Arc::clone(&self.context);
                ctx.spawn("borrow", async move {
                    // If the lock is taken, a call is already asking for all.
                    if let Ok(_turn) = count.0.asking.try_lock() {
                        context.ask_owner(&count.0, 1).await;
                    }
                });
            }
            LimitsMessage::Tick(_tick) => self.tick(ctx),
        }
        Ok(())
    }

    /// Gives back what this node has borrowed, which would otherwise count as spent.
    async fn stopped(&mut self, _: &ExitReason) {
        let rules = self.context.rules.load_full();
        rules.suspend();
        let mut accounts = rules.unreported();
        accounts.extend(rules.places_in_use());
        let _ = tokio::time::timeout(RETURN_TIMEOUT, self.context.report(accounts)).await;
    }

    fn snapshot(&self) -> serde_json::Value {
        json!({
            "limits": self.context.rules.load().len(),
            "limits_max": LIMITS_MAX,
            "counts_owned": troupe_cluster::EntityHost::count(&*self.host),
        })
    }
}

impl LimitsActor {
    fn catch_up(&mut self) -> Result<(), StoreError> {
        let Some(changed) = self.feed.drain() else {
            return Ok(());
        };
        self.context.ages.note(&self.context.trees, &changed)?;
        if storage::concerns_limits(&changed) {
            self.read_limits()?;
        }
        Ok(())
    }

    fn read_limits(&self) -> Result<(), StoreError> {
        let limits = self.context.trees.read_limits()?;
        let before = self.context.rules.load_full();
        self.context
            .rules
            .store(Arc::new(LimitRules::new(limits, &before)));
        Ok(())
    }

    fn tick(&mut self, ctx: &Context<Self>) {
        self.ticks += 1;
        let rules = self.context.rules.load_full();
        for account in rules.places_in_use() {
            let context = Arc::clone(&self.context);
            ctx.spawn("renew reservations", async move {
                let _turn = account.asking.lock().await;
                context.ask_owner(&account, 0).await;
            });
        }
        if self.ticks.is_multiple_of(TICKS_TO_FORGET) {
            rules.forget_idle();
            self.host.forget_idle();
            let context = Arc::clone(&self.context);
            let mut unreported = rules.unreported();
            unreported.truncate(REPORTED_PER_TICK_MAX);
            ctx.spawn("report and remove old loans", async move {
                context.report(unreported).await;
                if let Err(error) = remove_old_leases(&context).await {
                    tracing::debug!(%error, "cannot delete expired reservations yet");
                }
            });
        }
    }
}

/// Removes expired records. The owner of a count removes its record.
async fn remove_old_leases(context: &LimitsContext) -> Result<(), troupe_store::WriteError> {
    let is_own = |(key, _): &(String, u64)| {
        let address = Address::new(EntityKind::Limit, key.as_str());
        matches!(context.cluster.locate(&address), ActorLocation::Here(_))
    };
    let leases = &context.trees.leases;
    let over = context.ages.over().into_iter().filter(is_own);
    for (key, revision) in over.take(REMOVED_AT_ONCE_MAX) {
        let record = leases.get_versioned(&key)?;
        let Some(record) = record.filter(|record| record.value.revision == revision) else {
            continue; // changed meanwhile
        };
        let deadline = Deadline::within(REMOVAL_TIMEOUT);
        if context.age_ms(&key, &record.value, deadline).await < record.value.counts_for_ms() {
            continue; // over only by the wall clock of this node
        }
        let mut batch = RecordBatch::default();
        leases.guard_into(&mut batch, &key, Some(record.version));
        leases.remove_into(&mut batch, &key);
        context.trees.store.write_records(batch, deadline).await?;
    }
    Ok(())
}
