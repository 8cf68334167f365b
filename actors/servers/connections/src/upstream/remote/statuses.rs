//! What this node knows of the servers on other nodes. Cached: their news are read again after a loss.

use arc_swap::ArcSwap;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Arc;
use tokio::time::Instant;
use troupe_protocol::id::NodeId;
use troupe_protocol::server::ServerName;
use troupe_protocol::upstream::UpstreamInfo;
use troupe_protocol::upstream::UpstreamState;

use crate::upstream::events::UpstreamEvent;

/// Status of the servers that run on other nodes.
#[derive(Default)]
pub(in crate::upstream) struct RemoteStatuses {
    pub known: ArcSwap<HashMap<ServerName, RemoteServerStatus>>,
    /// Held during a change: each node has a task that reads its news.
    pub changing: Mutex<()>,
}

/// A server on another node.
#[derive(Clone)]
pub(in crate::upstream) struct RemoteServerStatus {
    pub node: NodeId,
    pub state: UpstreamState,
    info: Option<Arc<UpstreamInfo>>,
    heard_at: Instant,
    /// Whether it was in use at its last news: its next owner then starts it.
    pub was_in_use: bool,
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

    pub fn change<T>(&self, change: impl FnOnce(&mut HashMap<ServerName, RemoteServerStatus>) -> T) -> T {
        let _only_one = self.changing.lock();
        let mut known = HashMap::clone(&self.known.load());
        let changed = change(&mut known);
        self.known.store(Arc::new(known));
        changed
    }

    /// Stores the state of a server's connection on a node; returns the resulting event for subscribers on this node.
    pub fn take(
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
            state => state.failure().map(|failure| UpstreamEvent::Down {
                server: server.clone(),
                reason: failure.into(),
            }),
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
    pub fn node_gone(known: &mut HashMap<ServerName, RemoteServerStatus>, node: NodeId) -> Vec<ServerName> {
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
