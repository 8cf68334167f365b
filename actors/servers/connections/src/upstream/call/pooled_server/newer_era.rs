//! The restart of a process whose first call has shown that it needs the newer era.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use troupe_outbound::UpstreamError;
use troupe_protocol::mcp::Era;
use troupe_protocol::upstream::UpstreamInfo;
use troupe_runtime::Deadline;

use super::PooledServer;
use crate::upstream::messages::UpstreamMessage;

impl PooledServer {
    /// Restarts the process in the newer era, and returns its information. It does not restart after further calls, whose state
    /// would be lost; its information then says that it needs that era.
    pub async fn use_newer_era(&self, deadline: Deadline) -> Result<Arc<UpstreamInfo>, UpstreamError> {
        let connection = self.ready(deadline).await?;
        if connection.info.era == Era::Legacy {
            let restarts = connection.calls_received.load(Ordering::Relaxed) == 1;
            let needed = self.mailbox.ask(
                |reply| UpstreamMessage::NewerEraNeeded { restarts, reply },
                deadline,
            );
            // If the actor does not answer, the era stays.
            let _ = needed.await;
        }
        Ok(Arc::clone(&self.ready(deadline).await?.info))
    }
}
