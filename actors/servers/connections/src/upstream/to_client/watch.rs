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

mod wants;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

use futures::StreamExt;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use parking_lot::Mutex;
use serde_json::value::{RawValue, to_raw_value};
use tokio::sync::Notify;
use tokio::sync::broadcast::error::RecvError;
use tokio::time::Instant;
use troupe_cluster::ActorLocation;
use troupe_outbound::UpstreamError;
use troupe_protocol::cluster::MemberState;
use troupe_protocol::id::NodeId;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::mcp::{Era, method};
use troupe_protocol::retry::Backoff;
use troupe_protocol::server::ServerName;
use troupe_runtime::{Deadline, OpaqueArc};

use crate::upstream::call::connection_key::ConnectionKey;
use crate::upstream::call::connection_pool::UpstreamConnectionPool;
use crate::upstream::call::pooled_server::PooledServer;
use crate::upstream::messages::{CallOptions, UpstreamEvent};
use crate::upstream::params::Envelope;
use crate::upstream::placed::{self, watch_remotely};
use crate::upstream::transport::connection::Connection;
use wants::WantedResources;

/// Maximum number of resources of one server that the clients of one node can subscribe to.
const RESOURCES_MAX: usize = 10_000;
/// Time for which changes are collected before they are applied: many sessions may end at the same time.
const GATHER_TIME: Duration = Duration::from_millis(50);
/// Number of entries from which on those of ended clients are removed.
const CLEANUP_FROM: usize = 256;
/// Timeout for applying all changes.
const MAKE_TIME_MAX: Duration = Duration::from_secs(30);
/// Timeout of the server for one of many subscriptions: it may answer the others.
const ONE_TIME_MAX: Duration = Duration::from_secs(5);
/// Maximum number of subscriptions that are made at the same time.
const AT_ONCE_MAX: usize = 16;
/// After this time, the remaining subscriptions wait for the next round, so that a new one does not wait for all of
/// them.
const ROUND_TIME_MAX: Duration = Duration::from_secs(5);
/// The pauses before failed subscriptions are tried again.
const BACKOFF: Backoff = Backoff {
    first: Duration::from_secs(2),
    max: Duration::from_secs(120),
};

/// The servers' error objects for rejected subscriptions, by resource.
pub(in crate::upstream) type RejectedSubscriptions = BTreeMap<String, String>;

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

/// The subscriptions of this node's clients and of other nodes, by server and by the clients that share a connection
/// to it.
#[derive(Default)]
pub(in crate::upstream) struct ResourceWatches {
    by_connection: Mutex<HashMap<(ServerName, ConnectionKey), Arc<Subscriptions>>>,
    changed: Arc<Notify>,
}

impl ResourceWatches {
    fn of(&self, name: &ServerName, connection_key: &ConnectionKey) -> Arc<Subscriptions> {
        let mut all = self.by_connection.lock();
        if all.len() >= CLEANUP_FROM && !all.contains_key(&(name.clone(), connection_key.clone())) {
            // Entries of principals and sessions that have ended. Entries in use have another owner, too.
            all.retain(|_, subscriptions| subscriptions.is_wanted() || Arc::strong_count(subscriptions) > 1);
        }
        let subscriptions = all
            .entry((name.clone(), connection_key.clone()))
            .or_insert_with(|| {
                Arc::new(Subscriptions {
                    name: name.clone(),
                    connection_key: connection_key.clone(),
                    wants: Mutex::default(),
                    made: tokio::sync::Mutex::default(),
                    has_changed: AtomicBool::new(false),
                    failures: AtomicU32::new(0),
                    changed: Arc::clone(&self.changed),
                })
            });
        Arc::clone(subscriptions)
    }

    fn all(&self) -> Vec<Arc<Subscriptions>> {
        self.by_connection.lock().values().cloned().collect()
    }
}

/// The subscriptions over one connection: those that clients want, and those at the server.
pub(in crate::upstream) struct Subscriptions {
    name: ServerName,
    connection_key: ConnectionKey,
    wants: Mutex<WantedResources>,
    /// Held while changes are applied, so that they are applied one after the other.
    made: tokio::sync::Mutex<ActiveSubscriptions>,
    has_changed: AtomicBool,
    /// The number of consecutive rounds in which some subscriptions failed.
    failures: AtomicU32,
    changed: Arc<Notify>,
}

impl Subscriptions {
    /// Whether there are any subscriptions.
    pub fn is_wanted(&self) -> bool {
        let wants = self.wants.lock();
        !wants.here.is_empty() || !wants.of_nodes.is_empty()
    }

    /// The wanted subscriptions, or the connection over which they were made, have changed.
    pub fn schedule(&self) {
        self.has_changed.store(true, Ordering::Release);
        self.changed.notify_one();
    }

    /// Records whether all subscriptions have been made; if not, returns the pause before the next attempt.
    fn tried(&self, is_all: bool) -> Option<Duration> {
        if is_all {
            self.failures.store(0, Ordering::Relaxed);
            return None;
        }
        let failures = self.failures.fetch_add(1, Ordering::Relaxed);
        Some(BACKOFF.pause(failures, fastrand::f64()))
    }
}

/// Where subscriptions were made. They are lost when this changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum SubscriptionTarget {
    /// Over this connection, in the session with this number.
    Connection(u64, u64),
    /// At the node that runs the server.
    Node(NodeId),
}

/// The subscriptions that were made at the server.
#[derive(Debug, Default)]
struct ActiveSubscriptions {
    at: Option<SubscriptionTarget>,
    uris: BTreeSet<String>,
    /// Those that the server has rejected.
    refused: RejectedSubscriptions,
}

impl ActiveSubscriptions {
    /// The subscriptions to make and to remove, to arrive at the wanted ones.
    fn difference(&self, wanted: &BTreeSet<String>) -> (Vec<String>, Vec<String>) {
        let to_make = wanted.difference(&self.uris).cloned().collect();
        let to_take_back = self.uris.difference(wanted).cloned().collect();
        (to_make, to_take_back)
    }

    /// A legacy server has answered one subscription.
    fn answered(&mut self, uri: String, reply: &RawReply) {
        if let RawReply::Error(error) = reply {
            self.refused.insert(uri.clone(), error.get().to_owned());
        }
        self.uris.insert(uri);
    }

    /// A modern server has confirmed some of these, or nothing in time: then it is asked again.
    fn listened(&mut self, wanted: BTreeSet<String>, taken: Option<BTreeSet<String>>) -> SubscriptionOutcome {
        let is_answered = taken.is_some();
        let taken = taken.unwrap_or_default();
        let refused = wanted.difference(&taken).map(|uri| (uri.clone(), String::new()));
        self.refused = refused.collect();
        self.uris = if is_answered { wanted } else { BTreeSet::new() };
        let outcome = self.outcome(is_answered);
        if !is_answered {
            self.refused.clear();
        }
        outcome
    }

    fn outcome(&self, is_all: bool) -> SubscriptionOutcome {
        SubscriptionOutcome {
            refused: self.refused.clone(),
            is_all,
        }
    }

    fn begin_at(&mut self, at: SubscriptionTarget) {
        if self.at != Some(at) {
            *self = Self {
                at: Some(at),
                ..Self::default()
            };
        }
    }
}

/// The result of applying the changes.
#[derive(Debug, PartialEq, Eq)]
struct SubscriptionOutcome {
    refused: RejectedSubscriptions,
    /// Whether all subscriptions have been made.
    is_all: bool,
}

impl SubscriptionOutcome {
    /// Without a connection: the subscriptions are made over the next one.
    const NOTHING: Self = Self {
        refused: RejectedSubscriptions::new(),
        is_all: true,
    };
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
    if (connection_pool.is_placed(name) || connection_pool.sessions().locate_session(name, key).is_some())
        && let ActorLocation::At(node, _) = connection_pool
            .cluster
            .locate(&placed::address_of(name, &key.identity))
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
            self.request_filtered(method, Envelope::read(params.as_deref()), options)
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

/// The parameters with which a modern server is asked for changes of these resources.
pub(in crate::upstream) fn listen_params(uris: &BTreeSet<String>) -> Option<Box<RawValue>> {
    let wanted = serde_json::json!({ "notifications": { "resourceSubscriptions": uris } });
    to_raw_value(&wanted).ok()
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
