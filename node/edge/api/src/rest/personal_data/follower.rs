//! Each node's part of an erasure: its call records, audit events, pictures of screens, files of kept results, and private homes.

use std::time::{Duration, SystemTime};

use troupe_edge::{ApiError, ApiResult};
use troupe_policy::call_records::{CallRecordError, erase_former_records};
use troupe_policy::erasure::{self, Erasure};
use troupe_protocol::access::{Principal, Role};
use troupe_protocol::error::Code;
use troupe_runtime::{Actor, ActorError, ActorPath, ChildSpec, Context, Deadline, Mailbox, NoMessage};
use troupe_store::replicated::WRITE_WITHIN;
use troupe_store::{RecordBatch, WriteError};

use crate::state::{ApiState, WeakApiState};

/// Without a change of the records: a server may have moved here with a copy of its homes, or a member may have been removed.
const LOOK_EVERY: Duration = Duration::from_secs(30);
const AGAIN_AFTER: Duration = Duration::from_millis(500);
const AGAIN_AFTER_FAILURE: Duration = Duration::from_secs(5);

struct Follower(WeakApiState);

impl Actor for Follower {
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
        let count = |state: ApiState| erasure::open_trees(&state.store).len().ok();
        serde_json::json!({ "unfinished": self.0.upgrade().and_then(count) })
    }
}

/// The actor at `path`.
pub fn child(state: &ApiState, path: ActorPath) -> ChildSpec {
    let weak = state.downgrade();
    ChildSpec::actor(Mailbox::new(&state.system, path, 1), move || {
        Follower(weak.clone())
    })
}

async fn follow(weak: WeakApiState) {
    let Some(mut changes) = weak.upgrade().map(|state| state.store.follow(&[erasure::TREE])) else {
        return;
    };
    while let Some(state) = weak.upgrade() {
        let pause = match Box::pin(look(&state)).await {
            Ok(true) => LOOK_EVERY,
            Ok(false) => AGAIN_AFTER,
            Err(error) => {
                tracing::warn!(error = %error.problem().detail, "cannot erase a user's data on this node yet");
                AGAIN_AFTER_FAILURE
            }
        };
        drop(state);
        if let Ok(None) = tokio::time::timeout(pause, changes.next()).await {
            return;
        }
    }
}

/// Returns whether this node has done its part of all erasures.
async fn look(state: &ApiState) -> ApiResult<bool> {
    let erasures = erasure::open_trees(&state.store);
    if erasures.is_empty()? {
        return Ok(true);
    }
    // A node that returns must know the present users and servers first.
    if state
        .registry
        .linearized_view(Deadline::within(WRITE_WITHIN))
        .await
        .is_err()
    {
        return Ok(false);
    }
    state.access.refresh().await;
    let all: Vec<(String, Erasure)> = erasures.scan_prefix("").collect::<Result<_, _>>()?;
    let mut is_done = true;
    for (key, erasure) in all {
        let Some(removed_at) = erasure.removed_at else {
            continue;
        };
        // An account has the same ID when it signs in again.
        let policy = state.access.policy().load_full();
        let is_back = erasure
            .users()
            .into_iter()
            .any(|user| policy.user(user).is_some());
        let spared_from = is_back.then(|| SystemTime::from(removed_at.as_jiff()));
        if !state
            .placement
            .erase_homes(&erasure.identities(), spared_from)
            .await?
        {
            is_done = false;
            continue;
        }
        if !erasure.done.contains(&state.node_id) {
            erase_records(state, erasure.clone(), is_back).await?;
        }
        acknowledge(state, &key, &erasure).await?;
    }
    Ok(is_done)
}

async fn erase_records(state: &ApiState, mut erasure: Erasure, is_back: bool) -> ApiResult<()> {
    // Not at the time of the request: a node without a majority may have served the user after that.
    let now = jiff::Timestamp::now().into();
    for held in erasure.names.clone() {
        erasure.end_name(&held.name, now);
    }
    // The record knows the earlier holders of a name.
    let removed_at = erasure.removed_at.unwrap_or(now);
    for user in state.access.users() {
        erasure.end_name(&user.name, user.created_at.max(removed_at));
    }
    state.audit_log.erase_here(&erasure).await?;
    state.guards.kept().sweep().await?;
    if !is_back {
        for user in erasure.users() {
            let principal = Principal::of_user("", Role::User, user);
            state.glazyr.forget(&principal).await?;
        }
    }
    if let Some(records) = &state.call_records {
        return Ok(records.erase(erasure).await?);
    }
    let data = state.store.folder().to_owned();
    let erased = tokio::task::spawn_blocking(move || erase_former_records(&data, &erasure)).await;
    let erased = erased.map_err(|_| ApiError::new(Code::ShuttingDown, "the node is stopping"))?;
    Ok(erased.map_err(CallRecordError::from)?)
}

/// Notes that this node is done, and removes the record once all members are.
async fn acknowledge(state: &ApiState, key: &str, followed: &Erasure) -> Result<(), WriteError> {
    let erasures = erasure::open_trees(&state.store);
    // Each conflict means that another node has got through.
    for _ in 0..=state.cluster.membership().members.len() {
        let stored = erasures.get_versioned(key)?;
        let Some(mut stored) = stored.filter(|stored| stored.value.removed_at == followed.removed_at) else {
            break;
        };
        let is_new = stored.value.done.insert(state.node_id);
        let membership = state.cluster.membership();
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
            break;
        }
        match state.store.write_whole(batch).await {
            Err(WriteError::Conflict(_)) => erasures.linearize(Deadline::within(WRITE_WITHIN)).await?,
            written => return written,
        }
    }
    Ok(())
}
