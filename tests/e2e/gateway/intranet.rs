//! Servers behind a company's infrastructure: filters, balancers, compression, private certificates and logins.

use std::time::Duration;

use futures::future::join_all;
use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::process::Command;
use troupe_tests::forward::Forward;
use troupe_tests::mcp::{self, Era};
use troupe_tests::node::free_address;
use troupe_tests::wire::{self, Session};
use troupe_tests::{Cluster, Node, ServerProcess, parts};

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
    let node = Node::start().await;
    let (_server, url) = start(&[]).await;
    node.cli(&["server", "add", "crm", "--url", &format!("{url}/mcp"), NAMED])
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
    let record = troupe_tests::eventually("the record", Duration::from_secs(60), async || {
        let records = node.api.get("/api/v1/call-records?server=crm").await.ok();
        Some(records["items"][0].clone()).filter(|record| record["name"] == "scarce")
    })
    .await;
    assert_eq!(record["outcome"], "tool_error", "{record}");
    assert!(record["error"].as_str().unwrap().contains("HTTP 429"), "{record}");
}

#[tokio::test]
async fn the_quota_of_one_server_leaves_the_session_open() {
    let Some(python) = parts::python_1_calls() else {
        return;
    };
    let node = Node::start().await;
    let (_server, url) = start(&[]).await;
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
    let node = Node::start().await;
    let (_server, url) = start(&[]).await;
    // The server also closes the connection of the first health check, which `add` would report.
    node.cli(&[
        "server",
        "add",
        "crm",
        "--wait",
        "0",
        "--url",
        &format!("{url}/closing"),
    ])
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
    let pair = KeyPair::generate().unwrap();
    let mut authority = named("127.0.0.1");
    authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    authority.distinguished_name.push(DnType::CommonName, "authority");
    let key = saved("key", pair.serialize_pem());
    let root = saved("root", authority.self_signed(&pair).unwrap().pem());
    let issued = |host| {
        saved(
            host,
            named(host)
                .signed_by(&pair, &Issuer::from_params(&authority, &pair))
                .unwrap()
                .pem(),
        )
    };
    let right = issued("127.0.0.1");
    let of_other_host = issued("example.org");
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
            .await;
        assert_eq!(added.code, Some(1), "{added:?}");
        let added = added.stdout;
        assert!(
            added.contains("offline") && (!works || added.contains("--ca-file")),
            "{added}"
        );
        if works {
            node.cli(&["server", "set", "crm", "--ca-file", trusted])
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
    let node = Node::start().await;
    let (_server, url) = start(&[]).await;
    let (_other, elsewhere) = start(&[]).await;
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

/// A server on the TypeScript SDK, and its address.
async fn start_node_server() -> Option<(ServerProcess, String)> {
    let port = free_address().port().to_string();
    let server = ServerProcess::start(&parts::script("idle")?, &[("PORT", &port)]).await;
    Some((server, format!("127.0.0.1:{port}")))
}

/// Registers a server behind a line with a round trip of 20 ms. Each registration has connections of its own.
async fn add_distant(node: &Node, name: &str, address: &str) -> Forward {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/mcp", listener.local_addr().unwrap());
    let line = Forward::distant(listener, address, Duration::from_millis(20));
    node.cli(&["server", "add", name, "--url", &url]).await.ok();
    node.wait_online(name).await;
    line
}

#[tokio::test]
async fn no_call_fails_after_a_pause_around_the_servers_idle_limit() {
    let port = free_address().port();
    let (Some(uvicorn), Some((_node_server, of_node))) = (parts::uvicorn(port), start_node_server().await)
    else {
        return;
    };
    let node = Node::start().await;
    let _uvicorn = ServerProcess::start(&uvicorn, &[]).await;
    let of_uvicorn = format!("127.0.0.1:{port}");
    let mut servers = Vec::new();
    for number in 0..50_u64 {
        // Node announces 5 s, and closes after 6 s.
        let (address, limit_ms) = [(&of_uvicorn, 5_000_u64), (&of_node, 6_000)][usize::from(number % 2 == 1)];
        let name = format!("idle-{number}");
        let line = add_distant(&node, &name, address).await;
        servers.push((number, name, limit_ms, line));
    }
    // 50 servers get two calls at once, five times. The pauses are what is tested.
    let node = &node;
    let calling = servers.iter().map(|(number, name, limit_ms, _)| async move {
        tokio::time::sleep(Duration::from_millis(number * 100)).await;
        for round in 0..5 {
            if round > 0 {
                let pause_ms: u64 = limit_ms - 60 + (number * 7 + round * 23) % 80;
                tokio::time::sleep(Duration::from_millis(pause_ms)).await;
            }
            join_all([(); 2].map(|()| node.call_tool(name, "work", json!({})))).await;
        }
    });
    join_all(calling).await;
}

#[tokio::test]
async fn a_call_reaches_a_server_that_is_busy_at_its_idle_limit() {
    let Some((mut server, address)) = start_node_server().await else {
        return;
    };
    let node = Node::start().await;
    let _lines = (
        add_distant(&node, "first", &address).await,
        add_distant(&node, "second", &address).await,
    );
    node.call_tool("second", "work", json!({})).await;
    tokio::time::sleep(Duration::from_millis(3_700)).await;
    tokio::join!(node.call_tool("first", "block", json!({})), async {
        server.tells("blocking").await;
        node.call_tool("second", "work", json!({})).await
    });
}

#[tokio::test]
async fn a_server_gets_only_those_headers_of_a_client_that_its_entry_names() {
    let Some((_server, address)) = start_node_server().await else {
        return;
    };
    let cluster = Cluster::start(2).await;
    let url = format!("http://{address}/mcp");
    let tenant = ["--pass-header", "X-Tenant"];
    let servers = [
        ("open", &tenant[..], json!("north")),
        ("closed", &[][..], Value::Null),
    ];
    for (name, options, expected) in servers {
        let add = ["server", "add", name, "--url", &url];
        cluster.nodes[0].cli(&[&add[..], options].concat()).await.ok();
        for node in &cluster.nodes {
            node.wait_online(name).await;
        }
        for (path, tool) in [
            ("/mcp".to_owned(), format!("{name}__headers")),
            (format!("/mcp/servers/{name}"), "headers".to_owned()),
        ] {
            let session = Session::open(&cluster.nodes[0].api, &path)
                .await
                .unwrap()
                .json_only();
            let call = json!({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": tool}});
            // One of the nodes does not have the session.
            let mut requests: Vec<_> = cluster
                .nodes
                .iter()
                .map(|node| session.post(&node.api, &call))
                .collect();
            requests.push(wire::modern_call(&cluster.nodes[1].api, &path, &tool, &json!({})));
            for request in requests {
                let sent = request
                    .header("x-tenant", "north")
                    .header("x-other", "1")
                    .send()
                    .await;
                let body = sent.unwrap().text().await.unwrap();
                let answer: Value = serde_json::from_str(&body[body.find('{').unwrap()..]).unwrap();
                let seen: Value = serde_json::from_str(&wire::text(&answer["result"])).expect(&body);
                assert_eq!(seen["x-tenant"], expected, "{path} {tool}");
                assert!(
                    seen["x-other"].is_null() && seen["authorization"].is_null(),
                    "{seen}"
                );
            }
        }
    }
}
