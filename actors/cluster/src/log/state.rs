//! Which members should vote. Without I/O.
//!
//! One voter for one or two members, three for three or four, five for more. With two members one votes: two would need
//! both, so that the loss of either would stop the cluster, and with one voter only the loss of that one does. What the
//! learner lacks at that moment is on the voter's disk; a cluster that must survive the loss of any disk needs three nodes.
//!
//! Voters are spread over zones as evenly as the members allow; members without a zone count as one zone. An exchange for the
//! spread lowers the sum of the squared numbers of voters per zone, so the exchanges end.
//!
//! The roles in the membership say which members vote. This module decides how the roles change, and how
//! Raft's configuration follows them. Each decision is one step; after it is carried out, the next is decided
//! on the new state.

use std::collections::{BTreeMap, BTreeSet};

use troupe_protocol::cluster::{Member, MemberState, Membership, Role};
use troupe_protocol::id::NodeId;

use super::command::MemberCommand;

/// What the leader sees.
#[derive(Debug, Clone, Default)]
pub(super) struct LeaderView {
    /// The leader: this node.
    pub(super) own: Option<NodeId>,
    pub(super) membership: Membership,
    /// The voters in the log's configuration; two groups during a change.
    pub(super) voters: Vec<BTreeSet<NodeId>>,
    /// All nodes in the log's configuration.
    pub(super) configured: BTreeSet<NodeId>,
    /// Members that have nearly all entries.
    pub(super) caught_up: BTreeSet<NodeId>,
    /// Members that have been down for long enough to be replaced.
    pub(super) long_down: BTreeSet<NodeId>,
    pub(super) voters_max: usize,
}

/// The next step.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum MembershipStep {
    Write(MemberCommand),
    /// Start replicating to these nodes.
    AddLearners(BTreeSet<NodeId>),
    /// Make exactly these nodes the voters.
    SetVoters(BTreeSet<NodeId>),
    /// Stop sending entries to these nodes.
    Drop(BTreeSet<NodeId>),
    /// Transfer the leadership to this node: the leader is no longer a voter.
    HandOver(NodeId),
}

impl MembershipStep {
    /// The step for the log of the node, with the names of members. A removed member has only its ID.
    pub(super) fn describe(&self, membership: &Membership) -> String {
        let name = |id: &NodeId| {
            let member = membership.members.get(id);
            member.map_or_else(|| id.to_string(), |member| member.name.to_string())
        };
        let names = |ids: &BTreeSet<NodeId>| ids.iter().map(name).collect::<Vec<_>>().join(", ");
        match self {
            Self::Write(MemberCommand::SetRole { id, role }) => match role {
                Role::Voter => format!("promote {} to voter", name(id)),
                Role::Learner => format!("demote {} to learner", name(id)),
            },
            Self::Write(MemberCommand::Exchange { voter, learner }) => {
                format!("replace voter {} with {}", name(voter), name(learner))
            }
            // Not decided here.
            Self::Write(_) => "change the membership".to_owned(),
            Self::AddLearners(nodes) => format!("add learners: {}", names(nodes)),
            Self::SetVoters(nodes) => format!("set voters: {}", names(nodes)),
            Self::Drop(nodes) => format!("remove nodes: {}", names(nodes)),
            Self::HandOver(to) => format!("transfer leadership to {}", name(to)),
        }
    }
}

/// How many of this number of members should vote: an odd number, which tolerates the loss of less than half.
pub(crate) fn voters_wanted(members: usize, voters_max: usize) -> usize {
    let wanted = match members {
        0..=2 => 1,
        3..=4 => 3,
        _ => 5,
    };
    wanted.min(voters_max.max(1))
}

/// The next step, if any is needed.
pub(super) fn next_step(now: &LeaderView) -> Option<MembershipStep> {
    let members: BTreeSet<NodeId> = now.membership.members.keys().copied().collect();
    let newcomers: BTreeSet<NodeId> = members.difference(&now.configured).copied().collect();
    if !newcomers.is_empty() {
        return Some(MembershipStep::AddLearners(newcomers));
    }
    let wanted: BTreeSet<NodeId> = voters_of(&now.membership).map(|member| member.id).collect();
    let is_settled = now.voters.len() == 1 && now.voters.first() == Some(&wanted);
    if !is_settled {
        // The intended voters have no majority without the former ones. Another choice of voters may have one.
        return if may_vote(now, &wanted) {
            Some(MembershipStep::SetVoters(wanted))
        } else {
            next_role(now).map(MembershipStep::Write)
        };
    }
    if now.own.is_some_and(|own| !wanted.contains(&own)) {
        return successor(&now.membership, now.own, &now.caught_up).map(MembershipStep::HandOver);
    }
    let gone: BTreeSet<NodeId> = now.configured.difference(&members).copied().collect();
    if !gone.is_empty() {
        return Some(MembershipStep::Drop(gone));
    }
    next_role(now).map(MembershipStep::Write)
}

/// Whether these voters could take over at once: a majority of them is up and has the entries.
fn may_vote(now: &LeaderView, voters: &BTreeSet<NodeId>) -> bool {
    let is_ready = |id: &&NodeId| {
        let is_up = now.membership.members.get(*id).is_some_and(is_alive);
        is_up && (now.caught_up.contains(*id) || now.own == Some(**id))
    };
    !voters.is_empty() && voters.iter().filter(is_ready).count() > voters.len() / 2
}

/// The node that can replace the leader at once.
pub(super) fn successor(
    membership: &Membership,
    leader: Option<NodeId>,
    caught_up: &BTreeSet<NodeId>,
) -> Option<NodeId> {
    let others = voters_of(membership).filter(|voter| Some(voter.id) != leader);
    let able = others.filter(|voter| voter.state == MemberState::Up && caught_up.contains(&voter.id));
    able.map(|voter| voter.id).next()
}

fn next_role(now: &LeaderView) -> Option<MemberCommand> {
    let membership = &now.membership;
    let wanted = voters_wanted(membership.members.len(), now.voters_max);
    let voters: Vec<&Member> = voters_of(membership).collect();
    let mut candidates = learners_up(membership);
    candidates.retain(|member| now.caught_up.contains(&member.id));
    if voters.len() > wanted {
        return worst(membership, None, now.own).map(learner);
    }
    // An even number of voters tolerates no more failures than the odd number below it. So voters are added
    // in pairs, unless a single one makes their number odd.
    let missing = wanted.saturating_sub(voters.len());
    let can_complete = missing == 1 || candidates.len() >= 2 || voters.len().is_multiple_of(2);
    if missing > 0 {
        if !can_complete {
            return None;
        }
        let id = best(membership, &candidates, None)?;
        return Some(MemberCommand::SetRole {
            id,
            role: Role::Voter,
        });
    }
    if let Some(lost) = voters.iter().find(|voter| now.long_down.contains(&voter.id)) {
        return Some(MemberCommand::Exchange {
            voter: lost.id,
            learner: best(membership, &candidates, Some(lost.id))?,
        });
    }
    // An exchange needs a majority of the former and of the new voters. The spread can wait until both have all their votes.
    if !voters
        .iter()
        .all(|voter| is_alive(voter) && now.caught_up.contains(&voter.id))
    {
        return None;
    }
    let (voter, learner) = better_spread(membership, &candidates, now.own)?;
    Some(MemberCommand::Exchange { voter, learner })
}

/// A voter and one of these learners whose exchange spreads the voters more evenly over the zones.
fn better_spread(
    membership: &Membership,
    learners: &[&Member],
    leader: Option<NodeId>,
) -> Option<(NodeId, NodeId)> {
    // A learner without a zone may be anywhere, or may not have announced its zone yet.
    let mut with_zone = learners.to_vec();
    with_zone.retain(|member| membership.zone_of(member.id).is_some());
    let learner = best(membership, &with_zone, None)?;
    let voter = worst(membership, None, leader)?;
    let is_better = voters_near(membership, learner) + 1 < voters_near(membership, voter);
    is_better.then_some((voter, learner))
}

/// Whether the spread over zones would at once revert the role that an operator's command gives the member.
pub(super) fn would_be_undone(
    membership: &Membership,
    command: &MemberCommand,
    (id, role): (NodeId, Role),
    leader: Option<NodeId>,
) -> bool {
    let MemberCommand::Exchange { voter, learner } = command else {
        return false;
    };
    let mut after = membership.clone();
    let mut exchange = Some((*voter, *learner));
    while let Some((voter, learner)) = exchange {
        for (changed, new_role) in [(voter, Role::Learner), (learner, Role::Voter)] {
            if let Some(member) = after.members.get_mut(&changed) {
                member.role = new_role;
            }
        }
        exchange = better_spread(&after, &learners_up(&after), leader);
    }
    after.members.get(&id).is_some_and(|member| member.role != role)
}

fn learner(voter: NodeId) -> MemberCommand {
    MemberCommand::SetRole {
        id: voter,
        role: Role::Learner,
    }
}

/// The learner that should vote next, perhaps in place of a voter: one in the zone with the fewest other voters, then the first
/// that joined.
fn best(membership: &Membership, learners: &[&Member], replaced: Option<NodeId>) -> Option<NodeId> {
    let rank = |member: &&&Member| {
        let is_near = |voter: &&Member| share_zone(membership, voter.id, member.id);
        let staying = voters_of(membership).filter(|voter| Some(voter.id) != replaced);
        (staying.filter(is_near).count(), member.joined_at, member.id)
    };
    learners.iter().min_by_key(rank).map(|member| member.id)
}

/// The best voter to demote, perhaps in favour of `promoted`: one that is down, then one in the zone with the
/// most voters. Among those, a draining one, then the latest that joined; the leader last.
fn worst(membership: &Membership, promoted: Option<NodeId>, leader: Option<NodeId>) -> Option<NodeId> {
    let rank = |member: &&Member| {
        let is_follower = Some(member.id) != leader;
        let is_down = is_follower && member.state == MemberState::Down;
        let gets_neighbour = promoted.is_some_and(|promoted| share_zone(membership, promoted, member.id));
        let near = voters_near(membership, member.id) + usize::from(gets_neighbour);
        let is_draining = member.state == MemberState::Draining;
        (
            is_down,
            near,
            is_follower,
            is_draining,
            member.joined_at,
            member.id,
        )
    };
    voters_of(membership).max_by_key(rank).map(|member| member.id)
}

/// The number of voters in the zone of a member.
fn voters_near(membership: &Membership, id: NodeId) -> usize {
    voters_of(membership)
        .filter(|voter| share_zone(membership, voter.id, id))
        .count()
}

fn share_zone(membership: &Membership, one: NodeId, other: NodeId) -> bool {
    membership.zone_of(one) == membership.zone_of(other)
}

fn learners_up(membership: &Membership) -> Vec<&Member> {
    membership
        .eligible()
        .filter(|member| member.role == Role::Learner)
        .collect()
}

fn voters_of(membership: &Membership) -> impl Iterator<Item = &Member> {
    let members = membership.members.values();
    members.filter(|member| member.role == Role::Voter)
}

fn is_alive(member: &Member) -> bool {
    member.state != MemberState::Down
}

/// The command with which an operator promotes a member.
pub(super) fn promotion(
    membership: &Membership,
    id: NodeId,
    leader: Option<NodeId>,
    voters_max: usize,
) -> MemberCommand {
    let voters: Vec<&Member> = voters_of(membership).collect();
    let wanted = voters_wanted(membership.members.len(), voters_max);
    let is_voter = voters.iter().any(|voter| voter.id == id);
    match worst(membership, Some(id), leader) {
        Some(voter) if voters.len() >= wanted && !is_voter => MemberCommand::Exchange { voter, learner: id },
        _ => MemberCommand::SetRole {
            id,
            role: Role::Voter,
        },
    }
}

/// The learner that replaces a voter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum VoterExchange {
    For(NodeId),
    NoLearner,
}

/// Chooses the learner that replaces a voter which an operator demotes.
pub(super) fn demotion(membership: &Membership, id: NodeId) -> VoterExchange {
    let mut learners = learners_up(membership);
    learners.retain(|member| member.id != id);
    match best(membership, &learners, Some(id)) {
        Some(learner) => VoterExchange::For(learner),
        None => VoterExchange::NoLearner,
    }
}

/// Since when members are down, as seen from here.
#[derive(Debug)]
pub(super) struct DownSince<T>(BTreeMap<NodeId, T>);

impl<T> Default for DownSince<T> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<T: Copy> DownSince<T> {
    /// Records which members are down at this moment.
    pub(super) fn note(&mut self, membership: &Membership, now: T) {
        let is_down = |id: &NodeId| {
            let member = membership.members.get(id);
            member.is_some_and(|member| member.state == MemberState::Down)
        };
        self.0.retain(|id, _| is_down(id));
        for id in membership.members.keys().filter(|id| is_down(id)) {
            self.0.entry(*id).or_insert(now);
        }
    }

    /// The members that are down, and whose time of going down satisfies the predicate.
    pub(super) fn of_which(&self, holds: impl Fn(T) -> bool) -> BTreeSet<NodeId> {
        let longer = self.0.iter().filter(|(_, since)| holds(**since));
        longer.map(|(id, _)| *id).collect()
    }
}

#[cfg(test)]
mod tests;
