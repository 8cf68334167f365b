//! When this voter starts an election: never before it may vote, and then at once if the leader seems to have
//! failed.
//!
//! A voter that has heard from a leader grants no vote for `election_max_ms`, not even to itself: from this a
//! new leader knows when the leases of its predecessors expire. openraft follows this rule when another node
//! requests the vote, also after a restart. This module decides when the voter itself becomes a candidate:
//!
//! - The link to the leader is lost: as soon as the voters may vote.
//! - The link is open but silent: after the tolerated stall.
//! - This node has stalled for longer than that, so that the others have closed their links: only after it has listened for a leader.
//!
//! The voters become candidates one after the other, to avoid split votes.

use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::Instant;
use troupe_protocol::id::NodeId;

use super::core::LogCore;
use super::error::LogError;

/// A margin for clocks and messages, added to the time after which voters may vote.
pub(super) const MARGIN: Duration = Duration::from_millis(30);
/// The delay before the next voter starts an election, in case the previous one was not elected.
const APART: Duration = Duration::from_millis(100);
/// How many voters may start an election before openraft's own election timeout.
const IN_HASTE_MAX: u32 = 3;
/// How often a voter tries to start an election after a lost link: a late message of the leader cancels an
/// attempt.
const LAST_WORDS_MAX: u32 = 2;
/// How long a node listens after a long stall: longer than the others pause between attempts to connect.
const LISTEN_FOR: Duration = Duration::from_secs(3);

/// Notices stalls of this node.
#[derive(Debug, Default)]
pub(super) struct OwnStalls {
    looked_at: Option<Instant>,
    listens_until: Option<Instant>,
}

impl OwnStalls {
    /// Whether this node listens for a leader after a stall. A gap above `gap_max` between two calls is a
    /// stall.
    fn is_listening(&mut self, gap_max: Duration, now: Instant) -> bool {
        if self.looked_at.replace(now).is_some_and(|at| at + gap_max < now) {
            self.listens_until = Some(now + LISTEN_FOR);
        }
        self.listens_until.is_some_and(|until| now < until)
    }
}

fn is_listening(core: &LogCore) -> bool {
    let gap_max = core.settings.silence_tolerated();
    core.own_stalls.lock().is_listening(gap_max, Instant::now())
}

/// Decides when this voter stands for election, until cancelled.
pub(super) async fn run(core: &LogCore) {
    tokio::join!(after_lost_links(core), after_silence(core));
}

/// Disables openraft's own elections until one is due, because they know neither the stall tolerance nor [our
/// heartbeats](super::alive).
async fn after_silence(core: &LogCore) {
    let mut was_due = false;
    loop {
        let (due_at, silent_leader) = due(core).await;
        let left = due_at.map_or(Duration::ZERO, |at| at.saturating_duration_since(Instant::now()));
        let is_due = !is_listening(core) && left.is_zero();
        // openraft would wait for its next tick, while the leases of all nodes run out.
        if is_due
            && !was_due
            && let Some(leader) = silent_leader
            && rank_after(core, leader).is_some()
            && let Ok(true) = when_free(core, leader, MARGIN).await
        {
            tracing::info!(%leader, "the leader does not respond: this node starts an election");
        }
        was_due = is_due;
        core.raft().runtime_config().elect(is_due);
        let heartbeat = core.settings.heartbeat();
        let pause = if left.is_zero() {
            heartbeat
        } else {
            left.min(heartbeat)
        };
        tokio::time::sleep(pause).await;
    }
}

/// From when this voter may start an election unless it hears from a leader, and the leader for which it
/// waits over an open link.
async fn due(core: &LogCore) -> (Option<Instant>, Option<NodeId>) {
    let free_at = core.network.votes.free_at().await;
    let Some((leader, _)) = core.leader_now().filter(|(leader, _)| *leader != core.own) else {
        return (free_at, None);
    };
    let is_linked = core.network.transport.is_open_since(leader, Instant::now());
    let heard_at = if is_linked {
        core.reach.lock().heard_at()
    } else {
        None
    };
    let tolerated_until = heard_at.map(|at| at + core.settings.silence_tolerated());
    let turn = APART * rank_after(core, leader).unwrap_or(IN_HASTE_MAX);
    let due_at = free_at.map(|at| at + MARGIN).max(tolerated_until);
    (due_at.map(|at| at + turn), heard_at.map(|_| leader))
}

/// Stands for election after a restart if this node led before, and whenever the link to the leader has ended.
async fn after_lost_links(core: &LogCore) {
    let mut lost = core.lost_leader.subscribe();
    if core.led_before.swap(false, Ordering::Relaxed)
        && let Err(error) = when_free(core, core.own, MARGIN).await
    {
        tracing::warn!(%error, "this node could not start an election");
    }
    while lost.changed().await.is_ok() {
        let Some(leader) = *lost.borrow_and_update() else {
            continue;
        };
        let Some(rank) = rank_after(core, leader) else {
            continue;
        };
        if is_listening(core) {
            continue;
        }
        for _ in 0..LAST_WORDS_MAX {
            match when_free(core, leader, MARGIN + APART * rank).await {
                Ok(true) => {
                    tracing::info!(%leader, "connection to the leader lost: this node starts an election")
                }
                Ok(false) if follows(core, leader) => continue,
                Ok(false) => {}
                Err(error) => tracing::warn!(%error, "this node could not start an election"),
            }
            break;
        }
    }
}

/// Starts an election the time `after` later than this voter may vote. Returns false, without an election, if
/// it has heard from a leader meanwhile.
pub(super) async fn when_free(core: &LogCore, leader: NodeId, after: Duration) -> Result<bool, LogError> {
    let heard_before = core.reach.lock().heard_at();
    let silence = Duration::from_millis(core.settings.election_max_ms);
    let free_at = heard_before.unwrap_or(core.opened_at) + silence;
    tokio::time::sleep_until(free_at + after).await;
    if core.reach.lock().heard_at() != heard_before || !may_stand_after(core, leader) {
        return Ok(false);
    }
    let standing = core.raft().trigger().elect().await;
    standing.map_err(|error| core.fatal(error)).map(|()| true)
}

/// Whether no other leader is known.
fn may_stand_after(core: &LogCore, leader: NodeId) -> bool {
    core.leader_now().is_none_or(|(known, _)| known == leader)
}

fn follows(core: &LogCore, leader: NodeId) -> bool {
    core.leader_now().is_some_and(|(known, _)| known == leader)
}

/// How many voters start an election before this one; `None` if it is not among the first [`IN_HASTE_MAX`].
fn rank_after(core: &LogCore, leader: NodeId) -> Option<u32> {
    let metrics = core.raft().metrics();
    let metrics = metrics.borrow();
    let mut others: Vec<NodeId> = metrics
        .membership_config
        .voter_ids()
        .map(|voter| voter.0)
        .collect();
    others.retain(|voter| *voter != leader);
    others.sort_unstable();
    let rank = others.iter().position(|voter| *voter == core.own)?;
    u32::try_from(rank).ok().filter(|rank| *rank < IN_HASTE_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_listens_only_after_a_long_stall() {
        let mut stalls = OwnStalls::default();
        let start = Instant::now();
        let mut listens_at = |s| stalls.is_listening(Duration::from_secs(4), start + Duration::from_secs(s));
        let listens = [0, 3, 8, 10, 11].map(&mut listens_at);
        assert_eq!(listens, [false, false, true, true, false]);
    }
}
