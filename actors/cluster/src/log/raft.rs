//! The configuration of openraft: the types of the log, and its timing.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use openraft::{EmptyNode, SnapshotPolicy};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use troupe_protocol::id::NodeId;
use ulid::Ulid;

use super::command::{RequestBatch, WriteOutcome};
use super::snapshot::SnapshotFile;
use super::stand::MARGIN;

/// A node's ID for openraft. Encoded as 128 bits, since every entry and every heartbeat contains IDs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct RaftNode(pub(super) NodeId);

impl Default for RaftNode {
    fn default() -> Self {
        Self(NodeId::from_ulid(Ulid::nil()))
    }
}

/// For openraft's own tests.
#[cfg(test)]
impl From<u64> for RaftNode {
    fn from(number: u64) -> Self {
        Self(NodeId::from_ulid(Ulid(u128::from(number))))
    }
}

impl fmt::Display for RaftNode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl Serialize for RaftNode {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        // JSON has no 128-bit numbers that all readers take, and wants strings as keys.
        if serializer.is_human_readable() {
            return self.0.serialize(serializer);
        }
        serializer.serialize_u128(self.0.as_ulid().0)
    }
}

impl<'de> Deserialize<'de> for RaftNode {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if deserializer.is_human_readable() {
            return NodeId::deserialize(deserializer).map(Self);
        }
        u128::deserialize(deserializer).map(|bits| Self(NodeId::from_ulid(Ulid(bits))))
    }
}

/// The outcomes of an entry's requests, in their order.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Outcomes(pub(super) Vec<WriteOutcome>);

openraft::declare_raft_types!(
    /// The types of our log. Members' addresses are in the membership record, not in the log's configuration.
    pub(super) Types:
        D = RequestBatch,
        R = Outcomes,
        NodeId = RaftNode,
        Node = EmptyNode,
        SnapshotData = SnapshotFile,
);

pub(super) type Raft = openraft::Raft<Types>;
pub(super) type RaftEntry = openraft::Entry<Types>;
pub(super) type LogId = openraft::LogId<RaftNode>;
pub(super) type Vote = openraft::Vote<RaftNode>;
pub(super) type StoredMembership = openraft::StoredMembership<RaftNode, EmptyNode>;
pub(super) type SnapshotMeta = openraft::SnapshotMeta<RaftNode, EmptyNode>;
pub(super) type Snapshot = openraft::Snapshot<Types>;
pub(super) type StorageError = openraft::StorageError<RaftNode>;
pub(super) type StorageIOError = openraft::StorageIOError<RaftNode>;
pub(super) type Metrics = openraft::RaftMetrics<RaftNode, EmptyNode>;

/// The settings of the log. Times are in milliseconds.
#[derive(Debug, Clone)]
pub struct LogSettings {
    /// The leader's heartbeat interval; openraft sends one about every 1.5 intervals.
    pub heartbeat_ms: u64,
    /// The election timeout: a voter starts an election when it has not heard from the leader for
    /// `election_max_ms` plus a random time between this and `election_max_ms`.
    pub election_min_ms: u64,
    pub election_max_ms: u64,
    /// How long a leader with an open link may stall before a voter starts an election.
    pub stall_tolerance_ms: u64,
    /// The maximum number of voters; an odd number.
    pub voters_max: usize,
    /// A voter that is down for this long is replaced by a learner that is up.
    pub replace_voter_after: Duration,
    /// Entries after which the log is compacted into a snapshot, unless the state is large.
    pub snapshot_every_entries: u64,
    /// Entries before the last snapshot that are kept, for members that are a little behind.
    pub keep_entries: u64,
    /// How long a write waits for a leader to be elected. After that long without one, writes are refused at once.
    pub leaderless_ms_max: u64,
}

impl Default for LogSettings {
    fn default() -> Self {
        Self {
            heartbeat_ms: 130,
            election_min_ms: 300,
            election_max_ms: 600,
            stall_tolerance_ms: 0,
            voters_max: 5,
            replace_voter_after: Duration::from_secs(30),
            snapshot_every_entries: 5_000,
            keep_entries: 1_000,
            leaderless_ms_max: 2_500,
        }
    }
}

/// Entries that one message replicates; their bytes are bounded too, by the reader of the log.
const PAYLOAD_ENTRIES_MAX: u64 = 256;

impl LogSettings {
    pub(super) fn heartbeat(&self) -> Duration {
        Duration::from_millis(self.heartbeat_ms)
    }

    /// How long a voter that has heard from a leader votes for no other.
    pub(super) fn silence_before_election(&self) -> Duration {
        Duration::from_millis(self.election_max_ms)
    }

    /// How long a voter waits for a leader whose link is open: a stall may begin just before a heartbeat.
    pub(crate) fn silence_tolerated(&self) -> Duration {
        let stall = Duration::from_millis(self.stall_tolerance_ms) + self.heartbeat() * 3 / 2;
        stall.max(self.silence_before_election()) + MARGIN
    }

    /// A leader that has not heard from a majority for this long accepts no writes.
    pub(super) fn quorum_lost_after(&self) -> Duration {
        Duration::from_millis(self.election_max_ms + self.election_max_ms.max(self.stall_tolerance_ms))
    }

    pub(super) fn raft(&self) -> Result<Arc<openraft::Config>, Box<openraft::ConfigError>> {
        let config = openraft::Config {
            cluster_name: "troupe".to_owned(),
            heartbeat_interval: self.heartbeat_ms,
            election_timeout_min: self.election_min_ms,
            election_timeout_max: self.election_max_ms,
            install_snapshot_timeout: 10_000,
            max_payload_entries: PAYLOAD_ENTRIES_MAX,
            replication_lag_threshold: self.keep_entries,
            snapshot_policy: SnapshotPolicy::Never, // `compaction` decides
            max_in_snapshot_log_to_keep: self.keep_entries,
            purge_batch_size: 256,
            ..openraft::Config::default()
        };
        Ok(Arc::new(config.validate()?))
    }
}
