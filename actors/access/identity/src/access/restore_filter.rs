//! The keys, users and rules of a backup, without what was withdrawn since. They are changed before they are written, so that no withdrawn
//! credential works during a restore.

mod demotions;
mod rules;
mod server_access;

use std::collections::{BTreeSet, HashSet};

use troupe_policy::audit::Withdrawals;
use troupe_policy::is_active;
use troupe_protocol::access::{Principal, User, UserId};
use troupe_protocol::api::KeptWithdrawals;
use troupe_protocol::time::Timestamp;
use troupe_store::replicated::RecordGuard;
use troupe_store::{RecordBatch, RecordChange};

use self::rules::RuleMatches;
use self::server_access::RestoredAccess;
use super::AccessError;
use super::directory::{GROUPS_TREE, PROOFS_TREE, RULES_TREE, USERS_TREE};
use super::state::{AccessState, KeyRecord};
use super::storage::{AccessTrees, KEYS_TREE};
use crate::access::revoked::AccessWithdrawals;

pub struct RestoreFilter {
    trees: AccessTrees,
    present: AccessState,
    withdrawals: Withdrawals,
    /// Whether only erasures stay.
    undoes_withdrawals: bool,
    /// The users after the restore, and those that are linked to them.
    staying: HashSet<UserId>,
    /// The records of deletions by SCIM, by tree and key.
    deletions: Vec<(String, String)>,
    /// The groups of the backup that still exist. They precede the users.
    lasting_groups: HashSet<String>,
    rules: RuleMatches,
    access: RestoredAccess,
    report: KeptWithdrawals,
}

impl AccessWithdrawals<'_> {
    /// Guards that keep a restore from overwriting what is withdrawn from now on.
    ///
    /// # Errors
    /// When the store cannot read.
    pub fn guards(self) -> Result<Vec<RecordGuard>, AccessError> {
        let mut batch = RecordBatch::default();
        self.access.trees.guard_withdrawals(&mut batch)?;
        Ok(batch.guards)
    }

    /// # Errors
    /// When the store cannot read.
    pub fn restore_filter(
        self,
        mut withdrawals: Withdrawals,
        by: &Principal,
        undoes_withdrawals: bool,
    ) -> Result<RestoreFilter, AccessError> {
        // The caller's account may have returned after its erasure.
        withdrawals.erased.retain(|user| by.user != Some(*user));
        let present = self.access.trees.read()?;
        Ok(RestoreFilter {
            trees: self.access.trees.clone(),
            rules: RuleMatches::among(present.directory().rules.values()),
            access: RestoredAccess::default(),
            present,
            undoes_withdrawals,
            staying: by.user.into_iter().collect(),
            deletions: Vec::new(),
            lasting_groups: HashSet::new(),
            report: KeptWithdrawals {
                are_complete: withdrawals.are_complete,
                ..KeptWithdrawals::default()
            },
            withdrawals,
        })
    }
}

impl RestoreFilter {
    /// The trees in which a restore leaves what is added after its [guards](AccessWithdrawals::guards), such as a deny rule.
    pub const GUARDED_TREES: [&str; 1] = [RULES_TREE];

    /// A record of the backup as it is to be written, if at all.
    ///
    /// # Errors
    /// Why the record cannot be read.
    pub fn restored(&mut self, change: RecordChange) -> Result<Option<RecordChange>, String> {
        let restored = self.without_withdrawn(change)?;
        if let Some(change) = &restored {
            self.access.take(change)?;
        }
        Ok(restored)
    }

    fn without_withdrawn(&mut self, change: RecordChange) -> Result<Option<RecordChange>, String> {
        match change.tree.as_str() {
            USERS_TREE => self.user(change).map(Some),
            _ if self.undoes_withdrawals => Ok(Some(change)),
            KEYS_TREE => self.key(change),
            GROUPS_TREE => self.group(change).map(Some),
            RULES_TREE => self.rule(change).map(Some),
            PROOFS_TREE => self.proof(change).map(Some),
            _ => self.trees.directory.provisioned.restored(change),
        }
    }

    fn key(&mut self, change: RecordChange) -> Result<Option<RecordChange>, String> {
        let Some(mut key) = change.value::<KeyRecord>()? else {
            return Ok(Some(change));
        };
        match self.present.key(key.id) {
            Some(present) if present.hash != key.hash => {
                key.hash = present.hash;
                key.hint.clone_from(&present.hint);
                key.old_secret.clone_from(&present.old_secret);
                self.report.rotated_keys.push(key.name.clone());
                change.with_value(&key).map(Some)
            }
            None if self.withdrawals.include_key(key.id, &key.name, key.created_at) => {
                self.report.revoked_keys.push(key.name);
                Ok(None)
            }
            _ => Ok(Some(change)),
        }
    }

    fn user(&mut self, change: RecordChange) -> Result<RecordChange, String> {
        let Some(mut user) = change.value::<User>()? else {
            return Ok(change);
        };
        self.staying.insert(user.id);
        self.staying.extend(user.linked());
        let before = user.clone();
        if self.withdrawals.erased.contains(&user.id) {
            user.is_deactivated = true;
        } else if !self.undoes_withdrawals {
            let deletion = self.trees.directory.provisioned.repeat_deletion(&mut user);
            self.deletions
                .extend(deletion.map_err(|error| error.to_string())?);
            self.keep_demotion(&mut user);
            if !user.is_deactivated && self.is_deactivated(user.id) {
                user.is_deactivated = true;
                self.report.deactivated_users.push(user.name.clone());
            }
            if let Some(end) = self.end_date(user.id)
                && user.expires_at.is_none_or(|backed_up| backed_up > end)
            {
                user.expires_at = Some(end);
                self.report.ending_users.push(user.name.clone());
            }
        }
        if user == before {
            return Ok(change);
        }
        change.with_value(&user)
    }

    fn end_date(&self, user: UserId) -> Option<Timestamp> {
        match self.present.directory().user(user) {
            Some(present) => present.expires_at,
            None => self.withdrawals.removed_end_dates.get(&user).copied(),
        }
    }

    /// The users with accounts whom the backup lacks, and whose end date is yet to come. A sign-in would bring them back without it.
    fn ending_users_to_bar(&self) -> impl Iterator<Item = &User> {
        self.present.directory().users.values().filter(|user| {
            let is_ending = is_active(user) && user.expires_at.is_some() && !user.account_ids().is_empty();
            is_ending && !self.undoes_withdrawals && !self.staying.contains(&user.id)
        })
    }

    fn is_deactivated(&self, user: UserId) -> bool {
        match self.present.directory().user(user) {
            Some(present) => present.is_deactivated,
            None => {
                self.withdrawals.removed.contains(&user)
                    || self.trees.directory.is_barred(user).unwrap_or(true)
            }
        }
    }

    /// For the users whom the backup lacks: ends their sessions, and bars the accounts of the deactivated ones. Returns the records
    /// that the restore must leave, by tree and key.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn prepare_removals(&self) -> Result<HashSet<(String, String)>, AccessError> {
        let mut batch = RecordBatch::default();
        let users = self.present.directory().users.values();
        for user in users.filter(|user| !self.staying.contains(&user.id)) {
            let (_, sessions, _) = self.present.dependents(user.id);
            for hash in sessions {
                self.trees.remove_session(&mut batch, hash);
            }
            if !is_active(user) && !self.undoes_withdrawals {
                self.trees.directory.bar_accounts(&mut batch, user)?;
                self.trees.directory.provisioned.put_absent(&mut batch, user)?;
            }
        }
        for user in self.ending_users_to_bar() {
            self.trees.directory.bar_accounts(&mut batch, user)?;
        }
        self.trees.write(batch).await?;
        let mut spared = self.trees.directory.barred_records()?;
        if self.undoes_withdrawals {
            spared.retain(|(_, account)| {
                account
                    .parse()
                    .is_ok_and(|user| self.withdrawals.erased.contains(&user))
            });
        } else {
            spared.extend(self.trees.directory.provisioned.absent_records(&self.staying)?);
        }
        let rules = self.later_restrictions();
        spared.extend(rules.map(|rule| (RULES_TREE.to_owned(), rule.id.to_string())));
        Ok(spared.into_iter().chain(self.deletions.clone()).collect())
    }

    /// What has stayed withdrawn, and the users who must be erased again.
    pub fn finish(mut self) -> (KeptWithdrawals, BTreeSet<UserId>) {
        self.report.barred_users = self.ending_users_to_bar().map(|user| user.name.clone()).collect();
        let later: Vec<String> = self.later_restrictions().map(rules::shown).collect();
        self.report.kept_rules.extend(later);
        (self.report, self.withdrawals.erased)
    }
}
