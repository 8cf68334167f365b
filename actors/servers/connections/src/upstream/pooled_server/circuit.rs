//! A circuit breaker for each server. After repeated failures it opens: calls are rejected for a while, then one call
//! at a time tests the server. Pure: callers pass the time.
//!
//! Only transport failures count. Any response, also an error, shows that the server works. A timeout shows nothing,
//! because tools may take as long as they need. For a working server, a call costs two atomic reads; only failures
//! take a lock.

use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;

use crate::upstream::failure::TransportFailure;

/// Consecutive failures that open the circuit.
const FAILURES_IN_A_ROW_MAX: u32 = 5;
/// Calls that start within this time of a failure and fail too count as the same failure: connections of one process
/// end one after the other.
const SAME_EVENT: Duration = Duration::from_millis(250);
/// Time for which the circuit stays open: the first time, and at most. Each failed test doubles it.
const OPEN_FOR: Duration = Duration::from_secs(1);
const OPEN_FOR_MAX: Duration = Duration::from_secs(30);
/// Successful tests that close the circuit.
const TRIALS: u32 = 3;
/// Time after which another call may test the server, though the last test has not ended.
const TRIAL_TAKES_MAX: Duration = Duration::from_secs(5);
/// Suggested retry time for calls that are rejected while another call tests the server.
const TRIED_AGAIN_AFTER: Duration = Duration::from_millis(500);

/// What the outcome of a call shows about the server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::upstream) enum CallOutcome {
    /// The server responded, possibly with an error.
    Works,
    /// The connection failed during the call.
    Fails,
    /// The outcome says nothing about the server, for example because the caller cancelled the call.
    Nothing,
}

impl CallOutcome {
    /// Classifies a failure.
    pub fn of(failure: &TransportFailure) -> Self {
        match failure {
            // Responses of a proxy that cannot reach the server.
            TransportFailure::Lost(_)
            | TransportFailure::Refused {
                status: 502..=504, ..
            } => Self::Fails,
            // The server responds, though not correctly.
            TransportFailure::Refused { .. }
            | TransportFailure::TooLarge(_)
            | TransportFailure::Dropped
            | TransportFailure::Protocol(_)
            | TransportFailure::NeedsLogin
            | TransportFailure::NeedsScopes(_) => Self::Works,
            // Failed connections have their own back-off.
            TransportFailure::NotSent(_) | TransportFailure::Overloaded(_) => Self::Nothing,
        }
    }
}

/// Change of the circuit's state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::upstream) enum CircuitTransition {
    /// Calls are rejected for a while.
    Opened,
    /// Calls are sent as usual.
    Closed,
}

/// The circuit breaker of one server.
#[derive(Debug, Default)]
pub(in crate::upstream) struct CircuitBreaker {
    /// End of the open state, in milliseconds since the connection was created; 0 while the circuit is closed.
    open_until_ms: AtomicU64,
    /// Start of the current test plus one, in milliseconds; 0 without a test.
    tried_since_ms: AtomicU64,
    failures_in_a_row: AtomicU32,
    failing: Mutex<FailureStreak>,
}

#[derive(Debug, Default)]
struct FailureStreak {
    /// Time of the last counted failure. Calls that were in flight then, or started shortly after, and fail too
    /// belong to the same failure: the end of a process ends all its calls.
    last_at: Option<Duration>,
    /// How often the circuit has opened since it was last closed.
    opened: u32,
    succeeded: u32,
}

/// Permission to make a call. Dropping it without [`CallPermit::record`] records no outcome.
#[derive(Debug)]
pub(in crate::upstream) struct CallPermit<'a> {
    circuit: &'a CircuitBreaker,
    entered_at: Duration,
    /// The value of `tried_since_ms` if this call tests the server.
    trial: Option<u64>,
}

impl CircuitBreaker {
    /// Returns the permit for a call, or the time until the next attempt.
    pub fn enter(&self, now: Duration) -> Result<CallPermit<'_>, Duration> {
        let open_until = Duration::from_millis(self.open_until_ms.load(Ordering::Acquire));
        if open_until.is_zero() {
            return Ok(self.permit(now, None));
        }
        if now < open_until {
            return Err(open_until - now);
        }
        let since = self.tried_since_ms.load(Ordering::Acquire);
        if since != 0 && now < Duration::from_millis(since) + TRIAL_TAKES_MAX {
            return Err(TRIED_AGAIN_AFTER);
        }
        let trial = as_ms(now).saturating_add(1);
        let begun = self
            .tried_since_ms
            .compare_exchange(since, trial, Ordering::AcqRel, Ordering::Acquire);
        match begun {
            Ok(_) => Ok(self.permit(now, Some(trial))),
            Err(_) => Err(TRIED_AGAIN_AFTER),
        }
    }

    fn permit(&self, entered_at: Duration, trial: Option<u64>) -> CallPermit<'_> {
        CallPermit {
            circuit: self,
            entered_at,
            trial,
        }
    }

    /// Whether the circuit is open, or a call is testing the server.
    pub fn is_open(&self) -> bool {
        self.open_until_ms.load(Ordering::Acquire) != 0
    }

    /// Closes the circuit, because the server was replaced.
    pub fn reset(&self) {
        let mut failing = self.failing.lock();
        self.close(&mut failing);
    }

    fn close(&self, failing: &mut FailureStreak) {
        *failing = FailureStreak::default();
        self.failures_in_a_row.store(0, Ordering::Relaxed);
        self.open_until_ms.store(0, Ordering::Release);
    }

    fn failed(&self, permit: &CallPermit<'_>, now: Duration) -> Option<CircuitTransition> {
        let mut failing = self.failing.lock();
        let is_known = failing
            .last_at
            .is_some_and(|last_at| permit.entered_at < last_at + SAME_EVENT);
        if is_known && permit.trial.is_none() {
            return None;
        }
        failing.last_at = Some(now);
        let in_a_row = self.failures_in_a_row.fetch_add(1, Ordering::Relaxed) + 1;
        let was_open = self.is_open();
        let is_trial = was_open && permit.trial.is_some();
        if !is_trial && (was_open || in_a_row < FAILURES_IN_A_ROW_MAX) {
            return None;
        }
        failing.succeeded = 0;
        let open_for = (OPEN_FOR * (1 << failing.opened.min(8))).min(OPEN_FOR_MAX);
        failing.opened = failing.opened.saturating_add(1);
        self.open_until_ms
            .store(as_ms(now + open_for).max(1), Ordering::Release);
        (!was_open).then_some(CircuitTransition::Opened)
    }

    fn succeeded(&self, is_trial: bool) -> Option<CircuitTransition> {
        if self.failures_in_a_row.load(Ordering::Relaxed) != 0 {
            self.failures_in_a_row.store(0, Ordering::Relaxed);
        }
        if !is_trial || !self.is_open() {
            return None;
        }
        let mut failing = self.failing.lock();
        failing.succeeded += 1;
        if failing.succeeded < TRIALS {
            return None;
        }
        self.close(&mut failing);
        Some(CircuitTransition::Closed)
    }
}

impl CallPermit<'_> {
    /// Records the outcome of the call. Returns the change of the circuit's state, if there is one.
    pub fn record(self, outcome: CallOutcome, now: Duration) -> Option<CircuitTransition> {
        match outcome {
            CallOutcome::Works => self.circuit.succeeded(self.trial.is_some()),
            CallOutcome::Fails => self.circuit.failed(&self, now),
            CallOutcome::Nothing => None,
        }
    }
}

impl Drop for CallPermit<'_> {
    fn drop(&mut self) {
        if let Some(trial) = self.trial {
            // Another call may have started a test meanwhile.
            let _ =
                self.circuit
                    .tried_since_ms
                    .compare_exchange(trial, 0, Ordering::AcqRel, Ordering::Relaxed);
        }
    }
}

fn as_ms(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    const fn s(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    fn call(circuit: &CircuitBreaker, outcome: CallOutcome, now: Duration) -> Option<CircuitTransition> {
        circuit.enter(now).unwrap().record(outcome, now)
    }

    /// A circuit that opened at second 10 for one second.
    fn opened() -> CircuitBreaker {
        let circuit = CircuitBreaker::default();
        for second in 1..u64::from(FAILURES_IN_A_ROW_MAX) {
            assert_eq!(call(&circuit, CallOutcome::Fails, s(second)), None);
        }
        assert_eq!(
            call(&circuit, CallOutcome::Fails, s(10)),
            Some(CircuitTransition::Opened)
        );
        circuit
    }

    #[test]
    fn repeated_failures_open_the_circuit_and_single_calls_test_the_server() {
        let circuit = opened();
        assert_eq!(circuit.enter(s(10)).unwrap_err(), s(1));
        let trial = circuit.enter(s(11)).unwrap();
        assert_eq!(
            circuit.enter(s(11)).unwrap_err(),
            TRIED_AGAIN_AFTER,
            "one at a time"
        );
        assert_eq!(
            trial.record(CallOutcome::Fails, s(13)),
            None,
            "the circuit is still open"
        );
        assert_eq!(circuit.enter(s(13)).unwrap_err(), s(2), "twice as long");
        for _ in 1..TRIALS {
            assert_eq!(call(&circuit, CallOutcome::Works, s(17)), None);
            assert!(circuit.is_open());
        }
        assert_eq!(
            call(&circuit, CallOutcome::Works, s(17)),
            Some(CircuitTransition::Closed)
        );
        assert!(!circuit.is_open());
        assert_eq!(
            call(&circuit, CallOutcome::Fails, s(18)),
            None,
            "the count starts again"
        );
    }

    #[test]
    fn a_test_without_an_outcome_allows_another() {
        let circuit = opened();
        drop(circuit.enter(s(12)).unwrap());
        call(&circuit, CallOutcome::Nothing, s(12));
        let slow = circuit.enter(s(12)).unwrap();
        let next = circuit.enter(s(12) + TRIAL_TAKES_MAX + s(1)).unwrap();
        drop(slow);
        assert!(circuit.enter(s(18)).is_err(), "the second test is still running");
        drop(next);
        assert!(circuit.enter(s(18)).is_ok());
        circuit.reset();
        assert!(!circuit.is_open());
    }

    #[test]
    fn each_failed_test_doubles_the_open_time_up_to_a_limit() {
        let circuit = opened();
        let mut now = s(11);
        let mut pauses = Vec::new();
        for _ in 0..20 {
            call(&circuit, CallOutcome::Fails, now);
            let pause = circuit.enter(now).unwrap_err();
            pauses.push(pause);
            now += pause;
        }
        assert!(pauses.is_sorted());
        assert_eq!(pauses.last(), Some(&OPEN_FOR_MAX));
    }

    #[test]
    fn failures_at_the_same_time_count_once_and_a_success_resets_the_count() {
        let circuit = CircuitBreaker::default();
        let together: Vec<CallPermit<'_>> = (0..20).map(|_| circuit.enter(s(1)).unwrap()).collect();
        for permit in together {
            assert_eq!(permit.record(CallOutcome::Fails, s(2)), None);
        }
        for _ in 0..20 {
            assert_eq!(call(&circuit, CallOutcome::Fails, s(2) + SAME_EVENT / 2), None);
        }
        for _ in 0..40 {
            assert_eq!(call(&circuit, CallOutcome::Fails, s(3)), None);
            call(&circuit, CallOutcome::Works, s(3));
        }
    }

    #[test]
    fn only_transport_failures_count() {
        let refused = |status| TransportFailure::Refused {
            retry_after: None,
            status,
            body: String::new(),
        };
        assert_eq!(CallOutcome::of(&refused(404)), CallOutcome::Works);
        assert_eq!(CallOutcome::of(&refused(500)), CallOutcome::Works);
        assert_eq!(CallOutcome::of(&refused(502)), CallOutcome::Fails);
        assert_eq!(
            CallOutcome::of(&TransportFailure::Lost("the connection was closed".into())),
            CallOutcome::Fails
        );
        assert_eq!(
            CallOutcome::of(&TransportFailure::NotSent("the connection was closed".into())),
            CallOutcome::Nothing
        );
    }
}
