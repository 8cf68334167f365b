#![allow(clippy::unwrap_used)]
use serde_json::value::RawValue;

use super::*;
use crate::upstream::subscriptions::ResourceWatches;
use crate::upstream::subscriptions::wants::WantedResources;

fn set(uris: &[&str]) -> BTreeSet<String> {
    uris.iter().map(|uri| (*uri).to_owned()).collect()
}

#[test]
fn a_subscription_lasts_until_its_last_subscriber_leaves() {
    let mut wants = WantedResources::default();
    assert!(wants.add("a://1") && wants.add("a://1") && wants.add("a://2"));
    assert!(!wants.release("a://1"), "another client is subscribed");
    assert!(wants.release("a://1"));
    assert!(!wants.release("a://1"), "no client is subscribed");
    assert_eq!(wants.of_all(), set(&["a://2"]));

    let node = "01ARZ3NDEKTSV4RRFFQ69G5FAV".parse::<NodeId>().unwrap();
    wants.set_of_node(node, set(&["a://2", "a://3"]));
    assert_eq!(wants.of_all(), set(&["a://2", "a://3"]));
    assert_eq!(wants.of_this_node(), set(&["a://2"]));
    wants.set_of_node(node, BTreeSet::new());
    assert_eq!(wants.of_all(), set(&["a://2"]));
    assert!(wants.of_nodes.is_empty());
}

#[test]
fn the_number_of_subscriptions_of_a_node_is_limited() {
    let mut wants = WantedResources::default();
    for number in 0..RESOURCES_MAX {
        assert!(wants.add(&number.to_string()));
    }
    assert!(!wants.add("one more"));
    assert!(wants.add("7"), "a known subscription does not count twice");
}

/// Does not answer some subscriptions, and rejects one.
struct Hanging;

impl SubscribeRequests for Hanging {
    fn ask<'a>(
        &'a self,
        _: &'static str,
        uri: &'a str,
        deadline: Deadline,
    ) -> BoxFuture<'a, Result<RawReply, UpstreamError>> {
        Box::pin(async move {
            if uri.starts_with("hang") {
                tokio::time::sleep_until(deadline.instant()).await;
                return Err(UpstreamError::Stopped("s".parse().unwrap()));
            }
            let reply = RawValue::from_string("{}".to_owned()).unwrap();
            Ok(if uri == "no" {
                RawReply::Error(reply)
            } else {
                RawReply::Result(reply)
            })
        })
    }
}

#[tokio::test(start_paused = true)]
async fn an_unanswered_subscription_does_not_delay_others() {
    let mut made = ActiveSubscriptions::default();
    let wanted = set(&["a", "hang/1", "hang/2", "no", "z"]);
    let deadline = Deadline::within(MAKE_TIME_MAX);
    let outcome = subscribe(&Hanging, &mut made, &wanted, None, deadline)
        .await
        .unwrap();
    assert!(!outcome.is_all);
    assert_eq!(made.uris, set(&["a", "no", "z"]));
    assert!(outcome.refused.contains_key("no"));
    // A new subscription is made at once.
    let began = Instant::now();
    let wanted = set(&["a", "b", "hang/1", "hang/2", "no", "z"]);
    let outcome = subscribe(&Hanging, &mut made, &wanted, Some("b"), deadline)
        .await
        .unwrap();
    assert!(began.elapsed() < ONE_TIME_MAX && made.uris.contains("b") && !outcome.is_all);
    let hangs = subscribe(&Hanging, &mut made, &wanted, Some("hang/1"), deadline).await;
    assert!(hangs.is_err(), "the subscriber gets the error");
    // The remaining ones are tried again after growing pauses.
    let subscriptions = subscriptions();
    let pauses_up_to = |seconds| {
        let pause = subscriptions.tried(false).unwrap();
        let longest = Duration::from_secs(seconds);
        assert!(
            (longest / 2..=longest).contains(&pause),
            "{pause:?} of {seconds} s"
        );
    };
    [2, 4, 8, 16, 32, 64, 120, 120].into_iter().for_each(pauses_up_to);
    assert_eq!(subscriptions.tried(true), None);
    pauses_up_to(2);
}

fn subscriptions() -> Arc<Subscriptions> {
    ResourceWatches::default().of(&"s".parse().unwrap(), &ConnectionKey::SHARED)
}

#[test]
fn a_modern_server_that_acknowledges_too_late_is_asked_again() {
    let mut made = ActiveSubscriptions::default();
    let outcome = made.listened(set(&["a", "b"]), Some(set(&["a"])));
    assert!(outcome.is_all && outcome.refused.contains_key("b"));
    assert_eq!(made.difference(&set(&["a", "b"])), (Vec::new(), Vec::new()));
    let outcome = made.listened(set(&["a", "b"]), None);
    assert!(!outcome.is_all && outcome.refused.len() == 2);
    let (to_make, _) = made.difference(&set(&["a", "b"]));
    assert_eq!(to_make, ["a", "b"]);
    assert!(made.refused.is_empty(), "nothing was refused");
}

#[test]
fn only_differences_are_applied_and_a_new_connection_gets_all() {
    let mut made = ActiveSubscriptions::default();
    made.begin_at(SubscriptionTarget::Connection(1, 0));
    made.uris = set(&["a", "b"]);
    made.begin_at(SubscriptionTarget::Connection(1, 0));
    assert_eq!(
        made.difference(&set(&["b", "c"])),
        (vec!["c".to_owned()], vec!["a".to_owned()])
    );
    made.begin_at(SubscriptionTarget::Connection(1, 1));
    assert_eq!(
        made.difference(&set(&["b"])),
        (vec!["b".to_owned()], Vec::new()),
        "a new session of the same connection has no subscriptions"
    );
}
