//! Why a backup cannot be made, read or restored.

use std::io;

use tokio::task::JoinError;
use troupe_blobs::BlobError;
use troupe_cluster::ServiceError;
use troupe_cluster::log::{ImageError, LogError};
use troupe_documents::DocumentError;
use troupe_identity::access::AccessError;
use troupe_placement::PlacementError;
use troupe_protocol::error::{Code, Coded};
use troupe_runtime::AskError;
use troupe_secrets::vault::VaultError;
use troupe_store::{StoreError, WriteError};

#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    #[error("cannot keep what was withdrawn since the backup ({0}); repeat the restore")]
    Withdrawals(#[from] ServiceError),
    #[error(
        "the restore is incomplete, because keys or users kept changing while it ran. Pause what changes them, such as \
         provisioning, and run `troupe restore` again"
    )]
    KeepsChanging,
    /// The file is damaged, or no backup.
    #[error("cannot use the backup, because {0}")]
    Invalid(String),
    /// A later release wrote records that this one does not know.
    #[error(
        "Troupe {version} created the backup, and this release ({}) cannot read {record}. Upgrade all nodes, \
         then restore the backup", env!("CARGO_PKG_VERSION")
    )]
    TooNew {
        /// The release that wrote it.
        version: String,
        /// The first record that cannot be read.
        record: String,
    },
    /// Some nodes still run an earlier release.
    #[error(
        "Troupe {version} created the backup, but these nodes run an earlier release: {nodes}. Upgrade these \
         nodes, then restore the backup"
    )]
    NodesTooOld {
        /// The release that wrote it.
        version: String,
        nodes: String,
    },
    /// The key or passphrase that was given is another one.
    #[error(
        "the key or passphrase does not decrypt the secrets of this backup, so nothing was restored. Use the \
         passphrase of the backup or of the old vault (--passphrase-file), or cluster/identity.json of an \
         old node (--key-file). After a rotation of the key, use the passphrase of the backup, or vault.keys \
         of an old node. To restore all but the secrets, add --without-secrets (in the API, without_secrets=true)"
    )]
    KeyWrong,
    /// The backup is in clear text, and no key that the node has opens its secrets.
    #[error(
        "this cluster cannot decrypt the secrets of the backup ({secrets} in all), so nothing was restored. Use the \
         passphrase of the backup or of the old vault (--passphrase-file), or cluster/identity.json of an old node, or its \
         vault.keys after a rotation of the key (--key-file). To restore all but the secrets, add --without-secrets (in the API, without_secrets=true)"
    )]
    SecretsLocked { secrets: usize },
    /// The backup is encrypted, and no key opens it.
    #[error(
        "the backup is encrypted, and the passphrase or key is missing or wrong. Use the passphrase of the backup \
         (--passphrase-file). To restore, you can also use cluster/identity.json of an old node, or its vault.keys \
         after a rotation of the key (--key-file)"
    )]
    KeyNeeded,
    /// The file cannot be read or written.
    #[error("access to the backup file failed ({0})")]
    Io(#[from] io::Error),
    /// The work panicked.
    #[error("an internal error interrupted the backup or restore; see the log of the node")]
    Internal,
    /// The task that requested the restore has ended.
    #[error("the restore was cancelled before it changed any data; run `troupe restore` again")]
    Cancelled,
    /// The actor did not answer.
    #[error(transparent)]
    Ask(#[from] AskError),
    #[error(transparent)]
    Log(#[from] LogError),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Vault(#[from] VaultError),
    #[error(transparent)]
    Access(#[from] AccessError),
    /// The files of documents.
    #[error(transparent)]
    Documents(#[from] DocumentError),
    #[error("cannot read a file of a chat or a deployed server ({0}); repeat the backup")]
    ChatFile(BlobError),
    #[error(
        "the backup is restored, but not safe from the loss of this node ({0}); run `troupe restore` again"
    )]
    NotSpread(BlobError),
    /// The files of servers.
    #[error(transparent)]
    Homes(#[from] PlacementError),
    #[error("the backup is restored, but the audit log has no entry of it ({0}); run `troupe restore` again")]
    Unaudited(WriteError),
}

impl From<JoinError> for BackupError {
    fn from(_: JoinError) -> Self {
        Self::Internal
    }
}

impl From<ImageError> for BackupError {
    fn from(error: ImageError) -> Self {
        match error {
            // How a decryption reports changed or missing content.
            ImageError::Io(error)
                if matches!(
                    error.kind(),
                    io::ErrorKind::InvalidData | io::ErrorKind::UnexpectedEof
                ) =>
            {
                Self::Invalid(format!("the file is damaged ({error})"))
            }
            ImageError::Io(error) => Self::Io(error),
            error => Self::Invalid(error.to_string()),
        }
    }
}

impl Coded for BackupError {
    fn code(&self) -> Code {
        match self {
            Self::Withdrawals(error) => error.code,
            Self::KeepsChanging => Code::WriteConflict,
            Self::Invalid(_) | Self::TooNew { .. } | Self::NodesTooOld { .. } => Code::BackupInvalid,
            Self::KeyWrong | Self::KeyNeeded | Self::SecretsLocked { .. } => Code::InvalidField,
            Self::Io(_) => Code::StoreUnavailable,
            Self::Internal | Self::Cancelled => Code::Internal,
            Self::Ask(error) => error.code(),
            Self::Log(error) => error.code(),
            Self::Store(error) => error.code(),
            Self::Vault(error) => error.code(),
            Self::Access(error) => error.code(),
            Self::Documents(error) => error.code(),
            Self::ChatFile(error) | Self::NotSpread(error) => error.code(),
            Self::Homes(error) => error.code(),
            Self::Unaudited(error) => error.code(),
        }
    }
}
