//! Processing of the batches that a peer sends.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use bytes::Bytes;
use troupe_protocol::cluster::frame::{BatchHead, Frame, FrameError};
use troupe_protocol::error::Code;
use troupe_runtime::clock;

use super::assembly::AssemblyError;
use super::connection::PeerConnection;
use super::error::LinkError;
use super::serving::IncomingRequest;
use troupe_runtime::trace;

/// Payloads up to this size are copied, so that a short message does not keep its whole batch in memory.
const COPIED_BYTES_MAX: usize = 1024;

/// How a peer breaks the protocol.
#[derive(Debug, thiserror::Error)]
enum ProtocolViolation {
    #[error(transparent)]
    Frame(#[from] FrameError),
    #[error(transparent)]
    Assembly(#[from] AssemblyError),
    #[error("the batch belongs to another connection")]
    Key,
    #[error("a large frame begins before the previous one ends")]
    Nested,
    #[error("more partial results than requested")]
    TooManyParts,
}

/// The number of bytes consumed from a batch.
#[derive(Debug, Default)]
struct BatchBytes {
    small_bytes: usize,
    bulk_bytes: usize,
}

impl PeerConnection {
    /// Processes a batch. Invalid data ends the connection.
    pub(super) fn receive(self: &Arc<Self>, batch: &Bytes) {
        if self.has_ended() {
            return;
        }
        let mut taken = BatchBytes::default();
        self.cork();
        if let Err(broken) = self.take_batch(batch, &mut taken) {
            return self.end(&format!("the other node violated the protocol: {broken}"));
        }
        self.took(taken.small_bytes, taken.bulk_bytes);
    }

    fn take_batch(self: &Arc<Self>, batch: &Bytes, taken: &mut BatchBytes) -> Result<(), ProtocolViolation> {
        let (head, frames) = BatchHead::split(batch)?;
        if head.key != self.agreement().own_key {
            return Err(ProtocolViolation::Key);
        }
        self.peer_took(head.small_bytes_taken, head.bulk_bytes_taken);
        for frame in frames {
            let whole = match frame? {
                Frame::Begin { total_bytes, piece } => {
                    taken.bulk_bytes += piece.len();
                    self.assembly.lock().begin(total_bytes, piece)?
                }
                Frame::More { piece } => {
                    taken.bulk_bytes += piece.len();
                    self.assembly.lock().add(piece)?
                }
                frame => {
                    if counts(&frame) {
                        taken.small_bytes += frame.bytes();
                    }
                    self.take_frame(&frame, batch)?;
                    None
                }
            };
            if let Some(whole) = whole {
                let (frame, _) = Frame::split(&whole)?;
                self.take_frame(&frame, &whole)?;
            }
        }
        Ok(())
    }

    fn take_frame(self: &Arc<Self>, frame: &Frame<'_>, within: &Bytes) -> Result<(), ProtocolViolation> {
        match *frame {
            Frame::Ask {
                number,
                wants_parts,
                service,
                deadline_ms,
                trace,
                payload,
            } => {
                let asked = IncomingRequest {
                    number,
                    service,
                    wants_parts,
                    deadline_ms,
                    trace,
                };
                self.serve(asked, owned(payload, within));
            }
            Frame::Answer { number, payload } => self.waiting().answered(number, Ok(owned(payload, within))),
            Frame::Refusal { number, code, detail } => {
                self.waiting().answered(number, Err(refusal(code, detail)))
            }
            Frame::Part { number, payload } => {
                if !self.waiting().part_came(number, owned(payload, within)) {
                    return Err(ProtocolViolation::TooManyParts);
                }
            }
            Frame::Tell {
                service,
                trace,
                payload,
            } => trace::entered(trace, || self.take_tell(service, owned(payload, within))),
            Frame::Cancel { number } => self.serving.lock().cancel(number),
            Frame::Credit { number, bytes } => self.serving.lock().credit(number, bytes),
            Frame::Ping { sent_us } => self.send_control(&Frame::Pong {
                sent_us,
                clock_us: clock::precise().as_microsecond(),
            }),
            Frame::Pong { sent_us, clock_us } => {
                let own_clock_us = clock::precise().as_microsecond();
                self.pulse().heard(sent_us, clock_us, own_clock_us);
            }
            Frame::Begin { .. } | Frame::More { .. } => return Err(ProtocolViolation::Nested),
        }
        Ok(())
    }

    fn take_tell(&self, service: u8, message: Bytes) {
        let Some(handler) = self.services.get(service) else {
            tracing::debug!(peer = %self.peer(), service, "message for an unknown service");
            return;
        };
        let handled = std::panic::catch_unwind(AssertUnwindSafe(|| handler.tell(self.peer(), message)));
        if handled.is_err() {
            tracing::error!(peer = %self.peer(), service, "a service panicked while handling a message");
        }
    }
}

/// Whether a frame counts against the sender's window.
fn counts(frame: &Frame<'_>) -> bool {
    matches!(
        frame,
        Frame::Ask { .. } | Frame::Answer { .. } | Frame::Part { .. } | Frame::Tell { .. }
    )
}

fn owned(payload: &[u8], within: &Bytes) -> Bytes {
    match payload.len() {
        0..=COPIED_BYTES_MAX => Bytes::copy_from_slice(payload),
        _ => within.slice_ref(payload),
    }
}

fn refusal(code: u16, detail: &str) -> LinkError {
    let known = Code::TABLE.iter().find(|entry| entry.code as u16 == code);
    LinkError::Remote {
        // A later version may have codes that this one does not know.
        code: known.map_or(Code::Internal, |entry| entry.code),
        detail: detail.to_owned(),
    }
}
