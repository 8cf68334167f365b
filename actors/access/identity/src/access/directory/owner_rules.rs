//! Rules that name a removed user or group: those of owners, and all at an erasure. No caller gains access by the removal. Pure.

use troupe_policy::erasure::Erasure;
use troupe_protocol::access::{AccessRule, NewAccessRule, Role, RuleApprover, RuleCaller, RuleEffect, User};
use troupe_protocol::time::Timestamp;

use super::state::{NAMES_MAX, UserDirectory, is_in_condition};

impl UserDirectory {
    /// The rules of owners that name this user or group, without the name.
    pub fn owner_rules_without(&self, gone: &RuleCaller, now: Timestamp) -> Vec<AccessRule> {
        let mut changed = Vec::new();
        for known in self.rules.values().filter(|rule| rule.is_of_owner) {
            let mut rule = known.clone();
            self.remove_name(&mut rule.definition, gone, now);
            if rule != *known {
                changed.push(rule);
            }
        }
        changed
    }

    /// A rule after the erasure of a user; `None` if it restricted only that user.
    pub fn rule_after_erasure(&self, known: &AccessRule, user: &User, now: Timestamp) -> Option<AccessRule> {
        let gone = RuleCaller::User(user.name.clone());
        let mut rule = known.clone();
        let definition = &mut rule.definition;
        if definition.effect != RuleEffect::Allow && definition.callers.iter().all(|caller| *caller == gone) {
            return None;
        }
        if let Some(condition) = &mut definition.condition {
            *condition = with_other_user(condition, &user.name, &Erasure::of(user.id).pseudonym());
        }
        self.remove_name(definition, &gone, now);
        if definition.expires_at != known.definition.expires_at {
            "Was for an erased user, and keeps its servers closed".clone_into(&mut definition.note);
        }
        Some(rule)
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

/// Replaces a name where a condition compares it with `caller.user`. Elsewhere, the same text can mean something else.
fn with_other_user(condition: &str, name: &str, other: &str) -> String {
    let mut text = condition.to_owned();
    for quote in ['"', '\''] {
        let literal = format!("{quote}{name}{quote}");
        for (start, _) in text.clone().rmatch_indices(&literal) {
            let end = start + literal.len();
            let is_whole_operand = !text[end..].trim_start().starts_with(['+', '.']);
            if is_whole_operand
                && left_operand(&text[..start]).is_some_and(|left| left.trim_end().ends_with("caller.user"))
            {
                text.replace_range(start..end, &format!("{quote}{other}{quote}"));
            }
        }
    }
    text
}

/// What precedes the `==`, `!=` or `in [` whose operand or element follows this text.
fn left_operand(text: &str) -> Option<&str> {
    let text = text.trim_end();
    if text.ends_with(['[', ',']) {
        let (before, _) = text
            .rsplit_once('[')
            .filter(|(_, elements)| !elements.contains(']'))?;
        return before.trim_end().strip_suffix("in");
    }
    text.strip_suffix("==").or_else(|| text.strip_suffix("!="))
}

/// What an erasure has done to a rule.
pub(super) fn describe_change(before: &NewAccessRule, after: &NewAccessRule) -> String {
    if before.condition.is_some() && after.condition.is_none() {
        "has lost its condition, so other users can lose access; write the rule again".to_owned()
    } else if before.expires_at == after.expires_at {
        format!("is now: {}", after.describe())
    } else {
        "has ended, and keeps its servers closed".to_owned()
    }
}
