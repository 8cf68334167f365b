//! Why a lease expired, as a log message. Pure.

use std::fmt;
use std::time::Duration;

use troupe_protocol::cluster::{Membership, Role};
use troupe_protocol::id::NodeId;

/// A lease that this node did not renew in time.
#[derive(Debug, Clone, Copy)]
pub(super) struct LeaseLapse {
    /// How long this node has waited for processor time since the last renewal.
    pub waited: Duration,
    /// From the end of the lease until this node noticed it.
    pub overdue: Duration,
    /// Length of a lease.
    pub lasts: Duration,
    /// Whether this node is the only voter, and therefore the majority.
    pub is_sole_voter: bool,
}

impl LeaseLapse {
    /// Whether this node itself was the cause: it ran for less than half of the lease, too short to renew it.
    fn is_stall(&self) -> bool {
        self.waited > self.overdue + self.lasts / 2
    }
}

impl fmt::Display for LeaseLapse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let waited = self.waited.as_secs_f64();
        let lease_ms = self.lasts.as_millis();
        match (self.is_stall(), self.is_sole_voter) {
            (true, true) => write!(
                f,
                "this node got no processor time for {waited:.1} s, so its lease expired; calls of its MCP \
                 servers wait until the lease is renewed. Give the node more processor time, or raise \
                 cluster.stall_tolerance_ms (the lease lasts {lease_ms} ms)"
            ),
            (true, false) => write!(
                f,
                "this node got no processor time for {waited:.1} s, so its lease expired, and other nodes \
                 may take over its MCP servers. Give the node more processor time, or raise \
                 cluster.stall_tolerance_ms on all nodes (the lease lasts {lease_ms} ms)"
            ),
            (false, true) => write!(
                f,
                "this node did not renew its lease within {lease_ms} ms, because its processor or its disk \
                 is overloaded; calls of its MCP servers wait until the lease is renewed. Give the node more \
                 processor time or a faster disk, or raise cluster.stall_tolerance_ms"
            ),
            (false, false) => f.write_str(
                "this node cannot reach a majority of the cluster, so the node stops its MCP servers until \
                 the majority is reachable again",
            ),
        }
    }
}

/// Whether this node is the only voter.
pub(crate) fn is_sole_voter(node: NodeId, membership: &Membership) -> bool {
    let mut members = membership.members.values();
    members.all(|member| member.id == node || member.role != Role::Voter)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::testkit::lone_member;

    const LASTS: Duration = Duration::from_millis(1_100);

    fn text(waited_ms: u64, overdue_ms: u64, is_sole_voter: bool) -> String {
        let lapse = LeaseLapse {
            waited: Duration::from_millis(waited_ms),
            overdue: Duration::from_millis(overdue_ms),
            lasts: LASTS,
            is_sole_voter,
        };
        lapse.to_string()
    }

    #[test]
    fn a_stalled_node_is_told_for_how_long_and_what_to_raise() {
        for is_sole_voter in [true, false] {
            let text = text(3_240, 2_300, is_sole_voter);
            assert!(
                text.starts_with("this node got no processor time for 3.2 s"),
                "{text}"
            );
            assert!(text.contains("raise cluster.stall_tolerance_ms"), "{text}");
            assert!(text.ends_with("(the lease lasts 1100 ms)"), "{text}");
            assert!(!text.contains("majority"), "{text}");
        }
    }

    #[test]
    fn a_sole_voter_misses_no_other_node() {
        let text = text(20, 2, true);
        assert!(text.contains("processor or its disk is overloaded"), "{text}");
        assert!(!text.contains("majority"), "{text}");
    }

    #[test]
    fn a_node_that_ran_and_got_no_lease_misses_the_majority() {
        let of_a_cut = text(20, 2, false);
        assert!(of_a_cut.contains("cannot reach a majority"), "{of_a_cut}");
        let stalled_after_a_cut = text(3_000, 2_900, false);
        assert!(
            stalled_after_a_cut.contains("cannot reach a majority"),
            "{stalled_after_a_cut}"
        );
    }

    #[test]
    fn learners_do_not_count_for_the_majority() {
        let id = |node| NodeId::from_ulid(ulid::Ulid(node));
        let own = id(1);
        let other = id(2);
        let mut membership = Membership {
            members: [own, other].map(|node| (node, lone_member(node))).into(),
            ..Membership::default()
        };
        assert!(!is_sole_voter(own, &membership));
        membership.members.get_mut(&other).unwrap().role = Role::Learner;
        assert!(is_sole_voter(own, &membership));
        assert!(!is_sole_voter(other, &membership));
    }
}
