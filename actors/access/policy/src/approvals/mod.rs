//! Approvals of calls, which access rules can require.
//!
//! An approval is for exactly one call: of one caller, one tool and one set of arguments. Approvals are replicated, so approvers can
//! decide at any node, also after the node of the call has failed. The caller then repeats the call, at any node; a long call
//! continues by itself.
//! One record collects the approvals for all rules that cover the call.
//! An approval is removed before its call is made; nodes that try to use it at the same time exclude each other by a guarded
//! write. So no approval ever makes two calls.
//!
//! # Layout
//! - here: [`ApprovalsHandle`], with which people list and decide
//! - `waiting`: a call on its way to its approval; `form`: the question in the form of the caller's own client
//! - `record`: the record and what becomes of it; `canonical`: when two calls are the same; pure
//!
//! State: replicated (tree `approvals`). Which rule asks and who may approve is decided in [`crate::rules`].

mod canonical;
mod error;
pub mod form;
mod record;
#[cfg(test)]
mod tests;
mod waiting;

use std::fmt;
use std::sync::Arc;

use troupe_protocol::access::{Principal, Role};
use troupe_protocol::call_approval::{ApprovalId, CallApproval, CallApprovalDecision};
use troupe_protocol::server::ServerName;
use troupe_runtime::Deadline;
use troupe_runtime::clock;
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore};
use troupe_store::replicated::WRITE_TIMEOUT;
use troupe_store::{
    RecordBatch, ReplicatedTree, Store, StoreError, TreeFeed, Versioned, WriteError, retry_on_conflict,
};

pub use error::ApprovalError;
pub use record::Approver;
pub use waiting::{ApprovalGrant, PendingApproval, wait_deadline};

use crate::audit::{AuditHandle, NewAuditEvent};
use crate::guards::GuardsHandle;
use crate::{Policy, PolicyHandle};
use record::{ApprovalRecord, Voter};

const TREE: &str = "approvals";
const SCHEMA_VERSION: u16 = 1;

/// An approval that was used must not come back.
const LIFE_CYCLE: LifeCycle =
    LifeCycle::new(Restore::Keep, PersonalData::OfIdentity("/identity"), Audit::None);

/// Opens the trees of this family, for the list of all trees.
pub fn open_trees(store: &Store) {
    store.replicated::<ApprovalRecord>(TREE, SCHEMA_VERSION, LIFE_CYCLE);
}

/// Asks for approvals, lists and decides them. Cheap to clone.
#[derive(Clone)]
pub struct ApprovalsHandle {
    context: Arc<ApprovalsContext>,
}

struct ApprovalsContext {
    store: Store,
    records: ReplicatedTree<ApprovalRecord>,
    policy: PolicyHandle,
    audit: AuditHandle,
    /// Webhooks can approve calls, too.
    guards: GuardsHandle,
    has_personal_accounts: Box<dyn Fn(&ServerName) -> bool + Send + Sync>,
}

impl fmt::Debug for ApprovalsHandle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ApprovalsHandle").finish_non_exhaustive()
    }
}

impl ApprovalsHandle {
    pub fn new(
        store: &Store,
        policy: PolicyHandle,
        audit: AuditHandle,
        guards: GuardsHandle,
        has_personal_accounts: impl Fn(&ServerName) -> bool + Send + Sync + 'static,
    ) -> Self {
        let context = ApprovalsContext {
            store: store.clone(),
            records: store.replicated(TREE, SCHEMA_VERSION, LIFE_CYCLE),
            policy,
            audit,
            guards,
            has_personal_accounts: Box::new(has_personal_accounts),
        };
        Self {
            context: Arc::new(context),
        }
    }

    /// The access rules.
    pub(crate) fn policy(&self) -> &PolicyHandle {
        &self.context.policy
    }

    /// The approvals that the viewer may see, oldest first: those of its own calls, those on which it may decide, and for
    /// administrators all.
    ///
    /// # Errors
    /// When the store cannot read them.
    pub fn list(&self, viewer: Approver<'_>) -> Result<Vec<CallApproval>, ApprovalError> {
        let policy = self.context.policy.load();
        let now = clock::now();
        let mut visible = Vec::new();
        for record in self.context.records.scan_prefix("") {
            let (_, record) = record?;
            let record = record.current(&policy, now);
            visible.extend(record.and_then(|record| seen_by(&policy, viewer, &record)));
        }
        visible.sort_by_key(|approval| approval.id);
        Ok(visible)
    }

    /// Changes of approvals from now on.
    pub fn follow(&self) -> TreeFeed {
        self.context.records.follow()
    }

    /// Waits, for half a second at most, until the other nodes show the approvals that this node shows.
    pub async fn show_everywhere(&self) {
        self.context.records.show_everywhere().await;
    }

    /// Approves or rejects a call.
    ///
    /// # Errors
    /// [`ApprovalError`].
    pub async fn decide(
        &self,
        id: ApprovalId,
        decision: &CallApprovalDecision,
        by: Approver<'_>,
    ) -> Result<CallApproval, ApprovalError> {
        let decided = self.decide_unaudited(id, decision, by).await;
        let event = NewAuditEvent::new(by.principal, action(decision), id);
        self.context.audit.record(match &decided {
            Ok(approval) => {
                let reason = decision
                    .reason
                    .as_ref()
                    .map(|reason| format!("; reason: {reason}"));
                let detail = describe(approval) + &reason.unwrap_or_default();
                event.affecting(approval.user.as_deref()).detail(detail)
            }
            Err(error @ (ApprovalError::NotApprover | ApprovalError::NotInPerson)) => event.refused(error),
            Err(error) => event.failed(error),
        });
        decided
    }

    async fn decide_unaudited(
        &self,
        id: ApprovalId,
        decision: &CallApprovalDecision,
        by: Approver<'_>,
    ) -> Result<CallApproval, ApprovalError> {
        // Another node may have written the request, or a further rule of it, a moment ago.
        let deadline = Deadline::within(WRITE_TIMEOUT);
        self.context.records.linearize(deadline).await?;
        let (key, record) = self.find(id)?.ok_or(ApprovalError::NotFound(id))?;
        let policy = self.context.policy.load_full();
        let seen = record.current(&policy, clock::now());
        let seen = seen.and_then(|record| seen_by(&policy, by, &record));
        seen.ok_or(ApprovalError::NotFound(id))?;
        let name = self.name_of(by.principal);
        self.write_decision(&key, id, decision, Voter::Request(by), &name)
            .await
    }

    /// The name under which a principal decides: the user's, or that of a key without a user.
    fn name_of(&self, principal: &Principal) -> String {
        let policy = self.context.policy.load();
        let user = policy.caller(principal).user();
        user.map_or_else(|| principal.name.clone(), |user| user.name.clone())
    }

    fn find(&self, id: ApprovalId) -> Result<Option<(String, ApprovalRecord)>, StoreError> {
        let mut records = self.context.records.scan_prefix("");
        let is_it = |record: &Result<(String, ApprovalRecord), StoreError>| {
            record
                .as_ref()
                .map_or(true, |(_, record)| record.approval.id == id)
        };
        records.find(is_it).transpose()
    }

    /// The record under this key, as the policy leaves it.
    fn current(&self, key: &str, policy: &Policy) -> Result<Option<Versioned<ApprovalRecord>>, StoreError> {
        let known = self.context.records.get_versioned(key)?;
        Ok(known.and_then(|Versioned { value, version }| {
            let value = value.current(policy, clock::now())?;
            Some(Versioned { value, version })
        }))
    }

    /// Writes a decision, unless the call is decided already.
    async fn write_decision(
        &self,
        key: &str,
        id: ApprovalId,
        decision: &CallApprovalDecision,
        voter: Voter<'_>,
        by: &str,
    ) -> Result<CallApproval, ApprovalError> {
        let written = retry_on_conflict!({
            let policy = self.context.policy.load_full();
            let known = self.current(key, &policy)?;
            let known = known.filter(|known| known.value.approval.id == id);
            let Versioned { value, version } = known.ok_or(ApprovalError::NotFound(id))?;
            let decided = value.decided(decision, voter, by, &policy, clock::now())?;
            let mut batch = RecordBatch::default();
            self.context.records.guard_into(&mut batch, key, Some(version));
            self.context.records.put_into(&mut batch, key, &decided)?;
            self.write(batch).await.map(|()| decided.shown(&policy))
        });
        Ok(written?)
    }

    async fn write(&self, batch: RecordBatch) -> Result<(), WriteError> {
        let deadline = Deadline::within(WRITE_TIMEOUT);
        self.context.store.write_records(batch, deadline).await
    }
}

/// The approval as the viewer sees it; `None` if the viewer may not.
fn seen_by(policy: &Policy, viewer: Approver<'_>, record: &ApprovalRecord) -> Option<CallApproval> {
    let principal = viewer.principal;
    let is_approver = record.has_approver(policy, principal);
    let is_own = policy.is_same_caller(principal, &record.identity)
        && principal
            .confined_key()
            .is_none_or(|key| record.confined_key == Some(key));
    let is_visible = is_approver || is_own || principal.may(Role::Admin);
    is_visible.then(|| CallApproval {
        can_decide: if record.is_pending() {
            !record.open_to(policy, Voter::Request(viewer)).is_empty()
        } else {
            is_approver
        },
        ..record.shown(policy)
    })
}

fn action(decision: &CallApprovalDecision) -> &'static str {
    if decision.approved {
        "approval.approve"
    } else {
        "approval.reject"
    }
}

/// The call of an approval and its missing approvers, for the audit log.
fn describe(approval: &CallApproval) -> String {
    let call = format!("{} of {} for {}", approval.tool, approval.server, approval.caller);
    match approval.waits_for() {
        Some(approvers) => format!("{call}; waits for {approvers}"),
        None => call,
    }
}
