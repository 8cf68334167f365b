//! The size limit for the first line and headers of a request, and the response to requests over it.
//!
//! hyper rejects a request that exceeds its buffer with a bare status, which cannot be configured. [`ExplainedRefusals`] replaces
//! this response on its way to the client.

use std::{
    future::Future,
    io::{self, IoSlice},
    pin::Pin,
    task::{Context, Poll, ready},
    time::Duration,
};

use axum::response::Response;
use http::{Request, StatusCode};
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    time::Sleep,
};
use troupe_protocol::error::{Code, Problem};

use crate::jsonrpc_problem;
use crate::problem::ApiError;

/// Limits of hyper: the number of headers, and the bytes of the address.
const HEADERS_MAX: usize = 100;
const ADDRESS_BYTES_MAX: usize = 65_534;
/// How long a rejected client may continue to send. It reads the response only afterwards, or not at all if the connection is
/// closed earlier.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(2);
const DRAIN_PIECE_BYTES: usize = 16 * 1024;

/// The refusal of a request whose first line and headers have more than `bytes_max` bytes.
pub fn refusal<B>(request: &Request<B>, bytes_max: usize) -> Option<Response> {
    // `METHOD ADDRESS HTTP/1.1`, then `NAME: VALUE` for each header, then an empty line, each with its line break.
    let address = request
        .uri()
        .path_and_query()
        .map_or(1, |path| path.as_str().len());
    let first_line = request.method().as_str().len() + address + " ".len() + " HTTP/1.1\r\n".len();
    let headers = request.headers().iter();
    let headers: usize = headers
        .map(|(name, value)| name.as_str().len() + value.len() + ": \r\n".len())
        .sum();
    if first_line + headers + "\r\n".len() <= bytes_max {
        return None;
    }
    let detail = detail(StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE, bytes_max);
    let refusal = ApiError::new(Code::HeadersTooLarge, detail);
    Some(jsonrpc_problem::refused(
        request.method(),
        request.uri().path(),
        refusal,
    ))
}

fn detail(status: StatusCode, bytes_max: usize) -> String {
    if status == StatusCode::URI_TOO_LONG {
        return format!("the URL exceeds {ADDRESS_BYTES_MAX} bytes");
    }
    format!(
        "the request line and headers exceed {bytes_max} bytes (edge.header_bytes_max), or there are more \
         than {HEADERS_MAX} headers"
    )
}

/// A connection on which problem documents replace hyper's rejections of oversized headers.
pub struct ExplainedRefusals<S> {
    stream: S,
    header_bytes_max: usize,
    /// The rest of the replacement.
    waiting: Vec<u8>,
    draining: Option<Pin<Box<Sleep>>>,
}

impl<S> ExplainedRefusals<S> {
    /// Replaces rejections on `stream`.
    pub fn new(stream: S, header_bytes_max: usize) -> Self {
        Self {
            stream,
            header_bytes_max,
            waiting: Vec::new(),
            draining: None,
        }
    }

    /// Whether these bytes are a rejection by hyper; if so, the replacement is sent from now on.
    fn replaces(&mut self, bytes: &[u8]) -> bool {
        let status = match bytes.get(..13) {
            Some(b"HTTP/1.1 431 ") => StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE,
            Some(b"HTTP/1.1 414 ") => StatusCode::URI_TOO_LONG,
            _ => return false,
        };
        // Ours say what they contain.
        if bytes.windows(13).any(|part| part == b"content-type:") {
            return false;
        }
        let problem = Problem {
            status: status.as_u16(),
            ..Problem::new(Code::HeadersTooLarge, detail(status, self.header_bytes_max))
        };
        let body = serde_json::to_string(&problem).unwrap_or_default();
        self.waiting = format!(
            "HTTP/1.1 {status}\r\ncontent-type: application/problem+json\r\nconnection: close\r\n\
             content-length: {}\r\n\r\n{body}",
            body.len()
        )
        .into_bytes();
        self.draining = Some(Box::pin(tokio::time::sleep(DRAIN_TIMEOUT)));
        true
    }
}

impl<S: AsyncWrite + Unpin> ExplainedRefusals<S> {
    fn poll_waiting(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        while !self.waiting.is_empty() {
            let written = ready!(Pin::new(&mut self.stream).poll_write(context, &self.waiting))?;
            if written == 0 {
                return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
            }
            self.waiting.drain(..written);
        }
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for ExplainedRefusals<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(context, buffer)
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncWrite for ExplainedRefusals<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        if self.replaces(bytes) {
            return Poll::Ready(Ok(bytes.len()));
        }
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        if slices.first().is_some_and(|head| self.replaces(head)) {
            return Poll::Ready(Ok(slices.iter().map(|slice| slice.len()).sum()));
        }
        Pin::new(&mut self.stream).poll_write_vectored(context, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_waiting(context))?;
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_waiting(context))?;
        ready!(Pin::new(&mut self.stream).poll_shutdown(context))?;
        let this = &mut *self;
        let Some(timeout) = &mut this.draining else {
            return Poll::Ready(Ok(()));
        };
        let mut piece = [0; DRAIN_PIECE_BYTES];
        while timeout.as_mut().poll(context).is_pending() {
            let mut piece = ReadBuf::new(&mut piece);
            match ready!(Pin::new(&mut this.stream).poll_read(context, &mut piece)) {
                Ok(()) if !piece.filled().is_empty() => {}
                // The client has disconnected.
                _ => break,
            }
        }
        Poll::Ready(Ok(()))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn the_first_line_and_headers_are_counted_as_sent() {
        let sent = "GET /a?b HTTP/1.1\r\nhost: x\r\nx-long: yyy\r\n\r\n";
        let request = Request::get("/a?b").header("host", "x").header("x-long", "yyy");
        let request = request.body(()).unwrap();
        assert!(refusal(&request, sent.len()).is_none());
        let refusal = refusal(&request, sent.len() - 1).unwrap();
        assert_eq!(refusal.status(), StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE);
    }
}
