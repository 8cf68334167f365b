//! ID tokens: the authorization server's statement to Troupe about who has signed in (OpenID Connect Core 1.0, section 3.1.3.7).

use serde_json::Value;

use super::claims::{TokenClaims, audiences};
use super::{Issuer, TokenError};

impl Issuer {
    /// The claims of an ID token that was issued to this client for the sign-in with this nonce.
    pub(super) async fn claims_of_id_token(
        &self,
        token: &str,
        client_id: &str,
        nonce: &str,
    ) -> Result<TokenClaims, TokenError> {
        let verified = self.verified(token).await.map_err(about_id_token)?;
        check(&verified.claims, client_id, nonce)?;
        Ok(verified.claims)
    }
}

/// The same for a person who signs in, and has no access token to renew.
fn about_id_token(error: TokenError) -> TokenError {
    match error {
        TokenError::Invalid(reason) | TokenError::Mismatch(reason) => {
            TokenError::SignInMismatch(format!("ID token rejected: {reason}"))
        }
        other => other,
    }
}

fn check(claims: &TokenClaims, client_id: &str, nonce: &str) -> Result<(), TokenError> {
    let audiences = audiences(claims);
    let party = claims.get("azp").and_then(Value::as_str);
    let is_for_client = audiences.contains(&client_id) && party.is_none_or(|party| party == client_id);
    if !is_for_client {
        let other = party.filter(|party| *party != client_id);
        let client = other.map_or_else(|| audiences.join(", "), str::to_owned);
        return Err(TokenError::SignInMismatch(format!(
            "the ID token was issued to the client {client:?}, but oauth.client_id is {client_id:?}; correct \
             oauth.client_id"
        )));
    }
    if claims.get("nonce").and_then(Value::as_str) != Some(nonce) {
        let reason = "the ID token belongs to another sign-in".to_owned();
        return Err(TokenError::SignIn(reason));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    #[test]
    fn an_id_token_is_for_one_client_and_one_sign_in() {
        let checked = |claims: Value| check(claims.as_object().unwrap(), "troupe", "n1");
        assert_eq!(checked(json!({ "aud": "troupe", "nonce": "n1" })), Ok(()));
        let several = json!({ "aud": ["troupe", "x"], "azp": "troupe", "nonce": "n1" });
        assert_eq!(checked(several), Ok(()));
        for (claims, named) in [
            (
                json!({ "aud": "other", "nonce": "n1" }),
                "oauth.client_id is \"troupe\"",
            ),
            (
                json!({ "aud": ["troupe", "x"], "azp": "x", "nonce": "n1" }),
                "the client \"x\"",
            ),
            (json!({ "aud": "troupe", "nonce": "n2" }), "another sign-in"),
            (json!({ "aud": "troupe" }), "another sign-in"),
        ] {
            let error = checked(claims.clone()).unwrap_err().to_string();
            assert!(error.contains(named), "{claims}: {error}");
        }
    }
}
