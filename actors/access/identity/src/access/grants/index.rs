//! The grants by their codes and tokens. Pure.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use troupe_protocol::access::KeyId;
use troupe_protocol::time::Timestamp;

use super::tokens::{ACCESS_TTL, GrantEnd, TokensRecord};
use crate::access::state::AccessState;
use crate::access::token::TokenHash;

/// By the hashes of codes, of families of refresh tokens, and of access tokens.
pub(in crate::access) type TokenIndex = HashMap<TokenHash, IndexedToken>;

#[derive(Clone, Copy)]
pub(in crate::access) struct IndexedToken {
    pub key_hash: TokenHash,
    /// Only of an access token.
    issued_at: Option<Timestamp>,
}

impl IndexedToken {
    /// Whether this is an access token that has not expired.
    pub fn gives_access(&self, now: Timestamp) -> bool {
        self.issued_at.is_some_and(|at| now < at.plus(ACCESS_TTL))
    }
}

/// The codes and tokens of all grants.
#[derive(Default)]
pub(in crate::access) struct GrantIndex {
    records: BTreeMap<KeyId, TokensRecord>,
    index: Arc<TokenIndex>,
}

impl GrantIndex {
    /// Adds, replaces or removes the stored tokens of a grant.
    pub fn take(&mut self, id: KeyId, record: Option<TokensRecord>) {
        let index = Arc::make_mut(&mut self.index);
        if let Some(former) = self.records.remove(&id) {
            for (hash, _) in hashes_of(&former) {
                index.remove(&hash);
            }
        }
        if let Some(record) = record {
            let key_hash = record.key_hash;
            for (hash, issued_at) in hashes_of(&record) {
                index.insert(hash, IndexedToken { key_hash, issued_at });
            }
            self.records.insert(id, record);
        }
    }

    pub fn index(&self) -> Arc<TokenIndex> {
        Arc::clone(&self.index)
    }
}

fn hashes_of(record: &TokensRecord) -> Vec<(TokenHash, Option<Timestamp>)> {
    let mut hashes = vec![(record.code, None)];
    hashes.extend(record.family.map(|family| (family, None)));
    hashes.extend(
        record
            .pairs
            .iter()
            .map(|pair| (pair.access, Some(pair.issued_at))),
    );
    hashes
}

impl AccessState {
    /// The grants that can no longer be used, and those of which only the tokens are left.
    pub(super) fn lapsed_grants(&self, now: Timestamp) -> Vec<KeyId> {
        let records = &self.grants.records;
        let keys = self.keys().filter(|key| key.grant.is_some());
        let lapsed = keys.filter(|key| GrantEnd::of(key, records.get(&key.id), now).is_some());
        let orphans = records.keys().copied().filter(|id| self.key(*id).is_none());
        lapsed.map(|key| key.id).chain(orphans).collect()
    }
}
