//! What the console's map draws besides the overview: links, placements and traffic. Only an open map asks, and a call does
//! nothing for it.

use std::collections::BTreeMap;

use axum::{Json, extract::State};
use serde::{Deserialize, Serialize};
use troupe_edge::{ApiResult, Caller};
use troupe_protocol::cluster::{LinkState, Membership, Role};
use troupe_protocol::id::NodeId;
use troupe_protocol::observe::{ActorReport, ActorStatus};
use troupe_protocol::server::ServerUsage;
use troupe_protocol::time::Timestamp;
use utoipa::ToSchema;

use super::actor_work::{has_problem_now, server_of, work_of};
use crate::everywhere::{RequestScope, as_it_is};
use crate::state::ApiState;

/// The nodes with their links, the nodes of each server, and the calls of the last minute.
#[derive(Debug, Default, Serialize, Deserialize, ToSchema)]
pub(super) struct ClusterMap {
    /// The members, in the order in which they have joined.
    nodes: Vec<MapNode>,
    /// The enabled servers, by name.
    servers: Vec<MapServer>,
    /// The calls that have ended since `traffic_since`, without refused ones.
    traffic: Vec<MapTraffic>,
    /// Number of further calls: those to the built-in server, to virtual and removed servers, and those that the history
    /// could not keep apart.
    other_calls: u64,
    /// Start of the period of `traffic`, about a minute ago.
    traffic_since: Timestamp,
}

/// A member of the cluster.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
struct MapNode {
    /// ID of the node.
    id: NodeId,
    /// Whether the node has a vote.
    is_voter: bool,
    /// Zone of the node, if it has one.
    zone: Option<String>,
    /// What the node reports of itself, if it responded.
    report: Option<MapNodeReport>,
}

/// The links and actors of a node.
#[derive(Debug, Default, Serialize, Deserialize, ToSchema)]
struct MapNodeReport {
    /// The connections to the other members.
    links: Vec<MapLink>,
    /// Number of connections or processes that serve one person, window or session, by server.
    personal_connections: BTreeMap<String, u32>,
    /// What the servers with a process on the node use there, by server; `null` for a node of release 0.6.
    usage: Option<BTreeMap<String, ServerUsage>>,
    /// Names of the local models that the node has installed.
    #[serde(default)]
    models: Vec<String>,
    /// Number of actors that do no work for callers.
    internal_actors: u32,
    /// Number of these that are suspended, restarting, draining or behind with their messages.
    internal_problems: u32,
}

/// A connection from one node to another.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
struct MapLink {
    /// ID of the other node.
    node: NodeId,
    /// Whether the connection is open.
    is_up: bool,
    /// Last round-trip time in microseconds.
    round_trip_us: Option<u64>,
}

/// Where a server runs.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
struct MapServer {
    /// Name of the server.
    name: String,
    /// Whether Troupe runs the server's command. Otherwise the server is at a URL.
    is_process: bool,
    /// The node of each replica; empty for a URL.
    nodes: Vec<NodeId>,
    /// Median duration of its calls in the last minute, in milliseconds.
    median_ms: Option<f64>,
}

/// The calls that one node received for one server.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
struct MapTraffic {
    /// ID of the node that received the calls.
    node: NodeId,
    /// Name of the server.
    server: String,
    /// Number of calls.
    calls: u64,
    /// Number of these that returned an error or no result.
    failed: u64,
}

/// Returns the links between all nodes, the nodes of each server, and the calls of the last minute by receiving node and
/// server. For one node, only the report of that node.
#[utoipa::path(
    get, path = "/api/v1/cluster/map", tag = "observation",
    params(("node" = Option<String>, Query, description = "name or ID of a member, or all (default)")),
    responses((status = 200, body = ClusterMap))
)]
pub(super) async fn show_map(
    State(state): State<ApiState>,
    caller: Caller,
    scope: RequestScope,
) -> ApiResult<Json<ClusterMap>> {
    let others = scope.ask_others::<ClusterMap>(&state, &caller, as_it_is).await;
    let mut reports = BTreeMap::from([(state.node_id, own_report(&state))]);
    for (node, other) in others.answers {
        let report = other.nodes.into_iter().find_map(|member| member.report);
        reports.extend(report.map(|report| (node, report)));
    }
    let membership = state.cluster.membership();
    let mut members = Vec::from_iter(membership.members.values());
    members.sort_by_key(|member| (member.joined_at, member.id));
    let mut map = ClusterMap::default();
    for member in members {
        map.nodes.push(MapNode {
            id: member.id,
            is_voter: member.role == Role::Voter,
            zone: membership.zone_of(member.id).map(str::to_owned),
            report: reports.remove(&member.id),
        });
    }
    if matches!(scope, RequestScope::Everywhere { .. }) {
        map.servers = servers(&state, &membership);
        add_traffic(&state, &mut map).await?;
    }
    Ok(Json(map))
}

fn own_report(state: &ApiState) -> MapNodeReport {
    let usages = state.placement.local_usage().into_iter();
    let running = usages.filter(|(_, usage)| usage.processes != Some(0));
    let mut report = MapNodeReport {
        usage: Some(running.map(|(name, usage)| (name.to_string(), usage)).collect()),
        models: state.model_pool.own_offers().borrow().keys().cloned().collect(),
        ..MapNodeReport::default()
    };
    for link in state.cluster.links().into_iter().flat_map(|links| links.status()) {
        report.links.push(MapLink {
            node: link.node,
            is_up: link.state == LinkState::Up,
            round_trip_us: link.round_trip_us,
        });
    }
    for actor in state.system.directory().reports() {
        if actor.status == ActorStatus::Stopped {
            continue;
        }
        if is_personal(&actor)
            && let Some(server) = server_of(&actor)
        {
            *report.personal_connections.entry(server.to_owned()).or_default() += 1;
        }
        if work_of(&actor.kind).is_none() {
            report.internal_actors += 1;
            report.internal_problems += u32::from(has_problem_now(&actor));
        }
    }
    report
}

fn is_personal(connection: &ActorReport) -> bool {
    let name = connection.path.name();
    ["@principal-", "@window-", "@session-"]
        .iter()
        .any(|owner| name.contains(owner))
}

fn servers(state: &ApiState, membership: &Membership) -> Vec<MapServer> {
    let mut servers = Vec::new();
    for entry in state.registry.view().enabled() {
        let is_process = entry.operation.is_process();
        let nodes = match membership.placements.get(entry.name.as_str()) {
            _ if !is_process => Vec::new(),
            Some(placement) => placement.nodes.clone(),
            None => Vec::from_iter(state.upstreams.node_of(&entry.name, membership)),
        };
        servers.push(MapServer {
            name: entry.name.to_string(),
            is_process,
            nodes,
            median_ms: None,
        });
    }
    servers
}

async fn add_traffic(state: &ApiState, map: &mut ClusterMap) -> ApiResult<()> {
    let traffic = state.history.traffic().await?;
    let registry = state.registry.view();
    map.traffic_since = traffic.since;
    for server in &mut map.servers {
        server.median_ms = traffic.median_ms(&server.name);
    }
    for ((node, server), route) in traffic.routes {
        if registry
            .entry(&server)
            .is_some_and(|entry| entry.operation.enabled)
        {
            map.traffic.push(MapTraffic {
                node,
                server,
                calls: route.calls,
                failed: route.failed,
            });
        } else {
            map.other_calls += route.calls;
        }
    }
    Ok(())
}
