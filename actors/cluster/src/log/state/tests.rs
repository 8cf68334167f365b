#![allow(clippy::unwrap_used)]

use troupe_protocol::cluster::{Epoch, Generation};
use troupe_protocol::time::Timestamp;

use super::super::members;
use super::*;

fn id(number: u128) -> NodeId {
    NodeId::from_ulid(ulid::Ulid(number))
}

fn ids(numbers: impl IntoIterator<Item = u128>) -> BTreeSet<NodeId> {
    numbers.into_iter().map(id).collect()
}

fn cluster(members: u128) -> LeaderView {
    let mut now = LeaderView {
        own: Some(id(1)),
        voters: vec![ids([1])],
        configured: ids([1]),
        caught_up: ids([1]),
        voters_max: 5,
        ..LeaderView::default()
    };
    now.membership.epoch = Epoch(1);
    for number in 1..=members {
        join(&mut now, number);
    }
    now
}

fn join(now: &mut LeaderView, number: u128) {
    let member = Member {
        id: id(number),
        name: format!("node-{number}").parse().unwrap(),
        generation: Generation(1),
        role: if number == 1 { Role::Voter } else { Role::Learner },
        state: MemberState::Up,
        cluster_address: String::new(),
        edge_address: String::new(),
        version: String::new(),
        joined_at: Timestamp::from_unix_ms(number as i64),
    };
    now.membership.members.insert(member.id, member);
    now.caught_up.insert(id(number));
}

fn set_state(now: &mut LeaderView, number: u128, state: MemberState) {
    now.membership.members.get_mut(&id(number)).unwrap().state = state;
    if state == MemberState::Down {
        now.caught_up.remove(&id(number));
    }
}

/// Carries out steps until none is needed, and returns the voters.
fn settle(now: &mut LeaderView) -> BTreeSet<NodeId> {
    for _ in 0..100 {
        match next_step(now) {
            None => {
                let voters = now.voters.first().cloned().unwrap();
                let roles: BTreeSet<NodeId> = voters_of(&now.membership).map(|member| member.id).collect();
                assert_eq!(voters, roles);
                return voters;
            }
            Some(MembershipStep::Write(command)) => {
                now.membership = members::after(&now.membership, &command).unwrap().unwrap();
            }
            Some(MembershipStep::AddLearners(newcomers)) => now.configured.extend(newcomers),
            Some(MembershipStep::SetVoters(voters)) => now.voters = vec![voters],
            Some(MembershipStep::HandOver(to)) => now.own = Some(to),
            Some(MembershipStep::Drop(gone)) => now.configured.retain(|id| !gone.contains(id)),
        }
    }
    panic!("never settles: {now:?}");
}

#[test]
fn voters_grow_with_the_cluster() {
    let mut now = cluster(1);
    let mut counts = vec![settle(&mut now).len()];
    for number in 2..=7 {
        join(&mut now, number);
        counts.push(settle(&mut now).len());
    }
    assert_eq!(counts, [1, 1, 3, 3, 5, 5, 5]);
    assert_eq!(now.configured.len(), 7);
}

#[test]
fn members_that_lack_entries_do_not_vote_and_there_are_never_two_voters() {
    let mut now = cluster(3);
    now.caught_up.remove(&id(3));
    assert_eq!(settle(&mut now), ids([1]));
    now.caught_up.insert(id(3));
    assert_eq!(settle(&mut now), ids([1, 2, 3]));
}

#[test]
fn a_voter_that_is_down_for_long_is_replaced_when_possible() {
    let mut now = cluster(3);
    settle(&mut now);
    set_state(&mut now, 2, MemberState::Down);
    now.long_down = ids([2]);
    assert_eq!(settle(&mut now), ids([1, 2, 3]), "no other node can replace it");
    join(&mut now, 4);
    now.long_down.clear();
    assert_eq!(settle(&mut now), ids([1, 2, 3]), "it may come back");
    now.long_down = ids([2]);
    assert_eq!(settle(&mut now), ids([1, 3, 4]));
    set_state(&mut now, 2, MemberState::Up);
    now.long_down.clear();
    assert_eq!(settle(&mut now), ids([1, 3, 4]), "it comes back as learner");
}

#[test]
fn a_removed_node_neither_votes_nor_receives_entries() {
    let mut now = cluster(5);
    assert_eq!(settle(&mut now).len(), 5);
    now.membership.members.remove(&id(2));
    let voters = settle(&mut now);
    assert_eq!(voters.len(), 3);
    assert!(voters.contains(&id(1)), "the leader keeps its vote");
    assert_eq!(now.configured, ids([1, 3, 4, 5]));
    for number in [3, 4] {
        now.membership.members.remove(&id(number));
    }
    assert_eq!(settle(&mut now), ids([1]));
}

#[test]
fn a_step_that_would_cost_the_majority_waits() {
    let mut now = cluster(3);
    settle(&mut now);
    now.membership.members.get_mut(&id(3)).unwrap().role = Role::Learner;
    now.membership.members.get_mut(&id(1)).unwrap().role = Role::Learner;
    set_state(&mut now, 2, MemberState::Down);
    set_state(&mut now, 1, MemberState::Draining);
    set_state(&mut now, 3, MemberState::Draining);
    assert_eq!(next_step(&now), None, "the only voter would be one that is down");
    set_state(&mut now, 2, MemberState::Up);
    now.caught_up.insert(id(2));
    assert_eq!(next_step(&now), Some(MembershipStep::SetVoters(ids([2]))));
}

#[test]
fn other_members_vote_when_the_intended_voters_lack_a_majority() {
    let mut now = cluster(3);
    settle(&mut now);
    set_state(&mut now, 3, MemberState::Down);
    set_state(&mut now, 2, MemberState::Draining);
    let demoted = learner(id(2));
    now.membership = members::after(&now.membership, &demoted).unwrap().unwrap();
    assert_eq!(next_step(&now), None, "1 and 3 would need both, and 3 is down");
    join(&mut now, 4);
    assert_eq!(settle(&mut now), ids([1, 3, 4]));
    set_state(&mut now, 2, MemberState::Up);
    assert_eq!(settle(&mut now), ids([1, 3, 4]));
}

#[test]
fn a_configuration_that_is_half_changed_is_completed() {
    let mut now = cluster(3);
    settle(&mut now);
    now.voters = vec![ids([1]), ids([1, 2, 3])];
    assert_eq!(next_step(&now), Some(MembershipStep::SetVoters(ids([1, 2, 3]))));
}

#[test]
fn an_operators_choice_stays() {
    let mut now = cluster(4);
    assert_eq!(settle(&mut now), ids([1, 2, 3]));
    let command = promotion(&now.membership, id(4), Some(id(1)), 5);
    now.membership = members::after(&now.membership, &command).unwrap().unwrap();
    assert_eq!(settle(&mut now), ids([1, 2, 4]));
    assert_eq!(demotion(&now.membership, id(1)), VoterExchange::For(id(3)));
    let command = MemberCommand::Exchange {
        voter: id(1),
        learner: id(3),
    };
    now.membership = members::after(&now.membership, &command).unwrap().unwrap();
    assert_eq!(settle(&mut now), ids([2, 3, 4]));
}

#[test]
fn members_are_down_since_they_were_first_seen_so() {
    let mut now = cluster(2);
    let mut down = DownSince::default();
    set_state(&mut now, 2, MemberState::Down);
    down.note(&now.membership, 10);
    down.note(&now.membership, 20);
    assert_eq!(down.of_which(|since| since <= 10), ids([2]));
    set_state(&mut now, 2, MemberState::Up);
    down.note(&now.membership, 30);
    set_state(&mut now, 2, MemberState::Down);
    down.note(&now.membership, 40);
    assert_eq!(down.of_which(|since| since <= 10), ids([]));
}

#[test]
fn a_leader_that_loses_its_vote_hands_over_first() {
    let mut now = cluster(4);
    settle(&mut now);
    now.membership.members.remove(&id(1));
    assert_eq!(settle(&mut now), ids([2, 3, 4]));
    assert_ne!(now.own, Some(id(1)));
    assert!(!now.configured.contains(&id(1)));
}

#[test]
fn steps_are_logged_with_the_names_of_nodes() {
    let now = cluster(3);
    let exchange = MemberCommand::Exchange {
        voter: id(1),
        learner: id(3),
    };
    for (step, expected) in [
        (
            MembershipStep::AddLearners(ids([2, 3])),
            "add learners: node-2, node-3",
        ),
        (MembershipStep::SetVoters(ids([1])), "set voters: node-1"),
        (MembershipStep::HandOver(id(2)), "transfer leadership to node-2"),
        (MembershipStep::Write(learner(id(2))), "demote node-2 to learner"),
        (
            MembershipStep::Write(exchange),
            "replace voter node-1 with node-3",
        ),
        (
            MembershipStep::Drop(ids([9])),
            "remove nodes: 00000000000000000000000009",
        ),
    ] {
        assert_eq!(step.describe(&now.membership), expected);
    }
}

/// Gives members 1, 2… the zones that these letters name; `-` is no zone.
fn set_zones(now: &mut LeaderView, zones: &str) {
    for (number, zone) in (1..).zip(zones.chars()) {
        let labels = now.membership.labels.entry(id(number)).or_default();
        labels.zone = (zone != '-').then(|| zone.to_string());
    }
}

/// A cluster whose voters were chosen before it had these zones.
fn in_zones(zones: &str) -> LeaderView {
    let mut now = cluster(zones.len() as u128);
    settle(&mut now);
    set_zones(&mut now, zones);
    now
}

fn exchange_of(voter: u128, learner: u128) -> MemberCommand {
    MemberCommand::Exchange {
        voter: id(voter),
        learner: id(learner),
    }
}

#[test]
fn voters_are_exchanged_only_for_a_better_spread() {
    for (zones, voters) in [
        ("aaaaabbcc", ids([1, 2, 6, 7, 8])),
        ("aaab", ids([1, 2, 4])),
        ("---b", ids([1, 2, 4])),
        ("aabb", ids([1, 2, 3])),
        ("aaaa", ids([1, 2, 3])),
        ("aaa-", ids([1, 2, 3])),
    ] {
        let mut now = in_zones(zones);
        assert_eq!(settle(&mut now), voters, "{zones}");
        assert_eq!(now.own, Some(id(1)), "the leader keeps its vote");
    }
}

#[test]
fn every_layout_of_three_zones_settles_at_the_best_spread() {
    for layout in 0..3_usize.pow(6) {
        let zone = |place: u32| ['a', 'b', 'c'][layout / 3_usize.pow(place) % 3];
        let zones: String = (0..6).map(zone).collect();
        let mut now = in_zones(&zones);
        assert_eq!(settle(&mut now).len(), 5);
        let learner = learners_up(&now.membership)[0].id;
        let most = (1..=6)
            .map(|number| voters_near(&now.membership, id(number)))
            .max()
            .unwrap();
        assert!(voters_near(&now.membership, learner) + 1 >= most, "{zones}");
    }
}

#[test]
fn the_spread_waits_until_all_voters_and_the_learner_are_ready() {
    for number in [2, 3, 4] {
        let mut now = in_zones("aaab");
        now.caught_up.remove(&id(number));
        assert_eq!(next_step(&now), None);
        set_state(&mut now, number, MemberState::Down);
        now.caught_up.insert(id(number));
        assert_eq!(next_step(&now), None);
        set_state(&mut now, number, MemberState::Up);
        assert_eq!(next_step(&now), Some(MembershipStep::Write(exchange_of(3, 4))));
    }
}

#[test]
fn promotions_replacements_and_demotions_prefer_the_best_spread() {
    let mut now = cluster(4);
    set_zones(&mut now, "aabc");
    let first = MemberCommand::SetRole {
        id: id(3),
        role: Role::Voter,
    };
    assert_eq!(next_role(&now), Some(first));

    let mut now = in_zones("aabbcac");
    assert_eq!(demotion(&now.membership, id(5)), VoterExchange::For(id(7)));
    now.voters_max = 3;
    assert_eq!(settle(&mut now), ids([1, 3, 5]));
    set_state(&mut now, 5, MemberState::Down);
    now.long_down = ids([5]);
    assert_eq!(next_role(&now), Some(exchange_of(5, 7)));
}

#[test]
fn a_promoted_member_replaces_a_voter_of_its_zone_and_stays() {
    let mut now = in_zones("abca");
    let command = promotion(&now.membership, id(4), now.own, 5);
    assert_eq!(command, exchange_of(1, 4));
    assert!(!would_be_undone(
        &now.membership,
        &command,
        (id(4), Role::Voter),
        now.own
    ));
    now.membership = members::after(&now.membership, &command).unwrap().unwrap();
    assert_eq!(settle(&mut now), ids([2, 3, 4]));
}

#[test]
fn a_change_of_role_that_the_spread_would_undo_is_recognised() {
    let is_undone = |now: &LeaderView, command: MemberCommand, number: u128, role: Role| {
        would_be_undone(&now.membership, &command, (id(number), role), now.own)
    };
    assert!(!is_undone(&in_zones("----"), exchange_of(2, 4), 2, Role::Learner));
    let mut now = in_zones("abca");
    assert!(is_undone(&now, exchange_of(2, 4), 2, Role::Learner));
    set_state(&mut now, 2, MemberState::Draining);
    assert!(
        !is_undone(&now, exchange_of(2, 4), 2, Role::Learner),
        "it can be removed"
    );

    let mut now = in_zones("aabbcac");
    set_state(&mut now, 5, MemberState::Down);
    assert_eq!(promotion(&now.membership, id(6), now.own, 5), exchange_of(5, 6));
    assert!(is_undone(&now, exchange_of(5, 6), 6, Role::Voter));
    assert!(!is_undone(&now, exchange_of(5, 7), 7, Role::Voter));
}
