//! The tools that the model is offered.

use serde_json::json;
use troupe_tests::Node;

use super::script::{Script, Step, assert_grow, calls, follow_up, texts, tool_names};

#[tokio::test]
async fn all_permitted_tools_are_offered_while_they_fit() {
    let script = Script::start(200_000, 20).await;
    let node = script.node().await;
    script.then([Step::Says("Hej.")]);
    let first = node.ask("Hur tung är den?").await;
    let request = script.last_request();
    let names = tool_names(&request);
    assert_eq!(names.iter().filter(|name| name.starts_with("lab__")).count(), 25);
    assert!(
        names.contains(&"troupe__list_servers") && !names.contains(&"find_tools"),
        "{names:?}"
    );

    node.cli(&["server", "disable", "lab"]).await.ok();
    let found = node.api.get("/api/v1/tools/search?q=weigh").await.ok();
    assert!(!found.to_string().contains("weigh_sample"), "{found}");
    script.then([calls("lab__weigh_sample", json!({ "n": 1 })), Step::Says("Nej.")]);
    follow_up(&node, &first, "Väg den.").await;
    let request = script.last_request();
    assert!(
        tool_names(&request)
            .iter()
            .all(|name| name.starts_with("troupe__"))
    );
    assert!(texts(&request, "tool")[0].contains("no tool has this name") && script.tool_calls().is_empty());
}

#[tokio::test]
async fn among_many_tools_the_model_finds_what_it_needs_and_keeps_it() {
    let script = Script::start(200_000, 300).await;
    let node = script.node().await;
    let searches = vec![
        ("find_tools", json!({ "query": "weigh a sample" })),
        // It was not offered, but it is permitted.
        ("lab__gauge_299", json!({ "n": 1 })),
        ("find_tools", json!({ "query": "zzz", "server": "lab" })),
    ];
    script.then([
        Step::Calls(searches),
        calls("lab__weigh_sample", json!({ "n": 1 })),
        calls("lab__weigh_sample", json!({ "n": "one" })),
        Step::Says("十グラムです。"),
    ]);
    let answer = node.ask("重さは？").await;
    assert_eq!(answer["answer"], "十グラムです。", "{answer:#}");
    script.then([Step::Says("Gern.")]);
    follow_up(&node, &answer, "now send the report by mail").await;

    let requests = script.requests();
    assert_grow(&requests[..4]);
    assert_eq!(script.tool_calls(), ["gauge_299", "weigh_sample"]);
    assert_eq!(tool_names(&requests[0]), ["troupe__calculate", "find_tools"]);
    assert!(tool_names(&requests[1]).contains(&"lab__weigh_sample"));
    // A later message gets its own matches, beside the called tools.
    let later = tool_names(&requests[4]);
    assert_eq!(later[0], "lab__mail_report");
    assert!(
        later.contains(&"lab__weigh_sample") && later.contains(&"lab__gauge_299"),
        "{later:?}"
    );
    assert!(texts(&requests[0], "system")[0].contains("- lab: Tools: discard_sample, "));
    let results = texts(&requests[4], "tool");
    assert!(
        results[0].contains("lab__weigh_sample") && results[2].contains("lab__gauge_150"),
        "{results:#?}"
    );
    assert_eq!(results[1], "gauge_299 1: done");
    assert!(results[4].contains("integer"), "{}", results[4]);
}

#[tokio::test]
async fn a_hosted_model_reads_descriptions_and_the_beginning_stays() {
    let script = Script::start(200_000, 100).await;
    let node = Node::start().await;
    script.add_lab(&node).await;
    script.connect_hosted_model(&node).await;
    let unreachable =
        json!({ "name": "charts", "url": format!("http://{}/mcp", troupe_tests::node::free_address()) });
    node.api.post("/api/v1/servers", &unreachable).await.ok();
    troupe_tests::eventually(
        "the server is offline",
        troupe_tests::cluster::SETTLED_WITHIN,
        async || {
            let offline = node.api.get("/api/v1/servers?status=offline").await.ok();
            (offline["total"] == 1).then_some(())
        },
    )
    .await;
    let call = |name: &str, n| ("call_tool", json!({ "name": name, "arguments": { "n": n } }));
    script.then([
        calls("find_tools", json!({ "query": "lab__weigh_sample" })),
        Step::Calls(vec![
            call("lab__gauge_7", json!("one")),
            call("lab__weigh_sample", json!(1)),
            call("lab__mail_report", json!(1)),
        ]),
        Step::Says("Ten grams."),
    ]);
    assert_eq!(node.ask("How heavy is it?").await["answer"], "Ten grams.");
    let requests = script.requests();
    assert_grow(&requests);
    assert_eq!(requests[0]["tools"], requests[2]["tools"]);
    assert_eq!(tool_names(&requests[0]).len(), 7);
    assert!(texts(&requests[0], "system")[0].contains("\n- lab__weigh_sample: Weigh a sample\n"));
    assert!(texts(&requests[0], "user")[0].contains("down now: charts"));
    let results = texts(&requests[2], "tool");
    for (result, part) in results.iter().zip([
        r#""required":["n"]"#,
        r#""required":["n"]"#,
        "1: done",
        "not made",
    ]) {
        assert!(result.contains(part), "{result}");
    }
    assert_eq!(script.made(), ["weigh_sample 1"]);
}
