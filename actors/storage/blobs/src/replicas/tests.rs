#![allow(clippy::unwrap_used)]

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use troupe_cluster::testkit::Net;
use troupe_protocol::api::WarningCode;
use troupe_protocol::id::NodeId;

use super::repair::ABSENCE_MAX;
use super::*;
use crate::testkit::service_with;

/// Five voters. Each has its own store, to which the test gives the same references.
struct TestCluster {
    net: Net,
    nodes: Vec<BlobService>,
    _folders: Vec<tempfile::TempDir>,
}

impl TestCluster {
    fn new(up: usize) -> Self {
        let net = Net::new(5, up);
        let folders = Vec::from_iter((0..5).map(|_| tempfile::tempdir().unwrap()));
        let services: Arc<Mutex<Vec<BlobService>>> = Arc::default();
        let mut nodes = Vec::new();
        for (number, folder) in folders.iter().enumerate() {
            let peers = Arc::clone(&services);
            let store = Store::open(folder.path()).unwrap();
            // The test's network does not say who has sent a request, so any node answers.
            let service = service_with(&store, net.node(number), move |_, id| {
                peers.lock().iter().find_map(|peer| {
                    let offered = peer.0.offered.lock().get(id).cloned();
                    offered.or_else(|| peer.files().get_blocking(id).ok().flatten())
                })
            });
            service.0.has_all_owners.store(true, Ordering::Release);
            services.lock().push(service.clone());
            nodes.push(service);
        }
        Self {
            net,
            nodes,
            _folders: folders,
        }
    }

    /// Stores twelve blobs, of which the last is too large for a request.
    async fn fill(&self) -> Vec<BlobId> {
        let mut ids = Vec::new();
        for number in 1..=12 {
            let content = vec![number; 6_000 * usize::from(number)];
            let reference = self.nodes[0].replicas().store(content.into()).await.unwrap();
            for node in &self.nodes {
                let tree = BlobReference::tree(&node.0.store);
                tree.put(&number.to_string(), &reference).await.unwrap();
            }
            ids.push(reference.id);
        }
        ids
    }

    fn holders(&self, id: &BlobId) -> Vec<usize> {
        Vec::from_iter((0..5).filter(|number| self.nodes[*number].is_on_disk(id)))
    }

    async fn repair(&self, nodes: impl IntoIterator<Item = usize>) {
        for number in nodes {
            self.nodes[number].sweep().await.unwrap();
            let _ = self.nodes[number].replicas().repair().await;
        }
    }

    /// Has these nodes believe that the absent ones have been away for long.
    async fn age_absences(&self, nodes: impl IntoIterator<Item = usize>) {
        for number in nodes {
            for since in self.nodes[number].0.replicas.repairing.lock().await.values_mut() {
                *since -= ABSENCE_MAX;
            }
        }
    }
}

#[tokio::test]
async fn a_blob_is_on_three_nodes_and_any_node_reads_it() {
    let cluster = TestCluster::new(5);
    for id in cluster.fill().await {
        assert!(cluster.holders(&id).len() >= 3);
        for node in &cluster.nodes {
            assert_eq!(BlobId::of(&node.replicas().read_once(&id).await.unwrap()), id);
        }
    }
    let absent = [BlobId::of(b"absent")];
    let replicas = cluster.nodes[1].replicas();
    assert!(matches!(
        replicas.read(&absent[0]).await,
        Err(BlobError::Missing { .. })
    ));
    assert_eq!(replicas.unreachable(&absent).await, absent.into());
}

#[tokio::test]
async fn the_next_node_stands_in_until_the_first_is_back() {
    let cluster = TestCluster::new(4);
    // This one is up, and refuses.
    cluster.nodes[3].0.cluster.serve_bytes(
        "blob_store",
        Arc::new(|_, _| Box::pin(async { Err(troupe_cluster::ServiceError::stopping()) })),
    );
    let ids = cluster.fill().await;
    assert!(ids.iter().all(|id| cluster.holders(id) == [0, 1, 2]));

    cluster.nodes[3].replicas().answer_peers();
    cluster.net.up(&[0, 1, 2, 3, 4]).await;
    cluster.repair(0..5).await;
    let layout = cluster.nodes[0].replicas().layout();
    for id in &ids {
        let holders = cluster.holders(id).into_iter();
        let holders: BTreeSet<NodeId> = holders.map(|number| cluster.net.node(number).node_id()).collect();
        assert_eq!(
            holders,
            layout.ranked(id)[..3].iter().map(|node| node.id).collect()
        );
    }
}

#[tokio::test]
async fn too_few_copies_are_an_error() {
    let cluster = TestCluster::new(2);
    let refused = cluster.nodes[0].replicas().store("text".into()).await;
    assert!(matches!(
        refused,
        Err(BlobError::TooFewCopies {
            copies: 2,
            required: 3
        })
    ));
}

#[tokio::test]
async fn copies_are_made_again_after_a_long_absence_or_damage() {
    let cluster = TestCluster::new(5);
    let ids = cluster.fill().await;
    cluster.repair(0..5).await;
    let before = Vec::from_iter(ids.iter().map(|id| cluster.holders(id)));
    cluster.net.up(&[0, 1, 2]).await;
    cluster.repair(0..3).await;
    assert_eq!(Vec::from_iter(ids.iter().map(|id| cluster.holders(id))), before);

    cluster.age_absences(0..3).await;
    cluster.repair(0..3).await;
    assert!(ids.iter().all(|id| cluster.holders(id).starts_with(&[0, 1, 2])));

    std::fs::write(cluster.nodes[0].path(&ids[0]), "damaged").unwrap();
    let read = cluster.nodes[0].replicas().read_once(&ids[0]).await.unwrap();
    cluster.repair([1]).await;
    assert_eq!(cluster.nodes[0].read(&ids[0]).await.unwrap(), Some(read));
}

#[tokio::test]
async fn leaving_nodes_hand_their_blobs_over_and_a_blob_goes_with_its_reference() {
    let cluster = TestCluster::new(5);
    let ids = cluster.fill().await;
    cluster.repair(0..5).await;
    let id_of = |number| cluster.net.node(number).node_id();
    let staying = BTreeSet::from([0, 1].map(id_of));
    for leaving in 2..5 {
        let replicas = cluster.nodes[0].replicas();
        replicas.take_over(id_of(leaving), &staying).await.unwrap();
    }
    assert!(ids.iter().all(|id| cluster.holders(id).starts_with(&[0, 1])));

    for node in &cluster.nodes {
        BlobReference::tree(&node.0.store).remove("1").await.unwrap();
        node.sweep().await.unwrap();
    }
    assert!(cluster.holders(&ids[0]).is_empty() && !cluster.holders(&ids[1]).is_empty());
}

#[tokio::test]
async fn a_copy_that_no_node_can_store_is_reported_until_it_is_made() {
    let cluster = TestCluster::new(5);
    let ids = cluster.fill().await;
    cluster.repair(0..5).await;
    let holders = cluster.holders(&ids[0]);
    let holder = holders[0];
    assert_eq!(cluster.nodes[holder].replicas().warning(), None);
    // A file takes the place of the blob's folder, as if the disk were full.
    let others = (0..5).filter(|number| *number != holder);
    let folders =
        Vec::from_iter(others.map(|number| cluster.nodes[number].path(&ids[0]).parent().unwrap().to_owned()));
    for folder in &folders {
        let _ = std::fs::remove_dir_all(folder);
        std::fs::write(folder, "").unwrap();
    }
    cluster.repair([holder]).await;
    let warning = cluster.nodes[holder].replicas().warning().unwrap();
    assert_eq!(warning.code, WarningCode::CopiesMissing);

    for folder in folders {
        std::fs::remove_file(folder).unwrap();
    }
    cluster.repair([holder]).await;
    assert_eq!(cluster.nodes[holder].replicas().warning(), None);
}
