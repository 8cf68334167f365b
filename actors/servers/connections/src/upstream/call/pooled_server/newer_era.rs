//! A process whose call has shown that it needs the newer era.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use troupe_outbound::{EraPolicy, UpstreamError};
use troupe_protocol::mcp::Era;
use troupe_protocol::upstream::UpstreamInfo;
use troupe_runtime::Deadline;

use super::PooledServer;
use crate::upstream::messages::UpstreamMessage;

impl PooledServer {
    /// Notes in the process's information that it needs the newer era, and returns that information. A command of release 0.4 or
    /// earlier restarts in that era instead, if this was its first call: later ones may have left state.
    pub async fn use_newer_era(&self, deadline: Deadline) -> Result<Arc<UpstreamInfo>, UpstreamError> {
        let connection = self.ready(deadline).await?;
        if connection.info.era == Era::Legacy {
            let restarts = self.options.lock().era_policy == EraPolicy::LegacyUnlessTasks
                && connection.calls_received.load(Ordering::Relaxed) == 1;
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
