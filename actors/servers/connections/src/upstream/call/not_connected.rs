//! Calls that fail because their server is not connected. They do not reach the [gate](troupe_policy), but are
//! counted.

use std::pin::{Pin, pin};

use tokio::time::Instant;
use troupe_outbound::UpstreamError;
use troupe_policy::CallContext;
use troupe_protocol::error::Code;
use troupe_runtime::{Deadline, trace};

use super::handle::{UpstreamHandle, UpstreamsHandle, cause_of_unsent};
use crate::upstream::connection_key::OnBehalfOf;
use crate::upstream::pooled_server::outcome_of;

impl UpstreamsHandle {
    /// As [`Self::get_for`], [for a call](Self::connecting) that arrived at `began`.
    ///
    /// # Errors
    /// As [`Self::get_for`].
    pub async fn get_for_call(
        &self,
        call: &CallContext<'_>,
        on_behalf_of: &OnBehalfOf<'_>,
        began: Instant,
        deadline: Deadline,
    ) -> Result<UpstreamHandle, UpstreamError> {
        let mut call = *call;
        call.began = Some(began);
        let connection = pin!(self.get_for(call.server, on_behalf_of, deadline));
        self.connecting(&call, connection).await
    }

    /// Waits for the connection of a call. The call is counted if it gets none, or if its caller gives up.
    ///
    /// # Errors
    /// Those of `connection`.
    pub async fn connecting(
        &self,
        call: &CallContext<'_>,
        connection: Pin<&mut impl Future<Output = Result<UpstreamHandle, UpstreamError>>>,
    ) -> Result<UpstreamHandle, UpstreamError> {
        let waiting = self.gate().waiting(call, Code::CallCancelled);
        let connected = connection.await;
        waiting.end();
        connected.map_err(|error| self.not_connected(call, error))
    }

    /// Counts a refused request of any method, and records it if it is a call. Its server and `name` may be made up.
    pub fn count_refusal(&self, request: &CallContext<'_>, name: Option<&str>, code: Code) {
        let gate = self.gate();
        let server = request.server;
        let is_known = server.is_builtin() || self.connection_pool.servers.registered_at(server).is_some();
        let server = if is_known { server.as_str() } else { "" };
        gate.count_early(&request.principal.name, server, code);
        gate.record_early(request, name, code);
    }

    /// Counts, records and traces a call whose server could not be connected. Returns the error for its caller.
    fn not_connected(&self, call: &CallContext<'_>, error: UpstreamError) -> UpstreamError {
        // The caller named an unusable server or has to log in first. This is no failed call.
        let is_refusal = matches!(
            error,
            UpstreamError::NotFound(_) | UpstreamError::Disabled(_) | UpstreamError::NeedsAccount { .. }
        );
        let connection_pool = &self.connection_pool;
        if is_refusal {
            connection_pool.gate.end_early(call, error.code());
            return error;
        }
        if let Err(denied) = connection_pool.gate.check_unsent(call) {
            return denied;
        }
        let cause = cause_of_unsent(connection_pool, call.server, &error);
        let Some(method) = connection_pool.gate.record_unsent(call, error.code(), cause) else {
            return error;
        };
        if let Some(step) = trace::current() {
            let path = connection_pool.supervisor.path().child(call.server);
            let outcome = outcome_of(&Err(error.clone()));
            let traces = connection_pool.system.traces();
            traces.note(step.correlation_id, &path, "upstream", method, outcome);
        }
        error
    }
}
