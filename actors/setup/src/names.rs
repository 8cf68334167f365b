//! Finds the names in a setup that match nothing. Pure.

use std::collections::{BTreeSet, HashSet};

use troupe_protocol::access::{RuleApprover, RuleCaller};
use troupe_protocol::server::name::BUILTIN_SERVER;
use troupe_protocol::setup::Setup;
use troupe_protocol::pattern::matches;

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
        for (name, group) in &wanted.groups {
            for server in &group.owns {
                self.require(["groups", name, "owns"], "single server", &["servers"], server);
            }
        }
        for (name, user) in &wanted.users {
            user.groups
                .iter()
                .for_each(|group| self.require(["users", name, "groups"], "group", &["groups"], group));
        }
        for (name, rule) in &wanted.rules {
            rule.callers
                .iter()
                .for_each(|caller| self.caller(["rules", name, "callers"], caller));
            for approver in &rule.approvers {
                if let RuleApprover::Other(caller) = approver {
                    self.caller(["rules", name, "approvers"], caller);
                }
            }
            if current.rules.get(name) != Some(rule) {
                rule.servers
                    .iter()
                    .for_each(|server| self.server(["rules", name, "servers"], server));
            }
        }
        for (name, server) in wanted
            .virtual_servers
            .iter()
            .filter(|(name, server)| current.virtual_servers.get(*name) != Some(server))
        {
            for item in &server.items {
                self.require(
                    ["virtual_servers", name, "items"],
                    "server",
                    &["servers"],
                    item.server.as_str(),
                );
            }
        }
        for (name, limit) in &wanted.limits {
            // Keys and accounts without a user count as users of their own.
            let user = limit
                .user
                .as_deref()
                .filter(|user| !user.contains(':') && *user != "anonymous");
            user.into_iter()
                .for_each(|user| self.require(["limits", name, "user"], "user", &["users"], user));
            limit
                .group
                .iter()
                .for_each(|group| self.require(["limits", name, "group"], "group", &["groups"], group));
            limit.key.iter().for_each(|key| self.key(key));
            if current.limits.get(name) != Some(limit) {
                limit
                    .server
                    .iter()
                    .for_each(|server| self.server(["limits", name, "server"], server));
            }
        }
        for (name, guard) in wanted
            .guards
            .iter()
            .filter(|(name, guard)| current.guards.get(*name) != Some(guard))
        {
            let tables: &[&str] = if guard.hold_changed_tools {
                &["servers"]
            } else {
                &["servers", "virtual_servers"]
            };
            guard
                .servers
                .iter()
                .for_each(|server| self.require(["guards", name, "servers"], "server", tables, server));
        }
        for server in wanted.access.iter().flat_map(|access| &access.open_servers) {
            self.require(["access", "open_servers", ""], "server", &["servers"], server);
        }
        for (field, model) in wanted.assistant.iter().flat_map(|all| {
            [
                ("default_model", &all.default_model),
                ("fallback_model", &all.fallback_model),
            ]
        }) {
            model.iter().for_each(|model| {
                self.require(
                    ["assistant", field, ""],
                    "language model",
                    &["language_models"],
                    model,
                )
            });
        }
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
