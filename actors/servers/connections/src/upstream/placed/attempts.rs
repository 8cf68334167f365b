//! Repeats requests while a server moves from node to node, and after the loss of its node.

use std::borrow::Cow;
use std::time::Duration;

use serde_json::value::RawValue;
use tokio::time::Instant;
use troupe_cluster::ClusterHandle;
use troupe_cluster::owner_wait::OwnerWait;
use troupe_outbound::UpstreamError;
use troupe_protocol::mcp::{ListKind, method};
use troupe_protocol::server::ServerName;
use troupe_runtime::Deadline;

use super::server::PlacedServer;
use crate::upstream::connection_key::ConnectionIdentity;
use crate::upstream::pool::UpstreamConnectionPool;
use crate::upstream::pooled_server::PooledServer;
use crate::upstream::remote::{RemoteCallError, RemoteServer};
use crate::upstream::retry;
use crate::upstream::retry::RETRIES_MAX;
use troupe_protocol::mcp::frame;

/// Maximum time for which a request waits for a server that is about to move.
const MOVE_WAIT_MAX: Duration = Duration::from_secs(60);
/// Pause between two attempts while a server is about to move. The new owner ends the pause.
const MOVE_PAUSE: Duration = Duration::from_millis(500);
/// Timeout for reading the annotations of a tool whose call was lost. The server may be starting on its next node.
const ANNOTATIONS_TIMEOUT: Duration = Duration::from_secs(10);

impl RemoteCallError {
    pub(super) fn error(&self) -> &UpstreamError {
        match self {
            Self::NotAsked(error) | Self::Moving(error) | Self::Lost(error) | Self::Final(error) => error,
        }
    }

    pub fn into_error(self) -> UpstreamError {
        match self {
            Self::NotAsked(error) | Self::Moving(error) | Self::Lost(error) | Self::Final(error) => error,
        }
    }
}

/// Limits how often and how long a request is repeated.
pub(super) struct RetryAttempts<'a> {
    cluster: &'a ClusterHandle,
    /// The key of the placement that decides on the connection.
    unit: Cow<'a, str>,
    /// Its revision when the last attempt began.
    revision: Option<u64>,
    owner_wait: OwnerWait,
    began: Instant,
    /// How often an owner was lost while it executed the request.
    losses: u32,
}

impl<'a> RetryAttempts<'a> {
    pub fn new(
        connection_pool: &'a UpstreamConnectionPool,
        name: &'a ServerName,
        identity: &ConnectionIdentity,
        deadline: Deadline,
    ) -> Self {
        let cluster = &connection_pool.cluster;
        let unit = match identity {
            ConnectionIdentity::Everybody => Cow::Borrowed(name.as_str()),
            _ => Cow::Owned(connection_pool.addresses.unit_of(name, identity).key()),
        };
        Self {
            cluster,
            revision: cluster.placement_of(&unit).map(|placement| placement.revision),
            unit,
            owner_wait: OwnerWait::begin(&connection_pool.cluster, deadline),
            began: Instant::now(),
            losses: 0,
        }
    }

    /// Waits before the next attempt. Returns the error if there is to be none. Only harmless requests are repeated after the
    /// loss of an owner.
    pub async fn after(
        &mut self,
        trouble: RemoteCallError,
        is_idempotent: bool,
    ) -> Result<(), UpstreamError> {
        let (error, may_retry) = match trouble {
            // The server goes back to its former node.
            RemoteCallError::Final(error) if is_not_started(&error) && self.has_moved() => {
                (error, self.owner_wait.wait().await)
            }
            RemoteCallError::Final(error) => return Err(error),
            RemoteCallError::Lost(error) if !is_idempotent || self.losses >= RETRIES_MAX => {
                return Err(error);
            }
            RemoteCallError::Lost(error) => {
                self.losses += 1;
                // The other nodes begin to take over the server only now.
                self.owner_wait.restart();
                (error, self.owner_wait.wait().await)
            }
            RemoteCallError::Moving(error) => {
                if self.began.elapsed() < MOVE_WAIT_MAX {
                    self.owner_wait.restart();
                }
                (error, self.owner_wait.wait_at_most(MOVE_PAUSE).await)
            }
            RemoteCallError::NotAsked(error) => (error, self.owner_wait.wait().await),
        };
        if may_retry { Ok(()) } else { Err(error) }
    }

    /// Whether the server is moving, or its placement has changed during the last attempt.
    fn has_moved(&mut self) -> bool {
        let Some(placement) = self.cluster.placement_of(&self.unit) else {
            return false;
        };
        let before = self.revision.replace(placement.revision);
        placement.moving.is_some() || before != self.revision
    }
}

/// Whether a request has failed because there was no process to take it.
pub(super) fn is_not_started(error: &UpstreamError) -> bool {
    matches!(
        error,
        UpstreamError::Unreachable { .. }
            | UpstreamError::CommandNotFoundOn { .. }
            | UpstreamError::CircuitOpen { .. }
    )
}

/// Whether a request whose node was lost may be executed again: it only reads, or the server declares its tool idempotent. If
/// this node has not read the tools yet, it reads them from the server's next node.
pub(super) async fn is_repeatable(
    server: &PlacedServer,
    remote: &RemoteServer,
    (requested, params): (&str, Option<&RawValue>),
    deadline: Deadline,
) -> bool {
    if requested != method::TOOLS_CALL {
        return retry::is_idempotent(requested);
    }
    let Some(tool) = frame::name_of(requested, params) else {
        return false;
    };
    if let Some(is_repeatable) = remote.lists.knows_repeatable(&tool) {
        return is_repeatable;
    }
    let deadline = deadline.earlier(Deadline::within(ANNOTATIONS_TIMEOUT));
    let tools = server.list(ListKind::Tools, deadline).await;
    tools.is_ok_and(|tools| {
        let mut tools = tools.iter();
        tools.any(|listed| listed.name == tool && retry::is_repeatable(listed))
    })
}

/// Turns an error of a server on this node into one for the node that asked.
pub(super) fn here(pooled_server: &PooledServer, error: UpstreamError) -> RemoteCallError {
    match error {
        // The placement changes before the phase does.
        UpstreamError::Stopped(_)
            if pooled_server.phase.is_moving() || !pooled_server.may_run() || pooled_server.is_leaving() =>
        {
            RemoteCallError::NotAsked(error)
        }
        other => RemoteCallError::Final(other),
    }
}
