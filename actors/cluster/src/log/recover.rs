//! Recovery from a lost majority: makes one stopped member the only member of its cluster.
//!
//! openraft counts the newest configuration in the log, committed or not. So recovery appends two entries: a configuration in
//! which this node is the only voter, and the removal of all other members. At the next start, the node elects itself and
//! commits both, with everything that was in its log before: an entry may have been acknowledged to a client without being
//! marked as committed here. No acknowledged entry that this node has is lost.

use std::collections::BTreeSet;

use openraft::storage::RaftLogStorage;
use openraft::{CommittedLeaderId, EntryPayload, Membership as Configuration};
use troupe_protocol::cluster::{Member, MemberState, Membership, Role};
use troupe_protocol::id::NodeId;
use troupe_store::{RecordBatch, Store, StoreError};

use super::command::{LogCommand, MemberCommand, RequestBatch, RequestId, WriteRequest};
use super::entries::LogEntries;
use super::machine::{StateMachine, number};
use super::members;
use super::raft::{LogId, RaftEntry, RaftNode, Vote};

/// Why a node cannot be recovered.
#[derive(Debug, thiserror::Error)]
pub enum RecoveryError {
    /// There is no log.
    #[error(
        "this node has never belonged to a cluster, so there is nothing to recover; start the node as usual"
    )]
    NoCluster,
    /// The node is not a member.
    #[error("the cluster has removed this node. Recover another node, or restore a backup")]
    Removed,
    #[error("access to the replicated log failed ({0})")]
    Log(String),
}

impl From<StoreError> for RecoveryError {
    fn from(error: StoreError) -> Self {
        Self::Log(error.to_string())
    }
}

/// A prepared recovery. Nothing is written before [`finish`](Self::finish).
pub struct Recovery {
    own: NodeId,
    entries: LogEntries,
    last: LogId,
    term: u64,
    membership: Membership,
}

impl Recovery {
    /// Reads the log in the store of a node that does not run.
    pub async fn begin(own: NodeId, store: &Store) -> Result<Self, RecoveryError> {
        let mut entries = LogEntries::open(store)?;
        let (machine, views) = StateMachine::open(store).map_err(|error| failed(&error))?;
        let finished = machine.finish_installing(&entries).await;
        finished.map_err(|error| failed(&error))?;
        let state = entries.get_log_state().await.map_err(|error| failed(&error))?;
        let vote = entries.read_vote().await.map_err(|error| failed(&error))?;
        let last = state.last_log_id.ok_or(RecoveryError::NoCluster)?;
        let mut membership = Membership::clone(&views.membership.borrow());
        let applied = *views.applied.borrow();
        // Numbers count from 1 and indexes from 0: this index is the first that is not applied.
        let rest = entries.read(applied..=last.index, usize::MAX);
        for entry in rest.map_err(|error| failed(&error))? {
            follow(&mut membership, entry);
        }
        if !membership.members.contains_key(&own) {
            return Err(RecoveryError::Removed);
        }
        let voted = vote.map_or(0, |vote| vote.leader_id.term);
        Ok(Self {
            own,
            entries,
            last,
            term: voted.max(last.leader_id.term) + 1,
            membership,
        })
    }

    /// The members that the cluster is about to lose.
    pub fn others(&self) -> impl Iterator<Item = &Member> {
        let members = self.membership.members.values();
        members.filter(|member| member.id != self.own)
    }

    /// Makes this node the only member from its next start on, and applies a batch of records then.
    ///
    /// # Errors
    /// When the disk fails; run the recovery again.
    pub async fn finish(mut self, records: RecordBatch) -> Result<(), RecoveryError> {
        let own = self.own;
        let configuration = Configuration::new(vec![BTreeSet::from([RaftNode(own)])], ());
        let up_from = |from| MemberCommand::SetState {
            id: own,
            from,
            state: MemberState::Up,
        };
        // A command that is not needed is refused, which is harmless.
        let mut commands = vec![
            MemberCommand::SetRole {
                id: own,
                role: Role::Voter,
            },
            up_from(MemberState::Down),
            up_from(MemberState::Draining),
        ];
        commands.extend(
            self.others()
                .map(|member| MemberCommand::Remove { id: member.id }),
        );
        let mut commands: Vec<LogCommand> = commands.into_iter().map(LogCommand::Member).collect();
        if !records.is_empty() {
            commands.push(LogCommand::Records(records));
        }
        let made_after = number(Some(&self.last));
        let requests = commands.into_iter().map(|command| WriteRequest {
            id: RequestId(fastrand::u64(..)),
            made_after,
            command,
        });
        let requests = RequestBatch {
            requests: requests.collect(),
        };
        let entries = vec![
            self.entry(1, EntryPayload::Membership(configuration)),
            self.entry(2, EntryPayload::Normal(requests)),
        ];
        let vote = Vote::new(self.term, RaftNode(own));
        self.entries
            .save_vote(&vote)
            .await
            .map_err(|error| failed(&error))?;
        let written = self.entries.write_entries(entries);
        let written = written.map_err(|error| failed(&error))?;
        Ok(written.wait().await?)
    }

    fn entry(&self, after_last: u64, payload: EntryPayload<super::raft::Types>) -> RaftEntry {
        let leader = CommittedLeaderId::new(self.term, RaftNode(self.own));
        RaftEntry {
            log_id: LogId::new(leader, self.last.index + after_last),
            payload,
        }
    }
}

/// Applies an entry's changes of the membership.
fn follow(membership: &mut Membership, entry: RaftEntry) {
    let EntryPayload::Normal(entry) = entry.payload else {
        return;
    };
    for request in entry.requests {
        if let LogCommand::Member(command) = request.command
            && let Ok(Some(next)) = members::after(membership, &command)
        {
            *membership = next;
        }
    }
}

fn failed(error: &dyn std::error::Error) -> RecoveryError {
    RecoveryError::Log(error.to_string())
}
