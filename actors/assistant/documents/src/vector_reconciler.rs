//! Keeps the passages on a vector server equal to those of the documents.
//!
//! One node of the cluster does this, chosen like the node that reads a document. The node lists what the server has, so that
//! a replaced or emptied server is filled again automatically.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::{Duration, Instant};

use qdrant_client::QdrantError;
use troupe_cluster::ActorLocation;
use troupe_protocol::cluster::{Address, EntityKind};
use troupe_runtime::Deadline;
use troupe_runtime::blocking;
use troupe_store::BlobId;

use super::DocumentError;
use super::handle::{DocumentsContext, FETCH_TIMEOUT};
use super::index::IndexSegment;
use super::meaning::qdrant::{BACKOFF, CollectionError, QdrantIndex, SegmentKey, describe, requested_pause};
use super::record::DocumentRecord;

/// How often the server's content is checked while no document changes.
const POLL_INTERVAL: Duration = Duration::from_secs(30);
/// How long the node waits for further changes before it updates the server.
const HEAR_TIMEOUT: Duration = Duration::from_secs(10);

/// The segments whose passages have a meaning.
type NeededSegments = BTreeMap<SegmentKey, BlobId>;

#[derive(Debug, thiserror::Error)]
enum VectorStoreError {
    #[error("{}", describe(.0))]
    Server(#[from] QdrantError),
    #[error(transparent)]
    Collection(#[from] CollectionError),
    #[error(transparent)]
    Documents(#[from] DocumentError),
}

impl VectorStoreError {
    fn requested_pause(&self) -> Option<Duration> {
        match self {
            Self::Server(error) | Self::Collection(CollectionError::Server(error)) => requested_pause(error),
            _ => None,
        }
    }
}

/// Keeps the server in line with the documents until the future is dropped.
pub(super) async fn keep(index: Arc<QdrantIndex>, documents: Arc<DocumentsContext>) {
    let mut changes = documents.changes();
    let mut kept: Option<(NeededSegments, Instant)> = None;
    let mut retries = 0_u32;
    loop {
        changes.mark_unchanged();
        let view = documents.view.load_full();
        let kind = documents.tools.embedder.kind();
        let needed = needed(view.documents.values().map(|entry| &entry.record), kind);
        let is_in_line = kept
            .as_ref()
            .is_some_and(|(before, looked)| *before == needed && looked.elapsed() < POLL_INTERVAL);
        if !is_in_line
            && is_here(&documents)
            && let Some(cluster) = documents.cluster.fingerprint()
        {
            if let Err(reason) = bring_in_line(&index, &needed, &documents, &cluster).await {
                tracing::warn!(%reason, "Qdrant does not have all passages yet; only keyword search finds the missing passages");
                let pause = BACKOFF.pause_at_least(reason.requested_pause(), retries, fastrand::f64());
                kept = None;
                retries = retries.saturating_add(1);
                // No change ends the pause: each would repeat a request that has just failed.
                tokio::time::sleep(pause).await;
                continue;
            }
            kept = Some((needed, Instant::now()));
            retries = 0;
        }
        let _ = tokio::time::timeout(POLL_INTERVAL, changes.changed()).await;
    }
}

/// Whether this node keeps the server in line.
fn is_here(documents: &DocumentsContext) -> bool {
    let address = Address::new(EntityKind::Document, "passages");
    matches!(documents.cluster.locate(&address), ActorLocation::Here(_))
}

/// The segments of present versions that have vectors of this kind.
fn needed<'a>(records: impl Iterator<Item = &'a DocumentRecord>, kind: &str) -> NeededSegments {
    let present = records.filter(|record| record.is_present());
    let derived = present.filter_map(DocumentRecord::derived);
    let segments = derived
        .filter(|derived| derived.has_vectors_of(kind) && derived.passages > 0)
        .map(|derived| &derived.segment);
    segments.map(|id| (SegmentKey::of(id), id.clone())).collect()
}

async fn bring_in_line(
    index: &QdrantIndex,
    needed: &NeededSegments,
    documents: &DocumentsContext,
    cluster: &str,
) -> Result<(), VectorStoreError> {
    let there = index.segments(cluster).await?;
    let (missing, extra) = compared(needed, &there);
    let mut is_prepared = false;
    for (key, id) in missing {
        let bytes = documents
            .tools
            .files
            .get_derived(id, Deadline::within(FETCH_TIMEOUT))
            .await?;
        let read = blocking(move || IndexSegment::from_bytes(&bytes)).await;
        // A damaged segment is reported where it is loaded.
        let Ok(Some(segment)) = read else { continue };
        if !std::mem::replace(&mut is_prepared, true) {
            index.prepare(&segment, cluster).await?;
        }
        index.put(key, &segment).await?;
    }
    if !extra.is_empty() {
        // The server may have segments whose records have not reached this node yet.
        let trees = &documents.tools.trees;
        let heard = trees.linearize(Deadline::within(HEAR_TIMEOUT)).await;
        heard.map_err(DocumentError::from)?;
        let (records, _) = trees.read().map_err(DocumentError::from)?;
        let needed = self::needed(records.iter(), documents.tools.embedder.kind());
        let extra: Vec<SegmentKey> = extra
            .into_iter()
            .filter(|key| !needed.contains_key(key))
            .collect();
        if !extra.is_empty() {
            index.remove(&extra).await?;
        }
    }
    Ok(())
}

/// What the server lacks, and what it has beyond. `there`: what it has, and whether that is whole.
fn compared<'a>(
    needed: &'a NeededSegments,
    there: &HashMap<SegmentKey, bool>,
) -> (Vec<(SegmentKey, &'a BlobId)>, Vec<SegmentKey>) {
    let is_whole = |key: &SegmentKey| there.get(key) == Some(&true);
    let missing = needed.iter().filter(|(key, _)| !is_whole(key));
    let extra = there.keys().filter(|key| !needed.contains_key(key));
    (
        missing.map(|(key, id)| (*key, id)).collect(),
        extra.copied().collect(),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn server_gets_missing_segments_and_loses_unneeded_ones() {
        let [whole, half, absent, removed] = [b"1", b"2", b"3", b"4"].map(|content| BlobId::of(content));
        let key = SegmentKey::of;
        let needed: NeededSegments = [&whole, &half, &absent].map(|id| (key(id), id.clone())).into();
        let there = [(&whole, true), (&half, false), (&removed, true)];
        let there = there.map(|(id, is_whole)| (key(id), is_whole)).into();
        let (mut missing, extra) = compared(&needed, &there);
        missing.sort();
        let mut expected = [(key(&half), &half), (key(&absent), &absent)];
        expected.sort();
        assert_eq!(missing, expected);
        assert_eq!(extra, [key(&removed)]);
    }
}
