//! What the judge of calls needs to know of the servers.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::Deserialize;
use troupe_edge::Caller;
use troupe_monitoring::history::{ActiveServer, ActiveServers, ServerKind, StartObstacle};
use troupe_protocol::access::SecretName;
use troupe_protocol::error::Code;
use troupe_protocol::failure::FailureCause;
use troupe_protocol::health::HealthStatus;
use troupe_protocol::id::NodeId;
use troupe_protocol::server::{Audience, ServerEntry, ServerName, Transport, name::BUILTIN_SERVER};
use troupe_protocol::time::Timestamp;

use crate::everywhere::ask_one;
use crate::state::ApiState;

/// Tells the judge of calls which servers and tools exist.
pub fn offer_to_history(state: &ApiState) {
    let weak = state.downgrade();
    let offers = move || weak.upgrade().as_ref().map(offers_of).unwrap_or_default();
    state.history.follow_offers(Box::new(offers));
}

fn offers_of(state: &ApiState) -> ActiveServers {
    let held = state.guards.held();
    let mut offers = ActiveServers::new();
    let users_of_keys = LazyCell::new(|| {
        let keys = state.access.list().into_iter();
        Arc::new(keys.filter_map(|key| Some((key.name, key.user?))).collect())
    });
    for entry in state.registry.view().enabled() {
        let mut offer = offer_without_tools(state, entry);
        offer.has_held_tools = held.contains_key(&entry.name);
        if offer.has_personal_accounts {
            offer.users_of_keys = Arc::clone(&users_of_keys);
        }
        offers.insert(entry.name.to_string(), offer);
    }
    for tool in state.router.all_tools() {
        // Each personal account has its own list.
        if let Some(offer) = offers.get_mut(&*tool.server)
            && !offer.has_personal_accounts
        {
            offer.tools.insert(tool.name.clone());
        }
    }
    offers.insert(BUILTIN_SERVER.to_owned(), ActiveServer::default());
    offers
}

pub(crate) fn offer_without_tools(state: &ApiState, entry: &ServerEntry) -> ActiveServer {
    let micros = |at: Timestamp| at.as_jiff().as_microsecond();
    let operation = &entry.operation;
    let mut offer = ActiveServer {
        kind: if operation.is_process() {
            ServerKind::Process
        } else {
            ServerKind::Url
        },
        since_us: micros(entry.created_at),
        has_personal_accounts: state.upstreams.has_personal_accounts(&entry.name),
        credentials: credentials_of(entry),
        undo_command: state.registry.undo_of_unanswered_change(entry),
        changed_us: micros(entry.updated_at).max(operation.restarted_at.map_or(0, micros)),
        ..ActiveServer::default()
    };
    for secret in operation.transport.iter().flat_map(Transport::secrets) {
        match state.vault.info(&secret) {
            Some(info) => offer.changed_us = offer.changed_us.max(micros(info.updated_at)),
            None if secret.source_reference().is_some() || secret.account_value().is_some() => {}
            None => offer.missing_secret = Some(secret),
        }
    }
    if let Some(report) = state.health.report(&entry.name) {
        offer.start_obstacle = StartObstacle::of(&report);
        let failure = report.last_failure();
        offer.waits_for_node = report.failures_in_a_row > 0
            && failure.is_some_and(|failure| matches!(failure.cause, FailureCause::NodeAway { .. }));
        offer.outage_ended_us = report.outage_ended_at.map_or(0, micros);
        // The shared connection of personal accounts has none of their tools and credentials.
        if !offer.has_personal_accounts {
            offer.tools_lost_at = report.tools_lost_at;
            offer.blocking_call.clone_from(&report.blocking_call);
            offer.crashes = report.crashes;
        }
        // The error of a lost connection has no code.
        if offer.crashes.is_some() && report.last_error_code.is_none() {
            // Another node reports the loss as the reason why it is not connected, which is over by now.
            offer.crash_reason = report.last_failure().map(|mut failure| {
                failure.context = None;
                failure
                    .for_audience(Audience::Others, operation.transport.as_ref())
                    .to_string()
            });
        }
        if report.status == HealthStatus::Online {
            offer.checked_us = report.last_probe.map_or(0, micros);
        }
    }
    offer
}

/// The part of a server's details that describes the answering node.
#[derive(Deserialize)]
struct NodeSandbox {
    #[serde(default)]
    cannot_allow_hosts: bool,
}

/// The servers that do not start, and whose node cannot enforce their allowed hosts. Only that node knows it.
pub(crate) async fn with_unenforceable_hosts(state: &ApiState, caller: &Caller) -> BTreeSet<ServerName> {
    let mut found = BTreeSet::new();
    for (node, servers) in unstarted_with_hosts(state) {
        let cannot_allow_hosts = if node == state.node_id {
            !state.upstreams.sandboxes().can_allow_hosts().await
        } else {
            let path = format!("/api/v1/servers/{}", servers[0]);
            let answer: Option<NodeSandbox> = ask_one(state, caller, node, &path).await;
            answer.is_some_and(|sandbox| sandbox.cannot_allow_hosts)
        };
        if cannot_allow_hosts {
            found.extend(servers);
        }
    }
    found
}

/// The servers with allowed hosts that do not start, by their node.
fn unstarted_with_hosts(state: &ApiState) -> BTreeMap<NodeId, Vec<ServerName>> {
    let unreachable = Some(Code::UpstreamUnreachable.to_string());
    let mut by_node: BTreeMap<NodeId, Vec<ServerName>> = BTreeMap::new();
    for entry in state.registry.view().enabled() {
        let sandbox = entry.operation.sandbox.as_ref();
        if sandbox.is_some_and(|sandbox| !sandbox.allow_hosts.is_empty())
            && let Some(report) = state.health.report(&entry.name)
            && report.has_outage()
            && report.last_error_code == unreachable
            && let Some(node) = state
                .upstreams
                .local_servers()
                .node_of_shared_process(&entry.name)
        {
            by_node.entry(node).or_default().push(entry.name.clone());
        }
    }
    by_node
}

/// The secret in the header `Authorization`, or else the server's only secret. Values that were given with the server are changed
/// there, although Troupe stores them as secrets too.
fn credentials_of(entry: &ServerEntry) -> Option<SecretName> {
    let transport = entry.operation.transport.as_ref()?;
    let header = transport
        .templates()
        .find(|(name, _)| name.eq_ignore_ascii_case("authorization"));
    let secrets = header.map_or_else(|| transport.secrets(), |(_, template)| template.secrets());
    let [secret] = secrets.as_slice() else {
        return None;
    };
    let is_own = secret.as_str().starts_with(&format!("server/{}/", entry.name));
    (!is_own && secret.account_value().is_none()).then(|| secret.clone())
}
