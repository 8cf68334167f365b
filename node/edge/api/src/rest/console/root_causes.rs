//! One cause gives one warning: the overview leaves out what another warning explains. Pure.

use troupe_protocol::api::WarningCode;
use troupe_protocol::console::Attention;
use troupe_protocol::error::Code;
use troupe_protocol::id::NodeId;

/// `own` is the responding node, whose view the warnings about the cluster are.
pub(super) fn without_effects(all: &[Attention], own: NodeId) -> Vec<Attention> {
    let is_effect = |effect: &Attention| all.iter().any(|cause| explains(cause, effect, own));
    all.iter().filter(|found| !is_effect(found)).cloned().collect()
}

fn explains(cause: &Attention, effect: &Attention, own: NodeId) -> bool {
    let error_of = |found: &Attention| found.cause.as_ref()?.parse::<Code>().ok();
    let is_same_node = cause.node == effect.node.or(Some(own));
    match (&cause.warning.code, &effect.warning.code) {
        (WarningCode::MemberDown, WarningCode::UnderReplicated) => true,
        // The node has told its peers.
        (WarningCode::DiskFailed | WarningCode::LinkDown, WarningCode::MemberDown) => {
            cause.warning.title == effect.warning.title
        }
        (WarningCode::DiskFailed | WarningCode::LinkDown, WarningCode::NoQuorum)
        | (
            WarningCode::DiskFailed,
            WarningCode::LogStopped
            | WarningCode::HistoryUnavailable
            | WarningCode::CompactionFailed
            | WarningCode::DiskAlmostFull,
        ) => is_same_node,
        (WarningCode::OutOfDate, WarningCode::NoQuorum | WarningCode::Isolated) => is_same_node,
        (
            WarningCode::MemberDown
            | WarningCode::DiskFailed
            | WarningCode::LinkDown
            | WarningCode::NoQuorum
            | WarningCode::Isolated,
            _,
        ) => matches!(
            error_of(effect),
            Some(Code::NoQuorum | Code::NodeUnreachable | Code::CallOutcomeUnknown | Code::StoreUnavailable)
        ),
        (WarningCode::SecretSourceUnavailable, _) => error_of(effect) == Some(Code::SecretSourceUnavailable),
        // Both lead to the list of all changes.
        (WarningCode::CallsFailing, WarningCode::ToolsHeld) => error_of(cause) == Some(Code::ToolHeld),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use troupe_protocol::api::{Warning, WarningScope};

    use super::*;

    #[test]
    fn a_full_disk_hides_its_own_effects_only() {
        let own: NodeId = "01KB3Z5V9G8M4N2P6Q7R8S9T0W".parse().unwrap();
        let other: NodeId = "01KB3Z5V9G8M4N2P6Q7R8S9T0X".parse().unwrap();
        let found = |code: WarningCode, node, error: Option<Code>| Attention {
            node,
            cause: error.map(|error| error.to_string()),
            ..Warning::new(code.clone(), WarningScope::Node, code.as_str(), "").into()
        };
        let causes = [
            found(WarningCode::DiskFailed, Some(own), None),
            found(WarningCode::DiskAlmostFull, Some(other), None),
            found(WarningCode::ServersOffline, None, Some(Code::CommandNotFound)),
        ];
        let effects = [
            found(WarningCode::LogStopped, None, None),
            found(WarningCode::DiskAlmostFull, Some(own), None),
            found(WarningCode::ServersOffline, None, Some(Code::NoQuorum)),
        ];
        assert_eq!(without_effects(&[effects, causes.clone()].concat(), own), causes);
    }
}
