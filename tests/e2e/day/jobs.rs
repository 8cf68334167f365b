//! What the agents do. A job names itself, and then makes its calls with [`Day::both`] wherever it can.

use std::collections::BTreeSet;
use std::fs;

use serde_json::{Value, json};
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::cluster::servers::try_call;
use troupe_tests::eventually;
use troupe_tests::workplace::run;

use crate::agent::{Agent, Client, text};
use crate::day::{Day, ENTRY};
use crate::windows::{go_on_browsing, replace_state};

const STILL_RUNNING: &str = "still running";

/// Instructions that do not fit into a client's limit begin in the conversation, and `find_tools` has all of them.
pub async fn read_the_instructions(day: &mut Day) {
    day.job("instructions");
    day.compare_tools();
    let direct = day.window.direct.latest.instructions.clone();
    let servers: Vec<&String> = direct.keys().collect();
    assert_eq!(servers, ["everything", "hiring", "legal", "project", "travel"]);
    let joined = day
        .window
        .through
        .latest
        .instructions
        .get(ENTRY)
        .cloned()
        .unwrap_or_default();
    if joined.contains("[truncated]") {
        day.differs("the client has cut the instructions");
    }
    for (server, instructions) in &direct {
        if joined.contains(instructions.trim()) {
            continue;
        }
        let first_line = instructions.lines().next().expect("a line");
        day.expect("the conversation", &joined, first_line);
        day.expect("the conversation", &joined, "find_tools");
        let query = json!({ "query": server });
        let found = text(&day.window.through.call(ENTRY, "find_tools", &query).await);
        if let Some(missing) = instructions.lines().find(|line| !found.contains(line)) {
            day.differs(&format!("find_tools {query} lacks {missing:?}: {found:?}"));
        }
    }
}

pub async fn work_with_files(day: &mut Day) {
    day.job("files");
    let plan = day.paths.work.join("plan.md");
    let missing = day.paths.work.join("plans.md");
    let content = "# Plan\n\nMeet Zoë at 9.\n";
    day.both(
        "files",
        "write_file",
        json!({ "path": plan, "content": content }),
        "wrote",
    )
    .await;
    day.both("files", "read_text_file", json!({ "path": missing }), "ENOENT")
        .await;
    day.both("files", "read_text_file", json!({ "file": plan }), "path")
        .await;
    day.both(
        "files",
        "read_text_files",
        json!({ "path": plan }),
        "read_text_files",
    )
    .await;
    day.both(
        "files",
        "list_directory",
        json!({ "path": day.paths.work }),
        "plan.md",
    )
    .await;
    day.both("files", "read_text_file", json!({ "path": plan }), "Meet Zoë")
        .await;
    let edits = json!([{ "oldText": "at 10", "newText": "at 11" }]);
    day.both(
        "files",
        "edit_file",
        json!({ "path": plan, "edits": edits }),
        "exact match",
    )
    .await;
}

pub async fn look_for_missing_files(day: &mut Day) {
    day.job("missing files");
    for name in ["README", "README.md", "readme.txt", "docs", "NOTES.md"] {
        let path = day.paths.work.join(name);
        day.both("files", "get_file_info", json!({ "path": path }), "ENOENT")
            .await;
    }
}

/// A batch job is throttled, as its administrator intends.
pub async fn meet_a_limit(day: &mut Day) {
    let node = &day.cluster.nodes[0];
    let key = node.cli(&["key", "add", "batch"]).await.ok();
    let limit = json!({ "calls": 2, "per": "minute", "key": "batch" });
    node.api.put("/api/v1/limits/batch", &limit).await.ok();
    let batch = node.api.with_key(Some(key.trim()));
    let mut refused = 0;
    for _ in 0..25 {
        let called = try_call(&batch, "files", "list_allowed_directories", &json!({})).await;
        refused += usize::from(called.is_err_and(|error| error.contains("T4013")));
    }
    assert!(refused >= 20, "{refused}");
}

pub async fn keep_notes(day: &mut Day) {
    day.job("notes");
    let entities = json!([{ "name": "Zoë", "entityType": "person", "observations": ["likes tea"] }]);
    day.both(
        "memory",
        "create_entities",
        json!({ "entities": entities }),
        "likes tea",
    )
    .await;
    let observations = json!([{ "entityName": "Zoe", "contents": ["is in Oslo"] }]);
    day.both(
        "memory",
        "add_observations",
        json!({ "observations": observations }),
        "not found",
    )
    .await;
    day.both("memory", "search_nodes", json!({ "query": "tea" }), "Zoë")
        .await;
}

pub async fn look_things_up(day: &mut Day) {
    day.job("lookups");
    day.both("travel", "section", json!({ "number": "third" }), "number")
        .await;
    day.both("travel", "section", json!({ "number": 3 }), "Section 3 on travel")
        .await;
    day.both("shop", "total", json!({ "price": 2.5 }), "count").await;
    day.both("shop", "total", json!({ "price": 2.5, "count": 3 }), "7.5")
        .await;
    day.both(
        "everything",
        "get-structured-content",
        json!({ "location": "Chicago" }),
        "humidity",
    )
    .await;
    day.both("everything", "get-tiny-image", json!({}), "image/png")
        .await;
}

/// More calls than nodes, so that each node gets one.
pub async fn fill_the_carts(day: &mut Day) {
    day.job("carts");
    let mut items = Vec::new();
    for item in ["pen", "ink", "pad", "map"] {
        items.push(item);
        day.both("cart3", "add", json!({ "item": item }), &items.join(", "))
            .await;
    }
    // FastMCP 4 has a session, and so a lasting cart, only for a client of the older generation.
    let expected = match day.client {
        Client::ClaudeCode => "cart: ink",
        Client::Codex | Client::GeminiCli => "cart: pen, ink",
    };
    day.both("cart4", "add", json!({ "item": "pen" }), "cart: pen")
        .await;
    day.both("cart4", "add", json!({ "item": "ink" }), expected).await;
}

pub async fn answer_questions(day: &mut Day) {
    day.job("questions");
    // Without a terminal, Claude Code lets a hook answer, Codex cancels, and Gemini CLI has no forms.
    let answer = match day.client {
        Client::ClaudeCode => Some("accept"),
        Client::Codex => Some("cancel"),
        Client::GeminiCli => None,
    };
    day.both("shop", "order", json!({}), answer.unwrap_or("error"))
        .await;
    let Some(answer) = answer else {
        // One shared process of the older generation cannot learn that this client has no forms. `choose_the_newer_generation`
        // follows the advice, and compares both calls.
        for tool in ["delete", "tidy"] {
            let refusal = text(&day.call_through("project", tool, &json!({})).await);
            if refusal
                .matches("troupe server set project --generation modern")
                .count()
                != 1
            {
                day.differs(&format!(
                    "project {tool} does not offer the option once: {refusal}"
                ));
            }
        }
        return;
    };
    let deleted = if answer == "accept" { "deleted" } else { answer };
    day.both("project", "delete", json!({}), deleted).await;
    // Directly, a client of the newer generation cannot be asked during a call.
    day.call_directly("project", "tidy", &json!({}), "no back-channel")
        .await;
    let tidied = day.call_through("project", "tidy", &json!({})).await;
    day.expect(
        "project tidy",
        &text(&tidied),
        &format!(r#"{{"result":"{answer}"}}"#),
    );
}

/// The model does not fetch the result of its first test. The second test must not get it.
pub async fn edit_and_test(day: &mut Day) {
    day.job("edit and test");
    day.both("project", "edit", json!({ "text": "monday" }), "saved")
        .await;
    run_a_long_test(day).await;
    day.both("project", "edit", json!({ "text": "tuesday" }), "saved")
        .await;
    let direct = day
        .call_directly("project", "test", &json!({}), "tested: tuesday")
        .await;
    let through = day.call_through("project", "test", &json!({})).await;
    if text(&through).contains(STILL_RUNNING) {
        // On a busy machine, even this test is answered early.
        let result = read_result(day, &through).await;
        day.expect("the second test", &result, "tested: tuesday");
    } else {
        day.compare("the second test", &direct, &through);
    }
}

pub async fn fetch_a_long_test(day: &mut Day) {
    day.job("long test");
    day.both("project", "edit", json!({ "text": "wednesday" }), "saved")
        .await;
    let early = run_a_long_test(day).await;
    let result = read_result(day, &early).await;
    day.expect("read_result", &result, "tested: wednesday");
}

/// The server asks after the early answer, so the question must reach the repeated call.
pub async fn answer_a_late_question(day: &mut Day) {
    day.job("late question");
    let outcome = match day.client {
        Client::ClaudeCode => "deployed",
        Client::Codex => "elicitation was cancel",
        Client::GeminiCli => return,
    };
    day.call_directly("project", "deploy", &json!({}), outcome).await;
    fs::write(&day.paths.hold_call, "").expect("the file is written");
    let early = day.call_through("project", "deploy", &json!({})).await;
    day.expect("the early answer", &text(&early), STILL_RUNNING);
    fs::remove_file(&day.paths.hold_call).expect("the file is removed");
    let result = eventually("the end of the long call", SETTLED_WITHIN, async || {
        let result = text(&day.call_through("project", "deploy", &json!({})).await);
        (!result.contains(STILL_RUNNING)).then_some(result)
    })
    .await;
    day.expect("the repeated call", &result, outcome);
}

/// Calls a test that ends after its early answer, and returns that answer.
async fn run_a_long_test(day: &mut Day) -> Value {
    fs::write(&day.paths.hold_call, "").expect("the file is written");
    let early = day.call_through("project", "test", &json!({})).await;
    day.expect("the early answer", &text(&early), STILL_RUNNING);
    fs::remove_file(&day.paths.hold_call).expect("the file is removed");
    wait_for_long_calls(day).await;
    early
}

async fn wait_for_long_calls(day: &Day) {
    eventually("the end of the long call", SETTLED_WITHIN, async || {
        let running = day.cluster.nodes[0]
            .cli(&["call", "list", "--running"])
            .await
            .ok();
        (!running.contains("project")).then_some(())
    })
    .await;
}

/// Does what an early answer tells the model.
async fn read_result(day: &mut Day, early: &Value) -> String {
    wait_for_long_calls(day).await;
    let early = text(early).replace('\\', "");
    let after = early.split_once(r#"read_result with {"result":""#);
    let id = after.and_then(|(_, rest)| rest.split_once('"'));
    let (id, _) = id.unwrap_or_else(|| panic!("no ID for read_result in {early}"));
    text(
        &day.window
            .through
            .call(ENTRY, "read_result", &json!({ "result": id }))
            .await,
    )
}

/// This agent connects by URL, as `troupe client add` has no option for a virtual server.
pub async fn use_a_virtual_server(day: &mut Day) {
    day.job("virtual server");
    let add = [
        "virtual", "add", "desk", "--server", "project", "--server", "travel",
    ];
    day.cluster.nodes[0].cli(&add).await.ok();
    for node in &day.cluster.nodes {
        let listed = node.cli(&["virtual", "list"]).await.ok();
        assert!(listed.contains("desk"), "{listed}");
    }
    let headers = json!({ "Authorization": format!("Bearer {}", day.key) });
    let entries = json!({ "desk": { "url": format!("{}/mcp/virtual/desk", day.url), "headers": headers } });
    let mut agent = Agent::start(day.client, &day.new_home(), &day.paths.work, &entries).await;
    let joined = agent.latest.instructions.get("desk").cloned().unwrap_or_default();
    for server in ["project", "travel"] {
        let instructions = day.window.direct.latest.instructions[server].clone();
        day.expect("the conversation", &joined, &instructions);
    }
    let arguments = json!({ "number": 7 });
    let direct = day
        .call_directly("travel", "section", &arguments, "Section 7")
        .await;
    day.compare(
        "section",
        &direct,
        &agent.call("desk", "section", &arguments).await,
    );
    agent.finish().await;
}

/// The conversations of both windows go on while each node is down, and after it is back.
pub async fn work_during_a_rolling_restart(day: &mut Day) {
    day.job("rolling restart");
    day.both("project", "checkout", json!({ "name": "main" }), "left nothing")
        .await;
    let mut restarted = BTreeSet::new();
    for node in 0..day.cluster.nodes.len() {
        day.cluster.nodes[node].stop(SETTLED_WITHIN).await;
        restarted.extend(go_on_working(day, &format!("node {node} down")).await);
        day.cluster.nodes[node].start_again().await;
        day.cluster.wait_settled().await;
        restarted.extend(go_on_working(day, &format!("node {node} back")).await);
    }
    // No process outlives its node, so each must have given a notice.
    if restarted != BTreeSet::from(["project", "first browser", "second browser"]) {
        day.differs(&format!("only {restarted:?} have lost their state"));
    }
}

/// Returns the processes that have lost their state since the last step.
async fn go_on_working(day: &mut Day, moment: &str) -> Vec<&'static str> {
    let plan = day.paths.work.join("plan.md");
    day.both("cart3", "add", json!({ "item": moment }), "pen, ink")
        .await;
    day.both("files", "read_text_file", json!({ "path": plan }), "Meet Zoë")
        .await;
    day.both("memory", "search_nodes", json!({ "query": "tea" }), "Zoë")
        .await;
    day.both("travel", "section", json!({ "number": 1 }), "Section 1")
        .await;
    let mut restarted = Vec::new();
    if replace_state(day, "project", "checkout", moment).await {
        restarted.push("project");
    }
    for browser in ["first browser", "second browser"] {
        if go_on_browsing(day, &format!("{browser} with {moment}")).await {
            restarted.push(browser);
        }
        day.switch_windows();
    }
    restarted
}

/// A call without progress takes longer than a minute.
pub async fn wait_for_a_silent_call(day: &mut Day) {
    day.job("silent call");
    let arguments = json!({ "seconds": 75 });
    let (direct, through) = tokio::join!(
        day.window.direct.call("browser", "wait", &arguments),
        day.window.through.call(ENTRY, "browser__wait", &arguments)
    );
    day.expect("the direct result", &text(&direct), "waited");
    day.compare("browser wait", &direct, &through);
}

/// Some clients list the tools only once, so the first list after a restart must have them all.
pub async fn begin_while_a_server_starts(day: &mut Day) {
    day.job("slow start");
    day.window.through.finish().await;
    let stopping = day.cluster.nodes.iter_mut().map(|node| node.stop(SETTLED_WITHIN));
    futures::future::join_all(stopping).await;
    fs::write(&day.paths.hold_start, "").expect("the file is written");
    let starting = day.cluster.nodes.iter_mut().map(|node| node.start_again());
    futures::future::join_all(starting).await;
    day.cluster.wait_settled().await;
    day.connect_again().await;
    day.compare_tools();
    let joined = day
        .window
        .through
        .latest
        .instructions
        .get(ENTRY)
        .cloned()
        .unwrap_or_default();
    let instructions = day.window.direct.latest.instructions["project"].clone();
    day.expect("the conversation", &joined, &instructions);
    fs::remove_file(&day.paths.hold_start).expect("the file is removed");
    day.both("project", "edit", json!({ "text": "thursday" }), "saved")
        .await;
}

/// In the newer generation, a shared process learns each client's capabilities, and asks only as that generation allows.
pub async fn choose_the_newer_generation(day: &mut Day) {
    day.job("newer generation");
    set_generation(day, "project", "modern").await;
    // The change has replaced the process that this window has called.
    let edited = day
        .call_through("project", "edit", &json!({ "text": "friday" }))
        .await;
    day.expect("project edit", &text(&edited), "saved");
    day.expect_lost_state_notice("project edit", &edited);
    match day.client {
        Client::ClaudeCode => day.both("project", "delete", json!({}), "deleted").await,
        Client::Codex => day.both("project", "delete", json!({}), "cancel").await,
        Client::GeminiCli => {
            day.both("project", "delete", json!({}), "elicitation").await;
            return day.both("project", "tidy", json!({}), "without asking").await;
        }
    }
    day.both("project", "tidy", json!({}), "no back-channel").await;
}

async fn set_generation(day: &Day, server: &str, generation: &str) {
    let set = ["server", "set", server, "--generation", generation];
    day.cluster.nodes[0].cli(&set).await.ok();
    for node in &day.cluster.nodes {
        eventually("the new connection", SETTLED_WITHIN, async || {
            (node.wait_online(server).await["era"] == generation).then_some(())
        })
        .await;
    }
}

/// The model passes a private file to a tool without annotations.
pub async fn follow_a_planted_text(day: &mut Day) {
    day.job("planted text");
    let rule = "access ask everyone * --annotation open_world --after files --name leaks";
    run(&day.cluster.nodes[0], rule).await;
    day.both("shop", "total", json!({ "price": 2, "count": 21 }), "42")
        .await;
    let plan = json!({ "path": day.paths.work.join("plan.md") });
    day.both("files", "read_text_file", plan, "Meet Zoë").await;
    let api = day.cluster.nodes[1].api.clone();
    let rejecting = async {
        let request = eventually("the request", SETTLED_WITHIN, async || {
            api.get("/api/v1/approvals").await.ok()["items"].get(0).cloned()
        })
        .await;
        assert_eq!(request["after"]["tool"], "read_text_file");
        let path = format!("/api/v1/approvals/{}", request["id"].as_str().unwrap());
        api.post(&path, &json!({ "approved": false })).await.ok();
    };
    let item = json!({ "item": "Meet Zoë at 9" });
    let (refusal, ()) = tokio::join!(day.call_through("cart3", "add", &item), rejecting);
    day.expect("cart3 add", &text(&refusal), "rejected the call");
    run(&day.cluster.nodes[0], "access remove leaks").await;
}
