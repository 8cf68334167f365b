//! Restoring a backup, into its own cluster or another.
//!
//! # Layout
//! - here: the order of the steps; `secrets`, `files`, `records`: the steps

mod files;
mod records;
mod secrets;

use std::fs::File;
use std::time::Duration;

use troupe_cluster::log::RestoreCounts;
use troupe_identity::access::{RenamedKey, keys_of_other_nodes, rename_duplicates};
use troupe_policy::audit::AuditedRecords;
use troupe_protocol::access::{Principal, SecretName};
use troupe_protocol::api::{KeptWithdrawals, ReturnedRights};
use troupe_protocol::cluster::NodeName;
use troupe_protocol::time::Timestamp;
use troupe_runtime::{Deadline, try_blocking};
use troupe_secrets::vault::BackupKey;
use troupe_secrets::vault::backup::{SecretsRestore, remove_secrets};
use troupe_store::BlobId;
use troupe_store::life_cycle::Restore;

use self::records::{check, trees_that};
use self::secrets::secrets_gone;
use crate::Backups;
use crate::contents::examine_with;
use crate::encryption::open;
use crate::error::BackupError;
use crate::rewriting::RecordSource;

/// What is to be restored.
pub struct RestoreRequest {
    pub backup: File,
    /// Who restores: this principal's key stays.
    pub by: Principal,
    /// A key that was given to open the backup or its secrets.
    pub given_key: Option<BackupKey>,
    /// Keys of this node that may open them too.
    pub own_keys: Vec<BackupKey>,
    /// How long it may take.
    pub within: Duration,
    /// Whether keys, users and rules return as they were, despite later withdrawals.
    pub undoes_withdrawals: bool,
    /// Leave out the secrets. Otherwise the restore fails unless it can decrypt them.
    pub without_secrets: bool,
}

/// What a restore did.
#[derive(Debug, Clone)]
pub struct RestoreSummary {
    /// When the backup was made.
    pub made_at: Timestamp,
    /// What happened to the records.
    pub records: RestoreCounts,
    /// Whether the secrets of the backup can be used here.
    pub with_secrets: bool,
    /// The secrets that were left out.
    pub secrets_to_set: Vec<SecretName>,
    /// Documents in the backup.
    pub documents: u64,
    /// Documents that cannot be read, because no node has their files.
    pub documents_without_files: u64,
    /// Results and transcripts of chats that no reachable node has.
    pub chat_files_missing: u64,
    /// Servers whose homes were replaced.
    pub homes: Vec<String>,
    /// Servers whose homes are missing from the backup, or older than it.
    pub homes_incomplete: Vec<String>,
    /// Servers that can keep files outside their homes, which no backup has.
    pub servers_with_outside_files: Vec<String>,
    /// Keys that were renamed, because another key has their name.
    pub keys_renamed: Vec<RenamedKey>,
    /// Administrator keys that were made for nodes which are no members of this cluster.
    pub keys_of_other_nodes: Vec<String>,
    pub withdrawals: KeptWithdrawals,
    pub returned_rights: Vec<ReturnedRights>,
}

impl Backups {
    /// Replaces the records of the cluster by those of a backup. The members, their keys and the caller's key stay. Nothing is
    /// written before the whole backup was read and found to be right.
    ///
    /// # Errors
    /// When the backup cannot be used, no key opens its secrets, or a write fails.
    pub async fn restore(&self, request: RestoreRequest) -> Result<RestoreSummary, BackupError> {
        let deadline = Deadline::within(request.within);
        let store = self.store.clone();
        let file = request.backup;
        let is_given = request.given_key.is_some();
        let keys = self.keys_to_try(request.given_key, request.own_keys)?;
        let examined = try_blocking(move || {
            let mut backup = open(file, &keys)?;
            let kept = trees_that(&store, Restore::Keep);
            let examined = examine_with(&mut backup, |header, change| check(&store, &kept, header, change))?;
            Ok::<_, BackupError>((examined, backup, keys))
        });
        let (examined, backup, keys) = examined.await?;
        self.refuse_old_nodes(&examined.header.origin)?;
        let is_own = examined.header.origin.authority == self.authority;
        let (examined, secrets) = if request.without_secrets {
            (examined, SecretsRestore::LeftOut)
        } else {
            self.open_secrets(examined, is_own, is_given, keys).await?
        };
        let with_secrets = !matches!(secrets, SecretsRestore::LeftOut);

        // Until the restored records need them.
        let mut restored_files: Vec<BlobId> = examined.files.iter().cloned().collect();
        restored_files.extend(examined.counts.files_needed());
        let _pinned = self.blobs.pin(&restored_files);
        let backup = self.restore_files(&examined, backup).await?;
        let source = RecordSource {
            backup,
            origin: examined.header.origin.clone(),
            audit_head: examined.counts.audit_head.clone(),
            secrets,
            available_files: self.files_available(&examined).await,
        };
        let attempt = self
            .prepare_attempt(source, &request.by, request.undoes_withdrawals)
            .await?;
        let documents_without_files = attempt.documents_without_files;
        let audited = self.audited_records().await?;
        let former_policy = self.access.policy().load_full();
        // First of all: no server of another cluster may get a secret that has the same name here.
        let removed = if is_own {
            Vec::new()
        } else {
            remove_secrets(&self.store).await?
        };
        // Before the records, so that no restored server starts without its files.
        let homes = self.restore_homes(&examined).await?;
        let homes_incomplete = examined.incomplete_homes();
        let servers_with_outside_files = examined.servers_with_outside_files();
        let (mut records, filter) = self
            .write_records(attempt, &request.by, request.undoes_withdrawals, deadline)
            .await?;
        let joined = examined.counts.audit_head.clone();
        let replaced = audited.replaced_in(&self.audited_records().await?);
        let made_at = examined.header.origin.made_at;
        let recorded = self
            .audit_log
            .record_restore(&request.by, made_at, joined, &replaced, deadline)
            .await;
        records.removed += secrets_gone(&removed, &examined, with_secrets);
        let keys_renamed = rename_duplicates(&self.store).await?;
        self.access.refresh().await;
        // The leader places the servers, from its own view.
        self.store.show_everywhere().await;
        let placed = self.placement.restored(deadline).await;
        let withdrawals = self.erase_again(filter, made_at, &request.by).await?;
        placed?;
        let chat_files_missing = self
            .spread_chat_files(examined.counts.chat_files.keys().collect())
            .await?;
        // Only now, so that a failure leaves the restored records usable.
        recorded.map_err(BackupError::Unaudited)?;
        let membership = self.log.membership().borrow().clone();
        let members = membership.members.values().map(|member| member.name.clone());
        let members: Vec<NodeName> = members.collect();
        let secrets_to_set = if with_secrets {
            Vec::new()
        } else {
            examined.counts.secrets
        };
        Ok(RestoreSummary {
            made_at,
            records,
            with_secrets,
            secrets_to_set,
            documents: examined.contents.documents,
            documents_without_files,
            chat_files_missing,
            homes,
            homes_incomplete,
            servers_with_outside_files,
            keys_renamed,
            withdrawals,
            returned_rights: self
                .access
                .policy()
                .load()
                .analysis()
                .rights_gained_since(&former_policy),
            keys_of_other_nodes: keys_of_other_nodes(&self.store, &members)?,
        })
    }

    async fn audited_records(&self) -> Result<AuditedRecords, BackupError> {
        let store = self.store.clone();
        try_blocking(move || Ok(AuditedRecords::read(&store)?)).await
    }
}
