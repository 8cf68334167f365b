//! Turns of several steps, led by a language model: calls that need a yes, answers as they are written, and nodes that are
//! killed (SIGKILL) at each step.

use futures::future::join_all;
use serde_json::json;
use troupe_tests::conversation::{ended_turn, open_at};
use troupe_tests::stage::Stage;
use troupe_tests::{ClusterOptions, Node, NodeOptions};

fn led_by(stage: &Stage) -> [(&str, &str); 3] {
    [
        ("TROUPE_ROUTER_PLANNER_URL", &stage.model_url),
        ("TROUPE_ROUTER_PLANNER_MODEL", "scripted"),
        ("TROUPE_CONVERSATION_APPROVAL_RULES", "shop/cancel_order=auto"),
    ]
}

#[tokio::test]
async fn a_model_leads_a_turn_and_a_change_needs_a_yes() {
    let stage = Stage::start(&[]).await;
    let options = led_by(&stage)
        .iter()
        .fold(NodeOptions::default(), |options, (name, value)| {
            options.environment(name, value)
        });
    let node = options.start().await;
    node.add_url_server("shop", &stage.tools_url).await;

    let shown = node.ask("show order 1").await;
    assert_eq!(
        (&shown["status"], &shown["answer"]),
        (&json!("answered"), &json!("Order 1 is done.")),
        "{shown:#}"
    );
    assert_eq!(shown["route"]["planner"], "endpoint", "{shown:#}");

    let asked = node.ask("pay order 2").await;
    assert_eq!(asked["status"], "approval_needed", "{asked:#}");
    assert_eq!(asked["approval"]["calls"][0]["tool"], "pay_order", "{asked:#}");
    assert_eq!(stage.calls("pay_order", 2), 0);
    let path = format!(
        "/api/v1/conversations/{}/approval",
        asked["conversation_id"].as_str().unwrap()
    );
    let yes = json!({ "turn_id": asked["id"], "approved": true });
    node.api.post(&path, &yes).await.ok();
    let paid = ended_turn(&node.api, asked["conversation_id"].as_str().unwrap()).await;
    assert_eq!(paid["answer"], "Order 2 is done.", "{paid:#}");
    node.api.post(&path, &yes).await.problem(409, "T5009");
    let printed = node.cli(&["ask", "--yes", "pay order 3"]).await.ok();
    assert!(printed.contains("Order 3 is done."), "{printed}");
    assert_eq!((stage.calls("pay_order", 2), stage.calls("pay_order", 3)), (1, 1));
}

#[tokio::test]
async fn the_stream_opens_during_the_call_and_then_has_the_result() {
    let stage = Stage::start(&["call 1"]).await;
    // Without a model: the result is the answer.
    let node = Node::start().await;
    node.add_url_server("shop", &stage.tools_url).await;
    let body = json!({ "model": "troupe", "stream": true, "messages": [{ "role": "user", "content": "show order 1" }] });
    let request = node.api.request(reqwest::Method::POST, "/v1/chat/completions");
    let response = request.json(&body).send().await.unwrap();
    stage.reached("call 1").await;
    stage.release();
    let heard = response.text().await.unwrap();
    assert!(heard.contains(": done"), "{heard}");
}

/// A question whose turn stands still at a point, and what must come of it when its node dies there.
struct Case {
    question: &'static str,
    /// Nothing: the turn is over by then.
    held: Option<&'static str>,
    status: &'static str,
    answer: &'static str,
    tool: &'static str,
    calls: u32,
}

const CASES: [Case; 7] = [
    Case {
        question: "show order 1",
        held: Some("choose 1"),
        status: "answered",
        answer: "Order 1 is done.",
        tool: "show_order",
        calls: 1,
    },
    Case {
        question: "show order 2",
        held: Some("call 2"),
        status: "answered",
        answer: "Order 2 is done.",
        tool: "show_order",
        calls: 2, // it only looks, so it is made again
    },
    Case {
        question: "cancel order 3",
        held: Some("call 3"),
        status: "failed",
        answer: "Check the data before you ask again",
        tool: "cancel_order",
        calls: 1,
    },
    Case {
        question: "cancel order 4",
        held: Some("answer 4"),
        status: "answered",
        answer: "Order 4 is done.",
        tool: "cancel_order",
        calls: 1,
    },
    Case {
        question: "cancel order 5",
        held: Some("tell 5"),
        status: "answered",
        answer: "Order 5 is done.",
        tool: "cancel_order",
        calls: 1,
    },
    Case {
        question: "pay order 6",
        held: None,
        status: "approval_needed",
        answer: "May I call this tool?",
        tool: "pay_order",
        calls: 0,
    },
    Case {
        question: "show order 7",
        held: None,
        status: "answered",
        answer: "Order 7 is done.",
        tool: "show_order",
        calls: 1,
    },
];

#[tokio::test]
async fn a_turn_whose_node_is_killed_at_any_step_ends_as_it_should_on_another() {
    let held: Vec<&str> = CASES.iter().filter_map(|case| case.held).collect();
    let stage = Stage::start(&held).await;
    let options = led_by(&stage)
        .iter()
        .fold(ClusterOptions::default(), |options, (name, value)| {
            options.environment(name, value)
        });
    let mut cluster = options.start(3).await;
    cluster.nodes[0].add_url_server("shop", &stage.tools_url).await;
    for node in &cluster.nodes {
        node.assert_has_tools("shop").await;
    }
    let victim = 2;
    let api = cluster.nodes[0].api.clone();
    let mut ids = Vec::new();
    for case in &CASES {
        let id = open_at(&cluster, victim).await;
        let said = json!({ "text": case.question });
        api.post(&format!("/api/v1/conversations/{id}/messages"), &said)
            .await
            .ok();
        match case.held {
            Some(point) => {
                stage.reached(point).await;
            }
            None => {
                ended_turn(&api, &id).await;
            }
        }
        ids.push(id);
    }
    cluster.kill(victim).await;
    stage.release();
    let turns = join_all(ids.iter().map(|id| ended_turn(&api, id))).await;
    for (case, turn) in CASES.iter().zip(&turns) {
        let order = case
            .question
            .rsplit(' ')
            .next()
            .and_then(|order| order.parse().ok())
            .unwrap();
        assert_eq!(turn["status"], case.status, "{}: {turn:#}", case.question);
        let answer = turn["answer"].as_str().unwrap_or_default();
        assert!(answer.contains(case.answer), "{}: {answer:?}", case.question);
        assert_eq!(stage.calls(case.tool, order), case.calls, "{}", case.question);
    }
    // What waited for a yes still does.
    let path = format!("/api/v1/conversations/{}/messages", ids[5]);
    api.post(&path, &json!({ "text": "yes" })).await.ok();
    let paid = ended_turn(&api, &ids[5]).await;
    assert_eq!(
        (&paid["answer"], stage.calls("pay_order", 6)),
        (&json!("Order 6 is done."), 1),
        "{paid:#}"
    );
}
