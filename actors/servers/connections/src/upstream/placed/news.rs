//! What each node publishes about the servers it runs, and what it knows of servers on other nodes. Cached: the news
//! are read again after a loss.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use arc_swap::ArcSwap;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::broadcast;
use tokio::time::Instant;
use troupe_cluster::shared_status::StatusRpc;
use troupe_protocol::id::NodeId;
use troupe_protocol::mcp::ListKind;
use troupe_protocol::server::ServerName;
use troupe_protocol::upstream::{LogLine, UpstreamInfo, UpstreamState};
use troupe_runtime::Ticker;
use troupe_sandbox::Refusal;

use crate::upstream::call::connection_pool::UpstreamConnectionPool;
use crate::upstream::messages::UpstreamEvent;
use troupe_cluster::shared_status::{SharedStatus, StatusPage, StatusReader, read_all};
use troupe_runtime::OpaqueArc;

/// The topic of the news.
pub(super) const RPC: StatusRpc = StatusRpc::new("upstreams");
/// Interval at which new log lines are sent to the other nodes.
const LOGS_SHARED_INTERVAL: Duration = Duration::from_secs(2);
/// The information of a server is published up to this length, in bytes.
const INSTRUCTIONS_BYTES_MAX: usize = 16 * 1024;

/// News about a server that runs on the sending node.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(in crate::upstream) enum UpstreamNews {
    /// The state of its connection, and the server's information.
    State(UpstreamState, Option<Arc<UpstreamInfo>>),
    /// One of its lists has changed.
    ListChanged(ListKind),
    /// A resource has changed.
    ResourceUpdated(String),
    /// The last lines of the server's log.
    Log(Vec<LogLine>),
    /// What its sandbox has refused.
    Refusals(Vec<Refusal>),
}

impl UpstreamNews {
    /// Publishes news to the other nodes.
    pub fn publish(&self, server: &ServerName, shared_status: &SharedStatus) {
        match self {
            Self::State(state, info) => {
                let is_long = |info: &Arc<UpstreamInfo>| {
                    let instructions = info.instructions.as_ref().map_or(0, String::len);
                    instructions > INSTRUCTIONS_BYTES_MAX
                };
                let info = info.clone().filter(|info| !is_long(info));
                shared_status.publish_json(server.as_str(), &(server, Self::State(state.clone(), info)));
            }
            Self::ListChanged(kind) => {
                shared_status.publish_json(format!("{server} {kind}"), &(server, self))
            }
            Self::ResourceUpdated(uri) => {
                shared_status.publish_json(format!("{server} {uri}"), &(server, self))
            }
            Self::Log(_) => shared_status.publish_json(format!("{server} .log"), &(server, self)),
            Self::Refusals(_) => shared_status.publish_json(format!("{server} .refusals"), &(server, self)),
        }
    }
}

/// Status of the servers that run on other nodes.
#[derive(Default)]
pub(in crate::upstream) struct RemoteStatuses {
    known: ArcSwap<HashMap<ServerName, RemoteServerStatus>>,
    /// Held during a change: each node has a task that reads its news.
    changing: Mutex<()>,
}

/// A server on another node.
#[derive(Clone)]
struct RemoteServerStatus {
    node: NodeId,
    state: UpstreamState,
    info: Option<Arc<UpstreamInfo>>,
    heard_at: Instant,
    /// Whether it was in use at its last news: its next owner then starts it.
    was_in_use: bool,
}

impl RemoteStatuses {
    /// The state of the connection to a server, as its node last reported it.
    pub fn state(&self, name: &ServerName) -> Option<UpstreamState> {
        self.known.load().get(name).map(RemoteServerStatus::state_now)
    }

    /// As [`state`](Self::state), if this node reported it.
    pub fn state_at(&self, name: &ServerName, node: NodeId) -> Option<UpstreamState> {
        let known = self.known.load();
        known
            .get(name)
            .filter(|known| known.node == node)
            .map(RemoteServerStatus::state_now)
    }

    /// The information that a server gave.
    pub fn info(&self, name: &ServerName) -> Option<Arc<UpstreamInfo>> {
        self.known.load().get(name).and_then(|known| known.info.clone())
    }

    /// As [`info`](Self::info), if the node reported that the server answers calls.
    pub fn info_if_ready(&self, name: &ServerName, node: NodeId) -> Option<Arc<UpstreamInfo>> {
        let known = self.known.load();
        let known = known.get(name)?;
        let is_ready = known.node == node && known.state == UpstreamState::Ready;
        is_ready.then(|| known.info.clone()).flatten()
    }

    /// The servers that were in use on other nodes.
    pub fn in_use(&self) -> Vec<ServerName> {
        let known = self.known.load();
        let in_use = known.iter().filter(|(_, known)| known.was_in_use);
        in_use.map(|(name, _)| name.clone()).collect()
    }

    pub fn forget(&self, name: &ServerName) {
        if self.known.load().contains_key(name) {
            self.change(|known| drop(known.remove(name)));
        }
    }

    fn change<T>(&self, change: impl FnOnce(&mut HashMap<ServerName, RemoteServerStatus>) -> T) -> T {
        let _only_one = self.changing.lock();
        let mut known = HashMap::clone(&self.known.load());
        let changed = change(&mut known);
        self.known.store(Arc::new(known));
        changed
    }

    /// Stores the state of a server's connection on a node; returns the resulting event for subscribers on this node.
    fn take(
        known: &mut HashMap<ServerName, RemoteServerStatus>,
        node: NodeId,
        server: &ServerName,
        state: UpstreamState,
        info: Option<Arc<UpstreamInfo>>,
    ) -> Option<UpstreamEvent> {
        let before = known.get(server);
        let is_resting = matches!(state, UpstreamState::Idle | UpstreamState::Stopped);
        // The previous owner may report the end of its connection after the new owner has reported that the server is
        // up.
        if is_resting && before.is_some_and(|before| before.node != node) {
            return None;
        }
        let was_ready =
            before.is_some_and(|before| before.node == node && before.state == UpstreamState::Ready);
        let event = match &state {
            UpstreamState::Ready if !was_ready => info.as_ref().map(|info| UpstreamEvent::Up {
                server: server.clone(),
                era: info.era,
            }),
            UpstreamState::Waiting { reason, .. } => Some(UpstreamEvent::Down {
                server: server.clone(),
                reason: reason.clone(),
            }),
            _ => None,
        };
        let info = info.or_else(|| before.and_then(|before| before.info.clone()));
        let news = RemoteServerStatus {
            node,
            was_in_use: !matches!(state, UpstreamState::Stopped)
                && (!is_resting || before.is_some_and(|before| before.was_in_use)),
            state,
            info,
            heard_at: Instant::now(),
        };
        known.insert(server.clone(), news);
        event
    }

    /// A node has gone or restarted: its earlier news no longer count.
    fn node_gone(known: &mut HashMap<ServerName, RemoteServerStatus>, node: NodeId) -> Vec<ServerName> {
        let mut were_ready = Vec::new();
        for (server, known) in known.iter_mut().filter(|(_, known)| known.node == node) {
            if known.state == UpstreamState::Ready {
                were_ready.push(server.clone());
            }
            known.state = UpstreamState::Idle;
        }
        were_ready
    }
}

impl RemoteServerStatus {
    /// The pause before the next attempt has become shorter since it was reported.
    fn state_now(&self) -> UpstreamState {
        let mut state = self.state.clone();
        if let UpstreamState::Waiting { retry_in_ms, .. } = &mut state {
            let passed_ms = u64::try_from(self.heard_at.elapsed().as_millis()).unwrap_or(u64::MAX);
            *retry_in_ms = retry_in_ms.saturating_sub(passed_ms);
        }
        state
    }
}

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
            let reason = format!("node {name}, which ran the server, disconnected");
            self.emit(UpstreamEvent::Down { server, reason });
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn node(number: u128) -> NodeId {
        NodeId::from_ulid(ulid::Ulid(number))
    }

    fn info() -> Option<Arc<UpstreamInfo>> {
        Some(Arc::new(UpstreamInfo {
            era: troupe_protocol::mcp::Era::Legacy,
            protocol_version: "2025-11-25".to_owned(),
            server_info: troupe_protocol::upstream::ServerInfo::default(),
            capabilities: serde_json::json!({}),
            instructions: None,
            process: Default::default(),
        }))
    }

    #[test]
    fn a_server_that_moves_is_not_taken_for_one_that_rests() {
        let server = ServerName::new("time").unwrap();
        let mut known = HashMap::new();
        let take =
            |known: &mut _, number, state| RemoteStatuses::take(known, node(number), &server, state, info());
        assert!(matches!(
            take(&mut known, 1, UpstreamState::Ready),
            Some(UpstreamEvent::Up { .. })
        ));
        assert_eq!(
            take(&mut known, 1, UpstreamState::Ready),
            None,
            "it was up already"
        );
        assert!(matches!(
            take(&mut known, 2, UpstreamState::Ready),
            Some(UpstreamEvent::Up { .. })
        ));
        assert_eq!(take(&mut known, 1, UpstreamState::Stopped), None);
        assert_eq!(
            (known[&server].node, known[&server].state.clone()),
            (node(2), UpstreamState::Ready)
        );
    }

    #[test]
    fn news_of_several_nodes_at_the_same_time_are_all_kept() {
        let remote_statuses = RemoteStatuses::default();
        std::thread::scope(|scope| {
            for number in 1..=4 {
                let remote_statuses = &remote_statuses;
                scope.spawn(move || {
                    for server in 0..50 {
                        let server = ServerName::new(&format!("server-{number}-{server}")).unwrap();
                        let ready = UpstreamState::Ready;
                        remote_statuses.change(|known| {
                            RemoteStatuses::take(known, node(number), &server, ready, info())
                        });
                    }
                });
            }
        });
        assert_eq!(remote_statuses.known.load().len(), 200);
    }

    #[test]
    fn the_servers_of_a_node_that_is_gone_are_down_and_were_in_use() {
        let server = ServerName::new("time").unwrap();
        let mut known = HashMap::new();
        RemoteStatuses::take(&mut known, node(1), &server, UpstreamState::Ready, info());
        assert_eq!(RemoteStatuses::node_gone(&mut known, node(2)), []);
        assert_eq!(
            RemoteStatuses::node_gone(&mut known, node(1)),
            std::slice::from_ref(&server)
        );
        assert!(known[&server].was_in_use);
        let remote_statuses = RemoteStatuses {
            known: ArcSwap::from_pointee(known),
            changing: Mutex::default(),
        };
        assert_eq!(remote_statuses.in_use(), std::slice::from_ref(&server));
        assert_eq!(remote_statuses.info_if_ready(&server, node(1)), None);
    }
}
