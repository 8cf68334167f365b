//! The number of open and refused connections.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// Counts connections.
#[derive(Debug, Clone, Default)]
pub struct ConnectionCounts {
    open: Arc<AtomicUsize>,
    pub(crate) refused: Arc<AtomicUsize>,
}

impl ConnectionCounts {
    pub fn open(&self) -> usize {
        self.open.load(Ordering::Relaxed)
    }

    /// Counts a connection until the returned guard is dropped.
    pub fn enter(&self) -> ConnectionGuard {
        ConnectionGuard::new(&self.open)
    }

    /// Number of refused connections since the start.
    pub fn refused(&self) -> usize {
        self.refused.load(Ordering::Relaxed)
    }
}

/// Counts a connection while it exists.
pub struct ConnectionGuard(Arc<AtomicUsize>);

impl ConnectionGuard {
    fn new(counter: &Arc<AtomicUsize>) -> Self {
        counter.fetch_add(1, Ordering::Relaxed);
        Self(counter.clone())
    }
}

impl Drop for ConnectionGuard {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}
