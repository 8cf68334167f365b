//! Crashed nodes and network faults.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::task::JoinSet;
use troupe_runtime::testkit::PATIENCE;

use super::super::*;
use super::world::{Node, World, eventually, id, unhurried, unless_it_hangs};

#[tokio::test(flavor = "multi_thread")]
async fn a_dead_leader_is_replaced_without_loss_of_acknowledged_writes() {
    let mut world = World::of(3, unhurried()).await;
    for round in 0..4 {
        let leader = world.leader().await;
        let key = format!("before-{round}");
        world.nodes[&leader].put_eventually(&key, "value").await;
        world.stop(leader).await;
        let other = world.nodes.values().next().unwrap();
        other.put_eventually(&format!("after-{round}"), "value").await;
        assert_eq!(other.get(&key).as_deref(), Some("value"));
        world.start(leader).await;
        world.settled().await;
    }
    assert_eq!(world.same_everywhere().await.len(), 8);
}

/// Waits until the node knows that it has no majority. From then on, a write is refused before its deadline.
async fn refuses_soon(node: &Node) {
    let until = Instant::now() + PATIENCE;
    loop {
        match node.put_within("minority", "value", 10).await.unwrap_err() {
            LogError::NoQuorum { .. } => break,
            error => assert!(Instant::now() < until, "{error}"),
        }
    }
    let refused = unless_it_hangs("the refusal", node.put_within("minority", "value", 3_600));
    refused.await.unwrap_err();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_minority_refuses_writes_and_catches_up_after_the_partition() {
    refused_by_a_minority_of(3).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn two_of_five_refuse_writes_while_three_continue() {
    refused_by_a_minority_of(5).await;
}

async fn refused_by_a_minority_of(members: u128) {
    for silent in [false, true] {
        let world = World::of(members, unhurried()).await;
        world.network.lock().silent = silent;
        let leader = world.leader().await;
        let others: Vec<u128> = world
            .nodes
            .keys()
            .copied()
            .filter(|number| *number != leader)
            .collect();
        let (with_leader, majority) = others.split_at(others.len() / 2 - 1);
        let minority: Vec<u128> = [leader].into_iter().chain(with_leader.iter().copied()).collect();
        world.cut(&minority, majority);
        world.nodes[&majority[0]]
            .put_eventually("majority", "value")
            .await;
        for &number in &minority {
            refuses_soon(&world.nodes[&number]).await;
            let short = troupe_runtime::Deadline::within(Duration::from_millis(500));
            assert!(world.nodes[&number].log.linearize(short).await.is_err());
            let short = troupe_runtime::Deadline::within(Duration::from_millis(500));
            assert!(world.nodes[&number].log.confirm_leadership(short).await.is_err());
        }
        world.heal();
        eventually("the minority follows again", || {
            minority
                .iter()
                .all(|number| world.nodes[number].get("majority").is_some())
        })
        .await;
        world.nodes[&leader].put_eventually("healed", "value").await;
        let all = world.same_everywhere().await;
        assert!(!all.contains_key("minority"), "a refused write was applied");
        assert!(all.contains_key("healed"));
    }
}

/// Clients write at all nodes while nodes crash and restart, connections close and messages are lost. Acknowledged writes are
/// present, refused ones are absent, and no write is applied twice.
#[tokio::test(flavor = "multi_thread")]
async fn nothing_acknowledged_is_lost_and_nothing_happens_twice() {
    let seed = std::env::var("TROUPE_TEST_SEED")
        .ok()
        .and_then(|seed| seed.parse().ok())
        .unwrap_or(7);
    fastrand::seed(seed);
    println!("TROUPE_TEST_SEED={seed}");
    let mut world = World::of(
        3,
        LogSettings {
            snapshot_every_entries: 60,
            keep_entries: 10,
            ..unhurried()
        },
    )
    .await;
    let acknowledged = Arc::new(Mutex::new(BTreeMap::new()));
    let refused = Arc::new(Mutex::new(Vec::new()));
    let unknown = Arc::new(AtomicU64::new(0));
    for round in 0..6 {
        let over = Arc::new(AtomicBool::new(false));
        let mut writers = JoinSet::new();
        for (number, node) in &world.nodes {
            for writer in 0..2 {
                let log = node.log.clone();
                let values = node.values();
                let over = Arc::clone(&over);
                let acknowledged = Arc::clone(&acknowledged);
                let refused = Arc::clone(&refused);
                let unknown = Arc::clone(&unknown);
                let number = *number;
                writers.spawn(async move {
                    for count in 0.. {
                        if over.load(Ordering::Relaxed) {
                            return;
                        }
                        let key = format!("{round}-{number}-{writer}-{count:05}");
                        let mut batch = troupe_store::RecordBatch::default();
                        // If the batch were applied twice, the guard would report a conflict to the writer.
                        values.guard_into(&mut batch, &key, None);
                        values.put_into(&mut batch, &key, &"value".to_owned()).unwrap();
                        let deadline = troupe_runtime::Deadline::within(Duration::from_secs(3));
                        match log.write(LogCommand::Records(batch), deadline).await {
                            Ok(written) => {
                                acknowledged.lock().insert(key, written.index);
                                tokio::time::sleep(Duration::from_millis(20)).await;
                            }
                            Err(LogError::OutcomeUnknown { .. }) => {
                                unknown.fetch_add(1, Ordering::Relaxed);
                            }
                            Err(LogError::NoQuorum { .. } | LogError::Stopped { .. }) => {
                                refused.lock().push(key);
                                tokio::time::sleep(Duration::from_millis(20)).await;
                            }
                            Err(other) => panic!("{key}: {other}"),
                        }
                    }
                });
            }
        }
        let wanted = acknowledged.lock().len() + 20;
        world.network.lock().delay_ms_max = fastrand::u64(0..10);
        world.network.lock().loss = [0.0, 0.02][fastrand::usize(0..2)];
        world.network.lock().silent = fastrand::bool();
        let victim = fastrand::u128(1..=3);
        let others: Vec<u128> = (1..=3).filter(|number| *number != victim).collect();
        eventually("writes are acknowledged", || acknowledged.lock().len() >= wanted).await;
        tokio::time::sleep(Duration::from_millis(fastrand::u64(200..800))).await;
        if fastrand::bool() {
            world.cut(&[victim], &others);
            tokio::time::sleep(Duration::from_millis(fastrand::u64(500..3_000))).await;
        }
        over.store(true, Ordering::Relaxed);
        if fastrand::bool() {
            world.stop(victim).await;
        }
        unless_it_hangs("all writers end", writers.join_all()).await;
        world.heal();
        if !world.nodes.contains_key(&victim) {
            world.start(victim).await;
        }
        world.settled().await;
    }
    let all = world.same_everywhere().await;
    let acknowledged = acknowledged.lock();
    println!(
        "{} acknowledged, {} refused, {} unknown",
        acknowledged.len(),
        refused.lock().len(),
        unknown.load(Ordering::Relaxed)
    );
    for key in acknowledged.keys() {
        assert!(all.contains_key(key), "{key} was acknowledged and is missing");
    }
    for key in refused.lock().iter() {
        assert!(!all.contains_key(key), "{key} was refused and is present");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn garbage_is_answered_with_an_error() {
    let world = World::of(1, unhurried()).await;
    let log = &world.nodes[&1].log;
    for garbage in [&b""[..], b"\xff\xff\xff\xff", &[7; 1000]] {
        let error = log
            .answer(id(2), bytes::Bytes::copy_from_slice(garbage))
            .await
            .unwrap_err();
        assert!(matches!(error, LogError::Misunderstood { .. }), "{error}");
    }
    world.nodes[&1].put_eventually("key", "value").await;
}
