//! A person's session at a server with a URL: it is the same through every node, and its loss is never silent.

use std::time::Duration;

use serde_json::json;
use troupe_tests::mcp::{self, Era};
use troupe_tests::node::lasting_address;
use troupe_tests::parts::CommandLine;
use troupe_tests::window::WindowOptions;
use troupe_tests::{Cluster, ClusterOptions, Node, NodeOptions, ServerProcess, binary, eventually, parts};

const PATIENCE: Duration = Duration::from_secs(60);

/// The command of the basket server, and its URL.
fn basket() -> Option<(CommandLine, String)> {
    let address = lasting_address();
    let mut command = parts::python_server("basket.py")?;
    command.push(address.port().to_string());
    Some((command, format!("http://{address}/mcp")))
}

async fn register(node: &Node, url: &str) {
    let added = node.cli(&["server", "add", "shop", "--url", url]).await;
    added.ok();
}

async fn add_as(client: &mcp::Client, item: &str) -> String {
    let result = mcp::call(client, "shop__add", json!({ "item": item })).await;
    mcp::text(&result.unwrap())
}

/// Adds an item as a new legacy client that accepts no requests.
async fn add(node: &Node, item: &str) -> String {
    add_as(&node.mcp("/mcp", Era::Legacy).await, item).await
}

#[tokio::test]
async fn a_session_is_the_same_at_every_node_through_restarts_and_kills() {
    let Some((command, url)) = basket() else { return };
    let mut server = ServerProcess::start(&command, &[]).await;
    let mut cluster = Cluster::start(3).await;
    register(&cluster.nodes[0], &url).await;
    let mut items = Vec::new();
    let mut add_everywhere = async |cluster: &Cluster| {
        for node in cluster.live() {
            let item = items.len().to_string();
            items.push(item.clone());
            assert_eq!(
                add(&cluster.nodes[node], &item).await,
                items.join(" "),
                "at node {node}"
            );
        }
    };
    for node in &cluster.nodes {
        node.wait_online("shop").await;
    }
    add_everywhere(&cluster).await;

    for node in 0..3 {
        cluster.nodes[node].stop(PATIENCE).await;
        add_everywhere(&cluster).await;
        cluster.nodes[node].start_again().await;
        cluster.wait_stable().await;
    }
    add_everywhere(&cluster).await;

    cluster.nodes[1].kill().await;
    cluster.nodes[2].kill().await;
    cluster.wait_without_quorum(0).await;
    let alone = cluster.nodes[0]
        .call_tool("shop", "add", json!({ "item": "alone" }))
        .await;
    assert_eq!(alone["content"][0]["text"], "alone", "the API has no session");
    cluster.nodes[1].launch();
    cluster.nodes[2].start_again().await;
    cluster.nodes[1].wait_ready().await;
    cluster.wait_stable().await;
    add_everywhere(&cluster).await;

    server.kill().await;
    let _server = ServerProcess::start(&command, &[]).await;
    let after_loss = add(&cluster.nodes[1], "x").await;
    assert!(after_loss.starts_with("x\nThe earlier session"), "{after_loss}");
    assert_eq!(add(&cluster.nodes[2], "y").await, "x y");
}

#[tokio::test]
async fn a_client_without_a_session_keeps_its_cart_through_a_pause_and_without_a_majority() {
    let Some(command) = parts::fastmcp(3, "day/cart.py") else {
        return;
    };
    let address = lasting_address();
    let mut server = tokio::process::Command::new(&command[0]);
    let server = server.args(&command[1..]).env("PORT", address.port().to_string());
    let _server = server.kill_on_drop(true).spawn().unwrap();
    eventually("the server", PATIENCE, async || {
        tokio::net::TcpStream::connect(address).await.ok()
    })
    .await;
    let options = ClusterOptions::default().environment("TROUPE_UPSTREAM_CONNECTION_IDLE_MS_MAX", "1000");
    let mut cluster = options.start(3).await;
    register(&cluster.nodes[0], &format!("http://{address}/mcp")).await;
    let mut clients = Vec::new();
    for node in &cluster.nodes {
        node.wait_online("shop").await;
        clients.push(node.mcp("/mcp", Era::Modern).await);
    }
    assert_eq!(add_as(&clients[0], "a").await, "cart: a");
    assert_eq!(add_as(&clients[1], "b").await, "cart: a, b");
    // Longer than the idle time and the interval of its check.
    tokio::time::sleep(Duration::from_secs(3)).await;
    assert_eq!(add_as(&clients[2], "c").await, "cart: a, b, c");
    assert_eq!(add_as(&clients[0], "d").await, "cart: a, b, c, d");

    cluster.nodes[1].kill().await;
    cluster.nodes[2].kill().await;
    cluster.wait_without_quorum(0).await;
    assert_eq!(add_as(&clients[0], "e").await, "cart: a, b, c, d, e");
}

#[tokio::test]
async fn a_server_that_is_late_with_its_first_answer_keeps_its_generation() {
    let Some((command, url)) = basket() else { return };
    let _server = ServerProcess::start(&command, &[]).await;
    let server_address = url
        .trim_start_matches("http://")
        .trim_end_matches("/mcp")
        .to_owned();
    let proxy = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let proxy_url = format!("http://{}/mcp", proxy.local_addr().unwrap());
    tokio::spawn(async move {
        let _never_answered = proxy.accept().await;
        while let Ok((mut client, _)) = proxy.accept().await {
            let mut server = tokio::net::TcpStream::connect(&server_address).await.unwrap();
            tokio::spawn(async move { tokio::io::copy_bidirectional(&mut client, &mut server).await });
        }
    });
    let node = NodeOptions::default().start().await;
    register(&node, &proxy_url).await;
    let modern = node.mcp("/mcp", Era::Modern).await;
    assert_eq!(add_as(&modern, "a").await, "a");
    assert_eq!(add_as(&modern, "b").await, "b", "a modern request has no session");
    assert_eq!(add(&node, "a").await, "a");
    assert_eq!(add(&node, "b").await, "a b");

    let set = ["server", "set", "shop", "--generation", "legacy"];
    let printed = node.cli(&set).await;
    assert!(!printed.stderr.contains("has no effect"), "{}", printed.stderr);
    printed.ok();
    let has_session = async || {
        add_as(&modern, "c").await;
        add_as(&modern, "d").await.ends_with("c d").then_some(())
    };
    eventually("a session for the modern client", PATIENCE, has_session).await;
}

#[tokio::test]
async fn the_notice_of_a_new_session_is_not_lost_with_an_unread_result() {
    let Some((command, url)) = basket() else { return };
    let mut server = ServerProcess::start(&command, &[]).await;
    let node = Node::start().await;
    register(&node, &url).await;
    node.cli(&["server", "set", "shop", "--answer-within", "weigh=500ms"])
        .await
        .ok();
    let client = node.mcp("/mcp", Era::Legacy).await;
    assert_eq!(add_as(&client, "a").await, "a");

    server.kill().await;
    let _server = ServerProcess::start(&command, &[]).await;
    let early = mcp::text(&mcp::call(&client, "shop__weigh", json!({})).await.unwrap());
    assert!(early.contains("still running"), "{early}");
    let has_ended = async || {
        let calls = node.api.try_get("/api/v1/me/calls").await?;
        (calls["items"][0]["state"] == "succeeded").then_some(())
    };
    eventually("the end of the long call", PATIENCE, has_ended).await;
    let next = add_as(&client, "b").await;
    assert!(next.starts_with("b\nThe earlier session"), "{next}");
    assert_eq!(add_as(&client, "c").await, "b c");
}

/// Adds an item, and expects this basket and the notice of a new session.
async fn assert_told(client: &mcp::Client, item: &str, basket: &str, after: &str) {
    let result = add_as(client, item).await;
    let expected = format!("{basket}\nThe earlier session");
    assert!(result.starts_with(&expected), "after {after}: {result}");
}

#[tokio::test]
async fn each_client_is_told_once_of_a_change_that_replaces_its_session() {
    let Some((command, url)) = basket() else { return };
    let _server = ServerProcess::start(&command, &[]).await;
    let node = Node::start().await;
    register(&node, &url).await;
    let first = node.mcp("/mcp", Era::Legacy).await;
    let second = node.mcp("/mcp", Era::Legacy).await;
    let set_sharing = async |sharing| {
        let set = ["server", "set", "shop", "--sharing", sharing];
        node.cli(&set).await.ok();
    };
    let assert_both_told = async |after: &str| {
        assert_told(&first, "a", "a", after).await;
        assert_told(&second, "b", "a b", after).await;
        assert_eq!(add_as(&first, "c").await, "a b c", "after {after}");
        assert_eq!(add_as(&second, "d").await, "a b c d", "after {after}");
    };
    assert_eq!(add_as(&first, "x").await, "x");
    set_sharing("per_principal").await;
    assert_eq!(add_as(&second, "y").await, "x y", "that was the default");

    for sharing in ["shared", "per_principal", "shared"] {
        set_sharing(sharing).await;
        assert_both_told(sharing).await;
    }
    set_sharing("per_session").await;
    assert_told(&first, "a", "a", "per_session").await;
    assert_told(&second, "b", "b", "per_session").await;
    assert_eq!(add(&node, "n").await, "n", "a new client has lost nothing");
    set_sharing("per_principal").await;
    assert_both_told("per_principal").await;

    node.cli(&["server", "restart", "shop"]).await.ok();
    assert_both_told("a restart").await;
    node.cli(&["server", "disable", "shop"]).await.ok();
    node.cli(&["server", "enable", "shop"]).await.ok();
    assert_both_told("a time without the server").await;

    let file = node.scratch().join("renamed.toml");
    for (old, new) in [("shop", "store"), ("store", "shop")] {
        let setup = format!(
            "[servers.{new}]\nurl = \"{url}\"\nsharing = \"per_principal\"\n[former.servers]\n{new} = \"{old}\"\n"
        );
        std::fs::write(&file, setup).unwrap();
        node.cli(&["apply", file.to_str().unwrap()]).await.ok();
        node.wait_online(new).await;
    }
    assert_both_told("a rename").await;
}

#[tokio::test]
async fn a_shared_session_is_the_same_at_every_node_and_each_user_is_told_of_its_loss() {
    let Some((command, url)) = basket() else { return };
    let mut server = ServerProcess::start(&command, &[]).await;
    let mut cluster = Cluster::start(3).await;
    let first = &cluster.nodes[0];
    first.cli(&["user", "add", "ada"]).await.ok();
    let key = first.cli(&["key", "add", "laptop", "--user", "ada"]).await.ok();
    let shared = ["server", "add", "shop", "--sharing", "shared", "--url", &url];
    first.cli(&shared).await.ok();
    let add_as_ada = async |node: &Node, item: &str| {
        let client = mcp::connect(&node.url("/mcp"), Some(key.trim()), Era::Legacy).await;
        add_as(&client, item).await
    };
    for node in &cluster.nodes {
        node.wait_online("shop").await;
    }
    assert_eq!(add(&cluster.nodes[0], "a").await, "a");
    assert_eq!(add_as_ada(&cluster.nodes[1], "b").await, "a b");
    assert_eq!(add(&cluster.nodes[2], "c").await, "a b c");

    let mut items = "a b c".to_owned();
    for node in 0..3 {
        cluster.nodes[node].stop(PATIENCE).await;
        items += " d";
        assert_eq!(add_as_ada(&cluster.nodes[(node + 1) % 3], "d").await, items);
        cluster.nodes[node].start_again().await;
        cluster.wait_stable().await;
        items += " e";
        assert_eq!(add(&cluster.nodes[node], "e").await, items);
    }

    server.kill().await;
    let _server = ServerProcess::start(&command, &[]).await;
    let of_admin = add(&cluster.nodes[0], "x").await;
    assert!(of_admin.starts_with("x\nThe earlier session"), "{of_admin}");
    let of_ada = add_as_ada(&cluster.nodes[1], "y").await;
    assert!(of_ada.starts_with("x y\nThe earlier session"), "{of_ada}");
    assert_eq!(add_as_ada(&cluster.nodes[2], "z").await, "x y z");
    assert_eq!(add(&cluster.nodes[1], "w").await, "x y z w");
}

#[tokio::test]
async fn the_entry_for_codex_is_legacy_at_urls_and_modern_at_commands() {
    let Some((command, url)) = basket() else { return };
    let Some(asking) = parts::python_server("asks_during_call.py") else {
        return;
    };
    let _server = ServerProcess::start(&command, &[]).await;
    let node = Node::start().await;
    register(&node, &url).await;
    node.add_server_with("desk", &["--stateless"], &asking).await;
    let mut add = tokio::process::Command::new(binary::path());
    add.args(["client", "add", "codex", "--data"]).arg(node.data());
    let added = add.env_clear().env("HOME", node.scratch()).output();
    assert!(added.await.unwrap().status.success());
    let file = std::fs::read_to_string(node.scratch().join(".codex/config.toml")).unwrap();
    let arguments = file.lines().find_map(|line| line.strip_prefix("args = "));
    let arguments: Vec<String> = serde_json::from_str(arguments.unwrap()).unwrap();

    let options = || WindowOptions {
        arguments: arguments.clone(),
        capabilities: json!({ "elicitation": { "form": {} } }),
        ..WindowOptions::new(&node, Era::Modern)
    };
    let mut window = options().open().await;
    window.call("shop__add", json!({ "item": "a" })).await;
    assert_eq!(window.call("shop__add", json!({ "item": "b" })).await, "a b");

    let refused = window.try_call("desk__remove", json!({ "item": "a" })).await;
    let advice = "troupe server set desk --generation legacy";
    assert!(refused.to_string().contains(advice), "{refused}");
    node.cli(&["server", "set", "desk", "--generation", "legacy"])
        .await
        .ok();
    let mut window = options().open().await;
    assert_eq!(
        window.call("desk__remove", json!({ "item": "a" })).await,
        "accept"
    );
    assert_eq!(window.forms, ["Remove a?"]);
}

#[tokio::test]
async fn a_chosen_generation_that_the_server_lacks_is_named() {
    let Some(command) = parts::fastmcp(3, "day/cart.py") else {
        return;
    };
    let address = lasting_address();
    let mut server = tokio::process::Command::new(&command[0]);
    let server = server.args(&command[1..]).env("PORT", address.port().to_string());
    let _server = server.kill_on_drop(true).spawn().unwrap();
    eventually("the server", PATIENCE, async || {
        tokio::net::TcpStream::connect(address).await.ok()
    })
    .await;
    let node = Node::start().await;
    register(&node, &format!("http://{address}/mcp")).await;
    let set = ["server", "set", "shop", "--generation", "modern"];
    let notes = node.cli(&set).await.stderr;
    let warning = "--generation modern has no effect";
    assert!(notes.contains(warning), "{notes}");
    let warns = async || node.cli(&["status"]).await.ok().contains(warning);
    eventually("the warning", PATIENCE, async || warns().await.then_some(())).await;
    node.cli(&["server", "set", "shop", "--generation", "auto"])
        .await
        .ok();
    assert!(!warns().await);
}
