//! The recipes of the built-in catalogue, installed from npm and PyPI. `make test-catalog` runs the ignored tests, too.
//!
//! The servers ask for public hosts by default. Each installation takes these hosts away before the first start.
//!
//! # Layout
//! - here: the tests; `cases`: the inputs and calls of each recipe; `fixtures`: the files and listeners that they name
//! - `ageing`: older versions of real servers, and newer tools; `pasted`: the same packages as their READMEs configure them
//! - `confined`: these forms without a sandbox, in an empty home
//! - `people`: the notes and logins of several people
//! - `browser`: a browser's files, and its page as the screen

mod ageing;
mod browser;
mod cases;
mod confined;
mod fixtures;
mod pasted;
mod people;

use std::collections::BTreeSet;
use std::fs;

use serde_json::{Value, json};
use troupe_protocol::server::ServerJson;
use troupe_tests::cluster::servers::first_answer;
use troupe_tests::{Cluster, ClusterOptions, Node, NodeOptions};

use super::sandbox::without_namespaces;
use super::{assert_has, printed, run};
use cases::{CASES, Case, Step};
use fixtures::Fixtures;

/// A test for each recipe, named as the recipe.
macro_rules! recipe_tests {
    (always: $($always:ident),*; on_request: $($on_request:ident),*;) => {
        const TESTS: &[&str] = &[$(stringify!($always),)* $(stringify!($on_request),)*];
        $(
            #[tokio::test]
            async fn $always() {
                assert_works(stringify!($always), NodeOptions::default()).await;
            }
        )*
        $(
            #[tokio::test]
            #[ignore = "make test-catalog"]
            async fn $on_request() {
                assert_works(stringify!($on_request), NodeOptions::default()).await;
            }
        )*

        mod from_readme {
            recipe_tests!(from_readme: $($always),*, $($on_request),*);
        }
    };
    (from_readme: $($name:ident),*) => {
        $(
            #[tokio::test]
            #[ignore = "make test-catalog"]
            async fn $name() {
                super::pasted::assert_answers(super::case_of(stringify!($name))).await;
            }
        )*
    };
}

recipe_tests! {
    always: fetch, git, memory, playwright, time;
    on_request: aws_documentation, basic_memory, chrome_devtools, context7, dbhub, duckdb, everything, excel,
        figma, filesystem, firecrawl, kubernetes, markitdown, notion, redis, sentry, sequential_thinking,
        serena, sqlite, tavily;
}

fn case_of(test: &str) -> &'static Case {
    let name = test.replace('_', "-");
    CASES.iter().find(|case| case.name == name).unwrap()
}

async fn manifest_of(node: &Node, name: &str) -> ServerJson {
    let detail = node
        .api
        .get(&format!("/api/v1/catalog-entries/{name}"))
        .await
        .ok();
    serde_json::from_str(&detail["manifest"].to_string()).unwrap()
}

/// Installs a recipe without its public hosts, and compares its tools with the advertised ones.
async fn install(node: &Node, case: &Case, fixtures: &Fixtures) {
    let manifest = manifest_of(node, case.name).await;
    // In a cluster, the server's node installs the package again after the test.
    let mut line = format!("catalog install {0} --name {0} --wait-ms 300000", case.name);
    for host in manifest.recipe().unwrap().permissions.allow_hosts {
        line.push_str(&format!(" --disallow {host}"));
    }
    for option in case.options {
        line.push_str(&format!(" {}", fixtures.fill(option)));
    }
    run(node, &line).await.ok();

    let server = node.wait_online(case.name).await;
    let sandbox = &server["operation"]["sandbox"];
    assert!(sandbox.is_object(), "{server:#}");
    for host in sandbox["allow_hosts"].as_array().into_iter().flatten() {
        assert!(host.as_str().unwrap().starts_with("127.0.0.1:"), "{sandbox}");
    }

    node.wait_tools(case.name).await;
    let path = format!("/api/v1/tools?server={}&limit=100", case.name);
    let page = node.api.get(&path).await.ok();
    let tools = page["items"].as_array().unwrap().iter();
    let listed: BTreeSet<&str> = tools.map(|tool| tool["tool"].as_str().unwrap()).collect();
    let advertised = manifest.advertised_tools();
    let advertised: BTreeSet<&str> = advertised.iter().map(|tool| tool.name.as_str()).collect();
    assert_eq!(listed, advertised);
}

async fn take_step(node: &Node, server: &str, step: &Step, fixtures: &Fixtures) {
    match step {
        Step::Call(tool, arguments, expected) => {
            let arguments: Value = serde_json::from_str(&fixtures.fill(arguments)).unwrap();
            let result = node.call_tool(server, tool, arguments).await;
            assert_has(&result.to_string(), &[*expected]);
        }
        Step::Restart => {
            run(node, &format!("server restart {server}")).await.ok();
        }
        Step::FileExists(name) => assert!(fixtures.folder().join(name).exists(), "{name} is missing"),
    }
}

/// A host that the recipe does not name is telemetry or an update check, or is missing in the recipe.
async fn assert_no_other_hosts(node: &Node, name: &str) {
    let recipe = manifest_of(node, name).await.recipe().unwrap();
    let hosts = recipe.permissions.allow_hosts;
    let log = run(node, &format!("server log {name}")).await.ok();
    for advice in log.split("--allow-host ").skip(1) {
        let tried = advice.split([':', ' ', '\n']).next().unwrap();
        let is_named = hosts.iter().any(|host| match host.strip_prefix('*') {
            Some(domain) => tried.ends_with(domain),
            None => tried == host,
        });
        assert!(is_named, "{name} tried to connect to {tried}:\n{log}");
    }
}

/// `None` if this machine lacks a part.
async fn node_for(case: &Case, mut options: NodeOptions) -> Option<(Node, Fixtures)> {
    let fixtures = Fixtures::start(case).await?;
    for (name, value) in fixtures.environment() {
        options = options.environment(name, value);
    }
    Some((options.start().await, fixtures))
}

async fn assert_works(test: &str, options: NodeOptions) {
    let case = case_of(test);
    let Some((node, fixtures)) = node_for(case, options).await else {
        return;
    };
    install(&node, case, &fixtures).await;
    for step in case.steps {
        take_step(&node, case.name, step, &fixtures).await;
    }
    assert_no_other_hosts(&node, case.name).await;
}

async fn assert_works_without_namespaces(test: &str) {
    let options = NodeOptions::default()
        .runner(without_namespaces())
        .environment("TROUPE_UPSTREAM_SANDBOX_PROXY", "true");
    assert_works(test, options).await;
}

#[tokio::test]
#[ignore = "make test-catalog"]
async fn memory_without_namespaces() {
    assert_works_without_namespaces("memory").await;
}

#[tokio::test]
#[ignore = "make test-catalog"]
async fn fetch_without_namespaces() {
    assert_works_without_namespaces("fetch").await;
}

#[tokio::test]
#[ignore = "make test-catalog"]
async fn filesystem_without_namespaces() {
    assert_works_without_namespaces("filesystem").await;
}

#[tokio::test]
#[ignore = "make test-catalog"]
async fn git_without_namespaces() {
    assert_works_without_namespaces("git").await;
}

#[tokio::test]
#[ignore = "make test-catalog"]
async fn duckdb_without_namespaces() {
    assert_works_without_namespaces("duckdb").await;
}

#[tokio::test]
async fn every_package_is_pinned_and_has_a_test() {
    let node = Node::start().await;
    let page = node.api.get("/api/v1/catalog-entries?limit=100").await.ok();
    let entries = page["items"].as_array().unwrap();
    assert_eq!(page["total"], entries.len());
    let mut names = BTreeSet::new();
    let mut packages = BTreeSet::new();
    for entry in entries {
        let (_, name) = entry["name"].as_str().unwrap().split_once('/').unwrap();
        assert!(names.insert(name), "two entries have the name {name}");
        // An entry without an exact version has no distribution.
        assert_eq!(entry["distributions"].as_array().unwrap().len(), 1, "{name}");
        let manifest = manifest_of(&node, name).await;
        let recipe = manifest.recipe().unwrap();
        assert!(!recipe.category.is_empty(), "{name}");
        assert!(!manifest.advertised_tools().is_empty(), "{name}");
        assert_eq!(recipe.is_tested, !manifest.packages.is_empty(), "{name}");
        for package in &manifest.packages {
            assert_eq!(package.version.as_ref(), Some(&manifest.version), "{name}");
            packages.insert(name);
            assert!(manifest.tested_at().is_some(), "{name}");
        }
    }
    let tested: BTreeSet<&str> = TESTS.iter().map(|test| case_of(test).name).collect();
    assert_eq!(packages, tested);
}

#[tokio::test]
#[ignore = "make test-catalog"]
async fn the_graph_of_memory_outlasts_the_drain_of_its_node() {
    let case = case_of("memory");
    let Some(fixtures) = Fixtures::start(case).await else {
        return;
    };
    let mut options = ClusterOptions::default();
    for (name, value) in fixtures.environment() {
        options = options.environment(name, value);
    }
    let cluster = options.start(3).await;
    install(&cluster.nodes[1], case, &fixtures).await;
    take_step(&cluster.nodes[1], "memory", &cases::STORE_ENTITY, &fixtures).await;

    let first = cluster.node_of("memory").await;
    let witness = &cluster.nodes[(first + 1) % 3];
    run(witness, &format!("node drain {}", Cluster::name(first)))
        .await
        .ok();
    assert_ne!(cluster.node_of("memory").await, first);
    let graph = first_answer(&witness.api, "memory", "read_graph", &json!({})).await;
    assert_has(&graph, &["Open on Mondays."]);
}

#[tokio::test]
#[ignore = "make test-catalog"]
async fn without_the_sandbox_recipes_keep_their_data_in_a_folder_of_the_node() {
    for name in ["basic_memory", "duckdb", "memory", "sqlite"] {
        let case = case_of(name);
        let Some((node, fixtures)) = node_for(case, NodeOptions::default()).await else {
            return;
        };
        let line = format!("catalog install {0} --name {0} --no-sandbox --wait 5m", case.name);
        assert_has(
            &printed(&node, &line).await,
            &["keeps its data in", "server-data"],
        );
        take_step(&node, case.name, &case.steps[0], &fixtures).await;
        let folder = fs::read_dir(node.data().join("server-data")).unwrap().next();
        assert_ne!(
            fs::read_dir(folder.unwrap().unwrap().path()).unwrap().count(),
            0,
            "{name}"
        );
    }
}

#[tokio::test]
#[ignore = "make test-catalog"]
async fn the_graph_of_memory_outlasts_an_upgrade_without_the_sandbox() {
    let Some((node, fixtures)) = node_for(case_of("memory"), NodeOptions::default()).await else {
        return;
    };
    printed(&node, "catalog install memory --no-sandbox --wait 5m").await;
    // The catalogue has one version, so a setup gives the server that of an earlier release.
    let present = manifest_of(&node, "memory").await.version;
    let file = node.scratch().join("earlier.toml");
    fs::write(
        &file,
        run(&node, "export").await.ok().replace(&present, "2025.11.25"),
    )
    .unwrap();
    printed(&node, &format!("apply {}", file.display())).await;
    printed(&node, "server restart memory").await;
    take_step(&node, "memory", &cases::STORE_ENTITY, &fixtures).await;

    let upgraded = printed(&node, "catalog upgrade memory").await;
    assert_has(&upgraded, &["to return to 2025.11.25"]);
    assert!(!upgraded.contains("stay behind"), "{upgraded}");
    let graph = node.call_tool("memory", "read_graph", json!({})).await;
    assert_has(&graph.to_string(), &["Open on Mondays."]);

    let exported = run(&node, "export").await.ok();
    fs::write(&file, format!("{exported}\n[servers.memory.sandbox]\n")).unwrap();
    for line in [
        "server set memory --sandbox",
        "catalog upgrade memory --sandbox",
        &format!("apply {} --dry-run", file.display()),
        &format!("apply {}", file.display()),
    ] {
        assert_has(
            &run(&node, line).await.failed(),
            &["would hide the data", "--sandbox --set MEMORY_FILE_PATH=PATH"],
        );
    }
    let own = fs::read_dir(node.data().join("server-data"))
        .unwrap()
        .next()
        .unwrap()
        .unwrap();
    let moved = fixtures.folder().join("memory.jsonl");
    fs::copy(own.path().join("memory.jsonl"), &moved).unwrap();
    printed(
        &node,
        &format!(
            "catalog upgrade memory --sandbox --set MEMORY_FILE_PATH={}",
            moved.display()
        ),
    )
    .await;
    let graph = node.call_tool("memory", "read_graph", json!({})).await;
    assert_has(&graph.to_string(), &["Open on Mondays."]);
}

#[tokio::test]
async fn without_a_sandbox_an_installation_needs_consent() {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tools/without_landlock.py");
    let node = NodeOptions::default()
        .runner(vec!["python3".to_owned(), script.to_owned()])
        .start()
        .await;
    assert_has(
        &run(&node, "catalog install time").await.failed(),
        &["mcp-server-time", "unrestricted", "--no-sandbox"],
    );
    assert_eq!(node.api.get("/api/v1/servers/time").await.status, 404);
}
