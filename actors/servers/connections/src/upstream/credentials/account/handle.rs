//! Connections for accounts, and errors for callers without an account.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use troupe_outbound::UpstreamError;
use troupe_protocol::error::Code;
use troupe_protocol::server::{Accounts, ServerName};
use troupe_protocol::time::Timestamp;
use troupe_protocol::upstream::{ServerLogin, ServerLoginStarted, ServerLoginState};
use troupe_runtime::clock;
use troupe_runtime::{Deadline, boxed, boxed_future};

use super::{AccountKey, AccountSecrets};
use crate::upstream::call::connection_key::{ConnectionIdentity, ConnectionKey, OnBehalfOf};
use crate::upstream::call::connection_pool::UpstreamConnectionPool;
use crate::upstream::call::handle::{CallTarget, UpstreamHandle, UpstreamsHandle};
use crate::upstream::call::pooled_server::PooledServer;
use crate::upstream::failure::TransportFailure;
use crate::upstream::lifecycle::connect::ConnectFailure;
use crate::upstream::placed::PlacedServer;
use crate::upstream::placed::address_of;
use troupe_logins::{BearerTokens, LoginError, LoginOwner, Logins};
use troupe_outbound::sources::SecretSource;

/// The tokens of accounts, while a connection uses them. All connections of an account share them, because a refresh
/// token can be used only once.
pub(in crate::upstream) type AccountBearers = Mutex<HashMap<AccountKey, Weak<BearerTokens>>>;

/// When servers last rejected the credentials of accounts, in calls through this node.
pub(in crate::upstream) type RejectedAccounts = Mutex<HashMap<AccountKey, Timestamp>>;

/// Maximum number of entries in [`RejectedAccounts`]. When it is reached, all entries are deleted; later calls add them again.
const REJECTED_ACCOUNTS_MAX: usize = 10_000;

/// Reaches servers with the personal account of a caller.
#[derive(Clone, Copy)]
pub struct AccountConnections<'a> {
    pub(in crate::upstream) upstreams: &'a UpstreamsHandle,
}

impl AccountConnections<'_> {
    /// Sets the base address of links to the web UI. Only the first call counts.
    pub fn set_ui_url(self, url: String) {
        let _ = self.upstreams.connection_pool.ui_url.set(url);
    }

    /// Whether each person and program uses a separate account at this server.
    pub fn has_personal_accounts(self, server: &ServerName) -> bool {
        self.upstreams.connection_pool.personal().is_personal(server)
    }

    /// When the server rejected the credentials of an account in the last call through this node; `None` if it accepted them.
    pub fn credentials_rejected_at(self, account: &AccountKey) -> Option<Timestamp> {
        self.upstreams
            .connection_pool
            .rejected_accounts
            .lock()
            .get(account)
            .copied()
    }

    /// Like [`get`](UpstreamsHandle::get), for the calls of this caller: with separate accounts, over the connection of the
    /// caller's account.
    ///
    /// # Errors
    /// As [`get`](UpstreamsHandle::get); [`UpstreamError::NeedsAccount`] for a caller who has not connected one.
    #[boxed_future]
    pub async fn get_as(
        &self,
        server: &ServerName,
        on_behalf_of: &OnBehalfOf<'_>,
        deadline: Deadline,
    ) -> Result<UpstreamHandle, UpstreamError> {
        let connection_pool = &self.upstreams.connection_pool;
        if !connection_pool.personal().is_personal(server) {
            return self.upstreams.get(server, deadline).await;
        }
        let identity = on_behalf_of.owner.identity();
        let needs_account = || connection_pool.personal().needs_account(server);
        let account = AccountKey::new(&identity, server).ok_or_else(needs_account)?;
        // Boxed: few servers have separate accounts, and this would make the future of every call larger.
        boxed(|| {
            connection_pool
                .personal()
                .exchange_for(&identity, &account, deadline)
        })
        .await;
        if !connection_pool.personal().has_account(&account) {
            return Err(needs_account());
        }
        let connection_key = ConnectionKey::of_identity(ConnectionIdentity::Principal(identity));
        let opened = boxed(|| PlacedServer::open_for(connection_pool, server, connection_key, deadline));
        let placed = opened.await.map_err(|error| {
            connection_pool.personal().note_error_of(&account, &error);
            connection_pool.personal().for_account_owner(error)
        })?;
        Ok(UpstreamHandle {
            target: CallTarget::Placed(placed),
        })
    }

    /// Connects once with the credentials of an account, lists the tools and disconnects.
    ///
    /// # Errors
    /// As [`get`](UpstreamsHandle::get); [`UpstreamError::NeedsAccount`] if the server rejects the credentials.
    #[boxed_future]
    pub async fn try_account(&self, account: &AccountKey, timeout: Duration) -> Result<(), UpstreamError> {
        let connection_pool = &self.upstreams.connection_pool;
        let server = &account.server;
        let registered = connection_pool.servers.find(server);
        let transport = registered.and_then(|registered| registered.transport);
        let transport = transport.ok_or_else(|| UpstreamError::NoTransport(server.clone()))?;
        let (secrets, bearers) = connection_pool.personal().credentials_of(Some(account));
        let trial = self.upstreams.tester().try_out_with(
            (&*secrets, &*bearers),
            server,
            &transport,
            connection_pool.servers.connect_options(server),
            Some(timeout),
        );
        let trial = trial.await;
        if trial.is_unauthorized {
            Err(connection_pool.personal().needs_account(server))
        } else {
            trial.outcome.map(drop)
        }
    }

    /// Starts a login at a server with the account of the person or program with this identity. Only the browser with
    /// this secret can complete it.
    ///
    /// # Errors
    /// [`LoginError`].
    #[boxed_future]
    pub async fn start_account_login(
        &self,
        identity: &str,
        account: &AccountKey,
        request: ServerLogin,
        redirect_uri: &str,
        browser: &str,
    ) -> Result<ServerLoginStarted, LoginError> {
        let owner = LoginOwner::Account {
            secrets: self.upstreams.connection_pool.personal().secrets_of(account),
            identity: identity.to_owned(),
            browser: browser.to_owned(),
        };
        let url = self.upstreams.logins().url_of(&account.server).await?;
        let target = self
            .upstreams
            .logins()
            .login_target(&account.server, &url)
            .await?;
        let logins = &self.upstreams.connection_pool.logins;
        logins
            .start(owner, &account.server, &target, request, redirect_uri)
            .await
    }

    /// The state of an account's login.
    ///
    /// # Errors
    /// [`LoginError`] when the vault cannot be read.
    pub async fn account_login_state(self, account: &AccountKey) -> Result<ServerLoginState, LoginError> {
        let secrets = self.upstreams.connection_pool.personal().secrets_of(account);
        Logins::state(&*secrets, &account.server).await
    }
}

/// The error of this connection. Rejected credentials of an account count as a missing login: the owner can set
/// new ones. The shared connection has no account, so its error tells people to connect theirs.
pub(in crate::upstream) fn as_login(
    pooled_server: &PooledServer,
    failure: TransportFailure,
) -> TransportFailure {
    match failure {
        TransportFailure::Refused { status: 401, .. } if pooled_server.account.is_some() => {
            TransportFailure::NeedsLogin
        }
        TransportFailure::Refused { status: 401, .. } if pooled_server.is_personal => {
            TransportFailure::NotSent(format!(
                "the server requires an account. Connect your account on the page My accounts, or with \
                 `troupe account connect {}`",
                pooled_server.name
            ))
        }
        failure => failure,
    }
}

/// The same for an attempt to connect.
pub(in crate::upstream) fn as_login_to_connect(
    pooled_server: &PooledServer,
    failure: ConnectFailure,
) -> ConnectFailure {
    match failure {
        ConnectFailure::Other(failure) => ConnectFailure::Other(as_login(pooled_server, failure)),
        failure @ ConnectFailure::CommandNotFound { .. } => failure,
    }
}

/// The credentials with which a connection acts for one person.
#[derive(Clone, Copy)]
pub struct PersonalCredentials<'a> {
    pub(crate) pool: &'a UpstreamConnectionPool,
}

impl PersonalCredentials<'_> {
    /// Whether each person and program uses a separate account at this server.
    pub fn is_personal(self, server: &ServerName) -> bool {
        self.pool.servers.accounts(server) == Accounts::Personal
    }

    /// Whether an account has all values that the server's entry refers to, or a login if it refers to none.
    pub fn has_account(self, account: &AccountKey) -> bool {
        let registered = self.pool.servers.find(&account.server);
        let transport = registered.and_then(|server| server.transport);
        let values = transport.map(|transport| transport.account_values());
        let values = values.unwrap_or_default();
        let has = |secret: Result<_, _>| secret.is_ok_and(|secret| self.pool.secrets.contains(&secret));
        if values.is_empty() {
            has(account.login())
        } else {
            values.iter().all(|value| has(account.value(value)))
        }
    }

    /// The error for a caller who has to connect an account.
    pub fn needs_account(self, server: &ServerName) -> UpstreamError {
        let ui_url = self.pool.ui_url.get().map_or("", String::as_str);
        UpstreamError::NeedsAccount {
            server: server.clone(),
            url: format!("{ui_url}/#/accounts?connect={server}"),
        }
    }

    /// Remembers if an error means that the server rejected the credentials of the account.
    pub fn note_error_of(self, account: &AccountKey, error: &UpstreamError) {
        if !matches!(error, UpstreamError::NeedsLogin(_)) {
            return;
        }
        let mut rejected = self.pool.rejected_accounts.lock();
        if rejected.len() >= REJECTED_ACCOUNTS_MAX {
            rejected.clear();
        }
        rejected.insert(account.clone(), clock::now());
    }

    /// The result of a request over the connection with this identity, as the owner of the account sees it.
    pub fn for_owner<T>(
        self,
        server: &ServerName,
        identity: &ConnectionIdentity,
        result: Result<T, UpstreamError>,
    ) -> Result<T, UpstreamError> {
        let account = || AccountKey::of_connection(identity, server);
        match &result {
            Ok(_) => {
                let mut rejected = self.pool.rejected_accounts.lock();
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
    pub fn for_account_owner(self, error: UpstreamError) -> UpstreamError {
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
    pub fn secrets_of(self, account: &AccountKey) -> Arc<dyn SecretSource> {
        Arc::new(AccountSecrets {
            secrets: Arc::clone(&self.pool.secrets),
            account: account.clone(),
        })
    }

    /// The secrets and tokens of a connection: those of its account, if it has one.
    pub fn credentials_of(self, account: Option<&AccountKey>) -> (Arc<dyn SecretSource>, Arc<BearerTokens>) {
        let Some(account) = account else {
            return (Arc::clone(&self.pool.secrets), Arc::clone(&self.pool.bearers));
        };
        let secrets = self.secrets_of(account);
        let mut known = self.pool.account_bearers.lock();
        known.retain(|_, bearers| bearers.strong_count() > 0);
        if let Some(bearers) = known.get(account).and_then(Weak::upgrade) {
            return (secrets, bearers);
        }
        let identity = account.identity();
        let bearers = Arc::new(BearerTokens::new(
            Arc::clone(&self.pool.servers),
            Arc::clone(&secrets),
            self.pool.cluster.clone(),
            move |server| address_of(server, &identity),
        ));
        known.insert(account.clone(), Arc::downgrade(&bearers));
        (secrets, bearers)
    }
}
