//! The connection to a server, for a client.

use std::pin::pin;

use tokio::time::Instant;
use troupe_connections::upstream::{OnBehalfOf, UpstreamHandle, UpstreamsHandle};
use troupe_outbound::UpstreamError;
use troupe_policy::CallContext;
use troupe_protocol::access::Principal;
use troupe_protocol::mcp::{Era, method};
use troupe_protocol::server::ServerName;
use troupe_registry::RegistryHandle;
use troupe_runtime::Deadline;

use super::exchange::{profile_of, source_of};
use super::refusal::GatewayRefusal;
use super::{ClientRequest, account_link};

/// Finds the connection on which a request reaches its server.
pub(super) struct ServerConnector {
    pub upstreams: UpstreamsHandle,
    pub registry: RegistryHandle,
}

impl ServerConnector {
    /// The connection to a server, started if need be.
    pub(super) async fn connect(&self, server: &ServerName) -> Result<UpstreamHandle, GatewayRefusal> {
        Ok(self.upstreams.get(server, self.deadline(server)).await?)
    }

    /// The connection to a server over which this request goes: a client of the older era gets one of its era, if
    /// the server speaks it. Tasks stay with the era in which the server announces them.
    pub(super) async fn connect_for(
        &self,
        server: &ServerName,
        request: &ClientRequest,
    ) -> Result<UpstreamHandle, GatewayRefusal> {
        let upstreams = &self.upstreams;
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
                profile: request
                    .window_profile()
                    .unwrap_or_else(|| profile_of(client, None, false)),
                ..OnBehalfOf::principal(principal)
            };
            let older = pin!(upstreams.in_older_era(upstream, &on_behalf_of, self.deadline(server)));
            return Ok(upstreams.connecting(&call, older).await?);
        };
        let is_about_task = request.method.starts_with("tasks/")
            || (request.method == method::TOOLS_CALL && request.envelope().task.is_some());
        let mut on_behalf_of = session.on_behalf_of();
        on_behalf_of.profile = profile_of(&request.client, Some(session), request.notifications.is_some());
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

    /// The connection to a server for this request. Without an account, a client is listed what everyone is.
    async fn connect_as_caller(
        &self,
        call: &CallContext<'_>,
        request: &ClientRequest,
    ) -> Result<UpstreamHandle, GatewayRefusal> {
        let on_behalf_of = OnBehalfOf::principal(&request.client.principal);
        let upstreams = &self.upstreams;
        let server = call.server;
        let connection = upstreams.get_as(server, &on_behalf_of, self.deadline(server));
        let connected = upstreams.connecting(call, pin!(connection)).await;
        match connected {
            Err(UpstreamError::NeedsAccount { .. }) if account_link::is_list(&request.method) => {
                self.connect(server).await
            }
            Err(UpstreamError::NeedsAccount { server, url }) if account_link::opens_addresses(request) => {
                Err(GatewayRefusal::NeedsAccount { server, url })
            }
            connected => Ok(connected?),
        }
    }

    /// The state of the connection that this principal sees: that of the own account, if there is one.
    pub(super) async fn connect_to_introduce(
        &self,
        server: &ServerName,
        principal: &Principal,
    ) -> Result<UpstreamHandle, GatewayRefusal> {
        let on_behalf_of = OnBehalfOf::principal(principal);
        let upstreams = &self.upstreams;
        let connected = upstreams.get_as(server, &on_behalf_of, self.deadline(server));
        match connected.await {
            Err(UpstreamError::NeedsAccount { .. }) => self.connect(server).await,
            connected => Ok(connected?),
        }
    }

    pub(super) fn has_url(&self, server: &ServerName) -> bool {
        let registered = self.registry.load();
        let entry = registered.entry(server.as_str());
        entry.is_some_and(|entry| !entry.operation.is_process())
    }

    /// Until when a server must be ready, and must have answered what Troupe itself asks on the way.
    pub(super) fn deadline(&self, server: &ServerName) -> Deadline {
        Deadline::within(self.upstreams.call_timeout(server).idle)
    }
}
