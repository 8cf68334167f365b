//! A completed login: its stored form and its renewal.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use rmcp::transport::auth::{
    AuthError, AuthorizationManager, AuthorizationMetadata, CredentialStore, InMemoryCredentialStore,
    OAuthClientConfig, StoredCredentials,
};
use secrecy::{ExposeSecret, SecretString};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::runtime::Handle;
use tokio::task::spawn_blocking;
use tokio::time::timeout;
use troupe_protocol::upstream::LoginGrant;
use url::Url;

use super::manager::{is_entra, is_public, new_manager};
use super::own_credentials;
use super::schedule::Validity;

/// The metadata field of authorization servers that support client ID metadata documents.
const READS_DOCUMENTS: &str = "client_id_metadata_document_supported";
/// Timeout for a token request with client credentials.
const EXCHANGED_WITHIN: Duration = Duration::from_secs(30);
/// Maximum number of scopes of one login.
const SCOPES_MAX: usize = 64;

/// The authorization server of a login. Its tokens are sent to no other.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Authority {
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

impl Authority {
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
pub(super) struct Login {
    /// The URL of the server, for which alone the tokens are valid.
    pub server_url: String,
    /// A random number that identifies the login. Renewed tokens keep it.
    #[serde(default)]
    pub lineage: u64,
    authority: Authority,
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
    scopes: Vec<String>,
    /// Further scopes that the server required, to request at the next login.
    #[serde(default)]
    wanted: Vec<String>,
    credentials: StoredCredentials,
}

/// A client that is registered at an authorization server.
pub(super) struct KnownClient {
    pub id: String,
    pub secret: Option<String>,
}

/// How long the search for an authorization server may take when a server does not name one.
const DISCOVERY_TIMEOUT: Duration = Duration::from_secs(10);

/// The discovered authorization server of a server.
pub(super) struct DiscoveredAuthority {
    pub manager: AuthorizationManager,
    /// The store for the manager's tokens.
    pub store: InMemoryCredentialStore,
    pub authority: Authority,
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
}

/// Discovers the authorization server of a server.
pub(super) async fn discover(
    server_url: &str,
    challenge: Option<String>,
    omit_resource: bool,
) -> Result<DiscoveredAuthority, AuthError> {
    let mut manager = new_manager(server_url, omit_resource).await?;
    let mut resolution = manager
        .resolve_metadata_from_challenge(challenge.as_deref())
        .await?;
    let omits_resource = omit_resource || is_entra(&resolution.metadata.token_endpoint);
    if omits_resource && !omit_resource {
        manager = new_manager(server_url, true).await?;
        resolution = manager
            .resolve_metadata_from_challenge(challenge.as_deref())
            .await?;
    }
    let store = InMemoryCredentialStore::new();
    manager.set_credential_store(store.clone());
    let authority = Authority {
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
    })
}

/// Whether a server publishes an authorization server at its well-known addresses.
pub(in crate::upstream) async fn has_authorization_server(server_url: &str) -> bool {
    let discovering = async {
        let manager = new_manager(server_url, false).await.ok()?;
        let resolution = manager.resolve_metadata().await.ok()?;
        Some(resolution.source.is_discovered())
    };
    let discovered = timeout(DISCOVERY_TIMEOUT, discovering).await;
    discovered.ok().flatten().unwrap_or(false)
}

/// When the token of a stored login was received, in seconds since 1970.
pub(super) fn received_at_s(sealed: &SecretString) -> Option<u64> {
    let login: Login = serde_json::from_str(sealed.expose_secret()).ok()?;
    Some(login.received_at_s())
}

impl Login {
    /// The login that a user has completed; `None` without a token.
    pub async fn by_person(
        store: &InMemoryCredentialStore,
        server_url: &str,
        authority: Authority,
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
        server_url: &str,
        client: OAuthClientConfig,
    ) -> Result<Self, AuthError> {
        let by = |method: &str| {
            let authority = Authority {
                issuer: None,
                token_endpoint: token_url.to_string(),
                challenge: None,
                stated_method: Some(method.to_owned()),
            };
            Self::without_discovery(authority, server_url, client.clone())
        };
        match by("client_secret_basic").await {
            Err(first) => by("client_secret_post").await.map_err(|_| first),
            login => login,
        }
    }

    async fn without_discovery(
        authority: Authority,
        server_url: &str,
        client: OAuthClientConfig,
    ) -> Result<Self, AuthError> {
        let (mut manager, store) = (
            new_manager(server_url, true).await?,
            InMemoryCredentialStore::new(),
        );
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
        Self::by_credentials(manager, &store, server_url, authority, client).await
    }

    /// The login with a client's own credentials.
    pub async fn by_credentials(
        mut manager: AuthorizationManager,
        store: &InMemoryCredentialStore,
        server_url: &str,
        authority: Authority,
        client: OAuthClientConfig,
    ) -> Result<Self, AuthError> {
        let config = own_credentials::config_of(&client, server_url)?;
        manager.validate_client_credentials_metadata(&config)?;
        manager.configure_client_credentials(&config)?;
        // The future holds a value that is not `Send` while it waits (rmcp 3.9), so it runs on a thread of its own.
        let runtime = Handle::current();
        let exchange = move || {
            let exchange =
                async { timeout(EXCHANGED_WITHIN, manager.exchange_client_credentials(&config)).await };
            let late = || AuthError::ClientCredentialsError("timeout".to_owned());
            runtime.block_on(exchange).map_err(|_| late())?
        };
        let exchanged = spawn_blocking(exchange).await;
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
        authority: Authority,
        client: OAuthClientConfig,
        grant: LoginGrant,
    ) -> Option<Self> {
        let credentials = store.load().await.ok()??;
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
            scopes: client.scopes,
            wanted: Vec::new(),
            credentials,
        })
    }

    /// Whether this login is from this authorization server.
    pub fn is_from(&self, authority: &Authority) -> bool {
        self.authority.is(authority)
    }

    /// Whether the requests of this login have no parameter `resource`.
    pub fn omits_resource(&self) -> bool {
        self.omit_resource
    }

    /// The client of this login, for other logins at the same authorization server with the same redirect URI.
    pub fn client_for(self, authority: &Authority, redirect_uri: &str) -> Option<KnownClient> {
        (self.is_from(authority) && self.redirect_uri == redirect_uri).then_some(KnownClient {
            id: self.client_id,
            secret: self.client_secret,
        })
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
    pub fn validity(&self) -> Option<Validity> {
        let lifetime_s = self.token()["expires_in"]
            .as_u64()
            .filter(|lifetime_s| *lifetime_s > 0)?;
        let now_s = SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .unwrap_or_default()
            .as_secs();
        let ends_at_s = self.received_at_s().saturating_add(lifetime_s);
        Some(Validity {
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
    pub async fn renewed(&self) -> Result<Self, AuthError> {
        let renewed = self.with_new_token().await?;
        Ok(Self {
            lineage: self.lineage,
            omit_resource: self.omit_resource,
            assume_pkce: self.assume_pkce,
            wanted: self.wanted.clone(),
            ..renewed
        })
    }

    async fn with_new_token(&self) -> Result<Self, AuthError> {
        let mut client = OAuthClientConfig::new(self.client_id.clone(), self.redirect_uri.clone())
            .with_scopes(self.scopes.clone());
        if let Some(secret) = &self.client_secret {
            client = client.with_client_secret(secret.clone());
        }
        if self.authority.stated_method.is_some() {
            return Self::without_discovery(self.authority.clone(), &self.server_url, client).await;
        }
        let found = discover(
            &self.server_url,
            self.authority.challenge.clone(),
            self.omit_resource,
        )
        .await?;
        let DiscoveredAuthority {
            mut manager,
            store,
            authority,
            ..
        } = found;
        if authority != self.authority {
            return Err(AuthError::AuthorizationFailed(format!(
                "the server now uses {}, but the login is from {}; log in again",
                authority.token_endpoint, self.authority.token_endpoint
            )));
        }
        if self.grant == LoginGrant::ClientCredentials {
            return Self::by_credentials(manager, &store, &self.server_url, authority, client).await;
        }
        store.save(self.credentials.clone()).await?;
        manager.configure_client(client.clone())?;
        manager.refresh_token().await?;
        let renewed = Self::by_person(&store, &self.server_url, authority, client).await;
        renewed.ok_or(AuthError::AuthorizationRequired)
    }
}
