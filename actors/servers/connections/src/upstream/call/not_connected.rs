//! Calls that fail because their server is not connected. They do not reach the [gate](troupe_policy), but are
//! counted.

use tokio::time::Instant;
use troupe_outbound::UpstreamError;
use troupe_policy::CallContext;
use troupe_runtime::{Deadline, trace};

use super::connection_key::OnBehalfOf;
use super::handle::{UpstreamHandle, UpstreamsHandle};
use super::pooled_server::outcome_of;

impl UpstreamsHandle {
    /// As [`Self::get_for`], for a call. The call is counted if it gets no connection, or if its caller gives up.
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
        let call = CallContext {
            began: Some(began),
            ..*call
        };
        let waiting = self.gate().waiting(&call);
        let connected = self.get_for(call.server, on_behalf_of, deadline).await;
        waiting.end();
        connected.inspect_err(|error| self.not_connected(&call, began, error))
    }

    /// Counts, records and traces a call whose server could not be connected. `began` is the start of the attempt.
    pub fn not_connected(&self, call: &CallContext<'_>, began: Instant, error: &UpstreamError) {
        // The caller named an unusable server or has to log in first. This is no failed call.
        let is_refusal = matches!(
            error,
            UpstreamError::NotFound(_) | UpstreamError::Disabled(_) | UpstreamError::NeedsAccount { .. }
        );
        let connection_pool = &self.connection_pool;
        if is_refusal {
            return connection_pool.gate.end_early(call, error.code());
        }
        let Some(method) = connection_pool.gate.record_unsent(call, began, error.code()) else {
            return;
        };
        if let Some(step) = trace::current() {
            let path = connection_pool.supervisor.path().child(call.server);
            let outcome = outcome_of(&Err(error.clone()));
            let traces = connection_pool.system.traces();
            traces.note(step.correlation_id, &path, "upstream", method, outcome);
        }
    }
}
