//! The servers about which a round need not ask, because nothing that decides their placement has changed.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use troupe_protocol::cluster::PlacementUnit;
use troupe_protocol::cluster::{Membership, Placement};

use crate::needs::ServerRequirements;

/// Programs and paths come and go without notice.
const ALL_ASKED_INTERVAL: Duration = Duration::from_secs(30);

pub(super) struct RestingServers {
    all_asked_at: Instant,
    membership: Arc<Membership>,
    servers: BTreeMap<PlacementUnit, RestingServer>,
}

struct RestingServer {
    needs: ServerRequirements,
    entry_revision: u64,
    placement_revision: u64,
}

impl RestingServers {
    pub fn new(membership: Arc<Membership>) -> Self {
        Self {
            all_asked_at: Instant::now(),
            membership,
            servers: BTreeMap::new(),
        }
    }

    /// Forgets all servers if that is due, or if a member has changed.
    pub fn begin_round(&mut self, membership: &Arc<Membership>) {
        if self.remaining().is_zero()
            || self.membership.members != membership.members
            || self.membership.labels != membership.labels
        {
            *self = Self::new(Arc::clone(membership));
        }
    }

    /// The time until all servers are asked about again.
    pub fn remaining(&self) -> Duration {
        ALL_ASKED_INTERVAL.saturating_sub(self.all_asked_at.elapsed())
    }

    /// For a placement that the plan has left as it is, with the reports of all nodes.
    pub fn insert(&mut self, needs: &ServerRequirements, entry_revision: u64, placement: &Placement) {
        // Its plan depends on the other servers, for balance.
        if needs.is_stateless {
            return;
        }
        let server = RestingServer {
            needs: needs.clone(),
            entry_revision,
            placement_revision: placement.revision,
        };
        self.servers.insert(needs.name.clone(), server);
    }

    pub fn contains(&self, needs: &ServerRequirements, entry_revision: u64, placement: &Placement) -> bool {
        self.servers.get(&needs.name).is_some_and(|server| {
            server.needs == *needs
                && server.entry_revision == entry_revision
                && server.placement_revision == placement.revision
        })
    }
}
