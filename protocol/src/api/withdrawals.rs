//! What a restore does not undo, and the rights that it gives back.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::access::Role;

/// What was withdrawn after a backup, and stays so after its restore.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct KeptWithdrawals {
    /// Whether the cluster's audit log covers the time since the backup. If not, other withdrawals may be undone.
    pub are_complete: bool,
    /// Names of keys that stay revoked.
    pub revoked_keys: Vec<String>,
    /// Names of keys that keep their present secret.
    pub rotated_keys: Vec<String>,
    /// Names of users who were deactivated or removed, and stay deactivated.
    pub deactivated_users: Vec<String>,
    /// Names of users who keep a lower role than in the backup, or stay out of groups that they have left.
    #[serde(default)]
    pub demoted_users: Vec<String>,
    /// Names of groups that stay without the claims, owned servers or delegated rights that were taken from them.
    #[serde(default)]
    pub demoted_groups: Vec<String>,
    /// Names of users who keep an end date that the backup does not have.
    #[serde(default)]
    pub ending_users: Vec<String>,
    /// Names of users with an end date whom the backup lacks. Their accounts are refused until they are added and activated again.
    #[serde(default)]
    pub barred_users: Vec<String>,
    /// Later deny and ask rules, and rules that were made stricter. Each has its ID and its text.
    #[serde(default)]
    pub kept_rules: Vec<String>,
    /// Allow rules that were removed. They return as ended rules, which only keep their servers closed.
    #[serde(default)]
    pub ended_rules: Vec<String>,
    /// Rules that were changed in other ways, as they were before the restore. They are as in the backup now.
    #[serde(default)]
    pub reverted_rules: Vec<String>,
    /// Pseudonyms of users who were erased again.
    pub erased_users: Vec<String>,
    /// Nodes that still have local data of these users. They erase it when they can.
    pub unfinished_nodes: Vec<String>,
}

/// What a user had lost after a backup, and has again after its restore.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ReturnedRights {
    /// Name of the user.
    pub user: String,
    /// The user's role, if it is higher than before the restore.
    pub role: Option<Role>,
    /// The groups in which the user was not before the restore.
    pub groups: Vec<String>,
    /// Whether a list of the only servers that applied to the user is gone, or has further servers.
    pub has_more_servers: bool,
}
