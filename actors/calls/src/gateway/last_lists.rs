//! The last known lists of servers, which clients are shown while a server moves to another node.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;
use troupe_cluster::{ActorLocation, Nowhere};
use troupe_protocol::mcp::{Descriptor, ListKind};
use troupe_protocol::server::{Audience, ServerName};
use troupe_protocol::upstream::UpstreamState;

use super::Gateway;

/// How long a list is shown after its server has become unavailable. Most servers start on another node within seconds.
const SHOWN_FOR: Duration = Duration::from_secs(60);

/// Cached: a node that has not listed a server yet has no list of it. Lists for single callers are not kept.
#[derive(Default)]
pub(crate) struct LastLists(Mutex<HashMap<(ServerName, ListKind), LastList>>);

struct LastList {
    items: Arc<Vec<Descriptor>>,
    /// When the server was first unavailable after it gave this list.
    missing_since: Option<Instant>,
}

impl LastLists {
    /// Keeps the list that a server has just given. `is_known` says which servers still exist.
    pub fn keep(
        &self,
        server: &ServerName,
        kind: ListKind,
        items: &Arc<Vec<Descriptor>>,
        is_known: impl Fn(&ServerName) -> bool,
    ) {
        let last = LastList {
            items: Arc::clone(items),
            missing_since: None,
        };
        let mut lists = self.0.lock();
        if lists.insert((server.clone(), kind), last).is_none() {
            lists.retain(|(server, _), _| is_known(server));
        }
    }

    /// The last list of a server, however old.
    pub fn get(&self, server: &ServerName, kind: ListKind) -> Option<Arc<Vec<Descriptor>>> {
        let lists = self.0.lock();
        Some(Arc::clone(&lists.get(&(server.clone(), kind))?.items))
    }

    /// The last list of a server that is unavailable, for a limited time.
    fn of_unavailable(&self, server: &ServerName, kind: ListKind) -> Option<Arc<Vec<Descriptor>>> {
        let mut lists = self.0.lock();
        let last = lists.get_mut(&(server.clone(), kind))?;
        let since = *last.missing_since.get_or_insert_with(Instant::now);
        (since.elapsed() < SHOWN_FOR).then(|| Arc::clone(&last.items))
    }
}

impl Gateway {
    /// The last known list of a server that did not answer because it is moving to another node.
    pub(super) fn list_while_moving(
        &self,
        server: &ServerName,
        kind: ListKind,
    ) -> Option<Arc<Vec<Descriptor>>> {
        let upstreams = &self.parts.upstreams;
        let may_move = match upstreams.locate(server) {
            // Each node has its own connection to the server.
            None => false,
            // The server is suspended until the node reaches the majority again.
            Some(ActorLocation::Nowhere(Nowhere::NoLease)) => false,
            Some(_) => true,
        };
        let has_failed = matches!(
            upstreams.state(server, Audience::Others),
            UpstreamState::Waiting { .. }
        );
        (may_move && !has_failed)
            .then(|| self.parts.last_lists.of_unavailable(server, kind))
            .flatten()
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_last_list_is_shown_for_a_limited_time() {
        let (lists, server) = (LastLists::default(), ServerName::new("time").unwrap());
        let last = || lists.of_unavailable(&server, ListKind::Tools);
        assert!(last().is_none(), "the server has not been listed");
        let keep = || lists.keep(&server, ListKind::Tools, &Arc::default(), |_| true);
        keep();
        tokio::time::advance(SHOWN_FOR * 2).await;
        assert!(last().is_some(), "the time begins with the first missing answer");
        tokio::time::advance(SHOWN_FOR).await;
        assert!(last().is_none());
        keep();
        assert!(last().is_some());
        assert!(lists.of_unavailable(&server, ListKind::Prompts).is_none());
    }

    #[test]
    fn lists_of_removed_servers_are_dropped() {
        let lists = LastLists::default();
        let [old, new] = ["old", "new"].map(|name| ServerName::new(name).unwrap());
        lists.keep(&old, ListKind::Tools, &Arc::default(), |_| true);
        lists.keep(&new, ListKind::Tools, &Arc::default(), |server| *server == new);
        assert!(lists.of_unavailable(&old, ListKind::Tools).is_none());
        assert!(lists.of_unavailable(&new, ListKind::Tools).is_some());
    }
}
