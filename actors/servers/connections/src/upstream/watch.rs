//! Subscriptions to resources. The subscriptions of all clients on all nodes are merged into one at each server.
//!
//! A client that subscribes to a resource holds a [`ResourceWatch`] on it. The first watch on a node subscribes at the
//! server, and dropping the last one unsubscribes: with `resources/subscribe` and `resources/unsubscribe` at a legacy
//! server, with a new `subscriptions/listen` at a modern one. Subscriptions end with their connection, and are made
//! again over the next one.
//!
//! A server that is a process runs on one node of the cluster. The other nodes always send that node the complete
//! list of their clients' subscriptions, so that repeated and reordered messages do no harm. It removes the lists of
//! nodes that are gone.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::StreamExt;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use serde_json::value::to_raw_value;
use tokio::sync::broadcast::error::RecvError;
use tokio::time::Instant;
use troupe_cluster::ActorLocation;
use troupe_outbound::UpstreamError;
use troupe_protocol::cluster::MemberState;
use troupe_protocol::id::NodeId;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::mcp::{Era, method};
use troupe_protocol::server::ServerName;
use troupe_runtime::{Deadline, OpaqueArc};

use crate::upstream::connection_key::ConnectionKey;
use crate::upstream::events::UpstreamEvent;
use crate::upstream::in_flight::options::CallOptions;
use crate::upstream::params::Envelope;
use crate::upstream::placed::watch_remotely;
use crate::upstream::pool::UpstreamConnectionPool;
use crate::upstream::pooled_server::PooledServer;
use crate::upstream::subscriptions::{
    ActiveSubscriptions, RESOURCES_MAX, RejectedSubscriptions, SubscriptionOutcome, SubscriptionTarget,
    Subscriptions,
};
use crate::upstream::transport::connection::Connection;

/// Time for which changes are collected before they are applied: many sessions may end at the same time.
const GATHER_TIME: Duration = Duration::from_millis(50);
/// Timeout for applying all changes.
const MAKE_TIME_MAX: Duration = Duration::from_secs(30);
/// Timeout of the server for one of many subscriptions: it may answer the others.
const ONE_TIME_MAX: Duration = Duration::from_secs(5);
/// Maximum number of subscriptions that are made at the same time.
const AT_ONCE_MAX: usize = 16;
/// After this time, the remaining subscriptions wait for the next round, so that a new one does not wait for all of
/// them.
const ROUND_TIME_MAX: Duration = Duration::from_secs(5);

/// Why a subscription failed.
#[derive(Debug, thiserror::Error)]
pub enum WatchError {
    /// The server rejected it with this error object.
    #[error("the server rejected the subscription: {0}")]
    Refused(Box<str>),
    /// The modern server has not confirmed the subscription.
    #[error("server {0} does not report changes of this resource")]
    NotOffered(ServerName),
    /// The limit of subscriptions is reached.
    #[error("the limit of {RESOURCES_MAX} subscribed resources per server is reached; retry later")]
    TooMany,
    /// The server did not answer.
    #[error(transparent)]
    Upstream(#[from] UpstreamError),
}

/// A client's subscription to a resource; dropping it unsubscribes.
pub struct ResourceWatch {
    uri: String,
    subscriptions: Arc<Subscriptions>,
}

impl fmt::Debug for ResourceWatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Watch({})", self.uri)
    }
}

impl Drop for ResourceWatch {
    fn drop(&mut self) {
        if self.subscriptions.wants.lock().release(&self.uri) {
            self.subscriptions.schedule();
        }
    }
}

/// Whether a subscription may start the server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ConnectPolicy {
    IfNeedBe,
    /// Unsubscribing does not start a server.
    Never,
}

/// Subscribes to changes of this resource until the watch is dropped. They arrive as
/// [`UpstreamEvent::ResourceUpdated`].
pub(in crate::upstream) async fn watch(
    connection_pool: &OpaqueArc<UpstreamConnectionPool>,
    server: &ServerName,
    connection_key: &ConnectionKey,
    uri: &str,
    deadline: Deadline,
) -> Result<ResourceWatch, WatchError> {
    let subscriptions = connection_pool.watches.of(server, connection_key);
    if !subscriptions.wants.lock().add(uri) {
        return Err(WatchError::TooMany);
    }
    // From here on, dropping the watch unsubscribes.
    let watch = ResourceWatch {
        uri: uri.to_owned(),
        subscriptions: Arc::clone(&subscriptions),
    };
    let SubscriptionOutcome { refused, is_all } = make(
        connection_pool,
        &subscriptions,
        ConnectPolicy::IfNeedBe,
        Some(uri),
        deadline,
    )
    .await?;
    if !is_all {
        subscriptions.schedule();
    }
    match refused.get(uri) {
        None => Ok(watch),
        Some(error) if error.is_empty() => Err(WatchError::NotOffered(server.clone())),
        Some(error) => Err(WatchError::Refused(error.as_str().into())),
    }
}

/// Sets the resources that another node's clients subscribe to at a server on this node. Returns the rejected
/// ones.
pub(in crate::upstream) async fn watch_for_node(
    connection_pool: &OpaqueArc<UpstreamConnectionPool>,
    server: &ServerName,
    connection_key: &ConnectionKey,
    node: NodeId,
    uris: BTreeSet<String>,
    deadline: Deadline,
) -> Result<RejectedSubscriptions, UpstreamError> {
    let subscriptions = connection_pool.watches.of(server, connection_key);
    let connect = if uris.is_empty() {
        ConnectPolicy::Never
    } else {
        ConnectPolicy::IfNeedBe
    };
    subscriptions.wants.lock().set_of_node(node, uris);
    let SubscriptionOutcome { refused, is_all } =
        make(connection_pool, &subscriptions, connect, None, deadline).await?;
    if !is_all {
        subscriptions.schedule();
    }
    Ok(refused)
}

/// Applies the subscriptions at a server, or only this one if the server handles each separately.
async fn make(
    connection_pool: &OpaqueArc<UpstreamConnectionPool>,
    subscriptions: &Arc<Subscriptions>,
    connect: ConnectPolicy,
    only: Option<&str>,
    deadline: Deadline,
) -> Result<SubscriptionOutcome, UpstreamError> {
    let name = &subscriptions.name;
    let key = &subscriptions.connection_key;
    let mut made = tokio::time::timeout_at(deadline.instant(), subscriptions.made.lock())
        .await
        .map_err(|_| UpstreamError::Overloaded {
            server: name.clone(),
            reason: "the resource subscriptions are being restored; retry later".to_owned(),
        })?;
    let made = &mut *made;
    subscriptions.has_changed.store(false, Ordering::Release);
    if (connection_pool.is_placed(name) || connection_pool.locate_session(name, key).is_some())
        && let ActorLocation::At(node, _) = connection_pool
            .cluster
            .locate(&connection_pool.addresses.of(name, &key.identity))
    {
        subscriptions.wants.lock().of_nodes.clear();
        made.begin_at(SubscriptionTarget::Node(node));
        let wanted = subscriptions.wants.lock().of_this_node();
        if wanted != made.uris {
            made.refused = watch_remotely(connection_pool, name, key, &wanted, deadline).await?;
            made.uris = wanted;
        }
        return Ok(made.outcome(true));
    }
    let pooled_server = match connect {
        ConnectPolicy::IfNeedBe => Some(connection_pool.server_for(name, key, deadline).await?),
        ConnectPolicy::Never => connection_pool.find(name, key),
    };
    let Some(pooled_server) = pooled_server else {
        return Ok(SubscriptionOutcome::NOTHING);
    };
    pooled_server.resubscriber.keep_subscriptions(subscriptions);
    let connection = match (
        pooled_server
            .connection()
            .filter(|connection| !connection.is_dormant()),
        connect,
    ) {
        (Some(connection), _) => connection,
        (None, ConnectPolicy::IfNeedBe) => {
            pooled_server
                .ready_for(method::RESOURCES_SUBSCRIBE, deadline)
                .await?
        }
        (None, ConnectPolicy::Never) => return Ok(SubscriptionOutcome::NOTHING),
    };
    made.begin_at(SubscriptionTarget::Connection(
        connection.connection_context.connection,
        pooled_server.resubscriber.sessions_begun(),
    ));
    let wanted = subscriptions.wants.lock().of_all();
    match connection.info.era {
        Era::Legacy => subscribe(&pooled_server, made, &wanted, only, deadline).await,
        Era::Modern => Ok(listen(&connection, made, wanted, deadline).await),
    }
}

/// Removes the subscriptions of nodes that are gone.
fn forget_nodes(connection_pool: &UpstreamConnectionPool, subscriptions: &Subscriptions) {
    let membership = connection_pool.cluster.membership();
    let is_there = |node: &NodeId| {
        let member = membership.members.get(node);
        member.is_some_and(|member| member.state != MemberState::Down)
    };
    let mut wants = subscriptions.wants.lock();
    let before = wants.of_nodes.len();
    wants.of_nodes.retain(|node, _| is_there(node));
    if wants.of_nodes.len() != before {
        subscriptions.has_changed.store(true, Ordering::Release);
    }
}

/// The subscription requests to a legacy server.
trait SubscribeRequests: Sync {
    fn ask<'a>(
        &'a self,
        method: &'static str,
        uri: &'a str,
        deadline: Deadline,
    ) -> BoxFuture<'a, Result<RawReply, UpstreamError>>;
}

impl SubscribeRequests for Arc<PooledServer> {
    fn ask<'a>(
        &'a self,
        method: &'static str,
        uri: &'a str,
        deadline: Deadline,
    ) -> BoxFuture<'a, Result<RawReply, UpstreamError>> {
        Box::pin(async move {
            let params = to_raw_value(&serde_json::json!({ "uri": uri })).ok();
            let options = CallOptions::own(deadline);
            self.request_for_client(method, Envelope::read(params.as_deref()), options)
                .await
        })
    }
}

/// Applies the subscriptions at a legacy server, or only this one. Those without an answer in time are left for the
/// next round, and delay nothing else.
async fn subscribe(
    server: &dyn SubscribeRequests,
    made: &mut ActiveSubscriptions,
    wanted: &BTreeSet<String>,
    only: Option<&str>,
    deadline: Deadline,
) -> Result<SubscriptionOutcome, UpstreamError> {
    let (mut to_make, to_take_back) = made.difference(wanted);
    if let Some(uri) = only.filter(|only| to_make.iter().any(|uri| uri == only)) {
        let reply = server.ask(method::RESOURCES_SUBSCRIBE, uri, deadline).await?;
        made.answered(uri.to_owned(), &reply);
    }
    if only.is_some() {
        to_make.retain(|uri| Some(uri.as_str()) != only);
        return Ok(made.outcome(to_make.is_empty() && to_take_back.is_empty()));
    }
    let until = Instant::now() + ROUND_TIME_MAX.min(deadline.remaining());
    let making = to_make.into_iter().map(|uri| -> BoxFuture<'_, _> {
        Box::pin(async move {
            // Those that have not begun by then wait for the next round.
            if Instant::now() >= until {
                return (uri, None);
            }
            let one = Deadline::within(ONE_TIME_MAX.min(deadline.remaining()));
            let reply = server.ask(method::RESOURCES_SUBSCRIBE, &uri, one).await;
            (uri, reply.ok())
        })
    });
    let mut is_all = true;
    let mut making = futures::stream::iter(making).buffer_unordered(AT_ONCE_MAX);
    while let Some((uri, reply)) = making.next().await {
        match reply {
            Some(reply) => made.answered(uri, &reply),
            None => is_all = false,
        }
    }
    for uri in to_take_back {
        // If the server fails to unsubscribe, it sends notifications that have no receiver.
        if made.refused.remove(&uri).is_none() {
            let one = Deadline::within(ONE_TIME_MAX.min(deadline.remaining()));
            let _ = server.ask(method::RESOURCES_UNSUBSCRIBE, &uri, one).await;
        }
        made.uris.remove(&uri);
    }
    Ok(made.outcome(is_all))
}

/// Applies the subscriptions at a modern server.
async fn listen(
    connection: &Connection,
    made: &mut ActiveSubscriptions,
    wanted: BTreeSet<String>,
    deadline: Deadline,
) -> SubscriptionOutcome {
    if wanted == made.uris {
        return made.outcome(true);
    }
    let taken = connection.listen_to_resources(&wanted, deadline).await;
    made.listened(wanted, taken)
}

/// Removes subscriptions that no client wants any more, and restores those that were lost with a connection. Never
/// returns.
pub(in crate::upstream) async fn keep_watches(connection_pool: OpaqueArc<UpstreamConnectionPool>) {
    let mut events = connection_pool.events.subscribe();
    let mut epochs = connection_pool.cluster.epochs();
    let mut making = FuturesUnordered::new();
    loop {
        // Servers whose subscriptions are applied again even if they appear complete.
        let mut lost: Option<ServerName> = None;
        let mut are_all_lost = false;
        tokio::select! {
            () = connection_pool.watches.changed.notified() => tokio::time::sleep(GATHER_TIME).await,
            event = events.recv() => match event {
                Ok(UpstreamEvent::Up { server, .. }) => lost = Some(server),
                Ok(_) => continue,
                Err(RecvError::Lagged(_)) => are_all_lost = true,
                Err(RecvError::Closed) => return,
            },
            changed = epochs.changed() => {
                if changed.is_err() {
                    return;
                }
                for subscriptions in connection_pool.watches.all() {
                    forget_nodes(&connection_pool, &subscriptions);
                }
            }
            Some(()) = making.next(), if !making.is_empty() => continue,
        }
        for subscriptions in connection_pool.watches.all() {
            let is_lost = are_all_lost || lost.as_ref() == Some(&subscriptions.name);
            if is_lost || subscriptions.has_changed.load(Ordering::Acquire) {
                making.push(make_again(connection_pool.clone(), subscriptions, is_lost));
            }
        }
    }
}

async fn make_again(
    connection_pool: OpaqueArc<UpstreamConnectionPool>,
    subscriptions: Arc<Subscriptions>,
    is_lost: bool,
) {
    if is_lost {
        let mut made = subscriptions.made.lock().await;
        // For a connection of this node, its session number shows a loss; another node may have a new connection.
        if matches!(made.at, Some(SubscriptionTarget::Node(_))) {
            made.at = None;
        }
    }
    let deadline = Deadline::within(MAKE_TIME_MAX);
    let made = make(
        &connection_pool,
        &subscriptions,
        ConnectPolicy::Never,
        None,
        deadline,
    )
    .await;
    if let Err(error) = &made {
        tracing::debug!(server = %subscriptions.name, %error, "cannot restore subscriptions");
    }
    let is_all = made.is_ok_and(|outcome| outcome.is_all);
    if let Some(pause) = subscriptions.tried(is_all || !subscriptions.is_wanted()) {
        tokio::time::sleep(pause).await;
        subscriptions.schedule();
    }
}

#[cfg(test)]
mod tests;
