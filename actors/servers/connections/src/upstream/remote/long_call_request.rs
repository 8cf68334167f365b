//! What a runner needs to know about a long call, beside its parameters. It travels to other nodes as JSON, and is sealed in the record
//! of a call that waits for approval. So it may only grow.

use serde::Deserialize;
use serde::Serialize;
use std::time::Duration;
use troupe_policy::CallSource;
use troupe_protocol::access::Principal;
use troupe_protocol::access::Via;
use troupe_protocol::long_call::LongCallId;
use troupe_protocol::mcp::LogLevel;
use troupe_protocol::server::ServerName;

use crate::upstream::connection_key::ConnectionKey;

#[derive(Clone, Serialize, Deserialize)]
pub(in crate::upstream) struct LongCallRequest {
    pub id: LongCallId,
    pub server: ServerName,
    pub connection_key: ConnectionKey,
    pub principal: Principal,
    /// A principal is serialized without it.
    pub via: Option<Via>,
    pub source: CallSource,
    /// The capabilities of the client, an object.
    pub client: String,
    /// Whether the caller accepts notifications.
    pub has_stream: bool,
    pub log_level: Option<LogLevel>,
    pub caller: Option<u64>,
    pub timeout: Duration,
    /// Time since the caller sent the request.
    pub age: Duration,
    pub precedes_move: bool,
}

/// How the connection between a caller and the runner has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::upstream) enum RunnerEnd {
    /// The runner has nothing more to send to the caller.
    Done,
    Lost,
}
