//! Who may do what, and who did it: roles, principals, API keys, secrets and their templates, audit events.
//!
//! Here are the wire types only. Keys are checked in `actors::access`, secrets are sealed and resolved in
//! `actors::vault`, audit events are kept by `actors::audit`. Only [`ClearText`], which a user enters,
//! holds a secret in clear.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use ulid::Ulid;
use utoipa::ToSchema;

use crate::id::{InvalidId, travels_as_string, ulid_id};
use crate::server_name::ServerName;
use crate::time::Timestamp;

mod audit;
mod changes;
mod client_fit;
mod client_summary;
mod descendants;
mod earlier_read;
mod grants;
mod rules;
mod secret;
mod secret_source;
mod server_callers;
mod users;
mod via;

pub use audit::{AuditEvent, AuditId, AuditOutcome, AuditPage, AuditPerson, AuditQuery, AuditVerification};
pub use changes::{
    AccessChange, AccessDefault, AccessImpact, AccessMatrix, AccessRow, AffectedCalls, NewAccessDefault,
    ServerAccess, listed,
};
pub use client_fit::ClientFit;
pub use client_summary::ClientSummary;
pub use descendants::{KeptKey, KeptKeyReason, KeyRevocation, NewKeyRevocation};
pub use earlier_read::EarlierRead;
pub use grants::{Consent, ConsentAnswer, ConsentRequest, Grant};
pub use rules::{
    AccessExplanation, AccessQuestion, AccessRule, CredentialDecision, InvalidApprover, InvalidCaller,
    NewAccessRule, RuleApprover, RuleCaller, RuleEffect, RuleId, ToolAnnotation, ToolAnnotations,
};
pub use secret::{
    ClearText, SecretInfo, SecretName, SecretTemplate, SecretsKeyRotation, TemplateError, TemplatePart,
};
pub use secret_source::{
    SecretSourceInfo, SecretSourceKind, SourceReference, is_source_name, is_source_path,
};
pub use server_callers::{ServerCaller, ServerCallerKind, ServerCallers};
pub use users::{
    AccountSubject, Delegation, DeployScope, ErasedUser, Group, GroupDetail, KeyScope, LinkedAccount,
    ListedGroup, ListedUser, NewGroup, NewLinkedAccount, NewUser, User, UserId, UserInvitation, UserKind,
    UserPatch,
};
pub use via::Via;

/// Permissions of a principal. Each role includes the permissions of the roles before it.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    ToSchema,
    strum::Display,
    strum::EnumString,
    strum::IntoStaticStr,
    strum::VariantNames,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Role {
    /// Asks questions and calls tools.
    User,
    /// Also sees actors, traces, calls, dead letters, status and metrics.
    Operator,
    /// All permissions.
    Admin,
}

impl Role {
    /// Whether this role includes the permissions of `required`.
    pub fn allows(self, required: Role) -> bool {
        self >= required
    }
}

/// The tools that `/mcp` lists for the MCP clients of a key. Tools that are not listed can still be called.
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
pub enum ToolsShown {
    /// All tools are listed.
    #[default]
    Full,
    /// Only `find_tools` and `call_tool` are listed, which keeps long lists out of a model's context.
    Search,
}

impl ToolsShown {
    fn is_full(&self) -> bool {
        *self == Self::Full
    }
}

ulid_id!(
    /// The stable ID of an API key. It does not contain the key itself.
    KeyId,
    "key ID"
);

/// An account at the authorization server (OAuth), as described by an access token.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema)]
pub struct Account {
    /// Stable ID of the account, the same in all of its tokens.
    pub id: String,
    /// Expiry of the token, or of the browser session that began with the token.
    pub until: Timestamp,
    /// A digest of the settings that determined the role. After a change of the settings, the role is determined
    /// again.
    pub terms: String,
    /// The values of the account's groups claim.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<String>,
    /// Further claims for the conditions of access rules, each as JSON text.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub claims: BTreeMap<String, String>,
    /// Time at which the authorization server stated these facts.
    pub stated_at: Option<Timestamp>,
    /// Value of the claim that `oauth.subject_claim` names.
    pub subject: Option<String>,
}

/// The identity behind a request. `actors::access` derives it from a key, a browser session or a token. The node
/// creates a principal for callers without credentials.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema)]
pub struct Principal {
    /// Name of the principal: the name of the key, `oauth:` and the name of the account, `anonymous`, or `node`.
    pub name: String,
    /// Role of the principal.
    pub role: Role,
    /// API key with which the principal authenticated, if any.
    pub key_id: Option<KeyId>,
    /// Account with which the principal authenticated, if any.
    pub account: Option<Account>,
    /// User behind the key or account, if known.
    pub user: Option<UserId>,
    /// Users that were linked to this user. Their conversations and documents belong to the principal, too.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub linked: Vec<UserId>,
    /// Tools that `/mcp` lists for the clients of the principal.
    #[serde(default, skip_serializing_if = "ToolsShown::is_full")]
    pub tools: ToolsShown,
    /// Settings for the MCP client of the key.
    #[serde(default, skip_serializing_if = "ClientFit::is_default")]
    pub client: ClientFit,
    /// For a key without a user: the key whose conversations, documents and personal accounts it shares.
    pub acts_for: Option<KeyId>,
    /// Whether the key has restrictions. It then reaches only the conversations and documents that it has created.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_restricted: bool,
    /// Whether the key is that of a client that was connected through OAuth.
    #[schema(ignore)]
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_connected_client: bool,
    /// Whether the principal is in a permitted call of a tool for documents, which reads added documents despite
    /// `is_restricted`.
    #[serde(skip)]
    pub calls_document_tool: bool,
    /// The documents that are attached in the conversation that makes this call. A short name means them first.
    #[serde(skip)]
    pub attached_documents: Vec<crate::document::DocumentId>,
    /// The virtual server through which the principal makes this request.
    #[serde(skip)]
    pub via: Option<Arc<Via>>,
    /// Those headers of this MCP request that the entry of any server names, by their names in lower case.
    #[schema(ignore)]
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub client_headers: BTreeMap<String, Vec<u8>>,
    /// What the caller has read, for rules with `after`. A conversation sets it; for other calls, the gate looks it up.
    #[schema(ignore)]
    pub earlier_reads: Option<Vec<EarlierRead>>,
    /// The window that makes this MCP request.
    #[schema(ignore)]
    pub window: Option<WindowId>,
}

/// One window of an agent, which is one run of `troupe connect`: a digest of its name and its credentials.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct WindowId(pub u64);

impl fmt::Display for WindowId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

/// The [identity](Principal::identity) of a principal, to be compared without an allocation.
#[derive(Debug, Clone, Copy)]
pub struct Identity<'a>(pub &'a Principal);

impl fmt::Display for Identity<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.0.user, self.0.owning_key(), &self.0.account) {
            (Some(user), ..) => user.write_identity(f),
            (None, Some(key_id), _) => key_id.fmt(f),
            (None, None, Some(account)) => write!(f, "account:{}", account.id),
            (None, None, None) => write!(f, "name:{}", self.0.name),
        }
    }
}

impl PartialEq<str> for Identity<'_> {
    fn eq(&self, text: &str) -> bool {
        /// The part of the text that has not been matched yet.
        struct Rest<'a>(&'a str);
        impl fmt::Write for Rest<'_> {
            fn write_str(&mut self, part: &str) -> fmt::Result {
                self.0 = self.0.strip_prefix(part).ok_or(fmt::Error)?;
                Ok(())
            }
        }
        let mut rest = Rest(text);
        fmt::write(&mut rest, format_args!("{self}")).is_ok() && rest.0.is_empty()
    }
}

impl Principal {
    /// The principal that authenticated with a named key.
    pub fn of_key(name: impl Into<String>, role: Role, key_id: KeyId) -> Self {
        Self {
            key_id: Some(key_id),
            ..Self::named(name, role)
        }
    }

    /// The principal that authenticated with an account's token.
    pub fn of_account(name: impl Into<String>, role: Role, account: Account) -> Self {
        Self {
            account: Some(account),
            ..Self::named(name, role)
        }
    }

    /// A user who signed in with an invitation link.
    pub fn of_user(name: impl Into<String>, role: Role, user: UserId) -> Self {
        Self {
            user: Some(user),
            ..Self::named(name, role)
        }
    }

    fn named(name: impl Into<String>, role: Role) -> Self {
        Self {
            name: name.into(),
            role,
            key_id: None,
            account: None,
            user: None,
            linked: Vec::new(),
            tools: ToolsShown::Full,
            client: ClientFit::default(),
            acts_for: None,
            is_restricted: false,
            is_connected_client: false,
            calls_document_tool: false,
            attached_documents: Vec::new(),
            via: None,
            client_headers: BTreeMap::new(),
            earlier_reads: None,
            window: None,
        }
    }

    /// This principal, with the identity of a user.
    #[must_use]
    pub fn belonging_to(self, user: &User) -> Self {
        Self {
            user: Some(user.id),
            linked: user.linked(),
            ..self
        }
    }

    /// The stable identity, whatever the role: the user, else the key or account, else the name.
    pub fn identity(&self) -> String {
        Identity(self).to_string()
    }

    /// The key that owns the principal's data, unless a user does.
    pub fn owning_key(&self) -> Option<KeyId> {
        self.acts_for.or(self.key_id)
    }

    /// The key, if it is restricted and shares its identity with a user or another key, whose data it must not reach.
    pub fn confined_key(&self) -> Option<KeyId> {
        let shares_identity = self.user.is_some() || self.acts_for.is_some();
        if self.is_restricted && shares_identity {
            self.key_id
        } else {
            None
        }
    }

    /// The key, if it is that of a connected client. Its consent covers documents, but not its person's chats and results.
    pub fn connected_client(&self) -> Option<KeyId> {
        if self.is_connected_client {
            self.key_id
        } else {
            None
        }
    }

    /// Whether this is the identity of the principal, or of a user that was linked to it.
    pub fn has_identity(&self, identity: &str) -> bool {
        Identity(self) == *identity || self.linked.iter().any(|user| user.identity() == identity)
    }

    /// The principal with its kind, for error messages, such as "API key `laptop`".
    pub fn describe(&self) -> String {
        let kind = match (&self.key_id, &self.account, &self.user) {
            (Some(_), ..) => "API key",
            (None, Some(_), _) => "account",
            (None, None, Some(_)) => "user",
            (None, None, None) => "caller",
        };
        format!("{kind} `{}`", self.name)
    }

    /// Whether the token or account session of the principal has expired by this time. Keys are revoked instead.
    pub fn has_ended(&self, now: Timestamp) -> bool {
        let account = self.account.as_ref();
        account.is_some_and(|account| account.until <= now)
    }

    /// This principal, with another setting for the tools that `/mcp` lists.
    #[must_use]
    pub fn shown(self, tools: ToolsShown) -> Self {
        Self { tools, ..self }
    }

    /// This principal in a request through a virtual server.
    #[must_use]
    pub fn through(&self, via: impl Into<Arc<Via>>) -> Self {
        Self {
            via: Some(via.into()),
            ..self.clone()
        }
    }

    /// Name of the virtual server through which the principal makes this request.
    pub fn virtual_server(&self) -> Option<&ServerName> {
        self.via.as_ref().map(|via| &via.name)
    }

    /// A caller without a key on a node that was started with `--open`. It has the user role.
    pub fn anonymous() -> Self {
        Self::named("anonymous", Role::User)
    }

    /// The node itself, for actions without a caller, such as the first start, an import at the start, or a repair.
    pub fn node() -> Self {
        Self::named("node", Role::Admin)
    }

    /// Whether the role of the principal includes the permissions of `required`.
    pub fn may(&self, required: Role) -> bool {
        self.role.allows(required)
    }
}

/// An API key that was revoked recently.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RevokedKey {
    /// Name of the key. A new key may have the same name.
    pub name: String,
    /// Name of the key's owner, if the key had one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// Time of the revocation.
    pub revoked_at: Timestamp,
}

/// An API key in lists, without the key itself.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct KeyInfo {
    /// ID of the key.
    pub id: KeyId,
    /// Unique name, such as the person or program that uses the key.
    pub name: String,
    /// Role of the key.
    pub role: Role,
    /// Tools that `/mcp` lists for the clients of the key.
    #[serde(default)]
    pub tools: ToolsShown,
    /// Settings for the MCP client of the key.
    #[serde(default, skip_serializing_if = "ClientFit::is_default")]
    pub client: ClientFit,
    /// First characters of the key, by which people recognise it: `trp_Ab3d…`.
    pub hint: String,
    /// The user that the key belongs to.
    pub user: Option<String>,
    /// Whether the key is refused because the user on whom it depends is deactivated.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_user_deactivated: bool,
    /// Whether the key is refused because its user created it, and `edge.user_keys` or `edge.user_clients` is off.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_suspended: bool,
    /// For a key without a user: the user with an account on whose role the key depends.
    pub sponsor: Option<UserId>,
    /// Restrictions of the key.
    #[serde(default, skip_serializing_if = "KeyScope::is_everything")]
    pub scope: KeyScope,
    /// Expiry of the key.
    pub expires_at: Option<Timestamp>,
    /// Expiry of the old secret after a rotation. May have passed.
    pub old_secret_expires_at: Option<Timestamp>,
    /// For a key that an MCP client holds through OAuth: the client and its address.
    pub grant: Option<Grant>,
    /// Creation time.
    pub created_at: Timestamp,
    /// Principal that created the key.
    pub created_by: String,
    /// The key with which this key was created, which may be revoked. Unknown for most keys from before release 0.6.
    pub parent: Option<KeyId>,
    /// Last use of the key, to within a minute.
    pub last_used_at: Option<Timestamp>,
}

/// A change that someone else made to the caller's user, keys or accounts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ChangeByOther {
    /// Time of the change.
    pub at: Timestamp,
    /// Name of the user or key that made the change.
    pub actor: String,
    /// Action in the audit log, such as `key.create`.
    pub action: String,
    /// Subject of the action, such as the name of a key.
    pub subject: String,
}

/// Request for a new API key.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewKey {
    /// Unique name, such as the person or program that uses the key. At most 64 characters.
    pub name: String,
    /// Role of the key.
    pub role: Role,
    /// Tools that `/mcp` lists for the clients of the key. Default: all tools.
    #[serde(default)]
    pub tools: ToolsShown,
    /// Settings for the MCP client of the key.
    #[serde(default, skip_serializing_if = "ClientFit::is_default")]
    pub client: ClientFit,
    /// Whether a key without `user` shares the caller's conversations, documents and personal accounts. Default: not if
    /// the caller is an administrator.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub for_caller: bool,
    /// The user that the key belongs to.
    pub user: Option<String>,
    /// Restrictions of the key. Default: none, so that only the access rules apply.
    #[serde(default, skip_serializing_if = "KeyScope::is_everything")]
    pub scope: KeyScope,
    /// Expiry of the key. Default: never.
    pub expires_at: Option<Timestamp>,
}

/// Request for a new secret of an API key.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct KeyRotation {
    /// Time for which the old secret stays valid, in milliseconds; at most 30 days. 0: the old secret and the sessions of
    /// the key end at once. Default: 24 hours.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub overlap_ms: Option<u64>,
}

impl KeyRotation {
    /// Time for which the old secret stays valid, unless the request says otherwise.
    pub const OVERLAP_DEFAULT: Duration = Duration::from_secs(24 * 3600);
    /// Longest time for which the old secret stays valid.
    pub const OVERLAP_MAX: Duration = Duration::from_secs(30 * 24 * 3600);

    /// Time for which the old secret stays valid.
    pub fn overlap(&self) -> Duration {
        self.overlap_ms
            .map_or(Self::OVERLAP_DEFAULT, Duration::from_millis)
    }
}

impl NewKey {
    /// A key with this name and role, whose clients see all tools.
    pub fn new(name: impl Into<String>, role: Role) -> Self {
        Self {
            name: name.into(),
            role,
            tools: ToolsShown::Full,
            client: ClientFit::default(),
            for_caller: false,
            user: None,
            scope: KeyScope::default(),
            expires_at: None,
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn error_messages_name_the_kind_of_a_principal() {
        let key = Principal::of_key(
            "laptop",
            Role::User,
            "01KB3Z5V9G8M4N2P6Q7R8S9T0W".parse().unwrap(),
        );
        assert_eq!(key.describe(), "API key `laptop`");
        assert_eq!(Principal::anonymous().describe(), "caller `anonymous`");
    }

    #[test]
    fn only_the_whole_identity_matches() {
        let principal = Principal::anonymous();
        assert!(Identity(&principal) == *"name:anonymous");
        for other in ["", "name:", "name:anonymous2", "name:other"] {
            assert!(Identity(&principal) != *other, "{other}");
        }
    }

    #[test]
    fn a_role_allows_itself_and_the_lesser_ones() {
        assert!(
            Role::Admin.allows(Role::User)
                && Role::Admin.allows(Role::Operator)
                && Role::Admin.allows(Role::Admin)
        );
        assert!(Role::Operator.allows(Role::User) && !Role::Operator.allows(Role::Admin));
        assert!(!Role::User.allows(Role::Operator));
    }

    #[test]
    fn roles_are_written_in_lower_case_everywhere() {
        assert_eq!(serde_json::to_string(&Role::Operator).unwrap(), r#""operator""#);
        assert_eq!(Role::Operator.to_string(), "operator");
        assert_eq!("admin".parse::<Role>().unwrap(), Role::Admin);
    }

    #[test]
    fn an_anonymous_principal_is_a_mere_user() {
        assert!(Principal::anonymous().may(Role::User));
        assert!(!Principal::anonymous().may(Role::Operator));
    }
}
