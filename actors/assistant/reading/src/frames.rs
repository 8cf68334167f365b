//! The messages from the reading process to the node: a letter, a length in four bytes, and the content.

use std::io::{self, Write};

use super::{Part, ReadError};

/// A letter and a length.
pub const HEAD_BYTES: usize = 5;
/// Longest content: a picture of a page.
const FRAME_BYTES_MAX: usize = 256 * 1024 * 1024;

/// One message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Frame {
    /// A part of the document.
    Part(Part),
    /// The document has ended.
    End(Result<(), ReadError>),
}

impl Frame {
    fn letter(&self) -> u8 {
        match self {
            Self::Part(Part::Pages(_)) => b'n',
            Self::Part(Part::Text(_)) => b't',
            Self::Part(Part::Picture(_)) => b'i',
            Self::Part(Part::PageEnd) => b'p',
            Self::Part(Part::Encoding(_)) => b'c',
            Self::Part(Part::Unread(_)) => b'u',
            Self::Part(Part::Remark(_)) => b'r',
            Self::End(_) => b'e',
        }
    }

    /// Writes the frame.
    ///
    /// # Errors
    /// When the receiver is gone.
    pub fn write(&self, into: &mut impl Write) -> io::Result<()> {
        let number;
        let outcome;
        let content: &[u8] = match self {
            Self::Part(Part::Pages(count)) => {
                number = count.to_le_bytes();
                &number
            }
            Self::Part(Part::Text(text) | Part::Encoding(text) | Part::Unread(text) | Part::Remark(text)) => {
                text.as_bytes()
            }
            Self::Part(Part::Picture(picture)) => picture,
            Self::Part(Part::PageEnd) => &[],
            Self::End(ended) => {
                outcome = serde_json::to_vec(ended)?;
                &outcome
            }
        };
        into.write_all(&[self.letter()])?;
        into.write_all(&(content.len() as u32).to_le_bytes())?;
        into.write_all(content)?;
        into.flush()
    }

    /// The length of the content after this head, in bytes.
    ///
    /// # Errors
    /// When the length exceeds the limit.
    pub fn length(head: &[u8; HEAD_BYTES]) -> io::Result<usize> {
        let [_, length @ ..] = head;
        let length = u32::from_le_bytes(*length) as usize;
        if length <= FRAME_BYTES_MAX {
            Ok(length)
        } else {
            Err(invalid("a frame is too long"))
        }
    }

    /// The frame with this head and content.
    ///
    /// # Errors
    /// When the bytes are not a frame.
    pub fn decode(head: &[u8; HEAD_BYTES], content: Vec<u8>) -> io::Result<Self> {
        let [letter, ..] = head;
        let text = |content| String::from_utf8(content).map_err(|_| invalid("a text is not UTF-8"));
        Ok(match letter {
            b'n' => match <[u8; 4]>::try_from(content.as_slice()) {
                Ok(count) => Self::Part(Part::Pages(u32::from_le_bytes(count))),
                Err(_) => return Err(invalid("a number has four bytes")),
            },
            b't' => Self::Part(Part::Text(text(content)?)),
            b'c' => Self::Part(Part::Encoding(text(content)?)),
            b'u' => Self::Part(Part::Unread(text(content)?)),
            b'r' => Self::Part(Part::Remark(text(content)?)),
            b'i' => Self::Part(Part::Picture(content)),
            b'p' => Self::Part(Part::PageEnd),
            b'e' => Self::End(serde_json::from_slice(&content)?),
            _ => return Err(invalid("unknown frame type")),
        })
    }
}

fn invalid(what: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, what)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn what_is_written_is_read() {
        for frame in [
            Frame::Part(Part::Pages(7)),
            Frame::Part(Part::Text("ä".to_owned())),
            Frame::Part(Part::Picture(vec![1, 2])),
            Frame::Part(Part::Remark("Line 4 is odd.".to_owned())),
            Frame::Part(Part::PageEnd),
            Frame::End(Ok(())),
            Frame::End(Err(ReadError::Locked)),
        ] {
            let mut written = Vec::new();
            frame.write(&mut written).unwrap();
            let (head, content) = written.split_first_chunk().unwrap();
            assert_eq!(Frame::length(head).unwrap(), content.len());
            assert_eq!(Frame::decode(head, content.to_vec()).unwrap(), frame);
        }
        assert!(Frame::length(&[b't', 255, 255, 255, 255]).is_err());
        assert!(Frame::decode(&[b'?', 0, 0, 0, 0], Vec::new()).is_err());
        assert!(Frame::decode(&[b't', 1, 0, 0, 0], vec![0xFF]).is_err());
    }
}
