//! Differences, errors, sources, secrets and the folder of the settings.

use serde_json::json;
use troupe_tests::{ClusterOptions, Node, eventually};

use super::{NEW_CLUSTER, PATIENCE, apply, assert_has, company, export};

async fn process(node: &Node) -> String {
    node.wait_online("crm").await;
    node.call_tool("crm", "work", json!({})).await["content"][0]["text"].to_string()
}

#[tokio::test]
async fn a_dry_run_shows_fields_and_access_and_only_changed_servers_restart() {
    let node = Node::start().await;
    let shown = apply(&node, &company(), &["--dry-run"]).await.ok();
    assert_has(
        &shown,
        &[
            "+ servers crm",
            "+ env.TZ: \"UTC\"",
            "user:ada gains at crm",
            "dry run: 5 to add",
        ],
    );
    assert_eq!(export(&node).await.trim(), NEW_CLUSTER);
    assert_has(&apply(&node, &company(), &[]).await.ok(), &["5 added"]);
    node.cli(&["access", "allow", "role:admin", "crm"]).await.ok();
    let audit = node.wait_audited("", "setup.apply").await.to_string();
    let first = process(&node).await;
    assert_has(
        &audit,
        &[
            "server.register",
            "user.create",
            "allow group:sales: crm, named sales-crm",
        ],
    );

    let moved = company().replace(
        "[users.ada]\ngroups = [\"sales\"]\n\n[users.bob]",
        "[users.ada]\n[users.bob]\ngroups = [\"sales\"]",
    );
    let as_saved_on_windows = format!("\u{feff}{}", moved.replace('\n', "\r\n"));
    let shown = apply(&node, &as_saved_on_windows, &[]).await.ok();
    assert_has(
        &shown,
        &[
            "~ users ada",
            "user:ada loses at crm",
            "user:bob gains at crm",
            "2 changed",
        ],
    );
    assert_eq!(process(&node).await, first);

    assert_has(
        &apply(&node, &moved.replace("UTC", "CET"), &[]).await.ok(),
        &["~ env.TZ: \"UTC\" -> \"CET\""],
    );
    eventually("another process", PATIENCE, async || {
        (process(&node).await != first).then_some(())
    })
    .await;
}

#[tokio::test]
async fn an_error_names_its_file_and_line_and_changes_nothing() {
    let node = Node::start().await;
    for (from, to, expected) in [
        (
            "command",
            "comand",
            ["company.toml:2: servers.crm.comand: unknown key", "`command`"],
        ),
        (
            "[groups.sales]",
            "[group.sales]",
            ["company.toml:6: group: unknown key", "`groups`"],
        ),
        (
            "[\"sales\"]",
            "\"sales\"",
            ["company.toml:9: users.ada.groups", "expected a sequence"],
        ),
        (
            "group:sales",
            "group:sale",
            [
                "company.toml:15: rules.sales-crm.callers",
                "closest known name is `sales`",
            ],
        ),
        (
            "[\"crm\"]",
            "[\"cmr\"]",
            [
                "company.toml:16: rules.sales-crm.servers",
                "closest known name is `crm`",
            ],
        ),
        ("\"allow\"", "allow", ["company.toml:14:", "T2022"]),
        (
            "effect =",
            "condition = \"1 +\"\neffect =",
            ["company.toml:13: rules.sales-crm", "condition"],
        ),
        (
            "[users.bob]",
            "[limits.few]\ncalls = 5",
            ["company.toml:11: limits.few", "`per`"],
        ),
    ] {
        assert_has(
            &apply(&node, &company().replace(from, to), &[]).await.failed(),
            &expected,
        );
    }
    assert_eq!(export(&node).await.trim(), NEW_CLUSTER);
}

#[tokio::test]
async fn prune_removes_only_the_objects_of_its_source() {
    let node = Node::start().await;
    node.cli(&["user", "add", "by-hand"]).await.ok();
    apply(&node, "[users.of-other]", &["--source", "other"])
        .await
        .ok();
    apply(&node, &company(), &[]).await.ok();
    assert_has(
        &apply(&node, "[users.of-other]\nrole = \"admin\"", &[])
            .await
            .failed(),
        &["belongs to the source other"],
    );
    assert_has(
        &apply(&node, "[users.bob]", &[]).await.ok(),
        &["--prune", "no changes"],
    );

    let id = node
        .cli(&["access", "deny", "group:sales", "troupe", "--json"])
        .await
        .json()["id"]
        .take();
    assert_has(
        &apply(&node, "[users.bob]", &["--prune"]).await.failed(),
        &["groups.sales", id.as_str().unwrap()],
    );
    node.cli(&["access", "remove", id.as_str().unwrap()]).await.ok();
    assert_has(
        &apply(&node, "[users.bob]", &["--prune"]).await.ok(),
        &["- servers crm", "4 removed"],
    );
    assert_eq!(
        export(&node)
            .await
            .split_whitespace()
            .filter(|word| !NEW_CLUSTER.split_whitespace().any(|other| other == *word))
            .collect::<Vec<_>>(),
        ["[users.bob]", "[users.by-hand]", "[users.of-other]"]
    );
    assert_eq!(
        node.api
            .get("/api/v1/setup/sources")
            .await
            .ok()
            .as_array()
            .unwrap()
            .len(),
        2
    );
}

#[tokio::test]
async fn a_server_waits_for_its_secret() {
    let node = Node::start().await;
    let text = company().replace("TZ = \"UTC\"", "TOKEN = \"${secret:crm-token}\"");
    assert_has(
        &apply(&node, &text, &[]).await.ok(),
        &["troupe secret set crm-token", "is disabled until"],
    );
    node.wait_status("crm", "disabled").await;
    node.api
        .put("/api/v1/secrets/crm-token", &json!({ "value": "hunter2" }))
        .await
        .ok();
    assert_has(&apply(&node, &text, &[]).await.ok(), &["- enabled: false"]);
    node.wait_online("crm").await;
    assert!(!export(&node).await.contains("hunter2"));
}

#[tokio::test]
async fn a_cluster_applies_its_folder_once_and_warns_of_a_faulty_file() {
    let folder = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| std::fs::write(folder.path().join(name), text).unwrap();
    write("company.toml", &company());
    write("more.toml", "[users.cleo]");
    let options =
        ClusterOptions::default().environment("TROUPE_NODE_SETUP_FOLDER", folder.path().to_str().unwrap());
    let cluster = options
        .environment("TROUPE_NODE_SETUP_PRUNE", "true")
        .start(2)
        .await;
    let node = &cluster.nodes[1];
    let has = async |text: &str, is_expected: bool| {
        eventually(text, PATIENCE, async || {
            (export(node).await.contains(text) == is_expected).then_some(())
        })
        .await;
    };
    has("users.cleo", true).await;
    let audit = node.wait_audited("action=user.create", "cleo").await;
    assert_eq!(audit["items"].as_array().unwrap().len(), 3);

    write("more.toml", "[users.dan]\ngroup = []");
    let warns = async || node.cli(&["status"]).await.stdout.contains("more.toml:2");
    eventually("a warning", PATIENCE, async || warns().await.then_some(())).await;
    has("users.cleo", true).await;
    write("more.toml", "[users.dan]");
    has("users.cleo", false).await;
    eventually("no warning", PATIENCE, async || (!warns().await).then_some(())).await;
}

#[tokio::test]
async fn apply_keeps_secrets_and_deactivations_and_prunes_nothing_for_an_empty_file() {
    let node = Node::start().await;
    let server = json!({ "name": "old", "url": "http://127.0.0.1:9/mcp", "headers": { "Key": "hidden" } });
    node.api.post("/api/v1/servers", &server).await.ok();
    let text = export(&node).await + "\n[users.ada]\n";
    apply(&node, &text, &[]).await.ok();
    node.cli(&["user", "deactivate", "ada"]).await.ok();
    assert_has(
        &apply(&node, "\u{feff}\r\n", &["--prune"]).await.failed(),
        &["company.toml is empty"],
    );

    let renamed = text.replace("[servers.old", "[servers.new");
    assert_has(
        &apply(&node, &renamed, &["--prune"]).await.ok(),
        &["pruned from the source company"],
    );
    assert_has(&node.cli(&["secret", "list"]).await.ok(), &["server/old/"]);
    assert_has(&export(&node).await, &["is_deactivated = true"]);
    assert_has(
        &apply(&node, &(renamed + "is_deactivated = false"), &[])
            .await
            .ok(),
        &["~ users ada"],
    );
}

#[tokio::test]
async fn names_of_tools_are_checked_against_running_servers() {
    let node = Node::start().await;
    apply(&node, &company(), &[]).await.ok();
    node.cli(&["access", "allow", "role:admin", "crm"]).await.ok();
    node.wait_tools("crm").await;
    let with = async |table: String| apply(&node, &(company() + &table), &["--dry-run"]).await;
    let rule = "[rules.slow]\neffect = 'deny'\ncallers = ['everyone']\nservers = ['crm']\ntools = ['hury']";
    assert_has(
        &with(rule.to_owned()).await.ok(),
        &["company.toml:21: rules.slow.tools", "`hurry`"],
    );
    for (tool, failure) in [
        ("crm__hurry", "may call it"),
        ("hury", "`hurry`"),
        ("hu*", "not a pattern"),
    ] {
        let table = format!(
            "[expectations.e]\ncaller = 'user:ada'\nserver = 'crm'\nallowed = false\ntool = '{tool}'"
        );
        let printed = with(table).await;
        assert_eq!(printed.code, Some(1));
        assert_has(&(printed.stdout + &printed.stderr), &[failure]);
    }
}
