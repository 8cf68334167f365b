//! The archive of one home in chunks, of which a change replaces few. All of this blocks.
//!
//! The archive is divided into segments: a large file, or a run of small entries. A segment whose entries are unchanged is not read
//! again.

use std::collections::{HashMap, HashSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::os::unix::fs::MetadataExt;
use std::time::SystemTime;

use troupe_store::BlobId;

use super::archive::{HomeEntry, HomeListing, stamp_of};
use super::chunker::{Chunk, ChunkStore, Chunker, KnownChunks};
use crate::error::PlacementError;

/// The average size of a run, and the size from which a file is a segment by itself.
const SEGMENT_BYTES: u64 = 128 * 1024;

/// The chunks of the segments that were read last, by the stamps of their entries.
#[derive(Default)]
pub(crate) struct SegmentCache(HashMap<u64, CachedSegment>);

struct CachedSegment {
    chunks: Vec<Chunk>,
    /// Whether an equal stamp proves that the segment is unchanged.
    is_reliable: bool,
}

/// A home as it was listed.
pub(crate) struct HomeScan<'a> {
    pub listing: &'a HomeListing,
    /// Each change after the listing gets at least this time.
    pub listed_at: SystemTime,
    /// The files that a process had mapped into its memory after the listing.
    pub mapped_inodes: &'a HashSet<u64>,
}

impl HomeScan<'_> {
    /// The chunks of the home's archive, without its end. After an error, the cache has the segments that could be read.
    pub fn chunks(
        &self,
        cache: &mut SegmentCache,
        store: &mut impl ChunkStore,
    ) -> Result<Vec<BlobId>, PlacementError> {
        let earlier = std::mem::take(&mut cache.0);
        let mut known = KnownChunks::default();
        for segment in earlier.values() {
            known.add(&segment.chunks);
        }
        let mut ids = Vec::new();
        let mut failure = None;
        for segment in segments_of(&self.listing.entries) {
            let stamp = stamp_of(segment);
            let is_reliable = segment.iter().all(|entry| self.shows_changes(entry));
            let unchanged = earlier
                .get(&stamp)
                .filter(|cached| cached.is_reliable && is_reliable);
            let read = match unchanged {
                Some(cached) if cached.chunks.iter().all(|chunk| store.reuse(&chunk.id)) => {
                    Ok(cached.chunks.clone())
                }
                _ => self.read(segment, &known, store),
            };
            match read {
                Ok(chunks) => {
                    ids.extend(chunks.iter().map(|chunk| chunk.id.clone()));
                    cache.0.insert(stamp, CachedSegment { chunks, is_reliable });
                }
                // The server may have removed the file just now.
                Err(PlacementError::Io(error)) => failure = Some(error),
                Err(error) => return Err(error),
            }
        }
        failure.map_or(Ok(ids), |error| Err(error.into()))
    }

    /// Whether any change after the listing gives the entry another stamp.
    pub fn shows_changes(&self, entry: &HomeEntry) -> bool {
        let is_mapped = self.mapped_inodes.contains(&entry.metadata.ino()) && entry.may_keep_mapped_data();
        entry.is_settled_by(self.listed_at) && !is_mapped
    }

    /// Whether an equal stamp of a later listing proves that the home is unchanged.
    pub fn has_reliable_stamp(&self) -> bool {
        self.listing.entries.iter().all(|entry| self.shows_changes(entry))
    }

    fn read(
        &self,
        segment: &[HomeEntry],
        known: &KnownChunks<'_>,
        store: &mut impl ChunkStore,
    ) -> Result<Vec<Chunk>, PlacementError> {
        let mut archive = tar::Builder::new(Chunker::new(known));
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
        Ok(archive.get_mut().finish(store)?)
    }
}

fn is_large(entry: &HomeEntry) -> bool {
    entry.bytes() >= SEGMENT_BYTES
}

/// Each entry decides by its own path and size whether a run ends with it, so a new entry changes one run.
fn segments_of(entries: &[HomeEntry]) -> impl Iterator<Item = &[HomeEntry]> {
    entries.chunk_by(|entry, next| {
        let mut hasher = DefaultHasher::new();
        entry.path.hash(&mut hasher);
        hasher.finish() % SEGMENT_BYTES >= entry.bytes() && !is_large(next)
    })
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::os::unix::fs::FileExt;
    use std::path::PathBuf;
    use std::{fs, io};

    use sha2::{Digest, Sha256};
    use troupe_blobs::BlobError;

    use super::super::archive::END;
    use super::*;

    const HOME: &str = "1-shared";

    #[derive(Default)]
    struct Memory {
        chunks: HashMap<BlobId, Vec<u8>>,
        added_bytes: usize,
    }

    impl ChunkStore for Memory {
        fn add(&mut self, content: &[u8]) -> Result<BlobId, BlobError> {
            let id = BlobId::of(content);
            self.added_bytes += content.len();
            self.chunks.insert(id.clone(), content.to_vec());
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

        fn list(&self) -> HomeListing {
            HomeListing::of_home(self.root.path(), HOME, u64::MAX).unwrap()
        }

        fn copy(&mut self) -> Vec<BlobId> {
            self.copy_as_listed(&self.list())
        }

        /// Copies the home, and checks that the chunks are its archive.
        fn copy_as_listed(&mut self, listing: &HomeListing) -> Vec<BlobId> {
            let ids = self.scan(listing);
            let mut archive = Vec::new();
            for id in &ids {
                archive.extend_from_slice(&self.store.chunks[id]);
            }
            archive.extend_from_slice(&END);
            assert_eq!(BlobId::of(&archive), listing.pack(io::sink()).unwrap());
            ids
        }

        fn scan(&mut self, listing: &HomeListing) -> Vec<BlobId> {
            self.store.added_bytes = 0;
            let scan = HomeScan {
                listing,
                listed_at: SystemTime::now(),
                mapped_inodes: &self.mapped_inodes,
            };
            scan.chunks(&mut self.cache, &mut self.store).unwrap()
        }
    }

    #[test]
    fn an_appended_or_inserted_line_changes_few_chunks() {
        let mut home = Home::new();
        let mut content = fs::read(home.file("large")).unwrap();
        for at in [content.len(), 1_000_000, 0] {
            content.splice(at..at, *b"one more line\n");
            fs::write(home.file("large"), &content).unwrap();
            let chunks = home.copy();
            assert!((1..600_000).contains(&home.store.added_bytes), "at {at}");
            home.cache = SegmentCache::default();
            assert_eq!(home.copy(), chunks, "a restarted node cuts at the same places");
        }
    }

    #[test]
    fn only_changed_segments_are_read_again() {
        let mut home = Home::new();
        fs::write(home.file("note-250b"), "new").unwrap();
        fs::remove_file(home.file("note-7")).unwrap();
        let chunks = home.copy();
        assert!((1..1_000_000).contains(&home.store.added_bytes));

        let listing = home.list();
        fs::remove_dir_all(home.file("")).unwrap();
        assert_eq!(home.scan(&listing), chunks, "no file is opened");
    }

    #[test]
    fn a_mapped_file_and_a_lost_chunk_are_read_again() {
        let mut home = Home::new();
        // A write through memory leaves the listing as it is.
        let listing = home.list();
        let large = fs::File::options().write(true).open(home.file("large")).unwrap();
        home.mapped_inodes.insert(large.metadata().unwrap().ino());
        large.write_all_at(b"while mapped", 3_000_000).unwrap();
        home.copy_as_listed(&listing);
        large.write_all_at(b"before the mapping ends", 5_000_000).unwrap();
        home.mapped_inodes.clear();
        home.copy_as_listed(&listing);
        home.store.chunks.clear();
        home.copy_as_listed(&listing);
    }
}
