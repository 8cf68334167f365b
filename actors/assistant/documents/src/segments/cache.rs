//! The segments in memory. Pure.

use std::collections::HashSet;
use std::sync::Arc;

use lru::LruCache;
use troupe_store::BlobId;

use crate::index::IndexSegment;

/// What an entry takes beside its lists.
const ENTRY_BYTES: usize = 512;

pub(super) struct SegmentCache {
    /// Each with its size.
    segments: LruCache<BlobId, (Arc<IndexSegment>, usize)>,
    bytes: usize,
    bytes_max: usize,
}

impl SegmentCache {
    pub fn new(bytes_max: usize) -> Self {
        Self {
            segments: LruCache::unbounded(),
            bytes: 0,
            bytes_max,
        }
    }

    pub fn bytes(&self) -> usize {
        self.bytes
    }

    pub fn passages(&self) -> usize {
        self.segments.iter().map(|(_, (segment, _))| segment.len()).sum()
    }

    /// A segment with its size. This does not count as a use.
    pub fn peek(&self, id: &BlobId) -> Option<&(Arc<IndexSegment>, usize)> {
        self.segments.peek(id)
    }

    pub fn note_use(&mut self, id: &BlobId) {
        self.segments.promote(id);
    }

    /// Drops those that were used longest ago, as far as that makes room.
    pub fn put(&mut self, id: BlobId, segment: Arc<IndexSegment>) {
        let bytes = size_of_entry(&segment);
        if bytes > self.bytes_max || self.segments.contains(&id) {
            return;
        }
        self.segments.put(id, (segment, bytes));
        self.bytes += bytes;
        while self.bytes > self.bytes_max
            && let Some((_, (_, freed))) = self.segments.pop_lru()
        {
            self.bytes -= freed;
        }
    }

    /// As [`put`](Self::put), but drops nothing.
    pub fn put_if_room(&mut self, id: BlobId, segment: Arc<IndexSegment>) {
        if self.bytes + size_of_entry(&segment) <= self.bytes_max {
            self.put(id, segment);
        }
    }

    pub fn keep_only(&mut self, needed: &HashSet<BlobId>) {
        let ids = self.segments.iter().map(|(id, _)| id);
        for id in Vec::from_iter(ids.filter(|id| !needed.contains(*id)).cloned()) {
            self.bytes -= self.segments.pop(&id).map_or(0, |(_, bytes)| bytes);
        }
    }
}

fn size_of_entry(segment: &IndexSegment) -> usize {
    ENTRY_BYTES + segment.bytes()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_used_longest_ago_makes_room() {
        let mut cache = SegmentCache::new(3 * ENTRY_BYTES);
        let id = |number: u8| BlobId::of(&[number]);
        let present =
            |cache: &SegmentCache| Vec::from_iter((0..6).filter(|number| cache.peek(&id(*number)).is_some()));
        for number in 0..4 {
            cache.put_if_room(id(number), Arc::default());
        }
        assert_eq!(present(&cache), [0, 1, 2]);
        cache.note_use(&id(0));
        cache.put(id(4), Arc::default());
        assert_eq!(present(&cache), [0, 2, 4]);
        cache.keep_only(&[id(2), id(5)].into());
        assert_eq!((present(&cache), cache.bytes()), (vec![2], ENTRY_BYTES));
    }
}
