//! When a token is renewed. Decides; reads no clock.

use std::time::Duration;

use tokio::time::Instant;
use troupe_protocol::retry::Backoff;

/// Maximum time before its expiry at which a token is renewed. A short-lived token is renewed after three quarters of
/// its lifetime.
const RENEW_BEFORE_MAX: Duration = Duration::from_secs(60);
/// Minimum time between two renewals, for tokens with a lifetime of seconds and for calls that were rejected with the
/// previous token.
const BETWEEN_RENEWALS_MIN: Duration = Duration::from_secs(10);
/// Pauses after failed renewals. rmcp does not pass on the headers of a refusal, so `Retry-After` is unknown.
const BACKOFF: Backoff = Backoff {
    first: Duration::from_secs(15),
    max: Duration::from_secs(300),
};
/// Interval at which the vault is checked for another login when this one cannot be renewed.
const POLL_INTERVAL: Duration = Duration::from_secs(30);
/// Assumed lifetime of a token without an expiry: it is valid until the server rejects it.
const FOR_LONG: Duration = Duration::from_secs(24 * 3_600);
/// Number of nodes with different renewal times; all further nodes share the last one.
pub(super) const TURNS_MAX: u32 = 5;

/// The lifetime of a token.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct TokenValidity {
    /// The total lifetime.
    pub lifetime: Duration,
    /// The remaining lifetime.
    pub remaining: Duration,
}

impl TokenValidity {
    /// Time until the node with this turn renews the token. The first turn is 0; later ones follow, so that they find
    /// the new token.
    pub fn until_renewal(self, turn: u32) -> Duration {
        let first = RENEW_BEFORE_MAX.min(self.lifetime / 4);
        let before = first - first * turn.min(TURNS_MAX) / 8;
        self.remaining.saturating_sub(before)
    }
}

/// Renewal attempts for one login.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct RenewalHistory {
    /// The login and token that the attempts are about.
    pub login: LoginId,
    renewed_at: Option<Instant>,
    /// The end of the pause after the last failure, and the number of failures.
    failed: Option<(Instant, u32)>,
    /// The authorization server refuses further renewals.
    is_refused: bool,
    /// The last failure was an outage.
    has_outage: bool,
}

/// Identifies a login and one of its tokens.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct LoginId {
    /// The same for all tokens of one login.
    pub lineage: u64,
    /// In seconds since 1970.
    pub received_at_s: u64,
}

impl RenewalHistory {
    /// The history of a new login.
    pub fn of(login: LoginId) -> Self {
        Self {
            login,
            ..Self::default()
        }
    }

    pub fn renewed(&mut self, login: LoginId, now: Instant) {
        *self = Self {
            renewed_at: Some(now),
            ..Self::of(login)
        };
    }

    /// `chance` is a random number from 0 to 1.
    pub fn failed(&mut self, now: Instant, chance: f64) {
        let failures = self.failed.map_or(0, |(_, failures)| failures);
        self.failed = Some((now + BACKOFF.pause(failures, chance), failures.saturating_add(1)));
        self.has_outage = false;
    }

    /// As [`Self::failed`], because the authorization server is unavailable.
    pub fn failed_in_outage(&mut self, now: Instant, chance: f64) {
        self.failed(now, chance);
        self.has_outage = true;
    }

    /// Whether the renewal waits for the end of an outage.
    pub fn waits_for_outage(&self) -> bool {
        self.has_outage && self.has_failed()
    }

    /// Records that the login cannot be renewed.
    pub fn refused(&mut self) {
        self.is_refused = true;
    }

    /// Whether a failed renewal will be repeated.
    pub fn has_failed(&self) -> bool {
        self.failed.is_some() && !self.is_refused
    }

    /// Time until a renewal is allowed; `None` if it would fail.
    pub fn until_allowed(&self, now: Instant) -> Option<Duration> {
        if self.is_refused {
            return None;
        }
        let after_renewal = self.renewed_at.map(|at| at + BETWEEN_RENEWALS_MIN);
        let after_failure = self.failed.map(|(until, _)| until);
        let earliest = after_renewal.max(after_failure);
        Some(earliest.map_or(Duration::ZERO, |at| at.saturating_duration_since(now)))
    }

    /// Time until the next action.
    pub fn pause(&self, validity: Option<TokenValidity>, turn: u32, now: Instant) -> Duration {
        let Some(until_allowed) = self.until_allowed(now) else {
            return POLL_INTERVAL;
        };
        if self.has_failed() {
            return until_allowed;
        }
        let until_due = validity.map_or(FOR_LONG, |validity| validity.until_renewal(turn));
        until_due.max(until_allowed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn s(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    fn fresh(lifetime_s: u64) -> Option<TokenValidity> {
        Some(TokenValidity {
            lifetime: s(lifetime_s),
            remaining: s(lifetime_s),
        })
    }

    #[test]
    fn a_token_is_renewed_a_minute_before_it_ends_or_when_three_quarters_are_over() {
        let now = Instant::now();
        let history = RenewalHistory::default();
        assert_eq!(history.pause(fresh(3_600), 0, now), s(3_540));
        assert_eq!(history.pause(fresh(40), 0, now), s(30));
        assert_eq!(history.pause(None, 0, now), FOR_LONG);
    }

    #[test]
    fn nodes_renew_one_after_the_other() {
        let until = |turn| {
            TokenValidity {
                lifetime: s(3_600),
                remaining: s(3_600),
            }
            .until_renewal(turn)
        };
        assert!((0..TURNS_MAX).all(|turn| until(turn + 1) > until(turn)));
        assert!(until(1_000) < s(3_600));
    }

    #[test]
    fn a_token_that_lives_for_seconds_is_not_renewed_all_the_time() {
        let now = Instant::now();
        let mut history = RenewalHistory::default();
        history.renewed(LoginId::default(), now);
        assert_eq!(history.pause(fresh(1), 0, now), BETWEEN_RENEWALS_MIN);
        assert_eq!(history.until_allowed(now + s(4)), Some(s(6)));
        assert_eq!(history.until_allowed(now + s(11)), Some(s(0)));
    }

    #[test]
    fn failures_are_followed_by_longer_and_longer_pauses() {
        let now = Instant::now();
        let mut history = RenewalHistory::default();
        let mut pauses = Vec::new();
        for _ in 0..40 {
            history.failed(now, 1.0);
            pauses.push(history.pause(fresh(0), 0, now).as_secs());
        }
        assert_eq!(pauses[..6], [15, 30, 60, 120, 240, 300]);
        assert_eq!(pauses.last(), Some(&300));
        history.failed(now, 0.0);
        assert_eq!(history.until_allowed(now), Some(s(150)), "jitter");
        history.renewed(LoginId::default(), now);
        assert!(!history.has_failed());
    }

    #[test]
    fn what_can_never_succeed_is_not_tried() {
        let now = Instant::now();
        let mut history = RenewalHistory::default();
        history.failed(now, 1.0);
        history.refused();
        assert_eq!(history.until_allowed(now + s(100_000)), None);
        assert!(!history.has_failed());
        assert_eq!(history.pause(fresh(3_600), 0, now), POLL_INTERVAL);
    }
}
