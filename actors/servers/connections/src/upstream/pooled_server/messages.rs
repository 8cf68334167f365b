//! Messages of the actor of one connection.

use strum::IntoStaticStr;
use tokio::time::Instant;
use troupe_outbound::UpstreamError;
use troupe_protocol::mcp::ListKind;
use troupe_protocol::server::Transport;
use troupe_runtime::Reply;

use super::circuit::CircuitTransition;
use crate::upstream::transport::connection::Connection;
use crate::upstream::transport::connection_context::ConnectionNotice;
use crate::upstream::transport::dormant::RecordedHandshake;

/// Messages of the actor of one connection.
#[derive(IntoStaticStr)]
pub(in crate::upstream) enum UpstreamMessage {
    /// A caller waits for a connection.
    Demanded,
    /// An attempt to connect has ended.
    Connected {
        attempt: u64,
        outcome: Result<Box<Connection>, UpstreamError>,
    },
    /// A notice of the server or its transport.
    Noticed(ConnectionNotice),
    /// This dedicated connection reported a changed list at this time. The change is announced unless another
    /// connection has done so since.
    ListStillToTell(ListKind, Instant),
    /// Questions of the server may have reached their maximum waiting time.
    HeldQuestionsDue,
    /// The delay before the next attempt is over.
    RetryDue(u64),
    /// Reconnect, because the registered transport has changed or a restart was requested.
    Reconfigured(Transport),
    /// A call has failed because the process uses the older era.
    NewerEraNeeded(Reply<()>),
    /// A caller who is no administrator is about to call the process of this connection, which can read the node's secrets.
    ConfinementNeeded(u64, Reply<()>),
    /// Secrets that the transport refers to have changed.
    SecretsChanged,
    /// Fingerprint of the current secrets; `None` if one is missing.
    SecretsRead { fingerprint: Option<u64> },
    /// The process of the connection with this ID may be idle.
    IdleCheck(u64),
    /// The lists of this idle process, if they could be read.
    Recorded(u64, Option<Box<RecordedHandshake>>),
    /// The circuit breaker has opened or closed.
    Turned(CircuitTransition),
    /// Replies when all earlier messages have been handled.
    Settled(Reply<()>),
}
