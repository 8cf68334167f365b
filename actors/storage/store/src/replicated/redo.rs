//! Changes that are too large for one batch of the engine, such as the removal of many large records.
//!
//! They still happen together, so that records and position agree after a crash. All changes are first written to a redo
//! record. Then they are applied in steps, the position last, and the redo record is removed. After a crash in between, the
//! next start completes the steps. Until then, a read may see a part of the changes.
//!
//! The redo record begins with the position before the changes. If the position has moved since, the changes are complete, or an
//! earlier release, which ignores redo records, has applied them from the log. Then only the redo record is removed.

use super::core::{OWN_SCHEMA, OWN_TREE, POSITION_KEY, ReplicatedCore, raw_key};
use super::snapshot::{SnapshotChunk, read_chunk};
use crate::StoreError;
use crate::engine::{EngineError, RawChange, Tree, steps};
use crate::envelope::{self, RecordAddress};

const REDO_KEY: &str = "redo";

/// Applies changes in order: all or none of them, also after a crash. A change of the position must be the last.
pub(super) fn apply(raw: &dyn Tree, changes: Vec<RawChange>) -> Result<(), EngineError> {
    let steps = steps(raw, changes)?;
    let is_divided = steps.len() > 1;
    if is_divided {
        raw.apply(vec![RawChange::Put {
            key: raw_key(OWN_TREE, REDO_KEY),
            value: seal(&position(raw)?, &steps),
        }])?;
    }
    for step in steps {
        raw.apply(step)?;
    }
    if is_divided { remove_record(raw) } else { Ok(()) }
}

/// Completes the changes that a crash has interrupted.
pub(super) fn complete(core: &ReplicatedCore) -> Result<(), StoreError> {
    let Some(record) = core.get(OWN_TREE, REDO_KEY)? else {
        return Ok(());
    };
    let (before, changes) = open(&record).map_err(|reason| core.corrupt(REDO_KEY, reason))?;
    let raw = core.raw();
    let completed = position(raw.as_ref()).and_then(|now| {
        if before == Some(now) {
            tracing::info!("completing an interrupted change of the replicated state");
            for step in steps(raw.as_ref(), changes)? {
                raw.apply(step)?;
            }
        }
        remove_record(raw.as_ref())
    });
    completed.map_err(|error| core.failed(&error))
}

fn remove_record(raw: &dyn Tree) -> Result<(), EngineError> {
    raw.apply(vec![RawChange::Remove {
        key: raw_key(OWN_TREE, REDO_KEY),
    }])
}

/// The stored position, as the change that restores it.
fn position(raw: &dyn Tree) -> Result<RawChange, EngineError> {
    let key = raw_key(OWN_TREE, POSITION_KEY);
    Ok(match raw.get(&key)? {
        Some(value) => RawChange::Put { key, value },
        None => RawChange::Remove { key },
    })
}

fn place() -> RecordAddress<'static> {
    RecordAddress {
        tree: OWN_TREE,
        key: REDO_KEY.as_bytes(),
    }
}

/// The redo record: a chunk as in snapshots. A removal has an empty record there; stored records are never empty.
fn seal(before: &RawChange, steps: &[Vec<RawChange>]) -> Vec<u8> {
    let mut chunk = SnapshotChunk::default();
    for change in std::iter::once(before).chain(steps.iter().flatten()) {
        match change {
            RawChange::Put { key, value } => chunk.push(key, value),
            RawChange::Remove { key } => chunk.push(key, &[]),
        }
    }
    envelope::seal(place(), OWN_SCHEMA, &chunk.close().unwrap_or_default())
}

/// The position before the changes, and the changes.
fn open(record: &[u8]) -> Result<(Option<RawChange>, Vec<RawChange>), String> {
    let opened = envelope::open(place(), record).map_err(|error| error.to_string())?;
    let changes = read_chunk(opened.payload)?;
    let mut changes = changes.into_iter().map(|change| match change {
        RawChange::Put { key, value } if value.is_empty() => RawChange::Remove { key },
        change => change,
    });
    let before = changes.next();
    Ok((before, changes.collect()))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::collections::{BTreeMap, HashMap};
    use std::ops::Bound;
    use std::path::Path;
    use std::sync::Arc;

    use parking_lot::Mutex;

    use super::*;
    use crate::engine::{BULK_STEP_BYTES, Engine, RawRange};
    use crate::replicated::{LogIndex, RAW_TREES, RecordBatch, RecordBytes, RecordChange};

    const RECORDS: usize = 100;
    const LARGE: &[u8] = &[7; 64 * 1024];

    /// A tree in memory that fails after some batches, as if the process had ended.
    #[derive(Default)]
    struct MemoryTree {
        records: Mutex<BTreeMap<Vec<u8>, Vec<u8>>>,
        batches_left: Mutex<Option<usize>>,
        largest_batch_bytes: Mutex<usize>,
    }

    impl Tree for MemoryTree {
        fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, EngineError> {
            Ok(self.records.lock().get(key).cloned())
        }

        fn apply(&self, changes: Vec<RawChange>) -> Result<(), EngineError> {
            if let Some(left) = self.batches_left.lock().as_mut() {
                *left = left
                    .checked_sub(1)
                    .ok_or_else(|| EngineError("ended".to_owned()))?;
            }
            let mut records = self.records.lock();
            let mut bytes = 0;
            for change in changes {
                let (former, written_bytes) = match change {
                    RawChange::Put { key, value } => {
                        let value_bytes = value.len();
                        (records.insert(key, value), value_bytes)
                    }
                    RawChange::Remove { key } => (records.remove(&key), 0),
                };
                bytes += former.map_or(0, |former| former.len()).max(written_bytes);
            }
            let mut largest = self.largest_batch_bytes.lock();
            *largest = bytes.max(*largest);
            Ok(())
        }

        fn range(&self, from: Bound<Vec<u8>>, to: Bound<Vec<u8>>) -> RawRange {
            let records = self.records.lock();
            let records: Vec<Result<_, EngineError>> = records
                .range::<Vec<u8>, _>((from, to))
                .map(|(key, value)| Ok((key.clone(), value.clone())))
                .collect();
            Box::new(records.into_iter())
        }
    }

    #[derive(Default)]
    struct MemoryEngine(Mutex<HashMap<String, Arc<MemoryTree>>>);

    impl MemoryEngine {
        fn memory_tree(&self, name: &str) -> Arc<MemoryTree> {
            Arc::clone(self.0.lock().entry(name.to_owned()).or_default())
        }
    }

    impl Engine for MemoryEngine {
        fn tree(&self, name: &str) -> Result<Arc<dyn Tree>, EngineError> {
            Ok(self.memory_tree(name))
        }
        fn tree_names(&self) -> Vec<String> {
            self.0.lock().keys().cloned().collect()
        }
        fn sync(&self) -> Result<(), EngineError> {
            Ok(())
        }
        fn bytes_on_disk(&self) -> u64 {
            0
        }
    }

    fn opened(engine: &MemoryEngine) -> ReplicatedCore {
        ReplicatedCore::open(Path::new("data"), engine, Arc::default()).unwrap()
    }

    /// Applies an entry that replaces or removes the first records.
    fn change(
        core: &ReplicatedCore,
        index: u64,
        records: usize,
        record: Option<&[u8]>,
    ) -> Result<(), EngineError> {
        let change = |number: usize| RecordChange {
            tree: "texts".to_owned(),
            key: format!("{number:03}"),
            record: record.map(|record| RecordBytes(record.to_vec())),
        };
        let batch = RecordBatch {
            guards: Vec::new(),
            changes: (0..records).map(change).collect(),
        };
        core.apply(&index.to_be_bytes(), |applying| {
            applying.take(LogIndex(index), batch).map(drop)
        })
    }

    /// The position, and the sizes of the records.
    fn state(core: &ReplicatedCore) -> (u64, Vec<usize>) {
        let position = core.applied().unwrap().unwrap();
        let records = core.range("texts", Bound::Unbounded, Bound::Unbounded);
        let sizes = records.map(|record| record.unwrap().1.len()).collect();
        (u64::from_be_bytes(position.try_into().unwrap()), sizes)
    }

    #[test]
    fn an_entry_that_changes_many_large_records_is_applied_in_steps_and_completed_after_a_crash() {
        let short: &[u8] = &[7];
        for (record, after) in [(None, Vec::new()), (Some(short), vec![1; RECORDS])] {
            let mut crashes = 0;
            for batches in 0.. {
                let engine = MemoryEngine::default();
                let core = opened(&engine);
                change(&core, 1, RECORDS, Some(LARGE)).unwrap();
                let tree = engine.memory_tree(RAW_TREES[0]);
                *tree.largest_batch_bytes.lock() = 0;
                *tree.batches_left.lock() = Some(batches);
                let applied = change(&core, 2, RECORDS, record);
                *tree.batches_left.lock() = None;
                let core = opened(&engine);
                let expected = match batches {
                    0 => (1, vec![LARGE.len(); RECORDS]),
                    _ => (2, after.clone()),
                };
                assert_eq!(state(&core), expected, "after {batches} batches");
                assert_eq!(core.get(OWN_TREE, REDO_KEY).unwrap(), None);
                let largest_batch_bytes = *tree.largest_batch_bytes.lock();
                assert!(largest_batch_bytes <= BULK_STEP_BYTES, "{largest_batch_bytes}");
                if applied.is_ok() {
                    break;
                }
                crashes += 1;
            }
            assert!(crashes > 4, "{crashes} crashes");
        }
    }

    #[test]
    fn a_redo_record_is_ignored_if_later_entries_were_applied() {
        let engine = MemoryEngine::default();
        let core = opened(&engine);
        change(&core, 1, RECORDS, Some(LARGE)).unwrap();
        let tree = engine.memory_tree(RAW_TREES[0]);
        *tree.batches_left.lock() = Some(2);
        change(&core, 2, RECORDS, None).unwrap_err();
        *tree.batches_left.lock() = None;
        // As an earlier release, which does not know the redo record.
        change(&core, 3, 1, Some(LARGE)).unwrap();
        let before = state(&core);
        assert!(core.get(OWN_TREE, REDO_KEY).unwrap().is_some());
        let core = opened(&engine);
        assert_eq!(state(&core), before);
        assert_eq!(core.get(OWN_TREE, REDO_KEY).unwrap(), None);
    }
}
