//! Keycloak (keycloak.org/docs: "Server Administration", protocol mappers of the client scopes `roles` and `profile`; "Integrating with
//! Model Context Protocol"): realm roles are in access tokens alone; their audience is `account` until a mapper adds another one;
//! confidential clients can introspect tokens.

use super::*;

struct Keycloak {
    audience: &'static str,
}

impl Documented for Keycloak {
    fn issuer_path(&self) -> &'static str {
        "/realms/acme"
    }

    fn metadata(&self, origin: &str) -> Value {
        json!({
            "userinfo_endpoint": format!("{origin}/userinfo"),
            "introspection_endpoint": format!("{origin}/introspect"),
        })
    }

    fn id_token(&self, _scopes: &[&str]) -> Option<Value> {
        Some(json!({ "typ": "ID", "azp": CLIENT, "preferred_username": "ada" }))
    }

    fn access_token(&self, server: &StandIn) -> String {
        let roles = json!({ "roles": ["troupe-operator"] });
        let claims = json!({
            "typ": "Bearer", "azp": CLIENT, "aud": [self.audience, "account"], "preferred_username": "ada",
            "realm_access": roles,
        });
        server.sign(claims, &server.issuer())
    }

    fn answer(&self, server: &StandIn, request: &Asked<'_>) -> Option<(StatusCode, Value)> {
        match request.path {
            "/introspect" if !request.is_by_client() => {
                Some((StatusCode::UNAUTHORIZED, json!({ "error": "invalid_request" })))
            }
            "/introspect" => {
                let token = &request.fields["token"];
                let mut claims: Value = insecure_decode_claims(token).unwrap();
                claims["active"] = json!(!server.is_revoked(token));
                Some((StatusCode::OK, claims))
            }
            "/userinfo" => Some((StatusCode::OK, json!({ "sub": "u1", "groups": ["/sales"] }))),
            _ => None,
        }
    }
}

fn settings(server: &RunningStandIn) -> IssuerSettings {
    let mut settings = server.settings(ProviderKind::Standard);
    settings.audience = Some("troupe".to_owned());
    settings.name_claim = "preferred_username".to_owned();
    settings.role_claim = "realm_access.roles".to_owned();
    settings.operators = texts(&["troupe-operator"]);
    settings
}

#[tokio::test]
async fn roles_come_from_the_access_token_and_groups_from_the_user_info() {
    let server = RunningStandIn::start(Keycloak { audience: "troupe" }).await;
    let ada = server.signed_in(&settings(&server)).await.unwrap();
    assert_eq!((ada.name.as_str(), ada.role), ("oauth:ada", Role::Operator));
    assert_eq!(groups(&ada), ["/sales"]);
}

#[tokio::test]
async fn a_revoked_token_ends_with_introspection() {
    let server = RunningStandIn::start(Keycloak { audience: "troupe" }).await;
    let mut settings = settings(&server);
    settings.group_claim.clear();
    settings.introspection = Introspection::All;
    let token = server.provider.access_token(&server);
    let asks_each_time = known_to(settings.clone()).await;
    settings.introspection_age = Duration::from_secs(600);
    let remembers = known_to(settings.clone()).await;
    for issuers in [&asks_each_time, &remembers] {
        let ada = issuers.authenticate(&token, "/mcp").await.unwrap();
        assert_eq!(ada.role, Role::Operator);
    }
    server.revoke(&token);
    let asked = server.questions.load(Ordering::Relaxed);
    remembers.authenticate(&token, "/mcp").await.unwrap();
    assert_eq!(
        server.questions.load(Ordering::Relaxed),
        asked,
        "the answer is still used"
    );
    for _ in 0..3 {
        let refused = asks_each_time.authenticate(&token, "/mcp").await.unwrap_err();
        assert_names(&refused.to_string(), &["revoked"]);
    }
    assert_eq!(
        server.questions.load(Ordering::Relaxed),
        asked + 1,
        "refusals are remembered"
    );

    client(&mut settings).secret = Some("old".into());
    let refused = known_to(settings)
        .await
        .authenticate(&token, "/mcp")
        .await
        .unwrap_err();
    assert_eq!(refused.code(), Code::IssuerUnreachable, "{refused}");
    assert_names(&refused.to_string(), &["oauth.client_secret_file"]);
}

#[tokio::test]
async fn a_missing_audience_mapper_is_named() {
    let server = RunningStandIn::start(Keycloak { audience: "account" }).await;
    let settings = settings(&server);
    let token = server.provider.access_token(&server);
    let refused = known_to(settings.clone())
        .await
        .authenticate(&token, "/mcp")
        .await
        .unwrap_err();
    assert_names(
        &refused.to_string(),
        &["\"account\"", "\"troupe\"", "oauth.audience"],
    );
    // The roles are in a token that is not for Troupe.
    let roles = server
        .refusal(&settings, |settings| settings.users = texts(&["troupe-user"]))
        .await;
    assert_names(&roles, &["the claim `realm_access.roles` is missing"]);
}
