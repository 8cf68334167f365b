//! Calls that fail because their server is not connected. They do not reach the [gate](troupe_policy), but are
//! counted.

use tokio::time::Instant;
use troupe_outbound::UpstreamError;
use troupe_policy::CallContext;
use troupe_runtime::trace;

use super::handle::UpstreamsHandle;
use super::pooled_server::outcome_of;

impl UpstreamsHandle {
    /// Counts, records and traces a call whose server could not be connected. `began` is the start of the attempt.
    pub fn not_connected(&self, call: &CallContext<'_>, began: Instant, error: &UpstreamError) {
        // The caller named an unusable server or has to log in first. This is no failed call.
        let is_refusal = matches!(
            error,
            UpstreamError::NotFound(_) | UpstreamError::Disabled(_) | UpstreamError::NeedsAccount { .. }
        );
        let connection_pool = &self.connection_pool;
        let record = || connection_pool.gate.record_unsent(call, began, error.code());
        let Some(method) = (!is_refusal).then(record).flatten() else {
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
