//! Calls that wait for their approval.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use troupe_protocol::access::{AccessRule, Principal};
use troupe_protocol::call_approval::{ApprovalId, CallApproval, CallApprovalDecision, CallApprovalState};
use troupe_protocol::call_record::{Decider, DeciderKind};
use troupe_protocol::error::Code;
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;
use troupe_runtime::{Deadline, boxed_future};
use troupe_store::replicated::Conflict;
use troupe_store::{RecordBatch, Versioned, WriteError, retry_on_conflict};

use super::form::FormAnswer;
use super::record::{ApprovalRecord, AskedCall, Voter};
use super::{ApprovalError, ApprovalsHandle, action, describe};
use crate::audit::NewAuditEvent;
use crate::{ApprovalNeeded, ApprovalProof, CallContext, CallSource, Policy};

/// The most approvals in the cluster, and of the calls of one identity.
const APPROVALS_MAX: usize = 1_000;
const APPROVALS_OF_ONE_MAX: usize = 50;
/// Expired records that are removed with one write.
const REMOVED_AT_ONCE_MAX: usize = 16;
/// The longest time that the call of a client waits for a decision. Most clients time out soon after; they can repeat the call later.
pub(super) const CLIENT_WAIT_MAX: Duration = Duration::from_secs(30);
/// The share of its remaining time that a call waits for a decision. The rest is for the call itself.
const WAIT_SHARE: f64 = 0.75;
/// Timers and the clock of records differ slightly.
const EXPIRY_MARGIN: Duration = Duration::from_secs(1);

/// How long a call waits for a decision. In a chat, only the time limit of the turn bounds the wait.
pub(super) fn wait_max(source: &CallSource, remaining: Duration) -> Duration {
    let share = remaining.mul_f64(WAIT_SHARE);
    if source.is_chat() {
        share
    } else {
        share.min(CLIENT_WAIT_MAX)
    }
}

/// The end of the wait of a call that begins to wait now.
pub fn wait_deadline(source: &CallSource, deadline: Deadline) -> Deadline {
    Deadline::within(wait_max(source, deadline.remaining()))
}

/// The approval of a call with its current state.
pub struct PendingApproval {
    key: String,
    known: Versioned<ApprovalRecord>,
    /// Has the access rules by which the approval was requested.
    policy: Arc<Policy>,
    /// Whether the record is gone, because another call with the same arguments has used it.
    is_used: bool,
}

/// The right to make one call. The approval is used up.
pub struct ApprovalGrant {
    pub approved: ApprovalProof,
    /// Nothing for a call that its caller approved on the way.
    used: Option<(String, ApprovalRecord)>,
}

impl PendingApproval {
    pub fn approval(&self) -> CallApproval {
        self.known.value.shown(&self.policy)
    }

    pub fn is_pending(&self) -> bool {
        !self.is_used && self.known.value.is_pending()
    }

    /// A time by which the request has expired, unless it is decided or extended.
    pub fn expired_by(&self) -> Deadline {
        let left_ms = self.known.value.approval.expires_at.unix_ms() - clock::now().unix_ms();
        Deadline::within(Duration::from_millis(u64::try_from(left_ms).unwrap_or(0)) + EXPIRY_MARGIN)
    }

    /// Whether the caller's answer to a form would satisfy a rule.
    pub fn asks_caller(&self) -> bool {
        self.is_open_to(Voter::Form)
    }

    fn is_open_to(&self, voter: Voter<'_>) -> bool {
        self.is_pending() && !self.known.value.open_to(&self.policy, voter).is_empty()
    }

    /// Who has rejected the call, for the record of calls.
    pub fn rejecter(&self) -> Option<Box<Decider>> {
        let approval = self.approval();
        let is_rejected = approval.state == CallApprovalState::Rejected;
        if !is_rejected {
            return None;
        }
        let by = approval.decided_by?;
        let mut decider = Decider::boxed(
            DeciderKind::Approver,
            &by,
            format!("{by} rejected it as an approver"),
        );
        decider.rule = Some(approval.rule.to_string());
        Some(decider)
    }

    /// Why the call cannot be made now: the code, and the reason for the caller.
    pub fn refusal(&self) -> (Code, String) {
        let approval = self.approval();
        if approval.state == CallApprovalState::Rejected {
            let by = approval.decided_by.as_deref().unwrap_or("an approver");
            let reason = approval.reason.map(|reason| format!(" (reason: {reason})"));
            let reason = format!("{by} rejected the call{}", reason.unwrap_or_default());
            return (Code::ApprovalRejected, reason);
        }
        let awaited = if !self.is_used { approval.waits_for() } else { None };
        let Some(approvers) = awaited else {
            let reason = "another call has used the approval; repeat the call to request a new approval";
            return (Code::ApprovalNeeded, reason.to_owned());
        };
        let id = approval.id;
        let after = approval
            .after
            .as_ref()
            .map(|read| format!(", because it follows {read}"))
            .unwrap_or_default();
        let given = approval.approved_by().map(|by| format!("; {by} approved"));
        // It names no command, because the agent that reads it may have a shell and an approver's key.
        let reason = format!(
            "the call requires approval {id}{after}, and waits for {approvers}{given}. Tell the user, and repeat the \
             call with the same arguments after a person has approved it",
            given = given.unwrap_or_default(),
        );
        (Code::ApprovalNeeded, reason)
    }
}

impl ApprovalsHandle {
    /// The approval of exactly this call. Requests one if there is none, and adds the rules that it lacks. `None` if a rule was
    /// removed, so that the gate must decide again.
    ///
    /// # Errors
    /// [`ApprovalError`].
    #[boxed_future]
    pub async fn ask(
        &self,
        needed: &ApprovalNeeded,
        context: &CallContext<'_>,
    ) -> Result<Option<PendingApproval>, ApprovalError> {
        let call = AskedCall::new(&needed.identity, context)?;
        let policy = self.context.policy.load_full();
        if needed.rules.iter().any(|rule| policy.rule(*rule).is_none()) {
            return Ok(None);
        }
        let is_shared = |record: &ApprovalRecord| record.rules.iter().any(|rule| needed.rules.contains(rule));
        let records = &self.context.records;
        let mut removed_max = REMOVED_AT_ONCE_MAX;
        let (key, known) = retry_on_conflict!({
            let now = clock::now();
            let (key, version, record, mut batch) = match self.record_of(&call, &policy, is_shared)? {
                Some((key, known)) => match known.value.extended(&needed.rules, &policy, now) {
                    Some(record) => (key, Some(known.version), record, RecordBatch::default()),
                    None => {
                        return Ok(Some(PendingApproval {
                            key,
                            known,
                            policy,
                            is_used: false,
                        }));
                    }
                },
                None => {
                    let key = call.key(needed.rule);
                    // Only a record that is over is replaced. One that another node has just written fails the guard.
                    let former = records.get_versioned(&key)?;
                    let former = former.filter(|former| former.value.clone().current(&policy, now).is_none());
                    let batch = self.room(&key, &needed.identity, now, removed_max)?;
                    let version = former.map(|former| former.version);
                    let is_personal = (self.context.has_personal_accounts)(context.server);
                    (key, version, call.question(needed, is_personal, now), batch)
                }
            };
            // Calls that ask at the same time would remove the same records, and conflict again and again.
            removed_max = 0;
            records.guard_into(&mut batch, &key, version);
            records.put_into(&mut batch, &key, &record)?;
            match self.write(batch).await {
                Ok(()) => {
                    self.audit_request(&record, &policy, context.principal);
                    // An equal call may have used or replaced the approval already.
                    let stored = self.record_of(&call, &policy, is_shared)?;
                    stored
                        .filter(|(_, known)| known.value.extended(&needed.rules, &policy, now).is_none())
                        .ok_or_else(|| Conflict::at(records.name(), &key).into())
                }
                Err(error) => Err(error),
            }
        })?;
        Ok(Some(PendingApproval {
            key,
            known,
            policy,
            is_used: false,
        }))
    }

    /// A current record of this call. Its key depends on the rules at the time of the request, so all records are searched.
    fn record_of(
        &self,
        call: &AskedCall<'_>,
        policy: &Policy,
        is_wanted: impl Fn(&ApprovalRecord) -> bool,
    ) -> Result<Option<(String, Versioned<ApprovalRecord>)>, ApprovalError> {
        for record in self.context.records.scan_versioned("") {
            let (key, Versioned { value, version }) = record?;
            if call.has_record(&key, &value)
                && let Some(value) = value.current(policy, clock::now()).filter(&is_wanted)
            {
                return Ok(Some((key, Versioned { value, version })));
            }
        }
        Ok(None)
    }

    fn audit_request(&self, record: &ApprovalRecord, policy: &Policy, caller: &Principal) {
        let lost = |rule: &AccessRule| policy.lost_approvers(&rule.definition, Some(&record.identity));
        let lost: Vec<String> = record.access_rules(policy).filter_map(lost).collect();
        let call = describe(&record.shown(policy));
        let event = NewAuditEvent::new(caller, "approval.ask", record.approval.id);
        self.context.audit.record(event.detail(if lost.is_empty() {
            call
        } else {
            format!(
                "{call}; administrators decide, because the approvers of the access rule ({}) cannot approve \
                 the call",
                lost.join(", ")
            )
        }));
    }

    /// A batch that removes at most so many records that have expired or lost their access rules.
    fn room(
        &self,
        key: &str,
        identity: &str,
        now: Timestamp,
        removed_max: usize,
    ) -> Result<RecordBatch, ApprovalError> {
        let mut all = 0;
        let mut of_one = 0;
        let mut removed = 0;
        let mut batch = RecordBatch::default();
        let records = &self.context.records;
        let policy = self.context.policy.load();
        for record in records.scan_versioned("") {
            let (other, record) = record?;
            if other == key {
                continue;
            }
            if let Some(current) = record.value.current(&policy, now) {
                all += 1;
                of_one += usize::from(current.identity == identity);
            } else if removed < removed_max {
                records.guard_into(&mut batch, &other, Some(record.version));
                records.remove_into(&mut batch, &other);
                removed += 1;
            }
        }
        match (all, of_one) {
            (APPROVALS_MAX.., _) => Err(ApprovalError::Full(APPROVALS_MAX)),
            (_, APPROVALS_OF_ONE_MAX..) => Err(ApprovalError::Full(APPROVALS_OF_ONE_MAX)),
            _ => Ok(batch),
        }
    }

    /// Waits until approvers or a webhook have decided, at most until the deadline. Returns the state after that, or `None` if the
    /// access rules have changed, so that the gate must decide again.
    ///
    /// # Errors
    /// When the store cannot read the record.
    #[boxed_future]
    pub async fn decided(
        &self,
        mut question: PendingApproval,
        call: &CallContext<'_>,
        deadline: Deadline,
    ) -> Result<Option<PendingApproval>, ApprovalError> {
        let mut changes = self.context.records.follow();
        let mut policy_changes = self.context.policy.changes();
        let approval = question.approval();
        let webhooks = self.context.guards.decide_approval(&approval, call, deadline);
        let mut webhooks = std::pin::pin!(webhooks.fuse());
        let mut has_timed_out = deadline.is_over();
        loop {
            let policy = self.context.policy.load_full();
            if !has_timed_out && !policy.rules().eq(question.policy.rules()) {
                return Ok(None);
            }
            question.policy = policy;
            self.read_again(&mut question)?;
            if has_timed_out || !question.is_pending() {
                return Ok(Some(question));
            }
            tokio::select! {
                Some(_) = changes.next() => {}
                Ok(()) = policy_changes.changed() => {}
                // Written here and not in the future, which ends with the change that the decision is: the audit log would miss it.
                Some((by, decision)) = &mut webhooks => {
                    self.decide_for_webhook(&question.key, &approval, &decision, &by, call.principal).await;
                }
                // On a busy node, this task can see the timeout before an earlier decision: the record is read once more.
                () = tokio::time::sleep_until(deadline.instant()) => has_timed_out = true,
            }
        }
    }

    fn read_again(&self, question: &mut PendingApproval) -> Result<(), ApprovalError> {
        let known = self.current(&question.key, &question.policy)?;
        match known.filter(|known| known.value.approval.id == question.known.value.approval.id) {
            Some(known) => question.known = known,
            None => question.is_used = true,
        }
        Ok(())
    }

    /// Writes the caller's answer to its client's form.
    ///
    /// # Errors
    /// When the answer cannot be written.
    pub async fn answer_form(
        &self,
        question: &mut PendingApproval,
        answer: FormAnswer,
        caller: &Principal,
    ) -> Result<(), ApprovalError> {
        match answer {
            FormAnswer::Nothing => Ok(()),
            FormAnswer::Approved => self.answer(question, true, Voter::Form, caller).await,
            FormAnswer::Rejected => self.answer(question, false, Voter::Form, caller).await,
        }
    }

    /// Writes the approval that the caller gave in a chat before the call, if a rule accepts it.
    ///
    /// # Errors
    /// When the approval cannot be written.
    pub async fn answer_chat(
        &self,
        question: &mut PendingApproval,
        caller: &Principal,
    ) -> Result<(), ApprovalError> {
        if question.is_open_to(Voter::Chat) {
            self.answer(question, true, Voter::Chat, caller).await
        } else {
            Ok(())
        }
    }

    async fn answer(
        &self,
        question: &mut PendingApproval,
        approved: bool,
        voter: Voter<'_>,
        caller: &Principal,
    ) -> Result<(), ApprovalError> {
        let decision = CallApprovalDecision {
            approved,
            reason: None,
        };
        let id = question.known.value.approval.id;
        let by = self.name_of(caller);
        match self
            .write_decision(&question.key, id, &decision, voter, &by)
            .await
        {
            Ok(decided) => {
                let event = NewAuditEvent::new(caller, action(&decision), id);
                self.context.audit.record(
                    event
                        .affecting(decided.user.as_deref())
                        .detail(describe(&decided)),
                );
            }
            Err(error @ (ApprovalError::Store(_) | ApprovalError::Write(_))) => return Err(error),
            // An approver has decided meanwhile, or the rules have changed.
            Err(_) => {}
        }
        self.read_again(question)
    }

    async fn decide_for_webhook(
        &self,
        key: &str,
        approval: &CallApproval,
        decision: &CallApprovalDecision,
        by: &str,
        asked_by: &Principal,
    ) {
        let decided = self
            .write_decision(key, approval.id, decision, Voter::Webhook, by)
            .await;
        let event = NewAuditEvent::new(asked_by, action(decision), approval.id);
        let call = describe(decided.as_ref().unwrap_or(approval));
        let event = event
            .affecting(approval.user.as_deref())
            .detail(format!("{call}; decided by {by}"));
        self.context.audit.record(match decided {
            Ok(_) => event,
            Err(error) => event.failed(error),
        });
    }

    /// Whether an approval of exactly this call exists, pending or decided. An approval is removed before its call is made, so a call
    /// that was interrupted and still has its approval was not made.
    ///
    /// # Errors
    /// [`ApprovalError`].
    pub(crate) fn has_unused(&self, call: &CallContext<'_>) -> Result<bool, ApprovalError> {
        let policy = self.context.policy.load();
        let identity = policy.caller(call.principal).identity();
        // If the caller's "yes" satisfies all rules, a chat makes the call without a record.
        let is_needed = |record: &ApprovalRecord| {
            let mut rules = record.access_rules(&policy);
            !call.source.is_chat() || rules.any(|rule| !rule.definition.lets_chat_approve())
        };
        let found = self.record_of(&AskedCall::new(&identity, call)?, &policy, is_needed)?;
        Ok(found.is_some())
    }

    /// Uses up an approval, so that its call can be made. `None` if another call has used the approval.
    ///
    /// # Errors
    /// When the write fails or its outcome is unknown.
    pub async fn use_up(&self, question: &PendingApproval) -> Result<Option<ApprovalGrant>, ApprovalError> {
        let record = &question.known.value;
        if question.is_used
            || record.approval.state != CallApprovalState::Approved
            || record.is_over(clock::now())
        {
            return Ok(None);
        }
        let mut batch = RecordBatch::default();
        let records = &self.context.records;
        let key = &question.key;
        records.guard_into(&mut batch, key, Some(question.known.version));
        records.remove_into(&mut batch, key);
        match self.write(batch).await {
            Ok(()) => Ok(Some(ApprovalGrant {
                approved: ApprovalProof {
                    rules: record.rules.clone(),
                    by: record.approval.decided_by.clone().unwrap_or_default(),
                },
                used: Some((key.clone(), record.clone())),
            })),
            Err(WriteError::Conflict(_)) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    /// Checks that an approval still exists, pending or decided.
    ///
    /// # Errors
    /// [`ApprovalError::Gone`] if it has expired, was used or withdrawn, or has lost its access rules.
    pub fn check_current(&self, id: ApprovalId) -> Result<(), ApprovalError> {
        let policy = self.context.policy.load();
        let current = self
            .find(id)?
            .and_then(|(_, record)| record.current(&policy, clock::now()));
        current.map(drop).ok_or(ApprovalError::Gone(id))
    }

    /// Removes the approval of a cancelled call. A rejection stays.
    ///
    /// # Errors
    /// When the record cannot be read or removed.
    pub async fn withdraw(&self, id: ApprovalId) -> Result<(), ApprovalError> {
        let records = &self.context.records;
        retry_on_conflict!({
            let Some((key, _)) = self.find(id)? else {
                return Ok(());
            };
            let Some(known) = records.get_versioned(&key)? else {
                return Ok(());
            };
            if known.value.approval.id != id || known.value.approval.state == CallApprovalState::Rejected {
                return Ok(());
            }
            let mut batch = RecordBatch::default();
            records.guard_into(&mut batch, &key, Some(known.version));
            records.remove_into(&mut batch, &key);
            self.write(batch).await
        })?;
        Ok(())
    }

    /// Restores an approval whose call was certainly not executed.
    pub async fn give_back(&self, grant: ApprovalGrant) {
        let Some((key, record)) = grant.used else {
            return;
        };
        let mut batch = RecordBatch::default();
        self.context.records.guard_into(&mut batch, &key, None);
        let put = self.context.records.put_into(&mut batch, &key, &record);
        let written = match put {
            Ok(()) => self.write(batch).await,
            Err(error) => Err(error.into()),
        };
        if let Err(error) = written {
            tracing::warn!(approval = %record.approval.id, %error, "cannot store an unused approval; the call has to be approved again");
        }
    }
}

impl ApprovalGrant {
    /// The caller approved the call itself, where it was asked before: in a conversation.
    pub fn of_caller(needed: &ApprovalNeeded, context: &CallContext<'_>) -> Self {
        Self {
            approved: ApprovalProof {
                rules: needed.rules.clone(),
                by: needed.user.as_ref().unwrap_or(&context.principal.name).clone(),
            },
            used: None,
        }
    }
}
