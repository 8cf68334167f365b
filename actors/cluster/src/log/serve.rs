//! Requests of other nodes to this node's log.

use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use openraft::raft::{VoteRequest, VoteResponse};
use serde::Serialize;
use tokio::time::Instant;
use troupe_protocol::id::NodeId;
use troupe_protocol::wire as encoding;

use super::alive;
use super::command::{Term, WriteRequest};
use super::core::LogCore;
use super::error::LogError;
use super::machine::number;
use super::propose::ProposalOutcome;
use super::raft::RaftNode;
use super::votes::candidate_of;
use super::wire::{AppendAnswer, LeaderAnswer, LogRequest, VoteAnswer};
use super::{repair, stand};
use troupe_runtime::Deadline;

/// The upper limit of a timeout that another node requests.
const TIMEOUT_MAX: Duration = Duration::from_secs(60);
/// Between two attempts to confirm the last committed entry.
const CONFIRM_AGAIN: Duration = Duration::from_millis(20);

/// Answers a request of another node.
pub(super) async fn answer(core: &LogCore, from: NodeId, question: &[u8]) -> Result<Bytes, LogError> {
    let question: LogRequest = encoding::decode(question).map_err(|error| LogError::Misunderstood {
        from,
        reason: error.to_string(),
    })?;
    match question {
        LogRequest::Append(append) => {
            let sent = append.unpack(from);
            core.words.lock().note(candidate_of(&sent.vote), Instant::now());
            let taken = repair::take(core, sent).await?;
            core.reach.lock().heard();
            encoded(&AppendAnswer(taken))
        }
        LogRequest::Vote(request) => {
            if request.vote.leader_id.node_id.0 != from {
                return Err(LogError::Misunderstood {
                    from,
                    reason: "the vote request names another node".to_owned(),
                });
            }
            encoded(&VoteAnswer(vote(core, request).await?))
        }
        LogRequest::SnapshotPart(part) => encoded(&core.receiver.part(core, from, part).await?),
        LogRequest::SnapshotEnd { snapshot, vote, meta } => {
            core.words.lock().note(candidate_of(&vote), Instant::now());
            encoded(&core.receiver.end(core, from, snapshot, vote, meta).await?)
        }
        LogRequest::Propose { requests, within_ms } => {
            encoded(&propose_all(core, requests, within(within_ms)).await)
        }
        LogRequest::StandForElection => {
            // The node that asks may be a deposed leader that does not know its successor.
            if stand::when_free(core, from, Duration::ZERO).await? {
                return Ok(Bytes::new());
            }
            let leader = core.leader_now().map(|(leader, _)| leader);
            Err(LogError::NotLeader { leader })
        }
        LogRequest::Follow { term } => {
            core.words.lock().note((Term(term), from), Instant::now());
            alive::follow(core, from, Term(term))
        }
        LogRequest::ReadIndex { within_ms } => encoded(&read_index(core, within(within_ms)).await),
        LogRequest::Compare(digest) => encoded(&repair::compare_for(core, from, digest).await?),
        LogRequest::SendState { entries } => encoded(&repair::send_state(core, from, entries).await?),
    }
}

async fn vote(core: &LogCore, request: VoteRequest<RaftNode>) -> Result<VoteResponse<RaftNode>, LogError> {
    let mut ballot = core.network.votes.ballot().await;
    if !ballot.is_free() || !core.may_vote() {
        return Ok(core.refusal());
    }
    ballot.give(candidate_of(&request.vote));
    let answer = core.raft().vote(request).await;
    let answer = answer.map_err(|error| core.fatal(error))?;
    if !answer.vote_granted {
        ballot.take_back();
    }
    Ok(answer)
}

fn within(within_ms: u64) -> Deadline {
    Deadline::within(Duration::from_millis(within_ms).min(TIMEOUT_MAX))
}

fn encoded<T: Serialize>(answer: &T) -> Result<Bytes, LogError> {
    let bytes = encoding::encode(answer).map_err(|error| LogError::Stopped {
        reason: error.to_string(),
    })?;
    Ok(bytes.into())
}

/// Proposes requests at this node, if it leads.
pub(super) async fn propose_all(
    core: &LogCore,
    requests: Vec<WriteRequest>,
    deadline: Deadline,
) -> LeaderAnswer {
    if let Err(refusal) = refuse_to_lead(core) {
        return refusal;
    }
    let proposed = requests
        .into_iter()
        .map(|request| core.proposals.propose(request));
    let proposed = futures::future::join_all(proposed);
    let Ok(proposed) = tokio::time::timeout_at(deadline.instant(), proposed).await else {
        let reason = "no majority stored the change in time".to_owned();
        return LeaderAnswer::Unknown { reason };
    };
    let mut done = Vec::with_capacity(proposed.len());
    for proposed in proposed {
        match proposed {
            ProposalOutcome::Done(number, outcome) => done.push((number, outcome)),
            ProposalOutcome::NotLeader { may: false } => {
                return LeaderAnswer::NotLeader {
                    leader: core.leader_now().map(|(leader, _)| leader),
                };
            }
            ProposalOutcome::NotLeader { may: true } => {
                let reason = "the leader stepped down".to_owned();
                return LeaderAnswer::Unknown { reason };
            }
            ProposalOutcome::Overloaded => {
                let waiting = core.proposals.waiting() as u64;
                return LeaderAnswer::Overloaded { waiting };
            }
            ProposalOutcome::Stopped(reason) => return LeaderAnswer::Stopped { reason },
        }
    }
    LeaderAnswer::Done(done)
}

fn refuse_to_lead(core: &LogCore) -> Result<(), LeaderAnswer> {
    if let Err(error) = core.refuse_stopped() {
        let reason = match error {
            LogError::Stopped { reason } => reason,
            error => error.to_string(),
        };
        return Err(LeaderAnswer::Stopped { reason });
    }
    match core.leader_now() {
        Some((leader, _)) if leader == core.own => {
            if core.hands_over.load(Ordering::SeqCst) {
                return Err(LeaderAnswer::NotLeader { leader: None });
            }
        }
        other => {
            return Err(LeaderAnswer::NotLeader {
                leader: other.map(|(leader, _)| leader),
            });
        }
    }
    if core.has_lost_quorum() {
        let reason = "the leader cannot reach a majority".to_owned();
        return Err(LeaderAnswer::NoQuorum { reason });
    }
    Ok(())
}

/// The entry that a node must have applied to show everything acknowledged before this request.
///
/// Not openraft's own confirmation, which waits for only one heartbeat interval and so always fails between distant nodes.
pub(super) async fn read_index(core: &LogCore, deadline: Deadline) -> LeaderAnswer {
    loop {
        if let Err(refusal) = refuse_to_lead(core) {
            return refusal;
        }
        let attempt = deadline.earlier(Deadline::within(core.settings.quorum_lost_after()));
        let read = tokio::time::timeout_at(attempt.instant(), confirmed_commit(core, attempt)).await;
        if let Ok(Some(read)) = read {
            return LeaderAnswer::ReadIndex(read);
        }
        if deadline.remaining() < CONFIRM_AGAIN {
            let reason = "no majority confirmed the leader in time".to_owned();
            return LeaderAnswer::NoQuorum { reason };
        }
        tokio::time::sleep(CONFIRM_AGAIN).await;
    }
}

/// The last committed entry, once a majority has confirmed that no other leader can have committed a later one (Raft dissertation,
/// section 6.4).
async fn confirmed_commit(core: &LogCore, deadline: Deadline) -> Option<u64> {
    // Read before a majority confirms, because a leader that steps down meanwhile loses this value.
    let committed_before_start = core.committed_before_start();
    let raft = core.raft();
    let state = raft.with_raft_state(|state| (*state.vote_ref(), state.committed));
    let (vote, committed) = state.await.ok()?;
    // Until a leader has committed an entry of its own, it does not know what its predecessors have committed.
    let committed = committed.filter(|entry| entry.leader_id == vote.leader_id)?;
    let asked_at = Instant::now();
    core.alive.ask_now();
    let confirmed = confirmed_after(core, asked_at, deadline).await.ok()?;
    let is_own_vote = candidate_of(&vote) == (confirmed.term, core.own);
    is_own_vote.then(|| number(Some(&committed)).max(committed_before_start))
}

/// A majority has acknowledged this node as leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LeadershipConfirmation {
    /// The leader's term.
    pub term: Term,
    /// When the leader sent the messages that the majority acknowledged: not before the confirmation was
    /// requested.
    pub sent_at: Instant,
}

/// Sends heartbeats now, if this node leads and is not transferring its leadership.
pub(super) async fn speak(core: &LogCore) -> Result<(), LogError> {
    if core.hands_over.load(Ordering::SeqCst) {
        return Ok(());
    }
    core.alive.ask_now();
    let spoken = core.raft().trigger().heartbeat().await;
    spoken.map_err(|error| core.fatal(error))
}

/// Returns once a majority has acknowledged this node in a round that was sent after the call.
///
/// Waits for the answers to the heartbeats that are sent anyway, so that many nodes which ask often cost no messages.
pub(super) async fn confirm_leadership(
    core: &LogCore,
    deadline: Deadline,
) -> Result<LeadershipConfirmation, LogError> {
    confirmed_after(core, Instant::now(), deadline).await
}

async fn confirmed_after(
    core: &LogCore,
    asked_at: Instant,
    deadline: Deadline,
) -> Result<LeadershipConfirmation, LogError> {
    let mut changes = core.network.quorum.changes();
    let mut leaders = core.leader.subscribe();
    loop {
        let term = match core.leader_now() {
            Some((leader, term)) if leader == core.own => term,
            other => {
                return Err(LogError::NotLeader {
                    leader: other.map(|(leader, _)| leader),
                });
            }
        };
        let sent_at = core.quorum_at().filter(|sent_at| *sent_at > asked_at);
        let still = core.leader_now() == Some((core.own, term));
        if still && let Some(sent_at) = sent_at {
            return Ok(LeadershipConfirmation { term, sent_at });
        }
        let changed = async {
            tokio::select! {
                _ = changes.changed() => {}
                _ = leaders.changed() => {}
            }
        };
        if tokio::time::timeout_at(deadline.instant(), changed)
            .await
            .is_err()
        {
            let reason = "no majority responded to the leader in time".to_owned();
            return Err(LogError::NoQuorum { reason });
        }
    }
}
