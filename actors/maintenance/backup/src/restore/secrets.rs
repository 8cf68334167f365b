//! Finds the key with which a restore opens the backup and its secrets.

use std::collections::HashSet;

use troupe_protocol::access::SecretName;
use troupe_runtime::try_blocking;
use troupe_secrets::vault::backup::SecretsRestore;
use troupe_secrets::vault::{BackupKey, VaultError};

use crate::Backups;
use crate::contents::VerifiedBackup;
use crate::error::BackupError;

impl Backups {
    pub(super) fn keys_to_try(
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

    /// Finds the key of the backup's secrets, unless they are sealed with the key of this cluster anyway.
    pub(super) async fn open_secrets(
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
}

/// How many of the secrets that were removed first have not come back.
pub(super) fn secrets_gone(removed: &[String], examined: &VerifiedBackup, with_secrets: bool) -> u64 {
    let restored: HashSet<&str> = examined.counts.secrets.iter().map(SecretName::as_str).collect();
    let is_gone = |name: &&String| !with_secrets || !restored.contains(name.as_str());
    removed.iter().filter(is_gone).count() as u64
}
