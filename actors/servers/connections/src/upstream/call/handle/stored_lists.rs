//! What the rest of the node does with lists: it reads the stored ones, renews them, and announces changes at all nodes.

use std::sync::Arc;
use std::time::Duration;

use troupe_protocol::mcp::{Descriptor, ListKind, Profile};
use troupe_protocol::server::{Audience, ServerName};
use troupe_protocol::upstream::UpstreamState;
use troupe_runtime::{Deadline, boxed_future};

use super::UpstreamsHandle;
use crate::upstream::account::AccountKey;
use crate::upstream::connection_key::{FOR_LISTS, OnBehalfOf};
use crate::upstream::pool::list_news::{ListNews, RENEWAL_TIMEOUT};
use crate::upstream::stored_lists::KINDS;
use crate::upstream::stored_lists::record::{GivenList, ListKey, is_same_list};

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

    /// The last list that a server gave to clients with these capabilities, as guards show it, if nothing says that it has changed.
    #[boxed_future]
    pub async fn stored_list_for_profile(
        &self,
        server: &ServerName,
        kind: ListKind,
        profile: Profile,
    ) -> Option<Arc<Vec<Descriptor>>> {
        let stored = self.upstreams.connection_pool.settings.stored_lists.as_ref()?;
        let key = ListKey {
            owner: Some(FOR_LISTS.to_owned()),
            profile,
            ..ListKey::shared(server, kind)
        };
        let list = stored.get_unless_outdated(&key).await?;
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
        if pool.is_personal(server) {
            let is_usable = |account: &AccountKey| {
                pool.has_account(account) && self.upstreams.credentials_rejected_at(account).is_none()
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
        if self
            .upstreams
            .is_administrators_list(server, kind, &shared.items, caller)
        {
            return stored.get(&own_key).await;
        }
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
