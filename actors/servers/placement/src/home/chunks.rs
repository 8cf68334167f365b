//! The archive of one home in chunks, of which a change replaces few. All of this blocks.
//!
//! The archive is divided into segments: a large file, or a run of small entries. A segment whose entries are unchanged is not read
//! again. One that is read is cut where its content says (FastCDC), so that an insertion does not shift the later chunks.

use std::collections::{HashMap, HashSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{self, Read, Write};
use std::os::unix::fs::MetadataExt;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use fastcdc::v2020::FastCDC;
use troupe_blobs::{BlobBatch, BlobError};
use troupe_store::BlobId;

use super::archive::{Entry, Listing, stamp_of};
use crate::error::PlacementError;

const CHUNK_BYTES_MIN: usize = 32 * 1024;
pub(super) const CHUNK_BYTES_AVERAGE: usize = 128 * 1024;
const CHUNK_BYTES_MAX: usize = 256 * 1024;
const READ_AT_ONCE_BYTES: u64 = 1024 * 1024;
/// The average size of a run, and the size from which a file is a segment by itself.
const SEGMENT_BYTES: u64 = 128 * 1024;
/// Longer than a tick of the clock that gives files their times. Two changes within a tick may give a file the same time.
pub(super) const CLOCK_TICK: Duration = Duration::from_millis(11);

/// Stores the chunks.
pub(super) trait ChunkStore {
    fn add(&mut self, content: &[u8]) -> Result<BlobId, BlobError>;

    /// Whether a chunk that was added earlier is still there. If so, it stays.
    fn reuse(&mut self, id: &BlobId) -> bool;
}

impl ChunkStore for BlobBatch {
    fn add(&mut self, content: &[u8]) -> Result<BlobId, BlobError> {
        BlobBatch::add(self, content)
    }

    fn reuse(&mut self, id: &BlobId) -> bool {
        BlobBatch::reuse(self, id)
    }
}

/// The chunks of the segments that were read last, by the stamps of their entries.
#[derive(Default)]
pub(super) struct SegmentCache(HashMap<u64, Vec<BlobId>>);

/// A home as it was listed.
pub(super) struct Scan<'a> {
    pub listing: &'a Listing,
    /// When the listing began.
    pub listed_at: SystemTime,
    /// The files that a process had mapped into its memory after the listing.
    pub mapped_inodes: &'a HashSet<u64>,
}

impl Scan<'_> {
    /// The chunks of the home's archive, without its end. After an error, the cache has the segments that could be read.
    pub fn chunks(
        &self,
        cache: &mut SegmentCache,
        store: &mut impl ChunkStore,
    ) -> Result<Vec<BlobId>, PlacementError> {
        let mut earlier = std::mem::take(&mut cache.0);
        let mut chunks = Vec::new();
        let mut failure = None;
        for segment in segments_of(&self.listing.entries) {
            let stamp = stamp_of(segment);
            let is_reliable = segment.iter().all(|entry| self.shows_changes(entry));
            let read = match earlier.remove(&stamp) {
                Some(known) if is_reliable && known.iter().all(|id| store.reuse(id)) => Ok(known),
                _ => self.read(segment, store),
            };
            match read {
                Ok(read) => {
                    chunks.extend_from_slice(&read);
                    if is_reliable {
                        cache.0.insert(stamp, read);
                    }
                }
                // The server may have removed the file just now.
                Err(PlacementError::Io(error)) => failure = Some(error),
                Err(error) => return Err(error),
            }
        }
        failure.map_or(Ok(chunks), |error| Err(error.into()))
    }

    /// Whether any change after the listing gives the entry another stamp.
    fn shows_changes(&self, Entry { metadata, .. }: &Entry) -> bool {
        let seconds = u64::try_from(metadata.ctime()).unwrap_or_default();
        let nanoseconds = u32::try_from(metadata.ctime_nsec()).unwrap_or_default();
        let changed_at = UNIX_EPOCH + Duration::new(seconds, nanoseconds);
        let is_settled = changed_at + CLOCK_TICK <= self.listed_at;
        metadata.is_dir() || (is_settled && !self.mapped_inodes.contains(&metadata.ino()))
    }

    /// Whether an equal stamp of a later listing proves that the home is unchanged.
    pub fn has_reliable_stamp(&self) -> bool {
        self.listing.entries.iter().all(|entry| self.shows_changes(entry))
    }

    fn read(&self, segment: &[Entry], store: &mut impl ChunkStore) -> Result<Vec<BlobId>, PlacementError> {
        let mut archive = tar::Builder::new(Chunker::default());
        for entry in segment {
            let content = self.listing.begin_entry(entry, &mut archive)?;
            let chunker = archive.get_mut();
            // The header changes with every write, and must not take the file's first chunk with it.
            if is_large(entry) {
                chunker.cut_all(store)?;
            }
            if let Some(content) = content {
                chunker.read(content, store)?;
            }
        }
        let chunker = archive.get_mut();
        chunker.cut_all(store)?;
        Ok(std::mem::take(&mut chunker.chunks))
    }
}

/// The chunks of any bytes.
pub(super) fn chunks_of(
    content: impl Read,
    store: &mut impl ChunkStore,
) -> Result<Vec<BlobId>, PlacementError> {
    let mut chunker = Chunker::default();
    chunker.read(content, store)?;
    chunker.cut_all(store)?;
    Ok(chunker.chunks)
}

fn is_large(entry: &Entry) -> bool {
    entry.bytes() >= SEGMENT_BYTES
}

/// Each entry decides by its own path and size whether a run ends with it, so a new entry changes one run.
fn segments_of(entries: &[Entry]) -> impl Iterator<Item = &[Entry]> {
    entries.chunk_by(|entry, next| {
        let mut hasher = DefaultHasher::new();
        entry.path.hash(&mut hasher);
        hasher.finish() % SEGMENT_BYTES >= entry.bytes() && !is_large(next)
    })
}

#[derive(Default)]
struct Chunker {
    /// The bytes after the last chunk.
    rest: Vec<u8>,
    chunks: Vec<BlobId>,
}

impl Chunker {
    fn read(&mut self, mut content: impl Read, store: &mut impl ChunkStore) -> Result<(), PlacementError> {
        while (&mut content)
            .take(READ_AT_ONCE_BYTES)
            .read_to_end(&mut self.rest)?
            > 0
        {
            // The end of a chunk is certain only when the longest possible one has been read.
            self.cut_down_to(CHUNK_BYTES_MAX, store)?;
        }
        Ok(())
    }

    fn cut_all(&mut self, store: &mut impl ChunkStore) -> Result<(), BlobError> {
        self.cut_down_to(0, store)
    }

    fn cut_down_to(&mut self, rest_bytes_max: usize, store: &mut impl ChunkStore) -> Result<(), BlobError> {
        let cutter = FastCDC::new(&self.rest, CHUNK_BYTES_MIN, CHUNK_BYTES_AVERAGE, CHUNK_BYTES_MAX);
        let mut start = 0;
        while self.rest.len() - start > rest_bytes_max {
            let (_, end) = cutter.cut(start, self.rest.len() - start);
            self.chunks.push(store.add(&self.rest[start..end])?);
            start = end;
        }
        self.rest.drain(..start);
        Ok(())
    }
}

impl Write for Chunker {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.rest.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::fs;
    use std::path::PathBuf;

    use sha2::{Digest, Sha256};

    use super::super::archive::END;
    use super::*;

    const HOME: &str = "1-shared";

    #[derive(Default)]
    struct Memory {
        chunks: HashMap<BlobId, Vec<u8>>,
        read_bytes: usize,
        new_bytes: usize,
    }

    impl ChunkStore for Memory {
        fn add(&mut self, content: &[u8]) -> Result<BlobId, BlobError> {
            let id = BlobId::of(content);
            self.read_bytes += content.len();
            if self.chunks.insert(id.clone(), content.to_vec()).is_none() {
                self.new_bytes += content.len();
            }
            Ok(id)
        }

        fn reuse(&mut self, id: &BlobId) -> bool {
            self.chunks.contains_key(id)
        }
    }

    /// A home with a file of 8 MB and 500 small ones, which was copied once.
    struct Home {
        root: tempfile::TempDir,
        cache: SegmentCache,
        store: Memory,
        mapped_inodes: HashSet<u64>,
    }

    impl Home {
        fn new() -> Self {
            let mut home = Self {
                root: tempfile::tempdir().unwrap(),
                cache: SegmentCache::default(),
                store: Memory::default(),
                mapped_inodes: HashSet::new(),
            };
            fs::create_dir_all(home.file("")).unwrap();
            let mut large = Vec::new();
            for number in 0..250_000u32 {
                large.extend_from_slice(&Sha256::digest(number.to_le_bytes()));
            }
            for (number, small) in large.chunks(3_001).take(500).enumerate() {
                fs::write(home.file(&format!("note-{number}")), small).unwrap();
            }
            fs::write(home.file("large"), large).unwrap();
            home.copy();
            home
        }

        fn file(&self, name: &str) -> PathBuf {
            self.root.path().join(HOME).join("home").join(name)
        }

        /// Copies the home, and checks that the chunks are its archive.
        fn copy(&mut self) {
            self.store.read_bytes = 0;
            self.store.new_bytes = 0;
            let scan = Scan {
                listing: &Listing::of_home(self.root.path(), HOME, u64::MAX).unwrap(),
                listed_at: SystemTime::now() + CLOCK_TICK,
                mapped_inodes: &self.mapped_inodes,
            };
            let mut archive = Vec::new();
            for id in scan.chunks(&mut self.cache, &mut self.store).unwrap() {
                archive.extend_from_slice(&self.store.chunks[&id]);
            }
            archive.extend_from_slice(&END);
            let whole = Listing::of(self.root.path(), u64::MAX).unwrap();
            assert_eq!(BlobId::of(&archive), whole.pack(io::sink()).unwrap());
        }
    }

    #[test]
    fn an_appended_or_inserted_line_changes_few_chunks() {
        let mut home = Home::new();
        let mut content = fs::read(home.file("large")).unwrap();
        for at in [content.len(), 1_000_000, 0] {
            content.splice(at..at, *b"one more line\n");
            fs::write(home.file("large"), &content).unwrap();
            home.copy();
            assert!((1..600_000).contains(&home.store.new_bytes), "at {at}");
        }
    }

    #[test]
    fn only_changed_segments_are_read_again() {
        let mut home = Home::new();
        home.copy();
        assert_eq!(home.store.read_bytes, 0);
        fs::write(home.file("note-250b"), "new").unwrap();
        fs::remove_file(home.file("note-7")).unwrap();
        home.copy();
        assert!((1..1_000_000).contains(&home.store.read_bytes));
    }

    #[test]
    fn a_mapped_file_and_a_lost_chunk_are_read_again() {
        let mut home = Home::new();
        home.mapped_inodes
            .insert(fs::metadata(home.file("large")).unwrap().ino());
        home.copy();
        assert!(home.store.read_bytes >= 8_000_000);
        home.mapped_inodes.clear();
        home.copy();
        assert!(home.store.read_bytes >= 8_000_000, "once more after the mapping");
        home.store.chunks.clear();
        home.copy();
    }
}
