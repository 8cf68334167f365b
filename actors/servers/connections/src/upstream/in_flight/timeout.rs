//! Timeouts of calls. A call times out when the server has sent no progress for the call's timeout (2025-11-25,
//! basic/lifecycle, "Timeouts"), and at its deadline regardless of progress.

use std::time::Duration;

use tokio::time::Instant;
use troupe_runtime::Deadline;

use super::CallTable;

impl CallTable {
    /// Resolves when the call times out, with the limit that it has reached: its timeout, or the time until its
    /// deadline.
    ///
    /// The timeout is paused while the client answers a question of the server.
    pub async fn timed_out(&self, id: u64, timeout: Option<Duration>, deadline: Deadline) -> Duration {
        let began = Instant::now();
        let deadline = deadline.instant();
        let Some(timeout) = timeout else {
            self.timers.until(deadline).await;
            return began.elapsed();
        };
        let mut until = began + timeout;
        loop {
            self.timers.until(until.min(deadline)).await;
            let now = Instant::now();
            let active_at = self.active_at(id, now).unwrap_or(began);
            if now >= deadline {
                return now - began;
            }
            if now >= active_at + timeout {
                return timeout;
            }
            until = active_at + timeout;
        }
    }

    /// Restarts the timeout of a call.
    pub fn restart_timeout(&self, id: u64) {
        if let Some(entry) = self.entries.lock().get_mut(&id) {
            entry.active_at = Instant::now();
        }
    }

    /// Time of the last progress or client answer.
    fn active_at(&self, id: u64, now: Instant) -> Option<Instant> {
        let entries = self.entries.lock();
        let entry = entries.get(&id)?;
        let questions = entry.call.questions.as_ref();
        let waited_until = questions.and_then(|questions| questions.waited_until(now));
        Some(waited_until.map_or(entry.active_at, |until| until.max(entry.active_at)))
    }
}
