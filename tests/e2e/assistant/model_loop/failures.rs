//! A model that fails, and a node that is killed.

use serde_json::json;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::conversation::{ended_turn, open_at};
use troupe_tests::stage::Stage;
use troupe_tests::{ClusterOptions, NodeOptions, eventually};

use super::script::{Script, Step, assert_grow, calls, follow_up, texts};

#[tokio::test]
async fn rules_stand_in_for_a_failed_model_and_results_are_kept() {
    let script = Script::start(200_000, 0).await;
    let node = script.node().await;
    script.then([
        calls("lab__weigh_sample", json!({ "n": 7 })),
        Step::Refuses(402, "the credit is used up"),
    ]);
    let first = node.ask("how heavy is it?").await;
    let answer = first["answer"].as_str().unwrap();
    assert!(
        answer.contains("7: done")
            && answer.contains("the phrasebook")
            && answer.contains("credit is used up"),
        "{answer}"
    );
    let status = node.cli(&["status"]).await.ok();
    assert!(status.contains("warning") && status.contains("402"), "{status}");

    script.then([Step::Refuses(402, "the credit is used up")]);
    let second = follow_up(&node, &first, "what is 2 + 3?").await;
    assert!(
        second["answer"].as_str().unwrap().starts_with("2 + 3 = 5"),
        "{second:#}"
    );
    script.then([Step::Says("Back again.")]);
    follow_up(&node, &first, "and now?").await;
    assert_grow(&script.requests());
    assert!(
        texts(&script.last_request(), "assistant")
            .iter()
            .any(|text| text.starts_with("2 + 3 = 5"))
    );
}

#[tokio::test]
async fn what_a_content_filter_refuses_reaches_no_model_again() {
    let script = Script::start(200_000, 0).await;
    let spare = Stage::start(&[]).await;
    let node = script.node().await;
    node.cli(&["llm", "add", &spare.model_url, "--name", "spare"])
        .await
        .ok();
    node.cli(&["llm", "set", "--fallback", "spare"]).await.ok();
    let of_trial = spare.system_texts();
    script.then([
        Step::Refuses(400, "Output blocked by content filtering policy"),
        Step::Says("Hello."),
    ]);
    let first = node.ask("what is 2 + 3?").await;
    assert_eq!(first["problem"]["code"], "T5019", "{first:#}");
    assert_eq!(spare.system_texts(), of_trial, "the fallback was asked");
    let status = node.cli(&["status"]).await.stdout;
    assert!(!status.contains("content filter"), "{status}");

    assert_eq!(follow_up(&node, &first, "hello").await["answer"], "Hello.");
    let said = texts(&script.last_request(), "user");
    assert!(
        said[0].contains("content filter") && !said[0].contains("2 + 3"),
        "{said:?}"
    );
}

#[tokio::test]
async fn the_model_hears_of_a_change_that_timed_out_and_of_calls_that_were_not_made() {
    let script = Script::start(200_000, 0).await;
    let shop = Stage::start(&["call 7"]).await;
    let options = NodeOptions::default().environment("TROUPE_CONVERSATION_APPROVAL", "auto");
    let node = script.node_with(options).await;
    let server = json!({ "name": "shop", "url": shop.tools_url, "tool_timeouts_ms": { "pay_order": 1_000 } });
    node.api.post("/api/v1/servers", &server).await.ok();
    node.check_server("shop").await;
    script.then([
        calls("shop__pay_order", json!({ "order": 7 })),
        calls("shop__show_order", json!({ "order": 8 })),
        Step::Says("It is paid."),
    ]);
    let turn = node.ask("pay order 7").await;
    let answer = turn["answer"].as_str().unwrap();
    assert!(
        answer.starts_with("It is paid.") && answer.contains("may have changed data"),
        "{turn:#}"
    );
    let results = texts(&script.last_request(), "tool");
    assert!(results[0].contains("may have taken effect"), "{results:?}");
    assert_eq!((shop.calls("pay_order", 7), shop.calls("show_order", 8)), (1, 1));

    let weigh = ("lab__weigh_sample", json!({ "n": 1 }));
    script.then([Step::Calls(vec![weigh.clone(), weigh]), Step::Says("Weighed.")]);
    let turn = node.ask("weigh it twice").await;
    for text in [
        turn["answer"].as_str().unwrap(),
        &texts(&script.last_request(), "tool")[0],
    ] {
        assert!(text.contains("counts as one call"), "{text}");
    }
}

#[tokio::test]
async fn a_cancelled_request_counts_for_limits() {
    let script = Script::start(200_000, 0).await;
    let node = script.node().await;
    node.cli(&["limit", "set", "small", "--tokens", "500/day"])
        .await
        .ok();
    script.then([Step::Hangs]);
    let opened = node.api.post("/api/v1/conversations", &json!({})).await.ok();
    let path = format!("/api/v1/conversations/{}", opened["id"].as_str().unwrap());
    node.api
        .post(&format!("{path}/messages"), &json!({ "text": "Write a book." }))
        .await
        .ok();
    eventually("the request", SETTLED_WITHIN, async || script.requests().pop()).await;
    node.api.post(&format!("{path}/cancel"), &json!({})).await.ok();
    // The request's task ends a moment after the turn.
    eventually("the limit is reached", SETTLED_WITHIN, async || {
        (node.ask("Go on.").await["problem"]["code"] == "T4013").then_some(())
    })
    .await;
}

#[tokio::test]
async fn only_conversations_with_a_running_turn_count_as_active() {
    let script = Script::start(200_000, 0).await;
    let options = NodeOptions::default().environment("TROUPE_CONVERSATION_ACTIVE_MAX", "1");
    let node = script.node_with(options).await;
    let active = async || {
        node.metric(r#"troupe_capacity_used{resource="active_conversations"}"#)
            .await
    };
    let mut paths = Vec::new();
    for _ in 0..2 {
        let opened = node.api.post("/api/v1/conversations", &json!({})).await.ok();
        paths.push(format!(
            "/api/v1/conversations/{}/messages",
            opened["id"].as_str().unwrap()
        ));
    }
    assert_eq!(active().await, Some(0.0));
    script.then([Step::Hangs]);
    let said = json!({ "text": "Write a book." });
    node.api.post(&paths[0], &said).await.ok();
    eventually("the request", SETTLED_WITHIN, async || script.requests().pop()).await;
    assert_eq!(active().await, Some(1.0));
    assert!(
        node.cli(&["status"])
            .await
            .stdout
            .contains("conversation.active_max")
    );
    node.api.post(&paths[1], &said).await.problem(429, "T1009");
}

#[tokio::test]
async fn a_chain_of_three_tools_ends_at_another_node() {
    let script = Script::start(200_000, 0).await;
    let mut cluster = ClusterOptions::default()
        .environment("TROUPE_CONVERSATION_APPROVAL", "auto")
        .start(3)
        .await;
    script.connect(&cluster.nodes[0]).await;
    for node in &cluster.nodes {
        node.assert_has_tools("lab").await;
    }
    let victim = 2;
    let api = cluster.nodes[0].api.clone();
    let id = open_at(&cluster, victim).await;
    script.then([
        calls("lab__discard_sample", json!({ "n": 1 })),
        calls("lab__list_samples", json!({ "n": 500 })),
        Step::Hangs,
        calls("lab__mail_report", json!({ "n": 1 })),
        Step::Says("All done."),
    ]);
    let said = json!({ "text": "discard sample 1, list the rest, and mail the report" });
    api.post(&format!("/api/v1/conversations/{id}/messages"), &said)
        .await
        .ok();
    eventually("the third request", SETTLED_WITHIN, async || {
        (script.requests().len() == 3).then_some(())
    })
    .await;
    cluster.kill(victim).await;

    let turn = ended_turn(&api, &id).await;
    assert_eq!(
        (&turn["status"], &turn["answer"]),
        (&json!("answered"), &json!("All done."))
    );
    assert_eq!(
        script.tool_calls(),
        ["discard_sample", "list_samples", "mail_report"]
    );
    assert_grow(&script.requests());
    assert!(texts(&script.last_request(), "tool")[1].contains("A table of 500 rows"));
}
