//! Stores whom each server serves without an allow rule. [`ServerDefaults`] decides.

use troupe_policy::{ServerDefaults, upgrade_rule_id};
use troupe_protocol::access::{AccessDefault, AccessRule, NewAccessDefault, Principal, RuleEffect, RuleId};
use troupe_runtime::clock;
use troupe_store::{RecordBatch, StoreError};

use super::DirectoryMessage;
use super::state::UserDirectory;
use super::storage::DirectoryTrees;
use crate::access::{AccessActor, AccessError, AccessHandle};

impl UserDirectory {
    pub(in crate::access) fn all_rules(&self) -> Vec<&AccessRule> {
        self.rules.values().collect()
    }
}

impl DirectoryTrees {
    /// The state to build on.
    pub(super) fn defaults(&self, directory: &UserDirectory) -> Result<ServerDefaults, StoreError> {
        let stored = &directory.default;
        if directory.is_default_migrated {
            return Ok(stored.clone());
        }
        Ok(stored.migrated(&self.stored_servers()?, &directory.all_rules()))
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

    pub(super) async fn follow_upgrade(&mut self, has_older_nodes: bool) -> Result<(), AccessError> {
        self.catch_up().await?;
        if !self.state.directory().is_default_migrated {
            self.trees.linearize_for_write().await?;
            self.change(|access, batch| {
                let directory = access.state.directory();
                Ok(access.trees.directory.change_defaults(batch, directory, |_| {})?)
            })
            .await?;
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
