//! Stores whom each server serves without an allow rule. [`ServerDefaults`] decides.

use std::collections::BTreeSet;

use troupe_policy::{ServerDefaults, upgrade_rule_id};
use troupe_protocol::access::{AccessDefault, AccessRule, NewAccessDefault, Principal, RuleEffect, RuleId};
use troupe_runtime::clock;
use troupe_store::{RecordBatch, StoreError};

use super::DirectoryMessage;
use super::state::UserDirectory;
use super::storage::DirectoryTrees;
use crate::access::{AccessActor, AccessError, AccessHandle};

impl UserDirectory {
    pub(super) fn all_rules(&self) -> Vec<&AccessRule> {
        self.rules.values().collect()
    }

    /// The allow rules that name a removed server, without it; `None` for a rule that names nothing else. Patterns stay.
    pub(super) fn allow_rules_without(&self, server: &str) -> Vec<(RuleId, Option<AccessRule>)> {
        let mut changed = Vec::new();
        for known in self.rules.values() {
            let definition = &known.definition;
            if definition.effect == RuleEffect::Allow && definition.servers.iter().any(|name| name == server)
            {
                let mut rule = known.clone();
                rule.definition.servers.retain(|name| name != server);
                rule.opens_virtual_servers.retain(|name| name != server);
                changed.push((known.id, (!rule.definition.servers.is_empty()).then_some(rule)));
            }
        }
        changed
    }
}

impl DirectoryTrees {
    /// The state to build on. Servers of an earlier release keep their callers, and later ones serve administrators.
    pub(super) fn defaults(&self, directory: &UserDirectory) -> Result<ServerDefaults, StoreError> {
        let stored = &directory.default;
        if directory.is_default_migrated || stored.default.closed {
            return Ok(stored.clone());
        }
        Ok(stored.closed(true, &self.stored_servers()?, &directory.all_rules()))
    }

    /// Stores the state as `change` leaves it, if it differs from the stored one.
    pub(in crate::access) fn change_defaults(
        &self,
        batch: &mut RecordBatch,
        directory: &UserDirectory,
        change: impl FnOnce(&mut ServerDefaults),
    ) -> Result<(), StoreError> {
        let mut defaults = self.defaults(directory)?;
        change(&mut defaults);
        if defaults != directory.default || !directory.is_default_migrated {
            self.put_default(batch, &defaults)?;
        }
        Ok(())
    }

    /// Keeps the servers of an allow rule closed when it is removed, or replaced by `new`.
    pub(super) fn follow_rule(
        &self,
        batch: &mut RecordBatch,
        directory: &UserDirectory,
        id: RuleId,
        new: Option<&AccessRule>,
    ) -> Result<(), StoreError> {
        let former = directory.rules.get(&id);
        let Some(former) = former.filter(|rule| rule.definition.effect == RuleEffect::Allow) else {
            return Ok(());
        };
        let mut after = directory.all_rules();
        after.retain(|rule| rule.id != id);
        after.extend(new);
        let servers = self.stored_servers()?;
        self.change_defaults(batch, directory, |defaults| {
            defaults.follow_rules(&[former], &after, &servers);
        })
    }
}

impl AccessActor {
    pub(super) async fn set_default(&mut self, new: NewAccessDefault) -> Result<AccessDefault, AccessError> {
        self.change(|access, batch| {
            let directory = access.state.directory();
            let trees = &access.trees.directory;
            let servers = trees.stored_servers()?;
            let mut set = AccessDefault::default();
            trees.change_defaults(batch, directory, |defaults| {
                *defaults = defaults.after(new, &servers, &directory.all_rules());
                set = defaults.default.clone();
            })?;
            Ok(set)
        })
        .await
    }

    pub(super) async fn forget_server(&mut self, name: &str, is_removed: bool) -> Result<(), AccessError> {
        self.change(|access, batch| {
            let directory = access.state.directory();
            let trees = &access.trees.directory;
            trees.change_defaults(batch, directory, |defaults| defaults.forget(name))?;
            for group in directory.without_server(name) {
                trees.put_group(batch, &group)?;
            }
            for rule in directory.server_lists_without(name) {
                trees.put_rule(batch, &rule)?;
            }
            // The rules that a new server finds were written for it in advance.
            if is_removed {
                for (id, rule) in directory.allow_rules_without(name) {
                    match rule {
                        Some(rule) => trees.put_rule(batch, &rule)?,
                        None => trees.remove_rule(batch, id),
                    }
                }
            }
            Ok(())
        })
        .await
    }

    pub(super) async fn keep_closed(&mut self, closed: &BTreeSet<String>) -> Result<(), AccessError> {
        self.trees.linearize_for_write().await?;
        self.change(|access, batch| {
            let directory = access.state.directory();
            let trees = &access.trees.directory;
            let servers = trees.stored_servers()?;
            let rules = directory.all_rules();
            trees.change_defaults(batch, directory, |defaults| {
                for server in closed.intersection(&servers) {
                    if defaults.is_open(server, &rules) {
                        defaults.keep_closed(server);
                    }
                }
            })?;
            Ok(())
        })
        .await
    }

    pub(super) async fn follow_upgrade(&mut self, has_older_nodes: bool) -> Result<(), AccessError> {
        self.catch_up().await?;
        if !self.state.directory().is_default_migrated {
            self.keep_closed(&BTreeSet::new()).await?;
        }
        self.change(|access, batch| {
            let trees = &access.trees.directory;
            let id = upgrade_rule_id();
            let wanted = if has_older_nodes {
                access.policy.load().upgrade_rule(&trees.stored_servers()?)
            } else {
                None
            };
            match (wanted, access.state.directory().rules.get(&id)) {
                (None, None) => {}
                (None, Some(_)) => trees.remove_rule(batch, id),
                (Some(wanted), Some(known)) if known.definition == wanted => {}
                (Some(definition), _) => {
                    let rule = AccessRule {
                        id,
                        definition,
                        opens_virtual_servers: Vec::new(),
                        created_at: clock::now(),
                        created_by: Principal::node().name,
                        is_of_owner: false,
                    };
                    trees.put_rule(batch, &rule)?;
                }
            }
            Ok(())
        })
        .await
    }
}

impl AccessHandle {
    /// The servers that are not open to every user.
    ///
    /// # Errors
    /// When the store cannot read.
    pub fn closed_servers(&self) -> Result<BTreeSet<String>, AccessError> {
        let mut servers = self.trees.directory.stored_servers()?;
        let policy = self.policy().load();
        servers.retain(|server| policy.analysis().is_closed(server));
        Ok(servers)
    }

    /// Closes those of these servers that a restore has opened.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn keep_closed(&self, servers: BTreeSet<String>) -> Result<(), AccessError> {
        self.change_directory(|reply| DirectoryMessage::KeepClosed { servers, reply })
            .await
    }

    /// Migrates the default of an earlier release, and keeps the rule that admits administrators at older nodes.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn follow_upgrade(&self, has_older_nodes: bool) -> Result<(), AccessError> {
        self.change_directory(|reply| DirectoryMessage::FollowUpgrade {
            has_older_nodes,
            reply,
        })
        .await
    }
}
