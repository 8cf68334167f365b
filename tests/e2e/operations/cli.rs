//! The command line: every command prints JSON when asked to, says what went wrong, and ends with the right code.

use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::time::Duration;

use serde_json::Value;
use troupe_tests::{Node, NodeOptions, binary, eventually, node, parts};

#[tokio::test]
async fn every_command_prints_json_when_asked_to() {
    let Some(time) = parts::time() else { return };
    let node = Node::start().await;
    let add: Vec<&str> = ["server", "add", "time", "--json", "--"]
        .into_iter()
        .chain(time.iter().map(String::as_str))
        .collect();
    let added = node.cli(&add).await.json();
    assert!(added.to_string().contains("\"time\""), "{added:#}");
    node.wait_online("time").await;
    let commands: &[&[&str]] = &[
        &["status"],
        &["server", "list"],
        &["server", "show", "time"],
        &["server", "test", "time"],
        &["tool", "list"],
        &["tool", "list", "--server", "time"],
        &["tool", "find", "current time"],
        &[
            "tool",
            "call",
            "time",
            "get_current_time",
            "{\"timezone\":\"Asia/Tokyo\"}",
        ],
        &["ask", "what time is it in Tokyo?"],
        &["actor", "list"],
        &["actor", "tree"],
        &["actor", "show", "node/registry"],
        &["key", "list"],
        &["key", "login-link"],
        &["secret", "list"],
        &["audit"],
        &["model", "list"],
        &["doctor"],
        &["log"],
        &["completions", "bash"],
        &["server", "disable", "time"],
        &["server", "enable", "time"],
        &["server", "remove", "time"],
    ];
    for command in commands {
        let printed = node.cli(&[command, &["--json"][..]].concat()).await;
        let _: Value = printed.json();
    }
}

#[tokio::test]
async fn the_status_begins_with_what_needs_attention() {
    let node = Node::start().await;
    node.cli(&["server", "add", "broken", "--", "no-such-program"])
        .await;
    eventually(
        "the warning before the rest",
        Duration::from_secs(30),
        async || {
            let status = node.cli(&["status"]).await.ok();
            let (first, _) = status.split_once("\nnode ")?;
            let is_shown = first.contains("broken is offline") && !first.contains("nothing needs attention");
            is_shown.then_some(())
        },
    )
    .await;
}

#[tokio::test]
async fn the_list_of_models_is_that_of_the_running_node() {
    let models = tempfile::tempdir().unwrap();
    let file = models.path().join("silero-vad/silero_vad_16k_sequence.onnx");
    std::fs::create_dir(file.parent().unwrap()).unwrap();
    std::fs::write(file, b"").unwrap();
    let folder = models.path().display().to_string();
    // Only the node has this folder in TROUPE_MODELS.
    let options = NodeOptions::default().models(models.path().to_owned());
    let mut node = options.start().await;
    let listed = node.cli(&["model", "list", "--json"]).await.json();
    assert_eq!(listed["folder"], folder.as_str());
    let mut of_list = listed["models"].as_array().unwrap().iter();
    let silero = of_list.find(|model| model["name"] == "silero-vad").unwrap();
    assert_eq!(silero["is_present"], true, "{silero:#}");

    node.stop(Duration::from_secs(60)).await;
    let listed = node.cli(&["model", "list", "--json"]).await.json();
    assert_ne!(listed["folder"], folder.as_str(), "no node runs");
}

#[tokio::test]
async fn an_answer_for_people_has_the_answer_and_its_route() {
    let Some(time) = parts::time() else { return };
    let node = Node::start().await;
    node.add_server("time", &time).await;
    let said = node.cli(&["ask", "what time is it in Tokyo?"]).await.ok();
    assert!(said.contains("Tokyo"), "{said}");
    assert!(
        said.contains("time") && said.contains("get_current_time"),
        "the route: {said}"
    );
    let list = node.cli(&["server", "list"]).await.ok();
    assert!(list.contains("time") && list.contains("online"), "{list}");
}

#[tokio::test]
async fn another_node_is_reached_by_its_address_and_a_key() {
    let node = Node::start().await;
    let made = node
        .cli(&["key", "add", "ci", "--role", "operator", "--json"])
        .await
        .json();
    let key = made["key"].as_str().unwrap();
    let elsewhere = tempfile::tempdir().unwrap();
    let url = node.url("");
    let status = troupe_tests::cli::run(
        elsewhere.path(),
        &["status", "--node", &url, "--key", key, "--json"],
    )
    .await;
    assert_eq!(status.json()["ready"], true);
    let list = troupe_tests::cli::run(
        elsewhere.path(),
        &["secret", "list", "--node", &url, "--key", key],
    )
    .await;
    assert!(
        list.failed().contains("T4002"),
        "an operator's key lists no secrets"
    );
}

#[tokio::test]
async fn errors_name_the_mistake() {
    let node = Node::start().await;
    for (arguments, expected) in [
        (&["server", "show", "nobody"][..], "T2003"),
        (&["server", "enable", "trouppe"], "Did you mean troupe?"),
        (&["server", "add", "No Slug", "--", "true"], "T2001"),
        (&["tool", "call", "troupe", "no_such_tool", "{}"], "no_such_tool"),
        (&["key", "add", "x", "--role", "king"], "king"),
        (
            &["key", "revoke", "nobody"],
            "T4004: no key has the name or ID \"nobody\"; see `troupe key list`",
        ),
        (
            &["secret", "remove", "nope"],
            "T4006: secret \"nope\" does not exist; see `troupe secret list`",
        ),
        (
            &[
                "server",
                "add",
                "both",
                "--url",
                "http://127.0.0.1:1/",
                "--",
                "true",
            ],
            "--url",
        ),
        (&["frobnicate"], "frobnicate"),
    ] {
        let said = node.cli(arguments).await.failed();
        assert!(said.contains(expected), "{arguments:?}: {said}");
        assert!(
            !said.contains("panicked") && !said.contains("RUST_BACKTRACE"),
            "{arguments:?}: {said}"
        );
    }
    node.cli(&["server", "add", "ends", "--", "false"]).await.failed();
    let enabled = node.cli(&["server", "enable", "ends"]).await;
    assert_eq!(enabled.code, Some(1), "{enabled:?}");
    let nobody_there = tempfile::tempdir().unwrap();
    let said = troupe_tests::cli::run(nobody_there.path(), &["status"])
        .await
        .failed();
    assert!(said.contains("troupe up"), "it says how to start a node: {said}");
}

#[tokio::test]
async fn a_key_is_revoked_by_its_name_or_its_id() {
    let node = Node::start().await;
    let mut keys = Vec::new();
    for name in ["O'Reilly", "Müller & Söhne"] {
        let made = node.cli(&["key", "add", name, "--json"]).await.json();
        keys.push(node.api.with_key(made["key"].as_str()));
    }
    let listed = node.cli(&["key", "list", "--json"]).await.json();
    let is_second = |key: &&Value| key["name"] == "Müller & Söhne";
    let second = listed["items"]
        .as_array()
        .unwrap()
        .iter()
        .find(is_second)
        .unwrap();
    for (key, which) in keys.iter().zip(["O'Reilly", second["id"].as_str().unwrap()]) {
        key.get("/api/v1/me").await.ok();
        node.cli(&["key", "revoke", which]).await.ok();
        key.get("/api/v1/me").await.problem(401, "T4001");
    }
    let unknown = node.cli(&["key", "revoke", "nobody"]).await.failed();
    assert!(unknown.contains("T4004"), "{unknown}");
    // The new secret is in the file from which commands read the key.
    let rotated = node.cli(&["key", "rotate", "admin", "--overlap", "0"]).await;
    assert!(rotated.ok().starts_with("trp_"));
    node.cli(&["key", "list"]).await.ok();
}

/// Stands in for systemd: runs the command of the unit.
const SYSTEMCTL: &str = r#"#!/bin/sh
state=$(dirname "$0")
unit=$XDG_CONFIG_HOME/systemd/user/troupe.service
case "$*" in
*restart*)
    sh -c "exec $(sed -n 's/^ExecStart=//p' "$unit")" >/dev/null 2>"$state/log" &
    echo $! >"$state/pid" ;;
*is-active*) [ -e "$state/pid" ] ;;
*disable*) kill "$(cat "$state/pid")"; rm "$state/pid" ;;
*"show troupe.service"*) [ "$1" = --user ] && printf 'LoadState=loaded\nActiveState=active\nUnitFileState=enabled\n' ;;
esac
"#;

/// Stops the process of a service that a failed test has left.
struct StopAtEnd(PathBuf);

impl Drop for StopAtEnd {
    fn drop(&mut self) {
        if let Ok(pid) = std::fs::read_to_string(&self.0) {
            let _ = std::process::Command::new("kill").arg(pid.trim()).status();
        }
    }
}

#[tokio::test]
async fn a_service_runs_the_node_until_it_is_uninstalled() {
    let home = tempfile::tempdir().unwrap();
    let [programs, config, data] = ["programs", "config", "da ta"].map(|name| home.path().join(name));
    for folder in [&programs, &config] {
        std::fs::create_dir(folder).unwrap();
    }
    let systemctl = programs.join("systemctl");
    std::fs::write(&systemctl, SYSTEMCTL).unwrap();
    std::fs::set_permissions(&systemctl, std::fs::Permissions::from_mode(0o755)).unwrap();
    let settings = home.path().join("cluster.toml");
    std::fs::write(
        &settings,
        format!("[edge]\nlisten = \"{}\"\n", node::free_address()),
    )
    .unwrap();
    let path = format!("{}:{}", programs.display(), std::env::var("PATH").unwrap());
    let service = async |arguments: &[&str]| {
        let mut command = tokio::process::Command::new(binary::path());
        command
            .arg("service")
            .args(arguments)
            .arg("--json")
            .arg("--data")
            .arg(&data);
        command
            .env("PATH", &path)
            .env("HOME", home.path())
            .env("XDG_CONFIG_HOME", &config);
        let printed = command.output().await.unwrap();
        assert!(printed.status.success(), "{printed:?}");
        serde_json::from_slice::<Value>(&printed.stdout).unwrap()
    };
    let _guard = StopAtEnd(programs.join("pid"));
    let installed = service(&["install", "--config", settings.to_str().unwrap()]).await;
    let status = troupe_tests::cli::run(&data, &["status", "--json"]).await.json();
    assert_eq!(status["ready"], true, "{installed}");
    assert_eq!(service(&["status"]).await[0]["enabled"], true);
    service(&["uninstall"]).await;
    assert!(!config.join("systemd/user/troupe.service").exists());
    eventually("the node stops", Duration::from_secs(60), async || {
        (!data.join("node.json").exists()).then_some(())
    })
    .await;
    assert!(data.join("admin.key").exists(), "the data stays");
}
