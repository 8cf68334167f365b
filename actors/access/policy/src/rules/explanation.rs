//! Explanations of decisions beyond [`Policy::decide`]: rules for single tools of a server, and rules that depend on the
//! arguments of a call. Pure.

use troupe_protocol::access::{AccessRule, RuleEffect, RuleId, Via};
use troupe_protocol::call_record::{Decider, DeciderKind};

use super::action::{Action, Arguments, covers};
use super::caller::Caller;
use super::decision::{Decision, DecisionReason, Policy, is_routing};
use super::rule::{CompiledRule, RuleMatch};

/// The most rules that an explanation names.
const RULES_SHOWN_MAX: usize = 10;

/// Finds the rules behind a decision.
#[derive(Clone, Copy)]
pub struct PolicyExplainer<'a> {
    pub(crate) policy: &'a Policy,
}

impl<'a> PolicyExplainer<'a> {
    /// The rules that cover tools of the server for this caller, but not its resources and prompts, in words; nothing if there are
    /// none.
    pub fn rules_for_tools(self, caller: &Caller<'_>, server: &str) -> Option<String> {
        let rules = self.policy.rules_about(caller.via(), server);
        let rules = rules
            .filter(|compiled| compiled.is_for(caller) && !covers(&compiled.rule, server, &Action::Read));
        let rules: Vec<String> = rules.map(|compiled| describe(&compiled.rule)).collect();
        let shown = rules.iter().take(RULES_SHOWN_MAX).cloned().collect::<Vec<_>>();
        match rules.len().saturating_sub(RULES_SHOWN_MAX) {
            _ if rules.is_empty() => None,
            0 => Some(shown.join(", ")),
            more => Some(format!("{} and {more} more", shown.join(", "))),
        }
    }

    /// The conditions of the rules that cover the action for this caller.
    pub fn conditions_on(self, caller: &Caller<'a>, server: &'a str, action: &Action<'_>) -> Vec<&'a str> {
        // Without arguments, every condition that reads them is open.
        let mut action = *action;
        if let Action::Tool { arguments, .. } = &mut action {
            *arguments = Arguments::Any;
        }
        let rules = self.policy.rules_about(caller.via(), server);
        let rules = rules.filter(|compiled| compiled.applies(caller, server, &action) != RuleMatch::No);
        rules
            .filter_map(|compiled| compiled.rule.definition.condition.as_deref())
            .collect()
    }

    /// The first allow rules that close the server, or the virtual server in front of it, to all other calls.
    pub fn closing_rules(self, via: Option<&Via>, server: &str) -> Vec<AccessRule> {
        let rules = self
            .policy
            .rules_about(via, server)
            .map(|compiled| &compiled.rule);
        let allowing = rules.filter(|rule| rule.definition.effect == RuleEffect::Allow);
        allowing.take(RULES_SHOWN_MAX).cloned().collect()
    }

    /// What has refused an action, for the record of calls. `None` if the decision refuses nothing.
    pub(crate) fn decider(
        self,
        decision: Decision,
        caller: &Caller<'_>,
        server: &str,
        action: &Action<'_>,
    ) -> Option<Box<Decider>> {
        let key = &caller.principal.name;
        let of_key = |what: &str| Decider::boxed(DeciderKind::Key, key, format!("key {key:?} {what}"));
        let rule = || self.policy.rule(decision.rule?);
        Some(match decision.reason {
            DecisionReason::Unrestricted
            | DecisionReason::Administrator
            | DecisionReason::Allowed
            | DecisionReason::Asks => return None,
            DecisionReason::AdminsOnly => {
                let reason = "no access rule allowed it, and the server served only administrators";
                Decider::boxed(DeciderKind::Default, "", reason)
            }
            DecisionReason::Denied => of_rule(rule()?, "denied it"),
            DecisionReason::Unclear => of_rule(rule()?, "had a condition that could not be checked for it"),
            DecisionReason::NotAllowed => of_rule(
                self.closing_rule(caller, server, action)?,
                "closed the server to all calls that no rule allows, and none allowed this one",
            ),
            DecisionReason::ClosedByDefault => {
                let reason = "no access rule allowed it, and the server was closed by default";
                Decider::boxed(DeciderKind::Default, "", reason)
            }
            DecisionReason::OutOfScope => of_key("was restricted to other servers or tools"),
            DecisionReason::NotReadOnly => {
                of_key("was restricted to tools that their server marks as read-only")
            }
            DecisionReason::KeyRevoked => of_key("had been revoked"),
            DecisionReason::KeyExpired => of_key("had expired"),
            DecisionReason::UserExpired => {
                let user = caller.user().map_or(key, |user| &user.name);
                Decider::boxed(
                    DeciderKind::User,
                    user,
                    format!("the user of {key:?} had reached the end date"),
                )
            }
            DecisionReason::UserDeactivated => {
                let user = caller.user().map_or(key, |user| &user.name);
                Decider::boxed(
                    DeciderKind::User,
                    user,
                    format!("the user of {key:?} was deactivated or removed"),
                )
            }
        })
    }

    /// An allow rule of the server, or of the virtual server if it is the one that is closed to the action.
    fn closing_rule(
        self,
        caller: &Caller<'a>,
        server: &'a str,
        action: &Action<'_>,
    ) -> Option<&'a AccessRule> {
        let mut rules: Vec<&CompiledRule> = self.policy.rules_about(caller.via(), server).collect();
        rules.retain(|compiled| compiled.rule.definition.effect == RuleEffect::Allow);
        // The caller's own rule is the one to widen.
        rules.sort_by_key(|compiled| !compiled.is_for(caller));
        let is_server_open = is_routing(server, action)
            || self.policy.serves_as_admin(caller, server)
            || rules.iter().any(|compiled| {
                compiled.is_about(server) && compiled.applies_at(caller, server, action).permits()
            });
        if !is_server_open
            && let Some(compiled) = rules.iter().copied().find(|compiled| compiled.is_about(server))
        {
            return Some(&compiled.rule);
        }
        let via = caller.via()?;
        rules.retain(|compiled| compiled.is_about_virtual(via, server));
        rules.first().copied().map(|compiled| &compiled.rule)
    }

    /// The rule whose condition decides about a permitted call once its arguments are known. `None` if the decision is the same for
    /// all arguments.
    pub fn rule_on_arguments(
        self,
        caller: &Caller<'_>,
        server: &str,
        action: &Action<'_>,
    ) -> Option<(RuleEffect, RuleId)> {
        if is_routing(server, action) {
            return None;
        }
        let mut conditional = Vec::new();
        let mut certain = Vec::new();
        let is_served = self.policy.serves_as_admin(caller, server);
        for compiled in self.policy.rules_about(caller.via(), server) {
            let effect = compiled.rule.definition.effect;
            match compiled.applies(caller, server, action) {
                _ if is_served && effect == RuleEffect::Allow && compiled.is_about(server) => {}
                RuleMatch::Perhaps if !compiled.rule.definition.after.is_empty() => {}
                RuleMatch::Perhaps => conditional.push((effect, compiled.rule.id)),
                RuleMatch::Yes => certain.push(effect),
                RuleMatch::No | RuleMatch::Unclear => {}
            }
        }
        let first = |wanted: RuleEffect| conditional.iter().find(|(effect, _)| *effect == wanted).copied();
        let unless_certain = |wanted: RuleEffect| {
            if !certain.contains(&wanted) {
                first(wanted)
            } else {
                None
            }
        };
        first(RuleEffect::Deny)
            .or_else(|| unless_certain(RuleEffect::Allow))
            .or_else(|| unless_certain(RuleEffect::Ask))
    }
}

fn of_rule(rule: &AccessRule, what: &str) -> Box<Decider> {
    let id = rule.id.to_string();
    let name = rule.definition.name.as_ref().unwrap_or(&id);
    let mut decider = Decider::boxed(DeciderKind::Rule, name, format!("access rule {name:?} {what}"));
    decider.rule = Some(id);
    decider
}

/// `deny delete_* (rule ID)`
fn describe(rule: &AccessRule) -> String {
    let definition = &rule.definition;
    let annotations = definition.annotations.iter().map(ToString::to_string);
    let tools: Vec<String> = definition.tools.iter().cloned().chain(annotations).collect();
    let tools = if tools.is_empty() {
        "all tools".to_owned()
    } else {
        tools.join(" ")
    };
    format!("{} {tools} (rule {})", definition.effect, rule.id)
}
