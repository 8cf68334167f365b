//! The indexes of documents, within a budget of memory. State is **cached**.
//!
//! A search whose segments fit into the budget loads them, in place of those that were used longest ago. A larger one loads nothing,
//! and so displaces nothing: it ranks [projections](crate::index::projection).
//!
//! # Layout
//! - here: loading; `cache`: what is in memory; `scan`: projections, which the nodes with the files make

mod cache;
mod scan;

use std::collections::HashSet;
use std::sync::Arc;

use crate::files::compression::decompress;
use futures::stream::{self, StreamExt, TryStreamExt};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::Semaphore;
use troupe_multimodal::embedding::Embedder;
use troupe_runtime::blocking;
use troupe_store::BlobId;

use crate::files::DocumentFiles;
use crate::index::{IndexSegment, SearchQuery};
use crate::meaning::PassageIndex;
use crate::record::DerivedFiles;
use cache::SegmentCache;

/// Segments that one search reads at the same time.
const READS_AT_ONCE: usize = 4;
/// What the words of a passage usually take.
const PASSAGE_BYTES: usize = 800;
/// The bytes of one permit for loading.
const PERMIT_BYTES: usize = 64 * 1024;

/// What is known of a segment before it is read.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct StoredSegment {
    pub id: BlobId,
    passages: u32,
    /// Whether it has vectors of the kind that questions have.
    is_comparable: bool,
}

/// No reachable node has this segment intact.
#[derive(Debug)]
pub struct SegmentUnavailable(pub BlobId);

pub struct SegmentStore {
    files: DocumentFiles,
    passages: Arc<dyn PassageIndex>,
    embedder: Embedder,
    bytes_max: usize,
    cache: Mutex<SegmentCache>,
    /// Bounds what all searches load at the same time.
    loading: Semaphore,
}

impl SegmentStore {
    pub(crate) fn new(
        files: DocumentFiles,
        passages: Arc<dyn PassageIndex>,
        embedder: Embedder,
        bytes_max: usize,
    ) -> Arc<Self> {
        let store = Arc::new(Self {
            files,
            passages,
            embedder,
            bytes_max,
            cache: Mutex::new(SegmentCache::new(bytes_max)),
            loading: Semaphore::new(bytes_max.div_ceil(PERMIT_BYTES)),
        });
        store.answer_peers();
        store
    }

    pub fn describe(&self, derived: &DerivedFiles) -> StoredSegment {
        StoredSegment {
            id: derived.segment.clone(),
            passages: derived.passages,
            is_comparable: derived.has_vectors_of(self.embedder.kind()),
        }
    }

    /// The passages and bytes in memory, and the budget.
    pub fn usage(&self) -> [usize; 3] {
        let cache = self.cache.lock();
        [cache.passages(), cache.bytes(), self.bytes_max]
    }

    pub fn in_memory(&self, id: &BlobId) -> Option<Arc<IndexSegment>> {
        self.cache.lock().peek(id).map(|(segment, _)| Arc::clone(segment))
    }

    pub fn keep_only(&self, needed: &HashSet<BlobId>) {
        self.cache.lock().keep_only(needed);
    }

    /// A segment that is likely to be used again.
    pub async fn load(&self, stored: &StoredSegment) -> Result<Arc<IndexSegment>, SegmentUnavailable> {
        let segment = self.read_once(stored).await?;
        let mut cache = self.cache.lock();
        cache.put(stored.id.clone(), Arc::clone(&segment));
        cache.note_use(&stored.id);
        Ok(segment)
    }

    /// A segment that is to displace no other.
    pub async fn read_once(&self, stored: &StoredSegment) -> Result<Arc<IndexSegment>, SegmentUnavailable> {
        if let Some(segment) = self.in_memory(&stored.id) {
            return Ok(segment);
        }
        let segment = self.read_file(&stored.id).await?;
        Ok(Arc::new(if stored.is_comparable {
            self.passages.held(segment)
        } else {
            segment.without_vectors()
        }))
    }

    /// Loads a segment ahead of its first search, if the budget has room.
    pub async fn preload(&self, stored: &StoredSegment) -> Result<(), SegmentUnavailable> {
        // With a margin, so that segments whose estimates are too low are not read in vain with each pass.
        let has_room = self.cache.lock().bytes() + self.estimated_bytes(stored) <= self.bytes_max / 10 * 9;
        if has_room {
            let segment = self.read_once(stored).await?;
            self.cache.lock().put_if_room(stored.id.clone(), segment);
        }
        Ok(())
    }

    /// For each of these segments, itself or its projection for the question.
    pub async fn for_search(
        &self,
        wanted: &[StoredSegment],
        question: &SearchQuery,
    ) -> Result<Vec<Arc<IndexSegment>>, SegmentUnavailable> {
        let (mut found, bytes_to_load) = self.find_in_memory(wanted);
        let missing = Vec::from_iter((0..wanted.len()).filter(|at| found[*at].is_none()));
        let permits = bytes_to_load.and_then(|bytes| u32::try_from(bytes.div_ceil(PERMIT_BYTES)).ok());
        let permit = permits.and_then(|permits| self.loading.try_acquire_many(permits).ok());
        let read: Vec<(usize, Arc<IndexSegment>)> = if permit.is_some() {
            let load = |at: usize| async move { Ok((at, self.load(&wanted[at]).await?)) };
            let loads = Vec::from_iter(missing.into_iter().map(load));
            stream::iter(loads)
                .buffer_unordered(READS_AT_ONCE)
                .try_collect()
                .await?
        } else {
            self.scan(wanted, missing, question).await?
        };
        for (at, segment) in read {
            found[at] = Some(segment);
        }
        Ok(found.into_iter().flatten().collect())
    }

    /// Also returns the bytes of the others, unless all together exceed the budget.
    fn find_in_memory(&self, wanted: &[StoredSegment]) -> (Vec<Option<Arc<IndexSegment>>>, Option<usize>) {
        let mut cache = self.cache.lock();
        let mut found = Vec::with_capacity(wanted.len());
        let mut bytes_in_memory = 0;
        let mut bytes_to_load = 0;
        for stored in wanted {
            let known = cache.peek(&stored.id);
            match known {
                Some((_, bytes)) => bytes_in_memory += bytes,
                None => bytes_to_load += self.estimated_bytes(stored),
            }
            found.push(known.map(|(segment, _)| Arc::clone(segment)));
        }
        let fits = bytes_in_memory + bytes_to_load <= self.bytes_max;
        if fits {
            wanted.iter().for_each(|stored| cache.note_use(&stored.id));
        }
        (found, fits.then_some(bytes_to_load))
    }

    fn compares_vectors(&self) -> bool {
        Arc::clone(&self.passages).server().is_none()
    }

    fn estimated_bytes(&self, stored: &StoredSegment) -> usize {
        let has_vectors = stored.is_comparable && self.compares_vectors();
        let dimensions = if has_vectors {
            self.embedder.dimensions()
        } else {
            None
        };
        stored.passages as usize * (PASSAGE_BYTES + dimensions.unwrap_or_default() * size_of::<i16>())
    }

    async fn read_file(&self, id: &BlobId) -> Result<IndexSegment, SegmentUnavailable> {
        let unavailable = || SegmentUnavailable(id.clone());
        let bytes = self.files.blobs.replicas().read_once(id).await;
        let bytes = bytes.map_err(|_| unavailable())?;
        let read = blocking(move || IndexSegment::from_bytes(&decompress(bytes).ok()?)).await;
        read.ok().flatten().ok_or_else(|| {
            tracing::error!(%id, "cannot read the search index of a document");
            unavailable()
        })
    }
}
