//! Which node has a connection now, and how it is reached there.

use super::attempts::{RetryAttempts, here};
use crate::upstream::connection_key::{ConnectionIdentity, ConnectionKey};
use crate::upstream::pool::UpstreamConnectionPool;
use crate::upstream::pooled_server::PooledServer;
use crate::upstream::remote::{RemoteCallError, route, why_away};
use std::sync::Arc;
use troupe_cluster::{ActorLocation, NoOwnerReason};
use troupe_outbound::UpstreamError;
use troupe_protocol::error::Code;
use troupe_protocol::failure::Failure;
use troupe_protocol::id::NodeId;
use troupe_protocol::server::ServerName;
use troupe_protocol::upstream::UpstreamInfo;
use troupe_runtime::{Deadline, OpaqueArc};

/// The current location of the server.
pub(super) enum ServerLocation {
    Here,
    At(NodeId),
    Nowhere(UpstreamError),
}

pub(super) fn place_of(
    connection_pool: &UpstreamConnectionPool,
    name: &ServerName,
    identity: &ConnectionIdentity,
    replica: Option<NodeId>,
) -> ServerLocation {
    let no_owner = |code: Code, reason: Failure| {
        ServerLocation::Nowhere(UpstreamError::NoOwner {
            server: name.clone(),
            reason: reason.into(),
            code,
        })
    };
    let cluster = &connection_pool.cluster;
    let address = route(cluster, &connection_pool.addresses, name, identity, replica);
    match cluster.locate(&address) {
        ActorLocation::Here(_) => ServerLocation::Here,
        ActorLocation::At(node, _) => ServerLocation::At(node),
        ActorLocation::Nowhere(NoOwnerReason::NoLease) => no_owner(
            Code::NoQuorum,
            "this node cannot reach a majority of the cluster; retry later".into(),
        ),
        ActorLocation::Nowhere(NoOwnerReason::Moving) => no_owner(
            Code::PlacedElsewhere,
            "the server is moving between nodes; retry".into(),
        ),
        ActorLocation::Nowhere(NoOwnerReason::NobodyUp) => no_owner(
            Code::PlacedElsewhere,
            why_away(cluster, name, &address).unwrap_or_else(|| {
                "no node is available to run the server; retry when another node is online".into()
            }),
        ),
    }
}

/// The server's information for these clients, over their connection, which is created if necessary.
pub(super) async fn info_for(
    connection_pool: &OpaqueArc<UpstreamConnectionPool>,
    name: &ServerName,
    connection_key: &ConnectionKey,
    deadline: Deadline,
) -> Result<Arc<UpstreamInfo>, UpstreamError> {
    let mut attempts = RetryAttempts::new(connection_pool, name, &connection_key.identity, deadline);
    loop {
        let outcome = match place_of(connection_pool, name, &connection_key.identity, None) {
            ServerLocation::Here => {
                match local_server(connection_pool, name, connection_key, deadline).await {
                    Ok(pooled_server) => {
                        let connection = pooled_server.ready(deadline).await;
                        connection
                            .map(|connection| Arc::clone(&connection.info))
                            .map_err(|error| here(&pooled_server, error))
                    }
                    Err(error) => Err(error),
                }
            }
            ServerLocation::At(_) => {
                let remote = connection_pool.remote(name);
                remote.ready_for(connection_key, deadline).await
            }
            ServerLocation::Nowhere(error) => Err(RemoteCallError::NotAsked(error)),
        };
        match outcome {
            Ok(info) => return Ok(info),
            Err(trouble) => attempts.after(trouble, true).await?,
        }
    }
}

pub(super) async fn local_server(
    connection_pool: &OpaqueArc<UpstreamConnectionPool>,
    name: &ServerName,
    connection_key: &ConnectionKey,
    deadline: Deadline,
) -> Result<Arc<PooledServer>, RemoteCallError> {
    let ensured = connection_pool.server_for(name, connection_key, deadline).await;
    ensured.map_err(|error| match error {
        UpstreamError::NoOwner { .. } => RemoteCallError::NotAsked(error),
        other => RemoteCallError::Final(other),
    })
}
