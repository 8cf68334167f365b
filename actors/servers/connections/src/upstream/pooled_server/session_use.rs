//! What a connection does with its MCP session: resumes it, stores it, notices a new one, and leaves or ends it. Of these, a process
//! only notices that it is new to a client.

use std::borrow::Cow;
use std::collections::{HashMap, HashSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use secrecy::ExposeSecret;
use sha2::{Digest, Sha256};
use tokio::time::Instant;
use troupe_policy::guards::with_notice;
use troupe_protocol::access::Principal;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::mcp::wants_input;
use troupe_protocol::server::ServerName;
use troupe_protocol::upstream::UpstreamInfo;
use troupe_runtime::boxed;

use crate::upstream::connection_key::{ConnectionKey, is_of_all_callers};
use crate::upstream::in_flight::CallerId;
use crate::upstream::in_flight::options::CallOptions;
use crate::upstream::params::Envelope;
use crate::upstream::session::last_use::{LastUse, NamedClient};
use crate::upstream::session::store::{ResumableSession, StoredSessions};
use crate::upstream::transport::connection::Connection;
use crate::upstream::transport::endpoint::ResolvedEndpoint;

const NEW_SESSION_NOTICE: &str = "The earlier session at this server has ended, and Troupe has opened a new one. Whatever the server \
                                  kept for the earlier session is gone.";
const NEW_PROCESS_NOTICE: &str = "The earlier process of this server has ended, and Troupe has started a new one. Whatever state \
                                  that process kept in memory, such as an open page or a login, is gone. If its node has failed, \
                                  its latest changes to files may be missing, too.";
/// A session in use is stored again after this time, so that it does not count as unused.
const STORE_AGAIN_AFTER: Duration = Duration::from_secs(24 * 3_600);
/// Pause after a failed attempt to store a session, because a call waits for each.
const RETRY_AFTER: Duration = Duration::from_secs(10);
/// Clients that a connection remembers. When there are more, it reads their records again.
const CLIENTS_MAX: usize = 4_096;

/// Why a stored session ends with its connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::upstream) enum SessionEnd {
    /// Its clients are gone.
    Finished,
    /// Its clients may go on, and are then told.
    Interrupted,
}

/// Whether Troupe learns of a client's end. A silent window may only be asleep, so it counts as a client without a session.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum ClientKind {
    WithSession,
    #[default]
    WithoutSession,
}

/// A tool call in a session, or at a process that may keep state.
pub(in crate::upstream) struct CallInSession {
    kind: ClientKind,
    named: Option<NamedClient>,
    /// See [`LastUse`].
    client: u64,
    principal: Option<Arc<Principal>>,
    /// From when on its caller has an early answer, and may never read the result.
    answered_early_at: Option<Instant>,
}

/// The use of sessions over one pooled connection.
pub(in crate::upstream) struct SessionUse {
    name: ServerName,
    connection_key: ConnectionKey,
    store: Option<Arc<StoredSessions>>,
    state: Mutex<UseState>,
    /// Only at the shared connection to a modern server.
    legacy_has_sessions: AtomicBool,
}

#[derive(Default)]
struct UseState {
    /// The ID of the session in which the last tool call ran.
    last_id: Option<Vec<u8>>,
    last_client: ClientKind,
    /// Whether the session was replaced, and no caller without a window has certainly read that.
    needs_notice: bool,
    /// Whether the session with that ID is stored.
    is_stored: bool,
    store_at: Option<Instant>,
    /// Of the URL and the credentials with which the connection was opened.
    endpoint_digest: String,
    /// The last request for a restart before the connection was opened.
    restarted_at_ms: i64,
    end: Option<SessionEnd>,
    /// Spares the calls of these clients the store.
    clients: HashMap<u64, KnownClient>,
    /// The callers with neither a window nor a session that the process has answered. The store knows nothing of them.
    unnamed_callers: HashSet<CallerId>,
    /// Those of them that have not learnt yet that Troupe has ended their process.
    callers_to_tell: HashSet<CallerId>,
}

impl UseState {
    /// Records the session of a call. Returns whether the caller is told because the call before it, of any client, ran in another.
    fn note_session(&mut self, id: &[u8], call: &CallInSession, is_read: bool) -> bool {
        self.last_client = call.kind;
        let is_replaced = self.last_id.as_ref().is_some_and(|last| last != id);
        if is_replaced || self.last_id.is_none() {
            self.last_id = Some(id.to_vec());
            self.is_stored = false;
            self.store_at = None;
        }
        self.needs_notice |= is_replaced;
        let has_notice = self.needs_notice && call.named.is_none();
        if has_notice && is_read {
            self.needs_notice = false;
        }
        has_notice
    }

    fn is_known_to(&self, client: u64, id: &[u8]) -> bool {
        let known = self.clients.get(&client);
        known.is_some_and(|known| known.session_id == id && Instant::now() < known.store_at)
    }
}

/// The last session of which a client knows.
struct KnownClient {
    session_id: Vec<u8>,
    store_at: Instant,
}

impl SessionUse {
    pub fn new(name: ServerName, connection_key: ConnectionKey, store: Option<Arc<StoredSessions>>) -> Self {
        Self {
            name,
            connection_key,
            store,
            state: Mutex::default(),
            legacy_has_sessions: AtomicBool::new(false),
        }
    }

    pub fn legacy_has_sessions(&self) -> bool {
        self.legacy_has_sessions.load(Ordering::Relaxed)
    }

    pub fn set_legacy_has_sessions(&self, has_sessions: bool) {
        if self.legacy_has_sessions() != has_sessions {
            self.legacy_has_sessions.store(has_sessions, Ordering::Relaxed);
        }
    }

    fn remember(&self, client: u64, session_id: &[u8], store_after: Duration) {
        let mut state = self.state.lock();
        if state.clients.len() >= CLIENTS_MAX {
            state.clients.clear();
        }
        let known = KnownClient {
            session_id: session_id.to_vec(),
            store_at: Instant::now() + store_after,
        };
        state.clients.insert(client, known);
    }

    /// Has the session end when the connection is closed.
    pub fn set_end(&self, end: SessionEnd) {
        self.state.lock().end = Some(end);
    }

    /// For an idle connection that no open MCP session uses. A client without a session may only be pausing.
    pub fn finish_if_clients_are_gone(&self) {
        let mut state = self.state.lock();
        if state.last_client == ClientKind::WithSession {
            state.end = Some(SessionEnd::Finished);
        }
    }

    /// `None` for the sessions that each node has for itself.
    pub fn stored_sessions(&self) -> Option<&StoredSessions> {
        let sessions = self.store.as_deref()?;
        let key = &self.connection_key;
        let is_stored =
            !key.identity.is_shared() || (is_of_all_callers(key) && sessions.is_shared_by_all(&self.name));
        is_stored.then_some(sessions)
    }

    /// The stored session, if it was opened at this URL with these credentials, and no restart was requested since.
    pub(in crate::upstream) fn session_to_resume(
        &self,
        endpoint: &ResolvedEndpoint,
    ) -> Option<ResumableSession> {
        let restarted_at_ms = self.store.as_ref()?.restarted_at_ms(&self.name);
        self.state.lock().restarted_at_ms = restarted_at_ms;
        let (ResolvedEndpoint::StreamableHttp { url, .. } | ResolvedEndpoint::Sse { url, .. }) = endpoint
        else {
            return None;
        };
        let sessions = self.stored_sessions()?;
        let mut digest = Sha256::new_with_prefix(url);
        for secret in endpoint.secrets() {
            digest.update([0]);
            digest.update(secret.expose_secret());
        }
        digest.update(
            endpoint
                .bearer()
                .map_or(0, |bearer| bearer.lineage())
                .to_be_bytes(),
        );
        digest.update(restarted_at_ms.to_be_bytes());
        let stored = sessions.get(&self.name, &self.connection_key);
        let mut state = self.state.lock();
        state.endpoint_digest = hex::encode(digest.finalize());
        let stored = stored.unwrap_or_else(|error| {
            tracing::debug!(server = %self.name, %error, "cannot read the stored session at a server");
            // No session has this ID, so the next call reports the loss.
            state.last_id = Some(Vec::new());
            None
        })?;
        state.last_id = Some(stored.id.clone().into_bytes());
        state.is_stored = true;
        (stored.endpoint_digest == state.endpoint_digest).then_some(stored)
    }

    /// `None` at a process for a client with neither a window nor a session: nothing says that it has called before.
    pub(in crate::upstream) fn begin_call_in_session(
        &self,
        envelope: Envelope<'_>,
        options: &CallOptions,
        is_process: bool,
    ) -> Option<CallInSession> {
        let principal = options.principal.as_deref();
        let is_of_session = |caller: &CallerId| {
            principal.is_some_and(|principal| *caller != CallerId::of_principal(principal))
        };
        let session = options.caller.filter(is_of_session);
        let named = match principal.and_then(|principal| principal.window) {
            Some(window) => Some(NamedClient::Window(window)),
            None if is_process => Some(NamedClient::Session(session?)),
            None => None,
        };
        let client = if let Some(named) = named {
            named.caller().0
        } else {
            // Clients without sessions that share a key differ only in their capabilities.
            let mut client = DefaultHasher::new();
            (options.caller().map(|caller| caller.0), options.client.as_str()).hash(&mut client);
            client.finish()
        };
        let tool = || envelope.name().map(Cow::into_owned);
        let store = self.store.as_ref();
        let answer_within = store.and_then(|store| store.servers.answer_within(&self.name, &tool));
        Some(CallInSession {
            kind: session.map_or(ClientKind::WithoutSession, |_| ClientKind::WithSession),
            named,
            client,
            principal: options.principal.clone(),
            answered_early_at: answer_within.map(|within| Instant::now() + within),
        })
    }

    /// Stores the session of a tool call that this connection has answered. Returns the reply, with a notice if its client's call
    /// before it ran in another session or process.
    pub(in crate::upstream) async fn after_call_in_session(
        &self,
        connection: &Connection,
        call: CallInSession,
        reply: RawReply,
    ) -> RawReply {
        let is_process = connection.is_process();
        if !is_process && !connection.info.process.has_session_id {
            return reply;
        }
        let header = connection.http_link().and_then(|link| link.session_id());
        // A process or an event stream is its own session, which cannot be resumed.
        let id = match &header {
            Some(header) => header.as_bytes(),
            None => connection.connection_context.random_id.as_bytes(),
        };
        let mut is_read = call.answered_early_at.is_none_or(|at| Instant::now() < at);
        let mut has_notice = false;
        if !is_process {
            has_notice = self.state.lock().note_session(id, &call, is_read);
            if let Some(session) = self.session_to_store(id, header.is_some(), &connection.info) {
                boxed(|| self.store_session(session)).await;
            }
        }
        if !self.state.lock().is_known_to(call.client, id) {
            // A request for input has no place for a notice.
            is_read &= !matches!(&reply, RawReply::Result(result) if wants_input(result));
            has_notice |= boxed(|| self.note_use(&call, id, is_read, is_process)).await;
        }
        if !has_notice {
            return reply;
        }
        let notice = if is_process {
            NEW_PROCESS_NOTICE
        } else {
            NEW_SESSION_NOTICE
        };
        with_notice(reply, notice.to_owned())
    }

    /// Troupe has ended the process for its silence or its memory.
    pub(in crate::upstream) fn process_ended_by_node(&self) {
        let mut state = self.state.lock();
        let callers = std::mem::take(&mut state.unnamed_callers);
        let room = CLIENTS_MAX.saturating_sub(state.callers_to_tell.len());
        state.callers_to_tell.extend(callers.into_iter().take(room));
    }

    /// As [`Self::after_call_in_session`], for a caller at a process who has neither a window nor a session.
    pub(in crate::upstream) fn after_unnamed_call(&self, caller: CallerId, reply: RawReply) -> RawReply {
        let mut state = self.state.lock();
        if state.unnamed_callers.len() < CLIENTS_MAX {
            state.unnamed_callers.insert(caller);
        }
        let has_notice = state.callers_to_tell.contains(&caller)
            && matches!(&reply, RawReply::Result(result) if !wants_input(result));
        if !has_notice {
            return reply;
        }
        state.callers_to_tell.remove(&caller);
        drop(state);
        with_notice(reply, NEW_PROCESS_NOTICE.to_owned())
    }

    /// The session with this ID, if it is time to store it.
    fn session_to_store(
        &self,
        id: &[u8],
        is_resumable: bool,
        info: &UpstreamInfo,
    ) -> Option<ResumableSession> {
        self.stored_sessions()?;
        let mut state = self.state.lock();
        if state.store_at.is_some_and(|at| Instant::now() < at) {
            return None;
        }
        state.store_at = Some(Instant::now() + RETRY_AFTER);
        Some(ResumableSession {
            id: String::from_utf8_lossy(id).into_owned(),
            endpoint_digest: if is_resumable {
                state.endpoint_digest.clone()
            } else {
                String::new()
            },
            info: info.clone(),
        })
    }

    /// Records that a client has used the session with this ID. Returns whether it must be told that the session is new. If it may
    /// not read that, nothing is recorded, so that its next result says so again.
    async fn note_use(&self, call: &CallInSession, id: &[u8], is_read: bool, is_process: bool) -> bool {
        let used = LastUse {
            client: call.client,
            connection: match call.named {
                Some(_) => self.connection_key.client_suffix(),
                None => self.connection_key.path_suffix(),
            },
            session_id: String::from_utf8_lossy(id).into_owned(),
            restarted_at_ms: self.state.lock().restarted_at_ms,
        };
        let person = call.principal.as_deref().map(Principal::identity);
        let sessions = if is_process {
            self.store.as_deref()
        } else {
            self.stored_sessions()
        };
        let stored = sessions.zip(person.as_deref());
        let has_changed = {
            let state = self.state.lock();
            let known = state.clients.get(&call.client);
            known.map(|known| known.session_id != id)
        };
        let has_notice = has_changed.unwrap_or_else(|| {
            stored.is_some_and(|(sessions, person)| {
                let earlier = sessions.last_uses(&self.name, person, call.named);
                used.needs_notice(&self.connection_key.identity, &earlier)
            })
        });
        if has_notice && !is_read {
            return true;
        }
        // Before the write, which the client's other calls then do not repeat.
        self.remember(call.client, id, STORE_AGAIN_AFTER);
        if let Some((sessions, person)) = stored
            && let Err(error) = sessions.put_use(&self.name, person, call.named, &used).await
        {
            tracing::debug!(server = %self.name, %error, "cannot store a client's use of a session");
            self.remember(call.client, id, RETRY_AFTER);
        }
        has_notice
    }

    async fn store_session(&self, session: ResumableSession) {
        let Some(sessions) = self.stored_sessions() else {
            return;
        };
        if let Err(error) = sessions.put(&self.name, &self.connection_key, &session).await {
            return tracing::debug!(server = %self.name, %error, "cannot store the session at a server");
        }
        let mut state = self.state.lock();
        if state.last_id.as_deref() == Some(session.id.as_bytes()) {
            state.is_stored = true;
            state.store_at = Some(Instant::now() + STORE_AGAIN_AFTER);
        }
    }

    /// Before the last connection is closed: leaves a stored session open for the next one, unless it is to end.
    pub(in crate::upstream) async fn release_session(&self, connection: &Connection) {
        let Some(sessions) = self.stored_sessions() else {
            return;
        };
        let end = self.state.lock().end;
        match end {
            None => {
                let state = self.state.lock();
                if let Some(link) = connection.http_link()
                    && let Some(id) = link.session_id()
                    && state.is_stored
                    && state.last_id.as_deref() == Some(id.as_bytes())
                {
                    link.leave_session();
                }
            }
            Some(SessionEnd::Interrupted) => {}
            Some(SessionEnd::Finished) => {
                if let Err(error) = sessions.remove(&self.name, &self.connection_key).await {
                    tracing::debug!(server = %self.name, %error, "cannot remove the session at a server");
                }
            }
        }
    }
}
