//! The information about a server: that of its handshake, and whether it has asked for roots since. The actor writes it.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use troupe_protocol::upstream::UpstreamInfo;

use super::PooledServer;

impl PooledServer {
    pub fn store_info(&self, info: &UpstreamInfo) {
        let mut info = info.clone();
        info.process.asks_for_roots = self.asks_for_roots.load(Ordering::Relaxed);
        self.info.store(Some(Arc::new(info)));
    }

    /// The server has asked for roots, and got none.
    pub fn roots_refused(&self) {
        if self.asks_for_roots.swap(true, Ordering::Relaxed) {
            return;
        }
        self.log.note(
            "the server asks for roots, and gets none: it would use one client's roots for all. To give each client its \
             own process or connection, use --sharing per_session",
        );
        if let Some(info) = self.info.load_full() {
            self.store_info(&info);
            self.share_state();
        }
    }

    /// A call has failed because the process uses the older era. The next process does not inherit this.
    pub fn note_newer_era_needed(&self) {
        if let Some(info) = self.info.load_full() {
            let mut info = UpstreamInfo::clone(&info);
            info.process.needs_modern_era = true;
            self.store_info(&info);
            self.share_state();
        }
    }

    /// With other settings, the server may not ask.
    pub fn forget_roots_request(&self) {
        self.asks_for_roots.store(false, Ordering::Relaxed);
    }
}
