//! A sandboxed server has the same package versions on each node.

use std::fs;

use serde_json::{Value, json};
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::node::free_address;
use troupe_tests::{Api, Cluster, ClusterOptions, Node, ServerProcess, eventually, parts};

const REGISTRY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/servers/library_registry.py");
/// With the version of the dependency.
const GREETING: &str = "Hello from 1.0.0";

async fn placement(node: &Node) -> Value {
    let server = node.api.get("/api/v1/servers/hello").await.ok();
    server["placement"].clone()
}

fn index_of(name: &Value) -> Option<usize> {
    (0..3).find(|node| *name == Cluster::name(*node))
}

/// The file beside an installation names the program once the installation is complete.
fn has_installation(node: &Node) -> bool {
    let files = fs::read_dir(node.data().join("servers/hello/packages"));
    let mut files = files.into_iter().flatten().flatten();
    files.any(|file| fs::read_to_string(file.path()).is_ok_and(|program| !program.is_empty()))
}

/// The server's answer, once it runs on this node.
async fn greeting_on(cluster: &Cluster, index: usize) -> String {
    let node = &cluster.nodes[index];
    eventually("the server runs on the node", SETTLED_WITHIN, async || {
        let placement = placement(node).await;
        (placement["nodes"] == json!([Cluster::name(index)]) && placement["moving_to"].is_null())
            .then_some(())
    })
    .await;
    node.wait_online("hello").await;
    let path = "/api/v1/servers/hello/tools/greet/call";
    let answer = node.api.post(path, &json!({ "arguments": {} })).await.ok();
    let text = answer["result"]["content"][0]["text"].as_str();
    text.unwrap_or_else(|| panic!("{answer:#}")).to_owned()
}

/// A package registry, and the options for nodes that use it.
async fn start_registry() -> (ServerProcess, Api, ClusterOptions) {
    let address = free_address();
    let line = ["python3", REGISTRY, &address.port().to_string()].map(str::to_owned);
    let process = ServerProcess::start(&line.to_vec(), &[]).await;
    let registry = Api::new(format!("http://{address}"), None);
    let options = ClusterOptions::default().environment("NPM_CONFIG_REGISTRY", &format!("http://{address}/"));
    (process, registry, options)
}

#[tokio::test]
async fn a_server_moves_with_its_versions_while_the_registry_is_away_or_has_newer_ones() {
    if parts::sandbox().is_none() {
        return;
    }
    let (_process, registry, options) = start_registry().await;
    let cluster = options.start(3).await;
    let command = ["npx", "-y", "greeter@1.0.0"].map(str::to_owned);
    cluster.nodes[0]
        .add_server_with("hello", &["--sandbox"], &command)
        .await;
    cluster.nodes[0].wait_online("hello").await;

    let (first, second) = eventually("a second node has the packages", SETTLED_WITHIN, async || {
        let placement = placement(&cluster.nodes[0]).await;
        let first = index_of(&placement["nodes"][0])?;
        let second = index_of(&placement["second"])?;
        has_installation(&cluster.nodes[second]).then_some((first, second))
    })
    .await;
    let third = 3 - first - second;
    assert_eq!(greeting_on(&cluster, first).await, GREETING);
    assert!(!has_installation(&cluster.nodes[third]));

    let away = json!({ "versions": ["1.0.0", "1.1.0"], "is_up": false });
    registry.post("/state", &away).await.ok();
    let witness = &cluster.nodes[second];
    witness.cli(&["node", "drain", &Cluster::name(first)]).await.ok();
    assert_eq!(greeting_on(&cluster, second).await, GREETING);

    registry.post("/state", &json!({ "is_up": true })).await.ok();
    let target = json!({ "node": Cluster::name(third) });
    witness.api.post("/api/v1/servers/hello/move", &target).await.ok();
    assert_eq!(greeting_on(&cluster, third).await, GREETING);
}

#[tokio::test]
async fn a_failed_installation_is_not_blamed_on_the_command() {
    if parts::sandbox().is_none() {
        return;
    }
    let (_process, registry, options) = start_registry().await;
    registry.post("/state", &json!({ "is_up": false })).await.ok();
    let cluster = options
        .environment("NPM_CONFIG_FETCH_RETRIES", "0")
        .start(1)
        .await;
    let node = &cluster.nodes[0];
    let server = json!({ "name": "hello", "command": "npx", "args": ["-y", "greeter@1.0.0"], "sandbox": {} });
    node.api.post("/api/v1/servers", &server).await.ok();
    node.wait_status("hello", "offline").await;
    let status = node.cli(&["status"]).await.stdout;
    let words: Vec<&str> = status.split_whitespace().collect();
    assert!(
        words.join(" ").contains("`troupe server move hello NODE`"),
        "{status}"
    );
}
