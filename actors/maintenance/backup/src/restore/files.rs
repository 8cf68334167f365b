//! Restores the files of documents and the homes of servers, which precede the records.

use std::collections::HashSet;
use std::io::Seek;
use std::time::Duration;

use futures::StreamExt;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use troupe_runtime::{Deadline, try_blocking};
use troupe_store::{BlobId, BlobWriter, Blobs};

use crate::Backups;
use crate::contents::VerifiedBackup;
use crate::encryption::BackupInput;
use crate::error::BackupError;
use crate::file::{BackupPart, BackupReader};

/// Longest search for files that are in no backup, on other nodes.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(120);
/// Files that are copied to other nodes at the same time.
const FILES_AT_ONCE: usize = 4;

impl Backups {
    /// Writes the files of the backup to this node, and has a majority of the nodes fetch them.
    pub(super) async fn restore_files(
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
    pub(super) async fn restore_homes(&self, examined: &VerifiedBackup) -> Result<Vec<String>, BackupError> {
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
        // The shares of a server follow each other.
        servers.dedup();
        Ok(servers)
    }

    /// The files that documents of the backup will find: those of the backup, and those that nodes have anyway.
    pub(super) async fn files_available(&self, examined: &VerifiedBackup) -> HashSet<BlobId> {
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
            Some(
                BackupPart::File(_) | BackupPart::Records(_) | BackupPart::Home(_) | BackupPart::Deleted(_),
            ) => {}
            None => break,
        }
    }
    backup.rewind()?;
    Ok(backup)
}
