//! Measures the processes of servers on this node, and ends those that take too much memory.
//!
//! No call waits for a measurement, and nodes exchange figures only when a person asks. State: cached.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use tokio::sync::mpsc;
use tokio::time::Instant;
use troupe_cluster::{Rpc, ServiceError};
use troupe_connections::upstream::{LocalProcess, NodeMemory};
use troupe_protocol::api::{Severity, Warning};
use troupe_protocol::cluster::PlacementUnit;
use troupe_protocol::failure::Failure;
use troupe_protocol::id::NodeId;
use troupe_protocol::server::{ServerName, ServerUsage};
use troupe_protocol::wire::AsJson;
use troupe_runtime::{Deadline, blocking};

use crate::context::PlacementContext;
use crate::memory::policy::{self, MeasuredProcess, MemoryAction};

// A node of release 0.6 refuses both.
const USAGE: Rpc<AsJson<ServerName>, AsJson<ServerUsage>> = Rpc::new("server_usage");
const WARNINGS: Rpc<(), AsJson<Vec<Warning>>> = Rpc::new("memory_warnings");
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(1);

const PAUSE_MIN: Duration = Duration::from_secs(2);
const PAUSE_MAX: Duration = Duration::from_secs(10);
/// A pause is so many times as long as the measurement before it, which then takes 2 % of a core.
const PAUSE_FACTOR: u32 = 50;
/// How often a node without processes measures itself.
const EMPTY_NODE_INTERVAL: Duration = Duration::from_secs(30);
const CONFIRM_AFTER: Duration = Duration::from_millis(20);
const WAITING_EVENTS_MAX: usize = 256;

type MemoryEvent = (ServerName, Severity, String);

/// Never returns.
pub(crate) async fn run(context: Arc<PlacementContext>) {
    // An event waits for a majority, and a leak does not.
    let (sender, mut events) = mpsc::channel::<MemoryEvent>(WAITING_EVENTS_MAX);
    let announcing = async {
        while let Some((server, severity, text)) = events.recv().await {
            context
                .announce(&PlacementUnit::first(&server), severity, text)
                .await;
        }
    };
    tokio::join!(watch(&context, sender), announcing);
}

async fn watch(context: &PlacementContext, events: mpsc::Sender<MemoryEvent>) {
    let mut empty_at: Option<Instant> = None;
    loop {
        let started = Instant::now();
        let processes = context.upstreams.local_servers().running_processes();
        if !processes.is_empty() || empty_at.is_none_or(|at| at.elapsed() >= EMPTY_NODE_INTERVAL) {
            empty_at = processes.is_empty().then_some(started);
            for event in check(context, processes).await.unwrap_or_default() {
                if let Err(error) = events.try_send(event) {
                    tracing::warn!(%error, "an event about a server's memory is missing");
                }
            }
        }
        tokio::time::sleep((started.elapsed() * PAUSE_FACTOR).clamp(PAUSE_MIN, PAUSE_MAX)).await;
    }
}

/// `None` only while the node stops.
async fn measure(
    context: &PlacementContext,
    processes: &Arc<Vec<LocalProcess>>,
) -> Option<(Option<NodeMemory>, Vec<MeasuredProcess>)> {
    let processes = Arc::clone(processes);
    let registry = context.registry.view();
    let measuring = blocking(move || {
        let mut measured = Vec::new();
        for process in processes.iter() {
            let entry = registry.entry(process.server().as_str());
            // Asked first, because the start may end during the measurement of an installation.
            let is_starting = process.is_starting();
            measured.push(MeasuredProcess {
                id: process.id,
                server: process.server().clone(),
                usage: process.measure(),
                limit_bytes: entry.and_then(|entry| entry.operation.memory_bytes_max),
                is_starting,
                personal_idle_time: process.personal_idle_time(),
                person: process.person().map(str::to_owned),
            });
        }
        (NodeMemory::measure(), measured)
    });
    measuring.await.ok()
}

/// Measures the processes, and does what the policy decides.
async fn check(context: &PlacementContext, processes: Vec<LocalProcess>) -> Option<Vec<MemoryEvent>> {
    let processes = Arc::new(processes);
    let (mut node, mut measured) = measure(context, &processes).await?;
    let mut actions = policy::decide(node, &measured);
    if actions.iter().any(|(_, action)| action.is_end()) {
        tokio::time::sleep(CONFIRM_AFTER).await;
        (node, measured) = measure(context, &processes).await?;
        let earlier = std::mem::replace(&mut actions, policy::decide(node, &measured));
        policy::confirm(&mut actions, &earlier);
    }
    let registry = context.registry.view();
    let now = Instant::now();
    let node_name = context.cluster.name_of(context.own);
    let mut ledger = context.usage.lock();
    ledger.record(node, measured, now);
    ledger.retain_servers(|name| registry.entry(name.as_str()).is_some());
    let mut events = Vec::new();
    for (index, action) in actions {
        let process = &processes[index];
        let name = process.server();
        let (end, severity, text) = match action {
            MemoryAction::StopIdle => {
                context.upstreams.local_servers().stop_idle(process);
                let text =
                    format!("{node_name} is short of memory, and stops idle personal processes of {name}.");
                (None, Severity::Info, text)
            }
            MemoryAction::End(cause) => {
                let failure = Failure::new(cause);
                process.end(failure.clone());
                let text = format!("{name} ran out of memory on {node_name}: {failure}.");
                (Some(failure), Severity::Warning, text)
            }
        };
        if ledger.note_action(name, end, now) {
            events.push((name.clone(), severity, text));
        }
    }
    Some(events)
}

/// Answers the other nodes.
pub(crate) fn serve(context: &Arc<PlacementContext>) {
    let cluster = &context.cluster;
    cluster.serve_with(
        USAGE,
        context,
        |context, name: AsJson<ServerName>, _| async move {
            Ok::<_, ServiceError>(AsJson(usage_here(&context, &name.0)))
        },
    );
    cluster.serve_with(WARNINGS, context, |context, (), _| async move {
        Ok::<_, ServiceError>(AsJson(warnings_here(&context)))
    });
}

fn usage_here(context: &PlacementContext, name: &ServerName) -> ServerUsage {
    let processes = context.upstreams.local_servers().running_processes();
    let running = processes
        .iter()
        .filter(|process| process.server() == name)
        .count();
    context.usage.lock().usage_of(name, running as u64)
}

fn warnings_here(context: &PlacementContext) -> Vec<Warning> {
    let node_name = context.cluster.name_of(context.own);
    context.usage.lock().warnings(&node_name, Instant::now())
}

/// What each enabled command uses on this node.
pub(crate) fn usage_of_all_here(context: &PlacementContext) -> BTreeMap<ServerName, ServerUsage> {
    let mut running: BTreeMap<ServerName, u64> = BTreeMap::new();
    for process in context.upstreams.local_servers().running_processes() {
        *running.entry(process.server().clone()).or_default() += 1;
    }
    let registry = context.registry.view();
    let ledger = context.usage.lock();
    let mut usages = BTreeMap::new();
    for entry in registry.enabled().filter(|entry| entry.operation.is_process()) {
        let count = running.get(&entry.name).copied().unwrap_or(0);
        usages.insert(entry.name.clone(), ledger.usage_of(&entry.name, count));
    }
    usages
}

pub(crate) fn limit_bytes_here(context: &PlacementContext) -> Option<u64> {
    context.usage.lock().node().map(|node| node.limit_bytes)
}

/// What a server uses on its nodes; `None` unless it is a command with a placement.
pub(crate) async fn usage(context: &PlacementContext, name: &ServerName) -> Option<ServerUsage> {
    context.placed(&PlacementUnit::first(name)).ok()?;
    let membership = context.cluster.membership();
    let placements = membership.placements_of(name.as_str());
    let nodes: BTreeSet<NodeId> = placements
        .flat_map(|(_, placement)| placement.distinct_nodes())
        .collect();
    let asking = nodes.into_iter().map(|node| usage_at(context, node, name));
    let usages = join_all(asking).await;
    Some(usages.into_iter().fold(ServerUsage::ZERO, ServerUsage::plus))
}

async fn usage_at(context: &PlacementContext, node: NodeId, name: &ServerName) -> ServerUsage {
    if node == context.own {
        return usage_here(context, name);
    }
    if !context.cluster.membership().is_alive(node) {
        return ServerUsage::UNKNOWN;
    }
    let request = AsJson(name.clone());
    let deadline = Deadline::within(RESPONSE_TIMEOUT);
    let response = context.cluster.ask_node(node, USAGE, &request, deadline).await;
    response.map_or(ServerUsage::UNKNOWN, |usage| usage.0)
}

/// The warnings of all nodes. One that does not answer has a warning for that.
pub(crate) async fn warnings(context: &PlacementContext) -> Vec<Warning> {
    let membership = context.cluster.membership();
    let deadline = Deadline::within(RESPONSE_TIMEOUT);
    let mut asking = Vec::new();
    for node in membership.members.keys().copied() {
        if node != context.own && membership.is_alive(node) {
            asking.push(context.cluster.ask_node(node, WARNINGS, &(), deadline));
        }
    }
    let responses = join_all(asking).await;
    let mut warnings = warnings_here(context);
    warnings.extend(responses.into_iter().flatten().flat_map(|response| response.0));
    warnings
}
