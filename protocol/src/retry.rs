//! When a failed attempt is repeated: exponential backoff with jitter, and never sooner than `Retry-After` says. Callers supply
//! the time and the random numbers, and decide which failures are worth another attempt.

use std::time::{Duration, SystemTime};

use http::HeaderMap;
use http::header::RETRY_AFTER;

/// The longest requested pause that [`Backoff`] observes, so that one wrong header cannot silence a client for good.
pub const REQUESTED_MAX: Duration = Duration::from_secs(3_600);

/// Pauses that double with each failure. Each is shortened by up to half at random, so that clients which failed together do not
/// return together.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Backoff {
    /// The longest pause after the first failure.
    pub first: Duration,
    /// The longest pause of all.
    pub max: Duration,
}

impl Backoff {
    /// The pause after a failure that follows so many retries. `chance` is a random number from 0 to 1.
    pub fn pause(self, retries: u32, chance: f64) -> Duration {
        let factor = 1_u32.checked_shl(retries).unwrap_or(u32::MAX);
        let doubled = self.first.saturating_mul(factor).min(self.max);
        doubled.mul_f64(0.5 + chance / 2.0)
    }

    /// As [`Self::pause`], and at least as long as the other side has `requested`.
    pub fn pause_at_least(self, requested: Option<Duration>, retries: u32, chance: f64) -> Duration {
        let jittered = requested.map(|requested| requested.min(REQUESTED_MAX) + self.first.mul_f64(chance));
        self.pause(retries, chance).max(jittered.unwrap_or_default())
    }
}

/// The pause that a response requests with `Retry-After`, as seconds or as a date (RFC 9110, section 10.2.3).
pub fn retry_after(headers: &HeaderMap, now: SystemTime) -> Option<Duration> {
    // Azure sends this header, which is more exact.
    let exact = headers
        .get("retry-after-ms")
        .and_then(|value| value.to_str().ok());
    if let Some(milliseconds) = exact.and_then(|value| value.trim().parse::<u32>().ok()) {
        return Some(Duration::from_millis(milliseconds.into()));
    }
    let value = headers.get(RETRY_AFTER)?.to_str().ok()?.trim();
    if let Ok(seconds) = value.parse::<u32>() {
        return Some(Duration::from_secs(seconds.into()));
    }
    let at = jiff::fmt::rfc2822::parse(value).ok()?.timestamp();
    SystemTime::try_from(at).ok()?.duration_since(now).ok()
}

#[cfg(test)]
mod tests {
    use http::HeaderValue;

    use super::*;

    const fn s(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    const BACKOFF: Backoff = Backoff {
        first: s(2),
        max: s(60),
    };

    #[test]
    fn pauses_double_up_to_the_limit_and_differ_by_half() {
        let range = |retries| [0.0, 1.0].map(|chance| BACKOFF.pause(retries, chance));
        assert_eq!(range(0), [s(1), s(2)]);
        assert_eq!(range(3), [s(8), s(16)]);
        assert_eq!(range(5), [s(30), s(60)]);
        assert_eq!(range(u32::MAX), [s(30), s(60)]);
    }

    #[test]
    fn a_requested_pause_is_a_minimum_with_jitter_above() {
        let range =
            |requested, retries| [0.0, 1.0].map(|chance| BACKOFF.pause_at_least(requested, retries, chance));
        assert_eq!(range(None, 0), [s(1), s(2)]);
        assert_eq!(range(Some(s(90)), 0), [s(90), s(92)]);
        assert_eq!(range(Some(s(1)), 3), [s(8), s(16)]);
        assert_eq!(range(Some(Duration::MAX), 0)[0], REQUESTED_MAX);
    }

    #[test]
    fn retry_after_is_seconds_or_a_date() {
        let now = SystemTime::UNIX_EPOCH + s(1_000_000_000);
        let read = |value| {
            let headers = HeaderMap::from_iter([(RETRY_AFTER, HeaderValue::from_static(value))]);
            retry_after(&headers, now)
        };
        assert_eq!(read(" 7"), Some(s(7)));
        assert_eq!(read("Sun, 09 Sep 2001 01:47:10 GMT"), Some(s(30)));
        for without_effect in ["Sun, 09 Sep 2001 01:00:00 GMT", "soon", "-1", ""] {
            assert_eq!(read(without_effect), None, "{without_effect}");
        }
    }

    #[test]
    fn a_pause_in_milliseconds_counts_first() {
        let mut headers = HeaderMap::new();
        headers.insert(RETRY_AFTER, 2.into());
        headers.insert("retry-after-ms", 1_200.into());
        assert_eq!(
            retry_after(&headers, SystemTime::UNIX_EPOCH),
            Some(Duration::from_millis(1_200))
        );
    }
}
