//! The sessions of legacy MCP clients.
//!
//! # Layout
//! - [`session`]: one session; [`session_id`]: its name; [`state`]: the table of all; [`messages`]: the handle for the edge
//! - [`record`], [`placed`]: sessions in the cluster
//! - [`replay`]: what streams carried, for clients that lost their connection
//!
//! # One actor for all sessions
//! A session is a few hundred bytes that change hands rarely and are looked up with each request. An actor for each
//! would cost more than the session itself and put a mailbox into the path of every call. So one actor owns the
//! table: it opens, closes and expires sessions, one after the other, and requests read the table beside it.
//!
//! # Where a session is
//! Sessions are *placed*: each has one node in the cluster, and a small replicated record from which the next node resumes
//! the session after a failure ([`record`], [`placed`]). What belongs to the moment (calls in flight, the open stream, questions
//! to the client) is not in it; a client whose stream ended opens it again, as the specification asks of it.

pub(crate) mod messages;
pub mod placed;
pub mod record;
pub mod replay;
#[allow(clippy::module_inception, reason = "the family is named after what it keeps")]
pub(crate) mod session;
pub(crate) mod session_id;
pub mod state;

use std::time::Duration;

use serde_json::Value;
use troupe_cluster::ClusterHandle;
use troupe_protocol::id::ActorPath;
use troupe_runtime::blocking;
use troupe_runtime::{Actor, ActorError, ChildSpec, Context, Mailbox, Reply, System};
use troupe_store::Store;
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore};

use messages::{SessionError, SessionMessage, SessionsHandle, SharedSessions};
use placed::SessionsHost;
use session_id::SessionId;
use state::{SessionLimits, SessionTable};

/// How many sessions may wait to be opened or closed.
const MAILBOX_MESSAGES_MAX: u32 = 4_096;

const LIFE_CYCLE: LifeCycle =
    LifeCycle::new(Restore::Replace, PersonalData::OfIdentity("/owner"), Audit::None);

/// Opens the trees of this family, for the list of all trees.
pub fn open_trees(store: &Store) {
    store.replicated::<record::SessionRecord>(record::TREE, record::SCHEMA_VERSION, LIFE_CYCLE);
}

/// Owns the table of sessions.
struct SessionsActor {
    handle: SessionsHandle,
    sweep_interval: Duration,
    /// Evictions that are in the log. They are logged with each sweep, so that a client cannot flood the log.
    evicted_logged: u64,
}

/// The session table under this path, and the handle to it.
pub fn sessions(
    system: &System,
    path: ActorPath,
    limits: SessionLimits,
    store: &Store,
    cluster: ClusterHandle,
) -> (ChildSpec, SessionsHandle) {
    let mailbox = Mailbox::new(system, path, MAILBOX_MESSAGES_MAX);
    let handle = SessionsHandle {
        mailbox: mailbox.clone(),
        shared: SharedSessions::new(
            SessionTable::new(limits),
            store.replicated(record::TREE, record::SCHEMA_VERSION, LIFE_CYCLE),
            cluster,
        ),
    };
    SessionsHost::register(&handle);
    // Often enough that nothing stays much longer than it may.
    let sweep_interval =
        Duration::from_millis((limits.handshake_ms_max.min(limits.idle_ms_max) / 4).max(100));
    let for_actor = handle.clone();
    let spec = ChildSpec::actor(mailbox, move || SessionsActor {
        handle: for_actor.clone(),
        sweep_interval,
        evicted_logged: for_actor.evicted_count(),
    });
    (spec, handle)
}

impl Actor for SessionsActor {
    type Message = SessionMessage;
    const KIND: &'static str = "sessions";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        ctx.every(self.sweep_interval, SessionMessage::Sweep);
        self.take_over(ctx);
        Ok(())
    }

    async fn handle(&mut self, message: SessionMessage, ctx: &Context<Self>) -> Result<(), ActorError> {
        let shared = &self.handle.shared;
        let now_ms = shared.now_ms();
        match message {
            SessionMessage::Open(Some(id), settled, reply) => {
                let opened = shared.table.write().open_bound(id, settled, now_ms);
                reply.send(Ok(opened));
            }
            SessionMessage::Open(None, settled, reply) => {
                let opened = self
                    .handle
                    .draw_id()
                    .map(|id| shared.table.write().open(id, settled, now_ms))
                    .map_err(|error| SessionError::NoRandomness(error.to_string()));
                reply.send(opened);
            }
            SessionMessage::Close(id, owner, reply) => {
                let was_open = shared.table.write().close(&id, &owner);
                let handle = self.handle.clone();
                let ended = self.ended();
                ctx.spawn("forget a closed session", async move {
                    handle.forget(ended).await;
                    reply.send(was_open);
                });
            }
            SessionMessage::Resume(sessions, reply) => {
                // A session may have ended since its record was read.
                let still_there = |id: &SessionId| {
                    shared
                        .records
                        .get(id.as_str())
                        .is_ok_and(|record| record.is_some())
                };
                let mut table = shared.table.write();
                let resumed = sessions.into_iter().filter_map(|(id, record)| {
                    if !still_there(&id) {
                        return None;
                    }
                    table.resume(id, record, now_ms)
                });
                reply.send(resumed.collect());
            }
            SessionMessage::Release(ids, reply) => {
                shared.table.write().release(&ids);
                reply.send(());
            }
            SessionMessage::TakeOver => self.take_over(ctx),
            SessionMessage::Finish(work) => {
                ctx.spawn("detached requests", work);
            }
            SessionMessage::Sweep(_tick) => {
                shared.table.write().expire(now_ms);
                let evicted = self.handle.evicted_count();
                let sessions = evicted - std::mem::replace(&mut self.evicted_logged, evicted);
                if sessions > 0 {
                    tracing::warn!(
                        sessions,
                        "MCP sessions ended to make room for new ones; raise mcp.sessions_max, or add a node"
                    );
                }
                let handle = self.handle.clone();
                let ended = self.ended();
                if !ended.is_empty() {
                    ctx.spawn("forget ended sessions", async move { handle.forget(ended).await });
                }
            }
        }
        Ok(())
    }

    fn snapshot(&self) -> Value {
        self.handle.snapshot()
    }
}

impl SessionsActor {
    /// The sessions that have ended and are to be forgotten everywhere; not those that other nodes have by now.
    fn ended(&self) -> Vec<SessionId> {
        let ended = self.handle.shared.table.write().take_to_forget();
        let (ours, others): (Vec<_>, Vec<_>) =
            ended.into_iter().partition(|id| self.handle.is_here(id.as_str()));
        self.handle.shared.table.write().forgotten(&others);
        ours
    }

    /// Takes over sessions that have moved to this node. They count as idle until their clients return, so that they expire.
    fn take_over(&self, ctx: &Context<Self>) {
        let handle = self.handle.clone();
        ctx.spawn("take over sessions", async move {
            let reader = handle.clone();
            let unclaimed = blocking(move || reader.unclaimed()).await;
            let (reply, _) = Reply::channel();
            if let Ok(unclaimed) = unclaimed
                && !unclaimed.is_empty()
            {
                // A refusal is on record as a dead letter.
                let _ = handle.mailbox.tell(SessionMessage::Resume(unclaimed, reply));
            }
        });
    }
}
