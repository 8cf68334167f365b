//! A host for placed actors, which records which address it served and when.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use tokio::time::Instant;
use troupe_protocol::cluster::Epoch;
use troupe_protocol::error::Code;
use troupe_protocol::id::NodeId;

use super::KEYS;
use crate::EntityRequest;
use crate::dispatcher::OwnershipCheck;
use crate::identity::{EnrolDesk, EnrolGrant, JoinRefusal, JoiningNode, KeyFingerprint, TokenHash};
use crate::link::{LinkContext, LinkService};
use crate::{EntityContext, EntityHost, NewWork, ServiceError};
use troupe_runtime::Deadline;

/// Which node served which address, from when to when.
#[derive(Clone, Default)]
pub struct Account(Arc<Mutex<Entries>>);

#[derive(Default)]
struct Entries {
    /// How long a host still works on actors that it has handed over.
    lingers: Duration,
    /// How many actors each node ran when it first finished its work.
    finished: BTreeMap<NodeId, usize>,
    open: BTreeMap<(String, NodeId), Instant>,
    closed: Vec<(String, NodeId, Instant, Instant)>,
    /// What each node was last told to keep.
    owned: BTreeMap<NodeId, OwnershipCheck>,
}

impl Account {
    fn act(&self, key: &str, node: NodeId) {
        self.0
            .lock()
            .open
            .entry((key.to_owned(), node))
            .or_insert_with(Instant::now);
    }

    fn end(&self, node: NodeId, is_kept: impl Fn(&str) -> bool) {
        let mut entries = self.0.lock();
        let ended: Vec<_> = entries
            .open
            .keys()
            .filter(|(key, at)| *at == node && !is_kept(key))
            .cloned()
            .collect();
        for (key, node) in ended {
            let since = entries.open.remove(&(key.clone(), node)).unwrap();
            entries.closed.push((key, node, since, Instant::now()));
        }
    }

    pub fn linger(&self, lingers: Duration) {
        self.0.lock().lingers = lingers;
    }

    pub fn acting_at(&self, node: NodeId) -> usize {
        self.0.lock().open.keys().filter(|(_, at)| *at == node).count()
    }

    pub fn finished_with(&self, node: NodeId) -> usize {
        self.0.lock().finished.get(&node).copied().unwrap_or_default()
    }

    /// Checks that no two nodes served one key at the same time.
    pub fn check(&self) {
        let entries = self.0.lock();
        let now = Instant::now();
        let open = entries
            .open
            .iter()
            .map(|((key, node), since)| (key.clone(), *node, *since, now));
        let all: Vec<_> = entries.closed.iter().cloned().chain(open).collect();
        assert!(all.len() >= KEYS, "only {} entries", all.len());
        for (index, (key, node, from, to)) in all.iter().enumerate() {
            for (other_key, other, other_from, other_to) in &all[index + 1..] {
                let is_overlap = key == other_key && node != other && from < other_to && other_from < to;
                assert!(!is_overlap, "{node} and {other} both acted for {key}");
            }
        }
    }
}

/// Answers with the node's ID. Serves a key from its first request until `settle` withdraws it.
pub(super) struct Host {
    pub(super) node: NodeId,
    pub(super) account: Account,
}

impl EntityRequest for () {
    type Response = NodeId;
    type Partial = ();
}

impl EntityHost for Host {
    type Request = ();

    fn ask(
        &self,
        key: String,
        (): (),
        _context: EntityContext,
    ) -> BoxFuture<'static, Result<NodeId, ServiceError>> {
        self.account.act(&key, self.node);
        let node = self.node;
        Box::pin(async move { Ok(node) })
    }

    fn settle(&self, _epoch: Epoch, owned: OwnershipCheck) -> BoxFuture<'static, ()> {
        let account = self.account.clone();
        let node = self.node;
        let mut entries = self.account.0.lock();
        entries.owned.insert(node, Arc::clone(&owned));
        let running = entries.open.clone();
        Box::pin(async move {
            // Stopping takes its time.
            tokio::time::sleep(Duration::from_millis(5)).await;
            // Keep an actor that has started meanwhile under a later call of `settle`.
            let owned_now = Arc::clone(&account.0.lock().owned[&node]);
            let is_later = |key: &str| !running.contains_key(&(key.to_owned(), node)) && owned_now(key);
            account.end(node, |key| owned(key) || is_later(key));
            let lingers = account.0.lock().lingers;
            tokio::time::sleep(lingers).await;
        })
    }

    fn finish_work(&self, _: NewWork, _: Deadline) -> BoxFuture<'static, ()> {
        let actors = self.account.acting_at(self.node);
        self.account.0.lock().finished.entry(self.node).or_insert(actors);
        Box::pin(async {})
    }

    fn count(&self) -> usize {
        self.account.acting_at(self.node)
    }
}

/// Takes the place of the services of a stopped node, so that they release its store.
pub(super) struct StoppedNode;

impl LinkService for StoppedNode {
    fn ask(&self, _: NodeId, _: Bytes, _: LinkContext) -> BoxFuture<'static, Result<Bytes, ServiceError>> {
        Box::pin(async { Err(ServiceError::new(Code::ShuttingDown, "gone")) })
    }

    fn tell(&self, _: NodeId, _: Bytes) {}
}

impl EnrolDesk for StoppedNode {
    fn admit(
        &self,
        _: TokenHash,
        _: KeyFingerprint,
        _: JoiningNode,
    ) -> BoxFuture<'static, Result<EnrolGrant, JoinRefusal>> {
        let code = Code::ShuttingDown;
        let detail = "gone".to_owned();
        Box::pin(async move { Err(JoinRefusal { code, detail }) })
    }

    fn knows(&self, _: TokenHash) -> bool {
        false
    }
}
