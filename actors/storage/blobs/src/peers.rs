//! What nodes ask of each other: the content of a blob, and to store a copy.
//!
//! The two topics for copies, of documents and of results, serve clusters before format 7. Both are pinned.

use std::fs::File;

use bytes::Bytes;
use troupe_cluster::Rpc;
use troupe_cluster::{ClusterError, EntityContext, ServiceError};
use troupe_protocol::id::NodeId;
use troupe_runtime::Deadline;
use troupe_store::{BlobId, StoreError};

use crate::{BlobError, BlobService};

const COPY_DOCUMENT: Rpc<BlobId, ()> = Rpc::new("document_file");
/// The answer says whether the node has stored the blob.
const COPY_RESULT: Rpc<BlobId, bool> = Rpc::new("kept_copy");
/// A larger blob is streamed from its file.
const IN_MEMORY_BYTES_MAX: u64 = 1024 * 1024;

/// An intact blob for another node.
#[derive(Debug)]
pub enum ServedBlob {
    Content(Bytes),
    File { file: File, bytes: u64 },
}

/// While this is held, other nodes can fetch a content from the memory of this node.
#[must_use = "the content is offered only while this is held"]
pub struct BlobOffer {
    service: BlobService,
    id: BlobId,
}

impl Drop for BlobOffer {
    fn drop(&mut self) {
        self.service.0.offered.lock().remove(&self.id);
    }
}

impl BlobService {
    /// Offers other nodes a content that the disk of this node has refused.
    pub fn offer(&self, id: &BlobId, content: Bytes) -> BlobOffer {
        self.0.offered.lock().insert(id.clone(), content);
        BlobOffer {
            service: self.clone(),
            id: id.clone(),
        }
    }

    /// A blob for another node, if this node has it intact. The sender checks the digest too, so that it notices its own damage.
    ///
    /// # Errors
    /// When the disk fails.
    pub async fn serve(&self, id: &BlobId) -> Result<Option<ServedBlob>, BlobError> {
        if let Some(content) = self.0.offered.lock().get(id) {
            return Ok(Some(ServedBlob::Content(content.clone())));
        }
        let id = id.clone();
        let open = move |service: &Self| {
            let Some(mut file) = service.open_intact(&id)? else {
                return Ok(None);
            };
            let failed = |error| StoreError::file("read", &service.path(&id), &error);
            let bytes = file.metadata().map_err(failed)?.len();
            if bytes > IN_MEMORY_BYTES_MAX {
                return Ok(Some(ServedBlob::File { file, bytes }));
            }
            let mut content = Vec::new();
            std::io::Read::read_to_end(&mut file, &mut content).map_err(failed)?;
            Ok(Some(ServedBlob::Content(content.into())))
        };
        self.in_background(open).await
    }

    /// Has another node store the file of a document, for a record that is written next.
    ///
    /// # Errors
    /// When that node has not stored it in time.
    pub async fn copy_document_to(
        &self,
        node: NodeId,
        id: &BlobId,
        deadline: Deadline,
    ) -> Result<(), ClusterError> {
        self.0.cluster.ask_node(node, COPY_DOCUMENT, id, deadline).await
    }

    /// Has another node store the file of a result, for a record that is written next. Returns whether it did.
    ///
    /// # Errors
    /// When that node has not answered in time.
    pub async fn copy_result_to(
        &self,
        node: NodeId,
        id: &BlobId,
        deadline: Deadline,
    ) -> Result<bool, ClusterError> {
        self.0.cluster.ask_node(node, COPY_RESULT, id, deadline).await
    }

    pub(crate) fn answer_peers(&self) {
        let cluster = &self.0.cluster;
        cluster.serve_with(COPY_DOCUMENT, &self.0, |service, id, context| async move {
            let copied = Self(service).copy_from_peer(&id, &context).await;
            copied.map_err(|error| ServiceError::from(&error))
        });
        cluster.serve_with(COPY_RESULT, &self.0, |service, id, context| async move {
            let copied = Self(service).copy_from_peer(&id, &context).await;
            if let Err(error) = &copied {
                tracing::warn!(%error, "cannot store the copy of a kept result");
            }
            Ok(copied.is_ok())
        });
    }

    pub(crate) async fn copy_from_peer(&self, id: &BlobId, context: &EntityContext) -> Result<(), BlobError> {
        let _pinned = self.pin(std::slice::from_ref(id));
        self.fetch(id, &[context.from], context.deadline).await?;
        self.0.usage.lock().expect(id);
        Ok(())
    }
}
