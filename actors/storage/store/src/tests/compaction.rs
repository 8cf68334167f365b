//! A compaction erases what was deleted, and keeps everything else. `kill` and `power` interrupt it.
#![allow(clippy::unwrap_used, clippy::expect_used)]

use std::cell::Cell;
use std::fs;
use std::ops::Bound;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use super::damage::copy_folder;
use crate::compaction::{DRAFT_FOLDER, REPLACED_FOLDER};
use crate::life_cycle::{LifeCycle, PersonalData};
use crate::replicated::LogIndex;
use crate::sled_engine::{FORMER_SEGMENT_BYTES, SEGMENT_BYTES, SledEngine};
use crate::*;

const MARK: &str = "marked-words";

fn is_in_files(folder: &Path, words: &str) -> bool {
    fs::read_dir(folder)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .any(|path| {
            if path.is_dir() {
                is_in_files(&path, words)
            } else {
                String::from_utf8_lossy(&fs::read(&path).unwrap()).contains(words)
            }
        })
}

fn has_leftovers(folder: &Path) -> bool {
    folder.join(DRAFT_FOLDER).exists() || folder.join(REPLACED_FOLDER).exists()
}

fn texts(store: &Store) -> TypedTree<String> {
    store.tree("texts", 1, PersonalData::None).unwrap()
}

fn all(store: &Store) -> Vec<(String, String)> {
    texts(store).scan_prefix("").map(Result::unwrap).collect()
}

/// Records in pieces, of 50 kB each.
async fn fill(store: &Store, records: usize, word: &str) {
    let puts = (0..records).map(|n| Change::Put(format!("{n:03}"), word.repeat(50_000 / word.len())));
    texts(store).batch(puts.collect()).await.unwrap();
}

#[tokio::test]
async fn removed_and_replaced_records_are_in_no_file_and_their_space_returns() {
    for segment_bytes in [SEGMENT_BYTES, FORMER_SEGMENT_BYTES] {
        let folder = tempfile::tempdir().unwrap();
        fs::create_dir(folder.path().join("store")).unwrap();
        let engine = SledEngine::open_with(folder.path(), segment_bytes).unwrap();
        identity::adopt(folder.path(), &engine).unwrap();
        drop(engine);
        let store = Store::open(folder.path()).unwrap();
        fill(&store, 100, MARK).await;
        texts(&store).put(MARK, &"in the key".to_owned()).await.unwrap();
        let log = store.raw_log("log").unwrap();
        let appended = log
            .append([(1, MARK.as_bytes()), (2, "kept".as_bytes())])
            .unwrap();
        appended.wait().await.unwrap();
        log.remove(..2_u64, false, &[]).unwrap().wait().await.unwrap();
        texts(&store).remove(MARK).await.unwrap();
        for n in 2..100 {
            texts(&store).remove(&format!("{n:03}")).await.unwrap();
        }
        fill(&store, 2, "other").await;
        let records = all(&store);
        let report = store.verify().unwrap();
        assert!(is_in_files(folder.path(), MARK));

        let compacted = store.compact().await.unwrap();
        assert!(!is_in_files(folder.path(), MARK) && !has_leftovers(folder.path()));
        assert!(compacted.bytes_after <= 2 * SEGMENT_BYTES as u64, "{compacted:?}");
        assert!(compacted.bytes_after < compacted.bytes_before, "{compacted:?}");
        assert_eq!(store.status().bytes_on_disk, compacted.bytes_after);
        assert_eq!(store.verify().unwrap(), report);
        log.append([(3, "later".as_bytes())])
            .unwrap()
            .wait()
            .await
            .unwrap();

        drop((store, log));
        let store = Store::open(folder.path()).unwrap();
        assert!(all(&store) == records);
        let log = store.raw_log("log").unwrap();
        assert_eq!((log.first().unwrap(), log.last().unwrap()), (Some(2), Some(3)));
    }
}

#[tokio::test]
async fn a_snapshot_that_is_being_installed_stays_and_the_state_before_it_goes() {
    let with_value = |value: &str| {
        let folder = tempfile::tempdir().unwrap();
        let store = Store::open(folder.path()).unwrap();
        let mut batch = RecordBatch::default();
        let values = store.replicated::<String>("values", 1, LifeCycle::TEST);
        values.put_into(&mut batch, "a", &value.to_owned()).unwrap();
        let applied = store.replicated_state().apply(&[1], vec![(LogIndex(1), batch)]);
        assert!(applied.unwrap()[0].is_ok());
        (folder, store)
    };
    let (_source_folder, source) = with_value("new");
    let (folder, store) = with_value(MARK);
    let mut snapshot = source.replicated_state().snapshot().unwrap();
    let mut installation = store.replicated_state().install().unwrap();
    while let Some(chunk) = snapshot.next_chunk().unwrap() {
        installation.take(&chunk).unwrap();
    }
    store.compact().await.unwrap();
    installation.finish(LogIndex(2), vec![2]).await.unwrap();
    assert!(is_in_files(folder.path(), MARK));
    store.compact().await.unwrap();
    assert!(!is_in_files(folder.path(), MARK));
    let value = store
        .replicated::<String>("values", 1, LifeCycle::TEST)
        .get("a")
        .unwrap();
    assert_eq!(value.as_deref(), Some("new"));
}

#[tokio::test]
async fn a_damaged_record_stays_and_is_still_reported() {
    let folder = tempfile::tempdir().unwrap();
    fill(&Store::open(folder.path()).unwrap(), 1, "text").await;
    SledEngine::open(folder.path()).unwrap().lose_last_piece("texts");
    let store = Store::open(folder.path()).unwrap();
    let report = store.verify().unwrap();
    assert_eq!(report.damaged, 1);
    store.compact().await.unwrap();
    assert_eq!(store.verify().unwrap(), report);
}

#[tokio::test]
async fn an_open_walk_goes_on_in_the_new_database() {
    let folder = tempfile::tempdir().unwrap();
    let store = Store::open(folder.path()).unwrap();
    fill(&store, 5, "text").await;
    let raw = store.inner.engine.tree("texts").unwrap();
    let mut walk = raw
        .range(Bound::Unbounded, Bound::Unbounded)
        .map(|record| record.unwrap().0);
    assert_eq!(walk.next().unwrap(), b"000");
    assert_eq!(walk.next_back().unwrap(), b"004");
    store.compact().await.unwrap();
    texts(&store).remove("002").await.unwrap();
    assert_eq!(walk.collect::<Vec<_>>(), [b"001", b"003"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn writers_and_readers_lose_nothing_meanwhile() {
    let folder = tempfile::tempdir().unwrap();
    let store = Store::open(folder.path()).unwrap();
    fill(&store, 20, "text").await;
    let records = all(&store);
    let is_done = AtomicBool::new(false);
    let compact = async {
        for _ in 0..2 {
            let (first, second) = tokio::join!(store.compact(), store.compact());
            first.unwrap();
            second.unwrap();
        }
        is_done.store(true, Ordering::SeqCst);
    };
    // Each step adds a record, and removes every second one again.
    let write = async {
        let steps = store.tree::<u64>("steps", 1, PersonalData::None).unwrap();
        let mut step = 0_u64;
        while !is_done.load(Ordering::SeqCst) {
            for number in [step, step + 1] {
                steps.put(&format!("{number:09}"), &number).await.unwrap();
            }
            steps.remove(&format!("{step:09}")).await.unwrap();
            step += 2;
            assert!(all(&store) == records);
        }
        step
    };
    let ((), end) = tokio::join!(compact, write);
    drop(store);
    let steps = Store::open(folder.path())
        .unwrap()
        .tree::<u64>("steps", 1, PersonalData::None)
        .unwrap();
    let found: Vec<u64> = steps.scan_prefix("").map(|record| record.unwrap().1).collect();
    assert_eq!(found, (1..end).step_by(2).collect::<Vec<_>>());
}

#[tokio::test]
async fn a_disk_that_fills_at_any_step_leaves_the_store_usable() {
    let folder = tempfile::tempdir().unwrap();
    let store = Store::open(folder.path()).unwrap();
    fill(&store, 45, "text").await;
    let full = StoreError::DiskFull {
        folder: folder.path().to_owned(),
        reason: "no room".to_owned(),
    };
    let mut failures = 0;
    loop {
        texts(&store)
            .put("failures", &failures.to_string())
            .await
            .unwrap();
        let records = all(&store);
        let steps = Cell::new(0);
        let outcome = store.compact_while(&|| {
            if steps.replace(steps.get() + 1) < failures {
                Ok(())
            } else {
                Err(full.clone())
            }
        });
        assert!(all(&store) == records && !has_leftovers(folder.path()));
        let Err(error) = outcome else { break };
        assert_eq!(error, full);
        failures += 1;
    }
    assert!(failures > 3, "{failures} failures");
}

#[tokio::test]
async fn records_that_are_removed_during_the_copy_leave_no_key() {
    let folder = tempfile::tempdir().unwrap();
    let store = Store::open(folder.path()).unwrap();
    fill(&store, 45, "text").await;
    let raw = store.inner.engine.tree("texts").unwrap();
    // Each step removes the last record, whose value is not copied yet at the first steps.
    let left = Cell::new(45);
    let outcome = store.compact_while(&|| {
        left.set(left.get() - 1);
        let key = format!("{:03}", left.get()).into_bytes();
        raw.apply(vec![RawChange::Remove { key }]).unwrap();
        Ok(())
    });
    outcome.unwrap();
    assert_eq!(raw.range(Bound::Unbounded, Bound::Unbounded).count(), left.get());
    assert_eq!(all(&store).len(), left.get());
}

#[tokio::test]
async fn a_switch_that_fails_is_undone() {
    let folder = tempfile::tempdir().unwrap();
    let store = Store::open(folder.path()).unwrap();
    fill(&store, 1, "text").await;
    // So small a store is asked only at the start and before the pause. The draft then does not open in its new place.
    let outcome = store.compact_while(&|| {
        let _ = fs::remove_file(folder.path().join(DRAFT_FOLDER).join("store/conf"));
        Ok(())
    });
    let error = outcome.unwrap_err().to_string();
    assert!(
        error.starts_with("cannot compact") && !error.contains("restore"),
        "{error}"
    );
    assert!(!has_leftovers(folder.path()));
    fill(&store, 2, "later").await;
    let records = all(&store);
    drop(store);
    assert!(all(&Store::open(folder.path()).unwrap()) == records);
}

#[tokio::test]
async fn a_start_keeps_the_database_that_counts_and_removes_the_other() {
    let other = tempfile::tempdir().unwrap();
    fill(&Store::open(other.path()).unwrap(), 1, MARK).await;
    let draft = format!("{DRAFT_FOLDER}/store");
    for (counting, leftover) in [
        ("store", draft.as_str()),
        (REPLACED_FOLDER, draft.as_str()),
        (REPLACED_FOLDER, "store"),
        ("store", DRAFT_FOLDER),
    ] {
        let folder = tempfile::tempdir().unwrap();
        fill(&Store::open(folder.path()).unwrap(), 2, "text").await;
        fs::rename(folder.path().join("store"), folder.path().join(counting)).unwrap();
        copy_folder(&other.path().join("store"), &folder.path().join(leftover));
        let store = Store::open(folder.path()).unwrap();
        assert_eq!(all(&store).len(), 2, "{counting}, {leftover}");
        assert!(!is_in_files(folder.path(), MARK) && !has_leftovers(folder.path()));
    }
}
