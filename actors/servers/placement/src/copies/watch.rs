//! Counts the changes in folders with inotify, so that a call which has written nothing needs no listing. Linux queues a notice within
//! the system call that causes it, so the counts include all that a process did before its answer. Other systems give no counts.

use std::collections::HashMap;
use std::os::fd::OwnedFd;
use std::path::Path;
use std::sync::Arc;

use parking_lot::Mutex;

/// Leaves the system's limit to other programs of the node's account.
const FOLDERS_MAX: usize = 32_768;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct EventCounts {
    pub changes: u64,
    /// Of files that were open for writing. They may have been changed through memory, or only read.
    pub closings: u64,
}

/// `None` once an event may have been missed for good.
type SharedCounts = Arc<Mutex<Option<EventCounts>>>;

/// The one inotify instance of a node, of which an account has few.
#[derive(Default)]
pub(crate) struct FolderWatcher(Mutex<WatchedFolders>);

#[derive(Default)]
#[cfg_attr(not(target_os = "linux"), expect(dead_code))]
struct WatchedFolders {
    instance: Option<OwnedFd>,
    by_descriptor: HashMap<i32, SharedCounts>,
}

/// Some folders, which are watched until this is dropped.
pub(crate) struct FolderWatch {
    watcher: Arc<FolderWatcher>,
    counts: SharedCounts,
}

impl FolderWatch {
    pub fn new(watcher: &Arc<FolderWatcher>) -> Self {
        Self {
            watcher: Arc::clone(watcher),
            counts: Arc::new(Mutex::new(Some(EventCounts::default()))),
        }
    }

    /// Watches the entries of a folder, but not those of its folders.
    pub fn add(&self, folder: &Path) {
        let mut watched = self.watcher.0.lock();
        let has_room = watched.by_descriptor.len() < FOLDERS_MAX;
        if self.counts.lock().is_some() && !(has_room && watched.add(folder, &self.counts)) {
            *self.counts.lock() = None;
            watched.remove(&self.counts);
        }
    }

    pub fn counts(&self) -> Option<EventCounts> {
        self.watcher.0.lock().read_events();
        *self.counts.lock()
    }
}

impl Drop for FolderWatch {
    fn drop(&mut self) {
        self.watcher.0.lock().remove(&self.counts);
    }
}

#[cfg(target_os = "linux")]
mod linux {
    use std::mem::MaybeUninit;

    use rustix::fs::inotify::{self, CreateFlags, ReadFlags, WatchFlags};
    use rustix::io::Errno;

    use super::{Arc, Path, SharedCounts, WatchedFolders};

    const EVENTS: WatchFlags = WatchFlags::ALL_EVENTS
        .difference(WatchFlags::ACCESS)
        .difference(WatchFlags::OPEN)
        .difference(WatchFlags::CLOSE_NOWRITE);

    impl WatchedFolders {
        /// Returns whether no change of the folder will be missed.
        pub(super) fn add(&mut self, folder: &Path, counts: &SharedCounts) -> bool {
            if self.instance.is_none() {
                self.instance = inotify::init(CreateFlags::CLOEXEC | CreateFlags::NONBLOCK).ok();
            }
            let Some(instance) = &self.instance else {
                return false;
            };
            match inotify::add_watch(
                instance,
                folder,
                EVENTS | WatchFlags::ONLYDIR | WatchFlags::DONT_FOLLOW,
            ) {
                Ok(descriptor) => {
                    let former = self.by_descriptor.insert(descriptor, Arc::clone(counts));
                    if let Some(former) = former.filter(|former| !Arc::ptr_eq(former, counts)) {
                        *former.lock() = None;
                    }
                    true
                }
                // Its parent has the event.
                Err(Errno::NOENT | Errno::NOTDIR) => true,
                Err(_) => false,
            }
        }

        pub(super) fn remove(&mut self, counts: &SharedCounts) {
            let own = self
                .by_descriptor
                .extract_if(|_, other| Arc::ptr_eq(other, counts));
            for (descriptor, _) in own {
                if let Some(instance) = &self.instance {
                    // Its folder may be gone.
                    let _ = inotify::remove_watch(instance, descriptor);
                }
            }
        }

        pub(super) fn read_events(&mut self) {
            let Some(instance) = &self.instance else {
                return;
            };
            let count = |counts: &SharedCounts, is_change: bool| {
                if let Some(counts) = &mut *counts.lock() {
                    counts.changes += u64::from(is_change);
                    counts.closings += u64::from(!is_change);
                }
            };
            let mut buffer = [MaybeUninit::uninit(); 4_096];
            let mut reader = inotify::Reader::new(instance, &mut buffer);
            while let Ok(event) = reader.next() {
                if event.events().contains(ReadFlags::QUEUE_OVERFLOW) {
                    // Only a listing tells which homes the lost events were about.
                    self.by_descriptor
                        .values()
                        .for_each(|counts| count(counts, false));
                } else if event.events().contains(ReadFlags::IGNORED) {
                    self.by_descriptor.remove(&event.wd());
                } else if let Some(counts) = self.by_descriptor.get(&event.wd()) {
                    count(counts, !event.events().contains(ReadFlags::CLOSE_WRITE));
                }
            }
        }
    }
}

#[cfg(not(target_os = "linux"))]
#[expect(clippy::unused_self)]
impl WatchedFolders {
    fn add(&mut self, _: &Path, _: &SharedCounts) -> bool {
        false
    }

    fn remove(&mut self, _: &SharedCounts) {}

    fn read_events(&mut self) {}
}
