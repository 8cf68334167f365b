//! Large writes are divided: the engine can hang when it writes many segments between two syncs.
#![allow(clippy::unwrap_used)]

use std::ops::Bound;

use parking_lot::Mutex;

use crate::engine::{BULK_STEP_BYTES, Engine, EngineError, RawChange, RawRange, Tree, apply_in_steps};
use crate::sled_engine::SledEngine;

const RECORD_BYTES: usize = 64 * 1024;

/// A tree that counts the changes of each batch. It has records of the same size at all keys that begin with `a`.
#[derive(Default)]
struct CountingTree(Mutex<Vec<usize>>);

impl Tree for CountingTree {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, EngineError> {
        Ok(key.starts_with(b"a").then(|| vec![0; RECORD_BYTES]))
    }
    fn apply(&self, changes: Vec<RawChange>) -> Result<(), EngineError> {
        self.0.lock().push(changes.len());
        Ok(())
    }
    fn range(&self, _: Bound<Vec<u8>>, _: Bound<Vec<u8>>) -> RawRange {
        Box::new(std::iter::empty())
    }
}

fn put(number: u8, bytes: usize) -> RawChange {
    RawChange::Put {
        key: vec![b'a', number],
        value: vec![0; bytes],
    }
}

fn remove(number: u8) -> RawChange {
    RawChange::Remove {
        key: vec![b'a', number],
    }
}

#[test]
fn a_large_batch_is_applied_in_steps_and_a_small_one_at_once() {
    let steps_of = |changes: Vec<RawChange>| {
        let tree = CountingTree::default();
        apply_in_steps(&tree, changes).unwrap();
        tree.0.into_inner()
    };
    let new = |number| RawChange::Put {
        key: vec![b'b', number],
        value: vec![0; 100],
    };
    assert_eq!(steps_of((0..100).map(new).collect()), [100]);
    // With their keys, 31 records fit into a step.
    let large = steps_of((0..70).map(|number| put(number, RECORD_BYTES)).collect());
    assert_eq!(large, [31, 31, 8]);
    assert_eq!(steps_of((0..70).map(remove).collect()), [31, 31, 8]);
    // Short records in the place of large ones.
    assert_eq!(
        steps_of((0..70).map(|number| put(number, 100)).collect()),
        [31, 31, 8]
    );
    assert_eq!(steps_of(vec![put(0, 2 * BULK_STEP_BYTES), put(1, 1)]), [1, 1]);
}

#[test]
fn a_write_syncs_first_if_too_much_would_be_unsynced() {
    let folder = tempfile::tempdir().unwrap();
    let engine = SledEngine::open(folder.path()).unwrap();
    let tree = engine.tree("texts").unwrap();
    let changes = (0..100).map(|number| put(number, RECORD_BYTES));
    for change in changes.chain((0..100).map(remove)) {
        tree.apply(vec![change]).unwrap();
        let unsynced_bytes = engine.unsynced_bytes();
        assert!(
            (1..=BULK_STEP_BYTES).contains(&unsynced_bytes),
            "{unsynced_bytes}"
        );
    }
    engine.sync().unwrap();
    assert_eq!(engine.unsynced_bytes(), 0);
    tree.apply(vec![put(0, RECORD_BYTES)]).unwrap();
    engine.sync().unwrap();
    tree.apply(vec![put(0, 1)]).unwrap();
    let unsynced_bytes = engine.unsynced_bytes();
    assert!(
        unsynced_bytes >= RECORD_BYTES,
        "a replaced record counts as {unsynced_bytes} bytes"
    );
}
