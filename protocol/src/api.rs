//! Shapes of the administration API that belong to no other module: pages, signing in, the node's status, and the
//! small bodies of requests.
//!
//! JSON is snake_case. Lists are a [`Page`]. Errors are [`crate::error`]'s problem document.

mod conversation;
mod settings;
mod warning;
mod warning_code;
mod withdrawals;

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use crate::access::{Role, SecretName};
use crate::error::Problem;
use crate::id::{CorrelationId, NodeId};
use crate::long_call::LongCall;
use crate::record::UnreadableRecord;
use crate::routing::{IndexProgress, ModelStatus, PlannerKind};
use crate::server::StatusCounts;

pub use crate::remedy::{Remedy, RemedyAction};
pub use conversation::{
    AllowedTool, ApprovalDecision, AskRequest, ConversationPatch, FormReply, NewConversation,
    OwnInstructions, SayAccepted, SayRequest,
};
pub use settings::{SharedSetting, SharedSettings, UpgradeStep};
pub use warning::{Severity, Warning, WarningScope};
pub use warning_code::{UnknownWarningCode, WarningCode};
pub use withdrawals::{KeptWithdrawals, ReturnedRights};

/// Default number of items per page.
pub const PAGE_ITEMS_DEFAULT: u32 = 50;
/// Maximum number of items per page.
pub const PAGE_ITEMS_MAX: u32 = 500;
/// Response header with the comma-separated names of the nodes that have not confirmed a change.
pub const UNCONFIRMED_NODES_HEADER: &str = "troupe-unconfirmed-nodes";
/// Response header with the mistakes in the setup that a change has caused: comma-separated texts, each percent-encoded.
pub const WARNING_HEADER: &str = "troupe-warning";
/// A longer warning is shortened, in [`WARNING_HEADER`] and among the findings of the status.
pub const WARNING_CHARS_MAX: usize = 300;
/// For each warning of [`WARNING_HEADER`], and in its encoding: the name that matches nothing, or an empty text.
pub const WARNING_NAMES_HEADER: &str = "troupe-warning-names";

/// One page of a list.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Page<T> {
    /// The items of this page.
    pub items: Vec<T>,
    /// Cursor of the next page; absent on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
    /// Number of items on all pages.
    pub total: u64,
    /// Nodes that did not respond. Their items are missing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unanswered: Vec<NodeId>,
}

impl<T> Page<T> {
    /// A list that fits on one page.
    pub fn whole(items: Vec<T>) -> Self {
        let total = items.len() as u64;
        Self {
            items,
            next_cursor: None,
            total,
            unanswered: Vec::new(),
        }
    }

    /// The page of `items` that starts at `cursor`, an offset from [`Self::next_cursor`]. An invalid cursor starts at
    /// the beginning.
    pub fn slice(items: impl ExactSizeIterator<Item = T>, cursor: Option<&str>, limit: Option<u32>) -> Self {
        let total = items.len();
        let start: usize = cursor.and_then(|cursor| cursor.parse().ok()).unwrap_or(0);
        let limit = limit.unwrap_or(PAGE_ITEMS_DEFAULT).clamp(1, PAGE_ITEMS_MAX) as usize;
        let end = start.saturating_add(limit);
        let items = items.skip(start).take(limit).collect();
        Self {
            items,
            next_cursor: (end < total).then(|| end.to_string()),
            total: total as u64,
            unanswered: Vec::new(),
        }
    }

    /// The requested page of the items that match the query's search text, if it has one.
    pub fn found(mut items: Vec<T>, query: &PageQuery, matches: impl Fn(&T, &str) -> bool) -> Self {
        if let Some(search) = &query.search {
            items.retain(|item| matches(item, search));
        }
        Self::slice(items.into_iter(), query.cursor.as_deref(), query.limit)
    }

    /// The same page with other items.
    pub fn with_items<U>(self, items: Vec<U>) -> Page<U> {
        Page {
            items,
            next_cursor: self.next_cursor,
            total: self.total,
            unanswered: self.unanswered,
        }
    }
}

/// The part of a list to return.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct PageQuery {
    /// Only items that contain all of these words.
    pub search: Option<String>,
    /// Maximum number of items: 1 to 500. Default: 50.
    #[param(minimum = 1, maximum = 500)]
    pub limit: Option<u32>,
    /// `next_cursor` of the previous page.
    pub cursor: Option<String>,
}

/// Sign-in with the one-time code of a login link, or with an API key.
#[derive(Clone, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct LoginRequest {
    /// One-time code of a login link.
    #[serde(default)]
    pub code: Option<String>,
    /// API key (`trp_…`).
    #[serde(default)]
    pub key: Option<String>,
}

/// Ways to sign in besides an API key and a login link.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LoginOptions {
    /// The URL at which a browser signs in with an account; absent if account sign-in is unavailable.
    pub account_url: Option<String>,
    /// Host of the authorization server of `account_url`.
    pub account_at: Option<String>,
    /// All authorization servers at which people can sign in, the server of `account_url` first.
    #[serde(default)]
    pub accounts: Vec<AccountSignIn>,
}

/// Sign-in with an account of an authorization server.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AccountSignIn {
    /// URL at which a browser signs in.
    pub url: String,
    /// Host of the authorization server.
    pub at: String,
}

/// The caller's identity and the node.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Me {
    /// Name of the caller's key.
    pub name: String,
    /// Role of the caller.
    pub role: Role,
    /// What the caller's groups permit beyond the role.
    #[serde(flatten)]
    pub delegation: crate::access::Delegation,
    /// Name of the user behind the key or account, if known.
    pub user: Option<String>,
    /// ID of the node.
    pub node_id: NodeId,
    /// Name of the node.
    pub node_name: String,
    /// Version of the node.
    pub version: String,
    /// Address of the cluster for people and clients, without a final slash; absent if the settings contain none.
    pub public_url: Option<String>,
    /// Whether Troupe itself signs MCP clients in with OAuth.
    #[serde(default)]
    pub issues_tokens: bool,
    /// Whether the caller's key has restrictions.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_restricted: bool,
}

/// Status of a node.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct NodeStatus {
    /// ID of the node.
    pub node_id: NodeId,
    /// Name of the node.
    pub node_name: String,
    /// Version of the node.
    pub version: String,
    /// Time since the start, in milliseconds.
    pub uptime_ms: u64,
    /// Whether all parts of the node have started.
    pub ready: bool,
    /// Status of the cluster.
    pub cluster: ClusterCounts,
    /// The sentence embedding model.
    pub model: ModelStatus,
    /// The speech recognition model.
    pub hearing: ModelStatus,
    /// The speech synthesis model.
    pub speaking: ModelStatus,
    /// The model that recognises text in images.
    pub reading: ModelStatus,
    /// The planner that fills in arguments.
    pub planner: PlannerKind,
    /// Progress of the tool index.
    #[serde(default)]
    pub index: IndexProgress,
    /// Number of servers by status.
    pub servers: StatusCounts,
    /// Those of `servers` whose calls fail or whose process keeps crashing, and that are not offline.
    #[serde(default)]
    pub servers_failing: StatusCounts,
    /// Number of enabled servers that are processes without a sandbox.
    #[serde(default)]
    pub servers_without_sandbox: u32,
    /// Number of actors by status.
    pub actors: ActorCounts,
    /// Number of calls to servers that are waiting for a response.
    pub calls_in_flight: u64,
    /// Number of messages that could not be delivered since the start.
    pub dead_letters: u64,
    /// Warnings, most severe first.
    pub warnings: Vec<Warning>,
    /// TLS certificate of the node's port; absent without TLS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate: Option<CertificateStatus>,
    /// The first stored records that the node cannot read.
    #[serde(default)]
    pub unreadable_records: Vec<UnreadableRecord>,
    /// Total number of unreadable records.
    #[serde(default)]
    pub unreadable_records_total: u32,
}

/// A TLS certificate.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CertificateStatus {
    /// Host names and addresses for which the certificate is valid.
    pub names: Vec<String>,
    /// Expiry of the certificate; absent until the first certificate is issued.
    pub expires_at: Option<crate::time::Timestamp>,
    /// Reason why the latest renewal of the certificate failed.
    pub failure: Option<String>,
}

/// Status of the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct ClusterCounts {
    /// Number of nodes in the cluster.
    pub members: u32,
    /// Number of nodes that are up.
    pub members_up: u32,
    /// Whether the node is connected to a majority of the voters. Only then does the node accept writes and run placed
    /// actors.
    pub has_quorum: bool,
}

/// Number of actors by status.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct ActorCounts {
    /// Number of actors, without those that have stopped permanently.
    pub total: u32,
    /// Actors that are handling a message.
    pub busy: u32,
    /// Actors that an operator has suspended.
    pub suspended: u32,
    /// Actors that have failed and are waiting for their restart.
    pub restarting: u32,
    /// Number of restarts of all actors since the node started.
    pub restarts: u32,
    /// Number of messages that are waiting in all mailboxes.
    pub messages_waiting: u32,
}

/// A tool of an available server.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ToolListing {
    /// Name of the server.
    pub server: String,
    /// Name of the tool at the server.
    pub tool: String,
    /// Title of the tool, if any.
    pub title: Option<String>,
    /// Description of the tool.
    pub description: String,
    /// JSON Schema of the arguments.
    #[schema(value_type = Object)]
    pub input_schema: serde_json::Value,
}

/// A call of one tool.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CallToolRequest {
    /// Arguments according to the tool's input schema.
    #[serde(default)]
    #[schema(value_type = Object)]
    pub arguments: serde_json::Map<String, serde_json::Value>,
}

/// Request to read a resource.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ReadResourceRequest {
    /// URI of the resource, as listed by the server.
    pub uri: String,
}

/// Request for a prompt.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct GetPromptRequest {
    /// Values of the prompt's arguments, by name.
    #[serde(default)]
    pub arguments: std::collections::BTreeMap<String, String>,
}

/// Response of a tool, resource or prompt.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct CallToolResponse {
    /// MCP result, exactly as returned by the server.
    #[schema(value_type = Object)]
    pub result: Box<serde_json::value::RawValue>,
    /// ID of the call's trace.
    pub correlation_id: Option<CorrelationId>,
    /// Duration of the call in milliseconds.
    pub duration_ms: f64,
}

/// A long call with its outcome.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct LongCallDetail {
    /// The call.
    pub call: LongCall,
    /// MCP result, if the call has ended with one.
    #[schema(value_type = Option<Object>)]
    pub result: Option<Box<serde_json::value::RawValue>>,
    /// The error, if the call has ended without a result.
    pub error: Option<Problem>,
}

/// Confirmation of a command that interrupts an actor's work.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ActorCommandRequest {
    /// Path of the actor. Required for `restart`, `drain` and `kill`.
    #[serde(default)]
    pub confirm: Option<String>,
}

/// Result of a command to an actor.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ActorCommandResponse {
    /// Path of the actor.
    pub path: crate::id::ActorPath,
    /// Command that was executed.
    pub command: crate::observe::ActorCommand,
    /// Number of supervised actors that the command also affects.
    pub children: u32,
}

/// A new API key. This response is the only one that contains the key itself.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
pub struct CreatedKey {
    /// Details of the key, as in lists.
    #[serde(flatten)]
    pub info: crate::access::KeyInfo,
    /// The key itself. Store it safely.
    pub key: String,
    /// Address of the node for the user of the key, without a final slash.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
}

/// A one-time link that signs a browser in.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
pub struct LoginLink {
    /// Address to open in a browser.
    pub url: String,
    /// Validity of the link in milliseconds.
    pub expires_in_ms: u64,
}

/// New value of a secret. No response ever contains the value.
#[derive(Clone, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PutSecret {
    /// Value of the secret.
    pub value: String,
}

/// A join string for another machine. This response is the only one that contains the string.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
pub struct Invitation {
    /// Join string for `troupe up --join`. It works once.
    pub join: String,
    /// Validity of the join string in milliseconds.
    pub expires_in_ms: u64,
}

/// Confirmation of a command that takes work or the vote from a member.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct MemberCommandRequest {
    /// Name of the member. Required for `drain` and `demote`.
    #[serde(default)]
    pub confirm: Option<String>,
}

/// Command to a member of the cluster.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema, strum::Display, strum::EnumString,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum MemberCommand {
    /// Hand over all placed actors and accept no new ones.
    Drain,
    /// Accept placed actors again.
    Undrain,
    /// Make the member a voter.
    Promote,
    /// Make the member a learner, which replicates data but does not vote.
    Demote,
    /// End the member's process as a crash would.
    Drill,
}

/// The header of a request for a backup or a restore with its passphrase or key.
pub const BACKUP_KEY_HEADER: &str = "troupe-backup-key";

/// Result of a restore.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Restored {
    /// Creation time of the backup.
    pub made_at: crate::time::Timestamp,
    /// Number of restored records.
    pub put: u64,
    /// Number of records that were removed, because the backup does not contain them.
    pub removed: u64,
    /// Number of records that were the same as in the backup.
    pub unchanged: u64,
    /// Whether the secrets were restored.
    pub with_secrets: bool,
    /// Names of secrets that were not restored and must be set again.
    #[serde(default)]
    pub secrets_to_set: Vec<SecretName>,
    /// Number of documents in the backup.
    #[serde(default)]
    pub documents: u64,
    /// Number of documents that cannot be read, because the backup does not contain their files.
    #[serde(default)]
    pub documents_without_files: u64,
    /// Number of results and transcripts of chats that neither the backup nor a reachable node has.
    #[serde(default)]
    pub chat_files_missing: u64,
    /// Servers whose private home folders were replaced by those of the backup.
    #[serde(default)]
    pub homes: Vec<String>,
    /// Servers whose private home folders are missing from the backup, or older than the backup.
    #[serde(default)]
    pub homes_incomplete: Vec<String>,
    /// Servers that can keep files outside a private home folder. The backup lacks those files, and the restore has left them alone.
    #[serde(default)]
    pub servers_with_outside_files: Vec<String>,
    /// Restored keys that were renamed, because another key has the same name.
    #[serde(default)]
    pub keys_renamed: Vec<KeyRenamed>,
    /// Administrator keys of nodes that are not members of this cluster. These keys are valid until they are revoked.
    #[serde(default)]
    pub keys_of_other_nodes: Vec<String>,
    /// What was withdrawn after the backup, and stays so.
    pub withdrawals: KeptWithdrawals,
    /// The roles and groups that the restore has given back to active users.
    #[serde(default)]
    pub returned_rights: Vec<ReturnedRights>,
}

/// A key that was renamed during a restore.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct KeyRenamed {
    /// Name of the key in the backup.
    pub from: String,
    /// New name of the key.
    pub to: String,
}

/// Whether a node can serve requests.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Readiness {
    /// Whether all parts of the node have started and the node accepts writes.
    pub ready: bool,
    /// Paths of the actors that are still starting.
    pub waiting_for: Vec<String>,
    /// Reason why the node is not ready although all of its parts have started.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

#[cfg(test)]
mod tests {
    use super::Page;

    #[test]
    fn pages_follow_each_other_without_gap_or_overlap() {
        let first = Page::slice(0..5, None, Some(2));
        assert_eq!(
            (first.items.as_slice(), first.next_cursor.as_deref(), first.total),
            ([0, 1].as_slice(), Some("2"), 5)
        );
        let last = Page::slice(0..5, Some("4"), Some(2));
        assert_eq!((last.items.as_slice(), last.next_cursor), ([4].as_slice(), None));
        assert!(Page::slice(0..5, Some("9"), None).items.is_empty());
    }
}
