//! Connections of the other era to servers that support both eras.
//!
//! A server behaves differently in each era: it keeps state for a session and asks during a call only in the older one, and
//! returns its questions only in the newer one. So a call reaches it in the era of its client, unless that needs a second process
//! that would split its state ([`EraPolicy`]).

use std::sync::Arc;

use troupe_outbound::{EraPolicy, UpstreamError};
use troupe_protocol::mcp::Era;
use troupe_runtime::{Deadline, boxed};

use super::handle::{CallTarget, UpstreamHandle, UpstreamsHandle};
use crate::upstream::connection_key::OnBehalfOf;
use crate::upstream::placed::PlacedServer;
use crate::upstream::pooled_server::PooledServer;

impl UpstreamsHandle {
    /// The server for a client of the older era: over a connection of that era, or unchanged if the server lacks the era or its
    /// entry allows no such connection.
    ///
    /// # Errors
    /// If that connection fails for another reason. The newer era would not have the client's state.
    pub async fn in_older_era(
        &self,
        upstream: UpstreamHandle,
        on_behalf_of: &OnBehalfOf<'_>,
        deadline: Deadline,
    ) -> Result<UpstreamHandle, UpstreamError> {
        if matches!(upstream.target, CallTarget::Builtin(_)) || upstream.era() == Era::Legacy {
            return Ok(upstream);
        }
        if let CallTarget::Live { pooled_server, .. } = &upstream.target
            && pooled_server.handshake.has_rejected_clients()
        {
            return Ok(upstream);
        }
        let older = boxed(|| self.open_older(&upstream, on_behalf_of, deadline)).await?;
        Ok(older.unwrap_or(upstream))
    }

    async fn open_older(
        &self,
        upstream: &UpstreamHandle,
        on_behalf_of: &OnBehalfOf<'_>,
        deadline: Deadline,
    ) -> Result<Option<UpstreamHandle>, UpstreamError> {
        let pool = &self.connection_pool;
        let name = upstream.name();
        let policy = pool.servers.era_policy(name);
        if matches!(policy, EraPolicy::LegacyFirst | EraPolicy::Chosen(_)) {
            return Ok(None);
        }
        if let CallTarget::Live { pooled_server, .. } = &upstream.target
            && !self.probe_older_era(pooled_server, deadline).await?
        {
            return Ok(None);
        }
        let key = self.key_for(upstream, on_behalf_of, Era::Legacy);
        if policy != EraPolicy::OfClient && !key.profile.can_be_asked() {
            return Ok(None);
        }
        let target = match &upstream.target {
            CallTarget::Placed(_) => {
                CallTarget::Placed(PlacedServer::open_for(pool, name, key, deadline).await?)
            }
            CallTarget::Live { .. } | CallTarget::Builtin(_) => {
                CallTarget::open(pool, name, key, deadline).await?
            }
        };
        let older = UpstreamHandle { target };
        Ok((older.era() == Era::Legacy).then_some(older))
    }

    /// Whether a modern server at a URL has the older era, too. Its shared connection remembers a rejection, and whether that
    /// era has sessions.
    async fn probe_older_era(
        &self,
        shared: &Arc<PooledServer>,
        deadline: Deadline,
    ) -> Result<bool, UpstreamError> {
        let pool = &self.connection_pool;
        let older = pool
            .server_for(&shared.name, &pool.legacy_probe_key(&shared.name), deadline)
            .await?;
        let connection = older.ready(deadline).await?;
        let has_older_era = connection.info.era == Era::Legacy;
        if has_older_era {
            shared
                .session
                .set_legacy_has_sessions(connection.info.process.has_session_id);
        } else {
            shared.handshake.set_rejects_clients(true);
        }
        Ok(has_older_era)
    }

    /// Whether the server is one process for all clients, in the older era.
    pub fn is_shared_older_process(&self, upstream: &UpstreamHandle) -> bool {
        matches!(upstream.target, CallTarget::Placed(_))
            && upstream.era() == Era::Legacy
            && !upstream.connection_key().is_legacy
            && self.connection_pool.servers.has_one_process(upstream.name())
    }

    /// Whether the handle is that of a placed server in the newer era, and nobody has chosen that era.
    pub fn is_newer_by_default(&self, upstream: &UpstreamHandle) -> bool {
        matches!(&upstream.target, CallTarget::Placed(_))
            && upstream.era() == Era::Modern
            && self.connection_pool.servers.era_policy(upstream.name()) == EraPolicy::OfClient
    }

    /// Reports that a call of the shared older process needs the newer era, so that the status can advise it.
    pub async fn report_newer_era_needed(&self, upstream: &UpstreamHandle, deadline: Deadline) {
        let servers = &self.connection_pool.servers;
        let name = upstream.name();
        if let CallTarget::Placed(placed) = &upstream.target
            && servers.era_policy(name) == EraPolicy::LegacyFirst
            && servers.sharing(name).is_shared()
        {
            placed.report_newer_era_needed(deadline).await;
        }
    }

    /// Whether the handle is that of a further process of a server with one process for all clients.
    pub(super) fn is_for_one_era(&self, upstream: &UpstreamHandle) -> bool {
        upstream.connection_key().is_legacy && self.connection_pool.servers.has_one_process(upstream.name())
    }
}
