//! Who may use one server, in which way, and why. Pure.

use troupe_protocol::access::{Principal, RuleCaller, RuleEffect, RuleId, Via};

use super::action::Action;
use super::caller::Caller;
use super::impact::{ImpactScope, impact_of};
use super::overview::{EVERYTHING, PolicyAnalysis};
use super::server_access::upgrade_rule_id;

/// One way in which a caller may use a server.
#[derive(Debug, Clone)]
pub struct PermittedUse {
    /// `None` for calls to the server itself.
    pub via: Option<Via>,
    /// Whether the caller may make every call of the server in this way.
    pub is_complete: bool,
    /// `all`, or the calls in words.
    pub calls: String,
    pub reason: String,
    /// The allow rules that apply.
    pub rules: Vec<RuleId>,
}

impl PolicyAnalysis<'_> {
    /// What the only principal of a scope may use of its servers, and then of its virtual servers. All of them must count as new,
    /// because what may be used of a server is what its addition grants.
    pub fn permitted_uses(self, scope: &ImpactScope) -> Vec<PermittedUse> {
        let Some(principal) = scope.principals.first() else {
            return Vec::new();
        };
        let mut uses = Vec::new();
        for gain in impact_of(self.policy, self.policy, scope).gains {
            for name in &gain.servers {
                let own_name = name.strip_prefix("virtual/");
                let mut virtual_servers = scope.virtual_servers.iter();
                let found = virtual_servers.find(|(server, _)| Some(server.name.as_str()) == own_name);
                let via = found.map(|(server, shares_name)| {
                    Via::new(&server.name, *shares_name, &server.definition.items)
                });
                let behind = found.map(|(server, _)| server.servers()).unwrap_or_default();
                let mut servers: Vec<&str> = behind.iter().map(|server| server.as_str()).collect();
                if found.is_none() {
                    servers.push(name);
                }
                let principal = Principal {
                    via: via.clone().map(Into::into),
                    role: self.role_of(principal),
                    ..principal.clone()
                };
                let caller = self.policy.caller(&principal);
                let (rules, reason) = self.reason_for(&caller, &servers);
                servers.extend(own_name);
                uses.push(PermittedUse {
                    is_complete: via.is_none() && gain.calls == EVERYTHING[0],
                    calls: self.summarise_calls(&caller, &servers, &gain.calls, via.is_some()),
                    via,
                    reason,
                    rules,
                });
            }
        }
        uses.sort_by_key(|found| found.via.as_ref().map(|via| via.name.clone()));
        uses
    }

    /// The allow rules that let a caller use these servers, and the same in words.
    fn reason_for(self, caller: &Caller<'_>, servers: &[&str]) -> (Vec<RuleId>, String) {
        let mut ids = Vec::new();
        let mut reasons = Vec::new();
        let is_served = |server: &&str| self.policy.serves_as_admin(caller, server);
        if servers.iter().any(is_served) {
            reasons.push("serves administrators and their clients".to_owned());
        }
        for server in servers {
            for compiled in self.policy.rules_about(caller.via(), server) {
                let rule = &compiled.rule;
                let definition = &rule.definition;
                let applies = || compiled.applies(caller, server, &Action::Anything).permits();
                if definition.effect != RuleEffect::Allow
                    || rule.id == upgrade_rule_id()
                    || ids.contains(&rule.id)
                    || !applies()
                {
                    continue;
                }
                let named = definition.callers.iter().find(|named| caller.is(named));
                let name = definition.name.clone().unwrap_or_else(|| rule.id.to_string());
                reasons.push(format!(
                    "rule {name} allows {}",
                    named.unwrap_or(&RuleCaller::Everyone)
                ));
                ids.push(rule.id);
            }
        }
        if reasons.is_empty() {
            reasons.push("open without an allow rule".to_owned());
        }
        (ids, reasons.join("; "))
    }
}
