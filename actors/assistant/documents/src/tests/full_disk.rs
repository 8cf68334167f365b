//! A node of a cluster whose disk refuses files.

use troupe_blobs::testkit::service_with;
use troupe_cluster::testkit::Net;
use troupe_store::replicated::testkit::join;

use super::*;

#[tokio::test]
async fn another_node_reads_a_document_whose_file_the_assigned_node_cannot_store() {
    let (_folders, stores): (Vec<_>, Vec<_>) = (0..3).map(|_| store()).unzip();
    join(&stores);
    let net = Net::new(3, 3);
    let mut beds = Vec::new();
    for (number, store) in stores.iter().enumerate() {
        let blind: ReadPicture = Arc::new(|_| Box::pin(async { Ok(PictureAnalysis::default()) }));
        let all = stores.clone();
        let blobs = service_with(store, net.node(number), move |_, id| {
            let mut paths = all.iter().map(|store| store.blobs().path(id));
            paths.find_map(|path| std::fs::read(path).ok()).map(Bytes::from)
        });
        let embedder = Embedder::start(OwnModel::English, &ModelPool::new(Vec::new()));
        let reranker = Reranker::new(&ModelPool::new(Vec::new()));
        beds.push(bed_on(blobs, net.node(number), store, embedder, reranker, blind).await);
    }
    let ada = named("ada", Role::User);
    // Until one is assigned to the last node.
    for number in 0_u32.. {
        let file = format!("note {number}");
        // A folder in the place of the file fails like a full disk.
        std::fs::create_dir_all(stores[2].blobs().path(&BlobId::of(file.as_bytes()))).unwrap();
        let added = beds[0]
            .add(&format!("{file}.txt"), file.as_bytes(), None, &ada)
            .await;
        assert_eq!(added.status, DocumentStatus::Ready);
        if is_here(&net.node(2), added.id) {
            break;
        }
    }
    for bed in beds {
        bed.root.shutdown().await;
    }
}
