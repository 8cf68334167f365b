//! An approval is a pause within a turn, and a guard stops only the call that it is about.

use serde_json::json;
use troupe_tests::{Node, parts};

use super::chat::{Chat, approval, changes, last_result, mails, proposed, without_number};
use crate::model_loop::script::{Script, Step, assert_grow, calls, texts};

#[tokio::test]
async fn approvals_pause_a_turn() {
    let script = Script::start(200_000, 0).await;
    let node = script.node().await;
    the_model_reads_after_a_rejection(&node, &script).await;
    a_long_argument_is_shown_in_full(&node, &script).await;
    a_stale_decision_approves_nothing(&node, &script).await;
    allowed_tools_need_no_approval_unless_a_rule_asks(&node, &script).await;
    a_running_report_does_not_stop_the_pickup(&node, &script).await;
}

async fn the_model_reads_after_a_rejection(node: &Node, script: &Script) {
    for has_number in [false, true] {
        let weighs = calls("lab__weigh_sample", json!({ "n": 1 }));
        script.restart([mails(1), weighs, Step::Says("Weighed, and not sent.")]);
        let chat = Chat::open(&node.api).await;
        let mut decision = approval(&chat.say("Mail report 1, and weigh the sample.").await);
        decision["approved"] = json!(false);
        if !has_number {
            decision = without_number(decision);
        }
        let turn = chat.decide(&decision).await;
        assert_eq!(script.made(), ["weigh_sample 1"]);
        assert_eq!(turn["answer"], "Weighed, and not sent.", "{turn:#}");
        assert_eq!(turn["id"] == decision["turn_id"], has_number);
        let results = texts(&script.last_request(), "tool");
        assert!(results[0].contains("did not approve"), "{results:?}");
    }
}

async fn a_long_argument_is_shown_in_full(node: &Node, script: &Script) {
    let words: Vec<String> = (0..3_000).map(|number| format!("word{number}")).collect();
    let text = words.join(" ");
    let mail = || calls("lab__mail_report", json!({ "n": 1, "text": text }));
    script.restart([mail(), mail(), mail()]);

    let turn = Chat::open(&node.api).await.say("Mail the long report.").await;
    assert_eq!(turn["approval"]["calls"][0]["arguments"]["text"], text);
    let question = json!({ "role": "user", "content": "Mail the long report." });
    let request = json!({ "model": "troupe", "messages": [question] });
    let completion = node.api.post("/v1/chat/completions", &request).await.ok();
    let printed = node.cli(&["ask", "Mail the long report."]).await.stdout;
    for (client, shown) in [
        ("the chat", turn["answer"].as_str().unwrap()),
        (
            "/v1",
            completion["choices"][0]["message"]["content"].as_str().unwrap(),
        ),
        ("troupe ask", printed.as_str()),
    ] {
        assert!(shown.contains(&text), "{client} shows {} bytes", shown.len());
    }
    assert!(script.made().is_empty());
}

async fn a_stale_decision_approves_nothing(node: &Node, script: &Script) {
    script.restart([mails(1), mails(2), Step::Says("Both are sent.")]);
    let chat = Chat::open(&node.api).await;
    let first = approval(&chat.say("Mail report 1, then report 2.").await);
    let paused = chat.decide(&first).await;
    let second = approval(&paused);
    assert_eq!((&first["number"], &second["number"]), (&json!(0), &json!(1)));
    assert_eq!(second["turn_id"], first["turn_id"]);

    let mut early = second.clone();
    early["number"] = json!(2);
    // Without a number, the ID of the turn stands for its first request.
    for stale in [first.clone(), early, without_number(first)] {
        chat.try_decide(&stale).await.problem(409, "T5009");
    }
    let mut unknown_call = second.clone();
    unknown_call["rejected"] = json!([1]);
    let refused = chat.try_decide(&unknown_call).await;
    assert!(matches!(refused.status, 400 | 422), "{refused:?}");
    assert_eq!(proposed(&chat.history().await[0]), ["mail_report 2"]);
    assert_eq!(script.made(), ["mail_report 1"]);

    assert_eq!(chat.decide(&second).await["answer"], "Both are sent.");
    chat.try_decide(&second).await.problem(409, "T5009");
    assert_eq!(script.made(), ["mail_report 1", "mail_report 2"]);
    assert_eq!(chat.history().await.len(), 1);
    assert_grow(&script.requests());
}

async fn allowed_tools_need_no_approval_unless_a_rule_asks(node: &Node, script: &Script) {
    let discards = |n: u32| calls("lab__discard_sample", json!({ "n": n }));
    script.restart([
        discards(1),
        mails(1),
        discards(2),
        mails(2),
        Step::Says("Released."),
    ]);
    let chat = Chat::open(&node.api).await;
    let decision = approval(&chat.say("Release both batches.").await);
    chat.allow(&["lab/discard_sample", "lab/mail_report"]).await;
    let turn = chat.decide(&decision).await;
    assert_eq!(turn["answer"], "Released.", "{turn:#}");
    let release = [
        "discard_sample 1",
        "mail_report 1",
        "discard_sample 2",
        "mail_report 2",
    ];
    assert_eq!(script.made(), release);
    assert_eq!(changes(std::slice::from_ref(&turn)), release);

    // The permission covers neither a regenerated answer nor another chat.
    script.restart([mails(3), mails(4)]);
    assert_eq!(proposed(&chat.regenerate(&turn).await), ["mail_report 3"]);
    let other = Chat::open(&node.api).await;
    assert_eq!(proposed(&other.say("Mail report 4.").await), ["mail_report 4"]);
    assert!(script.made().is_empty());

    let rule = [
        "access",
        "ask",
        "everyone",
        "lab",
        "--tool",
        "mail_report",
        "--approver",
        "caller",
    ];
    node.cli(&rule).await.ok();
    script.restart([discards(5), mails(5), Step::Says("Released.")]);
    let chat = Chat::open(&node.api).await;
    chat.allow(&["lab/discard_sample", "lab/mail_report"]).await;
    let paused = chat.say("Release batch 5.").await;
    assert_eq!(proposed(&paused), ["mail_report 5"]);
    assert_eq!(
        paused["approval"]["calls"][0]["is_asked_each_time"], true,
        "{paused:#}"
    );
    assert_eq!(script.made(), ["discard_sample 5"]);
    assert_eq!(chat.decide(&approval(&paused)).await["answer"], "Released.");
    assert_eq!(script.made(), ["discard_sample 5", "mail_report 5"]);
}

async fn a_running_report_does_not_stop_the_pickup(node: &Node, script: &Script) {
    let Some(shipping) = parts::script("shipping") else {
        return;
    };
    node.add_server("shipping", &shipping).await;
    let report = || calls("shipping__get_report", json!({ "depot": "Kiel" }));
    script.restart([
        report(),
        report(),
        report(),
        report(),
        calls("troupe__wait", json!({ "seconds": 1 })),
        report(),
        calls(
            "shipping__book_pickup",
            json!({ "depot": "Kiel", "parcels": 121 }),
        ),
        Step::Says("Booked."),
    ]);
    let chat = Chat::open(&node.api).await;
    let paused = chat.say("Get the report of Kiel, and book a pickup.").await;
    assert_eq!(
        paused["approval"]["calls"][0]["tool"], "book_pickup",
        "{paused:#}"
    );
    let results = texts(&script.last_request(), "tool");
    assert!(
        results[..3].iter().all(|text| text.contains("running")),
        "{results:?}"
    );
    assert!(
        results[3].contains("troupe__wait") && results[5].contains("done"),
        "{results:?}"
    );
    assert_eq!(chat.decide(&approval(&paused)).await["answer"], "Booked.");
    assert!(last_result(script).contains("P-7001"));
    assert!(
        script
            .requests()
            .iter()
            .all(|request| request["tool_choice"] != "none")
    );
}
