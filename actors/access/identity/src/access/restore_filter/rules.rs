//! The access rules that were added, removed or made stricter since a backup. What was allowed since then is undone as usual.

use std::collections::{HashMap, HashSet};

use troupe_protocol::access::{AccessRule, NewAccessRule, RuleCaller, RuleEffect, RuleId};
use troupe_runtime::clock;
use troupe_store::RecordChange;

use super::RestoreFilter;

const NOTE_OF_ENDED: &str = "Was removed after a restored backup, and keeps its servers closed";

/// Finds the present form of a rule of the backup.
pub(super) struct RuleMatches {
    /// A rule that was removed and added again has another ID, but its name or text.
    by_name: HashMap<String, RuleId>,
    matched: HashSet<RuleId>,
}

impl RuleMatches {
    pub(super) fn among<'a>(present: impl Iterator<Item = &'a AccessRule>) -> Self {
        Self {
            by_name: present.map(|rule| (name_of(rule), rule.id)).collect(),
            matched: HashSet::new(),
        }
    }
}

impl RestoreFilter {
    pub(super) fn rule(&mut self, change: RecordChange) -> Result<RecordChange, String> {
        let Some(mut rule) = change.value::<AccessRule>()? else {
            return Ok(change);
        };
        let rules = &self.present.directory().rules;
        let namesake = || rules.get(self.rules.by_name.get(&name_of(&rule))?);
        let Some(present) = rules.get(&rule.id).or_else(namesake) else {
            if !self.is_withdrawn(&rule.definition) {
                return Ok(change);
            }
            // Without the rule, its servers could be open to everyone.
            self.report.ended_rules.push(shown(&rule));
            rule.definition.expires_at = Some(clock::now());
            NOTE_OF_ENDED.clone_into(&mut rule.definition.note);
            return change.with_value(&rule);
        };
        self.rules.matched.insert(present.id);
        let kept = AccessRule {
            id: rule.id,
            ..present.clone()
        };
        if present.definition.is_same_as(&rule.definition) {
            return Ok(change);
        }
        if present.definition.note == NOTE_OF_ENDED && is_stricter(&present.definition, &rule.definition) {
            self.report.ended_rules.push(shown(&rule));
            return change.with_value(&kept);
        }
        if !self.withdrawals.is_later_rule(present) {
            return Ok(change);
        }
        if is_stricter(&present.definition, &rule.definition) && !self.names_gone_server(&rule.definition) {
            self.report.kept_rules.push(shown(&kept));
            return change.with_value(&kept);
        }
        self.report.reverted_rules.push(shown(&kept));
        Ok(change)
    }

    /// A rule for removed users alone returns, because they return deactivated.
    fn is_withdrawn(&self, rule: &NewAccessRule) -> bool {
        let directory = self.present.directory();
        let is_removed = |caller: &RuleCaller| {
            let is_back = matches!(caller, RuleCaller::User(name) if directory.user_named(name).is_ok());
            self.withdrawals.is_removed_user(caller) && !is_back
        };
        rule.effect == RuleEffect::Allow
            && rule.expires_at.is_none_or(|end| end > clock::now())
            && !rule.callers.iter().all(is_removed)
            && self.withdrawals.is_rule_withdrawn(rule)
    }

    /// Such a server returns under its former name, which the present rule lacks.
    fn names_gone_server(&self, rule: &NewAccessRule) -> bool {
        let mut servers = rule.servers.iter().chain(rule.except_servers.iter().flatten());
        servers.any(|server| self.withdrawals.is_server_gone(server))
    }

    /// The deny and ask rules that the backup lacks, and that stay.
    pub(super) fn later_restrictions(&self) -> impl Iterator<Item = &AccessRule> {
        self.present.directory().rules.values().filter(|rule| {
            !self.undoes_withdrawals
                && rule.definition.effect != RuleEffect::Allow
                && !self.rules.matched.contains(&rule.id)
                && self.withdrawals.is_later_rule(rule)
        })
    }
}

fn name_of(rule: &AccessRule) -> String {
    let rule = &rule.definition;
    rule.name.clone().unwrap_or_else(|| rule.describe())
}

pub(super) fn shown(rule: &AccessRule) -> String {
    format!("{} ({})", rule.id, rule.definition.describe())
}

/// Whether `new` certainly allows no call that `old` does not. Patterns and conditions count as texts.
fn is_stricter(new: &NewAccessRule, old: &NewAccessRule) -> bool {
    match (old.effect, new.effect) {
        (RuleEffect::Allow, RuleEffect::Allow) => is_within(new, old),
        (RuleEffect::Allow, _) => true,
        _ => is_within(old, new),
    }
}

/// Whether `outer` has the same effect on every call that `inner` is about.
fn is_within(inner: &NewAccessRule, outer: &NewAccessRule) -> bool {
    fn is_subset<T: PartialEq>(part: &[T], whole: &[T]) -> bool {
        part.iter().all(|item| whole.contains(item))
    }
    let has_its_exceptions = match (&outer.except_servers, &inner.except_servers) {
        (Some(outer), Some(inner)) => is_subset(outer, inner),
        (outer, _) => outer.is_none(),
    };
    let has_its_tools =
        outer.tools.is_empty() || (!inner.tools.is_empty() && is_subset(&inner.tools, &outer.tools));
    let ends_in_time = outer
        .expires_at
        .is_none_or(|end| inner.expires_at.is_some_and(|own| own <= end));
    let rest = NewAccessRule {
        callers: outer.callers.clone(),
        servers: outer.servers.clone(),
        except_servers: outer.except_servers.clone(),
        tools: outer.tools.clone(),
        expires_at: outer.expires_at,
        ..inner.clone()
    };
    is_subset(&inner.callers, &outer.callers)
        && is_subset(&inner.servers, &outer.servers)
        && has_its_exceptions
        && has_its_tools
        && ends_in_time
        && rest.is_same_as(outer)
}
