//! The stable codes of warnings. `docs/reference/warnings.md` is made from this table.
//!
//! Scripts and alert rules match their texts, so a released text never changes.

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Declares the warning codes together with their texts and meanings.
macro_rules! warning_codes {
    ($($name:ident = $text:literal, $meaning:literal;)*) => {
        /// The type of a warning, serialized as a text such as `calls_failing`.
        ///
        /// It has no conversion from a string and no comparison with one, so a misspelt code does not compile.
        #[derive(Debug, Clone, PartialEq, Eq)]
        pub enum WarningCode {
            $(#[doc = $meaning] $name,)*
            /// A code from a node of a later release, which is passed on unchanged.
            Unknown(UnknownWarningCode),
        }

        impl WarningCode {
            /// Every code of this release with its meaning, in alphabetical order.
            pub const TABLE: &'static [(WarningCode, &'static str)] = &[$((WarningCode::$name, $meaning),)*];

            /// The text of the code in the API and in the labels of metrics.
            pub fn as_str(&self) -> &str {
                match self {
                    $(Self::$name => $text,)*
                    Self::Unknown(unknown) => &unknown.0,
                }
            }
        }
    };
}

warning_codes! {
    AccountNotLinked = "account_not_linked",
        "An account signed in as a new user, although a user has its name. The rules and groups of that user \
         do not apply to the account.";
    AccountNotProvisioned = "account_not_provisioned",
        "Users have signed in whom SCIM has not provisioned, so the identity provider cannot deactivate \
         them.";
    AddressUnreachable = "address_unreachable",
        "Other nodes cannot connect to the address of this node, so they cannot fetch its files.";
    AuditDeliveryBehind = "audit_delivery_behind",
        "Audit entries wait for their webhook or collector, which fails or is slow.";
    BackupFailed = "backup_failed",
        "The last scheduled backup has failed.";
    BackupUnencrypted = "backup_unencrypted",
        "The scheduled backups have no passphrase, so anyone can read them, and their secrets are lost with the cluster.";
    CallersRefused = "callers_refused",
        "Troupe repeatedly refuses the requests of clients for one cause, such as a key, a rule or a limit.";
    CallsBlocked = "calls_blocked",
        "A shared process answers nothing while it works on one call, and other people's calls wait behind it.";
    CallsDropped = "calls_dropped",
        "Troupe itself repeatedly fails to serve the requests of clients.";
    CallsFailing = "calls_failing",
        "The calls of a server or tool fail repeatedly, or get no answer. Errors of tools and HTTP 429 have the \
         severity `warning`, and all other failures have `error`.";
    CallsSlow = "calls_slow",
        "A tool takes much longer than usual.";
    CapacityAlmostUsed = "capacity_almost_used",
        "A limit of `[capacity]`, or a node's limit on conversations, MCP sessions or connections to a \
         server, is almost reached.";
    CatalogMissing = "catalog_missing",
        "Servers come from a catalogue that is missing or not read yet, so their newer and deleted versions \
         are unknown.";
    CatalogStale = "catalog_stale",
        "A catalogue could not be refreshed for more than a day.";
    CertificateExpired = "certificate_expired",
        "The node's TLS certificate has expired.";
    CertificateExpires = "certificate_expires",
        "The node's TLS certificate expires soon.";
    CertificateFailed = "certificate_failed",
        "The node could not renew its TLS certificate.";
    ChatUrlsUnconfirmed = "chat_urls_unconfirmed",
        "The chat of a node that still runs release 0.6 opens URLs without asking; upgrade the node.";
    ClockSkew = "clock_skew",
        "The clock of another node differs from this node's clock.";
    CompactionFailed = "compaction_failed",
        "The node's compaction has failed, so deleted data is still on the disk.";
    CompactionOverdue = "compaction_overdue",
        "The node has not compacted its data within `store.erase_within_ms`, so deleted data is still on the \
         disk.";
    CopiesMissing = "copies_missing",
        "Files of chats, documents or results have fewer copies than they should, because nodes cannot store them.";
    DiskAlmostFull = "disk_almost_full",
        "The disk of the data folder has little free space. The node refuses changes when the disk is full.";
    DiskFailed = "disk_failed",
        "The node takes no changes, because its disk is full or a write has failed.";
    DistantNode = "distant_node",
        "A round trip to another node takes longer than the cluster's timings allow, so elections and leases \
         may fail.";
    EntryDeleted = "entry_deleted",
        "A server has a version that its catalogue has deleted, which often means spam or malware.";
    EntryDeprecated = "entry_deprecated",
        "A server has a version that its catalogue marks as deprecated.";
    EventWebhookFailed = "event_webhook_failed",
        "The receiver at `console.webhook_url` did not accept the last event.";
    FilesSetAside = "files_set_aside",
        "The node has files of a server that the server no longer uses, such as its last changes before a \
         failover.";
    GenerationNotChosen = "generation_not_chosen",
        "A call has failed, because a server without a chosen `--generation` runs with the legacy generation \
         of MCP.";
    GenerationNotOffered = "generation_not_offered",
        "A server's `--generation` has no effect, because the server lacks that generation of MCP.";
    HealthChecksRejected = "health_checks_rejected",
        "A server responds, but has rejected several health checks in a row.";
    HistoryUnavailable = "history_unavailable",
        "The node cannot read its history of calls, so failed calls raise no warning.";
    InstallRequests = "install_requests",
        "Requests to install servers wait for an administrator.";
    Isolated = "isolated",
        "The node reaches no other node, so it has no quorum.";
    KeyWithoutSponsor = "key_without_sponsor",
        "A program's key is refused, because the person who made it has no access any more.";
    KeysOfFormerUser = "keys_of_former_user",
        "Keys that a user has created for others stay valid, although SCIM or an end date has ended the user's \
         access. Only administrators get this warning, for 30 days.";
    KeysOutliveAccounts = "keys_outlive_accounts",
        "On a node that still runs release 0.6, API keys outlive the accounts of their users; upgrade the node.";
    LanguageModel = "language_model",
        "A language model is unavailable, or Troupe has advice about its settings.";
    LinkDown = "link_down",
        "The node has no connection to one of its peers, so it is not ready, and other nodes take over its \
         work.";
    LogStopped = "log_stopped",
        "The node's replicated log has stopped, so the node takes no changes.";
    MailboxGrowing = "mailbox_growing",
        "The mailbox of an actor is filling up.";
    MemberDown = "member_down",
        "A node of the cluster is unreachable, or has given up its work because of a failed disk or link.";
    MemoryAlmostUsed = "memory_almost_used",
        "A node and its servers use three quarters of the memory of its container or machine.";
    MessageWaiting = "message_waiting",
        "The oldest message in the mailbox of an actor has waited for a long time.";
    ModelAbsent = "model_absent",
        "The model for semantic search is not installed, or a local model could not be loaded.";
    ModelsUnreachable = "models_unreachable",
        "Only a node that is down has some local models, so the cluster works without them.";
    NoQuorum = "no_quorum",
        "The node cannot reach a majority of the voters, so changes, conversations and the processes of \
         servers are stopped. The only voter of a cluster has this warning while it starts or is overloaded.";
    OutOfDate = "out_of_date",
        "The node has been without a majority since its start or for longer than `cluster.isolation_ms_max`, and refuses \
         keys, sessions and tokens.";
    Overloaded = "overloaded",
        "An actor has rejected messages, because its mailbox was full.";
    ReplicasMissing = "replicas_missing",
        "A server has fewer replicas than it should, because no further node can run it.";
    Restarting = "restarting",
        "An actor is restarting, or has restarted several times.";
    ScimNotApplied = "scim_not_applied",
        "Changes that the identity provider sent by SCIM within the last day were not applied.";
    SecretMissing = "secret_missing",
        "A server still runs, but cannot start again, because one of its secrets is not set.";
    SecretSourceUnavailable = "secret_source_unavailable",
        "An external source of secrets is unavailable.";
    SecretsKeyAbsent = "secrets_key_absent",
        "The node cannot read secrets, because it has not received their current key.";
    ServerBound = "server_bound",
        "A server cannot fail over, because it has local files, its home folder is too large to copy, or no other node can run it.";
    ServerCopyOutdated = "server_copy_outdated",
        "The copy of a server's files is outdated, so the server would wait for its node after a failure.";
    ServerCrashing = "server_crashing",
        "The process of a server keeps ending, although Troupe has not stopped it.";
    ServerFilesCommon = "server_files_common",
        "A command without a sandbox keeps data outside the homes of its people, so it refuses further people.";
    ServerFilesLocal = "server_files_local",
        "A server has local files, and answers without them when it moves to another node.";
    ServerMemory = "server_memory",
        "A server's process has grown a lot, or Troupe has ended it for its memory within the last hour.";
    ServerMisplaced = "server_misplaced",
        "No node matches a server's `--on`, or the server runs on a node that does not match.";
    ServerStays = "server_stays",
        "A server stays with its files on a node that drains, is down or is no longer a member.";
    ServerUnconfined = "server_unconfined",
        "A shared command cannot be kept from the node's secrets, so it refuses everybody but administrators.";
    ServerWaitsForSecret = "server_waits_for_secret",
        "A server is disabled, because a secret was missing when its setup was applied.";
    ServersOffline = "servers_offline",
        "One or more servers fail their health checks.";
    ServersUnbalanced = "servers_unbalanced",
        "Some nodes run more servers than others, and `troupe node rebalance` can move some.";
    SettingsDiffer = "settings_differ",
        "Settings that should be equal on all nodes have different values.";
    SetupFinding = "setup_finding",
        "An object of the setup, such as a rule, may not work as meant. Only administrators get this \
         warning.";
    SetupFolder = "setup_folder",
        "The files in `node.setup_folder` could not be applied, or this node's files differ from the applied \
         ones.";
    SharingNotChosen = "sharing_not_chosen",
        "On a node that still runs release 0.6, all people share a command's process; upgrade the node.";
    SlowHandler = "slow_handler",
        "An actor has been handling one message for a long time.";
    StateDiffers = "state_differs",
        "The node's data differs from the leader's, and is being replaced.";
    StateReplaced = "state_replaced",
        "The node's data was replaced by the leader's. Changes that only this node had are lost.";
    Suspended = "suspended",
        "An operator has suspended an actor.";
    SyncStuck = "sync_stuck",
        "A collection no longer follows its folder, because its last sync has failed or has stopped reporting.";
    TimingsDiffer = "timings_differ",
        "Two nodes refuse their link, because their timings in `[cluster]` differ.";
    ToolsHeld = "tools_held",
        "Tools are hidden until their changed definitions are reviewed.";
    ToolsLost = "tools_lost",
        "A server that had tools lists none now.";
    TwoNodes = "two_nodes",
        "The cluster has two nodes, and needs a third to survive the loss of one.";
    UnderReplicated = "under_replicated",
        "Fewer voters are up than the cluster should have.";
    Unencrypted = "unencrypted",
        "The node serves plain HTTP on a network, so keys and answers travel without encryption.";
    UnreadableRecords = "unreadable_records",
        "The node has skipped stored records that it cannot read.";
    UserInactiveAtProvider = "user_inactive_at_provider",
        "A user is active in Troupe, but the identity provider has deactivated or deleted the user.";
    VersionSkew = "version_skew",
        "The nodes run different versions of Troupe.";
}

/// The text of a code that this release lacks. Only deserialization creates one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnknownWarningCode(Box<str>);

impl fmt::Display for WarningCode {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.pad(self.as_str())
    }
}

impl Serialize for WarningCode {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.as_str())
    }
}

impl<'de> Deserialize<'de> for WarningCode {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        for (code, _) in Self::TABLE {
            if code.as_str() == text {
                return Ok(code.clone());
            }
        }
        Ok(Self::Unknown(UnknownWarningCode(text.into())))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_texts_are_sorted_and_distinct() {
        for pair in WarningCode::TABLE.windows(2) {
            assert!(pair[0].0.as_str() < pair[1].0.as_str(), "{pair:?}");
        }
    }

    #[test]
    fn every_code_is_written_and_read_as_its_text() {
        for (code, _) in WarningCode::TABLE {
            let text = json!(code.as_str());
            assert_eq!(json!(code), text);
            assert_eq!(WarningCode::deserialize(&text).unwrap(), *code);
        }
    }

    #[test]
    fn known_and_unknown_codes_have_the_bytes_of_a_string() {
        let config = bincode::config::standard();
        for text in ["calls_failing", "fan_stopped", ""] {
            let bytes = bincode::serde::encode_to_vec(text, config).unwrap();
            let code: WarningCode = bincode::serde::decode_from_slice(&bytes, config).unwrap().0;
            assert_eq!(code.as_str(), text);
            assert_eq!(bincode::serde::encode_to_vec(code, config).unwrap(), bytes);
        }
    }
}
