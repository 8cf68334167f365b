//! Where the head and the body of an HTTP/1.1 response end (RFC 9112, sections 6.3 and 7.1). Pure; httparse reads the lines.

use std::mem::MaybeUninit;
use std::ops::Range;

use bytes::{Buf, Bytes, BytesMut};
use http::StatusCode;
use httparse::{ParserConfig, Status};
use troupe_outbound::http_client::{HEADERS_MAX, NOT_HTTP};

/// Number of headers that are read without an allocation.
const HEADERS_ON_STACK: usize = 100;
/// Maximum size of a head, of the line before a chunk, and of a trailer.
const LINES_BYTES_MAX: usize = 256 * 1024;
const INVALID_CHUNK: &str = "the response has an invalid chunk";

/// The status and the headers of a response. The next response uses the same memory.
#[derive(Debug)]
pub struct ResponseHead {
    pub status: StatusCode,
    /// Whether the connection may carry another request.
    pub keeps_alive: bool,
    text: Vec<u8>,
    /// Names and values in the text.
    fields: Vec<(Range<usize>, Range<usize>)>,
}

/// What comes next in a response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BodyState {
    Head,
    /// The rest of the body, with this length.
    Bytes(u64),
    BytesUntilClose,
    ChunkSize,
    /// The rest of a chunk, and its line break.
    Chunk(u64),
    Trailer,
    Nothing,
}

impl ResponseHead {
    pub const EMPTY: Self = Self {
        status: StatusCode::OK,
        keeps_alive: false,
        text: Vec::new(),
        fields: Vec::new(),
    };

    pub fn fields(&self) -> impl Iterator<Item = (&[u8], &[u8])> {
        let part = |range: &Range<usize>| self.text.get(range.clone()).unwrap_or_default();
        self.fields
            .iter()
            .map(move |(name, value)| (part(name), part(value)))
    }

    /// The values of the headers with this name.
    pub fn values(&self, name: &'static str) -> impl Iterator<Item = &[u8]> {
        let named = self
            .fields()
            .filter(|(own, _)| own.eq_ignore_ascii_case(name.as_bytes()));
        named.map(|(_, value)| value)
    }

    fn items(&self, name: &'static str) -> impl Iterator<Item = &[u8]> {
        let items = self
            .values(name)
            .flat_map(|value| value.split(|byte| *byte == b','));
        items.map(<[u8]>::trim_ascii)
    }

    /// Takes a head from the input, and returns what follows it: [`BodyState::Head`] while the final head is incomplete.
    pub fn read(&mut self, input: &mut BytesMut) -> Result<BodyState, String> {
        while let Some(is_http_1_1) = self.take(input, false)? {
            if self.status == StatusCode::SWITCHING_PROTOCOLS {
                return Err("the server switched to another protocol".to_owned());
            }
            if !self.status.is_informational() {
                let says = |word: &[u8]| {
                    self.items("connection")
                        .any(|item| item.eq_ignore_ascii_case(word))
                };
                self.keeps_alive = !says(b"close") && (is_http_1_1 || says(b"keep-alive"));
                return self.body();
            }
        }
        Ok(BodyState::Head)
    }

    /// Returns whether the version is 1.1, if the head is complete.
    fn take(&mut self, input: &mut BytesMut, has_many: bool) -> Result<Option<bool>, String> {
        let fields: &mut [_] = if has_many {
            &mut vec![MaybeUninit::uninit(); HEADERS_MAX]
        } else {
            &mut [const { MaybeUninit::uninit() }; HEADERS_ON_STACK]
        };
        let mut parser = ParserConfig::default();
        parser.allow_obsolete_multiline_headers_in_responses(true);
        let mut head = httparse::Response::new(&mut []);
        let length = match parser.parse_response_with_uninit_headers(&mut head, input, fields) {
            Ok(Status::Complete(length)) => length,
            Ok(Status::Partial) => return incomplete(input),
            Err(httparse::Error::TooManyHeaders) if !has_many => return self.take(input, true),
            Err(httparse::Error::Version) => return Err(NOT_HTTP.to_owned()),
            Err(error) => return Err(format!("the response is not valid HTTP ({error})")),
        };
        let status = head.code.and_then(|code| StatusCode::from_u16(code).ok());
        self.status = status.ok_or("the response has an invalid status")?;
        let range = |part: &[u8]| {
            let start = part.as_ptr().addr().saturating_sub(input.as_ptr().addr());
            start..start + part.len()
        };
        self.fields.clear();
        self.fields.extend(
            head.headers
                .iter()
                .map(|field| (range(field.name.as_bytes()), range(field.value))),
        );
        let is_http_1_1 = head.version == Some(1);
        input[..length].clone_into(&mut self.text);
        input.advance(length);
        Ok(Some(is_http_1_1))
    }

    fn body(&mut self) -> Result<BodyState, String> {
        if matches!(self.status, StatusCode::NO_CONTENT | StatusCode::NOT_MODIFIED) {
            return Ok(BodyState::Nothing);
        }
        let coding = self.items("transfer-encoding").last();
        let is_chunked = coding.map(|coding| coding.eq_ignore_ascii_case(b"chunked"));
        // With both headers, a proxy on the way may see another end.
        self.keeps_alive &= is_chunked.is_none() || self.values("content-length").next().is_none();
        let mut lengths = self.items("content-length").map(|digits| {
            let digits = str::from_utf8(digits)
                .ok()
                .filter(|digits| !digits.starts_with('+'));
            digits?.parse::<u64>().ok()
        });
        Ok(match (is_chunked, lengths.next()) {
            (Some(true), _) => BodyState::ChunkSize,
            (Some(false), _) | (None, None) => BodyState::BytesUntilClose,
            (None, Some(Some(length))) if lengths.all(|other| other == Some(length)) => {
                BodyState::after(length)
            }
            (None, Some(_)) => return Err("the response has an invalid Content-Length".to_owned()),
        })
    }
}

impl BodyState {
    fn after(bytes_left: u64) -> Self {
        match bytes_left {
            0 => Self::Nothing,
            _ => Self::Bytes(bytes_left),
        }
    }

    /// Takes the next part of the body from the input; `None` at the body's end, or if more input is needed.
    pub fn read_body(&mut self, input: &mut BytesMut) -> Result<Option<Bytes>, String> {
        while !input.is_empty() {
            let available = input.len() as u64;
            match *self {
                Self::Head | Self::Nothing => break,
                Self::BytesUntilClose => return Ok(Some(input.split().freeze())),
                Self::Bytes(left) | Self::Chunk(left @ 1..) => {
                    let taken = left.min(available);
                    *self = match self {
                        Self::Bytes(_) => Self::after(left - taken),
                        _ => Self::Chunk(left - taken),
                    };
                    return Ok(Some(input.split_to(taken as usize).freeze()));
                }
                Self::Chunk(0) if available < 2 => break,
                Self::Chunk(0) if input.starts_with(b"\r\n") => {
                    input.advance(2);
                    *self = Self::ChunkSize;
                }
                Self::ChunkSize if input[0].is_ascii_hexdigit() => {
                    let parsed = httparse::parse_chunk_size(input).map_err(|_| INVALID_CHUNK)?;
                    let Status::Complete((line_length, size)) = parsed else {
                        return incomplete(input);
                    };
                    input.advance(line_length);
                    *self = if size == 0 {
                        Self::Trailer
                    } else {
                        Self::Chunk(size)
                    };
                }
                Self::Chunk(0) | Self::ChunkSize => return Err(INVALID_CHUNK.to_owned()),
                Self::Trailer => {
                    let Some(end) = memchr::memchr(b'\n', input) else {
                        return incomplete(input);
                    };
                    if input[..end].trim_ascii().is_empty() {
                        *self = Self::Nothing;
                    }
                    input.advance(end + 1);
                }
            }
        }
        Ok(None)
    }
}

/// The outcome for input that ends within a line.
fn incomplete<T>(input: &[u8]) -> Result<Option<T>, String> {
    if input.len() > LINES_BYTES_MAX {
        Err(format!(
            "the response has more than {LINES_BYTES_MAX} bytes of headers"
        ))
    } else {
        Ok(None)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use proptest::prelude::*;

    use super::*;

    /// The body, what is left to come, and whether the connection stays open.
    fn read(response: &[u8], bytes_at_once: usize) -> Result<(Vec<u8>, BodyState, bool), String> {
        let mut head = ResponseHead::EMPTY;
        let mut next = BodyState::Head;
        let mut input = BytesMut::new();
        let mut body = Vec::new();
        for arrived in response.chunks(bytes_at_once) {
            input.extend_from_slice(arrived);
            if next == BodyState::Head {
                next = head.read(&mut input)?;
            }
            while let Some(part) = next.read_body(&mut input)? {
                body.extend_from_slice(&part);
            }
        }
        Ok((body, next, head.keeps_alive))
    }

    #[test]
    fn the_head_says_where_the_body_ends() {
        for (response, body, next, keeps_alive) in [
            (
                "1.1 200 OK\r\nContent-Length: 2\r\n\r\nabc",
                "ab",
                BodyState::Nothing,
                true,
            ),
            (
                "1.1 200\r\nx-empty:\r\ncontent-length: 5, 5\r\n\r\nab",
                "ab",
                BodyState::Bytes(3),
                true,
            ),
            (
                "1.1 100 Continue\r\n\r\nHTTP/1.1 204 No Content\r\n\r\n",
                "",
                BodyState::Nothing,
                true,
            ),
            (
                "1.1 200 OK\r\nConnection: x, Close\r\ncontent-length: 0\r\n\r\n",
                "",
                BodyState::Nothing,
                false,
            ),
            ("1.0 200 OK\n\nab", "ab", BodyState::BytesUntilClose, false),
            (
                "1.0 200 OK\r\nconnection: keep-alive\r\ncontent-length: 1\r\n\r\na",
                "a",
                BodyState::Nothing,
                true,
            ),
            (
                "1.1 200 OK\r\ncontent-length: 9\r\ntransfer-encoding: chunked\r\n\r\n1;x=y\r\na\r\n0\r\nsum: 1\r\n\r\n",
                "a",
                BodyState::Nothing,
                false,
            ),
        ] {
            for bytes_at_once in [1, 1_000] {
                let read = read(format!("HTTP/{response}").as_bytes(), bytes_at_once);
                assert_eq!(read, Ok((body.into(), next, keeps_alive)), "{response}");
            }
        }
    }

    #[test]
    fn a_response_with_an_uncertain_end_is_an_error() {
        let endless = format!("x: {}", "a".repeat(LINES_BYTES_MAX));
        for rest in [
            "content-length: 1\r\ncontent-length: 2\r\n\r\n",
            "content-length: +1\r\n\r\n",
            "content-length: 99999999999999999999\r\n\r\n",
            "transfer-encoding: chunked\r\n\r\n\r\n",
            "transfer-encoding: chunked\r\n\r\n1\r\nabc",
            "transfer-encoding: chunked\r\n\r\n11111111111111111\r\n",
            &endless,
        ] {
            assert!(
                read(format!("HTTP/1.1 200 OK\r\n{rest}").as_bytes(), 64 * 1024).is_err(),
                "{rest:.80}"
            );
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: prop::test_runner::RngSeed::Fixed(9112), ..ProptestConfig::default() })]

        #[test]
        fn chunks_arrive_whole_and_damage_causes_no_panic(
            chunks in prop::collection::vec("[a0\r\n]{1,40}", 0..6),
            bytes_at_once in 1..100_usize,
            damage in any::<(prop::sample::Index, u8)>(),
        ) {
            let body: String = chunks.iter().map(|chunk| format!("{:X}\r\n{chunk}\r\n", chunk.len())).collect();
            let mut response = format!("HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n{body}0\r\n\r\n").into_bytes();
            prop_assert_eq!(read(&response, bytes_at_once), Ok((chunks.concat().into(), BodyState::Nothing, true)));
            *damage.0.get_mut(&mut response) = damage.1;
            let _ = read(&response, bytes_at_once);
        }
    }
}
