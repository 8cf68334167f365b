//! Browser sessions, OAuth grants, and the users and groups of SCIM.

use reqwest::Method;
use serde_json::{Value, json};

use super::client::{Client, PUBLIC_URL};
use super::reads::get;
use super::text;

/// The example of RFC 7636, appendix B.
const VERIFIER: &str = "dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk";
const CHALLENGE: &str = "E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM";
/// No test follows a redirect to this URI.
const REDIRECT_URI: &str = "https://app.example.org/back";
/// The answer to `GET /mcp` with a valid token and without a session.
const STATUS_WITHOUT_SESSION: u16 = 400;

pub async fn make_changes(client: &mut Client) {
    change_sessions(client).await;
    change_grants(client).await;
    change_scim_resources(client).await;
}

fn code_in(url: &Value) -> &str {
    let (_, rest) = text(url).split_once("code=").expect("a code");
    rest.split('&').next().unwrap()
}

/// Opens the link that the last change has issued. Returns the cookie of the session.
async fn open_link(client: &mut Client, link: &Value) -> String {
    client.expect_use_by_next_change();
    let request = client.api().with_key(None).request(Method::POST, "/api/v1/login");
    let answer = client
        .send(request.json(&json!({ "code": code_in(&link["url"]) })))
        .await;
    let cookie = answer.headers["set-cookie"].to_str().unwrap();
    let cookie = cookie.split(';').next().unwrap();
    client.expect(get("/api/v1/me").with_cookie(cookie)).await;
    cookie.to_owned()
}

async fn post_in_browser(client: &mut Client, cookie: &str, path: &str, body: Value) -> Value {
    let api = client.api().with_key(None);
    let request = api.request(Method::POST, path).json(&body);
    let request = request.header("cookie", cookie).header("origin", &api.base);
    client.send(request).await.ok()
}

async fn post_form(client: &mut Client, path: &str, form: String) -> Value {
    let request = client.api().with_key(None).request(Method::POST, path);
    let request = request.header("content-type", "application/x-www-form-urlencoded");
    client.send(request.body(form)).await.ok()
}

async fn change_sessions(client: &mut Client) {
    let link = client.post("/api/v1/login-link", json!({})).await;
    let cookie = open_link(client, &link).await;
    post_in_browser(client, &cookie, "/api/v1/logout", json!({})).await;
    client
        .expect(get("/api/v1/me").with_cookie(&cookie).has_status(401))
        .await;
}

async fn change_grants(client: &mut Client) {
    client.post("/api/v1/users", json!({ "name": "grace" })).await;
    let link = client.post("/api/v1/users/grace/invitation", json!({})).await;
    let cookie = open_link(client, &link).await;

    let metadata = json!({
        "client_name": "Notebook",
        "redirect_uris": [REDIRECT_URI],
        "grant_types": ["authorization_code", "refresh_token"],
        "token_endpoint_auth_method": "none",
    });
    let registered = client.post("/oauth/register", metadata).await;
    client.expect_use_by_next_change();
    let id = text(&registered["client_id"]);
    let common = format!("client_id={id}&redirect_uri={REDIRECT_URI}&resource={PUBLIC_URL}/mcp");
    let query = format!("{common}&response_type=code&code_challenge={CHALLENGE}&code_challenge_method=S256");
    let approval = json!({ "query": query, "is_approved": true });
    let consent = post_in_browser(client, &cookie, "/api/v1/consent", approval).await;
    client.expect_use_by_next_change();

    let code = code_in(&consent["redirect_url"]);
    let form = format!("{common}&grant_type=authorization_code&code={code}&code_verifier={VERIFIER}");
    let tokens = post_form(client, "/oauth/token", form).await;
    let token = text(&tokens["access_token"]);
    client
        .expect_all(&[
            get("/api/v1/keys").has("Notebook"),
            get("/mcp").with_key(token).has_status(STATUS_WITHOUT_SESSION),
        ])
        .await;
    let refresh_token = text(&tokens["refresh_token"]);
    let form = format!("client_id={id}&grant_type=refresh_token&refresh_token={refresh_token}");
    let tokens = post_form(client, "/oauth/token", form).await;
    let token = text(&tokens["access_token"]);
    client
        .expect(get("/mcp").with_key(token).has_status(STATUS_WITHOUT_SESSION))
        .await;
    let form = format!("client_id={id}&token={}", text(&tokens["refresh_token"]));
    post_form(client, "/oauth/revoke", form).await;
    client
        .expect_all(&[
            get("/api/v1/keys").lacks("Notebook"),
            get("/mcp").with_key(token).has_status(401),
        ])
        .await;

    client.delete("/api/v1/users/grace").await;
    client
        .expect(get("/api/v1/me").with_cookie(&cookie).has_status(401))
        .await;
}

async fn change_scim_resources(client: &mut Client) {
    for (list, name_field) in [("/scim/v2/Users", "userName"), ("/scim/v2/Groups", "displayName")] {
        let created = client.post(list, json!({ name_field: "support" })).await;
        client.expect(get(list).has("support")).await;
        let path = format!("{list}/{}", text(&created["id"]));
        client
            .put(&path, json!({ name_field: "support", "externalId": "replaced" }))
            .await;
        client.expect(get(list).has("replaced")).await;
        let patch = json!({
            "schemas": ["urn:ietf:params:scim:api:messages:2.0:PatchOp"],
            "Operations": [{ "op": "replace", "path": "externalId", "value": "patched" }],
        });
        client.patch(&path, patch).await;
        client.expect(get(list).has("patched")).await;
        client.delete(&path).await;
        client.expect(get(list).lacks("support")).await;
    }
}
