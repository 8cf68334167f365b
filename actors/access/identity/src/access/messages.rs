//! Messages to the access actor, and the handle that authenticates callers and changes keys and sessions.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use parking_lot::Mutex;
use secrecy::SecretString;
use tokio::sync::Semaphore;
use troupe_policy::PolicyHandle;
use troupe_protocol::access::{KeyId, KeyInfo, KeyRevocation, NewKey, Principal, Role};
use troupe_protocol::cluster::NodeName;
use troupe_runtime::clock;
use troupe_runtime::{Deadline, Mailbox, Reply};
use troupe_store::TreeFeed;

use super::AccessError;
use super::descendants::DescendantsQuery;
use super::directory::{DirectoryMessage, DirectoryTrees, PendingStatements};
use super::grants::GrantMessage;
use super::storage::AccessTrees;
use super::token::{Token, TokenHash, TokenKind};
use super::view::AccessView;

/// How long a change may take; a durable write, with room for a slow disk.
const WRITE_TIMEOUT: Duration = Duration::from_secs(10);
/// The most concurrent searches for unknown login codes in the whole cluster. Anyone can send invented codes.
const CODES_LOOKED_FOR_MAX: usize = 4;

/// Messages to the access actor. Tokens are hashed, except for new tokens in replies.
#[derive(strum::IntoStaticStr)]
pub enum AccessMessage {
    CreateKey {
        new: NewKey,
        by: Principal,
        /// With the key itself, which is returned only here.
        reply: Reply<Result<(KeyInfo, SecretString), AccessError>>,
    },
    /// Revoke a key.
    RevokeKey {
        id: KeyId,
        /// The revoked key.
        reply: Reply<Result<KeyInfo, AccessError>>,
    },
    /// Revoke a key with the descendants of its own user.
    RevokeWithOwnDescendants {
        id: KeyId,
        /// The key that makes the request.
        in_use: Option<KeyId>,
        /// The revoked descendants.
        reply: Reply<Result<Vec<KeyInfo>, AccessError>>,
    },
    /// Revoke the descendants of a key or user, or only list them.
    RevokeDescendants {
        query: DescendantsQuery,
        is_dry_run: bool,
        reply: Reply<Result<KeyRevocation, AccessError>>,
    },
    /// Give a key a new secret.
    RotateKey {
        id: KeyId,
        /// How long the old secret stays valid.
        overlap: Duration,
        /// With the key itself, which is returned only here.
        reply: Reply<Result<(KeyInfo, SecretString), AccessError>>,
    },
    TakeOverKey {
        id: KeyId,
        by: Principal,
        reply: Reply<Result<KeyInfo, AccessError>>,
    },
    /// Revoke the keys that were created for a node when the node joined.
    RevokeKeysOfNode {
        node: NodeName,
        /// The revoked keys.
        reply: Reply<Result<Vec<KeyInfo>, AccessError>>,
    },
    /// Create a one-time login code.
    MintLoginCode {
        principal: Principal,
        reply: Reply<Result<SecretString, AccessError>>,
    },
    /// Exchange a login code for a session.
    Redeem {
        code: TokenHash,
        /// The principal and the session's token.
        reply: Reply<Result<(Principal, SecretString), AccessError>>,
    },
    OpenSession {
        principal: Principal,
        /// The session's token.
        reply: Reply<Result<SecretString, AccessError>>,
    },
    CloseSession {
        token: TokenHash,
        reply: Reply<Result<(), AccessError>>,
    },
    /// Change users, groups or access rules.
    Directory(DirectoryMessage),
    /// Create, renew or end a grant.
    Grant(GrantMessage),
    /// Apply the changes of other nodes.
    CatchUp,
    /// The end date of a user has passed.
    PublishEndDate,
    /// As `CatchUp`, with a reply when that is done.
    Refresh { reply: Reply<()> },
    /// Store times of last use and remove expired records; sent by the actor's timer.
    Tidy,
}

/// Authenticates callers, and changes keys and sessions. Cheap to clone.
#[derive(Clone)]
pub struct AccessHandle {
    pub(super) mailbox: Mailbox<AccessMessage>,
    pub(super) view: Arc<ArcSwap<AccessView>>,
    policy: PolicyHandle,
    pub(super) trees: AccessTrees,
    looks: Arc<Semaphore>,
    pub(super) reported: Arc<Mutex<PendingStatements>>,
}

impl AccessHandle {
    pub(super) fn new(
        mailbox: Mailbox<AccessMessage>,
        view: Arc<ArcSwap<AccessView>>,
        policy: PolicyHandle,
        trees: AccessTrees,
    ) -> Self {
        Self {
            mailbox,
            view,
            policy,
            reported: Arc::default(),
            trees,
            looks: Arc::new(Semaphore::new(CODES_LOOKED_FOR_MAX)),
        }
    }

    /// The principal of an API key. Reads local state, in under a microsecond.
    pub fn authenticate(&self, presented: &str) -> Option<Arc<Principal>> {
        self.view.load().authenticate_key(presented, clock::now())
    }

    /// The principal of a browser session. Reads local state.
    pub fn authenticate_session(&self, presented: &str) -> Option<Principal> {
        self.view.load().authenticate_session(presented, clock::now())
    }

    /// Takes the times at which keys were last used at any node, and returns those that are later at this node.
    pub fn merge_key_uses(&self, known_ms: &HashMap<KeyId, i64>) -> Vec<(KeyId, i64)> {
        self.view.load().merge_key_uses(known_ms)
    }

    /// How many users, groups, keys and sessions there are.
    pub fn counts(&self) -> super::AccessCounts {
        self.view.load().counts()
    }

    /// The current policy: who may call what.
    pub fn policy(&self) -> &PolicyHandle {
        &self.policy
    }

    /// Whether a principal is still valid: its key is not revoked, its user is active, and its token has not expired. Reads local state.
    pub fn still_knows(&self, principal: &Principal) -> bool {
        self.policy.load().is_known(principal) && !principal.has_ended(clock::now())
    }

    /// All keys, the oldest first, without the keys themselves. Reads local state.
    pub fn list(&self) -> Vec<KeyInfo> {
        self.view.load().list()
    }

    /// The keys that the principal may see and revoke, the oldest first: administrators all keys, others those of their user. A
    /// restricted key shows itself alone. Reads local state.
    pub fn keys_for(&self, principal: &Principal) -> Vec<KeyInfo> {
        let mut keys = self.list();
        if principal.may(Role::Admin) {
            return keys;
        }
        let policy = self.policy.load();
        let key = policy.caller(principal).key();
        let is_restricted = key.is_some_and(|key| !key.scope.is_everything());
        let user = if !is_restricted { principal.user } else { None };
        let user = user.and_then(|id| Some(policy.user(id)?.name.as_str()));
        keys.retain(|key| {
            principal.key_id == Some(key.id) || (user.is_some() && key.user.as_deref() == user)
        });
        keys
    }

    /// The principal that a request with this key gets; `None` if a user on whom it depends is deactivated. Reads local state.
    pub fn principal_of_key(&self, id: KeyId) -> Option<Principal> {
        self.view.load().principal_of_key(id)
    }

    /// Whether a key exists. Reads local state.
    pub fn has_key(&self, id: KeyId) -> bool {
        self.view.load().has_key(id)
    }

    /// Creates a key. Returns its description and the key itself, which is never shown again. Only administrators can create keys for
    /// others.
    ///
    /// # Errors
    /// When the name breaks the rule or is taken, the key would permit more than its creator has, there are too many keys, or
    /// the store fails.
    pub async fn create_key(
        &self,
        new: NewKey,
        by: &Principal,
    ) -> Result<(KeyInfo, SecretString), AccessError> {
        let by = by.clone();
        self.ask(|reply| AccessMessage::CreateKey { new, by, reply })
            .await
    }

    /// Revokes a key and ends its sessions. The keys that were created with it stay.
    ///
    /// # Errors
    /// When there is no such key, it is the last administrator key, or the store fails.
    pub async fn revoke(&self, id: KeyId) -> Result<KeyInfo, AccessError> {
        self.ask(|reply| AccessMessage::RevokeKey { id, reply }).await
    }

    /// Revokes a key with the descendants of its own user, and returns those. The key `in_use` stays with what it has created.
    ///
    /// # Errors
    /// As [`revoke`](Self::revoke).
    pub async fn revoke_with_own_descendants(
        &self,
        id: KeyId,
        in_use: Option<KeyId>,
    ) -> Result<Vec<KeyInfo>, AccessError> {
        self.ask(|reply| AccessMessage::RevokeWithOwnDescendants { id, in_use, reply })
            .await
    }

    /// Revokes a key with its descendants, or the descendants of a user. A dry run only lists them.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn revoke_descendants(
        &self,
        query: DescendantsQuery,
        is_dry_run: bool,
    ) -> Result<KeyRevocation, AccessError> {
        self.ask(|reply| AccessMessage::RevokeDescendants {
            query,
            is_dry_run,
            reply,
        })
        .await
    }

    /// Revokes the administrator keys that were created for a node when the node joined, because the node is about to be removed. The
    /// last administrator key of the cluster stays. Returns the revoked keys.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn revoke_keys_of_node(&self, node: NodeName) -> Result<Vec<KeyInfo>, AccessError> {
        let revoked = self
            .ask(|reply| AccessMessage::RevokeKeysOfNode { node, reply })
            .await?;
        // After its removal, the node would no longer hear of this.
        self.trees.show_everywhere().await;
        Ok(revoked)
    }

    /// The records, by tree and key, that a restore must not replace, so that the cluster stays accessible: the keys of the nodes, whose
    /// files are in their data folders, and the key of the caller with the caller's user.
    pub fn spared_by_restore(&self, caller: &Principal) -> HashSet<(String, String)> {
        let of_node = Principal::node().name;
        let keys = self.list().into_iter();
        let keys = keys.filter(|key| key.created_by == of_node || caller.key_id == Some(key.id));
        let policy = self.policy.load();
        let user = caller.user.and_then(|id| policy.user(id));
        keys.flat_map(|key| AccessTrees::records_of(key.id, key.name))
            .chain(user.into_iter().flat_map(DirectoryTrees::records_of))
            .collect()
    }

    /// Creates a one-time login code for the browser, valid for ten minutes, for the principal of a key.
    ///
    /// # Errors
    /// When the principal has no key, or the key is revoked.
    pub async fn mint_login_code(&self, principal: &Principal) -> Result<SecretString, AccessError> {
        let principal = principal.clone();
        self.ask(|reply| AccessMessage::MintLoginCode { principal, reply })
            .await
    }

    /// Exchanges a login code for a session. Returns the principal and the session's token.
    ///
    /// # Errors
    /// When the code is unknown, was used, or has expired.
    pub async fn redeem(&self, code: &str) -> Result<(Principal, SecretString), AccessError> {
        let code = Token::parse(TokenKind::LoginCode, code)
            .ok_or(AccessError::LoginCode)?
            .hash();
        let redeemed = self.ask(|reply| AccessMessage::Redeem { code, reply }).await;
        if !matches!(redeemed, Err(AccessError::LoginCode)) {
            return redeemed;
        }
        // A code that another node created a moment ago may not be here yet.
        let Ok(_look) = self.looks.try_acquire() else {
            return redeemed;
        };
        if self.trees.linearize().await.is_err() {
            return redeemed;
        }
        self.ask(|reply| AccessMessage::Redeem { code, reply }).await
    }

    /// Opens a session for the principal of a key or an account. Returns the session's token.
    ///
    /// # Errors
    /// When the principal has neither, the key is revoked, or the store fails.
    pub async fn open_session(&self, principal: &Principal) -> Result<SecretString, AccessError> {
        let principal = principal.clone();
        self.ask(|reply| AccessMessage::OpenSession { principal, reply })
            .await
    }

    /// Ends a session, if it exists.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn close_session(&self, token: &str) -> Result<(), AccessError> {
        let token = TokenHash::of(token);
        self.ask(|reply| AccessMessage::CloseSession { token, reply })
            .await
    }

    /// Waits until the view shows all records that this node has applied. Returns whether the actor answered.
    pub async fn refresh(&self) -> bool {
        let refreshed = self.mailbox.ask(
            |reply| AccessMessage::Refresh { reply },
            Deadline::within(WRITE_TIMEOUT),
        );
        refreshed.await.is_ok()
    }

    /// The changes of the records that [`refresh`](Self::refresh) applies.
    pub fn follow_records(&self) -> TreeFeed {
        self.trees.follow()
    }

    /// Waits until the view has what another node wrote a moment ago. Anyone can cause this, so few wait at a time.
    pub(super) async fn await_records(&self) -> Result<(), AccessError> {
        let _look = self.looks.acquire().await;
        self.trees.linearize_for_write().await?;
        let refresh = |reply| AccessMessage::Refresh { reply };
        Ok(self.mailbox.ask(refresh, Deadline::within(WRITE_TIMEOUT)).await?)
    }

    pub(super) async fn ask<T: Send>(
        &self,
        question: impl FnOnce(Reply<Result<T, AccessError>>) -> AccessMessage,
    ) -> Result<T, AccessError> {
        self.mailbox
            .ask(question, Deadline::within(WRITE_TIMEOUT))
            .await?
    }

    /// Gives a key a new secret. Returns the description of the key and the key itself, which is never shown again. The old secret
    /// stays valid for the overlap; with an overlap of zero, it and the sessions of the key end at once.
    ///
    /// # Errors
    /// When there is no such key, the key has expired, or the store fails.
    pub async fn rotate(&self, id: KeyId, overlap: Duration) -> Result<(KeyInfo, SecretString), AccessError> {
        self.ask(|reply| AccessMessage::RotateKey { id, overlap, reply })
            .await
    }

    /// Treats a key as if this administrator had created it.
    ///
    /// # Errors
    /// When there is no such key, it has no sponsor, or the store fails.
    pub async fn take_over_key(&self, id: KeyId, by: &Principal) -> Result<KeyInfo, AccessError> {
        let by = by.clone();
        self.ask(|reply| AccessMessage::TakeOverKey { id, by, reply })
            .await
    }
}
