//! Restoring a backup, into its own cluster or another.

use std::collections::HashSet;
use std::fs::File;
use std::io::Seek;
use std::time::Duration;

use futures::StreamExt;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use troupe_cluster::log::{BackupHeader, LogError, RestoreCounts, SparedRecords};
use troupe_identity::access::{RenamedKey, RestoreFilter, keys_of_other_nodes, rename_duplicates};
use troupe_policy::audit::AuditedRecords;
use troupe_protocol::access::{Principal, SecretName};
use troupe_protocol::api::{KeptWithdrawals, ReturnedRights};
use troupe_protocol::cluster::{ClusterFormat, NodeName};
use troupe_protocol::time::Timestamp;
use troupe_runtime::Deadline;
use troupe_runtime::try_blocking;
use troupe_secrets::vault::VaultError;
use troupe_secrets::vault::backup::{SecretsRestore, remove_secrets};
use troupe_secrets::vault::{self, BackupKey};
use troupe_store::life_cycle::Restore;
use troupe_store::replicated::{RecordChange, RecordGuard};
use troupe_store::{BlobId, BlobWriter, Blobs, Store, files, retry_on_conflict};

use crate::Backups;
use crate::contents::{VerifiedBackup, examine_with};
use crate::encryption::{BackupInput, open};
use crate::error::BackupError;
use crate::file::{BackupPart, BackupReader, FileHeader};
use crate::rewriting::RecordSource;

/// Longest search for files that are in no backup, on other nodes.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(120);
/// Files that are copied to other nodes at the same time.
const FILES_AT_ONCE: usize = 4;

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

/// The records to write, without what was withdrawn until they were prepared.
struct RestoreAttempt {
    source: RecordSource,
    image: File,
    spared: SparedRecords,
    filter: RestoreFilter,
    documents_without_files: u64,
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
        let closed_servers = self.access.closed_servers()?;
        let (mut records, filter) = self
            .write_records(attempt, &request.by, request.undoes_withdrawals, deadline)
            .await?;
        let closed_servers = (!request.undoes_withdrawals).then_some(closed_servers);
        let kept_closed = self.access.keep_closed(closed_servers.unwrap_or_default()).await;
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
        kept_closed?;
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

    fn keys_to_try(
        &self,
        given: Option<BackupKey>,
        own: Vec<BackupKey>,
    ) -> Result<Vec<BackupKey>, BackupError> {
        let mut keys = Vec::from_iter(given);
        match self.vault.backup_key() {
            Ok(key) => keys.push(key),
            // The backup may be what gives this node the current key.
            Err(VaultError::KeyAbsent) => {}
            Err(error) => return Err(error.into()),
        }
        keys.extend(own);
        Ok(keys)
    }

    async fn prepare_attempt(
        &self,
        mut source: RecordSource,
        by: &Principal,
        undoes_withdrawals: bool,
    ) -> Result<RestoreAttempt, BackupError> {
        // Before the filter, so that each withdrawal is known to the filter or breaks a guard.
        let guards = self.access.withdrawals().guards()?;
        let mut filter = self
            .restore_filter(&source.origin, source.audit_head.clone(), by, undoes_withdrawals)
            .await?;
        let folder = self.store.folder().to_owned();
        let rewritten = try_blocking(move || {
            let written = source.write_image(files::nameless(&folder)?, &mut filter)?;
            Ok::<_, BackupError>((written, source, filter))
        });
        let ((image, documents_without_files), source, filter) = rewritten.await?;
        Ok(RestoreAttempt {
            spared: self.spared(by, filter.prepare_removals().await?, guards),
            source,
            image,
            filter,
            documents_without_files,
        })
    }

    /// Begins again when a key or user has changed meanwhile. What an earlier attempt has written then counts as unchanged.
    async fn write_records(
        &self,
        mut attempt: RestoreAttempt,
        by: &Principal,
        undoes_withdrawals: bool,
        deadline: Deadline,
    ) -> Result<(RestoreCounts, RestoreFilter), BackupError> {
        let written = retry_on_conflict!({
            let conflict = match self.log.restore(attempt.image, attempt.spared, deadline).await {
                Err(LogError::Conflict(conflict)) => conflict,
                restored => return Ok((restored?, attempt.filter)),
            };
            attempt = self
                .prepare_attempt(attempt.source, by, undoes_withdrawals)
                .await?;
            Err(conflict.into())
        });
        // Unlike other writes with a conflict, a restore has changed records, and its error must say so.
        written.map_err(|_| BackupError::KeepsChanging)
    }

    async fn audited_records(&self) -> Result<AuditedRecords, BackupError> {
        let store = self.store.clone();
        try_blocking(move || Ok(AuditedRecords::read(&store)?)).await
    }

    /// A node of an earlier release could not read the records.
    fn refuse_old_nodes(&self, origin: &BackupHeader) -> Result<(), BackupError> {
        let format = ClusterFormat::of_release(&origin.version);
        let membership = self.log.membership().borrow().clone();
        let too_old = membership
            .members
            .values()
            .filter(|member| member.format() < format);
        let nodes: Vec<&str> = too_old.map(|member| member.name.as_str()).collect();
        if nodes.is_empty() {
            return Ok(());
        }
        Err(BackupError::NodesTooOld {
            version: origin.version.clone(),
            nodes: nodes.join(", "),
        })
    }

    /// Finds the key of the backup's secrets, unless they are sealed with the key of this cluster anyway.
    async fn open_secrets(
        &self,
        examined: VerifiedBackup,
        is_own: bool,
        is_given: bool,
        keys: Vec<BackupKey>,
    ) -> Result<(VerifiedBackup, SecretsRestore), BackupError> {
        let lacks_key = self.vault.lacks_key();
        if is_own
            && !lacks_key
            && let Some(secrets) = self.vault.own_secrets(examined.counts.vault.as_ref())?
        {
            return Ok((examined, secrets));
        }
        let secrets = examined.counts.secrets.len();
        if examined.counts.vault.is_none() && secrets == 0 {
            return Ok((examined, SecretsRestore::LeftOut));
        }
        let opened = try_blocking(move || {
            let wrapped = examined.header.vault_key.as_ref();
            let key = match &examined.counts.vault {
                Some(vault) => vault.open(wrapped, &keys)?,
                None => None,
            };
            Ok::<_, BackupError>((examined, key))
        });
        let (examined, key) = opened.await?;
        if is_given && key.is_none() {
            return Err(BackupError::KeyWrong);
        }
        if secrets > 0 && key.is_none() {
            return Err(BackupError::SecretsLocked { secrets });
        }
        if lacks_key {
            self.vault
                .recover_key(if is_own { key.as_ref() } else { None })
                .await?;
        }
        let secrets = key.map_or(SecretsRestore::LeftOut, |key| {
            SecretsRestore::Resealed(self.vault.resealer(key))
        });
        Ok((examined, secrets))
    }

    /// Also keeps the keys of the caller and the nodes, and the vault's key record, so that no rotation is undone.
    fn spared(
        &self,
        by: &Principal,
        mut records: HashSet<(String, String)>,
        guards: Vec<RecordGuard>,
    ) -> SparedRecords {
        records.extend(self.access.spared_by_restore(by));
        records.extend(vault::KEY_RECORDS.map(|(tree, key)| (tree.to_owned(), key.to_owned())));
        SparedRecords {
            trees: trees_that(&self.store, Restore::Keep),
            growing_trees: trees_that(&self.store, Restore::Merge),
            records,
            guards,
        }
    }

    /// Writes the files of the backup to this node, and has a majority of the nodes fetch them.
    async fn restore_files(
        &self,
        examined: &VerifiedBackup,
        backup: BackupInput,
    ) -> Result<BackupInput, BackupError> {
        if examined.files.is_empty() {
            return Ok(backup);
        }
        let (written, to_copy) = mpsc::channel(FILES_AT_ONCE);
        let blobs = self.store.blobs().clone();
        let wanted = examined.files.clone();
        let writing = try_blocking(move || write_files(backup, &blobs, &wanted, &written));
        let of_documents = examined.counts.files_needed();
        let copying = ReceiverStream::new(to_copy)
            .filter(|id| std::future::ready(of_documents.contains(id)))
            .map(|id: BlobId| async move { self.documents.replicate_file(&id).await })
            .buffer_unordered(FILES_AT_ONCE)
            .fold(Ok(()), |all, one| async move { all.and(one) });
        let (backup, copied) = tokio::join!(writing, copying);
        copied?;
        backup
    }

    /// The archives are among this node's blobs by now.
    /// Returns the servers whose homes are replaced.
    async fn restore_homes(&self, examined: &VerifiedBackup) -> Result<Vec<String>, BackupError> {
        let mut servers = Vec::new();
        let blobs = self.store.blobs();
        for home in &examined.counts.homes {
            let archive = home.archive().filter(|id| examined.files.contains(id));
            let archive = archive.map(|id| blobs.path(id));
            self.placement.restore_home(home, archive.as_deref()).await?;
            if archive.is_some() {
                servers.push(home.server.to_string());
            }
        }
        Ok(servers)
    }

    /// The files that documents of the backup will find: those of the backup, and those that nodes have anyway.
    async fn files_available(&self, examined: &VerifiedBackup) -> HashSet<BlobId> {
        let mut available = examined.files.clone();
        let deadline = Deadline::within(SEARCH_TIMEOUT);
        for id in examined.counts.files_needed() {
            // After the deadline, documents stay as they are, and the nodes continue to look for the files.
            let is_over = deadline.instant() <= tokio::time::Instant::now();
            if !available.contains(&id)
                && (is_over || self.documents.file_path(&id, deadline).await.is_some())
            {
                available.insert(id);
            }
        }
        available
    }
}

/// How many of the secrets that were removed first have not come back.
fn secrets_gone(removed: &[String], examined: &VerifiedBackup, with_secrets: bool) -> u64 {
    let restored: HashSet<&str> = examined.counts.secrets.iter().map(SecretName::as_str).collect();
    let is_gone = |name: &&String| !with_secrets || !restored.contains(name.as_str());
    removed.iter().filter(is_gone).count() as u64
}

fn trees_that(store: &Store, restore: Restore) -> Vec<&'static str> {
    store.life_cycles().trees_with(|tree| tree.restore == restore)
}

/// Whether this release can read a record.
fn check(
    store: &Store,
    kept_trees: &[&str],
    header: &FileHeader,
    change: &RecordChange,
) -> Result<(), BackupError> {
    let tree = change.tree.as_str();
    if kept_trees.contains(&tree) {
        return Ok(());
    }
    store.inspector().check_record(change).map_err(|error| {
        tracing::warn!(%error, "cannot read a record of the backup");
        BackupError::TooNew {
            version: header.origin.version.clone(),
            record: format!("record {:?} of tree `{tree}`", change.key),
        }
    })
}

/// Writes the files of a backup as blobs, and says so of each.
fn write_files(
    mut backup: BackupInput,
    blobs: &Blobs,
    wanted: &HashSet<BlobId>,
    written: &mpsc::Sender<BlobId>,
) -> Result<BackupInput, BackupError> {
    backup.rewind()?;
    let mut reader = BackupReader::begin(&mut backup)?;
    let mut current: Option<(BlobId, BlobWriter)> = None;
    loop {
        let part = reader.next()?;
        if !matches!(part, Some(BackupPart::Data(_)))
            && let Some((id, blob)) = current.take()
            && blob.finish()?
            && written.blocking_send(id).is_err()
        {
            return Err(BackupError::Cancelled);
        }
        match part {
            Some(BackupPart::File(id)) if wanted.contains(&id) => {
                current = Some((id.clone(), blobs.begin(&id)?))
            }
            Some(BackupPart::Data(bytes)) => {
                if let Some((_, blob)) = &mut current {
                    blob.write(&bytes)?;
                }
            }
            Some(BackupPart::File(_) | BackupPart::Records(_) | BackupPart::Home(_)) => {}
            None => break,
        }
    }
    backup.rewind()?;
    Ok(backup)
}
