//! Measurements.

use std::time::Duration;

use tokio::time::Instant;
use troupe_protocol::cluster::{Address, EntityKind};

use super::bed::Bed;
use crate::ActorLocation;

/// How long the hot path takes to find an owner: `cargo test --release … -- --ignored --nocapture`.
#[test]
#[ignore = "a measurement"]
fn whereabouts_cost() {
    for members in [1, 3, 10, 30] {
        let net = crate::testkit::Net::new(members, members);
        let cluster = net.node(0);
        let addresses: Vec<Address> = (0..64)
            .map(|key| Address::new(EntityKind::Upstream, format!("server-{key}")))
            .collect();
        let began = std::time::Instant::now();
        let mut here = 0_usize;
        const ROUNDS: usize = 20_000;
        for round in 0..ROUNDS {
            let locate = cluster.locate(&addresses[round % addresses.len()]);
            here += usize::from(matches!(locate, ActorLocation::Here(_)));
        }
        println!(
            "{members} members: {} ns, {here} here",
            began.elapsed().as_nanos() / ROUNDS as u128
        );
    }
}

/// How often the loss of the leader costs a healthy node its lease, and how soon another leads:
/// `cargo test … lost_leaders -- --ignored --nocapture`.
#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
#[ignore = "a measurement"]
async fn lost_leaders() {
    const ROUNDS: usize = 20;
    let mut bed = Bed::default();
    for name in ["alpha", "beta", "gamma"] {
        match name {
            "alpha" => bed.found(name).await,
            name => bed.join(name).await,
        }
    }
    bed.await_up(3).await;
    bed.await_voters(3).await;
    let mut lapses = 0;
    let mut elections = Vec::new();
    for round in 0..ROUNDS {
        let lost = bed.leader_or_follower(true).await;
        let others: Vec<_> = (0..3)
            .filter(|node| *node != lost)
            .map(|node| bed.node(node).cluster.clone())
            .collect();
        let count = || others.iter().map(|other| other.lapses()).sum::<u64>();
        let before = count();
        tokio::time::sleep(Duration::from_millis(round as u64 * 17 % 200)).await;
        let lost_at = Instant::now();
        bed.isolate(lost);
        let lost_id = bed.node(lost).id();
        let mut leader = others[0].log().unwrap().leader();
        let is_other = leader.wait_for(|leader| leader.is_some_and(|(leader, _)| leader != lost_id));
        is_other.await.unwrap();
        elections.push(lost_at.elapsed().as_millis());
        tokio::time::sleep(Duration::from_millis(1_500)).await;
        lapses += count() - before;
        bed.reconnect(lost);
        bed.await_up(3).await;
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
    elections.sort_unstable();
    println!(
        "{lapses} of {} leases were lost; another led after {elections:?} ms",
        2 * ROUNDS
    );
    bed.end().await;
}

/// What a node writes to its links while nothing happens: `cargo test … idle_traffic -- --ignored --nocapture`.
#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
#[ignore = "a measurement"]
async fn idle_traffic() {
    const NODES: usize = 10;
    const SECONDS: u64 = 10;
    let mut bed = Bed::default();
    bed.found("n0").await;
    for number in 1..NODES {
        bed.join(&format!("n{number}")).await;
    }
    bed.await_up(NODES).await;
    tokio::time::sleep(Duration::from_secs(5)).await;
    let written = |bed: &Bed| -> Vec<u64> {
        let links = (0..NODES).map(|node| bed.node(node).cluster.links().unwrap().status());
        links
            .map(|links| links.iter().map(|link| link.bytes_out).sum())
            .collect()
    };
    let before = written(&bed);
    tokio::time::sleep(Duration::from_secs(SECONDS)).await;
    let after = written(&bed);
    let mut rates: Vec<u64> = before
        .iter()
        .zip(&after)
        .map(|(before, after)| (after - before) / SECONDS)
        .collect();
    rates.sort_unstable();
    let sum: u64 = rates.iter().sum();
    println!("bytes/s written per node: {rates:?}, mean {}", sum / NODES as u64);
    bed.end().await;
}
