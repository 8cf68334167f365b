//! OAuth logins at servers: discovery, start, completion and renewal.
//!
//! What a login gave is sealed in the vault and so replicated: every node uses it. Each node that has a connection
//! keeps its token fresh ([`BearerToken`]): nodes take turns, so one refreshes it and the others take that; `schedule`
//! says when. A refresh token is used once: many authorization servers end a login of which they see one twice. The
//! protocol itself is rmcp's `AuthorizationManager`: discovery (RFC 9728, RFC 8414), registration of the client,
//! PKCE, the check of the issuer, resource indicators. It reaches private addresses only for servers that have one
//! (`network`).
//!
//! Source: `docs/specification/2026-07-28/basic/authorization` of the protocol's repository.
//!
//! Many authorization servers end a login when a refresh token is used twice. So a node has one token per server and
//! one task that renews it; nodes take turns, and a new token replaces only the one with which it was obtained. A
//! server that asks for more scopes (403) tells one node, while the person may log in at any node: so the missing
//! scopes are stored beside the token. The client is the first of these that is available: a known one, the node's
//! client ID metadata document if the authorization server can reach it, a dynamically registered one.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rmcp::transport::auth::{AuthError, AuthorizationManager, InMemoryCredentialStore, OAuthClientConfig};
use tokio::time::Instant;
use troupe_protocol::address::is_on_this_machine;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::server::ServerName;
use troupe_protocol::upstream::{LoginGrant, ServerLogin, ServerLoginStarted, ServerLoginState};
use url::Url;

use troupe_outbound::sources::{SecretFailure, SecretSource};

mod bearers;
mod challenge;
pub mod client_document;
mod login;
mod network;
mod own_credentials;
mod parameters;
mod requests;
mod resource;
mod schedule;
mod target;
#[cfg(test)]
mod tests;

pub use crate::bearers::token::{BearerToken, RenewalUnavailable};
pub use bearers::BearerTokens;
pub use login::has_authorization_server;
use login::{AuthorizationServer, OAuthLogin};
pub use target::LoginTarget;

/// Time to complete a login after its start.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(600);
/// Maximum number of started logins; the oldest is removed first.
const BEGUN_MAX: usize = 256;
/// The client name that authorization servers show to people.
const CLIENT_NAME: &str = "Troupe";

/// Why a login failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LoginError {
    /// The server is not reached over HTTP.
    #[error("server {0} does not use HTTP, so it has no OAuth login")]
    NotHttp(ServerName),
    /// The further parameters of the authorization request are invalid.
    #[error("`parameters` {0}")]
    Parameters(String),
    /// The authorization server rejected the login, or is unreachable.
    #[error("login to server {server} failed: {reason}")]
    Refused { server: ServerName, reason: String },
    /// No login with this state was started on this node.
    #[error("this login was started on another node, or more than ten minutes ago; start the login again")]
    NotBegun,
    /// Another browser has started the login.
    #[error("this login was started in another browser; start the login again in this browser")]
    OtherBrowser,
    /// The login could not be stored.
    #[error("cannot store the login ({0})")]
    NotKept(String),
    /// The stored login could not be read.
    #[error("cannot read the stored login ({0})")]
    NotRead(String),
}

impl Coded for LoginError {
    fn code(&self) -> Code {
        match self {
            Self::NotHttp(_) | Self::Parameters(_) => Code::InvalidField,
            Self::Refused { .. } | Self::NotBegun | Self::OtherBrowser => Code::LoginFailed,
            Self::NotKept(_) | Self::NotRead(_) => Code::StoreUnavailable,
        }
    }
}

/// Maximum length of another server's message.
const REASON_CHARS_MAX: usize = 300;

fn in_short(error: &dyn std::fmt::Display) -> String {
    error.to_string().chars().take(REASON_CHARS_MAX).collect()
}

/// The type of application that a client registers as: redirects to this machine are for native applications, all
/// others for web applications (MCP 2026-07-28, client registration).
fn application_type(redirect_uri: &str) -> &'static str {
    let url = Url::parse(redirect_uri);
    if url.is_ok_and(|url| is_on_this_machine(&url)) {
        "native"
    } else {
        "web"
    }
}

fn not_registered(server: &ServerName, redirect_uri: &str, error: &AuthError) -> String {
    format!(
        "the authorization server does not support dynamic client registration ({}). Register a client \
         there with the redirect URI {redirect_uri}, then run `troupe server login {server} --client-id ID`",
        in_short(error)
    )
}

fn without_pkce(server: &ServerName) -> String {
    format!(
        "the authorization server does not announce PKCE (`code_challenge_methods_supported`), which protects the \
         login. If its documentation says that it supports PKCE with S256, an administrator can run `troupe server \
         login {server} --assume-pkce`"
    )
}

fn no_authorization_server(server: &ServerName, error: &AuthError) -> String {
    format!(
        "the server names no authorization server ({}). If the server takes an API key, run `troupe server \
         set {server} --header \"Authorization: Bearer KEY\"`",
        in_short(error)
    )
}

/// The owner of a login.
pub enum LoginOwner {
    /// All callers use it.
    Everyone,
    /// A person or program uses it alone.
    Account {
        /// The vault as the account's connections see it.
        secrets: Arc<dyn SecretSource>,
        identity: String,
        /// A secret of the browser that starts the login. Without it, a person could be sent to the authorization
        /// server to log in for another person.
        browser: String,
    },
}

/// A login that was completed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CompletedLogin {
    pub server: ServerName,
    /// The identity of the person or program whose account it is; nothing if all callers use it.
    pub owner: Option<String>,
}

/// A started login.
struct PendingLogin {
    owner: LoginOwner,
    server: ServerName,
    server_url: String,
    manager: AuthorizationManager,
    store: InMemoryCredentialStore,
    authority: AuthorizationServer,
    client: OAuthClientConfig,
    omit_resource: bool,
    assume_pkce: bool,
    parameters: BTreeMap<String, String>,
    at: Instant,
}

/// The logins of a node's servers.
pub struct Logins {
    secrets: Arc<dyn SecretSource>,
    begun: Mutex<HashMap<String, PendingLogin>>,
}

impl Logins {
    pub fn new(secrets: Arc<dyn SecretSource>) -> Self {
        Self {
            secrets,
            begun: Mutex::default(),
        }
    }

    /// Begins a login; with client credentials it is complete when this returns.
    pub async fn start(
        &self,
        owner: LoginOwner,
        server: &ServerName,
        target: &LoginTarget,
        mut request: ServerLogin,
        redirect_uri: &str,
    ) -> Result<ServerLoginStarted, LoginError> {
        parameters::check(&request)?;
        let server_url = target.url.as_str();
        let shared = self.secrets.login(server).await.ok().flatten();
        let shared = shared.and_then(|sealed| OAuthLogin::read(&sealed, server_url));
        // People use the client of the administrator's login: many authorization servers do not register clients.
        let borrows_client = matches!(owner, LoginOwner::Account { .. }) && request.client_id.is_none();
        request.omit_resource |= borrows_client && shared.as_ref().is_some_and(OAuthLogin::omits_resource);
        let refused = |error: &dyn std::fmt::Display| LoginError::Refused {
            server: server.clone(),
            reason: in_short(error),
        };
        let challenge = challenge::challenge_of(target).await;
        let found = login::discover(target, challenge, request.omit_resource).await;
        let found = found.map_err(|error| refused(&error))?;
        if let Some(refusal) = found.refusal_of(&request, target).await {
            return Err(refused(refusal));
        }
        let mut manager = found.manager;
        let store = found.store;
        let authority = found.authority;
        let is_confirmed = |shared: &OAuthLogin| shared.assume_pkce && shared.is_from(&authority);
        let assume_pkce = request.assume_pkce || shared.as_ref().is_some_and(is_confirmed);
        if request.grant == LoginGrant::ClientCredentials {
            let (Some(client_id), Some(client_secret)) = (request.client_id, request.client_secret) else {
                return Err(refused(
                    &"client credentials require both `client_id` and `client_secret`",
                ));
            };
            let mut client = OAuthClientConfig::new(client_id, redirect_uri).with_scopes(request.scopes);
            client = client.with_client_secret(client_secret.expose());
            let login = OAuthLogin::by_credentials(manager, &store, server_url, authority, client).await;
            let login = login.map_err(|error| refused(&found.refusal.unwrap_or(error.to_string())))?;
            self.keep(&owner, server, &login.omitting_resource(request.omit_resource))
                .await?;
            return Ok(ServerLoginStarted { url: None });
        }
        if !found.has_pkce && !assume_pkce {
            return Err(LoginError::Refused {
                server: server.clone(),
                reason: without_pkce(server),
            });
        }
        if let Some(shared) = shared.filter(|shared| borrows_client && shared.is_from(&authority)) {
            shared.lend_to(&mut request, redirect_uri);
        }
        let mut scopes = request.scopes;
        if scopes.is_empty() {
            scopes = manager.select_initial_scopes(&[]).await;
            let mut missed = self.scopes_missed(&owner, server, server_url).await;
            missed.retain(|scope| !scopes.contains(scope));
            scopes.extend(missed);
        }
        let wanted: Vec<&str> = scopes.iter().map(String::as_str).collect();
        let own_document = match client_document::address(redirect_uri) {
            _ if !found.reads_documents || request.register || request.client_id.is_some() => None,
            Some(document) if found.registers && !authority.reaches(&document).await => None,
            document => document,
        };
        let client = match request.client_id.or(own_document) {
            Some(client_id) => {
                let mut client = OAuthClientConfig::new(client_id, redirect_uri).with_scopes(scopes.clone());
                if let Some(secret) = &request.client_secret {
                    client = client.with_client_secret(secret.expose());
                }
                manager
                    .configure_client(client.clone())
                    .map_err(|error| refused(&error))?;
                client
            }
            None => register(&mut manager, server, redirect_uri, &wanted, found.is_assumed).await?,
        };
        let url = manager.get_authorization_url(&wanted).await;
        let mut url = url.map_err(|error| refused(&error))?;
        if found.omits_resource {
            url = resource::without_resource(&url);
        }
        let url = parameters::added_to(url, &request.parameters);
        let state = state_in(&url).ok_or_else(|| refused(&"the login URL has no parameter `state`"))?;
        let begun = PendingLogin {
            owner,
            server: server.clone(),
            server_url: server_url.to_owned(),
            manager,
            store,
            authority,
            client,
            omit_resource: request.omit_resource,
            assume_pkce,
            parameters: request.parameters,
            at: Instant::now(),
        };
        self.remember(state, begun);
        Ok(ServerLoginStarted { url: Some(url) })
    }

    /// Logs in with client credentials at the token endpoint that an OpenAPI document names.
    pub async fn log_in_at(
        &self,
        token_url: &Url,
        server: &ServerName,
        target: &LoginTarget,
        request: ServerLogin,
    ) -> Result<(), LoginError> {
        parameters::check(&request)?;
        let refused = |reason| LoginError::Refused {
            server: server.clone(),
            reason,
        };
        let (LoginGrant::ClientCredentials, Some(id), Some(secret)) =
            (request.grant, request.client_id, request.client_secret)
        else {
            return Err(refused(
                "a service with an OpenAPI document needs --client-credentials, --client-id and --client-secret".to_owned(),
            ));
        };
        let client = OAuthClientConfig::new(id, "")
            .with_scopes(request.scopes)
            .with_client_secret(secret.expose());
        let login = OAuthLogin::at_stated_endpoint(token_url, target, client).await;
        self.keep(
            &LoginOwner::Everyone,
            server,
            &login.map_err(|error| refused(in_short(&error)))?,
        )
        .await
    }

    /// The scopes of the stored login with those that its server required in addition; empty if there were no
    /// additional ones.
    async fn scopes_missed(&self, owner: &LoginOwner, server: &ServerName, server_url: &str) -> Vec<String> {
        let stored = self.secrets_of(owner).login(server).await.ok().flatten();
        let login = stored.and_then(|sealed| OAuthLogin::read(&sealed, server_url));
        let login = login.filter(OAuthLogin::is_missing_scopes);
        login.map_or_else(Vec::new, |login| login.scopes_wanted().cloned().collect())
    }

    fn secrets_of<'a>(&'a self, owner: &'a LoginOwner) -> &'a dyn SecretSource {
        match owner {
            LoginOwner::Everyone => &*self.secrets,
            LoginOwner::Account { secrets, .. } => &**secrets,
        }
    }

    fn remember(&self, state: String, begun: PendingLogin) {
        let mut all = self.begun.lock();
        all.retain(|_, begun| begun.at.elapsed() < LOGIN_TIMEOUT);
        if all.len() >= BEGUN_MAX {
            let oldest = all
                .iter()
                .min_by_key(|(_, begun)| begun.at)
                .map(|(state, _)| state.clone());
            oldest.and_then(|state| all.remove(&state));
        }
        all.insert(state, begun);
    }

    /// Completes a login with the parameters of the authorization server's redirect.
    pub async fn complete(
        &self,
        browser: Option<&str>,
        state: &str,
        code: &str,
        issuer: Option<&str>,
    ) -> Result<CompletedLogin, LoginError> {
        let begun = self.begun.lock().remove(state);
        let begun = begun.filter(|begun| begun.at.elapsed() < LOGIN_TIMEOUT);
        let begun = begun.ok_or(LoginError::NotBegun)?;
        if matches!(&begun.owner, LoginOwner::Account { browser: own, .. } if browser != Some(own.as_str())) {
            self.remember(state.to_owned(), begun);
            return Err(LoginError::OtherBrowser);
        }
        let exchanged = begun
            .manager
            .exchange_code_for_token_with_issuer(code, state, issuer)
            .await;
        if let Err(error) = exchanged {
            let refused = LoginError::Refused {
                server: begun.server.clone(),
                reason: in_short(&error),
            };
            // A forged redirect must not end the login. A code is valid for one attempt in any case.
            self.remember(state.to_owned(), begun);
            return Err(refused);
        }
        let login =
            OAuthLogin::by_person(&begun.store, &begun.server_url, begun.authority, begun.client).await;
        let login = login.ok_or_else(|| LoginError::Refused {
            server: begun.server.clone(),
            reason: "the authorization server returned no token".to_owned(),
        })?;
        let mut login = login.omitting_resource(begun.omit_resource);
        login.assume_pkce = begun.assume_pkce;
        login.parameters = begun.parameters;
        self.keep(&begun.owner, &begun.server, &login).await?;
        Ok(CompletedLogin {
            server: begun.server,
            owner: match begun.owner {
                LoginOwner::Everyone => None,
                LoginOwner::Account { identity, .. } => Some(identity),
            },
        })
    }

    /// The state of the login at a server, in the vault as all callers or one account see it.
    pub async fn state(
        secrets: &dyn SecretSource,
        server: &ServerName,
    ) -> Result<ServerLoginState, LoginError> {
        let stored = secrets.login(server).await;
        let stored =
            stored.map_err(|SecretFailure { reason, .. }| LoginError::NotRead(reason.to_string()))?;
        Ok(stored
            .and_then(|sealed| login::state_of(&sealed))
            .unwrap_or_default())
    }

    async fn keep(
        &self,
        owner: &LoginOwner,
        server: &ServerName,
        login: &OAuthLogin,
    ) -> Result<(), LoginError> {
        let secrets = self.secrets_of(owner);
        let stored = secrets.store_login(server, login.sealed(), None).await;
        stored.map_err(|SecretFailure { reason, .. }| LoginError::NotKept(reason.to_string()))
    }
}

/// Registers Troupe as a client. `is_assumed`: the server has not named its authorization server.
async fn register(
    manager: &mut AuthorizationManager,
    server: &ServerName,
    redirect_uri: &str,
    scopes: &[&str],
    is_assumed: bool,
) -> Result<OAuthClientConfig, LoginError> {
    let refused = |reason: String| LoginError::Refused {
        server: server.clone(),
        reason,
    };
    // The only way to set the type of application for the registration.
    let unregistered = OAuthClientConfig::new(String::new(), redirect_uri);
    manager
        .configure_client(unregistered.with_application_type(application_type(redirect_uri)))
        .map_err(|error| refused(in_short(&error)))?;
    let registered = manager.register_client(CLIENT_NAME, redirect_uri, scopes).await;
    registered.map_err(|error| {
        if is_assumed {
            refused(no_authorization_server(server, &error))
        } else {
            refused(not_registered(server, redirect_uri, &error))
        }
    })
}

/// The parameter `state` of a login URL.
fn state_in(url: &str) -> Option<String> {
    let url = Url::parse(url).ok()?;
    let (_, state) = url.query_pairs().find(|(name, _)| name == "state")?;
    Some(state.into_owned())
}
