//! Commands that leave a server unable to start fail, and neither a typing error nor another file replaces a working one.

use std::fs;

use serde_json::{Value, json};
use troupe_tests::{Cluster, Node};

const SERIAL: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/servers/serial.py");
/// Starts only with its secret.
const GUARDED: &str = "test \"$TOKEN\" = sesame && exec python3 \"$0\"";
const NOWHERE: &str = "http://127.0.0.1:1/mcp";

async fn operation(node: &Node, name: &str) -> Value {
    let mut detail = node.api.get(&format!("/api/v1/servers/{name}")).await.ok();
    detail["operation"].take()
}

async fn exit_code(node: &Node, line: &str) -> Option<i32> {
    node.cli(&Vec::from_iter(line.split(' '))).await.code
}

#[tokio::test]
async fn a_server_that_does_not_start_fails_its_command_and_stays() {
    let node = Node::start().await;
    let add = [
        "server",
        "add",
        "typo",
        "--json",
        "--",
        "python3",
        "-m",
        "absent_module",
    ];
    let added = node.cli(&add).await;
    assert_eq!(added.code, Some(1), "{added:?}");
    let detail: Value = serde_json::from_str(&added.stdout).unwrap();
    assert_eq!(detail["status"], "offline");
    let log = node.cli(&["server", "log", "typo"]).await.ok();
    assert!(log.contains("No module named absent_module"), "{log}");
    for (line, expected) in [
        ("server enable typo", 1),
        ("server set typo --label broken", 0),
        ("server set typo -- false", 1),
        ("server add later --wait 0 -- false", 0),
        ("server add silent --wait 1s -- sleep 60", 1),
    ] {
        assert_eq!(exit_code(&node, line).await, Some(expected), "{line}");
    }
    assert_eq!(operation(&node, "typo").await["transport"]["command"], "false");

    let file = node.scratch().join("mcp.json");
    std::fs::write(
        &file,
        r#"{ "mcpServers": { "pasted": { "command": "no-such-program" } } }"#,
    )
    .unwrap();
    for attempt in ["first", "repeated"] {
        let import = format!("server import {}", file.display());
        assert_eq!(exit_code(&node, &import).await, Some(1), "{attempt}");
    }
}

#[tokio::test]
async fn a_failed_command_or_url_goes_back_with_its_secrets_on_each_node() {
    let cluster = Cluster::start(2).await;
    let first = &cluster.nodes[0];
    let command = ["sh", "-c", GUARDED, SERIAL].map(str::to_owned);
    let options = ["--env", "TOKEN=sesame", "--idle-stop", "1h"];
    first.add_server_with("desk", &options, &command).await;
    let before = operation(first, "desk").await;
    let secrets = async || {
        first.api.get("/api/v1/secrets").await.ok()["items"]
            .as_array()
            .unwrap()
            .len()
    };
    let secrets_before = secrets().await;
    for node in &cluster.nodes {
        for change in [
            &["--", "no-such-program"][..],
            &["--env", "TOKEN=other", "--calls-max", "3", "--", "false"],
            &["--url", NOWHERE, "--header", "X-Key=new", "--json"],
            &["--wait", "1s", "--", "sleep", "60"],
        ] {
            let refused = node.cli(&[&["server", "set", "desk"], change].concat()).await;
            assert_eq!(refused.code, Some(1), "{refused:?}");
            assert!(refused.stderr.contains("has its former command"), "{refused:?}");
            let after = operation(node, "desk").await;
            for field in ["transport", "idle_stop_ms", "data_path"] {
                assert_eq!(after[field], before[field], "{field} after {change:?}");
            }
            node.call_tool("desk", "work", json!({})).await;
        }
    }
    assert_eq!(
        operation(first, "desk").await["calls_max"],
        3,
        "other options stay"
    );
    assert_eq!(secrets().await, secrets_before);

    assert_eq!(
        exit_code(first, "server set desk --unset-env TOKEN").await,
        Some(1)
    );
    assert_eq!(
        operation(first, "desk").await["transport"]["env"]["TOKEN"],
        Value::Null
    );
    assert_eq!(
        exit_code(first, "server set desk --env TOKEN=sesame").await,
        Some(0)
    );
    assert_eq!(
        exit_code(first, "server set desk --wait 0 -- false").await,
        Some(0)
    );
    assert_eq!(operation(first, "desk").await["transport"]["command"], "false");
}

#[tokio::test]
async fn an_imported_command_or_url_that_fails_goes_back_and_the_other_entries_stay() {
    let node = Node::start().await;
    let file = node.scratch().join("mcp.json");
    let import = async |desk: &Value, argument: &str, wait: &str| {
        let other = json!({ "command": "python3", "args": [SERIAL, argument] });
        let servers = json!({ "mcpServers": { "desk": desk, "other": other } });
        fs::write(&file, servers.to_string()).unwrap();
        node.cli(&[
            "server",
            "import",
            file.to_str().unwrap(),
            "--json",
            "--wait",
            wait,
        ])
        .await
    };
    let script = format!("env | grep -qx TOKEN=sesame && exec python3 {SERIAL}");
    let working = json!({ "command": "sh", "args": ["-c", script], "env": { "TOKEN": "sesame" } });
    import(&working, "first", "60s").await.ok();
    let before = operation(&node, "desk").await;
    let misspelt = json!({ "command": "no-such-program", "env": { "TOKEN": "other" } });
    for (desk, argument) in [(&misspelt, "second"), (&json!({ "url": NOWHERE }), "third")] {
        let printed = import(desk, argument, "60s").await;
        assert_eq!(printed.code, Some(1), "{printed:?}");
        let report: Value = serde_json::from_str(&printed.stdout).unwrap();
        assert_eq!(report["rejected"][0]["name"], "desk", "{report}");
        assert_eq!(report["names"], json!(["other"]), "{report}");
        assert_eq!(operation(&node, "desk").await["transport"], before["transport"]);
        node.call_tool("desk", "work", json!({})).await;
        assert_eq!(operation(&node, "other").await["transport"]["args"][1], argument);
    }

    let corrected = import(&working, "third", "60s").await.ok();
    assert_eq!(serde_json::from_str::<Value>(&corrected).unwrap()["imported"], 0);
    import(&misspelt, "third", "0").await.ok();
    assert_eq!(
        operation(&node, "desk").await["transport"]["command"],
        "no-such-program"
    );
}

#[tokio::test]
async fn an_import_of_another_file_replaces_no_server_unasked() {
    let node = Node::start().await;
    let content = |argument: &str| {
        json!({ "mcpServers": { "db": { "command": "python3", "args": [SERIAL, argument] } } }).to_string()
    };
    let import = async |project: &str, argument: &str, options: &[&str]| {
        let folder = node.scratch().join(project);
        fs::create_dir_all(&folder).unwrap();
        let file = folder.join(".mcp.json");
        fs::write(&file, content(argument)).unwrap();
        node.cli(&[&["server", "import", file.to_str().unwrap()], options].concat())
            .await
    };
    let argument = async || operation(&node, "db").await["transport"]["args"][1].take();
    import("staging", "one", &[]).await.ok();
    import("staging/../staging", "two", &[]).await.ok();

    let refused = import("prod", "three", &[]).await;
    assert_eq!(refused.code, Some(1), "{refused:?}");
    assert!(refused.stdout.contains("--replace db"), "{refused:?}");
    let pasted = json!({ "content": content("three") });
    let report = node.api.post("/api/v1/servers/import", &pasted).await.ok();
    assert_eq!(report["rejected"][0]["would_replace"], "db", "{report}");
    assert_eq!(argument().await, "two");

    import("prod", "three", &["--replace", "db"]).await.ok();
    assert_eq!(argument().await, "three");
}
