//! The messages between the logs of different nodes.
//!
//! Heartbeats go to every member several times a second, so they are kept small: the leader's own ID, which
//! the receiver knows from the link, is encoded as one byte. New kinds of requests are added at the end.

use openraft::raft::{AppendEntriesRequest, AppendEntriesResponse, VoteRequest, VoteResponse};
use openraft::{CommittedLeaderId, LeaderId};
use serde::{Deserialize, Serialize};
use troupe_protocol::id::NodeId;

use super::command::{WriteOutcome, WriteRequest};
use super::digest::LogDigest;
use super::raft::{LogId, RaftEntry, RaftNode, SnapshotMeta, Types, Vote};

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum LogRequest {
    /// Raft's `AppendEntries`; without entries, a heartbeat.
    Append(AppendRequest),
    Vote(VoteRequest<RaftNode>),
    /// A part of a snapshot's file.
    SnapshotPart(SnapshotPart),
    /// All parts were sent.
    SnapshotEnd {
        snapshot: u64,
        vote: Vote,
        /// What the file holds.
        meta: SnapshotMeta,
    },
    /// Writes for the leader.
    Propose {
        /// They share an entry if they can.
        requests: Vec<WriteRequest>,
        /// How long the sender waits for the answer.
        within_ms: u64,
    },
    /// Asks for the entry that a node must have applied to see all writes that were acknowledged before.
    ReadIndex {
        /// How long the sender waits for the answer.
        within_ms: u64,
    },
    /// Leadership transfer: the leader asks the receiver to start an election. The answer is empty.
    StandForElection,
    /// A heartbeat that does not wait for the disk: the leader asks whether it is still followed. A
    /// follower's answer is empty.
    Follow {
        term: u64,
    },
    /// A follower's digest, to be compared with the leader's. From cluster format 2 on.
    Compare(LogDigest),
    /// A member whose state has diverged requests the leader's state. The answer is empty, and comes once the
    /// whole state was sent. From cluster format 2 on.
    SendState {
        /// How many entries the state must have at least.
        entries: u64,
    },
}

/// Entries from the leader.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct AppendRequest {
    term: u64,
    /// The entry before the first; nothing before the very first.
    previous: Option<ShortLogId>,
    committed: Option<ShortLogId>,
    entries: Vec<RaftEntry>,
}

/// An entry's log ID, in the short form that the leader sends.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct ShortLogId {
    term: u64,
    /// The entry's leader; `None` if that is the sender.
    leader: Option<RaftNode>,
    index: u64,
}

/// Bytes of a snapshot's file.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct SnapshotPart {
    /// Which snapshot: a number the leader has chosen.
    pub(super) snapshot: u64,
    pub(super) vote: Vote,
    /// Where in the file the bytes belong.
    pub(super) offset: u64,
    #[serde(with = "troupe_protocol::wire::as_bytes")]
    pub(super) bytes: Vec<u8>,
}

/// Answers to [`LogRequest::Append`].
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct AppendAnswer(pub(super) AppendEntriesResponse<RaftNode>);

/// Answers to [`LogRequest::Vote`].
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct VoteAnswer(pub(super) VoteResponse<RaftNode>);

/// Answers to [`LogRequest::SnapshotPart`] and [`LogRequest::SnapshotEnd`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum SnapshotAnswer {
    /// The part was accepted, or the whole snapshot is installed.
    Taken { vote: Vote },
    /// The parts do not fit together, or the file is damaged: begin again.
    Restart { reason: String },
}

/// Answers to [`LogRequest::Propose`] and [`LogRequest::ReadIndex`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum LeaderAnswer {
    /// The outcomes of the requests, in their order, each with the number of its entry.
    Done(Vec<(u64, WriteOutcome)>),
    /// The number of the entry.
    ReadIndex(u64),
    /// Nothing was done: this node does not lead.
    NotLeader {
        /// The leader, if known.
        leader: Option<NodeId>,
    },
    /// Nothing was done: this node leads, but cannot reach a majority.
    NoQuorum {
        /// The reason.
        reason: String,
    },
    /// Nothing was done: the queue is full.
    Overloaded { waiting: u64 },
    /// The request may have been applied, or may still be.
    Unknown { reason: String },
    /// Nothing was done: this node's log has stopped.
    Stopped { reason: String },
}

impl AppendRequest {
    /// Converts openraft's request for sending. `leader` is this node.
    pub(super) fn pack(request: AppendEntriesRequest<Types>, leader: NodeId) -> Self {
        let short = |log_id: LogId| ShortLogId::pack(log_id, leader);
        Self {
            term: request.vote.leader_id.term,
            previous: request.prev_log_id.map(short),
            committed: request.leader_commit.map(short),
            entries: request.entries,
        }
    }

    /// Converts a received request for openraft. `leader` is the sender.
    pub(super) fn unpack(self, leader: NodeId) -> AppendEntriesRequest<Types> {
        let long = |log_id: ShortLogId| log_id.unpack(leader);
        AppendEntriesRequest {
            vote: Vote::new_committed(self.term, RaftNode(leader)),
            prev_log_id: self.previous.map(long),
            leader_commit: self.committed.map(long),
            entries: self.entries,
        }
    }

    /// The content of a request without entries, by which a repeated heartbeat is recognised.
    pub(super) fn heartbeat(&self) -> Option<Heartbeat> {
        self.entries
            .is_empty()
            .then_some(Heartbeat(self.term, self.previous, self.committed))
    }

    pub(super) fn entries(&self) -> usize {
        self.entries.len()
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Heartbeat(u64, Option<ShortLogId>, Option<ShortLogId>);

impl ShortLogId {
    fn pack(log_id: LogId, leader: NodeId) -> Self {
        let LeaderId { term, node_id } = log_id.leader_id;
        Self {
            term,
            leader: (node_id.0 != leader).then_some(node_id),
            index: log_id.index,
        }
    }

    fn unpack(self, leader: NodeId) -> LogId {
        let node = self.leader.unwrap_or(RaftNode(leader));
        LogId::new(CommittedLeaderId::new(self.term, node), self.index)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use openraft::EntryPayload;
    use troupe_protocol::wire;

    use super::*;

    fn id(number: u128) -> NodeId {
        NodeId::from_ulid(ulid::Ulid(u128::MAX - number))
    }

    fn log_id(term: u64, node: u128, index: u64) -> LogId {
        LogId::new(CommittedLeaderId::new(term, RaftNode(id(node))), index)
    }

    #[test]
    fn messages_of_the_leader_round_trip_and_heartbeats_are_small() {
        for (previous, committed) in [
            (None, None),
            (Some(log_id(2, 2, 7)), Some(log_id(3, 1, 8))),
            (Some(log_id(300, 1, 1_000_000)), Some(log_id(300, 1, 1_000_000))),
        ] {
            let request = AppendEntriesRequest::<Types> {
                vote: Vote::new_committed(300, RaftNode(id(1))),
                prev_log_id: previous,
                leader_commit: committed,
                entries: vec![],
            };
            let bytes =
                wire::encode(&LogRequest::Append(AppendRequest::pack(request.clone(), id(1)))).unwrap();
            let LogRequest::Append(append) = wire::decode(&bytes).unwrap() else {
                panic!("another question")
            };
            let received = append.unpack(id(1));
            assert_eq!(format!("{received:?}"), format!("{request:?}"));
            assert!(
                bytes.len() <= 40,
                "a heartbeat takes {} bytes: {bytes:?}",
                bytes.len()
            );
        }
    }

    #[test]
    fn entries_keep_their_payloads() {
        let membership = openraft::Membership::new(
            vec![[RaftNode(id(1))].into_iter().collect()],
            [RaftNode(id(2))]
                .into_iter()
                .collect::<std::collections::BTreeSet<_>>(),
        );
        for payload in [EntryPayload::Blank, EntryPayload::Membership(membership)] {
            let entry = RaftEntry {
                log_id: log_id(1, 1, 1),
                payload,
            };
            let read: RaftEntry = wire::decode(&wire::encode(&entry).unwrap()).unwrap();
            assert_eq!(read, entry);
        }
    }
}
