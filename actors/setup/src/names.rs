//! Finds the names in a setup that match nothing. Pure.

use std::collections::{BTreeSet, HashSet};

use troupe_protocol::access::{RuleApprover, RuleCaller};
use troupe_protocol::pattern::matches;
use troupe_protocol::server::name::BUILTIN_SERVER;
use troupe_protocol::setup::Setup;

use crate::Id;
use crate::files::{Fault, closest};

const FAULTS_MAX: usize = 100;

/// The names that exist after a setup is applied.
pub(super) struct Names<'a> {
    ids: BTreeSet<(&'a str, &'a str)>,
    keys: HashSet<&'a str>,
    pub faults: Vec<Fault>,
    /// Keys, which cannot be part of a setup, and patterns may be meant for later.
    pub notes: BTreeSet<String>,
}

impl<'a> Names<'a> {
    pub fn new(ids: impl Iterator<Item = &'a Id>, keys: HashSet<&'a str>) -> Self {
        let ids = ids.map(|(table, name)| (table.as_str(), name.as_str()));
        Self {
            ids: ids.chain([("servers", BUILTIN_SERVER)]).collect(),
            keys,
            faults: Vec::new(),
            notes: BTreeSet::new(),
        }
    }

    fn of(&self, tables: &'a [&'a str]) -> impl Iterator<Item = &'a str> {
        tables.iter().flat_map(|table| {
            self.ids
                .range((*table, "")..)
                .take_while(move |(own, _)| own == table)
                .map(|(_, name)| *name)
        })
    }

    fn require(&mut self, path: [&str; 3], what: &str, tables: &'a [&'a str], name: &'a str) {
        if name.contains('*') && what == "server" {
            if !self.of(tables).any(|known| matches(name, known)) {
                self.notes
                    .insert(format!("{}: no server matches `{name}` yet", path.join(".")));
            }
            return;
        }
        let exists = tables.iter().any(|table| self.ids.contains(&(*table, name)));
        if !exists && self.faults.len() < FAULTS_MAX {
            let text = format!("no {what} matches `{name}`{}", closest(name, self.of(tables)));
            self.faults.push(Fault::at(&path, text));
        }
    }

    fn server(&mut self, path: [&str; 3], name: &'a str) {
        self.require(path, "server", &["servers", "virtual_servers"], name);
    }

    fn key(&mut self, name: &str) {
        if !self.keys.contains(name) {
            self.notes.insert(format!(
                "the key {name} does not exist; rules and limits apply to it once it is created"
            ));
        }
    }

    fn caller(&mut self, path: [&str; 3], caller: &'a RuleCaller) {
        match caller {
            RuleCaller::User(name) => self.require(path, "user", &["users"], name),
            RuleCaller::Group(name) => self.require(path, "group", &["groups"], name),
            RuleCaller::Key(name) => self.key(name),
            RuleCaller::Everyone | RuleCaller::Role(_) => {}
        }
    }

    /// The names of servers are not checked in objects that stay as they are: single commands accept servers that come later.
    pub fn check(&mut self, wanted: &'a Setup, current: &Setup) {
        self.check_users_and_rules(wanted, current);
        for (name, server) in &wanted.virtual_servers {
            if current.virtual_servers.get(name) == Some(server) {
                continue;
            }
            for item in &server.items {
                let path = ["virtual_servers", name, "items"];
                self.require(path, "server", &["servers"], item.server.as_str());
            }
        }
        self.check_limits_and_guards(wanted, current);
        for server in wanted.access.iter().flat_map(|access| &access.open_servers) {
            self.require(["access", "open_servers", ""], "server", &["servers"], server);
        }
        if let Some(assistant) = &wanted.assistant {
            let models = [
                ("default_model", &assistant.default_model),
                ("fallback_model", &assistant.fallback_model),
            ];
            for (field, model) in models {
                if let Some(model) = model {
                    let path = ["assistant", field, ""];
                    self.require(path, "language model", &["language_models"], model);
                }
            }
        }
        self.check_expectations(wanted);
    }

    fn check_users_and_rules(&mut self, wanted: &'a Setup, current: &Setup) {
        for (name, group) in &wanted.groups {
            for server in &group.owns {
                self.require(["groups", name, "owns"], "single server", &["servers"], server);
            }
        }
        for (name, user) in &wanted.users {
            for group in &user.groups {
                self.require(["users", name, "groups"], "group", &["groups"], group);
            }
        }
        for (name, rule) in &wanted.rules {
            for caller in &rule.callers {
                self.caller(["rules", name, "callers"], caller);
            }
            for approver in &rule.approvers {
                if let RuleApprover::Other(caller) = approver {
                    self.caller(["rules", name, "approvers"], caller);
                }
            }
            if current.rules.get(name) != Some(rule) {
                for server in &rule.servers {
                    self.server(["rules", name, "servers"], server);
                }
            }
        }
    }

    fn check_limits_and_guards(&mut self, wanted: &'a Setup, current: &Setup) {
        for (name, limit) in &wanted.limits {
            // Keys and accounts without a user count as users of their own.
            if let Some(user) = &limit.user
                && !user.contains(':')
                && user != "anonymous"
            {
                self.require(["limits", name, "user"], "user", &["users"], user);
            }
            if let Some(group) = &limit.group {
                self.require(["limits", name, "group"], "group", &["groups"], group);
            }
            if let Some(key) = &limit.key {
                self.key(key);
            }
            if let Some(server) = &limit.server
                && current.limits.get(name) != Some(limit)
            {
                self.server(["limits", name, "server"], server);
            }
        }
        for (name, guard) in &wanted.guards {
            if current.guards.get(name) == Some(guard) {
                continue;
            }
            let tables: &[&str] = match guard.hold_changed_tools {
                true => &["servers"],
                false => &["servers", "virtual_servers"],
            };
            for server in &guard.servers {
                self.require(["guards", name, "servers"], "server", tables, server);
            }
        }
    }

    fn check_expectations(&mut self, wanted: &'a Setup) {
        for (name, expectation) in &wanted.expectations {
            let path = |field| ["expectations", name.as_str(), field];
            self.caller(path("caller"), &expectation.caller);
            // A statement about a pattern or an unknown key would hold whatever the rules say.
            self.require(
                path("server"),
                "single server",
                &["servers", "virtual_servers"],
                &expectation.server,
            );
            if let RuleCaller::Key(key) = &expectation.caller
                && !self.keys.contains(key.as_str())
            {
                let text = format!(
                    "no key matches `{key}`{}",
                    closest(key, self.keys.iter().copied())
                );
                self.faults.push(Fault::at(&path("caller"), text));
            }
        }
    }
}
