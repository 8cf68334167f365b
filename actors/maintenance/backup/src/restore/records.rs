//! Checks the records of a backup, and writes them without what was withdrawn since.

use std::fs::File;

use troupe_cluster::log::{BackupHeader, LogError, RestoreCounts, SparedRecords};
use troupe_identity::access::RestoreFilter;
use troupe_protocol::access::Principal;
use troupe_protocol::cluster::ClusterFormat;
use troupe_runtime::{Deadline, try_blocking};
use troupe_secrets::vault;
use troupe_store::life_cycle::Restore;
use troupe_store::replicated::{RecordChange, RecordGuard};
use troupe_store::{Store, files, retry_on_conflict};

use crate::Backups;
use crate::error::BackupError;
use crate::file::FileHeader;
use crate::rewriting::RecordSource;

/// The records to write, without what was withdrawn until they were prepared.
pub(super) struct RestoreAttempt {
    source: RecordSource,
    image: File,
    spared: SparedRecords,
    filter: RestoreFilter,
    pub documents_without_files: u64,
}

impl Backups {
    pub(super) async fn prepare_attempt(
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
            spared: self.spared(by, &filter, guards).await?,
            source,
            image,
            filter,
            documents_without_files,
        })
    }

    /// Begins again when a key or user has changed meanwhile. What an earlier attempt has written then counts as unchanged.
    pub(super) async fn write_records(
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

    /// A node of an earlier release could not read the records.
    pub(super) fn refuse_old_nodes(&self, origin: &BackupHeader) -> Result<(), BackupError> {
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

    /// Also keeps the keys of the caller and the nodes, and the vault's key record, so that no rotation is undone.
    async fn spared(
        &self,
        by: &Principal,
        filter: &RestoreFilter,
        guards: Vec<RecordGuard>,
    ) -> Result<SparedRecords, BackupError> {
        let mut records = filter.prepare_removals().await?;
        records.extend(self.access.spared_by_restore(by));
        records.extend(vault::KEY_RECORDS.map(|(tree, key)| (tree.to_owned(), key.to_owned())));
        let replacements = filter.replace_default(&mut records)?;
        Ok(SparedRecords {
            trees: trees_that(&self.store, Restore::Keep),
            growing_trees: trees_that(&self.store, Restore::Merge),
            records,
            guards,
            guarded_trees: RestoreFilter::GUARDED_TREES.into(),
            replacements,
        })
    }
}

pub(super) fn trees_that(store: &Store, restore: Restore) -> Vec<&'static str> {
    store.life_cycles().trees_with(|tree| tree.restore == restore)
}

/// Whether this release can read a record.
pub(super) fn check(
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
