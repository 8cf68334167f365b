//! Search indexes, which can take seconds to follow a change. Only the requests that change an index wait
//! for it, and a late index does not make its node unconfirmed.

use std::time::Duration;

use futures::future::join_all;
use troupe_protocol::cluster::MemberState;
use troupe_protocol::id::NodeId;
use troupe_protocol::server::ServerName;
use troupe_runtime::Deadline;

use crate::handle::ClusterHandle;
use crate::request_notes::{IndexChange, RequestNotes};
use crate::rpc::Rpc;

/// Longest wait for the indexes. A full index never gets the tools of a new server.
const INDEXING_TIMEOUT: Duration = Duration::from_secs(2);

/// Responds once the node's index of tools follows its view of the servers, and has the present tools of
/// the named server.
pub const WAIT_FOR_TOOL_INDEX: Rpc<Option<ServerName>, ()> = Rpc::new("wait_for_tool_index");
/// Responds once the node searches the stored copies of the catalogues.
pub const WAIT_FOR_CATALOGS: Rpc<(), ()> = Rpc::new("wait_for_catalogs");

impl ClusterHandle {
    /// Waits until the indexes show the noted changes, at all members that are not down or unconfirmed.
    pub async fn wait_for_indexes(&self, notes: &RequestNotes) {
        let membership = self.membership();
        let deadline = Deadline::within(self.with_stall(INDEXING_TIMEOUT));
        let mut waits = Vec::new();
        for change in &notes.index_changes {
            for member in membership.members.values() {
                let answers = member.state != MemberState::Down && !notes.unconfirmed.contains(&member.name);
                if answers || member.id == self.node_id() {
                    waits.push(self.wait_for_index(member.id, change, deadline));
                }
            }
        }
        join_all(waits).await;
    }

    async fn wait_for_index(&self, node: NodeId, change: &IndexChange, deadline: Deadline) {
        let waited = match change {
            IndexChange::Servers => self.ask_node(node, WAIT_FOR_TOOL_INDEX, &None, deadline).await,
            IndexChange::ServerTools(server) => {
                let server = Some(server.clone());
                self.ask_node(node, WAIT_FOR_TOOL_INDEX, &server, deadline).await
            }
            IndexChange::Catalogs => self.ask_node(node, WAIT_FOR_CATALOGS, &(), deadline).await,
        };
        if let Err(error) = waited {
            let node = self.name_of(node);
            tracing::info!(node, ?change, %error, "the search index of a node does not show a change yet");
        }
    }
}
