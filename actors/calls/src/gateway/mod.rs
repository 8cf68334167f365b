//! From a client's request to its answer, whatever the eras of client and server.
//!
//! On a server's own endpoint everything passes as it is, save what the other era does not know. The other endpoints find the server
//! by the exposed name and then take the same way.
//!
//! Without a counterpart: a legacy server's request outside of any call is refused (`roots/list` gets an empty list), `tasks/list`
//! does not cross eras or nodes, notifications about tasks are not sent, and clients run no tasks for servers.
//!
//! # Layout
//! - [`aggregate`], [`virtual_server`]: endpoints of several servers; [`resolve`]: from a name to a server; [`skills`]: their skills
//! - [`newer_era`]: requests that a shared process can serve only in the newer era
//! - [`call_tool`]: the call inside `call_tool`, and arguments that clients and models get wrong; [`script`]: the calls of `run_script`
//! - [`offers`]: what a virtual server offers now; [`links`]: the links in its results
//! - [`introduction`]: how clients are greeted; [`permitted`]: what they are shown; [`refusal`]: why they get no answer
//! - [`counting`]: refusals in the history of calls
//! - [`listings`], [`client_lists`]: the lists of servers, gathered; [`unavailable`]: the servers that a list lacks
//! - [`exchange`]: a request, and what the server wants of the client before it answers; [`input`]: the same where a modern server
//!   wants it of a legacy client; [`url_elicitation`]: the same where a legacy server needs a person to visit a web address
//! - [`account_link`]: the link for callers who have to connect an account at a server
//! - [`repeat`]: which requests may be made again; [`subscriptions`]: resources to which clients subscribe
//! - [`long_calls`]: calls that continue after their client was answered
//! - [`tasks`]: tasks where client and server are of different eras

mod account_link;
mod aggregate;
mod call_tool;
mod client_lists;
mod counting;
mod exchange;
pub mod input;
pub mod introduction;
mod links;
mod listings;
mod long_calls;
pub mod newer_era;
mod offers;
mod permitted;
pub mod refusal;
mod repeat;
mod resolve;
mod script;
mod skills;
pub mod subscriptions;
mod tasks;
mod unavailable;
pub mod url_elicitation;
mod virtual_server;

use std::borrow::Cow;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use compact_str::CompactString;
use futures::future::BoxFuture;
use serde_json::value::RawValue;
use tokio::sync::mpsc;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use troupe_connections::upstream::{
    CallOptions, CallTimeout, Envelope, OnBehalfOf, ParamHeaders, Params, UpstreamHandle, UpstreamsHandle,
};
use troupe_outbound::UpstreamError;
use troupe_policy::{CallContext, early};
use troupe_protocol::access::{Principal, Role};
use troupe_protocol::error::Code;
use troupe_protocol::id::NodeId;
use troupe_protocol::jsonrpc::{RawMessage, RawReply, edit};
use troupe_protocol::mcp::{ClientCapabilities, Era, ListKind, LogLevel, method, names};
use troupe_protocol::server::name::BUILTIN_SERVER;
use troupe_protocol::server::{Audience, ServerName};
use troupe_registry::{RegistryHandle, VirtualServersHandle};
use troupe_runtime::{Deadline, OpaqueArc, boxed, boxed_future};

use crate::answer::GatewayResponse;
use crate::endpoint::McpEndpoint;
use crate::sessions::messages::{SessionError, SessionsHandle};
use crate::sessions::session::Session;
use crate::suspended::ParkingHandle;
use crate::translation::bridge;
use crate::translation::exposed_list::ExposedLists;
use crate::translation::merge::PageLimits;
use exchange::source_of;
use listings::OverdueReads;
use refusal::GatewayRefusal;
pub use script::CallInScript;
use tasks::TaskTable;

/// The member of a retry's parameters that names the call to continue (2026-07-28, basic/patterns/mrtr).
pub(super) const REQUEST_STATE: &str = "requestState";

/// The bounds on what the gateway does for one request.
#[derive(Debug, Clone, Copy)]
pub struct GatewayLimits {
    /// How long the servers have to list what they offer before their stored lists answer for them.
    pub list_wait: Duration,
    /// The size of a page of an aggregate list.
    pub page: PageLimits,
}

impl Default for GatewayLimits {
    fn default() -> Self {
        Self {
            list_wait: Duration::from_secs(2),
            page: PageLimits::default(),
        }
    }
}

/// Who asks, and what it understands.
#[derive(Debug, Clone)]
pub struct McpClient {
    pub era: Era,
    /// The era in which it would call a server with a URL directly.
    pub url_era: Era,
    /// In whose name it asks.
    pub principal: Arc<Principal>,
    /// What it can do for servers.
    pub capabilities: ClientCapabilities,
}

#[derive(Debug, Clone)]
pub struct ClientRequest {
    /// Where it came in.
    pub endpoint: McpEndpoint,
    pub client: McpClient,
    pub method: CompactString,
    /// The parameters, as the client wrote them.
    pub params: Option<Params>,
    /// Where notifications that belong to the request go; nothing if the client cannot take them.
    pub notifications: Option<mpsc::Sender<RawMessage>>,
    /// The session that it belongs to; modern clients have none.
    pub session: Option<Arc<Session>>,
    /// What a modern client says in headers of the arguments of a tool; nothing if there is nothing to be compared.
    pub param_headers: Option<ParamHeaders>,
    /// Set if a script of the client makes the request.
    pub in_script: Option<Arc<CallInScript>>,
    /// Cancelled when the client's connection closes, if the request continues then.
    pub disconnected: Option<CancellationToken>,
}

impl ClientRequest {
    pub fn envelope(&self) -> Envelope<'_> {
        Envelope::of(self.params.as_ref())
    }

    /// Whether the client's list of tools declares Troupe's notice in closed output schemas. A server's own list does not. A modern
    /// client's list expires within a minute, but a session may have its list from an earlier release.
    fn is_notice_declared(&self) -> bool {
        match (&self.endpoint, &self.session) {
            (McpEndpoint::Server(_), _) => false,
            (_, Some(session)) => session.is_notice_declared,
            (_, None) => self.client.era == Era::Modern,
        }
    }
}

/// Answers clients. Cheap to clone.
#[derive(Clone)]
pub struct Gateway {
    pub(super) parts: OpaqueArc<GatewayDependencies>,
}

pub(super) struct GatewayDependencies {
    pub upstreams: UpstreamsHandle,
    pub registry: RegistryHandle,
    pub virtual_servers: VirtualServersHandle,
    pub sessions: SessionsHandle,
    pub parking: ParkingHandle,
    pub tasks: Arc<TaskTable>,
    pub limits: GatewayLimits,
    pub overdue_reads: OverdueReads,
    pub exposed_lists: ExposedLists,
}

impl Gateway {
    /// A gateway to these servers.
    pub fn new(
        upstreams: UpstreamsHandle,
        registry: RegistryHandle,
        virtual_servers: VirtualServersHandle,
        sessions: SessionsHandle,
        parking: ParkingHandle,
        limits: GatewayLimits,
    ) -> Self {
        let table = Arc::downgrade(&sessions.shared);
        upstreams.keep_for_sessions(Box::new(move || {
            let table = table.upgrade();
            table.map(|table| table.open_in_cluster()).unwrap_or_default()
        }));
        Self {
            parts: OpaqueArc::new(GatewayDependencies {
                upstreams,
                registry,
                virtual_servers,
                tasks: tasks::shared_table(&sessions.shared.cluster),
                sessions,
                parking,
                limits,
                overdue_reads: OverdueReads::default(),
                exposed_lists: ExposedLists::default(),
            }),
        }
    }

    /// The answer to a request. What goes wrong on the way is an answer too.
    pub fn answer(&self, request: ClientRequest) -> BoxFuture<'_, GatewayResponse> {
        boxed(|| early::as_one_request(self.answer_request(request)))
    }

    async fn answer_request(&self, mut request: ClientRequest) -> GatewayResponse {
        call_tool::drop_arguments(&mut request);
        let era = request.client.era;
        let audience = Audience::of(&request.client.principal);
        let requested = request.method.clone();
        let is_tool_call = requested == method::TOOLS_CALL;
        let endpoint = request.endpoint.clone();
        let principal = Arc::clone(&request.client.principal);
        let takes_task = is_tool_call && tasks::takes_task(&request.client, request.envelope());
        // Boxed: each is large, and who waits for this would have to have room for all of them at once.
        let about_long_call = match long_calls::named_in(&request) {
            Some(id) => boxed(|| self.about_long_call(id, &request)).await.transpose(),
            None => None,
        };
        let answered = match (about_long_call, &endpoint) {
            (Some(answered), _) => answered,
            _ if is_subscriber(&request) => boxed(|| self.answer_subscriber(&request)).await,
            (_, McpEndpoint::Aggregate) => boxed(|| self.answer_for_all(request)).await,
            (_, McpEndpoint::Server(server)) => boxed(|| self.pass_through(server, request)).await,
            (_, McpEndpoint::Virtual(name)) => boxed(|| self.answer_for_virtual(name, request)).await,
        };
        match &answered {
            Ok(_) => self.count_served(&principal, &requested),
            Err(_) if early::is_counted() => {}
            Err(refusal) => self.count_refusal(&endpoint, &principal, &requested, refusal),
        }
        match answered.map_err(|refusal| self.told_to(audience, refusal)) {
            Err(GatewayRefusal::Upstream(UpstreamError::EarlierCall(call))) => {
                boxed(|| self.about_earlier_call(call, &endpoint, &principal, era, takes_task)).await
            }
            Err(GatewayRefusal::Upstream(UpstreamError::StillRunning(call))) if takes_task => {
                tasks::of_long_call::created(&call, era)
            }
            Err(GatewayRefusal::Upstream(UpstreamError::StillRunning(call))) => {
                long_calls::describe(&call, self.reader_at(&endpoint, &principal).as_deref(), era)
            }
            Ok(answer) if matches!(endpoint, McpEndpoint::Server(_)) => answer,
            Ok(answer) => answer.without_status(),
            Err(refusal) if is_tool_call => refusal.into_tool_answer(&endpoint, era),
            Err(refusal) => refusal.into_answer_at(&endpoint, era),
        }
    }

    /// A refusal in the words for this audience: only administrators read a server's arguments and address.
    pub(super) fn told_to(&self, audience: Audience, refusal: GatewayRefusal) -> GatewayRefusal {
        match refusal {
            GatewayRefusal::Upstream(error) => {
                GatewayRefusal::Upstream(self.parts.upstreams.error_for(audience, error))
            }
            refusal => refusal,
        }
    }

    /// Passes a legacy client's notification on to its server, on the connection of clients like it. A notification that is
    /// not accepted in time is lost.
    pub fn notify(&self, session: &Arc<Session>, method: &str, params: Option<&RawValue>) {
        let McpEndpoint::Server(server) = session.settled.endpoint.clone() else {
            return;
        };
        // Some servers carry out a request without an id, which has passed no gate.
        if !method.starts_with("notifications/") {
            return;
        }
        let gateway = self.clone();
        let session = Arc::clone(session);
        let method = method.to_owned();
        let params = params.map(RawValue::to_owned);
        self.parts.sessions.finish(Box::pin(async move {
            let deadline = gateway.deadline(&server);
            let upstreams = &gateway.parts.upstreams;
            let notified = async {
                let upstream = upstreams.get(&server, deadline).await?;
                let upstream = upstreams
                    .in_older_era(upstream, &session.on_behalf_of(), deadline)
                    .await?;
                let upstream = upstreams
                    .for_clients(upstream, &session.on_behalf_of(), deadline)
                    .await?;
                upstream.notify(&method, params, deadline).await
            };
            if let Err(error) = notified.await {
                tracing::debug!(%server, %error, "cannot forward a client's notification to its server");
            }
        }));
    }

    /// A legacy client's roots have changed: servers with a connection for this client only request them again.
    pub fn roots_changed(&self, session: &Arc<Session>) {
        let gateway = self.clone();
        let session = Arc::clone(session);
        self.parts.sessions.finish(Box::pin(async move {
            gateway.parts.upstreams.roots_changed(session.id.as_str()).await;
        }));
    }

    /// Ends a session at its client's wish, with the connections to servers that only this session uses.
    ///
    /// # Errors
    /// If the table of sessions does not answer.
    #[boxed_future]
    pub async fn end_session(&self, session: &Session) -> Result<(), SessionError> {
        let id = session.id.clone();
        let sessions = &self.parts.sessions;
        sessions.close(id.as_str(), &session.settled.owner).await?;
        let upstreams = self.parts.upstreams.clone();
        sessions.finish(Box::pin(
            async move { upstreams.session_ended(id.as_str()).await },
        ));
        Ok(())
    }

    /// The other node that has the call to which a modern client is back with these parameters, if one has.
    pub fn parked_at(&self, params: Option<&Params>) -> Option<NodeId> {
        self.parts
            .parking
            .elsewhere(&Envelope::of(params).request_state()?)
    }

    /// Whether a server of this name is registered (and not only catalogued) or built in.
    pub fn knows(&self, server: &str) -> bool {
        self.known_name(server).is_some()
    }

    /// The name of a server that the gateway [knows](Self::knows).
    pub fn known_name(&self, server: &str) -> Option<ServerName> {
        if server == BUILTIN_SERVER {
            return ServerName::new(server).ok();
        }
        let registered = self.parts.registry.load();
        let entry = registered.entry(server).filter(|entry| entry.operation.enabled)?;
        Some(entry.name.clone())
    }

    /// Why an exposed name leads to no server: its server may be disabled. Callers without access to that server get the general
    /// error.
    pub(super) fn unresolved(
        &self,
        principal: &Principal,
        exposed: &str,
        unknown: GatewayRefusal,
    ) -> GatewayRefusal {
        counting::note_unresolved(exposed);
        let view = self.parts.registry.view();
        let is_disabled = |server: &str| {
            let entry = view.get(server);
            entry.is_some_and(|entry| !entry.operation.enabled && entry.operation.transport.is_some())
        };
        let of_name = names::split_name(exposed, is_disabled).map(|(server, _)| server);
        let of_uri = names::split_uri(exposed).map(|(server, _)| server);
        let server = of_name.or(of_uri.filter(|server| is_disabled(server)));
        let server = server.and_then(|server| ServerName::new(server).ok());
        match server.filter(|server| principal.may(Role::Operator) || self.shows(principal, server)) {
            Some(server) => GatewayRefusal::Upstream(UpstreamError::Disabled(server)),
            None => unknown,
        }
    }

    async fn pass_through(
        &self,
        server: &ServerName,
        request: ClientRequest,
    ) -> Result<GatewayResponse, GatewayRefusal> {
        if call_tool::is_wrapped(server, &request) {
            return self.call_wrapped(server, request).await;
        }
        let began = Instant::now();
        let upstream = self.connect_for(server, &request).await?;
        let wanted = wanted_log_level(&request)?;
        if let Some(answer) = answer_here(request.client.era, upstream.era(), &request.method) {
            note_wanted(wanted);
            return answer;
        }
        let client_era = request.client.era;
        let method = request.method.clone();
        let listed = permitted::kind_of(&method).map(|kind| (kind, request.client.principal.clone()));
        let (server_era, mut reply) = self
            .exchange_in_either_era(server, upstream, request, None, began)
            .await?;
        if let Some((kind, principal)) = listed {
            reply = self.permitted_page(&principal, server, kind, reply);
            if kind == ListKind::Tools && client_era == Era::Legacy {
                reply = self.page_with_long_calls(server, reply);
            }
        }
        // A server that refuses the level sends what it sent before.
        note_wanted(if matches!(reply, RawReply::Result(_)) {
            wanted
        } else {
            None
        });
        translate(server, server_era, client_era, &method, reply)
    }

    /// The session of this name, if it is this owner's and on this node. One that another node had until now gets its
    /// subscriptions here, too.
    pub async fn session(&self, id: &str, owner: &(impl PartialEq<str> + ?Sized)) -> Option<Arc<Session>> {
        let found = self.parts.sessions.find(id, owner).await?;
        if found.is_resumed {
            self.subscribe_again(&found.session);
        }
        Some(found.session)
    }

    /// The connection to a server, started if need be.
    pub(super) async fn connect(&self, server: &ServerName) -> Result<UpstreamHandle, GatewayRefusal> {
        Ok(self.parts.upstreams.get(server, self.deadline(server)).await?)
    }

    /// The connection to a server over which this request goes: a client of the older era gets one of its era, if
    /// the server speaks it. Tasks stay with the era in which the server announces them.
    pub(super) async fn connect_for(
        &self,
        server: &ServerName,
        request: &ClientRequest,
    ) -> Result<UpstreamHandle, GatewayRefusal> {
        let upstreams = &self.parts.upstreams;
        let source = source_of(&request.endpoint);
        let principal = &request.client.principal;
        let mut call =
            CallContext::with_envelope(&source, principal, server, &request.method, request.envelope());
        // Callers without access do not start the server, and do not learn its state.
        upstreams.gate().check_server(&call)?;
        call.began = Some(Instant::now());
        let upstream = self.connect_as_caller(&call, request).await?;
        let Some(session) = &request.session else {
            let client = &request.client;
            if client.url_era == client.era || !self.has_url(server) {
                return Ok(upstream);
            }
            let on_behalf_of = OnBehalfOf {
                profile: exchange::profile_of(client, None, false),
                ..OnBehalfOf::principal(principal)
            };
            let older = pin!(upstreams.in_older_era(upstream, &on_behalf_of, self.deadline(server)));
            return Ok(upstreams.connecting(&call, older).await?);
        };
        let is_about_task = request.method.starts_with("tasks/")
            || (request.method == method::TOOLS_CALL && request.envelope().task.is_some());
        let mut on_behalf_of = session.on_behalf_of();
        on_behalf_of.profile =
            exchange::profile_of(&request.client, Some(session), request.notifications.is_some());
        // Only the list of that era says which tools have tasks.
        let lists_tasks = request.method == method::TOOLS_LIST
            && !on_behalf_of.profile.can_be_asked()
            && upstream.info().has_task_extension();
        if is_about_task || lists_tasks || upstream.era() == Era::Legacy {
            return Ok(upstream);
        }
        let older = pin!(upstreams.in_older_era(upstream, &on_behalf_of, self.deadline(server)));
        Ok(upstreams.connecting(&call, older).await?)
    }

    pub(super) fn has_url(&self, server: &ServerName) -> bool {
        let registered = self.parts.registry.load();
        let entry = registered.entry(server.as_str());
        entry.is_some_and(|entry| !entry.operation.is_process())
    }

    /// Until when a server must be ready, and must have answered what Troupe itself asks on the way.
    pub(super) fn deadline(&self, server: &ServerName) -> Deadline {
        Deadline::within(self.parts.upstreams.call_timeout(server).idle)
    }
}

/// Options of a request on behalf of a client.
pub(super) fn options_within(
    timeout: CallTimeout,
    client: &McpClient,
    progress: Option<mpsc::Sender<RawMessage>>,
) -> CallOptions {
    CallOptions {
        timeout: Some(timeout.idle),
        progress,
        client: client.capabilities.clone(),
        ..CallOptions::on_behalf_of(client.principal.clone(), Deadline::within(timeout.total))
    }
}

/// Whether a legacy client subscribes to a resource or unsubscribes. Not every such request reaches the server.
fn is_subscriber(request: &ClientRequest) -> bool {
    let method = request.method.as_str();
    request.client.era == Era::Legacy
        && matches!(
            method,
            method::RESOURCES_SUBSCRIBE | method::RESOURCES_UNSUBSCRIBE
        )
}

/// The response to methods that the server's era or the client's does not have; the server is not asked.
fn answer_here(client: Era, server: Era, method: &str) -> Option<Result<GatewayResponse, GatewayRefusal>> {
    let not_found = || Some(Err(GatewayRefusal::MethodNotFound(method.to_owned())));
    match (client, server, method) {
        // 2026-07-28 has taken these away (changelog).
        (
            Era::Modern,
            _,
            method::INITIALIZE
            | method::PING
            | method::LOGGING_SET_LEVEL
            | method::RESOURCES_SUBSCRIBE
            | method::RESOURCES_UNSUBSCRIBE
            | method::TASKS_RESULT,
        ) => not_found(),
        (Era::Legacy, _, method::DISCOVER | method::SUBSCRIPTIONS_LISTEN) => not_found(),
        // Between legacy peers each client is shown its own ([`crate::gateway::tasks`]); the extension has no such thing.
        (Era::Legacy, Era::Legacy, method::TASKS_LIST) => None,
        (_, _, method::TASKS_LIST) => not_found(),
        (Era::Legacy, Era::Modern, method::PING | method::LOGGING_SET_LEVEL) => {
            Some(Ok(GatewayResponse::Result("{}".into())))
        }
        _ => None,
    }
}

/// Notes from which level on a legacy client wants log messages, if this request says so.
pub(super) fn note_log_level(request: &ClientRequest) -> Result<(), GatewayRefusal> {
    note_wanted(wanted_log_level(request)?);
    Ok(())
}

/// From which level on a legacy client wants log messages, and in which session, if this request says so.
fn wanted_log_level(request: &ClientRequest) -> Result<Option<(Arc<Session>, LogLevel)>, GatewayRefusal> {
    let session = request.session.as_ref();
    if request.method != method::LOGGING_SET_LEVEL {
        return Ok(None);
    }
    let Some(session) = session else {
        return Ok(None);
    };
    let params = request.params.as_deref();
    let level = params.and_then(|params| edit::string_member(params, "level"));
    let level = level.and_then(|level| LogLevel::of(&level)).ok_or_else(|| {
        GatewayRefusal::InvalidParams(
            "params.level is required and must be a log level such as \"info\"".to_owned(),
        )
    })?;
    Ok(Some((Arc::clone(session), level)))
}

fn note_wanted(wanted: Option<(Arc<Session>, LogLevel)>) {
    if let Some((session, level)) = wanted {
        session.set_log_level(level);
    }
}

/// A server's reply as the client's era has it; between peers of one era the very bytes.
pub(super) fn translate(
    server: &ServerName,
    server_era: Era,
    client_era: Era,
    method: &str,
    reply: RawReply,
) -> Result<GatewayResponse, GatewayRefusal> {
    match reply {
        RawReply::Result(result) => {
            let changed = bridge::result_for(client_era, server_era, method, &result)
                .map_err(|bridge::InputRequired| GatewayRefusal::InputRequired(server.clone()))?;
            let changed = owned(changed);
            Ok(GatewayResponse::Result(changed.unwrap_or_else(|| result.into())))
        }
        RawReply::Error(error) if server.is_builtin() && has_invalid_arguments(&error) => Ok(
            GatewayResponse::Result(call_tool::tool_error(client_era, error.get(), "").into()),
        ),
        RawReply::Error(error) => {
            let changed = owned(bridge::error_for(client_era, server_era, method, &error));
            Ok(GatewayResponse::of_error(changed.unwrap_or_else(|| error.into())))
        }
    }
}

/// Whether a built-in tool refuses its arguments. The model can correct them, so it must see the error.
fn has_invalid_arguments(error: &RawValue) -> bool {
    let code = edit::member(error, "data").and_then(|data| edit::string_member(data, "code"));
    code.is_some_and(|code| code == Code::ArgumentsInvalid.to_string())
}

/// The text if it was changed: what was not is moved instead of copied.
pub(super) fn owned(text: Cow<'_, str>) -> Option<Box<str>> {
    match text {
        Cow::Borrowed(_) => None,
        Cow::Owned(text) => Some(text.into()),
    }
}
