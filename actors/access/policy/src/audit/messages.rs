//! Messages to the audit actor, and the handle that records and lists events.

use std::borrow::Cow;
use std::fmt::Display;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use troupe_protocol::access::{
    AuditEvent, AuditId, AuditOutcome, AuditPage, AuditPerson, AuditQuery, AuditVerification, Principal,
    Role, UserId,
};
use troupe_protocol::text::shortened;
use troupe_protocol::time::Timestamp;
use troupe_runtime::Tick;
use troupe_runtime::clock;
use troupe_runtime::try_blocking;
use troupe_runtime::{Deadline, Mailbox, Reply, trace};
use troupe_store::{StoreError, TypedTree};
use ulid::Ulid;

use super::act::{AuditedAction, noun_of};
use super::chain::AuditChain;
use super::tallies::RefusalCounts;
use super::{AuditError, query};
use crate::PolicyHandle;

const SUBJECT_CHARS_MAX: usize = 300;
const DETAIL_CHARS_MAX: usize = 2_000;
/// Refusals of a caller that the local log gets in one period.
const REFUSALS_LOGGED_MAX: u64 = 10;
/// The action of a refused request, and of a count of them.
pub(super) const REFUSAL: &str = "request.refuse";
/// Actions, or nouns of actions, that join the chain when they succeed, although they change no audited record.
#[rustfmt::skip]
const ADMINISTRATIVE: &[&str] = &[
    "actor", "call", "calls", "cluster", "collection", "model", "node", "outcomes", "record", "setup", "tool",
    "approval.approve", "approval.reject", "catalog.refresh", "catalog.reject", "document.list_all", "document.read",
    "screen.switch", "server.import", "server.login", "server.move", "server.restart", "server.test", "session.link",
    "person.erase", "server.revert_files", "user.invite",
];

/// Messages to the audit actor.
#[derive(strum::IntoStaticStr)]
pub enum AuditMessage {
    /// Store an event. The actor assigns the ID.
    Record(Box<AuditEvent>),
    /// Append an event to the chain, or else store it.
    Append(Box<AuditEvent>),
    /// Whether the chain has taken an event, from the actor itself.
    Appended(AuditId, bool),
    /// Report the refusals of the period, and remove old entries.
    EndPeriod(Tick),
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
    pub(super) principal: Principal,
    pub(super) action: Cow<'static, str>,
    pub(super) subject: String,
    outcome: AuditOutcome,
    detail: Option<String>,
    /// The name of the user whom it affects.
    person: Option<String>,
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
            person: None,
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

    /// The action affects the user with this name, if there is one.
    #[must_use]
    pub fn affecting(self, user: Option<&str>) -> Self {
        let person = user.map(str::to_owned);
        Self { person, ..self }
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
            id: AuditId::from_ulid(Ulid::generate()), // replaced where IDs must rise
            at,
            principal: self.principal.name,
            user: None, // the handle knows the users
            user_id: self.principal.user,
            role: self.principal.role,
            action: self.action.into_owned(),
            subject: self.subject,
            outcome: self.outcome,
            correlation_id: trace::current().map(|context| context.correlation_id),
            detail: self.detail,
            person: None,
            changes: Vec::new(),
            digest: None,
        }
    }
}

/// Counters of handle and actor, which outlast restarts of the actor.
#[derive(Debug, Default)]
pub(super) struct AuditCounters {
    kept: AtomicU64,
    lost: AtomicU64,
}

impl AuditCounters {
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

/// What else handle and actor share.
pub(super) struct AuditContext {
    pub chain: AuditChain,
    pub tallies: RefusalCounts,
}

/// Records and lists audit events. Cheap to clone.
#[derive(Clone)]
pub struct AuditHandle {
    mailbox: Mailbox<AuditMessage>,
    pub(super) tree: TypedTree<AuditEvent>,
    counters: Arc<AuditCounters>,
    pub(super) shared: Arc<AuditContext>,
    /// Names the users behind keys and accounts.
    policy: Arc<OnceLock<PolicyHandle>>,
}

impl AuditHandle {
    pub(super) fn new(
        mailbox: Mailbox<AuditMessage>,
        tree: TypedTree<AuditEvent>,
        counters: Arc<AuditCounters>,
        chain: AuditChain,
    ) -> Self {
        let tallies = RefusalCounts::default();
        Self {
            mailbox,
            tree,
            counters,
            shared: Arc::new(AuditContext { chain, tallies }),
            policy: Arc::default(),
        }
    }

    /// Names the users behind keys and accounts by these records from now on. Only the first handle counts.
    pub fn follow(&self, policy: PolicyHandle) {
        // A node has one set of records.
        let _ = self.policy.set(policy);
    }

    /// The replicated entries.
    pub fn chain(&self) -> &AuditChain {
        &self.shared.chain
    }

    /// Records an event with the current time and trace. Never waits and never fails: an event without room is counted
    /// ([`lost`](Self::lost)), and its loss is logged.
    pub fn record(&self, event: NewAuditEvent) {
        let message = if self.joins_chain(&event) {
            AuditMessage::Append
        } else {
            AuditMessage::Record
        };
        let event = self.completed(event);
        if let Err(error) = self.mailbox.tell(message(Box::new(event))) {
            self.counters.lose(1, &error.to_string());
        }
    }

    /// Counts a refused request for the chain. The local log gets the first ones of a caller, unless their action has an entry.
    pub fn record_refusal(&self, caller: &Principal, route: &str, reason: &str) {
        if self.shared.tallies.refuse(caller) <= REFUSALS_LOGGED_MAX && AuditedAction::current().is_none() {
            self.record(NewAuditEvent::new(caller, REFUSAL, route).refused(reason));
        }
    }

    /// Whether an event is for the chain. It then counts against the allowance of its principal.
    fn joins_chain(&self, event: &NewAuditEvent) -> bool {
        let noun = noun_of(&event.action);
        let is_administrative = ADMINISTRATIVE
            .iter()
            .any(|listed| *listed == noun || *listed == event.action);
        if !is_administrative || event.outcome != AuditOutcome::Succeeded {
            return false;
        }
        let spender = format!("{} {noun}", event.principal.identity());
        let is_allowed = event.principal.may(Role::Admin) || self.shared.tallies.has_allowance(&spender);
        if is_allowed && !event.principal.may(Role::Admin) {
            self.shared.tallies.spend(spender);
        }
        is_allowed
    }

    /// The event with the current time and trace, and with its users.
    pub(super) fn completed(&self, new: NewAuditEvent) -> AuditEvent {
        let principal = new.principal.clone();
        let mut affected = new.person.clone();
        let mut event = new.at(clock::now());
        let Some(policy) = self.policy.get() else {
            return event;
        };
        let policy = policy.load();
        if let Some(user) = policy.caller(&principal).user() {
            event.user = Some(user.name.clone());
            event.user_id = Some(user.id);
        }
        // The holder of an invitation can act as that user.
        if event.action == "user.invite" {
            affected = Some(event.subject.clone());
        }
        if let Some(name) = affected {
            let user = policy.users().find(|user| user.name == name);
            event.person = user.map(|user| AuditPerson {
                id: user.id,
                name: user.name.clone(),
            });
        }
        event
    }

    pub(super) fn name_of(&self, user: UserId) -> Option<String> {
        let policy = self.policy.get()?.load();
        policy.user(user).map(|user| user.name.clone())
    }

    fn id_of(&self, name: &str) -> Option<UserId> {
        let policy = self.policy.get()?.load();
        let user = policy.users().find(|user| user.name == name);
        user.map(|user| user.id)
    }

    /// Lists the chain and this node's local events, newest first. The latest events may be missing until a [`flush`](Self::flush).
    ///
    /// # Errors
    /// When the limit is out of range, or the store fails.
    pub async fn list(&self, query: AuditQuery) -> Result<AuditPage, AuditError> {
        let tree = self.tree.clone();
        let total = self.counters.kept.load(Ordering::Relaxed);
        let keys = query.principal.as_deref().map(|user| self.keys_of(user));
        let keys = keys.unwrap_or_default();
        let person = query.person.as_deref().and_then(|name| self.id_of(name));
        let chain = self.chain().clone();
        try_blocking(move || query::list(&tree, &chain, &query, &keys, person, total)).await
    }

    /// Checks this node's copy of the chain, and that a record has the digest `contains`.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn verify(&self, contains: Option<String>) -> Result<AuditVerification, AuditError> {
        let chain = self.chain().clone();
        try_blocking(move || Ok(chain.verify(contains.as_deref())?)).await
    }

    /// Names of the user's keys.
    fn keys_of(&self, user: &str) -> Vec<String> {
        let Some(policy) = self.policy.get() else {
            return Vec::new();
        };
        policy.load().analysis().keys_of(user)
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
    pub async fn adopt(&self, mut events: Vec<AuditEvent>, deadline: Deadline) -> Result<u64, AuditError> {
        // All nodes have the chain.
        events.retain(|event| event.digest.is_none());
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
