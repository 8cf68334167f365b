//! Provisioned people sign in at a real authorization server.

use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};
use troupe_tests::node::{free_address, lasting_address};
use troupe_tests::server::ServerProcess;
use troupe_tests::{Api, NodeOptions, parts};

use super::{Provider, add_key, texts};
use crate::sign_in::Company;

const WITHIN: Duration = Duration::from_secs(60);

/// An authorization server with this environment, and a node that does not know it yet.
async fn company(environment: &[(&str, &str)]) -> Option<Company> {
    let authorization = free_address();
    let address = lasting_address();
    let mut line = parts::authorization(authorization.port())?;
    line.push(format!("http://{address}/api/v1/login/account/callback"));
    let options = NodeOptions::default()
        .listen(address)
        .environment("TROUPE_EDGE_PUBLIC_URL", &format!("http://{address}"));
    Some(Company {
        _server: ServerProcess::start(&line, environment).await,
        node: options.start().await,
        provider: Api::new(format!("http://{authorization}"), None),
    })
}

/// Restarts the node with the sign-in and one further setting.
async fn restart(company: &mut Company, setting: &str, value: &str) {
    let node = &mut company.node;
    node.stop(WITHIN).await;
    node.set_environment("TROUPE_OAUTH_ISSUER", &company.provider.base);
    node.set_environment("TROUPE_OAUTH_CLIENT_ID", "troupe");
    node.set_environment(setting, value);
    node.start_again().await;
}

fn person(name: &str, subject: &str) -> Value {
    json!({ "userName": name, "externalId": subject })
}

#[tokio::test]
async fn a_sign_in_finds_the_user_by_external_id_or_the_status_shows_both_values() {
    let Some(mut company) = company(&[]).await else {
        return;
    };
    let key = add_key(&company.node).await;
    let scim = Provider(company.node.api.with_key(Some(&key)));
    let (_, ada) = scim.create("/Users", person("ada", "u1")).await;
    let (_, bob) = scim.create("/Users", person("bob", "u2")).await;
    let (_, eve) = scim.create("/Users", person("eve", "u3")).await;
    scim.set_active(&bob, false).await;
    scim.send(Method::DELETE, &eve, "").await.ok();
    restart(&mut company, "TROUPE_OAUTH_SCOPES", "mcp").await;

    let scim = Provider(company.node.api.with_key(Some(&key)));
    let (_, joe) = scim.create("/Users", person("joe", "u4")).await;
    for (subject, path) in [("u1", &ada), ("u4", &joe)] {
        let session = company.sign_in(subject).await.unwrap();
        assert_eq!(company.role_of_session(&session).await, "user");
        scim.set_active(path, false).await;
        assert_eq!(company.role_of_session(&session).await, Value::Null);
    }
    for subject in ["u1", "u2", "u3", "u4"] {
        assert_eq!(company.sign_in(subject).await, None, "{subject}");
    }
    scim.set_active(&bob, true).await;
    company.sign_in("u2").await.unwrap();
    let users = company.node.api.get("/api/v1/users").await.ok();
    assert_eq!(texts(&users["items"], "name"), ["ada", "bob", "eve", "joe"]);

    scim.create("/Users", person("nora", "nickname")).await;
    company.sign_in("u5").await.unwrap();
    let status = company.node.cli(&["status"]).await.stdout;
    for part in [
        r#"u5 (subject "u5")"#,
        r#"signed in: nora (externalId "nickname")"#,
    ] {
        assert!(status.contains(part), "{status}");
    }
}

#[tokio::test]
async fn a_provider_without_resources_works_with_the_setting_that_the_error_names() {
    let Some(mut company) = company(&[("NO_RESOURCES", "1")]).await else {
        return;
    };
    restart(&mut company, "TROUPE_OAUTH_OWN_SERVER", "on").await;
    assert_eq!(company.sign_in("ada").await, None);
    company
        .node
        .wait_audited("action=session.open", "oauth.audience")
        .await;
    let url = company.node.api.base.clone();
    restart(&mut company, "TROUPE_OAUTH_AUDIENCE", &url).await;
    company.sign_in("ada").await.unwrap();
}

#[tokio::test]
async fn a_loopback_address_among_the_allowed_clients_is_refused() {
    let options = NodeOptions::default().environment("TROUPE_OAUTH_CLIENTS_ALLOWED", "127.0.0.1");
    let said = options.create().start_refused(WITHIN).await;
    assert!(said.contains("write \"localhost\""), "{said}");
}
