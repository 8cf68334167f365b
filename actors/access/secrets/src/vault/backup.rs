//! Secrets in backups, and how another cluster opens them.
//!
//! A backup holds the secrets as the vault keeps them: sealed with the vault's key. That key is in the backup only in sealed
//! form:
//! - sealed with the cluster's key, which is in the data folder of each node (`cluster/identity.json`);
//! - or not at all, when it is derived from the passphrase in `vault.passphrase_file`;
//! - and, if the operator wants it, sealed with a passphrase for this backup ([`WrappedKey`]).
//!
//! After a rotation, only the last of these and a node's file `vault.keys` lead to the current key.
//!
//! A restore needs one of these keys ([`BackupKey`]). The secrets are then sealed again, with the key of the vault that
//! takes them.
//!
//! The file of a backup with a passphrase is encrypted with the vault's current key, so the same keys open the file and its secrets.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use secrecy::{ExposeSecret, SecretString};
use serde::{Deserialize, Serialize};
use troupe_protocol::access::SecretName;
use troupe_store::replicated::RecordChange;
use troupe_store::{Change, Store, StoreError};
use zeroize::Zeroizing;

use super::cipher::{self, KeyDerivation, MasterKey, SealedBytes};
use super::key::{KEY_FILE_PREFIX, PASSPHRASE_CHARS_MIN, WRAPPED_NAME, passphrase_spellings};
use super::ring::{MasterKeys, VaultKey};
use super::state::{SECRET_PREFIX, VaultMeta, VaultRecord};
use super::{VAULT_SCHEMA, VAULT_TREE, VaultError, VaultHandle};

const CLUSTER_KEY_PREFIX: &str = "troupe-cluster-key-1:";
const PASSPHRASE_PREFIX: &str = "passphrase:";
const WRAPPED_FOR_BACKUP: &str = "vault key for a backup";
/// Secrets removed with one write.
const REMOVALS_AT_ONCE: usize = 512;

/// The vault's key, sealed with a passphrase.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WrappedKey {
    derivation: KeyDerivation,
    sealed: SealedBytes,
}

/// What encrypts a backup with a passphrase. Never shown.
pub struct BackupEncryption {
    /// The key of the file.
    pub file_key: SecretString,
    /// How the cluster's keys lead to it.
    pub vault: SealedVault,
    /// How the passphrase leads to it.
    pub wrapped: WrappedKey,
}

/// What decrypts a backup and its secrets. Never shown.
pub enum BackupKey {
    /// The passphrase of the backup, or that of the old cluster's vault.
    Passphrase(SecretString),
    /// The key of the old cluster.
    Cluster(MasterKey),
    /// The keys of the old vault.
    Vault(MasterKeys),
}

impl BackupKey {
    /// The key in a file of an old node's data folder: `cluster/identity.json`, `vault.key` or `vault.keys`.
    pub fn of_key_file(text: &str) -> Option<Self> {
        #[derive(Deserialize)]
        struct Identity {
            cluster_key: String,
        }
        if let Some(key) = text.trim().strip_prefix(KEY_FILE_PREFIX) {
            return MasterKeys::from_text(key).map(Self::Vault);
        }
        let identity: Identity = serde_json::from_str(text).ok()?;
        let key = Zeroizing::new(identity.cluster_key);
        MasterKey::from_text(&key).map(Self::Cluster)
    }

    /// The key as text, to be sent to a node.
    pub fn to_text(&self) -> Zeroizing<String> {
        Zeroizing::new(match self {
            Self::Passphrase(passphrase) => {
                let passphrase = Zeroizing::new(URL_SAFE_NO_PAD.encode(passphrase.expose_secret()));
                format!("{PASSPHRASE_PREFIX}{}", *passphrase)
            }
            Self::Cluster(key) => format!("{CLUSTER_KEY_PREFIX}{}", *key.to_text()),
            Self::Vault(key) => format!("{KEY_FILE_PREFIX}{}", *key.to_text()),
        })
    }

    /// The reverse of [`to_text`](Self::to_text).
    pub fn from_text(text: &str) -> Option<Self> {
        if let Some(passphrase) = text.strip_prefix(PASSPHRASE_PREFIX) {
            let passphrase = Zeroizing::new(URL_SAFE_NO_PAD.decode(passphrase).ok()?);
            let passphrase = std::str::from_utf8(&passphrase).ok()?;
            return Some(Self::Passphrase(SecretString::from(passphrase)));
        }
        if let Some(key) = text.strip_prefix(CLUSTER_KEY_PREFIX) {
            return MasterKey::from_text(key).map(Self::Cluster);
        }
        MasterKeys::from_text(text.strip_prefix(KEY_FILE_PREFIX)?).map(Self::Vault)
    }
}

/// The kind of a record of the vault, which shows without the key.
pub enum BackedUp {
    /// How to find the key.
    Key(SealedVault),
    Secret(SecretName),
}

impl BackedUp {
    /// What this record is, if it is one of the vault.
    ///
    /// # Errors
    /// The reason why the record cannot be read.
    pub fn of(change: &RecordChange) -> Result<Option<Self>, String> {
        if change.tree != VAULT_TREE {
            return Ok(None);
        }
        Ok(change.value()?.map(|record| match record {
            VaultRecord::Meta(meta) => Self::Key(SealedVault(meta)),
            VaultRecord::Secret(secret) => Self::Secret(secret.name),
        }))
    }
}

/// The vault of a backup.
#[derive(Serialize, Deserialize)]
pub struct SealedVault(VaultMeta);

impl SealedVault {
    /// The [key of the file](BackupEncryption::file_key), if one of these keys leads to it. Blocks.
    ///
    /// # Errors
    /// When the cryptography fails.
    pub fn file_key(
        &self,
        wrapped: Option<&WrappedKey>,
        keys: &[BackupKey],
    ) -> Result<Option<SecretString>, VaultError> {
        let key = self.open(wrapped, keys)?.and_then(|keys| keys.current(&self.0));
        Ok(key.map(|key| SecretString::from(key.to_text().as_str())))
    }

    /// The vault's key, if one of these keys leads to it. Blocks: a passphrase takes a good part of a second.
    ///
    /// # Errors
    /// When the cryptography fails.
    pub fn open(
        &self,
        wrapped: Option<&WrappedKey>,
        keys: &[BackupKey],
    ) -> Result<Option<MasterKeys>, VaultError> {
        for key in keys {
            let found = match key {
                BackupKey::Vault(keys) => Some(keys.clone()),
                BackupKey::Cluster(cluster) => {
                    let wrapped = self.0.wrapped_key.as_ref();
                    wrapped.and_then(|wrapped| unwrap(cluster, WRAPPED_NAME, wrapped))
                }
                BackupKey::Passphrase(passphrase) => {
                    let [given, other] = passphrase_spellings(passphrase);
                    match self.open_with_passphrase(wrapped, &given)? {
                        None => self.open_with_passphrase(wrapped, &other)?,
                        found => found,
                    }
                }
            };
            if let Some(found) = found.filter(|found| found.current(&self.0).is_some()) {
                return Ok(Some(found));
            }
        }
        Ok(None)
    }

    fn open_with_passphrase(
        &self,
        wrapped: Option<&WrappedKey>,
        passphrase: &SecretString,
    ) -> Result<Option<MasterKeys>, VaultError> {
        if let Some(derivation) = &self.0.derivation {
            let derived = MasterKeys::from(MasterKey::derive(passphrase, derivation)?);
            if derived.current(&self.0).is_some() {
                return Ok(Some(derived));
            }
        }
        let Some(WrappedKey { derivation, sealed }) = wrapped else {
            return Ok(None);
        };
        let key = MasterKey::derive(passphrase, derivation)?;
        Ok(unwrap(&key, WRAPPED_FOR_BACKUP, sealed))
    }
}

fn unwrap(key: &MasterKey, name: &str, sealed: &SealedBytes) -> Option<MasterKeys> {
    let text = cipher::open(key, name, sealed).ok()?;
    MasterKeys::from_text(&text)
}

/// How a restore treats the secrets of a backup.
pub enum SecretsRestore {
    /// The backup is of this cluster, whose key opens the secrets.
    Unchanged,
    /// The secrets are sealed with the key of this cluster.
    Resealed(Resealer),
    /// No key opens the secrets.
    LeftOut,
}

impl SecretsRestore {
    /// The record to restore; nothing for a secret that is left out. Records of other trees come back as they are.
    ///
    /// # Errors
    /// The reason why a secret does not open.
    pub fn restored(&self, change: RecordChange) -> Result<Option<RecordChange>, String> {
        match self {
            Self::Unchanged => Ok(Some(change)),
            Self::Resealed(resealer) => resealer.reseal(change).map(Some),
            Self::LeftOut => Ok((change.tree != VAULT_TREE).then_some(change)),
        }
    }
}

/// Removes all secrets and gives their names. The key of the vault stays.
///
/// # Errors
/// When the secrets cannot be read, or the log does not take the removal.
pub async fn remove_secrets(store: &Store) -> Result<Vec<String>, VaultError> {
    let tree = store.replicated::<VaultRecord>(VAULT_TREE, VAULT_SCHEMA, super::LIFE_CYCLE);
    let keys = tree
        .keys_with_prefix(SECRET_PREFIX)
        .collect::<Result<Vec<String>, StoreError>>()?;
    for keys in keys.chunks(REMOVALS_AT_ONCE) {
        let removals = keys.iter().cloned().map(Change::Remove);
        tree.batch(removals.collect()).await?;
    }
    let names = keys.iter().filter_map(|key| key.strip_prefix(SECRET_PREFIX));
    Ok(names.map(str::to_owned).collect())
}

/// Seals the secrets of a backup with the key of this vault.
pub struct Resealer {
    from: MasterKeys,
    to: VaultKey,
}

impl Resealer {
    /// The record of a secret, sealed with the vault's key; other records are returned unchanged.
    ///
    /// # Errors
    /// The reason why the secret does not open.
    fn reseal(&self, change: RecordChange) -> Result<RecordChange, String> {
        if change.tree != VAULT_TREE {
            return Ok(change);
        }
        let Some(VaultRecord::Secret(secret)) = change.value()? else {
            return Ok(change);
        };
        let resealed = self
            .to
            .current()
            .and_then(|to| self.from.reencrypt(secret, &to.key));
        change.with_value(&VaultRecord::Secret(resealed.map_err(|error| error.to_string())?))
    }
}

impl VaultHandle {
    /// Seals secrets that another vault sealed with these keys.
    pub fn resealer(&self, from: MasterKeys) -> Resealer {
        let to = self.key().clone();
        Resealer { from, to }
    }

    /// How to restore the secrets of this cluster's own backup; `None` if its key is unknown here, as after the recovery of a node
    /// that had missed a rotation.
    ///
    /// # Errors
    /// When this node lacks the current key.
    pub fn own_secrets(&self, vault: Option<&SealedVault>) -> Result<Option<SecretsRestore>, VaultError> {
        let keys = self.key().current()?.keys;
        if vault.is_some_and(|vault| keys.current(&vault.0).is_none()) {
            return Ok(None);
        }
        Ok(Some(match keys.count() {
            1 => SecretsRestore::Unchanged,
            _ => SecretsRestore::Resealed(self.resealer(MasterKeys::clone(&keys))),
        }))
    }

    /// Whether the key was rotated, and this node has not received the new one.
    pub fn lacks_key(&self) -> bool {
        matches!(self.key().current(), Err(VaultError::KeyAbsent))
    }

    /// Takes the keys from a backup of this cluster, if there are any.
    ///
    /// # Errors
    /// When this node still lacks the current key.
    pub async fn recover_key(&self, keys: Option<&MasterKeys>) -> Result<(), VaultError> {
        if let Some(keys) = keys {
            self.key().exchange(&keys.to_text()).await?;
        }
        self.key().current().map(drop)
    }

    /// Opens this cluster's backups, also those from before a rotation.
    ///
    /// # Errors
    /// When this node lacks the current key.
    pub fn backup_key(&self) -> Result<BackupKey, VaultError> {
        Ok(BackupKey::Vault(MasterKeys::clone(&self.key().current()?.keys)))
    }

    /// What encrypts a backup with this passphrase. Blocks for a good part of a second.
    ///
    /// # Errors
    /// When the passphrase is too short, or the cryptography fails.
    pub fn backup_encryption(&self, passphrase: &SecretString) -> Result<BackupEncryption, VaultError> {
        if passphrase.expose_secret().chars().count() < PASSPHRASE_CHARS_MIN {
            return Err(VaultError::PassphraseShort);
        }
        let derivation = KeyDerivation::new()?;
        let key = MasterKey::derive(passphrase, &derivation)?;
        let current = self.key().current()?;
        let sealed = cipher::seal(&key, WRAPPED_FOR_BACKUP, current.keys.to_text().as_bytes())?;
        Ok(BackupEncryption {
            file_key: SecretString::from(current.key.to_text().as_str()),
            vault: SealedVault(current.meta),
            wrapped: WrappedKey { derivation, sealed },
        })
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn meta(master: &MasterKey, cluster: &MasterKey) -> SealedVault {
        SealedVault(VaultMeta {
            derivation: None,
            check: super::super::key::check(master).unwrap(),
            wrapped_key: Some(cipher::seal(cluster, WRAPPED_NAME, master.to_text().as_bytes()).unwrap()),
            rotated_check: None,
        })
    }

    #[test]
    fn the_old_cluster_key_opens_a_backup_and_another_does_not() {
        let master = MasterKey::generate().unwrap();
        let cluster = MasterKey::generate().unwrap();
        let vault = meta(&master, &cluster);
        let identity = format!(r#"{{"node":"x","cluster_key":"{}"}}"#, *cluster.to_text());
        let key = BackupKey::of_key_file(&identity).unwrap();
        let sent = BackupKey::from_text(&key.to_text()).unwrap();
        let opened = vault.open(None, &[sent]).unwrap().unwrap();
        assert_eq!(*opened.to_text(), *master.to_text());
        let other = BackupKey::Cluster(MasterKey::generate().unwrap());
        assert!(vault.open(None, &[other]).unwrap().is_none());
        let line = format!("{KEY_FILE_PREFIX}{}\n", *master.to_text());
        let key = BackupKey::of_key_file(&line).unwrap();
        assert!(vault.open(None, &[key]).unwrap().is_some());
        assert!(BackupKey::of_key_file("no key").is_none());
    }
}
