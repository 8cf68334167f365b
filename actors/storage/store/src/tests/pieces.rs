//! Records in pieces are whole or not there: for readers meanwhile, after a restart, after a database that was cut off, and
//! in folders whose database was made before there were pieces.
#![allow(clippy::unwrap_used, clippy::expect_used)]

use std::fs;
use std::ops::Bound;
use std::path::Path;

use troupe_protocol::error::{Code, Coded};

use crate::life_cycle::PersonalData;
use crate::sled_engine::{FORMER_SEGMENT_BYTES, SEGMENT_BYTES, SledEngine};
use crate::*;

/// A record of about so many bytes, different for each seed.
fn text(seed: usize, bytes: usize) -> String {
    let pattern = format!("{seed}:");
    pattern.chars().cycle().take(bytes).collect()
}

fn texts(folder: &Path) -> TypedTree<String> {
    opened(folder).1
}

fn opened(folder: &Path) -> (Store, TypedTree<String>) {
    let store = Store::open(folder).unwrap();
    let texts = store.tree("texts", 1, PersonalData::None).unwrap();
    (store, texts)
}

/// How many keys the database itself has in a tree: of records and of pieces.
fn kept_keys(folder: &Path) -> usize {
    SledEngine::open(folder).unwrap().kept_keys("texts")
}

fn spilled_pages(folder: &Path) -> usize {
    fs::read_dir(folder.join("store/blobs")).unwrap().count()
}

#[tokio::test]
async fn records_of_any_size_are_there_after_a_restart_in_order_from_both_ends() {
    let folder = tempfile::tempdir().unwrap();
    let sizes = [
        0,
        1,
        12_000,
        12_070,
        12_100,
        24_000,
        24_200,
        60_000,
        RECORD_BYTES_MAX - 11,
    ];
    let expected: Vec<_> = (10..)
        .zip(sizes)
        .map(|(n, bytes)| (n.to_string(), text(n, bytes)))
        .collect();
    {
        let texts = texts(folder.path());
        let puts = expected
            .iter()
            .rev()
            .map(|(key, value)| Change::Put(key.clone(), value.clone()));
        texts.batch(puts.collect()).await.unwrap();
    }
    let (store, texts) = opened(folder.path());
    for (key, value) in &expected {
        assert_eq!(texts.get(key).unwrap().as_ref(), Some(value), "{key}");
    }
    let forwards: Vec<_> = texts.scan_prefix("").map(Result::unwrap).collect();
    assert_eq!(forwards, expected);
    let mut backwards: Vec<_> = texts.scan_prefix("").rev().map(Result::unwrap).collect();
    backwards.reverse();
    assert_eq!(backwards, expected);
    assert_eq!(
        texts
            .scan_after("17")
            .map(|record| record.unwrap().0)
            .collect::<Vec<_>>(),
        ["18"]
    );
    assert_eq!(texts.len().unwrap(), sizes.len());
    let report = store.verify().unwrap();
    assert_eq!((report.damaged, report.problems), (0, Vec::new()));
    assert_eq!(spilled_pages(folder.path()), 0);
}

#[tokio::test]
async fn nothing_of_a_record_is_left_when_it_shrinks_or_goes() {
    let folder = tempfile::tempdir().unwrap();
    {
        let texts = texts(folder.path());
        for (key, bytes) in [
            ("shrinks", 90_000),
            ("shrinks", 30_000),
            ("grows", 30_000),
            ("grows", 90_000),
        ] {
            texts.put(key, &text(1, bytes)).await.unwrap();
        }
        texts.put("goes", &text(2, 90_000)).await.unwrap();
        texts.put("small", &text(3, 90_000)).await.unwrap();
        texts.put("small", &text(3, 10)).await.unwrap();
        texts.remove("goes").await.unwrap();
        let again = [
            Change::Put("twice".to_owned(), text(4, 90_000)),
            Change::Put("twice".to_owned(), text(5, 20)),
        ];
        texts.batch(again.into()).await.unwrap();
        assert_eq!(texts.get("shrinks").unwrap(), Some(text(1, 30_000)));
        assert_eq!(texts.get("grows").unwrap(), Some(text(1, 90_000)));
        assert_eq!(texts.get("goes").unwrap(), None);
        assert_eq!(texts.get("twice").unwrap(), Some(text(5, 20)));
        assert_eq!(texts.len().unwrap(), 4);
    }
    let of_shrinks_and_grows = 3 + 8;
    assert_eq!(
        kept_keys(folder.path()),
        of_shrinks_and_grows + ["small", "twice"].len()
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn readers_see_whole_writes() {
    const WRITES: usize = 200;
    let folder = tempfile::tempdir().unwrap();
    let texts = texts(folder.path());
    let sizes = [50_000, 10, 96_000, 13_000];
    let value = move |write: usize| text(write, sizes[write % sizes.len()]);
    texts.put("key", &value(0)).await.unwrap();
    let writer = texts.clone();
    let writing = async move {
        for write in 1..=WRITES {
            writer.put("key", &value(write)).await.unwrap();
        }
    };
    let written = std::sync::atomic::AtomicBool::new(false);
    std::thread::scope(|scope| {
        for scans in [false, true] {
            let texts = &texts;
            let written = &written;
            scope.spawn(move || {
                while !written.load(std::sync::atomic::Ordering::Acquire) {
                    let found = if scans {
                        texts.scan_prefix("").next().unwrap().unwrap().1
                    } else {
                        texts.get("key").unwrap().unwrap()
                    };
                    let write: usize = found.split(':').next().unwrap().parse().unwrap();
                    assert_eq!(found, value(write), "a mixture of two writes");
                }
            });
        }
        tokio::task::block_in_place(|| tokio::runtime::Handle::current().block_on(writing));
        written.store(true, std::sync::atomic::Ordering::Release);
    });
    assert_eq!(texts.get("key").unwrap(), Some(value(WRITES)));
}

#[tokio::test]
async fn a_database_that_was_cut_off_at_any_byte_has_each_batch_whole_or_not_at_all() {
    const BATCHES: usize = 8;
    const CUTS: usize = 40;
    let original = tempfile::tempdir().unwrap();
    let batch = |n: usize| ["a", "b", "c"].map(|key| (key, text(n, (n * 17_919 + key.len()) % 40_000)));
    {
        let texts = texts(original.path());
        for n in 1..=BATCHES {
            let puts = batch(n).map(|(key, value)| Change::Put(key.to_owned(), value));
            texts.batch(puts.into()).await.unwrap();
        }
    }
    let database = fs::read(original.path().join("store/db")).unwrap();
    assert!(
        database.len() <= 2 * SEGMENT_BYTES,
        "a segment was used again: the file is no longer in order of time"
    );
    let used_bytes = database.iter().rposition(|byte| *byte != 0).unwrap() + 1;
    let mut random = fastrand::Rng::with_seed(11);
    let mut last_batches = std::collections::BTreeSet::new();
    for _ in 0..CUTS {
        let folder = tempfile::tempdir().unwrap();
        fs::create_dir_all(folder.path().join("store/blobs")).unwrap();
        fs::copy(
            original.path().join("store/conf"),
            folder.path().join("store/conf"),
        )
        .unwrap();
        let cut = random.usize(used_bytes / 20..used_bytes);
        fs::write(folder.path().join("store/db"), &database[..cut]).unwrap();
        let texts = texts(folder.path());
        let found = ["a", "b", "c"].map(|key| texts.get(key).unwrap());
        let n = found[0]
            .as_ref()
            .map_or(0, |found| found.split(':').next().unwrap().parse().unwrap());
        let expected = match n {
            0 => [None, None, None],
            n => batch(n).map(|(_, value)| Some(value)),
        };
        assert_eq!(found, expected, "cut off at byte {cut} of {used_bytes}");
        last_batches.insert(n);
    }
    assert!(
        last_batches.len() > 3,
        "the cuts fell on batches {last_batches:?} only"
    );
}

/// As a program wrote them that knew of no pieces.
fn former_database(folder: &Path, records: impl IntoIterator<Item = (String, Vec<u8>)>) {
    fs::create_dir(folder.join("store")).unwrap();
    let engine = SledEngine::open_with(folder, FORMER_SEGMENT_BYTES).unwrap();
    identity::adopt(folder, &engine).unwrap();
    let texts = engine.tree("texts").unwrap();
    let puts = records.into_iter().map(|(key, value)| RawChange::Put {
        key: key.into_bytes(),
        value,
    });
    texts.apply(puts.collect()).unwrap();
    engine.sync().unwrap();
}

#[tokio::test]
async fn a_database_with_large_segments_is_opened_as_it_is_and_keeps_records_whole() {
    let folder = tempfile::tempdir().unwrap();
    let sealed = |n: usize| {
        let key = n.to_string();
        let value = serde_json::to_vec(&text(n, n * 900)).unwrap();
        let place = envelope::RecordAddress {
            tree: "texts",
            key: key.as_bytes(),
        };
        let record = envelope::seal(place, 1, &value);
        (key, record)
    };
    former_database(folder.path(), (0..100).map(sealed));
    {
        let texts = texts(folder.path());
        for n in 0..100 {
            assert_eq!(texts.get(&n.to_string()).unwrap(), Some(text(n, n * 900)));
        }
        for n in (100..300).chain(0..50) {
            texts
                .put(&n.to_string(), &text(n, RECORD_BYTES_MAX - 11))
                .await
                .unwrap();
        }
        texts.remove("300").await.unwrap();
    }
    assert_eq!(
        kept_keys(folder.path()),
        300,
        "records are whole, as the former program reads them"
    );
    assert_eq!(spilled_pages(folder.path()), 0);
    let settings = fs::read(folder.path().join("store/conf")).unwrap();
    assert!(String::from_utf8_lossy(&settings).contains(&FORMER_SEGMENT_BYTES.to_string()));
    let (store, texts) = opened(folder.path());
    assert_eq!(texts.get("299").unwrap(), Some(text(299, RECORD_BYTES_MAX - 11)));
    assert_eq!(store.verify().unwrap().damaged, 0);
}

#[tokio::test]
async fn a_database_without_settings_is_refused_and_left_as_it_is() {
    for settings in [None, Some("segment_size: 1024\n"), Some("")] {
        let folder = tempfile::tempdir().unwrap();
        texts(folder.path()).put("a", &text(1, 50_000)).await.unwrap();
        let path = folder.path().join("store/conf");
        let database = folder.path().join("store/db");
        let whole = fs::read(&path).unwrap();
        let before = fs::read(&database).unwrap();
        fs::remove_file(&path).unwrap();
        if let Some(settings) = settings {
            fs::write(&path, settings).unwrap();
        }
        let error = Store::open(folder.path()).map(|_| ()).unwrap_err();
        assert_eq!(error.code(), Code::StoreCorrupt, "{error}");
        assert!(error.to_string().contains("store/conf"), "{error}");
        assert!(
            fs::read(&database).unwrap() == before,
            "the database was written to"
        );
        fs::write(&path, whole).unwrap();
        assert_eq!(texts(folder.path()).get("a").unwrap(), Some(text(1, 50_000)));
    }
}

#[tokio::test]
async fn a_record_whose_piece_is_missing_is_damaged() {
    let folder = tempfile::tempdir().unwrap();
    texts(folder.path()).put("a", &text(1, 50_000)).await.unwrap();
    SledEngine::open(folder.path()).unwrap().lose_last_piece("texts");
    let (store, texts) = opened(folder.path());
    let error = texts.clone().strict().get("a").unwrap_err();
    assert_eq!(error.code(), Code::StoreCorrupt, "{error}");
    assert_eq!(texts.get("a").unwrap(), None);
    let report = store.verify().unwrap();
    assert_eq!((report.damaged, report.problems[0].key.as_str()), (1, "a"));
    store.inspector().remove_unreadable("texts", "a").await.unwrap();
    texts.put("a", &text(2, 10)).await.unwrap();
    assert_eq!(texts.get("a").unwrap(), Some(text(2, 10)));
}

#[tokio::test]
async fn the_longest_keys_with_the_largest_records_leave_every_page_in_the_database_file() {
    let folder = tempfile::tempdir().unwrap();
    let engine = SledEngine::open(folder.path()).unwrap();
    let tree = engine.tree("replicated.other").unwrap();
    // Keys that differ early and late, so that inner pages have to keep most of each, in a tree with the longest names.
    let key = |n: usize| format!("{:064}\0{:03}{:0500}{:06}", 0, n % 37, 0, n * 7_919 % 3_000).into_bytes();
    for n in 0..3_000 {
        let value = vec![7; if n % 10 == 0 { RECORD_BYTES_MAX } else { 12_000 }];
        tree.apply(vec![RawChange::Put { key: key(n), value }]).unwrap();
        if n % 3 == 0 {
            tree.apply(vec![RawChange::Remove { key: key(n / 2) }]).unwrap();
        }
    }
    engine.sync().unwrap();
    assert_eq!(spilled_pages(folder.path()), 0);
    assert!(
        tree.range(Bound::Unbounded, Bound::Unbounded)
            .all(|record| record.is_ok())
    );
}
