//! The OAuth clients to which Troupe issues tokens: who they are, and how they prove it.
//!
//! # Layout
//! - this file: finds a client by its ID, and authenticates it at the token endpoint
//! - [`documents`]: fetches and caches metadata documents and key sets, from public addresses only
//! - [`assertion`]: `private_key_jwt` (RFC 7523); pure

mod assertion;
mod documents;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use jsonwebtoken::jwk::JwkSet;
use secrecy::{ExposeSecret, SecretString};
use troupe_protocol::error::{Code, Coded};
use url::Url;

pub use self::assertion::client_id_of_assertion;
pub use crate::client_metadata::{AuthMethod, ClientMetadata, METADATA_BYTES_MAX, MetadataError, site_of};

use self::documents::ClientDocuments;
use crate::access::{AccessError, AccessHandle, AuthenticatedClient};
use crate::client_metadata::document_url;

/// Why a client is not found or not authenticated.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ClientError {
    #[error(transparent)]
    Metadata(#[from] MetadataError),
    #[error(
        "the client is not registered, or its registration has expired; remove Troupe from the client and add it again"
    )]
    Unknown,
    #[error(
        "the client's host {0} has an address that is not public; to allow it, add the host to oauth.private_client_hosts"
    )]
    NotPublic(String),
    /// A later attempt may succeed.
    #[error(
        "cannot fetch {url} ({reason}); check the connection from this node to the client's host, and retry"
    )]
    Unreachable { url: String, reason: String },
    #[error("the client is not authenticated: {0}")]
    Proof(String),
    #[error(transparent)]
    Access(#[from] AccessError),
}

impl Coded for ClientError {
    fn code(&self) -> Code {
        match self {
            Self::Metadata(_) | Self::Unknown | Self::NotPublic(_) | Self::Unreachable { .. } => {
                Code::InvalidField
            }
            Self::Proof(_) => Code::Unauthenticated,
            Self::Access(error) => error.code(),
        }
    }
}

/// What a client presents at the token endpoint.
pub enum ClientProof {
    None,
    /// From the header or from the form.
    Secret(SecretString),
    /// A JWT.
    Assertion(String),
}

/// A client that asks for a person's consent.
pub struct RequestingClient {
    pub name: String,
    pub site: String,
    pub redirect_uri: Url,
    /// What the grant stores; `None` for a registered client.
    pub document: Option<Box<ClientMetadata>>,
}

/// The registered clients, and those with metadata documents. Clones share one cache.
#[derive(Clone)]
pub struct Clients {
    access: AccessHandle,
    documents: Arc<ClientDocuments>,
}

impl Clients {
    /// Documents are fetched from public addresses, and from any address of the `private_hosts`.
    pub fn new(access: AccessHandle, private_hosts: Vec<String>) -> Self {
        Self {
            access,
            documents: Arc::new(ClientDocuments::new(private_hosts)),
        }
    }

    /// The metadata of a client.
    pub async fn find(&self, client_id: &str) -> Result<ClientMetadata, ClientError> {
        let (metadata, _) = self.find_with_secret(client_id, "").await?;
        Ok(metadata)
    }

    /// The client of an authorization request. A local program needs no document: without one it is as unverified as after a
    /// registration, and has the site `localhost`.
    pub async fn requesting(
        &self,
        client_id: &str,
        redirect_uri: Option<&str>,
    ) -> Result<RequestingClient, ClientError> {
        let (mut metadata, confirmed_id) = match self.find(client_id).await {
            Err(error @ ClientError::Unreachable { .. }) => {
                let url = document_url("client_id", client_id)?;
                let name = url.host_str().unwrap_or_default();
                let local = redirect_uri.and_then(|uri| ClientMetadata::of_local_program(name, uri));
                (local.ok_or(error)?, "")
            }
            found => (found?, client_id),
        };
        let redirect_uri = metadata.redirect_uri(redirect_uri)?;
        if has_document(client_id)
            && let Some(url) = &metadata.jwks_uri
        {
            // Otherwise the first assertion fetches them.
            metadata.jwks = self.documents.read(url, key_set).await.ok();
        }
        Ok(RequestingClient {
            name: metadata.name().to_owned(),
            site: site_of(confirmed_id, &redirect_uri),
            redirect_uri,
            document: has_document(client_id).then(|| Box::new(metadata)),
        })
    }

    /// Checks a proof against the methods of the client that a code or token belongs to. An assertion must name one of the `audiences`.
    pub async fn authenticate(
        &self,
        client_id: &str,
        code_or_token: &str,
        proof: ClientProof,
        audiences: &[&str],
    ) -> Result<AuthenticatedClient, ClientError> {
        let secret = match &proof {
            ClientProof::Secret(secret) => secret.expose_secret(),
            ClientProof::None | ClientProof::Assertion(_) => "",
        };
        let (mut metadata, has_secret) = match self.access.grants().stored_document(code_or_token).await? {
            Some(stored) if stored.allows(AuthMethod::PrivateKeyJwt) => {
                (self.refreshed(client_id, *stored).await, false)
            }
            Some(stored) => (*stored, false),
            None => self.find_with_secret(client_id, secret).await?,
        };
        // An empty secret is the same as none (RFC 6749, section 2.3.1).
        match (&proof, secret) {
            (ClientProof::Assertion(jwt), _) => {
                self.check_assertion(&mut metadata, jwt, client_id, audiences)
                    .await?
            }
            (_, "") if metadata.allows(AuthMethod::None) => {}
            (_, "") => {
                return Err(refused(
                    "send the secret or the assertion that its token_endpoint_auth_method requires",
                ));
            }
            _ if has_secret => {}
            _ => return Err(refused("the client secret is wrong")),
        }
        Ok(AuthenticatedClient {
            id: client_id.to_owned(),
            document: has_document(client_id).then(|| Box::new(metadata)),
            has_signed: matches!(proof, ClientProof::Assertion(_)),
        })
    }

    /// The present document, which may have other keys; or the stored one while the site has none.
    async fn refreshed(&self, client_id: &str, stored: ClientMetadata) -> ClientMetadata {
        let Ok(mut present) = self.find(client_id).await else {
            return stored;
        };
        if present.jwks_uri.is_some() && present.jwks_uri == stored.jwks_uri {
            present.jwks = stored.jwks;
        }
        present
    }

    /// The metadata of a client, and whether this is its secret.
    async fn find_with_secret(
        &self,
        client_id: &str,
        secret: &str,
    ) -> Result<(ClientMetadata, bool), ClientError> {
        if has_document(client_id) {
            let url = document_url("client_id", client_id)?;
            let read =
                |json: &[u8]| ClientMetadata::parse_document(json, client_id).map_err(ClientError::from);
            return Ok((self.documents.read(&url, read).await?, false));
        }
        let client = self.access.grants().registered_client(client_id).await?;
        let client = client.ok_or(ClientError::Unknown)?;
        let has_secret = client.has_secret(secret);
        Ok((client.metadata, has_secret))
    }

    /// Leaves the keys that it has fetched in the metadata.
    async fn check_assertion(
        &self,
        metadata: &mut ClientMetadata,
        jwt: &str,
        client_id: &str,
        audiences: &[&str],
    ) -> Result<(), ClientError> {
        let kid = assertion::key_id(jwt)?;
        if let Some(url) = &metadata.jwks_uri {
            let read = |json: &[u8]| {
                let set = key_set(json)?;
                assertion::key_in(set.clone(), kid.as_deref())?;
                Ok(set)
            };
            match self.documents.read(url, read).await {
                Err(ClientError::Unreachable { .. }) if metadata.jwks.is_some() => {}
                set => metadata.jwks = Some(set?),
            }
        }
        // Only clients with private_key_jwt have keys.
        let set = metadata
            .jwks
            .clone()
            .ok_or_else(|| refused("its token_endpoint_auth_method is not private_key_jwt"))?;
        let key = assertion::key_in(set, kid.as_deref())?;
        assertion::check(jwt, &key, client_id, audiences)
    }
}

fn has_document(client_id: &str) -> bool {
    client_id.contains("://")
}

fn key_set(json: &[u8]) -> Result<JwkSet, ClientError> {
    serde_json::from_slice(json).map_err(|_| refused("the document at its jwks_uri is not a JWK set"))
}

fn refused(reason: impl Into<String>) -> ClientError {
    ClientError::Proof(reason.into())
}
