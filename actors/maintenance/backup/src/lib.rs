//! Backups: the records of a cluster, the files of its chats, documents and servers, and what opens its secrets, in one file.
//!
//! A backup holds the records as they were at one position of the log, while the cluster goes on. A restore first reads and
//! checks the whole file, then copies the files of documents to a majority of the nodes, and only then writes records: so what a
//! record refers to is there before the record. The files of chats are on the restoring node by then, and are spread afterwards.
//!
//! # Layout
//! - here: [`Backups`], with which the rest of the node makes and restores them
//! - `file`: the format; `contents`: reading all of a backup, and saying what is in it; needs no node
//! - `chat_files`: the contents of chats, which are read from their nodes; `server_files`: which servers can have files that it lacks
//! - `encryption`: what surrounds a backup; only those of earlier releases, and of a schedule without a passphrase, are in clear text
//! - `write`, `restore`: the two directions; `schedule`: regular backups in a folder
//! - `withdrawals`: what a restore must not undo; `rewriting`: the records that it writes
//! - `actor`: what outlives a request
//! - `error`: what can go wrong
//!
//! The log's part, how records are replaced while the cluster runs, is in [`troupe_cluster::log`].

pub mod actor;
mod chat_files;
mod contents;
mod encryption;
mod error;
mod file;
mod restore;
mod rewriting;
mod schedule;
mod server_files;
mod withdrawals;
mod write;

use std::sync::Arc;

use troupe_cluster::log::LogHandle;
use troupe_documents::DocumentsHandle;
use troupe_identity::access::AccessHandle;
use troupe_placement::PlacementHandle;
use troupe_policy::audit::AuditHandle;
use troupe_removal::Removals;
use troupe_secrets::vault::VaultHandle;
use troupe_store::Store;

pub use actor::{BackupsHandle, BackupsMessage, LastBackup, actor};
pub use contents::{VerifiedBackup, examine};
pub use encryption::{BackupInput, check_encrypted, is_encrypted, open};
pub use error::BackupError;
pub use file::{ContentCounts, FileHeader, read_header};
pub use restore::{RestoreRequest, RestoreSummary};
pub use schedule::ScheduleSettings;
pub use write::{BackupOptions, PreparedBackup};

/// Makes and restores backups. Cheap to clone.
#[derive(Clone)]
pub struct Backups {
    /// Where records and files are.
    pub store: Store,
    /// Keeps the files of a restore until their records are written.
    pub blobs: troupe_blobs::BlobService,
    /// The log that orders writes.
    pub log: LogHandle,
    /// What names the cluster.
    pub authority: String,
    /// The documents, whose files are part of a backup.
    pub documents: DocumentsHandle,
    /// The servers, whose private home folders are part of a backup.
    pub placement: PlacementHandle,
    pub vault: VaultHandle,
    pub access: AccessHandle,
    pub audit_log: AuditHandle,
    /// Erases again whom a restore has brought back.
    pub removals: Arc<Removals>,
}
