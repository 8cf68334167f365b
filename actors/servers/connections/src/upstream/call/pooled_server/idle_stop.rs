//! Stops a process that is not called, and starts it at the next call. A dormant connection stands in for it, so the server stays online
//! with its lists. Its handshake is kept in a file and its lists are stored, so that a node starts without its idle processes.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use sha2::{Digest, Sha256};
use troupe_outbound::UpstreamError;
use troupe_protocol::mcp::{Era, method};
use troupe_runtime::Deadline;

use super::PooledServer;
use crate::upstream::call::lists::{GivenList, ListKey};
use crate::upstream::transport::connection::{Connection, Link};
use crate::upstream::transport::connection_context::{ConnectionContext, OnNotice};
use crate::upstream::transport::dormant::{Recording, is_recorded};
use troupe_protocol::mcp::frame::Dialect;

/// The time for which a process runs without any call, and after which a busy one is looked at again.
const LOOK_AFTER_MAX: Duration = Duration::from_secs(5);
const RECORD_WITHIN: Duration = Duration::from_secs(30);
const FILE: &str = "handshake.json";

impl PooledServer {
    /// The time after its start at which a process may stop; `None` if it keeps running.
    pub fn first_idle_check(&self) -> Option<Duration> {
        self.options
            .lock()
            .idle_stop
            .map(|idle_stop| idle_stop.min(LOOK_AFTER_MAX))
    }

    /// The time until the process may stop.
    pub fn idle_stop_in(&self) -> Option<Duration> {
        if self.is_busy() || self.is_suspended() {
            return self.first_idle_check();
        }
        let idle_stop = self.options.lock().idle_stop?;
        Some(match self.last_called_ms.load(Ordering::Relaxed) {
            0 => Duration::ZERO,
            called_ms => (Duration::from_millis(called_ms) + idle_stop).saturating_sub(self.made.elapsed()),
        })
    }

    /// Returns a connection that can answer this request. Starts the process if necessary.
    pub async fn ready_for(
        &self,
        method: &str,
        deadline: Deadline,
    ) -> Result<Arc<Connection>, UpstreamError> {
        loop {
            let connection = self.ready(deadline).await?;
            if !connection.is_dormant() || is_recorded(method) {
                return Ok(connection);
            }
            connection.connection_context.wake();
        }
    }

    /// Reads the handshake and the lists of the process, and keeps the handshake in the file.
    pub async fn record(self: &Arc<Self>, connection: &Connection) -> Option<Recording> {
        let recording = match self.read_recording(connection).await {
            Ok(recording) => recording,
            Err(error) => {
                self.log.note(&format!(
                    "the idle process keeps running, because its lists cannot be read: {error}"
                ));
                return None;
            }
        };
        if let Some(file) = self.handshake_file()
            && let Err(error) = recording.write(&file).await
        {
            tracing::debug!(server = %self.name, %error, "cannot keep the handshake of an idle server");
        }
        Some(recording)
    }

    async fn read_recording(self: &Arc<Self>, connection: &Connection) -> Result<Recording, UpstreamError> {
        let deadline = Deadline::within(RECORD_WITHIN);
        let recording = Recording::of(connection, &self.calls, self.settings_digest(), deadline).await;
        let mut recording = recording.map_err(|failure| failure.into_error(&self.name, method::DISCOVER))?;
        for kind in recording.kinds() {
            // The process may have changed a list without announcing it.
            self.lists.forget(kind);
            match self.list(kind, deadline).await {
                Ok(items) => {
                    let is_private = self.lists.is_private(kind);
                    recording.lists.insert(kind, GivenList { items, is_private });
                }
                Err(UpstreamError::Rejected { reason, .. } | UpstreamError::Protocol { reason, .. }) => {
                    recording.rejections.insert(kind.method().to_owned(), reason);
                }
                Err(error) => return Err(error),
            }
        }
        Ok(recording)
    }

    /// The handshake in the file with the stored lists, if the server's settings are unchanged and all its lists are stored.
    pub async fn recorded(&self) -> Option<Recording> {
        self.first_idle_check()?;
        let stored = self.settings.stored_lists.as_ref()?;
        let mut recording = Recording::read(&self.handshake_file()?, &self.settings_digest()).await?;
        for kind in recording.kinds() {
            let list = stored.get(&ListKey::shared(&self.name, kind)).await?;
            recording.lists.insert(kind, list);
        }
        Some(recording)
    }

    pub fn dormant(&self, recording: Recording, on_notice: OnNotice) -> Connection {
        let (calls, log) = (Arc::clone(&self.calls), Arc::clone(&self.log));
        let context = ConnectionContext::new(calls, log, on_notice, self.connection_key.profile);
        let info = recording.info.clone();
        let dialect = match info.era {
            Era::Legacy => Dialect::LEGACY,
            Era::Modern => Dialect::MODERN,
        };
        Connection::new(Link::Dormant(Box::new(recording)), dialect, info, context)
    }

    /// The handshake of one person stays in memory.
    fn handshake_file(&self) -> Option<PathBuf> {
        let files = self
            .settings
            .server_files
            .as_ref()
            .filter(|_| self.connection_key.is_shared())?;
        Some(files.of(&self.name).join(FILE))
    }

    fn settings_digest(&self) -> String {
        let transport = serde_json::to_string(&*self.transport.lock()).unwrap_or_default();
        let (options, restarted_at) = (self.options.lock().clone(), *self.restarted_at.lock());
        hex::encode(Sha256::digest(format!(
            "{transport} {options:?} {restarted_at:?}"
        )))
    }
}
