//! Finds the node that has the connection of a person's session.

use std::sync::Arc;

use troupe_cluster::ActorLocation;
use troupe_outbound::UpstreamError;
use troupe_protocol::cluster::ClusterFormat;
use troupe_protocol::mcp::Era;
use troupe_protocol::server::ServerName;
use troupe_runtime::{Deadline, OpaqueArc, boxed};

use crate::upstream::call::connection_key::{ConnectionIdentity, ConnectionKey};
use crate::upstream::call::connection_pool::UpstreamConnectionPool;
use crate::upstream::call::handle::CallTarget;
use crate::upstream::call::lists::FOR_LISTS;
use crate::upstream::placed::{self, PlacedServer};

/// Whether a connection is that of a person, a program or a window. A session in which only lists are read keeps no state.
pub(in crate::upstream) fn is_of_person(key: &ConnectionKey) -> bool {
    key.identity.person().is_some_and(|person| person != FOR_LISTS)
}

/// Whether a connection is for everybody, but is not the one that Troupe itself uses on each node.
pub(in crate::upstream) fn is_of_all_callers(key: &ConnectionKey) -> bool {
    key.identity.is_shared() && !key.is_shared()
}

/// Decides where the legacy sessions of a server run.
#[derive(Clone, Copy)]
pub(crate) struct SessionRouter<'a> {
    pub(crate) pool: &'a UpstreamConnectionPool,
}

impl SessionRouter<'_> {
    /// Whether the server issues session IDs in the legacy generation, as far as this node knows.
    pub(in crate::upstream) fn has_legacy_sessions(self, name: &ServerName) -> bool {
        let shared = self.pool.shared.load();
        let Some(shared) = shared.get(name) else {
            return false;
        };
        shared
            .handshake
            .info
            .load()
            .as_ref()
            .is_some_and(|info| match info.era {
                Era::Legacy => info.process.has_session_id,
                Era::Modern => shared.session.legacy_has_sessions(),
            })
    }

    /// Whether this node can reach a majority, and all nodes agree where a session is.
    pub(in crate::upstream) fn places_sessions(self) -> bool {
        self.pool.cluster.holds_lease() && self.pool.cluster.membership().format() >= ClusterFormat::V5
    }

    /// Whether all callers share a placed session at this server.
    pub(in crate::upstream) fn has_session_of_all(self, name: &ServerName) -> bool {
        self.has_legacy_sessions(name) && self.is_shared_by_all(name)
    }

    fn is_shared_by_all(self, name: &ServerName) -> bool {
        let sessions = self.pool.settings.stored_sessions.as_ref();
        sessions.is_some_and(|sessions| sessions.is_shared_by_all(name))
    }

    /// The key of the connection with which this node learns whether a modern server has the legacy generation. It must not resume
    /// a session that is on another node.
    pub(in crate::upstream) fn legacy_probe_key(self, name: &ServerName) -> ConnectionKey {
        let mut key = ConnectionKey::SHARED_LEGACY;
        if self.is_shared_by_all(name) {
            key.identity = ConnectionIdentity::Principal(FOR_LISTS.to_owned());
        }
        key
    }

    /// Where the connection with this key belongs, if it has a placed session; `None` if this node connects by itself. A client's
    /// MCP session is on one node already.
    pub(in crate::upstream) fn locate_session(
        self,
        name: &ServerName,
        key: &ConnectionKey,
    ) -> Option<ActorLocation> {
        let is_placed = (is_of_person(key) || (is_of_all_callers(key) && self.is_shared_by_all(name)))
            && self.has_legacy_sessions(name)
            && (key.is_legacy || !self.pool.is_modern(name))
            && !self.pool.personal().is_personal(name)
            && self.places_sessions();
        is_placed.then(|| self.pool.cluster.locate(&placed::address_of(name, &key.identity)))
    }
}

impl CallTarget {
    /// The connection with this key to a server that is not placed. It is on this node, unless it has a placed session.
    pub(in crate::upstream) async fn open(
        pool: &OpaqueArc<UpstreamConnectionPool>,
        name: &ServerName,
        key: ConnectionKey,
        deadline: Deadline,
    ) -> Result<Self, UpstreamError> {
        if let Some(ActorLocation::At(..) | ActorLocation::Nowhere(_)) =
            pool.sessions().locate_session(name, &key)
        {
            let opened = boxed(|| PlacedServer::open_for(pool, name, key.clone(), deadline)).await;
            // The majority may have been lost meanwhile.
            if opened.is_ok() || pool.cluster.holds_lease() {
                return opened.map(Self::Placed);
            }
        }
        let pooled_server = pool.server_for(name, &key, deadline).await?;
        let info = Arc::clone(&pooled_server.ready(deadline).await?.info);
        Ok(Self::Live {
            connection_pool: pool.clone(),
            pooled_server,
            info,
        })
    }
}
