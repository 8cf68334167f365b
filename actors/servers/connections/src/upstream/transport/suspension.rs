//! For how long Troupe has suspended a process. That time is no evidence that the process is slow or hung.

use std::time::Duration;

use tokio::time::Instant;

#[derive(Default)]
pub(in crate::upstream) struct Suspensions {
    ended: Duration,
    current_since: Option<Instant>,
}

impl Suspensions {
    pub fn set(&mut self, is_suspended: bool) {
        self.ended = self.total();
        self.current_since = is_suspended.then(Instant::now);
    }

    /// Since the start of the process.
    pub fn total(&self) -> Duration {
        self.ended + self.current_since.map_or(Duration::ZERO, |since| since.elapsed())
    }
}
