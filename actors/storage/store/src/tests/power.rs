//! After a power cut at any moment the store opens, and everything acknowledged is there.
//!
//! The writers of the kill tests run as in those; the folders that are checked are what power cuts may have left.
#![allow(clippy::unwrap_used, clippy::expect_used)]

use std::path::Path;

use super::{kill, kill_apply};
use crate::life_cycle::LifeCycle;
use crate::power_cut::{Recording, cuts_wanted, seed};
use crate::replicated::{LogIndex, RecordBatch};
use crate::{ReplicatedTree, Store};

const FOLDER_VARIABLE: &str = "TROUPE_STORE_POWER_FOLDER";

/// The numbers after this word in whole lines.
fn acknowledged<'a>(said: &'a str, word: &'a str) -> impl Iterator<Item = Vec<u64>> + 'a {
    let whole = said.rfind('\n').map_or("", |end| &said[..end]);
    let lines = whole.lines().filter_map(move |line| line.strip_prefix(word));
    lines.map(|numbers| {
        let numbers = numbers.split_whitespace().map(|number| number.parse().unwrap());
        numbers.collect()
    })
}

#[test]
fn acknowledged_records_and_blobs_survive_power_cuts() {
    survive_power_cuts("tests::kill::writer");
}

#[test]
fn compactions_survive_power_cuts() {
    survive_power_cuts("tests::kill::compacting_writer");
}

fn survive_power_cuts(writer: &str) {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path().join("data");
    std::fs::create_dir(&folder).unwrap();
    let recording = Recording::of(&folder, writer, kill::FOLDER_VARIABLE, 600);
    recording.cuts(cuts_wanted(30), seed(), |cut, left, said| {
        let mut last = [0; kill::LANES as usize];
        for step in acknowledged(said, "acknowledged ") {
            last[step[0] as usize] = step[1];
        }
        kill::check(left.path(), cut as u32, &mut last);
    });
}

#[test]
fn the_log_and_the_applied_position_survive_power_cuts() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path().join("data");
    std::fs::create_dir(&folder).unwrap();
    let recording = Recording::of(
        &folder,
        "tests::kill_apply::writer",
        kill_apply::FOLDER_VARIABLE,
        600,
    );
    recording.cuts(cuts_wanted(30), seed(), |cut, left, said| {
        let last = acknowledged(said, "applied ")
            .last()
            .map_or(0, |applied| applied[0]);
        let store = open(cut, left.path());
        kill_apply::check(&store, kill_apply::applied(&store));
        let end = kill_apply::replay(&store);
        assert!(
            end >= last,
            "cut {cut}: entry {last} was acknowledged, the log ends at {end}"
        );
        kill_apply::check(&store, end);
    });
}

const RECORDS: u64 = 60;
const RECORD_BYTES: usize = 60_000;

/// Every record of the state that entry `index` leaves has this value.
fn value(index: u64) -> String {
    format!("{index} ").repeat(RECORD_BYTES / 4)
}

fn values(store: &Store) -> ReplicatedTree<String> {
    store.replicated("values", 1, LifeCycle::TEST)
}

/// Installs snapshots of some megabytes, one after the other, while log entries and a vote are written; opens the store again
/// each time, which clears the state that was replaced.
#[test]
#[ignore = "started by `an_installed_snapshot_survives_power_cuts`"]
fn installer() {
    let Some(folder) = std::env::var_os(FOLDER_VARIABLE) else {
        return;
    };
    let runtime = tokio::runtime::Runtime::new().unwrap();
    for index in 1..u64::MAX {
        let store = Store::open(Path::new(&folder)).unwrap();
        let log = store.raw_log("log").unwrap();
        runtime.block_on(async {
            let entry = index.to_string().repeat(2_000);
            log.append([(index, entry.as_bytes())])
                .unwrap()
                .wait()
                .await
                .unwrap();
            println!("entry {index}");
            let vote = log.put_values(&[("vote", &index.to_be_bytes())]).unwrap();
            vote.wait().await.unwrap();
            println!("vote {index}");
            let chunks = chunks_of(index);
            let mut installation = store.replicated_state().install().unwrap();
            for chunk in chunks {
                installation.take(&chunk).unwrap();
            }
            let position = index.to_be_bytes().to_vec();
            installation.finish(LogIndex(index), position).await.unwrap();
            println!("installed {index}");
        });
    }
}

/// A snapshot of the state that entry `index` leaves.
fn chunks_of(index: u64) -> Vec<Vec<u8>> {
    let folder = tempfile::tempdir().unwrap();
    let store = Store::open(folder.path()).unwrap();
    let mut batch = RecordBatch::default();
    for number in 0..RECORDS {
        let key = format!("{number:03}");
        values(&store).put_into(&mut batch, &key, &value(index)).unwrap();
    }
    let state = store.replicated_state();
    let applied = state.apply(&index.to_be_bytes(), vec![(LogIndex(index), batch)]);
    applied.unwrap()[0].as_ref().unwrap();
    let mut snapshot = state.snapshot().unwrap();
    std::iter::from_fn(|| snapshot.next_chunk().unwrap()).collect()
}

#[test]
fn an_installed_snapshot_survives_power_cuts() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path().join("data");
    std::fs::create_dir(&folder).unwrap();
    let recording = Recording::of(&folder, "tests::power::installer", FOLDER_VARIABLE, 24);
    recording.cuts(cuts_wanted(30), seed(), |cut, left, said| {
        let last = |word| acknowledged(said, word).last().map_or(0, |numbers| numbers[0]);
        let store = open(cut, left.path());
        let log = store.raw_log("log").unwrap();
        let entries: Vec<u64> = log.range(..).map(|entry| entry.unwrap().0).collect();
        assert!(
            entries.iter().copied().eq(1..=entries.len() as u64),
            "cut {cut}: {entries:?}"
        );
        assert!(entries.len() as u64 >= last("entry "), "cut {cut}: {entries:?}");
        let vote = log
            .value("vote")
            .unwrap()
            .map_or(0, |vote| u64::from_be_bytes(vote.try_into().unwrap()));
        assert!(vote >= last("vote "), "cut {cut}: vote {vote}");
        let position = kill_apply::applied(&store);
        assert!(position >= last("installed "), "cut {cut}: position {position}");
        let records: Vec<String> = values(&store)
            .scan_prefix("")
            .map(|record| record.unwrap().1)
            .collect();
        let expected = if position > 0 { RECORDS as usize } else { 0 };
        assert_eq!(records.len(), expected, "cut {cut}: position {position}");
        assert!(
            records.iter().all(|record| *record == value(position)),
            "cut {cut}: position {position}"
        );
        assert_eq!(store.verify().unwrap().damaged, 0, "cut {cut}");
    });
}

fn open(cut: usize, folder: &Path) -> Store {
    Store::open(folder).unwrap_or_else(|error| panic!("cut {cut}: {error}"))
}

/// Where a disk is and its filesystem has the attribute.
#[test]
fn the_database_file_is_written_synchronously() {
    use rustix::fs::{IFlags, ioctl_getflags, ioctl_setflags};
    let folder = tempfile::tempdir_in("/var/tmp").unwrap();
    let probe = std::fs::File::create(folder.path().join("probe")).unwrap();
    if let Err(error) = ioctl_setflags(&probe, IFlags::SYNC) {
        let reason = format!("the filesystem of /var/tmp has no synchronous files: {error}");
        assert!(!std::env::var("CI").is_ok_and(|ci| ci == "true"), "{reason}");
        eprintln!("SKIPPED the_database_file_is_written_synchronously: {reason}");
        return;
    }
    drop(Store::open(folder.path()).unwrap());
    let database = std::fs::File::open(folder.path().join("store/db")).unwrap();
    assert!(ioctl_getflags(&database).unwrap().contains(IFlags::SYNC));
}
