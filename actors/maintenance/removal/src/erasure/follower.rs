//! Each node's part of an erasure: its local data.

use std::sync::Arc;
use std::time::Duration;

use troupe_policy::data_owner::{LocalErasure, ServiceError, failed};
use troupe_policy::erasure::{self, Erasure};
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;
use troupe_runtime::{
    Actor, ActorError, ActorPath, ChildSpec, Context, Deadline, Mailbox, NoMessage, System,
};
use troupe_store::replicated::WRITE_TIMEOUT;
use troupe_store::{RecordBatch, WriteError, retry_on_conflict};

use crate::Removals;

/// Without a change of the records: a server may have moved here with a copy of its homes, or a member may have been removed.
const POLL_INTERVAL: Duration = Duration::from_secs(30);
const AGAIN_AFTER: Duration = Duration::from_millis(500);
const AGAIN_AFTER_FAILURE: Duration = Duration::from_secs(5);

struct ErasureActor(Arc<Removals>);

impl Actor for ErasureActor {
    type Message = NoMessage;
    const KIND: &'static str = "erasures";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        ctx.spawn_untraced("follow the erasures", follow(self.0.clone()));
        Ok(())
    }

    async fn handle(&mut self, message: NoMessage, _: &Context<Self>) -> Result<(), ActorError> {
        match message {}
    }

    fn snapshot(&self) -> serde_json::Value {
        serde_json::json!({ "unfinished": erasure::open_trees(&self.0.store).len().ok() })
    }
}

impl Removals {
    /// The actor at `path`, which follows the erasures.
    pub fn child(self: &Arc<Self>, system: &System, path: ActorPath) -> ChildSpec {
        let removals = Arc::clone(self);
        ChildSpec::actor(Mailbox::new(system, path, 1), move || {
            ErasureActor(Arc::clone(&removals))
        })
    }
}

async fn follow(removals: Arc<Removals>) {
    let mut changes = removals.store.follow(&[erasure::TREE]);
    loop {
        let pause = match Box::pin(follow_all(&removals)).await {
            Ok(true) => POLL_INTERVAL,
            Ok(false) => AGAIN_AFTER,
            Err(error) => {
                tracing::warn!(error = %error.detail, "cannot erase a user's data on this node yet");
                AGAIN_AFTER_FAILURE
            }
        };
        if let Ok(None) = tokio::time::timeout(pause, changes.next()).await {
            return;
        }
    }
}

/// Returns whether this node has done its part of all erasures.
async fn follow_all(removals: &Removals) -> Result<bool, ServiceError> {
    let erasures = erasure::open_trees(&removals.store);
    if erasures.is_empty().map_err(failed)? {
        return Ok(true);
    }
    // A node that returns must know the present users and servers first.
    let caught_up = removals.registry.linearized_view(Deadline::within(WRITE_TIMEOUT));
    if caught_up.await.is_err() {
        return Ok(false);
    }
    removals.access.refresh().await;
    let all: Vec<(String, Erasure)> = erasures
        .scan_prefix("")
        .collect::<Result<_, _>>()
        .map_err(failed)?;
    let mut is_done = true;
    let mut failure = None;
    for (key, erasure) in all {
        match follow_one(removals, &key, &erasure).await {
            Ok(is_erased) => is_done &= is_erased,
            // One erasure does not hold up the others.
            Err(error) => failure = Some(error),
        }
    }
    failure.map_or(Ok(is_done), Err)
}

async fn follow_one(removals: &Removals, key: &str, erasure: &Erasure) -> Result<bool, ServiceError> {
    let Some(removed_at) = erasure.removed_at else {
        return Ok(true);
    };
    let local = local_erasure(removals, erasure.clone(), removed_at);
    let is_pending = !erasure.done.contains(&removals.cluster.node_id());
    for owner in removals.owners.iter() {
        if (is_pending || owner.receives_copies()) && !owner.erase_local(&local).await? {
            return Ok(false);
        }
    }
    acknowledge(removals, key, erasure).await.map_err(failed)?;
    Ok(true)
}

fn local_erasure(removals: &Removals, mut erasure: Erasure, removed_at: Timestamp) -> LocalErasure {
    // Not at the time of the request: a node without a majority may have served the user after that.
    let now = clock::now();
    for held in erasure.names.clone() {
        erasure.end_name(&held.name, now);
    }
    // The record knows the earlier holders of a name.
    let policy = removals.access.policy().load();
    for user in policy.users() {
        erasure.end_name(&user.name, user.created_at.max(removed_at));
    }
    // An account has the same ID when it signs in again.
    let is_back = erasure
        .users()
        .into_iter()
        .any(|user| policy.user(user).is_some());
    LocalErasure {
        erasure,
        spared_from: is_back.then_some(removed_at),
    }
}

/// Notes that this node is done, and removes the record once all members are.
async fn acknowledge(removals: &Removals, key: &str, followed: &Erasure) -> Result<(), WriteError> {
    let erasures = erasure::open_trees(&removals.store);
    retry_on_conflict!({
        let stored = erasures.get_versioned(key)?;
        let Some(mut stored) = stored.filter(|stored| stored.value.removed_at == followed.removed_at) else {
            return Ok(());
        };
        let is_new = stored.value.done.insert(removals.cluster.node_id());
        let membership = removals.cluster.membership();
        let mut batch = RecordBatch::default();
        erasures.guard_into(&mut batch, key, Some(stored.version));
        if membership
            .members
            .keys()
            .all(|node| stored.value.done.contains(node))
        {
            erasures.remove_into(&mut batch, key);
        } else if is_new {
            erasures.put_into(&mut batch, key, &stored.value)?;
        } else {
            return Ok(());
        }
        removals.store.write_whole(batch).await
    })
}
