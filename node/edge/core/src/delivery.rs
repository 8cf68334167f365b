//! Keeps the results in a response [counted](troupe_runtime::result_memory) until the connection has written them.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use http_body::{Body as HttpBody, Frame, SizeHint};
use troupe_runtime::result_memory::{HeldResults, SMALL_RESULT_BYTES};

/// `held` is what the handler has read. A stream may read results later.
pub fn counted(response: Response, held: HeldResults) -> Response {
    if held.is_empty() && response.body().size_hint().exact().is_some() {
        return response;
    }
    response.map(|body| Body::new(CountedBody { body, held }))
}

struct CountedBody {
    body: Body,
    held: HeldResults,
}

/// The connection drops these bytes when it has written them, or when it closes.
struct CountedBytes {
    bytes: Bytes,
    _held: HeldResults,
}

impl AsRef<[u8]> for CountedBytes {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl HttpBody for CountedBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let Self { body, held } = self.get_mut();
        let frame = ready!(held.collect(|| Pin::new(body).poll_frame(context)));
        let count = |bytes: Bytes| {
            if bytes.len() <= SMALL_RESULT_BYTES || held.is_empty() {
                return bytes;
            }
            Bytes::from_owner(CountedBytes {
                bytes,
                _held: std::mem::take(held),
            })
        };
        Poll::Ready(frame.map(|frame| Ok(frame?.map_data(count))))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
