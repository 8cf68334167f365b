//! Instants on the wall clock.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use crate::id::travels_as_string;

/// A time in UTC. In JSON, it is an RFC 3339 text with milliseconds (`2026-11-22T12:00:00.000Z`).
///
/// Callers read the current time (`jiff::Timestamp::now()`); this crate never reads the clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Timestamp(jiff::Timestamp);

impl Timestamp {
    /// The time `unix_ms` milliseconds after 1970-01-01T00:00:00Z, limited to the supported range.
    pub fn from_unix_ms(unix_ms: i64) -> Self {
        let nearest = match unix_ms {
            ..0 => jiff::Timestamp::MIN,
            0.. => jiff::Timestamp::MAX,
        };
        Self(jiff::Timestamp::from_millisecond(unix_ms).unwrap_or(nearest))
    }

    /// Milliseconds since 1970-01-01T00:00:00Z.
    pub fn unix_ms(self) -> i64 {
        self.0.as_millisecond()
    }

    /// The time `duration` later, in whole milliseconds and limited to the supported range.
    #[must_use]
    pub fn plus(self, duration: Duration) -> Self {
        let duration_ms = i64::try_from(duration.as_millis()).unwrap_or(i64::MAX);
        Self::from_unix_ms(self.unix_ms().saturating_add(duration_ms))
    }

    /// The same for an earlier time.
    #[must_use]
    pub fn minus(self, duration: Duration) -> Self {
        let duration_ms = i64::try_from(duration.as_millis()).unwrap_or(i64::MAX);
        Self::from_unix_ms(self.unix_ms().saturating_sub(duration_ms))
    }

    /// The day in UTC, such as `2026-11-22`.
    pub fn day(self) -> String {
        self.0.strftime("%F").to_string()
    }

    /// The time as a value of the library jiff.
    pub fn as_jiff(self) -> jiff::Timestamp {
        self.0
    }
}

impl From<jiff::Timestamp> for Timestamp {
    /// Rounds to milliseconds, so that a time stays equal after serialization.
    fn from(timestamp: jiff::Timestamp) -> Self {
        Self::from_unix_ms(timestamp.as_millisecond())
    }
}

impl fmt::Display for Timestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:.3}", self.0)
    }
}

/// The text is not an RFC 3339 time.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("invalid time {0:?} (expected RFC 3339, such as 2026-11-22T12:00:00Z)")]
pub struct InvalidTimestamp(pub String);

impl FromStr for Timestamp {
    type Err = InvalidTimestamp;
    fn from_str(text: &str) -> Result<Self, InvalidTimestamp> {
        text.parse()
            .map(Self)
            .map_err(|_| InvalidTimestamp(text.chars().take(80).collect()))
    }
}

use serde::{Deserialize, Deserializer, Serialize, Serializer};
travels_as_string!(Timestamp);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_later_time_stays_in_the_supported_range() {
        let time = Timestamp::from_unix_ms(5);
        assert_eq!(time.plus(Duration::from_secs(2)).unix_ms(), 2_005);
        assert_eq!(time.plus(Duration::MAX), Timestamp::from_unix_ms(i64::MAX));
    }
}
