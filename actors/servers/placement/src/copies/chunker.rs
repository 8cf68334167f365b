//! Cuts bytes into chunks where their content says (FastCDC), so that an insertion does not shift the later chunks. Blocks.
//!
//! A file system does not say which part of a file has changed, so a large file is read whole while its server is paused. To keep that
//! short, the chunks of the last reading are recognised by BLAKE3, which is several times faster than cutting and SHA-256.

use std::collections::HashMap;
use std::io::{self, Read, Write};

use fastcdc::v2020::FastCDC;
use troupe_blobs::{BlobBatch, BlobError};
use troupe_store::BlobId;

use crate::error::PlacementError;

const CHUNK_BYTES_MIN: usize = 32 * 1024;
pub(crate) const CHUNK_BYTES_AVERAGE: usize = 128 * 1024;
const CHUNK_BYTES_MAX: usize = 256 * 1024;
const READ_AT_ONCE_BYTES: u64 = 1024 * 1024;

/// Stores the chunks.
pub(crate) trait ChunkStore {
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

#[derive(Clone)]
pub(crate) struct Chunk {
    pub id: BlobId,
    fingerprint: blake3::Hash,
    /// Absent if the end of the input may have decided where the chunk ends.
    cut_after_bytes: Option<usize>,
}

/// Earlier chunks by their fingerprints, each followed by those that came after it.
#[derive(Default)]
pub(crate) struct KnownChunks<'a>(HashMap<[u8; blake3::OUT_LEN], &'a [Chunk]>);

impl<'a> KnownChunks<'a> {
    pub fn add(&mut self, sequence: &'a [Chunk]) {
        for (index, chunk) in sequence.iter().enumerate() {
            self.0.insert(chunk.fingerprint.into(), &sequence[index..]);
        }
    }

    fn get(&self, fingerprint: &blake3::Hash) -> Option<&'a Chunk> {
        self.0.get(fingerprint.as_bytes())?.first()
    }

    fn after(&self, chunk: &Chunk) -> Option<&'a Chunk> {
        self.0.get(chunk.fingerprint.as_bytes())?.get(1)
    }
}

/// The IDs of the chunks of any bytes.
pub(crate) fn chunks_of(
    content: impl Read,
    store: &mut impl ChunkStore,
) -> Result<Vec<BlobId>, PlacementError> {
    let known = KnownChunks::default();
    let mut chunker = Chunker::new(&known);
    chunker.read(content, store)?;
    Ok(chunker.finish(store)?.into_iter().map(|chunk| chunk.id).collect())
}

pub(crate) struct Chunker<'a> {
    known: &'a KnownChunks<'a>,
    /// The bytes after the last chunk.
    rest: Vec<u8>,
    chunks: Vec<Chunk>,
}

impl<'a> Chunker<'a> {
    pub fn new(known: &'a KnownChunks<'a>) -> Self {
        Self {
            known,
            rest: Vec::new(),
            chunks: Vec::new(),
        }
    }

    pub fn read(
        &mut self,
        mut content: impl Read,
        store: &mut impl ChunkStore,
    ) -> Result<(), PlacementError> {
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

    /// Lets the next byte begin a chunk.
    pub fn cut_all(&mut self, store: &mut impl ChunkStore) -> Result<(), BlobError> {
        self.cut_down_to(0, store)
    }

    pub fn finish(&mut self, store: &mut impl ChunkStore) -> Result<Vec<Chunk>, BlobError> {
        self.cut_all(store)?;
        Ok(std::mem::take(&mut self.chunks))
    }

    fn cut_down_to(&mut self, rest_bytes_max: usize, store: &mut impl ChunkStore) -> Result<(), BlobError> {
        let mut start = 0;
        while self.rest.len() - start > rest_bytes_max {
            let rest = &self.rest[start..];
            let (content, fingerprint) = self.expected_in(rest).unwrap_or_else(|| first_chunk_of(rest));
            let id = match self.known.get(&fingerprint) {
                Some(known) if store.reuse(&known.id) => known.id.clone(),
                _ => store.add(content)?,
            };
            self.chunks.push(Chunk {
                id,
                fingerprint,
                cut_after_bytes: (content.len() < rest.len()).then_some(content.len()),
            });
            start += content.len();
        }
        self.rest.drain(..start);
        Ok(())
    }

    /// The chunk that came next in the last reading, if these bytes begin with it.
    fn expected_in<'b>(&self, bytes: &'b [u8]) -> Option<(&'b [u8], blake3::Hash)> {
        let expected = self.known.after(self.chunks.last()?)?;
        let content = bytes.get(..expected.cut_after_bytes?)?;
        (blake3::hash(content) == expected.fingerprint).then_some((content, expected.fingerprint))
    }
}

fn first_chunk_of(bytes: &[u8]) -> (&[u8], blake3::Hash) {
    let cutter = FastCDC::new(bytes, CHUNK_BYTES_MIN, CHUNK_BYTES_AVERAGE, CHUNK_BYTES_MAX);
    let (_, end) = cutter.cut(0, bytes.len());
    (&bytes[..end], blake3::hash(&bytes[..end]))
}

impl Write for Chunker<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.rest.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
