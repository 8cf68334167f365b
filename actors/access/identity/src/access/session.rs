//! Browser sessions: owners and lifetimes.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use troupe_protocol::access::{Account, KeyId, Principal, UserId};
use troupe_protocol::time::Timestamp;

use super::token::TokenHash;

/// A session expires after this time without use.
pub const SESSION_IDLE_MAX: Duration = Duration::from_secs(24 * 3600);
/// The longest lifetime of a session.
pub const SESSION_AGE_MAX: Duration = Duration::from_secs(30 * 24 * 3600);
/// The longest lifetime of an account's session: a working day, because the authorization server may close the account meanwhile.
pub const ACCOUNT_SESSION_AGE_MAX: Duration = Duration::from_secs(12 * 3600);

/// The owner of a browser session.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub(super) enum SessionOwner {
    /// Name and role are those of the key.
    Key { key_id: KeyId },
    /// A user who signed in with an invitation.
    User { user_id: UserId },
    /// An account of an authorization server, as it was at the sign-in.
    Account { account: Box<Principal> },
}

impl SessionOwner {
    /// The owner for an account. The session outlives the access token, which may expire within minutes.
    pub fn of_account(principal: &Principal, account: &Account, now: Timestamp) -> Self {
        let account = Account {
            until: now.plus(ACCOUNT_SESSION_AGE_MAX),
            ..account.clone()
        };
        let account = Principal::of_account(principal.name.clone(), principal.role, account);
        Self::Account {
            account: Box::new(account),
        }
    }

    /// Whether it is the session of this key.
    pub fn is_key(&self, id: KeyId) -> bool {
        matches!(self, Self::Key { key_id } if *key_id == id)
    }

    /// The account, if the owner is one.
    pub fn account(&self) -> Option<&Principal> {
        match self {
            Self::Key { .. } | Self::User { .. } => None,
            Self::Account { account } => Some(account),
        }
    }

    /// Whether `new` is the same account with another role.
    pub fn is_outdated_by(&self, new: &Self) -> bool {
        let roles = self.account().zip(new.account());
        self.identity() == new.identity() && roles.is_some_and(|(known, new)| known.role != new.role)
    }

    /// Identifies the owner; the same for all sessions of one owner.
    pub fn identity(&self) -> (Option<KeyId>, Option<UserId>, Option<&str>) {
        match self {
            Self::Key { key_id } => (Some(*key_id), None, None),
            Self::User { user_id } => (None, Some(*user_id), None),
            Self::Account { account } => {
                let account = account.account.as_ref();
                (None, None, account.map(|account| &*account.id))
            }
        }
    }
}

/// A stored browser session.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SessionRecord {
    pub hash: TokenHash,
    #[serde(flatten)]
    pub owner: SessionOwner,
    pub created_at: Timestamp,
    pub last_seen_at: Timestamp,
}

impl SessionRecord {
    /// Unused for too long, or too old.
    pub fn has_expired(&self, now: Timestamp) -> bool {
        let elapsed_ms =
            |since: Timestamp| u128::try_from(now.unix_ms().saturating_sub(since.unix_ms())).unwrap_or(0);
        elapsed_ms(self.last_seen_at) >= SESSION_IDLE_MAX.as_millis()
            || elapsed_ms(self.created_at) >= SESSION_AGE_MAX.as_millis()
            || self.owner.account().is_some_and(|account| account.has_ended(now))
    }
}
