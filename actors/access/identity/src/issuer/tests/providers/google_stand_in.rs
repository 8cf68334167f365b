//! Google (developers.google.com/identity/openid-connect: "OpenID Connect API Reference"; google-auth-library: `getTokenInfo`): `hd` is
//! the domain of a Google Workspace; access tokens are opaque, and `tokeninfo` names the client that they were issued to; `prompt` is
//! `none`, `consent` or `select_account`. `resource` is not documented, so the stand-in refuses it.

use super::*;
use troupe_runtime::clock;

struct Google;

const TOKEN: &str = "ya29.token-of-ada";

impl Documented for Google {
    fn issuer_path(&self) -> &'static str {
        ""
    }

    fn metadata(&self, origin: &str) -> Value {
        json!({ "userinfo_endpoint": format!("{origin}/userinfo") })
    }

    fn refuses(&self, request: &Fields) -> Option<&'static str> {
        let has = |name: &str| request.contains_key(name);
        let prompt = request.get("prompt").map(String::as_str);
        (has("resource") || has("audience") || prompt == Some("login")).then_some("invalid_request")
    }

    fn id_token(&self, scopes: &[&str]) -> Option<Value> {
        let mut claims = json!({ "azp": CLIENT });
        if scopes.contains(&"email") {
            claims["email"] = json!("ada@example.org");
            claims["hd"] = json!("example.org");
        }
        Some(claims)
    }

    fn access_token(&self, _server: &StandIn) -> String {
        TOKEN.to_owned()
    }

    fn answer(&self, server: &StandIn, request: &Asked<'_>) -> Option<(StatusCode, Value)> {
        if !request.authorization.starts_with("ya29.") || server.is_revoked(request.authorization) {
            return Some((StatusCode::BAD_REQUEST, json!({ "error": "invalid_token" })));
        }
        let client = match request.authorization {
            TOKEN => "mcp-client",
            _ => "client-of-others",
        };
        let exp = (clock::now().unix_ms() / 1_000 + 3_600).to_string();
        match request.path {
            "/tokeninfo" => Some((
                StatusCode::OK,
                json!({ "aud": client, "azp": client, "sub": "u1", "exp": exp }),
            )),
            "/userinfo" => Some((
                StatusCode::OK,
                json!({ "sub": "u1", "email": "ada@example.org", "hd": "example.org" }),
            )),
            _ => None,
        }
    }
}

fn settings(server: &RunningStandIn) -> IssuerSettings {
    let token_info = format!("{}/tokeninfo", server.origin).parse().unwrap();
    let mut settings = server.settings(ProviderKind::Google { token_info });
    settings.name_claim = "email".to_owned();
    settings.role_claim = "hd".to_owned();
    settings.users = texts(&["example.org"]);
    settings.mcp_client_ids = texts(&["mcp-client"]);
    settings
}

#[tokio::test]
async fn people_and_clients_with_opaque_tokens_are_one_account() {
    let server = RunningStandIn::start(Google).await;
    let settings = settings(&server);
    let ada = server.signed_in(&settings).await.unwrap();
    assert_eq!(
        (ada.name.as_str(), ada.role),
        ("oauth:ada@example.org", Role::User)
    );
    let issuers = known_to(settings).await;
    assert!(
        issuers
            .begin_sign_in(None, true)
            .await
            .unwrap()
            .url
            .as_str()
            .contains("select_account")
    );
    let client = issuers.authenticate(TOKEN, "/mcp").await.unwrap();
    assert_eq!(client.identity(), ada.identity());
    server.revoke(TOKEN);
    let refused = issuers.authenticate(TOKEN, "/mcp").await.unwrap_err();
    assert_eq!(refused.code(), Code::Unauthenticated, "{refused}");
    let refused = issuers
        .authenticate("ya29.other", "/mcp")
        .await
        .unwrap_err()
        .to_string();
    assert_names(&refused, &["client-of-others", "oauth.mcp_client_ids"]);
}

#[tokio::test]
async fn wrong_settings_are_named() {
    let server = RunningStandIn::start(Google).await;
    let settings = settings(&server);
    let domain = server.refusal(&settings, |settings| settings.users = texts(&["example.com"]));
    assert_names(
        &domain.await,
        &["the claim `hd`", "example.org", "example.com", "oauth.users"],
    );
    let secret = server.refusal(&settings, |settings| client(settings).secret = None);
    assert_names(&secret.await, &["oauth.client_secret_file"]);
}
