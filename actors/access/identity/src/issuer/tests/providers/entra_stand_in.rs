//! Microsoft Entra ID (learn.microsoft.com/entra/identity-platform: "ID token claims reference", "Access token claims reference",
//! "Configure group claims"): `oid` and names need the scope `profile`; APIs get tokens of version 1 unless the manifest says otherwise,
//! and these have `upn` or `unique_name` in place of `preferred_username`;
//! above 200 groups, a token names where the groups are instead; a `resource` that is not registered is refused, and so is a web
//! application that requests a token for its own API.

use super::*;

const APP: &str = "5f2c7a1e-0000-4000-8000-000000000001";

struct Entra {
    has_many_groups: bool,
}

impl Documented for Entra {
    fn issuer_path(&self) -> &'static str {
        "/tenant/v2.0"
    }

    fn refuses(&self, request: &Fields) -> Option<&'static str> {
        if request.contains_key("resource") {
            return Some("AADSTS9010010: the resource does not match the requested scopes");
        }
        let is_for_itself = request["scope"].contains("://");
        is_for_itself.then_some("AADSTS90009: the app requests a token for itself")
    }

    fn id_token(&self, scopes: &[&str]) -> Option<Value> {
        let mut claims = json!({ "ver": "2.0", "tid": "tenant", "roles": ["Troupe.Admin"] });
        if scopes.contains(&"profile") {
            claims["oid"] = json!("o1");
            claims["preferred_username"] = json!("ada@example.org");
        }
        if self.has_many_groups {
            claims["_claim_names"] = json!({ "groups": "src1" });
        } else {
            claims["groups"] = json!(["g-sales"]);
        }
        Some(claims)
    }

    /// The domain of a tenant leads to the tenant, too, whose issuer always has the ID.
    fn answer(&self, server: &StandIn, request: &Asked<'_>) -> Option<(StatusCode, Value)> {
        let is_metadata = request.path.ends_with("/v2.0/.well-known/openid-configuration");
        is_metadata.then(|| (StatusCode::OK, json!({ "issuer": server.issuer() })))
    }

    /// One for Microsoft Graph, which is not for others to read.
    fn access_token(&self, _server: &StandIn) -> String {
        Signer::new("graph").sign(&json!({ "aud": "00000003-0000-0000-c000-000000000000" }))
    }
}

fn settings(server: &RunningStandIn) -> IssuerSettings {
    let issuer_v1 = format!("{}/sts/tenant/", server.origin);
    let mut settings = server.settings(ProviderKind::Entra { issuer_v1 });
    settings.audience = Some(APP.to_owned());
    client(&mut settings).scopes = texts(&["https://troupe.example/mcp/access"]);
    settings.subject_claim = "oid".to_owned();
    settings.name_claim = "preferred_username".to_owned();
    settings.admins = texts(&["Troupe.Admin"]);
    settings
}

#[tokio::test]
async fn people_and_clients_with_tokens_of_both_versions_are_one_account() {
    let server = RunningStandIn::start(Entra {
        has_many_groups: false,
    })
    .await;
    let settings = settings(&server);
    let ada = server.signed_in(&settings).await.unwrap();
    assert_eq!(
        (ada.name.as_str(), ada.role),
        ("oauth:ada@example.org", Role::Admin)
    );
    assert_eq!(groups(&ada), ["g-sales"]);
    let common = json!({ "oid": "o1", "scp": "mcp" });
    let with = |[client, name]: [&str; 2], audience: String, issuer: &str| {
        let mut claims = common.clone();
        claims["aud"] = json!(audience);
        claims[client] = json!("client");
        claims[name] = json!("ada@example.org");
        server.sign(claims, issuer)
    };
    let v2 = ["azp", "preferred_username"];
    let issuers = known_to(settings).await;
    let v1_issuer = format!("{}/sts/tenant/", server.origin);
    for token in [
        with(v2, APP.to_owned(), &server.issuer()),
        with(["appid", "upn"], format!("api://{APP}"), &v1_issuer),
        with(["appid", "unique_name"], format!("api://{APP}"), &v1_issuer),
    ] {
        let client = issuers.authenticate(&token, "/mcp").await.unwrap();
        assert_eq!((client.identity(), &client.name), (ada.identity(), &ada.name));
    }
    let foreign = with(v2, APP.to_owned(), "https://sts.windows.net/other/");
    let refused = issuers
        .authenticate(&foreign, "/mcp")
        .await
        .unwrap_err()
        .to_string();
    assert_names(
        &refused,
        &["https://sts.windows.net/other/", &server.issuer(), "oauth.issuer"],
    );
    let other_api = with(v2, "api://other".to_owned(), &server.issuer());
    let refused = issuers
        .authenticate(&other_api, "/mcp")
        .await
        .unwrap_err()
        .to_string();
    assert_names(&refused, &["api://other", APP, "oauth.audience"]);
}

#[tokio::test]
async fn wrong_settings_are_named() {
    let server = RunningStandIn::start(Entra {
        has_many_groups: false,
    })
    .await;
    let settings = settings(&server);
    let secret = server.refusal(&settings, |settings| client(settings).secret = Some("old".into()));
    assert_names(&secret.await, &["oauth.client_id", "oauth.client_secret_file"]);
    let roles = server.refusal(&settings, |settings| {
        settings.admins.clear();
        settings.users = texts(&["Troupe.User"]);
    });
    assert_names(&roles.await, &["Troupe.Admin", "Troupe.User", "oauth.users"]);
    // A domain in place of the tenant's ID.
    let issuer = server.refusal(&settings, |settings| {
        settings.issuer = settings.issuer.replace("/tenant/", "/example.org/");
    });
    assert_names(
        &issuer.await,
        &["/example.org/v2.0", &server.issuer(), "set oauth.issuer"],
    );
}

#[tokio::test]
async fn an_account_with_too_many_groups_is_refused_with_what_to_do() {
    let server = RunningStandIn::start(Entra {
        has_many_groups: true,
    })
    .await;
    let settings = settings(&server);
    let refused = server.refusal(&settings, |_| {}).await;
    assert_names(
        &refused,
        &["Groups assigned to the application", "oauth.group_claim = \"\""],
    );
    let mut without_groups = settings;
    without_groups.group_claim.clear();
    let ada = server.signed_in(&without_groups).await.unwrap();
    assert_eq!(ada.role, Role::Admin);
}
