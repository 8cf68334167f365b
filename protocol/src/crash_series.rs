//! The crashes of a server's process.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::time::Timestamp;

/// A crash begins a new series if the one before it is older than this.
pub const CRASH_SERIES_PAUSE_MS: i64 = 10 * 60 * 1_000;

/// The latest series of ends of a server's process that Troupe has not asked for. A pause of ten minutes ends a series.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CrashSeries {
    /// Number of crashes.
    pub count: u32,
    /// Time of the first one.
    pub first_at: Timestamp,
    /// Time of the last one.
    pub last_at: Timestamp,
    /// Total time until the next processes had started, in milliseconds.
    pub down_ms: u64,
}

impl CrashSeries {
    /// The series after a further crash.
    pub fn next(earlier: Option<Self>, now: Timestamp) -> Self {
        match earlier {
            Some(earlier) if earlier.lasts_at(now) => Self {
                count: earlier.count.saturating_add(1),
                last_at: now,
                ..earlier
            },
            _ => Self {
                count: 1,
                first_at: now,
                last_at: now,
                down_ms: 0,
            },
        }
    }

    /// Whether a crash at this time would continue the series.
    pub fn lasts_at(self, now: Timestamp) -> bool {
        now.unix_ms() - self.last_at.unix_ms() < CRASH_SERIES_PAUSE_MS
    }

    /// The time without a process that `earlier` did not have yet.
    pub fn down_ms_since(self, earlier: Option<Self>) -> u64 {
        let earlier = earlier.filter(|earlier| earlier.first_at == self.first_at);
        self.down_ms
            .saturating_sub(earlier.map_or(0, |earlier| earlier.down_ms))
    }
}
