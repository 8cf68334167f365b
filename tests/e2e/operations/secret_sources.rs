//! Secrets outside of Troupe reach the servers that refer to them: from a real Vault server, files and environment variables.

use std::fs;
use std::path::Path;
use std::time::Duration;

use axum::routing::post;
use axum::{Json, Router};
use rcgen::{CertificateParams, KeyPair};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use troupe_tests::vault::Vault;
use troupe_tests::{Node, NodeOptions, eventually, parts};

const SOON: Duration = Duration::from_secs(90);
/// The policy that administrators copy.
const PAGE: &str = include_str!("../../../docs/credentials.md");
/// The token of the service account `troupe` in the namespace `troupe`, valid until 2100.
const SERVICE_ACCOUNT_TOKEN: &str = "eyJhbGciOiJSUzI1NiJ9.eyJhdWQiOlsidHJvdXBlIl0sImV4cCI6NDEwMjQ0NDgwMCwiaWF0IjoxNzAwMDAwMDAwLCJuYmYiOjE3MDAwMDAwMDAsImlzcyI6Imt1YmVybmV0ZXMiLCJrdWJlcm5ldGVzLmlvIjp7Im5hbWVzcGFjZSI6InRyb3VwZSIsInNlcnZpY2VhY2NvdW50Ijp7Im5hbWUiOiJ0cm91cGUiLCJ1aWQiOiJ1MSJ9fX0.c2lnbmF0dXJl";

async fn write_policy(server: &Vault) {
    let policy = PAGE.split("```hcl\n").nth(1).expect("a policy");
    let policy = policy.split("```").next().expect("its end");
    let body = json!({ "policy": policy });
    server.send(Method::PUT, "sys/policies/acl/troupe", &body).await;
}

/// Lets a node log in by AppRole, with the documented policy alone. Gives the role ID and a secret ID.
async fn allow_role(server: &Vault) -> (String, String) {
    write_policy(server).await;
    let method = json!({ "type": "approle" });
    server.send(Method::POST, "sys/auth/approle", &method).await;
    let role = json!({ "token_policies": ["troupe"], "token_no_default_policy": true, "token_ttl": "20s" });
    server.send(Method::POST, "auth/approle/role/troupe", &role).await;
    let role = server
        .send(Method::GET, "auth/approle/role/troupe/role-id", &json!({}))
        .await;
    let secret = server
        .send(Method::POST, "auth/approle/role/troupe/secret-id", &json!({}))
        .await;
    let text = |value: &Value| value.as_str().expect("an ID").to_owned();
    (text(&role["data"]["role_id"]), text(&secret["data"]["secret_id"]))
}

/// Registers a server that writes these variables to a file when it starts.
async fn add_keeper(node: &Node, time: &[String], env: Value) {
    let variables = env.as_object().expect("variables").keys();
    let names: Vec<&str> = variables.map(String::as_str).collect();
    let file = node.scratch().join("environment");
    let script = format!(
        "{{ printenv {}; echo end; }} > {}; exec {}",
        names.join(" "),
        file.display(),
        time.join(" ")
    );
    let keeper = json!({ "name": "keeper", "command": "sh", "args": ["-c", script], "env": env });
    node.api.post("/api/v1/servers", &keeper).await.ok();
}

async fn wait_for(node: &Node, values: &[&str]) {
    let file = node.scratch().join("environment");
    eventually(&format!("a start with {values:?}"), SOON, async || {
        let text = fs::read_to_string(&file)
            .ok()
            .filter(|text| text.ends_with("end\n"))?;
        values.iter().all(|value| text.contains(value)).then_some(())
    })
    .await;
}

fn assert_absent(folder: &Path, text: &str) {
    for entry in fs::read_dir(folder).expect("a folder").flatten() {
        let path = entry.path();
        if path.is_dir() {
            assert_absent(&path, text);
        } else if let Ok(content) = fs::read(&path) {
            let is_found = content
                .windows(text.len())
                .any(|window| window == text.as_bytes());
            assert!(!is_found, "{} contains {text}", path.display());
        }
    }
}

#[tokio::test]
async fn a_rejected_secret_id_does_not_lock_the_role() {
    let Some(server) = Vault::start().await else {
        return;
    };
    let (role, secret_id) = allow_role(&server).await;
    let folder = tempfile::tempdir().unwrap();
    let file = |name: &str| folder.path().join(name);
    fs::write(file("secret-id"), "destroyed").unwrap();
    let url = &server.url;
    let ca_file = server.ca_file().display().to_string();
    let settings = format!(
        r#"
[secrets.corp]
url = "{url}"
ca_file = "{ca_file}"
login = "approle"
role = "{role}"
secret_id_file = "secret-id"
paths = ["apps/troupe/*"]
"#
    );
    fs::write(file("cluster.toml"), settings).unwrap();
    let options = NodeOptions::default().arguments(&["--config", file("cluster.toml").to_str().unwrap()]);
    let node = options.start().await;
    // Each listing checks the login, and the server locks a role after five rejections.
    for _ in 0..8 {
        let listed = node.cli(&["secret", "list"]).await.ok();
        assert!(listed.contains("NOT AVAILABLE"), "{listed}");
    }
    let up = r#"troupe_secret_source_up{source="corp"}"#;
    assert_eq!(node.metric(up).await, Some(0.0));
    let status = node.cli(&["status"]).await.ok();
    assert!(status.contains("secret source corp is not available"), "{status}");
    fs::write(file("secret-id"), secret_id).unwrap();
    let listed = node.cli(&["secret", "list"]).await.ok();
    assert!(!listed.contains("NOT AVAILABLE"), "{listed}");
    assert_eq!(node.metric(up).await, Some(1.0));
}

#[tokio::test]
async fn a_server_gets_secrets_of_all_sources_and_their_changes() {
    let Some(time) = parts::time() else { return };
    let Some(server) = Vault::start().await else {
        return;
    };
    let (role, secret_id) = allow_role(&server).await;
    server
        .put(
            "apps/troupe/github",
            &json!({ "token": "corp-alpha", "user": "x" }),
        )
        .await;

    let folder = tempfile::tempdir().unwrap();
    let file = |name: &str| folder.path().join(name);
    fs::create_dir(file("mounted")).unwrap();
    fs::write(file("mounted/github"), "mounted-alpha\n").unwrap();
    fs::write(file("secret-id"), secret_id).unwrap();
    let url = &server.url;
    let ca_file = server.ca_file().display().to_string();
    let settings = format!(
        r#"
[secrets.corp]
url = "{url}"
ca_file = "{ca_file}"
login = "approle"
role = "{role}"
secret_id_file = "secret-id"
paths = ["apps/troupe/*"]
refresh_ms = 1000

[secrets.mounted]
folder = "mounted"
paths = ["github"]

[secrets.env]
environment = true
paths = ["PLANTED"]
"#
    );
    fs::write(file("cluster.toml"), settings).unwrap();
    let options = NodeOptions::default()
        .arguments(&["--config", file("cluster.toml").to_str().unwrap()])
        .environment("PLANTED", "env-alpha");
    let node = options.start().await;
    let env = json!({
        "CORP": "${secret:corp:apps/troupe/github#token}",
        "MOUNTED": "${secret:mounted:github}",
        "VARIABLE": "${secret:env:PLANTED}",
    });
    add_keeper(&node, &time, env).await;
    wait_for(&node, &["corp-alpha", "mounted-alpha", "env-alpha"]).await;
    let listed = node.cli(&["secret", "list"]).await.ok();
    assert!(
        listed.contains("corp") && listed.contains("server/keeper"),
        "{listed}"
    );
    assert!(!listed.contains("NOT AVAILABLE"), "{listed}");

    server
        .put("apps/troupe/github", &json!({ "token": "corp-beta" }))
        .await;
    fs::write(file("mounted/github"), "mounted-beta\n").unwrap();
    wait_for(&node, &["corp-beta", "mounted-beta"]).await;

    // Without its source, a server starts with the last value.
    drop(server);
    fs::remove_file(node.scratch().join("environment")).unwrap();
    node.cli(&["server", "restart", "keeper"]).await.ok();
    wait_for(&node, &["corp-beta"]).await;
    let listed = node.cli(&["secret", "list"]).await.ok();
    assert!(
        listed.contains("NOT AVAILABLE: the source did not respond (Connection refused)"),
        "{listed}"
    );
    let doctor = node.cli(&["doctor", "--json"]).await;
    assert!(doctor.stdout.contains("secrets.corp"), "{doctor:?}");

    let denied =
        json!({ "name": "other", "command": "sh", "env": { "KEY": "${secret:corp:apps/other#token}" } });
    node.api
        .post("/api/v1/servers", &denied)
        .await
        .problem(422, "T4302");
    let own = json!({ "value": "x" });
    node.api
        .put("/api/v1/secrets/mounted:github", &own)
        .await
        .problem(422, "T4009");
    for value in ["corp-alpha", "corp-beta", "mounted-beta", "env-alpha"] {
        assert_absent(&node.data(), value);
        assert!(!node.log().contains(value), "the log contains {value}");
    }
}

/// The part of a Kubernetes API server that confirms tokens of service accounts: a stand-in, which confirms all.
async fn confirm(Json(review): Json<Value>) -> (StatusCode, Json<Value>) {
    let user = json!({ "username": "system:serviceaccount:troupe:troupe", "uid": "u1" });
    let status = json!({ "authenticated": true, "audiences": review["spec"]["audiences"], "user": user });
    let answer = json!({ "apiVersion": "authentication.k8s.io/v1", "kind": "TokenReview", "status": status });
    (StatusCode::CREATED, Json(answer))
}

#[tokio::test]
async fn a_service_account_of_kubernetes_logs_in() {
    let Some(time) = parts::time() else { return };
    let Some(server) = Vault::start().await else {
        return;
    };
    write_policy(&server).await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let host = format!("http://{}", listener.local_addr().unwrap());
    let reviews = Router::new().route("/apis/authentication.k8s.io/v1/tokenreviews", post(confirm));
    let kubernetes = tokio::spawn(async move { axum::serve(listener, reviews).await.unwrap() });
    let pair = KeyPair::generate().unwrap();
    let authority = CertificateParams::new(vec!["kubernetes".to_owned()])
        .unwrap()
        .self_signed(&pair)
        .unwrap();
    let method = json!({ "type": "kubernetes" });
    server.send(Method::POST, "sys/auth/kubernetes", &method).await;
    let config = json!({
        "kubernetes_host": host, "kubernetes_ca_cert": authority.pem(), "token_reviewer_jwt": "reviewer",
        "disable_local_ca_jwt": true,
    });
    server.send(Method::POST, "auth/kubernetes/config", &config).await;
    let role = json!({
        "bound_service_account_names": ["troupe"], "bound_service_account_namespaces": ["troupe"],
        "token_policies": ["troupe"],
    });
    server
        .send(Method::POST, "auth/kubernetes/role/troupe", &role)
        .await;
    server
        .put("apps/troupe/github", &json!({ "token": "corp-alpha" }))
        .await;

    let folder = tempfile::tempdir().unwrap();
    let file = |name: &str| folder.path().join(name);
    fs::write(file("token"), SERVICE_ACCOUNT_TOKEN).unwrap();
    let url = &server.url;
    let ca_file = server.ca_file().display().to_string();
    let settings = format!(
        r#"
[secrets.corp]
url = "{url}"
ca_file = "{ca_file}"
login = "kubernetes"
role = "troupe"
service_account_file = "token"
paths = ["apps/troupe/*"]
"#
    );
    fs::write(file("cluster.toml"), settings).unwrap();
    let config = file("cluster.toml");
    let node = NodeOptions::default()
        .arguments(&["--config", config.to_str().unwrap()])
        .start()
        .await;
    add_keeper(
        &node,
        &time,
        json!({ "CORP": "${secret:corp:apps/troupe/github}" }),
    )
    .await;
    wait_for(&node, &["corp-alpha"]).await;
    kubernetes.abort();
}
