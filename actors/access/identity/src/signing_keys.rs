//! The public keys with which others sign JWTs (RFC 7517). Pure.

use jsonwebtoken::jwk::{Jwk, JwkSet, PublicKeyUse};

/// The keys of a set that are not meant for encryption.
pub fn of(set: JwkSet) -> Vec<Jwk> {
    let signs = |key: &Jwk| !matches!(key.common.public_key_use, Some(PublicKeyUse::Encryption));
    set.keys.into_iter().filter(signs).collect()
}

/// The key of this id; where a token names none, the only one that there is.
pub fn find<'a>(keys: &'a [Jwk], kid: Option<&str>) -> Option<&'a Jwk> {
    match kid {
        Some(kid) => keys.iter().find(|key| key.common.key_id.as_deref() == Some(kid)),
        None => {
            if keys.len() == 1 {
                keys.first()
            } else {
                None
            }
        }
    }
}
