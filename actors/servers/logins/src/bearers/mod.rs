//! The OAuth tokens of this node: one per server and URL, shared by all connections.

pub(crate) mod token;

use std::collections::HashMap;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

use futures::future::BoxFuture;
use parking_lot::Mutex;
use rmcp::transport::auth::AuthError;
use secrecy::SecretString;
use troupe_protocol::cluster::Address;
use troupe_protocol::server::ServerName;

use super::login::OAuthLogin;
use super::schedule::RenewalHistory;
use super::target::LoginTarget;
use crate::bearers::token::BearerToken;
use troupe_cluster::ClusterHandle;
use troupe_outbound::sources::{SecretFailure, SecretSource, ServerSource};
use troupe_runtime::Deadline;

/// Maximum number of stored entries for tokens.
const REMEMBERED_MAX: usize = 1_024;

/// This node's priority for renewing a token.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct RenewalPriority {
    /// Number of nodes with a higher priority.
    pub turn: u32,
    /// Whether this node can store a new token.
    pub can_store: bool,
}

pub(super) trait TokenRenewer: Send + Sync + 'static {
    /// The login with a new token. [`AuthError::TokenRefreshFailed`] is an outage, which no new login would mend.
    fn renewed<'a>(
        &'a self,
        server: &'a ServerName,
        login: &'a OAuthLogin,
    ) -> BoxFuture<'a, Result<OAuthLogin, AuthError>>;
}

/// Renews tokens at their authorization servers.
struct OAuthRenewer {
    servers: Arc<dyn ServerSource>,
    secrets: Arc<dyn SecretSource>,
}

impl TokenRenewer for OAuthRenewer {
    fn renewed<'a>(
        &'a self,
        server: &'a ServerName,
        login: &'a OAuthLogin,
    ) -> BoxFuture<'a, Result<OAuthLogin, AuthError>> {
        Box::pin(async move {
            let target =
                LoginTarget::registered(&*self.servers, &*self.secrets, server, &login.server_url).await;
            let target = target.map_err(AuthError::TokenRefreshFailed)?;
            login.renewed(&target).await.map_err(|error| match error {
                AuthError::AuthorizationRequired | AuthError::TokenRefreshRejected(_) => error,
                _ if target.is_unavailable.load(Ordering::Relaxed) => {
                    AuthError::TokenRefreshFailed(error.to_string())
                }
                AuthError::TokenRefreshFailed(reason) => AuthError::AuthorizationFailed(reason),
                _ => error,
            })
        })
    }
}

/// The parts that all tokens need.
#[derive(Clone)]
pub(super) struct TokenDependencies {
    pub secrets: Arc<dyn SecretSource>,
    pub renewals: Arc<dyn TokenRenewer>,
    pub priority: Arc<dyn Fn(&ServerName) -> RenewalPriority + Send + Sync>,
}

/// The tokens of this node.
pub struct BearerTokens {
    dependencies: TokenDependencies,
    known: Mutex<HashMap<(ServerName, String), TokenEntry>>,
}

/// A token and its renewal history. The history outlives the token, so that repeated connections do not renew it each
/// time.
struct TokenEntry {
    bearer: Weak<BearerToken>,
    history: Arc<Mutex<RenewalHistory>>,
}

impl BearerTokens {
    /// The tokens of the connections of one identity. A connection's address orders the nodes that renew its token.
    pub fn new(
        servers: Arc<dyn ServerSource>,
        secrets: Arc<dyn SecretSource>,
        cluster: ClusterHandle,
        address_of: impl Fn(&ServerName) -> Address + Send + Sync + 'static,
    ) -> Self {
        let priority = move |server: &ServerName| {
            let address = address_of(server);
            let turn = address.turn_of(cluster.node_id(), &cluster.membership());
            RenewalPriority {
                turn: u32::try_from(turn).unwrap_or(u32::MAX),
                can_store: cluster.holds_lease(),
            }
        };
        Self::on(TokenDependencies {
            secrets: Arc::clone(&secrets),
            renewals: Arc::new(OAuthRenewer { servers, secrets }),
            priority: Arc::new(priority),
        })
    }

    pub(super) fn on(dependencies: TokenDependencies) -> Self {
        Self {
            dependencies,
            known: Mutex::default(),
        }
    }

    /// The token for a server at this URL; `None` without a login. A token that is about to expire is renewed first.
    pub async fn get(
        &self,
        server: &ServerName,
        server_url: &str,
        deadline: Deadline,
    ) -> Result<Option<Arc<BearerToken>>, SecretFailure> {
        let Some(sealed) = self.dependencies.secrets.login(server).await? else {
            return Ok(None);
        };
        let Some(login) = OAuthLogin::read(&sealed, server_url) else {
            return Ok(None);
        };
        let (bearer, is_new) = self.get_or_start(server, login, sealed);
        if !is_new || bearer.is_due() {
            // If the renewal fails, the old token may still be valid. Otherwise the server rejects it.
            bearer.current(deadline).await;
        }
        Ok(Some(bearer))
    }

    /// The token of this login, and whether it was started just now.
    fn get_or_start(
        &self,
        server: &ServerName,
        login: OAuthLogin,
        sealed: SecretString,
    ) -> (Arc<BearerToken>, bool) {
        let mut known = self.known.lock();
        let key = (server.clone(), login.server_url.clone());
        if let Some(bearer) = known.get(&key).and_then(|known| known.bearer.upgrade()) {
            return (bearer, false);
        }
        if known.len() >= REMEMBERED_MAX {
            known.retain(|_, known| known.bearer.strong_count() > 0);
        }
        let history = known.get(&key).map(|known| Arc::clone(&known.history));
        let history = history.unwrap_or_else(|| Arc::new(Mutex::new(RenewalHistory::of(login.id()))));
        let dependencies = self.dependencies.clone();
        let bearer = BearerToken::start(server.clone(), dependencies, login, sealed, Arc::clone(&history));
        let entry = TokenEntry {
            bearer: Arc::downgrade(&bearer),
            history,
        };
        known.insert(key, entry);
        (bearer, true)
    }
}
