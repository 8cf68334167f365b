//! A process whose call has shown that it needs the newer era.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use troupe_outbound::{EraPolicy, UpstreamError};
use troupe_protocol::mcp::Era;
use troupe_protocol::upstream::UpstreamInfo;
use troupe_runtime::Deadline;

use super::PooledServer;
use super::messages::UpstreamMessage;

/// Notes in the process's information that it needs the newer era, and returns that information. A command of release 0.4 or
/// earlier restarts in that era instead, if this was its first call: later ones may have left state.
pub(in crate::upstream) async fn use_newer_era(
    pooled_server: &PooledServer,
    deadline: Deadline,
) -> Result<Arc<UpstreamInfo>, UpstreamError> {
    let connection = pooled_server.ready(deadline).await?;
    if connection.info.era == Era::Legacy {
        let restarts = pooled_server.config.options.lock().era_policy == EraPolicy::LegacyUnlessTasks
            && connection.calls_received.load(Ordering::Relaxed) == 1;
        let needed = pooled_server.mailbox.ask(
            |reply| UpstreamMessage::NewerEraNeeded { restarts, reply },
            deadline,
        );
        // If the actor does not answer, the era stays.
        let _ = needed.await;
    }
    Ok(Arc::clone(&pooled_server.ready(deadline).await?.info))
}
