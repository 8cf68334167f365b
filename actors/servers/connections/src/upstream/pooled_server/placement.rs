//! Where the cluster runs a server, as one connection sees it.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use std::sync::atomic::AtomicU64;
use tokio::time::Instant;
use troupe_protocol::cluster::Address;
use troupe_protocol::mcp::method;

use troupe_cluster::shared_status::SharedStatus;
use troupe_cluster::{ActorLocation, ClusterHandle};

use super::NodeServices;

pub(in crate::upstream) struct ServerPlacement {
    /// Decides which node holds the connection, if the server is placed.
    pub address: Address,
    pub cluster: ClusterHandle,
    pub news: Arc<SharedStatus>,
    pub leaving: Arc<DrainState>,
    was_further_replica: AtomicBool,
}

impl ServerPlacement {
    pub fn new(node: &NodeServices<'_>, address: Address) -> Self {
        Self {
            address,
            cluster: node.cluster.clone(),
            news: Arc::clone(node.news),
            leaving: Arc::clone(node.leaving),
            was_further_replica: AtomicBool::new(false),
        }
    }

    pub fn is_here(&self) -> bool {
        matches!(self.cluster.locate(&self.address), ActorLocation::Here(_))
    }

    /// Whether the replica on another node speaks for the server.
    pub fn is_further_replica(&self) -> bool {
        let membership = self.cluster.membership();
        let own = self.cluster.node_id();
        let placement = self.address.placement_in(&membership.placements);
        placement.is_some_and(|placement| placement.runs_on(own))
            && self.address.owner(&membership).is_some_and(|first| first != own)
    }

    /// Remembers that another replica speaks for the server, if one does.
    pub fn note_replica(&self) {
        self.was_further_replica
            .fetch_or(self.is_further_replica(), Ordering::AcqRel);
    }

    /// Returns `true` once after this replica has become the one that speaks for the server.
    pub fn has_become_first_replica(&self) -> bool {
        let is_further = self.is_further_replica();
        self.was_further_replica.swap(is_further, Ordering::AcqRel) && !is_further
    }
}

/// Whether this node is about to give its servers away.
#[derive(Debug)]
pub(in crate::upstream) struct DrainState {
    made: Instant,
    /// Until when new tool calls wait, in milliseconds since `made`; 0 if they do not.
    until_ms: AtomicU64,
}

impl Default for DrainState {
    fn default() -> Self {
        Self {
            made: Instant::now(),
            until_ms: AtomicU64::new(0),
        }
    }
}

impl DrainState {
    pub fn hold_until(&self, until: Instant) {
        let until_ms = until.saturating_duration_since(self.made).as_millis();
        self.until_ms
            .store(u64::try_from(until_ms).unwrap_or(u64::MAX), Ordering::Release);
    }

    /// Whether new tool calls wait for the next node.
    pub fn is_begun(&self) -> bool {
        match self.until_ms.load(Ordering::Acquire) {
            0 => false,
            until_ms => self.made.elapsed().as_millis() < u128::from(until_ms),
        }
    }

    /// Whether a new request with this method waits. All but tool calls are short, or can be repeated.
    pub fn holds_back(&self, requested: &str) -> bool {
        requested == method::TOOLS_CALL && self.is_begun()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn calls_are_accepted_again_if_no_hand_over_follows() {
        let timeout = std::time::Duration::from_secs(5);
        let leaving = DrainState::default();
        assert!(!leaving.holds_back(method::TOOLS_CALL));
        leaving.hold_until(Instant::now() + timeout);
        assert!(leaving.holds_back(method::TOOLS_CALL));
        assert!(!leaving.holds_back(method::TOOLS_LIST), "lists are still read");
        tokio::time::advance(timeout).await;
        assert!(!leaving.holds_back(method::TOOLS_CALL));
    }
}
