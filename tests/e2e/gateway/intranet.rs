//! Servers behind a company's infrastructure: filters, balancers, compression, private certificates and logins.

use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair};
use serde_json::{Value, json};
use tokio::process::Command;
use troupe_tests::mcp::{self, Era};
use troupe_tests::node::free_address;
use troupe_tests::{Node, ServerProcess, parts};

const NAMED: &str = "--header=X-User=${caller:name}";

/// The server and its URL. With the files of a certificate and its key, it uses TLS.
async fn start(files: &[&str]) -> (ServerProcess, String) {
    let port = free_address().port().to_string();
    let line = [
        "python3",
        concat!(env!("CARGO_MANIFEST_DIR"), "/servers/intranet.py"),
        &port,
    ];
    let line = line.iter().chain(files).map(|word| (*word).to_owned()).collect();
    let scheme = if files.is_empty() { "http" } else { "https" };
    (
        ServerProcess::start(&line, &[]).await,
        format!("{scheme}://127.0.0.1:{port}"),
    )
}

#[tokio::test]
async fn a_server_gets_each_callers_name_and_only_the_balancers_cookie() {
    let (node, (_server, url)) = (Node::start().await, start(&[]).await);
    node.cli(&[
        "server",
        "add",
        "crm",
        "--url",
        &format!("{url}/mcp"),
        NAMED,
        "--require-online",
    ])
    .await
    .ok();
    node.cli(&["user", "add", "ada"]).await.ok();
    for (key, seen) in [
        (&["boss", "--user", "ada"][..], "ada replica=2"),
        (&["night job"], "key:night%20job replica=2"),
    ] {
        let created = node.cli(&[&["key", "add", "--json"], key].concat()).await.json();
        let client = mcp::connect(&node.url("/mcp"), created["key"].as_str(), Era::Legacy).await;
        assert_eq!(
            mcp::text(&mcp::call(&client, "crm__whoami", json!({})).await.unwrap()),
            seen
        );
    }
    let refused = node
        .api
        .post("/api/v1/servers/crm/tools/scarce/call", &json!({}))
        .await;
    assert_eq!(refused.headers["retry-after"], "42");
}

#[tokio::test]
async fn the_quota_of_one_server_leaves_the_session_open() {
    let Some(python) = parts::python_1_calls() else {
        return;
    };
    let (node, (_server, url)) = (Node::start().await, start(&[]).await);
    for name in ["crm", "other"] {
        node.cli(&["server", "add", name, "--url", &format!("{url}/mcp"), NAMED])
            .await
            .ok();
        node.wait_online(name).await;
    }
    let mut client = Command::new(&python[0]);
    client.args(&python[1..]).arg(node.url("/mcp")).arg(&node.key);
    let output = client
        .args(["crm__scarce", "other__whoami"])
        .output()
        .await
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    let results: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(results[0]["isError"], true, "{results}");
    assert!(results[0].to_string().contains("retry in 42 s"), "{results}");
    assert_eq!(results[1]["isError"], false, "{results}");
}

#[tokio::test]
async fn the_handshake_outlasts_a_connection_that_the_server_closes() {
    let (node, (_server, url)) = (Node::start().await, start(&[]).await);
    node.cli(&["server", "add", "crm", "--url", &format!("{url}/closing")])
        .await
        .ok();
    node.wait_online("crm").await;
}

#[tokio::test]
async fn a_certificate_is_trusted_only_for_its_server() {
    let node = Node::start().await;
    let saved = |name: &str, text: String| {
        std::fs::write(node.scratch().join(name), text).unwrap();
        node.scratch().join(name).display().to_string()
    };
    let named = |host: &str| CertificateParams::new([host.to_owned()]).unwrap();
    let (pair, mut authority) = (KeyPair::generate().unwrap(), named("127.0.0.1"));
    authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    authority.distinguished_name.push(DnType::CommonName, "authority");
    let (key, root) = (
        saved("key", pair.serialize_pem()),
        saved("root", authority.self_signed(&pair).unwrap().pem()),
    );
    let issued = |host| {
        saved(
            host,
            named(host)
                .signed_by(&pair, &Issuer::from_params(&authority, &pair))
                .unwrap()
                .pem(),
        )
    };
    let (right, of_other_host) = (issued("127.0.0.1"), issued("example.org"));
    authority.not_after = rcgen::date_time_ymd(2001, 1, 1);
    let expired = saved("expired", authority.self_signed(&pair).unwrap().pem());
    for (own, trusted, works) in [
        (&root, &root, true),
        (&right, &root, true),
        (&of_other_host, &root, false),
        (&expired, &expired, false),
    ] {
        let (_server, url) = start(&[own, &key]).await;
        let added = node
            .cli(&["server", "add", "crm", "--url", &format!("{url}/mcp")])
            .await
            .ok();
        assert!(
            added.contains("offline") && (!works || added.contains("--ca-file")),
            "{added}"
        );
        if works {
            node.cli(&["server", "set", "crm", "--ca-file", trusted, "--require-online"])
                .await
                .ok();
            let refused = node
                .cli(&["server", "set", "crm", "--ca-file", &key])
                .await
                .failed();
            assert!(refused.contains("private key"), "{refused}");
        }
        let tested = node
            .cli(&[
                "server",
                "test",
                "new",
                "--url",
                &format!("{url}/mcp"),
                "--ca-file",
                trusted,
            ])
            .await;
        assert_eq!(tested.code == Some(0), works, "{own}: {}", tested.stdout);
        node.cli(&["server", "remove", "crm"]).await.ok();
    }
}

#[tokio::test]
async fn a_private_document_is_fetched_and_its_service_called_with_client_credentials() {
    let (node, (_server, url), (_other, elsewhere)) =
        (Node::start().await, start(&[]).await, start(&[]).await);
    let document = format!("{url}/openapi.json");
    let add = [
        "server",
        "add",
        "hr",
        "--openapi",
        &document,
        "--header=X-Tenant=north",
        NAMED,
    ];
    let refused = node
        .cli(&[&add[..], &["--base-url", &elsewhere]].concat())
        .await
        .failed();
    assert!(
        refused.contains("401"),
        "another origin gets no credentials: {refused}"
    );
    node.cli(&add).await.ok();
    let log_in = |secret| {
        [
            "server",
            "login",
            "hr",
            "--client-credentials",
            "--client-id=app",
            "--client-secret",
            secret,
        ]
    };
    node.cli(&log_in("wrong")).await.failed();
    node.cli(&log_in("sesame")).await.ok();
    for tool in ["revoke", "whoami"] {
        assert_eq!(
            node.call_tool("hr", tool, json!({})).await["structuredContent"]["user"],
            "key:admin"
        );
    }

    let refused = node
        .cli(&["server", "set", "hr", "--operations", "/who"])
        .await
        .failed();
    assert!(refused.contains("revoke tag, whoami tag"), "{refused}");
    for (option, value, tools) in [
        ("--operations", "/whoami", "1 tool"),
        ("--openapi", &document, "1 tool"),
        ("--operations", "", "2 tools"),
        ("--operations", "Revoke tag", "1 tool"),
    ] {
        let changed = node.cli(&["server", "set", "hr", option, value]).await.ok();
        assert!(changed.contains(tools), "{option} {value}: {changed}");
    }
}
