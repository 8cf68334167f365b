//! Stops a process that is not called, and starts it at the next call. A dormant connection stands in for it, so the server stays online
//! with its lists. Its handshake is kept in a file and its lists are stored, so that a node starts without its idle processes.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use troupe_outbound::UpstreamError;
use troupe_protocol::mcp::{Era, method};
use troupe_runtime::Deadline;

use super::PooledServer;
use crate::upstream::stored_lists::record::{GivenList, ListKey};
use crate::upstream::transport::connection::{Connection, TransportLink};
use crate::upstream::transport::connection_context::{ConnectionContext, OnNotice};
use crate::upstream::transport::dormant::RecordedHandshake;
use troupe_protocol::mcp::frame::Dialect;

/// The time for which a process runs without any call, and after which a busy one is looked at again.
const POLL_INTERVAL_MAX: Duration = Duration::from_secs(5);
const RECORD_TIMEOUT: Duration = Duration::from_secs(30);
const FILE: &str = "handshake.json";

/// The time after its start at which a process may stop; `None` if it keeps running.
pub(in crate::upstream) fn first_idle_check(pooled_server: &PooledServer) -> Option<Duration> {
    pooled_server
        .config
        .options
        .lock()
        .idle_stop
        .map(|idle_stop| idle_stop.min(POLL_INTERVAL_MAX))
}

/// The time until the process may stop.
pub(in crate::upstream) fn idle_stop_in(pooled_server: &PooledServer) -> Option<Duration> {
    if pooled_server.is_busy() || pooled_server.phase.is_suspended() {
        return first_idle_check(pooled_server);
    }
    let idle_stop = pooled_server.config.options.lock().idle_stop?;
    let idle = pooled_server.activity.since_last_call();
    Some(idle.map_or(Duration::ZERO, |idle| idle_stop.saturating_sub(idle)))
}

/// Reads the handshake and the lists of the process, and keeps the handshake in the file.
pub(in crate::upstream) async fn record(
    pooled_server: &Arc<PooledServer>,
    connection: &Connection,
) -> Option<RecordedHandshake> {
    let recording = match read_recording(pooled_server, connection).await {
        Ok(recording) => recording,
        Err(error) => {
            pooled_server.log.note(&format!(
                "the idle process keeps running, because its lists cannot be read: {error}"
            ));
            return None;
        }
    };
    if let Some(file) = handshake_file(pooled_server)
        && let Err(error) = recording.write(&file).await
    {
        tracing::debug!(server = %pooled_server.name, %error, "cannot keep the handshake of an idle server");
    }
    Some(recording)
}

async fn read_recording(
    pooled_server: &Arc<PooledServer>,
    connection: &Connection,
) -> Result<RecordedHandshake, UpstreamError> {
    let deadline = Deadline::within(RECORD_TIMEOUT);
    let recording = RecordedHandshake::of(
        connection,
        &pooled_server.calls,
        pooled_server.config.settings_digest(),
        deadline,
    )
    .await;
    let mut recording =
        recording.map_err(|failure| failure.into_error(&pooled_server.name, method::DISCOVER))?;
    for kind in recording.kinds() {
        // The process may have changed a list without announcing it.
        pooled_server.lists.forget(kind);
        match pooled_server.list(kind, deadline).await {
            Ok(items) => {
                let is_private = pooled_server.lists.is_private(kind);
                recording.lists.insert(kind, GivenList { items, is_private });
            }
            Err(UpstreamError::Rejected { reason, .. } | UpstreamError::Protocol { reason, .. }) => {
                recording
                    .rejections
                    .insert(kind.method().to_owned(), reason.without_remedies().to_string());
            }
            Err(error) => return Err(error),
        }
    }
    Ok(recording)
}

/// The handshake in the file with the stored lists, if the server's settings are unchanged and all its lists are stored.
pub(in crate::upstream) async fn recorded(pooled_server: &PooledServer) -> Option<RecordedHandshake> {
    first_idle_check(pooled_server)?;
    let stored = pooled_server.settings.stored_lists.as_ref()?;
    let mut recording = RecordedHandshake::read(
        &handshake_file(pooled_server)?,
        &pooled_server.config.settings_digest(),
    )
    .await?;
    for kind in recording.kinds() {
        let list = stored.get(&ListKey::shared(&pooled_server.name, kind)).await?;
        recording.lists.insert(kind, list);
    }
    Some(recording)
}

pub(in crate::upstream) fn dormant(
    pooled_server: &PooledServer,
    recording: RecordedHandshake,
    on_notice: OnNotice,
) -> Connection {
    let calls = Arc::clone(&pooled_server.calls);
    let log = Arc::clone(&pooled_server.log);
    let context = ConnectionContext::new(calls, log, on_notice, pooled_server.connection_key.profile);
    let info = recording.info.clone();
    let dialect = match info.era {
        Era::Legacy => Dialect::LEGACY,
        Era::Modern => Dialect::MODERN,
    };
    Connection::new(
        TransportLink::Dormant(Box::new(recording)),
        dialect,
        info,
        context,
    )
}

/// The handshake of one person stays in memory.
fn handshake_file(pooled_server: &PooledServer) -> Option<PathBuf> {
    let files = pooled_server.settings.server_files.as_ref()?;
    if !pooled_server.connection_key.is_shared() {
        return None;
    }
    Some(files.of(&pooled_server.name).join(FILE))
}
