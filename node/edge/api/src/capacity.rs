//! How much of each limit is used.

use troupe_protocol::api::{Remedy, Warning, WarningCode, WarningScope};

use crate::state::ApiState;

/// The alert `TroupeCapacityAlmostUsed` has the same threshold.
const WARNING_PERCENT: usize = 80;

/// A limit and its use.
pub struct CapacityUsage {
    /// For a limit of `[capacity]`, the name of the setting without `_max`.
    pub resource: &'static str,
    pub used: usize,
    pub limit: usize,
    /// The name of the server, if the limit applies to each.
    server: String,
}

/// The use of each limit that applies to the whole cluster or to this node.
pub fn usage(state: &ApiState) -> Vec<CapacityUsage> {
    let config = &state.config;
    let limits = config.capacity.limits();
    let access = state.access.counts();
    let tools = state.router.status().progress.tools;
    let sessions = state.sessions.open_count();
    let active = state.conversations.local_actors().active_count();
    let connections = state
        .upstreams
        .connection_usage()
        .map(|(server, used, limit)| CapacityUsage {
            resource: "server_connections",
            used,
            limit,
            server: server.to_string(),
        });
    [
        ("users", access.users, limits.users_max),
        ("groups", access.groups, limits.groups_max),
        ("keys", access.keys, limits.keys_max),
        ("browser_sessions", access.sessions, limits.browser_sessions_max),
        ("secrets", state.vault.count(), limits.secrets_max),
        ("access_rules", access.rules, limits.access_rules_max),
        ("servers", state.registry.view().len(), limits.servers_max),
        ("tools", tools as usize, limits.tools_max),
        ("documents", state.documents.count(), limits.documents_max),
        (
            "active_conversations",
            active,
            config.conversation.active_max.count(),
        ),
        ("mcp_sessions", sessions, config.mcp.sessions_max.count()),
    ]
    .into_iter()
    .map(|(resource, used, limit)| CapacityUsage {
        resource,
        used,
        limit,
        server: String::new(),
    })
    .chain(connections)
    .collect()
}

impl CapacityUsage {
    pub fn warning(self) -> Option<Warning> {
        let Self {
            resource,
            used,
            limit,
            server,
        } = self;
        if used * 100 < limit * WARNING_PERCENT {
            return None;
        }
        let (reason, advice) = match resource {
            "active_conversations" => (
                format!(
                    "this node has {used} of at most {limit} active conversations, and refuses more at the limit"
                ),
                "raise conversation.active_max, or add a node".to_owned(),
            ),
            "mcp_sessions" => (
                format!("this node has {used} of at most {limit} MCP sessions, and ends some at the limit"),
                "raise mcp.sessions_max, or add a node".to_owned(),
            ),
            "server_connections" => (
                format!(
                    "this node has {used} of at most {limit} connections to server {server}, and closes idle ones \
                     or refuses calls at the limit"
                ),
                "raise upstream.connections_per_server_max".to_owned(),
            ),
            _ => (
                format!(
                    "the cluster has {used} of at most {limit} {}, and takes no more at the limit",
                    resource.replace('_', " ")
                ),
                format!("raise capacity.{resource}_max on all nodes"),
            ),
        };
        let warning = Warning::new(
            WarningCode::CapacityAlmostUsed,
            WarningScope::Node,
            "Capacity is almost used",
            reason,
        );
        Some(warning.with_remedy(Remedy::manual("Raise the maximum", advice)))
    }
}
