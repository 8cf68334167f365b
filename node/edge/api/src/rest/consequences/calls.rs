//! The running calls that a change concerns.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use troupe_edge::{Caller, Proof};
use troupe_protocol::access::{Principal, listed};
use troupe_protocol::api::Page;
use troupe_protocol::consequence::{Consequence, ConsequenceKind};
use troupe_protocol::id::NodeId;
use troupe_protocol::mcp::method;
use troupe_protocol::upstream::CallInFlight;
use troupe_setup::WithdrawnObject;

use crate::everywhere::ask_one;
use crate::state::ApiState;

/// Short, because a withdrawal waits for its consequences.
const ANSWER_TIMEOUT: Duration = Duration::from_millis(400);

/// The calls at withdrawn servers, or on one node. They are named by their tools alone, which owners may see too.
pub(super) async fn running(
    state: &ApiState,
    withdrawn: &[WithdrawnObject],
    node: Option<NodeId>,
) -> Vec<Consequence> {
    let servers = withdrawn.iter().filter(|object| object.table == "servers");
    let servers = BTreeSet::from_iter(servers.map(|object| object.name.as_str()));
    if servers.is_empty() && node.is_none() {
        return Vec::new();
    }
    let asker = Caller {
        principal: Arc::new(Principal::node()),
        proof: Proof::Node,
    };
    let membership = state.cluster.membership();
    let members = membership
        .members
        .values()
        .filter(|member| node.is_none_or(|node| node == member.id));
    let answers =
        join_all(members.map(async |member| (member, calls_at(state, &asker, member.id).await))).await;
    let mut called = Vec::new();
    let mut silent = Vec::new();
    for (member, calls) in answers {
        silent.extend(calls.is_none().then_some(&member.name));
        for call in calls.into_iter().flatten() {
            if call.method == method::TOOLS_CALL && (node.is_some() || servers.contains(call.server.as_str()))
            {
                called.push(format!("{} of {}", call.name.unwrap_or_default(), call.server));
            }
        }
    }
    let mut all = Vec::new();
    if !called.is_empty() {
        let tools = Vec::from_iter(BTreeSet::from_iter(&called));
        all.push(ConsequenceKind::Calls.of(format!("calls are running: {}", listed(&tools))));
    }
    if !silent.is_empty() {
        let text = format!("it is not known which calls run on {}", listed(&silent));
        all.push(ConsequenceKind::Warning.of(text));
    }
    all
}

async fn calls_at(state: &ApiState, asker: &Caller, node: NodeId) -> Option<Vec<CallInFlight>> {
    if node == state.node_id {
        return Some(state.upstreams.calls());
    }
    let path = format!("/api/v1/calls?node={node}");
    let asking = ask_one::<Page<CallInFlight>>(state, asker, node, &path);
    Some(tokio::time::timeout(ANSWER_TIMEOUT, asking).await.ok()??.items)
}
