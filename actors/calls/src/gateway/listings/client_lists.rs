//! Lists that depend on the client's capabilities. Some servers offer certain tools only to clients that support elicitation, or that
//! show user interfaces.
//!
//! A server of a session-based revision receives the client's capabilities once per connection, so these clients read the lists over their
//! own connection. A process for all clients has received all capabilities, and has one list. A connection that a client has
//! called may also have unlocked tools for it. While the connection for a kind of client is opened, its stored list answers.

use std::sync::Arc;

use troupe_connections::upstream::{ConnectionOwner, FOR_LISTS, OnBehalfOf, UpstreamHandle, is_same_list};
use troupe_outbound::UpstreamError;
use troupe_protocol::access::Principal;
use troupe_protocol::mcp::{Descriptor, Era, ListKind, Profile};
use troupe_runtime::Deadline;

use super::{LIST_TIME_MAX, ListReader};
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
                if !self.upstreams.has_dedicated(upstream, &on_behalf_of, era)
                    && let Some(stored) = self
                        .upstreams
                        .lists()
                        .stored_list_for_profile(server, kind, client.profile)
                        .await
                {
                    self.check_in_background(upstream.clone(), kind, era, client, Arc::clone(&stored));
                    return Some(stored);
                }
            }
        }
        self.read_own_list(upstream, kind, era, &on_behalf_of, deadline)
            .await
    }

    /// Reads the list for this kind of client, and tells clients if it differs from the one that was served.
    fn check_in_background(
        &self,
        upstream: UpstreamHandle,
        kind: ListKind,
        era: Era,
        client: &ListClient,
        served: Arc<Vec<Descriptor>>,
    ) {
        let reader = self.clone();
        let client = client.clone();
        self.sessions.finish(Box::pin(async move {
            let on_behalf_of = OnBehalfOf {
                owner: ConnectionOwner::Identity(FOR_LISTS),
                window: None,
                session: None,
                ..client.on_behalf_of()
            };
            let deadline = Deadline::within(LIST_TIME_MAX);
            let read = reader
                .read_own_list(&upstream, kind, era, &on_behalf_of, deadline)
                .await;
            if read.is_some_and(|items| !is_same_list(&items, &served)) {
                reader.upstreams.lists().announce(upstream.name(), kind).await;
            }
        }));
    }

    async fn read_own_list(
        &self,
        upstream: &UpstreamHandle,
        kind: ListKind,
        era: Era,
        on_behalf_of: &OnBehalfOf<'_>,
        deadline: Deadline,
    ) -> Option<Arc<Vec<Descriptor>>> {
        let server = upstream.name();
        let own = async {
            let upstreams = &self.upstreams;
            let mut upstream = upstream.clone();
            if era == Era::Legacy {
                upstream = upstreams.in_older_era(upstream, on_behalf_of, deadline).await?;
            }
            let own = upstreams.for_clients(upstream, on_behalf_of, deadline);
            own.await?.list(kind, deadline).await
        };
        let own: Result<_, UpstreamError> = own.await;
        own.inspect_err(|error| tracing::debug!(%server, %error, "cannot get the server's list for the capabilities of this client"))
            .ok()
    }
}
