//! `troupe connect` of either release works with nodes of the other, and windows count after the upgrade.

use std::ffi::OsStr;

use rmcp::ClientServiceExt;
use rmcp::model::ClientConfig;
use rmcp::transport::TokioChildProcess;
use serde_json::json;
use tokio::process::Command;
use troupe_tests::mcp::{self, Client, Era};
use troupe_tests::node::lasting_address;
use troupe_tests::{ClusterOptions, Node, ServerProcess, binary, parts};

use super::{released, replace_program, wait_released};

async fn open_window(program: impl AsRef<OsStr>, node: &Node, era: Era) -> Client {
    let mut command = Command::new(program);
    command.args(["connect", "--legacy-urls", "--key"]).arg(&node.key);
    command.arg("--node").arg(node.url("")).kill_on_drop(true);
    let process = TokioChildProcess::new(command).expect("the command starts");
    let client = ClientConfig::default().serve_with_lifecycle(process, era.lifecycle());
    client.await.expect("the client connects")
}

/// Returns the basket with the item.
async fn add_item(window: &Client, server: &str, item: &str) -> String {
    let result = mcp::call(window, &format!("{server}__add"), json!({ "item": item })).await;
    mcp::text(&result.expect("a result"))
}

/// Opens a window, which must find the items of all earlier ones, and closes it.
async fn assert_shared(
    program: impl AsRef<OsStr>,
    node: &Node,
    era: Era,
    server: &str,
    items: &mut Vec<String>,
) {
    node.wait_tools(server).await;
    let window = open_window(program, node, era).await;
    let item = format!("item-{}", items.len());
    let basket = add_item(&window, server, &item).await;
    items.push(item);
    assert_eq!(basket, items.join(" "), "{server}, {era:?}");
    window.cancel().await.expect("the client ends");
}

#[tokio::test]
#[ignore = "needs the released program: make test-upgrade"]
async fn connect_works_across_releases_and_windows_count_once_all_members_are_upgraded() {
    let Some(mut basket) = parts::python_server("basket.py") else {
        return;
    };
    let address = lasting_address();
    basket.push(address.port().to_string());
    let _basket = ServerProcess::start(&basket, &[]).await;
    let url = format!("http://{address}/mcp");
    let mut cluster = ClusterOptions::default().program(released()).start(3).await;
    cluster.nodes[0]
        .cli(&["server", "add", "shop", "--url", &url])
        .await
        .ok();
    let add = [
        "server",
        "add",
        "private",
        "--url",
        &url,
        "--sharing",
        "per_session",
    ];
    cluster.nodes[0].cli(&add).await.ok();
    for node in 0..2 {
        replace_program(&mut cluster, node, None).await;
    }
    wait_released(&cluster, 0, &["node-2"]).await;

    let mut shop_items = Vec::new();
    for era in [Era::Legacy, Era::Modern] {
        assert_shared(released(), &cluster.nodes[0], era, "shop", &mut shop_items).await;
        assert_shared(binary::path(), &cluster.nodes[2], era, "shop", &mut shop_items).await;
    }
    // One released member is enough for the windows of a key to be one client, even at an upgraded node.
    let mut private_items = Vec::new();
    for _ in 0..2 {
        assert_shared(
            binary::path(),
            &cluster.nodes[0],
            Era::Modern,
            "private",
            &mut private_items,
        )
        .await;
    }
    let early = open_window(binary::path(), &cluster.nodes[0], Era::Modern).await;

    replace_program(&mut cluster, 2, None).await;
    for node in 0..3 {
        wait_released(&cluster, node, &[]).await;
    }
    let node = &cluster.nodes[0];
    let late = open_window(binary::path(), node, Era::Modern).await;
    assert_eq!(add_item(&early, "private", "tea").await, "tea");
    assert_eq!(add_item(&late, "private", "milk").await, "milk");
    assert_eq!(add_item(&early, "private", "rice").await, "tea rice");

    // The released command has no window, and a stored server keeps its sharing.
    assert_shared(released(), node, Era::Modern, "private", &mut private_items).await;
    for era in [Era::Legacy, Era::Modern] {
        assert_shared(released(), node, era, "shop", &mut shop_items).await;
        assert_shared(binary::path(), node, era, "shop", &mut shop_items).await;
    }
}
