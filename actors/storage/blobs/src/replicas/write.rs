//! The first copies of a blob, for which its writer waits.

use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tokio::time::timeout;
use troupe_protocol::cluster::{ClusterFormat, MemberState};
use troupe_runtime::Deadline;
use troupe_store::BlobId;

use super::requests::INLINE_BYTES_MAX;
use super::{BlobReference, BlobReplicas};
use crate::{BlobError, id_of};

/// After this silence a further node is asked, in case that one has stalled. Each megabyte adds as much.
const SLOW_AFTER: Duration = Duration::from_millis(500);
/// So many of those silences are the timeout.
const SILENCES_MAX: u32 = 6;
/// The wait for copies beyond the required ones, where no other node could make them. It spares a repair.
const GRACE: Duration = Duration::from_millis(20);

impl BlobReplicas<'_> {
    /// Whether all nodes know references.
    pub fn is_supported(self) -> bool {
        self.service.0.cluster.membership().format() >= ClusterFormat::V7
    }

    /// Stores a content on as many disks as a majority of the voters, for a reference that is written next. Without that record, the
    /// copies are removed after [`EXPECTED_TIMEOUT`](crate::EXPECTED_TIMEOUT).
    ///
    /// # Errors
    /// [`BlobError::TooFewCopies`].
    pub async fn store(self, content: Bytes) -> Result<BlobReference, BlobError> {
        let id = id_of(&content).await;
        let bytes = content.len() as u64;
        self.store_as(&id, content.clone(), slow_after(&content) * SILENCES_MAX)
            .await?;
        self.state().cache.lock().put(&id, &content);
        Ok(BlobReference { id, bytes })
    }

    /// As [`store`](Self::store), with the content's ID, and with this timeout for other nodes.
    ///
    /// # Errors
    /// As there.
    pub async fn store_as(self, id: &BlobId, content: Bytes, within: Duration) -> Result<(), BlobError> {
        let _offer = (content.len() > INLINE_BYTES_MAX).then(|| self.service.offer(id, content.clone()));
        let layout = self.layout();
        let mut nodes = layout.by_availability(id);
        nodes.retain(|node| node.state != MemberState::Down);
        let mut untried = nodes.into_iter();
        let deadline = Deadline::within(self.service.0.cluster.with_stall(within));
        let mut asked = FuturesUnordered::new();
        let mut further = layout.wanted();
        let mut copies = 0;
        while copies < layout.wanted() {
            for node in untried.by_ref().take(further) {
                asked.push(self.store_at(node.id, id, content.clone(), deadline));
            }
            // In a larger cluster, this node may get no copy, and then could not repair the blob.
            let may_stop = copies >= layout.required && layout.nodes.len() == layout.wanted();
            let silence = if may_stop { GRACE } else { slow_after(&content) };
            match timeout(silence, asked.next()).await {
                Ok(None) => break,
                Err(_) if copies >= layout.required && untried.len() == 0 => break,
                Ok(Some(true)) => {
                    copies += 1;
                    further = 0;
                }
                Ok(Some(false)) | Err(_) => further = 1,
            }
        }
        drop(asked);
        if copies < layout.wanted() {
            self.state().repair_due.notify_one();
        }
        let required = layout.required;
        if copies < required {
            return Err(BlobError::TooFewCopies { copies, required });
        }
        Ok(())
    }
}

fn slow_after(content: &[u8]) -> Duration {
    SLOW_AFTER.saturating_mul(1 + (content.len() >> 20) as u32)
}
