//! Clients that log in: a node accepts the tokens of an authorization server, which a client of the official SDK discovers and uses.

use std::process::Stdio;
use std::time::Duration;

use reqwest::header::CONTENT_TYPE;
use serde_json::{Value, json};
use tokio::process::Command;
use troupe_tests::api::http_client;
use troupe_tests::mcp::{self, Era};
use troupe_tests::node::free_address;
use troupe_tests::server::ServerProcess;
use troupe_tests::{NodeOptions, parts};

const CLIENT_WITHIN: Duration = Duration::from_secs(120);

/// Logs the client in as this user for an address; returns the tools that the client saw, and its token.
async fn logged_in(url: &str, person: &str) -> Value {
    let line = parts::oauth_client().expect("as the authorization server");
    let mut client = Command::new(&line[0]);
    client.args(&line[1..]).args([url, person]);
    let running = client.stderr(Stdio::piped()).kill_on_drop(true).output();
    let output = tokio::time::timeout(CLIENT_WITHIN, running).await;
    let output = output.expect("the client ends").expect("it runs");
    assert!(output.status.success(), "{output:?}");
    serde_json::from_slice(&output.stdout).unwrap()
}

#[tokio::test]
async fn a_client_without_a_key_finds_the_authorization_server_logs_in_and_calls() {
    let authorization = free_address();
    let address = free_address();
    let Some(line) = parts::authorization(authorization.port()) else {
        return;
    };
    let Some(time) = parts::time() else {
        return;
    };
    let mut server = ServerProcess::start(&line, &[]).await;
    let issuer = format!("http://{authorization}");
    let origin = format!("http://{address}");
    let node = NodeOptions::default()
        .listen(address)
        .environment("TROUPE_OAUTH_ISSUER", &issuer)
        .environment("TROUPE_OAUTH_URL", &origin)
        .environment("TROUPE_OAUTH_SCOPES", "mcp")
        .environment("TROUPE_OAUTH_ROLE_CLAIM", "scope")
        .environment("TROUPE_OAUTH_USERS", "mcp")
        .environment("TROUPE_OAUTH_OPERATORS", "operate")
        .start()
        .await;
    node.add_server("time", &time).await;

    let ada = logged_in(&node.url("/mcp/servers/time"), "ada").await;
    assert_eq!(ada["tools"], json!(["get_current_time", "convert_time"]));

    // The token is valid for one server only.
    let token = ada["token"].as_str();
    let refused = node.api.with_key(token).get("/api/v1/servers").await;
    assert_eq!(refused.status, 401, "{}", refused.text);
    let challenge = refused.headers["www-authenticate"].to_str().unwrap();
    assert_eq!(
        challenge,
        format!(
            "Bearer resource_metadata=\"{origin}/.well-known/oauth-protected-resource\", error=\"invalid_token\", scope=\"mcp\""
        )
    );

    // A token for `/mcp` is valid for all servers.
    let everywhere = logged_in(&node.url("/mcp"), "ada").await;
    let tools = everywhere["tools"].as_array().unwrap();
    assert!(tools.contains(&json!("time__convert_time")), "{tools:?}");
    let metadata = node
        .api
        .get("/.well-known/oauth-protected-resource/mcp")
        .await
        .ok();
    assert_eq!(metadata["resource"], format!("{origin}/mcp"));
    assert_eq!(metadata["authorization_servers"], json!([issuer]));

    // Known tokens are accepted while the authorization server is down.
    server.kill().await;
    for era in Era::BOTH {
        let client = mcp::connect(&node.url("/mcp/servers/time"), token, era).await;
        let arguments = json!({ "timezone": "Asia/Tokyo" });
        let answer = mcp::call(&client, "get_current_time", arguments).await.unwrap();
        assert!(mcp::text(&answer).contains("+09:00"), "{era:?}: {answer:?}");
    }
}

#[tokio::test]
async fn an_opaque_token_is_valid_until_it_is_revoked() {
    let authorization = free_address();
    let address = free_address();
    let Some(line) = parts::authorization(authorization.port()) else {
        return;
    };
    let Some(time) = parts::time() else {
        return;
    };
    let _server = ServerProcess::start(&line, &[("OPAQUE_TOKENS", "1")]).await;
    let issuer = format!("http://{authorization}");
    let origin = format!("http://{address}");
    let secret = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(secret.path(), "introspects\n").unwrap();
    let node = NodeOptions::default()
        .listen(address)
        .environment("TROUPE_OAUTH_ISSUER", &issuer)
        .environment("TROUPE_OAUTH_URL", &origin)
        .environment("TROUPE_OAUTH_SCOPES", "mcp")
        .environment("TROUPE_OAUTH_ONE_RESOURCE", "true")
        .environment("TROUPE_OAUTH_CLIENT_ID", "troupe")
        .environment("TROUPE_OAUTH_CLIENT_SECRET_FILE", secret.path().to_str().unwrap())
        .environment("TROUPE_OAUTH_INTROSPECTION", "opaque")
        .environment("TROUPE_OAUTH_INTROSPECTION_AGE_MS", "0")
        .start()
        .await;
    node.add_server("time", &time).await;

    // With `oauth.one_resource`, a token for one endpoint is valid for all.
    let ada = logged_in(&node.url("/mcp/servers/time"), "ada").await;
    assert_eq!(ada["tools"], json!(["get_current_time", "convert_time"]));
    let token = ada["token"].as_str().unwrap();
    assert!(!token.contains('.'), "a JWT");
    let client = mcp::connect(&node.url("/mcp"), Some(token), Era::BOTH[0]).await;
    let arguments = json!({ "timezone": "Asia/Tokyo" });
    let answer = mcp::call(&client, "time__get_current_time", arguments)
        .await
        .unwrap();
    assert!(mcp::text(&answer).contains("+09:00"), "{answer:?}");

    let client_id = ada["client"].as_str().unwrap();
    let revoked = http_client()
        .post(format!("{issuer}/token/revocation"))
        .header(CONTENT_TYPE, "application/x-www-form-urlencoded")
        .body(format!("token={token}&client_id={client_id}"))
        .send()
        .await
        .unwrap();
    assert!(revoked.status().is_success(), "{revoked:?}");
    let refused = node.api.with_key(Some(token)).get("/mcp").await;
    assert_eq!(refused.status, 401, "{}", refused.text);
    assert!(refused.text.contains("revoked"), "{}", refused.text);
}
