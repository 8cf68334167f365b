//! The users of a connection. A server may keep state for an MCP session between two calls, so its process or
//! connection lives as long as the session.

use std::collections::HashSet;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;

use crate::upstream::call::calls::CallerId;

#[derive(Default)]
pub(super) struct Users {
    callers: Mutex<HashSet<CallerId>>,
    /// The last caller, or 0. The next call is usually from the same caller, and needs no lock.
    last: AtomicU64,
}

impl Users {
    pub fn note(&self, caller: CallerId) {
        if self.last.swap(caller.0, Ordering::Relaxed) != caller.0 {
            self.callers.lock().insert(caller);
        }
    }

    /// Whether one of these open sessions is a user. Removes all others.
    pub fn any_of(&self, open_sessions: &HashSet<CallerId>) -> bool {
        let mut callers = self.callers.lock();
        self.last.store(0, Ordering::Relaxed);
        callers.retain(|caller| open_sessions.contains(caller));
        !callers.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_connection_is_in_use_until_its_last_session_ends() {
        let users = Users::default();
        let [first, second, third] = [1, 2, 3].map(CallerId);
        for caller in [first, second, first] {
            users.note(caller);
        }
        assert!(!users.any_of(&HashSet::from([third])));
        users.note(first);
        assert!(users.any_of(&HashSet::from([first, third])));
        assert!(!users.any_of(&HashSet::new()));
    }
}
