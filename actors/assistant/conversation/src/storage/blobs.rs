//! The large contents of conversations: compressed JSON in blobs, of which the log has only references.

use std::collections::HashSet;

use bytes::Bytes;
use troupe_blobs::{BlobReference, BlobService};
use troupe_protocol::error::{Code, Coded};
use troupe_runtime::blocking;
use troupe_store::{RecordBatch, ReplicatedTree, Store, StoreError};

/// Begins the key of each reference; the content's key follows.
const PREFIX: &str = "conversation/";

/// A content exists, and cannot be read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("earlier results of this chat are on nodes that cannot be reached; retry later, or start a new chat")]
pub struct ContentUnavailable;

impl Coded for ContentUnavailable {
    fn code(&self) -> Code {
        Code::NodeUnreachable
    }
}

#[derive(Clone)]
pub(crate) struct ContentBlobs {
    references: ReplicatedTree<BlobReference>,
    /// Absent outside a running node.
    pub service: Option<BlobService>,
}

impl ContentBlobs {
    pub fn open(store: &Store) -> Self {
        Self {
            references: BlobReference::tree(store),
            service: None,
        }
    }

    /// `None` if the text must stay in the log: during an upgrade, or because too few nodes have stored it.
    pub async fn store(&self, text: Bytes) -> Option<BlobReference> {
        let replicas = self.service.as_ref()?.replicas();
        if !replicas.is_supported() {
            return None;
        }
        let compress = move || zstd::bulk::compress(&text, zstd::DEFAULT_COMPRESSION_LEVEL);
        let compressed = blocking(compress).await.ok()?.ok()?;
        let stored = replicas.store(compressed.into()).await;
        stored
            .inspect_err(|error| tracing::debug!(%error, "a content of a conversation stays in the log"))
            .ok()
    }

    pub fn put_into(
        &self,
        batch: &mut RecordBatch,
        key: &str,
        reference: &BlobReference,
    ) -> Result<(), StoreError> {
        self.references
            .put_into(batch, &format!("{PREFIX}{key}"), reference)
    }

    pub fn remove_into(&self, batch: &mut RecordBatch, key: &str) {
        self.references.remove_into(batch, &format!("{PREFIX}{key}"));
    }

    /// The keys of the contents that begin so.
    pub fn keys(&self, prefix: &str) -> impl Iterator<Item = Result<String, StoreError>> + use<> {
        let keys = self.references.keys_with_prefix(&format!("{PREFIX}{prefix}"));
        keys.map(|key| Ok(key?.split_off(PREFIX.len())))
    }

    pub fn reference(&self, key: &str) -> Result<Option<BlobReference>, ContentUnavailable> {
        self.references
            .get(&format!("{PREFIX}{key}"))
            .map_err(unavailable)
    }

    pub async fn read<T>(&self, reference: &BlobReference) -> Result<T, ContentUnavailable>
    where
        T: serde::de::DeserializeOwned + Send + 'static,
    {
        let replicas = self.service.as_ref().ok_or(ContentUnavailable)?.replicas();
        let compressed = replicas.read(&reference.id).await.map_err(unavailable)?;
        let decode = move || {
            let text = zstd::decode_all(&*compressed).map_err(unavailable)?;
            // Not the error's text, which may quote the content.
            serde_json::from_slice(&text).map_err(|error| unavailable(format!("{:?}", error.classify())))
        };
        blocking(decode).await.map_err(unavailable)?
    }
}

fn unavailable(error: impl std::fmt::Display) -> ContentUnavailable {
    tracing::warn!(%error, "cannot read a content of a conversation");
    ContentUnavailable
}

/// The number of conversations of which this data folder lacks a content. Blocks.
///
/// # Errors
/// When the store cannot be read.
pub fn incomplete_conversations(store: &Store) -> Result<u64, StoreError> {
    let keys = BlobReference::keys_without_file(store)?;
    let ids = keys
        .iter()
        .filter_map(|key| key.strip_prefix(PREFIX)?.split('/').next());
    Ok(ids.collect::<HashSet<_>>().len() as u64)
}
