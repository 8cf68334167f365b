//! The accounts that people and programs have at servers where each uses an own one
//! ([`Accounts::Personal`](super::Accounts::Personal)).

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::name::ServerName;
use super::register::ClearText;
use crate::time::Timestamp;
use crate::upstream::LoginGrant;

/// The account of a person or program at a server. The response never contains a token.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ServerAccount {
    /// The server.
    pub server: ServerName,
    /// Title of the server.
    pub title: String,
    /// Whether the account is connected, so that calls can use it.
    pub is_connected: bool,
    /// Values that the person must enter. If the list is empty, the person logs in to the server with OAuth.
    pub values: Vec<AccountValue>,
    /// Whether Troupe connects the account automatically, with the access token of the caller.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_automatic: bool,
    /// Time at which the account was connected.
    pub connected_at: Option<Timestamp>,
    /// Time at which the credentials were last set or renewed.
    pub renewed_at: Option<Timestamp>,
    /// Whether the login cannot be renewed, because the authorization server issued no refresh token.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub cannot_renew: bool,
    /// Time at which a login that cannot be renewed ends; absent if the authorization server named none.
    pub ends_at: Option<Timestamp>,
    /// Whether the server could not be asked when the values were set, nor since.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_untested: bool,
    /// Whether the server has rejected the values of this request. The account is then as it was before.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_rejected: bool,
    /// Reason why calls cannot use the account: the server rejected new values, or rejected the credentials in the last
    /// call through this node.
    pub problem: Option<String>,
}

/// A value that each person enters for a server.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AccountValue {
    /// Name of the value, such as `token`.
    pub name: String,
    /// Whether the value is set.
    pub is_set: bool,
}

/// Values of an account, such as a token. They are encrypted and never shown again.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AccountValues {
    /// Values by name. Values that the request leaves out stay unchanged.
    pub values: BTreeMap<String, ClearText>,
}

/// Request for an OAuth login with the caller's own account.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct AccountLogin {
    /// URL of the node as seen by the browser, such as `http://127.0.0.1:7500`. `edge.public_url` takes precedence.
    pub origin: String,
    /// Way to log in. Client credentials are for programs and need no browser.
    pub grant: LoginGrant,
    /// ID of the OAuth client. Default: the client with which an administrator has logged in to the server; without
    /// one, Troupe registers a new client.
    pub client_id: Option<String>,
    /// Secret of the OAuth client.
    pub client_secret: Option<ClearText>,
    /// Scopes to request. Default: the scopes that the server names.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub scopes: Vec<String>,
    /// Further parameters of the authorization request, beside those of the administrator's login: at most 16, and
    /// none of OAuth's own.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub parameters: BTreeMap<String, String>,
}

/// An OAuth login that was started.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AccountLoginStarted {
    /// URL at which the person logs in; absent if the login is complete. Only the browser that started the login can
    /// complete it, once, within ten minutes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
}
