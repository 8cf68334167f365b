//! The client ID metadata document of a node, for authorization servers that support such documents. Its URL, which
//! must be public and HTTPS, is the client ID (specification 2026-07-28, authorization, client id metadata
//! documents).

use serde_json::{Value, json};

use super::CLIENT_NAME;

/// The path of the document on every node.
pub const PATH: &str = "/api/v1/oauth/client";
/// The path of the redirect URI.
pub const CALLBACK_PATH: &str = "/api/v1/oauth/callback";

/// The URL of the document for this redirect URI; `None` if it is not HTTPS.
pub(super) fn address(redirect_uri: &str) -> Option<String> {
    let origin = redirect_uri.strip_suffix(CALLBACK_PATH)?;
    origin.starts_with("https://").then(|| format!("{origin}{PATH}"))
}

/// The document for this host, with the port if it is not the default one.
pub fn of(host: &str) -> Value {
    let origin = format!("https://{host}");
    json!({
        "client_id": format!("{origin}{PATH}"),
        "client_name": CLIENT_NAME,
        "redirect_uris": [format!("{origin}{CALLBACK_PATH}")],
        "grant_types": ["authorization_code", "refresh_token"],
        "response_types": ["code"],
        "token_endpoint_auth_method": "none",
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_describes_itself_at_the_address_that_it_names() {
        let document = of("troupe.example:8443");
        let redirect_uri = document["redirect_uris"][0].as_str().unwrap_or_default();
        assert_eq!(address(redirect_uri).as_deref(), document["client_id"].as_str());
        assert_eq!(address("http://127.0.0.1:7500/api/v1/oauth/callback"), None);
    }
}
