//! The upgrade steps that concern the running cluster.

use troupe_client::Target;
use troupe_client::client::Client;
use troupe_protocol::api::UpgradeStep;

use super::Check;

/// A note for each step; none if the node does not show them to this key.
pub(super) async fn check(node: Option<&Target>) -> Vec<Check> {
    let Some(client) = node.and_then(|node| Client::find(node).ok()) else {
        return Vec::new();
    };
    let steps = client
        .get(&["cluster", "upgrade-steps"], &[])
        .await
        .unwrap_or_default();
    let steps: Vec<UpgradeStep> = serde_json::from_value(steps).unwrap_or_default();
    steps
        .iter()
        .map(|step| {
            Check::note(
                &format!("if upgraded from {}", step.from),
                format!("{}: {}", step.objects.join(", "), step.text),
            )
        })
        .collect()
}
