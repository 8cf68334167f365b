//! The commands in the log.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use troupe_protocol::cluster::{Generation, Member, MemberState, NodeLabels, PlacementChange, Role};
use troupe_protocol::id::NodeId;
use troupe_protocol::wire::AsJson;
use troupe_store::RecordBatch;

/// One write: it happens on all nodes at the same place in the same order, or nowhere.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum LogCommand {
    /// Changes records, if its guards hold.
    Records(RecordBatch),
    Member(MemberCommand),
}

/// A change of the membership. One that changes anything makes the next [`Epoch`](troupe_protocol::cluster::Epoch).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum MemberCommand {
    /// A new member. One that is already there under the same id is refused if its name differs, else left as it is.
    Add(Member),
    /// The state of a member. A member that goes down while it drains is still draining when it returns.
    SetState {
        id: NodeId,
        /// How it was seen when this was decided; refused if that has changed.
        from: MemberState,
        state: MemberState,
    },
    /// What a member does for the log. The leader brings the voters to as many as there should be; to exchange one for
    /// another, use [`MemberCommand::Exchange`].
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
    /// A member is none any more.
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

/// The turns of leaders are numbered; there is at most one leader to a term and a node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Term(pub u64);

/// Names a write, so that it happens once however often it is handed over.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(super) struct RequestId(pub(super) u64);

/// A write with its name, as it is handed from node to node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct WriteRequest {
    pub(super) id: RequestId,
    /// The last entry that the node which made the request knew of. The log remembers requests for a bounded number of
    /// entries; one that was made before that is refused, because it could be a repetition.
    pub(super) made_after: u64,
    pub(super) command: LogCommand,
}

/// What one entry of the log holds: requests that arrived together share it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct RequestBatch {
    pub(super) requests: Vec<WriteRequest>,
}

/// What became of a request, the same on every node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum WriteOutcome {
    /// It happened, now or when it was handed over before.
    Applied,
    /// A guard did not hold.
    Conflict { tree: String, key: String },
    /// The membership does not allow it.
    Refused(MemberRefusal),
    /// It was made too long ago to tell whether it is a repetition.
    TooOld,
}

/// Why a change of the membership is not possible.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum MemberRefusal {
    #[error("no member has the ID {0}; see `troupe node list`")]
    NotFound(NodeId),
    #[error("the name {name:?} belongs to member {holder}. Choose another name, or remove that member")]
    NameTaken { name: String, holder: NodeId },
    /// An earlier start of the member than the one that is known.
    #[error("member {id} has restarted since it sent this request, so the request no longer applies")]
    Superseded {
        id: NodeId,
        /// The start that is known.
        known: Generation,
        /// The start that was given.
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
    /// The largest number of members in a cluster.
    #[error("the limit of {members_max} cluster members is reached; remove a member first")]
    TooMany {
        /// At most.
        members_max: u32,
    },
    /// What a member says of itself is too long.
    #[error(
        "the cluster rejects {what} of {bytes} bytes; allowed: up to {bytes_max} bytes without quotes, \
         backslashes and control characters"
    )]
    TooLong {
        what: String,
        /// How long it is.
        bytes: u32,
        /// At most.
        bytes_max: u32,
    },
}

impl RequestBatch {
    /// How many requests it holds.
    pub(super) fn len(&self) -> usize {
        self.requests.len()
    }
}
