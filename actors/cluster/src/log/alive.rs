//! Heartbeats between the leader and the other voters that do not wait for a disk.
//!
//! openraft waits for the disk with each entry and answers nothing meanwhile. On slow disks, the leader and
//! its followers would not hear from each other: leases would expire, and voters would elect another leader
//! that is no quicker. So the leader asks each voter that has not answered recently whether it still follows,
//! and the voter answers from memory. [`super::votes`] says what such an answer promises.
//!
//! A hung disk counts as a failure: a node whose openraft has been blocked for longer than [`STUCK_AFTER`]
//! neither sends nor answers these heartbeats, so it appears dead.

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

/// The longest wait for a disk that counts as slow, not as hung.
const STUCK_AFTER: Duration = Duration::from_secs(2);

/// The liveness of this node.
#[derive(Debug, Default)]
pub(super) struct LeaderContact {
    /// Since when openraft has been unresponsive.
    waits_since: Mutex<Option<Instant>>,
    /// Triggers heartbeats at once, for a request that waits for a majority.
    urgent: Notify,
}

impl LeaderContact {
    /// Sends heartbeats to the voters now, if this node leads.
    pub(super) fn ask_now(&self) {
        self.urgent.notify_one();
    }

    fn is_stuck(&self) -> bool {
        let waits_since = *self.waits_since.lock();
        waits_since.is_some_and(|since| since.elapsed() > STUCK_AFTER)
    }
}

/// Answers a heartbeat: confirms that this node follows the leader of this term, and promises not to vote for
/// another node for a while.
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

/// Sends heartbeats while this node leads, and watches openraft, until cancelled.
pub(super) async fn run(core: &LogCore) {
    tokio::join!(watch_openraft(core), ask_voters(core));
}

async fn watch_openraft(core: &LogCore) {
    loop {
        let mut replaced = core.replaced();
        core.alive.waits_since.lock().get_or_insert_with(Instant::now);
        if core.raft().with_raft_state(|_| ()).await.is_err() {
            // openraft has stopped; this node stays silent until a new instance replaces it.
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
                // A request that came while this heartbeat was in flight needs a later one.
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

/// The term in which this node leads, unless it is handing over or its disk hangs.
fn speaks_as_leader(core: &LogCore) -> Option<Term> {
    let (leader, term) = core.leader_now()?;
    let is_silent = core.hands_over.load(Ordering::SeqCst) || core.alive.is_stuck();
    (leader == core.own && !is_silent).then_some(term)
}

/// Returns the voter, and when it was asked.
async fn ask(core: &LogCore, voter: NodeId, term: Term) -> (NodeId, Instant) {
    let sent_at = Instant::now();
    if let Ok(question) = encoding::encode(&LogRequest::Follow { term: term.0 }) {
        // A later answer would come after the voter's promise has expired.
        let within = Deadline::within(core.settings.silence_before_election());
        let answer = core.network.transport.ask(voter, question.into(), within).await;
        if answer.is_ok() {
            // The answer does not count if this node has voted for another meanwhile.
            let note = || core.network.quorum.answered(voter, term, sent_at);
            core.network.votes.unless_voted((term, core.own), note);
        }
    }
    (voter, sent_at)
}
