//! The gate that every request to a server passes.
//!
//! A request [enters](CallGate::enter) and gets a permit, which is [finished](CallPermit::finish) with the outcome.
//! Rules decide first, then limits; the meter and the record get every call, refused ones too. Requests of Troupe itself
//! (health checks, lists) have no principal and do not enter.
//!
//! A request that runs while rules, groups, users or keys change is decided [again](CallGate::check_again).
//!
//! # Layout
//! - [`permit`]: the right to one request; [`refusal`]: why there is none; [`holding`]: approvals and guards
//! - [`limit_check`]: what limits plug in here; [`recording`]: what the record gets; [`early`]: requests that end before they enter
//! - [`meter`]: counts of all calls; [`interruptions`]: calls during which a node failed
//! - [`reads`]: marks for rules that depend on earlier reads

pub mod early;
mod holding;
pub(crate) mod interruptions;
pub(crate) mod limit_check;
pub(crate) mod meter;
pub(crate) mod permit;
mod reads;
pub(crate) mod recording;
mod refusal;

use std::collections::HashMap;
use std::fmt;
use std::sync::{Arc, LazyLock, OnceLock};

use parking_lot::Mutex;
use tokio::sync::watch;
use troupe_outbound::UpstreamError;
use troupe_outbound::caller_name::CallerIdentity;
use troupe_protocol::access::{Principal, Role, ToolAnnotations};
use troupe_protocol::error::{Code, Coded, Problem};
use troupe_protocol::mcp::{Descriptor, ListKind, method};
use troupe_protocol::server::ServerName;
use troupe_runtime::Deadline;

use crate::approvals::ApprovalsHandle;
use crate::call::CallContext;
use crate::call::recorder::CallRecorder;
use crate::guards::GuardsHandle;
use crate::read_marks::ReadMarks;
use crate::rules::action::{Action, Arguments};
use crate::rules::caller::Caller;
use crate::rules::decision::{Decision, Policy};
use crate::rules::handle::PolicyHandle;
use limit_check::{LimitCheck, LimitPermit};
use meter::CallMeter;
use permit::{CallPermit, OpenRecord};
pub use refusal::{AccessDenied, CallRefused};

/// Why a request is refused that a rule lets only a person permit.
const NOT_APPROVABLE: &str = "an access rule requires an approval, but only tool calls can be approved; ask an \
    administrator to change the rule";

/// Decides where no policy is followed.
static OPEN: LazyLock<Policy> = LazyLock::new(Policy::default);

/// See the module. Everything is permitted until a policy is followed.
#[derive(Default)]
pub struct CallGate {
    pub(super) policy: OnceLock<PolicyHandle>,
    pub(super) limits: OnceLock<Arc<dyn LimitCheck>>,
    pub(super) meter: Arc<CallMeter>,
    pub(super) recorder: OnceLock<Arc<dyn CallRecorder>>,
    pub(super) approvals: OnceLock<ApprovalsHandle>,
    pub(super) guards: OnceLock<GuardsHandle>,
    marks: OnceLock<ReadMarks>,
    /// By client: how many more served requests are counted; see [`early`].
    served_left: Mutex<HashMap<String, u8>>,
}

impl fmt::Debug for CallGate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("CallGate")
    }
}

impl CallGate {
    /// The name and the groups that servers get.
    pub fn caller_identity(&self, principal: &Principal) -> CallerIdentity {
        let groups = self.ask_policy(|policy| policy.caller(principal).groups().map(str::to_owned).collect());
        let mut groups: Vec<String> = groups.unwrap_or_default();
        groups.sort();
        CallerIdentity {
            name: self.caller_name(principal),
            groups,
        }
    }

    /// The name that servers get. People name their own keys, so a key's name must not pass for a user's.
    pub fn caller_name(&self, principal: &Principal) -> String {
        let policy = self.policy.get().map(PolicyHandle::load);
        match policy
            .as_ref()
            .and_then(|policy| policy.user_of(&principal.identity()))
        {
            Some(user) => user.name.clone(),
            None if principal.key_id.is_some() => format!("key:{}", principal.name),
            None => principal.name.clone(),
        }
    }

    /// Decides by this policy from now on. Only the first one counts.
    pub fn follow(&self, policy: PolicyHandle) {
        // A node has one set of records.
        let _ = self.policy.set(policy);
    }

    /// Checks these limits from now on. Only the first ones count.
    pub fn limit_by(&self, limits: Arc<dyn LimitCheck>) {
        let _ = self.limits.set(limits);
    }

    /// Records calls there from now on. Only the first recorder counts.
    pub fn record_to(&self, recorder: Arc<dyn CallRecorder>) {
        let _ = self.recorder.set(recorder);
    }

    /// Tells when callers may be shown other servers or tools; nothing where no policy is followed.
    pub fn list_changes(&self) -> Option<watch::Receiver<u64>> {
        self.policy.get().map(PolicyHandle::list_changes)
    }

    /// Whether the gate has nothing to ask.
    pub fn is_open(&self) -> bool {
        self.policy.get().is_none()
            && self.limits.get().is_none()
            && self.recorder.get().is_none()
            && self.guards.get().is_none()
    }

    /// Whether the decision about a request needs the tool's annotations.
    pub fn needs_annotations(&self, context: &CallContext<'_>) -> bool {
        let is_about_tool = context.method == method::TOOLS_CALL || context.task_tool.is_some();
        let policy = if is_about_tool { self.policy.get() } else { None };
        policy.is_some_and(|policy| {
            let policy = policy.load();
            policy.needs_annotations(context.principal, context.server.as_str())
        })
    }

    /// Whether the principal may do this at the server: for lists, searches and streams.
    pub fn allows(&self, principal: &Principal, server: &str, action: &Action<'_>) -> bool {
        let Some(policy) = self.policy.get() else {
            return true;
        };
        let policy = policy.load();
        policy.decide(&policy.caller(principal), server, action).allowed
    }

    /// Whether the principal is a client that a person has connected with OAuth.
    pub fn is_grant(&self, principal: &Principal) -> bool {
        let policy = self.policy.get().map(PolicyHandle::load);
        policy.is_some_and(|policy| policy.caller(principal).grant().is_some())
    }

    /// Whether the principal is an administrator, or a client that one has connected.
    pub fn acts_for_admin(&self, principal: &Principal) -> bool {
        let policy = self.policy.get();
        policy.is_none_or(|policy| policy.acts_for_admin(principal))
    }

    /// What the policy answers; `None` without a policy.
    pub fn ask_policy<T>(&self, question: impl FnOnce(&crate::Policy) -> T) -> Option<T> {
        self.policy.get().map(|policy| question(&policy.load()))
    }

    /// Whether the rules may admit others than administrators to the server, and the cluster knows such a user.
    pub fn is_shared(&self, server: &ServerName) -> bool {
        self.policy.get().is_some_and(|policy| {
            let policy = policy.load();
            policy.may_serve_others(server.as_str()) && policy.users().any(|user| user.role != Role::Admin)
        })
    }

    /// Whether the principal may use everything at every server.
    pub fn permits_everything(&self, principal: &Principal) -> bool {
        let Some(policy) = self.policy.get() else {
            return true;
        };
        let policy = policy.load();
        policy.permits_everything(&policy.caller(principal))
    }

    /// Whether no rule or scope tells the tools of a server apart for the principal.
    pub fn shows_all_tools(&self, principal: &Principal, server: &str) -> bool {
        let policy = self.policy.get();
        policy.is_none_or(|policy| policy.shows_all_tools(principal, server))
    }

    /// Which entries of a list the principal may use; `None` if all.
    pub fn permitted(
        &self,
        principal: &Principal,
        server: &str,
        kind: ListKind,
        things: &[Descriptor],
    ) -> Option<Vec<bool>> {
        let policy = self.policy.get()?.load();
        let caller = policy.caller(principal);
        if policy.permits_everything(&caller) {
            return None;
        }
        let is_permitted = |thing: &Descriptor| {
            let action = match kind {
                ListKind::Tools => Action::Tool {
                    name: &thing.name,
                    annotations: ToolAnnotations::of_tool(&thing.raw),
                    arguments: Arguments::Any,
                },
                _ => Action::Read,
            };
            policy.decide(&caller, server, &action).allowed
        };
        let permitted: Vec<bool> = things.iter().map(is_permitted).collect();
        permitted.contains(&false).then_some(permitted)
    }

    /// Refuses a request to a server of which the principal may use nothing, so that the server is not started for it. Other
    /// requests [enter](Self::enter) once there is a connection.
    ///
    /// # Errors
    /// [`UpstreamError::Denied`].
    pub fn check_server(&self, context: &CallContext<'_>) -> Result<(), UpstreamError> {
        if self.allows(context.principal, context.server.as_str(), &Action::Anything) {
            return Ok(());
        }
        self.refuse(context)
    }

    /// Refuses a forbidden call whose server has failed, so that its caller learns of the rule and not of the failure. A rule that
    /// needs the tool's annotations cannot be applied without the server.
    ///
    /// # Errors
    /// [`UpstreamError::Denied`].
    pub fn check_unsent(&self, context: &CallContext<'_>) -> Result<(), UpstreamError> {
        let is_decidable = context.counted_as().is_some() && !self.needs_annotations(context);
        if is_decidable && self.check_again(context).is_err() {
            return self.refuse(context);
        }
        Ok(())
    }

    /// Gives the reason of a denial, and records it.
    fn refuse(&self, context: &CallContext<'_>) -> Result<(), UpstreamError> {
        let entered = self.enter(context).map(drop);
        entered.map_err(|refused| refused.into_error(context.server, context.subject()))
    }

    /// Whether guards would change the arguments of a call, which is not made.
    ///
    /// # Errors
    /// The reason for which a guard refuses them.
    pub async fn guards_change(
        &self,
        context: &CallContext<'_>,
        deadline: Deadline,
    ) -> Result<bool, Box<Problem>> {
        let Some(guards) = self.guards.get() else {
            return Ok(false);
        };
        match guards.check_request(context, deadline).await {
            Ok(checked) => Ok(checked.changed.is_some()),
            Err(refusal) => Err(Problem::new(refusal.code, refusal.reason).into()),
        }
    }

    /// Lets a request through to its server.
    ///
    /// # Errors
    /// [`CallRefused`].
    pub fn enter(&self, context: &CallContext<'_>) -> Result<CallPermit, CallRefused> {
        let followed = self.policy.get();
        // Before the decision, so that no later change is missed.
        let withdrawals = followed.map(PolicyHandle::withdrawals);
        let loaded = followed.map(PolicyHandle::load);
        let policy = loaded.as_ref().map_or(&*OPEN, |policy| &***policy);
        let caller = policy.caller(context.principal);
        let name = context.name();
        let tool = if context.method == method::TOOLS_CALL {
            name.as_deref()
        } else {
            None
        };
        let record = |rule| self.open_record(context, &caller, name.as_deref(), rule);
        let refuse = |rule, decider, refused: CallRefused| {
            if let Some(mut record) = record(rule) {
                record.decided_by(decider);
                record.refuse(&refused);
            }
            Err(refused)
        };
        let decision = match self.judge(policy, &caller, context, tool) {
            Ok(decision) => decision,
            Err(denial) => {
                if let Some(mut record) = record(denial.rule) {
                    record.decided_by(denial.decider);
                    record.deny(denial.is_for_arguments);
                }
                return Err(CallRefused::Denied(denial.reason));
            }
        };
        let rule = decision.rule;
        if let Some(needed) = holding::needed(policy, &caller, &decision, context, tool) {
            return match tool {
                Some(_) => Err(CallRefused::NeedsApproval(Box::new(needed))),
                // Only calls of tools can be approved.
                None => refuse(rule, None, CallRefused::Denied(NOT_APPROVABLE.to_owned())),
            };
        }
        let limits = if context.counted_as().is_some() {
            self.limits.get()
        } else {
            None
        };
        let admitted = limits.map(|limits| limits.admit(&caller, context.server, tool, context.source));
        let limit = match admitted {
            Some(Err(limited)) => {
                return refuse(rule, limited.decider.clone(), CallRefused::Limited(limited));
            }
            Some(Ok(permit)) => permit,
            None => LimitPermit::default(),
        };
        Ok(CallPermit {
            record: record(rule).map(OpenRecord::running),
            limit,
            withdrawals,
        })
    }

    /// Decides again on a request that has entered, because the records have changed.
    ///
    /// # Errors
    /// [`AccessDenied`] when the request may not go on.
    pub fn check_again(&self, context: &CallContext<'_>) -> Result<(), AccessDenied> {
        let Some(policy) = self.policy.get() else {
            return Ok(());
        };
        if policy.is_out_of_date() {
            let reason = "the node has been cut off from the majority of its cluster for too long".to_owned();
            return Err(AccessDenied::unchecked(
                reason,
                "the node was cut off from its cluster",
            ));
        }
        let policy = policy.load();
        let name = context.name();
        let tool = if context.method == method::TOOLS_CALL {
            name.as_deref()
        } else {
            None
        };
        self.judge(&policy, &policy.caller(context.principal), context, tool)
            .map(drop)
    }

    /// Why a request is permitted.
    pub(super) fn judge(
        &self,
        policy: &Policy,
        caller: &Caller<'_>,
        context: &CallContext<'_>,
        tool: Option<&str>,
    ) -> Result<Decision, AccessDenied> {
        let limits = self.limits.get();
        let is_selective = policy.is_selective(caller) || limits.is_some_and(|limits| limits.is_selective());
        let action = context.action(tool, is_selective);
        let action = action
            .map_err(|reason| AccessDenied::unchecked(reason, "its name or arguments were ambiguous"))?;
        let decision = policy.decide(caller, context.server.as_str(), &action);
        if decision.allowed {
            return Ok(decision);
        }
        let decider = policy
            .explainer()
            .decider(decision, caller, context.server.as_str(), &action);
        let mut denial = AccessDenied::of(policy, decision, decider);
        denial.is_for_arguments = action
            .with_any_arguments()
            .is_some_and(|any| policy.decide(caller, context.server.as_str(), &any).allowed);
        if let Some(read) = decision
            .rule
            .and_then(|rule| caller.read_for(&policy.rule(rule)?.definition))
        {
            denial.reason = format!("{}, because the caller has received {read}", denial.reason);
        }
        Err(denial)
    }

    /// Refuses and records a call that access rules deny or that exceeds a limit, so that no webhook of a guard is asked about it.
    /// The call does not count yet: what guards make of it [enters](Self::enter) as every other call does.
    ///
    /// # Errors
    /// [`CallRefused::Denied`] or [`CallRefused::Limited`].
    pub async fn check_before_guards(&self, context: &CallContext<'_>) -> Result<(), CallRefused> {
        let policy = self.policy.get().map(PolicyHandle::load_full).unwrap_or_default();
        let caller = policy.caller(context.principal);
        let name = context.name();
        let tool = if context.is_tool_call() {
            name.as_deref()
        } else {
            None
        };
        let refuse = |rule, decider, refused: CallRefused| {
            if let Some(record) = self.open_refused(context, rule, refused.code(), decider) {
                record.refuse(&refused);
            }
            refused
        };
        let decision = self.judge(&policy, &caller, context, tool).map_err(|denial| {
            if let Some(record) = self.open_refused(context, denial.rule, Code::AccessDenied, denial.decider)
            {
                record.deny(denial.is_for_arguments);
            }
            CallRefused::Denied(denial.reason)
        })?;
        let limits = if context.counted_as().is_some() {
            self.limits.get()
        } else {
            None
        };
        let Some(limits) = limits else {
            return Ok(());
        };
        let checked = limits.check_room(&caller, context.server, tool, context.source);
        let room = checked.await;
        room.map_err(|limited| {
            refuse(
                decision.rule,
                limited.decider.clone(),
                CallRefused::Limited(limited),
            )
        })
    }
}
