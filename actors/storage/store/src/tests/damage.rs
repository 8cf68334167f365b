//! A damaged database is noticed: at opening or at reading, never by records that are silently not there.
#![allow(clippy::unwrap_used, clippy::expect_used)]

use std::fs;
use std::os::unix::fs::FileExt;
use std::path::Path;

use troupe_protocol::error::{Code, Coded};

use crate::life_cycle::PersonalData;
use crate::*;

const RECORDS: u32 = 400;

fn key(n: u32) -> String {
    format!("{n:04}")
}

fn value(n: u32) -> String {
    format!("{n} ").repeat(40)
}

/// A store with some records, closed again.
async fn filled(folder: &Path) {
    let store = Store::open(folder).unwrap();
    let texts = store.tree::<String>("texts", 1, PersonalData::None).unwrap();
    for n in (0..RECORDS).step_by(4) {
        let changes = (n..n + 4).map(|n| Change::Put(key(n), value(n))).collect();
        texts.batch(changes).await.unwrap();
    }
}

pub(super) fn copy_folder(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap().map(Result::unwrap) {
        let target = to.join(entry.file_name());
        if entry.file_type().unwrap().is_dir() {
            copy_folder(&entry.path(), &target);
        } else {
            fs::copy(entry.path(), target).unwrap();
        }
    }
}

fn open_error(folder: &Path) -> StoreError {
    Store::open(folder).map(|_| ()).unwrap_err()
}

#[tokio::test]
async fn a_missing_database_is_not_replaced_by_an_empty_one() {
    let folder = tempfile::tempdir().unwrap();
    filled(folder.path()).await;
    fs::remove_dir_all(folder.path().join("store")).unwrap();
    let error = open_error(folder.path());
    assert!(matches!(error, StoreError::Lost { .. }), "{error}");
    assert_eq!(error.code(), Code::StoreCorrupt);
    assert!(
        !folder.path().join("store").exists(),
        "an empty database was made"
    );
}

#[tokio::test]
async fn a_first_start_that_was_cut_off_at_any_byte_of_the_settings_does_not_keep_the_next_from_opening() {
    let whole = tempfile::tempdir().unwrap();
    filled(whole.path()).await;
    let settings = fs::read(whole.path().join("store/conf")).unwrap();
    for bytes_written in 0..settings.len() {
        let folder = tempfile::tempdir().unwrap();
        fs::create_dir(folder.path().join("store")).unwrap();
        fs::write(folder.path().join("store/conf"), &settings[..bytes_written]).unwrap();
        if let Err(error) = Store::open(folder.path()) {
            panic!("after {bytes_written} bytes: {error}");
        }
    }
}

#[tokio::test]
async fn a_start_that_was_cut_off_at_any_byte_of_the_snapshot_does_not_keep_the_next_from_opening() {
    let whole = tempfile::tempdir().unwrap();
    filled(whole.path()).await;
    drop(Store::open(whole.path()).unwrap());
    let store = whole.path().join("store");
    let names = fs::read_dir(&store)
        .unwrap()
        .map(|entry| entry.unwrap().file_name());
    let snapshot = names
        .map(|name| name.into_string().unwrap())
        .find(|name| name.starts_with("snap."));
    let content = fs::read(store.join(snapshot.expect("no snapshot was made"))).unwrap();
    for bytes_written in (0..content.len()).step_by(content.len() / 20) {
        let folder = tempfile::tempdir().unwrap();
        copy_folder(whole.path(), folder.path());
        let unfinished = folder.path().join("store/snap.00000000FFFFFFFF.generating");
        fs::write(&unfinished, &content[..bytes_written]).unwrap();
        let store =
            Store::open(folder.path()).unwrap_or_else(|error| panic!("after {bytes_written} bytes: {error}"));
        assert!(!unfinished.exists());
        assert_eq!(
            store
                .tree::<String>("texts", 1, PersonalData::None)
                .unwrap()
                .len()
                .unwrap(),
            RECORDS as usize
        );
    }
}

#[tokio::test]
async fn without_the_last_snapshots_a_database_comes_back_as_it_was() {
    let folder = tempfile::tempdir().unwrap();
    let first = tempfile::tempdir().unwrap();
    let large = |n: u32| format!("{n}:").repeat(20_000);
    // Enough for segments to be used again, in several runs.
    for run in 0..6 {
        let store = Store::open(folder.path()).unwrap();
        let texts = store.tree::<String>("texts", 1, PersonalData::None).unwrap();
        for n in 0..60 {
            texts.put(&key(n % 20), &large(run * 100 + n)).await.unwrap();
        }
        drop((store, texts));
        if run == 1 {
            copy_folder(folder.path(), first.path());
        }
    }
    let snapshots = |folder: &Path| -> Vec<_> {
        let files = fs::read_dir(folder.join("store"))
            .unwrap()
            .map(|entry| entry.unwrap().path());
        files
            .filter(|path| path.display().to_string().contains("snap."))
            .collect()
    };
    for former in [Vec::new(), snapshots(first.path())] {
        let copy = tempfile::tempdir().unwrap();
        copy_folder(folder.path(), copy.path());
        for snapshot in snapshots(copy.path()) {
            fs::remove_file(snapshot).unwrap();
        }
        for snapshot in &former {
            fs::copy(
                snapshot,
                copy.path().join("store").join(snapshot.file_name().unwrap()),
            )
            .unwrap();
        }
        let store = Store::open(copy.path()).unwrap();
        let texts = store.tree::<String>("texts", 1, PersonalData::None).unwrap();
        for n in 0..20 {
            assert_eq!(
                texts.get(&key(n)).unwrap(),
                Some(large(500 + 40 + n)),
                "{former:?}"
            );
        }
        assert_eq!(texts.len().unwrap(), 20);
        assert_eq!(store.verify().unwrap().damaged, 0);
    }
}

#[tokio::test]
async fn an_emptied_database_is_not_taken_for_a_new_one() {
    let folder = tempfile::tempdir().unwrap();
    filled(folder.path()).await;
    fs::File::create(folder.path().join("store/db")).unwrap();
    let error = open_error(folder.path());
    assert_eq!(error.code(), Code::StoreCorrupt, "{error}");
}

#[tokio::test]
async fn the_database_of_another_folder_is_refused() {
    let one = tempfile::tempdir().unwrap();
    let other = tempfile::tempdir().unwrap();
    filled(one.path()).await;
    filled(other.path()).await;
    fs::remove_dir_all(one.path().join("store")).unwrap();
    copy_folder(&other.path().join("store"), &one.path().join("store"));
    let error = open_error(one.path());
    assert!(matches!(error, StoreError::Lost { .. }), "{error}");
}

#[tokio::test]
async fn an_earlier_state_of_the_database_is_noticed() {
    let folder = tempfile::tempdir().unwrap();
    let backup = tempfile::tempdir().unwrap();
    filled(folder.path()).await;
    copy_folder(&folder.path().join("store"), backup.path());
    filled(folder.path()).await;
    fs::remove_dir_all(folder.path().join("store")).unwrap();
    copy_folder(backup.path(), &folder.path().join("store"));
    let error = open_error(folder.path());
    assert!(
        matches!(
            error,
            StoreError::RolledBack {
                found: 100,
                acknowledged: 200,
                ..
            }
        ),
        "{error}"
    );
}

#[tokio::test]
async fn a_damaged_record_is_named() {
    let folder = tempfile::tempdir().unwrap();
    let store = Store::open(folder.path()).unwrap();
    let texts = store
        .tree::<String>("texts", 1, PersonalData::None)
        .unwrap()
        .strict();
    texts.put("a", &"fine".to_owned()).await.unwrap();
    let raw = store.inner.engine.tree("texts").unwrap();
    let mut record = raw.get(b"a").unwrap().unwrap();
    *record.last_mut().unwrap() ^= 1;
    raw.apply(vec![RawChange::Put {
        key: b"b".to_vec(),
        value: record,
    }])
    .unwrap();

    let error = texts.get("b").unwrap_err();
    assert_eq!(error.code(), Code::StoreCorrupt);
    let text = error.to_string().replace(folder.path().to_str().unwrap(), "DATA");
    insta::assert_snapshot!(text);
    assert_eq!(texts.get("a").unwrap().as_deref(), Some("fine"));
    assert_eq!(texts.scan_prefix("").filter(Result::is_err).count(), 1);
    let report = store.verify().unwrap();
    assert_eq!((report.damaged, report.problems[0].key.as_str()), (1, "b"));
}

/// Flips one bit anywhere in the used part of the file, many times over.
#[tokio::test]
async fn no_flipped_bit_loses_a_record_silently() {
    const TRIALS: usize = 60;
    let original = tempfile::tempdir().unwrap();
    filled(original.path()).await;
    let used_bytes = {
        let content = fs::read(original.path().join("store/db")).unwrap();
        content.iter().rposition(|byte| *byte != 0).unwrap() + 1
    };
    let mut random = fastrand::Rng::with_seed(7);
    let mut refused = 0;
    let mut noticed = 0;
    let mut harmless = 0;
    let untouched = tempfile::tempdir().unwrap();
    copy_folder(original.path(), untouched.path());
    assert_eq!(
        Store::open(untouched.path())
            .unwrap()
            .tree::<String>("texts", 1, PersonalData::None)
            .unwrap()
            .len()
            .unwrap(),
        400
    );
    for trial in 0..TRIALS {
        let folder = tempfile::tempdir().unwrap();
        copy_folder(original.path(), folder.path());
        let position = random.usize(..used_bytes) as u64;
        flip(&folder.path().join("store/db"), position, random.u8(..8));
        let store = match Store::open(folder.path()) {
            Ok(store) => store,
            Err(error) => {
                assert_eq!(error.code(), Code::StoreCorrupt, "{error}");
                refused += 1;
                continue;
            }
        };
        let texts = store
            .tree::<String>("texts", 1, PersonalData::None)
            .unwrap()
            .strict();
        let mut errors = 0;
        for n in 0..RECORDS {
            match texts.get(&key(n)) {
                Ok(found) => assert_eq!(
                    found,
                    Some(value(n)),
                    "trial {trial}: byte {position} changed record {n} silently"
                ),
                Err(_) => errors += 1,
            }
        }
        if errors > 0 { noticed += 1 } else { harmless += 1 }
    }
    println!("{refused} refused at opening, {noticed} noticed at reading, {harmless} harmless");
    assert!(refused + noticed > 0, "no trial damaged anything");
}

fn flip(path: &Path, position: u64, bit: u8) {
    let file = fs::OpenOptions::new().read(true).write(true).open(path).unwrap();
    let mut byte = [0];
    file.read_exact_at(&mut byte, position).unwrap();
    byte[0] ^= 1 << bit;
    file.write_all_at(&byte, position).unwrap();
}
