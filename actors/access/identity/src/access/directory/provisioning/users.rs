//! Which user of Troupe a provider's user is, and how the provider's changes reach that user.

use std::collections::HashSet;

use troupe_protocol::access::{LinkedAccount, NewUser, Principal, User};
use troupe_runtime::clock;
use troupe_store::RecordBatch;

use super::ScimWriter;
use super::record::{ProvisionedRecord, free_name};
use super::{ProvisionRequest, ProvisionedKind};
use crate::access::AccessError;
use crate::access::directory::proofs::{StatementRecords, groups_of};

const KIND: ProvisionedKind = ProvisionedKind::User;
const NEEDS_ACCOUNT: &str = "`externalId` is required, because a deactivation would not reach the person's account without it. \
                             At the identity provider, map it to the claim that oauth.subject_claim names";

impl ScimWriter<'_> {
    /// Returns the ID of the record.
    pub(super) fn provision_user(
        &self,
        batch: &mut RecordBatch,
        change: &ProvisionRequest,
        by: &str,
    ) -> Result<String, AccessError> {
        let former = self.provisioned().former(batch, change)?;
        let mut record = ProvisionedRecord::after(former.as_ref(), change, clock::now())?;
        let keeps_account = former
            .as_ref()
            .is_some_and(|former| former.external_id() == record.external_id());
        if change.has_provider && !keeps_account && change.account.is_none() {
            return Err(AccessError::Rule(NEEDS_ACCOUNT.to_owned()));
        }
        if former.is_none() {
            record.id = record.account.unwrap_or(record.id);
            if let Some(user) = self.adopted_user(&record)? {
                record.id = record.account.unwrap_or(user.id);
                let deleted = self.provisioned().deleted(user)?;
                record.suspended = deleted.map(|deleted| deleted.suspended).unwrap_or_default();
                self.provisioned().forget_user(batch, user)?;
            }
        } else if change.has_provider && !keeps_account {
            self.check_new_account(&record)?;
        }
        // Also after an unlink, which leaves the account without a user.
        if self.state.directory().user(record.id).is_none() {
            self.add_provisioned_user(batch, &mut record, by)?;
        }
        for user in self.users_of(&record) {
            let changed = record.apply_to(user);
            if changed == *user {
                self.trees.directory.require_user(batch, user.id)?;
            } else {
                self.trees.replace_user(self.state, batch, &changed)?;
            }
        }
        self.provisioned().put(batch, KIND, former.as_ref(), &record)?;
        Ok(record.id.to_string())
    }

    pub(super) fn deprovision_user(
        &self,
        batch: &mut RecordBatch,
        mut record: ProvisionedRecord,
    ) -> Result<(), AccessError> {
        let provisioned_groups = self.provisioned().group_names()?;
        if !record.is_inactive {
            record.is_inactive = true;
            record.updated_at = clock::now();
        }
        for user in self.users_of(&record) {
            let mut user = record.apply_to(user);
            let left = user
                .groups
                .iter()
                .filter(|group| provisioned_groups.contains(*group));
            self.note_removal(batch, &user, left.map(String::as_str))?;
            user.groups.retain(|group| !provisioned_groups.contains(group));
            self.trees.replace_user(self.state, batch, &user)?;
            self.trees.revoke_credentials(self.state, batch, user.id);
            for key in self.state.sponsored_by(user.id) {
                self.trees.keep_key(batch, key.id)?;
                self.trees.replace_key(batch, &key.orphaned())?;
            }
        }
        // After an unlink, the account would otherwise get a new, active user.
        if self.state.directory().user(record.id).is_none() {
            self.add_provisioned_user(batch, &mut record, &Principal::node().name)?;
        }
        self.provisioned().remove(batch, KIND, &record);
        Ok(self.provisioned().put_deleted(batch, record)?)
    }

    /// Joins an account to the user who has its subject as `externalId`, but was provisioned before the provider was set.
    pub(in crate::access::directory) fn meet_provisioned(
        &self,
        batch: &mut RecordBatch,
        met: &mut StatementRecords,
        name: &str,
    ) -> Result<(), AccessError> {
        let directory = self.state.directory();
        let account = met.proof.account;
        let Some(subject) = &met.proof.subject else {
            return Ok(());
        };
        let has_user = directory.user(account).is_some();
        let mut found = self.provisioned().with_external_id(subject)?;
        if let Some(former) = found.as_ref().filter(|former| former.account.is_none()) {
            let mut record = former.clone();
            record.account = Some(account);
            if has_user {
                met.user = record.apply_to(&met.user);
            }
            self.provisioned().require(batch, KIND, &record.id.to_string())?;
            self.provisioned().put(batch, KIND, Some(former), &record)?;
        }
        if has_user {
            return Ok(());
        }
        if found.is_none() {
            found = self.provisioned().deleted_with_external_id(subject)?;
        }
        // The same subject at a former provider may be another person.
        let found = found.filter(|record| record.account.is_none_or(|known| known == account));
        if let Some(mut user) = found.and_then(|record| directory.user(record.id)).cloned() {
            let name = name.strip_prefix("oauth:").unwrap_or(name).to_owned();
            user.accounts.push(LinkedAccount { id: account, name });
            user.role = user.role.max(met.user.role);
            user.claims = groups_of(directory.proofs_of(&user).chain([&met.proof]));
            met.user = user;
        }
        Ok(())
    }

    /// Gives a user the provisioned groups of the user that is linked to it. A user has at most one record.
    pub(in crate::access::directory) fn link_provisioned(
        &self,
        user: &mut User,
        linked: &User,
    ) -> Result<(), AccessError> {
        if self.provisioned().of_user(linked)?.is_none() {
            return Ok(());
        }
        let before = self.state.directory().user_named(&user.name)?;
        if self.provisioned().of_user(before)?.is_some() {
            return Err(AccessError::Rule(format!(
                "`{}` and `{}` are two users of the identity provider; first delete one of them there",
                user.name, linked.name
            )));
        }
        let provisioned_groups = self.provisioned().group_names()?;
        for group in &linked.groups {
            if provisioned_groups.contains(group) && !user.groups.contains(group) {
                user.groups.push(group.clone());
            }
        }
        Ok(())
    }

    /// The user of a record, and that of its account. They differ if the account had a user before it met the record.
    fn users_of(&self, record: &ProvisionedRecord) -> Vec<&User> {
        let ids = std::iter::once(record.id).chain(record.account);
        let mut users: Vec<&User> = ids.filter_map(|id| self.state.directory().user(id)).collect();
        users.dedup_by_key(|user| user.id);
        users
    }

    /// The existing user that a new record is about: that of its account, or without a provider that of its name.
    fn adopted_user(&self, record: &ProvisionedRecord) -> Result<Option<&User>, AccessError> {
        let directory = self.state.directory();
        if let Some(user) = record.account.and_then(|account| directory.user(account)) {
            return match self.provisioned().of_user(user)? {
                None => Ok(Some(user)),
                Some(other) => Err(AccessError::Taken(format!(
                    "`externalId` is an account of the provisioned user {}; change that user instead",
                    other.id
                ))),
            };
        }
        let name = record.name(KIND);
        let in_any_case = || {
            directory
                .users
                .values()
                .find(|user| user.name.eq_ignore_ascii_case(name))
        };
        let Some(user) = directory.user_named(name).ok().or_else(in_any_case) else {
            return Ok(None);
        };
        // A user keeps its name in Troupe when `userName` changes, so the provider can give that name to another person.
        if self.provisioned().of_user(user)?.is_some() {
            return Ok(None);
        }
        // A new person with the address of a deleted one.
        let deleted = self.provisioned().deleted(user)?;
        if deleted.is_some_and(|deleted| deleted.external_id() != record.external_id()) {
            return Ok(None);
        }
        if record.account.is_some() {
            return Err(AccessError::Taken(format!(
                "user `{0}` exists, but `externalId` is not an account of that user. If both are one person, check \
                 that `externalId` is the claim that oauth.subject_claim names, and link the person's account with \
                 `troupe user link` after the first sign-in. Otherwise remove the user `{0}`",
                user.name
            )));
        }
        Ok(Some(user))
    }

    /// Only an administrator can tell that a further account is the same person.
    fn check_new_account(&self, record: &ProvisionedRecord) -> Result<(), AccessError> {
        let directory = self.state.directory();
        let holder = record.account.and_then(|account| directory.user(account));
        if holder.is_some() && holder == directory.user(record.id) {
            return Ok(());
        }
        Err(AccessError::Rule(
            "`externalId` cannot change, because it identifies the person's account. If the new account is the same \
             person, link it with `troupe user link` after its first sign-in, and retry. Otherwise delete this user \
             and create a new one"
                .to_owned(),
        ))
    }

    fn add_provisioned_user(
        &self,
        batch: &mut RecordBatch,
        record: &mut ProvisionedRecord,
        by: &str,
    ) -> Result<(), AccessError> {
        let directory = self.state.directory();
        let taken: HashSet<&str> = directory.users.values().map(|user| user.name.as_str()).collect();
        let new = NewUser::named(free_name(record.name(KIND), |name| taken.contains(name)));
        let user = User {
            id: record.id,
            ..directory.new_user(&new, by, clock::now())?
        };
        if record.is_inactive && !self.trees.directory.is_barred(user.id)? {
            record.suspended.push(user.id);
        }
        self.trees
            .add_user(self.state, batch, user, record.is_inactive.then_some(true))?;
        Ok(())
    }
}
