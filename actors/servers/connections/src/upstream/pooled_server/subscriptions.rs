//! Restores the subscriptions to resources in each new connection or session.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use crate::upstream::subscriptions::Subscriptions;

#[derive(Default)]
pub(in crate::upstream) struct Resubscriber {
    /// Number of sessions that replaced an earlier one over the same connection.
    sessions_begun: AtomicU64,
    /// Subscriptions to resources over this connection, if there were any.
    subscriptions: OnceLock<Arc<Subscriptions>>,
}

impl Resubscriber {
    /// Sets the subscriptions to restore over each new connection.
    pub fn keep_subscriptions(&self, subscriptions: &Arc<Subscriptions>) {
        self.subscriptions.get_or_init(|| Arc::clone(subscriptions));
    }

    /// Restores the subscriptions, because the connection or the session is a new one.
    pub fn subscriptions_lost(&self) {
        if let Some(subscriptions) = self.subscriptions.get() {
            subscriptions.schedule();
        }
    }

    /// Records that a new session has replaced the last one over the same connection.
    pub fn session_begun(&self) {
        self.sessions_begun.fetch_add(1, Ordering::AcqRel);
        self.subscriptions_lost();
    }

    /// Number of sessions that replaced an earlier one.
    pub fn sessions_begun(&self) -> u64 {
        self.sessions_begun.load(Ordering::Acquire)
    }

    pub fn has_subscribers(&self) -> bool {
        self.subscriptions
            .get()
            .is_some_and(|subscriptions| subscriptions.is_wanted())
    }
}
