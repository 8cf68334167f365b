//! From a client's request to its answer, whatever the eras of client and server.
//!
//! On a server's own endpoint everything passes as it is, save what the other era does not know. The other endpoints find the server
//! by the exposed name and then take the same way.
//!
//! Without a counterpart: a legacy server's request outside of any call is refused (`roots/list` gets an empty list), `tasks/list`
//! does not cross eras or nodes, notifications about tasks are not sent, and clients run no tasks for servers.
//!
//! # Layout
//! A module uses only those on its line and below it. One circle is real: the calls of a [`script`] begin at the [`Gateway`] again.
//!
//! - [`route`]: the steps from a request to its server, and back; [`assembly`]: the parts, and which of them each uses
//! - [`aggregate`], [`virtual_server`]: endpoints of several servers; [`introduction`]: how clients are greeted
//! - [`skills`]: the skills of several servers; [`exposed_tasks`]: lists of tasks, and long calls as tasks
//! - [`repeat`]: which requests may be made again; [`subscriptions`]: resources to which clients subscribe
//! - [`call_tool`]: a request whose server is found, and the call inside `call_tool`; [`resolve`]: from a name to a server
//! - [`exchanger`]: a request in the way that the two eras need; [`script`]: the calls of `run_script`
//! - [`long_calls`]: calls that continue after their client was answered; [`tasks`]: whose they are, and their form in each era
//! - [`offers`]: what a virtual server offers now; [`links`]: the addresses in its results
//! - [`listings`]: the lists of servers, gathered; [`unavailable`]: the servers that a list lacks
//! - [`permitted`]: what clients are shown; [`counting`]: refusals in the history of calls
//! - [`connector`]: the connection for a request; [`exchange`]: a request on that connection
//! - [`input`]: what a modern server wants of a legacy client; [`url_elicitation`]: a web address that a person must visit
//! - [`params`], [`reply`], [`log_level`]: a request's parameters, the reply in the client's era, and a session's level
//! - [`refusal`]: why a client gets no answer; [`account_link`]: the link for callers who have to connect an account

mod account_link;
mod aggregate;
mod assembly;
mod call_tool;
mod connector;
mod counting;
mod exchange;
mod exchanger;
mod exposed_tasks;
pub mod input;
pub mod introduction;
mod links;
mod listings;
mod log_level;
mod long_calls;
mod offers;
mod params;
mod permitted;
pub mod refusal;
mod repeat;
mod reply;
mod resolve;
mod route;
mod script;
mod skills;
pub mod subscriptions;
mod tasks;
mod unavailable;
pub mod url_elicitation;
mod virtual_server;

use std::sync::Arc;
use std::time::Duration;

use aggregate::AggregateEndpoint;
use assembly::GatewayServices;
use call_tool::RequestForwarder;
use compact_str::CompactString;
use connector::ServerConnector;
use counting::RefusalCounter;
use exchanger::RequestExchanger;
use exposed_tasks::ExposedTasks;
use introduction::EndpointIntroducer;
use long_calls::LongCallReader;
use long_calls::declarations::TaskDeclarations;
use permitted::ServerDirectory;
use repeat::RetryClassifier;
use serde_json::value::RawValue;
use subscriptions::ResourceSubscriptions;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;
use troupe_connections::upstream::{
    CallOptions, CallTimeout, Envelope, ParamHeaders, Params, UpstreamsHandle, WindowEvent,
};
use troupe_protocol::access::{Identity, Principal};
use troupe_protocol::id::NodeId;
use troupe_protocol::jsonrpc::RawMessage;
use troupe_protocol::mcp::{ClientCapabilities, Era, Profile};
use troupe_registry::{RegistryHandle, VirtualServersHandle};
use troupe_runtime::{Deadline, OpaqueArc, boxed_future};
use virtual_server::VirtualEndpoints;

use crate::endpoint::McpEndpoint;
use crate::sessions::messages::{SessionError, SessionsHandle};
use crate::sessions::session::Session;
use crate::suspended::ParkingHandle;
use crate::translation::merge::PageLimits;
pub use exchanger::newer_era::is_about_era;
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
        upstreams.keep_for_sessions(Box::new(move || {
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
            gateway.parts.upstreams.roots_changed(session.id.as_str()).await;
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
