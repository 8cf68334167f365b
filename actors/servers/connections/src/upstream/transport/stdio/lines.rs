//! Lines of a process, each with one message. A line that is too long is skipped, except for its two ends, which show
//! whose answer it was.

use std::io;

use bytes::{Buf, Bytes, BytesMut};
use tokio_util::codec::Decoder;

use crate::upstream::transport::LARGE_MESSAGE_BYTES;
use crate::upstream::transport::answer_id::{self, END_BYTES};

/// Initial size of the buffer, also after a line that was too long.
const BUFFER_BYTES: usize = 16 * 1024;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Line {
    /// The whole line without its line break.
    Whole(Bytes),
    /// The line is too long. The id of the request that it answers, if the ends contain it.
    TooLong { id: Option<u64> },
}

pub(super) struct LineDecoder {
    bytes_max: usize,
    /// The part of the buffer before this position contains no line break.
    searched: usize,
    passing_over: Option<LineEnds>,
}

/// The two ends of a line.
struct LineEnds {
    begin: Vec<u8>,
    end: Vec<u8>,
}

impl LineDecoder {
    pub fn new(bytes_max: usize) -> Self {
        Self {
            bytes_max,
            searched: 0,
            passing_over: None,
        }
    }
}

impl Decoder for LineDecoder {
    type Item = Line;
    type Error = io::Error;

    fn decode(&mut self, buffer: &mut BytesMut) -> io::Result<Option<Line>> {
        let searched = self.searched.min(buffer.len());
        let end = memchr::memchr(b'\n', &buffer[searched..]);
        let end = end.map(|end| searched + end);
        let bytes = end.unwrap_or(buffer.len());
        if self.passing_over.is_none() && bytes > self.bytes_max {
            self.passing_over = Some(LineEnds::of(&buffer[..bytes]));
        } else if let Some(ends) = &mut self.passing_over {
            ends.go_on(&buffer[..bytes]);
        }
        self.searched = 0;
        match (end, self.passing_over.is_some()) {
            // A large line takes the buffer with it.
            (Some(end), false) if end > LARGE_MESSAGE_BYTES => {
                let mut line = std::mem::replace(buffer, BytesMut::with_capacity(BUFFER_BYTES));
                buffer.extend_from_slice(&line[end + 1..]);
                line.truncate(end);
                Ok(Some(Line::Whole(line.freeze())))
            }
            (Some(end), false) => {
                let line = buffer.split_to(end).freeze();
                buffer.advance(1);
                Ok(Some(Line::Whole(line)))
            }
            (Some(end), true) => {
                buffer.advance(end + 1);
                Ok(self.passing_over.take().map(LineEnds::into_line))
            }
            (None, false) => {
                self.searched = buffer.len();
                if buffer.len() > LARGE_MESSAGE_BYTES {
                    buffer.reserve(self.bytes_max + 1 - buffer.len());
                }
                Ok(None)
            }
            (None, true) => {
                *buffer = BytesMut::with_capacity(BUFFER_BYTES);
                Ok(None)
            }
        }
    }

    fn decode_eof(&mut self, buffer: &mut BytesMut) -> io::Result<Option<Line>> {
        if let Some(line) = self.decode(buffer)? {
            return Ok(Some(line));
        }
        self.searched = 0;
        if let Some(ends) = self.passing_over.take() {
            return Ok(Some(ends.into_line()));
        }
        // The last line may be complete without a line break.
        let rest = (!buffer.is_empty()).then(|| buffer.split().freeze());
        Ok(rest.map(Line::Whole))
    }
}

impl LineEnds {
    fn of(line: &[u8]) -> Self {
        Self {
            begin: line[..line.len().min(END_BYTES)].to_vec(),
            end: line[line.len().saturating_sub(END_BYTES)..].to_vec(),
        }
    }

    fn go_on(&mut self, more: &[u8]) {
        let more = &more[more.len().saturating_sub(END_BYTES)..];
        self.end.extend_from_slice(more);
        let surplus = self.end.len().saturating_sub(END_BYTES);
        self.end.drain(..surplus);
    }

    fn into_line(self) -> Line {
        let id = answer_id::find_in_ends(&self.begin, &self.end);
        Line::TooLong { id }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    /// The lines that are read if the text arrives in pieces of this size.
    fn found(text: &str, bytes_max: usize, piece: usize) -> Vec<Line> {
        let mut lines = LineDecoder::new(bytes_max);
        let mut buffer = BytesMut::new();
        let mut found = Vec::new();
        for piece in text.as_bytes().chunks(piece) {
            buffer.extend_from_slice(piece);
            while let Some(line) = lines.decode(&mut buffer).unwrap() {
                found.push(line);
            }
        }
        while let Some(line) = lines.decode_eof(&mut buffer).unwrap() {
            found.push(line);
        }
        found
    }

    fn whole(text: &'static str) -> Line {
        Line::Whole(Bytes::from_static(text.as_bytes()))
    }

    #[test]
    fn lines_are_the_same_however_they_come() {
        let long = format!(r#"{{"jsonrpc":"2.0","id":17,"result":"{}"}}"#, "x".repeat(2_000));
        let text = format!("one\n\n{long}\ntwo\nthree");
        for piece in [1, 2, 7, 300, 10_000] {
            let expected = [
                whole("one"),
                whole(""),
                Line::TooLong { id: Some(17) },
                whole("two"),
                whole("three"),
            ];
            assert_eq!(found(&text, 1_000, piece), expected, "in pieces of {piece}");
        }
        assert_eq!(found("12345\n123456\n12345", 5, 3).len(), 3);
        assert_eq!(found("12345\n123456\n12345", 5, 3)[1], Line::TooLong { id: None });
        assert_eq!(found("1234567", 5, 2), [Line::TooLong { id: None }]);
    }

    #[test]
    fn a_large_line_leaves_the_lines_around_it_whole() {
        let large = "x".repeat(2 * LARGE_MESSAGE_BYTES);
        let found = found(&format!("one\n{large}\ntwo\n"), 4 * LARGE_MESSAGE_BYTES, 70_000);
        assert!(found == [whole("one"), Line::Whole(large.into()), whole("two")]);
    }

    #[test]
    fn the_id_is_read_at_either_end_and_never_guessed() {
        let x = "x".repeat(2_000);
        let id = |text: String| match found(&format!("{text}\n"), 1_000, 333).pop() {
            Some(Line::TooLong { id }) => id,
            other => panic!("{other:?}"),
        };
        assert_eq!(
            id(format!(r#"{{"result":{{"x":"{x}"}},"jsonrpc":"2.0","id": 9 }}"#)),
            Some(9)
        );
        assert_eq!(id(format!(r#"{{ "id" : 8 , "result":"{x}"}}"#)), Some(8));
        assert_eq!(id(format!(r#"{{"result":{{"x":"{x}","id":9}}}}"#)), None);
        assert_eq!(id(format!(r#"{{"result":{{"id":9,"x":"{x}"}}}}"#)), None);
        assert_eq!(id(format!(r#"{{"id":"nine","result":"{x}"}}"#)), None);
        assert_eq!(id(format!(r#"{{"method":"m","id":9,"params":"{x}"}}"#)), None);
    }
}
