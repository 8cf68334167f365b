//! What the lists of the only servers (`except_servers`) leave their callers. A list only denies, so the servers that are closed to
//! its callers need an allow rule beside it. Several lists intersect, so the result can be less than an administrator has meant. Pure.

use troupe_protocol::access::{NewAccessRule, Principal, RuleCaller, RuleEffect, User, Via};
use troupe_protocol::server::name::BUILTIN_SERVER;
use troupe_protocol::text::quoted;

use super::action::Action;
use super::caller::is_active;
use super::decision::{Decision, DecisionReason, Policy};
use super::impact::ImpactScope;
use super::overview::PolicyAnalysis;

/// What one rule can name.
const GRANTED_SERVERS_MAX: usize = 100;

impl PolicyAnalysis<'_> {
    /// Whether a list of the only servers applies to the principal.
    pub fn has_server_list(self, principal: &Principal) -> bool {
        !server_lists(self.policy, principal).is_empty()
    }

    /// Whether a list that applied to the user under a former policy is gone, or has further servers.
    pub(super) fn lifts_server_list_of(self, before: &Policy, user: &User) -> bool {
        let principal = Principal::of_user("", user.role, user.id);
        let present = server_lists(self.policy, &principal);
        let is_kept = |former: &&[String]| {
            present
                .iter()
                .any(|list| list.iter().all(|name| former.contains(name)))
        };
        !server_lists(before, &principal).iter().all(is_kept)
    }

    /// The names of the active users who have such a list, and may use no server except the built-in one.
    pub fn users_without_servers(self, known: &ImpactScope) -> Vec<String> {
        let mut names = Vec::new();
        for user in self.policy.users().filter(|user| is_active(user)) {
            let principal = Principal::of_user("", user.role, user.id);
            let mut servers = known
                .servers
                .iter()
                .map(String::as_str)
                .filter(|name| *name != BUILTIN_SERVER);
            let mut virtual_servers = known
                .virtual_servers
                .iter()
                .map(|(server, _)| server.name.as_str());
            let may_use =
                |name| decide(self.policy, &principal, name, known).is_some_and(|decision| decision.allowed);
            if self.has_server_list(&principal) && !servers.any(may_use) && !virtual_servers.any(may_use) {
                names.push(user.name.clone());
            }
        }
        names.sort();
        names
    }

    /// The allow rules that give the users and groups of a list in this policy the servers that `former` did not have. A server
    /// of which a caller may use a part needs none, so that a narrow rule stays narrow.
    pub fn grants_for(
        self,
        list: &NewAccessRule,
        former: Option<&NewAccessRule>,
        known: &ImpactScope,
    ) -> Vec<NewAccessRule> {
        let Some(listed) = &list.except_servers else {
            return Vec::new();
        };
        let former = former.and_then(|former| former.except_servers.as_deref());
        let (policy, examples) = self.with_examples(&list.callers);
        let mut grants = Vec::new();
        for (caller, example) in list.callers.iter().zip(examples) {
            let principal = match caller {
                RuleCaller::User(name) => match policy.users().find(|user| user.name == *name) {
                    Some(user) => Principal::of_user("", user.role, user.id),
                    None => continue,
                },
                RuleCaller::Group(_) => example,
                _ => continue,
            };
            let lacks_rule = |decision: Decision| {
                use DecisionReason::{AdminsOnly, ClosedByDefault, NotAllowed};
                matches!(decision.reason, AdminsOnly | ClosedByDefault | NotAllowed)
            };
            let mut servers = listed.clone();
            servers.retain(|server| {
                !former.unwrap_or_default().contains(server)
                    && decide(&policy, &principal, server, known).is_some_and(lacks_rule)
            });
            for servers in servers.chunks(GRANTED_SERVERS_MAX) {
                let grant =
                    NewAccessRule::grant(caller.clone(), servers.to_vec(), NewAccessRule::NOTE_OF_LIST);
                grants.push(NewAccessRule {
                    expires_at: list.expires_at,
                    ..grant
                });
            }
        }
        grants
    }

    /// The servers that a rule of this policy lists or allows in vain, because other rules refuse its callers there; in words.
    pub fn refused_servers(self, rule: &NewAccessRule, known: &ImpactScope) -> Vec<String> {
        let servers = match (&rule.except_servers, rule.effect) {
            (Some(servers), _) => servers,
            (None, RuleEffect::Allow) => &rule.servers,
            (None, _) => return Vec::new(),
        };
        let (policy, examples) = self.with_examples(&rule.callers);
        let mut refused = Vec::new();
        for (caller, example) in rule.callers.iter().zip(examples) {
            let principal = match caller {
                RuleCaller::User(name) => match policy.users().find(|user| user.name == *name) {
                    Some(user) if is_active(user) => Principal::of_user("", user.role, user.id),
                    _ => continue,
                },
                RuleCaller::Group(_) | RuleCaller::Role(_) | RuleCaller::Everyone => example,
                RuleCaller::Key(_) | RuleCaller::Client(_) => continue,
            };
            for server in servers {
                let Some(decision) =
                    decide(&policy, &principal, server, known).filter(|decision| !decision.allowed)
                else {
                    continue;
                };
                let cause = match decision.rule.and_then(|id| policy.rule(id)) {
                    Some(other) if other.definition.except_servers.is_some() => {
                        format!(
                            "the rule {} leaves only other servers ({})",
                            other.id,
                            other.definition.describe()
                        )
                    }
                    _ if rule.effect == RuleEffect::Allow => continue,
                    Some(other) => format!(
                        "the rule {} denies it ({})",
                        other.id,
                        other.definition.describe()
                    ),
                    None => format!(
                        "no rule allows it; run `troupe access allow {} {server}`",
                        quoted(&caller.to_string())
                    ),
                };
                refused.push(format!("{server} stays closed to {caller}: {cause}"));
            }
        }
        refused
    }
}

fn server_lists<'a>(policy: &'a Policy, principal: &Principal) -> Vec<&'a [String]> {
    let caller = policy.caller(principal);
    // Every list is about a name that no server has.
    let rules = policy
        .rules_about(None, "")
        .filter(|compiled| compiled.is_for(&caller));
    rules
        .filter_map(|compiled| compiled.rule.definition.except_servers.as_deref())
        .collect()
}

/// Whether a principal may use anything of a server or virtual server; `None` if none has the name.
fn decide(policy: &Policy, principal: &Principal, name: &str, known: &ImpactScope) -> Option<Decision> {
    if known.servers.contains(name) {
        return Some(policy.decide(&policy.caller(principal), name, &Action::Anything));
    }
    let mut virtual_servers = known.virtual_servers.iter();
    let (server, shares_name) = virtual_servers.find(|(server, _)| server.name.as_str() == name)?;
    let items = &server.definition.items;
    let principal = principal.through(Via::new(&server.name, *shares_name, items));
    let caller = policy.caller(&principal);
    let behind = items.iter().filter(|item| item.server.as_str() != BUILTIN_SERVER);
    let decisions = behind.map(|item| policy.decide(&caller, item.server.as_str(), &Action::Anything));
    decisions.max_by_key(|decision| decision.allowed)
}
