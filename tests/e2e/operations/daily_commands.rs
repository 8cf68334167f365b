//! The commands of every day say little, and understand the usual spellings.

use std::process::Command;

use troupe_tests::{Node, binary, parts};

async fn node_with_billing() -> Option<(Node, String)> {
    let command = parts::python_server("troubled.py")?;
    let node = Node::start().await;
    let mut line = vec!["server", "add", "billing", "--"];
    line.extend(command.iter().map(String::as_str));
    let notes = node.cli(&line).await.stderr;
    Some((node, notes))
}

#[tokio::test]
async fn what_needs_no_decision_is_left_to_server_show() {
    let Some((node, notes)) = node_with_billing().await else {
        return;
    };
    let shown = node.cli(&["server", "show", "billing"]).await.ok();
    for caveat in ["their own process", "Its calls fail while"] {
        assert!(!notes.contains(caveat), "{notes}");
        assert!(shown.contains(caveat), "{shown}");
    }
    let status = node.cli(&["status"]).await.ok();
    assert!(
        !status.contains("ready for 0") && !status.contains("missing"),
        "{status}"
    );
    let denied = node.cli(&["access", "deny", "everyone", "billing"]).await.ok();
    assert!(denied.starts_with("added access rule "), "{denied}");
}

#[tokio::test]
async fn usual_spellings_work_and_a_misspelt_tool_gets_a_suggestion() {
    let Some((node, _)) = node_with_billing().await else {
        return;
    };
    assert_eq!(
        node.cli(&["version"]).await.ok(),
        node.cli(&["--version"]).await.ok()
    );
    assert!(node.cli(&["server", "ls"]).await.ok().contains("billing"));
    node.cli(&["server", "logs", "billing"]).await.ok();
    let warnings = node.cli(&["warning", "list", "--json"]).await.json();
    let overview = node.api.get("/api/v1/overview").await.ok();
    assert_eq!(warnings["items"], overview["warnings"]);
    let Some(time) = parts::time() else { return };
    node.add_server("time", &time).await;
    let printed = node.cli(&["tool", "call", "time", "get_curent_time"]).await;
    assert!(
        printed.stderr.contains("did you mean get_current_time?"),
        "{printed:?}"
    );
}

#[tokio::test]
async fn bash_completes_the_names_of_servers() {
    let Some((node, _)) = node_with_billing().await else {
        return;
    };
    let script = r#"troupe() { "$0" "$@"; }; eval "$(troupe completions bash)"
        COMP_WORDS=(troupe server show bi); COMP_CWORD=3
        read -r _ _ _ _ _ _ function _ < <(complete -p troupe)
        "$function" troupe bi show; echo "${COMPREPLY[*]}""#;
    let output = Command::new("bash")
        .args(["-c", script])
        .arg(binary::path())
        .env("TROUPE_DATA", node.data())
        .output()
        .unwrap();
    assert_eq!(String::from_utf8_lossy(&output.stdout), "billing\n", "{output:?}");
}
