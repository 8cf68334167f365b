//! The replicated chain: appending, reading, joining the chain of a backup, and removing old records.

use std::ops::Bound;
use std::time::Duration;

use troupe_cluster::ClusterHandle;
use troupe_protocol::access::{AuditEvent, AuditId};
use troupe_runtime::Deadline;
use troupe_runtime::clock;
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore};
use troupe_store::replicated::{HookAddition, WRITE_TIMEOUT};
use troupe_store::{RecordBatch, ReplicatedTree, Store, StoreError, WriteError};
use ulid::Ulid;

use super::record::{ChainEntry, ChainHead, ChainLink, ChainRecord, RECORD_ENTRIES_MAX, id_after, json_of};

/// The records, by the ID of their first entry.
pub const CHAIN_TREE: &str = "audit_chain";
/// Has one record, a [`ChainHead`].
pub const HEAD_TREE: &str = "audit_head";
const HEAD_KEY: &str = "head";
const SCHEMA: u16 = 1;
/// Leaves room for the rest of a record.
const ENTRIES_BYTES_MAX: usize = 64 * 1024;
/// What an erasure adds to an entry: its proof.
const ERASURE_BYTES: usize = 90;
const REMOVED_AT_ONCE_MAX: usize = 1_000;

const CHAIN_LIFE_CYCLE: LifeCycle = LifeCycle::new(Restore::Merge, PersonalData::ErasedByOwner, Audit::None);
/// The entry of a restore links the backup's entries to those of this cluster.
const HEAD_LIFE_CYCLE: LifeCycle = LifeCycle::new(Restore::Keep, PersonalData::None, Audit::None);

pub(super) fn trees(store: &Store) -> (ReplicatedTree<ChainRecord>, ReplicatedTree<ChainHead>) {
    (
        store.replicated(CHAIN_TREE, SCHEMA, CHAIN_LIFE_CYCLE),
        store.replicated(HEAD_TREE, SCHEMA, HEAD_LIFE_CYCLE),
    )
}

/// The audit entries that all nodes have. Cheap to clone.
#[derive(Clone)]
pub struct AuditChain {
    pub(super) store: Store,
    pub(super) records: ReplicatedTree<ChainRecord>,
    heads: ReplicatedTree<ChainHead>,
    cluster: ClusterHandle,
    age_max: Duration,
}

impl AuditChain {
    pub(super) fn new(store: &Store, cluster: ClusterHandle, age_max: Duration) -> Self {
        let (records, heads) = trees(store);
        Self {
            store: store.clone(),
            records,
            heads,
            cluster,
            age_max,
        }
    }

    pub(super) fn head(&self) -> Result<ChainHead, StoreError> {
        Ok(self.heads.get(HEAD_KEY)?.unwrap_or_default())
    }

    /// The entries of each record that begins after this position, oldest record first. A restore adds records at their original
    /// positions. Reads from the disk.
    pub fn after(
        &self,
        position: AuditId,
    ) -> impl DoubleEndedIterator<Item = Result<Vec<AuditEvent>, StoreError>> + use<> {
        let from = Bound::Excluded(position.to_string());
        let records = self.records.scan_range(from, Bound::Unbounded);
        records.map(|record| record.map(|(_, record)| record.into_events().collect()))
    }

    /// The entries before this one, or all, newest first. Reads from the disk.
    pub(super) fn before(
        &self,
        cursor: Option<AuditId>,
    ) -> impl Iterator<Item = Result<AuditEvent, StoreError>> + use<> {
        let to = cursor.map_or(Bound::Unbounded, |id| Bound::Excluded(id.to_string()));
        let records = self.records.scan_range(Bound::Unbounded, to);
        let events = records.flat_map(events_of).rev();
        events.filter(move |event| {
            !event
                .as_ref()
                .is_ok_and(|event| cursor.is_some_and(|id| event.id >= id))
        })
    }

    /// A batch that appends entries. `common` has what they share.
    pub(super) fn appending(
        &self,
        common: &AuditEvent,
        entries: Vec<ChainEntry>,
    ) -> Result<RecordBatch, StoreError> {
        self.moving_head(|batch, head| {
            let mut gathered = Vec::new();
            let mut bytes = 0;
            for entry in entries {
                let entry_bytes = json_of(&entry).len() + ERASURE_BYTES;
                if gathered.len() >= RECORD_ENTRIES_MAX || bytes + entry_bytes > ENTRIES_BYTES_MAX {
                    self.link(batch, head, common, std::mem::take(&mut gathered), None)?;
                    bytes = 0;
                }
                bytes += entry_bytes;
                gathered.push(entry);
            }
            self.link(batch, head, common, gathered, None)
        })
    }

    /// Appends an event that changes no record. `joined` is the head of a backup whose records have been added.
    pub(super) async fn append(
        &self,
        event: &AuditEvent,
        joined: Option<ChainHead>,
        deadline: Deadline,
    ) -> Result<(), WriteError> {
        let mut common = event.clone();
        let entry = ChainEntry {
            action: std::mem::take(&mut common.action),
            subject: std::mem::take(&mut common.subject),
            person: common.person.take(),
            changes: Vec::new(),
            proof: None,
        };
        self.write(deadline, move |batch, head| {
            if joined.is_some() {
                head.entries = 0;
                for record in self.records.scan_prefix("") {
                    head.entries += kept_entries(head, &record?.1);
                }
            }
            self.link(batch, head, &common, vec![entry.clone()], joined.clone())
        })
        .await
    }

    /// Appends the entries of changes that are written already.
    pub(super) async fn append_entries(
        &self,
        common: &AuditEvent,
        entries: Vec<ChainEntry>,
        deadline: Deadline,
    ) -> Result<(), WriteError> {
        if entries.is_empty() {
            return Ok(());
        }
        let appending = move |_: &RecordBatch| {
            let batch = self.appending(common, entries.clone())?;
            Ok(HookAddition { batch, written: None })
        };
        self.store
            .write_in_turn(RecordBatch::default(), deadline, appending)
            .await
    }

    /// On the leader: removes records beyond the maximum age, and moves the anchor past them.
    pub(super) async fn remove_old(&self) -> Result<(), WriteError> {
        let now_ms = u64::try_from(clock::unix_ms()).unwrap_or(0);
        let oldest_ms = now_ms.saturating_sub(self.age_max.as_millis() as u64);
        let end = Ulid::from_parts(oldest_ms, 0).to_string();
        let old = move || {
            self.records
                .scan_range(Bound::Unbounded, Bound::Excluded(end.clone()))
        };
        while self.cluster.leads() && old().next().is_some() {
            self.write(Deadline::within(WRITE_TIMEOUT), |batch, head| {
                for record in old().take(REMOVED_AT_ONCE_MAX) {
                    let (key, record) = record?;
                    self.records.remove_into(batch, &key);
                    head.entries = head.entries.saturating_sub(kept_entries(head, &record));
                    head.retained_from = head.retained_from.max(Some(id_after(record.common.id, 1)));
                }
                Ok(())
            })
            .await?;
        }
        Ok(())
    }

    async fn write(
        &self,
        deadline: Deadline,
        change: impl Fn(&mut RecordBatch, &mut ChainHead) -> Result<(), StoreError> + Send,
    ) -> Result<(), WriteError> {
        let written = self
            .store
            .write_in_turn(RecordBatch::default(), deadline, move |_| {
                let batch = self.moving_head(&change)?;
                Ok(HookAddition { batch, written: None })
            });
        written.await
    }

    /// A batch with a change of the chain, which fails if another one comes first.
    fn moving_head(
        &self,
        change: impl FnOnce(&mut RecordBatch, &mut ChainHead) -> Result<(), StoreError>,
    ) -> Result<RecordBatch, StoreError> {
        let mut batch = RecordBatch::default();
        let stored = self.heads.get_versioned(HEAD_KEY)?;
        self.heads
            .guard_into(&mut batch, HEAD_KEY, stored.as_ref().map(|stored| stored.version));
        let mut head = stored.map(|stored| stored.value).unwrap_or_default();
        change(&mut batch, &mut head)?;
        self.heads.put_into(&mut batch, HEAD_KEY, &head)?;
        Ok(batch)
    }

    /// Puts a record after the head.
    fn link(
        &self,
        batch: &mut RecordBatch,
        head: &mut ChainHead,
        common: &AuditEvent,
        entries: Vec<ChainEntry>,
        joined: Option<ChainHead>,
    ) -> Result<(), StoreError> {
        // IDs rise along the links, whatever the clocks of the nodes say.
        let mut id = common.id;
        for earlier in head
            .last
            .iter()
            .chain(joined.iter().flat_map(|joined| &joined.last))
        {
            id = id.max(id_after(earlier.id, RECORD_ENTRIES_MAX));
        }
        head.entries += entries.len() as u64;
        let mut record = ChainRecord {
            common: AuditEvent {
                id,
                node: Some(self.cluster.node_id()),
                ..common.clone()
            },
            entries,
            salt: format!("{:x}", Ulid::generate().random()),
            previous: head.last.take(),
            joined,
        };
        let digest = record.digest();
        record.common.digest = Some(digest.clone());
        head.last = Some(ChainLink { id, digest });
        self.records.put_into(batch, &id.to_string(), &record)
    }
}

/// A restore may bring back records from before the anchor. They do not count, and are removed again.
fn kept_entries(head: &ChainHead, record: &ChainRecord) -> u64 {
    if Some(record.common.id) < head.retained_from {
        return 0;
    }
    record.entries.len() as u64
}

fn events_of(record: Result<(String, ChainRecord), StoreError>) -> Vec<Result<AuditEvent, StoreError>> {
    match record {
        Ok((_, record)) => record.into_events().map(Ok).collect(),
        Err(error) => vec![Err(error)],
    }
}
