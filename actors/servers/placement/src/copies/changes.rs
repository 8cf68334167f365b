//! Whether a home has changes that an answer must wait for, without reading its files. All of this blocks.

use std::collections::HashSet;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::archive::{HomeListing, stamp_of};
use super::chunks::HomeScan;
use super::watch::{EventCounts, FolderWatch, FolderWatcher};

/// No file that is changed from now on gets an earlier time. That clock advances in ticks.
#[cfg(target_os = "linux")]
pub(crate) fn file_clock() -> SystemTime {
    let now = rustix::time::clock_gettime(rustix::time::ClockId::RealtimeCoarse);
    SystemTime::UNIX_EPOCH + std::time::Duration::try_from(now).unwrap_or_default()
}

#[cfg(not(target_os = "linux"))]
pub(crate) fn file_clock() -> SystemTime {
    SystemTime::now()
}

/// Follows a home while its processes get calls.
pub(crate) struct ChangeTracker {
    root: PathBuf,
    home: String,
    /// Within the folder of all homes. No answer waits for them.
    cache_folders: Vec<PathBuf>,
    bytes_max: u64,
    watch: FolderWatch,
    baseline: Mutex<Option<Arc<HomeBaseline>>>,
}

/// A state of the home that needs no copy.
#[derive(Clone)]
pub(crate) struct HomeBaseline {
    /// Present if an equal stamp proves that nothing has changed.
    stamp: Option<u64>,
    /// The same for the events before the listing.
    events: Option<EventCounts>,
    /// The files that a write through memory would change.
    inodes: HashSet<u64>,
    /// For a state that was not copied: it may have the writes of calls that began before this.
    uncopied_at: Option<Instant>,
}

impl ChangeTracker {
    /// `cache_folders` are relative to the `HOME` of the processes.
    pub fn new(
        watcher: &Arc<FolderWatcher>,
        root: PathBuf,
        home: &str,
        cache_folders: &[String],
        bytes_max: u64,
    ) -> Self {
        let within = Path::new(home).join("home");
        Self {
            root,
            home: home.to_owned(),
            cache_folders: cache_folders.iter().map(|folder| within.join(folder)).collect(),
            bytes_max,
            watch: FolderWatch::new(watcher),
            baseline: Mutex::default(),
        }
    }

    fn is_cache(&self, path: &Path) -> bool {
        self.cache_folders.iter().any(|folder| path.starts_with(folder))
    }

    pub fn events(&self) -> Option<EventCounts> {
        self.watch.counts()
    }

    /// Lists the home, and watches its folders from then on.
    pub fn list(&self) -> io::Result<HomeListing> {
        HomeListing::of_paths(
            &self.root,
            vec![PathBuf::from(&self.home)],
            self.bytes_max,
            |folder| {
                if !self.is_cache(folder) {
                    self.watch.add(&self.root.join(folder));
                }
            },
        )
    }

    /// Without the caches.
    pub fn stamp_of(&self, listing: &HomeListing) -> u64 {
        stamp_of(listing.entries.iter().filter(|entry| !self.is_cache(&entry.path)))
    }

    /// `events` are those before the listing.
    pub fn baseline_of(&self, scan: &HomeScan<'_>, events: Option<EventCounts>) -> HomeBaseline {
        let entries = || {
            scan.listing
                .entries
                .iter()
                .filter(|entry| !self.is_cache(&entry.path))
        };
        let files = entries().filter(|entry| entry.may_keep_mapped_data());
        let inodes: HashSet<u64> = files.map(|entry| entry.metadata.ino()).collect();
        let is_whole = scan.listing.bytes <= self.bytes_max && entries().next().is_some();
        let is_reliable = is_whole && entries().all(|entry| scan.shows_changes(entry));
        HomeBaseline {
            stamp: is_reliable.then(|| stamp_of(entries())),
            events: if is_whole && inodes.is_disjoint(scan.mapped_inodes) {
                events
            } else {
                None
            },
            inodes,
            uncopied_at: None,
        }
    }

    fn present_baseline(&self, mapped_inodes: &HashSet<u64>) -> io::Result<HomeBaseline> {
        let events = self.events();
        let listed_at = file_clock();
        let scan = HomeScan {
            listing: &self.list()?,
            listed_at,
            mapped_inodes,
        };
        Ok(self.baseline_of(&scan, events))
    }

    pub fn has_baseline(&self) -> bool {
        self.baseline.lock().is_some()
    }

    /// Before the first call: what the home has now is no write of a later call.
    pub fn begin(&self, mapped_inodes: &HashSet<u64>) -> io::Result<()> {
        let mut baseline = self.present_baseline(mapped_inodes)?;
        baseline.uncopied_at = Some(Instant::now());
        self.baseline.lock().get_or_insert_with(|| Arc::new(baseline));
        Ok(())
    }

    /// The second node has this state.
    pub fn note_copied(&self, baseline: &Arc<HomeBaseline>) {
        *self.baseline.lock() = Some(Arc::clone(baseline));
    }

    /// Whether a call that has just ended may have changed the home.
    pub fn has_changed(&self, call_began: Instant, mapped_inodes: &HashSet<u64>) -> bool {
        let Some(before) = self.baseline.lock().clone() else {
            return true;
        };
        if before.uncopied_at > Some(call_began) || !before.inodes.is_disjoint(mapped_inodes) {
            return true;
        }
        match before.events.zip(self.events()) {
            Some((before, now)) if before == now => return false,
            Some((before, now)) if before.changes != now.changes => return true,
            _ => {}
        }
        let Ok(mut now) = self.present_baseline(mapped_inodes) else {
            return true;
        };
        if now.stamp.is_none() || now.stamp != before.stamp {
            return true;
        }
        now.uncopied_at = before.uncopied_at;
        if let Some(known) = self
            .baseline
            .lock()
            .as_mut()
            .filter(|known| Arc::ptr_eq(known, &before))
        {
            *known = Arc::new(now);
        }
        false
    }

    /// Whether this state has the files of the baseline. A call may have removed what it had written.
    pub fn is_unchanged_in(&self, now: &HomeBaseline, call_began: Instant) -> bool {
        let baseline = self.baseline.lock();
        let before = baseline
            .as_ref()
            .filter(|before| before.uncopied_at <= Some(call_began));
        now.stamp.is_some() && before.is_some_and(|before| before.stamp == now.stamp)
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::fs::{self, File};
    use std::time::Duration;

    use super::*;

    type Work = fn(&Path);

    #[expect(
        clippy::disallowed_methods,
        reason = "the clock of file times cannot be paused"
    )]
    fn tracked_home(watcher: &Arc<FolderWatcher>) -> (tempfile::TempDir, PathBuf, ChangeTracker) {
        let root = tempfile::tempdir().unwrap();
        let home = root.path().join("1-ada/home");
        for file in ["deep/er/notes", ".cache/page", "../tmp/scratch"] {
            fs::create_dir_all(home.join(file).parent().unwrap()).unwrap();
            fs::write(home.join(file), "text").unwrap();
        }
        std::thread::sleep(Duration::from_millis(25));
        let caches = [".cache".to_owned()];
        let tracker = ChangeTracker::new(watcher, root.path().to_owned(), "1-ada", &caches, u64::MAX);
        tracker.begin(&HashSet::new()).unwrap();
        (root, home, tracker)
    }

    #[test]
    fn each_kind_of_write_is_a_change_with_and_without_notices() {
        let cases: [(&str, Work, bool); 8] = [
            (
                "same size",
                |home| fs::write(home.join("deep/er/notes"), "next").unwrap(),
                true,
            ),
            (
                "removal",
                |home| fs::remove_file(home.join("deep/er/notes")).unwrap(),
                true,
            ),
            (
                "renaming",
                |home| fs::rename(home.join("deep/er"), home.join("er")).unwrap(),
                true,
            ),
            (
                "folder",
                |home| fs::create_dir(home.join("deep/er/new")).unwrap(),
                true,
            ),
            (
                "reading",
                |home| drop(fs::read(home.join("deep/er/notes")).unwrap()),
                false,
            ),
            (
                "opening",
                |home| {
                    drop(
                        File::options()
                            .write(true)
                            .open(home.join("deep/er/notes"))
                            .unwrap(),
                    )
                },
                false,
            ),
            (
                "cache",
                |home| fs::write(home.join(".cache/other"), "page").unwrap(),
                false,
            ),
            (
                "temporary",
                |home| fs::write(home.join("../tmp/scratch"), "more").unwrap(),
                false,
            ),
        ];
        let watcher = Arc::default();
        for (case, work, is_change) in cases {
            for has_notices in [true, false] {
                let (root, home, tracker) = tracked_home(&watcher);
                if !has_notices {
                    FolderWatch::new(&watcher).add(&root.path().join("1-ada"));
                }
                assert_eq!(tracker.events().is_some(), has_notices);
                let began = Instant::now();
                work(&home);
                assert_eq!(
                    tracker.has_changed(began, &HashSet::new()),
                    is_change,
                    "{case}, {has_notices}"
                );
            }
        }
    }

    #[test]
    fn a_mapped_file_and_a_call_from_before_the_baseline_may_have_changed_the_home() {
        let earlier = Instant::now();
        let (_root, home, tracker) = tracked_home(&Arc::default());
        let mapped = HashSet::from([fs::metadata(home.join("deep/er/notes")).unwrap().ino()]);
        assert!(tracker.has_changed(earlier, &HashSet::new()));
        assert!(tracker.has_changed(Instant::now(), &mapped));
        assert!(!tracker.has_changed(Instant::now(), &HashSet::new()));
    }
}
