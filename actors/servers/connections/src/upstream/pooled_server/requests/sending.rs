//! Waits for a connection, and passes a request to its transport.

use super::super::circuit::CallOutcome;
use super::super::{PooledServer, as_login, refusals};
use super::{OutgoingRequest, is_work};
use crate::upstream::failure::TransportFailure;
use crate::upstream::transport::connection::{Connection, TransportCall};
use crate::upstream::transport::dormant::is_recorded;
use crate::upstream::transport::roots::give_roots;
use futures::future::BoxFuture;
use serde_json::value::RawValue;
use std::sync::Arc;
use troupe_outbound::UpstreamError;
use troupe_outbound::caller_name::{self, CallerHeaders};
use troupe_policy::CALLS;
use troupe_protocol::error::Code;
use troupe_protocol::failure::Failure;
use troupe_protocol::jsonrpc::{ErrorObject, RawReply};
use troupe_protocol::mcp::{ListKind, code as mcp_code, method};
use troupe_runtime::boxed;
use troupe_runtime::trace::export::AttributeValue;

impl PooledServer {
    /// Sends a request over the current connection, or over the next one if the server has certainly not received it.
    pub(super) async fn send_on_live_connection(
        self: &Arc<Self>,
        id: u64,
        outgoing: &OutgoingRequest<'_>,
    ) -> (CallOutcome, Result<RawReply, UpstreamError>) {
        let method = outgoing.method;
        let id_as_text = || AttributeValue::Text(id.to_string());
        self.system.traces().annotate("jsonrpc.request.id", id_as_text);
        let mut has_read_tools_again = false;
        loop {
            let can_answer = |connection: &Arc<Connection>| !connection.is_dormant() || is_recorded(method);
            let connection = match self.connection().filter(can_answer) {
                Some(connection) => connection,
                None => match boxed(|| self.ready_for(method, outgoing.deadline)).await {
                    Ok(connection) => {
                        // The timeout does not include the start of the server.
                        self.calls.restart_timeout(id);
                        connection
                    }
                    Err(error) => return (CallOutcome::Nothing, Err(error)),
                },
            };
            if let Some(exposure) = self.exposure_to(&connection, id, method) {
                let what = outgoing.name.unwrap_or(method);
                match boxed(|| self.end_exposure(&connection, exposure, what, outgoing.deadline)).await {
                    Ok(()) => continue,
                    Err(error) => return (CallOutcome::Nothing, Err(error)),
                }
            }
            if outgoing.withholds_roots {
                self.calls
                    .release_early_roots(Some(connection.connection_context.connection));
            } else if let Some(roots) = &self.calls.roots {
                // Boxed: few calls need it, and it would make the future of every call larger.
                let giving: BoxFuture<'_, bool> = Box::pin(give_roots(roots, &connection, &self.calls));
                if !giving.await
                    && !self.calls.can_ask_for_roots(id)
                    && let Some(error) = self.without_roots(outgoing)
                {
                    return (CallOutcome::Nothing, Err(error));
                }
            }
            let mirrors = self.mirrors(&connection, method, outgoing.deadline).await;
            if let Some(error) = self.fault_of_tool(outgoing) {
                return (CallOutcome::Nothing, Err(error));
            }
            let mirrors = mirrors
                .as_ref()
                .zip(outgoing.name)
                .and_then(|(of_tools, tool)| of_tools.get(tool));
            let abandon = AbandonOnDrop {
                connection: Some(&connection),
                id,
            };
            let caller = self.caller_headers(&connection, id, method);
            let adapted = self.adapted_params(&connection, id, outgoing);
            let call = TransportCall {
                caller: caller.as_deref(),
                id,
                method,
                name: outgoing.name,
                params: adapted.as_deref().or(outgoing.params),
                client: outgoing.client,
                wants_progress: outgoing.wants_progress,
                mirrors: mirrors.map(Vec::as_slice),
                timeout: outgoing.timeout,
                deadline: outgoing.deadline,
                trace: self.system.traces().outgoing(),
            };
            let mut at_process = None;
            if connection.is_process() && is_work(method) {
                let params = outgoing.params.map_or("", |params| params.get());
                let may_change = self.may_change_files(outgoing);
                at_process = Some(self.files.begin_call(params, may_change).await);
            }
            let answered = connection.call(&call).await;
            abandon.disarm();
            let answered = refusals::with_refusals(self, &connection, &call, answered);
            if let Some(call) = at_process
                && answered.is_ok()
                && let Some(error) = self.withheld(outgoing, call.secure_writes().await)
            {
                return (CallOutcome::Nothing, Err(error));
            }
            match answered {
                // The server has not executed the call: its tool names other headers than in the last list.
                Ok(RawReply::Error(error))
                    if !has_read_tools_again
                        && method == method::TOOLS_CALL
                        && connection.mirrors_arguments()
                        && is_header_mismatch(&error) =>
                {
                    has_read_tools_again = true;
                    self.lists.forget(ListKind::Tools);
                    // If they cannot be read, the server returns the same error again.
                    let _ = boxed(|| self.list(ListKind::Tools, outgoing.deadline)).await;
                }
                Ok(reply) => {
                    if let Some(answered_over) = &outgoing.answered_over {
                        answered_over.get_or_init(|| Arc::clone(&connection));
                    }
                    return (CallOutcome::Works, Ok(reply));
                }
                Err(TransportFailure::NotSent(_)) if connection.connection_context.is_gone() => {}
                Err(failure) => return boxed(|| self.report_failure(failure, &connection, outgoing)).await,
            }
        }
    }

    /// A task does its work between the requests about it.
    fn may_change_files(&self, outgoing: &OutgoingRequest<'_>) -> bool {
        match outgoing.tool() {
            Some(tool) => !self.lists.is_read_only(tool),
            None => !CALLS.contains(&outgoing.method),
        }
    }

    /// The error in the place of an answer whose writes a failover could lose, or other people could read.
    fn withheld(&self, outgoing: &OutgoingRequest<'_>, secured: Result<(), String>) -> Option<UpstreamError> {
        let what = outgoing.tool().unwrap_or(outgoing.method);
        let Err(reason) = secured else {
            return self.withheld_for_common_files(what);
        };
        let reason = format!("it may have run, but the other nodes do not know of its changes ({reason})");
        Some(UpstreamError::OutcomeUnknown {
            server: self.name.clone(),
            tool: what.to_owned(),
            reason: Failure::described(reason).into(),
        })
    }

    /// What a failure of the transport means for the circuit, and for the caller.
    async fn report_failure(
        self: &Arc<Self>,
        failure: TransportFailure,
        connection: &Connection,
        outgoing: &OutgoingRequest<'_>,
    ) -> (CallOutcome, Result<RawReply, UpstreamError>) {
        let method = outgoing.method;
        if failure.is_unauthorized()
            && self.is_without_account()
            && matches!(method, method::PING | method::DISCOVER)
        {
            // The next attempt to connect finds that only people with accounts are served, which is no outage.
            connection
                .connection_context
                .lost("the server now requires an account");
        }
        let outcome = CallOutcome::of(&failure);
        let error = as_login(self, failure).into_error(&self.name, method);
        let mut error = self.masked(error);
        if let UpstreamError::Died { retryable, .. } = &mut error {
            *retryable = self.is_repeatable(outgoing).await;
        }
        (outcome, Err(error))
    }

    /// The refusal of a window's tool call at a server that lacks its roots, and would work in another folder.
    fn without_roots(&self, outgoing: &OutgoingRequest<'_>) -> Option<UpstreamError> {
        self.connection_key.identity.window()?;
        let tool = outgoing.tool()?;
        Some(UpstreamError::Held {
            server: self.name.clone(),
            what: tool.to_owned(),
            reason: "the server asks for this window's roots (its project folders), which a script or a call in the \
                     background cannot give. Call any tool of this server directly, and then repeat this call"
                .to_owned(),
            code: Code::CallCancelled,
            approval: None,
        })
    }

    /// Why the tool's schema forbids this call over HTTP.
    fn fault_of_tool(&self, outgoing: &OutgoingRequest<'_>) -> Option<UpstreamError> {
        let tool = outgoing.tool()?;
        let fault = self.lists.fault_of(tool)?;
        Some(UpstreamError::Protocol {
            server: self.name.clone(),
            reason: Failure::described(format!("tool {tool} cannot be called over HTTP, because {fault}"))
                .into(),
        })
    }

    /// What the server's headers say about the caller. Lists are shared, so they never depend on a client's headers.
    fn caller_headers(&self, connection: &Connection, id: u64, method: &str) -> Option<Box<CallerHeaders>> {
        let passes = !connection.pass_headers.is_empty() && is_work(method);
        if !passes && !connection.has_caller_placeholder {
            return None;
        }
        let principal = self.calls.principal_of(id)?;
        let pass_headers: &[String] = if passes { &connection.pass_headers } else { &[] };
        let identity = self.gate.caller_identity(&principal);
        Some(Box::new(CallerHeaders::new(identity, &principal, pass_headers)))
    }

    /// The parameters for this server, if they differ from the caller's: without roots, or with the caller for a deployed server.
    fn adapted_params(
        &self,
        connection: &Connection,
        id: u64,
        outgoing: &OutgoingRequest<'_>,
    ) -> Option<Box<RawValue>> {
        let emptied = outgoing.params_without_roots(connection.info.era);
        if !connection.is_deployed {
            return emptied;
        }
        let principal = self.calls.principal_of(id);
        let identity = principal.map(|principal| self.gate.caller_identity(&principal));
        Some(caller_name::params_with_caller(
            emptied.as_deref().or(outgoing.params),
            identity.as_ref(),
        ))
    }
}

/// Whether a server reports that headers named by its tool's schema are missing or have another value (2026-07-28,
/// basic/transports/streamable-http, "Client Behavior").
fn is_header_mismatch(error: &RawValue) -> bool {
    ErrorObject::read(error).is_some_and(|error| error.code == mcp_code::HEADER_MISMATCH)
}

/// Cancels the request at the server when the caller stops waiting: by timeout, cancellation or drop.
struct AbandonOnDrop<'a> {
    connection: Option<&'a Arc<Connection>>,
    id: u64,
}

impl AbandonOnDrop<'_> {
    fn disarm(mut self) {
        self.connection = None;
    }
}

impl Drop for AbandonOnDrop<'_> {
    fn drop(&mut self) {
        if let Some(connection) = self.connection {
            connection.abandon(self.id, "the caller no longer waits for the response");
        }
    }
}
