//! The changes of users in a draft.

use troupe_protocol::access::{NewUser, Principal, Role, RuleCaller, User, UserPatch, listed};
use troupe_protocol::setup::UserSetup;
use troupe_runtime::clock;

use super::DirectoryDraft;
use crate::access::state::check_name;
use crate::access::{AccessError, DescendantsQuery, KeyAncestor};

impl DirectoryDraft {
    /// The caller has derived `wanted.account_id` from `wanted.account`.
    pub fn put_user(&mut self, name: &str, wanted: &UserSetup, by: &str) -> Result<(), AccessError> {
        let wanted = &self.as_provisioned(name, wanted)?;
        let directory = self.state.directory();
        let Ok(known) = directory.user_named(name) else {
            let new = self.new_user(name, wanted, by)?;
            let id = wanted.account_id.unwrap_or(new.id);
            return self.add_user(User { id, ..new }, wanted, wanted.is_deactivated);
        };
        let holder = wanted.account_id.and_then(|id| directory.user(id));
        if wanted.account_id.is_some() && holder.map(|user| user.id) != Some(known.id) {
            let reason = match holder {
                Some(other) => format!("the account belongs to the user {}", other.name),
                None => format!(
                    "the account is not that of the existing user {name}; after the account's first sign-in, join \
                     the two with `troupe user link`"
                ),
            };
            return Err(AccessError::Rule(reason));
        }
        let wanted_role = wanted.role.unwrap_or(Role::User);
        let role = if self.providers_state_roles {
            wanted_role.min(directory.role_max_of(known))
        } else {
            wanted_role
        };
        if role < wanted_role {
            self.notes.push(format!(
                "users.{name}: the role is {role}, not {wanted_role}, because the authorization server states a lower \
                 role; change the role there, or run `troupe user role`"
            ));
        }
        let patch = UserPatch {
            role: Some(role),
            is_deactivated: wanted.is_deactivated,
            groups: Some(wanted.groups.clone()),
            expires_at: wanted.expires_at.map(Some),
        };
        let known = known.clone();
        let patch = self.without_lost_rights(&known, patch);
        let user = User {
            kind: wanted.kind.unwrap_or_default(),
            ..self.state.directory().changed_user(name, &patch)?
        };
        if user != known {
            if user.role < known.role
                || (user.is_deactivated && !known.is_deactivated)
                || user.expires_at > known.expires_at
            {
                self.notes.extend(self.note_on_descendants(&user));
            }
            self.trees.replace_user(&self.state, &mut self.batch, &user)?;
            self.state.directory_mut().take_user(user);
        }
        Ok(())
    }

    /// Adds a user as [`Self::put_user`] does, with the ID, accounts and deactivation of a removed one. Its groups must exist.
    pub fn restore_user(&mut self, former: User, name: &str, wanted: &UserSetup) -> Result<(), AccessError> {
        let wanted = &self.as_provisioned(name, wanted)?;
        let mut accounts = former.account_ids().into_iter();
        if wanted.account_id.is_some_and(|id| !accounts.any(|own| own == id)) {
            let reason = format!("the account is not that of the removed user {}", former.name);
            return Err(AccessError::Rule(reason));
        }
        let new = self.new_user(name, wanted, &former.created_by)?;
        // The removal has deleted what the authorization server stated.
        let role = if former.account_ids().is_empty() {
            new.role
        } else {
            new.role.min(former.role)
        };
        if role < new.role {
            self.notes.push(format!(
                "users.{name}: the role is {role}, as at the removal, and not {}",
                new.role
            ));
        }
        // The removal has barred the accounts of an active user, too.
        let is_deactivated = wanted.is_deactivated.unwrap_or(former.is_deactivated);
        let user = User {
            name: new.name,
            kind: new.kind,
            role,
            groups: new.groups,
            expires_at: new.expires_at.or(former.expires_at),
            ..former
        };
        self.add_user(user, wanted, Some(is_deactivated))
    }

    /// What a file says about a user, without what would undo the changes of an identity provider.
    fn as_provisioned(&mut self, name: &str, wanted: &UserSetup) -> Result<UserSetup, AccessError> {
        let mut wanted = wanted.clone();
        let known = self.state.directory().user_named(name).ok();
        if let Some(known) = known
            && known.is_deactivated
            && wanted.is_deactivated == Some(false)
            && self.trees.directory.provisioned.is_inactive(known)? == Some(true)
        {
            wanted.is_deactivated = None;
            self.notes.push(format!(
                "users.{name}: the user stays deactivated, because the identity provider has deactivated the user; \
                 activate the user there"
            ));
        }
        let current = known.map(|known| known.groups.clone()).unwrap_or_default();
        let mut trees = Vec::new();
        for group in current.iter().chain(&wanted.groups) {
            if self.provisioned_groups.contains(group)
                && current.contains(group) != wanted.groups.contains(group)
            {
                trees.push(group.clone());
            }
        }
        if trees.is_empty() {
            return Ok(wanted);
        }
        self.notes.push(format!(
            "users.{name}: the membership in {} stays as it is, because the identity provider manages the members; \
             change it there",
            trees.join(", ")
        ));
        // In the current order, because another order would count as a change.
        let mut groups = current.clone();
        groups.retain(|group| trees.contains(group) || wanted.groups.contains(group));
        wanted
            .groups
            .retain(|group| !trees.contains(group) && !current.contains(group));
        groups.append(&mut wanted.groups);
        Ok(UserSetup { groups, ..wanted })
    }

    fn new_user(&self, name: &str, wanted: &UserSetup, by: &str) -> Result<User, AccessError> {
        let new = NewUser {
            kind: wanted.kind.unwrap_or_default(),
            role: wanted.role.unwrap_or(Role::User),
            groups: wanted.groups.clone(),
            expires_at: wanted.expires_at,
            ..NewUser::named(name)
        };
        self.state.directory().new_user(&new, by, clock::now())
    }

    fn add_user(
        &mut self,
        user: User,
        wanted: &UserSetup,
        is_deactivated: Option<bool>,
    ) -> Result<(), AccessError> {
        let user = self
            .trees
            .add_user(&self.state, &mut self.batch, user, is_deactivated)?;
        let stated = UserPatch {
            role: Some(user.role),
            is_deactivated: wanted.is_deactivated,
            groups: Some(user.groups.clone()),
            expires_at: None,
        };
        self.state_rights(&user.name, &stated);
        if user.is_deactivated && wanted.is_deactivated.is_none() {
            self.notes.push(format!(
                "users.{}: the user was removed or deactivated, and stays deactivated until `troupe user activate`",
                user.name
            ));
        }
        self.state.directory_mut().take_user(user);
        Ok(())
    }

    /// Keeps the ID, and so the keys, accounts and conversations. The caller rewrites the rules and limits that name the user.
    pub fn rename_user(&mut self, old: &str, new: &str) -> Result<(), AccessError> {
        let directory = self.state.directory();
        let name = new.to_owned();
        check_name(new)?;
        if directory.user_named(new).is_ok() {
            return Err(AccessError::UserExists { name });
        }
        let user = directory.user_named(old)?.clone();
        self.trees.directory.free_name(&mut self.batch, old);
        self.trees
            .directory
            .rename_user(&mut self.batch, &user, name.clone())?;
        self.state.directory_mut().take_user(User { name, ..user });
        Ok(())
    }

    pub fn remove_user(&mut self, name: &str) -> Result<User, AccessError> {
        let user = self.trees.remove_user(&self.state, &mut self.batch, name)?;
        self.notes.extend(self.note_on_descendants(&user));
        self.follow_removal(&RuleCaller::User(name.to_owned()));
        self.state.directory_mut().drop_user(user.id);
        Ok(user)
    }

    /// Names the keys that a user who loses rights has created for others.
    fn note_on_descendants(&self, user: &User) -> Option<String> {
        let query = DescendantsQuery {
            ancestor: KeyAncestor::User(user.id),
            former_name: None,
            since: None,
            by: Principal::node(),
        };
        let plan = self.state.plan_revocation(&query, clock::now());
        let keys = plan
            .revoked
            .into_iter()
            .chain(plan.kept.into_iter().map(|kept| kept.key));
        let names: Vec<String> = keys
            .filter(|key| key.sponsor != Some(user.id))
            .map(|key| key.name)
            .collect();
        (!names.is_empty()).then(|| {
            format!(
                "users.{}: these keys descend from the user, and stay valid: {}; to end them, run `troupe key revoke user:{} \
                 --descendants`",
                user.name,
                listed(&names),
                user.id
            )
        })
    }
}
