//! The credentials with which a connection acts for one person.

use std::collections::HashMap;
use std::collections::HashSet;
use std::sync::Arc;
use std::sync::Weak;
use troupe_outbound::sources::SecretChange;
use troupe_protocol::access::SecretName;
use troupe_protocol::mcp::ListKind;

use parking_lot::Mutex;
use troupe_logins::BearerTokens;
use troupe_outbound::UpstreamError;
use troupe_outbound::sources::SecretSource;
use troupe_protocol::error::Code;
use troupe_protocol::server::Accounts;
use troupe_protocol::server::ServerName;
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;

use super::UpstreamConnectionPool;
use crate::upstream::account::AccountKey;
use crate::upstream::account::secrets::AccountSecrets;
use crate::upstream::account::server_of;
use crate::upstream::connection_key::{ConnectionIdentity, address_of};
use crate::upstream::events::UpstreamEvent;

/// The tokens of accounts, while a connection uses them. All connections of an account share them, because a refresh
/// token can be used only once.
pub(in crate::upstream) type AccountBearers = Mutex<HashMap<AccountKey, Weak<BearerTokens>>>;

/// When servers last rejected the credentials of accounts, in calls through this node.
pub(in crate::upstream) type RejectedAccounts = Mutex<HashMap<AccountKey, Timestamp>>;

/// Maximum number of entries in [`RejectedAccounts`]. When it is reached, all entries are deleted; later calls add them again.
const REJECTED_ACCOUNTS_MAX: usize = 10_000;

impl UpstreamConnectionPool {
    /// Whether each person and program uses a separate account at this server.
    pub fn is_personal(&self, server: &ServerName) -> bool {
        self.servers.accounts(server) == Accounts::Personal
    }

    /// Whether an account has all values that the server's entry refers to, or a login if it refers to none.
    pub fn has_account(&self, account: &AccountKey) -> bool {
        let registered = self.servers.find(&account.server);
        let transport = registered.and_then(|server| server.transport);
        let values = transport.map(|transport| transport.account_values());
        let values = values.unwrap_or_default();
        let has = |secret: Result<_, _>| secret.is_ok_and(|secret| self.secrets.contains(&secret));
        if values.is_empty() {
            has(account.login())
        } else {
            values.iter().all(|value| has(account.value(value)))
        }
    }

    /// The error for a caller who has to connect an account.
    pub fn needs_account(&self, server: &ServerName) -> UpstreamError {
        let ui_url = self.ui_url.get().map_or("", String::as_str);
        UpstreamError::NeedsAccount {
            server: server.clone(),
            url: format!("{ui_url}/#/accounts?connect={server}"),
        }
    }

    /// Remembers if an error means that the server rejected the credentials of the account.
    pub fn note_error_of(&self, account: &AccountKey, error: &UpstreamError) {
        if !matches!(error, UpstreamError::NeedsLogin(_)) {
            return;
        }
        let mut rejected = self.rejected_accounts.lock();
        if rejected.len() >= REJECTED_ACCOUNTS_MAX {
            rejected.clear();
        }
        rejected.insert(account.clone(), clock::now());
    }

    /// The result of a request over the connection with this identity, as the owner of the account sees it.
    pub fn for_owner<T>(
        &self,
        server: &ServerName,
        identity: &ConnectionIdentity,
        result: Result<T, UpstreamError>,
    ) -> Result<T, UpstreamError> {
        let account = || AccountKey::of_connection(identity, server);
        match &result {
            Ok(_) => {
                let mut rejected = self.rejected_accounts.lock();
                // Nearly always empty: calls then need no key.
                if !rejected.is_empty()
                    && let Some(account) = account()
                {
                    rejected.remove(&account);
                }
            }
            Err(error) => {
                if let Some(account) = account() {
                    self.note_error_of(&account, error);
                }
            }
        }
        result.map_err(|error| self.for_account_owner(error))
    }

    /// The error of an account's connection as its owner sees it, who can log in again.
    pub fn for_account_owner(&self, error: UpstreamError) -> UpstreamError {
        match error {
            UpstreamError::NeedsLogin(server)
            | UpstreamError::NeedsScopes { server, .. }
            | UpstreamError::Secret {
                server,
                code: Code::AccountNeeded,
                ..
            } => self.needs_account(&server),
            error => error,
        }
    }

    /// The vault as the connection of this account sees it.
    pub fn secrets_of(&self, account: &AccountKey) -> Arc<dyn SecretSource> {
        Arc::new(AccountSecrets {
            secrets: Arc::clone(&self.secrets),
            account: account.clone(),
            given: Vec::new(),
        })
    }

    /// As [`Self::secrets_of`], with these values in place of the stored ones.
    pub fn secrets_with(
        &self,
        account: &AccountKey,
        given: Vec<(SecretName, secrecy::SecretString)>,
    ) -> impl SecretSource {
        AccountSecrets {
            secrets: Arc::clone(&self.secrets),
            account: account.clone(),
            given,
        }
    }

    /// The secrets and tokens of a connection: those of its account, if it has one.
    pub fn credentials_of(&self, account: Option<&AccountKey>) -> (Arc<dyn SecretSource>, Arc<BearerTokens>) {
        let Some(account) = account else {
            return (Arc::clone(&self.secrets), Arc::clone(&self.bearers));
        };
        let secrets = self.secrets_of(account);
        let mut known = self.account_bearers.lock();
        known.retain(|_, bearers| bearers.strong_count() > 0);
        if let Some(bearers) = known.get(account).and_then(Weak::upgrade) {
            return (secrets, bearers);
        }
        let identity = account.identity();
        let bearers = Arc::new(BearerTokens::new(
            Arc::clone(&self.servers),
            Arc::clone(&secrets),
            self.cluster.clone(),
            move |server| address_of(server, &identity),
        ));
        known.insert(account.clone(), Arc::downgrade(&bearers));
        (secrets, bearers)
    }
}

/// The secrets of accounts that were set while this node ran. The vault bounds their number.
pub(in crate::upstream) type KnownAccountSecrets = Mutex<HashSet<SecretName>>;

impl UpstreamConnectionPool {
    /// Makes the clients of this node list a server's tools again after an account was connected or disconnected. Renewed
    /// tokens change no list.
    pub fn announce_tools_of_account(&self, change: &SecretChange) {
        let SecretChange::One(secret) = change else { return };
        let Some(server) = server_of(secret).and_then(|server| server.parse().ok()) else {
            return;
        };
        if !self.secrets.contains(secret) {
            self.account_secrets.lock().remove(secret);
        } else if !self.account_secrets.lock().insert(secret.clone()) {
            return;
        }
        let kind = ListKind::Tools;
        // Sending fails only without a subscriber.
        let _ = self.events.send(UpstreamEvent::ListChanged { server, kind });
    }
}
