//! The handle of one server, and what it knows of the server. Its requests are in `steps`.

use std::sync::Arc;
use std::time::Duration;

use serde_json::value::RawValue;
use troupe_cluster::ActorLocation;
use troupe_outbound::UpstreamError;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::jsonrpc::{ErrorObject, edit};
use troupe_protocol::mcp::Era;
use troupe_protocol::server::{ServerName, Transport};
use troupe_protocol::upstream::UpstreamInfo;
use troupe_runtime::Deadline;
use troupe_runtime::OpaqueArc;
use troupe_runtime::boxed;

use crate::upstream::connection_key::ConnectionKey;
use crate::upstream::placed::PlacedServer;
use crate::upstream::pool::UpstreamConnectionPool;
use crate::upstream::pooled_server::PooledServer;
use crate::upstream::transport::builtin::BuiltinConnection;

/// How long a server's error or a notice waits for the list of the server's tools, which is usually cached.
pub(super) const LIST_TIMEOUT: Duration = Duration::from_secs(1);

/// Handle of one server, valid across restarts of the server. Cheap to clone.
#[derive(Clone)]
pub struct UpstreamHandle {
    pub(in crate::upstream) target: CallTarget,
}

#[derive(Clone)]
pub(in crate::upstream) enum CallTarget {
    Live {
        connection_pool: OpaqueArc<UpstreamConnectionPool>,
        pooled_server: Arc<PooledServer>,
        /// The server's information when the handle was created.
        info: Arc<UpstreamInfo>,
    },
    /// A server that runs on one node of the cluster: this one or another.
    Placed(PlacedServer),
    Builtin(Arc<BuiltinConnection>),
}

/// Error of a server that Troupe itself implements.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{detail}")]
pub struct OwnProblem {
    pub code: Code,
    /// What is wrong with the request and what is expected.
    pub detail: String,
}

impl Coded for OwnProblem {
    fn code(&self) -> Code {
        self.code
    }
}

impl std::fmt::Debug for UpstreamHandle {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "UpstreamHandle({})", self.name())
    }
}

impl UpstreamHandle {
    pub fn name(&self) -> &ServerName {
        match &self.target {
            CallTarget::Live { pooled_server, .. } => &pooled_server.name,
            CallTarget::Placed(placed) => placed.name(),
            CallTarget::Builtin(builtin) => builtin.calls.server(),
        }
    }

    /// Who uses the connection of this handle.
    pub(in crate::upstream) fn connection_key(&self) -> &ConnectionKey {
        static OF_BUILTIN: ConnectionKey = ConnectionKey::SHARED;
        match &self.target {
            CallTarget::Live { pooled_server, .. } => &pooled_server.connection_key,
            CallTarget::Placed(placed) => placed.connection_key(),
            CallTarget::Builtin(_) => &OF_BUILTIN,
        }
    }

    /// The server's information from its last start.
    pub fn info(&self) -> Arc<UpstreamInfo> {
        match &self.target {
            CallTarget::Live {
                pooled_server, info, ..
            } => pooled_server
                .handshake
                .info
                .load_full()
                .unwrap_or_else(|| Arc::clone(info)),
            CallTarget::Placed(placed) => placed.info(),
            CallTarget::Builtin(builtin) => builtin.server.info(),
        }
    }

    /// The protocol generation in [`Self::info`], without changing the reference count that all callers share.
    pub fn era(&self) -> Era {
        match &self.target {
            CallTarget::Live {
                pooled_server, info, ..
            } => {
                let known = pooled_server.handshake.info.load();
                known.as_ref().map_or(info.era, |known| known.era)
            }
            CallTarget::Placed(_) | CallTarget::Builtin(_) => self.info().era,
        }
    }

    /// The transport detected at the server's address, if it differs from the registered one.
    pub fn other_transport(&self) -> Option<&'static str> {
        let CallTarget::Live { pooled_server, .. } = &self.target else {
            return None;
        };
        let is_registered = matches!(*pooled_server.config.transport.lock(), Transport::Sse { .. });
        let connection = pooled_server.connection();
        let is_sse = connection.is_some_and(|connection| connection.is_sse());
        (is_sse && !is_registered).then_some("sse")
    }

    /// Reads an error as a problem with a stable code. Only servers that Troupe itself implements have such errors:
    /// built-in servers, and services described by OpenAPI or gRPC.
    pub fn own_problem(&self, error: &RawValue) -> Option<OwnProblem> {
        let is_own = match &self.target {
            CallTarget::Builtin(_) => true,
            CallTarget::Live { pooled_server, .. } => pooled_server.config.is_described(),
            CallTarget::Placed(placed) => placed.is_described(),
        };
        if !is_own {
            return None;
        }
        let error = ErrorObject::read(error)?;
        let code = edit::string_member(error.data.as_deref()?, "code")?;
        Some(OwnProblem {
            code: code.parse().ok()?,
            detail: error.message,
        })
    }

    /// Whether this is the connection of an account.
    pub fn is_of_account(&self) -> bool {
        match &self.target {
            CallTarget::Placed(placed) => placed.is_of_account(),
            CallTarget::Live { .. } | CallTarget::Builtin(_) => false,
        }
    }

    /// `None` for a built-in server.
    pub(in crate::upstream) fn connection(
        &self,
    ) -> Option<(&OpaqueArc<UpstreamConnectionPool>, &ConnectionKey)> {
        match &self.target {
            CallTarget::Live {
                connection_pool,
                pooled_server,
                ..
            } => Some((connection_pool, &pooled_server.connection_key)),
            CallTarget::Placed(placed) => Some((placed.connection_pool(), placed.connection_key())),
            CallTarget::Builtin(_) => None,
        }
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
        if let Some(ActorLocation::At(..) | ActorLocation::Nowhere(_)) = pool.locate_session(name, &key) {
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
