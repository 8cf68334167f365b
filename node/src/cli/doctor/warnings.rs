//! What the running node has found about its machine, its network and its backups.

use troupe_client::Target;
use troupe_client::client::Client;
use troupe_protocol::api::{Warning, WarningCode};

use super::{Check, CheckVerdict};

/// A check for each warning about these; none if the node does not show its status.
pub(super) async fn check(node: Option<&Target>) -> Vec<Check> {
    let Some(client) = node.and_then(|node| Client::find(node).ok()) else {
        return Vec::new();
    };
    let status = client.get(&["status"], &[]).await.unwrap_or_default();
    let warnings: Vec<Warning> = serde_json::from_value(status["warnings"].clone()).unwrap_or_default();
    let check = |warning: Warning| {
        let name = match warning.code {
            WarningCode::AddressUnreachable => "address for nodes",
            WarningCode::BackupUnencrypted => "scheduled backups",
            WarningCode::DiskAlmostFull => "disk space",
            WarningCode::DistantNode => "distance of nodes",
            WarningCode::TimingsDiffer => "timings of nodes",
            _ => return None,
        };
        Some(Check::new(name, CheckVerdict::Warning, warning.text))
    };
    warnings.into_iter().filter_map(check).collect()
}
