//! Values that sources gave. Reads no clock and asks no source.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

use secrecy::{ExposeSecret, SecretString};
use tokio::time::Instant;
use troupe_protocol::access::SecretName;

/// The most secrets that are remembered; further ones are read each time.
const SECRETS_MAX: usize = 2_000;

struct CachedSecret {
    /// Absent when the source has no value, or when its last one is too old to be used.
    value: Option<SecretString>,
    /// Of the last value, to notice another one; absent when the source has none.
    fingerprint: Option<u64>,
    /// When the source gave the value.
    read_at: Instant,
    /// When the source was last asked.
    asked_at: Instant,
}

#[derive(Default)]
pub(super) struct SecretCache {
    secrets: BTreeMap<SecretName, CachedSecret>,
    /// With random keys, so that fingerprints say nothing about values.
    hasher: RandomState,
}

impl SecretCache {
    /// The value of a secret for which the source was asked within this time.
    pub fn current(&self, name: &SecretName, now: Instant, within: Duration) -> Option<SecretString> {
        let secret = self.secrets.get(name)?;
        let is_current = now.saturating_duration_since(secret.asked_at) < within;
        if is_current { secret.value.clone() } else { None }
    }

    /// Takes what the source has, if anything. Says whether that is another value than before.
    pub fn answered(&mut self, name: &SecretName, value: Option<&SecretString>, now: Instant) -> bool {
        if self.secrets.len() >= SECRETS_MAX && !self.secrets.contains_key(name) {
            return false;
        }
        let fingerprint = value.map(|value| self.hasher.hash_one(value.expose_secret()));
        let secret = CachedSecret {
            value: value.cloned(),
            fingerprint,
            read_at: now,
            asked_at: now,
        };
        let before = self.secrets.insert(name.clone(), secret);
        before.is_some_and(|before| fingerprint.is_some() && before.fingerprint != fingerprint)
    }

    /// The last value of a secret whose source did not answer just now, unless it is older than this. Then it is forgotten.
    pub fn last(&mut self, name: &SecretName, now: Instant, age_max: Duration) -> Option<SecretString> {
        let secret = self.secrets.get_mut(name)?;
        secret.asked_at = now;
        if now.saturating_duration_since(secret.read_at) >= age_max {
            secret.value = None;
        }
        secret.value.clone()
    }

    /// Forgets a value, unless the source gave it after this time.
    pub fn refused(&mut self, name: &SecretName, read_at: Instant) {
        if let Some(secret) = self
            .secrets
            .get_mut(name)
            .filter(|secret| secret.read_at <= read_at)
        {
            secret.value = None;
        }
    }

    /// The secrets of a source for which it was last asked so long ago.
    pub fn due(&self, source: &str, now: Instant, every: Duration) -> Vec<SecretName> {
        let is_due = |(name, secret): &(&SecretName, &CachedSecret)| {
            let reference = name.source_reference();
            let is_of_source = reference.is_some_and(|reference| reference.source == source);
            is_of_source && now.saturating_duration_since(secret.asked_at) >= every
        };
        let due = self.secrets.iter().filter(is_due);
        due.map(|(name, _)| name.clone()).collect()
    }

    /// Forgets all other secrets.
    pub fn retain(&mut self, in_use: &BTreeSet<SecretName>) {
        self.secrets.retain(|name, _| in_use.contains(name));
    }

    pub fn len(&self) -> usize {
        self.secrets.len()
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    const MINUTE: Duration = Duration::from_secs(60);

    fn name(text: &str) -> SecretName {
        SecretName::new(text).unwrap()
    }

    fn shown(value: Option<SecretString>) -> Option<String> {
        value.map(|value| value.expose_secret().to_owned())
    }

    #[test]
    fn changed_values_are_noticed_and_missing_ones_are_not() {
        let mut cache = SecretCache::default();
        let token = name("corp:token");
        let now = Instant::now();
        let alpha = SecretString::from("alpha");
        let beta = SecretString::from("beta");
        assert!(
            !cache.answered(&token, Some(&alpha), now),
            "the first is no change"
        );
        assert!(!cache.answered(&token, Some(&alpha), now));
        assert!(cache.answered(&token, Some(&beta), now));
        assert!(!cache.answered(&token, None, now), "running servers keep theirs");
        assert_eq!(shown(cache.current(&token, now, MINUTE)), None);
        assert!(cache.answered(&token, Some(&beta), now), "servers wait for it");
    }

    #[test]
    fn the_last_value_of_a_silent_source_is_used_for_a_bounded_time() {
        let mut cache = SecretCache::default();
        let token = name("corp:token");
        let start = Instant::now();
        let alpha = SecretString::from("alpha");
        cache.answered(&token, Some(&alpha), start);
        let later = start + MINUTE;
        assert_eq!(shown(cache.current(&token, later, MINUTE)), None);
        assert_eq!(
            shown(cache.last(&token, later, 2 * MINUTE)),
            Some("alpha".to_owned())
        );
        // So that not every server waits for the same silence.
        assert_eq!(
            shown(cache.current(&token, later, MINUTE)),
            Some("alpha".to_owned())
        );
        let end = start + 2 * MINUTE;
        assert_eq!(shown(cache.last(&token, end, 2 * MINUTE)), None);
        assert_eq!(
            shown(cache.last(&token, end, 3 * MINUTE)),
            None,
            "it is forgotten"
        );
        assert!(!cache.answered(&token, Some(&alpha), end), "it is the same again");
    }

    #[test]
    fn secrets_in_use_are_due_by_their_source() {
        let mut cache = SecretCache::default();
        let start = Instant::now();
        for secret in ["corp:a", "corp:b", "files:a"] {
            cache.answered(&name(secret), None, start);
        }
        assert!(cache.due("corp", start, MINUTE).is_empty());
        assert_eq!(
            cache.due("corp", start + MINUTE, MINUTE),
            [name("corp:a"), name("corp:b")]
        );
        cache.retain(&BTreeSet::from([name("corp:b")]));
        assert_eq!(cache.due("corp", start + MINUTE, MINUTE), [name("corp:b")]);
        assert_eq!(cache.len(), 1);
    }
}
