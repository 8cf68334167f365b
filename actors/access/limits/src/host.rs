//! The counts that this node owns: answers the nodes that borrow of them, and the owners of other counts.

use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use futures::future::BoxFuture;
use parking_lot::Mutex;
use troupe_cluster::dispatcher::OwnershipCheck;
use troupe_cluster::{EntityContext, EntityHost, ServiceError};
use troupe_protocol::cluster::{EntityKind, Epoch};

use crate::clock::now_ms;
use crate::context::{LimitsContext, RPC};
use crate::owner::{CountOwner, OwnedCount};
use crate::wire::{OwnerRequest, OwnerResponse};

pub(super) struct LimitsHost {
    /// The cluster holds this, and the context holds the cluster.
    context: Weak<LimitsContext>,
    counts: Mutex<HashMap<String, Arc<tokio::sync::Mutex<OwnedCount>>>>,
    /// When the owners of addresses last changed.
    changed_at: AtomicU64,
    /// What this node owns since then.
    owned: Mutex<Option<OwnershipCheck>>,
}

impl LimitsHost {
    /// Takes the part of this node.
    pub fn register(context: &Arc<LimitsContext>) -> Arc<Self> {
        let host = Arc::new(Self {
            context: Arc::downgrade(context),
            counts: Mutex::default(),
            changed_at: AtomicU64::new(now_ms()),
            owned: Mutex::default(),
        });
        let cluster = &context.cluster;
        cluster.host(EntityKind::Limit, Arc::<Self>::clone(&host));
        cluster.serve_with(RPC, context, |context, request, _| async move {
            Ok(context.tell(request))
        });
        host
    }

    /// Forgets counts of which nothing is lent.
    pub fn forget_idle(&self) {
        let now = now_ms();
        self.counts.lock().retain(|_, count| {
            let is_used = Arc::strong_count(count) > 1;
            is_used || count.try_lock().is_ok_and(|count| !count.is_idle(now))
        });
    }
}

impl EntityHost for LimitsHost {
    type Request = OwnerRequest;

    fn ask(
        &self,
        key: String,
        question: OwnerRequest,
        context: EntityContext,
    ) -> BoxFuture<'static, Result<OwnerResponse, ServiceError>> {
        let limits = self.context.upgrade();
        let count = Arc::clone(self.counts.lock().entry(key.clone()).or_default());
        let changed_at = self.changed_at.load(Ordering::Relaxed);
        Box::pin(async move {
            let limits = limits.ok_or_else(ServiceError::stopping)?;
            let Some(quantity) = limits.quantity_of(&key) else {
                return Ok(OwnerResponse::UnknownLimit);
            };
            let owner = CountOwner {
                limits: &limits,
                key: &key,
                changed_at,
                deadline: context.deadline,
            };
            let answered = owner.answer(&mut *count.lock().await, quantity, &question).await;
            answered.map_err(|error| ServiceError::from(&error))
        })
    }

    fn settle(&self, _: Epoch, owned: OwnershipCheck) -> BoxFuture<'static, ()> {
        self.changed_at.store(now_ms(), Ordering::Relaxed);
        let before = self.owned.lock().replace(Arc::clone(&owned));
        // What has just come may have been asked for already, by a count that did not know when.
        let owned_before = |key: &str| before.as_ref().is_some_and(|before| before(key));
        self.counts
            .lock()
            .retain(|key, _| owned(key) && owned_before(key));
        Box::pin(async {})
    }

    fn count(&self) -> usize {
        self.counts.lock().len()
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use troupe_store::Store;

    use super::super::storage::LimitTrees;
    use super::*;

    #[tokio::test]
    async fn a_count_is_kept_only_while_the_node_owns_it_without_a_break() {
        let folder = tempfile::tempdir().unwrap();
        let trees = LimitTrees::open(&Store::open(folder.path()).unwrap());
        let cluster = troupe_cluster::testkit::alone();
        let context = Arc::new(LimitsContext::new(trees, cluster));
        let host = LimitsHost::register(&context);
        for (owned, kept) in [(true, 0), (true, 1), (false, 0), (true, 0), (true, 1)] {
            host.counts.lock().entry("all/".to_owned()).or_default();
            host.settle(Epoch(1), Arc::new(move |_: &str| owned)).await;
            assert_eq!(host.count(), kept);
        }
    }
}
