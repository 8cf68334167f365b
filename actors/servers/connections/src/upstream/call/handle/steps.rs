//! The steps of a request, from where all ways in meet: check, enter, send, check the result, record.
//!
//! The request is already routed, because a handle stands for one connection. What is rare branches off in a boxed future, so that other
//! requests reserve no memory for it: a long call (`long`), guards (`guarded`), an approval (`approval`), another node (`placed`). A
//! request that does not enter is recorded by the step that refuses it.
//!
//! A call touches the disk only in these cases:
//! - It is a long call, or makes the result of one out of date.
//! - It concerns a rule with `after`.
//! - It is a client's first call of the day in a session at a URL.
//! - It is the first call of the day of a window or MCP session at a process that may keep state.

use std::sync::Arc;

use futures::future::BoxFuture;
use serde_json::value::RawValue;
use troupe_outbound::UpstreamError;
use troupe_policy::{CallContext, CallSource, is_server_error};
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::mcp::method;
use troupe_runtime::boxed;

use super::approval::NotEntered;
use super::guarded::GuardOutcome;
use super::notices::is_with_notice;
use super::server::{CallTarget, UpstreamHandle};
use crate::upstream::in_flight::options::CallOptions;
use crate::upstream::long::LongCallRunner;
use crate::upstream::params::{Envelope, Params};
use crate::upstream::pool::UpstreamConnectionPool;
use crate::upstream::pooled_server::PooledServer;

impl UpstreamHandle {
    /// As [`Self::call`], for parameters whose envelope is not read yet.
    ///
    /// # Errors
    /// As [`Self::call`].
    pub async fn request(
        &self,
        method: &str,
        params: Option<Box<RawValue>>,
        options: CallOptions,
    ) -> Result<RawReply, UpstreamError> {
        self.call(method, params.map(Params::from), options).await
    }

    /// Makes a request. Parameters and reply pass byte for byte, except for the members of `_meta` that belong to one
    /// hop. Requests on behalf of a caller pass the [gate](troupe_policy) and are cancelled when a changed access
    /// rule denies them. A long call continues when the future is dropped.
    ///
    /// # Errors
    /// [`UpstreamError`]. A JSON-RPC error of the server is a reply.
    pub fn call<'a>(
        &'a self,
        method: &'a str,
        params: Option<Params>,
        mut options: CallOptions,
    ) -> BoxFuture<'a, Result<RawReply, UpstreamError>> {
        // Not `#[boxed_future]`, which would copy the whole future into its box.
        boxed(|| async move {
            let envelope = Envelope::of(params.as_ref());
            let is_for_client = matches!(
                options.source,
                CallSource::Mcp | CallSource::Server | CallSource::Virtual(_)
            );
            let is_notice_declared = options.is_notice_declared;
            let mut tool = None;
            if is_for_client && method == method::TOOLS_CALL {
                tool = envelope.subject(method);
            }
            let reply = if let Some(answer_within) = self.answer_within(method, envelope) {
                // Its runner takes the steps, on the server's node.
                boxed(|| self.request_long(params, options, answer_within)).await?
            } else {
                options.long_call = None;
                self.take_steps(method, params, options, None).await?
            };
            match tool {
                Some(tool) if is_with_notice(&reply) => {
                    Ok(boxed(|| self.with_structured_notice(&tool, reply, is_notice_declared)).await)
                }
                _ => Ok(reply),
            }
        })
    }

    /// Takes a request through the steps. The runner of a long call passes itself as `runner`.
    pub(in crate::upstream) async fn take_steps(
        &self,
        method: &str,
        mut params: Option<Params>,
        mut options: CallOptions,
        runner: Option<&LongCallRunner>,
    ) -> Result<RawReply, UpstreamError> {
        let gate = self.gate();
        let principal = match &options.principal {
            Some(principal) if !gate.is_open() => Arc::clone(principal),
            // Troupe's own requests, such as health checks, have no caller to check or record.
            _ => return self.send(method, Envelope::of(params.as_ref()), options).await,
        };
        // Moved, not cloned: only the gate and the guards read them.
        let source = std::mem::take(&mut options.source);
        let task_tool = options.task_tool.take();
        let deadline = options.deadline;
        let mut request = CallContext {
            task_tool: task_tool.as_deref(),
            began: options.began,
            ..CallContext::new(&source, &principal, self.name(), method, None)
        };

        // Check: guards see what rules and limits would permit. Later steps see the parameters as guards have changed them.
        let mut guarded = None;
        if runner.is_some() || gate.is_guarded() {
            match boxed(|| self.guard_request(&request, &mut params, deadline)).await? {
                GuardOutcome::Passed(state) => guarded = Some(state),
                GuardOutcome::Answered(reply) => return Ok(reply),
            }
        }
        request.envelope = Envelope::of(params.as_ref());

        // Enter: rules, approvals and limits.
        let mut permit = match &mut guarded {
            None => match self.try_enter(&request, deadline).await {
                Ok(permit) => permit,
                Err(refused) => return Err(refused.into_error(request.server, request.subject())),
            },
            Some(state) => match boxed(|| self.enter_guarded(&request, state, &options, runner)).await {
                Ok(permit) => permit,
                Err(NotEntered::Refused(error)) => return Err(error),
                Err(NotEntered::Answered(result)) => return Ok(RawReply::Result(result)),
            },
        };

        // Send, for as long as the caller has the right to it.
        let mut noted = Ok(());
        if guarded.is_some() {
            noted = boxed(|| self.note_before_sending(&request, &mut permit, runner)).await;
        }
        let mut reply = match noted {
            Ok(()) => tokio::select! {
                biased;
                reply = async {
                    if guarded.is_some() {
                        return boxed(|| self.send_guarded(&request, options, runner)).await;
                    }
                    self.send(method, request.envelope, options).await
                } => reply,
                withdrawn = self.withdrawn(&request, &mut permit, deadline) => Err(withdrawn),
            },
            Err(error) => Err(error),
        };

        // Check the result.
        if let Some(state) = &mut guarded {
            reply = boxed(|| self.guard_reply(&request, state, reply, &mut permit, runner)).await;
        }

        // Record.
        if reply.as_ref().map_or(true, is_server_error) {
            boxed(|| self.note_failure(&mut permit, &reply, &request)).await;
        }
        permit.finish(&reply);
        match guarded.and_then(|state| state.checked.notice) {
            Some(notice) => reply.map(|reply| notice.add_to(reply)),
            None => reply,
        }
    }

    /// Passes a request to the server's connection, wherever that is.
    pub(super) async fn send(
        &self,
        method: &str,
        envelope: Envelope<'_>,
        options: CallOptions,
    ) -> Result<RawReply, UpstreamError> {
        let open_long_calls = self.open_long_calls(method, &options);
        if !open_long_calls.is_empty() {
            boxed(|| self.note_change(envelope, open_long_calls)).await;
        }
        match &self.target {
            CallTarget::Live { pooled_server, .. } if pooled_server.connection_key.is_shared() => {
                pooled_server.request_for_client(method, envelope, options).await
            }
            CallTarget::Live {
                connection_pool,
                pooled_server,
                ..
            } => boxed(|| send_dedicated(connection_pool, pooled_server, method, envelope, options)).await,
            CallTarget::Placed(placed) => {
                placed.for_account_owner(boxed(|| placed.request(method, envelope, options)).await)
            }
            CallTarget::Builtin(builtin) => {
                boxed(|| builtin.request(method, envelope.params, &options)).await
            }
        }
    }
}

/// Makes a request over a dedicated connection. If that connection was closed as idle a moment ago, the request uses
/// a new one.
async fn send_dedicated(
    connection_pool: &UpstreamConnectionPool,
    pooled_server: &Arc<PooledServer>,
    method: &str,
    envelope: Envelope<'_>,
    options: CallOptions,
) -> Result<RawReply, UpstreamError> {
    match pooled_server
        .request_for_client(method, envelope, options.clone())
        .await
    {
        // A connection that is about to close rejects new requests.
        Err(UpstreamError::Stopped(_)) if pooled_server.phase.is_moving() => {
            let pooled_server = connection_pool
                .server_for(
                    &pooled_server.name,
                    &pooled_server.connection_key,
                    options.connect_deadline(),
                )
                .await?;
            pooled_server.request_for_client(method, envelope, options).await
        }
        reply => reply,
    }
}
