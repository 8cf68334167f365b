//! Messages to the access actor about users, groups and rules, and the handle's methods for them.

use secrecy::SecretString;
use troupe_protocol::access::{
    AccessDefault, AccessRule, Group, NewAccessDefault, NewAccessRule, NewGroup, NewUser, Principal,
    RuleCaller, RuleId, User, UserId, UserPatch,
};

use super::accounts::{StatementOutcome, StatementReport};
use super::provisioning::{ProvisionRequest, ProvisionedKind};
use super::state::rules_naming;
use crate::access::{AccessError, AccessHandle, AccessMessage};
use troupe_runtime::Reply;

type DirectoryChanged<T> = Reply<Result<T, AccessError>>;

/// A change of users, groups or rules.
pub enum DirectoryMessage {
    CreateUser {
        new: NewUser,
        account: Option<UserId>,
        by: Principal,
        reply: DirectoryChanged<User>,
    },
    ChangeUser {
        name: String,
        patch: UserPatch,
        reply: DirectoryChanged<User>,
    },
    /// Also ends the user's keys and sessions.
    RemoveUser {
        name: String,
        reply: DirectoryChanged<User>,
    },
    EraseUser {
        name: String,
        reply: DirectoryChanged<Vec<String>>,
    },
    /// Create a code that signs the user in once.
    Invite {
        name: String,
        reply: DirectoryChanged<SecretString>,
    },
    /// Link an account, which was a separate user, to a user.
    LinkAccount {
        name: String,
        account: String,
        reply: DirectoryChanged<User>,
    },
    UnlinkAccount {
        name: String,
        account: String,
        reply: DirectoryChanged<User>,
    },
    /// Create a group, or change its claims.
    PutGroup {
        new: NewGroup,
        by: Principal,
        reply: DirectoryChanged<Group>,
    },
    RemoveGroup {
        name: String,
        reply: DirectoryChanged<()>,
    },
    AddRule {
        new: NewAccessRule,
        /// See [`AccessRule::opens_virtual_servers`].
        opens: Vec<String>,
        is_dry_run: bool,
        by: Principal,
        reply: DirectoryChanged<AccessRule>,
    },
    RemoveRule {
        id: RuleId,
        reply: DirectoryChanged<AccessRule>,
    },
    SetDefault {
        new: NewAccessDefault,
        reply: DirectoryChanged<AccessDefault>,
    },
    /// Remove a server from those that the default leaves open, that groups own, and that lists of the only servers have.
    ForgetServer {
        name: String,
        /// Whether it leaves the allow rules, too.
        is_removed: bool,
        reply: DirectoryChanged<()>,
    },
    FinishRemovals {
        removals: Vec<(String, troupe_protocol::time::Timestamp)>,
        reply: DirectoryChanged<()>,
    },
    FollowUpgrade {
        has_older_nodes: bool,
        reply: DirectoryChanged<()>,
    },
    /// Store what an authorization server states about an account.
    Meet {
        report: Box<StatementReport>,
        reply: DirectoryChanged<StatementOutcome>,
    },
    Provision {
        change: Box<ProvisionRequest>,
        by: String,
        /// The ID of the user or group.
        reply: DirectoryChanged<String>,
    },
    Deprovision {
        kind: ProvisionedKind,
        id: String,
        limited_groups: Vec<String>,
        reply: DirectoryChanged<bool>,
    },
}

impl AccessHandle {
    /// All users, by name. Reads local state.
    pub fn users(&self) -> Vec<User> {
        let mut users: Vec<User> = self.policy().load().users().cloned().collect();
        users.sort_by(|a, b| a.name.cmp(&b.name));
        users
    }

    /// All groups, by name. Reads local state.
    pub fn groups(&self) -> Vec<Group> {
        let mut groups: Vec<Group> = self.policy().load().groups().cloned().collect();
        groups.sort_by(|a, b| a.name.cmp(&b.name));
        groups
    }

    /// Creates a user. `account` is the ID that is derived from `new.account`.
    ///
    /// # Errors
    /// When the name is invalid or taken, a group does not exist, or the store fails.
    pub async fn create_user(
        &self,
        new: NewUser,
        account: Option<UserId>,
        by: &Principal,
    ) -> Result<User, AccessError> {
        let by = by.clone();
        self.change_directory(|reply| DirectoryMessage::CreateUser {
            new,
            account,
            by,
            reply,
        })
        .await
    }

    /// Changes a user. A deactivated one is refused at every node as soon as this returns.
    ///
    /// # Errors
    /// When the user or a group does not exist, no administrator would be left, or the store fails.
    pub async fn change_user(&self, name: &str, patch: UserPatch) -> Result<User, AccessError> {
        let name = name.to_owned();
        self.change_directory(|reply| DirectoryMessage::ChangeUser { name, patch, reply })
            .await
    }

    /// Removes a user with its keys and sessions.
    ///
    /// # Errors
    /// When the user does not exist, access rules name it, no administrator would be left, or the store fails.
    pub async fn remove_user(&self, name: &str) -> Result<User, AccessError> {
        let name = name.to_owned();
        self.change_directory(|reply| DirectoryMessage::RemoveUser { name, reply })
            .await
    }

    /// Removes a user, and takes the name out of all rules without opening anything. Returns the changed rules in words.
    ///
    /// # Errors
    /// When the user does not exist or has the last administrator key, or the store fails.
    pub async fn erase_user(&self, name: &str) -> Result<Vec<String>, AccessError> {
        let name = name.to_owned();
        self.change_directory(|reply| DirectoryMessage::EraseUser { name, reply })
            .await
    }

    /// Creates a code that signs the user in once, and removes earlier codes.
    ///
    /// # Errors
    /// When the user does not exist or is deactivated, or the store fails.
    pub async fn invite(&self, name: &str) -> Result<SecretString, AccessError> {
        let name = name.to_owned();
        self.change_directory(|reply| DirectoryMessage::Invite { name, reply })
            .await
    }

    /// Lets an account of the authorization server belong to a user. `account` is the name of the user that the account was
    /// until now: its keys, conversations and documents are the user's from now on.
    ///
    /// # Errors
    /// When one of the two does not exist, access rules name the account's user, no administrator would be left, or the store
    /// fails.
    pub async fn link_account(&self, name: &str, account: &str) -> Result<User, AccessError> {
        let name = name.to_owned();
        let account = account.to_owned();
        self.change_directory(|reply| DirectoryMessage::LinkAccount { name, account, reply })
            .await
    }

    /// Ends the link of an account, which is a user of its own again from its next request on.
    ///
    /// # Errors
    /// When the user does not exist or has no such account, or the store fails.
    pub async fn unlink_account(&self, name: &str, account: &str) -> Result<User, AccessError> {
        let name = name.to_owned();
        let account = account.to_owned();
        self.change_directory(|reply| DirectoryMessage::UnlinkAccount { name, account, reply })
            .await
    }

    /// Creates a group, or changes its claims.
    ///
    /// # Errors
    /// When the name is invalid, or the store fails.
    pub async fn put_group(&self, new: NewGroup, by: &Principal) -> Result<Group, AccessError> {
        let by = by.clone();
        self.change_directory(|reply| DirectoryMessage::PutGroup { new, by, reply })
            .await
    }

    /// The refusal to remove a user or group that these limits name. It lists the access rules, too.
    pub fn in_use(&self, caller: &RuleCaller, limits: Vec<String>) -> AccessError {
        let mut uses = rules_naming(self.policy().load().rules(), caller);
        uses.extend(limits);
        AccessError::InUse {
            name: caller.to_string(),
            uses,
        }
    }

    /// Removes a group; its members stay users.
    ///
    /// # Errors
    /// When the group does not exist, access rules name it, or the store fails.
    pub async fn remove_group(&self, name: &str) -> Result<(), AccessError> {
        let name = name.to_owned();
        self.change_directory(|reply| DirectoryMessage::RemoveGroup { name, reply })
            .await
    }

    /// Adds an access rule, unless the same rule exists. `opens` are those of its
    /// servers that can only be virtual servers. A dry run stores nothing.
    ///
    /// # Errors
    /// When the rule is invalid or names an unknown user, group or key, or the store fails.
    pub async fn add_rule(
        &self,
        new: NewAccessRule,
        opens: Vec<String>,
        is_dry_run: bool,
        by: &Principal,
    ) -> Result<AccessRule, AccessError> {
        let by = by.clone();
        self.change_directory(|reply| DirectoryMessage::AddRule {
            new,
            opens,
            is_dry_run,
            by,
            reply,
        })
        .await
    }

    /// Removes an access rule.
    ///
    /// # Errors
    /// When the rule does not exist, or the store fails.
    pub async fn remove_rule(&self, id: RuleId) -> Result<AccessRule, AccessError> {
        self.change_directory(|reply| DirectoryMessage::RemoveRule { id, reply })
            .await
    }

    /// Sets the access to new servers. Repeating the request leaves the open servers as they are.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn set_default(&self, new: NewAccessDefault) -> Result<AccessDefault, AccessError> {
        self.change_directory(|reply| DirectoryMessage::SetDefault { new, reply })
            .await
    }

    /// Takes from a new server what an interrupted removal has left of a former one.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn forget_server(&self, name: &str) -> Result<(), AccessError> {
        self.forget(name, false).await
    }

    /// Lets a later server with the name of a removed one count as new: it inherits no owner and no allow rule.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn forget_removed_server(&self, name: &str) -> Result<(), AccessError> {
        self.forget(name, true).await
    }

    async fn forget(&self, name: &str, is_removed: bool) -> Result<(), AccessError> {
        let name = name.to_owned();
        self.change_directory(|reply| DirectoryMessage::ForgetServer {
            name,
            is_removed,
            reply,
        })
        .await
    }

    pub(super) async fn change_directory<T: Send>(
        &self,
        message: impl FnOnce(DirectoryChanged<T>) -> DirectoryMessage,
    ) -> Result<T, AccessError> {
        self.ask(|reply| AccessMessage::Directory(message(reply))).await
    }
}
