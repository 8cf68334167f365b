//! A file renames a server with files while their node is down. Rights and files stay with the server.

use jiff::Timestamp;
use serde_json::json;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::cluster::servers::{first_answer, try_call};
use troupe_tests::{Api, ClusterOptions, Node, parts};

use super::keepers::Keeper;
use super::notebook::wait_copy;

const PEOPLE: &str = r#"
[users.ada]
[users.bob]
[rules.only-ada]
effect = "allow"
callers = ["user:ada"]
servers = ["memory"]
[limits.rate]
server = "memory"
calls = 10000
per = "day"
"#;

async fn apply(node: &Node, source: &str, text: &str, options: &[&str]) -> String {
    let file = node.scratch().join(format!("{source}.toml"));
    std::fs::write(&file, text).unwrap();
    let command = ["apply", file.to_str().unwrap(), "--prune"];
    node.cli(&[&command[..], options].concat()).await.ok()
}

async fn key_of(node: &Node, user: &str, servers: &[&str]) -> Api {
    let key = json!({ "name": user, "role": "user", "user": user, "scope": { "servers": servers } });
    let made = node.api.post("/api/v1/keys", &key).await.ok();
    node.api.with_key(made["key"].as_str())
}

async fn has_note(api: &Api, server: &str) -> bool {
    first_answer(api, server, "read_graph", &json!({}))
        .await
        .contains("note-1")
}

async fn is_refused(api: &Api, server: &str) -> bool {
    let answer = try_call(api, server, "read_graph", &json!({})).await;
    answer.is_err_and(|error| error.starts_with("403") || error.starts_with("404"))
}

#[tokio::test]
async fn a_renamed_server_keeps_its_files_and_rights_through_a_kill_and_a_revert() {
    let Some(_) = parts::sandbox() else {
        return;
    };
    let Some(packages) = parts::npm_packages() else {
        return;
    };
    let Some(line) = parts::memory_in_home() else {
        return;
    };
    let server = |name: &str| {
        let command = json!(line[0]);
        let args = json!(line[1..]);
        let packages = json!([packages, parts::node_js()]);
        format!(
            "[servers.{name}]\ncommand = {command}\nargs = {args}\nsandbox = {{ allow_read = {packages} }}\n"
        )
    };
    let homes = tempfile::tempdir().unwrap();
    let mut cluster = ClusterOptions::default().start_with_homes(3, homes.path()).await;
    apply(&cluster.nodes[0], "servers", &server("memory"), &[]).await;
    assert!(!has_note(&cluster.nodes[0].api, "memory").await);
    apply(&cluster.nodes[0], "people", PEOPLE, &[]).await;
    let holder = cluster.node_of("memory").await;
    let witness = (holder + 1) % 3;
    let ada = key_of(&cluster.nodes[witness], "ada", &["memory"]).await;
    let bob = key_of(&cluster.nodes[witness], "bob", &[]).await;
    Keeper::Memory.write(&ada, 1).await;
    // A copy from now on has the first note, and the second note causes such a copy.
    let written_at = Timestamp::now();
    Keeper::Memory.write(&ada, 2).await;
    wait_copy(&cluster.nodes[holder].api, "memory", written_at, SETTLED_WITHIN).await;

    cluster.kill(holder).await;
    cluster.wait_settled().await;
    let renamed = server("notes") + "[former.servers]\nnotes = 'memory'\n";
    let printed = apply(&cluster.nodes[witness], "servers", &renamed, &["--strict"]).await;
    assert!(
        printed.contains("> servers memory -> notes\n") && !printed.contains(" gain"),
        "{printed}"
    );
    assert!(has_note(&ada, "notes").await && is_refused(&bob, "notes").await);
    cluster.nodes[holder].start_again().await;
    cluster.wait_stable().await;
    assert!(has_note(&ada, "notes").await);
    let node = &cluster.nodes[witness];
    let people = PEOPLE.replace("memory", "notes");
    assert!(apply(node, "people", &people, &[]).await.contains("no changes"));

    apply(node, "servers", &(server("memory") + &renamed), &[]).await;
    assert!(!has_note(&node.api, "memory").await && is_refused(&ada, "memory").await);
    apply(node, "servers", &renamed, &[]).await;

    let printed = apply(node, "servers", &server("memory"), &["--strict"]).await;
    assert!(printed.contains("> servers notes -> memory\n"), "{printed}");
    assert!(has_note(&ada, "memory").await && is_refused(&bob, "memory").await);
    assert!(apply(node, "people", PEOPLE, &[]).await.contains("no changes"));
}
