//! The cluster's part of the status.

use troupe_cluster::ClusterHandle;
use troupe_protocol::api::{ClusterCounts, Remedy, Severity, Warning, WarningCode, WarningScope};
use troupe_protocol::cluster::{ClusterStatus, ClusterWarning, MemberState, Membership, Role};
use troupe_protocol::id::NodeId;

use super::withdrawal::WithdrawnNodes;

/// The way out of a lost majority, with its price. Only for operators: a client cannot know that nodes are lost for good.
pub(crate) const RECOVERY_ADVICE: &str = "If they are lost for good, stop this node and run `troupe node recover`: it removes all other \
                                          nodes permanently, and changes that only they had are lost";
const NEW_ADDRESSES_ADVICE: &str =
    "If they run at new addresses, list these in cluster.discovery, and restart the nodes";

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

/// The cluster's warnings in the format of the node status.
pub(crate) fn warnings_of(status: &ClusterStatus, withdrawals: &WithdrawnNodes) -> Vec<Warning> {
    status
        .warnings
        .iter()
        .map(|warning| describe(warning, status, withdrawals))
        .collect()
}

fn describe(warning: &ClusterWarning, status: &ClusterStatus, withdrawals: &WithdrawnNodes) -> Warning {
    use WarningScope::{Cluster, Node};
    let name_of = |node| {
        let mut members = status.members.iter().map(|known| &known.member);
        members
            .find(|member| member.id == node)
            .map_or_else(|| node.to_string(), |member| member.name.to_string())
    };
    let error = |code, scope, title: &str, reason: &str| {
        Warning::new(code, scope, title, reason).with_severity(Severity::Error)
    };
    match warning {
        ClusterWarning::NoQuorum if is_sole_voter(status) => {
            let reason = "this node is starting or overloaded, so changes, conversations and MCP server processes wait";
            let remedy = Remedy::manual(
                "Reduce the load",
                "if this warning persists, give the node more processor time",
            );
            let title = "The cluster has no quorum";
            error(WarningCode::NoQuorum, Cluster, title, reason).with_remedy(remedy)
        }
        ClusterWarning::NoQuorum => {
            let reason = "this node cannot reach a majority of the voters, so changes, conversations and MCP server \
                          processes are stopped";
            let title = "The cluster has no quorum";
            error(WarningCode::NoQuorum, Cluster, title, reason)
                .with_remedy(regain_majority("start the missing nodes"))
        }
        ClusterWarning::Isolated => {
            let remedy =
                regain_majority("start the other nodes, or check the network connection of this one");
            error(
                WarningCode::Isolated,
                Cluster,
                "This node is isolated",
                "it cannot reach the majority of the voters",
            )
            .with_title_in_text()
            .with_remedy(remedy)
        }
        ClusterWarning::LogStopped { reason } => {
            let reason = format!("the replicated log of this node has stopped ({reason})");
            let title = "This node takes no changes";
            error(WarningCode::LogStopped, Node, title, &reason).with_remedy(Remedy::manual(
                "Restart the node",
                "stop the node, and start it again",
            ))
        }
        ClusterWarning::StateDiffers { entry } => {
            let reason = format!(
                "the data of this node differs from the leader's at log entry {entry} and is being replaced"
            );
            let title = "This node repairs its data";
            let mut warning = error(WarningCode::StateDiffers, Node, title, &reason);
            warning.waits_for = Some("the leader's data".to_owned());
            warning
        }
        ClusterWarning::StateReplaced { entry } => {
            let reason = format!(
                "the data of this node was replaced by the leader's, because it differed at log entry {entry}. Changes \
                 that only this node had are lost"
            );
            let title = "This node has repaired its data";
            Warning::new(WarningCode::StateReplaced, Node, title, reason).with_remedy(Remedy::manual(
                "Check recent changes",
                "repeat those that are missing",
            ))
        }
        ClusterWarning::UnderReplicated {
            voters_up,
            voters_wanted,
        } => {
            let reason = format!("only {voters_up} of {voters_wanted} voters are up");
            let title = "The cluster lacks voters";
            Warning::new(WarningCode::UnderReplicated, Cluster, title, reason)
                .with_remedy(Remedy::manual("Start nodes", "start the missing nodes"))
        }
        ClusterWarning::ClockSkew { node, skew_ms } => {
            let reason = format!(
                "the clock of node {} differs from this node's clock by {skew_ms} ms",
                name_of(*node)
            );
            Warning::new(WarningCode::ClockSkew, Node, "Clocks differ", reason)
                .with_remedy(Remedy::manual("Set the clocks", "check the time synchronisation"))
        }
        ClusterWarning::VersionSkew { versions } => version_skew_warning(versions, status),
        ClusterWarning::MemberDown { node } => member_down_warning(&name_of(*node), withdrawals.get(node)),
    }
}

fn regain_majority(first_step: &str) -> Remedy {
    Remedy::manual(
        "Start nodes",
        format!("{first_step}. {NEW_ADDRESSES_ADVICE}. {RECOVERY_ADVICE}"),
    )
}

/// Two nodes look healthy, and are no safer than one.
pub(crate) fn two_nodes_note(membership: &Membership) -> Option<Warning> {
    if membership.members.len() != 2 {
        return None;
    }
    let voter = membership
        .members
        .values()
        .find(|member| member.role == Role::Voter)?;
    let reason = format!(
        "a third node is needed to survive a loss. While {} is away, the other node refuses changes, sessions, chats and \
         calls to commands",
        voter.name
    );
    let remedy = Remedy::manual("Add a node", "add a third node with `troupe node invite`");
    let note = Warning::new(
        WarningCode::TwoNodes,
        WarningScope::Setup,
        "Two nodes are no safer than one",
        reason,
    );
    Some(note.with_severity(Severity::Info).with_remedy(remedy))
}

/// For a node that still has links, because it dials its peers.
pub(crate) fn address_warning(cluster: &ClusterHandle) -> Option<Warning> {
    let peers: Vec<String> = cluster
        .peers_that_cannot_dial()
        .iter()
        .map(|node| cluster.name_of(*node))
        .collect();
    if peers.is_empty() {
        return None;
    }
    unreachable_address(cluster, cluster.node_id(), &peers.join(", "))
}

/// This node cannot ask such peers for their own warnings.
pub(crate) fn address_warnings_of_peers(cluster: &ClusterHandle) -> Vec<Warning> {
    let own = cluster.name_of(cluster.node_id());
    let peers = cluster.undialable_peers().into_iter();
    peers
        .filter_map(|peer| unreachable_address(cluster, peer, &own))
        .collect()
}

fn unreachable_address(cluster: &ClusterHandle, node: NodeId, dialling: &str) -> Option<Warning> {
    let membership = cluster.membership();
    let member = membership.members.get(&node)?;
    let name = &member.name;
    let reason = format!(
        "{dialling} cannot connect to node {name} at {}, and so cannot fetch its documents, results and servers' files",
        member.cluster_address
    );
    let advice = "if its address has changed, restart it with the new one in --cluster-listen or cluster.advertise; otherwise \
                  check the firewall";
    let title = format!("The address of {name} is unreachable");
    let warning = Warning::new(WarningCode::AddressUnreachable, WarningScope::Node, title, reason);
    Some(
        warning
            .with_severity(Severity::Error)
            .with_remedy(Remedy::manual("Correct the address", advice)),
    )
}

pub(super) fn drilled_warning(name: &str) -> Warning {
    down_warning(
        name,
        format!("node {name} was ended in a drill"),
        "start it again",
    )
}

fn member_down_warning(name: &str, withdrawal: Option<&Warning>) -> Warning {
    if let Some(withdrawal) = withdrawal {
        return Warning {
            code: WarningCode::MemberDown,
            ..withdrawal.clone()
        };
    }
    let reason = format!("node {name} is unreachable");
    down_warning(
        name,
        reason,
        "start it again; if it runs, check its network connection",
    )
}

fn down_warning(name: &str, reason: String, advice: &str) -> Warning {
    Warning::new(
        WarningCode::MemberDown,
        WarningScope::Node,
        format!("{name} is down"),
        reason,
    )
    .with_severity(Severity::Error)
    .with_remedy(Remedy::manual("Start the node", advice))
}

/// Whether the responding node is the only voter. Then no missing node can be the cause of a warning.
fn is_sole_voter(status: &ClusterStatus) -> bool {
    let mut members = status.members.iter();
    members.all(|known| known.is_self || known.member.role != Role::Voter)
}

fn version_skew_warning(versions: &[String], status: &ClusterStatus) -> Warning {
    let reason = format!("nodes run different versions ({})", versions.join(", "));
    let warning = Warning::new(
        WarningCode::VersionSkew,
        WarningScope::Setup,
        "An upgrade is not finished",
        reason,
    );
    let outdated: Vec<&str> = status
        .outdated_members
        .iter()
        .map(|member| member.name.as_str())
        .collect();
    if outdated.is_empty() {
        return warning.with_severity(Severity::Info);
    }
    warning.with_remedy(Remedy::manual(
        "Finish the upgrade",
        format!("upgrade these nodes: {}", outdated.join(", ")),
    ))
}
