//! Imports of published registries, a catalogue, and configuration files of MCP clients.

use std::collections::HashMap;

use axum::extract::Query;
use axum::routing::get;
use axum::{Json, Router};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use troupe_tests::{Node, parts};

const SUBJECTS: [&str; 5] = ["weather", "invoices", "calendars", "Übersetzungen", "地图"];

/// 450 entries in the shape that the official registry had in May 2025. Every 50th has no name.
fn seed_registry() -> String {
    let entry = |number: usize| {
        let name = format!("server-{number}");
        let registry = ["npm", "pypi", "docker", "unknown"][number % 4];
        json!({
            "name": if number.is_multiple_of(50) { String::new() } else { format!("io.github.owner/{name}") },
            "description": format!("Knows about {}", SUBJECTS[number % SUBJECTS.len()]),
            "version_detail": { "version": "0.0.1-seed" },
            "packages": [{ "registry_name": registry, "name": name, "version": "1.0.0" }],
        })
    };
    Value::from_iter((0..450).map(entry)).to_string()
}

/// A catalogue of 2,000 servers and about 7 MB, as JSON lines. The servers share the subjects evenly.
fn catalogue() -> String {
    let mut random = fastrand::Rng::with_seed(1);
    let row = |number: usize| {
        let subject = SUBJECTS[number % SUBJECTS.len()];
        let tools = (0..random.usize(..17)).map(|tool| {
            let description = format!("Looks up {subject}. ").repeat(random.usize(1..32));
            let schema = json!({ "type": "object", "properties": { "query": { "type": "string" } } });
            json!({ "name": format!("tool_{tool}"), "description": description, "inputSchema": schema })
        });
        let row = json!({
            "server": format!("{number:04}.@owner{number}_mcp"), "name": format!("Server {number}"),
            "author": format!("@owner{number}/mcp"), "description": format!("Knows about {subject}"),
            "tools": Value::from_iter(tools),
        });
        format!("{row}\n")
    };
    (0..2_000).map(row).collect()
}

async fn import(node: &Node, format: &str, content: &str) -> Value {
    node.api
        .post(
            "/api/v1/servers/import",
            &json!({ "format": format, "content": content }),
        )
        .await
        .ok()
}

/// How many entries a report counts in all; what was not imported says why.
fn counted(report: &Value) -> u64 {
    let rejected = report["rejected"].as_array().unwrap();
    for entry in rejected {
        assert!(
            entry["reason"].as_str().is_some_and(|reason| !reason.is_empty()),
            "{entry}"
        );
    }
    let number = |field: &str| match &report[field] {
        Value::Array(list) => list.len() as u64,
        count => count.as_u64().unwrap_or_else(|| panic!("{field} in {report}")),
    };
    number("imported") + number("skipped") + rejected.len() as u64
}

async fn total(node: &Node) -> u64 {
    node.api.get("/api/v1/servers?limit=1").await.ok()["total"]
        .as_u64()
        .unwrap()
}

#[tokio::test]
async fn the_seed_registry_is_imported() {
    let content = seed_registry();
    let node = Node::start().await;
    let report = import(&node, "seed", &content).await;
    assert_eq!(counted(&report), 450, "{}", report["rejected"]);
    let imported = total(&node).await - 1; // the built-in server is there too
    assert_eq!(imported, 441, "{}", report["rejected"]);

    // every one is served by the official API, in pages
    let mut served = 0;
    let mut cursor = String::new();
    loop {
        let page = node
            .api
            .get(&format!("/v0.1/servers?limit=100{cursor}"))
            .await
            .ok();
        served += page["servers"].as_array().unwrap().len() as u64;
        match page["metadata"]["nextCursor"].as_str() {
            Some(next) => cursor = format!("&cursor={}", urlencoded(next)),
            None => break,
        }
    }
    assert!(served >= imported, "{served} of {imported}");
    let again = import(&node, "seed", &content).await;
    assert_eq!(
        again["imported"], 0,
        "a second import adds nothing: {}",
        again["imported"]
    );
}

#[tokio::test]
async fn a_catalogue_is_imported_from_the_command_line() {
    let node = Node::start().await;
    let file = node.scratch().join("catalogue.jsonl");
    std::fs::write(&file, catalogue()).unwrap();
    let path = file.display().to_string();
    let report = node
        .cli(&["server", "import", &path, "--format", "catalog", "--json"])
        .await
        .json();
    assert_eq!(counted(&report), 2_000, "{}", report["rejected"]);
    assert_eq!(total(&node).await - 1, 2_000, "{}", report["rejected"]);
    let found = node.api.get("/api/v1/servers?search=weather&limit=20").await.ok();
    assert_eq!(found["total"], 400, "{found:#}");
}

#[tokio::test]
async fn a_clients_file_is_imported_and_completed_with_the_printed_commands() {
    let Some(time) = parts::time() else { return };
    let node = Node::start().await;
    // The server starts only with the right value in its argument.
    let script = "test \"$1\" = sesame && shift && exec \"$@\"";
    let mut args = vec!["-c", script, "sh", "${input:word}"];
    args.extend(time.iter().map(String::as_str));
    let servers = json!({
        "clock": { "command": "sh", "args": args },
        "far": { "type": "remote", "url": "https://mcp.example.com/mcp", "headers": { "X-Key": "k" }, "disabled": true },
        "troupe": { "command": "troupe", "args": ["connect"] },
        "neither": { "note": "no command, no URL" },
    });
    let file = node.scratch().join("mcp.json");
    std::fs::write(&file, format!("// team\n{{ \"servers\": {servers}, }}")).unwrap();
    let path = file.display().to_string();
    let import = async |options: &[&str]| {
        let printed = node.cli(&[&["server", "import", &path], options].concat()).await;
        assert_eq!(printed.code, Some(1), "an entry is rejected: {printed:?}");
        printed.stdout
    };
    let dry_run = import(&["--dry-run"]).await;
    assert!(dry_run.contains("2 to import"), "{dry_run}");
    assert_eq!(total(&node).await, 1, "the built-in server alone");
    let said = import(&[]).await;
    for expected in [
        "2 imported, 1 skipped, 1 rejected",
        "new: clock, far",
        "rejected entry 4 neither: the entry has neither a command nor a URL",
        "troupe secret set server/clock/input/word",
        "troupe server enable clock",
        "disabled (troupe server enable NAME): far",
    ] {
        assert!(said.contains(expected), "{expected:?} is missing in {said}");
    }
    let secret = "/api/v1/secrets/server%2Fclock%2Finput%2Fword";
    node.api.put(secret, &json!({ "value": "sesame" })).await.ok();
    node.cli(&["server", "enable", "clock"]).await.ok();
    node.wait_online("clock").await;
    let again = import(&[]).await;
    assert!(again.contains("0 imported, 3 skipped, 1 rejected"), "{again}");
}

#[tokio::test]
async fn only_the_command_reads_an_env_file() {
    let Some(time) = parts::time() else { return };
    let node = Node::start().await;
    let project = node.scratch().join("project");
    std::fs::create_dir_all(project.join(".vscode")).unwrap();
    let variables = "\u{feff}# keys\r\nexport WORD = \"open sesame\" # note\r\n\r\nMODE=file\r\n";
    std::fs::write(project.join(".env"), variables).unwrap();
    // The server starts only with the right variables.
    let script = "env | grep -qx 'WORD=open sesame' && env | grep -qx MODE=entry && exec \"$@\"";
    let mut args = vec!["-c", script, "sh"];
    args.extend(time.iter().map(String::as_str));
    let entry =
        |file: &str| json!({ "command": "sh", "args": args, "envFile": file, "env": { "MODE": "entry" } });
    let servers = json!({ "clock": entry("${workspaceFolder}/.env"), "lost": entry("missing.env") });
    let file = project.join(".vscode/mcp.json");
    std::fs::write(&file, format!("// team\n{{ \"servers\": {servers}, }}")).unwrap();
    let said = node.cli(&["server", "import", file.to_str().unwrap()]).await.ok();
    assert!(said.contains("troupe server set lost --env NAME=VALUE"), "{said}");
    assert!(
        said.contains("disabled (troupe server enable NAME): lost"),
        "{said}"
    );
    node.wait_online("clock").await;

    let uploaded = json!({ "servers": { "uploaded": entry(project.join(".env").to_str().unwrap()) } });
    let report = import(&node, "mcp_servers", &uploaded.to_string()).await;
    assert_eq!(report["disabled_names"], json!(["uploaded"]), "{report}");
}

#[tokio::test]
async fn an_import_without_a_result_fails() {
    let node = Node::start().await;
    for (content, expected) in [
        ("", "the file is empty"),
        ("{ \"mcpServers\": [", "not valid JSON"),
        ("{ \"a\": 1 }", "no MCP servers found"),
    ] {
        let file = node.scratch().join("wrong.json");
        std::fs::write(&file, content).unwrap();
        let path = file.display().to_string();
        let said = node.cli(&["server", "import", &path]).await.failed();
        assert!(said.contains(expected), "{said}");
    }
    for format in ["mcp_servers", "server_json", "seed", "catalog"] {
        let body = json!({ "format": format, "content": "{ \"mcpServers\": [" });
        let answer = node.api.post("/api/v1/servers/import", &body).await;
        assert!((400..500).contains(&answer.status), "{format}: {answer:?}");
    }
    assert_eq!(total(&node).await, 1);
}

fn urlencoded(text: &str) -> String {
    text.bytes().map(|byte| format!("%{byte:02X}")).collect()
}

/// A registry that answers one entry at a time.
async fn registry_page(Query(query): Query<HashMap<String, String>>) -> Json<Value> {
    assert_eq!(query.get("search").map(String::as_str), Some("clock"));
    let page: usize = query.get("cursor").map_or(0, |cursor| cursor.parse().unwrap());
    let server = json!({ "name": format!("com.example/clock-{page}"), "description": "Tells the time", "version": "1.0.0" });
    let mut metadata = json!({ "count": 1 });
    if page < 2 {
        metadata["nextCursor"] = (page + 1).to_string().into();
    }
    Json(json!({ "servers": [{ "server": server, "_meta": {} }], "metadata": metadata }))
}

#[tokio::test]
async fn all_pages_of_a_registry_are_imported_from_its_url() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!(
        "http://{}/v0.1/servers?search=clock",
        listener.local_addr().unwrap()
    );
    let app = Router::new().route("/v0.1/servers", get(registry_page));
    let serving = tokio::spawn(async move { axum::serve(listener, app).await.unwrap() });
    let node = Node::start().await;
    let said = node.cli(&["server", "import", &url]).await.ok();
    serving.abort();
    assert!(said.contains("new: clock-0, clock-1, clock-2"), "{said}");
}
