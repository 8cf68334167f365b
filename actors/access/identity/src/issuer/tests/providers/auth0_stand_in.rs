//! Auth0 (auth0.com/docs: "Access Tokens", "Create Custom Claims", "Application Settings"): the issuer ends with a slash; claims of one's
//! own have a URL as their name; without an audience, access tokens are opaque; a new application sends its secret in the form.

use super::*;

struct Auth0;

const ROLES: &str = "https://example.org/roles";

impl Documented for Auth0 {
    fn issuer_path(&self) -> &'static str {
        "/"
    }

    fn takes_basic(&self) -> bool {
        false
    }

    fn id_token(&self, _scopes: &[&str]) -> Option<Value> {
        Some(json!({ "email": "ada@example.org", ROLES: ["admin"] }))
    }

    /// An encrypted token, which only Auth0 can read.
    fn access_token(&self, _server: &StandIn) -> String {
        "eyJhbGciOiJkaXIifQ..a.b.c".to_owned()
    }
}

fn settings(server: &RunningStandIn) -> IssuerSettings {
    let mut settings = server.settings(ProviderKind::Standard);
    settings.name_claim = "email".to_owned();
    settings.role_claim = ROLES.to_owned();
    settings.admins = texts(&["admin"]);
    settings
}

#[tokio::test]
async fn people_sign_in_whether_or_not_the_issuer_ends_with_a_slash() {
    let server = RunningStandIn::start(Auth0).await;
    let with_slash = settings(&server);
    let mut without_slash = with_slash.clone();
    without_slash.issuer.truncate(without_slash.issuer.len() - 1);
    let ada = server.signed_in(&with_slash).await.unwrap();
    assert_eq!(
        (ada.name.as_str(), ada.role),
        ("oauth:ada@example.org", Role::Admin)
    );
    let same = server.signed_in(&without_slash).await.unwrap();
    assert_eq!(same.identity(), ada.identity());
    let issuers = known_to(without_slash).await;
    let one_endpoint = format!("{CLUSTER}/mcp");
    let token = server.sign(
        json!({ "aud": one_endpoint, "email": "ada@example.org" }),
        &server.issuer(),
    );
    let client = issuers.authenticate(&token, "/mcp/servers/files").await.unwrap();
    assert_eq!(client.identity(), ada.identity());
    assert_eq!(issuers.names(), [server.issuer()], "clients compare it exactly");
}

#[tokio::test]
async fn wrong_settings_are_named() {
    let server = RunningStandIn::start(Auth0).await;
    let settings = settings(&server);
    let role = server.refusal(&settings, |settings| {
        settings.role_claim = "roles".to_owned();
        settings.users = texts(&["user"]);
    });
    assert_names(&role.await, &["the claim `roles` is missing", "oauth.role_claim"]);
    let opaque = server.provider.access_token(&server);
    let refused = known_to(settings)
        .await
        .authenticate(&opaque, "/mcp")
        .await
        .unwrap_err();
    assert_names(&refused.to_string(), &["JWT", "oauth.introspection"]);
    // "JSON Web Token Signature Algorithm" of an application can be HS256.
    let mut header = Header::new(Algorithm::HS256);
    header.kid = Some("one".to_owned());
    let claims = json!({ "iss": server.issuer(), "aud": CLIENT });
    let shared = encode(
        &header,
        &claims,
        &EncodingKey::from_secret(SECRET.as_bytes()).unwrap(),
    )
    .unwrap();
    let refused = known_to(self::settings(&server))
        .await
        .authenticate(&shared, "/mcp")
        .await;
    assert_names(&refused.unwrap_err().to_string(), &["HS256", "RS256"]);
}
