//! Finds the caller that a question or notification of the server belongs to.
//!
//! Over HTTP, a message arrives on the stream of its call. Over stdio, all calls share one channel, and only progress
//! notifications name their call. All other messages may belong to any call that the server is processing, so they
//! are delivered only if all these calls have the same caller. A message that may belong to another caller is
//! delivered to neither.
//!
//! A server may still process an abandoned call. This withholds no messages from other clients of the same principal,
//! which may be one program that has connected again. Two windows are never that.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::mpsc::error::TrySendError;
use tokio::time::Instant;
use troupe_protocol::access::{Principal, WindowId};
use troupe_protocol::jsonrpc::{Message, RawMessage, edit};
use troupe_protocol::mcp::{LogLevel, meta, method};
use troupe_runtime::FastMap;

use super::options::has_caller;
use super::questions::{QuestionsTo, ServerQuestion};
use super::{CallEntry, CallTable, ProgressTo};

/// Time for which a server is assumed to process an abandoned call without a response.
pub(super) const ABANDONED_FOR: Duration = Duration::from_secs(60);
/// Maximum number of abandoned calls in the table; the oldest is removed first.
const ABANDONED_MAX: usize = 256;

/// Identifies a caller: a window, an MCP session, or a principal with neither. The same on all nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct CallerId(pub u64);

impl CallerId {
    pub fn of_session(id: &str) -> Self {
        Self::digest(("session", id))
    }

    pub fn of_window(window: WindowId) -> Self {
        Self(window.0)
    }

    /// The principal's window, if it has one.
    pub fn of_principal(principal: &Principal) -> Self {
        if let Some(window) = principal.window {
            return Self::of_window(window);
        }
        let account = principal.account.as_ref().map(|account| &account.id);
        Self::digest((&principal.key_id, account, &principal.name))
    }

    fn digest(of: impl Hash) -> Self {
        let mut hasher = DefaultHasher::new();
        of.hash(&mut hasher);
        Self(hasher.finish())
    }
}

/// Why a server's message was not delivered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::upstream) enum UndeliveredReason {
    /// No call is in flight.
    NoCall,
    /// Calls of several callers are in flight.
    SeveralCallers,
    /// The caller does not support such requests.
    Unsupported,
    /// The same, at a process for all clients: it could not know that, and may have done without the request.
    UnsupportedByThisCaller,
    /// The caller has roots, but the server would use them for the other clients of the connection too.
    RootsOfOneClient,
    /// Too many notifications wait for the caller already.
    SlowCaller,
}

/// Whether a client received the question. Otherwise the question is returned with the reason.
pub(in crate::upstream) type QuestionDelivery = Result<(), (ServerQuestion, UndeliveredReason)>;

/// Calls that were sent and abandoned. The server may still process them.
#[derive(Default)]
pub(super) struct AbandonedCalls(HashMap<u64, AbandonedCall>);

pub(super) struct AbandonedCall {
    connection: u64,
    pub caller: Option<CallerId>,
    pub principal: Option<Arc<Principal>>,
    since: Instant,
}

impl AbandonedCalls {
    pub fn add(
        &mut self,
        id: u64,
        connection: u64,
        caller: Option<CallerId>,
        principal: Option<Arc<Principal>>,
    ) {
        if self.0.len() >= ABANDONED_MAX {
            let oldest = self.0.iter().min_by_key(|(_, call)| call.since);
            if let Some(oldest) = oldest.map(|(id, _)| *id) {
                self.0.remove(&oldest);
            }
        }
        let since = Instant::now();
        self.0.insert(
            id,
            AbandonedCall {
                connection,
                caller,
                principal,
                since,
            },
        );
    }

    pub fn answered(&mut self, id: u64) {
        self.0.remove(&id);
    }

    pub fn connection_lost(&mut self, lost: u64) {
        self.0.retain(|_, call| call.connection != lost);
    }

    /// Abandoned calls that the server may still be processing.
    pub fn calls(&mut self) -> impl Iterator<Item = (u64, &AbandonedCall)> {
        self.0.retain(|_, call| call.since.elapsed() < ABANDONED_FOR);
        self.0.iter().map(|(id, call)| (*id, call))
    }

    /// Whether all abandoned calls are from the principal of this call.
    fn are_all_of(&mut self, call: &CallEntry) -> bool {
        self.calls().all(|(_, abandoned)| {
            abandoned.caller == call.caller
                || are_same(abandoned.principal.as_deref(), call.call.principal.as_deref())
        })
    }
}

/// Whether both are the same principal, in the same window or in none.
pub(super) fn are_same(one: Option<&Principal>, other: Option<&Principal>) -> bool {
    let Some(one) = one else {
        return false;
    };
    let Some(other) = other else {
        return false;
    };
    one.name == other.name
        && one.key_id == other.key_id
        && account_of(one) == account_of(other)
        && one.window == other.window
}

fn account_of(principal: &Principal) -> Option<&str> {
    let account = principal.account.as_ref()?;
    Some(&account.id)
}

impl CallEntry {
    /// Whether the call is from a caller. Troupe's own calls, such as health checks, receive no questions and
    /// notifications.
    pub(super) fn is_of_caller(&self) -> bool {
        has_caller(
            self.caller,
            self.call.progress.as_ref(),
            self.call.questions.as_ref(),
        )
    }

    /// Whether the server may be processing the call.
    pub(super) fn is_at_server(&self) -> bool {
        let is_queued = self.answer.as_ref().is_some_and(|awaited| !awaited.sent);
        !is_queued && !self.is_answered && self.is_of_caller()
    }
}

impl ProgressTo {
    /// Whether the caller wants a notification. Log messages below the caller's level are left out, though another
    /// caller may have requested them.
    fn wants(&self, message: &Message<'_>) -> bool {
        let Some(from) = self.log_level else { return true };
        if message.method() != method::NOTIFICATION_MESSAGE {
            return true;
        }
        let level = message
            .params
            .and_then(|params| edit::string_member(params, "level"));
        // Unknown levels always pass.
        level
            .and_then(|level| LogLevel::of(&level))
            .is_none_or(|level| level >= from)
    }

    /// Forwards a notification unchanged.
    pub(super) fn pass(&self, message: &Message<'_>) -> Result<(), UndeliveredReason> {
        if !self.wants(message) {
            return Ok(());
        }
        match self.sender.try_send(RawMessage::from(message)) {
            Err(TrySendError::Full(_)) => Err(UndeliveredReason::SlowCaller),
            // The caller has disconnected.
            Ok(()) | Err(TrySendError::Closed(_)) => Ok(()),
        }
    }
}

impl CallTable {
    /// Forwards a progress notification with the caller's own token, and restarts the timeout of the call.
    pub fn progress(&self, id: u64, message: &Message<'_>) {
        let mut entries = self.entries.lock();
        let Some(entry) = entries.get_mut(&id) else {
            drop(entries);
            return self.progress_of_task(id, message);
        };
        entry.active_at = Instant::now();
        let Some(progress) = &entry.call.progress else {
            return;
        };
        let Some(token) = &progress.token else { return };
        let mapped = edit::with_param(message, meta::PROGRESS_TOKEN, token.get());
        if let Some(Ok(mapped)) = mapped.map(RawMessage::new) {
            // Bounded; what does not fit is dropped, as progress may be.
            let _ = progress.sender.try_send(mapped);
        }
    }

    /// Forwards progress of a task whose call has ended: on the stream of another call of the same caller, or with
    /// the caller's next call.
    fn progress_of_task(&self, call: u64, message: &Message<'_>) {
        let Some((caller, token)) = self.deferred.task_of(call) else {
            return;
        };
        let mapped = edit::with_param(message, meta::PROGRESS_TOKEN, token.get());
        let Some(Ok(mapped)) = mapped.map(RawMessage::new) else {
            return;
        };
        let entries = self.entries.lock();
        let of_caller = entries.values().filter(|entry| entry.caller == Some(caller));
        let open = of_caller.filter(|entry| entry.is_at_server());
        let mut open = open.filter_map(|entry| entry.call.progress.as_ref());
        match open.next() {
            // Bounded; what does not fit is dropped, as progress may be.
            Some(progress) => drop(progress.sender.try_send(mapped)),
            None => self.deferred.keep(caller, mapped),
        }
    }

    /// Forwards a notification that arrived on the call's own stream.
    pub fn forward(&self, id: u64, message: &Message<'_>) -> Result<(), UndeliveredReason> {
        let entries = self.entries.lock();
        let entry = entries.get(&id).ok_or(UndeliveredReason::NoCall)?;
        let progress = entry.call.progress.as_ref();
        progress.map_or(Ok(()), |progress| progress.pass(message))
    }

    /// Forwards a notification that does not name its call.
    pub fn forward_to_caller(&self, message: &Message<'_>) -> Result<(), UndeliveredReason> {
        let entries = self.entries.lock();
        let caller = match self.only_caller(&entries) {
            // While a call of Troupe itself is in flight, the notification may be about that call.
            Err(UndeliveredReason::NoCall) if entries.values().all(CallEntry::is_of_caller) => {
                let caller = self.deferred.only_caller()?;
                self.deferred.keep(caller, RawMessage::from(message));
                return Ok(());
            }
            caller => caller?,
        };
        let mut passed = Ok(());
        for entry in entries.values().filter(|entry| entry.caller == caller) {
            if let Some(progress) = entry.call.progress.as_ref()
                && entry.is_at_server()
            {
                passed = progress.pass(message);
                if passed.is_ok() {
                    break;
                }
            }
        }
        passed
    }

    /// Forwards a server's question to the client of this call or, without a call, to the only caller that it may
    /// belong to. Returns the question if there is no such client.
    ///
    /// `roots` are answered only on a call's own stream or over a connection that belongs to one client: otherwise
    /// the server would use them for all clients.
    pub fn ask(self: &Arc<Self>, call: Option<u64>, mut question: ServerQuestion) -> QuestionDelivery {
        let is_for_roots = question.method == method::ROOTS_LIST;
        if call.is_none() && !is_for_roots {
            let caller = self.only_caller(&self.entries.lock());
            return match caller {
                Ok(caller) => self.ask_caller(caller, None, question),
                Err(reason) => Err((question, reason)),
            };
        }
        if is_for_roots && call.is_none() && self.roots.is_none() {
            let entries = self.entries.lock();
            let at_server = entries.values().filter(|entry| entry.is_at_server());
            let mut clients = at_server.filter_map(|entry| entry.call.questions.as_ref());
            if clients.any(|client| client.admits(&question)) {
                return Err((question, UndeliveredReason::RootsOfOneClient));
            }
        }
        let mut clients: Vec<(u64, QuestionsTo)> = {
            let entries = self.entries.lock();
            let may_have_them = call.is_some() || self.roots.is_some();
            let of_call = entries
                .iter()
                .filter(|(id, _)| may_have_them && call.is_none_or(|call| call == **id));
            of_call
                .filter_map(|(id, entry)| Some((*id, entry.call.questions.clone()?)))
                .collect()
        };
        clients.retain(|(_, client)| client.admits(&question));
        if is_for_roots && let Some(roots) = self.roots.as_ref() {
            // The caller of a long call may have left.
            clients.retain(|(_, client)| !client.has_left());
            if clients.is_empty() {
                roots.asked_in_vain()
            } else {
                question.asks_for(roots.asked())
            }
        }
        clients.truncate(1);
        QuestionsTo::put_to_first(&clients, question)
            .map_err(|question| (question, UndeliveredReason::Unsupported))
    }

    /// Sends a question to a caller through one of its calls, preferably through `first`. The question may belong to
    /// any of them: if that call ends before the client has answered, another call is used.
    pub fn ask_caller(
        self: &Arc<Self>,
        caller: Option<CallerId>,
        first: Option<u64>,
        mut question: ServerQuestion,
    ) -> QuestionDelivery {
        let mut clients: Vec<(u64, QuestionsTo)> = {
            let entries = self.entries.lock();
            let of_caller = entries
                .iter()
                .filter(|(_, entry)| entry.caller == caller && entry.is_at_server());
            let clients = of_caller.filter_map(|(id, entry)| Some((*id, entry.call.questions.clone()?)));
            clients.filter(|(_, client)| client.admits(&question)).collect()
        };
        // A client that answers by repeating its call can answer only the questions of that call, so each question
        // uses another call.
        clients.sort_by_cached_key(|(id, client)| (Some(*id) != first, client.put_through(), *id));
        question.may_belong_to_calls_of(self, caller);
        let reason = if self.has_one_process.load(Ordering::Relaxed) {
            UndeliveredReason::UnsupportedByThisCaller
        } else {
            UndeliveredReason::Unsupported
        };
        QuestionsTo::put_to_first(&clients, question).map_err(|question| (question, reason))
    }

    /// Whether the client of this call can be asked for its roots.
    pub fn can_ask_for_roots(&self, id: u64) -> bool {
        let entries = self.entries.lock();
        let client = entries.get(&id).and_then(|entry| entry.call.questions.as_ref());
        client.is_some_and(|client| !client.has_left() && client.profile().admits(method::ROOTS_LIST, None))
    }

    /// The start of a call, and whether the server has worked for no other caller since.
    pub fn began_alone(&self, id: u64) -> Option<(Instant, bool)> {
        let entries = self.entries.lock();
        let call = entries.get(&id)?;
        let mut all = entries.values().filter(|entry| entry.is_of_caller());
        let is_alone = all.all(|other| other.caller == call.caller)
            && self.abandoned.lock().are_all_of(call)
            && !self.deferred.has_other_ended(call.caller, call.began);
        Some((call.began, is_alone))
    }

    /// The caller of all calls that the server is processing, if it is the same for all.
    fn only_caller(&self, entries: &FastMap<u64, CallEntry>) -> Result<Option<CallerId>, UndeliveredReason> {
        let mut calls = entries.values().filter(|entry| entry.is_at_server());
        let call = calls.next().ok_or(UndeliveredReason::NoCall)?;
        let is_only =
            calls.all(|other| other.caller == call.caller) && self.abandoned.lock().are_all_of(call);
        is_only
            .then_some(call.caller)
            .ok_or(UndeliveredReason::SeveralCallers)
    }
}
