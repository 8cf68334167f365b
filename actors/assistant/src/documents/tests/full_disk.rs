//! A node of a cluster whose disk refuses files.

use futures::future::BoxFuture;
use troupe_cluster::testkit::Net;
use troupe_protocol::id::NodeId;
use troupe_store::replicated::testkit::join;

use super::*;

/// Brings a blob from any of these stores.
struct AnyOf(Vec<Store>);

impl Carrier for AnyOf {
    fn fetch(&self, _: NodeId, id: BlobId, _: Deadline) -> BoxFuture<'static, Result<Option<Bytes>, String>> {
        let mut paths = self.0.iter().map(|store| store.blobs().path(&id));
        let content = paths.find_map(|path| std::fs::read(path).ok());
        Box::pin(async { Ok(content.map(Bytes::from)) })
    }
}

#[tokio::test]
async fn another_node_reads_a_document_whose_file_the_assigned_node_cannot_store() {
    let (_folders, stores): (Vec<_>, Vec<_>) = (0..3).map(|_| store()).unzip();
    join(&stores);
    let (net, mut beds) = (Net::new(3, 3), Vec::new());
    for (number, store) in stores.iter().enumerate() {
        let blind: ReadPicture = Arc::new(|_| Box::pin(async { Ok(Picture::default()) }));
        let bed = bed_in(net.node(number), store, Reranker::new(Vec::new()), blind).await;
        bed.documents.set_carrier(Arc::new(AnyOf(stores.clone())));
        beds.push(bed);
    }
    let ada = named("ada", Role::User);
    // Until one is assigned to the last node.
    for number in 0_u32.. {
        let file = format!("note {number}");
        // A folder in the place of the file fails like a full disk.
        std::fs::create_dir_all(stores[2].blobs().path(&BlobId::of(file.as_bytes()))).unwrap();
        let added = beds[0].add("note.txt", file.as_bytes(), None, &ada).await;
        assert_eq!(added.status, DocumentStatus::Ready);
        if is_here(&net.node(2), added.id) {
            break;
        }
    }
    for bed in beds {
        bed.root.shutdown().await;
    }
}
