//! Takes a removed server out of the rules, the groups and the default, so that a later server of its name inherits nothing.
//!
//! That is a second write, which a node may die before, and which release 0.6 does not make. The audit log has the time of each
//! removal, and so tells the rules that were left behind from those that were written in advance. A rule that is older than the log
//! counts as left behind.

use std::collections::BTreeMap;
use std::time::Duration;

use troupe_policy::Policy;
use troupe_policy::audit::{chain_begins_at, server_removals_since};
use troupe_protocol::access::{AccessRule, RuleEffect, RuleId};
use troupe_protocol::server::ServerName;
use troupe_protocol::time::Timestamp;
use troupe_runtime::{AskError, acting, blocking, clock};
use troupe_store::{RecordBatch, StoreError};

use super::DirectoryMessage;
use super::state::UserDirectory;
use super::storage::DirectoryTrees;
use crate::access::{AccessActor, AccessError, AccessHandle};

/// A rule is a little older than its own entry, which may be the log's first.
const ENTRY_DELAY_MAX: Duration = Duration::from_secs(60);

impl UserDirectory {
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
    /// The servers that an allow rule from before their removal still names, with the time of that removal. Blocks.
    fn unfinished_removals(&self, policy: &Policy) -> Result<Vec<(String, Timestamp)>, StoreError> {
        let stored = self.stored_servers()?;
        let mut oldest_rules: BTreeMap<&str, Timestamp> = BTreeMap::new();
        for rule in policy
            .rules()
            .filter(|rule| rule.definition.effect == RuleEffect::Allow)
        {
            let names = rule.definition.servers.iter();
            for name in names.filter(|name| !stored.contains(*name) && ServerName::new(name).is_ok()) {
                let oldest = oldest_rules.entry(name).or_insert(rule.created_at);
                *oldest = rule.created_at.min(*oldest);
            }
        }
        let Some(since) = oldest_rules.values().min() else {
            return Ok(Vec::new());
        };
        let mut removals = server_removals_since(self.store(), *since)?;
        let logged_from = chain_begins_at(self.store())?.unwrap_or_else(clock::now);
        for name in oldest_rules.keys() {
            removals
                .entry((*name).to_owned())
                .or_insert(logged_from.minus(ENTRY_DELAY_MAX));
        }
        removals.retain(|name, at| oldest_rules.get(name.as_str()).is_some_and(|oldest| oldest <= at));
        Ok(removals.into_iter().collect())
    }

    /// Leaves the allow rules.
    fn forget_server(
        &self,
        batch: &mut RecordBatch,
        directory: &UserDirectory,
        name: &str,
    ) -> Result<(), StoreError> {
        self.change_defaults(batch, directory, |defaults| defaults.forget(name))?;
        for group in directory.without_server(name) {
            self.put_group(batch, &group)?;
        }
        for rule in directory.server_lists_without(name) {
            self.put_rule(batch, &rule)?;
        }
        Ok(())
    }

    /// Rules that were created after `removed_at` are meant for the next server.
    fn remove_from_allow_rules(
        &self,
        batch: &mut RecordBatch,
        directory: &UserDirectory,
        name: &str,
        removed_at: Option<Timestamp>,
    ) -> Result<(), StoreError> {
        let is_of_another = |rule: &AccessRule| removed_at.is_some_and(|at| rule.created_at > at);
        for (id, rule) in directory.allow_rules_without(name) {
            match rule {
                _ if directory.rules.get(&id).is_some_and(is_of_another) => {}
                Some(rule) => self.put_rule(batch, &rule)?,
                None => self.remove_rule(batch, id),
            }
        }
        Ok(())
    }
}

impl AccessActor {
    pub(super) async fn forget_server(&mut self, name: &str, is_removed: bool) -> Result<(), AccessError> {
        self.change(|access, batch| {
            let directory = access.state.directory();
            let trees = &access.trees.directory;
            trees.forget_server(batch, directory, name)?;
            // The rules that a new server finds were written for it in advance.
            if is_removed {
                trees.remove_from_allow_rules(batch, directory, name, None)?;
            }
            Ok(())
        })
        .await
    }

    pub(super) async fn finish_removals(
        &mut self,
        removals: Vec<(String, Timestamp)>,
    ) -> Result<(), AccessError> {
        // A batch for each, because two servers may share a rule.
        for (name, removed_at) in &removals {
            self.change(|access, batch| {
                let directory = access.state.directory();
                let trees = &access.trees.directory;
                // A server that was added or restored meanwhile keeps its callers.
                if !trees.stored_servers()?.contains(name) {
                    trees.forget_server(batch, directory, name)?;
                    trees.remove_from_allow_rules(batch, directory, name, Some(*removed_at))?;
                }
                Ok(())
            })
            .await?;
        }
        Ok(())
    }
}

impl AccessHandle {
    /// What has to be written together with the removal of a virtual server.
    ///
    /// # Errors
    /// When the store cannot read.
    pub fn changes_for_removal(&self, name: &str) -> Result<RecordBatch, AccessError> {
        let trees = &self.trees.directory;
        let directory = trees.read()?;
        let mut batch = RecordBatch::default();
        trees.forget_server(&mut batch, &directory, name)?;
        trees.remove_from_allow_rules(&mut batch, &directory, name, None)?;
        Ok(batch)
    }

    /// Removes what is left of servers whose removal was interrupted, or made by release 0.6. Precedes each way of adding a server.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn finish_removals(&self) -> Result<(), AccessError> {
        let trees = self.trees.directory.clone();
        let policy = self.policy().load_full();
        let removals = blocking(move || trees.unfinished_removals(&policy)).await;
        let removals = removals.map_err(|_| AskError::NoReply {
            actor: self.mailbox.path().clone(),
            message: "finish_removals",
        })??;
        if removals.is_empty() {
            return Ok(());
        }
        // For the audit log: the caller has not removed these servers.
        let finishing = self.change_directory(|reply| DirectoryMessage::FinishRemovals { removals, reply });
        acting::within(None, finishing).await
    }
}
