//! What can go wrong with keys and sessions. No message shows one.

use std::path::PathBuf;

use thiserror::Error;
use troupe_protocol::access::{KeyId, RuleId};
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::time::Timestamp;
use troupe_runtime::AskError;
use troupe_store::{StoreError, WriteError};

use super::state::KEY_NAME_CHARS_MAX;

/// The most rules and limits that an error names.
const USES_SHOWN_MAX: usize = 10;

/// Why a key or session cannot be made, changed or used.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum AccessError {
    /// A key's name breaks the rule.
    #[error(
        "invalid name {name:?}. Use 1 to {KEY_NAME_CHARS_MAX} characters (letters, digits, spaces and \
         . _ - @ / + ' & , ( ) ! #), and no space at the beginning or end"
    )]
    Name {
        /// What was given (shortened).
        name: String,
    },
    /// The name is taken.
    #[error("key `{name}` already exists; choose another name, or revoke that key first")]
    Exists { name: String },
    /// It could lift its own scope with another key.
    #[error(
        "a key with the role `admin` cannot be restricted, because administrators can create unrestricted \
         keys. Choose the role `user` or `operator`"
    )]
    ScopedAdmin,
    /// The key is not one that the caller may create for itself.
    #[error("{0}")]
    OwnKey(String),
    /// The code or token of a grant does not work: `invalid_grant` in OAuth.
    #[error("{0}")]
    Grant(String),
    /// A limit on renewals or registered clients is reached.
    #[error("{0}")]
    TooMany(String),
    /// The key is a grant.
    #[error(
        "key `{name}` belongs to a connected client and has no secret to rotate or to sign in with. To replace its \
         tokens, revoke the key and connect the client again"
    )]
    OfClient { name: String },
    /// No room for another.
    #[error(
        "the limit of {max} {entries} is reached; remove unused {entries} with `troupe {command}`, or raise capacity.{}_max",
        entries.replace(' ', "_")
    )]
    Full {
        /// Such as `access rules`.
        entries: &'static str,
        /// The command that removes one.
        command: &'static str,
        max: usize,
    },
    /// No session ends to make room for another.
    #[error(
        "{whose} has reached the limit of {max} signed-in browsers; sign out in another browser, or ask the operator to raise \
         capacity.browser_sessions_max"
    )]
    SessionsFull { whose: &'static str, max: usize },
    #[error("key {id} does not exist; see `troupe key list`")]
    NotFound { id: KeyId },
    /// A new secret would be invalid, too.
    #[error("key `{name}` has expired; create another key with `troupe key add`")]
    Expired { name: String },
    /// Without this key, no administrator could sign in.
    #[error(
        "key {id} must stay active, because it is the last administrator key that never expires. First \
         create another key with `troupe key add NAME --role admin`"
    )]
    LastAdmin { id: KeyId },
    /// The code is unknown, was used, or is too old.
    #[error("the login link was already used or has expired; ask your administrator for a new link")]
    LoginCode,
    #[error("user `{name}` does not exist; see `troupe user list`")]
    UserNotFound { name: String },
    /// The account is not linked to the user.
    #[error("user `{user}` has no linked account `{account}`; see `troupe user list`")]
    NotLinked { user: String, account: String },
    #[error("user `{name}` already exists; choose another name")]
    UserExists { name: String },
    /// The user can neither sign in nor be invited.
    #[error("user `{name}` is deactivated; first activate the user with `troupe user activate NAME`")]
    Deactivated { name: String },
    #[error(
        "the end date of user `{name}` has passed; first set a later one, or none, with `troupe user until`"
    )]
    UserExpired { name: String },
    /// The same for the user's own request.
    #[error("the access of user `{user}` has ended; ask an administrator")]
    AccessEnded { user: String },
    /// The last proof of a user with accounts is too old.
    #[error(
        "user `{user}` must sign in again, because the authorization server last confirmed the account at {at} \
         (oauth.sign_in_age_ms_max). Sign in with the account, in the web UI or in an MCP client; the user's API keys \
         then work again"
    )]
    ProofTooOld { user: String, at: Timestamp },
    #[error(
        "the account of user `{user}` has lost its role at the authorization server. Ask an administrator of that \
         server for a role, then sign in again in the web UI"
    )]
    AccountWithoutRole { user: String },
    #[error("group `{name}` does not exist; see `troupe group list`")]
    GroupNotFound { name: String },
    #[error("access rule {id} does not exist; see `troupe access list`")]
    RuleNotFound { id: RuleId },
    /// Rules or limits name the user or group. Without it, a deny rule would match no caller and an approval would have no approver.
    #[error(
        "{name} is still in use by {}. First remove these access rules and limits with `troupe access \
         remove ID` and `troupe limit remove NAME`",
        listed(uses)
    )]
    InUse {
        /// Such as `group:sales`.
        name: String,
        /// The rules and limits, in words.
        uses: Vec<String>,
    },
    /// The definition of a rule, group or key is invalid.
    #[error("{0}")]
    Rule(String),
    /// A name or account that an identity provider sends belongs to another user or group.
    #[error("{0}")]
    Taken(String),
    #[error("another request has changed the user or group at the same time; retry")]
    Outdated,
    /// Only a key can open a session.
    #[error("this request requires an API key, but the caller `{name}` has none. Sign in with an API key")]
    NoKey { name: String },
    /// `admin.key` is not a key.
    #[error(
        "the file {} contains no administrator key (expected: one line with `trp_` and 43 more characters). To \
         create a new key, remove the file and restart the node",
        path.display()
    )]
    KeyFile { path: PathBuf },
    /// The system gives no random bytes.
    #[error("cannot create an API key, because the operating system returned no random numbers ({reason})")]
    Random {
        /// The error of the operating system.
        reason: String,
    },
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The write was not taken.
    #[error(transparent)]
    Write(#[from] WriteError),
    /// The actor did not answer.
    #[error(transparent)]
    Ask(#[from] AskError),
}

/// The first of these uses, and how many more there are.
fn listed(uses: &[String]) -> String {
    let shown = uses[..uses.len().min(USES_SHOWN_MAX)].join(", ");
    match uses.len().saturating_sub(USES_SHOWN_MAX) {
        0 => shown,
        more => format!("{shown} and {more} more"),
    }
}

impl AccessError {
    /// Whether the error depends on stored records, which may be newer at other nodes.
    pub(super) fn is_of_the_state(&self) -> bool {
        matches!(
            self,
            Self::Exists { .. }
                | Self::NotFound { .. }
                | Self::LastAdmin { .. }
                | Self::UserNotFound { .. }
                | Self::NotLinked { .. }
                | Self::UserExists { .. }
                | Self::GroupNotFound { .. }
                | Self::RuleNotFound { .. }
                | Self::InUse { .. }
        )
    }
}

impl Coded for AccessError {
    fn code(&self) -> Code {
        match self {
            Self::Name { .. } => Code::InvalidName,
            Self::Exists { .. } => Code::KeyExists,
            Self::Full { .. } => Code::RecordTooLarge,
            Self::SessionsFull { .. } | Self::TooMany(_) => Code::TooManyRequests,
            Self::Grant(_) | Self::OfClient { .. } => Code::InvalidField,
            Self::NotFound { .. } => Code::KeyNotFound,
            Self::LastAdmin { .. } => Code::LastAdminKey,
            Self::LoginCode => Code::LoginCodeInvalid,
            Self::UserNotFound { .. } | Self::NotLinked { .. } => Code::UserNotFound,
            Self::AccessEnded { .. } | Self::ProofTooOld { .. } | Self::AccountWithoutRole { .. } => {
                Code::Unauthenticated
            }
            Self::UserExists { .. } | Self::Taken(_) => Code::UserExists,
            Self::Outdated => Code::WriteConflict,
            Self::GroupNotFound { .. } => Code::GroupNotFound,
            Self::RuleNotFound { .. } => Code::AccessRuleNotFound,
            Self::InUse { .. } => Code::StillInUse,
            Self::ScopedAdmin
            | Self::Rule(_)
            | Self::Deactivated { .. }
            | Self::UserExpired { .. }
            | Self::Expired { .. } => Code::InvalidField,
            Self::NoKey { .. } | Self::OwnKey(_) => Code::Forbidden,
            Self::KeyFile { .. } => Code::StoreUnavailable,
            Self::Random { .. } => Code::Internal,
            Self::Store(error) => error.code(),
            Self::Write(error) => error.code(),
            Self::Ask(error) => error.code(),
        }
    }
}
