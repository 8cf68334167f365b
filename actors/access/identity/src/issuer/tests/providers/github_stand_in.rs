//! GitHub (docs.github.com: "Authorizing OAuth apps", REST API "Check a token", "List organizations for the authenticated user", "List
//! teams for the authenticated user"): OAuth without ID tokens; an app can check the tokens issued to it; errors of the token endpoint
//! have the status of a success; lists of organisations need the scope `read:org`.

use super::*;

struct GitHub {
    may_read_organisations: bool,
    /// Teams before the team `platform`.
    other_teams: usize,
}

const TOKEN: &str = "gho_token";

impl Documented for GitHub {
    fn issuer_path(&self) -> &'static str {
        "/login/oauth"
    }

    fn id_token(&self, _scopes: &[&str]) -> Option<Value> {
        None
    }

    fn access_token(&self, _server: &StandIn) -> String {
        TOKEN.to_owned()
    }

    fn answer(&self, server: &StandIn, request: &Asked<'_>) -> Option<(StatusCode, Value)> {
        let may_list = |list: Value| {
            if self.may_read_organisations {
                Some((StatusCode::OK, list))
            } else {
                Some((
                    StatusCode::FORBIDDEN,
                    json!({ "message": "You need at least read:org scope" }),
                ))
            }
        };
        match request.path {
            "/login/oauth/access_token" => match server.exchanged(request) {
                (StatusCode::OK, tokens) => Some((StatusCode::OK, tokens)),
                _ => Some((StatusCode::OK, json!({ "error": "incorrect_client_credentials" }))),
            },
            "/api/v3/applications/troupe-client/token" if request.is_by_client() => {
                let token = &request.fields["access_token"];
                let is_good = token == TOKEN && !server.is_revoked(token);
                is_good.then(|| (StatusCode::OK, json!({ "user": { "login": "ada" } })))
            }
            _ if request.authorization != TOKEN => {
                Some((StatusCode::UNAUTHORIZED, json!({ "message": "Bad credentials" })))
            }
            "/api/v3/user" => Some((StatusCode::OK, json!({ "id": 7, "login": "ada", "email": null }))),
            "/api/v3/user/orgs" => may_list(json!([{ "login": "acme" }])),
            "/api/v3/user/teams" => {
                let page: usize = request.query.strip_prefix("per_page=100&page=")?.parse().ok()?;
                let names = (0..self.other_teams).map(|number| format!("t{number}"));
                let names = names
                    .chain(["platform".to_owned()])
                    .skip((page - 1) * 100)
                    .take(100);
                may_list(
                    names
                        .map(|name| json!({ "slug": name, "organization": { "login": "acme" } }))
                        .collect(),
                )
            }
            _ => None,
        }
    }
}

fn settings(server: &RunningStandIn) -> IssuerSettings {
    let mut settings = server.settings(ProviderKind::github_server(&server.issuer().parse().unwrap()));
    settings.name_claim = "login".to_owned();
    settings.role_claim = "groups".to_owned();
    settings.users = texts(&["acme"]);
    settings.admins = texts(&["acme/platform"]);
    settings
}

#[tokio::test]
async fn members_of_the_organisation_sign_in_and_their_clients_have_tokens() {
    let server = RunningStandIn::start(GitHub {
        may_read_organisations: true,
        other_teams: 0,
    })
    .await;
    let settings = settings(&server);
    let ada = server.signed_in(&settings).await.unwrap();
    assert_eq!((ada.name.as_str(), ada.role), ("oauth:ada", Role::Admin));
    assert_eq!(groups(&ada), ["acme", "acme/platform"]);
    let issuers = known_to(settings).await;
    let client = issuers.authenticate(TOKEN, "/mcp").await.unwrap();
    assert_eq!(client.identity(), ada.identity());
    server.revoke(TOKEN);
    for token in [TOKEN, "gho_of_another_app"] {
        let refused = issuers.authenticate(token, "/mcp").await.unwrap_err();
        assert_names(&refused.to_string(), &["revoked", "oauth.client_id", CLIENT]);
    }
}

#[tokio::test]
async fn wrong_settings_are_named() {
    let server = RunningStandIn::start(GitHub {
        may_read_organisations: true,
        other_teams: 0,
    })
    .await;
    let right = settings(&server);
    let secret = server.refusal(&right, |settings| client(settings).secret = Some("old".into()));
    assert_names(
        &secret.await,
        &["incorrect_client_credentials", "oauth.client_secret_file"],
    );
    let stranger = server.refusal(&right, |settings| {
        settings.admins.clear();
        settings.users = texts(&["other"]);
    });
    assert_names(&stranger.await, &["acme", "other", "oauth.users"]);
    let server = RunningStandIn::start(GitHub {
        may_read_organisations: false,
        other_teams: 0,
    })
    .await;
    let scope = server.refusal(&settings(&server), |_| {}).await;
    assert_names(&scope, &["read:org", "oauth.scopes"]);
}

#[tokio::test]
async fn all_pages_of_teams_count_or_the_account_is_refused() {
    let member_of = async |other_teams| {
        let github = GitHub {
            may_read_organisations: true,
            other_teams,
        };
        let server = RunningStandIn::start(github).await;
        server.signed_in(&settings(&server)).await
    };
    assert_eq!(
        groups(&member_of(700).await.unwrap()).last().unwrap(),
        "acme/platform"
    );
    assert_names(
        &member_of(2_000).await.unwrap_err().to_string(),
        &["2000 or more"],
    );
}
