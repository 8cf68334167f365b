//! A server that uses the freedoms of the standards: introspection without the claims of the token (RFC 7662, section 2.2), groups in
//! the user info only, and `iss` in its responses (RFC 9207).

use super::*;

struct Standard {
    user_info: StatusCode,
    names_itself: bool,
}

impl Documented for Standard {
    fn issuer_path(&self) -> &'static str {
        ""
    }

    fn metadata(&self, origin: &str) -> Value {
        json!({
            "userinfo_endpoint": format!("{origin}/userinfo"), "introspection_endpoint": format!("{origin}/introspect"),
            "authorization_response_iss_parameter_supported": self.names_itself,
        })
    }

    fn id_token(&self, _scopes: &[&str]) -> Option<Value> {
        Some(json!({}))
    }

    fn access_token(&self, _server: &StandIn) -> String {
        "opaque".to_owned()
    }

    fn answer(&self, _server: &StandIn, request: &Asked<'_>) -> Option<(StatusCode, Value)> {
        Some(match request.path {
            "/userinfo" => (self.user_info, json!({ "sub": "u1", "groups": ["contractors"] })),
            _ => (
                StatusCode::OK,
                json!({ "active": true, "sub": "u1", "aud": CLUSTER }),
            ),
        })
    }
}

async fn start(user_info: StatusCode, names_itself: bool) -> (RunningStandIn, IssuerSettings) {
    let server = RunningStandIn::start(Standard {
        user_info,
        names_itself,
    })
    .await;
    let settings = server.settings(ProviderKind::Standard);
    (server, settings)
}

#[tokio::test]
async fn an_outage_of_the_user_info_does_not_drop_groups() {
    let (server, settings) = start(StatusCode::OK, false).await;
    assert_eq!(
        groups(&server.signed_in(&settings).await.unwrap()),
        ["contractors"]
    );
    let (server, mut settings) = start(StatusCode::SERVICE_UNAVAILABLE, false).await;
    assert_names(&server.refusal(&settings, |_| {}).await, &["503"]);
    settings.introspection = Introspection::Opaque;
    let refused = known_to(settings).await.authenticate("opaque", "/mcp").await;
    assert_eq!(refused.unwrap_err().code(), Code::IssuerUnreachable);
}

#[tokio::test]
async fn introspection_does_not_drop_the_groups_of_a_jwt() {
    let (server, mut settings) = start(StatusCode::UNAUTHORIZED, false).await;
    settings.introspection = Introspection::All;
    let issuers = known_to(settings).await;
    let token = |claims: Value| server.sign(claims, &server.issuer());
    let with_groups = token(json!({ "aud": CLUSTER, "groups": ["interns"] }));
    assert_eq!(
        groups(&issuers.authenticate(&with_groups, "/mcp").await.unwrap()),
        ["interns"]
    );
    let left_out = token(json!({ "aud": CLUSTER, "_claim_names": { "groups": "src1" } }));
    let refused = issuers.authenticate(&left_out, "/mcp").await.unwrap_err();
    assert_names(&refused.to_string(), &["left out the claim `groups`"]);
}

#[tokio::test]
async fn a_server_that_announces_iss_must_send_it() {
    let (server, settings) = start(StatusCode::OK, true).await;
    assert_names(&server.refusal(&settings, |_| {}).await, &["`iss`"]);
    let issuers = known_to(settings).await;
    let begun = issuers.begin_sign_in(None, false).await.unwrap();
    let back = ComingBack {
        issuer: Some(server.issuer()),
        ..server.visited(&begun.url)
    };
    issuers
        .complete_sign_in(begun.kept.expose_secret(), back)
        .await
        .unwrap();
}
