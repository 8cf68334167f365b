//! Killed with SIGKILL at any moment, everything acknowledged is there at the next start.
//!
//! The test starts itself again as a writer, which says on its standard output what was acknowledged; kills it at a random
//! moment; opens the folder and compares. Many times on the same folder.
#![allow(clippy::unwrap_used, clippy::expect_used)]

use std::collections::HashSet;
use std::io::{BufRead, BufReader, Write};
use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, sync_channel};
use std::time::{Duration, Instant};

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use tokio::sync::Semaphore;
use troupe_runtime::testkit::PATIENCE;

use crate::life_cycle::PersonalData;
use crate::*;

/// How often a test kills its writer; more often with `TROUPE_KILLS`, as in `make faults`.
pub(super) fn kills_wanted(usually: u32) -> u32 {
    let wanted = std::env::var("TROUPE_KILLS").ok();
    wanted.map_or(usually, |wanted| {
        wanted.parse().expect("TROUPE_KILLS is a number")
    })
}

const SEED: u64 = 20_261_122;
pub(super) const LANES: u64 = 4;
/// A lane removes the record that it wrote so many steps before.
const KEPT_STEPS: u64 = 40;
pub(super) const FOLDER_VARIABLE: &str = "TROUPE_STORE_KILL_FOLDER";
const STEPS_PER_COMPACTION: usize = 150;
const SIGKILL: i32 = 9;

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Entry {
    lane: u64,
    step: u64,
    padding: String,
}

impl Entry {
    /// Deterministic, so that the reader knows what the writer wrote; most are small, some in pieces, a few as large as they
    /// may be.
    fn of(lane: u64, step: u64) -> Self {
        let bytes = match (lane + step) % 97 {
            0 => RECORD_BYTES_MAX - 200,
            n @ 1..3 => usize::try_from(n * 20_000).unwrap(), // in pieces
            n => usize::try_from(n * 23).unwrap(),
        };
        Self {
            lane,
            step,
            padding: "abcdefgh".chars().cycle().take(bytes).collect(),
        }
    }

    fn blob(lane: u64, step: u64) -> Bytes {
        Bytes::from(format!("{lane}/{step} ").repeat(2000))
    }
}

fn key(lane: u64, step: u64) -> String {
    format!("{lane}/{step:09}")
}

fn has_blob(step: u64) -> bool {
    step.is_multiple_of(16)
}

struct Trees {
    entries: TypedTree<Entry>,
    /// `LANE/a` and `LANE/b` are written in one batch, the last step of the lane into each.
    pairs: TypedTree<u64>,
    store: Store,
}

impl Trees {
    fn open(folder: &Path) -> Self {
        let store = Store::open(folder).unwrap();
        Self {
            entries: store.tree("entries", 1, PersonalData::None).unwrap(),
            pairs: store.tree("pairs", 1, PersonalData::None).unwrap(),
            store,
        }
    }

    fn pair(&self, lane: u64) -> (u64, u64) {
        let half = |name| self.pairs.get(&format!("{lane}/{name}")).unwrap().unwrap_or(0);
        (half("a"), half("b"))
    }
}

/// The writer. Runs until it is killed; as a test of its own it does nothing.
#[test]
#[ignore = "started by `acknowledged_records_survive_kills`"]
fn writer() {
    write(false);
}

/// As [`writer`], while one compaction follows the other.
#[test]
#[ignore = "started by `acknowledged_records_survive_kills_during_compactions`"]
fn compacting_writer() {
    write(true);
}

fn write(compacts: bool) {
    let Some(folder) = std::env::var_os(FOLDER_VARIABLE) else {
        return;
    };
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()
        .unwrap();
    runtime.block_on(async {
        let trees = Trees::open(Path::new(&folder));
        // A number of steps includes compactions, however slow these are.
        let steps = Semaphore::new(if compacts { 0 } else { Semaphore::MAX_PERMITS });
        let lanes = futures::future::join_all((0..LANES).map(|lane| write_lane(&trees, lane, &steps)));
        if compacts {
            tokio::join!(lanes, compact_again_and_again(&trees.store, &steps));
        } else {
            lanes.await;
        }
    });
}

async fn compact_again_and_again(store: &Store, steps: &Semaphore) {
    loop {
        steps.add_permits(STEPS_PER_COMPACTION);
        store.compact().await.unwrap();
    }
}

async fn write_lane(trees: &Trees, lane: u64, steps: &Semaphore) {
    for step in trees.pair(lane).0 + 1..u64::MAX {
        steps.acquire().await.unwrap().forget();
        if has_blob(step) {
            trees.store.blobs().put(Entry::blob(lane, step)).await.unwrap();
        }
        trees
            .entries
            .put(&key(lane, step), &Entry::of(lane, step))
            .await
            .unwrap();
        if let Some(old) = step.checked_sub(KEPT_STEPS) {
            trees.entries.remove(&key(lane, old)).await.unwrap();
        }
        let halves = ["a", "b"].map(|half| Change::Put(format!("{lane}/{half}"), step));
        trees.pairs.batch(halves.into()).await.unwrap();
        let mut out = std::io::stdout().lock();
        writeln!(out, "acknowledged {lane} {step}").unwrap();
        out.flush().unwrap();
    }
}

#[test]
fn acknowledged_records_survive_kills() {
    survive_kills("tests::kill::writer", kills_wanted(40), 60_000);
}

#[test]
fn acknowledged_records_survive_kills_during_compactions() {
    let interrupted = survive_kills("tests::kill::compacting_writer", kills_wanted(12), 600_000);
    assert!(interrupted > 0, "no kill hit a compaction");
}

/// Returns how many kills interrupted a compaction.
fn survive_kills(writer: &str, kills: u32, lives_us_max: u64) -> u32 {
    let folder = tempfile::tempdir().unwrap();
    let mut random = fastrand::Rng::with_seed(SEED);
    let mut acknowledged = [0_u64; LANES as usize];
    let mut kills_while_writing = 0;
    let mut kills_while_compacting = 0;
    for round in 0..kills {
        let before = acknowledged;
        // One in four dies at some moment of its start (recovery included), the others while they write.
        let dies_early = random.u32(..4) == 0;
        let lives = Duration::from_micros(random.u64(..lives_us_max));
        run_and_kill(writer, folder.path(), dies_early, lives, &mut acknowledged);
        kills_while_compacting += u32::from(folder.path().join(crate::compaction::DRAFT_FOLDER).exists());
        kills_while_writing += u32::from(acknowledged != before);
        check(folder.path(), round, &mut acknowledged);
    }
    let steps: u64 = acknowledged.iter().sum();
    println!("{kills} kills, {kills_while_writing} while writing, {steps} steps");
    assert!(
        kills_while_writing >= kills / 2,
        "only {kills_while_writing} kills hit a writing process"
    );
    let trees = Trees::open(folder.path());
    assert_eq!(trees.store.verify().unwrap().damaged, 0);
    kills_while_compacting
}

/// Starts the writer, kills it, and notes the last acknowledged step of each lane.
fn run_and_kill(
    writer: &str,
    folder: &Path,
    dies_early: bool,
    lives: Duration,
    acknowledged: &mut [u64; LANES as usize],
) {
    let mut child = Command::new(std::env::current_exe().unwrap())
        // on one core the name of the test would come first on the line
        .args(["--exact", writer, "--ignored", "--nocapture", "--test-threads=2"])
        .env(FOLDER_VARIABLE, folder)
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let lines = whole_lines(child.stdout.take().unwrap());
    let mut seen = Vec::new();
    if !dies_early {
        let first = lines
            .recv_timeout(PATIENCE)
            .expect("the writer acknowledged nothing");
        seen.push(first);
    }
    let until = Instant::now() + lives;
    loop {
        match lines.recv_timeout(until.saturating_duration_since(Instant::now())) {
            Ok(line) => seen.push(line),
            Err(RecvTimeoutError::Timeout) => break,
            Err(RecvTimeoutError::Disconnected) => panic!("the writer ended by itself"),
        }
    }
    child.kill().unwrap();
    let status = child.wait().unwrap();
    assert_eq!(
        status.signal(),
        Some(SIGKILL),
        "the writer ended by itself: {status}"
    );
    seen.extend(lines.iter());
    for (lane, step) in seen {
        acknowledged[lane] = acknowledged[lane].max(step);
    }
}

/// The acknowledgements as they come. A line that the kill cut off counts for nothing.
fn whole_lines(output: impl std::io::Read + Send + 'static) -> Receiver<(usize, u64)> {
    let (sender, receiver) = sync_channel(1 << 16);
    std::thread::spawn(move || {
        let mut reader = BufReader::new(output);
        let mut line = String::new();
        while reader.read_line(&mut line).unwrap_or(0) > 0 {
            let whole = line
                .strip_suffix('\n')
                .and_then(|line| line.strip_prefix("acknowledged "));
            if let Some((lane, step)) = whole.and_then(|rest| rest.split_once(' ')) {
                sender
                    .send((lane.parse().unwrap(), step.parse().unwrap()))
                    .unwrap();
            }
            line.clear();
        }
    });
    receiver
}

pub(super) fn check(folder: &Path, round: u32, acknowledged: &mut [u64; LANES as usize]) {
    let trees = Trees::open(folder);
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    for lane in 0..LANES {
        let told = acknowledged[lane as usize];
        let (a, b) = trees.pair(lane);
        assert_eq!(a, b, "round {round}, lane {lane}: half a batch is there");
        assert!(
            a == told || a == told + 1,
            "round {round}, lane {lane}: step {told} was acknowledged, {a} is there"
        );
        let present: HashSet<String> = trees
            .entries
            .scan_prefix(&format!("{lane}/"))
            .map(|record| {
                let (at, entry) = record.unwrap();
                assert_eq!(entry, Entry::of(lane, entry.step));
                assert_eq!(at, key(lane, entry.step));
                at
            })
            .collect();
        let oldest = (told + 1).saturating_sub(KEPT_STEPS).max(1);
        for step in oldest + 1..=told {
            assert!(
                present.contains(&key(lane, step)),
                "round {round}, lane {lane}: acknowledged step {step} is lost"
            );
            if has_blob(step) {
                let blob = Entry::blob(lane, step);
                let kept = runtime
                    .block_on(trees.store.blobs().get(&BlobId::of(&blob)))
                    .unwrap();
                assert_eq!(
                    kept,
                    Some(blob),
                    "round {round}, lane {lane}: the blob of step {step} is lost"
                );
            }
        }
        // What was removed stays removed; the step in flight may have left one record more.
        let strays = present.len() as u64;
        assert!(
            strays <= KEPT_STEPS + 2,
            "round {round}, lane {lane}: {strays} records, removed ones came back"
        );
        acknowledged[lane as usize] = a;
    }
}
