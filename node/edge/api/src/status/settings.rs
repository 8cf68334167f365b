//! Compares the settings that must be equal on all nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use futures::future::join_all;
use serde_json::Value;
use troupe_cluster::Rpc;
use troupe_config::without_secret;
use troupe_edge::Caller;
use troupe_protocol::api::{Remedy, SharedSetting, SharedSettings, Warning, WarningCode, WarningScope};
use troupe_protocol::id::NodeId;
use troupe_protocol::wire::AsJson;
use troupe_runtime::Deadline;

use super::withdrawal::is_linked;
use crate::state::ApiState;

/// The request is the sender's version. Another release has other settings and defaults, so it gets none.
const RPC: Rpc<String, AsJson<Option<BTreeMap<String, Value>>>> = Rpc::new("shared_settings");
const VERSION: &str = env!("CARGO_PKG_VERSION");
/// The status waits meanwhile.
const RESPONSE_TIMEOUT: Duration = Duration::from_millis(500);

/// Answers the other nodes.
pub fn serve_settings(state: &ApiState) {
    let settings = state.config.shared_settings();
    state.cluster.serve(RPC, move |version, _| {
        std::future::ready(Ok(AsJson((version == VERSION).then(|| settings.clone()))))
    });
}

/// Returns the settings that must be equal on all nodes, with the value of each node. Credentials are hidden.
#[utoipa::path(get, path = "/api/v1/cluster/settings", tag = "cluster", responses((status = 200, body = SharedSettings)))]
pub(super) async fn show_settings(State(state): State<ApiState>, _: Caller) -> Json<SharedSettings> {
    Json(compare(&state).await)
}

async fn settings_of(state: &ApiState, node: NodeId) -> Option<BTreeMap<String, Value>> {
    if node == state.node_id {
        return Some(state.config.shared_settings());
    }
    if !is_linked(state, node) {
        return None;
    }
    state
        .cluster
        .ask_node(node, RPC, &VERSION.to_owned(), Deadline::within(RESPONSE_TIMEOUT))
        .await
        .ok()?
        .0
}

async fn compare(state: &ApiState) -> SharedSettings {
    let nodes: Vec<NodeId> = state.cluster.membership().members.keys().copied().collect();
    let responses = join_all(nodes.iter().map(|node| settings_of(state, *node))).await;
    let mut by_node = Vec::new();
    let mut unanswered = Vec::new();
    for (node, response) in nodes.into_iter().zip(responses) {
        let name = state.cluster.name_of(node);
        match response {
            Some(settings) => by_node.push((name, settings)),
            None => unanswered.push(name),
        }
    }
    let names: BTreeSet<&String> = by_node.iter().flat_map(|(_, settings)| settings.keys()).collect();
    let mut settings = Vec::new();
    for name in names {
        let shown = |value: Option<&Value>| {
            value.map_or_else(|| "(not set)".to_owned(), |value| without_secret(name, value))
        };
        settings.push(SharedSetting {
            name: name.clone(),
            values: by_node
                .iter()
                .map(|(node, settings)| (node.clone(), shown(settings.get(name))))
                .collect(),
            differs: by_node
                .windows(2)
                .any(|pair| pair[0].1.get(name) != pair[1].1.get(name)),
        });
    }
    SharedSettings { settings, unanswered }
}

pub(super) async fn warning(state: &ApiState) -> Option<Warning> {
    let mut differing = Vec::new();
    for setting in compare(state)
        .await
        .settings
        .into_iter()
        .filter(|setting| setting.differs)
    {
        let own = setting.values.get(&state.node_name.to_string());
        let others: Vec<&str> = setting
            .values
            .iter()
            .filter(|(_, value)| Some(*value) != own)
            .map(|(node, _)| node.as_str())
            .collect();
        differing.push(if others.is_empty() {
            setting.name
        } else {
            format!("{} (at {})", setting.name, others.join(", "))
        });
    }
    if differing.is_empty() {
        return None;
    }
    let reason = format!(
        "compared with the node {}, other values are set for {}",
        state.node_name,
        differing.join(", ")
    );
    let remedy = Remedy::manual(
        "Align the settings",
        "set the same values in cluster.toml or the environment of each node, and restart it; Settings in the web UI shows the values",
    );
    Some(
        Warning::new(
            WarningCode::SettingsDiffer,
            WarningScope::Setup,
            "The nodes have different settings",
            reason,
        )
        .with_remedy(remedy),
    )
}
