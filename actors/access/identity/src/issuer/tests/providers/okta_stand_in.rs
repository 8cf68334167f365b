//! Okta (developer.okta.com/docs: "Authorization servers", "Customize tokens returned from Okta with a groups claim"): the org
//! authorization server puts groups into ID tokens only, and only with the scope `groups`; its access tokens are for Okta's own API and
//! are not for others to validate. A custom authorization server issues JWTs for an audience of its own, whose `sub` is the login instead of
//! the user's ID.

use super::*;

struct Okta {
    is_custom: bool,
}

impl Documented for Okta {
    fn issuer_path(&self) -> &'static str {
        if self.is_custom { "/oauth2/default" } else { "" }
    }

    fn id_token(&self, scopes: &[&str]) -> Option<Value> {
        let mut claims = json!({});
        if scopes.contains(&"profile") {
            claims["preferred_username"] = json!("ada@example.org");
        }
        if scopes.contains(&"groups") {
            claims["groups"] = json!(["Everyone", "Platform"]);
        }
        Some(claims)
    }

    fn access_token(&self, server: &StandIn) -> String {
        if self.is_custom {
            let claims = json!({
                "aud": "api://default", "sub": "ada@example.org", "groups": ["Everyone", "Platform"],
            });
            server.sign(claims, &server.issuer())
        } else {
            Signer::new("internal").sign(&json!({ "iss": server.origin, "aud": server.origin }))
        }
    }
}

fn settings(server: &RunningStandIn) -> IssuerSettings {
    let mut settings = server.settings(ProviderKind::Standard);
    settings.name_claim = "preferred_username".to_owned();
    settings.role_claim = "groups".to_owned();
    settings.users = texts(&["Everyone"]);
    settings.operators = texts(&["Platform"]);
    client(&mut settings).scopes = texts(&["openid", "profile", "groups"]);
    settings
}

#[tokio::test]
async fn people_sign_in_at_the_org_authorization_server() {
    let server = RunningStandIn::start(Okta { is_custom: false }).await;
    let settings = settings(&server);
    let ada = server.signed_in(&settings).await.unwrap();
    assert_eq!(
        (ada.name.as_str(), ada.role),
        ("oauth:ada@example.org", Role::Operator)
    );
    assert_eq!(groups(&ada), ["Everyone", "Platform"]);
    let scope = server.refusal(&settings, |settings| client(settings).scopes = texts(&["openid"]));
    assert_names(&scope.await, &["the claim `groups` is missing", "oauth.scopes"]);
}

#[tokio::test]
async fn clients_need_the_audience_of_the_custom_authorization_server() {
    let server = RunningStandIn::start(Okta { is_custom: true }).await;
    let mut settings = settings(&server);
    settings.name_claim = "sub".to_owned();
    client(&mut settings).scopes = texts(&["openid"]);
    let token = server.provider.access_token(&server);
    let refused = known_to(settings.clone())
        .await
        .authenticate(&token, "/mcp")
        .await;
    assert_names(
        &refused.unwrap_err().to_string(),
        &["api://default", CLUSTER, "oauth.audience"],
    );
    settings.audience = Some("api://default".to_owned());
    let client = known_to(settings.clone())
        .await
        .authenticate(&token, "/mcp")
        .await
        .unwrap();
    assert_eq!(
        (client.name.as_str(), client.role),
        ("oauth:ada@example.org", Role::Operator)
    );
    let ada = server.signed_in(&settings).await.unwrap();
    assert_eq!(client.identity(), ada.identity());
}
