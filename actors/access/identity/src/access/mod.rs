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
use secrecy::SecretString;
use serde_json::json;
use troupe_protocol::access::{KeyId, KeyInfo, NewKey, Principal, Role};
use troupe_protocol::capacity::Capacity;
use troupe_protocol::cluster::NodeName;
use troupe_runtime::clock;

use troupe_policy::{Policy, PolicyHandle};
use troupe_runtime::{Actor, ActorError, ActorPath, ChildSpec, Context, ExitReason, Mailbox, System};
use troupe_store::replicated::nudge;
use troupe_store::{RecordBatch, Store, StoreError, TreeFeed, WriteError, retry_on_conflict};

pub mod directory;
mod error;
mod first_start;
mod grants;
mod messages;
mod own_keys;
mod parts;
mod restore_filter;
mod restored;
mod revoked;
mod rotation;
mod session;
mod state;
mod storage;
pub(crate) mod token;
mod view;

#[cfg(test)]
mod tests;

pub use directory::{AccountStatement, DirectoryDraft, INVITATION_TTL, ProofTerms};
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

use own_keys::KeyKind;
use session::SessionOwner;
use state::{AccessState, ExpiredCredentials, KeyRecord};
use storage::AccessTrees;
use token::{Token, TokenHash, TokenKind};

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
        // Later, because a node without a majority could not write now.
        let _timer = ctx.send_after(FIRST_CLEANUP_AFTER, AccessMessage::Tidy);
        Ok(())
    }

    async fn handle(&mut self, message: AccessMessage, ctx: &Context<Self>) -> Result<(), ActorError> {
        match message {
            AccessMessage::CreateKey { new, by, reply } => reply.send(self.create_key(new, by).await),
            AccessMessage::RevokeKey { id, reply } => reply.send(self.revoke_key(id).await),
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
    async fn create_key(
        &mut self,
        new: NewKey,
        by: Principal,
    ) -> Result<(KeyInfo, SecretString), AccessError> {
        let token = Token::generate(TokenKind::Key)?;
        let info = self
            .change(|access, batch| {
                let key = access.key_made_by(&new, KeyKind::Plain, &by, &token)?;
                access.put_new_key(batch, &key)
            })
            .await?;
        Ok((info, token.into_secret()))
    }

    /// The record of a new key, if the principal may create it.
    fn key_made_by(
        &self,
        new: &NewKey,
        kind: KeyKind,
        by: &Principal,
        token: &Token,
    ) -> Result<KeyRecord, AccessError> {
        let mut new = if by.may(Role::Admin) {
            new.clone()
        } else {
            self.state.own_key(new, kind, by, &self.policy.load())?
        };
        if new.for_caller && new.user.is_none() {
            let user = by.user.and_then(|id| self.state.directory().user(id));
            new.user = user.map(|user| user.name.clone());
        }
        let mut key = self.state.new_key(&new, &by.name, token, clock::now())?;
        if new.for_caller && key.user.is_none() {
            key.acts_for = Some(by.acts_for.unwrap_or(self.state.key_of(by)?));
        }
        key.is_self_made = !by.may(Role::Admin);
        let creator = by.key_id.and_then(|id| self.state.key(id));
        key.sees_claims =
            key.user.is_some() && (!key.is_self_made || creator.is_none_or(|creator| creator.sees_claims));
        key.sponsor = self.state.sponsor_of(&key, by);
        Ok(key)
    }

    fn put_new_key(&self, batch: &mut RecordBatch, key: &KeyRecord) -> Result<KeyInfo, AccessError> {
        if let Some(user) = key.user {
            self.trees.directory.require_user(batch, user)?;
        }
        self.trees.put_key(batch, key)?;
        let owner = key.user.and_then(|id| self.state.directory().user(id));
        Ok(key.info(owner.map(|user| user.name.clone())))
    }

    /// Removes the key with its sessions, login codes and grants in one write.
    async fn revoke_key(&mut self, id: KeyId) -> Result<KeyInfo, AccessError> {
        self.change(|access, batch| {
            let revocation = access.state.revocation(id)?;
            if let Some(remaining) = revocation.remaining_admin {
                access.trees.keep_key(batch, remaining)?;
            }
            access.trees.remove_key(batch, &revocation.key);
            for key in access.state.keys() {
                if key.grant.is_some() && key.acts_for == Some(id) {
                    access.trees.remove_key(batch, key);
                }
            }
            for hash in revocation.sessions {
                access.trees.remove_session(batch, hash);
            }
            for hash in revocation.codes {
                access.trees.remove_code(batch, hash);
            }
            Ok(revocation.key.info(None))
        })
        .await
    }

    async fn revoke_keys_of_node(&mut self, node: &NodeName) -> Result<Vec<KeyInfo>, AccessError> {
        // The node may have created a key a moment ago. If it was the leader, it is handing over right now.
        self.trees.linearize_for_write().await?;
        self.catch_up().await?;
        let mut revoked = Vec::new();
        for id in self.state.keys_of_node(node) {
            match self.revoke_key(id).await {
                Ok(key) => revoked.push(key),
                Err(AccessError::NotFound { .. }) => {} // revoked meanwhile
                Err(error @ AccessError::LastAdmin { .. }) => {
                    tracing::warn!(%node, %error, "cannot delete the key of a removed node");
                }
                Err(error) => return Err(error),
            }
        }
        Ok(revoked)
    }

    async fn mint_login_code(&mut self, principal: &Principal) -> Result<SecretString, AccessError> {
        let token = Token::generate(TokenKind::LoginCode)?;
        self.change(|access, batch| {
            let (code, evicted) = access.state.new_login_code(principal, &token, clock::now())?;
            access.trees.keep_key(batch, code.key_id)?;
            access.trees.put_code(batch, &code)?;
            for hash in evicted {
                access.trees.remove_code(batch, hash);
            }
            Ok(())
        })
        .await?;
        Ok(token.into_secret())
    }

    /// Removes the code in the write that opens the session: a code opens one session in the whole cluster.
    async fn redeem(&mut self, code: TokenHash) -> Result<(Principal, SecretString), AccessError> {
        let token = Token::generate(TokenKind::Session)?;
        let principal = self
            .change(|access, batch| {
                let principal = access.state.redeem(code, clock::now())?;
                let is_used_up = access.trees.use_up_code(batch, code)?
                    || access.trees.directory.use_up_invitation(batch, code)?;
                if !is_used_up {
                    return Err(AccessError::LoginCode);
                }
                access.open_session_into(batch, &principal, &token)?;
                Ok(principal)
            })
            .await?;
        Ok((principal, token.into_secret()))
    }

    async fn open_session(&mut self, principal: &Principal) -> Result<SecretString, AccessError> {
        let token = Token::generate(TokenKind::Session)?;
        self.change(|access, batch| access.open_session_into(batch, principal, &token))
            .await?;
        Ok(token.into_secret())
    }

    fn open_session_into(
        &self,
        batch: &mut RecordBatch,
        principal: &Principal,
        token: &Token,
    ) -> Result<(), AccessError> {
        let (session, outdated) = self.state.new_session(principal, token, clock::now())?;
        if let SessionOwner::Key { key_id } = session.owner {
            self.trees.keep_key(batch, key_id)?;
        }
        self.trees.put_session(batch, &session)?;
        for hash in outdated {
            self.trees.remove_session(batch, hash);
        }
        Ok(())
    }

    /// Publishes the end of the session first, so that the session ends at this node even if the write fails.
    async fn close_session(&mut self, token: TokenHash) -> Result<bool, AccessError> {
        let is_known = self.state.close_session(token);
        if is_known {
            self.publish();
            let mut batch = RecordBatch::default();
            self.trees.remove_session(&mut batch, token);
            self.trees.write(batch).await?;
        }
        Ok(is_known)
    }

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

    /// Only logs a failure: keys keep working while the disk is full or the majority is unreachable.
    async fn clean_up_if_possible(&mut self) {
        if let Err(error) = self.clean_up().await {
            tracing::warn!(%error, "cannot store when API keys were last used");
        }
        if let Err(error) = self.clean_up_grants().await {
            tracing::warn!(%error, "cannot remove the expired grants of OAuth clients");
        }
    }

    /// Stores times of last use, and removes expired sessions and login codes.
    async fn clean_up(&mut self) -> Result<(), AccessError> {
        self.catch_up().await?;
        let used = self.state.take_fresh_usage(&self.view.load());
        self.trees.write_usage(used.keys).await?;
        revoked::prune_former_secrets(&self.trees).await?;
        let ExpiredCredentials { sessions, codes } = self.state.expired(&self.view.load(), clock::now());
        let mut batch = RecordBatch::default();
        for hash in codes {
            self.trees.remove_code(&mut batch, hash);
        }
        for hash in &sessions {
            // Another node may have seen it used, or removed it.
            if self.trees.require_session(&mut batch, *hash)?.is_some() {
                self.trees.remove_session(&mut batch, *hash);
            }
        }
        let alive = used
            .sessions
            .iter()
            .filter(|session| !sessions.contains(&session.hash));
        for session in alive {
            let known = self.trees.require_session(&mut batch, session.hash)?;
            if known.is_some_and(|known| known.last_seen_at < session.last_seen_at) {
                self.trees.put_session(&mut batch, session)?;
            }
        }
        match self.trees.write(batch).await {
            Ok(()) => Ok(self.catch_up().await?),
            Err(WriteError::Conflict(_)) => Ok(()), // the next time
            Err(error) => Err(error.into()),
        }
    }

    fn publish(&mut self) {
        // Before the view, so that the policy knows every key that the view accepts.
        if let Some(records) = self.state.take_policy() {
            self.policy.publish(Policy::new(records));
        }
        self.view.store(Arc::new(self.state.view(&self.view.load())));
    }

    async fn rotate_key(
        &mut self,
        id: KeyId,
        overlap: Duration,
    ) -> Result<(KeyInfo, SecretString), AccessError> {
        let token = Token::generate(TokenKind::Key)?;
        let info = self
            .change(|access, batch| {
                let key = access.trees.read_key(batch, id)?;
                let key = key.ok_or(AccessError::NotFound { id })?;
                if key.grant.is_some() {
                    return Err(AccessError::OfClient { name: key.name });
                }
                if key.has_expired(clock::now()) {
                    return Err(AccessError::Expired { name: key.name });
                }
                let rotated = key.rotated(&token, overlap, clock::now());
                access.trees.replace_key(batch, &rotated)?;
                if overlap.is_zero() {
                    let (sessions, codes) = access.state.sign_ins_of(id);
                    for hash in sessions {
                        access.trees.remove_session(batch, hash);
                    }
                    for hash in codes {
                        access.trees.remove_code(batch, hash);
                    }
                }
                let owner = rotated.user.and_then(|user| access.state.directory().user(user));
                Ok(rotated.info(owner.map(|user| user.name.clone())))
            })
            .await?;
        Ok((info, token.into_secret()))
    }

    async fn take_over_key(&mut self, id: KeyId, by: &Principal) -> Result<KeyInfo, AccessError> {
        self.change(|access, batch| {
            let mut key = access
                .trees
                .read_key(batch, id)?
                .ok_or(AccessError::NotFound { id })?;
            if key.sponsor.is_none() {
                return Err(AccessError::Rule(format!(
                    "the key `{}` does not depend on its creator, so it cannot be taken over",
                    key.name
                )));
            }
            key.sponsor = access.state.sponsor_of(&key, by);
            access.trees.replace_key(batch, &key)?;
            Ok(key.info(None))
        })
        .await
    }
}
