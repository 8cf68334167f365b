//! Nodes in different regions.

use std::time::{Duration, Instant};

use futures::future::join_all;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::{ClusterOptions, Node, eventually};

/// Asks questions one after the other, and returns the time of each.
async fn ask(node: &Node, questions: usize) -> Vec<Duration> {
    let mut times = Vec::new();
    for number in 0..questions {
        let began = Instant::now();
        let answer = node.ask(&format!("what is {number} + 1000?")).await;
        times.push(began.elapsed());
        let text = answer["answer"].as_str().unwrap().replace(',', "");
        assert!(text.contains(&(number + 1000).to_string()), "{answer:#}");
    }
    times
}

#[tokio::test]
async fn questions_are_answered_when_a_round_trip_is_longer_than_a_heartbeat() {
    let options = ClusterOptions::default().round_trip(Duration::from_millis(300));
    let cluster = options.start(3).await;
    join_all(cluster.nodes.iter().map(|node| ask(node, 2))).await;
    let status = cluster.nodes[0].api.get("/api/v1/status").await.text;
    assert!(!status.contains("distant_node"), "{status}");
}

#[tokio::test]
async fn status_and_doctor_name_a_node_that_is_too_far_away() {
    // Of two nodes only the first votes, so the cluster forms at any distance.
    let options = ClusterOptions::default().round_trip(Duration::from_millis(600));
    let cluster = options.start(2).await;
    for command in ["status", "doctor"] {
        eventually(command, SETTLED_WITHIN, async || {
            let printed = cluster.nodes[0].cli(&[command]).await.stdout;
            printed
                .contains("a round trip to node node-1 takes")
                .then_some(())
        })
        .await;
    }
}

#[tokio::test]
#[ignore = "long: make faults"]
async fn a_hundred_questions_are_answered_between_regions() {
    for round_trip_ms in [150, 300] {
        let round_trip = Duration::from_millis(round_trip_ms);
        let mut cluster = ClusterOptions::default().round_trip(round_trip).start(3).await;
        let askers = (0..10).map(|asker| ask(&cluster.nodes[asker % 3], 10));
        let mut times = join_all(askers).await.concat();
        times.sort();
        let [median, slowest] =
            [times.len() / 2, times.len() - 1].map(|rank| times[rank].div_duration_f64(round_trip));
        println!(
            "{round_trip_ms} ms: a question takes {median:.1} round trips (median), the slowest {slowest:.1}"
        );
        let leader = cluster.leader().await;
        cluster.kill(leader).await;
        cluster
            .wait_writable((leader + 1) % 3, "after-the-election")
            .await;
    }
}
