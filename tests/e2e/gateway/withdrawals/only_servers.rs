//! "Only these servers", and the answer to "who may use this server?".

use serde_json::{Value, json};
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::{Api, Node, NodeOptions, eventually};

use super::{add_key, run};
use crate::grants::{echo, shop};

/// Which of these addresses answer a call.
async fn reached(api: &Api, addresses: &[&'static str]) -> Vec<&'static str> {
    let mut reached = Vec::new();
    for address in addresses {
        let answer = echo(api, &format!("/mcp/{address}")).await;
        if answer.status == 200 && answer.json()["result"]["content"][0]["text"] == "hello" {
            reached.push(*address);
        }
    }
    reached
}

async fn lists(node: &Node) -> Vec<Value> {
    let rules = node.api.get("/api/v1/access/rules").await.ok();
    let rules = rules["items"].as_array().unwrap().iter();
    rules
        .filter_map(|rule| rule.get("except_servers").cloned())
        .collect()
}

async fn apply(node: &Node, setup: &str, options: &[&str]) -> String {
    let file = node.scratch().join("setup.toml");
    std::fs::write(&file, setup).unwrap();
    let printed = node
        .cli(&[&["apply", file.to_str().unwrap()], options].concat())
        .await;
    printed.stdout + &printed.stderr
}

/// Leaves Ada an empty list, because her only virtual server is removed.
async fn assert_virtual_server_has_the_rules_of_its_tools(node: &Node) {
    run(node, "virtual add office --server shop").await;
    run(node, "access only ada office").await;
    let printed = run(node, "access deny ada shop --tool echo").await;
    assert!(
        printed.contains("user:ada loses at virtual/office: echo"),
        "{printed}"
    );
    let who = run(node, "access who shop").await;
    assert!(who.contains("all tools except echo"), "{who}");
    let rules = node.api.get("/api/v1/access/rules?search=echo").await.ok();
    run(
        node,
        &format!("access remove {}", rules["items"][0]["id"].as_str().unwrap()),
    )
    .await;
    node.api.delete("/api/v1/virtual/office").await.ok();
    assert_eq!(lists(node).await, [json!([])]);
}

async fn assert_rules_warn_with_and_without_a_preview(node: &Node) {
    let printed = run(node, "access allow client:localhost shop --dry-run").await;
    assert!(printed.contains("can never match"), "{printed}");
    let never_matching = json!({ "effect": "allow", "callers": ["client:localhost"], "servers": ["shop"] });
    // The first rule has closed the shop, and a list grants nothing to a role.
    let closed =
        json!({ "effect": "deny", "callers": ["role:user"], "servers": ["*"], "except_servers": ["shop"] });
    let in_person =
        json!({ "effect": "ask", "callers": ["everyone"], "servers": ["pages"], "in_person": true });
    for (rule, expected) in [
        (never_matching, "can never match"),
        (closed, "shop stays closed to role:user"),
        (in_person, "cannot be approved in person"),
    ] {
        let added = node.api.post("/api/v1/access/rules", &rule).await;
        assert_eq!(added.status, 201, "{added:?}");
        let warnings = added.headers["troupe-warning"].to_str().unwrap();
        assert!(warnings.contains(expected), "{warnings}");
    }
}

#[tokio::test]
async fn a_command_that_calls_another_server_is_refused_and_recorded() {
    let (node, upstream) = shop(NodeOptions::default()).await;
    node.add_url_server("wiki", &upstream.url).await;
    run(&node, "user add ada --only wiki").await;
    let key = node.cli(&["key", "add", "laptop", "--user", "ada"]).await.ok();
    let call = ["tool", "call", "shop", "echo", "text=hello", "--key", key.trim()];
    let refusal = node.cli(&call).await.failed();
    assert!(refusal.contains("T4012"), "{refusal}");
    eventually("the record of the refusal", SETTLED_WITHIN, async || {
        let records = node.api.try_get("/api/v1/call-records?server=shop").await?;
        (records["items"][0]["outcome"] == "refused").then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_list_leaves_only_its_servers_and_follows_their_changes() {
    const ALL: &[&str] = &["servers/shop", "servers/wiki", "servers/later", "virtual/desk"];
    let (node, upstream) = shop(NodeOptions::default()).await;
    node.add_url_server("wiki", &upstream.url).await;
    let desk = json!({ "items": [{ "server": "shop", "name": "echo" }] });
    node.api.put("/api/v1/virtual/desk", &desk).await.ok();
    run(&node, "user add bob").await;
    let bob = add_key(&node, "bob-laptop", "bob").await;

    let misspelt = node
        .cli(&["user", "add", "ada", "--only", "wikki"])
        .await
        .failed();
    assert!(misspelt.contains("wikki"), "{misspelt}");
    assert_eq!(node.api.get("/api/v1/users/ada").await.status, 404);
    run(&node, "user add ada --only wiki").await;
    let ada = add_key(&node, "ada-laptop", "ada").await;
    node.add_url_server("later", &upstream.url).await;
    assert_eq!(reached(&ada, ALL).await, ["servers/wiki"]);
    assert_eq!(reached(&bob, ALL).await, ALL);
    let documents =
        troupe_tests::wire::modern_call(&ada, "/mcp/servers/troupe", "list_documents", &json!({}));
    let documents = troupe_tests::api::Answer::of(documents).await.ok();
    assert!(
        documents["result"].is_object() && documents["result"]["isError"] != true,
        "{documents}"
    );

    // A chosen virtual server works at its own address, and opens nothing behind it.
    let printed = run(&node, "access only ada wiki desk").await;
    assert!(printed.contains("replaced access rule"), "{printed}");
    assert_eq!(reached(&ada, ALL).await, ["servers/wiki", "virtual/desk"]);
    let who = node.api.get("/api/v1/access/callers?server=shop").await.ok();
    let ada_at_shop = json!({
        "name": "ada", "kind": "person", "credentials": ["ada-laptop"], "through": "desk", "calls": "all",
        "reason": "open without an allow rule",
    });
    assert_eq!(who["callers"][0], ada_at_shop, "{who:#}");
    assert_eq!(who["callers"][1]["name"], "bob", "{who:#}");

    assert_virtual_server_has_the_rules_of_its_tools(&node).await;
    run(&node, "key add viewer --read-only").await;
    let who = run(&node, "access who shop").await;
    assert!(who.contains("all tools, if marked as read-only"), "{who}");

    // A list grants what it names.
    let printed = run(&node, "access allow bob later --name later-for-bob").await;
    assert!(printed.contains("troupe access only user:bob"), "{printed}");
    let printed = run(&node, "access only ada wiki later").await;
    assert!(
        printed.contains("user:ada gains at later") && !printed.contains("stays closed"),
        "{printed}"
    );
    assert_eq!(reached(&ada, ALL).await, ["servers/wiki", "servers/later"]);
    let who = run(&node, "access who later").await;
    assert!(
        who.contains("rule later-for-bob allows user:bob") && who.contains("allows user:ada"),
        "{who}"
    );

    // Lists intersect.
    run(&node, "group add interns").await;
    run(&node, "access only interns shop").await;
    for command in ["group join interns ada", "status"] {
        let printed = run(&node, command).await;
        assert!(
            printed.contains("no server is left to ada"),
            "{command}: {printed}"
        );
    }
    assert!(reached(&ada, ALL).await.is_empty());
    run(&node, "group leave interns ada").await;

    // A longer list is a risk, and a shorter one is none.
    let rule = |servers: &str| {
        format!(
            "[rules.only-interns]\neffect = 'deny'\ncallers = ['group:interns']\nservers = ['*']\nexcept_servers = [{servers}]"
        )
    };
    let longer = apply(&node, &rule("'shop', 'wiki'"), &["--strict", "--dry-run"]).await;
    assert!(longer.contains("may deny less"), "{longer}");
    let shorter = apply(&node, &rule(""), &["--strict", "--dry-run"]).await;
    assert!(
        shorter.contains("except_servers") && !shorter.contains("may deny less"),
        "{shorter}"
    );

    let renamed = format!(
        "[servers.pages]\nurl = '{}'\n[former.servers]\npages = 'wiki'",
        upstream.url
    );
    let printed = apply(&node, &renamed, &[]).await;
    assert_eq!(
        lists(&node).await,
        [json!(["pages", "later"]), json!(["shop"])],
        "{printed}"
    );
    assert_eq!(reached(&ada, &["servers/pages"]).await.len(), 1);

    // A new server with the name of a removed one is not listed, and an emptied list denies all.
    node.api.delete("/api/v1/servers/later").await.ok();
    node.api.delete("/api/v1/servers/pages").await.ok();
    node.add_url_server("pages", &upstream.url).await;
    assert_eq!(lists(&node).await, [json!([]), json!(["shop"])]);
    assert!(reached(&ada, &["servers/pages", "servers/shop"]).await.is_empty());
    run(&node, "user remove ada").await;
    assert_eq!(lists(&node).await, [json!(["shop"])]);

    run(&node, "group add bob").await;
    let ambiguous = node.cli(&["access", "only", "bob", "shop"]).await.failed();
    assert!(ambiguous.contains("user:bob or group:bob"), "{ambiguous}");
    assert_rules_warn_with_and_without_a_preview(&node).await;
}
