//! API keys, one-time login codes and browser sessions; users, groups and access rules ([`directory`]); tokens of authorization servers
//! ([`crate::issuer`]); keys that MCP clients hold through OAuth (`grants`).
//!
//! A key is 32 random bytes. Only its SHA-256 is stored, so neither the store nor the duration of a look-up reveals a key. An immutable
//! view ([`AccessView`]) authenticates requests without a message to the actor. The actor changes keys and sessions, stores them, and
//! then publishes the next view.
//!
//! [`prepare`] creates the first administrator key of a cluster, and [`prepare_joined`] an administrator key for each node that joins.
//! Both are in the file `admin.key`, which only its owner can read. The edge decides what a role may do.
//!
//! State: replicated (`trees`). A change returns once all reachable nodes apply the change: a new key then works at each of them, and a
//! revoked key at none. The last use of a key is local. The last use of a session is replicated now and then, so that no session expires
//! that is used at another node.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use serde_json::json;
use troupe_protocol::capacity::Capacity;

use troupe_policy::{Policy, PolicyHandle};
use troupe_runtime::{Actor, ActorError, ActorPath, ChildSpec, Context, ExitReason, Mailbox, System, clock};
use troupe_store::replicated::nudge;
use troupe_store::{RecordBatch, Store, StoreError, TreeFeed, retry_on_conflict};

mod cleanup;
mod departures;
mod descendants;
pub mod directory;
mod end_dates;
mod error;
mod first_start;
mod grants;
mod keys;
mod messages;
mod own_keys;
mod parts;
mod restore_filter;
mod restored;
mod revoked;
mod rotation;
mod session;
mod sign_in;
mod state;
mod storage;
pub(crate) mod token;
mod view;

#[cfg(test)]
mod tests;

pub use departures::UserDeparture;
pub use descendants::{DescendantsQuery, KeyAncestor};
pub use directory::accounts::SignInAge;
pub use directory::{AccountStatement, DirectoryDraft, INVITATION_TTL, ProofTerms, StatedRights};
pub use directory::{ProvisionRequest, ProvisionedKind, ProvisionedResource};
pub use error::AccessError;
pub use first_start::{FirstStart, prepare, prepare_joined, request_new_key};
pub use grants::{AuthenticatedClient, CodeTerms, GrantTokens, NewGrant, RegisteredClient, is_access_token};
pub use messages::{AccessHandle, AccessMessage};
pub use restore_filter::RestoreFilter;
pub use restored::{RenamedKey, keys_of_other_nodes, removal_of_node_keys, rename_duplicates};
pub use session::{SESSION_AGE_MAX, SESSION_IDLE_MAX};
pub use state::{LOGIN_CODE_TTL, LOGIN_CODES_MAX};
pub use storage::TREES;
pub use view::{AccessCounts, AccessView};

use state::AccessState;
use storage::AccessTrees;

/// Opens the trees of this family, for the list of all trees.
pub fn open_trees(store: &Store) -> Result<(), StoreError> {
    first_start::given(store)?;
    AccessTrees::open(store).map(drop)
}

const MAILBOX_MESSAGES_MAX: u32 = 1024;
/// Interval at which times of last use are stored and expired records are removed.
const CLEANUP_INTERVAL: Duration = Duration::from_secs(60);
const FIRST_CLEANUP_AFTER: Duration = Duration::from_secs(10);

/// The handle, and how to start the actor. Call [`prepare`] before.
///
/// # Errors
/// When the store cannot open or read the keys.
pub fn actor(
    system: &System,
    path: ActorPath,
    store: &Store,
    capacity: Capacity,
) -> Result<(AccessHandle, ChildSpec), AccessError> {
    let mut trees = AccessTrees::open(store)?;
    trees.capacity = capacity;
    let mailbox = Mailbox::new(system, path, MAILBOX_MESSAGES_MAX);
    // Published before the actor starts, so that keys work while the node starts.
    let mut first = trees.read()?;
    let policy = PolicyHandle::default();
    first
        .take_policy()
        .map(Policy::new)
        .into_iter()
        .for_each(|first| policy.publish(first));
    let view = Arc::new(ArcSwap::from_pointee(first.view(&AccessView::default())));
    let handle = AccessHandle::new(mailbox.clone(), Arc::clone(&view), policy.clone(), trees.clone());
    let factory = move || AccessActor {
        feed: trees.follow(),
        trees: trees.clone(),
        view: Arc::clone(&view),
        policy: policy.clone(),
        state: AccessState::default(),
    };
    Ok((handle, ChildSpec::actor(mailbox, factory)))
}

struct AccessActor {
    trees: AccessTrees,
    feed: TreeFeed,
    view: Arc<ArcSwap<AccessView>>,
    policy: PolicyHandle,
    state: AccessState,
}

impl Actor for AccessActor {
    type Message = AccessMessage;
    const KIND: &'static str = "access";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        let nudges = nudge(self.trees.follow(), ctx.mailbox().clone(), || {
            AccessMessage::CatchUp
        });
        ctx.spawn("follow the replicated keys", nudges);
        self.state = self.trees.read()?;
        self.publish();
        let end_dates = end_dates::watch(self.policy.clone(), ctx.mailbox().clone());
        ctx.spawn("watch the end dates of users", end_dates);
        // Later, because a node without a majority could not write now.
        let _timer = ctx.send_after(FIRST_CLEANUP_AFTER, AccessMessage::Tidy);
        Ok(())
    }

    async fn handle(&mut self, message: AccessMessage, ctx: &Context<Self>) -> Result<(), ActorError> {
        match message {
            AccessMessage::CreateKey { new, by, reply } => reply.send(self.create_key(new, by).await),
            AccessMessage::RevokeKey { id, reply } => reply.send(self.revoke_key(id).await),
            AccessMessage::RevokeWithOwnDescendants { id, in_use, reply } => {
                reply.send(self.revoke_with_own_descendants(id, in_use).await);
            }
            AccessMessage::RevokeDescendants {
                query,
                is_dry_run: true,
                reply,
            } => {
                self.catch_up().await?;
                reply.send(Ok(self.state.preview_revocation(&query, clock::now())));
            }
            AccessMessage::RevokeDescendants { query, reply, .. } => {
                reply.send(self.revoke_descendants(&query).await)
            }
            AccessMessage::PublishEndDate => {
                self.state.directory_mut();
                self.publish();
            }
            AccessMessage::RotateKey { id, overlap, reply } => {
                reply.send(self.rotate_key(id, overlap).await);
            }
            AccessMessage::TakeOverKey { id, by, reply } => reply.send(self.take_over_key(id, &by).await),
            AccessMessage::RevokeKeysOfNode { node, reply } => {
                reply.send(self.revoke_keys_of_node(&node).await);
            }
            AccessMessage::MintLoginCode { principal, reply } => {
                reply.send(self.mint_login_code(&principal).await);
            }
            AccessMessage::Redeem { code, reply } => reply.send(self.redeem(code).await),
            AccessMessage::OpenSession { principal, reply } => {
                reply.send(self.open_session(&principal).await)
            }
            AccessMessage::CloseSession { token, reply } => reply.send(self.close_session(token).await),
            AccessMessage::Directory(message) => self.handle_directory(message).await,
            AccessMessage::Grant(message) => self.handle_grant(message).await,
            AccessMessage::CatchUp => self.catch_up().await?,
            AccessMessage::Refresh { reply } => {
                self.catch_up().await?;
                reply.send(());
            }
            AccessMessage::Tidy => {
                self.clean_up_if_possible().await;
                let _timer = ctx.send_after(CLEANUP_INTERVAL, AccessMessage::Tidy);
            }
        }
        Ok(())
    }

    async fn stopped(&mut self, _: &ExitReason) {
        // Only local records: the other nodes may be stopping, too.
        let used = self.state.take_fresh_usage(&self.view.load()).keys;
        if let Err(error) = self.trees.write_usage(used).await {
            tracing::warn!(%error, "cannot store when API keys were last used");
        }
    }

    fn snapshot(&self) -> serde_json::Value {
        json!({
            "keys": self.state.keys_len(),
            "keys_max": self.trees.capacity.keys_max,
            "sessions": self.state.sessions_len(),
            "sessions_max": self.trees.capacity.browser_sessions_max,
            "login_codes": self.state.login_codes_len(),
        })
    }
}

impl AccessActor {
    /// Decides on the current records and writes the change. Repeats both if another node has changed the same records.
    async fn change<T>(
        &mut self,
        mut decide: impl FnMut(&Self, &mut RecordBatch) -> Result<T, AccessError>,
    ) -> Result<T, AccessError> {
        let mut is_up_to_date = false;
        let answer = retry_on_conflict!({
            self.catch_up().await?;
            let mut batch = RecordBatch::default();
            let answer = match decide(self, &mut batch) {
                // Records that another node wrote a moment ago may not be here yet.
                Err(refusal) if refusal.is_of_the_state() && !is_up_to_date => {
                    if self.trees.linearize().await.is_err() {
                        return Err(refusal);
                    }
                    is_up_to_date = true;
                    continue;
                }
                decided => decided?,
            };
            self.trees.write(batch).await.map(|()| answer)
        })?;
        self.catch_up().await?;
        Ok(answer)
    }

    /// Applies the changes of all nodes.
    async fn catch_up(&mut self) -> Result<(), StoreError> {
        let Some(change) = self.feed.drain() else {
            return Ok(());
        };
        let is_of_tokens = AccessTrees::is_of_tokens(&change);
        let gone = self.trees.catch_up(change, &mut self.state)?;
        // Renewals are frequent, and leave the rest of the view as it is.
        if is_of_tokens {
            self.view.load().tokens.store(self.state.grants.index());
            return Ok(());
        }
        let before = self.view.load_full();
        self.publish();
        if let Err(error) = revoked::note_former_secrets(&self.trees, &before, &self.view.load_full()).await {
            tracing::warn!(%error, "cannot store the name of a revoked API key");
        }
        if let Err(error) = self.trees.forget_usage(gone).await {
            tracing::warn!(%error, "cannot delete the last-used time of a revoked API key");
        }
        Ok(())
    }

    fn publish(&mut self) {
        // Before the view, so that the policy knows every key that the view accepts.
        if let Some(records) = self.state.take_policy() {
            self.policy.publish(Policy::new(records));
        }
        self.view.store(Arc::new(self.state.view(&self.view.load())));
    }
}
