//! The view that authenticates each request by its key or session. Immutable, except for the times of last use and the
//! tokens of grants.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use arc_swap::ArcSwap;
use troupe_protocol::access::{Grant, KeyId, KeyInfo, Principal, UserId};
use troupe_protocol::time::Timestamp;

use super::directory::{AccountStanding, ProofRecord, UserDirectory};
use super::grants::TokenIndex;
use super::session::SessionRecord;
use super::state::KeyRecord;
use super::token::TokenHash;

/// Longer texts are not tokens of Troupe, and are not hashed.
const PRESENTED_BYTES_MAX: usize = 256;
const NEVER_MS: i64 = i64::MIN;

/// All keys and sessions at one moment.
#[derive(Default)]
pub struct AccessView {
    keys: HashMap<TokenHash, Arc<KeyEntry>>,
    /// Rotated keys by their old secrets, which may have expired.
    by_old_secret: HashMap<TokenHash, Arc<KeyEntry>>,
    sessions: HashMap<TokenHash, Arc<SessionEntry>>,
    /// Replaced on its own when a grant is renewed.
    pub(super) tokens: ArcSwap<TokenIndex>,
    /// By the own users of accounts.
    pub(super) proofs: HashMap<UserId, ProofRecord>,
    /// Of the users with accounts.
    pub(super) standings: HashMap<UserId, AccountStanding>,
    /// Of the keys that have one.
    pub(super) sponsors: HashMap<KeyId, UserId>,
    users: usize,
    groups: usize,
    rules: usize,
}

/// What counts towards the limits of `[capacity]`.
#[derive(Debug, Clone, Copy)]
pub struct AccessCounts {
    pub users: usize,
    pub groups: usize,
    pub rules: usize,
    pub keys: usize,
    pub sessions: usize,
}

/// A key as the next view shows it.
pub(super) struct ShownKey<'a> {
    pub record: &'a KeyRecord,
    /// `None` if the owner is deactivated.
    pub principal: Option<Principal>,
    /// The owner's name.
    pub user: Option<String>,
}

/// A session as the next view shows it.
pub(super) struct ShownSession<'a> {
    pub record: &'a SessionRecord,
    pub principal: Principal,
    /// When the key expires that opened the session, or its old secret.
    pub ends_at: Option<Timestamp>,
}

/// A key. Successive views share the entry, so that its last use is not lost.
pub(super) struct KeyEntry {
    record: KeyRecord,
    principal: Option<Arc<Principal>>,
    user: Option<String>,
    last_used_ms: AtomicI64,
}

/// A session, shared like a key.
pub(super) struct SessionEntry {
    record: SessionRecord,
    principal: Principal,
    ends_at: Option<Timestamp>,
    last_seen_ms: AtomicI64,
}

impl AccessView {
    /// The view of these keys and sessions; entries that `before` has too are taken from it.
    pub(super) fn next<'a>(
        before: &Self,
        keys: impl Iterator<Item = ShownKey<'a>>,
        sessions: impl Iterator<Item = ShownSession<'a>>,
        directory: &UserDirectory,
    ) -> Self {
        let key = |shown: ShownKey<'a>| {
            let record = shown.record;
            let old_secret = record.old_secret.as_ref();
            let rotated = || before.keys.get(&old_secret?.hash);
            let entry = match before.keys.get(&record.hash).or_else(rotated) {
                Some(known) if known.shows(&shown) => Arc::clone(known),
                // The record or its owner has changed.
                Some(known) => {
                    let last_used_at = record.last_used_at.max(known.current().last_used_at);
                    Arc::new(KeyEntry::new(shown, last_used_at))
                }
                None => {
                    let last_used_at = record.last_used_at;
                    Arc::new(KeyEntry::new(shown, last_used_at))
                }
            };
            (record.hash, entry)
        };
        let session = |shown: ShownSession<'a>| {
            let record = shown.record;
            let known = before.sessions.get(&record.hash);
            let is_same = |known: &&Arc<SessionEntry>| {
                (&known.principal, known.ends_at) == (&shown.principal, shown.ends_at)
            };
            let entry = match known.filter(is_same) {
                Some(known) => Arc::clone(known),
                None => Arc::new(SessionEntry::new(shown)),
            };
            // The session may have been used at other nodes, or under the former name of its key.
            let former_ms = known.map_or(NEVER_MS, |known| known.last_seen_ms.load(Ordering::Relaxed));
            let seen_ms = record.last_seen_at.unix_ms().max(former_ms);
            entry.last_seen_ms.fetch_max(seen_ms, Ordering::Relaxed);
            (record.hash, entry)
        };
        let keys: HashMap<TokenHash, Arc<KeyEntry>> = keys.map(key).collect();
        let rotated = keys.values().filter_map(|entry| {
            let old_secret = entry.record.old_secret.as_ref()?;
            Some((old_secret.hash, Arc::clone(entry)))
        });
        let users = directory.users.values();
        let standings = users.filter_map(|user| Some((user.id, directory.standing(user)?)));
        let sponsors = keys
            .values()
            .filter_map(|key| Some((key.record.id, key.record.sponsor?)));
        Self {
            tokens: ArcSwap::default(),
            sponsors: sponsors.collect(),
            proofs: directory.proofs.clone(),
            standings: standings.collect(),
            by_old_secret: rotated.collect(),
            keys,
            sessions: sessions.map(session).collect(),
            users: directory.users.len(),
            groups: directory.groups.len(),
            rules: directory.rules.len(),
        }
    }

    pub(super) fn counts(&self) -> AccessCounts {
        AccessCounts {
            users: self.users,
            groups: self.groups,
            rules: self.rules,
            keys: self.keys.len(),
            sessions: self.sessions.len(),
        }
    }

    /// The principal of a key, unless the key has expired or its owner is deactivated.
    pub(super) fn authenticate_key(&self, presented: &str, now: Timestamp) -> Option<Arc<Principal>> {
        let hash = hash_presented(presented)?;
        let current = self.keys.get(&hash);
        let current = current.filter(|entry| entry.record.hash.matches(&hash));
        let old = || {
            let entry = self.by_old_secret.get(&hash);
            entry.filter(|entry| entry.record.accepts_old_secret(&hash, now))
        };
        current.or_else(old)?.use_at(now)
    }

    /// The same for the access token of a grant that `admits` accepts.
    pub(super) fn authenticate_grant(
        &self,
        presented: &str,
        admits: impl FnOnce(&Grant) -> bool,
        now: Timestamp,
    ) -> Option<Arc<Principal>> {
        let token = *self.tokens.load().get(&hash_presented(presented)?)?;
        let entry = self.keys.get(&token.key_hash)?;
        if !token.gives_access(now) || !admits(entry.record.grant.as_ref()?) {
            return None;
        }
        entry.use_at(now)
    }

    /// The key to which a code, an access token or a family of refresh tokens belongs, and its principal.
    pub(super) fn grant_of(&self, hash: &TokenHash) -> Option<(KeyInfo, Option<Principal>)> {
        let key_hash = self.tokens.load().get(hash)?.key_hash;
        let entry = self.keys.get(&key_hash)?;
        Some((entry.info(), entry.principal.as_deref().cloned()))
    }

    /// The principal of a session, unless the session has expired.
    pub(super) fn authenticate_session(&self, presented: &str, now: Timestamp) -> Option<Principal> {
        let hash = hash_presented(presented)?;
        let entry = self
            .sessions
            .get(&hash)
            .filter(|entry| entry.record.hash.matches(&hash))?;
        if entry.current().has_expired(now) || entry.ends_at.is_some_and(|end| end <= now) {
            return None;
        }
        entry.last_seen_ms.fetch_max(now.unix_ms(), Ordering::Relaxed);
        Some(entry.principal.clone())
    }

    /// All keys, the oldest first.
    pub(super) fn list(&self) -> Vec<KeyInfo> {
        let mut keys: Vec<KeyInfo> = self.keys.values().map(|entry| entry.info()).collect();
        keys.sort_by_key(|key| key.id);
        keys
    }

    /// See [`AccessHandle::merge_key_uses`](super::AccessHandle::merge_key_uses).
    pub(super) fn merge_key_uses(&self, known_ms: &HashMap<KeyId, i64>) -> Vec<(KeyId, i64)> {
        let later = self.keys.values().filter_map(|entry| {
            let known_ms = known_ms.get(&entry.record.id).copied().unwrap_or(NEVER_MS);
            let own_ms = entry.last_used_ms.fetch_max(known_ms, Ordering::Relaxed);
            (own_ms > known_ms).then_some((entry.record.id, own_ms))
        });
        later.collect()
    }

    /// The keys whose secrets a later view lacks. Grants are left out, because their clients present tokens instead.
    pub(super) fn keys_missing_in(&self, later: &Self) -> Vec<(TokenHash, KeyInfo)> {
        let keys = self.keys.iter();
        let missing = keys.filter(|(hash, key)| !later.keys.contains_key(hash) && key.record.grant.is_none());
        missing.map(|(hash, key)| (*hash, key.info())).collect()
    }

    pub(super) fn principal_of_key(&self, id: KeyId) -> Option<Principal> {
        let entry = self.keys.values().find(|entry| entry.record.id == id)?;
        entry.principal.as_deref().cloned()
    }

    /// The users from whom a key descends that is not their own.
    pub(super) fn creators_for_others(&self) -> HashSet<UserId> {
        self.keys
            .values()
            .flat_map(|entry| entry.record.other_creators())
            .collect()
    }

    pub(super) fn has_key(&self, id: KeyId) -> bool {
        self.keys.values().any(|entry| entry.record.id == id)
    }

    /// The record of a key with its last use.
    pub(super) fn current_key(&self, hash: &TokenHash) -> Option<KeyRecord> {
        self.keys.get(hash).map(|entry| entry.current())
    }

    /// The record of a session with its last use.
    pub(super) fn current_session(&self, hash: &TokenHash) -> Option<SessionRecord> {
        self.sessions.get(hash).map(|entry| entry.current())
    }
}

pub(super) fn hash_presented(presented: &str) -> Option<TokenHash> {
    (presented.len() <= PRESENTED_BYTES_MAX).then(|| TokenHash::of(presented))
}

impl KeyEntry {
    fn new(shown: ShownKey<'_>, last_used_at: Option<Timestamp>) -> Self {
        Self {
            record: shown.record.clone(),
            principal: shown.principal.map(Arc::new),
            user: shown.user,
            last_used_ms: AtomicI64::new(last_used_at.map_or(NEVER_MS, Timestamp::unix_ms)),
        }
    }

    /// The principal, unless the key has expired or its owner is deactivated. Counts as a use.
    fn use_at(&self, now: Timestamp) -> Option<Arc<Principal>> {
        let principal = self.principal.clone()?;
        if self.record.has_expired(now) {
            return None;
        }
        self.last_used_ms.fetch_max(now.unix_ms(), Ordering::Relaxed);
        Some(principal)
    }

    /// Whether the key is still as this entry shows it.
    fn shows(&self, new: &ShownKey<'_>) -> bool {
        let shown = &self.record;
        let record = new.record;
        (shown.id, &shown.name, shown.role, shown.tools)
            == (record.id, &record.name, record.role, record.tools)
            && (shown.hash, &shown.old_secret) == (record.hash, &record.old_secret)
            && (&shown.scope, shown.expires_at) == (&record.scope, record.expires_at)
            && (shown.sponsor, &shown.origin) == (record.sponsor, &record.origin)
            && (self.principal.as_deref(), &self.user) == (new.principal.as_ref(), &new.user)
    }

    fn info(&self) -> KeyInfo {
        KeyInfo {
            is_user_deactivated: self.principal.is_none(),
            ..self.current().info(self.user.clone())
        }
    }

    fn current(&self) -> KeyRecord {
        let last_used_ms = self.last_used_ms.load(Ordering::Relaxed);
        let last_used_at = (last_used_ms != NEVER_MS).then(|| Timestamp::from_unix_ms(last_used_ms));
        KeyRecord {
            last_used_at,
            ..self.record.clone()
        }
    }
}

impl SessionEntry {
    fn new(shown: ShownSession<'_>) -> Self {
        let last_seen_ms = AtomicI64::new(shown.record.last_seen_at.unix_ms());
        Self {
            record: shown.record.clone(),
            principal: shown.principal,
            ends_at: shown.ends_at,
            last_seen_ms,
        }
    }

    fn current(&self) -> SessionRecord {
        let last_seen_at = Timestamp::from_unix_ms(self.last_seen_ms.load(Ordering::Relaxed));
        SessionRecord {
            last_seen_at,
            ..self.record.clone()
        }
    }
}
