//! openraft's network over the transport.

use std::collections::BTreeSet;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use bytes::Bytes;
use futures::future::BoxFuture;
use openraft::error::{
    Fatal, NetworkError, PayloadTooLarge, RPCError, RaftError, ReplicationClosed, StreamingError, Unreachable,
};
use openraft::network::{Backoff, RPCOption};
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, SnapshotResponse, VoteRequest, VoteResponse,
};
use openraft::{EmptyNode, OptionalSend, RaftNetwork, RaftNetworkFactory};
use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use tokio::time::Instant;
use troupe_protocol::id::NodeId;
use troupe_protocol::wire;
use troupe_runtime::blocking;

use super::command::Term;
use super::quorum::QuorumClock;
use super::raft::{LogId, RaftNode, Snapshot, Types, Vote};
use super::transport::{RaftTransport, TransportError};
use super::votes::{VoteTracker, candidate_of};
use super::wire::{
    AppendAnswer, AppendRequest, Heartbeat, LogRequest, SnapshotAnswer, SnapshotPart, VoteAnswer,
};
use troupe_runtime::Deadline;

/// Learners start no elections, so they need heartbeats only rarely.
const LEARNER_HEARTBEAT: Duration = Duration::from_secs(5);
/// How soon a node that could not be reached is tried again.
const RETRY_UNREACHABLE: Duration = Duration::from_millis(200);
/// How long to wait for a node with a slow disk to acknowledge entries, before they are sent again.
const ENTRIES_TIMEOUT: Duration = Duration::from_secs(2);
const SNAPSHOT_PART_BYTES: usize = 128 * 1024;
const SNAPSHOT_PART_TIMEOUT: Duration = Duration::from_secs(5);
/// The timeout for installing a snapshot, which replaces the whole state. The time that a slow node needs for
/// the snapshot's size is added.
const SNAPSHOT_INSTALL_TIMEOUT: Duration = Duration::from_secs(60);
const INSTALLED_BYTES_PER_S_MIN: u64 = 500_000;

/// The state that all connections of this node share. Cheap to clone.
#[derive(Clone)]
pub(super) struct Network {
    pub(super) own: NodeId,
    pub(super) transport: Arc<dyn RaftTransport>,
    pub(super) quorum: Arc<QuorumClock>,
    /// The voters, as of the latest configuration that this node knows.
    pub(super) voters: Arc<ArcSwap<BTreeSet<NodeId>>>,
    pub(super) votes: Arc<VoteTracker>,
}

/// The Raft connection to one node.
pub(super) struct Connection {
    network: Network,
    to: NodeId,
    /// The last successful heartbeat, and when it was sent.
    heartbeat: Option<(Heartbeat, Instant)>,
    /// Entries that are not acknowledged yet. openraft retries after one heartbeat interval, but sending them
    /// again would only add load to a slow disk.
    under_way: Option<UnderWay>,
}

/// Entries in flight to a node and its disk.
struct UnderWay {
    stretch: EntryRange,
    sent_at: Instant,
    /// Never locked: the mutex makes the future `Sync`, as openraft requires.
    answer: Mutex<BoxFuture<'static, Result<Bytes, TransportError>>>,
}

/// A range of the log, as a leader sends it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct EntryRange {
    term: Term,
    previous: Option<LogId>,
    last: Option<LogId>,
}

type AppendResponse = AppendEntriesResponse<RaftNode>;
/// Also the error of vote requests.
type AppendError = RPCError<RaftNode, EmptyNode, RaftError<RaftNode>>;

/// Why a request to another node's log got no usable answer.
#[derive(Debug, thiserror::Error)]
enum AskError {
    #[error("cannot encode the request: {0}")]
    Request(wire::WireError),
    #[error(transparent)]
    Transport(#[from] TransportError),
    #[error("cannot decode the response: {0}")]
    Answer(wire::WireError),
}

impl RaftNetworkFactory<Types> for Network {
    type Network = Connection;

    async fn new_client(&mut self, target: RaftNode, _node: &EmptyNode) -> Connection {
        Connection {
            network: self.clone(),
            to: target.0,
            heartbeat: None,
            under_way: None,
        }
    }
}

impl Network {
    /// Sends a whole state. Returns the receiver's vote.
    pub(super) async fn send_state(&self, to: NodeId, vote: Vote, state: Snapshot) -> Result<Vote, String> {
        let connection = Connection {
            network: self.clone(),
            to,
            heartbeat: None,
            under_way: None,
        };
        let sent = connection.send_snapshot(vote, state).await;
        sent.map_err(|error| error.to_string())
    }
}

impl Connection {
    async fn ask<A: DeserializeOwned>(
        &self,
        question: &LogRequest,
        deadline: Deadline,
    ) -> Result<A, AskError> {
        let request = wire::encode(question).map_err(AskError::Request)?;
        let transport = &self.network.transport;
        let answer = transport.ask(self.to, Bytes::from(request), deadline).await?;
        wire::decode(&answer).map_err(AskError::Answer)
    }

    #[expect(clippy::result_large_err, reason = "the error is openraft's")]
    async fn beat(
        &mut self,
        append: AppendRequest,
        heartbeat: Heartbeat,
        term: Term,
        wait: Duration,
    ) -> Result<AppendResponse, AppendError> {
        if self.is_superfluous(heartbeat) {
            return Ok(AppendEntriesResponse::Success);
        }
        let sent_at = Instant::now();
        let answer = self
            .ask(&LogRequest::Append(append), Deadline::within(wait))
            .await;
        let AppendAnswer(answer) = answer.map_err(rpc_error)?;
        self.note(&answer, term, sent_at);
        let is_good = matches!(answer, AppendEntriesResponse::Success);
        self.heartbeat = is_good.then_some((heartbeat, sent_at));
        Ok(answer)
    }

    #[expect(clippy::result_large_err, reason = "the error is openraft's")]
    async fn replicate(
        &mut self,
        append: AppendRequest,
        stretch: EntryRange,
        wait: Duration,
    ) -> Result<AppendResponse, AppendError> {
        self.heartbeat = None;
        let sent = self.under_way.as_ref().map(|sent| sent.stretch);
        if !sent.is_some_and(|sent| stretch.begins_with(&sent)) {
            let entries = append.entries();
            let sent = self.send(append, stretch);
            self.under_way = Some(sent.map_err(|error| send_error(error, entries))?);
        }
        let Some(sent) = &mut self.under_way else {
            return Err(rpc_error(TransportError::NotSent(String::new()).into()));
        };
        let Ok(answer) = tokio::time::timeout(wait, sent.answer.get_mut()).await else {
            let late = format!("node {} has not written the entries yet", self.to);
            return Err(rpc_error(TransportError::NoAnswer(late).into()));
        };
        let beginning = sent.stretch;
        let sent_at = sent.sent_at;
        self.under_way = None;
        let answer = answer.map_err(|error| rpc_error(error.into()))?;
        let decoded = wire::decode(&answer).map_err(AskError::Answer);
        let AppendAnswer(answer) = decoded.map_err(rpc_error)?;
        self.note(&answer, beginning.term, sent_at);
        Ok(stretch.answer(&beginning, answer))
    }

    fn send(&self, append: AppendRequest, stretch: EntryRange) -> Result<UnderWay, AskError> {
        let request = wire::encode(&LogRequest::Append(append)).map_err(AskError::Request)?;
        let sent_at = Instant::now();
        let within = Deadline::within(ENTRIES_TIMEOUT);
        let answer = self.network.transport.ask(self.to, request.into(), within);
        Ok(UnderWay {
            stretch,
            sent_at,
            answer: Mutex::new(answer),
        })
    }

    fn note(&self, answer: &AppendResponse, term: Term, sent_at: Instant) {
        if !matches!(answer, AppendEntriesResponse::HigherVote(_)) {
            // As in `alive`: the answer does not count if this node has voted for another meanwhile.
            let note = || self.network.quorum.answered(self.to, term, sent_at);
            self.network.votes.unless_voted((term, self.network.own), note);
        }
    }

    fn is_superfluous(&self, heartbeat: Heartbeat) -> bool {
        if self.network.voters.load().contains(&self.to) {
            return false;
        }
        self.heartbeat.is_some_and(|(last, at)| {
            let is_fresh = at.elapsed() < LEARNER_HEARTBEAT;
            // After a reconnect, the peer may be a new process that knows no leader yet.
            last == heartbeat && is_fresh && self.network.transport.is_open_since(self.to, at)
        })
    }

    async fn send_snapshot(&self, vote: Vote, snapshot: Snapshot) -> Result<Vote, AskError> {
        let number = fastrand::u64(..);
        let file = *snapshot.snapshot;
        let mut offset = 0;
        loop {
            let part = file.clone();
            let read = blocking(move || part.read_at(offset, SNAPSHOT_PART_BYTES));
            let bytes = read.await.map_err(std::io::Error::other).and_then(|read| read);
            let bytes = bytes.map_err(|error| TransportError::NotSent(error.to_string()))?;
            if bytes.is_empty() {
                break;
            }
            let length = bytes.len() as u64;
            let part = SnapshotPart {
                snapshot: number,
                vote,
                offset,
                bytes,
            };
            let within = Deadline::within(SNAPSHOT_PART_TIMEOUT);
            let answer = self.ask(&LogRequest::SnapshotPart(part), within).await?;
            let theirs = taken(answer)?;
            if theirs > vote {
                return Ok(theirs);
            }
            offset += length;
        }
        let end = LogRequest::SnapshotEnd {
            snapshot: number,
            vote,
            meta: snapshot.meta,
        };
        let within = SNAPSHOT_INSTALL_TIMEOUT + Duration::from_secs(offset / INSTALLED_BYTES_PER_S_MIN);
        let answer = self.ask(&end, Deadline::within(within)).await?;
        taken(answer)
    }
}

impl EntryRange {
    fn of(rpc: &AppendEntriesRequest<Types>) -> Self {
        Self {
            term: Term(rpc.vote.leader_id.term),
            previous: rpc.prev_log_id,
            last: rpc.entries.last().map(|entry| entry.log_id),
        }
    }

    /// Whether `other` is this range or a prefix of it, so that its answer also applies to this range.
    fn begins_with(&self, other: &Self) -> bool {
        let is_same = self.term == other.term && self.previous == other.previous;
        is_same && self.last >= other.last
    }

    /// The response for this range, given the response for the range `sent`.
    fn answer(&self, sent: &Self, answer: AppendResponse) -> AppendResponse {
        match answer {
            AppendEntriesResponse::Success if sent.last < self.last => {
                AppendEntriesResponse::PartialSuccess(sent.last)
            }
            AppendEntriesResponse::PartialSuccess(upto) if upto >= self.last => {
                AppendEntriesResponse::Success
            }
            answer => answer,
        }
    }
}

fn taken(answer: SnapshotAnswer) -> Result<Vote, AskError> {
    match answer {
        SnapshotAnswer::Taken { vote } => Ok(vote),
        SnapshotAnswer::Restart { reason } => Err(TransportError::Refused(reason).into()),
    }
}

impl RaftNetwork<Types> for Connection {
    async fn append_entries(
        &mut self,
        rpc: AppendEntriesRequest<Types>,
        option: RPCOption,
    ) -> Result<AppendResponse, AppendError> {
        let stretch = EntryRange::of(&rpc);
        let append = AppendRequest::pack(rpc, self.network.own);
        match append.heartbeat() {
            Some(heartbeat) => {
                self.beat(append, heartbeat, stretch.term, option.hard_ttl())
                    .await
            }
            None => self.replicate(append, stretch, option.hard_ttl()).await,
        }
    }

    async fn vote(
        &mut self,
        rpc: VoteRequest<RaftNode>,
        option: RPCOption,
    ) -> Result<VoteResponse<RaftNode>, RPCError<RaftNode, EmptyNode, RaftError<RaftNode>>> {
        let deadline = Deadline::within(option.hard_ttl());
        // openraft would let a deposed or restarted leader start an election before this time.
        tokio::time::sleep_until(self.network.quorum.free_at()).await;
        self.network.votes.stand(candidate_of(&rpc.vote)).await;
        let answer = self.ask(&LogRequest::Vote(rpc), deadline).await;
        let VoteAnswer(answer) = answer.map_err(rpc_error)?;
        Ok(answer)
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<RaftNode>, StreamingError<Types, Fatal<RaftNode>>> {
        tokio::select! {
            closed = cancel => Err(StreamingError::Closed(closed)),
            sent = self.send_snapshot(vote, snapshot) => match sent {
                Ok(vote) => Ok(SnapshotResponse::new(vote)),
                Err(error) => Err(StreamingError::Unreachable(Unreachable::new(&error))),
            },
        }
    }

    fn backoff(&self) -> Backoff {
        Backoff::new(std::iter::repeat(RETRY_UNREACHABLE))
    }
}

/// A message that is too large is retried with fewer entries.
fn send_error(error: AskError, entries: usize) -> AppendError {
    match error {
        AskError::Request(wire::WireError::TooLarge { .. } | wire::WireError::Encode(_)) if entries > 1 => {
            PayloadTooLarge::new_entries_hint(entries as u64 / 2).into()
        }
        error => rpc_error(error),
    }
}

/// A request without an answer is retried at once; all other failures after a back-off.
fn rpc_error(error: AskError) -> AppendError {
    match error {
        AskError::Transport(TransportError::NoAnswer(_)) => NetworkError::new(&error).into(),
        error => Unreachable::new(&error).into(),
    }
}
