//! Connections for accounts, and errors for callers without an account.

use std::sync::Arc;
use std::time::Duration;

use secrecy::SecretString;
use troupe_outbound::UpstreamError;
use troupe_protocol::access::{Principal, SecretName};
use troupe_protocol::mcp::Descriptor;
use troupe_protocol::mcp::ListKind;
use troupe_protocol::server::ServerName;
use troupe_protocol::time::Timestamp;
use troupe_protocol::upstream::{ServerLogin, ServerLoginStarted, ServerLoginState};
use troupe_runtime::{Deadline, boxed, boxed_future};

use super::{CallTarget, UpstreamHandle, UpstreamsHandle};
use crate::upstream::account::AccountKey;
use crate::upstream::connection_key::{ConnectionIdentity, ConnectionKey, OnBehalfOf};
use crate::upstream::placed::PlacedServer;
use crate::upstream::pool::token_exchange::TokenExchange;
use troupe_logins::{LoginError, LoginOwner, Logins};

impl UpstreamsHandle {
    /// Sets the base address of links to the web UI. Only the first call counts.
    pub fn set_ui_url(&self, url: String) {
        let _ = self.connection_pool.ui_url.set(url);
    }

    /// Exchanges access tokens of callers at this authorization server. Only the first call counts.
    pub fn exchange_tokens(&self, settings: TokenExchange) {
        self.connection_pool.exchange_tokens(settings);
    }

    /// Stores the access token of this issuer that a caller has presented, if a server needs it.
    pub async fn note_access_token(&self, principal: &Principal, issuer: &str, token: &str) {
        self.connection_pool
            .note_access_token(principal, issuer, token)
            .await;
    }

    /// Whether each person and program uses a separate account at this server.
    pub fn has_personal_accounts(&self, server: &ServerName) -> bool {
        self.connection_pool.is_personal(server)
    }

    /// When the server rejected the credentials of an account in the last call through this node; `None` if it accepted them.
    pub fn credentials_rejected_at(&self, account: &AccountKey) -> Option<Timestamp> {
        self.connection_pool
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
        let connection_pool = &self.connection_pool;
        if !connection_pool.is_personal(server) {
            return self.get_without_account(server, on_behalf_of, deadline).await;
        }
        let identity = on_behalf_of.owner.identity();
        let needs_account = || connection_pool.needs_account(server);
        let account = AccountKey::new(&identity, server).ok_or_else(needs_account)?;
        // Boxed: few servers have separate accounts, and this would make the future of every call larger.
        boxed(|| connection_pool.exchange_for(&identity, &account, deadline)).await;
        if !connection_pool.has_account(&account) {
            return Err(needs_account());
        }
        let connection_key = ConnectionKey::of_identity(ConnectionIdentity::Principal(identity));
        let opened = boxed(|| PlacedServer::open_for(connection_pool, server, connection_key, deadline));
        let placed = opened.await.map_err(|error| {
            connection_pool.note_error_of(&account, &error);
            connection_pool.for_account_owner(error)
        })?;
        Ok(UpstreamHandle {
            target: CallTarget::Placed(placed),
        })
    }

    /// As [`get`](UpstreamsHandle::get), but a caller with an own process does not depend on the node of the first one.
    async fn get_without_account(
        &self,
        server: &ServerName,
        caller: &OnBehalfOf<'_>,
        deadline: Deadline,
    ) -> Result<UpstreamHandle, UpstreamError> {
        let pool = &self.connection_pool;
        let own_key = || ConnectionKey::of_identity(ConnectionIdentity::Principal(caller.owner.identity()));
        if self.personal_process_of(server, caller.owner).is_some()
            && !pool.is_personal(server)
            && let Some(placed) =
                boxed(|| PlacedServer::open_for_share(pool, server, own_key, deadline)).await
        {
            let target = CallTarget::Placed(placed?);
            return Ok(UpstreamHandle { target });
        }
        self.get(server, deadline).await
    }

    /// Connects once with the credentials of an account, lists the tools and disconnects.
    ///
    /// # Errors
    /// As [`get`](UpstreamsHandle::get); [`UpstreamError::NeedsAccount`] if the server rejects the credentials.
    #[boxed_future]
    pub async fn try_account(
        &self,
        account: &AccountKey,
        given: Vec<(SecretName, SecretString)>,
        timeout: Duration,
    ) -> Result<(), UpstreamError> {
        let connection_pool = &self.connection_pool;
        let server = &account.server;
        let registered = connection_pool.servers.find(server);
        let transport = registered.and_then(|registered| registered.transport);
        let transport = transport.ok_or_else(|| UpstreamError::NoTransport(server.clone()))?;
        let (_, bearers) = connection_pool.credentials_of(Some(account));
        let secrets = connection_pool.secrets_with(account, given);
        let trial = self.tester().try_out_with(
            (&secrets, &*bearers),
            server,
            &transport,
            connection_pool.servers.connect_options(server),
            Some(timeout),
        );
        let trial = trial.await;
        if trial.is_unauthorized {
            Err(connection_pool.needs_account(server))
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
            secrets: self.connection_pool.secrets_of(account),
            identity: identity.to_owned(),
            browser: browser.to_owned(),
        };
        let url = self.logins().url_of(&account.server).await?;
        let target = self.logins().login_target(&account.server, &url).await?;
        let logins = &self.connection_pool.logins;
        logins
            .start(owner, &account.server, &target, request, redirect_uri)
            .await
    }

    /// The state of an account's login.
    ///
    /// # Errors
    /// [`LoginError`] when the vault cannot be read.
    pub async fn account_login_state(&self, account: &AccountKey) -> Result<ServerLoginState, LoginError> {
        let secrets = self.connection_pool.secrets_of(account);
        Logins::state(&*secrets, &account.server).await
    }
}

impl UpstreamsHandle {
    /// The list that a server gives to the principal's own account; `None` if the principal has no valid account there.
    ///
    /// # Errors
    /// As [`get`](UpstreamsHandle::get).
    pub async fn list_of_account(
        &self,
        server: &ServerName,
        principal: &Principal,
        kind: ListKind,
        deadline: Deadline,
    ) -> Result<Option<Arc<Vec<Descriptor>>>, UpstreamError> {
        if !self.connection_pool.is_personal(server) {
            return Ok(None);
        }
        let listed = async {
            let owner = OnBehalfOf::principal(principal);
            let upstream = self.get_as(server, &owner, deadline).await?;
            upstream.list(kind, deadline).await
        };
        let listed = Box::pin(listed).await;
        match listed.map_err(|error| self.connection_pool.for_account_owner(error)) {
            Err(UpstreamError::NeedsAccount { .. }) => Ok(None),
            listed => listed.map(Some),
        }
    }

    /// The list of a server for this principal: that of the own account, or else the one for everyone.
    ///
    /// # Errors
    /// As [`get`](UpstreamsHandle::get).
    #[boxed_future]
    pub async fn list_for(
        &self,
        server: &ServerName,
        principal: &Principal,
        kind: ListKind,
        deadline: Deadline,
    ) -> Result<Arc<Vec<Descriptor>>, UpstreamError> {
        if let Some(items) = self.list_of_account(server, principal, kind, deadline).await? {
            return Ok(items);
        }
        let caller = OnBehalfOf::principal(principal);
        let upstream = self.get_without_account(server, &caller, deadline).await?;
        let items = upstream.list(kind, deadline).await?;
        if !self.is_administrators_list(server, kind, &items, &caller) {
            return Ok(items);
        }
        let own = self.for_clients(upstream, &caller, deadline).await?;
        own.list(kind, deadline).await
    }
}
