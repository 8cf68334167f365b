//! The requests that wait for a response of the peer.

use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot};

use super::error::LinkError;
use super::stream::StreamItem;

/// The receiver of a response.
pub(super) enum ResponseWaiter {
    Answer {
        reply: oneshot::Sender<Result<Bytes, LinkError>>,
        is_call: bool,
    },
    Stream {
        items: mpsc::Sender<StreamItem>,
        is_call: bool,
    },
}

impl ResponseWaiter {
    fn is_call(&self) -> bool {
        let (Self::Answer { is_call, .. } | Self::Stream { is_call, .. }) = self;
        *is_call
    }

    fn answer(self, answer: Result<Bytes, LinkError>) {
        match self {
            Self::Answer { reply, .. } => {
                let _ = reply.send(answer);
            }
            Self::Stream { items, .. } => {
                let _ = items.try_send(StreamItem::End(answer));
            }
        }
    }
}

/// All pending requests, by number.
pub(super) struct PendingRequests {
    next_number: AtomicU64,
    askers: Mutex<HashMap<u64, ResponseWaiter>>,
}

impl PendingRequests {
    pub(super) fn new() -> Self {
        Self {
            next_number: AtomicU64::new(1),
            askers: Mutex::default(),
        }
    }

    /// Adds a request, and returns its number.
    pub(super) fn add(&self, asker: ResponseWaiter) -> u64 {
        let number = self.next_number.fetch_add(1, Ordering::Relaxed);
        self.askers.lock().insert(number, asker);
        number
    }

    /// Removes a request. Returns whether it was still pending.
    pub(super) fn remove(&self, number: u64) -> bool {
        self.askers.lock().remove(&number).is_some()
    }

    /// Delivers the answer to a request. Does nothing if the request was cancelled.
    pub(super) fn answered(&self, number: u64, answer: Result<Bytes, LinkError>) {
        let asker = self.askers.lock().remove(&number);
        if let Some(asker) = asker {
            asker.answer(answer);
        }
    }

    /// Delivers a part. False if the peer has sent more parts than its credit allows.
    pub(super) fn part_came(&self, number: u64, part: Bytes) -> bool {
        let askers = self.askers.lock();
        let Some(ResponseWaiter::Stream { items, .. }) = askers.get(&number) else {
            return true;
        };
        let sent = items.try_send(StreamItem::Part(part));
        !matches!(sent, Err(mpsc::error::TrySendError::Full(_)))
    }

    /// Fails all pending requests.
    pub(super) fn end(&self, error: impl Fn() -> LinkError) {
        let askers = std::mem::take(&mut *self.askers.lock());
        askers.into_values().for_each(|asker| asker.answer(Err(error())));
    }

    /// Whether a pending request expects its response soon, unlike a subscription.
    pub(super) fn has_calls(&self) -> bool {
        self.askers.lock().values().any(ResponseWaiter::is_call)
    }
}
