//! The plans of shares.

use troupe_protocol::cluster::{PlacementUnit, Share};

use super::*;

fn share_with(world: &World, share: Share, people: u32) -> ServerRequirements {
    let files = FilesRecord {
        claims: 1,
        home_count: people,
        ..FilesRecord::new(id(1))
    };
    ServerRequirements {
        name: PlacementUnit::new(&world.needs.name.server, Some(share)),
        files: Some(files),
        ..world.needs.clone()
    }
}

/// Node 1 has a share of two people, and three more people.
fn crowded(nodes: u8) -> World {
    let mut world = World::new(nodes);
    world.needs = share_with(&world, Share::of("ada"), 2);
    let placement = world.step().unwrap();
    world
        .people
        .add(&share_with(&world, Share::of("bob"), 3), &placement);
    world.long_up.extend((1..=nodes).map(id));
    world
}

#[test]
fn sleeping_shares_spread_until_no_move_would_help() {
    for seed in 0..20 {
        let mut random = fastrand::Rng::with_seed(seed);
        let mut people: BTreeMap<Share, u32> = BTreeMap::new();
        for _ in 0..100 {
            *people
                .entry(Share::of(&format!("{:016x}", random.u64(..))))
                .or_default() += 1;
        }
        let mut world = World::new(1);
        let mut shares = Vec::new();
        for (share, count) in people {
            world.needs = share_with(&world, share, count);
            world.placement = None;
            let placement = world.step().unwrap();
            world.people.add(&world.needs, &placement);
            shares.push((world.needs.clone(), placement));
        }
        (2..=5).for_each(|number| world.join(number));
        world.long_up.extend((1..=5).map(id));
        let mut round = |world: &mut World| {
            let mut has_moved = false;
            for (needs, placement) in &mut shares {
                world.people.remove(needs, placement);
                world.needs = needs.clone();
                world.placement = Some(placement.clone());
                has_moved |= world.settle() != placement.nodes;
                *placement = world.placement.clone().unwrap();
                world.people.add(needs, placement);
            }
            has_moved
        };
        assert!((0..5).any(|_| !round(&mut world)), "seed {seed}");
        let server = &world.needs.name.server;
        let counts: Vec<usize> = (1..=5).map(|node| world.people.of(server, id(node)).0).collect();
        assert!(
            counts.iter().all(|count| (16..=24).contains(count)),
            "seed {seed}: {counts:?}"
        );
    }
}

#[test]
fn a_share_stays_with_a_process_or_a_file_outside_its_homes() {
    assert_eq!(crowded(2).settle(), [id(2)]);
    let mut awake = crowded(2);
    awake.report(1).is_idle = false;
    let mut written = crowded(2);
    written.needs.written_on = Some(id(1));
    let mut just_joined = crowded(2);
    just_joined.long_up.remove(&id(2));
    let mut full = crowded(2);
    full.report(2).memory = MemoryPressure::Short;
    for mut world in [awake, written, just_joined, full] {
        assert_eq!(world.settle(), [id(1)]);
    }
}

#[test]
fn a_share_with_common_files_follows_the_first_process() {
    let mut world = crowded(3);
    world.needs.uses_common_files = true;
    for node in [id(1), id(3)] {
        let first = Placement::new(
            world.needs.registered_at,
            vec![node],
            String::new(),
            world.needs.registered_at,
        );
        world.membership.placements = BTreeMap::from([("notes".to_owned(), first.into())]).into();
        assert_eq!(world.settle(), [node]);
    }
}
