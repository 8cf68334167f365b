//! Request bodies, with limits for their size, their duration, and the memory of all bodies together.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::Request;
use bytes::{Bytes, BytesMut};
use futures::StreamExt;
use http::{HeaderMap, header};
use http_body::Body as _;
use tokio::time::timeout;
use troupe_protocol::access::Principal;
use troupe_protocol::error::{Code, innermost};
use troupe_runtime::fair_share::{BudgetHolder, BudgetShare, SharedBudget};

use super::caller::Caller;
use super::problem::{ApiError, ApiResult};

/// Memory for the bodies of all current requests. One connection may send a large body, but thousands at the same time must not
/// exhaust the memory.
pub const BODIES_BYTES_MAX: usize = 256 * 1024 * 1024;
/// Maximum size of a body from a client without credentials. Such a body does not use the budget: the connection's own buffer is larger.
pub const STRANGERS_BYTES_MAX: usize = 1023;

/// A body that is too large is read and discarded up to this size: a client that is still sending would otherwise get a
/// connection reset instead of the response.
const DRAINED_BYTES_MAX: usize = 64 * 1024 * 1024;
const DRAIN_TIME_MAX: Duration = Duration::from_secs(10);
/// A client that has sent nothing for this time is waiting for the response.
const DRAIN_PAUSE_MAX: Duration = Duration::from_millis(300);

/// Limits for a request body.
#[derive(Debug)]
pub struct BodyLimits<'a> {
    /// Maximum size in bytes.
    pub bytes_max: usize,
    /// Timeout, from the headers to the last byte.
    pub timeout: Duration,
    /// The setting for `timeout`, for the error text.
    pub timeout_setting: &'static str,
    /// The setting for `bytes_max`, the requests to which the limit applies, or advice; for the error text.
    pub because: &'static str,
    /// The budget of all bodies.
    pub budget: &'a SharedBudget,
}

/// A complete body. It uses the budget until all its clones are dropped.
#[derive(Debug, Clone)]
pub struct WholeBody {
    bytes: Bytes,
    _held: Option<Arc<BudgetShare>>,
}

impl WholeBody {
    /// The same bytes as a shared buffer. They use the budget only until this body is dropped.
    pub fn shared(&self) -> Bytes {
        self.bytes.clone()
    }
}

impl std::ops::Deref for WholeBody {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.bytes
    }
}

/// Reads a complete body within limits. Only data that has arrived uses the budget, not the announced size.
///
/// # Errors
/// `BodyTooLarge` (413), `RequestTimeout` (408), `TooManyRequests` (429) when the budget is spent, or `MalformedJson`
/// (400) when the body ends too early.
pub async fn read_body(request: Request, limits: &BodyLimits<'_>) -> ApiResult<WholeBody> {
    let (parts, body) = request.into_parts();
    let caller = parts.extensions.get::<Caller>();
    read_body_of(
        &parts.headers,
        body,
        caller.map(|caller| &*caller.principal),
        limits,
    )
    .await
}

/// As [`read_body`], for callers that need the headers afterwards.
pub async fn read_body_of(
    headers: &HeaderMap,
    body: Body,
    sender: Option<&Principal>,
    limits: &BodyLimits<'_>,
) -> ApiResult<WholeBody> {
    let announced = content_length(headers);
    let waits_for_permission = headers.contains_key(header::EXPECT);
    let mut chunks = body.into_data_stream();
    let mut bytes = BodyBuffer::Nothing;
    let mut held: Option<BudgetShare> = None;
    let is_announced_too_large = announced.is_some_and(|length| length > limits.bytes_max as u64);
    let reading = async {
        if is_announced_too_large {
            return Err(too_large(announced, limits));
        }
        while let Some(chunk) = chunks.next().await {
            let chunk = chunk.map_err(|error| broken_off(&error))?;
            if bytes.len() + chunk.len() > limits.bytes_max {
                return Err(too_large(None, limits));
            }
            let length = bytes.len() + chunk.len();
            let new_share = || limits.budget.share(BudgetHolder::of(sender));
            if length > STRANGERS_BYTES_MAX && !held.get_or_insert_with(new_share).try_grow_to(length) {
                let detail = "the node has reached its memory limit for request bodies; retry";
                return Err(ApiError::new(Code::TooManyRequests, detail));
            }
            bytes.push(chunk);
            // The end of the stream would take another turn of the connection.
            if chunks.is_end_stream() {
                break;
            }
        }
        Ok(())
    };
    let read = timeout(limits.timeout, reading)
        .await
        .unwrap_or_else(|_| Err(too_slow(limits)));
    match read {
        Ok(()) => Ok(WholeBody {
            bytes: bytes.into_bytes(),
            _held: held.map(Arc::new),
        }),
        Err(refusal) => {
            drop((bytes, held));
            if refusal.problem().status == 413 && !waits_for_permission {
                drain(chunks).await;
            }
            Err(refusal)
        }
    }
}

/// The part of a body that has been read. Most bodies arrive in one piece, which is not copied.
enum BodyBuffer {
    Nothing,
    One(Bytes),
    Many(BytesMut),
}

impl BodyBuffer {
    fn len(&self) -> usize {
        match self {
            Self::Nothing => 0,
            Self::One(bytes) => bytes.len(),
            Self::Many(bytes) => bytes.len(),
        }
    }

    fn push(&mut self, chunk: Bytes) {
        *self = match std::mem::replace(self, Self::Nothing) {
            Self::Nothing => Self::One(chunk),
            Self::One(first) => {
                let mut bytes = BytesMut::with_capacity(2 * (first.len() + chunk.len()));
                bytes.extend_from_slice(&first);
                bytes.extend_from_slice(&chunk);
                Self::Many(bytes)
            }
            Self::Many(mut bytes) => {
                bytes.extend_from_slice(&chunk);
                Self::Many(bytes)
            }
        };
    }

    fn into_bytes(self) -> Bytes {
        match self {
            Self::Nothing => Bytes::new(),
            Self::One(bytes) => bytes,
            Self::Many(bytes) => bytes.freeze(),
        }
    }
}

fn too_large(length: Option<u64>, limits: &BodyLimits<'_>) -> ApiError {
    let size = length.map_or_else(String::new, |length| format!(" of {length} bytes"));
    let detail = format!(
        "the request body{size} exceeds the limit of {} bytes ({})",
        limits.bytes_max, limits.because
    );
    ApiError::new(Code::BodyTooLarge, detail)
}

fn too_slow(limits: &BodyLimits<'_>) -> ApiError {
    let within_ms = limits.timeout.as_millis();
    ApiError::new(
        Code::RequestTimeout,
        format!(
            "the request body did not arrive within {within_ms} ms ({})",
            limits.timeout_setting
        ),
    )
}

fn broken_off(error: &axum::Error) -> ApiError {
    let cause = innermost(error);
    ApiError::new(
        Code::MalformedJson,
        format!("the request body is incomplete: {cause}"),
    )
}

pub fn content_length(headers: &HeaderMap) -> Option<u64> {
    headers.get(header::CONTENT_LENGTH)?.to_str().ok()?.parse().ok()
}

async fn drain(mut chunks: axum::body::BodyDataStream) {
    let discard = async {
        let mut drained_bytes = 0;
        while let Ok(Some(Ok(chunk))) = timeout(DRAIN_PAUSE_MAX, chunks.next()).await {
            drained_bytes += chunk.len();
            if drained_bytes > DRAINED_BYTES_MAX {
                break;
            }
        }
    };
    // The result does not matter: the client had time to receive the response.
    let _ = timeout(DRAIN_TIME_MAX, discard).await;
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use futures::stream;

    fn limits(budget: &SharedBudget) -> BodyLimits<'_> {
        BodyLimits {
            bytes_max: 10_000,
            timeout: Duration::from_secs(60),
            because: "x.bytes_max",
            timeout_setting: "x.timeout_ms",
            budget,
        }
    }

    fn in_chunks(sizes: &[usize]) -> Request {
        let chunks: Vec<Result<Bytes, std::io::Error>> =
            sizes.iter().map(|size| Ok(vec![b'x'; *size].into())).collect();
        Request::new(Body::from_stream(stream::iter(chunks)))
    }

    async fn status(request: Request, budget: &SharedBudget) -> u16 {
        read_body(request, &limits(budget))
            .await
            .map_or_else(|error| error.problem().status, |_| 200)
    }

    #[tokio::test]
    async fn bodies_within_the_limit_are_read_completely() {
        let budget = SharedBudget::new(BODIES_BYTES_MAX);
        for sizes in [&[][..], &[10_000], &[1, 9_999], &[3_000, 3_000, 3_000, 1_000]] {
            let body = read_body(in_chunks(sizes), &limits(&budget)).await.unwrap();
            assert_eq!(body.len(), sizes.iter().sum::<usize>());
        }
    }

    #[tokio::test]
    async fn oversized_bodies_are_rejected() {
        let budget = SharedBudget::new(BODIES_BYTES_MAX);
        assert_eq!(status(in_chunks(&[5_000, 5_001]), &budget).await, 413);
        let mut announced = in_chunks(&[]);
        announced
            .headers_mut()
            .insert(header::CONTENT_LENGTH, 10_001.into());
        assert_eq!(status(announced, &budget).await, 413);
    }

    #[tokio::test(start_paused = true)]
    async fn slow_bodies_time_out() {
        let drip = stream::unfold(0, |n| async move {
            tokio::time::sleep(Duration::from_secs(1)).await;
            Some((Ok::<_, std::io::Error>(Bytes::from_static(b"x")), n + 1))
        });
        assert_eq!(
            status(
                Request::new(Body::from_stream(drip)),
                &SharedBudget::new(BODIES_BYTES_MAX)
            )
            .await,
            408
        );
    }

    #[tokio::test]
    async fn all_bodies_share_a_budget() {
        let budget = SharedBudget::new(12_000);
        let first = read_body(in_chunks(&[9_000]), &limits(&budget)).await.unwrap();
        assert_eq!(status(in_chunks(&[6_000]), &budget).await, 429);
        assert_eq!(status(in_chunks(&[1_000]), &budget).await, 200);
        drop(first);
        assert_eq!(status(in_chunks(&[9_000]), &budget).await, 200);
    }
}
