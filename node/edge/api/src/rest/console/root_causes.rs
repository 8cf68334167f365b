//! One cause gives one warning: the overview leaves out what another warning explains. Pure.

use troupe_protocol::api::Warning;
use troupe_protocol::console::Attention;
use troupe_protocol::error::Code;
use troupe_protocol::id::NodeId;

use crate::status::cluster::MEMBER_DOWN;
use crate::status::withdrawal::{DISK_FAILED, LINK_DOWN};

/// `own` is the responding node, whose view the warnings about the cluster are.
pub(super) fn without_effects(all: &[Attention], own: NodeId) -> Vec<Attention> {
    let is_effect = |effect: &Attention| all.iter().any(|cause| explains(cause, effect, own));
    all.iter().filter(|found| !is_effect(found)).cloned().collect()
}

fn explains(cause: &Attention, effect: &Attention, own: NodeId) -> bool {
    let error_of = |found: &Attention| found.cause.as_ref()?.parse::<Code>().ok();
    let is_same_node = cause.node == effect.node.or(Some(own));
    match (cause.warning.code.as_str(), effect.warning.code.as_str()) {
        (MEMBER_DOWN, "under_replicated") => true,
        // The node has told its peers.
        (DISK_FAILED | LINK_DOWN, MEMBER_DOWN) => cause.warning.title == effect.warning.title,
        (DISK_FAILED | LINK_DOWN, "no_quorum")
        | (
            DISK_FAILED,
            "log_stopped" | "history_unavailable" | "compaction_failed" | Warning::DISK_ALMOST_FULL,
        ) => is_same_node,
        ("out_of_date", "no_quorum" | "isolated") => is_same_node,
        (MEMBER_DOWN | DISK_FAILED | LINK_DOWN | "no_quorum" | "isolated", _) => matches!(
            error_of(effect),
            Some(Code::NoQuorum | Code::NodeUnreachable | Code::CallOutcomeUnknown | Code::StoreUnavailable)
        ),
        ("secret_source_unavailable", _) => error_of(effect) == Some(Code::SecretSourceUnavailable),
        // Both lead to the list of all changes.
        (Warning::CALLS_FAILING, "tools_held") => error_of(cause) == Some(Code::ToolHeld),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use troupe_protocol::api::WarningScope;

    use super::*;

    #[test]
    fn a_full_disk_hides_its_own_effects_only() {
        let own: NodeId = "01KB3Z5V9G8M4N2P6Q7R8S9T0W".parse().unwrap();
        let other: NodeId = "01KB3Z5V9G8M4N2P6Q7R8S9T0X".parse().unwrap();
        let found = |code, node, error: Option<Code>| Attention {
            node,
            cause: error.map(|error| error.to_string()),
            ..Warning::new(code, WarningScope::Node, code, "").into()
        };
        let causes = [
            found(DISK_FAILED, Some(own), None),
            found(Warning::DISK_ALMOST_FULL, Some(other), None),
            found(Warning::SERVERS_OFFLINE, None, Some(Code::CommandNotFound)),
        ];
        let effects = [
            found("log_stopped", None, None),
            found(Warning::DISK_ALMOST_FULL, Some(own), None),
            found(Warning::SERVERS_OFFLINE, None, Some(Code::NoQuorum)),
        ];
        assert_eq!(without_effects(&[effects, causes.clone()].concat(), own), causes);
    }
}
