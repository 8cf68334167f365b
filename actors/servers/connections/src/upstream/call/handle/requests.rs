//! Sending requests and notifications to one server.

use std::sync::Arc;

use serde_json::value::RawValue;
use troupe_outbound::UpstreamError;
use troupe_policy::{CallContext, CallRefused, CallSource};
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::mcp::{ListKind, method};
use troupe_runtime::{Deadline, boxed, boxed_future};

use super::notices::is_with_notice;
use super::server::{CallTarget, UpstreamHandle};
use crate::upstream::in_flight::options::CallOptions;
use crate::upstream::params::{Envelope, Params};
use crate::upstream::pool::UpstreamConnectionPool;
use crate::upstream::pooled_server::PooledServer;
use crate::upstream::transport::http;
use crate::upstream::transport::http::ParamHeaders;

impl UpstreamHandle {
    /// Makes a request. Parameters and reply pass byte for byte, except for the members of `_meta` that belong to one
    /// hop. Requests on behalf of a caller pass the [gate](troupe_policy) and are cancelled when a changed access
    /// rule denies them. A long call continues when the future is dropped.
    ///
    /// # Errors
    /// [`UpstreamError`]. A JSON-RPC error of the server is a reply.
    pub async fn request(
        &self,
        method: &str,
        params: Option<Box<RawValue>>,
        options: CallOptions,
    ) -> Result<RawReply, UpstreamError> {
        self.request_with(method, params.map(Params::from), options).await
    }

    /// As [`Self::request`], for parameters whose envelope is read already.
    ///
    /// # Errors
    /// As [`Self::request`].
    #[boxed_future]
    pub async fn request_with(
        &self,
        method: &str,
        params: Option<Params>,
        mut options: CallOptions,
    ) -> Result<RawReply, UpstreamError> {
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
            boxed(|| self.request_long(params, options, answer_within)).await?
        } else if self.gate().is_guarded() {
            options.long_call = None;
            // Boxed, so that requests on nodes without guards do not reserve memory for this future.
            boxed(|| self.request_guarded(method, params, options, None)).await?
        } else {
            options.long_call = None;
            self.request_directly(method, envelope, options).await?
        };
        match tool {
            Some(tool) if is_with_notice(&reply) => {
                Ok(boxed(|| self.with_structured_notice(&tool, reply, is_notice_declared)).await)
            }
            _ => Ok(reply),
        }
    }

    pub(super) async fn request_directly(
        &self,
        method: &str,
        envelope: Envelope<'_>,
        mut options: CallOptions,
    ) -> Result<RawReply, UpstreamError> {
        let principal = if self.gate().is_open() {
            None
        } else {
            options.principal.clone()
        };
        let Some(principal) = principal else {
            return self.forward(method, envelope, options).await;
        };
        // Moved, not cloned: only the gate reads them.
        let source = std::mem::take(&mut options.source);
        let task_tool = options.task_tool.take();
        let deadline = options.deadline;
        let request = CallContext {
            task_tool: task_tool.as_deref(),
            began: options.began,
            ..CallContext::with_envelope(&source, &principal, self.name(), method, envelope)
        };
        let entered = self.try_enter(&request, deadline).await;
        let refused = |refused: CallRefused| refused.into_error(request.server, request.subject());
        let mut permit = entered.map_err(refused)?;
        let reply = tokio::select! {
            biased;
            reply = self.forward(method, envelope, options) => reply,
            withdrawn = self.withdrawn(&request, &mut permit, deadline) => Err(withdrawn),
        };
        self.finish(permit, &reply, &request).await;
        reply
    }

    pub(super) async fn forward(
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
                pooled_server.request_filtered(method, envelope, options).await
            }
            CallTarget::Live {
                connection_pool,
                pooled_server,
                ..
            } => boxed(|| request_dedicated(connection_pool, pooled_server, method, envelope, options)).await,
            CallTarget::Placed(placed) => {
                placed.for_account_owner(boxed(|| placed.request(method, envelope, options)).await)
            }
            CallTarget::Builtin(builtin) => {
                boxed(|| builtin.request(method, envelope.params, &options)).await
            }
        }
    }

    /// Checks that the headers of a modern client's tool call match the arguments.
    ///
    /// Which header does not match. Calls of unknown tools are not checked.
    pub async fn check_params(
        &self,
        params: Option<&RawValue>,
        given: &ParamHeaders,
        deadline: Deadline,
    ) -> Result<(), String> {
        match &self.target {
            CallTarget::Live { pooled_server, .. } => {
                pooled_server.check_params(params, given, deadline).await
            }
            CallTarget::Placed(placed) => {
                let tools = boxed(|| placed.list(ListKind::Tools, deadline)).await;
                // If the list cannot be read, the server itself reports the error.
                tools.map_or(Ok(()), |tools| http::check_call(&tools, params, given))
            }
            CallTarget::Builtin(_) => Ok(()),
        }
    }

    /// Sends a notification.
    ///
    /// # Errors
    /// [`UpstreamError`] if the notification could not be sent.
    #[boxed_future]
    pub async fn notify(
        &self,
        method: &str,
        params: Option<Box<RawValue>>,
        deadline: Deadline,
    ) -> Result<(), UpstreamError> {
        match &self.target {
            CallTarget::Live { pooled_server, .. } => {
                pooled_server.notify(method, params.as_deref(), deadline).await
            }
            CallTarget::Placed(placed) => placed.notify(method, params.as_deref(), deadline).await,
            CallTarget::Builtin(_) => Ok(()),
        }
    }
}

/// Makes a request over a dedicated connection. If that connection was closed as idle a moment ago, the request uses
/// a new one.
async fn request_dedicated(
    connection_pool: &UpstreamConnectionPool,
    pooled_server: &Arc<PooledServer>,
    method: &str,
    envelope: Envelope<'_>,
    options: CallOptions,
) -> Result<RawReply, UpstreamError> {
    match pooled_server
        .request_filtered(method, envelope, options.clone())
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
            pooled_server.request_filtered(method, envelope, options).await
        }
        reply => reply,
    }
}
