//! The last report of the sync of a collection. Pure.

use serde::{Deserialize, Serialize};
use troupe_protocol::document::{SYNC_REPORT_INTERVAL, SyncReport, SyncState};

use super::Timestamp;

/// Reports that may be missing before a sync counts as silent.
const MISSED_REPORTS_MAX: u32 = 5;

/// It has a tree of its own, because it changes often, and each change of a collection is audited.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SyncRecord {
    pub report: SyncReport,
    /// The identity of the principal that reported.
    pub reporter: String,
    pub reported_at: Timestamp,
    pub completed_at: Option<Timestamp>,
}

impl SyncRecord {
    /// Removes what tells of a person's machine and files.
    pub fn forget_paths(&mut self) {
        self.report.source.clear();
        self.report.failures.clear();
        if let Some(error) = &mut self.report.error {
            "the sync has failed".clone_into(error);
        }
    }

    pub fn into_state(self, now: Timestamp) -> SyncState {
        let silence_ms = now.unix_ms() - self.reported_at.unix_ms();
        let silence_max = SYNC_REPORT_INTERVAL * MISSED_REPORTS_MAX;
        SyncState {
            is_silent: self.report.is_watching && silence_ms > silence_max.as_millis() as i64,
            report: self.report,
            reported_at: self.reported_at,
            completed_at: self.completed_at,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_watching_sync_falls_silent() {
        for (is_watching, minutes, is_silent) in [(true, 9, false), (true, 11, true), (false, 11, false)] {
            let record = SyncRecord {
                report: SyncReport {
                    is_watching,
                    ..SyncReport::default()
                },
                reporter: String::new(),
                reported_at: Timestamp::from_unix_ms(0),
                completed_at: None,
            };
            assert_eq!(
                record
                    .into_state(Timestamp::from_unix_ms(minutes * 60_000))
                    .is_silent,
                is_silent
            );
        }
    }
}
