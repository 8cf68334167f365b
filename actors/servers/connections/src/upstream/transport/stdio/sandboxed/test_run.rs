//! The files of a server in a test, which must change nothing real. Each process gets its own copies.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use troupe_outbound::TestFiles;
use troupe_runtime::blocking;
use troupe_sandbox::{LaunchRequest, WriteAccess, copy_missing};

use troupe_processes::server_files::{ServerFiles, TemporaryFolder};

/// Maximum size of an allowed path that a test copies.
const COPIED_BYTES_MAX: u64 = 256 << 20;

/// What the processes of one test share.
pub(in crate::upstream) struct TestRun {
    /// For packages that are not kept.
    pub(super) folder: TemporaryFolder,
    /// Whether the paths that the server may write are copied. Otherwise they are read-only.
    copies_paths: AtomicBool,
    has_started: AtomicBool,
}

impl TestRun {
    pub fn new(files: &ServerFiles) -> Self {
        Self {
            folder: files.unused_temporary(),
            copies_paths: AtomicBool::new(false),
            has_started: AtomicBool::new(false),
        }
    }

    /// Begins again, with copies of the paths that the server may write.
    pub fn repeat_with_copies(&self) {
        self.copies_paths.store(true, Ordering::Relaxed);
        self.has_started.store(false, Ordering::Relaxed);
    }

    /// Whether a process of the server has started, so that a failure is the server's own.
    pub fn has_started(&self) -> bool {
        self.has_started.load(Ordering::Relaxed)
    }

    pub(super) fn note_start(&self) {
        self.has_started.store(true, Ordering::Relaxed);
    }

    /// Gives a request its throwaway files. Its private folder is a temporary one.
    pub(super) async fn isolate(&self, files: &TestFiles, request: &mut LaunchRequest) -> io::Result<()> {
        if let TestFiles::CopyOf(real) = files {
            let real = real.clone();
            let private = request.private.clone();
            fs::create_dir_all(&private)?;
            blocking(move || copy_missing(&real, &private, u64::MAX, &|path| path != "tmp")).await??;
        }
        if self.copies_paths.load(Ordering::Relaxed) {
            let paths = request.allowed.allow_write.clone();
            let folder = request.private.with_file_name("allowed");
            let copies = blocking(move || copy_paths(&paths, &folder)).await??;
            request.write_access = WriteAccess::Copies(copies);
        } else if *files != TestFiles::FirstStart {
            request.write_access = WriteAccess::ReadOnly;
        }
        Ok(())
    }
}

fn copy_paths(paths: &[String], folder: &Path) -> io::Result<BTreeMap<PathBuf, PathBuf>> {
    let mut copies = BTreeMap::new();
    for (number, path) in paths.iter().enumerate() {
        // The sandbox ignores a path inside one that the server may write.
        if paths
            .iter()
            .any(|other| other != path && Path::new(path).starts_with(other))
        {
            continue;
        }
        let real = fs::canonicalize(path)?;
        let copy = folder.join(number.to_string());
        fs::create_dir_all(&copy)?;
        if real.is_dir() {
            copy_missing(&real, &copy, COPIED_BYTES_MAX, &|_| true)?;
            copies.insert(real, copy);
        } else if real.is_file()
            && let (Some(parent), Some(name)) = (real.parent(), real.file_name())
        {
            copy_missing(parent, &copy, COPIED_BYTES_MAX, &|path| path == name)?;
            copies.insert(real.clone(), copy.join(name));
        }
    }
    Ok(copies)
}
