//! Wakes threads that wait for a write of sled that has failed.
//!
//! If a write fails in the background, as on a full disk, sled 0.34.7 records the error but may not wake the threads that wait for the
//! write (`Log::exit_reservation`). A sync would then never return, and the store would never report the failure. Any later flush
//! finds the error and wakes these threads.

use std::io;
use std::sync::mpsc::{RecvTimeoutError, SyncSender, sync_channel};
use std::thread::{self, JoinHandle};
use std::time::Duration;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The thread that checks a database for a failed write. Dropping the watchdog ends the thread and releases the database.
pub(super) struct SledWatchdog {
    stop: SyncSender<()>,
    thread: Option<JoinHandle<()>>,
}

impl SledWatchdog {
    pub(super) fn start(database: sled::Db) -> io::Result<Self> {
        let (stop, stopped) = sync_channel(1);
        let watch = move || {
            while stopped.recv_timeout(CHECK_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                if database.context.global_error().is_err() {
                    // The woken threads report the error.
                    let _ = database.flush();
                }
            }
        };
        let thread = thread::Builder::new().name("store-watchdog".to_owned());
        let thread = Some(thread.spawn(watch)?);
        Ok(Self { stop, thread })
    }
}

impl Drop for SledWatchdog {
    fn drop(&mut self) {
        // Both fail only if the thread has ended already.
        let _ = self.stop.send(());
        let _ = self.thread.take().map(JoinHandle::join);
    }
}
