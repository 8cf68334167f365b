//! One connection to a peer, from its hello to its end.
//!
//! A link outlives its connections. When a connection ends, its pending requests fail at once. They are not
//! retried automatically, because the peer may have executed them.

mod ask;

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use troupe_protocol::cluster::Generation;
use troupe_protocol::cluster::frame::Frame;
use troupe_protocol::id::NodeId;
use troupe_protocol::wire::MESSAGE_BYTES_MAX;

pub(super) use ask::PendingRequest;

use super::assembly::FrameAssembly;
use super::error::LinkError;
use super::outbox::Outbox;
use super::pulse::LinkTiming;
use super::service::Service;
use super::serving::InboundRequests;
use super::settings::{LinkSettings, SMALL_BYTES_MAX};
use super::shared::LinkServices;
use super::waiting::PendingRequests;
use super::window::FlowWindow;
use troupe_runtime::trace;

/// The node at the other end.
#[derive(Debug, Clone, Copy)]
pub(super) struct PeerStart {
    pub node: NodeId,
    pub generation: Generation,
    pub instance: u64,
}

/// What both ends agreed on.
#[derive(Debug, Clone, Copy)]
pub(super) struct LinkAgreement {
    pub peer: PeerStart,
    pub wire_version: u16,
    /// The key in incoming batches.
    pub own_key: u64,
    /// The key in outgoing batches.
    pub peer_key: u64,
}

/// The bytes received and sent.
#[derive(Debug, Default)]
pub(super) struct LinkTraffic {
    bytes_in: AtomicU64,
    bytes_out: AtomicU64,
    read_at: Mutex<Option<Instant>>,
}

impl LinkTraffic {
    pub(super) fn read(&self, bytes: usize) {
        self.bytes_in.fetch_add(bytes as u64, Ordering::Relaxed);
        if bytes > 0 {
            *self.read_at.lock() = Some(Instant::now());
        }
    }

    pub(super) fn written(&self, bytes: usize) {
        self.bytes_out.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    pub(super) fn bytes_in(&self) -> u64 {
        self.bytes_in.load(Ordering::Relaxed)
    }

    pub(super) fn bytes_out(&self) -> u64 {
        self.bytes_out.load(Ordering::Relaxed)
    }
}

/// One connection to a peer.
pub(super) struct PeerConnection {
    agreement: LinkAgreement,
    opened_at: Instant,
    outbox: Mutex<Outbox>,
    /// The outbox may have a batch.
    outgoing: Notify,
    /// The session has written to the socket.
    pub(super) flushed: Notify,
    small_window: FlowWindow,
    bulk_window: FlowWindow,
    waiting: PendingRequests,
    pub(super) serving: Mutex<InboundRequests>,
    pub(super) assembly: Mutex<FrameAssembly>,
    pub(super) services: Arc<LinkServices>,
    traffic: LinkTraffic,
    pulse: LinkTiming,
    is_watched: AtomicBool,
    expecting: Notify,
    ended: CancellationToken,
    end_reason: OnceLock<String>,
}

impl std::fmt::Debug for PeerConnection {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Connection({:?})", self.agreement.peer)
    }
}

impl PeerConnection {
    pub(super) fn new(
        agreement: LinkAgreement,
        settings: &LinkSettings,
        services: Arc<LinkServices>,
    ) -> Arc<Self> {
        let window_bytes = settings.window_bytes as usize;
        let small_window_bytes = window_bytes / 4;
        let bulk_window_bytes = (window_bytes - small_window_bytes).max(MESSAGE_BYTES_MAX + SMALL_BYTES_MAX);
        Arc::new(Self {
            agreement,
            opened_at: Instant::now(),
            outbox: Mutex::new(Outbox::new(agreement.peer_key)),
            outgoing: Notify::new(),
            flushed: Notify::new(),
            small_window: FlowWindow::new(small_window_bytes.max(2 * SMALL_BYTES_MAX)),
            bulk_window: FlowWindow::new(bulk_window_bytes),
            waiting: PendingRequests::new(),
            serving: Mutex::default(),
            assembly: Mutex::default(),
            services,
            traffic: LinkTraffic::default(),
            pulse: LinkTiming::new(),
            is_watched: AtomicBool::new(false),
            expecting: Notify::new(),
            ended: CancellationToken::new(),
            end_reason: OnceLock::new(),
        })
    }

    pub(super) fn peer(&self) -> NodeId {
        self.agreement.peer.node
    }

    /// When the peer last sent something.
    pub(super) fn heard_at(&self) -> Instant {
        self.traffic.read_at.lock().unwrap_or(self.opened_at)
    }

    pub(super) fn agreement(&self) -> &LinkAgreement {
        &self.agreement
    }

    pub(super) fn opened_at(&self) -> Instant {
        self.opened_at
    }

    pub(super) fn traffic(&self) -> &LinkTraffic {
        &self.traffic
    }

    pub(super) fn pulse(&self) -> &LinkTiming {
        &self.pulse
    }

    pub(super) fn in_flight_bytes(&self) -> usize {
        self.small_window.in_flight() + self.bulk_window.in_flight()
    }

    pub(super) fn ended(&self) -> &CancellationToken {
        &self.ended
    }

    pub(super) fn has_ended(&self) -> bool {
        self.ended.is_cancelled()
    }

    pub(super) fn end_reason(&self) -> &str {
        self.end_reason.get().map_or("", String::as_str)
    }

    /// Ends the connection, once. Waiting requests fail, and requests that are being served are dropped.
    pub(super) fn end(&self, reason: &str) {
        if self.end_reason.set(reason.to_owned()).is_err() {
            return;
        }
        self.ended.cancel();
        self.small_window.close();
        self.bulk_window.close();
        self.waiting.end(|| self.lost());
        self.serving.lock().abort();
    }

    pub(super) fn lost(&self) -> LinkError {
        LinkError::Lost { node: self.peer() }
    }

    pub(super) fn tell(&self, service: Service, message: &Bytes) -> Result<(), LinkError> {
        let frame = Frame::Tell {
            service: service as u8,
            trace: trace::current(),
            payload: message,
        };
        self.check_size(message)?;
        let is_small = frame.bytes() <= SMALL_BYTES_MAX;
        let window = if is_small {
            &self.small_window
        } else {
            &self.bulk_window
        };
        if !window.try_take(frame.bytes()) {
            return Err(if self.has_ended() {
                LinkError::Unreachable { node: self.peer() }
            } else {
                LinkError::Overloaded { node: self.peer() }
            });
        }
        self.put(&frame, message, is_small);
        Ok(())
    }

    // ── sending ─────────────────────────────────────────────────────────────────────────────────────────────────────

    /// Sends a frame that counts against the window; waits for room. `payload` is that of the frame.
    pub(super) async fn send(
        &self,
        frame: &Frame<'_>,
        payload: &Bytes,
        order: FrameOrder,
    ) -> Result<(), LinkError> {
        self.check_size(payload)?;
        let bytes = frame.bytes();
        let is_small = bytes <= SMALL_BYTES_MAX && order == FrameOrder::Free;
        let window = if is_small {
            &self.small_window
        } else {
            &self.bulk_window
        };
        if !window.take(bytes).await {
            return Err(LinkError::Unreachable { node: self.peer() });
        }
        self.put(frame, payload, is_small);
        Ok(())
    }

    fn check_size(&self, payload: &Bytes) -> Result<(), LinkError> {
        match payload.len() {
            bytes if bytes > MESSAGE_BYTES_MAX => Err(LinkError::TooLarge { bytes }),
            _ => Ok(()),
        }
    }

    fn put(&self, frame: &Frame<'_>, payload: &Bytes, is_small: bool) {
        {
            let mut outbox = self.outbox.lock();
            if is_small {
                outbox.push_small(frame)
            } else {
                outbox.push_large(frame, payload.clone())
            }
        }
        self.pump();
    }

    /// Sends a frame that waits for no window. Such frames are short, and their number is bounded by their cause.
    pub(super) fn send_control(&self, frame: &Frame<'_>) {
        self.outbox.lock().push_small(frame);
        self.pump();
    }

    /// Wakes the writer.
    fn pump(&self) {
        self.outgoing.notify_one();
    }

    /// Waits for the next batch that may be sent.
    pub(super) async fn next_batch(&self) -> Vec<u8> {
        loop {
            let flight_bytes_max = self.pulse.bulk_flight_bytes_max();
            if let Some(batch) = self.outbox.lock().next_batch(flight_bytes_max) {
                return batch;
            }
            self.outgoing.notified().await;
        }
    }

    pub(super) fn ping(&self) {
        self.send_control(&Frame::Ping {
            sent_us: self.pulse.now_us(),
        });
    }

    // ── what comes in ───────────────────────────────────────────────────────────────────────────────────────────────

    /// The peer has consumed this number of bytes from this node.
    pub(super) fn peer_took(&self, small_bytes: u32, bulk_bytes: u32) {
        if small_bytes > 0 {
            self.small_window.give_back(small_bytes);
        }
        if bulk_bytes > 0 {
            self.bulk_window.give_back(bulk_bytes);
            self.outbox.lock().peer_took_bulk(bulk_bytes);
        }
    }

    /// Corks the outbox while a batch of the peer is processed; [`took`](Self::took) follows.
    pub(super) fn cork(&self) {
        self.outbox.lock().cork();
    }

    /// This node has consumed this number of bytes from the peer.
    pub(super) fn took(&self, small_bytes: usize, bulk_bytes: usize) {
        let count = |bytes: usize| u32::try_from(bytes).unwrap_or(u32::MAX);
        self.outbox.lock().took(count(small_bytes), count(bulk_bytes));
        self.pump();
    }

    pub(super) fn waiting(&self) -> &PendingRequests {
        &self.waiting
    }

    // ── watching ────────────────────────────────────────────────────────────────────────────────────────────────────

    /// Whether a response or an acknowledgement from the peer is outstanding.
    pub(super) fn expects_something(&self) -> bool {
        self.waiting.has_calls() || self.in_flight_bytes() > SMALL_BYTES_MAX
    }

    /// Completes when a request is sent to the peer.
    pub(super) async fn expecting(&self) {
        self.expecting.notified().await;
    }

    pub(super) fn watched(&self, is_watched: bool) {
        self.is_watched.store(is_watched, Ordering::Relaxed);
    }
}

/// Whether a small frame may overtake large ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum FrameOrder {
    Free,
    /// After the large ones of the same stream.
    AfterLarge,
}
