//! Explanations of decisions beyond [`Policy::decide`]: rules for single tools of a server, and rules that depend on the
//! arguments of a call. Pure.

use troupe_protocol::access::{AccessRule, RuleEffect, RuleId, Via};

use super::action::{Action, Arguments, covers};
use super::caller::Caller;
use super::decision::{Policy, is_routing};
use super::rule::Applies;

/// The most rules that an explanation names.
const RULES_SHOWN_MAX: usize = 10;

impl Policy {
    /// The rules that cover tools of the server for this caller, but not its resources and prompts, in words; nothing if there are
    /// none.
    pub fn rules_for_tools(&self, caller: &Caller<'_>, server: &str) -> Option<String> {
        let rules = self.rules_about(caller.via(), server);
        let rules = rules
            .filter(|compiled| compiled.is_for(caller) && !covers(&compiled.rule, server, &Action::Read));
        let rules: Vec<String> = rules.map(|compiled| in_words(&compiled.rule)).collect();
        let shown = rules.iter().take(RULES_SHOWN_MAX).cloned().collect::<Vec<_>>();
        match rules.len().saturating_sub(RULES_SHOWN_MAX) {
            _ if rules.is_empty() => None,
            0 => Some(shown.join(", ")),
            more => Some(format!("{} and {more} more", shown.join(", "))),
        }
    }

    /// The conditions of the rules that cover the action for this caller.
    pub fn conditions_on<'a>(
        &'a self,
        caller: &Caller<'a>,
        server: &'a str,
        action: &Action<'_>,
    ) -> Vec<&'a str> {
        // Without arguments, every condition that reads them is open.
        let mut action = *action;
        if let Action::Tool { arguments, .. } = &mut action {
            *arguments = Arguments::Any;
        }
        let rules = self.rules_about(caller.via(), server);
        let rules = rules.filter(|compiled| compiled.applies(caller, server, &action) != Applies::No);
        rules
            .filter_map(|compiled| compiled.rule.definition.condition.as_deref())
            .collect()
    }

    /// The first allow rules that close the server, or the virtual server in front of it, to all other calls.
    pub fn closing_rules(&self, via: Option<&Via>, server: &str) -> Vec<AccessRule> {
        let rules = self.rules_about(via, server).map(|compiled| &compiled.rule);
        let allowing = rules.filter(|rule| rule.definition.effect == RuleEffect::Allow);
        allowing.take(RULES_SHOWN_MAX).cloned().collect()
    }

    /// The rule whose condition decides about a permitted call once its arguments are known. `None` if the decision is the same for
    /// all arguments.
    pub fn rule_on_arguments(
        &self,
        caller: &Caller<'_>,
        server: &str,
        action: &Action<'_>,
    ) -> Option<(RuleEffect, RuleId)> {
        if is_routing(server, action) {
            return None;
        }
        let (mut conditional, mut certain) = (Vec::new(), Vec::new());
        for compiled in self.rules_about(caller.via(), server) {
            let effect = compiled.rule.definition.effect;
            match compiled.applies(caller, server, action) {
                Applies::Perhaps => conditional.push((effect, compiled.rule.id)),
                Applies::Yes => certain.push(effect),
                Applies::No | Applies::Unclear => {}
            }
        }
        let first = |wanted: RuleEffect| conditional.iter().find(|(effect, _)| *effect == wanted).copied();
        let unless_certain = |wanted: RuleEffect| first(wanted).filter(|_| !certain.contains(&wanted));
        first(RuleEffect::Deny)
            .or_else(|| unless_certain(RuleEffect::Allow))
            .or_else(|| unless_certain(RuleEffect::Ask))
    }
}

/// `deny delete_* (rule ID)`
fn in_words(rule: &AccessRule) -> String {
    let definition = &rule.definition;
    let annotations = definition.annotations.iter().map(ToString::to_string);
    let tools: Vec<String> = definition.tools.iter().cloned().chain(annotations).collect();
    let tools = match tools.is_empty() {
        true => "all tools".to_owned(),
        false => tools.join(" "),
    };
    format!("{} {tools} (rule {})", definition.effect, rule.id)
}
