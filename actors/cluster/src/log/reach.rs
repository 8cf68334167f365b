//! Whether this node knows a leader and can reach it, and since when.

use std::time::Duration;

use tokio::time::Instant;
use troupe_protocol::id::NodeId;

use super::core::Leader;

/// For how long the leader has been unknown or unreachable.
#[derive(Debug, Default)]
pub(super) struct LeaderReachability {
    /// Since when no leader is known.
    leaderless_since: Option<Instant>,
    /// Since when the known leader has been unreachable from this node.
    unreachable_since: Option<(NodeId, Instant)>,
    /// Since when this node leads.
    leads_since: Option<Instant>,
    /// When this node last heard from the leader.
    heard_at: Option<Instant>,
}

impl LeaderReachability {
    pub(super) fn note_leader(&mut self, leader: Leader, own: NodeId) {
        if leader.is_some_and(|(leader, _)| leader == own) {
            self.leads_since.get_or_insert_with(Instant::now);
        } else {
            self.leads_since = None;
        }
        match leader {
            Some((leader, _)) => {
                self.leaderless_since = None;
                if self.unreachable_since.is_some_and(|(node, _)| node != leader) {
                    self.unreachable_since = None;
                }
            }
            None => {
                self.leaderless_since.get_or_insert_with(Instant::now);
            }
        }
    }

    pub(super) fn leads_since(&self) -> Option<Instant> {
        self.leads_since
    }

    /// When this node last heard from the leader.
    pub(super) fn heard_at(&self) -> Option<Instant> {
        self.heard_at
    }

    /// The leader sent something.
    pub(super) fn heard(&mut self) {
        self.heard_at = Some(Instant::now());
    }

    /// The leader has answered a request.
    pub(super) fn reached(&mut self) {
        self.unreachable_since = None;
    }

    /// The leader could not be reached.
    pub(super) fn missed(&mut self, leader: NodeId) {
        match self.unreachable_since {
            Some((node, _)) if node == leader => {}
            _ => self.unreachable_since = Some((leader, Instant::now())),
        }
    }

    /// When to give up waiting for a leader that can be reached.
    pub(super) fn give_up_at(&self, wait: Duration) -> Option<Instant> {
        let unreachable = self.unreachable_since.map(|(_, since)| since);
        let since = [self.leaderless_since, unreachable].into_iter().flatten().min()?;
        Some(since + wait)
    }
}
