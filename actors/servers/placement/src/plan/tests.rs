use troupe_protocol::cluster::{Generation, Member, NodeLabels, Role};
use troupe_store::BlobId;

use super::*;
use crate::record::{CopyCompleteness, CopyProblem, FilesRecord, HomeCopy, NewerVersions, VersionNumber};

mod shares;

fn id(number: u8) -> NodeId {
    format!("{number:026}").parse().unwrap()
}

/// A cluster whose nodes can all run one server, which is idle.
struct World {
    needs: ServerRequirements,
    membership: Membership,
    reports: BTreeMap<NodeId, NodeReport>,
    loads: NodeLoads,
    people: PeopleLoads,
    long_up: BTreeSet<NodeId>,
    placement: Option<Placement>,
}

impl World {
    fn new(nodes: u8) -> Self {
        let needs = ServerRequirements {
            name: "notes".parse().unwrap(),
            folder: "notes".to_owned(),
            former_names: Vec::new(),
            registered_at: Timestamp::from_unix_ms(0),
            is_enabled: true,
            on: None,
            is_stateless: false,
            only_caches: false,
            replicas: 1,
            is_sandboxed: false,
            has_write_path: false,
            is_shared: true,
            awaits_migration: false,
            stays_with_files: true,
            files: None,
            written_on: None,
            has_unseen_writes: false,
            data_path: Default::default(),
            awaits_division: false,
            uses_common_files: false,
            first_node: None,
        };
        let mut world = Self {
            needs,
            membership: Membership::default(),
            reports: BTreeMap::new(),
            loads: NodeLoads::default(),
            people: PeopleLoads::default(),
            long_up: BTreeSet::new(),
            placement: None,
        };
        (1..=nodes).for_each(|number| world.join(number));
        world
    }

    fn join(&mut self, number: u8) {
        let member = Member {
            id: id(number),
            name: format!("node-{number}").parse().unwrap(),
            generation: Generation(1),
            role: Role::Voter,
            state: MemberState::Up,
            cluster_address: String::new(),
            edge_address: String::new(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            joined_at: Timestamp::from_unix_ms(0),
        };
        self.membership.members.insert(id(number), member);
        let report = NodeReport {
            is_idle: true,
            ..NodeReport::default()
        };
        self.reports.insert(id(number), report);
    }

    fn set(&mut self, number: u8, state: MemberState) {
        self.membership.members.get_mut(&id(number)).unwrap().state = state;
    }

    fn report(&mut self, number: u8) -> &mut NodeReport {
        self.reports.get_mut(&id(number)).unwrap()
    }

    fn labels(&mut self, number: u8) -> &mut NodeLabels {
        self.membership.labels.entry(id(number)).or_default()
    }

    fn step(&mut self) -> Option<Placement> {
        let plan = PlanInput {
            needs: &self.needs,
            membership: &self.membership,
            reports: &self.reports,
            loads: &self.loads,
            people: &self.people,
            long_up: &self.long_up,
            now: Timestamp::from_unix_ms(1),
        };
        self.placement = plan.next(self.placement.as_ref());
        self.placement.clone()
    }

    /// Plans, and lets each move succeed, until nothing changes. Returns the nodes.
    fn settle(&mut self) -> Vec<NodeId> {
        for _ in 0..10 {
            let before = self.placement.clone();
            let mut placement = self.step().unwrap();
            if let Some(moving) = placement.moving.take() {
                placement.relocate(nodes_after(&placement, &moving), moving.reason, placement.since);
                self.placement = Some(placement);
            } else if before.as_ref() == Some(&placement) {
                return placement.nodes;
            }
        }
        panic!("the plan does not settle: {:?}", self.placement);
    }

    fn stays(&self) -> Option<&str> {
        self.placement.as_ref()?.stays.as_deref()
    }
}

fn copy_on(nodes: &[u8]) -> Option<HomeCopy> {
    Some(HomeCopy {
        id: BlobId::of(b""),
        bytes: 0,
        taken_at: Timestamp::from_unix_ms(0),
        nodes: nodes.iter().copied().map(id).collect(),
        layout: Default::default(),
        is_outdated: false,
    })
}

#[test]
fn a_new_server_goes_to_the_emptiest_node_that_can_run_it_and_stays_there() {
    let mut world = World::new(3);
    world.loads = NodeLoads([(id(1), 2), (id(2), 1)].into());
    world.report(3).cannot_run = Some("the program is missing".to_owned());
    assert_eq!(world.settle(), [id(2)]);
    world.join(4);
    world.long_up.insert(id(4));
    assert_eq!(world.settle(), [id(2)]);
}

#[test]
fn memory_decides_where_a_server_goes_and_never_that_it_moves() {
    for is_stateless in [false, true] {
        let mut world = World::new(3);
        world.needs.is_stateless = is_stateless;
        world.loads = NodeLoads([(id(3), 1)].into());
        world.report(1).memory = MemoryPressure::Short;
        world.report(2).memory = MemoryPressure::HalfUsed;
        assert_eq!(world.step().unwrap().nodes, [id(3)]);
        world.loads = NodeLoads::default();
        world.report(2).memory = MemoryPressure::Low;
        world.report(3).memory = MemoryPressure::Short;
        assert_eq!(world.settle(), [id(3)]);
        world.set(3, MemberState::Down);
        assert_eq!(world.settle(), [id(2)]);
    }
}

#[test]
fn a_replica_does_not_move_for_balance_to_a_node_that_is_short_of_memory() {
    let mut world = World::new(2);
    world.needs.is_stateless = true;
    assert_eq!(world.settle(), [id(1)]);
    world.loads = NodeLoads([(id(1), 5)].into());
    world.report(2).memory = MemoryPressure::Short;
    assert_eq!(world.settle(), [id(1)]);
    world.report(2).memory = MemoryPressure::Low;
    assert_eq!(world.settle(), [id(2)]);
}

#[test]
fn a_server_without_files_fails_over_and_returns_home_when_it_is_idle() {
    let mut world = World::new(2);
    assert_eq!(world.settle(), [id(1)]);
    world.set(1, MemberState::Down);
    assert_eq!(world.settle(), [id(2)]);
    world.set(1, MemberState::Up);
    assert_eq!(world.settle(), [id(2)], "its home has just returned");
    world.long_up.insert(id(1));
    world.report(2).is_idle = false;
    assert_eq!(world.settle(), [id(2)]);
    world.report(2).is_idle = true;
    assert_eq!(world.settle(), [id(1)]);
}

#[test]
fn written_files_bind_only_migrated_servers_that_are_not_stateless() {
    for (stays_with_files, is_stateless, node) in [(true, false, 1), (false, false, 2), (true, true, 2)] {
        for state in [MemberState::Draining, MemberState::Down] {
            let mut world = World::new(2);
            world.settle();
            world.needs.stays_with_files = stays_with_files;
            world.needs.is_stateless = is_stateless;
            world.needs.written_on = Some(id(1));
            world.set(1, state);
            assert_eq!(world.settle(), [id(node)]);
            assert_eq!(world.stays().is_some(), node == 1);
        }
    }
}

#[test]
fn a_named_path_binds_a_server_to_its_node_until_on_names_another() {
    let mut world = World::new(3);
    world.needs.data_path.named_by = Some("argument --db".to_owned());
    world.needs.data_path.node = Some(id(3));
    assert_eq!(world.settle(), [id(3)]);
    world.set(3, MemberState::Down);
    assert_eq!(world.settle(), [id(3)]);
    assert!(world.stays().is_some());

    world.needs.data_path.node = None;
    world.needs.on = Some("node-2".to_owned());
    assert_eq!(world.settle(), [id(2)]);
    world.needs.on = None;
    world.set(2, MemberState::Down);
    assert_eq!(world.settle(), [id(2)]);
}

#[test]
fn a_server_returns_to_its_written_files_when_its_sandbox_is_turned_off() {
    let mut world = World::new(2);
    world.needs.written_on = Some(id(1));
    world.needs.is_sandboxed = true;
    world.settle();
    world.set(1, MemberState::Draining);
    assert_eq!(world.settle(), [id(2)]);
    world.needs.is_sandboxed = false;
    assert_eq!(world.settle(), [id(1)]);
}

#[test]
fn a_home_fails_over_only_from_a_copy_and_never_after_a_planned_stop() {
    let mut world = World::new(3);
    world.needs.is_sandboxed = true;
    world.settle();
    let second = world.placement.as_ref().unwrap().second.unwrap();
    let mut files = FilesRecord::new(id(1));
    world.needs.files = Some(files.clone());
    world.set(1, MemberState::Down);
    assert_eq!(world.settle(), [id(1)]);
    assert_eq!(world.stays(), Some("no node that is up has a copy of its files"));

    files.copy = copy_on(&[1, 2, 3]);
    files.completeness = CopyCompleteness::Complete;
    world.needs.files = Some(FilesRecord {
        trouble: Some(CopyProblem::TooLarge),
        ..files.clone()
    });
    assert_eq!(world.settle(), [id(1)]);
    world.needs.files = Some(files);
    world.membership.drain_when_back.insert(id(1));
    assert_eq!(world.settle(), [id(1)]);
    world.membership.drain_when_back.clear();
    assert_eq!(world.settle(), [second]);
}

#[test]
fn a_home_waits_for_its_node_unless_a_node_that_is_up_has_every_answered_write() {
    let behind = CopyCompleteness::BehindSince(Timestamp::from_unix_ms(1));
    for (completeness, newer_on, fails_over) in [
        (CopyCompleteness::Complete, 2, true),
        (CopyCompleteness::Complete, 4, false),
        (behind, 2, false),
        (CopyCompleteness::Unknown, 2, false),
    ] {
        let mut world = World::new(4);
        world.needs.is_sandboxed = true;
        world.settle();
        world.needs.files = Some(FilesRecord {
            copy: copy_on(&[1, 2, 3]),
            completeness,
            newer_versions: Some(NewerVersions {
                node: id(newer_on),
                after: VersionNumber::default(),
            }),
            ..FilesRecord::new(id(1))
        });
        world.set(1, MemberState::Down);
        world.set(4, MemberState::Down);
        assert_eq!(
            world.settle() != [id(1)],
            fails_over,
            "{completeness:?} on {newer_on}"
        );
    }
}

#[test]
fn the_second_node_is_in_another_zone() {
    for other_zone in [2, 3] {
        let mut world = World::new(3);
        world.needs.is_sandboxed = true;
        for number in 1..=3 {
            world.labels(number).zone = Some(if number == other_zone { "b" } else { "a" }.to_owned());
        }
        world.settle();
        assert_eq!(world.placement.unwrap().second, Some(id(other_zone)));
    }
}

#[test]
fn a_drain_tries_each_node_once_and_then_says_why_the_server_stays() {
    let mut world = World::new(3);
    world.settle();
    world.set(1, MemberState::Draining);
    for target in [2, 3] {
        let mut placement = world.step().unwrap();
        assert_eq!(placement.moving.as_ref().unwrap().to, id(target));
        placement.nodes = vec![id(target)];
        give_up(&mut placement, String::new(), Timestamp::from_unix_ms(1));
        world.placement = Some(placement);
    }
    assert_eq!(world.settle(), [id(1)]);
    assert_eq!(world.stays(), Some("its move to node-2 and node-3 has failed"));
}

#[test]
fn a_server_runs_only_on_nodes_with_its_label() {
    let mut world = World::new(3);
    world.needs.on = Some("gpu".to_owned());
    assert_eq!(world.step(), None);
    world.labels(3).labels.insert("gpu".to_owned());
    assert_eq!(world.settle(), [id(3)]);
    world.set(3, MemberState::Down);
    assert_eq!(world.settle(), [id(3)]);
    assert!(world.stays().unwrap().contains("change --on"));
}

#[test]
fn replicas_take_new_nodes_and_keep_their_positions() {
    let mut world = World::new(1);
    world.needs.is_stateless = true;
    world.needs.replicas = 3;
    assert_eq!(world.settle(), [id(1); 3]);
    world.join(2);
    world.join(3);
    assert_eq!(world.settle(), [1, 3, 2].map(id));
    world.set(3, MemberState::Down);
    assert_eq!(world.settle(), [1, 1, 2].map(id));
    world.set(3, MemberState::Up);
    world.set(2, MemberState::Draining);
    assert_eq!(world.settle(), [1, 1, 3].map(id));
}

#[test]
fn only_a_stateless_server_moves_for_balance_and_not_during_a_session() {
    let mut world = World::new(1);
    world.settle();
    world.join(2);
    world.loads = NodeLoads([(id(1), 1)].into());
    assert_eq!(world.settle(), [id(1)]);
    world.needs.is_stateless = true;
    world.needs.is_shared = false;
    world.report(1).is_idle = false;
    assert_eq!(world.settle(), [id(1)]);
    world.report(1).is_idle = true;
    assert_eq!(world.settle(), [id(2)]);
}
