//! Whom each server serves without an allow rule, and how that follows the changes of the default and of rules. Pure.
//!
//! The lists name only the servers that differ from the default. So no way of adding a server needs a write here, and a
//! node that knows a server before anything else gives it the default.

use std::collections::{BTreeSet, HashMap};

use serde::{Deserialize, Serialize};
use troupe_protocol::access::{
    AccessDefault, AccessRule, NewAccessDefault, NewAccessRule, Role, RuleCaller, RuleEffect, RuleId,
    ServerAccess, UserId,
};
use troupe_protocol::server::name::BUILTIN_SERVER;
use troupe_protocol::setup::AccessSetup;
use troupe_runtime::clock;
use ulid::Ulid;

use super::caller::{Caller, KeyFacts, is_active};
use super::decision::Policy;

/// The default for new servers, and the servers that differ from it. Its `open_servers` are sorted.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServerDefaults {
    #[serde(flatten)]
    pub default: AccessDefault,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    admin_servers: BTreeSet<String>,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    closed_servers: BTreeSet<String>,
}

/// The ID of the rule that admits administrators at nodes of the previous release, which know no [`ServerAccess::Admins`].
pub fn upgrade_rule_id() -> RuleId {
    RuleId::from_ulid(Ulid::from_parts(0, 1))
}

fn closes(rule: &AccessRule, server: &str) -> bool {
    rule.definition.closes(server) && rule.id != upgrade_rule_id()
}

fn has_allow_rule(rules: &[&AccessRule], server: &str) -> bool {
    rules.iter().any(|rule| closes(rule, server))
}

impl From<AccessDefault> for ServerDefaults {
    fn from(default: AccessDefault) -> Self {
        Self::default().with_default(default)
    }
}

impl ServerDefaults {
    /// The same lists with another default, which may change the access to any server.
    #[must_use]
    pub fn with_default(self, mut default: AccessDefault) -> Self {
        if !default.closed {
            default = AccessDefault::default();
        }
        default.open_servers.sort();
        default.open_servers.dedup();
        Self { default, ..self }
    }

    /// The access to a server, whatever its rules.
    pub fn access(&self, server: &str) -> ServerAccess {
        let open = || {
            let names = &self.default.open_servers;
            names.binary_search_by(|name| name.as_str().cmp(server)).is_ok()
        };
        if self.admin_servers.contains(server) {
            ServerAccess::Admins
        } else if self.closed_servers.contains(server) {
            ServerAccess::Closed
        } else if server == BUILTIN_SERVER || open() {
            ServerAccess::Open
        } else {
            self.default.of_new_servers()
        }
    }

    /// Whether every user may call the server under these rules, unless a rule denies it.
    pub fn is_open(&self, server: &str, rules: &[&AccessRule]) -> bool {
        self.access(server) == ServerAccess::Open && !has_allow_rule(rules, server)
    }

    /// Lets the next server of this name get the default.
    pub fn forget(&mut self, server: &str) {
        self.admin_servers.remove(server);
        self.closed_servers.remove(server);
        self.default.open_servers.retain(|name| name != server);
    }

    pub fn rename(&mut self, old: &str, new: &str) {
        for names in [&mut self.admin_servers, &mut self.closed_servers] {
            if names.remove(old) {
                names.insert(new.to_owned());
            }
        }
    }

    /// [`ServerAccess::Open`] means the default.
    fn set(&mut self, server: &str, access: ServerAccess) {
        self.forget(server);
        match access {
            _ if access == self.default.of_new_servers() => {}
            ServerAccess::Admins => drop(self.admin_servers.insert(server.to_owned())),
            ServerAccess::Closed => drop(self.closed_servers.insert(server.to_owned())),
            ServerAccess::Open => {}
        }
    }

    /// Closes a server. Without an allow rule it serves administrators, unless new servers do not.
    fn close(&mut self, server: &str, rules: &[&AccessRule]) {
        if has_allow_rule(rules, server) || self.default.of_new_servers() == ServerAccess::Closed {
            self.set(server, ServerAccess::Closed);
        } else {
            self.set(server, ServerAccess::Admins);
        }
    }

    /// The state after a change of the default. Nobody gains access to a server that has an allow rule.
    #[must_use]
    pub fn changed_to(
        &self,
        default: AccessDefault,
        servers: &BTreeSet<String>,
        rules: &[&AccessRule],
    ) -> Self {
        let mut after = Self::from(default);
        if after.default == self.default {
            return self.clone();
        }
        let is_same_kind = after.default.of_new_servers() == self.default.of_new_servers();
        for server in servers {
            let has_rule = has_allow_rule(rules, server);
            let is_opened = after.access(server) == ServerAccess::Open && (after.default.closed || !has_rule);
            match self.access(server) {
                _ if is_opened => {}
                ServerAccess::Admins => after.set(server, ServerAccess::Admins),
                ServerAccess::Closed if is_same_kind => after.set(server, ServerAccess::Closed),
                ServerAccess::Open | ServerAccess::Closed if has_rule => {
                    after.set(server, ServerAccess::Closed)
                }
                ServerAccess::Open | ServerAccess::Closed => {}
            }
        }
        after
    }

    /// The state after a change of the default, in which the servers that are open stay open.
    #[must_use]
    pub fn closed(&self, admins: bool, servers: &BTreeSet<String>, rules: &[&AccessRule]) -> Self {
        let open_servers = if self.default.closed {
            self.default.open_servers.clone()
        } else {
            let open = servers.iter().filter(|server| self.is_open(server, rules));
            open.cloned().collect()
        };
        let default = AccessDefault {
            closed: true,
            admins,
            open_servers,
        };
        self.changed_to(default, servers, rules)
    }

    /// What becomes of the state of an earlier release: its servers keep their callers, and later ones serve administrators.
    #[must_use]
    pub fn migrated(&self, servers: &BTreeSet<String>, rules: &[&AccessRule]) -> Self {
        if self.default.closed {
            return self.clone();
        }
        self.closed(true, servers, rules)
    }

    /// The state after an administrator's request.
    #[must_use]
    pub fn after(&self, new: NewAccessDefault, servers: &BTreeSet<String>, rules: &[&AccessRule]) -> Self {
        if new.closed {
            self.closed(new.admins, servers, rules)
        } else {
            self.changed_to(AccessDefault::default(), servers, rules)
        }
    }

    /// The default, and the access to those of the `shown` servers that differ from it.
    pub fn to_setup(&self, shown: &BTreeSet<String>) -> AccessSetup {
        AccessSetup {
            admin_servers: self.admin_servers.intersection(shown).cloned().collect(),
            closed_servers: self.closed_servers.intersection(shown).cloned().collect(),
            ..self.default.clone().into()
        }
    }

    /// The servers whose access another cluster could not tell from the default and these rules.
    pub fn exceptions(&self, rules: &[&AccessRule]) -> BTreeSet<String> {
        let closed = self.closed_servers.iter();
        let closed = closed.filter(|server| self.default.closed || !has_allow_rule(rules, server));
        closed.chain(&self.admin_servers).cloned().collect()
    }

    /// Gives the servers that a setup lists their access. The others keep theirs, so that an older file opens nothing.
    pub fn restrict(&mut self, setup: &AccessSetup) {
        for server in &setup.admin_servers {
            self.set(server, ServerAccess::Admins);
        }
        for server in &setup.closed_servers {
            self.set(server, ServerAccess::Closed);
        }
    }

    /// Keeps these servers closed while the rules `before` are replaced by those `after`, one by one and in any order.
    pub fn keep_closed_during(
        &mut self,
        servers: &BTreeSet<String>,
        before: &[&AccessRule],
        after: &[&AccessRule],
    ) {
        let by_id: HashMap<RuleId, &AccessRule> = before.iter().map(|rule| (rule.id, *rule)).collect();
        for server in servers {
            let closes_throughout = |rule: &&AccessRule| {
                closes(rule, server) && by_id.get(&rule.id).is_some_and(|former| closes(former, server))
            };
            if self.access(server) == ServerAccess::Open && !after.iter().any(closes_throughout) {
                self.close(server, after);
            }
        }
    }

    /// Keeps the servers closed that lose an allow rule. Returns those that would be open otherwise.
    pub fn follow_rules(
        &mut self,
        before: &[&AccessRule],
        after: &[&AccessRule],
        servers: &BTreeSet<String>,
    ) -> Vec<String> {
        let by_id: HashMap<RuleId, &AccessRule> = after.iter().map(|rule| (rule.id, *rule)).collect();
        let mut kept_closed = Vec::new();
        for former in before {
            let present = by_id.get(&former.id);
            if former.definition.effect != RuleEffect::Allow || present == Some(former) {
                continue;
            }
            for server in servers {
                let is_lost = closes(former, server) && !present.is_some_and(|rule| closes(rule, server));
                if !is_lost || self.access(server) == ServerAccess::Admins {
                    continue;
                }
                if self.access(server) == ServerAccess::Open {
                    kept_closed.push(server.clone());
                }
                self.close(server, after);
            }
        }
        kept_closed
    }
}

impl Policy {
    /// Whom a server serves, besides those whom its allow rules name.
    pub fn server_access(&self, server: &str) -> ServerAccess {
        match self.defaults.access(server) {
            ServerAccess::Open if self.analysis().is_closed(server) => ServerAccess::Closed,
            access => access,
        }
    }

    /// Whether the caller is an administrator, or a client that an administrator has connected. The key of such a client has
    /// the role `user`; it belongs to the administrator's user, or shares the data of the administrator's key.
    pub fn acts_for_admin(&self, caller: &Caller<'_>) -> bool {
        let Some(key) = caller.key() else {
            return caller.principal.role == Role::Admin;
        };
        let is_admin = |id: UserId| {
            self.user(id)
                .is_some_and(|user| user.role == Role::Admin && is_active(user))
        };
        let is_admin_key = |key: &KeyFacts| {
            key.role == Role::Admin
                && key.expires_at.is_none_or(|end| end > clock::now())
                && key.sponsor.is_none_or(is_admin)
        };
        match (key.user, key.acts_for) {
            (Some(user), _) => is_admin(user),
            (None, Some(parent)) => self.key(parent).is_some_and(is_admin_key),
            (None, None) => is_admin_key(key),
        }
    }

    /// Whether the caller needs no allow rule at this server, because it serves administrators.
    pub fn serves_as_admin(&self, caller: &Caller<'_>, server: &str) -> bool {
        self.defaults.access(server) == ServerAccess::Admins && self.acts_for_admin(caller)
    }

    /// Whether some server refuses this caller without any rule.
    pub(super) fn closes_servers_to(&self, caller: &Caller<'_>) -> bool {
        let has_closed = self.defaults.default.of_new_servers() == ServerAccess::Closed
            || !self.defaults.closed_servers.is_empty();
        has_closed || (self.has_servers_for_admins() && !self.acts_for_admin(caller))
    }

    pub(super) fn has_servers_for_admins(&self) -> bool {
        self.defaults.default.admins || !self.defaults.admin_servers.is_empty()
    }

    /// Whether anybody but administrators and their clients may be able to call the server. True where that is uncertain.
    pub fn may_serve_others(&self, server: &str) -> bool {
        let is_for_others = |rule: &AccessRule| {
            let definition = &rule.definition;
            let mut callers = definition.callers.iter();
            // What is behind a virtual server is not known here.
            (closes(rule, server) || !rule.opens_virtual_servers.is_empty())
                && definition.expires_at.is_none_or(|end| end > clock::now())
                && callers.any(|caller| *caller != RuleCaller::Role(Role::Admin))
        };
        self.server_access(server) == ServerAccess::Open || self.rules().any(is_for_others)
    }

    /// The rule with [`upgrade_rule_id`] that these servers need, if any.
    pub fn upgrade_rule(&self, servers: &BTreeSet<String>) -> Option<NewAccessRule> {
        let mut servers: Vec<String> = servers.iter().cloned().collect();
        servers.retain(|server| self.defaults.access(server) == ServerAccess::Admins);
        let mut callers = vec![RuleCaller::Role(Role::Admin)];
        for principal in self.analysis().principals() {
            let is_client = principal.key_id.is_some() && principal.role != Role::Admin;
            if is_client && self.acts_for_admin(&self.caller(&principal)) {
                callers.push(RuleCaller::Key(principal.name));
            }
        }
        callers.sort();
        (!servers.is_empty()).then(|| NewAccessRule {
            name: Some("administrators-during-upgrade".to_owned()),
            note: "Troupe removes this rule when all nodes are upgraded".to_owned(),
            ..NewAccessRule::new(RuleEffect::Allow, callers, servers)
        })
    }
}
