//! When voters vote and stand for election.

use std::time::Duration;

use openraft::raft::VoteRequest;
use openraft::storage::RaftLogStorage;
use tokio::task::JoinSet;
use tokio::time::Instant;
use troupe_protocol::wire as encoding;
use troupe_runtime::blocking;

use super::super::raft::{RaftNode, Vote};
use super::super::wire::{LogRequest, VoteAnswer};
use super::super::*;
use super::world::{World, eventually, id};

/// Voters are free to vote after 2 s. openraft waits for another 2 s before a voter stands for election.
const FREE_AFTER: Duration = Duration::from_secs(2);

fn patient() -> LogSettings {
    LogSettings {
        election_min_ms: 1_900,
        election_max_ms: 2_000,
        ..LogSettings::default()
    }
}

/// Advances the paused clock in small steps, between which all nodes run, until the result is dropped. So a stall of the machine
/// is no silence of the leader.
fn clock_without_stalls() -> JoinSet<()> {
    const STEP: Duration = Duration::from_millis(5);
    let mut clock = JoinSet::new();
    clock.spawn(async {
        loop {
            // While a blocking task runs, a paused clock does not jump to the next timeout, as it would whenever a store writes.
            let pause = blocking(|| std::thread::park_timeout(STEP));
            pause.await.unwrap();
            tokio::time::advance(STEP).await;
        }
    });
    clock
}

fn others_than(world: &World, one: u128) -> Vec<u128> {
    world
        .nodes
        .keys()
        .copied()
        .filter(|other| *other != one)
        .collect()
}

#[tokio::test(start_paused = true)]
async fn a_closed_link_to_the_leader_causes_an_election_as_soon_as_voters_are_free() {
    let _clock = clock_without_stalls();
    let mut world = World::of(3, patient()).await;
    let dead = world.leader().await;
    let term = world.nodes[&dead].log.status().term;
    let heard = world.nodes.values().filter(|node| !node.leads());
    let heard_at = heard
        .filter_map(|node| node.log.core.reach.lock().heard_at())
        .min();
    world.stop(dead).await;
    // Without openraft's timer, only the closed link can start an election.
    for node in world.nodes.values() {
        node.log.core.raft().runtime_config().tick(false);
        node.log.link_ended(id(dead));
    }
    let stands = || world.nodes.values().any(|node| node.log.status().term > term);
    eventually("a voter stands for election", stands).await;
    let silence = heard_at.unwrap().elapsed();
    assert!(silence >= FREE_AFTER, "it stood after a silence of {silence:?}");
    for node in world.nodes.values() {
        node.log.core.raft().runtime_config().tick(true);
    }
    eventually("another leads", || world.nodes.values().any(|node| node.leads())).await;
}

#[tokio::test(start_paused = true)]
async fn a_closed_link_to_a_leader_that_is_still_heard_causes_no_election() {
    let _clock = clock_without_stalls();
    let world = World::of(3, patient()).await;
    let leader = world.leader().await;
    let term = world.nodes[&leader].log.status().term;
    for other in others_than(&world, leader) {
        world.nodes[&other].log.link_ended(id(leader));
    }
    tokio::time::sleep(FREE_AFTER + Duration::from_millis(500)).await;
    assert_eq!(world.nodes[&leader].log.status().term, term);
    assert!(world.nodes[&leader].leads());
}

/// The node that asks may be a deposed leader that wants to hand over.
#[tokio::test(start_paused = true)]
async fn a_voter_that_hears_a_leader_refuses_to_stand_for_election() {
    let _clock = clock_without_stalls();
    let world = World::of(3, patient()).await;
    let leader = world.leader().await;
    let others = others_than(&world, leader);
    let before = world.nodes[&leader].log.status().term;
    let question = encoding::encode(&LogRequest::StandForElection).unwrap();
    let asked = world.nodes[&others[0]].log.answer(id(others[1]), question.into());
    let refused = asked.await.unwrap_err();
    assert!(matches!(refused, LogError::NotLeader { .. }), "{refused}");
    assert_eq!(world.nodes[&others[0]].log.status().term, before);
}

/// The voter may have confirmed the leader's last round a moment before its restart.
#[tokio::test(start_paused = true)]
async fn a_restarted_voter_grants_no_vote_at_first() {
    let _clock = clock_without_stalls();
    let mut world = World::of(3, patient()).await;
    let leader = world.leader().await;
    let others = others_than(&world, leader);
    let voter = others[0];
    let candidate = others[1];
    let mut entries = world.nodes[&leader].log.core.entries.clone();
    let last = entries.get_log_state().await.unwrap().last_log_id;
    let term = world.nodes[&leader].log.status().term;
    world.stop(voter).await;
    world.cut(&[voter], &[leader, candidate]);
    let started = Instant::now();
    world.start(voter).await;
    let ask = async |term: u64| {
        let vote = Vote::new(term, RaftNode(id(candidate)));
        let question = LogRequest::Vote(VoteRequest::new(vote, last));
        let question = encoding::encode(&question).unwrap();
        let answer = world.nodes[&voter]
            .log
            .answer(id(candidate), question.into())
            .await;
        let VoteAnswer(answer) = encoding::decode(&answer.unwrap()).unwrap();
        answer.vote_granted
    };
    let has_voted = ask(term + 1).await;
    assert!(!has_voted || started.elapsed() >= FREE_AFTER, "it voted too soon");
    tokio::time::sleep(FREE_AFTER + Duration::from_millis(200)).await;
    assert!(ask(term + 9).await, "it is free by now");
}

/// The leader may have granted leases after a round that a majority confirmed a moment before.
#[tokio::test(start_paused = true)]
async fn a_deposed_leader_grants_no_vote_at_first() {
    let _clock = clock_without_stalls();
    let world = World::of(3, patient()).await;
    let leader = world.leader().await;
    let others = others_than(&world, leader);
    let deposer = others[0];
    let follower = others[1];
    let mut entries = world.nodes[&leader].log.core.entries.clone();
    let last = entries.get_log_state().await.unwrap().last_log_id;
    let term = world.nodes[&leader].log.status().term;
    world.cut(&[deposer], &[leader, follower]);
    eventually("the isolated voter stands for election", || {
        world.nodes[&deposer].log.status().term > term
    })
    .await;
    let known = world.nodes[&leader].log.leader();
    let before = *known.borrow();
    let followed_at = Instant::now();
    world.heal();
    world.cut(&[follower], &[leader, deposer]);
    // It may be elected again before the test looks, but only for a later term.
    eventually("the leader is deposed", || {
        !world.nodes[&leader].leads() || *known.borrow() != before
    })
    .await;
    let vote = Vote::new(term + 9, RaftNode(id(deposer)));
    let question = encoding::encode(&LogRequest::Vote(VoteRequest::new(vote, last))).unwrap();
    let answer = world.nodes[&leader]
        .log
        .answer(id(deposer), question.into())
        .await;
    let VoteAnswer(answer) = encoding::decode(&answer.unwrap()).unwrap();
    // On a busy machine the request may come when the leader is free to vote again.
    let is_late = followed_at.elapsed() > FREE_AFTER * 3 / 4;
    assert!(!answer.vote_granted || is_late, "it voted too soon");
}
