//! A person's session at a server with a URL: it is the same through every node, and its loss is never silent.

use std::time::Duration;

use serde_json::json;
use troupe_tests::mcp::{self, Era};
use troupe_tests::node::lasting_address;
use troupe_tests::parts::CommandLine;
use troupe_tests::{Cluster, ClusterOptions, Node, NodeOptions, ServerProcess, eventually, parts};

const PATIENCE: Duration = Duration::from_secs(60);

/// The command of the basket server, and its URL.
fn basket() -> Option<(CommandLine, String)> {
    let address = lasting_address();
    let mut command = parts::python_server("basket.py")?;
    command.push(address.port().to_string());
    Some((command, format!("http://{address}/mcp")))
}

async fn register(node: &Node, url: &str) {
    let added = node
        .cli(&["server", "add", "shop", "--require-online", "--url", url])
        .await;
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

    node.cli(&["server", "set", "shop", "--generation", "legacy"])
        .await
        .ok();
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
