//! Which end of a cut link steps aside, and when. Pure.

use std::collections::BTreeSet;
use std::time::Duration;

use tokio::time::Instant;
use troupe_protocol::cluster::{Member, MemberState, Membership};
use troupe_protocol::id::NodeId;

/// A member without a link to this node, for which this node has to step aside.
pub(super) fn gives_way_to(
    own: NodeId,
    leader: Option<NodeId>,
    membership: &Membership,
    unlinked: &BTreeSet<NodeId>,
) -> Option<NodeId> {
    // Both ends compute the same order, and the greater one steps aside.
    let rank = |member: &Member| {
        (
            Some(member.id) != leader,
            member.state == MemberState::Down,
            member.state == MemberState::Draining,
            member.id,
        )
    };
    let own_rank = rank(membership.members.get(&own)?);
    let mut others = unlinked.iter().filter_map(|node| membership.members.get(node));
    let staying = others.find(|other| other.state != MemberState::Down && rank(other) < own_rank);
    staying.map(|other| other.id)
}

/// Reports a finding only after it has lasted without interruption.
#[derive(Debug)]
pub(super) struct Debouncer {
    lasts: Duration,
    found_since: Option<Instant>,
}

impl Debouncer {
    pub fn new(lasts: Duration) -> Self {
        Self {
            lasts,
            found_since: None,
        }
    }

    pub fn confirm<T>(&mut self, finding: Option<T>, now: Instant) -> Option<T> {
        self.found_since = finding.is_some().then(|| self.found_since.unwrap_or(now));
        if self.found_since.is_some_and(|since| since + self.lasts <= now) {
            finding
        } else {
            None
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testkit::lone_member;

    fn id(node: u128) -> NodeId {
        NodeId::from_ulid(ulid::Ulid(node))
    }

    /// Which of the nodes 1 and 2 step aside when the link between them is cut. `change` is applied to node 1.
    fn aside(leader: u128, change: impl FnOnce(&mut Member)) -> [bool; 2] {
        let mut members = [1, 2, 3].map(|node| lone_member(id(node)));
        change(&mut members[0]);
        let membership = Membership {
            members: members.map(|member| (member.id, member)).into(),
            ..Membership::default()
        };
        [(1, 2), (2, 1)].map(|(own, other)| {
            gives_way_to(
                id(own),
                Some(id(leader)),
                &membership,
                &BTreeSet::from([id(other)]),
            )
            .is_some()
        })
    }

    #[test]
    fn exactly_one_end_steps_aside_and_never_the_leader() {
        assert_eq!(aside(3, |_| {}), [false, true]);
        assert_eq!(aside(2, |_| {}), [true, false]);
        assert_eq!(
            aside(3, |first| first.state = MemberState::Draining),
            [true, false]
        );
    }

    #[test]
    fn no_node_steps_aside_for_one_that_is_down() {
        assert_eq!(aside(3, |first| first.state = MemberState::Down), [true, false]);
    }

    #[test]
    fn a_finding_counts_only_while_it_has_lasted_without_a_break() {
        let mut patience = Debouncer::new(Duration::from_secs(5));
        let start = Instant::now();
        let looks = [
            (0, true),
            (4, true),
            (5, false),
            (6, true),
            (10, true),
            (11, true),
            (12, false),
        ];
        let confirmed = looks.map(|(s, is_found)| {
            let now = start + Duration::from_secs(s);
            patience.confirm(is_found.then_some(()), now).is_some()
        });
        assert_eq!(confirmed, [false, false, false, false, false, true, false]);
    }
}
