//! One rule, and whether it applies to an action at a server or through a virtual server. Pure.

use troupe_protocol::access::{AccessRule, RuleEffect, ServerAccess, Via};
use troupe_protocol::pattern::{matches, matches_any};
use troupe_runtime::clock;

use super::action::{Action, Arguments, covers};
use super::caller::{Caller, KeyFacts};
use super::condition::{CallerUse, Condition, ConditionInput};
use super::decision::DecisionReason;

#[derive(Debug)]
pub(super) struct CompiledRule {
    pub rule: AccessRule,
    /// The condition, if there is one. A later release may have written one that cannot be read here.
    pub condition: Option<Result<Condition, String>>,
}

/// Whether a rule applies to an action.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RuleMatch {
    Yes,
    No,
    /// It depends on the arguments or on earlier reads, which are not known yet.
    Perhaps,
    /// Its condition cannot be checked.
    Unclear,
}

impl RuleMatch {
    /// Whether an allow rule lets the action pass.
    pub fn permits(self) -> bool {
        matches!(self, Self::Yes | Self::Perhaps)
    }
}

/// What the allow rules say of one action.
#[derive(Default)]
pub(super) struct AllowVerdict<'a> {
    /// `None` while the server has no allow rule; then the first of them that applies, if one does.
    at_server: Option<Option<&'a AccessRule>>,
    /// The same for the virtual server.
    at_virtual: Option<Option<&'a AccessRule>>,
    /// A rule about the virtual server that applies and needs no right to the server.
    opened_by: Option<&'a AccessRule>,
}

impl<'a> AllowVerdict<'a> {
    /// Takes an allow rule about the server, or about the caller's virtual server.
    pub fn take(
        &mut self,
        compiled: &'a CompiledRule,
        caller: &Caller<'_>,
        server: &str,
        action: &Action<'_>,
    ) {
        let rule = &compiled.rule;
        let via = caller.via();
        if via.is_none() || compiled.is_about(server) {
            let applying = || {
                compiled
                    .applies_at(caller, server, action)
                    .permits()
                    .then_some(rule)
            };
            self.at_server = Some(self.at_server.flatten().or_else(applying));
        }
        if let Some(via) = via.filter(|via| compiled.is_about_virtual(via, server)) {
            let applying = compiled
                .applies_through(caller, via, server, action)
                .permits()
                .then_some(rule);
            self.at_virtual = Some(self.at_virtual.flatten().or(applying));
            if compiled.opens(via) && action.is_offered(via, server) {
                self.opened_by = self.opened_by.or(applying);
            }
        }
    }

    /// The rule that allows the action, if one is needed; or why the action is denied. `is_served`: the server serves the caller
    /// as an administrator.
    pub fn outcome(
        self,
        access: ServerAccess,
        is_served: bool,
    ) -> Result<Option<&'a AccessRule>, DecisionReason> {
        match (self.opened_by, self.at_virtual, self.at_server) {
            (Some(rule), ..) => Ok(Some(rule)),
            (None, Some(None), _) => Err(DecisionReason::NotAllowed),
            (None, at_virtual, _) if is_served => Ok(at_virtual.flatten()),
            (None, _, Some(None)) => Err(DecisionReason::NotAllowed),
            (None, _, None) if access == ServerAccess::Admins => Err(DecisionReason::AdminsOnly),
            (None, _, None) if access == ServerAccess::Closed => Err(DecisionReason::ClosedByDefault),
            (None, at_virtual, at_server) => Ok(at_virtual.flatten().or(at_server.flatten())),
        }
    }
}

impl CompiledRule {
    pub fn new(rule: AccessRule) -> Self {
        Self {
            condition: rule.definition.condition.as_deref().map(Condition::compile),
            rule,
        }
    }

    pub fn is_about(&self, server: &str) -> bool {
        self.rule.definition.is_about(server)
    }

    /// Whether the rule is about the virtual server through which a request reaches this server.
    pub fn is_about_virtual(&self, via: &Via, server: &str) -> bool {
        let name = via.name.as_str();
        let mut patterns = self.rule.definition.servers.iter();
        match self.rule.definition.effect {
            // A pattern that was written for servers must not close a virtual server.
            RuleEffect::Allow => {
                matches_any(&self.rule.opens_virtual_servers, name)
                    || (!via.shares_name && patterns.any(|pattern| pattern == name))
            }
            // A pattern that fits both, such as `*`, means the server.
            RuleEffect::Deny | RuleEffect::Ask => patterns
                .any(|pattern| pattern == name || (matches(pattern, name) && !matches(pattern, server))),
        }
    }

    /// Whether the rule takes the place of the allow rules of the servers behind the virtual server.
    pub fn opens(&self, via: &Via) -> bool {
        !via.shares_name && matches_any(&self.rule.opens_virtual_servers, via.name.as_str())
    }

    /// Whether a rule about the server, or about the caller's virtual server, applies.
    pub fn applies(&self, caller: &Caller<'_>, server: &str, action: &Action<'_>) -> RuleMatch {
        let Some(via) = caller.via() else {
            return self.applies_at(caller, server, action);
        };
        let at_server = if self.is_about(server) {
            self.applies_at(caller, server, action)
        } else {
            RuleMatch::No
        };
        match at_server {
            RuleMatch::No if self.is_about_virtual(via, server) => {
                self.applies_through(caller, via, server, action)
            }
            applies => applies,
        }
    }

    /// Whether a rule about the server applies.
    pub fn applies_at(&self, caller: &Caller<'_>, server: &str, action: &Action<'_>) -> RuleMatch {
        if self.is_for(caller)
            && covers(&self.rule, server, action)
            && !caller
                .via()
                .is_some_and(|via| self.excepts(via) && action.is_offered(via, server))
        {
            self.holds(caller, server, action)
        } else {
            RuleMatch::No
        }
    }

    /// Whether the rule leaves its callers what this virtual server offers.
    fn excepts(&self, via: &Via) -> bool {
        let mut names = self.rule.definition.except_servers.iter().flatten();
        !via.shares_name && names.any(|name| name == via.name.as_str())
    }

    /// Whether a rule about the virtual server applies. Its condition sees the names that the client uses.
    pub fn applies_through(
        &self,
        caller: &Caller<'_>,
        via: &Via,
        server: &str,
        action: &Action<'_>,
    ) -> RuleMatch {
        if !self.is_for(caller) {
            return RuleMatch::No;
        }
        let mut seen = self.covered_through(via, server, *action);
        let holds = |action: Action<'_>| {
            Some(self.holds(caller, via.name.as_str(), &action)).filter(|holds| *holds != RuleMatch::No)
        };
        seen.find_map(holds).unwrap_or(RuleMatch::No)
    }

    /// The action as clients of the virtual server name it, if the rule covers it. Only tasks can have several names.
    pub fn covered_through<'a>(
        &'a self,
        via: &'a Via,
        server: &'a str,
        action: Action<'a>,
    ) -> impl Iterator<Item = Action<'a>> {
        let tool = match action {
            Action::Tool { name, .. } if action.is_offered(via, server) => Some(name),
            _ => None,
        };
        let names = tool.into_iter().flat_map(move |tool| via.names_of(server, tool));
        let seen = names
            .map(move |name| action.judged_at(server).renamed(name))
            .chain(tool.is_none().then_some(action));
        // One tool can be offered twice with different fixed values, so its own name does not allow it.
        let by_own_name =
            self.rule.definition.effect != RuleEffect::Allow && covers(&self.rule, server, &action);
        seen.filter(move |seen| by_own_name || covers(&self.rule, via.name.as_str(), seen))
    }

    /// Whether the rule names the caller, and has not ended.
    pub fn is_for(&self, caller: &Caller<'_>) -> bool {
        let rule = &self.rule.definition;
        let is_named = |named| match rule.effect {
            RuleEffect::Allow => caller.is(named),
            RuleEffect::Deny | RuleEffect::Ask => caller.is_bound_by(named),
        };
        rule.callers.iter().any(is_named)
            && rule.expires_at.is_none_or(|end| end.as_jiff() > clock::precise())
    }

    fn holds(&self, caller: &Caller<'_>, server: &str, action: &Action<'_>) -> RuleMatch {
        let definition = &self.rule.definition;
        if definition.after.is_empty() || caller.read_for(definition).is_some() {
            return self.condition_holds(caller, server, action);
        }
        if caller.principal.earlier_reads.is_some()
            || self.condition_holds(caller, server, action) == RuleMatch::No
        {
            return RuleMatch::No;
        }
        RuleMatch::Perhaps
    }

    fn condition_holds(&self, caller: &Caller<'_>, server: &str, action: &Action<'_>) -> RuleMatch {
        let condition = match &self.condition {
            None => return RuleMatch::Yes,
            Some(Ok(condition)) => condition,
            Some(Err(_)) => return RuleMatch::Unclear,
        };
        let (tool, arguments) = match *action {
            Action::Tool { name, arguments, .. } => (Some(name), arguments),
            Action::Read if condition.is_about_tools => return RuleMatch::No,
            Action::Anything if condition.is_about_tools => return RuleMatch::Perhaps,
            Action::Read | Action::Anything => (None, Arguments::Given(None)),
        };
        let arguments = match arguments {
            _ if !condition.needs_arguments => None,
            Arguments::Any => return RuleMatch::Perhaps,
            Arguments::Given(arguments) => arguments,
        };
        // The rule of an owner does not stop users from creating keys, so a new key must not evade it.
        let may_evade = |key: &KeyFacts| {
            let differs = match condition.caller_use {
                CallerUse::User => false,
                CallerUse::Claims => !key.sees_claims,
                CallerUse::Credential => key.consent.is_none(),
            };
            differs && key.is_self_made && key.id.as_ulid() > self.rule.id.as_ulid()
        };
        if self.rule.is_of_owner && caller.key().is_some_and(may_evade) {
            return RuleMatch::Unclear;
        }
        let holds_for = |attributes| {
            let facts = ConditionInput {
                caller,
                attributes,
                server,
                tool,
                arguments,
            };
            match condition.holds(&facts) {
                Ok(true) => RuleMatch::Yes,
                Ok(false) => RuleMatch::No,
                Err(_) => RuleMatch::Unclear,
            }
        };
        if self.rule.definition.effect == RuleEffect::Allow || condition.caller_use == CallerUse::User {
            return holds_for(caller.attributes());
        }
        let mut outcomes = caller.binding_attributes().into_iter().map(holds_for);
        outcomes
            .find(|applies| *applies != RuleMatch::No)
            .unwrap_or(RuleMatch::No)
    }
}
