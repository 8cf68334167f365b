//! How a runner turns the [request for a long call](LongCallRequest) into a request to its server.

use std::sync::Arc;
use std::time::Duration;

use serde_json::json;
use serde_json::value::{RawValue, to_raw_value};
use troupe_outbound::UpstreamError;
use troupe_policy::CallContext;
use troupe_protocol::access::Principal;
use troupe_protocol::jsonrpc::edit;
use troupe_protocol::mcp::{ClientCapabilities, method};
use troupe_runtime::{Deadline, OpaqueArc};

use crate::upstream::call::handle::{CallTarget, UpstreamHandle, cause_of_unsent};
use crate::upstream::in_flight::CallerId;
use crate::upstream::in_flight::options::CallOptions;
use crate::upstream::placed::PlacedServer;
use crate::upstream::pool::UpstreamConnectionPool;
use crate::upstream::remote::long_call_request::LongCallRequest;

impl LongCallRequest {
    pub fn client(&self) -> ClientCapabilities {
        let client = RawValue::from_string(self.client.clone());
        client.map(ClientCapabilities::new).unwrap_or_default()
    }

    /// The options of a request that begins now, without the receivers of notifications and questions.
    pub(super) fn options(&self, connection_pool: &UpstreamConnectionPool) -> CallOptions {
        let principal = Principal {
            via: self.via.clone().map(Arc::new),
            ..self.principal.clone()
        };
        let duration_max = Duration::from_millis(connection_pool.settings.call_duration_ms_max);
        CallOptions {
            timeout: Some(self.timeout),
            source: self.source.clone(),
            client: self.client(),
            log_level: self.log_level,
            caller: self.caller.map(CallerId),
            precedes_move: self.precedes_move,
            long_call: Some(self.id),
            ..CallOptions::on_behalf_of(principal, Deadline::within(self.timeout.max(duration_max)))
        }
    }

    /// Records that the call has reached no server. The arguments are left out, because no guard has checked them.
    pub(super) fn record_unsent(
        &self,
        connection_pool: &UpstreamConnectionPool,
        params: &RawValue,
        error: &UpstreamError,
    ) {
        let named = to_raw_value(&json!({ "name": edit::string_member(params, "name") })).ok();
        let request = CallContext::new(
            &self.source,
            &self.principal,
            &self.server,
            method::TOOLS_CALL,
            named.as_deref(),
        );
        let cause = cause_of_unsent(connection_pool, &self.server, error);
        connection_pool.gate.record_unsent(&request, error.code(), cause);
    }

    /// The server over the caller's connection.
    pub(super) async fn connect(
        &self,
        connection_pool: &OpaqueArc<UpstreamConnectionPool>,
        deadline: Deadline,
    ) -> Result<UpstreamHandle, UpstreamError> {
        let server = &self.server;
        let mut connection_key = self.connection_key.clone();
        connection_key.profile = connection_key.profile.with_extensions_in(&self.client);
        let target = if connection_pool.is_placed(server) {
            CallTarget::Placed(
                PlacedServer::open_for(connection_pool, server, connection_key, deadline).await?,
            )
        } else {
            CallTarget::open(connection_pool, server, connection_key, deadline).await?
        };
        Ok(UpstreamHandle { target })
    }
}
