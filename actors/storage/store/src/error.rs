//! The store's errors. Each says what failed and how to resolve it.

use std::path::{Path, PathBuf};

use rustix::io::Errno;
use thiserror::Error;
use troupe_protocol::error::{Code, Coded};

use super::engine::EngineError;

/// How to replace a database that has lost data. An old copy of the data folder is no way back for a member of a cluster: its
/// log would disagree with what the member has confirmed to the others.
const REPLACE_DATABASE: &str = "In a cluster, remove this node (`troupe node remove`) and join again with an \
                                empty data folder. Otherwise, start with an empty data folder and restore \
                                the last backup (`troupe restore`)";

/// The next step for one record that this version of Troupe cannot read.
const USE_RECORD: &str = "To export or remove the record, use `troupe record`";

/// Why the store cannot be opened, or why a record cannot be read or written.
///
/// Clonable, because one failed sync answers every writer that shared it.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum StoreError {
    /// Another node uses the data folder.
    #[error(
        "data folder {} is in use by another Troupe node{}. Stop that node, or choose another folder with --data",
        folder.display(), holder.map(|pid| format!(" (process {pid})")).unwrap_or_default()
    )]
    InUse {
        folder: PathBuf,
        /// The process that uses it, if known.
        holder: Option<u32>,
    },
    /// The disk, the quota or the file-size limit is exhausted. Nothing that was acknowledged is lost.
    #[error("cannot write to {}: {reason}. Free disk space", folder.display())]
    DiskFull {
        /// The data folder, or the file in it that could not be written.
        folder: PathBuf,
        reason: String,
    },
    /// The process may not use a file of the data folder. No data is damaged.
    #[error(
        "cannot use {}: {reason}. The data is intact. The node's account must own all files of its data folder; as root, run \
         `chown -R ACCOUNT: DATA_FOLDER`",
        path.display()
    )]
    Denied { path: PathBuf, reason: String },
    /// The database does not open.
    #[error("cannot open the database in {}: {reason}. {REPLACE_DATABASE}", folder.display())]
    Unreadable { folder: PathBuf, reason: String },
    /// The data folder was written by a later version.
    #[error("a later version of Troupe wrote data folder {} ({reason}). Upgrade Troupe", folder.display())]
    FolderTooNew { folder: PathBuf, reason: String },
    /// The folder's database is missing, or another one is in its place.
    #[error("cannot use the database of data folder {}: {reason}. {REPLACE_DATABASE}", folder.display())]
    Lost {
        folder: PathBuf,
        /// What was found instead.
        reason: String,
    },
    /// The database is older than the last acknowledged write.
    #[error(
        "the database in {} has lost confirmed changes (last change: {found}; last confirmed change: \
         {acknowledged}). {REPLACE_DATABASE}",
        folder.display()
    )]
    RolledBack {
        folder: PathBuf,
        /// The last commit in the database.
        found: u64,
        /// The last commit that was acknowledged.
        acknowledged: u64,
    },
    /// A record fails its checksum.
    #[error(
        "record {key:?} of tree `{tree}` in {} is damaged: {reason}. {REPLACE_DATABASE}", folder.display()
    )]
    Corrupt {
        folder: PathBuf,
        tree: String,
        key: String,
        /// What is wrong with the record.
        reason: String,
    },
    /// A tree that this program does not have.
    #[error(
        "a later version of Troupe created tree `{tree}`, which this version cannot read. Upgrade this node"
    )]
    UnknownTree { tree: String },
    /// A record was written by a later version of this program.
    #[error(
        "a later version of Troupe wrote record {key:?} of tree `{tree}` (schema version {found}; this \
         version reads at most {known}). Upgrade this node"
    )]
    SchemaTooNew {
        tree: String,
        key: String,
        /// The record's schema version.
        found: u16,
        /// The latest schema version that this program reads.
        known: u16,
    },
    /// A record's checksum is right, but its content does not match its schema version.
    #[error(
        "record {key:?} of tree `{tree}` does not match its schema version {schema}: {reason}. {USE_RECORD}"
    )]
    Shape {
        tree: String,
        key: String,
        /// The record's schema version.
        schema: u16,
        reason: String,
    },
    /// A write would replace a record that this program cannot read.
    #[error(
        "record {key:?} of tree `{tree}` was not overwritten, because this version of Troupe cannot read the record: \
         {reason}. Upgrade this node, or export and remove the record with `troupe record`"
    )]
    Protected {
        tree: String,
        key: String,
        reason: String,
    },
    /// A record, key or batch exceeds its size limit.
    #[error(
        "cannot store data in tree `{tree}`{}: {what} has {bytes} bytes; the limit is {bytes_max}",
        at_key(key)
    )]
    TooLarge {
        /// What is too large, such as `the record`.
        what: &'static str,
        tree: String,
        /// The record's key (shortened); empty if several records are written.
        key: String,
        bytes: usize,
        bytes_max: usize,
    },
    /// One write would change too many records.
    #[error("the request changes {changes} records at once; the limit is {changes_max}. Split the request")]
    TooManyChanges { changes: usize, changes_max: usize },
    /// A file operation failed.
    #[error("cannot {doing} {}: {reason}", path.display())]
    File {
        doing: &'static str,
        path: PathBuf,
        reason: String,
    },
    /// A blob does not match its id.
    #[error(
        "the stored file {id} in {} is damaged: its content does not match its SHA-256. Replace the file with an \
         intact copy from another node or a backup", folder.display()
    )]
    CorruptBlob { folder: PathBuf, id: String },
    /// A snapshot can no longer be read at its position.
    #[error("the records could not be read completely, because {reason}; retry")]
    Overtaken { reason: &'static str },
    /// The engine failed while running. After a failed write or sync all writes are refused until the next start, because
    /// the state of the disk is unknown.
    #[error("the database in {} failed: {reason}. Check the disk and the system log", folder.display())]
    Failed { folder: PathBuf, reason: String },
}

/// The key in the text of an error.
fn at_key(key: &str) -> String {
    match key {
        "" => String::new(),
        key => format!(" at {key:?}"),
    }
}

impl StoreError {
    /// Why one record cannot be read; nothing when the error is about more than that.
    pub(super) fn record_problem(&self) -> Option<String> {
        match self {
            Self::Corrupt { reason, .. } => Some(format!("damaged ({reason})")),
            Self::SchemaTooNew { found, known, .. } => Some(format!(
                "written by a later version of Troupe (schema version {found}; this version reads at most {known})"
            )),
            Self::Shape { reason, .. } => Some(format!("unexpected content ({reason})")),
            Self::UnknownTree { .. } => Some("written by a later version of Troupe".to_owned()),
            _ => None,
        }
    }

    pub(super) fn engine(folder: &Path, error: &EngineError) -> Self {
        Self::failed(folder, error.to_string())
    }

    /// The database failed while running.
    pub(super) fn failed(folder: &Path, reason: String) -> Self {
        let folder = folder.to_owned();
        if is_out_of_space(&reason) {
            Self::DiskFull { folder, reason }
        } else {
            Self::Failed { folder, reason }
        }
    }

    /// The database did not open. Only a cause that is not the system's refusal counts as damage.
    pub(super) fn unreadable(folder: &Path, reason: String) -> Self {
        let folder = folder.to_owned();
        if is_out_of_space(&reason) {
            Self::DiskFull { folder, reason }
        } else if names_one_of(&reason, &[Errno::ACCESS, Errno::PERM]) {
            Self::Denied { path: folder, reason }
        } else if names_one_of(&reason, &[Errno::ROFS, Errno::MFILE, Errno::NFILE, Errno::NOMEM]) {
            Self::File {
                doing: "open the database in",
                path: folder,
                reason,
            }
        } else {
            Self::Unreadable { folder, reason }
        }
    }

    /// A failed operation on a file of the data folder. A lack of space becomes [`DiskFull`](Self::DiskFull).
    pub fn file(doing: &'static str, path: &Path, error: &std::io::Error) -> Self {
        let reason = error.to_string();
        if is_out_of_space(&reason) {
            return Self::DiskFull {
                folder: path.to_owned(),
                reason,
            };
        }
        Self::File {
            doing,
            path: path.to_owned(),
            reason,
        }
    }
}

/// Whether an error's text names an exhausted disk, quota or file-size limit.
fn is_out_of_space(reason: &str) -> bool {
    names_one_of(reason, &[Errno::NOSPC, Errno::DQUOT, Errno::FBIG])
}

/// The engine passes on only the text of an error, from panics in its debug form.
fn names_one_of(reason: &str, errors: &[Errno]) -> bool {
    errors.iter().map(|error| error.raw_os_error()).any(|error| {
        reason.contains(&format!("(os error {error})")) || reason.contains(&format!("Os {{ code: {error},"))
    })
}

impl Coded for StoreError {
    fn code(&self) -> Code {
        match self {
            Self::TooLarge { .. } | Self::TooManyChanges { .. } => Code::RecordTooLarge,
            Self::Protected { .. } => Code::RecordProtected,
            Self::InUse { .. }
            | Self::DiskFull { .. }
            | Self::Denied { .. }
            | Self::File { .. }
            | Self::Failed { .. }
            | Self::Overtaken { .. } => Code::StoreUnavailable,
            Self::Unreadable { .. }
            | Self::FolderTooNew { .. }
            | Self::Lost { .. }
            | Self::RolledBack { .. }
            | Self::Corrupt { .. }
            | Self::CorruptBlob { .. }
            | Self::UnknownTree { .. }
            | Self::SchemaTooNew { .. }
            | Self::Shape { .. } => Code::StoreCorrupt,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_exhausted_disk_asks_for_space_and_not_for_another_database() {
        let folder = Path::new("/data");
        let full = std::io::Error::from(Errno::NOSPC);
        let io = format!("IO error: {full}");
        for error in [
            StoreError::unreadable(folder, io.clone()),
            StoreError::failed(folder, io),
            StoreError::file("write", folder, &full),
            StoreError::file("write", folder, &Errno::DQUOT.into()),
        ] {
            let text = error.to_string();
            assert!(
                text.contains("Free disk space") && !text.contains("restore") && !text.contains("write it"),
                "{text}"
            );
            assert_eq!(error.code(), Code::StoreUnavailable);
        }
    }

    #[test]
    fn a_write_that_is_too_large_names_its_size_and_the_limit() {
        let too_large = |key: &str| StoreError::TooLarge {
            what: "the change",
            tree: "servers".to_owned(),
            key: key.to_owned(),
            bytes: 20,
            bytes_max: 10,
        };
        let too_many = StoreError::TooManyChanges {
            changes: 20,
            changes_max: 10,
        };
        let texts = [too_large(""), too_large("time"), too_many].map(|error| error.to_string());
        assert_eq!(
            texts,
            [
                "cannot store data in tree `servers`: the change has 20 bytes; the limit is 10",
                "cannot store data in tree `servers` at \"time\": the change has 20 bytes; the limit is 10",
                "the request changes 20 records at once; the limit is 10. Split the request",
            ]
        );
    }

    #[test]
    fn no_error_advises_restoring_a_folder() {
        let folder = PathBuf::from("/data");
        let reason = "it is empty".to_owned();
        let lost = StoreError::Lost {
            folder: folder.clone(),
            reason,
        };
        let rolled_back = StoreError::RolledBack {
            folder,
            found: 3,
            acknowledged: 5,
        };
        for error in [lost, rolled_back] {
            let text = error.to_string();
            assert!(
                text.contains("troupe node remove") && text.contains("troupe restore"),
                "{text}"
            );
        }
    }
}
