//! Where the cluster runs a server, as one connection sees it.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use troupe_protocol::cluster::Address;

use troupe_cluster::shared_status::SharedStatus;
use troupe_cluster::{ActorLocation, ClusterHandle};

use crate::upstream::call::connection_pool::UpstreamConnectionPool;
use crate::upstream::placed::DrainState;

pub(in crate::upstream) struct ServerPlacement {
    /// Decides which node holds the connection, if the server is placed.
    pub address: Address,
    pub cluster: ClusterHandle,
    pub news: Arc<SharedStatus>,
    pub leaving: Arc<DrainState>,
    was_further_replica: AtomicBool,
}

impl ServerPlacement {
    pub fn new(pool: &UpstreamConnectionPool, address: Address) -> Self {
        Self {
            address,
            cluster: pool.cluster.clone(),
            news: Arc::clone(&pool.news),
            leaving: Arc::clone(&pool.leaving),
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
