//! Power cuts, for tests: what a disk may hold after one, at any moment of a process that really ran.
//!
//! A killed process leaves the kernel's page cache behind; a power cut does not. So a process runs with a small library
//! (`record.c`, compiled here with `cc`) that records every change to its files and every sync. From that record
//! [`Recording::cuts`] builds the folders that power cuts may leave: everything that was synced, and of the rest
//!
//! - any subset of the 4 KiB pages, each with any of its later contents, and any of the later file sizes;
//! - the new, renamed and removed names up to some moment, as journaling filesystems keep them in order.
//!
//! The database's file is synchronous there, as on the filesystems that a node should use: of it a power cut takes nothing but the
//! write under way. With `TROUPE_POWER_UNSYNCED` it is not, which shows what other filesystems may lose.
//!
//! What the process writes to its standard output is part of the record: so it is known what it had acknowledged.
#![allow(clippy::unwrap_used, clippy::expect_used)]

mod disk;

use std::fs::{self, File};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use tempfile::TempDir;

use disk::{Change, Disk};

/// How many cuts a test makes of a recording; more with `TROUPE_POWER_CUTS`.
pub fn cuts_wanted(usually: usize) -> usize {
    let wanted = std::env::var("TROUPE_POWER_CUTS").ok();
    wanted.map_or(usually, |wanted| {
        wanted.parse().expect("TROUPE_POWER_CUTS is a number")
    })
}

/// The seed of the cuts; another one with `TROUPE_POWER_SEED`.
pub fn seed() -> u64 {
    let seed = std::env::var("TROUPE_POWER_SEED").ok();
    seed.map_or(20_261_222, |seed| {
        seed.parse().expect("TROUPE_POWER_SEED is a number")
    })
}

const UNSYNCED_VARIABLE: &str = "TROUPE_POWER_UNSYNCED";

/// In a recorded process, whether the database's file counts as synchronous.
pub(crate) fn recorded_file_is_synchronous() -> Option<bool> {
    let is_recorded = std::env::var_os("TROUPE_RECORD_FILE").is_some();
    is_recorded.then(|| std::env::var_os(UNSYNCED_VARIABLE).is_none())
}

/// What a process did to the files of a folder.
pub struct Recording {
    /// The folder's content before.
    before: Disk,
    changes: Vec<Change>,
    /// The inode of the process's standard output.
    output: u64,
}

impl Recording {
    /// Runs a test of this program that is ignored otherwise, with `variable` set to `folder`, until it has written so many
    /// lines; then kills it.
    pub fn of(folder: &Path, test: &str, variable: &str, lines: usize) -> Self {
        const TIMEOUT: Duration = Duration::from_secs(120);
        let before = Disk::read(folder);
        let tools = tempfile::tempdir().unwrap();
        let library = recorder(tools.path());
        let record = folder.with_extension("record");
        let output = folder.with_extension("output");
        let written = File::create(&output).unwrap();
        let inode = written.metadata().unwrap().ino();
        let mut child = Command::new(std::env::current_exe().unwrap())
            // on one core the name of the test would come first on the line
            .args(["--exact", test, "--ignored", "--nocapture", "--test-threads=2"])
            .env(variable, folder)
            .env("LD_PRELOAD", library)
            .env("TROUPE_RECORD_FOLDER", folder)
            .env("TROUPE_RECORD_FILE", &record)
            .stdout(written)
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        let began = Instant::now();
        while fs::read(&output)
            .unwrap()
            .iter()
            .filter(|byte| **byte == b'\n')
            .count()
            < lines
        {
            assert_eq!(child.try_wait().unwrap(), None, "{test} ended by itself");
            assert!(
                began.elapsed() < TIMEOUT,
                "{test} did not write {lines} lines in {TIMEOUT:?}"
            );
            std::thread::park_timeout(Duration::from_millis(5));
        }
        child.kill().unwrap();
        child.wait().unwrap();
        let changes = Change::read_all(&fs::read(&record).unwrap());
        fs::remove_file(record).unwrap();
        fs::remove_file(output).unwrap();
        Self {
            before,
            changes,
            output: inode,
        }
    }

    /// Cuts the power at so many random moments. `check` is given the number of the cut, the folder that is left, and what
    /// the process had written to its standard output.
    pub fn cuts(self, cuts: usize, seed: u64, mut check: impl FnMut(usize, TempDir, &str)) {
        let Self {
            before: mut disk,
            changes,
            output,
        } = self;
        if std::env::var_os(UNSYNCED_VARIABLE).is_none() {
            disk.write_synchronously("store/db");
        }
        let mut random = fastrand::Rng::with_seed(seed);
        let mut moments: Vec<usize> = (0..cuts).map(|_| random.usize(..=changes.len())).collect();
        moments.sort_unstable();
        let mut moments = moments.into_iter().enumerate().peekable();
        let mut said = Vec::new();
        for done in 0..=changes.len() {
            while let Some((number, _)) = moments.next_if(|(_, moment)| *moment == done) {
                let left = tempfile::tempdir().unwrap();
                disk.cut_power(left.path(), changes.get(done), &mut random);
                check(number, left, &String::from_utf8_lossy(&said));
            }
            match changes.get(done) {
                Some(Change::Write { inode, data, .. }) if *inode == output => said.extend_from_slice(data),
                Some(change) => disk.apply(change),
                None => {}
            }
        }
    }
}

/// Compiles the library that records.
fn recorder(folder: &Path) -> PathBuf {
    let source = folder.join("record.c");
    let library = folder.join("record.so");
    fs::write(&source, include_str!("record.c")).unwrap();
    let compiled = Command::new("cc")
        .args(["-shared", "-fPIC", "-O1", "-o"])
        .args([&library, &source])
        .output()
        .expect("cc runs: it links Rust programs too");
    assert!(
        compiled.status.success(),
        "record.c: {}",
        String::from_utf8_lossy(&compiled.stderr)
    );
    library
}
