//! What nodes ask of each other: the content of a blob, and to store a copy.
//!
//! A copy has two topics, because a node of release 0.4 keeps the files of documents and of results apart.

use std::fs::File;
use std::sync::Arc;

use bytes::Bytes;
use futures::future::BoxFuture;
use troupe_cluster::dispatcher::{decode, encode};
use troupe_cluster::{ClusterError, EntityContext, ObserveTopic, ServiceError};
use troupe_protocol::id::NodeId;
use troupe_runtime::Deadline;
use troupe_store::{BlobId, StoreError};

use crate::{BlobError, BlobService};

/// The answer is empty, or the reason of the failure.
const COPY_DOCUMENT: ObserveTopic = ObserveTopic::new("document_file");
/// The answer says whether the node has stored the blob.
const COPY_RESULT: ObserveTopic = ObserveTopic::new("kept_copy");
/// A larger blob is streamed from its file.
const IN_MEMORY_BYTES_MAX: u64 = 1024 * 1024;

/// An intact blob for another node.
#[derive(Debug)]
pub enum Served {
    Content(Bytes),
    File { file: File, bytes: u64 },
}

/// While this is held, other nodes can fetch a content from the memory of this node.
#[must_use = "the content is offered only while this is held"]
pub struct Offer {
    service: BlobService,
    id: BlobId,
}

impl Drop for Offer {
    fn drop(&mut self) {
        self.service.0.offered.lock().remove(&self.id);
    }
}

impl BlobService {
    /// Offers other nodes a content that the disk of this node has refused.
    pub fn offer(&self, id: &BlobId, content: Bytes) -> Offer {
        self.0.offered.lock().insert(id.clone(), content);
        Offer {
            service: self.clone(),
            id: id.clone(),
        }
    }

    /// A blob for another node, if this node has it intact. The sender checks the digest too, so that it notices its own damage, and
    /// because a node of release 0.4 does not check every blob.
    ///
    /// # Errors
    /// When the disk fails.
    pub async fn serve(&self, id: &BlobId) -> Result<Option<Served>, BlobError> {
        if let Some(content) = self.0.offered.lock().get(id) {
            return Ok(Some(Served::Content(content.clone())));
        }
        let id = id.clone();
        let open = move |service: &Self| {
            let Some(mut file) = service.open_intact(&id)? else {
                return Ok(None);
            };
            let failed = |error| StoreError::file("read", &service.path(&id), &error);
            let bytes = file.metadata().map_err(failed)?.len();
            if bytes > IN_MEMORY_BYTES_MAX {
                return Ok(Some(Served::File { file, bytes }));
            }
            let mut content = Vec::new();
            std::io::Read::read_to_end(&mut file, &mut content).map_err(failed)?;
            Ok(Some(Served::Content(content.into())))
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
        self.answer_copies(COPY_DOCUMENT, |copied| match copied {
            Ok(()) => encode(&()),
            Err(error) => Err(ServiceError::from(&error)),
        });
        self.answer_copies(COPY_RESULT, |copied| {
            if let Err(error) = &copied {
                tracing::warn!(%error, "cannot store the copy of a kept result");
            }
            encode(&copied.is_ok())
        });
    }

    fn answer_copies(
        &self,
        topic: ObserveTopic,
        answer: fn(Result<(), BlobError>) -> Result<Bytes, ServiceError>,
    ) {
        // The cluster holds the handler, and the service holds the cluster.
        let weak = Arc::downgrade(&self.0);
        let handler =
            move |question: Bytes, asked: EntityContext| -> BoxFuture<'static, Result<Bytes, ServiceError>> {
                let service = weak.upgrade().map(Self);
                Box::pin(async move {
                    let service = service.ok_or_else(ServiceError::stopping)?;
                    let id: BlobId = decode(&question)?;
                    let _pinned = service.pin(std::slice::from_ref(&id));
                    let copied = service.fetch(&id, &[asked.from], asked.deadline).await;
                    if copied.is_ok() {
                        service.0.usage.lock().expect(&id);
                    }
                    answer(copied)
                })
            };
        self.0.cluster.observe(topic, Arc::new(handler));
    }
}
