//! Protected resource metadata (RFC 9728), which names the authorization servers to clients: each MCP endpoint has its own, and
//! refusals link to it.

use axum::{Json, Router, extract::State, routing::get};
use http::{HeaderMap, HeaderValue, Uri};
use serde_json::{Value, json};
use troupe_protocol::{access::Role, error::Code};

use super::address::resources::{PARTS, mcp_address, part_of};
use super::{ApiError, ApiResult, EdgeState, rules::RouteAccess};
use troupe_config::OauthConfig;

/// The path of the metadata for the whole cluster; the metadata of endpoints is below it.
const PATH: &str = "/.well-known/oauth-protected-resource";
const PATH_OF_PART: &str = "/.well-known/oauth-protected-resource/{*part}";

pub fn routes() -> Router<EdgeState> {
    Router::new()
        .route(PATH, get(describe))
        .route(PATH_OF_PART, get(describe))
}

/// As [`part_of`], with `oauth.one_resource`, for authorization servers at which each resource must be registered by hand. All MCP
/// endpoints then are one resource, whose address begins theirs; clients accept that.
fn resource_of<'p>(path: &'p str, oauth: &OauthConfig) -> &'p str {
    match part_of(path) {
        "" => "",
        _ if oauth.one_resource => PARTS,
        part => part,
    }
}

async fn describe(State(state): State<EdgeState>, uri: Uri, headers: HeaderMap) -> ApiResult<Json<Value>> {
    let oauth = &state.config.oauth;
    let part = uri.path().strip_prefix(PATH).unwrap_or_default();
    if state.issues_tokens() && mcp_address(part) == Some(part) {
        let issuer = state.address.issuer_for(&headers);
        let resource = format!("{issuer}{part}");
        return Ok(Json(description(&resource, &[issuer])));
    }
    if state.issuers.is_empty() || part_of(part) != part {
        return Err(ApiError::not_found(uri.path()));
    }
    let resource = format!("{}{}", state.address.url(), resource_of(part, oauth));
    let mut description = description(&resource, &state.issuers.names());
    // An empty list would say that there are none to ask for (RFC 9728, section 3.2).
    let scopes = oauth.client_scopes();
    if !scopes.is_empty() {
        description["scopes_supported"] = json!(scopes);
    }
    Ok(Json(description))
}

fn description(resource: &str, issuers: &[String]) -> Value {
    json!({
        "resource": resource,
        "resource_name": "Troupe",
        "authorization_servers": issuers,
        "bearer_methods_supported": ["header"],
    })
}

/// The kind of credentials in the headers of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CredentialKind {
    Nothing,
    Key,
    Token,
}

/// The `WWW-Authenticate` header for a refused request (RFC 9728, section 5.1; RFC 6750, section 3); `None` if the node accepts
/// no tokens, or if a token would not help.
pub fn challenge(
    state: &EdgeState,
    headers: &HeaderMap,
    path: &str,
    access: RouteAccess,
    refusal: Code,
    presented: CredentialKind,
) -> Option<HeaderValue> {
    let oauth = &state.config.oauth;
    let address = &state.address;
    let protected = if state.issues_tokens() {
        mcp_address(path)
    } else {
        None
    };
    let Some(resource) = protected else {
        let has_token = presented == CredentialKind::Token;
        return challenge_at(address.public_url()?, oauth, path, access, refusal, has_token);
    };
    let error = match (refusal, presented) {
        (Code::Unauthenticated, CredentialKind::Nothing) => "",
        (Code::Unauthenticated, CredentialKind::Token) => ", error=\"invalid_token\"",
        // A client with a wrong key would keep sending that key after a sign-in.
        _ => return None,
    };
    let issuer = address.issuer_for(headers);
    let challenge = format!("Bearer resource_metadata=\"{issuer}{PATH}{resource}\"{error}");
    HeaderValue::try_from(challenge).ok()
}

fn challenge_at(
    public_url: &str,
    oauth: &OauthConfig,
    path: &str,
    access: RouteAccess,
    refusal: Code,
    has_token: bool,
) -> Option<HeaderValue> {
    oauth.servers().next()?;
    // Some authorization servers use `scp`.
    let mut servers = oauth.servers().map(|(_, server)| server);
    let by_scope = servers.find(|server| ["scope", "scp"].contains(&server.role_claim.as_str()));
    let (error, scopes) = match (refusal, by_scope) {
        (Code::Unauthenticated, _) => (has_token.then_some("invalid_token"), oauth.client_scopes()),
        (Code::Forbidden, Some(server)) if has_token => {
            let role = match access {
                RouteAccess::Role(role) | RouteAccess::Delegated(role, _) => role,
                RouteAccess::Open | RouteAccess::Registry | RouteAccess::Public => Role::User,
            };
            // One of the scopes is enough.
            (Some("insufficient_scope"), server.wanted_for(role).get(..1)?)
        }
        _ => return None,
    };
    let resource = resource_of(path, oauth);
    let mut challenge = format!("Bearer resource_metadata=\"{public_url}{PATH}{resource}\"");
    if let Some(error) = error {
        challenge.push_str(&format!(", error=\"{error}\""));
    }
    if !scopes.is_empty() {
        challenge.push_str(&format!(", scope=\"{}\"", scopes.join(" ")));
    }
    HeaderValue::try_from(challenge).ok()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn each_mcp_endpoint_is_a_resource() {
        for path in ["/mcp", "/mcp/servers/files", "/mcp/virtual/x"] {
            assert_eq!(part_of(path), path);
        }
        for (path, face) in [
            ("/mcp/sse", "/mcp"),
            ("/mcp/messages", "/mcp"),
            ("/mcp/servers/files/sse", "/mcp/servers/files"),
            ("/mcp/servers/sse", "/mcp/servers/sse"),
        ] {
            assert_eq!(part_of(path), face);
        }
        for path in ["", "/", "/mcpx", "/api/v1/servers", "/v1/models"] {
            assert_eq!(part_of(path), "");
        }
    }

    #[test]
    fn challenges_name_the_metadata_and_the_scopes() {
        let settings = "issuer = \"https://id.example\"\nscopes = [\"mcp\"]\n\
                        role_claim = \"scope\"\noperators = [\"operate\", \"run\"]";
        let oauth: OauthConfig = toml::from_str(settings).unwrap();
        let of = |path, access, refusal, has_token| {
            let challenge = challenge_at("https://troupe.example", &oauth, path, access, refusal, has_token);
            challenge.map(|challenge| challenge.to_str().unwrap().to_owned())
        };
        const WHERE: &str =
            "Bearer resource_metadata=\"https://troupe.example/.well-known/oauth-protected-resource";
        let none = Code::Unauthenticated;
        let too_little = Code::Forbidden;
        assert_eq!(
            of("/mcp/servers/x", RouteAccess::Open, none, false),
            Some(format!("{WHERE}/mcp/servers/x\", scope=\"mcp\""))
        );
        assert_eq!(
            of(
                "/api/v1/status",
                RouteAccess::Role(Role::Operator),
                too_little,
                true
            ),
            Some(format!(
                "{WHERE}\", error=\"insufficient_scope\", scope=\"operate\""
            ))
        );
        let by_key = of(
            "/api/v1/status",
            RouteAccess::Role(Role::Operator),
            too_little,
            false,
        );
        assert_eq!(by_key, None, "a key has no scopes");
    }

    #[test]
    fn all_endpoints_can_be_one_resource() {
        let oauth: OauthConfig =
            toml::from_str("issuer = \"https://id.example\"\none_resource = true").unwrap();
        for (path, resource) in [
            ("/mcp", "/mcp"),
            ("/mcp/servers/files", "/mcp"),
            ("/mcp/virtual/x", "/mcp"),
            ("/api/v1/servers", ""),
        ] {
            assert_eq!(resource_of(path, &oauth), resource);
        }
        let public_url = "https://troupe.example";
        let refusal = Code::Unauthenticated;
        let challenge = challenge_at(
            public_url,
            &oauth,
            "/mcp/servers/x",
            RouteAccess::Open,
            refusal,
            false,
        );
        let metadata = "https://troupe.example/.well-known/oauth-protected-resource/mcp";
        assert_eq!(
            challenge.unwrap().to_str().unwrap(),
            format!("Bearer resource_metadata=\"{metadata}\"")
        );
    }
}
