//! Repair: a node whose replicated state has diverged from the leader's replaces its own.
//!
//! Nodes diverge after a voter came back with an older copy of its disk: acknowledged entries are then
//! missing at a majority, and others take their positions. A node that still has the old entries detects this
//! in two ways: the leader's log contradicts what it has applied ([`super::difference`]), or its digest
//! differs ([`super::digest`]).
//!
//! From then on the node accepts no more entries and counts for no majority. It asks the leader for the whole
//! state, which holds all that the leader had committed by then and all that this node had acknowledged to
//! it. Only when that state is on the disk does it replace the former state and log, in one step that a crash
//! cannot interrupt ([`StateMachine::finish_replacing`](super::machine::StateMachine::finish_replacing)). So
//! no vote is ever based on a log that was discarded and not yet replaced.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use openraft::CommittedLeaderId;
use openraft::raft::{AppendEntriesRequest, AppendEntriesResponse};
use openraft::storage::RaftLogStorage;
use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use tokio::sync::{RwLock, watch};
use tokio::time::Instant;
use troupe_protocol::cluster::ClusterWarning;
use troupe_protocol::id::NodeId;
use troupe_protocol::wire as encoding;
use troupe_runtime::Ticker;

use super::command::Term;
use super::core::LogCore;
use super::difference::contradiction;
use super::digest::{DigestComparison, LogDigest};
use super::error::LogError;
use super::machine::number;
use super::raft::{LogId, RaftNode, Snapshot, SnapshotMeta, Types};
use super::serve;
use super::wire::LogRequest;
use troupe_runtime::Deadline;

/// How often a follower that has applied something has its digest compared.
const COMPARE_INTERVAL: Duration = Duration::from_secs(1);
const COMPARE_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a leader that sees a difference may take to confirm that it still leads; less than [`COMPARE_TIMEOUT`].
const CONFIRMATION_TIMEOUT: Duration = Duration::from_millis(1_500);
/// The pause before the leader's state is requested again.
const ASK_AGAIN_AFTER: Duration = Duration::from_millis(300);
/// The longest that the leader may take to send its state.
const SEND_TIMEOUT: Duration = Duration::from_secs(600);
/// How long the leader waits to apply the entries that the requested state must include.
const APPLY_TIMEOUT: Duration = Duration::from_secs(10);
/// For how long the status reports that the state was replaced.
const TOLD_FOR: Duration = Duration::from_secs(3_600);

/// The state of this node's repair, and of the leader's part in the repair of others.
pub(super) struct Repair {
    /// The number of an entry that differs, until the state is replaced.
    differs_at: watch::Sender<Option<u64>>,
    /// Read-locked while entries are appended.
    taking: RwLock<()>,
    expected: Mutex<ExpectedState>,
    is_replacing: AtomicBool,
    /// The entry that differed last, and when the state was replaced.
    replaced: Mutex<Option<(u64, Instant)>>,
    /// Held by a leader while it sends its state: to one node at a time.
    sending: tokio::sync::Mutex<()>,
}

/// The state that the leader is to send.
#[derive(Debug, Default)]
enum ExpectedState {
    #[default]
    Nothing,
    /// A state with at least this number of entries.
    Entries(u64),
    /// The state is stored on the disk, and ends with this entry.
    Received(Option<LogId>),
}

impl Default for Repair {
    fn default() -> Self {
        Self {
            differs_at: watch::Sender::new(None),
            taking: RwLock::default(),
            expected: Mutex::default(),
            is_replacing: AtomicBool::new(false),
            replaced: Mutex::default(),
            sending: tokio::sync::Mutex::default(),
        }
    }
}

impl Repair {
    /// Whether the log is paused while its state is replaced.
    pub(super) fn is_replacing(&self) -> bool {
        self.is_replacing.load(Ordering::SeqCst)
    }

    /// Whether this node has found that it differs, and is not repaired yet.
    pub(super) fn is_under_way(&self) -> bool {
        self.differs_at.borrow().is_some()
    }

    /// Whether the leader's state with this metadata may replace this node's.
    pub(super) fn expects(&self, meta: &SnapshotMeta) -> bool {
        match &*self.expected.lock() {
            ExpectedState::Entries(entries) => number(meta.last_log_id.as_ref()) >= *entries,
            ExpectedState::Nothing | ExpectedState::Received(_) => false,
        }
    }

    /// The leader's state is on the disk.
    pub(super) fn received(&self, meta: &SnapshotMeta) {
        *self.expected.lock() = ExpectedState::Received(meta.last_log_id);
    }

    /// The warning for the cluster's status, if any.
    pub(super) fn warning(&self) -> Option<ClusterWarning> {
        if let Some(entry) = *self.differs_at.borrow() {
            return Some(ClusterWarning::StateDiffers { entry });
        }
        let (entry, at) = (*self.replaced.lock())?;
        (at.elapsed() < TOLD_FOR).then_some(ClusterWarning::StateReplaced { entry })
    }

    fn differs(&self, core: &LogCore, entry: u64) {
        let applied = number(core.machine.applied().as_ref());
        let is_new = self.differs_at.send_if_modified(|known| {
            let is_new = known.is_none();
            known.get_or_insert(entry);
            is_new
        });
        if is_new {
            tracing::error!(
                entry,
                applied,
                "the replicated state of this node differs from the leader's and is being replaced. A data \
                 folder that was restored from an older copy causes such a difference"
            );
        }
    }
}

/// Accepts entries of a leader, unless its log contradicts the entries that this node has applied.
pub(super) async fn take(
    core: &LogCore,
    sent: AppendEntriesRequest<Types>,
) -> Result<AppendEntriesResponse<RaftNode>, LogError> {
    let _taking = core.repair.taking.read().await;
    let ids = sent.prev_log_id.into_iter();
    let ids = ids.chain(sent.entries.iter().map(|entry| entry.log_id));
    let seen = if core.repair.is_under_way() {
        None
    } else {
        match contradiction(core.machine.applied(), ids, |index| core.entries.log_id(index)) {
            Ok(None) => return append(core, sent).await,
            Ok(seen) => seen,
            Err(error) => return Err(core.fatal(error)),
        }
    };
    // Still pass on a heartbeat, so that this node starts no election. openraft refuses an outdated leader
    // here.
    let heartbeat = AppendEntriesRequest {
        vote: sent.vote,
        prev_log_id: None,
        leader_commit: None,
        entries: Vec::new(),
    };
    let heard = append(core, heartbeat).await?;
    if matches!(heard, AppendEntriesResponse::HigherVote(_)) {
        return Ok(heard);
    }
    if let Some(index) = seen {
        core.repair.differs(core, index + 1);
    }
    let entry = core.repair.differs_at.borrow().unwrap_or_default();
    Err(LogError::StateDiffers { entry })
}

async fn append(
    core: &LogCore,
    sent: AppendEntriesRequest<Types>,
) -> Result<AppendEntriesResponse<RaftNode>, LogError> {
    let taken = core.raft().append_entries(sent).await;
    taken.map_err(|error| core.fatal(error))
}

/// Whether a snapshot that the leader sends contradicts what this node has applied: openraft cannot install it then.
pub(super) fn refuses(core: &LogCore, meta: &SnapshotMeta) -> Result<bool, LogError> {
    if core.repair.is_under_way() {
        return Ok(true);
    }
    let seen = contradiction(core.machine.applied(), meta.last_log_id, |index| {
        core.entries.log_id(index)
    });
    let seen = seen.map_err(|error| core.fatal(error))?;
    if let Some(index) = seen {
        core.repair.differs(core, index + 1);
    }
    Ok(seen.is_some())
}

/// Compares this node with the leader, and repairs it, until cancelled.
pub(super) async fn run(core: &LogCore) {
    tokio::join!(compare(core), repair(core));
}

/// The leader that this node follows.
fn other_leader(core: &LogCore) -> Option<NodeId> {
    let (leader, _) = core.leader_now()?;
    (leader != core.own).then_some(leader)
}

async fn compare(core: &LogCore) {
    let mut compared = None;
    let mut ticker = Ticker::new(COMPARE_INTERVAL);
    loop {
        ticker.tick().await;
        let digest = core.machine.digest();
        let is_due = digest != compared && !core.repair.is_under_way();
        if !is_due {
            continue;
        }
        let Some(own) = digest else {
            continue;
        };
        let Some(leader) = other_leader(core) else {
            continue;
        };
        let question = LogRequest::Compare(own);
        match ask::<DigestComparison>(core, leader, &question, Deadline::within(COMPARE_TIMEOUT)).await {
            Ok(DigestComparison::Same) => compared = digest,
            Ok(DigestComparison::Different) => core.repair.differs(core, own.entry),
            Ok(DigestComparison::Unknown) => {}
            Err(error) => tracing::debug!(%error, "cannot compare the digest of the state"),
        }
    }
}

pub(super) async fn compare_for(
    core: &LogCore,
    follower: NodeId,
    theirs: LogDigest,
) -> Result<DigestComparison, LogError> {
    let leader = core.leader_now().map(|(leader, _)| leader);
    if leader != Some(core.own) {
        return Err(LogError::NotLeader { leader });
    }
    // What a follower has applied was committed, so the leader has it.
    let compared = if theirs.entry > last_entry(core).await? {
        DigestComparison::Different
    } else {
        core.machine.compare(theirs)
    };
    if compared == DigestComparison::Different {
        // A deposed leader that does not know it yet lacks the entries of its successor.
        serve::confirm_leadership(core, Deadline::within(CONFIRMATION_TIMEOUT)).await?;
        tracing::error!(%follower, entry = theirs.entry, "the replicated state of a follower differs from this leader's");
    }
    Ok(compared)
}

/// The number of the last entry in this node's log.
async fn last_entry(core: &LogCore) -> Result<u64, LogError> {
    let state = core.entries.clone().get_log_state().await;
    let state = state.map_err(|error| core.fatal(error))?;
    Ok(number(state.last_log_id.as_ref()))
}

async fn repair(core: &LogCore) {
    let mut differs_at = core.repair.differs_at.subscribe();
    loop {
        let entry = match differs_at.wait_for(Option::is_some).await {
            Ok(entry) => entry.unwrap_or_default(),
            Err(_) => return,
        };
        if let Err(error) = replace_state(core, entry).await {
            tracing::warn!(%error, "cannot get the leader's state yet");
            tokio::time::sleep(ASK_AGAIN_AFTER).await;
        }
    }
}

async fn replace_state(core: &LogCore, entry: u64) -> Result<(), LogError> {
    let repair = &core.repair;
    if !repair.is_replacing() {
        match core.leader_now() {
            Some((leader, _)) if leader == core.own => {
                // This node leads now, so its state is the reference for the others.
                repair.differs_at.send_replace(None);
                return Ok(());
            }
            Some((leader, term)) => fetch(core, leader, term).await?,
            None => return Err(transfer("no leader is known")),
        }
    }
    let replaced = replace(core).await;
    repair.is_replacing.store(false, Ordering::SeqCst);
    replaced?;
    *repair.replaced.lock() = Some((entry, Instant::now()));
    repair.differs_at.send_replace(None);
    let applied = number(core.machine.applied().as_ref());
    tracing::warn!(
        applied,
        "the replicated state of this node was replaced by the leader's"
    );
    Ok(())
}

/// Fetches the leader's state, and records durably that it will replace this node's.
async fn fetch(core: &LogCore, leader: NodeId, term: Term) -> Result<(), LogError> {
    let entries = acknowledged_to(core, leader, term).await?;
    *core.repair.expected.lock() = ExpectedState::Entries(entries);
    let question = LogRequest::SendState { entries };
    let sent = tokio::select! {
        sent = ask::<()>(core, leader, &question, Deadline::within(SEND_TIMEOUT)) => sent,
        () = another_leads(core, leader) => Err(transfer("another node has become the leader")),
    };
    let received = std::mem::take(&mut *core.repair.expected.lock());
    sent?;
    let ExpectedState::Received(Some(last)) = received else {
        return Err(transfer("the leader sent no data"));
    };
    let planned = core.entries.plan_restart(last).await;
    planned.map_err(|error| core.fatal(error))?;
    core.repair.is_replacing.store(true, Ordering::SeqCst);
    Ok(())
}

/// Returns once this node follows another leader.
async fn another_leads(core: &LogCore, leader: NodeId) {
    let mut leaders = core.leader.subscribe();
    let _ = leaders
        .wait_for(|now| now.is_some_and(|(now, _)| now != leader))
        .await;
}

/// How many entries the leader's state must have at least: it may count on this node for what the node has acknowledged.
async fn acknowledged_to(core: &LogCore, leader: NodeId, term: Term) -> Result<u64, LogError> {
    let _nothing_is_taken = core.repair.taking.write().await;
    let state = core.entries.clone().get_log_state().await;
    let last = state.map_err(|error| core.fatal(error))?.last_log_id;
    let leader = CommittedLeaderId::new(term.0, RaftNode(leader));
    let is_of_leader = last.is_some_and(|last| last.leader_id == leader);
    Ok(if is_of_leader { number(last.as_ref()) } else { 0 })
}

async fn replace(core: &LogCore) -> Result<(), LogError> {
    let _ = core.raft().shutdown().await; // only fails when its task was cancelled
    let replaced = core.machine.finish_replacing(&core.entries).await;
    replaced.map_err(|error| core.fatal(error))?;
    core.start_again().await
}

/// Sends the state of this node, which leads, to a member that differs; returns once the member has it.
pub(super) async fn send_state(core: &LogCore, to: NodeId, entries: u64) -> Result<(), LogError> {
    let Ok(_turn) = core.repair.sending.try_lock() else {
        return Err(transfer("the leader is sending its state to another node"));
    };
    let raft = core.raft();
    let state = raft.with_raft_state(|state| (*state.vote_ref(), state.committed));
    let (vote, committed) = state.await.map_err(|error| core.fatal(error))?;
    if !vote.is_committed() || vote.leader_id.node_id.0 != core.own {
        let leader = core.leader_now().map(|(leader, _)| leader);
        return Err(LogError::NotLeader { leader });
    }
    let needed = entries
        .min(last_entry(core).await?)
        .max(number(committed.as_ref()));
    let mut applied = core.views.applied.clone();
    let has_applied = applied.wait_for(|applied| *applied >= needed);
    if !matches!(tokio::time::timeout(APPLY_TIMEOUT, has_applied).await, Ok(Ok(_))) {
        return Err(transfer("the leader has not applied all entries yet"));
    }
    let copied = core.machine.copy().await;
    let (meta, file) = copied.map_err(|error| transfer(&error.to_string()))?;
    let snapshot = Snapshot {
        meta,
        snapshot: Box::new(file.clone()),
    };
    let sent = core.network.send_state(to, vote, snapshot).await;
    file.discard();
    match sent {
        Ok(theirs) if theirs <= vote => Ok(()),
        Ok(_) => Err(LogError::NotLeader { leader: None }),
        Err(reason) => Err(transfer(&reason)),
    }
}

fn transfer(reason: &str) -> LogError {
    LogError::StateTransfer {
        reason: reason.to_owned(),
    }
}

async fn ask<T: DeserializeOwned>(
    core: &LogCore,
    leader: NodeId,
    question: &LogRequest,
    deadline: Deadline,
) -> Result<T, LogError> {
    let question = encoding::encode(question).map_err(|error| core.fatal(error))?;
    let answer = core
        .network
        .transport
        .ask(leader, question.into(), deadline)
        .await;
    let answer = answer.map_err(|error| transfer(&error.to_string()))?;
    encoding::decode(&answer).map_err(|error| transfer(&error.to_string()))
}
