//! Requests that get no code, no token or no access.

use reqwest::Method;
use reqwest::header::COOKIE;
use serde_json::json;
use troupe_tests::{Answer, NodeOptions};

use super::{
    Browser, CONSENT, Client, REDIRECT_URI, SHOP, VERIFIER, approval, assert_error, assert_invalid_token,
    echo, grants, parameter, shop,
};

const CHECK: &str = "/api/v1/consent/check";
const OTHER_URI: &str = "https://app.example.org/other";

#[tokio::test]
async fn a_code_works_once_and_only_for_the_request_that_asked_for_it() {
    let (node, _upstream) = shop(NodeOptions::default()).await;
    let ada = Browser::of_new_user(&node, "ada", "user").await;
    let client = Client::register(&node, REDIRECT_URI).await;

    let code = client.code(&ada).await;
    let tokens = client.exchange(&code, &[]).await.ok();
    client.assert_works(&tokens).await;
    assert_error(&client.exchange(&code, &[]).await, 400, "invalid_grant");
    client.assert_ended(&tokens).await;

    let other = Client::register(&node, REDIRECT_URI).await;
    let wrong_verifier = VERIFIER.to_lowercase();
    let other_resource = node.url("/mcp");
    for (name, value, error) in [
        ("code_verifier", wrong_verifier.as_str(), "invalid_grant"),
        ("code_verifier", "", "invalid_request"),
        ("redirect_uri", OTHER_URI, "invalid_grant"),
        ("client_id", other.id.as_str(), "invalid_grant"),
        ("resource", other_resource.as_str(), "invalid_target"),
        ("grant_type", "password", "unsupported_grant_type"),
    ] {
        let code = client.code(&ada).await;
        assert_error(&client.exchange(&code, &[(name, value)]).await, 400, error);
    }
}

#[tokio::test]
async fn a_redirect_uri_without_a_path_is_the_same_in_both_requests() {
    let (node, _upstream) = shop(NodeOptions::default()).await;
    let ada = Browser::of_new_user(&node, "ada", "user").await;
    let uri = "https://app.example.org";
    let client = Client::register(&node, uri).await;
    let back = ada.allow(&client.query(&[("redirect_uri", uri)])).await;
    let code = parameter(&back, "code").unwrap();
    client.exchange(&code, &[("redirect_uri", uri)]).await.ok();
}

#[tokio::test]
async fn a_faulty_authorization_request_gets_no_code() {
    let (node, _upstream) = shop(NodeOptions::default()).await;
    let ada = Browser::of_new_user(&node, "ada", "user").await;
    let client = Client::register(&node, REDIRECT_URI).await;

    let rest_api = node.url("/api/v1");
    for (name, value, error) in [
        ("code_challenge", "", "invalid_request"),
        ("code_challenge_method", "plain", "invalid_request"),
        ("response_type", "token", "unsupported_response_type"),
        ("resource", rest_api.as_str(), "invalid_target"),
        ("resource", "https://example.org/mcp", "invalid_target"),
    ] {
        let back = ada.allow(&client.query(&[(name, value)])).await;
        assert_eq!(
            parameter(&back, "error").as_deref(),
            Some(error),
            "{name}: {back}"
        );
        assert_eq!(parameter(&back, "code"), None, "{name}");
    }

    // The browser is never sent to an address that the client has not registered.
    for change in [("redirect_uri", OTHER_URI), ("client_id", "unknown")] {
        for path in [CHECK, CONSENT] {
            let refused = ada.post(path, &approval(&client.query(&[change]))).await;
            refused.problem(422, "T1002");
        }
    }
    ada.post(CHECK, &approval(&client.query(&[]))).await.ok();
    assert_eq!(grants(&node).await.len(), 0);
}

#[tokio::test]
async fn consent_needs_a_browser_session_on_a_page_of_troupe() {
    let allowed = "https://chat.example.org";
    let options = NodeOptions::default().environment("TROUPE_EDGE_ORIGINS_ALLOWED", allowed);
    let (node, _upstream) = shop(options).await;
    let ada = Browser::of_new_user(&node, "ada", "user").await;
    let client = Client::register(&node, REDIRECT_URI).await;
    let new_key = json!({ "name": "script", "role": "user", "user": "ada" });
    let key = node.api.post("/api/v1/keys", &new_key).await.ok();
    let with_key = node.api.with_key(key["key"].as_str());

    let body = approval(&client.query(&[]));
    for path in [CHECK, CONSENT] {
        client.api.post(path, &body).await.problem(401, "T4001");
        with_key.post(path, &body).await.problem(403, "T4002");
        for (origin, code) in [
            ("https://example.org", "T1007"),
            ("null", "T1007"),
            (allowed, "T4002"),
        ] {
            let request = ada.request(Method::POST, path, origin).json(&body);
            Answer::of(request).await.problem(403, code);
        }
        let without_origin = ada.api.request(Method::POST, path).header(COOKIE, &ada.cookie);
        Answer::of(without_origin.json(&body)).await.problem(403, "T1007");
    }
    assert_eq!(grants(&node).await.len(), 0);
}

#[tokio::test]
async fn a_token_works_only_at_its_address_and_administers_nothing() {
    let (node, upstream) = shop(NodeOptions::default()).await;
    let desk = json!({ "items": [{ "server": "shop", "name": "echo" }] });
    node.api.put("/api/v1/virtual/desk", &desk).await.ok();
    let grace = Browser::of_new_user(&node, "grace", "admin").await;
    let client = Client::register(&node, REDIRECT_URI).await;
    let tokens = client.connect(&grace).await;
    client.assert_works(&tokens).await;
    assert_eq!(grants(&node).await[0]["role"], "user");

    let calls = upstream.calls();
    let bearer = client.bearer(&tokens);
    for address in ["/mcp", "/mcp/virtual/desk", "/mcp/servers/shop2"] {
        assert_invalid_token(&echo(&bearer, address).await);
    }
    for path in ["/api/v1/me", "/api/v1/servers", "/api/v1/audit"] {
        bearer.get(path).await.problem(401, "T4001");
    }
    let new_key = json!({ "name": "more", "role": "user", "for_caller": true });
    bearer.post("/api/v1/keys", &new_key).await.problem(401, "T4001");
    let consent = approval(&client.query(&[]));
    bearer.post(CONSENT, &consent).await.problem(401, "T4001");
    for path in ["/v1/models", "/scim/v2/Users"] {
        let refused = bearer.get(path).await;
        assert_eq!(refused.status, 401, "{path}: {refused:?}");
    }
    let login = json!({ "key": tokens["access_token"] });
    client
        .api
        .post("/api/v1/login", &login)
        .await
        .problem(401, "T4001");
    let with_refresh_token = node.api.with_key(tokens["refresh_token"].as_str());
    assert_eq!(echo(&with_refresh_token, SHOP).await.status, 401);
    assert_eq!(upstream.calls(), calls);

    // Rules see the role of the person.
    node.cli(&["access", "allow", "role:admin", "shop"]).await.ok();
    client.assert_works(&tokens).await;
}
