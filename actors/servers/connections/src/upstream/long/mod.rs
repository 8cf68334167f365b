//! Long calls: tool calls that continue without their caller, because the tool has `answer_within`.
//!
//! The caller begins or joins a [record](troupe_policy::stored_results), and has a runner claim it: the node that holds the server, or for a
//! server that is not placed, its own. The runner makes the ordinary request in a task of its own. Only notifications and questions pass
//! from it to the caller; every caller takes the outcome from the record.
//!
//! An equal call is a new one only while the first caller waits, after the outcome was delivered, was discarded or has expired, or if
//! the tool is read-only and its result is out of date. Such a result is never a plain success. The call's end is written after a second
//! node has the result, if one takes it in time.
//!
//! # Layout
//! - here: reading, listing and cancelling
//! - `caller`: the request that waits; `order`: what a runner needs to know; `runner`: the call itself, and the actor with its task
//! - `changes`: calls that make a result out of date; `questions`: those that the server asks after the first caller has left

pub(crate) mod caller;
mod changes;
mod order;
mod questions;
mod runner;

use std::time::Duration;

use troupe_outbound::UpstreamError;
use troupe_policy::CallContext;
use troupe_policy::stored_results::{LongCallOutcome, LongCallRecord, ResultsError, ResultsHandle};
use troupe_protocol::access::Principal;
use troupe_protocol::error::Code;
use troupe_protocol::long_call::{LongCall, LongCallId};
use troupe_protocol::mcp::method;
use troupe_protocol::server::ServerName;
use troupe_runtime::{Deadline, boxed_future};

use crate::upstream::call::handle::UpstreamsHandle;
use crate::upstream::connection_key::OnBehalfOf;

pub(super) use runner::{LongCallRunner, LongCallRunners, run_here};

/// The timeout of a long call whose server and tool have none.
pub(super) const TIMEOUT: Duration = Duration::from_secs(3_600);
/// Timeout for reading an outcome, or for checking the rights of its reader.
const READ_TIMEOUT: Duration = Duration::from_secs(30);

impl UpstreamsHandle {
    /// The time after which a call of this tool is answered early; `None` if its calls are not long calls.
    pub fn answer_within(&self, server: &ServerName, tool: &str) -> Option<Duration> {
        let servers = &self.connection_pool.servers;
        servers.answer_within(server, &|| Some(tool.to_owned()))
    }

    /// Whether this node has the record of a long call.
    pub fn has_long_call(&self, id: LongCallId) -> bool {
        self.gate()
            .stored_results()
            .is_some_and(|results| results.contains(id))
    }

    /// [Looks at](Self::look_at_long_call) a long call, and [delivers](Self::deliver_long_call) a returned outcome.
    ///
    /// # Errors
    /// As for looking.
    #[boxed_future]
    pub async fn long_call(
        &self,
        id: LongCallId,
        principal: &Principal,
        wait: Deadline,
    ) -> Result<(LongCall, Option<LongCallOutcome>), UpstreamError> {
        let (mut call, outcome) = self.look_at_long_call(id, principal, wait).await?;
        if outcome.is_some() {
            self.deliver_long_call(id);
            call.is_delivered = true;
        }
        Ok((call, outcome))
    }

    /// Notes that a client receives the outcome as the call's result, or that the caller discards it. An equal call then runs again.
    pub fn deliver_long_call(&self, id: LongCallId) {
        if let Some(results) = self.gate().stored_results() {
            results.deliver(id);
        }
    }

    /// The notice for a principal who reads the result of this long call now, if that result may be out of date. Ask before the delivery.
    #[boxed_future]
    pub async fn outdated_notice(&self, id: LongCallId, principal: &Principal) -> Option<String> {
        let results = self
            .gate()
            .stored_results()
            .filter(|results| results.contains(id))?;
        let call = results.get(id, Some(principal)).await.ok()?;
        let ended_at = call.shown().ended_at?;
        if !caller::has_or_awaits_reply(&call) || !results.may_be_outdated(id).await {
            return None;
        }
        let began_at = call.began_at;
        Some(format!(
            "This is the result of the call that began at {began_at} and ended at {ended_at}. It may be out of date, and may \
             not reflect changes made after that call began."
        ))
    }

    /// Waits until a long call of this principal has ended, at most until `wait`. An equal call still joins it afterwards.
    ///
    /// # Errors
    /// If the call does not exist or is another caller's, the principal may no longer call the tool, or the outcome cannot be read.
    #[boxed_future]
    pub async fn look_at_long_call(
        &self,
        id: LongCallId,
        principal: &Principal,
        wait: Deadline,
    ) -> Result<(LongCall, Option<LongCallOutcome>), UpstreamError> {
        let results = self.retention(id)?;
        let mut call = results.get(id, Some(principal)).await?;
        if let Ok(ended) =
            tokio::time::timeout_at(wait.instant(), results.wait(id, LongCallRecord::has_ended)).await
        {
            call = ended?;
        }
        let is_removed = self.is_of_removed_server(&call);
        if !is_removed {
            self.check_reader(&call, principal).await?;
        }
        let shown = self.show_long_call(results, &call, principal).await;
        if !call.has_ended() {
            return Ok((shown, None));
        }
        let mut outcome = results.outcome(id, Deadline::within(READ_TIMEOUT)).await?;
        if is_removed && outcome.reply.is_ok() {
            outcome.reply = Err(UpstreamError::Withheld {
                server: call.server,
                what: call.tool,
                reason: "the server was removed after the call".to_owned(),
                code: Code::ServerNotFound,
            });
        }
        Ok((shown, Some(outcome)))
    }

    /// The long calls that have not ended or whose outcome is not delivered: of this principal, or of all callers.
    ///
    /// # Errors
    /// If the store cannot read them.
    #[boxed_future]
    pub async fn long_calls(&self, of: Option<&Principal>) -> Result<Vec<LongCall>, UpstreamError> {
        let Some(results) = self.gate().stored_results() else {
            return Ok(Vec::new());
        };
        let calls = results.list(of)?;
        Ok(self.show_long_calls(results, &calls, of).await)
    }

    /// Each call as the API shows it. A principal sees the progress only of tools that it may still call.
    async fn show_long_calls(
        &self,
        results: &ResultsHandle,
        calls: &[LongCallRecord],
        of: Option<&Principal>,
    ) -> Vec<LongCall> {
        let mut progress = results.progress(calls).await;
        let mut all = Vec::new();
        for call in calls {
            let mut shown = call.shown();
            shown.progress = progress.remove(&call.id);
            if let Some(principal) = of
                && shown.progress.is_some()
                && (self.is_of_removed_server(call) || self.check_reader(call, principal).await.is_err())
            {
                shown.progress = None;
            }
            all.push(shown);
        }
        all
    }

    async fn show_long_call(
        &self,
        results: &ResultsHandle,
        call: &LongCallRecord,
        principal: &Principal,
    ) -> LongCall {
        let calls = std::slice::from_ref(call);
        self.show_long_calls(results, calls, Some(principal))
            .await
            .remove(0)
    }

    /// Cancels a long call, unless it has ended, and withdraws its request for approval. `None` stands for an operator.
    ///
    /// # Errors
    /// If the call does not exist or is another caller's, or the cluster does not take the write.
    #[boxed_future]
    pub async fn cancel_long_call(
        &self,
        id: LongCallId,
        of: Option<&Principal>,
    ) -> Result<LongCall, UpstreamError> {
        let results = self.retention(id)?;
        let approval = results.get(id, of).await?.approval();
        let cancelled = results.cancel(id, of).await?;
        if let Some((approvals, approval)) = self.gate().asking().zip(approval)
            && let Err(error) = approvals.withdraw(approval).await
        {
            tracing::warn!(%approval, %error, "cannot withdraw the approval request of a cancelled call");
        }
        Ok(cancelled.shown())
    }

    fn retention(&self, id: LongCallId) -> Result<&ResultsHandle, UpstreamError> {
        self.gate()
            .stored_results()
            .ok_or_else(|| ResultsError::NotFound(id).into())
    }

    /// The access rules of a removed server are gone, and those of a new one with its name do not count.
    fn is_of_removed_server(&self, call: &LongCallRecord) -> bool {
        self.connection_pool.servers.registered_at(&call.server) != call.server_registered_at
    }

    /// Checks that the principal may still call the tool, and marks it as a reader.
    async fn check_reader(&self, call: &LongCallRecord, principal: &Principal) -> Result<(), UpstreamError> {
        let source = self.source();
        let request = CallContext {
            task_tool: Some(&call.tool),
            ..CallContext::new(&source, principal, &call.server, method::TASKS_RESULT, None)
        };
        let decided = if self.gate().needs_annotations(&request) {
            let on_behalf_of = OnBehalfOf::principal(principal);
            let deadline = Deadline::within(READ_TIMEOUT);
            let upstream = self.get_for(&call.server, &on_behalf_of, deadline).await?;
            upstream.decide_again(&request, deadline).await
        } else {
            self.gate().check_again(&request)
        };
        decided.map_err(|denial| {
            if !call.may_be_sent() {
                return denied(&request, denial.reason);
            }
            UpstreamError::Withheld {
                server: call.server.clone(),
                what: call.tool.clone(),
                reason: denial.reason,
                code: Code::AccessDenied,
            }
        })?;
        if call.may_be_sent() {
            self.gate().mark_result(&request).await?;
        }
        Ok(())
    }
}

fn denied(request: &CallContext<'_>, reason: String) -> UpstreamError {
    UpstreamError::Denied {
        server: request.server.clone(),
        what: request.subject(),
        reason,
    }
}
