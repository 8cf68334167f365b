//! The log of this node: openraft, its storage, and the state that this folder's modules share.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use arc_swap::ArcSwap;
use openraft::ServerState;
use openraft::storage::{RaftLogStorage, StorageHelper};
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;
use troupe_protocol::cluster::{LogStatus, Membership};
use troupe_protocol::id::NodeId;
use troupe_runtime::blocking;
use troupe_store::Store;

use super::alive::LeaderContact;
use super::backup::RestoreQueue;
use super::command::Term;
use super::entries::LogEntries;
use super::error::LogError;
use super::machine::{MachineViews, StateMachine, number};
use super::network::Network;
use super::propose::Proposals;
use super::quorum::QuorumClock;
use super::raft::{LogSettings, Metrics, Raft, RaftNode, StorageError, Vote};
use super::reach::LeaderReachability;
use super::receive::SnapshotReceiver;
use super::repair::Repair;
use super::stand::OwnStalls;
use super::transport::RaftTransport;
use super::votes::{VoteTracker, candidate_of};
use super::words::LeaderWords;

/// The leader, if there is one, and its term.
pub type Leader = Option<(NodeId, Term)>;

/// The state that the log's modules share.
pub(super) struct LogCore {
    pub(super) own: NodeId,
    pub(super) settings: LogSettings,
    pub(super) store: Store,
    /// The running openraft; another takes its place when the state of this node is replaced.
    rafts: watch::Sender<Raft>,
    pub(super) network: Network,
    pub(super) entries: LogEntries,
    pub(super) machine: StateMachine,
    pub(super) views: MachineViews,
    pub(super) proposals: Proposals,
    pub(super) restores: RestoreQueue,
    pub(super) receiver: SnapshotReceiver,
    pub(super) repair: Arc<Repair>,
    pub(super) leader: watch::Sender<Leader>,
    pub(super) reach: Mutex<LeaderReachability>,
    pub(super) words: Mutex<LeaderWords>,
    /// When the log was opened.
    pub(super) opened_at: Instant,
    /// The last leader to which the link was lost.
    pub(super) lost_leader: watch::Sender<Option<NodeId>>,
    /// Whether this node is transferring its leadership.
    pub(super) hands_over: AtomicBool,
    pub(super) alive: LeaderContact,
    pub(super) own_stalls: Mutex<OwnStalls>,
    /// Whether this node was the leader when it stopped, and so starts an election as soon as the voters may
    /// vote.
    pub(super) led_before: AtomicBool,
    resumed: Option<ResumedLeadership>,
}

/// The only voter resumes its leadership after a restart, in its old term. Its log holds all entries that it
/// had committed, but the commit index is not stored.
#[derive(Debug, Clone, Copy)]
struct ResumedLeadership {
    term: Term,
    /// The number of its last entry at the restart.
    last: u64,
}

impl LogCore {
    /// Opens the stored log and starts openraft on it. If this voter followed a leader before it stopped, its
    /// stored vote says so, and openraft grants no vote for `election_max_ms` from now on, as if it had just
    /// heard from that leader.
    pub(super) async fn open(
        own: NodeId,
        store: Store,
        transport: Arc<dyn RaftTransport>,
        settings: LogSettings,
    ) -> Result<Self, LogError> {
        let stopped = |error: &dyn std::error::Error| LogError::Stopped {
            reason: error.to_string(),
        };
        let opening = store.clone();
        let opened = blocking(move || {
            let entries = LogEntries::open(&opening)?;
            StateMachine::open(&opening).map(|(machine, views)| (entries, machine, views))
        });
        let opened = opened.await.map_err(|error| stopped(&error))?;
        let (mut entries, machine, views) = opened.map_err(|error| stopped(&error))?;
        let replaced = machine.finish_replacing(&entries).await;
        replaced.map_err(|error| stopped(&error))?;
        let finished = machine.finish_installing(&entries).await;
        finished.map_err(|error| stopped(&error))?;
        let vote_before = entries.read_vote().await.map_err(|error| stopped(&error))?;
        let vote = vote_to_start_with(own, &mut entries, &mut machine.clone()).await;
        let vote = vote.map_err(|error| stopped(&error))?;
        let state = entries.get_log_state().await.map_err(|error| stopped(&error))?;
        let led = vote.filter(|vote| vote.is_committed() && vote.leader_id.node_id.0 == own);
        let resumed = led.map(|vote| ResumedLeadership {
            term: Term(vote.leader_id.term),
            last: number(state.last_log_id.as_ref()),
        });
        let voted = vote.as_ref().map(candidate_of);
        let network = Network {
            own,
            transport,
            quorum: Arc::new(QuorumClock::new(settings.silence_before_election())),
            voters: Arc::new(ArcSwap::default()),
            votes: Arc::new(VoteTracker::new(settings.silence_before_election(), voted)),
        };
        let raft = start(own, &settings, &network, &entries, &machine).await?;
        Ok(Self {
            own,
            settings,
            store,
            rafts: watch::Sender::new(raft),
            network,
            entries,
            machine,
            views,
            proposals: Proposals::default(),
            restores: RestoreQueue::default(),
            receiver: SnapshotReceiver::default(),
            repair: Arc::default(),
            leader: watch::Sender::new(None),
            reach: Mutex::default(),
            words: Mutex::new(LeaderWords::new(Instant::now())),
            opened_at: Instant::now(),
            lost_leader: watch::Sender::new(None),
            hands_over: AtomicBool::new(false),
            alive: LeaderContact::default(),
            own_stalls: Mutex::default(),
            led_before: AtomicBool::new(vote != vote_before),
            resumed,
        })
    }

    /// The running openraft. Do not keep it: a repair replaces the instance.
    pub(super) fn raft(&self) -> Raft {
        self.rafts.borrow().clone()
    }

    /// Changes when another openraft takes the place of the running one.
    pub(super) fn replaced(&self) -> watch::Receiver<Raft> {
        self.rafts.subscribe()
    }

    /// Starts openraft again on the stored state. The earlier instance must have been shut down.
    pub(super) async fn start_again(&self) -> Result<(), LogError> {
        let mut entries = self.entries.clone();
        let vote = vote_to_start_with(self.own, &mut entries, &mut self.machine.clone()).await;
        vote.map_err(|error| self.fatal(error))?;
        let raft = start(
            self.own,
            &self.settings,
            &self.network,
            &self.entries,
            &self.machine,
        )
        .await?;
        self.rafts.send_replace(raft);
        Ok(())
    }

    /// Makes this node, which must be fresh, the only voter of a new log.
    pub(super) async fn initialize(&self) -> Result<(), LogError> {
        let voters: BTreeSet<RaftNode> = [RaftNode(self.own)].into();
        let initialized = self
            .raft()
            .is_initialized()
            .await
            .map_err(|error| self.fatal(error))?;
        if initialized {
            return Ok(());
        }
        let done = self.raft().initialize(voters).await;
        done.map_err(|error| LogError::Stopped {
            reason: error.to_string(),
        })
    }

    pub(super) fn fatal(&self, error: impl std::fmt::Display) -> LogError {
        LogError::Stopped {
            reason: error.to_string(),
        }
    }

    /// Follows openraft and publishes the leader, until cancelled.
    pub(super) async fn follow(&self) {
        let mut rafts = self.rafts.subscribe();
        loop {
            let raft = rafts.borrow_and_update().clone();
            self.follow_one(&raft).await;
            if rafts.changed().await.is_err() {
                return;
            }
        }
    }

    async fn follow_one(&self, raft: &Raft) {
        let mut metrics = raft.metrics();
        loop {
            let leader = {
                let seen = metrics.borrow_and_update();
                let voters = seen.membership_config.voter_ids().map(|voter| voter.0);
                self.note_voters(voters.collect());
                self.leader_in(&seen)
            };
            self.reach.lock().note_leader(leader, self.own);
            // Before a successor is published: this node has confirmed its own rounds until now.
            let former = *self.leader.borrow();
            if let Some((own, term)) = former.filter(|(node, _)| *node == self.own) {
                self.words.lock().note((term, own), Instant::now());
            }
            self.leader.send_if_modified(|known| {
                let is_new = *known != leader;
                *known = leader;
                is_new
            });
            if metrics.changed().await.is_err() {
                return;
            }
        }
    }

    fn note_voters(&self, voters: BTreeSet<NodeId>) {
        if **self.network.voters.load() != voters {
            self.network.voters.store(Arc::new(voters));
        }
    }

    fn leader_in(&self, metrics: &Metrics) -> Leader {
        if metrics.running_state.is_err() {
            return None;
        }
        let leader = metrics.current_leader?.0;
        let is_own_and_over = leader == self.own && metrics.state != ServerState::Leader;
        (!is_own_and_over).then_some((leader, Term(metrics.current_term)))
    }

    /// The leader, as far as this node knows.
    pub(super) fn leader_now(&self) -> Leader {
        self.leader_in(&self.raft().metrics().borrow())
    }

    /// A lower bound of the commit index, if this node has resumed its leadership from before its start.
    pub(super) fn committed_before_start(&self) -> u64 {
        let term = self.leader_now().map(|(_, term)| term);
        let resumed = self.resumed.filter(|resumed| Some(resumed.term) == term);
        resumed.map_or(0, |resumed| resumed.last)
    }

    /// Fails once this node's log has stopped.
    pub(super) fn refuse_stopped(&self) -> Result<(), LogError> {
        if self.repair.is_replacing() {
            return Ok(()); // the log continues in a moment
        }
        match &self.raft().metrics().borrow().running_state {
            Ok(()) => Ok(()),
            Err(error) => Err(self.fatal(error)),
        }
    }

    /// When a majority last acknowledged this node, if it leads.
    pub(super) fn quorum_at(&self) -> Option<Instant> {
        let metrics = self.raft().metrics();
        let metrics = metrics.borrow();
        let groups = metrics.membership_config.membership().get_joint_config();
        let voters: Vec<BTreeSet<NodeId>> = groups
            .iter()
            .map(|group| group.iter().map(|voter| voter.0).collect())
            .collect();
        let term = Term(metrics.current_term);
        self.network
            .quorum
            .quorum_at(self.own, term, &voters, Instant::now())
    }

    /// Whether this node leads but has not heard from a majority for a while.
    pub(super) fn has_lost_quorum(&self) -> bool {
        let limit = self.settings.quorum_lost_after();
        match self.quorum_at() {
            Some(at) => at.elapsed() > limit,
            // Just elected: openraft has counted the votes, but the quorum clock has seen no answer yet.
            None => self
                .reach
                .lock()
                .leads_since()
                .is_some_and(|since| since.elapsed() > limit),
        }
    }

    /// Whether this node may grant a vote. A leader with a majority grants none, and neither does a deposed
    /// leader for a while. openraft checks only that followers hear from no leader. With both rules, a new
    /// leader knows that the last round of its predecessor began at least `election_max_ms` before the
    /// election.
    pub(super) fn may_vote(&self) -> bool {
        let leads = self.leader_now().is_some_and(|(leader, _)| leader == self.own);
        if leads {
            let silence = self.settings.silence_before_election();
            self.quorum_at().is_none_or(|at| at.elapsed() >= silence)
        } else {
            self.network.quorum.free_at() <= Instant::now()
        }
    }

    /// The answer to a candidate that does not get this node's vote.
    pub(super) fn refusal(&self) -> openraft::raft::VoteResponse<RaftNode> {
        let metrics = self.raft().metrics();
        let metrics = metrics.borrow();
        openraft::raft::VoteResponse::new(metrics.vote, metrics.last_applied, false)
    }

    /// Whether the leader of this term was elected by voters that had heard from no leader for a while. A
    /// sole voter elects itself at once.
    pub(super) fn elected_after_silence(&self, term: Term) -> bool {
        self.electorate(term).is_some()
    }

    /// The groups of voters that elected the leader of this term; nothing if they have changed since, or for a sole voter.
    pub(super) fn electorate(&self, term: Term) -> Option<Vec<BTreeSet<NodeId>>> {
        let metrics = self.raft().metrics();
        let metrics = metrics.borrow();
        let configured = &metrics.membership_config;
        let is_as_at_election = configured.log_id().is_none_or(|at| at.leader_id.term < term.0);
        let groups = configured.membership().get_joint_config();
        let groups: Vec<BTreeSet<NodeId>> = groups
            .iter()
            .map(|group| group.iter().map(|voter| voter.0).collect())
            .collect();
        let has_several = configured.voter_ids().count() > 1;
        (is_as_at_election && has_several).then_some(groups)
    }

    /// Notes that the link to a node was lost; if that node leads, an election may be needed.
    pub(super) fn link_ended(&self, node: NodeId) {
        if self.leader_now().is_some_and(|(leader, _)| leader == node) {
            self.lost_leader.send_replace(Some(node));
        }
    }

    pub(super) fn status(&self) -> LogStatus {
        let metrics = self.raft().metrics();
        let metrics = metrics.borrow().clone();
        let leader = self.leader_in(&metrics);
        let leads = leader.is_some_and(|(leader, _)| leader == self.own);
        let word = if leads {
            self.quorum_at()
        } else {
            self.reach.lock().heard_at()
        };
        let age = word.map_or(u64::MAX >> 11, |at| {
            u64::try_from(at.elapsed().as_millis()).unwrap_or(u64::MAX >> 11)
        });
        let groups = metrics.membership_config.membership().get_joint_config().iter();
        let voters = groups.map(BTreeSet::len).min().unwrap_or_default();
        let applied = *self.views.applied.borrow();
        let last = metrics.last_log_index.map_or(0, |index| index + 1);
        LogStatus {
            term: metrics.current_term,
            leader: leader.map(|(leader, _)| leader),
            last: last.max(applied), // the metrics come a moment later than what is applied
            applied,
            snapshot: number(metrics.snapshot.as_ref()),
            quorum_age_ms: age,
            voters: u32::try_from(voters).unwrap_or(u32::MAX),
        }
    }

    pub(super) fn membership(&self) -> Arc<Membership> {
        Arc::clone(&self.views.membership.borrow())
    }
}

async fn start(
    own: NodeId,
    settings: &LogSettings,
    network: &Network,
    entries: &LogEntries,
    machine: &StateMachine,
) -> Result<Raft, LogError> {
    let stopped = |error: &dyn std::error::Error| LogError::Stopped {
        reason: error.to_string(),
    };
    let config = settings.raft().map_err(|error| stopped(&error))?;
    let raft = Raft::new(
        RaftNode(own),
        config,
        network.clone(),
        entries.clone(),
        machine.in_use(),
    );
    raft.await.map_err(|error| stopped(&error))
}

/// The vote with which this node starts.
///
/// openraft lets a restarted leader resume its old term. If its disk is an older copy, that leader writes new entries at
/// positions which other nodes have filled already, in the same term, so that the logs look alike. With other voters the
/// node therefore starts in the next term, with a vote for no node, and an election decides.
#[expect(clippy::result_large_err, reason = "the error is openraft's")]
async fn vote_to_start_with(
    own: NodeId,
    entries: &mut LogEntries,
    machine: &mut StateMachine,
) -> Result<Option<Vote>, StorageError> {
    let vote = entries.read_vote().await?;
    let Some(led) = vote.filter(|vote| vote.is_committed() && vote.leader_id.node_id.0 == own) else {
        return Ok(vote);
    };
    let configured = StorageHelper::new(entries, machine).get_membership().await?;
    if configured.effective().voter_ids().all(|voter| voter.0 == own) {
        return Ok(vote);
    }
    // The lowest node id: a leader that was elected in this term meanwhile outranks this vote.
    let next = Vote::new(led.leader_id.term + 1, RaftNode::default());
    entries.save_vote(&next).await?;
    Ok(Some(next))
}
