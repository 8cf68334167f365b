//! What the running node has measured of its machine and its network.

use troupe_client::Target;
use troupe_client::client::Client;
use troupe_protocol::api::Warning;

use super::{Check, CheckVerdict};

/// The codes of such warnings in the status, and the names of their checks.
const CHECKS: [(&str, &str); 3] = [
    (Warning::DISK_ALMOST_FULL, "disk space"),
    (Warning::DISTANT_NODE, "distance of nodes"),
    (Warning::TIMINGS_DIFFER, "timings of nodes"),
];

/// A check for each such warning; none if the node does not show its status.
pub(super) async fn check(node: Option<&Target>) -> Vec<Check> {
    let Some(client) = node.and_then(|node| Client::find(node).ok()) else {
        return Vec::new();
    };
    let status = client.get(&["status"], &[]).await.unwrap_or_default();
    let warnings: Vec<Warning> = serde_json::from_value(status["warnings"].clone()).unwrap_or_default();
    let check = |warning: Warning| {
        let (_, name) = CHECKS.iter().find(|(code, _)| *code == warning.code)?;
        Some(Check::new(name, CheckVerdict::Warning, warning.text))
    };
    warnings.into_iter().filter_map(check).collect()
}
