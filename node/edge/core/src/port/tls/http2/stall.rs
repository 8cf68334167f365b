//! Resets a stream whose client does not read its response. The connection goes on, because a proxy may use it for other people.
//!
//! hyper asks a body for more only when the client has room for it. So a large frame is given out in slices, and the task of the request
//! ends if the next one is not asked for in time.

use std::cell::Cell;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use axum::body::Body;
use bytes::Bytes;
use http_body::{Body as HttpBody, Frame, SizeHint};
use tokio::time::{Instant, sleep};

const SLICE_BYTES: usize = 64 * 1024;

tokio::task_local! {
    /// Since when the next slice is ready.
    static READY_SINCE: Cell<Option<Instant>>;
}

/// Runs the task that answers a request and sends its [`WatchedBody`].
pub fn until_stalled(request: impl Future<Output = ()>, timeout: Duration) -> impl Future<Output = ()> {
    let request = Box::pin(request);
    let stalled = async move {
        while waited() < timeout {
            sleep(timeout.saturating_sub(waited())).await;
        }
    };
    READY_SINCE.scope(Cell::new(None), async move {
        tokio::select! {
            biased;
            () = request => {}
            () = stalled => {}
        }
    })
}

fn waited() -> Duration {
    READY_SINCE
        .with(Cell::get)
        .map_or(Duration::ZERO, |since| since.elapsed())
}

pub struct WatchedBody {
    body: Body,
    /// Of the current frame.
    rest: Bytes,
}

impl WatchedBody {
    pub fn new(body: Body) -> Self {
        Self {
            body,
            rest: Bytes::new(),
        }
    }
}

impl HttpBody for WatchedBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let Self { body, rest } = self.get_mut();
        if rest.is_empty() {
            let mut frame = ready!(Pin::new(body).poll_frame(context));
            match frame.as_mut().and_then(|frame| frame.as_mut().ok()?.data_mut()) {
                Some(bytes) if bytes.len() > SLICE_BYTES => *rest = std::mem::take(bytes),
                _ => return Poll::Ready(frame),
            }
        }
        let slice = if rest.len() > SLICE_BYTES {
            rest.split_to(SLICE_BYTES)
        } else {
            // The last slice may stay in the connection after the task has ended, and must not keep the whole frame there.
            Bytes::copy_from_slice(&std::mem::take(rest))
        };
        // Outside such a task, nothing watches.
        let _ = READY_SINCE.try_with(|since| since.set((!rest.is_empty()).then(Instant::now)));
        Poll::Ready(Some(Ok(Frame::data(slice))))
    }

    fn is_end_stream(&self) -> bool {
        self.rest.is_empty() && self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        match self.body.size_hint().exact() {
            Some(bytes) => SizeHint::with_exact(bytes + self.rest.len() as u64),
            None => SizeHint::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::future::{pending, poll_fn};

    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(30);

    /// How long the task lasts if the client takes so many slices, 20 s apart, and the bytes that it gets.
    async fn read(slices: usize) -> (u64, usize) {
        let began = Instant::now();
        let mut body = WatchedBody::new(vec![b'x'; 3 * SLICE_BYTES + 1].into());
        let mut received = 0;
        let request = async {
            for _ in 0..slices {
                sleep(Duration::from_secs(20)).await;
                let frame = poll_fn(|context| Pin::new(&mut body).poll_frame(context)).await;
                received += frame.unwrap().unwrap().into_data().unwrap().len();
            }
            if !body.is_end_stream() {
                pending::<()>().await;
            }
        };
        until_stalled(request, TIMEOUT).await;
        (began.elapsed().as_secs(), received)
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_reader_gets_all_and_a_stalled_one_is_dropped() {
        assert_eq!(read(4).await, (80, 3 * SLICE_BYTES + 1));
        assert_eq!(read(2).await, (70, 2 * SLICE_BYTES));
    }
}
