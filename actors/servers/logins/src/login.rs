//! A completed login: its stored form and its renewal.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use rmcp::transport::auth::{
    AuthError, AuthorizationManager, AuthorizationMetadata, AuthorizationMetadataResolution, CredentialStore,
    InMemoryCredentialStore, OAuthClientConfig, StoredCredentials,
};
use secrecy::{ExposeSecret, SecretString};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::runtime::Handle;
use tokio::time::timeout;
use troupe_protocol::time::Timestamp;
use troupe_protocol::upstream::{LoginGrant, ServerLogin, ServerLoginState};
use troupe_runtime::blocking;
use url::Url;

use super::challenge::{answers_any_path, has_default_endpoint};
use super::network::{has_private_address, is_public};
use super::own_credentials;
use super::parameters;
use super::requests::{OAuthClient, discovery_failed};
use super::resource::is_entra;
use super::schedule::TokenValidity;
use super::target::LoginTarget;

/// The metadata field of authorization servers that support client ID metadata documents.
const READS_DOCUMENTS: &str = "client_id_metadata_document_supported";
/// Timeout for a token request with client credentials.
const EXCHANGE_TIMEOUT: Duration = Duration::from_secs(30);
/// Maximum number of scopes of one login.
const SCOPES_MAX: usize = 64;

/// The authorization server of a login. Its tokens are sent to no other.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct AuthorizationServer {
    issuer: Option<String>,
    token_endpoint: String,
    /// The server's challenge at the start of the login, from which the authorization server may have been
    /// discovered.
    #[serde(default)]
    challenge: Option<String>,
    /// How the client authenticates at an endpoint that was stated and not discovered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    stated_method: Option<String>,
}

impl AuthorizationServer {
    /// Whether both are the same authorization server, however each was discovered.
    fn is(&self, other: &Self) -> bool {
        (&self.issuer, &self.token_endpoint) == (&other.issuer, &other.token_endpoint)
    }

    /// Whether this authorization server can be expected to reach an address.
    pub async fn reaches(&self, url: &str) -> bool {
        !is_public(&self.token_endpoint).await || is_public(url).await
    }
}

/// A completed login with its tokens.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct OAuthLogin {
    /// The URL of the server, for which alone the tokens are valid.
    pub server_url: String,
    /// A random number that identifies the login. Renewed tokens keep it.
    #[serde(default)]
    pub lineage: u64,
    authority: AuthorizationServer,
    grant: LoginGrant,
    client_id: String,
    client_secret: Option<String>,
    redirect_uri: String,
    /// Whether to leave out the parameter `resource`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    omit_resource: bool,
    /// Whether an administrator has confirmed that the authorization server supports PKCE.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub assume_pkce: bool,
    /// Further parameters of the authorization request.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub parameters: BTreeMap<String, String>,
    scopes: Vec<String>,
    /// Further scopes that the server required, to request at the next login.
    #[serde(default)]
    wanted: Vec<String>,
    credentials: StoredCredentials,
}

/// How long the search for an authorization server may take when a server does not name one.
const DISCOVERY_TIMEOUT: Duration = Duration::from_secs(10);

/// The discovered authorization server of a server.
pub(super) struct DiscoveredAuthority {
    pub manager: AuthorizationManager,
    /// The store for the manager's tokens.
    pub store: InMemoryCredentialStore,
    pub authority: AuthorizationServer,
    /// Whether it supports client ID metadata documents.
    pub reads_documents: bool,
    /// Whether it registers clients dynamically.
    pub registers: bool,
    /// Whether it announces PKCE, or is known to support PKCE.
    pub has_pkce: bool,
    /// Whether the server names no authorization server, so that the URLs are derived from its own.
    pub is_assumed: bool,
    /// Whether the authorization server rejects the parameter `resource`.
    pub omits_resource: bool,
    /// The refused request, if the authorization server is assumed only because of it.
    pub refusal: Option<String>,
}

impl DiscoveredAuthority {
    /// The refused request, if the login would lead the person to a page that does not exist.
    pub async fn refusal_of(&self, request: &ServerLogin, target: &LoginTarget) -> Option<&String> {
        let refusal = self.refusal.as_ref()?;
        if request.grant == LoginGrant::ClientCredentials || has_default_endpoint(target).await {
            return None;
        }
        Some(refusal)
    }
}

/// Discovers the authorization server of a server.
pub(super) async fn discover(
    target: &LoginTarget,
    challenge: Option<String>,
    omit_resource: bool,
) -> Result<DiscoveredAuthority, AuthError> {
    let requests = OAuthClient::new(target, challenge.as_deref(), omit_resource).await?;
    let mut manager = requests.manager(&target.url).await?;
    let mut resolved = manager
        .resolve_metadata_from_challenge(challenge.as_deref())
        .await;
    if let Err(AuthError::AuthorizationServersUnavailable {
        authorization_servers,
        ..
    }) = &resolved
        && let Some(found) = at_private_address(&requests, authorization_servers).await
    {
        resolved = Ok(found);
    }
    let refusal = requests.refusal(challenge.is_some());
    let resolution = resolved.map_err(|error| match (error, refusal.clone()) {
        (AuthError::DiscoveryRequestFailed { url, source }, _) => {
            AuthError::MetadataError(discovery_failed(&url, &source.to_string()))
        }
        (AuthError::AuthorizationServersUnavailable { .. }, Some(refusal)) => {
            AuthError::MetadataError(refusal)
        }
        (error, _) => error,
    })?;
    let omits_resource = omit_resource || is_entra(&resolution.metadata.token_endpoint);
    let store = InMemoryCredentialStore::new();
    manager.set_credential_store(store.clone());
    let authority = AuthorizationServer {
        issuer: resolution.metadata.issuer.clone(),
        token_endpoint: resolution.metadata.token_endpoint.clone(),
        challenge,
        stated_method: None,
    };
    let reads_documents = resolution.metadata.additional_fields.get(READS_DOCUMENTS);
    let reads_documents = reads_documents.is_some_and(|reads| reads.as_bool() == Some(true));
    let registers = resolution.metadata.registration_endpoint.is_some();
    let is_assumed = !resolution.source.is_discovered();
    // Entra does not announce PKCE. Servers without metadata follow MCP 2025-03-26, which requires PKCE.
    let has_pkce = resolution.metadata.code_challenge_methods_supported.is_some()
        || is_assumed
        || is_entra(&authority.token_endpoint);
    // Some, such as Cognito, have their login page on another origin and send no `iss`. Those that announce it must send it.
    manager.set_allow_missing_response_issuer(true);
    manager.set_metadata(resolution.metadata);
    Ok(DiscoveredAuthority {
        manager,
        store,
        authority,
        reads_documents,
        registers,
        has_pkce,
        is_assumed,
        omits_resource,
        refusal: if is_assumed { refusal } else { None },
    })
}

/// The metadata of the first of these issuers that has a private IP address in its URL.
async fn at_private_address(
    requests: &Arc<OAuthClient>,
    issuers: &[String],
) -> Option<AuthorizationMetadataResolution> {
    let is_private = |issuer: &&String| Url::parse(issuer).is_ok_and(|url| has_private_address(&url));
    let issuer = issuers.iter().find(is_private)?;
    let manager = requests.manager(issuer).await.ok()?;
    let found = manager.resolve_metadata().await.ok()?;
    let is_its_own = found.metadata.issuer.as_deref()?.trim_end_matches('/') == issuer.trim_end_matches('/');
    is_its_own.then_some(found)
}

/// Whether a server publishes an authorization server at its well-known addresses, or has the default endpoint.
pub async fn has_authorization_server(target: &LoginTarget) -> bool {
    let discovering = async {
        match discover(target, None, false).await {
            Ok(found) if found.is_assumed => {
                has_default_endpoint(target).await && !answers_any_path(target).await
            }
            Ok(_) => true,
            // Metadata that a login would refuse leaves a header as the only way in.
            Err(_) => false,
        }
    };
    timeout(DISCOVERY_TIMEOUT, discovering).await.unwrap_or(false)
}

/// The state of a stored login.
pub(super) fn state_of(sealed: &SecretString) -> Option<ServerLoginState> {
    let login: OAuthLogin = serde_json::from_str(sealed.expose_secret()).ok()?;
    let cannot_renew = !login.is_unattended() && !login.token()["refresh_token"].is_string();
    let ends_at = if cannot_renew {
        login.validity().map(|validity| {
            let ends_at_s = login.received_at_s().saturating_add(validity.lifetime.as_secs());
            Timestamp::from_unix_ms(i64::try_from(ends_at_s.saturating_mul(1_000)).unwrap_or(i64::MAX))
        })
    } else {
        None
    };
    Some(ServerLoginState {
        received_at_s: Some(login.received_at_s()),
        cannot_renew,
        ends_at,
    })
}

impl OAuthLogin {
    /// The login that a user has completed; `None` without a token.
    pub async fn by_person(
        store: &InMemoryCredentialStore,
        server_url: &str,
        authority: AuthorizationServer,
        client: OAuthClientConfig,
    ) -> Option<Self> {
        Self::of(
            store,
            server_url,
            authority,
            client,
            LoginGrant::AuthorizationCode,
        )
        .await
    }

    /// The login with client credentials at an endpoint without metadata, which would say where it takes the secret.
    pub async fn at_stated_endpoint(
        token_url: &Url,
        target: &LoginTarget,
        client: OAuthClientConfig,
    ) -> Result<Self, AuthError> {
        let by = |method: &str| {
            let authority = AuthorizationServer {
                issuer: None,
                token_endpoint: token_url.to_string(),
                challenge: None,
                stated_method: Some(method.to_owned()),
            };
            Self::without_discovery(authority, target, client.clone())
        };
        match by("client_secret_basic").await {
            Err(first) => by("client_secret_post").await.map_err(|_| first),
            login => login,
        }
    }

    async fn without_discovery(
        authority: AuthorizationServer,
        target: &LoginTarget,
        client: OAuthClientConfig,
    ) -> Result<Self, AuthError> {
        let requests = OAuthClient::new(target, None, true).await?;
        let mut manager = requests.manager(&target.url).await?;
        let store = InMemoryCredentialStore::new();
        let mut metadata = AuthorizationMetadata::default();
        metadata.token_endpoint.clone_from(&authority.token_endpoint);
        metadata
            .authorization_endpoint
            .clone_from(&authority.token_endpoint); // required, but unused
        let methods = json!([authority.stated_method, "private_key_jwt"]);
        metadata
            .additional_fields
            .insert("token_endpoint_auth_methods_supported".to_owned(), methods);
        manager.set_metadata(metadata);
        manager.set_credential_store(store.clone());
        Self::by_credentials(manager, &store, &target.url, authority, client).await
    }

    /// The login with a client's own credentials.
    pub async fn by_credentials(
        mut manager: AuthorizationManager,
        store: &InMemoryCredentialStore,
        server_url: &str,
        authority: AuthorizationServer,
        client: OAuthClientConfig,
    ) -> Result<Self, AuthError> {
        let config = own_credentials::config_of(&client, server_url)?;
        manager.validate_client_credentials_metadata(&config)?;
        manager.configure_client_credentials(&config)?;
        // The future holds a value that is not `Send` while it waits (rmcp 3.9), so it runs on a thread of its own.
        let runtime = Handle::current();
        let exchange = move || {
            let exchange =
                async { timeout(EXCHANGE_TIMEOUT, manager.exchange_client_credentials(&config)).await };
            let late = || AuthError::ClientCredentialsError("timeout".to_owned());
            runtime.block_on(exchange).map_err(|_| late())?
        };
        let exchanged = blocking(exchange).await;
        exchanged.map_err(|error| AuthError::InternalError(error.to_string()))??;
        let login = Self::of(
            store,
            server_url,
            authority,
            client,
            LoginGrant::ClientCredentials,
        )
        .await;
        login.ok_or(AuthError::AuthorizationRequired)
    }

    async fn of(
        store: &InMemoryCredentialStore,
        server_url: &str,
        authority: AuthorizationServer,
        client: OAuthClientConfig,
        grant: LoginGrant,
    ) -> Option<Self> {
        // Without an issuer, rmcp has put the token endpoint here, which nodes of 0.6 do not expect.
        let credentials = store.load().await.ok()??.with_issuer(authority.issuer.clone());
        Some(Self {
            server_url: server_url.to_owned(),
            lineage: fastrand::u64(1..),
            authority,
            grant,
            client_id: client.client_id,
            client_secret: client.client_secret,
            redirect_uri: client.redirect_uri,
            omit_resource: false,
            assume_pkce: false,
            parameters: BTreeMap::new(),
            scopes: client.scopes,
            wanted: Vec::new(),
            credentials,
        })
    }

    /// Whether this login is from this authorization server.
    pub fn is_from(&self, authority: &AuthorizationServer) -> bool {
        self.authority.is(authority)
    }

    /// Whether the requests of this login have no parameter `resource`.
    pub fn omits_resource(&self) -> bool {
        self.omit_resource
    }

    /// Gives another person's login at the same authorization server the parameters of this one, and its client if the
    /// redirect URI is the same.
    pub fn lend_to(self, request: &mut ServerLogin, redirect_uri: &str) {
        for (name, value) in self.parameters {
            if !parameters::PERSONAL.contains(&name.as_str()) {
                request.parameters.entry(name).or_insert(value);
            }
        }
        if self.redirect_uri == redirect_uri {
            request.client_id = Some(self.client_id);
            request.client_secret = self.client_secret.map(Into::into);
        }
    }

    /// The login with this setting for the parameter `resource`.
    pub fn omitting_resource(self, omit_resource: bool) -> Self {
        Self {
            omit_resource,
            ..self
        }
    }

    /// The stored form of the login.
    pub fn sealed(&self) -> SecretString {
        serde_json::to_string(self).unwrap_or_default().into()
    }

    /// Reads a stored login; `None` if it is invalid or for another URL.
    pub fn read(sealed: &SecretString, server_url: &str) -> Option<Self> {
        let login: Self = serde_json::from_str(sealed.expose_secret()).ok()?;
        (login.server_url == server_url).then_some(login)
    }

    fn token(&self) -> Value {
        let response = self.credentials.token_response.as_ref();
        response
            .and_then(|response| serde_json::to_value(response).ok())
            .unwrap_or_default()
    }

    /// The token that requests carry.
    pub fn access_token(&self) -> Option<SecretString> {
        self.token()["access_token"].as_str().map(SecretString::from)
    }

    /// When the token was received, in seconds since 1970.
    pub fn received_at_s(&self) -> u64 {
        self.credentials.token_received_at.unwrap_or_default()
    }

    /// The lifetime of the token; `None` if unknown. Some authorization servers send 0 for that.
    pub fn validity(&self) -> Option<TokenValidity> {
        let lifetime_s = self.token()["expires_in"]
            .as_u64()
            .filter(|lifetime_s| *lifetime_s > 0)?;
        let now_s = SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .unwrap_or_default()
            .as_secs();
        let ends_at_s = self.received_at_s().saturating_add(lifetime_s);
        Some(TokenValidity {
            lifetime: Duration::from_secs(lifetime_s),
            remaining: Duration::from_secs(ends_at_s.saturating_sub(now_s)),
        })
    }

    /// The scopes to request at the next login: those of this login, and those that the server required in addition.
    pub fn scopes_wanted(&self) -> impl Iterator<Item = &String> {
        self.scopes.iter().chain(&self.wanted)
    }

    /// Whether the server required further scopes.
    pub fn is_missing_scopes(&self) -> bool {
        !self.wanted.is_empty()
    }

    /// Those of these scopes that are new for this login.
    pub fn lacks(&self, scopes: &[String]) -> Vec<String> {
        let is_known = |scope: &&String| self.scopes_wanted().any(|known| known == *scope);
        let mut lacking: Vec<String> = Vec::new();
        for scope in scopes.iter().filter(|scope| !is_known(scope)) {
            if !lacking.contains(scope) && self.scopes_wanted().count() + lacking.len() < SCOPES_MAX {
                lacking.push(scope.clone());
            }
        }
        lacking
    }

    /// Whether a token with other scopes can be requested without a user.
    pub fn is_unattended(&self) -> bool {
        self.grant == LoginGrant::ClientCredentials
    }

    /// The login with these additional scopes.
    pub fn asking_for(&self, scopes: Vec<String>) -> Self {
        let mut wider = self.clone();
        wider.scopes.extend(scopes);
        wider
    }

    /// The same login, with these scopes to request at the next login.
    pub fn needing(&self, scopes: Vec<String>) -> Self {
        let mut needing = self.clone();
        needing.wanted.extend(scopes);
        needing
    }

    /// The same login with a new token.
    pub async fn renewed(&self, target: &LoginTarget) -> Result<Self, AuthError> {
        let renewed = self.with_new_token(target).await?;
        Ok(Self {
            lineage: self.lineage,
            omit_resource: self.omit_resource,
            assume_pkce: self.assume_pkce,
            parameters: self.parameters.clone(),
            wanted: self.wanted.clone(),
            ..renewed
        })
    }

    async fn with_new_token(&self, target: &LoginTarget) -> Result<Self, AuthError> {
        let mut client = OAuthClientConfig::new(self.client_id.clone(), self.redirect_uri.clone())
            .with_scopes(self.scopes.clone());
        if let Some(secret) = &self.client_secret {
            client = client.with_client_secret(secret.clone());
        }
        if self.authority.stated_method.is_some() {
            return Self::without_discovery(self.authority.clone(), target, client).await;
        }
        let found = discover(target, self.authority.challenge.clone(), self.omit_resource).await?;
        let DiscoveredAuthority {
            mut manager,
            store,
            authority,
            refusal,
            ..
        } = found;
        if authority != self.authority {
            if let Some(refusal) = refusal {
                return Err(AuthError::MetadataError(refusal));
            }
            return Err(AuthError::AuthorizationFailed(format!(
                "the server now uses {}, but the login is from {}; log in again",
                authority.token_endpoint, self.authority.token_endpoint
            )));
        }
        if self.grant == LoginGrant::ClientCredentials {
            return Self::by_credentials(manager, &store, &self.server_url, authority, client).await;
        }
        // rmcp renews only credentials that name their authorization server, which was compared above.
        let name = authority.issuer.as_ref().unwrap_or(&authority.token_endpoint);
        store
            .save(self.credentials.clone().with_issuer(Some(name.clone())))
            .await?;
        // Entra requires the scopes again.
        manager.set_refresh_scopes(self.credentials.granted_scopes.clone());
        manager.configure_client(client.clone())?;
        manager.refresh_token().await?;
        let renewed = Self::by_person(&store, &self.server_url, authority, client).await;
        renewed.ok_or(AuthError::AuthorizationRequired)
    }
}
