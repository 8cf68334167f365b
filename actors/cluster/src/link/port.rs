//! The port on which other nodes reach this one.
//!
//! Accepting never blocks on a peer: each handshake runs in its own task, with a timeout of a few seconds.
//! When too many run at once, the oldest one that has presented neither a certificate nor a known join string
//! is aborted. Legitimate peers authenticate within milliseconds, so the oldest are the ones that stall.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::net::{TcpListener, TcpStream};
use tokio::task::{AbortHandle, JoinSet};

use super::handshake;
use super::settings::HANDSHAKES_MAX;
use super::shared::LinkManagerState;

/// The pause after `accept` failed, for example for lack of file descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// The bound port of a node, before its links start.
#[derive(Debug, Clone)]
pub struct NodePort {
    listener: Arc<TcpListener>,
    address: SocketAddr,
}

impl NodePort {
    /// Binds an address; for port 0, the system chooses a port.
    pub async fn bind(address: SocketAddr) -> std::io::Result<Self> {
        let listener = TcpListener::bind(address).await?;
        Ok(Self {
            address: listener.local_addr()?,
            listener: Arc::new(listener),
        })
    }

    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Accepts one connection, at a node that has no links yet.
    pub async fn accept(&self) -> std::io::Result<(TcpStream, SocketAddr)> {
        self.listener.accept().await
    }
}

/// Whether the peer of a connection has authenticated.
#[derive(Debug, Clone, Default)]
pub(super) struct MembershipProof(Arc<AtomicBool>);

impl MembershipProof {
    pub(super) fn give(&self) {
        self.0.store(true, Ordering::Relaxed);
    }

    fn is_given(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

/// Accepts connections until it is dropped, which also aborts all handshakes.
pub(super) async fn serve(shared: Arc<LinkManagerState>, port: NodePort) {
    let mut handshakes = JoinSet::new();
    let mut oldest_first: VecDeque<(AbortHandle, MembershipProof)> = VecDeque::new();
    loop {
        tokio::select! {
            accepted = port.listener.accept() => match accepted {
                Err(error) => {
                    tracing::warn!(%error, "cannot accept a connection from another node");
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                }
                Ok((tcp, from)) => {
                    let shared = Arc::clone(&shared);
                    let proof = MembershipProof::default();
                    let given = proof.clone();
                    let handshake = handshakes.spawn(async move {
                        if let Err(error) = handshake::accept(shared, tcp, given).await {
                            tracing::debug!(%from, %error, "connection from another node failed");
                        }
                    });
                    oldest_first.push_back((handshake, proof));
                }
            },
            Some(_) = handshakes.join_next() => {}
        }
        oldest_first.retain(|(handshake, proof)| !handshake.is_finished() && !proof.is_given());
        while oldest_first.len() > HANDSHAKES_MAX {
            if let Some((oldest, _)) = oldest_first.pop_front() {
                oldest.abort();
            }
        }
    }
}
