//! Streams: requests with partial results before the response.
//!
//! Flow control is based on credit: parts are sent against a credit of bytes, which the reader returns as it
//! consumes them. So a slow reader slows down its sender, but delays neither the link nor other streams.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use futures::future::BoxFuture;
use tokio::sync::{Semaphore, mpsc};
use troupe_protocol::cluster::frame::Frame;
use troupe_protocol::id::NodeId;

use super::connection::{FrameOrder, PeerConnection, PendingRequest};
use super::error::{LinkError, ServiceError};
use super::settings::{PART_BYTES_MIN, SMALL_BYTES_MAX, STREAM_BYTES_MAX};
use troupe_runtime::Deadline;

/// Credit is returned once this many bytes are consumed.
const CREDIT_BYTES: usize = STREAM_BYTES_MAX / 4;
/// Parts of a stream within this node that wait to be read.
const LOCAL_PARTS_MAX: usize = 64;

/// The next item of a stream.
#[derive(Debug)]
pub enum StreamItem {
    /// A part; more follows.
    Part(Bytes),
    /// The answer, or why there is none; nothing follows.
    End(Result<Bytes, LinkError>),
}

/// The parts and the response of a request, in the order in which they were sent. Dropping the stream cancels
/// the request at the peer.
pub struct LinkStream {
    node: NodeId,
    deadline: Deadline,
    source: StreamSource,
    has_ended: bool,
}

enum StreamSource {
    Remote {
        items: mpsc::Receiver<StreamItem>,
        consumed_bytes: usize,
        question: PendingRequest,
    },
    Local {
        parts: mpsc::Receiver<Bytes>,
        answer: BoxFuture<'static, Result<Bytes, ServiceError>>,
        outcome: Option<Result<Bytes, ServiceError>>,
    },
}

impl std::fmt::Debug for LinkStream {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "LinkStream(from {})", self.node)
    }
}

/// The credit that a part costs.
fn weight(part: &Bytes) -> usize {
    part.len().max(PART_BYTES_MIN)
}

impl LinkStream {
    pub(super) fn remote(
        node: NodeId,
        deadline: Deadline,
        question: PendingRequest,
        items: mpsc::Receiver<StreamItem>,
    ) -> Self {
        let source = StreamSource::Remote {
            items,
            consumed_bytes: 0,
            question,
        };
        Self {
            node,
            deadline,
            source,
            has_ended: false,
        }
    }

    /// A stream from this node itself. The service works while the stream is read.
    pub(super) fn local(
        node: NodeId,
        deadline: Deadline,
        begin: impl FnOnce(PartSender) -> BoxFuture<'static, Result<Bytes, ServiceError>>,
    ) -> Self {
        let (sender, parts) = mpsc::channel(LOCAL_PARTS_MAX);
        let source = StreamSource::Local {
            parts,
            answer: begin(PartSender(StreamKind::Local(sender))),
            outcome: None,
        };
        Self {
            node,
            deadline,
            source,
            has_ended: false,
        }
    }

    /// The next part, or the end. After the end, returns [`LinkError::Lost`].
    pub async fn next(&mut self) -> StreamItem {
        if self.has_ended {
            return StreamItem::End(Err(LinkError::Lost { node: self.node }));
        }
        let node = self.node;
        let next = self.source.next(node);
        let item = tokio::time::timeout_at(self.deadline.instant(), next).await;
        let item = item.unwrap_or(StreamItem::End(Err(LinkError::DeadlineExceeded { node })));
        self.has_ended = matches!(item, StreamItem::End(_));
        item
    }
}

impl StreamSource {
    async fn next(&mut self, node: NodeId) -> StreamItem {
        match self {
            Self::Remote {
                items,
                consumed_bytes,
                question,
            } => {
                let item = items.recv().await;
                let Some(StreamItem::Part(part)) = item else {
                    return item.unwrap_or_else(|| StreamItem::End(Err(question.connection().lost())));
                };
                *consumed_bytes += weight(&part);
                if *consumed_bytes >= CREDIT_BYTES {
                    question.consumed(std::mem::take(consumed_bytes));
                }
                StreamItem::Part(part)
            }
            Self::Local {
                parts,
                answer,
                outcome,
            } => {
                while outcome.is_none() {
                    tokio::select! {
                        biased;
                        Some(part) = parts.recv() => return StreamItem::Part(part),
                        answered = &mut *answer => *outcome = Some(answered),
                    }
                }
                // Parts sent before the answer arrive before it.
                if let Ok(part) = parts.try_recv() {
                    return StreamItem::Part(part);
                }
                let answered = outcome.take().unwrap_or_else(|| Ok(Bytes::new()));
                let _ = node;
                StreamItem::End(answered.map_err(remote_error))
            }
        }
    }
}

/// A service's error as the caller sees it.
pub(super) fn remote_error(error: ServiceError) -> LinkError {
    LinkError::Remote {
        code: error.code,
        detail: error.detail,
    }
}

/// The sender of a service's partial results.
#[derive(Debug, Clone)]
pub struct PartSender(StreamKind);

#[derive(Debug, Clone)]
enum StreamKind {
    Unwanted,
    Local(mpsc::Sender<Bytes>),
    Remote(Arc<RemoteParts>),
}

/// Parts for a peer.
#[derive(Debug)]
pub(super) struct RemoteParts {
    pub connection: Arc<PeerConnection>,
    pub number: u64,
    pub credit: Arc<Semaphore>,
    /// From the first large part on, small ones must not overtake.
    pub has_sent_large: AtomicBool,
}

impl PartSender {
    /// Discards all parts: for a caller that wants none, and for tests of services.
    pub fn unwanted() -> Self {
        Self(StreamKind::Unwanted)
    }

    pub(super) fn remote(parts: RemoteParts) -> Self {
        Self(StreamKind::Remote(Arc::new(parts)))
    }

    /// Whether the caller reads parts.
    pub fn is_wanted(&self) -> bool {
        !matches!(self.0, StreamKind::Unwanted)
    }

    /// Sends a part; waits while the stream has no credit. The part is discarded if the caller wants none.
    ///
    /// # Errors
    /// [`LinkError::TooLarge`]; [`LinkError::Unreachable`] when the link has ended.
    pub async fn send(&self, part: Bytes) -> Result<(), LinkError> {
        match &self.0 {
            StreamKind::Unwanted => Ok(()),
            StreamKind::Local(sender) => {
                let _ = sender.send(part).await; // the reader is gone: the service is about to be dropped
                Ok(())
            }
            StreamKind::Remote(parts) => parts.send(part).await,
        }
    }

    /// Whether what follows may overtake the parts sent so far.
    pub(super) fn order(&self) -> FrameOrder {
        match &self.0 {
            StreamKind::Remote(parts) if parts.has_sent_large.load(Ordering::Acquire) => {
                FrameOrder::AfterLarge
            }
            _ => FrameOrder::Free,
        }
    }
}

impl RemoteParts {
    async fn send(&self, part: Bytes) -> Result<(), LinkError> {
        let bytes = weight(&part).min(STREAM_BYTES_MAX);
        let permits = u32::try_from(bytes).unwrap_or(u32::MAX);
        match self.credit.acquire_many(permits).await {
            Ok(taken) => taken.forget(),
            Err(_) => return Err(self.connection.lost()),
        }
        let frame = Frame::Part {
            number: self.number,
            payload: &part,
        };
        if frame.bytes() > SMALL_BYTES_MAX {
            self.has_sent_large.store(true, Ordering::Release);
        }
        let is_large = self.has_sent_large.load(Ordering::Acquire);
        let order = if is_large {
            FrameOrder::AfterLarge
        } else {
            FrameOrder::Free
        };
        self.connection.send(&frame, &part, order).await
    }
}
