//! A client's configuration, with the entries of its servers' READMEs, is imported into the sandbox. The packages come from npm and PyPI.

use std::fs;

use serde_json::json;
use troupe_tests::cluster::servers::first_answer;
use troupe_tests::{Cluster, ClusterOptions, parts};

#[tokio::test]
#[ignore = "make test-day"]
async fn a_configuration_of_claude_desktop_works_in_the_sandbox() {
    let Some(programs) = parts::sandbox() else { return };
    let path = format!("{}:{}", std::env::var("PATH").unwrap(), programs.display());
    let cluster = ClusterOptions::default()
        .environment("PATH", &path)
        .start(3)
        .await;
    let node = &cluster.nodes[0];
    let files = tempfile::tempdir_in("/tmp").unwrap();
    let folder = files.path().join("My Documents");
    fs::create_dir(&folder).unwrap();
    fs::write(folder.join("hours.txt"), "Open on Mondays.").unwrap();
    let configuration = json!({ "mcpServers": {
        "filesystem": { "command": "npx", "args": ["-y", "@modelcontextprotocol/server-filesystem", folder] },
        "memory": { "command": "npx", "args": ["-y", "@modelcontextprotocol/server-memory"] },
        "time": { "command": "uvx", "args": ["mcp-server-time", "--local-timezone=America/New_York"] },
        "github": { "command": "docker", "args": ["run", "-i", "--rm", "ghcr.io/github/github-mcp-server"] },
    }});
    let file = node.scratch().join("claude_desktop_config.json");
    fs::write(&file, configuration.to_string()).unwrap();
    let printed = node
        .cli(&["server", "import", "--sandbox", file.to_str().unwrap()])
        .await;
    assert_eq!(printed.code, Some(1), "an entry is rejected: {printed:?}");
    let output = printed.stderr + &printed.stdout;
    for words in [
        "3 imported",
        "cannot restrict docker",
        "--allow-read",
        "without a network",
        "installed mcp-server-time",
    ] {
        assert!(output.contains(words), "{words} is not in:\n{output}");
    }

    let text = node
        .call_tool(
            "filesystem",
            "read_text_file",
            json!({ "path": folder.join("hours.txt") }),
        )
        .await;
    assert!(text.to_string().contains("Open on Mondays."), "{text}");
    let note = json!({ "path": folder.join("note.txt"), "content": "new" });
    let route = "/api/v1/servers/filesystem/tools/write_file/call";
    let refused = node
        .api
        .post(route, &json!({ "arguments": note }))
        .await
        .ok()
        .to_string();
    assert!(
        refused.contains("server set filesystem --allow-write"),
        "{refused}"
    );
    node.cli(&[
        "server",
        "set",
        "filesystem",
        "--allow-write",
        folder.to_str().unwrap(),
    ])
    .await
    .ok();
    node.call_tool("filesystem", "write_file", note).await;
    assert_eq!(fs::read_to_string(folder.join("note.txt")).unwrap(), "new");
    let time = node
        .call_tool("time", "get_current_time", json!({ "timezone": "Asia/Tokyo" }))
        .await;
    assert!(time.to_string().contains("+09:00"), "{time}");

    let shop = json!({ "entities": [{ "name": "Shop", "entityType": "place", "observations": [] }] });
    node.call_tool("memory", "create_entities", shop).await;
    let other = Cluster::name((cluster.node_of("memory").await + 1) % 3);
    node.cli(&["server", "move", "memory", &other]).await.ok();
    assert!(
        first_answer(&node.api, "memory", "read_graph", &json!({}))
            .await
            .contains("Shop")
    );
}
