//! Where the registry's secrets go.

use futures::future::BoxFuture;
use secrecy::SecretString;
use troupe_protocol::access::SecretName;
use troupe_store::RecordBatch;

use crate::error::RegistryError;

/// Seals secrets. The vault does; tests have their own.
///
/// It writes nothing: what it gives is written in one batch with the server that refers to the secret, so that one is
/// never there without the other.
pub trait SecretSealer: Send + Sync + 'static {
    /// The records that keep a value under a name.
    fn seal(
        &self,
        name: SecretName,
        value: SecretString,
    ) -> BoxFuture<'_, Result<RecordBatch, RegistryError>>;

    /// The records that keep a secret under a second name.
    ///
    /// # Errors
    /// When there is no such secret, or it does not open.
    fn copy(&self, from: &SecretName, _to: &SecretName) -> Result<RecordBatch, RegistryError> {
        Err(RegistryError::field(
            "name",
            format!("cannot be changed, because the secret {from} cannot be copied"),
        ))
    }

    /// The records that remove a sealed value, if there.
    fn forget(&self, name: &SecretName) -> RecordBatch;

    /// Whether a secret is set.
    fn contains(&self, name: &SecretName) -> bool;

    /// Refuses a reference to a source outside of Troupe that cannot be used.
    ///
    /// # Errors
    /// When the source is not defined, or does not allow the path.
    fn check_reference(&self, _name: &SecretName) -> Result<(), RegistryError> {
        Ok(())
    }

    /// The value of a secret in the vault, to tell whether it is a path.
    fn value_of(&self, _name: &SecretName) -> Option<SecretString> {
        None
    }

    /// Whether a secret has this value.
    fn has_value(&self, name: &SecretName, value: &SecretString) -> bool;
}
