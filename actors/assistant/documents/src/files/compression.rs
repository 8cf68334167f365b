//! The stored form of texts and indexes: Zstandard's seekable format, so that a passage costs one frame. Those of release 0.6, and short
//! ones, are plain. Neither UTF-8 nor an index can begin as a frame does. All functions block.

use std::io::{self, Cursor, Read, Seek, SeekFrom, Write};
use std::ops::Range;

use bytes::Bytes;
use zeekstd::{Decoder, EncodeOptions, FrameSizePolicy};

/// RFC 8878, section 3.1.1.
const FRAME_MAGIC: [u8; 4] = 0xFD2F_B528_u32.to_le_bytes();
const FRAME_BYTES: u32 = 128 * 1024;
/// A file takes a block of the disk anyway.
const PLAIN_BYTES_MAX: usize = 4 * 1024;

pub fn compress(content: Bytes) -> io::Result<Bytes> {
    if content.len() <= PLAIN_BYTES_MAX {
        return Ok(content);
    }
    let mut compressed = Vec::new();
    let options = EncodeOptions::new().frame_size_policy(FrameSizePolicy::Uncompressed(FRAME_BYTES));
    let mut encoder = options.into_encoder(&mut compressed).map_err(io::Error::other)?;
    encoder.write_all(&content)?;
    encoder.finish().map_err(io::Error::other)?;
    Ok(compressed.into())
}

pub fn decompress(stored: Bytes) -> io::Result<Bytes> {
    if stored.starts_with(&FRAME_MAGIC) {
        read_part(Cursor::new(stored), 0..u64::MAX)
    } else {
        Ok(stored)
    }
}

/// These bytes of the content, or fewer at its end.
pub fn read_part(mut stored: impl Read + Seek, range: Range<u64>) -> io::Result<Bytes> {
    let mut head = Vec::new();
    (&mut stored)
        .take(FRAME_MAGIC.len() as u64)
        .read_to_end(&mut head)?;
    if head == FRAME_MAGIC {
        read_range(Decoder::new(stored).map_err(io::Error::other)?, range)
    } else {
        read_range(stored, range)
    }
}

fn read_range(mut content: impl Read + Seek, range: Range<u64>) -> io::Result<Bytes> {
    let mut part = Vec::new();
    content.seek(SeekFrom::Start(range.start))?;
    content.take(range.end - range.start).read_to_end(&mut part)?;
    Ok(part.into())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_part_is_the_same_in_the_plain_and_the_compressed_form() {
        let lines = (0..40_000).map(|number| format!("Größe {number}\n"));
        let text = Bytes::from(lines.collect::<String>());
        let compressed = compress(text.clone()).unwrap();
        assert!(compressed.len() < text.len() / 3);
        let border = FRAME_BYTES as usize;
        for stored in [compressed, text.clone()] {
            assert_eq!(decompress(stored.clone()).unwrap(), text);
            for start in [0, border - 7, border, text.len() - 3] {
                let part = read_part(Cursor::new(&stored), start as u64..start as u64 + 900).unwrap();
                assert_eq!(part, text[start..text.len().min(start + 900)]);
            }
        }
    }
}
