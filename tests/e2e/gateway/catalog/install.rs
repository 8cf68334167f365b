//! Installing, upgrading and requesting entries.

use serde_json::{Value, json};
use troupe_tests::registries::Registries;
use troupe_tests::{ClusterOptions, Node, eventually};

use super::{PATIENCE, add_catalog, assert_has, call, entry, greeter, run};

const TOKEN: &str = "token-5f1c9a7e";

async fn node_with(entries: &[Value]) -> Option<(Node, Registries)> {
    let registries = Registries::start().await?;
    registries.publish("active", entries).await;
    let node = registries.node().start().await;
    run(&node, "catalog remove builtin").await.ok();
    add_catalog(&node, &registries).await;
    Some((node, registries))
}

fn with_token(version: &str, more: &[Value]) -> Value {
    let token = json!({ "name": "API_TOKEN", "isRequired": true, "isSecret": true });
    entry("npm", "greeter", version, json!([&[token], more].concat()))
}

#[tokio::test]
async fn an_entry_is_installed_pinned_and_confined_with_its_secret_in_the_vault() {
    let Some((node, _registries)) = node_with(&[
        with_token("1.0.0", &[]),
        entry("pypi", "reaching", "1.0.0", json!([])),
    ])
    .await
    else {
        return;
    };
    run(
        &node,
        &format!("catalog install greeter --name hello --set API_TOKEN={TOKEN}"),
    )
    .await
    .ok();
    // The latest version on npm is another one.
    assert_eq!(
        call(&node, "hello", "greet", "").await.unwrap(),
        "Hello from 1.0.0"
    );
    assert_eq!(call(&node, "hello", "token", "").await.unwrap(), TOKEN);
    let of_install_script = call(&node, "hello", "installation", "").await.unwrap();
    let detail = node.api.get("/api/v1/servers/hello").await.ok();
    let audit = node.wait_audited("", "server.install").await;
    for text in [
        of_install_script,
        detail.to_string(),
        audit.to_string(),
        node.log(),
    ] {
        assert!(!text.contains(TOKEN), "{text}");
    }
    assert_eq!(detail["operation"]["idle_stop_ms"], 600_000);
    assert_has(&run(&node, "catalog search greeter").await.ok(), &["hello"]);

    run(&node, "catalog install reaching").await.ok();
    let own_file = call(&node, "reaching", "own", "file").await.unwrap();
    call(&node, "reaching", "read", &own_file).await.unwrap();
    // The change goes to the server's layer.
    let installed = std::fs::read(&own_file).unwrap();
    call(&node, "reaching", "write", &own_file).await.unwrap();
    assert_eq!(std::fs::read(&own_file).unwrap(), installed);
    let packages = std::fs::read_dir(node.data().join("servers/hello/packages")).unwrap();
    let of_other = packages
        .map(|folder| folder.unwrap().path().join("package.json"))
        .find(|file| file.exists());
    for file in [of_other.unwrap(), node.data().join("admin.key")] {
        call(&node, "reaching", "read", file.to_str().unwrap())
            .await
            .unwrap_err();
    }
}

#[tokio::test]
async fn a_failed_installation_says_what_is_missing_and_leaves_nothing() {
    let unpinned = json!({ "name": "com.example/floating", "packages": greeter("1")["packages"], "version": "1.0.0", "description": "Floats" });
    let entries = [
        with_token("3.0.0", &[]),
        entry("npm", "absent", "1.0.0", json!([])),
        entry("oci", "image", "1.0.0", json!([])),
        entry("nuget", "assembly", "1.0.0", json!([])),
        unpinned,
    ];
    let Some((node, _registries)) = node_with(&entries).await else {
        return;
    };
    for (arguments, reason) in [
        ("greeter", "--set API_TOKEN=VALUE"),
        ("greeter --set API_TOKN=x", "its inputs: API_TOKEN"),
        ("greeter --set API_TOKEN=hunter2", "failed its test"),
        ("absent", "404"),
        ("image", "--no-sandbox"),
        ("assembly --no-sandbox", "dnx"),
        ("floating", "exact version"),
    ] {
        assert_has(
            &run(&node, &format!("catalog install {arguments}")).await.failed(),
            &[reason],
        );
    }
    assert_eq!(
        node.api.get("/api/v1/servers").await.ok()["total"],
        1,
        "the built-in server"
    );
    assert_eq!(node.api.get("/api/v1/secrets").await.ok()["total"], 0);
    let entries = |folder: &str| std::fs::read_dir(node.data().join(folder)).map_or(0, Iterator::count);
    let is_clean = async || (entries("servers") <= 1 && entries("servers/.temporary") == 0).then_some(());
    eventually("no files", PATIENCE, is_clean).await;
}

#[tokio::test]
async fn an_upgrade_shows_its_changes_and_can_be_undone() {
    let Some((node, registries)) = node_with(&[with_token("1.0.0", &[])]).await else {
        return;
    };
    let greeting = async || call(&node, "greeter", "greet", "").await.unwrap();
    let publish = async |status, entry| {
        registries.publish(status, &[entry]).await;
        run(&node, "catalog refresh company").await.ok();
    };
    run(&node, &format!("catalog install greeter --set API_TOKEN={TOKEN}"))
        .await
        .ok();
    assert_has(&run(&node, "catalog outdated").await.ok(), &["up to date"]);
    publish(
        "active",
        with_token("2.0.0", &[json!({ "name": "GREETING", "isRequired": true })]),
    )
    .await;
    assert_has(&run(&node, "catalog outdated").await.ok(), &["greeter", "2.0.0"]);
    assert_has(
        &run(&node, "catalog upgrade greeter").await.failed(),
        &["--set GREETING=VALUE"],
    );

    let upgrade = "catalog upgrade greeter --set GREETING=Hi --allow-host api.example.com";
    let changes = [
        "added    input GREETING",
        "added    permission --allow-host api.example.com",
        "added    tool part",
    ];
    assert_has(&run(&node, &format!("{upgrade} --dry-run")).await.ok(), &changes);
    assert_eq!(greeting().await, "Hello from 1.0.0");
    let mut upgrading = std::pin::pin!(run(&node, upgrade));
    let upgraded = loop {
        // No call fails meanwhile.
        if let futures::future::Either::Left((printed, last)) =
            futures::future::select(&mut upgrading, Box::pin(greeting())).await
        {
            last.await;
            break printed;
        }
    };
    assert_has(&upgraded.ok(), &changes);
    assert_eq!(greeting().await, "Hi from 2.0.0");
    assert_eq!(call(&node, "greeter", "token", "").await.unwrap(), TOKEN);

    publish("active", with_token("3.0.0", &[])).await;
    assert_has(
        &run(&node, "catalog upgrade greeter").await.failed(),
        &["failed its test"],
    );
    assert_eq!(greeting().await, "Hi from 2.0.0");

    assert_has(
        &run(&node, "catalog upgrade greeter --undo").await.ok(),
        &["removed  permission", "removed  tool part"],
    );
    assert_eq!(greeting().await, "Hello from 1.0.0");
    assert_eq!(call(&node, "greeter", "token", "").await.unwrap(), TOKEN);

    for status in ["deprecated", "deleted"] {
        publish(status, with_token("1.0.0", &[])).await;
        assert_has(
            &run(&node, "status").await.stdout,
            &["greeter has version 1.0.0", status],
        );
    }
    assert_has(
        &run(&node, "catalog install greeter --version 1.0.0")
            .await
            .failed(),
        &["deleted"],
    );
}

#[tokio::test]
async fn corrections_outlast_an_export_and_an_upgrade_at_another_cluster() {
    let file = [json!({ "name": "FILE", "format": "filepath" })];
    let Some((node, registries)) = node_with(&[with_token("1.0.0", &file), with_token("2.0.0", &file)]).await
    else {
        return;
    };
    let notes = node.scratch().join("notes");
    std::fs::create_dir(&notes).unwrap();
    let notes = notes.to_str().unwrap();
    let install =
        format!("catalog install greeter --version 1.0.0 --env API_TOKEN={TOKEN} --set FILE={notes}/new.db");
    let remedy = format!("--allow-write {notes}");
    assert_has(
        &run(&node, &install).await.failed(),
        &["/notes/new.db", &format!("allow the server to write to {notes}")],
    );
    let installed = run(&node, &format!("{install} {remedy} -- --read-only")).await;
    assert_has(&installed.stderr, &[&remedy, "--allow-host HOST"]);
    installed.ok();
    assert_eq!(
        node.api.get("/api/v1/tools?server=greeter").await.ok()["total"],
        3
    );
    assert_eq!(call(&node, "greeter", "token", "").await.unwrap(), TOKEN);
    let exported = run(&node, "export").await.ok();
    assert!(!exported.contains(TOKEN), "{exported}");

    let other = registries.node().start().await;
    let apply = async |text: &str| {
        let file = other.scratch().join("setup.toml");
        std::fs::write(&file, text).unwrap();
        other.cli(&["apply", file.to_str().unwrap()]).await.ok();
    };
    let with_value = exported.replace("${secret:server/greeter/env/API_TOKEN}", "public");
    apply(&with_value).await;
    assert_eq!(run(&other, "export").await.ok(), with_value);
    let tables = with_value
        .split("\n\n")
        .filter(|table| !table.starts_with("[servers.greeter.origin"));
    let without_origin = tables.collect::<Vec<_>>().join("\n\n");
    assert!(!without_origin.contains("greeter.origin"), "{without_origin}");
    apply(&without_origin).await;
    add_catalog(&other, &registries).await;
    assert_has(&run(&other, "catalog outdated").await.ok(), &["greeter", "2.0.0"]);
    for (upgrade, package) in [("--yes", "greeter@2.0.0"), ("--undo", "greeter@1.0.0")] {
        let printed = run(&other, &format!("catalog upgrade greeter {upgrade}")).await;
        let has_warning = format!("{}{}", printed.stdout, printed.stderr).contains("files stay");
        assert_eq!(has_warning, upgrade == "--undo", "{printed:?}");
        printed.ok();
        let server = other.api.get("/api/v1/servers/greeter").await.ok();
        let transport = &server["operation"]["transport"];
        assert_eq!(transport["args"], json!(["-y", package, "--read-only"]));
        assert_eq!(call(&other, "greeter", "token", "").await.unwrap(), "public");
    }

    run(&other, "catalog remove company").await.ok();
    let printed = run(&other, "catalog outdated").await;
    assert_has(&printed.stderr, &["greeter", "catalogue company is missing"]);
    assert!(!printed.ok().contains("up to date"));
}

#[tokio::test]
async fn a_user_requests_and_an_administrator_decides() {
    let Some((node, _registries)) =
        node_with(&[greeter("1.0.0"), entry("npm", "absent", "1.0.0", json!([]))]).await
    else {
        return;
    };
    let user = async |name: &str| {
        node.api
            .post("/api/v1/users", &json!({ "name": name }))
            .await
            .ok();
        let key = json!({ "name": format!("laptop-{}", name.len()), "role": "user", "user": name });
        let created = node.api.post("/api/v1/keys", &key).await.ok();
        node.api.with_key(created["key"].as_str())
    };
    let sales = user("sales").await;
    let support = user("support").await;
    assert_eq!(sales.get("/api/v1/catalog-entries").await.ok()["total"], 2);
    assert_eq!(sales.get("/api/v1/catalogs").await.ok()[0]["url"], Value::Null);
    for path in [
        "catalog-entries/greeter/install",
        "catalogs/company/refresh",
        "servers/greeter/upgrade",
    ] {
        assert_eq!(
            sales.post(&format!("/api/v1/{path}"), &json!({})).await.status,
            403,
            "{path}"
        );
    }
    for name in ["greeter", "absent"] {
        sales
            .post(
                &format!("/api/v1/catalog-entries/{name}/requests"),
                &json!({ "reason": "for customers" }),
            )
            .await
            .ok();
    }
    assert_eq!(
        sales
            .delete("/api/v1/catalog-entries/absent/requests")
            .await
            .status,
        403
    );
    assert_eq!(support.get("/api/v1/catalog-requests").await.ok()["total"], 0);
    assert_has(&run(&node, "status").await.stdout, &["2 requests"]);
    assert_has(
        &run(&node, "catalog requests").await.ok(),
        &["sales", "for customers"],
    );

    run(&node, "catalog approve greeter").await.ok();
    run(&node, "catalog reject absent").await.ok();
    for (name, state) in [("greeter", "approved"), ("absent", "rejected")] {
        let requests = sales
            .get(&format!("/api/v1/catalog-requests?search={name}"))
            .await
            .ok();
        assert_eq!(requests["items"][0]["state"], state);
    }
}

#[tokio::test]
async fn a_user_learns_when_a_request_is_needed() {
    let Some((node, _registries)) = node_with(&[greeter("1.0.0")]).await else {
        return;
    };
    let created = run(&node, "key add sales --role user --json").await.json();
    let key = created["key"].as_str().unwrap();
    let refusal = run(&node, &format!("catalog install greeter --key {key}")).await;
    assert_has(&refusal.failed(), &["T4002", "`troupe catalog request "]);

    let request = format!("catalog request greeter --key {key}");
    assert!(
        !super::printed(&node, &request)
            .await
            .contains("already installed")
    );
    for line in ["access default admins", "key add support", "key add other"] {
        run(&node, line).await.ok();
    }
    run(&node, "catalog install greeter --share key:support")
        .await
        .ok();
    for (key, decision) in [("sales", "allowed"), ("support", "allowed"), ("other", "denied")] {
        let explained = run(&node, &format!("access explain key:{key} greeter"))
            .await
            .ok();
        assert!(explained.starts_with(decision), "{key}: {explained}");
    }
    assert_has(
        &super::printed(&node, &request).await,
        &["already installed as greeter"],
    );
}

#[tokio::test]
async fn every_node_of_a_cluster_installs_upgrades_and_calls() {
    let Some(registries) = Registries::start().await else {
        return;
    };
    registries
        .publish("active", &[greeter("1.0.0"), greeter("2.0.0")])
        .await;
    let set = |options: ClusterOptions, (name, value): &(&str, String)| options.environment(name, value);
    let cluster = registries
        .environment
        .iter()
        .fold(ClusterOptions::default(), set)
        .start(2)
        .await;
    add_catalog(&cluster.nodes[0], &registries).await;
    run(&cluster.nodes[1], "catalog install greeter --version 1.0.0")
        .await
        .ok();
    for (node, arguments, expected) in [
        (0, "--yes", "Hello from 2.0.0"),
        (1, "--undo", "Hello from 1.0.0"),
    ] {
        run(
            &cluster.nodes[node],
            &format!("catalog upgrade greeter {arguments}"),
        )
        .await
        .ok();
        for node in &cluster.nodes {
            assert_eq!(call(node, "greeter", "greet", "").await.unwrap(), expected);
            let is_shown = async || {
                run(node, "server show greeter")
                    .await
                    .ok()
                    .contains("Landlock")
                    .then_some(())
            };
            eventually("the restrictions", PATIENCE, is_shown).await;
        }
    }
}
