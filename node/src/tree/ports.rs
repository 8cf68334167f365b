//! The ports of a node: one for people and clients, one for other nodes.

use std::{
    io,
    net::{SocketAddr, TcpListener as StdListener},
    sync::Arc,
};

use tokio::net::TcpSocket;
use troupe_cluster::link::NodePort;
use troupe_config::{CLUSTER_LISTEN_DEFAULT, ClusterConfig, Config};
use troupe_store::life_cycle::PersonalData;
use troupe_store::{Store, TypedTree};

use super::StartError;
use crate::stored_trees::{NODE_PORT_TREE, NODE_SCHEMA};

/// Connections that wait to be accepted. The standard library's 128 overflow when many clients come at once, and those
/// over it try again only after a second.
const CONNECTIONS_WAITING_MAX: u32 = 4_096;
/// The last address of this node for other nodes, stored in the local tree.
const KEPT_KEY: &str = "cluster_listen";

/// Binds the port for people and clients; port 0 becomes the port that the system has assigned.
pub fn listen(config: &mut Config) -> Result<Arc<StdListener>, StartError> {
    let address = config.edge.listen;
    let bind = || {
        let socket = if address.is_ipv4() {
            TcpSocket::new_v4()?
        } else {
            TcpSocket::new_v6()?
        };
        // As in the standard library: a restarted node need not wait until old connections time out.
        #[cfg(not(windows))]
        socket.set_reuseaddr(true)?;
        socket.bind(address)?;
        let listener = socket.listen(CONNECTIONS_WAITING_MAX)?;
        Ok((listener.local_addr()?, listener.into_std()?))
    };
    let (bound, listener) = bind().map_err(|reason| StartError::Listen {
        address,
        reason,
        flag: "--listen",
    })?;
    config.edge.listen = bound;
    Ok(Arc::new(listener))
}

/// Binds the port for other nodes. Without a setting, a node keeps its last port, because the other nodes look for it there; a
/// new node takes the default port, or any free port.
pub async fn node_port(config: &ClusterConfig, store: &Store) -> Result<NodePort, StartError> {
    let kept = store.tree::<SocketAddr>(NODE_PORT_TREE, NODE_SCHEMA, PersonalData::None)?;
    let wished = kept.get(KEPT_KEY)?.unwrap_or(CLUSTER_LISTEN_DEFAULT);
    let port = match config.listen.chosen() {
        Some(address) => bind(address).await?,
        None => match NodePort::bind(wished).await {
            Ok(port) => port,
            Err(taken) => any_port(wished, &taken).await?,
        },
    };
    keep(&kept, port.address()).await?;
    Ok(port)
}

async fn any_port(wished: SocketAddr, taken: &io::Error) -> Result<NodePort, StartError> {
    let port = bind(SocketAddr::new(wished.ip(), 0)).await?;
    tracing::warn!(
        "cannot listen on {wished} for other nodes ({taken}); using {} instead. Set another address with \
         --cluster-listen",
        port.address()
    );
    Ok(port)
}

async fn bind(address: SocketAddr) -> Result<NodePort, StartError> {
    let bound = NodePort::bind(address).await;
    bound.map_err(|reason| StartError::Listen {
        address,
        reason,
        flag: "--cluster-listen",
    })
}

async fn keep(kept: &TypedTree<SocketAddr>, address: SocketAddr) -> Result<(), StartError> {
    if kept.get(KEPT_KEY)? != Some(address) && kept.is_writable(KEPT_KEY)? {
        kept.put(KEPT_KEY, &address).await?;
    }
    Ok(())
}
