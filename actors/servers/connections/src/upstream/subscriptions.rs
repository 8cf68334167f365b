//! The subscriptions to resources that clients want, and those that their servers have. `watch` brings the two in line.

pub(super) mod wants;

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::collections::BTreeSet;
use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::sync::Notify;
use troupe_protocol::id::NodeId;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::retry::Backoff;
use troupe_protocol::server::ServerName;

use crate::upstream::connection_key::ConnectionKey;
use wants::WantedResources;

/// Maximum number of resources of one server that the clients of one node can subscribe to.
pub(super) const RESOURCES_MAX: usize = 10_000;

/// Number of entries from which on those of ended clients are removed.
pub(super) const CLEANUP_FROM: usize = 256;

/// The pauses before failed subscriptions are tried again.
pub(super) const BACKOFF: Backoff = Backoff {
    first: Duration::from_secs(2),
    max: Duration::from_secs(120),
};

/// The servers' error objects for rejected subscriptions, by resource.
pub(in crate::upstream) type RejectedSubscriptions = BTreeMap<String, String>;

/// The subscriptions of this node's clients and of other nodes, by server and by the clients that share a connection
/// to it.
#[derive(Default)]
pub(in crate::upstream) struct ResourceWatches {
    by_connection: Mutex<HashMap<(ServerName, ConnectionKey), Arc<Subscriptions>>>,
    pub changed: Arc<Notify>,
}

impl ResourceWatches {
    pub fn of(&self, name: &ServerName, connection_key: &ConnectionKey) -> Arc<Subscriptions> {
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

    pub fn all(&self) -> Vec<Arc<Subscriptions>> {
        self.by_connection.lock().values().cloned().collect()
    }
}

/// The subscriptions over one connection: those that clients want, and those at the server.
pub(in crate::upstream) struct Subscriptions {
    pub name: ServerName,
    pub connection_key: ConnectionKey,
    pub wants: Mutex<WantedResources>,
    /// Held while changes are applied, so that they are applied one after the other.
    pub made: tokio::sync::Mutex<ActiveSubscriptions>,
    pub has_changed: AtomicBool,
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
    pub fn tried(&self, is_all: bool) -> Option<Duration> {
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
pub(super) enum SubscriptionTarget {
    /// Over this connection, in the session with this number.
    Connection(u64, u64),
    /// At the node that runs the server.
    Node(NodeId),
}

/// The subscriptions that were made at the server.
#[derive(Debug, Default)]
pub(super) struct ActiveSubscriptions {
    pub at: Option<SubscriptionTarget>,
    pub uris: BTreeSet<String>,
    /// Those that the server has rejected.
    pub refused: RejectedSubscriptions,
}

impl ActiveSubscriptions {
    /// The subscriptions to make and to remove, to arrive at the wanted ones.
    pub fn difference(&self, wanted: &BTreeSet<String>) -> (Vec<String>, Vec<String>) {
        let to_make = wanted.difference(&self.uris).cloned().collect();
        let to_take_back = self.uris.difference(wanted).cloned().collect();
        (to_make, to_take_back)
    }

    /// A legacy server has answered one subscription.
    pub fn answered(&mut self, uri: String, reply: &RawReply) {
        if let RawReply::Error(error) = reply {
            self.refused.insert(uri.clone(), error.get().to_owned());
        }
        self.uris.insert(uri);
    }

    /// A modern server has confirmed some of these, or nothing in time: then it is asked again.
    pub fn listened(
        &mut self,
        wanted: BTreeSet<String>,
        taken: Option<BTreeSet<String>>,
    ) -> SubscriptionOutcome {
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

    pub fn outcome(&self, is_all: bool) -> SubscriptionOutcome {
        SubscriptionOutcome {
            refused: self.refused.clone(),
            is_all,
        }
    }

    pub fn begin_at(&mut self, at: SubscriptionTarget) {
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
pub(super) struct SubscriptionOutcome {
    pub refused: RejectedSubscriptions,
    /// Whether all subscriptions have been made.
    pub is_all: bool,
}

impl SubscriptionOutcome {
    /// Without a connection: the subscriptions are made over the next one.
    pub const NOTHING: Self = Self {
        refused: RejectedSubscriptions::new(),
        is_all: true,
    };
}
