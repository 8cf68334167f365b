//! The moves that spread the people of each server. The planner makes those of sleeping shares by itself, by the same rule.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::try_join_all;
use troupe_protocol::cluster::{Membership, Placement, PlacementUnit, StayCause, StayingServer};
use troupe_protocol::id::NodeId;
use troupe_runtime::clock;

use super::{BalancingMove, recorded_obstacle, reports_of_all};
use crate::context::PlacementContext;
use crate::error::PlacementError;
use crate::needs::ServerRequirements;
use crate::plan::{NodeLoads, PeopleLoads, PlanInput};

#[derive(Default)]
pub(super) struct ShareMoves {
    pub moves: Vec<BalancingMove>,
    /// One for each server and node with people who would move if they had not lately called.
    pub staying: Vec<StayingServer>,
}

pub(super) async fn plan(
    context: &PlacementContext,
    membership: &Membership,
    includes_used: bool,
    tried: &[PlacementUnit],
) -> Result<ShareMoves, PlacementError> {
    let mut people = PeopleLoads::default();
    let mut free: Vec<(ServerRequirements, Placement)> = Vec::new();
    for entry in context.registry.view().enabled() {
        for needs in context.shares_of(&entry.name) {
            let Some(placement) = context.placement_of(&needs) else {
                continue;
            };
            people.add(&needs, &placement);
            let is_free =
                recorded_obstacle(&needs, &placement).is_none() && membership.is_alive(placement.nodes[0]);
            if is_free && !tried.contains(&needs.name) {
                free.push((needs, Placement::clone(&placement)));
            }
        }
    }
    let (shares, placements): (Vec<_>, Vec<_>) = free.into_iter().unzip();
    let reports = reports_of_all(context, membership, &shares).await?;
    let mut by_node: BTreeMap<NodeId, Vec<PlacementUnit>> = BTreeMap::new();
    for (needs, placement) in shares.iter().zip(&placements) {
        by_node
            .entry(placement.nodes[0])
            .or_default()
            .push(needs.name.clone());
    }
    let asking = by_node.into_iter().map(|(node, units)| async move {
        let facts = context.peers().facts_of(node, &units).await;
        let facts = facts.map_err(|_| PlacementError::NoReport(context.cluster.name_of(node)))?;
        Ok::<_, PlacementError>(units.into_iter().zip(facts))
    });
    let mut facts: BTreeMap<_, _> = try_join_all(asking).await?.into_iter().flatten().collect();

    let up: BTreeSet<NodeId> = membership.eligible().map(|member| member.id).collect();
    let mut planned = ShareMoves::default();
    for ((needs, mut placement), reports) in shares.iter().zip(placements).zip(&reports) {
        let Some(facts) = facts.remove(&needs.name) else {
            continue;
        };
        let stays_for_use = facts.is_used && !includes_used;
        if facts.obstacle().is_some() {
            continue;
        }
        people.remove(needs, &placement);
        let plan = PlanInput {
            needs,
            membership,
            reports,
            loads: &NodeLoads::default(),
            people: &people,
            long_up: &up,
            now: clock::now(),
        };
        let from = placement.nodes[0];
        match plan.emptier_node(&placement) {
            Some(_) if stays_for_use => planned.note_used(needs, context.cluster.name_of(from)),
            Some(to) => {
                let unit = needs.name.clone();
                planned.moves.push(BalancingMove {
                    unit,
                    from,
                    to,
                    is_started: true,
                });
                placement.nodes = vec![to];
            }
            None => {}
        }
        people.add(needs, &placement);
    }
    Ok(planned)
}

impl ShareMoves {
    fn note_used(&mut self, share: &ServerRequirements, node: String) {
        let staying = StayingServer {
            server: share.name.server.clone(),
            node,
            cause: StayCause::Used,
            reason: "people have lately used their own processes, and a move loses their memory".to_owned(),
        };
        if !self.staying.contains(&staying) {
            self.staying.push(staying);
        }
    }
}
