//! The files of catalogues and of kept results pass between the releases.

use serde_json::json;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::files::files_containing;
use troupe_tests::mcp::{self, Era};
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::{ClusterOptions, Node, NodeOptions, eventually};

use super::{STOPPED_WITHIN, released, replace_program};

async fn add_catalog(node: &Node, name: &str) {
    let entry = json!({
        "name": format!("com.example/{name}"),
        "description": "Greets",
        "version": "1.0.0",
        "remotes": [{ "type": "streamable-http", "url": "https://example.com/mcp" }],
    });
    let file = json!({ "content": json!([entry]).to_string() });
    node.api
        .put(&format!("/api/v1/catalogs/{name}"), &file)
        .await
        .ok();
}

async fn wait_catalog(node: &Node, name: &str) {
    let path = format!("/api/v1/catalog-entries?search={name}");
    eventually("the entry", SETTLED_WITHIN, async || {
        let found = node.api.get(&path).await.ok()["items"].to_string();
        found.contains(&format!("com.example/{name}")).then_some(())
    })
    .await;
}

#[tokio::test]
#[ignore = "needs the released program: make test-upgrade"]
async fn a_single_node_keeps_its_catalogue() {
    let mut node = NodeOptions::default().program(released()).start().await;
    add_catalog(&node, "company").await;
    node.stop(STOPPED_WITHIN).await;
    node.use_program(None);
    node.start_again().await;
    wait_catalog(&node, "company").await;

    node.cli(&["node", "compact"]).await.ok();
    node.kill().await;
    node.start_again().await;
    wait_catalog(&node, "company").await;
}

#[tokio::test]
#[ignore = "needs the released program: make test-upgrade"]
async fn catalogues_and_results_are_copied_in_both_directions() {
    let mut cluster = ClusterOptions::default().program(released()).start(3).await;
    let upstream = HttpUpstream::start().await;
    let server = json!({ "name": "shop", "url": upstream.url });
    cluster.nodes[0].api.post("/api/v1/servers", &server).await.ok();
    let guard = ["guard", "set", "links", "--keep-results-over", "10000"];

    // Each time, the writer is the only node of its release.
    for (upgraded, writer, name) in [(0, 0, "upgraded"), (1, 2, "released")] {
        replace_program(&mut cluster, upgraded, None).await;
        cluster.nodes[0].cli(&guard).await.ok();
        let writer = &cluster.nodes[writer];
        add_catalog(writer, name).await;
        writer.wait_tools("shop").await;
        let text = format!("result of the {name} node ").repeat(2_000);
        let client = writer.mcp("/mcp", Era::Modern).await;
        let result = mcp::call(&client, "shop__echo", json!({ "text": text })).await;
        let result = serde_json::to_value(result.expect("a result")).expect("JSON");
        let link = result["content"][1]["uri"].as_str().expect("a link");
        let read = json!({ "uri": link.strip_prefix("troupe://shop/") });

        let has_file = |node: &&Node| !files_containing(&node.data().join("blobs"), &text[..40]).is_empty();
        assert_eq!(cluster.nodes.iter().filter(has_file).count(), 2);
        for node in &cluster.nodes {
            wait_catalog(node, name).await;
            node.wait_tools("shop").await;
            let answer = node.api.post("/api/v1/servers/shop/resources/read", &read).await;
            assert!(answer.ok().to_string().contains(&text), "{link}");
        }
    }
}
