//! What is in a backup.

use std::collections::HashSet;
use std::io::{Read, Seek};

use sha2::{Digest, Sha256};

use troupe_blobs::BlobReference;
use troupe_cluster::log::OWN_TREES;
use troupe_placement::SavedHome;
use troupe_policy::audit::{ChainHead, HEAD_TREE};
use troupe_protocol::access::SecretName;
use troupe_secrets::vault;
use troupe_store::BlobId;
use troupe_store::replicated::{RecordChange, records_of_chunk};

use crate::chat_files::ReferencedFiles;
use crate::error::BackupError;
use crate::file::{BackupPart, BackupReader, ContentCounts, FileHeader};
use crate::server_files::FilePlaces;

/// Counts records, and remembers what a restore must know before it begins.
#[derive(Default)]
pub(super) struct RecordCounts {
    records: u64,
    pub(super) secrets: Vec<SecretName>,
    pub(super) vault: Option<vault::backup::SealedVault>,
    /// The files that each document needs.
    documents: Vec<Vec<BlobId>>,
    pub(super) chat_files: ReferencedFiles,
    pub(super) homes: Vec<SavedHome>,
    servers: Vec<(String, FilePlaces)>,
    pub(super) audit_head: Option<ChainHead>,
}

impl RecordCounts {
    /// A record of a later release may not be readable here: it is counted, and is part of the backup all the same.
    pub(super) fn take(&mut self, change: &RecordChange) {
        if OWN_TREES.contains(&change.tree.as_str()) {
            return;
        }
        self.records += 1;
        if change.tree == HEAD_TREE {
            self.audit_head = change.value().ok().flatten();
        }
        match vault::backup::BackedUp::of(change) {
            Ok(Some(vault::backup::BackedUp::Secret(name))) => self.secrets.push(name),
            Ok(Some(vault::backup::BackedUp::Key(vault))) => self.vault = Some(vault),
            Ok(None) | Err(_) => {}
        }
        if let Some(BlobReference { id, bytes }) = BlobReference::of_record(change) {
            self.chat_files.insert(id, (change.key.clone(), bytes));
        }
        self.servers.extend(FilePlaces::of_record(change));
        if let Ok(Some(document)) = troupe_documents::backup::BackedUp::of(change) {
            self.documents.push(document.files().cloned().collect());
        }
    }

    /// The files that documents need.
    pub(super) fn files_needed(&self) -> HashSet<BlobId> {
        self.documents.iter().flatten().cloned().collect()
    }

    fn incomplete_homes(&self, has_file: impl Fn(&BlobId) -> bool) -> Vec<String> {
        let is_incomplete =
            |home: &&SavedHome| home.is_incomplete || home.archive().is_some_and(|id| !has_file(id));
        let incomplete = self.homes.iter().filter(is_incomplete);
        let mut servers: Vec<String> = incomplete.map(|home| home.server.to_string()).collect();
        let archived = self.homes.iter().filter(|home| home.archive().is_some());
        let archived: HashSet<&str> = archived.map(|home| home.server.as_str()).collect();
        let unrecorded = self.servers_with(FilePlaces::UnrecordedHome);
        servers.extend(unrecorded.filter(|name| !archived.contains(name.as_str())));
        servers.sort();
        servers.dedup();
        servers
    }

    fn servers_with(&self, places: FilePlaces) -> impl Iterator<Item = String> {
        let servers = self.servers.iter().filter(move |(_, own)| *own == places);
        servers.map(|(name, _)| name.clone())
    }

    /// What there is when these files are there.
    pub(super) fn contents(&self, has_file: impl Fn(&BlobId) -> bool, file_bytes: u64) -> ContentCounts {
        let is_incomplete = |files: &&Vec<BlobId>| !files.iter().all(&has_file);
        let has_archive = |home: &SavedHome| home.archive().is_some_and(&has_file);
        ContentCounts {
            homes: self
                .homes
                .iter()
                .filter(|home| has_archive(home))
                .map(|home| &home.server)
                .collect::<HashSet<_>>()
                .len() as u64,
            homes_incomplete: self.incomplete_homes(&has_file).len() as u64,
            servers_with_outside_files: self.servers_with(FilePlaces::Outside).count() as u64,
            chat_files_missing: self.chat_files.keys().filter(|id| !has_file(id)).count() as u64,
            records: self.records,
            secrets: self.secrets.len() as u64,
            documents: self.documents.len() as u64,
            documents_without_files: self.documents.iter().filter(is_incomplete).count() as u64,
            files: self.files_needed().iter().filter(|id| has_file(id)).count() as u64,
            file_bytes,
        }
    }
}

/// A backup that was read to its end and is whole.
pub struct VerifiedBackup {
    /// Its header.
    pub header: FileHeader,
    /// What is in it.
    pub contents: ContentCounts,
    pub(super) counts: RecordCounts,
    /// The files in it that are whole.
    pub(super) files: HashSet<BlobId>,
}

impl VerifiedBackup {
    /// The servers whose home folder is missing, or is there only as an earlier copy.
    pub fn incomplete_homes(&self) -> Vec<String> {
        self.counts.incomplete_homes(|id| self.files.contains(id))
    }

    /// The servers that can keep files outside a private home folder, which no backup has.
    pub fn servers_with_outside_files(&self) -> Vec<String> {
        self.counts.servers_with(FilePlaces::Outside).collect()
    }

    /// Whether the backup and its passphrase bring back all secrets, and all files of chats, documents and servers.
    pub fn is_complete(&self) -> bool {
        let contents = &self.contents;
        (contents.secrets == 0 || self.header.vault_key.is_some())
            && contents.documents_without_files == 0
            && contents.chat_files_missing == 0
            && contents.homes_incomplete == 0
            && contents.servers_with_outside_files == 0
    }
}

/// Reads a backup to its end, and checks the file, each record and the content of each document. Needs no node. Blocks.
///
/// # Errors
/// When the file is no backup, was written by a later release, is damaged or incomplete.
pub fn examine(backup: &mut (impl Read + Seek)) -> Result<VerifiedBackup, BackupError> {
    examine_with(backup, |_, _| Ok(()))
}

/// As [`examine`], with a further check of each record.
pub(super) fn examine_with(
    backup: &mut (impl Read + Seek),
    check: impl Fn(&FileHeader, &RecordChange) -> Result<(), BackupError>,
) -> Result<VerifiedBackup, BackupError> {
    backup.rewind()?;
    let mut reader = BackupReader::begin(&mut *backup)?;
    let header = reader.header().clone();
    let mut counts = RecordCounts::default();
    let mut files = FileCheck::default();
    while let Some(part) = reader.next()? {
        match part {
            BackupPart::Records(chunk) => {
                for change in records_of_chunk(&chunk).map_err(BackupError::Invalid)? {
                    check(&header, &change)?;
                    counts.take(&change);
                }
            }
            BackupPart::Home(home) => counts.homes.push(*home),
            BackupPart::File(id) => files.begin(Some(id)),
            BackupPart::Data(bytes) => files.take(&bytes),
            BackupPart::Deleted(id) => drop(counts.chat_files.remove(&id)),
        }
    }
    files.begin(None);
    backup.rewind()?;
    Ok(VerifiedBackup {
        contents: counts.contents(|id| files.whole.contains(id), files.whole_bytes),
        header,
        counts,
        files: files.whole,
    })
}

/// Compares the content of files with their ids.
#[derive(Default)]
struct FileCheck {
    current: Option<BlobId>,
    digest: Sha256,
    bytes: u64,
    whole: HashSet<BlobId>,
    whole_bytes: u64,
}

impl FileCheck {
    /// The file in hand has ended, and another begins or none does.
    fn begin(&mut self, next: Option<BlobId>) {
        let found = hex::encode(self.digest.finalize_reset());
        let bytes = std::mem::take(&mut self.bytes);
        if let Some(id) = std::mem::replace(&mut self.current, next)
            && id.as_str() == found
            && self.whole.insert(id)
        {
            self.whole_bytes += bytes;
        }
    }

    fn take(&mut self, bytes: &[u8]) {
        self.digest.update(bytes);
        self.bytes += bytes.len() as u64;
    }
}
