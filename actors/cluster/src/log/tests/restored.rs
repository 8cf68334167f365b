//! Nodes whose disks are restored from older copies.

use std::time::{Duration, Instant};

use troupe_protocol::cluster::ClusterWarning;
use troupe_protocol::wire as encoding;
use troupe_store::life_cycle::LifeCycle;
use troupe_store::{RecordBatch, ReplicatedTree};

use super::super::digest::LogDigest;
use super::super::wire::LogRequest;
use super::super::*;
use super::world::{Node, World, eventually, id, open_when_free, unhurried};

/// How many times all disks are put back.
const TRIALS_VARIABLE: &str = "TROUPE_RESTORE_TRIALS";

async fn write(world: &World, node: u128, name: &str, count: u32) {
    for number in 0..count {
        world.nodes[&node]
            .put_eventually(&format!("{name}-{number}"), name)
            .await;
    }
}

async fn wait_applied_alike(world: &World) {
    eventually("all have applied the same entries", || {
        let mut applied = world.nodes.values().map(|node| node.log.status().applied);
        let first = applied.next();
        applied.all(|other| Some(other) == first)
    })
    .await;
}

/// Returns once all nodes follow one leader and hold the same records.
async fn wait_agreed(world: &World) {
    eventually("all nodes agree", || {
        let statuses = || world.nodes.values().map(|node| node.log.status());
        let Some(first) = statuses().next().filter(|first| first.leader.is_some()) else {
            return false;
        };
        let mut records = world.nodes.values().map(Node::all);
        let first_records = records.next();
        statuses().all(|other| (other.leader, other.applied) == (first.leader, first.applied))
            && records.all(|other| Some(other) == first_records)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_agree_after_all_disks_come_back_from_different_moments() {
    let trials = std::env::var(TRIALS_VARIABLE).ok();
    let trials: u32 = trials.and_then(|trials| trials.parse().ok()).unwrap_or(3);
    let mut random = fastrand::Rng::with_seed(20_261_222);
    let mut world = World::of(3, LogSettings::default()).await;
    let mut longest = Duration::ZERO;
    let mut replaced = 0;
    for trial in 0..trials {
        let mut order = [1, 2, 3];
        random.shuffle(&mut order);
        let mut copies = Vec::new();
        for node in order {
            write(&world, 1, &format!("{trial}-before-{node}"), random.u32(1..40)).await;
            wait_applied_alike(&world).await;
            copies.push((node, world.copy_disk(node)));
        }
        write(&world, 2, &format!("{trial}-lost"), random.u32(0..40)).await;
        world.stop_all().await;
        let began = Instant::now();
        for (node, copy) in copies {
            world.start_from(node, copy).await;
        }
        write(&world, 3, &format!("{trial}-after"), random.u32(1..40)).await;
        wait_agreed(&world).await;
        longest = longest.max(began.elapsed());
        let warnings = world.nodes.values().filter_map(|node| node.log.difference());
        replaced += warnings.count();
        let all = world.same_everywhere().await;
        assert!(all.contains_key(&format!("{trial}-after-0")));
    }
    println!("{trials} trials: agreed after {longest:?} at most, {replaced} states replaced");
}

/// Two nodes acknowledge three writes. One returns with a disk from before them. The other returns later, as
/// the only node that has them.
#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_alone_kept_lost_entries_takes_the_state_of_the_others() {
    let mut world = World::of(3, unhurried()).await;
    let leader = world.leader().await;
    let (restored, behind) = match leader {
        1 => (2, 3),
        2 => (1, 3),
        _ => (1, 2),
    };
    wait_applied_alike(&world).await;
    let copy = world.copy_disk(restored);
    world.stop(behind).await;
    write(&world, leader, "lost", 3).await;
    world.stop(leader).await;
    world.stop(restored).await;
    world.start_from(restored, copy).await;
    world.start(behind).await;
    write(&world, behind, "kept", 5).await;
    world.start(leader).await;
    eventually("the state is replaced", || {
        matches!(
            world.nodes[&leader].log.difference(),
            Some(ClusterWarning::StateReplaced { .. })
        )
    })
    .await;
    write(&world, leader, "after", 1).await;
    let all = world.same_everywhere().await;
    assert!(all.keys().all(|key| !key.starts_with("lost")), "{all:?}");
    assert_eq!(all.len(), 6);
    world.stop(leader).await;
    world.start(leader).await;
    world.settled().await;
    assert_eq!(world.same_everywhere().await, all, "after a restart");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_follower_with_an_older_disk_catches_up_while_the_leader_goes_on() {
    let mut world = World::of(3, unhurried()).await;
    let leader = world.leader().await;
    let follower = if leader == 1 { 2 } else { 1 };
    wait_applied_alike(&world).await;
    let copy = world.copy_disk(follower);
    write(&world, leader, "before", 30).await;
    world.stop(follower).await;
    world.start_from(follower, copy).await;
    write(&world, leader, "after", 3).await;
    wait_agreed(&world).await;
    assert_eq!(world.same_everywhere().await.len(), 33);
}

/// The isolated leader does not know its successor yet, and lacks the entries that a follower has from it.
#[tokio::test(flavor = "multi_thread")]
async fn a_deposed_leader_reports_no_difference() {
    let world = World::of(3, unhurried()).await;
    let leader = world.leader().await;
    let others: Vec<u128> = (1..=3).filter(|number| *number != leader).collect();
    world.cut(&[leader], &others);
    write(&world, others[0], "after", 3).await;
    let digest = world.nodes[&others[0]].log.core.machine.digest().unwrap();
    let question = encoding::encode(&LogRequest::Compare(digest)).unwrap();
    let compared = world.nodes[&leader].log.answer(id(others[0]), question.into());
    let error = compared.await.unwrap_err();
    assert!(
        matches!(error, LogError::NotLeader { .. } | LogError::NoQuorum { .. }),
        "{error}"
    );
}

/// The logs look alike, but the digests differ.
#[tokio::test(flavor = "multi_thread")]
async fn a_difference_that_no_log_shows_is_found_and_repaired() {
    let mut world = World::of(3, unhurried()).await;
    let leader = world.leader().await;
    let other = if leader == 1 { 2 } else { 1 };
    write(&world, leader, "key", 3).await;
    wait_applied_alike(&world).await;
    world.stop(other).await;
    {
        let store = open_when_free(world.folder(other)).await;
        let state = store.replicated_state();
        let values: ReplicatedTree<String> = store.replicated("values", 1, LifeCycle::TEST);
        let digests: ReplicatedTree<LogDigest> = store.replicated("log.digest", 1, LifeCycle::TEST);
        let mut digest = digests
            .get("now")
            .unwrap()
            .expect("the cluster has the second format");
        digest.crc32 ^= 1;
        let mut changes = RecordBatch::default();
        values
            .put_into(&mut changes, "key-1", &"other".to_owned())
            .unwrap();
        digests.put_into(&mut changes, "now", &digest).unwrap();
        let position = state.applied().unwrap().unwrap();
        let index = troupe_store::replicated::LogIndex(digest.entry);
        state.apply(&position, vec![(index, changes)]).unwrap()[0]
            .clone()
            .unwrap();
    }
    // Cut off, it cannot be repaired before the difference is read.
    world.cut(&[other], &Vec::from_iter(world.nodes.keys().copied()));
    world.start(other).await;
    assert_eq!(world.nodes[&other].get("key-1").as_deref(), Some("other"));
    world.heal();
    eventually("the state is replaced", || {
        world.nodes[&other].get("key-1").as_deref() == Some("key")
    })
    .await;
    wait_agreed(&world).await;
    assert_eq!(world.same_everywhere().await.len(), 3);
}
