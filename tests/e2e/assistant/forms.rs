//! What a user adds to a chat beside messages: replies to the forms of servers, own instructions, and a time zone.

use serde_json::{Value, json};
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::conversation::{ended_turn, last_turn, open_at};
use troupe_tests::{Api, Cluster, Node, NodeOptions, eventually, parts};

use crate::model_loop::script::{Script, Step, calls, texts};

async fn open(api: &Api) -> String {
    let opened = api.post("/api/v1/conversations", &json!({})).await.ok();
    opened["id"].as_str().unwrap().to_owned()
}

/// Runs a tool and approves the call. Returns the turn once it shows a form or has ended.
async fn run(api: &Api, id: &str, tool: &str, shows_forms: bool) -> Value {
    let path = format!("/api/v1/conversations/{id}");
    let message = json!({ "text": format!("{tool} {{}}"), "client": { "shows_forms": shows_forms } });
    api.post(&format!("{path}/messages"), &message).await.ok();
    eventually("a form or an answer", SETTLED_WITHIN, async || {
        let turn = last_turn(api, id).await;
        if turn["status"] == "approval_needed" {
            let yes =
                json!({ "turn_id": turn["id"], "approved": true, "number": turn["approval"]["number"] });
            api.post(&format!("{path}/approval"), &yes).await.ok();
            return None;
        }
        let is_running = turn["status"] == "routing" || turn["status"] == "calling";
        (!is_running || turn["calls"][0]["form"].is_object()).then_some(turn)
    })
    .await
}

fn accepting(turn: &Value, content: Value) -> Value {
    let form = &turn["calls"][0]["form"];
    assert!(form.is_object(), "{turn:#}");
    json!({ "form_id": form["id"], "accepted": true, "content": content })
}

#[tokio::test]
async fn a_legacy_server_on_another_node_gets_the_values_of_its_form() {
    const TOOL: &str = "everything/trigger-elicitation-request";
    let Some(everything) = parts::everything() else {
        return;
    };
    let cluster = Cluster::start(2).await;
    cluster.nodes[0].add_server("everything", &everything).await;
    for node in &cluster.nodes {
        node.assert_has_tools("everything").await;
    }
    // Requests enter at the node of the server, and the conversation is on the other node.
    let of_server = cluster.owner("mcp-server-everything").await;
    let api = &cluster.nodes[of_server].api;
    let id = open_at(&cluster, 1 - of_server).await;
    let path = format!("/api/v1/conversations/{id}/form");

    let turn = run(api, &id, TOOL, true).await;
    let wrong = accepting(&turn, json!({ "name": 7 }));
    let problem = api.post(&path, &wrong).await.problem(422, "T1002");
    assert!(problem["detail"].as_str().unwrap().contains("name"), "{problem}");
    let reply = accepting(&turn, json!({ "name": "Ada Lovelace" }));
    api.post(&path, &reply).await.ok();
    let turn = ended_turn(api, &id).await;
    assert!(
        turn["answer"].as_str().unwrap().contains("Ada Lovelace"),
        "{turn:#}"
    );
    assert!(turn["calls"][0]["form"].is_null(), "{turn:#}");
    api.post(&path, &reply).await.problem(409, "T5014");

    let reply = accepting(&run(api, &id, TOOL, true).await, json!({ "name": "Bob" }));
    let cancel = format!("/api/v1/conversations/{id}/cancel");
    api.post(&cancel, &json!({})).await.ok();
    let turn = ended_turn(api, &id).await;
    assert_eq!(turn["status"], "cancelled", "{turn:#}");
    assert!(turn["calls"][0]["form"].is_null(), "{turn:#}");
    api.post(&path, &reply).await.problem(409, "T5014");
}

#[tokio::test]
async fn a_modern_server_gets_the_reply_and_a_request_for_input_is_no_result() {
    let Some(desk) = parts::desk(None) else { return };
    let node = Node::start().await;
    node.add_server_with("desk", &["--generation", "modern"], &desk)
        .await;
    let api = &node.api;
    let id = open(&node.api).await;
    let path = format!("/api/v1/conversations/{id}/form");

    let turn = run(api, &id, "desk/confirm", true).await;
    assert_eq!(turn["calls"][0]["form"]["message"], "Sure?", "{turn:#}");
    let reply = accepting(&turn, json!({ "username": "typed-value" }));
    api.post(&path, &reply).await.ok();
    let turn = ended_turn(api, &id).await;
    assert_eq!(
        turn["calls"][0]["result"]["content"][0]["text"], "accept",
        "{turn:#}"
    );
    assert!(!format!("{turn}{}", node.log()).contains("typed-value"));

    let turn = run(api, &id, "desk/confirm", true).await;
    let no = json!({ "form_id": turn["calls"][0]["form"]["id"], "accepted": false });
    api.post(&path, &no).await.ok();
    let turn = ended_turn(api, &id).await;
    assert_eq!(
        turn["calls"][0]["result"]["content"][0]["text"], "decline",
        "{turn:#}"
    );

    let turn = run(api, &id, "desk/confirm", false).await;
    assert_eq!(turn["status"], "failed", "{turn:#}");
}

#[tokio::test]
async fn an_open_form_outlasts_the_timeout_of_its_call_and_ends_with_the_turn() {
    let Some(everything) = parts::everything() else {
        return;
    };
    let node = NodeOptions::default()
        .environment("TROUPE_UPSTREAM_CALL_TIMEOUT_MS", "3000")
        .environment("TROUPE_CONVERSATION_TURN_TIMEOUT_MS", "5000")
        .start()
        .await;
    node.add_server("everything", &everything).await;
    let id = open(&node.api).await;
    run(&node.api, &id, "everything/trigger-elicitation-request", true).await;
    let turn = ended_turn(&node.api, &id).await;
    let answer = turn["answer"].as_str().unwrap();
    assert!(answer.starts_with("The form was not answered"), "{turn:#}");
}

#[tokio::test]
async fn the_model_gets_the_instructions_and_the_time_zone_of_this_user_only() {
    const OWN: &str = "Address me as Captain.";
    let script = Script::start(100_000, 0).await;
    let node = script.node().await;
    let new = json!({ "name": "ada-key", "role": "user" });
    let made = node.api.post("/api/v1/keys", &new).await.ok();
    let ada = node.api.with_key(made["key"].as_str());
    let path = "/api/v1/instructions";
    let too_long = json!({ "text": "a".repeat(8_193) });
    ada.put(path, &too_long).await.problem(422, "T1002");
    ada.put(path, &json!({ "text": OWN })).await.ok();
    assert_eq!(ada.get(path).await.ok()["text"], OWN);
    assert_eq!(node.api.get(path).await.ok()["text"], "");
    let audit = node.wait_audited("limit=50", "instructions.change").await;
    assert!(!audit.to_string().contains("Captain"), "{audit:#}");

    script.then([Step::Says("Aye."), Step::Says("Hello."), Step::Says("Hello.")]);
    let question = json!({ "text": "hello", "client": { "time_zone": "Pacific/Chatham" } });
    ada.post("/api/v1/ask", &question).await.ok();
    let request = script.last_request();
    assert!(texts(&request, "system")[0].contains(OWN), "{request:#}");
    assert!(
        texts(&request, "user")[0].contains("Pacific/Chatham"),
        "{request:#}"
    );

    node.ask("hello").await;
    let request = script.last_request().to_string();
    assert!(
        !request.contains(OWN) && !request.contains("Chatham"),
        "{request}"
    );
    ada.put(path, &json!({ "text": "" })).await.ok();
    ada.post("/api/v1/ask", &question).await.ok();
    assert!(!script.last_request().to_string().contains(OWN));
}

#[tokio::test]
async fn the_command_approves_a_long_job_and_waits_beyond_the_timeout_of_its_request() {
    let script = Script::start(100_000, 0).await;
    let options = NodeOptions::default().environment("TROUPE_EDGE_REQUEST_TIMEOUT_MS", "4000");
    let node = script.node_with(options).await;
    script.then((0..17).map(|n| calls("lab__discard_sample", json!({ "n": n }))));
    script.then([
        calls("troupe__wait", json!({ "seconds": 4 })),
        Step::Says("All are discarded."),
    ]);
    let printed = node.cli(&["ask", "--yes", "discard the samples"]).await;
    assert!(printed.stderr.contains("Still waiting"), "{}", printed.stderr);
    assert!(printed.ok().contains("All are discarded."));
    assert_eq!(script.tool_calls().len(), 17);
}
