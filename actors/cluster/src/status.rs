//! The state of the cluster as people see it, with warnings.

use std::collections::BTreeSet;
use std::sync::Arc;

use troupe_protocol::cluster::{
    ClusterFormat, ClusterStatus, ClusterWarning, LinkState, LinkStatus, LogStatus, Member, MemberState,
    MemberStatus, Membership, OutdatedMember, Role,
};
use troupe_protocol::id::NodeId;

use super::handle::ClusterHandle;
use super::link::LinksHandle;
use super::log::{LogError, LogHandle, voters_wanted};
use super::operate::COUNT_TIMEOUT;
use troupe_runtime::Deadline;

/// A larger difference between two clocks causes a warning.
const CLOCK_SKEW_MS_MAX: u64 = 1_000;

impl ClusterHandle {
    /// The members that this node, without a majority, considers down: their links have been down for longer
    /// than the failure detector's timeout. With a majority, the membership in the log says which members are
    /// down.
    pub fn lost_members(&self) -> BTreeSet<NodeId> {
        let reach = if !self.holds_lease() {
            self.shared.reach.get()
        } else {
            None
        };
        let Some(reach) = reach else {
            return BTreeSet::new();
        };
        let is_lost = |node: &NodeId| {
            let down_for = reach.links.down_for(*node);
            *node != self.node_id() && down_for.is_some_and(|down_for| down_for > reach.silent_after)
        };
        self.membership()
            .members
            .keys()
            .copied()
            .filter(is_lost)
            .collect()
    }

    /// The cluster as this node sees it. Asks the others how many placed actors they run.
    pub async fn status(&self) -> ClusterStatus {
        let lost = self.lost_members();
        let membership = with_lost_members(self.membership(), &lost);
        let node_id = self.node_id();
        let links = self.links().map(LinksHandle::status).unwrap_or_default();
        let mut log = self.log().map(LogHandle::status).unwrap_or_default();
        log.leader = log.leader.filter(|leader| !lost.contains(leader));
        let members = membership.members.values();
        let members = members.map(|member| self.member_status(member, &log, &links));
        let mut members = futures::future::join_all(members).await;
        members.sort_by(|a, b| a.member.name.cmp(&b.member.name));
        let has_quorum = self.holds_lease();
        let voters_max = self.shared.reach.get().map_or(1, |reach| reach.voters_max);
        let mut warnings = warnings(&membership, &links, voters_max);
        if let Some(Err(LogError::Stopped { reason })) = self.log().map(LogHandle::check) {
            warnings.insert(0, ClusterWarning::LogStopped { reason });
        } else if !has_quorum {
            warnings.insert(0, missing_quorum(&membership, node_id, &links));
        }
        warnings.extend(self.log().and_then(LogHandle::difference));
        ClusterStatus {
            node_id,
            epoch: membership.epoch,
            has_quorum,
            log,
            members,
            warnings,
            format: membership.format(),
            format_newest: ClusterFormat::CURRENT,
            outdated_members: outdated_members(&membership),
        }
    }

    async fn member_status(&self, member: &Member, log: &LogStatus, links: &[LinkStatus]) -> MemberStatus {
        let is_self = member.id == self.node_id();
        let placed = if is_self {
            Some(self.placed())
        } else if member.state == MemberState::Down {
            None
        } else {
            self.operations()
                .placed_at(member.id, Deadline::within(COUNT_TIMEOUT))
                .await
                .ok()
        };
        let placed = placed.map(|placed| placed.total());
        let membership = self.membership();
        let own = membership.labels.get(&member.id).cloned().unwrap_or_default();
        let servers = membership.servers_on(member.id);
        MemberStatus {
            member: member.clone(),
            is_self,
            is_leader: log
                .leader
                .map_or(is_self && self.log().is_none(), |leader| leader == member.id),
            placed,
            is_drained: member.state == MemberState::Draining && placed == Some(0) && servers.is_empty(),
            labels: own.labels.into_iter().collect(),
            zone: own.zone,
            servers,
            link: links.iter().find(|link| link.node == member.id).cloned(),
        }
    }
}

/// The membership with the lost members down.
fn with_lost_members(mut membership: Arc<Membership>, lost: &BTreeSet<NodeId>) -> Arc<Membership> {
    if !lost.is_empty() {
        let members = Arc::make_mut(&mut membership).members.values_mut();
        for member in members.filter(|member| lost.contains(&member.id)) {
            member.state = MemberState::Down;
        }
    }
    membership
}

/// Why this node holds no lease: it reaches no other node, or too few.
fn missing_quorum(membership: &Arc<Membership>, own: NodeId, links: &[LinkStatus]) -> ClusterWarning {
    let others = membership.members.len() > 1 || !membership.members.contains_key(&own);
    let is_isolated = links.iter().all(|link| link.state != LinkState::Up);
    if others && is_isolated {
        ClusterWarning::Isolated
    } else {
        ClusterWarning::NoQuorum
    }
}

/// The members that understand no newer format than an earlier release does, by name.
fn outdated_members(membership: &Membership) -> Vec<OutdatedMember> {
    let outdated = membership
        .members
        .values()
        .filter(|member| member.format() < ClusterFormat::CURRENT);
    let mut outdated: Vec<OutdatedMember> = outdated
        .map(|member| OutdatedMember {
            node: member.id,
            name: member.name.clone(),
            version: member.version.clone(),
            format: member.format(),
        })
        .collect();
    outdated.sort_by(|a, b| a.name.cmp(&b.name));
    outdated
}

fn warnings(membership: &Membership, links: &[LinkStatus], voters_max: usize) -> Vec<ClusterWarning> {
    let mut warnings = Vec::new();
    let voters_up = membership
        .members
        .values()
        .filter(|member| member.role == Role::Voter && member.state != MemberState::Down)
        .count();
    let voters_wanted = voters_wanted(membership.members.len(), voters_max);
    if voters_up < voters_wanted {
        warnings.push(ClusterWarning::UnderReplicated {
            voters_up: voters_up as u32,
            voters_wanted: voters_wanted as u32,
        });
    }
    for link in links {
        let skew_ms = link.clock_skew_ms.unwrap_or(0);
        if skew_ms.unsigned_abs() > CLOCK_SKEW_MS_MAX {
            warnings.push(ClusterWarning::ClockSkew {
                node: link.node,
                skew_ms,
            });
        }
    }
    let versions = membership.members.values().map(|member| member.version.clone());
    let versions: BTreeSet<String> = versions.collect();
    if versions.len() > 1 {
        warnings.push(ClusterWarning::VersionSkew {
            versions: versions.into_iter().collect(),
        });
    }
    let down = membership
        .members
        .values()
        .filter(|member| member.state == MemberState::Down);
    warnings.extend(down.map(|member| ClusterWarning::MemberDown { node: member.id }));
    warnings
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::testkit::lone_member;
    use troupe_protocol::cluster::Epoch;

    fn id(node: u128) -> NodeId {
        NodeId::from_ulid(ulid::Ulid(node))
    }

    fn membership(states: &[MemberState]) -> Membership {
        let member = |(number, state): (usize, &MemberState)| {
            let mut member = lone_member(id(number as u128));
            member.state = *state;
            (member.id, member)
        };
        Membership {
            epoch: Epoch(1),
            members: states.iter().enumerate().map(member).collect(),
            ..Membership::default()
        }
    }

    fn link(node: u128, state: LinkState, clock_skew_ms: i64) -> LinkStatus {
        LinkStatus {
            node: id(node),
            state,
            round_trip_us: None,
            clock_skew_ms: Some(clock_skew_ms),
            bytes_out: 0,
            bytes_in: 0,
            in_flight_bytes: 0,
            wire_version: 1,
            opened: 1,
            last_error: None,
            last_error_code: None,
        }
    }

    #[test]
    fn a_healthy_cluster_has_no_warnings() {
        let links = [link(1, LinkState::Up, 3), link(2, LinkState::Up, -900)];
        assert_eq!(warnings(&membership(&[MemberState::Up; 3]), &links, 5), []);
    }

    #[test]
    fn each_problem_has_a_warning() {
        let mut membership = membership(&[MemberState::Up, MemberState::Down, MemberState::Up]);
        membership.members.get_mut(&id(2)).unwrap().version = "9".to_owned();
        let links = [link(2, LinkState::Up, -1_500)];
        let expected = [
            ClusterWarning::UnderReplicated {
                voters_up: 2,
                voters_wanted: 3,
            },
            ClusterWarning::ClockSkew {
                node: id(2),
                skew_ms: -1_500,
            },
            ClusterWarning::VersionSkew {
                versions: vec![env!("CARGO_PKG_VERSION").to_owned(), "9".to_owned()],
            },
            ClusterWarning::MemberDown { node: id(1) },
        ];
        assert_eq!(warnings(&membership, &links, 5), expected);
    }

    #[test]
    fn lost_members_are_shown_as_down() {
        let logged = Arc::new(membership(&[
            MemberState::Up,
            MemberState::Draining,
            MemberState::Up,
        ]));
        let shown = with_lost_members(Arc::clone(&logged), &BTreeSet::from([id(1), id(2)]));
        let states: Vec<MemberState> = shown.members.values().map(|member| member.state).collect();
        assert_eq!(states, [MemberState::Up, MemberState::Down, MemberState::Down]);
        assert_eq!(with_lost_members(Arc::clone(&logged), &BTreeSet::new()), logged);
    }

    #[test]
    fn members_of_an_earlier_release_hold_the_format_back() {
        let mut membership = membership(&[MemberState::Up, MemberState::Down, MemberState::Up]);
        assert_eq!(membership.format(), ClusterFormat::CURRENT);
        assert_eq!(outdated_members(&membership), []);
        membership.members.get_mut(&id(1)).unwrap().version = "0.1.0".to_owned();
        assert_eq!(membership.format(), ClusterFormat::V1);
        let outdated = outdated_members(&membership);
        assert_eq!(outdated.len(), 1);
        assert_eq!(
            (outdated[0].node, outdated[0].version.as_str(), outdated[0].format),
            (id(1), "0.1.0", ClusterFormat::V1)
        );
    }

    #[test]
    fn a_node_without_links_is_isolated() {
        let members = Arc::new(membership(&[MemberState::Up; 3]));
        let cut_off = [link(1, LinkState::Down, 0), link(2, LinkState::Connecting, 0)];
        assert_eq!(
            missing_quorum(&members, id(0), &cut_off),
            ClusterWarning::Isolated
        );
        let one_left = [link(1, LinkState::Up, 0), link(2, LinkState::Down, 0)];
        assert_eq!(
            missing_quorum(&members, id(0), &one_left),
            ClusterWarning::NoQuorum
        );
    }
}
