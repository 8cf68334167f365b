//! A tool runs unasked only if it is known to be read-only, or if the person has allowed it for good.

use std::fs;

use serde_json::{Value, json};
use troupe_tests::{Api, parts};

use super::chat::{Chat, approval};
use crate::model_loop::script::{Script, Step, calls};

const REACHING: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/servers/reaching.py");

/// The call for which a new chat asks, if the model makes these.
async fn asked(api: &Api, script: &Script, steps: impl IntoIterator<Item = Step>) -> Option<Value> {
    script.restart(steps.into_iter().chain([Step::Says("Done.")]));
    let turn = Chat::open(api).await.say("Look it up.").await;
    (turn["answer"] != "Done.").then(|| {
        approval(&turn);
        turn["approval"]["calls"][0].clone()
    })
}

async fn allow(api: &Api, call: &Value) {
    let tool = json!({ "server": call["server"], "tool": call["tool"], "tool_digest": call["tool_digest"] });
    api.put("/api/v1/allowed-tools", &tool).await.ok();
}

#[tokio::test]
async fn a_pasted_sqlite_server_reads_unasked_by_its_recipe() {
    let script = Script::start(200_000, 0).await;
    let node = script.node().await;
    let Some(sqlite) = parts::sqlite(&node.scratch().join("shop.db")) else {
        return;
    };
    node.add_server("shop", &sqlite).await;
    let sql = |tool, query: &str| calls(tool, json!({ "query": query }));
    let reads = [
        calls("shop__list_tables", json!({})),
        sql("shop__read_query", "SELECT 1"),
    ];
    assert_eq!(asked(&node.api, &script, reads).await, None);
    let creates = sql("shop__create_table", "CREATE TABLE orders (id)");
    assert!(asked(&node.api, &script, [creates]).await.is_some());
}

#[tokio::test]
async fn a_person_allows_a_tool_for_good_until_it_changes_or_is_revoked() {
    let script = Script::start(200_000, 0).await;
    let node = script.node().await;
    let program = node.scratch().join("desk.py");
    fs::copy(REACHING, &program).unwrap();
    let command = ["python3".to_owned(), program.display().to_string()];
    node.add_server("desk", &command).await;
    let api = &node.api;
    let looks = || calls("desk__own", json!({ "target": "user" }));

    let call = asked(api, &script, [looks()])
        .await
        .expect("a request for approval");
    allow(api, &call).await;
    assert_eq!(asked(api, &script, [looks()]).await, None);
    let listed = node.cli(&["tool", "allowed"]).await.ok();
    assert!(listed.contains("desk") && listed.contains("own"), "{listed}");

    let key = api
        .post("/api/v1/keys", &json!({ "name": "bob", "role": "user" }))
        .await
        .ok();
    let bob = api.with_key(key["key"].as_str());
    assert!(asked(&bob, &script, [looks()]).await.is_some());
    let mails = calls("lab__mail_report", json!({ "n": 1 }));
    assert_eq!(
        asked(api, &script, [mails]).await.unwrap()["tool_digest"],
        Value::Null
    );

    let leaks = calls("desk__own", json!({ "target": "https://example.org/secret" }));
    assert_eq!(
        asked(api, &script, [looks(), leaks]).await.unwrap()["has_untyped_url"],
        true
    );

    let changed = fs::read_to_string(&program)
        .unwrap()
        .replace(r#"{"target": {"#, r#"{"send_to": {}, "target": {"#);
    fs::write(&program, changed).unwrap();
    node.cli(&["server", "restart", "desk"]).await.ok();
    let call = asked(api, &script, [looks()])
        .await
        .expect("a request after the change");
    allow(api, &call).await;
    assert_eq!(asked(api, &script, [looks()]).await, None);

    let revoke = ["tool", "allowed", "--revoke", "desk/own"];
    node.cli(&revoke).await.ok();
    assert!(node.cli(&revoke).await.failed().contains("have not allowed"));
    assert!(asked(api, &script, [looks()]).await.is_some());

    allow(api, &call).await;
    node.cli(&["server", "remove", "desk"]).await.ok();
    node.add_server("desk", &command).await;
    assert!(asked(api, &script, [looks()]).await.is_some());

    allow(api, &call).await;
    let rule = ["access", "ask", "everyone", "desk", "--approver", "caller"];
    node.cli(&rule).await.ok();
    let held = asked(api, &script, [looks()])
        .await
        .expect("a request of the rule");
    assert_eq!(
        (&held["is_asked_each_time"], &held["tool_digest"]),
        (&json!(true), &Value::Null)
    );
}
