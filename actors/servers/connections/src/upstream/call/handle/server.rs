//! The handle of one server.

use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;

use serde_json::value::RawValue;
use troupe_outbound::UpstreamError;
use troupe_policy::{CallContext, CallGate, CallPermit, CallRefused, CallSource, Denial, is_server_error};
use troupe_protocol::access::ToolAnnotations;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::jsonrpc::{ErrorObject, RawReply, edit};
use troupe_protocol::mcp::{
    Descriptor, Era, ListKind, PromptDescriptor, ResourceDescriptor, ToolDescriptor, method,
};
use troupe_protocol::server::{ServerName, Transport};
use troupe_protocol::upstream::UpstreamInfo;
use troupe_runtime::{Deadline, OpaqueArc, boxed, boxed_future};

use super::notices::is_with_notice;
use crate::upstream::call::connection_key::ConnectionKey;
use crate::upstream::call::connection_pool::UpstreamConnectionPool;
use crate::upstream::call::handle::guarded::GuardedRequests;
use crate::upstream::call::pooled_server::PooledServer;
use crate::upstream::long::caller::LongRequests;
use crate::upstream::messages::CallOptions;
use crate::upstream::params::{Envelope, Params};
use crate::upstream::placed::PlacedServer;
use crate::upstream::transport::builtin::BuiltinConnection;
use crate::upstream::transport::http::{self, ParamHeaders};

/// How long a server's error or a notice waits for the list of the server's tools, which is usually cached.
pub(super) const LIST_TIMEOUT: Duration = Duration::from_secs(1);

/// Handle of one server, valid across restarts of the server. Cheap to clone.
#[derive(Clone)]
pub struct UpstreamHandle {
    pub(in crate::upstream) target: CallTarget,
}

#[derive(Clone)]
pub(in crate::upstream) enum CallTarget {
    Live {
        connection_pool: OpaqueArc<UpstreamConnectionPool>,
        pooled_server: Arc<PooledServer>,
        /// The server's information when the handle was created.
        info: Arc<UpstreamInfo>,
    },
    /// A server that runs on one node of the cluster: this one or another.
    Placed(PlacedServer),
    Builtin(Arc<BuiltinConnection>),
}

/// Error of a server that Troupe itself implements.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{detail}")]
pub struct OwnProblem {
    pub code: Code,
    /// What is wrong with the request and what is expected.
    pub detail: String,
}

impl Coded for OwnProblem {
    fn code(&self) -> Code {
        self.code
    }
}

impl std::fmt::Debug for UpstreamHandle {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "UpstreamHandle({})", self.name())
    }
}

impl UpstreamHandle {
    pub fn name(&self) -> &ServerName {
        match &self.target {
            CallTarget::Live { pooled_server, .. } => &pooled_server.name,
            CallTarget::Placed(placed) => placed.name(),
            CallTarget::Builtin(builtin) => builtin.calls.server(),
        }
    }

    /// Who uses the connection of this handle.
    pub(in crate::upstream) fn connection_key(&self) -> &ConnectionKey {
        static OF_BUILTIN: ConnectionKey = ConnectionKey::SHARED;
        match &self.target {
            CallTarget::Live { pooled_server, .. } => &pooled_server.connection_key,
            CallTarget::Placed(placed) => placed.connection_key(),
            CallTarget::Builtin(_) => &OF_BUILTIN,
        }
    }

    /// The server's information from its last start.
    pub fn info(&self) -> Arc<UpstreamInfo> {
        match &self.target {
            CallTarget::Live {
                pooled_server, info, ..
            } => pooled_server
                .handshake
                .info
                .load_full()
                .unwrap_or_else(|| Arc::clone(info)),
            CallTarget::Placed(placed) => placed.info(),
            CallTarget::Builtin(builtin) => builtin.server.info(),
        }
    }

    /// The protocol generation in [`Self::info`], without changing the reference count that all callers share.
    pub fn era(&self) -> Era {
        match &self.target {
            CallTarget::Live {
                pooled_server, info, ..
            } => {
                let known = pooled_server.handshake.info.load();
                known.as_ref().map_or(info.era, |known| known.era)
            }
            CallTarget::Placed(_) | CallTarget::Builtin(_) => self.info().era,
        }
    }

    /// The transport detected at the server's address, if it differs from the registered one.
    pub fn other_transport(&self) -> Option<&'static str> {
        let CallTarget::Live { pooled_server, .. } = &self.target else {
            return None;
        };
        let is_registered = matches!(*pooled_server.config.transport.lock(), Transport::Sse { .. });
        let connection = pooled_server.connection();
        let is_sse = connection.is_some_and(|connection| connection.is_sse());
        (is_sse && !is_registered).then_some("sse")
    }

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
        let reply = if let Some(answer_within) = self.long().answer_within(method, envelope) {
            boxed(|| self.long().request_long(params, options, answer_within)).await?
        } else if self.gate().is_guarded() {
            options.long_call = None;
            // Boxed, so that requests on nodes without guards do not reserve memory for this future.
            boxed(|| self.guarded().request_guarded(method, params, options, None)).await?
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

    /// Records the end of a request.
    pub(super) async fn finish(
        &self,
        mut permit: CallPermit,
        reply: &Result<RawReply, UpstreamError>,
        request: &CallContext<'_>,
    ) {
        if reply.as_ref().map_or(true, is_server_error) {
            permit.note_cause(boxed(|| self.cause_of(reply, request.params())).await);
            if reply.is_ok() && boxed(|| self.lacks_tool(request)).await {
                permit.refuse(Code::ToolNotFound);
            }
        }
        permit.finish(reply);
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

    pub(super) async fn forward(
        &self,
        method: &str,
        envelope: Envelope<'_>,
        options: CallOptions,
    ) -> Result<RawReply, UpstreamError> {
        let open_long_calls = self.long().open_long_calls(method, &options);
        if !open_long_calls.is_empty() {
            boxed(|| self.long().note_change(envelope, open_long_calls)).await;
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
            if let Err(Denial {
                rule,
                reason,
                decider,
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
    ) -> Result<(), Denial> {
        if self.gate().needs_annotations(request) {
            let request = self.with_annotations(request, deadline).await;
            self.gate().check_again(&request)
        } else {
            self.gate().check_again(request)
        }
    }

    /// The access rules and limits that apply to requests on behalf of callers.
    pub(in crate::upstream) fn gate(&self) -> &CallGate {
        match &self.target {
            CallTarget::Live { connection_pool, .. } => &connection_pool.gate,
            CallTarget::Placed(placed) => placed.gate(),
            CallTarget::Builtin(builtin) => &builtin.gate,
        }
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

    /// Reads an error as a problem with a stable code. Only servers that Troupe itself implements have such errors:
    /// built-in servers, and services described by OpenAPI or gRPC.
    pub fn own_problem(&self, error: &RawValue) -> Option<OwnProblem> {
        let is_own = match &self.target {
            CallTarget::Builtin(_) => true,
            CallTarget::Live { pooled_server, .. } => pooled_server.config.is_described(),
            CallTarget::Placed(placed) => placed.is_described(),
        };
        if !is_own {
            return None;
        }
        let error = ErrorObject::read(error)?;
        let code = edit::string_member(error.data.as_deref()?, "code")?;
        Some(OwnProblem {
            code: code.parse().ok()?,
            detail: error.message,
        })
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

    /// The server's list of this kind, as [guards](troupe_policy::guards) show it. Cached until the server announces a change.
    ///
    /// # Errors
    /// [`UpstreamError`].
    #[boxed_future]
    pub async fn list(
        &self,
        kind: ListKind,
        deadline: Deadline,
    ) -> Result<Arc<Vec<Descriptor>>, UpstreamError> {
        let things = self.list_as_given(kind, deadline).await?;
        match self.gate().guards() {
            Some(guards) => Ok(guards.shown_list(self.name(), kind, things)),
            None => Ok(things),
        }
    }

    /// The list with unchanged entries.
    ///
    /// # Errors
    /// [`UpstreamError`].
    pub async fn list_as_given(
        &self,
        kind: ListKind,
        deadline: Deadline,
    ) -> Result<Arc<Vec<Descriptor>>, UpstreamError> {
        match &self.target {
            CallTarget::Live { pooled_server, .. } => pooled_server.list(kind, deadline).await,
            CallTarget::Placed(placed) => placed.list(kind, deadline).await,
            CallTarget::Builtin(builtin) if kind == ListKind::Tools => Ok(builtin.server.tools()),
            CallTarget::Builtin(_) => Ok(Arc::default()),
        }
    }

    /// The server's tools.
    ///
    /// # Errors
    /// [`UpstreamError`].
    pub async fn tools(&self, deadline: Deadline) -> Result<Arc<Vec<ToolDescriptor>>, UpstreamError> {
        self.list(ListKind::Tools, deadline).await
    }

    /// The server's resources.
    ///
    /// # Errors
    /// [`UpstreamError`].
    pub async fn resources(&self, deadline: Deadline) -> Result<Arc<Vec<ResourceDescriptor>>, UpstreamError> {
        self.list(ListKind::Resources, deadline).await
    }

    /// The server's prompts.
    ///
    /// # Errors
    /// [`UpstreamError`].
    pub async fn prompts(&self, deadline: Deadline) -> Result<Arc<Vec<PromptDescriptor>>, UpstreamError> {
        self.list(ListKind::Prompts, deadline).await
    }

    /// Whether this is the connection of an account.
    pub fn is_of_account(&self) -> bool {
        match &self.target {
            CallTarget::Placed(placed) => placed.is_of_account(),
            CallTarget::Live { .. } | CallTarget::Builtin(_) => false,
        }
    }

    /// `None` for a built-in server.
    pub(in crate::upstream) fn connection(
        &self,
    ) -> Option<(&OpaqueArc<UpstreamConnectionPool>, &ConnectionKey)> {
        match &self.target {
            CallTarget::Live {
                connection_pool,
                pooled_server,
                ..
            } => Some((connection_pool, &pooled_server.connection_key)),
            CallTarget::Placed(placed) => Some((placed.connection_pool(), placed.connection_key())),
            CallTarget::Builtin(_) => None,
        }
    }

    pub(crate) fn guarded(&self) -> GuardedRequests<'_> {
        GuardedRequests { upstream: self }
    }

    pub(crate) fn long(&self) -> LongRequests<'_> {
        LongRequests { upstream: self }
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
