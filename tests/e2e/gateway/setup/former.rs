//! Renames, moves between sources, and restores after a removal.

use serde_json::json;
use troupe_tests::Node;
use troupe_tests::api::Api;
use troupe_tests::cluster::servers::first_answer;
use troupe_tests::issue_tracker::IssueTracker;

use super::{apply, assert_has, company, export};

async fn key_of_ada(node: &Node) -> Api {
    let key = json!({ "name": "laptop", "role": "user", "user": "ada" });
    let made = node.api.post("/api/v1/keys", &key).await.ok();
    node.api.with_key(made["key"].as_str())
}

#[tokio::test]
async fn a_pruned_user_returns_on_request_and_without_keys() {
    let tracker = IssueTracker::start().await;
    let node = Node::start().await;
    let without = format!(
        "[servers.tracker]\nurl = '{}'\nheaders = {{ Authorization = 'Bearer ${{secret:mine/token}}' }}\n",
        tracker.url
    );
    let with = format!("{without}[users.ada]\n");
    apply(&node, &with, &[]).await.ok();
    let ada = key_of_ada(&node).await;
    let values = json!({ "values": { "token": tracker.create_token("ada") } });
    ada.put("/api/v1/accounts/tracker", &values).await.ok();
    let chat = ada.post("/api/v1/conversations", &json!({})).await.ok();
    let chat = format!("/api/v1/conversations/{}", chat["id"].as_str().unwrap());

    let pruned = apply(&node, &without, &["--prune"]).await.ok();
    assert_has(
        &pruned,
        &["risk (destroys): users ada", "1 key, 1 personal account", "chats"],
    );
    let offered = apply(&node, &with, &["--dry-run"]).await.ok();
    assert_has(&offered, &["--restore ada", "keys never return"]);
    let misspelt = apply(&node, &with, &["--restore", "adda"]).await.failed();
    assert_has(&misspelt, &["nothing to restore for adda"]);
    assert_has(
        &apply(&node, &with, &["--restore", "ada"]).await.ok(),
        &["+ restored"],
    );

    assert_eq!(ada.get(&chat).await.status, 401);
    let ada = key_of_ada(&node).await;
    ada.get(&chat).await.ok();
    let issues = first_answer(&ada, "tracker", "list_my_issues", &json!({})).await;
    assert_has(&issues, &["assigned to ada"]);
}

#[tokio::test]
async fn objects_move_to_another_source() {
    let node = Node::start().await;
    apply(&node, "[users.ada]\n[users.bob]", &["--source", "old"])
        .await
        .ok();
    let ada = key_of_ada(&node).await;
    let changed = "[users.ada]\nkind = 'program'\n";
    assert_has(
        &apply(&node, changed, &[]).await.failed(),
        &["sources = [\"old\"]"],
    );
    let moving = format!("{changed}[former]\nsources = ['old']");
    assert_has(
        &apply(&node, &moving, &[]).await.ok(),
        &["move to the source company: users ada"],
    );
    let pruned = apply(&node, "# empty", &["--source", "old", "--prune"])
        .await
        .ok();
    assert_has(&pruned, &["- users bob", "1 removed"]);
    ada.get("/api/v1/conversations").await.ok();
}

#[tokio::test]
async fn a_prune_removes_nothing_of_other_files_with_the_same_name() {
    let node = Node::start().await;
    let sales = "[catalogs.builtin]\nbuiltin = true\n[users.ada]\n";
    let support = "[catalogs.builtin]\nbuiltin = true\n[users.bob]\n";
    apply(&node, sales, &["--prune"]).await.ok();
    let ada = key_of_ada(&node).await;
    let assert_refused = async |text: &str, options: &[&str]| {
        let refused = apply(&node, text, options).await.failed();
        assert_has(&refused, &["share no object", "users ada", "--source"]);
        ada.get("/api/v1/me").await.ok();
    };
    assert_refused(support, &["--prune"]).await;
    assert_refused(support, &["--prune", "--dry-run"]).await;
    assert_refused("[assistant]", &["--prune"]).await;

    // An apply without --prune does not make the two files one.
    apply(&node, support, &[]).await.ok();
    assert_refused(support, &["--prune"]).await;
    assert_refused("# empty", &["--prune"]).await;

    // The two ways that the refusal names.
    let moved = "[users.bob]\n[former]\nsources = ['company']";
    apply(&node, moved, &["--prune", "--source", "support"])
        .await
        .ok();
    let replacing = "[users.eve]\n[former]\nsources = ['company']";
    assert_has(
        &apply(&node, replacing, &["--prune"]).await.ok(),
        &["- users ada"],
    );
    node.api.get("/api/v1/users/bob").await.ok();
}

#[tokio::test]
async fn renames_change_no_rights_and_a_revert_undoes_them() {
    let node = Node::start().await;
    let text = company() + "[limits.few]\nuser = 'ada'\ncalls = 5\nper = 'day'\n";
    apply(&node, &text, &[]).await.ok();
    node.cli(&["access", "deny", "user:ada", "troupe"]).await.ok();
    let ada = key_of_ada(&node).await;
    let before = export(&node).await;
    let renamed = text
        .replace("[users.ada]", "[users.eve]")
        .replace("'ada'", "'eve'")
        .replace("sales", "trade")
        .replace("limits.few", "limits.some")
        + "[former]\nusers.eve = 'ada'\ngroups.trade = 'sales'\nrules.trade-crm = 'sales-crm'\nlimits.some = 'few'\n";
    let printed = apply(&node, &renamed, &["--strict", "--prune"]).await.ok();
    assert_has(&printed, &["> users ada -> eve", "0 added, 4 changed, 0 removed"]);
    assert!(!export(&node).await.contains("user:ada"));
    assert_has(&apply(&node, &renamed, &["--prune"]).await.ok(), &["no changes"]);
    apply(&node, &text, &["--strict", "--prune"]).await.ok();
    assert_eq!(export(&node).await, before);
    ada.get("/api/v1/conversations").await.ok();

    node.cli(&["access", "deny", "user:bob", "cr*"]).await.ok();
    let other = text
        .replace("servers.crm", "servers.deals")
        .replace("\"crm\"", "\"deals\"");
    let advice = apply(&node, &other, &["--dry-run"]).await.ok();
    assert_has(&advice, &["\"deals\" = \"crm\"", "[former.servers]"]);
    let escaping = apply(&node, &(other + "[former.servers]\ndeals = 'crm'"), &[]).await;
    assert_has(&escaping.failed(), &["matches only one of the two names"]);
}

#[tokio::test]
async fn a_command_renames_a_server_that_no_file_has() {
    let node = Node::start().await;
    apply(&node, &company(), &[]).await.ok();
    let run = async |line: &str| node.cli(&line.split(' ').collect::<Vec<_>>()).await;
    let program = concat!(env!("CARGO_MANIFEST_DIR"), "/servers/serial.py");
    node.cli(&[
        "server",
        "add",
        "desk",
        "--env",
        "TZ=Asia/Tokyo",
        "--call-timeout",
        "5m",
        "--",
        "python3",
        program,
    ])
    .await
    .ok();
    run("access deny user:ada desk --name out --until 2h").await.ok();
    for (line, reason) in [
        ("rename crm sales", "rename it there"),
        ("rename desk crm", "exists"),
        ("rename none other", "does not exist"),
        ("set desk --call-timeout 30", "needs a unit"),
    ] {
        assert_has(&run(&format!("server {line}")).await.stderr, &[reason]);
    }
    assert_has(
        &run("server rename desk help").await.ok(),
        &["renamed desk to help", "rules out", "call list --server desk"],
    );
    let under_old_name = run("tool list --server desk").await;
    assert_has(&under_old_name.stderr, &["warning", "desk"]);
    let indexed = node.api.get("/api/v1/tools?server=help").await.ok();
    assert!(
        indexed["total"].as_u64() > Some(0),
        "the next question finds the tools: {indexed}"
    );
    node.wait_online("help").await;
    let exported = export(&node).await;
    assert_has(
        &exported,
        &[
            "[servers.help]",
            "call_timeout_ms = 300000",
            r#"servers = ["help"]"#,
        ],
    );
    assert!(!exported.contains("desk"), "{exported}");
    assert!(!node.api.get("/api/v1/setup/sources").await.text.contains("help"));
}

#[tokio::test]
async fn the_command_and_apply_say_what_a_rename_leaves_and_changes() {
    let node = Node::start().await;
    let program = concat!(env!("CARGO_MANIFEST_DIR"), "/servers/serial.py");
    node.cli(&["server", "add", "desk", "--", "python3", program])
        .await
        .ok();
    node.cli(&["user", "add", "ada"]).await.ok();
    let added = node.cli(&["access", "deny", "user:ada", "desk"]).await.ok();
    let (_, rest) = added.split_once("added access rule ").unwrap();
    let rule_id = rest.lines().next().unwrap();

    let by_command = node.cli(&["server", "rename", "desk", "help"]).await.ok();
    let file = format!(
        "[servers.support]\ncommand = 'python3'\nargs = ['{program}']\n[former.servers]\nsupport = 'help'\n"
    );
    let by_dry_run = apply(&node, &file, &["--dry-run"]).await.ok();
    let by_apply = apply(&node, &file, &[]).await.ok();
    for (printed, old) in [(by_command, "desk"), (by_dry_run, "help"), (by_apply, "help")] {
        for note in [
            format!("connected to {old} alone"),
            "warnings about its calls end until they fail again".to_owned(),
            format!("call list --server {old}"),
            format!(": rules {rule_id};"),
        ] {
            assert_eq!(printed.matches(&note).count(), 1, "{note}: {printed}");
        }
    }
    assert_has(&node.cli(&["access", "list"]).await.ok(), &[rule_id, "support"]);
    let repeated = apply(&node, &file, &[]).await.ok();
    assert!(!repeated.contains("call list --server"), "{repeated}");
}
