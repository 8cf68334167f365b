//! What a connection has learnt about its server: in handshakes, and from its requests since. The actor writes it.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use arc_swap::ArcSwapOption;
use parking_lot::Mutex;
use tokio::time::Instant;
use troupe_protocol::mcp::Era;
use troupe_protocol::upstream::UpstreamInfo;

/// Time until a rejected handshake is repeated. By then, another server may run at the same address.
const REJECTION_COUNTS_FOR: Duration = Duration::from_secs(600);

#[derive(Default)]
pub(in crate::upstream) struct HandshakeState {
    /// The protocol generation of the last connection.
    pub era: Mutex<Option<Era>>,
    /// When the server last rejected the handshake for these clients.
    rejected_clients_at: Mutex<Option<Instant>>,
    /// The server's last known information.
    pub info: ArcSwapOption<UpstreamInfo>,
    /// Whether the server, with its current settings, has asked for roots and got none.
    asks_for_roots: AtomicBool,
}

impl HandshakeState {
    /// Records whether the server rejects the handshake for the capabilities of these clients.
    pub fn set_rejects_clients(&self, rejects: bool) {
        *self.rejected_clients_at.lock() = rejects.then(Instant::now);
    }

    /// Whether the server rejected the handshake for these clients a short time ago.
    pub fn has_rejected_clients(&self) -> bool {
        let rejected_at = *self.rejected_clients_at.lock();
        rejected_at.is_some_and(|rejected_at| rejected_at.elapsed() < REJECTION_COUNTS_FOR)
    }

    pub fn store_info(&self, info: &UpstreamInfo) {
        let mut info = info.clone();
        info.process.asks_for_roots = self.asks_for_roots.load(Ordering::Relaxed);
        self.info.store(Some(Arc::new(info)));
    }

    /// With other settings, the server may not ask.
    pub fn forget_roots_request(&self) {
        self.asks_for_roots.store(false, Ordering::Relaxed);
    }

    /// Records that the server has asked for roots. Returns whether that is new.
    pub fn note_roots_request(&self) -> bool {
        !self.asks_for_roots.swap(true, Ordering::Relaxed)
    }
}
