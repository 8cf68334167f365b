//! Connections of the older era to servers that support both eras.
//!
//! A server of 2026-07-28 cannot send requests to a client. Many such servers also support 2025-11-25, where they
//! can. So a client of the older era that accepts requests (elicitation, sampling, roots) gets a connection of its
//! own era. All other clients share one connection, because the era makes no difference for them. A process for all
//! clients has no second connection.

use std::sync::Arc;

use troupe_protocol::mcp::Era;

use super::connection_key::OnBehalfOf;
use super::handle::{Target, UpstreamHandle, UpstreamsHandle};
use troupe_runtime::Deadline;

impl UpstreamsHandle {
    /// The server over a connection of the older era, if the server supports that era and this client accepts
    /// requests; otherwise the server unchanged.
    pub async fn in_older_era(
        &self,
        upstream: UpstreamHandle,
        on_behalf_of: &OnBehalfOf<'_>,
        deadline: Deadline,
    ) -> UpstreamHandle {
        if !on_behalf_of.profile.can_be_asked() || upstream.era() == Era::Legacy {
            return upstream;
        }
        let connection_key = self.key_for(upstream.name(), on_behalf_of, Era::Legacy);
        let target = match &upstream.target {
            Target::Live { pooled_server, .. } if !pooled_server.is_described() => {
                let connected = async {
                    let pooled_server = self
                        .connection_pool
                        .server_for(&pooled_server.name, &connection_key, deadline)
                        .await?;
                    let info = Arc::clone(&pooled_server.ready(deadline).await?.info);
                    Ok(Target::Live {
                        connection_pool: self.connection_pool.clone(),
                        pooled_server,
                        info,
                    })
                };
                Box::pin(connected).await
            }
            Target::Placed(placed) => Box::pin(placed.in_older_era(connection_key, deadline))
                .await
                .map(Target::Placed),
            Target::Live { .. } | Target::Builtin(_) => return upstream,
        };
        match target {
            Ok(target) => UpstreamHandle { target },
            // A server that cannot send requests is better than none.
            Err(error) => {
                tracing::debug!(server = %upstream.name(), %error, "no connection with an older protocol version");
                upstream
            }
        }
    }
}
