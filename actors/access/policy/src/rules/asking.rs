//! Calls that require approval, and their approvers. Pure.

use std::collections::BTreeSet;

use troupe_protocol::access::{
    AccessRule, Delegation, NewAccessRule, Principal, Role, RuleApprover, RuleCaller, RuleEffect, User,
    UserKind,
};
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;

use super::action::Action;
use super::caller::{Caller, KeyFacts};
use super::decision::{DecisionReason, Policy};
use super::overview::PolicyAnalysis;
use super::rule::RuleMatch;

/// The most callers that a warning names.
const NAMED_CALLERS_MAX: usize = 10;

/// Of two rules that require approval, the one that records name: the one without the approver `caller`, else the first.
pub(super) fn stricter<'a>(first: &'a AccessRule, second: &'a AccessRule) -> &'a AccessRule {
    let is_lenient = |rule: &AccessRule| rule.definition.lets_caller_approve();
    if is_lenient(first) && !is_lenient(second) {
        second
    } else {
        first
    }
}

impl Caller<'_> {
    /// The stable identity: the user, else that of the principal.
    pub fn identity(&self) -> String {
        let user = self.user().map(|user| user.id.identity());
        user.unwrap_or_else(|| self.principal.identity())
    }
}

impl Policy {
    /// The rules that require approval of this action, oldest first.
    pub fn asking_rules<'a>(
        &'a self,
        caller: &'a Caller<'_>,
        server: &'a str,
        action: &'a Action<'_>,
    ) -> impl Iterator<Item = &'a AccessRule> {
        let asking = self.rules_about(caller.via(), server).filter(move |compiled| {
            compiled.rule.definition.effect == RuleEffect::Ask
                && compiled.applies(caller, server, action) == RuleMatch::Yes
        });
        asking.map(|compiled| &compiled.rule)
    }

    /// Whether the principal belongs to the user or key with this identity.
    pub fn is_same_caller(&self, principal: &Principal, identity: &str) -> bool {
        principal.has_identity(identity) || self.caller(principal).identity() == identity
    }

    /// Whether the principal may decide on a call of this identity to this server, for which a rule asks.
    pub fn may_approve(
        &self,
        principal: &Principal,
        definition: &NewAccessRule,
        identity: &str,
        server: &str,
    ) -> bool {
        let approver = self.caller(principal);
        // A limited key must not open what it cannot use.
        if approver.key().is_some_and(|key| !key.scope.is_everything()) {
            return false;
        }
        if approver.user().is_some_and(|user| !is_eligible(user, definition)) {
            return false;
        }
        if self.is_same_caller(principal, identity) {
            return definition.lets_caller_approve();
        }
        let manages_rule =
            || principal.may(Role::Admin) || owns_call(&approver.delegation(), definition, server);
        named_approvers(definition).any(|named| approver.is(named))
            || (manages_rule() && !self.has_approver(definition, Some(identity)))
    }

    /// The approvers that the rule names, if none of them can approve a call of this identity, or any call. Administrators then
    /// decide.
    pub fn lost_approvers(&self, rule: &NewAccessRule, identity: Option<&str>) -> Option<String> {
        let names: Vec<String> = named_approvers(rule).map(ToString::to_string).collect();
        (!names.is_empty() && !self.has_approver(rule, identity)).then(|| names.join(", "))
    }

    /// A warning that names the callers whose calls a rule with `in_person` would leave waiting.
    pub fn in_person_warning(&self, rule: &NewAccessRule) -> Option<String> {
        if !rule.in_person {
            return None;
        }
        let principals = PolicyAnalysis { policy: self }.principals();
        if rule.lets_caller_approve() {
            let cannot_sign_in =
                |caller: &Caller<'_>| caller.user().is_none_or(|user| user.kind != UserKind::Person);
            let names = self.covered_names(rule, &principals, cannot_sign_in)?;
            return Some(format!(
                "these callers belong to no person, so they can approve their calls only in a form of their MCP client: {names}; \
                 without forms, their calls wait for another approver"
            ));
        }
        if !rule.approvers.is_empty() {
            return None;
        }
        // An administrator can create any key, so only the session of another person counts.
        let server = rule.servers.first()?;
        let approvers: Vec<&Principal> = principals
            .iter()
            .filter(|principal| principal.key_id.is_none() && self.may_approve(principal, rule, "", server))
            .collect();
        let lacks_approver = |caller: &Caller<'_>| {
            let identity = caller.identity();
            caller.principal.may(Role::Admin)
                && approvers
                    .iter()
                    .all(|approver| self.is_same_caller(approver, &identity))
        };
        let names = self.covered_names(rule, &principals, lacks_approver)?;
        Some(format!(
            "the calls of {names} cannot be approved in person, because no other person is an administrator; add the approver `caller`"
        ))
    }

    /// The active users, and the keys without a user, that the rule covers and that meet the condition. `None` if there are none.
    fn covered_names(
        &self,
        rule: &NewAccessRule,
        principals: &[Principal],
        is_meant: impl Fn(&Caller<'_>) -> bool,
    ) -> Option<String> {
        let now = clock::now();
        let is_unusable =
            |key: &KeyFacts| key.scope.has_one_purpose() || key.expires_at.is_some_and(|end| end <= now);
        let mut names = BTreeSet::new();
        for principal in principals {
            let caller = self.caller(principal);
            if caller.key().is_some_and(is_unusable) || caller.user().is_some_and(|user| user.is_deactivated)
            {
                continue;
            }
            if rule.callers.iter().any(|named| caller.is_bound_by(named)) && is_meant(&caller) {
                names.insert(match caller.user() {
                    Some(user) => format!("user:{}", user.name),
                    None => format!("key:{}", principal.name),
                });
            }
        }
        let unnamed = names.len().saturating_sub(NAMED_CALLERS_MAX);
        let mut named: Vec<String> = names.into_iter().take(NAMED_CALLERS_MAX).collect();
        if unnamed > 0 {
            named.push(format!("and {unnamed} more"));
        }
        (!named.is_empty()).then(|| named.join(", "))
    }

    /// Who is asked to approve a call of this identity to this server.
    pub fn approvers_of(&self, rule: &NewAccessRule, identity: &str, server: &str) -> Vec<RuleApprover> {
        if self.has_approver(rule, Some(identity)) || rule.approvers == [RuleApprover::Caller] {
            return rule.approvers.clone();
        }
        let caller = rule.lets_caller_approve().then_some(RuleApprover::Caller);
        let administrators = RuleApprover::Other(RuleCaller::Role(Role::Admin));
        let owners = self
            .groups()
            .filter(|group| owns_call(&group.delegation, rule, server));
        let mut owners: Vec<_> = owners
            .map(|group| RuleApprover::Other(RuleCaller::Group(group.name.clone())))
            .collect();
        owners.sort();
        caller.into_iter().chain([administrators]).chain(owners).collect()
    }

    /// Whether the named approvers include an active user or a usable key, other than those of the caller with this identity.
    fn has_approver(&self, rule: &NewAccessRule, identity: Option<&str>) -> bool {
        let now = clock::now();
        let is_approver = |principal: Principal| {
            let approver = self.caller(&principal);
            named_approvers(rule).any(|named| approver.is(named))
                && approver.user().is_none_or(|user| is_eligible(user, rule))
                && identity.is_none_or(|identity| !self.is_same_caller(&principal, identity))
        };
        let of_user = |user: &User| Principal::of_user("", user.role, user.id);
        let of_key = |key: &KeyFacts| {
            let role = match key.user {
                Some(owner) => key.role.min(self.user(owner)?.role),
                None => key.role,
            };
            let is_usable = key.grant.is_none()
                && key.scope.is_everything()
                && key.expires_at.is_none_or(|end| end > now);
            is_usable.then(|| Principal::of_key("", role, key.id))
        };
        let mut principals = self.users().map(of_user).chain(self.keys().filter_map(of_key));
        named_approvers(rule).next().is_some() && principals.any(is_approver)
    }

    /// Whether the principal must approve this call because of a rule that was added since `planned_at`, when a conversation planned
    /// the call without the rule.
    pub fn asks_caller_since(
        &self,
        principal: &Principal,
        server: &str,
        action: &Action<'_>,
        planned_at: Timestamp,
    ) -> bool {
        let caller = self.caller(principal);
        let is_new = |rule: &AccessRule| rule.definition.lets_chat_approve() && rule.created_at >= planned_at;
        self.has_asking_rules()
            && self.decide(&caller, server, action).reason == DecisionReason::Asks
            && self.asking_rules(&caller, server, action).any(is_new)
    }
}

/// The rule as it decides who approves a call with a personal account. Approvers read the arguments, so only administrators
/// choose them.
pub(crate) fn for_personal_account(rule: &AccessRule) -> NewAccessRule {
    let mut definition = rule.definition.clone();
    // Without servers, the rule has no owners who stand in for missing approvers.
    definition.servers.clear();
    if rule.is_of_owner {
        definition
            .approvers
            .retain(|approver| *approver == RuleApprover::Caller);
    }
    definition
}

/// Whether owners manage the rule and own the called server. A virtual server with the name of theirs can lead to another.
fn owns_call(delegation: &Delegation, rule: &NewAccessRule, server: &str) -> bool {
    delegation.covers(&rule.servers) && delegation.owns.iter().any(|own| own == server)
}

/// Whether the user is active, and a person if the rule demands one.
fn is_eligible(user: &User, rule: &NewAccessRule) -> bool {
    super::caller::is_active(user) && (!rule.in_person || user.kind == UserKind::Person)
}

/// The approvers that a rule names beside the caller.
fn named_approvers(rule: &NewAccessRule) -> impl Iterator<Item = &RuleCaller> {
    rule.approvers.iter().filter_map(|approver| match approver {
        RuleApprover::Caller => None,
        RuleApprover::Other(named) => Some(named),
    })
}

/// Checks the approvers of a rule.
///
/// # Errors
/// The mistake, in words.
pub fn check_approvers(rule: &NewAccessRule) -> Result<(), String> {
    match rule.effect {
        RuleEffect::Ask => Ok(()),
        effect if rule.in_person => Err(format!("`in_person` requires the effect `ask`, not `{effect}`")),
        _ if rule.approvers.is_empty() => Ok(()),
        effect => Err(format!("`approvers` requires the effect `ask`, not `{effect}`")),
    }
}
