//! A process stays on this node when its former node returns, because a move loses the state of the process and makes calls wait. It
//! moves back later, when it is idle. Only for processes without a placement: all of them in a cluster of format 3, and later those of
//! single people at servers that release 0.3 stored.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio::time::Instant;
use troupe_protocol::cluster::{Address, MemberState, Membership};
use troupe_protocol::id::NodeId;
use troupe_runtime::Ticker;

use crate::upstream::pool::UpstreamConnectionPool;
use troupe_runtime::Deadline;

const POLL_INTERVAL: Duration = Duration::from_millis(250);
const WRITE_TIMEOUT: Duration = Duration::from_secs(5);

/// Decides which processes this node keeps. Pure.
struct PinReconciler {
    own: NodeId,
    move_back_after: Duration,
    /// A member that is down and was never up is joining. It takes its share at once.
    seen_up: BTreeSet<NodeId>,
    /// Since when another member could run a kept process.
    movable_since: BTreeMap<String, Instant>,
}

impl PinReconciler {
    /// The members that are up, or are expected back.
    fn expected(&mut self, membership: &Membership) -> Vec<NodeId> {
        self.seen_up.extend(membership.eligible().map(|member| member.id));
        self.seen_up.retain(|id| membership.members.contains_key(id));
        let members = membership.members.values();
        let expected = members.filter(|member| {
            let drains = member.state == MemberState::Draining;
            !drains && self.seen_up.contains(&member.id)
        });
        expected.map(|member| member.id).collect()
    }

    /// The keys to keep, of these running processes. Each comes with whether it is idle.
    fn keys(
        &mut self,
        membership: &Membership,
        running: &[(Address, bool)],
        now: Instant,
    ) -> BTreeSet<String> {
        let expected = self.expected(membership);
        let up: Vec<NodeId> = membership.eligible().map(|member| member.id).collect();
        let earlier = std::mem::take(&mut self.movable_since);
        let mut keeps = |address: &Address, is_idle: bool| {
            if address.owner_among(&up) == Some(self.own) {
                return address.owner_among(&expected) != Some(self.own);
            }
            let since = earlier.get(&address.key).copied().unwrap_or(now);
            self.movable_since.insert(address.key.clone(), since);
            !is_idle || now < since + self.move_back_after
        };
        let pinned = running
            .iter()
            .filter(|(address, is_idle)| keeps(address, *is_idle));
        pinned.map(|(address, _)| address.key.clone()).collect()
    }
}

/// Tells the cluster which processes this node keeps. Never returns.
pub(in crate::upstream) async fn keep_processes(connection_pool: &UpstreamConnectionPool) {
    let cluster = &connection_pool.cluster;
    let mut keeper = PinReconciler {
        own: cluster.node_id(),
        move_back_after: Duration::from_millis(connection_pool.settings.move_back_after_ms),
        seen_up: BTreeSet::new(),
        movable_since: BTreeMap::new(),
    };
    let mut written = None;
    let mut ticker = Ticker::new(POLL_INTERVAL);
    loop {
        ticker.tick().await;
        let membership = cluster.membership();
        let pinned = membership.pinned.get(&keeper.own).cloned().unwrap_or_default();
        let is_complete = keeper.expected(&membership).len() == membership.eligible().count();
        if (is_complete && pinned.is_empty()) || !cluster.holds_lease() {
            continue;
        }
        let keys = keeper.keys(&membership, &running(connection_pool), Instant::now());
        // The cluster may keep less than it is asked to.
        let wish = Some((membership.epoch, keys.clone()));
        if keys != pinned && wish != written {
            match cluster
                .operations()
                .keep(keys, Deadline::within(WRITE_TIMEOUT))
                .await
            {
                Ok(()) => written = wish,
                Err(error) => tracing::debug!(%error, "cannot store which servers stay on this node"),
            }
        }
    }
}

/// The addresses of the processes on this node, and whether each is idle. A process may keep state for an open session.
fn running(connection_pool: &UpstreamConnectionPool) -> Vec<(Address, bool)> {
    let open_sessions = connection_pool.open_sessions();
    let membership = connection_pool.cluster.membership();
    let mut running = BTreeMap::new();
    for server in connection_pool.all() {
        let is_hashed = server
            .placement
            .address
            .placement_in(&membership.placements)
            .is_none();
        if is_hashed && server.config.is_process() && server.may_run() && server.is_started() {
            let is_idle = server.may_move(&open_sessions);
            *running.entry(server.placement.address.clone()).or_insert(true) &= is_idle;
        }
    }
    running.into_iter().collect()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use troupe_cluster::ClusterHandle;
    use troupe_protocol::cluster::EntityKind;

    use super::*;

    const LATER: Duration = Duration::from_secs(60);

    #[test]
    fn a_process_of_a_failed_member_moves_back_late_and_only_when_it_is_idle() {
        let [own, other] = [1, 2].map(|number| NodeId::from_ulid(ulid::Ulid(number)));
        let with_other = |state| {
            let mut membership = Membership::clone(&ClusterHandle::alone(own).membership());
            membership
                .members
                .extend(ClusterHandle::alone(other).membership().members.clone());
            membership.members.get_mut(&other).unwrap().state = state;
            membership
        };
        let addresses = (0..).map(|number| Address::new(EntityKind::Upstream, format!("s{number}")));
        let [at_home, taken_over] = [own, other].map(|home| {
            let is_its = |address: &Address| address.owner_among(&[own, other]) == Some(home);
            addresses.clone().find(is_its).unwrap()
        });
        let mut keeper = PinReconciler {
            own,
            move_back_after: LATER,
            seen_up: BTreeSet::new(),
            movable_since: BTreeMap::new(),
        };
        let start = Instant::now();
        let mut keeps = |state, is_idle, after| {
            let running = [(at_home.clone(), is_idle), (taken_over.clone(), is_idle)];
            let keys = keeper.keys(&with_other(state), &running, start + after);
            assert!(!keys.contains(&at_home.key));
            keys.contains(&taken_over.key)
        };
        assert!(!keeps(MemberState::Down, true, Duration::ZERO), "it is joining");
        assert!(keeps(MemberState::Up, true, Duration::ZERO));
        assert!(keeps(MemberState::Down, true, LATER * 2));
        assert!(keeps(MemberState::Up, true, LATER * 3), "it has just returned");
        assert!(keeps(MemberState::Up, false, LATER * 4), "it is in use");
        assert!(!keeps(MemberState::Up, true, LATER * 4));
    }
}
