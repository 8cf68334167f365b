//! Lists that depend on the client's capabilities. Some servers offer certain tools only to clients that support elicitation, or that
//! show user interfaces.
//!
//! A server of a session-based revision receives the client's capabilities once per connection, so these clients read the lists over their
//! own connection. A process for all clients has received all capabilities, and has one list.

use std::sync::Arc;

use troupe_connections::upstream::{ConnectionOwner, FOR_LISTS, OnBehalfOf, UpstreamHandle};
use troupe_outbound::UpstreamError;
use troupe_protocol::access::Principal;
use troupe_protocol::mcp::{Descriptor, Era, ListKind, Profile};
use troupe_protocol::server::Transport;
use troupe_runtime::Deadline;

use super::ClientRequest;
use super::listings::ListReader;

/// The client for which lists are read.
#[derive(Clone)]
pub(super) struct ListClient {
    pub principal: Arc<Principal>,
    pub profile: Profile,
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
        }
    }
}

impl ListReader {
    /// The list of a server for this client if it may differ from the common list.
    pub(super) async fn own_list(
        &self,
        upstream: &UpstreamHandle,
        kind: ListKind,
        client: &ListClient,
        deadline: Deadline,
    ) -> Option<Arc<Vec<Descriptor>>> {
        if upstream.era() == Era::Modern {
            return None;
        }
        if client.profile.is_none() && !self.upstreams.has_session_of_all(upstream.name()) {
            return None;
        }
        let server = upstream.name().clone();
        let operation = {
            let view = self.registry.view();
            view.get(server.as_str())?.operation.clone()
        };
        let mut on_behalf_of = OnBehalfOf {
            profile: client.profile,
            owner: ConnectionOwner::Principal(&client.principal),
            session: None,
        };
        let is_process = matches!(operation.transport, Some(Transport::Stdio { .. }));
        // The process that answers the calls of these clients may have added tools since its start.
        let has_dedicated = self.upstreams.has_dedicated(upstream, &on_behalf_of);
        if client.profile.is_none() && !has_dedicated {
            return None;
        }
        let is_shared = operation.sharing.is_shared() && operation.accounts.are_shared();
        if is_process
            && !has_dedicated
            && !(operation.process_per_capabilities && operation.sharing.is_shared())
        {
            return None;
        }
        if is_shared && !has_dedicated {
            // A list must not open a session for each user at each server.
            on_behalf_of.owner = ConnectionOwner::Identity(FOR_LISTS);
        }
        let own = async {
            let upstreams = &self.upstreams;
            let own = upstreams.for_clients(upstream.clone(), &on_behalf_of, deadline);
            own.await?.list(kind, deadline).await
        };
        let own: Result<_, UpstreamError> = own.await;
        own.inspect_err(|error| tracing::debug!(%server, %error, "cannot get the server's list for the capabilities of this client"))
            .ok()
    }
}
