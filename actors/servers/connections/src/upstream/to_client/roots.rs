//! The `roots` of a client that is the only user of a legacy server or of one of its processes.
//!
//! A server may ask for roots at any time, usually right after the handshake, and uses its old ones until it has the
//! answer. So a call that needs them waits for the answer. A ping shows when the server has it: a server answers the
//! ping after its earlier questions. A connection that several clients share gets no roots, except on a call's own
//! stream: the server would use them for all clients. If a caller has roots, the server gets an error that says so, and
//! otherwise an empty list.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::timeout;
use troupe_protocol::mcp::{Profile, method};

use crate::upstream::call::calls::CallTable;
use crate::upstream::transport::connection::Connection;
use troupe_runtime::Deadline;

/// Timeout for the server and the client. After that, calls continue without the roots.
const ROOTS_TIMEOUT: Duration = Duration::from_secs(5);

/// Servers check the folders before they use them, and do not report when they have finished.
const ROOTS_CHECK_TIME: Duration = Duration::from_millis(100);

/// The state of a server's knowledge of its only client's roots.
pub(in crate::upstream) struct RootsState {
    /// The number of its open questions for roots.
    asked: watch::Sender<usize>,
    /// Whether it has asked since it last received them.
    has_asked: AtomicBool,
    /// The version of the roots: counts changes, and questions that no client could answer.
    changes: AtomicU64,
    /// Whether it has asked while no call could reach the client.
    is_unanswered: AtomicBool,
    /// The roots that it has. Locked while it receives them.
    given: tokio::sync::Mutex<SentRoots>,
}

/// Identifies the roots that a server has.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct SentRoots {
    /// The connection over which it received them.
    over: Option<u64>,
    /// Their version.
    changes: u64,
}

/// An open question for roots; dropped when the server has its answer.
pub(in crate::upstream) struct RootsRequest(Arc<RootsState>);

impl RootsState {
    /// For a server that learns these capabilities of its clients; `None` if it gets no roots, or those of several
    /// clients.
    pub fn of(profile: Profile) -> Option<Arc<Self>> {
        let roots = || Self {
            asked: watch::Sender::new(0),
            has_asked: AtomicBool::new(false),
            changes: AtomicU64::new(0),
            is_unanswered: AtomicBool::new(false),
            given: tokio::sync::Mutex::default(),
        };
        profile.has_roots_of_one_client().then(|| Arc::new(roots()))
    }

    /// The server asks for the roots.
    pub fn asked(self: &Arc<Self>) -> RootsRequest {
        self.asked.send_modify(|asked| *asked += 1);
        self.has_asked.store(true, Ordering::Release);
        RootsRequest(Arc::clone(self))
    }

    /// Makes the server ask again before the next call.
    pub fn have_changed(&self) {
        self.changes.fetch_add(1, Ordering::AcqRel);
    }

    /// The server asks for the roots, and no call can reach the client.
    pub fn asked_in_vain(&self) {
        self.is_unanswered.store(true, Ordering::Release);
        self.have_changed();
    }

    /// Waits until the server has the roots, or until the timeout. If the call is dropped meanwhile, the next call
    /// does it. Returns `false` if the server has asked for them meanwhile, and has not got them.
    pub async fn give(&self, connection: &Connection, calls: &Arc<CallTable>) -> bool {
        let mut given = self.given.lock().await;
        let now = SentRoots {
            over: Some(connection.connection_context.connection),
            changes: self.changes.load(Ordering::Acquire),
        };
        if *given == now {
            return true;
        }
        self.is_unanswered.store(false, Ordering::Release);
        let have_changed = given.changes != now.changes;
        let giving = async {
            if have_changed {
                // If this fails, the call returns the error.
                let _ = connection.notify(method::NOTIFICATION_ROOTS_CHANGED, None).await;
            }
            // Even an error shows that the server has handled all earlier messages.
            let _ = connection
                .own_request(calls, method::PING, None, Deadline::within(ROOTS_TIMEOUT))
                .await;
            // This struct owns the sender, so it exists.
            let _ = self.asked.subscribe().wait_for(|asked| *asked == 0).await;
            if self.has_asked.swap(false, Ordering::AcqRel) {
                tokio::time::sleep(ROOTS_CHECK_TIME).await;
            }
        };
        if timeout(ROOTS_TIMEOUT, giving).await.is_err() {
            connection
                .connection_context
                .log
                .note("the client did not send its roots in time");
        }
        *given = now;
        !self.is_unanswered.load(Ordering::Acquire)
    }
}

impl Drop for RootsRequest {
    fn drop(&mut self) {
        self.0.asked.send_modify(|asked| *asked -= 1);
    }
}
