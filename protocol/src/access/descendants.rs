//! The revocation of keys together with the keys that were created with them.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{KeyId, KeyInfo};
use crate::time::Timestamp;

/// Request to revoke the descendants of a key or user: the keys and connected clients that were created with it, or with one of
/// those. Exactly one of `key` and `user` is required.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct NewKeyRevocation {
    /// ID of a key. It is revoked too, unless it is already.
    pub key: Option<KeyId>,
    /// Name of a user, or ID of a removed one. The user's own keys stay. Only for administrators.
    pub user: Option<String>,
    /// Revoke only the descendants that were created at this time or later. Default: all.
    pub since: Option<Timestamp>,
    /// Only list the keys. Default: false.
    pub dry_run: bool,
}

/// The keys that a revocation ends, and the descendants that it leaves.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct KeyRevocation {
    /// The keys that are revoked, or would be after a dry run; the oldest first.
    pub revoked: Vec<KeyInfo>,
    /// The keys that stay valid; the oldest first.
    pub kept: Vec<KeptKey>,
    /// After a dry run for a key: the descendants of its own user, which `DELETE /api/v1/keys/{id}` revokes with it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub own: Vec<KeyInfo>,
}

/// A key that a revocation leaves.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct KeptKey {
    /// The key.
    pub key: KeyInfo,
    /// Why it stays.
    pub reason: KeptKeyReason,
}

/// Why a revocation leaves a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum KeptKeyReason {
    /// The key, or one between it and the named key or user, is from before release 0.6. Only the name of its creator fits.
    Guessed,
    /// The key was created before `since`.
    Earlier,
    /// The key makes this request.
    InUse,
    /// The key is the last administrator key that never expires.
    LastAdministrator,
}
