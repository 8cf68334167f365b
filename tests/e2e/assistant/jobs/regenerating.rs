//! An approval is used up by its call, also if it is given as release 0.3 documents it.

use serde_json::Value;
use troupe_tests::Node;

use super::chat::{Chat, approval, changes, mails, proposed, without_number};
use crate::model_loop::script::{Script, Step, texts};

#[derive(Debug, Clone, Copy)]
enum Way {
    Button,
    Message,
}

/// Asks, approves, and regenerates the answer. Returns the new turn.
async fn regenerated(chat: &Chat, question: &str, way: Way) -> Value {
    let decision = without_number(approval(&chat.say(question).await));
    let done = match way {
        Way::Button => chat.decide(&decision).await,
        Way::Message => chat.say("yes").await,
    };
    assert_eq!(done["status"], "answered", "{way:?}: {done:#}");
    assert_ne!(done["id"], decision["turn_id"]);
    chat.regenerate(&done).await
}

async fn assert_made_once(chat: &Chat, script: &Script, change: &str) {
    assert_eq!(script.made(), [change]);
    let history = chat.history().await;
    assert_eq!(changes(&history), [change], "{history:#?}");
    assert_eq!(history[1]["is_replaced"], true, "{history:#?}");
}

async fn without_a_model(node: &Node, script: &Script, way: Way) {
    script.restart([]);
    let chat = Chat::open(&node.api).await;
    let again = regenerated(&chat, "discard sample 1", way).await;
    assert_made_once(&chat, script, "discard_sample 1").await;
    chat.regenerate(&again).await;
    assert_made_once(&chat, script, "discard_sample 1").await;
}

/// The model requests the mail again, so only Troupe can prevent it.
async fn with_a_model(node: &Node, script: &Script, way: Way) {
    script.restart([
        mails(1),
        Step::Says("Sent."),
        mails(1),
        Step::Says("It was sent before."),
    ]);
    let chat = Chat::open(&node.api).await;
    let again = regenerated(&chat, "Mail report 1.", way).await;
    assert_made_once(&chat, script, "mail_report 1").await;
    assert_eq!(proposed(&again), ["mail_report 1"]);
    assert_eq!(again["approval"]["calls"][0]["may_repeat"], true, "{again:#}");

    assert_eq!(chat.regenerate(&again).await["answer"], "It was sent before.");
    assert_made_once(&chat, script, "mail_report 1").await;
    for request in &script.requests()[1..] {
        assert_eq!(texts(request, "tool"), ["mail_report 1: done"]);
    }
}

#[tokio::test]
async fn regenerating_an_answer_does_not_repeat_an_approved_change() {
    let script = Script::start(200_000, 0).await;
    let node = Node::start().await;
    script.add_lab(&node).await;
    for way in [Way::Button, Way::Message] {
        without_a_model(&node, &script, way).await;
    }
    script.connect_model(&node).await;
    for way in [Way::Button, Way::Message] {
        with_a_model(&node, &script, way).await;
    }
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
    for way in [Way::Button, Way::Message] {
        with_a_model(&node, &script, way).await;
    }
}
