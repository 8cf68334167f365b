//! What each server has to offer, gathered for an aggregate list.
//!
//! No client waits longer than the limit. A list that is late is still read to its end, for the next request; until then,
//! clients do not wait for it again. While a server moves to another node, clients get its [last known
//! list](super::last_lists).

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use parking_lot::Mutex;
use tokio::time::timeout_at;
use troupe_connections::upstream::OnBehalfOf;
use troupe_outbound::UpstreamError;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::mcp::{Descriptor, ListKind};
use troupe_protocol::server::name::BUILTIN_SERVER;
use troupe_protocol::server::{Audience, ServerName};
use troupe_protocol::upstream::UpstreamState;
use troupe_runtime::Deadline;

use super::Gateway;
use super::client_lists::ListClient;
use crate::translation::merge::{Listing, Missing, Position};

/// Timeout for reading a list in the background.
const LIST_TIME_MAX: Duration = Duration::from_secs(60);

type Items = Result<(Arc<Vec<Descriptor>>, Option<Duration>), Missing>;

/// The lists that are still being read after a client stopped waiting for them. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub(crate) struct LateLists(Arc<Mutex<HashSet<(ServerName, ListKind)>>>);

impl LateLists {
    fn contains(&self, server: &ServerName, kind: ListKind) -> bool {
        self.0.lock().contains(&(server.clone(), kind))
    }

    fn begin(&self, server: &ServerName, kind: ListKind) -> LateList {
        let key = (server.clone(), kind);
        self.0.lock().insert(key.clone());
        LateList {
            key,
            lists: self.clone(),
        }
    }
}

/// One of them, until it is dropped.
struct LateList {
    key: (ServerName, ListKind),
    lists: LateLists,
}

impl Drop for LateList {
    fn drop(&mut self) {
        self.lists.0.lock().remove(&self.key);
    }
}

impl Gateway {
    /// What each server has, sorted by server, from the page's beginning on.
    pub(super) async fn listings(
        &self,
        kind: ListKind,
        start: &Position,
        whose: &ListClient,
    ) -> Vec<Listing<Vec<Descriptor>>> {
        self.listings_of(kind, self.servers_from(start), Some(whose))
            .await
    }

    /// What each of these servers has, sorted by server: for this client, where servers have that for each.
    pub(super) async fn listings_of(
        &self,
        kind: ListKind,
        servers: Vec<ServerName>,
        whose: Option<&ListClient>,
    ) -> Vec<Listing<Vec<Descriptor>>> {
        let audience = whose.map_or(Audience::Others, |client| Audience::of(&client.principal));
        let mut listings = Vec::new();
        let mut reading: FuturesUnordered<BoxFuture<'static, (ServerName, Items)>> = FuturesUnordered::new();
        let mut awaited = HashSet::new();
        let is_shown = |server: &ServerName| whose.is_none_or(|client| self.shows(&client.principal, server));
        for server in servers.into_iter().filter(is_shown) {
            match self.missing_for_now(&server, kind, audience) {
                Some(items) => listings.push(listing(&server, items)),
                None => {
                    awaited.insert(server.clone());
                    reading.push(Box::pin(self.clone().read(server, kind, whose.cloned())));
                }
            }
        }
        let deadline = Deadline::within(self.parts.limits.list_wait);
        while let Ok(Some((server, items))) = timeout_at(deadline.instant(), reading.next()).await {
            awaited.remove(&server);
            let items = items.or_else(|missing| self.unless_moving(&server, kind, missing));
            listings.push(listing(&server, items));
        }
        listings.extend(
            awaited
                .iter()
                .map(|server| listing(server, self.not_in_time(server, kind))),
        );
        self.read_to_the_end(kind, reading, awaited);
        listings.sort_by(|a, b| a.server.cmp(&b.server));
        listings
    }

    fn read_to_the_end(
        &self,
        kind: ListKind,
        mut reading: FuturesUnordered<BoxFuture<'static, (ServerName, Items)>>,
        late: HashSet<ServerName>,
    ) {
        if late.is_empty() {
            return;
        }
        let mut late: Vec<LateList> = late
            .iter()
            .map(|server| self.parts.late_lists.begin(server, kind))
            .collect();
        self.parts.sessions.finish(Box::pin(async move {
            while let Some((server, _kept_by_its_upstream)) = reading.next().await {
                late.retain(|list| list.key.0 != server);
            }
        }));
    }

    /// The servers to ask: those enabled, and the built-in one.
    fn servers_from(&self, start: &Position) -> Vec<ServerName> {
        let view = self.parts.registry.view();
        let enabled = view.enabled().map(|entry| entry.name.clone());
        let mut servers: Vec<ServerName> = enabled
            .filter(|server| server.as_str() >= start.server.as_str())
            .collect();
        if start.server.is_empty() {
            servers.extend(ServerName::new(BUILTIN_SERVER).ok());
        }
        servers
    }

    /// What clients get of a server that is not asked now: it is known to be down, or its list is being read already.
    fn missing_for_now(&self, server: &ServerName, kind: ListKind, audience: Audience) -> Option<Items> {
        if self.parts.late_lists.contains(server, kind) {
            return Some(self.not_in_time(server, kind));
        }
        match self.parts.upstreams.state(server, audience) {
            // When the pause is over it is asked again, which starts the next attempt.
            UpstreamState::Waiting {
                reason,
                attempts,
                retry_in_ms,
            } if attempts > 0 && retry_in_ms > 0 => Some(Err(Missing {
                code: Code::UpstreamUnreachable,
                reason,
            })),
            _ => None,
        }
    }

    async fn read(
        self,
        server: ServerName,
        kind: ListKind,
        whose: Option<ListClient>,
    ) -> (ServerName, Items) {
        let deadline = Deadline::within(LIST_TIME_MAX);
        let upstreams = &self.parts.upstreams;
        let reading = async {
            if let Some(ListClient { principal, .. }) = &whose
                && let Some(items) = upstreams
                    .list_of_account(&server, principal, kind, deadline)
                    .await?
            {
                return Ok(items);
            }
            let upstream = upstreams.get(&server, deadline).await?;
            let items = upstream.list(kind, deadline).await?;
            if !upstreams.list_is_private(&server, kind) {
                let is_known = |server: &ServerName| self.knows(server.as_str());
                self.parts.last_lists.keep(&server, kind, &items, is_known);
            }
            let Some(client) = &whose else {
                return Ok(items);
            };
            if upstreams.has_personal_accounts(&server) {
                return Ok(items);
            }
            if upstreams.list_is_private(&server, kind) {
                let own = OnBehalfOf::principal(&client.principal);
                let own = upstreams.for_clients(upstream, &own, deadline).await?;
                return own.list(kind, deadline).await;
            }
            let own = self.own_list(&upstream, kind, client, deadline).await;
            Ok(own.unwrap_or(items))
        };
        let items: Result<_, UpstreamError> = reading.await;
        let audience = whose
            .as_ref()
            .map_or(Audience::Others, |client| Audience::of(&client.principal));
        let items = items.map_err(|error| Missing {
            code: Coded::code(&error),
            reason: upstreams.error_for(audience, error).to_string(),
        });
        let ttl = upstreams.list_ttl(&server, kind);
        (server, items.map(|items| (items, ttl)))
    }

    fn not_in_time(&self, server: &ServerName, kind: ListKind) -> Items {
        let state = self.parts.upstreams.state(server, Audience::Others);
        let missing = match state {
            UpstreamState::Idle | UpstreamState::Connecting { .. } => Missing {
                code: Code::UpstreamUnreachable,
                reason: format!("server {server} is still starting"),
            },
            _ => Missing {
                code: Code::UpstreamTimeout,
                reason: format!(
                    "server {server} did not respond to {} within {} ms",
                    kind.method(),
                    self.parts.limits.list_wait.as_millis()
                ),
            },
        };
        self.unless_moving(server, kind, missing)
    }

    /// The last known list of a server that is moving to another node, or why the list is missing. Clients ask again soon.
    fn unless_moving(&self, server: &ServerName, kind: ListKind, missing: Missing) -> Items {
        let is_unanswered = matches!(
            missing.code,
            Code::NodeUnreachable
                | Code::PlacedElsewhere
                | Code::ShuttingDown
                | Code::UpstreamDied
                | Code::UpstreamTimeout
                | Code::UpstreamUnreachable
        );
        let last = is_unanswered
            .then(|| self.list_while_moving(server, kind))
            .flatten();
        last.map(|items| (items, Some(Duration::ZERO))).ok_or(missing)
    }
}

fn listing(server: &ServerName, items: Items) -> Listing<Vec<Descriptor>> {
    let shown = if server.as_str() == BUILTIN_SERVER {
        ""
    } else {
        server.as_str()
    };
    match items {
        Ok((items, ttl)) => Listing {
            ttl,
            ..Listing::of(shown, Ok(items))
        },
        Err(missing) => Listing::of(shown, Err(missing)),
    }
}
