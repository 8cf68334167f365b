//! What a restore does not undo.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// What was withdrawn after a backup, and stays so after its restore.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct KeptWithdrawals {
    /// Whether the cluster's audit log covers the time since the backup. If not, other withdrawals may be undone.
    pub are_complete: bool,
    /// Names of keys that stay revoked.
    pub revoked_keys: Vec<String>,
    /// Names of keys that keep their present secret.
    pub rotated_keys: Vec<String>,
    /// Names of users who stay deactivated.
    pub deactivated_users: Vec<String>,
    /// Pseudonyms of users who were erased again.
    pub erased_users: Vec<String>,
    /// Nodes that still have local data of these users. They erase it when they can.
    pub unfinished_nodes: Vec<String>,
}
