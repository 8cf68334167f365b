//! Which windows are open.

use parking_lot::Mutex;
use std::collections::HashMap;
use std::time::Duration;
use tokio::time::Instant;
use troupe_protocol::access::WindowId;

use crate::upstream::in_flight::CallerId;

/// Further windows work, but lose their processes when these are idle.
const OPEN_WINDOWS_MAX: usize = 100_000;

/// When this node last heard of each window.
#[derive(Default)]
pub(in crate::upstream) struct OpenWindows(Mutex<HashMap<WindowId, Instant>>);

impl OpenWindows {
    pub fn touch(&self, window: WindowId) {
        let mut heard_at = self.0.lock();
        if heard_at.len() < OPEN_WINDOWS_MAX || heard_at.contains_key(&window) {
            heard_at.insert(window, Instant::now());
        }
    }

    pub fn close(&self, window: WindowId) {
        self.0.lock().remove(&window);
    }

    /// The windows that were heard of within this time. Forgets the others.
    pub fn heard_within(&self, silence_max: Duration) -> Vec<CallerId> {
        let mut heard_at = self.0.lock();
        heard_at.retain(|_, at| at.elapsed() <= silence_max);
        heard_at.keys().copied().map(CallerId::of_window).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_silent_window_is_forgotten_until_it_is_heard_again() {
        let silence_max = Duration::from_secs(600);
        let windows = OpenWindows::default();
        windows.touch(WindowId(1));
        windows.touch(WindowId(2));
        tokio::time::advance(silence_max).await;
        windows.touch(WindowId(2));
        tokio::time::advance(Duration::from_secs(1)).await;
        assert_eq!(
            windows.heard_within(silence_max),
            [CallerId::of_window(WindowId(2))]
        );
        windows.touch(WindowId(1));
        assert_eq!(windows.heard_within(silence_max).len(), 2);
    }
}
