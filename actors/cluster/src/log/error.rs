//! Errors of the log. Each tells the writer whether the write may have been applied.

use thiserror::Error;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::id::NodeId;
use troupe_store::replicated::Conflict;
use troupe_store::{StoreError, WriteError};

use super::command::MemberRefusal;

/// Why a command was not written, or may not have been.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum LogError {
    /// No majority can be reached from here; nothing was written.
    #[error("the cluster cannot accept changes at the moment ({reason}); retry later")]
    NoQuorum {
        /// The reason.
        reason: String,
    },
    /// The request was sent, but no answer came in time.
    #[error(
        "the cluster did not confirm the change ({reason}). Before you retry, check whether the change was made"
    )]
    OutcomeUnknown {
        /// The last error.
        reason: String,
    },
    /// The task that restored a backup has ended before its last write.
    #[error(
        "the restore was interrupted, so the cluster may contain a mixture of restored and earlier data. To complete \
         the restore, run `troupe restore FILE --replace-everything` again with the same backup and options. This \
         replaces all remaining earlier data, including changes made in the meantime"
    )]
    RestoreInterrupted,
    /// A guard did not hold; nothing was written. This node has applied what the guard was compared with.
    #[error(transparent)]
    Conflict(#[from] Conflict),
    /// The membership does not allow it; nothing was written.
    #[error(transparent)]
    Refused(#[from] MemberRefusal),
    /// Without the vote of this member there would be no majority.
    #[error(
        "member {0} must keep its vote, because too few other voters are running. First start other voters, or promote another member"
    )]
    VoteNeeded(NodeId),
    /// The leader would undo this change of a role; nothing was written.
    #[error(
        "member {0} keeps its role, because voters are spread over zones and the cluster would undo the change. Promote a \
         member in the zone with the fewest voters, or drain a voter before you demote it"
    )]
    AgainstSpread(NodeId),
    /// Too many writes wait already; nothing was written.
    #[error("{waiting} changes are already waiting to be written; retry later")]
    Overloaded { waiting: usize },
    /// Only the leader can answer, and this node is not the leader.
    #[error(
        "this node is not the leader{}",
        leader.map(|leader| format!("; the leader is node {leader}")).unwrap_or_default()
    )]
    NotLeader {
        /// The leader, if known.
        leader: Option<NodeId>,
    },
    /// This node's log has stopped: its disk failed.
    #[error("the replicated log of this node has stopped ({reason}); restart the node")]
    Stopped { reason: String },
    /// Another node's request cannot be decoded.
    #[error(
        "cannot decode a request from node {from} ({reason}). If the nodes run different releases, upgrade the older node"
    )]
    Misunderstood { from: NodeId, reason: String },
    /// This node accepts no entries until its state is repaired.
    #[error(
        "this node is replacing its state, which differs from the leader's since log entry {entry}; retry \
         later"
    )]
    StateDiffers { entry: u64 },
    /// The leader's state did not get to a node whose own state differs.
    #[error("the leader's state could not be transferred: {reason}")]
    StateTransfer { reason: String },
    /// The snapshot or the removal of entries took too long.
    #[error("the replicated log was not compacted in time; retry later")]
    NotCompacted,
    /// The records cannot be read or written.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// A backup is incomplete or damaged, or cannot be read or written.
    #[error("cannot process the backup: {reason}")]
    Backup { reason: String },
}

impl Coded for LogError {
    fn code(&self) -> Code {
        match self {
            Self::NoQuorum { .. } | Self::NotLeader { .. } => Code::NoQuorum,
            Self::OutcomeUnknown { .. } | Self::RestoreInterrupted => Code::WriteOutcomeUnknown,
            Self::Conflict(_) => Code::WriteConflict,
            Self::Refused(MemberRefusal::NameTaken { .. }) => Code::NodeNameTaken,
            Self::Refused(MemberRefusal::NotFound(_)) => Code::NodeNotFound,
            Self::Refused(MemberRefusal::Superseded { .. } | MemberRefusal::StateChanged(_)) => {
                Code::WriteConflict
            }
            Self::Refused(MemberRefusal::LastVoter(_)) => Code::MajorityNeeded,
            Self::Refused(MemberRefusal::TooMany { .. } | MemberRefusal::TooLong { .. }) => Code::JoinRefused,
            Self::VoteNeeded(_) | Self::AgainstSpread(_) => Code::MajorityNeeded,
            Self::Overloaded { .. } => Code::PeerOverloaded,
            Self::Stopped { .. } | Self::StateDiffers { .. } => Code::StoreUnavailable,
            Self::StateTransfer { .. } => Code::NodeUnreachable,
            Self::Misunderstood { .. } => Code::WireVersionUnsupported,
            Self::NotCompacted => Code::DeadlineExceeded,
            Self::Store(error) => error.code(),
            Self::Backup { .. } => Code::BackupInvalid,
        }
    }
}

impl From<LogError> for WriteError {
    fn from(error: LogError) -> Self {
        match error {
            LogError::Conflict(conflict) => Self::Conflict(conflict),
            LogError::NoQuorum { reason } => Self::NoQuorum { reason },
            LogError::OutcomeUnknown { .. } => Self::OutcomeUnknown,
            LogError::Store(error) => Self::Store(error),
            other => Self::Log {
                code: other.code(),
                detail: other.to_string(),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_follower_names_the_leader_if_known() {
        let leader: NodeId = "01KB3Z5V9G8M4N2P6Q7R8S9T0W".parse().unwrap();
        let error = LogError::NotLeader { leader: Some(leader) };
        let expected = format!("this node is not the leader; the leader is node {leader}");
        assert_eq!(error.to_string(), expected);
        let error = LogError::NotLeader { leader: None };
        assert_eq!(error.to_string(), "this node is not the leader");
    }
}
