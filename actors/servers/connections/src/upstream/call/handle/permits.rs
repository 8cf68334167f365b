//! The permit of a request: getting it at the gate, losing it to a changed rule, and the cause of a failure.

use std::borrow::Cow;

use troupe_outbound::UpstreamError;
use troupe_policy::{AccessDenied, CallContext, CallGate, CallPermit, CallRefused};
use troupe_protocol::access::ToolAnnotations;
use troupe_protocol::error::Code;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::mcp::ListKind;
use troupe_runtime::{Deadline, boxed};

use super::server::{CallTarget, LIST_TIMEOUT, UpstreamHandle};

impl UpstreamHandle {
    /// The access rules and limits that apply to requests on behalf of callers.
    pub(in crate::upstream) fn gate(&self) -> &CallGate {
        match &self.target {
            CallTarget::Live { connection_pool, .. } => &connection_pool.gate,
            CallTarget::Placed(placed) => placed.gate(),
            CallTarget::Builtin(builtin) => &builtin.gate,
        }
    }

    /// Checks rules and limits; returns the permit for the request.
    pub(super) async fn try_enter(
        &self,
        request: &CallContext<'_>,
        deadline: Deadline,
    ) -> Result<CallPermit, CallRefused> {
        let gate = self.gate();
        let mut permit = if gate.needs_annotations(request) {
            gate.enter(&boxed(|| self.with_annotations(request, deadline)).await)
        } else {
            gate.enter(request)
        }?;
        if permit.is_pending() {
            boxed(|| permit.admitted()).await?;
        }
        Ok(permit)
    }

    /// The request with the annotations of its tool. A tool that the server does not list has none.
    pub(super) async fn with_annotations<'a>(
        &self,
        request: &CallContext<'a>,
        deadline: Deadline,
    ) -> CallContext<'a> {
        let name = request.task_tool.map(Cow::Borrowed).or_else(|| request.name());
        let tools = self.tools(deadline).await.unwrap_or_default();
        let tool = tools
            .iter()
            .find(|tool| name.as_deref() == Some(tool.name.as_str()));
        let annotations = tool.map(|tool| ToolAnnotations::of_tool(&tool.raw));
        CallContext {
            annotations: annotations.unwrap_or_default(),
            ..*request
        }
    }

    /// Resolves when the caller has lost the right to a running request, with the error for the caller.
    pub(super) async fn withdrawn(
        &self,
        request: &CallContext<'_>,
        permit: &mut CallPermit,
        deadline: Deadline,
    ) -> UpstreamError {
        loop {
            permit.may_be_withdrawn().await;
            // Boxed, so that requests do not reserve memory for a rare case.
            let decided = boxed(|| self.decide_again(request, deadline)).await;
            if let Err(AccessDenied {
                rule,
                reason,
                decider,
                ..
            }) = decided
            {
                permit.decided_by(decider);
                permit.withdraw(rule);
                return UpstreamError::Withdrawn {
                    server: request.server.clone(),
                    what: request.subject(),
                    reason,
                };
            }
        }
    }

    pub(in crate::upstream) async fn decide_again(
        &self,
        request: &CallContext<'_>,
        deadline: Deadline,
    ) -> Result<(), AccessDenied> {
        if self.gate().needs_annotations(request) {
            let request = self.with_annotations(request, deadline).await;
            self.gate().check_again(&request)
        } else {
            self.gate().check_again(request)
        }
    }

    /// Notes for the record why a request has failed.
    pub(super) async fn note_failure(
        &self,
        permit: &mut CallPermit,
        reply: &Result<RawReply, UpstreamError>,
        request: &CallContext<'_>,
    ) {
        permit.note_cause(self.cause_of(reply, request.params()).await);
        if reply.is_err() {
            return;
        }
        if request.is_tool_call()
            && let Some((pool, _)) = self.connection()
            && let Some(tool) = request.name()
        {
            pool.note_tool_error(self.name(), &tool);
        }
        if self.lacks_tool(request).await {
            permit.refuse(Code::ToolNotFound);
        }
    }

    /// Whether the request calls a tool that the server does not list. The server's error is then no fault of the server.
    async fn lacks_tool(&self, request: &CallContext<'_>) -> bool {
        if !request.is_tool_call() || self.name().is_builtin() {
            return false;
        }
        let tools = self
            .list_as_given(ListKind::Tools, Deadline::within(LIST_TIMEOUT))
            .await;
        let name = request.name().unwrap_or_default();
        tools.is_ok_and(|tools| tools.iter().all(|tool| tool.name != name))
    }
}
