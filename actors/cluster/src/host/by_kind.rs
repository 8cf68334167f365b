//! The hosts that run placed actors on this node, by kind.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use futures::future::BoxFuture;
use parking_lot::RwLock;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use troupe_protocol::cluster::Epoch;
use troupe_protocol::cluster::{Address, EntityKind};

use super::EntityContext;
use super::EntityHost;
use super::NewWork;
use super::OwnershipCheck;
use super::decode;
use super::encode;
use crate::link::ServiceError;
use crate::view::{ActorLocation, OwnershipView};
use troupe_runtime::Deadline;

/// How many placed actors of each kind a node runs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlacedCounts(pub BTreeMap<EntityKind, u32>);

impl PlacedCounts {
    /// Of all kinds together.
    pub fn total(&self) -> u32 {
        self.0.values().sum()
    }
}

/// The hosts of a node. They register one by one while the node starts.
pub(crate) struct EntityHosts {
    by_kind: RwLock<BTreeMap<EntityKind, Arc<dyn RawHost>>>,
    changes: watch::Sender<()>,
}

/// An [`EntityHost`] with encoded messages, so that hosts of all kinds have one type.
pub(crate) trait RawHost: Send + Sync {
    fn ask(
        &self,
        key: String,
        request: Bytes,
        context: EntityContext,
    ) -> BoxFuture<'static, Result<Bytes, ServiceError>>;
    fn settle(&self, epoch: Epoch, owned: OwnershipCheck) -> BoxFuture<'static, ()>;
    fn finish_work(&self, new_work: NewWork, deadline: Deadline) -> BoxFuture<'static, ()>;
    fn count(&self) -> usize;
}

impl<Host: EntityHost> RawHost for Host {
    fn ask(
        &self,
        key: String,
        request: Bytes,
        context: EntityContext,
    ) -> BoxFuture<'static, Result<Bytes, ServiceError>> {
        let responding = decode(&request).map(|request| EntityHost::ask(self, key, request, context));
        Box::pin(async move { encode(&responding?.await?) })
    }

    fn settle(&self, epoch: Epoch, owned: OwnershipCheck) -> BoxFuture<'static, ()> {
        EntityHost::settle(self, epoch, owned)
    }

    fn finish_work(&self, new_work: NewWork, deadline: Deadline) -> BoxFuture<'static, ()> {
        EntityHost::finish_work(self, new_work, deadline)
    }

    fn count(&self) -> usize {
        EntityHost::count(self)
    }
}

impl EntityHosts {
    pub fn new() -> Self {
        Self {
            by_kind: RwLock::new(BTreeMap::new()),
            changes: watch::Sender::new(()),
        }
    }

    pub fn add(&self, kind: EntityKind, host: Arc<dyn RawHost>) {
        self.by_kind.write().insert(kind, host);
        self.changes.send_replace(());
    }

    pub fn get(&self, kind: EntityKind) -> Option<Arc<dyn RawHost>> {
        self.by_kind.read().get(&kind).cloned()
    }

    /// Notifies when a host has registered.
    pub fn changes(&self) -> watch::Receiver<()> {
        self.changes.subscribe()
    }

    pub fn counts(&self) -> PlacedCounts {
        let by_kind = self.by_kind.read();
        let counts = by_kind.iter().map(|(kind, host)| (*kind, host.count() as u32));
        PlacedCounts(counts.collect())
    }

    /// Has all hosts finish their running work before they hand over their actors.
    pub async fn finish_work(&self, new_work: NewWork, deadline: Deadline) {
        let hosts: Vec<_> = self.by_kind.read().values().cloned().collect();
        let finishing = hosts.iter().map(|host| host.finish_work(new_work, deadline));
        futures::future::join_all(finishing).await;
    }

    /// Has all hosts stop the actors that this node may not run in this view, and waits until they have.
    pub async fn settle(&self, view: &Arc<OwnershipView>, lease_held: bool) {
        let hosts: Vec<_> = {
            let by_kind = self.by_kind.read();
            by_kind
                .iter()
                .map(|(kind, host)| (*kind, Arc::clone(host)))
                .collect()
        };
        let settled = hosts.into_iter().map(|(kind, host)| {
            let view = Arc::clone(view);
            let epoch = view.epoch();
            let owned = move |key: &str| {
                let address = Address::new(kind, key);
                matches!(view.locate(&address, lease_held), ActorLocation::Here(_))
            };
            host.settle(epoch, Arc::new(owned))
        });
        futures::future::join_all(settled).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pinned::Pinned;

    #[test]
    fn messages_are_pinned() {
        Pinned::new("placement")
            .with::<PlacedCounts>("placed actors")
            .check();
    }
}
