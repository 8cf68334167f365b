//! What a change says before it is made.

use std::time::Duration;

use serde_json::{Value, json};
use troupe_tests::cli::at_terminal;
use troupe_tests::{Api, Cluster, Node, eventually};

use super::{add_shop, add_user, assert_has, printed};

async fn preview(api: &Api, method: &str, path: &str, body: Value) -> Value {
    let planned = json!({ "method": method, "path": format!("/api/v1/{path}"), "body": body });
    api.post("/api/v1/previews", &planned).await.ok()
}

async fn add_dependents(node: &Node) {
    add_shop(node).await;
    add_user(node, "ada", "user").await;
    for line in [
        "access allow user:ada shop",
        "access deny user:ada shop --tool write --name no-writes",
        "virtual add desk --server shop",
        "limit set rate --calls 9/minute --server shop",
    ] {
        printed(node, line).await;
    }
    let key = json!({ "name": "kiosk", "role": "user", "user": "ada", "scope": { "servers": ["shop"] } });
    node.api.post("/api/v1/keys", &key).await.ok();
}

const DEPENDENTS: [&str; 4] = [
    "the rule no-writes",
    "the key kiosk is restricted to shop",
    "the virtual server desk offers parts of shop",
    "the limit rate names shop",
];

#[tokio::test]
async fn a_removal_names_what_depends_on_the_server_and_lists_mark_it_afterwards() {
    let node = Node::start().await;
    add_dependents(&node).await;
    for line in ["server remove shop --dry-run", "server disable shop --dry-run"] {
        let planned = printed(&node, line).await;
        assert_has(&planned, &DEPENDENTS);
        assert_has(&planned, &["user:ada", "at shop"]);
    }
    assert_eq!(
        node.api.get("/api/v1/servers/shop").await.ok()["operation"]["enabled"],
        true
    );

    // A setup file gets the same.
    let file = node.scratch().join("shop.toml");
    let disabled = format!(
        "[servers.shop]\ncommand = 'python3'\nargs = ['{}']\nenabled = false",
        super::REACHING
    );
    std::fs::write(&file, disabled).unwrap();
    assert_has(
        &printed(&node, &format!("apply {} --dry-run", file.display())).await,
        &DEPENDENTS,
    );

    // Without a terminal, the command says it and goes on.
    let removed = printed(&node, "server remove shop").await;
    assert_has(&removed, &DEPENDENTS);
    assert_has(&removed, &[r#""allow user:ada: shop" is removed with shop"#]);
    assert_eq!(
        node.api.get("/api/v1/virtual").await.ok()["items"][0]["tools_count"],
        0
    );
    for (list, object) in [
        ("access", "no-writes"),
        ("key", "kiosk"),
        ("virtual", "desk"),
        ("limit", "rate"),
    ] {
        let mark = format!("{object} names shop, which does not exist");
        assert_has(&printed(&node, &format!("{list} list")).await, &[&mark]);
    }
    let added = printed(&node, &format!("server add shop -- python3 {}", super::REACHING)).await;
    assert_has(
        &added,
        &["the virtual server desk offers parts of shop, so its callers can use them"],
    );
}

#[tokio::test]
async fn a_dry_run_names_lost_rights_and_files_and_fails_where_the_change_would() {
    let node = Node::start().await;
    add_dependents(&node).await;
    add_user(&node, "olga", "operator").await;
    for line in [
        "group add owners --owns shop",
        "group join owners ada",
        "group add auditors --audits",
    ] {
        printed(&node, line).await;
    }
    for (line, said) in [
        ("group leave owners ada", "user:ada loses the ownership of shop"),
        ("group remove owners", "user:ada loses the ownership of shop"),
        (
            "group join auditors olga",
            "user:olga gains the rights of an auditor",
        ),
        ("user role olga user", "user:olga loses the role operator"),
        (
            "server remove shop",
            "the files of its people, are deleted after seven days",
        ),
        ("server remove shop", "the part of shop in virtual/desk"),
        (
            "server set shop --sharing shared",
            "all people then share one process",
        ),
        ("key revoke kiosk", "nothing is changed"),
    ] {
        assert_has(&printed(&node, &format!("{line} --dry-run")).await, &[said]);
    }
    assert_has(&printed(&node, "key list").await, &["kiosk"]);
    for line in [
        "server set shop --replicas 3",
        "server remove nothing",
        "user remove nothing",
    ] {
        let words = Vec::from_iter(line.split(' ').chain(["--dry-run"]));
        assert_eq!(node.cli(&words).await.code, Some(1), "{line}");
    }
}

#[tokio::test]
async fn a_harmless_change_asks_nothing_and_a_harmful_one_says_why() {
    let node = Node::start().await;
    add_dependents(&node).await;
    let anna = add_user(&node, "anna", "admin").await;
    node.api
        .put("/api/v1/secrets/token", &json!({ "value": "t" }))
        .await
        .ok();
    printed(&node, "server set shop --env TOKEN=${secret:token}").await;
    let mistyped =
        json!({ "effect": "ask", "callers": ["everyone"], "servers": ["shop"], "tools": ["wirte"] });
    let allowing = json!({ "effect": "allow", "callers": ["everyone"], "servers": ["shop"] });
    let namesake = json!({ "items": [{ "server": "shop", "name": "*" }] });
    for (method, path, body, asks, said) in [
        (
            "PATCH",
            "servers/shop",
            json!({ "description": "Sells" }),
            false,
            "[]",
        ),
        (
            "POST",
            "groups",
            json!({ "name": "team", "join": ["ada"] }),
            false,
            "[]",
        ),
        ("POST", "access/rules", allowing, false, ""),
        ("POST", "access/rules", mistyped, false, "wirte"),
        (
            "PATCH",
            "users/anna",
            json!({ "is_deactivated": true }),
            true,
            "you lock yourself out",
        ),
        (
            "PATCH",
            "users/anna",
            json!({ "role": "user" }),
            true,
            "you lose the role admin",
        ),
        ("DELETE", "users/ada", Value::Null, true, "these keys are revoked"),
        (
            "POST",
            "groups",
            json!({ "name": "team", "join": ["ada"], "only_servers": [] }),
            true,
            "user:ada",
        ),
        (
            "DELETE",
            "secrets/token",
            Value::Null,
            true,
            "the server shop needs token",
        ),
        (
            "PUT",
            "virtual/shop",
            namesake,
            true,
            "a server is named shop too",
        ),
    ] {
        let found = preview(&anna, method, path, body).await;
        assert_eq!(found["needs_confirmation"], asks, "{method} {path}: {found}");
        assert_has(&found["items"].to_string(), &[said]);
    }
}

#[tokio::test]
async fn each_role_learns_only_what_it_may_read() {
    let node = Node::start().await;
    add_dependents(&node).await;
    let olga = add_user(&node, "olga", "user").await;
    let disabling = async || {
        preview(&olga, "PATCH", "servers/shop", json!({ "enabled": false }))
            .await
            .to_string()
    };
    assert_has(&disabling().await, &[r#""items":[]"#]);
    printed(&node, "group add owners --owns shop").await;
    printed(&node, "group join owners olga").await;
    let of_owner = disabling().await;
    assert_has(&of_owner, &[DEPENDENTS[0], "user:ada"]);
    assert!(
        DEPENDENTS[1..].iter().all(|text| !of_owner.contains(text)),
        "{of_owner}"
    );
    for path in ["servers/shop", "users/ada", "virtual/desk"] {
        assert_eq!(
            preview(&olga, "DELETE", path, Value::Null).await["items"],
            json!([])
        );
    }
}

#[tokio::test]
async fn running_calls_are_named_and_a_node_that_is_down_delays_no_withdrawal() {
    let mut cluster = Cluster::start(3).await;
    let node = &cluster.nodes[0];
    node.add_server_with(
        "shop",
        &["--on", "node-1"],
        &["python3", super::REACHING].map(str::to_owned),
    )
    .await;
    // The call ends when the pipe gets a writer.
    let pipe = node.scratch().join("pipe");
    assert!(
        std::process::Command::new("mkfifo")
            .arg(&pipe)
            .status()
            .unwrap()
            .success()
    );
    let arguments = json!({ "arguments": { "target": pipe } });
    let calling = node.api.post("/api/v1/servers/shop/tools/read/call", &arguments);
    let previewing = async {
        eventually("the call is named", Duration::from_secs(20), async || {
            let found = preview(&node.api, "DELETE", "servers/shop", Value::Null).await;
            found
                .to_string()
                .contains("calls are running: read of shop")
                .then_some(())
        })
        .await;
        tokio::fs::write(&pipe, "done").await.unwrap();
    };
    tokio::join!(calling, previewing).0.ok();

    cluster.kill(2).await;
    let found = preview(&cluster.nodes[0].api, "DELETE", "servers/shop", Value::Null).await;
    assert_has(
        &found.to_string(),
        &["it is not known which calls run on", "node-2"],
    );
}

#[tokio::test]
async fn a_setup_file_asks_at_a_terminal_unless_it_is_harmless() {
    let node = Node::start().await;
    add_dependents(&node).await;
    let file = node.scratch().join("shop.toml");
    let apply = async |text: &str, answer: &str, options: &[&str]| {
        std::fs::write(&file, text).unwrap();
        let arguments = [&["apply", file.to_str().unwrap()], options].concat();
        at_terminal(&node.data(), &[answer], &arguments).await
    };
    let (is_applied, screen) = apply("[users.bob]\nrole = 'user'", "n", &[]).await;
    assert!(is_applied && !screen.contains("[y/N]"), "{screen}");

    for (answer, options, is_expected) in [("n", &[][..], false), ("y", &[], true), ("n", &["--yes"], true)] {
        printed(&node, "server enable shop").await;
        let disabled = format!(
            "[servers.shop]\ncommand = 'python3'\nargs = ['{}']\nenabled = false",
            super::REACHING
        );
        let (is_applied, screen) = apply(&disabled, answer, options).await;
        let shop = node.api.get("/api/v1/servers/shop").await.ok();
        assert_eq!(is_applied, is_expected, "{screen}");
        assert_eq!(shop["operation"]["enabled"], !is_expected);
        if options.is_empty() {
            assert_has(screen.split_once("[y/N]").expect(&screen).0, &DEPENDENTS);
        }
    }
}
