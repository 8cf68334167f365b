//! Nodes whose addresses change.

use std::time::Duration;

use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::node::lasting_address;
use troupe_tests::{Cluster, eventually};

const STOPPED_WITHIN: Duration = Duration::from_secs(60);

#[tokio::test]
async fn nodes_that_all_return_with_new_addresses_find_each_other_and_keep_their_data() {
    let mut cluster = Cluster::start(3).await;
    cluster.wait_writable(0, "kept").await;
    let mut addresses = Vec::new();
    for node in &mut cluster.nodes {
        node.kill().await;
        let address = lasting_address().to_string();
        node.set_option("--cluster-listen", &address);
        addresses.push(address);
    }
    cluster.nodes[0].launch();
    cluster.status(0).await;
    let advice = cluster.wait_warning(0, "isolated", "").await;
    assert!(advice.contains("cluster.discovery"), "{advice}");
    cluster.nodes[0].kill().await;

    for node in &mut cluster.nodes {
        node.set_environment("TROUPE_CLUSTER_DISCOVERY", &addresses.join(","));
        node.launch();
    }
    for node in &mut cluster.nodes {
        node.wait_ready().await;
    }
    cluster.wait_stable().await;
    cluster.wait_writable(2, "later").await;
    for node in &cluster.nodes {
        node.api.get("/api/v1/servers/kept").await.ok();
    }
    let listed = cluster.nodes[1].cli(&["node", "list"]).await.ok();
    assert!(
        addresses.iter().all(|address| listed.contains(address)),
        "{listed}"
    );
}

#[tokio::test]
async fn a_node_that_its_peers_cannot_dial_says_so() {
    let mut cluster = Cluster::start(2).await;
    let vanished = lasting_address().to_string();
    let second = &mut cluster.nodes[1];
    second.stop(STOPPED_WITHIN).await;
    second.set_environment("TROUPE_CLUSTER_ADVERTISE", &vanished);
    second.start_again().await;
    for node in 0..2 {
        let text = cluster.wait_warning(node, "address_unreachable", "node-1").await;
        assert!(
            text.contains(&format!("node-0 cannot connect to node node-1 at {vanished}")),
            "{text}"
        );
    }
    let checked = cluster.nodes[1].cli(&["doctor"]).await.stdout;
    assert!(checked.contains("cannot connect to node node-1"), "{checked}");

    let second = &mut cluster.nodes[1];
    second.stop(STOPPED_WITHIN).await;
    second.set_environment("TROUPE_CLUSTER_ADVERTISE", "");
    second.start_again().await;
    cluster.wait_stable().await;
    eventually("the end of the warning", SETTLED_WITHIN, async || {
        let status = cluster.nodes[0].api.get("/api/v1/status").await.text;
        (!status.contains("address_unreachable")).then_some(())
    })
    .await;
}
