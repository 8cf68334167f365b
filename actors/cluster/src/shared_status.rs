//! The status that each node shares with all others: the latest text under each key, such as the state of each server.
//!
//! Other nodes long-poll for the changes since their last request. So every node has a change within a round
//! trip, an idle node costs one exchange a minute, and a reader continues after a lost connection. State is
//! **cached**: a restarted node begins with an empty status, which readers notice by its random `life` ID.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::Instant;
use troupe_protocol::cluster::MemberState;
use troupe_protocol::id::NodeId;

use super::ClusterHandle;
use crate::rpc::Rpc;
use troupe_runtime::Deadline;

/// The maximum number of keys; the least recently changed one is evicted first.
const KEYS_MAX: usize = 16_384;
/// The longest key and text together, in bytes.
const ENTRY_BYTES_MAX: usize = 32 * 1024;
/// The size limit of one response, which only its last entry may exceed.
const PAGE_BYTES_MAX: usize = 96 * 1024;
/// How long a long poll waits for a change.
const WAIT_MAX: Duration = Duration::from_secs(60);
/// Added to the reader's deadline, so that links treat the request as a subscription. They check a peer that
/// owes the response to a call several times a second, and this response is always outstanding.
const WAIT_MARGIN: Duration = Duration::from_secs(600);
/// How long further changes are collected after the first, because changes come in bursts.
const GATHER_TIME: Duration = Duration::from_millis(20);
/// The pause after a failed request, and after a panic of the reader.
const RETRY_AFTER: Duration = Duration::from_millis(300);

/// Up to where a reader has read.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StatusCursor {
    life: u64,
    version: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StatusPage {
    /// The cursor for the next request.
    now: StatusCursor,
    /// Whether this page starts from the beginning: the reader must discard what it has read before.
    pub is_beginning: bool,
    /// Keys with their latest text, in the order of change.
    pub entries: Vec<(String, String)>,
}

/// The status that this node shares with the others.
#[derive(Debug)]
pub struct SharedStatus {
    life: u64,
    stored: Mutex<StoredStatus>,
    latest: watch::Sender<u64>,
}

#[derive(Debug, Default)]
struct StoredStatus {
    version: u64,
    /// Changes up to this version may have been forgotten.
    forgotten: u64,
    by_version: BTreeMap<u64, (String, String)>,
    by_key: HashMap<String, u64>,
}

impl Default for SharedStatus {
    fn default() -> Self {
        Self {
            life: fastrand::u64(1..),
            stored: Mutex::default(),
            latest: watch::Sender::new(0),
        }
    }
}

/// The method by which other nodes read a status.
pub type StatusRpc = Rpc<StatusCursor, StatusPage>;

impl SharedStatus {
    /// Publishes a text to the other nodes. A text that is too long is dropped.
    pub fn publish(&self, key: impl Into<String>, text: String) {
        let key = key.into();
        if key.len() + text.len() > ENTRY_BYTES_MAX {
            tracing::debug!(
                key,
                bytes = text.len(),
                "a status entry is too large to share with other nodes"
            );
            return;
        }
        let mut stored = self.stored.lock();
        let version = stored.put(key, text);
        // Under the lock, so that versions are published in order: readers wait for higher versions only.
        self.latest.send_replace(version);
    }

    /// As [`publish`](Self::publish), for values with a JSON form.
    pub fn publish_json<T: Serialize>(&self, key: impl Into<String>, value: &T) {
        match serde_json::to_string(value) {
            Ok(text) => self.publish(key, text),
            Err(error) => tracing::warn!(%error, "cannot share status with other nodes"),
        }
    }

    /// The new changes. Waits until there is one, or until the deadline.
    pub async fn next(&self, since: StatusCursor, until: Deadline) -> StatusPage {
        let mut latest = self.latest.subscribe();
        let known = if since.life == self.life { since.version } else { 0 };
        let is_new = since.life != self.life;
        let until = until.instant().min(Instant::now() + WAIT_MAX);
        let something = latest.wait_for(|version| *version > known || is_new);
        let came = matches!(tokio::time::timeout_at(until, something).await, Ok(Ok(_)));
        if came && !is_new {
            tokio::time::sleep(GATHER_TIME).await;
        }
        self.page(since)
    }

    fn page(&self, since: StatusCursor) -> StatusPage {
        let stored = self.stored.lock();
        let is_beginning = since.life != self.life || since.version < stored.forgotten;
        let after = if is_beginning { 0 } else { since.version };
        let mut bytes = 0;
        let mut version = after;
        let mut entries = Vec::new();
        for (number, (key, text)) in stored.by_version.range(after + 1..) {
            if bytes >= PAGE_BYTES_MAX {
                break;
            }
            bytes += key.len() + text.len();
            version = *number;
            entries.push((key.clone(), text.clone()));
        }
        // Skip the evicted versions, so that a full read of several pages is not taken for one that missed
        // changes.
        let version = version.max(stored.forgotten);
        StatusPage {
            now: StatusCursor {
                life: self.life,
                version,
            },
            is_beginning,
            entries,
        }
    }

    /// Answers other nodes under this rpc.
    pub fn serve(self: &Arc<Self>, cluster: &ClusterHandle, rpc: StatusRpc) {
        let shared_status = Arc::clone(self);
        cluster.serve(rpc, move |since, context| {
            let shared_status = Arc::clone(&shared_status);
            async move { Ok(shared_status.next(since, context.deadline).await) }
        });
    }
}

impl StoredStatus {
    fn put(&mut self, key: String, text: String) -> u64 {
        self.version += 1;
        if let Some(old) = self.by_key.insert(key.clone(), self.version) {
            self.by_version.remove(&old);
        }
        self.by_version.insert(self.version, (key, text));
        while self.by_version.len() > KEYS_MAX
            && let Some((version, (key, _))) = self.by_version.pop_first()
        {
            self.by_key.remove(&key);
            self.forgotten = version;
        }
        self.version
    }
}

/// Receives the status of other nodes. Must not block.
pub trait StatusReader: Send + Sync + 'static {
    /// The status of a node has changed.
    fn heard(&self, node: NodeId, page: &StatusPage);
    /// A node is down or has left the cluster. Follows the last call of [`heard`](Self::heard) for the node.
    fn lost(&self, node: NodeId);
}

/// Reads the status of all other members. Never ends; the caller owns the task.
pub async fn read_all(cluster: ClusterHandle, rpc: StatusRpc, reader: Arc<dyn StatusReader>) {
    let mut epochs = cluster.epochs();
    let mut tasks = JoinSet::new();
    let mut reading: HashMap<NodeId, AbortHandle> = HashMap::new();
    loop {
        epochs.mark_unchanged();
        let others = others_alive(&cluster);
        for (node, task) in &reading {
            if !others.contains(node) {
                task.abort();
            }
        }
        for node in others {
            reading
                .entry(node)
                .or_insert_with(|| tasks.spawn(read(cluster.clone(), node, rpc, Arc::clone(&reader))));
        }
        tokio::select! {
            changed = epochs.changed() => if changed.is_err() {
                return std::future::pending().await;
            },
            // An aborted task may still call the reader on another thread, until the task has ended.
            Some(ended) = tasks.join_next_with_id() => {
                let ended = ended.map_or_else(|error| error.id(), |(id, ())| id);
                reading.retain(|node, task| {
                    let is_reading = task.id() != ended;
                    if !is_reading {
                        reader.lost(*node);
                    }
                    is_reading
                });
            }
        }
    }
}

fn others_alive(cluster: &ClusterHandle) -> HashSet<NodeId> {
    let membership = cluster.membership();
    let own = cluster.node_id();
    let alive = membership
        .members
        .values()
        .filter(|member| member.state != MemberState::Down);
    alive
        .map(|member| member.id)
        .filter(|node| *node != own)
        .collect()
}

/// Reads the status of one node. Never ends. After a panic of the reader, reads from the beginning.
async fn read(cluster: ClusterHandle, node: NodeId, rpc: StatusRpc, reader: Arc<dyn StatusReader>) {
    loop {
        let pages = AssertUnwindSafe(read_pages(&cluster, node, rpc, reader.as_ref()));
        if pages.catch_unwind().await.is_err() {
            tracing::error!(%node, topic = rpc.method(), "the task that reads the status of another node panicked and restarts");
        }
        tokio::time::sleep(RETRY_AFTER).await;
    }
}

async fn read_pages(cluster: &ClusterHandle, node: NodeId, rpc: StatusRpc, reader: &dyn StatusReader) {
    let mut since = StatusCursor::default();
    loop {
        let deadline = Deadline::within(WAIT_MAX + WAIT_MARGIN);
        match cluster.ask_node(node, rpc, &since, deadline).await {
            Ok(page) => {
                since = page.now;
                if page.is_beginning || !page.entries.is_empty() {
                    reader.heard(node, &page);
                }
            }
            Err(error) => {
                tracing::trace!(%node, topic = rpc.method(), %error, "cannot read the shared status of a node; trying again");
                tokio::time::sleep(RETRY_AFTER.mul_f64(0.5 + fastrand::f64())).await;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::sync::Barrier;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;
    use crate::pinned::Pinned;
    use crate::testkit::Net;
    use troupe_runtime::testkit::{PATIENCE, eventually, soon};

    const RPC: StatusRpc = StatusRpc::new("test");

    /// Two nodes, of which the first reads the status of the second.
    fn read_by(reader: Arc<dyn StatusReader>) -> (Net, JoinSet<()>) {
        let net = Net::new(2, 2);
        Arc::new(SharedStatus::default()).serve(&net.node(1), RPC);
        let mut tasks = JoinSet::new();
        tasks.spawn(read_all(net.node(0), RPC, reader));
        (net, tasks)
    }

    fn keys(page: &StatusPage) -> Vec<&str> {
        page.entries.iter().map(|(key, _)| key.as_str()).collect()
    }

    /// If a later version were published first, a reader would miss the earlier one.
    #[test]
    #[expect(clippy::disallowed_methods, reason = "there is no runtime here")]
    fn changes_are_published_in_order() {
        let shared_status = SharedStatus::default();
        let reader = shared_status.latest.subscribe();
        std::thread::scope(|scope| {
            let telling = reader.borrow(); // blocks the publication
            scope.spawn(|| shared_status.publish("key", "text".to_owned()));
            while shared_status
                .stored
                .try_lock()
                .is_some_and(|stored| stored.version == 0)
            {
                std::thread::yield_now();
            }
            std::thread::sleep(Duration::from_millis(50));
            assert!(shared_status.stored.try_lock().is_none());
            drop(telling);
        });
        assert_eq!(*reader.borrow(), 1);
    }

    #[tokio::test(start_paused = true)]
    async fn a_reader_gets_everything_and_then_what_is_new() {
        let shared_status = SharedStatus::default();
        for key in ["a", "b", "a"] {
            shared_status.publish(key, "1".to_owned());
        }
        let first = shared_status.next(StatusCursor::default(), soon()).await;
        assert_eq!((first.is_beginning, keys(&first)), (true, vec!["b", "a"]));
        let waiting = shared_status.next(first.now, soon());
        let (second, ()) = tokio::join!(waiting, async {
            tokio::time::sleep(Duration::from_secs(1)).await;
            shared_status.publish("c", "2".to_owned());
        });
        assert_eq!((second.is_beginning, keys(&second)), (false, vec!["c"]));
        let nothing = shared_status.next(second.now, soon()).await;
        assert_eq!((nothing.now, nothing.entries.len()), (second.now, 0));
    }

    #[tokio::test(start_paused = true)]
    async fn a_reader_of_a_former_process_or_of_forgotten_changes_starts_over() {
        let old = SharedStatus::default();
        let new = SharedStatus::default();
        old.publish("a", String::new());
        let read = old.next(StatusCursor::default(), soon()).await.now;
        assert!(new.next(read, soon()).await.is_beginning);
        for number in 0..=KEYS_MAX {
            old.publish(format!("key-{number}"), String::new());
        }
        let mut page = old.next(read, soon()).await;
        assert!(page.is_beginning);
        let mut read = page.entries.len();
        while !page.entries.is_empty() {
            page = old.next(page.now, Deadline::within(Duration::ZERO)).await;
            assert!(!page.is_beginning);
            read += page.entries.len();
        }
        assert_eq!(read, KEYS_MAX);
    }

    /// Stays in its first call until the test has met it at the barrier twice.
    struct SlowReader {
        barrier: Barrier,
        calls: Mutex<Vec<&'static str>>,
    }

    impl StatusReader for SlowReader {
        fn heard(&self, _: NodeId, _: &StatusPage) {
            self.barrier.wait();
            self.barrier.wait();
            self.calls.lock().push("heard");
        }

        fn lost(&self, _: NodeId) {
            self.calls.lock().push("lost");
        }
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn the_loss_of_a_node_is_the_last_call_about_it() {
        let reader = Arc::new(SlowReader {
            barrier: Barrier::new(2),
            calls: Mutex::default(),
        });
        let (net, _tasks) = read_by(Arc::clone(&reader) as Arc<dyn StatusReader>);
        reader.barrier.wait();
        net.up(&[0]).await;
        reader.barrier.wait();
        eventually(PATIENCE, || reader.calls.lock().len() == 2)
            .await
            .unwrap();
        assert_eq!(*reader.calls.lock(), ["heard", "lost"]);
    }

    #[derive(Default)]
    struct FaultyReader(AtomicUsize);

    impl StatusReader for FaultyReader {
        fn heard(&self, _: NodeId, page: &StatusPage) {
            assert!(page.is_beginning);
            assert!(self.0.fetch_add(1, Ordering::SeqCst) > 0, "the first call panics");
        }

        fn lost(&self, _: NodeId) {}
    }

    #[tokio::test(start_paused = true)]
    async fn a_reader_that_panicked_reads_from_the_beginning() {
        let reader = Arc::new(FaultyReader::default());
        let (_net, _tasks) = read_by(Arc::clone(&reader) as Arc<dyn StatusReader>);
        eventually(PATIENCE, || reader.0.load(Ordering::SeqCst) == 2)
            .await
            .unwrap();
    }

    #[test]
    fn messages_are_pinned() {
        Pinned::new("bulletin")
            .with::<StatusCursor>("question")
            .with::<StatusPage>("answer")
            .check();
    }
}
