//! Tasks that were created at other nodes: a node that does not know a task asks the others for its owner and tool, and adds the
//! answer to its own table.

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use troupe_cluster::ClusterHandle;
use troupe_cluster::Rpc;
use troupe_protocol::id::NodeId;
use troupe_protocol::mcp::Profile;
use troupe_protocol::server::ServerName;
use troupe_runtime::Deadline;

use super::TaskTracker;
use super::{TaskTable, mapping};
use crate::gateway::McpClient;

const RPC: Rpc<TaskOwnerRequest, TaskOwnerResponse> = Rpc::new("tasks");
/// Timeout for the answers of other nodes.
const NOTIFY_TIMEOUT: Duration = Duration::from_secs(1);

/// Asks a node for the owner and tool of a task. Pinned: nodes of two releases run side by side.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct TaskOwnerRequest {
    server: String,
    id: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
enum TaskOwnerResponse {
    Unknown,
    Known {
        owner: String,
        profile: Profile,
        /// The tool whose call created the task, if known.
        tool: Option<String>,
    },
}

/// This node's table, which answers other nodes.
pub(crate) fn shared_table(cluster: &ClusterHandle) -> Arc<TaskTable> {
    let table = Arc::<TaskTable>::default();
    cluster.serve_with(RPC, &table, |table, request, _| async move {
        Ok(told(&table, &request))
    });
    table
}

fn told(table: &TaskTable, request: &TaskOwnerRequest) -> TaskOwnerResponse {
    let server = ServerName::new(&request.server).ok();
    match server.and_then(|server| table.get(&server, &request.id)) {
        Some(task) => TaskOwnerResponse::Known {
            owner: task.owner.to_string(),
            profile: task.profile,
            tool: task.tool.map(|tool| tool.to_string()),
        },
        None => TaskOwnerResponse::Unknown,
    }
}

impl TaskTracker {
    /// Asks other nodes for the task in the parameters if this node does not know the task.
    pub(crate) async fn learn_of_task(
        &self,
        server: &ServerName,
        client: &McpClient,
        params: Option<&RawValue>,
    ) {
        let tasks = &self.tasks;
        let cluster = &self.sessions.shared.cluster;
        let Some(id) = params.and_then(mapping::id_of) else {
            return;
        };
        if tasks.get(server, &id).is_some() {
            return;
        }
        let request = TaskOwnerRequest {
            server: server.to_string(),
            id: id.to_string(),
        };
        let own = cluster.node_id();
        let deadline = Deadline::within(cluster.with_stall(NOTIFY_TIMEOUT));
        let membership = cluster.membership();
        let nodes = membership.eligible().map(|member| member.id);
        let others: Vec<NodeId> = nodes.filter(|node| *node != own).collect();
        let mut asked: FuturesUnordered<_> = others
            .into_iter()
            .map(|node| cluster.ask_node(node, RPC, &request, deadline))
            .collect();
        while let Some(answer) = asked.next().await {
            if let Ok(TaskOwnerResponse::Known { owner, profile, tool }) = answer {
                let profile = profile.with_extensions_in(client.capabilities.as_str());
                return tasks.begun(server, &id, &owner, profile, tool.as_deref());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use troupe_cluster::pinned::Pinned;

    #[test]
    fn messages_are_pinned() {
        Pinned::new("tasks")
            .with::<TaskOwnerRequest>("inquiry")
            .with::<TaskOwnerResponse>("answer")
            .check();
    }

    #[test]
    fn a_node_knows_the_owner_and_tool_of_its_tasks() {
        let table = TaskTable::default();
        let server = ServerName::new("jobs").unwrap();
        table.begun(&server, "t", "ann", Profile::NONE, Some("build"));
        let ask = |id: &str| {
            let request = TaskOwnerRequest {
                server: "jobs".to_owned(),
                id: id.to_owned(),
            };
            told(&table, &request)
        };
        let known = TaskOwnerResponse::Known {
            owner: "ann".to_owned(),
            profile: Profile::NONE,
            tool: Some("build".to_owned()),
        };
        assert_eq!(ask("t"), known);
        assert_eq!(ask("u"), TaskOwnerResponse::Unknown);
    }
}
