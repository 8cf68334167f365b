//! The commands in the log.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use troupe_protocol::cluster::{Generation, Member, MemberState, NodeLabels, PlacementChange, Role};
use troupe_protocol::id::NodeId;
use troupe_protocol::wire::AsJson;
use troupe_store::RecordBatch;

/// One write: all nodes apply it at the same position of the log, or none does.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum LogCommand {
    /// Changes records, if its guards hold.
    Records(RecordBatch),
    Member(MemberCommand),
}

/// A change of the membership. A command that changes anything increments the
/// [`Epoch`](troupe_protocol::cluster::Epoch).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum MemberCommand {
    /// A new member. One that is already there under the same id is refused if its name differs, else left as it is.
    Add(Member),
    /// The state of a member. A member that goes down while it drains is still draining when it returns.
    SetState {
        id: NodeId,
        /// The state on which the decision was based; the command is refused if that has changed.
        from: MemberState,
        state: MemberState,
    },
    /// Makes a member a voter or a learner. The leader restores the wanted number of voters; to exchange one
    /// for another, use [`MemberCommand::Exchange`].
    SetRole { id: NodeId, role: Role },
    /// A learner becomes voter in the place of a voter.
    Exchange {
        /// Voter until now.
        voter: NodeId,
        /// Learner until now.
        learner: NodeId,
    },
    /// A member has started. It is up from now on, unless a later start of it is already known.
    Started {
        id: NodeId,
        generation: Generation,
        /// Where other nodes reach it, as `host:port`.
        cluster_address: String,
        /// Where people reach it, as `host:port`.
        edge_address: String,
        /// The version of its program.
        version: String,
    },
    /// Removes a member.
    Remove { id: NodeId },
    /// The server processes that a member keeps from now on, by the keys of their addresses. Those that it does not own are left out.
    /// Only in logs of format 6 and earlier.
    Keep { id: NodeId, keys: BTreeSet<String> },
    /// The labels and the zone of a member.
    SetLabels { id: NodeId, labels: NodeLabels },
    /// Changes of placements. One that was decided on another revision is left out.
    Place(AsJson<Vec<PlacementChange>>),
}

/// A command that was committed and applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CommittedWrite {
    /// The entry of the log that holds it; this node has applied it.
    pub index: u64,
}

/// A Raft term. A leader is identified by its term together with its node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Term(pub u64);

/// Identifies a write, so that it is applied only once however often it is retried.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(super) struct RequestId(pub(super) u64);

/// A write with its ID, as it is forwarded between nodes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct WriteRequest {
    pub(super) id: RequestId,
    /// The last entry that the requesting node had applied. The log deduplicates requests over a bounded
    /// number of entries; an older request is refused, because it could be a duplicate.
    pub(super) made_after: u64,
    pub(super) command: LogCommand,
}

/// The payload of one log entry: requests that arrived together share an entry.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct RequestBatch {
    pub(super) requests: Vec<WriteRequest>,
}

/// The outcome of a request, the same on every node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum WriteOutcome {
    /// The request was applied, now or in an earlier attempt.
    Applied,
    /// A guard did not hold.
    Conflict { tree: String, key: String },
    /// The membership does not allow it.
    Refused(MemberRefusal),
    /// The request is too old to tell whether it is a duplicate.
    TooOld,
}

/// Why a change of the membership is not possible.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum MemberRefusal {
    #[error("no member has the ID {0}; see `troupe node list`")]
    NotFound(NodeId),
    #[error("the name {name:?} belongs to member {holder}. Choose another name, or remove that member")]
    NameTaken { name: String, holder: NodeId },
    /// The command is from an earlier generation of the member than the known one.
    #[error("member {id} has restarted since it sent this request, so the request no longer applies")]
    Superseded {
        id: NodeId,
        /// The known generation.
        known: Generation,
        /// The command's generation.
        given: Generation,
    },
    /// The last voter cannot be removed or demoted.
    #[error(
        "member {0} is the only running voter. First make another member a voter with `troupe node promote NODE`"
    )]
    LastVoter(NodeId),
    /// The member's state is another than the one on which the change was decided.
    #[error(
        "the state of member {0} changed in the meantime. Check the state with `troupe node list`, then repeat the \
         command if necessary"
    )]
    StateChanged(NodeId),
    /// The cluster has the maximum number of members.
    #[error("the limit of {members_max} cluster members is reached; remove a member first")]
    TooMany {
        /// The limit.
        members_max: u32,
    },
    /// An address or the version of a member is too long, or has forbidden characters.
    #[error(
        "the cluster rejects {what} of {bytes} bytes; allowed: up to {bytes_max} bytes without quotes, \
         backslashes and control characters"
    )]
    TooLong {
        what: String,
        /// How long it is.
        bytes: u32,
        /// The limit.
        bytes_max: u32,
    },
}

impl RequestBatch {
    /// How many requests it holds.
    pub(super) fn len(&self) -> usize {
        self.requests.len()
    }
}
