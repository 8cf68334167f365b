//! The counts of one limit in which this node takes part.

use std::collections::HashMap;
use std::collections::hash_map::RandomState;
use std::hash::BuildHasher;
use std::sync::Arc;

use parking_lot::RwLock;

use super::account::LimitAccount;
use super::clock::now_ms;

/// Users and keys whose counts a node has in memory, per limit and shard.
const ACCOUNTS_PER_SHARD_MAX: usize = 16_384;
const SHARDS: usize = 16;
/// A full shard is searched for idle counts not more often than this.
const FORGET_AGAIN_MS: u64 = 1_000;

/// The counts by user or key.
#[derive(Debug, Default)]
pub(super) struct LimitAccounts {
    hasher: RandomState,
    shards: [RwLock<AccountShard>; SHARDS],
}

#[derive(Debug, Default)]
struct AccountShard {
    accounts: HashMap<Box<str>, Arc<LimitAccount>>,
    /// When idle counts may be looked for again to make room.
    forget_at: u64,
}

impl LimitAccounts {
    fn shard(&self, subject: &str) -> &RwLock<AccountShard> {
        let hash = self.hasher.hash_one(subject);
        &self.shards[(hash % SHARDS as u64) as usize]
    }

    pub fn get(&self, subject: &str) -> Option<Arc<LimitAccount>> {
        self.shard(subject).read().accounts.get(subject).cloned()
    }

    /// The count of this subject; nothing if there are too many.
    pub fn get_or_make(
        &self,
        subject: &str,
        make: impl FnOnce() -> LimitAccount,
    ) -> Option<Arc<LimitAccount>> {
        if let Some(account) = self.get(subject) {
            return Some(account);
        }
        let mut shard = self.shard(subject).write();
        if shard.accounts.len() >= ACCOUNTS_PER_SHARD_MAX && !shard.make_room() {
            return None;
        }
        let accounts = &mut shard.accounts;
        let account = accounts.entry(subject.into()).or_insert_with(|| Arc::new(make()));
        Some(Arc::clone(account))
    }

    /// The count with this key.
    pub fn with_key(&self, key: &str) -> Option<Arc<LimitAccount>> {
        self.shards.iter().find_map(|shard| {
            let shard = shard.read();
            let mut accounts = shard.accounts.values();
            accounts.find(|account| account.key == key).cloned()
        })
    }

    /// The counts that pass a test.
    pub fn matching(&self, is_wanted: impl Fn(&LimitAccount) -> bool) -> Vec<Arc<LimitAccount>> {
        let mut found = Vec::new();
        for shard in &self.shards {
            let shard = shard.read();
            let accounts = shard.accounts.values();
            found.extend(accounts.filter(|account| is_wanted(account)).cloned());
        }
        found
    }

    pub fn is_empty(&self) -> bool {
        self.shards.iter().all(|shard| shard.read().accounts.is_empty())
    }

    /// See [`LimitAccount::suspend`].
    pub fn suspend(&self) {
        for shard in &self.shards {
            shard
                .read()
                .accounts
                .values()
                .for_each(|account| account.suspend());
        }
    }

    /// Forgets counts of which nothing is borrowed.
    pub fn forget_idle(&self) {
        for shard in &self.shards {
            if !shard.read().accounts.is_empty() {
                shard.write().forget_idle();
            }
        }
    }
}

impl AccountShard {
    fn forget_idle(&mut self) {
        // A call that holds a reference may be about to spend from the count.
        let is_used = |account: &Arc<LimitAccount>| Arc::strong_count(account) > 1 || !account.is_idle();
        self.accounts.retain(|_, account| is_used(account));
    }

    /// Whether there is room for another count.
    fn make_room(&mut self) -> bool {
        let now = now_ms();
        if now >= self.forget_at {
            self.forget_at = now + FORGET_AGAIN_MS;
            self.forget_idle();
        }
        self.accounts.len() < ACCOUNTS_PER_SHARD_MAX
    }
}
