//! Rules that name a removed user or group: those of owners, and all at an erasure. No caller gains access by the removal. Pure.

use troupe_protocol::access::{AccessRule, NewAccessRule, Role, RuleApprover, RuleCaller, RuleEffect};
use troupe_protocol::time::Timestamp;

use super::state::{Directory, NAMES_MAX, is_in_condition};

impl Directory {
    /// The rules of owners that name this user or group, without the name.
    pub fn owner_rules_without(&self, gone: &RuleCaller, now: Timestamp) -> Vec<AccessRule> {
        let mut changed = self.rules_without(gone, now);
        changed.retain(|rule| rule.is_of_owner);
        changed
    }

    /// The same for all rules.
    pub fn rules_without(&self, gone: &RuleCaller, now: Timestamp) -> Vec<AccessRule> {
        let mut changed = Vec::new();
        for known in self.rules.values() {
            let mut rule = known.clone();
            self.remove_name(&mut rule.definition, gone, now);
            if rule != *known {
                changed.push(rule);
            }
        }
        changed
    }

    fn remove_name(&self, rule: &mut NewAccessRule, gone: &RuleCaller, now: Timestamp) {
        let allows = rule.effect == RuleEffect::Allow;
        if !allows && rule.callers.contains(gone) {
            rule.callers.extend(self.members_of(gone));
            rule.callers.sort();
            rule.callers.dedup();
        }
        rule.callers.retain(|caller| caller != gone);
        rule.approvers
            .retain(|approver| !matches!(approver, RuleApprover::Other(named) if named == gone));
        if rule.callers.len() > NAMES_MAX {
            rule.callers = vec![RuleCaller::Everyone];
        }
        // A condition cannot be rewritten safely, so the rule takes its strictest meaning.
        if is_in_condition(rule, gone) {
            rule.condition = None;
            if allows {
                rule.callers.clear();
            }
        }
        // A rule needs a caller. One that has ended applies to no call, and an allow rule still closes its servers.
        if rule.callers.is_empty() {
            rule.callers.push(RuleCaller::Role(Role::Admin));
            rule.expires_at = Some(now);
        }
    }

    /// Callers that include all members of a group.
    fn members_of(&self, caller: &RuleCaller) -> Vec<RuleCaller> {
        let RuleCaller::Group(name) = caller else {
            return Vec::new();
        };
        // Only the authorization server knows who has a claim.
        if self
            .groups
            .get(name)
            .is_some_and(|group| !group.claims.is_empty())
        {
            return vec![RuleCaller::Everyone];
        }
        let members = self.users.values().filter(|user| user.groups.contains(name));
        members.map(|user| RuleCaller::User(user.name.clone())).collect()
    }
}
