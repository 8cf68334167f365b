//! The replicated records of limits and quota leases, and the ages of the records of quota leases.

use std::collections::HashMap;

use parking_lot::Mutex;
use troupe_protocol::limits::Limit;
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;
use troupe_store::life_cycle::{Audit, AuditedKind, LifeCycle, PersonalData, Restore};
use troupe_store::{ReplicatedTree, Store, StoreError, TreeChange, TreeFeed};

use crate::clock::now_ms;
use crate::ledger::LedgerRecord;

const LIMITS_TREE: &str = "limits";
/// What the owners of counts have lent, by the keys of their addresses.
const LEASES_TREE: &str = "limit_loans";
pub(super) const TREES: &[&str] = &[LIMITS_TREE, LEASES_TREE];
const SCHEMA_VERSION: u16 = 1;

const LIMITS_LIFE_CYCLE: LifeCycle = LifeCycle::new(
    Restore::Replace,
    PersonalData::OfUserName("/definition/user"),
    Audit::Changes(&[AuditedKind {
        prefix: "",
        fields: Some("/definition"),
        actions: ["limit.set", "limit.set", "limit.remove"],
    }]),
);
/// A restore must not forget the latest calls.
const LEASES_LIFE_CYCLE: LifeCycle = LifeCycle::new(Restore::Keep, PersonalData::Retained, Audit::None);

#[derive(Clone)]
pub(super) struct LimitTrees {
    pub store: Store,
    pub limits: ReplicatedTree<Limit>,
    pub leases: ReplicatedTree<LedgerRecord>,
}

impl LimitTrees {
    pub fn open(store: &Store) -> Self {
        Self {
            store: store.clone(),
            limits: store.replicated(LIMITS_TREE, SCHEMA_VERSION, LIMITS_LIFE_CYCLE),
            leases: store.replicated(LEASES_TREE, SCHEMA_VERSION, LEASES_LIFE_CYCLE),
        }
    }

    pub fn follow(&self) -> TreeFeed {
        self.store.follow(TREES)
    }

    pub fn read_limits(&self) -> Result<Vec<Limit>, StoreError> {
        let limits = self.limits.scan_prefix("");
        limits.map(|record| record.map(|(_, limit)| limit)).collect()
    }
}

/// When this node applied each record of quota leases: clocks of different nodes are not compared, so a new owner goes by this.
#[derive(Debug, Default)]
pub(super) struct RecordAges(Mutex<HashMap<String, AppliedVersion>>);

#[derive(Debug, Clone, Copy)]
struct AppliedVersion {
    revision: u64,
    /// Nothing for a record from before this node started.
    at: Option<u64>,
    /// When nothing in the record counts any more.
    over_at: u64,
}

/// How old a record is, as far as this node knows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RecordAge {
    AtLeast(u64),
    /// It is from before this node started.
    Unknown,
}

impl RecordAges {
    /// Reads all records. Those that are not known are from before the start.
    pub fn read_all(&self, trees: &LimitTrees) -> Result<(), StoreError> {
        let now = now_ms();
        let mut ages = self.0.lock();
        let mut read = HashMap::new();
        for record in trees.leases.scan_prefix("") {
            let (key, record) = record?;
            let known = ages.get(&key).filter(|known| known.revision == record.revision);
            let since_written = wall_age_ms(record.at);
            let applied = known.copied().unwrap_or(AppliedVersion {
                revision: record.revision,
                at: None,
                over_at: now + record.counts_for_ms().saturating_sub(since_written),
            });
            read.insert(key, applied);
        }
        *ages = read;
        Ok(())
    }

    /// Notes which records have changed.
    pub fn note(&self, trees: &LimitTrees, changed: &TreeChange) -> Result<(), StoreError> {
        let TreeChange::Keys(keys) = changed else {
            return self.read_all(trees);
        };
        for changed in keys.iter().filter(|changed| changed.tree == LEASES_TREE) {
            let record = trees.leases.get(&changed.key)?;
            let now = now_ms();
            let mut ages = self.0.lock();
            match record {
                None => {
                    ages.remove(&changed.key);
                }
                Some(record) => {
                    let applied = AppliedVersion {
                        revision: record.revision,
                        at: Some(now),
                        over_at: now + record.counts_for_ms(),
                    };
                    let known = ages.entry(changed.key.clone()).or_insert(applied);
                    if known.revision != record.revision {
                        *known = applied;
                    }
                }
            }
        }
        Ok(())
    }

    /// How old this revision is. One that was not noted yet has just been applied.
    pub fn of(&self, key: &str, revision: u64) -> RecordAge {
        let ages = self.0.lock();
        match ages.get(key).filter(|known| known.revision == revision) {
            None => RecordAge::AtLeast(0),
            Some(AppliedVersion { at: Some(at), .. }) => RecordAge::AtLeast(now_ms().saturating_sub(*at)),
            Some(AppliedVersion { at: None, .. }) => RecordAge::Unknown,
        }
    }

    /// Expired records, with their revisions.
    pub fn over(&self) -> Vec<(String, u64)> {
        let now = now_ms();
        let ages = self.0.lock();
        let over = ages.iter().filter(|(_, applied)| applied.over_at <= now);
        over.map(|(key, applied)| (key.clone(), applied.revision))
            .collect()
    }
}

/// Whether limits may have changed, and not only quota leases.
pub(super) fn concerns_limits(changed: &TreeChange) -> bool {
    match changed {
        TreeChange::Everything => true,
        TreeChange::Keys(keys) => keys.iter().any(|changed| changed.tree == LIMITS_TREE),
    }
}

/// The age of a record by the wall clock; zero if the clocks disagree.
pub(super) fn wall_age_ms(at: Timestamp) -> u64 {
    let now = clock::now();
    u64::try_from(now.unix_ms() - at.unix_ms()).unwrap_or(0)
}
