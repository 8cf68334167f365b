//! Users, groups and access rules: what the access actor keeps beside keys and sessions.
//!
//! # Layout
//! - [`state`]: users, groups and rules, and which changes are possible; pure
//! - [`owner_rules`]: the rules of owners, when a name in them is removed; pure
//! - [`server_access`]: whom servers serve without an allow rule; [`removed_servers`]: what a later server must not inherit
//! - [`new_servers`]: the rules that are written with a server
//! - [`server_lists`]: rules that leave their callers only some servers; pure
//! - [`proofs`]: what authorization servers last stated about accounts; pure
//! - [`accounts`]: how statements reach the actor, and the check of a key's owner
//! - [`provisioning`]: users and groups that an identity provider manages by SCIM
//! - [`setup`]: many changes as one batch
//! - [`storage`]: the records
//! - [`messages`]: messages to the actor, and the handle's methods
//! - here: how the actor carries out a change

pub(crate) mod accounts;
mod messages;
mod new_servers;
mod owner_rules;
mod proofs;
pub(crate) mod provisioning;
mod removed_servers;
mod server_access;
mod server_lists;
mod setup;
mod state;
mod storage;
#[cfg(test)]
mod tests;

use secrecy::SecretString;
use troupe_policy::{has_expired, is_active};
use troupe_protocol::access::{
    AccessRule, Group, NewAccessRule, NewGroup, NewUser, Principal, Role, RuleCaller, RuleId, User, UserId,
    UserPatch,
};
use troupe_runtime::clock;

pub(super) use accounts::PendingStatements;
pub use messages::DirectoryMessage;
pub(super) use proofs::{AccountStanding, ProofRecord};
pub use proofs::{AccountStatement, ProofTerms};
pub use provisioning::{ProvisionRequest, ProvisionedKind, ProvisionedResource};
pub use setup::{DirectoryDraft, StatedRights};
pub use state::INVITATION_TTL;
pub(super) use state::{InvitationRecord, UserDirectory};
pub(super) use storage::{
    DIRECTORY_TREES, DefaultRecords, DirectoryTrees, GROUPS_TREE, PROOFS_TREE, RULES_TREE, USERS_TREE,
};

use troupe_store::RecordBatch;

use super::state::AccessState;
use super::storage::AccessTrees;
use super::token::{Token, TokenKind};
use super::{AccessActor, AccessError};

impl AccessActor {
    pub(super) async fn handle_directory(&mut self, message: DirectoryMessage) {
        match message {
            DirectoryMessage::CreateUser {
                new,
                account,
                by,
                reply,
            } => {
                reply.send(self.create_user(new, account, &by).await);
            }
            DirectoryMessage::ChangeUser { name, patch, reply } => {
                reply.send(self.change_user(&name, &patch).await);
            }
            DirectoryMessage::RemoveUser { name, reply } => reply.send(self.remove_user(&name).await),
            DirectoryMessage::EraseUser { name, reply } => reply.send(self.erase_user(&name).await),
            DirectoryMessage::Invite { name, reply } => reply.send(self.invite(&name).await),
            DirectoryMessage::LinkAccount { name, account, reply } => {
                reply.send(self.link_account(&name, &account).await);
            }
            DirectoryMessage::UnlinkAccount { name, account, reply } => {
                reply.send(self.unlink_account(&name, &account).await);
            }
            DirectoryMessage::PutGroup { new, by, reply } => reply.send(self.put_group(new, &by).await),
            DirectoryMessage::RemoveGroup { name, reply } => reply.send(self.remove_group(&name).await),
            DirectoryMessage::AddRule {
                new,
                opens,
                is_dry_run,
                by,
                reply,
            } => reply.send(self.add_rule(new, &opens, is_dry_run, &by).await),
            DirectoryMessage::SetDefault { new, reply } => reply.send(self.set_default(new).await),
            DirectoryMessage::ForgetServer {
                name,
                is_removed,
                reply,
            } => reply.send(self.forget_server(&name, is_removed).await),
            DirectoryMessage::FinishRemovals { removals, reply } => {
                reply.send(self.finish_removals(removals).await)
            }
            DirectoryMessage::FollowUpgrade {
                has_older_nodes,
                reply,
            } => reply.send(self.follow_upgrade(has_older_nodes).await),
            DirectoryMessage::RemoveRule { id, reply } => reply.send(self.remove_rule(id).await),
            DirectoryMessage::Meet { report, reply } => reply.send(self.meet(&report).await),
            DirectoryMessage::Provision { change, by, reply } => {
                reply.send(self.provision(&change, &by).await)
            }
            DirectoryMessage::Deprovision {
                kind,
                id,
                limited_groups,
                reply,
            } => reply.send(self.deprovision(kind, &id, &limited_groups).await),
        }
    }

    async fn create_user(
        &mut self,
        new: NewUser,
        account: Option<UserId>,
        by: &Principal,
    ) -> Result<User, AccessError> {
        self.change(|access, batch| {
            let user = access.state.directory().new_user(&new, &by.name, clock::now())?;
            let id = account.unwrap_or(user.id);
            if let Some(list) = new.rule() {
                let rule = access
                    .state
                    .directory()
                    .server_list(list, &by.name, clock::now())?;
                access.trees.directory.put_rule(batch, &rule)?;
            }
            access
                .trees
                .add_user(&access.state, batch, User { id, ..user }, None)
        })
        .await
    }

    async fn change_user(&mut self, name: &str, patch: &UserPatch) -> Result<User, AccessError> {
        self.change(|access, batch| {
            let user = access.state.directory().changed_user(name, patch)?;
            if patch.is_deactivated == Some(false) && has_expired(&user) {
                return Err(AccessError::UserExpired { name: user.name });
            }
            if patch.is_deactivated == Some(true) {
                access.trees.directory.provisioned.hold(batch, &user)?;
            }
            access.trees.replace_user(&access.state, batch, &user)?;
            Ok(user)
        })
        .await
    }

    async fn remove_user(&mut self, name: &str) -> Result<User, AccessError> {
        self.change(|access, batch| access.trees.remove_user(&access.state, batch, name))
            .await
    }

    async fn erase_user(&mut self, name: &str) -> Result<Vec<String>, AccessError> {
        self.change(|access, batch| {
            let directory = access.state.directory();
            let mut changed = Vec::new();
            let user = directory.user_named(name)?;
            for known in directory.rules.values() {
                match directory.rule_after_erasure(known, user, clock::now()) {
                    None => {
                        access.trees.directory.remove_rule(batch, known.id);
                        changed.push(format!("{} is removed", known.id));
                    }
                    Some(rule) if rule != *known => {
                        access.trees.directory.put_rule(batch, &rule)?;
                        changed.push(format!(
                            "{} {}",
                            rule.id,
                            owner_rules::describe_change(&known.definition, &rule.definition)
                        ));
                    }
                    Some(_) => {}
                }
            }
            access
                .trees
                .remove_unnamed_user(&access.state, batch, user.clone())?;
            Ok(changed)
        })
        .await
    }

    async fn invite(&mut self, name: &str) -> Result<SecretString, AccessError> {
        let token = Token::generate(TokenKind::LoginCode)?;
        self.change(|access, batch| {
            let user = access.state.directory().user_named(name)?;
            if user.is_deactivated {
                return Err(AccessError::Deactivated {
                    name: name.to_owned(),
                });
            }
            if has_expired(user) {
                return Err(AccessError::UserExpired {
                    name: name.to_owned(),
                });
            }
            let invitation = InvitationRecord {
                hash: token.hash(),
                user_id: user.id,
                created_at: clock::now(),
            };
            access.trees.directory.require_user(batch, user.id)?;
            access.trees.directory.put_invitation(batch, &invitation)?;
            for hash in access
                .state
                .directory()
                .outdated_invitations(user.id, clock::now())
            {
                access.trees.directory.remove_invitation(batch, hash);
            }
            Ok(())
        })
        .await?;
        Ok(token.into_secret())
    }

    /// Removes the account's own user in the same write. Its keys and sessions then belong to the other user, by the link.
    async fn link_account(&mut self, name: &str, account: &str) -> Result<User, AccessError> {
        self.change(|access, batch| {
            let (mut user, linked) = access.state.directory().linked(name, account)?;
            access.scim_writer().link_provisioned(&mut user, &linked)?;
            if user.role != Role::Admin || user.expires_at.is_some() {
                access.trees.keep_an_admin(&access.state, batch, &linked)?;
            }
            access.trees.directory.require_user(batch, linked.id)?;
            access.trees.directory.remove_user(batch, &linked);
            access.trees.directory.replace_user(batch, &user)?;
            Ok(user)
        })
        .await
    }

    async fn unlink_account(&mut self, name: &str, account: &str) -> Result<User, AccessError> {
        self.change(|access, batch| {
            let user = access.state.directory().without_account(name, account)?;
            access.trees.directory.replace_user(batch, &user)?;
            Ok(user)
        })
        .await
    }

    async fn put_group(&mut self, new: NewGroup, by: &Principal) -> Result<Group, AccessError> {
        self.change(|access, batch| {
            let directory = access.state.directory();
            let trees = &access.trees.directory;
            let group = directory.group(&new, &by.name, clock::now())?;
            trees.require_group(batch, &group.name, directory.groups.get(&group.name))?;
            trees.put_group(batch, &group)?;
            for user in directory.changed_members(&new)? {
                trees.replace_user(batch, &user)?;
            }
            if let Some(list) = new.rule() {
                trees.put_rule(batch, &directory.server_list(list, &by.name, clock::now())?)?;
            } else if new.only_servers.is_some() {
                let caller = RuleCaller::Group(group.name.clone());
                let mut rules = directory.rules.values();
                if let Some(list) = rules.find(|rule| rule.definition.is_server_list_of(&caller)) {
                    trees.remove_rule(batch, list.id);
                }
            }
            Ok(group)
        })
        .await
    }

    async fn remove_group(&mut self, name: &str) -> Result<(), AccessError> {
        self.change(|access, batch| access.trees.remove_group(&access.state, batch, name).map(drop))
            .await
    }

    async fn add_rule(
        &mut self,
        new: NewAccessRule,
        opens: &[String],
        is_dry_run: bool,
        by: &Principal,
    ) -> Result<AccessRule, AccessError> {
        let is_checked = |server: &String| by.may(Role::Admin) || new.servers.contains(server);
        self.change(|access, batch| {
            let key_names = access.state.key_names();
            let rule = access
                .state
                .directory()
                .new_rule(&new, &key_names, &by.name, clock::now())?;
            // Owners have been checked for the servers of the new rule only.
            let is_foreign = |known: &&AccessRule| !known.definition.servers.iter().all(is_checked);
            if let Some(known) = access.state.directory().rules.get(&rule.id).filter(is_foreign) {
                let name = known
                    .definition
                    .name
                    .clone()
                    .unwrap_or_else(|| known.id.to_string());
                return Err(AccessError::Rule(format!(
                    "the rule {name} is also about other servers; choose another name, or remove that rule"
                )));
            }
            let mut rule = state::opening(rule, opens);
            // An owner who repeats an administrator's rule does not take it over.
            let known = access.state.directory().rules.get(&rule.id);
            let is_repeated = known.is_some_and(|known| known.definition.is_same_as(&rule.definition));
            rule.is_of_owner = !by.may(Role::Admin) && (rule.is_of_owner || !is_repeated);
            if !is_dry_run {
                let trees = &access.trees.directory;
                trees.follow_rule(batch, access.state.directory(), rule.id, Some(&rule))?;
                trees.put_rule(batch, &rule)?;
            }
            Ok(rule)
        })
        .await
    }

    async fn remove_rule(&mut self, id: RuleId) -> Result<AccessRule, AccessError> {
        self.change(|access, batch| {
            let rule = access.state.directory().rule(id)?.clone();
            let trees = &access.trees.directory;
            trees.follow_rule(batch, access.state.directory(), id, None)?;
            trees.remove_rule(batch, id);
            Ok(rule)
        })
        .await
    }
}

/// Changes that touch several trees.
impl AccessTrees {
    fn keep_an_admin(
        &self,
        state: &AccessState,
        batch: &mut RecordBatch,
        without: &User,
    ) -> Result<(), AccessError> {
        state
            .admin_without(without.id)?
            .map_or(Ok(()), |id| self.keep_key(batch, id))
    }

    /// A user with a barred account is deactivated, unless `is_deactivated` states otherwise.
    fn add_user(
        &self,
        state: &AccessState,
        batch: &mut RecordBatch,
        mut user: User,
        is_deactivated: Option<bool>,
    ) -> Result<User, AccessError> {
        for account in user.account_ids() {
            if let Some(holder) = state.directory().user(account) {
                let reason = format!("the account belongs to the user {}", holder.name);
                return Err(AccessError::Rule(reason));
            }
            user.is_deactivated |= self.directory.is_barred(account)?;
        }
        user.is_deactivated = is_deactivated.unwrap_or(user.is_deactivated);
        if !user.is_deactivated {
            self.directory.admit_accounts(batch, &user)?;
        }
        self.directory.put_new_user(batch, &user)?;
        Ok(user)
    }

    fn replace_user(
        &self,
        state: &AccessState,
        batch: &mut RecordBatch,
        user: &User,
    ) -> Result<(), AccessError> {
        if user.is_deactivated || user.expires_at.is_some() || user.role != Role::Admin {
            self.keep_an_admin(state, batch, user)?;
        }
        if !is_active(user) || state.directory().user(user.id).is_some_and(has_expired) {
            // For good: an activation must not sign in a browser that is in other hands.
            let (_, sessions, _) = state.dependents(user.id);
            for hash in sessions {
                self.remove_session(batch, hash);
            }
        }
        if !user.is_deactivated {
            self.directory.admit_accounts(batch, user)?;
        }
        self.directory.replace_user(batch, user)
    }

    /// Takes a user or group out of the rules of owners, unless the rule of an administrator names it.
    fn release_name(
        &self,
        state: &AccessState,
        batch: &mut RecordBatch,
        gone: &RuleCaller,
    ) -> Result<(), AccessError> {
        state.directory().check_unnamed(gone)?;
        for id in state.directory().server_lists_ending_with(gone) {
            self.directory.remove_rule(batch, id);
        }
        for rule in state.directory().owner_rules_without(gone, clock::now()) {
            self.directory.put_rule(batch, &rule)?;
        }
        Ok(())
    }

    /// Removes a user's keys, grants, sessions, login codes and invitations.
    fn revoke_credentials(&self, state: &AccessState, batch: &mut RecordBatch, user: UserId) {
        let (keys, sessions, codes) = state.dependents(user);
        for key in &keys {
            self.remove_key(batch, key);
        }
        for hash in sessions {
            self.remove_session(batch, hash);
        }
        for hash in codes {
            self.remove_code(batch, hash);
        }
        for hash in state.directory().outdated_invitations(user, clock::now()) {
            self.directory.remove_invitation(batch, hash);
        }
    }

    /// Also removes the user's keys and sessions. The user's accounts stay out.
    fn remove_user(
        &self,
        state: &AccessState,
        batch: &mut RecordBatch,
        name: &str,
    ) -> Result<User, AccessError> {
        let user = state.directory().user_named(name)?.clone();
        self.release_name(state, batch, &RuleCaller::User(name.to_owned()))?;
        self.remove_unnamed_user(state, batch, user)
    }

    fn remove_unnamed_user(
        &self,
        state: &AccessState,
        batch: &mut RecordBatch,
        user: User,
    ) -> Result<User, AccessError> {
        self.keep_an_admin(state, batch, &user)?;
        self.revoke_credentials(state, batch, user.id);
        for proof in state.directory().proofs_of(&user) {
            self.directory.remove_proof(batch, proof.account);
        }
        self.directory.bar_accounts(batch, &user)?;
        self.directory.provisioned.forget_user(batch, &user)?;
        self.directory.remove_user(batch, &user);
        Ok(user)
    }

    /// Returns the former members.
    fn remove_group(
        &self,
        state: &AccessState,
        batch: &mut RecordBatch,
        name: &str,
    ) -> Result<Vec<User>, AccessError> {
        let members = state.directory().without_group(name)?;
        self.release_name(state, batch, &RuleCaller::Group(name.to_owned()))?;
        for user in &members {
            self.directory.replace_user(batch, user)?;
        }
        self.directory.provisioned.follow_group(batch, name, None)?;
        self.directory.remove_group(batch, name);
        Ok(members)
    }
}
