//! Connections of the other era to servers that support both eras.
//!
//! A server of 2026-07-28 cannot send requests to a client. Many such servers also support 2025-11-25, where they
//! can. So a client of the older era that accepts requests (elicitation, sampling, roots) gets a connection of its
//! own era. All other clients share one connection, because the era makes no difference for them.
//!
//! A process keeps the era of its first request. One process for all clients uses the older era, unless it has the tasks
//! of the newer one: older clients that accept requests then share a second process. No client's calls are split between two.

use std::sync::Arc;

use troupe_protocol::mcp::{Era, Profile};

use super::connection_key::OnBehalfOf;
use super::handle::{Target, UpstreamHandle, UpstreamsHandle};
use troupe_protocol::access::Principal;
use troupe_protocol::server::ServerName;
use troupe_runtime::Deadline;

impl UpstreamsHandle {
    /// The server over a connection of the older era, if the server supports that era and this client accepts
    /// requests; otherwise the server unchanged.
    pub async fn in_older_era(
        &self,
        upstream: UpstreamHandle,
        on_behalf_of: &OnBehalfOf<'_>,
        deadline: Deadline,
    ) -> UpstreamHandle {
        if !on_behalf_of.profile.can_be_asked() || upstream.era() == Era::Legacy {
            return upstream;
        }
        let (servers, name) = (&self.connection_pool.servers, upstream.name());
        let mut connection_key = self.key_for(name, on_behalf_of, Era::Legacy);
        if servers.has_one_process(name)
            && servers.has_default_sharing(name)
            && on_behalf_of.profile.without_roots().can_be_asked()
            && upstream.info().has_task_extension()
        {
            connection_key.profile = Profile::all_shared();
        }
        let target = match &upstream.target {
            Target::Live { pooled_server, .. } if !pooled_server.is_described() => {
                let connected = async {
                    let pooled_server = self
                        .connection_pool
                        .server_for(&pooled_server.name, &connection_key, deadline)
                        .await?;
                    let info = Arc::clone(&pooled_server.ready(deadline).await?.info);
                    Ok(Target::Live {
                        connection_pool: self.connection_pool.clone(),
                        pooled_server,
                        info,
                    })
                };
                Box::pin(connected).await
            }
            Target::Placed(placed) => Box::pin(placed.in_era(Era::Legacy, connection_key, deadline))
                .await
                .map(Target::Placed),
            Target::Live { .. } | Target::Builtin(_) => return upstream,
        };
        match target {
            Ok(target) => UpstreamHandle { target },
            // A server that cannot send requests is better than none.
            Err(error) => {
                tracing::debug!(server = %upstream.name(), %error, "no connection with an older protocol version");
                upstream
            }
        }
    }

    /// Whether the server is one process for all clients, in the older era.
    pub fn is_shared_older_process(&self, upstream: &UpstreamHandle) -> bool {
        matches!(upstream.target, Target::Placed(_))
            && upstream.era() == Era::Legacy
            && self.connection_pool.servers.has_one_process(upstream.name())
    }

    /// That process after a restart in the newer era; `None` if a restart could lose state, or the server lacks that era.
    pub async fn in_newer_era(
        &self,
        name: &ServerName,
        principal: &Principal,
        deadline: Deadline,
    ) -> Option<UpstreamHandle> {
        let mut connection_key = self.key_for(name, &OnBehalfOf::principal(principal), Era::Modern);
        let placement = self.connection_pool.cluster.placement_of(name.as_str());
        // Nodes know one era for all processes of a server.
        if !connection_key.is_shared() || placement.is_some_and(|placement| placement.nodes.len() > 1) {
            return None;
        }
        connection_key.profile = Profile::MODERN_ERA;
        let Target::Placed(placed) = self.get(name, deadline).await.ok()?.target else {
            return None;
        };
        let target = Target::Placed(placed.in_era(Era::Modern, connection_key, deadline).await.ok()?);
        Some(UpstreamHandle { target })
    }

    /// Whether the handle of a server with one process for all clients is for a certain era.
    pub(super) fn is_for_one_era(&self, upstream: &UpstreamHandle) -> bool {
        let Target::Placed(placed) = &upstream.target else {
            return false;
        };
        !placed.connection_key().profile.is_none()
            && self.connection_pool.servers.has_one_process(placed.name())
    }
}
