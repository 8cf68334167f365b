//! Further parameters of the authorization request.

use std::collections::BTreeMap;

use troupe_protocol::text::shortened;
use troupe_protocol::upstream::{LoginGrant, ServerLogin};
use url::Url;

use super::LoginError;

const PARAMETERS_MAX: usize = 16;
const NAME_BYTES_MAX: usize = 64;
const VALUE_BYTES_MAX: usize = 1_024;
/// The parameters that Troupe sets, and those that would override them or change the redirect (RFC 9101).
const RESERVED: [&str; 12] = [
    "client_id",
    "client_secret",
    "code_challenge",
    "code_challenge_method",
    "redirect_uri",
    "request",
    "request_uri",
    "resource",
    "response_mode",
    "response_type",
    "scope",
    "state",
];
/// The parameters that name the person who logs in (OpenID Connect Core, section 3.1.2.1).
pub(super) const PERSONAL: [&str; 2] = ["id_token_hint", "login_hint"];
const GOOGLE_HOST: &str = "accounts.google.com";
/// Google issues a refresh token only for offline access, and at a repeated login only after a new consent.
const FOR_GOOGLE: [(&str, &str); 2] = [("access_type", "offline"), ("prompt", "consent")];

/// Checks the parameters of a request.
pub(super) fn check(request: &ServerLogin) -> Result<(), LoginError> {
    let wrong = |detail: String| Err(LoginError::Parameters(detail));
    let count = request.parameters.len();
    if count > 0 && request.grant == LoginGrant::ClientCredentials {
        return wrong("can be set only for a login with a browser".to_owned());
    }
    if count > PARAMETERS_MAX {
        return wrong(format!("has {count} entries; the limit is {PARAMETERS_MAX}"));
    }
    for (name, value) in &request.parameters {
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
        if name.is_empty() || name.len() > NAME_BYTES_MAX || !name.chars().all(is_allowed) {
            return wrong(format!(
                "has the name {:?}; use 1 to {NAME_BYTES_MAX} letters, digits, `-`, `_` and `.`",
                shortened(name, NAME_BYTES_MAX)
            ));
        }
        if RESERVED.contains(&name.to_ascii_lowercase().as_str()) {
            return wrong(format!(
                "cannot set `{name}`, which belongs to OAuth itself; remove it"
            ));
        }
        if value.len() > VALUE_BYTES_MAX {
            return wrong(format!(
                "has {} bytes in `{name}`; the limit is {VALUE_BYTES_MAX}",
                value.len()
            ));
        }
    }
    Ok(())
}

/// The login URL with these parameters, and with those that its authorization server requires.
pub(super) fn added_to(login_url: String, parameters: &BTreeMap<String, String>) -> String {
    let Ok(mut url) = Url::parse(&login_url) else {
        return login_url;
    };
    let mut added = parameters.clone();
    if url.host_str() == Some(GOOGLE_HOST) {
        for (name, value) in FOR_GOOGLE {
            added.entry(name.to_owned()).or_insert_with(|| value.to_owned());
        }
    }
    // The authorization endpoint may have a query of its own, and a parameter must not appear twice.
    let mut pairs: Vec<(String, String)> = url.query_pairs().into_owned().collect();
    pairs.retain(|(name, _)| !added.contains_key(name));
    url.query_pairs_mut()
        .clear()
        .extend_pairs(pairs)
        .extend_pairs(added);
    url.into()
}
