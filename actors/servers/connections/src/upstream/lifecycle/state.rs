//! Decides when to connect, wait or stop trying. Pure: time and random numbers are parameters.
//!
//! The end of a server is not a failure of its actor. So this module decides about restarts, and not the supervisor,
//! whose restart limit would also stop other servers.

use std::time::Duration;

use tokio::time::Instant;
use troupe_protocol::retry::Backoff;

/// The pause before the first attempt after a loss; doubled for each failure in a row.
const PAUSE_MIN: Duration = Duration::from_millis(100);
/// The pause between attempts to reach a server that Troupe does not start, while calls wait for its return: an
/// attempt costs little, and the calls should continue soon.
const POLL_PAUSE: Duration = Duration::from_millis(50);
/// The pause after an attempt that failed because of a missing secret. It does not grow: nothing was started.
const SECRET_PAUSE: Duration = Duration::from_millis(500);
/// After a connection of this duration, the count of failures starts again.
const STABLE_AFTER: Duration = Duration::from_secs(10);
/// Number of attempts after a loss without a request. Later attempts wait for a request.
const UNASKED_ATTEMPTS_MAX: u32 = 10;

/// The state of a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::upstream) enum ConnectionPhase {
    /// There has been no request.
    Idle,
    /// An attempt is in progress.
    Connecting {
        attempt: u64,
    },
    Ready {
        since: Instant,
    },
    /// The next attempt is at this time or, if `asked` is set, at the first request after it.
    Waiting {
        retry_at: Instant,
        asked: bool,
    },
}

/// The next action.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::upstream) enum LifecycleAction {
    /// Connect; the result is reported with this number.
    Connect { attempt: u64 },
    /// Wait for this time, then report `retry_due` with this number.
    Retry { after: Duration, attempt: u64 },
    /// Wait for a request.
    Rest,
}

/// The state machine of the connection to one server.
#[derive(Debug)]
pub(in crate::upstream) struct Lifecycle {
    phase: ConnectionPhase,
    attempt: u64,
    failures: u32,
    lost_at: Option<Instant>,
    pause_max: Duration,
    restart_wait: Duration,
    /// Whether an attempt only connects to a server that Troupe does not start.
    polls: bool,
}

impl Lifecycle {
    /// `pause_max` limits the pause between attempts; `restart_wait` is the time for which calls wait for the return
    /// of a server that was up.
    pub fn new(pause_max: Duration, restart_wait: Duration) -> Self {
        Self {
            phase: ConnectionPhase::Idle,
            attempt: 0,
            failures: 0,
            lost_at: None,
            pause_max,
            restart_wait,
            polls: false,
        }
    }

    /// Sets whether an attempt only connects to the server, instead of starting it.
    pub fn set_polls(&mut self, polls: bool) {
        self.polls = polls;
    }

    /// Takes over a connection that outlived the actor that created it.
    pub fn adopt(&mut self, now: Instant) {
        self.phase = ConnectionPhase::Ready { since: now };
    }

    pub fn phase(&self) -> ConnectionPhase {
        self.phase
    }

    /// The number of consecutive failures.
    pub fn failures(&self) -> u32 {
        self.failures
    }

    /// The end of the time for which calls wait for the server to return.
    pub fn calls_wait_until(&self) -> Option<Instant> {
        self.lost_at.map(|lost_at| lost_at + self.restart_wait)
    }

    /// There is a request for the server.
    pub fn demanded(&mut self, now: Instant) -> Option<LifecycleAction> {
        match self.phase {
            ConnectionPhase::Idle => Some(self.connect()),
            ConnectionPhase::Waiting { retry_at, .. } if retry_at <= now => Some(self.connect()),
            ConnectionPhase::Waiting { .. }
            | ConnectionPhase::Connecting { .. }
            | ConnectionPhase::Ready { .. } => None,
        }
    }

    /// The pause before an attempt has ended.
    pub fn retry_due(&mut self, attempt: u64) -> Option<LifecycleAction> {
        let is_waiting = matches!(self.phase, ConnectionPhase::Waiting { .. });
        (is_waiting && attempt == self.attempt).then(|| self.connect())
    }

    /// An attempt has succeeded. Returns false if it is not the current one: its connection is not needed.
    pub fn connected(&mut self, attempt: u64, now: Instant) -> bool {
        let is_current = self.phase == ConnectionPhase::Connecting { attempt };
        if is_current {
            self.phase = ConnectionPhase::Ready { since: now };
            self.lost_at = None;
        }
        is_current
    }

    /// An attempt has failed; `None` if it was not the current one. `chance` is between 0 and 1.
    pub fn failed(&mut self, attempt: u64, now: Instant, chance: f64) -> Option<LifecycleAction> {
        if self.phase != (ConnectionPhase::Connecting { attempt }) {
            return None;
        }
        if !self.polls_at(now) {
            self.failures = self.failures.saturating_add(1);
        }
        Some(self.wait(now, chance))
    }

    /// An attempt failed because of a missing secret and started nothing; `None` if it was not the current one.
    pub fn lacks_secret(&mut self, attempt: u64, now: Instant) -> Option<LifecycleAction> {
        if self.phase != (ConnectionPhase::Connecting { attempt }) {
            return None;
        }
        self.lost_at = None;
        self.phase = ConnectionPhase::Waiting {
            retry_at: now + SECRET_PAUSE,
            asked: true,
        };
        Some(LifecycleAction::Rest)
    }

    /// The connection has ended by itself.
    pub fn lost(&mut self, now: Instant, chance: f64) -> Option<LifecycleAction> {
        let ConnectionPhase::Ready { since } = self.phase else {
            return None;
        };
        if now.duration_since(since) >= STABLE_AFTER {
            self.failures = 0;
        } else {
            self.failures = self.failures.saturating_add(1);
        }
        self.lost_at = Some(now);
        Some(self.wait(now, chance))
    }

    /// The server's transport has changed. Returns whether to connect at once, because there were requests.
    pub fn reconfigured(&mut self) -> Option<LifecycleAction> {
        let was_needed = self.phase != ConnectionPhase::Idle;
        self.failures = 0;
        self.lost_at = None;
        self.phase = ConnectionPhase::Idle;
        was_needed.then(|| self.connect())
    }

    fn connect(&mut self) -> LifecycleAction {
        self.attempt += 1;
        self.phase = ConnectionPhase::Connecting {
            attempt: self.attempt,
        };
        LifecycleAction::Connect {
            attempt: self.attempt,
        }
    }

    /// Whether attempts follow each other quickly, because calls wait for the return of a server that Troupe does not start.
    pub fn polls_at(&self, now: Instant) -> bool {
        self.polls && self.calls_wait_until().is_some_and(|until| now < until)
    }

    fn wait(&mut self, now: Instant, chance: f64) -> LifecycleAction {
        let (first, retries) = if self.polls_at(now) {
            (POLL_PAUSE, 0)
        } else {
            (PAUSE_MIN, self.failures)
        };
        let max = self.pause_max;
        let after = Backoff { first, max }.pause(retries, chance);
        // A server that was never up is not started again without a request.
        let asked = self.lost_at.is_none() || self.failures > UNASKED_ATTEMPTS_MAX;
        self.phase = ConnectionPhase::Waiting {
            retry_at: now + after,
            asked,
        };
        if asked {
            LifecycleAction::Rest
        } else {
            LifecycleAction::Retry {
                after,
                attempt: self.attempt,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn lifecycle() -> Lifecycle {
        Lifecycle::new(Duration::from_secs(30), Duration::from_secs(15))
    }

    fn up(lifecycle: &mut Lifecycle, now: Instant) {
        let Some(LifecycleAction::Connect { attempt }) = lifecycle.demanded(now) else {
            panic!("not connecting")
        };
        assert!(lifecycle.connected(attempt, now));
    }

    #[test]
    fn the_first_of_many_demands_connects() {
        let mut lifecycle = lifecycle();
        let now = Instant::now();
        assert_eq!(
            lifecycle.demanded(now),
            Some(LifecycleAction::Connect { attempt: 1 })
        );
        assert_eq!(lifecycle.demanded(now), None);
        assert!(!lifecycle.connected(7, now), "a stranger's attempt");
        assert!(lifecycle.connected(1, now));
        assert_eq!(lifecycle.demanded(now), None);
    }

    #[test]
    fn a_lost_server_is_restarted_unasked_and_calls_may_hope() {
        let mut lifecycle = lifecycle();
        let now = Instant::now();
        up(&mut lifecycle, now);
        let later = now + STABLE_AFTER;
        let Some(LifecycleAction::Retry { after, attempt }) = lifecycle.lost(later, 1.0) else {
            panic!("no retry")
        };
        assert_eq!(after, PAUSE_MIN);
        assert_eq!(
            lifecycle.calls_wait_until(),
            Some(later + Duration::from_secs(15))
        );
        assert_eq!(
            lifecycle.retry_due(attempt),
            Some(LifecycleAction::Connect { attempt: attempt + 1 })
        );
        assert_eq!(lifecycle.retry_due(attempt), None, "an old timer");
    }

    #[test]
    fn a_lost_server_that_others_start_is_knocked_at_often_while_calls_hope() {
        let mut lifecycle = lifecycle();
        let start = Instant::now();
        lifecycle.set_polls(true);
        up(&mut lifecycle, start);
        let mut now = start;
        let mut polls = 0;
        let mut todo = lifecycle.lost(now, 1.0);
        while let Some(LifecycleAction::Retry { after, attempt }) = todo {
            now += after;
            if now >= start + Duration::from_secs(15) {
                break;
            }
            polls += 1;
            assert_eq!(after, POLL_PAUSE);
            let Some(LifecycleAction::Connect { attempt }) = lifecycle.retry_due(attempt) else {
                panic!("not connecting")
            };
            todo = lifecycle.failed(attempt, now, 1.0);
        }
        assert!(polls > 250, "{polls}");
        assert_eq!(lifecycle.failures(), 1, "polls do not count as failed starts");
    }

    #[test]
    fn a_server_that_keeps_ending_is_restarted_ever_more_slowly_and_then_only_when_needed() {
        let mut lifecycle = lifecycle();
        let mut now = Instant::now();
        up(&mut lifecycle, now);
        let mut pauses = Vec::new();
        while let Some(LifecycleAction::Retry { after, attempt }) = lifecycle.lost(now, 1.0) {
            pauses.push(after);
            now += after;
            let Some(LifecycleAction::Connect { attempt }) = lifecycle.retry_due(attempt) else {
                panic!("not connecting")
            };
            assert!(lifecycle.connected(attempt, now));
        }
        assert_eq!(pauses.len(), UNASKED_ATTEMPTS_MAX as usize);
        assert!(pauses.is_sorted() && *pauses.last().unwrap() == Duration::from_secs(30));
        assert_eq!(lifecycle.demanded(now), None, "not before the pause is over");
        assert!(lifecycle.demanded(now + Duration::from_secs(31)).is_some());
    }

    #[test]
    fn a_server_that_was_never_up_rests_until_it_is_needed() {
        let mut lifecycle = lifecycle();
        let now = Instant::now();
        lifecycle.demanded(now);
        assert_eq!(lifecycle.failed(1, now, 0.0), Some(LifecycleAction::Rest));
        assert_eq!(lifecycle.calls_wait_until(), None);
        assert_eq!(lifecycle.failed(1, now, 0.0), None, "reported twice");
    }

    #[test]
    fn a_missing_secret_does_not_lengthen_the_pause() {
        let mut lifecycle = lifecycle();
        let mut now = Instant::now();
        for attempt in 1..20 {
            assert_eq!(
                lifecycle.demanded(now),
                Some(LifecycleAction::Connect { attempt })
            );
            assert_eq!(lifecycle.lacks_secret(attempt, now), Some(LifecycleAction::Rest));
            assert_eq!(lifecycle.lacks_secret(attempt, now), None, "reported twice");
            now += SECRET_PAUSE;
        }
        assert_eq!(lifecycle.failures(), 0);
    }

    #[test]
    fn a_changed_transport_makes_old_attempts_worthless() {
        let mut lifecycle = lifecycle();
        let now = Instant::now();
        assert_eq!(lifecycle.reconfigured(), None, "there was no request");
        lifecycle.demanded(now);
        assert_eq!(
            lifecycle.reconfigured(),
            Some(LifecycleAction::Connect { attempt: 2 })
        );
        assert!(!lifecycle.connected(1, now));
        assert_eq!(lifecycle.failed(1, now, 0.0), None);
        assert!(lifecycle.connected(2, now));
    }
}
