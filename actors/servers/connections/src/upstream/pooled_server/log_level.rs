//! The log level of a legacy server. The level applies to a connection, which clients share. So the server logs at
//! the lowest level that any client wants, and each client gets the messages of its own level.

use std::borrow::Cow;

use parking_lot::Mutex;
use serde_json::value::RawValue;
use tokio::time::{Instant, timeout_at};
use troupe_outbound::UpstreamError;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::jsonrpc::edit::{self, ObjectEdits, json_string};
use troupe_protocol::mcp::{LogLevel, method};

use super::PooledServer;
use crate::upstream::in_flight::options::CallOptions;
use crate::upstream::params::Envelope;

/// The level for clients that have set none, once another client has set one at the server.
const USUAL: LogLevel = LogLevel::Info;

#[derive(Default)]
pub(super) struct LogLevelState {
    /// The log level that a client has set, with the session and connection that it applies to.
    current: Mutex<Option<((u64, u64), LogLevel)>>,
    /// Held while the log level is set.
    changing: tokio::sync::Mutex<()>,
}

/// The lowest level that a caller gets; `None` if it gets all messages.
pub(super) fn log_level_for(pooled_server: &PooledServer, wanted: Option<LogLevel>) -> Option<LogLevel> {
    wanted.or_else(|| server_log_level(pooled_server).map(|_| USUAL))
}

/// A client has set its level: the server gets it if it logs less than that.
pub(super) async fn set_log_level(
    pooled_server: &std::sync::Arc<PooledServer>,
    params: Option<&RawValue>,
    options: CallOptions,
) -> Result<RawReply, UpstreamError> {
    let wanted = params.and_then(|params| edit::string_member(params, "level"));
    let wanted = wanted.and_then(|level| LogLevel::of(&level));
    let (Some(params), Some(wanted)) = (params, wanted) else {
        return pooled_server
            .request(method::LOGGING_SET_LEVEL, Envelope::read(params), options)
            .await;
    };
    // Clients that have set no level share the connection.
    let level = wanted.min(USUAL);
    let began = Instant::now();
    let deadline = options.connect_deadline();
    let locked = timeout_at(deadline.instant(), pooled_server.log_level.changing.lock()).await;
    let Ok(_one_at_a_time) = locked else {
        return Err(pooled_server.timeout_error(method::LOGGING_SET_LEVEL, began.elapsed()));
    };
    if server_log_level(pooled_server).is_some_and(|set| set <= level)
        && let Ok(done) = RawValue::from_string("{}".to_owned())
    {
        return Ok(RawReply::Result(done));
    }
    let changed = with_level(params, level);
    let params = changed.as_deref().or(Some(params));
    let reply = pooled_server
        .request(method::LOGGING_SET_LEVEL, Envelope::read(params), options)
        .await?;
    if matches!(reply, RawReply::Result(_)) {
        *pooled_server.log_level.current.lock() = session_now(pooled_server).map(|session| (session, level));
    }
    Ok(reply)
}

/// The level that was set at the server, if its session is still the same.
fn server_log_level(pooled_server: &PooledServer) -> Option<LogLevel> {
    let (session, level) = (*pooled_server.log_level.current.lock())?;
    (session_now(pooled_server) == Some(session)).then_some(level)
}

fn session_now(pooled_server: &PooledServer) -> Option<(u64, u64)> {
    let connection = pooled_server.connection()?;
    Some((
        connection.connection_context.connection,
        pooled_server.resubscriber.sessions_begun(),
    ))
}

fn with_level(params: &RawValue, level: LogLevel) -> Option<Box<RawValue>> {
    let edits = ObjectEdits {
        set: vec![("level", Cow::Owned(json_string(level.as_str())))],
        remove: Vec::new(),
    };
    RawValue::from_string(edit::with_members(params, &edits)?).ok()
}
