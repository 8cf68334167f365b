//! Blobs that a restored backup brings: written to the disk before the records that refer to them.

use std::time::{Duration, Instant};

use futures::stream::{self, StreamExt, TryStreamExt};
use troupe_store::{BlobId, StoreError};

use super::Files;
use crate::documents::DocumentError;

/// Blobs that are registered at the same time: their entries are synced together.
const REGISTERED_TOGETHER: usize = 64;

impl Files {
    /// Registers blobs that are about to be written to the store. For so long they are kept without a record.
    ///
    /// # Errors
    /// When the disk fails.
    pub async fn announce(&self, ids: &[BlobId], within: Duration) -> Result<(), StoreError> {
        let until = Instant::now() + within;
        let registering = stream::iter(ids.to_vec()).map(|id| async move {
            let _locked = self.lock(&id).await;
            self.0.expected.lock().insert(id.clone(), until);
            self.0.here.put(id.as_str(), &()).await
        });
        registering
            .buffer_unordered(REGISTERED_TOGETHER)
            .try_collect()
            .await
    }

    /// Copies a blob of this node to a majority of the nodes.
    ///
    /// # Errors
    /// When too few nodes have it in time.
    pub async fn replicate(&self, id: &BlobId) -> Result<(), DocumentError> {
        self.spread(id).await
    }
}
