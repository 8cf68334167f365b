//! The `roots` of a client that is the only user of a legacy server or of one of its processes.
//!
//! A server may ask for roots at any time, usually right after the handshake, and uses its old ones until it has the
//! answer. So a call that needs them waits for the answer. A ping shows when the server has it: a server answers the
//! ping after its earlier questions. A connection that several clients share gets no roots, except on a call's own
//! stream: the server would use them for all clients. If a caller has roots, the server gets an error that says so, and
//! otherwise an empty list.
//!
//! A question right after the handshake comes before the call that can reach the client. It waits for that call: some servers ask only once.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::watch;
use troupe_protocol::mcp::Profile;

use super::CallTable;
use super::questions::ServerQuestion;

/// How long a question for roots waits for the first request over its connection.
pub(in crate::upstream) const EARLY_ROOTS_HELD_FOR: Duration = Duration::from_secs(2);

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
    early: Mutex<EarlyQuestion>,
}

#[derive(Default)]
struct EarlyQuestion {
    /// The last connection that has had a request.
    used_connection: Option<u64>,
    question: Option<ServerQuestion>,
}

impl CallTable {
    /// Keeps a question for the only client's roots until this connection has its first request. Returns any other.
    pub fn hold_early_roots(&self, connection: u64, question: ServerQuestion) -> Option<ServerQuestion> {
        let Some(roots) = &self.roots else {
            return Some(question);
        };
        let mut early = roots.early.lock();
        if early.used_connection == Some(connection) || early.question.is_some() {
            return Some(question);
        }
        early.question.replace(question)
    }

    /// Asks the client that question, or refuses it. `used_connection` has its first request now.
    pub fn release_early_roots(self: &Arc<Self>, used_connection: Option<u64>) {
        let Some(roots) = &self.roots else { return };
        let mut early = roots.early.lock();
        early.used_connection = used_connection.or(early.used_connection);
        let question = early.question.take();
        drop(early);
        if let Some(Err((question, reason))) = question.map(|question| self.ask(None, question)) {
            question.refuse_because(reason, Some(self.server()));
        }
    }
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

/// Roots on their way to the server. If it is dropped unfinished, the next call begins another.
pub(in crate::upstream) struct RootsTransfer<'a> {
    state: &'a RootsState,
    given: tokio::sync::MutexGuard<'a, SentRoots>,
    current: SentRoots,
}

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
            early: Mutex::default(),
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

    /// `None` if the server has got the current roots over this connection. Waits for another transfer.
    pub async fn begin_transfer(&self, connection: u64) -> Option<RootsTransfer<'_>> {
        let given = self.given.lock().await;
        let current = SentRoots {
            over: Some(connection),
            changes: self.changes.load(Ordering::Acquire),
        };
        if *given == current {
            return None;
        }
        self.is_unanswered.store(false, Ordering::Release);
        Some(RootsTransfer {
            state: self,
            given,
            current,
        })
    }
}

impl RootsTransfer<'_> {
    pub fn have_changed(&self) -> bool {
        self.given.changes != self.current.changes
    }

    /// Waits until the server's questions for roots are answered, and it has had time to check them.
    pub async fn wait_for_answers(&self) {
        // The state owns the sender, so it exists.
        let _ = self.state.asked.subscribe().wait_for(|asked| *asked == 0).await;
        if self.state.has_asked.swap(false, Ordering::AcqRel) {
            tokio::time::sleep(ROOTS_CHECK_TIME).await;
        }
    }

    /// Returns `false` if the server has asked for the roots meanwhile, and has not got them.
    pub fn finish(mut self) -> bool {
        *self.given = self.current;
        !self.state.is_unanswered.load(Ordering::Acquire)
    }
}

impl Drop for RootsRequest {
    fn drop(&mut self) {
        self.0.asked.send_modify(|asked| *asked -= 1);
    }
}
