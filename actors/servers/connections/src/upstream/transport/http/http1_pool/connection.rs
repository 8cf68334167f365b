//! One HTTP/1.1 connection. It has no task, and all its requests use the same buffers.

use std::future::poll_fn;
use std::io::IoSlice;
use std::pin::Pin;
use std::task::{Context, Poll, Waker, ready};

use bytes::{Bytes, BytesMut};
use compact_str::ToCompactString;
use tokio::io::AsyncWrite;
use tokio::net::TcpStream;
use tokio::time::Instant;
use tokio_util::io::poll_read_buf;

use super::framing::{BodyState, ResponseHead};

/// Maximum size of one read. Only the part that responses fill takes memory.
const READ_BYTES_MAX: usize = 64 * 1024;
/// Maximum number of parts that are discarded at once to reach the end of a response.
const LAST_PARTS_MAX: usize = 4;

pub(super) struct Connection {
    stream: TcpStream,
    /// The head of the request.
    output: Vec<u8>,
    /// Bytes of the request that the server may have received.
    pub written: usize,
    input: BytesMut,
    /// When the last bytes were read.
    pub read_at: Instant,
    pub head: ResponseHead,
    pub next: BodyState,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Readiness {
    Free,
    /// The end of the last response has not arrived yet.
    Ending,
    Unusable,
}

impl Connection {
    pub fn new(stream: TcpStream) -> Self {
        Self {
            stream,
            output: Vec::new(),
            written: 0,
            input: BytesMut::new(),
            read_at: Instant::now(),
            head: ResponseHead::EMPTY,
            next: BodyState::Nothing,
        }
    }

    /// Sends a request and reads the head of its response. `write_head` writes the lines before `Content-Length`.
    pub async fn exchange(
        &mut self,
        write_head: impl FnOnce(&mut Vec<u8>),
        body: &[u8],
    ) -> Result<(), String> {
        self.output.clear();
        write_head(&mut self.output);
        if !body.is_empty() {
            for part in ["content-length: ", &body.len().to_compact_string(), "\r\n"] {
                self.output.extend_from_slice(part.as_bytes());
            }
        }
        self.output.extend_from_slice(b"\r\n");
        self.written = 0;
        self.next = BodyState::Head;
        poll_fn(|context| self.poll_exchange(context, body)).await
    }

    /// Reads while it writes, because a server may refuse a large request without reading it.
    fn poll_exchange(&mut self, context: &mut Context<'_>, body: &[u8]) -> Poll<Result<(), String>> {
        let sent = self.poll_send(context, body);
        while self.next == BodyState::Head {
            if ready!(self.poll_input(context))? == 0 {
                return Poll::Ready(Err("connection closed before message completed".to_owned()));
            }
            self.next = self.head.read(&mut self.input)?;
        }
        if sent.is_pending() && self.head.status.is_success() {
            return Poll::Pending;
        }
        self.head.keeps_alive &= sent == Poll::Ready(true);
        Poll::Ready(Ok(()))
    }

    /// Returns whether the whole request was written. The cause of a failure shows when the response is read.
    fn poll_send(&mut self, context: &mut Context<'_>, body: &[u8]) -> Poll<bool> {
        while self.written < self.output.len() + body.len() {
            let of_head = self.written.min(self.output.len());
            let parts = [&self.output[of_head..], &body[self.written - of_head..]].map(IoSlice::new);
            match ready!(Pin::new(&mut self.stream).poll_write_vectored(context, &parts)) {
                Ok(0) | Err(_) => return Poll::Ready(false),
                Ok(written) => self.written += written,
            }
        }
        Poll::Ready(true)
    }

    fn poll_input(&mut self, context: &mut Context<'_>) -> Poll<Result<usize, String>> {
        // Moves back to the start of the buffer, unless a part of the body is still in use.
        if !self.input.try_reclaim(READ_BYTES_MAX) && self.input.len() == self.input.capacity() {
            self.input.reserve(READ_BYTES_MAX);
        }
        let read = ready!(poll_read_buf(
            Pin::new(&mut self.stream),
            context,
            &mut self.input
        ));
        self.read_at = Instant::now();
        Poll::Ready(read.map_err(|error| error.to_string()))
    }

    /// The next part of the body; `None` at its end.
    pub fn poll_body(&mut self, context: &mut Context<'_>) -> Poll<Result<Option<Bytes>, String>> {
        let polled = self.poll_part(context);
        if matches!(polled, Poll::Ready(Err(_))) {
            self.next = BodyState::Nothing;
            self.head.keeps_alive = false;
        }
        polled
    }

    fn poll_part(&mut self, context: &mut Context<'_>) -> Poll<Result<Option<Bytes>, String>> {
        loop {
            let part = self.next.read_body(&mut self.input)?;
            if part.is_some() || self.next == BodyState::Nothing {
                return Poll::Ready(Ok(part));
            }
            if ready!(self.poll_input(context))? == 0 {
                if self.next != BodyState::BytesUntilClose {
                    return Poll::Ready(Err("end of file before the end of the response".to_owned()));
                }
                self.next = BodyState::Nothing;
                self.head.keeps_alive = false;
            }
        }
    }

    /// Discards what has arrived of the last response. Does not wait.
    pub fn settle(&mut self) -> Readiness {
        let mut context = Context::from_waker(Waker::noop());
        for _ in 0..LAST_PARTS_MAX {
            match self.poll_body(&mut context) {
                _ if !self.head.keeps_alive => break,
                Poll::Pending => return Readiness::Ending,
                Poll::Ready(Ok(Some(_))) => {}
                // Anything further is the end of the connection, or belongs to no request.
                Poll::Ready(Ok(None))
                    if self.input.is_empty() && self.poll_input(&mut context).is_pending() =>
                {
                    return Readiness::Free;
                }
                Poll::Ready(_) => break,
            }
        }
        Readiness::Unusable
    }
}
