//! The cluster's part of the status.

use troupe_protocol::api::{ClusterCounts, Severity, Warning};
use troupe_protocol::cluster::{ClusterStatus, ClusterWarning, MemberState, Role};

/// Numbers of members.
pub fn counts_of(status: &ClusterStatus) -> ClusterCounts {
    let up = status
        .members
        .iter()
        .filter(|known| known.member.state != MemberState::Down);
    ClusterCounts {
        members: status.members.len() as u32,
        members_up: up.count() as u32,
        has_quorum: status.has_quorum,
    }
}

/// The cluster's warnings in the format of the node status, most severe first.
pub fn warnings_of(status: &ClusterStatus) -> Vec<Warning> {
    let name_of = |node| {
        let mut members = status.members.iter().map(|known| &known.member);
        members
            .find(|member| member.id == node)
            .map_or_else(|| node.to_string(), |member| member.name.to_string())
    };
    let warn = |code: &str, severity, text: String| Warning {
        code: code.to_owned(),
        severity,
        text,
        subject: String::new(),
    };
    let mut warnings: Vec<Warning> = status
        .warnings
        .iter()
        .map(|warning| match warning {
            ClusterWarning::NoQuorum if is_sole_voter(status) => warn(
                "no_quorum",
                Severity::Error,
                "this node is starting or overloaded, so changes, conversations and MCP server processes \
                 wait; if this warning persists, give the node more processor time"
                    .to_owned(),
            ),
            ClusterWarning::NoQuorum => warn(
                "no_quorum",
                Severity::Error,
                "this node cannot reach a majority of the voters, so changes, conversations and MCP server \
                 processes are stopped; start the missing nodes"
                    .to_owned(),
            ),
            ClusterWarning::LogStopped { reason } => warn(
                "log_stopped",
                Severity::Error,
                format!("the replicated log of this node has stopped ({reason}); restart the node"),
            ),
            ClusterWarning::StateDiffers { entry } => warn(
                "state_differs",
                Severity::Error,
                format!(
                    "the data of this node differs from the leader's at log entry {entry} and is being replaced"
                ),
            ),
            ClusterWarning::StateReplaced { entry } => warn(
                "state_replaced",
                Severity::Warning,
                format!(
                    "the data of this node was replaced by the leader's, because it differed at log entry \
                     {entry}. Changes that only this node had are lost"
                ),
            ),
            ClusterWarning::Isolated => warn(
                "isolated",
                Severity::Error,
                "this node cannot reach the majority of the voters; check its network connection".to_owned(),
            ),
            ClusterWarning::UnderReplicated {
                voters_up,
                voters_wanted,
            } => warn(
                "under_replicated",
                Severity::Warning,
                format!("only {voters_up} of {voters_wanted} voters are up; start the missing nodes"),
            ),
            ClusterWarning::ClockSkew { node, skew_ms } => warn(
                "clock_skew",
                Severity::Warning,
                format!(
                    "the clock of node {} differs from this node's clock by {skew_ms} ms; check the time synchronisation",
                    name_of(*node)
                ),
            ),
            ClusterWarning::VersionSkew { versions } => warn(
                "version_skew",
                match status.outdated_members.is_empty() {
                    true => Severity::Info,
                    false => Severity::Warning,
                },
                version_skew_in_words(versions, status),
            ),
            ClusterWarning::MemberDown { node } => warn(
                "member_down",
                Severity::Warning,
                format!("node {} is unreachable; start the node, or check its network connection", name_of(*node)),
            ),
        })
        .collect();
    warnings.sort_by_key(|warning| std::cmp::Reverse(warning.severity));
    warnings
}

/// Whether the responding node is the only voter. Then no missing node can be the cause of a warning.
fn is_sole_voter(status: &ClusterStatus) -> bool {
    let mut members = status.members.iter();
    members.all(|known| known.is_self || known.member.role != Role::Voter)
}

fn version_skew_in_words(versions: &[String], status: &ClusterStatus) -> String {
    let text = format!("nodes run different versions ({})", versions.join(", "));
    let outdated: Vec<&str> = status
        .outdated_members
        .iter()
        .map(|member| member.name.as_str())
        .collect();
    if outdated.is_empty() {
        return text;
    }
    format!("{text}; upgrade these nodes: {}", outdated.join(", "))
}
