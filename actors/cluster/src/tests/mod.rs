//! Several whole nodes in one process: real links on loopback, real logs in real folders.
#![allow(clippy::unwrap_used)]

mod bed;
mod figures;

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use troupe_protocol::cluster::frame::{ClusterTiming, WIRE_VERSION_MAX, WIRE_VERSION_MIN};
use troupe_protocol::cluster::{ClusterWarning, Generation, MemberState};
use troupe_protocol::error::Code;
use troupe_protocol::id::NodeId;

use super::identity::{EnrolDesk, JoinString, JoiningNode, KeyFingerprint, TokenHash};
use super::link::Peer;
use super::timing::unhurried;
use super::{ActorLocation, ClusterError};
use bed::{Bed, KEYS, soon, wait_until};
use troupe_runtime::Deadline;

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn a_node_alone_is_a_cluster_of_one_at_once_and_again_after_a_restart() {
    let mut bed = Bed::default();
    bed.found("alpha").await;
    assert!(bed.node(0).cluster.ready(soon()).await);
    assert_eq!(bed.ask(0, 0, soon()).await.unwrap(), bed.node(0).id());
    let status = bed.node(0).cluster.status().await;
    assert!(status.has_quorum);
    assert_eq!(status.warnings, []);
    assert_eq!(status.members.len(), 1);
    assert_eq!(status.members[0].placed, Some(1));
    assert!(status.members[0].is_leader && status.members[0].is_self);

    bed.stop(0).await;
    bed.restart(0).await;
    assert!(bed.node(0).cluster.ready(soon()).await);
    assert_eq!(bed.ask(0, 1, soon()).await.unwrap(), bed.node(0).id());
    let cluster = bed.node(0).cluster.clone();
    let id = bed.node(0).id();
    // The announcement of its start is in the log a moment later.
    let is_noted = || cluster.membership().members[&id].generation.0 == 2;
    assert!(wait_until(is_noted).await.is_some(), "{}", bed.describe().await);
    bed.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn three_nodes_share_the_addresses_and_each_finds_all() {
    let mut bed = Bed::default();
    bed.found("alpha").await;
    bed.join("beta").await;
    bed.join("gamma").await;
    bed.await_up(3).await;
    bed.await_voters(3).await;
    let lapses = bed.lapses();
    for key in 0..KEYS {
        let owner = bed.ask(0, key, soon()).await.unwrap();
        for node in 1..3 {
            assert_eq!(
                bed.ask(node, key, soon()).await.unwrap(),
                owner,
                "key {key} at node {node}"
            );
        }
    }
    let counts = [0, 1, 2].map(|node| bed.node(node).cluster.placed().total());
    assert_eq!(counts.iter().sum::<u32>() as usize, KEYS, "{counts:?}");
    assert!(counts.iter().all(|count| *count > 0), "{counts:?}");
    tokio::time::sleep(unhurried().lease.lasts).await;
    assert_eq!(bed.lapses(), lapses, "leases expire while nothing happens");
    bed.end().await;
    bed.account.check();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn addresses_of_a_lost_node_move_and_never_have_two_owners() {
    let mut bed = Bed::default();
    bed.found("alpha").await;
    bed.join("beta").await;
    bed.join("gamma").await;
    bed.await_up(3).await;
    bed.await_voters(3).await;
    let load = bed.load();
    bed.settle_in().await;

    // First a follower, then the leader.
    for follower in [true, false] {
        let lost = bed.leader_or_follower(!follower).await;
        let its_key = bed.key_of(lost).await;
        let asker = (lost + 1) % 3;
        bed.isolate(lost);
        let account = bed.account.clone();
        let lost_id = bed.node(lost).id();
        let stopped = wait_until(|| account.acting_at(lost_id) == 0).await;
        let answer = match bed.ask(asker, its_key, soon()).await {
            Ok(answer) => answer,
            Err(error) => panic!("{error}\n{}", bed.describe().await),
        };
        assert_ne!(answer, lost_id);
        assert!(stopped.is_some(), "it still acts");
        let error = bed.ask(lost, its_key, soon()).await.unwrap_err();
        assert!(
            matches!(
                error,
                ClusterError::NoQuorum { .. }
                    | ClusterError::Unreachable { .. }
                    | ClusterError::Elsewhere { .. }
            ),
            "{error}"
        );
        let status = bed.node(lost).cluster.status().await;
        assert!(!status.has_quorum);
        assert!(
            status.warnings.contains(&ClusterWarning::Isolated),
            "{:?}",
            status.warnings
        );
        bed.reconnect(lost);
        bed.await_up(3).await;
        bed.settle_in().await;
        let cluster = bed.node(asker).cluster.clone();
        let has_its_own = || {
            let location = cluster.locate(&bed::address(its_key));
            matches!(location, ActorLocation::At(node, _) if node == lost_id)
        };
        assert!(
            wait_until(has_its_own).await.is_some(),
            "its address stays elsewhere"
        );
    }
    load.await_answers(200).await;
    load.stop().await;
    bed.end().await;
    bed.account.check();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn a_new_member_takes_its_share_and_a_drained_member_gives_all_away() {
    let mut bed = Bed::default();
    bed.found("alpha").await;
    bed.join("beta").await;
    bed.join("gamma").await;
    bed.await_up(3).await;
    let load = bed.load();
    bed.settle_in().await;
    bed.join("delta").await;
    let newcomer = bed.node(3).cluster.clone();
    let has_share = wait_until(|| newcomer.placed().total() > 0).await;
    assert!(has_share.is_some(), "{}", bed.describe().await);
    bed.await_up(4).await;
    bed.settle_in().await;

    let drained = bed.node(1).id();
    bed.node(2)
        .cluster
        .operations()
        .drain(drained, soon())
        .await
        .unwrap();
    assert_eq!(bed.node(1).cluster.placed().total(), 0);
    assert!(
        bed.account.finished_with(drained) > 0,
        "running work finishes before the actors move"
    );
    assert_eq!(
        bed.node(0).cluster.membership().members[&drained].state,
        MemberState::Draining
    );
    // The drained node still forwards requests for all addresses.
    for key in 0..KEYS {
        assert_ne!(bed.ask(1, key, soon()).await.unwrap(), drained);
    }
    let failures = load.failures();
    bed.node(2)
        .cluster
        .operations()
        .undrain(drained, soon())
        .await
        .unwrap();
    bed.settle_in().await;
    load.stop().await;
    assert_eq!(
        failures, 0,
        "questions failed while addresses moved between living members"
    );
    // The node may still work on actors that it has handed over.
    bed.account.linger(Duration::from_millis(500));
    let began = Instant::now();
    bed.node(2)
        .cluster
        .operations()
        .drain(drained, soon())
        .await
        .unwrap();
    assert!(
        began.elapsed() >= Duration::from_millis(500),
        "{:?}",
        began.elapsed()
    );
    bed.account.linger(Duration::ZERO);
    bed.end().await;
    bed.account.check();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn a_join_string_works_once_and_names_are_unique() {
    let mut bed = Bed::default();
    bed.found("alpha").await;
    assert!(bed.node(0).cluster.ready(soon()).await);
    let join = bed.invitation(0).await;
    bed.start("beta", Some(join.clone())).await.unwrap();
    let again = bed.start("gamma", Some(join)).await.unwrap_err();
    assert!(again.contains("already used"), "{again}");
    let join = bed.invitation(0).await;
    let taken = bed.start("alpha", Some(join)).await.unwrap_err();
    assert!(taken.contains("alpha"), "{taken}");
    bed.end().await;
}

/// After a join string was used, the response may be lost, or the new node may fail to become a member.
#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn a_join_string_can_be_reused_only_by_its_node_and_only_until_its_removal() {
    let mut bed = Bed::default();
    bed.found("alpha").await;
    assert!(bed.node(0).cluster.ready(soon()).await);
    let join: JoinString = bed.invitation(0).await.parse().unwrap();
    let applicant = |node: u128, name: &str| JoiningNode {
        node: NodeId::from_ulid(ulid::Ulid(node)),
        name: name.parse().unwrap(),
        generation: Generation(1),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        wire_versions: (WIRE_VERSION_MIN, WIRE_VERSION_MAX),
        cluster_address: "127.0.0.1:9".to_owned(),
        edge_address: String::new(),
        timing: None,
    };
    let cluster = bed.node(0).cluster.clone();
    let desk = &cluster.shared.reach.get().unwrap().admission;
    let key = |text: &str| -> KeyFingerprint { serde_json::from_value(text.into()).unwrap() };
    let admit_with = async |with: &str, applicant| {
        let admitted = desk.admit(join.token_hash(), key(with), applicant);
        admitted.await
    };
    let admit = async |applicant| admit_with("its key", applicant).await;
    let outdated = JoiningNode {
        version: "0.1.0".to_owned(),
        ..applicant(2, "beta")
    };
    let refused = admit(outdated).await.unwrap_err();
    assert!(
        refused.detail.contains("Upgrade the new node"),
        "{}",
        refused.detail
    );
    assert_eq!(admit(applicant(2, "beta")).await.unwrap().members.len(), 2);
    assert_eq!(admit(applicant(2, "beta")).await.unwrap().members.len(), 2);
    let other = admit(applicant(3, "gamma")).await.unwrap_err();
    assert!(other.detail.contains("already used"), "{}", other.detail);
    let hasty = JoiningNode {
        timing: Some(ClusterTiming {
            lease_ms: 1,
            ..ClusterTiming::default()
        }),
        ..applicant(2, "beta")
    };
    let refused = admit(hasty).await.unwrap_err();
    assert_eq!(refused.code, Code::ClusterSettingsDiffer);
    let pretender = admit_with("another key", applicant(2, "beta")).await;
    let refused = pretender.unwrap_err();
    assert!(refused.detail.contains("already used"), "{}", refused.detail);
    let beta = applicant(2, "beta").node;
    let (removed, removals) = std::sync::mpsc::sync_channel(1);
    cluster.before_removal(Arc::new(move |name| {
        removed.send(name).unwrap();
        Box::pin(async { Ok(()) })
    }));
    cluster.operations().remove(beta, soon()).await.unwrap();
    assert_eq!(removals.try_recv().unwrap(), applicant(2, "beta").name);
    let removed = admit(applicant(2, "beta")).await.unwrap_err();
    assert_eq!(removed.code, Code::JoinRefused);
    let membership = cluster.log().unwrap().membership();
    assert_eq!(membership.borrow().members.len(), 1);
    bed.end().await;
}

/// The refusal names no member.
#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn an_unknown_token_learns_nothing_about_the_cluster() {
    let mut bed = Bed::default();
    bed.found("alpha").await;
    assert!(bed.node(0).cluster.ready(soon()).await);
    let cluster = bed.node(0).cluster.clone();
    let desk = &cluster.shared.reach.get().unwrap().admission;
    let namesake = JoiningNode {
        node: NodeId::from_ulid(ulid::Ulid(2)),
        name: "alpha".parse().unwrap(),
        generation: Generation(1),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        wire_versions: (WIRE_VERSION_MIN, WIRE_VERSION_MAX),
        cluster_address: "127.0.0.1:9".to_owned(),
        edge_address: String::new(),
        timing: None,
    };
    let guessed: TokenHash = "ab".repeat(32).try_into().unwrap();
    let key: KeyFingerprint = serde_json::from_value("a key".into()).unwrap();
    let refused = desk.admit(guessed, key, namesake).await.unwrap_err();
    assert!(refused.detail.contains("unknown"), "{}", refused.detail);
    let names_member =
        refused.detail.contains("alpha") || refused.detail.contains(&bed.node(0).id().to_string());
    assert!(!names_member, "{}", refused.detail);
    bed.end().await;
}

/// The removal would cost the second of three voters, and with it the majority.
#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn a_voter_stays_while_its_removal_would_cost_the_majority() {
    let mut bed = Bed::default();
    bed.found("alpha").await;
    bed.join("beta").await;
    bed.join("gamma").await;
    bed.await_up(3).await;
    bed.await_voters(3).await;
    let leader = bed.leader_or_follower(true).await;
    let unwanted = (leader + 1) % 3;
    let lost = (leader + 2) % 3;
    let [unwanted_id, lost_id] = [unwanted, lost].map(|number| bed.node(number).id());
    bed.stop(lost).await;
    let cluster = bed.node(leader).cluster.clone();
    let is_down = || cluster.membership().members[&lost_id].state == MemberState::Down;
    assert!(wait_until(is_down).await.is_some());
    cluster.operations().drain(unwanted_id, soon()).await.unwrap();
    // The removal waits until its deadline for the lost voter to return.
    let a_while = Deadline::within(unhurried().stall_tolerance * 3);
    let refused = cluster
        .operations()
        .remove(unwanted_id, a_while)
        .await
        .unwrap_err();
    assert!(refused.to_string().contains("must keep its vote"), "{refused}");
    cluster.operations().invite(soon()).await.unwrap();
    bed.restart(lost).await;
    cluster.operations().remove(unwanted_id, soon()).await.unwrap();
    let is_gone = || !cluster.membership().members.contains_key(&unwanted_id);
    assert!(wait_until(is_gone).await.is_some());
    cluster.operations().invite(soon()).await.unwrap();
    bed.end().await;
}

/// The restarted node knows of the removal from the log.
#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn a_removed_node_is_refused_by_a_restarted_member() {
    let mut bed = Bed::default();
    bed.found("alpha").await;
    bed.join("beta").await;
    bed.await_up(2).await;
    // The one with the lower id dials.
    let removed = usize::from(bed.node(0).id() > bed.node(1).id());
    let kept = 1 - removed;
    let removed_id = bed.node(removed).id();
    let removal = bed.node(kept).cluster.operations().remove(removed_id, soon());
    removal.await.unwrap();
    bed.stop(removed).await;
    bed.stop(kept).await;
    bed.restart(kept).await;
    assert!(bed.node(kept).cluster.ready(soon()).await);
    bed.restart(removed).await;
    let result_id = bed.node(kept).id();
    let refused = || {
        // The restarted member has another address, which the removed node does not know.
        let membership = bed.node(kept).cluster.membership();
        let address = membership.members[&result_id].cluster_address.clone();
        let peer = Peer {
            id: result_id,
            address,
        };
        bed.node(removed).cluster.links().unwrap().connect_to(vec![peer]);
        let links = bed.node(removed).cluster.links().unwrap().status();
        let link = links.into_iter().find(|link| link.node == result_id);
        link.and_then(|link| link.last_error)
            .is_some_and(|error| error.contains("was removed from the cluster"))
    };
    let waited = wait_until(refused).await;
    assert!(waited.is_some(), "{}", bed.describe().await);
    let links = bed.node(kept).cluster.links().unwrap().status();
    assert!(links.iter().all(|link| link.node != removed_id), "{links:?}");
    bed.end().await;
}
