//! Which servers move for balance. Pure.
//!
//! Each move takes a server from the fullest node that can give one to a node with at least two fewer. So the counts come closer with
//! each move, and a second plan is empty.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use troupe_protocol::cluster::PlacementUnit;
use troupe_protocol::cluster::StayCause;
use troupe_protocol::id::NodeId;

use crate::needs::LocalFiles;

/// What keeps a server on its node.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum MoveObstacle {
    #[error("{0}")]
    LocalFiles(LocalFiles),
    #[error("Troupe cannot see whether it writes files, because it runs in a container")]
    InContainer,
    #[error(
        "Troupe cannot see whether it writes files, because the system or file system of its node does not count writes"
    )]
    WritesNotCounted,
    #[error("callers have lately used it, and a move loses its memory")]
    Used,
    #[error("a slow call is running, for whose end other calls would have to wait")]
    SlowCall,
    #[error("it is stateless, so the cluster moves it by itself")]
    Stateless,
    #[error("it is moving, or a move has failed within the last ten minutes")]
    EarlierMove,
    #[error("no node with fewer servers can run it")]
    CannotRun,
    #[error("no node with fewer servers matches --on {0} and can run it")]
    OnlyOn(String),
}

impl MoveObstacle {
    pub fn cause(&self) -> StayCause {
        match self {
            Self::LocalFiles(LocalFiles::Unseen) | Self::InContainer | Self::WritesNotCounted => {
                StayCause::UnseenWrites
            }
            Self::LocalFiles(_) => StayCause::LocalFiles,
            Self::Used => StayCause::Used,
            Self::SlowCall => StayCause::SlowCall,
            Self::Stateless => StayCause::Stateless,
            Self::EarlierMove => StayCause::EarlierMove,
            Self::CannotRun | Self::OnlyOn(_) => StayCause::NoOtherNode,
        }
    }
}

/// A server on a node that has too many.
#[derive(Debug, Clone)]
pub(crate) struct MoveCandidate {
    pub server: PlacementUnit,
    pub node: NodeId,
    pub home: NodeId,
    /// The node with its packages and a copy of its files.
    pub second: Option<NodeId>,
    pub on: Option<String>,
    pub obstacle: Option<MoveObstacle>,
    pub is_used: bool,
    pub is_started: bool,
    /// The other nodes that may and can run it.
    pub targets: BTreeSet<NodeId>,
}

/// A move that a rebalance has planned.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BalancingMove {
    pub unit: PlacementUnit,
    pub from: NodeId,
    pub to: NodeId,
    /// A server that does not run need not start at its target either.
    pub(crate) is_started: bool,
}

/// The nodes that are up, and their servers.
#[derive(Debug, Clone, Default)]
pub(crate) struct ServerBalance {
    pub counts: BTreeMap<NodeId, usize>,
    pub zones: BTreeMap<NodeId, String>,
    pub candidates: Vec<MoveCandidate>,
}

impl ServerBalance {
    pub fn has_too_many(&self, node: NodeId) -> bool {
        let fewest = self.counts.values().min().copied().unwrap_or(0);
        self.count(node) > fewest + 1
    }

    fn count(&self, node: NodeId) -> usize {
        self.counts.get(&node).copied().unwrap_or(0)
    }

    fn count_of_zone(&self, node: NodeId) -> usize {
        let zone = self.zones.get(&node);
        let in_zone = self
            .counts
            .iter()
            .filter(|(other, _)| self.zones.get(other) == zone);
        in_zone.map(|(_, count)| count).sum()
    }

    /// Plans one move, and counts it as made.
    pub fn next_move(&mut self, includes_used: bool) -> Option<BalancingMove> {
        let zone_counts: BTreeMap<NodeId, usize> = self
            .counts
            .keys()
            .map(|node| (*node, self.count_of_zone(*node)))
            .collect();
        let mut possible = Vec::new();
        for (index, candidate) in self.candidates.iter().enumerate() {
            if candidate.obstacle.is_some() || (candidate.is_used && !includes_used) {
                continue;
            }
            let from_count = self.count(candidate.node);
            for to in candidate
                .targets
                .iter()
                .filter(|to| self.count(**to) + 1 < from_count)
            {
                let rank = (
                    Reverse(from_count),
                    self.count(*to),
                    zone_counts.get(to),
                    candidate.is_used,
                    // It would return there by itself.
                    candidate.home != *to,
                    // Those with more choice can fill the other nodes later.
                    candidate.targets.len(),
                    candidate.second != Some(*to),
                );
                possible.push((rank, index, *to));
            }
        }
        let (_, index, to) = possible.into_iter().min()?;
        let moved = self.candidates.remove(index);
        *self.counts.entry(moved.node).or_default() -= 1;
        *self.counts.entry(to).or_default() += 1;
        Some(BalancingMove {
            unit: moved.server,
            from: moved.node,
            to,
            is_started: moved.is_started,
        })
    }

    /// After the last move: the servers that their files keep, and all others on nodes that still have too many.
    pub fn staying(&self, includes_used: bool) -> Vec<(&MoveCandidate, MoveObstacle)> {
        let mut staying = Vec::new();
        for candidate in &self.candidates {
            let has_target = |to: &NodeId| self.count(*to) + 1 < self.count(candidate.node);
            let obstacle = match (&candidate.obstacle, &candidate.on) {
                (Some(obstacle), _) => obstacle.clone(),
                (None, _) if !includes_used && candidate.targets.iter().any(has_target) => MoveObstacle::Used,
                (None, Some(on)) => MoveObstacle::OnlyOn(on.clone()),
                (None, None) => MoveObstacle::CannotRun,
            };
            if obstacle.cause().is_about_files() || self.has_too_many(candidate.node) {
                staying.push((candidate, obstacle));
            }
        }
        staying
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn id(number: usize) -> NodeId {
        NodeId::from_ulid((number as u128).into())
    }

    /// Node `n` has `counts[n]` servers, which can run everywhere.
    fn balance(counts: &[usize]) -> ServerBalance {
        let mut balance = ServerBalance::default();
        for (node, count) in counts.iter().enumerate() {
            balance.counts.insert(id(node), *count);
            for number in 0..*count {
                balance.candidates.push(MoveCandidate {
                    server: format!("s{node}-{number}").parse().unwrap(),
                    node: id(node),
                    home: id(node),
                    second: None,
                    on: None,
                    obstacle: None,
                    is_used: false,
                    is_started: true,
                    targets: (0..counts.len()).filter(|other| *other != node).map(id).collect(),
                });
            }
        }
        balance
    }

    fn moves(balance: &mut ServerBalance, includes_used: bool) -> Vec<BalancingMove> {
        std::iter::from_fn(|| balance.next_move(includes_used)).collect()
    }

    #[test]
    fn the_fewest_moves_leave_counts_that_differ_by_at_most_one() {
        for (counts, expected) in [
            (&[30, 0, 0, 0, 0][..], 24),
            (&[15, 8, 7], 5),
            (&[3, 2, 2], 0),
            (&[7, 7, 0], 4),
            (&[4], 0),
        ] {
            let mut balance = balance(counts);
            assert_eq!(moves(&mut balance, false).len(), expected, "{counts:?}");
            assert!(!balance.counts.keys().any(|node| balance.has_too_many(*node)));
            assert!(balance.staying(false).is_empty());
        }
    }

    #[test]
    fn used_servers_move_last_and_only_on_request() {
        let mut balance = balance(&[6, 0]);
        for candidate in &mut balance.candidates[..5] {
            candidate.is_used = true;
        }
        assert_eq!(moves(&mut balance.clone(), true)[0].unit.key(), "s0-5");
        assert_eq!(moves(&mut balance, false).len(), 1);
        let staying = balance.staying(false);
        assert!(
            staying.len() == 5
                && staying
                    .iter()
                    .all(|(_, obstacle)| *obstacle == MoveObstacle::Used)
        );
        assert_eq!(moves(&mut balance, true).len(), 2);
    }

    #[test]
    fn a_server_that_its_files_keep_is_listed_although_others_make_room() {
        let mut balance = balance(&[4, 0]);
        balance.candidates[0].obstacle = Some(MoveObstacle::InContainer);
        assert_eq!(moves(&mut balance, true).len(), 2);
        let staying = balance.staying(true);
        assert_eq!((staying.len(), staying[0].0.server.server.as_str()), (1, "s0-0"));
    }

    #[test]
    fn labels_limit_the_targets_and_zones_decide_between_equal_ones() {
        let mut labelled = balance(&[3, 0, 0]);
        for candidate in &mut labelled.candidates {
            candidate.on = Some("gpu".to_owned());
            candidate.targets = BTreeSet::from([id(2)]);
        }
        assert_eq!(moves(&mut labelled, false).len(), 1);
        assert_eq!(labelled.count(id(2)), 1);
        assert_eq!(
            labelled.staying(false)[0].1,
            MoveObstacle::OnlyOn("gpu".to_owned())
        );

        let mut zoned = balance(&[2, 0, 0]);
        zoned.zones = ["a", "a", "b"]
            .iter()
            .enumerate()
            .map(|(node, zone)| (id(node), (*zone).to_owned()))
            .collect();
        assert_eq!(zoned.next_move(false).unwrap().to, id(2));
    }
}
