//! The restart of a process whose first call has shown that it needs the newer era.

use std::sync::atomic::Ordering;

use troupe_outbound::UpstreamError;
use troupe_protocol::mcp::Era;
use troupe_runtime::Deadline;

use super::PooledServer;
use crate::upstream::messages::UpstreamMessage;

impl PooledServer {
    /// Succeeds if the process uses the newer era now. It does not restart after further calls, whose state would be lost.
    pub async fn use_newer_era(&self, deadline: Deadline) -> Result<(), UpstreamError> {
        let connection = self.ready(deadline).await?;
        if connection.info.era == Era::Legacy && connection.calls_received.load(Ordering::Relaxed) == 1 {
            self.log
                .note("restarting: the first call needs protocol version 2026-07-28");
            // If the actor does not answer, the era stays.
            let _ = self.mailbox.ask(UpstreamMessage::NewerEraNeeded, deadline).await;
        }
        if self.ready(deadline).await?.info.era == Era::Legacy {
            let (server, reason) = (
                self.name.clone(),
                "the process uses an earlier revision of MCP".to_owned(),
            );
            return Err(UpstreamError::Unreachable { server, reason });
        }
        Ok(())
    }
}
