//! Flow control, and the order of small and large frames.

use std::time::Duration;

use bytes::Bytes;
use tokio::task::JoinSet;

use super::bed::{Bed, Node, Wire, id, patient, within_s};
use crate::link::*;
use troupe_runtime::Deadline;
use troupe_runtime::testkit::{PATIENCE, eventually};

fn in_flight(node: &Node) -> u64 {
    node.links.status()[0].in_flight_bytes
}

#[tokio::test]
async fn the_window_bounds_the_bytes_for_a_stalled_peer() {
    let bed = Bed::new();
    let patient = patient();
    let one = bed.start(1, 1, "127.0.0.1:0", patient.clone()).await;
    let two = bed.start(2, 1, "127.0.0.1:0", patient.clone()).await;
    let wire = Wire::to(&two.address).await;
    one.knows(&[(2, &wire.address)]);
    one.is_linked_to(2).await;
    wire.hold();
    for bytes in [1_000, 50_000] {
        let message = Bytes::from(vec![1; bytes]);
        let mut accepted_bytes = 0;
        let refused = loop {
            match one.links.tell(id(2), Service::Bench, message.clone()) {
                Ok(()) => accepted_bytes += bytes,
                Err(error) => break error,
            }
        };
        assert!(matches!(refused, LinkError::Overloaded { .. }), "{refused:?}");
        assert!(
            accepted_bytes <= patient.window_bytes as usize,
            "{accepted_bytes} bytes of {bytes} each"
        );
    }
    assert!(in_flight(&one) <= u64::from(patient.window_bytes));
    let soon = Deadline::within(Duration::from_millis(100));
    let waited = one.ask_within(2, "hello", soon).await;
    assert!(
        matches!(waited, Err(LinkError::DeadlineExceeded { .. })),
        "an ask waits for room: {waited:?}"
    );

    wire.release();
    assert_eq!(one.ask(2, "hello").await.unwrap(), "hello");
    let small_rest = || in_flight(&one) <= 128 * 1024;
    eventually(PATIENCE, small_rest).await.unwrap();
}

/// On one thread, other work on the machine does not change the order of the answers.
#[tokio::test]
async fn a_small_request_overtakes_large_ones() {
    const LARGE: usize = 64;
    let bed = Bed::new();
    let (one, _two) = bed.pair().await;
    let mut bulk = JoinSet::new();
    for _ in 0..LARGE {
        let links = one.links.clone();
        let request = Bytes::from(vec![b'x'; 256 * 1024]);
        bulk.spawn(async move { links.ask(id(2), Service::Bench, request, within_s(120)).await });
    }
    bulk.join_next().await.unwrap().unwrap().unwrap();
    one.ask(2, "hello").await.unwrap();
    let ahead: Vec<_> = std::iter::from_fn(|| bulk.try_join_next()).collect();
    assert!(
        ahead.len() < LARGE / 8,
        "{} large requests went first",
        ahead.len()
    );
    let ahead = ahead.into_iter().map(Result::unwrap);
    for answer in ahead.chain(bulk.join_all().await) {
        assert_eq!(answer.unwrap().len(), 256 * 1024);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn concurrent_requests_are_all_answered_and_leave_no_state() {
    let bed = Bed::new();
    let (one, _two) = bed.pair().await;
    let mut asks = JoinSet::new();
    for number in 0..64_usize {
        let links = one.links.clone();
        asks.spawn(async move {
            for round in 0..20 {
                let bytes = if (number + round) % 8 == 0 { 40_000 } else { 100 };
                let request = Bytes::from(vec![b'a' + (number % 20) as u8; bytes]);
                let answered = links
                    .ask(id(2), Service::Bench, request.clone(), within_s(60))
                    .await;
                assert_eq!(answered.unwrap(), request);
            }
        });
    }
    while let Some(done) = asks.join_next().await {
        done.unwrap();
    }
    // Consumed bytes are reported in steps, so up to one step of each class may be outstanding.
    assert!(in_flight(&one) < 128 * 1024, "{}", in_flight(&one));
}
