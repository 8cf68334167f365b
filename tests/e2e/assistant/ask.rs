//! Questions in words: the right tool, its answer, the route and the trace; and saying so when nothing fits.

use serde_json::{Value, json};
use troupe_tests::{Node, NodeOptions, parts};

/// Neither zone has summer time.
const NAIROBI_IN_TOKYO: &str = "14:30 in Nairobi is 20:30 in Tokyo.";

/// The present hour in Tokyo, as an answer has it.
fn tokyo_hour() -> String {
    format!("{:02}:", (jiff::Timestamp::now().as_second() / 3600 + 9) % 24)
}

async fn assert_tokyo(node: &Node) {
    let before = tokyo_hour();
    let answer = node.ask("what time is it in Tokyo?").await;
    let hours = [before, tokyo_hour()];
    assert_eq!(answer["status"], "answered", "{answer:#}");
    let route = &answer["route"];
    assert_eq!(route["server"], "time", "{answer:#}");
    assert_eq!(route["tool"], "get_current_time", "{answer:#}");
    assert_eq!(
        route["arguments"],
        json!({ "timezone": "Asia/Tokyo" }),
        "{answer:#}"
    );
    assert!(
        route["why"].as_str().is_some_and(|why| !why.is_empty()),
        "{answer:#}"
    );
    let text = answer["answer"].as_str().unwrap();
    assert!(
        hours.iter().any(|hour| text.contains(hour)),
        "{text:?} has none of {hours:?}"
    );
    assert_eq!(answer["calls"][0]["server"], "time", "{answer:#}");

    let id = answer["correlation_id"].as_str().unwrap();
    let trace = node.api.get(&format!("/api/v1/traces/{id}")).await.ok();
    let mut actors = Vec::new();
    collect_actors(&trace["roots"], &mut actors);
    for family in ["conversation", "upstream"] {
        assert!(
            actors.iter().any(|actor| actor.contains(family)),
            "no {family} among {actors:?}"
        );
    }
}

fn collect_actors(spans: &Value, into: &mut Vec<String>) {
    for span in spans.as_array().into_iter().flatten() {
        into.push(span["actor"].as_str().unwrap_or_default().to_owned());
        collect_actors(&span["children"], into);
    }
}

#[tokio::test]
async fn tokyo_is_answered_by_the_time_server_without_a_model() {
    let Some(time) = parts::time() else { return };
    let node = Node::start().await;
    node.add_server("time", &time).await;
    assert_eq!(
        node.api.get("/api/v1/status").await.ok()["model"]["state"],
        "missing"
    );
    assert_tokyo(&node).await;
}

#[tokio::test]
async fn tokyo_is_answered_by_the_time_server_with_the_model() {
    let Some(time) = parts::time() else {
        return;
    };
    let Some(models) = parts::models() else {
        return;
    };
    let node = NodeOptions::default().models(models).start().await;
    node.add_server("time", &time).await;
    node.wait_embedding_model().await;
    assert_tokyo(&node).await;
}

#[tokio::test]
async fn the_right_server_is_chosen_among_several() {
    let Some(time) = parts::time() else {
        return;
    };
    let Some(everything) = parts::everything() else {
        return;
    };
    let Some(memory) = parts::memory() else {
        return;
    };
    let node = Node::start().await;
    let file = format!(
        "MEMORY_FILE_PATH={}",
        node.scratch().join("memory.jsonl").display()
    );
    node.add_server("time", &time).await;
    node.add_server("everything", &everything).await;
    node.add_server_with("memory", &["--env", &file], &memory).await;
    assert_tokyo(&node).await;
    let found = node
        .api
        .get("/api/v1/tools/search?q=read%20the%20knowledge%20graph")
        .await
        .ok();
    let first = &found.as_array().or(found["items"].as_array()).unwrap()[0];
    assert_eq!(
        (&first["server"], &first["tool"]),
        (&json!("memory"), &json!("read_graph")),
        "{found:#}"
    );
}

#[tokio::test]
async fn a_question_for_two_things_is_answered_by_two_calls() {
    let Some(time) = parts::time() else { return };
    let node = Node::start().await;
    node.add_server("time", &time).await;
    let question = "convert 14:30 from Africa/Nairobi to Asia/Tokyo and tell me the time in Rome";
    let answer = node.ask(question).await;
    let tools: Vec<&Value> = answer["calls"]
        .as_array()
        .unwrap()
        .iter()
        .map(|call| &call["tool"])
        .collect();
    assert_eq!(tools, ["convert_time", "get_current_time"], "{answer:#}");
    let text = answer["answer"].as_str().unwrap();
    assert!(
        text.contains(NAIROBI_IN_TOKYO) && text.contains("in Rome ("),
        "{text}"
    );
}

#[tokio::test]
async fn an_unanswerable_question_calls_nothing() {
    let Some(time) = parts::time() else { return };
    let node = Node::start().await;
    node.add_server("time", &time).await;
    let answer = node.ask("please book me a table for two at the trattoria").await;
    assert_eq!(answer["status"], "nothing_fits", "{answer:#}");
    assert_eq!(answer["calls"], json!([]), "{answer:#}");
    assert!(!answer["answer"].as_str().unwrap().is_empty(), "{answer:#}");
}

#[tokio::test]
async fn a_reply_continues_the_last_question_of_the_command_line() {
    let Some(time) = parts::time() else { return };
    let node = Node::start().await;
    node.add_server("time", &time).await;
    let asked = node.cli(&["ask", "what time is it in Atlantis?"]).await;
    assert!(asked.stdout.contains("time zone of Atlantis"), "{asked:?}");
    let hint = format!("troupe ask --continue --data {}", node.data().display());
    assert!(asked.stderr.contains(&hint), "{asked:?}");
    let answered = node.cli(&["ask", "--continue", "Lisbon"]).await.ok();
    assert!(answered.contains("in Lisbon ("), "{answered}");
}

#[tokio::test]
async fn a_missing_argument_is_asked_for() {
    let Some(time) = parts::time() else { return };
    let node = Node::start().await;
    node.add_server("time", &time).await;
    let answer = node.ask("convert a time between timezones").await;
    assert_eq!(answer["status"], "argument_needed", "{answer:#}");
    assert_eq!(answer["route"]["tool"], "convert_time", "{answer:#}");
    assert_eq!(answer["calls"], json!([]), "never guessed: {answer:#}");
}

#[tokio::test]
async fn a_tool_is_offered_as_a_form_and_runs_when_the_form_is_filled_in() {
    let Some(time) = parts::time() else { return };
    let node = Node::start().await;
    node.add_server("time", &time).await;
    let asked = node.ask("convert a time between timezones").await;
    let offer = &asked["offers"][0];
    assert_eq!(offer["tool"], "convert_time", "{asked:#}");
    let missing = offer["missing"].as_array().unwrap();
    assert!(missing.contains(&json!("time")), "{asked:#}");
    assert!(
        offer["input_schema"]["properties"]["time"].is_object(),
        "{asked:#}"
    );
    let arguments =
        json!({ "source_timezone": "Africa/Nairobi", "time": "14:30", "target_timezone": "Asia/Tokyo" });
    let form = format!("time/convert_time {arguments}");
    let answered = node.cli(&["ask", &form]).await.ok();
    assert!(answered.contains(NAIROBI_IN_TOKYO), "{answered}");
}

#[tokio::test]
async fn a_conversation_is_kept_across_a_restart() {
    let mut node = Node::start().await;
    let answer = node.ask("what time is it?").await;
    let id = answer["conversation_id"].as_str().unwrap().to_owned();
    let path = format!("/api/v1/conversations/{id}");
    node.api
        .patch(&path, &json!({ "title": "Clocks", "pinned": true }))
        .await
        .ok();
    node.kill().await;
    node.start_again().await;
    let kept = node.api.get(&path).await.ok();
    assert_eq!(
        (&kept["title"], &kept["pinned"]),
        (&json!("Clocks"), &json!(true)),
        "{kept:#}"
    );
    assert_eq!(kept["history"][0]["answer"], answer["answer"], "{kept:#}");
    node.api.delete(&path).await.ok();
    node.api.get(&path).await.problem(404, "T5003");
}

#[tokio::test]
async fn another_users_conversation_is_not_found() {
    let node = Node::start().await;
    let answer = node.ask("what time is it?").await;
    let made = node
        .api
        .post("/api/v1/keys", &json!({ "name": "eve", "role": "user" }))
        .await
        .ok();
    let eve = node.api.with_key(made["key"].as_str());
    let id = answer["conversation_id"].as_str().unwrap();
    eve.get(&format!("/api/v1/conversations/{id}"))
        .await
        .problem(404, "T5003");
    assert_eq!(eve.get("/api/v1/conversations").await.ok()["total"], 0);
}

#[tokio::test]
async fn the_text_of_a_file_is_replaced_only_on_request() {
    const TEXT: &str = "one\ntwo\n";
    const NOTE: &str = "replaces the whole text of log.txt";
    let folder = tempfile::tempdir().unwrap();
    let Some(files) = parts::filesystem(folder.path()) else {
        return;
    };
    let log = folder.path().join("log.txt");
    let text = || std::fs::read_to_string(&log).unwrap();
    std::fs::write(&log, TEXT).unwrap();
    let node = Node::start().await;
    node.add_server("files", &files).await;
    for request in [
        r#"write "three" to log.txt without deleting anything"#,
        r#"write "three" in log.txt"#,
        r#"also write "three" at the end of log.txt"#,
    ] {
        let said = node.cli(&["ask", "--yes", request]).await.ok();
        assert!(!said.contains(NOTE), "{request}: {said}");
        assert_eq!(text(), format!("{TEXT}three\n"), "{request}");
        std::fs::write(&log, TEXT).unwrap();
    }

    // The request does not say that text is lost.
    let request = r#"set the text of log.txt to "three""#;
    let said = node.cli(&["ask", "--yes", request]).await.ok();
    assert!(said.contains(NOTE), "{said}");
    assert_eq!(text(), TEXT);
    let said = node.cli(&["ask", "--continue", "yes"]).await.ok();
    assert!(said.contains(NOTE), "{said}");
    assert_eq!(text(), "three");

    node.cli(&["ask", r#"overwrite log.txt with "four""#]).await.ok();
    let said = node.cli(&["ask", "--yes", "--continue", "yes"]).await.ok();
    assert!(said.contains(NOTE), "{said}");
    assert_eq!(text(), "four");
    node.cli(&[
        "ask",
        "--yes",
        r#"write "five" to log.txt, replacing its content"#,
    ])
    .await
    .ok();
    assert_eq!(text(), "five");
    node.cli(&["ask", "--yes", r#"write "six" to the file new.txt"#])
        .await
        .ok();
    assert_eq!(
        std::fs::read_to_string(folder.path().join("new.txt")).unwrap(),
        "six"
    );

    // The answer says that a guard has changed what was written.
    node.cli(&["guard", "set", "mail", "--find", "email", "--action", "mask"])
        .await
        .ok();
    let said = node
        .cli(&[
            "ask",
            "--yes",
            r#"write "mail ada@example.org" to the file to.txt"#,
        ])
        .await
        .ok();
    assert!(said.contains("Troupe changed the argument"), "{said}");
}
