//! A stored key, and the forms in which others see it.

use serde::{Deserialize, Serialize};
use troupe_policy::{ConsentFacts, KeyFacts};
use troupe_protocol::access::{
    ClientFit, Grant, KeyId, KeyInfo, KeyScope, Principal, Role, ToolsShown, UserId,
};
use troupe_protocol::time::Timestamp;
use ulid::Ulid;

use crate::access::descendants::KeyOrigin;
use crate::access::rotation::OldSecret;
use crate::access::token::TokenHash;

/// A stored key.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::access) struct KeyRecord {
    pub id: KeyId,
    pub name: String,
    pub role: Role,
    #[serde(default)]
    pub tools: ToolsShown,
    #[serde(default, skip_serializing_if = "ClientFit::is_default")]
    pub client: ClientFit,
    /// For a key without an owner: the key whose data it shares.
    pub acts_for: Option<KeyId>,
    pub hash: TokenHash,
    pub hint: String,
    pub created_at: Timestamp,
    pub created_by: String,
    /// The owner, if the key has one.
    pub user: Option<UserId>,
    /// For a key without an owner: the user with an account on whose role the key depends.
    pub sponsor: Option<UserId>,
    /// Absent for the keys of nodes, and for those of releases before 0.6.
    pub origin: Option<KeyOrigin>,
    /// Whether its user created the key, and not an administrator.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_self_made: bool,
    #[serde(default, skip_serializing_if = "KeyScope::is_everything")]
    pub scope: KeyScope,
    pub expires_at: Option<Timestamp>,
    /// After a rotation.
    pub old_secret: Option<OldSecret>,
    /// For a key that an MCP client holds through OAuth tokens. Its own secret was never shown.
    pub grant: Option<Grant>,
    pub consent: Option<ConsentFacts>,
    /// See [`KeyFacts::sees_claims`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub sees_claims: bool,
    /// At this node, if known. Only earlier releases stored the time here.
    #[serde(default, skip_serializing)]
    pub last_used_at: Option<Timestamp>,
}

impl KeyRecord {
    /// The principal of a key without an owner.
    pub fn principal(&self) -> Principal {
        Principal {
            client: self.client.clone(),
            acts_for: self.acts_for,
            is_restricted: !self.scope.is_everything(),
            is_connected_client: self.grant.is_some(),
            ..Principal::of_key(self.name.clone(), self.role, self.id).shown(self.tools)
        }
    }

    pub fn facts(&self) -> KeyFacts {
        KeyFacts {
            id: self.id,
            name: self.name.clone(),
            role: self.role,
            user: self.user,
            acts_for: self.acts_for,
            sponsor: self.sponsor,
            scope: self.scope.clone(),
            expires_at: self.expires_at,
            is_self_made: self.is_self_made,
            is_of_node: self.role == Role::Admin && self.created_by == Principal::node().name,
            sees_claims: self.sees_claims,
            grant: self.grant.clone(),
            consent: self.consent.clone(),
        }
    }

    pub fn has_expired(&self, now: Timestamp) -> bool {
        self.expires_at.is_some_and(|end| end <= now)
    }

    /// As lists show the key; `user` is the owner's name.
    pub fn info(&self, user: Option<String>) -> KeyInfo {
        KeyInfo {
            user,
            is_user_deactivated: false,
            is_suspended: false,
            parent: self.parent(),
            sponsor: self.sponsor,
            scope: self.scope.clone(),
            expires_at: self.expires_at,
            old_secret_expires_at: self.old_secret.as_ref().map(|old| old.expires_at),
            grant: self.grant.clone(),
            id: self.id,
            name: self.name.clone(),
            role: self.role,
            tools: self.tools,
            client: self.client.clone(),
            hint: self.hint.clone(),
            created_at: self.created_at,
            created_by: self.created_by.clone(),
            last_used_at: self.last_used_at,
        }
    }

    /// The key with a sponsor who is no user. It works again only after a takeover, not when its creator returns.
    pub(in crate::access) fn orphaned(&self) -> Self {
        Self {
            sponsor: Some(UserId::from_ulid(Ulid::nil())),
            ..self.clone()
        }
    }
}
