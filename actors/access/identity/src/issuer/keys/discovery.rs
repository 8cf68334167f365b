//! Finds and reads the metadata and the keys of an authorization server.

use std::time::Duration;

use jsonwebtoken::jwk::{Jwk, JwkSet};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use troupe_outbound::http_client::{self, NotFetched};
use url::Url;

use super::Keys;
use crate::issuer::ProviderKind;
use crate::issuer::claims::is_same_issuer;
use crate::signing_keys;

const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);
const DOCUMENT_BYTES_MAX: usize = 256 * 1024;

/// Why a fetch failed.
pub struct DiscoveryFailure {
    pub reason: String,
    /// The pause that the server requested.
    pub requested: Option<Duration>,
}

impl From<String> for DiscoveryFailure {
    fn from(reason: String) -> Self {
        Self {
            reason,
            requested: None,
        }
    }
}

/// The metadata of an authorization server (RFC 8414, section 2; OpenID Connect Discovery 1.0, section 3).
#[derive(Deserialize)]
struct IssuerMetadata {
    issuer: String,
    jwks_uri: Option<Url>,
    authorization_endpoint: Option<Url>,
    token_endpoint: Option<Url>,
    userinfo_endpoint: Option<Url>,
    introspection_endpoint: Option<Url>,
    scopes_supported: Option<Vec<String>>,
    token_endpoint_auth_methods_supported: Option<Vec<String>>,
    authorization_response_iss_parameter_supported: Option<bool>,
    /// Required of servers with OpenID Connect, unknown to others.
    id_token_signing_alg_values_supported: Option<Vec<String>>,
}

impl IssuerMetadata {
    /// An address without encryption.
    fn open_address(&self) -> Option<&Url> {
        let addresses = [
            &self.authorization_endpoint,
            &self.token_endpoint,
            &self.userinfo_endpoint,
            &self.introspection_endpoint,
            &self.jwks_uri,
        ];
        addresses
            .into_iter()
            .flatten()
            .find(|url| url.scheme() != "https")
    }

    fn with_keys(self, keys: Vec<Jwk>) -> Keys {
        let methods = self.token_endpoint_auth_methods_supported;
        let is_basic = |method: &String| method == "client_secret_basic";
        Keys {
            keys,
            issuer: self.issuer,
            authorization_endpoint: self.authorization_endpoint,
            token_endpoint: self.token_endpoint,
            userinfo_endpoint: self.userinfo_endpoint,
            introspection_endpoint: self.introspection_endpoint,
            is_openid: self.id_token_signing_alg_values_supported.is_some(),
            scopes: self.scopes_supported.unwrap_or_default(),
            takes_basic: methods.is_none_or(|methods| methods.iter().any(is_basic)),
            names_itself: self.authorization_response_iss_parameter_supported == Some(true),
        }
    }
}

/// The endpoints of GitHub, which signs no tokens. They are the same at each GitHub server.
fn of_github(issuer: &Url) -> Keys {
    let at = |path: &str| {
        let mut url = issuer.clone();
        url.set_path(path);
        url
    };
    Keys {
        issuer: at("/login/oauth").into(),
        authorization_endpoint: Some(at("/login/oauth/authorize")),
        token_endpoint: Some(at("/login/oauth/access_token")),
        ..Keys::default()
    }
}

/// Fetches the metadata of the server, and the keys from the address in the metadata.
pub(super) async fn fetch(issuer: &str, provider: &ProviderKind) -> Result<Keys, DiscoveryFailure> {
    let address = Url::parse(issuer)
        .map_err(|error| format!("oauth.issuer is {issuer:?}, which is not a valid URL ({error})"))?;
    if matches!(provider, ProviderKind::GitHub { .. }) {
        return Ok(of_github(&address));
    }
    let mut why = Vec::new();
    let mut other_name = None;
    for metadata_address in metadata_addresses(&address) {
        match get::<IssuerMetadata>(&metadata_address).await {
            Ok(metadata) if is_same_issuer(&metadata.issuer, issuer) => {
                if address.scheme() == "https"
                    && let Some(open) = metadata.open_address()
                {
                    return Err(format!(
                        "the metadata of the authorization server contains the unencrypted URL {open}; \
                         configure the server to publish https:// URLs"
                    )
                    .into());
                }
                let set: JwkSet = match &metadata.jwks_uri {
                    Some(jwks_uri) => get(jwks_uri).await?,
                    None => JwkSet { keys: Vec::new() },
                };
                return Ok(metadata.with_keys(signing_keys::of(set)));
            }
            Ok(metadata) => {
                let named = metadata.issuer;
                let right = if named.contains('{') {
                    // Microsoft Entra answers so for addresses that are not of one tenant.
                    "the address of one tenant, with its ID".to_owned()
                } else {
                    format!("{named:?}")
                };
                other_name = Some(format!(
                    "oauth.issuer is {issuer:?}, but the server at this address reports the issuer {named:?}; \
                     set oauth.issuer to {right}"
                ));
            }
            Err(failure) if failure.requested.is_some() => return Err(failure),
            Err(failure) => why.push(failure.reason),
        }
    }
    Err(other_name
        .unwrap_or_else(|| {
            format!(
                "{}. Check oauth.issuer and the connection from this node to the authorization server",
                why.join("; ")
            )
        })
        .into())
}

async fn get<T: DeserializeOwned>(address: &Url) -> Result<T, DiscoveryFailure> {
    let fetched = http_client::fetch(address.clone(), RESPONSE_TIMEOUT, DOCUMENT_BYTES_MAX).await;
    let (body, _) = fetched.map_err(|error| match error {
        NotFetched::Unreachable(reason) => format!("the request to {address} failed ({reason})").into(),
        NotFetched::Status(_, requested) => DiscoveryFailure {
            reason: format!("the request to {address} failed ({error})"),
            requested,
        },
        NotFetched::TooLarge { .. } => {
            format!("the response from {address} exceeds {DOCUMENT_BYTES_MAX} bytes").into()
        }
    })?;
    serde_json::from_slice(&body)
        .map_err(|error| format!("the response from {address} is invalid ({error})").into())
}

/// Where an authorization server may describe itself. MCP's clients look there in another order (specification 2026-07-28,
/// authorization, authorization server metadata discovery); the documents of OpenID Connect come first here because only they name
/// the user info endpoint.
fn metadata_addresses(issuer: &Url) -> Vec<Url> {
    let path = issuer.path().trim_end_matches('/');
    let mut paths = vec![format!("{path}/.well-known/openid-configuration")];
    if !path.is_empty() {
        paths.push(format!("/.well-known/openid-configuration{path}"));
    }
    paths.push(format!("/.well-known/oauth-authorization-server{path}"));
    let at = |path: String| {
        let mut url = issuer.clone();
        url.set_path(&path);
        url
    };
    paths.into_iter().map(at).collect()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_server_may_describe_itself_in_two_or_three_places() {
        let addresses = |issuer: &str| {
            let addresses = metadata_addresses(&issuer.parse().unwrap());
            addresses.into_iter().map(String::from).collect::<Vec<_>>()
        };
        assert_eq!(
            addresses("https://id.example/"),
            [
                "https://id.example/.well-known/openid-configuration",
                "https://id.example/.well-known/oauth-authorization-server"
            ]
        );
        assert_eq!(
            addresses("https://id.example/realms/one"),
            [
                "https://id.example/realms/one/.well-known/openid-configuration",
                "https://id.example/.well-known/openid-configuration/realms/one",
                "https://id.example/.well-known/oauth-authorization-server/realms/one"
            ]
        );
    }
}
