//! Messages to the audit actor, and the handle that records and lists events.

use std::borrow::Cow;
use std::fmt::Display;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use tokio::sync::broadcast;
use troupe_protocol::access::{AuditEvent, AuditId, AuditOutcome, AuditPage, AuditQuery, Principal};
use troupe_protocol::text::shortened;
use troupe_protocol::time::Timestamp;
use troupe_runtime::{Deadline, Mailbox, Reply, trace};
use troupe_store::{StoreError, TypedTree};
use ulid::Ulid;

use super::{AuditError, query};
use crate::PolicyHandle;

const SUBJECT_CHARS_MAX: usize = 300;
const DETAIL_CHARS_MAX: usize = 2_000;
/// Events that wait for a subscriber.
const UNREAD_EVENTS_MAX: usize = 256;

/// Messages to the audit actor.
#[derive(strum::IntoStaticStr)]
pub enum AuditMessage {
    /// Store an event. The actor assigns the ID.
    Record(Box<AuditEvent>),
    /// The outcome of a write, from the actor itself.
    Written(Result<(), StoreError>),
    /// Reply once all earlier events are written.
    Flush(Reply<()>),
    /// Store events of another node; the reply is the number of events that were not here.
    Adopt(Vec<AuditEvent>, Reply<Result<u64, StoreError>>),
}

/// An event to be recorded: `NewAuditEvent::new(&principal, "server.register", "time")`, with `.failed(&error)` after a failure.
///
/// Subject and detail are shortened to 300 and 2,000 characters. Never put a key, a secret or a tool's arguments into them.
#[derive(Debug, Clone)]
pub struct NewAuditEvent {
    principal: Principal,
    action: Cow<'static, str>,
    subject: String,
    outcome: AuditOutcome,
    detail: Option<String>,
}

impl NewAuditEvent {
    /// A successful action of the principal on a subject.
    pub fn new(principal: &Principal, action: impl Into<Cow<'static, str>>, subject: impl Display) -> Self {
        let subject = subject.to_string();
        Self {
            principal: principal.clone(),
            action: action.into(),
            subject: shortened(&subject, SUBJECT_CHARS_MAX),
            outcome: AuditOutcome::Succeeded,
            // A long subject, such as a rule with its condition, stays readable.
            detail: (subject.chars().count() > SUBJECT_CHARS_MAX)
                .then(|| shortened(&subject, DETAIL_CHARS_MAX)),
        }
    }

    /// The same action on this subject.
    #[must_use]
    pub fn about(self, subject: impl Display) -> Self {
        let subject = shortened(&subject.to_string(), SUBJECT_CHARS_MAX);
        Self { subject, ..self }
    }

    /// The action failed.
    #[must_use]
    pub fn failed(self, error: impl Display) -> Self {
        Self {
            outcome: AuditOutcome::Failed,
            ..self.detail(error)
        }
    }

    /// The principal may not do this.
    #[must_use]
    pub fn refused(self, reason: impl Display) -> Self {
        Self {
            outcome: AuditOutcome::Refused,
            ..self.detail(reason)
        }
    }

    /// The action began, and its outcome is unknown.
    #[must_use]
    pub fn unknown(self, reason: impl Display) -> Self {
        Self {
            outcome: AuditOutcome::Unknown,
            ..self.detail(reason)
        }
    }

    /// Details for readers.
    #[must_use]
    pub fn detail(self, detail: impl Display) -> Self {
        Self {
            detail: Some(shortened(&detail.to_string(), DETAIL_CHARS_MAX)),
            ..self
        }
    }

    pub(super) fn at(self, at: Timestamp) -> AuditEvent {
        AuditEvent {
            node: None,
            id: AuditId::from_ulid(Ulid::nil()), // given by the actor, in order
            at,
            principal: self.principal.name,
            user: None, // the handle knows the users
            role: self.principal.role,
            action: self.action.into_owned(),
            subject: self.subject,
            outcome: self.outcome,
            correlation_id: trace::current().map(|context| context.correlation_id),
            detail: self.detail,
        }
    }
}

/// Counters of handle and actor, which outlast restarts of the actor.
#[derive(Debug, Default)]
pub(super) struct Counters {
    kept: AtomicU64,
    lost: AtomicU64,
}

impl Counters {
    pub(super) fn set_kept(&self, kept: u64) {
        self.kept.store(kept, Ordering::Relaxed);
    }

    pub(super) fn lost(&self) -> u64 {
        self.lost.load(Ordering::Relaxed)
    }

    pub(super) fn lose(&self, events: usize, reason: &str) {
        self.lost.fetch_add(events as u64, Ordering::Relaxed);
        tracing::error!(events, reason, "audit events were lost");
    }
}

/// Records and lists audit events. Cheap to clone.
#[derive(Clone)]
pub struct AuditHandle {
    mailbox: Mailbox<AuditMessage>,
    tree: TypedTree<AuditEvent>,
    counters: Arc<Counters>,
    /// Names the users behind keys and accounts.
    policy: Arc<OnceLock<PolicyHandle>>,
    recorded: broadcast::Sender<AuditEvent>,
}

impl AuditHandle {
    pub(super) fn new(
        mailbox: Mailbox<AuditMessage>,
        tree: TypedTree<AuditEvent>,
        counters: Arc<Counters>,
    ) -> Self {
        Self {
            mailbox,
            tree,
            counters,
            policy: Arc::default(),
            recorded: broadcast::Sender::new(UNREAD_EVENTS_MAX),
        }
    }

    /// Names the users behind keys and accounts by these records from now on. Only the first handle counts.
    pub fn follow(&self, policy: PolicyHandle) {
        // A node has one set of records.
        let _ = self.policy.set(policy);
    }

    /// This node's events from now on.
    pub fn subscribe(&self) -> broadcast::Receiver<AuditEvent> {
        self.recorded.subscribe()
    }

    /// Records an event with the current time and trace. Never waits and never fails: an event without room is counted
    /// ([`lost`](Self::lost)), and its loss is logged.
    pub fn record(&self, event: NewAuditEvent) {
        let user = self.user_behind(&event.principal);
        let event = AuditEvent {
            user,
            ..event.at(jiff::Timestamp::now().into())
        };
        let _ = self.recorded.send(event.clone()); // fails without a subscriber
        if let Err(error) = self.mailbox.tell(AuditMessage::Record(Box::new(event))) {
            self.counters.lose(1, &error.to_string());
        }
    }

    /// Lists events, newest first. The latest events may be missing until a [`flush`](Self::flush).
    ///
    /// # Errors
    /// When the limit is out of range, or the store fails.
    pub async fn list(&self, query: AuditQuery) -> Result<AuditPage, AuditError> {
        let (tree, total) = (self.tree.clone(), self.counters.kept.load(Ordering::Relaxed));
        let keys = query.principal.as_deref().map(|user| self.keys_of(user));
        let keys = keys.unwrap_or_default();
        let look_up = tokio::task::spawn_blocking(move || query::list(&tree, &query, &keys, total));
        look_up.await.map_err(|failure| AuditError::LookUp {
            reason: failure.to_string(),
        })?
    }

    fn user_behind(&self, principal: &Principal) -> Option<String> {
        let policy = self.policy.get()?.load();
        let user = policy.caller(principal).user();
        user.map(|user| user.name.clone())
    }

    /// Names of the user's keys.
    fn keys_of(&self, user: &str) -> Vec<String> {
        let Some(policy) = self.policy.get() else {
            return Vec::new();
        };
        policy.load().keys_of(user)
    }

    /// Waits until all earlier events are written.
    ///
    /// # Errors
    /// When the events are not written by the deadline.
    pub async fn flush(&self, deadline: Deadline) -> Result<(), AuditError> {
        Ok(self.mailbox.ask(AuditMessage::Flush, deadline).await?)
    }

    /// Keeps events of a node that leaves the cluster, and returns the number of those that were not here.
    ///
    /// # Errors
    /// When the events cannot be written by the deadline.
    pub async fn adopt(&self, events: Vec<AuditEvent>, deadline: Deadline) -> Result<u64, AuditError> {
        let adopted = self
            .mailbox
            .ask(|reply| AuditMessage::Adopt(events, reply), deadline)
            .await?;
        Ok(adopted?)
    }

    /// Events that were recorded and could not be kept, since the node started.
    pub fn lost(&self) -> u64 {
        self.counters.lost()
    }
}
