//! What callers and operators do with a long call: begin it, cancel it and take its outcome.

use troupe_outbound::UpstreamError;
use troupe_protocol::access::Principal;
use troupe_protocol::error::Coded;
use troupe_protocol::long_call::{LongCallId, LongCallState};
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;
use troupe_store::WriteError;

use super::record::LongCallRecord;
use super::{ResultsError, ResultsHandle, Waiter};
use crate::call::CallContext;

impl ResultsHandle {
    /// Joins an equal call, or writes a pending one. With `id`, joins or writes exactly that call. The caller starts a call that
    /// [needs a runner](LongCallRecord::needs_runner), also one that it has joined, and checks the principal's rights. A tool counts as
    /// read-only if the annotations of the request say so.
    ///
    /// # Errors
    /// At a limit or without a majority. This request has sent nothing, but without a majority an equal one may have.
    pub async fn begin(
        &self,
        request: &CallContext<'_>,
        server_registered_at: Option<Timestamp>,
        id: Option<LongCallId>,
    ) -> Result<Waiter, UpstreamError> {
        let begun = self
            .context
            .admission()
            .begin(request, server_registered_at, id)
            .await;
        begun.map_err(|error| {
            let server = request.server.clone();
            let what = request.subject();
            let code = error.code();
            let reason = match &error {
                ResultsError::Write(WriteError::OutcomeUnknown) => {
                    "the cluster did not store the call in time; retry later".to_owned()
                }
                other => other.to_string(),
            };
            if !matches!(error, ResultsError::Write(_) | ResultsError::Store(_)) {
                return UpstreamError::Held { server, what, reason, code, approval: None };
            }
            let reason = format!(
                "this request for {what} was not sent to server {server}: {reason}. An earlier call with the same \
                 arguments may still be running, or may have taken effect"
            );
            UpstreamError::LongCall { reason, code }
        })
    }

    /// Cancels a call, unless it has ended. After the caller's own cancellation, an equal call is a new one; after an operator's
    /// (`None`), the caller first receives the cancellation.
    ///
    /// # Errors
    /// When there is no such call, or the write is not taken.
    pub async fn cancel(
        &self,
        id: LongCallId,
        of: Option<&Principal>,
    ) -> Result<LongCallRecord, ResultsError> {
        self.get(id, of).await?;
        let cancel = |call: &mut LongCallRecord| {
            if call.has_ended() {
                return false;
            }
            call.end(
                LongCallState::Cancelled,
                clock::now(),
                self.context.settings.retention,
            );
            if of.is_some() {
                call.deliver(clock::now());
            }
            true
        };
        self.context.change(id, None, cancel).await?;
        self.context.store.show_everywhere().await;
        self.get(id, of).await
    }

    /// Cancels a call that its caller could not give to a runner, so that an equal call is a new one. Returns `false`, and changes
    /// nothing, if the call has got a runner meanwhile.
    ///
    /// # Errors
    /// When the write is not taken.
    pub async fn withdraw(&self, id: LongCallId) -> Result<bool, ResultsError> {
        let withdraw = |call: &mut LongCallRecord| {
            let applies = call.needs_runner() && call.approval().is_none();
            if applies {
                call.end(
                    LongCallState::Cancelled,
                    clock::now(),
                    self.context.settings.retention,
                );
                call.deliver(clock::now());
            }
            applies
        };
        Ok(self.context.change(id, None, withdraw).await?.is_some())
    }

    /// Notes that a caller receives the outcome of an ended call, so that an equal call is a new one. Call it with no `await` before
    /// the outcome is returned, and before the [`Waiter`] is dropped.
    pub fn deliver(&self, id: LongCallId) {
        self.context.admission().deliver(id);
    }

    /// Lets an ended call expire now, because no caller will read it again.
    pub async fn discard(&self, id: LongCallId) {
        self.context.expire(id).await;
    }
}
