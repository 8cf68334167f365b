//! Messages of the two actors that serve all connections: the starter, and the runner of long calls.

use serde_json::value::RawValue;
use std::sync::Arc;
use tokio::sync::mpsc;
use tokio::sync::oneshot;
use troupe_policy::stored_results::LongCallRecord;
use troupe_policy::stored_results::ResultsError;
use troupe_protocol::jsonrpc::RawMessage;

use strum::IntoStaticStr;
use troupe_outbound::UpstreamError;
use troupe_outbound::sources::SecretChange;
use troupe_protocol::server::ServerName;
use troupe_runtime::Reply;

use crate::upstream::connection_key::{ConnectionIdentity, ConnectionKey};
use crate::upstream::in_flight::questions::QuestionsTo;
use crate::upstream::pooled_server::PooledServer;
use crate::upstream::remote::long_call_request::LongCallRequest;

/// Messages of the starter.
#[derive(IntoStaticStr)]
pub(in crate::upstream) enum StarterMessage {
    /// Returns the connection with this key. Starts its actor if necessary.
    Ensure(
        ServerName,
        ConnectionKey,
        Reply<Result<Arc<PooledServer>, UpstreamError>>,
    ),
    /// A server's entry was changed or deleted.
    ServerChanged(ServerName),
    /// Any entry may have changed.
    ServersChanged,
    SecretsChanged(SecretChange),
    /// Dedicated connections may have become idle.
    EndIdle,
    /// The node needs the memory of this dedicated connection's process.
    StopIdle(Arc<PooledServer>),
    /// A session with its own connections has ended.
    SessionEnded(ConnectionIdentity),
    /// Servers may have moved to this node. Those that were in use are started.
    TakeOver,
    /// Replies when all earlier messages have been handled.
    Settled(Reply<()>),
}

#[derive(IntoStaticStr)]
pub(in crate::upstream) enum RunnersMessage {
    /// Replies when this node has nothing more to do for the call.
    Run(Box<LongCallJob>, oneshot::Sender<Result<(), ResultsError>>),
    /// A call that waits for approval has no runner.
    Orphaned(Box<LongCallRecord>),
}

pub(in crate::upstream) struct LongCallJob {
    pub order: LongCallRequest,
    pub params: Box<RawValue>,
    pub listener: WaitingCaller,
}

/// The caller, while it waits.
pub(in crate::upstream) struct WaitingCaller {
    /// Weak, so that the caller's stream can end before the call.
    pub notifications: Option<mpsc::WeakSender<RawMessage>>,
    pub questions: Option<QuestionsTo>,
}
