//! The log's interface for the rest of the node.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::Write;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use tokio::sync::watch;
use troupe_protocol::cluster::{ClusterWarning, LogStatus, Membership, Role};
use troupe_protocol::id::NodeId;
use troupe_protocol::time::Timestamp;
use troupe_runtime::{Deadline, boxed_future};
use troupe_store::replicated::LogIndex;
use troupe_store::{RecordBatch, ReplicatedWrites, Store, WriteError};

use super::backup::{self, BackupHeader, RestoreCounts, SparedRecords};
use super::command::{CommittedWrite, LogCommand, MemberCommand, Term};
use super::core::{Leader, LogCore};
use super::error::LogError;
use super::raft::LogSettings;
use super::serve::LeadershipConfirmation;
use super::state::{self, VoterExchange};
use super::transport::RaftTransport;
use super::{alive, compaction, forward, hand_over, propose, reconcile, repair, serve, stand};

/// The log of this node. Cheap to clone.
#[derive(Clone)]
pub struct LogHandle {
    pub(super) core: Arc<LogCore>,
}

impl std::fmt::Debug for LogHandle {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "LogHandle({})", self.core.own)
    }
}

impl LogHandle {
    /// Opens the log in this store and starts Raft. Nothing is written before the log's actor calls
    /// [`run`](Self::run). A fresh log belongs to no cluster: [`initialize`](Self::initialize) creates one,
    /// or the leader of an existing cluster replicates to this node once [`MemberCommand::Add`] was written
    /// there.
    #[boxed_future]
    pub async fn open(
        own: NodeId,
        store: Store,
        transport: Arc<dyn RaftTransport>,
        settings: LogSettings,
    ) -> Result<Self, LogError> {
        let core = LogCore::open(own, store, transport, settings).await?;
        Ok(Self { core: Arc::new(core) })
    }

    /// Makes this node the only voter of a new log. Does nothing when the log has begun already.
    pub async fn initialize(&self) -> Result<(), LogError> {
        self.core.initialize().await
    }

    /// Runs the log's background tasks until cancelled; may be called again afterwards.
    pub async fn run(&self) {
        let core = &self.core;
        tokio::join!(
            core.follow(),
            propose::run(core),
            reconcile::run(core),
            compaction::run(core),
            backup::run(core),
            stand::run(core),
            alive::run(core),
            repair::run(core)
        );
    }

    pub async fn shut_down(&self) {
        let _ = self.core.raft().shutdown().await; // only fails when its task was cancelled
    }

    pub fn node_id(&self) -> NodeId {
        self.core.own
    }

    /// Writes a command; at any node. When this returns, a majority of the voters has it on the disk and this node has
    /// applied it.
    ///
    /// # Errors
    /// [`LogError`] says whether it may have been written all the same.
    #[boxed_future]
    pub async fn write(&self, command: LogCommand, deadline: Deadline) -> Result<CommittedWrite, LogError> {
        forward::write(&self.core, command, deadline).await
    }

    /// Changes the membership; as [`write`](Self::write).
    #[boxed_future]
    pub async fn change(
        &self,
        command: MemberCommand,
        deadline: Deadline,
    ) -> Result<CommittedWrite, LogError> {
        self.write(LogCommand::Member(command), deadline).await
    }

    /// A read barrier: afterwards, reads on this node show everything that was acknowledged anywhere before
    /// the call. Returns the number of an entry that this node has applied, and that covers these writes.
    ///
    /// # Errors
    /// When no majority can be reached.
    #[boxed_future]
    pub async fn linearize(&self, deadline: Deadline) -> Result<u64, LogError> {
        forward::linearize(&self.core, deadline).await
    }

    /// Returns once a majority of the voters has acknowledged a message that this node sent after the call:
    /// so no other node led at that moment. Takes up to a heartbeat interval longer than a round trip, and
    /// costs no messages.
    ///
    /// # Errors
    /// When this node does not lead, or no majority answers.
    pub async fn confirm_leadership(&self, deadline: Deadline) -> Result<LeadershipConfirmation, LogError> {
        serve::confirm_leadership(&self.core, deadline).await
    }

    /// As [`confirm_leadership`](Self::confirm_leadership), within a round trip, at the cost of a heartbeat.
    pub async fn confirm_leadership_now(
        &self,
        deadline: Deadline,
    ) -> Result<LeadershipConfirmation, LogError> {
        serve::speak(&self.core).await?;
        serve::confirm_leadership(&self.core, deadline).await
    }

    /// Whether the leader of this term was surely elected after a silence of `election_max_ms`: no round of a leader before it
    /// began later than that before its election.
    pub fn elected_after_silence(&self, term: Term) -> bool {
        self.core.elected_after_silence(term)
    }

    /// The groups of voters that elected the leader of this term; nothing if they have changed since, or for a sole voter.
    pub fn electorate(&self, term: Term) -> Option<Vec<BTreeSet<NodeId>>> {
        self.core.electorate(term)
    }

    /// For how long this node has not followed, or been, a leader other than `leader`. Answers only once it
    /// follows `leader`, because from then on it confirms no earlier one.
    pub async fn silence_of_others(
        &self,
        leader: NodeId,
        term: Term,
        deadline: Deadline,
    ) -> Option<Duration> {
        let mut leaders = self.leader();
        while *leaders.borrow_and_update() != Some((leader, term)) {
            let changed = tokio::time::timeout_at(deadline.instant(), leaders.changed()).await;
            changed.ok()?.ok()?;
        }
        // Read the clock first: a heartbeat that arrives meanwhile must not look older than it is.
        let now = tokio::time::Instant::now();
        let last_word_at = self.core.words.lock().last_except((term, leader));
        Some(now.saturating_duration_since(last_word_at))
    }

    /// Notes that the link to a node was lost. If that node leads, it may have failed, and an election should
    /// start as soon as the voters may vote.
    pub fn link_ended(&self, node: NodeId) {
        self.core.link_ended(node);
    }

    /// The membership, as far as this node has applied the log.
    pub fn membership(&self) -> watch::Receiver<Arc<Membership>> {
        self.core.views.membership.clone()
    }

    /// How many entries this node has applied.
    pub fn applied(&self) -> watch::Receiver<u64> {
        self.core.views.applied.clone()
    }

    /// The leader, as far as this node knows.
    pub fn leader(&self) -> watch::Receiver<Leader> {
        self.core.leader.subscribe()
    }

    /// The log's term, leader and positions.
    pub fn status(&self) -> LogStatus {
        self.core.status()
    }

    /// Whether the replicated state of this node differs from the leader's, or did a while ago.
    pub fn difference(&self) -> Option<ClusterWarning> {
        self.core.repair.warning()
    }

    /// Fails with [`LogError::Stopped`] if this node's log has stopped.
    pub fn check(&self) -> Result<(), LogError> {
        self.core.refuse_stopped()
    }

    /// Makes a learner a voter, in the place of another voter when there are as many as there should be.
    ///
    /// # Errors
    /// As [`write`](Self::write); [`LogError::AgainstSpread`] if the member would not keep the vote.
    pub async fn promote(&self, id: NodeId, deadline: Deadline) -> Result<CommittedWrite, LogError> {
        let membership = self.core.membership();
        let leader = self.core.leader_now().map(|(leader, _)| leader);
        let command = state::promotion(&membership, id, leader, self.core.settings.voters_max);
        self.change_role(command, (id, Role::Voter), deadline).await
    }

    /// Makes a voter a learner; the best learner takes its place, if there is one that is up.
    ///
    /// # Errors
    /// As [`write`](Self::write); [`MajorityNeeded`](troupe_protocol::error::Code::MajorityNeeded) for the last voter;
    /// [`LogError::AgainstSpread`] if the member would get its vote back.
    pub async fn demote(&self, id: NodeId, deadline: Deadline) -> Result<CommittedWrite, LogError> {
        let command = match state::demotion(&self.core.membership(), id) {
            VoterExchange::For(learner) => MemberCommand::Exchange { voter: id, learner },
            VoterExchange::NoLearner => MemberCommand::SetRole {
                id,
                role: Role::Learner,
            },
        };
        self.change_role(command, (id, Role::Learner), deadline).await
    }

    /// Writes a command that gives a member a role, unless the leader would undo it.
    async fn change_role(
        &self,
        command: MemberCommand,
        (id, role): (NodeId, Role),
        deadline: Deadline,
    ) -> Result<CommittedWrite, LogError> {
        let leader = self.core.leader_now().map(|(leader, _)| leader);
        if state::would_be_undone(&self.core.membership(), &command, (id, role), leader) {
            return Err(LogError::AgainstSpread(id));
        }
        self.change(command, deadline).await
    }

    /// Waits until a demoted member has left the voters: Raft's configuration follows the roles step by step,
    /// and only while a majority of the remaining members is reachable.
    ///
    /// # Errors
    /// [`LogError::VoteNeeded`] if the member is still a voter at the deadline.
    pub async fn is_done_without(&self, id: NodeId, deadline: Deadline) -> Result<(), LogError> {
        let mut voters = self.core.views.voters.clone();
        let without = voters.wait_for(|voters| !voters.contains(&id));
        match tokio::time::timeout_at(deadline.instant(), without).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(error)) => Err(self.core.fatal(error)),
            Err(_) => Err(LogError::VoteNeeded(id)),
        }
    }

    /// Transfers the leadership to another voter, before this node stops. Does nothing when this node does
    /// not lead, or no other node can.
    ///
    /// # Errors
    /// When no other node was elected in time.
    pub async fn step_down(&self, deadline: Deadline) -> Result<(), LogError> {
        let leads = self
            .core
            .leader_now()
            .is_some_and(|(leader, _)| leader == self.core.own);
        let caught_up = reconcile::caught_up(&self.core.raft().metrics().borrow());
        let successor = state::successor(&self.core.membership(), Some(self.core.own), &caught_up);
        match successor {
            Some(successor) if leads => hand_over::run(&self.core, successor, deadline).await,
            _ => Ok(()),
        }
    }

    /// Replaces all entries that were acknowledged so far with a new snapshot. A member that lacks some of them gets the snapshot.
    ///
    /// # Errors
    /// When no majority can be reached, or at the deadline.
    pub async fn compact(&self, deadline: Deadline) -> Result<(), LogError> {
        compaction::compact(&self.core, deadline).await
    }

    /// The size that a snapshot would have. Reads all records.
    pub async fn state_bytes(&self) -> Result<u64, LogError> {
        compaction::state_bytes(&self.core).await
    }

    /// Writes all records as they are at one position of the log, without blocking writes. The backup has
    /// what this node has applied; call [`linearize`](Self::linearize) first to include all acknowledged
    /// writes. `authority` is the cluster's fingerprint.
    pub async fn backup<W: Write + Send + 'static>(
        &self,
        out: W,
        authority: String,
        made_at: Timestamp,
    ) -> Result<BackupHeader, LogError> {
        backup::backup(&self.core, out, authority, made_at).await
    }

    /// Replaces the cluster's records with those of a backup, except the spared ones; the membership is
    /// unchanged. The backup is verified before anything is written. The restore is not atomic, and continues
    /// if the caller stops waiting.
    ///
    /// # Errors
    /// When the backup is incomplete or damaged, or a write fails.
    pub async fn restore(
        &self,
        backup: File,
        spared: SparedRecords,
        deadline: Deadline,
    ) -> Result<RestoreCounts, LogError> {
        self.core.restores.ask(backup, spared, deadline).await
    }

    /// Answers a request of another node's log.
    ///
    /// # Errors
    /// When the request cannot be decoded, or this log has stopped.
    pub async fn answer(&self, from: NodeId, question: Bytes) -> Result<Bytes, LogError> {
        serve::answer(&self.core, from, &question).await
    }
}

impl ReplicatedWrites for LogHandle {
    fn write(&self, batch: RecordBatch, deadline: Deadline) -> BoxFuture<'_, Result<LogIndex, WriteError>> {
        Box::pin(async move {
            let written = forward::write(&self.core, LogCommand::Records(batch), deadline).await?;
            Ok(LogIndex(written.index))
        })
    }

    fn linearize(&self, deadline: Deadline) -> BoxFuture<'_, Result<(), WriteError>> {
        Box::pin(async move {
            forward::linearize(&self.core, deadline).await?;
            Ok(())
        })
    }
}
