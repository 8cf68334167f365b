//! Unreadable records: skipped, named, protected, exported, removed.
#![allow(clippy::unwrap_used)]

use troupe_protocol::error::{Code, Coded};
use troupe_protocol::record::{TreeScope, UnreadableRecord};
use troupe_runtime::testkit::{PATIENCE, eventually};

use crate::engine::RawChange;
use crate::life_cycle::{LifeCycle, PersonalData};
use crate::replicated::{RAW_TREES, RecordBytes, RecordChange, raw_key, records_of_chunk};
use crate::{ReplicatedTree, Store, StoreError, TypedTree, UnreadableRecordError, WriteError};

const LATER: u16 = 2;

struct Bed {
    store: Store,
    local: TypedTree<u64>,
    replicated: ReplicatedTree<u64>,
    _folder: tempfile::TempDir,
}

/// Trees with a readable record `a`, one of a later version `b`, and a damaged one `c`.
async fn bed() -> Bed {
    let folder = tempfile::tempdir().unwrap();
    let store = Store::open(folder.path()).unwrap();
    for (key, schema) in [("a", 1), ("b", LATER), ("c", 1)] {
        store
            .tree::<u64>("local", schema, PersonalData::None)
            .unwrap()
            .put(key, &7)
            .await
            .unwrap();
        store
            .replicated::<u64>("shared", schema, LifeCycle::TEST)
            .put(key, &7)
            .await
            .unwrap();
    }
    for (raw, key) in [("local", b"c".to_vec()), (RAW_TREES[0], raw_key("shared", "c"))] {
        let raw = store.inner.engine.tree(raw).unwrap();
        let mut value = raw.get(&key).unwrap().unwrap();
        *value.last_mut().unwrap() ^= 1;
        raw.apply(vec![RawChange::Put { key, value }]).unwrap();
    }
    Bed {
        local: store.tree("local", 1, PersonalData::None).unwrap(),
        replicated: store.replicated("shared", 1, LifeCycle::TEST),
        store,
        _folder: folder,
    }
}

fn places(records: &[UnreadableRecord]) -> Vec<(TreeScope, &str, &str)> {
    records
        .iter()
        .map(|record| (record.scope, record.tree.as_str(), record.key.as_str()))
        .collect()
}

#[tokio::test]
async fn an_unreadable_record_is_skipped_and_named() {
    let bed = bed().await;
    assert_eq!(bed.store.inspector().unreadable_records().unwrap(), []);
    let locals = bed.local.scan_prefix("");
    let shared = bed.replicated.scan_prefix("");
    let readable = vec![("a".to_owned(), 7)];
    assert_eq!(locals.collect::<Result<Vec<_>, _>>().unwrap(), readable);
    assert_eq!(shared.collect::<Result<Vec<_>, _>>().unwrap(), readable);
    assert_eq!(
        (bed.local.get("b").unwrap(), bed.replicated.get("c").unwrap()),
        (None, None)
    );
    assert_eq!((bed.local.len().unwrap(), bed.replicated.len().unwrap()), (3, 3));

    let unreadable = bed.store.inspector().unreadable_records().unwrap();
    let shared = TreeScope::Replicated;
    let local = TreeScope::Local;
    let expected = [
        (shared, "shared", "b"),
        (shared, "shared", "c"),
        (local, "local", "b"),
        (local, "local", "c"),
    ];
    assert_eq!(places(&unreadable), expected);
    assert!(
        unreadable[0].reason.starts_with("written by a later version"),
        "{unreadable:?}"
    );
    assert!(unreadable[1].reason.starts_with("damaged"), "{unreadable:?}");
    assert!(
        bed.local.clone().strict().get("b").is_err() && bed.replicated.clone().strict().get("b").is_err()
    );
}

#[tokio::test]
async fn a_write_does_not_replace_an_unreadable_record() {
    let bed = bed().await;
    for key in ["b", "c"] {
        assert_eq!(
            bed.local.put(key, &1).await.unwrap_err().code(),
            Code::RecordProtected
        );
        let error = bed.replicated.put(key, &1).await.unwrap_err();
        assert!(
            matches!(error, WriteError::Store(StoreError::Protected { .. })),
            "{error}"
        );
        assert!(!bed.local.is_writable(key).unwrap() && !bed.replicated.is_writable(key).unwrap());
    }
    bed.local.put("a", &1).await.unwrap();
    bed.replicated.put("d", &1).await.unwrap();
    let later = bed.store.replicated::<u64>("shared", LATER, LifeCycle::TEST);
    assert_eq!(later.get("b").unwrap(), Some(7), "it is as it was");
}

#[tokio::test]
async fn inspected_records_are_protected_without_being_read_again() {
    let bed = bed().await;
    let is_known_readable = |key| {
        let records = bed.store.records();
        let scopes = [(TreeScope::Local, "local"), (TreeScope::Replicated, "shared")];
        scopes.map(|(scope, tree)| records.is_known_readable(scope, tree, key))
    };
    assert_eq!(is_known_readable("a"), [false; 2], "nothing was inspected yet");
    bed.store.inspector().inspect_in_background();
    eventually(PATIENCE, || is_known_readable("a") == [true; 2])
        .await
        .unwrap();
    for key in ["b", "c"] {
        assert_eq!(is_known_readable(key), [false; 2]);
        assert!(bed.local.put(key, &1).await.is_err() && bed.replicated.put(key, &1).await.is_err());
    }
    bed.local.put("a", &1).await.unwrap();
    bed.replicated.put("a", &1).await.unwrap();
}

#[tokio::test]
async fn an_unreadable_record_can_be_exported_and_removed() {
    let bed = bed().await;
    let missing = bed
        .store
        .inspector()
        .remove_unreadable("shared", "a")
        .await
        .unwrap_err();
    assert!(matches!(missing, UnreadableRecordError::NotFound { .. }));
    for key in ["b", "c"] {
        assert_eq!(
            (bed.local.get(key).unwrap(), bed.replicated.get(key).unwrap()),
            (None, None)
        );
    }
    let exported = bed.store.inspector().export_unreadable("shared", "b").unwrap();
    assert_eq!(
        (exported.schema_version, exported.value),
        (Some(LATER), Some(7.into()))
    );
    let damaged = bed.store.inspector().export_unreadable("local", "c").unwrap();
    assert_eq!((damaged.schema_version, damaged.value), (None, None));
    assert!(!damaged.bytes_base64.is_empty());
    for (tree, key) in [("shared", "b"), ("shared", "c"), ("local", "b"), ("local", "c")] {
        bed.store.inspector().remove_unreadable(tree, key).await.unwrap();
    }
    assert_eq!(bed.store.inspector().unreadable_records().unwrap(), []);
    assert_eq!((bed.local.len().unwrap(), bed.replicated.len().unwrap()), (1, 1));
    bed.replicated.put("b", &1).await.unwrap();
}

#[tokio::test]
async fn what_the_log_applies_and_a_snapshot_brings_is_inspected() {
    let bed = bed().await;
    let later = bed.store.replicated::<u64>("shared", LATER, LifeCycle::TEST);
    later.put("e", &1).await.unwrap();
    let _present = bed.store.replicated::<u64>("shared", 1, LifeCycle::TEST);
    let applied = later.clone();
    applied.put("f", &1).await.unwrap();
    let named = bed.store.inspector().unreadable_records().unwrap();
    assert_eq!(places(&named), [(TreeScope::Replicated, "shared", "f")]);

    let mut snapshot = bed.store.replicated_state().snapshot().unwrap();
    let folder = tempfile::tempdir().unwrap();
    let other = Store::open(folder.path()).unwrap();
    let tree = other.replicated::<u64>("shared", 1, LifeCycle::TEST);
    let mut installation = other.replicated_state().install().unwrap();
    while let Some(chunk) = snapshot.next_chunk().unwrap() {
        let intact = records_of_chunk(&chunk).unwrap();
        assert!(
            intact.iter().any(|change| change.key == "b") && intact.iter().all(|change| change.key != "c")
        );
        installation.take(&chunk).unwrap();
    }
    installation
        .finish(crate::replicated::LogIndex(1), b"1".to_vec())
        .await
        .unwrap();
    let keys: Vec<String> = other
        .inspector()
        .unreadable_records()
        .unwrap()
        .into_iter()
        .map(|record| record.key)
        .collect();
    assert_eq!(keys, ["b", "c", "e", "f"]);
    assert_eq!(tree.get("a").unwrap(), Some(7));
}

#[tokio::test]
async fn a_damaged_record_of_a_former_tree_stays_behind() {
    let bed = bed().await;
    let _present = bed.store.replicated::<u64>("local", 1, LifeCycle::TEST);
    assert_eq!(bed.store.former_trees().adopt(&["local"]).await.unwrap(), 2);
    assert_eq!(bed.store.former_trees().adopt(&["local"]).await.unwrap(), 0);
    let named = bed.store.inspector().unreadable_records().unwrap();
    let expected = [
        (TreeScope::Replicated, "local", "b"),
        (TreeScope::Local, "local", "c"),
    ];
    assert_eq!(places(&named), expected);
}

#[tokio::test]
async fn a_replicated_record_is_checked_with_the_type_of_its_tree() {
    let bed = bed().await;
    let change = |tree: &str, key: &str, record: Option<Vec<u8>>| RecordChange {
        tree: tree.to_owned(),
        key: key.to_owned(),
        record: record.map(RecordBytes),
    };
    let stored = |key: &str| bed.store.core().get("shared", key).unwrap();
    let check = |change| bed.store.inspector().check_record(&change);
    assert_eq!(check(change("shared", "a", stored("a"))), Ok(()));
    assert_eq!(check(change("unknown", "a", None)), Ok(()));
    let later = check(change("shared", "b", stored("b"))).unwrap_err();
    assert!(
        later.to_string().starts_with("a later version of Troupe wrote"),
        "{later}"
    );
    let unknown = check(change("unknown", "a", stored("a"))).unwrap_err();
    assert!(
        unknown
            .to_string()
            .contains("a later version of Troupe created tree `unknown`"),
        "{unknown}"
    );
    assert!(matches!(
        check(change("shared", "c", stored("c"))),
        Err(StoreError::Corrupt { .. })
    ));
}
