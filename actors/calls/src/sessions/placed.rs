//! Sessions in the cluster: each has one node, the owner of its address `session/ID`; the edge forwards
//! requests that reach another node. After a failure, the next owner resumes the session from its record.

use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use tokio::time::{Instant, timeout};
use troupe_cluster::EntityRequest;
use troupe_cluster::dispatcher::OwnershipCheck;
use troupe_cluster::{ActorLocation, EntityContext, EntityHost, NoOwnerReason, ServiceError};
use troupe_protocol::cluster::{Address, EntityKind, Epoch};
use troupe_protocol::id::NodeId;
use troupe_runtime::{Deadline, Mailbox};

use super::messages::{SessionMessage, SessionsHandle, SharedSessions};
use super::record::SessionRecord;
use super::session::Session;
use super::session_id::SessionId;

/// How long a request waits while its session moves between nodes.
const MOVE_WAIT_MAX: Duration = Duration::from_secs(5);
/// How long a request waits for its node to follow a majority again: a little longer than another leader takes.
const LEASE_WAIT_MAX: Duration = Duration::from_secs(3);
/// Pause after this node could not catch up with the leader.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How long writing a session's record may hold a request up.
const KEEP_TIME_MAX: Duration = Duration::from_secs(2);
/// How soon it is tried again when it could not be written, in milliseconds.
const KEEP_AGAIN_AFTER_MS: u64 = 5_000;
/// How often a name is drawn that this node owns. Enough for clusters many times larger than there are.
const DRAWS_MAX: usize = 1_024;
/// Records removed with one write.
const REMOVED_AT_ONCE_MAX: usize = 128;

/// Which node has a session.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SessionPlace {
    Here,
    At(NodeId),
    /// None can be asked now.
    Nowhere(NoOwnerReason),
}

pub(super) fn address_of(id: &str) -> Address {
    Address::new(EntityKind::Session, id)
}

impl SessionsHandle {
    /// Which node has the session of this name. Waits, for a while, when that is being settled.
    pub async fn place(&self, id: &str) -> SessionPlace {
        if self.is_open_here(id) {
            return SessionPlace::Here;
        }
        Box::pin(self.wait_for_place(id)).await
    }

    /// Whether this node has a session in its table, and owns it.
    pub fn is_open_here(&self, id: &str) -> bool {
        let is_owned = |session: &Arc<Session>| {
            matches!(
                self.shared.cluster.locate(&session.address),
                ActorLocation::Here(_)
            )
        };
        self.shared.table.read().get(id).is_some_and(is_owned)
    }

    async fn wait_for_place(&self, id: &str) -> SessionPlace {
        let address = address_of(id);
        let mut epochs = self.shared.cluster.epochs();
        let began = Instant::now();
        loop {
            epochs.mark_unchanged();
            match self.shared.cluster.locate(&address) {
                ActorLocation::Here(_) if self.shared.table.read().contains(id) => return SessionPlace::Here,
                ActorLocation::Here(_) => {
                    // The former node may have been faster in writing the record than this one is in reading it. Until this node
                    // has caught up, it must not call the session unknown.
                    let until = began + self.shared.cluster.with_failover(MOVE_WAIT_MAX);
                    let deadline = Deadline::within(until.saturating_duration_since(Instant::now()));
                    if self.shared.records.linearize(deadline).await.is_ok() && self.is_here(id) {
                        return SessionPlace::Here;
                    }
                    if Instant::now() >= until {
                        return SessionPlace::Nowhere(NoOwnerReason::Moving);
                    }
                    let _ = timeout(POLL_INTERVAL, epochs.changed()).await;
                }
                ActorLocation::At(node, _) => return SessionPlace::At(node),
                ActorLocation::Nowhere(reason) => {
                    let wait_max = match reason {
                        NoOwnerReason::Moving => self.shared.cluster.with_failover(MOVE_WAIT_MAX),
                        NoOwnerReason::NoLease => self.shared.cluster.with_stall(LEASE_WAIT_MAX),
                        NoOwnerReason::NobodyUp => Duration::ZERO,
                    };
                    let changed = tokio::time::timeout_at(began + wait_max, epochs.changed());
                    if changed.await.is_err() {
                        return SessionPlace::Nowhere(reason);
                    }
                }
            }
        }
    }

    /// The current epoch of this node.
    pub fn epoch(&self) -> Epoch {
        self.shared.cluster.epochs().borrow().0
    }

    /// Waits until this node is at least at this epoch; whether it came to that within a moment.
    pub async fn reaches(&self, epoch: Epoch) -> bool {
        let mut epochs = self.shared.cluster.epochs();
        let reached = epochs.wait_for(|(now, _)| *now >= epoch);
        timeout(MOVE_WAIT_MAX, reached).await.is_ok()
    }

    /// A name that this node owns, if one is found.
    ///
    /// # Errors
    /// If the operating system has no random numbers.
    pub fn draw_id(&self) -> Result<SessionId, getrandom::Error> {
        let mut id = SessionId::random()?;
        for _ in 0..DRAWS_MAX {
            match self.shared.cluster.locate(&address_of(id.as_str())) {
                ActorLocation::At(..) => id = SessionId::random()?,
                ActorLocation::Here(_) | ActorLocation::Nowhere(_) => break,
            }
        }
        Ok(id)
    }

    /// Whether another node has the session of this name, as far as is known: without a lease it is not.
    pub fn is_elsewhere(&self, id: &str) -> bool {
        matches!(self.shared.cluster.locate(&address_of(id)), ActorLocation::At(..))
    }

    pub(super) fn is_here(&self, id: &str) -> bool {
        matches!(
            self.shared.cluster.locate(&address_of(id)),
            ActorLocation::Here(_)
        )
    }

    /// Resumes a session from its record, if there is one and this node owns the session. [`Self::place`] has waited for the record.
    pub(super) async fn resume(
        &self,
        id: &str,
        owner: &(impl PartialEq<str> + ?Sized),
    ) -> Option<Arc<Session>> {
        if !self.is_here(id) {
            return None;
        }
        let record = self.record_of(id).filter(|record| record.is_of(owner))?;
        let id = SessionId::known(id);
        let resumed = self.mailbox.ask(
            |reply| SessionMessage::Resume(vec![(id, record)], reply),
            Deadline::within(KEEP_TIME_MAX),
        );
        resumed.await.ok()?.pop()
    }

    fn record_of(&self, id: &str) -> Option<SessionRecord> {
        self.shared.records.get(id).unwrap_or_else(|error| {
            tracing::warn!(%error, "cannot read the record of a session");
            None
        })
    }

    /// Has all nodes know the session as it is now, so that it outlives this one. Does nothing if they do.
    ///
    /// Best effort: without a majority, the session continues on this node only.
    pub async fn keep(&self, session: &Session) {
        let now_ms = self.shared.now_ms();
        if session.is_bound() {
            return;
        }
        if session.is_stored() || now_ms < session.keep_again_from_ms() || !self.shared.cluster.holds_lease()
        {
            return;
        }
        let _one_after_the_other = session.keeping.lock().await;
        let revision = session.revision();
        if session.is_stored() {
            return;
        }
        let record = SessionRecord::of(session);
        session.will_be_stored();
        let written = timeout(
            KEEP_TIME_MAX,
            self.shared.records.put(session.id.as_str(), &record),
        );
        let error = match written.await {
            Ok(Ok(())) => return session.was_stored(revision),
            Ok(Err(error)) => error.to_string(),
            Err(elapsed) => elapsed.to_string(),
        };
        let id = session.id.shortened();
        tracing::warn!(session = %id, %error, "cannot replicate a session yet; the session is lost if this node stops");
        session.keep_again_from(now_ms + KEEP_AGAIN_AFTER_MS);
    }

    /// Removes the records of sessions that are over.
    pub(super) async fn forget(&self, ids: Vec<SessionId>) {
        for some in ids.chunks(REMOVED_AT_ONCE_MAX) {
            let removed = some
                .iter()
                .map(|id| troupe_store::Change::Remove(id.as_str().to_owned()));
            if let Err(error) = self.shared.records.batch(removed.collect()).await {
                // The next owner ends them when they have been idle.
                tracing::debug!(%error, sessions = some.len(), "cannot delete the records of ended sessions");
            }
        }
        self.shared.table.write().forgotten(&ids);
    }

    /// The sessions that this node owns, by their records, and does not have: taken over, but not asked for yet.
    pub(super) fn unclaimed(&self) -> Vec<(SessionId, SessionRecord)> {
        let is_unclaimed = |id: &str| self.is_here(id) && !self.shared.table.read().contains(id);
        let ids: Vec<String> = self
            .shared
            .records
            .keys()
            .filter_map(Result::ok)
            .filter(|id| is_unclaimed(id))
            .collect();
        let with_record = |id: String| Some((SessionId::known(&id), self.shared.records.get(&id).ok()??));
        ids.into_iter().filter_map(with_record).collect()
    }

    /// Lets go of sessions that belong to other nodes now.
    async fn give_away(&self, owned: &OwnershipCheck) {
        // Without a lease nothing new is answered here; who has the session is known when there is one again.
        let foreign: Vec<Arc<Session>> = {
            let table = self.shared.table.read();
            table
                .all()
                .filter(|session| !owned(session.id.as_str()) && self.is_elsewhere(session.id.as_str()))
                .cloned()
                .collect()
        };
        if foreign.is_empty() {
            return;
        }
        let confirmed = foreign.iter().filter(|session| session.is_confirmed());
        join_all(confirmed.map(|session| self.keep(session))).await;
        let ids = foreign.iter().map(|session| session.id.clone()).collect();
        let released = self.mailbox.ask(
            |reply| SessionMessage::Release(ids, reply),
            Deadline::within(KEEP_TIME_MAX),
        );
        if let Err(error) = released.await {
            tracing::warn!(%error, "cannot release sessions that are moving to another node");
        }
    }
}

/// This node's part in having the cluster's sessions.
pub(super) struct SessionsHost {
    mailbox: Mailbox<SessionMessage>,
    /// The cluster holds this, and the sessions hold the cluster.
    shared: Weak<SharedSessions>,
}

impl SessionsHost {
    pub fn register(handle: &SessionsHandle) {
        let host = Self {
            mailbox: handle.mailbox.clone(),
            shared: Arc::downgrade(&handle.shared),
        };
        handle.shared.cluster.host(EntityKind::Session, Arc::new(host));
    }

    fn handle(&self) -> Option<SessionsHandle> {
        Some(SessionsHandle {
            mailbox: self.mailbox.clone(),
            shared: self.shared.upgrade()?,
        })
    }
}

/// A session accepts requests from its client only.
#[derive(serde::Serialize, serde::Deserialize)]
pub(crate) enum NoRequest {}

impl EntityRequest for NoRequest {
    type Response = ();
    type Partial = ();
}

impl EntityHost for SessionsHost {
    type Request = NoRequest;

    /// Sessions are asked by HTTP, as their clients do.
    fn ask(
        &self,
        _: String,
        request: NoRequest,
        _: EntityContext,
    ) -> BoxFuture<'static, Result<(), ServiceError>> {
        match request {}
    }

    fn settle(&self, _: Epoch, owned: OwnershipCheck) -> BoxFuture<'static, ()> {
        let handle = self.handle();
        Box::pin(async move {
            if let Some(handle) = handle {
                handle.give_away(&owned).await;
                // A refusal is on record as a dead letter; clients that return resume their sessions anyway.
                let _ = handle.mailbox.tell(SessionMessage::TakeOver);
            }
        })
    }

    fn count(&self) -> usize {
        self.shared
            .upgrade()
            .map_or(0, |shared| shared.table.read().len())
    }
}
