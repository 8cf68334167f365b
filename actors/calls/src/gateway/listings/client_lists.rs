//! Lists that depend on the client's capabilities. Some servers offer certain tools only to clients that support elicitation, or that
//! show user interfaces.
//!
//! A server of a session-based revision receives the client's capabilities once per connection, so these clients read the lists over their
//! own connection. A process for all clients has received all capabilities, and has one list. A connection that a client has
//! called may also have unlocked tools for it.

use std::sync::Arc;

use troupe_connections::upstream::{ConnectionOwner, FOR_LISTS, OnBehalfOf, UpstreamHandle};
use troupe_outbound::UpstreamError;
use troupe_protocol::access::Principal;
use troupe_protocol::mcp::{Descriptor, Era, ListKind, Profile};
use troupe_runtime::Deadline;

use super::ListReader;
use crate::gateway::ClientRequest;
use crate::sessions::session::Session;

/// The client for which lists are read.
#[derive(Clone)]
pub(in crate::gateway) struct ListClient {
    pub principal: Arc<Principal>,
    pub profile: Profile,
    pub session: Option<Arc<Session>>,
    /// See [`crate::gateway::McpClient`].
    pub era: Era,
    pub url_era: Era,
}

impl ListClient {
    pub fn of(request: &ClientRequest) -> Self {
        let profile = match &request.session {
            Some(session) => session.profile,
            None => Profile::of(&request.client.capabilities),
        };
        Self {
            principal: request.client.principal.clone(),
            profile,
            session: request.session.clone(),
            era: request.client.era,
            url_era: request.client.url_era,
        }
    }

    pub fn on_behalf_of(&self) -> OnBehalfOf<'_> {
        OnBehalfOf {
            profile: self.profile,
            session: self.session.as_deref().map(|session| session.id.as_str()),
            ..OnBehalfOf::principal(&self.principal)
        }
    }
}

impl ListReader {
    /// The list of a server for this client if it may differ from the common list.
    pub(in crate::gateway) async fn own_list(
        &self,
        upstream: &UpstreamHandle,
        kind: ListKind,
        client: &ListClient,
        deadline: Deadline,
    ) -> Option<Arc<Vec<Descriptor>>> {
        let server = upstream.name();
        let entry = self.registry.view().get(server.as_str())?;
        let operation = &entry.operation;
        let mut era = upstream.era();
        // Only the modern list says which tools have tasks.
        if era == Era::Modern && !upstream.info().has_task_extension() {
            era = if operation.is_process() {
                client.era
            } else {
                client.url_era
            };
        }
        let mut on_behalf_of = client.on_behalf_of();
        if !self.upstreams.has_dedicated(upstream, &on_behalf_of, era) {
            let has_process_per_profile = operation.process_per_capabilities && operation.sharing.is_shared();
            if upstream.era() == Era::Modern
                || upstream.is_of_account()
                || self.upstreams.list_is_private(server, kind)
                || client.profile.is_none()
                || (operation.is_process() && !has_process_per_profile)
            {
                return None;
            }
            // A list must not open a session for each window or user at each server.
            on_behalf_of.window = None;
            on_behalf_of.session = None;
            if operation.sharing.is_shared() {
                on_behalf_of.owner = ConnectionOwner::Identity(FOR_LISTS);
            }
        }
        let own = async {
            let upstreams = &self.upstreams;
            let mut upstream = upstream.clone();
            if era == Era::Legacy {
                upstream = upstreams.in_older_era(upstream, &on_behalf_of, deadline).await?;
            }
            let own = upstreams.for_clients(upstream, &on_behalf_of, deadline);
            own.await?.list(kind, deadline).await
        };
        let own: Result<_, UpstreamError> = own.await;
        own.inspect_err(|error| tracing::debug!(%server, %error, "cannot get the server's list for the capabilities of this client"))
            .ok()
    }
}
