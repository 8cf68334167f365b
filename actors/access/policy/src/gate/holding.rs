//! What may hold a call at the gate, or change what its caller sees: approvals and guards.

use troupe_protocol::access::{Principal, RuleId};
use troupe_protocol::mcp::{Descriptor, ListKind};
use troupe_protocol::server::ServerName;

use super::CallGate;
use crate::approvals::ApprovalsHandle;
use crate::call::{ApprovalNeeded, ApprovalProof, CallContext};
use crate::guards::GuardsHandle;
use crate::rules::action::{Action, Arguments};
use crate::rules::caller::Caller;
use crate::rules::decision::{Decision, DecisionReason, Policy};
use crate::stored_results::ResultsHandle;

/// The approval that a permitted request still needs.
pub(super) fn needed(
    policy: &Policy,
    caller: &Caller<'_>,
    decision: &Decision,
    context: &CallContext<'_>,
    tool: Option<&str>,
) -> Option<ApprovalNeeded> {
    // A task was approved with the call that began it.
    let is_asked = decision.reason == DecisionReason::Asks && context.task_tool.is_none();
    if !is_asked {
        return None;
    }
    let rule = decision.rule?;
    let action = Action::Tool {
        name: tool.unwrap_or(context.method),
        annotations: context.annotations,
        arguments: Arguments::Given(context.arguments()),
    };
    let mut rules: Vec<RuleId> = policy
        .asking_rules(caller, context.server.as_str(), &action)
        .map(|rule| rule.id)
        .collect();
    if !rules.contains(&rule) {
        rules.push(rule); // of a request that is not a tool call
    }
    let is_satisfied = |approved: &ApprovalProof| rules.iter().all(|rule| approved.rules.contains(rule));
    if context.approved.is_some_and(is_satisfied) {
        return None;
    }
    let lets_chat_approve = |rule: &RuleId| {
        let rule = policy.rule(*rule);
        rule.is_some_and(|rule| rule.definition.lets_chat_approve())
    };
    Some(ApprovalNeeded {
        rule,
        after: rules
            .iter()
            .find_map(|rule| caller.read_for(&policy.rule(*rule)?.definition))
            .cloned(),
        lets_chat_approve: rules.iter().all(lets_chat_approve),
        rules,
        identity: caller.identity(),
        user: caller.user().map(|user| user.name.clone()),
    })
}

impl CallGate {
    /// Requests approvals with this handle from now on. Only the first one counts.
    pub fn approve_with(&self, approvals: ApprovalsHandle) {
        let _ = self.approvals.set(approvals);
    }

    /// Checks calls with these guards from now on. Only the first handle counts.
    pub fn guard_with(&self, guards: GuardsHandle) {
        let _ = self.guards.set(guards);
    }

    /// Where approvals are kept, if some call may need one.
    pub fn asking(&self) -> Option<&ApprovalsHandle> {
        let approvals = self.approvals.get()?;
        approvals.policy().load().has_asking_rules().then_some(approvals)
    }

    /// Whether a call that was interrupted still waited for its approval. Then it was certainly not made.
    pub fn waits_for_approval(&self, call: &CallContext<'_>) -> bool {
        let approvals = self.approvals.get();
        approvals.is_some_and(|approvals| approvals.has_unused(call).unwrap_or(false))
    }

    /// Whether some requests wait for a person, depend on earlier reads, or are looked through by guards.
    pub fn is_guarded(&self) -> bool {
        self.guards().is_some()
            || self.policy.get().is_some_and(|policy| {
                let policy = policy.load();
                (policy.has_asking_rules() && self.approvals.get().is_some()) || policy.depends_on_reads()
            })
    }

    /// The guards, if there is one.
    pub fn guards(&self) -> Option<&GuardsHandle> {
        self.guards.get().filter(|guards| !guards.is_empty())
    }

    /// The stored results and long calls; `None` for a gate that is not part of a node.
    pub fn stored_results(&self) -> Option<&ResultsHandle> {
        self.guards.get().map(GuardsHandle::stored_results)
    }

    /// A server's instructions without the data that guards hide.
    pub fn shown_instructions(&self, server: &ServerName, instructions: Option<&str>) -> Option<String> {
        let text = instructions?.to_owned();
        Some(match self.guards() {
            Some(guards) => guards.mask_text(server, text),
            None => text,
        })
    }

    /// An item of a server's list as this principal sees it at a virtual server. The names are those of the virtual server's
    /// definition, and stay.
    pub fn shown_item(
        &self,
        principal: &Principal,
        server: &ServerName,
        kind: ListKind,
        item: &Descriptor,
    ) -> Option<Descriptor> {
        self.guards()?.shown_item(principal, server, kind, item)
    }
}
