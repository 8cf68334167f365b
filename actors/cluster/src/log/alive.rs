//! Signs of life between the leader and the other voters, which no disk delays.
//!
//! openraft waits for the disk with each entry and answers nothing meanwhile. On slow disks followers would not hear of
//! their leader, nor it of them: leases would run out, and voters elect others that are no quicker. So a leader asks voters
//! from which it has had no answer for a moment whether they follow it still, and those say so from memory. What such an
//! answer promises is in [`super::votes`].
//!
//! A disk that hangs is not slow: a node that openraft has kept waiting for longer than [`STUCK_AFTER`] neither asks nor
//! answers, and falls silent as if it were gone.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Instant;
use troupe_protocol::id::NodeId;
use troupe_protocol::wire as encoding;
use troupe_runtime::Ticker;

use super::command::Term;
use super::core::LogCore;
use super::error::LogError;
use super::wire::LogRequest;
use troupe_runtime::Deadline;

/// The longest that a disk may take and count as slow.
const STUCK_AFTER: Duration = Duration::from_secs(2);

/// The liveness of this node.
#[derive(Debug, Default)]
pub(super) struct LeaderContact {
    /// Since when openraft has not come to answering.
    waits_since: Mutex<Option<Instant>>,
    /// Has the voters asked at once, for a request that waits for a majority.
    urgent: Notify,
}

impl LeaderContact {
    /// Has the voters asked now, if this node leads.
    pub(super) fn ask_now(&self) {
        self.urgent.notify_one();
    }

    fn is_stuck(&self) -> bool {
        let waits_since = *self.waits_since.lock();
        waits_since.is_some_and(|since| since.elapsed() > STUCK_AFTER)
    }
}

/// Answers whether this node follows the leader of this term, and if so, stays with it for a while.
pub(super) fn follow(core: &LogCore, leader: NodeId, term: Term) -> Result<Bytes, LogError> {
    let known = core.leader_now();
    let may_follow = known == Some((leader, term)) && !core.alive.is_stuck();
    if !may_follow || !core.network.votes.follow((term, leader)) {
        let leader = known.map(|(known, _)| known).filter(|known| *known != leader);
        return Err(LogError::NotLeader { leader });
    }
    core.raft().runtime_config().elect(false);
    core.reach.lock().heard();
    Ok(Bytes::new())
}

/// Asks while this node leads, and watches openraft, until cancelled.
pub(super) async fn run(core: &LogCore) {
    tokio::join!(watch_openraft(core), ask_voters(core));
}

async fn watch_openraft(core: &LogCore) {
    loop {
        let mut replaced = core.replaced();
        core.alive.waits_since.lock().get_or_insert_with(Instant::now);
        if core.raft().with_raft_state(|_| ()).await.is_err() {
            // It has stopped, and this node says nothing more until another takes its place.
            if replaced.changed().await.is_err() {
                return;
            }
            continue;
        }
        *core.alive.waits_since.lock() = None;
        tokio::time::sleep(core.settings.heartbeat()).await;
    }
}

async fn ask_voters(core: &LogCore) {
    let mut asked = BTreeSet::new();
    let mut questions = FuturesUnordered::new();
    let mut look = Ticker::immediate(core.settings.heartbeat() / 2);
    let mut urgent_at = Instant::now();
    loop {
        let answered_since = tokio::select! {
            Some((voter, sent_at)) = questions.next(), if !questions.is_empty() => {
                // A request that came while this question was under way needs a later answer.
                match speaks_as_leader(core) {
                    Some(term) if sent_at < urgent_at => questions.push(ask(core, voter, term)),
                    _ => _ = asked.remove(&voter),
                }
                continue;
            }
            () = core.alive.urgent.notified() => {
                urgent_at = Instant::now();
                urgent_at
            }
            _ = look.tick() => Instant::now() - core.settings.heartbeat() * 2,
        };
        let Some(term) = speaks_as_leader(core) else {
            continue;
        };
        for voter in core.network.voters.load().iter() {
            let is_quiet = !core.network.quorum.has_answered(*voter, term, answered_since);
            if *voter != core.own && is_quiet && asked.insert(*voter) {
                questions.push(ask(core, *voter, term));
            }
        }
    }
}

/// The term in which this node leads and says so.
fn speaks_as_leader(core: &LogCore) -> Option<Term> {
    let (leader, term) = core.leader_now()?;
    let is_silent = core.hands_over.load(Ordering::SeqCst) || core.alive.is_stuck();
    (leader == core.own && !is_silent).then_some(term)
}

/// Returns the voter, and when it was asked.
async fn ask(core: &LogCore, voter: NodeId, term: Term) -> (NodeId, Instant) {
    let sent_at = Instant::now();
    if let Ok(question) = encoding::encode(&LogRequest::Follow { term: term.0 }) {
        // A later answer promises nothing any more.
        let within = Deadline::within(core.settings.silence_before_election());
        let answer = core.network.transport.ask(voter, question.into(), within).await;
        if answer.is_ok() {
            // Unless this node has voted for another meanwhile.
            let note = || core.network.quorum.answered(voter, term, sent_at);
            core.network.votes.unless_voted((term, core.own), note);
        }
    }
    (voter, sent_at)
}
