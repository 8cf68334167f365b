//! The settings that decide whether Troupe issues tokens, and to which clients.

use serde_json::json;
use troupe_tests::node::{free_address, lasting_address};
use troupe_tests::server::ServerProcess;
use troupe_tests::{NodeOptions, parts};

use super::{Browser, Client, REDIRECT_URI, WITHIN, approval, grants, parameter, shop, text};

#[tokio::test]
async fn clients_allowed_applies_to_new_and_existing_grants() {
    let options = NodeOptions::default().listen(lasting_address());
    let (mut node, _upstream) = shop(options).await;
    let ada = Browser::of_new_user(&node, "ada", "user").await;
    let client = Client::register(&node, REDIRECT_URI).await;
    let tokens = client.connect(&ada).await;
    client.assert_works(&tokens).await;

    node.stop(WITHIN).await;
    node.set_environment("TROUPE_OAUTH_CLIENTS_ALLOWED", "*.example.com");
    node.start_again().await;
    let ada = Browser::invited(&node, "ada").await;
    let client = Client::with_id(&node, &client.id).await;
    client.assert_ended(&tokens).await;
    let query = client.query(&[]);
    let consent = ada.post("/api/v1/consent/check", &approval(&query)).await.ok();
    assert!(text(&consent["refusal"]).contains("app.example.org"), "{consent}");
    let back = ada.allow(&query).await;
    assert_eq!(
        parameter(&back, "error").as_deref(),
        Some("access_denied"),
        "{back}"
    );
    assert_eq!(grants(&node).await.len(), 1);

    let uri = "https://chat.example.com/back";
    let allowed = Client::register(&node, uri).await;
    let back = ada.allow(&allowed.query(&[("redirect_uri", uri)])).await;
    let code = parameter(&back, "code").unwrap();
    let tokens = allowed.exchange(&code, &[("redirect_uri", uri)]).await.ok();
    node.wait_online("shop").await;
    allowed.assert_works(&tokens).await;
}

#[tokio::test]
async fn with_an_identity_provider_only_the_provider_is_advertised() {
    let provider = free_address();
    let address = free_address();
    let Some(line) = parts::authorization(provider.port()) else {
        return;
    };
    let _provider = ServerProcess::start(&line, &[]).await;
    let issuer = format!("http://{provider}");
    let node = NodeOptions::default()
        .listen(address)
        .environment("TROUPE_OAUTH_ISSUER", &issuer)
        .environment("TROUPE_EDGE_PUBLIC_URL", &format!("http://{address}"))
        .start()
        .await;
    let api = node.api.with_key(None);
    let resource = api.get("/.well-known/oauth-protected-resource/mcp").await.ok();
    assert_eq!(resource["authorization_servers"], json!([issuer]));
    let metadata = json!({ "redirect_uris": [REDIRECT_URI] });
    for answer in [
        api.get("/.well-known/oauth-authorization-server").await,
        api.post("/oauth/register", &metadata).await,
    ] {
        assert_eq!(answer.status, 404, "{answer:?}");
    }
    assert_ne!(node.api.get("/api/v1/me").await.ok()["issues_tokens"], true);
}

#[tokio::test]
async fn a_popup_with_the_consent_page_keeps_its_opener() {
    let node = NodeOptions::default().start().await;
    let page = node.api.with_key(None).get("/").await;
    assert_eq!(page.status, 200, "{page:?}");
    assert!(
        !page.headers.contains_key("cross-origin-opener-policy"),
        "{page:?}"
    );
}
