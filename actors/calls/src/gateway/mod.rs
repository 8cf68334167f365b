//! From a client's request to its answer, whatever the eras of client and server.
//!
//! On a server's own endpoint everything passes as it is, save what the other era does not know. The other endpoints find the server
//! by the exposed name and then take the same way.
//!
//! Without a counterpart: a legacy server's request outside of any call is refused (`roots/list` gets an empty list), `tasks/list`
//! does not cross eras or nodes, notifications about tasks are not sent, and clients run no tasks for servers.
//!
//! # Layout
//! - [`assembly`]: the parts, and which of them each uses; [`connector`]: the connection for a request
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
mod assembly;
mod call_tool;
mod client_lists;
mod connector;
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
use std::sync::Arc;
use std::time::Duration;

use aggregate::AggregateEndpoint;
use assembly::GatewayServices;
use call_tool::RequestForwarder;
use compact_str::CompactString;
use connector::ServerConnector;
use counting::RefusalCounter;
use exchange::RequestExchanger;
use futures::future::BoxFuture;
use introduction::EndpointIntroducer;
use long_calls::LongCallReader;
use permitted::ServerDirectory;
use repeat::RetryClassifier;
use serde_json::value::RawValue;
use subscriptions::ResourceSubscriptions;
use tasks::of_long_call::ExposedTasks;
use tasks::support::TaskDeclarations;
use tokio::sync::mpsc;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use troupe_connections::upstream::{
    CallOptions, CallTimeout, Envelope, ParamHeaders, Params, UpstreamsHandle, WindowEvent,
};
use troupe_outbound::UpstreamError;
use troupe_policy::early;
use troupe_protocol::access::{Identity, Principal};
use troupe_protocol::error::Code;
use troupe_protocol::id::NodeId;
use troupe_protocol::jsonrpc::{RawMessage, RawReply, edit};
use troupe_protocol::mcp::{ClientCapabilities, Era, ListKind, LogLevel, Profile, method};
use troupe_protocol::server::{Audience, ServerName};
use troupe_registry::{RegistryHandle, VirtualServersHandle};
use troupe_runtime::{Deadline, OpaqueArc, boxed, boxed_future};
use virtual_server::VirtualEndpoints;

use crate::answer::GatewayResponse;
use crate::endpoint::McpEndpoint;
use crate::sessions::messages::{SessionError, SessionsHandle};
use crate::sessions::session::Session;
use crate::suspended::ParkingHandle;
use crate::translation::bridge;
use crate::translation::merge::PageLimits;
use refusal::GatewayRefusal;
pub use script::CallInScript;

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

    /// The capabilities that choose the connection to a legacy server, if they are not those of the request.
    fn window_profile(&self) -> Option<Profile> {
        self.in_script.as_ref()?.window_profile
    }

    /// Whether an MCP client has sent the request, rather than a script or the REST API, which has no session.
    fn is_of_mcp_client(&self) -> bool {
        self.in_script.is_none() && (self.client.era == Era::Modern || self.session.is_some())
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
    pub(super) parts: OpaqueArc<GatewayParts>,
}

pub(super) struct GatewayParts {
    pub upstreams: UpstreamsHandle,
    sessions: SessionsHandle,
    parking: ParkingHandle,
    connector: OpaqueArc<ServerConnector>,
    directory: OpaqueArc<ServerDirectory>,
    counter: OpaqueArc<RefusalCounter>,
    long_calls: OpaqueArc<LongCallReader>,
    task_declarations: OpaqueArc<TaskDeclarations>,
    exchanger: OpaqueArc<RequestExchanger>,
    forwarder: OpaqueArc<RequestForwarder>,
    exposed_tasks: OpaqueArc<ExposedTasks>,
    introducer: OpaqueArc<EndpointIntroducer>,
    subscriptions: OpaqueArc<ResourceSubscriptions>,
    retries: OpaqueArc<RetryClassifier>,
    aggregate: OpaqueArc<AggregateEndpoint>,
    virtual_endpoints: OpaqueArc<VirtualEndpoints>,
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
        upstreams.sessions().keep_for_sessions(Box::new(move || {
            let table = table.upgrade();
            table.map(|table| table.open_in_cluster()).unwrap_or_default()
        }));
        let services = GatewayServices {
            upstreams,
            registry,
            virtual_servers,
            tasks: tasks::shared_table(&sessions.shared.cluster),
            sessions,
            parking,
            limits,
        };
        Self {
            parts: Arc::new_cyclic(|gateway| assembly::assemble(&services, gateway)).into(),
        }
    }

    pub fn upstreams(&self) -> &UpstreamsHandle {
        &self.parts.upstreams
    }

    pub fn directory(&self) -> &ServerDirectory {
        &self.parts.directory
    }

    pub fn counter(&self) -> &RefusalCounter {
        &self.parts.counter
    }

    pub fn long_calls(&self) -> &LongCallReader {
        &self.parts.long_calls
    }

    pub fn introducer(&self) -> &EndpointIntroducer {
        &self.parts.introducer
    }

    pub fn subscriptions(&self) -> &ResourceSubscriptions {
        &self.parts.subscriptions
    }

    pub fn retries(&self) -> &RetryClassifier {
        &self.parts.retries
    }

    pub fn virtual_endpoints(&self) -> &VirtualEndpoints {
        &self.parts.virtual_endpoints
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
            Some(id) => boxed(|| self.parts.exposed_tasks.about_long_call(id, &request))
                .await
                .transpose(),
            None => None,
        };
        let answered = match (about_long_call, &endpoint) {
            (Some(answered), _) => answered,
            _ if is_subscriber(&request) => {
                boxed(|| self.parts.subscriptions.answer_subscriber(&request)).await
            }
            (_, McpEndpoint::Aggregate) => boxed(|| self.parts.aggregate.answer_for_all(request)).await,
            (_, McpEndpoint::Server(server)) => boxed(|| self.pass_through(server, request)).await,
            (_, McpEndpoint::Virtual(name)) => {
                boxed(|| self.parts.virtual_endpoints.answer_for_virtual(name, request)).await
            }
        };
        match &answered {
            Ok(_) => self.parts.counter.count_served(&principal, &requested),
            Err(_) if early::is_counted() => {}
            Err(refusal) => self
                .parts
                .counter
                .count_refusal(&endpoint, &principal, &requested, refusal),
        }
        match answered.map_err(|refusal| self.parts.directory.told_to(audience, refusal)) {
            Err(GatewayRefusal::Upstream(UpstreamError::EarlierCall(call))) => {
                boxed(|| {
                    self.parts
                        .long_calls
                        .about_earlier_call(call, &endpoint, &principal, era, takes_task)
                })
                .await
            }
            Err(GatewayRefusal::Upstream(UpstreamError::StillRunning(call))) if takes_task => {
                tasks::of_long_call::created(&call, era)
            }
            Err(GatewayRefusal::Upstream(UpstreamError::StillRunning(call))) => long_calls::describe(
                &call,
                self.parts.long_calls.reader_at(&endpoint, &principal).as_deref(),
                era,
            ),
            Ok(answer) if matches!(endpoint, McpEndpoint::Server(_)) => answer,
            Ok(answer) => answer.without_status(),
            Err(refusal) if is_tool_call => refusal.into_tool_answer(&endpoint, era),
            Err(refusal) => refusal.into_answer_at(&endpoint, era),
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
            let deadline = gateway.parts.connector.deadline(&server);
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
            gateway
                .parts
                .upstreams
                .sessions()
                .roots_changed(session.id.as_str())
                .await;
        }));
    }

    /// Applies an event of the principal's window in the background: a closing window does not wait for the answer.
    pub fn report_window(&self, principal: &Arc<Principal>, event: WindowEvent) {
        if principal.window.is_none() {
            return;
        }
        let upstreams = self.parts.upstreams.clone();
        let principal = Arc::clone(principal);
        let reporting = async move { upstreams.report_window(&principal, event).await };
        self.parts.sessions.finish(Box::pin(reporting));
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
        sessions.finish(Box::pin(async move {
            upstreams.sessions().session_ended(id.as_str()).await
        }));
        Ok(())
    }

    /// The other node that has the call to which a modern client is back with these parameters, if one has.
    pub fn parked_at(&self, params: Option<&Params>) -> Option<NodeId> {
        self.parts
            .parking
            .elsewhere(&Envelope::of(params).request_state()?)
    }

    async fn pass_through(
        &self,
        server: &ServerName,
        request: ClientRequest,
    ) -> Result<GatewayResponse, GatewayRefusal> {
        if call_tool::is_wrapped(server, &request) {
            return self.parts.forwarder.call_wrapped(server, request).await;
        }
        let began = Instant::now();
        let upstream = self.parts.connector.connect_for(server, &request).await?;
        let wanted = wanted_log_level(&request)?;
        if let Some(answer) = answer_here(request.client.era, upstream.era(), &request.method) {
            note_wanted(wanted);
            return answer;
        }
        let client_era = request.client.era;
        let method = request.method.clone();
        let listed = permitted::kind_of(&method).map(|kind| (kind, request.client.principal.clone()));
        let (server_era, mut reply) = self
            .parts
            .exchanger
            .exchange_in_either_era(server, upstream, request, None, began)
            .await?;
        if let Some((kind, principal)) = listed {
            reply = self
                .parts
                .directory
                .permitted_page(&principal, server, kind, reply);
            if kind == ListKind::Tools && client_era == Era::Legacy {
                reply = self.parts.task_declarations.page_with_long_calls(server, reply);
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
    pub async fn session(&self, id: &str, owner: &Principal) -> Option<Arc<Session>> {
        let found = self.parts.sessions.find(id, &Identity(owner)).await?;
        if let Some(window) = owner.window {
            found.session.window.get_or_init(|| window);
        }
        if found.is_resumed {
            self.parts.subscriptions.subscribe_again(&found.session);
        }
        Some(found.session)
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
