//! The blobs that were used last. A language model reads all pages of a transcript before each of its replies.

use bytes::Bytes;
use lru::LruCache;
use troupe_store::BlobId;

const CACHE_BYTES_MAX: usize = 32 * 1024 * 1024;
/// A larger blob would push out too many others.
const BLOB_BYTES_MAX: usize = CACHE_BYTES_MAX / 32;

pub(super) struct BlobCache {
    contents: LruCache<BlobId, Bytes>,
    bytes: usize,
}

impl Default for BlobCache {
    fn default() -> Self {
        Self {
            contents: LruCache::unbounded(),
            bytes: 0,
        }
    }
}

impl BlobCache {
    pub fn get(&mut self, id: &BlobId) -> Option<Bytes> {
        self.contents.get(id).cloned()
    }

    pub fn put(&mut self, id: &BlobId, content: &[u8]) {
        if content.len() > BLOB_BYTES_MAX || self.contents.get(id).is_some() {
            return;
        }
        // A copy, because the caller's buffer may be much larger than its content.
        self.contents.put(id.clone(), Bytes::copy_from_slice(content));
        self.bytes += content.len();
        while self.bytes > CACHE_BYTES_MAX
            && let Some((_, oldest)) = self.contents.pop_lru()
        {
            self.bytes -= oldest.len();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_used_longest_ago_goes_first() {
        let mut cache = BlobCache::default();
        let id = |number: u8| BlobId::of(&[number]);
        let content = vec![0; BLOB_BYTES_MAX];
        for number in 0..40 {
            cache.put(&id(number), &content);
            assert!(cache.get(&id(0)).is_some());
        }
        assert_eq!(cache.bytes, CACHE_BYTES_MAX);
        assert!(cache.get(&id(8)).is_none() && cache.get(&id(9)).is_some());
    }
}
