//! What commands set and advise, so that a client gets the list and can use it.

use tokio::process::Command;
use troupe_tests::{Node, binary};

use super::Hesitant;

/// Returns the command's notes.
async fn add_codex(node: &Node) -> String {
    let mut command = Command::new(binary::path());
    command
        .args(["client", "add", "codex", "--data"])
        .arg(node.data());
    command.env_clear().env("HOME", node.scratch());
    let printed = command.output().await.unwrap();
    assert!(printed.status.success(), "{printed:?}");
    String::from_utf8(printed.stderr).unwrap()
}

#[tokio::test]
async fn codex_gets_a_longer_wait_unless_its_user_has_chosen_one() {
    const SETTING: &str = "mcp_optional_startup_grace_ms";
    let node = Node::start().await;
    let file = node.scratch().join(".codex/config.toml");
    let read = || std::fs::read_to_string(&file).unwrap();
    let wait_ms = || toml::from_str::<toml::Table>(&read()).unwrap()[SETTING].as_integer();
    assert!(add_codex(&node).await.contains(SETTING));
    assert_eq!(wait_ms(), Some(10_000));
    assert!(!read().contains("required"), "{}", read());

    let entry = read().replace(&format!("{SETTING} = 10000"), "");
    std::fs::write(&file, &entry).unwrap();
    assert!(add_codex(&node).await.contains(SETTING));
    assert_eq!(wait_ms(), Some(10_000), "an existing entry gets the wait, too");

    std::fs::write(&file, format!("{SETTING} = 0\n{entry}")).unwrap();
    assert!(!add_codex(&node).await.contains(SETTING));
    assert_eq!(wait_ms(), Some(0));
}

#[tokio::test]
async fn only_very_many_tools_bring_the_hint_of_a_short_list() {
    const HINT: &str = "--tools-shown search";
    let node = Node::start().await;
    let server = Hesitant::new();
    let command = server.command(&[]);
    for (name, count, has_hint) in [("small", 5, false), ("large", 120, true)] {
        let tools: Vec<String> = (0..count).map(|number| format!("tool{number}")).collect();
        let mut add = vec!["server", "add", name, "--"];
        add.extend(command.iter().chain(&tools).map(String::as_str));
        let printed = node.cli(&add).await;
        assert_eq!(printed.stderr.contains(HINT), has_hint, "{printed:?}");
        assert_eq!(add_codex(&node).await.contains(HINT), has_hint);
    }
}
