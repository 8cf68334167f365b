//! Who is behind the name of a user, key or account.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{KeyInfo, RevokedKey, RuleCaller};

/// A user with all keys and accounts, or a client without a user.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct ClientSummary {
    /// Name of the user, or of the client without a user.
    pub name: String,
    /// Who this is, in sentences.
    pub description: String,
    /// The value of `client` in the call history, and of `caller` in the call records, that finds the calls.
    pub calls_filter: String,
    /// Names under which the call history and warnings count the calls.
    pub counted_as: Vec<String>,
    /// The caller whose rights and limits apply: the requested key, or else the user. Absent if neither exists.
    pub caller: Option<RuleCaller>,
    /// Name of the user, if the user exists.
    pub user: Option<String>,
    /// Name of the requested key, which may be revoked.
    pub key: Option<String>,
    /// API keys and connected clients, also expired ones.
    pub keys: Vec<KeyInfo>,
    /// Recently revoked keys.
    pub revoked_keys: Vec<RevokedKey>,
    /// Other clients that have or had one of these names. The call history counts by name, and cannot tell them apart.
    pub namesakes: Vec<RuleCaller>,
}
