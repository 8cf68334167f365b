//! What may befall a node's own machine: a disk that is slow, hangs or is full, a clock that jumps.

use std::time::{Duration, Instant};

use serde_json::{Value, json};
use troupe_tests::cluster::{SETTLED_WITHIN, STALL_TOLERANCE};
use troupe_tests::machine::Machines;
use troupe_tests::network::{fill_disk, isolated, mount_disk};
use troupe_tests::report::percentile;
use troupe_tests::scene::{Scene, Traffic};
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::{Cluster, ClusterOptions, Node, NodeOptions, eventually};

const JOURNAL_SERVER: &str = env!("CARGO_BIN_EXE_journal-server");
/// Writes for which each state of a disk is watched.
const WRITES: usize = 5;
const HOUR_S: i64 = 3_600;

async fn scene_on(machines: &Machines, nodes: usize) -> Scene {
    let cluster = ClusterOptions::default().machines(machines).start(nodes).await;
    Scene::set_in(cluster, HttpUpstream::start().await, JOURNAL_SERVER).await
}

#[tokio::test]
async fn a_slow_disk_only_delays_writes() {
    with_syncs_longer_by(Duration::from_millis(250)).await;
}

/// The margin that the test above has for machines whose disks are slow by themselves.
#[tokio::test]
#[ignore = "long: make faults"]
async fn a_very_slow_disk_only_delays_writes() {
    with_syncs_longer_by(Duration::from_millis(600)).await;
}

/// Waits for some writes, and for at least as long as a lease lasts.
async fn watch(traffic: &Traffic) {
    tokio::join!(
        traffic.registry.wait_acknowledged(WRITES),
        tokio::time::sleep(STALL_TOLERANCE * 5 / 4)
    );
}

async fn with_syncs_longer_by(slow: Duration) {
    let machines = Machines::new();
    let scene = scene_on(&machines, 3).await;
    let traffic = scene.traffic().await;
    let leader = scene.cluster.leader().await;
    let set_slow = |nodes: &[usize]| {
        for node in 0..3 {
            machines.set_sync(node, slow * u32::from(nodes.contains(&node)));
        }
    };
    for node in [(leader + 1) % 3, leader] {
        set_slow(&[node]);
        watch(&traffic).await;
    }
    set_slow(&[0, 1, 2]);
    let from = Instant::now();
    watch(&traffic).await;
    let until = Instant::now();
    set_slow(&[]);
    traffic.wait_flowing().await;
    let outcome = traffic.finish().await;
    // Not each of them: what is written while a sync is held back goes to the disk with it.
    let median = percentile(&mut outcome.registry.writes.between(from, until).lengths(), 50);
    assert!(median >= slow, "written in {median:?}: the disks were not slow");
    scene.assert_holds(&outcome).await;
}

#[tokio::test]
#[ignore = "long: make faults"]
async fn a_leader_whose_disk_hangs_is_replaced() {
    const HANGS: Duration = Duration::from_secs(15);
    let machines = Machines::new();
    let scene = scene_on(&machines, 3).await;
    let traffic = scene.traffic().await;
    let leader = scene.cluster.leader().await;
    machines.set_sync(leader, HANGS);
    scene
        .cluster
        .wait_writable((leader + 1) % 3, "by-the-others")
        .await;
    watch(&traffic).await;
    machines.set_sync(leader, Duration::ZERO);
    // the sync that is under way takes its time
    eventually("the slow node follows again", SETTLED_WITHIN, async || {
        let (status, _) = scene.cluster.register(leader, "after").await;
        matches!(status, 201 | 409).then_some(())
    })
    .await;
    scene.cluster.wait_settled().await;
    let outcome = traffic.finish().await;
    scene.assert_safe(&outcome).await;
    outcome
        .modern
        .assert_all_succeeded("modern clients that retry once", outcome.began);
}

/// What a node says of another's clock, in seconds ahead of its own.
fn clock_warning(status: &Value, node: &str) -> Option<i64> {
    let warnings = status["warnings"].as_array().expect("warnings");
    let skews = warnings.iter().filter(|warning| warning["kind"] == "clock_skew");
    let mut of_node = skews.filter(|warning| warning["node"] == node);
    of_node.next()?["skew_ms"].as_i64().map(|ms| ms / 1_000)
}

/// Waits until the others say that the clock of this node is so much ahead, or nothing of it.
async fn wait_clock_warning(cluster: &Cluster, node: usize, ahead_s: i64) {
    let id = cluster.status(node).await["node_id"].clone();
    let id = id.as_str().expect("an id");
    for witness in (0..cluster.nodes.len()).filter(|witness| *witness != node) {
        let what = format!("node-{witness} says that the clock of node-{node} is {ahead_s} s ahead");
        eventually(&what, SETTLED_WITHIN, async || {
            let said = clock_warning(&cluster.try_status(witness).await?, id);
            match said {
                None => ahead_s == 0,
                Some(said) => ahead_s != 0 && said.abs_diff(ahead_s) <= 2,
            }
            .then_some(())
        })
        .await;
    }
    let witness = (node + 1) % cluster.nodes.len();
    let printed = cluster.nodes[witness].cli(&["status"]).await.ok();
    let warning = format!("the clock of node {} differs", Cluster::name(node));
    assert_eq!(printed.contains(&warning), ahead_s != 0, "{printed}");
}

#[tokio::test]
async fn a_clock_jump_of_an_hour_only_causes_a_warning() {
    let machines = Machines::new();
    let scene = scene_on(&machines, 3).await;
    let cluster = &scene.cluster;
    let traffic = scene.traffic().await;
    let leader = cluster.leader().await;
    let other = (leader + 1) % 3;
    let before = term(cluster, other).await;
    for (node, ahead_s) in [(leader, HOUR_S), (leader, 0), (other, -HOUR_S), (other, 0)] {
        machines.set_clock(node, ahead_s);
        wait_clock_warning(cluster, node, ahead_s).await;
        traffic.wait_flowing().await;
        assert_eq!(
            term(cluster, other).await,
            before,
            "an election after a jump of node-{node}"
        );
    }
    let outcome = traffic.finish().await;
    scene.assert_holds(&outcome).await;
    outcome.assert_all_succeeded();
}

async fn term(cluster: &Cluster, node: usize) -> u64 {
    let status = cluster.status(node).await;
    status["log"]["term"].as_u64().expect("a term")
}

#[tokio::test]
async fn join_strings_expire_by_the_clocks_of_their_nodes() {
    let machines = Machines::new();
    let mut cluster = ClusterOptions::default().machines(&machines).start(1).await;
    let mut newcomer = cluster.create(1, |options| options);
    // made by a clock that is an hour and more behind, an invitation for an hour is over at once
    machines.set_clock(0, -HOUR_S - 60);
    newcomer.join_at_start(&cluster.invite(0).await);
    let said = newcomer.start_refused(SETTLED_WITHIN).await;
    assert!(said.contains("T8007") && said.contains("expired"), "{said}");
    // by a clock that is an hour ahead it lasts an hour longer; and who joins gets a certificate that holds everywhere
    machines.set_clock(0, HOUR_S);
    let joined = cluster.join().await;
    cluster.wait_settled().await;
    cluster.wait_writable(joined, "by-the-newcomer").await;
    wait_clock_warning(&cluster, 0, HOUR_S).await;
    // the cluster keeps the time when the clock is right again and both nodes restart
    machines.set_clock(0, 0);
    for node in [0, joined] {
        cluster.kill(node).await;
        cluster.nodes[node].launch();
    }
    for node in [0, joined] {
        cluster.nodes[node].wait_ready().await;
    }
    cluster.wait_settled().await;
    cluster.wait_writable(joined, "after-the-restart").await;
}

/// A disk that can be filled in a moment.
const DISK_KIB: u64 = 48 * 1024;

#[test]
fn full_disk_refuses_writes_and_serves_reads() {
    isolated("machines::full_disk_refuses_writes_and_serves_reads", async {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let disk = folder.path().join("disk");
        mount_disk(&disk, DISK_KIB);
        let mut node = NodeOptions::default().data(disk.join("data")).start().await;
        let write = async |node: &Node, name: String| {
            let body = json!({ "name": name, "command": "true", "enabled": false });
            node.api.post("/api/v1/servers", &body).await
        };
        write(&node, "before".to_owned()).await.ok();
        let filler = disk.join("filler");
        fill_disk(&filler);
        // what is in hand may still find room; then it is refused
        let mut acknowledged = Vec::new();
        let refused = async {
            for number in 0.. {
                let name = format!("full-{number}");
                let answer = write(&node, name.clone()).await;
                if answer.status == 201 {
                    acknowledged.push(name);
                } else {
                    return answer;
                }
            }
            unreachable!("a disk is finite")
        };
        let refused = tokio::time::timeout(Duration::from_secs(60), refused).await;
        let refused = refused.expect("a full disk refuses");
        // the outcome of the write that met the full disk may be unknown; later writes are refused with the reason
        let code = refused.json()["code"].as_str().map(str::to_owned);
        assert!(matches!(code.as_deref(), Some("T6001" | "T8003")), "{refused:?}");
        let refused = write(&node, "after-it".to_owned()).await.problem(503, "T6001");
        let detail = refused["detail"].as_str().unwrap_or_default();
        assert!(detail.contains("No space left"), "said clearly: {refused}");
        node.api.get("/api/v1/servers/before").await.ok();
        for name in &acknowledged {
            node.api.get(&format!("/api/v1/servers/{name}")).await.ok();
        }
        std::fs::remove_file(&filler).expect("room again");
        node.kill().await;
        node.start_again().await;
        node.api.get("/api/v1/servers/before").await.ok();
        for name in &acknowledged {
            node.api.get(&format!("/api/v1/servers/{name}")).await.ok();
        }
        write(&node, "after".to_owned()).await.ok();
    });
}

#[test]
#[ignore = "long: make faults"]
fn follower_with_full_disk_does_not_affect_cluster() {
    let test = "machines::follower_with_full_disk_does_not_affect_cluster";
    isolated(test, one_disk_full(false));
}

#[test]
#[ignore = "long: make faults"]
fn leader_with_full_disk_is_replaced() {
    isolated("machines::leader_with_full_disk_is_replaced", one_disk_full(true));
}

/// Three nodes, of which one runs out of disk: the others go on, and it comes back when there is room.
async fn one_disk_full(leads: bool) {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let disk = folder.path().join("disk");
    mount_disk(&disk, DISK_KIB);
    let (mut cluster, full) = if leads {
        let options = ClusterOptions::default().founder_data(disk.join("data"));
        (options.start(3).await, 0)
    } else {
        let mut cluster = ClusterOptions::default().start(2).await;
        let third = cluster.join_with(|options| options.data(disk.join("data"))).await;
        (cluster, third)
    };
    cluster.wait_settled().await;
    cluster.wait_voters(3).await;
    assert_eq!(cluster.leader().await == full, leads);
    let others: Vec<usize> = (0..3).filter(|node| *node != full).collect();
    let filler = disk.join("filler");
    fill_disk(&filler);
    for number in 0..200 {
        let name = format!("kept-{number}");
        cluster.wait_writable(others[number % 2], &name).await;
    }
    let list = cluster.nodes[full].api.get("/api/v1/servers").await;
    assert_eq!(list.status, 200, "it goes on reading: {list:?}");
    std::fs::remove_file(&filler).expect("room again");
    cluster.kill(full).await;
    cluster.nodes[full].start_again().await;
    cluster.wait_settled().await;
    eventually("it has caught up", SETTLED_WITHIN, async || {
        let read = cluster.nodes[full].api.get("/api/v1/servers/kept-199").await;
        (read.status == 200).then_some(())
    })
    .await;
}
