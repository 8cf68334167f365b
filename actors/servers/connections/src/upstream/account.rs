//! Servers that each person and program uses with a separate account ([`Accounts::Personal`]).
//!
//! The credentials of an account are secrets in the vault, whose names contain the owner ([`AccountKey`]). The
//! cluster has one connection or process for an account: such servers are [placed](crate::upstream::placed), whatever their
//! transport, and the [connection key](crate::upstream::connection_key) names the owner. So another node takes over the
//! accounts when a node dies.
//!
//! # Layout
//! - this file: the names of an account's secrets
//! - `secrets`: a [`SecretSource`](troupe_outbound::sources::SecretSource) that sees one account
//!
//! [`Accounts::Personal`]: troupe_protocol::server::Accounts::Personal

pub(super) mod secrets;

use troupe_protocol::access::{SecretName, SecretTemplate, TemplateError, TemplatePart};
use troupe_protocol::server::ServerName;

use crate::upstream::connection_key::ConnectionIdentity;
use troupe_outbound::sources::SecretChange;

/// The folder of all accounts' secrets. References in templates cannot lead there: `${secret:mine/…}` is always a
/// value of the caller's account.
pub(super) const ACCOUNTS: &str = "mine/of/";

/// Identifies an account: its owner and server.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct AccountKey {
    /// The [identity](troupe_protocol::access::Principal::identity) of the owner, in characters that names of secrets
    /// have.
    owner: String,
    pub server: ServerName,
}

impl AccountKey {
    /// Whether a secret of this account has changed, or may have.
    pub(in crate::upstream) fn is_affected_by(&self, change: &SecretChange) -> bool {
        match change {
            SecretChange::One(name) => self.owns(name),
            SecretChange::Any => true,
        }
    }

    /// The account of the principal with this identity. Callers without a key, user or account of the organisation
    /// have none.
    pub fn new(identity: &str, server: &ServerName) -> Option<Self> {
        Some(Self {
            owner: owner_of(identity)?,
            server: server.clone(),
        })
    }

    /// The account whose connection has this key.
    pub(in crate::upstream) fn of_connection(
        identity: &ConnectionIdentity,
        server: &ServerName,
    ) -> Option<Self> {
        Self::new(identity.person()?, server)
    }

    /// The identity of the account's connections.
    pub(in crate::upstream) fn identity(&self) -> ConnectionIdentity {
        ConnectionIdentity::Principal(self.owner.replace('.', ":"))
    }

    /// The secret that holds the result of an OAuth login.
    ///
    /// Never with a valid server name.
    pub fn login(&self) -> Result<SecretName, TemplateError> {
        SecretName::new(format!("{}login", self.prefix()))
    }

    /// The secret that holds a value that the owner has entered.
    ///
    /// If the name is too long or contains invalid characters.
    pub fn value(&self, name: &str) -> Result<SecretName, TemplateError> {
        SecretName::new(format!("{}value/{name}", self.prefix()))
    }

    /// Whether a secret belongs to the account.
    pub fn owns(&self, secret: &SecretName) -> bool {
        secret.as_str().starts_with(&self.prefix())
    }

    fn prefix(&self) -> String {
        format!("{ACCOUNTS}{}/{}/", self.owner, self.server)
    }

    /// The template with references to the account's own values in place of `${secret:mine/NAME}`.
    fn fill(&self, template: &SecretTemplate) -> Result<SecretTemplate, TemplateError> {
        let mut filled = String::new();
        for part in template.parts() {
            match part {
                TemplatePart::Literal(text) => filled.push_str(SecretTemplate::literal(&text).as_str()),
                TemplatePart::Secret(name) => {
                    let own = name.account_value().map(|value| self.value(value)).transpose()?;
                    filled.push_str(SecretTemplate::of_secret(&own.unwrap_or(name)).as_str());
                }
            }
        }
        SecretTemplate::new(filled)
    }
}

pub(super) fn owner_of(identity: &str) -> Option<String> {
    let id = identity.strip_prefix("account:").unwrap_or(identity);
    let is_id = !id.is_empty() && id.bytes().all(|byte| byte.is_ascii_alphanumeric());
    is_id.then(|| identity.replace(':', "."))
}

/// Whether a secret belongs to an account of the principal with this identity, at any server.
pub fn is_secret_of_owner(secret: &SecretName, identity: &str) -> bool {
    let rest = secret.as_str().strip_prefix(ACCOUNTS);
    let owner = rest.and_then(|rest| rest.split('/').next());
    owner.is_some() && owner == owner_of(identity).as_deref()
}

pub(super) fn server_of(secret: &SecretName) -> Option<&str> {
    secret.as_str().strip_prefix(ACCOUNTS)?.split('/').nth(1)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    const ADA: &str = "account:0123456789abcdef0123456789abcdef";
    const KEY: &str = "01KD2M5QW8N3T7VYB4XZC9RFHE";

    fn account(identity: &str) -> AccountKey {
        AccountKey::new(identity, &ServerName::new("github").unwrap()).unwrap()
    }

    #[test]
    fn templates_lead_to_the_values_of_one_account_only() {
        let template = SecretTemplate::new("Bearer $$${secret:mine/token} ${secret:shared}").unwrap();
        let filled = account(ADA).fill(&template).unwrap();
        assert_eq!(
            filled.as_str(),
            "Bearer $$${secret:mine/of/account.0123456789abcdef0123456789abcdef/github/value/token} \
             ${secret:shared}"
        );
        // The author of an entry cannot read the values of others.
        let stolen = SecretTemplate::of_secret(&account(ADA).value("token").unwrap());
        let filled = account(KEY).fill(&stolen).unwrap();
        assert!(
            filled.secrets().iter().all(|secret| account(KEY).owns(secret)),
            "{filled}"
        );
    }

    #[test]
    fn secrets_say_whose_they_are_and_for_which_server() {
        let login = account(ADA).login().unwrap();
        let github = ServerName::new("github").unwrap();
        assert!(is_secret_of_owner(&login, ADA) && !is_secret_of_owner(&login, KEY));
        assert_eq!(server_of(&login), Some(github.as_str()));
        let shared = SecretName::new("server/github/oauth/login").unwrap();
        assert!(server_of(&shared).is_none() && !is_secret_of_owner(&shared, "name:x"));
    }

    #[test]
    fn callers_without_a_key_have_no_accounts() {
        let github = ServerName::new("github").unwrap();
        for identity in ["name:anonymous", "", "account:", "account:a/b"] {
            assert_eq!(AccountKey::new(identity, &github), None, "{identity}");
        }
    }
}
