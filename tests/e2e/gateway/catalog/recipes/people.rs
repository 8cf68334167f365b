//! However a real server was added, no user sees the notes or the login of another, and the administrator keeps hers.

use serde_json::{Value, json};
use troupe_tests::{Api, Node};

use super::super::confinement::{with_landlock_alone, with_namespaces};
use super::super::people::Person;
use super::super::printed;
use super::confined::{node_in_empty_home, paste};
use super::fixtures::Fixtures;
use super::{case_of, install};

#[derive(Debug, Clone, Copy)]
enum WayToAdd {
    Pasted,
    PastedIntoSandbox,
    Installed,
    InstalledWithoutSandbox,
}

const WAYS: [WayToAdd; 4] = [
    WayToAdd::Pasted,
    WayToAdd::PastedIntoSandbox,
    WayToAdd::Installed,
    WayToAdd::InstalledWithoutSandbox,
];

async fn add(node: &Node, name: &str, way: WayToAdd, fixtures: &Fixtures) {
    let is_browser = name == "playwright";
    match way {
        WayToAdd::Pasted => paste(node, name, "", fixtures).await,
        WayToAdd::PastedIntoSandbox => {
            paste(node, name, "--sandbox", fixtures).await;
            if is_browser {
                printed(node, &fixtures.fill("server set playwright --allow-host {site}")).await;
            }
        }
        WayToAdd::Installed => install(node, case_of(name), fixtures).await,
        WayToAdd::InstalledWithoutSandbox => {
            let mut line = format!("catalog install {name} --name {name} --no-sandbox");
            if is_browser {
                // Chromium's own sandbox does not start for root.
                line += &fixtures.fill(" --set executable-path={chromium} -- --no-sandbox");
            }
            printed(node, &line).await;
        }
    }
    printed(node, &format!("access allow everyone {name}")).await;
    printed(node, &format!("server enable {name} --wait 5m")).await;
}

async fn call(caller: &Api, server: &str, tool: &str, arguments: Value) -> String {
    let path = format!("/api/v1/servers/{server}/tools/{tool}/call");
    let answer = caller.post(&path, &json!({ "arguments": arguments })).await.ok();
    assert_ne!(answer["result"]["isError"], true, "{answer}");
    answer["result"].to_string()
}

async fn leave_mark(caller: &Api, server: &str, mark: &str, fixtures: &Fixtures) {
    if server == "memory" {
        let entity = json!({ "name": mark, "entityType": "note", "observations": [] });
        call(caller, server, "create_entities", json!({ "entities": [entity] })).await;
    } else {
        let page = json!({ "url": fixtures.fill("http://{site}/") });
        call(caller, server, "browser_navigate", page).await;
        let function = format!("() => {{ document.cookie = '{mark}=1; max-age=3600' }}");
        call(
            caller,
            server,
            "browser_evaluate",
            json!({ "function": function }),
        )
        .await;
    }
}

async fn read_marks(caller: &Api, server: &str) -> String {
    if server == "memory" {
        call(caller, server, "read_graph", json!({})).await
    } else {
        call(
            caller,
            server,
            "browser_evaluate",
            json!({ "function": "() => document.cookie" }),
        )
        .await
    }
}

async fn assert_people_are_apart(server: &str, way: WayToAdd, runner: Vec<String>) {
    let Some((node, fixtures, _home)) = node_in_empty_home(case_of(server), runner).await else {
        return;
    };
    add(&node, server, way, &fixtures).await;
    let people = [
        ("of-administrator", node.api.clone()),
        ("of-ada", Person::add(&node, "ada").await.api),
        ("of-bob", Person::add(&node, "bob").await.api),
    ];
    for (mark, caller) in &people {
        leave_mark(caller, server, mark, &fixtures).await;
    }
    if server == "memory" {
        printed(&node, "server restart memory").await;
    }
    for (own, caller) in &people {
        let marks = read_marks(caller, server).await;
        for (mark, _) in &people {
            assert_eq!(marks.contains(mark), mark == own, "{way:?}, {own}: {marks}");
        }
    }
}

#[tokio::test]
async fn a_pasted_memory_has_a_graph_for_each_person() {
    assert_people_are_apart("memory", WayToAdd::Pasted, with_namespaces()).await;
}

#[tokio::test]
#[ignore = "make test-catalog"]
async fn every_memory_has_a_graph_for_each_person() {
    for way in WAYS {
        for runner in [with_namespaces(), with_landlock_alone()] {
            assert_people_are_apart("memory", way, runner).await;
        }
    }
}

#[tokio::test]
#[ignore = "make test-catalog"]
async fn every_browser_has_a_login_for_each_person_with_namespaces() {
    for way in WAYS {
        assert_people_are_apart("playwright", way, with_namespaces()).await;
    }
}

#[tokio::test]
#[ignore = "make test-catalog"]
async fn every_browser_has_a_login_for_each_person_without_namespaces() {
    // A sandbox then allows no hosts, and so refuses a browser.
    for way in [WayToAdd::Pasted, WayToAdd::InstalledWithoutSandbox] {
        assert_people_are_apart("playwright", way, with_landlock_alone()).await;
    }
}
