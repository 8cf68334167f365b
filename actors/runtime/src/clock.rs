//! The time of day. Durations use `tokio::time::Instant` instead, which never jumps and which tests can pause.

use troupe_protocol::time::Timestamp;

/// The time in whole milliseconds, as records and messages have it.
pub fn now() -> Timestamp {
    precise().into()
}

/// Milliseconds since 1970.
pub fn unix_ms() -> i64 {
    precise().as_millisecond()
}

/// Seconds since 1970.
pub fn unix_s() -> i64 {
    precise().as_second()
}

/// The time with the system's full precision.
#[expect(clippy::disallowed_methods, reason = "the clock of a node")]
pub fn precise() -> jiff::Timestamp {
    jiff::Timestamp::now()
}
