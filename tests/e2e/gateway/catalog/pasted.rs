//! A package from a client's file: what it gets from its recipe, and its upgrades and their undoing.

use std::fs;

use serde_json::{Value, json};
use troupe_tests::{ClusterOptions, Node, NodeOptions, eventually, parts};

use super::libraries::{BROKEN, registries, versions};
use super::sandbox::without_namespaces;
use super::upgrades::MIGRATES_HOME;
use super::{PATIENCE, assert_has, call, printed, reaching, run};

const UNDO: &str = "catalog upgrade notes --undo --restore-files";

async fn import(node: &Node, options: &str, servers: &Value) -> String {
    let file = node.scratch().join("mcp.json");
    fs::write(&file, json!({ "mcpServers": servers }).to_string()).unwrap();
    printed(node, format!("server import {} {options}", file.display()).trim()).await
}

/// Disabled, so that nothing is downloaded.
fn disabled(line: &str) -> Value {
    let words: Vec<&str> = line.split(' ').collect();
    json!({ "command": words[0], "args": words[1..], "disabled": true })
}

async fn operation(node: &Node, name: &str) -> Value {
    let mut detail = node.api.get(&format!("/api/v1/servers/{name}")).await.ok();
    detail["operation"].take()
}

/// What `troupe status` prints once the server is offline.
async fn status_with_outage(node: &Node, server: &str) -> String {
    let title = format!("{server} is offline");
    eventually(&title, PATIENCE, async || {
        let status = printed(node, "status").await;
        status.contains(&title).then_some(status)
    })
    .await
}

async fn assert_undo_brings_back_the_data(node: &Node) {
    printed(node, UNDO).await;
    assert_eq!(versions(node).await, "notes 1.0.0, library 1.0.0");
    assert_eq!(call(node, "notes", "read", "~/old").await.unwrap(), "written");
}

#[tokio::test]
async fn a_package_gets_what_its_recipe_knows_and_a_look_alike_does_not() {
    let Some(_) = parts::sandbox() else { return };
    let node = Node::start().await;
    // Troupe proposes no path in /dev, where the tests have their temporary folders.
    let files = tempfile::tempdir_in("/tmp").unwrap();
    let folder = files.path().display();
    let mut servers = json!({
        "browser": disabled("npx @playwright/mcp@0.0.1 --user-data-dir profile --executable-path=chrome"),
        "docs": disabled("npx -y @upstash/context7-mcp"),
        "files": disabled(&format!("npx -y @modelcontextprotocol/server-filesystem {folder}")),
        "alias": disabled("npx -y @upstash/context7-mcp@npm:other"),
        "mirror": disabled("npx --registry=http://127.0.0.1:9 @upstash/context7-mcp"),
        "variable": disabled("npx @upstash/context7-mcp"),
    });
    servers["variable"]["env"] = json!({ "npm_config_registry": "http://127.0.0.1:9" });
    let gains = [
        "--allow-read /proc, --sharing per_session, and its program the arguments --headless --no-sandbox\n",
        "troupe server set browser --allow-host '*'",
        "the recipe context7 give it --allow-host context7.com",
        &format!("troupe server set files --allow-write {folder}"),
    ];
    assert_has(&import(&node, "--sandbox --dry-run", &servers).await, &gains);
    let output = import(&node, "--sandbox", &servers).await;
    assert_has(&output, &gains);
    assert_eq!(output.matches("without a network").count(), 1, "{output}");

    let browser = operation(&node, "browser").await;
    assert_eq!(browser["sharing"], "per_session");
    assert_eq!(browser["sandbox"]["allow_hosts"], json!([]));
    assert_eq!(browser["transport"]["args"][0], "@playwright/mcp@0.0.1");
    assert_eq!(
        operation(&node, "files").await["sandbox"]["allow_write"],
        json!([])
    );
    for name in ["alias", "mirror", "variable"] {
        assert_eq!(
            operation(&node, name).await["sandbox"]["allow_hosts"],
            json!([]),
            "{name}"
        );
    }

    printed(&node, "server set docs --disallow context7.com").await;
    for options in ["--sandbox", ""] {
        assert_has(&import(&node, options, &servers).await, &["0 imported"]);
    }
    assert_has(
        &printed(&node, "server set browser --no-sandbox").await,
        &["--no-sandbox leaves browser unprotected"],
    );

    let added = printed(
        &node,
        "server add own --sandbox --disabled -- npx @upstash/context7-mcp",
    )
    .await;
    assert_has(&added, &["troupe server set own --allow-host context7.com"]);
    assert_eq!(operation(&node, "own").await["sandbox"]["allow_hosts"], json!([]));
}

#[tokio::test]
async fn a_version_that_loses_the_data_is_undone_however_it_came() {
    let Some(registries) = registries().await else {
        return;
    };
    let mut options = ClusterOptions::default();
    for (name, value) in &registries.environment {
        options = options.environment(name, value);
    }
    let cluster = options.start(2).await;
    let servers = json!({ "notes": { "command": "uvx", "args": ["notes==1.0.0"] } });
    import(&cluster.nodes[0], "--sandbox", &servers).await;
    let node = &cluster.nodes[1 - cluster.node_of("notes").await];
    call(node, "notes", "write", "~/old").await.unwrap();
    assert_has(&printed(node, "catalog outdated").await, &["up to date"]);
    registries.release("notes", "2.0.0", 30, MIGRATES_HOME).await;
    assert_has(&printed(node, "catalog outdated").await, &["1.0.0", "2.0.0"]);

    assert_has(
        &printed(node, "catalog upgrade notes").await,
        &["to return to 1.0.0"],
    );
    call(node, "notes", "read", "~/old").await.unwrap_err();
    assert_has(
        &import(node, "--sandbox", &servers).await,
        &["0 imported", "keeps notes==2.0.0"],
    );
    assert_undo_brings_back_the_data(node).await;

    // Neither of these versions answers, and the first one changes the files.
    registries
        .release("notes", "3.0.0", 20, &[MIGRATES_HOME, BROKEN].concat())
        .await;
    let holder = &cluster.nodes[cluster.node_of("notes").await];
    let refused = run(holder, "server set notes -- uvx notes==3.0.0").await.failed();
    assert_has(&refused, &["has its former command"]);
    assert_eq!(versions(node).await, "notes 1.0.0, library 1.0.0");
    assert_eq!(call(node, "notes", "read", "~/old").await.unwrap(), "written");
    // Another node cannot restore the files.
    let refused = run(node, "server set notes -- uvx notes==3.0.0").await.failed();
    assert_has(&refused, &["has its former command", UNDO]);
    assert_undo_brings_back_the_data(node).await;
    for version in ["3.0.0", "9.0.0"] {
        let output = printed(
            node,
            &format!("server set notes --wait 0 -- uvx notes=={version}"),
        )
        .await;
        assert_has(&output, &[UNDO]);
        assert_has(
            &status_with_outage(node, "notes").await,
            &["Undo the change", UNDO],
        );
    }
    assert_has(&printed(node, "catalog outdated").await, &["notes: not checked"]);
    let key = node
        .api
        .post("/api/v1/keys", &json!({ "name": "sales", "role": "user" }))
        .await
        .ok();
    let user = troupe_tests::Api::new(node.api.base.clone(), key["key"].as_str().map(str::to_owned));
    let seen = user.get("/api/v1/servers/notes").await.ok();
    assert!(!seen["operation"].to_string().contains("notes=="), "{seen}");
    assert!(!seen["manifest"].to_string().contains("notes=="), "{seen}");
    assert_undo_brings_back_the_data(node).await;

    let file = node.scratch().join("company.toml");
    let exported = run(node, "export").await.ok();
    fs::write(
        &file,
        exported.replace("[\"notes==1.0.0\"]", "[\"notes==2.0.0\"]"),
    )
    .unwrap();
    assert_has(
        &printed(node, &format!("apply {}", file.display())).await,
        &[UNDO],
    );
    printed(node, "server test notes").await;
    assert_eq!(versions(node).await, "notes 2.0.0, library 1.0.0");
    call(node, "notes", "read", "~/old").await.unwrap_err();
    assert_has(
        &printed(node, &format!("{UNDO} --dry-run")).await,
        &["setup company", r#"replace "notes==2.0.0" by "notes==1.0.0""#],
    );
    assert_undo_brings_back_the_data(node).await;
}

#[tokio::test]
async fn npm_is_asked_for_its_latest_version_and_other_servers_are_named() {
    let Some(registries) = registries().await else {
        return;
    };
    registries.release("notes", "2.0.0", 50, "").await;
    let node = registries.node().start().await;
    printed(&node, "server add notes --sandbox -- npx -y notes").await;
    printed(&node, "server add free --disabled -- npx -y notes@1.0.0").await;
    // The stand-in marks its last release as the latest.
    registries.release("notes", "1.5.0", 40, "").await;
    let output = printed(&node, "catalog outdated").await;
    assert_has(&output, &["free: not checked", "no newer version is known"]);
    assert_has(
        &printed(&node, "catalog upgrade notes").await,
        &["already has version 2.0.0"],
    );
    assert_has(
        &run(&node, "catalog upgrade free").await.failed(),
        &["in the sandbox"],
    );
    assert_has(
        &run(&node, "catalog upgrade notes --version npm:other")
            .await
            .failed(),
        &["one exact version"],
    );

    registries.release("notes", "2.1.0", 1, "").await;
    assert_has(
        &printed(&node, "catalog upgrade notes").await,
        &["notes@2.1.0", "younger than", "to return to 2.0.0"],
    );
    let own_registry = format!("NPM_CONFIG_REGISTRY={}/absent/", registries.api.base);
    printed(&node, &format!("server set notes --wait 0 --env {own_registry}")).await;
    assert_has(
        &printed(&node, "catalog outdated").await,
        &["notes: not checked", "did not answer"],
    );
}

#[tokio::test]
async fn without_namespaces_the_remedies_come_before_the_download() {
    let Some(_) = parts::sandbox() else { return };
    let mut node = NodeOptions::default().runner(without_namespaces()).start().await;
    let remedies = [
        "apparmor_parser",
        "/troupe\" flags=",
        "TROUPE_UPSTREAM_SANDBOX_PROXY=true",
    ];
    assert_has(&run(&node, "catalog install context7").await.failed(), &remedies);
    let added = run(&node, "server add docs --allow-host example.com -- npx -y absent").await;
    assert_eq!(added.code, Some(1), "{added:?}");
    assert_has(&(added.stdout + &added.stderr), &remedies);
    assert!(!node.data().join("servers/docs/packages").exists());
    let status = status_with_outage(&node, "docs").await;
    assert_has(&status, &["Check the sandbox: run `troupe doctor`"]);
    assert!(!status.contains("Remedies on the node"), "{status}");
    let added = printed(&node, "server add plain --sandbox --disabled -- npx -y absent").await;
    assert!(!added.contains("--allow-host"), "{added}");

    let servers = json!({
        "shop": disabled("npx -y absent postgresql://127.0.0.1/shop"),
        "notion": disabled("npx -y @notionhq/notion-mcp-server"),
    });
    let output = import(&node, "--sandbox", &servers).await;
    assert_has(
        &output,
        &[
            "shop a connection to 127.0.0.1:5432",
            "notion a connection to api.notion.com",
        ],
    );
    assert_eq!(output.matches("apparmor_parser").count(), 1, "{output}");
    assert_new_sandboxes_hide_no_data(&node).await;

    node.kill().await;
    node.set_environment("TROUPE_UPSTREAM_SANDBOX_PROXY", "true");
    node.start_again().await;
    assert_has(
        &printed(&node, "server set shop --allow-host 127.0.0.1:5432").await,
        &["127.0.0.1:5432 is unreachable for shop if it is a database"],
    );
}

#[tokio::test]
async fn the_remedy_for_another_node_without_namespaces_is_its_doctor() {
    let Some(_) = parts::sandbox() else { return };
    let mut cluster = ClusterOptions::default().start(1).await;
    cluster
        .join_with(|options| options.runner(without_namespaces()))
        .await;
    cluster.wait_settled().await;
    let node = &cluster.nodes[0];
    printed(
        node,
        "server add docs --wait 0 --on node-1 --allow-host 127.0.0.1:9 -- npx -y absent",
    )
    .await;
    let operator = run(node, "key add watch --role operator").await.ok();
    for line in ["status".to_owned(), format!("status --key {}", operator.trim())] {
        eventually(&line, PATIENCE, async || {
            let status = printed(node, &line).await;
            status
                .contains("Check the sandbox: run `troupe doctor`")
                .then_some(())
        })
        .await;
    }
}

/// Such a folder stays when its server is removed.
async fn assert_new_sandboxes_hide_no_data(node: &Node) {
    let path = node.data().join("server-data/memory.1800000000000/memory.jsonl");
    let variable = format!("--env FILE={}", path.display());
    let pasted = node.scratch().join("memory.json");
    let server =
        json!({ "command": "npx", "args": ["-y", "absent"], "env": { "FILE": path }, "disabled": true });
    fs::write(&pasted, json!({ "mcpServers": { "graph": server } }).to_string()).unwrap();
    let setup = node.scratch().join("memory.toml");
    let table = format!(
        "[servers.graph]\ncommand = 'absent'\nenabled = false\nargs = ['{}']",
        path.display()
    );
    fs::write(&setup, format!("{table}\n[servers.graph.sandbox]")).unwrap();
    for line in [
        format!("server add graph --sandbox --disabled {variable} -- npx -y absent"),
        format!("server import {} --sandbox", pasted.display()),
        format!("apply {}", setup.display()),
    ] {
        let refused = run(node, &line).await;
        assert_has(
            &(refused.stdout + &refused.stderr),
            &["would hide the data of graph"],
        );
        assert_eq!(node.api.get("/api/v1/servers/graph").await.status, 404);
    }
    // As the export of another cluster has it.
    fs::write(&setup, table).unwrap();
    printed(node, &format!("apply {}", setup.display())).await;
}

#[tokio::test]
async fn a_sandbox_does_not_hide_the_data_that_an_existing_secret_names() {
    let Some(_) = parts::sandbox() else { return };
    let node = Node::start().await;
    let path = node.data().join("server-data/memory.1800000000000/memory.jsonl");
    let secret = json!({ "value": path });
    node.api.put("/api/v1/secrets/graph-file", &secret).await.ok();
    let command = reaching().join(" ");
    for (rest, place) in [
        (
            format!("--env FILE=${{secret:graph-file}} -- {command}"),
            "the variable FILE",
        ),
        (format!("-- {command} ${{secret:graph-file}}"), "an argument"),
    ] {
        let refused = run(&node, &format!("server add graph --sandbox {rest}")).await;
        let text = refused.stdout + &refused.stderr;
        assert_ne!(refused.code, Some(0), "{text}");
        assert_has(&text, &[&format!("would hide the data that {place} names")]);
        assert!(!text.contains("1800000000000"), "{text}");
        node.api.delete("/api/v1/servers/graph").await.ok();
    }
}

#[tokio::test]
async fn an_administrator_sees_a_refused_host_that_a_variable_holds() {
    let Some(_) = parts::sandbox() else { return };
    let node = Node::start().await;
    let options = ["--allow-host", "127.0.0.1:9", "--env", "DB_HOST=db.example.test"];
    node.add_server_with("own", &options, &reaching()).await;
    let arguments = json!({ "arguments": { "target": "http://db.example.test/" } });
    let result = node
        .api
        .post("/api/v1/servers/own/tools/get/call", &arguments)
        .await
        .ok();
    let log = printed(&node, "server log own").await;
    for text in [result.to_string(), log] {
        assert!(
            text.contains("[secret]") && !text.contains("db.example.test"),
            "{text}"
        );
    }
    assert_has(&result.to_string(), &["troupe server show own"]);
    assert_has(
        &printed(&node, "server show own").await,
        &["troupe server set own --allow-host db.example.test:80"],
    );
}
