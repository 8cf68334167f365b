//! The calls in flight to one server.
//!
//! Callers' tasks and connections share the table, so a call costs no message: the caller inserts an entry and waits,
//! and the connection's reader completes it. The table outlives connections: it also contains calls that wait for a
//! restart.
//!
//! # Layout
//! - this file: the table of calls
//! - `attribution`: finds the caller that a question or notification of the server belongs to
//! - `deferred`: notifications for callers without a call in flight; `held`: questions that may belong to several
//!   callers
//! - `timeout`: when a call times out; `options`: what a caller says about its request
//! - `silence`: which call a silent server works on; `results`: the memory of results that arrive on a channel of all calls
//! - `questions`: requests of a server during a call; `roots`: the roots of a client with its own connection

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use compact_str::CompactString;
use parking_lot::Mutex;
use serde_json::value::RawValue;
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;
use troupe_protocol::access::Principal;
use troupe_protocol::failure::Failure;
use troupe_protocol::id::CorrelationId;
use troupe_protocol::jsonrpc::{RawMessage, RawReply};
use troupe_protocol::long_call::LongCallId;
use troupe_protocol::mcp::{LogLevel, Profile};
use troupe_protocol::server::ServerName;
use troupe_protocol::time::Timestamp;
use troupe_protocol::upstream::{CallId, CallInFlight};
use troupe_runtime::fair_share::{self, BudgetShare};
use troupe_runtime::{clock, result_memory};

use crate::upstream::failure::TransportFailure;
use attribution::AbandonedCalls;
use deferred::DeferredMessages;
use held::HeldQuestions;
use questions::QuestionsTo;
use roots::RootsState;
use silence::{Silence, UnansweredCall};
use troupe_runtime::{FastMap, Timers};

mod attribution;
mod deferred;
mod held;
pub(super) mod options;
pub(super) mod questions;
mod results;
pub(super) mod roots;
mod silence;
mod timeout;

pub use attribution::CallerId;
pub(in crate::upstream) use attribution::UndeliveredReason;
pub(in crate::upstream) use held::HELD_FOR;

/// Call ids are unique on the node: the same number identifies the call in lists, in requests to the server and as
/// progress token.
static NEXT_CALL: AtomicU64 = AtomicU64::new(1);

/// Capacity that is reserved for Troupe's own calls: health checks and lists work also when callers have reached the
/// limit.
const OWN_CALLS_RESERVED: usize = 8;

pub(in crate::upstream) fn next_call_id() -> u64 {
    NEXT_CALL.fetch_add(1, Ordering::Relaxed)
}

/// Moves this node's call ids to a random range, once. A session that it resumes has seen the ids of another node, and MCP forbids
/// to use one twice.
pub(in crate::upstream) fn skip_call_ids() {
    static SKIPPED: std::sync::Once = std::sync::Once::new();
    SKIPPED.call_once(|| {
        NEXT_CALL.fetch_add(fastrand::u64(1 << 20..1 << 30), Ordering::Relaxed);
    });
}

/// Receiver of the notifications of one request.
#[derive(Debug, Clone)]
pub(in crate::upstream) struct ProgressTo {
    /// The caller's progress token, unchanged; `None` if the caller set none.
    pub token: Option<Box<RawValue>>,
    pub sender: mpsc::Sender<RawMessage>,
    /// The minimum level of log messages for the caller; `None` for all.
    pub log_level: Option<LogLevel>,
}

/// A call to insert into the table.
#[derive(Debug, Clone)]
pub(in crate::upstream) struct NewCall {
    pub method: CompactString,
    pub name: Option<CompactString>,
    pub principal: Option<Arc<Principal>>,
    pub correlation_id: Option<CorrelationId>,
    pub progress: Option<ProgressTo>,
    /// Receiver of the server's questions; `None` if the caller cannot answer any.
    pub questions: Option<QuestionsTo>,
    pub long_call: Option<LongCallId>,
}

impl NewCall {
    /// A request of Troupe itself.
    pub fn own(method: &str) -> Self {
        Self {
            method: method.into(),
            name: None,
            principal: None,
            correlation_id: None,
            progress: None,
            questions: None,
            long_call: None,
        }
    }
}

type AnswerSender = oneshot::Sender<Result<RawReply, TransportFailure>>;
/// The response, for a caller whose call was passed to a connection.
pub(in crate::upstream) type AnswerReceiver = oneshot::Receiver<Result<RawReply, TransportFailure>>;

struct CallEntry {
    call: NewCall,
    caller: Option<CallerId>,
    since: Timestamp,
    began: Instant,
    /// Time of the last progress notification, or of the call's start.
    active_at: Instant,
    cancel: Option<oneshot::Sender<()>>,
    answer: Option<AwaitedCall>,
    is_answered: bool,
    /// The memory of a large result, until the caller's task takes it over.
    result_share: Option<BudgetShare>,
}

/// A call that was passed to a connection.
struct AwaitedCall {
    sender: AnswerSender,
    /// The id of the connection. When a connection ends, the calls of the next one continue.
    connection: u64,
    sent: bool,
}

/// The calls in flight to one server.
pub(in crate::upstream) struct CallTable {
    server: ServerName,
    entries: Mutex<FastMap<u64, CallEntry>>,
    /// Locked after the entries, or alone.
    abandoned: Mutex<AbandonedCalls>,
    deferred: DeferredMessages,
    held: HeldQuestions,
    /// Whether the server supports tasks.
    has_tasks: AtomicBool,
    /// Whether the server is one process for all clients, which is told of capabilities that a caller may lack.
    has_one_process: AtomicBool,
    /// Locked after the entries, or alone.
    silence: Mutex<Silence>,
    calls_max: AtomicUsize,
    begun: AtomicU64,
    /// For the timeouts of calls.
    timers: Timers,
    /// The client's roots, if all calls are from one client.
    pub roots: Option<Arc<RootsState>>,
}

/// A call in flight. Dropping this removes it from the table.
pub(in crate::upstream) struct OpenCall {
    pub id: u64,
    pub began: Instant,
    /// Resolves when the call is cancelled.
    pub cancelled: oneshot::Receiver<()>,
    table: Arc<CallTable>,
}

impl CallTable {
    pub fn new(server: ServerName, calls_max: usize) -> Self {
        Self {
            server,
            entries: Mutex::default(),
            abandoned: Mutex::default(),
            deferred: DeferredMessages::default(),
            held: HeldQuestions::default(),
            has_tasks: AtomicBool::new(false),
            has_one_process: AtomicBool::new(false),
            silence: Mutex::default(),
            calls_max: AtomicUsize::new(calls_max),
            begun: AtomicU64::new(0),
            timers: Timers::default(),
            roots: None,
        }
    }

    /// The calls over a connection for clients with these capabilities.
    pub fn for_clients(server: ServerName, calls_max: usize, profile: Profile) -> Self {
        Self {
            roots: RootsState::of(profile),
            ..Self::new(server, calls_max)
        }
    }

    /// Records that the client's roots have changed.
    pub fn roots_have_changed(&self) {
        if let Some(roots) = &self.roots {
            roots.have_changed();
        }
    }

    /// Sets whether the server supports tasks.
    pub fn set_has_tasks(&self, has_tasks: bool) {
        self.has_tasks.store(has_tasks, Ordering::Relaxed);
    }

    pub fn set_has_one_process(&self, has_one_process: bool) {
        self.has_one_process.store(has_one_process, Ordering::Relaxed);
    }

    /// Sets the maximum number of calls in flight.
    pub fn allow(&self, calls_max: usize) {
        self.calls_max.store(calls_max, Ordering::Relaxed);
    }

    pub fn server(&self) -> &ServerName {
        &self.server
    }

    /// Inserts a call of Troupe itself.
    pub fn begin(self: &Arc<Self>, call: NewCall) -> Result<OpenCall, TransportFailure> {
        self.begin_for(None, call)
    }

    /// Inserts a call.
    pub fn begin_for(
        self: &Arc<Self>,
        caller: Option<CallerId>,
        call: NewCall,
    ) -> Result<OpenCall, TransportFailure> {
        if let Some(caller) = caller {
            self.deferred.called(caller, call.progress.as_ref());
        }
        let (cancel, cancelled) = oneshot::channel();
        let id = next_call_id();
        let began = Instant::now();
        let since = clock::now();
        let entry = CallEntry {
            call,
            caller,
            since,
            began,
            active_at: began,
            cancel: Some(cancel),
            answer: None,
            is_answered: false,
            result_share: None,
        };
        let mut entries = self.entries.lock();
        let calls_max = self.calls_max.load(Ordering::Relaxed);
        let has_room = match entry.call.principal.as_deref() {
            None => entries.len() < calls_max + OWN_CALLS_RESERVED,
            Some(principal) => fair_share::admits(calls_max, entries.len(), 1, || {
                let identity = principal.identity();
                let callers = entries.values().filter_map(|entry| entry.call.principal.as_ref());
                callers.filter(|caller| caller.has_identity(&identity)).count()
            }),
        };
        if !has_room {
            let state = if entries.len() < calls_max {
                "nearly reached, and the rest is kept for callers with fewer calls"
            } else {
                "reached"
            };
            return Err(TransportFailure::Overloaded(format!(
                "the limit of {calls_max} concurrent calls is {state}; retry later, or raise the server's --calls-max"
            )));
        }
        entries.insert(id, entry);
        drop(entries);
        self.begun.fetch_add(1, Ordering::Relaxed);
        Ok(OpenCall {
            id,
            began,
            cancelled,
            table: Arc::clone(self),
        })
    }

    /// Prepares for the response to a call that is about to be sent over this connection.
    pub fn arm(&self, id: u64, connection: u64) -> AnswerReceiver {
        let (sender, receiver) = oneshot::channel();
        if let Some(entry) = self.entries.lock().get_mut(&id) {
            entry.is_answered = false;
            entry.answer = Some(AwaitedCall {
                sender,
                connection,
                sent: false,
            });
        }
        receiver
    }

    /// Marks calls as sent to the server.
    pub fn mark_sent(&self, ids: impl IntoIterator<Item = u64>) {
        let mut entries = self.entries.lock();
        for id in ids {
            if let Some(awaited) = entries.get_mut(&id).and_then(|entry| entry.answer.as_mut()) {
                awaited.sent = true;
            }
        }
    }

    /// Calls that were sent over this connection and have no response yet.
    pub fn sent_over(&self, connection: u64) -> BTreeSet<u64> {
        let entries = self.entries.lock();
        let is_sent = |entry: &CallEntry| {
            let awaited = entry.answer.as_ref();
            awaited.is_some_and(|awaited| awaited.sent && awaited.connection == connection)
        };
        let sent = entries.iter().filter(|(_, entry)| is_sent(entry));
        sent.map(|(id, _)| *id).collect()
    }

    /// Passes a response to the caller. Returns `false` if the caller no longer waits.
    pub fn complete(self: &Arc<Self>, id: u64, mut answer: Result<RawReply, TransportFailure>) -> bool {
        let awaited = self.entries.lock().get_mut(&id).and_then(|entry| {
            entry.is_answered = true;
            entry.count_result(&mut answer);
            entry.answer.take()
        });
        self.silence.lock().responded(Instant::now());
        if awaited.is_none() {
            self.abandoned.lock().answered(id);
        }
        self.answered(id);
        awaited.is_some_and(|awaited| awaited.sender.send(answer).is_ok())
    }

    /// Ends all calls that were handed to a connection which is now gone. Calls that were sent are lost; the others
    /// can be sent again.
    pub fn connection_lost(&self, connection: u64, reason: &Failure) {
        let waiting: Vec<AwaitedCall> = {
            let mut entries = self.entries.lock();
            let of_connection =
                |entry: &mut CallEntry| entry.answer.take_if(|awaited| awaited.connection == connection);
            entries.values_mut().filter_map(of_connection).collect()
        };
        // After the calls in flight, since a call may be abandoned meanwhile.
        self.abandoned.lock().connection_lost(connection);
        self.silence.lock().connection_lost(connection);
        for AwaitedCall { sender, sent, .. } in waiting {
            let failure = if sent {
                TransportFailure::Lost(reason.clone().into())
            } else {
                TransportFailure::NotSent(reason.clone().into())
            };
            // The caller may have given up meanwhile.
            let _ = sender.send(Err(failure));
        }
    }

    /// Ends the only call without a response. If several calls wait, the response could belong to any of them.
    pub fn fail_only_waiting(&self, failure: TransportFailure) {
        let mut entries = self.entries.lock();
        let mut waiting = entries.values_mut().filter(|entry| entry.answer.is_some());
        if let (Some(only), None) = (waiting.next(), waiting.next())
            && let Some(awaited) = only.answer.take()
        {
            let _ = awaited.sender.send(Err(failure));
        }
    }

    /// Cancels a call. Returns `false` if it is not in this table.
    pub fn cancel(&self, id: CallId) -> bool {
        let cancel = self
            .entries
            .lock()
            .get_mut(&id.0)
            .and_then(|entry| entry.cancel.take());
        cancel.is_some_and(|cancel| cancel.send(()).is_ok())
    }

    pub fn cancel_all(&self) {
        for entry in self.entries.lock().values_mut() {
            if let Some(cancel) = entry.cancel.take() {
                let _ = cancel.send(());
            }
        }
    }

    pub fn principal_of(&self, id: u64) -> Option<Arc<Principal>> {
        self.entries.lock().get(&id)?.call.principal.clone()
    }

    /// Number of calls since the node started.
    pub fn begun(&self) -> u64 {
        self.begun.load(Ordering::Relaxed)
    }

    /// Number of calls in flight.
    pub fn len(&self) -> usize {
        self.entries.lock().len()
    }

    pub fn has_long_call(&self) -> bool {
        let entries = self.entries.lock();
        entries.values().any(|entry| entry.call.long_call.is_some())
    }

    /// Whether the server has a caller's call, and nothing shows that it hangs.
    pub fn is_busy(&self) -> bool {
        let is_silent = self.silence.lock().has_abandoned_call();
        !is_silent && self.entries.lock().values().any(CallEntry::is_at_server)
    }

    /// The calls below this age that the server is processing. Calls that wait for a client's answer do not count: a person may take
    /// minutes.
    pub fn at_work_within(&self, age: Duration) -> BTreeSet<u64> {
        let waits = |entry: &CallEntry| {
            let questions = entry.call.questions.as_ref();
            questions.is_some_and(QuestionsTo::has_open)
        };
        let entries = self.entries.lock();
        let at_work = entries
            .iter()
            .filter(|(_, entry)| !waits(entry) && entry.began.elapsed() < age);
        at_work.map(|(id, _)| *id).collect()
    }

    #[cfg(test)]
    fn at_work(&self) -> usize {
        self.at_work_within(Duration::MAX).len()
    }

    /// The calls in flight, oldest first.
    pub fn list(&self) -> Vec<CallInFlight> {
        let now = Instant::now();
        let in_flight = |(id, entry): (&u64, &CallEntry)| CallInFlight {
            node: None,
            id: CallId(*id),
            server: self.server.clone(),
            method: entry.call.method.to_string(),
            state: None,
            progress: None,
            name: entry.call.name.as_deref().map(str::to_owned),
            principal: entry
                .call
                .principal
                .as_ref()
                .map(|principal| principal.name.clone()),
            since: entry.since,
            age_ms: u64::try_from((now - entry.began).as_millis()).unwrap_or(u64::MAX),
            correlation_id: entry.call.correlation_id,
            long_call: entry.call.long_call,
        };
        let mut calls: Vec<CallInFlight> = self.entries.lock().iter().map(in_flight).collect();
        calls.sort_by_key(|call| call.id);
        calls
    }
}

impl Drop for OpenCall {
    fn drop(&mut self) {
        let mut entries = self.table.entries.lock();
        let Some(mut entry) = entries.remove(&self.id) else {
            return;
        };
        if let Some(share) = entry.result_share.take() {
            result_memory::hold(share);
        }
        if let Some(caller) = entry.caller {
            self.table.deferred.ended(caller);
        }
        if let Some(awaited) = &entry.answer
            && awaited.sent
            && let Some(unanswered) = UnansweredCall::of(&entry)
        {
            self.table.silence.lock().abandon(unanswered);
            // Before the entries are released: a response that arrives now would not find the call.
            let mut abandoned = self.table.abandoned.lock();
            let principal = entry.call.principal.clone();
            abandoned.add(self.id, awaited.connection, entry.caller, principal);
        }
        // The entry is dropped without the lock.
        drop(entries);
    }
}

#[cfg(test)]
mod tests;
