//! A process whose call has shown that it needs the newer era.

use std::sync::Arc;

use troupe_outbound::UpstreamError;
use troupe_protocol::mcp::Era;
use troupe_protocol::upstream::UpstreamInfo;
use troupe_runtime::Deadline;

use super::PooledServer;
use super::messages::UpstreamMessage;

/// Notes in the process's information that it needs the newer era, and returns that information.
pub(in crate::upstream) async fn note_need(
    pooled_server: &PooledServer,
    deadline: Deadline,
) -> Result<Arc<UpstreamInfo>, UpstreamError> {
    let connection = pooled_server.ready(deadline).await?;
    if connection.info.era == Era::Legacy {
        let needed = pooled_server
            .mailbox
            .ask(UpstreamMessage::NewerEraNeeded, deadline);
        // Without the note, the call's own error still has the advice.
        let _ = needed.await;
    }
    Ok(Arc::clone(&pooled_server.ready(deadline).await?.info))
}
