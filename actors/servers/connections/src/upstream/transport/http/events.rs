//! Server-sent events in the body of a response (HTML Living Standard, section 9.2.6).
//!
//! The data of an event is collected in one buffer, which becomes the result of the call. sse-stream allocates for each field, and
//! copies a large event several times.

use bytes::{Buf, Bytes};
use compact_str::CompactString;
use futures::{Stream, TryStreamExt};
use troupe_runtime::result_memory::ResultMeter;

use crate::upstream::failure::{TransportFailure, connection_failure};
use crate::upstream::transport::LARGE_MESSAGE_BYTES;

/// Room for the name of the field `data`, which does not count towards the size of a message.
const DATA_FIELD_BYTES: usize = "data: ".len();
/// Initial size of the buffer.
const BUFFER_BYTES_MIN: usize = 256;

#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct SseEvent {
    pub kind: Option<CompactString>,
    pub id: Option<CompactString>,
    pub retry_ms: Option<u64>,
    pub data: String,
}

impl SseEvent {
    /// Whether it carries a message. Servers also send empty events, and others such as `ping`, to keep a stream open.
    pub fn has_message(&self) -> bool {
        !self.data.is_empty() && self.kind.as_deref().is_none_or(|kind| kind == "message")
    }
}

/// The events of a body. An event that exceeds the size limit is an error.
pub(super) struct SseEvents<Body> {
    body: Body,
    unread: Bytes,
    parser: SseParser,
}

impl<Body: Stream<Item = Result<Bytes, String>> + Unpin> SseEvents<Body> {
    pub fn new(body: Body, bytes_max: usize) -> Self {
        let parser = SseParser {
            bytes_max,
            ..SseParser::default()
        };
        Self {
            body,
            unread: Bytes::new(),
            parser,
        }
    }

    /// The next event; `None` at the end of the stream.
    pub async fn next(&mut self) -> Result<Option<SseEvent>, TransportFailure> {
        self.next_counted(None).await
    }

    /// As [`next`](Self::next), for an event that may be a result.
    pub async fn next_counted(
        &mut self,
        mut meter: Option<&mut ResultMeter<'_>>,
    ) -> Result<Option<SseEvent>, TransportFailure> {
        loop {
            if let Some(event) = self.parser.read(&mut self.unread)? {
                return Ok(Some(event));
            }
            // The connection can use the memory again.
            self.unread = Bytes::new();
            let interrupted = |cause| {
                TransportFailure::Lost(connection_failure(format!(
                    "the response stream was interrupted ({cause})"
                )))
            };
            match self.body.try_next().await.map_err(interrupted)? {
                Some(part) => self.unread = part,
                None => return Ok(None),
            }
            if let Some(meter) = &mut meter {
                let bytes = self.parser.buffer.len() + self.unread.len();
                meter.grow_to(bytes, self.parser.bytes_max).await?;
            }
        }
    }
}

#[derive(Default)]
struct SseParser {
    bytes_max: usize,
    event: SseEvent,
    /// The lines of data so far, each with a line feed, and after them the current line.
    buffer: Vec<u8>,
    line_start: usize,
    is_after_cr: bool,
    is_after_first_line: bool,
}

impl SseParser {
    /// Takes bytes from the input until an event is complete.
    fn read(&mut self, input: &mut Bytes) -> Result<Option<SseEvent>, TransportFailure> {
        while !input.is_empty() {
            if std::mem::take(&mut self.is_after_cr) && input[0] == b'\n' {
                input.advance(1);
            }
            let end = memchr::memchr2(b'\n', b'\r', input);
            self.push(&input[..end.unwrap_or(input.len())])?;
            let Some(end) = end else { break };
            self.is_after_cr = input[end] == b'\r';
            input.advance(end + 1);
            if !std::mem::replace(&mut self.is_after_first_line, true)
                && self.buffer.starts_with("\u{feff}".as_bytes())
            {
                self.buffer.drain(..3);
            }
            if self.buffer.len() > self.line_start {
                self.take_field();
            } else if let Some(event) = self.take_event() {
                return Ok(Some(event));
            }
        }
        Ok(None)
    }

    fn push(&mut self, part: &[u8]) -> Result<(), TransportFailure> {
        let length = self.buffer.len() + part.len();
        let length_max = self.bytes_max + DATA_FIELD_BYTES;
        if length > length_max {
            return Err(TransportFailure::TooLarge(self.bytes_max));
        }
        let room = if length > LARGE_MESSAGE_BYTES {
            length_max
        } else {
            length.max(BUFFER_BYTES_MIN)
        };
        self.buffer.reserve(room - self.buffer.len());
        self.buffer.extend_from_slice(part);
        Ok(())
    }

    fn take_field(&mut self) {
        let line = &self.buffer[self.line_start..];
        let (name, rest) = line.split_at(memchr::memchr(b':', line).unwrap_or(line.len()));
        let value = rest.strip_prefix(b": ").or(rest.get(1..)).unwrap_or_default();
        let text = || CompactString::from_utf8_lossy(value);
        match name {
            b"data" => {
                let value_start = self.buffer.len() - value.len();
                self.buffer.drain(self.line_start..value_start);
                self.buffer.push(b'\n');
                self.line_start = self.buffer.len();
            }
            b"event" => self.event.kind = (!value.is_empty()).then(text),
            b"id" if !value.contains(&0) => self.event.id = Some(text()),
            b"retry" if value.iter().all(u8::is_ascii_digit) => {
                self.event.retry_ms = text().parse().ok().or(self.event.retry_ms);
            }
            _ => {}
        }
        self.buffer.truncate(self.line_start);
    }

    /// The event before an empty line, if it has anything. Invalid UTF-8 is replaced, as the standard requires.
    fn take_event(&mut self) -> Option<SseEvent> {
        self.line_start = 0;
        self.buffer.pop();
        if !self.buffer.is_empty() {
            let data = String::from_utf8(std::mem::take(&mut self.buffer));
            self.event.data =
                data.unwrap_or_else(|error| String::from_utf8_lossy(error.as_bytes()).into_owned());
        }
        Some(std::mem::take(&mut self.event)).filter(|event| *event != SseEvent::default())
    }
}

#[cfg(test)]
mod tests {
    use futures::executor::block_on;
    use futures::{StreamExt, stream};
    use proptest::prelude::*;

    use super::*;

    fn read(text: &str, piece_bytes: usize, bytes_max: usize) -> Result<Vec<SseEvent>, TransportFailure> {
        let pieces = text
            .as_bytes()
            .chunks(piece_bytes)
            .map(|piece| Ok(Bytes::copy_from_slice(piece)));
        let mut events = SseEvents::new(stream::iter(pieces), bytes_max);
        let mut all = Vec::new();
        while let Some(event) = block_on(events.next())? {
            all.push(event);
        }
        Ok(all)
    }

    #[test]
    fn the_limit_applies_to_the_data_of_each_event() {
        let comments = ": keep-alive\n\n".repeat(100);
        let events = read(
            &format!("{comments}data: 0123456789\n\ndata: 9876543210\n\n"),
            7,
            10,
        )
        .unwrap();
        assert_eq!(
            events.iter().map(|event| &event.data).collect::<Vec<_>>(),
            ["0123456789", "9876543210"]
        );
        for text in ["data: 0123456789a", "data: 01234\ndata: 56789\n\n"] {
            assert!(
                matches!(read(text, 7, 10), Err(TransportFailure::TooLarge(10))),
                "{text}"
            );
        }
    }

    #[test]
    fn an_empty_event_line_resets_the_type() {
        for line in ["event:", "event: ", "event"] {
            let events = read(&format!("event: ping\n{line}\ndata: 1\n\n"), 7, 10).unwrap();
            assert_eq!(events[0].kind, None, "{line}");
        }
    }

    proptest! {
        #[test]
        fn events_are_those_that_sse_stream_reads(
            text in "\u{feff}?(((data|id|retry|other|)(: ?[a1é: ]{0,4})?|event: ?[ab]|retry: 30)(\n|\r|\r\n){1,2}){0,12}",
            piece_bytes in 1..20_usize,
        ) {
            let whole = stream::iter([Ok::<_, std::io::Error>(Bytes::from(text.clone()))]);
            let expected = sse_stream::SseByteStream::new(whole).map(Result::unwrap).map(|event| SseEvent {
                kind: event.event.map(Into::into),
                id: event.id.map(Into::into),
                retry_ms: event.retry,
                data: event.data.unwrap_or_default(),
            });
            let mut expected: Vec<SseEvent> = block_on(expected.collect());
            expected.retain(|event| *event != SseEvent::default());
            prop_assert_eq!(read(&text, piece_bytes, 1_000).unwrap(), expected);
        }
    }
}
