//! Publishes the logs of the servers that this node runs, and reads the news of other nodes.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use tokio::sync::broadcast;
use troupe_cluster::shared_status::StatusRpc;
use troupe_protocol::failure::Failure;
use troupe_protocol::id::NodeId;
use troupe_protocol::server::ServerName;
use troupe_runtime::Ticker;

use crate::upstream::events::UpstreamEvent;
use crate::upstream::pool::UpstreamConnectionPool;
use crate::upstream::pooled_server::news::UpstreamNews;
use crate::upstream::remote::statuses::RemoteStatuses;
use troupe_cluster::shared_status::{StatusPage, StatusReader, read_all};
use troupe_runtime::OpaqueArc;

/// The topic of the news.
pub(in crate::upstream) const RPC: StatusRpc = StatusRpc::new("upstreams");
/// Interval at which new log lines are sent to the other nodes.
const LOGS_SHARED_INTERVAL: Duration = Duration::from_secs(2);

/// Sends the last lines of all logs to the other nodes, which keep them when this node ends. Never returns.
pub(in crate::upstream) async fn share_logs(connection_pool: &UpstreamConnectionPool) {
    let mut sizes = HashMap::new();
    let mut ticker = Ticker::new(LOGS_SHARED_INTERVAL);
    loop {
        ticker.tick().await;
        let membership = connection_pool.cluster.membership();
        if membership.members.len() < 2 {
            continue;
        }
        for (server, lines) in connection_pool.logs.news(&mut sizes) {
            UpstreamNews::Log(lines).publish(&server, &connection_pool.news);
            let refusals = connection_pool.logs.of(&server).refusals();
            if !refusals.is_empty() {
                UpstreamNews::Refusals(refusals).publish(&server, &connection_pool.news);
            }
        }
    }
}

/// Reads the news of all other nodes. Never returns.
pub(in crate::upstream) async fn read_others(connection_pool: &OpaqueArc<UpstreamConnectionPool>) {
    let reader = NewsReader {
        connection_pool: connection_pool.downgrade(),
        events: connection_pool.events.clone(),
    };
    read_all(connection_pool.cluster.clone(), RPC, Arc::new(reader)).await;
}

struct NewsReader {
    connection_pool: Weak<UpstreamConnectionPool>,
    events: broadcast::Sender<UpstreamEvent>,
}

impl NewsReader {
    fn emit(&self, event: UpstreamEvent) {
        // Fails if there are no subscribers, which is fine.
        let _ = self.events.send(event);
    }
}

impl StatusReader for NewsReader {
    fn heard(&self, node: NodeId, page: &StatusPage) {
        let Some(connection_pool) = OpaqueArc::upgrade(&self.connection_pool) else {
            return;
        };
        let read = |(key, text): &(String, String)| match serde_json::from_str(text) {
            Ok(news) => Some(news),
            // Possibly from a node with a newer release.
            Err(error) => {
                tracing::debug!(%node, key, %error, "cannot decode a message from another node");
                None
            }
        };
        let news: Vec<(ServerName, UpstreamNews)> = page.entries.iter().filter_map(read).collect();
        let events = connection_pool.remote_statuses.change(|known| {
            if page.is_beginning {
                RemoteStatuses::node_gone(known, node);
            }
            let mut events = Vec::new();
            for (server, news) in news {
                match news {
                    UpstreamNews::State(state, info) => {
                        events.extend(RemoteStatuses::take(known, node, &server, state, info));
                    }
                    UpstreamNews::Log(lines) => connection_pool.logs.copy(&server, node, lines),
                    UpstreamNews::Refusals(refusals) => {
                        let log = connection_pool.logs.of(&server);
                        refusals.into_iter().for_each(|refusal| log.keep_refusal(refusal));
                    }
                    // This node has cached nothing from before it began to read.
                    _ if page.is_beginning => {}
                    UpstreamNews::ListChanged(kind) => {
                        events.push(UpstreamEvent::ListChanged { server, kind })
                    }
                    UpstreamNews::ResourceUpdated(uri) => {
                        events.push(UpstreamEvent::ResourceUpdated { server, uri })
                    }
                }
            }
            events
        });
        for event in events {
            connection_pool.forget_lists(&event);
            self.emit(event);
        }
    }

    fn lost(&self, node: NodeId) {
        let Some(connection_pool) = OpaqueArc::upgrade(&self.connection_pool) else {
            return;
        };
        let were_ready = connection_pool
            .remote_statuses
            .change(|known| RemoteStatuses::node_gone(known, node));
        let name = connection_pool.cluster.name_of(node);
        for server in were_ready {
            let reason =
                Failure::described(format!("node {name}, which ran the server, disconnected")).into();
            self.emit(UpstreamEvent::Down { server, reason });
        }
    }
}
