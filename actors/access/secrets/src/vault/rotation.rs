//! The rotation of the key: the members store a new key, one write makes it current, and the secrets are encrypted again.
//!
//! Every secret stays readable between any two of these steps. Each attempt makes a key of its own, because a node may have been
//! removed since it got the key of an earlier attempt.

use futures::future::join_all;
use secrecy::SecretString;
use troupe_protocol::access::SecretsKeyRotation;
use troupe_protocol::cluster::{MemberState, Membership, Role};
use troupe_runtime::Deadline;
use troupe_store::replicated::WRITE_TIMEOUT;

use super::cipher::MasterKey;
use super::key::check;
use super::ring::KeyPeers;
use super::state::{META_KEY, SECRET_PREFIX, VaultRecord, name_of};
use super::{VaultError, VaultHandle};

/// All keys must fit into the header of a backup.
pub(super) const KEYS_MAX: usize = 800;
/// Secrets that one write encrypts again.
const SECRETS_AT_ONCE: usize = 64;

impl VaultHandle {
    /// Encrypts all secrets with a new key, which only the present members get. After a failure, call it again.
    ///
    /// # Errors
    /// When a member does not store the key, or the log does not take a write.
    pub async fn rotate_key(&self) -> Result<SecretsKeyRotation, VaultError> {
        self.key().retrying(|| self.replace_key()).await?;
        let stored: Result<Vec<String>, _> = self.secrets.keys_with_prefix(SECRET_PREFIX).collect();
        let stored = stored?;
        let mut rotation = SecretsKeyRotation::default();
        for some in stored.chunks(SECRETS_AT_ONCE) {
            rotation.damaged_secrets += self.key().retrying(|| self.reencrypt(some)).await?;
        }
        for name in stored.iter().filter_map(|key| name_of(key)) {
            if name.account_value().is_some() {
                rotation.account_secrets += 1;
            } else {
                rotation.secrets.push(name);
            }
        }
        Ok(rotation)
    }

    async fn replace_key(&self) -> Result<(), VaultError> {
        let key = self.key();
        let peers = key.peers.as_deref().ok_or(VaultError::NoPeers)?;
        // This node must know every removal.
        key.store.linearize(Deadline::within(WRITE_TIMEOUT)).await?;
        let membership = peers.membership();
        let mut current = key.current()?;
        if current.keys.count() >= KEYS_MAX {
            return Err(VaultError::TooManyKeys);
        }
        let new = MasterKey::generate()?;
        let keys = key.exchange(&new.to_text()).await?;
        distribute(peers, &membership, &keys).await?;
        current.meta.rotated_check = Some(check(&new)?);
        let mut batch = current.batch;
        self.secrets
            .put_into(&mut batch, META_KEY, &VaultRecord::Meta(current.meta))?;
        Ok(key
            .store
            .write_records(batch, Deadline::within(WRITE_TIMEOUT))
            .await?)
    }

    /// Encrypts the secrets at these keys of the tree with the current key, unless one changes meanwhile. Counts the damaged ones.
    async fn reencrypt(&self, keys: &[String]) -> Result<u64, VaultError> {
        let mut damaged = 0;
        let mut records = Vec::new();
        for key in keys {
            match self.secrets.get_versioned(key)? {
                Some(record) => records.push((key, record)),
                None => damaged += u64::from(!self.secrets.is_writable(key)?),
            }
        }
        // After the records, so that none of them has a newer key.
        let current = self.key().current()?;
        let mut batch = current.batch;
        for (key, record) in records {
            let VaultRecord::Secret(secret) = record.value else {
                continue;
            };
            match current.keys.reencrypt(secret, &current.key) {
                Ok(secret) => {
                    self.secrets.guard_into(&mut batch, key, Some(record.version));
                    self.secrets
                        .put_into(&mut batch, key, &VaultRecord::Secret(secret))?;
                }
                Err(VaultError::Tampered { .. }) => damaged += 1,
                Err(error) => return Err(error),
            }
        }
        self.key().store.write_whole(batch).await?;
        Ok(damaged)
    }
}

/// Has a majority of the voters store the keys, and every member that is not down: any of them may be the one to be recovered alone.
async fn distribute(
    peers: &dyn KeyPeers,
    membership: &Membership,
    keys: &SecretString,
) -> Result<(), VaultError> {
    let mut asked = Vec::new();
    for member in membership.members.values() {
        asked.push(async move {
            member.state != MemberState::Down && peers.exchange(member.id, keys.clone()).await.is_some()
        });
    }
    let answers = join_all(asked).await;
    let mut voters = 0_usize;
    let mut voters_with_key = 0_usize;
    let mut is_complete = true;
    let mut without_key = Vec::new();
    for (member, has_key) in membership.members.values().zip(answers) {
        if member.role == Role::Voter {
            voters += 1;
            voters_with_key += usize::from(has_key);
        }
        if !has_key {
            is_complete &= member.state == MemberState::Down;
            without_key.push(member.name.as_str());
        }
    }
    if is_complete && voters_with_key * 2 > voters {
        return Ok(());
    }
    Err(VaultError::KeyNotStored {
        nodes: without_key.join(", "),
    })
}

#[cfg(test)]
mod tests;
