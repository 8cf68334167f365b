//! A running digest of the applied entries. It detects diverged states on nodes whose logs look alike.
//!
//! The digest of an entry continues the digest of the entry before, so one number stands for the whole
//! history. It covers the position of each entry, the random IDs of its requests, and their outcomes. It is
//! part of the replicated state, and begins at the entry with which the cluster reaches
//! [`ClusterFormat::V2`]: 0.1 nodes do not continue it. CRC-32 finds accidents, not forgeries.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};
use troupe_protocol::cluster::ClusterFormat;

use super::command::{RequestId, WriteOutcome};
use super::machine::number;
use super::raft::LogId;

/// Entries whose digests are kept for comparison.
const RECENT_MAX: usize = 4_096;

/// The digest up to an entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct LogDigest {
    /// The number of the entry.
    pub(super) entry: u64,
    pub(super) crc32: u32,
}

/// How the digest of another node compares with this node's.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum DigestComparison {
    Same,
    Different,
    /// This node has not applied that entry yet, or too long ago.
    Unknown,
}

/// The digests of the entries that were applied last.
#[derive(Debug, Default)]
pub(super) struct RecentDigests {
    recent: VecDeque<LogDigest>,
}

impl RecentDigests {
    /// Continues from the replicated state. A record of an earlier entry was left by a 0.1 node and does not count.
    pub(super) fn load(record: Option<LogDigest>, applied: u64, format: ClusterFormat) -> Self {
        let current = record.filter(|record| record.entry == applied && format >= ClusterFormat::V2);
        Self {
            recent: current.into_iter().collect(),
        }
    }

    /// The digest up to the last applied entry; nothing below [`ClusterFormat::V2`].
    pub(super) fn latest(&self) -> Option<LogDigest> {
        self.recent.back().copied()
    }

    /// An entry was applied, after which the cluster has this format.
    pub(super) fn applied<'a>(
        &mut self,
        entry: &LogId,
        outcomes: impl IntoIterator<Item = (RequestId, &'a WriteOutcome)>,
        format: ClusterFormat,
    ) {
        if format < ClusterFormat::V2 {
            self.recent.clear();
            return;
        }
        let before = self.latest().map_or(0, |latest| latest.crc32);
        let mut crc32 = crc32fast::Hasher::new_with_initial(before);
        crc32.update(&entry.index.to_le_bytes());
        crc32.update(&entry.leader_id.term.to_le_bytes());
        crc32.update(&entry.leader_id.node_id.0.as_ulid().0.to_le_bytes());
        for (request, outcome) in outcomes {
            crc32.update(&request.0.to_le_bytes());
            crc32.update(&[kind_of(outcome)]);
        }
        if self.recent.len() >= RECENT_MAX {
            self.recent.pop_front();
        }
        self.recent.push_back(LogDigest {
            entry: number(Some(entry)),
            crc32: crc32.finalize(),
        });
    }

    /// Compares with the digest of another node.
    pub(super) fn compare(&self, theirs: LogDigest) -> DigestComparison {
        let first = self.recent.front().map_or(u64::MAX, |first| first.entry);
        let offset = theirs.entry.checked_sub(first).map(usize::try_from);
        match offset.and_then(|offset| self.recent.get(offset.ok()?)) {
            Some(own) if *own == theirs => DigestComparison::Same,
            Some(_) => DigestComparison::Different,
            None => DigestComparison::Unknown,
        }
    }
}

fn kind_of(outcome: &WriteOutcome) -> u8 {
    match outcome {
        WriteOutcome::Applied => 0,
        WriteOutcome::Conflict { .. } => 1,
        WriteOutcome::Refused(_) => 2,
        WriteOutcome::TooOld => 3,
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::super::raft::RaftNode;
    use super::*;

    fn log_id(index: u64) -> LogId {
        LogId::new(openraft::CommittedLeaderId::new(1, RaftNode::default()), index)
    }

    fn apply(digests: &mut RecentDigests, index: u64, request: u64) {
        let outcome = WriteOutcome::Applied;
        digests.applied(
            &log_id(index),
            [(RequestId(request), &outcome)],
            ClusterFormat::V2,
        );
    }

    #[test]
    fn one_different_entry_changes_all_later_digests() {
        let mut own = RecentDigests::default();
        let mut other = RecentDigests::default();
        for index in 0..10 {
            apply(&mut own, index, 100 + index);
            apply(&mut other, index, if index == 4 { 7 } else { 100 + index });
        }
        let compared: Vec<DigestComparison> =
            other.recent.iter().map(|theirs| own.compare(*theirs)).collect();
        assert_eq!(compared[..4], [DigestComparison::Same; 4]);
        assert_eq!(compared[4..], [DigestComparison::Different; 6]);
    }

    #[test]
    fn another_outcome_changes_the_digest() {
        let mut own = RecentDigests::default();
        let mut other = RecentDigests::default();
        apply(&mut own, 0, 1);
        other.applied(
            &log_id(0),
            [(RequestId(1), &WriteOutcome::TooOld)],
            ClusterFormat::V2,
        );
        assert_eq!(own.compare(other.latest().unwrap()), DigestComparison::Different);
    }

    #[test]
    fn a_bounded_number_of_digests_can_be_compared() {
        let mut digests = RecentDigests::default();
        for index in 0..RECENT_MAX as u64 + 5 {
            apply(&mut digests, index, index);
        }
        let digest = |entry| LogDigest { entry, crc32: 0 };
        assert_eq!(digests.compare(digest(5)), DigestComparison::Unknown);
        assert_eq!(digests.compare(digest(6)), DigestComparison::Different);
        assert_eq!(
            digests.compare(digest(RECENT_MAX as u64 + 6)),
            DigestComparison::Unknown
        );
    }

    #[test]
    fn the_digest_begins_with_the_second_format_and_ends_with_it() {
        let mut digests = RecentDigests::default();
        digests.applied(&log_id(0), [], ClusterFormat::V1);
        assert_eq!(digests.latest(), None);
        digests.applied(&log_id(1), [], ClusterFormat::V2);
        let latest = digests.latest();
        assert_eq!(latest.unwrap().entry, 2);
        assert_eq!(RecentDigests::load(latest, 2, ClusterFormat::V2).latest(), latest);
        assert_eq!(RecentDigests::load(latest, 3, ClusterFormat::V2).latest(), None);
        assert_eq!(RecentDigests::load(latest, 2, ClusterFormat::V1).latest(), None);
        digests.applied(&log_id(2), [], ClusterFormat::V1);
        assert_eq!(digests.latest(), None);
    }
}
