//! When and by whom a connection was used. A server may keep state for an MCP session between two calls, so its process or
//! connection lives as long as the session.

use std::collections::HashSet;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::millis;
use crate::upstream::in_flight::CallerId;

pub(in crate::upstream) struct ConnectionActivity {
    /// The other times count from here.
    created_at: Instant,
    last_used_ms: AtomicU64,
    /// As `last_used_ms`, without health checks and lists; 0 for never.
    last_called_ms: AtomicU64,
    callers: Mutex<HashSet<CallerId>>,
    /// The last caller, or 0. The next call is usually from the same caller, and needs no lock.
    last_caller: AtomicU64,
}

impl ConnectionActivity {
    pub fn new() -> Self {
        Self {
            created_at: Instant::now(),
            last_used_ms: AtomicU64::new(0),
            last_called_ms: AtomicU64::new(0),
            callers: Mutex::default(),
            last_caller: AtomicU64::new(0),
        }
    }

    pub fn age(&self) -> Duration {
        self.created_at.elapsed()
    }

    /// Records that the connection is in use.
    pub fn touch(&self) {
        self.last_used_ms.store(millis(self.age()), Ordering::Relaxed);
    }

    /// Records that the last use was a call.
    pub fn note_call(&self) {
        let used_ms = self.last_used_ms.load(Ordering::Relaxed);
        self.last_called_ms.store(used_ms.max(1), Ordering::Relaxed);
    }

    pub fn since_last_use(&self) -> Duration {
        self.since(self.last_used_ms.load(Ordering::Relaxed))
    }

    pub fn since_last_call(&self) -> Option<Duration> {
        let called_ms = self.last_called_ms.load(Ordering::Relaxed);
        (called_ms > 0).then(|| self.since(called_ms))
    }

    fn since(&self, at_ms: u64) -> Duration {
        self.age().saturating_sub(Duration::from_millis(at_ms))
    }

    pub fn note_caller(&self, caller: CallerId) {
        if self.last_caller.swap(caller.0, Ordering::Relaxed) != caller.0 {
            self.callers.lock().insert(caller);
        }
    }

    /// Whether one of these open sessions is a user. Removes all others.
    pub fn is_used_by(&self, open_sessions: &HashSet<CallerId>) -> bool {
        let mut callers = self.callers.lock();
        self.last_caller.store(0, Ordering::Relaxed);
        callers.retain(|caller| open_sessions.contains(caller));
        !callers.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_connection_is_in_use_until_its_last_session_ends() {
        let activity = ConnectionActivity::new();
        let [first, second, third] = [1, 2, 3].map(CallerId);
        for caller in [first, second, first] {
            activity.note_caller(caller);
        }
        assert!(!activity.is_used_by(&HashSet::from([third])));
        activity.note_caller(first);
        assert!(activity.is_used_by(&HashSet::from([first, third])));
        assert!(!activity.is_used_by(&HashSet::new()));
    }
}
