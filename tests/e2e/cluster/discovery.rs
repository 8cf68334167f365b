//! Nodes that find each other without a join string, as in Kubernetes: by DNS or from a list, with a shared secret.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::dns::DnsServer;
use troupe_tests::load::calls;
use troupe_tests::network::{Network, isolated};
use troupe_tests::node::lasting_address;
use troupe_tests::scene::Scene;
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::{Cluster, ClusterOptions, Node, NodeOptions, eventually, process};

const JOURNAL_SERVER: &str = env!("CARGO_BIN_EXE_journal-server");
/// Stateless servers, of which the new nodes take their share.
const PLACED_SERVERS: usize = 22;
const CALLED_EVERY: Duration = Duration::from_secs(1);
const STOPPED_WITHIN: Duration = Duration::from_secs(60);

/// A file with join secrets, one per line.
fn secret_file(folder: &Path, name: &str, secrets: &[&str]) -> PathBuf {
    let file = folder.join(name);
    let lines = secrets.iter().map(|secret| format!("{}\n", secret.repeat(32)));
    fs::write(&file, lines.collect::<String>()).expect("the secret is written");
    fs::set_permissions(&file, Permissions::from_mode(0o600)).expect("a private file");
    file
}

fn members(status: &serde_json::Value) -> usize {
    status["members"].as_array().map_or(0, Vec::len)
}

#[test]
fn nodes_found_by_dns_scale_and_replace_a_lost_one_without_failed_calls() {
    isolated(
        "discovery::nodes_found_by_dns_scale_and_replace_a_lost_one_without_failed_calls",
        scale(),
    );
}

async fn scale() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let secret = secret_file(folder.path(), "secret", &["a"]);
    let network = Network::new(5);
    let dns = DnsServer::start(network.router()).await;
    network.resolve_at_router();
    let publish = |nodes: usize| dns.set((0..nodes).map(|node| network.address(node)));

    publish(3);
    let options = ClusterOptions::default()
        .network(&network)
        .environment("TROUPE_CLUSTER_DISCOVERY", "nodes.troupe.test:7501")
        .environment("TROUPE_CLUSTER_JOIN_SECRET_FILE", &secret.display().to_string());
    let cluster = options.start_together(3).await;
    let upstream = HttpUpstream::start_at(network.router()).await;
    let mut scene = Scene::set_in(cluster, upstream, JOURNAL_SERVER).await;
    let servers = scene.add_stateless(PLACED_SERVERS, JOURNAL_SERVER).await;

    // 3 → 5 → 3 under load
    let scaled = Instant::now();
    let apis = scene.cluster.apis();
    let traffic = scene.traffic().await;
    let calls: Vec<_> = servers
        .iter()
        .map(|(_, name)| calls::placed(&apis, name, 1, CALLED_EVERY))
        .collect();
    publish(5);
    scene.cluster.grow(2).await;
    scene.cluster.wait_settled().await;
    scene.cluster.wait_voters(5).await;
    let new_nodes = [3, 4].map(|node| scene.cluster.nodes[node].pid());
    eventually("a placed server at a new node", SETTLED_WITHIN, async || {
        let mut processes = new_nodes.into_iter().flat_map(process::descendants);
        let is_server = |pid: u32| process::command_line(pid).contains("journal-server");
        processes.any(is_server).then_some(())
    })
    .await;
    publish(3);
    // A removed node runs for ten more seconds, and its command waits for that. The next removal need not.
    let cluster = &scene.cluster;
    let remove = async |node: usize| {
        let name = Cluster::name(node);
        cluster.nodes[node].cli(&["node", "remove", &name]).await.ok();
    };
    tokio::join!(remove(4), async {
        eventually("the first removal", SETTLED_WITHIN, async || {
            (members(&cluster.try_status(3).await?) == 4).then_some(())
        })
        .await;
        remove(3).await;
    });
    for node in [4, 3] {
        scene.cluster.nodes[node].wait_exit(STOPPED_WITHIN).await;
    }
    let mut removed = scene.cluster.nodes.split_off(3);
    scene.cluster.wait_settled().await;
    scene.cluster.wait_voters(3).await;
    let outcome = traffic.finish().await;
    for load in calls {
        let account = load.account().await;
        account.assert_all_succeeded("calls of servers that moved", scaled);
    }
    for (what, account) in [("placed", &outcome.placed), ("session", &outcome.sessions)] {
        account.assert_all_succeeded(&format!("{what} calls while the cluster was scaled"), scaled);
    }
    scene.assert_holds(&outcome).await;

    // A node is killed, and its volume is lost.
    let traffic = scene.traffic().await;
    scene.cluster.kill(2).await;
    scene.cluster.wait_state(2, "down").await;
    scene.cluster.nodes[2].wipe();
    scene.cluster.nodes[2].start_again().await;
    scene.cluster.wait_settled().await;
    scene.cluster.wait_voters(3).await;
    let outcome = traffic.finish().await;
    scene.assert_holds(&outcome).await;
    let status = scene.cluster.status(0).await;
    assert_eq!(
        members(&status),
        3,
        "the new node replaces the lost one: {status}"
    );

    // A removed node that starts again on its former data joins as a new member.
    publish(4);
    scene.cluster.nodes.push(removed.swap_remove(0));
    scene.cluster.nodes[3].start_again().await;
    scene.cluster.wait_settled().await;
    let status = scene.cluster.status(0).await;
    assert_eq!(members(&status), 4, "{status}");
}

/// Nodes on loopback with a list of their addresses.
struct ListedNodes {
    addresses: Vec<String>,
}

impl ListedNodes {
    fn create(&self, number: usize, secret: &Path) -> Node {
        let name = Cluster::name(number);
        let options = NodeOptions::default()
            .arguments(&["--cluster-listen", &self.addresses[number], "--name", &name])
            .environment("TROUPE_CLUSTER_DISCOVERY", &self.addresses[..3].join(","))
            .environment("TROUPE_CLUSTER_JOIN_SECRET_FILE", &secret.display().to_string());
        let mut node = options.create();
        if number > 0 {
            node.use_key("of the first node");
        }
        node
    }
}

#[tokio::test]
async fn listed_nodes_start_together_and_a_secret_is_rotated_without_restarts() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let secret = secret_file(folder.path(), "secret", &["a"]);
    let listed = ListedNodes {
        addresses: (0..5).map(|_| lasting_address().to_string()).collect(),
    };
    let mut nodes: Vec<Node> = (0..3).map(|number| listed.create(number, &secret)).collect();
    // The first one by name starts last.
    for node in nodes.iter_mut().rev() {
        node.launch();
    }
    for node in &mut nodes {
        node.wait_ready().await;
    }
    let count = async || members(&nodes[0].api.get("/api/v1/cluster").await.ok());
    eventually("one cluster of three", SETTLED_WITHIN, async || {
        (count().await == 3).then_some(())
    })
    .await;

    let only_new = secret_file(folder.path(), "new", &["b"]);
    let mut fourth = listed.create(3, &only_new);
    fourth.launch();
    eventually("the unknown secret is reported", SETTLED_WITHIN, async || {
        fourth.log().contains("different join secrets").then_some(())
    })
    .await;
    assert_eq!(count().await, 3);
    secret_file(folder.path(), "secret", &["b", "a"]);
    fourth.wait_ready().await;
    assert_eq!(count().await, 4);

    secret_file(folder.path(), "secret", &["b"]);
    let only_old = secret_file(folder.path(), "old", &["a"]);
    let mut fifth = listed.create(4, &only_old);
    fifth.launch();
    eventually("the revoked secret is refused", SETTLED_WITHIN, async || {
        fifth.log().contains("different join secrets").then_some(())
    })
    .await;
    assert_eq!(count().await, 4);
    fifth.kill().await;
}
