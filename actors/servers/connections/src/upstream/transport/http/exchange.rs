//! One request over HTTP, in a session if there is one, and its response.

use std::sync::{Arc, OnceLock, Weak};
use std::time::{Duration, SystemTime};

use arc_swap::ArcSwapOption;
use parking_lot::{Mutex, RwLock};
use reqwest::header::HeaderValue;
use reqwest::{Method, StatusCode};
use smallvec::SmallVec;
use tokio::runtime::Handle;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};
use troupe_outbound::http_error::{handshake_rejection, with_status};
use troupe_protocol::failure::Failure;
use troupe_protocol::jsonrpc::{ErrorObject, Kind, Message, ParseError, RawReply};
use troupe_protocol::mcp::{Era, Profile, ProtocolVersion, header, meta, method};
use troupe_protocol::retry::retry_after;
use troupe_runtime::boxed;

use super::addresses::ServerAddress;
use super::answer::BodyKind;
use super::call_stream::{answer_in, result_at, result_span};
use super::http1_pool::SendError;
use super::response::Response;
use super::transport::{Header, HttpTarget};
use super::unknown_session::{SessionVerdict, error_names_unknown_session};
use super::{EncodedRequest, answer, unknown_session};
use crate::upstream::failure::{TransportFailure, connection_failure};
use crate::upstream::in_flight::next_call_id;
use crate::upstream::in_flight::questions::AnswerTo;
use crate::upstream::transport::connection_context::{ConnectionContext, ConnectionNotice};
use troupe_protocol::mcp::frame;
use troupe_protocol::mcp::frame::Dialect;

/// Time for which a 400 response without a reason does not count as an unknown MCP session, after a new session did
/// not help.
const CONFIRMED_FOR: Duration = Duration::from_secs(60);

/// Maximum number of responses in flight to one server; further ones are dropped.
const ANSWERS_MAX: usize = 256;
/// Timeout for sending a response to a server.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// An MCP session that a legacy server opened.
pub(super) struct LegacySession {
    pub id: HeaderValue,
    /// When the server rejected a request with 400 in this new session: such rejections have another cause.
    confirmed_at: OnceLock<Instant>,
}

impl LegacySession {
    pub fn new(id: HeaderValue) -> Self {
        Self {
            id,
            confirmed_at: OnceLock::new(),
        }
    }

    fn is_confirmed(&self) -> bool {
        self.confirmed_at
            .get()
            .is_some_and(|confirmed_at| confirmed_at.elapsed() < CONFIRMED_FOR)
    }
}

/// A response with an error status, read to its end.
struct HttpRejection {
    status: StatusCode,
    body: Vec<u8>,
    wants_login: bool,
    retry_after: Option<Duration>,
}

/// The state that a connection and its streams share.
pub(super) struct HttpLinkState {
    pub target: HttpTarget,
    pub message_bytes_max: usize,
    pub connection_context: Arc<ConnectionContext>,
    pub dialect: RwLock<Dialect>,
    pub session: ArcSwapOption<LegacySession>,
    /// The client capabilities that the server accepted in `initialize`.
    pub announced: Mutex<Profile>,
    /// Held while a session is opened, so that many calls with a lost session open one new session.
    pub renewal: tokio::sync::Mutex<()>,
    pub renewed: tokio::sync::Notify,
    /// Set when the stream for notifications was opened, or could not be.
    pub has_listened: tokio::sync::SetOnce<()>,
    /// Set when the handshake has ended.
    pub is_initialized: tokio::sync::SetOnce<()>,
    /// Responses to the server's requests that are being sent.
    pub answers: Mutex<JoinSet<()>>,
    pub itself: Weak<HttpLinkState>,
}

impl HttpLinkState {
    pub fn version(&self) -> &'static [u8] {
        self.dialect.read().version.as_str().as_bytes()
    }

    pub async fn post(
        &self,
        outgoing: &EncodedRequest<'_>,
        session: Option<&LegacySession>,
    ) -> Result<Response, TransportFailure> {
        self.post_to(None, outgoing, session).await
    }

    /// `None` is the address of the handshake.
    async fn post_to(
        &self,
        at: Option<&Arc<ServerAddress>>,
        outgoing: &EncodedRequest<'_>,
        session: Option<&LegacySession>,
    ) -> Result<Response, TransportFailure> {
        let dialect = *self.dialect.read();
        let is_modern = dialect.era() == Era::Modern;
        let texts = [
            (
                header::METHOD,
                is_modern.then(|| header::encode_value(outgoing.method)),
            ),
            (
                header::NAME,
                if is_modern {
                    outgoing.name.map(header::encode_value)
                } else {
                    None
                },
            ),
            (
                meta::TRACEPARENT,
                outgoing.trace.map(|parent| parent.to_string().into()),
            ),
        ];
        let mut headers = SmallVec::<Header<'_>, 6>::new();
        headers.push(("content-type", b"application/json"));
        headers.push(("accept", b"application/json, text/event-stream"));
        if let Some(session) = session {
            headers.push((header::SESSION_ID, session.id.as_bytes()));
        }
        if outgoing.method != method::INITIALIZE {
            headers.push((header::PROTOCOL_VERSION, dialect.version.as_str().as_bytes()));
        }
        for (name, text) in &texts {
            if let Some(text) = text {
                headers.push((name, text.as_bytes()));
            }
        }
        if is_modern && let Some(mirrored) = outgoing.mirrored {
            headers.extend(
                mirrored
                    .iter()
                    .map(|(name, value)| (name.as_str(), value.as_bytes())),
            );
        }
        let send = || {
            self.target
                .send_to(at, outgoing.caller, Method::POST, &headers, &outgoing.line)
        };
        let sent = match send().await {
            // A server may close a kept connection at any time, and the handshake can be repeated safely.
            Err(SendError::Broken(_))
                if matches!(outgoing.method, method::INITIALIZE | method::INITIALIZED) =>
            {
                boxed(send).await
            }
            sent => sent,
        };
        sent.map_err(|failed| match failed {
            SendError::Broken(words) => TransportFailure::Lost(connection_failure(words)),
            // Another address may take the call.
            SendError::NotConnected(words) if at.is_some() => {
                TransportFailure::NotSent(connection_failure(words))
            }
            SendError::NotConnected(words) => {
                // The connection's actor reconnects, and this request can wait for the new connection.
                let reason = connection_failure(words);
                self.connection_context.lost(reason.clone());
                TransportFailure::NotSent(reason)
            }
        })
    }

    pub async fn call(&self, outgoing: &EncodedRequest<'_>) -> Result<RawReply, TransportFailure> {
        let Some(addresses) = self.target.addresses.as_ref().filter(|all| all.are_in_use()) else {
            return self.call_at(None, outgoing).await;
        };
        // Other requests may refer to earlier ones, as the pages of a list do.
        let may_spread = matches!(
            outgoing.method,
            method::TOOLS_CALL | method::RESOURCES_READ | method::PROMPTS_GET
        );
        boxed(|| addresses.call(may_spread, move |at| self.call_at(at, outgoing))).await
    }

    async fn call_at(
        &self,
        at: Option<Arc<ServerAddress>>,
        outgoing: &EncodedRequest<'_>,
    ) -> Result<RawReply, TransportFailure> {
        let session = self.session.load_full();
        let response = self.post_to(at.as_ref(), outgoing, session.as_deref()).await?;
        if self.may_lack_scopes(&response) {
            return boxed(|| self.call_with_more_scopes(outgoing, response, session.as_deref())).await;
        }
        if !response.status().is_success() && self.dialect.read().era() == Era::Legacy {
            return boxed(|| self.call_rejected(outgoing, response, session)).await;
        }
        match self.read_answer(outgoing, response).await {
            Err(TransportFailure::Refused { status: 404, .. }) if session.is_some() => {
                boxed(|| self.call_in_new_session(outgoing, session)).await
            }
            Ok(RawReply::Error(error)) if error_names_unknown_session(&error) => {
                boxed(|| self.call_in_doubt(outgoing, RawReply::Error(error), session)).await
            }
            answered => answered,
        }
    }

    /// Repeats a call in a new MCP session if its error, sent with status 200, seems to reject the old one. The error
    /// may also be about sessions of the server's tools: if a new MCP session changes nothing, the next error is
    /// returned.
    async fn call_in_doubt(
        &self,
        outgoing: &EncodedRequest<'_>,
        rejected: RawReply,
        session: Option<Arc<LegacySession>>,
    ) -> Result<RawReply, TransportFailure> {
        if session.as_deref().is_none_or(LegacySession::is_confirmed)
            || self.renew(session.as_ref()).await.is_err()
        {
            return Ok(rejected);
        }
        let answered = self.repeat(outgoing).await?;
        if let (RawReply::Error(error), Some(session)) = (&answered, self.session.load_full())
            && error_names_unknown_session(error)
        {
            // Another call may have noted it already.
            let _ = session.confirmed_at.set(Instant::now());
        }
        Ok(answered)
    }

    /// Handles the rejection of a call by a legacy server.
    async fn call_rejected(
        &self,
        outgoing: &EncodedRequest<'_>,
        response: Response,
        session: Option<Arc<LegacySession>>,
    ) -> Result<RawReply, TransportFailure> {
        let rejection = self.rejection(response).await?;
        let verdict = rejection.verdict(session.as_deref(), Some(outgoing.id));
        if self.has_new_session(verdict, session.as_ref()).await? {
            self.repeat(outgoing).await
        } else {
            self.judge_rejection(&rejection)
        }
    }

    /// Repeats a call in a new MCP session. The server did not know the old one, so it has not processed the call.
    async fn call_in_new_session(
        &self,
        outgoing: &EncodedRequest<'_>,
        session: Option<Arc<LegacySession>>,
    ) -> Result<RawReply, TransportFailure> {
        self.renew(session.as_ref()).await?;
        self.repeat(outgoing).await
    }

    async fn repeat(&self, outgoing: &EncodedRequest<'_>) -> Result<RawReply, TransportFailure> {
        let session = self.session.load_full();
        let response = self.post(outgoing, session.as_deref()).await?;
        if response.status().is_success() {
            return self.read_answer(outgoing, response).await;
        }
        let rejection = self.rejection(response).await?;
        if let Some(session) = &session
            && rejection.verdict(Some(session), Some(outgoing.id)) == SessionVerdict::PerhapsUnknown
        {
            // Another call may have noted it already.
            let _ = session.confirmed_at.set(Instant::now());
        }
        self.judge_rejection(&rejection)
    }

    /// Replaces an MCP session that the server rejected. Returns whether there is a new one.
    async fn has_new_session(
        &self,
        verdict: SessionVerdict,
        rejected: Option<&Arc<LegacySession>>,
    ) -> Result<bool, TransportFailure> {
        match verdict {
            SessionVerdict::Known => Ok(false),
            SessionVerdict::Unknown => self.renew(rejected).await.map(|()| true),
            // The rejection explains the problem better than a failed attempt to open a session.
            SessionVerdict::PerhapsUnknown => Ok(self.renew(rejected).await.is_ok()),
        }
    }

    /// Sends a notification. If the server no longer knows the MCP session, the notification is repeated in a new
    /// one.
    pub async fn send(&self, mcp_method: &str, line: &str) -> Result<(), TransportFailure> {
        let session = self.session.load_full();
        let Err(rejection) = self.send_in(session.as_deref(), mcp_method, line).await? else {
            return Ok(());
        };
        let verdict = rejection.verdict(session.as_deref(), None);
        if self.dialect.read().era() == Era::Modern
            || !self.has_new_session(verdict, session.as_ref()).await?
        {
            return Err(self.failure_of(&rejection));
        }
        let session = self.session.load_full();
        let sent = self.send_in(session.as_deref(), mcp_method, line).await?;
        sent.map_err(|rejection| self.failure_of(&rejection))
    }

    /// Sends a notification in this MCP session. The inner error is the server's rejection.
    async fn send_in(
        &self,
        session: Option<&LegacySession>,
        mcp_method: &str,
        line: &str,
    ) -> Result<Result<(), HttpRejection>, TransportFailure> {
        let response = self
            .post(&EncodedRequest::plain(0, mcp_method, line), session)
            .await?;
        if response.status().is_success() {
            return Ok(Ok(()));
        }
        self.rejection(response).await.map(Err)
    }

    /// Sends `initialize` for clients with these capabilities, and stores the MCP session that the server opens.
    pub async fn initialize(
        &self,
        id: u64,
        profile: Profile,
        version: ProtocolVersion,
    ) -> Result<RawReply, TransportFailure> {
        let line = frame::initialize(id, profile, version);
        let outgoing = EncodedRequest::plain(id, method::INITIALIZE, line);
        let response = self.post(&outgoing, None).await?;
        let session = response.headers().get(header::SESSION_ID).cloned();
        let reply = self.read_answer(&outgoing, response).await?;
        if matches!(reply, RawReply::Result(_)) {
            *self.announced.lock() = profile;
            // Also without a session, the answer to a question must reach the process that asked.
            if session.is_some() || profile.can_be_asked() {
                self.target.pin_address();
            }
            self.session.store(session.map(LegacySession::new).map(Arc::new));
        }
        Ok(reply)
    }

    /// Replaces a session that the server no longer knows, unless another call has done so meanwhile.
    async fn renew(&self, forgotten: Option<&Arc<LegacySession>>) -> Result<(), TransportFailure> {
        let _only_one = self.renewal.lock().await;
        let current = self.session.load_full();
        let is_renewed = match (&current, forgotten) {
            (Some(current), Some(forgotten)) => !Arc::ptr_eq(current, forgotten),
            (current, forgotten) => current.is_some() != forgotten.is_some(),
        };
        if is_renewed {
            return Ok(());
        }
        self.connection_context
            .log
            .note("the server no longer knows the session; starting a new session");
        if let Some(addresses) = &self.target.addresses {
            addresses.review_home();
        }
        let profile = *self.announced.lock();
        let version = self.dialect.read().version;
        let reply = self.initialize(next_call_id(), profile, version).await?;
        if let RawReply::Error(error) = reply {
            return Err(TransportFailure::NotSent(
                handshake_rejection("a new session", &error).into(),
            ));
        }
        let dialect = *self.dialect.read();
        let initialized = dialect.notification(method::INITIALIZED, None);
        let session = self.session.load_full();
        let sent = self.send_in(session.as_deref(), method::INITIALIZED, &initialized);
        if let Err(rejection) = sent.await? {
            return Err(self.failure_of(&rejection));
        }
        self.renewed.notify_waiters();
        self.connection_context.notice(ConnectionNotice::SessionRenewed);
        // A server that loses its sessions has probably been restarted, so its lists may have changed.
        use troupe_protocol::mcp::ListKind::{Prompts, ResourceTemplates, Resources, Tools};
        self.connection_context.notice(ConnectionNotice::ListChanged(&[
            Tools,
            Resources,
            ResourceTemplates,
            Prompts,
        ]));
        Ok(())
    }

    pub async fn read_answer(
        &self,
        outgoing: &EncodedRequest<'_>,
        response: Response,
    ) -> Result<RawReply, TransportFailure> {
        match (response.status().is_success(), answer::body_of(&response)) {
            (true, BodyKind::Events) => self.read_events(outgoing, response).await,
            (true, BodyKind::Json) => {
                let holder = || self.connection_context.calls.holder_of(outgoing.id);
                let body = answer::whole_of(response, self.message_bytes_max, &holder).await?;
                let answer = match Message::parse_within(&body, self.message_bytes_max) {
                    Ok(message) => match result_span(outgoing.id, &message, &body) {
                        Some(span) => return result_at(body, span),
                        None => answer_in(outgoing.id, &message),
                    },
                    Err(ParseError::Batch) => boxed(|| self.received_batch(outgoing.id, &body)).await,
                    // Invalid UTF-8 is replaced, as in an event.
                    Err(error) => match Message::parse_str(&String::from_utf8_lossy(&body)) {
                        Ok(message) => answer_in(outgoing.id, &message),
                        Err(_) => {
                            return Err(TransportFailure::invalid_response(error));
                        }
                    },
                };
                answer.unwrap_or_else(|| {
                    Err(TransportFailure::Protocol(
                        "the response belongs to another request".into(),
                    ))
                })
            }
            (true, BodyKind::Other) => {
                let status = response.status().as_u16();
                Err(TransportFailure::Protocol(
                    Failure::described(format!(
                        "the response (HTTP {status}) contains neither JSON nor an event stream"
                    ))
                    .into(),
                ))
            }
            (false, _) => {
                let rejection = self.rejection(response).await?;
                self.judge_rejection(&rejection)
            }
        }
    }

    async fn rejection(&self, response: Response) -> Result<HttpRejection, TransportFailure> {
        let status = response.status();
        let wants_login = self.target.wants_login(&response);
        let retry_after = retry_after(&response.headers(), SystemTime::now());
        let moved_to = answer::redirect_of(&response, &self.target.url);
        let body = if wants_login {
            if let Some(bearer) = self.target.bearer() {
                boxed(|| bearer.check_renewal()).await?;
            }
            Vec::new()
        } else if let Some(moved_to) = moved_to {
            // Credentials are not sent to another origin.
            String::from(moved_to).into_bytes()
        } else {
            answer::whole(response, self.message_bytes_max).await?
        };
        Ok(HttpRejection {
            status,
            body,
            wants_login,
            retry_after,
        })
    }

    /// The result of a rejected call: a JSON-RPC error in the body is the server's reply.
    fn judge_rejection(&self, rejection: &HttpRejection) -> Result<RawReply, TransportFailure> {
        let message = Message::parse_within(&rejection.body, self.message_bytes_max)
            .ok()
            .filter(|message| message.kind == Kind::Response);
        let error = message.as_ref().and_then(|message| message.error);
        match error.filter(|error| ErrorObject::read(error).is_some()) {
            Some(error) => {
                let status = rejection.status.as_u16();
                let error = with_status(error, status).unwrap_or_else(|| error.to_owned());
                Ok(RawReply::Error(error))
            }
            None => Err(self.failure_of(rejection)),
        }
    }

    fn failure_of(&self, rejection: &HttpRejection) -> TransportFailure {
        if rejection.wants_login {
            return self.target.handle_auth_challenge();
        }
        answer::refused(rejection.status.as_u16(), &rejection.body, rejection.retry_after)
    }

    /// Handles a message, which may have arrived on the stream of a call.
    pub async fn received(&self, message: &Message<'_>, call: Option<u64>) {
        if let Some(line) = self
            .connection_context
            .received(message, call, || self.answer_to())
        {
            self.answer(line).await;
        }
    }

    /// Sends the response to a request of the server.
    async fn answer(&self, line: String) {
        let session = self.session.load_full();
        let outgoing = EncodedRequest::plain(0, "", line);
        if let Err(failure) = self.post(&outgoing, session.as_deref()).await {
            tracing::debug!(
                reason = %failure.reason(),
                "the server rejected a response to its request"
            );
        }
    }

    /// The callback that sends a later response.
    fn answer_to(&self) -> AnswerTo {
        let link_state = self.itself.clone();
        let runtime = Handle::current();
        Box::new(move |line| {
            let Some(link_state) = link_state.upgrade() else {
                return;
            };
            let answering = Arc::clone(&link_state);
            let mut answers = link_state.answers.lock();
            while answers.try_join_next().is_some() {}
            if answers.len() < ANSWERS_MAX {
                let answering = async move {
                    // A response that times out is dropped.
                    let _ = timeout(ANSWER_TIMEOUT, answering.answer(line)).await;
                };
                answers.spawn_on(answering, &runtime);
            } else {
                let words = format!(
                    "a response to the server was dropped, because {ANSWERS_MAX} responses are already waiting"
                );
                link_state.connection_context.log.note(&words);
            }
        })
    }
}

impl HttpRejection {
    /// What the rejection says about the MCP session of a request with this id. Without a session, only an explicit
    /// message counts.
    fn verdict(&self, session: Option<&LegacySession>, request: Option<u64>) -> SessionVerdict {
        if self.wants_login {
            return SessionVerdict::Known;
        }
        match unknown_session::judge(self.status, &self.body, request) {
            SessionVerdict::PerhapsUnknown if session.is_none_or(LegacySession::is_confirmed) => {
                SessionVerdict::Known
            }
            verdict => verdict,
        }
    }
}
