//! The stream of a connection as its session gets it: counts bytes, and fails once the connection has ended.
//!
//! ractor_cluster would keep a session's socket and backlog until the peer closes, which a dead peer never does.

use std::io::{self, ErrorKind};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_util::sync::WaitForCancellationFutureOwned;

use super::connection::PeerConnection;

/// One half of the stream.
pub(super) struct MeteredStream<Half> {
    half: Half,
    connection: Arc<PeerConnection>,
    ended: Pin<Box<WaitForCancellationFutureOwned>>,
}

impl<Half: Unpin> MeteredStream<Half> {
    pub(super) fn new(half: Half, connection: &Arc<PeerConnection>) -> Self {
        Self {
            half,
            connection: Arc::clone(connection),
            ended: Box::pin(connection.ended().clone().cancelled_owned()),
        }
    }

    /// Polls an operation unless the connection has ended. Its failure ends the connection.
    fn poll<T>(
        &mut self,
        cx: &mut Context<'_>,
        operation: impl FnOnce(Pin<&mut Half>, &mut Context<'_>) -> Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        if self.ended.as_mut().poll(cx).is_ready() {
            return Poll::Ready(Err(ErrorKind::ConnectionAborted.into()));
        }
        let result = ready!(operation(Pin::new(&mut self.half), cx));
        Poll::Ready(result.inspect_err(|error| match error.kind() {
            ErrorKind::UnexpectedEof => self.connection.end("the other node closed the connection"),
            _ => self.connection.end(&error.to_string()),
        }))
    }
}

impl<Half: AsyncRead + Unpin> AsyncRead for MeteredStream<Half> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        let read = self.poll(cx, |half, cx| half.poll_read(cx, buffer));
        read.map_ok(|()| self.connection.traffic().read(buffer.filled().len() - before))
    }
}

impl<Half: AsyncWrite + Unpin> AsyncWrite for MeteredStream<Half> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let written = ready!(self.poll(cx, |half, cx| half.poll_write(cx, bytes)))?;
        self.connection.traffic().written(written);
        Poll::Ready(Ok(written))
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let flushed = self.poll(cx, Half::poll_flush);
        flushed.map_ok(|()| self.connection.flushed.notify_one())
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.poll(cx, Half::poll_shutdown)
    }
}
