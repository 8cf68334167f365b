//! Approvals where a person has only words: at `/v1/realtime` and `/v1/chat/completions`.

use futures::StreamExt;
use serde_json::json;
use tokio::process::Command;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::{Node, eventually, parts};

use super::chat::{mails, runs};
use crate::model_loop::script::{Script, Step, calls, texts};
use crate::realtime_session::RealtimeSession;

const STILL_THERE: &str = "Ask whether the person is still there.";
const FIVE_MAILS: &str = r#"for (let n = 1; n <= 5; n++) await call("lab__mail_report", { n });"#;

#[tokio::test]
async fn a_yes_counts_once() {
    let node = Node::start().await;
    let mut session = RealtimeSession::open(&node).await;
    assert_eq!(
        session.respond(Some("Greet the person.")).await,
        "I am listening."
    );

    let script = Script::start(200_000, 0).await;
    script.connect(&node).await;
    script.restart([
        mails(1),
        mails(2),
        Step::Says("Still there?"),
        Step::Says("Hello?"),
        Step::Says("Both are sent."),
    ]);
    session.say("Mail the reports.").await;
    assert!(session.say("yes").await.contains("May I"));
    assert_eq!(session.respond(Some(STILL_THERE)).await, "Still there?");
    let request = script.last_request();
    assert!(
        request["tools"].is_null() && texts(&request, "user")[0].ends_with(STILL_THERE),
        "{request:#}"
    );
    assert_eq!(session.respond(None).await, "Hello?");
    // This one replies to the remark.
    assert!(session.say("yes").await.contains("May I"));
    // Its response has made no call, so it is answered again, and still approves nothing.
    assert!(session.respond(None).await.contains("May I"));
    assert_eq!(script.made(), ["mail_report 1"]);
    assert_eq!(session.say("yes").await, "Both are sent.");
    assert_eq!(script.made(), ["mail_report 1", "mail_report 2"]);

    script.restart([Step::Hangs, Step::Says("Ten grams.")]);
    session.add_message("How heavy is it?").await;
    session.begin_response(None).await;
    eventually("the model is asked", SETTLED_WITHIN, async || {
        script.requests().pop()
    })
    .await;
    session.send(json!({ "type": "response.cancel" })).await;
    session.wait_for("response.done").await;
    assert_eq!(session.respond(None).await, "Ten grams.");
    assert!(
        texts(&script.last_request(), "user")
            .pop()
            .unwrap()
            .contains("How heavy is it?")
    );
}

#[tokio::test]
async fn hanging_up_lets_an_approved_change_end_and_begins_no_other() {
    let Some(studio) = parts::script("studio") else {
        return;
    };
    let script = Script::start(200_000, 0).await;
    let node = script.node().await;
    node.add_server("studio", &studio).await;
    let both = vec![
        ("studio__deploy", json!({ "branch": "main" })),
        ("lab__mail_report", json!({ "n": 1 })),
    ];
    script.restart([Step::Calls(both)]);
    let mut session = RealtimeSession::open(&node).await;
    session.say("Deploy it, and mail the report.").await;
    session.add_message("yes").await;
    session.begin_response(None).await;
    let created = session.wait_for("response.created").await;
    eventually("the deployment runs", SETTLED_WITHIN, async || {
        let listed = node.call_tool("studio", "list_deployments", json!({})).await;
        (listed["content"][0]["text"] == "main").then_some(())
    })
    .await;

    session.0.close(None).await.unwrap();
    // The node closes its side before it interrupts the turn. A further request to the node follows that.
    while let Some(Ok(_)) = session.0.next().await {}
    let conversation = created["response"]["conversation_id"].as_str().unwrap();
    let running = troupe_tests::conversation::last_turn(&node.api, conversation).await;
    assert_eq!(running["status"], "calling", "{running:#}");
    node.call_tool("studio", "finish_deployments", json!({})).await;
    let turn = troupe_tests::conversation::ended_turn(&node.api, conversation).await;
    assert_eq!(
        turn["calls"][0]["result"]["content"][0]["text"], "Deployed main.",
        "{turn:#}"
    );
    assert!(script.made().is_empty());
}

#[tokio::test]
async fn one_phrase_decides_on_a_loop() {
    let script = Script::start(200_000, 0).await;
    let node = script.node().await;
    let steps = || [runs(FIVE_MAILS), Step::Says("All are sent."), mails(6)];

    script.restart(steps());
    let mut session = RealtimeSession::open(&node).await;
    let question = session.say("Mail the reports.").await;
    assert!(
        question.contains("More calls may follow") && question.contains("“yes to all”"),
        "{question}"
    );
    assert_eq!(session.say("Yes to all.").await, "All are sent.");
    assert!(session.say("And report 6.").await.contains("May I"));
    assert_eq!(script.made().len(), 5);

    script.restart(steps());
    let mut messages = Vec::new();
    for (text, expected) in [
        ("Mail the reports.", "“yes to all”"),
        ("yes to all", "All are sent."),
        ("And report 6.", "May I"),
    ] {
        messages.push(json!({ "role": "user", "content": text }));
        let request = json!({ "model": "troupe", "messages": messages });
        let completion = node.api.post("/v1/chat/completions", &request).await.ok();
        let answer = completion["choices"][0]["message"]["content"].as_str().unwrap();
        assert!(answer.contains(expected), "{answer}");
        messages.push(json!({ "role": "assistant", "content": answer }));
    }
    assert_eq!(script.made().len(), 5);
}

#[tokio::test]
async fn a_part_of_a_long_message_approves_nothing() {
    let script = Script::start(200_000, 0).await;
    let node = script.node().await;
    script.restart([mails(1)]);
    let mut session = RealtimeSession::open(&node).await;
    session.say("Mail the report.").await;
    let log = "A line of the log.\n".repeat(3_000);
    for message in [
        format!("No. Read this first:\n{log}\nok"),
        format!("yes to all\n\nif this has no error:\n{log}"),
    ] {
        assert!(session.say(&message).await.contains("May I"));
    }
    assert!(script.made().is_empty());
}

#[tokio::test]
#[ignore = "needs LiveKit Agents: make test-clients"]
async fn livekit_greets_approves_one_change_and_stays_silent() {
    let client = parts::livekit().unwrap();
    let script = Script::start(200_000, 0).await;
    let node = script.node().await;
    let discards = |n: u32| calls("lab__discard_sample", json!({ "n": n }));
    script.restart([
        Step::Says("Good morning."),
        discards(1),
        discards(2),
        Step::Says("Still there?"),
        Step::Says("Goodbye."),
    ]);
    let mut command = Command::new(&client[0]);
    command.args(&client[1..]).args([&node.url("/v1"), &node.key]);
    let output = command.env("HOME", node.scratch()).kill_on_drop(true).output();
    let output = tokio::time::timeout(2 * SETTLED_WITHIN, output)
        .await
        .unwrap()
        .unwrap();
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );

    let said: Vec<String> = serde_json::from_slice(&output.stdout).unwrap();
    let expected = ["Good morning.", "May I", "May I", "Still there?", "Goodbye."];
    assert_eq!(said.len(), expected.len(), "{said:?}");
    for (said, expected) in said.iter().zip(expected) {
        assert!(said.contains(expected), "{said}");
    }
    assert_eq!(script.made(), ["discard_sample 1"]);
}
