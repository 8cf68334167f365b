//! What the rest of the node does with lists: it reads the stored ones, renews them, and announces changes at all nodes.

use std::sync::Arc;
use std::time::Duration;

use futures::future::{join, join_all};
use serde::{Deserialize, Serialize};
use troupe_cluster::Rpc;
use troupe_protocol::mcp::{Descriptor, ListKind, Profile};
use troupe_protocol::server::{Audience, ServerName};
use troupe_protocol::upstream::UpstreamState;
use troupe_runtime::{Deadline, OpaqueArc, boxed_future};

use super::KINDS;
use super::record::{GivenList, ListKey, is_same_list};
use crate::upstream::call::connection_key::OnBehalfOf;
use crate::upstream::call::connection_pool::UpstreamConnectionPool;
use crate::upstream::call::handle::UpstreamsHandle;
use crate::upstream::credentials::account::AccountKey;
use crate::upstream::messages::UpstreamEvent;

/// The owner of sessions in which only lists are read.
pub const FOR_LISTS: &str = "lists";

/// Tells another node a [`ListNews`].
const RPC: Rpc<ListNews, bool> = Rpc::new("list_news");
const NOTIFY_TIMEOUT: Duration = Duration::from_secs(1);
pub(super) const RENEWAL_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum ListNews {
    /// The server's lists must be read again.
    Outdated(ServerName),
    /// Clients must be told that a list has changed.
    Changed(ServerName, ListKind),
}

/// The lists and instructions of servers.
#[derive(Clone, Copy)]
pub struct UpstreamLists<'a> {
    pub(in crate::upstream) upstreams: &'a UpstreamsHandle,
}

impl UpstreamLists<'_> {
    /// The last list that a server gave to this caller, or to everybody, as guards show it. Asks no server.
    #[boxed_future]
    pub async fn stored_list(
        &self,
        server: &ServerName,
        kind: ListKind,
        caller: Option<&OnBehalfOf<'_>>,
    ) -> Option<Arc<Vec<Descriptor>>> {
        let list = self.stored_list_as_given(server, kind, caller).await?;
        Some(self.shown_by_guards(server, kind, list))
    }

    /// Follows the order in which a live list is chosen: the account's, that for the client's capabilities, the shared one.
    async fn stored_list_as_given(
        self,
        server: &ServerName,
        kind: ListKind,
        caller: Option<&OnBehalfOf<'_>>,
    ) -> Option<GivenList> {
        let pool = &self.upstreams.connection_pool;
        let stored = pool.settings.stored_lists.as_ref()?;
        let shared_key = ListKey::shared(server, kind);
        let Some(caller) = caller else {
            return stored.get(&shared_key).await;
        };
        let identity = caller.owner.identity();
        let key_of = |owner: Option<&str>, profile| ListKey {
            owner: owner.map(str::to_owned),
            profile,
            ..shared_key.clone()
        };
        let own_key = key_of(Some(&identity), Profile::NONE);
        if pool.personal().is_personal(server) {
            let is_usable = |account: &AccountKey| {
                pool.personal().has_account(account)
                    && self
                        .upstreams
                        .accounts()
                        .credentials_rejected_at(account)
                        .is_none()
            };
            if AccountKey::new(&identity, server).is_some_and(|account| is_usable(&account)) {
                return stored.get(&own_key).await;
            }
            return stored.get(&shared_key).await;
        }
        if !caller.profile.is_none() {
            for owner in [Some(identity.as_str()), Some(FOR_LISTS), None] {
                if let Some(list) = stored.get(&key_of(owner, caller.profile)).await {
                    return Some(list);
                }
            }
        }
        let shared = stored.get(&shared_key).await?;
        if shared.is_private
            && !pool.servers.sharing(server).is_shared()
            && !self
                .upstreams
                .starts_with_common_list(server, shared.is_private, caller)
        {
            return stored.get(&own_key).await;
        }
        Some(shared)
    }

    /// A server's last shared list as guards show it, if this node has it in memory.
    pub fn cached_list(self, server: &ServerName, kind: ListKind) -> Option<Arc<Vec<Descriptor>>> {
        let stored = self.upstreams.connection_pool.settings.stored_lists.as_ref()?;
        let list = stored.cached(&ListKey::shared(server, kind))?;
        Some(self.shown_by_guards(server, kind, list))
    }

    fn shown_by_guards(self, server: &ServerName, kind: ListKind, list: GivenList) -> Arc<Vec<Descriptor>> {
        match self.upstreams.gate().guards() {
            Some(guards) => guards.shown_list(server, kind, list.items),
            None => list.items,
        }
    }

    /// Makes all nodes read a connected server's lists again, and announces the shared ones that have changed.
    #[boxed_future]
    pub async fn renew(&self, server: &ServerName) {
        if self.upstreams.diagnostics().state(server, Audience::Others) != UpstreamState::Ready {
            return;
        }
        let mut former = Vec::new();
        for kind in KINDS {
            if let Some(list) = self.stored_list_as_given(server, kind, None).await {
                former.push((kind, list.items));
            }
        }
        self.upstreams
            .connection_pool
            .send_list_news(ListNews::Outdated(server.clone()))
            .await;
        let deadline = Deadline::within(RENEWAL_TIMEOUT);
        // The health check reports a server that does not answer.
        let Ok(upstream) = self.upstreams.get(server, deadline).await else {
            return;
        };
        for (kind, former) in former {
            let items = upstream.list_as_given(kind, deadline).await;
            if items.is_ok_and(|items| !is_same_list(&items, &former)) {
                self.announce(server, kind).await;
            }
        }
    }

    /// Tells the clients of all nodes that a server's list has changed: a client may list at one node and listen at another.
    #[boxed_future]
    pub async fn announce(&self, server: &ServerName, kind: ListKind) {
        self.upstreams
            .connection_pool
            .send_list_news(ListNews::Changed(server.clone(), kind))
            .await;
    }

    /// Whether this node has announced a change of the list within this time.
    pub fn has_changed_within(self, server: &ServerName, kind: ListKind, time: Duration) -> bool {
        let changes = &self.upstreams.connection_pool.announced_list_changes;
        let announced_at = changes.announced_at(server, kind);
        announced_at.is_some_and(|at| at.elapsed() < time)
    }
}

impl UpstreamConnectionPool {
    /// Tells all nodes, including this one.
    pub(super) async fn send_list_news(&self, news: ListNews) {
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
        let rechecking = Box::pin(stored.keep_rechecking(&connection_pool));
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
