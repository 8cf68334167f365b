//! Group commit on the leader: requests that arrive together share a log entry, and so one write to the disk
//! and one round of replication.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures::{StreamExt, stream};
use tokio::sync::{Mutex, Semaphore, SemaphorePermit, mpsc, oneshot};

use super::command::MemberCommand;
use super::command::{LogCommand, RequestBatch, WriteOutcome, WriteRequest};
use super::core::LogCore;
use super::entries::REPLICATED_BYTES_MAX;
use super::machine::number;

/// The maximum number of queued requests; more are refused.
pub(super) const WAITING_MAX: usize = 4_096;
/// The maximum number of requests in one entry.
pub(super) const ENTRY_REQUESTS_MAX: usize = 256;
/// The pipeline's depth: this many pending entries hold back the next one. One is written while the previous
/// one is replicated; more would leave fewer requests to batch.
const HOLDING_ENTRIES_MAX: usize = 2;
/// How long an entry on the leader's disk holds back the next one. Waiting for distant voters would cost a request two round trips.
const HOLDING_TIME_MAX: Duration = Duration::from_millis(50);
/// The maximum number of entries that wait for a majority.
const ENTRIES_IN_FLIGHT_MAX: usize = 32;
/// The approximate size of a request's ID and metadata.
const REQUEST_BYTES: usize = 64;

/// The outcome of a request that was submitted to openraft.
#[derive(Debug)]
pub(super) enum ProposalOutcome {
    /// Committed and applied, in the entry with this number.
    Done(u64, WriteOutcome),
    /// This node does not lead, or no longer. If `may` is set, the request may be in the log and may yet be
    /// committed.
    NotLeader { may: bool },
    /// The queue is full.
    Overloaded,
    /// The log has stopped.
    Stopped(String),
}

struct PendingProposal {
    request: WriteRequest,
    reply: oneshot::Sender<ProposalOutcome>,
}

/// The queue of requests that wait for an entry.
pub(super) struct Proposals {
    queue: mpsc::Sender<PendingProposal>,
    /// Locked by the task that runs the proposals, again after a restart of the actor.
    waiting: Mutex<mpsc::Receiver<PendingProposal>>,
    count: AtomicUsize,
}

impl Default for Proposals {
    fn default() -> Self {
        let (queue, waiting) = mpsc::channel(WAITING_MAX);
        Self {
            queue,
            waiting: Mutex::new(waiting),
            count: AtomicUsize::new(0),
        }
    }
}

impl Proposals {
    /// Submits a request to openraft and waits for its outcome.
    pub(super) async fn propose(&self, request: WriteRequest) -> ProposalOutcome {
        let (reply, proposed) = oneshot::channel();
        if self.queue.try_send(PendingProposal { request, reply }).is_err() {
            return ProposalOutcome::Overloaded;
        }
        proposed.await.unwrap_or(ProposalOutcome::NotLeader { may: true })
    }

    /// How many requests are queued or in flight.
    pub(super) fn waiting(&self) -> usize {
        self.count.load(Ordering::Relaxed) + (WAITING_MAX - self.queue.capacity())
    }
}

/// Groups requests into entries and writes them, until cancelled.
pub(super) async fn run(core: &LogCore) {
    let waiting = core.proposals.waiting.lock().await;
    core.proposals.count.store(0, Ordering::Relaxed); // the entries of an earlier run were cancelled
    let places = &Semaphore::new(HOLDING_ENTRIES_MAX);
    let groups = stream::unfold((waiting, VecDeque::new()), |(mut waiting, mut next)| async move {
        let place = places.acquire().await.ok()?;
        if next.is_empty() {
            next.push_back(waiting.recv().await?);
        }
        fill(&mut next, &mut waiting);
        Some(((take_group(&mut next), place), (waiting, next)))
    });
    let written = groups.for_each_concurrent(ENTRIES_IN_FLIGHT_MAX, |(group, place)| async move {
        tokio::select! {
            biased;
            () = write(core, group) => {}
            () = hold_back(core, place) => {}
        }
    });
    written.await;
}

/// Holds an entry's permit until only other voters delay the entry. Never returns.
async fn hold_back(core: &LogCore, place: SemaphorePermit<'_>) {
    tokio::time::sleep(HOLDING_TIME_MAX).await;
    // openraft answers once the entries before are on the disk, so a slow disk still gets few and large ones.
    let _ = core.raft().with_raft_state(|_| ()).await;
    drop(place);
    std::future::pending().await
}

fn fill(next: &mut VecDeque<PendingProposal>, waiting: &mut mpsc::Receiver<PendingProposal>) {
    while next.len() < ENTRY_REQUESTS_MAX {
        match waiting.try_recv() {
            Ok(request) => next.push_back(request),
            Err(_) => return,
        }
    }
}

/// Takes as many requests from the front as fit into an entry.
fn take_group(next: &mut VecDeque<PendingProposal>) -> Vec<PendingProposal> {
    let mut bytes = 0;
    let mut group = Vec::new();
    while let Some(waiting) = next.front() {
        bytes += bytes_of(&waiting.request);
        if !group.is_empty() && (bytes > REPLICATED_BYTES_MAX || group.len() >= ENTRY_REQUESTS_MAX) {
            break;
        }
        group.extend(next.pop_front());
    }
    group
}

fn bytes_of(request: &WriteRequest) -> usize {
    REQUEST_BYTES
        + match &request.command {
            LogCommand::Records(batch) => batch.bytes(),
            LogCommand::Member(MemberCommand::Place(changes)) => {
                serde_json::to_vec(changes).map_or(0, |json| json.len())
            }
            LogCommand::Member(_) => 4_096,
        }
}

async fn write(core: &LogCore, group: Vec<PendingProposal>) {
    let (requests, replies): (Vec<WriteRequest>, Vec<_>) = group
        .into_iter()
        .map(|waiting| (waiting.request, waiting.reply))
        .unzip();
    let count = requests.len();
    core.proposals.count.fetch_add(count, Ordering::Relaxed);
    let proposed = write_entry(core, RequestBatch { requests }).await;
    core.proposals.count.fetch_sub(count, Ordering::Relaxed);
    for (reply, proposed) in replies.into_iter().zip(proposed) {
        let _ = reply.send(proposed); // the caller may have given up
    }
}

async fn write_entry(core: &LogCore, entry: RequestBatch) -> Vec<ProposalOutcome> {
    let count = entry.len();
    let all = |proposed: fn() -> ProposalOutcome| (0..count).map(|_| proposed()).collect();
    let leads = core.leader_now().is_some_and(|(leader, _)| leader == core.own);
    if !leads {
        return all(|| ProposalOutcome::NotLeader { may: false });
    }
    let receiver = match core.raft().client_write_ff(entry).await {
        Ok(receiver) => receiver,
        Err(error) => {
            let stopped = || ProposalOutcome::Stopped(error.to_string());
            return (0..count).map(|_| stopped()).collect();
        }
    };
    match receiver.await {
        Ok(Ok(written)) => {
            let at = number(Some(&written.log_id));
            let outcomes = written.data.0.into_iter();
            outcomes
                .map(|outcome| ProposalOutcome::Done(at, outcome))
                .collect()
        }
        // Refused at once, or truncated from the log: in that case the entry may be in the logs of other
        // nodes.
        Ok(Err(_)) | Err(_) => all(|| ProposalOutcome::NotLeader { may: true }),
    }
}
