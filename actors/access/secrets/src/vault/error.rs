//! What can go wrong with secrets. No message shows one.

use std::path::PathBuf;

use thiserror::Error;
use troupe_protocol::access::{SecretName, TemplateError};
use troupe_protocol::error::{Code, Coded};
use troupe_runtime::AskError;
use troupe_store::{StoreError, WriteError};

use crate::secret_sources::{SECRET_BYTES_MAX, SourceError};

/// Why a secret cannot be kept or used, or why the vault does not open.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum VaultError {
    /// A secret that is referred to does not exist.
    #[error("secret `{name}` does not exist; set the secret with `troupe secret set {name}`")]
    NotFound { name: SecretName },
    /// A name that refers to a source outside of Troupe.
    #[error("secret `{name}` is stored in an external source; change the secret in that source")]
    Outside { name: SecretName },
    /// A source outside of Troupe did not give a secret.
    #[error(transparent)]
    Source(#[from] SourceError),
    /// A template or name that cannot be read.
    #[error(transparent)]
    Template(#[from] TemplateError),
    /// The value is too large.
    #[error("the value of secret `{name}` has {bytes} bytes; the limit is {SECRET_BYTES_MAX}")]
    TooLarge { name: SecretName, bytes: usize },
    /// It is another value's place by now.
    #[error(
        "another request changed or removed secret `{name}` at the same time, so your new value was not \
         stored. Repeat the request to store the value"
    )]
    Changed { name: SecretName },
    /// No room for another.
    #[error(
        "the limit of {secrets_max} secrets is reached; remove unused secrets with `troupe secret remove \
         NAME`, or raise capacity.secrets_max"
    )]
    Full { secrets_max: usize },
    /// There are sealed secrets and no key file.
    #[error(
        "the vault's key file {} is missing, so the secrets cannot be decrypted. Restore the file from a \
         backup", path.display()
    )]
    KeyMissing {
        /// Where it should be.
        path: PathBuf,
    },
    /// The key file is not the one.
    #[error(
        "the key in {} does not match the encrypted secrets; restore the key file that belongs to this data \
         folder",
        path.display()
    )]
    KeyWrong { path: PathBuf },
    /// The key file cannot be read as a key.
    #[error(
        "the file {} contains no vault key (expected: one line with `{format}` and 43 characters). Restore the \
         file from a backup",
        path.display(),
        format = super::key::KEY_FILE_PREFIX
    )]
    KeyUnreadable { path: PathBuf },
    /// The passphrase is not the one.
    #[error(
        "the passphrase in the file of vault.passphrase_file does not match the encrypted secrets; restore \
         the earlier passphrase"
    )]
    PassphraseWrong,
    /// Sealed with a passphrase, and none is given.
    #[error(
        "the vault is protected by a passphrase; in cluster.toml, set vault.passphrase_file to the path of \
         the file that contains the passphrase"
    )]
    PassphraseNeeded,
    /// A passphrase is given for a vault with a key file.
    #[error(
        "the vault is protected by the key file vault.key, not by a passphrase; remove \
         vault.passphrase_file from cluster.toml"
    )]
    PassphraseUnneeded,
    /// A passphrase that protects nothing.
    #[error(
        "the passphrase must have at least {} characters",
        super::key::PASSPHRASE_CHARS_MIN
    )]
    PassphraseShort,
    /// A sealed secret does not open with the right key: its record was tampered with.
    #[error(
        "secret `{name}` cannot be decrypted, because the stored value is damaged; set the secret again \
         with `troupe secret set {name}`"
    )]
    Tampered { name: String },
    #[error("cannot {doing}: {reason}")]
    Crypto {
        doing: &'static str,
        /// What the library said.
        reason: String,
    },
    /// The vault was made with the key of another cluster.
    #[error(
        "the vault's key does not match this cluster's key. Restore the folder `cluster` and the secrets \
         from the same backup"
    )]
    ClusterKeyWrong,
    /// The key was rotated without this node.
    #[error(
        "this node has not received the current key of the secrets; start a node that has the key, copy \
         vault.keys from its data folder and restart this node, or restore a later backup with its passphrase"
    )]
    KeyAbsent,
    #[error(
        "the file {} contains no keys of this vault; replace the file with that of another node", path.display()
    )]
    KeysUnreadable { path: PathBuf },
    #[error("the key of the secrets can be rotated only by a running node")]
    NoPeers,
    #[error(
        "the key of the secrets was not rotated, because these nodes did not store the new key: {nodes}. Check \
         them with `troupe status`, and retry"
    )]
    KeyNotStored { nodes: String },
    #[error(
        "the limit of {} keys is reached; to get a new key, restore a backup into a new cluster",
        super::rotation::KEYS_MAX
    )]
    TooManyKeys,
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The write was not taken.
    #[error(transparent)]
    Write(#[from] WriteError),
    /// The vault did not answer.
    #[error(transparent)]
    Ask(#[from] AskError),
}

impl Coded for VaultError {
    fn code(&self) -> Code {
        match self {
            Self::NotFound { .. } => Code::SecretNotFound,
            Self::Template(TemplateError::Name { .. }) | Self::Outside { .. } => Code::InvalidName,
            Self::Source(error) => error.code(),
            Self::Template(_) => Code::InvalidSecretTemplate,
            Self::TooLarge { .. } | Self::Full { .. } | Self::TooManyKeys => Code::RecordTooLarge,
            Self::KeyNotStored { .. } => Code::NoQuorum,
            Self::KeyMissing { .. }
            | Self::KeyWrong { .. }
            | Self::KeyUnreadable { .. }
            | Self::PassphraseWrong
            | Self::PassphraseNeeded
            | Self::PassphraseUnneeded
            | Self::ClusterKeyWrong
            | Self::KeyAbsent
            | Self::KeysUnreadable { .. }
            | Self::Tampered { .. } => Code::VaultSealed,
            Self::PassphraseShort => Code::InvalidSetting,
            Self::Crypto { .. } | Self::NoPeers => Code::Internal,
            Self::Changed { .. } => Code::WriteConflict,
            Self::Store(error) => error.code(),
            Self::Write(error) => error.code(),
            Self::Ask(error) => error.code(),
        }
    }
}
