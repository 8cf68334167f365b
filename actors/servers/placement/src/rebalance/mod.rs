//! Spreads the servers with state over the nodes, when an operator asks for it. A move loses a process's memory, so the planner never
//! does this by itself.
//!
//! A rebalance has no record. Each move is an ordinary planned move, and is chosen from fresh facts, so any node can stop in between.
//!
//! # Layout
//! - here: gathers the facts, and the note on a lopsided cluster; `facts`: what a server's own node knows; `plan`: the moves, pure
//! - `shares`: the moves of people

pub(crate) mod facts;
mod plan;
mod shares;

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::try_join_all;
use tokio::time::Instant;
use troupe_protocol::api::{Remedy, Severity, Warning, WarningCode, WarningScope};
use troupe_protocol::cluster::PlacementUnit;
use troupe_protocol::cluster::{MemberState, Membership, NodeServerCount, Placement, StayingServer};
use troupe_protocol::id::NodeId;
use troupe_protocol::text::counted;
use troupe_runtime::{Deadline, clock};

use crate::context::{BalanceNote, PlacementContext};
use crate::error::PlacementError;
use crate::memory::MemoryPressure;
use crate::needs::ServerRequirements;
use crate::plan::{FAILURE_COUNTS_MS, NodeLoads, NodeReport};
pub use plan::BalancingMove;
use plan::{MoveCandidate, MoveObstacle, ServerBalance};

/// A node that has just started or failed gives no reports for a moment.
const REPORTS_TIMEOUT: Duration = Duration::from_secs(10);
const ASK_AGAIN_AFTER: Duration = Duration::from_millis(200);
const NOTE_FRESH_FOR: Duration = Duration::from_secs(30);
/// The status waits meanwhile.
const NOTE_TIMEOUT: Duration = Duration::from_millis(1_500);

/// The moves that would spread the servers now.
#[derive(Debug)]
pub struct RebalancePlan {
    pub moves: Vec<BalancingMove>,
    pub staying: Vec<StayingServer>,
    /// After the moves.
    pub nodes: Vec<NodeServerCount>,
}

/// See [`PlacementHandle::plan_rebalance`](crate::PlacementHandle::plan_rebalance).
pub(crate) async fn plan(
    context: &PlacementContext,
    includes_used: bool,
    failed: &[PlacementUnit],
) -> Result<RebalancePlan, PlacementError> {
    let patience = Deadline::within(context.cluster.with_stall(REPORTS_TIMEOUT));
    context.registry.linearized_view(patience).await?;
    let (mut balance, shares) = loop {
        let membership = context.cluster.membership();
        let shares = shares::plan(context, &membership, includes_used, failed);
        match tokio::try_join!(gather(context, &membership), shares) {
            Ok(gathered) => break gathered,
            Err(error) if patience.is_over() => return Err(error),
            Err(_) => tokio::time::sleep(ASK_AGAIN_AFTER).await,
        }
    };
    for candidate in &mut balance.candidates {
        if failed.contains(&candidate.server) {
            candidate.obstacle.get_or_insert(MoveObstacle::EarlierMove);
        }
    }
    let moves = std::iter::from_fn(|| balance.next_move(includes_used))
        .chain(shares.moves)
        .collect();
    let mut staying = shares.staying;
    for (candidate, obstacle) in balance.staying(includes_used) {
        staying.push(StayingServer {
            server: candidate.server.server.clone(),
            node: context.cluster.name_of(candidate.node),
            cause: obstacle.cause(),
            reason: obstacle.to_string(),
        });
    }
    let nodes = server_counts(context, &balance);
    Ok(RebalancePlan {
        moves,
        staying,
        nodes,
    })
}

fn server_counts(context: &PlacementContext, balance: &ServerBalance) -> Vec<NodeServerCount> {
    let mut nodes = Vec::new();
    for (node, count) in &balance.counts {
        nodes.push(NodeServerCount {
            node: context.cluster.name_of(*node),
            servers: u32::try_from(*count).unwrap_or(u32::MAX),
        });
    }
    nodes.sort_by(|one, other| one.node.cmp(&other.node));
    nodes
}

/// Asks no node unless one has too many servers.
async fn gather(
    context: &PlacementContext,
    membership: &Membership,
) -> Result<ServerBalance, PlacementError> {
    let registry = context.registry.view();
    let mut loads = NodeLoads::default();
    let mut servers = Vec::new();
    for needs in registry.enabled().filter_map(|entry| context.needs_of(entry)) {
        let placement = membership.placements.get(&needs.name.key());
        if let Some(placement) = placement.filter(|placement| placement.registered_at == needs.registered_at)
        {
            loads.add(placement);
            servers.push((needs, placement));
        }
    }
    let mut balance = ServerBalance::default();
    for member in membership.eligible() {
        balance.counts.insert(member.id, loads.of(member.id));
        balance.zones.extend(
            membership
                .zone_of(member.id)
                .map(|zone| (member.id, zone.to_owned())),
        );
    }
    let mut free = Vec::new();
    for (needs, placement) in servers {
        if !balance.has_too_many(placement.nodes[0]) {
            continue;
        }
        let obstacle = recorded_obstacle(&needs, placement);
        let candidate = MoveCandidate {
            server: needs.name.clone(),
            node: placement.nodes[0],
            home: placement.home,
            second: placement.second,
            on: needs.on.clone(),
            obstacle,
            is_used: false,
            is_started: true,
            targets: Default::default(),
        };
        if candidate.obstacle.is_some() {
            balance.candidates.push(candidate);
        } else {
            free.push((needs, candidate));
        }
    }
    let (needs, mut candidates): (Vec<_>, Vec<_>) = free.into_iter().unzip();
    add_reports(context, membership, &needs, &mut candidates).await?;
    add_local_facts(context, &mut candidates).await?;
    balance.candidates.extend(candidates);
    balance
        .candidates
        .sort_by(|one, other| one.server.cmp(&other.server));
    Ok(balance)
}

fn recorded_obstacle(needs: &ServerRequirements, placement: &Placement) -> Option<MoveObstacle> {
    let has_failed = placement
        .failed
        .values()
        .any(|at| clock::unix_ms() - at.unix_ms() < FAILURE_COUNTS_MS);
    if needs.is_stateless {
        Some(MoveObstacle::Stateless)
    } else if let Some(files) = needs.local_files().or_else(|| needs.binding()) {
        Some(MoveObstacle::LocalFiles(files))
    } else {
        (placement.moving.is_some() || has_failed).then_some(MoveObstacle::EarlierMove)
    }
}

/// For each unit, the reports of all nodes that are up.
async fn reports_of_all(
    context: &PlacementContext,
    membership: &Membership,
    units: &[ServerRequirements],
) -> Result<Vec<BTreeMap<NodeId, NodeReport>>, PlacementError> {
    let questions = membership.eligible().map(|member| async move {
        let reports = context.peers().reports_of(member.id, units).await.ok();
        let reports: Option<Vec<NodeReport>> = reports.and_then(|reports| reports.into_iter().collect());
        let reports = reports.ok_or_else(|| PlacementError::NoReport(member.name.to_string()))?;
        Ok::<_, PlacementError>((member.id, reports))
    });
    let mut by_unit = vec![BTreeMap::new(); units.len()];
    for (node, reports) in try_join_all(questions).await? {
        for (of_unit, report) in by_unit.iter_mut().zip(reports) {
            of_unit.insert(node, report);
        }
    }
    Ok(by_unit)
}

/// Adds which nodes can run each server. `servers` and `candidates` have the same order.
async fn add_reports(
    context: &PlacementContext,
    membership: &Membership,
    servers: &[ServerRequirements],
    candidates: &mut [MoveCandidate],
) -> Result<(), PlacementError> {
    let reports = reports_of_all(context, membership, servers).await?;
    for ((needs, candidate), reports) in servers.iter().zip(candidates).zip(reports) {
        for (node, report) in reports {
            if node == candidate.node {
                candidate.is_started = report.is_started;
            } else if report.cannot_run.is_none()
                && report.memory < MemoryPressure::Short
                && needs.allows(&membership.members[&node], membership)
            {
                candidate.targets.insert(node);
            }
        }
    }
    Ok(())
}

async fn add_local_facts(
    context: &PlacementContext,
    candidates: &mut [MoveCandidate],
) -> Result<(), PlacementError> {
    let mut by_node: BTreeMap<NodeId, Vec<&mut MoveCandidate>> = BTreeMap::new();
    for candidate in candidates {
        by_node.entry(candidate.node).or_default().push(candidate);
    }
    let questions = by_node.into_iter().map(|(node, candidates)| async move {
        let servers: Vec<PlacementUnit> = candidates
            .iter()
            .map(|candidate| candidate.server.clone())
            .collect();
        let facts = context.peers().facts_of(node, &servers).await;
        let facts = facts.map_err(|_| PlacementError::NoReport(context.cluster.name_of(node)))?;
        for (candidate, facts) in candidates.into_iter().zip(facts) {
            candidate.is_used = facts.is_used;
            candidate.obstacle = facts.obstacle();
        }
        Ok::<_, PlacementError>(())
    });
    try_join_all(questions).await.map(drop)
}

/// See [`PlacementHandle::balance_note`](crate::PlacementHandle::balance_note).
pub(crate) async fn note(context: &PlacementContext) -> Option<Warning> {
    let membership = context.cluster.membership();
    // The servers of a node that is away return to it by themselves.
    let are_all_up = membership
        .members
        .values()
        .all(|member| member.state == MemberState::Up);
    if !are_all_up || !context.cluster.holds_lease() {
        return None;
    }
    if let Some(known) = &*context.balance_note.lock()
        && known.epoch == membership.epoch
        && known.made_at.elapsed() < NOTE_FRESH_FOR
    {
        return known.note.clone();
    }
    let balance = tokio::time::timeout(NOTE_TIMEOUT, gather(context, &membership)).await;
    let note = note_on(context, balance.ok()?.ok()?);
    *context.balance_note.lock() = Some(BalanceNote {
        epoch: membership.epoch,
        made_at: Instant::now(),
        note: note.clone(),
    });
    note
}

fn note_on(context: &PlacementContext, mut balance: ServerBalance) -> Option<Warning> {
    let nodes = server_counts(context, &balance);
    let fullest = nodes.iter().max_by_key(|node| node.servers)?;
    let emptiest = nodes.iter().min_by_key(|node| node.servers)?;
    let advice = if balance.next_move(false).is_some() {
        "run `troupe node rebalance`"
    } else {
        balance.next_move(true)?;
        "run `troupe node rebalance --include-used`; the servers that move lose what they keep in memory"
    };
    let reason = format!(
        "{} runs {}, and {} runs {}",
        fullest.node,
        counted(fullest.servers as usize, "server"),
        emptiest.node,
        emptiest.servers
    );
    let title = "The servers are spread unevenly";
    let note = Warning::new(WarningCode::ServersUnbalanced, WarningScope::Setup, title, reason);
    Some(
        note.with_severity(Severity::Info)
            .with_remedy(Remedy::manual("Rebalance", advice)),
    )
}
