//! Commands that refuse the people with whom they are shared, because they can read the node's secrets.

use std::collections::HashMap;

use troupe_outbound::programs::container_tool;
use troupe_protocol::api::{Remedy, Warning, WarningCode, WarningScope};
use troupe_protocol::server::{ServerName, Transport};

use crate::state::ApiState;

/// A node that can confine nothing may have thousands.
const WARNINGS_MAX: usize = 20;

/// The shared commands that this node cannot confine and that have no consent, each with the reason.
pub(super) async fn lacking_consent(state: &ApiState) -> Vec<(ServerName, String)> {
    let view = state.registry.view();
    let entries: Vec<_> = view.enabled().collect();
    let mut obstacles = HashMap::new();
    let mut found = Vec::new();
    for entry in entries {
        let operation = &entry.operation;
        let Some(Transport::Stdio { command, args, .. }) = &operation.transport else {
            continue;
        };
        if operation.sandbox.is_some()
            || operation.unconfined
            || !state.upstreams.gate().is_shared(&entry.name)
        {
            continue;
        }
        let program = container_tool(command, args).unwrap_or(command);
        if !obstacles.contains_key(program) {
            let obstacle = state.upstreams.sandboxes().confinement_obstacle(program).await;
            obstacles.insert(program, obstacle);
        }
        if let Some(Some(obstacle)) = obstacles.get(program) {
            found.push((entry.name.clone(), obstacle.to_string()));
        }
    }
    found
}

pub(super) async fn warnings(state: &ApiState) -> Vec<Warning> {
    let warning = |(name, obstacle): (ServerName, String)| {
        let name = name.as_str();
        let reason =
            format!("only administrators can call it, because it can read the node's secrets: {obstacle}");
        let advice = format!(
            "if you trust all its callers with the cluster, run `troupe server set {name} --unconfined`"
        );
        Warning::new(WarningCode::ServerUnconfined, WarningScope::Setup, name, reason)
            .with_title_in_text()
            .with_subject(name)
            .with_remedy(Remedy::manual("Consent, or stop sharing", advice))
    };
    let found = lacking_consent(state).await.into_iter();
    found.take(WARNINGS_MAX).map(warning).collect()
}
