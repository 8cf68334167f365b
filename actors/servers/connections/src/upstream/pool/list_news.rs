//! Tells all nodes that the lists of a server are out of date or have changed.

use futures::future::join;
use futures::future::join_all;
use serde::Deserialize;
use serde::Serialize;
use std::sync::Arc;
use std::time::Duration;
use troupe_cluster::Rpc;
use troupe_protocol::mcp::Descriptor;
use troupe_protocol::mcp::ListKind;
use troupe_protocol::server::ServerName;
use troupe_runtime::Deadline;
use troupe_runtime::OpaqueArc;

use super::UpstreamConnectionPool;
use crate::upstream::events::UpstreamEvent;
use crate::upstream::stored_lists::KINDS;
use crate::upstream::stored_lists::record::{GivenList, ListKey};

/// Tells another node a [`ListNews`].
const RPC: Rpc<ListNews, bool> = Rpc::new("list_news");

const NOTIFY_TIMEOUT: Duration = Duration::from_secs(1);

pub(in crate::upstream) const RENEWAL_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug, Serialize, Deserialize)]
pub(in crate::upstream) enum ListNews {
    /// The server's lists must be read again.
    Outdated(ServerName),
    /// Clients must be told that a list has changed.
    Changed(ServerName, ListKind),
}

impl UpstreamConnectionPool {
    /// Tells all nodes, including this one.
    pub async fn send_list_news(&self, news: ListNews) {
        self.follow_list_news(&news);
        let cluster = &self.cluster;
        let membership = cluster.membership();
        let deadline = Deadline::within(cluster.with_stall(NOTIFY_TIMEOUT));
        let mut told = Vec::new();
        for node in membership.members.keys().copied() {
            if node != cluster.node_id() && membership.is_alive(node) {
                told.push(cluster.ask_node(node, RPC, &news, deadline));
            }
        }
        for error in join_all(told).await.into_iter().filter_map(Result::err) {
            tracing::debug!(?news, %error, "cannot tell another node about the lists of a server");
        }
    }

    fn follow_list_news(&self, news: &ListNews) {
        match news {
            ListNews::Outdated(server) => {
                let connections = self.connections_to(server);
                let remote = self.remotes.load().get(server).cloned();
                let of_connections = connections.iter().map(|connection| &connection.lists);
                for lists in of_connections.chain(remote.iter().map(|remote| &remote.lists)) {
                    KINDS.into_iter().for_each(|kind| lists.forget(kind));
                }
            }
            ListNews::Changed(server, kind) => {
                self.announced_list_changes.announce(server, *kind);
                let event = UpstreamEvent::ListChanged {
                    server: server.clone(),
                    kind: *kind,
                };
                // Sending fails only without a subscriber.
                let _ = self.events.send(event);
            }
        }
    }

    /// Caches the shared list of a server that runs on another node.
    pub fn cache_remote_list(
        &self,
        server: &ServerName,
        kind: ListKind,
        items: &Arc<Vec<Descriptor>>,
        is_private: bool,
    ) {
        if let Some(stored) = &self.settings.stored_lists {
            let items = Arc::clone(items);
            stored.cache(ListKey::shared(server, kind), GivenList { items, is_private });
        }
    }
}

/// Answers the news of other nodes, writes the lists that this node reads, and rechecks those in doubt.
pub(in crate::upstream) async fn keep_lists(connection_pool: OpaqueArc<UpstreamConnectionPool>) {
    connection_pool
        .cluster
        .serve_with(RPC, &connection_pool.to_arc(), |pool, news, _| async move {
            pool.follow_list_news(&news);
            Ok(true)
        });
    if let Some(stored) = &connection_pool.settings.stored_lists {
        let rechecking = Box::pin(connection_pool.keep_rechecking(stored));
        join(stored.keep_writing(&connection_pool.logs), rechecking).await;
    }
}

#[cfg(test)]
mod tests {
    use troupe_cluster::pinned::Pinned;

    use super::*;

    #[test]
    fn messages_are_pinned() {
        Pinned::new("lists").with::<ListNews>("news").check();
    }
}
