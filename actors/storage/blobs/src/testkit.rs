//! Services for tests, without HTTP.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use futures::future::BoxFuture;
use futures::stream::{self, StreamExt};
use troupe_cluster::ClusterHandle;
use troupe_protocol::id::NodeId;
use troupe_runtime::Deadline;
use troupe_store::{BlobId, Store};

use crate::{BlobService, BlobStream, BlobTransport};

const PIECE_BYTES: usize = 64 * 1024;

/// A service that gets no blob from other nodes.
pub fn service(store: &Store, cluster: ClusterHandle) -> BlobService {
    service_with(store, cluster, |_, _| None)
}

/// A service for which `answer` says what another node returns.
pub fn service_with(
    store: &Store,
    cluster: ClusterHandle,
    answer: impl Fn(NodeId, &BlobId) -> Option<Bytes> + Send + Sync + 'static,
) -> BlobService {
    BlobService::new(store, cluster, Arc::new(Answering(answer)))
}

struct Answering<F>(F);

impl<F: Fn(NodeId, &BlobId) -> Option<Bytes> + Send + Sync + 'static> BlobTransport for Answering<F> {
    fn request(
        &self,
        from: NodeId,
        id: &BlobId,
        _: Deadline,
    ) -> BoxFuture<'static, io::Result<Option<BlobStream>>> {
        let response = self.0(from, id).map(|content| {
            let pieces: Vec<Bytes> = content.chunks(PIECE_BYTES).map(Bytes::copy_from_slice).collect();
            stream::iter(pieces).map(Ok).boxed()
        });
        Box::pin(std::future::ready(Ok(response)))
    }
}
