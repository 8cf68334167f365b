//! The last report of the sync of a collection, and what stays of earlier ones. Pure.

use serde::{Deserialize, Serialize};
use troupe_protocol::document::{PICTURE_DIGEST_CHARS, SYNC_REPORT_INTERVAL, SyncReport, SyncState};

use super::Timestamp;
use crate::error::SYNC_REPORT_BYTES_MAX;

/// Reports that may be missing before a sync counts as silent.
const MISSED_REPORTS_MAX: u32 = 5;
/// A digest with its quotes and comma.
const STORED_DIGEST_BYTES: usize = PICTURE_DIGEST_CHARS + 3;

/// It has a tree of its own, because it changes often, and each change of a collection is audited.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SyncRecord {
    pub report: SyncReport,
    /// The identity of the principal that reported.
    pub reporter: String,
    /// The identity that first reported this source, if it is another one. The path may tell of that person, too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_reporter: Option<String>,
    pub reported_at: Timestamp,
    pub completed_at: Option<Timestamp>,
    /// Whether the sync is unfinished, and the one before it has failed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub follows_failure: bool,
    /// Whether a person has dismissed the warning about this failure.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_dismissed: bool,
    /// As many as fit beside the report.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pictures_without_text: Vec<String>,
}

impl SyncRecord {
    /// The record after the first report.
    pub fn first(report: SyncReport, reporter: String, now: Timestamp) -> Self {
        let mut record = Self::default().after_report(report, reporter, now);
        record.completed_at = record.report.is_complete().then_some(now);
        record
    }

    /// The record after a further report.
    pub fn after_report(self, mut report: SyncReport, reporter: String, now: Timestamp) -> Self {
        let completed_at = if report.is_complete() {
            Some(now)
        } else {
            self.last_complete_sync()
        };
        let follows_failure = report.is_unfinished && self.is_stale(now);
        let is_dismissed = self.is_dismissed && !report.is_complete() && self.is_repeated_by(&report);
        let first_reporter = self.first_reporter.unwrap_or(self.reporter);
        let is_inherited = report.source == self.report.source
            && ![reporter.as_str(), ""].contains(&first_reporter.as_str());
        let mut pictures = report
            .pictures_without_text
            .take()
            .unwrap_or(self.pictures_without_text);
        pictures.retain(|digest| is_digest(digest));
        let report_bytes = serde_json::json!(report).to_string().len();
        pictures.truncate(SYNC_REPORT_BYTES_MAX.saturating_sub(report_bytes) / STORED_DIGEST_BYTES);
        Self {
            report,
            reporter,
            first_reporter: is_inherited.then_some(first_reporter),
            reported_at: now,
            completed_at,
            follows_failure,
            is_dismissed,
            pictures_without_text: pictures,
        }
    }

    /// The identities of whom the paths may tell.
    pub fn reporters(&self) -> impl Iterator<Item = &String> {
        std::iter::once(&self.reporter).chain(&self.first_reporter)
    }

    pub fn forget_reporters(&mut self) {
        self.reporter.clear();
        self.first_reporter = None;
        self.forget_paths();
    }

    /// Removes what tells of a person's machine and files.
    pub fn forget_paths(&mut self) {
        self.report.source.clear();
        self.report.failures.clear();
        self.pictures_without_text.clear();
        if let Some(error) = &mut self.report.error {
            "the sync has failed".clone_into(error);
        }
    }

    pub fn into_state(self, now: Timestamp) -> SyncState {
        SyncState {
            is_silent: self.report.is_watching && self.is_overdue(now),
            is_stale: self.is_stale(now),
            completed_at: self.last_complete_sync(),
            report: self.report,
            reported_at: self.reported_at,
        }
    }

    pub fn is_stale(&self, now: Timestamp) -> bool {
        self.report.has_failed() || self.follows_failure || self.is_overdue(now)
    }

    /// A sync that watches or is still at work repeats its report, unless it has been killed.
    fn is_overdue(&self, now: Timestamp) -> bool {
        let due_at = self.reported_at.plus(SYNC_REPORT_INTERVAL * MISSED_REPORTS_MAX);
        (self.report.is_watching || self.report.is_unfinished) && now > due_at
    }

    /// Release 0.5 has stored no time for a sync with a file that cannot be read.
    fn last_complete_sync(&self) -> Option<Timestamp> {
        if self.report.is_complete() {
            Some(self.reported_at)
        } else {
            self.completed_at
        }
    }

    /// A watching sync reports its failure every minute, which is no further failure.
    fn is_repeated_by(&self, report: &SyncReport) -> bool {
        self.report.is_watching
            && report.is_watching
            && self.report.error == report.error
            && self.report.stuck_files() == report.stuck_files()
    }
}

fn is_digest(text: &str) -> bool {
    text.len() == PICTURE_DIGEST_CHARS && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn minute(number: i64) -> Timestamp {
        Timestamp::from_unix_ms(number * 60_000)
    }

    fn first_record(report: SyncReport) -> SyncRecord {
        SyncRecord::first(report, String::new(), minute(0))
    }

    fn failure(is_watching: bool) -> SyncReport {
        SyncReport {
            is_watching,
            error: Some("the folder cannot be read".to_owned()),
            ..SyncReport::default()
        }
    }

    #[test]
    fn only_a_watching_sync_falls_silent() {
        for (is_watching, minutes, is_silent) in [(true, 9, false), (true, 11, true), (false, 11, false)] {
            let record = first_record(SyncReport {
                is_watching,
                ..SyncReport::default()
            });
            let state = record.into_state(minute(minutes));
            assert_eq!([state.is_silent, state.is_stale], [is_silent; 2]);
        }
    }

    #[test]
    fn a_killed_sync_is_stale_until_another_one_is_complete() {
        let unfinished = SyncReport {
            is_unfinished: true,
            ..SyncReport::default()
        };
        let complete = first_record(SyncReport::default());
        let killed = complete.after_report(unfinished.clone(), String::new(), minute(1));
        assert!(!killed.is_stale(minute(10)) && killed.is_stale(minute(12)));
        let restarted = killed.after_report(unfinished, String::new(), minute(20));
        let state = restarted.clone().into_state(minute(20));
        assert!(state.is_stale && state.completed_at == Some(minute(0)));
        let finished = restarted.after_report(SyncReport::default(), String::new(), minute(21));
        assert!(!finished.is_stale(minute(1_000)));
    }

    #[test]
    fn a_dismissal_outlasts_only_the_repeated_report_of_a_watching_sync() {
        for is_watching in [false, true] {
            let mut record = first_record(failure(is_watching));
            record.is_dismissed = true;
            let record = record.after_report(failure(is_watching), String::new(), minute(1));
            assert_eq!(record.is_dismissed, is_watching);
            let complete = SyncReport {
                is_watching,
                ..SyncReport::default()
            };
            assert!(
                !record
                    .after_report(complete, String::new(), minute(2))
                    .is_dismissed
            );
        }
    }

    #[test]
    fn pictures_outlast_a_failure_and_fit_into_the_record() {
        let digests = (0..10_000).map(|number| format!("{number:016x}")).collect();
        let record = first_record(SyncReport {
            pictures_without_text: Some(digests),
            ..SyncReport::default()
        });
        let record = record.after_report(failure(false), String::new(), minute(1));
        assert!(record.pictures_without_text.len() > 4_000);
        assert!(serde_json::json!(record).to_string().len() < troupe_store::RECORD_BYTES_MAX);
    }

    #[test]
    fn a_source_keeps_its_first_reporter_until_it_changes() {
        let report = |source: &str| SyncReport {
            source: source.to_owned(),
            ..SyncReport::default()
        };
        let mut record = SyncRecord::first(report("/home/a"), "a".to_owned(), minute(0));
        for (source, reporter, expected) in [
            ("/home/a", "b", &["b", "a"][..]),
            ("/home/a", "c", &["c", "a"]),
            ("/home/c", "c", &["c"]),
        ] {
            record = record.after_report(report(source), reporter.to_owned(), minute(1));
            assert_eq!(record.reporters().collect::<Vec<_>>(), expected);
        }
    }
}
