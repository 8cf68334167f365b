//! Why a node that runs has withdrawn from the cluster's work.
//!
//! Such a node may be unable to write, so its peers ask it. A peer without a link to it asks through the others.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::join_all;
use troupe_cluster::Rpc;
use troupe_cluster::ServiceError;
use troupe_protocol::api::{Remedy, Severity, Warning, WarningCode, WarningScope};
use troupe_protocol::cluster::{ClusterStatus, MemberState};
use troupe_protocol::id::NodeId;
use troupe_protocol::wire::AsJson;
use troupe_runtime::Deadline;
use troupe_store::StoreError;

use crate::state::ApiState;

/// The request is the ID of a node, and the response is that node's warning, if it has withdrawn.
const RPC: Rpc<NodeId, AsJson<Option<Warning>>> = Rpc::new("withdrawal");
/// The status waits meanwhile.
const RESPONSE_TIMEOUT: Duration = Duration::from_millis(500);

/// The warnings of the members that are down, but run.
pub(crate) type WithdrawnNodes = BTreeMap<NodeId, Warning>;

/// Not a `ClusterWarning`, because released clients cannot read a new kind of those.
pub(crate) fn own_warning(state: &ApiState) -> Option<Warning> {
    let name = &state.node_name;
    let warning = match &*state.store_failure.borrow() {
        Some(StoreError::DiskFull { .. }) => {
            let reason = format!("node {name} cannot write to its data folder, so it takes no changes");
            let remedy = Remedy::manual(
                "Free disk space",
                "free at least 16 MiB; the node then restarts by itself",
            );
            Warning::new(
                WarningCode::DiskFailed,
                WarningScope::Node,
                format!("The disk of {name} is full"),
                reason,
            )
            .with_title_in_text()
            .with_remedy(remedy)
        }
        Some(_) => {
            let reason = format!("a write to the disk of node {name} has failed, so it takes no changes");
            let remedy = Remedy::manual(
                "Repair the disk",
                "the node's log has the error; it restarts when it can write again",
            );
            Warning::new(
                WarningCode::DiskFailed,
                WarningScope::Node,
                format!("The disk of {name} fails"),
                reason,
            )
            .with_remedy(remedy)
        }
        None => {
            let peer = state.cluster.name_of(state.cluster.cut()?.peer);
            let reason = format!(
                "node {name} has no connection to node {peer}, so it is not ready and other nodes take over its work"
            );
            let remedy = Remedy::manual(
                "Repair the network",
                "check the routes and firewalls between the two",
            );
            Warning::new(
                WarningCode::LinkDown,
                WarningScope::Node,
                format!("A link of {name} is cut"),
                reason,
            )
            .with_remedy(remedy)
        }
    };
    Some(warning.with_severity(Severity::Error))
}

/// Answers the other nodes.
pub fn serve_withdrawals(state: &ApiState) {
    let weak = state.downgrade();
    state.cluster.serve(RPC, move |node, context| {
        let state = weak.upgrade();
        async move {
            let state = state.ok_or_else(ServiceError::stopping)?;
            if node == state.node_id {
                return Ok(AsJson(own_warning(&state)));
            }
            Ok(AsJson(ask(&state, node, node, context.deadline).await))
        }
    });
}

/// Sends nothing while all members are up.
pub(crate) async fn of_members(state: &ApiState, cluster: &ClusterStatus) -> WithdrawnNodes {
    let deadline = Deadline::within(RESPONSE_TIMEOUT);
    let members = || cluster.members.iter().map(|known| &known.member);
    let mut requests = Vec::new();
    for down in members().filter(|member| member.state == MemberState::Down) {
        let is_linked = is_linked(state, down.id);
        for asked in members().filter(|asked| !is_linked || asked.id == down.id) {
            requests.push(async move { Some((down.id, ask(state, asked.id, down.id, deadline).await?)) });
        }
    }
    join_all(requests).await.into_iter().flatten().collect()
}

pub(super) fn is_linked(state: &ApiState, node: NodeId) -> bool {
    node == state.node_id || state.cluster.links().is_some_and(|links| links.is_up(node))
}

/// `None` also without a response.
async fn ask(state: &ApiState, asked: NodeId, about: NodeId, deadline: Deadline) -> Option<Warning> {
    if !is_linked(state, asked) {
        return None;
    }
    let response = state.cluster.ask_node(asked, RPC, &about, deadline);
    response.await.ok()?.0
}
