//! Requests that a session-based server sends to its client during a call, such as `elicitation/create`.
//!
//! Troupe forwards them to the client whose call the server works on; `attribution.rs` identifies the client.

use std::fmt;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use serde_json::value::RawValue;
use tokio::sync::mpsc;
use tokio::time::Instant;
use troupe_policy::guards::TextMask;
use troupe_protocol::jsonrpc::{self, Message, RawReply, edit, string_of};
use troupe_protocol::mcp::{Profile, method};
use troupe_protocol::server::ServerName;

use super::{CallTable, CallerId, UndeliveredReason, roots};

/// Capacity of the queue of questions for the client of one call; further questions are rejected.
const QUESTIONS_WAITING_MAX: usize = 16;

/// The receiver of the questions of one call.
#[derive(Debug, Clone)]
pub struct QuestionsTo {
    /// What the client can answer; other questions are not forwarded.
    profile: Profile,
    sender: mpsc::Sender<ServerQuestion>,
    /// Takes the questions of a long call whose first caller has left.
    later: Option<mpsc::Sender<ServerQuestion>>,
    open: Arc<OpenQuestions>,
    screen: Option<Arc<TextMask>>,
}

/// The questions that may belong to a call and have no answer yet.
#[derive(Debug, Default)]
struct OpenQuestions {
    count: AtomicUsize,
    /// The number of them that the client received through this call.
    put_through: AtomicUsize,
    /// The time of the last answer.
    answered_at: Mutex<Option<Instant>>,
}

impl QuestionsTo {
    /// For a client with these capabilities; also returns the receiver of its questions.
    pub fn channel(profile: Profile) -> (Self, mpsc::Receiver<ServerQuestion>) {
        let (sender, questions) = mpsc::channel(QUESTIONS_WAITING_MAX);
        let open = Arc::default();
        let to = Self {
            profile,
            sender,
            later: None,
            open,
            screen: None,
        };
        (to, questions)
    }

    /// The same receiver, for questions without the data that guards hide.
    pub(in crate::upstream) fn through(self, screen: TextMask) -> Self {
        let screen = Some(Arc::new(screen));
        Self { screen, ..self }
    }

    /// The same receiver, for a client that is not asked for its roots.
    pub(in crate::upstream) fn without_roots(self) -> Self {
        let profile = self.profile.without_roots();
        Self { profile, ..self }
    }

    /// Returns the receiver of the questions that arrive after the client has left.
    pub(in crate::upstream) fn keep_for_later(&mut self) -> mpsc::Receiver<ServerQuestion> {
        let (later, questions) = mpsc::channel(QUESTIONS_WAITING_MAX);
        self.later = Some(later);
        questions
    }

    /// What the client can answer.
    pub fn profile(&self) -> Profile {
        self.profile
    }

    /// Whether the client supports this question.
    pub(in crate::upstream) fn admits(&self, question: &ServerQuestion) -> bool {
        self.profile.admits(&question.method, question.params.as_deref())
    }

    pub(in crate::upstream) fn has_left(&self) -> bool {
        self.sender.is_closed()
    }

    /// Whether the server waits for an answer, and therefore does not work.
    pub(in crate::upstream) fn has_open(&self) -> bool {
        self.open.count.load(Ordering::Relaxed) > 0
    }

    /// The number of questions that the client received through this call and has not answered.
    pub(in crate::upstream) fn put_through(&self) -> usize {
        self.open.put_through.load(Ordering::Relaxed)
    }

    /// The end of the server's last wait for an answer; `None` if it has asked nothing.
    pub(in crate::upstream) fn waited_until(&self, now: Instant) -> Option<Instant> {
        if self.has_open() {
            return Some(now);
        }
        *self.open.answered_at.lock()
    }

    /// Sends a question to a client through the first of its calls that accepts it, but never twice through the same
    /// call. The question may belong to each of these calls, so all of them wait for the answer. Returns the question
    /// if no call accepts it, and no long call keeps it for a later caller.
    pub(in crate::upstream) fn put_to_first(
        calls: &[(u64, Self)],
        mut question: ServerQuestion,
    ) -> Result<(), ServerQuestion> {
        question.routing.waiting = calls
            .iter()
            .map(|(_, call)| WaitingCall::new(&call.open))
            .collect();
        for (id, call) in calls {
            if question.routing.put_through.contains(id) {
                continue;
            }
            question.routing.put_through.push(*id);
            question.routing.through = Some(PutThrough::new(&call.open));
            if let Some((screen, params)) = call.screen.as_ref().zip(question.params.as_mut())
                && let Some(masked) = screen.params(params)
            {
                *params = masked;
            }
            match call.sender.try_send(question) {
                Ok(()) => return Ok(()),
                Err(refused) => question = refused.into_inner(),
            }
        }
        for (_, call) in calls {
            // Another client has other roots.
            if let Some(later) = &call.later
                && call.sender.is_closed()
                && question.method != method::ROOTS_LIST
            {
                question.routing.through = Some(PutThrough::new(&call.open));
                match later.try_send(question) {
                    Ok(()) => return Ok(()),
                    Err(refused) => question = refused.into_inner(),
                }
            }
        }
        question.routing.waiting.clear();
        question.routing.through = None;
        Err(question)
    }
}

/// A call that waits for the answer to a question.
struct WaitingCall(Arc<OpenQuestions>);

impl WaitingCall {
    fn new(open: &Arc<OpenQuestions>) -> Self {
        open.count.fetch_add(1, Ordering::Relaxed);
        Self(Arc::clone(open))
    }
}

impl Drop for WaitingCall {
    fn drop(&mut self) {
        *self.0.answered_at.lock() = Some(Instant::now());
        self.0.count.fetch_sub(1, Ordering::Relaxed);
    }
}

/// A question that the client received through a call.
struct PutThrough(Arc<OpenQuestions>);

impl PutThrough {
    fn new(open: &Arc<OpenQuestions>) -> Self {
        open.put_through.fetch_add(1, Ordering::Relaxed);
        Self(Arc::clone(open))
    }
}

impl Drop for PutThrough {
    fn drop(&mut self) {
        self.0.put_through.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Sends the line that answers a question to its server.
pub(in crate::upstream) type AnswerTo = Box<dyn FnOnce(String) + Send>;

/// A request of a session-based server to its client. A question that is dropped without an answer goes to the client
/// through another of its calls, or is answered with an error.
pub struct ServerQuestion {
    pub method: String,
    /// Its parameters, as the server wrote them.
    pub params: Option<Box<RawValue>>,
    /// The id that the server gave it.
    id: Box<RawValue>,
    answer_to: Option<AnswerTo>,
    roots: Option<roots::RootsRequest>,
    routing: Box<QuestionRouting>,
}

/// The way of a question to its client.
#[derive(Default)]
struct QuestionRouting {
    /// The calls that wait for the answer.
    waiting: Vec<WaitingCall>,
    /// The calls through which the client received it.
    put_through: Vec<u64>,
    /// The last of them.
    through: Option<PutThrough>,
    /// The callers whose calls it may belong to, if it does not name its call.
    may_belong_to: Option<(Weak<CallTable>, Option<CallerId>)>,
}

impl ServerQuestion {
    /// Creates a question from a server's request; `None` if the message is not a request.
    pub(in crate::upstream) fn read(message: &Message<'_>, answer_to: AnswerTo) -> Option<Self> {
        let method = message.is_request().then(|| message.method().to_owned())?;
        let params = message.params.map(RawValue::to_owned);
        Some(Self::from_afar(method, params, message.id?.to_owned(), answer_to))
    }

    /// A question that another node received.
    pub(in crate::upstream) fn from_afar(
        method: String,
        params: Option<Box<RawValue>>,
        id: Box<RawValue>,
        answer_to: AnswerTo,
    ) -> Self {
        Self {
            method,
            params,
            id,
            answer_to: Some(answer_to),
            roots: None,
            routing: Box::default(),
        }
    }

    /// The question is for the roots of the only client, which the answer contains.
    pub(in crate::upstream) fn asks_for(&mut self, roots: roots::RootsRequest) {
        self.roots = Some(roots);
    }

    /// The question does not name its call, which is one of this caller's.
    pub(in crate::upstream) fn may_belong_to_calls_of(
        &mut self,
        calls: &Arc<CallTable>,
        caller: Option<CallerId>,
    ) {
        self.routing.may_belong_to = Some((Arc::downgrade(calls), caller));
    }

    /// Whether it may belong to another call than the one through which the client received it.
    pub fn may_belong_to_others(&self) -> bool {
        self.routing.waiting.len() > 1
    }

    /// The id that the server gave it.
    pub(in crate::upstream) fn id(&self) -> &RawValue {
        &self.id
    }

    /// Answers it with the whole line, as the client's node created it.
    pub(in crate::upstream) fn answer_with_line(mut self, line: String) {
        self.send(line);
    }

    /// Writes it as a member of `inputRequests` (2026-07-28, basic/patterns/mrtr).
    pub fn push_to(&self, out: &mut String) {
        out.push_str("{\"method\":");
        edit::push_string(out, &self.method);
        if let Some(params) = &self.params {
            out.push_str(",\"params\":");
            out.push_str(params.get());
        }
        out.push('}');
    }

    /// The id that the server gave it, as text. It is unique among the open questions of a connection.
    pub fn key(&self) -> String {
        match string_of(&self.id) {
            // `1` and `"1"` are different ids.
            Some(text) if text.parse::<f64>().is_err() => text.into_owned(),
            _ => self.id.get().to_owned(),
        }
    }

    /// Forwards the client's answer.
    pub fn answer(mut self, reply: &RawReply) {
        let line = reply.to_response(&self.id);
        self.send(line);
    }

    /// The client does not support it.
    pub fn refuse(self) {
        self.refuse_because(UndeliveredReason::Unsupported, None);
    }

    /// Answers with an error, because no client can be asked for this reason.
    pub(in crate::upstream) fn refuse_because(
        mut self,
        reason: UndeliveredReason,
        server: Option<&ServerName>,
    ) {
        let method = &self.method;
        let name = server.map_or("NAME", |server| server.as_str());
        let line = match reason {
            UndeliveredReason::RootsOfOneClient => self.refused(&format!(
                "several clients share this process or connection, so it gets no client's roots. To give each \
                 client its own, run `troupe server set {name} --sharing per_session`"
            )),
            _ if method == method::ROOTS_LIST => edit::response(self.id.get(), "result", r#"{"roots":[]}"#),
            UndeliveredReason::Unsupported => self.error(
                jsonrpc::code::METHOD_NOT_FOUND,
                &format!("method not found: this client does not support {method}"),
            ),
            UndeliveredReason::UnsupportedByThisCaller => self.error(
                jsonrpc::code::METHOD_NOT_FOUND,
                &format!(
                    "method not found: this client does not support {method}. To tell the server what each client \
                     supports, run `troupe server set {name} --generation modern` if it has MCP 2026-07-28, or else \
                     `troupe server set {name} --process-per-capabilities`"
                ),
            ),
            UndeliveredReason::NoCall => self.refused("no client has a running call"),
            UndeliveredReason::SlowCaller => self.refused("too many requests are waiting for the client"),
            UndeliveredReason::SeveralCallers => self.refused(&format!(
                    "several clients have running calls, and the request does not name its call. To give \
                     each window or MCP session its own process, run `troupe server set {name} --sharing per_session`; for one per user, \
                     `--sharing per_principal`. With `--generation modern`, a server of MCP 2026-07-28 names the call"
                )),
        };
        self.send(line);
    }

    fn refused(&self, reason: &str) -> String {
        self.error(
            jsonrpc::code::INTERNAL_ERROR,
            &format!("{} refused: {reason}", self.method),
        )
    }

    /// It was forwarded and has no answer.
    pub fn fail(mut self, reason: &str) {
        let line = self.error(jsonrpc::code::INTERNAL_ERROR, reason);
        self.send(line);
    }

    fn error(&self, code: i64, words: &str) -> String {
        edit::error_response(Some(&self.id), code, words, None)
    }

    fn send(&mut self, line: String) {
        if let Some(answer_to) = self.answer_to.take() {
            answer_to(line);
        }
    }
}

impl Drop for ServerQuestion {
    fn drop(&mut self) {
        let Some(answer_to) = self.answer_to.take() else {
            return;
        };
        let params = self.params.take();
        let mut again = Self::from_afar(
            std::mem::take(&mut self.method),
            params,
            self.id.clone(),
            answer_to,
        );
        again.routing.put_through = std::mem::take(&mut self.routing.put_through);
        let may_belong_to = self.routing.may_belong_to.take();
        let others = may_belong_to.and_then(|(calls, caller)| Some((calls.upgrade()?, caller)));
        let unanswered = match others {
            // The call through which the client received it has ended; the question may belong to another call.
            Some((calls, caller)) => calls
                .ask_caller(caller, None, again)
                .err()
                .map(|(question, _)| question),
            None => Some(again),
        };
        if let Some(question) = unanswered {
            question.fail("the client disconnected without responding");
        }
    }
}

impl fmt::Debug for ServerQuestion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Question({} {})", self.method, self.id)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::upstream::testkit::question;

    #[test]
    fn ids_that_differ_only_in_their_type_have_keys_of_their_own() {
        let key_of = |id: &str| {
            let text = format!(r#"{{"jsonrpc":"2.0","id":{id},"method":"roots/list"}}"#);
            let message = Message::parse_str(&text).unwrap();
            ServerQuestion::read(&message, Box::new(|_| {})).unwrap().key()
        };
        assert_eq!(key_of("1"), "1");
        assert_eq!(key_of(r#""1""#), r#""1""#);
        assert_eq!(key_of(r#""one""#), "one");
    }

    #[test]
    fn every_question_is_answered_exactly_once() {
        let answer_after = |what: fn(ServerQuestion), method: &str| {
            let (question, answered) = question(method);
            what(question);
            answered.lock().take().unwrap()
        };
        let reply = |question: ServerQuestion| {
            let result = RawValue::from_string(r#"{"action":"accept"}"#.to_owned()).unwrap();
            question.answer(&RawReply::Result(result));
        };
        assert_eq!(
            answer_after(reply, "elicitation/create"),
            r#"{"jsonrpc":"2.0","id":"elicitation/create","result":{"action":"accept"}}"#
        );
        let refused = answer_after(ServerQuestion::refuse, "sampling/createMessage");
        assert!(refused.contains("-32601"), "{refused}");
        assert_eq!(
            answer_after(ServerQuestion::refuse, "roots/list"),
            r#"{"jsonrpc":"2.0","id":"roots/list","result":{"roots":[]}}"#
        );
        let dropped = answer_after(drop, "elicitation/create");
        assert!(dropped.contains("-32603"), "{dropped}");
    }

    #[test]
    fn a_response_is_no_question() {
        let message = Message::parse_str(r#"{"jsonrpc":"2.0","id":1,"result":{}}"#).unwrap();
        assert!(ServerQuestion::read(&message, Box::new(|_| {})).is_none());
    }
}
