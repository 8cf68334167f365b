//! People and programs, their groups, and what one of their keys is limited to.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use ulid::Ulid;
use utoipa::ToSchema;

use super::{NewAccessRule, Role, RuleCaller};
use crate::id::{InvalidId, travels_as_string, ulid_id};
use crate::known_fields::stated;
use crate::time::Timestamp;

ulid_id!(
    /// The stable ID of a user: a person or a program.
    UserId,
    "user ID"
);

/// The most that the ID of a user whom an administrator created is younger than the user.
const ID_TIME_TOLERANCE_MS: u64 = 60_000;

/// Type of a user.
#[derive(
    Debug,
    Clone,
    Copy,
    Default,
    PartialEq,
    Eq,
    Hash,
    Serialize,
    Deserialize,
    ToSchema,
    strum::Display,
    strum::EnumString,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum UserKind {
    /// A person.
    #[default]
    Person,
    /// An agent, a script or another service.
    Program,
}

/// A person or program. All keys and accounts of a user share one list of conversations, at every node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct User {
    /// ID of the user.
    pub id: UserId,
    /// Unique name of the user.
    pub name: String,
    /// Type: person or program.
    #[serde(default)]
    pub kind: UserKind,
    /// Highest role of the user's keys.
    pub role: Role,
    /// Whether the user is deactivated. The keys, accounts and sessions of a deactivated user do not work.
    #[serde(default)]
    pub is_deactivated: bool,
    /// End of the user's access. From then on, the user is refused like a deactivated one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<Timestamp>,
    /// Groups that list the user as a member by name.
    #[serde(default)]
    pub groups: Vec<String>,
    /// Values of the groups claim of the user's accounts, as the authorization server last stated them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub claims: Vec<String>,
    /// Accounts of the authorization server that are linked to the user.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub accounts: Vec<LinkedAccount>,
    /// Creation time.
    pub created_at: Timestamp,
    /// Principal that created the user.
    pub created_by: String,
}

/// A user in a response.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ListedUser {
    /// The stored user.
    #[serde(flatten)]
    pub user: User,
    /// All groups in which access rules see the user, by name or by a claim.
    pub member_of: Vec<String>,
}

/// A group in a list.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ListedGroup {
    /// The stored group.
    #[serde(flatten)]
    pub group: Group,
    /// All users whom access rules see in the group, by name or by a claim.
    pub members: Vec<String>,
}

impl User {
    /// The users that were linked to this user. Their conversations and documents belong to this user.
    pub fn linked(&self) -> Vec<UserId> {
        self.accounts.iter().map(|account| account.id).collect()
    }

    /// Whether the ID is derived from an account. It is then a digest, whereas other IDs begin with the creation time.
    pub fn has_id_of_account(&self) -> bool {
        let created_ms = self.created_at.unix_ms().unsigned_abs();
        self.id.as_ulid().timestamp_ms().abs_diff(created_ms) > ID_TIME_TOLERANCE_MS
    }

    /// The IDs of the user's own account and linked accounts.
    pub fn account_ids(&self) -> Vec<UserId> {
        let own = self.has_id_of_account().then_some(self.id);
        own.into_iter().chain(self.linked()).collect()
    }
}

/// An account, as its authorization server identifies it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AccountSubject {
    /// Issuer URL of the authorization server, as in the setting `oauth.issuer`. Default: the only one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub issuer: Option<String>,
    /// Value of the claim that `oauth.subject_claim` names, usually `sub`.
    pub subject: String,
}

/// An account of the authorization server that is linked to a user.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LinkedAccount {
    /// ID of the separate user that the account had before the link.
    pub id: UserId,
    /// Name of the separate user that the account had before the link.
    pub name: String,
}

/// Request to link an account to a user.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewLinkedAccount {
    /// Name of the user that Troupe created at the first request of the account.
    pub account: String,
}

impl UserId {
    /// The own user of an [account](super::Account) that is not linked.
    pub fn of_account(account: &str) -> Option<Self> {
        let bits = u128::from_str_radix(account, 16).ok()?;
        Some(Self::from_ulid(Ulid(bits)))
    }

    /// The [identity](super::Principal::identity) of the user, to which conversations belong.
    pub fn identity(self) -> String {
        let mut identity = String::new();
        let _ = self.write_identity(&mut identity); // writing to memory cannot fail
        identity
    }

    pub(super) fn write_identity(self, out: &mut impl std::fmt::Write) -> std::fmt::Result {
        write!(out, "account:{:032x}", self.as_ulid().0)
    }
}

/// What the erasure of a user has removed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ErasedUser {
    /// Replaces the user's names in audit entries and call records.
    pub pseudonym: String,
    /// Number of conversations, including those of the OpenAI-compatible API.
    pub chats: usize,
    /// Number of documents.
    pub documents: usize,
    /// Collections that other people use, and that the user owned or added documents to. They stay with these documents.
    #[serde(default)]
    pub kept_collections: Vec<String>,
    /// What became of each access rule that named the user. None permits more than before.
    #[serde(default)]
    pub changed_rules: Vec<String>,
    /// Number of accounts at servers.
    pub accounts: usize,
    /// Number of long calls and other kept results.
    pub kept_results: usize,
    /// Number of replicated audit entries that now have the pseudonym.
    pub audit_entries: usize,
    /// Nodes that still have local data of the user. They erase it when they can.
    pub unfinished_nodes: Vec<String>,
}

/// Request for a new user.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewUser {
    /// Unique name, at most 64 characters.
    pub name: String,
    /// Type: person or program. Default: person.
    #[serde(default)]
    pub kind: UserKind,
    /// Highest role of the user's keys. Default: user.
    #[serde(default = "lowest_role")]
    pub role: Role,
    /// Groups that the user joins.
    #[serde(default)]
    pub groups: Vec<String>,
    /// The account with which the user will sign in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub account: Option<AccountSubject>,
    /// End of the user's access. Default: no end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<Timestamp>,
    /// The only servers and virtual servers that the user may use. The same write adds an access rule that has them as
    /// `except_servers`. Default: no such rule.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub only_servers: Option<Vec<String>>,
}

impl NewUser {
    /// A person with the role `user`.
    pub fn named(name: impl Into<String>) -> Self {
        Self {
            name: name.into(),
            kind: UserKind::Person,
            role: Role::User,
            groups: Vec::new(),
            account: None,
            expires_at: None,
            only_servers: None,
        }
    }

    /// The rule for `only_servers`.
    pub fn rule(&self) -> Option<NewAccessRule> {
        let callers = vec![RuleCaller::User(self.name.clone())];
        Some(NewAccessRule::only(callers, self.only_servers.clone()?))
    }
}

fn lowest_role() -> Role {
    Role::User
}

/// Changes to a user. Absent fields keep their values.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct UserPatch {
    /// Highest role of the user's keys.
    pub role: Option<Role>,
    /// `true` deactivates the user at all nodes; `false` activates the user again.
    pub is_deactivated: Option<bool>,
    /// All groups that list the user as a member by name.
    pub groups: Option<Vec<String>>,
    /// End of the user's access; `null` removes the end date.
    #[serde(deserialize_with = "stated")]
    #[schema(value_type = Option<Timestamp>)]
    pub expires_at: Option<Option<Timestamp>>,
}

impl UserPatch {
    /// The user after this change.
    pub fn applied_to(&self, user: &User) -> User {
        User {
            role: self.role.unwrap_or(user.role),
            is_deactivated: self.is_deactivated.unwrap_or(user.is_deactivated),
            groups: self.groups.as_ref().unwrap_or(&user.groups).clone(),
            expires_at: self.expires_at.unwrap_or(user.expires_at),
            ..user.clone()
        }
    }
}

/// A link that signs a user in once.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
pub struct UserInvitation {
    /// The link. This response is the only one that contains it.
    pub url: String,
    /// Expiry of the link.
    pub expires_at: Timestamp,
}

/// Request for a new group, or for a change of a group.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewGroup {
    /// Unique name, at most 64 characters.
    pub name: String,
    /// Accounts of the authorization server are members if their groups claim has one of these values. Default:
    /// the current values of an existing group.
    pub claims: Option<Vec<String>>,
    /// Servers that the members manage. Default: the current servers of an existing group.
    pub owns: Option<Vec<String>>,
    /// Whether the members are auditors. Default: the current value of an existing group.
    pub audits: Option<bool>,
    /// Whether the members are planners. Default: the current value of an existing group.
    pub plans: Option<bool>,
    /// Names of users who become members.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub join: Vec<String>,
    /// Names of users who are no longer members by name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub leave: Vec<String>,
    /// The only servers that the members may use; `null` lifts the list. Default: the current list of an existing group.
    #[serde(default, deserialize_with = "stated")]
    #[schema(value_type = Option<Vec<String>>)]
    pub only_servers: Option<Option<Vec<String>>>,
}

impl NewGroup {
    /// The rule for a new list of the only servers.
    pub fn rule(&self) -> Option<NewAccessRule> {
        let callers = vec![RuleCaller::Group(self.name.clone())];
        Some(NewAccessRule::only(callers, self.only_servers.clone()??))
    }
}

/// A group with all that a request can change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GroupDetail {
    /// The group as in a list.
    #[serde(flatten)]
    pub listed: ListedGroup,
    /// The users who are members by name, and not only by a claim.
    pub named_members: Vec<String>,
    /// The group's own list of the only servers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub only_servers: Option<Vec<String>>,
}

/// A group of users. Access rules name it as `group:NAME`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Group {
    /// Unique name of the group.
    pub name: String,
    /// Accounts of the authorization server are members if their groups claim has one of these values.
    #[serde(default)]
    pub claims: Vec<String>,
    /// What the members may do beyond their role.
    #[serde(flatten)]
    pub delegation: Delegation,
    /// Creation time.
    pub created_at: Timestamp,
    /// Principal that created the group.
    pub created_by: String,
}

/// Parts of an administrator's work that groups give to their members.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Delegation {
    /// Servers whose settings, access rules and approvals the members manage.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub owns: Vec<String>,
    /// Whether the members are auditors, who read the audit log, the call records and the access rules.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub audits: bool,
    /// Whether the members are planners, who export the setup and make dry runs of setup files.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub plans: bool,
}

impl Delegation {
    /// Whether all of these servers are owned. A pattern is never owned.
    pub fn covers(&self, servers: &[String]) -> bool {
        !servers.is_empty() && servers.iter().all(|server| self.owns.contains(server))
    }
}

/// Restrictions of a key. The access rules apply as well.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct KeyScope {
    /// Names of permitted servers or virtual servers; `*` stands for any characters in the names of servers. Default:
    /// all servers.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub servers: Vec<String>,
    /// Names of permitted tools; `*` stands for any characters. Default: all tools, resources and prompts.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub tools: Vec<String>,
    /// Permit only tools that their servers mark as read-only.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub read_only: bool,
    /// Names of virtual servers; `*` stands for any characters. The key then works only at the addresses of these
    /// servers.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub virtual_servers: Vec<String>,
    /// Permit only the provisioning of users and groups at `/scim/v2`. Only administrators create such a key. It has the
    /// role `user`, no owner and no other restriction.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub scim: bool,
    /// Permit only deploys of this server. Only administrators create such a key. It has the role `user`, no owner and no other
    /// restriction.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deploy: Option<DeployScope>,
}

/// The server that a key may deploy.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DeployScope {
    /// Name of the server when the key was created.
    pub server: String,
    /// Time of the server's registration, which the node sets. The key follows a rename, and no later server of the name gets it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub registered_at: Option<Timestamp>,
}

impl KeyScope {
    /// Whether the key may use everything of this server.
    pub fn includes_all_of(&self, server: &str) -> bool {
        let has_server = self.servers.is_empty() || crate::pattern::matches_any(&self.servers, server);
        has_server
            && self.tools.is_empty()
            && !self.read_only
            && self.virtual_servers.is_empty()
            && !self.has_one_purpose()
    }

    /// Whether the key is only for SCIM or for deploys, and calls nothing.
    pub fn has_one_purpose(&self) -> bool {
        self.scim || self.deploy.is_some()
    }

    /// Whether such a key has a second purpose or restriction.
    pub fn mixes_purposes(&self) -> bool {
        let rest = Self {
            scim: self.scim && self.deploy.is_some(),
            deploy: None,
            ..self.clone()
        };
        self.has_one_purpose() && !rest.is_everything()
    }

    /// Whether the key has no restrictions.
    pub fn is_everything(&self) -> bool {
        *self == Self::default()
    }
}
