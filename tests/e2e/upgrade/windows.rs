//! `troupe connect` of either release works with nodes of the other, and each window keeps its state throughout.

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

pub async fn open_window(program: impl AsRef<OsStr>, node: &Node, era: Era) -> Client {
    let mut command = Command::new(program);
    command.args(["connect", "--legacy-urls", "--key"]).arg(&node.key);
    command.arg("--node").arg(node.url("")).kill_on_drop(true);
    let process = TokioChildProcess::new(command).expect("the command starts");
    let client = ClientConfig::default().serve_with_lifecycle(process, era.lifecycle());
    client.await.expect("the client connects")
}

/// Returns the basket with the item.
pub async fn add_item(window: &Client, server: &str, item: &str) -> String {
    let result = mcp::call(window, &format!("{server}__add"), json!({ "item": item })).await;
    mcp::text(&result.expect("a result"))
}

/// Starts a server whose sessions each have a basket, and returns its URL.
pub async fn start_basket() -> Option<(ServerProcess, String)> {
    let mut basket = parts::python_server("basket.py")?;
    let address = lasting_address();
    basket.push(address.port().to_string());
    Some((
        ServerProcess::start(&basket, &[]).await,
        format!("http://{address}/mcp"),
    ))
}

#[tokio::test]
#[ignore = "needs the released program: make test-upgrade"]
async fn windows_keep_their_own_sessions_across_releases() {
    let Some((_basket, url)) = start_basket().await else {
        return;
    };
    let mut cluster = ClusterOptions::default().program(released()).start(3).await;
    cluster.nodes[0].add_url_server("shop", &url).await;
    for node in 0..2 {
        replace_program(&mut cluster, node, None).await;
    }
    wait_released(&cluster, 0, &["node-2"]).await;

    let mut windows = Vec::new();
    for era in [Era::Legacy, Era::Modern] {
        for (program, node) in [
            (released(), 0),
            (binary::path().to_owned(), 0),
            (binary::path().to_owned(), 2),
        ] {
            cluster.nodes[node].wait_tools("shop").await;
            let window = open_window(program, &cluster.nodes[node], era).await;
            let item = format!("item-{}", windows.len());
            assert_eq!(add_item(&window, "shop", &item).await, item);
            windows.push((window, item));
        }
    }

    replace_program(&mut cluster, 2, None).await;
    for node in 0..3 {
        wait_released(&cluster, node, &[]).await;
    }
    for (window, item) in windows {
        assert_eq!(add_item(&window, "shop", "rice").await, format!("{item} rice"));
    }
}
