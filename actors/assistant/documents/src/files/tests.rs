#![allow(clippy::unwrap_used)]
use troupe_blobs::testkit::service_with;
use troupe_cluster::testkit::Net;

use super::*;

/// The first of two nodes. `answer` says what the other one returns.
fn files(
    store: &Store,
    net: &Net,
    answer: impl Fn() -> Option<Bytes> + Send + Sync + 'static,
) -> DocumentFiles {
    DocumentFiles {
        blobs: service_with(store, net.node(0), move |_, _| answer()),
        cluster: net.node(0),
    }
}

#[tokio::test]
async fn a_damaged_file_is_replaced_by_the_copy_of_another_node() {
    let folder = tempfile::tempdir().unwrap();
    let net = Net::new(2, 2);
    let store = Store::open(folder.path()).unwrap();
    let content = Bytes::from_static(b"report");
    let id = store.blobs().put(content.clone()).await.unwrap();
    let deadline = Deadline::within(COPY_TIMEOUT);
    let damage = || std::fs::write(store.blobs().path(&id), b"rep0rt").unwrap();

    damage();
    let alone = files(&store, &net, || None);
    let served = alone.blobs.serve(&id).await.unwrap();
    assert!(served.is_none(), "other nodes get no damaged copy");
    let error = alone.get(&id, deadline).await.unwrap_err();
    assert!(
        matches!(error, DocumentError::Store(StoreError::CorruptBlob { .. })),
        "{error}"
    );

    let copy = content.clone();
    let files = files(&store, &net, move || Some(copy.clone()));
    assert_eq!(files.get(&id, deadline).await, Ok(content.clone()));
    assert_eq!(store.blobs().get(&id).await, Ok(Some(content.clone())));
    damage();
    let path = files.path(&id, deadline).await.unwrap();
    assert_eq!(std::fs::read(path).unwrap(), content);
}

#[tokio::test]
async fn a_fetched_file_that_the_disk_refuses_is_reported_as_a_fault_of_the_disk() {
    let folder = tempfile::tempdir().unwrap();
    let net = Net::new(2, 2);
    let store = Store::open(folder.path()).unwrap();
    let content = Bytes::from_static(b"report");
    let id = BlobId::of(&content);
    let path = store.blobs().path(&id);
    // A folder takes the place of the file during the request.
    let files = files(&store, &net, move || {
        std::fs::create_dir_all(&path).unwrap();
        Some(content.clone())
    });
    let error = files.get(&id, Deadline::within(COPY_TIMEOUT)).await.unwrap_err();
    assert!(matches!(error, DocumentError::Store(_)), "{error}");
}

#[tokio::test]
async fn the_list_of_an_earlier_release_is_emptied() {
    let folder = tempfile::tempdir().unwrap();
    let tree = open_former_tree(&Store::open(folder.path()).unwrap()).unwrap();
    tree.put(BlobId::of(b"report").as_str(), &()).await.unwrap();
    clear_former_tree(tree.clone()).await.unwrap();
    assert!(tree.is_empty().unwrap());
}
