//! Requests to the peer, from sending to the response.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::{mpsc, oneshot};
use troupe_protocol::cluster::frame::Frame;

use super::{FrameOrder, PeerConnection};
use crate::link::error::LinkError;
use crate::link::service::Service;
use crate::link::settings::{PART_BYTES_MIN, STREAM_BYTES_MAX};
use crate::link::stream::StreamItem;
use crate::link::waiting::ResponseWaiter;
use troupe_runtime::{Deadline, trace};

/// Requests with a later deadline are subscriptions, which do not trigger fast failure detection. Calls that
/// wait for input from their clients have a deadline of an hour.
const CALL_TIMEOUT_MAX: Duration = Duration::from_secs(2 * 3_600);

impl PeerConnection {
    pub(in crate::link) async fn ask(
        self: &Arc<Self>,
        service: Service,
        request: Bytes,
        deadline: Deadline,
    ) -> Result<Bytes, LinkError> {
        let (reply, answer) = oneshot::channel();
        let is_call = deadline.remaining() < CALL_TIMEOUT_MAX;
        let question = self.expect(ResponseWaiter::Answer { reply, is_call })?;
        let exchange = async {
            self.send_question(&question, service, &request, deadline, false)
                .await?;
            answer.await.unwrap_or_else(|_| Err(self.lost()))
        };
        match tokio::time::timeout_at(deadline.instant(), exchange).await {
            Ok(answered) => answered,
            Err(_) => Err(LinkError::DeadlineExceeded { node: self.peer() }),
        }
    }

    pub(in crate::link) async fn open_stream(
        self: &Arc<Self>,
        service: Service,
        request: Bytes,
        deadline: Deadline,
    ) -> Result<(PendingRequest, mpsc::Receiver<StreamItem>), LinkError> {
        // Credit bounds the parts; one more for the end.
        let (items, received) = mpsc::channel(STREAM_BYTES_MAX / PART_BYTES_MIN + 1);
        let is_call = deadline.remaining() < CALL_TIMEOUT_MAX;
        let question = self.expect(ResponseWaiter::Stream { items, is_call })?;
        let sending = self.send_question(&question, service, &request, deadline, true);
        match tokio::time::timeout_at(deadline.instant(), sending).await {
            Ok(sent) => sent?,
            Err(_) => return Err(LinkError::DeadlineExceeded { node: self.peer() }),
        }
        Ok((question, received))
    }

    fn expect(self: &Arc<Self>, asker: ResponseWaiter) -> Result<PendingRequest, LinkError> {
        let question = PendingRequest {
            connection: Arc::clone(self),
            number: self.waiting.add(asker),
        };
        // Checked after the insertion, so that no request waits for ever on a connection that ends
        // concurrently.
        if self.has_ended() {
            return Err(LinkError::Unreachable { node: self.peer() });
        }
        if !self.is_watched.load(Ordering::Relaxed) {
            self.expecting.notify_one();
        }
        Ok(question)
    }

    async fn send_question(
        &self,
        question: &PendingRequest,
        service: Service,
        request: &Bytes,
        deadline: Deadline,
        wants_parts: bool,
    ) -> Result<(), LinkError> {
        let remaining_ms = deadline.remaining().as_millis().saturating_add(1);
        let frame = Frame::Ask {
            number: question.number,
            wants_parts,
            service: service as u8,
            deadline_ms: u32::try_from(remaining_ms).unwrap_or(u32::MAX),
            trace: trace::current(),
            payload: request,
        };
        self.send(&frame, request, FrameOrder::Free).await
    }
}

/// A request in flight. Dropping it before its response cancels it at the peer.
pub(in crate::link) struct PendingRequest {
    connection: Arc<PeerConnection>,
    number: u64,
}

impl PendingRequest {
    pub(in crate::link) fn connection(&self) -> &Arc<PeerConnection> {
        &self.connection
    }

    /// Returns credit to the sender: the reader has consumed this number of bytes of parts.
    pub(in crate::link) fn consumed(&self, bytes: usize) {
        self.connection.send_control(&Frame::Credit {
            number: self.number,
            bytes: u32::try_from(bytes).unwrap_or(u32::MAX),
        });
    }
}

impl Drop for PendingRequest {
    fn drop(&mut self) {
        let is_open = self.connection.waiting.remove(self.number);
        if is_open && !self.connection.has_ended() {
            self.connection
                .send_control(&Frame::Cancel { number: self.number });
        }
    }
}
