//! Client credentials: a secret, or a signature with a private key (RFC 7523, section 2.2).

use rcgen::{KeyPair, PKCS_ECDSA_P256_SHA256, PKCS_ECDSA_P384_SHA384, PKCS_RSA_SHA256};
use rmcp::transport::auth::{AuthError, ClientCredentialsConfig, JwtSigningAlgorithm, OAuthClientConfig};

/// The beginning of a private key in place of a secret: PKCS #8 in PEM format.
const KEY_BEGINS: &str = "-----BEGIN PRIVATE KEY-----";

/// The configuration of the token request for this server.
///
/// # Errors
/// When the client's key cannot be used.
pub(super) fn config_of(
    client: &OAuthClientConfig,
    server_url: &str,
) -> Result<ClientCredentialsConfig, AuthError> {
    let client_id = client.client_id.clone();
    let scopes = client.scopes.clone();
    let resource = Some(server_url.to_owned());
    let secret = client.client_secret.clone().unwrap_or_default();
    if !secret.trim_start().starts_with(KEY_BEGINS) {
        return Ok(ClientCredentialsConfig::ClientSecret {
            client_id,
            client_secret: secret,
            scopes,
            resource,
        });
    }
    Ok(ClientCredentialsConfig::PrivateKeyJwt {
        client_id,
        signing_algorithm: algorithm_of(&secret).map_err(AuthError::ClientCredentialsError)?,
        signing_key: secret.trim().into(),
        token_endpoint_audience: None,
        scopes,
        resource,
    })
}

/// The signature algorithm of a key.
fn algorithm_of(pem: &str) -> Result<JwtSigningAlgorithm, String> {
    let key = KeyPair::from_pem(pem.trim()).map_err(|error| {
        format!("the OAuth client's private key is invalid ({error}); use a PKCS #8 key in PEM format")
    })?;
    let known = [
        (&PKCS_ECDSA_P256_SHA256, JwtSigningAlgorithm::ES256),
        (&PKCS_ECDSA_P384_SHA384, JwtSigningAlgorithm::ES384),
        (&PKCS_RSA_SHA256, JwtSigningAlgorithm::RS256),
    ];
    let found = known.into_iter().find(|(kind, _)| key.algorithm() == *kind);
    found.map(|(_, algorithm)| algorithm).ok_or_else(|| {
        "the OAuth client's private key has an unsupported type; use a P-256, P-384 or RSA key".to_owned()
    })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rcgen::PKCS_ED25519;

    use super::*;

    fn client(secret: &str) -> OAuthClientConfig {
        OAuthClientConfig::new("troupe", "")
            .with_scopes(vec!["mcp:read".to_owned()])
            .with_client_secret(secret)
    }

    #[test]
    fn a_private_key_signs_and_anything_else_is_a_secret() {
        let server = "https://server.example/mcp";
        for (kind, name) in [
            (&PKCS_ECDSA_P256_SHA256, "ES256"),
            (&PKCS_ECDSA_P384_SHA384, "ES384"),
        ] {
            let key = KeyPair::generate_for(kind).unwrap().serialize_pem();
            let config = config_of(&client(&format!("\n{key}")), server).unwrap();
            let ClientCredentialsConfig::PrivateKeyJwt {
                signing_algorithm,
                scopes,
                resource,
                ..
            } = config
            else {
                panic!("{config:?}");
            };
            assert_eq!(format!("{signing_algorithm:?}"), name);
            assert_eq!(
                (scopes, resource.as_deref()),
                (vec!["mcp:read".to_owned()], Some(server))
            );
        }
        let config = config_of(&client("a secret"), server).unwrap();
        assert!(matches!(config, ClientCredentialsConfig::ClientSecret { .. }));
    }

    #[test]
    fn a_key_that_cannot_be_used_is_refused() {
        let broken = "-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----";
        let unknown = KeyPair::generate_for(&PKCS_ED25519).unwrap().serialize_pem();
        for (key, reason) in [
            (broken, "use a PKCS #8 key in PEM format"),
            (&unknown, "use a P-256, P-384 or RSA key"),
        ] {
            let refused = config_of(&client(key), "https://server.example/mcp").unwrap_err();
            assert!(refused.to_string().contains(reason), "{refused}");
        }
    }
}
