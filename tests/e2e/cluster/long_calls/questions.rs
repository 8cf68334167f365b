//! A question after the early answer reaches the caller that waits then, at any node and in whatever way it waits.

use serde_json::{Value, json};
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::eventually;
use troupe_tests::mcp::{self, Era, Person};

use super::Office;
use super::caller::{Caller, held, text};

/// Asks "Who signs?" when the test releases it.
const SIGN: &str = "ledger__book_signed";

#[tokio::test]
async fn a_late_question_reaches_the_caller_that_waits_now() {
    let Some(office) = Office::start().await else {
        return;
    };
    let early = ["server", "set", "ledger", "--answer-within=book_signed=500ms"];
    office.cluster.nodes[office.entry].cli(&early).await.ok();
    let ada = office.person("ada").await.with_forms();
    for era in Era::BOTH {
        // The first caller is on the runner's node or on another one.
        for (first_node, repeats) in [(office.entry, true), (office.runner, false)] {
            an_sdk_is_asked(&office, &ada, era, first_node, repeats).await;
        }
    }
    only_the_caller_answers_a_task(&office, &ada).await;
}

/// The client repeats its call, or calls `read_result`.
async fn an_sdk_is_asked(office: &Office, ada: &Caller, era: Era, first_node: usize, repeats: bool) {
    let entry = format!("{era:?}-{repeats}");
    let connect = async |person: Person, node: usize| {
        let url = office.cluster.nodes[node].url("/mcp");
        mcp::connect_as(person, &url, Some(&ada.key), era).await.unwrap()
    };
    let left = Person::default();
    let first = connect(left.clone(), first_node).await;
    let early = json!(mcp::call(&first, SIGN, held(&entry)).await.unwrap());
    let id = &early["_meta"]["troupe/longCall"]["id"];
    assert!(id.is_string(), "{early}");

    let waiting = Person::default();
    let second = connect(waiting.clone(), office.third).await;
    // The server asks while nobody waits.
    office.ledger.release(&entry);
    office.ledger.wait("ended", &entry, 1).await;
    let (tool, arguments) = if repeats {
        (SIGN, held(&entry))
    } else {
        ("read_result", json!({ "result": id }))
    };
    let result = eventually("the result", SETTLED_WITHIN, async || {
        let result = json!(mcp::call(&second, tool, arguments.clone()).await.unwrap());
        result["_meta"]["troupe/longCall"].is_null().then_some(result)
    })
    .await;
    assert_eq!(
        result["content"][0]["text"],
        format!("booked {entry}, ada"),
        "{result}"
    );
    assert_eq!(*waiting.asked.lock().unwrap(), ["Who signs?"]);
    assert!(left.asked.lock().unwrap().is_empty());
    assert_eq!(office.ledger.booked(&entry), 1);
}

async fn only_the_caller_answers_a_task(office: &Office, ada: &Caller) {
    let ada = ada.with_tasks().with_forms();
    let begun = ada.call(office.entry, SIGN, &held("task")).await;
    let task = json!({ "taskId": begun["result"]["taskId"].as_str().unwrap() });
    let with_status = async |status: &str| -> Value {
        eventually(status, SETTLED_WITHIN, async || {
            let mut seen = ada.ask(office.third, "tasks/get", task.clone()).await;
            (seen["result"]["status"] == status).then(|| seen["result"].take())
        })
        .await
    };
    office.ledger.release("task");
    let asking = with_status("input_required").await;
    let (key, question) = asking["inputRequests"]
        .as_object()
        .unwrap()
        .iter()
        .next()
        .unwrap();
    assert_eq!(question["params"]["message"], "Who signs?");
    let signed_by = |name: &str| {
        let answer = json!({ "action": "accept", "content": { "username": name } });
        json!({ "taskId": task["taskId"], "inputResponses": { key: answer } })
    };

    let ben = office.person("ben").await.with_tasks().with_forms();
    let refused = ben.ask(office.entry, "tasks/update", signed_by("ben")).await;
    assert!(refused["error"].is_object(), "{refused}");
    ada.ask(office.entry, "tasks/update", signed_by("ada")).await;
    assert_eq!(text(&with_status("completed").await), "booked task, ada");
}
