//! Subscriptions to resources, of clients of both eras at servers of both, at a server's own endpoint and at that of all.
//!
//! A client's subscription belongs to its session or its stream. All subscriptions to a resource share one subscription of
//! the gateway at the server ([`ResourceWatch`]). Updates of the server become notices to the subscribed clients.

use std::borrow::Cow;
use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use troupe_connections::upstream::UpstreamsHandle;
use troupe_connections::upstream::{ConnectionOwner, OnBehalfOf, ResourceWatch, WatchError};
use troupe_protocol::access::Principal;
use troupe_protocol::mcp::{Era, Profile, method};
use troupe_protocol::server::ServerName;
use troupe_protocol::server::name::BUILTIN_SERVER;
use troupe_protocol::virtual_server::VirtualKind;
use troupe_registry::RegistryHandle;
use troupe_registry::VirtualServersHandle;
use troupe_runtime::OpaqueArc;
use troupe_runtime::{Deadline, boxed_future};

use super::connector::ServerConnector;
use super::offers::VirtualOffers;
use super::params::required_uri;
use super::permitted::ServerDirectory;
use super::refusal::GatewayRefusal;
use super::resolve::NameResolver;
use super::{ClientRequest, McpClient};
use crate::answer::GatewayResponse;
use crate::endpoint::McpEndpoint;
use crate::notices::Notices;
use crate::sessions::messages::SessionsHandle;
use crate::sessions::session::{SUBSCRIPTION_URI_BYTES_MAX, SUBSCRIPTIONS_MAX, Session};

/// What a modern client subscribed to when it began to listen.
#[derive(Debug, Default)]
pub struct ClientSubscription {
    watches: Vec<(String, ResourceWatch)>,
}

impl ClientSubscription {
    /// Whether the client is subscribed to this resource.
    pub fn includes(&self, uri: &str) -> bool {
        self.watches.iter().any(|(watched, _)| watched == uri)
    }

    /// The resources to which the client is subscribed.
    pub fn uris(&self) -> impl Iterator<Item = &str> {
        self.watches.iter().map(|(uri, _)| uri.as_str())
    }
}

/// Watches resources at their servers for clients.
#[derive(Clone)]
pub struct ResourceSubscriptions {
    pub(super) upstreams: UpstreamsHandle,
    pub(super) registry: RegistryHandle,
    pub(super) virtual_servers: VirtualServersHandle,
    pub(super) sessions: SessionsHandle,
    pub(super) connector: OpaqueArc<ServerConnector>,
    pub(super) directory: OpaqueArc<ServerDirectory>,
    pub(super) offers: OpaqueArc<VirtualOffers>,
    pub(super) resolver: OpaqueArc<NameResolver>,
}

impl ResourceSubscriptions {
    /// Says whether the principal may read the resource that has an address at the endpoint. Decided once for each
    /// server, and again after a change of the access rules.
    pub fn readable(
        &self,
        principal: Arc<Principal>,
        endpoint: McpEndpoint,
    ) -> impl Fn(&str) -> bool + Send + Sync + use<> {
        let watcher = self.clone();
        let changes = self.upstreams.gate().list_changes();
        let decided: Mutex<(_, HashMap<ServerName, bool>)> = Mutex::new((changes, HashMap::new()));
        move |uri| {
            let Ok((server, _)) = watcher.server_of(&endpoint, uri) else {
                return false;
            };
            let (changes, readable) = &mut *decided.lock();
            if let Some(changes) = changes
                && changes.has_changed().unwrap_or(true)
            {
                changes.mark_unchanged();
                readable.clear();
            }
            let decide = |server: &ServerName| {
                let principal = watcher.directory.principal_at(&principal, &endpoint);
                watcher.directory.check_read(&principal, server).is_ok()
            };
            *readable.entry(server).or_insert_with_key(decide)
        }
    }

    /// The notices for the clients of this endpoint, from now on.
    pub fn notices(&self, endpoint: &McpEndpoint) -> Notices {
        Notices::new(endpoint, &self.upstreams, &self.registry, &self.virtual_servers)
    }

    /// The answer to a legacy client that subscribes to a resource or unsubscribes.
    pub(super) async fn answer_subscriber(
        &self,
        request: &ClientRequest,
    ) -> Result<GatewayResponse, GatewayRefusal> {
        let session = if request.client.era == Era::Legacy {
            request.session.as_ref()
        } else {
            None
        };
        let session = session.ok_or_else(|| GatewayRefusal::MethodNotFound(request.method.to_string()))?;
        let uri = required_uri(request.params.as_deref())?;
        if request.method == method::RESOURCES_UNSUBSCRIBE {
            session.unsubscribe(&uri);
        } else {
            check_length(&uri)?;
            if !session.may_subscribe(&uri) {
                return Err(too_many());
            }
            let watch = match self.watch(&request.endpoint, &request.client, &uri).await? {
                Ok(watch) => watch,
                Err(refused) => return Ok(GatewayResponse::of_error(refused.into())),
            };
            if !session.subscribe(&uri, watch) {
                return Err(too_many());
            }
        }
        self.sessions.keep(session).await;
        Ok(GatewayResponse::Result("{}".into()))
    }

    /// Subscribes a modern client to these resources, as far as their servers support it.
    #[boxed_future]
    pub async fn subscribe(
        &self,
        endpoint: &McpEndpoint,
        client: &McpClient,
        uris: &[String],
    ) -> ClientSubscription {
        let watching = uris.iter().take(SUBSCRIPTIONS_MAX).map(|uri| async move {
            match self.watch(endpoint, client, uri).await {
                Ok(Ok(watch)) => Some((uri.clone(), watch)),
                Ok(Err(refused)) => {
                    tracing::debug!(%endpoint, uri, %refused, "a server rejected a subscription");
                    None
                }
                Err(error) => {
                    tracing::debug!(%endpoint, uri, %error, "cannot subscribe to a resource");
                    None
                }
            }
        });
        let watches = futures::future::join_all(watching).await;
        ClientSubscription {
            watches: watches.into_iter().flatten().collect(),
        }
    }

    /// Subscribes to what the session was subscribed to over another node's connection to the server.
    pub(super) fn subscribe_again(&self, session: &Arc<Session>) {
        let subscriptions = session.subscriptions();
        if subscriptions.is_empty() {
            return;
        }
        let watcher = self.clone();
        let session = Arc::clone(session);
        let sessions = self.sessions.clone();
        sessions.finish(Box::pin(async move {
            let endpoint = &session.settled.endpoint;
            for uri in subscriptions {
                let on_behalf_of = session.on_behalf_of();
                match watcher
                    .watch_for(endpoint, Era::Legacy, Era::Legacy, &on_behalf_of, &uri)
                    .await
                {
                    Ok(Ok(watch)) => session.watched_again(&uri, watch),
                    Ok(Err(error)) => {
                        tracing::debug!(%endpoint, uri, %error, "cannot restore a subscription")
                    }
                    Err(error) => tracing::debug!(%endpoint, uri, %error, "cannot restore a subscription"),
                }
            }
        }));
    }

    async fn watch(
        &self,
        endpoint: &McpEndpoint,
        client: &McpClient,
        uri: &str,
    ) -> Result<Result<ResourceWatch, Box<serde_json::value::RawValue>>, GatewayRefusal> {
        let on_behalf_of = OnBehalfOf {
            profile: Profile::of(&client.capabilities),
            ..OnBehalfOf::principal(&client.principal)
        };
        self.watch_for(endpoint, client.era, client.url_era, &on_behalf_of, uri)
            .await
    }

    /// Has the server that is meant tell of the resource; or the error with which it refuses.
    async fn watch_for(
        &self,
        endpoint: &McpEndpoint,
        era: Era,
        url_era: Era,
        on_behalf_of: &OnBehalfOf<'_>,
        uri: &str,
    ) -> Result<Result<ResourceWatch, Box<serde_json::value::RawValue>>, GatewayRefusal> {
        check_length(uri)?;
        let (mut server, own) = self.server_of(endpoint, uri)?;
        if let McpEndpoint::Virtual(name) = endpoint
            && let Some(at) = self.virtual_servers.get(name.as_str())
        {
            // Among several whole servers, their lists decide.
            server = Box::pin(self.offers.resource_item(&at, uri, None)).await?.server;
        }
        // Of a session from another node, only the owner is known: access is checked with each notice.
        if let ConnectionOwner::Principal(principal) = on_behalf_of.owner {
            self.directory
                .check_read(&self.directory.principal_at(principal, endpoint), &server)?;
        }
        if server.as_str() == BUILTIN_SERVER {
            return Err(GatewayRefusal::MethodNotFound(
                method::RESOURCES_SUBSCRIBE.to_owned(),
            ));
        }
        let deadline: Deadline = self.connector.deadline(&server);
        let upstreams = &self.upstreams;
        let mut upstream = upstreams.get(&server, deadline).await?;
        let era = if self.connector.has_url(&server) {
            url_era
        } else {
            era
        };
        if era == Era::Legacy {
            // A process sends updates for changes by its own calls, which are those of this client.
            let older = upstreams
                .in_older_era(upstream.clone(), on_behalf_of, deadline)
                .await?;
            if older.info().capabilities["resources"]["subscribe"] == true {
                upstream = older;
            }
        }
        let upstream = upstreams.for_clients(upstream, on_behalf_of, deadline).await?;
        match self.upstreams.watch(&upstream, &own, deadline).await {
            Ok(watch) => Ok(Ok(watch)),
            Err(WatchError::Refused(error)) => serde_json::value::RawValue::from_string(error.into_string())
                .map(Err)
                .map_err(|error| GatewayRefusal::InvalidParams(error.to_string())),
            Err(WatchError::Upstream(error)) => Err(error.into()),
            Err(error @ (WatchError::NotOffered(_) | WatchError::TooMany)) => {
                Err(GatewayRefusal::NotSubscribed(error.to_string()))
            }
        }
    }

    /// The server that has the resource, and its own address for it.
    pub(super) fn server_of<'a>(
        &self,
        endpoint: &McpEndpoint,
        uri: &'a str,
    ) -> Result<(ServerName, Cow<'a, str>), GatewayRefusal> {
        match endpoint {
            McpEndpoint::Server(server) => Ok((server.clone(), Cow::Borrowed(uri))),
            McpEndpoint::Aggregate => {
                let (server, own) = self
                    .resolver
                    .resolve_uri(uri)
                    .ok_or_else(|| GatewayRefusal::UnknownResource(uri.to_owned()))?;
                Ok((server, own))
            }
            McpEndpoint::Virtual(name) => {
                let server = self.virtual_servers.get(name.as_str());
                let item = server.as_ref().and_then(|server| server.find_resource(uri));
                // Resources of virtual servers have URIs of another form.
                let item = item.ok_or_else(|| GatewayRefusal::NotChosen {
                    server: name.clone(),
                    kind: VirtualKind::Resource,
                    name: uri.to_owned(),
                })?;
                let own = match item.exposed_as {
                    Some(_) => Cow::Owned(item.name.clone()),
                    None => Cow::Borrowed(uri),
                };
                Ok((item.server.clone(), own))
            }
        }
    }
}

/// Addresses are stored in several places while there are subscriptions.
fn check_length(uri: &str) -> Result<(), GatewayRefusal> {
    if uri.len() <= SUBSCRIPTION_URI_BYTES_MAX {
        return Ok(());
    }
    Err(GatewayRefusal::InvalidParams(format!(
        "params.uri exceeds {SUBSCRIPTION_URI_BYTES_MAX} bytes"
    )))
}

fn too_many() -> GatewayRefusal {
    GatewayRefusal::NotSubscribed(format!(
        "the session has reached its limit of {SUBSCRIPTIONS_MAX} subscriptions; unsubscribe from another \
         resource"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reached_limit_is_no_invalid_parameter() {
        let refused = too_many().to_string();
        assert!(
            refused.starts_with("cannot subscribe to the resource: "),
            "{refused}"
        );
    }

    #[test]
    fn long_addresses_are_not_subscribed_to() {
        assert!(check_length(&"a".repeat(SUBSCRIPTION_URI_BYTES_MAX)).is_ok());
        assert!(check_length(&"a".repeat(SUBSCRIPTION_URI_BYTES_MAX + 1)).is_err());
    }
}
