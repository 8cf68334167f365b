//! State that the parts of one connection share: its calls, the log and the channel to the connection's actor.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use troupe_protocol::failure::Failure;
use troupe_protocol::jsonrpc::{Kind, Message, ParseError, RawReply};
use troupe_protocol::mcp::{Era, ListKind, Profile, method};
use troupe_protocol::upstream::LogSource;

use super::answer_id;
use super::answer_id::END_BYTES;
use super::credentials::deliver_masked;
use super::flood::{NOTIFICATIONS_PER_SECOND_MAX, NotificationLimiter, RateDecision};
use super::forbidden::ForbiddenRequests;
use super::incoming::{IncomingAction, decide};
use super::suspension::Suspensions;
use crate::upstream::failure::TransportFailure;
use crate::upstream::in_flight::questions::{AnswerTo, ServerQuestion};
use crate::upstream::in_flight::{CallTable, UndeliveredReason};
use troupe_protocol::mcp::frame::Dialect;
use troupe_server_log::LogRing;

/// A notice for the connection's actor.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ConnectionNotice {
    ListChanged(&'static [ListKind]),
    /// A resource has changed.
    ResourceUpdated(String),
    /// The server has lost the session with its subscriptions. There is a new session.
    SessionRenewed,
    /// A question of the server is waiting until only one client is possible.
    QuestionHeld,
    /// A question for roots is waiting for the first request.
    RootsHeld,
    /// The server has asked for roots, and got none.
    RootsRefused,
    /// The connection was lost.
    Gone {
        connection: u64,
        reason: Box<Failure>,
    },
}

/// Receives notices. Must not block.
pub(crate) type OnNotice = Arc<dyn Fn(ConnectionNotice) + Send + Sync>;

/// The shared state of one connection.
pub(in crate::upstream) struct ConnectionContext {
    /// The id of this connection among all connections of the node.
    pub connection: u64,
    /// Tells this connection from those of other nodes, and from those before a restart.
    pub random_id: String,
    pub calls: Arc<CallTable>,
    pub log: Arc<LogRing>,
    /// The capabilities of the clients that use the connection.
    pub profile: Profile,
    /// The protocol generation of this connection, after the handshake.
    pub era: OnceLock<Era>,
    /// Notified when a caller no longer waits for a process.
    pub abandoned: Notify,
    /// Set by each response and each report of progress.
    pub has_responded: AtomicBool,
    /// Whether Troupe has ended the process for its silence.
    pub is_hung: AtomicBool,
    /// Whether the server has got data of a caller.
    pub has_had_calls: AtomicBool,
    pub suspensions: Mutex<Suspensions>,
    forbidden: ForbiddenRequests,
    on_notice: OnNotice,
    flood: NotificationLimiter,
    made: Instant,
    /// The minute of the last log line about notifications that were not delivered.
    last_note_minute: AtomicU64,
    /// Whether a dropped notification announced a changed list.
    has_missed_lists: AtomicBool,
    /// Subscriptions that wait for the server's acknowledgement, by request id.
    acknowledgements: Mutex<HashMap<u64, oneshot::Sender<Vec<String>>>>,
    gone: CancellationToken,
    /// Set when the connection ends.
    reason: OnceLock<Box<Failure>>,
    /// Whether the connection is being closed intentionally: its end is then not reported.
    is_closing: AtomicBool,
}

impl ConnectionContext {
    pub fn new(calls: Arc<CallTable>, log: Arc<LogRing>, on_notice: OnNotice, profile: Profile) -> Arc<Self> {
        static NEXT: AtomicU64 = AtomicU64::new(1);
        let connection = NEXT.fetch_add(1, Ordering::Relaxed);
        Arc::new(Self {
            connection,
            random_id: format!("{:032x}", fastrand::u128(..)),
            calls,
            log,
            profile,
            era: OnceLock::new(),
            abandoned: Notify::new(),
            has_had_calls: AtomicBool::new(false),
            has_responded: AtomicBool::new(false),
            is_hung: AtomicBool::new(false),
            suspensions: Mutex::default(),
            forbidden: ForbiddenRequests::default(),
            on_notice,
            flood: NotificationLimiter::default(),
            made: Instant::now(),
            last_note_minute: AtomicU64::new(0),
            has_missed_lists: AtomicBool::new(false),
            acknowledgements: Mutex::default(),
            gone: CancellationToken::new(),
            reason: OnceLock::new(),
            is_closing: AtomicBool::new(false),
        })
    }

    /// Completes a call, unless its caller has cancelled it. A returned line must be sent to the server.
    pub fn received_reply(&self, id: u64, reply: RawReply) -> Option<String> {
        self.tell_missed_lists();
        self.has_responded.store(true, Ordering::Relaxed);
        self.calls.complete(id, Ok(reply));
        let ended = self.forbidden.answered(&self.calls, self.connection);
        ended.map(cancelled)
    }

    /// Handles a message that arrived on the stream of a call (over HTTP) or on the shared channel. A returned line
    /// must be sent to the server; `answer_to` sends a later answer.
    pub fn received(
        &self,
        message: &Message<'_>,
        call: Option<u64>,
        answer_to: impl FnOnce() -> AnswerTo,
    ) -> Option<String> {
        if message.kind == Kind::Notification && self.drops_of_flood(message) {
            return None;
        }
        self.tell_missed_lists();
        match decide(message) {
            IncomingAction::Response(id) => return self.received_reply(id, reply_of(message)?),
            IncomingAction::Progress(id) => {
                self.has_responded.store(true, Ordering::Relaxed);
                self.progress(id, message);
            }
            IncomingAction::Answer(line) => return Some(line),
            // Some servers request roots when they start. They receive an empty list.
            IncomingAction::Question
                if self.era.get() == Some(&Era::Modern) && message.method() != method::ROOTS_LIST =>
            {
                let method = message.method();
                self.log.note(&format!(
                    "the server sent the request {method}, which protocol version 2026-07-28 does not allow"
                ));
                let ended = self.forbidden.received(method, &self.calls, self.connection);
                if let Some(question) = ServerQuestion::read(message, answer_to()) {
                    question.refuse();
                }
                return ended.map(cancelled);
            }
            IncomingAction::Question => {
                if let Some(question) = ServerQuestion::read(message, answer_to()) {
                    self.asked(call, question);
                }
            }
            IncomingAction::ListChanged(kinds) => self.notice(ConnectionNotice::ListChanged(kinds)),
            IncomingAction::ResourceUpdated(uri) => self.notice(ConnectionNotice::ResourceUpdated(uri)),
            IncomingAction::Log { level, text } => {
                self.log.push(LogSource::Message, level, &text);
                self.forward(call, message);
            }
            IncomingAction::Acknowledged { id, resources } => {
                if let Some(waiting) = self.acknowledgements.lock().remove(&id) {
                    // The subscriber may have given up meanwhile.
                    let _ = waiting.send(resources);
                }
            }
            IncomingAction::Other => self.forward(call, message),
            IncomingAction::SubscriptionEnded(_) | IncomingAction::Ignored => {}
        }
        None
    }

    /// Forwards a question to its client. If several clients are possible, the question waits until their other calls
    /// have ended.
    fn asked(&self, call: Option<u64>, mut question: ServerQuestion) {
        if call.is_none() && question.method == method::ROOTS_LIST {
            match self.calls.hold_early_roots(self.connection, question) {
                Some(returned) => question = returned,
                None => return self.notice(ConnectionNotice::RootsHeld),
            }
        }
        let (question, reason) = match self.calls.ask(call, question) {
            Ok(()) => return,
            Err((question, UndeliveredReason::SeveralCallers)) => match self.calls.hold(question) {
                Ok(()) => return self.notice(ConnectionNotice::QuestionHeld),
                Err(question) => (question, UndeliveredReason::SeveralCallers),
            },
            Err(refused) => refused,
        };
        if question.method == method::ROOTS_LIST {
            self.notice(ConnectionNotice::RootsRefused);
        } else {
            self.log.note(&format!(
                "the server's request {} was refused, because no client can answer the request",
                question.method
            ));
        }
        question.refuse_because(reason, Some(self.calls.server()));
    }

    /// Forwards the progress of a call to its caller.
    pub fn progress(&self, call: u64, message: &Message<'_>) {
        deliver_masked(&self.log, message, |message| self.calls.progress(call, message));
    }

    /// Forwards a notification to its caller. If that is not possible, the log states the reason.
    pub fn forward(&self, call: Option<u64>, message: &Message<'_>) {
        let forwarded = deliver_masked(&self.log, message, |message| match call {
            Some(call) => self.calls.forward(call, message),
            None => self.calls.forward_to_caller(message),
        });
        let reason = match forwarded.unwrap_or(Ok(())) {
            Err(UndeliveredReason::SlowCaller) => "the client reads too slowly",
            Err(UndeliveredReason::SeveralCallers) => {
                "several clients use this process, and the messages do not name their call. To \
                 give each client its own process, use --sharing per_session"
            }
            Ok(()) | Err(_) => return,
        };
        if self.is_first_this_minute() {
            self.log
                .note(&format!("log messages are not passed on to clients: {reason}"));
        }
    }

    fn is_first_this_minute(&self) -> bool {
        let minute = self.made.elapsed().as_secs() / 60 + 1;
        self.last_note_minute.swap(minute, Ordering::Relaxed) != minute
    }

    /// Ends a call whose response cannot be parsed. Other text is ordinary output.
    pub fn unreadable(&self, text: &[u8], error: &ParseError) {
        let text = text.trim_ascii();
        // An incomplete response is reported as the end of the connection.
        let is_whole = text.starts_with(b"{") && text.ends_with(b"}");
        let is_message = |end: &[u8]| end.windows(9).any(|part| part == b"\"jsonrpc\"");
        let begin = &text[..text.len().min(END_BYTES)];
        let end = &text[text.len().saturating_sub(END_BYTES)..];
        if !is_whole || !(is_message(begin) || is_message(end)) {
            return;
        }
        if let Some(id) = answer_id::find(text) {
            let failure = TransportFailure::invalid_response(error);
            // The caller may have stopped waiting.
            self.calls.complete(id, Err(failure));
        }
    }

    /// Whether a notification is dropped because the server exceeds the rate limit. Changed lists are remembered.
    fn drops_of_flood(&self, message: &Message<'_>) -> bool {
        let passage = self.flood.count();
        if passage == RateDecision::Passes {
            return false;
        }
        if passage == RateDecision::Drops {
            let note = format!(
                "the server sends more than {NOTIFICATIONS_PER_SECOND_MAX} notifications per second; \
                 Troupe drops the excess"
            );
            self.log.note(&note);
        }
        match decide(message) {
            IncomingAction::Acknowledged { .. } => false,
            IncomingAction::ListChanged(_) => {
                self.has_missed_lists.store(true, Ordering::Release);
                true
            }
            _ => true,
        }
    }

    /// Reports all lists as changed when the server is below the rate limit again.
    fn tell_missed_lists(&self) {
        if self.has_missed_lists.load(Ordering::Relaxed)
            && !self.flood.is_on()
            && self.has_missed_lists.swap(false, Ordering::AcqRel)
        {
            use ListKind::{Prompts, ResourceTemplates, Resources, Tools};
            self.notice(ConnectionNotice::ListChanged(&[
                Tools,
                Resources,
                ResourceTemplates,
                Prompts,
            ]));
        }
    }

    /// Resolves with the resources that the server accepts in response to `subscriptions/listen` with this id.
    pub fn acknowledgement(&self, id: u64) -> oneshot::Receiver<Vec<String>> {
        let (sender, receiver) = oneshot::channel();
        let mut waiting = self.acknowledgements.lock();
        waiting.retain(|_, sender| !sender.is_closed());
        waiting.insert(id, sender);
        receiver
    }

    pub fn notice(&self, notice: ConnectionNotice) {
        (self.on_notice)(notice);
    }

    /// Marks the connection as lost and ends its calls. Only the first reason is stored.
    pub fn lost(&self, reason: impl Into<Box<Failure>>) {
        let reason = Box::new(reason.into().map_server_text(|text| self.log.clean(&text)));
        if self.reason.set(reason.clone()).is_err() {
            return;
        }
        self.log.begin_phase(&format!("connection ended: {reason}"));
        self.gone.cancel();
        self.calls.connection_lost(self.connection, &reason);
        if !self.is_closing.load(Ordering::Acquire) {
            let connection = self.connection;
            self.notice(ConnectionNotice::Gone { connection, reason });
        }
    }

    /// Ends a dormant connection, so that its actor starts the process.
    pub fn wake(&self) {
        let connection = self.connection;
        let reason: Box<Failure> = "the process is starting".into();
        if self.reason.set(reason.clone()).is_ok() {
            self.gone.cancel();
            self.notice(ConnectionNotice::Gone { connection, reason });
        }
    }

    /// Marks the connection as being closed intentionally, so that its end is not reported.
    pub fn closing(&self) {
        self.is_closing.store(true, Ordering::Release);
    }

    /// Why the connection ended.
    pub fn reason(&self) -> Box<Failure> {
        self.reason
            .get()
            .cloned()
            .unwrap_or_else(|| "the connection was closed".into())
    }

    /// Waits until the connection has ended and its reason is known.
    pub async fn ended(&self) {
        self.gone.cancelled().await;
    }

    /// Whether the connection has ended. Each call reads this several times, so it takes no lock.
    pub fn is_gone(&self) -> bool {
        self.reason.get().is_some()
    }
}

/// The line that cancels a call at a server of 2026-07-28.
fn cancelled(call: u64) -> String {
    Dialect::MODERN.cancelled(
        call,
        "the server sent a request that protocol version 2026-07-28 does not allow",
    )
}

/// The reply in a response; `None` for other messages.
pub(in crate::upstream) fn reply_of(message: &Message<'_>) -> Option<RawReply> {
    let result = message.result.map(|result| RawReply::Result(result.to_owned()));
    result.or_else(|| message.error.map(|error| RawReply::Error(error.to_owned())))
}
