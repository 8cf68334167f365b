//! The changes of groups in a draft.

use troupe_protocol::access::{Group, NewGroup, RuleCaller};
use troupe_protocol::setup::GroupSetup;
use troupe_runtime::clock;

use super::DirectoryDraft;
use crate::access::AccessError;
use crate::access::state::check_name;

impl DirectoryDraft {
    pub fn put_group(&mut self, name: &str, wanted: &GroupSetup, by: &str) -> Result<(), AccessError> {
        let new = NewGroup {
            name: name.to_owned(),
            claims: Some(wanted.claims.clone()),
            owns: Some(wanted.owns.clone()),
            audits: Some(wanted.audits),
            plans: Some(wanted.plans),
            ..NewGroup::default()
        };
        let group = self.state.directory().group(&new, by, clock::now())?;
        if self.state.directory().groups.get(name) != Some(&group) {
            self.trees.directory.put_group(&mut self.batch, &group)?;
            self.state.directory_mut().groups.insert(new.name, group);
        }
        Ok(())
    }

    /// Keeps the members. The caller rewrites the rules and limits that name the group.
    pub fn rename_group(&mut self, old: &str, new: &str) -> Result<(), AccessError> {
        check_name(new)?;
        let directory = self.state.directory_mut();
        if directory.groups.contains_key(new) {
            return Err(AccessError::Rule(format!(
                "group `{new}` already exists; choose another name"
            )));
        }
        let group = directory.groups.remove(old);
        let group = Group {
            name: new.to_owned(),
            ..group.ok_or_else(|| AccessError::GroupNotFound { name: old.to_owned() })?
        };
        if self.provisioned_groups.remove(old) {
            self.provisioned_groups.insert(new.to_owned());
            self.trees
                .directory
                .provisioned
                .follow_group(&mut self.batch, old, Some(new))?;
        }
        self.trees.directory.remove_group(&mut self.batch, old);
        self.trees.directory.put_group(&mut self.batch, &group)?;
        directory.groups.insert(group.name.clone(), group);
        for proof in directory.proofs.values_mut() {
            if let Some(at) = proof.removed_from.remove(old) {
                proof.removed_from.insert(new.to_owned(), at);
                self.trees.directory.put_proof(&mut self.batch, proof)?;
            }
        }
        for user in directory.users.values_mut() {
            if user.groups.iter().any(|group| group == old) {
                for group in user.groups.iter_mut().filter(|group| group.as_str() == old) {
                    new.clone_into(group);
                }
                self.trees.directory.replace_user(&mut self.batch, user)?;
            }
        }
        Ok(())
    }

    pub fn remove_group(&mut self, name: &str) -> Result<(), AccessError> {
        let members = self.trees.remove_group(&self.state, &mut self.batch, name)?;
        self.follow_removal(&RuleCaller::Group(name.to_owned()));
        let directory = self.state.directory_mut();
        members.into_iter().for_each(|user| directory.take_user(user));
        directory.groups.remove(name);
        Ok(())
    }
}
