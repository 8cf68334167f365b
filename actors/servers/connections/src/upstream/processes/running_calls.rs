//! The calls that the processes of one private home work on, so that a copy of the home can find a moment between them.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Instant;

#[derive(Default)]
pub struct RunningCalls {
    state: Mutex<RunningState>,
    changed: Notify,
}

#[derive(Default)]
struct RunningState {
    /// When each running call began, the oldest first.
    began: Vec<Instant>,
    admission: Admission,
}

#[derive(Default, Clone, Copy, PartialEq, Eq)]
enum Admission {
    #[default]
    Open,
    /// Becomes `Held` when the last running call ends.
    OpenUntilIdle,
    Held,
}

/// A call that runs until this is dropped.
pub(in crate::upstream) struct RunningCall<'a> {
    calls: &'a RunningCalls,
    pub began: Instant,
}

/// New calls wait until this is dropped.
pub struct HeldCalls<'a>(&'a RunningCalls);

impl RunningCalls {
    /// Waits while calls are held.
    pub(in crate::upstream) async fn begin(&self) -> RunningCall<'_> {
        loop {
            let changed = self.changed.notified();
            if let Some(call) = self.try_begin() {
                return call;
            }
            changed.await;
        }
    }

    fn try_begin(&self) -> Option<RunningCall<'_>> {
        let mut state = self.state.lock();
        if state.admission == Admission::Held {
            return None;
        }
        let began = Instant::now();
        state.began.push(began);
        Some(RunningCall { calls: self, began })
    }

    /// Waits up to `wait` for a moment without calls, and holds new calls from then on. Short calls may overlap for ever, so if all
    /// running calls are short, new ones then wait up to `hold` for their end. A slow call holds up nobody. Only one task at a time may
    /// use this.
    pub async fn hold_when_idle(&self, wait: Duration, hold: Duration) -> Option<HeldCalls<'_>> {
        let held = HeldCalls(self);
        let waiting_since = Instant::now();
        self.admit(Admission::OpenUntilIdle);
        if tokio::time::timeout(wait, self.idle()).await.is_ok() {
            return Some(held);
        }
        let oldest = self.state.lock().began.first().copied();
        if oldest.is_some_and(|began| began <= waiting_since || began.elapsed() > hold) {
            return None;
        }
        self.admit(Admission::Held);
        tokio::time::timeout(hold, self.idle()).await.ok()?;
        Some(held)
    }

    pub fn is_idle(&self) -> bool {
        self.state.lock().began.is_empty()
    }

    fn admit(&self, admission: Admission) {
        let mut state = self.state.lock();
        state.admission = admission;
        if admission == Admission::OpenUntilIdle && state.began.is_empty() {
            state.admission = Admission::Held;
        }
    }

    async fn idle(&self) {
        loop {
            let changed = self.changed.notified();
            if self.is_idle() {
                return;
            }
            changed.await;
        }
    }
}

impl Drop for RunningCall<'_> {
    fn drop(&mut self) {
        let mut state = self.calls.state.lock();
        if let Some(at) = state.began.iter().position(|began| *began == self.began) {
            state.began.remove(at);
        }
        if state.began.is_empty() && state.admission != Admission::Open {
            state.admission = Admission::Held;
            self.calls.changed.notify_waiters();
        }
    }
}

impl Drop for HeldCalls<'_> {
    fn drop(&mut self) {
        self.0.admit(Admission::Open);
        self.0.changed.notify_waiters();
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;
    use tokio::time::sleep;

    use super::*;

    const WAIT: Duration = Duration::from_secs(1);
    const HOLD: Duration = Duration::from_millis(100);

    /// Makes one call after the other for two seconds. Returns the longest wait before one.
    async fn call_steadily(calls: &RunningCalls, each_ms: u64) -> Duration {
        let mut longest = Duration::ZERO;
        for _ in 0..2_000 / each_ms {
            let asked = Instant::now();
            let _call = calls.begin().await;
            longest = longest.max(asked.elapsed());
            sleep(Duration::from_millis(each_ms)).await;
        }
        longest
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_call_holds_up_nobody() {
        let calls = RunningCalls::default();
        let _slow = calls.begin().await;
        let (held, waited) = tokio::join!(calls.hold_when_idle(WAIT, HOLD), call_steadily(&calls, 10));
        assert!(held.is_none());
        assert_eq!(waited, Duration::ZERO);
    }

    #[tokio::test(start_paused = true)]
    async fn the_moment_between_two_calls_is_found() {
        let calls = RunningCalls::default();
        let copying = async {
            let _held = calls.hold_when_idle(WAIT, HOLD).await.unwrap();
            assert!(calls.begin().now_or_never().is_none());
        };
        tokio::join!(biased; call_steadily(&calls, 400), copying);
    }

    #[tokio::test(start_paused = true)]
    async fn overlapping_short_calls_are_held_briefly() {
        let calls = RunningCalls::default();
        let copying = async { calls.hold_when_idle(WAIT, HOLD).await.is_some() };
        let later = async {
            sleep(Duration::from_millis(15)).await;
            call_steadily(&calls, 30).await
        };
        let (first, second, was_held) = tokio::join!(biased; call_steadily(&calls, 30), later, copying);
        assert!(was_held);
        assert!((Duration::from_millis(1)..=HOLD).contains(&first.max(second)));
    }
}
