//! Which group of Troupe a provider's group is, and its members.

use std::collections::HashSet;

use troupe_protocol::access::{Delegation, NewGroup, RuleCaller, User, UserId};
use troupe_runtime::clock;
use troupe_store::RecordBatch;

use super::ScimWriter;
use super::record::{ProvisionedRecord, free_name};
use super::{ProvisionRequest, ProvisionedKind, id_among};
use crate::access::AccessError;
use crate::access::directory::state::rules_naming;

const KIND: ProvisionedKind = ProvisionedKind::Group;

impl ScimWriter<'_> {
    /// Returns the ID of the record.
    pub(super) fn provision_group(
        &self,
        batch: &mut RecordBatch,
        change: &ProvisionRequest,
        by: &str,
    ) -> Result<String, AccessError> {
        let directory = self.state.directory();
        let former = self.provisioned().former(batch, change)?;
        let mut record = ProvisionedRecord::after(former.as_ref(), change, clock::now())?;
        if former.is_none() {
            let wanted = record.name(KIND);
            let provisioned = self.provisioned().group_names()?;
            // Only the very name adopts a group: one that was made valid may equal another group's by chance.
            let is_taken = |name: &str| {
                provisioned.contains(name) || (name != wanted && directory.groups.contains_key(name))
            };
            record.group = free_name(wanted, is_taken);
        }
        self.provisioned().put(batch, KIND, former.as_ref(), &record)?;
        if !directory.groups.contains_key(&record.group) {
            let new = NewGroup {
                name: record.group.clone(),
                ..NewGroup::default()
            };
            self.trees
                .directory
                .put_group(batch, &directory.group(&new, by, clock::now())?)?;
        }
        self.put_members(batch, &record.group, change)?;
        Ok(record.id.to_string())
    }

    /// Writes only the users who join or leave. Members that are not provisioned stay, because the provider does not see them.
    fn put_members(
        &self,
        batch: &mut RecordBatch,
        group: &str,
        change: &ProvisionRequest,
    ) -> Result<(), AccessError> {
        let provisioned = self.provisioned().user_ids()?;
        let directory = self.state.directory();
        let mut wanted = HashSet::new();
        for member in &change.members {
            let id = member
                .parse::<UserId>()
                .ok()
                .filter(|id| provisioned.contains(id));
            // Others, such as nested groups, are skipped: the provider would not correct and repeat its request.
            wanted.extend(id.and_then(|id| directory.user(id)).map(|user| user.id));
        }
        for user in directory.users.values() {
            let is_member = user.groups.iter().any(|name| name == group);
            if is_member == wanted.contains(&user.id) || id_among(user, &provisioned).is_none() {
                continue;
            }
            // An adoption only adds: a member who left would escape the group's deny rules.
            if is_member && change.former.is_none() {
                continue;
            }
            let mut user = user.clone();
            if is_member {
                user.groups.retain(|name| name != group);
                self.note_removal(batch, &user, [group])?;
            } else {
                user.groups.push(group.to_owned());
            }
            self.trees.directory.replace_user(batch, &user)?;
        }
        Ok(())
    }

    /// Keeps the user's earlier claims from making the user a member of these groups.
    pub(super) fn note_removal<'a>(
        &self,
        batch: &mut RecordBatch,
        user: &User,
        groups: impl IntoIterator<Item = &'a str> + Clone,
    ) -> Result<(), AccessError> {
        let directory = self.state.directory();
        for proof in directory.proofs_of(user) {
            let mut proof = proof.clone();
            proof
                .removed_from
                .retain(|group, _| directory.groups.contains_key(group));
            // The provider's clock may be ahead.
            let at = clock::now().max(proof.stated_at);
            for group in groups.clone() {
                proof.removed_from.insert(group.to_owned(), at);
            }
            self.trees.directory.put_proof(batch, &proof)?;
        }
        Ok(())
    }

    pub(super) fn deprovision_group(
        &self,
        batch: &mut RecordBatch,
        record: &ProvisionedRecord,
        limited_groups: &[String],
    ) -> Result<(), AccessError> {
        let directory = self.state.directory();
        let name = &record.group;
        self.provisioned().remove(batch, KIND, record);
        let Some(group) = directory.groups.get(name) else {
            return Ok(());
        };
        for user in directory.without_group(name)? {
            self.note_removal(batch, &user, [name.as_str()])?;
            self.trees.directory.replace_user(batch, &user)?;
        }
        let rules = rules_naming(directory.rules.values(), &RuleCaller::Group(name.clone()));
        let has_settings = !group.claims.is_empty() || group.delegation != Delegation::default();
        if rules.is_empty() && !limited_groups.contains(name) && !has_settings {
            self.trees.directory.remove_group(batch, name);
        }
        Ok(())
    }
}
