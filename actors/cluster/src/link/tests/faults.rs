//! Peers that stop, fall silent, restart or are misconfigured.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::Instant;

use troupe_protocol::cluster::frame::ClusterTiming;

use super::bed::{Bed, Wire, id, patient, unhurried, within_s};
use crate::link::*;
use troupe_runtime::testkit::{PATIENCE, eventually};

#[tokio::test]
async fn a_request_to_a_stopped_node_fails_at_once_and_the_link_is_restored() {
    let bed = Bed::new();
    let one = bed.start(1, 1, "127.0.0.1:0", patient()).await;
    let two = bed.node(2).await;
    one.knows(&[(2, &two.address)]);
    one.is_linked_to(2).await;
    let mut events = one.links.subscribe();
    let address = two.address.clone();
    let asking = one.ask_within(2, "never", within_s(60));
    let seen = Arc::clone(&two.seen);
    let ending = async {
        let has_begun = || seen.begun.load(Ordering::SeqCst) == 1;
        eventually(PATIENCE, has_begun).await.unwrap();
        two.stop().await;
    };
    let (asked, ()) = tokio::join!(asking, ending);
    assert!(matches!(asked, Err(LinkError::Lost { .. })), "{asked:?}");
    assert_eq!(events.recv().await.unwrap(), LinkEvent::Down { node: id(2) });
    assert!(matches!(
        one.ask(2, "hello").await,
        Err(LinkError::Unreachable { .. })
    ));

    let two = bed.start(2, 2, &address, unhurried()).await;
    one.is_linked_to(2).await;
    assert_eq!(one.ask(2, "hello").await.unwrap(), "hello");
    assert!(matches!(events.recv().await.unwrap(), LinkEvent::Up { generation, .. } if generation.0 == 2));
    two.stop().await;
}

#[tokio::test]
async fn a_list_of_peers_is_used_although_the_mailbox_was_full() {
    let bed = Bed::new();
    let one = bed.node(1).await;
    let two = bed.node(2).await;
    one.while_overloaded(|one| one.knows(&[(2, &two.address)]));
    one.is_linked_to(2).await;
    one.stop().await;
    two.stop().await;
}

#[tokio::test]
async fn the_link_to_a_silent_peer_closes_and_is_restored_when_it_responds() {
    let bed = Bed::new();
    let one = bed.node(1).await;
    let two = bed.node(2).await;
    let wire = Wire::to(&two.address).await;
    one.knows(&[(2, &wire.address)]);
    one.is_linked_to(2).await;
    wire.hold();
    let began = Instant::now();
    let asked = one.ask_within(2, "hello", within_s(60)).await;
    let noticed = began.elapsed();
    assert!(matches!(asked, Err(LinkError::Lost { .. })), "{asked:?}");
    assert!(
        noticed >= crate::timing::unhurried().stall_tolerance,
        "{noticed:?}"
    );
    one.complains(2, "sent no data").await;
    wire.release();
    one.is_linked_to(2).await;
    assert_eq!(one.ask(2, "hello").await.unwrap(), "hello");
}

#[tokio::test]
async fn a_silent_peer_is_noticed_on_an_idle_link() {
    let bed = Bed::new();
    let settings = LinkSettings {
        idle_ping_interval_ms: 300,
        ..unhurried()
    };
    let one = bed.start(1, 1, "127.0.0.1:0", settings.clone()).await;
    let two = bed.start(2, 1, "127.0.0.1:0", settings).await;
    let wire = Wire::to(&two.address).await;
    one.knows(&[(2, &wire.address)]);
    one.is_linked_to(2).await;
    tokio::time::sleep(Duration::from_millis(1_000)).await;
    assert!(one.links.is_up(id(2)), "an idle peer is not a silent one");
    wire.hold();
    one.is_not_linked_to(2).await;
    one.complains(2, "sent no data").await;
}

#[tokio::test]
async fn a_restarted_node_replaces_its_former_link_that_still_seems_open() {
    let bed = Bed::new();
    let two = bed.start(2, 1, "127.0.0.1:0", patient()).await;
    let wire = Wire::to(&two.address).await;
    let former = bed.start(1, 1, "127.0.0.1:0", patient()).await;
    former.knows(&[(2, &wire.address)]);
    two.is_linked_to(1).await;
    wire.hold();

    let restarted = bed.start(1, 2, "127.0.0.1:0", unhurried()).await;
    restarted.knows(&[(2, &two.address)]);
    restarted.is_linked_to(2).await;
    // The former link was ended before the new one was accepted, so this is the new one.
    two.is_linked_to(1).await;
    assert_eq!(two.ask(1, "hello").await.unwrap(), "hello");
    assert!(restarted.seen.begun.load(Ordering::SeqCst) >= 1);
}

#[tokio::test]
async fn a_node_whose_address_is_unknown_to_others_connects_to_them() {
    let bed = Bed::new();
    let one = bed.node(1).await;
    let two = bed.node(2).await;
    one.knows(&[(2, "127.0.0.1:1")]);
    two.knows(&[(1, &one.address)]);
    one.is_linked_to(2).await;
    assert_eq!(one.ask(2, "hello").await.unwrap(), "hello");
}

#[tokio::test]
async fn a_copy_of_a_running_node_is_refused_clearly() {
    let bed = Bed::new();
    let (one, two) = bed.pair().await;
    let copy = bed.node(1).await;
    copy.knows(&[(2, &two.address)]);
    copy.complains(2, "T8006").await;
    copy.complains(2, "copies of one data folder").await;
    assert_eq!(
        one.ask(2, "hello").await.unwrap(),
        "hello",
        "the first one goes on"
    );
    assert!(!copy.links.is_up(id(2)));
}

#[tokio::test]
async fn versions_of_the_wire_that_do_not_meet_are_refused_clearly() {
    let bed = Bed::new();
    let later = LinkSettings {
        wire_versions: (2, 3),
        ..unhurried()
    };
    let one = bed.node(1).await;
    let two = bed.start(2, 1, "127.0.0.1:0", later).await;
    one.knows(&[(2, &two.address)]);
    one.complains(2, "T8012").await;
    assert!(!one.links.is_up(id(2)) && !two.links.is_up(id(1)));
}

#[tokio::test]
async fn nodes_with_different_lease_times_refuse_the_link_with_a_reason() {
    let bed = Bed::new();
    let with = |lease_ms| LinkSettings {
        timing: Some(ClusterTiming {
            lease_ms,
            ..ClusterTiming::default()
        }),
        ..unhurried()
    };
    let one = bed.start(1, 1, "127.0.0.1:0", with(1_100)).await;
    let two = bed.start(2, 1, "127.0.0.1:0", with(5_000)).await;
    one.knows(&[(2, &two.address)]);
    one.complains(2, "T8013").await;
    let error = one.error_of(2).unwrap();
    assert!(error.contains("1100") && error.contains("5000"), "{error}");
    assert!(!one.links.is_up(id(2)));
    let three = bed.start(3, 1, "127.0.0.1:0", with(1_100)).await;
    one.knows(&[(3, &three.address)]);
    one.is_linked_to(3).await;
}

#[tokio::test]
async fn releases_before_the_previous_one_are_refused_whichever_node_dials() {
    let bed = Bed::new();
    let unnamed = || LinkSettings {
        version: None,
        ..unhurried()
    };
    let old = bed.start(1, 1, "127.0.0.1:0", unnamed()).await;
    let new = bed.node(2).await;
    let other = bed.node(3).await;
    let incompatible = || new.links.incompatible_peer(within_s(30));
    new.knows(&[(3, &other.address)]);
    new.is_linked_to(3).await;
    assert_eq!(incompatible().await, None);

    old.knows(&[(2, &new.address)]);
    old.complains(2, "upgrade them together (T8012)").await;
    // An old node accepts the hello of a new one.
    let dialled = bed.start(4, 1, "127.0.0.1:0", unnamed()).await;
    new.knows(&[(3, &other.address), (4, &dialled.address)]);
    new.complains(4, "upgrade them together (T8012)").await;
    let reason = incompatible().await.unwrap();
    assert!(reason.contains("has release 0.4 or earlier"), "{reason}");
    assert!(reason.contains("Upgrade all nodes to 0.6 first"), "{reason}");
    assert!(!new.links.is_up(id(1)) && !new.links.is_up(id(4)));
}

#[tokio::test]
async fn adjacent_versions_of_the_wire_run_together() {
    let bed = Bed::new();
    let later = LinkSettings {
        wire_versions: (1, 2),
        ..unhurried()
    };
    let one = bed.node(1).await;
    let two = bed.start(2, 1, "127.0.0.1:0", later).await;
    one.knows(&[(2, &two.address)]);
    one.is_linked_to(2).await;
    assert_eq!(one.links.status()[0].wire_version, 1);
    assert_eq!(one.ask(2, "hello").await.unwrap(), "hello");
}

#[tokio::test]
async fn a_removed_node_is_disconnected_and_dialled_when_it_joins_again() {
    let bed = Bed::new();
    let (one, two) = bed.pair().await;
    one.knows(&[]);
    one.is_not_linked_to(2).await;
    two.is_not_linked_to(1).await;
    assert_eq!(one.links.status().len(), 0);
    one.knows(&[(2, &two.address)]);
    one.is_linked_to(2).await;
    assert_eq!(one.ask(2, "hello").await.unwrap(), "hello");
}

#[tokio::test]
async fn links_are_restored_after_a_crash_of_their_actor() {
    let bed = Bed::new();
    let (one, two) = bed.pair().await;
    let openings = || [one.links.open_since(id(2)), two.links.open_since(id(1))];
    let before = openings();
    one.crash();
    // The link is down for too short a time to be seen, so its replacement is the sign of the crash.
    let is_replaced = || std::iter::zip(openings(), before).all(|(now, then)| now > then);
    eventually(PATIENCE, is_replaced).await.unwrap();
    assert_eq!(one.ask(2, "hello").await.unwrap(), "hello");
    assert_eq!(two.ask(1, "hello").await.unwrap(), "hello");
}
