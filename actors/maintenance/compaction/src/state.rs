//! When a node compacts, and when it warns. Pure.

use std::time::Duration;

use troupe_protocol::api::{Remedy, Warning, WarningCode, WarningScope};
use troupe_protocol::time::Timestamp;

/// The pause after a failure is one in this many parts of the stated time: an hour of a day.
const RETRY_SHARE: u32 = 24;
const POLL_INTERVAL_MAX: Duration = Duration::from_secs(60);

pub struct CompactionSchedule {
    erase_within: Duration,
    started_at: Timestamp,
    /// When the last successful compaction began.
    pub compacted_at: Timestamp,
    /// When and why the last attempt failed.
    pub failure: Option<(Timestamp, String)>,
}

impl CompactionSchedule {
    pub fn new(erase_within: Duration, compacted_at: Timestamp, now: Timestamp) -> Self {
        Self {
            erase_within,
            started_at: now,
            compacted_at,
            failure: None,
        }
    }

    fn retry_after(&self) -> Duration {
        self.erase_within / RETRY_SHARE
    }

    /// How often the leader offers turns.
    pub fn look_every(&self) -> Duration {
        self.retry_after().min(POLL_INTERVAL_MAX)
    }

    /// Half of the time is left for the sweeps, the turns of other nodes, and retries.
    pub fn is_due(&self, now: Timestamp) -> bool {
        match &self.failure {
            Some((failed_at, _)) => between(*failed_at, now) >= self.retry_after(),
            None => between(self.compacted_at, now) >= self.erase_within / 2,
        }
    }

    pub fn warning(&self, now: Timestamp) -> Option<Warning> {
        // A node that was switched off first needs its turn.
        let is_overdue = between(self.compacted_at, now) > self.erase_within
            && between(self.started_at, now) > self.retry_after();
        let (code, text) = match &self.failure {
            Some((_, reason)) => (
                WarningCode::CompactionFailed,
                format!("the compaction failed ({reason})"),
            ),
            None if is_overdue => (
                WarningCode::CompactionOverdue,
                "the compaction is overdue (store.erase_within_ms)".to_owned(),
            ),
            None => return None,
        };
        let reason = format!("{text}, so deleted data is still on the disk");
        let remedy = Remedy::manual("Compact", "run `troupe node compact`");
        Some(Warning::new(code, WarningScope::Node, "Erasure is delayed", reason).with_remedy(remedy))
    }
}

/// In either direction, so that a clock that was set back puts nothing off.
fn between(earlier: Timestamp, later: Timestamp) -> Duration {
    Duration::from_millis(earlier.unix_ms().abs_diff(later.unix_ms()))
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY: Duration = Duration::from_hours(24);

    fn hour(hours: i64) -> Timestamp {
        Timestamp::from_unix_ms(hours * 3_600_000)
    }

    fn warning(schedule: &CompactionSchedule, hours: i64) -> Option<String> {
        schedule
            .warning(hour(hours))
            .map(|warning| warning.code.to_string())
    }

    #[test]
    fn a_node_is_due_after_half_of_the_time_and_overdue_after_all_of_it() {
        let schedule = CompactionSchedule::new(DAY, hour(100), hour(100));
        assert!(!schedule.is_due(hour(100)) && !schedule.is_due(hour(111)) && schedule.is_due(hour(112)));
        assert!(schedule.is_due(hour(50)), "the clock was set back");
        assert_eq!(warning(&schedule, 124), None);
        assert_eq!(warning(&schedule, 125).as_deref(), Some("compaction_overdue"));
    }

    #[test]
    fn a_node_that_returns_is_due_at_once_and_warns_only_without_a_turn() {
        let schedule = CompactionSchedule::new(DAY, hour(0), hour(100));
        assert!(schedule.is_due(hour(100)));
        assert_eq!(warning(&schedule, 100), None);
        assert_eq!(warning(&schedule, 102).as_deref(), Some("compaction_overdue"));
    }

    #[test]
    fn a_failure_is_a_warning_and_is_retried_after_a_pause() {
        let mut schedule = CompactionSchedule::new(DAY, hour(0), hour(0));
        schedule.failure = Some((hour(12), "the disk is full".to_owned()));
        assert_eq!(warning(&schedule, 12).as_deref(), Some("compaction_failed"));
        assert!(!schedule.is_due(hour(12)) && schedule.is_due(hour(13)));
    }
}
