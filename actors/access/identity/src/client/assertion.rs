//! The JWT with which a client authenticates (RFC 7523, section 3). Pure.
//!
//! `jti` is not recorded: an assertion achieves nothing without a code or a token, and their reuse is detected.

use jsonwebtoken::dangerous::insecure_decode_claims;
use jsonwebtoken::jwk::{Jwk, JwkSet};
use jsonwebtoken::{AlgorithmFamily, DecodingKey, Validation, decode, decode_header, get_current_timestamp};
use serde::Deserialize;

use super::{ClientError, refused};
use crate::signing_keys;

const LIFETIME_SECONDS_MAX: u64 = 3600;

#[derive(Deserialize)]
struct AssertionClaims {
    sub: String,
    /// Some libraries write fractions of seconds.
    exp: f64,
}

/// The client that an assertion names, whether or not that is true.
pub fn client_id_of_assertion(jwt: &str) -> Option<String> {
    let claims: AssertionClaims = insecure_decode_claims(jwt).ok()?;
    Some(claims.sub)
}

pub(super) fn key_id(jwt: &str) -> Result<Option<String>, ClientError> {
    Ok(decode_header(jwt).map_err(invalid)?.kid)
}

pub(super) fn key_in(set: JwkSet, kid: Option<&str>) -> Result<Jwk, ClientError> {
    let keys = signing_keys::of(set);
    let key = signing_keys::find(&keys, kid).cloned();
    key.ok_or_else(|| refused("the kid of the assertion names none of the client's keys"))
}

pub(super) fn check(jwt: &str, key: &Jwk, client_id: &str, audiences: &[&str]) -> Result<(), ClientError> {
    let key = DecodingKey::from_jwk(key).map_err(invalid)?;
    if key.family() == AlgorithmFamily::Hmac {
        return Err(refused(
            "the assertion is signed with a shared secret; use RS256 or ES256",
        ));
    }
    let mut validation = Validation::new_for_family(key.family());
    validation.set_required_spec_claims(&["exp", "iss", "sub", "aud"]);
    validation.set_issuer(&[client_id]);
    validation.sub = Some(client_id.to_owned());
    validation.set_audience(audiences);
    validation.validate_nbf = true;
    let claims: AssertionClaims = decode(jwt, &key, &validation).map_err(invalid)?.claims;
    let latest = get_current_timestamp() + LIFETIME_SECONDS_MAX + validation.leeway;
    if claims.exp > latest as f64 {
        return Err(refused(format!(
            "the assertion must expire within {LIFETIME_SECONDS_MAX} seconds"
        )));
    }
    Ok(())
}

fn invalid(error: jsonwebtoken::errors::Error) -> ClientError {
    refused(format!(
        "the assertion is invalid ({error}); it must be a signed JWT with the client ID as iss and sub, Troupe's issuer \
         as aud, and exp"
    ))
}
