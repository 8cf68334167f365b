//! A legacy client that loses the connection of a stream resumes it: no message is lost or repeated.

use std::ops::RangeInclusive;
use std::time::Duration;

use serde_json::{Value, json};
use troupe_tests::stage::Stage;
use troupe_tests::wire::Session;
use troupe_tests::{Answer, Events, Node};

const STEPPING: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/servers/stepping.py");
const STEPS: u64 = 8;

/// Lets the open call of the stepping server report these steps. The server has sent them when this returns.
async fn take_steps(session: &Session, node: &Node, steps: RangeInclusive<u64>) {
    for step in steps {
        let params = json!({ "name": "step", "arguments": {} });
        let call = json!({ "jsonrpc": "2.0", "id": 100 + step, "method": "tools/call", "params": params });
        let answer = Answer::of(session.post(&node.api, &call)).await;
        assert!(answer.text.contains("\"result\""), "{answer:?}");
    }
}

async fn sent(session: &Session, node: &Node, message: &Value) -> Events {
    Events::of(session.post(&node.api, message).send().await.unwrap())
}

async fn resumed(session: &Session, node: &Node, last_id: &str) -> Events {
    Events::of(session.listen(&node.api, Some(last_id)).send().await.unwrap())
}

fn progress(messages: &[Value]) -> Vec<u64> {
    messages
        .iter()
        .filter_map(|message| message["params"]["progress"].as_u64())
        .collect()
}

#[tokio::test]
async fn a_broken_stream_of_a_call_is_resumed_without_loss_or_repetition() {
    let node = Node::start().await;
    node.add_server("stepping", &["python3", STEPPING].map(str::to_owned))
        .await;
    let session = Session::open(&node.api, "/mcp/servers/stepping").await.unwrap();
    let params =
        json!({ "name": "walk", "arguments": { "steps": STEPS }, "_meta": { "progressToken": "p" } });
    let walk = json!({ "jsonrpc": "2.0", "id": 7, "method": "tools/call", "params": params });
    let mut events = sent(&session, &node, &walk).await;
    let opening = events.event().await.unwrap();
    assert!(
        opening.contains("retry: ") && opening.ends_with("data: "),
        "{opening}"
    );
    let primed = events.last_id.clone().unwrap();
    let mut seen = vec![events.next().await.unwrap()];
    take_steps(&session, &node, 2..=2).await;
    seen.push(events.next().await.unwrap());
    let last_id = events.last_id.clone().unwrap();
    drop(events);

    // Some messages are sent without a listener, others after the client has returned.
    take_steps(&session, &node, 3..=5).await;
    let mut again = resumed(&session, &node, &last_id).await;
    seen.push(again.next().await.unwrap());
    let last_id = again.last_id.clone().unwrap();
    drop(again);
    let mut again = resumed(&session, &node, &last_id).await;
    take_steps(&session, &node, 6..=STEPS).await;
    seen.extend(again.rest().await);
    assert_eq!(progress(&seen), (1..=STEPS).collect::<Vec<_>>(), "{seen:?}");
    assert_eq!(seen.len() as u64, STEPS + 1);
    let answer = seen.last().unwrap();
    assert!(
        answer["id"] == 7 && answer["result"]["content"].is_array(),
        "{answer}"
    );

    let all = resumed(&session, &node, &primed).await.rest().await;
    assert_eq!(all, seen, "it is kept for a while after its end");
    let after_the_end = resumed(&session, &node, &again.last_id.unwrap())
        .await
        .rest()
        .await;
    assert!(after_the_end.is_empty(), "{after_the_end:?}");
}

#[tokio::test]
async fn a_silent_call_can_be_resumed_and_streams_are_not_mixed() {
    // The calls are held: a call that ends before the node has opened its stream is answered with JSON.
    let stage = Stage::start(&["call 1", "call 2"]).await;
    let node = Node::start().await;
    let shop = json!({ "name": "shop", "url": stage.tools_url });
    node.api.post("/api/v1/servers", &shop).await.ok();
    node.wait_online("shop").await;
    let path = "/mcp/servers/shop";
    let session = Session::open(&node.api, path).await.unwrap();
    let mut ids = Vec::new();
    for id in [1, 2] {
        let params = json!({ "name": "show_order", "arguments": { "order": id } });
        let call = json!({ "jsonrpc": "2.0", "id": id, "method": "tools/call", "params": params });
        let mut events = sent(&session, &node, &call).await;
        events.event().await.unwrap();
        ids.push(events.last_id.unwrap());
    }
    for (id, last_id) in [(1, &ids[0]), (2, &ids[1])] {
        let mut events = resumed(&session, &node, last_id).await;
        stage.release();
        let answers = events.rest().await;
        assert!(
            matches!(&*answers, [answer] if answer["id"] == id && answer["result"].is_object()),
            "{answers:?}"
        );
    }

    let (incarnation, _) = ids[0].split_once('.').unwrap();
    let foreign = format!("{incarnation}.99.0");
    let refused = Answer::of(session.listen(&node.api, Some(&foreign))).await;
    assert_eq!(
        refused.status, 400,
        "the session is not over, which 404 would say: {refused:?}"
    );
    let other = Session::open(&node.api, path).await.unwrap();
    let refused = Answer::of(other.listen(&node.api, Some(&ids[0]))).await;
    assert_eq!(refused.status, 400, "another session's stream: {refused:?}");
}

#[tokio::test]
async fn notifications_during_an_interruption_arrive_after_the_stream_is_resumed() {
    let node = Node::start().await;
    let session = Session::open(&node.api, "/mcp").await.unwrap();
    let mut events = Events::of(session.listen(&node.api, None).send().await.unwrap());
    events.event().await.unwrap();
    let primed = events.last_id.clone().unwrap();
    drop(events);

    // Another session shows when the node has sent the notification.
    let other = Session::open(&node.api, "/mcp").await.unwrap();
    let mut witness = Events::of(other.listen(&node.api, None).send().await.unwrap());
    let new = json!({ "name": "silent", "command": "sleep", "args": ["600"] });
    node.api.post("/api/v1/servers", &new).await.ok();
    witness.expect("notifications/tools/list_changed").await;
    let mut events = resumed(&session, &node, &primed).await;
    events.expect("notifications/tools/list_changed").await;
    let quiet = tokio::time::timeout(Duration::from_secs(1), async {
        loop {
            let message = events.next().await.unwrap();
            assert_ne!(
                message["method"], "notifications/tools/list_changed",
                "notified twice"
            );
        }
    });
    assert!(quiet.await.is_err());
    drop(events);

    let mut again = resumed(&session, &node, &primed).await;
    again.expect("notifications/tools/list_changed").await;
    drop(again);
    let mut unknown = resumed(&session, &node, "17").await;
    for kind in ["tools", "resources", "prompts"] {
        unknown
            .expect(&format!("notifications/{kind}/list_changed"))
            .await;
    }
}
