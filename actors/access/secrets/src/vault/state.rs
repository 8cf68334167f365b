//! The vault's secrets, and the decisions about them. Pure: reads no clock and writes nothing.

use std::collections::BTreeMap;

use secrecy::SecretString;
use serde::{Deserialize, Serialize};
use troupe_protocol::access::{SecretInfo, SecretName, SecretTemplate, TemplatePart};
use troupe_protocol::time::Timestamp;
use zeroize::Zeroizing;

use super::VaultError;
use super::cipher::{KeyDerivation, SealedBytes};
use crate::secret_sources::SECRET_BYTES_MAX;

/// Users of a secret that are remembered.
const USERS_MAX: usize = 5;
const USER_CHARS_MAX: usize = 100;

/// Keys of the vault's tree.
pub(super) const META_KEY: &str = "meta";
pub const SECRET_PREFIX: &str = "secret/";

pub(super) fn record_key(name: &SecretName) -> String {
    format!("{SECRET_PREFIX}{name}")
}

/// The secret that a record belongs to.
pub(super) fn name_of(record_key: &str) -> Option<SecretName> {
    SecretName::new(record_key.strip_prefix(SECRET_PREFIX)?).ok()
}

/// A record of the vault's tree. Key check and secrets share one tree, so that a change of key can be one batch.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(super) enum VaultRecord {
    Meta(VaultMeta),
    Secret(SealedSecret),
}

/// How to come by the key, and how to know that it is the right one.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct VaultMeta {
    /// Only when it comes from a passphrase.
    pub derivation: Option<KeyDerivation>,
    /// A known text, sealed.
    pub check: SealedBytes,
    /// The vault's key, sealed with the cluster's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wrapped_key: Option<SealedBytes>,
    /// After a rotation: the known text, sealed with the current key. The other fields stay those of the first key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rotated_check: Option<SealedBytes>,
}

/// A secret as it is kept.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SealedSecret {
    pub name: SecretName,
    pub created_at: Timestamp,
    pub updated_at: Timestamp,
    pub sealed: SealedBytes,
    /// If the value was encrypted again with another key: its first nonce, by which the audit log knows that it is the same value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_nonce: Option<String>,
}

/// When and by whom a secret was used.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SecretUsage {
    pub last_used_at: Option<Timestamp>,
    /// The most recent first.
    pub used_by: Vec<String>,
}

struct VaultEntry {
    secret: SealedSecret,
    usage: SecretUsage,
    usage_is_fresh: bool,
}

#[derive(Default)]
pub(super) struct VaultState {
    secrets: BTreeMap<SecretName, VaultEntry>,
    resolved: u64,
    missed: u64,
}

impl VaultState {
    /// Takes back what was kept.
    pub(super) fn restore(&mut self, secret: SealedSecret, usage: SecretUsage) {
        self.secrets.insert(
            secret.name.clone(),
            VaultEntry {
                secret,
                usage,
                usage_is_fresh: false,
            },
        );
    }

    /// Whether a put must be refused.
    pub(super) fn refuse_put(
        &self,
        name: &SecretName,
        bytes: usize,
        secrets_max: usize,
    ) -> Result<(), VaultError> {
        if name.source_reference().is_some() {
            return Err(VaultError::Outside { name: name.clone() });
        }
        if bytes > SECRET_BYTES_MAX {
            return Err(VaultError::TooLarge {
                name: name.clone(),
                bytes,
            });
        }
        if self.secrets.len() >= secrets_max && !self.contains(name) {
            return Err(VaultError::Full { secrets_max });
        }
        Ok(())
    }

    /// The record of a secret that is about to be put.
    pub(super) fn next_secret(&self, name: SecretName, sealed: SealedBytes, now: Timestamp) -> SealedSecret {
        let created_at = self
            .secrets
            .get(&name)
            .map_or(now, |entry| entry.secret.created_at);
        SealedSecret {
            name,
            created_at,
            updated_at: now,
            sealed,
            first_nonce: None,
        }
    }

    /// Takes a secret as it is kept now.
    pub(super) fn put(&mut self, secret: SealedSecret) {
        match self.secrets.get_mut(&secret.name) {
            Some(entry) => entry.secret = secret,
            None => self.restore(secret, SecretUsage::default()),
        }
    }

    /// Forgets a secret; says whether it was there.
    pub(super) fn remove(&mut self, name: &SecretName) -> bool {
        self.secrets.remove(name).is_some()
    }

    /// The public part of a secret.
    pub(super) fn info(&self, name: &SecretName) -> Option<SecretInfo> {
        self.secrets.get(name).map(VaultEntry::info)
    }

    pub(super) fn contains(&self, name: &SecretName) -> bool {
        self.secrets.contains_key(name)
    }

    pub(super) fn len(&self) -> usize {
        self.secrets.len()
    }

    pub(super) fn resolved(&self) -> u64 {
        self.resolved
    }

    pub(super) fn missed(&self) -> u64 {
        self.missed
    }

    pub(super) fn list(&self) -> Vec<SecretInfo> {
        self.secrets.values().map(VaultEntry::info).collect()
    }

    /// Fills in a template and notes who used what.
    pub(super) fn resolve(
        &mut self,
        decrypt: impl Fn(&str, &SealedBytes) -> Result<Zeroizing<String>, VaultError>,
        template: &SecretTemplate,
        user: &str,
        now: Timestamp,
    ) -> Result<SecretString, VaultError> {
        let mut filled = Zeroizing::new(String::with_capacity(template.as_str().len()));
        for part in template.parts() {
            match part {
                TemplatePart::Literal(text) => append(&mut filled, &text),
                TemplatePart::Secret(name) => append(&mut filled, &self.open(&decrypt, &name, user, now)?),
            }
        }
        self.resolved += 1;
        Ok(SecretString::from(filled.as_str()))
    }

    fn open(
        &mut self,
        decrypt: impl Fn(&str, &SealedBytes) -> Result<Zeroizing<String>, VaultError>,
        name: &SecretName,
        user: &str,
        now: Timestamp,
    ) -> Result<Zeroizing<String>, VaultError> {
        let Some(entry) = self.secrets.get_mut(name) else {
            self.missed += 1;
            return Err(VaultError::NotFound { name: name.clone() });
        };
        let clear = decrypt(name.as_str(), &entry.secret.sealed)?;
        entry.use_by(user, now);
        Ok(clear)
    }

    pub(super) fn has_fresh_usage(&self) -> bool {
        self.secrets.values().any(|entry| entry.usage_is_fresh)
    }

    /// The usage that is not written down yet; from now on it counts as written.
    pub(super) fn take_fresh_usage(&mut self) -> Vec<(SecretName, SecretUsage)> {
        let fresh = self.secrets.iter_mut().filter(|(_, entry)| entry.usage_is_fresh);
        fresh
            .map(|(name, entry)| {
                entry.usage_is_fresh = false;
                (name.clone(), entry.usage.clone())
            })
            .collect()
    }
}

impl VaultEntry {
    fn info(&self) -> SecretInfo {
        SecretInfo {
            name: self.secret.name.clone(),
            created_at: self.secret.created_at,
            updated_at: self.secret.updated_at,
            last_used_at: self.usage.last_used_at,
            used_by: self.usage.used_by.clone(),
            restarted: Vec::new(),
        }
    }

    fn use_by(&mut self, user: &str, now: Timestamp) {
        self.usage.last_used_at = Some(now);
        self.usage_is_fresh = true;
        if user.is_empty() {
            return;
        }
        let user: String = user.chars().take(USER_CHARS_MAX).collect();
        self.usage.used_by.retain(|known| *known != user);
        self.usage.used_by.insert(0, user);
        self.usage.used_by.truncate(USERS_MAX);
    }
}

/// Appends without leaving clear text behind in a buffer that `String` outgrew.
pub(super) fn append(filled: &mut Zeroizing<String>, text: &str) {
    if filled.capacity() - filled.len() < text.len() {
        let mut larger = Zeroizing::new(String::with_capacity((filled.len() + text.len()) * 2));
        larger.push_str(filled);
        *filled = larger; // the outgrown buffer is wiped as it is dropped
    }
    filled.push_str(text);
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::vault::cipher::{self, MasterKey};
    use secrecy::ExposeSecret;

    fn name(text: &str) -> SecretName {
        SecretName::new(text).unwrap()
    }

    fn at(ms: i64) -> Timestamp {
        Timestamp::from_unix_ms(ms)
    }

    fn with(secrets: &[(&str, &str)]) -> (VaultState, MasterKey) {
        let key = MasterKey::generate().unwrap();
        let mut state = VaultState::default();
        for (secret, clear) in secrets {
            let sealed = cipher::seal(&key, secret, clear.as_bytes()).unwrap();
            let record = state.next_secret(name(secret), sealed, at(1));
            state.put(record);
        }
        (state, key)
    }

    fn resolve(state: &mut VaultState, key: &MasterKey, template: &str) -> Result<String, VaultError> {
        let template = SecretTemplate::new(template).unwrap();
        Ok(state
            .resolve(
                |name, sealed| cipher::open(key, name, sealed),
                &template,
                "server/x",
                at(2),
            )?
            .expose_secret()
            .to_owned())
    }

    #[test]
    fn a_template_is_filled_in() {
        let long = "y".repeat(10_000);
        let (mut state, key) = with(&[("a", "alpha"), ("b", "${secret:a}"), ("long", &long)]);
        assert_eq!(
            resolve(&mut state, &key, "Bearer ${secret:a}!").unwrap(),
            "Bearer alpha!"
        );
        assert_eq!(
            resolve(&mut state, &key, "$$${secret:a}${secret:long}").unwrap(),
            format!("$alpha{long}")
        );
        // A secret's own text is never looked into.
        assert_eq!(resolve(&mut state, &key, "${secret:b}").unwrap(), "${secret:a}");
        assert_eq!(resolve(&mut state, &key, "plain").unwrap(), "plain");
        assert_eq!(state.resolved(), 4);
    }

    #[test]
    fn a_missing_secret_is_named() {
        let (mut state, key) = with(&[("a", "alpha")]);
        let error = resolve(&mut state, &key, "${secret:a} ${secret:server/git/env/TOKEN}").unwrap_err();
        assert_eq!(
            error.to_string(),
            "secret `server/git/env/TOKEN` does not exist; set the secret with `troupe secret set \
             server/git/env/TOKEN`"
        );
    }

    #[test]
    fn use_is_noted_and_written_once() {
        let (mut state, key) = with(&[("a", "alpha"), ("b", "beta")]);
        for user in ["one", "two", "three", "four", "five", "six", "two"] {
            state
                .resolve(
                    |name, sealed| cipher::open(&key, name, sealed),
                    &SecretTemplate::of_secret(&name("a")),
                    user,
                    at(5),
                )
                .unwrap();
        }
        let info = &state.list()[0];
        assert_eq!(info.last_used_at, Some(at(5)));
        assert_eq!(info.used_by, ["two", "six", "five", "four", "three"]);
        assert_eq!(state.take_fresh_usage().len(), 1);
        assert!(!state.has_fresh_usage());
    }

    #[test]
    fn putting_again_keeps_the_day_of_creation_and_the_usage() {
        let (mut state, key) = with(&[("a", "alpha")]);
        resolve(&mut state, &key, "${secret:a}").unwrap();
        let record = state.next_secret(name("a"), cipher::seal(&key, "a", b"new").unwrap(), at(9));
        state.put(record);
        let info = state.info(&name("a")).unwrap();
        assert_eq!(
            (info.created_at, info.updated_at, info.last_used_at),
            (at(1), at(9), Some(at(2)))
        );
        assert_eq!(resolve(&mut state, &key, "${secret:a}").unwrap(), "new");
    }

    #[test]
    fn limits_are_kept() {
        let (state, _) = with(&[]);
        assert!(matches!(
            state.refuse_put(&name("a"), SECRET_BYTES_MAX + 1, 9),
            Err(VaultError::TooLarge { .. })
        ));
        assert!(state.refuse_put(&name("a"), SECRET_BYTES_MAX, 9).is_ok());
        assert!(matches!(
            state.refuse_put(&name("corp:a"), 1, 9),
            Err(VaultError::Outside { .. })
        ));
    }
}
