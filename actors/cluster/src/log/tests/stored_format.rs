//! The binary forms of what the log stores, pinned in `troupe_store::pinned`.

use std::collections::BTreeSet;

use openraft::{EntryPayload, Membership};
use troupe_protocol::cluster::{Generation, Member, MemberState, Role};
use troupe_protocol::id::NodeId;
use troupe_protocol::time::Timestamp;
use troupe_store::life_cycle::LifeCycle;
use troupe_store::pinned::{assert_binary, assert_json, assert_text};
use troupe_store::{RecordBatch, Store};
use ulid::Ulid;

use crate::log::backup::BackupHeader;
use crate::log::command::{LogCommand, MemberCommand, RequestBatch, RequestId, WriteRequest};
use crate::log::image::ImageWriter;
use crate::log::raft::{LogId, RaftEntry, RaftNode, SnapshotMeta, StoredMembership, Types, Vote};

fn node(number: u128) -> NodeId {
    NodeId::from_ulid(Ulid(number))
}

fn log_id() -> LogId {
    LogId::new(openraft::CommittedLeaderId::new(3, RaftNode(node(1))), 300)
}

fn member(role: Role, state: MemberState) -> Member {
    Member {
        id: node(2),
        name: "second".parse().unwrap(),
        generation: Generation(4),
        role,
        state,
        cluster_address: "10.0.0.2:7171".to_owned(),
        edge_address: "10.0.0.2:7170".to_owned(),
        version: "0.1.0".to_owned(),
        joined_at: Timestamp::from_unix_ms(1_790_000_000_000),
    }
}

fn configuration() -> Membership<RaftNode, openraft::EmptyNode> {
    let voters = |numbers: &[u128]| numbers.iter().map(|number| RaftNode(node(*number))).collect();
    let configurations: Vec<BTreeSet<RaftNode>> = vec![voters(&[1]), voters(&[1, 2])];
    Membership::new(configurations, BTreeSet::from([RaftNode(node(3))]))
}

fn assert_entry(name: &str, payload: EntryPayload<Types>) {
    let entry = RaftEntry {
        log_id: log_id(),
        payload,
    };
    assert_binary(&format!("log/entry/{name}"), &entry);
}

fn assert_command(name: &str, command: LogCommand) {
    let request = WriteRequest {
        id: RequestId(u64::MAX),
        made_after: 299,
        command,
    };
    let requests = vec![request];
    assert_entry(name, EntryPayload::Normal(RequestBatch { requests }));
}

#[test]
fn entries_keep_their_binary_form() {
    assert_entry("blank", EntryPayload::Blank);
    assert_entry("configuration", EntryPayload::Membership(configuration()));
    let folder = tempfile::tempdir().unwrap();
    let tree = Store::open(folder.path())
        .unwrap()
        .replicated::<u64>("numbers", 1, LifeCycle::TEST);
    let mut batch = RecordBatch::default();
    tree.guard_into(&mut batch, "a", None);
    tree.guard_into(&mut batch, "b", tree.version_of("b", &1));
    tree.put_into(&mut batch, "a", &7).unwrap();
    tree.remove_into(&mut batch, "b");
    assert_command("records", LogCommand::Records(batch));
}

#[test]
fn changes_of_the_membership_keep_their_binary_form() {
    for role in [Role::Voter, Role::Learner] {
        for state in [MemberState::Up, MemberState::Down, MemberState::Draining] {
            let command = MemberCommand::Add(member(role, state));
            assert_command(&format!("add/{role:?}/{state:?}"), LogCommand::Member(command));
        }
    }
    let commands = [
        (
            "set_state",
            MemberCommand::SetState {
                id: node(2),
                from: MemberState::Up,
                state: MemberState::Down,
            },
        ),
        (
            "set_role",
            MemberCommand::SetRole {
                id: node(2),
                role: Role::Learner,
            },
        ),
        (
            "exchange",
            MemberCommand::Exchange {
                voter: node(2),
                learner: node(3),
            },
        ),
        (
            "started",
            MemberCommand::Started {
                id: node(2),
                generation: Generation(5),
                cluster_address: "10.0.0.2:7171".to_owned(),
                edge_address: "10.0.0.2:7170".to_owned(),
                version: "0.1.0".to_owned(),
            },
        ),
        ("remove", MemberCommand::Remove { id: node(2) }),
    ];
    for (name, command) in commands {
        assert_command(name, LogCommand::Member(command));
    }
}

#[test]
fn votes_positions_and_headers_keep_their_form() {
    assert_binary("log/vote", &Vote::new(3, RaftNode(node(1))));
    assert_binary("log/vote/committed", &Vote::new_committed(3, RaftNode(node(1))));
    assert_binary("log/purged", &log_id());
    assert_binary("log/applied", &Some(log_id()));
    let meta = SnapshotMeta {
        last_log_id: Some(log_id()),
        last_membership: StoredMembership::new(Some(log_id()), configuration()),
        snapshot_id: "301-0badcafe".to_owned(),
    };
    assert_binary("log/snapshot/header", &meta);
    assert_json::<BackupHeader>("backup/header");
    let mut image = ImageWriter::begin(Vec::new(), b"header").unwrap();
    image.chunk(b"chunk").unwrap();
    assert_text("log/image", &hex::encode(image.finish().unwrap()));
}
