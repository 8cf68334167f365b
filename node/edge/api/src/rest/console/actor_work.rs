//! What an actor does for callers, how its server fares, and what its suspension stops.

use std::cmp::Reverse;
use std::collections::HashSet;

use troupe_protocol::{
    health::HealthStatus,
    observe::{ActorReport, ActorStatus, ActorWork, ServerTrouble},
};

use crate::state::ApiState;

const BEHIND_FROM_MS: u64 = 1_000;

pub(super) fn work_of(kind: &str) -> Option<ActorWork> {
    match kind {
        "upstream" => Some(ActorWork::Server),
        "conversation" => Some(ActorWork::Conversation),
        "sessions" => Some(ActorWork::Session),
        "long_calls" | "parking" => Some(ActorWork::Call),
        _ => None,
    }
}

/// The server of a connection's actor. A dedicated connection is named `SERVER@…`.
pub(super) fn server_of(actor: &ActorReport) -> Option<&str> {
    if actor.kind != "upstream" {
        return None;
    }
    actor.path.name().split('@').next()
}

/// Past restarts and exits do not count.
pub(super) fn has_problem_now(actor: &ActorReport) -> bool {
    match actor.status {
        ActorStatus::Suspended | ActorStatus::Restarting | ActorStatus::Draining => true,
        _ => actor.oldest_waiting_ms > Some(BEHIND_FROM_MS),
    }
}

/// Adds the work and the server to reports. It needs only kind and path, so it also suits those of other nodes.
pub(super) async fn describe(state: &ApiState, actors: &mut [ActorReport]) {
    let failing = state.history.failing_servers().await;
    let registry = state.registry.view();
    let health = state.health.view();
    for actor in actors {
        actor.work = match actor.path.as_str() {
            "node/upstreams" => Some(ActorWork::Server),
            "node/conversations" => Some(ActorWork::Conversation),
            _ => work_of(&actor.kind),
        };
        let Some(entry) = server_of(actor).and_then(|name| registry.entry(name)) else {
            continue;
        };
        actor.server = Some(entry.name.to_string());
        actor.server_trouble = match health.get(&entry.name).map(|report| report.status) {
            _ if actor.status == ActorStatus::Stopped || !entry.operation.enabled => None,
            Some(HealthStatus::Offline) => Some(ServerTrouble::Offline),
            _ => failing
                .contains(entry.name.as_str())
                .then_some(ServerTrouble::Failing),
        };
    }
}

/// Puts the actors of troubled servers first, then other problems, then the work; the busiest first within each. A stopped actor has
/// no problem once another one has its place.
pub(super) fn sort(actors: &mut [ActorReport]) {
    let mut live = HashSet::new();
    for actor in actors.iter().filter(|actor| actor.status != ActorStatus::Stopped) {
        live.insert(actor.path.clone());
    }
    actors.sort_by_cached_key(|actor| {
        let has_problem = match actor.status {
            ActorStatus::Stopped if live.contains(&actor.path) => false,
            ActorStatus::Stopped => actor.last_exit.as_ref().is_some_and(|exit| !exit.is_clean()),
            _ => has_problem_now(actor) || actor.restarts > 0,
        };
        // The many dedicated connections of one server must not hide another server.
        let is_shared = actor.server.as_deref() == Some(actor.path.name());
        let importance = (
            actor.server_trouble.map(|_| is_shared),
            has_problem,
            actor.status != ActorStatus::Stopped,
            if !actor.supervisor { actor.work } else { None },
            actor.per_second.round() as u64,
            actor.handled + actor.calls,
        );
        (Reverse(importance), actor.node, actor.id)
    });
}

/// A suspension only closes the way out of the mailbox: tasks, and whatever reads a published view, go on.
pub(super) fn when_suspended(kind: &str) -> &'static str {
    match kind {
        "upstream" => {
            "Calls pass no mailbox, so they continue while this connection is open. Connecting, reconnecting and \
             notifications of changes wait. To stop calls, disable the server."
        }
        "model" => "Requests pass no mailbox, so the model goes on answering. A restart loads it again.",
        "prober" => "Health checks of this server wait. Calls continue.",
        "conversation" => {
            "New questions and the next step of an answer wait in this chat. A tool call or a request to a language \
             model that has begun continues."
        }
        "sessions" => {
            "No MCP session opens, closes or expires on this node. Calls in open sessions continue."
        }
        "long_calls" => "New long calls on this node wait. Running long calls and ordinary calls continue.",
        "supervisor" => {
            "The actors below it continue. Their starts and stops wait, and their restarts can wait."
        }
        _ => {
            "Messages to this actor wait, so work that depends on them can stall or fail. Work that passes no mailbox, \
             such as its running tasks, continues."
        }
    }
}
