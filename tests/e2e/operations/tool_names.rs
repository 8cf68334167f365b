//! Commands take a tool's name in each spelling that Troupe prints.

use troupe_tests::{Node, parts};

const SPELLINGS: [&str; 4] = [
    "time/get_current_time",
    "time__get_current_time",
    "time get_current_time",
    "get_current_time",
];

async fn with_servers(names: &[&str]) -> Option<Node> {
    let time = parts::time()?;
    let node = Node::start().await;
    for name in names {
        node.add_server(name, &time).await;
    }
    Some(node)
}

/// Runs a command whose words have no spaces, with one further argument. Returns what it printed.
async fn run(node: &Node, line: &str, last: &str) -> String {
    let words: Vec<&str> = line.split(' ').chain([last]).collect();
    let printed = node.cli(&words).await;
    assert!(!printed.stderr.contains("no tool is named"), "{printed:?}");
    printed.ok()
}

#[tokio::test]
async fn each_spelling_calls_finds_and_restricts_the_tool() {
    let Some(node) = with_servers(&["time"]).await else {
        return;
    };
    for (number, tool) in SPELLINGS.into_iter().enumerate() {
        let call = ["tool", "call", tool, "timezone=Asia/Tokyo"];
        assert!(node.cli(&call).await.ok().contains("Asia/Tokyo"));
        assert!(run(&node, "tool list", tool).await.contains("get_current_time"));
        run(&node, "tool forget", tool).await;

        let key = run(&node, &format!("key add narrow-{number} --tool"), tool).await;
        let with_key = [&call[..], &["--key", key.trim()][..]].concat();
        node.cli(&with_key).await.ok();

        let rule = format!("access deny key:narrow-{number} time --name no --tool");
        run(&node, &rule, tool).await;
        // The rule hides the tool from the key, so the call has to name the server.
        let in_full = ["tool", "call", SPELLINGS[0], "--key", key.trim()];
        assert!(node.cli(&in_full).await.failed().contains("T4012"));
        let explained = run(&node, &format!("access explain narrow-{number}"), tool).await;
        assert!(explained.starts_with("denied"), "{explained}");
        run(&node, "access remove", "no").await;

        run(&node, "guard set no --find email --action refuse --tool", tool).await;
        let with_email = ["tool", "call", tool, "timezone=ada@example.com"];
        assert!(node.cli(&with_email).await.failed().contains("T4211"));
        run(&node, "guard remove", "no").await;

        let limit = format!("once-{number}");
        run(&node, &format!("limit set {limit} --calls 1/day --tool"), tool).await;
        node.cli(&call).await.ok();
        let refused = node.cli(&call).await;
        assert!(
            refused.code != Some(0) && format!("{refused:?}").contains(&limit),
            "{refused:?}"
        );
        run(&node, "limit remove", &limit).await;

        let calls = run(&node, "call list --tool", tool).await;
        assert!(calls.contains("time__get_current_time"), "{calls}");
    }
}

#[tokio::test]
async fn a_name_means_one_server_or_is_refused() {
    let Some(node) = with_servers(&["time", "clock"]).await else {
        return;
    };
    let refused = node.cli(&["tool", "call", "get_current_time"]).await.failed();
    assert!(refused.contains("several tools match"), "{refused}");
    for (server, tool) in [("*", "tmie/get_current_time"), ("clock", "time/get_current_time")] {
        let rule = ["access", "deny", "everyone", server, "--tool", tool];
        assert!(node.cli(&rule).await.failed().contains("names the server"));
    }
    run(&node, "limit set once --calls 1/day --tool", SPELLINGS[0]).await;
    for _ in 0..2 {
        run(&node, "tool call clock get_current_time", "timezone=UTC").await;
    }
}
