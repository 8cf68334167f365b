//! The vault as the registry needs it.

use futures::future::BoxFuture;
use secrecy::SecretString;
use troupe_protocol::{access::SecretName, error::Coded};
use troupe_registry::{RegistryError, SecretSealer};
use troupe_secrets::vault::{VaultError, VaultHandle};
use troupe_store::RecordBatch;

/// Seals the registry's secrets in the vault.
pub struct VaultSealer {
    pub vault: VaultHandle,
}

impl SecretSealer for VaultSealer {
    fn seal(
        &self,
        name: SecretName,
        value: SecretString,
    ) -> BoxFuture<'_, Result<RecordBatch, RegistryError>> {
        Box::pin(async move {
            self.vault
                .seal(name, value)
                .await
                .map_err(|error| refused(&error))
        })
    }

    fn copy(&self, from: &SecretName, to: &SecretName) -> Result<RecordBatch, RegistryError> {
        self.vault.copy(from, to).map_err(|error| refused(&error))
    }

    fn forget(&self, name: &SecretName) -> RecordBatch {
        self.vault.forget(name)
    }

    fn contains(&self, name: &SecretName) -> bool {
        self.vault.contains(name)
    }

    fn check_reference(&self, name: &SecretName) -> Result<(), RegistryError> {
        let checked = self.vault.sources().check(name);
        checked.map_err(|error| RegistryError::SecretReference {
            code: error.code(),
            detail: error.to_string(),
        })
    }

    fn value_of(&self, name: &SecretName) -> Option<SecretString> {
        self.vault.value_of(name)
    }

    fn has_value(&self, name: &SecretName, value: &SecretString) -> bool {
        self.vault.has_value(name, value)
    }
}

fn refused(error: &VaultError) -> RegistryError {
    RegistryError::Vault {
        code: error.code(),
        detail: error.to_string(),
    }
}
