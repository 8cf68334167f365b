//! Image files: snapshots of the log, and backups.
//!
//! ```text
//! "TROUPE" | format u16 | header length u32 | header | header's CRC-32 u32
//! chunk length u32 | chunk …
//! 0 u32 | number of chunks u64 | SHA-256 of everything before
//! ```
//! Numbers are little-endian. The checksum at the end detects a truncated, extended or changed file.
//!
//! In format 1, each chunk holds records as the store's snapshots produce them. In format 2, the first byte of a chunk says
//! what it holds (`troupe_backup`). The number 3 marks an encrypted backup, which is no image.

use std::io::{self, Read, Write};

use sha2::{Digest, Sha256};
use troupe_store::replicated::SNAPSHOT_CHUNK_BYTES_MAX;

const MAGIC: &[u8; 6] = b"TROUPE";
/// Every chunk holds records: snapshots, and backups of release 0.1.
pub const RECORDS_FORMAT: u16 = 1;
/// Chunks of several kinds: backups since release 0.2.
pub const PARTS_FORMAT: u16 = 2;
/// A record chunk and the byte that says its kind.
const CHUNK_BYTES_MAX: usize = SNAPSHOT_CHUNK_BYTES_MAX + 1;
const HEADER_BYTES_MAX: usize = 64 * 1024;

/// Why a file cannot be read or written as an image.
#[derive(Debug, thiserror::Error)]
pub enum ImageError {
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The file is something else.
    #[error("the file was not written by Troupe")]
    NoImage,
    /// A later release wrote the file.
    #[error(
        "a later release of Troupe wrote the file (format {found}; this release reads at most {known}). Upgrade Troupe"
    )]
    UnknownFormat {
        /// The format of the file.
        found: u16,
        /// The newest known one.
        known: u16,
    },
    /// The content is not as it was written.
    #[error("the file is damaged ({0})")]
    Damaged(&'static str),
}

pub struct ImageWriter<W> {
    out: W,
    digest: Sha256,
    chunks: u64,
}

/// Passes each chunk of a state on, and returns the state's size in bytes.
pub(super) fn for_each_chunk<E>(
    mut next: impl FnMut() -> Result<Option<Vec<u8>>, E>,
    mut take: impl FnMut(&[u8]) -> Result<(), E>,
) -> Result<u64, E> {
    let mut bytes = 0;
    while let Some(chunk) = next()? {
        take(&chunk)?;
        bytes += chunk.len() as u64;
    }
    Ok(bytes)
}

impl<W: Write> ImageWriter<W> {
    /// An image of records.
    pub fn begin(out: W, header: &[u8]) -> Result<Self, ImageError> {
        Self::begin_as(RECORDS_FORMAT, out, header)
    }

    /// An image with another format than that of records.
    pub fn begin_as(format: u16, out: W, header: &[u8]) -> Result<Self, ImageError> {
        if header.len() > HEADER_BYTES_MAX {
            return Err(ImageError::Damaged("the header is too long"));
        }
        let mut writer = Self {
            out,
            digest: Sha256::new(),
            chunks: 0,
        };
        writer.put(MAGIC)?;
        writer.put(&format.to_le_bytes())?;
        writer.put(&length(header)?.to_le_bytes())?;
        writer.put(header)?;
        writer.put(&crc32fast::hash(header).to_le_bytes())?;
        Ok(writer)
    }

    pub fn chunk(&mut self, chunk: &[u8]) -> Result<(), ImageError> {
        self.put(&length(chunk)?.to_le_bytes())?;
        self.put(chunk)?;
        self.chunks += 1;
        Ok(())
    }

    /// Writes the end, and returns the writer.
    pub fn finish(mut self) -> Result<W, ImageError> {
        self.put(&0_u32.to_le_bytes())?;
        self.put(&self.chunks.to_le_bytes())?;
        let digest = self.digest.finalize_reset();
        self.out.write_all(&digest)?;
        self.out.flush()?;
        Ok(self.out)
    }

    fn put(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.digest.update(bytes);
        self.out.write_all(bytes)
    }
}

fn length(bytes: &[u8]) -> Result<u32, ImageError> {
    u32::try_from(bytes.len()).map_err(|_| ImageError::Damaged("a section is too long"))
}

pub struct ImageReader<R> {
    input: R,
    digest: Sha256,
    format: u16,
    header: Vec<u8>,
    chunks: u64,
}

impl<R: Read> ImageReader<R> {
    /// Reads an image of records.
    pub fn begin(input: R) -> Result<Self, ImageError> {
        Self::begin_up_to(RECORDS_FORMAT, input)
    }

    /// Reads an image of this format or an earlier one.
    pub fn begin_up_to(known: u16, input: R) -> Result<Self, ImageError> {
        let mut reader = Self {
            input,
            digest: Sha256::new(),
            format: known,
            header: Vec::new(),
            chunks: 0,
        };
        if reader.take::<6>().map_err(|_| ImageError::NoImage)? != *MAGIC {
            return Err(ImageError::NoImage);
        }
        reader.format = u16::from_le_bytes(reader.take()?);
        if reader.format == 0 || reader.format > known {
            let found = reader.format;
            return Err(ImageError::UnknownFormat { found, known });
        }
        let header_bytes = u32::from_le_bytes(reader.take()?) as usize;
        if header_bytes > HEADER_BYTES_MAX {
            return Err(ImageError::Damaged("the header is too long"));
        }
        let header = reader.take_many(header_bytes)?;
        if u32::from_le_bytes(reader.take()?) != crc32fast::hash(&header) {
            return Err(ImageError::Damaged("the checksum of the header is wrong"));
        }
        reader.header = header;
        Ok(reader)
    }

    pub fn format(&self) -> u16 {
        self.format
    }

    /// The header that the writer gave.
    pub fn header(&self) -> &[u8] {
        &self.header
    }

    /// The next chunk; `None` after the last, once the checksum is verified.
    pub fn next_chunk(&mut self) -> Result<Option<Vec<u8>>, ImageError> {
        let bytes = u32::from_le_bytes(self.take()?) as usize;
        if bytes > CHUNK_BYTES_MAX {
            return Err(ImageError::Damaged("a chunk is too long"));
        }
        if bytes > 0 {
            self.chunks += 1;
            return self.take_many(bytes).map(Some);
        }
        let chunks = u64::from_le_bytes(self.take()?);
        let found: [u8; 32] = self.digest.finalize_reset().into();
        let mut written = [0; 32];
        self.input.read_exact(&mut written)?;
        if chunks != self.chunks || written != found {
            return Err(ImageError::Damaged("the checksum is wrong"));
        }
        if self.input.read(&mut [0])? != 0 {
            return Err(ImageError::Damaged("unexpected data at the end"));
        }
        Ok(None)
    }

    /// Reads to the end, and verifies the checksum.
    pub fn verify(mut self) -> Result<(), ImageError> {
        while self.next_chunk()?.is_some() {}
        Ok(())
    }

    fn take<const N: usize>(&mut self) -> Result<[u8; N], ImageError> {
        let mut bytes = [0; N];
        self.fill(&mut bytes)?;
        Ok(bytes)
    }

    fn take_many(&mut self, count: usize) -> Result<Vec<u8>, ImageError> {
        let mut bytes = vec![0; count];
        self.fill(&mut bytes)?;
        Ok(bytes)
    }

    fn fill(&mut self, bytes: &mut [u8]) -> Result<(), ImageError> {
        self.input.read_exact(bytes).map_err(|error| match error.kind() {
            io::ErrorKind::UnexpectedEof => ImageError::Damaged("the file is incomplete"),
            _ => ImageError::Io(error),
        })?;
        self.digest.update(&*bytes);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn image() -> Vec<u8> {
        let mut writer = ImageWriter::begin(Vec::new(), b"header").unwrap();
        writer.chunk(b"one").unwrap();
        writer.chunk(&[7; 1000]).unwrap();
        writer.finish().unwrap()
    }

    fn read(bytes: &[u8]) -> Result<(), ImageError> {
        ImageReader::begin(bytes)?.verify()
    }

    #[test]
    fn written_records_are_read_back() {
        let image = image();
        let mut reader = ImageReader::begin(image.as_slice()).unwrap();
        assert_eq!(reader.header(), b"header");
        assert_eq!(reader.next_chunk().unwrap().unwrap(), b"one");
        assert_eq!(reader.next_chunk().unwrap().unwrap(), [7; 1000]);
        assert_eq!(reader.next_chunk().unwrap(), None);
    }

    #[test]
    fn truncation_bit_flips_and_additions_are_detected() {
        let image = image();
        for bytes in 0..image.len() {
            assert!(
                read(&image[..bytes]).is_err(),
                "cut after {bytes} bytes, unnoticed"
            );
        }
        for bit in 0..image.len() * 8 {
            let mut damaged = image.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            assert!(read(&damaged).is_err(), "bit {bit} was flipped unnoticed");
        }
        assert!(read(&[image.as_slice(), b"\0"].concat()).is_err());
    }
}
