//! OAuth logins at servers.

use std::sync::Arc;
use std::time::Duration;

use troupe_adapters::openapi;
use troupe_protocol::server::{ServerName, Transport};
use troupe_protocol::upstream::{ServerLogin, ServerLoginStarted, ServerLoginState};
use troupe_runtime::OpaqueArc;
use troupe_runtime::{Deadline, boxed_future};

use crate::upstream::pool::UpstreamConnectionPool;
use crate::upstream::pooled_server::PooledServer;
use crate::upstream::pooled_server::messages::UpstreamMessage;
use troupe_logins::{CompletedLogin, LoginError, LoginOwner, LoginTarget, Logins};
use troupe_outbound::inline_secrets::TextResolver;

/// Timeout for closing the old connection.
const RECONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Timeout for the starter, which may be ending another server's process.
pub const STARTER_FOLLOWS_TIMEOUT: Duration = Duration::from_secs(20);

/// Logs in at servers for all callers.
#[derive(Clone, Copy)]
pub struct ServerLogins<'a> {
    pub(in crate::upstream) connection_pool: &'a OpaqueArc<UpstreamConnectionPool>,
}

impl ServerLogins<'_> {
    /// Starts an OAuth login at a server. With client credentials, the login is complete when this returns.
    /// `redirect_uri` is the address to which the authorization server redirects the browser.
    ///
    /// # Errors
    /// [`LoginError`].
    #[boxed_future]
    pub async fn start(
        &self,
        name: &ServerName,
        request: ServerLogin,
        redirect_uri: &str,
    ) -> Result<ServerLoginStarted, LoginError> {
        let pool = self.connection_pool;
        if let Some(Transport::OpenApi {
            document, base_url, ..
        }) = pool.servers.find(name).and_then(|server| server.transport)
        {
            let refused = |reason| LoginError::Refused {
                server: name.clone(),
                reason,
            };
            let text = pool
                .secrets
                .document(name, &document.digest)
                .await
                .map_err(|failure| refused(failure.reason.to_string()))?;
            let token_url = openapi::token_url(text, &base_url).await.map_err(refused)?;
            let target = self.login_target(name, &base_url).await?;
            pool.logins.log_in_at(&token_url, name, &target, request).await?;
            reconnect(self.connection_pool.connections_to(name)).await;
            return Ok(ServerLoginStarted { url: None });
        }
        let url = self.url_of(name).await?;
        let target = self.login_target(name, &url).await?;
        let started = self
            .connection_pool
            .logins
            .start(LoginOwner::Everyone, name, &target, request, redirect_uri)
            .await?;
        if started.url.is_none() {
            reconnect(self.connection_pool.connections_to(name)).await;
        }
        Ok(started)
    }

    /// The server with this URL, for a login.
    pub(in crate::upstream) async fn login_target(
        self,
        name: &ServerName,
        url: &str,
    ) -> Result<LoginTarget, LoginError> {
        let pool = self.connection_pool;
        let target = LoginTarget::registered(&*pool.servers, &*pool.secrets, name, url).await;
        target.map_err(|reason| LoginError::Refused {
            server: name.clone(),
            reason,
        })
    }

    /// The URL of a server, for a login.
    pub(in crate::upstream) async fn url_of(self, name: &ServerName) -> Result<String, LoginError> {
        let registered = self
            .connection_pool
            .servers
            .find(name)
            .and_then(|server| server.transport);
        let Some(Transport::StreamableHttp { url, .. } | Transport::Sse { url, .. }) = registered else {
            return Err(LoginError::NotHttp(name.clone()));
        };
        let secrets = &*self.connection_pool.secrets;
        let mut texts = TextResolver::new(secrets, Deadline::within(RECONNECT_TIMEOUT));
        texts.url(url).await.map_err(|failure| LoginError::Refused {
            server: name.clone(),
            reason: failure.reason.to_string(),
        })
    }

    /// Completes a login with the parameters of the authorization server's redirect. Returns the server.
    ///
    /// # Errors
    /// [`LoginError`].
    pub async fn complete(
        self,
        state: &str,
        code: &str,
        issuer: Option<&str>,
    ) -> Result<ServerName, LoginError> {
        let completed = self.complete_in(None, state, code, issuer).await?;
        Ok(completed.server)
    }

    /// As [`Self::complete`], for the browser with this secret, which may have started a login with a personal
    /// account.
    ///
    /// # Errors
    /// [`LoginError`].
    #[boxed_future]
    pub async fn complete_in(
        &self,
        browser: Option<&str>,
        state: &str,
        code: &str,
        issuer: Option<&str>,
    ) -> Result<CompletedLogin, LoginError> {
        let logins = &self.connection_pool.logins;
        let completed = logins.complete(browser, state, code, issuer).await?;
        // The login may be one of another account.
        if let Some(stored) = &self.connection_pool.settings.stored_lists {
            stored
                .discard(&completed.server, completed.owner.as_deref())
                .await;
        }
        // Connections with personal accounts reconnect when their secrets change, on every node.
        if completed.owner.is_none() {
            reconnect(self.connection_pool.connections_to(&completed.server)).await;
        }
        Ok(completed)
    }

    /// The state of the login at a server.
    ///
    /// # Errors
    /// [`LoginError`] when the vault cannot be read.
    pub async fn state(self, name: &ServerName) -> Result<ServerLoginState, LoginError> {
        Logins::state(&*self.connection_pool.secrets, name).await
    }
}

/// Replaces connections, for example to use a new login.
pub async fn reconnect(connections: Vec<Arc<PooledServer>>) {
    for pooled_server in connections {
        let transport = pooled_server.config.transport.lock().clone();
        // A rejected message is recorded as a dead letter; the next attempt to connect uses the login anyway.
        let _ = pooled_server
            .mailbox
            .tell(UpstreamMessage::Reconfigured(transport));
        settled(&pooled_server).await;
    }
}

/// Waits until the server's actor has closed its old connection, so that later calls use neither that connection nor
/// its last error.
pub async fn settled(pooled_server: &PooledServer) {
    let within = Deadline::within(RECONNECT_TIMEOUT);
    // After the timeout, calls wait for the new connection.
    let _ = pooled_server.mailbox.ask(UpstreamMessage::Settled, within).await;
}
