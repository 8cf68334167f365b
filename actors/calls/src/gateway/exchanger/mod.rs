//! One request to a server, and what the server wants of the client before it answers.
//!
//! | client | server | what the server wants |
//! |---|---|---|
//! | modern | modern | is its answer, and passes as it is |
//! | legacy | modern | is asked of the client on the call's stream; then the request is made again ([`super::input`]) |
//! | legacy | legacy | is asked of the client on the call's stream, while the server waits |
//! | modern | legacy | is the answer to the client, while the server waits and the call is parked ([`crate::suspended`]) |
//!
//! # Layout
//! - [`arguments`]: texts read by a tool's schema; [`modern_tasks`]: tasks of modern servers for legacy clients
//! - [`newer_era`]: requests that a process cannot serve in its era; [`questions`]: the last three rows of the table

mod arguments;
mod modern_tasks;
pub(super) mod newer_era;
mod questions;

use std::borrow::Cow;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use serde_json::value::RawValue;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use troupe_connections::upstream::UpstreamsHandle;
use troupe_connections::upstream::{CallTimeout, CallerId, Envelope, OnBehalfOf, Params, UpstreamHandle};
use troupe_policy::CallContext;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::mcp::extensions;
use troupe_protocol::mcp::{Era, Profile, method};
use troupe_protocol::server::ServerName;
use troupe_registry::RegistryHandle;
use troupe_runtime::OpaqueArc;
use troupe_runtime::boxed;

use super::connector::ServerConnector;
use super::exchange::{Exchange, profile_of, source_of};
use super::long_calls::LongCallReader;
use super::refusal::GatewayRefusal;
use super::script::ScriptHosts;
use super::tasks::TaskTracker;
use super::tasks::of_legacy::LegacyTasks;
use super::{ClientRequest, McpClient, account_link, tasks, url_elicitation};
use crate::endpoint::McpEndpoint;
use crate::sessions::messages::SessionsHandle;
use crate::sessions::session::Session;
use crate::suspended::ParkingHandle;

/// Notifications of a call that wait for its client; further ones are dropped.
pub(super) const NOTIFICATIONS_WAITING_MAX: usize = 1_024;

fn caller_id(client: &McpClient, session: Option<&Session>) -> CallerId {
    match session {
        // A window outlasts its sessions.
        Some(session) if client.principal.window.is_none() => CallerId::of_session(session.id.as_str()),
        _ => CallerId::of_principal(&client.principal),
    }
}

/// Makes a request at a connected server, between any two eras.
pub(super) struct RequestExchanger {
    pub upstreams: UpstreamsHandle,
    pub registry: RegistryHandle,
    pub sessions: SessionsHandle,
    pub parking: ParkingHandle,
    pub connector: OpaqueArc<ServerConnector>,
    pub long_calls: OpaqueArc<LongCallReader>,
    pub task_tracker: OpaqueArc<TaskTracker>,
    pub legacy_tasks: OpaqueArc<LegacyTasks>,
    pub scripts: OpaqueArc<ScriptHosts>,
}

impl RequestExchanger {
    /// Makes a request that arrived at `began`, and has the client give what the server wants for it. A `timeout` replaces that
    /// of the server. Also returns the era of the reply.
    pub(super) async fn exchange(
        &self,
        server: &ServerName,
        mut upstream: UpstreamHandle,
        mut request: ClientRequest,
        timeout: Option<Duration>,
        began: Instant,
    ) -> Result<(Era, RawReply), GatewayRefusal> {
        let remedy = self.era_remedy(&upstream, &request);
        if request.method == method::TOOLS_CALL && self.owns_schemas(server) {
            boxed(|| self.read_texts(&upstream, &mut request.params)).await;
        }
        let script = self.scripts.script_host(server, &request);
        let is_long = self.long_calls.answers_early(server, &request);
        let timeout = self.timeout_of(server, &request, timeout);
        let is_notice_declared = request.is_notice_declared();
        let window_profile = request.window_profile();
        let ClientRequest {
            endpoint,
            client,
            method,
            mut params,
            notifications,
            session,
            param_headers,
            in_script,
            disconnected,
        } = request;
        if let Some(given) = param_headers {
            let checked = upstream.check_params(params.as_deref(), &given, self.connector.deadline(server));
            checked.await.map_err(GatewayRefusal::HeaderMismatch)?;
        }
        let tracker = &self.task_tracker;
        if method.starts_with("tasks/") {
            boxed(|| tracker.learn_of_task(server, &client, params.as_deref())).await;
        }
        if upstream.is_of_account() {
            params = account_link::without_response(params.map(Params::into_text)).map(Params::from);
        }
        let info = upstream.info();
        let hides_tasks =
            (is_long || !matches!(endpoint, McpEndpoint::Server(_))) && !tasks::exposed::server_has(&info);
        let becomes_task = is_long
            && hides_tasks
            && client.era == Era::Legacy
            && tasks::takes_task(&client, Envelope::of(params.as_ref()));
        let (client, params) = if hides_tasks {
            tasks::without_tasks(client, &method, params)
        } else {
            (client, params)
        };
        let envelope = Envelope::of(params.as_ref());
        let profile = match info.era {
            Era::Legacy => tracker
                .profile_of_task(server, &client, &method, params.as_deref())
                .unwrap_or_else(|| profile_of(&client, session.as_deref(), notifications.is_some())),
            Era::Modern => Profile::NONE,
        };
        let on_behalf_of = OnBehalfOf {
            profile: window_profile.unwrap_or(profile),
            session: session.as_deref().map(|session| session.id.as_str()),
            ..OnBehalfOf::principal(&client.principal)
        };
        let upstreams = &self.upstreams;
        if !self.is_common_list(&upstream, &method, &on_behalf_of) {
            let source = source_of(&endpoint);
            let mut call = CallContext::with_envelope(&source, &client.principal, server, &method, envelope);
            call.began = Some(began);
            let own = pin!(upstreams.for_clients(upstream, &on_behalf_of, self.connector.deadline(server)));
            upstream = upstreams.connecting(&call, own).await?;
        }
        let tool = tool_of_possible_task(&method, &client, envelope);
        let mut exchange = Exchange {
            server,
            upstream,
            client: &client,
            endpoint: &endpoint,
            method: &method,
            tool: tool.as_deref(),
            task_tool: None,
            notifications: notifications.as_ref(),
            profile,
            timeout,
            caller: caller_id(&client, session.as_deref()),
            log_level: session.as_deref().and_then(Session::wanted_log_level),
            began,
            script: script.as_ref(),
            is_in_script: in_script.is_some(),
            answers_early: is_long,
            becomes_task,
            is_notice_declared,
        };
        exchange.task_tool = self.task_tracker.check_task(&exchange, params.as_deref())?;
        let tells_of_tasks = client.era == info.era && tasks::may_tell_of_tasks(&method, &client, envelope);
        let mut reply = tokio::select! {
            biased;
            // Otherwise the client would seem to wait, and its next equal call would run a second time.
            () = cancelled(if is_long { disconnected } else { None }) => Err(GatewayRefusal::Disconnected),
            reply = self.between_eras(&exchange, info.era, session, params) => reply,
        }?;
        if tells_of_tasks {
            reply = tracker.seen_task(&exchange, reply);
        }
        match remedy {
            Some(remedy) => Ok(self.apply_remedy(remedy, reply).await),
            None => Ok((info.era, reply)),
        }
    }

    fn timeout_of(
        &self,
        server: &ServerName,
        request: &ClientRequest,
        given: Option<Duration>,
    ) -> CallTimeout {
        let method = request.method.as_str();
        let params = request.params.as_deref();
        match given {
            Some(_) => self.upstreams.call_timeout_of(given),
            None => self.upstreams.request_timeout(server, method, params),
        }
    }

    /// Whether the request is for a list that needs no connection of the caller's own.
    fn is_common_list(&self, upstream: &UpstreamHandle, method: &str, caller: &OnBehalfOf<'_>) -> bool {
        let server = upstream.name();
        if !account_link::is_list(method) {
            return false;
        }
        if self.upstreams.has_personal_accounts(server) {
            return !upstream.is_of_account();
        }
        // A window's process starts with its first call, unless the list may depend on its capabilities or its person.
        let is_common = |kind| {
            let is_private = self.upstreams.list_is_private(server, kind);
            self.upstreams.starts_with_common_list(server, is_private, caller)
        };
        caller.profile.is_none()
            && super::permitted::kind_of(method).is_some_and(is_common)
            && !self.upstreams.has_dedicated(upstream, caller, upstream.era())
    }

    /// Makes a request in the way that the eras of client and server need.
    async fn between_eras(
        &self,
        exchange: &Exchange<'_>,
        server_era: Era,
        session: Option<Arc<Session>>,
        params: Option<Params>,
    ) -> Result<RawReply, GatewayRefusal> {
        match (exchange.client.era, server_era, session) {
            (Era::Legacy, Era::Modern, Some(session)) => {
                let of_task = boxed(|| self.task_of_modern(exchange, &session, params.as_deref()));
                if let Some(reply) = of_task.await {
                    return reply;
                }
                let reply =
                    boxed(|| self.in_rounds(exchange, &session, params.map(Params::into_text))).await?;
                Ok(with_tasks_of_tools(exchange, reply))
            }
            (Era::Legacy, Era::Legacy, Some(session)) if exchange.profile.can_be_asked() => {
                boxed(|| self.with_questions(exchange, &session, params)).await
            }
            (Era::Modern, Era::Legacy, _) => {
                boxed(|| self.bridged(exchange, params.map(Params::into_text))).await
            }
            _ => self.without_questions(exchange, params).await,
        }
    }

    /// Makes a modern client's request of a legacy server.
    async fn bridged(
        &self,
        exchange: &Exchange<'_>,
        params: Option<Box<RawValue>>,
    ) -> Result<RawReply, GatewayRefusal> {
        let reply = match exchange.method {
            method::TASKS_GET | method::TASKS_UPDATE | method::TASKS_CANCEL => {
                return self.legacy_tasks.task_of_legacy(exchange, params).await;
            }
            method::TOOLS_CALL => {
                let params = self.legacy_tasks.perhaps_a_task(exchange, params).await?;
                let reply = self.parking(exchange, params).await?;
                self.legacy_tasks.perhaps_begun(exchange, reply)
            }
            _ => self.parking(exchange, params).await?,
        };
        Ok(url_elicitation::for_modern(exchange.profile, reply))
    }

    /// Makes a request of whose client nothing can be asked, or need not be here.
    async fn without_questions(
        &self,
        exchange: &Exchange<'_>,
        params: Option<Params>,
    ) -> Result<RawReply, GatewayRefusal> {
        let options = exchange.options(exchange.notifications.cloned());
        let reply = exchange.upstream.call(exchange.method, params, options);
        Ok(reply.await?)
    }
}

/// Resolves when the token is cancelled; never without one.
async fn cancelled(token: Option<CancellationToken>) {
    match token {
        Some(token) => token.cancelled().await,
        None => std::future::pending().await,
    }
}

/// A modern server's list of tools for a legacy client: each tool says whether its calls may become tasks.
fn with_tasks_of_tools(exchange: &Exchange<'_>, reply: RawReply) -> RawReply {
    if exchange.method != method::TOOLS_LIST || !extensions::has_tasks(&exchange.upstream.info().capabilities)
    {
        return reply;
    }
    match &reply {
        RawReply::Result(result) => tasks::tools_for_legacy(result).map_or(reply, RawReply::Result),
        RawReply::Error(_) => reply,
    }
}

/// The tool of a call that may become a task.
fn tool_of_possible_task(method: &str, client: &McpClient, envelope: Envelope<'_>) -> Option<String> {
    if method != method::TOOLS_CALL || !tasks::may_tell_of_tasks(method, client, envelope) {
        return None;
    }
    envelope.name().map(Cow::into_owned)
}
