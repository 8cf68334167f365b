#![allow(clippy::unwrap_used)]

use std::fs;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use troupe_cluster::dispatcher::encode;
use troupe_cluster::testkit::{Net, alone};
use troupe_protocol::id::NodeId;
use troupe_runtime::testkit::{self, PATIENCE, eventually, soon};
use troupe_runtime::{ActorPath, System, SystemConfig};
use troupe_store::life_cycle::LifeCycle;

use super::testkit::service_with;
use super::*;

/// Says what it needs by a function.
struct Owner<F>(F);

impl<F: Fn() -> Result<HashSet<BlobId>, BlobError> + Send + Sync + 'static> BlobOwner for Owner<F> {
    fn needed(&self) -> Result<HashSet<BlobId>, BlobError> {
        self.0()
    }
}

struct Node {
    blobs: BlobService,
    store: Store,
    folder: tempfile::TempDir,
}

impl Node {
    /// A node that sweeps only when the test says so.
    fn alone() -> Self {
        let node = Self::with(alone(), |_, _| None);
        node.blobs.0.has_all_owners.store(true, Ordering::Release);
        node
    }

    fn with(
        cluster: ClusterHandle,
        answer: impl Fn(NodeId, &BlobId) -> Option<Bytes> + Send + Sync + 'static,
    ) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let store = Store::open(folder.path()).unwrap();
        Self {
            blobs: service_with(&store, cluster, answer),
            store,
            folder,
        }
    }

    fn owner(
        &self,
        needed: impl Fn() -> Result<HashSet<BlobId>, BlobError> + Send + Sync + 'static,
    ) -> Arc<dyn BlobOwner> {
        let owner: Arc<dyn BlobOwner> = Arc::new(Owner(needed));
        self.blobs.register(Arc::downgrade(&owner));
        owner
    }

    /// A blob that nothing protects.
    fn add(&self, content: &[u8]) -> BlobId {
        let mut batch = self.blobs.batch();
        let id = batch.add(content).unwrap();
        drop(batch.finish().unwrap());
        id
    }

    fn files(&self) -> HashSet<BlobId> {
        self.store.blobs().list().unwrap()
    }

    fn unfinished(&self) -> usize {
        let folder = self.folder.path().join("blobs/unfinished");
        fs::read_dir(folder).unwrap().count()
    }
}

#[tokio::test]
async fn a_blob_stays_until_its_last_owner_lets_go() {
    let node = Node::alone();
    let id = node.add(b"shared");
    node.add(b"garbage");
    let mut owners = Vec::new();
    let mut needs = Vec::new();
    for _ in 0..2 {
        let need = Arc::new(Mutex::new(HashSet::from([id.clone()])));
        needs.push(Arc::clone(&need));
        owners.push(node.owner(move || Ok(need.lock().clone())));
    }
    for need in needs {
        node.blobs.sweep().await.unwrap();
        assert_eq!(node.files(), HashSet::from([id.clone()]));
        assert!(node.blobs.has(&id));
        need.lock().clear();
    }
    node.blobs.sweep().await.unwrap();
    assert!(node.files().is_empty() && !node.blobs.has(&id));
}

#[tokio::test]
async fn nothing_is_removed_unless_all_needs_are_known() {
    let node = Node::with(alone(), |_, _| None);
    node.add(b"unknown");
    assert!(matches!(node.blobs.sweep().await, Err(BlobError::OwnersAbsent)));
    node.blobs.0.has_all_owners.store(true, Ordering::Release);

    let failing = node.owner(|| Err(io::Error::other("unreadable").into()));
    assert!(matches!(node.blobs.sweep().await, Err(BlobError::Io(_))));
    drop(failing);
    assert!(matches!(node.blobs.sweep().await, Err(BlobError::OwnersAbsent)));
    assert_eq!(node.files().len(), 1);

    let without_log = Node::alone();
    without_log.add(b"unknown");
    without_log.store.end_replication();
    let swept = without_log.blobs.sweep().await;
    assert!(matches!(swept, Err(BlobError::Behind(_))));
    assert_eq!(without_log.files().len(), 1);
}

#[tokio::test]
async fn a_blob_that_is_pinned_and_released_during_a_sweep_stays() {
    let node = Node::alone();
    let id = node.add(b"recorded after the owner has answered");
    let blobs = node.blobs.clone();
    let reused = id.clone();
    let _owner = node.owner(move || {
        assert!(blobs.batch().reuse(&reused));
        Ok(HashSet::new())
    });
    assert_eq!(node.blobs.sweep().await.unwrap(), HashSet::from([id]));
    assert_eq!(node.files().len(), 1);
}

#[tokio::test]
async fn pins_are_counted_and_merged() {
    let node = Node::alone();
    let ids = [node.add(b"chunk")];
    let first = node.blobs.pin(&ids);
    let mut merged = BlobPins::default();
    merged.merge(node.blobs.pin(&ids));
    for pins in [first, merged] {
        assert_eq!(node.blobs.sweep().await.unwrap().len(), 1);
        drop(pins);
    }
    node.blobs.sweep().await.unwrap();
    assert!(node.files().is_empty());
}

#[tokio::test]
async fn a_new_blob_waits_for_its_record() {
    let node = Node::alone();
    let ids = [b"recorded", b"orphaned"].map(|content| BlobId::of(content));
    node.blobs.put(&ids[0], Bytes::from("recorded")).await.unwrap();
    node.blobs.put(&ids[1], Bytes::from("orphaned")).await.unwrap();
    assert_eq!(node.blobs.sweep().await.unwrap().len(), 2);

    node.blobs.recorded([&ids[0]]);
    node.blobs.sweep().await.unwrap();
    assert_eq!(node.files(), HashSet::from([ids[1].clone()]));

    tokio::time::pause();
    tokio::time::advance(EXPECTED_TIMEOUT).await;
    node.blobs.sweep().await.unwrap();
    assert!(node.files().is_empty());
}

#[tokio::test]
async fn the_actor_sweeps_at_its_start_and_on_demand_but_not_while_idle() {
    let node = Node::with(alone(), |_, _| None);
    node.add(b"left by a crash");
    let needed = HashSet::from([node.add(b"needed")]);
    let pins = node.blobs.pin(&[node.add(b"pinned")]);
    let sweeps = Arc::new(AtomicUsize::new(0));
    let counted = Arc::clone(&sweeps);
    let _owner = node.owner(move || {
        counted.fetch_add(1, Ordering::Relaxed);
        Ok(needed.clone())
    });
    let system = System::new(SystemConfig::default());
    let child = node.blobs.child(&system, ActorPath::new("node/blobs"));
    let _root = testkit::start(&system, vec![child]).await.unwrap();
    eventually(PATIENCE, || node.files().len() == 2).await.unwrap();

    tokio::time::pause();
    drop(pins);
    tokio::time::sleep(Duration::from_secs(10)).await;
    assert_eq!(node.files().len(), 1);
    let before = sweeps.load(Ordering::Relaxed);
    tokio::time::sleep(Duration::from_secs(600)).await;
    assert_eq!(sweeps.load(Ordering::Relaxed), before);
}

#[test]
fn a_batch_writes_each_content_once_and_names_it_only_at_its_end() {
    let node = Node::alone();
    node.add(&[0]);
    for is_finished in [false, true] {
        let mut batch = node.blobs.batch();
        for number in (0..40).chain(0..40) {
            batch.add(&[number]).unwrap();
        }
        assert!(!batch.reuse(&BlobId::of(b"absent")));
        assert_eq!((node.files().len(), node.unfinished()), (1, 39));
        if is_finished {
            drop(batch.finish().unwrap());
        }
    }
    assert_eq!((node.files().len(), node.unfinished()), (40, 0));
    let content = node.blobs.read_blocking(&BlobId::of(&[39])).unwrap();
    assert_eq!(content.unwrap(), [39].as_slice());
}

#[tokio::test]
async fn a_damaged_file_is_not_served_and_is_written_again() {
    let node = Node::alone();
    let id = node.add(b"chunk");
    assert!(node.blobs.has(&id));
    fs::write(node.blobs.path(&id), b"chonk").unwrap();
    assert!(node.blobs.serve(&id).await.unwrap().is_none());
    assert!(!node.blobs.has(&id));
    node.add(b"chunk");
    assert!(node.blobs.has(&id) && node.blobs.serve(&id).await.unwrap().is_some());

    fs::write(node.blobs.path(&id), b"chonk").unwrap();
    assert_eq!(node.blobs.read_blocking(&id).unwrap(), None);
    assert!(node.files().is_empty() && !node.blobs.has(&id));
}

#[tokio::test]
async fn missing_blobs_come_from_the_first_node_that_has_them_intact() {
    let net = Net::new(3, 3);
    let nodes = [1, 2].map(|number| net.node(number).node_id());
    let mut contents: Vec<Bytes> = (0..200).map(|number| Bytes::from(vec![number])).collect();
    contents.extend([Bytes::new(), Bytes::from(vec![7; 2_500_000])]);
    let by_id: HashMap<BlobId, Bytes> = contents.into_iter().map(|all| (BlobId::of(&all), all)).collect();
    let ids: Vec<BlobId> = by_id.keys().cloned().collect();
    let node = Node::with(net.node(0), move |from, id| {
        assert_ne!(*id, BlobId::of(&[0]), "this node has it");
        if from == nodes[0] {
            return Some(Bytes::from("damaged"));
        }
        by_id.get(id).cloned()
    });
    node.add(&[0]);

    let error = node.blobs.fetch_all(&ids, &nodes[..1]).await.unwrap_err();
    assert!(matches!(error, BlobError::Missing { .. }), "{error}");
    assert_eq!(node.files().len(), 1);

    let _pins = node.blobs.fetch_all(&ids, &nodes).await.unwrap();
    node.blobs.0.has_all_owners.store(true, Ordering::Release);
    node.blobs.sweep().await.unwrap();
    for id in &ids {
        assert!(node.blobs.read(id).await.unwrap().is_some());
    }
    let read = node.blobs.read_from(&BlobId::of(&[1]), &nodes, soon()).await;
    assert_eq!(read.unwrap(), [1].as_slice());
}

#[tokio::test]
async fn both_topics_copy_a_blob_that_then_waits_for_its_record() {
    let net = Net::new(2, 2);
    let sender = Node::with(net.node(0), |_, _| None);
    let receiver = Node::with(net.node(1), |_, id| {
        let contents = ["document", "result"].map(Bytes::from);
        contents.into_iter().find(|content| BlobId::of(content) == *id)
    });
    receiver.blobs.0.has_all_owners.store(true, Ordering::Release);
    let to = net.node(1).node_id();
    let [document, result, absent] = ["document", "result", "absent"].map(|text| BlobId::of(text.as_bytes()));
    let blobs = &sender.blobs;
    blobs.copy_document_to(to, &document, soon()).await.unwrap();
    assert!(blobs.copy_result_to(to, &result, soon()).await.unwrap());
    assert!(blobs.copy_document_to(to, &absent, soon()).await.is_err());
    assert!(!blobs.copy_result_to(to, &absent, soon()).await.unwrap());
    // The released form of the question about a document is a string.
    assert_eq!(encode(&document).unwrap(), encode(&document.as_str()).unwrap());
    let spared = receiver.blobs.sweep().await.unwrap();
    assert_eq!(spared, HashSet::from([document, result]));
}

#[tokio::test]
async fn recorded_blobs_follow_their_tree_and_fail_at_an_unreadable_record() {
    let node = Node::alone();
    let tree = node.store.replicated::<u32>("numbers", 1, LifeCycle::TEST);
    tree.put("before", &1).await.unwrap();
    let recorded = RecordedBlobs::new(tree.clone(), |number| number);
    let sum = || recorded.read(|by_key| by_key.values().sum::<u32>());
    assert_eq!(sum().unwrap(), 1);
    tree.put("after", &2).await.unwrap();
    tree.remove("before").await.unwrap();
    assert_eq!(sum().unwrap(), 2);

    let of_later_release = node.store.replicated::<u32>("numbers", 2, LifeCycle::TEST);
    of_later_release.put("later", &4).await.unwrap();
    // The store judges records by the last declaration of their tree.
    node.store.replicated::<u32>("numbers", 1, LifeCycle::TEST);
    assert!(matches!(sum(), Err(BlobError::UnreadableRecord { .. })));
}

#[test]
fn copies_leave_a_reserve_that_fits_the_disk() {
    const MIB: u64 = 1024 * 1024;
    let reserves = [100, 1_024, 5_120, 1_000_000].map(|size| space::reserve_bytes(size * MIB) / MIB);
    assert_eq!(reserves, [25, 128, 256, 512]);

    let node = Node::alone();
    node.blobs.reserve().check_space(1).unwrap();
    let error = node.blobs.reserve().check_space(u64::MAX).unwrap_err();
    assert!(matches!(error, BlobError::NoSpace { .. }), "{error}");
}
